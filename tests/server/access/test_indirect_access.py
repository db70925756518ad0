# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the model of indirectly needed privileges with the server, for each type of dependency."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.compare_access import compare_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.effective import EffectiveAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Options
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect.all_objects import (
    add_unmanaged_objects,
)

from tests.support.harness import Database
from tests.support.inspection import inspect_policy

#: The login web has no USAGE on the schema private.
SETUP = """
CREATE ROLE web LOGIN; CREATE ROLE keeper; CREATE SCHEMA app; CREATE SCHEMA private;
GRANT USAGE ON SCHEMA app TO web, keeper; GRANT USAGE ON SCHEMA private TO keeper;
CREATE FUNCTION private.f(int, int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN 1; END';
REVOKE ALL ON FUNCTION private.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION private.f TO web, keeper;
CREATE FUNCTION private.fire() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN NEW; END';
CREATE TABLE private.list (a int PRIMARY KEY); INSERT INTO private.list VALUES (1), (2);
GRANT SELECT ON private.list TO web, keeper;
CREATE TABLE app.t (a int NOT NULL); INSERT INTO app.t VALUES (1); GRANT ALL ON app.t TO web, keeper
"""
SECURE = "ALTER TABLE app.t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON app.t"
VIEW = "CREATE VIEW app.v AS {}; ALTER VIEW app.v OWNER TO keeper; GRANT ALL ON app.v TO web"
KEY = "ALTER TABLE private.list OWNER TO keeper; ALTER TABLE app.t ADD FOREIGN KEY (a) REFERENCES private.list"
NO_EXECUTE = "REVOKE EXECUTE ON FUNCTION private.f FROM web"
F, INSERT, DELETE = "EXECUTE f(integer, integer)", "INSERT INTO app.t VALUES (2)", "DELETE FROM app.t"


class Case(NamedTuple):
    """A statement of web that the revoke breaks, and everything that web loses by it."""

    setup: str
    statement: str
    losses: set[str]
    revoke: str = NO_EXECUTE


