# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage tables whose ACLs are close to the size limit, beyond which PostgreSQL reports `row is too big`."""

from __future__ import annotations

from typing import Any

from tests.support.harness import Database

GROUP: dict[str, Any] = {
    "roles": [{"name": "readers"}],
    "schemas": [{"name": "s"}],
    "grants": [
        {"role": "readers", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "t"}},
    ],
    "approve": True,
}

MORE = [f"w{n}" for n in range(100)]


def fill(db: Database, count: int) -> None:
    """Create a table with this many grantees."""
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.t (a int)",
        f"""DO $$ BEGIN
            EXECUTE (SELECT string_agg(format('CREATE ROLE v%s', n), ';') FROM generate_series(1, {count}) AS n);
            EXECUTE (SELECT 'GRANT SELECT ON s.t TO ' || string_agg(format('v%s', n), ', ')
                     FROM generate_series(1, {count}) AS n);
        END $$""",
    )


def add_readers(count: int) -> dict[str, Any]:
    """Return the manifest with more readers."""
    roles = MORE[:count]
    grants = [{**GROUP["grants"][0], "role": role} for role in roles]
    return {
        **GROUP,
        "roles": [*GROUP["roles"], *({"name": role} for role in roles)],
        "grants": [*GROUP["grants"], *grants],
    }


def test_revokes_make_room_for_grants(db: Database) -> None:
    fill(db, 2430)
    result = db.converge(add_readers(30))
    assert not [text for text in result.warnings if "grantees" in text]
    assert len(db.acl("s.t") or ()) == 32


def test_tables_with_too_many_grantees_are_reported(db: Database) -> None:
    fill(db, 2430)
    keep = {"ignore_roles": "*"}
    predicted = db.reconcile(add_readers(30), check=True, **keep)
    assert [text for text in predicted.warnings if "table s.t has 2462 grantees" in text]
    result = db.fails(
        add_readers(30),
        "server_error",
        "table s.t has no room for 2462 grantees",
        "one group role",
        check_too=False,
        **keep,
    )
    assert [problem["object"] for problem in result.problems] == ["table s.t"]
    # A plan that can never fit is refused before the first statement.
    db.fails(add_readers(100), "not_supported", "table s.t", "one group role", **keep)
