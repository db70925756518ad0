# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that an apply whose plan is refused still rotates passwords, and that check mode says so."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import make_plans

from tests.support.harness import Database, Result
from tests.support.output_files import OutputFiles
from tests.support.passwords import AdminLogin, K
from tests.support.playbooks import play

OLD, NEW = "Alder-kiosk-3318", "Birch-quay-7741"
APP = {"name": "app", "login": True, "managed_password": True}
NEWCOMER = {"name": "newcomer", "login": True}
ROTATION = ["ALTER ROLE \"app\" PASSWORD '********'"]
EVENTS = {"type": "table", "schema": "s", "name": "event"}
READS = {"role": "bi", "privileges": "SELECT", "object": EVENTS, "columns": ["id", "note"]}


class Shop:
    """A database whose manifest is applied, with the password ``OLD`` for ``app``."""

    def __init__(self, db: Database, admin: dict[str, Any], *, cluster: bool) -> None:
        self.db = db
        self.cluster = cluster
        self.options = {**admin, **K} if admin else {}
        owner = admin.get("login_user", "postgres")
        db.sql(f"CREATE SCHEMA s AUTHORIZATION {owner}; CREATE TABLE s.event (id int, note text)")
        db.sql(f"ALTER TABLE s.event OWNER TO {owner}")
        first = self.run(passwords={"app": OLD})
        assert not first.failed, first

    def run(self, *roles: dict[str, Any], own: dict[str, Any] | None = None, **options: Any) -> Result:
        """Run with the password ``NEW``, further or changed ``roles``, and other sections for the database."""
        entries = {role["name"]: role for role in (APP, {"name": "bi", "login": True}, *roles)}
        manifest: dict[str, Any] = {"roles": list(entries.values())}
        sections = {"schemas": [{"name": "s"}], "grants": [READS], **(own or {})}
        options = {"passwords": {"app": NEW}, **self.options, **options}
        if not self.cluster:
            return self.db.reconcile({**manifest, **sections}, **options)
        databases = {f"{self.db.name}*": sections, **options.pop("databases", {})}
        return self.db.reconcile(manifest, databases=databases, login_db="postgres", **options)

    def assert_rotates(self, cause: str, *roles: dict[str, Any], **options: Any) -> Result:
        """Check that check mode announces the rotation, and that the apply fails after doing only that."""
        before = self.db.snapshot()
        check = self.run(*roles, check=True, **options)
        assert [item["roles"] for item in check.find_findings("rotation_proceeds")] == [["app"]], check
        assert self.db.snapshot() == before

        result = self.run(*roles, **options)
        assert (result.failed, result.changed, result.sql, result.cause) == (True, True, ROTATION, cause), result
        assert result.error_code == (cause if cause in ("unsafe_plan", "plan_too_large") else "partially_applied")
        assert result.msg.endswith("Note: Before this error, the password of app was set.")
        assert NEW not in json.dumps([check, result])
        assert self.db.logs_in("app", NEW)

        again = self.run(*roles, **options)
        assert (again.error_code, again.changed) == (cause, False), again
        return result

    def assert_waits(self, code: str, *roles: dict[str, Any], **options: Any) -> None:
        """Check that check mode announces no rotation, and that the apply fails without a change."""
        before = self.db.snapshot()
        assert not self.run(*roles, check=True, **options).find_findings("rotation_proceeds")
        result = self.run(*roles, **options)
        assert (result.error_code, result.changed) == (code, False), result
        assert self.db.snapshot() == before


#: For the tests in which one database takes another path than several, so that CI runs both.
BOTH = pytest.mark.parametrize("shop", ["database", "cluster"], indirect=True)


@pytest.fixture(params=[pytest.param("database", marks=pytest.mark.slow(ci=False)), "cluster"])
def shop(request: pytest.FixtureRequest, db: Database, admin_login: AdminLogin) -> Shop:
    return Shop(db, admin_login(), cluster=request.param == "cluster")


def _approve(check: Result) -> dict[str, Any]:
    return {plan["database"]: plan for plan in make_plans(check)}


