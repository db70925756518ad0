# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List who can do what as lines on which a reviewer decides, for a spreadsheet and as JSON."""

from __future__ import annotations

import csv
import io
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import (
    Any,
    Callable,
    NamedTuple,
    Optional,
)
from zlib import crc32

from ...access.role_sets import RoleGraph, list_bits
from ...common.privileges import COVERS, KINDS, PUBLIC_OID, is_predefined, is_system_schema
from ...common.problems import escape_invisible, join_names
from ...explain.model import (
    BY_PUBLIC,
    DIRECT,
    EVERYTHING,
    GAINED,
    LOST,
    OWNER,
    OWNS,
    PREDEFINED,
    ROLE,
    SUPERUSER,
    TEMPORARY,
    UNDECLARED,
    Explanation,
)
from ...explain.overview import AccessOverview, MembershipOption
from ...model.changes import Change, RevokeDefault
from ...model.snapshot import Snapshot
from ...planner.checks.permissions.authority import Authority
from ...usage.report import UsageReport, format_usage
from ..grant_entries import MANIFEST_TYPES, order_privileges

#: Counts up when older files can no longer be read.
FORMAT = 1

#: The columns of the spreadsheet. The reviewer fills in ``decision`` and ``reviewer``.
COLUMNS = ("no", "who", "logins", "can", "on", "way", "rule", "use", "decision", "reviewer", "id")

_WAYS = {
    DIRECT: "granted",
    OWNER: "owner",
    BY_PUBLIC: "everybody (PUBLIC)",
    SUPERUSER: "superuser",
    PREDEFINED: "predefined role",
    ROLE: "member",
}

#: What the attributes of a role are about.
CLUSTER = "cluster"

_EVERYWHERE = {EVERYTHING: "everything", CLUSTER: "all databases"}

#: The type of what default privileges are on: later tables, for example. Its name is the role that creates them.
LATER = "later_"

#: A cell names so many objects and logins, and counts the others. The JSON file has all of them.
_MOST_NAMES = 10

_LETTERS = str.maketrans("0123456789", "ghijklmnop")

Item = dict[str, Any]


class _Key(NamedTuple):
    """What the objects of a line have in common, apart from the privileges."""

    role: str
    kind: str
    schema: str | None
    columns: tuple[str, ...]
    option: bool
    how: str
    because: str
    rule: str | None
    use: str


