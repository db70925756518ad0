# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Accept ways around restrictions with ``allow_bypass``, by hand and in an export, and live through later changes."""

from __future__ import annotations

import csv
import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.closing import add_entries, as_owner, can, find_guards, is_green, list_guarded, list_offered, secure
from tests.support.harness import Database
from tests.support.state_store import EXPIRED_ONLY, LATER, SOON, AdminLogin, create_shop, pass_expiries, select_entry

EVERYTHING = select_entry("ann", "*", future=False)
HIDE = select_entry("ann", "t", columns="note", state="absent")
VIEW = "CREATE VIEW s.v AS TABLE s.t"
GENERATED = "ALTER TABLE s.t ADD loud text GENERATED ALWAYS AS (upper(note)) STORED"
READINGS = """
CREATE TABLE s.r (day int, note text) PARTITION BY LIST (day); ALTER TABLE s.r ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON s.r USING (note = current_user)
"""


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "CREATE SCHEMA p; INSERT INTO s.t VALUES (1, 'ann'), (2, 'ben')")
    return options


@pytest.fixture
def shop(db: Database) -> None:
    create_shop(db, lambda *_roles: {})


def accept(name: str, role: str = "ann", **more: Any) -> dict[str, Any]:
    return select_entry(role, name, allow_bypass=True, **more)


def add_partitions(db: Database, *days: int) -> None:
    as_owner(db, *(f"CREATE TABLE s.r_p20{day} PARTITION OF s.r FOR VALUES IN ({day})" for day in days))


def list_accepted(manifest: dict[str, Any]) -> list[tuple[Any, Any]]:
    return [(each["privileges"], each["object"]["name"]) for each in manifest["grants"] if each.get("allow_bypass")]


@pytest.mark.always
@pytest.mark.parametrize(
    ("entries", "is_accepted"),
    [
        pytest.param([EVERYTHING, accept("v")], True, id="name"),
        pytest.param([accept("*", future=False)], True, id="pattern"),
        pytest.param([EVERYTHING, accept("v", "editors")], True, id="group"),
        pytest.param([accept("v", until=SOON)], True, id="until"),
        pytest.param([select_entry("ann", "v", SOON), accept("v", until=LATER)], True, id="until a later day"),
        pytest.param([accept("v", columns="id")], True, id="columns"),
        pytest.param([select_entry("ann", "v")], False, id="name without the key"),
        pytest.param([EVERYTHING, accept("u")], False, id="other object"),
        pytest.param([EVERYTHING, accept("v", "ben")], False, id="other role"),
        pytest.param([{**EVERYTHING, "privileges": ["SELECT", "DELETE"]}, accept("v")], False, id="other privilege"),
        pytest.param([EVERYTHING, accept("v", columns="id")], False, id="other columns"),
        pytest.param([select_entry("ann", "v", columns="note"), accept("v", columns="id")], False, id="other column"),
        pytest.param([EVERYTHING, accept("v", until=SOON)], False, id="shorter than the grant"),
        pytest.param([select_entry("ann", "v", LATER), accept("v", until=SOON)], False, id="shorter than the expiry"),
    ],
)
def test_key_covers_exactly_what_its_entry_gives(
    db: Database, admin: dict[str, Any], entries: list[dict[str, Any]], is_accepted: bool
) -> None:
    secure(db, VIEW)
    db.sql("GRANT editors TO ann")
    assert list_guarded(db, {"grants": entries}, admin) == ([] if is_accepted else ["s.v"])


def test_key_of_a_member_does_not_cover_the_others(db: Database, admin: dict[str, Any]) -> None:
    secure(db, VIEW)
    db.sql("GRANT editors TO ann, ben")
    result = db.reconcile({"grants": [select_entry("editors", "v"), accept("v")]}, **admin)
    assert [guard["roles"] for guard in result.find_findings("unsafe_plan")] == [["ben", "editors"]]


