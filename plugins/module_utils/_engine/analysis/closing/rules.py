# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide which access ``state: absent`` and ``exclusive: true`` rule out, on existing and future objects alike."""

from __future__ import annotations

from typing import NamedTuple

from ...access.grants import Grants
from ...access.role_sets import AFTER_SET_ROLE, PUBLIC_BIT, RoleSet
from ...common.privileges import is_predefined
from ...common.services import CLIENT_API_ROLES
from ...model.desired_state import DesiredState
from ...planner.diff.filters import is_ignored

ABSENT = "state: absent"
EXCLUSIVE = "exclusive: true"

END_MEMBERSHIP = "End the membership by leaving it out of the role's member_of"
_TO_ACCEPT = "To accept the access, take the role or the objects out of this entry."


class ClosingRules(NamedTuple):
    """The roles that closing entries treat specially, after a plan.

    Attributes:
        after: The privileges after the plan.
        desired: The resolved manifest.
        declared: The declared roles.
        overridden: The roles with ``privilege_reconciliation: additive``.
        predefined: PostgreSQL's own roles.
        reserved: Those and the undeclared roles of a cloud service, from which ``exclusive`` revokes nothing.
        exempt: The roles whose access never contradicts ``exclusive``.
    """

    after: Grants
    desired: DesiredState
    declared: RoleSet
    overridden: RoleSet
    predefined: RoleSet
    reserved: RoleSet
    exempt: RoleSet

    @classmethod
    def classify(cls, after: Grants, desired: DesiredState) -> ClosingRules:
        """Return the rules for the roles that exist after a plan."""
        state = after.state
        declared = overridden = predefined = providers = 0
        exempt = after.roles.superusers[AFTER_SET_ROLE] | after.roles.unreported
        for role in state.roles.values():
            bit = after.roles.bits[role.oid]
            if is_predefined(role.name):
                predefined |= bit
                declared |= bit if desired.declares(role.name) else 0
            elif desired.declares(role.name):
                declared |= bit
            elif state.is_provider(role.name):
                providers |= bit
                # The clients of Supabase's API act as these roles.
                exempt |= 0 if role.name in CLIENT_API_ROLES else bit
            if role.name in desired.roles and desired.roles[role.name].additive:
                overridden |= bit
            if state.service is not None and role.name == state.service.admin_group:
                exempt |= after.roles.find_members(bit)  # They are that service's superusers.
        return cls(after, desired, declared, overridden, predefined, predefined | providers, exempt)

    def keeps_undeclared(self, role: RoleSet) -> bool:
        """Return whether a role would keep a direct grant that no entry declares, even in a managed schema."""
        name = self.after.roles.get_name(role)
        return bool(role & (self.overridden | self.reserved)) or is_ignored(name, self.desired)

    def find_permitted(self, holders: RoleSet) -> RoleSet:
        """Return the roles that may have an exclusive privilege, given its owner and its declared holders."""
        return self.after.roles.reach(AFTER_SET_ROLE, holders) | self.exempt

    def advise_on_absent(self, role: RoleSet, holder: RoleSet, owner: RoleSet, *, is_listed: bool) -> str:
        """Return the hint for a role that has an absent privilege because ``holder`` has it.

        ``is_listed`` says that the entry already hides its columns from the holder, which has their whole table.
        """
        name = self.after.roles.get_name(holder)
        if holder == owner:
            transfer = "Give the objects another owner, with owner and enforce_owner under schemas"
            advice = transfer if holder == role else END_MEMBERSHIP
        elif holder == role or is_listed:
            grantee = "the role" if holder == role else f'"{name}"'
            advice = f"Grant {grantee} the whole table in the manifest, so that it gets every other column instead"
        elif holder == PUBLIC_BIT:
            advice = "Add PUBLIC to this entry's role, and grant the privilege to the roles that need it"
        elif holder & self.predefined:
            advice = END_MEMBERSHIP
        else:
            advice = f'{END_MEMBERSHIP}, or add "{name}" to this entry\'s role'
        return f"{advice}. {_TO_ACCEPT}"

    def advise_on_superuser(self, role: RoleSet, superuser: RoleSet) -> str:
        """Return the hint for a role that has an absent privilege because it is a superuser, or can become one."""
        return f"{'Declare the role with superuser: false' if role == superuser else END_MEMBERSHIP}. {_TO_ACCEPT}"

    def advise_on_exclusive(self, holder: RoleSet, *, on_table: bool, from_pattern: bool) -> str:
        """Return the hint for the users of an exclusive privilege that ``holder`` has, possibly on a whole table."""
        name = self.after.roles.get_name(holder)
        advice = f'Add an entry for "{name}" with state: absent and the same privileges, objects and columns'
        if from_pattern:
            advice = (
                f'List the objects under except in the entry with the pattern for "{name}", and set future: false there'
            )
        elif holder & self.predefined:
            advice = END_MEMBERSHIP
        elif on_table:
            advice += ", and one that grants it the whole table, so that it gets every other column instead"
        return f'{advice}. To accept the access, add "{name}" to this entry\'s role.'
