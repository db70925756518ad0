# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a plan's changes to the state store, for the result, the diff and the plan summary."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from ..analysis.impact.lines import Action, EventLine, Tenses
from ..common.display_names import join_roles, quote_name, quote_role
from ..common.durations import format_duration
from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC, STORE_SCHEMA, sort_privileges
from ..common.timestamps import EPOCH, format_timestamp
from ..model.policy import TemporaryAccessPolicy
from ..model.records import MEMBERSHIP, ROLE, Subject
from ..model.state_changes import (
    AddDirectoryUser,
    AdoptPassword,
    CloseExpiry,
    CloseTemporaryAccess,
    CreateStore,
    DeleteFingerprint,
    OpenTemporaryAccess,
    ReleasePassword,
    RemoveDirectoryUser,
    SetExpiry,
    SetFingerprint,
    SetStateReader,
    SetTemporaryAccessPolicy,
    ShortenTemporaryAccess,
    StateChange,
)

#: The wording of each verb in the plan summary, before and after an apply.
_TENSES = {
    "adopt": Tenses("will adopt", "adopted"),
    "allow": Tenses("will allow", "allowed"),
    "close": Tenses("will close", "closed"),
    "convert": Tenses("will convert", "converted"),
    "create": Tenses("will create", "created"),
    "delete": Tenses("will delete", "deleted"),
    "disallow": Tenses("will disallow", "disallowed"),
    "expire": Tenses("will set an expiry on", "set an expiry on"),
    "extend": Tenses("will extend", "extended"),
    "grant": Tenses("will grant", "granted"),
    "make": Tenses("will make", "made"),
    "record": Tenses("will record", "recorded"),
    "release": Tenses("will release", "released"),
    "renew": Tenses("will renew", "renewed"),
    "revoke": Tenses("will revoke", "revoked"),
    "shorten": Tenses("will shorten", "shortened"),
}

#: The same for an expiry in a role's block.
_EXPIRY_ENTRIES = {"expire": "expires", "extend": "is extended", "make": "becomes", "shorten": "is shortened"}

#: The number of objects by kind and schema.
_Totals = Mapping[tuple[str, str], int]


class _Description(NamedTuple):
    """A description of one or more state changes.

    Attributes:
        table: The state table that is written.
        roles: The roles concerned.
        verb: A key of ``_TENSES``.
        rest: The rest of the sentence.
        entry: The wording for the block of each role, if the change affects its password or how long it has access.
    """

    table: str
    roles: Sequence[str]
    verb: str
    rest: str
    entry: str = ""

    @property
    def text(self) -> str:
        return f"{self.verb} {self.rest}"


def list_state_changes(changes: Sequence[StateChange]) -> list[dict[str, object]]:
    """Return the items of ``state_changes``: the ``table`` that is written, the ``roles`` concerned and a ``text``."""
    items: list[dict[str, object]] = []
    for description in _describe_all(changes):
        roles = ["PUBLIC" if role == PUBLIC else role for role in description.roles]
        items.append({"table": description.table, "roles": roles, "text": description.text})
    return items


def describe_state_changes(changes: Sequence[StateChange]) -> list[str]:
    """Return only the ``text`` of each item of ``list_state_changes``."""
    return [description.text for description in _describe_all(changes)]


def list_state_lines(changes: Sequence[StateChange]) -> list[EventLine]:
    """Return the state changes as lines of the plan summary."""
    lines = []
    for description in _describe_all(changes):
        planned, applied = _TENSES[description.verb]
        predicate = Tenses(f"{planned} {description.rest}", f"{applied} {description.rest}")
        roles = tuple(description.roles)
        blocks = roles if description.entry else ()
        lines.append(EventLine(Action.RECORD, "the run", predicate, roles, entry=description.entry, blocks=blocks))
    return lines


def _describe_all(changes: Sequence[StateChange]) -> Iterator[_Description]:
    yield from map(_describe_creation, select(changes, CreateStore))
    yield from map(_describe_reader, select(changes, SetStateReader))
    yield from _describe_new_expiries(select(changes, SetExpiry))
    yield from _describe_closed_expiries(select(changes, CloseExpiry))
    yield from map(_describe_policy_change, select(changes, SetTemporaryAccessPolicy))
    yield from map(_describe_temporary_grant, select(changes, OpenTemporaryAccess))
    for change in changes:
        if isinstance(change, (ShortenTemporaryAccess, CloseTemporaryAccess)):
            yield _describe_temporary_update(change)
    yield from _describe_directory_users(changes)
    yield from _describe_managed_passwords(changes)
    yield from _describe_fingerprints("record", select(changes, SetFingerprint))
    yield from _describe_fingerprints("delete", select(changes, DeleteFingerprint))


