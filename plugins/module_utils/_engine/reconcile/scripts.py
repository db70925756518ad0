# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the plan script and the undo script for ``output_dir``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..db.database import Database
from ..model.options import Mode, Options
from ..model.scripts import APPLIED, UNCONFIRMED, Script
from ..output.outcome import Outcome
from ..output.state_changes import describe_state_changes
from ..planner.checks.permissions.authority import Authority
from .progress import Progress
from .proposal import Proposal

if TYPE_CHECKING:
    from ..output.scripts import ScriptContext


def record_scripts(db: Database, proposal: Proposal, outcome: Outcome, options: Options, progress: Progress) -> None:
    """Add the plan script to the journal, so that it is written even if the plan fails.

    Check mode also records the undo script, unless the plan is too incomplete to have one.
    """
    if not options.report:
        return
    from ..output.scripts import make_plan_script

    progress.start("scripts")
    verdict = outcome.verdict
    context = _make_context(db, proposal, outcome, options)
    rejections = verdict.errors or verdict.stops
    script = make_plan_script(
        context,
        outcome.statements,
        rejections,
        outcome.plan.state_changes,
        options.creations,
        current=proposal.inspection.current,
    )
    db.journal.scripts.append(script)

    if options.mode.is_check_mode and _has_undo_script(outcome, options) and not verdict.errors:
        db.journal.scripts.append(_compose_undo_script(db, proposal, outcome, options))


@contextmanager
def saving_undo_script(db: Database, proposal: Proposal, outcome: Outcome, options: Options) -> Iterator[None]:
    """Run the block, which applies the plan, and make sure that the undo script is on disk afterward.

    Raises:
        Failure: The script is not on disk, so the plan must not be committed.
    """
    if not (options.report and options.mode is Mode.APPLY and _has_undo_script(outcome, options)):
        yield
        return
    script = replace(_compose_undo_script(db, proposal, outcome, options), status=UNCONFIRMED)
    with db.journal.undo_log.saving(script):
        yield
    db.journal.scripts.append(script)


def confirm_undo_script(db: Database, outcome: Outcome, options: Options) -> None:
    """Mark the script from ``saving_undo_script`` as belonging to a plan that has just been committed."""
    if options.report and _has_undo_script(outcome, options):
        db.journal.scripts[-1] = replace(db.journal.scripts[-1], status=APPLIED)
        db.journal.undo_log.confirm(db.journal.scripts[-1])


def _has_undo_script(outcome: Outcome, options: Options) -> bool:
    return bool(outcome.statements or options.creations)


def _compose_undo_script(db: Database, proposal: Proposal, outcome: Outcome, options: Options) -> Script:
    from ..output.scripts import make_undo_script
    from ..planner.undo.compose import compose_undo

    decision = proposal.decision
    session_role = db.settings.plan_session_role
    undo = compose_undo(
        decision.plan,
        outcome.snapshot,
        decision.prepared,
        decision.authority,
        session_role=session_role,
        new_owners=options.part.new_owners if options.part else {},
    )
    # If the login cannot even run the plan, check mode says so already.
    if undo.denied and not outcome.verdict.problems:
        reasons = join_names(list(dict.fromkeys(problem.message for problem in undo.denied)), comma="; ")
        db.report(
            Finding.warning(
                "undo_incomplete",
                f"the undo script cannot restore everything: {reasons}",
                objects=sorted({problem.object for problem in undo.denied if problem.object}),
            )
        )
    limitations = [*(creation.describe_irreversible() for creation in options.creations), *undo.limitations]
    for description in describe_state_changes(outcome.plan.state_changes):
        limitations.append(f"state change not reverted: {description}")
    undo = replace(undo, limitations=tuple(limitations))
    return make_undo_script(_make_context(db, proposal, outcome, options), undo, db.journal.redactor.leaks)


def _make_context(db: Database, proposal: Proposal, outcome: Outcome, options: Options) -> ScriptContext:
    from ..output.script_checks import Runner
    from ..output.scripts import ScriptContext

    runner = None
    authority = proposal.decision.authority or Authority(outcome.snapshot)
    if not any(problem.code == INSUFFICIENT_PRIVILEGE for problem in outcome.verdict.problems):
        runner = Runner(outcome.snapshot.ref(outcome.server.current_user), authority)
    return ScriptContext(
        snapshot=outcome.snapshot,
        digest=(options.part and options.part.shown_digest) or outcome.digest,
        planning=options.planning,
        settings=db.settings,
        address=db.address,
        runner=runner,
        name=outcome.name,
        sql_ascii=db.connection.info.parameter_status("server_encoding") == "SQL_ASCII",
    )
