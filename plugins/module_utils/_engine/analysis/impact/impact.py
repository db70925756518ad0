# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Combine a plan's changes with their effect on access into the lines of its summary."""

from __future__ import annotations

import hashlib
import json
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from ...access.authentication import AuthenticationChange
from ...access.changes import AccessChange
from ...access.compare_access import compare_access
from ...access.effective import EffectiveAccess
from ...access.role_sets import IMMEDIATE, RoleSet
from ...common.grouping import select
from ...common.privileges import KINDS, PUBLIC
from ...model.changes import Change, describe_changes
from ...model.options import PartOptions
from ...model.records import Subject
from ...model.snapshot import Snapshot
from .causes import CauseFinder
from .columns import name_lost_columns
from .creators import CreatorFilter
from .effective import list_effective_facts, list_role_names, omit_implied_by_public
from .events import list_authentication_changes, list_events
from .gains import classify_gains
from .grouping import Fact, Inventory, merge_facts
from .holdings import Holdings
from .lines import MEMBERSHIP, Action, Cause, Form, PlanLine, PrivilegeLine
from .policies import list_policy_lines
from .retirements import list_lost_defaults
from .routine_objects import omit_routine_objects
from .settings import SettingFacts
from .statements import find_unreported, list_statement_facts

_ACTIONS = list(Action)

#: The later fields of ``Form`` only affect the layout, and adding one must not make saved plans stale.
_DIGESTED_FIELDS = Form._fields.index("offset")


@dataclass(frozen=True)
class RoleMarks:
    """The facts about the affected roles that the summary and the digest use.

    Attributes:
        undeclared: The roles that the manifest does not declare.
        in_use: The undeclared roles that may need their access. The digest covers them.
        connected_here: The roles with a session in this database.
        connected: The roles with a session in any database.
        short_lived: The ``ignore_roles`` pattern of each login that the digest does not identify by name.
        patterns: The patterns that can match such logins. The digest covers them, so that none can be added later.
    """

    undeclared: RoleSet = 0
    in_use: RoleSet = 0
    connected_here: RoleSet = 0
    connected: RoleSet = 0
    short_lived: Mapping[str, str] = field(default_factory=dict)
    patterns: tuple[str, ...] = ()


@dataclass(frozen=True)
class Impact:
    """The privilege changes of a plan.

    Attributes:
        lines: The changes in effective access, and every GRANT and REVOKE that those do not cover.
        digest: Identifies the changes in effective access. It is empty if there are none.
        members: For each group, the roles that inherit its privileges after the plan, other than as its creator.
        inventory: The objects in each schema.
        own_digest: For a database's part, the digest that remains once the cluster part is committed.
        settings: The facts about the plan's role settings.
        inheriting: For the cluster part, the roles that gain access through their groups in any database.
    """

    lines: tuple[PlanLine, ...] = ()
    digest: str = ""
    members: Mapping[str, frozenset[str]] = field(default_factory=dict)
    inventory: Inventory | None = None
    own_digest: str = ""
    settings: SettingFacts = field(default_factory=SettingFacts)
    inheriting: frozenset[str] = frozenset()


