# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare an ACL with the rules about it, for objects and for default privileges alike."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from typing import NamedTuple

from ....common.privileges import PUBLIC_OID
from ....model.acl import Acl
from .bound_entries import DesiredPrivileges, Grantees

_NOTHING = DesiredPrivileges()
_EMPTY: Set[str] = frozenset()
_NOBODY: Mapping[int, Set[str] | None] = {}


class Difference(NamedTuple):
    """Privileges to grant or, if there is a ``grantor``, to revoke. ``option``: grant with grant option, or revoke only
    that.

    ``extension``: the objects belong to an extension, and no rule asks for this change by their names. ``exclusive``: a
    rule says that no other role may have them.
    """

    grantee: int
    privileges: frozenset[str]
    grantor: int | None = None
    option: bool = False
    explicit: bool = False
    upgrade: bool = False
    rules: tuple[str, ...] = ()
    extension: bool = False
    exclusive: bool = False
    ended: bool = False


def compare_acl(
    owner: int,
    acl: Acl,
    grantees: Grantees,
    managed: bool,
    allowed: Iterable[Grantees] = (),
    spared: Mapping[int, Set[str] | None] = _NOBODY,
    exclusive: Set[str] = _EMPTY,
    only_adds: bool = False,
) -> Iterator[Difference]:
    """Return what differs between an ACL and the rules about it.

    ``managed``: what no rule mentions is revoked, except from the owner. ``allowed``: what may stay although no rule
    asks for it. ``spared``: what grantees keep all the same, None for everything. ``exclusive``: privileges that go
    wherever no rule gives them, also from PUBLIC.
    """
    held_by = acl.grantees()
    public, everybody = grantees.get(PUBLIC_OID, _NOTHING), set(held_by.get(PUBLIC_OID, ()))
    kept_by_public = spared.get(PUBLIC_OID, _EMPTY)
    if managed and kept_by_public is not None and not only_adds:
        everybody &= kept_by_public
    everybody = ((everybody - exclusive) | public.granted | public.implied) - public.absent
    for grantee in sorted({*grantees, *held_by}):
        wanted, held = grantees.get(grantee, _NOTHING), held_by.get(grantee, {})
        if wanted.granted or wanted.implied:
            needed = wanted.implied if grantee == PUBLIC_OID else wanted.implied - everybody
            yield from _find_lacking(grantee, held, wanted, needed, grantee == owner)
        if held and grantee != owner:
            kept = wanted.granted | wanted.implied
            option = set(wanted.option)
            for layer in allowed:
                if grantee in layer:
                    kept |= layer[grantee].granted - wanted.absent
                    option |= layer[grantee].option - wanted.absent
            own = spared.get(grantee, _EMPTY)
            surplus = [*_find_surplus(grantee, held, wanted, kept, option, managed, own)]
            if exclusive:
                found = {name for difference in surplus for name in difference.privileges if not difference.option}
                # Foreign keys need the owners' USAGE on the schema.
                own = _EMPTY if grantee == PUBLIC_OID or own is None else own & {"USAGE"}
                others = {name: held[name] for name in held.keys() & exclusive - found}
                more = _find_surplus(grantee, others, wanted, kept, option, True, own)
                surplus += (difference._replace(exclusive=True) for difference in more if not difference.option)
            yield from surplus


def _find_lacking(
    grantee: int,
    held: Mapping[str, Mapping[int, bool]],
    wanted: DesiredPrivileges,
    needed: Set[str],
    is_owner: bool,
) -> Iterator[Difference]:
    new = (wanted.granted | needed) - held.keys()
    # An owner has every grant option.
    upgraded = {p for p in wanted.option & held.keys() if not is_owner and not any(held[p].values())}
    for privileges, option, upgrade in (
        (new - wanted.option, False, False),
        (new & wanted.option, True, False),
        (upgraded, True, True),
    ):
        if privileges:
            rules = wanted.sources(privileges)
            yield Difference(grantee, frozenset(privileges), option=option, upgrade=upgrade, rules=rules)


def _find_surplus(
    grantee: int,
    held: Mapping[str, Mapping[int, bool]],
    wanted: DesiredPrivileges,
    kept: Set[str],
    kept_option: Set[str],
    managed: bool,
    spared: Set[str] | None,
) -> Iterator[Difference]:
    surplus: dict[tuple[int, bool, bool, bool], set[str]] = defaultdict(set)
    for privilege, grantors in held.items():
        explicit = privilege in wanted.absent
        enforced = managed and spared is not None and privilege not in spared
        for grantor, option in grantors.items():
            if explicit or (enforced and privilege not in kept):
                surplus[grantor, False, explicit, privilege in wanted.ended].add(privilege)
            elif option and privilege in wanted.without_option:
                surplus[grantor, True, True, False].add(privilege)
            elif option and enforced and privilege not in kept_option:
                surplus[grantor, True, False, False].add(privilege)
    for (grantor, option_only, explicit, ended), privileges in sorted(surplus.items()):
        rules = wanted.sources(privileges)
        yield Difference(grantee, frozenset(privileges), grantor, option_only, explicit, rules=rules, ended=ended)
