# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage default privileges of an owner, globally and in one schema."""

from __future__ import annotations

import pytest

from tests.support.grant_entries import format_default, format_grant
from tests.support.harness import UNCONNECTED, Database

SO = "roles: [{name: r}, {name: o}]\nschemas: [{name: s}]\n"


def setup(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; GRANT ALL ON SCHEMA s TO o")
    db.sql("GRANT CREATE ON SCHEMA public TO o")


# Declares o's privileges on the schema, so that they are not drift.
KEEP = "grants: [{role: o, privileges: [ALL], object: {type: schema, name: s}}]\n"


@UNCONNECTED
def test_public_execute_cannot_be_revoked_in_one_schema(db: Database) -> None:
    result = db.rejects(SO + format_default(format_grant("EXECUTE", "function", "PUBLIC", "absent")))
    assert "global" in result.text.lower() or "schema" in result.problems[0]["message"]


@pytest.mark.smoke
def test_public_execute_can_be_revoked_globally(db: Database) -> None:
    setup(db)
    manifest = SO + KEEP + format_default(format_grant("EXECUTE", "function", "PUBLIC", "absent"), schema=None)
    db.converge(manifest)
    assert db.defaults() == {("o", None, "f"): {"o=X/o"}}
    db.sql("SET ROLE o; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; RESET ROLE")
    assert db.acl("s.f()", "function") == {"o=X/o"}
    db.changes_nothing(manifest)


@pytest.mark.smoke
def test_default_privileges_apply_to_the_declared_owner(db: Database) -> None:
    setup(db)
    manifest = SO + KEEP + format_default(format_grant("SELECT", "table"))
    result = db.converge(manifest)
    assert len(result.find_statements("FOR ROLE")) == 1
    assert db.defaults() == {("o", "s", "r"): {"r=r/o"}}
    db.sql("SET ROLE o; CREATE TABLE s.by_o (a int); RESET ROLE; CREATE TABLE s.by_postgres (a int)")
    assert db.acl("s.by_o") == {f"o={db.full}/o", "r=r/o"}
    assert db.acl("s.by_postgres") is None
    # An entry that comes from a declared default privilege is neither required nor revoked.
    db.changes_nothing(manifest)
    db.converge(SO + KEEP)
    assert db.defaults() == {}


def test_functions_and_procedures_share_default_privileges(db: Database) -> None:
    setup(db)
    grant = format_grant("EXECUTE", "function")
    db.converge(
        SO + KEEP + f"default_privileges: [{{owner: o, grant: [{grant}]}}, {{owner: o, schema: s, grant: [{grant}]}}]"
    )
    assert db.defaults() == {
        ("o", None, "f"): {"=X/o", "o=X/o", "r=X/o"},
        ("o", "s", "f"): {"r=X/o"},
    }
    db.sql("SET ROLE o; CREATE PROCEDURE s.p() LANGUAGE sql AS 'SELECT 1'; RESET ROLE")
    assert "r=X/o" in (db.acl("s.p()", "function") or ())


def test_built_in_default_of_public_can_be_restored(db: Database) -> None:
    setup(db)
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    assert db.defaults() == {("o", None, "f"): {"o=X/o"}}
    manifest = SO + KEEP + format_default(format_grant("EXECUTE", "function", "PUBLIC"), schema=None)
    db.converge(manifest)
    assert db.defaults() == {}
    db.changes_nothing(manifest)


def test_roles_with_odd_names_get_default_privileges(db: Database) -> None:
    db.sql('CREATE ROLE "Own-er"; CREATE ROLE "monitoring-role"; CREATE SCHEMA "S.x"')
    manifest = "roles: [{name: Own-er}, {name: monitoring-role}]\nschemas: [{name: S.x}]\n" + format_default(
        format_grant("SELECT", "table", "monitoring-role"), "Own-er", "S.x"
    )
    db.converge(manifest)
    assert db.defaults() == {("Own-er", "S.x", "r"): {'"monitoring-role"=r/"Own-er"'}}
    db.converge(manifest.partition("default_privileges")[0])
    assert db.defaults() == {}


def test_default_privileges_on_schemas_are_global_only(db: Database) -> None:
    db.rejects(SO + format_default(format_grant("USAGE", "schema")), "schema", "default_privileges[0]")
    setup(db)
    db.converge(SO + KEEP + format_default(format_grant("USAGE", "schema"), schema=None))
    assert db.defaults() == {("o", None, "n"): {"o=UC/o", "r=U/o"}}


def test_undeclared_default_grant_option_is_revoked(db: Database) -> None:
    setup(db)
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON SEQUENCES TO r WITH GRANT OPTION")
    result = db.converge(SO + KEEP + format_default(format_grant("SELECT", "sequence")))
    assert len(result.find_statements("FOR ROLE")) == 1
    assert result.find_statements("REVOKE GRANT OPTION FOR SELECT ON SEQUENCES FROM")
    assert db.defaults() == {("o", "s", "S"): {"r=r/o"}}
    assert result.counts["default_privileges"] == {"granted": 0, "revoked": 1}


@pytest.mark.each_version
@pytest.mark.parametrize("schema", [None, "s"], ids=["global", "schema"])
def test_default_grant_options_are_granted_and_revoked(db: Database, schema: str | None) -> None:
    setup(db)
    kinds = {"table": "r", "sequence": "S", "function": "f", "type": "T"} | ({} if schema else {"schema": "n"})
    if db.version >= 18 and not schema:
        kinds["large_object"] = "L"
    words = {"function": "EXECUTE", "type": "USAGE", "schema": "USAGE"}
    letters = {"function": "X", "type": "U", "schema": "U"}
    plain = format_default(", ".join(format_grant(words.get(kind, "SELECT"), kind) for kind in kinds), schema=schema)
    db.converge(SO + KEEP + plain)
    result = db.converge(SO + KEEP + plain.replace("state: present", "with_grant_option: true"))
    assert not result.find_statements("REVOKE")
    entries = {key[2]: {e for e in acl if e.startswith("r=")} for key, acl in db.defaults().items()}
    assert entries == {letter: {f"r={letters.get(kind, 'r')}*/o"} for kind, letter in kinds.items()}
    # If the manifest omits the grant option, only the option is revoked, and only in a managed schema.
    result = db.converge(SO + KEEP + plain)
    assert bool(result.sql) is bool(schema)
    assert all("REVOKE GRANT OPTION FOR" in statement for statement in result.sql)
    entries = {key[2]: {e for e in acl if e.startswith("r=")} for key, acl in db.defaults().items()}
    option = "" if schema else "*"
    assert entries == {letter: {f"r={letters.get(kind, 'r')}{option}/o"} for kind, letter in kinds.items()}


@pytest.mark.each_version
def test_all_grants_every_default_privilege(db: Database) -> None:
    setup(db)
    names = ["table", "sequence", "function", "type", "schema"] + (["large_object"] if db.version >= 18 else [])
    result = db.converge(
        SO + KEEP + format_default(", ".join(format_grant("ALL", kind) for kind in names), schema=None)
    )
    letters = {"r": db.full, "S": "rwU", "f": "X", "T": "U", "n": "UC"} | ({"L": "rw"} if db.version >= 18 else {})
    assert {key[2]: next(e for e in acl if e.startswith("r=")) for key, acl in db.defaults().items()} == {
        letter: f"r={words}/o" for letter, words in letters.items()
    }
    assert result.counts["default_privileges"]["granted"] == sum(map(len, letters.values()))


@pytest.mark.versions(max=17)
def test_default_privileges_on_large_objects_need_postgresql_18(db: Database) -> None:
    setup(db)
    result = db.fails(
        SO + KEEP + format_default(format_grant("ALL", "large_object"), schema=None), "unsupported_version", "18"
    )
    assert "default_privileges[0]" in result.text


def test_default_privileges_on_large_objects_are_global_only(db: Database) -> None:
    """PostgreSQL 18 refuses IN SCHEMA for large objects."""
    db.fails(
        SO + format_default(format_grant("SELECT", "large_object")),
        ("manifest_invalid", "unsupported_version"),
        "default_privileges[0]",
    )


def test_undeclared_global_defaults_are_reported_and_kept(db: Database) -> None:
    setup(db)
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT SELECT ON TABLES TO r")
    manifest = SO + KEEP + format_default(format_grant("SELECT", "table"))
    result = db.converge(manifest)
    # The manifest declares the schema's defaults. It does not manage the global ones, which are only reported.
    assert db.defaults() == {
        ("o", "s", "r"): {"r=r/o"},
        ("o", None, "r"): {f"o={db.full}/o", "r=r/o"},
    }
    assert [change["role"] for change in result.find_skipped(reason="global_default")] == ["r"]
    # An entry for global default privileges is additive.
    db.converge(
        SO
        + KEEP
        + "default_privileges:\n"
        + f"  - {{owner: o, schema: s, grant: [{format_grant('SELECT', 'table')}]}}\n"
        + f"  - {{owner: o, grant: [{format_grant('INSERT', 'table')}]}}\n"
    )
    assert db.defaults() == {
        ("o", "s", "r"): {"r=r/o"},
        ("o", None, "r"): {f"o={db.full}/o", "r=ar/o"},
    }


def test_global_defaults_for_the_owner_itself_are_kept(db: Database) -> None:
    setup(db)
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o REVOKE TRUNCATE ON TABLES FROM o")
    before = db.defaults()
    db.converge(SO + KEEP + format_default(format_grant("SELECT", "table"), schema=None))
    (row,) = before.values()
    assert db.defaults() == {("o", None, "r"): row | {"r=r/o"}}


def test_default_privileges_apply_only_to_objects_of_their_owner(db: Database) -> None:
    setup(db)
    db.sql("CREATE ROLE u LOGIN; GRANT o TO u")
    manifest = (
        "roles: [{name: r}, {name: o}, {name: u, login: true}]\nschemas: [{name: s}]\n"
        "memberships: [{role: o, members: u}]\n"
        + KEEP.replace(
            "]\n", ', {role: r, privileges: SELECT, object: {type: table, schema: s, name: "*"}, future: false}]\n'
        )
        + format_default(format_grant("SELECT", "table"))
    )
    db.converge(manifest)
    db.connect(user="u").execute("CREATE TABLE s.t (a int)")
    assert db.acl("s.t") is None
    result = db.converge(manifest)
    assert len(result.sql) == 1
    assert result.sql[0].startswith("GRANT")
    assert db.acl("s.t") == {f"u={db.full}/u", "r=r/u"}
    assert {key[0] for key in db.defaults()} == {"o"}


@pytest.mark.smoke
def test_defaults_of_undeclared_owners_are_revoked(db: Database) -> None:
    setup(db)
    db.sql("CREATE ROLE p; ALTER DEFAULT PRIVILEGES FOR ROLE p IN SCHEMA s GRANT SELECT ON TABLES TO r")
    db.converge(SO + KEEP)
    assert db.defaults() == {}


def test_privileges_from_declared_defaults_are_kept(db: Database) -> None:
    """They are kept on that owner's objects. Other privileges are revoked."""
    setup(db)
    db.sql(
        "SET ROLE o; CREATE TABLE s.t (a int); CREATE TABLE s.u (a int); CREATE VIEW s.v AS SELECT 1 AS a; RESET ROLE",
        "CREATE TABLE s.w (a int); GRANT SELECT, INSERT ON s.t TO r; GRANT SELECT ON s.v TO r; "
        "GRANT SELECT ON s.w TO r",
    )
    manifest = SO + KEEP + format_default(format_grant("SELECT", "table"))
    db.converge(manifest)
    assert db.acl("s.t") == {f"o={db.full}/o", "r=r/o"}
    assert db.acl("s.v") == {f"o={db.full}/o", "r=r/o"}
    assert db.acl("s.u") is None
    # Tables of other owners are not covered.
    assert db.acl("s.w") == {f"postgres={db.full}/postgres"}


def test_absent_default_privileges_are_revoked(db: Database) -> None:
    setup(db)
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO r")
    db.converge(
        SO
        + KEEP
        + format_default(format_grant("SELECT", "table") + ", " + format_grant("INSERT", "table", state="absent"))
    )
    assert db.defaults() == {("o", "s", "r"): {"r=r/o"}}


def test_default_privileges_in_a_missing_schema_fail(db: Database) -> None:
    db.fails(
        "roles: [{name: r}]\ndefault_privileges:"
        " [{owner: r, schema: nope, grant: [{role: r, privileges: [SELECT], on_type: table}]}]",
        "object_missing",
        "nope",
    )


def test_public_keeps_defaults_outside_managed_schemas(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION o")
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO PUBLIC")
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    head = "roles: [{name: o}, {name: r}]\n"
    db.changes_nothing(head)
    db.converge(head + "default_privileges: [{owner: o, grant: [{role: r, privileges: [EXECUTE], on_type: function}]}]")
    assert db.defaults() == {("o", "s", "r"): {"=r/o"}, ("o", None, "f"): {"o=X/o", "r=X/o"}}
    public = "default_privileges: [{owner: o, schema: s, grant: [{role: PUBLIC, privileges: [SELECT], on_type: table, state: absent}]}]"
    db.converge(head + public)
    assert ("o", "s", "r") not in db.defaults()


R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


@pytest.mark.versions(max=16)
def test_maintain_in_defaults_needs_postgresql_17(db: Database) -> None:
    text = "default_privileges: [{owner: r, schema: s, grant: [{role: r, privileges: [MAINTAIN], on_type: table}]}]"
    db.sql("CREATE SCHEMA s")
    db.fails(R + text, "unsupported_version", "17", "MAINTAIN")


def test_global_defaults_permit_existing_privileges(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o")
    db.sql("GRANT SELECT, DELETE ON s.t TO r")
    db.converge(
        """
roles: [{name: o}, {name: r}]
schemas: [{name: s}]
default_privileges: [{owner: o, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
"""
    )
    assert "r=r/o" in (db.acl("s.t") or set())


def test_global_entry_is_additive_without_managed_schemas(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE r; ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT TRUNCATE ON TABLES TO r",
           "ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT USAGE ON SEQUENCES TO r",
           "CREATE ROLE p; ALTER DEFAULT PRIVILEGES FOR ROLE p GRANT USAGE ON SEQUENCES TO r")  # fmt: skip
    result = db.converge(
        """
roles: [{name: o}, {name: r}]
default_privileges: [{owner: o, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
"""
    )
    assert "r=rD/o" in db.defaults()["o", None, "r"]
    # The role's other default privileges are reported, regardless of their owner.
    skipped = result.find_skipped(reason="unmanaged_default")
    assert sorted(change["privileges"] for change in skipped) == [["TRUNCATE"], ["USAGE"], ["USAGE"]]
