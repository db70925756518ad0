# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the changes of a plan that are not privileges: roles, settings, passwords, schemas and sessions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from ...access.authentication import AuthenticationChange
from ...common.display_names import join_roles, pluralize, quote_name, quote_role
from ...common.findings import Finding
from ...common.grouping import group_by, select
from ...common.timestamps import format_timestamp
from ...model.changes import (
    AlterRole,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateRole,
    CreateSchema,
    DropOwned,
    DropRole,
    ReassignOwned,
    RemoveMember,
    SetConfig,
    SetPassword,
    Value,
)
from ...model.dependencies import OWNER, Dependency
from ...model.settings import format_value
from ...model.snapshot import Snapshot
from ...model.terminations import plan_terminations
from .lines import Action, EventLine, Tenses

#: The beginning of a finding that makes an apply fail.
WOULD_FAIL = "An apply would fail:"


class _PropertyChange(NamedTuple):
    """A change to one property of a role: its name, a description of the change, and whether it is a loss."""

    name: str
    predicate: Tenses
    lost: bool = False


def list_events(changes: Sequence[Change], snapshot: Snapshot) -> list[EventLine]:
    """Return the lines for these changes. ``snapshot`` was taken before the plan."""
    return [
        *_list_created_and_dropped_roles(changes),
        *_list_role_properties(changes, snapshot),
        *_list_schemas(changes, snapshot),
        *_list_other_losses(changes, snapshot),
    ]


def _list_other_losses(changes: Sequence[Change], snapshot: Snapshot) -> list[EventLine]:
    """Return the lines about sessions, temporary memberships, and the objects of retired roles."""
    return [
        *_list_terminations(changes, snapshot),
        *_list_temporary_memberships(changes),
        *_list_retirements(changes, snapshot),
    ]


def list_remaining_sessions(roles: tuple[str, ...]) -> list[EventLine]:
    """Return the line for ``Plan.remaining_sessions``, if there are any."""
    if not roles:
        return []
    subject = f"sessions of {join_roles(roles)} that have outlasted revoked access"
    return [EventLine(Action.TERMINATE, subject, _passive("terminated", plural=True), roles, lost=True)]


def list_authentication_changes(moved: Mapping[str, AuthenticationChange]) -> list[EventLine]:
    """Return the lines about logins that ``pg_hba.conf`` will treat differently."""
    lines = []
    for change, names in group_by(sorted(moved), moved.__getitem__).items():
        rules = f"the pg_hba.conf rules for members of {join_roles(change.groups)}"
        predicate = Tenses(f"will no longer be subject to {rules}", f"ceased to be subject to {rules}")
        if change.joined:
            predicate = Tenses(f"will become subject to {rules}", f"became subject to {rules}")
        lines.append(EventLine(Action.ALTER, join_roles(names), predicate, tuple(names), "role", change.groups, True))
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
        lines.append(EventLine(action, label, Tenses(text, text), roles))
    return lines


def _passive(participle: str, *, plural: bool = False) -> Tenses:
    return Tenses(f"will be {participle}", f"{'were' if plural else 'was'} {participle}")


def _list_created_and_dropped_roles(changes: Sequence[Change]) -> Iterator[EventLine]:
    logins = []
    groups = []
    for change in select(changes, CreateRole):
        if change.attributes.get("login"):
            logins.append(change.role.name)
        else:
            groups.append(change.role.name)
    dropped = [change.role.name for change in select(changes, DropRole)]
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
    return EventLine(action, subject, predicate, roles, lost=action is Action.DROP)


def _list_role_properties(changes: Sequence[Change], snapshot: Snapshot) -> Iterator[EventLine]:
    roles: dict[_PropertyChange, set[str]] = defaultdict(set)
    for change in changes:
        if isinstance(change, (AlterRole, CommentRole, CreateRole, SetConfig, SetPassword)):
            for description in _describe_properties(change, snapshot):
                roles[description].add(change.role.name)
    for (name, predicate, lost), found in sorted(roles.items(), key=lambda item: (sorted(item[1]), item[0])):
        names = tuple(sorted(found))
        yield EventLine(Action.ALTER, f"{join_roles(names)}: {name}", predicate, names, lost=lost)