def _describe_creation(change: CreateStore) -> _Description:
    text = f"the state store: schema {STORE_SCHEMA} in database {change.database}"
    if change.publications:
        text += f", published by {', '.join(change.publications)}"
    return _Description("schema_version", [], "create", text)


def _describe_reader(change: SetStateReader) -> _Description:
    role = quote_role(change.role)
    if change.granted:
        text = f"SELECT on the state store, except on password fingerprints, to {role}"
        return _Description("schema_version", [change.role], "grant", text)
    return _Description("schema_version", [change.role], "revoke", f"SELECT on the state store from {role}")


def _describe_managed_passwords(changes: Sequence[StateChange]) -> Iterator[_Description]:
    adopted = select(changes, AdoptPassword)
    new = [change.role for change in adopted if change.created]
    existing = [change.role for change in adopted if not change.created]
    released = [change.role for change in select(changes, ReleasePassword)]
    for roles, verb, entry in (
        (new, "adopt", "managed password"),
        (existing, "adopt", "its password is replaced by a managed password"),
        (released, "release", "its password is no longer managed"),
    ):
        if roles:
            yield _Description("managed_password", roles, verb, f"the password of {join_roles(roles)}", entry)


def _describe_fingerprints(verb: str, changes: Sequence[SetFingerprint | DeleteFingerprint]) -> Iterator[_Description]:
    roles = [change.role for change in changes]
    if roles:
        yield _Description("password_fingerprint", roles, verb, f"the password fingerprint of {join_roles(roles)}")


def _describe_new_expiries(changes: Sequence[SetExpiry]) -> Iterator[_Description]:
    totals = {}
    subjects_by_wording: dict[tuple[str, str], list[Subject]] = defaultdict(list)
    for change in changes:
        totals[change.subject.kind, change.subject.schema] = change.objects_in_schema
        verb, ending = _word_expiry_change(change)
        if change.implied:
            ending += ", unless it is still needed"
        if change.spared_children:
            names = [".".join(map(quote_name, child)) for child in sorted(change.spared_children)]
            ending += f", except on {', '.join(names)}"
        subjects_by_wording[verb, ending].append(change.subject)

    for (verb, ending), subjects in sorted(subjects_by_wording.items()):
        for roles, access in _describe_subjects(subjects, totals):
            entry = f"{access} {_EXPIRY_ENTRIES[verb]} {ending}"
            yield _Description("entry_expiry", roles, verb, f"{_add_roles(access, roles)} {ending}", entry)


def _word_expiry_change(change: SetExpiry) -> tuple[str, str]:
    """Return the verb that precedes the description of the access, and the words that follow it."""
    if change.until is None:
        return "make", f"permanent (was until {format_timestamp(change.before or EPOCH)})"
    if change.before is None or change.before == change.until:
        return "expire", f"at {format_timestamp(change.until)}"
    period = f"from {format_timestamp(change.before)} to {format_timestamp(change.until)}"
    if change.shortens:
        return "shorten", period
    return "extend", period


def _describe_closed_expiries(changes: Sequence[CloseExpiry]) -> Iterator[_Description]:
    groups = group_by(changes, lambda change: (change.record.until, change.record.orphaned))
    for (until, orphaned), group in sorted(groups.items()):
        remark = f"expired {format_timestamp(until)}"
        if orphaned:
            remark += "; a role no longer exists under that name"
        subjects = [change.record.subject for change in group]
        for roles, access in _describe_subjects(subjects, totals={}):
            yield _Description("entry_expiry", roles, "close", f"the record of {_add_roles(access, roles)} ({remark})")


def _describe_subjects(subjects: Iterable[Subject], totals: _Totals) -> Iterator[tuple[list[str], str]]:
    """Merge subjects by object, then by privilege and then by role, and yield each phrase with its roles.

    Objects that make up an entire schema according to ``totals`` are counted instead of named.
    """
    names_by_subject: dict[Subject, set[str]] = defaultdict(set)
    for subject in subjects:
        names_by_subject[subject._replace(name="")].add(subject.name)

    privileges_by_access: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for subject, names in sorted(names_by_subject.items()):
        objects = _describe_objects(subject, sorted(names), totals)
        privileges_by_access[subject.kind, objects, subject.role].append(subject.privilege)

    roles_by_phrase: dict[str, list[str]] = defaultdict(list)
    for (kind, objects, role), privileges in privileges_by_access.items():
        roles_by_phrase[_describe_access(kind, objects, privileges)].append(role)

    for phrase, roles in roles_by_phrase.items():
        yield roles, phrase


