# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Export role memberships."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from operator import itemgetter
from typing import Any

from ..common.grouping import group_by
from ..common.names import describe_object
from ..common.privileges import is_built_in_membership, is_predefined
from ..common.services import CUSTOMER_GROUPS
from ..model.memberships import Memberships, is_creator_row, may_have_created
from ..model.records import MEMBERSHIP, Subject, TemporaryAccess
from ..model.roles import Membership, Role
from ..model.snapshot import Snapshot
from .expiries import RecordedExpiries
from .model import Omission
from .role_filter import RoleFilter

#: The maximum number of groups that one omission names.
_MAX_NAMED = 5

_Entry = dict[str, Any]


def export_memberships(
    state: Snapshot, roles: RoleFilter, expiries: RecordedExpiries, temporary: Sequence[TemporaryAccess], complete: bool
) -> tuple[list[_Entry], list[Omission]]:
    """Return the entries of a manifest's ``memberships`` section, and the omitted memberships.

    Memberships that reconciliation never changes are omitted: those between reserved roles, and those that a role got
    automatically by creating the group. Memberships between two predefined roles are not even reported. A
    ``complete`` manifest does have the groups that a predefined role, an API role or a marker group has joined
    since, which would otherwise be drift. The ``temporary`` memberships are not declared, because that would make them
    permanent.
    """
    members: dict[str, list[_Entry]] = defaultdict(list)
    automatic_groups: dict[str, list[str]] = defaultdict(list)
    omissions = []
    temporary_rows = {
        (state.role_oid(record.group), state.role_oid(record.member), grantor)
        for record in temporary
        for grantor in record.grantors
    }
    lasting = [row for row in state.memberships if (row.group, row.member, row.grantor) not in temporary_rows]
    rows_by_pair = group_by(lasting, lambda row: (row.group, row.member))
    memberships = Memberships(state)
    # A run fails if a role inherits a group despite inherit: false, unless its other memberships say that they inherit.
    mixed = {
        member
        for (group, member), rows in rows_by_pair.items()
        if not any(row.inherit for row in rows)
        and state.server.version >= 16
        and group in memberships.find_inherited(member)
    }
    for pair, rows in sorted(rows_by_pair.items()):
        if not all(map(roles.can_name, pair)) or not any(map(roles.is_selected, pair)):
            continue
        group = state.roles[rows[0].group]
        member = state.roles[rows[0].member]
        is_accountable = member.name in CUSTOMER_GROUPS or is_predefined(member.name)
        is_needed = complete and is_accountable and not is_built_in_membership(group.name, member.name)
        if roles.is_reserved(group.oid) and roles.is_reserved(member.oid) and not is_needed:
            if not (is_predefined(group.name) and is_predefined(member.name)):
                omissions.append(_report_reserved(group, member))
            continue

        explicit = rows
        if may_have_created(member, group, complete=complete):
            explicit = [row for row in rows if not is_creator_row(row, rows)]
        if explicit:
            until = expiries.get(Subject(MEMBERSHIP, member.name, group.name))
            entry = _build_member(member, explicit, until, states_inherit=member.oid in mixed)
            if member.oid in mixed and not roles.is_selected(member.oid) and entry.get("inherit") is False:
                del entry["inherit"]  # The export omits the memberships that would have to say so.
            members[group.name].append(entry)
        if len(explicit) < len(rows):
            automatic_groups[member.name].append(group.name)

    for member_name, group_names in automatic_groups.items():
        omissions.append(_report_automatic(member_name, group_names))
    return _merge_groups(members), omissions


def _build_member(member: Role, rows: Sequence[Membership], until: str, *, states_inherit: bool) -> _Entry:
    """Return an item of ``members``, with the options that any of the membership's rows grants."""
    entry: _Entry = {"name": member.name}
    if any(row.admin for row in rows):
        entry["admin"] = True
    # Before PostgreSQL 16, rows have no INHERIT and SET options, and the member's attribute decides.
    inherits = member.inherit if rows[0].inherit is None else any(row.inherit for row in rows)
    # ``inherit`` can be omitted only if all server versions would then make the member inherit.
    # It cannot be false with ``until``.
    if (states_inherit or not (inherits and member.inherit)) and (inherits or not until):
        entry["inherit"] = inherits
    if until:
        entry["until"] = until  # This implies set: false.
    elif all(row.set is False for row in rows):
        entry["set"] = False
    return entry


def _merge_groups(members_by_group: Mapping[str, Sequence[_Entry]]) -> list[_Entry]:
    """Return one entry for each set of groups that have the same members."""
    entries: dict[str, _Entry] = {}
    for group, members in sorted(members_by_group.items()):
        listed = [_abbreviate(member) for member in sorted(members, key=itemgetter("name"))]
        entry = entries.setdefault(repr(listed), {"role": [], "members": listed})
        entry["role"].append(group)
    for entry in entries.values():
        if len(entry["role"]) == 1:
            entry["role"] = entry["role"][0]
    return list(entries.values())


def _abbreviate(member: _Entry) -> Any:
    """Return only the name of a member that has no options."""
    return member["name"] if len(member) == 1 else member


def _report_reserved(group: Role, member: Role) -> Omission:
    description = f"membership in {group.name}, because PostgreSQL or a managed service created both roles"
    return Omission("membership", member.name, describe_object("role", None, group.name), description, "provider")


def _report_automatic(member: str, groups: Sequence[str]) -> Omission:
    names = sorted(groups)[:_MAX_NAMED]
    if len(groups) > _MAX_NAMED:
        names.append("...")
    noun = "role" if len(groups) == 1 else "roles"
    description = f"automatic membership in {len(groups)} {noun} that it created ({', '.join(names)})"
    return Omission("membership", member, None, description, "automatic_membership")
