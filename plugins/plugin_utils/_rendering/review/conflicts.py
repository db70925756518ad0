# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find decisions that would revoke more than the reviewer intended."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping
from typing import NamedTuple

from ....module_utils._engine.explain.model import ROLE
from ....module_utils._engine.result.report.review_terms import ReviewRow
from .decisions import KEEP, Decision
from .rows import REVOKED_BY_PLAN, Privilege, is_grantable, split_row


class _Lifetime(NamedTuple):
    """How long a privilege remains. A longer lifetime compares as greater."""

    permanent: bool
    last_day: str = ""


_REVOKED = _Lifetime(permanent=False)


class _SchemaAccess(NamedTuple):
    """A role's access to the objects in a schema. If ``privilege`` is None, any privilege counts."""

    role: str
    schema: str | None
    privilege: str | None = None


class ConflictFinder:
    """Compares each decision with the other decisions, and with the access that nobody decided to revoke."""

    def __init__(
        self,
        decided: Iterable[tuple[Decision, ReviewRow]],
        current: Mapping[Privilege, ReviewRow],
        ignored_roles: Container[str],
    ) -> None:
        """Index the decisions and the current access.

        Args:
            decided: Each decision with the row that the reviewer saw.
            current: Each privilege that exists now, with its row.
            ignored_roles: The roles that the manifest's ``ignore_roles`` matches.
        """
        self._ignored_roles = ignored_roles
        self._decisions: dict[Privilege, list[Decision]] = defaultdict(list)
        for decision, row in decided:
            for held in split_row(row):
                self._decisions[held].append(decision)

        # The privileges that differ only in their columns or grant option.
        self._variants: dict[Privilege, list[Privilege]] = defaultdict(list)
        # By schema, the roles with privileges on its objects, and the roles with their own USAGE on it.
        self._object_grantees: dict[str | None, set[str]] = defaultdict(set)
        self._usage_grantees: dict[str | None, set[str]] = defaultdict(set)
        self._longest: dict[_SchemaAccess, _Lifetime] = defaultdict(lambda: _REVOKED)
        for held, row in current.items():
            if is_grantable(row) and row["status"] not in REVOKED_BY_PLAN:
                self._index(held)

    def find(self, decision: Decision, row: ReviewRow) -> str | None:
        """Return the first reason why a decision about a row cannot be carried out, or None."""
        for held in split_row(row):
            conflict = self._find_contradiction(decision, held)
            if conflict is None and decision.action != KEEP:
                conflict = self._find_ignored_role(held) or self._find_variant(held) or self._find_dependency(held)
            if conflict is not None:
                return conflict
        return None

    def _index(self, held: Privilege) -> None:
        self._variants[held.broaden()].append(held)
        self._object_grantees[held.schema].add(held.role)
        if held.is_usage_on("schema"):
            self._usage_grantees[held.name].add(held.role)
        lifetime = self._get_lifetime(held)
        for privilege in (None, held.privilege):
            access = _SchemaAccess(held.role, held.schema, privilege)
            self._longest[access] = max(self._longest[access], lifetime)

    def _get_lifetime(self, held: Privilege) -> _Lifetime:
        decisions = self._decisions.get(held)
        if not decisions or decisions[0].action == KEEP:
            return _Lifetime(permanent=True)
        return _Lifetime(permanent=False, last_day=decisions[0].until or "")

    def _find_contradiction(self, decision: Decision, held: Privilege) -> str | None:
        for other in self._decisions[held]:
            if other.action != decision.action or other.until != decision.until:
                return f"row {other.number} has a different decision for the same privilege"
        return None

    def _find_ignored_role(self, held: Privilege) -> str | None:
        roles = [held.role]
        if held.type == ROLE:
            roles.append(held.name)
        for role in roles:
            if role in self._ignored_roles:
                return f'role "{role}" matches ignore_roles. Declare all the access that it should keep first.'
        return None

    def _find_variant(self, held: Privilege) -> str | None:
        """Check for a longer-lived privilege that the same REVOKE would remove.

        Revoking a privilege on a table also revokes it on the table's columns, and removes its grant option.
        """
        lifetime = self._get_lifetime(held)
        for other in self._variants[held.broaden()]:
            if held.columns and other.columns != held.columns:
                continue
            if self._get_lifetime(other) > lifetime:
                return (
                    f'REVOKE would also remove another {held.privilege} privilege of role "{held.role}" on '
                    f'"{held.name}". Enter the same decision in both rows.'
                )
        return None

    def _find_dependency(self, held: Privilege) -> str | None:
        """Check for longer-lived access that needs USAGE on this schema or sequence."""
        lifetime = self._get_lifetime(held)
        if held.is_usage_on("schema"):
            if held.role == "PUBLIC":
                dependents = sorted(self._object_grantees[held.name] - self._usage_grantees[held.name])
                if dependents:
                    return f'{", ".join(dependents)} can use schema "{held.name}" only through PUBLIC'
            if self._longest[_SchemaAccess(held.role, held.name)] > lifetime:
                return f'role "{held.role}" needs USAGE on schema "{held.name}" for the privileges that it keeps there'
        if held.is_usage_on("sequence") and self._longest[_SchemaAccess(held.role, held.schema, "INSERT")] > lifetime:
            return f'role "{held.role}" may need sequence "{held.name}" for the INSERT privilege that it keeps'
        return None
