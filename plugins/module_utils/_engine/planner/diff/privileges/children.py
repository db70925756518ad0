# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Extend the privileges that a manifest declares on a table to its partitions and inheritance children.

PostgreSQL checks only the table that a query names, so a child's own ACL can expose the rows that its parent hides.
Whatever revokes a privilege on the parent therefore revokes it on the children. A grant does not extend to them,
because queries through the parent do not need it, but it tolerates the copies that pg_partman and TimescaleDB make.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set

from .bound_entries import NO_PRIVILEGES, DesiredPrivileges, Grantees, extend_times


def find_ruled_out(wanted: DesiredPrivileges, exclusive: Iterable[str]) -> set[str]:
    """Return the privileges that a table's entries rule out on its children, unless an entry names the child.

    An expiry is not among them, because it revokes only the access that its own entry granted.

    Args:
        wanted: The privileges that are declared for a grantee on the table.
        exclusive: The privileges that entries make exclusive on the table.
    """
    reserved = set(exclusive) - wanted.granted - wanted.tolerated
    return (wanted.absent - wanted.expired) | wanted.excepted | reserved


def follow_parents(
    own: Grantees, named: Sequence[Grantees], parents: Sequence[tuple[Grantees, Iterable[str]]]
) -> Grantees:
    """Return the privileges that are declared on a child table, or on one of its columns.

    With several parents, a revocation on one takes precedence over a grant on another.

    Args:
        own: The privileges that the entries for the child itself declare.
        named: The privileges of the entries that name the child or the column, which override those of the parents.
            For a hidden column, they do so only with ``allow_bypass``.
        parents: For each direct parent, its declared privileges and its exclusive ones.
    """
    grantees = set(own)
    for declared, _exclusive in parents:
        grantees.update(declared)

    combined = {}
    for grantee in grantees:
        by_name: set[str] = set()
        accepted: set[str] = set()
        for declared in named:
            by_name |= declared.get(grantee, NO_PRIVILEGES).granted
            accepted.update(declared.get(grantee, NO_PRIVILEGES).accepted)
        above = []
        ruled_out: set[str] = set()
        hidden: set[str] = set()
        for declared, exclusive in parents:
            on_parent = declared.get(grantee, NO_PRIVILEGES)
            above.append(on_parent)
            ruled_out |= find_ruled_out(on_parent, exclusive)
            hidden |= on_parent.hidden
        on_child = own.get(grantee, NO_PRIVILEGES)
        hidden -= by_name & accepted
        combined[grantee] = wanted = _combine(on_child, above, (ruled_out - by_name) | hidden)
        wanted.hidden = on_child.hidden | hidden
        wanted.unaccepted = (hidden & by_name) - on_child.absent
    return combined


def _combine(own: DesiredPrivileges, parents: Sequence[DesiredPrivileges], ruled_out: Set[str]) -> DesiredPrivileges:
    """Return one grantee's privileges on a child, given those that its parents rule out."""
    wanted = DesiredPrivileges(
        granted=own.granted - ruled_out,
        absent=own.absent - own.expired,
        option=own.option - ruled_out,
        expired=set(own.expired),
        without_option=set(own.without_option),
        withheld=own.withheld | (own.granted & ruled_out),
        tolerated=set(own.tolerated),
        excepted=set(own.excepted),
        ruled_out=own.ruled_out | ruled_out,
        reclaimed=dict(own.reclaimed),
        ends=dict(own.ends),
        accepted=dict(own.accepted),
    )
    for parent in parents:
        wanted.absent |= (parent.absent - parent.expired) & ruled_out
        wanted.expired |= parent.expired - wanted.granted - own.tolerated
        wanted.excepted |= parent.excepted & ruled_out
        wanted.ruled_out |= parent.ruled_out - wanted.granted
        wanted.tolerated |= parent.granted | parent.tolerated
        wanted.tolerated_option |= parent.option | parent.tolerated_option
        wanted.without_option |= parent.without_option - wanted.option
        wanted.reclaimed.update((name, source) for name, source in parent.reclaimed.items() if name in ruled_out)
        extend_times(wanted.ends, parent.ends)
        extend_times(wanted.accepted, parent.accepted)

    wanted.expired -= wanted.absent
    wanted.absent |= wanted.expired
    wanted.tolerated -= wanted.absent | wanted.excepted | ruled_out
    wanted.tolerated_option &= wanted.tolerated
    _add_sources(wanted, own, parents)
    return wanted


def _add_sources(wanted: DesiredPrivileges, own: DesiredPrivileges, parents: Sequence[DesiredPrivileges]) -> None:
    """Attribute each privilege to the child's own entries if they decide it, and otherwise to those of its parents."""
    for privilege, sources in own.sources.items():
        if privilege not in own.granted or privilege in wanted.granted:
            wanted.sources[privilege] = sources
    for parent in parents:
        for privilege, sources in parent.sources.items():
            agrees = (privilege in parent.absent) == (privilege in wanted.absent)
            if agrees:
                wanted.sources.setdefault(privilege, sources)
