# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Which roles and names an export may write: those that a manifest can hold, and that are not to be left alone."""

from __future__ import annotations

import re
from collections.abc import Iterable

from ..common.names import is_valid_in_manifest
from ..common.patterns import matches_any
from ..common.privileges import BOOTSTRAP_OID, PUBLIC, PUBLIC_OID, is_predefined, is_provider_here
from ..model.snapshot import Role, Snapshot
from .options import Selection

#: What a pattern cannot have: the beginning of a template, and bytes that are no UTF-8.
_NO_PATTERN = re.compile(r"\{(?=[{%#])|\A#(?=jinja2:)|[\ud800-\udfff]")


def find_pattern(name: str) -> str:
    """Return a pattern for a role's name that a manifest cannot hold."""
    return _NO_PATTERN.sub("*", name)


def matches(name: str, patterns: Iterable[str]) -> bool:
    """Whether a name matches one of these patterns."""
    return matches_any(name, patterns)


class Roles:
    """The roles as an export sees them."""

    def __init__(self, state: Snapshot, choice: Selection) -> None:
        self._state = state
        self._choice = choice
        present = {role.name for role in state.roles.values()}
        self.ignored: set[int] = set()
        self.unspeakable: set[int] = set()
        self._reserved: set[int] = set()
        for role in state.roles.values():
            if matches(role.name, choice.ignore_roles):
                self.ignored.add(role.oid)
            elif not is_valid_in_manifest(role.name, "role"):
                self.unspeakable.add(role.oid)
            if role.oid == BOOTSTRAP_OID or is_predefined(role.name) or is_provider_here(role.name, present):
                self._reserved.add(role.oid)

    def reserved(self, oid: int) -> bool:
        """Whether PostgreSQL, initdb or a managed service made the role."""
        return oid in self._reserved

    def speakable(self, oid: int) -> bool:
        """Whether the manifest may name the role, PUBLIC included."""
        if oid == PUBLIC_OID:
            return True
        return oid in self._state.roles and oid not in self.ignored and oid not in self.unspeakable

    def dangling(self, oid: int) -> bool:
        """Whether there is no such role any more."""
        return oid != PUBLIC_OID and oid not in self._state.roles

    @property
    def narrowed(self) -> bool:
        """Whether only some roles are asked for."""
        return self._choice.roles is not None

    def chosen(self, oid: int) -> bool:
        """Whether the role is asked for: then it comes with its attributes, unless another tool made it."""
        role = self._state.roles.get(oid)
        if role is None or not self.speakable(oid):
            return False
        return self._choice.roles is None or matches(role.name, self._choice.roles)

    def name(self, oid: int) -> str:
        """Return the role's name for the manifest."""
        return PUBLIC.upper() if oid == PUBLIC_OID else self._state.roles[oid].name

    def declared(self) -> list[Role]:
        """Return the roles that the manifest declares, in their order. All others can be named without that."""
        roles = sorted(self._state.roles.values(), key=lambda role: role.name)
        return [role for role in roles if self.chosen(role.oid) and not self.reserved(role.oid)]

    def ignore_patterns(self) -> list[str]:
        """What ``ignore_roles`` has to say: what was asked, and the roles that no manifest can name."""
        names = sorted(self._state.roles[oid].name for oid in self.unspeakable)
        return list(dict.fromkeys([*self._choice.ignore_roles, *(find_pattern(name) for name in names)]))


def role_name(state: Snapshot, oid: int) -> str | None:
    """The role's name for a report; None for PUBLIC."""
    return None if oid == PUBLIC_OID else state.ref(oid).name
