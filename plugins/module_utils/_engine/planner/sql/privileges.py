# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""GRANT and REVOKE on objects. Objects and grantees with the same privileges share a statement."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from ...common.driver import sql
from ...common.grouping import group_by
from ...common.privileges import KINDS, sort_privileges
from ...model.changes import BATCH, Grant, PrivilegeChange, Revoke
from ...model.quoting import quote, quote_setting, to_text
from ...model.snapshot import Object, RoleRef, Snapshot
from ...model.statement import SHOWN, ByKind, Section, Statement, sort_by_role, sort_roles

#: From this version on, the server locks each named object until the transaction ends, but not with ALL ... IN SCHEMA.
LOCKS_NAMED_OBJECTS = 18

#: If at most one object in so many gets more than the others, ALL ... IN SCHEMA gives what they share, and a second
#: statement names the rest. In 100 schemas of 110 relations, with one such relation in each, that makes 203 locks
#: instead of 11,103. It takes longer, because the server then reads the whole of pg_class several times for each
#: schema.
FEW_OF = 4

#: How many objects each form of ALL ... IN SCHEMA would reach, by form (TABLES, ...) and schema.
Inventory = Mapping[tuple[str, str], int]


def count_inventory(state: Snapshot) -> Inventory:
    """Count what each form of ALL ... IN SCHEMA reaches, members of extensions included."""
    counts: dict[tuple[str, str], int] = {}
    for group in state.groups:
        form = KINDS[group.kind].all_in_schema
        if form and group.column is None and group.schema is not None:
            key = form, state.schemas[group.schema].name
            counts[key] = counts.get(key, 0) + group.members.count
    return counts


class _Form(NamedTuple):
    """What statements have in common, apart from objects, privileges and grantees."""

    revoke: bool
    keyword: str
    columns: tuple[str, ...]
    option: bool
    run_as: RoleRef | None
    depth: int = 0
    cascade: bool = False


_Changes = list[PrivilegeChange]
_Privileges = tuple[str, ...]

#: A section with its form and with what decides on its position among others of that form. The order in which the
#: catalog is read must not: each GRANT changes it, and the digest would change with it.
_Composed = tuple[_Form, tuple[Any, ...], Section]

#: By form, privileges and grantee: the changes in each schema that ALL ... IN SCHEMA makes.
_Whole = dict[tuple[_Form, _Privileges, RoleRef], dict[str, _Changes]]

_RANKS = {kind.keyword: rank for rank, kind in reversed(list(enumerate(KINDS.values())))}

#: The word in ALL ... IN SCHEMA, by the keyword for single objects.
_PLURALS = {kind.keyword: kind.all_in_schema for kind in KINDS.values() if kind.all_in_schema}


def compose_grants(changes: ByKind, inventory: Inventory) -> Iterator[Section]:
    """Grant privileges, first those on schemas: to name what is in a schema takes USAGE. Revokes that make room in an
    ACL run before the grants that need it.
    """
    grants = [change for change in changes[Grant] if not change.late]
    making_room = [change for change in changes[Revoke] if change.early]
    yield from sort_by_role(_compose_changes([c for c in grants if c.target.kind == "schema"], inventory))
    yield from _compose_changes(making_room, inventory, inside_first=True)
    yield from sort_by_role(_compose_changes([c for c in grants if c.target.kind != "schema"], inventory))


def compose_revokes(changes: ByKind, inventory: Inventory) -> Iterator[Section]:
    """Revoke privileges, and grant again what this revokes although the plan keeps it. Schemas and databases come last,
    because the other statements need the privileges on them.
    """
    revokes = [change for change in changes[Revoke] if not (change.covered or change.early)]
    again = [change for change in changes[Grant] if change.late]
    for last in (False, True):
        for part in (revokes, again):
            now = [change for change in part if (change.target.kind in ("schema", "database")) is last]
            yield from _compose_changes(now, inventory, inside_first=part is revokes)


def _compose_changes(
    changes: Iterable[PrivilegeChange], inventory: Inventory, *, inside_first: bool = False
) -> list[Section]:
    """Compose grants and revokes, with ALL ... IN SCHEMA if they are about all that ``inventory`` counts.

    ``inside_first``: objects before schemas, dependents before their grantors, and columns before their relations.
    """
    whole: _Whole = {}
    named: _Changes = []
    for (form, grantee, schema), same in group_by(changes, lambda c: (_form_of(c), c.grantee, c.target.schema)).items():
        count = inventory.get((_PLURALS.get(form.keyword, ""), schema or ""), 0)
        if count < 2 or form.columns:  # the name of a single object says more, and takes one lock as well
            named += same
            continue
        everywhere, elsewhere = _split(same, count)
        named += elsewhere
        for privileges, found in everywhere.items():
            whole.setdefault((form, privileges, grantee), {})[str(schema)] = found

    def sort_key(composed: _Composed) -> tuple[Any, ...]:
        form, position, _section = composed
        rank = _RANKS[form.keyword]
        first = (-rank, -form.depth, not form.columns) if inside_first else (rank,)
        return (*first, form.run_as.name if form.run_as else "", *position)

    composed = sorted([*_compose_schemas(whole), *_compose_objects(named)], key=sort_key)
    return [section for _form, _position, section in composed]


def _form_of(change: PrivilegeChange) -> _Form:
    target, keyword = change.target, KINDS[change.target.kind].keyword
    if isinstance(change, Grant):
        return _Form(False, keyword, target.columns, change.with_grant_option, change.run_as)
    return _Form(True, keyword, target.columns, change.option_only, change.run_as, change.depth, change.cascade)


