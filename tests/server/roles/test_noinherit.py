# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read rows as a login with ``inherit: false``, beside a control that is made with plain SQL.

A row security policy shows a login only its own tenant, and another one shows the group ``office`` every tenant.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml

from tests.support.harness import Database, Result
from tests.support.memberships import new
from tests.support.output_files import OutputFiles
from tests.support.passwords import AdminLogin

pytestmark = pytest.mark.each_version

#: The number of tenants that a login sees without SET ROLE, and after it. None means that SET ROLE is denied.
NEEDS_SET_ROLE = (1, 3)
INHERITS = (3, 3)
ONLY_INHERITS = (3, None)

UNTIL = "2099-01-01"

DIRECTORY = "roles: [{name: office}]\nmemberships: [{role: office, members: web, manage_logins: true}]"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql(
        "CREATE ROLE office; CREATE TABLE notes AS SELECT unnest('{north,south,west}'::text[]) AS tenant",
        "GRANT SELECT ON notes TO PUBLIC; ALTER TABLE notes ENABLE ROW LEVEL SECURITY",
        "CREATE POLICY own ON notes USING (tenant = 'north'); CREATE POLICY everything ON notes TO office USING (true)",
    )
    return admin_login("office")


def count_tenants(db: Database, login: str = "web") -> tuple[int, int | None]:
    with db.connect(login) as session:
        before = len(session.execute("TABLE notes").fetchall())
        try:
            session.execute("SET ROLE office")
        except psycopg.errors.InsufficientPrivilege:
            return before, None
        return before, len(session.execute("TABLE notes").fetchall())


def run_sql(db: Database, admin: dict[str, Any], statements: str) -> None:
    with db.connect(admin.get("login_user", "postgres")) as session:
        session.execute(statements)


def declare(role_inherits: bool = False, **options: Any) -> dict[str, Any]:
    """Return a manifest in which the login ``web`` is a member of ``office`` with these options."""
    web = {"name": "web", "login": True, "inherit": role_inherits, "member_of": [{"name": "office", **options}]}
    return {"roles": [web]}


def find_hint(result: Result) -> str | None:
    """Return the hint of the finding that ``web`` inherits, or None if the run has no such finding."""
    findings = result.find_findings("access_open")
    if not findings:
        return None
    (finding,) = findings
    assert sorted(finding["roles"]) == ["office", "web"]
    return str(finding["hint"])


# New memberships


@pytest.mark.smoke
def test_new_membership_follows_the_attribute(db: Database, admin: dict[str, Any]) -> None:
    run_sql(db, admin, "CREATE ROLE control LOGIN NOINHERIT; GRANT office TO control")
    assert db.converge(declare(), **admin).warnings == []
    assert count_tenants(db) == count_tenants(db, "control") == NEEDS_SET_ROLE


@pytest.mark.parametrize(
    ("setup", "manifest"),
    [
        pytest.param("LOGIN NOINHERIT", "memberships: [{role: office, members: web}]", id="undeclared"),
        pytest.param("LOGIN NOINHERIT", "roles: [{name: web, external: true, member_of: office}]", id="external"),
        pytest.param("LOGIN NOINHERIT", DIRECTORY, id="directory user"),
        pytest.param("LOGIN INHERIT", declare(), id="altered in the same plan"),
    ],
)
def test_new_membership_of_an_existing_role_follows_the_attribute(
    db: Database, admin: dict[str, Any], setup: str, manifest: Any
) -> None:
    run_sql(db, admin, f"CREATE ROLE web {setup}")
    # A guard asks before an existing role becomes a directory user.
    assert find_hint(db.converge(manifest, approve=manifest == DIRECTORY, **admin)) is None
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
@pytest.mark.parametrize(
    ("options", "clause", "expected"),
    [
        ({"inherit": True}, "INHERIT TRUE", INHERITS),
        ({"set": False}, "INHERIT TRUE, SET FALSE", ONLY_INHERITS),
        ({"until": UNTIL}, "INHERIT TRUE, SET FALSE", ONLY_INHERITS),
    ],
    ids=["inherit", "set", "until"],
)
def test_new_membership_inherits_only_if_it_says_so(
    db: Database, admin: dict[str, Any], options: dict[str, Any], clause: str, expected: tuple[int, int | None]
) -> None:
    run_sql(db, admin, f"CREATE ROLE control LOGIN NOINHERIT; GRANT office TO control WITH {clause}")
    if "inherit" not in options:
        db.fails(declare(**options), "access_open", "would inherit", **admin)
    db.converge(declare(**{**options, "inherit": True}), **admin)
    assert count_tenants(db) == count_tenants(db, "control") == expected


