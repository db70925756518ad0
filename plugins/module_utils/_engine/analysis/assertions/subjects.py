# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine the roles that an assertion applies to, and the roles that it allows."""

from __future__ import annotations

from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.role_sets import AFTER_SELF_GRANT, IMMEDIATE, RoleSet
from ...model.policy import Assertion
from .paths import PrivilegePath


class Subjects(NamedTuple):
    """The roles that an assertion applies to.

    Attributes:
        all: All of them.
        connecting: Those that are assumed to be able to connect to this database.
    """

    all: RoleSet
    connecting: RoleSet

    def find_users(self, path: PrivilegePath) -> RoleSet:
        """Return the subjects that can use a path."""
        if path.cluster_wide:
            return path.roles & self.all
        return path.roles & self.connecting


def find_subjects(assertion: Assertion, access: EffectiveAccess) -> Subjects:
    """Return the role that an assertion names, or else all logins."""
    if assertion.role is not None:
        oid = access.state.role_oid(assertion.role)
        role = 0 if oid is None else access.roles.bits[oid]
        return Subjects(all=role, connecting=role)
    logins = access.roles.logins
    if assertion.verb == "superuser":
        return Subjects(all=logins, connecting=logins)
    with_connect = access.find_granted(AFTER_SELF_GRANT, access.get_database(), "CONNECT")
    return Subjects(all=logins, connecting=logins & with_connect)


def find_allowed(assertion: Assertion, access: EffectiveAccess) -> RoleSet:
    """Return the roles that an assertion exempts: the listed roles, their members and usually superusers."""
    superusers = access.roles.superusers[IMMEDIATE]
    about_superusers = assertion.verb == "superuser"
    allowed = 0
    if not about_superusers and assertion.role is None:
        allowed = superusers
    for name in assertion.only:
        oid = access.state.role_oid(name)
        if oid is None:
            continue
        role = access.roles.bits[oid]
        allowed |= role
        # Listing a superuser does not allow its members to become one.
        if not (about_superusers and role & superusers):
            allowed |= access.roles.find_members(role)
    return allowed