def _split(changes: _Changes, count: int) -> tuple[dict[_Privileges, _Changes], _Changes]:
    """Split the changes for one grantee and schema: those that reach all ``count`` objects, by privileges, and others.

    If a few objects get more than the rest, a statement of its own names them for that. Not if many do: they would be
    locked anyway, and the server writes each object once for each statement.
    """

    def reach(some: Iterable[PrivilegeChange]) -> int:
        return len({item.oid for change in some for item in change.target.objects})

    kind = changes[0].target.kind
    privileges = {name for change in changes for name in change.privileges}
    everywhere = {name for name in privileges if reach(c for c in changes if name in c.privileges) == count}
    more = [change for change in changes if change.privileges - everywhere]
    if everywhere and FEW_OF * reach(more) <= count:
        whole = [change for change in changes if change.privileges & everywhere]
        rest = [replace(change, privileges=change.privileges - everywhere) for change in more]
        return {sort_privileges(frozenset(everywhere), kind): whole}, rest
    alike = group_by(changes, lambda change: sort_privileges(change.privileges, kind))
    complete = {names: found for names, found in alike.items() if reach(found) == count}
    return complete, [change for names, found in alike.items() if names not in complete for change in found]


def _compose_schemas(whole: _Whole) -> Iterator[_Composed]:
    alike = group_by(whole, lambda key: (key[0], key[1], tuple(sorted(whole[key]))))
    for (form, privileges, schemas), keys in alike.items():
        grantees = sort_roles(grantee for _form, _privileges, grantee in keys)
        changes = [c for ref in grantees for found in whole[form, privileges, ref].values() for c in found]
        names = f"ALL {_PLURALS[form.keyword]} IN SCHEMA {to_text(quote(schemas))}"
        statement = Statement(_write(form, privileges, names, grantees), changes, all_in_schema=True)
        position = (0, schemas, form.option, form.cascade, ((privileges, grantees),))
        yield form, position, Section(form.run_as, [statement], frozenset(schemas))


def _compose_objects(changes: _Changes) -> Iterator[_Composed]:
    buckets = group_by(changes, lambda change: (_form_of(change), change.target.schema, change.target.objects))
    # Objects for which the same roles get the same privileges go together.
    together: dict[Any, list[tuple[Object, str | None, dict[_Privileges, _Changes]]]] = {}
    for (form, schema, objects), bucket in buckets.items():
        behind = group_by(bucket, lambda change: sort_privileges(change.privileges, change.target.kind))
        given = sorted((privileges, sort_roles(c.grantee for c in found)) for privileges, found in behind.items())
        together.setdefault((form, tuple(given)), []).extend((item, schema, behind) for item in objects)
    for (form, given), items in together.items():
        items.sort(key=lambda item: item[0].oid)  # two runs then lock objects in the same order
        statements: list[Statement] = []
        for start in range(0, len(items), BATCH):
            part = items[start : start + BATCH]
            names = [_quote_object(form.keyword, schema, item) for item, schema, _behind in part]
            same = {id(behind): behind for _item, _schema, behind in part}.values()
            for privileges, grantees in given:
                made = [change for behind in same for change in behind[privileges]]
                text, shortened = (
                    _write(form, privileges, _list_objects(form.keyword, names, most), grantees)
                    for most in (BATCH, SHOWN)
                )
                statements.append(Statement(text, made, shortened=shortened if len(names) > SHOWN else None))
        schemas = frozenset(schema for _item, schema, _behind in items if schema is not None)
        position = items[0][0].oid, form.columns, form.option, form.cascade, given
        yield form, position, Section(form.run_as, statements, schemas)


def _write(form: _Form, privileges: _Privileges, names: str, grantees: Sequence[RoleRef]) -> str:
    """Return a statement. ``names``: the quoted names of the objects, after their keyword."""
    columns = f" ({to_text(quote(form.columns))})" if form.columns else ""
    what = f"{', '.join(privilege + columns for privilege in privileges)} ON {names}"
    roles = to_text(quote(grantees))
    if form.revoke:
        option = "GRANT OPTION FOR " if form.option else ""
        return f"REVOKE {option}{what} FROM {roles}{' CASCADE' if form.cascade else ''}"
    return f"GRANT {what} TO {roles}{' WITH GRANT OPTION' if form.option else ''}"


def _list_objects(keyword: str, names: Sequence[str], most: int) -> str:
    more = f" /* and {len(names) - most} more */" if len(names) > most else ""
    return f"{keyword} {', '.join(names[:most])}{more}"


@cache  # several statements name the same objects, and quoting takes most of the time
def _quote_object(keyword: str, schema: str | None, item: Object) -> str:
    if keyword == KINDS["parameter"].keyword:
        return to_text(quote_setting(item.name))
    if keyword == KINDS["large_object"].keyword:
        return str(item.oid)
    name = to_text(sql.Identifier(item.name) if schema is None else sql.Identifier(schema, item.name))
    # To name a type of another schema takes USAGE there, and a name that is unique needs no types.
    if item.arguments is None or ("." in item.arguments and not item.overloaded):
        return name
    # Without a mode, the types could also be all the arguments of another routine, its result columns included
    # (LookupFuncWithArgs in parse_func.c).
    mode = "IN " if item.arguments and item.overloaded else ""
    # The server wrote the argument types, quoted and qualified as needed.
    return f"{name}({mode}{item.arguments})"