@new
def test_stating_set_does_not_make_a_new_membership_inherit(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare(set=True), **admin)
    assert count_tenants(db) == NEEDS_SET_ROLE


def test_temporary_access_is_usable(db: Database, admin: dict[str, Any]) -> None:
    manifest = """
    roles:
      - {name: office, temporary_access: {eligible: web, max_duration: 8h}}
      - {name: web, login: true, inherit: false}
    """
    if admin:
        db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    db.converge(manifest, **admin)
    assert db.temporary_access(manifest, group="office", member="web", duration="1h", reason="outage", **admin).changed
    assert count_tenants(db) == (ONLY_INHERITS if db.version >= 16 else NEEDS_SET_ROLE)
    assert find_hint(db.changes_nothing(manifest, **admin)) is None


# Existing memberships


def test_attribute_changes_an_existing_membership_only_as_in_sql(db: Database, admin: dict[str, Any]) -> None:
    run_sql(db, admin, "CREATE ROLE control LOGIN; GRANT office TO control; ALTER ROLE control NOINHERIT")
    db.converge(declare(role_inherits=True), **admin)
    plan = db.reconcile(declare(), check=True, **admin)
    applied = db.reconcile(declare(), **admin)
    next_run = db.reconcile(declare(), **admin)
    assert (applied.changed, next_run.changed) == (True, False)
    assert count_tenants(db) == count_tenants(db, "control") == (INHERITS if db.version >= 16 else NEEDS_SET_ROLE)
    for result in (plan, applied, next_run):
        assert (find_hint(result) is not None) == (db.version >= 16)


@new
@pytest.mark.parametrize(("inherit", "expected"), [(False, NEEDS_SET_ROLE), (True, INHERITS)])
def test_stating_the_option_ends_the_failure(
    db: Database, admin: dict[str, Any], inherit: bool, expected: tuple[int, int]
) -> None:
    db.converge(declare(role_inherits=True), **admin)
    hint = find_hint(db.reconcile(declare(), **admin)) or ""
    assert f"inherit: {str(inherit).lower()}." in hint
    assert db.converge(declare(inherit=inherit), **admin).warnings == []
    assert count_tenants(db) == expected


@new
@pytest.mark.parametrize("mode", ["authoritative", "adopt"])
def test_adding_until_makes_a_membership_inherit(
    db: Database, admin: dict[str, Any], mode: str, tmp_path: Path
) -> None:
    db.converge(declare(), **admin)
    output = OutputFiles(tmp_path, db.name)
    manifest = declare(until=UNTIL, inherit=True)
    result = db.reconcile(manifest, reconciliation_mode=mode, output_dir=output.output_dir, **admin)
    assert result.find_statements("^GRANT .* INHERIT TRUE")
    assert count_tenants(db) == ONLY_INHERITS

    assert db.psql(output.undo, user=admin.get("login_user", "postgres")).returncode == 0
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
def test_additive_mode_skips_inherit_along_with_the_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare(), **admin)
    result = db.changes_nothing(declare(until=UNTIL), reconciliation_mode="additive", **admin)
    assert [change for change in result.find_skipped(reason="mode") if "INHERIT TRUE" in str(change)]
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
@pytest.mark.parametrize(("role_inherits", "expected"), [(False, NEEDS_SET_ROLE), (True, INHERITS)])
def test_new_membership_follows_a_stated_attribute_that_additive_mode_skips(
    db: Database, admin: dict[str, Any], role_inherits: bool, expected: tuple[int, int]
) -> None:
    run_sql(db, admin, f"CREATE ROLE web LOGIN {'NOINHERIT' if role_inherits else 'INHERIT'}")
    for mode in ("additive", "authoritative"):
        db.converge(declare(role_inherits), reconciliation_mode=mode, **admin)
        assert count_tenants(db) == expected