def assess_impact(
    changes: Sequence[Change],
    sides: tuple[EffectiveAccess, EffectiveAccess],
    access_changes: Sequence[AccessChange],
    marks: RoleMarks,
    authentication: Mapping[str, AuthenticationChange],
    expiries: Mapping[Subject, datetime],
    preceding: Sequence[Change] = (),
    part: PartOptions | None = None,
) -> Impact:
    """Return the privilege lines of a plan, and their digest.

    Args:
        changes: The plan's changes.
        sides: Effective access before and after the plan.
        access_changes: The differences between the two.
        marks: Facts about the roles.
        authentication: The logins that ``pg_hba.conf`` will treat differently.
        expiries: When roles, memberships and privileges expire.
        preceding: For a database's part, the changes of the cluster part.
        part: The transaction's place in a plan for several databases.
    """
    before, after = sides
    effects = describe_changes(change for change in changes if change.database is None)
    statements = list_statement_facts(effects)
    grantees = _find_grantees(statements, sides)
    logins = before.roles.logins | after.roles.logins
    access_changes = omit_implied_by_public(_omit_new_logins(access_changes, sides), logins, grantees)
    all_changes = (*preceding, *changes)
    creators = CreatorFilter(sides, all_changes)
    shown = creators.filter(access_changes, compare_access)
    effective = list_effective_facts(_omit_superusers(shown, after), after.roles, marks.undeclared)
    effective += list_lost_defaults(all_changes, sides, creators, marks.undeclared, part)
    old = Holdings(before, expiries)
    new = Holdings(after, expiries)
    causes = CauseFinder(effects, new, creators.after)
    effective = causes.attribute(classify_gains(effective, old, new))
    unreported = classify_gains(find_unreported(statements, effective, old, new), old, new)

    inventory = Inventory(before.state)
    facts = [*effective, *unreported]
    merged = merge_facts(name_lost_columns(facts, old, new), inventory)
    lines: tuple[PlanLine, ...] = (*mark_connected(merged, after, marks), *list_authentication_changes(authentication))
    if part is None or part.scope.has_local_objects:
        lines += tuple(list_policy_lines(creators, inventory))
    named: set[str] = set()
    for fact in statements:
        named.update(fact.roles)
    short_lived = {name: pattern for name, pattern in marks.short_lived.items() if name not in named}
    # The members of a new role follow from the statements, except for its creator, which depends on who applies them.
    covered = [change for change in access_changes if not _is_about_new_group(change, before)]
    covered = list(omit_routine_objects(covered, before, after))
    digest = _compute_digest(covered, after, replace(marks, short_lived=short_lived), facts)
    return Impact(lines, digest, causes.members, inventory)


def _find_grantees(
    statements: Iterable[Fact], sides: tuple[EffectiveAccess, EffectiveAccess]
) -> dict[tuple[str, str], RoleSet]:
    """Return the roles that the statements name, by object kind and schema."""
    grantees: dict[tuple[str, str], RoleSet] = defaultdict(int)
    for fact in statements:
        for side in sides:
            oids = filter(None, map(side.state.role_oid, fact.roles))
            grantees[fact.form.kind, fact.schema] |= side.roles.collect(oids)
    return grantees


def list_plan_lines(changes: Sequence[Change], before: Snapshot, impact: Impact) -> list[PlanLine]:
    """Return all lines about a plan's changes, unsorted. ``before`` is the snapshot before the plan."""
    # Effective access is compared only in the connected database.
    elsewhere = list_statement_facts(describe_changes(change for change in changes if change.database is not None))
    return [*impact.lines, *merge_facts(elsewhere), *list_events(changes, before, impact.settings)]


def attribute_to_creation(lines: Iterable[PlanLine]) -> tuple[PlanLine, ...]:
    """Return the lines of a new database with a cause for PUBLIC's USAGE on schema ``public``, which is routine."""
    attributed = []
    for line in lines:
        if isinstance(line, PrivilegeLine) and line.form == Form(Action.GAIN, "schema"):
            if (line.roles, line.privileges, line.objects[0].names) == ((PUBLIC,), ("USAGE",), ("public",)):
                line = replace(line, form=line.form._replace(cause=Cause.CREATION))
        attributed.append(line)
    return tuple(attributed)


def list_inheriting(lines: Iterable[PlanLine]) -> frozenset[str]:
    """Return the roles with gains that only the blocks of their groups state."""
    inherited = [line for line in select(lines, PrivilegeLine) if line.form.cause is Cause.GROUP]
    return frozenset(role for line in inherited for role in line.roles)


def sort_lines(lines: Iterable[PlanLine]) -> list[PlanLine]:
    """Return the lines with the losses first, beginning with those of undeclared roles."""

    def get_position(line: PlanLine) -> tuple[bool, bool, int]:
        undeclared = isinstance(line, PrivilegeLine) and line.form.undeclared
        return not line.lost, not undeclared, _ACTIONS.index(line.action)

    return sorted(lines, key=get_position)