def test_hint_for_a_view_offers_to_hide_its_column(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, VIEW)
    grants = [select_entry("ann", "t"), HIDE, select_entry("ann", "v")]
    (guard,) = db.reconcile({"grants": grants}, **admin).find_findings("unsafe_plan")
    assert "hide only the revealing columns of each view" in guard["hint"]
    grants.append(select_entry("ann", "v", columns="note", state="absent"))
    assert list_guarded(db, {"grants": grants}, admin) == []
    assert (can(db, "ann", "SELECT id FROM s.v"), can(db, "ann", "SELECT note FROM s.v")) == (True, False)


def test_key_for_the_hidden_column_of_a_view_is_enough(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, VIEW)
    assert list_guarded(db, {"grants": [EVERYTHING, HIDE, accept("v", columns="note")]}, admin) == []


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        (accept("v", state="absent"), "cannot be combined with state: absent"),
        ({**accept("v"), "object": {"type": "sequence", "schema": "s", "name": "*"}}, "not for the type sequence"),
    ],
)
@pytest.mark.usefixtures("shop")
def test_key_without_a_meaning_is_refused(db: Database, entry: dict[str, Any], message: str) -> None:
    (problem,) = db.reconcile({"grants": [entry]}).problems
    assert (problem["path"], message in problem["message"]) == ("grants[0].allow_bypass", True)


@pytest.mark.smoke
def test_key_in_a_profile_covers_later_views_and_members(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE VIEW p.first AS SELECT count(*) FROM s.t")
    entry = {"privileges": "SELECT", "object": {"type": "table", "name": "*"}, "allow_bypass": True}
    manifest: dict[str, Any] = {
        "profiles": {"reader": {"grants": [entry]}},
        "schemas": [{"name": "p", "profiles": ["reader"]}],
        "role_pattern": "{schema}_{profile}",
        "grants": [select_entry("ann", "t")],
    }
    db.converge(manifest, **admin)
    as_owner(db, "CREATE MATERIALIZED VIEW p.later AS TABLE s.t")
    assert is_green(db, manifest, admin)
    manifest["memberships"] = [{"role": "p_reader", "members": "ann"}]
    (warning,) = db.converge(manifest, **admin).find_findings("bypass_accepted")
    assert (warning["severity"], warning["roles"]) == ("warning", ["ann"])
    assert can(db, "ann", "TABLE p.later")
    tenant = {**EVERYTHING, "role": "ben", "object": {**EVERYTHING["object"], "schema": "p"}}
    (guard,) = db.reconcile({**manifest, "grants": [*manifest["grants"], tenant]}, **admin).find_findings("unsafe_plan")
    assert (guard["roles"], guard["objects"]) == (["ben"], ["p.first", "p.later"])
    assert "set allow_bypass: true on the entry with the pattern" in guard["hint"]


def test_hint_for_a_partition_covers_the_next_one(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31)
    (guard,) = db.reconcile({"grants": [EVERYTHING]}, **admin).find_findings("unsafe_plan")
    assert "enable row security on each partition" in guard["hint"]
    manifest = {"grants": [EVERYTHING, *list_offered([guard])]}
    assert list_accepted(manifest) == [("SELECT", "r")]
    add_partitions(db, 32)
    assert list_guarded(db, manifest, admin) == []
    as_owner(db, "CREATE VIEW s.v AS TABLE s.r_p2032")
    assert list_guarded(db, manifest, admin) == ["s.v"]


@pytest.mark.parametrize("pattern", ["*", "r_p*"])
def test_hint_for_a_partition_opens_no_hidden_column(db: Database, admin: dict[str, Any], pattern: str) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31)
    grants = [select_entry("ann", pattern, future=False), select_entry("ann", "r", columns="note", state="absent")]
    grants += list_offered(db.reconcile({"grants": grants}, **admin).find_findings("unsafe_plan"))
    assert list_guarded(db, {"grants": grants}, admin) == []
    assert (can(db, "ann", "SELECT day FROM s.r_p2031"), can(db, "ann", "SELECT note FROM s.r_p2031")) == (True, False)


