# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Explain how a role gets a privilege, which entry declares it, and how the plan changes it.

properties/test_explain.py checks that explanations are complete and correct.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.support.harness import UNCONNECTED, Database, Result
from tests.support.inventory_manifest import MANIFEST, WITH_LEGACY
from tests.support.report_data import explain_plan
from tests.support.return_values import check_result
from tests.support.state_store import AdminLogin


def find_entries(result: Result, role: str, kind: str, name: str | None = None, **values: Any) -> list[dict[str, Any]]:
    """Return the items for a role and an object type, or for a single object."""
    return [
        entry
        for entry in result.privileges
        if entry["role"] == role
        and entry["object"]["type"] == kind
        and (name is None or entry["object"]["name"] == name)
        and all(entry[key] == value for key, value in values.items())
    ]


def find_entry(result: Result, role: str, kind: str, name: str | None = None, **values: Any) -> dict[str, Any]:
    entries = find_entries(result, role, kind, name, **values)
    assert len(entries) == 1, entries or result.privileges
    return entries[0]


def apply_and_report(db: Database, manifest: str, roles: list[str]) -> Result:
    """Apply a manifest, and return the result of pg_access_info for it."""
    db.converge(manifest)
    return db.access_info(manifest, roles=roles)


@pytest.fixture
def inventory(db: Database) -> Database:
    db.sql("CREATE ROLE owner; CREATE SCHEMA inventory AUTHORIZATION owner")
    db.sql("CREATE TABLE inventory.orders (id int, note text); ALTER TABLE inventory.orders OWNER TO owner")
    return db


@pytest.mark.smoke
def test_explanation_includes_every_membership_and_the_manifest_entry(inventory: Database) -> None:
    inventory.converge(MANIFEST)
    result = apply_and_report(inventory, MANIFEST, ["app"])
    assert find_entry(result, "app", "table", privilege="SELECT") == {
        "role": "app",
        "object": {"type": "table", "schema": "inventory", "name": "orders", "columns": []},
        "objects": ["orders"],
        "count": 1,
        "privilege": "SELECT",
        "grant_option": False,
        "grantor": "owner",
        "source": "group",
        "via": ["team", "inventory_editor"],
        "set_role": None,
        "status": "declared",
        "entry": "profiles.editor.grants[0] for inventory_editor",
        "unusable": [],
        "parent_of": None,
        "database": inventory.name,
    }
    member = find_entry(result, "app", "role", "inventory_editor", privilege="INHERIT")
    assert (member["via"], member["entry"]) == (["team"], "memberships[0].members[0]")
    assert find_entry(result, "app", "role", "team", privilege="INHERIT")["entry"] == "memberships[1].members"


def test_check_mode_explains_what_the_run_will_grant(inventory: Database) -> None:
    predicted = explain_plan(inventory.reconcile, ["app", "inventory_editor"], MANIFEST, check=True)
    assert {entry["plan"] for entry in find_entries(predicted, "app", "table")} == {"gained"}
    assert {entry["privilege"] for entry in find_entries(predicted, "inventory_editor", "table")} == {
        "SELECT",
        "INSERT",
    }
    result = explain_plan(inventory.reconcile, ["app", "inventory_editor"], MANIFEST)
    assert result.privileges == predicted.privileges


@pytest.mark.versions(max=15)
def test_role_attribute_controls_inheritance_before_16(inventory: Database) -> None:
    manifest = MANIFEST.replace("{name: app, login: true}", "{name: app, login: true, inherit: false}")
    result = explain_plan(inventory.reconcile, ["app"], manifest)
    entry = find_entry(result, "app", "table", privilege="SELECT")
    assert (entry["via"], entry["set_role"]) == (["team", "inventory_editor"], "team")
    assert not find_entries(result, "app", "role", privilege="INHERIT")
    assert {name for other in find_entries(result, "app", "role", privilege="SET") for name in other["objects"]} == {
        "team",
        "inventory_editor",
    }


