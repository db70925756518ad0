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
SECURE = "DROP TABLE s.r_p1; ALTER TABLE s.r ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON s.r USING (note = user)"
FURTHER = pytest.mark.slow(ci=False)


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "ALTER TABLE s.t DROP note; CREATE TABLE s.r (day int, note text) PARTITION BY LIST (day)")
    as_owner(db, "CREATE TABLE s.r_p1 PARTITION OF s.r FOR VALUES IN (1)")
    return options


@pytest.mark.always
@pytest.mark.parametrize(
    "grants",
    [
        [EVERYTHING, CLOSE],
        [EVERYTHING, select_entry("ann", "r", columns="note", state="absent")],
        [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "u"}}],
    ],
    ids=["absent", "hidden column", "except"],
)
def test_new_partition_is_no_drift_and_an_apply_grants_it(
    db: Database, admin: dict[str, Any], grants: list[dict[str, Any]]
) -> None:
    manifest = {"grants": grants}
    db.converge(manifest, **admin)
    as_owner(db, f"{NEXT} PARTITION BY LIST (day); CREATE TABLE s.r_p2_rest PARTITION OF s.r_p2 DEFAULT")
    assert is_green(db, manifest, admin)
    assert not is_green(db, {**manifest, "roles": [{"name": "hire"}]}, admin)
    assert not db.converge(manifest, **admin)["skipped_changes"]
    assert all(can(db, "ann", f"SELECT day FROM s.{name}") for name in ("r", "r_p1", "r_p2", "r_p2_rest"))
    assert can(db, "ann", "SELECT note FROM s.r_p2") == can(db, "ann", "SELECT note FROM s.r")
    assert can(db, "ann", "TABLE s.u") != can(db, "ann", "TABLE s.r")

    as_owner(
        db,
        "ALTER TABLE s.r ADD more int; CREATE TABLE s.later (id int, more int); CREATE TABLE s.c () INHERITS (s.later)",
    )
    assert not is_green(db, manifest, admin)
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


def give_to(*roles: str) -> list[dict[str, Any]]:
    return [{**entry, "role": list(roles)} for entry in (EVERYTHING, CLOSE)]


def test_partition_stays_closed_only_to_the_role_that_row_security_restricts(
    db: Database, admin: dict[str, Any]
) -> None:
    as_owner(db, SECURE, "CREATE POLICY backup ON s.r TO ben USING (true)")
    manifest = {"grants": give_to("ann", "ben")}
    db.converge(manifest, **admin)
    as_owner(db, NEXT)
    assert is_green(db, manifest, admin)
    result = db.converge(manifest, **admin)
    assert [(each["reason"], each["role"]) for each in result["skipped_changes"]] == [("new_partition", "ann")]
    assert [can(db, name, "TABLE s.r_p2") for name in ("ann", "ben")] == [False, True]
    assert is_green(db, manifest, admin)

    assert "an entry for their parent with allow_bypass: true" in "".join(result.summary)
    manifest["grants"].append(select_entry("ann", "r", allow_bypass=True))
    db.converge(manifest, **admin)
    assert can(db, "ann", "TABLE s.r_p2") and is_green(db, manifest, admin)


@FURTHER
@pytest.mark.parametrize(
    ("sql", "grants", "is_granted"),
    [
        (f"{SECURE}; GRANT editors TO ann", give_to("editors"), False),
        (SECURE, give_to("PUBLIC"), False),
        (SECURE, [EVERYTHING, select_entry("ann", "r", columns="note", state="absent")], False),
        (f"{SECURE}; ALTER ROLE ann BYPASSRLS", give_to("ann"), True),
        (SECURE, [{**EVERYTHING, "allow_bypass": True}, CLOSE], True),
        ("ALTER TABLE s.t ENABLE ROW LEVEL SECURITY", give_to("ann"), True),
        ("SELECT", [EVERYTHING, select_entry("ann", "r", state="absent")], False),
        ("SELECT", [EVERYTHING, select_entry("ann", "r_p1", state="absent")], True),
        (
            "DROP TABLE s.r_p1; GRANT editors TO ann",
            [*give_to("editors"), select_entry("ann", "r_p*", state="absent")],
            False,
        ),
    ],
    ids=[
        *("group", "PUBLIC", "row security and hidden column", "BYPASSRLS", "allow_bypass", "other table"),
        *("closed parent", "closed sibling", "closed to a member"),
    ],
)
def test_partition_is_granted_unless_that_opens_a_way_around_a_restriction(
    db: Database, admin: dict[str, Any], sql: str, grants: list[dict[str, Any]], is_granted: bool
) -> None:
    db.sql(sql)
    manifest = {"grants": grants}
    db.converge(manifest, approve=True, **admin)
    as_owner(db, NEXT)
    assert is_green(db, manifest, admin)
    db.converge(manifest, **admin)
    assert can(db, "ann", "SELECT day FROM s.r_p2") == is_granted
    assert is_green(db, manifest, admin)


@FURTHER
def test_group_does_not_get_a_partition_with_a_column_that_is_hidden_from_its_member(
    db: Database, admin: dict[str, Any]
) -> None:
    db.sql("DROP TABLE s.r_p1; GRANT editors TO ann")
    manifest = {"grants": [*give_to("editors"), select_entry("ann", "r_p*", columns="note", state="absent")]}
    db.converge(manifest, approve=True, **admin)  # The parent's column has the hidden name.
    as_owner(db, NEXT)
    result = db.changes_nothing(manifest, **admin)
    assert [each["objects"] for each in result.find_findings("restriction_bypassed")] == [["s.r"]]
    assert not can(db, "ann", "SELECT note FROM s.r_p2")


@FURTHER
def test_new_partition_hides_no_drift_in_another_part(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, SECURE, "CREATE POLICY backup ON s.r TO ben USING (true)")
    options = {"databases": {db.name: [{"grants": give_to("ann", "ben")}], "postgres": [{}]}, **admin}
    manifest = {"roles": [{"name": "editors"}], "complete": False}
    assert not db.reconcile(manifest, **options).failed
    as_owner(db, NEXT)
    assert is_green(db, manifest, options)
    db.sql("ALTER ROLE editors CONNECTION LIMIT 3")
    assert not is_green(db, manifest, options)
    assert not db.reconcile(manifest, **options).failed
    assert [can(db, name, "TABLE s.r_p2") for name in ("ann", "ben")] == [False, True]


def test_partition_is_drift_if_the_pattern_covers_future_tables(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"grants": [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "u"}, "future": True}]}
    assert not db.reconcile(manifest, **admin).failed
    as_owner(db, NEXT, "REVOKE ALL ON s.r_p2 FROM ann")
    assert not is_green(db, manifest, admin)


def test_partition_is_drift_if_the_entry_expires(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"grants": [{**EVERYTHING, "until": "2999-01-01"}, CLOSE]}
    assert not db.reconcile(manifest, **admin).failed
    assert is_green(db, manifest, admin)
    as_owner(db, NEXT)
    assert not is_green(db, manifest, admin)
    assert not db.reconcile(manifest, check=True, **admin).find_findings("only_new_partitions")


def test_public_does_not_get_a_partition_that_is_closed_to_one_role(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "DROP TABLE s.r_p1")
    manifest = {"grants": [*give_to("PUBLIC"), select_entry("ann", "r_p*", state="absent")]}
    assert not db.reconcile(manifest, approve=True, **admin).failed
    as_owner(db, NEXT)
    db.changes_nothing(manifest, **admin)
    assert not can(db, "ann", "TABLE s.r_p2")
