# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Make the options of a run from those of the task."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..common.failure import as_failure
from ..common.formatting import describe_value
from ..common.problems import Problem
from ..model.options import PasswordOptions, PolicyOptions, RunOptions
from .fingerprint_key import read_key
from .task import Task

#: Options that ``RunOptions`` has under the same name.
_SAME = (
    "trial_apply",
    "session_role",
    "lock_timeout",
    "statement_timeout",
    "max_revokes",
    "max_member_removals",
    "state_db",
    "state_owner",
)

#: The files in ``output_dir``.
_FILES = {"plan_file": "{database}.sql", "undo_file": "{database}-undo-{plan}.sql", "page_file": "{database}.html"}


def read_options(task: Task) -> tuple[RunOptions, list[Problem]]:
    """Return the options, without what takes a connection, and what is wrong with them."""
    problems = task.read_options()
    params = task.params
    key, key_problems = read_key(params["fingerprint_key"], os.environ)
    problems += key_problems
    plan = params["plan"]
    if plan is not None and not isinstance(plan, Mapping):
        problems.append(Problem(path="plan", message=f"must be a path or a dict, not {describe_value(plan)}"))
    for name in ("output_dir", "expected_system_identifier"):
        if params[name] == "":
            problems.append(Problem(path=name, message="is empty", hint="Set it, or remove the option."))
    if params["lend"] is not None and params["lend"]["hours"] and params["reconciliation_mode"] == "expired_only":
        message = "cannot grant temporary access in the mode expired_only"
        problems.append(Problem(path="lend", message=message, hint="Remove reconciliation_mode."))
    identifier = params["expected_system_identifier"]
    options = RunOptions(
        check_mode=task.check_mode,
        policy_options=PolicyOptions(params["reconciliation_mode"], params["adopt_schema_owners"]),
        passwords=PasswordOptions(params["update_password"], key, cleartext=params["allow_cleartext"]),
        expected_system_identifier=None if identifier is None else str(identifier),
        records_usage=params["note_usage"],
        strict=task.check_mode and plan is not None,
        explain=None if params["explain"] is None else tuple(params["explain"]),
        standbys=None if params["standbys"] is None else tuple(params["standbys"]),
        **{name: params[name] for name in _SAME},
    )
    return options, problems


def find_approved(task: Task, database: str) -> tuple[Mapping[str, Any], ...] | None:
    """Return the approved plans for databases of this name, or None if no approval is needed."""
    plans = task.params["plan"]
    if plans is None or task.params["reconciliation_mode"] == "expired_only":
        return None
    approved = []
    for key, plan in plans.items():
        is_plan = isinstance(plan, Mapping) and isinstance(plan.get("digest"), str)
        # AWX turns names that look like a number into one.
        if is_plan and str(plan.get("database", key)) == database:
            approved.append(plan)
    return tuple(approved)


def name_files(options: RunOptions, folder: Any, database: str) -> RunOptions:
    """Return the options with the files of a database in a folder, which is created. Raises Failure."""
    if not folder:
        return options
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.files import expand_database  # noqa: PLC0415

    try:
        os.makedirs(folder, mode=0o700, exist_ok=True)
    except (OSError, ValueError) as exc:
        message = f"{folder} cannot be created: {getattr(exc, 'strerror', None) or exc}"
        raise as_failure([Problem(path="output_dir", message=message)]) from None
    files: Any = {name: os.path.join(folder, expand_database(file, database)) for name, file in _FILES.items()}
    return replace(options, **files)
