# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compute the digest that identifies a plan, so that an apply runs exactly the plan that was approved."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Iterator, Sequence

from ...model.changes import AlterOwner, Change, Grant, PrivilegeChange, ReassignOwned, Revoke, SetPassword
from ...model.options import PolicyOptions
from ...model.roles import RoleRef
from ...model.server import Server
from ...model.state_changes import StateChange
from ...model.statement import Statement

#: Included in the digest. Changing it invalidates the plans that earlier releases saved.
DIGEST_VERSION = "1"


def compute_digest(
    server: Server,
    options: PolicyOptions,
    sql: Sequence[str],
    statements: Iterable[Statement] = (),
    access: str = "",
    state_changes: Iterable[StateChange] = (),
    changes: Iterable[Change] = (),
    former_members: Iterable[RoleRef] = (),
) -> str:
    """Return the digest of a plan, in the form ``sha256:HEX``.

    Args:
        server: Identifies the cluster and the database.
        options: The options that the plan was made with.
        sql: The text of all statements, in execution order.
        statements: The trailing statements of ``sql``, with their changes.
        access: The digest of the changes to effective access (``Impact.digest``).
        state_changes: The planned writes to the state store. Only those that need approval count.
        changes: All changes of the plan, including those that an earlier attempt committed in other databases.
        former_members: See ``Plan``. No statement shows these terminations.
    """
    statements = list(statements)
    content: list[object] = [DIGEST_VERSION, server.system_identifier, server.database]
    content += [options.mode, options.adopt_schema_owners]
    content.append(list_to_approve(sql, statements))

    # The text of ALL ... IN SCHEMA does not show which objects it affects.
    unnamed_objects = set()
    for change in list_schema_wide_changes(statements):
        for item in change.target.objects:
            unnamed_objects.add((change.target.kind, change.target.schema, item.label))
    if unnamed_objects:
        content.append(sorted(unnamed_objects))

    content += _list_transfer_risks(changes)
    content += sorted(("terminate", login.name) for login in former_members)
    content.append(access)
    content += list_state_to_approve(state_changes)
    encoded = json.dumps(content, ensure_ascii=True).encode()
    return "sha256:" + hashlib.sha256(encoded).hexdigest()


def _list_transfer_risks(changes: Iterable[Change]) -> list[tuple[str, ...]]:
    """Return what the statements omit about transfers: the shared objects, and what the guards depend on."""
    risks: set[tuple[str, ...]] = set()
    for change in changes:
        if isinstance(change, AlterOwner) and not change.relation.trusted:
            risks.add(("untrusted", change.before.name, change.owner.name))
        elif isinstance(change, ReassignOwned):
            if change.owns_objects and not change.relation.trusted:
                kind = "manages roles" if change.relation.manages_roles else "untrusted"
                risks.add((kind, change.role.name, change.new_owner.name))
            if change.shared:
                risks.add(("shared", change.role.name, change.new_owner.name, *change.shared))
            risks.update(("routine", change.database or "", routine) for routine in change.routines)
    return sorted(risks)


def list_to_approve(sql: Sequence[str], statements: Sequence[Statement]) -> list[str]:
    """Return the text of the statements that need approval.

    Setting a password needs none, because either the playbook or an approved ``AdoptPassword`` has chosen the login.

    Args:
        sql: The text of all statements of the plan.
        statements: The trailing statements of ``sql``, with their changes.
    """
    texts = list(sql[: len(sql) - len(statements)])
    for statement in statements:
        if not _only_sets_passwords(statement):
            texts.append(statement.text)
    return texts


def list_state_to_approve(state_changes: Iterable[StateChange]) -> list[str]:
    """Return the state changes that need approval, in a canonical form and order."""
    keys = set()
    for change in state_changes:
        if change.approval_key is not None:
            keys.add(json.dumps(change.approval_key))
    return sorted(keys)


def list_schema_wide_changes(statements: Iterable[Statement]) -> Iterator[PrivilegeChange]:
    """Yield the changes that are made with ALL ... IN SCHEMA."""
    for statement in statements:
        if not statement.all_in_schema:
            continue
        for change in statement.changes:
            if isinstance(change, (Grant, Revoke)):
                yield change


def needs_approval(change: Change) -> bool:
    """Return False for setting a password, and True for any other change, including the removal of a password."""
    return not isinstance(change, SetPassword) or change.clear


def _only_sets_passwords(statement: Statement) -> bool:
    if not statement.changes:
        return False
    return not any(map(needs_approval, statement.changes))
