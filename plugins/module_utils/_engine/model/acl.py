# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""ACLs, and the rules by which PostgreSQL changes them (its acl.c, whose functions are named here).

An example: o owns a table and granted SELECT to a with grant option, and a granted it to b. That makes two entries::

    {Entry(a, "SELECT", o): True, Entry(b, "SELECT", a): False}

b's entry depends on a's: REVOKE refuses to take a's grant option ("dependent privileges exist"), or with CASCADE it
removes b's entry as well. The owner needs no grant option, and a superuser acts as the owner.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping, Set
from dataclasses import dataclass, field
from typing import Callable, NamedTuple

from ..common.privileges import KINDS, PUBLIC_OID

#: A role and a privilege that it can grant to others.
GrantOption = tuple[int, str]


class Entry(NamedTuple):
    """A privilege that a role holds, and who granted it. An ACL has each such entry once."""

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


#: Entries, each with whether it includes the grant option; to be read, and to be changed.
Entries = Mapping[Entry, bool]
MutableEntries = dict[Entry, bool]

#: Whether the first role has the privileges of the second (has_privs_of_role). Superusers have everybody's.
HasPrivs = Callable[[int, int], bool]


@dataclass(frozen=True)
class Acl:
    """An effective ACL. ``explicit`` is False if the catalog holds NULL, which means the built-in default."""

    entries: Entries = field(default_factory=dict)
    explicit: bool = True
    _index: dict[int, dict[str, dict[int, bool]]] = field(default_factory=dict, compare=False, repr=False)

    def of(self, grantee: int) -> Mapping[str, Mapping[int, bool]]:
        """Return a grantee's privileges, each with its grantors and whether they gave the grant option."""
        return self.grantees().get(grantee, {})

    def grantees(self) -> Mapping[int, Mapping[str, Mapping[int, bool]]]:
        """Return every grantee's privileges as ``of`` does."""
        if self.entries and not self._index:
            for (grantee, privilege, grantor), option in sorted(self.entries.items()):
                self._index.setdefault(grantee, {}).setdefault(privilege, {})[grantor] = option
        return self._index


def default_acl(kind: str, owner: int, version: int) -> Acl:
    """Return the built-in ACL of a kind of object (acldefault): everything for the owner, and what PUBLIC gets.

    The server cannot be asked, because the owner may be a role that the run creates.
    """
    entries = {Entry(owner, name, owner): False for name in KINDS[kind].privileges_on(version)}
    entries.update({Entry(PUBLIC_OID, name, owner): False for name in KINDS[kind].public})
    return Acl(entries, explicit=False)


# ---- what statements do ----------------------------------------------------------------------------------------------


def grant(entries: MutableEntries, entry: Entry, option: bool) -> None:
    """Add an entry. One that has the grant option keeps it (aclupdate)."""
    entries[entry] = option or entries.get(entry, False)


def revoke(entries: MutableEntries, entry: Entry, *, option_only: bool = False) -> bool:
    """Remove an entry, or only its grant option (aclupdate). Return whether a grant option is gone."""
    had_option = entries.get(entry, False)
    if not option_only:
        entries.pop(entry, None)
    elif had_option:
        entries[entry] = False
    return had_option


def cascade(entries: MutableEntries, lost: GrantOption, owner: int, has_privs: HasPrivs) -> None:
    """Remove what depends on a lost grant option, unless its role can still grant the privilege (recursive_revoke).

    The same happens to roles that lose their grant option with that.
    """
    pending = [lost]
    while pending:
        option = pending.pop()
        if not can_grant(entries, option, owner, has_privs):
            for entry in [entry for entry in entries if entry.needs == option]:
                if entries.pop(entry):
                    pending.append(entry.gives)


def change_owner(entries: Entries, old: int, new: int) -> MutableEntries:
    """Return the entries after ALTER ... OWNER TO: the new owner takes the old one's place (aclnewowner)."""
    changed: MutableEntries = {}
    for (grantee, privilege, grantor), option in entries.items():
        grantee, grantor = (new if role == old else role for role in (grantee, grantor))
        grant(changed, Entry(grantee, privilege, grantor), option)
    return changed


