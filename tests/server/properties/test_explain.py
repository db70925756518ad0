# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare explanations with PostgreSQL's answers for every role and object, before and after the plan.

has_table_privilege(), the related functions and pg_has_role() are the reference for privileges. Real statements are the
reference for whether a privilege is usable.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import Any, TypeAlias

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.items import build_items
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.questions import explain_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Options, PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect.all_objects import (
    add_unmanaged_objects,
)
from hypothesis import event, given, note
from hypothesis import strategies as st

from tests.support.access_strategies import ROLES, try_databases
from tests.support.harness import Cluster, Database, Result, Runner
from tests.support.inspection import inspect_policy
from tests.support.properties import Trial, examples
from tests.support.report_data import explain_plan
from tests.support.strategies import cases
from tests.support.unit.arguments import as_arguments

#: Kind, schema, name, column and privilege.
ObjectPrivilege: TypeAlias = "tuple[str, str | None, str, str | None, str]"

TABLE = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]

#: All objects outside of PostgreSQL's own schemas, with the function call that checks each privilege.
OBJECTS = r"""
SELECT CASE c.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' ELSE 'table' END, n.nspname, c.relname::text,
       NULL, p, 'has_table_privilege(%s, ' || c.oid || '::oid, %s)'
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace CROSS JOIN unnest(%(table)s::text[]) p
WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND {ours}
UNION ALL
SELECT CASE c.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' ELSE 'table' END, n.nspname, c.relname::text,
       a.attname, p, 'has_column_privilege(%s, ' || c.oid || '::oid, ' || a.attnum || '::int2, %s)'
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid
CROSS JOIN unnest('{{SELECT,INSERT,UPDATE,REFERENCES}}'::text[]) p
WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND a.attnum > 0 AND NOT a.attisdropped AND {ours}
UNION ALL
SELECT 'sequence', n.nspname, c.relname, NULL, p, 'has_sequence_privilege(%s, ' || c.oid || '::oid, %s)'
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
CROSS JOIN unnest('{{USAGE,SELECT,UPDATE}}'::text[]) p WHERE c.relkind = 'S' AND {ours}
UNION ALL
SELECT 'function', n.nspname, p.proname || '(' || oidvectortypes(p.proargtypes) || ')', NULL, 'EXECUTE',
       'has_function_privilege(%s, ' || p.oid || '::oid, %s)'
FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace WHERE {ours}
UNION ALL
SELECT 'type', n.nspname, t.typname, NULL, 'USAGE', 'has_type_privilege(%s, ' || t.oid || '::oid, %s)'
FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace
WHERE {ours} AND t.typtype IN ('b', 'c', 'd', 'e', 'r')
  AND (t.typrelid = 0 OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
  AND NOT EXISTS (SELECT FROM pg_type e WHERE e.typarray = t.oid)
UNION ALL
SELECT 'schema', NULL, n.nspname, NULL, p, 'has_schema_privilege(%s, ' || n.oid || '::oid, %s)'
FROM pg_namespace n CROSS JOIN unnest('{{USAGE,CREATE}}'::text[]) p WHERE n.nspname !~ '^pg_(toast|temp_)'
UNION ALL
SELECT 'database', NULL, d.datname, NULL, p, 'has_database_privilege(%s, ' || d.oid || '::oid, %s)'
FROM pg_database d CROSS JOIN unnest('{{CONNECT,CREATE,TEMPORARY}}'::text[]) p WHERE d.datname = current_database()
UNION ALL
SELECT 'language', NULL, l.lanname, NULL, 'USAGE', 'has_language_privilege(%s, ' || l.oid || '::oid, %s)'
FROM pg_language l WHERE l.lanpltrusted
UNION ALL
SELECT 'foreign_data_wrapper', NULL, w.fdwname, NULL, 'USAGE',
       'has_foreign_data_wrapper_privilege(%s, ' || w.oid || '::oid, %s)' FROM pg_foreign_data_wrapper w
UNION ALL
SELECT 'foreign_server', NULL, s.srvname, NULL, 'USAGE', 'has_server_privilege(%s, ' || s.oid || '::oid, %s)'
FROM pg_foreign_server s
UNION ALL
SELECT 'tablespace', NULL, t.spcname, NULL, 'CREATE', 'has_tablespace_privilege(%s, ' || t.oid || '::oid, %s)'
FROM pg_tablespace t
"""
PARAMETERS = r"""
UNION ALL
SELECT 'parameter', NULL, a.parname, NULL, p, 'has_parameter_privilege(%s, ' || quote_literal(a.parname) || ', %s)'
FROM pg_parameter_acl a CROSS JOIN unnest('{{SET,"ALTER SYSTEM"}}'::text[]) p
"""
LARGE_OBJECTS = r"""
UNION ALL
SELECT 'large_object', NULL, m.oid::text, NULL, p, 'has_largeobject_privilege(%s, ' || m.oid || '::oid, %s)'
FROM pg_largeobject_metadata m CROSS JOIN unnest('{{SELECT,UPDATE}}'::text[]) p
"""
#: All direct and indirect memberships.
MEMBERSHIPS = """
WITH RECURSIVE direct(member, roleid) AS (
    SELECT member, roleid FROM pg_auth_members
    UNION SELECT datdba, 'pg_database_owner'::regrole FROM pg_database WHERE datname = current_database()
), reached AS (TABLE direct UNION SELECT r.member, d.roleid FROM reached r JOIN direct d ON d.member = r.roleid)
SELECT pg_get_userbyid(member), pg_get_userbyid(roleid) FROM reached
"""
OURS = r"n.nspname !~ '^pg_' AND n.nspname NOT IN ('information_schema', 'role_reconcile')"


