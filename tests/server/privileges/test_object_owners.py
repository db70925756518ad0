# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report the objects that do not belong to the owner of their schema, and transfer them with `enforce_owner`."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.owners import (
    ExpectedOwner,
    query_stray_objects,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.queries import read

from tests.support.harness import UNCONNECTED, Database
from tests.support.interference import holder
from tests.support.output_files import OutputFiles
from tests.support.scripts import find_differences, read_access, read_not_undone
from tests.support.state_store import AdminLogin
from tests.support.summaries import list_lines

ROLES = "CREATE ROLE app; CREATE ROLE old; CREATE SCHEMA s AUTHORIZATION app; GRANT ALL ON SCHEMA s TO old"

EVERY_KIND = """
    CREATE TABLE s.t (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, a text);
    CREATE TABLE s.p (a int) PARTITION BY LIST (a); CREATE TABLE s.p1 PARTITION OF s.p DEFAULT;
    CREATE FOREIGN DATA WRAPPER w; CREATE SERVER f FOREIGN DATA WRAPPER w; CREATE FOREIGN TABLE s.ft () SERVER f;
    CREATE VIEW s."V ""1" AS SELECT 1; CREATE MATERIALIZED VIEW s.m AS SELECT 1; CREATE SEQUENCE s.q;
    CREATE TYPE s.e AS ENUM (); CREATE TYPE s.c AS (a int); CREATE DOMAIN s.d AS int; CREATE TYPE s.shell;
    CREATE TYPE s.r AS RANGE (subtype = int, multirange_type_name = s.mr);
    CREATE FUNCTION s.f(int) RETURNS int RETURN 1; CREATE FUNCTION s.f(s.e) RETURNS int RETURN 1;
    CREATE PROCEDURE s.pr(a int, OUT b int) LANGUAGE sql AS 'SELECT 1';
    CREATE AGGREGATE s.n(*) (sfunc = int8inc, stype = int8, initcond = 0);
    CREATE AGGREGATE s.o(float8 ORDER BY anyelement) (
        sfunc = ordered_set_transition, stype = internal, finalfunc = percentile_disc_final, finalfunc_extra);
    CREATE STATISTICS s.st ON id, a FROM s.t; CREATE COLLATION s.co FROM "C";
    CREATE CONVERSION s.cv FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
    CREATE OPERATOR s.%# (rightarg = int, function = s.f);
    CREATE OPERATOR s.=== (leftarg = int, rightarg = int, function = int4eq);
    CREATE OPERATOR CLASS s.oc FOR TYPE int USING hash AS OPERATOR 1 s.===;
    CREATE TEXT SEARCH DICTIONARY s.td (template = simple); CREATE TEXT SEARCH CONFIGURATION s.tc (copy = simple);
    CREATE TABLE s.member (id serial); ALTER EXTENSION plpgsql ADD TABLE s.member
"""

DEFINER = "CREATE FUNCTION s.run() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1'"


def declare(*, enforce: bool = True, **sections: Any) -> dict[str, Any]:
    return {"schemas": [{"name": "s", "owner": "app", "enforce_owner": enforce}], **sections}


def create_as_old(db: Database, script: str) -> None:
    db.sql(f"SET ROLE old; {script}; RESET ROLE")


def get_owner(db: Database, relation: str) -> str:
    return str(db.value("SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = %s::regclass", relation))


def test_objects_of_other_roles_are_reported_without_warnings(db: Database, tmp_path: Path) -> None:
    db.sql(ROLES, 'CREATE TABLE s.items (id serial); CREATE COLLATION s.c FROM "C"')
    result = db.converge(declare(enforce=False))
    assert "      = postgres, not app, owns s.items" in result.summary
    assert "      = postgres, not app, owns collation s.c" in result.summary
    assert [(item["object"]["owner"], item["sql"]) for item in result.find_skipped(reason="other_owner")] == [
        ("postgres", 'ALTER TABLE "s"."items" OWNER TO "app"'),
        ("postgres", 'ALTER COLLATION "s"."c" OWNER TO "app"'),
    ]
    assert get_owner(db, "s.items") == "postgres"
    assert not db.reconcile(db.export(tmp_path)["manifest"]).warnings

    db.sql(*(f"CREATE TABLE s.t{number} ()" for number in range(200)))
    result = db.reconcile({"schemas": [{"name": "s*", "owner": "app"}]})
    assert "      = postgres, not app, owns all 201 tables in s" in result.summary
    tables, _collation = result.find_skipped(reason="other_owner")
    assert len(tables["object"]["names"]) == 201
    assert not db.reconcile({"schemas": [{"name": "s"}]}).skipped_changes


