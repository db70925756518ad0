# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Shorthand for the tests of the plan summary."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from tests.support.harness import Result


def grant(role: Any, privileges: Any, schema: str, name: Any = "*", **more: Any) -> dict[str, Any]:
    return {"role": role, "privileges": privileges, "object": {"type": "table", "schema": schema, "name": name}, **more}


def list_lines(result: Result) -> list[str]:
    """Return the sentences of ``access_changes``, each with a sign for its flags. ``!`` marks undeclared roles."""
    return [_choose_sign(item) + item["text"] for item in result.access_changes]


def _choose_sign(item: dict[str, Any]) -> str:
    if item["action"] in ("guard", "failure"):
        return ""
    if item["lost"]:
        return "! " if item["undeclared"] else "- "
    return "+ " if item["action"] in ("create", "gain", "grant") and not item["redundant"] else "~ "


def list_attention(result: Result) -> list[str]:
    """Return the printed sentences about dangerous changes."""
    return [line.removeprefix("  ! ") for line in result.summary if line.startswith("  ! ")]


def read_blocks(summary: list[str]) -> dict[str, list[str]]:
    """Return the printed entries by their heading. Those under a membership remain indented."""
    blocks: dict[str, list[str]] = {}
    entries: list[str] = []
    for line in summary:
        if line.startswith(" " * 6):
            entries.append(line[6:])
        elif line.startswith(("  + ", "  - ", "  ~ ", "  = ")):
            entries = blocks.setdefault(line[2:], [])
    return blocks


def write_playbook(directory: Path, *tasks: dict[str, Any]) -> None:
    """Write ``site.yml``. Each task has the module's options, and Ansible's keywords under ``keywords``."""
    written = [{**task.pop("keywords", {}), "pg_access.reconcile.pg_role_reconcile": task} for task in tasks]
    (directory / "site.yml").write_text(
        yaml.safe_dump([{"hosts": "all:localhost", "gather_facts": False, "tasks": written}])
    )
