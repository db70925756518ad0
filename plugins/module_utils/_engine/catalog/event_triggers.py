# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the event triggers that a statement fires, and name them in its error."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import NamedTuple

from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure
from ..db.database import Database
from ..db.queries import Reader, read
from ..db.send import is_presumed_conflict

_EVENT_TRIGGERS = """
SELECT e.evttags, quote_ident(e.evtname), quote_ident(n.nspname), quote_ident(p.proname),
       EXISTS (SELECT FROM unnest(p.proconfig) AS item WHERE starts_with(item, 'search_path='))
FROM pg_event_trigger AS e
JOIN pg_proc AS p ON p.oid = e.evtfoid
JOIN pg_namespace AS n ON n.oid = p.pronamespace
WHERE e.evtenabled <> 'D' AND e.evtevent IN ('ddl_command_start', 'ddl_command_end', 'sql_drop') ORDER BY e.evtname
"""

#: undefined_table, undefined_function and undefined_object.
_UNDEFINED = ("42P01", "42883", "42704")


class EventTrigger(NamedTuple):
    """An enabled event trigger and its function. The names are quoted for SQL."""

    name: str
    schema: str
    function: str
    sets_search_path: bool


def query_event_triggers(statements: Sequence[str]) -> Reader[list[EventTrigger]]:
    """Return the event triggers that fire for any of these statements."""
    (rows,) = yield [(_EVENT_TRIGGERS, ())]
    triggers = []
    for tags, *columns in rows:
        if tags is None or any(statement.startswith(tuple(tags)) for statement in statements):
            triggers.append(EventTrigger(*columns))
    return triggers


@contextmanager
def naming_event_triggers(db: Database) -> Iterator[None]:
    """Add a hint to a statement's error if an event trigger may have raised it. Looking rolls the transaction back."""
    try:
        yield
    except Failure as failure:
        triggers: list[EventTrigger] = []
        unexplained = has_trait(failure.code, Trait.GENERIC) or is_presumed_conflict(failure)
        if unexplained and failure.statement and not db.connection.closed:
            # A statement for another database begins with a comment.
            command = re.sub(r"\A/\*.*?\*/ ", "", failure.statement)
            with suppress(Failure), db.read_only():
                triggers = read(db.connection, query_event_triggers([command]))

        # A trigger can call other functions, but its own is always in the error's context.
        raising = [each for each in triggers if re.search(rf"(?<!\w){re.escape(each.function)}\(\)", failure.context)]
        names = ", ".join(each.name for each in raising or triggers)
        if raising:
            remedy = _describe_remedy(raising, failure)
            hint = f"The error comes from event trigger {names}, which fires for this statement. {remedy}"
        elif triggers and failure.hint is None:
            hint = f"The error may come from event trigger {names}, which fires for this statement."
        else:
            raise
        raise failure.with_hint(hint) from None


def _describe_remedy(triggers: Sequence[EventTrigger], failure: Failure) -> str:
    """Return the remedy for an error in the function that these triggers share."""
    trigger = triggers[0]
    function = f"{trigger.schema}.{trigger.function}()"
    if failure.sqlstate in _UNDEFINED and not trigger.sets_search_path:
        schemas = ", ".join(dict.fromkeys((trigger.schema, "public", "pg_temp")))
        return (
            "A run has only pg_catalog in its search_path, so qualify the names in the trigger's function, or give it "
            f"the schemas that it needs, for example: ALTER FUNCTION {function} SET search_path = {schemas}"
        )
    if failure.hint is not None and failure.code != "concurrent_update":
        return failure.hint
    disable = "; ".join(f"ALTER EVENT TRIGGER {each.name} DISABLE" for each in triggers)
    return f"Check function {function}, or disable the trigger for the run: {disable}"
