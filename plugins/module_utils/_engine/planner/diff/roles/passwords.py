# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the passwords to set or remove, and the fingerprints to record. The changes never contain a secret."""

from __future__ import annotations

import hmac
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime

from ....common.grouping import group_by
from ....common.timestamps import is_past
from ....common.verifiers import MD5, SCRAM, detect_verifier_kind, fingerprint, matches
from ....model.changes import Change, DropRole, Plan, RoleChange, SetPassword
from ....model.desired_state import DesiredState
from ....model.options import PasswordOptions
from ....model.policy import DesiredRole, Password, Policy
from ....model.records import Records
from ....model.roles import Role, RoleRef
from ....model.snapshot import Snapshot
from ....model.state_changes import AdoptPassword, DeleteFingerprint, ReleasePassword, SetFingerprint, StateChange
from ...sql.digest import list_state_to_approve, needs_approval
from ..filters import is_specifically_ignored
from .attributes import is_external, keeps_omitted
from .directory_users import make_user


def get_declared_passwords(policy: Policy) -> dict[str, Password]:
    """Return the declared passwords by role name."""
    return {role.name: role.password for role in policy.roles.values() if role.password is not None}


def find_rotatable_logins(
    policy: Policy, snapshot: Snapshot, records: Records, now: datetime
) -> dict[str, DesiredRole]:
    """Return an entry that sets nothing but the password for each existing login whose password needs no approval."""
    roles = {}
    for name, declared in policy.roles.items():
        oid = snapshot.role_oid(name)
        if declared.password is None or is_past(declared.until, now) or oid is None or not snapshot.roles[oid].login:
            continue
        if declared.managed_password and name not in records.adopted_passwords:
            continue
        roles[name] = replace(
            make_user(name, declared.source, snapshot.roles[oid], login=True), password=declared.password
        )
    return roles


def find_password_changes(
    policy: DesiredState, snapshot: Snapshot, options: PasswordOptions, created: Iterable[RoleRef]
) -> list[RoleChange]:
    """Return the changes that set or remove passwords.

    Args:
        policy: The manifest, with its passwords.
        snapshot: The cluster's roles, with their fingerprints and any readable verifiers.
        options: The ``update_password`` mode and the fingerprint key.
        created: The roles that the plan creates.
    """
    new_roles = {role.name: role for role in created}
    changes: list[RoleChange] = []
    for declared in policy.roles.values():
        password = declared.password
        oid = snapshot.role_oid(declared.name)
        if oid is None:
            if password is not None and declared.name in new_roles:
                changes.append(SetPassword(new_roles[declared.name], password.source, created=True))
        elif declared.expired:
            continue  # The role can no longer log in.
        elif password is None:
            changes += _plan_removal(
                declared, snapshot.roles[oid], snapshot, has_left=declared.name in policy.removed_users
            )
        elif _must_be_sent(declared, password, snapshot.roles[oid], snapshot, options):
            changes.append(SetPassword(snapshot.ref(oid), password.source, external=is_external(declared)))
    return changes


def _plan_removal(declared: DesiredRole, role: Role, snapshot: Snapshot, *, has_left: bool) -> Iterator[SetPassword]:
    """Yield the removal of the password of a role that is not declared as a login.

    A password is removed if the manifest disables the login, or if a fingerprint shows that this collection set it.
    Any other password is only reported. If a user ``has_left`` its directory, the manifest has not disabled it.
    """
    if declared.attributes.get("login") is True or keeps_omitted(declared, role.oid):
        return
    if role.name in snapshot.passwords.fingerprints:
        yield SetPassword(role.ref, declared.source, clear=True)
    elif role.oid in snapshot.running_as:
        return  # The role keeps LOGIN, so there is nothing to report.
    elif role.login and declared.login_disabled and not has_left:
        # Even if no password is stored: a reviewer who cannot read pg_authid must get the same plan as a superuser.
        yield SetPassword(role.ref, declared.source, clear=True)
    elif _may_have_password(role, snapshot):
        yield SetPassword(role.ref, declared.source, clear=True, managed=False)


def _may_have_password(role: Role, snapshot: Snapshot) -> bool:
    """Return whether a role has a password. If pg_authid is not readable, assume that every login has one."""
    verifiers = snapshot.passwords.verifiers
    if verifiers is None:
        return role.login
    return verifiers.get(role.oid) is not None


