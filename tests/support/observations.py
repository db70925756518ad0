# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collect all that the modules say about a database, to compare two databases that differ only in their history."""

from __future__ import annotations

import difflib
import json
import re
from pathlib import Path
from typing import Any

from tests.support.harness import Database
from tests.support.output_files import OutputFiles


def observe(db: Database, manifest: str, directory: Path, **admin: Any) -> list[str]:
    """Return the lines of an export, an access report, a plan, its undo script and the result of applying it."""
    output = OutputFiles(directory, db.name)
    results = [db.run_export(**admin), db.access_info(**admin), db.reconcile(manifest, check=True, diff=True, **admin)]
    results.append(db.reconcile(manifest, approve=results[-1].plan_digest, output_dir=output.output_dir, **admin))
    texts = []
    for result in results:
        assert not result.failed, result
        texts.append(json.dumps(result, indent=1))
    text = "\n".join([*texts, output.undo.read_text(encoding="utf-8")]).replace(str(directory), "")
    text = re.sub(rf"{re.escape(str(db.server.directory))}[: ]{db.server.port}", "SERVER", text)
    text = re.sub(r"'\d+\.\d{6}'", "STARTED", text)
    return re.sub(r"\d{4}-?\d\d-?\d\d[T ][\d:.]+", "TIME", text).replace("\\n", "\n").splitlines()


def assert_same(expected: list[str], actual: list[str]) -> None:
    """Check that two results of ``observe`` are equal, and otherwise show how they differ."""
    difference = "\n".join(difflib.unified_diff(expected, actual, lineterm=""))
    assert not difference, difference
