# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that every code of a finding declares its consequence for the checks."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.finding_codes import CODES
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

ROOT = Path(__file__).resolve().parents[2]


def test_declared_codes_are_those_in_the_reference() -> None:
    """test_documentation.py compares the reference with the source."""
    page = (ROOT / "docs/reference/messages.md").read_text(encoding="utf-8").partition("\n## Return values")[0]
    listed = set(re.findall(r"^\| `(\w+)` \|", page, re.M)) - {"error_code"}
    assert set(CODES) == listed


def test_undeclared_code_does_not_pass() -> None:
    result = {"summary": [], "has_drift": False, "findings": [Finding.warning("brand_new", "text").as_dict()]}
    with pytest.raises(KeyError, match="brand_new"):
        describe_failed_check(result)
