# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the predicted privileges of random admin logins with what the server allows.

Each example runs in one transaction that is rolled back, so it takes only milliseconds. A superuser creates roles and
objects, then switches to the admin login with SET SESSION AUTHORIZATION. The pipeline reads the catalog and builds a
plan, whose statements run one at a time under savepoints. If the plan reports no problem, no statement may fail. For
each problem that it reports, a statement must fail.

``AUTHORITY_EXAMPLES`` sets the number of examples, and ``PROPERTIES=long`` randomizes them.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable
from typing import Any

import psycopg
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.sections import build_policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Options, PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.privileges import count_inventory
from hypothesis import example, given, note
from hypothesis import strategies as st

from tests.support.harness import Cluster, Database, Runner
from tests.support.hypothesis_settings import create_settings
from tests.support.inspection import inspect_policy
from tests.support.savepoints import run_under_savepoint
from tests.support.strategies import quote

LONG = os.environ.get("PROPERTIES") == "long"
EXAMPLES = int(os.environ.get("AUTHORITY_EXAMPLES", "2000" if LONG else "250"))

EXECUTOR = "exe"
ROLES = [EXECUTOR, "boss", "g", "h", 'Odd "n"', "o"]
NEW = "new"
FLAGS = ["superuser", "createrole", "createdb", "replication", "bypassrls", "inherit", "login"]
#: Errors that are caused by an earlier failed statement rather than by missing privileges.
FOLLOW_ON = {"42704", "3F000", "42P01"}

SETTINGS = create_settings(EXAMPLES, random=LONG)

#: A login that has to act as the owner. A short random series may not contain one.
ACTS_AS_OWNER: dict[str, Any] = {
    "setup": [
        f"CREATE ROLE o; CREATE ROLE g; CREATE ROLE {EXECUTOR} LOGIN NOINHERIT IN ROLE o",
        "CREATE SCHEMA s1 AUTHORIZATION o; CREATE TABLE s1.t (a int); ALTER TABLE s1.t OWNER TO o",
    ],
    "self_grant": "",
    "session_role": None,
    "manifest": {
        "grants": [{"role": "g", "privileges": "SELECT", "object": {"type": "table", "schema": "s1", "name": "t"}}]
    },
}


def format_flag(flag: str, value: bool) -> str:
    return ("" if value else "NO") + flag.upper()


@st.composite
def scenarios(draw: st.DrawFn, version: int) -> dict[str, Any]:
    """Draw roles, memberships, objects and a manifest for them."""
    rarely = st.sampled_from([False] * 9 + [True])
    sometimes = st.sampled_from([False, False, True])
    mostly = st.sampled_from([True, True, True, False])
    some = st.booleans()
    role = st.sampled_from(ROLES)
    setup: list[str] = []
    attributes: dict[str, dict[str, bool]] = {}
    for name in ROLES:
        main = name in (EXECUTOR, "boss")
        attributes[name] = {
            "superuser": draw(rarely) and draw(some),
            "createrole": draw(mostly if main else rarely),
            "createdb": draw(some if main else rarely),
            "replication": draw(sometimes if main else rarely),
            "bypassrls": draw(sometimes if main else rarely),
            "inherit": draw(some if name == EXECUTOR else mostly),
            "login": name == EXECUTOR,
        }
        setup.append(f"CREATE ROLE {quote(name)} {' '.join(format_flag(f, v) for f, v in attributes[name].items())}")
    for _number in range(draw(st.integers(0, 9))):
        group, member = draw(role), draw(st.one_of(role, st.just(EXECUTOR)))
        if group == member:
            continue
        admin = draw(some)
        if version >= 16:
            words = f"ADMIN {admin}, INHERIT {draw(some)}, SET {draw(some)}"
            by = f" GRANTED BY {quote(draw(role))}" if draw(sometimes) else ""
            setup.append(f"GRANT {quote(group)} TO {quote(member)} WITH {words}{by}")
        else:
            setup.append(f"GRANT {quote(group)} TO {quote(member)}{' WITH ADMIN OPTION' if admin else ''}")
    # Otherwise, hardly anything would be allowed.
    for name in draw(st.sets(st.sampled_from(ROLES[1:]), max_size=5)) if draw(mostly) else ():
        words = (
            f"ADMIN {draw(mostly)}, INHERIT {draw(sometimes)}, SET {draw(mostly)}" if version >= 16 else "ADMIN OPTION"
        )
        setup.append(f"GRANT {quote(name)} TO {EXECUTOR} WITH {words}")
    setup.append(f"ALTER DATABASE @ OWNER TO {quote(draw(role))}" if draw(sometimes) else "SELECT")
    setup.append("REVOKE CREATE ON DATABASE @ FROM CURRENT_OWNER" if draw(rarely) else "SELECT")
    setup.append(f"GRANT CREATE ON DATABASE @ TO {quote(draw(role))}" if draw(some) else "SELECT")
    setup.append(f"GRANT CREATE ON DATABASE @ TO {EXECUTOR}" if draw(some) else "SELECT")
    setup += [f"CREATE SCHEMA s1 AUTHORIZATION {quote(draw(role))}", "CREATE TABLE s1.t (a int)"]
    setup += [f"ALTER TABLE s1.t OWNER TO {quote(draw(role))}"]
    setup += [f"ALTER DEFAULT PRIVILEGES FOR ROLE {quote(draw(role))} GRANT SELECT ON TABLES TO {quote(draw(role))}"]
    self_grant = draw(st.sampled_from(["", "set", "inherit", "set, inherit"])) if version >= 16 else ""
    session_role = draw(st.sampled_from([None, None, *ROLES]))
    return {
        "setup": setup,
        "self_grant": self_grant,
        "session_role": session_role,
        "manifest": draw(manifests(version, attributes)),
    }


