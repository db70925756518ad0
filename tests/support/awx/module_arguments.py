# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Validate arguments with the argument specs of the awx.awx modules."""

from __future__ import annotations

import importlib
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.common.arg_spec import ModuleArgumentSpecValidator


class _SpecCaptured(Exception):
    """Stops a module as soon as it has passed its argument spec."""


def argument_problems(collections: Path, module: str, arguments: dict[str, Any]) -> list[str]:
    """Return the errors that a module of awx.awx reports for these arguments."""
    # This collection has already imported the package, so its path must be extended.
    package, directory = importlib.import_module("ansible_collections"), str(collections / "ansible_collections")
    if directory not in package.__path__:
        package.__path__.append(directory)
    program = importlib.import_module(f"ansible_collections.awx.awx.plugins.modules.{module}")
    caught: dict[str, Any] = {}

    def stub(**spec: Any) -> None:
        caught.update(spec)
        raise _SpecCaptured

    original = program.ControllerAPIModule
    program.ControllerAPIModule = stub  # type: ignore[attr-defined]
    try:
        with pytest.raises(_SpecCaptured):
            program.main()
    finally:
        program.ControllerAPIModule = original  # type: ignore[attr-defined]
    constraints = {name: caught[name] for name in ("mutually_exclusive", "required_if") if name in caught}
    messages: list[str] = (
        ModuleArgumentSpecValidator(caught["argument_spec"], **constraints).validate(arguments).error_messages
    )
    return messages