@pytest.mark.smoke
@BOTH
def test_missing_approval_does_not_delay_a_rotation(shop: Shop) -> None:
    result = shop.assert_rotates("not_approved", NEWCOMER, plan={}, passwords={"app": NEW, "newcomer": OLD})
    assert not shop.db.query("SELECT FROM pg_roles WHERE rolname = 'newcomer'")
    assert [item["roles"] for item in result.state_changes] == ([["app"]] if shop.options else [])


def test_rotation_despite_a_stale_plan_leaves_that_plan_valid(shop: Shop) -> None:
    own = {"grants": [READS, {"role": "newcomer", "privileges": "SELECT", "object": EVENTS}]}
    plan = _approve(shop.run(NEWCOMER, own=own, check=True))
    shop.assert_rotates("not_approved", NEWCOMER, {"name": "unreviewed"}, own=own, plan=plan)
    applied = shop.run(NEWCOMER, own=own, plan=plan)
    assert not applied.failed, applied
    assert ROTATION[0] not in applied.sql


def test_guard_does_not_delay_a_rotation_and_can_still_be_approved(shop: Shop) -> None:
    digest = shop.run({"name": "bi"}, check=True).plan_digest
    shop.assert_rotates("unsafe_plan", {"name": "bi"})
    assert not shop.run({"name": "bi"}, pg_access_approve=[digest]).failed


def test_limit_does_not_delay_a_rotation(shop: Shop) -> None:
    shop.db.sql("GRANT TRUNCATE, DELETE ON s.event TO bi")
    own = {"grants": [READS, {"role": "bi", "privileges": ["TRUNCATE", "DELETE"], "object": EVENTS, "state": "absent"}]}
    shop.assert_rotates("plan_too_large", own=own, max_revokes=1)


@BOTH
def test_dropped_column_does_not_delay_a_rotation(shop: Shop) -> None:
    shop.db.sql("ALTER TABLE s.event DROP COLUMN note")
    shop.assert_rotates("unsafe_plan" if shop.cluster else "object_missing")


@BOTH
def test_dropped_argument_type_does_not_delay_a_rotation(shop: Shop) -> None:
    routine = {"type": "function", "schema": "s", "name": "f(s.gone)"}
    own = {"grants": [READS, {"role": "bi", "privileges": "EXECUTE", "object": routine}]}
    shop.assert_rotates("unsafe_plan" if shop.cluster else "object_missing", own=own)


def test_missing_role_does_not_delay_a_rotation(shop: Shop) -> None:
    shop.assert_rotates("object_missing", {"name": "bi", "login": True, "member_of": "gone"})


def test_failed_assertion_does_not_delay_a_rotation(shop: Shop) -> None:
    own = {
        "grants": [READS, {"role": "bi", "privileges": "DELETE", "object": EVENTS}],
        "assertions": [{"role": "bi", "may_not": "write", "object": EVENTS}],
    }
    shop.assert_rotates("assertion_failed", own=own)


def test_opened_access_does_not_delay_a_rotation(shop: Shop) -> None:
    deletes = {"privileges": "DELETE", "object": EVENTS}
    own = {"grants": [READS, {"role": "PUBLIC", **deletes}, {"role": "bi", "state": "absent", **deletes}]}
    shop.assert_rotates("access_open", own=own)


def test_missing_database_does_not_delay_a_rotation(db: Database, admin_login: AdminLogin) -> None:
    Shop(db, admin_login(), cluster=True).assert_rotates("connection_failed", databases={"gone": {}})


@pytest.mark.versions(min=16)
def test_login_that_the_admin_cannot_alter_does_not_delay_the_others(db: Database) -> None:
    shop = Shop(db, db.create_admin(), cluster=False)
    db.sql("CREATE ROLE foreigner LOGIN")
    foreigner = {"name": "foreigner", "login": True}
    shop.assert_rotates("insufficient_privilege", foreigner, passwords={"app": NEW, "foreigner": OLD})


def test_only_existing_logins_that_need_no_approval_are_rotated(shop: Shop) -> None:
    db = shop.db
    assert not shop.run({"name": "team"}, {"name": "visitor", "login": True}, passwords={"app": OLD}).failed
    roles = [
        {**APP, "connection_limit": 5},
        {"name": "bi", "login": True, "managed_password": True},
        {"name": "team", "login": True},
        {"name": "visitor", "login": True, "until": "2020-01-31"},
    ]
    shop.assert_rotates("not_approved", *roles, plan={}, passwords={role["name"]: NEW for role in roles})
    assert [db.verifier(name) for name in ("bi", "team", "visitor")] == [None] * 3
    assert db.attribute("app", "rolconnlimit") == -1


