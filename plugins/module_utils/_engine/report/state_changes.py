# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a plan's changes to the state store."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC, STORE_SCHEMA, sort_privileges
from ..common.problems import join_names
from ..common.timestamps import instant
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

#: The table, the roles and the text of one item.
_Item = tuple[str, Sequence[str], str]


def list_state_changes(changes: Sequence[StateChange]) -> list[dict[str, object]]:
    """Return the items of ``state_changes``: the ``table`` that is written, the ``roles`` concerned and a ``text``."""
    return [{"table": table, "roles": list(roles), "text": text} for table, roles, text in _describe(changes)]


def describe_state_changes(changes: Sequence[StateChange]) -> list[str]:
    """Return only the texts of ``list_state_changes``."""
    return [text for _table, _roles, text in _describe(changes)]


def _describe(changes: Sequence[StateChange]) -> Iterator[_Item]:
    for creation in select(changes, CreateStore):
        text = f"create the state store: schema {STORE_SCHEMA} in database {creation.database}"
        if creation.publications:
            text += f", published by {', '.join(creation.publications)}"
        yield "schema_version", [], text
    yield from _describe_expiries(changes)
    yield from _describe_temporary_access(changes)
    yield from _describe_directory_users(changes)
    for verb, roles in (
        ("record", [change.role for change in select(changes, SetFingerprint)]),
        ("delete", [change.role for change in select(changes, DeleteFingerprint)]),
    ):
        if roles:
            yield "password_fingerprint", roles, f"{verb} the password fingerprint of {', '.join(roles)}"
    for usage in select(changes, RecordUsage):
        yield "privilege_usage", [], f"record a usage snapshot (tracked since {instant(usage.snapshot.since)[:16]} UTC)"


def _describe_expiries(changes: Sequence[StateChange]) -> Iterator[_Item]:
    expiries = select(changes, SetExpiry)
    totals = {(change.subject.kind, change.subject.schema): change.objects_in_schema for change in expiries}
    for template, same in sorted(group_by(expiries, _choose_template).items()):
        for roles, access in _describe_subjects([change.subject for change in same], totals):
            yield "entry_expiry", roles, template.format(access)

    closed = [change.record for change in select(changes, CloseExpiry)]
    for (until, orphaned), records in sorted(group_by(closed, lambda record: (record.until, record.orphaned)).items()):
        note = "; a role no longer exists under that name" if orphaned else ""
        for roles, access in _describe_subjects([record.subject for record in records], None):
            yield "entry_expiry", roles, f"close the record of {access} (expired {instant(until)}{note})"


def _choose_template(change: SetExpiry) -> str:
    if change.until is None:
        return f"make {{}} permanent (was until {instant(change.before or 0)})"
    if change.before is None or change.before == change.until:
        return f"expire {{}} at {instant(change.until)}"
    verb = "shorten" if change.shortens else "extend"
    return f"{verb} {{}} from {instant(change.before)} to {instant(change.until)}"


def _describe_subjects(
    subjects: Iterable[Subject], totals: dict[tuple[str, str], int] | None
) -> Iterator[tuple[list[str], str]]:
    """Merge subjects into phrases, each with its roles.

    ``totals`` has the number of objects by type and schema. Without it, long lists of objects are only counted.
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
        holders[prefix].append("PUBLIC" if role == PUBLIC else role)
    for prefix, roles in holders.items():
        yield roles, f"{prefix} {', '.join(roles)}"


def _describe_objects(subject: Subject, names: list[str], totals: dict[tuple[str, str], int] | None) -> str:
    if not subject.is_privilege:
        return ", ".join(names)
    kind = subject.kind.replace("_", " ")
    if subject.schema:
        names = [f"{subject.schema}.{name}" for name in names]
    if len(names) == 1:
        objects = f"{kind} {names[0]}"
    elif totals is None:
        objects = f"{kind}s {join_names(names)}"
    elif totals[subject.kind, subject.schema] == len(names):
        objects = f"all {len(names)} {kind}s in {subject.schema}"
    else:
        objects = f"{kind}s {', '.join(names)}"
    if subject.column:
        return f"column {subject.column} of {objects}"
    return objects


def _describe_temporary_access(changes: Sequence[StateChange]) -> Iterator[_Item]:
    for grant in select(changes, OpenTemporaryAccess):
        text = f"expire temporary membership in {grant.group} for {grant.member} at {instant(grant.until)}"
        yield "temporary_access", [grant.member], f"{text} ({grant.reason})"
    for change in changes:
        if not isinstance(change, (ShortenTemporaryAccess, CloseTemporaryAccess)):
            continue
        record = change.record
        access = f"temporary membership in {record.group} for {record.member}"
        if isinstance(change, ShortenTemporaryAccess):
            text = f"shorten {access} from {instant(record.until)} to {instant(change.until)}"
        elif change.declared:
            text = f"convert {access} to a declared membership, which no longer expires at {instant(record.until)}"
        else:
            text = f"close the record of {access}"
        yield "temporary_access", [record.member], text


def _describe_directory_users(changes: Sequence[StateChange]) -> Iterator[_Item]:
    members: dict[str, list[str]] = defaultdict(list)
    for added in select(changes, AddDirectoryUser):
        members[f"record directory users in {added.group}"].append(added.member)
    for removed in select(changes, RemoveDirectoryUser):
        members[f"record directory users as removed from {removed.record.group}"].append(removed.record.member)
    for action, names in members.items():
        yield "directory_user", names, f"{action}: {', '.join(names)}"
