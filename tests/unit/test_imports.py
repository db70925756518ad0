# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that each folder of the engine only imports from those before it, and that late imports have a reason."""

from __future__ import annotations

import ast
import re
from pathlib import Path

ENGINE = Path(__file__).parents[2] / "plugins" / "module_utils" / "_engine"

FOLDERS = (
    "common",
    "model",
    "manifest",
    "catalog",
    "changes",
    "sql",
    "summary",
    "db",
    "store",
    "expiry",
    "checks",
    "scripts",
    "report",
    "page",
    "run",
    "export",
)


def test_no_import_from_later_folders() -> None:
    assert {path.name for path in ENGINE.iterdir() if path.is_dir() and path.name != "__pycache__"} == set(FOLDERS)
    upward = []
    for path in ENGINE.glob("*/**/*.py"):
        parts = path.relative_to(ENGINE).parts
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom) and node.level == len(parts):
                folder = str(node.module or node.names[0].name).split(".")[0]
                if FOLDERS.index(folder) > FOLDERS.index(parts[0]):
                    upward.append(f"{path.relative_to(ENGINE)}:{node.lineno} imports from {folder}")
    assert upward == []


def test_an_import_in_a_function_says_what_it_saves() -> None:
    """Ansible compiles everything that a run imports anew. ``# Saves 50 ms if ...`` stands above such an import."""
    unexplained = set()
    for path in ENGINE.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        functions = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.FunctionDef)]
        for node in [node for function in functions for node in ast.walk(function)]:
            if isinstance(node, (ast.Import, ast.ImportFrom)):
                # The comment is for all imports of a block.
                if not re.search(r"# Saves \d+ ms |import ", text.splitlines()[node.lineno - 2]):
                    unexplained.add(f"{path.relative_to(ENGINE)}:{node.lineno}")
    assert unexplained == set()