@pytest.mark.smoke
def test_objects_of_the_database_owner_are_at_home_in_public(db: Database) -> None:
    db.sql("CREATE TABLE public.t ()")
    result = db.reconcile({"schemas": [{"name": "public", "owner": "pg_database_owner"}]}, check=True)
    assert not result.find_skipped(change="alter_owner")


@pytest.mark.slow
@pytest.mark.each_version
def test_admin_transfers_every_kind_and_undoes_it(db: Database, output: OutputFiles) -> None:
    db.sql(ROLES, "ALTER ROLE old SUPERUSER")
    create_as_old(db, EVERY_KIND)
    admin = db.create_admin()
    db.sql("ALTER ROLE old NOSUPERUSER; GRANT old, app TO adm")
    before = db.snapshot()

    result = db.converge(declare(), approve=True, output_dir=output.output_dir, **admin)
    remaining = "SELECT pg_describe_object(classid, objid, 0) FROM pg_shdepend WHERE refobjid = 'old'::regrole"
    assert {label for (label,) in db.query(f"{remaining} AND deptype = 'o'")} == {
        "table s.member", "sequence s.member_id_seq", "foreign-data wrapper w", "server f",
    }  # fmt: skip
    assert not result.find_statements("t_id_seq|t_n_seq")
    assert result.counts["objects"]["owner_changed"] == len(result.find_statements("OWNER TO"))
    db.runs(output.undo, user="adm")
    assert db.snapshot() == before


def test_privileges_are_planned_against_the_rewritten_acls(db: Database, output: OutputFiles) -> None:
    db.sql(ROLES, "ALTER ROLE old LOGIN; CREATE ROLE reader; CREATE ROLE other; GRANT USAGE ON SCHEMA s TO reader")
    create_as_old(
        db,
        """
        CREATE TABLE s.t (id serial, a int); ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; REVOKE TRUNCATE ON s.t FROM old;
        GRANT SELECT, TRUNCATE ON s.t TO app; GRANT UPDATE (a) ON s.t TO app, other; GRANT USAGE ON s.t_id_seq TO other;
        GRANT SELECT ON s.t TO reader WITH GRANT OPTION; SET ROLE reader; GRANT SELECT ON s.t TO other
        """,
    )
    every_table = {"type": "table", "schema": "s", "name": "*"}
    manifest = declare(grants=[{"role": "reader", "privileges": "SELECT", "object": every_table}])
    db.fails(manifest, "unsafe_plan", "old (undeclared) will lose owner privileges on s.t", check_too=False)

    manifest["grants"][0]["role"] = ["reader", "old"]
    manifest["roles"] = [{"name": "old", "external": True}]
    before = read_access(db)
    planned = db.reconcile(manifest, check=True, diff=True)
    assert "~ s.t: owner will change from old to app (takes ACCESS EXCLUSIVE locks)" in list_lines(planned)
    assert "~ s.t: row security will exempt app instead of old as the owner" in list_lines(planned)
    assert "- old will lose owner privileges on sequence s.t_id_seq" in list_lines(planned)
    assert "- old will lose SELECT on s.t (row security: all rows become hidden)" in list_lines(planned)
    assert 'object_owners: {"table t": app}' in planned["diff"][0]["after"]

    db.converge(manifest, approve=True, output_dir=output.output_dir)
    assert db.acl("s.t") == {f"app={db.full}/app", "reader=r/app", "old=r/app"}
    assert db.column_acl("s.t", "a") == {"app=w/app"}
    assert {owner for owner, _schema, _kind in db.defaults()} == {"app"}
    assert not read_not_undone(output.undo)
    db.runs(output.undo)
    assert not find_differences(before, read_access(db))