@st.composite
def manifests(draw: st.DrawFn, version: int, attributes: dict[str, dict[str, bool]]) -> dict[str, Any]:
    some = st.booleans()
    declared: dict[str, dict[str, Any]] = {name: {"external": True} for name in ROLES}
    manifest: dict[str, Any] = {}
    kinds = st.sampled_from(
        ["create", "alter", "comment", "member", "manage", "schema", "owner", "default", "default", "grant", "database"]
    )
    chosen = draw(st.lists(kinds, min_size=1, max_size=draw(st.sampled_from([1, 1, 3])), unique=True))
    named = st.sampled_from([*ROLES, NEW] if "create" in chosen else ROLES)
    other = st.sampled_from([*ROLES[1:], NEW] if "create" in chosen else ROLES[1:])

    def keep(name: str) -> dict[str, Any]:
        # Declare the role in its current state so that nothing changes.
        if declared[name].get("external"):
            declared[name] = dict(attributes[name])
        return declared[name]

    for kind in chosen:
        if kind == "create":
            flags = draw(st.sets(st.sampled_from(FLAGS[1:] if draw(st.integers(0, 3)) else FLAGS), max_size=2))
            declared[NEW] = dict.fromkeys(sorted(flags), True)
            if draw(some):
                declared[NEW]["comment"] = "made"
        elif kind == "alter":
            name = draw(st.sampled_from(ROLES))
            declaration = keep(name)
            for flag in draw(st.sets(st.sampled_from([*FLAGS[1:], "connection_limit"]), min_size=1, max_size=2)):
                if flag == "createrole" and attributes[name][flag]:
                    continue  # self_protection refuses this
                declaration[flag] = 7 if flag == "connection_limit" else not declaration.get(flag, False)
        elif kind == "comment":
            keep(draw(st.sampled_from(ROLES)))["comment"] = "a comment"
        elif kind == "manage":
            keep(draw(st.sampled_from(ROLES)))
        elif kind == "member":
            stanzas: dict[str, dict[str, Any]] = {}
            for _number in range(draw(st.integers(1, 3))):
                group, member = draw(named), draw(named)
                if group == member:
                    continue
                entry: dict[str, Any] = {"name": member}
                if draw(some):
                    entry["admin"] = draw(some)
                if version >= 16:
                    for option in draw(st.sets(st.sampled_from(["inherit", "set"]), max_size=1)):
                        entry[option] = draw(some)
                stanzas.setdefault(group, {})[member] = entry
            manifest["memberships"] = [
                {"role": group, "members": list(members.values())} for group, members in stanzas.items()
            ]
        elif kind in ("schema", "owner"):
            entry = {"name": "s2" if kind == "schema" else "s1"}
            if kind == "owner" or draw(some):
                entry["owner"] = draw(st.one_of(named, other))
            manifest.setdefault("schemas", []).append(entry)
        elif kind == "default":
            grant_entry: dict[str, Any] = {
                "owner": draw(st.one_of(st.just(NEW), named)) if "create" in chosen else draw(other)
            }
            if draw(some):
                grant_entry["schema"] = "s1"
            grant = {"role": draw(named), "privileges": ["SELECT"], "on_type": "table"}
            manifest["default_privileges"] = [{**grant_entry, "grant": [grant]}]
        else:
            target = {"type": "table", "schema": "s1", "name": "t"} if kind == "grant" else {"type": "database"}
            privilege = "SELECT" if kind == "grant" else "TEMPORARY"
            grant_entry = {"role": draw(named), "privileges": [privilege], "object": target}
            manifest.setdefault("grants", []).append(grant_entry)
    manifest["roles"] = [{"name": name, **declaration} for name, declaration in declared.items()]
    return manifest


