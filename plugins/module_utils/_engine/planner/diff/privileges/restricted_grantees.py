# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Index the entries of the roles that have ``state: absent`` or ``except`` in a schema."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from ....common.patterns import is_pattern, matches, matches_any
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

    def list_granting(self, kind: str, name: str, privilege: str) -> list[GrantEntry]:
        """Return the entries that grant a privilege on an object or its columns, by its name or through a pattern."""
        matching = [entry for entry in self._patterns if matches_name(entry, name)]
        return [entry for entry in (*self._named.get(name, ()), *matching) if self._concerns(entry, kind, privilege)]

    def _concerns(self, entry: GrantEntry, kind: str, privilege: str) -> bool:
        return kind in entry.kinds and privilege in expand_privileges(entry.privileges, entry.kind, self._version)


def index_restricted_grantees(policy: Policy, snapshot: Snapshot) -> Mapping[tuple[int, str], SchemaEntries]:
    """Return the entries of each such role in each such schema, by the role's OID and the schema's name."""
    keys = {(role, entry.schema) for entry in policy.grants if entry.schema and _closes(entry) for role in entry.roles}
    index: dict[tuple[int, str], SchemaEntries] = {}
    for entry in policy.grants if keys else ():
        for role in entry.roles:
            if (role, entry.schema) in keys and (grantee := find_grantee(role, snapshot)) is not None:
                index.setdefault((grantee, str(entry.schema)), SchemaEntries(snapshot.server.version)).add(entry)
    return index


def get_plain_name(entry: GrantEntry) -> str:
    """Return an entry's name or pattern, without the argument types of a routine."""
    return str(entry.name).partition("(")[0] if entry.kind == "function" else str(entry.name)


def matches_name(entry: GrantEntry, name: str) -> bool:
    """Return whether an entry would apply to an object with a name."""
    return matches(name, get_plain_name(entry)) and not matches_any(name, entry.excepted)


def _closes(entry: GrantEntry) -> bool:
    return entry.is_absent or (entry.present and bool(entry.excepted))
