# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the current access of all roles as rows on which a reviewer can decide."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Callable, NamedTuple, Optional

from ..access.effective import EffectiveAccess
from ..access.role_sets import IMMEDIATE, RoleSet, list_bits
from ..common.grouping import group_by, select
from ..common.privileges import COVERS, KINDS, PUBLIC_OID, is_predefined
from ..explain.model import (
    ABSENT,
    BY_PUBLIC,
    DECLARED,
    DIRECT,
    GAINED,
    LOST,
    OWNER,
    OWNS,
    PERMITTED,
    PREDEFINED,
    RETIRED,
    ROLE,
    SUPERUSER,
    TEMPORARY,
    UNDECLARED,
    UNMANAGED,
    Explanation,
    HeldPrivilege,
    MembershipOption,
)
from ..explain.overview import AccessOverview
from ..explain.reasons import ReasonFinder
from ..model.acl import Acl
from ..model.changes import Change, RevokeDefault
from ..model.desired_state import TemporaryMembership
from ..model.inheritance import TableName
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..output.grant_entries import MANIFEST_TYPES, order_privileges
from ..planner.checks.permissions.authority import Authority
from . import review_terms as terms
from .logins import find_connecting_logins, format_expiry, get_password_expiry
from .review_terms import ReviewRow

#: Takes the names of a role and a schema, and returns whether the role has USAGE on the schema.
SchemaCheck = Callable[[str, Optional[str]], bool]

_Bypasses = Mapping[tuple[str, TableName, str], str]

_SOURCES = {
    DIRECT: terms.SOURCE_GRANTED,
    OWNER: terms.SOURCE_OWNER,
    BY_PUBLIC: terms.SOURCE_PUBLIC,
    SUPERUSER: terms.SOURCE_SUPERUSER,
    PREDEFINED: terms.SOURCE_PREDEFINED_ROLE,
}

#: A longer list of logins appears once, and later rows refer to it. With thousands of logins in a group that has
#: privileges in thousands of schemas, the files would otherwise be too large to open.
MAX_REPEATED_LOGINS = 500

_REVIEWED_ATTRIBUTES = ("createrole", "createdb", "replication", "bypassrls")

#: The statuses whose entry is about the privilege itself. That of an undeclared one only makes the object managed.
_JUSTIFIED = (DECLARED, PERMITTED, ABSENT)

#: One of the locations in a row's ``entry``. That of a profile's grant ends in " for" and the generated role.
_LOCATION = re.compile(r"(?:^|, )(.*?\])(?: for .*?)?(?=, |$)")


class _RowKey(NamedTuple):
    """The properties that objects must have in common, besides their privileges, to share a row."""

    role: str
    kind: str
    schema: str | None
    columns: tuple[str, ...]
    grant_option: bool
    source: str
    status: str
    entry: str | None
    until: datetime | None
    bypass: str | None = None


