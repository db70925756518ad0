# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that note lent access."""

from __future__ import annotations

from typing import Any, List, Sequence

from ..catalog.loans import COLUMNS, SAME_ROW, TABLE, Store
from ..catalog.quoting import compose
from ..common.driver import sql
from ..common.privileges import STORE_SCHEMA
from ..common.timestamps import instant
from ..manifest.policy import Loan
from .notes import create_notes

#: For so many seconds after a note, its membership can still come.
NEW_FOR = 300


def create_table(store: Store) -> List[Any]:
    """Compose what creates the table of loans, if it is missing."""
    if store.table:
        return []
    return create_notes({TABLE: ", ".join(f"{name} {kind}" for name, kind in COLUMNS.items())}, schema=not store.schema)


def write_note(loan: Loan, group: int, member: int, row_version: str, system_identifier: str) -> Any:
    """Compose the statement that notes a loan."""
    values = {
        "role": loan.group,
        "member": loan.member,
        "until": instant(loan.until),
        "reason": loan.reason,
        "asked_by": loan.asked_by,
        "approved_by": loan.approved_by,
        "first_lent": instant(loan.first),
        "system_identifier": system_identifier,
        "role_oid": group,
        "member_oid": member,
        "row_version": row_version,
    }
    table, columns = sql.Identifier(STORE_SCHEMA, TABLE), [sql.Identifier(name) for name in values]
    return compose("INSERT INTO {} ({}) VALUES ({})", table, columns, [sql.Literal(value) for value in values.values()])


def shorten_loan(note: str, until: int) -> Any:
    """Compose the statement that gives a loan an earlier end, in microseconds since 1970 UTC."""
    table = sql.Identifier(STORE_SCHEMA, TABLE)
    return compose("UPDATE {} SET until = {} WHERE id = {}", table, sql.Literal(instant(until)), sql.Literal(note))


def close_notes(system_identifier: str, declared: Sequence[str], seen: Sequence[str]) -> Any:
    """Compose the statement that notes the end of loans.

    ``declared``: those that the manifest now gives itself. All others end if their membership is gone. That of a new
    note can be about to be committed, unless the run has ``seen`` it.
    """
    return compose(
        "UPDATE {} AS l SET ended = now() WHERE ended IS NULL AND system_identifier = {} AND (id = ANY({}::uuid[])"
        f" OR (id = ANY({{}}::uuid[]) OR lent < now() - interval '{NEW_FOR} seconds')"
        f" AND NOT EXISTS (SELECT FROM pg_auth_members AS m WHERE {SAME_ROW}))",
        sql.Identifier(STORE_SCHEMA, TABLE),
        sql.Literal(system_identifier),
        sql.Literal(list(declared)),
        sql.Literal(list(seen)),
    )
