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
    """Return the summary without its header, its digest and its indentation."""
    return [line.strip() for line in result.summary[1:-1]]


def write_playbook(directory: Path, *tasks: dict[str, Any]) -> None:
    """Write ``site.yml``. Each task has the module's options, and Ansible's keywords under ``keywords``."""
    written = [{**task.pop("keywords", {}), "pg_access.reconcile.pg_role_reconcile": task} for task in tasks]
    (directory / "site.yml").write_text(
        yaml.safe_dump([{"hosts": "all:localhost", "gather_facts": False, "tasks": written}])
    )
