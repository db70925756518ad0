# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find roles to create, and attributes, settings and comments to change."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

from ....common.privileges import BOOTSTRAP_OID, is_predefined
from ....common.problems import Problem
from ....common.timestamps import MINUS_INFINITY, is_past
from ....model.changes import AlterRole, Change, CommentRole, CreateRole, SetConfig
from ....model.policy import ATTRIBUTE_DEFAULTS, DesiredRole, Policy
from ....model.settings import fold_name, matches_stored_value
from ....model.snapshot import Membership, Role, RoleRef, Snapshot
from .settings import can_be_reset

#: For so many missing roles, the nearest name is looked for.
_SUGGESTED = 20

#: From this version on, the server refuses line breaks in names of roles, because pg_dumpall could not write them
#: safely.
_NAMES_ON_ONE_LINE = 19


def find_missing_roles(policy: Policy, state: Snapshot) -> list[Problem]:
    """Return a problem for each role that the manifest names but does not create, and that does not exist."""
    problems: list[Problem] = []
    known = [role.name for role in state.roles.values()]
    for name, source in policy.named_roles.items():
        declared = policy.roles.get(name)
        if (declared and not declared.external) or state.role_oid(name) is not None:
            continue
        reason = "is declared external and " if declared else ""
        near = difflib.get_close_matches(name, [*known, *policy.roles], n=1) if len(problems) < _SUGGESTED else []
        hint = f"Did you mean {near[0]}?" if near and near[0] != name else "Declare it in roles, or create it first."
        message = f'role "{name}" {reason}does not exist'
        problems.append(Problem(path=source, role=name, message=message, hint=hint, code="object_missing"))
    return problems


def find_refused_names(policy: Policy, state: Snapshot) -> list[Problem]:
    """Return a problem for each new role whose name the server does not allow."""
    version = state.server.version
    return [
        Problem(
            path=desired.source,
            role=name,
            message=f"PostgreSQL {version} does not allow a line break in the name of a role: {name!r}",
            hint="Choose a name on one line.",
            code="not_supported",
        )
        for name, desired in policy.roles.items()
        if version >= _NAMES_ON_ONE_LINE and re.search("[\r\n]", name)
        if state.role_oid(name) is None and not desired.external
    ]


def is_external(desired: DesiredRole, oid: int | None) -> bool:
    """Return whether something else manages the role: the manifest says so, or PostgreSQL made it."""
    return desired.external or is_predefined(desired.name) or oid == BOOTSTRAP_OID


def find_declared_roles(policy: Policy, state: Snapshot) -> set[int]:
    """Return the OIDs of the declared roles that exist, including external ones but not PostgreSQL's own."""
    oids = (state.role_oid(name) for name in policy.roles if not is_predefined(name))
    return {oid for oid in oids if oid is not None and oid != BOOTSTRAP_OID}


def find_role_changes(policy: Policy, state: Snapshot) -> list[Change]:
    """Return the changes of roles themselves, without their passwords.

    Attributes that the manifest does not name are in a change of their own, because filters treat them differently.
    """
    changes: list[Change] = []
    created = 0
    for desired in policy.roles.values():
        oid = state.role_oid(desired.name)
        if oid is not None:
            changes += _alter(desired, state.roles[oid], state)
        elif not desired.external:
            created += 1
            changes += _create(desired, RoleRef(-created, desired.name), state)
    return changes


def _create(desired: DesiredRole, ref: RoleRef, state: Snapshot) -> Iterator[Change]:
    attributes = {name: value for name, value in desired.attributes.items() if value != ATTRIBUTE_DEFAULTS[name]}
    yield CreateRole(ref, attributes, desired.source)
    for change in _set_config(desired, ref, {}, state):
        yield replace(change, created=True)
    if desired.comment:
        yield CommentRole(ref, desired.comment, None, desired.source, created=True)


def _alter(desired: DesiredRole, role: Role, state: Snapshot) -> Iterator[Change]:
    external = is_external(desired, role.oid)
    wanted = {**ATTRIBUTE_DEFAULTS, **desired.attributes}
    changed = {name: value for name, value in wanted.items() if value != getattr(role, name)}
    if desired.expired and "login" in changed:
        yield AlterRole(
            role.ref,
            {"login": changed.pop("login")},
            {"login": True},
            frozenset(),
            desired.source,
            entry_expired=True,
            terminate_sessions=True,
        )
    named = {name: value for name, value in changed.items() if name in desired.attributes}
    omitted = {} if external else {name: value for name, value in changed.items() if name not in named}
    # Additive mode can extend an expiry, and VALID UNTIL has to move with it.
    end = {} if desired.until is None else {name: named.pop(name) for name in ("valid_until",) if name in named}
    for attributes, names in ((end, frozenset()), (named, frozenset()), (omitted, frozenset(omitted))):
        if attributes:
            before = {name: getattr(role, name) for name in attributes}
            altered = AlterRole(role.ref, attributes, before, names, desired.source, external, desired.login_key)
            only_adds = attributes is end and _is_later(end["valid_until"], role.valid_until)
            yield replace(
                altered,
                removed_user=desired.login_only,
                terminate_sessions=desired.terminate_sessions,
                only_adds=only_adds,
            )
    for change in _set_config(desired, role.ref, role.config, state):
        yield replace(change, external=external)
    if desired.comment is not None and desired.comment != (role.comment or ""):
        yield CommentRole(role.ref, desired.comment, role.comment, desired.source, external=external)


def _is_later(new: object, current: object) -> bool:
    return isinstance(new, datetime) and current != MINUS_INFINITY and new != current and is_past(current, new)


def _set_config(desired: DesiredRole, ref: RoleRef, stored: Mapping[str, str], state: Snapshot) -> Iterator[SetConfig]:
    """Set declared settings and reset others, one by one: without superuser, RESET ALL silently leaves some."""
    if desired.config is None:
        return
    names = {fold_name(name): name for name in stored}
    for name, value in desired.config.items():
        known = state.settings.get(name)
        spelled = names.get(name) or (known.name if known else name)
        before = stored.get(spelled)
        if before is None or not matches_stored_value(name, before, value):
            yield SetConfig(ref, spelled, value, before, desired.source)
    for name, spelled in sorted(names.items()):
        if name not in desired.config:
            yield SetConfig(ref, spelled, None, stored[spelled], desired.source, known=can_be_reset(name, state))


def apply_role_changes(state: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the state after these changes of roles, with the memberships that the creator of a role gets."""
    roles: dict[int, Role] = {}
    created: list[int] = []
    for change in changes:
        if isinstance(change, CreateRole):
            attributes: dict[str, Any] = {**ATTRIBUTE_DEFAULTS, **change.attributes}
            roles[change.role.oid] = Role(change.role.oid, change.role.name, **attributes)
            created.append(change.role.oid)
        elif isinstance(change, AlterRole):
            role = roles.get(change.role.oid, state.roles[change.role.oid])
            altered: dict[str, Any] = dict(change.attributes)
            roles[role.oid] = replace(role, **altered)
    return state.with_roles(roles.values(), [row for oid in created for row in _automatic_rows(oid, state)])


def _automatic_rows(role: int, state: Snapshot) -> Iterator[Membership]:
    """Return what the creator of a role gets unless it is a superuser: ADMIN, and what createrole_self_grant says."""
    creator, options = state.server.current_user, state.server.self_grant
    if state.server.version >= 16 and not state.roles[creator].superuser:
        yield Membership(role, creator, BOOTSTRAP_OID, True, False, False)
        if options:
            yield Membership(role, creator, creator, False, "inherit" in options, "set" in options)
