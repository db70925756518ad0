# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the role that runs each GRANT and REVOKE on objects, and report those that no available role can run.

A statement runs as the admin login if that has the owner's privileges or a suitable grant option. Otherwise, it runs as
the owner, after SET ROLE.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace

from ....common.findings import Finding
from ....common.grouping import select
from ....common.remedies import (
    MissingMembership,
    MissingPrivilege,
    Remedy,
)
from ....model.acl import GrantOption, find_grant_options
from ....model.acl_lookup import AclLookup, select_groups
from ....model.changes import Change, Grant, Revoke, Target
from ....model.object_id import ObjectId
from ....model.objects import Object
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from ....model.statement import Statement
from . import hints
from .authority import Authority
from .hints import DeniedChange

#: An identifier in a list of type names. The second group matches if the identifier is a schema name.
_IDENTIFIER = re.compile(r'("(?:[^"]|"")*"|[^\s",.]+)(\.)?')


def authorize_privileges(
    changes: Sequence[Change], state: Snapshot, authority: Authority, *, earlier_changes: Sequence[Change] = ()
) -> tuple[list[Change], list[DeniedChange]]:
    """Choose the role that runs each grant and revoke. Other changes pass through unmodified.

    If that role lacks USAGE on the object's schema, it is granted USAGE for the duration of its statements.

    Args:
        changes: The planned changes.
        state: The snapshot with the plan's roles and schemas.
        authority: The authority in effect when the changes run.
        earlier_changes: The changes that have run since the ACLs in ``state`` were read.

    Returns:
        The changes with ``run_as`` set, and those that cannot be made.
    """
    admin = state.ref(state.server.current_user)
    selector = _RoleSelector(state, authority, changes, earlier_changes)
    authorized: list[Change] = []
    denied: list[DeniedChange] = []
    for change in changes:
        if not isinstance(change, (Grant, Revoke)):
            authorized.append(change)
            continue

        role, problem = selector.select_role(change)
        run_as = None if role == admin else role
        schema = change.target.schema
        if problem is not None:
            denied.append(DeniedChange(change, problem))
        elif schema is not None and not authority.can_use_schema(role.oid, schema):
            usage = None
            if run_as is not None:
                usage = authority.plan_transient_usage(run_as, schema)
            if usage is None:
                problem = _report_missing_usage(role, schema, change.grantee, describe_target(change.target))
                denied.append(DeniedChange(change, problem))
            else:
                authorized.append(usage)
        authorized.append(change if change.run_as == run_as else replace(change, run_as=run_as))
    return authorized, denied


