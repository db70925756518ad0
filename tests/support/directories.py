# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A company whose people come from a directory, and the jobs that manage it."""

from __future__ import annotations

from typing import Any

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._ldap import build_manifest

from tests.support.harness import Database, Result
from tests.support.state_store import AdminLogin


def select(role: str, table: str, **more: Any) -> dict[str, Any]:
    """Return a `grants` entry for SELECT on a table of the firm."""
    return {"role": role, "privileges": "SELECT", "object": {"type": "table", "schema": "firm", "name": table}, **more}


class Firm:
    """A database after its first, approved sync: ines and olaf are in desk, and petr is in pay.

    Attributes:
        shared: The sections of the manifest that concern roles, which tests edit.
        own: Its other sections.
        teams: The members of each directory group, which has the name of its role.
        ignored: The value of ldap_ignore.
        terminates_sessions: The value of ldap_terminate_sessions.
    """

    def __init__(self, db: Database, admin_login: AdminLogin, *, cluster: bool = False) -> None:
        self.db = db
        self.options = dict(admin_login())
        self.cluster = cluster
        owner = self.options.get("login_user", "postgres")
        db.sql(f"CREATE SCHEMA firm AUTHORIZATION {owner}; SET ROLE {owner}")
        db.sql("CREATE TABLE firm.orders (id int); CREATE TABLE firm.wages (id int); RESET ROLE")
        db.sql(f"GRANT pg_signal_backend, pg_read_all_stats TO {owner}")
        self.shared: dict[str, Any] = {"roles": [{"name": "desk"}, {"name": "pay"}], "memberships": []}
        self.own: dict[str, Any] = {
            "schemas": [{"name": "firm"}],
            "grants": [select("desk", "orders"), select("pay", "wages")],
        }
        self.other_databases: dict[str, Any] = {}
        self.teams = {"desk": ["ines", "olaf"], "pay": ["petr"]}
        self.ignored: list[str] = []
        self.terminates_sessions = False
        self.approve()

    def _run(self, parts: list[Any], **options: Any) -> Result:
        options = {**self.options, **options}
        if not self.cluster:
            return self.db.reconcile([{**self.shared, **self.own}, *parts], **options)
        databases = {f"{self.db.name}*": self.own, **self.other_databases}
        return self.db.reconcile([self.shared, *parts], databases=databases, **options)

    def apply(self, **options: Any) -> Result:
        """Run the manifest without the directory."""
        return self._run([], **options)

    def check_drift(self) -> str:
        """Return why the drift check fails, or an empty string."""
        return describe_failed_check({**self.apply(check=True), "complete": False}, drift=True)

    def sync(self, **options: Any) -> Result:
        """Run the task of the playbook ldap_sync."""
        people = sorted({"nobody"}.union(*self.teams.values()))
        entries: list[Any] = [{"dn": f"uid={name}", "uid": name, "objectClass": "person"} for name in people]
        for team, names in self.teams.items():
            entries.append({"dn": f"cn={team}", "cn": team, "objectClass": "posixGroup", "memberUid": names})
        groups = {team: team for team in self.teams}
        directory = build_manifest(entries, groups, "staff", self.ignored, terminate_sessions=self.terminates_sessions)
        return self._run([directory], _sync=True, **options)

    def approve(self, **options: Any) -> Result:
        """Apply the whole manifest and the directory with an approved plan."""
        digest = self.sync(check=True, plan={}, **options).plan_digest
        result = self.sync(plan=digest, pg_access_approve=[digest], **options)
        assert not result.failed, result
        return result

    def synchronize(self, **options: Any) -> Result:
        """Run a scheduled sync, which must pass, do what check mode shows, and leave nothing for the next one."""
        before = self.db.snapshot()
        planned = self.sync(check=True, **options)
        assert self.db.snapshot() == before
        result = self.sync(**options)
        assert not result.failed, result
        assert (result.sql, result.state_changes) == (planned.sql, planned.state_changes)
        assert list_waiting(result) == list_waiting(planned)
        again = self.sync(**options)
        assert not (again.failed or again.changed), again
        return result

    def list_groups(self, name: str) -> set[str]:
        """Return the groups of which a role is a direct member."""
        query = "SELECT roleid::regrole::text FROM pg_auth_members WHERE member = %s::regrole"
        return {group for (group,) in self.db.query(query, name)}

    def can_log_in(self, name: str) -> bool:
        """Return whether a role has LOGIN."""
        return bool(self.db.attribute(name, "rolcanlogin"))

    def can_read(self, name: str, table: str) -> bool:
        """Return whether a role has SELECT on a table of the firm."""
        return bool(self.db.value("SELECT has_table_privilege(%s, %s, 'SELECT')", name, f"firm.{table}"))


def list_waiting(result: Result) -> list[str]:
    """Return what a sync says about the changes that it leaves for an apply."""
    return [finding["message"] for finding in result.find_findings("changes_waiting")]
