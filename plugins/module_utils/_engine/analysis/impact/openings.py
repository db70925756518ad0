# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the new ways to act as a privileged role that a plan opens."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import NamedTuple

from ...access.authentication import AuthenticationChange
from ...common.display_names import join_roles, pluralize, quote_name, quote_role
from ...common.grouping import group_by, select
from ...common.timestamps import AFTER_RANGE, INFINITY, is_past
from ...model.changes import AddMember, AlterRole, Change, CreateDatabase, Plan, SetSecurityLabel
from ...model.memberships import DATABASE_OWNER, find_inheriting, omit_creator_rows
from ...model.not_read import require
from ...model.parts import Part
from ...model.policy import TemporaryAccessPolicy
from ...model.prediction.retirements import RetiringRoles
from ...model.records import MEMBERSHIP, ROLE
from ...model.snapshot import Snapshot
from ...model.state_changes import (
    AdoptPassword,
    CloseTemporaryAccess,
    OpenTemporaryAccess,
    SetExpiry,
    SetTemporaryAccessPolicy,
    StateChange,
)
from .lines import Action, EventLine, PlanLine, PrivilegeLine, Tenses
from .privileged import (
    OBJECTS,
    RESTRICTED_FEATURES,
    SPECIAL,
    Capability,
    PrivilegedRoles,
    list_owners,
    select_strongest,
)
from .wording import join_schemas

#: More lines than this about owners and one kind of opening become one, so that tenants cannot fill the screen.
_MAX_LINES = 10


class Opening(NamedTuple):
    """A change that is dangerous if the role or its group has capabilities, because it makes them usable.

    Attributes:
        role: The role.
        kind: The kind of change. With a ``group``, these are the words that precede its name.
        group: The group whose capabilities the role and its members obtain. If empty, they are the role's own.
        admin: Whether the change grants ADMIN OPTION.
        capabilities: The only ones that a change to a privilege or an owner concerns. The role's members share them.
    """

    role: str
    kind: str
    group: str = ""
    admin: bool = False
    capabilities: frozenset[Capability] = frozenset()

    @property
    def text(self) -> str:
        """The change, as it appears after its consequence."""
        return f"{self.kind} {quote_role(self.group)}" if self.group else self.kind


#: The sets of roles that obtain capabilities, by the kind of opening and those capabilities.
_Exposed = dict[tuple[Opening, frozenset[Capability]], set[frozenset[str]]]


def list_state_openings(changes: Sequence[StateChange]) -> Iterator[Opening]:
    """Yield the state changes that prolong access, allow temporary access, or adopt an existing login's password."""
    for adopted in select(changes, AdoptPassword):
        if not adopted.created:
            yield Opening(adopted.role, "managed_password replaces its password")
    yield from _list_prolonged(select(changes, SetExpiry))
    for opened in select(changes, OpenTemporaryAccess):
        if opened.renews:
            yield Opening(opened.member, "a later expiry for membership in", opened.group)
    for closed in select(changes, CloseTemporaryAccess):
        if closed.declared:
            yield Opening(closed.record.member, "no expiry for membership in", closed.record.group)
    for change in select(changes, SetTemporaryAccessPolicy):
        kind = "eligibility for temporary membership in"
        yield from (Opening(name, kind, change.group) for name in _list_newly_eligible(change))


def _list_prolonged(expiries: Iterable[SetExpiry]) -> Iterator[Opening]:
    """Yield the roles, memberships and restricted privileges whose expiry is removed or moved later."""
    for expiry in expiries:
        if expiry.before in (None, expiry.until) or expiry.shortens:
            continue
        subject = expiry.subject
        kind = "no expiry" if expiry.until is None else "a later expiry"
        if subject.kind == ROLE:
            yield Opening(subject.role, kind)
        elif subject.kind == MEMBERSHIP:
            yield Opening(subject.role, f"{kind} for membership in", subject.name)
        elif subject.kind == "parameter" or subject.schema == "pg_catalog":
            capability = Capability(SPECIAL, RESTRICTED_FEATURES, local=subject.kind != "parameter")
            yield Opening(
                subject.role, f"{kind} for {subject.privilege} on {subject.name}", capabilities=frozenset({capability})
            )


