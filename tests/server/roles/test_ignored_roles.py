# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test where ``ignore_roles`` protects a role that entries refer to. safety_rules.yml has further cases."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant

BASE = {"ignore_roles": "sync", "schemas": [{"name": "s"}], "roles": [{"name": "admins"}, {"name": "readers"}]}
PAST = "2020-01-01T00:00:00Z"


@pytest.fixture
def admin(db: Database, admin_login: Callable[..., dict[str, Any]]) -> dict[str, Any]:
    """Give the login sync a group and two privileges, and return the options of the admin login, which owns them."""
    db.sql("CREATE ROLE sync LOGIN; CREATE ROLE admins; CREATE ROLE readers")
    options = admin_login("sync", "admins", "readers")
    name = options.get("login_user", "postgres")
    db.sql(
        f"ALTER DATABASE {db.name} OWNER TO {name}; SET ROLE {name}; CREATE SCHEMA s; CREATE TABLE s.t ()",
        "GRANT USAGE ON SCHEMA s TO sync; GRANT SELECT, DELETE ON s.t TO sync; GRANT admins TO sync; RESET ROLE",
    )
    return options


def read_access(db: Database) -> set[str]:
    names = {name for name in ("SELECT", "DELETE") if db.value("SELECT has_table_privilege('sync', 's.t', %s)", name)}
    return names | {group for group in ("admins", "readers") if "sync" in db.members(group)}


@pytest.mark.parametrize(
    ("section", "entry", "cause", "remedy", "remaining"),
    [
        (
            "grants",
            grant("sync", "SELECT", "s", "t"),
            'schema "s"',
            grant("sync", "DELETE", "s", "t"),
            {"SELECT", "admins"},
        ),
        (
            "grants",
            {**grant("readers", "DELETE", "s", "t"), "exclusive": True},
            "exclusive",
            grant("sync", ["SELECT", "DELETE"], "s", "t"),
            {"SELECT", "admins"},
        ),
        (
            "memberships",
            {"role": "readers", "members": "sync"},
            "member of",
            {"role": "admins", "members": "sync"},
            {"SELECT", "DELETE", "readers"},
        ),
    ],
    ids=["grant", "exclusive", "membership"],
)
def test_guard_says_why_the_role_is_not_protected(
    db: Database, admin: dict[str, Any], section: str, entry: Any, cause: str, remedy: Any, remaining: set[str]
) -> None:
    (guard,) = db.reconcile({**BASE, section: [entry]}, **admin).problems
    assert (guard["code"], guard["roles"]) == ("unsafe_plan", ["sync"])
    assert "ignore_roles" in guard["hint"] and cause in guard["hint"]

    followed = db.reconcile({**BASE, section: [entry, remedy]}, check=True, **admin)
    assert (followed.stopped_by_guard, followed.find_statements("REVOKE")) == (False, [])

    db.converge({**BASE, section: [entry]}, approve=True, **admin)
    assert read_access(db) == remaining


def test_deleting_the_last_entries_revokes_nothing(db: Database, admin: dict[str, Any]) -> None:
    entries = {
        "grants": [grant("sync", ["SELECT", "DELETE"], "s", "t")],
        "memberships": [{"role": ["admins", "readers"], "members": "sync"}],
    }
    db.converge({**BASE, **entries}, **admin)
    db.converge(BASE, **admin)
    assert read_access(db) == {"SELECT", "DELETE", "admins", "readers"}


def test_schema_pattern_ends_the_protection_where_the_table_is_missing(db: Database, admin: dict[str, Any]) -> None:
    owner = admin.get("login_user", "postgres")
    db.sql(f"SET ROLE {owner}; CREATE SCHEMA other; CREATE TABLE other.events (); RESET ROLE")
    db.sql("REVOKE SELECT ON s.t FROM sync")  # Losing the entry's own privilege would look like a rename.
    manifest = {**BASE, "schemas": [{"name": ["s", "other"]}]}
    db.converge({**manifest, "grants": [grant("sync", "SELECT", "other", "events")]}, **admin)
    assert read_access(db) == {"DELETE", "admins"}

    manifest["grants"] = [grant("sync", "SELECT", "*", "events")]
    db.fails(manifest, "unsafe_plan", "sync", check_too=False, **admin)
    db.converge(manifest, approve=True, **admin)
    assert read_access(db) == {"admins"}


