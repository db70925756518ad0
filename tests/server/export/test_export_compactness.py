# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that an export is as concise as a handwritten manifest."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.harness import Database
from tests.support.paths import DATA

SAMPLES = DATA / "export_samples"


@pytest.mark.parametrize(("name", "most"), [("django", 8), ("tenants", 10), ("platform", 14), ("warehouse", 16)])
def test_export_is_concise(db: Database, tmp_path: Path, name: str, most: int) -> None:
    """Count the entries for schemas, privileges and default privileges, including the section headings."""
    db.sql((SAMPLES / f"{name}.sql").read_text(), "RESET ROLE")
    text = db.export(tmp_path)["yaml"]
    section, lines = "", []
    for line in text.splitlines():
        section = section if line.startswith(" ") else line.partition(":")[0]
        if section in ("schemas", "grants", "default_privileges") and line.startswith((section, "  - ")):
            lines.append(line)
    print(text)
    assert len(lines) <= most, text
