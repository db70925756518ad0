# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide in whose name each GRANT and REVOKE on objects runs, and find those that the admin login cannot run.

A statement runs as the admin login if that is the owner or has the right, and otherwise as the owner (SET ROLE).
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import replace

from ....common.problems import Problem
from ....model.acl import find_grant_options
from ....model.acl_lookup import AclLookup, select_groups
from ....model.changes import Change, Grant, Revoke, Target
from ....model.snapshot import RoleRef, Snapshot
from ....model.statement import Statement
from ...diff.privileges.acl_changes import list_entries
from .authority import Authority
from .hints import SUPERUSER, compose, membership, problem

#: A word in a list of types, and the dot after a schema.
_WORD = re.compile(r'("(?:[^"]|"")*"|[^\s",.]+)(\.)?')

_USAGE = "GRANT USAGE ON SCHEMA {} TO {}"


def authorize_privileges(
    changes: Sequence[Change], state: Snapshot, authority: Authority, *, given: Sequence[Change] = ()
) -> tuple[list[Change], list[Problem]]:
    """Return the changes, each with the role in whose name it runs, and a problem for each that cannot be made.

    A role that cannot use the schema of an object is lent USAGE. ``given``: what was granted since the ACLs in
    ``state`` were read.
    """
    current_user = state.ref(state.server.current_user)
    rights = _Rights(state, authority, changes, given)
    result: list[Change] = []
    problems: list[Problem] = []
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            role, wrong = (change.run_as, None) if change.run_as else rights.find_role(change)
            schema = change.target.schema
            if wrong is None and schema is not None and not authority.can_use_schema(role.oid, schema):
                lending = None if role == current_user else authority.lend_usage(role, schema)
                if lending is not None:
                    result.append(lending)
                else:
                    wrong = _report_no_usage(role, schema, change.grantee, describe_target(change.target))
            if wrong is not None:
                problems.append(wrong)
            change = replace(change, run_as=None if role == current_user else role)
        result.append(change)
    return result, problems


