# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Revoke grants made by roles other than the owner, in a single run and acting as each grantor."""

from __future__ import annotations

import re

import pytest

from tests.support.harness import Database, Kept, Result, list_kept, paste
from tests.support.leftovers import apply_with_leftovers, fails_for_leftovers, list_leftovers

ROLES = "o", "d", "e", "f", "r", "x"


def setup(db: Database, *, usage: bool = True) -> None:
    """Create s.t and other objects of o. Every role can use the schema."""
    db.sql("; ".join(f"CREATE ROLE {role}" for role in ROLES), "CREATE SCHEMA s AUTHORIZATION o")
    db.sql("SET ROLE o; CREATE TABLE s.t (a int, b int); RESET ROLE")
    if usage:
        db.sql("GRANT USAGE ON SCHEMA s TO PUBLIC")


def grant_as(db: Database, grantor: str, text: str) -> None:
    db.sql(f"SET ROLE {grantor}; GRANT {text}; RESET ROLE")


#: Every role can use the schema.
USAGE = "  - {role: PUBLIC, privileges: USAGE, object: {type: schema, name: s}}\n"


def format_manifest(*entries: str, declared: str = "o d e f r x", usage: bool = True) -> str:
    roles = ", ".join(f"{{name: {role}}}" for role in declared.split())
    return f"roles: [{roles}]\nschemas: [{{name: s}}]\ngrants:\n" + (
        (USAGE if usage else "") + "".join(entries) or "  []"
    )


def format_entry(
    role: str, privileges: str = "SELECT", more: str = "", target: str = "{type: table, schema: s, name: t}"
) -> str:
    return f"  - {{role: {role}, privileges: [{privileges}], object: {target}{more}}}\n"


OPTION = ", with_grant_option: true"


def get_owner_entry(db: Database) -> set[str]:
    return {f"o={db.full}/o"}


def list_statements(result: Result) -> list[tuple[str, str]]:
    """Return (role, statement) for every GRANT and REVOKE."""
    role = "NONE"
    statements = []
    for statement in result.sql:
        match = re.match(r'SET LOCAL ROLE "?([^"]+?)"?$', statement)
        if match:
            role = match.group(1)
        elif re.match("GRANT|REVOKE", statement):
            statements.append((role, statement.replace('"', "")))
    return statements


def list_revokes(result: Result) -> list[tuple[str, str]]:
    """Return (sending role, grantee) for every REVOKE."""
    return [
        (role, text.rsplit("FROM ", 1)[1].split()[0])
        for role, text in list_statements(result)
        if text.startswith("REVOKE")
    ]


# Several grantors


