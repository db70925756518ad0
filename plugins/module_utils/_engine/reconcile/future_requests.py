# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run the checks of a request for temporary access on the state that a plan leaves, so that no incident reveals them.

Each part of a plan for several databases checks its own objects. The cluster part also reads the databases that have no
part, because a request does too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from ..access.authentication import find_authentication_changes, list_deciding_groups
from ..access.effective import EffectiveAccess
from ..access.planned import PlannedAccess
from ..analysis.guards.authentication import find_authentication_guards
from ..analysis.warnings.temporary_access import find_used_databases, select_unable_to_connect, warn_about_connect
from ..catalog.object_links import read_object_links
from ..common.error_codes import Trait, has_trait
from ..common.findings import INSUFFICIENT_PRIVILEGE, WARNING, Finding, join_names
from ..common.grouping import group_by
from ..common.privileges import SHARED_KINDS
from ..common.remedies import MissingPrivilege, Remedy
from ..db.database import Database
from ..model.changes import Change
from ..model.memberships import DATABASE_OWNER, Memberships, omit_creator_rows
from ..model.not_read import require
from ..model.object_links import ObjectLinks
from ..model.objects import DatabaseRow
from ..model.policy import TemporaryAccessPolicy
from ..model.prediction.predict import predict
from ..model.server import HbaRule
from ..model.snapshot import Snapshot
from ..model.temporary_access import HeldPrivilege
from ..planner.checks.access_requests import check_group
from ..planner.checks.permissions.authority import Authority
from ..planner.checks.permissions.hints import list_problems
from ..planner.checks.permissions.memberships import authorize_members
from ..planner.diff.roles.memberships import list_qualifying_roles
from .inspect.all_objects import add_unmanaged_objects
from .inspect.group_holdings import predict_holdings
from .inspect.objects import read_row_sources
from .proposal import Proposal
from .temporary_access import (
    LOCKOUT_HINT,
    check_admin_login,
    check_member_views,
    find_databases,
    plan_memberships,
    read_privileges_in,
    warn_about_closed_databases,
)
from .validate.assessment import read_authentication_rules

if TYPE_CHECKING:
    from ..analysis.assertions.joining import JoiningFilter


def warn_about_future_requests(
    db: Database,
    proposal: Proposal,
    access: PlannedAccess | None,
    creations: Sequence[Change],
    covered: Collection[str],
) -> list[Finding]:
    """Return a warning for each reason why requests under the manifest's policies would fail or be useless.

    Args:
        db: The database, in the transaction that made the plan.
        proposal: The plan, or one part of it.
        access: The access before and after the plan. It can be None if the plan is empty and there are no assertions.
        creations: The creation of the database, if the plan includes that.
        covered: The databases that this transaction's task plans. For a database's part, only that one.
    """
    decision = proposal.decision
    if not all(has_trait(problem.code, Trait.PREREQUISITE) for problem in decision.problems):
        return []
    memberships = Memberships(decision.after)
    policies = {}
    granted = {}
    for name, role in decision.desired.roles.items():
        oid = decision.after.role_oid(name)
        if oid is not None and role.temporary_access is not None and role.temporary_access.eligible:
            policies[name] = role.temporary_access
            granted[name] = memberships.find_groups(oid)
    if not policies:
        return []

    requests = _FutureRequests(db, proposal, access, creations, covered, granted)
    warnings = []
    # Several groups can fail for the same reason, such as a privilege that the admin login lacks.
    groups_by_problem: dict[Finding, list[str]] = defaultdict(list)
    for group in sorted(policies):
        for finding in requests.check(group, policies[group]):
            if finding.severity == WARNING:
                warnings.append(finding)
            else:
                groups_by_problem[replace(finding, path=None, role=None)].append(group)
    for problem, groups in groups_by_problem.items():
        names = join_names([f'"{group}"' for group in groups])
        message = f"requests for temporary access to {names} would fail: {problem.message}"
        roles = [*groups, *problem.roles]
        warnings.append(
            Finding.warning(
                "temporary_access_unusable", message, roles=roles, objects=problem.objects, hint=problem.hint
            )
        )
    return warnings