BREAKING = {
    "policy": Case(
        f"{SECURE} USING (private.f(a, a) = 1)", "TABLE app.t", {F, "SELECT t", "INSERT t", "UPDATE t", "DELETE t"}
    ),
    "policy check": Case(
        f"{SECURE} USING (a > 0) WITH CHECK (private.f(a, a) = 1)", INSERT, {F, "INSERT t", "UPDATE t"}
    ),
    "policy subquery": Case(
        f"{SECURE} FOR SELECT USING (a IN (SELECT a FROM private.list))",
        "TABLE app.t",
        {"SELECT list", "SELECT t"},
        "REVOKE SELECT ON private.list FROM web",
    ),
    "policy behind a view": Case(
        f"{SECURE} FOR SELECT TO keeper USING (private.f(a, a) = 1); {VIEW.format('TABLE app.t')}",
        "TABLE app.v",
        {F, "SELECT v"},
    ),
    "default": Case("ALTER TABLE app.t ADD b int DEFAULT private.f(1, 1)", INSERT, {F}),
    "generated column": Case(
        "ALTER TABLE app.t ADD b int GENERATED ALWAYS AS (private.f(a, a)) STORED", INSERT, {F, "INSERT t"}
    ),
    "constraint": Case("ALTER TABLE app.t ADD CHECK (private.f(a, a) = 1)", INSERT, {F, "INSERT t", "UPDATE t"}),
    "domain constraint": Case(
        "CREATE DOMAIN private.d AS int CHECK (private.f(VALUE, 1) = 1); CREATE DOMAIN private.e AS private.d;"
        "ALTER TABLE app.t ADD b private.e",
        INSERT,
        {F, "INSERT t"},
    ),
    "domain default": Case(
        "CREATE DOMAIN private.d AS int DEFAULT private.f(1, 1); ALTER TABLE app.t ADD b private.d", INSERT, {F}
    ),
    "index": Case("CREATE INDEX ON app.t (private.f(a, a))", INSERT, {F, "INSERT t"}),
    "index predicate": Case("CREATE INDEX ON app.t (a) WHERE private.f(a, a) = 1", INSERT, {F, "INSERT t"}),
    "exclusion constraint": Case(
        "ALTER TABLE app.t ADD EXCLUDE ((private.f(a, a) + a) WITH =)", INSERT, {F, "INSERT t"}
    ),
    "partition key": Case(
        "CREATE TABLE app.p (a int) PARTITION BY LIST (private.f(a, a)); GRANT INSERT ON app.p TO web;"
        "CREATE TABLE app.p1 PARTITION OF app.p FOR VALUES IN (1)",
        "INSERT INTO app.p VALUES (1)",
        {F, "INSERT p"},
    ),
    "trigger condition": Case(
        "CREATE TRIGGER x AFTER DELETE ON app.t FOR EACH ROW WHEN (private.f(OLD.a, 1) = 1) EXECUTE FUNCTION private.fire()",
        DELETE,
        {F, "DELETE t"},
    ),
    "rule": Case("CREATE RULE r AS ON INSERT TO app.t DO ALSO SELECT private.f(NEW.a, 1)", INSERT, {F}),
    "view column": Case(VIEW.format("SELECT a, private.f(a, a) FROM app.t"), "TABLE app.v", {F, "SELECT v"}),
    "view condition": Case(
        VIEW.format("SELECT a FROM app.t WHERE private.f(a, a) = 1"),
        "DELETE FROM app.v",
        {F, "SELECT v", "UPDATE v", "DELETE v"},
    ),
    "operator": Case(
        "CREATE OPERATOR private.## (FUNCTION = private.f, LEFTARG = int, RIGHTARG = int);"
        "ALTER TABLE app.t ADD CHECK (a OPERATOR(private.##) a = 1)",
        INSERT,
        {F, "INSERT t", "UPDATE t"},
    ),
    "cast": Case(
        "CREATE TYPE app.e AS ENUM ('x'); CREATE FUNCTION private.g(app.e) RETURNS int LANGUAGE sql RETURN 1;"
        "CREATE CAST (app.e AS int) WITH FUNCTION private.g",
        "SELECT 'x'::app.e::int",
        {"EXECUTE g(app.e)"},
        "REVOKE ALL ON FUNCTION private.g FROM PUBLIC",
    ),
    "aggregate": Case(
        "CREATE AGGREGATE private.g(int) (SFUNC = private.f, STYPE = int); ALTER AGGREGATE private.g(int) OWNER TO keeper;"
        + VIEW.format("SELECT private.g(a) FROM app.t"),
        "TABLE app.v",
        {"SELECT v"},
        "REVOKE EXECUTE ON FUNCTION private.f FROM keeper",
    ),
    "function body": Case(
        "CREATE FUNCTION app.g() RETURNS int RETURN private.f(1, 1)", "SELECT app.g()", {F, "EXECUTE g()"}
    ),
    "definer body": Case(
        "CREATE FUNCTION app.g() RETURNS int SECURITY DEFINER RETURN private.f(1, 1); ALTER FUNCTION app.g OWNER TO keeper",
        "SELECT app.g()",
        {"EXECUTE g()"},
        "REVOKE EXECUTE ON FUNCTION private.f FROM keeper",
    ),
    "table in a function body": Case(
        "CREATE FUNCTION app.g() RETURNS int RETURN (SELECT max(a) FROM private.list)",
        "SELECT app.g()",
        {"SELECT list"},
        "REVOKE SELECT ON private.list FROM web",
    ),
    "argument default": Case(
        "CREATE FUNCTION app.g(a int = private.f(1, 1)) RETURNS int RETURN a", "SELECT app.g()", {F}
    ),
    "sequence behind a view": Case(
        "CREATE TABLE private.s (id serial, a int); GRANT INSERT ON private.s TO keeper;"
        f"GRANT USAGE ON private.s_id_seq TO web; {VIEW.format('TABLE private.s')}",
        "INSERT INTO app.v (a) VALUES (1)",
        {"USAGE s_id_seq"},
        "REVOKE USAGE ON private.s_id_seq FROM web",
    ),
    "referenced table": Case(KEY, INSERT, {"INSERT t"}, "REVOKE USAGE ON SCHEMA private FROM keeper"),
    "referencing table": Case(
        "ALTER TABLE app.t ADD UNIQUE (a); CREATE TABLE private.s (a int REFERENCES app.t (a));"
        "ALTER TABLE private.s OWNER TO keeper",
        DELETE,
        {"DELETE t"},
        "REVOKE USAGE ON SCHEMA private FROM keeper",
    ),
}