class ServerPrivileges:
    """Every role's privileges according to the server."""

    def __init__(self, db: Database) -> None:
        version = db.version
        more = PARAMETERS + (LARGE_OBJECTS if version >= 18 else "")
        query = (OBJECTS + more).format(ours=OURS)
        words = [*TABLE, *(["MAINTAIN"] if version >= 17 else [])]
        # Keep these placeholders for a later query.
        with db.connection.cursor() as cursor:
            # With this setting, names of types are qualified, as the module shows them.
            cursor.execute("SET search_path = pg_catalog")
            cursor.execute(query.replace("%(table)s", "'{" + ",".join(words) + "}'"))
            asked = cursor.fetchall()
            self.candidates: list[ObjectPrivilege] = [(row[0], row[1], row[2], row[3], row[4]) for row in asked]
            cursor.execute("SELECT rolname, oid FROM pg_roles ORDER BY oid")
            roles = cursor.fetchall()
            self.of: dict[str, set[ObjectPrivilege]] = {}
            # Use OIDs, which need no quoting.
            for name, oid in [*roles, ("PUBLIC", None)]:
                who = "'public'" if oid is None else f"{oid}::oid"
                tests = [row[5].replace("%s", who, 1).replace("%s", f"'{row[4]}'") for row in asked]
                cursor.execute(f"SELECT ARRAY[{', '.join(tests)}]")
                (answers,) = cursor.fetchone() or ((),)
                self.of[name] = {
                    candidate for candidate, granted in zip(self.candidates, answers, strict=True) if granted
                }
            word = "SET" if version >= 16 else "MEMBER"
            cursor.execute(
                "SELECT m.rolname, g.rolname, pg_has_role(m.oid, g.oid, 'USAGE'), pg_has_role(m.oid, g.oid, %s), "
                "pg_has_role(m.oid, g.oid, 'MEMBER') FROM pg_roles m, pg_roles g",
                [word],
            )
            self.inherits: dict[str, set[str]] = defaultdict(set)
            self.sets: dict[str, set[str]] = defaultdict(set)
            self.member: dict[str, set[str]] = defaultdict(set)
            for member, group, inherits, sets, member_of in cursor.fetchall():
                for by_role, granted in ((self.inherits, inherits), (self.sets, sets), (self.member, member_of)):
                    if granted:
                        by_role[member].add(group)
            self.listed: dict[str, set[str]] = defaultdict(set)
            cursor.execute(MEMBERSHIPS)
            for member, group in cursor.fetchall():
                self.listed[member].add(group)
            cursor.execute("SELECT rolname FROM pg_roles WHERE rolsuper")
            self.superusers = {row[0] for row in cursor.fetchall()}
            cursor.execute("RESET search_path")

    @property
    def relevant_roles(self) -> list[str]:
        """All roles except unused predefined ones, which would not fit in a result."""
        own = ("pg_monitor", "pg_read_all_data", "pg_write_all_data", "pg_maintain", "pg_database_owner")
        return [name for name in self.of if name in own or not name.startswith("pg_")]


