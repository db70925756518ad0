# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A playbook can act on errors, warnings and notes without reading their text."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.harness import Database, paste
from tests.support.output_files import OutputFiles
from tests.support.state_store import AdminLogin


def test_every_module_returns_findings(db: Database) -> None:
    db.sql("CREATE ROLE app LOGIN; CREATE ROLE team")
    for is_reader in (True, False):  # A revocation needs a state store.
        assert db.reconcile({"roles": [{"name": "team", "state_reader": is_reader}]}).changed
    for result in (
        db.reconcile("roles: [{name: team}]"),
        db.reconcile(databases={"*": {"roles": [{"name": "team"}], "ignore_roles": ["app"]}}, login_db=None),
        db.run_export(),
        db.access_info(roles="app"),
        db.temporary_access(group="team", member="app", state="absent"),
    ):
        assert result["findings"] == []


def test_findings_name_every_role(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    names = [f"user{number:02}" for number in range(30)]
    db.sql(*(f"CREATE ROLE {name} LOGIN" for name in names))
    manifest = {"roles": [{"name": name, "privilege_reconciliation": "additive"} for name in names]}
    result = db.reconcile(manifest, approve=True, output_dir=str(tmp_path), **admin_login(*names))
    found = [(item["severity"], item["code"], item["roles"]) for item in result.findings]
    assert found == [*(("warning", "login_lost", [name]) for name in names), ("info", "override_unneeded", names)]
    report = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    assert names[-1] in report.partition(result.findings[-1]["message"])[2].partition("<")[0]


@pytest.mark.parametrize(("approved", "severity"), [(False, "error"), (True, "info")])
def test_check_mode_returns_its_guards(db: Database, approved: bool, severity: str) -> None:
    db.sql("CREATE ROLE app LOGIN; CREATE SCHEMA s; CREATE TABLE s.t ()")
    db.sql("GRANT USAGE ON SCHEMA s TO app; GRANT SELECT ON s.t TO app")
    digests = [db.reconcile("schemas: [{name: s}]", check=True).plan_digest] if approved else []
    result = db.reconcile("schemas: [{name: s}]", check=True, plan={}, pg_access_approve=digests)
    assert result.stopped_by_guard != approved
    assert not result.failed
    assert {(item["severity"], *item["roles"]) for item in result.find_findings("unsafe_plan")} == {(severity, "app")}


@pytest.mark.parametrize("check", [True, False])
def test_remedy_grants_the_missing_privileges(db: Database, check: bool) -> None:
    db.sql('CREATE ROLE "a; or\tb"; CREATE SCHEMA s AUTHORIZATION "a; or\tb"')
    admin = db.create_admin()
    manifest = "{roles: [{name: app}], grants: [{role: app, privileges: USAGE, object: {type: schema, name: s}}]}"
    result = db.reconcile(manifest, check=check, **admin)
    (finding,) = result.find_findings("insufficient_privilege")
    assert finding["severity"] == "error"
    paste(db, result)
    assert db.converge(manifest, **admin).changed


def test_problems_in_one_warning_are_numbered(db: Database) -> None:
    roles = [{"name": "root", "superuser": True}, {"name": "standby", "replication": True}]
    (denied,) = db.reconcile({"roles": roles}, check=True, **db.create_admin()).find_findings("apply_would_fail")
    assert "(1) roles[0]" in denied["message"] and "(2) roles[1]" in denied["message"]

    tables = [{"type": "table", "schema": "public", "name": name} for name in ("missing", "absent")]
    grants = [{"role": "adm", "privileges": "SELECT", "object": table} for table in tables]
    plan = db.reconcile({}, check=True, databases={db.name: {"grants": grants}, "postgres": {}})
    (unplanned,) = plan.find_findings("database_unplanned")
    assert "(1) " in unplanned["message"] and "(2) " in unplanned["message"]