def test_restored_objects_go_to_an_owner_that_the_plan_creates(db: Database, output: OutputFiles) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.items (id serial)", DEFINER)
    manifest = declare(roles=[{"name": "app", "login": True}], ignore_roles=["*"])
    db.fails(manifest, "plan_too_large", "new owner counts as a revoke", max_revokes=1, approve=True, check_too=False)
    before = read_access(db)
    db.converge(manifest, approve=True, output_dir=output.output_dir)
    with db.connect(user="app") as session:
        session.execute("ALTER TABLE s.items ALTER id SET NOT NULL")
    db.runs(output.undo)
    assert not find_differences(before, read_access(db))


def test_modes_and_protected_roles_keep_objects_with_their_owner(db: Database) -> None:
    db.sql(ROLES)
    create_as_old(db, "CREATE TABLE s.t ()")
    additive_role = {"name": "old", "privilege_reconciliation": "additive"}
    cases: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
        ("mode", {}, {"reconciliation_mode": "additive"}),
        ("mode", {}, {"reconciliation_mode": "adopt"}),
        ("additive_owner", {"roles": [additive_role]}, {}),
        ("ignored_owner", {"ignore_roles": ["old"]}, {}),
    ]
    for reason, sections, options in cases:
        result = db.reconcile(declare(**sections), **options)
        assert [item["reason"] for item in result.find_skipped(change="alter_owner")] == [reason]
        assert "      = old, not app, owns s.t" in result.summary
        assert not result.warnings
    db.sql("ALTER ROLE old RENAME TO rdsadmin")
    assert db.reconcile(declare()).find_skipped(change="alter_owner", reason="provider")
    assert get_owner(db, "s.t") == "rdsadmin"

    db.sql("ALTER ROLE rdsadmin RENAME TO old")
    db.reconcile(declare(), reconciliation_mode="adopt", adopt_schema_owners=True, approve=True)
    assert get_owner(db, "s.t") == "app"


@pytest.mark.each_version
def test_missing_permissions_are_predicted(db: Database) -> None:
    db.sql(ROLES)
    create_as_old(db, "CREATE TABLE s.t ()")
    admin = db.create_admin()
    denied = partial(db.fails, declare(), "insufficient_privilege", **admin)
    denied('lacks the privileges of the current owner "old"', 'cannot SET ROLE to "app"')
    db.sql("GRANT old, app TO adm; REVOKE CREATE ON SCHEMA s FROM app")
    denied('"app" lacks CREATE on schema "s"')

    # Without inheriting anything, the admin login can still act as an owner that is a member of the other.
    db.sql("GRANT CREATE ON SCHEMA s TO app; REVOKE old, app FROM adm; ALTER ROLE adm NOINHERIT")
    db.sql("GRANT app TO old; GRANT old TO adm")
    result = db.reconcile(declare(), approve=True, **admin)
    assert result.sql[:2] == ['SET LOCAL ROLE "old"', 'ALTER TABLE "s"."t" OWNER TO "app"']


@pytest.mark.each_version
def test_transfer_precedes_a_retirement(db: Database) -> None:
    db.sql(ROLES, "CREATE ROLE archive; GRANT CREATE ON SCHEMA public TO old")
    create_as_old(
        db,
        "CREATE TABLE public.p (a int) PARTITION BY LIST (a); CREATE TABLE s.t PARTITION OF public.p DEFAULT;"
        " CREATE TABLE s.u (id serial); CREATE TYPE s.r AS RANGE (subtype = int); GRANT SELECT ON s.u TO archive",
    )
    # Dropping the parent would drop the transferred partition.
    dropping = declare(retirements=[{"role": "old", "drop_owned": True}])
    db.fails(dropping, "drop_blocked", "drop its other objects in one plan: table public.p", check_too=False)
    reassigning = declare(retirements=[{"role": "old", "reassign_owned_to": "archive"}])
    db.sql("CREATE ROLE gone; CREATE TABLE s.kept (); ALTER TABLE s.kept OWNER TO gone")
    reassigning["retirements"].append({"role": "gone"})
    db.converge(reassigning, approve=True)
    assert [get_owner(db, name) for name in ("public.p", "s.t", "s.u", "s.kept")] == ["archive", "app", "app", "app"]