def expand(entries: list[dict[str, Any]], candidates: list[ObjectPrivilege]) -> set[ObjectPrivilege]:
    """Return the individual privileges that the entries represent."""
    covered: set[ObjectPrivilege] = set()
    for entry in entries:
        target, privilege = entry["object"], entry["privilege"]
        kind, schema, columns = target["type"], target["schema"], target["columns"]
        if kind == "*":
            return set(candidates)
        names = set(map(_strip_modes, entry["objects"]))
        seen: set[str] = set()
        for candidate in candidates:
            if candidate[0] != kind or candidate[4] != privilege or (schema is not None and candidate[1] != schema):
                continue
            if columns and candidate[3] not in columns:
                continue
            # A privilege on a relation covers its columns.
            if (target["name"] == "*" and not names) or _strip_modes(candidate[2]) in names:
                covered.add(candidate)
                seen.add(_strip_modes(candidate[2]))
        asked_about = kind not in ("database", "large_object") and schema not in ("pg_catalog", "information_schema")
        assert names <= seen or not asked_about, f"there are no {names - seen}: {entry}"
    return covered


def _strip_modes(name: str) -> str:
    """Remove the modes that PostgreSQL writes for procedures with output arguments."""
    return name.replace("(IN ", "(").replace(", IN ", ", ")


def check_explanation(result: Result, truth: ServerPrivileges, plan: str, names: list[str]) -> None:
    """Check that the entries for this side of the plan match the server's answers."""
    assert not result.get("truncated")
    # Large objects are explained only if an entry names them, because there can be millions.
    large = {
        name for entry in result.privileges if entry["object"]["type"] == "large_object" for name in entry["objects"]
    }
    candidates = [
        candidate for candidate in truth.candidates if candidate[0] != "large_object" or candidate[2] in large
    ]
    for name in names:
        entries = [
            entry for entry in result.privileges if entry["role"] == name and entry["plan"] in ("unchanged", plan)
        ]
        own = [entry for entry in entries if entry["set_role"] is None]
        groups: dict[str, set[str]] = defaultdict(set)
        for entry in own:
            if entry["object"]["type"] == "role":
                groups[entry["privilege"]].update(entry["objects"])
        plain = [entry for entry in own if entry["object"]["type"] != "role" and entry["privilege"] != "OWNER"]
        explained = expand(plain, candidates)
        expected = truth.of[name] & set(candidates)
        assert explained == expected, f"{name}: missing {expected - explained}, unexpected {explained - expected}"
        if name == "PUBLIC" or name in truth.superusers:
            assert name == "PUBLIC" or any(entry["source"] == "superuser" for entry in plain)
            continue
        assert groups["INHERIT"] == truth.inherits[name] - {name}
        assert groups["SET"] == truth.sets[name] - {name}
        assert groups["INHERIT"] | groups["SET"] | groups["MEMBER"] | groups["ADMIN"] >= truth.listed[name] - {name}
        assert groups["MEMBER"] <= truth.member[name]
        after_set_role = [
            entry for entry in entries if entry["object"]["type"] != "role" and entry["privilege"] != "OWNER"
        ]
        reached = set().union(*(truth.of[other] for other in {name, *truth.sets[name]})) & set(candidates)
        assert expand(after_set_role, candidates) == reached, f"{name}, by SET ROLE"


