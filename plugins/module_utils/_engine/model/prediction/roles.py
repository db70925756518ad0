# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict roles, with their attributes, comments, settings and security labels."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from ...common.grouping import select
from ...common.privileges import BOOTSTRAP_OID
from ..changes import AlterRole, Change, CommentRole, CreateRole, SetConfig, SetSecurityLabel
from ..policy import ATTRIBUTE_DEFAULTS
from ..roles import Membership, Role
from ..settings import fold_name, format_value
from ..snapshot import Snapshot


def apply_role_changes(snapshot: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the snapshot after these role changes, including the memberships that CREATE ROLE grants its caller."""
    roles: dict[int, Role] = {}
    memberships: list[Membership] = []
    for change in changes:
        if isinstance(change, CreateRole):
            attributes: dict[str, Any] = {**ATTRIBUTE_DEFAULTS, **change.attributes}
            roles[change.role.oid] = Role(change.role.oid, change.role.name, **attributes)
            memberships += _list_creator_rows(change.role.oid, snapshot)
        elif isinstance(change, AlterRole):
            role = roles.get(change.role.oid, snapshot.roles[change.role.oid])
            altered: dict[str, Any] = dict(change.attributes)
            roles[role.oid] = replace(role, **altered)
    if not roles:
        return snapshot
    return snapshot.with_roles(roles.values(), memberships)


def _list_creator_rows(role: int, snapshot: Snapshot) -> Iterator[Membership]:
    """Yield the memberships that a non-superuser receives in a role that it creates (CreateRole in user.c).

    On PostgreSQL 16 and later, these are ADMIN OPTION and whatever createrole_self_grant specifies. A service admin
    may get none, so no plan relies on them.
    """
    creator = snapshot.server.current_user
    if snapshot.server.version < 16 or snapshot.roles[creator].superuser or snapshot.server.is_service_admin:
        return
    yield Membership(role, creator, grantor=BOOTSTRAP_OID, admin=True, inherit=False, set=False)
    options = snapshot.server.self_grant
    if options:
        yield Membership(role, creator, creator, admin=False, inherit="inherit" in options, set="set" in options)


def apply_setting_changes(snapshot: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot with the comments, settings and security labels that these changes give to its roles."""
    roles: dict[int, Role] = {}
    for comment in select(changes, CommentRole):
        roles[comment.role.oid] = replace(snapshot.roles[comment.role.oid], comment=comment.comment or None)
    for item in select(changes, SetSecurityLabel):
        role = roles.get(item.role.oid, snapshot.roles[item.role.oid])
        labels = {provider: label for provider, label in role.security_labels.items() if provider != item.provider}
        if item.label is not None:
            labels[item.provider] = item.label
        roles[role.oid] = replace(role, security_labels=labels)
    for change in select(changes, SetConfig):
        role = roles.get(change.role.oid, snapshot.roles[change.role.oid])
        current = role.config if change.in_database is None else role.database_config
        settings = {name: value for name, value in current.items() if fold_name(name) != fold_name(change.name)}
        if change.value is not None:
            settings[change.name] = format_value(change.name, change.value)
        if change.in_database is None:
            roles[role.oid] = replace(role, config=settings)
        else:
            roles[role.oid] = replace(role, database_config=settings)
    if not roles:
        return snapshot
    return snapshot.with_roles(roles.values())
