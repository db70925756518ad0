# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that an apply changes nothing outside its plan, without using any of the collection's code."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import psycopg
from psycopg import sql

#: The tables of the state store, without those that a test has booby-trapped.
_STATE_TABLES = """
SELECT c.relname, concat_ws(' ', n.nspowner::regrole, n.nspacl, c.relowner::regrole, c.relacl),
       c.relkind = 'r' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND NOT indisprimary)
FROM pg_namespace n LEFT JOIN pg_class c ON c.relnamespace = n.oid AND c.relkind <> 'i'
WHERE n.nspname = 'role_reconcile'
"""

_SELF_GRANT = """
SELECT set_config('createrole_self_grant', split_part(setting, '=', 2), true)
FROM pg_roles, unnest(rolconfig) setting WHERE rolname = %s AND setting LIKE 'createrole_self_grant=%%'
"""


def read_state(connection: psycopg.Connection[Any]) -> dict[str, str]:
    """Return the state store of one database as snapshot entries: one per table, and one per row with its xmin."""
    entries = {}
    for table, privileges, is_safe in connection.execute(_STATE_TABLES, prepare=True).fetchall():
        entries[f"state schema_version {json.dumps({'table': table})}"] = privileges
        if is_safe:
            query = sql.SQL("SELECT to_json(r)::text, xmin::text FROM role_reconcile.{} r").format(
                sql.Identifier(table)
            )
            entries.update((f"state {table} {row}", xmin) for row, xmin in connection.execute(query))
    return entries


def find_changed(before: Mapping[str, str], after: Mapping[str, str]) -> set[str]:
    return {key for key in {*before, *after} if before.get(key) != after.get(key)}


def check_catalog(planned: Mapping[str, str], applied: Mapping[str, str]) -> None:
    """Check that the apply left the catalog as the replayed plan did."""
    differences = {key: (planned.get(key), applied.get(key)) for key in sorted(find_changed(planned, applied))}
    assert not differences, f"the apply differs from its plan (planned, applied): {differences}"


def check_state_changes(before: Mapping[str, str], after: Mapping[str, str], result: Mapping[str, Any]) -> None:
    """Check that exactly the announced state tables were written, and only for the announced roles."""
    announced: dict[str, set[str]] = {}
    for item in result["state_changes"]:
        announced.setdefault(item["table"], set()).update(item["roles"])
    role_names = {value.split("|")[0]: key[len("role ") :] for key, value in before.items() if key.startswith("role ")}
    role_names["0"] = "PUBLIC"
    retired = {name for name in role_names.values() if f"role {name}" in before and f"role {name}" not in after}

    written = set()
    for key in find_changed(before, after):
        if not key.startswith("state "):
            continue
        _state, table, text = key.split(" ", 2)
        row = json.loads(text)
        if "table" in row and key in after and retired & set(re.findall(r"\w+", before.get(key, ""))):
            continue  # REASSIGN OWNED and DROP OWNED also reach the store's owners and ACLs.
        written.add(table.removesuffix("_run"))
        column = "member" if "member" in row else "role"
        if f"{column}_oid" in row:
            names = {row[column], role_names.get(row[f"{column}_oid"])}
            assert names & announced.get(table, set()), f"the plan does not mention this row of {table}: {text}"
    assert written == set(announced), f"the plan names the state tables {set(announced)}, the apply wrote {written}"


def can_replay(result: Mapping[str, Any]) -> bool:
    """Return whether the result has all statements of its plan, and they run in one database."""
    return not result.get("truncated") and not any(text.startswith("/* in database") for text in result["sql"])


@contextmanager
def replayed(connection: psycopg.Connection[Any], result: Mapping[str, Any], login: str) -> Iterator[None]:
    """Run a plan's statements as the admin login, and roll them back after the block."""
    with connection.transaction(force_rollback=True):
        (search_path,) = connection.execute("SHOW search_path").fetchall()[0]
        connection.execute("SET LOCAL search_path = pg_catalog")
        connection.execute(_SELF_GRANT, [login])
        connection.execute(sql.SQL("SET LOCAL SESSION AUTHORIZATION {}").format(sql.Identifier(login)))
        connection.execute(sql.SQL("SET LOCAL ROLE {}").format(sql.Identifier(result["server"]["executor"])))
        connection.execute(";\n".join(result["sql"]))
        connection.execute("SET LOCAL SESSION AUTHORIZATION DEFAULT")
        connection.execute("SELECT set_config('search_path', %s, true)", [search_path])
        yield


def without_random_values(snapshot: Mapping[str, str], before: Mapping[str, str]) -> dict[str, str]:
    """Return the catalog entries of a snapshot without new OIDs and new verifiers, which differ between two applies."""
    entries = {}
    for key, value in snapshot.items():
        if key.startswith("state ") or "role_reconcile" in key:
            continue
        if key.startswith("role "):
            if key not in before:
                value = value.partition("|")[2]
            for verifier in re.findall(r"SCRAM-SHA-256\$[^|]+|md5[0-9a-f]{32}", value):
                if verifier not in before.get(key, ""):
                    value = value.replace(verifier, "new password")
        entries[key] = value
    return entries