def _list_newly_eligible(change: SetTemporaryAccessPolicy) -> Sequence[str]:
    """Return the roles that become eligible, or eligible for a longer time."""
    if change.policy is None:
        return ()
    if change.before is None or change.before.max_duration < change.policy.max_duration:
        return change.policy.eligible
    return sorted(set(change.policy.eligible) - set(change.before.eligible))


def list_reopened_logins(changes: Sequence[Change], before: Snapshot) -> Iterator[Opening]:
    """Yield the changes that remove an obstacle to logging in as an existing role."""
    now = before.server.clock
    for change in select(changes, AlterRole):
        old, new = change.before, change.attributes
        if new.get("login"):
            yield Opening(change.role.name, "LOGIN")
        if old.get("connection_limit") == 0:
            yield Opening(change.role.name, "CONNECTION LIMIT is no longer 0")
        if is_past(old.get("valid_until"), now) and not is_past(new["valid_until"], now):
            yield Opening(change.role.name, "VALID UNTIL revives its expired password")


def _list_role_openings(changes: Sequence[Change], before: Snapshot) -> Iterator[Opening]:
    """Yield the changes to memberships and credentials. Other lines state the capabilities of a new role."""
    for added in select(changes, AddMember):
        if added.options.get("admin") and (not added.exists or "admin" in added.gained):
            yield Opening(added.member.name, "ADMIN OPTION on", added.group.name, admin=True)
        elif not added.exists or added.gained:
            yield Opening(added.member.name, "membership in", added.group.name)
    yield from list_reopened_logins(changes, before)
    for change in select(changes, AlterRole):
        old, new = change.before.get("valid_until"), change.attributes.get("valid_until")
        if isinstance(old, datetime) and old > before.server.clock:
            if new in (INFINITY, AFTER_RANGE):
                yield Opening(change.role.name, "VALID UNTIL is removed")
            elif isinstance(new, datetime) and new > old:
                yield Opening(change.role.name, "a later VALID UNTIL")
    for label in select(changes, SetSecurityLabel):
        if not label.created:
            yield Opening(label.role.name, "a change to its security labels")


