# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the changes of a plan that are not privileges: roles, settings, passwords, schemas and sessions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from ...access.authentication import AuthenticationChange
from ...common.display_names import join_roles, pluralize, quote_name, quote_role
from ...common.findings import Finding
from ...common.grouping import group_by, select
from ...common.privileges import ACCESS_ATTRIBUTES
from ...common.timestamps import format_timestamp
from ...model.changes import (
    Change,
    Grant,
    Revoke,
    describe_changes,
)
from ...model.dependencies import OWNER, Dependency
from ...model.effects import (
    DatabaseEffect,
    MembershipEffect,
    PropertyEffect,
    RetirementEffect,
    RoleEffect,
    SchemaEffect,
    TransferEffect,
)
from ...model.memberships import find_inheriting
from ...model.snapshot import Snapshot
from ...model.terminations import plan_terminations
from .lines import DROPPED, NEW, Action, EventLine, Tenses
from .openings import index_members
from .owners import list_transfers
from .settings import SettingFacts
from .wording import join_schemas

#: The beginning of a finding that makes an apply fail.
WOULD_FAIL = "An apply would fail:"


class _PropertyChange(NamedTuple):
    """A change to one property of a role: its name, and the change with and without a verb."""

    name: str
    predicate: Tenses
    outcome: str
    lost: bool = False
    dangerous: bool = False


def list_events(changes: Sequence[Change], snapshot: Snapshot, settings: SettingFacts) -> list[EventLine]:
    """Return the lines for these changes. ``snapshot`` was taken before the plan."""
    # Grants and revokes make up most of a large plan, and are not events.
    effects = describe_changes(change for change in changes if not isinstance(change, (Grant, Revoke)))
    return [
        *_list_created_and_dropped_roles(select(effects, RoleEffect)),
        *_list_role_properties(select(effects, PropertyEffect), snapshot, settings),
        *map(_describe_database, select(effects, DatabaseEffect)),
        *_list_schemas(select(effects, SchemaEffect)),
        *_list_terminations(changes, snapshot),
        *_list_temporary_memberships(select(effects, MembershipEffect)),
        *_list_retirements(select(effects, RetirementEffect), snapshot),
        *_list_shared_transfers(select(effects, RetirementEffect), snapshot),
        *list_transfers(select(effects, TransferEffect), snapshot),
    ]


def list_remaining_sessions(roles: tuple[str, ...]) -> list[EventLine]:
    """Return the line for ``Plan.remaining_sessions``, if there are any."""
    if not roles:
        return []
    subject = f"sessions of {join_roles(roles)} that have outlasted revoked access"
    return [EventLine(Action.TERMINATE, subject, _passive("terminated", plural=True), roles, lost=True, dangerous=True)]


def list_authentication_changes(moved: Mapping[str, AuthenticationChange]) -> list[EventLine]:
    """Return the lines about logins that ``pg_hba.conf`` will treat differently."""
    lines = []
    for change, names in group_by(sorted(moved), moved.__getitem__).items():
        rules = f"the pg_hba.conf rules for members of {join_roles(change.groups)}"
        predicate = Tenses(f"will no longer be subject to {rules}", f"ceased to be subject to {rules}")
        if change.joined:
            predicate = Tenses(f"will become subject to {rules}", f"became subject to {rules}")
        line = EventLine(Action.ALTER, join_roles(names), predicate, tuple(names), "role", change.groups, True)
        lines.append(_in_blocks(line, f"{'newly' if change.joined else 'no longer'} subject to {rules}"))
    return lines


def list_findings(action: Action, label: str, problems: Iterable[Finding]) -> list[EventLine]:
    """Return one line for each distinct problem, beginning with ``label``."""
    lines = []
    for text, same in group_by(problems, lambda problem: problem.brief or problem.text).items():
        named: set[str | None] = set()
        for problem in same:
            named.add(problem.role)
            named.update(problem.roles)
        roles = tuple(sorted(role for role in named if role))
        lines.append(EventLine(action, label, Tenses(text, text), roles, dangerous=action is Action.GUARD))
    return lines


