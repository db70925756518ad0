# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Account for every GRANT, REVOKE and role attribute, so that a gap in the access model cannot hide a change."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache

from ...access.changes import ADMIN, MEMBER, ROW_VISIBILITY, SET_ROLE
from ...access.effective import EffectiveAccess
from ...access.grants import AccessGroup, GroupKey
from ...access.role_sets import IMMEDIATE
from ...common.privileges import ACCESS_ATTRIBUTES, KINDS, PUBLIC, PUBLIC_OID
from ...model.changes import (
    AddMember,
    AlterRole,
    Change,
    CreateRole,
    Grant,
    GrantDefault,
    RemoveMember,
    Revoke,
    RevokeDefault,
    TransientUsage,
)
from ...model.snapshot import RoleRef
from .grouping import Fact
from .lines import ATTRIBUTE, MEMBERSHIP, Action, Form

INHERIT = "INHERIT"

_MEMBERSHIP_OPTIONS = {"admin": ADMIN, "inherit": INHERIT, "set": SET_ROLE}

#: The action to report for a statement that no change in effective access accounts for.
_STATEMENT_ACTIONS = {Action.GAIN: Action.GRANT, Action.LOSE: Action.REVOKE}


def list_statement_facts(changes: Iterable[Change]) -> list[Fact]:
    """Return a fact for each role's grants and revokes, as if every statement had an effect."""
    facts: list[Fact] = []
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            facts += _list_privileges(change)
        elif isinstance(change, (GrantDefault, RevokeDefault)):
            facts += _list_default_privileges(change)
        elif isinstance(change, (AddMember, RemoveMember)):
            facts += _list_membership(change)
        elif isinstance(change, (AlterRole, CreateRole)):
            facts += _list_attributes(change)
        elif isinstance(change, TransientUsage):
            form = Form(Action.HOLD, "schema", database=change.database or "")
            facts.append(Fact(form, _get_names(change.role), frozenset({"USAGE"}), "", (change.schema,)))
    return facts


def find_unreported(
    statements: Iterable[Fact], effective: Iterable[Fact], sides: Sequence[EffectiveAccess]
) -> list[Fact]:
    """Return the parts of the statement facts that no effective fact reports.

    Such a statement is called redundant only if the ACLs and memberships prove it. It is not enough that the access
    model considers a privilege unusable, because the model can be wrong.

    Args:
        statements: The result of ``list_statement_facts``.
        effective: The changes in effective access.
        sides: Effective access before and after the plan.
    """
    reported = _index_by_target(effective)

    holdings = [_Holdings(access) for access in sides]
    unreported = []
    for fact in statements:
        if fact.form.action not in _STATEMENT_ACTIONS:
            unreported.append(fact)
            continue
        (role,) = fact.roles
        names: dict[tuple[bool, frozenset[str]], list[str]] = defaultdict(list)
        for name in fact.names:
            remaining = fact.privileges
            for other in reported.get(_get_target(fact, name), ()):
                if role in other.roles:
                    remaining -= _get_covered(other)
            held = frozenset(each for each in remaining if all(side.holds(fact, name, each) for side in holdings))
            names[True, held].append(name)
            names[False, remaining - held].append(name)
        for (redundant, privileges), found in names.items():
            if privileges:
                form = fact.form._replace(action=_STATEMENT_ACTIONS[fact.form.action], redundant=redundant)
                unreported.append(fact._replace(form=form, privileges=privileges, names=tuple(found)))
    return unreported


def _index_by_target(effective: Iterable[Fact]) -> dict[object, list[Fact]]:
    """Index facts by their target. Row visibility is omitted, because it never accounts for a statement."""
    reported: dict[object, list[Fact]] = defaultdict(list)
    for fact in effective:
        if fact.form.how != ROW_VISIBILITY:
            for name in fact.names:
                reported[_get_target(fact, name)].append(fact)
    return reported


