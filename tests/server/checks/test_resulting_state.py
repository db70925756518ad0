# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A finding about the state that a plan leaves is the same in that plan and in the next run."""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest

from tests.support.harness import Database, paste
from tests.support.state_store import SOON, AdminLogin, create_shop, select_entry


class Case(NamedTuple):
    """A change to the shop, a manifest, and the roles that the findings with this code name."""

    code: str
    setup: str
    manifest: dict[str, Any]
    roles: list[str]


JOIN = {"memberships": [{"role": "editors", "members": [{"name": "ann"}]}]}
#: These roles keep their privileges, but lose their undeclared memberships.
ROLES = {
    "roles": [
        {"name": "ann", "login": True, "privilege_reconciliation": "additive"},
        {"name": "editors", "privilege_reconciliation": "additive"},
    ]
}
REVOKE = {"grants": [select_entry("ann", "t", state="absent")]}
MANAGED = {**ROLES, "schemas": [{"name": "s"}], "ignore_roles": ["ben"]}

VIEW = "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.v TO ann; "
OUTSIDE = "CREATE TABLE public.o (); CREATE VIEW s.v AS TABLE public.o; GRANT SELECT ON s.v TO ann; "
TRIGGER = (
    "CREATE FUNCTION public.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; "
    "ALTER FUNCTION public.f() OWNER TO ann; CREATE TRIGGER f BEFORE INSERT ON s.t EXECUTE FUNCTION public.f(); "
)

CASES = {
    "view outlasts a privilege": Case(
        "superuser_code_exposed", VIEW + "GRANT SELECT ON s.t TO ann", {**MANAGED, **REVOKE}, ["ann"]
    ),
    "view outlasts a membership": Case(
        "superuser_code_exposed",
        VIEW + "GRANT SELECT ON s.t TO editors; GRANT editors TO ann",
        MANAGED,
        ["ann"],
    ),
    "new member can read the table": Case(
        "superuser_code_exposed", VIEW + "GRANT SELECT ON s.t TO editors", {**MANAGED, **JOIN}, []
    ),
    "new member can read an unmanaged table": Case(
        "superuser_code_exposed", OUTSIDE + "GRANT SELECT ON public.o TO editors", {**MANAGED, **JOIN}, []
    ),
    "membership ends with the revoke": Case(
        "access_open", "GRANT SELECT ON s.t TO ann, editors; GRANT editors TO ann", {**REVOKE, **ROLES}, []
    ),
    "trigger outlasts a membership": Case(
        "trigger_remains", TRIGGER + "GRANT TRIGGER ON s.t TO editors; GRANT editors TO ann", MANAGED, ["ann"]
    ),
    "owner of a trigger gets a member": Case(
        "trigger_remains", TRIGGER + "ALTER FUNCTION public.f() OWNER TO editors", {**MANAGED, **JOIN}, ["editors"]
    ),
}


@pytest.mark.parametrize("case", CASES.values(), ids=list(CASES))
def test_plan_and_next_run_agree(db: Database, admin_login: AdminLogin, case: Case) -> None:
    admin = create_shop(db, admin_login)
    # The admin login can revoke only the memberships that it has granted.
    db.sql(
        case.setup.replace(
            "GRANT editors TO ann", f"SET ROLE {admin.get('login_user', 'postgres')}; GRANT editors TO ann; RESET ROLE"
        )
    )
    plan = db.reconcile(case.manifest, check=True, **admin)
    assert db.reconcile(case.manifest, **admin).changed
    next_run = db.reconcile(case.manifest, **admin)
    assert not next_run.changed
    for result in (next_run, plan):
        assert [name for finding in result.find_findings(case.code) for name in finding["roles"]] == case.roles


@pytest.mark.each_version
def test_remedy_for_skipped_default_privileges_lets_the_next_run_succeed(db: Database) -> None:
    admin = db.create_admin()
    db.sql("CREATE ROLE app LOGIN; CREATE SCHEMA s AUTHORIZATION adm; GRANT USAGE, CREATE ON SCHEMA s TO app")
    manifest = {"roles": [{"name": "bi"}], "grants": [select_entry("bi", "*")]}
    warned = db.reconcile(manifest, **admin)
    assert warned.find_findings("default_privileges_skipped")
    db.sql("SET ROLE app; CREATE TABLE s.t (); RESET ROLE")
    assert db.reconcile(manifest, **admin).error_code == "insufficient_privilege"
    assert paste(db, warned) == ["postgres" if db.version >= 16 else "adm"]
    db.converge(manifest, **admin)
    assert db.value("SELECT has_table_privilege('bi', 's.t', 'SELECT')")


def test_hint_admits_an_export_to_a_closed_database(db: Database) -> None:
    admin = db.create_admin()
    name = db.cluster.create_database()
    db.sql(f"REVOKE CONNECT ON DATABASE {name} FROM PUBLIC")
    refused = db.run_export(databases=[name], **admin)
    assert refused.error_code == "authentication_failed"
    assert "CONNECT" in refused.problems[0]["hint"]
    db.sql(f"GRANT CONNECT ON DATABASE {name} TO adm")
    assert name in db.run_export(databases=[name], **admin).databases


def test_expiry_on_a_reassigned_table_is_judged_with_its_new_owner(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    db.sql("CREATE ROLE old IN ROLE owner; ALTER TABLE s.t OWNER TO old; GRANT SELECT ON s.t TO ann")
    if admin:
        db.sql("GRANT old TO adm WITH ADMIN OPTION")
    db.connect("ann")
    manifest = {
        "retirements": [{"role": "old", "reassign_owned_to": "owner"}],
        "grants": [select_entry("ann", "t", SOON)],
    }
    result = db.fails(manifest, "unsafe_plan", check_too=False, **admin)
    assert [problem["roles"] for problem in result.problems] == [["ann"]]