def test_partitions_that_keep_another_owner_are_reported(db: Database) -> None:
    db.sql(ROLES, "CREATE SCHEMA parts AUTHORIZATION old")
    create_as_old(db, "CREATE TABLE s.p (a int) PARTITION BY LIST (a); CREATE TABLE parts.p1 PARTITION OF s.p DEFAULT")
    line = "  = app cannot alter s.p, because old owns partitions or children in schema parts"
    both = declare()
    both["schemas"].append({"name": "parts", "owner": "app", "enforce_owner": True})
    assert line not in db.reconcile(both, check=True).summary
    assert line in db.reconcile(declare(), approve=True).summary
    assert line in db.reconcile(declare()).summary
    db.sql("GRANT old TO app")
    assert line not in db.reconcile(declare(), check=True).summary


def test_guards_ignore_the_code_and_keys_that_the_previous_owner_gives_up(db: Database) -> None:
    db.sql(ROLES)
    create_as_old(
        db,
        f"""{DEFINER}; REVOKE ALL ON FUNCTION s.run() FROM PUBLIC;
        CREATE TABLE s.t (a int PRIMARY KEY, b int REFERENCES s.t); CREATE TABLE s.u (a int);
        CREATE RULE r AS ON DELETE TO s.u DO ALSO DELETE FROM s.t""",
    )
    # Only the guards about the transfer itself remain.
    assert [problem["path"] for problem in db.fails(declare(), "unsafe_plan", check_too=False).problems] == [
        "schemas[0]"
    ] * 2


def test_named_objects_keep_their_owner(db: Database) -> None:
    db.sql(ROLES, "CREATE TABLE s.moved (); CREATE TABLE s.kept (id serial)", DEFINER)
    manifest = declare()
    manifest["schemas"][0]["keep_owner"] = ["kept", "run"]
    result = db.converge(manifest)
    assert result.find_statements("OWNER TO") == ['ALTER TABLE "s"."moved" OWNER TO "app"']
    assert result.find_skipped(change="alter_owner") == []
    assert get_owner(db, "s.kept_id_seq") == "postgres"


def test_reader_such_as_pg_dump_delays_only_a_transfer(db: Database) -> None:
    db.sql(ROLES, "REVOKE ALL ON SCHEMA s FROM old; CREATE TABLE s.a (); CREATE TABLE s.b ()")
    reader = holder(db, "LOCK s.b IN ACCESS SHARE MODE")
    assert db.reconcile(declare(), check=True).changed
    result = db.reconcile(declare())
    assert result.error_code == "lock_timeout"
    assert get_owner(db, "s.a") == "postgres"
    reader.commit()


def test_lock_estimate_matches_the_server(db: Database) -> None:
    db.sql(ROLES, "CREATE TABLE s.t (id serial PRIMARY KEY, a text UNIQUE); CREATE VIEW s.v AS SELECT 1")
    expected = ExpectedOwner(db.value("SELECT 's'::regnamespace::oid"), owner=0, alias=0, enforced=True)
    session = holder(db, "ALTER TABLE s.t OWNER TO app; ALTER VIEW s.v OWNER TO app")
    locked = "SELECT count(DISTINCT relation) FROM pg_locks WHERE pid = %s AND relation >= 16384"
    with db.connection.transaction():
        (stray,) = read(db.connection, query_stray_objects([expected]))
    assert stray.locks == db.value(locked, session.info.backend_pid)


