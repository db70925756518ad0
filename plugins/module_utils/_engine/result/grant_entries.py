# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect what a manifest says about privileges, and join it into few lines of ``grants``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Callable, NamedTuple, Optional

from ..common.patterns import matches
from ..common.privileges import COVERS, KINDS, PUBLIC
from ..common.yaml_text import Entry

#: The type that a manifest uses for each kind. A table's name is enough, whatever kind of table it is.
MANIFEST_TYPES: Mapping[str, str] = {
    kind: next(name for name, kinds in COVERS.items() if kind in kinds) for kind in KINDS
}

#: From so many schemas on, a pattern is looked for.
_MANY = 4

#: Why a line takes USAGE, which comes with other privileges.
_WITHOUT_USAGE: Mapping[str, str] = {
    "schema": "not granted now, otherwise it comes with privileges in the schema",
    "sequence": "not granted now, otherwise it comes with INSERT",
}

_TYPE_ORDER: Mapping[str, int] = {name: number for number, name in enumerate(COVERS)}


class Line(NamedTuple):
    """A line of ``grants``. ``names`` is empty for the connected database."""

    roles: tuple[str, ...]
    privileges: tuple[str, ...]
    type: str
    schemas: tuple[str, ...]
    names: tuple[str, ...]
    columns: tuple[str, ...] = ()
    option: bool = False
    present: bool = True
    excepted: tuple[str, ...] = ()
    future: bool | None = None

    def as_entry(self, comment: str | None = None) -> Entry:
        """Return the line as a manifest has it."""
        target: dict[str, Any] = {"type": self.type}
        if self.schemas:
            target["schema"] = _one_or_list(self.schemas)
        if self.names:
            names = [int(name) for name in self.names] if self.type == "large_object" else self.names
            target["name"] = _one_or_list(names)
        if self.excepted:
            target["except"] = _one_or_list(self.excepted)
        entry = Entry(role=_one_or_list(self.roles), privileges=_one_or_list(self.privileges), object=target)
        if self.columns:
            entry["columns"] = _one_or_list(self.columns)
        if self.future is not None:
            entry["future"] = self.future
        if self.option:
            entry["with_grant_option"] = True
        if not self.present:
            entry["state"] = "absent"
        entry.comment = comment
        return entry


def _one_or_list(values: Sequence[Any]) -> Any:
    return values[0] if len(values) == 1 else list(values)


#: Role, type, schema, columns, grant option, present.
_Key = tuple[str, str, Optional[str], tuple[str, ...], bool, bool]


