# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare what roles are before and after a plan: superusers, logins, members and administrators of others."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from ..model.memberships import DATABASE_OWNER
from .changes import ADMIN, ATTRIBUTES, CONNECTION_LIMIT, MEMBER, SET_ROLE, Able, AccessChange, Found
from .effective import EffectiveAccess
from .role_sets import AFTER_SELF_GRANT, AFTER_SET_ROLE, IMMEDIATE, RoleSet

#: Attributes that a session has after SET ROLE to the role that has them, and those that only count for the login.
_BY_SET_ROLE = ("createrole", "createdb", "bypassrls")
_BY_LOGIN = ("login", "replication")


def compare_roles(before: EffectiveAccess, after: EffectiveAccess, moved: RoleSet) -> Iterator[AccessChange]:
    """Return who becomes a superuser or stops being one, who gains and loses attributes, and whose members change.

    ``moved``: the roles whose privileges other roles have afterwards.
    """
    yield from _compare_superusers(before, after)
    ignored = after.roles.unreported | before.roles.superusers[AFTER_SET_ROLE] | after.roles.superusers[AFTER_SET_ROLE]
    was, will = _find_attributes(before), _find_attributes(after)
    for name in (*_BY_LOGIN, *_BY_SET_ROLE):
        yield from _compare(name.upper(), (was[name], will[name]), 0 if name == "login" else ignored)
    logins = was["login"][0] & will["login"][0]
    connecting = [access.roles.logins & logins for access in (before, after)]
    yield from _compare(CONNECTION_LIMIT, [(roles, roles) for roles in connecting], 0)

    admins = _find_admins(before), _find_admins(after)
    bits = {**before.roles.bits, **after.roles.bits}
    for role in {**before.state.roles, **after.state.roles}.values():
        if role.name == DATABASE_OWNER:
            continue
        bit = bits[role.oid]
        for privilege, holders in ((MEMBER, (bit, bit)), (ADMIN, (admins[0].get(bit, 0), admins[1].get(bit, 0)))):
            if holders[0] != holders[1] or holders[0] & moved:
                sides = [access.roles.find_able(held) for access, held in zip((before, after), holders)]
                yield from _compare(privilege, sides, ignored | bit, role.name)
        if role.oid not in before.state.roles or role.oid not in after.state.roles:
            continue
        became, becomes = (access.roles.find_becoming(AFTER_SET_ROLE, role.oid) for access in (before, after))
        if became != becomes:
            # All others have another change.
            remaining = before.roles.reach(IMMEDIATE, bit) & after.roles.reach(IMMEDIATE, bit)
            yield from _compare(SET_ROLE, ((became, became), (becomes, becomes)), ignored | ~remaining, role.name)


def _compare(what: str, sides: Sequence[Able], ignored: RoleSet, group: str | None = None) -> Iterator[AccessChange]:
    """Compare who has an attribute, or who can do something with a group."""
    found = Found()
    found.add(what, sides, ignored)
    return found.list_changes(("role", None, None), (group,), 1) if group else found.list_changes(ATTRIBUTES)


def _compare_superusers(before: EffectiveAccess, after: EffectiveAccess) -> Iterator[AccessChange]:
    for lost, one, other in ((True, before, after), (False, after, before)):
        told: RoleSet = 0
        for how in (IMMEDIATE, AFTER_SET_ROLE, AFTER_SELF_GRANT):
            roles = one.roles.superusers[how] & ~other.roles.superusers[how] & ~told
            told |= roles
            if roles:
                yield AccessChange(lost, how, roles, ("SUPERUSER",), ATTRIBUTES, 0, ())


def _find_attributes(access: EffectiveAccess) -> dict[str, Able]:
    """Return who has each attribute."""
    roles, found = access.roles, dict.fromkeys((*_BY_LOGIN, *_BY_SET_ROLE), (0, 0))
    for role in access.state.roles.values():
        for name, (has, able) in found.items():
            if getattr(role, name):
                becoming = roles.find_becoming(AFTER_SET_ROLE, role.oid) if name in _BY_SET_ROLE else 0
                found[name] = has | roles.bits[role.oid], able | roles.bits[role.oid] | becoming
    return found


def _find_admins(access: EffectiveAccess) -> dict[RoleSet, RoleSet]:
    """Return who has ADMIN OPTION on each role, by the roles' bits."""
    found: dict[RoleSet, RoleSet] = defaultdict(int)
    for row in access.state.memberships:
        if row.admin:
            found[access.roles.bits[row.group]] |= access.roles.bits[row.member]
    return found