def test_row_security_on_a_partition_needs_no_key(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31)
    as_owner(db, "ALTER TABLE s.r_p2031 ENABLE ROW LEVEL SECURITY")
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == []


@pytest.mark.parametrize("holder", ["PUBLIC", "editors"])
def test_hint_names_no_role_that_the_manifest_leaves_alone(db: Database, admin: dict[str, Any], holder: str) -> None:
    as_owner(db, VIEW, f"GRANT SELECT ON s.v TO {holder}")
    db.sql("GRANT editors TO ann")
    manifest = {"grants": [EVERYTHING, HIDE]}
    warnings = db.converge(manifest, **admin).find_findings("restriction_bypassed")
    assert [entry["role"] for entry in list_offered(warnings)] == ["ann"]
    assert "state: absent" in warnings[0]["hint"], "except would leave the other holder's privilege"
    assert is_green(db, {"grants": manifest["grants"] + list_offered(warnings)}, admin)


def test_consent_of_a_member_does_not_excuse_its_group(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, VIEW)
    grants = [{**EVERYTHING, "role": "editors"}, {**HIDE, "role": "editors"}, accept("v")]
    manifest = {"memberships": [{"role": "editors", "members": "ann"}], "grants": grants}
    guards = find_guards(db, manifest, admin)
    assert [guard["roles"] for guard in guards] == [["editors"]]
    assert "SELECT * anywhere in a view counts" in guards[0]["hint"]
    db.converge(add_entries(manifest, list_offered(guards)), **admin)


@pytest.mark.usefixtures("shop")
def test_export_accepts_the_partitions_that_expire_with_their_parent(db: Database) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31)
    as_owner(db, "GRANT SELECT ON s.r_p2031 TO ann")
    db.converge({"grants": [accept("r", until=SOON)]})
    assert is_green(db, db.run_export(state_db=db.state.info.dbname)["manifest"], {})


@pytest.mark.usefixtures("shop")
def test_export_accepts_a_partition_that_outlasts_its_parent(db: Database) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31, 32)
    db.converge({"grants": [accept("r", until=SOON), accept("r_p*")]})
    assert is_green(db, db.run_export(state_db=db.state.info.dbname)["manifest"], {})


def test_red_check_delays_no_offboarding_and_no_expiry(db: Database, admin: dict[str, Any]) -> None:
    secure(db, VIEW, "GRANT SELECT ON s.v TO editors")
    roles = [{"name": name, "login": True, "member_of": "editors"} for name in ("ann", "ben")]
    manifest = {"roles": roles, "grants": [select_entry("editors", "v"), select_entry("ann", "u", SOON)]}
    db.converge(manifest, **admin)
    roles[1]["member_of"] = []
    assert db.converge(manifest, **admin).find_findings("restriction_bypassed")
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).failed
    assert (can(db, "ben", "TABLE s.v"), can(db, "ann", "TABLE s.u")) == (False, False)


@pytest.mark.parametrize("key", [{}, {"allow_bypass": True}])
def test_hidden_column_stays_open_on_a_named_child_only_with_the_key(
    db: Database, admin: dict[str, Any], key: dict[str, Any]
) -> None:
    as_owner(db, "CREATE TABLE s.c () INHERITS (s.t); GRANT SELECT ON s.t, s.c TO ann")
    manifest = {"grants": [select_entry("ann", "t"), select_entry("ann", "c", **key), HIDE]}
    result = db.converge(manifest, **admin)
    assert (can(db, "ann", "SELECT id FROM s.c"), can(db, "ann", "SELECT note FROM s.c")) == (True, bool(key))
    assert [each["objects"] for each in result.find_findings("bypass_accepted" if key else "column_hidden")] == [
        ["s.c"]
    ]
    assert is_green(db, manifest, admin)
    manifest["grants"] += list_offered(result.findings)
    assert list_guarded(db, manifest, admin) == []
    assert (can(db, "ann", "SELECT note FROM s.c"), can(db, "ann", "SELECT note FROM s.t")) == (True, False)