def _describe_properties(change: Change, snapshot: Snapshot) -> Iterator[_PropertyChange]:
    if isinstance(change, SetPassword) and change.clear:
        # Only a superuser can see whether there is one, and all logins must get the same plan.
        predicate = Tenses("will be removed, if there is one", "was removed, if there was one")
        yield _PropertyChange("password", predicate, lost=True)
    elif isinstance(change, SetPassword):
        yield _PropertyChange("password", _passive("set"))
    elif isinstance(change, CommentRole):
        yield _PropertyChange("comment", _passive("set" if change.comment else "removed"))
    elif isinstance(change, SetConfig):
        # The previous value is omitted, because it may be a secret that this run does not know.
        participle = "reset"
        if change.value is not None:
            participle = f"set to {_quote_value(format_value(change.name, change.value))}"
        yield _PropertyChange(name_setting(change), _passive(participle))
    elif isinstance(change, (AlterRole, CreateRole)):
        yield from _describe_attributes(change, snapshot)


def name_setting(change: SetConfig) -> str:
    """Return a phrase such as ``setting work_mem in database shop``."""
    name = f"setting {quote_name(change.name, 'parameter')}"
    if change.in_database is None:
        return name
    return f"{name} in database {quote_name(change.in_database)}"


def _describe_attributes(change: AlterRole | CreateRole, snapshot: Snapshot) -> Iterator[_PropertyChange]:
    """Describe the attributes that have a value. Those that are only granted or revoked are privilege lines."""
    for attribute in ("inherit", "connection_limit", "valid_until"):
        if attribute not in change.attributes:
            continue
        value = change.attributes[attribute]
        predicate = _passive(f"set to {_format_attribute(value)}")
        lost = False
        if isinstance(change, AlterRole):
            values = f"from {_format_attribute(change.before[attribute])} to {_format_attribute(value)}"
            predicate = Tenses(f"will change {values}", f"changed {values}")
            # The password stops working.
            lost = attribute == "valid_until" and isinstance(value, datetime) and value <= snapshot.server.clock
        yield _PropertyChange(attribute.upper().replace("_", " "), predicate, lost)


def _format_attribute(value: Value) -> str:
    if isinstance(value, datetime):
        return format_timestamp(value)
    return str(value).lower()


def _quote_value(value: str) -> str:
    return "'" + value.replace("'", "''") + "'"


def _list_schemas(changes: Sequence[Change], snapshot: Snapshot) -> Iterator[EventLine]:
    def describe_owner(change: CreateSchema) -> str:
        # Any other owner has a line about its owner privileges.
        if change.owner is None:
            return ""
        owner = snapshot.roles.get(change.owner.oid)
        if owner is None or not owner.superuser:
            return ""
        return f" with owner {quote_role(owner.name)}"

    for owner_phrase, created in sorted(group_by(select(changes, CreateSchema), describe_owner).items()):
        names = tuple(sorted(change.name for change in created))
        predicate = _passive(f"created{owner_phrase}", plural=len(names) > 1)
        yield EventLine(Action.CREATE, _name_schemas(names), predicate, kind="schema", objects=names)

    transfers = group_by(select(changes, AlterSchemaOwner), lambda change: (change.before.name, change.owner.name))
    for (old, new), same in sorted(transfers.items()):
        names = tuple(sorted(change.name for change in same))
        owners = f"from {quote_role(old)} to {quote_role(new)}"
        predicate = Tenses(f"will change {owners}", f"changed {owners}")
        yield EventLine(Action.ALTER, f"{_name_schemas(names)}: owner", predicate, (old, new), "schema", names)


def _name_schemas(names: Sequence[str]) -> str:
    noun = pluralize("schema", len(names))
    return f"{noun} {', '.join(quote_name(name) for name in names)}"


