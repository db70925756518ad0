# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the meaning of manifest entries.

In managed schemas, undeclared privileges are revoked. Outside them, grants are additive.
"""

from __future__ import annotations

import re
from pathlib import Path

import psycopg
import pytest

from tests.support.harness import Database
from tests.support.state_store import pass_expiries
from tests.support.summaries import list_lines

SHOP = """
CREATE ROLE boss; CREATE ROLE web LOGIN; CREATE ROLE bi LOGIN; CREATE ROLE old LOGIN;
CREATE SCHEMA shop AUTHORIZATION boss;
SET ROLE boss;
CREATE TABLE shop.orders (id serial, status text); CREATE TABLE shop.customer (id int, card text);
CREATE VIEW shop.sales AS SELECT count(*) FROM shop.orders; CREATE FUNCTION shop.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
RESET ROLE;
"""


def can(db: Database, role: str, privilege: str, table: str) -> bool:
    """Return whether a role has effective access to a table, which also requires USAGE on its schema."""
    schema = table.partition(".")[0]
    return bool(
        db.value(
            "SELECT has_schema_privilege(%s, %s, 'USAGE') AND has_table_privilege(%s, %s, %s)",
            role, schema, role, table, privilege,
        )
    )  # fmt: skip


@pytest.mark.smoke
def test_undeclared_privileges_in_a_managed_schema_are_revoked(db: Database) -> None:
    """Roles that own objects in the schema keep USAGE and CREATE, or foreign key checks would fail for all users."""
    db.sql(
        SHOP,
        """
        GRANT USAGE ON SCHEMA shop TO PUBLIC, web; GRANT ALL ON SCHEMA shop TO bi;
        GRANT SELECT ON shop.orders TO PUBLIC, old, web;
        SET ROLE bi; CREATE TABLE shop.cache (a int); RESET ROLE;
        GRANT SELECT ON shop.cache TO web;
        """,
    )
    db.converge(
        """
        schemas: [{name: shop}]
        grants: [{role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}}]
        """,
        approve=True,
    )
    assert db.acl("shop", "schema") == {"boss=UC/boss", "bi=UC/boss", "web=U/boss"}
    assert db.acl("shop.orders") == {f"boss={db.full}/boss", "web=r/boss"}
    assert db.acl("shop.cache") == {f"bi={db.full}/bi"}
    assert db.acl("shop.f()", "function") is None, "PostgreSQL grants EXECUTE to PUBLIC by default"


@pytest.mark.smoke
def test_grants_outside_managed_schemas_are_additive(db: Database) -> None:
    """Adding the first CONNECT entry therefore locks no role out. Revoking requires `state: absent`."""
    db.sql(SHOP, "GRANT USAGE ON SCHEMA shop TO old; GRANT SELECT, DELETE ON shop.orders TO old, bi")
    db.converge(
        """
        grants:
          - {role: web, privileges: [SELECT], object: {type: table, schema: shop, name: orders}}
          - {role: web, privileges: CONNECT, object: {type: database}}
          - {role: bi, privileges: DELETE, object: {type: table, schema: shop, name: orders}, state: absent}
        """
    )
    assert db.acl("shop.orders") == {f"boss={db.full}/boss", "old=rd/boss", "web=r/boss", "bi=r/boss"}
    assert "=Tc/postgres" in (db.acl(db.name, "database") or ())


def test_grant_on_an_object_implies_usage_on_its_schema(db: Database) -> None:
    """This applies even if no object matches yet. INSERT also implies USAGE on the sequences of serial columns."""
    db.sql(SHOP, "CREATE SCHEMA fresh AUTHORIZATION boss")
    db.converge(
        """
        schemas: [{name: [shop, fresh]}]
        grants:
          - {role: web, privileges: [SELECT, INSERT], object: {type: table, schema: [shop, fresh], name: "*"}}
        """
    )
    db.connect("web").execute("INSERT INTO shop.orders (status) VALUES ('new')")
    db.sql("SET ROLE boss; CREATE TABLE fresh.later (id serial, a int); RESET ROLE")
    db.connect("web").execute("INSERT INTO fresh.later (a) VALUES (1)")


def test_implied_usage_is_skipped_if_public_has_it(db: Database) -> None:
    """A direct grant of USAGE is then neither added nor revoked."""
    db.sql("CREATE ROLE a; CREATE ROLE b; CREATE TABLE t (a int); GRANT USAGE ON SCHEMA public TO b")
    db.sql("GRANT SELECT ON t TO a, b")
    db.changes_nothing(
        "{schemas: [{name: public}],"
        " grants: [{role: [a, b], privileges: SELECT, object: {type: table, schema: public, name: t}}]}"
    )


def test_type_table_covers_the_same_relations_as_all_tables(db: Database) -> None:
    db.sql(SHOP)
    db.converge(
        """
        schemas: [{name: shop}]
        grants:
          - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: "*"}}
          - {role: bi, privileges: SELECT, object: {type: base_table, schema: shop, name: "*"}}
          - {role: old, privileges: SELECT, object: {type: table, schema: shop, name: [sales, orders]}}
        """
    )
    for role, tables in (
        ("web", {"orders", "customer", "sales"}),
        ("bi", {"orders", "customer"}),
        ("old", {"orders", "sales"}),
    ):
        assert {name for name in ("orders", "customer", "sales") if can(db, role, "SELECT", f"shop.{name}")} == tables


def test_wildcard_covers_future_objects_of_every_role_that_can_create_them(db: Database) -> None:
    """An object is owned by the role that created it, not by the group that owns the schema."""
    db.sql(
        SHOP,
        "CREATE ROLE ann LOGIN IN ROLE boss; CREATE ROLE loader LOGIN; GRANT USAGE, CREATE ON SCHEMA shop TO loader",
    )
    db.converge(
        """
        schemas: [{name: shop}]
        roles: [{name: loader, external: true}]
        grants:
          - {role: loader, privileges: CREATE, object: {type: schema, name: shop}}
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: "*"}}
        """
    )
    for creator in ("boss", "ann", "loader"):
        db.sql(f"SET ROLE {creator}; CREATE TABLE shop.{creator}_1 (a int); RESET ROLE")
        assert can(db, "bi", "SELECT", f"shop.{creator}_1"), creator
    db.changes_nothing(
        """
        schemas: [{name: shop}]
        grants:
          - {role: loader, privileges: CREATE, object: {type: schema, name: shop}}
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: "*"}}
        """
    )


def test_except_excludes_objects_and_future_controls_future_tables(db: Database) -> None:
    line = '{role: bi, privileges: SELECT, object: {type: table, schema: shop, name: "*", except: cust*}'
    db.sql(SHOP, "GRANT SELECT ON shop.customer TO bi")
    db.fails(
        f"{{schemas: [{{name: shop}}], grants: [{line}}}]}}", "manifest_invalid", "future", "is required with except"
    )
    db.converge(f"{{schemas: [{{name: shop}}], grants: [{line}, future: false}}]}}")
    assert not can(db, "bi", "SELECT", "shop.customer")
    assert can(db, "bi", "SELECT", "shop.orders")
    assert db.defaults() == {}
    db.converge(f"{{schemas: [{{name: shop}}], grants: [{line}, future: true}}]}}")
    db.sql("SET ROLE boss; CREATE TABLE shop.later (a int); CREATE TABLE shop.customer_2 (a int); RESET ROLE")
    assert can(db, "bi", "SELECT", "shop.later")
    assert can(db, "bi", "SELECT", "shop.customer_2"), "PUBLIC has EXECUTE until the next run"
    db.converge(f"{{schemas: [{{name: shop}}], grants: [{line}, future: true}}]}}", approve=True)
    assert not can(db, "bi", "SELECT", "shop.customer_2")


def test_absent_overrides_all_other_entries(db: Database) -> None:
    db.sql(SHOP, "GRANT SELECT ON shop.orders TO bi")
    result = db.converge(
        """
        schemas: [{name: shop}]
        grants:
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: "*", except: sales}, future: false}
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: orders}}
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: orders}, state: absent}
        """
    )
    assert not can(db, "bi", "SELECT", "shop.orders")
    assert can(db, "bi", "SELECT", "shop.customer")
    assert any(
        "grants[1] has no effect, because grants[2] revokes the same privileges" in text for text in result.warnings
    )


def test_schema_patterns(db: Database) -> None:
    """Patterns match managed schemas, but never create one or change its owner.

    A profile creates one role per schema.
    """
    db.sql("CREATE ROLE t_owner; CREATE ROLE app LOGIN; CREATE SCHEMA other; CREATE TABLE other.t (a int)")
    for name in ("tenant_1", "tenant_2"):
        db.sql(
            f"CREATE SCHEMA {name} AUTHORIZATION t_owner; SET ROLE t_owner; CREATE TABLE {name}.t (a int); RESET ROLE"
        )
    db.sql(
        "SET ROLE t_owner; CREATE TABLE tenant_2.only_here (a int); RESET ROLE; ALTER SCHEMA tenant_2 OWNER TO postgres"
    )
    result = db.converge(
        """
        schemas: [{name: "tenant_*", owner: t_owner, profiles: reader}, {name: "none_*"}]
        profiles: {reader: {grants: [{privileges: SELECT, object: {type: table, name: t}}]}}
        grants:
          - {role: app, privileges: SELECT, object: {type: table, schema: "tenant_*", name: t}}
          - {role: app, privileges: DELETE, object: {type: table, schema: "tenant_*", name: only_here}}
          - {role: app, privileges: SELECT, object: {type: table, schema: "*", name: "*"}, future: false}
        """
    )
    assert can(db, "app", "SELECT", "tenant_1.t")
    assert can(db, "tenant_1_reader", "SELECT", "tenant_1.t")
    assert not can(db, "tenant_1_reader", "SELECT", "tenant_2.t")
    assert can(db, "app", "DELETE", "tenant_2.only_here")
    assert not can(db, "app", "SELECT", "other.t")
    assert db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'tenant_2'") == "postgres"
    words = " ".join(result.warnings)
    assert 'no schema matches "none_*"' in words
    assert re.search(r'"t_owner" does not own: [\w, ]*tenant_2', words)
    manifest = "{schemas: [{name: x}], grants: [{role: app, privileges: SELECT, object: {type: table, schema: '*', name: gone}}]}"
    db.fails(manifest, "object_missing", "gone")


def test_referenced_role_must_exist(db: Database) -> None:
    db.sql(SHOP)
    line = "grants: [{role: %s, privileges: SELECT, object: {type: table, schema: shop, name: orders}}]"
    db.converge(line % "web")
    db.fails(line % "wep", "object_missing", "wep", 'Did you mean "web"?')
    db.fails(line % '"we*"', "manifest_invalid", "is a pattern, which is not allowed for roles")


def test_ignored_roles_keep_their_privileges(db: Database) -> None:
    """A pattern never matches PUBLIC or a declared role."""
    db.sql(
        SHOP, "GRANT USAGE ON SCHEMA shop TO old, web, PUBLIC; GRANT SELECT, DELETE ON shop.orders TO old, web, PUBLIC"
    )
    db.converge(
        """
        schemas: [{name: shop}]
        ignore_roles: "*"
        roles: [{name: web, external: true}]
        grants: [{role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}}]
        """
    )
    assert db.acl("shop.orders") == {f"boss={db.full}/boss", "old=rd/boss", "web=r/boss"}


def test_exclusive_revokes_from_all_other_roles(db: Database) -> None:
    """This includes PUBLIC and column privileges. Owners and the grantees of other entries keep the privilege."""
    db.sql(SHOP, "CREATE ROLE other LOGIN; GRANT SELECT (card), INSERT ON shop.customer TO other, PUBLIC")
    db.sql("GRANT SELECT ON shop.customer TO old, bi")
    result = db.converge(
        """
        grants:
          - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: customer}, exclusive: true}
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: customer}}
          - {role: [web, bi], privileges: CONNECT, object: {type: database}, exclusive: true}
        ignore_roles: "*"
        """,
        approve=True,
    )
    assert db.acl("shop.customer") == {f"boss={db.full}/boss", "=a/boss", "other=a/boss", "web=r/boss", "bi=r/boss"}
    assert db.column_acl("shop.customer", "card") is None or db.column_acl("shop.customer", "card") == set()
    assert db.acl(db.name, "database") == {"postgres=CTc/postgres", "=T/postgres", "web=c/postgres", "bi=c/postgres"}
    assert any(change["lost"] and "CONNECT" in change["privileges"] for change in result.access_changes)


def test_exclusive_spares_additive_and_reserved_roles_but_not_ignored_ones(db: Database) -> None:
    db.sql(SHOP, "CREATE ROLE rds_superuser; GRANT SELECT ON shop.customer TO old, bi, rds_superuser, pg_monitor")
    result = db.converge(
        """
        roles: [{name: old, login: true, privilege_reconciliation: additive}]
        grants: [{role: web, privileges: SELECT, object: {type: table, schema: shop, name: customer}, exclusive: true}]
        ignore_roles: "b*"
        """,
        approve=True,
    )
    assert result.find_statements("REVOKE") == ['REVOKE SELECT ON TABLE "shop"."customer" FROM "bi"']


def test_access_that_remains_through_another_source_is_reported(db: Database) -> None:
    """This applies even if the entry does revoke access to another table, and before an expiring entry has expired."""
    db.sql(
        SHOP, "CREATE ROLE inner_team; CREATE ROLE outer_team; GRANT inner_team TO outer_team; GRANT outer_team TO bi"
    )
    db.sql("GRANT SELECT ON shop.orders TO inner_team; GRANT SELECT ON shop.orders, shop.customer TO bi")
    line = "grants: [{role: bi, privileges: SELECT, object: {type: table, schema: shop, name: [orders, customer]}, %s}]"
    roles = [{"name": "bi", "login": True}]
    (warning,) = db.converge(line % "until: '2099-12-31'", roles=roles).warnings
    assert (
        'expires, but role "bi" will still have SELECT on table shop.orders through outer_team > inner_team' in warning
    )
    (problem,) = db.reconcile(line % "state: absent", roles=roles).problems
    assert (problem["code"], problem["objects"]) == ("access_open", ["table shop.orders"])
    assert "outer_team" in problem["message"] and "inner_team" in problem["message"]


def test_privilege_revoked_from_every_role(db: Database) -> None:
    db.sql(SHOP, "GRANT DELETE ON shop.orders TO web; GRANT DELETE, SELECT ON shop.orders TO PUBLIC")
    db.sql("GRANT CREATE ON SCHEMA shop TO web; CREATE TABLE shop.own (a int); ALTER TABLE shop.own OWNER TO web")
    line = "grants: [{role: [], privileges: DELETE, object: {type: table, schema: shop, name: '*'}%s}]"
    db.converge(line % ", exclusive: true", approve=True)
    assert db.acl("shop.orders") == {f"boss={db.full}/boss", "=r/boss"}
    db.fails(line % "", "manifest_invalid", "grants[0].role", "must not be empty")
    create = "{role: [], privileges: CREATE, object: {type: schema, name: shop}, exclusive: true}"
    db.converge(
        f"schemas: [{{name: shop}}]\nroles: [{{name: web, login: true}}]\ngrants: [{create}]",
        approve=True,
    )
    assert not db.value("SELECT has_schema_privilege('web', 'shop', 'CREATE')"), "owners of tables are no exception"


def test_access_expires(db: Database) -> None:
    """The first run after the expiry revokes it, in every mode. Access granted by a permanent entry is kept."""
    db.sql(SHOP, "CREATE ROLE editor; GRANT DELETE ON shop.orders TO editor; CREATE ROLE guest LOGIN")
    lines = """
        schemas: [{name: new}]
        roles: [{name: web, login: true}, {name: guest, login: true, until: '@'}, {name: old, external: true, privilege_reconciliation: additive}]
        memberships: [{role: editor, members: [web, {name: bi, until: '@', reason: INC-4711}]}]
        grants:
          - {role: [old, web], privileges: SELECT, object: {type: table, schema: shop, name: orders}, until: '@'}
          - {role: [web, guest], privileges: SELECT, object: {type: table, schema: shop, name: orders}}
    """
    result = db.converge(lines.replace("@", "2099-12-31"), approve=True)
    assert result.next_expiry == "2100-01-01 00:00:00+00"
    assert {"+ schema new was created", "~ the run set an expiry on role guest at 2100-01-01 00:00:00+00"} <= {
        *list_lines(result)
    }
    assert db.members("editor") == {"web", "bi"}
    if db.version >= 16:
        assert ("editor", "bi", "postgres", False, True, False) in db.edges("editor"), "SET ROLE could outlive the end"
    session = db.connect("guest")
    pass_expiries(db)
    result = db.converge(lines.replace("@", "2026-01-31T18:00+01:00"), reconciliation_mode="additive")
    assert db.members("editor") == {"web"}
    assert db.acl("shop.orders") == {f"boss={db.full}/boss", "editor=d/boss", "web=r/boss"}
    assert db.attribute("guest", "rolcanlogin") is False
    assert (
        "  = expired entries that can be removed from the manifest: memberships[0].members[1], grants[0]"
        in result.summary
    )
    assert not any('"guest" loses LOGIN' in text or "password_valid_until" in text for text in result.warnings)
    with pytest.raises(psycopg.OperationalError):
        session.execute("SELECT 1")


def test_losses_of_roles_without_login_are_shown(db: Database) -> None:
    """Such roles can own views, or be the target of SET ROLE in a job."""
    db.sql(SHOP, "CREATE ROLE report_owner; GRANT USAGE ON SCHEMA shop TO bi, report_owner")
    db.sql("GRANT SELECT ON shop.orders TO bi, report_owner; GRANT pg_read_all_data TO bi")
    bi = {"name": "bi", "login": True, "member_of": []}
    manifest = {"schemas": [{"name": "shop"}, {"name": "new"}], "roles": [bi]}
    result = db.reconcile(manifest, check=True)
    assert any(line.startswith("! ") and "report_owner" in line for line in list_lines(result)), list_lines(result)
    assert not any("-" in line[:4] and "new" in line for line in list_lines(result)), list_lines(result)


def test_losses_of_a_group_are_shown_if_its_login_keeps_access(db: Database) -> None:
    """The loss breaks functions owned by the group and sessions that switch to it."""
    db.sql(SHOP, "CREATE ROLE team; GRANT team TO bi; GRANT USAGE ON SCHEMA shop TO bi, team")
    db.sql("GRANT SELECT ON shop.orders TO bi, team WITH GRANT OPTION; REVOKE USAGE ON LANGUAGE sql FROM PUBLIC")
    db.sql("GRANT USAGE ON LANGUAGE sql TO team")
    kept = "{role: bi, privileges: SELECT, object: {type: table, schema: shop, name: orders}}"
    language = "{role: team, privileges: USAGE, object: {type: language, name: sql}, state: absent}"
    roles = [{"name": "team"}, {"name": "bi", "login": True, "member_of": "team"}]
    result = db.reconcile(f"schemas: [{{name: shop}}]\ngrants: [{kept}, {language}]", roles=roles, check=True)
    for line in (
        "team will lose SELECT on shop.orders",
        "bi, team will lose the grant option for SELECT on shop.orders",
        "bi, team will lose USAGE on language sql",
    ):
        assert f"- {line}" in list_lines(result), list_lines(result)


def test_owners_get_no_grant_if_the_mode_does_not_revoke_from_public(db: Database) -> None:
    """Owners need a direct grant of USAGE only if PUBLIC loses it."""
    db.sql(SHOP, "GRANT USAGE ON SCHEMA shop TO PUBLIC; CREATE TABLE shop.own (); ALTER TABLE shop.own OWNER TO old")
    assert db.reconcile("schemas: [{name: shop}]", reconciliation_mode="additive").sql == []


def test_expiry_also_revokes_privileges_on_future_objects(db: Database) -> None:
    db.sql(SHOP)
    line = "grants: [{role: web, privileges: SELECT, object: {type: table, schema: shop, name: '*'}%s}]"
    db.converge(line % "")
    assert db.defaults()
    db.converge(line % ", until: '2099-12-31'", approve=True)
    assert db.defaults() == {}
    db.converge(line % "")
    db.converge(line % ", until: '2026-01-31'", approve=True)
    assert db.defaults() == {}


def test_future_expiry_needs_no_second_inspection(db: Database) -> None:
    db.sql(SHOP)
    line = "{role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}"
    counts = []
    for manifest in (f"grants: [{line}}}]", f"grants: [{line}, until: '2100-01-01'}}]"):
        db.converge(manifest, approve=True)
        with db.statements() as sent:
            assert db.reconcile(manifest, check=True).sql == []
        counts.append(sum("pg_roles" in text for text in sent))
    assert counts[0] == counts[1] > 0


def test_entries_without_effect_are_counted(db: Database) -> None:
    db.sql(*(f"CREATE ROLE r{number}" for number in range(25)), "CREATE TABLE t (); GRANT SELECT ON t TO PUBLIC")
    table = "{type: table, schema: public, name: t}"
    lines = [f"{{role: r{number}, privileges: SELECT, object: {table}, state: absent}}" for number in range(25)]
    result = db.reconcile(f"grants: [{', '.join(lines)}]", check=True)
    assert len(result.find_findings("access_open")) == 25
    assert len(result.warnings) == 21 and "5 more" in result.warnings[-1]


def test_invalid_expiries_are_refused(db: Database) -> None:
    line = "grants: [{role: web, privileges: CONNECT, object: {type: database}, until: %s}]"
    db.fails(line % "4h", "manifest_invalid", "grants[0].until", "2026-12-22T18:00+01:00")
    db.fails(line % "'2097-01-31', exclusive: true", "manifest_invalid", "exclusive", "cannot be combined with until")
    member = "memberships: [{role: editor, members: {name: web, inherit: false, until: '2097-01-31'}}]"
    db.fails(member, "manifest_invalid", "inherit", "cannot be false with until")


def test_misleading_entries_are_reported(db: Database) -> None:
    db.sql(SHOP)
    result = db.converge(
        """
        grants:
          - {role: web, privileges: USAGE, object: {type: language, name: plpgsql}}
          - {role: web, privileges: [CONNECT, TEMPORARY], object: {type: database}}
          - {role: web, privileges: USAGE, object: {type: schema, name: public}}
        """
    )
    assert "grants[0] grants privileges that PUBLIC already has" in "\n".join(result.summary)
    assert result.warnings == []


@pytest.mark.parametrize("line", ["{role: web, exclusive: true,", "{role: PUBLIC, state: absent,"])
def test_public_can_execute_new_functions_until_the_next_run(db: Database, line: str) -> None:
    """Per-schema default privileges cannot revoke EXECUTE from PUBLIC."""
    db.sql(SHOP)
    manifest = f"grants: [{line} privileges: EXECUTE, object: {{type: function, schema: shop, name: '*'}}}}]"
    (warning,) = db.converge(manifest).warnings
    assert 'PUBLIC has EXECUTE on new functions in schema "shop" until the next run' in warning


def test_errors_name_the_file_the_line_and_the_correct_keyword(db: Database, tmp_path: Path) -> None:
    db.sql(SHOP)
    file = tmp_path / "access.yml"
    for text, words in (
        (
            "grants:\n  - {role: web, privileges: SELECT, on: {type: table}}",
            ["(line 2)", 'unknown key "on"', "Write object"],
        ),
        (
            "grants:\n\n  - {role: wep, privileges: CONNECT, object: {type: database}}",
            ["(line 3)", 'Did you mean "web"?'],
        ),
        (
            "grants:\n  - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: ordres}}",
            ["(line 2)", 'Did you mean "orders"?'],
        ),
        (
            'grants:\n  - {role: web, privileges: "SELECT, INSERT", object: {type: table}}',
            ["Write a list: [SELECT, INSERT]"],
        ),
        (
            "grants:\n  - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: *}}",
            ["line 2", 'name: "*"'],
        ),
        ("assertions:\n  - {role: web, may_not: delete}", ["read, write, execute, connect, own"]),
        ("schemas: [{name: shop}]\ndefault_owner: boss\nroles: [{name: boss, member_of: []}]", ["Write owner in each"]),
        (
            "grants: [{role: web, privileges: EXECUTE, object: {type: routine, schema: shop, name: f}}]",
            ["Use function"],
        ),
        (
            'grants:\n  - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: "*"}}\n'
            "  - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}, state: absent}",
            ["grants[0].future", "(line 2)", "is required"],
        ),
    ):
        file.write_text(text)
        result = db.reconcile([str(file)], check=True)
        assert result.failed, text
        for word in words:
            assert word in result.msg, (word, result.msg)


def test_owners_keep_the_privileges_they_had_through_public(db: Database) -> None:
    """The server checks a foreign key with the privileges of the referenced table's owner."""
    db.sql(
        "CREATE ROLE o; CREATE ROLE boss; CREATE SCHEMA s AUTHORIZATION boss; GRANT USAGE ON SCHEMA s TO PUBLIC;"
        "CREATE TABLE s.pk (a int PRIMARY KEY); INSERT INTO s.pk VALUES (1); ALTER TABLE s.pk OWNER TO o;"
        "CREATE TABLE fk (a int REFERENCES s.pk)"
    )
    db.converge("schemas: [{name: s}]", approve=True)
    assert db.acl("s", "schema") == {"boss=UC/boss", "o=U/boss"}
    db.sql("INSERT INTO fk VALUES (1)")