#: Statements that survive the revoke.
SURVIVING = {
    "explicit value": Case(BREAKING["default"].setup, "INSERT INTO app.t VALUES (2, 2)", {F}),
    "policy for another role": Case(
        f"{SECURE} TO keeper USING (private.f(a, a) = 1); CREATE POLICY q ON app.t USING (a > 0)", INSERT, {F}
    ),
    "policy that is always true": Case(
        f"{SECURE} USING (private.f(a, a) = 1); CREATE POLICY q ON app.t USING (true)", INSERT, {F}
    ),
    "null key": Case(
        f"{KEY}; ALTER TABLE app.t ALTER a DROP NOT NULL",
        "INSERT INTO app.t VALUES (NULL)",
        set(),
        "REVOKE USAGE ON SCHEMA private FROM keeper",
    ),
    "trigger function": Case(
        "CREATE TRIGGER x BEFORE INSERT ON app.t FOR EACH ROW EXECUTE FUNCTION private.fire()",
        INSERT,
        set(),
        "REVOKE ALL ON FUNCTION private.fire FROM PUBLIC",
    ),
    "identity": Case(
        "ALTER TABLE app.t ADD b int GENERATED ALWAYS AS IDENTITY",
        INSERT,
        set(),
        "REVOKE ALL ON app.t_b_seq FROM web",
    ),
    "instead trigger": Case(
        VIEW.format("TABLE app.t")
        + "; CREATE TRIGGER x INSTEAD OF INSERT ON app.v FOR EACH ROW EXECUTE FUNCTION private.fire()",
        "INSERT INTO app.v VALUES (1)",
        set(),
        "REVOKE INSERT ON app.t FROM keeper",
    ),
    "instead rule": Case(
        VIEW.format("TABLE app.t") + "; CREATE RULE r AS ON DELETE TO app.v DO INSTEAD NOTHING",
        "DELETE FROM app.v",
        set(),
        "REVOKE DELETE ON app.t FROM keeper",
    ),
    "oid constant": Case(
        VIEW.format("SELECT 'private.list'::regclass, 'private.f'::regproc AS f"),
        "TABLE app.v",
        {F},
        f"{NO_EXECUTE}; REVOKE SELECT ON private.list FROM keeper",
    ),
    "unused function": Case("", INSERT, set()),
}

Connection = psycopg.Connection[Any]


@pytest.fixture
def connection(db: Database) -> Iterator[Connection]:
    """A connection in a transaction that has run SETUP and will be rolled back."""
    with db.connect() as session, session.transaction(force_rollback=True):
        session.prepare_threshold = None
        session.execute(SETUP)
        yield session


def read_access(connection: Connection, earlier: Any = None) -> Any:
    inspection = inspect_policy(connection, Policy(), Options())
    state = add_unmanaged_objects(connection, inspection.snapshot, inspection.scope, ())
    return EffectiveAccess(state, earlier and earlier.roles.names)


def list_changes(before: Any, after: Any, role: str = "web", **fields: bool) -> set[str]:
    """Return the privileges and objects of a role's changes that have these fields."""
    bit = 1 << after.roles.names.index(role)
    return {
        f"{privilege} {name}"
        for change in compare_access(before, after)
        if change.roles & bit and all(getattr(change, field) == value for field, value in fields.items())
        for privilege in change.privileges
        for name in change.names or [f"future {change.key[0]}"]
    }


def run_between(connection: Connection, script: str) -> tuple[Any, Any]:
    """Return the access before and after a script."""
    before = read_access(connection)
    connection.execute(script)
    return before, read_access(connection, before)


def is_allowed(connection: Connection, statement: str) -> bool:
    try:
        with connection.transaction(force_rollback=True):
            connection.execute(f"DISCARD PLANS; SET LOCAL ROLE web; {statement}")
    except psycopg.errors.InsufficientPrivilege:
        return False
    return True


@pytest.mark.slow
@pytest.mark.each_version
def test_each_type_of_dependency_agrees_with_the_server(connection: Connection) -> None:
    cases = {**BREAKING, **SURVIVING}
    wrong = {}
    for name, case in cases.items():
        with connection.transaction(force_rollback=True):
            connection.execute(case.setup)
            worked = is_allowed(connection, case.statement)
            before, after = run_between(connection, case.revoke)
            found = (
                worked,
                is_allowed(connection, case.statement),
                list_changes(before, after, lost=True),
                list_changes(after, before, lost=False),
            )
        if found != (True, name in SURVIVING, case.losses, case.losses):
            wrong[name] = found
    assert wrong == {}


def test_missing_prerequisite_does_not_hide_a_gain(connection: Connection) -> None:
    connection.execute(f"{BREAKING['view column'].setup}; REVOKE ALL ON app.v FROM web; {NO_EXECUTE}")
    before, after = run_between(connection, "GRANT SELECT ON app.v TO web")
    assert is_allowed(connection, "SELECT a FROM app.v")
    assert list_changes(before, after, lost=False) == {"SELECT v"}


