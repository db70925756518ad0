# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Translate a task's parameters into the pipeline's options."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ..common.findings import ManifestInvalid
from ..model.options import Guards, Mode, Options, PasswordOptions, Planning, PolicyOptions
from .arguments import read_fingerprint_key
from .protocol import Request


def make_options(request: Request, params: Mapping[str, Any]) -> Options:
    """Return the options of ``pg_role_reconcile``, except for those that depend on the connection.

    Raises:
        ManifestInvalid: The fingerprint key in the environment is invalid.
    """
    key, problems = read_fingerprint_key(params["fingerprint_key"], os.environ)
    if problems:
        raise ManifestInvalid(problems)
    planning = Planning(
        policy=PolicyOptions(params["reconciliation_mode"], params["adopt_schema_owners"]),
        passwords=PasswordOptions(
            params["update_password"],
            key,
            cleartext=params["allow_cleartext"],
            logging=params["allow_verifier_logging"],
        ),
    )

    identifier = params["expected_system_identifier"]
    if identifier is not None:
        identifier = str(identifier)
    guards = Guards(
        max_revokes=params["max_revokes"],
        max_member_removals=params["max_member_removals"],
        expected_system_identifier=identifier,
        in_workflow=request.in_workflow,
    )
    mode = choose_mode(request, trial_apply=params["trial_apply"])
    return Options(mode, planning, guards, request.report)


def choose_mode(request: Request, *, trial_apply: bool = False) -> Mode:
    """Return the mode of a task's transactions: check, trial apply or apply."""
    if not request.check_mode:
        return Mode.APPLY
    if trial_apply:
        return Mode.TRIAL_APPLY
    return Mode.CHECK


def find_saved_plans(params: Mapping[str, Any], database: str) -> tuple[Mapping[str, Any], ...] | None:
    """Return the saved plans for databases of this name, or None if the task needs no approval."""
    if params["plan"] is None or params["reconciliation_mode"] == "expired_only":
        return None
    if isinstance(params["plan"], str):
        return ({"digest": params["plan"]},)  # A digest covers the cluster and the database.
    approved = []
    for key, plan in params["plan"].items():
        is_plan = isinstance(plan, Mapping) and isinstance(plan.get("digest"), str)
        # AWX converts a name that looks like a number into one.
        if is_plan and str(plan.get("database", key)) == database:
            approved.append(plan)
    return tuple(approved)
