# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reduce a manifest to what its directory decides, for a sync that nobody approves.

The manifest may have edits that wait for an approval, so it can hold a change back, but never cause one. The sync makes
the changes that the directory and the whole manifest agree on, and takes expiries and eligibility from the state store.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import replace

from ....common.privileges import ACCESS_ATTRIBUTES
from ....model.desired_state import DesiredState
from ....model.policy import DesiredMembership, DesiredRole, GrantEntry, Policy
from ....model.records import ROLE, Records
from ....model.snapshot import Snapshot
from ..filters import is_ignored
from ..temporary_access import resolve_temporary_memberships
from .directory_users import make_user
from .memberships import manages_members

#: The names of a group and a member.
_Pair = tuple[str, str]


def list_missing_groups(directory: Policy, snapshot: Snapshot) -> list[str]:
    """Return the groups that a directory maps, but that do not exist."""
    return [name for name in directory.member_lists if name not in directory.roles and snapshot.role_oid(name) is None]


class DirectorySync:
    """Derives the desired state in which only a directory's users, their LOGIN and its memberships differ.

    Args:
        whole: The resolved manifest, which includes the directory.
        directory: The directory's part of the manifest, without its expired users.
        snapshot: The cluster's roles.
        records: The contents of the store.
    """

    def __init__(self, whole: DesiredState, directory: Policy, snapshot: Snapshot, records: Records) -> None:
        self._whole = whole
        self._directory = directory
        self._snapshot = snapshot
        self._records = records
        self._current = {(snapshot.ref(row.group).name, snapshot.ref(row.member).name) for row in snapshot.memberships}
        self._recorded = {(record.group, record.member) for record in records.directory_users}
        self._role_expiries = [each for each in records.expiries if each.subject.kind == ROLE and not each.orphaned]
        # Only an approved plan lifts the expiry of a declared role.
        self._expired = {each.subject.role for each in self._role_expiries if each.revoked} & {
            name for name, role in whole.roles.items() if not role.login_only
        }

    def resolve(self, rotations: Mapping[str, DesiredRole]) -> DesiredState:
        """Return the desired state, which also sets the passwords in ``rotations``.

        If a mapped group is missing, its name may be a slip for another one, so only the removed users lose access.
        """
        whole, directory = self._whole, self._directory
        known = {member for group, member in self._current | self._recorded if group in directory.directory_groups}
        leavers = whole.removed_users.intersection(known) - directory.named_members
        roles = {name: self._set_login(name, login=False) for name in sorted(leavers)}
        withdrawn = {key for key in self._current - whole.memberships.keys() if key[1] in leavers}
        users: dict[str, DesiredRole] = {}
        given: set[_Pair] = set()
        if not list_missing_groups(directory, self._snapshot):
            listed = self._make_listed_users()
            users = {**self._make_remaining_users(leavers), **listed}
            roles.update({**self._make_groups(), **users})
            given = self._select_given(listed.keys())
            withdrawn |= self._select_withdrawn(users.keys())
        for name, rotation in rotations.items():
            roles[name] = replace(roles.get(name, rotation), password=rotation.password)

        joining = {member for _group, member in given - self._current}
        temporary = {(each.group, each.member) for each in self._records.open_temporary_access if each.member in users}
        desired = DesiredState(
            roles=self._add_recorded_expiries(roles),
            memberships=self._list_memberships(given, users.keys()),
            member_lists={name: whole.member_lists[name] for name in directory.member_lists},
            exclusive_groups=frozenset(group for group, _member in withdrawn),
            directory_groups={name: whole.directory_groups[name] for name in directory.directory_groups},
            only_memberships=frozenset(given | withdrawn | (temporary - whole.memberships.keys())),
            # These change nothing, but stop the plan if a new membership violates them.
            grants=tuple(_select_closing_entries(whole.grants, joining)),
            assertions=tuple(replace(each, if_exists=True) for each in whole.assertions) if joining else (),
            # These only cause warnings.
            requirements=whole.requirements if leavers or withdrawn else (),
            ignore_roles=whole.ignore_roles,
            line_numbers=whole.line_numbers,
            warnings=whole.warnings,
            removed_users=leavers,
            unrecorded_users=whole.unrecorded_users & leavers,
            declared_removed_users=whole.declared_removed_users & leavers,
            former_users=whole.former_users,
            present_users=whole.present_users.intersection(known.union(member for _group, member in self._recorded)),
            admin_logins=whole.admin_logins,
            expired_roles=whole.expired_roles,
            expired_memberships=whole.expired_memberships - self._current,
        )
        return resolve_temporary_memberships(desired, self._snapshot, self._records.open_temporary_access)

    def _set_login(self, name: str, *, login: bool) -> DesiredRole:
        """Return an entry that keeps everything but LOGIN. A new role gets only the limits among its attributes."""
        entry = self._whole.roles[name]
        oid = self._snapshot.role_oid(name)
        user = make_user(name, entry.source, None if oid is None else self._snapshot.roles[oid], login=login)
        if oid is None:
            limits = {key: value for key, value in entry.attributes.items() if key not in ACCESS_ATTRIBUTES}
            user = replace(user, attributes={**limits, **user.attributes})
        return replace(user, terminate_sessions=entry.terminate_sessions)

    def _make_remaining_users(self, leavers: Set[str]) -> dict[str, DesiredRole]:
        """Return an entry that changes nothing for each recorded user who is neither removed nor ignored."""
        users = {}
        for record in self._records.directory_users:
            name = record.member
            oid = self._snapshot.role_oid(name)
            if record.removed or record.group not in self._directory.directory_groups or oid is None:
                continue
            if name not in leavers and not is_ignored(name, self._whole):
                role = self._snapshot.roles[oid]
                user = make_user(name, self._whole.member_lists[record.group], role, login=role.login)
                users[name] = replace(user, login_only=self._whole.roles.get(name, user).login_only)
        return users

    def _make_listed_users(self) -> dict[str, DesiredRole]:
        """Return an entry for each listed user, except those whose own entry has to be applied first."""
        users = {}
        for group, name in self._directory.memberships:
            membership = self._whole.memberships.get((group, name))
            if membership is None or group not in self._directory.directory_groups or name in self._expired:
                continue
            is_member = (group, name) in self._current or self._is_given(membership)
            if not (is_member and self._whole.manages_login(group, name)):
                continue
            entry = self._whole.roles[name]
            is_login = bool(entry.attributes.get("login"))
            oid = self._snapshot.role_oid(name)
            if oid is not None:
                role = self._snapshot.roles[oid]
                is_returning = (entry.login_only or name in self._whole.former_users) and not role.is_locked_out
                users[name] = self._set_login(name, login=role.login or (is_login and is_returning))
            elif is_login and entry.until is None:
                users[name] = self._set_login(name, login=True)
        return users

    def _make_groups(self) -> dict[str, DesiredRole]:
        """Return entries that create the group of all users, and leave every other group as it is."""
        policies = self._records.temporary_access_policies
        groups = {}
        for name in (*self._directory.member_lists, *policies):
            source = self._whole.member_lists.get(name, "")
            is_new = self._snapshot.role_oid(name) is None
            groups[name] = DesiredRole(name, source, external=not is_new, temporary_access=policies.get(name))
        return groups

    def _select_given(self, users: Set[str]) -> set[_Pair]:
        """Return the memberships that the directory gives, and that no entry restricts or rules out."""
        given = set()
        for group, member in self._directory.memberships:
            membership = self._whole.memberships.get((group, member))
            if membership is None or not self._is_given(membership) or member not in users or group in self._expired:
                continue
            if (group, member) in self._current or not self._whole.roles[member].login_disabled:
                given.add((group, member))
        return given

    def _is_given(self, membership: DesiredMembership) -> bool:
        """Return whether a listed membership is the sync's. An entry that repeats it decides only its options."""
        if membership.from_directory:
            return True
        is_restricted = membership.until is not None or False in (membership.inherit, membership.set)
        return not is_restricted and (membership.group, membership.member) not in self._current

    def _select_withdrawn(self, users: Set[str]) -> set[_Pair]:
        """Return the memberships of present and former users that neither the directory nor the manifest lists."""
        # A group that the manifest does not manage may be mapped by another directory.
        managed = {
            role.name for role in self._snapshot.roles.values() if manages_members(role, self._whole, self._snapshot)
        }
        withdrawn = set()
        for group, member in self._current - self._directory.memberships.keys() - self._whole.memberships.keys():
            was_mapped = group in managed and (group, member) in self._recorded
            if member in users and (group in self._directory.member_lists or was_mapped):
                withdrawn.add((group, member))
        return withdrawn

    def _list_memberships(self, given: Set[_Pair], users: Set[str]) -> dict[_Pair, DesiredMembership]:
        """Return the given memberships, and the users' declared ones, whose records must follow the directory too."""
        other_groups = self._whole.directory_groups.keys() - self._directory.directory_groups.keys()
        memberships = {}
        for key, membership in self._whole.memberships.items():
            is_listed = key in self._directory.memberships
            # The manifest's own lists with manage_logins keep their records themselves.
            is_foreign = not is_listed and (membership.is_listed or membership.group in other_groups)
            if key in given or (key in self._current and membership.member in users and not is_foreign):
                memberships[key] = DesiredMembership(*key, membership.source, from_directory=is_listed)
        return memberships

    def _add_recorded_expiries(self, roles: Mapping[str, DesiredRole]) -> dict[str, DesiredRole]:
        """Return the roles with their approved expiries, which limit their memberships."""
        expiring = dict(roles)
        for record in self._role_expiries:
            role = expiring.get(record.subject.role)
            if role is not None and not record.revoked:
                expiring[role.name] = replace(role, until=min(record.until, role.until or record.until))
        return expiring


def _select_closing_entries(entries: Iterable[GrantEntry], users: Set[str]) -> Iterator[GrantEntry]:
    """Yield the entries with ``state: absent`` as far as they name these users."""
    for entry in entries:
        if entry.is_absent and (named := tuple(name for name in entry.roles if name in users)):
            yield replace(entry, roles=named, if_exists=True)
