# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep the ends of lines with ``until``, so that access also ends if its line is deleted too early."""

from __future__ import annotations

import json
from itertools import product
from typing import Any, Callable, Dict, List, Mapping, Optional

from ..catalog.cluster import read_role_oids
from ..catalog.notes import fetch_notes
from ..catalog.quoting import compose, to_text
from ..catalog.state import State
from ..changes.ends import DELETED
from ..changes.people import NEVER, note_person
from ..changes.scope import fill_schema_patterns
from ..common.driver import Connection, sql
from ..common.failure import Failure
from ..common.privileges import PUBLIC, STORE_SCHEMA
from ..common.records import replace
from ..common.timestamps import INFINITY, instant
from ..db.commit import commit
from ..db.send import send
from ..db.transaction import begin, ending, read_only
from ..manifest.options import RunOptions
from ..manifest.policy import ATTRIBUTE_DEFAULTS, DesiredEdge, DesiredRole, Policy, Rule
from ..sql.notes import create_notes

TABLE = "line_end"

_UNNOTED = "the run cannot note which access ends, and who belongs to lists of people: {}"

_READ = f"SELECT line, (extract(epoch FROM until) * 1000000)::int8 FROM {STORE_SCHEMA}.{TABLE}"


def list_ends(policy: Policy, cluster: str, find_oid: Callable[[str], Optional[int]]) -> Dict[str, Optional[int]]:
    """Return what the lines of a manifest give, as JSON, and when it ends, or None. The later end counts.

    Roles are OIDs of this cluster, because a name can later belong to another role, or to another cluster. Each
    privilege stands alone, so that a line can change in part. ``cluster``: the system identifier.
    """
    found: Dict[str, Optional[int]] = {}

    def add(until: object, *line: object) -> None:
        if None not in line[1:3]:
            key = json.dumps([cluster, *line])
            end = until if isinstance(until, int) else None
            known = found.get(key, 0)
            found[key] = None if end is None or known is None else max(end, known)

    for role in policy.roles.values():
        if not role.external:
            add(role.until, "role", find_oid(role.name))
    for edge in policy.edges.values():
        add(edge.until, "member", find_oid(edge.group), find_oid(edge.member))
        if edge.group in policy.people and edge.member not in policy.roles:
            add(None, "role", find_oid(edge.member))
    for rule in policy.rules:
        for name, privilege, column in product(rule.roles, rule.privileges, rule.columns or (None,)):
            if rule.present:
                place = (rule.kinds, rule.schema, rule.name, column, rule.excepted)
                add(rule.until, "grant", 0 if name == PUBLIC else find_oid(name), privilege, *place)
    return found


def read_ends(connection: Connection) -> Mapping[str, int]:
    """Return what earlier runs have noted: one round trip."""
    return dict(fetch_notes(connection, TABLE, (_READ, ())))


def add_deleted_lines(policy: Policy, state: State) -> Policy:
    """Return the policy with what ended by lines that the manifest no longer has."""
    roles, edges, rules = dict(policy.roles), dict(policy.edges), list(policy.rules)
    known = list_ends(policy, state.server.system_identifier, state.role_oid)
    for line, until in state.line_ends.items():
        if line in known or until > (state.server.clock or 0):
            continue
        cluster, kind, oid, *values = json.loads(line)
        if cluster != state.server.system_identifier or (oid and oid not in state.roles):
            continue
        name = PUBLIC if oid == 0 else state.ref(oid).name
        if kind == "role":
            # All else stays as it is.
            attributes = {key: getattr(state.roles[oid], key) for key in ATTRIBUTE_DEFAULTS}
            expiry = attributes["valid_until"]
            if expiry != INFINITY and not (isinstance(expiry, int) and expiry > until):
                # Otherwise, another manifest has extended it.
                roles.setdefault(name, DesiredRole(name, DELETED, attributes=attributes, until=until, person=True))
        elif kind == "member":
            member = state.ref(values[0]).name
            edges.setdefault((name, member), DesiredEdge(name, member, DELETED, until=until))
        else:
            privilege, kinds, schema, target, column, excepted = values
            rule = Rule((name,), frozenset({privilege}), tuple(kinds), schema, target, DELETED, until=until)
            rules.append(replace(rule, columns=() if column is None else (column,), excepted=tuple(excepted)))
    return replace(policy, roles=roles, edges=edges, rules=tuple(rules))


def note_ends(connection: Connection, state: State, policy: Policy, options: RunOptions, *, unended: bool) -> None:
    """Note the ends of a manifest's lines, and who is in its lists of people. Forget what is over, unless something is
    left of it (``unended``). Nothing is sent if all is known.
    """
    if state.server.line_ends is False:
        login = state.ref(state.server.current_user).name
        options.warn(_UNNOTED.format(f"{STORE_SCHEMA}.{TABLE} belongs to another role, or is closed to {login}"))
        return
    now = state.server.clock or 0
    policy = fill_schema_patterns(policy, state)
    find_oid: Callable[[str], Optional[int]] = state.role_oid
    created = [name for name in {*policy.roles, *policy.named_roles} if find_oid(name) is None]
    if created:
        with read_only(connection, options):
            new = read_role_oids(connection, created)
            find_oid = lambda name: new.get(name, state.role_oid(name))  # noqa: E731
    lines = list_ends(policy, state.server.system_identifier, find_oid)
    members = {(row.group, row.member) for row in state.memberships}
    named = {find_oid(name) for name in policy.named_roles}

    def lasts(line: str, until: int) -> bool:
        _cluster, kind, oid, *_values = json.loads(line)
        # Only memberships can be left. And while other lines name a role, it would get its access back.
        return until > now or (unended and kind == "member") or (kind == "role" and oid in named)

    def is_there(line: str) -> bool:
        """A membership that is granted again later is another one."""
        _cluster, kind, *values = json.loads(line)
        return kind not in ("member", "person") or tuple(values) in members

    # What has no end any more is forgotten.
    wanted = {line: until for line, until in state.line_ends.items() if line not in lines and is_there(line)}
    wanted.update({line: until for line, until in lines.items() if until is not None})
    wanted = {line: until for line, until in wanted.items() if lasts(line, until)}
    if options.policy_options.mode != "ends_only":
        people = [(find_oid(group), find_oid(name)) for group, name in policy.edges if group in policy.people]
        wanted.update({note_person(state, group, oid): NEVER for group, oid in people if group and oid})
    new = {line: until for line, until in wanted.items() if state.line_ends.get(line) != until}
    over = sorted(state.line_ends.keys() - wanted.keys())
    if not (new or over):
        return
    statements: List[Any] = []
    if state.server.line_ends is None:
        columns = "line text PRIMARY KEY, until timestamptz NOT NULL"
        statements += create_notes({TABLE: columns}, schema=not state.passwords.table.schema)
    table = sql.Identifier(STORE_SCHEMA, TABLE)
    if over:
        statements.append(compose("DELETE FROM {} WHERE line = ANY({}::text[])", table, sql.Literal(over)))
    if new:
        insert = (
            "INSERT INTO {} SELECT r->>0, (r->>1)::timestamptz FROM json_array_elements({}::json) AS r"
            " ON CONFLICT (line) DO UPDATE SET until = excluded.until"
        )
        rows = json.dumps([[line, instant(until)] for line, until in new.items()])
        statements.append(compose(insert, table, sql.Literal(rows)))
    try:
        with ending(connection):
            begin(connection, replace(options, rehearse=False))
            send(connection, [to_text(statement) for statement in statements])
            commit(connection, options, changed=False)
    except Failure as failure:
        # The run is over.
        options.warn(_UNNOTED.format(failure.message))