def list_privileged_lines(
    plan: Plan,
    sides: tuple[Snapshot, Snapshot],
    policies: Mapping[str, TemporaryAccessPolicy],
    authentication: Mapping[str, AuthenticationChange],
    part: Part,
    known: Iterable[PlanLine],
) -> list[EventLine]:
    """Return a line for each new way to act as a privileged role.

    Args:
        plan: The plan. For a database's part, it includes the cluster part, which does not know the database's owners.
        sides: The snapshots before and after the plan, with the objects of all schemas.
        policies: The recorded policies for temporary access, by group.
        authentication: The logins that ``pg_hba.conf`` will treat differently.
        part: The part of the plan whose capabilities to report.
        known: The plan's other lines. A new membership is not reported for a danger that they already state.
    """
    before, after = sides
    new_owners = {old: new.oid for old, new in RetiringRoles.from_changes(plan.changes).new_owners.items()}
    owners = {name: new_owners.get(owner, owner) for name, owner in require(before.database_owners).items()}
    after = replace(after, database_owners=owners)

    openings = [*_list_role_openings(plan.changes, before), *list_state_openings(plan.state_changes)]
    openings += [Opening(name, "other pg_hba.conf rules") for name, change in authentication.items() if change.joined]
    openings += _list_transfers(before, after, new_owners)
    policies = _update_policies(policies, plan.state_changes)
    roles = PrivilegedRoles(after, policies)
    members = index_members(after, policies)
    creations = select(plan.changes, CreateDatabase)
    founded = _find_founded_capabilities(after) if creations else set()
    stated: dict[str, frozenset[str]] = defaultdict(frozenset)
    for line in select(known, PrivilegeLine):
        if line.form.danger:
            stated.update({name: stated[name] | {line.form.danger} for name in line.roles})

    # Thousands of openings can share a role with many members, or a group with many capabilities.
    @cache
    def add_members(role: int) -> frozenset[str]:
        return frozenset(after.ref(oid).name for oid in find_inheriting(members, {role}))

    @cache
    def select_shown(
        offered: frozenset[Capability], usable: frozenset[Capability], omitted: Set[str]
    ) -> frozenset[Capability]:
        capabilities = (
            capability
            for capability in select_strongest((offered & usable) - founded)
            if capability.name not in omitted
        )
        return frozenset(
            capability
            for capability in capabilities
            if (part.has_local_objects if capability.local else part.has_roles)
        )

    exposed: _Exposed = defaultdict(set)
    for opening in openings:
        role = after.role_oid(opening.role)
        group = after.role_oid(opening.group or opening.role)
        if role is None or group is None:
            continue
        offered = opening.capabilities or roles.find_capabilities(group)
        usable = offered if opening.admin or opening.capabilities or not offered else roles.find_capabilities(role)
        if shown := select_shown(offered, usable, stated[opening.role] if opening.group else frozenset()):
            names = add_members(role) if opening.group or opening.capabilities else frozenset({opening.role})
            exposed[Opening("", opening.kind, opening.group), shown].add(names)
    lines = _describe(_fold(exposed))
    for creation in creations:
        lines += _describe_creation(creation, after, members)
    return lines


def _find_founded_capabilities(after: Snapshot) -> set[Capability]:
    """Return what only the owner of a new database owns in it, such as the template's schema ``public``."""
    founders = (after.database.owner, after.role_oid(DATABASE_OWNER))
    by_owner = group_by(list_owners(after), lambda item: item[0] in founders)
    own = {capability for _owner, capability in by_owner.get(True, ()) if capability.local}
    return own - {capability for _owner, capability in by_owner.get(False, ())}


def _describe_creation(creation: CreateDatabase, after: Snapshot, members: Mapping[int, list[int]]) -> list[EventLine]:
    """Return a line if a role that the plan does not create can act as the owner of a new database.

    If that is the owner itself, the database may have been dropped or renamed by mistake. The admin login must be a
    member to create the database, so it does not count as one.
    """
    others = defaultdict(set, {group: set(direct) for group, direct in members.items()})
    for row in after.memberships:  # A declared membership can resemble that of a role's creator.
        others[row.group].add(row.member)
    for direct in others.values():
        direct -= after.running_as
    existing = tuple(sorted(after.ref(oid).name for oid in find_inheriting(others, {creation.owner.oid}) if oid > 0))
    if not existing:
        return []
    text = f"act as its owner: {join_roles(existing)}"
    predicate = Tenses(
        f"will be created, and existing roles will be able to {text}", f"was created, and existing roles can {text}"
    )
    subject = f"database {quote_name(creation.name)}"
    return [EventLine(Action.PRIVILEGED, subject, predicate, existing, "database", (creation.name,), dangerous=True)]


def _update_policies(
    recorded: Mapping[str, TemporaryAccessPolicy], changes: Sequence[StateChange]
) -> dict[str, TemporaryAccessPolicy]:
    policies = {**recorded, **{change.group: change.policy for change in select(changes, SetTemporaryAccessPolicy)}}
    return {group: policy for group, policy in policies.items() if policy is not None}


def index_members(state: Snapshot, policies: Mapping[str, TemporaryAccessPolicy]) -> dict[int, list[int]]:
    """Return the direct members of each group, whatever their options, and the roles that can request membership."""
    members = defaultdict(list)
    for row in omit_creator_rows(state).memberships:
        members[row.group].append(row.member)
    for group, policy in policies.items():
        if (oid := state.role_oid(group)) is not None:
            members[oid] += filter(None, map(state.role_oid, policy.eligible))
    return members


