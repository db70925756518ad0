# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the pg_cron jobs of the roles that a plan drops."""

from __future__ import annotations

from collections.abc import Sequence

from ..catalog.cron_jobs import CronJob, find_cron_databases, read_cron_jobs
from ..common.failure import Failure
from ..common.findings import MAX_NAME_LENGTH, Finding, join_names, truncate_text
from ..common.grouping import group_by, select
from ..db.database import Database
from ..model.changes import Change, DropRole
from .other_databases import open_transaction_in


def warn_about_cron_jobs(db: Database, database: str, changes: Sequence[Change]) -> list[Finding]:
    """Return warnings about the jobs that will lose their role, or about job tables that could not be read.

    Args:
        db: The managed database, with an open transaction.
        database: Its name on the server. pg_cron can be installed in another one.
        changes: The plan's changes.
    """
    roles = sorted(change.role.name for change in select(changes, DropRole))
    if not roles:
        return []
    warnings = _describe_jobs(read_cron_jobs(db.connection, roles), roles, database)
    for name in find_cron_databases(db.connection):
        if name == database:
            continue
        try:
            with open_transaction_in(db, name, read_only=True) as other:
                jobs = read_cron_jobs(other.connection, roles)
        except Failure:
            jobs = None
        warnings += _describe_jobs(jobs, roles, name)
    return warnings


def _describe_jobs(jobs: Sequence[CronJob] | None, roles: Sequence[str], database: str) -> list[Finding]:
    if jobs is None:
        names = join_names([f'"{role}"' for role in roles])
        return [
            Finding.warning(
                "cron_jobs_unreadable",
                f'could not check database "{database}" for pg_cron jobs of {names}. '
                "Query cron.job there as the role itself, or as one that bypasses row security.",
                roles=roles,
            )
        ]
    warnings = []
    for role, own_jobs in sorted(group_by(jobs, lambda job: job.role).items()):
        labels = join_names([_label_job(job) for job in own_jobs])
        warnings.append(
            Finding.warning(
                "cron_jobs_orphaned",
                f'retiring role "{role}" leaves pg_cron jobs in database "{database}" that can no longer run: '
                f"{labels}. Unschedule them, or schedule them as another role.",
                roles=[role],
                objects=map(_label_job, own_jobs),
            )
        )
    return warnings


def _label_job(job: CronJob) -> str:
    if job.name is None:
        return f"job {job.id}"
    return f"job {job.id} ({truncate_text(job.name, MAX_NAME_LENGTH)})"