def list_review(
    survey: AccessOverview, usage: UsageReport | None, state: Snapshot, changes: Iterable[Change], *, planned: bool
) -> list[Item]:
    """Return who can do what, in as few lines as possible. What comes from a group is told once, at the group.

    ``state``: that of the database, which ``changes`` are still to change. ``planned``: it is the one before the plan,
    otherwise the one after it.
    """
    other = GAINED if planned else LOST
    reach = find_reach(state)
    found: dict[_Key, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    whole: dict[tuple[str, str | None], int] = {}
    for item in survey.privileges:
        answer = item.held
        if answer.plan == other or answer.kind == ROLE or is_predefined(answer.role):
            continue
        if answer.source == OWNER and answer.privilege != OWNS:
            continue
        names = [one.label for one in item.objects if not (answer.kind == "schema" and is_system_schema(one.name))]
        names = names if item.objects else ["*"]
        if item.whole:
            whole[answer.kind, answer.schema] = len(names)
        for name, use in _describe_use(state, usage, item, names).items():
            key = _Key(*answer[:3], item.columns, answer.grant_option, answer.source, answer.status, answer.entry, use)
            found[key][name].add(answer.privilege)
    items = [
        _describe(key, sorted(names), privileges, whole.get((key.kind, key.schema)), reach)
        for key, by_name in found.items()
        for privileges, names in _join(by_name).items()
    ]
    items += [*_list_attributes(state, survey.after), *_list_later(state, changes)]
    items += _list_members(edge for edge in survey.memberships if edge.plan != other)
    logins = _list_logins(state)
    items.sort(key=lambda item: (item["role"] != "PUBLIC", item["role"], item["object"]["type"] != ROLE))
    return [{"number": number, **item, "logins": logins.get(item["role"], [])} for number, item in enumerate(items, 1)]


def _describe_use(
    state: Snapshot, usage: UsageReport | None, item: Explanation, names: Sequence[str]
) -> Mapping[str, str]:
    answer = item.held
    role = state.role_oid(answer.role)
    if usage is None or role is None or answer.source != DIRECT or answer.kind not in KINDS:
        return dict.fromkeys(names, "")
    return usage.describe(role, answer.kind, answer.schema, names, answer.privilege)


def _join(by_name: Mapping[str, set[str]]) -> Mapping[frozenset[str], list[str]]:
    """Return the objects by their privileges."""
    found: dict[frozenset[str], list[str]] = defaultdict(list)
    for name, privileges in by_name.items():
        found[frozenset(privileges)].append(name)
    return found


#: Whether a role can use a schema, by their names. Without that, privileges on what is in it have no effect.
Reach = Callable[[str, Optional[str]], bool]


def find_reach(state: Snapshot) -> Reach:
    """Return what tells who can use which schema."""
    authority = Authority(state)
    return lambda role, schema: authority.can_use_schema(state.role_oid(role) or PUBLIC_OID, schema)


def _describe(key: _Key, names: list[str], privileges: Iterable[str], whole: int | None, reach: Reach) -> Item:
    type_ = MANIFEST_TYPES.get(key.kind, key.kind)
    known = key.kind in KINDS and set(privileges) <= set(KINDS[key.kind].privileges)
    place: Item = {"type": type_, **({"schema": key.schema} if key.schema is not None else {}), "name": names}
    return {
        "role": key.role,
        "privileges": list(order_privileges(privileges, type_)) if known else sorted(privileges),
        "object": place,
        **({"columns": list(key.columns)} if key.columns else {}),
        **({"with_grant_option": True} if key.option else {}),
        "all": len(names) == whole,
        "way": _WAYS.get(key.how, key.how),
        "because": key.because,
        "rule": key.rule,
        "usage": key.use,
        "effective": key.how not in (DIRECT, BY_PUBLIC) or reach(key.role, key.schema),
    }


def _make_item(role: str, privileges: list[str], place: Item, way: str, because: str, rule: str | None = None) -> Item:
    """Return a line about something that has no statistics."""
    return {
        "role": role,
        "privileges": privileges,
        "object": place,
        "all": False,
        "way": way,
        "because": because,
        "rule": rule,
        "usage": "",
        "effective": True,
    }


def _list_later(state: Snapshot, changes: Iterable[Change]) -> Iterator[Item]:
    """Return one line for each default privilege that an owner gives to another role."""
    taken = {
        (change.owner.oid, change.schema, change.kind, change.grantee.oid)
        for change in changes
        if isinstance(change, RevokeDefault)
    }
    for row in state.default_acls:
        found: dict[tuple[int, bool], set[str]] = defaultdict(set)
        for entry, option in row.acl.entries.items():
            if entry.grantee != row.owner:
                found[entry.grantee, bool(option)].add(entry.privilege)
        for (grantee, option), privileges in found.items():
            name = None if row.schema is None else state.schemas[row.schema].name
            schema = {} if name is None else {"schema": name}
            place = {"type": f"{LATER}{row.kind}", **schema, "name": [state.ref(row.owner).name]}
            because = UNDECLARED if (row.owner, name, row.kind, grantee) in taken else "default_privilege"
            held = list(order_privileges(privileges, MANIFEST_TYPES[row.kind]))
            item = _make_item(state.ref(grantee).name, held, place, "default privilege", because)
            yield {**item, "with_grant_option": True} if option else item


def _list_attributes(state: Snapshot, after: Snapshot) -> Iterator[Item]:
    """Return one line for each role that can do more than use a database. Superusers have a line of their own.

    ``after``: the state with the roles as the plan leaves them.
    """
    for role in state.roles.values():
        names = [name for name in ("createrole", "createdb", "replication", "bypassrls") if getattr(role, name)]
        if names and not (role.superuser or is_predefined(role.name)):
            stays = all(getattr(after.roles.get(role.oid), name, False) for name in names)
            place = {"type": CLUSTER, "name": ["*"]}
            because = "attribute" if stays else UNDECLARED
            yield _make_item(role.name, [name.upper() for name in names], place, "attribute", because)


def _list_members(edges: Iterable[MembershipOption]) -> Iterator[Item]:
    """Return one line for each membership."""
    found: dict[tuple[str, str], list[MembershipOption]] = defaultdict(list)
    for edge in edges:
        if not is_predefined(edge.member):
            found[edge.member, edge.group].append(edge)
    for (member, group), options in found.items():
        held, place = [edge.option for edge in options], {"type": ROLE, "name": [group]}
        because, rule = options[0].status, options[0].entry
        yield _make_item(member, held, place, _WAYS[ROLE], because, f"lent {rule}" if because == TEMPORARY else rule)


def _list_logins(state: Snapshot) -> Mapping[str, list[str]]:
    """Return the logins that have what a role has, apart from superusers."""
    roles = RoleGraph(state)
    found = {}
    for role in state.roles.values():
        members = roles.find_members(roles.bits[role.oid]) & roles.logins & ~roles.superusers[0]
        found[role.name] = [roles.names[number] for number in list_bits(members)]
    return found


def say_where(type_: str, schema: str | None, names: str) -> str:
    """Return what a line is about, for people."""
    kind = type_.replace("_", " ")
    if type_.startswith(LATER):
        return f"{kind}s of {names} in {f'schema {schema}' if schema else 'all schemas'}"
    return _EVERYWHERE.get(type_, f"{kind} {schema}.{names}" if schema else f"{kind} {names}")


def can_be_granted(item: Item) -> bool:
    """Return whether a line is about privileges that GRANT and REVOKE change."""
    return item["way"] in (_WAYS[DIRECT], _WAYS[BY_PUBLIC]) and item["object"]["type"] in COVERS


def write_table(items: Iterable[Item]) -> str:
    """Return the lines as CSV, which every spreadsheet opens."""
    stream = io.StringIO()
    writer = csv.writer(stream)
    writer.writerow(COLUMNS)
    for item in items:
        writer.writerow(map(_write_cell, _list_cells(item)))
    # The mark tells Excel that this is UTF-8.
    return "\ufeff" + stream.getvalue()


def write_loans(rows: Iterable[Sequence[str | None]]) -> str:
    """Return what was lent as CSV. ``rows``: see ``read_history``."""
    stream = io.StringIO()
    writer = csv.writer(stream)
    writer.writerow(
        ("group", "to", "from (UTC)", "until (UTC)", "taken back (UTC)", "reason", "asked by", "approved by")
    )
    for row in rows:
        writer.writerow([_write_cell(cell or "") for cell in row])
    return "\ufeff" + stream.getvalue()


def get_cells(item: Item, columns: Iterable[str]) -> list[str]:
    """Return some cells of a row, as the table has them."""
    cells = dict(zip(COLUMNS, map(_write_cell, _list_cells(item))))
    return [cells[name] for name in columns]


def _list_cells(item: Item) -> Iterator[str]:
    place = item["object"]
    count = len(place["name"])
    whole = item["all"] and count > _MOST_NAMES
    names = f"* ({count})" if whole else join_names(place["name"], most=_MOST_NAMES)
    columns = f" ({join_names(item['columns'], most=_MOST_NAMES)})" if item.get("columns") else ""
    yield str(item["number"])
    yield item["role"]
    yield join_names(item["logins"], most=_MOST_NAMES)
    yield ", ".join(item["privileges"]) + (" (can grant it)" if item.get("with_grant_option") else "")
    yield say_where(place["type"], place.get("schema"), names) + columns
    yield item["way"]
    yield item["rule"] or item["because"].replace("_", " ")
    yield format_usage(item["usage"]) if item["effective"] else "no effect without USAGE on the schema"
    yield from ("", "")
    # Only letters, because a spreadsheet takes 1e5 for a number.
    content = json.dumps(
        [item["role"], item["privileges"], place, item.get("columns"), item["way"], item.get("with_grant_option")]
    )
    yield f"{crc32(content.encode('utf-8', 'surrogatepass')):08x}".translate(_LETTERS)


def _write_cell(text: str) -> str:
    """Return a text that no spreadsheet takes for a formula, also if it splits the line at semicolons."""
    return re.sub(r"(^|[;,\t])([=+\-@\t\r])", r"\1'\2", escape_invisible(text))
