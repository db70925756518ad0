# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the changes of a plan that are not privileges: roles, settings, passwords, schemas and sessions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime

from ..catalog.hba_rules import AuthenticationChange
from ..common.grouping import group_by, select
from ..common.problems import Problem
from ..common.timestamps import format_timestamp
from ..model.changes import (
    AlterRole,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateRole,
    CreateSchema,
    DropOwned,
    DropRole,
    ReassignedCode,
    ReassignOwned,
    RemoveMember,
    SetConfig,
    SetPassword,
    Value,
)
from ..model.dependencies import OWNER, Dependency
from ..model.settings import format_value
from ..model.snapshot import Snapshot
from ..model.terminations import plan_terminations
from .lines import Action, EventLine, Tenses
from .names import join_roles, quote_name, quote_role

#: The beginning of a finding that makes an apply fail.
WOULD_FAIL = "An apply would fail:"


def list_events(changes: Sequence[Change], state: Snapshot) -> list[EventLine]:
    """Return the lines for these changes. ``state`` is the state before the plan."""
    return [
        *_list_created_and_dropped_roles(changes),
        *_list_role_properties(changes, state),
        *_list_schemas(changes, state),
        *list_other_losses(changes, state),
    ]


def list_other_losses(changes: Sequence[Change], state: Snapshot) -> list[EventLine]:
    """Return the lines about sessions, temporary memberships, and the objects of retired roles."""
    return [
        *_list_terminations(changes, state),
        *_list_temporary_memberships(changes),
        *_list_retirements(changes, state),
    ]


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


def list_findings(action: Action, label: str, problems: Iterable[Problem]) -> list[EventLine]:
    """Return one line for each distinct problem, beginning with ``label``."""
    lines = []
    for text, same in group_by(problems, lambda problem: problem.brief or problem.text).items():
        roles = tuple(sorted({role for problem in same for role in (problem.role, *problem.roles) if role}))
        lines.append(EventLine(action, label, Tenses(text, text), roles))
    return lines


def _passive(participle: str, *, plural: bool = False) -> Tenses:
    return Tenses(f"will be {participle}", f"{'were' if plural else 'was'} {participle}")


def _list_created_and_dropped_roles(changes: Sequence[Change]) -> Iterator[EventLine]:
    created = select(changes, CreateRole)
    logins = [change.role.name for change in created if change.attributes.get("login")]
    groups = [change.role.name for change in created if not change.attributes.get("login")]
    dropped = [change.role.name for change in select(changes, DropRole)]
    for action, noun, names, participle in (
        (Action.CREATE, "login", logins, "created"),
        (Action.CREATE, "role", groups, "created"),
        (Action.DROP, "role", dropped, "dropped"),
    ):
        if not names:
            continue
        roles = tuple(sorted(names))
        plural = len(roles) > 1
        subject = f"{noun}{'s' if plural else ''} {join_roles(roles)}"
        yield EventLine(action, subject, _passive(participle, plural=plural), roles, lost=action is Action.DROP)


def _list_role_properties(changes: Sequence[Change], state: Snapshot) -> Iterator[EventLine]:
    roles: dict[tuple[str, Tenses, bool], set[str]] = defaultdict(set)
    for change in changes:
        if isinstance(change, (AlterRole, CommentRole, CreateRole, SetConfig, SetPassword)):
            for description in _describe_properties(change, state):
                roles[description].add(change.role.name)
    for (name, predicate, lost), found in sorted(roles.items(), key=lambda item: (sorted(item[1]), item[0])):
        names = tuple(sorted(found))
        yield EventLine(Action.ALTER, f"{join_roles(names)}: {name}", predicate, names, lost=lost)


def _describe_properties(change: Change, state: Snapshot) -> Iterator[tuple[str, Tenses, bool]]:
    """Yield the name of each property that changes, what happens to it, and whether that is a loss."""
    if isinstance(change, SetPassword) and change.clear:
        # Only a superuser can see whether there is one, and all logins must get the same plan.
        yield "password", Tenses("will be removed, if there is one", "was removed, if there was one"), True
    elif isinstance(change, SetPassword):
        yield "password", _passive("set"), False
    elif isinstance(change, CommentRole):
        yield "comment", _passive("set" if change.comment else "removed"), False
    elif isinstance(change, SetConfig):
        # The previous value is omitted, because it may be a secret that this run does not know.
        participle = (
            "reset" if change.value is None else f"set to {_quote_value(format_value(change.name, change.value))}"
        )
        yield f"setting {quote_name(change.name, 'parameter')}", _passive(participle), False
    elif isinstance(change, (AlterRole, CreateRole)):
        yield from _describe_attributes(change, state)