@pytest.mark.smoke
def test_privilege_from_several_grantors_is_revoked_in_one_run(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d, e WITH GRANT OPTION")
    grant_as(db, "o", "SELECT ON s.t TO r")
    grant_as(db, "d", "SELECT ON s.t TO r")
    grant_as(db, "e", "SELECT ON s.t TO r")
    assert {"r=r/o", "r=r/d", "r=r/e"} <= (db.acl("s.t") or set())
    result = db.converge(format_manifest(format_entry("d", more=OPTION), format_entry("e", more=OPTION)))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o", "e=r*/o"}
    assert {("d", "r"), ("e", "r")} <= set(list_revokes(result))
    assert result.counts["grants"] == {"granted": 0, "revoked": 3}


@pytest.mark.smoke
def test_chain_of_grants_is_revoked_last_to_first(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO f WITH GRANT OPTION")
    grant_as(db, "f", "SELECT ON s.t TO r")
    result = db.converge(format_manifest())
    assert db.acl("s.t") == get_owner_entry(db)
    assert [grantee for _role, grantee in list_revokes(result)] == ["r", "f", "e", "d"]
    assert not result.find_statements("CASCADE")


def test_declared_end_of_a_chain_is_granted_by_the_owner(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO r")
    result = db.converge(format_manifest(format_entry("r")))
    assert db.acl("s.t") == get_owner_entry(db) | {"r=r/o"}
    texts = [text for _role, text in list_statements(result)]
    assert texts[0].startswith("GRANT SELECT ON"), "the owner grants to r before its grantor loses the privilege"


def test_declared_middle_of_a_chain_is_granted_by_the_owner(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO r")
    db.converge(format_manifest(format_entry("e", more=OPTION), format_entry("r")))
    # The owner grants the privilege to e. The grants made by e can either remain or be reissued by the owner.
    assert db.acl("s.t") in (get_owner_entry(db) | {"e=r*/o", "r=r/e"}, get_owner_entry(db) | {"e=r*/o", "r=r/o"})


def test_cycle_of_grants_is_revoked(db: Database) -> None:
    """d and e granted to each other. Both depend on a grant of o."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "o", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO f WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO f WITH GRANT OPTION")
    grant_as(db, "f", "SELECT ON s.t TO r")
    db.converge(format_manifest(format_entry("e", more=OPTION)))
    assert "e=r*/o" in (db.acl("s.t") or ())
    assert db.acl("s.t") in (get_owner_entry(db) | {"e=r*/o"}, get_owner_entry(db) | {"e=r*/o", "e=r*/d"})
    db.converge(format_manifest())
    assert db.acl("s.t") == get_owner_entry(db)


def test_grants_of_different_grantors_are_corrected_in_one_run(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT, INSERT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "o", "UPDATE ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "d", "SELECT, INSERT ON s.t TO r")
    grant_as(db, "e", "UPDATE ON s.t TO r WITH GRANT OPTION")
    grant_as(db, "r", "UPDATE ON s.t TO x")
    db.converge(
        format_manifest(format_entry("d", "SELECT", OPTION), format_entry("r", "INSERT"), format_entry("x", "UPDATE"))
    )
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o", "r=a/o", "x=w/o"}


def test_privileges_are_revoked_before_schema_usage_and_memberships(db: Database) -> None:
    """d can only revoke while it can use the schema."""
    setup(db, usage=False)
    db.sql("GRANT USAGE ON SCHEMA s TO d")
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    result = db.converge(format_manifest(usage=False))
    assert db.acl("s.t") == get_owner_entry(db)
    assert db.acl("s", "schema") == {"o=UC/o"}
    assert [text for _role, text in list_statements(result)][-1].startswith("REVOKE USAGE ON SCHEMA")


def test_grantor_without_schema_usage_gets_it_temporarily(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    db.sql("REVOKE USAGE ON SCHEMA s FROM PUBLIC")
    db.converge(format_manifest(usage=False))
    assert db.acl("s.t") == get_owner_entry(db)
    assert db.acl("s", "schema") == {"o=UC/o"}


def test_grant_is_revoked_although_its_grantor_lost_the_option(db: Database) -> None:
    """A superuser can cause this: r has its privilege from d, which no longer has the grant option."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    db.sql(f"UPDATE pg_class SET relacl = '{{o={db.full}/o,d=r/o,r=r/d}}' WHERE oid = 's.t'::regclass")
    db.converge(format_manifest(format_entry("d")))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r/o"}


def test_grant_is_revoked_although_its_grantor_lost_the_privilege(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    db.sql(f"UPDATE pg_class SET relacl = '{{o={db.full}/o,r=r/d}}' WHERE oid = 's.t'::regclass")
    db.converge(format_manifest())
    assert db.acl("s.t") == get_owner_entry(db)


def test_grant_by_a_superuser_is_reported_as_a_problem(db: Database) -> None:
    """A superuser's REVOKE acts as the owner and cannot revoke it."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    db.sql("ALTER ROLE d SUPERUSER")
    text = format_manifest(format_entry("d", more=OPTION)).replace("{name: d}", "{name: d, superuser: true}")
    fails_for_leftovers(db, text, "dependent_privileges", "d", "r", "s.t")
    db.sql("ALTER ROLE d NOSUPERUSER")
    db.converge(format_manifest(format_entry("d", more=OPTION)))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}


def test_grants_of_others_to_public_are_revoked_by_name(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT, INSERT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT, INSERT ON s.t TO PUBLIC")
    grant_as(db, "o", "SELECT ON s.t TO PUBLIC")
    option, absent = format_entry("d", "SELECT, INSERT", OPTION), format_entry("PUBLIC", "SELECT", ", state: absent")
    db.converge("grants:\n" + option + absent)
    assert db.acl("s.t") == get_owner_entry(db) | {"d=a*r*/o", "=a/d"}
    # In a managed schema, PUBLIC also loses its remaining privileges.
    db.converge(format_manifest(option))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=a*r*/o"}


def test_declared_privilege_of_public_is_granted_by_the_owner(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO PUBLIC")
    db.converge(format_manifest(format_entry("PUBLIC")))
    assert db.acl("s.t") == get_owner_entry(db) | {"=r/o"}


def test_additive_override_keeps_grants_of_other_grantors(db: Database) -> None:
    """The privilege is counted once per grantor. If a grantor loses its grant option, the owner grants it again."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO x")
    grant_as(db, "o", "SELECT ON s.t TO x")
    keeps = format_manifest(format_entry("d", more=OPTION)).replace(
        "{name: x}", "{name: x, privilege_reconciliation: additive}"
    )
    result = db.changes_nothing(keeps)
    assert list_kept(result) == {Kept("x", "table", "s", "t", "SELECT")}
    assert result.suppressed_revoke_count == 2
    db.converge(keeps.replace(format_entry("d", more=OPTION), ""))
    assert db.acl("s.t") == get_owner_entry(db) | {"x=r/o"}


def test_additive_override_keeps_the_option_but_not_its_grants(db: Database) -> None:
    """The role keeps its grant option, but the privileges that it granted to others are revoked."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    result = db.converge(format_manifest().replace("{name: d}", "{name: d, privilege_reconciliation: additive}"))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}
    assert result.suppressed_revoke_count == 1


def test_grant_option_is_kept_and_counted_without_its_grantor(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO x WITH GRANT OPTION")
    result = db.converge(
        format_manifest(format_entry("x")).replace("{name: x}", "{name: x, privilege_reconciliation: additive}")
    )
    assert db.acl("s.t") == get_owner_entry(db) | {"x=r*/o"}
    assert list_kept(result) == {Kept("x", "table", "s", "t", "SELECT", option=True)}


# Columns


def test_column_grant_through_a_table_option_is_revoked(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a) ON s.t TO r")
    assert db.column_acl("s.t", "a") == {"r=r/d"}
    result = db.converge(format_manifest(format_entry("d", more=OPTION)))
    assert not db.column_acl("s.t", "a")
    assert list_revokes(result) == [("d", "r")]


def test_declared_column_grant_through_a_table_option_is_kept(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a, b) ON s.t TO r")
    db.converge(format_manifest(format_entry("r", more=", columns: [a]")))
    assert db.acl("s.t") == get_owner_entry(db)
    assert db.column_acl("s.t", "a") == {"r=r/o"}
    assert not db.column_acl("s.t", "b")


def test_column_grants_are_revoked_with_the_table_option(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a, b) ON s.t TO r")
    db.converge(format_manifest(format_entry("d")))
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r/o"}
    assert not db.column_acl("s.t", "a")


def test_column_grants_of_several_grantors_are_corrected(db: Database) -> None:
    setup(db)
    grant_as(db, "o", "SELECT (a), UPDATE (b) ON s.t TO d, e WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a) ON s.t TO r WITH GRANT OPTION")
    grant_as(db, "e", "UPDATE (b), SELECT (a) ON s.t TO r")
    grant_as(db, "r", "SELECT (a) ON s.t TO x")
    db.converge(
        format_manifest(
            format_entry("r", "UPDATE", ", columns: [b]"), format_entry("e", "UPDATE", ", columns: [b]" + OPTION)
        )
    )
    assert not db.column_acl("s.t", "a")
    assert db.column_acl("s.t", "b") == {"e=w*/o", "r=w/e"}


# All object types


@pytest.mark.parametrize(
    ("setup_sql", "on", "target", "word", "query"),
    [
        (
            "CREATE SEQUENCE s.o",
            "SEQUENCE s.o",
            "{type: sequence, schema: s, name: o}",
            "USAGE",
            "SELECT relacl::text[] FROM pg_class WHERE oid = 's.o'::regclass",
        ),
        (
            "CREATE FUNCTION s.o(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION s.o FROM PUBLIC",
            "FUNCTION s.o(int)",
            "{type: function, schema: s, name: o(int)}",
            "EXECUTE",
            "SELECT proacl::text[] FROM pg_proc WHERE proname = 'o'",
        ),
        (
            "CREATE PROCEDURE s.o(int) LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON PROCEDURE s.o FROM PUBLIC",
            "PROCEDURE s.o(int)",
            "{type: function, schema: s, name: o(int)}",
            "EXECUTE",
            "SELECT proacl::text[] FROM pg_proc WHERE proname = 'o'",
        ),
        (
            "CREATE TYPE s.o AS ENUM (); REVOKE ALL ON TYPE s.o FROM PUBLIC",
            "TYPE s.o",
            "{type: type, schema: s, name: o}",
            "USAGE",
            "SELECT typacl::text[] FROM pg_type WHERE oid = 's.o'::regtype",
        ),
        ("CREATE SCHEMA o", "SCHEMA o", "{type: schema, name: o}", "USAGE", "SELECT nspacl::text[] FROM pg_namespace WHERE nspname = 'o'"),
    ],
    ids=["sequence", "function", "procedure", "type", "schema"],
)  # fmt: skip
def test_grants_by_non_owners_are_corrected_on_every_object_type(
    db: Database, setup_sql: str, on: str, target: str, word: str, query: str
) -> None:
    setup(db)
    db.sql("GRANT CREATE ON DATABASE " + db.name + " TO o")
    for statement in ["SET ROLE o", *setup_sql.split("; "), "RESET ROLE"]:
        db.sql(statement)
    grant_as(db, "o", f"{word} ON {on} TO d WITH GRANT OPTION")
    grant_as(db, "d", f"{word} ON {on} TO r, x")
    grant_as(db, "d", f"{word} ON {on} TO e WITH GRANT OPTION")
    grant_as(db, "e", f"{word} ON {on} TO f")
    manifest = format_manifest(format_entry("r", word, target=target), format_entry("f", word, target=target))
    db.converge(manifest.replace("schemas: [{name: s}]", "schemas: [{name: [s, o]}]"))
    entries = set(db.value(query))
    letter = "X" if word == "EXECUTE" else "U"
    assert {entry for entry in entries if not entry.startswith("o=")} == {f"r={letter}/o", f"f={letter}/o"}


# Non-superuser admin logins


def create_plain_login(db: Database, *, joins: str = "") -> None:
    """Create the admin login ex as a member of the owner o and of the given groups."""
    setup(db)
    db.sql("CREATE ROLE ex LOGIN; GRANT o TO ex", *(f"GRANT {group} TO ex" for group in joins.split()))


ASSUMED = "schemas: [{name: s}]\n"


def format_assumed(*entries: str) -> str:
    return ASSUMED + "grants:\n" + USAGE + "".join(entries)


def test_member_of_the_owner_grants_as_the_owner(db: Database) -> None:
    create_plain_login(db)
    db.converge(format_assumed(format_entry("r")), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"r=r/o"}
    db.converge(format_assumed(), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db)


def test_member_that_does_not_inherit_acts_as_the_owner(db: Database) -> None:
    setup(db)
    db.sql("CREATE ROLE ex LOGIN NOINHERIT; GRANT o TO ex")
    result = db.converge(format_assumed(format_entry("r")), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"r=r/o"}
    assert [role for role, _text in list_statements(result)] == ["o"]


def test_owner_revokes_with_cascade_if_it_cannot_act_as_the_grantor(db: Database) -> None:
    """The owner sends REVOKE GRANT OPTION FOR ... CASCADE and then regrants the privileges that must remain."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r, x")
    result = db.converge(format_assumed(format_entry("d", more=OPTION), format_entry("x")), login_user="ex")
    assert "d=r*/o" in (db.acl("s.t") or ())
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o", "x=r/o"}
    assert result.find_statements("CASCADE")


def test_owner_revokes_a_grantor_with_its_grants(db: Database) -> None:
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r WITH GRANT OPTION")
    grant_as(db, "r", "SELECT ON s.t TO x")
    db.converge(format_assumed(format_entry("x")), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"x=r/o"}


def test_run_acts_as_the_grantor_if_it_can(db: Database) -> None:
    create_plain_login(db, joins="d")
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    result = db.converge(format_assumed(format_entry("d", more=OPTION)), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}
    assert list_revokes(result) == [("d", "r")]


def test_owner_revokes_grants_with_several_grantors(db: Database) -> None:
    """As long as r has the grant option from e, CASCADE does not reach x.

    The owner regrants the privilege that r keeps.
    """
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d, e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO d")
    grant_as(db, "e", "SELECT ON s.t TO r WITH GRANT OPTION")
    grant_as(db, "r", "SELECT ON s.t TO x WITH GRANT OPTION")
    db.converge(format_assumed(format_entry("f"), format_entry("r", more=OPTION)), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"f=r/o", "r=r*/o"}


def test_owner_revokes_grantors_that_depend_on_each_other(db: Database) -> None:
    """d and e granted to f. The option of e must be granted again after the CASCADE."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d, e WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO e, f WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO f WITH GRANT OPTION")
    grant_as(db, "f", "SELECT ON s.t TO r")
    db.converge(format_assumed(format_entry("e", more=OPTION)), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"e=r*/o"}


def test_owner_revokes_column_grants_with_several_grantors(db: Database) -> None:
    create_plain_login(db)
    grant_as(db, "o", "SELECT (a), UPDATE (b) ON s.t TO d, e WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a) ON s.t TO r WITH GRANT OPTION")
    grant_as(db, "e", "UPDATE (b), SELECT (a) ON s.t TO r")
    grant_as(db, "r", "SELECT (a) ON s.t TO x")
    entries = (format_entry("r", "UPDATE", ", columns: [b]"), format_entry("e", "UPDATE", ", columns: [b]" + OPTION))
    db.converge(format_assumed(*entries), login_user="ex")
    assert not db.column_acl("s.t", "a")
    assert db.column_acl("s.t", "b") == {"e=w*/o", "r=w/e"}


@pytest.mark.parametrize("kept", ["", OPTION])
def test_owner_keeps_columns_while_their_grantor_loses_the_table(db: Database, kept: str) -> None:
    """The REVOKE on the table includes the column, and the CASCADE includes its option. Both are granted again."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d; GRANT SELECT (a) ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a) ON s.t TO r")
    db.converge(
        format_assumed(format_entry("d", more=", columns: [a]" + kept), format_entry("r", more=", columns: [a]")),
        login_user="ex",
    )
    assert db.acl("s.t") == get_owner_entry(db)
    assert db.column_acl("s.t", "a") == {f"d=r{'*' if kept else ''}/o", "r=r/o"}


def test_cycle_of_grants_stops_the_owner(db: Database) -> None:
    """e and x granted the option to each other. After the owner's CASCADE, both still have it."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO e, x WITH GRANT OPTION")
    grant_as(db, "x", "SELECT ON s.t TO e WITH GRANT OPTION")
    grant_as(db, "e", "SELECT ON s.t TO x WITH GRANT OPTION")
    grant_as(db, "x", "SELECT ON s.t TO d")
    failed = apply_with_leftovers(db, format_assumed(), login_user="ex")
    assert "their grant options from each other" in failed.text
    assert {text[0] for text in list_leftovers(failed)} == {"d", "e", "x"}
    paste(db, failed)
    db.changes_nothing(format_assumed(), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db)


def test_owner_revokes_column_grants_through_a_table_option(db: Database) -> None:
    """The table's option does not apply to the column's own entry, so the grantor needs another one for the CASCADE."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT (a) ON s.t TO r")
    grant_as(db, "d", "SELECT (a, b) ON s.t TO x")
    db.converge(
        format_assumed(format_entry("d", more=OPTION), format_entry("x", more=", columns: [a]")), login_user="ex"
    )
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}
    assert db.column_acl("s.t", "a") in ({"x=r/o"}, {"x=r/d"})
    assert not db.column_acl("s.t", "b")
    db.converge(format_assumed(format_entry("x", more=", columns: [a]")), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db)
    assert db.column_acl("s.t", "a") == {"x=r/o"}