@UNCONNECTED
def test_enforce_owner_requires_an_owner_and_a_name(db: Database) -> None:
    schemas = "schemas: [{name: s, enforce_owner: true}, {name: 't*', owner: app, enforce_owner: true}]"
    db.rejects("schemas: [{name: s, keep_owner: t}]", "keep_owner: requires owner")
    db.rejects(schemas, "requires owner", "is not allowed for a pattern")


@pytest.mark.each_version
@pytest.mark.parametrize("source", ["s.remote", "s.parent"])
@pytest.mark.parametrize("mapped", ["keeper", "PUBLIC"])
def test_view_of_a_foreign_table_needs_a_user_mapping(
    db: Database, admin_login: AdminLogin, source: str, mapped: str
) -> None:
    db.sql(
        "CREATE ROLE keeper; CREATE ROLE former IN ROLE keeper; CREATE SCHEMA s AUTHORIZATION keeper",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w; CREATE USER MAPPING FOR former SERVER far",
        "CREATE TABLE s.parent (id int); CREATE FOREIGN TABLE s.remote () INHERITS (s.parent) SERVER far",
        f"CREATE VIEW s.rates AS TABLE {source}; ALTER VIEW s.rates OWNER TO former",
        "ALTER TABLE s.parent OWNER TO keeper; ALTER TABLE s.remote OWNER TO keeper",
    )
    admin = admin_login()
    if admin:
        db.sql("GRANT keeper, former TO adm")
    manifest = {"schemas": [{"name": "s", "owner": "keeper", "enforce_owner": True}]}
    db.fails(manifest, "unsafe_plan", "s.rates", 'no user mapping for server "far"', check_too=False, **admin)
    db.sql(f"CREATE USER MAPPING FOR {mapped} SERVER far")
    assert db.reconcile(manifest, **admin).changed


@pytest.mark.parametrize("has_rule", [False, True])
def test_only_what_uses_a_foreign_table_as_its_owner_needs_a_user_mapping(db: Database, has_rule: bool) -> None:
    db.sql(
        "CREATE ROLE keeper; CREATE ROLE former IN ROLE keeper; CREATE SCHEMA s AUTHORIZATION keeper",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w; CREATE USER MAPPING FOR former SERVER far",
        "CREATE FOREIGN TABLE s.remote (id int) SERVER far; ALTER TABLE s.remote OWNER TO keeper",
        "CREATE VIEW s.named AS SELECT 's.remote'::regclass::text; ALTER VIEW s.named OWNER TO former",
        "CREATE VIEW s.rates WITH (security_invoker) AS TABLE s.remote; ALTER VIEW s.rates OWNER TO former",
    )
    if has_rule:
        db.sql("CREATE RULE r AS ON DELETE TO s.rates DO INSTEAD DELETE FROM s.remote")
    manifest = {"schemas": [{"name": "s", "owner": "keeper", "enforce_owner": True}]}
    if has_rule:
        assert "s.named" not in db.fails(manifest, "unsafe_plan", "s.rates", "no user mapping", check_too=False).msg
    else:
        assert db.reconcile(manifest).changed


def test_retirement_of_the_owner_of_a_foreign_view_needs_a_user_mapping(db: Database) -> None:
    db.sql(
        "CREATE ROLE keeper; CREATE ROLE former IN ROLE keeper; CREATE SCHEMA s AUTHORIZATION keeper",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w; CREATE USER MAPPING FOR former SERVER far",
        "CREATE FOREIGN TABLE s.remote (id int) SERVER far; ALTER TABLE s.remote OWNER TO keeper",
        "CREATE VIEW s.rates AS TABLE s.remote; ALTER VIEW s.rates OWNER TO former",
    )
    manifest = {"retirements": [{"role": "former", "reassign_owned_to": "keeper", "drop_owned": True}]}
    db.fails(manifest, "unsafe_plan", "s.rates", 'no user mapping for server "far"', check_too=False)
    db.sql("CREATE USER MAPPING FOR keeper SERVER far")
    assert "no user mapping" not in db.reconcile(manifest).text
