# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format the steps of all remedies as one psql script."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from ..common.display_names import format_count
from ..common.escaping import escape_invisible
from ..common.remedies import PROVIDER, SUPERUSER, Stage, Step, compose_prerequisites
from ..model.session_settings import PIN_SEARCH_PATH
from . import psql

#: The number of characters of SQL after which the remaining steps are left to the next run.
_MAX_SIZE = 100_000

_REVIEW = "These statements are part of the plan, and need the same review. No guard or undo script covers them."
_HEADINGS = {
    Stage.PREREQUISITES: "Privileges that the run lacks.",
    Stage.REPAIRS: "Repairs that the messages above describe.",
    Stage.NEW_ROLES: _REVIEW,
    Stage.NEW_DATABASES: _REVIEW,
    Stage.PLAN: _REVIEW,
    Stage.DRIFT: "These statements remove drift that no run removes. Review them like a plan.",
}


class Cluster(NamedTuple):
    """The cluster that a script is for, as far as the task got to know it.

    Attributes:
        server: The host and the port, as the task has reached them.
        version: The server's major version.
        system_identifier: Empty if it is unknown.
    """

    server: str = ""
    version: int = 0
    system_identifier: str = ""


def format_suggested_sql(steps: Sequence[Step], cluster: Cluster, leaks: Callable[[str], bool]) -> str:
    """Return the script. ``leaks`` says whether a text contains a secret."""
    ordered = _arrange(steps)
    shown: list[Step] = []
    size = 0
    omission = ""
    # Later steps can depend on earlier ones, so only the end is ever omitted.
    for step in ordered:
        text = "\n".join(step.sql)
        size += len(text)
        if leaks(text):
            omission = "cannot be printed. Run the task as a login that may make these changes."
        elif shown and size > _MAX_SIZE:
            omission = "will be printed by the next run."
        if omission:
            break
        shown.append(step)

    lines: list[str] = []
    runners = list(dict.fromkeys(step.run_as for step in shown))
    for run_as, own in groupby(shown, lambda step: step.run_as):
        is_first = not lines
        if run_as == PROVIDER:
            lines.append("-- Only the provider can run this, unless the service makes an exception for its admin.")
            lines.append("-- If it fails as the admin login, use the provider's console, or change the manifest:")
        else:
            lines.append(escape_invisible(f"-- Run in psql as {run_as}:"))
        server = cluster.server or "the task's login_host"
        lines += psql.comment([f"For the cluster at {server}. Save this in a file, and use psql -X -f FILE."])
        lines += psql.compose_settings()
        if is_first:
            # If one role runs the sections of several, an error must stop the later sections too.
            lines.append(psql.FORGET_ERRORS)
        lines += [*_format_steps(list(own), cluster), psql.RESTORE_AUTOCOMMIT]
    if omission:
        count = sum(len(step.sql) for step in ordered[len(shown) :])
        lines.append(f"-- INCOMPLETE: {format_count(count, 'more statement')} {omission}")
    if shown:
        lines.append(escape_invisible(f"-- End of the SQL for {' and '.join(runners)}. Afterward, plan again."))
    return psql.join_lines(lines)


def _arrange(steps: Sequence[Step]) -> list[Step]:
    """Return the distinct steps in execution order, all with SQL. If any needs a superuser, that role runs them all."""
    statements = compose_prerequisites([step.prerequisite for step in steps if step.prerequisite])
    needs_superuser = any(step.run_as == SUPERUSER for step in steps)
    distinct: dict[object, Step] = {}
    for step in steps:
        if step.prerequisite:
            step = step._replace(sql=(statements[step.prerequisite],))
        if needs_superuser:
            step = step._replace(run_as=SUPERUSER)
        distinct.setdefault(step.creates or (step.sql, step.database), step)
    return sorted(distinct.values(), key=lambda step: step.stage)


def _format_steps(steps: Sequence[Step], cluster: Cluster) -> Iterator[str]:
    """Yield a transaction for each run of steps in the same database. After an error, none of them commits."""
    noted: set[str] = set()
    for (database, in_transaction), group in groupby(steps, lambda step: (step.database, step.in_transaction)):
        own = list(group)
        body = [""]
        for step in own:
            notes = (_HEADINGS[step.stage], *step.notes)
            body += psql.comment(note for note in notes if note not in noted)
            noted.update(notes)
            body += [f"{sql};" for sql in step.sql]
        body.append("")

        if database is not None:
            yield from psql.compose_connect(psql.quote_database(database))
        yield from _compose_begin(cluster.version)
        if own[0] is steps[0] and cluster.system_identifier:
            yield psql.compose_cluster_check(cluster.system_identifier)
        if database is not None:
            yield psql.compose_database_check(database)

        if in_transaction:
            yield from (*body, *psql.COMMIT)
        elif own[0].stage is Stage.NEW_DATABASES:
            # CREATE DATABASE cannot run in a transaction block, and psql starts none for it.
            yield from (psql.CHECK_FOR_ERRORS, r"\if :ERROR \else \\", "COMMIT;", *body, r"\endif \\")
        else:
            # No rollback brings a terminated session back.
            yield from (psql.CHECK_FOR_ERRORS, *body, "COMMIT;")


def _compose_begin(version: int) -> list[str]:
    """Begin a transaction, and in the same query override the settings that the database's owner has chosen."""
    timeouts = [psql.NO_IDLE_TIMEOUT, "SET LOCAL statement_timeout = 0"]
    if version >= 17:
        timeouts.append("SET LOCAL transaction_timeout = 0")
    return [
        rf"BEGIN READ WRITE\; SET LOCAL ROLE NONE\; {PIN_SEARCH_PATH}\; SET LOCAL lock_timeout = '3s'\;",
        "  " + r"\; ".join(timeouts) + ";",
    ]
