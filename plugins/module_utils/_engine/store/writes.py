# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that write to the state tables. Only ``Store`` runs them, after its trust check.

An expiry is never updated in place. ``prepare`` inserts a row, ``confirm`` deletes the rows that the plan had read, and
the earliest row applies in between. A shorter expiry thus takes effect before the main commit and a longer one after
it, and a run cannot delete an expiry that a concurrent run has recorded.
"""

from __future__ import annotations

import json
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from ..common.driver import sql
from ..common.grouping import select
from ..common.privileges import PUBLIC, PUBLIC_OID, STORE_SCHEMA
from ..common.timestamps import format_timestamp
from ..db.sealed import seal_digest
from ..model.quoting import compose, to_text
from ..model.records import MEMBERSHIP, ROLE, mark_privilege
from ..model.server import Identity
from ..model.state_changes import (
    AddDirectoryUser,
    AdoptPassword,
    CloseExpiry,
    CloseTemporaryAccess,
    CreateStore,
    DeleteFingerprint,
    OpenTemporaryAccess,
    ReleasePassword,
    RemoveDirectoryUser,
    SetExpiry,
    SetFingerprint,
    SetStateReader,
    SetTemporaryAccessPolicy,
    ShortenTemporaryAccess,
    StateChange,
)
from .schema import IS_ORIGINAL_ROW, compose_reader_privileges

_FINGERPRINTS = f"{STORE_SCHEMA}.password_fingerprint"


@dataclass(frozen=True)
class PendingWrite:
    """The state changes of a plan, with the values that are known only after its statements have run.

    Attributes:
        changes: The planned changes.
        transaction_id: The 64-bit ID of the main transaction, which also serves as the run's token.
        role_oids: The OID of each role by name, including the roles that the transaction has created.
        row_versions: The ``xmin`` of each temporary membership, by group and member name.
        fingerprints: The new password fingerprints, by role name.
        column_numbers: The ``attnum`` of each column with a new expiry, by table OID and column name.
        grantors: The grantor OID of each temporary membership, by group and member name.
        schema_oids: The OID of each schema that the transaction has created, by name.
    """

    changes: Sequence[StateChange]
    transaction_id: int
    role_oids: Mapping[str, int]
    row_versions: Mapping[tuple[str, str], str]
    fingerprints: Mapping[str, bytes] = field(repr=False)
    column_numbers: Mapping[tuple[int | None, str], int] = field(default_factory=dict)
    grantors: Mapping[tuple[str, str], int] = field(default_factory=dict)
    schema_oids: Mapping[str, int] = field(default_factory=dict)


def compose_prepare(write: PendingWrite, identity: Identity) -> list[str]:
    """Return the statements that must commit before the main transaction. None of them prolongs access."""
    statements = _insert_records(write, identity)
    statements += _invalidate_fingerprints(write, identity)
    statements += _replace_policies(write, identity, committed=False)
    released = [record_id for change in select(write.changes, ReleasePassword) for record_id in change.ids]
    statements += _delete("managed_password", released)
    for shortened in select(write.changes, ShortenTemporaryAccess):
        update = _update("temporary_access", "until = least(until, {}) WHERE id = {}")
        statements.append(_with_values(update, format_timestamp(shortened.until), shortened.record.id))
    return statements


def is_effective_unconfirmed(change: StateChange) -> bool:
    """Return whether ``compose_prepare`` alone puts a change into effect."""
    if isinstance(change, SetExpiry):
        return change.shortens
    if isinstance(change, OpenTemporaryAccess):
        return not change.renews
    if isinstance(change, SetTemporaryAccessPolicy):
        return change.policy is None
    return isinstance(
        change, (CreateStore, AddDirectoryUser, ShortenTemporaryAccess, ReleasePassword, DeleteFingerprint)
    )


def compose_confirm(write: PendingWrite, identity: Identity) -> list[str]:
    """Return the statements to run after the main commit, following those of ``compose_fingerprints``."""
    statements = _confirm_expiries(write.changes)
    statements += _confirm_directory_users(write.changes)
    statements += _replace_policies(write, identity, committed=True)
    statements += _adopt_passwords(write, identity)
    # The store's connection cannot see a new role any earlier.
    for reader in select(write.changes, SetStateReader):
        statements += compose_reader_privileges(reader.role, granted=reader.granted)

    closed = [change.record.id for change in select(write.changes, CloseTemporaryAccess)]
    for grant in select(write.changes, OpenTemporaryAccess):
        closed += grant.replaces
    statements += _close("temporary_access", closed)

    token = f"transaction_id = {write.transaction_id}"
    if select(write.changes, DeleteFingerprint):
        statements.append(f"DELETE FROM {_FINGERPRINTS} WHERE {token} AND fingerprint IS NULL")
    if write.fingerprints:
        # A fingerprint is valid only while this column matches the row's xmin.
        own_id = "pg_current_xact_id()::text::int8"
        statements.append(f"UPDATE {_FINGERPRINTS} SET transaction_id = {own_id} WHERE {token}")
    return statements


def compose_fingerprints(write: PendingWrite, key: str) -> list[str]:
    """Return the statements that store the fingerprints, unless a later run has replaced this run's token.

    They are encrypted with ``key``, which ``sealed.begin_sealing`` must have returned in the same transaction.
    """
    # In a join with a VALUES list, a nested loop would decrypt every fingerprint again for each row.
    statements = []
    rows = sorted((write.role_oids[role], fingerprint) for role, fingerprint in write.fingerprints.items())
    for number, (oid, fingerprint) in enumerate(rows):
        statements.append(
            f"UPDATE {_FINGERPRINTS} SET fingerprint = {seal_digest(key, number, fingerprint)}"
            f" WHERE role_oid = '{oid}' AND transaction_id = {write.transaction_id}"
        )
    return statements


def _insert_records(write: PendingWrite, identity: Identity) -> list[str]:
    """Return the statements that insert new expiries, directory users and temporary memberships."""
    expiries = []
    users = []
    grants = []
    for change in write.changes:
        if isinstance(change, SetExpiry) and change.until is not None:
            expiries.append(_build_expiry_row(change, change.until, write, identity))
        elif isinstance(change, AddDirectoryUser):
            users.append(_build_membership_row(change, write, identity))
        elif isinstance(change, OpenTemporaryAccess):
            grants.append(_build_temporary_access_row(change, write, identity))
    statements = _insert("entry_expiry", expiries)
    statements += _insert("directory_user", users)
    statements += _insert("temporary_access", grants)
    return statements


def _build_row(role: str, write: PendingWrite, identity: Identity) -> dict[str, Any]:
    """Return the columns that every new record has."""
    return {
        "id": str(uuid.uuid4()),
        "system_identifier": identity.system_identifier,
        "role": role,
        "role_oid": PUBLIC_OID if role == PUBLIC else write.role_oids[role],
        "recorded_at": "now",
        "transaction_id": write.transaction_id,
    }


def _build_expiry_row(change: SetExpiry, until: datetime, write: PendingWrite, identity: Identity) -> dict[str, Any]:
    subject = change.subject
    row = _build_row(subject.role, write, identity)
    row.update(kind=subject.kind, until=format_timestamp(until), entry=change.entry)
    if subject.kind == MEMBERSHIP:
        row.update(object=subject.name, object_oid=write.role_oids[subject.name])
    elif subject.is_privilege:
        object_oid = change.object_oid
        if object_oid is None and (subject.future or subject.kind == "schema"):
            # The main transaction has just created the schema.
            object_oid = write.schema_oids.get(subject.schema if subject.future else subject.name)
        row.update(
            database=identity.database,
            database_oid=identity.database_oid,
            schema=subject.schema or None,
            object=subject.name,
            object_oid=object_oid,
            column_name=subject.column or None,
            privilege=mark_privilege(subject, implied=change.implied),
            column_number=write.column_numbers.get((change.object_oid, subject.column)),
        )
    if change.spared_children:
        row["spared_children"] = json.dumps(sorted(change.spared_children), ensure_ascii=False)
    return row


def _build_membership_row(
    change: AddDirectoryUser | OpenTemporaryAccess, write: PendingWrite, identity: Identity
) -> dict[str, Any]:
    row = _build_row(change.group, write, identity)
    row.update(member=change.member, member_oid=write.role_oids[change.member])
    return row


def _build_temporary_access_row(change: OpenTemporaryAccess, write: PendingWrite, identity: Identity) -> dict[str, Any]:
    return {
        **_build_membership_row(change, write, identity),
        "row_version": write.row_versions[change.group, change.member],
        "grantor_oid": write.grantors.get((change.group, change.member)),
        "granted_at": "now",
        "first_granted_at": format_timestamp(change.first_granted_at),
        "until": format_timestamp(change.until),
        "reason": change.reason,
        "requested_by": change.requested_by,
        "approved_by": change.approved_by,
    }


def _replace_policies(write: PendingWrite, identity: Identity, *, committed: bool) -> list[str]:
    """Return the statements that delete the changed policies, and insert their new rows if ``committed``."""
    changes = select(write.changes, SetTemporaryAccessPolicy)
    if not changes:
        return []
    rows = []
    for change in changes:
        if change.policy is None or not committed:
            continue
        max_duration = f"{change.policy.max_duration.total_seconds()} seconds"
        for member in change.policy.eligible:
            row = _build_row(change.group, write, identity)
            rows.append({**row, "member": member, "member_oid": write.role_oids[member], "max_duration": max_duration})

    # The rows are matched to their groups as in reads.py.
    delete = (
        f"DELETE FROM {STORE_SCHEMA}.temporary_access_policy AS t"
        f" WHERE CASE WHEN nullif(system_identifier, '') = {{}} AND {IS_ORIGINAL_ROW}"
        " THEN role_oid = ANY({}::oid[]) ELSE role = ANY({}::text[]) END"
    )
    groups = [change.group for change in changes]
    oids = [write.role_oids[group] for group in groups]
    return [_with_values(delete, identity.system_identifier, oids, groups), *_insert("temporary_access_policy", rows)]


def _adopt_passwords(write: PendingWrite, identity: Identity) -> list[str]:
    replaced: list[str] = []
    rows = []
    for change in select(write.changes, AdoptPassword):
        replaced += change.replaces
        row = _build_row(change.role, write, identity)
        rows.append({**row, "database": identity.database, "database_oid": identity.database_oid})
    return _delete("managed_password", replaced) + _insert("managed_password", rows)


def _invalidate_fingerprints(write: PendingWrite, identity: Identity) -> list[str]:
    """Return the statements that replace the affected fingerprints with the run's token.

    The main transaction already holds a lock on each role, so concurrent runs get here in the order of their commits.
    """
    names = {}
    for deleted in select(write.changes, DeleteFingerprint):
        names[deleted.role_oid] = deleted.role
    for updated in select(write.changes, SetFingerprint):
        names[write.role_oids[updated.role]] = updated.role
    if not names:
        return []

    # A restored row has the role's name but another OID. The name in an orphaned row is excluded, because it may now
    # belong to another role, whose row must stay.
    current_names = []
    for oid, name in names.items():
        if write.role_oids.get(name) == oid:
            current_names.append(name)
    delete_restored = f"DELETE FROM {_FINGERPRINTS} WHERE role = ANY({{}}::text[]) AND role_oid <> ALL({{}}::oid[])"
    statements = [_with_values(delete_restored, current_names, list(names))]

    token = {"system_identifier": identity.system_identifier, "transaction_id": write.transaction_id}
    rows = []
    for oid, name in sorted(names.items()):
        rows.append({**token, "role": name, "role_oid": oid})
    upsert = _on_conflict("role_oid", "role", "system_identifier", "table_oid", "transaction_id", "fingerprint")
    statements += _insert("password_fingerprint", rows, upsert)
    return statements


def _confirm_expiries(changes: Sequence[StateChange]) -> list[str]:
    """Return the statements that retire the expiries that were replaced or enforced."""
    deleted: list[str] = []
    closed: list[str] = []
    for expiry in select(changes, SetExpiry):
        deleted += expiry.replaces
    memberships: dict[bool, list[str]] = {}
    for change in select(changes, CloseExpiry):
        # An expired role keeps its row, so that entries that still name the role do not restore its access.
        if change.record.subject.kind == ROLE and not change.record.orphaned:
            closed.append(change.record.id)
        # So does a revoked membership, by which later runs find the sessions that have outlasted it.
        elif change.allowed_set_role is not None:
            memberships.setdefault(change.allowed_set_role, []).append(change.record.id)
        else:
            deleted.append(change.record.id)
    statements = _delete("entry_expiry", deleted) + _close("entry_expiry", closed)
    for allowed_set_role, ids in memberships.items():
        update = _update("entry_expiry", "revoked_at = now(), allowed_set_role = {} WHERE id = ANY({}::uuid[])")
        statements.append(_with_values(update, allowed_set_role, ids))
    return statements


def _confirm_directory_users(changes: Sequence[StateChange]) -> list[str]:
    """Return the statements that retire the records of users who left or rejoined a group."""
    deleted: list[str] = []
    closed: list[str] = []
    for added in select(changes, AddDirectoryUser):
        deleted += added.replaces
    for removed in select(changes, RemoveDirectoryUser):
        if removed.disabled:
            closed.append(removed.record.id)
        else:
            deleted.append(removed.record.id)
    return _delete("directory_user", deleted) + _close("directory_user", closed)


def _insert(table: str, rows: Sequence[Mapping[str, Any]], on_conflict: str = "") -> list[str]:
    """Return one statement that inserts all rows, or none if there are no rows. Unknown keys are ignored."""
    if not rows:
        return []
    name = f"{STORE_SCHEMA}.{table}"
    defaults = f"json_populate_record(NULL::{name}, json_build_object('table_oid', '{name}'::regclass::oid))"
    statement = f"INSERT INTO {name} SELECT * FROM json_populate_recordset({defaults}, {{}}){on_conflict}"
    return [_with_values(statement, json.dumps(rows, ensure_ascii=False))]


def _on_conflict(key: str, *columns: str) -> str:
    assignments = ", ".join(f"{column} = excluded.{column}" for column in columns)
    return f" ON CONFLICT ({key}) DO UPDATE SET {assignments}"


def _delete(table: str, ids: list[str]) -> list[str]:
    if not ids:
        return []
    return [_with_values(f"DELETE FROM {STORE_SCHEMA}.{table} WHERE id = ANY({{}}::uuid[])", ids)]


def _close(table: str, ids: list[str]) -> list[str]:
    if not ids:
        return []
    return [_with_values(_update(table, "revoked_at = now() WHERE id = ANY({}::uuid[]) AND revoked_at IS NULL"), ids)]


def _update(table: str, rest: str) -> str:
    """Return an UPDATE after which a restored row is still recognized as one, although it has a new xmin."""
    table_oid = f"CASE WHEN {IS_ORIGINAL_ROW} THEN table_oid ELSE 0 END"
    return f"UPDATE {STORE_SCHEMA}.{table} AS t SET table_oid = {table_oid}, {rest}"


def _with_values(statement: str, *values: Any) -> str:
    """Return a statement with each ``{}`` replaced by a literal."""
    return to_text(compose(statement, *map(sql.Literal, values)))