class _Holdings:
    """Checks whether a role holds a privilege without SET ROLE, like ``has_table_privilege`` and similar functions."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self._objects: dict[GroupKey, dict[str, AccessGroup]] = {}

    def holds(self, fact: Fact, name: str, privilege: str) -> bool:
        """Return whether the fact's role is known to hold a privilege on one of the fact's objects."""
        roles = self._access.roles
        form = fact.form
        (role,) = fact.roles
        # Until it is created, a role counts as PUBLIC.
        bit = roles.bits[self._access.state.role_oid(role) or PUBLIC_OID]
        if form.kind not in KINDS or form.future or form.grant_option:
            return False
        # A privilege on the table includes its columns.
        columns = {None, fact.qualifier or None}
        for column in columns:
            group = self._index(GroupKey(form.kind, fact.schema or None, column)).get(name)
            if group is not None and self._access.find_granted(IMMEDIATE, group, privilege) & bit:
                return True
        return False

    def _index(self, key: GroupKey) -> dict[str, AccessGroup]:
        if key not in self._objects:
            groups = self._access.objects.get(key, ())
            by_label = {}
            for group in groups:
                for item in group.members.objects():
                    by_label[item.label] = group
            self._objects[key] = by_label
        return self._objects[key]


def _get_target(fact: Fact, name: str) -> object:
    form = fact.form
    return form.action, form.kind, form.future, form.grant_option, fact.schema, name, fact.qualifier


def _get_covered(fact: Fact) -> frozenset[str]:
    """A line about a membership says whether it requires SET ROLE, and thus covers the INHERIT and SET options."""
    if MEMBER in fact.privileges:
        return fact.privileges | {INHERIT, SET_ROLE}
    return fact.privileges


@lru_cache(maxsize=1000)  # A role can have thousands of facts, which then share one set.
def _get_names(role: RoleRef) -> frozenset[str]:
    return frozenset({PUBLIC if role.oid == PUBLIC_OID else role.name})


def _choose_forms(change: Grant | Revoke | GrantDefault | RevokeDefault, form: Form) -> list[Form]:
    """Return a form for the privilege and one for its grant option, if the statement changes them."""
    if isinstance(change, (Revoke, RevokeDefault)):
        action = Action.REVOKE if change.compensating else Action.LOSE
        return [form._replace(action=action, grant_option=change.option_only, redundant=change.compensating)]
    if isinstance(change, Grant) and change.transient:
        return [form._replace(action=Action.HOLD, grant_option=change.with_grant_option)]
    if change.compensating:
        return [form._replace(action=Action.GRANT, grant_option=change.with_grant_option, redundant=True)]
    forms = []
    if not change.upgrade:
        forms.append(form)
    if change.with_grant_option:
        forms.append(form._replace(grant_option=True))
    return forms


def _list_privileges(change: Grant | Revoke) -> Iterator[Fact]:
    target = change.target
    names = tuple(item.label for item in target.objects)
    for form in _choose_forms(change, Form(Action.GAIN, target.kind, database=change.database or "")):
        for column in target.columns or ("",):
            yield Fact(form, _get_names(change.grantee), change.privileges, target.schema or "", names, column)


def _list_default_privileges(change: GrantDefault | RevokeDefault) -> Iterator[Fact]:
    for form in _choose_forms(change, Form(Action.GAIN, change.kind, future=True, database=change.database or "")):
        yield Fact(form, _get_names(change.grantee), change.privileges, change.schema or "", ("",), change.owner.name)


def _list_membership(change: AddMember | RemoveMember) -> Iterator[Fact]:
    options: list[tuple[Action, str]] = []
    if isinstance(change, RemoveMember):
        if change.option is not None:
            options.append((Action.LOSE, _MEMBERSHIP_OPTIONS[change.option]))
        elif change.replaced:
            options.append((Action.REVOKE, MEMBER))
            options += [(Action.LOSE, _MEMBERSHIP_OPTIONS[option]) for option in change.lowered]
        else:
            options.append((Action.LOSE, MEMBER))
    elif not change.exists:
        options.append((Action.GAIN, MEMBER))
        if change.options.get("admin"):
            options.append((Action.GAIN, ADMIN))
    elif change.raised:
        options += [(Action.GAIN, _MEMBERSHIP_OPTIONS[option]) for option in change.raised]
    else:
        options.append((Action.GRANT, MEMBER))
    for action, option in options:
        # A membership that only gets another grantor is both granted and revoked.
        form = Form(action, MEMBERSHIP, redundant=action in (Action.GRANT, Action.REVOKE))
        yield Fact(form, _get_names(change.member), frozenset({option}), "", (change.group.name,))


def _list_attributes(change: AlterRole | CreateRole) -> Iterator[Fact]:
    for attribute in ACCESS_ATTRIBUTES:
        if attribute not in change.attributes:
            continue
        if attribute == "login" and isinstance(change, CreateRole):
            continue  # The line about the new role already identifies it as a login.
        action = Action.GAIN if change.attributes[attribute] else Action.LOSE
        yield Fact(Form(action, ATTRIBUTE), _get_names(change.role), frozenset({attribute.upper()}), "", ("",))
