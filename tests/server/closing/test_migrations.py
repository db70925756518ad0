# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Run migrations beside closed tables and hidden columns, and try the closed data with a real login."""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest

from tests.support.closing import add_entries, as_owner, can, find_guards, is_green, list_offered
from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

EVERYTHING = select_entry("ann", "*", future=False)
WAGES = "CREATE TABLE s.wages (year int, pay int)"
PARTITIONED = f"{WAGES} PARTITION BY LIST (year)"
PARTITION = "CREATE TABLE s.y1 PARTITION OF s.wages FOR VALUES IN (1)"
DETACH = "ALTER TABLE s.wages DETACH PARTITION s.y1"
RENAME = "ALTER TABLE s.wages RENAME TO staff"
TRANSFER = "RESET ROLE; GRANT editors TO owner; ALTER TABLE s.staff OWNER TO editors"


def all_except(*names: str, **more: Any) -> list[dict[str, Any]]:
    return [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": list(names)}, **more}]


def hide(table: str = "wages", columns: Any = "pay", **more: Any) -> list[dict[str, Any]]:
    return [EVERYTHING, select_entry("ann", table, columns=columns, state="absent", **more)]


ABSENT = [EVERYTHING, select_entry("ann", "wages", state="absent", if_exists=True)]

IN_OLD = {**EVERYTHING, "object": {**EVERYTHING["object"], "schema": "old"}}


class Case(NamedTuple):
    """Tables, entries and migrations. An empty migration stands for an apply, and the query returns the data in question."""

    tables: str
    grants: list[dict[str, Any]]
    migrations: list[str]
    query: str


OPENINGS = {
    "detached from an excepted table": Case(f"{PARTITIONED}; {PARTITION}", all_except("wages"), [DETACH], "* FROM s.y1"),
    "newest partition detached": Case(PARTITIONED, all_except("wages"), [PARTITION, DETACH], "* FROM s.y1"),
    "detached with a hidden column": Case(f"{PARTITIONED}; {PARTITION}", hide(), [DETACH], "pay FROM s.y1"),
    "new partition detached with a hidden column": Case(PARTITIONED, hide(), [PARTITION, "", DETACH], "pay FROM s.y1"),
    "detached before its parent changed": Case(
        f"{PARTITIONED}; {PARTITION}; CREATE TABLE s.newer ()", all_except("wages"), [DETACH, "ALTER TABLE s.wages ADD more int"], "* FROM s.y1"
    ),
    "newest partition detached and changed": Case(
        PARTITIONED, hide(), [PARTITION, "", DETACH, "ALTER TABLE s.y1 ADD archived date"], "pay FROM s.y1"
    ),
    "saved before a change": Case(
        WAGES, hide(), ["CREATE TABLE s.wages_bak AS TABLE s.wages; ALTER TABLE s.wages ADD more int"], "pay FROM s.wages_bak"
    ),
    "rebuilt with a renamed column": Case(
        WAGES, hide(if_exists=True), ["DROP TABLE s.wages; CREATE TABLE s.wages (year int, sum int)"], "sum FROM s.wages"
    ),
    "renamed, with the columns of an open parent": Case(
        f"CREATE TABLE s.open (year int, pay int) PARTITION BY LIST (year); {WAGES}", ABSENT, [RENAME], "* FROM s.staff"
    ),
    "child with a further column released": Case(
        WAGES, ABSENT, ["CREATE TABLE s.y1 (more int) INHERITS (s.wages)", "ALTER TABLE s.y1 NO INHERIT s.wages"], "* FROM s.y1"
    ),
    "copied": Case(WAGES, ABSENT, ["CREATE TABLE s.copy AS TABLE s.wages"], "* FROM s.copy"),
    "renamed, older than an open table": Case(
        f"{WAGES}; CREATE TABLE s.wage_bands (); CREATE TABLE s.newer ()", all_except("wage*"), [RENAME], "* FROM s.staff"
    ),
    "renamed, with its key": Case(
        "CREATE TABLE s.wage_bands (); CREATE TABLE s.wages (id int PRIMARY KEY)", all_except("wage*"), [RENAME], "* FROM s.staff"
    ),
    "renamed, with its sequence": Case(
        "CREATE TABLE s.wage_bands (); CREATE TABLE s.wages (id serial)", all_except("wage*"), [RENAME], "* FROM s.staff"
    ),
    "moved to another schema": Case(f"{WAGES}; CREATE SCHEMA old", [*ABSENT, IN_OLD], [RENAME, "ALTER TABLE s.staff SET SCHEMA old"], "* FROM old.staff"),
    "moved out of a pattern": Case(f"{WAGES}; CREATE SCHEMA old", [*all_except("wage*"), IN_OLD], ["ALTER TABLE s.wages SET SCHEMA old"], "* FROM old.wages"),
    "copied to another schema": Case(f"{WAGES}; CREATE SCHEMA old", [*ABSENT, IN_OLD], ["CREATE TABLE old.wages AS TABLE s.wages"], "* FROM old.wages"),
    "swapped, with listed columns": Case(
        WAGES, [*all_except("wages"), select_entry("ann", "wages", columns="year", if_exists=True)], [f"{RENAME}; {WAGES}"], "pay FROM s.staff"
    ),
    "last column renamed and another added": Case(
        "CREATE TABLE s.wages (year int, x int, pay int); ALTER TABLE s.wages DROP x",
        hide(if_exists=True),
        ["ALTER TABLE s.wages RENAME pay TO sum; ALTER TABLE s.wages ADD z int"],
        "sum FROM s.wages",
    ),
    "copied, with listed columns": Case(
        WAGES, [*all_except("wages"), select_entry("ann", "wages", columns="year")], ["CREATE TABLE s.copy AS TABLE s.wages"], "pay FROM s.copy"
    ),
    "copied with another type": Case(WAGES, ABSENT, ["CREATE TABLE s.copy (year bigint, pay int)"], "* FROM s.copy"),
    "renamed out of a pattern and given another owner": Case(
        f"{WAGES}; CREATE TABLE s.newer ()",
        all_except("wage*"),
        [f"{RENAME}; {TRANSFER}"],
        "* FROM s.staff",
    ),
    "parent renamed": Case(f"{PARTITIONED}; {PARTITION}", ABSENT, [RENAME], "* FROM s.y1"),
    "renamed and given another owner": Case(f"{WAGES}; CREATE TABLE s.newer ()", ABSENT, [f"{RENAME}; {TRANSFER}"], "* FROM s.staff"),
    "new column with the hidden name in it": Case(WAGES, hide(), ['ALTER TABLE s.wages ADD "netPay2" int, ADD payday date'], '"netPay2" FROM s.wages'),
    "last column renamed after another was dropped": Case(
        "CREATE TABLE s.wages (year int, x int, pay int); ALTER TABLE s.wages DROP x",
        hide(if_exists=True),
        ["ALTER TABLE s.wages RENAME pay TO sum"],
        "sum FROM s.wages",
    ),
    "newest table renamed": Case(WAGES, ABSENT, [RENAME], "* FROM s.staff"),
    "renamed for a successor": Case(WAGES, all_except("wages"), [f"{RENAME}; CREATE TABLE s.wages (id int)"], "* FROM s.staff"),
    "renamed behind a view": Case(WAGES, hide(), [f"{RENAME}; CREATE VIEW s.wages AS TABLE s.staff"], "pay FROM s.staff"),
    "column retyped": Case(
        WAGES, hide(), ["ALTER TABLE s.wages RENAME pay TO old; ALTER TABLE s.wages ADD pay text"], "old FROM s.wages"
    ),
    "column of a named table retyped": Case(
        WAGES,
        [select_entry("ann", "wages"), hide()[1]],
        ["ALTER TABLE s.wages RENAME pay TO old; ALTER TABLE s.wages ADD pay text"],
        "old FROM s.wages",
    ),
    "column renamed under a pattern": Case(
        f"{WAGES}; CREATE TABLE s.other (pay int)", hide("*"), ["ALTER TABLE s.wages RENAME pay TO sum"], "sum FROM s.wages"
    ),
    "older one of two columns renamed": Case(
        "CREATE TABLE s.wages (pay int, note text, year int); CREATE TABLE s.other (pay int)",
        hide("*", ["pay", "note"]),
        ["ALTER TABLE s.wages RENAME pay TO sum"],
        "sum FROM s.wages",
    ),
    "last one of two columns renamed": Case(
        "CREATE TABLE s.wages (year int, memo text, pay int)",
        hide("wages", ["pay", "memo"], if_exists=True),
        ["ALTER TABLE s.wages RENAME pay TO sum"],
        "sum FROM s.wages",
    ),
}  # fmt: skip

SWAP = (
    "CREATE TABLE s.swap_new (LIKE s.t INCLUDING ALL)",
    "ALTER TABLE s.t RENAME TO swap_t; ALTER TABLE s.swap_new RENAME TO t",
)

HARMLESS = {
    "new table": Case(WAGES, all_except("wages"), ["CREATE TABLE s.new (year int)"], "* FROM s.new"),
    "new table with the only column of a closed one": Case(WAGES, all_except("u"), ["CREATE TABLE s.new (id int)"], "* FROM s.new"),
    "new table after a drop": Case(WAGES, ABSENT, ["DROP TABLE s.wages", "CREATE TABLE s.new (id int)"], "* FROM s.new"),
    # The harness makes the server reuse the lowest OID whose row is vacuumed and whose file is removed. A view has no file.
    "wraparound": Case(
        f"CREATE VIEW s.gap AS SELECT; {WAGES}",
        all_except("wage*"),
        ["CREATE TABLE s.newer ()", "", "DROP VIEW s.gap", "VACUUM pg_class", "CREATE TABLE s.tmp ()", "ALTER TABLE s.tmp RENAME TO new"],
        "* FROM s.new",
    ),
    "new view of an excepted table": Case(WAGES, all_except("wages"), ["CREATE VIEW s.new AS TABLE s.wages"], "* FROM s.new"),
    "open table rebuilt beside an unused pattern": Case(
        WAGES, all_except("*_old"), ["CREATE TABLE s.new (id int PRIMARY KEY)", "DROP TABLE s.t; ALTER TABLE s.new RENAME TO t"], "* FROM s.t"
    ),
    "new column": Case(WAGES, hide(), ["ALTER TABLE s.wages ADD more int"], "more FROM s.wages"),
    "hidden column dropped": Case(WAGES, hide(if_exists=True), ["ALTER TABLE s.wages DROP pay"], "* FROM s.wages"),
    "new column after a hidden one was dropped": Case(
        WAGES,
        hide("wages", ["pay", "year"], if_exists=True),
        ["ALTER TABLE s.wages ADD id int", "", "ALTER TABLE s.wages DROP pay", "", "ALTER TABLE s.wages ADD more int"],
        "more FROM s.wages",
    ),
    "new column as the only hidden one is dropped": Case(WAGES, hide("*", if_exists=True), ["ALTER TABLE s.wages DROP pay, ADD more int"], "more FROM s.wages"),
    "table without a key swapped beside an unused pattern": Case(
        WAGES, all_except("tmp_*"), ["CREATE TABLE s.new (LIKE s.wages)", "DROP TABLE s.wages; ALTER TABLE s.new RENAME TO wages"], "* FROM s.wages"
    ),
    "reduced copy of a closed table": Case(
        "CREATE TABLE s.wages (a int, b int, pay int)", ABSENT, ["CREATE TABLE s.wages_masked AS SELECT a, b FROM s.wages"], "* FROM s.wages_masked"
    ),
    "table swapped in another schema while a closed name is missing": Case(
        "CREATE SCHEMA old CREATE TABLE t ()", [*ABSENT, IN_OLD], ["CREATE TABLE old.tmp (x int)", "ALTER TABLE old.tmp RENAME TO new"], "* FROM old.new"
    ),
    "unrelated table archived": Case(
        f"{WAGES}; CREATE SCHEMA work CREATE TABLE e (x int); CREATE SCHEMA old CREATE TABLE t ()",
        [*ABSENT, IN_OLD],
        ["ALTER TABLE work.e SET SCHEMA old"],
        "* FROM old.e",
    ),
    "series of twins under a narrower pattern": Case(
        WAGES, [*ABSENT, select_entry("ann", "day_*", if_exists=True)], ["CREATE TABLE s.day_1 AS TABLE s.wages"], "* FROM s.day_1"
    ),
    "open table renamed": Case(WAGES, hide(), ["ALTER TABLE s.t RENAME TO renamed"], "* FROM s.renamed"),
    "open table rebuilt": Case(
        WAGES, ABSENT, ["CREATE TABLE s.new (LIKE s.t)", "DROP TABLE s.t; ALTER TABLE s.new RENAME TO t"], "* FROM s.t"
    ),
    "open table swapped": Case(WAGES, all_except("wages", "swap_*"), [SWAP[0], "", SWAP[1]], "* FROM s.t"),
    "table with a hidden column rebuilt": Case(WAGES, hide(), ["DROP TABLE s.wages", WAGES], "year FROM s.wages"),
    "partition of an open table detached": Case(
        PARTITIONED, all_except("u"), [PARTITION, "CREATE TABLE s.newer ()", "", DETACH], "* FROM s.y1"
    ),
    "privilege revoked by hand": Case(WAGES, hide(), ["REVOKE ALL ON s.t FROM ann"], "* FROM s.t"),
    "privileges lost in a restore": Case(WAGES, hide(), ["REVOKE ALL ON ALL TABLES IN SCHEMA s FROM ann"], "* FROM s.t"),
}  # fmt: skip


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def migrate(db: Database, admin: dict[str, Any], case: Case, *, is_listed: bool) -> dict[str, Any]:
    """Apply the manifest, run each migration in a transaction of its own, and return the manifest."""
    as_owner(db, case.tables)
    manifest: dict[str, Any] = {"grants": case.grants}
    if is_listed:
        manifest.update(
            schemas=[{"name": "s"}], roles=[{"name": "ann", "login": True}], ignore_roles=["ben", "editors"]
        )
    for statements in ("", *case.migrations):
        if statements:
            as_owner(db, statements)
        else:
            assert not db.reconcile(manifest, **admin).failed
    return manifest


@pytest.mark.always
@pytest.mark.parametrize(
    "is_listed", [pytest.param(False, marks=pytest.mark.slow(ci=False)), True], ids=["unlisted", "listed"]
)
@pytest.mark.parametrize("name", OPENINGS)
def test_closed_data_stays_closed(db: Database, admin: dict[str, Any], name: str, is_listed: bool) -> None:
    manifest = migrate(db, admin, OPENINGS[name], is_listed=is_listed)
    query = f"SELECT {OPENINGS[name].query}"
    guards = find_guards(db, manifest, admin)
    reasons = ("may have been closed until a migration", "has the same name as a hidden column")
    assert all(any(reason in guard["message"] for reason in reasons) for guard in guards)
    assert not can(db, "ann", query)
    manifest["grants"] = manifest["grants"] + list_offered(guards)
    db.converge(manifest, **admin)
    assert not can(db, "ann", query)
    assert is_green(db, manifest, admin)


@pytest.mark.always
@pytest.mark.parametrize("name", HARMLESS)
def test_ordinary_migration_needs_no_approval(db: Database, admin: dict[str, Any], name: str) -> None:
    manifest = migrate(db, admin, HARMLESS[name], is_listed=True)
    db.converge(manifest, **admin)
    assert can(db, "ann", f"SELECT {HARMLESS[name].query}")


@pytest.mark.smoke
def test_closed_table_that_is_swapped_under_future_true_stays_closed(db: Database, admin: dict[str, Any]) -> None:
    swap = f"CREATE TABLE s.new (LIKE s.wages); {RENAME}; ALTER TABLE s.new RENAME TO wages"
    manifest = migrate(db, admin, Case(WAGES, all_except("wages", future=True), [swap], ""), is_listed=True)
    (guard,) = find_guards(db, manifest, admin)
    assert guard["objects"] == ["s.staff"]
    assert "set future: false on grants[0]" in guard["hint"]


def test_entry_that_names_a_twin_lets_every_rebuild_pass(db: Database, admin: dict[str, Any]) -> None:
    rebuild = "DROP TABLE IF EXISTS s.twin; CREATE TABLE s.twin AS TABLE s.wages"
    manifest = migrate(db, admin, Case(WAGES, all_except("wage*"), [rebuild], ""), is_listed=True)
    manifest = add_entries(manifest, list_offered(find_guards(db, manifest, admin), 1))
    for _night in range(2):
        db.converge(manifest, **admin)
        assert can(db, "ann", "TABLE s.twin") and not can(db, "ann", "TABLE s.wages")
        as_owner(db, rebuild)
    as_owner(db, "CREATE TABLE s.copy AS TABLE s.wages")
    assert [guard["objects"] for guard in find_guards(db, manifest, admin)] == [["s.copy"]]


def test_entries_for_a_column_cover_no_other(db: Database, admin: dict[str, Any]) -> None:
    case = Case(WAGES, hide(), ["ALTER TABLE s.wages ADD pay_day date, ADD payer text"], "")
    manifest = migrate(db, admin, case, is_listed=True)
    guards = find_guards(db, manifest, admin)
    for position, is_granted in enumerate([False, True]):
        db.converge(add_entries(manifest, list_offered(guards, position)), **admin)
        assert can(db, "ann", "SELECT pay_day FROM s.wages") == is_granted
        assert can(db, "ann", "SELECT payer FROM s.wages") and not can(db, "ann", "SELECT pay FROM s.wages")


def test_key_tells_the_renamed_closed_table_from_a_swapped_one(db: Database, admin: dict[str, Any]) -> None:
    swap = ["CREATE TABLE s.new (x int)", "DROP TABLE s.u; ALTER TABLE s.new RENAME TO u"]
    manifest = migrate(db, admin, Case("CREATE TABLE s.wages (id serial)", ABSENT, [RENAME, *swap], ""), is_listed=True)
    assert [guard["objects"] for guard in find_guards(db, manifest, admin)] == [["s.staff"]]


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.parametrize("kind", ["TABLE", "VIEW"])
def test_rename_is_told_from_a_creation(db: Database, admin: dict[str, Any], kind: str) -> None:
    case = Case(f"CREATE {kind} s.wages AS SELECT 1", ABSENT, [RENAME, f"CREATE {kind} s.new AS SELECT 2"], "")
    (guard,) = db.reconcile(migrate(db, admin, case, is_listed=False), **admin).find_findings("unsafe_plan")
    assert guard["objects"] == ["s.staff"]


def test_opening_closed_data_without_a_migration_needs_no_approval(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE TABLE s.wages (pay int, note text, year int); ALTER TABLE s.wages OWNER TO owner")
    db.sql("CREATE TABLE s.x (a int, b int); ALTER TABLE s.x OWNER TO owner")
    as_owner(db, "CREATE TABLE s.newer ()")
    for columns, excepted in [(["pay", "year"], ["x", "u"]), (["year"], ["u"]), (["other"], ["u"])]:
        hiding = select_entry("ann", "*", columns=columns, state="absent", if_exists=True)
        db.converge({"grants": [*all_except(*excepted), hiding]}, **admin)
    assert can(db, "ann", "TABLE s.wages", "TABLE s.x")


def test_first_hiding_needs_no_approval_if_the_role_lacked_the_schema(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE TABLE s.wages (pay int, pay_day int)", "GRANT SELECT ON s.t, s.wages TO ann")
    as_owner(db, "REVOKE USAGE ON SCHEMA s FROM ann")
    db.converge({"grants": hide()}, **admin)
    assert can(db, "ann", "SELECT pay_day FROM s.wages")


def test_twin_of_each_tenant_stops_neither_a_new_tenant_nor_stays_open(db: Database) -> None:
    tenant = "CREATE SCHEMA {} CREATE TABLE wages (a int, b int) CREATE TABLE twin (a int, b int)"
    db.sql("CREATE ROLE ann LOGIN", tenant.format("firm_a"))
    grants = [{**entry, "object": {**entry["object"], "schema": "firm_*"}} for entry in ABSENT]
    manifest = {"schemas": [{"name": "firm_*"}], "grants": grants}
    db.converge(manifest)
    db.sql(tenant.format("firm_b"))
    db.converge(manifest)
    db.sql("CREATE TABLE firm_a.copy (LIKE firm_a.wages); CREATE TABLE firm_b.copy (LIKE firm_a.wages)")
    (entry,) = list_offered(find_guards(db, manifest, {}))
    db.sql(tenant.format("firm_c") + " CREATE TABLE copy (a int, b int)")
    db.sql("CREATE SCHEMA firm_d CREATE TABLE twin (a int, b int)")
    db.converge(add_entries(manifest, [entry]))
    assert can(db, "ann", "TABLE firm_c.twin") and not can(db, "ann", "TABLE firm_c.copy")


def test_first_apply_beside_grants_by_hand_needs_no_approval(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, WAGES, "CREATE TABLE s.newer (); GRANT SELECT ON s.newer TO ann")
    db.converge({"grants": hide()}, **admin)


def test_further_pattern_is_a_first_apply(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "ALTER TABLE s.t RENAME TO t2", "CREATE TABLE s.x ()")
    grants = [select_entry("ann", "u*"), select_entry("ann", "x", state="absent", if_exists=True)]
    db.converge({"grants": grants}, **admin)
    db.converge({"grants": [*grants, select_entry("ann", "t*")]}, **admin)


def test_table_that_gets_its_owner_later_is_new(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"grants": all_except("tmp_*")}, **admin)
    db.sql("CREATE TABLE s.new (id int)")
    db.sql("ALTER TABLE s.new OWNER TO owner")
    assert db.converge({"grants": all_except("tmp_*")}, **admin).changed


def test_table_of_a_new_creator_is_new(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    manifest = {"grants": all_except("u", future=True)}
    db.converge(manifest)
    db.sql("GRANT CREATE ON SCHEMA s TO ben; SET ROLE ben; CREATE TABLE s.first (); RESET ROLE")
    as_owner(db, "CREATE TABLE s.second ()")
    db.converge(manifest)


def test_closed_table_of_one_tenant_does_not_stop_the_others(db: Database) -> None:
    db.sql(
        "CREATE ROLE ann; CREATE SCHEMA a CREATE TABLE t () CREATE TABLE wages (); CREATE SCHEMA b CREATE TABLE t ()"
    )
    grants = [{**entry, "object": {**entry["object"], "schema": "*"}} for entry in ABSENT]
    manifest = {"schemas": [{"name": ["a", "b"]}], "grants": grants}
    db.converge(manifest)
    db.sql("CREATE TABLE a.tags (); CREATE TABLE b.tags ()")
    assert db.converge(manifest).changed


@pytest.mark.smoke
@pytest.mark.parametrize(
    "migration",
    ["ALTER FUNCTION s.f() RENAME TO g", "DROP FUNCTION s.f(); CREATE FUNCTION s.f(int) RETURNS int RETURN 1"],
)
def test_closed_function_stays_closed(db: Database, admin: dict[str, Any], migration: str) -> None:
    as_owner(db, "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    as_owner(db, "CREATE FUNCTION s.open() RETURNS int RETURN 1; CREATE FUNCTION s.f() RETURNS int RETURN 1")
    entry = {"role": "ann", "privileges": "EXECUTE", "object": {"type": "function", "schema": "s", "name": "*"}}
    closing = {**entry, "object": {**entry["object"], "name": "f()"}, "state": "absent", "if_exists": True}
    grants = [{**entry, "future": False}, closing]
    db.converge({"grants": grants}, **admin)
    as_owner(db, migration)
    guards = find_guards(db, {"grants": grants}, admin)
    db.changes_nothing({"grants": grants + list_offered(guards)}, **admin)


def test_column_that_is_closed_to_updates_stays_so_in_a_renamed_table(db: Database, admin: dict[str, Any]) -> None:
    grants = [{**entry, "privileges": "UPDATE"} for entry in hide(if_exists=True)]
    manifest = migrate(db, admin, Case(WAGES, grants, [RENAME], ""), is_listed=True)
    (guard,) = find_guards(db, manifest, admin)
    assert "would gain UPDATE on s.staff (pay)" in guard["message"]


def test_entry_for_one_column_of_a_twin_does_not_excuse_the_whole_table(db: Database, admin: dict[str, Any]) -> None:
    grants = [*all_except("wages"), select_entry("ann", "copy", columns="year", if_exists=True)]
    manifest = migrate(db, admin, Case(WAGES, grants, ["CREATE TABLE s.copy AS TABLE s.wages"], ""), is_listed=True)
    assert [guard["objects"] for guard in find_guards(db, manifest, admin)] == [["s.copy"]]
