# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn what the admin login cannot do into SQL that someone has to run only once.

The admin login gets the prerequisites that ``Delegation`` allows. For the rest, the SQL has the denied statement.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from dataclasses import replace
from functools import cached_property

from ...common.findings import Finding, join_names
from ...common.grouping import select
from ...common.privileges import BOOTSTRAP_OID
from ...common.remedies import MissingMembership, MissingPrivilege, MissingSelfGrant, Prerequisite, Stage, Step
from ...model import changes as model
from ...model.changes import Change
from ...model.memberships import Memberships
from ...model.prediction.predict import predict
from ...model.snapshot import RoleRef, Snapshot
from ..checks.permissions.hints import DeniedChange
from ..decision import Decision, Differences
from ..diff.roles.memberships import make_removal
from ..diff.roles.retirements import find_owners
from ..diff.scope import COMPLETE
from .delegation import SERVER_CONTROL, Delegation
from .runners import RunnerFinder, name_superuser
from .statements import create_as_admin, is_printable, list_roles, list_subjects, plan_for_others, select_changes


class Advisor:
    """Collects the suggested SQL for one plan.

    Attributes:
        steps: The steps so far.
    """

    def __init__(self, decision: Decision, delegation: Delegation) -> None:
        self.steps: list[Step] = []
        self._decision = decision
        self._delegation = delegation
        self._before = decision.differences.before
        self._finders: dict[str | None, RunnerFinder] = {}
        self._granted: set[Prerequisite] = set()

    def grant_for(self, findings: Iterable[Finding]) -> set[Finding]:
        """Return the findings that prerequisites can resolve, and grant those that belong to no denied change."""
        denials = {item.problem for item in self._decision.denied}
        resolved = list(filter(self._can_grant, findings))
        for finding in resolved:
            if finding not in denials:
                self._grant(finding)
        return set(resolved)

    def _can_grant(self, finding: Finding) -> bool:
        """Return whether a finding has prerequisites, all of which may be suggested and would outlast the next run."""
        missing = finding.remedy.prerequisites
        if finding.remedy.database is None and any(map(self._would_be_revoked, select(missing, MissingPrivilege))):
            return False
        return bool(missing) and all(map(self._delegation.may_suggest, missing))

    def _grant(self, finding: Finding) -> None:
        database = finding.remedy.database
        if database not in self._finders:
            state = self._before.other_databases.get(database or "", self._before)
            self._finders[database] = RunnerFinder(state, self._decision.desired.retirements)
        self.steps += map(self._finders[database].make_step, finding.remedy.prerequisites)
        self._granted.update(finding.remedy.prerequisites)

    def grant_until_stable(self, plan: Callable[[Snapshot], Decision]) -> tuple[Decision, list[DeniedChange]]:
        """Grant the prerequisites of denied changes, including those that only appear once others are granted.

        Returns:
            The plan that the admin login would then make, and its changes that are still denied.
        """
        decision = self._decision
        assumed: set[Prerequisite] = set()
        while True:
            denied = [item for item in decision.denied if not self._can_grant(item.problem)]
            # Someone else makes these changes, so their other prerequisites are not needed.
            subjects = {subject for item in denied for subject in list_subjects(item.change)}
            for item in decision.denied:
                if subjects.isdisjoint(list_subjects(item.change)):
                    self._grant(item.problem)
            for _change, reason in decision.plan.leftovers:
                if self.can_remove(reason):
                    self._grant(reason)
            if self._granted == assumed:
                return decision, denied
            assumed = set(self._granted)
            decision = plan(_assume_granted(self._before, assumed))

    def can_remove(self, reason: Finding) -> bool:
        """Return whether to let the admin login remove a leftover, which is preferred only if there is no superuser."""
        return self._before.service is not None and self._can_grant(reason)

    def hand_over(
        self,
        changes: Sequence[Change],
        differences: Differences,
        preceding: Sequence[Change],
        databases: Sequence[model.CreateDatabase],
    ) -> list[Step]:
        """Return the steps with which someone else makes these changes.

        Args:
            changes: The result of ``select_changes``.
            differences: All differences of the plan.
            preceding: The changes of the cluster part, which may create roles too.
            databases: The creation of the database, if it does not exist yet.
        """
        state = differences.before
        withheld, notes = self._find_withheld(changes)
        if withheld:
            own = [change for change in differences.changes if _get_authority(change) in withheld]
            changes = select_changes(differences.changes, [*changes, *own])
            for row in state.memberships:
                if row.member in state.running_as and state.ref(row.group) in withheld:
                    changes.append(make_removal(row, state))

        roles = {each.owner for each in databases}.union(*map(list_roles, changes))
        steps = []
        first: list[Change] = []
        for creation in select([*preceding, *differences.roles], model.CreateRole):
            if creation.role not in roles:
                continue
            if creation.role in withheld or not state.can_manage_roles:
                first.append(creation)
            else:
                step, rest = create_as_admin(creation, state)
                steps.append(step)
                first += rest if creation in differences.roles else []
        steps += [Step(Stage.PLAN, (each.text,), name_superuser(state), in_transaction=False) for each in databases]
        others = [change for change in changes if is_printable(change) and not isinstance(change, model.CreateRole)]
        planned = plan_for_others([*first, *others], differences, Stage.PLAN)
        if others and not planned:
            return []
        return [step._replace(notes=notes) for step in (*steps, *planned)]

    def _find_withheld(self, changes: Sequence[Change]) -> tuple[set[RoleRef], tuple[str, ...]]:
        """Return the roles that the changes make too dangerous for the admin login, and a note about the other ones.

        It keeps an existing role, or one with a password or an expiry, because it may have to disable that role. Only
        control of the server outweighs that.
        """
        after = self._decision.after
        desired = self._decision.desired
        raised = {change.member.oid for change in select(changes, model.AddMember)}
        raised.update(change.role.oid for change in changes if isinstance(change, (model.CreateRole, model.AlterRole)))
        memberships = Memberships(after)
        admin = after.ref(after.server.current_user)
        withheld = set()
        shared = []
        for role in after.roles.values():
            is_held = role.oid < 0 or role.superuser or role.oid in memberships.find_groups(admin.oid)
            if not is_held or role.oid == admin.oid or raised.isdisjoint(memberships.find_groups(role.oid)):
                continue
            if not (dangers := self._delegation.find_dangers(role.name)):
                continue
            entry = desired.roles.get(role.name)
            is_needed = role.oid > 0 or entry is None or bool(entry.password or entry.managed_password or entry.until)
            if (role.name, admin.name) in desired.memberships or (is_needed and not dangers & SERVER_CONTROL):
                shared.append(f'"{role.name}" ({", ".join(sorted(dangers))})')
            else:
                withheld.add(role.ref)
        notes = (f'"{admin.name}" manages these roles, so it can use their access: {join_names(shared)}.',)
        return withheld, notes if shared else ()

    def _would_be_revoked(self, grant: MissingPrivilege) -> bool:
        """Return whether the manifest manages the object, so that the next run could revoke an undeclared grant."""
        desired = self._decision.desired
        claims = self._decision.plan.managed.get(f"{grant.kind.lower()} {grant.name}")
        grantee = self._before.role_oid(grant.grantee)
        if grantee is None or grantee < 0:
            return True
        # A role that owns objects in a schema keeps its privileges on it. CREATE is suggested only for such a role.
        if grant.kind == "SCHEMA" and (grant.privilege == "CREATE" or grantee in self._owners[grant.name]):
            return False
        if desired.complete and claims in (None, COMPLETE):
            return grantee not in self._before.running_as
        return claims is not None

    @cached_property
    def _owners(self) -> Mapping[str, Set[int]]:
        return find_owners(self._before.groups, self._before)


def _get_authority(change: Change) -> RoleRef | None:
    """Return the role that the admin login must administer or act as, in order to make a change."""
    if isinstance(change, (model.Grant, model.Revoke)):
        return change.target.owner
    if isinstance(change, (model.AddMember, model.RemoveMember)):
        return change.group
    return change.role if isinstance(change, model.RoleChange) else getattr(change, "owner", None)


def _assume_granted(state: Snapshot, granted: Iterable[Prerequisite]) -> Snapshot:
    """Return the snapshot with the memberships that the admin login gets. Only these can reveal further obstacles."""
    grants = []
    for missing in granted:
        if isinstance(missing, MissingSelfGrant):
            state = replace(state, server=replace(state.server, self_grant=frozenset({"inherit", "set"})))
        elif isinstance(missing, MissingMembership):
            group, member = (state.ref(state.role_oid(name) or 0) for name in (missing.group, missing.member))
            options = {name.lower(): value != "FALSE" for name, value in missing.options}
            grants.append(model.AddMember(group, member, options, "", state.ref(BOOTSTRAP_OID)))
    # As in the SQL, an option is granted if any prerequisite needs it.
    grants.sort(key=lambda grant: (all(grant.options.values()), grant.group.name))
    return predict(state, grants)