def _in_blocks(line: EventLine, entry: str) -> EventLine:
    return replace(line, entry=entry, blocks=line.roles)


def _passive(participle: str, *, plural: bool = False) -> Tenses:
    return Tenses(f"will be {participle}", f"{'were' if plural else 'was'} {participle}")


def _list_created_and_dropped_roles(effects: Sequence[RoleEffect]) -> Iterator[EventLine]:
    logins = [effect.role for effect in effects if effect.login]
    groups = [effect.role for effect in effects if effect.created and not effect.login]
    dropped = [effect.role for effect in effects if not effect.created]
    if logins:
        yield _describe_roles(Action.CREATE, "login", logins, "created")
    if groups:
        yield _describe_roles(Action.CREATE, "role", groups, "created")
    if dropped:
        yield _describe_roles(Action.DROP, "role", dropped, "dropped")


def _describe_roles(action: Action, noun: str, names: Iterable[str], participle: str) -> EventLine:
    roles = tuple(sorted(names))
    subject = f"{pluralize(noun, len(roles))} {join_roles(roles)}"
    predicate = _passive(participle, plural=len(roles) > 1)
    if action is Action.DROP:
        return EventLine(action, subject, predicate, roles, lost=True, blocks=roles, mark=DROPPED, dangerous=True)
    return EventLine(action, subject, predicate, roles, blocks=roles, mark=NEW)


def _list_role_properties(
    effects: Sequence[PropertyEffect], snapshot: Snapshot, settings: SettingFacts
) -> Iterator[EventLine]:
    roles: dict[_PropertyChange, set[str]] = defaultdict(set)
    for effect in effects:
        if effect.key[0] in ("config", "database_config"):
            roles[_describe_setting(effect, settings)].add(effect.role)
        elif effect.key[0] == "security_labels":
            roles[_describe_label(effect, settings)].add(effect.role)
        elif effect.key[0] not in ACCESS_ATTRIBUTES:  # Those have privilege lines.
            roles[_describe_property(effect, snapshot)].add(effect.role)
    for change, found in sorted(roles.items(), key=lambda item: (sorted(item[1]), item[0])):
        names = tuple(sorted(found))
        line = EventLine(Action.ALTER, f"{join_roles(names)}: {change.name}", change.predicate, names, lost=change.lost)
        line = replace(line, dangerous=change.dangerous, topic=change.name)
        yield _in_blocks(line, f"{change.name} {change.outcome}")


def _describe_setting(effect: PropertyEffect, settings: SettingFacts) -> _PropertyChange:
    outcome = _add_previous_value(effect, settings)
    dangerous = not settings.is_harmless(effect.role, effect.key[1], effect.after)
    return _PropertyChange(effect.label, _passive(outcome), outcome, dangerous=dangerous)


def _describe_label(effect: PropertyEffect, settings: SettingFacts) -> _PropertyChange:
    outcome = _add_previous_value(effect, settings)
    # A label can decide who may log in as the role, and which data it sees.
    dangerous = effect.role not in settings.new_roles
    return _PropertyChange(effect.label, _passive(outcome), outcome, effect.lost, dangerous)


def _add_previous_value(effect: PropertyEffect, settings: SettingFacts) -> str:
    outcome = effect.outcome
    if (effect.key[1], effect.before) in settings.public:
        outcome += " (was '" + str(effect.before).replace("'", "''") + "')"
    elif effect.before is not None:
        outcome += " (previous value not shown)"
    return outcome


