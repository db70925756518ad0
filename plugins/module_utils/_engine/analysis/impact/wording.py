# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format plan lines as sentences."""

from __future__ import annotations

import re
from collections.abc import Sequence

from ...access.changes import (
    ADMIN,
    BY_NAME,
    CONNECTION_LIMIT,
    INDIRECT,
    MEMBER,
    ONLY_COLUMNS,
    ROW_VISIBILITY,
    SET_ROLE,
    WITHOUT_SET_ROLE,
)
from ...access.grants import OWNS
from ...access.role_sets import AFTER_SELF_GRANT, AFTER_SET_ROLE
from ...common.display_names import pluralize, quote_name, quote_role
from ...common.grouping import group_by
from ...common.privileges import KINDS
from .lines import ATTRIBUTE, MEMBERSHIP, Action, Cause, EventLine, PlanLine, PrivilegeLine, SchemaObjects, Tenses
from .statements import INHERIT

#: The minimum number of schemas with the same changes that are folded. Fewer have every name spelled out.
FEWEST_TENANTS = 10

#: Up to this many objects are named even if they are all that a schema has.
_FEW_OBJECTS = 5

#: The minimum length of a run of consecutively numbered schemas that is written as a range.
_SHORTEST_RANGE = 10

_NUMBERED = re.compile(r"([\w$@-]*?)([0-9]+)")

_VERBS = {
    Action.LOSE: Tenses("will lose", "lost"),
    Action.GAIN: Tenses("will gain", "gained"),
    Action.GRANT: Tenses("will be granted", "was granted"),
    Action.REVOKE: Tenses("will be revoked from", "was revoked from"),
    Action.HOLD: Tenses("will hold", "held"),
}

_MEMBERSHIP_PHRASES = {
    MEMBER: "membership in",
    ADMIN: "ADMIN OPTION on",
    INHERIT: "the INHERIT option on",
    SET_ROLE: "the SET option on",
}


def describe(line: PlanLine, *, applied: bool = False) -> str:
    """Return a line as a sentence, in the past tense if it has been ``applied``."""
    if isinstance(line, EventLine):
        database = line.database
        phrases = [line.subject, line.predicate[applied]]
    else:
        database = line.form.database
        phrases = [*_list_privilege_phrases(line, applied), *list_remarks(line)]
        if line.form.cause is Cause.LOGIN:
            phrases.append("(by logging in again)")
    if database:
        phrases.insert(0, f"in database {quote_name(database)},")
    return " ".join(filter(None, phrases))


def _list_privilege_phrases(line: PrivilegeLine, applied: bool) -> list[str]:
    verb = _VERBS[line.action][applied]
    access = [name_privileges(line), name_objects(line)]
    subjects = line.privileges if line.action is Action.REVOKE else line.roles
    if len(subjects) > 1:
        verb = verb.replace("was ", "were ")
    if line.action is Action.REVOKE:
        return [*access, verb, _name_roles(line)]
    return [_name_roles(line), verb, *access]


def join_schemas(names: Sequence[str]) -> str:
    """Return the result of ``abbreviate_schemas``, separated by commas."""
    return ", ".join(abbreviate_schemas(names))


def abbreviate_schemas(names: Sequence[str]) -> list[str]:
    """Return sorted and quoted schema names, with long runs written as "tenant_1 through tenant_200"."""
    numbered = []
    for name in names:
        match = _NUMBERED.fullmatch(name)
        if match is None:
            numbered.append((name, 0, 0, name))
        else:
            prefix, digits = match.groups()
            numbered.append((prefix, len(digits), int(digits), name))
    runs: list[list[str]] = []
    expected = None
    for prefix, width, number, name in sorted(numbered):
        if name != expected:
            runs.append([])
        runs[-1].append(name)
        expected = f"{prefix}{number + 1:0{width}}" if width else None
    parts = []
    for run in runs:
        if len(run) >= _SHORTEST_RANGE:
            parts.append(f"{run[0]} through {run[-1]}")
        else:
            parts += [quote_name(name) for name in run]
    return parts


