# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the roles to create, and the attributes, settings, comments and security labels to change."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import datetime

from ....common.findings import Finding
from ....common.privileges import BOOTSTRAP_OID, is_predefined
from ....common.suggestions import Suggester
from ....common.timestamps import MINUS_INFINITY, is_past
from ....model.changes import AlterRole, CommentRole, CreateRole, RoleChange, SetSecurityLabel, Value
from ....model.policy import ATTRIBUTE_DEFAULTS, DesiredRole, Policy
from ....model.roles import Role, RoleRef
from ....model.snapshot import Snapshot
from .settings import compare_settings

#: The first version that rejects line breaks in role names, which pg_dumpall cannot write safely.
_SINGLE_LINE_NAMES_SINCE = 19


def find_missing_roles(policy: Policy, snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each role that the manifest names, but that neither exists nor will be created."""
    known_names = [role.name for role in snapshot.roles.values()]
    known_names += [name for name, declared in policy.roles.items() if not declared.external]
    suggester = Suggester(known_names)
    problems: list[Finding] = []
    for name, source in policy.named_roles.items():
        declared = policy.roles.get(name)
        is_managed = declared is not None and not declared.external
        if is_managed or snapshot.role_oid(name) is not None:
            continue

        message = f'role "{name}" does not exist'
        hint = "Declare it in roles, or create it first."
        if declared is not None:
            message = f"external {message}"
            hint = "Create it first, or remove external: true."
        hint = suggester.suggest(name) or hint
        problems.append(Finding(path=source, role=name, message=message, hint=hint, code="object_missing"))
    return problems


def check_role_names(policy: Policy, snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each new role whose name the server would reject."""
    version = snapshot.server.version
    if version < _SINGLE_LINE_NAMES_SINCE:
        return []
    problems = []
    for name, declared in policy.roles.items():
        has_line_break = "\r" in name or "\n" in name
        if has_line_break and snapshot.role_oid(name) is None and not declared.external:
            message = f"role name {name!r} contains a line break, which PostgreSQL {version} does not allow"
            hint = "Choose a name without line breaks."
            problems.append(Finding(path=declared.source, role=name, message=message, hint=hint, code="not_supported"))
    return problems


def is_external(declared: DesiredRole) -> bool:
    """Return whether a role is managed elsewhere, because it is declared external or is a predefined role."""
    return declared.external or is_predefined(declared.name)


def keeps_omitted(declared: DesiredRole, oid: int | None) -> bool:
    """Return whether a role keeps whatever its entry omits, because it is external or the bootstrap superuser."""
    return is_external(declared) or oid == BOOTSTRAP_OID


def find_declared_roles(policy: Policy, snapshot: Snapshot) -> set[int]:
    """Return the OIDs of the declared roles that exist, excluding PostgreSQL's own.

    External roles count, and so do the API roles that an entry grants privileges to.
    """
    oids = set()
    for name in (*policy.roles, *policy.api_roles):
        oid = snapshot.role_oid(name)
        if oid is not None and oid != BOOTSTRAP_OID and not is_predefined(name):
            oids.add(oid)
    return oids


def find_role_changes(policy: Policy, snapshot: Snapshot) -> list[RoleChange]:
    """Return the changes that create and alter roles, excluding passwords. New roles get negative placeholder OIDs."""
    changes: list[RoleChange] = []
    placeholder_oid = 0
    for declared in policy.roles.values():
        oid = snapshot.role_oid(declared.name)
        if oid is not None:
            changes += _compare_role(declared, snapshot.roles[oid], snapshot)
        elif not declared.external:
            placeholder_oid -= 1
            changes += _create_role(declared, RoleRef(placeholder_oid, declared.name), snapshot)
    return changes


def _create_role(declared: DesiredRole, ref: RoleRef, snapshot: Snapshot) -> Iterator[RoleChange]:
    attributes = {name: value for name, value in declared.attributes.items() if value != ATTRIBUTE_DEFAULTS[name]}
    yield CreateRole(ref, attributes, declared.source)
    for change in compare_settings(declared, Role(ref.oid, ref.name), snapshot):
        yield replace(change, created=True)
    if declared.comment:
        yield CommentRole(ref, declared.comment, None, declared.source, created=True)
    for label in _compare_labels(declared, Role(ref.oid, ref.name)):
        yield replace(label, created=True)


def _compare_role(declared: DesiredRole, role: Role, snapshot: Snapshot) -> Iterator[RoleChange]:
    external = is_external(declared)
    yield from _compare_attributes(declared, role)
    for change in compare_settings(declared, role, snapshot):
        yield replace(change, external=external)
    if declared.comment is not None and declared.comment != (role.comment or ""):
        yield CommentRole(role.ref, declared.comment, role.comment, declared.source, external=external)
    for label in _compare_labels(declared, role):
        yield replace(label, external=external)


def _compare_labels(declared: DesiredRole, role: Role) -> Iterator[SetSecurityLabel]:
    """Yield the changes to the labels of the providers that the entry names."""
    for provider, label in sorted((declared.security_labels or {}).items()):
        before = role.security_labels.get(provider)
        if label != before:
            yield SetSecurityLabel(role.ref, provider, label, before, declared.source)


def _compare_attributes(declared: DesiredRole, role: Role) -> Iterator[AlterRole]:
    """Yield the attribute changes, split into the parts that the filters treat differently."""
    attributes = {**ATTRIBUTE_DEFAULTS, **declared.attributes}
    changed = {name: value for name, value in attributes.items() if value != getattr(role, name)}
    if declared.expired and "login" in changed:
        yield AlterRole(
            role.ref,
            attributes={"login": changed.pop("login")},
            before={"login": True},
            omitted=frozenset(),
            source=declared.source,
            entry_expired=True,
            terminate_sessions=True,
        )

    explicit = {}
    omitted = {}
    for name, value in changed.items():
        if name in declared.attributes:
            explicit[name] = value
        else:
            omitted[name] = value

    if declared.until is not None and "valid_until" in explicit:
        # Additive mode can extend an expiry, so VALID UNTIL must be extended along with it.
        valid_until = explicit.pop("valid_until")
        change = _alter_role(declared, role, {"valid_until": valid_until})
        yield replace(change, only_adds=_is_later(valid_until, role.valid_until))
    if explicit:
        yield _alter_role(declared, role, explicit)
    if omitted and not keeps_omitted(declared, role.oid):
        yield replace(_alter_role(declared, role, omitted), omitted=frozenset(omitted))


def _alter_role(declared: DesiredRole, role: Role, attributes: Mapping[str, Value]) -> AlterRole:
    return AlterRole(
        role.ref,
        attributes=attributes,
        before={name: getattr(role, name) for name in attributes},
        omitted=frozenset(),
        source=declared.source,
        external=is_external(declared),
        login_key=declared.login_key,
        removed_user=declared.login_only,
        terminate_sessions=declared.terminate_sessions,
    )


def _is_later(new: object, current: object) -> bool:
    """Return whether a new VALID UNTIL is a finite time that extends a finite one."""
    if not isinstance(new, datetime) or current == MINUS_INFINITY:
        return False
    return new != current and is_past(current, new)
