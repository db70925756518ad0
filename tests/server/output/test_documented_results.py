# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that the module returns exactly the keys that its documentation lists."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.return_values import ANSIBLE_KEYS, check_documented, read_documentation

pytestmark = pytest.mark.smoke

SUCCESS = {
    "needs_attention",
    "stopped_by_guard",
    "changed",
    "has_drift",
    "sql",
    "suppressed_revokes",
    "suppressed_revoke_count",
    "missing_databases",
    "skipped_changes",
    "summary",
    "plan_digest",
}
SUCCESS |= {
    "counts",
    "state_changes",
    "state_store",
    "access_changes",
    "findings",
    "temporary_access",
    "next_expiry",
    "scope",
    "server",
    "diff",
    "ansible_facts",
}

MANIFEST = """
schemas: [{name: s, owner: app_owner}]
roles:
  - {name: app_owner}
  - {name: new_owner}
  - {name: pgloader_pg, login: true, privilege_reconciliation: additive}
default_privileges:
  - {owner: app_owner, schema: s, grant: [{role: new_owner, privileges: [SELECT], on_type: table}]}
"""


@pytest.fixture(scope="module")
def documented() -> Mapping[str, Any]:
    return read_documentation("pg_role_reconcile")


@pytest.fixture
def brownfield(db: Database) -> Database:
    db.sql(
        "CREATE ROLE app_owner; CREATE ROLE pgloader_pg LOGIN; CREATE ROLE other; CREATE SCHEMA s",
        "CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO pgloader_pg, other; GRANT UPDATE (a) ON s.t TO other",
        "ALTER DEFAULT PRIVILEGES FOR ROLE app_owner IN SCHEMA s GRANT SELECT ON TABLES TO pgloader_pg",
    )
    return db


def test_every_key_of_a_success_is_documented(brownfield: Database, documented: Mapping[str, Any]) -> None:
    result = brownfield.reconcile(MANIFEST, reconciliation_mode="adopt", diff=True)
    raw = {name: value for name, value in result.items() if name not in ANSIBLE_KEYS}
    assert raw.keys() == SUCCESS
    assert raw["suppressed_revokes"] and raw["skipped_changes"] and raw["diff"]
    check_documented(raw, documented)
    facts = raw["ansible_facts"]["pg_role_reconcile"]
    description = " ".join(documented["ansible_facts"]["contains"]["pg_role_reconcile"]["description"])
    assert all(f"V({name})" in description for name in facts)


def test_every_key_of_a_failure_is_documented(brownfield: Database, documented: Mapping[str, Any]) -> None:
    returned: set[str] = set()
    brownfield.sql("CREATE ROLE weak LOGIN")
    brownfield.add_event_trigger("RAISE 'no new schemas'", "CREATE SCHEMA")
    attempts: list[tuple[str, dict[str, Any]]] = [
        ("roles: [{name: 7}]", {}),
        ("roles: [{name: fresh}]", {"login_user": "weak"}),
        ("schemas: [{name: frozen}]", {}),
        (
            "schemas: [{name: s}]\ngrants: [{role: pg_monitor, privileges: [SELECT], object: {type: table, schema: s, name: nope}}]",
            {},
        ),
    ]
    for manifest, options in attempts:
        result = brownfield.reconcile(manifest, **options)
        raw = {name: value for name, value in result.items() if name not in ANSIBLE_KEYS}
        assert result.failed
        check_documented(raw, documented)
        returned |= raw.keys()
    assert {"error_code", "findings", "sql", "changed", "sqlstate", "planned_sql"} <= returned


def test_facts_repeat_the_result_unless_disabled(db: Database) -> None:
    result = db.reconcile("roles: [{name: r}]")
    facts = result.ansible_facts["pg_role_reconcile"]
    assert set(facts) == {"changed", "sql", "suppressed_revokes", "suppressed_revoke_count", "missing_databases"}
    assert "ansible_facts" not in db.reconcile("roles: [{name: r}]", facts=False)


@pytest.mark.each_version
def test_result_describes_the_server(db: Database) -> None:
    server = db.reconcile("roles: [{name: r}]", check=True).server
    assert server["database"] == db.name
    assert server["in_recovery"] is False
    assert str(server["version"]).startswith(str(db.version))
    assert str(server["system_identifier"]) == str(db.value("SELECT system_identifier FROM pg_control_system()"))