@pytest.mark.versions(min=16)
def test_each_membership_controls_inheritance_in_16_and_later(inventory: Database) -> None:
    manifest = MANIFEST.replace("members: [{name: team}]", "members: [{name: team, inherit: false}]")
    result = explain_plan(inventory.reconcile, ["app", "team"], manifest)
    assert find_entry(result, "app", "table", privilege="SELECT")["set_role"] == "inventory_editor"
    assert find_entries(result, "app", "role", "team", privilege="INHERIT")
    no_set = manifest.replace("inherit: false", "inherit: false, set: false")
    result = explain_plan(inventory.reconcile, ["app", "team"], no_set)
    assert {entry["plan"] for entry in find_entries(result, "app", "table")} == {"lost"}
    lost = find_entry(result, "team", "role", "inventory_editor", privilege="SET")
    assert (lost["plan"], lost["status"], lost["entry"]) == ("lost", "membership", "memberships[0].members[0]")
    assert find_entry(result, "team", "role", "inventory_editor", privilege="MEMBER")["plan"] == "gained"


def test_lost_privileges_are_explained_with_their_reason(inventory: Database) -> None:
    inventory.sql("CREATE ROLE legacy; GRANT DELETE, SELECT ON inventory.orders TO legacy")
    inventory.sql("CREATE ROLE old; GRANT old TO legacy; GRANT UPDATE ON inventory.orders TO old")
    manifest = MANIFEST + "  - {role: old, exclusive: true}\n"
    manifest = manifest.replace("{name: owner}", "{name: owner}\n  - {name: legacy}\n  - {name: old}")
    manifest += (
        "grants:\n  - {role: legacy, privileges: [SELECT], state: absent,"
        " object: {type: table, schema: inventory, name: orders}}\n"
        "  - {role: old, privileges: [UPDATE], object: {type: table, schema: inventory, name: orders}}\n"
    )
    result = explain_plan(inventory.reconcile, ["legacy"], manifest)
    by_privilege = {entry["privilege"]: entry for entry in find_entries(result, "legacy", "table")}
    assert {entry["plan"] for entry in by_privilege.values()} == {"lost"}
    assert (by_privilege["DELETE"]["status"], by_privilege["DELETE"]["entry"]) == ("undeclared", "schemas[0]")
    assert (by_privilege["SELECT"]["status"], by_privilege["SELECT"]["entry"]) == ("absent", "grants[0]")
    assert (by_privilege["UPDATE"]["status"], by_privilege["UPDATE"]["entry"]) == ("membership", "memberships[2]")
    assert find_entry(result, "legacy", "role", "old", privilege="INHERIT")["plan"] == "lost"


def test_retained_undeclared_privileges_are_explained(inventory: Database) -> None:
    inventory.sql("CREATE ROLE legacy; GRANT DELETE ON inventory.orders TO legacy")
    inventory.sql("CREATE ROLE team; GRANT TRUNCATE ON inventory.orders TO team")
    kept = WITH_LEGACY
    result = explain_plan(inventory.reconcile, ["legacy"], kept)
    entry = find_entry(result, "legacy", "table")
    assert (entry["status"], entry["entry"]) == ("suppressed", "roles[1].privilege_reconciliation: additive")
    inventory.sql('GRANT TRUNCATE ON inventory.orders TO team; GRANT UPDATE ON inventory.orders TO "inventory_editor"')
    result = explain_plan(inventory.reconcile, ["team"], kept, reconciliation_mode="additive")
    entry = find_entry(result, "team", "table", privilege="TRUNCATE")
    assert (entry["status"], entry["entry"], entry["source"]) == ("skipped", "mode", "direct")
    # A default privilege also permits this existing grant.
    result = explain_plan(inventory.reconcile, ["team"], kept)
    entry = find_entry(result, "team", "table", privilege="UPDATE")
    assert (entry["status"], entry["entry"]) == (
        "permitted",
        "default_privileges[0].grant[0]",
    )


