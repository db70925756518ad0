# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Tell a task that reads another tool's files that hints are written for native manifests."""

from __future__ import annotations

from typing import Any

NOTE = (
    "Hints name the keys of native manifests. Put those that your files' format lacks in an inline manifest next to"
    " the files. In a pgroles file, state: absent is ensure: absent."
)


def add_note_to_result(result: dict[str, Any]) -> dict[str, Any]:
    """Return a result with the note after its error message, or after a summary that can have advice."""
    if result.get("failed"):
        return {**result, "msg": f"{result['msg']}\nNote: {NOTE}"}
    if (result.get("findings") or result.get("skipped_changes")) and "summary" in result:
        return {**result, "summary": [*result["summary"], f"Note: {NOTE}"]}
    return result
