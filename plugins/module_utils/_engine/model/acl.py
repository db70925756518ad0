# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Access control lists, and the rules by which PostgreSQL updates them.

Names in parentheses are the corresponding functions in PostgreSQL's ``src/backend/utils/adt/acl.c``.

For example, if the owner o grants SELECT to a with grant option, and a grants it to b, the ACL gains two entries::

    {Entry(a, "SELECT", o): True, Entry(b, "SELECT", a): False}

The second entry depends on the first. Revoking a's grant option fails with "dependent privileges exist" or, with
CASCADE, also removes b's entry. The owner needs no grant option, and a superuser acts as the owner.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Callable, NamedTuple

from ..common.privileges import KINDS, PUBLIC_OID

#: A role's OID and a privilege that it can grant to other roles.
GrantOption = tuple[int, str]


class Entry(NamedTuple):
    """One privilege of one grantee from one grantor. Roles are OIDs."""

    grantee: int
    privilege: str
    grantor: int

    @property
    def gives(self) -> GrantOption:
        """The grant option that the grantee has if the entry includes one."""
        return self.grantee, self.privilege

    @property
    def needs(self) -> GrantOption:
        """The grant option that the entry depends on, unless its grantor is the owner."""
        return self.grantor, self.privilege


#: The entries of an ACL, each mapped to whether it includes the grant option.
Entries = Mapping[Entry, bool]
MutableEntries = dict[Entry, bool]

#: Whether the first role has the privileges of the second (has_privs_of_role). True for any superuser.
HasPrivs = Callable[[int, int], bool]


@dataclass(frozen=True)
class Acl:
    """An effective ACL. ``explicit`` is False if the catalog holds NULL, which means the built-in default."""

    entries: Entries = field(default_factory=dict)
    explicit: bool = True
    _index: dict[int, Mapping[str, Mapping[int, bool]]] = field(default_factory=dict, compare=False, repr=False)

    def of(self, grantee: int) -> Mapping[str, Mapping[int, bool]]:
        """Return a grantee's privileges, each with its grantors and whether they included the grant option."""
        return self.grantees().get(grantee, {})

    def grantees(self) -> Mapping[int, Mapping[str, Mapping[int, bool]]]:
        """Return the result of ``of`` for every grantee. It is read-only, because ACLs share the nested mappings."""
        if self.entries and not self._index:
            by_grantee: dict[int, list[tuple[Entry, bool]]] = {}
            for entry, option in self.entries.items():
                by_grantee.setdefault(entry.grantee, []).append((entry, option))
            for grantee in sorted(by_grantee):
                self._index[grantee] = _index_by_privilege(tuple(by_grantee[grantee]))
        return self._index


@lru_cache(maxsize=10_000)  # Even if all ACLs differ, a grantee has the same entries in most of them.
def _index_by_privilege(entries: tuple[tuple[Entry, bool], ...]) -> Mapping[str, Mapping[int, bool]]:
    privileges: dict[str, dict[int, bool]] = {}
    for entry, option in sorted(entries):
        grantors = privileges.setdefault(entry.privilege, {})
        grantors[entry.grantor] = option
    return privileges


def default_acl(kind: str, owner: int, version: int) -> Acl:
    """Return the built-in ACL of a new object on the given major version (acldefault).

    This cannot be left to the server, because the owner may be a role that does not exist yet.
    """
    entries = {}
    for privilege in KINDS[kind].privileges_on(version):
        entries[Entry(owner, privilege, owner)] = False
    for privilege in KINDS[kind].public:
        entries[Entry(PUBLIC_OID, privilege, owner)] = False
    return Acl(entries, explicit=False)


def grant(entries: MutableEntries, entry: Entry, option: bool) -> None:
    """Add an entry in place. An existing entry keeps its grant option (aclupdate)."""
    entries[entry] = option or entries.get(entry, False)


def revoke(entries: MutableEntries, entry: Entry, *, option_only: bool = False) -> bool:
    """Remove an entry or its grant option in place, and return whether it had that option (aclupdate)."""
    had_option = entries.get(entry, False)
    if not option_only:
        entries.pop(entry, None)
    elif had_option:
        entries[entry] = False
    return had_option


def cascade(entries: MutableEntries, lost: GrantOption, owner: int, has_privs: HasPrivs) -> None:
    """Recursively remove the entries that depend on a revoked grant option, in place (recursive_revoke).

    A grantor's entries remain if it can still grant the privilege by other means.
    """
    pending = [lost]
    while pending:
        option = pending.pop()
        if can_grant(entries, option, owner, has_privs):
            continue
        dependents = [entry for entry in entries if entry.needs == option]
        for entry in dependents:
            had_option = entries.pop(entry)
            if had_option:
                pending.append(entry.gives)


def change_owner(entries: Entries, old: int, new: int) -> MutableEntries:
    """Return the entries after ALTER ... OWNER TO, which substitutes the new owner for the old one (aclnewowner)."""
    changed: MutableEntries = {}
    for (grantee, privilege, grantor), option in entries.items():
        if grantee == old:
            grantee = new
        if grantor == old:
            grantor = new
        grant(changed, Entry(grantee, privilege, grantor), option)
    return changed