@pytest.mark.slow
@new
def test_advice_keeps_access_with_until_and_after_its_removal(db: Database, admin: dict[str, Any]) -> None:
    hint = find_hint(db.reconcile(declare(until=UNTIL), **admin)) or ""
    assert "inherit: true" in hint and "inherit: false" not in hint
    assert find_hint(db.converge(declare(until=UNTIL, inherit=True), **admin)) is None

    hint = find_hint(db.reconcile(declare(), **admin)) or ""
    assert count_tenants(db) == ONLY_INHERITS
    assert "inherit: false and set: true" in hint
    assert db.converge(declare(inherit=False, set=True), **admin).warnings == []
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
def test_one_inheriting_grant_among_several_fails(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare(), **admin)
    db.sql("CREATE ROLE lead; GRANT office TO lead WITH ADMIN OPTION")
    db.sql("GRANT office TO web WITH INHERIT TRUE GRANTED BY lead")
    assert find_hint(db.reconcile(declare(), **admin)) is not None
    assert count_tenants(db) == INHERITS


@new
def test_admin_login_is_only_asked_to_confirm(db: Database) -> None:
    """A run never revokes an option from its own login."""
    db.sql("CREATE ROLE office; CREATE ROLE web LOGIN SUPERUSER NOINHERIT; GRANT office TO web WITH INHERIT TRUE")
    manifest = declare()
    manifest["roles"][0]["superuser"] = True
    hint = find_hint(db.reconcile(manifest, login_user="web")) or ""
    assert "inherit: true" in hint and "inherit: false" not in hint


@new
def test_directory_user_without_an_entry_causes_no_warning(db: Database, admin: dict[str, Any]) -> None:
    db.converge(DIRECTORY, **admin)
    db.sql("ALTER ROLE web NOINHERIT")
    assert db.changes_nothing(DIRECTORY, **admin).warnings == []
    assert count_tenants(db) == INHERITS


@new
def test_directory_user_with_an_entry_is_advised_to_use_sql(db: Database, admin: dict[str, Any]) -> None:
    """The ``ldap_manifest`` filter generates the membership, so there is no entry to edit."""
    db.converge(DIRECTORY, **admin)
    manifest = DIRECTORY.replace("{name: office}", "{name: office}, {name: web, login: true, inherit: false}")
    assert "INHERIT option" in (find_hint(db.reconcile(manifest, **admin)) or "")
    run_sql(db, admin, "REVOKE INHERIT OPTION FOR office FROM web")
    assert find_hint(db.changes_nothing(manifest, **admin)) is None
    assert count_tenants(db) == NEEDS_SET_ROLE


@pytest.mark.parametrize("options", [{}, {"until": UNTIL}], ids=["permanent", "until"])
@pytest.mark.parametrize("inherited_before", [False, True])
def test_export_is_quiet(db: Database, options: dict[str, Any], inherited_before: bool, tmp_path: Path) -> None:
    db.sql("CREATE ROLE office")
    stated = {**options, "inherit": True} if db.version >= 16 and (options or inherited_before) else options
    db.converge(declare(inherited_before, **stated))
    db.converge(declare(**stated))
    db.export(tmp_path)


@new
def test_export_of_an_expiring_membership_without_inherit_loads(db: Database) -> None:
    db.sql("CREATE ROLE office")
    db.converge(declare(until=UNTIL, inherit=True))
    db.sql("REVOKE INHERIT OPTION FOR office FROM web")
    plan = db.reconcile(db.run_export()["manifest"], check=True)
    assert plan.planned_sql == ['GRANT "office" TO "web" WITH INHERIT TRUE']
    assert "inherit: true" in (find_hint(plan) or "")


# A role that gains INHERIT


def list_not_inherited(result: Result) -> list[list[str]]:
    return [sorted(finding["roles"]) for finding in result.find_findings("membership_not_inherited")]


def test_plan_that_enables_inherit_warns_about_the_membership(db: Database, admin: dict[str, Any]) -> None:
    run_sql(db, admin, "CREATE ROLE web LOGIN NOINHERIT")
    manifest = "roles: [{name: web, login: true, member_of: office}]"
    assert list_not_inherited(db.converge(manifest, reconciliation_mode="additive", **admin)) == []

    plan = db.reconcile(manifest, check=True, **admin)
    cluster_plan = db.reconcile(manifest, check=True, databases={db.name: {}}, login_db=None, **admin)
    for result in (plan, cluster_plan, db.converge(manifest, **admin)):
        assert list_not_inherited(result) == ([["office", "web"]] if db.version >= 16 else [])
    assert count_tenants(db) == (NEEDS_SET_ROLE if db.version >= 16 else INHERITS)
    assert db.changes_nothing(manifest, **admin).warnings == []


