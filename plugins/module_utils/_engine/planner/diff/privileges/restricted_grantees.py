# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Index the entries of the roles that have ``state: absent`` or ``except`` for objects in schemas."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from ....common.patterns import is_pattern, matches, matches_any
from ....common.privileges import DEFAULT_COVERS
from ....model.policy import GrantEntry, Policy
from ....model.snapshot import Snapshot
from .binding import expand_privileges, find_grantee


class SchemaEntries:
    """One role's entries for the objects in one schema, on a server with a major ``version``."""

    def __init__(self, version: int) -> None:
        self._version = version
        self._closing: list[GrantEntry] = []
        self._patterns: list[GrantEntry] = []
        self._named: dict[str, list[GrantEntry]] = defaultdict(list)

    def add(self, entry: GrantEntry) -> None:
        """Add one of the entries."""
        if _closes(entry):
            self._closing.append(entry)
        if entry.present:
            (self._patterns if is_pattern(entry.name) else self._named[get_plain_name(entry)]).append(entry)

    def list_closing(self, kind: str, privilege: str) -> list[GrantEntry]:
        """Return the entries that keep a privilege from the role on some objects of a kind."""
        return [entry for entry in self._closing if self._concerns(entry, kind, privilege)]

    def list_closed_names(self, type_: str, privilege: str) -> list[tuple[str, GrantEntry]]:
        """Return each name or pattern but ``*`` with which an entry closes whole objects of a type, and that entry."""
        closing = [each for kind in DEFAULT_COVERS[type_] for each in self.list_closing(kind, privilege)]
        absent = [(get_plain_name(each), each) for each in closing if each.is_absent and not each.columns]
        excepted = [(name, each) for each in closing if each.present for name in each.excepted]
        return [(name, entry) for name, entry in (*absent, *excepted) if name != "*"]

    def list_granting(self, kind: str, name: str, privilege: str) -> list[GrantEntry]:
        """Return the entries that grant a privilege on an object or its columns, by its name or through a pattern."""
        matching = [entry for entry in self._patterns if matches_name(entry, name)]
        return [entry for entry in (*self._named.get(name, ()), *matching) if self._concerns(entry, kind, privilege)]

    def _concerns(self, entry: GrantEntry, kind: str, privilege: str) -> bool:
        return kind in entry.kinds and privilege in expand_privileges(entry.privileges, entry.kind, self._version)


def index_restricted_grantees(policy: Policy, snapshot: Snapshot) -> Mapping[int, Mapping[str, SchemaEntries]]:
    """Return the entries of each such role, by its OID and the name of their schema."""
    restricted = {role for entry in policy.grants if entry.schema and _closes(entry) for role in entry.roles}
    index: dict[int, dict[str, SchemaEntries]] = {}
    for entry in policy.grants if restricted else ():
        for role in restricted.intersection(entry.roles):
            if entry.schema and (grantee := find_grantee(role, snapshot)) is not None:
                by_schema = index.setdefault(grantee, {})
                by_schema.setdefault(entry.schema, SchemaEntries(snapshot.server.version)).add(entry)
    return index


def get_plain_name(entry: GrantEntry) -> str:
    """Return an entry's name or pattern, without the argument types of a routine."""
    return str(entry.name).partition("(")[0] if entry.kind == "function" else str(entry.name)


def matches_name(entry: GrantEntry, name: str) -> bool:
    """Return whether an entry would apply to an object with a name."""
    return matches(name, get_plain_name(entry)) and not matches_any(name, entry.excepted)


def _closes(entry: GrantEntry) -> bool:
    return entry.is_absent or (entry.present and bool(entry.excepted))
