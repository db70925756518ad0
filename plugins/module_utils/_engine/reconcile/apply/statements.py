# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run a plan's statements: first in other databases, then in the open transaction."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace

from ...catalog.dependencies import compose_drop_checks
from ...catalog.event_triggers import naming_event_triggers
from ...common.grouping import select
from ...db.database import Database
from ...db.send import run_plan, send
from ...model.changes import DropOwned
from ...output.outcome import Outcome
from ...planner.checks.acl_size import explain_acl_overflow
from ...planner.sql.locks import explain_lock_exhaustion
from ..other_databases import check_nothing_was_acquired, clean_up_database, verifying_shared_transfers
from ..progress import Progress
from ..proposal import Proposal
from .passwords import compose_password_statements
from .service_admin import DISABLE_SELF_GRANT, explain_refusal
from .sessions import run_watched


def apply_plan(db: Database, proposal: Proposal, outcome: Outcome, progress: Progress) -> Outcome:
    """Run the plan's statements, and return the outcome with any new warnings.

    The statements for other databases are committed there, and recorded in ``progress``. The transaction in the
    managed database stays open.

    Raises:
        Failure: The server rejected a statement or answered it with a warning, or another session interfered.
    """
    sql_by_database: dict[str | None, list[str]] = {}
    for statement in outcome.statements:
        sql_by_database.setdefault(statement.database, []).append(statement.text)
    if None not in sql_by_database:
        return outcome

    snapshot = outcome.snapshot
    changes = proposal.plan.changes
    lock_table = snapshot.server.lock_table
    progress.start("apply")
    progress.activity.expect_statements(len(outcome.statements))
    password_statements = compose_password_statements(db.connection, proposal.plan, outcome.desired, snapshot)

    warnings = list(outcome.findings)
    for database, sql in sql_by_database.items():
        if database is not None:
            progress.start("other_databases")
            refusal = explain_refusal(snapshot, outcome.statements)
            with refusal, explain_lock_exhaustion(outcome.locks, database, lock_table):
                warnings += clean_up_database(db, database, sql, proposal, progress)
            db.journal.signals.resume()

    progress.start("apply")
    if snapshot.server.is_service_admin and snapshot.server.self_grant:
        send(db.connection, [DISABLE_SELF_GRANT])
    with ExitStack() as stack:
        stack.enter_context(verifying_shared_transfers(db, proposal, None))
        # Each of these adds its diagnosis to a failed statement's error.
        stack.enter_context(explain_refusal(snapshot, outcome.statements))
        stack.enter_context(naming_event_triggers(db))
        stack.enter_context(explain_lock_exhaustion(outcome.locks, None, lock_table))
        stack.enter_context(explain_acl_overflow(changes, snapshot))
        count = progress.activity.count_statement
        local_drops = [drop for drop in select(changes, DropOwned) if drop.database is None]
        checks = compose_drop_checks(local_drops, snapshot.role_dependencies)
        run_watched(
            db,
            snapshot,
            changes,
            None,
            lambda: run_plan(db.connection, sql_by_database[None], password_statements, count, checks),
        )
    check_nothing_was_acquired(db, [change for change in changes if change.database is None], snapshot)
    return replace(outcome, findings=tuple(warnings))