class _RoleSelector:
    """Selects the role for a GRANT or REVOKE, based on the owners and grant options that the admin login inherits."""

    def __init__(
        self, state: Snapshot, authority: Authority, changes: Sequence[Change], earlier_changes: Sequence[Change]
    ) -> None:
        self._state = state
        self._authority = authority
        self._admin = state.ref(state.server.current_user)
        self._inherited = authority.find_inherited(self._admin.oid)
        self._acls = AclLookup(state)
        self._options_by_kind: dict[str, dict[int, set[GrantOption]]] = {}

        # The grants that give the inherited roles a grant option.
        self._option_grants = []
        for grant in select([*changes, *earlier_changes], Grant):
            if grant.with_grant_option and grant.grantee.oid in self._inherited:
                self._option_grants.append(grant)

        # The grant options that the inherited roles lose, by object and column.
        self._lost_options: dict[tuple[ObjectId, str | None], set[GrantOption]] = defaultdict(set)
        for revoke in select(changes, Revoke):
            if revoke.grantee.oid in self._inherited:
                self._record_lost_options(revoke)

    def _record_lost_options(self, revoke: Revoke) -> None:
        options = _list_grant_options(revoke)
        for object_id in revoke.target.list_ids():
            for column in revoke.target.columns or (None,):
                self._lost_options[object_id, column] |= options

    def select_role(self, change: Grant | Revoke) -> tuple[RoleRef, Finding | None]:
        """Return the role that runs the statement. If none can, return the admin login with a problem."""
        if change.run_as:
            return change.run_as, None
        owner = change.target.owner
        inherits_owner = self._authority.has_privileges_of(self._admin.oid, owner.oid)
        if inherits_owner and not self._is_grantor_ambiguous(change):
            return self._admin, None
        if not inherits_owner and self._can_run_with_grant_option(change):
            return self._admin, None
        if self._authority.can_become(owner.oid):
            return owner, None
        if not inherits_owner:
            return self._admin, self._report_not_owner(change)
        if isinstance(change, Grant):
            return self._admin, None  # A GRANT takes effect regardless of the recorded grantor.
        return self._admin, self._report_ambiguous_grantor(change)

    def _is_grantor_ambiguous(self, change: Grant | Revoke) -> bool:
        """Return whether PostgreSQL might run the statement as another inherited role instead of the owner.

        It acts as the first inherited role that can grant the privileges (select_best_grantor in acl.c). A REVOKE as
        such a role does not remove the privileges that the owner granted.
        """
        owner = change.target.owner.oid
        if self._admin.oid == owner or self._authority.is_superuser(self._admin.oid):
            return False
        options = self._find_inherited_options(change.target.kind)
        for item in change.target.objects:
            for role, privilege in options.get(item.oid, ()):
                if role != owner and privilege in change.privileges:
                    return True
        return False

    def _find_inherited_options(self, kind: str) -> Mapping[int, Set[GrantOption]]:
        """Return the grant options of the inherited roles by object OID, including column-level and planned ones."""
        if kind in self._options_by_kind:
            return self._options_by_kind[kind]

        options: dict[int, set[GrantOption]] = defaultdict(set)
        for group in select_groups(self._state, kind):
            held = {option for option in find_grant_options(group.acl.entries) if option[0] in self._inherited}
            if held:  # Avoid decoding the objects of other groups.
                for item in group.members.objects():
                    options[item.oid] |= held
        for grant in self._option_grants:
            if grant.target.kind == kind:
                for item in grant.target.objects:
                    options[item.oid] |= _list_grant_options(grant)
        self._options_by_kind[kind] = options
        return options

    def _can_run_with_grant_option(self, change: Grant | Revoke, *, ignore_revokes: bool = False) -> bool:
        """Return whether the admin login can make a change without the owner's privileges.

        A REVOKE requires the privileges of the grantor. A GRANT requires one inherited role with all the grant options,
        which the plan must not revoke unless ``ignore_revokes`` is set.
        """
        if isinstance(change, Revoke):
            return change.grantor.oid in self._inherited and change.grantor.oid != change.target.owner.oid
        return any(self._can_grant_all(role, change, ignore_revokes) for role in self._inherited)

    def _can_grant_all(self, role: int, grant: Grant, ignore_revokes: bool) -> bool:
        for privilege in grant.privileges:
            for item in grant.target.objects:
                if not self._can_grant((role, privilege), grant, item, ignore_revokes):
                    return False
        return True

    def _can_grant(self, option: GrantOption, grant: Grant, item: Object, ignore_revokes: bool) -> bool:
        kind = grant.target.kind
        columns = grant.target.columns

        def holds_option(column: str | None) -> bool:
            role, privilege = option
            grantable_by_grantor = self._acls.of(kind, item.oid, column).of(role).get(privilege, {})
            if not any(grantable_by_grantor.values()):
                return False
            return ignore_revokes or not self._is_lost(option, ObjectId.of(kind, item.oid), column)

        if not columns:
            return holds_option(None)
        # A grant option on the table is not enough to grant the option on a column (check_circularity in acl.c).
        if not grant.with_grant_option and holds_option(None):
            return True
        return all(holds_option(column) for column in columns)

    def _is_lost(self, option: GrantOption, object_id: ObjectId, column: str | None) -> bool:
        lost_on_column = self._lost_options.get((object_id, column), ())
        lost_on_object = self._lost_options.get((object_id, None), ())  # A REVOKE on a table includes its columns.
        return option in lost_on_column or option in lost_on_object

    def _report_ambiguous_grantor(self, change: Revoke) -> Finding:
        owner = change.target.owner
        label = describe_target(change.target)
        message = (
            f'a REVOKE on {label} by role "{self._admin.name}" may not act as the owner "{owner.name}", '
            "because it also inherits a role that has the grant option"
        )
        hint = Remedy.of(MissingMembership(owner.name, self._admin.name, (("SET", "TRUE"),)))
        return hints.report_denied(change.grantee, label, message, hint)

    def _report_not_owner(self, change: Grant | Revoke) -> Finding:
        label = describe_target(change.target)
        verb = "grant" if isinstance(change, Grant) else "revoke"
        privileges = ", ".join(sorted(change.privileges))
        owner = change.target.owner
        message = f'role "{self._admin.name}" cannot {verb} {privileges} on {label}, which belongs to "{owner.name}"'
        if self._can_run_with_grant_option(change, ignore_revokes=True):
            message += ", because the plan revokes its grant option"
        return hints.report_denied(change.grantee, label, message, self._suggest_acting_as_owner(change.target))

    def _suggest_acting_as_owner(self, target: Target) -> Remedy:
        owner = target.owner
        hint = hints.suggest_membership(self._admin, owner, "set", self._state, self._authority)
        if (
            hint == hints.NO_PREREQUISITE
            or target.schema is None
            or self._authority.can_use_schema(owner.oid, target.schema)
        ):
            return hint
        # The statement would then run as the owner, so the next run would fail for lack of USAGE.
        if owner.oid > 0 and self._authority.plan_transient_usage(owner, target.schema) is None:
            return Remedy.of(*hint.prerequisites, MissingPrivilege("USAGE", "SCHEMA", target.schema, owner.name))
        return hint


