# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format the steps of all remedies as one psql script, which is safe to paste as a whole."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import groupby

from ..common.display_names import format_count
from ..common.escaping import escape_invisible, is_visible
from ..common.remedies import PROVIDER, SUPERUSER, Stage, Step, compose_prerequisites
from ..model.quoting import compose, to_text
from ..model.session_settings import PIN_SEARCH_PATH

#: The number of characters of SQL after which the remaining steps are left to the next run.
_MAX_SIZE = 100_000

_REVIEW = "These statements are part of the plan, and need the same review. No guard or undo script covers them."
_HEADINGS = {
    Stage.PREREQUISITES: "Privileges that the run lacks.",
    Stage.REPAIRS: "Repairs that the messages above describe.",
    Stage.NEW_ROLES: _REVIEW,
    Stage.PLAN: _REVIEW,
    Stage.DRIFT: "These statements remove drift that no run removes. Review them like a plan.",
}


def format_suggested_sql(steps: Sequence[Step], leaks: Callable[[str], bool]) -> str:
    """Return the script. ``leaks`` says whether a text contains a secret."""
    ordered = _arrange(steps)
    shown: list[Step] = []
    size = 0
    omission = ""
    # Later steps can depend on earlier ones, so only the end is ever omitted.
    for step in ordered:
        text = "\n".join(step.sql)
        size += len(text)
        if leaks(text) or not is_visible(step.database or ""):
            omission = "cannot be printed. Run the task as a login that may make these changes."
        elif shown and size > _MAX_SIZE:
            omission = "will be printed by the next run."
        if omission:
            break
        shown.append(step)

    lines = []
    runners = list(dict.fromkeys(step.run_as for step in shown))
    for run_as, own in groupby(shown, lambda step: step.run_as):
        if run_as == PROVIDER:
            lines.append("-- Only the provider can run this, unless the service makes an exception for its admin.")
            lines.append("-- If it fails as the admin login, use the provider's console, or change the manifest:")
        else:
            lines.append(escape_invisible(f"-- Run in psql as {run_as}:"))
        lines += _format_steps(list(own))
    if omission:
        count = sum(len(step.sql) for step in ordered[len(shown) :])
        lines.append(f"-- INCOMPLETE: {format_count(count, 'more statement')} {omission}")
    if shown:
        lines.append(escape_invisible(f"-- End of the SQL for {' and '.join(runners)}. Afterward, plan again."))
    return "\n".join(lines)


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


def _format_steps(steps: Sequence[Step]) -> Iterator[str]:
    """Yield a transaction for each run of steps in the same database, so that a failed statement stops the others."""
    heading = ""
    noted: set[str] = set()
    for (database, in_transaction), group in groupby(steps, lambda step: (step.database, step.in_transaction)):
        body = []
        for step in group:
            if heading != _HEADINGS[step.stage]:
                heading = _HEADINGS[step.stage]
                body.append(f"-- {heading}")
            body += [escape_invisible(f"-- {note}") for note in step.notes if note not in noted]
            noted.update(step.notes)
            body += [f"{sql};" for sql in step.sql]

        if database is not None:
            yield _compose_connect(database)
        # The owner of a database chooses its encoding, its search path and the role that a new session runs as.
        if not "".join([database or "", *body]).isascii():
            yield "\\encoding UTF8"
        if in_transaction:
            yield f"BEGIN READ WRITE; SET LOCAL ROLE NONE; {PIN_SEARCH_PATH};"
        if database is not None:
            # After a failed \connect, an interactive psql stays in the previous database.
            yield to_text(
                compose("SELECT FROM {}.pg_catalog.pg_class LIMIT 0; -- Fails in any other database.", database)
            )
        yield from body
        if in_transaction:
            yield "COMMIT;"


def _compose_connect(database: str) -> str:
    """Return the command as pg_dumpall writes it, because psql could take an unusual name for a connection string."""
    if re.fullmatch(r"[a-z_][a-z0-9_]*", database):
        return f"\\connect {database}"
    quoted = database.replace("\\", "\\\\").replace("'", "\\'").replace('"', '""')
    return f"\\connect -reuse-previous=on \"dbname='{quoted}'\""
