# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn errors and other findings into a result that contains no secrets."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from ..common.escaping import escape_invisible
from ..common.failure import Failure
from ..common.findings import (
    MAX_FINDINGS_SIZE,
    MAX_TEXT_LENGTH,
    Finding,
    format_warnings,
    limit_findings,
    truncate_text,
)
from ..common.redaction import Redactor


def describe_failure(failure: Failure, redactor: Redactor) -> dict[str, Any]:
    """Return the result of a failed task. It is ``changed`` if the failure reports committed statements."""
    if failure.sqlstate is not None:
        # The server may quote what it was sent.
        failure = failure.masked(redactor.mask_secrets)
    message = truncate_text(failure.text, MAX_TEXT_LENGTH)
    return {"changed": bool(failure.sql), "failed": True, "msg": message, **failure.as_result()}


def add_findings(result: dict[str, Any], findings: Iterable[Finding], redactor: Redactor, label: str) -> None:
    """Append to a result's ``findings`` and ``warnings``.

    Warnings begin with ``label``, because Ansible shows a repeated warning only once, and hosts that use a Unix socket
    all have the same address.
    """
    distinct = list(dict.fromkeys(findings))
    for text in format_warnings(distinct):
        result.setdefault("warnings", []).append(label + escape_invisible(redactor.mask_leaks(text)))

    # A secret could no longer be found once it has been escaped.
    if redactor.leaks("\0".join(finding.message for finding in distinct)):
        distinct = [replace(finding, message=redactor.mask_leaks(finding.message)) for finding in distinct]
    items, incomplete = limit_findings(distinct, MAX_FINDINGS_SIZE)
    result["findings"] = [*result.get("findings", ()), *map(redactor.mask_result, items)]
    if incomplete:
        result["truncated"] = True
