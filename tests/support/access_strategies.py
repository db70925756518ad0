# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Generate random databases with many privilege paths."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

import psycopg
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS
from hypothesis import given, note
from hypothesis import strategies as st

from tests.support.harness import Cluster, Database, Runner
from tests.support.hypothesis_settings import create_settings
from tests.support.savepoints import run_under_savepoint

LONG = os.environ.get("PROPERTIES") == "long"

EXAMPLES = int(os.environ.get("ACCESS_EXAMPLES", "2000" if LONG else "60"))

ROLES = [f"r{number}" for number in range(7)]

PREDEFINED = ["pg_database_owner", "pg_read_all_data", "pg_write_all_data", "pg_monitor", "pg_execute_server_program"]

#: For each object type: a sample object's name in CREATE and GRANT, and its privilege inquiry function.
OBJECTS = {
    "table": ("TABLE", "t", "CREATE TABLE {}.t (a int, b int)", "has_table_privilege"),
    "view": ("TABLE", "v", "CREATE VIEW {0}.v AS SELECT a FROM {0}.t", "has_table_privilege"),
    "sequence": ("SEQUENCE", "q", "CREATE SEQUENCE {}.q", "has_sequence_privilege"),
    "function": (
        "FUNCTION",
        "f()",
        "CREATE FUNCTION {}.f() RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "has_function_privilege",
    ),
    "type": ("TYPE", "e", "CREATE TYPE {}.e AS ENUM ('x')", "has_type_privilege"),
}


@st.composite
def databases(draw: st.DrawFn, version: int) -> list[str]:
    """Draw the statements that create roles and objects with privileges."""
    role, some = st.sampled_from(ROLES), st.booleans()
    rarely = st.sampled_from([False] * 9 + [True])
    setup = [
        f"CREATE ROLE {name} {'LOGIN' if draw(some) else ''} {'NOINHERIT' if draw(rarely) else ''} "
        f"{'CREATEROLE' if draw(rarely) else ''} {'SUPERUSER' if draw(rarely) and draw(some) else ''}"
        for name in ROLES
    ]
    if draw(some):
        setup.append(f"ALTER DATABASE @ OWNER TO {draw(role)}")
    for _number in range(draw(st.integers(2, 12))):
        group = draw(st.one_of(role, role, role, st.sampled_from(PREDEFINED)))
        options = f"WITH INHERIT {draw(some)}, SET {draw(some)}, ADMIN {draw(rarely)}"
        if version < 16:
            options = "WITH ADMIN OPTION" if draw(rarely) else ""
        setup.append(f"GRANT {group} TO {draw(role)} {options}")
    targets = {"database": ["DATABASE @"], "schema": []}
    for schema in ("s1", "s2"):
        setup.append(f"CREATE SCHEMA {schema} AUTHORIZATION {draw(role)}")
        targets["schema"].append(f"SCHEMA {schema}")
        for kind, (word, name, create, _function) in OBJECTS.items():
            setup.append(create.format(schema))
            targets.setdefault(kind, []).append(f"{word} {schema}.{name}")
            setup.append(f"ALTER {'VIEW' if kind == 'view' else word} {schema}.{name} OWNER TO {draw(role)}")
    setup += ["CREATE VIEW s2.w AS SELECT a FROM s1.v", f"ALTER VIEW s2.w OWNER TO {draw(role)}"]
    targets["view"].append("s2.w")
    for view in targets["view"]:
        if draw(some):
            setup.append(f"ALTER VIEW {view.split()[-1]} SET (security_invoker = true)")
    for _number in range(draw(st.integers(0, 3))):
        place = draw(st.sampled_from(["", "IN SCHEMA s1 "]))
        change = f"{place}GRANT SELECT ON TABLES TO {draw(role)}"
        setup.append(f"ALTER DEFAULT PRIVILEGES FOR ROLE {draw(role)} {change}")
    for _number in range(draw(st.integers(5, 30))):
        kind = draw(st.sampled_from(sorted(targets)))
        target, who = draw(st.sampled_from(targets[kind])), draw(st.one_of(role, role, st.just("PUBLIC")))
        privilege = draw(st.sampled_from(["ALL", *sorted(KINDS[kind].privileges_on(version))]))
        if kind == "table" and privilege in ("SELECT", "UPDATE") and draw(some):
            privilege += " (a)"
        setup.append(
            f"GRANT {privilege} ON {target} TO {who}"
            if draw(st.integers(0, 3))
            else f"REVOKE {privilege} ON {target} FROM {who} CASCADE"
        )
    return setup


def try_databases(
    server: Cluster, runner: Runner, check: Callable[[st.DataObject, psycopg.Connection[Any]], None]
) -> None:
    """Run a check against random databases."""
    database = Database(server, runner)
    connection = database.connect()
    # A statement prepared by one role would let the next role bypass the schema's USAGE check.
    connection.prepare_threshold = None

    @create_settings(EXAMPLES, random=LONG)
    @given(databases(server.version), st.data())
    def check_example(setup: list[str], data: st.DataObject) -> None:
        connection.execute("BEGIN; SET LOCAL search_path = pg_catalog; SET LOCAL client_min_messages = warning")
        try:
            for statement in setup:
                statement = statement.replace("@", database.name)
                if run_under_savepoint(connection, statement) is None:
                    note(f"{statement};")
            check(data, connection)
        finally:
            connection.execute("ROLLBACK")

    try:
        check_example()
    finally:
        database.close()
