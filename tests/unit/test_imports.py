# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that each package of the engine only imports from those before it, and that there are no cycles."""

from __future__ import annotations

import ast
import re
from graphlib import TopologicalSorter
from pathlib import Path

PLUGINS = Path(__file__).parents[2] / "plugins"
ENGINE = PLUGINS / "module_utils" / "_engine"

#: Each package may import only those before it. docs/contributing/architecture.md describes them.
PACKAGES = (
    "common",
    "validation",
    "model",
    "db",
    "catalog",
    "store",
    "access",
    "summary",
    "planner",
    "explain",
    "assertions",
    "usage",
    "expiry",
    "result",
    "reconcile",
    "manifest",
    "export",
    "tasks",
)


def test_no_import_from_later_packages() -> None:
    assert {path.name for path in ENGINE.iterdir() if path.is_dir() and path.name != "__pycache__"} == set(PACKAGES)
    upward = []
    for path in ENGINE.glob("*/**/*.py"):
        parts = path.relative_to(ENGINE).parts
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom) and node.level == len(parts):
                package = str(node.module or node.names[0].name).partition(".")[0]
                if PACKAGES.index(package) > PACKAGES.index(parts[0]):
                    upward.append(f"{path.relative_to(ENGINE)}:{node.lineno} imports from {package}")
    assert upward == []


def read_imports() -> dict[Path, set[Path]]:
    """Return the files that each plugin file imports by a relative path."""
    imports: dict[Path, set[Path]] = {}
    for path in PLUGINS.rglob("*.py"):
        imports[path] = set()
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom) and node.level:
                base = path.parents[node.level - 1].joinpath(*(node.module or "").split("."))
                targets = [base / alias.name for alias in node.names] if base.is_dir() else [base]
                imports[path].update(target.with_suffix(".py") for target in targets)
    return imports


def test_files_do_not_import_each_other_in_a_cycle() -> None:
    # This raises CycleError, which names the files.
    TopologicalSorter(read_imports()).prepare()


def test_the_reconcile_module_does_not_ship_the_manifest_compiler() -> None:
    imports = read_imports()
    shipped: set[Path] = set()
    pending = [ENGINE / "tasks" / "reconcile.py", ENGINE / "tasks" / "module.py"]
    while pending:
        path = pending.pop()
        if path not in shipped:
            shipped.add(path)
            pending += imports[path]
    assert [path for path in shipped if path.is_relative_to(ENGINE / "manifest")] == []


def test_the_engine_does_not_import_pyyaml() -> None:
    for path in ENGINE.rglob("*.py"):
        assert not re.search(r"^\s*(import|from) yaml\b", path.read_text(encoding="utf-8"), re.MULTILINE), path