@pytest.mark.parametrize("entry", [accept("*", future=False), accept("t")])
def test_key_for_a_whole_table_opens_no_hidden_column(
    db: Database, admin: dict[str, Any], entry: dict[str, Any]
) -> None:
    as_owner(db, GENERATED, "CREATE TABLE s.c () INHERITS (s.t)")
    assert list_guarded(db, {"grants": [EVERYTHING, entry, select_entry("ann", "c"), HIDE]}, admin) == []
    assert not any(can(db, "ann", f"SELECT {column} FROM s.{table}") for column in ("note", "loud") for table in "tc")


@pytest.mark.slow
@pytest.mark.each_version
def test_generated_column_is_hidden_with_its_source(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, GENERATED, "ALTER TABLE s.t ADD twice int GENERATED ALWAYS AS (2 * id) STORED")
    as_owner(db, "CREATE TABLE s.c () INHERITS (s.t); GRANT SELECT ON s.t, s.c TO ann")
    manifest = {"grants": [EVERYTHING, HIDE]}
    (warning,) = db.converge(manifest, **admin).find_findings("column_hidden")
    assert warning["objects"] == ["s.c", "s.t"]
    assert [can(db, "ann", f"SELECT {each}") for each in ("twice FROM s.t", "loud FROM s.t", "loud FROM s.c")] == [
        True,
        False,
        False,
    ]
    assert not db.changes_nothing(manifest, **admin).find_findings("column_hidden")

    named = {"grants": [*manifest["grants"], select_entry("ann", "t", columns="loud")]}
    assert db.changes_nothing(named, **admin).find_findings("column_hidden")
    manifest["grants"] += list_offered([warning])
    assert list_guarded(db, manifest, admin) == []
    assert (can(db, "ann", "SELECT loud FROM s.t"), can(db, "ann", "SELECT note FROM s.t")) == (True, False)


@pytest.mark.parametrize("way", ["view", "group"])
def test_other_way_to_a_generated_column_stops_at_the_guard(db: Database, admin: dict[str, Any], way: str) -> None:
    as_owner(db, GENERATED, "CREATE VIEW s.v AS SELECT loud FROM s.t")
    db.sql("GRANT editors TO ann")
    entry = select_entry("ann", "v") if way == "view" else select_entry("editors", "t", columns="loud")
    guarded = list_guarded(db, {"grants": [select_entry("ann", "t"), HIDE, entry]}, admin)
    assert guarded == ["s.v" if way == "view" else "s.t"]


def test_review_shows_what_is_accepted(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    secure(db, VIEW, "CREATE VIEW s.harmless AS TABLE s.u")
    assert not db.reconcile({"grants": [accept("*", future=False)]}, output_dir=str(tmp_path), **admin).failed
    (table,) = tmp_path.rglob("*review*.csv")
    rows = csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines())
    accepted = [(row["role"], row["object"], row["accepted bypass"]) for row in rows if row["accepted bypass"]]
    assert accepted == [("ann", "table s.v", "row security on s.t")]
    rows = json.loads(table.with_suffix(".json").read_text(encoding="utf-8"))["rows"]
    assert [row["object"]["name"] for row in rows if "accepted_bypass" in row] == [["v"]]


