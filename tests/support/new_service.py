# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A service whose database does not exist yet, and a task that creates it."""

from __future__ import annotations

from typing import Any

from tests.support.harness import Database, Result
from tests.support.summaries import grant

ON_DATABASE = {"type": "database"}
BILLING: dict[str, Any] = {
    "database_owner": "billing_owner",
    "schemas": [{"name": "s", "owner": "billing_owner"}],
    "grants": [
        {"role": "PUBLIC", "privileges": "ALL", "object": ON_DATABASE, "state": "absent"},
        {"role": "app", "privileges": "CONNECT", "object": ON_DATABASE},
        grant("app", "SELECT", "s", "*"),
    ],
}


class NewService:
    """The database billing with its roles, managed by the admin login whose options are in ``admin``."""

    def __init__(self, db: Database, admin: dict[str, Any]) -> None:
        self.db = db
        self.admin = admin
        self.roles: list[dict[str, Any]] = [{"name": "billing_owner"}, {"name": "app", "login": True}]
        self.memberships = []
        if admin:
            db.sql("ALTER ROLE adm CREATEDB")
        if admin and db.version >= 16:
            db.sql("ALTER ROLE adm SET createrole_self_grant = 'set, inherit'")
        elif admin:
            self.memberships.append({"role": "billing_owner", "members": ["adm"]})

    @property
    def owner(self) -> str | None:
        """The owner of the database, or None if it does not exist."""
        rows = self.db.query("SELECT datdba::regrole::text FROM pg_database WHERE datname = 'billing'")
        return rows[0][0] if rows else None

    def build_options(self, billing: Any = None, **options: Any) -> dict[str, Any]:
        manifest = {"roles": self.roles, "memberships": self.memberships}
        return {
            "manifest": manifest,
            "databases": {"billing": billing or BILLING},
            "login_db": None,
            **self.admin,
            **options,
        }

    def run(self, billing: Any = None, **options: Any) -> Result:
        return self.db.reconcile(**self.build_options(billing, **options))

    def converge(self, billing: Any = None, **options: Any) -> Result:
        """Check that check mode only predicts the apply, that its digest approves it, and that nothing remains."""
        before = (self.db.snapshot(), self.owner)
        predicted = self.run(billing, check=True, **options)
        assert not predicted.failed and not predicted.stopped_by_guard, predicted
        assert (self.db.snapshot(), self.owner) == before
        result = self.run(billing, plan={"@cluster": {"digest": predicted.plan_digest}}, **options)
        assert not result.failed, result.msg
        for key in ("sql", "state_changes", "plan_digest"):
            assert result[key] == predicted[key], key
        again = self.run(billing, **options)
        assert not (again.failed or again.changed), again
        return result
