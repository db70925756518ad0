# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the access model with the server's privilege functions and with real statements, in random databases.

Each example runs in one transaction that is rolled back, so it takes only milliseconds. ``ACCESS_EXAMPLES`` sets the
number of examples, and ``PROPERTIES=long`` randomizes them.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access import role_sets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.compare_access import compare_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.effective import EffectiveAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.grants import GroupKey
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.cluster import read_cluster
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.code_use import (
    query_code_use,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.objects import (
    query_objects,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.queries import read_together
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.sections import build_policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Options, PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.prediction.predict import (
    predict,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.privileges import count_inventory
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect.all_objects import (
    add_unmanaged_objects,
)
from hypothesis import note
from hypothesis import strategies as st

from tests.support.access_strategies import EXAMPLES, OBJECTS, PREDEFINED, ROLES, try_databases
from tests.support.harness import Cluster, Database, Runner
from tests.support.inspection import inspect_policy
from tests.support.savepoints import run_under_savepoint

FUNCTIONS = {
    "database": "has_database_privilege",
    "schema": "has_schema_privilege",
    **{kind: function for kind, (*_words, function) in OBJECTS.items()},
}

#: Starting from every role it can become, a role grants itself as many other roles as it can, until no further grant
#: succeeds. Its own members would interfere, because memberships cannot be circular.
SELF_GRANT_ROLES = """
DO $$ DECLARE x name; attempt text; before int := -1; now int := 0; BEGIN
  WHILE now > before LOOP
    before := now;
    FOR x IN SELECT rolname FROM pg_roles WHERE pg_has_role(session_user, oid, '{set}') LOOP
      FOR attempt IN
        SELECT format('REVOKE %I FROM %s', session_user, member::regrole)
          FROM pg_auth_members WHERE roleid = session_user::regrole
        UNION ALL SELECT format('GRANT %I TO %I {options}', rolname, session_user)
          FROM pg_roles WHERE NOT (pg_has_role(session_user, oid, '{set}') AND pg_has_role(session_user, oid, 'USAGE'))
      LOOP
        BEGIN
          EXECUTE format('SET LOCAL ROLE %I', x);
          EXECUTE attempt;
        EXCEPTION WHEN OTHERS THEN NULL;
        END;
        SET LOCAL ROLE NONE;
      END LOOP;
    END LOOP;
    now := count(*) FROM pg_roles WHERE pg_has_role(session_user, oid, '{set}');
  END LOOP;
END $$
"""


def read_access(connection: psycopg.Connection[Any]) -> Any:
    """Read the catalog and return the effective access of its roles."""
    state = read_cluster(connection, [])
    schemas = [schema.oid for schema in state.schemas.values() if schema.name in ("s1", "s2")]
    groups, code_use = read_together(connection, query_objects(schemas), query_code_use())
    state = replace(state, groups=groups, code_use=code_use, column_names={})
    return EffectiveAccess(state)


def list_questions(access: Any, version: int) -> dict[tuple[str, int, str | None, str], Any]:
    """List every privilege on every object and column, with its location in `access`."""
    questions = {}
    for (kind, schema, column), found in access.objects.items():
        for alike in found:
            for item in alike.members.objects():
                if schema is not None or kind == "database" or item.name in ("s1", "s2"):
                    names = KINDS[kind].column_privileges if column else KINDS[kind].privileges_on(version)
                    for privilege in names:
                        questions[kind, item.oid, column, privilege] = alike
    return questions


def ask_server(connection: psycopg.Connection[Any], questions: Any) -> set[tuple[str, tuple[Any, ...]]]:
    """Return the privileges that each role has without SET ROLE, according to the server."""
    found = set()
    names = [*ROLES, *PREDEFINED]
    for kind, function in FUNCTIONS.items():
        for columns in (False, True):
            asked = [question for question in questions if question[0] == kind and bool(question[2]) == columns]
            if asked:
                call = "has_column_privilege(r, o::oid, c, p)" if columns else f"{function}(r, o::oid, p)"
                _kinds, oids, attributes, privileges = map(list, zip(*asked, strict=True))
                rows = connection.execute(
                    f"SELECT r, o, c, p FROM unnest(%s::text[]) r, unnest(%s::int8[], %s::text[], %s::text[]) u(o, c, p) "
                    f"WHERE {call}",
                    (names, oids, attributes, privileges),
                )
                found |= {(role, (kind, *question)) for role, *question in rows}
    return found


#: Statements to attempt on a view. Only the permission check matters, so most of them match no rows.
ATTEMPTS = {
    "SELECT": "SELECT a FROM {} LIMIT 0",
    "INSERT": "INSERT INTO {} VALUES (1)",
    "UPDATE": "UPDATE {} SET a = 1",
    "DELETE": "DELETE FROM {}",
}


def check_views(connection: psycopg.Connection[Any], access: Any) -> int:
    """Compare the modeled access to views with real attempts, and return the number that succeeded."""
    able = 0
    for name in ROLES:
        connection.execute(f"SET LOCAL SESSION AUTHORIZATION {name}")
        for schema, view in (("s1", "v"), ("s2", "v"), ("s2", "w")):
            key = GroupKey("view", schema)
            (alike,) = (one for one in access.objects[key] if view in [item.name for item in one.members.objects()])
            for privilege, attempt in ATTEMPTS.items():
                error = run_under_savepoint(connection, attempt.format(f"{schema}.{view}"))
                predicted = access.find_effective(0, key, alike, privilege) & 1 << access.roles.names.index(name)
                assert bool(predicted) == (error is None), (name, schema, view, privilege, error)
                able += error is None
        connection.execute("SET LOCAL SESSION AUTHORIZATION DEFAULT")
    return able


def check_access(connection: psycopg.Connection[Any], version: int) -> Counter[str]:
    """Compare all of the model's answers with the server's, and return their number."""
    access = read_access(connection)
    roles = access.roles
    by = "SET" if version >= 16 else "MEMBER"
    settable = f"SELECT a, b FROM unnest(%s::text[]) a, unnest(%s::text[]) b WHERE pg_has_role(a, b, '{by}')"
    names = [*ROLES, *PREDEFINED]
    becomes = set(connection.execute(settable, (names, names)))
    questions = list_questions(access, version)
    answers = ask_server(connection, questions)
    wrong = []
    counts: Counter[str] = Counter()
    for question, alike in questions.items():
        tables = [alike, questions[question[0], question[1], None, question[3]]] if question[2] else [alike]
        for name in ROLES:
            bit = 1 << roles.names.index(name)
            predicted = [
                any(access.find_granted(level, one, question[3]) & bit for one in tables)
                for level in (role_sets.IMMEDIATE, role_sets.AFTER_SET_ROLE)
            ]
            has = (name, question) in answers
            after = has or any((other, question) in answers for other in names if (name, other) in becomes)
            counts["has" if has else "after SET ROLE" if after else "no"] += 1
            if predicted != [has, after]:
                wrong.append((name, question, predicted, [has, after]))
    assert not wrong, wrong[:5]
    counts["can use a view"] += check_views(connection, access)
    words = {"set": by, "options": "WITH INHERIT TRUE, SET TRUE" if version >= 16 else ""}
    for name in ROLES:
        with connection.transaction(force_rollback=True):
            connection.execute(f"SET LOCAL SESSION AUTHORIZATION {name}")
            connection.execute(SELF_GRANT_ROLES.format(**words))
            connection.execute("SET LOCAL SESSION AUTHORIZATION DEFAULT")
            got = {other for this, other in connection.execute(settable, ([name], names))}
        for other in ROLES:
            if other == name:
                continue
            reached = roles.find_becoming(role_sets.AFTER_SELF_GRANT, access.state.role_oid(other))
            can = bool(reached & 1 << roles.names.index(name))
            counts["can get a role" if can else "cannot get a role"] += 1
            assert can == (other in got), (name, other, can)
    return counts


@pytest.mark.slow
@pytest.mark.each_version
def test_access_agrees_with_the_server(server: Cluster, runner: Runner, monkeypatch: pytest.MonkeyPatch) -> None:
    # No role in these examples becomes a superuser by running programs on the server.
    monkeypatch.setattr(role_sets, "AS_GOOD_AS_SUPERUSERS", frozenset())
    counts: Counter[str] = Counter()

    def check(_data: st.DataObject, connection: psycopg.Connection[Any]) -> None:
        counts.update(check_access(connection, server.version))

    try_databases(server, runner, check)
    assert min(counts.values()) > EXAMPLES, counts


def list_changes(before: Any, after: Any) -> set[tuple[Any, ...]]:
    """Return the losses and gains, by role name."""
    names = after.roles.names
    return {
        (change.lost, change.qualifier, *change[3:], names[number])
        for change in compare_access(before, after)
        for number in role_sets.list_bits(change.roles)
    }


@st.composite
def manifests(draw: st.DrawFn) -> dict[str, Any]:
    """Draw a manifest for the roles and objects of ``databases``."""
    role = st.sampled_from(ROLES[:5])
    members = st.lists(role, max_size=2, unique=True)
    groups = draw(st.lists(role, max_size=2, unique=True))
    objects = [
        {"type": "database"},
        {"type": "schema", "name": "s1"},
        {"type": "table", "schema": "s1", "name": "t"},
        {"type": "view", "schema": "s2", "name": "*"},
        {"type": "table", "schema": ["s1", "s2"], "name": "*"},
    ]
    grants = []
    for _number in range(draw(st.integers(0, 5))):
        target = draw(st.sampled_from(objects))
        grants.append({"role": draw(st.sampled_from([*ROLES[:5], "public"])), "privileges": "ALL", "object": target})
    schema = {"name": "s1", **({"owner": draw(role)} if draw(st.booleans()) else {})}
    return {
        "roles": [{"name": name, "external": True} for name in ROLES[:5]],
        "memberships": [
            {"role": group, "members": [name for name in draw(members) if name != group]} for group in groups
        ],
        "schemas": [schema],
        "grants": grants,
    }


def check_prediction(manifest: dict[str, Any], connection: psycopg.Connection[Any]) -> str:
    """Check that a plan changes effective access as predicted, and return the kind of outcome."""
    try:
        policy = build_policy(manifest)
    except ManifestInvalid:
        return "not valid"

    def read(changes: Any) -> Any:
        current = inspect_policy(connection, policy, Options())
        return add_unmanaged_objects(connection, current.snapshot, current.scope, changes)

    inspection = inspect_policy(connection, policy, Options())
    state = inspection.snapshot
    scope = inspection.scope
    policy = inspection.desired
    lookups = inspection.lookups
    options = PolicyOptions()
    outcome = make_plan(policy, state, scope, lookups, options)
    if outcome.problems:
        return "refused"
    everything = read(outcome.plan.changes)
    before = EffectiveAccess(everything)
    predicted = EffectiveAccess(predict(everything, outcome.plan.changes), before.roles.names)
    inventory = count_inventory(state)
    for statement in compose_statements(outcome.plan.changes, inventory, state.server.version):
        note(statement.text)
        connection.execute(statement.text)
    actual = EffectiveAccess(read(outcome.plan.changes), before.roles.names)
    assert predicted.roles.superusers == actual.roles.superusers
    changes = list_changes(before, predicted)
    assert changes == list_changes(before, actual)
    return "changed" if changes else "unchanged"


@pytest.mark.slow(ci=False)
def test_a_plan_changes_access_as_predicted(server: Cluster, runner: Runner) -> None:
    outcomes: Counter[str] = Counter()

    def check(data: st.DataObject, connection: psycopg.Connection[Any]) -> None:
        manifest = data.draw(manifests())
        outcomes[check_prediction(manifest, connection)] += 1

    try_databases(server, runner, check)
    print(outcomes)
    assert outcomes["changed"] > EXAMPLES / 4, outcomes


def test_result_names_the_roles_that_lose_access(db: Database) -> None:
    db.sql("CREATE ROLE etl LOGIN; CREATE ROLE app LOGIN")
    manifest = {
        "grants": [
            {"role": "app", "privileges": "CONNECT", "object": {"type": "database"}},
            {"role": "public", "privileges": "CONNECT", "object": {"type": "database"}, "state": "absent"},
        ],
    }
    lines = [line["text"] for line in db.reconcile(manifest, check=True).access_changes]
    assert lines[:2] == [f"{who} will lose CONNECT on database {db.name}" for who in ("etl (undeclared)", "PUBLIC")]
    assert db.reconcile(manifest).access_changes[0]["text"] == f"etl (undeclared) lost CONNECT on database {db.name}"
    assert db.changes_nothing(manifest).access_changes == []