def drop_roles(entries: Entries, roles: Set[int]) -> MutableEntries:
    """Return the entries that remain after DROP OWNED: those that none of the roles holds or has granted."""
    remaining = {}
    for entry, option in entries.items():
        if entry.grantee not in roles and entry.grantor not in roles:
            remaining[entry] = option
    return remaining


def find_grant_options(entries: Entries) -> set[GrantOption]:
    """Return all grant options, from any grantor."""
    return {entry.gives for entry, option in entries.items() if option}


def can_grant(entries: Entries, option: GrantOption, owner: int, has_privs: HasPrivs) -> bool:
    """Return whether a role has the privileges of the owner or of any holder of the grant option (aclmask)."""
    role, privilege = option
    if has_privs(role, owner):
        return True
    for holder, held_privilege in find_grant_options(entries):
        if held_privilege == privilege and has_privs(role, holder):
            return True
    return False


def select_best_grantor(
    role: int, inherited: Collection[int], privileges: Iterable[str], options: Collection[GrantOption], owner: int
) -> int:
    """Return the role that PostgreSQL records as the grantor of a GRANT (select_best_grantor).

    Args:
        role: The role that runs the statement.
        inherited: The roles whose privileges it has, starting with itself.
        privileges: The privileges to grant.
        options: The grant options on the object.
        owner: The object's owner.

    Returns:
        The first inherited role that is the owner or can grant all the privileges. If there is none, ``role``.
    """
    if not options:
        return owner if owner in inherited else role  # An admin login can inherit from thousands of owners.
    for grantor in inherited:
        if grantor == owner or all((grantor, privilege) in options for privilege in privileges):
            return grantor
    return role


def is_circular(entries: Entries, new: Entry, owner: int, has_privs: HasPrivs) -> bool:
    """Return whether an entry's grantor owes its own grant option to the grantee (check_circularity)."""
    others = remove_grantee(entries, new.grantee)
    cascade(others, new.gives, owner, has_privs)
    return not can_grant(others, new.needs, owner, has_privs)


def find_options_above(entries: Entries, option: GrantOption, owner: int) -> set[GrantOption]:
    """Return a grant option and all those that it depends on, directly or indirectly."""
    found = {option}
    pending = [option]
    while pending:
        held = pending.pop()
        for entry, with_option in entries.items():
            if not with_option or entry.gives != held or entry.grantor == owner:
                continue
            if entry.needs not in found:
                found.add(entry.needs)
                pending.append(entry.needs)
    return found


def measure_depths(entries: Entries, owner: int, options: Iterable[GrantOption] = ()) -> Mapping[GrantOption, int]:
    """Return the length of the shortest chain of grants from the owner to each grant option.

    Revocations run in order of decreasing depth, so that no remaining entry depends on the one being removed.

    Args:
        entries: The ACL.
        owner: The object's owner.
        options: For a column, the grant options on its table. They have a depth of 1, unless the role also has one on
            the column. When it loses that one, PostgreSQL looks only at the column's ACL (recursive_revoke in acl.c).
    """
    with_option = [entry for entry, option in entries.items() if option]
    from_owner = {entry.gives for entry in with_option if entry.grantor == owner}
    depths = _measure_chains(with_option, from_owner)
    only_on_table = set(options) - depths.keys()
    return {**_measure_chains(with_option, only_on_table), **depths}


def _measure_chains(with_option: Sequence[Entry], roots: Set[GrantOption]) -> dict[GrantOption, int]:
    """Return the depth of each grant option that derives from the roots, which have a depth of 1."""
    depths: dict[GrantOption, int] = {}
    level = roots
    depth = 1
    while level:
        depths.update(dict.fromkeys(level, depth))
        next_level = set()
        for entry in with_option:
            if entry.needs in level and entry.gives not in depths:
                next_level.add(entry.gives)
        level = next_level
        depth += 1
    return depths


def remove_entries(entries: Entries, removed: Container[Entry]) -> MutableEntries:
    """Return a copy of the entries without those in ``removed``."""
    return {entry: option for entry, option in entries.items() if entry not in removed}


def remove_grantee(entries: Entries, grantee: int) -> MutableEntries:
    """Return a copy of the entries without those of one grantee."""
    return {entry: option for entry, option in entries.items() if entry.grantee != grantee}


def merge_grantors(owner: int, entries: Entries) -> MutableEntries:
    """Return each grantee's privileges as if the owner had granted all of them."""
    merged: MutableEntries = {}
    for entry, option in entries.items():
        grant(merged, entry._replace(grantor=owner), option)
    return merged


def find_missing(wanted: Entries, entries: Entries) -> MutableEntries:
    """Return the wanted entries that are absent, or that lack a wanted grant option."""
    missing = {}
    for entry, option in wanted.items():
        if entry not in entries or (option and not entries[entry]):
            missing[entry] = option
    return missing