def _must_be_sent(
    declared: DesiredRole, password: Password, role: Role, snapshot: Snapshot, options: PasswordOptions
) -> bool:
    """Return whether the declared password of an existing role must be sent to the server."""
    if options.update == "always":
        return True
    if options.update == "on_create":
        return False
    if declared.attributes.get("login") and not role.login:
        return True

    stored = snapshot.passwords
    if options.update == "on_drift" and stored.verifiers is not None:
        is_current = _matches_verifier(password, stored.verifiers.get(role.oid), role, stored.encryption)
        if is_current is not None:
            return not is_current
    if declared.managed_password and role.name not in stored.adopted:
        return True  # Someone else may have set the password since any fingerprint was recorded.
    record = stored.fingerprints.get(role.name)
    if record is None or options.key is None:
        return True
    return not hmac.compare_digest(record, compute_fingerprint(password, role.ref, snapshot, options.key))


def _matches_verifier(password: Password, verifier: str | None, role: Role, server_encryption: str) -> bool | None:
    """Return whether the stored verifier matches the password, or None if only the fingerprint can tell."""
    if verifier is None:
        return False
    if password.verifier:
        return hmac.compare_digest(verifier.encode(), password.text.encode())
    expected_kind = SCRAM
    if is_hashed_by_server(password) and server_encryption == "md5":
        expected_kind = MD5
    if detect_verifier_kind(verifier) not in (expected_kind, None):
        return False
    return matches(password.text, verifier, role.name)


def is_hashed_by_server(password: Password) -> bool:
    """Return whether a password is sent in cleartext, for the server to hash."""
    return password.encryption == "server" and not password.verifier


def compute_fingerprint(password: Password, role: RoleRef, snapshot: Snapshot, key: bytes) -> bytes:
    """Return the fingerprint of a declared password. The role must exist, because its OID is part of the input."""
    return fingerprint(
        key,
        system_identifier=snapshot.server.system_identifier,
        oid=role.oid,
        role=role.name,
        encryption="verifier" if password.verifier else password.encryption,
        password=password.text,
    )


def plan_managed_passwords(desired: DesiredState, before: Snapshot, records: Records, mode: str) -> list[StateChange]:
    """Return the state changes that make the records match the ``managed_password`` keys of the manifest.

    They do not depend on any secret, so a reviewer's plan has them too. A record that outlasted its key would exempt
    the next author who adds that key from approval, so every mode deletes it, even if the role's whole entry is gone.
    """
    declared = {name for name, role in desired.roles.items() if role.managed_password}
    recorded = group_by(records.managed_passwords, lambda record: record.role)
    changes: list[StateChange] = []
    for name in sorted(declared - records.adopted_passwords):
        created = before.role_oid(name) is None
        if created or mode != "additive":
            changes.append(AdoptPassword(name, created, tuple(record.id for record in recorded.get(name, ()))))
    for name in sorted(recorded.keys() - declared):
        # Another task for the same database may declare an ignored login. The pattern * does not suggest that.
        if desired.complete or not is_specifically_ignored(name, desired):
            changes.append(ReleasePassword(name, tuple(record.id for record in recorded[name])))
    return changes


def postpone_releases(plan: Plan, before: Snapshot) -> Plan:
    """Return the plan without the releases for roles that no longer exist, unless it needs approval anyway.

    Such a record has no effect, so it is no drift, and must not make a rotation wait for an approval.
    """
    others = []
    for change in plan.state_changes:
        if not isinstance(change, ReleasePassword) or before.role_oid(change.role) is not None:
            others.append(change)
    if any(map(needs_approval, plan.changes)) or list_state_to_approve(others):
        return plan
    return replace(plan, state_changes=tuple(others))


def plan_fingerprints(changes: Sequence[Change], records: Records, options: PasswordOptions) -> list[StateChange]:
    """Return the state changes that update the fingerprints of the passwords that ``changes`` set or remove."""
    planned: list[StateChange] = []
    for change in changes:
        if not isinstance(change, (SetPassword, DropRole)):
            continue
        if isinstance(change, SetPassword) and options.keyed and not change.clear:
            planned.append(SetFingerprint(change.role.name))
        elif change.role.name in records.fingerprints:
            planned.append(DeleteFingerprint(change.role.name, change.role.oid))
    if planned:
        # Cleaning up after manually dropped roles does not justify a change of its own.
        for oid, name in records.orphaned_fingerprints.items():
            planned.append(DeleteFingerprint(name, oid))
    return planned