def _describe_property(effect: PropertyEffect, snapshot: Snapshot) -> _PropertyChange:
    if effect.outcome or effect.before is None:
        outcome = effect.outcome or f"set to {_format_attribute(effect.after)}"
        return _PropertyChange(effect.label, _passive(outcome), outcome, effect.lost)
    values = f"from {_format_attribute(effect.before)} to {_format_attribute(effect.after)}"
    has_passed = isinstance(effect.after, datetime) and effect.after <= snapshot.server.clock
    return _PropertyChange(effect.label, Tenses(f"will change {values}", f"changed {values}"), values, has_passed)


def _format_attribute(value: object) -> str:
    if isinstance(value, datetime):
        return format_timestamp(value)
    return str(value).lower()


def _describe_database(effect: DatabaseEffect) -> EventLine:
    subject = f"database {quote_name(effect.name)}"
    predicate = _passive(f"created with owner {quote_role(effect.owner)}")
    line = EventLine(Action.CREATE, subject, predicate, (effect.owner,), "database", (effect.name,))
    return _in_blocks(line, f"ownership of new {subject}")


def _list_schemas(effects: Sequence[SchemaEffect]) -> Iterator[EventLine]:
    created = [effect for effect in effects if effect.before is None]
    for owner, owned in sorted(group_by(created, lambda effect: effect.owner.name if effect.owner else "").items()):
        names = tuple(sorted(effect.schema for effect in owned))
        roles = (owner,) if owner else ()
        predicate = _passive(f"created with owner {quote_role(owner)}" if owner else "created", plural=len(names) > 1)
        line = EventLine(Action.CREATE, _name_schemas(names), predicate, roles, "schema", names)
        yield _in_blocks(line, f"ownership of new {line.subject}")

    transfers = defaultdict(list)
    for effect in effects:
        if effect.before and effect.owner:
            transfers[effect.before.name, effect.owner.name].append(effect.schema)
    for (old, new), same in sorted(transfers.items()):
        names = tuple(sorted(same))
        owners = f"from {quote_role(old)} to {quote_role(new)}"
        predicate = Tenses(f"will change {owners}", f"changed {owners}")
        line = EventLine(Action.ALTER, f"{_name_schemas(names)}: owner", predicate, (old, new), "schema", names)
        yield replace(line, entry=f"replaces {quote_role(old)} as the owner of {_name_schemas(names)}", blocks=(new,))


def _name_schemas(names: Sequence[str]) -> str:
    noun = pluralize("schema", len(names))
    return f"{noun} {join_schemas(names)}"


def _list_terminations(changes: Sequence[Change], snapshot: Snapshot) -> Iterator[EventLine]:
    terminations = plan_terminations(changes, snapshot).values()
    for only_in_transaction, same in sorted(group_by(terminations, lambda item: item.only_in_transaction).items()):
        roles = tuple(sorted(item.role.name for item in same))
        subject = f"all sessions of {join_roles(roles)}"
        if only_in_transaction:
            subject = f"sessions of {join_roles(roles)} with an open transaction"
        yield EventLine(
            Action.TERMINATE, subject, _passive("terminated", plural=True), roles, lost=True, dangerous=True
        )


def _list_temporary_memberships(effects: Sequence[MembershipEffect]) -> Iterator[EventLine]:
    for effect in effects:
        if effect.temporary and effect.whole:
            member = effect.role
            group = effect.group
            subject = f"the temporary membership of {quote_role(member)} in {quote_role(group)}"
            line = EventLine(Action.DROP, subject, _passive("revoked"), (member,), "role", (group,), lost=True)
            yield replace(line, blocks=line.roles)  # The block already has an entry for the membership.


def _list_retirements(retirements: Sequence[RetirementEffect], snapshot: Snapshot) -> Iterator[EventLine]:
    if not retirements:
        return
    members = group_by(snapshot.memberships, lambda row: row.group)
    for database, same in group_by(retirements, lambda effect: effect.database).items():
        # A database is missing if an earlier attempt of this run has already committed its statements.
        source = snapshot.other_databases.get(database) if database else snapshot
        found = () if source is None else source.role_dependencies.dependencies
        dependencies = group_by(found, lambda dependency: dependency.role)
        for effect in same:
            own = dependencies.get(effect.role.oid, [])
            if effect.new_owner:
                yield _describe_reassignment(effect, own, database or snapshot.server.database)
            else:
                names = {snapshot.ref(row.member).name for row in members.get(effect.role.oid, ())}
                yield from _describe_drop_owned(effect, own, sorted(names))


