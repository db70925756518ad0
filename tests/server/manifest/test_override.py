# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Let a legacy login keep its manual grants (`privilege_reconciliation: additive`) while other roles are reconciled.

The tests cover all three modes, with and without the override, and with and without `external`.
"""

from __future__ import annotations

import re
from typing import Any

import pytest
import yaml

from tests.support.closing import apply_despite_public
from tests.support.harness import UNCONNECTED, Database, list_kept, refuse_kept

SETUP = (
    "CREATE ROLE app_owner; CREATE ROLE pgloader_pg LOGIN CONNECTION LIMIT 9; CREATE ROLE batch LOGIN; CREATE ROLE ro",
    "CREATE SCHEMA inventory AUTHORIZATION app_owner",
    """SET ROLE app_owner;
    CREATE TABLE inventory.items (id int GENERATED ALWAYS AS IDENTITY, name text);
    CREATE TABLE inventory.stock (id int); CREATE VIEW inventory.low AS SELECT 1 AS a;
    CREATE FUNCTION inventory.f(int) RETURNS int LANGUAGE sql AS 'SELECT 1';
    GRANT USAGE, CREATE ON SCHEMA inventory TO pgloader_pg;
    GRANT SELECT, INSERT, UPDATE ON inventory.items TO pgloader_pg;
    GRANT SELECT ON inventory.stock TO pgloader_pg; GRANT SELECT ON inventory.low TO pgloader_pg;
    GRANT USAGE ON SEQUENCE inventory.items_id_seq TO pgloader_pg; GRANT EXECUTE ON FUNCTION inventory.f(int) TO pgloader_pg;
    GRANT SELECT, DELETE ON inventory.stock TO batch; GRANT USAGE ON SCHEMA inventory TO batch;
    RESET ROLE""",
    "ALTER DEFAULT PRIVILEGES FOR ROLE app_owner IN SCHEMA inventory GRANT SELECT, INSERT ON TABLES TO pgloader_pg",
    "ALTER DEFAULT PRIVILEGES FOR ROLE app_owner IN SCHEMA inventory GRANT SELECT ON TABLES TO batch",
)

#: The privileges that pgloader_pg keeps, as manifest entries.
BACKLOG: list[dict[str, Any]] = [
    {"role": "pgloader_pg", "privileges": ["CREATE"], "object": {"type": "schema", "name": "inventory"}},
    {"role": "pgloader_pg", "privileges": ["INSERT", "UPDATE"],
     "object": {"type": "table", "schema": "inventory", "name": "items"}},
    {"role": "pgloader_pg", "privileges": ["SELECT"],
     "object": {"type": "table", "schema": "inventory", "name": ["low", "stock"]}},
    {"role": "pgloader_pg", "privileges": ["USAGE"],
     "object": {"type": "sequence", "schema": "inventory", "name": "items_id_seq"}},
    {"role": "pgloader_pg", "privileges": ["EXECUTE"],
     "object": {"type": "function", "schema": "inventory", "name": "f(integer)"}},
    {"owner": "app_owner", "schema": "inventory",
     "grant": [{"role": "pgloader_pg", "privileges": ["SELECT", "INSERT"], "on_type": "table"}]},
]  # fmt: skip
COUNT = 9

MANIFEST = """
profiles: {editor: {grants: [{privileges: [SELECT, INSERT], object: {type: table, name: "*"}}]}}
schemas: [{name: inventory, owner: app_owner, creators: app_owner, profiles: editor}]
roles:
  - {name: app_owner}
  - {name: batch, login: true}
  - {name: ro}
  - {name: pgloader_pg, ROLE}
memberships:
  - {role: inventory_editor, members: pgloader_pg}
grants:
  - {role: pgloader_pg, privileges: [SELECT, DELETE], object: {type: table, schema: inventory, name: items}}
  - {role: batch, privileges: SELECT, object: {type: table, schema: inventory, name: stock}}