def _describe_attributes(change: AlterRole | CreateRole, state: Snapshot) -> Iterator[tuple[str, Tenses, bool]]:
    """Describe the attributes that have a value. Those that are only granted or revoked are privilege lines."""
    for attribute in ("inherit", "connection_limit", "valid_until"):
        if attribute not in change.attributes:
            continue
        value = change.attributes[attribute]
        predicate = _passive(f"set to {_show_attribute(attribute, value)}")
        lost = False
        if isinstance(change, AlterRole):
            values = (
                f"from {_show_attribute(attribute, change.before[attribute])} to {_show_attribute(attribute, value)}"
            )
            predicate = Tenses(f"will change {values}", f"changed {values}")
            # The password stops working.
            lost = attribute == "valid_until" and isinstance(value, datetime) and value <= state.server.clock
        yield attribute.upper().replace("_", " "), predicate, lost


def _show_attribute(attribute: str, value: Value) -> str:
    return format_timestamp(value) if isinstance(value, datetime) else str(value).lower()


def _quote_value(value: str) -> str:
    return "'" + value.replace("'", "''") + "'"


def _list_schemas(changes: Sequence[Change], state: Snapshot) -> Iterator[EventLine]:
    def describe_owner(change: CreateSchema) -> str:
        # Any other owner has a line about its owner privileges.
        owner = None if change.owner is None else state.roles.get(change.owner.oid)
        return f" with owner {quote_role(owner.name)}" if owner is not None and owner.superuser else ""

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
    noun = "schemas" if len(names) > 1 else "schema"
    return f"{noun} {', '.join(quote_name(name) for name in names)}"


def _list_terminations(changes: Sequence[Change], state: Snapshot) -> Iterator[EventLine]:
    terminations = plan_terminations(changes, state.server.version).values()
    for only_in_transaction, same in sorted(group_by(terminations, lambda item: item.only_in_transaction).items()):
        roles = tuple(sorted(item.role.name for item in same))
        subject = f"all sessions of {join_roles(roles)}"
        if only_in_transaction:
            subject = f"sessions of {join_roles(roles)} with an open transaction"
        yield EventLine(Action.TERMINATE, subject, _passive("terminated", plural=True), roles, lost=True)


def _list_temporary_memberships(changes: Sequence[Change]) -> Iterator[EventLine]:
    for change in select(changes, RemoveMember):
        if change.temporary and not (change.option or change.replaced):
            member, group = change.member.name, change.group.name
            subject = f"the temporary membership of {quote_role(member)} in {quote_role(group)}"
            yield EventLine(Action.DROP, subject, _passive("revoked"), (member,), "role", (group,), lost=True)


def _list_retirements(changes: Sequence[Change], state: Snapshot) -> Iterator[EventLine]:
    retirements = [change for change in changes if isinstance(change, (DropOwned, ReassignOwned))]
    members = group_by(state.memberships if retirements else (), lambda row: row.group)
    for database, same in group_by(retirements, lambda change: change.database).items():
        # A database is missing if an earlier attempt of this run has already committed its statements.
        source = state if database is None else state.other_databases.get(database)
        found = () if source is None else source.role_dependencies.dependencies
        dependencies = group_by(found, lambda dependency: dependency.role)
        for change in same:
            own = dependencies.get(change.role.oid, [])
            if isinstance(change, ReassignOwned):
                yield _describe_reassignment(change, own)
            else:
                names = {state.ref(row.member).name for row in members.get(change.role.oid, ())}
                yield from _describe_drop_owned(change, own, sorted(names))


def _describe_reassignment(change: ReassignOwned, dependencies: Sequence[Dependency]) -> EventLine:
    role, owner = change.role.name, change.new_owner.name
    participle = f"reassigned to {quote_role(owner)}"
    if change.database is not None:
        owned = _name_objects(dependency for dependency in dependencies if dependency.is_reassigned)
        participle += f": {owned or 'none'}"
    if change.code:
        code = "; ".join(_name_code(item) for item in change.code)
        participle += f", including code that runs with the new owner's privileges: {code}"
    subject = f"objects owned by {quote_role(role)}"
    predicate = _passive(participle, plural=True)
    return EventLine(Action.ALTER, subject, predicate, (role, owner), lost=True, database=change.database or "")


def _name_code(code: ReassignedCode) -> str:
    users = f" (usable by {', '.join(code.users)})" if code.users else ""
    return f"{code.kind} {', '.join(code.names)}{users}"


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
        participle += f": {held}" if held else ""
        participle += f"; this also affects its members {join_roles(members)}" if held and members else ""
    predicate = _passive(participle, plural=True)
    yield EventLine(Action.ALTER, f"all privileges of {role}", predicate, roles, lost=True, database=database)


def _name_objects(dependencies: Iterable[Dependency]) -> str:
    labels = [label for dependency in dependencies for _address, label in dependency.describe()]
    return ", ".join(labels)
