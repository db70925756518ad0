# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Export the privileges on existing objects."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from ..common.names import describe_object
from ..common.privileges import STORE_SCHEMA, is_system_schema
from ..model.acl import default_acl
from ..model.acl_lookup import list_shared_groups
from ..model.objects import ObjectGroup
from .defaults import SchemaDefaults
from .initial_acls import get_non_owner_privileges
from .model import ExportPatterns, Omission
from .named_grants import GrantContext, GrantWriter
from .queries import UncoveredType
from .schema_grants import SchemaExporter


class GrantExporter:
    """Builds the entries of a manifest's ``grants`` section.

    The methods take a schema's OID.
    """

    def __init__(self, context: GrantContext) -> None:
        state = self._state = context.state
        self._extras = context.extras
        self._roles = context.roles
        self._context = context

        self._groups_by_schema: dict[int, list[ObjectGroup]] = defaultdict(list)
        for group in state.groups:
            if group.schema is not None:
                self._groups_by_schema[group.schema].append(group)
        self._schemas: dict[int, ObjectGroup] = {}
        self._schemaless: list[ObjectGroup] = []
        for group in list_shared_groups(state):
            if group.kind == "schema":
                self._schemas[group.members.objects()[0].oid] = group
            else:
                self._schemaless.append(group)

    def get_groups(self, schema: int) -> Sequence[ObjectGroup]:
        """Return the groups of the objects in a schema."""
        return self._groups_by_schema.get(schema, [])

    def is_relevant(self, schema: int) -> bool:
        """Return whether a selected role owns or has privileges on a schema or one of its objects."""
        return any(self._is_group_relevant(group) for group in self._list_with_schema(schema))

    def export_schema(self, schema: int, defaults: SchemaDefaults) -> GrantWriter:
        """Return the entries for a schema and everything in it."""
        return SchemaExporter(self._context, self._schemas[schema], self.get_groups(schema), defaults).export()

    def export_children(self, schema: int, defaults: SchemaDefaults) -> GrantWriter:
        """Return the entries for the child tables in an unexported schema whose parents are exported."""
        return SchemaExporter(self._context, self._schemas[schema], self.get_groups(schema), defaults).export_children()

    def export_outside_schemas(self) -> GrantWriter:
        """Return the entries for the connected database, other objects outside schemas, and system schemas.

        These entries affect only the objects that they name, so an object that cannot be named is merely omitted.
        """
        writer = GrantWriter(self._context)
        for group in self._schemaless:
            name = group.members.objects()[0].name
            if group.kind == "database" and name != self._state.server.database:
                continue
            if group.kind == "language" and name in self._extras.untrusted_languages:
                writer.omissions.extend(self._report_untrusted_language(group, name))
            elif self._is_group_relevant(group):
                writer.report_owner_revokes(group)
                writer.add_changes_from_initial(group)

        for oid, schema in self._state.schemas.items():
            if not is_system_schema(schema.name) or schema.name == STORE_SCHEMA:
                continue
            for group in self._list_with_schema(oid):
                if self._is_group_relevant(group):
                    writer.add_changes_from_initial(group, becomes_managed=False)
        return writer

    def report_uncovered_types(self, selection: ExportPatterns) -> Iterator[Omission]:
        """Yield the changed privileges on row, array and multirange types, which no entry can name."""
        for uncovered in self._extras.uncovered_types:
            if selection.includes_schema(uncovered.schema):
                yield from self._report_uncovered_type(uncovered)

    def report_toast_tables(self) -> Iterator[Omission]:
        """Yield the privileges on TOAST tables, which no entry can name."""
        for toast in self._extras.toast_acls:
            if toast.column is None:
                target = describe_object("table", "pg_toast", toast.table)
                noun = "the TOAST table"
            else:
                target = describe_object("table", "pg_toast", toast.table, [toast.column])
                noun = "a column of the TOAST table"
            for grantee, privileges in sorted(toast.acl.grantees().items()):
                if grantee != toast.owner and self._roles.is_relevant([grantee]):
                    description = f"{', '.join(sorted(privileges))} on {noun}"
                    yield Omission("grant", self._roles.get_reported_name(grantee), target, description, "toast_table")

    def _report_uncovered_type(self, uncovered: UncoveredType) -> Iterator[Omission]:
        target = describe_object("type", uncovered.schema, uncovered.name)
        builtin = default_acl("type", uncovered.owner, self._state.server.version)
        for grantee in sorted(uncovered.acl.grantees().keys() | builtin.grantees().keys()):
            if not self._roles.is_relevant([grantee]):
                continue
            role = self._roles.get_reported_name(grantee)
            held = uncovered.acl.of(grantee).keys()
            held_by_default = builtin.of(grantee).keys()
            for privileges, suffix in ((held - held_by_default, ""), (held_by_default - held, ", revoked")):
                if privileges:
                    description = f"{', '.join(sorted(privileges))} on the {uncovered.category}{suffix}"
                    yield Omission("grant", role, target, description, "uncovered_type")

    def _report_untrusted_language(self, group: ObjectGroup, name: str) -> Iterator[Omission]:
        if get_non_owner_privileges(group.acl, group.owner) != self._context.initial_acls.get_builtin(group):
            description = "privileges on an untrusted language, which GRANT does not accept"
            yield Omission("grant", None, describe_object("language", None, name), description, "untrusted_language")

    def _list_with_schema(self, schema: int) -> list[ObjectGroup]:
        return [self._schemas[schema], *self.get_groups(schema)]

    def _is_group_relevant(self, group: ObjectGroup) -> bool:
        return self._roles.is_relevant([group.owner, *group.acl.grantees()])
