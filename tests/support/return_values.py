# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare a result with the RETURN section of its module."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from typing import Any

import yaml

from tests.support.paths import CHECKOUT

#: Added by Ansible.
ANSIBLE_KEYS = {"msg", "failed", "invocation", "warnings", "exception", "deprecations"}


def read_documentation(module: str) -> Mapping[str, Any]:
    """Return a module's documented return values."""
    path = CHECKOUT / "plugins/modules" / f"{module}.py"
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        if isinstance(node, ast.Assign) and getattr(node.targets[0], "id", "") == "RETURN":
            returns: Mapping[str, Any] = yaml.safe_load(ast.literal_eval(node.value))
            return returns
    raise AssertionError("the module has no RETURN")


def check_documented(value: Any, keys: Mapping[str, Any], path: str = "") -> None:
    """Check that every key is documented with its type.

    Nested results must contain every documented key, except those that are documented as conditional.
    """
    kinds = {"bool": bool, "str": str, "int": int, "list": list, "dict": dict, "raw": object}
    for name, inner in value.items():
        assert name in keys, f"{path}{name} is not documented"
        assert inner is None or isinstance(inner, kinds[keys[name]["type"]]), f"{path}{name} is {inner!r}"
        for nested in inner if isinstance(inner, list) else [inner]:
            if isinstance(nested, dict) and "contains" in keys[name]:
                check_documented(nested, keys[name]["contains"], f"{path}{name}.")
                always = {key for key, about in keys[name]["contains"].items() if "returned" not in about}
                assert always <= nested.keys(), f"{path}{name}"


def check_result(module: str, result: Mapping[str, Any]) -> None:
    """Assert that a module documents every value in one of its results."""
    values = {name: value for name, value in result.items() if name not in ANSIBLE_KEYS}
    check_documented(values, read_documentation(module))
