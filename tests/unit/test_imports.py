# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that the engine has no prohibited imports and no cycles."""

from __future__ import annotations

import ast
import importlib
import re
import subprocess
import sys
from collections.abc import Iterable
from functools import cache
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

PLUGINS = Path(__file__).parents[2] / "plugins"
ENGINE = PLUGINS / "module_utils" / "_engine"

PURE = ("common", "model", "access", "planner", "analysis")
CORE = (*PURE, "validation", "db", "catalog", "store", "expiry", "reconcile")

#: Packages, and those that they must not import, even indirectly. docs/contributing/architecture.md gives the reasons.
PROHIBITIONS = {
    "decisions do no I/O": (PURE, {"db", "catalog", "store", "output", "reconcile"}),
    "the model decides nothing": (("common", "model"), {"access", "planner", "analysis"}),
    "analysis cannot change a plan": (("access", "planner"), {"analysis"}),
    "optional features call the core": (CORE, {"explain", "report", "export", "tasks"}),
}


@cache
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


def find_reached_packages(files: Iterable[Path]) -> dict[str, Path]:
    """Return the engine's packages that these files import directly or indirectly, each with an importing file."""
    reached: dict[str, Path] = {}
    pending = list(files)
    seen = set(pending)
    for path in pending:
        for imported in read_imports()[path] - seen:
            reached.setdefault(imported.relative_to(ENGINE).parts[0], path)
            seen.add(imported)
            pending.append(imported)
    return reached


@pytest.mark.parametrize("rule", PROHIBITIONS)
def test_prohibited_imports(rule: str) -> None:
    packages, prohibited = PROHIBITIONS[rule]
    assert all((ENGINE / name).is_dir() for name in (*packages, *prohibited))
    reached = find_reached_packages(path for name in packages for path in (ENGINE / name).rglob("*.py"))
    assert {name: path for name, path in reached.items() if name in prohibited} == {}


def test_the_reconcile_module_does_not_ship_the_manifest_compiler() -> None:
    reached = find_reached_packages([ENGINE / "tasks" / "reconcile.py", ENGINE / "tasks" / "module.py"])
    assert "planner" in reached and "manifest" not in reached


def test_the_engine_does_not_import_pyyaml() -> None:
    for path in ENGINE.rglob("*.py"):
        assert not re.search(r"^\s*(import|from) yaml\b", path.read_text(encoding="utf-8"), re.MULTILINE), path


def list_loaded_modules(*names: str) -> set[str]:
    """Import plugin files in a new process, and return all modules in it, without the prefix of the engine."""
    collection = "ansible_collections.pg_access.reconcile.plugins"
    code = f"import sys, {', '.join(f'{collection}.{name}' for name in names)}; print(*sys.modules)"
    # The directory that contains ansible_collections.
    search_path = Path(importlib.import_module(collection).__path__[0]).parents[3]
    output = subprocess.run(
        [sys.executable, "-B", "-c", code], cwd=search_path, capture_output=True, text=True, check=True
    )
    return {name.removeprefix(f"{collection}.module_utils._engine.") for name in output.stdout.split()}


def test_the_reconcile_module_imports_optional_features_on_demand() -> None:
    loaded = list_loaded_modules("modules.pg_role_reconcile")
    optional = {"explain", "report", "analysis.assertions", "planner.undo", "tasks.cluster_run"}
    assert loaded & {"planner", *optional} == {"planner"}


def test_the_controller_imports_optional_features_on_demand() -> None:
    loaded = list_loaded_modules("plugin_utils._controller.reconcile")
    assert [name for name in loaded if name.endswith(("_rendering.reports", ".pgroles", ".operator"))] == []


def test_the_controller_does_not_import_psycopg() -> None:
    controllers = ("access_info", "export", "reconcile", "temporary_access")
    loaded = list_loaded_modules("filter.filters", *(f"plugin_utils._controller.{name}" for name in controllers))
    assert "model.policy" in loaded and "common.driver" not in loaded
