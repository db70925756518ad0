# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What the sources of a manifest declare, before profiles are bound to schemas."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import NamedTuple

from ..common.formatting import show_value
from ..model.policy import (
    Assertion,
    DefaultPrivilegeEntry,
    DesiredMembership,
    DesiredRetirement,
    DesiredRole,
    DesiredSchema,
    DirectoryGroup,
    ExpectedDatabase,
    GrantEntry,
)
from ..validation.report import Report


@dataclass(frozen=True)
class Profile:
    """A profile: what each role has that is generated from it. The role has no name yet, and the rules have no role, no
    schema and no owner.
    """

    role: DesiredRole
    rules: tuple[GrantEntry, ...] = ()
    default_rules: tuple[DefaultPrivilegeEntry, ...] = ()


class Binding(NamedTuple):
    """A profile that a schema lists. ``pattern``: what the schema calls the role, if it says so. ``owner_path``: where
    the schema's owner is missing.
    """

    profile: str
    schema: str
    source: str
    pattern: str | None = None
    owner_path: str | None = None


class Cluster(NamedTuple):
    """What another tool calls the cluster that something is for. ``namespace`` is None where the file does not say."""

    name: str
    namespace: str | None
    source: str


class Declarations:
    """Everything that the sources declare, and all that is wrong with it. Of two with one name the first counts."""

    def __init__(self) -> None:
        self.report = Report()
        #: ``role_pattern``, and ``default_owner`` in files of pgroles, which a manifest has once, with their paths.
        self.shared: dict[str, tuple[str, str]] = {}
        self.profiles: dict[str, Profile] = {}
        self.bindings: list[Binding] = []
        self.schemas: dict[str, DesiredSchema] = {}
        self.roles: dict[str, DesiredRole] = {}
        self.edges: dict[tuple[str, str], DesiredMembership] = {}
        self.stanzas: dict[str, str] = {}
        self.exclusive: set[str] = set()
        self.member_of: dict[str, str] = {}
        self.people: dict[str, DirectoryGroup] = {}
        self.rules: list[GrantEntry] = []
        #: Without an owner they are about the default owner.
        self.default_rules: list[DefaultPrivilegeEntry] = []
        #: Where an owner has to be if there is no default owner, and why.
        self.ownerless: dict[str, str] = {}
        self.retirements: dict[str, DesiredRetirement] = {}
        self.assertions: list[Assertion] = []
        self.ignore_roles: tuple[str, ...] = ()
        #: What files of other tools make managed by naming it, see ``Policy.claims``.
        self.claims: list[tuple[str, str | None, str]] = []
        self.databases: list[ExpectedDatabase] = []
        self.clusters: list[Cluster] = []
        #: Every role that an entry names, with the path of the name.
        self.named_roles: list[tuple[str, str]] = []
        #: Sections of which something is missing that others may refer to.
        self.unreadable: set[str] = set()
        self._sources: dict[tuple[str, str | None, str], str] = {}

    def mark_incomplete(self) -> None:
        """Remember that something could not be read which may declare what others refer to."""
        self.unreadable |= {"roles", "profiles", "default_owner"}

    def share(self, key: str, value: str, path: str) -> None:
        """Add a value that a manifest has once. Several sources may give it if they give the same."""
        first, first_path = self.shared.setdefault(key, (value, path))
        if first != value:
            message = f"{show_value(value)} differs from {show_value(first)} in {first_path}: a manifest has one {key}"
            self.report.add(path, message)

    def get_shared(self, key: str) -> str | None:
        """Return a value that a manifest has once, None if no source gives it."""
        return self.shared.get(key, (None, ""))[0]

    def declare_once(self, what: str, name: str, source: str, role: str | None = None, file: str | None = None) -> bool:
        """Return whether a thing is declared for the first time, in a file if one is given, and report it if not."""
        first = self._sources.setdefault((what, file, name), source)
        if first != source:
            message = f"the {what} {show_value(name)} is declared twice: in {first} and in {source}"
            self.report.add(source, message, role=role)
        return first == source

    def add_role(self, role: DesiredRole) -> None:
        """Add a role that only this run declares."""
        self.roles.setdefault(role.name, role)
        self.declare_once("role", role.name, role.source, role.name)

    def add_schema(self, schema: DesiredSchema, owner_path: str) -> None:
        """Add a schema. Two files may bind different profiles to it; only one of them may say whose it is."""
        first = self.schemas.setdefault(schema.name, schema)
        once = self.declare_once("schema", schema.name, schema.source, file=self.report.file_of(schema.source))
        if once and schema.owner is not None:
            self.declare_once("owner of the schema", schema.name, owner_path, schema.owner)
            if first.owner is None:
                self.schemas[schema.name] = replace(first, owner=schema.owner)

    def add_edge(self, edge: DesiredMembership) -> None:
        """Add a membership. It may be written in several ways, which say the same, but not in two files."""
        key = edge.group, edge.member
        first = self.edges.setdefault(key, edge)
        if first is edge:
            return
        what = f"the membership of {show_value(edge.member)} in {show_value(edge.group)}"
        # The operator wants each membership at the group and at the member.
        in_two_files = self.report.file_of(first.source) != self.report.file_of(edge.source)
        if in_two_files and not (first.inherit_by_attribute and edge.inherit_by_attribute):
            message = f"{what} is declared in two files: in {first.source} and in {edge.source}"
            hint = "Remove one of them. If a directory lists the members, remove them from the file."
            self.report.add(edge.source, message, role=edge.member, hint=hint)
        elif (first.admin, first.inherit, first.set) != (edge.admin, edge.inherit, edge.set):
            message = (
                f"{what} has other options in {first.source} ({_show_options(first)}) than in {edge.source}"
                f" ({_show_options(edge)})"
            )
            self.report.add(edge.source, message, role=edge.member)
        elif first.inherit_omitted and not edge.inherit_omitted:
            self.edges[key] = edge


def _show_options(edge: DesiredMembership) -> str:
    options = {"admin": edge.admin, "inherit": edge.inherit, "set": edge.set}
    return ", ".join(
        f"{name}: {show_value(value)}" if value is not None else f"no {name}" for name, value in options.items()
    )