@new
@pytest.mark.parametrize(("inherit", "expected"), [(False, NEEDS_SET_ROLE), (True, INHERITS)])
def test_enabling_inherit_with_a_stated_option_is_quiet(
    db: Database, admin: dict[str, Any], inherit: bool, expected: tuple[int, int]
) -> None:
    db.converge(declare(), **admin)
    assert db.converge(declare(role_inherits=True, inherit=inherit), **admin).warnings == []
    assert count_tenants(db) == expected


def test_enabling_inherit_is_quiet_if_another_group_leads_there(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare(), **admin)
    manifest = declare(role_inherits=True)
    manifest["roles"][0]["member_of"].append("team")
    manifest["roles"].append({"name": "team", "member_of": "office"})
    assert db.converge(manifest, **admin).warnings == []
    assert count_tenants(db) == INHERITS


@new
def test_enabling_inherit_warns_about_no_superuser_or_other_member(db: Database) -> None:
    db.sql("CREATE ROLE office; CREATE ROLE web NOINHERIT; CREATE ROLE dba SUPERUSER NOINHERIT")
    db.sql("CREATE ROLE other NOINHERIT; GRANT office TO web, dba, other")
    manifest = """
    roles: [{name: web}, {name: dba, superuser: true}, {name: other, inherit: false, connection_limit: 5}]
    memberships: [{role: office, members: [web, dba, other]}]
    """
    assert list_not_inherited(db.converge(manifest)) == [["office", "web"]]


def test_role_that_loses_inherit_is_not_said_to_gain_it(db: Database, admin: dict[str, Any]) -> None:
    run_sql(db, admin, "CREATE ROLE web LOGIN NOINHERIT; GRANT office TO web; ALTER ROLE web INHERIT")
    result = db.converge(declare(), **admin)
    assert result.sql == ['ALTER ROLE "web" NOINHERIT']
    assert list_not_inherited(result) == []
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
def test_directory_user_needs_sql_to_start_inheriting(db: Database, admin: dict[str, Any]) -> None:
    manifest = DIRECTORY.replace("{name: office}", "{name: office}, {name: web, login: true, inherit: %s}")
    db.converge(manifest % "false", **admin)
    (warning,) = db.reconcile(manifest % "true", check=True, **admin).find_findings("membership_not_inherited")
    assert f"grantor {admin.get('login_user', 'postgres')}." in warning["hint"]
    run_sql(db, admin, "GRANT office TO web WITH INHERIT TRUE")
    assert db.converge(manifest % "true", **admin).warnings == []
    assert count_tenants(db) == INHERITS


# The files of other tools


@new
def test_pgroles_file_inherits_until_it_says_otherwise(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    def apply(**options: Any) -> Result:
        roles = [{"name": "web", "login": True, "inherit": False}]
        manifest = {"roles": roles, "memberships": [{"role": "office", "members": [{"name": "web", **options}]}]}
        (tmp_path / "pgroles.yml").write_text(yaml.safe_dump(manifest), encoding="utf-8")
        return db.converge([str(tmp_path / "pgroles.yml")], manifest_format="pgroles", **admin)

    assert apply().find_findings("access_accepted")
    assert count_tenants(db) == INHERITS
    assert not apply(inherit=True).find_findings("access_accepted")
    assert find_hint(apply(inherit=False)) is None
    assert count_tenants(db) == NEEDS_SET_ROLE


@new
def test_operator_resource_needs_sql_to_change_inheritance(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    def apply(inherit: bool) -> Result:
        flags = {"inherit": inherit, "inRole": ["office"]}
        spec = {"name": "web", "clusterRef": {"name": "main"}, "passwordSecretRef": {"name": "web"}, "flags": flags}
        resource = {"apiVersion": "postgresql.aboutbits.it/v1", "kind": "Role", "spec": spec}
        (tmp_path / "web.yml").write_text(yaml.safe_dump(resource), encoding="utf-8")
        return db.reconcile([str(tmp_path / "web.yml")], **admin)

    apply(inherit=True)
    assert f"grantor {admin.get('login_user', 'postgres')}." in (find_hint(apply(inherit=False)) or "")
    assert count_tenants(db) == INHERITS

    run_sql(db, admin, "REVOKE INHERIT OPTION FOR office FROM web")
    assert find_hint(apply(inherit=False)) is None
    assert count_tenants(db) == NEEDS_SET_ROLE

    (warning,) = apply(inherit=True).find_findings("membership_not_inherited")
    assert f"grantor {admin.get('login_user', 'postgres')}." in warning["hint"]
    run_sql(db, admin, "GRANT office TO web WITH INHERIT TRUE")
    assert not apply(inherit=True).changed
    assert count_tenants(db) == INHERITS
