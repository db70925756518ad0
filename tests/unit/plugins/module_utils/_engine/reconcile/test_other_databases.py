# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test retirement in other databases: the changes, their order, their SQL, and failures after a partial commit."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import (
    Failure,
    internal_failure,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import connection
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.connection import (
    connect,
    get_server_address,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import Acl, Entry
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    Change,
    DropOwned,
    DropRole,
    Grant,
    ReassignOwned,
    RemoveMember,
    Target,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.dependencies import (
    ACL,
    OWNER,
    Dependency,
    RoleDependencies,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import DatabaseRow, Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import Membership, Role, RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import Server
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.other_databases import (
    add_other_databases,
    check_other_databases,
    find_databases_to_clean,
    plan_database_cleanup,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.authority import (
    Authority,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.retirements import (
    check_retirement_permissions,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.progress import Progress
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.world import statements

pytest.importorskip("psycopg")

BOSS, OLD, NEW_OWNER, FRIEND = RoleRef(10, "postgres"), RoleRef(20, "old"), RoleRef(30, "keeper"), RoleRef(40, "friend")
TEAM, NEW = RoleRef(50, "team"), RoleRef(-1, "new")
ROLES = {ref.oid: Role(ref.oid, ref.name, superuser=ref is BOSS) for ref in (BOSS, OLD, NEW_OWNER, FRIEND, TEAM)}
RETIRED: list[Change] = [
    ReassignOwned(OLD, NEW_OWNER, "retirements[0]"),
    DropOwned(OLD, "retirements[0]"),
    DropRole(OLD, "retirements[0]"),
]
OWNS = Dependency(OLD.oid, OWNER, "pg_class", "b", 2, ((100, 0), (101, 0)), ("table t", "table u"))
HOLDS = Dependency(OLD.oid, ACL, "pg_class", "b", 1, ((102, 0),), ("table v",))
DEFAULTS = Dependency(OLD.oid, OWNER, "pg_default_acl", "b", 1, ((103, 0),), ("default privileges",))


def state(name: str = "app", **parts: Any) -> Snapshot:
    server = Server(17, "17.0", name, 1, "", False, BOSS.oid, BOSS.oid)
    whole: dict[str, Any] = {"roles": ROLES, "memberships": (), "schemas": {}, "databases": {}, **parts}
    return Snapshot(server, **whole)


def elsewhere(*dependencies: Dependency, **parts: Any) -> Snapshot:
    """Return the connected database and a second one, b, that contains these objects."""
    return state(
        other_databases={"b": state("b", role_dependencies=RoleDependencies(dependencies=dependencies))}, **parts
    )


def there(changes: Sequence[Change]) -> list[str]:
    return [text for text in statements(changes, {}, 17) if "in database" in text]


# Planned changes


def test_database_that_disallows_connections_is_skipped() -> None:
    retired = {"role": "old", "drop_owned": True}
    belongings = RoleDependencies(
        dependencies=(OWNS, replace(OWNS, database="shut")), closed_databases=frozenset({"shut"})
    )
    found = find_databases_to_clean(
        read_policy({"retirements": [retired]}), state(role_dependencies=belongings), {OLD.oid: "retirements[0]"}
    )
    assert found == {"b": (OLD,)}


def test_reassign_and_drop_owned_match_the_connected_database() -> None:
    found = RoleDependencies(dependencies=(OWNS, HOLDS, DEFAULTS), policies={OLD.oid: ("p on t",)})
    reassign, drop = plan_database_cleanup("b", state("b", role_dependencies=found), RETIRED)
    assert reassign == ReassignOwned(OLD, NEW_OWNER, "retirements[0]", database="b", owns_objects=True)
    assert drop == DropOwned(OLD, "retirements[0]", policies=("p on t",), database="b")


def test_nothing_is_reassigned_where_nothing_is_owned() -> None:
    def sorts(*dependencies: Dependency) -> list[type]:
        found = plan_database_cleanup(
            "b", state("b", role_dependencies=RoleDependencies(dependencies=dependencies)), RETIRED
        )
        return [type(change) for change in found]

    assert sorts(HOLDS, DEFAULTS) == [DropOwned]
    assert sorts(OWNS) == [ReassignOwned, DropOwned]
    assert sorts() == []


def test_objects_to_be_dropped_are_listed_without_default_privileges() -> None:
    (drop,) = plan_database_cleanup(
        "b", state("b", role_dependencies=RoleDependencies(dependencies=(OWNS, DEFAULTS))), RETIRED[1:]
    )
    assert isinstance(drop, DropOwned)
    assert (drop.destroyed, drop.destroyed_count) == (("table t", "table u"), 2)


def test_the_changes_of_other_databases_come_first() -> None:
    world = elsewhere(OWNS)
    changes = add_other_databases(RETIRED, world)
    assert check_other_databases(changes, world, world, ()) == []
    assert statements(changes, {}, 17) == [
        '/* in database "b" */ REASSIGN OWNED BY "old" TO "keeper"',
        '/* in database "b" */ DROP OWNED BY "old"',
        'REASSIGN OWNED BY "old" TO "keeper"',
        'DROP OWNED BY "old"',
        'DROP ROLE "old"',
    ]


def test_uninspected_database_blocks_the_plan() -> None:
    tied = state(
        role_dependencies=RoleDependencies(dependencies=(OWNS,)), unreadable_databases={"b": "permission denied"}
    )
    changes = add_other_databases(RETIRED, tied)
    (problem,) = check_other_databases(changes, tied, tied, ())
    assert problem.code == "drop_blocked"
    assert problem.message == 'could not read database "b", which has objects that depend on "old": permission denied'
    assert there(changes) == []


def test_new_owner_that_does_not_exist_yet() -> None:
    changes = [ReassignOwned(OLD, NEW, "retirements[0]"), *RETIRED[1:]]
    after = elsewhere(OWNS, roles={**ROLES, -1: Role(-1, "new")})
    (problem,) = check_other_databases(add_other_databases(changes, after), after, elsewhere(OWNS), ())
    assert (problem.code, problem.path) == ("object_missing", "retirements[0].reassign_owned_to")
    owns_nothing = elsewhere(HOLDS, roles=after.roles)
    assert check_other_databases(add_other_databases(changes, owns_nothing), owns_nothing, elsewhere(HOLDS), ()) == []


def test_privilege_missing_in_every_database_is_reported_once() -> None:
    weak = RoleRef(60, "weak")
    roles = {**ROLES, weak.oid: Role(weak.oid, weak.name)}
    server = Server(17, "17.0", "b", 2, "", False, weak.oid, weak.oid)
    there_ = replace(state("b", roles=roles, role_dependencies=RoleDependencies(dependencies=(OWNS,))), server=server)
    world = replace(state(roles=roles, other_databases={"b": there_}), server=replace(server, database="app"))
    changes = add_other_databases(RETIRED, world)
    known = check_retirement_permissions(changes, world, Authority(world))
    assert len(known) == 5
    assert check_other_databases(changes, world, world, known) == []
    assert [problem.message.split(",")[0] for problem in check_other_databases(changes, world, world, known[1:])] == [
        'in database "b"'
    ]


# Shared objects

ENTRIES = {Entry(OLD.oid, "CONNECT", BOSS.oid): True, Entry(FRIEND.oid, "CONNECT", OLD.oid): False}
APP = DatabaseRow(1, "app", BOSS.oid, Acl(ENTRIES))
CONNECT = Grant(
    Target("database", None, (Object(1, "app"),), BOSS), FRIEND, frozenset({"CONNECT"}), compensating=True, late=True
)


def test_privileges_removed_by_drop_owned_are_regranted_in_the_same_transaction() -> None:
    rows = (Membership(TEAM.oid, FRIEND.oid, OLD.oid, False, True, True),)
    changes = [AddMember(TEAM, FRIEND, {}, "", exists=True), RemoveMember(TEAM, FRIEND, OLD), CONNECT, *RETIRED]
    world = elsewhere(HOLDS, memberships=rows, databases={1: APP})
    moved = add_other_databases(changes, world)
    assert check_other_databases(moved, world, world, ()) == []
    assert there(moved) == [
        '/* in database "b" */ GRANT "team" TO "friend"',
        '/* in database "b" */ GRANT CONNECT ON DATABASE "app" TO "friend"',
        '/* in database "b" */ REVOKE "team" FROM "friend" GRANTED BY "old"',
        '/* in database "b" */ DROP OWNED BY "old"',
    ]
    assert statements(moved, {}, 17)[4:] == [
        'REASSIGN OWNED BY "old" TO "keeper"',
        'DROP OWNED BY "old"',
        'DROP ROLE "old"',
    ]


def test_unrelated_changes_stay_in_the_connected_database() -> None:
    other = DatabaseRow(1, "app", BOSS.oid, Acl({Entry(FRIEND.oid, "CONNECT", BOSS.oid): False}))
    rows = (Membership(TEAM.oid, FRIEND.oid, BOSS.oid, False, True, True),)
    changes = [AddMember(TEAM, FRIEND, {"admin": True}, "", exists=True), CONNECT, *RETIRED]
    world = elsewhere(HOLDS, memberships=rows, databases={1: other})
    assert there(add_other_databases(changes, world)) == ['/* in database "b" */ DROP OWNED BY "old"']


def test_a_new_role_is_granted_nothing_before_it_exists() -> None:
    changes = [Grant(CONNECT.target, NEW, frozenset({"CONNECT"})), *RETIRED]
    world = elsewhere(HOLDS, databases={1: APP})
    assert there(add_other_databases(changes, world)) == ['/* in database "b" */ DROP OWNED BY "old"']


# SQL text


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("b", '"b"'),
        ('a "b" * / c', '"a ""b"" * / c"'),
        ("\u00fcnï *", '"\u00fcnï *"'),
        ("a*/b", r'U&"a\002A/b"'),
        ("/*", r'U&"/\002A"'),
        ("a\\b\nc", r'U&"a\\b\000Ac"'),
    ],
)
def test_database_name_cannot_terminate_the_comment(name: str, shown: str) -> None:
    (text,) = statements([DropOwned(OLD, "", database=name)], {}, 17)
    assert text == f'/* in database {shown} */ DROP OWNED BY "old"'
    assert re.findall(r"/[*]|[*]/", text) == ["/*", "*/"]
    assert "\n" not in text


# Failures


def test_failure_after_a_partial_commit() -> None:
    progress = Progress(planned_sql=["first", "second"])
    failure = Failure("server_error", "not today", sqlstate="P0001", statement="second", detail="d", hint="h")
    assert progress.add_commits_to(failure) is failure
    progress.add_commit(
        "b",
        [DropOwned(OLD, "", destroyed=("t",), destroyed_count=1, database="b")],
        ["first"],
        [Finding.warning("commit_warning", "w")],
    )
    assert [warning.text for warning in progress.warnings] == [
        'retiring role "old" in database "b" drops objects that have no new owner: t',
        "w",
    ]
    result = progress.add_commits_to(failure).masked(str.upper).as_result()
    assert {name: result[name] for name in ("error_code", "committed_databases", "sql", "planned_sql", "sqlstate")} == {
        "error_code": "partially_applied",
        "committed_databases": ["b"],
        "sql": ["first"],
        "planned_sql": ["first", "second"],
        "sqlstate": "P0001",
    }
    (finding,) = result["findings"]
    assert (finding["code"], finding["message"], finding["hint"]) == ("server_error", "NOT TODAY", "H")


def test_internal_error_after_a_partial_commit_reports_that_commit() -> None:
    assert "Nothing was applied" in internal_failure(ValueError()).text
    assert "applied" not in internal_failure(ValueError(), "").text


# Connections


def test_explicit_address_overrides_all_other_parameters(monkeypatch: pytest.MonkeyPatch) -> None:
    psycopg = pytest.importorskip("psycopg")
    asked: list[dict[str, Any]] = []

    def refuse(**parameters: Any) -> None:
        asked.append(parameters)
        raise psycopg.OperationalError("no such\tdatabase\n")

    monkeypatch.setattr(psycopg, "connect", refuse)
    monkeypatch.setattr(connection, "clean_environment", lambda _environment: None)
    options = {"login_db": "app", "login_host": "one,two", "connect_params": {"dbname": "app", "sslmode": "require"}}
    with pytest.raises(Failure) as caught:
        connect(options, database="b", server={"host": "two", "port": 5433})
    assert caught.value.message == "no such database"
    assert {name: asked[0][name] for name in ("dbname", "host", "port", "sslmode")} == {
        "dbname": "b",
        "host": "two",
        "port": 5433,
        "sslmode": "require",
    }


def test_address_of_a_connection() -> None:
    tcp: Any = SimpleNamespace(info=SimpleNamespace(host="db", hostaddr="10.0.0.1", port=5433))
    local: Any = SimpleNamespace(info=SimpleNamespace(host="/run", hostaddr="", port=5432))
    assert get_server_address(tcp) == {"host": "db", "hostaddr": "10.0.0.1", "port": 5433}
    assert get_server_address(local) == {"host": "/run", "hostaddr": "", "port": 5432}