def _list_grant_options(change: Grant | Revoke) -> set[GrantOption]:
    return {(change.grantee.oid, privilege) for privilege in change.privileges}


def _report_missing_usage(role: RoleRef, schema: str, grantee: RoleRef, label: str) -> Finding:
    message = f'role "{role.name}" cannot refer to {label} without USAGE on schema "{schema}"'
    return hints.report_denied(
        grantee, label, message, Remedy.of(MissingPrivilege("USAGE", "SCHEMA", schema, role.name))
    )


def check_argument_types(statements: Iterable[Statement], state: Snapshot, authority: Authority) -> list[Finding]:
    """Return a problem for each overloaded routine whose signature uses a type from an inaccessible schema.

    A statement must name such a routine with its argument types, which requires USAGE on their schemas.
    """
    admin = state.ref(state.server.current_user)
    if authority.is_superuser(admin.oid):
        return []
    problems: dict[tuple[int, str], Finding] = {}
    for change in _list_named_routine_changes(statements):
        role = change.run_as or admin
        for routine in change.target.objects:
            if not routine.overloaded:
                continue
            for schema in list_type_schemas(routine.arguments or ""):
                if not authority.can_use_schema(role.oid, schema):
                    label = f"function {change.target.schema}.{routine.label}"
                    problem = _report_missing_usage(role, schema, change.grantee, label)
                    problems.setdefault((routine.oid, schema), problem)
    return list(problems.values())


def _list_named_routine_changes(statements: Iterable[Statement]) -> Iterator[Grant | Revoke]:
    for statement in statements:
        if statement.all_in_schema:
            continue
        for change in statement.changes:
            if isinstance(change, (Grant, Revoke)) and change.target.kind == "function":
                yield change


def list_type_schemas(types: str) -> Iterator[str]:
    """Yield the unquoted schema names in a comma-separated list of type names."""
    for identifier, dot in _IDENTIFIER.findall(types):
        if not dot:
            continue
        if identifier.startswith('"'):
            yield identifier[1:-1].replace('""', '"')
        else:
            yield identifier


def describe_target(target: Target) -> str:
    """Return a short description of a target, such as ``table sales.orders (total) and 3 more``."""
    name = target.objects[0].label
    if target.schema:
        name = f"{target.schema}.{name}"
    description = f"{target.kind.replace('_', ' ')} {name}"
    if target.columns:
        description += f" ({', '.join(target.columns)})"
    if len(target.objects) > 1:
        description += f" and {len(target.objects) - 1} more"
    return description
