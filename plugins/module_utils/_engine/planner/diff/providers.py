# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep a manifest from creating or retiring provider roles, and name those that keep undeclared privileges."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping

from ...common.display_names import quote_role
from ...common.findings import Finding, join_names
from ...common.services import is_provider_role
from ...model.changes import AlterRole, Change, CreateRole, Revoke, RevokeDefault, SkippedChange
from ...model.policy import Policy
from ...model.snapshot import Snapshot
from .scope import Scope


def check_provider_roles(changes: Iterable[Change], policy: Policy, snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each provider role that would be retired on a service, or get LOGIN or SUPERUSER.

    On a service, no drift check reports such a login. Elsewhere, such a superuser can make the server pass for one.
    """
    problems = []
    for name, retirement in policy.retirements.items():
        if snapshot.service and snapshot.service.has_role(name):
            message = f'role "{name}" belongs to a managed service and cannot be retired'
            problems.append(Finding(path=f"{retirement.source}.role", role=name, message=message))
    for change in changes:
        if not isinstance(change, (CreateRole, AlterRole)) or not is_provider_role(change.role.name, snapshot.service):
            continue
        if change.attributes.get("login") or change.attributes.get("superuser"):
            name = change.role.name
            message = f'role "{name}" cannot get LOGIN or SUPERUSER, because its name belongs to a managed service'
            problems.append(Finding(path=change.source, role=name, message=message, hint="Choose another name."))
    return problems


def describe_provider_privileges(skipped: Iterable[SkippedChange], scope: Scope, snapshot: Snapshot) -> list[Finding]:
    """Return notes about the revocations in managed schemas that are skipped because of a provider role.

    That role is either the grantee or, for default privileges, their owner.
    """
    schemas_by_role: dict[str, set[str]] = defaultdict(set)
    by_creator: dict[str, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for item in skipped:
        change = item.change
        if item.reason != "provider" or item.drift or not isinstance(change, (Revoke, RevokeDefault)):
            continue
        for schema in _list_schemas(change):
            if schema not in scope.schemas:
                continue
            if isinstance(change, RevokeDefault) and snapshot.is_provider(change.owner.name):
                by_creator[change.owner.name][change.grantee.name].add(schema)
            else:
                schemas_by_role[change.grantee.name].add(schema)

    notes = []
    for schemas, roles in _group_by_schemas(schemas_by_role).items():
        noun = "provider role" if len(roles) == 1 else "provider roles"
        notes.append(
            Finding.info(
                "provider_privileges",
                f"{_describe_roles(roles)} {_describe_schemas(schemas)} ({noun})",
                roles=roles,
                objects=schemas,
            )
        )
    for creator, grantees in sorted(by_creator.items()):
        # A role that is already named for a schema keeps its default privileges there too.
        others = {role: schemas.difference(schemas_by_role.get(role, ())) for role, schemas in grantees.items()}
        for schemas, roles in _group_by_schemas(others).items():
            objects = f"on future objects {_describe_schemas(schemas)} (created by {quote_role(creator)})"
            notes.append(
                Finding.info("provider_privileges", f"{_describe_roles(roles)} {objects}", roles=roles, objects=schemas)
            )
    return notes


def _list_schemas(change: Revoke | RevokeDefault) -> list[str]:
    """Return the schemas that a change affects, or that contain its objects."""
    if isinstance(change, RevokeDefault):
        schema = change.schema
    elif change.target.kind == "schema":
        return [item.name for item in change.target.objects]
    else:
        schema = change.target.schema
    return [] if schema is None else [schema]


def _group_by_schemas(schemas_by_role: Mapping[str, Collection[str]]) -> dict[tuple[str, ...], list[str]]:
    groups: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for role, schemas in sorted(schemas_by_role.items()):
        if schemas:
            groups[tuple(sorted(schemas))].append(role)
    return groups


def _describe_roles(roles: Collection[str]) -> str:
    verb = "keeps" if len(roles) == 1 else "keep"
    return f"{', '.join(map(quote_role, roles))} {verb} undeclared privileges"


def _describe_schemas(schemas: tuple[str, ...]) -> str:
    noun = "schema" if len(schemas) == 1 else "schemas"
    return f"in {noun} {join_names(schemas)}"