def _name_roles(line: PrivilegeLine) -> str:
    names = []
    for role in line.roles:
        marks = []
        if line.form.undeclared:
            marks.append("undeclared")
        if role in line.connected:
            marks.append("connected")
        name = quote_role(role)
        if marks:
            name += f" ({', '.join(marks)})"
        names.append(name)
    return ", ".join(names)


def name_privileges(line: PrivilegeLine) -> str:
    """Return the words that precede a line's objects, such as "SELECT on"."""
    form = line.form
    privileges = line.privileges
    if privileges == (CONNECTION_LIMIT,):
        return "the ability to open connections"
    if form.kind == ATTRIBUTE:
        if form.how == AFTER_SELF_GRANT:
            return "a way to become SUPERUSER"
        return ", ".join(privileges)
    if form.kind == MEMBERSHIP:
        return _MEMBERSHIP_PHRASES[privileges[0]]
    if privileges == (OWNS,):
        return "owner privileges on"
    names = ", ".join(privileges)
    # Before PostgreSQL 17, the set lacks MAINTAIN and is spelled out.
    if len(privileges) > 3 and privileges == tuple(KINDS[form.kind].privileges):
        names = "ALL PRIVILEGES"
    if form.grant_option:
        return f"the grant option for {names} on"
    return f"{names} on"


def name_objects(line: PrivilegeLine, *, counted: bool = True, folded: bool = True) -> str:
    """Return the phrase for a line's objects. See ``name_existing_objects``."""
    if not line.objects:
        return ""
    if line.form.future:
        return _name_future_objects(line)
    objects = name_existing_objects(line.form.kind, line.objects, counted=counted, folded=folded)
    if line.columns:
        noun = pluralize("column", len(line.columns))
        return f"{noun} {', '.join(quote_name(column) for column in line.columns)} of {objects}"
    return objects


def _name_future_objects(line: PrivilegeLine) -> str:
    kind = line.form.kind
    schemas = [item.schema for item in line.objects]
    locations = []
    if "" in schemas and kind in KINDS and KINDS[kind].in_schema:
        locations.append(" in any schema")
    named_schemas = [schema for schema in schemas if schema]
    if named_schemas:
        locations.append(f" in {join_schemas(named_schemas)}")
    where = ", and".join(locations)
    creators = ", ".join(quote_role(creator) for creator in line.creators)
    return f"future {_get_noun(kind)}s{where} (created by {creators})"


def name_existing_objects(
    kind: str, objects: Sequence[SchemaObjects], *, counted: bool = True, folded: bool = True
) -> str:
    """Return a phrase for objects of one kind, which is abbreviated where they make up most of a schema.

    Unless ``counted``, it says "all tables" regardless of their number, so that it can hold for several tenants.
    If ``folded``, many schemas with the same objects share a phrase, which sets them apart from those that differ.
    """
    if kind == "schema":
        names = objects[0].names
        return f"{pluralize(kind, len(names))} {join_schemas(names)}"
    if not folded or len(objects) < FEWEST_TENANTS:
        return _name_by_schema(kind, objects, counted=counted)

    parts = []
    others = []
    for same in group_by(objects, lambda item: (item.names, item.excepted)).values():
        if len(same) >= FEWEST_TENANTS:
            parts.append(_name_in_each_schema(kind, same, counted=counted))
        else:
            others += same
    if others:
        parts.append(_name_by_schema(kind, sorted(others, key=lambda item: item.schema), counted=counted))
    return "; ".join(parts)


def _name_in_each_schema(kind: str, objects: Sequence[SchemaObjects], *, counted: bool) -> str:
    """Return a phrase for schemas whose objects and exceptions have the same names."""
    _schema, names, excepted = objects[0]
    if excepted == ():
        return _name_whole_schemas(kind, objects, counted=counted)
    noun = _get_noun(kind)
    if excepted is None:
        text = f"{pluralize(noun, len(names))} {', '.join(_qualify(kind, '', names))}"
    else:
        number = f"{len(names) + len(excepted):,} " if counted else ""
        text = f"all {number}{noun}s except {', '.join(_qualify(kind, '', excepted))}"
    return f"{text} in each of {join_schemas([item.schema for item in objects])}"


