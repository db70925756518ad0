# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write what the catalog has as a manifest.

Applied where it came from, the manifest changes nothing. What it cannot hold is listed, and is left out in such a way
that a reconcile leaves it alone as well.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, Callable

from ..common.names import can_be_named
from ..common.privileges import is_system_schema
from ..model.acl import default_acl
from ..model.policy import Policy
from ..model.records import Records
from ..model.snapshot import DefaultAcl, Snapshot
from ..planner.diff.privileges.future_objects import Creators
from ..result.grant_entries import MANIFEST_TYPES
from .defaults import SchemaDefaults, default_entries
from .grants import Grants, Said
from .model import ExportedManifest, Skipped
from .names import Roles, matches, role_name
from .options import Selection
from .queries import Extras
from .roles import Attributes, membership_entries, unread_records


def build_manifest(
    state: Snapshot, extras: Extras, choice: Selection, leaks: Callable[[str], bool], records: Records
) -> ExportedManifest:
    """The manifest of a state, what it does not hold, and what exists. ``leaks``: whether a text holds a secret."""
    return _Export(state, extras, choice, leaks, records).flat()


class _Export:
    def __init__(
        self, state: Snapshot, extras: Extras, choice: Selection, leaks: Callable[[str], bool], records: Records
    ) -> None:
        self._state = state
        self._extras = extras
        self._choice = choice
        self._leaks = leaks
        self._records = records
        self._roles = Roles(state, choice)
        self._grants = Grants(state, extras, self._roles)
        self._creators = Creators(Policy(), state)
        self._skipped: list[Skipped] = []
        self._defaults: dict[int, list[DefaultAcl]] = defaultdict(list)
        for row in state.default_acls:
            if row.schema is not None:
                self._defaults[row.schema].append(row)

    def flat(self) -> ExportedManifest:
        said = self._grants.outside()
        self._skipped += said.skipped
        lines = said.lines
        declared: dict[tuple[tuple[str, Any], ...], list[str]] = defaultdict(list)
        exported: set[int] = set()
        covered: set[tuple[int, int, str, int, str]] = set()
        for oid in self._schemas():
            of_extension = oid in self._extras.extension_schemas
            defaults = SchemaDefaults(self._state, oid, self._roles, declared=not of_extension)
            found = self._schema(oid, defaults)
            if found is None:
                continue
            lines.update(found.lines)
            exported.add(oid)
            covered.update((oid, *entry) for entry in defaults.covered)
            if not of_extension and not (found.empty and self._is_untouched(oid)):
                declared[self._describe(oid, defaults)].append(self._state.schemas[oid].name)
        rows = [row for row in self._state.default_acls if self._is_wanted(row, exported)]
        default_lines, skipped = default_entries(self._state, rows, self._roles, covered)
        self._skipped += skipped
        self._uncovered()
        self._toast()
        # Last, because only now it is known who is named.
        memberships, left = membership_entries(self._state, self._roles)
        self._skipped += left
        manifest: dict[str, Any] = {
            "schemas": [
                {"name": names if len(names) > 1 else names[0], **dict(rest)} for rest, names in declared.items()
            ],
            "roles": self._declared_roles(),
            "memberships": memberships,
            "grants": lines.join(self._count(exported), {name for names in declared.values() for name in names}),
            "default_privileges": default_lines,
            "ignore_roles": self._roles.ignore_patterns(),
        }
        manifest = {section: value for section, value in manifest.items() if value}
        # A file without any section would be refused.
        return ExportedManifest(manifest or {"roles": []}, tuple(sorted(self._skipped, key=_order)))

    def _schemas(self) -> list[int]:
        """The schemas that are asked for, in the order of their names."""
        found = []
        for schema in sorted(self._state.schemas.values(), key=lambda schema: schema.name):
            if is_system_schema(schema.name):
                continue
            if self._choice.schemas is not None and not matches(schema.name, self._choice.schemas):
                continue
            if not self._roles.narrowed or self._concerns(schema.oid):
                found.append(schema.oid)
        return found

    def _concerns(self, schema: int) -> bool:
        """Whether a role that is asked for has anything to do with a schema."""
        chosen = self._roles.chosen
        return self._grants.concerns(schema) or any(
            chosen(oid) for row in self._defaults[schema] for oid in (row.owner, *row.acl.grantees())
        )

    def _schema(self, oid: int, defaults: SchemaDefaults) -> Said | None:
        """The rules on a schema and in it; None where it has to stay out as a whole, because something in it cannot be
        written and would be taken for drift.
        """
        name = self._state.schemas[oid].name
        said = self._grants.of_schema(oid, defaults)
        why = said.unspeakable
        if not can_be_named(name):
            why = ["its name"]
        if why:
            more = f", and {len(why) - 1} more" if len(why) > 1 else ""
            about: dict[str, Any] = {"type": "schema", "schema": None, "name": name, "columns": []}
            what = f"the whole schema, because a manifest cannot hold this: {why[0]}{more}"
            self._skipped.append(Skipped("schema", None, about, what, "name"))
            return None
        self._skipped += said.skipped
        return said

    def _describe(self, oid: int, defaults: SchemaDefaults) -> tuple[tuple[str, Any], ...]:
        """Return what an entry says about a schema beside its name."""
        schema = self._state.schemas[oid]
        entry: list[tuple[str, Any]] = []
        if self._roles.speakable(schema.owner) and not self._roles.reserved(schema.owner):
            entry.append(("owner", self._roles.name(schema.owner)))
        names = sorted(map(self._roles.name, defaults.creators))
        if defaults.needs_creators and names != self._creators.find(schema.name):
            entry.append(("creators", names[0] if len(names) == 1 else tuple(names)))
        return tuple(entry)

    def _is_untouched(self, oid: int) -> bool:
        """Return whether a schema is ``public`` as PostgreSQL makes it, with nothing in it."""
        schema = self._state.schemas[oid]
        return schema.name == "public" and self._roles.reserved(schema.owner) and not self._grants.groups(oid)

    def _is_wanted(self, row: DefaultAcl, exported: set[int]) -> bool:
        if row.schema is not None:
            return row.schema in exported
        return not self._roles.narrowed or any(self._roles.chosen(oid) for oid in (row.owner, *row.acl.grantees()))

    def _declared_roles(self) -> list[dict[str, Any]]:
        attributes = Attributes(self._state, self._extras, self._leaks)
        entries = [attributes.entry(role) for role in self._roles.declared()]
        self._skipped += attributes.skipped
        if attributes.without_login:
            self._skipped += unread_records(self._records)
        for oid in sorted(self._roles.unspeakable):
            what = "a name that a manifest cannot hold; ignore_roles keeps runs away from the role"
            self._skipped.append(Skipped("role", role_name(self._state, oid), None, what, "name"))
        return entries

    def _uncovered(self) -> None:
        for schema, name, what, owner, acl in self._extras.uncovered:
            if self._choice.schemas is not None and not matches(schema, self._choice.schemas):
                continue
            about = {"type": "type", "schema": schema, "name": name, "columns": []}
            usual = default_acl("type", owner, self._state.server.version)
            for grantee in sorted({*acl.grantees(), *usual.grantees()}):
                if self._roles.narrowed and not self._roles.chosen(grantee):
                    continue
                role = str(grantee) if self._roles.dangling(grantee) else role_name(self._state, grantee)
                held, then = acl.of(grantee), usual.of(grantee)
                more = sorted(name for name in held if name not in then)
                less = sorted(then.keys() - held.keys())
                if more:
                    text = f"{', '.join(more)} on the {what}"
                    self._skipped.append(Skipped("grant", role, about, text, "uncovered_type"))
                if less:
                    text = f"{', '.join(less)} on the {what}, revoked"
                    self._skipped.append(Skipped("grant", role, about, text, "uncovered_type"))

    def _toast(self) -> None:
        for name, column, owner, acl in self._extras.toast:
            columns = [] if column is None else [column]
            about = {"type": "table", "schema": "pg_toast", "name": name, "columns": columns}
            for grantee, held in sorted(acl.grantees().items()):
                if grantee == owner or (self._roles.narrowed and not self._roles.chosen(grantee)):
                    continue
                role = str(grantee) if self._roles.dangling(grantee) else role_name(self._state, grantee)
                place = "the TOAST table" if column is None else "a column of the TOAST table"
                self._skipped.append(
                    Skipped("grant", role, about, f"{', '.join(sorted(held))} on {place}", "toast_table")
                )

    def _count(self, schemas: Iterable[int]) -> Mapping[tuple[str, str], int]:
        """Return how many objects there are by schema and type, without those of extensions."""
        counts: dict[tuple[str, str], int] = defaultdict(int)
        for oid in schemas:
            for group in self._grants.groups(oid):
                if group.column is None and not group.extension:
                    counts[self._state.schemas[oid].name, MANIFEST_TYPES[group.kind]] += group.members.count
        return counts


def _order(item: Skipped) -> tuple[str, ...]:
    about = item.object or {}
    return (
        item.kind,
        item.role or "",
        str(about.get("type") or ""),
        str(about.get("schema") or ""),
        str(about.get("name") or ""),
        ",".join(about.get("columns") or ()),
        item.reason,
        item.description,
    )