def check_current_access(trial: Trial, truth: ServerPrivileges, manifest: Any) -> None:
    """Check pg_access_info. Each run reports a few roles, because the size of a result is limited."""
    names = truth.relevant_roles
    for start in range(0, len(names), 5):
        selected = names[start : start + 5]
        result = trial.db.access_info(manifest, roles=selected)
        assert not result.failed, result
        result["privileges"] = [{**item, "plan": "unchanged"} for item in result.privileges]
        check_explanation(result, truth, "unchanged", selected)


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("plain", [False, True], ids=["superuser", "no superuser"])
@examples(0.7)
@given(data=st.data())
def test_explanations_equal_what_the_server_says(
    server: Cluster, runner: Runner, plain: bool, data: st.DataObject
) -> None:
    with Trial(data.draw(cases(server.version, plain=plain)), server, runner) as trial:
        before = ServerPrivileges(trial.db)
        names = before.relevant_roles
        # A manifest changes the statuses, but never which privileges are reported.
        check_current_access(trial, before, as_arguments(trial.case.manifest)["manifest"])
        predicted = explain_plan(trial.run, names, check=True)
        event(f"refused: {predicted.error_code}")
        if predicted.failed:
            return
        check_explanation(predicted, before, "lost", names)
        if any(entry["object"]["type"] == "role" for entry in predicted.privileges if entry["plan"] == "gained"):
            event("memberships change")
        result = explain_plan(trial.run, names[:5])
        if result.failed:
            event(f"apply: {result.error_code}")
            return
        assert result.privileges == [entry for entry in predicted.privileges if entry["role"] in names[:5]]
        after = ServerPrivileges(trial.db)
        check_explanation(predicted, after, "gained", names)
        again = explain_plan(trial.run, after.relevant_roles, check=True)
        assert {entry["plan"] for entry in again.privileges} <= {"unchanged"}
        check_explanation(again, after, "gained", after.relevant_roles)


@pytest.mark.parametrize("reassign", [True, False], ids=["reassigned", "destroyed"])
def test_explanations_of_retirements_equal_the_result(db: Database, reassign: bool) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE ROLE reader; CREATE ROLE member; GRANT old TO member")
    db.sql("CREATE ROLE boss; GRANT boss TO old; CREATE SCHEMA s; GRANT CREATE, USAGE ON SCHEMA s TO old, reader")
    db.sql("CREATE TABLE s.theirs (a int, b int); GRANT SELECT, UPDATE (b) ON s.theirs TO old")
    db.sql("SET ROLE old; CREATE TABLE s.own (a int, b int); GRANT SELECT, UPDATE (a) ON s.own TO reader, new_owner;"
           "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE s.e AS ENUM ('x');"
           "REVOKE SELECT ON s.own FROM old; RESET ROLE")  # fmt: skip
    # The new owner also receives the schema, where the privileges of both roles are merged.
    db.sql("CREATE SCHEMA o; GRANT USAGE ON SCHEMA o TO new_owner, reader; ALTER SCHEMA o OWNER TO old")
    end = "reassign_owned_to: new_owner, drop_owned: true" if reassign else "drop_owned: true"
    manifest = "roles: [{name: new_owner}, {name: reader}, {name: member}, {name: boss}]\n"
    manifest += f"retirements: [{{role: old, {end}}}]"
    before = ServerPrivileges(db)
    names = before.relevant_roles
    predicted = explain_plan(db.reconcile, names, manifest, check=True)
    assert not predicted.failed, predicted.text
    check_explanation(predicted, before, "lost", names)
    assert db.converge(manifest, approve=True).changed
    check_explanation(predicted, ServerPrivileges(db), "gained", [name for name in names if name != "old"])
    assert {entry["plan"] for entry in predicted.privileges if entry["role"] == "old"} == {"lost"}