class _FutureRequests:
    """Reads what the requests for all groups depend on, and checks those for one group at a time.

    ``granted`` has the OIDs of each group and of its own groups. See ``warn_about_future_requests`` for the rest.
    """

    def __init__(
        self,
        db: Database,
        proposal: Proposal,
        access: PlannedAccess | None,
        creations: Sequence[Change],
        covered: Collection[str],
        granted: Mapping[str, Collection[int]],
    ) -> None:
        self._db = db
        self._proposal = proposal
        self._access = access
        self._joining_filter: JoiningFilter | None = None
        self._covered = covered
        self._granted = granted
        self._part = proposal.decision.desired.part
        self._state = proposal.decision.after
        # The creator of an eligible group is a member of it, but is not on call.
        self._memberships = Memberships(omit_creator_rows(self._state))

        inspection = proposal.inspection
        changes = (*inspection.assumed, *inspection.preceding.changes, *creations, *proposal.plan.changes)
        roles = {oid for oids in granted.values() for oid in oids}
        self._holdings = predict_holdings(db.connection, roles, changes, inspection.snapshot, self._state)

        privileges = [held for held in self._holdings.privileges if self._is_checked_here(_locate(held))]
        self._others = [each for each in self._holdings.databases if each.name and self._is_checked_here(each.name)]
        names = sorted({each.name for each in self._others if each.accepts_connections and each.role in roles})
        elsewhere, self._failures = read_privileges_in(db, names, sorted(oid for oid in roles if oid > 0))
        privileges += elsewhere
        owned = {key: count for key, count in self._holdings.owned.items() if self._is_checked_here(key[1])}
        self._own_holdings = replace(self._holdings, owned=owned, privileges=privileges)
        self._used = {
            group: set(filter(self._is_checked_here, find_used_databases(self._state, oids, self._holdings, covered)))
            for group, oids in granted.items()
        }
        self._roles = {role.name: role for role in self._state.roles.values()}

    def _is_checked_here(self, database: str | None) -> bool:
        """Return whether this part checks a database. An empty name is the connected one, and None the cluster."""
        connected = self._state.server.database
        name = connected if database == "" else database
        if not self._part.has_roles:
            return name == connected
        return self._part.has_local_objects or name not in self._covered

    def check(self, group: str, policy: TemporaryAccessPolicy) -> Iterator[Finding]:
        """Yield the problems and the warnings of the requests of all eligible logins."""
        state = self._state
        granted = self._granted[group]
        yield from check_group(group, state, granted, self._own_holdings)
        yield from self._check_other_databases(group)

        used = self._used[group]
        if not (used or self._part.has_roles or any(state.roles[oid].bypassrls for oid in granted)):
            return
        members = self._list_eligible(policy)
        for database in self._databases:
            if database.name in used:
                yield from self._check_connect(group, members, database)
        yield from self._check_assertions(group, members)
        yield from self._check_view_rows(group, members)
        if self._part.has_roles:
            yield from self._check_admin_login(group, members)
            yield from self._check_authentication(group, members)

    def _list_eligible(self, policy: TemporaryAccessPolicy) -> list[str]:
        """Return the sorted names of the logins that a policy makes eligible."""
        return sorted({login for role in policy.eligible for login in self._logins_by_role.get(role, ())})

    @cached_property
    def _logins_by_role(self) -> Mapping[str, Sequence[str]]:
        """For each role, the logins that are eligible if a policy names it."""
        logins = defaultdict(list)
        for role in self._state.roles.values():
            for name in list_qualifying_roles(self._memberships, self._state, role.oid) if role.login else ():
                logins[name].append(role.name)
        return logins

    @cached_property
    def _databases(self) -> list[DatabaseRow]:
        """The databases that the checks of any group need, ordered by name."""
        names = {each.name for each in self._others if each.accepts_connections}
        return find_databases(self._db, self._state, names.union(*self._used.values()))

    def _check_connect(self, group: str, members: Sequence[str], database: DatabaseRow) -> list[Finding]:
        """Return a warning if members of a group could not connect to a database."""
        state = self._state
        unable = select_unable_to_connect(members, state, database)
        if not unable:
            return []
        # One login stands for all with the same INHERIT, except those that are in the group or have members.
        oid = state.role_oid(group)
        special = {row.member if row.group == oid else row.group for row in state.memberships if not row.automatic}
        roles = (self._roles[name] for name in unable)
        alike = group_by(roles, lambda role: (role.inherit, role.oid if role.oid in special else None))
        samples = {first.name: [first, *others] for first, *others in alike.values()}
        joined = predict(state, plan_memberships(group, samples, state))
        names = [role.name for name in select_unable_to_connect(samples, joined, database) for role in samples[name]]
        return warn_about_connect(group, names, state, [database])

    def _check_authentication(self, group: str, members: Sequence[str]) -> list[Finding]:
        """Return a problem if joining a group would change how a member authenticates."""
        state = self._state
        rules, databases = self._authentication_rules
        if list_deciding_groups(rules, databases).isdisjoint(state.roles[oid].name for oid in self._granted[group]):
            return []
        joined = predict(state, plan_memberships(group, members, state))
        changes = find_authentication_changes(rules, databases, state, joined)
        return [replace(lockout, hint=LOCKOUT_HINT) for lockout in find_authentication_guards(changes)]

    @cached_property
    def _authentication_rules(self) -> tuple[list[HbaRule], list[str]]:
        return read_authentication_rules(self._db.connection, self._state)

    def _check_other_databases(self, group: str) -> Iterator[Finding]:
        """Yield a finding for the databases outside the task that a request or this run cannot read."""
        state = self._state
        databases = [each for each in self._others if each.role in self._granted[group]]
        yield from warn_about_closed_databases(
            group, sorted({each.name for each in databases if not each.accepts_connections})
        )
        admin = state.ref(state.server.session_user).name
        accepting = {each.name for each in databases if each.accepts_connections}
        for database in (each for each in self._databases if each.name in accepting):
            name = database.name
            failure = self._failures.get(name)
            if state.can_manage_roles and select_unable_to_connect([admin], state, database):
                message = (
                    f'role "{admin}" cannot connect to database "{name}" to check the privileges of "{group}" there'
                )
                hint = Remedy.of(MissingPrivilege("CONNECT", "DATABASE", name, admin))
                yield Finding(message=message, hint=hint, objects=(name,), code=INSUFFICIENT_PRIVILEGE)
            elif failure is not None:
                # The failure may be temporary, or concern only a reviewer.
                message = f'could not check the privileges of role "{group}" in database "{name}": {failure.message}'
                advice = failure.hint or "Allow this login to connect to that database."
                yield Finding.warning("privileges_unchecked", message, roles=[group], objects=[name], hint=advice)

    def _check_assertions(self, group: str, members: Sequence[str]) -> Iterator[Finding]:
        desired = self._proposal.decision.desired
        if self._access is None or not desired.assertions:
            return
        granted = [self._state.roles[oid].name for oid in self._granted[group]]
        joining = self._get_joining_filter(self._access.after)
        assertions = joining.select(group, granted, members)
        additions = plan_memberships(group, members, self._state) if assertions else []
        if not additions:
            return
        from ..analysis.assertions.evaluate import NAMES_PER_MESSAGE, find_violations

        before = self._access.after
        joined = EffectiveAccess(predict(before.state, additions), before.roles.names)
        hint = "Remove that access from the group, or allow it in the assertion."
        for violation in find_violations(
            replace(desired, assertions=assertions), joined, self._object_links, joining.baseline
        ):
            if violation.new:
                first, *_others = violation.split(NAMES_PER_MESSAGE)
                message = f"{first.message} ({violation.assertion.source})"
                yield Finding(message=message, hint=hint, roles=violation.roles, objects=violation.objects)

    def _get_joining_filter(self, access: EffectiveAccess) -> JoiningFilter:
        if self._joining_filter is None:
            from ..analysis.assertions.joining import JoiningFilter

            self._joining_filter = JoiningFilter(self._proposal.decision.desired.assertions, access, self._object_links)
        return self._joining_filter

    @cached_property
    def _object_links(self) -> ObjectLinks:
        return read_object_links(self._db.connection)

    def _check_view_rows(self, group: str, members: Sequence[str]) -> list[Finding]:
        """Return the guard for the views of eligible logins. All objects are read only if such a view exists."""
        existing = [oid for name in members if (oid := self._roles[name].oid) > 0]
        if not (existing and self._part.has_local_objects):
            return []
        # The owner of a database is also a member of pg_database_owner.
        gained = {*self._granted[group], self._state.role_oid(DATABASE_OWNER)}
        sources = [source for member in existing for source in self._secured_sources.get(member, ())]
        sources = [source for source in sources if not gained.isdisjoint(self._deciding_roles[source[1]])]
        if not sources:
            return []
        additions = plan_memberships(group, members, self._state)
        return check_member_views(PlannedAccess(self._all_objects, additions), sources)

    @cached_property
    def _secured_sources(self) -> Mapping[int, Sequence[tuple[int, int]]]:
        """The result of ``RowSources.list_secured_sources``, by the OID of the view's owner."""
        links = read_row_sources(self._db.connection, self._proposal.inspection)
        return group_by(links.list_secured_sources(), lambda source: links.owners[source[0]])

    @cached_property
    def _deciding_roles(self) -> Mapping[int, set[int]]:
        """For each table with row security, its owner and the roles of its policies."""
        security = require(self._all_objects.code_use).row_security
        roles = defaultdict(
            set, {oid: {role for policy in each.policies for role in policy.roles} for oid, each in security.items()}
        )
        for group in self._all_objects.groups:
            for item in group.members.objects() if group.kind == "table" else ():
                if item.oid in roles:
                    roles[item.oid].add(group.owner)
        return roles

    @cached_property
    def _all_objects(self) -> Snapshot:
        if self._access is not None:
            return self._access.after.state
        inspection = self._proposal.inspection
        snapshot = add_unmanaged_objects(self._db.connection, inspection.snapshot, inspection.scope, ())
        return predict(snapshot, inspection.assumed)

    def _check_admin_login(self, group: str, members: Sequence[str]) -> list[Finding]:
        """Return the privileges that the admin login lacks. A read-only login without ``plan_for`` is not the one."""
        state = self._state
        if not state.can_manage_roles:
            return []
        problems = list(check_admin_login(state))
        first = next((additions for name in members if (additions := plan_memberships(group, [name], state))), [])
        problems += list_problems(authorize_members(first, state, self._authority).denied)
        store_problem = self._proposal.inspection.records.status.write_problem
        if store_problem is not None and store_problem not in self._proposal.decision.problems:
            problems.append(store_problem)
        return problems

    @cached_property
    def _authority(self) -> Authority:
        return Authority(self._state)


def _locate(held: HeldPrivilege) -> str | None:
    """Return the database that a privilege is in or on, or None if its object belongs to the cluster."""
    if held.kind == "database":
        return held.name
    return None if held.kind in SHARED_KINDS else held.database