def test_future_objects_of_ignored_roles_are_covered(db: Database) -> None:
    db.sql(SHOP)
    db.converge(
        """
        schemas: [{name: shop}]
        ignore_roles: "*"
        grants:
          - {role: bi, privileges: SELECT, object: {type: table, schema: shop, name: "*"}}
          - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}}
          - {role: web, privileges: SELECT, object: {type: table, schema: shop, name: orders}, state: absent}
          - {role: PUBLIC, privileges: EXECUTE, object: {type: function, schema: shop, name: "*"}, state: absent}
        """
    )
    assert db.defaults() == {("boss", "shop", "r"): {"bi=r/boss"}}
    assert "web=U/boss" not in (db.acl("shop", "schema") or ()), "an entry that grants nothing implies no USAGE"


def test_deleted_entry_still_expires(db: Database) -> None:
    """Outside managed schemas, deleting an entry revokes nothing, so the run records the expiry."""
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (id int); CREATE ROLE g; CREATE ROLE a LOGIN; CREATE ROLE b LOGIN")
    soon = db.value("SELECT to_char(now() + interval '1 hour', 'YYYY-MM-DD\"T\"HH24:MI:SSOF')")
    manifest = f"""
roles: [{{name: c, login: true, until: "{soon}"}}]
memberships: [{{role: g, members: [{{name: a, until: "{soon}"}}, b]}}]
grants:
  - {{role: a, privileges: [SELECT], object: {{type: table, schema: s, name: t}}, until: "{soon}"}}
"""
    assert not db.reconcile(manifest).failed
    rest = "memberships: [{role: g, members: [b]}]"
    assert db.reconcile(rest).sql == []
    pass_expiries(db)
    assert db.reconcile(rest, check=True).changed
    result = db.reconcile(rest)
    assert not result.failed, result
    assert db.query("SELECT member::regrole::text FROM pg_auth_members WHERE roleid = 'g'::regrole") == [("b",)]
    assert not db.value("SELECT has_table_privilege('a', 's.t', 'SELECT')")
    assert not db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'c'")
    assert db.reconcile(rest).sql == []


