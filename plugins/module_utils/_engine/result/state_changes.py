# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a plan's changes to the state store."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC, STORE_SCHEMA, sort_privileges
from ..common.timestamps import EPOCH, format_timestamp, from_microseconds
from ..model.records import MEMBERSHIP, ROLE, Subject
from ..model.state_changes import (
    AddDirectoryUser,
    CloseExpiry,
    CloseTemporaryAccess,
    CreateStore,
    DeleteFingerprint,
    OpenTemporaryAccess,
    RecordUsage,
    RemoveDirectoryUser,
    SetExpiry,
    SetFingerprint,
    ShortenTemporaryAccess,
    StateChange,
)
from ..summary.lines import Action, EventLine, Tenses
from ..summary.names import join_roles, quote_name, quote_role

_PAST_TENSE = {
    "close": "closed",
    "convert": "converted",
    "create": "created",
    "delete": "deleted",
    "expire": "set an expiry on",
    "extend": "extended",
    "make": "made",
    "record": "recorded",
    "shorten": "shortened",
}


class _Item(NamedTuple):
    """One state change: the table that is written, the roles concerned, and a verb with the rest of its sentence."""

    table: str
    roles: Sequence[str]
    verb: str
    rest: str

    @property
    def text(self) -> str:
        return f"{self.verb} {self.rest}"


def list_state_changes(changes: Sequence[StateChange]) -> list[dict[str, object]]:
    """Return the items of ``state_changes``: the ``table`` that is written, the ``roles`` concerned and a ``text``."""
    return [{"table": item.table, "roles": list(item.roles), "text": item.text} for item in _describe(changes)]


def describe_state_changes(changes: Sequence[StateChange]) -> list[str]:
    """Return only the texts of ``list_state_changes``."""
    return [item.text for item in _describe(changes)]


def list_state_lines(changes: Sequence[StateChange]) -> list[EventLine]:
    """Return the state changes as lines of the summary."""
    lines = []
    for item in _describe(changes):
        verb = "set an expiry on" if item.verb == "expire" else item.verb
        predicate = Tenses(f"will {verb} {item.rest}", f"{_PAST_TENSE[item.verb]} {item.rest}")
        roles = tuple(PUBLIC if role == "PUBLIC" else role for role in item.roles)
        lines.append(EventLine(Action.RECORD, "the run", predicate, roles))
    return lines


def _describe(changes: Sequence[StateChange]) -> Iterator[_Item]:
    for creation in select(changes, CreateStore):
        text = f"the state store: schema {STORE_SCHEMA} in database {creation.database}"
        if creation.publications:
            text += f", published by {', '.join(creation.publications)}"
        yield _Item("schema_version", [], "create", text)
    yield from _describe_expiries(changes)
    yield from _describe_temporary_access(changes)
    yield from _describe_directory_users(changes)
    for verb, roles in (
        ("record", [change.role for change in select(changes, SetFingerprint)]),
        ("delete", [change.role for change in select(changes, DeleteFingerprint)]),
    ):
        if roles:
            yield _Item("password_fingerprint", roles, verb, f"the password fingerprint of {join_roles(roles)}")
    for usage in select(changes, RecordUsage):
        since = format_timestamp(from_microseconds(usage.snapshot.since))[:16]
        yield _Item("privilege_usage", [], "record", f"a usage snapshot (tracked since {since} UTC)")


def _describe_expiries(changes: Sequence[StateChange]) -> Iterator[_Item]:
    expiries = select(changes, SetExpiry)
    totals = {(change.subject.kind, change.subject.schema): change.objects_in_schema for change in expiries}
    for (verb, template), same in sorted(group_by(expiries, _choose_template).items()):
        for roles, access in _describe_subjects([change.subject for change in same], totals):
            yield _Item("entry_expiry", roles, verb, template.format(access))

    closed = [change.record for change in select(changes, CloseExpiry)]
    for (until, orphaned), records in sorted(group_by(closed, lambda record: (record.until, record.orphaned)).items()):
        note = "; a role no longer exists under that name" if orphaned else ""
        for roles, access in _describe_subjects([record.subject for record in records], None):
            yield _Item(
                "entry_expiry", roles, "close", f"the record of {access} (expired {format_timestamp(until)}{note})"
            )