@pytest.mark.usefixtures("shop")
@pytest.mark.parametrize("wildcards", [False, True])
def test_export_accepts_only_the_bypasses_that_exist(db: Database, wildcards: bool, tmp_path: Path) -> None:
    secure(
        db,
        "GRANT SELECT, INSERT ON s.t, s.u TO ann; ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT ON TABLES TO ann",
        "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO ann",
        "CREATE SCHEMA p; GRANT USAGE ON SCHEMA p TO PUBLIC; CREATE VIEW s.v AS SELECT count(*) FROM s.t",
        "CREATE TABLE p.t_2020 () INHERITS (s.t); CREATE TABLE p.t_2021 () INHERITS (s.t)",
        "CREATE VIEW s.mine WITH (security_invoker) AS TABLE s.t",
    )
    for schemas in (["s"], None):
        export = db.export(tmp_path, wildcards=wildcards, **({"schemas": schemas} if schemas else {}))
        assert is_green(db, export["manifest"], {})
        assert export.find_findings("restriction_bypassed")[0]["objects"] == ["p.t_2020", "p.t_2021", "s.v"]
        assert list_accepted(export["manifest"]) == [(["SELECT", "INSERT"], ["t_2020", "t_2021"]), ("SELECT", "v")]
    as_owner(db, "CREATE OR REPLACE VIEW s.mine AS TABLE s.t")
    (warning,) = db.changes_nothing(export["manifest"]).find_findings("restriction_bypassed")
    assert warning["objects"] == ["s.mine"]


@pytest.mark.usefixtures("shop")
@pytest.mark.parametrize("wildcards", [False, True])
@pytest.mark.parametrize("setup", ["granted", "by default", "partly secured"])
def test_export_survives_the_next_partition(db: Database, wildcards: bool, setup: str, tmp_path: Path) -> None:
    as_owner(db, READINGS)
    add_partitions(db, 31, 32)
    as_owner(db, "GRANT SELECT ON ALL TABLES IN SCHEMA s TO ann")
    if setup == "by default":
        as_owner(
            db, "REVOKE ALL ON s.r_p2031 FROM ann; ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO ann"
        )
    elif setup == "partly secured":
        as_owner(db, "ALTER TABLE s.r_p2031 ENABLE ROW LEVEL SECURITY")
    manifest = db.export(tmp_path, wildcards=wildcards)["manifest"]
    assert list_accepted(manifest) == [("SELECT", ["r_p2031", "r_p2032"] if setup == "granted" else "r_p2032")]
    add_partitions(db, 33)
    warnings = db.changes_nothing(manifest).find_findings("restriction_bypassed")
    assert can(db, "ann", "TABLE s.r_p2033") == (setup == "by default") == (not is_green(db, manifest, {}))
    offered = list_offered(warnings)
    assert [entry["object"]["name"] for entry in offered] == ["r"] * (setup == "by default")
    as_owner(db, "DROP TABLE s.r_p2032")
    assert is_green(db, add_entries(manifest, offered), {})


@pytest.mark.usefixtures("shop")
def test_export_accepts_a_view_of_a_closed_catalog(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE VIEW s.v AS SELECT rolname FROM pg_authid; GRANT SELECT ON s.v TO ann")
    manifest = db.export(tmp_path)["manifest"]
    assert list_accepted(manifest) == [("SELECT", "v")]
    assert is_green(db, manifest, {})


@pytest.mark.usefixtures("shop")
def test_names_in_an_export_do_not_keep_a_column_open(db: Database, tmp_path: Path) -> None:
    as_owner(db, VIEW, "CREATE TABLE s.c () INHERITS (s.t); GRANT SELECT ON ALL TABLES IN SCHEMA s TO ann")
    manifest = db.export(tmp_path)["manifest"]
    manifest["grants"].append(HIDE)
    (warning,) = db.converge(manifest).find_findings("restriction_bypassed")
    assert warning["objects"] == ["s.v"]
    assert not can(db, "ann", "SELECT note FROM s.c")


@pytest.mark.parametrize("others", [[], [accept("v", "ben", columns="remark")]], ids=["alone", "beside another role"])
def test_key_for_one_revealing_column_of_a_view_does_not_cover_the_other(
    db: Database, admin: dict[str, Any], others: list[dict[str, Any]]
) -> None:
    as_owner(db, "CREATE VIEW s.v AS SELECT id, note, note AS remark FROM s.t")
    manifest = {"grants": [EVERYTHING, HIDE, accept("v", columns="note"), *others]}
    assert [(guard["roles"], guard["objects"]) for guard in find_guards(db, manifest, admin)] == [(["ann"], ["s.v"])]