def _list_transfers(before: Snapshot, after: Snapshot, new_owners: Mapping[int, int]) -> Iterator[Opening]:
    """Yield the ownerships that roles gain, except for objects in their own schemas.

    ``new_owners`` maps each retired role to the target of its REASSIGN OWNED. The gains of ``pg_database_owner`` count
    as those of the database's owner.
    """
    old = set(list_owners(before))
    new = set(list_owners(after))
    # A new owner may already own other objects in the same schema.
    reassigned = {(new_owners[owner], capability) for owner, capability in old if owner in new_owners}
    alias = after.role_oid(DATABASE_OWNER)
    database_owner = new_owners.get(after.database.owner, after.database.owner)
    gained = defaultdict(set)
    for owner, capability in (new - old) | (new & reassigned):
        owned_schema = capability.kind == OBJECTS and (owner, capability._replace(kind="schema")) in old
        role = database_owner if owner == alias else owner
        # Only a retirement transfers the objects outside a database, and it has a line for them.
        if capability.local and not (owned_schema or role not in after.roles or after.roles[role].superuser):
            gained[role].add(capability)
    for owner, capabilities in gained.items():
        yield Opening(after.ref(owner).name, "a transfer of ownership", capabilities=frozenset(capabilities))


def _fold(exposed: _Exposed) -> _Exposed:
    """Merge many openings of one kind that concern only ownerships. Each role then has only some of these."""
    folded: _Exposed = {}
    for (kind, only_owners), keys in group_by(exposed, lambda key: (key[0].kind, _are_ownerships(key[1]))).items():
        if only_owners and len(keys) > _MAX_LINES:
            text = f"{kind} their owners" if keys[0][0].group else kind
            capabilities = frozenset(capability for _opening, own in keys for capability in own)
            roles = {names for key in keys for names in exposed[key]}
            folded[Opening("", f"{text} (see below for which role gets which)"), capabilities] = roles
        else:
            folded.update((key, exposed[key]) for key in keys)
    return folded


def _are_ownerships(capabilities: Iterable[Capability]) -> bool:
    return all(capability.kind != SPECIAL for capability in capabilities)


def _describe(exposed: _Exposed) -> list[EventLine]:
    """Return a line for each set of roles and capabilities, with ownerships last and short lines first."""
    texts = defaultdict(set)
    for (opening, capabilities), roles in exposed.items():
        names = tuple(sorted(frozenset().union(*roles)))
        texts[_are_ownerships(capabilities), names, _describe_capabilities(capabilities)].add(opening.text)
    lines = []
    for (only_owners, names, consequence), same in texts.items():
        text = f"{consequence}: {'; '.join(sorted(same))}"
        predicate = Tenses(f"will be able to {text}", f"can now {text}")
        line = EventLine(Action.PRIVILEGED, join_roles(names), predicate, names, dangerous=True)
        lines.append(((only_owners, len(line.subject + text), names, text), line))
    return [line for _position, line in sorted(lines, key=lambda item: item[0])]


def _describe_capabilities(capabilities: Set[Capability]) -> str:
    by_kind = group_by(sorted(capabilities), lambda each: each.kind)
    names = {kind: [each.name for each in same] for kind, same in by_kind.items()}
    phrases = list(dict.fromkeys(names.pop(SPECIAL, ())))
    occupied = names.pop(OBJECTS, [])
    owned = []
    for kind, same in names.items():
        listed = join_schemas(same) if kind == "schema" else ", ".join(map(quote_name, same))
        owned.append(f"{pluralize(kind.replace('_', ' '), len(same))} {listed}")
    if occupied:
        owned.append(f"objects in {join_schemas(occupied)}")
    if owned:
        phrases.append(f"act as the owner of {' and '.join(owned)}")
    return ", and ".join(phrases)
