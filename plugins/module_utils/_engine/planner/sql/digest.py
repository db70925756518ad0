# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Identify a plan, so that a run applies exactly the approved one."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Iterator, Sequence

from ...model.changes import Grant, PrivilegeChange, Revoke, SetPassword
from ...model.options import PolicyOptions
from ...model.snapshot import Server
from ...model.state_changes import StateChange
from ...model.statement import Statement

#: Part of the digest, so that it never equals that of another release's plan.
DIGEST_VERSION = "1"


def compute_digest(
    server: Server,
    options: PolicyOptions,
    sql: Sequence[str],
    statements: Iterable[Statement] = (),
    access: str = "",
    state_changes: Iterable[StateChange] = (),
) -> str:
    """Return a digest of where a plan belongs, its options, its statements in their order, who loses and gains
    what, and the state changes that need approval.

    ``sql`` and ``statements``: see ``list_to_approve``. ``access``: see ``Impact.digest``.
    """
    statements = list(statements)
    reached = {
        (change.target.kind, change.target.schema, item.label)
        for change in list_schema_wide_changes(statements)
        for item in change.target.objects
    }
    where = [DIGEST_VERSION, server.system_identifier, server.database]
    how = [options.mode, options.adopt_schema_owners]
    what = [*where, *how, list_to_approve(sql, statements), *([sorted(reached)] if reached else []), access]
    what += list_state_to_approve(state_changes)
    return "sha256:" + hashlib.sha256(json.dumps(what, ensure_ascii=True).encode()).hexdigest()


def list_to_approve(sql: Sequence[str], statements: Sequence[Statement]) -> list[str]:
    """Return the statements that need an approval. Those that only set passwords need none, because the manifest
    declares the login and the secret store has the password.

    ``sql``: all statements of the plan. ``statements``: the last of them, with their changes.
    """
    earlier = sql[: len(sql) - len(statements)]
    return [*earlier, *(statement.text for statement in statements if not _sets_passwords(statement))]


def list_state_to_approve(state_changes: Iterable[StateChange]) -> list[str]:
    """Return the state changes that need approval, in a canonical form and order."""
    keys = [change.approval_key for change in state_changes]
    return sorted({json.dumps(key) for key in keys if key is not None})


def _sets_passwords(statement: Statement) -> bool:
    return bool(statement.changes) and all(
        isinstance(change, SetPassword) and not change.clear for change in statement.changes
    )


def list_schema_wide_changes(statements: Iterable[Statement]) -> Iterator[PrivilegeChange]:
    """Return the changes that statements with ALL ... IN SCHEMA make."""
    for statement in statements:
        if statement.all_in_schema:
            yield from (change for change in statement.changes if isinstance(change, (Grant, Revoke)))