def mark_connected(lines: Iterable[PrivilegeLine], access: EffectiveAccess, marks: RoleMarks) -> list[PrivilegeLine]:
    """Return the lines with ``connected`` set to the roles that have a session which the loss can affect."""
    here = frozenset(list_role_names(access.roles, marks.connected_here))
    anywhere = frozenset(list_role_names(access.roles, marks.connected))
    marked = []
    for line in lines:
        sessions = here if line.form.kind in KINDS else anywhere
        if line.lost and not line.form.database and not sessions.isdisjoint(line.roles):
            marked.append(replace(line, connected=sessions.intersection(line.roles)))
        else:
            marked.append(line)
    return marked


def _make_role_set(access: EffectiveAccess, names: Collection[str]) -> RoleSet:
    """Return the set of the roles with these names. Position 0 is PUBLIC, which is never included."""
    roles = 0
    for position, name in enumerate(access.roles.names):
        if position and name in names:
            roles |= 1 << position
    return roles


def _omit_new_logins(
    changes: Sequence[AccessChange], sides: tuple[EffectiveAccess, EffectiveAccess]
) -> list[AccessChange]:
    """Omit LOGIN for created and dropped roles, which have lines of their own."""
    before, after = sides
    surviving = before.roles.all & after.roles.all
    result = []
    for change in changes:
        if change.privileges == ("LOGIN",):
            result.append(change._replace(roles=change.roles & surviving))
        else:
            result.append(change)
    return result


def _omit_superusers(changes: Iterable[AccessChange], access: EffectiveAccess) -> list[AccessChange]:
    """Name only the other roles for which a view starts or stops working, if there are any."""
    superusers = access.roles.superusers[IMMEDIATE]
    result = []
    for change in changes:
        if change.key.kind == "view":
            change = change._replace(roles=change.roles & ~superusers or change.roles)
        result.append(change)
    return result


def _is_about_new_group(change: AccessChange, before: EffectiveAccess) -> bool:
    return change.key[0] == MEMBERSHIP and before.state.role_oid(change.names[0]) is None


def _compute_digest(
    changes: Sequence[AccessChange],
    access: EffectiveAccess,
    marks: RoleMarks,
    classified: Iterable[Fact],
) -> str:
    """Hash the changes in effective access, regardless of sessions and of which short-lived logins exist right now.

    It covers memberships but not their effect on authentication, because a reviewer cannot read ``pg_hba.conf``.
    """
    patterns = marks.short_lived
    short_lived = _make_role_set(access, patterns)
    # A short-lived login that shares a change with another role, such as its group, adds nothing to that change.
    # The plan thus also survives the first login that matches a pattern, and the removal of the last one.
    stable = []
    for change in changes:
        other_roles = change.roles & ~short_lived
        stable.append(change._replace(roles=other_roles or change.roles))
    facts = list_effective_facts(stable, access.roles, marks.in_use & ~short_lived)
    if patterns:
        facts = [_replace_roles(fact, patterns) for fact in facts]

    keys: list[object] = []
    for line in merge_facts(facts):
        keys.append(
            (line.form[:_DIGESTED_FIELDS], line.roles, line.privileges, line.objects, line.columns, line.creators)
        )
    # An owner must not be able to turn a function into SECURITY DEFINER after the plan was reviewed.
    definers = [fact for fact in classified if fact.form.kind == "function" and fact.form.danger]
    keys += sorted({(fact.schema, name, fact.form.danger) for fact in definers for name in fact.names})
    if not keys:
        return ""
    return hashlib.sha256(json.dumps([marks.patterns, keys]).encode()).hexdigest()


def _replace_roles(fact: Fact, patterns: Mapping[str, str]) -> Fact:
    return fact._replace(roles=frozenset(patterns.get(name, name) for name in fact.roles))
