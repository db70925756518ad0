# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a task several times, and check the invariants of every run."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support import side_effects
from tests.support.harness.results import Result
from tests.support.harness.tasks import Manifest, TaskDatabase
from tests.support.servers import DEFAULT

#: For input that is rejected before connecting, the PostgreSQL version is irrelevant, so test only one.
UNCONNECTED = pytest.mark.versions(min=DEFAULT, max=DEFAULT)


def list_export_warnings(result: Result) -> list[str]:
    """Return the findings that a run with a fresh export must not have. An export with no entries must cause a warning."""
    warnings = [text for text in result.warnings if not text.endswith("so this run manages nothing")]
    return warnings + [note["message"] for note in result.find_findings("permitted_by_default")]


class Database(TaskDatabase):
    """The ``db`` fixture: a new database, with methods that run tasks and assert their outcome."""

    def converge(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Apply the manifest and check the invariants of every run.

        Check mode predicts the result and changes nothing. The apply has exactly the effect of the planned statements
        and state changes, and reports every session that it terminates. A second run changes nothing.
        """
        sessions = self._find_sessions()
        before = self.snapshot()
        predicted = self.reconcile(manifest, check=True, **options)
        assert not predicted.failed, predicted
        assert self.snapshot() == before, "check mode wrote something"
        assert self._find_sessions() >= sessions, "check mode terminated a session"
        arguments = self.build_arguments(manifest, check=True, **options)["ANSIBLE_MODULE_ARGS"]
        expected = self._replay(predicted, before, arguments.get("login_user") or "postgres")
        result = self.reconcile(manifest, **options)
        assert not result.failed, result
        for key in (
            "changed",
            "sql",
            "state_changes",
            "plan_digest",
            "counts",
            "suppressed_revokes",
            "skipped_changes",
        ):
            assert result[key] == predicted[key], f"check mode predicted another {key}"
        after = self.snapshot()
        if expected is not None:
            side_effects.check_catalog(expected, side_effects.without_random_values(after, before))
        if not result.get("truncated"):
            side_effects.check_state_changes(before, after, result)
        for process in sessions - self._find_sessions():
            assert any(item["action"] == "terminate" for item in predicted.access_changes), (
                "the plan terminates no session"
            )
            assert any(f"terminated session {process} " in text for text in result.warnings), result.warnings
        if result.sql == [] and after == before:
            # Both runs saw this state and did not change it, so a third would add nothing.
            assert result.changed is False
            return result
        # To save time, check mode is repeated on one version only.
        for check in (True, False) if self.version == DEFAULT else (False,):
            again = self.reconcile(manifest, check=check, **options)
            assert not again.failed, again
            assert again.sql == [], "a second run was not a no-op"
            assert again.changed is False
        assert self.snapshot() == after, "the second run wrote something"
        return result

    def _find_sessions(self) -> set[int]:
        """Return the process IDs of the test's own sessions that are still running."""
        opened = [connection.info.backend_pid for connection in self._connections[1:] if not connection.closed]
        if not opened:
            return set()
        return {pid for (pid,) in self.query("SELECT pid FROM pg_stat_activity WHERE pid = ANY(%s)", opened)}

    def _replay(self, plan: Result, before: dict[str, str], login: str) -> dict[str, str] | None:
        """Return the catalog as the plan's statements leave it, or None if they cannot run in one transaction here."""
        if not plan.sql:
            return side_effects.without_random_values(before, before)
        if plan.server["database"] != self.name or not side_effects.can_replay(plan):
            return None
        with side_effects.replayed(self.connection, plan, login):
            return side_effects.without_random_values(self.snapshot(), before)

    def changes_nothing(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Check that the database is already in the declared state."""
        result = self.converge(manifest, **options)
        assert result.sql == []
        return result

    def fails(
        self,
        manifest: Manifest | None,
        code: str | tuple[str, ...],
        *words: str,
        check_too: bool = True,
        **options: Any,
    ) -> Result:
        """Check that the run fails with this code (or one of them) and these words, and changes nothing."""
        codes = (code,) if isinstance(code, str) else code
        before = self.snapshot()
        for check in (True, False) if check_too else (False,):
            result = self.reconcile(manifest, check=check, **options)
            if check and "insufficient_privilege" in codes and not result.failed:
                # A read-only login can also produce a plan.
                assert "an apply would fail here" in "".join(result.warnings), result
                continue
            if check and "not_approved" in codes:
                continue
            assert result.failed, result
            assert result.error_code in codes, result
            for word in words:
                assert word in result.text, f"{word!r} is not in {result.text}"
            assert self.snapshot() == before, "a failed run left something behind"
        return result

    def rejects(self, manifest: Manifest, *words: str, code: str = "manifest_invalid", **options: Any) -> Result:
        """Check that the manifest is rejected before connecting. No server listens at this address."""
        result = self.fails(manifest, code, *words, login_unix_socket="/nonexistent", **options)
        if code == "manifest_invalid":
            assert result.problems, result
        return result

    def export(self, directory: Path, **options: Any) -> Result:
        """Export the database and check the invariants of every export.

        It writes nothing, a second export is identical, and reconciling with its manifest, inline or from a file,
        changes nothing and causes no warnings.
        """
        before = self.snapshot()
        result = self.run_export(**options)
        assert not result.failed, json.dumps(result, indent=1)
        assert self.run_export(**options)["yaml"] == result["yaml"], "the second export differs"
        assert self.snapshot() == before, "the export wrote something"
        assert yaml.safe_load(result["yaml"]) == result["manifest"]
        file = directory / "access.yml"
        file.write_text(result["yaml"], encoding="utf-8")
        for manifest in (result["manifest"], [str(file)]):
            again = self.reconcile(manifest or {"roles": []})
            assert not again.failed, again
            assert again.sql == []
            assert again.suppressed_revoke_count == 0
            assert list_export_warnings(again) == []
        assert self.snapshot() == before, "applying the export wrote something"
        return result