def test_indirect_use_does_not_hide_a_direct_gain(connection: Connection) -> None:
    connection.execute(BREAKING["default"].setup)
    before, after = run_between(connection, "GRANT USAGE ON SCHEMA private TO web")
    assert list_changes(before, after, lost=False) == {"USAGE private", F, "SELECT list"}


def test_types_and_languages_are_compared_only_if_their_privileges_change(connection: Connection) -> None:
    connection.execute("CREATE TYPE app.e AS ENUM ('x'); CREATE TYPE app.other AS ENUM ('x')")
    before, after = run_between(
        connection,
        "REVOKE USAGE ON TYPE app.e FROM PUBLIC; REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;"
        "CREATE ROLE newcomer; GRANT USAGE ON SCHEMA app TO newcomer",
    )
    assert list_changes(before, after, lost=True) == {"USAGE e", "USAGE plpgsql"}
    assert list_changes(before, after, "newcomer") == {"USAGE app"}


def test_future_sequences_are_reported_together_with_future_tables(connection: Connection) -> None:
    alter = "ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT"
    script = f"{alter} INSERT ON TABLES TO web; {alter} USAGE ON SEQUENCES TO web"
    before, after = run_between(connection, script)
    assert {"INSERT future table", "USAGE future sequence"} <= list_changes(before, after, lost=False)


def test_gains_without_a_policy_are_marked(connection: Connection) -> None:
    connection.execute(
        "CREATE ROLE team; CREATE ROLE member IN ROLE team; CREATE ROLE bypass BYPASSRLS; CREATE ROLE restricted;"
        "CREATE ROLE setter NOINHERIT IN ROLE team; CREATE ROLE owner; CREATE ROLE deputy IN ROLE owner;"
        "CREATE ROLE narrow; GRANT USAGE ON SCHEMA app TO PUBLIC;"
        "ALTER TABLE app.t OWNER TO owner; REVOKE ALL ON app.t FROM owner, web;"
        f"{SECURE} FOR SELECT TO team USING (true); CREATE POLICY r ON app.t AS RESTRICTIVE TO restricted USING (true)"
    )
    grant = "GRANT SELECT, DELETE, TRUNCATE ON app.t TO web, member, bypass, restricted, setter, deputy;"
    grant += "GRANT SELECT (a) ON app.t TO narrow"
    both = {"SELECT t", "DELETE t"}
    expected = {"web": both, "restricted": both, "setter": both, "member": {"DELETE t"}, "narrow": {"SELECT t"}}
    for force, of_deputy in (("NO FORCE", set[str]()), ("FORCE", both)):
        with connection.transaction(force_rollback=True):
            connection.execute(f"ALTER TABLE app.t {force} ROW LEVEL SECURITY")
            before, after = run_between(connection, grant)
            for role, marked in {**expected, "bypass": set(), "deputy": of_deputy}.items():
                assert list_changes(before, after, role, no_policy=True) == marked, role
                assert list_changes(before, after, role, no_policy=False).isdisjoint(marked)
                connection.execute(f"SET LOCAL ROLE {role}")
                assert bool(connection.execute("SELECT a FROM app.t").fetchall()) != ("SELECT t" in marked), role
                connection.execute("RESET ROLE")
            assert list_changes(after, before, no_policy=True) == set()


@pytest.mark.parametrize("name", ["policy", "sequence behind a view"])
def test_indirect_loss_stops_at_a_guard(db: Database, name: str) -> None:
    db.sql(SETUP, "REVOKE ALL ON private.list FROM web", BREAKING[name].setup)
    if name != "policy":
        db.sql(NO_EXECUTE)
    keeps = [{"name": "keeper", "privilege_reconciliation": "additive"}]
    result = db.reconcile({"schemas": [{"name": "private"}], "roles": keeps})
    assert result.error_code == "unsafe_plan"
    with db.connect(user="web") as session:
        session.execute(BREAKING[name].statement)


def test_owner_of_a_referencing_table_is_guarded_when_the_schema_changes_owner(db: Database) -> None:
    db.sql(
        "CREATE ROLE former; CREATE SCHEMA s AUTHORIZATION former; CREATE TABLE public.parent (a int PRIMARY KEY);"
        "CREATE TABLE s.child (a int REFERENCES public.parent); ALTER TABLE s.child OWNER TO former"
    )
    manifest = {"schemas": [{"name": "s", "owner": "successor"}], "roles": [{"name": "former"}, {"name": "successor"}]}
    changes = db.reconcile(manifest, check=True).access_changes
    assert any(item["lost"] and "former" in item["roles"] and "s" in item["objects"] for item in changes)
    assert db.reconcile(manifest).error_code == "unsafe_plan"