def _name_by_schema(kind: str, objects: Sequence[SchemaObjects], *, counted: bool) -> str:
    noun = _get_noun(kind)
    count = sum(len(item.names) for item in objects)
    whole = []
    nearly_whole = []
    named = []
    for item in objects:
        if item.excepted is None or (count <= _FEW_OBJECTS and counted):
            named += _qualify(kind, item.schema, item.names)
        elif item.excepted:
            nearly_whole.append(item)
        else:
            whole.append(item)

    parts = []
    if named:
        # Tables and roles are the common cases, and a routine is recognizable by its argument list.
        text = ", ".join(named)
        if kind not in ("table", "function", MEMBERSHIP):
            text = f"{pluralize(noun, len(named))} {text}"
        parts.append(text)
    if whole:
        parts.append(_name_whole_schemas(kind, whole, counted=counted))
    for item in nearly_whole:
        parts.append(_name_whole_schemas(kind, [item], counted=counted))
    return "; ".join(parts)


def _name_whole_schemas(kind: str, objects: Sequence[SchemaObjects], *, counted: bool) -> str:
    excepted = []
    for item in objects:
        excepted += _qualify(kind, item.schema, item.excepted or ())
    total = len(excepted) + sum(len(item.names) for item in objects)
    if counted and total == 1:
        return f"{_get_noun(kind)} {_qualify(kind, objects[0].schema, objects[0].names)[0]}"
    number = f"{total:,} " if counted else ""
    text = f"all {number}{_get_noun(kind)}s in {join_schemas([item.schema for item in objects])}"
    if excepted:
        text += f" except {', '.join(excepted)}"
    return text


def _qualify(kind: str, schema: str, names: Sequence[str]) -> list[str]:
    if not schema:
        return [quote_name(name, kind) for name in names]
    prefix = quote_name(schema)
    return [f"{prefix}.{quote_name(name, kind)}" for name in names]


def _get_noun(kind: str) -> str:
    return kind.replace("_", " ")


def list_remarks(line: PrivilegeLine) -> list[str]:
    """Return the annotations that follow a line's objects."""
    form = line.form
    remarks = []
    if form.source:
        held = "already held" if form.action is Action.GRANT else "still held"
        remarks.append(f"({held} {form.source}{f', but only until {form.until}' if form.until else ''})")
    elif form.redundant:
        remarks.append("(offset by another statement)")
    elif form.offset and not form.obstacle:
        remarks.append("(offset by another change)")
    if form.obstacle:
        remarks.append(f"(statements can fail: {form.obstacle})")
    if form.action is Action.HOLD:
        remarks.append("during the transaction only")
    if line.privileges == (CONNECTION_LIMIT,):
        remarks.append("(CONNECTION LIMIT 0)" if line.lost else "(CONNECTION LIMIT was 0)")
    if form.narrowed:
        remarks.append("(but not on the other columns)")
    remarks += _describe_access_path(line)
    if form.no_policy:
        remarks.append("(no rows: row security is enabled and no policy applies)")
    return remarks


def _describe_access_path(line: PrivilegeLine) -> list[str]:
    """Return the annotation for a line's qualifier, such as "(through SET ROLE)", if it has one."""
    form = line.form
    remarks = []
    if form.how == AFTER_SET_ROLE:
        remarks.append("(through SET ROLE)")
    if form.how == WITHOUT_SET_ROLE:
        remarks.append("(except through SET ROLE)" if line.lost else "(previously only through SET ROLE)")
    if form.how == ONLY_COLUMNS:
        remarks.append("(except for columns with their own grants)")
    if form.how == INDIRECT:
        remarks.append("(indirectly: a privilege that it depends on changes)")
    if form.how == BY_NAME:
        remarks.append("(only for calls by name)")
    if form.how == ROW_VISIBILITY:
        remarks.append("(row security: all rows become hidden)" if line.lost else "(row security: rows become visible)")
    return remarks