@pytest.mark.parametrize(
    ("code", "options"),
    [
        ("wrong_cluster", {"expected_system_identifier": "1"}),
        ("not_approved", {"plan": {}, "update_password": "on_create"}),
        ("not_approved", {"plan": {}, "reconciliation_mode": "additive"}),
    ],
    ids=["wrong cluster", "on_create", "additive"],
)
def test_options_can_rule_out_a_rotation(shop: Shop, code: str, options: dict[str, Any]) -> None:
    shop.assert_waits(code, NEWCOMER, **options)


def test_plan_for_another_cluster_rules_out_a_rotation(shop: Shop) -> None:
    (saved,) = make_plans(shop.run(NEWCOMER, check=True))
    elsewhere = {**saved, "system_identifier": "1", "digest": "sha256:" + "0" * 64}
    result = shop.run(NEWCOMER, plan={saved["database"]: elsewhere})
    assert result.error_code == "not_approved"
    assert "is for another cluster" in result.find_findings("rotation_delayed")[0]["message"]
    assert shop.db.logs_in("app", OLD)


@BOTH
@pytest.mark.parametrize("option", ["plan", "pg_access_approve"])
def test_digest_permits_a_rotation_only_if_it_identifies_the_cluster(shop: Shop, option: str) -> None:
    def approve(digest: str) -> dict[str, Any]:
        return {option: digest if option == "plan" else [digest]}

    guarded = {"name": "bi"}
    foreign = approve("sha256:" + "0" * 64)
    result = shop.run(guarded, **foreign)
    assert (result.failed, result.changed) == (True, False), result
    assert "expected_system_identifier" in result.find_findings("rotation_delayed")[0]["message"]
    assert shop.db.logs_in("app", OLD)

    check = shop.run(guarded, check=True)
    identified = shop.run(guarded, expected_system_identifier=check["server"]["system_identifier"], **foreign)
    assert (identified.failed, identified.sql) == (True, ROTATION), identified
    matching = shop.run(guarded, passwords={"app": OLD}, **approve(check.plan_digest))
    assert matching.failed == (option == "plan") and shop.db.logs_in("app", OLD), matching


@BOTH
def test_invalid_manifest_rules_out_a_rotation(shop: Shop) -> None:
    """Only the server finds these errors."""
    shop.assert_waits("manifest_invalid", {**APP, "config": {"work_mem": "plenty"}})
    expiring = {"name": "bi", "login": True, "until": "2099-01-31"}
    own = {"grants": [{**READS, "with_grant_option": True}]}
    shop.assert_waits("unsafe_plan" if shop.cluster else "manifest_invalid", expiring, own=own)
    if shop.cluster:
        shop.assert_waits("connection_failed", expiring, own=own, databases={"gone": {}})


def test_rotation_does_not_create_the_store(db: Database, admin_login: AdminLogin) -> None:
    db.sql(f"CREATE ROLE app LOGIN PASSWORD '{OLD}'")
    manifest = {"roles": [{"name": "app", "login": True}, NEWCOMER]}
    db.fails(manifest, "not_approved", passwords={"app": NEW}, plan={}, **K, **admin_login("app"))


def test_refused_run_keeps_the_password_that_it_connects_with(db: Database) -> None:
    db.sql(f"CREATE ROLE chief LOGIN SUPERUSER PASSWORD '{OLD}'; CREATE ROLE app LOGIN")
    manifest = {"roles": [{"name": "chief", "login": True, "superuser": True}, {"name": "app"}, NEWCOMER]}
    login = {"login_unix_socket": None, "login_host": "127.0.0.1", "login_user": "chief", "login_password": OLD}
    result = db.reconcile(manifest, passwords={"chief": NEW, "app": NEW}, plan={}, **login)
    assert result.sql == ROTATION, result
    assert db.logs_in("chief", OLD)