#: Optional additions to the databases of test_access.py. ``{}`` is a random role.
COMPLICATIONS = [
    "GRANT USAGE ON SCHEMA s1, s2 TO {}",
    "GRANT USAGE ON SCHEMA s1 TO PUBLIC",
    "GRANT ALL ON s1.t, s1.v, s2.v, s2.w TO {}",
    "GRANT ALL ON s1.t, s1.v TO PUBLIC",
    "REVOKE EXECUTE ON FUNCTION s2.g FROM PUBLIC; GRANT EXECUTE ON FUNCTION s2.g TO {}",
    "ALTER TABLE s1.t ENABLE ROW LEVEL SECURITY",
    "ALTER TABLE s1.t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
    "ALTER ROLE {} BYPASSRLS",
    "CREATE POLICY a ON s1.t TO {} USING (s2.g(a))",
    "CREATE POLICY b ON s1.t FOR SELECT USING (a IN (SELECT a FROM s2.t))",
    "CREATE POLICY c ON s1.t AS RESTRICTIVE FOR DELETE USING (s2.g(a))",
    "CREATE POLICY d ON s1.t TO {} USING (true)",
    "ALTER TABLE s1.t ADD CHECK (s2.g(a))",
    "CREATE OR REPLACE VIEW s2.v AS SELECT DISTINCT a FROM s2.t WHERE s2.g(a)",
]

STATEMENTS = {
    "SELECT": "SELECT a FROM {}",
    "INSERT": "INSERT INTO {} (a) VALUES (1)",
    "UPDATE": "UPDATE {} SET a = 1",
    "DELETE": "DELETE FROM {}",
}


def explain_here(connection: psycopg.Connection[Any], table: str) -> list[dict[str, Any]]:
    """Return the privileges on a table for the uncommitted state of a connection."""
    inspection = inspect_policy(connection, Policy(), Options())
    decision = make_plan(inspection.desired, inspection.snapshot, inspection.scope, inspection.lookups, PolicyOptions())
    everything = add_unmanaged_objects(connection, inspection.snapshot, inspection.scope, ())
    return list(
        build_items(explain_access(None, [table], everything, decision, inspection.lookups).explanations, brief=False)
    )


def try_statement(connection: psycopg.Connection[Any], role: str, statement: str) -> str:
    try:
        with connection.transaction(force_rollback=True):
            connection.execute(f"SET LOCAL ROLE {role}")
            return "works" if connection.execute(statement).rowcount else "no rows"
    except (psycopg.errors.InsufficientPrivilege, psycopg.errors.ObjectNotInPrerequisiteState):
        return "refused"


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_privileges_are_marked_unusable_exactly_if_the_statement_fails(server: Cluster, runner: Runner) -> None:
    seen: Counter[str] = Counter()
    about_sessions = {"no_login", "no_connect", "connection_limit"}

    def check(data: st.DataObject, connection: psycopg.Connection[Any]) -> None:
        connection.execute(
            "CREATE FUNCTION s2.g(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';"
            "INSERT INTO s1.t VALUES (1); INSERT INTO s2.t VALUES (1)"
        )
        for template in COMPLICATIONS:
            if data.draw(st.booleans()):
                statement = template.format(data.draw(st.sampled_from(ROLES)))
                note(f"{statement};")
                connection.execute(statement)
        for name in ("s1.t", "s1.v", "s2.v", "s2.w"):
            answers = {}
            for item in explain_here(connection, name):
                is_about_name = item["object"]["type"] == ("table" if name == "s1.t" else "view")
                if is_about_name and item["privilege"] in STATEMENTS and item["role"] in ROLES:
                    reasons = frozenset(one["reason"] for one in item["unusable"]) - about_sessions
                    answers[item["set_role"] or item["role"], item["privilege"], reasons] = item
            for (role, privilege, reasons), item in answers.items():
                outcome = try_statement(connection, role, STATEMENTS[privilege].format(name))
                seen.update(reasons or ["usable"])
                if name != "s1.t" and privilege == "SELECT" and not reasons:
                    # The model does not say whether a view is empty.
                    assert outcome != "refused", item
                else:
                    assert (outcome == "works") == (not reasons), (outcome, item)

    try_databases(server, runner, check)
    expected = {"usable", "no_schema_usage", "owner_lacks_privilege", "not_updatable", "missing_execute", "no_policy"}
    assert expected <= seen.keys(), seen