"""


def format_manifest(external: bool, override: bool) -> str:
    fields = ["external: true" if external else "login: true, connection_limit: 9"]
    if override:
        fields.append("privilege_reconciliation: additive")
    return MANIFEST.replace("ROLE", ", ".join(fields))


def list_privileges(db: Database, role: str) -> set[str]:
    """Return all privileges that the role was granted directly."""
    entry = re.compile(rf"(?:^|[{{,]){role}=([a-zA-Z*]+)/")
    return {f"{key} {match}" for key, value in db.snapshot().items() for match in entry.findall(value.split(" ")[-1])}


@pytest.fixture
def brownfield(db: Database) -> Database:
    db.sql(*SETUP)
    return db


@pytest.mark.parametrize("external", [True, False], ids=["external", "managed"])
@pytest.mark.parametrize("mode", ["authoritative", "adopt"])
def test_legacy_grants_are_revoked_without_the_override(brownfield: Database, mode: str, external: bool) -> None:
    db = brownfield
    result = db.converge(format_manifest(external, override=False), reconciliation_mode=mode)
    assert result.suppressed_revokes == []
    assert result.suppressed_revoke_count == 0
    assert list_privileges(db, "pgloader_pg") == {
        "schema inventory U",
        "relation inventory.items rd",
    }
    assert db.members("inventory_editor") == {"pgloader_pg"}


@pytest.mark.slow
@pytest.mark.parametrize("external", [True, False], ids=["external", "managed"])
@pytest.mark.parametrize("mode", ["authoritative", "adopt"])
def test_override_keeps_and_counts_legacy_grants(brownfield: Database, mode: str, external: bool) -> None:
    db = brownfield
    before = list_privileges(db, "pgloader_pg")
    result = db.converge(format_manifest(external, override=True), reconciliation_mode=mode)
    # Undeclared privileges are kept. Declared privileges and memberships are reconciled.
    assert list_privileges(db, "pgloader_pg") == (before - {"relation inventory.items arw"}) | {
        "relation inventory.items arwd"
    }
    assert db.members("inventory_editor") == {"pgloader_pg"}
    assert not [statement for statement in result.find_statements("REVOKE") if "pgloader_pg" in statement]
    # Other roles are reconciled in the same run.
    assert list_privileges(db, "batch") == {"schema inventory U", "relation inventory.stock r"}
    # Every part of the result reports the suppressed revokes.
    assert result.suppressed_revokes == BACKLOG
    assert result.suppressed_revoke_count == COUNT
    assert result.counts["suppressed_revokes"] == {"pgloader_pg": COUNT}
    facts = result.ansible_facts["pg_role_reconcile"]
    assert facts["suppressed_revoke_count"] == COUNT
    assert f"  = pgloader_pg keeps {COUNT} undeclared privileges (listed with --diff)" in result.summary
    assert db.attribute("pgloader_pg", "rolconnlimit") == 9
    # They are listed even if nothing changes.
    again = db.changes_nothing(format_manifest(external, override=True), reconciliation_mode=mode)
    assert again.suppressed_revokes == result.suppressed_revokes
    assert again.changed is False


@pytest.mark.parametrize("override", [True, False], ids=["override", "no override"])
def test_additive_mode_does_not_count_kept_grants(brownfield: Database, override: bool) -> None:
    db = brownfield
    before = {role: list_privileges(db, role) for role in ("pgloader_pg", "batch")}
    result = db.converge(format_manifest(external=True, override=override), reconciliation_mode="additive")
    assert not result.find_statements("REVOKE")
    assert result.suppressed_revokes == []
    assert result.suppressed_revoke_count == 0
    assert before["batch"] <= list_privileges(db, "batch")
    assert "relation inventory.items arwd" in list_privileges(db, "pgloader_pg")
    skipped = {change["role"] for change in result.find_skipped(reason="mode")}
    assert {"pgloader_pg", "batch"} <= skipped


def test_override_suppresses_only_revokes_of_undeclared_privileges(brownfield: Database) -> None:
    """The override never affects grants."""
    db = brownfield
    kept = db.reconcile(format_manifest(external=True, override=True), check=True)
    strict = db.reconcile(format_manifest(external=True, override=False), check=True)
    assert [s for s in kept.sql if "REVOKE" not in s] == [s for s in strict.sql if "REVOKE" not in s]
    assert strict.counts["grants"]["granted"] == kept.counts["grants"]["granted"]
    revoked = sum(result.counts[key]["revoked"] for result in (strict,) for key in ("grants", "default_privileges"))
    remaining = sum(result.counts[key]["revoked"] for result in (kept,) for key in ("grants", "default_privileges"))
    assert revoked - remaining == COUNT
    # The reported entries can be pasted into the manifest, where state: absent revokes the remaining privileges.
    manifest = yaml.safe_load(format_manifest(external=True, override=True))
    refused = refuse_kept(kept)
    result = apply_despite_public(db, {**manifest, **refused, "grants": [*manifest["grants"], *refused["grants"]]})
    assert result.suppressed_revoke_count == 0
    db.changes_nothing(format_manifest(external=True, override=False))


def test_suppressed_revokes_take_one_line_of_the_summary(brownfield: Database) -> None:
    manifest = format_manifest(external=True, override=True)
    for check in (True, False, True):
        result = brownfield.reconcile(manifest, check=check, diff=True)
        assert f"  = pgloader_pg keeps {COUNT} undeclared privileges (listed with --diff)" in result.summary
    (diff,) = result.diff
    assert diff["before"] == diff["after"]
    assert "role: pgloader_pg" in diff["suppressed"]


def test_declaring_legacy_grants_reduces_the_count(brownfield: Database) -> None:
    db = brownfield
    step = format_manifest(external=True, override=True)
    db.converge(step)
    counts = [db.reconcile(step, check=True).suppressed_revoke_count]
    for grant in (
        "  - {role: pgloader_pg, privileges: [CREATE], object: {type: schema, name: inventory}}\n",
        "  - {role: pgloader_pg, privileges: [SELECT, INSERT, UPDATE], object: {type: base_table, schema: inventory, name: '*'}}\n",
        "  - {role: pgloader_pg, privileges: [SELECT], object: {type: view, schema: inventory, name: low}}\n",
        "  - {role: pgloader_pg, privileges: [USAGE], object: {type: sequence, schema: inventory, name: '*'}}\n",
        "  - {role: pgloader_pg, privileges: [EXECUTE], object: {type: function, schema: inventory, name: f}}\n",
    ):
        step += grant
        result = db.converge(step)
        counts.append(result.suppressed_revoke_count)
        assert result.find_findings("override_unneeded") == []
    assert counts == [9, 8, 5, 4, 3, 2]
    # An explicit state: absent applies despite the override.
    step += (
        "default_privileges:\n  - {owner: app_owner, schema: inventory, grant: [{role: pgloader_pg,"
        " privileges: [SELECT, INSERT], on_type: table, state: absent}]}\n"
    )
    result = db.converge(step)
    assert result.suppressed_revoke_count == 0
    assert ("app_owner", "inventory", "r") in db.defaults()
    assert not [entry for entry in db.defaults()["app_owner", "inventory", "r"] if entry.startswith("pgloader_pg=")]
    # Once the count is zero, the override can be removed.
    again = db.changes_nothing(step)
    assert [text for text in again.summary if "pgloader_pg" in text and "privilege_reconciliation" in text]


def test_absent_entry_applies_despite_the_override(brownfield: Database) -> None:
    db = brownfield
    absent = "  - {role: pgloader_pg, privileges: [INSERT], object: {type: table, schema: inventory, name: items}, state: absent}\n"
    result = db.converge(format_manifest(external=True, override=True) + absent)
    assert "relation inventory.items rwd" in list_privileges(db, "pgloader_pg")
    assert result.suppressed_revoke_count == COUNT - 1


def test_default_privileges_for_others_are_reconciled(brownfield: Database) -> None:
    db = brownfield
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE pgloader_pg IN SCHEMA inventory GRANT SELECT ON TABLES TO batch, ro")
    extra = (
        "default_privileges: [{owner: pgloader_pg, schema: inventory,"
        " grant: [{role: ro, privileges: [SELECT], on_type: table}]}]\n"
    )
    db.converge(format_manifest(external=True, override=True) + extra)
    assert db.defaults()["pgloader_pg", "inventory", "r"] == {"ro=r/pgloader_pg"}


def test_memberships_are_reconciled_despite_the_override(brownfield: Database) -> None:
    db = brownfield
    db.sql("GRANT ro TO pgloader_pg; GRANT pgloader_pg TO batch")
    db.converge(format_manifest(external=False, override=True))
    # Both are managed groups without declared members.
    assert db.members("ro") == set()
    assert db.members("pgloader_pg") == set()


def test_several_roles_share_one_line(brownfield: Database) -> None:
    db = brownfield
    text = format_manifest(external=True, override=True).replace(
        "{name: batch, login: true}", "{name: batch, external: true, privilege_reconciliation: additive}"
    )
    result = db.converge(text)
    # batch keeps DELETE on a table and a default SELECT.
    assert result.counts["suppressed_revokes"] == {"batch": 2, "pgloader_pg": COUNT}
    line = "  = pgloader_pg keeps 9 undeclared privileges, batch keeps 2 undeclared privileges (listed with --diff)"
    assert line in result.summary


def test_wildcard_for_a_legacy_login_needs_one_run(brownfield: Database) -> None:
    db = brownfield
    wildcard = "  - {role: pgloader_pg, privileges: [SELECT], object: {type: table, schema: inventory, name: '*'}}\n"
    result = db.converge(format_manifest(external=True, override=True) + wildcard)
    # The wildcard covers SELECT on another table, on the view and on future tables.
    assert result.suppressed_revoke_count == COUNT - 3
    db.sql("SET ROLE app_owner; CREATE TABLE inventory.more (a int); RESET ROLE")
    db.changes_nothing(format_manifest(external=True, override=True) + wildcard)


def test_kept_privilege_with_grant_option_is_counted_once(brownfield: Database) -> None:
    db = brownfield
    db.sql("SET ROLE app_owner; GRANT DELETE ON inventory.stock TO pgloader_pg WITH GRANT OPTION; RESET ROLE")
    result = db.converge(format_manifest(external=True, override=True))
    assert result.suppressed_revoke_count == COUNT + 1
    assert {kept[3:] for kept in list_kept(result) if kept.option} == {("stock", "DELETE", None, True, None)}
    # Pasting the entry into the manifest therefore changes nothing.
    manifest = yaml.safe_load(format_manifest(external=True, override=True))
    manifest["grants"] += [line for line in result.suppressed_revokes if "object" in line]
    assert db.changes_nothing(manifest).suppressed_revoke_count == 2


@UNCONNECTED
@pytest.mark.parametrize("value", ["authoritative", "adopt", "unmanaged", "", True])
def test_override_accepts_only_additive(db: Database, value: object) -> None:
    role = {"name": "r", "privilege_reconciliation": value}
    db.rejects({"roles": [role]}, "roles[0].privilege_reconciliation")


def test_retired_role_cannot_have_the_override(db: Database) -> None:
    db.fails(
        "roles: [{name: r, privilege_reconciliation: additive}]\nretirements: [{role: r}]",
        ("manifest_invalid", "not_supported"),
    )


@pytest.mark.parametrize("cluster_task", [False, True])
def test_override_is_called_unneeded_only_in_the_managed_schemas(db: Database, cluster_task: bool) -> None:
    db.sql("CREATE ROLE legacy; CREATE SCHEMA inventory; CREATE SCHEMA orders; GRANT USAGE ON SCHEMA orders TO legacy")
    shared = {"roles": [{"name": "legacy", "privilege_reconciliation": "additive"}]}
    own = {"schemas": [{"name": "inventory"}]}
    options: dict[str, Any] = {"databases": {db.name: own, "postgres": {}}} if cluster_task else own
    (note,) = db.reconcile(shared, **options).find_findings("override_unneeded")
    assert note["roles"] == ["legacy"] and "in the managed schemas" in note["message"]

    own["schemas"].append({"name": "orders"})
    result = db.reconcile(shared, **options)
    assert (result.suppressed_revoke_count, result.find_findings("override_unneeded")) == (1, [])
