# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Infer from a role's transactions which of its statements ``pg_stat_statements`` may have missed.

The extension counts a statement in ExecutorEnd, which an aborted transaction skips. It therefore misses failed
statements, and also successful queries whose portal is still open. In the extended query protocol, the unnamed portal
stays open until the next statement, so a client that disconnects without COMMIT loses its last query. A named portal,
as used for JDBC's fetch size, is lost at a ROLLBACK too.
"""

from __future__ import annotations

from dataclasses import dataclass

from .model import DELETED, INSERT_ABORTED, PLANNED, READ, UPDATED, BlindSpot, TrackedStatement
from .statement_text import find_command
from .tokens import tokenize

#: A write can fail in any transaction, and an application may depend on the error, such as a unique violation.
FAILED_WRITES = frozenset(
    [
        BlindSpot("INSERT", INSERT_ABORTED, "failed_statements"),
        BlindSpot("UPDATE", UPDATED, "failed_statements"),
        BlindSpot("DELETE", DELETED, "failed_statements"),
    ]
)

UNCOMMITTED = "uncommitted_transactions"

#: A query can lock rows, which requires UPDATE, and call functions, including those that use a sequence.
_LOST_QUERIES = frozenset(
    BlindSpot(privilege, READ, UNCOMMITTED) for privilege in ("SELECT", "UPDATE", "EXECUTE", "USAGE")
)

#: The last query of a session may have scanned nothing, as with LIMIT 0.
_LOST_LAST_QUERIES = frozenset([BlindSpot("SELECT", PLANNED, UNCOMMITTED)])


@dataclass
class Transactions:
    """The transaction commands of one role.

    Attributes:
        begun: The number of transactions that it started.
        ended: The number of transactions that it ended with a command.
        rolled_back: Whether it rolled back a transaction or a subtransaction.
    """

    begun: int = 0
    ended: int = 0
    rolled_back: bool = False

    def add(self, statement: TrackedStatement) -> None:
        """Count a statement if it is a transaction command."""
        text = statement.text or ""
        command = find_command(text)
        if command not in ("begin", "start", "commit", "end", "rollback", "abort"):
            return
        keywords = {token.keyword for token in tokenize(text)}
        self.rolled_back |= command in ("rollback", "abort")
        starts_next = "chain" in keywords and "no" not in keywords
        if command in ("begin", "start"):
            self.begun += statement.calls
        elif keywords.isdisjoint(("to", "prepared")) and not starts_next:
            self.ended += statement.calls

    def find_blind_spots(self, *, switched_to: bool) -> frozenset[BlindSpot]:
        """Return the queries that may be missing. After SET ROLE, the transaction commands can be another role's."""
        if switched_to or self.begun != self.ended:
            return _LOST_QUERIES | _LOST_LAST_QUERIES
        if self.rolled_back:
            return _LOST_QUERIES
        return frozenset()