def _list_shared_transfers(retirements: Sequence[RetirementEffect], snapshot: Snapshot) -> Iterator[EventLine]:
    """Yield one line for each role whose databases, tablespaces or subscriptions get a new owner."""
    transfers = {(effect.role.name, effect.new_owner, effect.shared) for effect in retirements if effect.shared}
    if not transfers:
        return
    index = index_members(snapshot, {})
    retired = {effect.role.oid for effect in retirements}
    for old, new, shared in sorted(transfers):
        objects = ", ".join(shared)
        owner = snapshot.role_oid(new) or 0
        members = sorted(snapshot.ref(oid).name for oid in find_inheriting(index, {owner}) - {owner, *retired})
        owners = f"from {quote_role(old)} to {quote_role(new)}"
        if members:
            owners += f" (members: {join_roles(members)})"
        predicate = Tenses(f"will change {owners}", f"changed {owners}")
        line = EventLine(Action.ALTER, f"{objects}: owner", predicate, (old, new, *members), dangerous=True)
        yield replace(line, entry=f"replaces {quote_role(old)} as the owner of {objects}", blocks=(new,))


def _describe_reassignment(effect: RetirementEffect, dependencies: Sequence[Dependency], database: str) -> EventLine:
    role = effect.role.name
    owner = effect.new_owner
    participle = f"reassigned to {quote_role(owner)}"
    if effect.database:
        owned = _name_objects(dependency for dependency in dependencies if dependency.is_reassigned)
        participle += f": {owned or 'none'}"
    subject = f"objects owned by {quote_role(role)}"
    risk = f" (any code that is attached to them can then run as {quote_role(owner)})" if effect.exposes_owner else ""
    predicate = _passive(participle + risk, plural=True)
    line = EventLine(Action.ALTER, subject, predicate, (role, owner), lost=True, database=effect.database)
    transfers = effect.exposes_owner or any(each.is_reassigned and each.database == database for each in dependencies)
    return replace(line, entry=f"its objects, {participle}", blocks=(role,), dangerous=transfers)


def _describe_drop_owned(
    effect: RetirementEffect, dependencies: Sequence[Dependency], members: Sequence[str]
) -> Iterator[EventLine]:
    role = quote_role(effect.role.name)
    roles = (effect.role.name,)
    database = effect.database
    if effect.objects:
        predicate = _passive(f"dropped: {', '.join(effect.objects)}", plural=True)
        yield EventLine(
            Action.DROP, f"objects owned by {role}", predicate, roles, lost=True, database=database, dangerous=True
        )
    if effect.policies:
        predicate = _passive(f"dropped: {', '.join(effect.policies)}", plural=True)
        subject = f"row security policies for {role}"
        yield EventLine(Action.DROP, subject, predicate, roles, lost=True, database=database, dangerous=True)

    participle = "revoked (DROP OWNED)"
    if database:
        # Effective access is compared only in the connected database.
        held = _name_objects(dependency for dependency in dependencies if dependency.deptype != OWNER)
        if held:
            participle += f": {held}"
        if held and members:
            participle += f"; this also affects its members {join_roles(members)}"
    predicate = _passive(participle, plural=True)
    line = EventLine(Action.ALTER, f"all privileges of {role}", predicate, roles, lost=True, database=database)
    yield _in_blocks(line, f"all privileges {participle}")


def _name_objects(dependencies: Iterable[Dependency]) -> str:
    labels = []
    for dependency in dependencies:
        for _address, label in dependency.describe():
            labels.append(label)
    return ", ".join(labels)
