# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The rule for skipped tests, which both pytest and nox apply.

A skip means that the machine lacks a prerequisite. Nobody reads the output of a successful CI job, so there it is a
failure. A case that does not apply to a version or a login is never generated, rather than skipped.
"""

from __future__ import annotations

import os


def explain_forbidden_skip(reason: str) -> str | None:
    """Return the failure message that replaces a skip, or None if skipping is allowed."""
    if os.environ.get("CI", "").lower() in ("1", "true", "yes"):
        return f"cannot skip a test with CI=true: {reason}"
    return None