def test_rotation_that_fails_is_a_warning_beside_the_refusal(db: Database) -> None:
    shop = Shop(db, {}, cluster=False)
    blocker = db.connect()
    with blocker.transaction(force_rollback=True):
        blocker.execute("ALTER ROLE app CONNECTION LIMIT 5")
        result = shop.run(NEWCOMER, plan={})
    assert (result.error_code, result.changed) == ("not_approved", False), result
    assert result.find_findings("rotation_delayed"), result


def test_check_mode_is_silent_if_the_apply_would_succeed(shop: Shop) -> None:
    assert not shop.run(NEWCOMER, check=True).warnings
    assert not shop.run(plan={}, check=True).warnings


def test_trial_apply_announces_the_rotation_without_making_it(shop: Shop) -> None:
    assert shop.run(NEWCOMER, plan={}, check=True, trial_apply=True).find_findings("rotation_proceeds")
    assert shop.db.logs_in("app", OLD)


def test_login_whose_recorded_expiry_is_due_is_not_rotated(shop: Shop) -> None:
    visitor = {"name": "visitor", "login": True, "until": "2099-01-31"}
    assert not shop.run(visitor, passwords={"app": OLD, "visitor": OLD}).failed
    shop.db.connect(dbname="postgres").execute("UPDATE role_reconcile.entry_expiry SET until = '2020-01-01'")
    options: dict[str, Any] = {"plan": {}, "passwords": {"app": NEW, "visitor": NEW}}
    (announced,) = shop.run(visitor, check=True, **options).find_findings("rotation_proceeds")
    assert announced["roles"] == ["app"]
    result = shop.run(visitor, **options)
    assert result.sql == ['ALTER ROLE "visitor" NOLOGIN /* terminates its sessions */', *ROTATION], result
    assert result.msg.endswith("were applied, and the password of app was set.")


@pytest.mark.parametrize("local", [True, False], ids=["worker", "module"])
def test_rotation_is_reported_and_leaves_no_undo_script(shop: Shop, output: OutputFiles, local: bool) -> None:
    result = shop.run(NEWCOMER, plan={}, output_dir=output.output_dir, local=local)
    assert (result.changed, result.sql, result.cause) == (True, ROTATION, "not_approved"), result
    assert not list(Path(output.output_dir).rglob("*undo*"))


def test_bundled_playbook_rotates_and_keeps_the_saved_plan(db: Database, tmp_path: Path) -> None:
    db.sql(f"CREATE ROLE app LOGIN PASSWORD '{OLD}'")
    variables = {"login_db": db.name, "manifest": "access.yml", "plan": "access.plan", "passwords": {"app": NEW}}
    playbook = [{"ansible.builtin.import_playbook": "pg_access.reconcile.apply", "vars": variables}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(playbook), encoding="utf-8")
    manifest = tmp_path / "access.yml"
    reviewed = "roles: [{name: app, login: true}, {name: reviewed}]"
    manifest.write_text(reviewed, encoding="utf-8")
    assert "would still set the password of app" in play(db, tmp_path, "site.yml", "--check").output

    manifest.write_text(reviewed.replace("reviewed", "unreviewed"), encoding="utf-8")
    refused = play(db, tmp_path, "site.yml")
    assert refused.status != 0 and "is stale" in refused.output and "the password of app was set" in refused.output
    assert NEW not in refused.output and db.logs_in("app", NEW)

    manifest.write_text(reviewed, encoding="utf-8")
    assert play(db, tmp_path, "site.yml").status == 0


def test_apply_without_passwords_names_the_logins_that_it_skips(db: Database) -> None:
    manifest = {"roles": [{"name": "kiosk", "login": True, "managed_password": True}, {"name": "app", "login": True}]}
    for options, expected in (
        ({"passwords": {"kiosk": "first-Zp19dmt7"}}, []),
        ({"check": True}, []),
        ({}, [["kiosk"]]),
    ):
        findings = db.reconcile(manifest, **options).findings
        assert [each["roles"] for each in findings if each["code"] == "passwords_skipped"] == expected


def test_rotation_keeps_the_members_of_a_login(db: Database, admin_login: AdminLogin) -> None:
    shop = Shop(db, admin_login(), cluster=False)
    member = {"name": "deployers", "member_of": "app"}
    assert not shop.run(member, passwords={"app": OLD}).failed
    assert shop.run(member, NEWCOMER, plan={}).sql == ROTATION