def test_explicit_revokes_apply_without_approval(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO sync WITH GRANT OPTION")
    absent = {**grant("sync", "DELETE", "s", "t"), "state": "absent"}
    lowered = {**grant("sync", "SELECT", "s", "t"), "with_grant_option": False}
    for entry in (absent, lowered):
        assert db.converge({**BASE, "grants": [entry]}, **admin).changed
        assert read_access(db) == {"SELECT", "admins"}


def test_expired_entries_revoke_only_their_access(db: Database, admin: dict[str, Any]) -> None:
    entries = {
        "grants": [{**grant("sync", "DELETE", "s", "t"), "until": PAST}],
        "memberships": [{"role": "admins", "members": [{"name": "sync", "until": PAST}]}],
    }
    db.converge({**BASE, **entries}, approve=True, **admin)
    assert read_access(db) == {"SELECT"}


def test_restricting_connect_leaves_other_access(db: Database, admin: dict[str, Any]) -> None:
    connect = {"role": "sync", "privileges": "CONNECT", "object": {"type": "database"}}
    db.converge({**BASE, "grants": [connect, {**connect, "role": "PUBLIC", "state": "absent"}]}, **admin)
    db.connect("sync").execute("TABLE s.t")
    assert read_access(db) == {"SELECT", "DELETE", "admins"}


def test_assertion_covers_an_ignored_role(db: Database, admin: dict[str, Any]) -> None:
    result = db.reconcile({**BASE, "assertions": [{"role": "sync", "may_not": "write"}]}, **admin)
    assert any("assertion" in item["code"] and "sync" in item["message"] for item in result.findings)
    assert "DELETE" in read_access(db)


@pytest.mark.parametrize(
    "naming",
    [
        {"schemas": [{"name": "s", "creators": "sync"}]},
        {
            "default_privileges": [
                {
                    "owner": "sync",
                    "schema": "s",
                    "grant": [{"role": "readers", "privileges": "SELECT", "on_type": "table"}],
                }
            ]
        },
    ],
    ids=["creators", "owner"],
)
@pytest.mark.usefixtures("admin")
def test_named_creator_has_only_the_declared_default_privileges(db: Database, naming: dict[str, Any]) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE sync IN SCHEMA s GRANT SELECT ON TABLES TO readers, admins")
    db.converge({**BASE, **naming, "grants": [grant("readers", "SELECT", "s", "*")]})
    assert db.defaults()["sync", "s", "r"] == {"readers=r/sync"}


@pytest.mark.usefixtures("admin")
def test_exclusive_wildcard_spares_extension_members_and_the_audit_role(db: Database) -> None:
    db.sql(
        "CREATE TABLE s.x (); GRANT SELECT ON s.x TO sync; ALTER EXTENSION plpgsql ADD TABLE s.x",
        f"CREATE ROLE auditor; GRANT SELECT ON s.t TO auditor; ALTER DATABASE {db.name} SET pgaudit.role = auditor",
    )
    db.converge({**BASE, "grants": [{**grant("readers", "SELECT", "s", "*"), "exclusive": True}]}, approve=True)
    assert read_access(db) == {"DELETE", "admins"}
    assert db.value("SELECT has_table_privilege('sync', 's.x', 'SELECT')")
    assert db.value("SELECT has_table_privilege('auditor', 's.t', 'SELECT')")


def test_drift_hint_offers_ignore_roles_only_where_it_works(db: Database) -> None:
    db.sql("CREATE ROLE tool IN ROLE pg_monitor, pg_read_all_data; CREATE ROLE team ROLE tool")
    memberships = [{"role": "team", "members": "tool"}, {"role": "pg_monitor", "members": "team"}]

    def list_notes(*ignored: str) -> dict[str, bool]:
        manifest = {"complete": True, "memberships": memberships, "ignore_roles": list(ignored)}
        result = db.reconcile(manifest, databases={db.name: {}}, login_db=None, check=True)
        notes = result.find_findings("access_undeclared")
        return {note["message"].split()[-1]: "ignore_roles" in note["hint"] for note in notes}

    assert list_notes() == {"pg_monitor": False, "pg_read_all_data": True}
    assert list_notes("tool") == {"pg_monitor": False}


def test_absent_default_privilege_leaves_an_ignored_role_protected(db: Database) -> None:
    db.sql("CREATE ROLE sync LOGIN; CREATE SCHEMA s CREATE TABLE t (); GRANT SELECT ON s.t TO sync")
    absent = {"role": "sync", "privileges": "DELETE", "on_type": "table", "state": "absent"}
    defaults = [{"owner": "postgres", "schema": "s", "grant": [absent]}]
    db.changes_nothing({"ignore_roles": "sync", "schemas": [{"name": "s"}], "default_privileges": defaults})


@pytest.mark.each_version
@pytest.mark.parametrize("complete", [False, True])
def test_ignored_login_keeps_temporary_access_while_it_is_eligible(
    db: Database, admin_login: AdminLogin, complete: bool
) -> None:
    db.sql("CREATE ROLE oncall; CREATE ROLE sso_carol LOGIN IN ROLE oncall")
    options = {**admin_login("oncall"), "databases": {db.name: {"grants": []}}}
    if "login_user" in options:
        db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    editor = {"name": "editor", "temporary_access": {"eligible": "oncall", "max_duration": "8h"}}
    manifest = {"complete": complete, "ignore_roles": "sso_*", "roles": [{"name": "oncall"}, editor]}
    assert db.reconcile(manifest, **options).changed
    request = db.temporary_access(
        manifest, group="editor", member="sso_carol", duration="1h", reason="outage", **options
    )
    assert request.changed, request
    plan = db.reconcile(manifest, check=True, **options)
    assert (plan.changed, plan.stopped_by_guard) == (False, False) and "sso_carol" in db.members("editor")

    db.sql("REVOKE oncall FROM sso_carol")
    db.reconcile(manifest, approve=True, **options)
    assert "sso_carol" not in db.members("editor")