class GrantEntries:
    """Collects privileges object by object, and lines with ``*``."""

    def __init__(self) -> None:
        self._named: dict[_Key, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
        #: By role, type, schema, name, grant option and present: each privilege with its columns.
        self._columns: dict[tuple[Any, ...], dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
        self._whole: list[Line] = []

    def __bool__(self) -> bool:
        return bool(self._named or self._columns or self._whole)

    def add(
        self,
        role: str,
        kind: str,
        schema: str | None,
        name: str | None,
        privileges: Iterable[str],
        *,
        option: bool = False,
        present: bool = True,
        column: str | None = None,
    ) -> None:
        """Add privileges that a role has on an object, or that it must not have. ``name``: None for the connected
        database.
        """
        if column is None:
            self._named[role, MANIFEST_TYPES[kind], schema, (), option, present][name or ""].update(privileges)
            return
        by_privilege = self._columns[role, MANIFEST_TYPES[kind], schema, name, option, present]
        for privilege in privileges:
            by_privilege[privilege].add(column)

    def add_all(
        self,
        role: str,
        type_: str,
        schema: str,
        privileges: Iterable[str],
        *,
        option: bool = False,
        present: bool = True,
        excepted: Iterable[str] = (),
    ) -> None:
        """Add privileges on all objects of a type, with the exceptions."""
        left_out = tuple(sorted(excepted))
        names = order_privileges(privileges, type_)
        future = True if left_out else None
        self._whole.append(Line((role,), names, type_, (schema,), ("*",), (), option, present, left_out, future))

    def update(self, other: GrantEntries) -> None:
        """Take over another collection."""
        for key, by_name in other._named.items():
            for name, privileges in by_name.items():
                self._named[key][name].update(privileges)
        for place, by_privilege in other._columns.items():
            for privilege, columns in by_privilege.items():
                self._columns[place][privilege].update(columns)
        self._whole += other._whole

    def find_users(self) -> set[str]:
        """Return the roles that get something on objects in schemas, for which they need USAGE on the schema."""
        found = {line.roles[0] for line in self._whole if line.present}
        for holder in (self._named, self._columns):
            found |= {key[0] for key in holder if key[2] is not None and key[-1]}
        return found

    def join(self, counts: Mapping[tuple[str, str], int], schemas: Collection[str]) -> list[Entry]:
        """Return the lines, few and in a stable order. ``counts``: how many objects there are by schema and type.
        ``schemas``: those that the manifest declares.
        """
        lines = list(self._whole)
        for (role, type_, schema, columns, option, present), by_name in self._list_named().items():
            alike: dict[tuple[str, ...], list[str]] = defaultdict(list)
            for name, found in by_name.items():
                alike[order_privileges(found, type_)].append(name)
            for privileges, names in alike.items():
                place = (
                    type_,
                    () if schema is None else (schema,),
                    tuple(sorted(filter(None, names), key=_name_order)),
                )
                if privileges:
                    lines.append(Line((role,), privileges, *place, columns, option, present))
        lines = _join(lines, lambda line: line.roles, lambda line, roles: line._replace(roles=roles))
        lines = _join(lines, lambda line: line.schemas, lambda line, schemas: line._replace(schemas=schemas))
        return [
            line._replace(schemas=_shorten(line.schemas, schemas)).as_entry(_comment(line, counts))
            for line in sorted(lines, key=_order)
        ]

    def _list_named(self) -> Mapping[_Key, Mapping[str, set[str]]]:
        """Return what names objects, with the columns as a part of the key."""
        found: dict[_Key, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
        for key, by_name in self._named.items():
            found[key].update(by_name)
        for (role, type_, schema, name, option, present), by_privilege in self._columns.items():
            for privilege, columns in by_privilege.items():
                found[role, type_, schema, tuple(sorted(columns)), option, present][name].add(privilege)
        return found


def _join(
    lines: Iterable[Line], part: Callable[[Line], tuple[str, ...]], put: Callable[[Line, tuple[str, ...]], Line]
) -> list[Line]:
    """Make one line of those that differ only in one part."""
    alike: dict[Line, list[tuple[str, ...]]] = {}
    for line in lines:
        alike.setdefault(put(line, ()), []).append(part(line))
    return [
        put(line, tuple(sorted({name for names in parts for name in names}, key=_role_order)))
        for line, parts in alike.items()
    ]


def _shorten(names: tuple[str, ...], declared: Collection[str]) -> tuple[str, ...]:
    """Return a pattern for many schemas if it means exactly these, as it only matches declared ones."""
    if len(names) < _MANY:
        return names
    first, last = min(names), max(names)
    same = next((n for n, (a, b) in enumerate(zip(first, last)) if a != b), min(len(first), len(last)))
    pattern = f"{first[:same]}*"
    return (pattern,) if {name for name in declared if matches(name, pattern)} == set(names) else names


def _role_order(name: str) -> tuple[bool, str]:
    return name != PUBLIC.upper(), name


def _name_order(name: str) -> tuple[int, str]:
    return int(name) if name.isdigit() else 0, name


def _order(line: Line) -> tuple[Any, ...]:
    return (
        bool(line.schemas),
        line.schemas,
        [_role_order(role) for role in line.roles],
        _TYPE_ORDER[line.type],
        line.names != ("*",),
        line.names,
        line.columns,
        not line.present,
        line.option,
        line.privileges,
    )


def _comment(line: Line, counts: Mapping[tuple[str, str], int]) -> str | None:
    """Return a hint if the names are all that there are, or if a line takes what would come with others."""
    if not line.present and line.privileges == ("USAGE",) and line.roles != (PUBLIC.upper(),):
        return _WITHOUT_USAGE.get(line.type)
    many = len(line.names)
    if many < 2 or not line.schemas or line.columns or any(counts.get((s, line.type)) != many for s in line.schemas):
        return None
    return f'all {many} {line.type}s: write "*" if later ones are meant, too'


def order_privileges(privileges: Iterable[str], type_: str) -> tuple[str, ...]:
    """Return privileges in the order of PostgreSQL's documentation."""
    known = list(KINDS[COVERS[type_][0]].privileges)
    return tuple(sorted(privileges, key=known.index))