def test_expiries_of_deleted_entries_block_nothing(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (id int); CREATE ROLE g; CREATE ROLE a LOGIN")
    line = "  - {role: a, privileges: %s, object: {type: table, schema: s, name: t}, until: '2090-01-01'}"
    assert not db.reconcile("grants:\n" + line % "[SELECT, UPDATE]").failed
    # One of the privileges no longer expires.
    assert not db.reconcile("grants:\n" + (line % "SELECT").replace(", until: '2090-01-01'", "")).failed
    pass_expiries(db)
    session = db.connect("a")
    result = db.reconcile("roles: [{name: x}]", check=True)
    assert not any("an apply would fail" in text for text in result.warnings), result
    result = db.reconcile("roles: [{name: x}]")
    assert not result.failed, result
    left = "SELECT has_table_privilege('a', 's.t', 'SELECT'), has_table_privilege('a', 's.t', 'UPDATE')"
    assert db.query(left) == [(True, False)]
    session.close()


@pytest.mark.parametrize("ignored", ["", 'ignore_roles: "*"'])
def test_deleted_entry_with_patterns_still_expires(db: Database, ignored: str) -> None:
    """The expiry applies to the objects that the patterns matched, regardless of what remains in the manifest."""
    other = f"{db.name}_crm"
    db.sql("CREATE SCHEMA s1; CREATE SCHEMA s2; CREATE TABLE s1.t (); CREATE TABLE s2.t ()", f"CREATE DATABASE {other}")
    db.sql("CREATE ROLE a; CREATE ROLE b; GRANT SELECT ON s1.t TO b; GRANT TRUNCATE ON s1.t TO a")
    manifest = f"""
{ignored}
schemas: [{{name: "s*"}}]
grants:
  - {{role: a, privileges: SELECT, object: {{type: table, schema: "s*", name: t}}, until: "2090-01-01"}}
  - {{role: a, privileges: CREATE, object: {{type: database, name: {other}}}, until: "2090-01-01"}}
  - {{role: a, privileges: TRUNCATE, object: {{type: table, schema: "s*", name: t}}}}
  - {{role: b, privileges: SELECT, object: {{type: table, schema: s1, name: t}}}}
"""
    assert not db.reconcile(manifest).failed
    db.sql("DROP SCHEMA s2 CASCADE")
    pass_expiries(db)
    rest = f"roles: [{{name: x}}]\n{ignored}"
    result = db.reconcile(rest)
    assert not result.failed, result
    assert not db.value("SELECT has_table_privilege('a', 's1.t', 'SELECT')")
    assert not db.value(f"SELECT has_database_privilege('a', '{other}', 'CREATE')")
    # The ignored role is otherwise unchanged.
    assert db.value("SELECT has_table_privilege('a', 's1.t', 'TRUNCATE')")
    assert db.reconcile(rest).sql == []


@pytest.mark.versions(min=16)
def test_expiry_that_the_login_cannot_enforce_stays_recorded(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE a LOGIN; CREATE ROLE x")
    assert not db.reconcile("memberships: [{role: g, members: [{name: a, until: '2090-01-01'}]}]").failed
    pass_expiries(db)
    admin = db.create_admin("a", "x")
    db.state.execute("GRANT USAGE ON SCHEMA role_reconcile TO adm")
    db.state.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA role_reconcile TO adm")
    crm = f"{db.name}_crm"
    db.sql(f"CREATE DATABASE {crm}", f"GRANT CREATE ON DATABASE {crm} TO adm")
    databases = {db.name: {"roles": [{"name": "x", "login": True}]}, crm: {"schemas": [{"name": "new"}]}}
    for sql in (['ALTER ROLE "x" LOGIN', 'CREATE SCHEMA "new"'], []):
        result = db.reconcile(databases=databases, login_db=None, **admin)
        assert 'membership of "a" in "g"' in result.text
        assert result.sql == sql
    assert db.reconcile("roles: [{name: x}]").changed
    assert not db.value("SELECT pg_has_role('a', 'g', 'MEMBER')")


@pytest.mark.parametrize("between", [False, True])
def test_expired_role_regains_nothing(db: Database, between: bool) -> None:
    """With ``between``, another run enforces the expiry before the entry is deleted."""
    member = "memberships: [{role: g, members: [a]}]"
    line = "roles: [{name: g}, {name: a, login: true, until: '%s'}]\n" + member
    assert not db.reconcile(line % "2090-01-01").failed
    pass_expiries(db)
    if between:
        moment = "2020-01-01"
        assert len(db.reconcile(line % moment).sql) == 2
    assert len(db.reconcile(member).sql) == (0 if between else 2)
    assert db.reconcile(member).sql == db.reconcile(member).sql == []


def test_role_whose_entry_was_deleted_can_be_retired(db: Database) -> None:
    assert not db.reconcile("roles: [{name: a, login: true, until: '2090-01-01'}]").failed
    pass_expiries(db)
    for _run in range(2):
        assert not db.reconcile("retirements: [{role: a, drop_owned: true}]").failed
    assert db.value("SELECT to_regrole('a')") is None


def test_expiry_record_follows_the_role_rather_than_its_name(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE a LOGIN; CREATE ROLE b LOGIN")
    members = "[{name: a, until: '2090-01-01'}, {name: b, until: '2090-01-01'}]"
    assert not db.reconcile(f"memberships: [{{role: g, members: {members}}}]").failed
    db.sql("ALTER ROLE a RENAME TO c; DROP ROLE b; CREATE ROLE b LOGIN; GRANT g TO b")
    pass_expiries(db)
    assert not db.reconcile("roles: [{name: x}]").failed
    assert db.query("SELECT member::regrole::text FROM pg_auth_members WHERE roleid = 'g'::regrole") == [("b",)]


def test_approval_stays_valid_if_access_expires_in_the_same_run(db: Database) -> None:
    """The apply revokes expired access first, so check mode must assess the rest of the plan without that access."""
    db.sql("CREATE SCHEMA sales; CREATE TABLE sales.orders (id int)")
    manifest = """
roles: [{name: batch, login: true}]
schemas: [{name: sales}]
grants: [{role: batch, privileges: INSERT, object: {type: table, schema: sales, name: orders}, until: '%s'}]
"""
    assert not db.reconcile(manifest % "2999-01-01").failed
    pass_expiries(db)
    planned = db.reconcile(manifest % "2020-01-01", check=True)
    result = db.reconcile(manifest % "2020-01-01", approve=True)
    assert not result.failed, result
    assert [{**line, "text": ""} for line in result.access_changes] == [
        {**line, "text": ""} for line in planned.access_changes
    ]


@pytest.mark.parametrize("keepers", [[], ["app"]])
def test_exclusive_covers_a_named_extension_member_and_its_columns(db: Database, keepers: list[str]) -> None:
    db.sql("CREATE ROLE app; CREATE ROLE bi; CREATE TABLE x (a int); ALTER EXTENSION plpgsql ADD TABLE x")
    db.sql("GRANT SELECT (a), INSERT ON x TO bi")
    table = {"type": "table", "schema": "public", "name": "x"}
    db.converge({"grants": [{"role": keepers, "privileges": ["SELECT", "INSERT"], "object": table, "exclusive": True}]})
    assert not db.value("SELECT has_any_column_privilege('bi', 'x', 'SELECT, INSERT')")