class _Rights:
    """What the admin login can do. It may inherit the owner of an object, and roles that can grant something there."""

    def __init__(
        self, state: Snapshot, authority: Authority, changes: Sequence[Change], given: Sequence[Change]
    ) -> None:
        self._state = state
        self._authority = authority
        self._current_user = state.ref(state.server.current_user)
        self._inherited = authority.find_inherited(self._current_user.oid)
        self._acls = AclLookup(state)
        self._grants = [c for c in (*changes, *given) if isinstance(c, Grant) and c.with_grant_option]
        #: What the plan revokes from these roles, by kind, object and column; perhaps only the grant option.
        self._lost = {
            (change.target.kind, item.oid, column, entry.grantee, entry.privilege)
            for change in changes
            if isinstance(change, Revoke) and change.grantee.oid in self._inherited
            for item in change.target.objects
            for column in (change.target.columns or (None,))
            for entry in list_entries(change)
        }
        self._options: dict[str, dict[int, set[tuple[int, str]]]] = {}

    def find_role(self, change: Grant | Revoke) -> tuple[RoleRef, Problem | None]:
        """Return the role that the statement runs as, or the admin login and a problem if there is none."""
        owner, current_user = change.target.owner, self._current_user
        is_owner = self._authority.has_privileges_of(current_user.oid, owner.oid)
        if (is_owner and not self._may_act_as_other(change)) or (not is_owner and self._can_pass_on(change)):
            return current_user, None
        if self._authority.can_become(owner.oid):
            return owner, None
        if not is_owner:
            return current_user, self._report_not_owner(change)
        if isinstance(change, Grant):
            return current_user, None  # it works in whichever name it runs
        label = describe_target(change.target)
        message = (
            f"{current_user.name} inherits {owner.name}, who owns {label}, and also a role that holds the grant option "
            f"there: its REVOKE may not act as {owner.name}"
        )
        hint = compose("GRANT {} TO {} WITH SET TRUE", owner, current_user)
        return current_user, problem(change.grantee, label, message, hint)

    def _may_act_as_other(self, change: Grant | Revoke) -> bool:
        """Return whether PostgreSQL may take a member of the owner for another role that it inherits.

        It acts as the first of these roles that can grant the privileges (select_best_grantor in acl.c), and a REVOKE
        then does not reach what the owner granted.
        """
        owner = change.target.owner.oid
        if self._current_user.oid == owner or self._authority.is_superuser(self._current_user.oid):
            return False
        options = self._find_options(change.target.kind)
        return any(
            role != owner and privilege in change.privileges
            for item in change.target.objects
            for role, privilege in options.get(item.oid, ())
        )

    def _find_options(self, kind: str) -> Mapping[int, Set[tuple[int, str]]]:
        """Return the grant options of the inherited roles by object, on its columns too, and with those of the plan."""
        if kind not in self._options:
            options = self._options[kind] = defaultdict(set)
            for group in select_groups(self._state, kind):
                held = {option for option in find_grant_options(group.acl.entries) if option[0] in self._inherited}
                for item in group.members.objects() if held else ():
                    options[item.oid] |= held
            for change in self._grants:
                if change.target.kind == kind and change.grantee.oid in self._inherited:
                    for item in change.target.objects:
                        options[item.oid].update((change.grantee.oid, privilege) for privilege in change.privileges)
        return self._options[kind]

    def _can_pass_on(self, change: Grant | Revoke, *, before: bool = False) -> bool:
        """Return whether the login has a grant option that the plan leaves it; for a REVOKE, whether it is the grantor.

        ``before``: whether it has one before the plan.
        """
        target = change.target
        if isinstance(change, Revoke):
            return change.grantor.oid in self._inherited and change.grantor.oid != target.owner.oid

        def holds(role: int, privilege: str, oid: int, column: str | None) -> bool:
            # A REVOKE on a table reaches its columns.
            lost = any((target.kind, oid, place, role, privilege) in self._lost for place in (column, None))
            grantors = self._acls.of(target.kind, oid, column).of(role).get(privilege, {})
            return any(grantors.values()) and (before or not lost)

        def can_grant(role: int, privilege: str, oid: int) -> bool:
            columns = target.columns
            # An option on the table is not enough to pass on the option on a column (check_circularity in acl.c).
            by_table = not (columns and change.with_grant_option) and holds(role, privilege, oid, None)
            return by_table or (bool(columns) and all(holds(role, privilege, oid, column) for column in columns))

        return any(
            all(can_grant(role, privilege, item.oid) for privilege in change.privileges for item in target.objects)
            for role in self._inherited
        )

    def _report_not_owner(self, change: Grant | Revoke) -> Problem:
        current_user, authority = self._current_user, self._authority
        label, owner, schema = describe_target(change.target), change.target.owner, change.target.schema
        hint = membership(current_user, owner, "set", self._state, authority)
        if hint == SUPERUSER:
            hint = f"Run as {owner.name} or a superuser."
        elif schema is not None and not authority.can_use_schema(owner.oid, schema):
            # The statement is going to run in the owner's name, and the next run would ask for this.
            if owner.oid > 0 and authority.lend_usage(owner, schema) is None:
                hint += f"; {compose(_USAGE, schema, owner)}"
        verb = "grant" if isinstance(change, Grant) else "revoke"
        privileges = ", ".join(sorted(change.privileges))
        message = f"{current_user.name} may not {verb} {privileges} on {label}, which belongs to {owner.name}"
        if self._can_pass_on(change, before=True):
            message += ": its grant option is one that the plan revokes"
        return problem(change.grantee, label, message, hint)


def _report_no_usage(role: RoleRef, schema: str, grantee: RoleRef, label: str) -> Problem:
    message = f"{role.name} may not use schema {schema}, so it cannot name {label}"
    return problem(grantee, label, message, compose(_USAGE, schema, role))


def check_argument_types(statements: Iterable[Statement], state: Snapshot, authority: Authority) -> list[Problem]:
    """Return a problem for each overloaded routine that the role can only name by types of a schema it cannot use."""
    current_user = state.ref(state.server.current_user)
    if authority.is_superuser(current_user.oid):
        return []
    problems: dict[tuple[int, str], Problem] = {}
    for change in (change for statement in statements if not statement.all_in_schema for change in statement.changes):
        if isinstance(change, (Grant, Revoke)) and change.target.kind == "function":
            role = change.run_as or current_user
            for item in change.target.objects:
                for schema in _find_schemas(item.arguments or "") if item.overloaded else ():
                    if not authority.can_use_schema(role.oid, schema):
                        label = f"function {change.target.schema}.{item.label}"
                        problems.setdefault((item.oid, schema), _report_no_usage(role, schema, change.grantee, label))
    return list(problems.values())


def _find_schemas(types: str) -> list[str]:
    """Return the schemas that a list of types names."""
    words = [match.group(1) for match in _WORD.finditer(types) if match.group(2)]
    return [word[1:-1].replace('""', '"') if word[0] == '"' else word for word in words]


def describe_target(target: Target) -> str:
    """Return a short description of the target."""
    first = target.objects[0].label
    label = f"{target.schema}.{first}" if target.schema else first
    more = len(target.objects) - 1
    columns = f" ({', '.join(target.columns)})" if target.columns else ""
    others = f" and {more} more" if more else ""
    return f"{target.kind.replace('_', ' ')} {label}{columns}{others}"
