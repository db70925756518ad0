# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read everything that a plan script or undo script can change, for comparison."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from tests.support import oracle
from tests.support.harness import Database

#: The undo script's remark for a grant that is restored by a different grantor.
OTHER_GRANTOR = " with grantor "


def read_access(db: Database, *, grantors: bool = True) -> dict[tuple[Any, ...], Any]:
    """Return roles, memberships, settings, comments, owners and effective ACLs, by object.

    A NULL ACL equals the built-in default. Passwords and the fingerprint table are omitted, because the scripts do not
    contain them. Set ``grantors`` to False to ignore grantors.
    """
    catalog = oracle.read_catalog(db.connection)
    access: dict[tuple[Any, ...], Any] = {}

    def entries(acl: oracle.Entries) -> Any:
        if grantors:
            return frozenset(acl)
        option = {(entry.grantee, entry.privilege) for entry in acl if entry.grantable}
        return frozenset((e.grantee, e.privilege, (e.grantee, e.privilege) in option) for e in acl)

    for name, values in catalog.roles.items():
        access["role", name] = tuple(sorted(values.items(), key=lambda item: item[0]))
    if grantors:
        for row in catalog.memberships:
            access["membership", row.group, row.member, row.grantor] = tuple(row[3:])
    else:
        for edge, options in catalog.combine_edges().items():
            key: tuple[Any, ...] = ("membership", *edge)
            access[key] = tuple(sorted(options.items()))
    for (kind, schema, name), target in catalog.objects.items():
        if "role_reconcile" not in (schema, name if kind == "schema" else None):
            shown_name = "CURRENT" if (kind, name) == ("database", db.name) else name
            access[kind, schema, shown_name] = (target.owner, entries(target.entries))
    for ((kind, schema, name), column), acl in catalog.columns.items():
        if acl and schema != "role_reconcile":
            access["column", kind, schema, name, column] = entries(acl)
    for (owner, schema, kind), acl in catalog.defaults.items():
        access["default", owner, schema, kind] = entries(acl)
    for role, everywhere, settings in db.query(
        "SELECT coalesce(r.rolname, ''), s.setdatabase = 0, s.setconfig FROM pg_db_role_setting s"
        " LEFT JOIN pg_roles r ON r.oid = s.setrole LEFT JOIN pg_database d ON d.oid = s.setdatabase"
        " WHERE s.setdatabase = 0 OR s.setrole <> 0 AND d.datname = current_database()"
    ):
        access["settings" if everywhere else "database settings", role] = frozenset(settings)
    return access


def find_differences(before: dict[tuple[Any, ...], Any], after: dict[tuple[Any, ...], Any]) -> list[str]:
    """Return a line for each difference."""
    return [
        f"{key}: {before.get(key)} -> {after.get(key)}"
        for key in sorted({*before, *after}, key=str)
        if before.get(key) != after.get(key)
    ]


def read_not_undone(undo: Path) -> list[str]:
    """Return the changes that the undo script lists as not undone."""
    return [line[5:] for line in undo.read_text().splitlines() if line.startswith("-- - ")]


def read_statements(script: Path) -> list[str]:
    """Return the statements in a script that belong to the plan."""
    text = script.read_text()
    bodies = re.findall(
        r"^SET LOCAL lock_timeout = 3000;\n.*?\n(.*?)^SELECT CASE WHEN [^\n]*LAST_ERROR", text, re.M | re.S
    )
    assert len(bodies) == text.count("\nBEGIN") > 0
    return [
        line
        for line in "".join(bodies).splitlines()
        if line and not line.startswith(("--", "SELECT ARRAY(", "SELECT CASE WHEN"))
    ]