def _add_roles(access: str, roles: Sequence[str]) -> str:
    return f"role {join_roles(roles)}" if access == ROLE else f"{access} for {join_roles(roles)}"


def _describe_access(kind: str, objects: str, privileges: Iterable[str]) -> str:
    if kind == ROLE:
        return ROLE
    if kind == MEMBERSHIP:
        return f"membership in {objects}"
    return f"{', '.join(sort_privileges(frozenset(privileges), kind))} on {objects}"


def _describe_objects(subject: Subject, names: list[str], totals: _Totals) -> str:
    if not subject.is_privilege:
        return join_roles(names)
    noun = subject.kind.replace("_", " ")
    if subject.future:
        creators = "" if "" in names else f" of {join_roles(names)}"
        return f"future {noun}s{creators}" + (f" in {quote_name(subject.schema)}" if subject.schema else "")
    prefix = f"{quote_name(subject.schema)}." if subject.schema else ""
    qualified = [prefix + quote_name(name, subject.kind) for name in names]
    if len(names) == 1:
        objects = f"{noun} {qualified[0]}"
    elif totals.get((subject.kind, subject.schema)) == len(names):
        objects = f"all {len(names)} {noun}s in {quote_name(subject.schema)}"
    else:
        objects = f"{noun}s {', '.join(qualified)}"
    if subject.column:
        return f"column {quote_name(subject.column)} of {objects}"
    return objects


def _describe_policy_change(change: SetTemporaryAccessPolicy) -> _Description:
    verb = "disallow"
    text = f"temporary membership in {quote_role(change.group)}"
    roles: set[str] = set()
    if change.policy is not None:
        verb = "allow"
        text += f" for {_describe_policy(change.policy)}"
        roles.update(change.policy.eligible)
    if change.before is not None:
        text += f" (was {_describe_policy(change.before)})"
        roles.update(change.before.eligible)
    return _Description("temporary_access_policy", sorted(roles), verb, text)


def _describe_policy(policy: TemporaryAccessPolicy) -> str:
    members = "its members" if len(policy.eligible) == 1 else "their members"
    return f"{join_roles(policy.eligible)} and {members}, for up to {format_duration(policy.max_duration)}"


def _name_temporary_membership(group: str, member: str) -> str:
    return f"temporary membership in {quote_role(group)} for {quote_role(member)}"


def _describe_temporary_grant(change: OpenTemporaryAccess) -> _Description:
    membership = _name_temporary_membership(change.group, change.member)
    expiry = f"{format_timestamp(change.until)} ({change.reason})"
    entry = f"membership in {quote_role(change.group)} {'is renewed until' if change.renews else 'expires at'} {expiry}"
    if change.renews:
        return _Description("temporary_access", [change.member], "renew", f"{membership} until {expiry}", entry)
    return _Description("temporary_access", [change.member], "expire", f"{membership} at {expiry}", entry)


def _describe_temporary_update(change: ShortenTemporaryAccess | CloseTemporaryAccess) -> _Description:
    record = change.record
    membership = _name_temporary_membership(record.group, record.member)
    if isinstance(change, ShortenTemporaryAccess):
        verb = "shorten"
        text = f"{membership} from {format_timestamp(record.until)} to {format_timestamp(change.until)}"
    elif change.declared:
        verb = "convert"
        text = f"{membership} to a declared membership, which no longer expires at {format_timestamp(record.until)}"
    else:
        verb = "close"
        text = f"the record of {membership}"
    return _Description("temporary_access", [record.member], verb, text)


def _describe_directory_users(changes: Sequence[StateChange]) -> Iterator[_Description]:
    users_by_phrase: dict[tuple[str, str], list[str]] = defaultdict(list)
    for added in select(changes, AddDirectoryUser):
        users_by_phrase["record", f"directory users in {quote_role(added.group)}"].append(added.member)
    for removed in select(changes, RemoveDirectoryUser):
        group, member = quote_role(removed.record.group), removed.record.member
        if removed.disabled:
            users_by_phrase["record", f"directory users as removed from {group}"].append(member)
        else:
            users_by_phrase["delete", f"the records of directory users in {group}"].append(member)
    for (verb, phrase), users in users_by_phrase.items():
        yield _Description("directory_user", users, verb, f"{phrase}: {join_roles(users)}")