def begin_example(scenario: dict[str, Any], connection: psycopg.Connection[Any], database: str) -> str | None:
    """Begin a transaction, create the example and become the admin login. Return a session_role that it can use."""
    connection.execute("BEGIN; SET LOCAL search_path = pg_catalog; SET LOCAL client_min_messages = warning")
    for statement in scenario["setup"]:
        statement = statement.replace("@", database)
        if "CURRENT_OWNER" in statement:
            owner = connection.execute(
                "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = current_database()"
            ).fetchone()
            assert owner
            statement = statement.replace("CURRENT_OWNER", quote(owner[0]))
        if run_under_savepoint(connection, statement) is None:
            note(statement + ";")
    if scenario["self_grant"]:
        connection.execute(f"SET LOCAL createrole_self_grant = '{scenario['self_grant']}'")
    connection.execute(f"SET LOCAL SESSION AUTHORIZATION {EXECUTOR}")
    session_role: str | None = scenario["session_role"]
    if session_role and run_under_savepoint(connection, f"SET LOCAL ROLE {quote(session_role)}") is not None:
        session_role = None
    note(f"self_grant={scenario['self_grant']!r} session_role={session_role!r}\n{scenario['manifest']}")
    return session_role


def plan_example(
    manifest: dict[str, Any], connection: psycopg.Connection[Any], session_role: str | None
) -> tuple[Any, list[str]]:
    """Run the pipeline. Return its decision and its statements."""
    inspection = inspect_policy(connection, build_policy(manifest), Options())
    state = inspection.snapshot
    policy = inspection.desired
    options = PolicyOptions()
    outcome = make_plan(policy, state, inspection.scope, inspection.lookups, options)
    statements = compose_statements(
        outcome.plan.changes,
        count_inventory(state),
        state.server.version,
        session_role=session_role,
    )
    return outcome, [statement.text for statement in statements]


def compare_with_server(scenario: dict[str, Any], connection: psycopg.Connection[Any], database: str) -> str:
    """Check that the server refuses exactly the statements that the plan predicts, and return the kind of outcome."""
    try:
        build_policy(scenario["manifest"])
    except ManifestInvalid as invalid:
        return f"not valid: {invalid.problems[0].message[:30]}"
    session_role = begin_example(scenario, connection, database)
    outcome, sql = plan_example(scenario["manifest"], connection, session_role)
    other = [problem for problem in outcome.problems if problem.code != "insufficient_privilege"]
    if other:
        return f"another problem: {other[0].code}"
    failed = {statement: code for statement in sql if (code := run_under_savepoint(connection, statement)) is not None}
    for statement in sql:
        note(f"{failed.get(statement, 'ok')}: {statement}")
    for problem in outcome.problems:
        note(f"problem: {problem.text}")
    if not sql:
        return "nothing to do"
    if not outcome.problems:
        assert not failed
    handed_over = not any(statement.startswith("ALTER SCHEMA") for statement in failed)
    for problem in outcome.problems:
        if not handed_over and str(problem.object).startswith("table "):
            continue  # privileges were checked as if the schema already had its new owner
        # The server must refuse a statement that involves either the role or the object of the problem.
        names = {str(problem.role), str(problem.object).split(" ", 1)[-1].rpartition(".")[2]}
        names |= {part for part in ROLES if problem.object == f"default privileges of {part}"}
        assert any(quote(name) in statement for name in names for statement in failed), problem.text
    for statement, code in failed.items():
        if code not in FOLLOW_ON:
            reported = " ".join(f"{problem.role} {problem.object}" for problem in outcome.problems)
            assert any(name in reported for name in [*ROLES, NEW, "s1", "s2"] if quote(name) in statement), statement
    if outcome.problems:
        return "refused"
    return "allowed, in another's name" if any("SET LOCAL ROLE" in statement for statement in sql) else "allowed"


def count_outcomes(
    server: Cluster, runner: Runner, check: Callable[[dict[str, Any], psycopg.Connection[Any], str], str]
) -> Counter[str]:
    """Run the check on random scenarios and count the outcomes."""
    database = Database(server, runner)
    connection = database.connect()
    outcomes: Counter[str] = Counter()

    @SETTINGS
    @example(ACTS_AS_OWNER)
    @given(scenarios(server.version))
    def check_scenario(scenario: dict[str, Any]) -> None:
        try:
            outcomes[check(scenario, connection, database.name)] += 1
        finally:
            connection.execute("ROLLBACK")

    try:
        check_scenario()
    finally:
        database.close()
    print(outcomes)
    return outcomes


def test_plan_predicts_which_statements_the_server_refuses(server: Cluster, runner: Runner) -> None:
    outcomes = count_outcomes(server, runner, compare_with_server)
    # Each outcome must occur often enough.
    assert min(outcomes["refused"], outcomes["allowed"]) > EXAMPLES / 10, outcomes
    assert outcomes["allowed, in another's name"] >= max(1, EXAMPLES // 200), outcomes
