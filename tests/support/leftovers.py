# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check a run that cannot remove some undeclared access."""

from __future__ import annotations

from typing import Any

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, Result


def list_leftovers(result: Result) -> list[str]:
    """Return the sorted beginnings of the warnings about leftovers, such as ``bob keeps membership in staff``."""
    return sorted(item["message"].partition(" as a leftover")[0] for item in result.find_findings("leftover"))


def apply_with_leftovers(db: Database, manifest: Any, **options: Any) -> Result:
    """Check that check mode announces the leftovers, and that the apply commits the rest of its plan and then fails."""
    before = db.snapshot()
    predicted = db.reconcile(manifest, check=True, **options)
    assert db.snapshot() == before, "check mode wrote something"
    assert list_leftovers(predicted), predicted
    assert any("leftover: " in text for text in predicted.needs_attention), predicted.summary
    assert describe_failed_check(predicted) == ""
    assert "leftovers" in describe_failed_check(predicted, drift=True)

    result = db.reconcile(manifest, **options)
    assert result.failed, result
    assert result.cause in ("insufficient_privilege", "dependent_privileges"), result
    assert (result.error_code == "partially_applied") == predicted.changed, result
    assert (result.sql, result.plan_digest) == (predicted.sql, predicted.plan_digest)
    assert list_leftovers(result) == list_leftovers(predicted)
    if not predicted.changed:
        assert db.snapshot() == before
    return result


def fails_for_leftovers(db: Database, manifest: Any, code: str, *words: str, **options: Any) -> Result:
    """Like ``apply_with_leftovers``, and check that the leftovers cause a problem with this code and these words."""
    result = apply_with_leftovers(db, manifest, **options)
    assert result.cause == code, result
    for word in words:
        assert word in result.text, f"{word!r} is not in {result.text}"
    return result