def _list_terminations(changes: Sequence[Change], snapshot: Snapshot) -> Iterator[EventLine]:
    terminations = plan_terminations(changes, snapshot.server.version).values()
    for only_in_transaction, same in sorted(group_by(terminations, lambda item: item.only_in_transaction).items()):
        roles = tuple(sorted(item.role.name for item in same))
        subject = f"all sessions of {join_roles(roles)}"
        if only_in_transaction:
            subject = f"sessions of {join_roles(roles)} with an open transaction"
        yield EventLine(Action.TERMINATE, subject, _passive("terminated", plural=True), roles, lost=True)


def _list_temporary_memberships(changes: Sequence[Change]) -> Iterator[EventLine]:
    for change in select(changes, RemoveMember):
        if change.temporary and not (change.option or change.replaced):
            member = change.member.name
            group = change.group.name
            subject = f"the temporary membership of {quote_role(member)} in {quote_role(group)}"
            yield EventLine(Action.DROP, subject, _passive("revoked"), (member,), "role", (group,), lost=True)


def _list_retirements(changes: Sequence[Change], snapshot: Snapshot) -> Iterator[EventLine]:
    retirements = [change for change in changes if isinstance(change, (DropOwned, ReassignOwned))]
    if not retirements:
        return
    members = group_by(snapshot.memberships, lambda row: row.group)
    for database, same in group_by(retirements, lambda change: change.database).items():
        # A database is missing if an earlier attempt of this run has already committed its statements.
        source = snapshot if database is None else snapshot.other_databases.get(database)
        found = () if source is None else source.role_dependencies.dependencies
        dependencies = group_by(found, lambda dependency: dependency.role)
        for change in same:
            own = dependencies.get(change.role.oid, [])
            if isinstance(change, ReassignOwned):
                yield _describe_reassignment(change, own)
            else:
                names = {snapshot.ref(row.member).name for row in members.get(change.role.oid, ())}
                yield from _describe_drop_owned(change, own, sorted(names))


def _describe_reassignment(change: ReassignOwned, dependencies: Sequence[Dependency]) -> EventLine:
    role = change.role.name
    owner = change.new_owner.name
    participle = f"reassigned to {quote_role(owner)}"
    if change.database is not None:
        owned = _name_objects(dependency for dependency in dependencies if dependency.is_reassigned)
        participle += f": {owned or 'none'}"
    subject = f"objects owned by {quote_role(role)}"
    predicate = _passive(participle, plural=True)
    return EventLine(Action.ALTER, subject, predicate, (role, owner), lost=True, database=change.database or "")


def _describe_drop_owned(
    change: DropOwned, dependencies: Sequence[Dependency], members: Sequence[str]
) -> Iterator[EventLine]:
    role = quote_role(change.role.name)
    roles = (change.role.name,)
    database = change.database or ""
    if change.destroyed_count:
        predicate = _passive(f"dropped: {', '.join(change.destroyed)}", plural=True)
        yield EventLine(Action.DROP, f"objects owned by {role}", predicate, roles, lost=True, database=database)
    if change.policies:
        predicate = _passive(f"dropped: {', '.join(change.policies)}", plural=True)
        subject = f"row security policies for {role}"
        yield EventLine(Action.DROP, subject, predicate, roles, lost=True, database=database)

    participle = "revoked (DROP OWNED)"
    if database:
        # Effective access is compared only in the connected database.
        held = _name_objects(dependency for dependency in dependencies if dependency.deptype != OWNER)
        if held:
            participle += f": {held}"
        if held and members:
            participle += f"; this also affects its members {join_roles(members)}"
    predicate = _passive(participle, plural=True)
    yield EventLine(Action.ALTER, f"all privileges of {role}", predicate, roles, lost=True, database=database)


def _name_objects(dependencies: Iterable[Dependency]) -> str:
    labels = []
    for dependency in dependencies:
        for _address, label in dependency.describe():
            labels.append(label)
    return ", ".join(labels)
