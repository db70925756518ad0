# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Create partitions for roles that have their parent through a pattern with ``future: false``."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import as_owner, can, is_green
from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

EVERYTHING = select_entry("ann", "*", future=False)
CLOSE = select_entry("ann", "u", state="absent")
NEXT = "CREATE TABLE s.r_p2 PARTITION OF s.r FOR VALUES IN (2)"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "CREATE TABLE s.r (day int, note text) PARTITION BY LIST (day)")
    as_owner(db, "CREATE TABLE s.r_p1 PARTITION OF s.r FOR VALUES IN (1)")
    return options


@pytest.mark.parametrize(
    "grants",
    [
        [EVERYTHING, CLOSE],
        [EVERYTHING, select_entry("ann", "r", columns="note", state="absent")],
        [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "u"}}],
    ],
    ids=["absent", "hidden column", "except"],
)
def test_new_partition_is_no_drift(db: Database, admin: dict[str, Any], grants: list[dict[str, Any]]) -> None:
    manifest = {"grants": grants}
    db.converge(manifest, **admin)
    as_owner(db, f"{NEXT} PARTITION BY LIST (day); CREATE TABLE s.r_p2_rest PARTITION OF s.r_p2 DEFAULT")
    assert {each["reason"] for each in db.changes_nothing(manifest, **admin)["skipped_changes"]} == {"new_partition"}
    assert is_green(db, manifest, admin)
    assert [can(db, "ann", f"SELECT day FROM s.{name}") for name in ("r", "r_p1", "r_p2")] == [True, True, False]

    as_owner(
        db,
        "ALTER TABLE s.r ADD more int; CREATE TABLE s.later (id int, more int); CREATE TABLE s.c () INHERITS (s.later)",
    )
    db.converge(manifest, **admin)
    assert all(can(db, "ann", f"SELECT more FROM s.{name}") for name in ("r", "r_p1", "later", "c"))


@pytest.mark.parametrize("others", [[], [CLOSE, select_entry("ann", "r_p*")]], ids=["nothing closed", "own pattern"])
def test_role_that_may_query_partitions_gets_the_new_one(
    db: Database, admin: dict[str, Any], others: list[dict[str, Any]]
) -> None:
    manifest = {"grants": [EVERYTHING, *others]}
    db.converge(manifest, **admin)
    as_owner(db, NEXT)
    assert not is_green(db, manifest, admin)
    db.converge(manifest, **admin)
    assert can(db, "ann", "TABLE s.r_p2")
