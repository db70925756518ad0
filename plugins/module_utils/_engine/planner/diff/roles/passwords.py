# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find passwords to send or to remove, and fingerprints to store. No secret is in the changes."""

from __future__ import annotations

import hmac
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ....common.verifiers import MD5, SCRAM, detect_verifier_kind, fingerprint, matches
from ....model.changes import Change, DropRole, SetPassword
from ....model.options import PasswordOptions
from ....model.policy import DesiredRole, Password, Policy
from ....model.records import Records
from ....model.snapshot import Role, RoleRef, Snapshot
from ....model.state_changes import DeleteFingerprint, SetFingerprint, StateChange
from .attributes import is_external


def get_declared_passwords(policy: Policy) -> dict[str, Password]:
    """Return the passwords in the manifest by role."""
    return {role.name: role.password for role in policy.roles.values() if role.password is not None}


def find_password_changes(
    policy: Policy, state: Snapshot, options: PasswordOptions, created: Iterable[RoleRef]
) -> list[Change]:
    """Return the passwords to send or to remove. ``created``: the roles that the plan creates."""
    new = {role.name: role for role in created}
    changes: list[Change] = []
    for desired in policy.roles.values():
        password, oid = desired.password, state.role_oid(desired.name)
        if oid is None:
            if password is not None and desired.name in new:
                changes.append(SetPassword(new[desired.name], password.source, created=True))
        elif desired.expired:
            continue  # it can no longer log in
        elif password is None:
            changes += _remove(desired, state.roles[oid], state)
        elif _must_be_sent(desired, password, state.roles[oid], state, options):
            changes.append(SetPassword(state.ref(oid), password.source, external=is_external(desired, oid)))
    return changes


def _remove(desired: DesiredRole, role: Role, state: Snapshot) -> Iterator[SetPassword]:
    """Yield the removal of the password of a role that is not to be a login.

    A password is removed if the manifest disables the login, or if a fingerprint shows that this collection set it.
    Any other password is only reported.
    """
    facts = state.passwords
    if desired.attributes.get("login") is True or is_external(desired, role.oid):
        return
    if role.name in facts.fingerprints:
        yield SetPassword(role.ref, desired.source, clear=True)
    elif role.oid in state.running_as:
        return  # It keeps its LOGIN, so there is nothing to report.
    elif role.login and desired.login_disabled:
        # Even if no password is stored: a reviewer who cannot read pg_authid must get the same plan as a superuser.
        yield SetPassword(role.ref, desired.source, clear=True)
    else:
        stored = role.login if facts.verifiers is None else facts.verifiers.get(role.oid) is not None
        if stored:
            yield SetPassword(role.ref, desired.source, clear=True, managed=False)


def _must_be_sent(
    desired: DesiredRole, password: Password, role: Role, state: Snapshot, options: PasswordOptions
) -> bool:
    if options.update in ("always", "on_create"):
        return options.update == "always"
    if desired.attributes.get("login") and not role.login:
        return True
    facts = state.passwords
    if options.update == "on_drift" and facts.verifiers is not None:
        same = _is_stored(password, facts.verifiers.get(role.oid), role, facts.encryption)
        if same is not None:
            return not same
    record = facts.fingerprints.get(role.name)
    if record is None or options.key is None:
        return True
    return not hmac.compare_digest(record, compute_fingerprint(password, role.ref, state, options.key))


def _is_stored(password: Password, stored: str | None, role: Role, server: str) -> bool | None:
    """Return whether the stored verifier is that of the password; None if only the fingerprint can tell."""
    if stored is None:
        return False
    if password.verifier:
        return hmac.compare_digest(stored.encode(), password.text.encode())
    wanted = MD5 if is_hashed_by_server(password) and server == "md5" else SCRAM
    if detect_verifier_kind(stored) not in (wanted, None):
        return False
    return matches(password.text, stored, role.name)


def is_hashed_by_server(password: Password) -> bool:
    """Return whether a password is sent in clear text."""
    return password.encryption == "server" and not password.verifier


def compute_fingerprint(password: Password, role: RoleRef, state: Snapshot, key: bytes) -> bytes:
    """Return the fingerprint of the declared password of a role that exists."""
    return fingerprint(
        key,
        system_identifier=state.server.system_identifier,
        oid=role.oid,
        role=role.name,
        encryption="verifier" if password.verifier else password.encryption,
        password=password.text,
    )


def plan_fingerprints(changes: Sequence[Change], records: Records, options: PasswordOptions) -> list[StateChange]:
    """Return the state changes that keep the fingerprints in step with the passwords that ``changes`` set or remove."""
    planned: list[StateChange] = []
    for change in changes:
        if not isinstance(change, (SetPassword, DropRole)):
            continue
        if isinstance(change, SetPassword) and options.keyed and not change.clear:
            planned.append(SetFingerprint(change.role.name))
        elif change.role.name in records.fingerprints:
            planned.append(DeleteFingerprint(change.role.name, change.role.oid))
    if planned:
        # Roles that were dropped by hand are not worth a change of their own.
        planned += [DeleteFingerprint(name, oid) for oid, name in records.orphaned_fingerprints.items()]
    return planned


def make_verification_options(options: PasswordOptions) -> PasswordOptions:
    """Return the options for the check before the commit, which must not find the passwords that were just sent."""
    if options.update == "always" or (options.update == "on_change" and not options.keyed):
        return replace(options, update="on_create")
    return options