def drop_roles(entries: Entries, roles: Set[int]) -> MutableEntries:
    """Return the entries that are left after DROP OWNED and DROP ROLE: none of these roles holds or granted them."""
    return remove_entries(entries, {entry for entry in entries if roles & {entry.grantee, entry.grantor}})


# ---- who can grant ---------------------------------------------------------------------------------------------------


def find_grant_options(entries: Entries) -> set[GrantOption]:
    """Return all grant options, from any grantor."""
    return {entry.gives for entry, option in entries.items() if option}


def can_grant(entries: Entries, option: GrantOption, owner: int, has_privs: HasPrivs) -> bool:
    """Return whether a role has the privileges of the owner, or of one that has the grant option (aclmask)."""
    role, privilege = option
    return has_privs(role, owner) or any(
        name == privilege and has_privs(role, holder) for holder, name in find_grant_options(entries)
    )


def select_best_grantor(
    role: int, inherited: Iterable[int], privileges: Iterable[str], options: Container[GrantOption], owner: int
) -> int:
    """Return the role that PostgreSQL records as the grantor of a role's GRANT.

    It is the first of the ``inherited`` roles, the role itself being one, that is the owner or can grant everything.
    """
    for grantor in inherited:
        if grantor == owner or all((grantor, privilege) in options for privilege in privileges):
            return grantor
    return role


def is_circular(entries: Entries, new: Entry, owner: int, has_privs: HasPrivs) -> bool:
    """Return whether a grantor has its grant option only through the role that it grants one to (check_circularity)."""
    others = remove_grantee(entries, new.grantee)
    cascade(others, new.gives, owner, has_privs)
    return not can_grant(others, new.needs, owner, has_privs)


def find_options_above(entries: Entries, option: GrantOption, owner: int) -> set[GrantOption]:
    """Return a grant option and all that it depends on, directly or not. The owner needs none."""
    above, pending = {option}, [option]
    while pending:
        held = pending.pop()
        needed = {
            e.needs for e, with_option in entries.items() if with_option and e.gives == held and e.grantor != owner
        }
        pending += needed - above
        above |= needed
    return above


def measure_depths(entries: Entries, owner: int, options: Iterable[GrantOption] = ()) -> Mapping[GrantOption, int]:
    """Return how many grants lie between the owner and each grant option.

    Revokes run from the greatest depth to the smallest, so that nothing depends on what they remove. ``options``: for a
    column, those that its table gives.
    """
    depths: dict[GrantOption, int] = {}
    with_option = [entry for entry, option in entries.items() if option]
    nearest = {entry.gives for entry in with_option if entry.grantor == owner}.union(options)
    depth = 0
    while nearest:
        depth += 1
        depths.update(dict.fromkeys(nearest, depth))
        nearest = {entry.gives for entry in with_option if entry.needs in nearest} - depths.keys()
    return depths


# ---- comparing -------------------------------------------------------------------------------------------------------


def remove_entries(entries: Entries, removed: Container[Entry]) -> MutableEntries:
    """Return a copy of the entries without some of them."""
    return {entry: option for entry, option in entries.items() if entry not in removed}


def remove_grantee(entries: Entries, grantee: int) -> MutableEntries:
    """Return a copy of the entries without those of one grantee."""
    return {entry: option for entry, option in entries.items() if entry.grantee != grantee}


def merge_grantors(owner: int, entries: Entries) -> MutableEntries:
    """Return what every role holds, as if the owner had granted it all."""
    merged: MutableEntries = {}
    for entry, option in entries.items():
        grant(merged, entry._replace(grantor=owner), option)
    return merged


def find_missing(wanted: Entries, entries: Entries) -> MutableEntries:
    """Return the wanted entries that are not there, or not with the grant option that they should have."""
    return {e: option for e, option in wanted.items() if e not in entries or (option and not entries[e])}