def test_privileges_of_owners_public_and_superusers_are_explained(inventory: Database) -> None:
    inventory.sql("CREATE ROLE deputy; CREATE ROLE root SUPERUSER; CREATE ROLE climber")
    inventory.sql("GRANT owner TO deputy; GRANT root TO climber")
    inventory.sql("CREATE FUNCTION inventory.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    roles = "".join(f"\n  - {{name: {name}, external: true}}" for name in ("deputy", "root", "climber"))
    manifest = MANIFEST.replace("{name: owner}", "{name: owner, external: true}" + roles)
    manifest += "  - {role: owner, members: [{name: deputy}]}\n  - {role: root, members: [{name: climber}]}\n"
    names = ["deputy", "root", "climber", "public"]
    result = apply_and_report(inventory, manifest, names)
    owned = find_entry(result, "deputy", "table", privilege="OWNER")
    assert (owned["source"], owned["via"]) == ("owner", ["owner"])
    deleted = find_entry(result, "deputy", "table", privilege="DELETE")
    assert (deleted["source"], deleted["status"], deleted["grant_option"]) == ("owner", "owner", True)
    public = find_entry(result, "deputy", "function", privilege="EXECUTE")
    assert (public["source"], public["via"], public["status"]) == ("public", ["PUBLIC"], "unmanaged")
    assert find_entry(result, "PUBLIC", "function", privilege="EXECUTE")["via"] == []
    all_of_it = find_entry(result, "root", "*")
    assert (all_of_it["source"], all_of_it["privilege"], all_of_it["set_role"]) == ("superuser", "ALL", None)
    # The superuser attribute is not inherited.
    climbed = find_entry(result, "climber", "*")
    assert (climbed["source"], climbed["via"], climbed["set_role"]) == ("superuser", ["root"], "root")


def test_predefined_roles_are_explained_with_all_their_objects(inventory: Database) -> None:
    manifest = MANIFEST + "  - {role: pg_read_all_data, members: [{name: app}]}\n"
    result = apply_and_report(inventory, manifest, ["app"])
    entry = find_entry(result, "app", "table", "*", privilege="SELECT")
    assert entry["object"] == {"type": "table", "schema": None, "name": "*", "columns": []}
    assert (entry["source"], entry["via"], entry["entry"]) == (
        "predefined",
        ["pg_read_all_data"],
        "memberships[2].members[0]",
    )
    assert find_entry(result, "app", "schema", "*", privilege="USAGE")["source"] == "predefined"


def test_unmanaged_schemas_are_explained_too(inventory: Database) -> None:
    inventory.sql("CREATE SCHEMA other; CREATE TABLE other.t (a int, b int)")
    inventory.sql("CREATE ROLE app; GRANT SELECT ON other.t TO app; GRANT UPDATE (b, a) ON other.t TO app")
    result = apply_and_report(inventory, MANIFEST, ["app"])
    entry = find_entry(result, "app", "table", "t", privilege="SELECT")
    assert (entry["object"]["schema"], entry["status"], entry["entry"]) == (
        "other",
        "skipped",
        "unmanaged_privilege",
    )
    assert find_entry(result, "app", "table", "t", privilege="UPDATE")["object"]["columns"] == ["a", "b"]


def test_system_schemas_are_explained_only_for_explicit_grants(db: Database) -> None:
    """PUBLIC has EXECUTE on thousands of functions in those schemas."""
    grant = "grants: [{role: app, privileges: [EXECUTE], object: {type: function, schema: pg_catalog, name: FUNCTION}}]"
    manifest = "roles: [{name: app}]\n" + grant.replace("FUNCTION", "pg_sleep(float8)")
    db.converge(manifest)
    result = apply_and_report(db, manifest, ["app"])
    entry = find_entry(result, "app", "function", "pg_sleep(double precision)", source="direct")
    assert (entry["status"], entry["entry"]) == ("declared", "grants[0]")
    assert sum(other["count"] for other in find_entries(result, "app", "function") if other["object"]["schema"]) < 100


def test_objects_with_identical_privileges_share_an_item(inventory: Database) -> None:
    inventory.sql("DO $$BEGIN FOR i IN 1..40 LOOP EXECUTE format('CREATE TABLE inventory.t%s ()', i); END LOOP; END$$")
    result = apply_and_report(inventory, MANIFEST, ["app"])
    # These have a different owner.
    owned = find_entries(result, "app", "table", privilege="SELECT")
    assert sorted((entry["object"]["name"], entry["count"], len(entry["objects"])) for entry in owned) == [
        ("orders", 1, 1),
        ("t1, t10, t11 and 37 more", 40, 40),
    ]
    inventory.sql("DROP TABLE inventory.orders")
    other = find_entry(apply_and_report(inventory, MANIFEST, ["app"]), "app", "table", privilege="SELECT")
    assert (other["object"]["name"], other["count"], other["objects"]) == ("*", 40, [])


def test_new_and_retired_roles_are_explained(inventory: Database) -> None:
    inventory.sql("CREATE ROLE gone; GRANT SELECT ON inventory.orders TO gone")
    manifest = MANIFEST + "retirements: [{role: gone, drop_owned: true}]\n"
    result = explain_plan(inventory.reconcile, ["app", "gone"], manifest, check=True)
    assert {entry["plan"] for entry in result.privileges if entry["role"] == "app"} == {"gained"}
    assert {entry["plan"] for entry in result.privileges if entry["role"] == "gone"} == {"lost"}
    lost = find_entry(result, "gone", "table")
    assert (lost["status"], lost["entry"]) == ("undeclared", "schemas[0]")
    assert find_entry(result, "gone", "database", privilege="CONNECT")["status"] == "retired"
    assert explain_plan(inventory.reconcile, ["app", "gone"], manifest).privileges == result.privileges


def test_unknown_roles_and_tables_are_errors(inventory: Database) -> None:
    failed = inventory.access_info(roles=["owner", "ap"], tables=["orders"])
    assert failed.error_code == "object_missing"
    assert [problem["path"] for problem in failed.problems] == ["roles[1]", "tables[0]"]
    assert 'Did you mean "inventory.orders"?' in failed.text
    check_result("pg_access_info", failed)


def test_roles_and_tables_filter_the_result(inventory: Database, admin_login: Any) -> None:
    inventory.sql("CREATE ROLE ann; CREATE ROLE ben; CREATE TABLE inventory.stock ()")
    inventory.sql("GRANT SELECT ON inventory.orders, inventory.stock TO ann, ben")
    admin = admin_login()

    def list_grants(**filters: Any) -> set[tuple[str, str]]:
        result = inventory.access_info(**filters, **admin)
        check_result("pg_access_info", result)
        direct = [item for item in result.privileges if item["source"] == "direct" and item["privilege"] == "SELECT"]
        return {(item["role"], item["object"]["name"]) for item in direct}

    assert list_grants() == {("ann", "orders"), ("ann", "stock"), ("ben", "orders"), ("ben", "stock")}
    assert list_grants(roles="ann") == {("ann", "orders"), ("ann", "stock")}
    assert list_grants(tables="inventory.stock") == {("ann", "stock"), ("ben", "stock")}
    assert list_grants(roles=["ben"], tables=["inventory.orders"]) == {("ben", "orders")}


def test_current_access_is_reported_even_if_the_plan_would_be_rejected(inventory: Database) -> None:
    inventory.sql("CREATE ROLE legacy LOGIN; CREATE ROLE old ROLE legacy; CREATE ROLE gone")
    inventory.sql("GRANT DELETE, SELECT ON inventory.orders TO legacy; GRANT UPDATE ON inventory.orders TO old")
    inventory.sql(f"GRANT CREATE ON DATABASE {inventory.name} TO gone")
    manifest = """
    schemas: [{name: inventory}, {name: planned}]
    roles: [{name: legacy, login: true, member_of: []}, {name: old}, {name: new}]
    grants:
      - {role: legacy, privileges: SELECT, state: absent, object: {type: table, schema: inventory, name: orders}}
      - {role: [old, new], privileges: UPDATE, object: {type: table, schema: inventory, name: orders}}
      - {role: old, privileges: UPDATE, object: {type: table, schema: inventory, name: missing}}
    retirements: [{role: gone, drop_owned: true}]
    assertions: [{only: [], may: write, object: {schema: inventory}}]
    """
    before = inventory.snapshot()
    assert inventory.reconcile(manifest).failed
    result = inventory.access_info(manifest)
    assert inventory.snapshot() == before
    assert result["changed"] is False
    assert "the manifest does not match this database" in result.warnings[0]
    statuses = {entry["privilege"]: entry["status"] for entry in find_entries(result, "legacy", "table")}
    assert statuses == {"DELETE": "undeclared", "SELECT": "absent", "UPDATE": "membership"}
    assert find_entry(result, "old", "table")["entry"] == "grants[1]"
    assert find_entry(result, "legacy", "role", "old", privilege="INHERIT")["status"] == "undeclared"
    assert find_entry(result, "gone", "database", privilege="CREATE")["status"] == "retired"
    assert "new" not in {entry["role"] for entry in result.privileges}


def test_access_info_neither_enforces_expiries_nor_terminates_sessions(inventory: Database) -> None:
    store = {"state_db": inventory.name}
    assert inventory.reconcile("roles: [{name: guest, login: true, until: '2999-01-01'}]", **store).changed
    inventory.sql("UPDATE role_reconcile.entry_expiry SET until = now(); GRANT pg_write_all_data TO guest")
    before = inventory.snapshot()
    assert not inventory.access_info(**store).failed
    guest = inventory.connect("guest", autocommit=False)
    guest.execute("LOCK TABLE role_reconcile.entry_expiry IN ACCESS EXCLUSIVE MODE")
    result = inventory.access_info(roles="guest", **store)
    assert result.privileges
    assert "were not evaluated" in result.warnings[0]
    guest.execute("SELECT 1")
    guest.rollback()
    assert inventory.snapshot() == before


def test_large_result_is_truncated_with_a_warning(db: Database) -> None:
    db.sql("DO $$BEGIN FOR i IN 1..400 LOOP EXECUTE format('CREATE ROLE r%s', i); END LOOP; END$$")
    result = db.access_info()
    assert result.truncated
    assert "incomplete" in result.warnings[0]
    assert len(json.dumps(result)) < 500_000


@UNCONNECTED
@pytest.mark.parametrize(
    ("value", "path"), [({"a": 1}, "roles"), ([["app"]], "roles[0]"), ([5], "roles[0]"), ([], "roles")]
)
def test_names_must_be_a_list_of_strings(db: Database, value: Any, path: str) -> None:
    failed = db.access_info(roles=value, login_unix_socket="/nonexistent")
    assert [problem["path"] for problem in failed.problems] == [path]


def test_unusable_privileges_are_marked_with_the_reason(db: Database) -> None:
    db.sql(
        "CREATE ROLE fine LOGIN; CREATE ROLE no_usage LOGIN; CREATE ROLE no_connect LOGIN; CREATE ROLE disabled;"
        "CREATE ROLE limited LOGIN CONNECTION LIMIT 0; CREATE ROLE team ROLE fine; CREATE SCHEMA s; CREATE TABLE s.t ();"
        "CREATE ROLE setter LOGIN NOINHERIT IN ROLE team; GRANT USAGE ON SCHEMA s TO team, no_connect, disabled, limited;"
        f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT SELECT ON s.t TO PUBLIC;"
        f"GRANT CONNECT ON DATABASE {db.name} TO fine, no_usage, limited, setter"
    )
    result = db.access_info(tables=["s.t"])
    reasons = {item["role"]: [one["reason"] for one in item["unusable"]] for item in result.privileges}
    assert reasons == {
        "PUBLIC": ["no_schema_usage"],
        "postgres": [],
        "fine": [],
        "team": [],
        "no_usage": ["no_schema_usage"],
        "no_connect": ["no_connect"],
        "disabled": ["no_login"],
        "limited": ["connection_limit"],
        "setter": ["no_schema_usage", "needs_set_role"],
    }
    (line,) = (line for line in result.summary if line.startswith("  PUBLIC"))
    assert line.endswith("SELECT  [unusable: no USAGE on schema s]")


def test_privileges_on_ancestors_are_listed_for_a_child_table(db: Database) -> None:
    db.sql(
        "CREATE ROLE ann LOGIN; CREATE SCHEMA s; CREATE SCHEMA hidden; GRANT USAGE ON SCHEMA s TO ann;"
        "CREATE TABLE s.root (a int) PARTITION BY LIST (a); CREATE TABLE s.base (a int);"
        "CREATE TABLE hidden.middle PARTITION OF s.root DEFAULT PARTITION BY LIST (a);"
        "CREATE TABLE hidden.leaf PARTITION OF hidden.middle DEFAULT; CREATE TABLE hidden.child () INHERITS (s.base);"
        "GRANT SELECT, INSERT, TRIGGER ON s.root, s.base TO ann"
    )
    result = db.access_info(tables=["hidden.leaf", "hidden.child"])
    usable = [item for item in result.privileges if item["role"] == "ann" and not item["unusable"]]
    assert {(item["parent_of"], item["object"]["name"], item["privilege"]) for item in usable} == {
        ("hidden.leaf", "root", "SELECT"),
        ("hidden.leaf", "root", "INSERT"),
        ("hidden.child", "base", "SELECT"),
    }
    assert "table s.root (includes the rows of hidden.leaf)" in result.summary


def test_cluster_is_reported_even_if_one_database_cannot_be_read(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE bi LOGIN IN ROLE team; CREATE ROLE auditor LOGIN")
    for name, table in (("billing", "cards"), ("crm", "leads"), ("locked", "cards")):
        db.sql(f"CREATE DATABASE {name} {db.cluster.template}")
        db.connect(dbname=name).execute(f"CREATE TABLE {table} (); GRANT SELECT ON {table} TO team")
    db.sql("REVOKE CONNECT ON DATABASE locked FROM PUBLIC")
    cluster: dict[str, Any] = {"databases": ["*"], "login_user": "auditor", "login_db": None}

    def list_access(result: Result) -> list[tuple[Any, ...]]:
        items = [item for item in result.privileges if item["object"]["type"] in ("role", "table", "*")]
        return [
            (item["database"], item["role"], item["object"]["name"]) for item in items if item["privilege"] != "SET"
        ]

    expected = [(None, "bi", "team"), ("billing", "bi", "cards"), ("crm", "bi", "leads")]
    partial = db.access_info(roles=["bi"], **cluster)
    assert partial.failed and "locked" in partial.summary[0], partial
    assert list_access(partial) == expected

    cluster["exclude_databases"] = ["locked"]
    complete = db.access_info(roles=["bi"], **cluster)
    assert not complete.failed and list_access(complete) == expected and "locked" in complete.summary[-1]
    check_result("pg_access_info", complete)
    by_table = db.access_info(roles=["bi", "postgres"], tables=["public.cards", "public.leads"], **cluster)
    assert [each for each in list_access(by_table) if each[1] == "bi" or not each[0]] == [
        (None, "postgres", "*"),
        *expected[1:],
    ]
    assert db.access_info(tables=["public.cards", "public.typo"], **cluster).error_code == "object_missing"

    entry = {"role": "team", "privileges": "SELECT", "object": {"type": "table", "schema": "public", "name": "cards"}}
    cluster["databases"] = {"billing": {"grants": [entry]}, "crm": {"schemas": [{"name": "public"}]}}
    compared = db.access_info(roles=["team"], tables=["public.cards", "public.leads"], **cluster)
    assert [item["status"] for item in compared.privileges] == ["declared", "undeclared"]


def test_summary_names_each_source_once(inventory: Database) -> None:
    inventory.sql(
        "CREATE ROLE ann LOGIN; CREATE ROLE backup LOGIN IN ROLE pg_read_all_data",
        "GRANT SELECT ON inventory.orders TO PUBLIC",
    )

    def list_roles(source: str) -> list[str]:
        summary = inventory.access_info(tables=["inventory.orders"]).summary
        return [line.split()[0] for line in summary if source in line]

    assert list_roles("pg_read_all_data") == ["backup"]
    # Unlike PUBLIC, these roles have USAGE on the schema.
    assert list_roles("granted to PUBLIC") == ["PUBLIC", "backup", "owner"]
    inventory.sql("GRANT USAGE ON SCHEMA inventory TO PUBLIC")
    assert list_roles("granted to PUBLIC") == ["PUBLIC"]


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("self_grant", ["set", "inherit", "set, inherit"])
@pytest.mark.parametrize("declared", [False, True])
def test_answer_lists_the_creator_of_a_role_and_its_members(
    db: Database, admin_login: AdminLogin, self_grant: str, declared: bool
) -> None:
    db.sql(
        f"CREATE ROLE keeper LOGIN CREATEROLE; ALTER ROLE keeper SET createrole_self_grant = '{self_grant}'",
        "CREATE ROLE deputy LOGIN IN ROLE keeper; CREATE ROLE idle LOGIN CREATEROLE",
    )
    db.connect("keeper").execute("CREATE ROLE stats_owner")
    db.sql(
        "CREATE TABLE salaries (); ALTER TABLE salaries OWNER TO stats_owner",
        "GRANT stats_owner TO idle WITH ADMIN TRUE, INHERIT FALSE, SET FALSE",
    )
    manifest = "memberships: [{role: stats_owner, members: [{name: keeper, admin: true}]}]" if declared else {}
    for login in (admin_login(), {"login_user": "keeper"}):
        for selection in ({"tables": "public.salaries"}, {}):
            result = db.access_info(manifest, **selection, **login)
            users = {item["role"] for item in result.privileges if item["object"]["name"] == "salaries"}
            assert users == {"stats_owner", "keeper", "deputy"}
            assert any(line.split()[0] == "keeper" for line in result.summary)
    options = {item["privilege"] for item in find_entries(result, "keeper", "role", "stats_owner")}
    assert options == {"ADMIN", *self_grant.upper().split(", ")}