@pytest.mark.parametrize("other", ["d", "new"])
def test_owner_grants_although_the_login_has_another_grant_option(db: Database, other: str) -> None:
    """PostgreSQL chooses the first of these roles as grantor, so the run explicitly acts as the owner."""
    # The membership chain to the owner is longer than the one to d, so PostgreSQL finds d first.
    setup(db)
    db.sql("CREATE ROLE middle; GRANT o TO middle; CREATE ROLE ex LOGIN; GRANT middle, d TO ex")
    if other == "d":
        grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "o", "SELECT ON s.t TO r, e")
    entries = [format_entry("x"), format_entry("e")]
    if other == "new":
        # It gets the option in this run.
        entries.append(format_entry("d", more=OPTION))
    db.converge(format_assumed(*entries), login_user="ex")
    kept = {"d=r*/o"} if other == "new" else set()
    assert db.acl("s.t") == get_owner_entry(db) | {"x=r/o", "e=r/o"} | kept


def test_owner_revokes_a_grant_whose_grantor_lost_the_option(db: Database) -> None:
    create_plain_login(db)
    db.sql(f"UPDATE pg_class SET relacl = '{{o={db.full}/o,d=r/o,r=r/d}}' WHERE oid = 's.t'::regclass")
    db.converge(format_assumed(format_entry("d")), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r/o"}


def test_grantor_that_is_a_member_of_the_owner_causes_a_leftover(db: Database) -> None:
    """CASCADE does not reach grants that an inheriting member of the owner made before it became a member."""
    create_plain_login(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    db.sql("GRANT o TO d")
    before = db.acl("s.t")
    assert "r=r/d" in (before or ())
    fails_for_leftovers(
        db, format_assumed(format_entry("d", more=OPTION)), "dependent_privileges", "d", "r", "s.t", login_user="ex"
    )
    # A superuser revokes it as the grantor.
    text = format_manifest(format_entry("d", more=OPTION)) + "memberships: [{role: o, members: [d, ex]}]\n"
    text = text.replace("{name: x}", "{name: x}, {name: ex, login: true}")
    result = db.reconcile(text)
    assert not result.failed, result
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}
    db.changes_nothing(text)


def test_session_role_is_restored_after_acting_as_a_grantor(db: Database) -> None:
    setup(db)
    db.sql("CREATE ROLE boss SUPERUSER; CREATE ROLE ex LOGIN; GRANT boss TO ex; GRANT d, o TO ex")
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    grant_as(db, "o", "INSERT ON s.t TO r")
    result = db.reconcile(format_assumed(format_entry("d", more=OPTION)), login_user="ex", session_role="boss")
    assert not result.failed, result
    assert db.acl("s.t") == get_owner_entry(db) | {"d=r*/o"}
    roles = [text for text in result.sql if text.startswith("SET LOCAL ROLE")]
    assert [text.replace('"', "") for text in roles] == ["SET LOCAL ROLE d", "SET LOCAL ROLE boss"]


def test_login_with_a_grant_option_grants_and_revokes_its_own(db: Database) -> None:
    """It can only grant the privileges for which it has the option."""
    setup(db)
    db.sql("CREATE ROLE ex LOGIN")
    grant_as(db, "o", "SELECT ON s.t TO ex WITH GRANT OPTION")
    keep = format_entry("ex", more=OPTION)
    text = format_assumed(keep, format_entry("r")).replace("[o,", "[ex, o,")
    db.converge(text, login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"ex=r*/o", "r=r/ex"}
    # The login can revoke its own grants.
    db.converge(text.replace(format_entry("r"), ""), login_user="ex")
    assert db.acl("s.t") == get_owner_entry(db) | {"ex=r*/o"}
    # It can neither grant more nor revoke the owner's grants. The problem names the owner.
    db.fails(
        format_assumed(keep, format_entry("r", "INSERT")).replace("[o,", "[ex, o,"),
        "insufficient_privilege",
        "s.t",
        "o",
        login_user="ex",
    )
    grant_as(db, "o", "SELECT ON s.t TO x")
    db.fails(format_assumed(keep).replace("[o,", "[ex, o,"), "insufficient_privilege", "s.t", "o", login_user="ex")


def test_declared_grant_by_a_dropped_role_does_not_stop_the_run(db: Database) -> None:
    """The ACL still contains the role's OID."""
    setup(db)
    grant_as(db, "o", "SELECT ON s.t TO d WITH GRANT OPTION")
    grant_as(db, "d", "SELECT ON s.t TO r")
    oid = db.value("SELECT 'd'::regrole::oid")
    db.sql(f"DELETE FROM pg_shdepend WHERE refobjid = {oid}; DROP ROLE d")
    manifest = format_manifest(format_entry("r"), declared="o e f r x")
    result = db.reconcile(manifest)
    assert not result.failed, result
    assert db.value("SELECT has_table_privilege('r', 's.t', 'SELECT')")
    db.changes_nothing(manifest)
