# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read findings in unit tests."""

from __future__ import annotations

from collections.abc import Iterable

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding


def list_texts(findings: Iterable[Finding], severity: str = "warning") -> tuple[str, ...]:
    """Return the texts of the findings with one severity."""
    return tuple(finding.text for finding in findings if finding.severity == severity)