def _choose_template(change: SetExpiry) -> tuple[str, str]:
    if change.until is None:
        return "make", f"{{}} permanent (was until {format_timestamp(change.before or EPOCH)})"
    if change.before is None or change.before == change.until:
        return "expire", f"{{}} at {format_timestamp(change.until)}"
    verb = "shorten" if change.shortens else "extend"
    return verb, f"{{}} from {format_timestamp(change.before)} to {format_timestamp(change.until)}"


def _describe_subjects(
    subjects: Iterable[Subject], totals: dict[tuple[str, str], int] | None
) -> Iterator[tuple[list[str], str]]:
    """Merge subjects into phrases, each with its roles.

    ``totals`` has the number of objects by type and schema. Without it, every object is named.
    """
    names: dict[Subject, set[str]] = defaultdict(set)
    for subject in subjects:
        names[subject._replace(name="")].add(subject.name)

    privileges: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for subject, found in sorted(names.items()):
        objects = _describe_objects(subject, sorted(found), totals)
        privileges[subject.kind, objects, subject.role].append(subject.privilege)

    holders: dict[str, list[str]] = defaultdict(list)
    for (kind, objects, role), held in privileges.items():
        if kind == ROLE:
            prefix = "role"
        elif kind == MEMBERSHIP:
            prefix = f"membership in {objects} for"
        else:
            prefix = f"{', '.join(sort_privileges(frozenset(held), kind))} on {objects} for"
        holders[prefix].append(role)
    for prefix, roles in holders.items():
        yield ["PUBLIC" if role == PUBLIC else role for role in roles], f"{prefix} {join_roles(roles)}"


def _describe_objects(subject: Subject, names: list[str], totals: dict[tuple[str, str], int] | None) -> str:
    if not subject.is_privilege:
        return join_roles(names)
    kind = subject.kind.replace("_", " ")
    names = [quote_name(name, subject.kind) for name in names]
    if subject.schema:
        names = [f"{quote_name(subject.schema)}.{name}" for name in names]
    if len(names) == 1:
        objects = f"{kind} {names[0]}"
    elif totals is not None and totals[subject.kind, subject.schema] == len(names):
        objects = f"all {len(names)} {kind}s in {quote_name(subject.schema)}"
    else:
        objects = f"{kind}s {', '.join(names)}"
    if subject.column:
        return f"column {quote_name(subject.column)} of {objects}"
    return objects


def _describe_temporary_access(changes: Sequence[StateChange]) -> Iterator[_Item]:
    for grant in select(changes, OpenTemporaryAccess):
        group, member = quote_role(grant.group), quote_role(grant.member)
        text = f"temporary membership in {group} for {member} at {format_timestamp(grant.until)}"
        yield _Item("temporary_access", [grant.member], "expire", f"{text} ({grant.reason})")
    for change in changes:
        if not isinstance(change, (ShortenTemporaryAccess, CloseTemporaryAccess)):
            continue
        record = change.record
        access = f"temporary membership in {quote_role(record.group)} for {quote_role(record.member)}"
        if isinstance(change, ShortenTemporaryAccess):
            verb, text = (
                "shorten",
                f"{access} from {format_timestamp(record.until)} to {format_timestamp(change.until)}",
            )
        elif change.declared:
            verb = "convert"
            text = f"{access} to a declared membership, which no longer expires at {format_timestamp(record.until)}"
        else:
            verb, text = "close", f"the record of {access}"
        yield _Item("temporary_access", [record.member], verb, text)


def _describe_directory_users(changes: Sequence[StateChange]) -> Iterator[_Item]:
    members: dict[str, list[str]] = defaultdict(list)
    for added in select(changes, AddDirectoryUser):
        members[f"directory users in {quote_role(added.group)}"].append(added.member)
    for removed in select(changes, RemoveDirectoryUser):
        members[f"directory users as removed from {quote_role(removed.record.group)}"].append(removed.record.member)
    for action, names in members.items():
        yield _Item("directory_user", names, "record", f"{action}: {join_roles(names)}")