class _LoginLists:
    """Lists the logins that can connect and use a role's privileges. A superuser is listed only for itself."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self._connecting = find_connecting_logins(access)
        self._first_rows: dict[RoleSet, int] = {}

    def find(self, name: str) -> RoleSet:
        graph = self._access.roles
        role = graph.bits[self._access.state.role_oid(name) or PUBLIC_OID]
        members = graph.find_members(role) & ~graph.superusers[IMMEDIATE]
        return (members | role) & self._connecting

    def describe(self, name: str, number: int) -> dict[str, Any]:
        """Return the keys with which the row with this number lists the logins of a role."""
        logins = self.find(name)
        if logins in self._first_rows:
            return {"logins": None, "logins_as_in_row": self._first_rows[logins]}
        names = sorted(self._access.roles.names[position] for position in list_bits(logins))
        if len(names) > MAX_REPEATED_LOGINS:
            self._first_rows[logins] = number
        return {"logins": names}


def list_review_rows(
    overview: AccessOverview,
    policy: Policy,
    changes: Sequence[Change],
    temporary: Iterable[TemporaryMembership],
    bypasses: _Bypasses,
    *,
    applied: bool,
) -> list[ReviewRow]:
    """Return the numbered rows of a review. A privilege that members inherit is listed once, for the group.

    Args:
        overview: The access of all roles before and after the plan.
        policy: The compiled manifest.
        changes: The plan's changes.
        temporary: The temporary memberships.
        bypasses: The result of ``index_accepted_bypasses``.
        applied: Whether these changes have been made.
    """
    if applied:
        access = overview.after
        not_current = LOST
        pending: Sequence[Change] = ()
    else:
        access = overview.before
        not_current = GAINED
        pending = changes
    logins = _LoginLists(access)
    privileges = []
    for explanation in overview.privileges:
        if explanation.held.plan != not_current and _needs_privilege_row(explanation.held, logins):
            privileges.append(explanation)
    memberships = [option for option in overview.memberships if option.plan != not_current]

    rows = list(_list_login_rows(access, policy, overview))
    rows += _list_privilege_rows(privileges, access.state, policy, bypasses)
    rows += _list_attribute_rows(access.state, overview.after.state, policy)
    rows += _list_default_privilege_rows(access.state, pending, policy, overview.reasons)
    rows += _list_membership_rows(memberships, policy, temporary)
    rows.sort(key=_rank_row)

    numbered = []
    for number, row in enumerate(rows, 1):
        row["role_reason"] = _find_role_reason(row["role"], policy)
        numbered.append({"number": number, **row, **logins.describe(row["role"], number)})
    return numbered


def make_schema_check(state: Snapshot) -> SchemaCheck:
    """Return a test for USAGE on a schema, without which privileges on the objects in it have no effect."""
    authority = Authority(state)

    def can_use_schema(role: str, schema: str | None) -> bool:
        return authority.can_use_schema(state.role_oid(role) or PUBLIC_OID, schema)

    return can_use_schema


def _rank_row(row: ReviewRow) -> tuple[bool, str, bool, bool]:
    """Sort by role, with PUBLIC first, and start each role with its login and its memberships."""
    return row["role"] != "PUBLIC", row["role"], row["source"] != terms.SOURCE_LOGIN, row["object"]["type"] != ROLE


def _make_row(role: str, privileges: Iterable[str], target: dict[str, Any], source: str, status: str) -> ReviewRow:
    return {
        "role": role,
        "privileges": list(privileges),
        "object": target,
        "all": False,
        "source": source,
        "status": status,
        "entry": None,
        "until": None,
        "effective": True,
        "reason": None,
    }


def find_reason(entry: str | None, policy: Policy) -> str | None:
    """Return the distinct ``reason`` values of the entries at one or more locations, or None if they have none."""
    if not entry:
        return None
    reasons = filter(None, map(policy.reasons.get, (entry, *_LOCATION.findall(entry))))
    return "; ".join(dict.fromkeys(reasons)) or None


def _find_role_reason(name: str, policy: Policy) -> str | None:
    return policy.reasons.get(policy.roles[name].source) if name in policy.roles else None


def _make_target(type_: str, schema: str | None, names: list[str]) -> dict[str, Any]:
    if schema is None:
        return {"type": type_, "name": names}
    return {"type": type_, "schema": schema, "name": names}


def _list_privilege_rows(
    explanations: Iterable[Explanation], state: Snapshot, policy: Policy, bypasses: _Bypasses
) -> list[ReviewRow]:
    privileges_by_key: dict[_RowKey, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    schema_totals: dict[tuple[str, str | None], int] = {}
    for explanation in explanations:
        held = explanation.held
        names = _list_object_names(explanation)
        if explanation.whole:
            schema_totals[held.kind, held.schema] = len(names)
        accepted = bypasses if held.kind in (*COVERS["table"], "function") else {}
        keys = [(held.role, TableName(held.schema or "", name), held.privilege) for name in names]
        for bypass, same in group_by(keys, accepted.get).items():
            privileges_by_name = privileges_by_key[_make_key(explanation)._replace(bypass=bypass)]
            for _role, relation, privilege in same:
                privileges_by_name[relation.name].add(privilege)

    can_use_schema = make_schema_check(state)
    rows = []
    for key, privileges_by_name in privileges_by_key.items():
        for privileges, names in _group_by_privileges(privileges_by_name).items():
            row = _make_privilege_row(key, sorted(names), privileges)
            row["all"] = len(names) == schema_totals.get((key.kind, key.schema))
            if key.source in (DIRECT, BY_PUBLIC):
                row["effective"] = can_use_schema(key.role, key.schema)
            if key.status in _JUSTIFIED:
                row["reason"] = find_reason(key.entry, policy)
            rows.append(row)
    return rows


def _needs_privilege_row(held: HeldPrivilege, logins: _LoginLists) -> bool:
    if is_predefined(held.role) and held.source != DIRECT and not logins.find(held.role):
        return False
    # The row about ownership stands for all of the owner's privileges.
    return held.source != OWNER or held.privilege == OWNS


def _list_object_names(explanation: Explanation) -> list[str]:
    return [item.label for item in explanation.objects] or ["*"]


def _make_key(explanation: Explanation) -> _RowKey:
    held = explanation.held
    return _RowKey(
        role=held.role,
        kind=held.kind,
        schema=held.schema,
        columns=explanation.columns,
        grant_option=held.grant_option,
        source=held.source,
        status=held.status,
        entry=held.entry,
        until=held.until,
    )


def _group_by_privileges(privileges_by_name: Mapping[str, set[str]]) -> dict[frozenset[str], list[str]]:
    return group_by(privileges_by_name, lambda name: frozenset(privileges_by_name[name]))


def _make_privilege_row(key: _RowKey, names: list[str], privileges: frozenset[str]) -> ReviewRow:
    type_ = MANIFEST_TYPES.get(key.kind, key.kind)
    ordered: Sequence[str] = sorted(privileges)
    if key.kind in KINDS and privileges.issubset(KINDS[key.kind].privileges):
        ordered = order_privileges(privileges, type_)

    target = _make_target(type_, key.schema, names)
    row = _make_row(key.role, ordered, target, _SOURCES.get(key.source, key.source), key.status)
    row["entry"] = key.entry
    row["until"] = format_expiry(key.until)
    if key.columns:
        row["columns"] = list(key.columns)
    if key.grant_option:
        row["with_grant_option"] = True
    if key.bypass:
        row["accepted_bypass"] = key.bypass
    return row


def _list_login_rows(access: EffectiveAccess, policy: Policy, overview: AccessOverview) -> Iterator[ReviewRow]:
    """Yield a row for each login that can connect, whatever the source of its CONNECT privilege."""
    connecting = find_connecting_logins(access)
    after = overview.after.state
    target = _make_target("database", None, [access.state.server.database])
    for role in access.state.roles.values():
        if not access.roles.bits[role.oid] & connecting:
            continue
        row = _make_row(role.name, ["LOGIN"], target, terms.SOURCE_LOGIN, UNMANAGED)
        if role.name in policy.roles:
            row.update(
                status=DECLARED, entry=policy.roles[role.name].source, reason=_find_role_reason(role.name, policy)
            )
        if role.oid not in after.roles:
            row["status"] = RETIRED
        elif not after.roles[role.oid].login:
            row["status"] = UNDECLARED
        row["until"] = format_expiry(overview.role_expiries.get(role.name))
        row["valid_until"] = format_expiry(get_password_expiry(role))
        yield row


def _list_attribute_rows(state: Snapshot, after: Snapshot, policy: Policy) -> Iterator[ReviewRow]:
    """Yield a row for each role with administrative attributes. Superusers already have a privilege row."""
    for role in state.roles.values():
        if role.superuser or is_predefined(role.name):
            continue
        attributes = [name for name in _REVIEWED_ATTRIBUTES if getattr(role, name)]
        if not attributes:
            continue
        planned = after.roles.get(role.oid)
        target = _make_target(terms.CLUSTER, None, ["*"])
        row = _make_row(role.name, map(str.upper, attributes), target, terms.SOURCE_ATTRIBUTE, UNDECLARED)
        if planned is not None and all(getattr(planned, name) for name in attributes):
            row.update(status="attribute", reason=_find_role_reason(role.name, policy))
        yield row


def _list_default_privilege_rows(
    state: Snapshot, pending: Iterable[Change], policy: Policy, reasons: ReasonFinder
) -> Iterator[ReviewRow]:
    """Yield a row for each grantee of default privileges, other than the creating role itself."""
    revoked = set()
    for change in select(pending, RevokeDefault):
        revoked.add((change.owner.oid, change.schema, change.kind, change.grantee.oid))

    for default in state.default_acls:
        schema = None
        if default.schema is not None:
            schema = state.schemas[default.schema].name
        for (grantee, grant_option), privileges in _group_by_grantee(default.acl).items():
            if grantee == default.owner:
                continue
            status = "default_privilege"
            if (default.owner, schema, default.kind, grantee) in revoked:
                status = UNDECLARED
            target = _make_target(terms.FUTURE_PREFIX + default.kind, schema, [state.ref(default.owner).name])
            ordered = order_privileges(privileges, MANIFEST_TYPES[default.kind])
            row = _make_row(state.ref(grantee).name, ordered, target, terms.SOURCE_DEFAULT_PRIVILEGE, status)
            if grant_option:
                row["with_grant_option"] = True
            entries = reasons.find_default_entries((default.owner, schema, default.kind), grantee, privileges)
            row["reason"] = find_reason(entries, policy)
            yield row


def _group_by_grantee(acl: Acl) -> dict[tuple[int, bool], set[str]]:
    """Return the privileges in an ACL by grantee OID and grant option."""
    privileges: dict[tuple[int, bool], set[str]] = defaultdict(set)
    for entry, grant_option in acl.entries.items():
        privileges[entry.grantee, bool(grant_option)].add(entry.privilege)
    return privileges


def _list_membership_rows(
    options: Iterable[MembershipOption], policy: Policy, temporary: Iterable[TemporaryMembership]
) -> Iterator[ReviewRow]:
    requests = {(each.member, each.group): each.reason for each in temporary}
    memberships = group_by(options, lambda option: (option.member, option.group))
    for (member, group), held in memberships.items():
        if is_predefined(member) and is_predefined(group):
            continue
        first = held[0]
        names = [option.option for option in held]
        row = _make_row(member, names, _make_target(ROLE, None, [group]), terms.SOURCE_MEMBER, first.status)
        row.update(entry=first.entry, until=format_expiry(first.until))
        if first.status == TEMPORARY:
            row.update(entry=f"temporary {first.entry}", reason=requests.get((member, group)))
        elif first.status == DECLARED:
            row["reason"] = find_reason(first.entry, policy)
        yield row
