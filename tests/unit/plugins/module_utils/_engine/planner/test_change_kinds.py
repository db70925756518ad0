# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test every kind of change: its SQL, its order, its reason in a script, its undo statement and its diff."""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model import changes as model
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    Change,
    Plan,
    SkippedChange,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.prediction.owners import (
    apply_schema_changes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.prediction.roles import (
    apply_role_changes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.difftext import format_diff
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.reasons import list_reasons
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.skipped_changes import (
    list_skipped_changes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.undo.compose import compose_undo
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, kinds_of_changes

pytest.importorskip("psycopg")

WORLD = World()
A, B, O, NEW = WORLD.ref("a"), WORLD.ref("b"), WORLD.ref("o"), RoleRef(-1, "new")  # noqa: E741
TABLE = WORLD.target("table", "s", [WORLD.table("s", "t", "o", ("b", "SELECT", "o"))], "o")
SCHEMA = WORLD.schema("x", "o")
WORLD.member("b", "a")
WORLD.default("o", "s", "table", ("b", "SELECT", "o"))
SELECT = frozenset(("SELECT",))


class Example(NamedTuple):
    """A change, and the output that its kind must define.

    ``reason`` is the comment that explains it in a script. ``undo`` is the statement that reverts it, or a sentence
    saying why it cannot be reverted. ``diff`` has its lines before (-) and after (+) the plan.
    """

    change: Change
    sql: str
    reason: str
    undo: str
    diff: tuple[str, ...] = ()


EXAMPLES = (
    Example(
        model.CreateRole(NEW, {"login": True}, "roles[0]"),
        'CREATE ROLE "new" LOGIN',
        "roles[0]",
        'DROP ROLE "new"',
        ("+ {name: new, login: true}",),
    ),
    Example(
        model.AlterRole(A, {"login": True}, {"login": False}, frozenset(), "roles[0]"),
        'ALTER ROLE "a" LOGIN',
        "roles[0]",
        'ALTER ROLE "a" NOLOGIN',
        ("- {name: a, login: false}", "+ {name: a, login: true}"),
    ),
    Example(
        model.CommentRole(A, "text", None, "roles[0]"),
        "COMMENT ON ROLE \"a\" IS 'text'",
        "roles[0]",
        'COMMENT ON ROLE "a" IS NULL',
        ("- {name: a}", "+ {name: a, comment: text}"),
    ),
    Example(
        model.SetConfig(A, "work_mem", ("1MB",), None, "roles[0]"),
        'ALTER ROLE "a" SET "work_mem" = \'1MB\'',
        "roles[0]",
        'ALTER ROLE "a" RESET "work_mem"',
        ("- {name: a, config: {}}", '+ {name: a, config: {work_mem: "1MB"}}'),
    ),
    Example(
        model.SetSecurityLabel(A, "anon", "MASKED", None, "roles[0]"),
        'SECURITY LABEL FOR "anon" ON ROLE "a" IS \'MASKED\'',
        "roles[0]",
        'SECURITY LABEL FOR "anon" ON ROLE "a" IS NULL',
        ("- {name: a, security_labels: {}}", "+ {name: a, security_labels: {anon: MASKED}}"),
    ),
    Example(
        model.SetPassword(A, "roles[0].password"),
        "ALTER ROLE \"a\" PASSWORD '********'",
        "roles[0].password",
        "role a keeps its new password",
        ("- {name: a}", '+ {name: a, password: "(changed)"}'),
    ),
    Example(
        model.AddMember(B, A, {}, "memberships[0]"),
        'GRANT "b" TO "a"',
        "memberships[0]",
        'REVOKE "b" FROM "a" GRANTED BY "postgres"',
        ("+ role: b", "+ {name: a}"),
    ),
    Example(
        model.RemoveMember(A, B, WORLD.ref("postgres"), source="memberships[0]"),
        'REVOKE "a" FROM "b" GRANTED BY "postgres"',
        "not declared: memberships[0]",
        'GRANT "a" TO "b" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE',
        ("- role: a", "- {name: b}"),
    ),
    Example(
        model.CreateSchema("new", O, "schemas[0]"),
        'CREATE SCHEMA "new" AUTHORIZATION "o"',
        "schemas[0]",
        'DROP SCHEMA "new"',
        ("+ {name: new, owner: o}",),
    ),
    Example(
        model.AlterSchemaOwner(SCHEMA.oid, "x", A, O, "schemas[0]"),
        'ALTER SCHEMA "x" OWNER TO "a"',
        "schemas[0]",
        'ALTER SCHEMA "x" OWNER TO "o"',
        ("- {name: x, owner: o}", "+ {name: x, owner: a}"),
    ),
    Example(
        model.AlterOwner("s", (TABLE,), A, O, "schemas[0]"),
        'ALTER TABLE "s"."t" OWNER TO "a"',
        "schemas[0]",
        'ALTER TABLE "s"."t" OWNER TO "o"',
        ('- {name: s, object_owners: {"table t": o}}', '+ {name: s, object_owners: {"table t": a}}'),
    ),
    Example(
        model.Grant(TABLE, A, SELECT, sources=("grants[0]",)),
        'GRANT SELECT ON TABLE "s"."t" TO "a"',
        "grants[0]",
        'REVOKE SELECT ON TABLE "s"."t" FROM "a"',
        ('+ {role: a, privileges: [SELECT], object: "table s.t"}',),
    ),
    Example(
        model.Revoke(TABLE, B, SELECT, O, sources=("schemas[0]",)),
        'REVOKE SELECT ON TABLE "s"."t" FROM "b"',
        "not declared, but in the scope of schemas[0]",
        'GRANT SELECT ON TABLE "s"."t" TO "b"',
        ('- {role: b, privileges: [SELECT], object: "table s.t"}',),
    ),
    # This change produces SQL only together with statements that run as this role, and they revert it.
    Example(
        model.TransientMembership(A, B, has_options=True),
        'GRANT "a" TO "b" WITH INHERIT TRUE',
        "only for the statements that need it",
        "",
    ),
    Example(model.TransientUsage(A, "s"), "", "only for the statements that need it", ""),
    Example(
        model.GrantDefault(O, "s", "table", A, SELECT, sources=("default_privileges[0]",)),
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" GRANT SELECT ON TABLES TO "a"',
        "default_privileges[0]",
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "a"',
        ("+ {owner: o, schema: s, role: a, privileges: [SELECT], on_type: table}",),
    ),
    Example(
        model.RevokeDefault(O, "s", "table", B, SELECT, sources=("schemas[0]",)),
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "b"',
        "not declared, but in the scope of schemas[0]",
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" GRANT SELECT ON TABLES TO "b"',
        ("- {owner: o, schema: s, role: b, privileges: [SELECT], on_type: table}",),
    ),
    Example(
        model.ReassignOwned(A, O, "retirements[0]"),
        'REASSIGN OWNED BY "a" TO "o"',
        "retirements[0]",
        "the objects of role a belong to o",
        ("+ {role: a, reassign_owned_to: o}",),
    ),
    Example(
        model.DropOwned(A, "retirements[0]", policies=("p on s.t",)),
        'DROP OWNED BY "a" /* deletes policies: p on s.t */',
        "retirements[0]",
        "the privileges held or granted by role a are revoked, and these objects are dropped: policy p on s.t",
        ('- {role: a, policies: ["p on s.t"]}',),
    ),
    Example(
        model.DropRole(A, "retirements[0]"),
        'DROP ROLE "a"',
        "retirements[0]",
        "role a is dropped with its attributes, password, settings, comment and memberships",
        ("- {name: a}",),
    ),
)


def test_every_kind_has_an_example() -> None:
    # The planner never sees the creation of a database.
    planned = [kind for kind in kinds_of_changes() if kind is not model.CreateDatabase]
    assert Counter(type(example.change) for example in EXAMPLES) == Counter(planned)


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: type(example.change).__name__)
def test_kind_defines_all_required_output(example: Example) -> None:
    change, state = example.change, WORLD.state
    statements = [statement.text for statement in compose_statements([change], {}, 17)]
    assert statements == list(filter(None, [example.sql])), "does it have a place in planner/sql/order.py?"
    assert list_reasons([change]) == (example.reason,)

    after = apply_schema_changes(apply_role_changes(state, [change]), [change])
    undo = compose_undo(Plan((change,)), state, after, None)
    undone = [statement.text for _title, block in undo.blocks for statement in block]
    assert [*undone, *undo.limitations] == list(filter(None, [example.undo]))

    shown = [
        f"{sign} {line.strip(' -')}"
        for diff in format_diff(Plan((change,)), "app")
        for sign, side in (("-", "before"), ("+", "after"))
        for line in diff[side].splitlines()
        if not line.endswith(":")
    ]
    assert tuple(shown) == example.diff


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: type(example.change).__name__)
def test_skippable_kind_describes_its_subject(example: Example) -> None:
    if example.change.result_name:
        (item,) = list_skipped_changes([SkippedChange(example.change, "mode")], brief=False).first()
        assert item["change"] == example.change.result_name
        assert item["role"] and item["object"]["type"] and item["sql"] == example.sql
