# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert validated entries of ``grants`` and ``default_privileges`` to the policy's records."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product

from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.privileges import ALL, COVERS, FOREIGN_TABLE, KINDS, PUBLIC, canonical_privilege, get_main_kind
from ..model.policy import DefaultPrivilegeEntry, GrantEntry
from ..validation.fields import Fields
from ..validation.grants import suggest_future
from ..validation.report import Report
from .object_names import read_object_names
from .policy_checks import check_expiry_conflicts

_TYPES_WITH_COLUMNS = [name for name, kinds in COVERS.items() if KINDS[kinds[0]].column_privileges]


@dataclass(frozen=True)
class PrivilegeReader:
    """Expands the lists in an entry into one record per combination, and checks that its keys are consistent.

    Attributes:
        report: Receives the problems.
        covers: The object kinds that each ``type`` covers in this file format.
        without_implied: Whether entries grant only what they list, as in other tools' formats.
    """

    report: Report
    covers: Mapping[str, tuple[str, ...]]
    without_implied: bool

    def read_grants(self, fields: Fields, roles: tuple[str, ...], *, in_profile: bool = False) -> list[GrantEntry]:
        """Return a record for each type, schema and name of a grant entry.

        Args:
            fields: The entry.
            roles: Its grantees. An entry in a profile has none.
            in_profile: Whether the entry belongs to a profile.
        """
        grant_option = self._read_grant_option(fields, roles)
        may_lack_roles = in_profile or fields["exclusive"] or "role" in fields.invalid
        if not roles and not may_lack_roles:
            hint = "To revoke the privileges from all roles, set exclusive: true."
            self.report.add(fields.path_of("role"), "must not be empty", hint)

        target: Fields = fields["object"] or Fields(fields.path_of("object"))
        template = GrantEntry(
            roles=roles,
            privileges=frozenset(),
            kinds=(),
            schema=None,
            name=None,
            source=fields.path,
            present=fields["state"] != "absent",
            columns=tuple(sorted(set(fields.elements("columns")))),
            with_grant_option=grant_option,
            exclusive=bool(fields["exclusive"]),
            if_exists=bool(fields["if_exists"]),
            future=fields["future"],
            excepted=target.elements("except"),
            without_implied=self.without_implied,
            until=fields["until"],
            allow_bypass=bool(fields["allow_bypass"]),
        )
        grants = []
        for object_type in target.elements("type"):
            grants += self._expand_type(fields, template, object_type, in_profile)

        check_expiry_conflicts(self.report, fields, ("exclusive", "with_grant_option", "state"))
        for key in ("exclusive", "allow_bypass"):
            if fields[key] and not template.present:
                self.report.add(fields.path_of(key), "cannot be combined with state: absent", "Remove one of them.")
        for grant in grants:
            self._check_future(fields, grant, in_profile)
        return grants

    def _expand_type(
        self, fields: Fields, template: GrantEntry, object_type: str, in_profile: bool
    ) -> list[GrantEntry]:
        """Return a copy of the template for each schema and name of one object type."""
        kinds = self.covers[object_type]
        accepts_relation = template.allow_bypass and kinds != ("function",)
        if (template.columns or accepts_relation) and not KINDS[kinds[0]].column_privileges:
            types = _TYPES_WITH_COLUMNS if template.columns else [*_TYPES_WITH_COLUMNS, "function"]
            message = f"is allowed only for {', '.join(types)}, not for the type {object_type}"
            self.report.add(fields.path_of("columns" if template.columns else "allow_bypass"), message)
            return []
        on_columns = not fields.is_omitted("columns")
        privileges = self._read_privileges(fields, object_type, on_columns=on_columns)
        objects = read_object_names(self.report, fields["object"], object_type, in_profile=in_profile)
        if on_columns and not template.columns:
            # All columns were invalid. The record must not turn into a grant on the whole table.
            return []
        typed = replace(template, privileges=privileges, kinds=kinds, only_foreign_tables=object_type == FOREIGN_TABLE)
        return [replace(typed, schema=schema, name=name) for schema, name in objects]

    def _check_future(self, fields: Fields, grant: GrantEntry, in_profile: bool) -> None:
        """Report an entry whose effect on future objects is impossible or ambiguous."""
        if in_profile:
            # The real schema is filled in when the profile is expanded.
            grant = replace(grant, schema="")
        if grant.excepted and not is_pattern(grant.name):
            hint = "List exact names in an entry that has neither patterns nor except."
            self.report.add(fields.path_of("object"), "except is allowed only if name is a pattern", hint)
        elif grant.future and not grant.can_cover_future:
            message = (
                'is allowed only for name: "*" with the type table, sequence, function or type, and without columns or'
                " until, because default privileges cannot express more"
            )
            hint = "Remove it, and new objects will get the privileges in the next run."
            self.report.add(fields.path_of("future"), message, hint)
        elif grant.excepted and grant.future is None and grant.name == "*" and grant.present:
            hint = suggest_future(grant.kind) if grant.can_cover_future else "Set it to false."
            self.report.add(fields.path_of("future"), "is required with except", hint)

    def read_default_privileges(
        self, fields: Fields, roles: Sequence[str], parent: Fields | None
    ) -> list[DefaultPrivilegeEntry]:
        """Return a record for each type, owner, schema and role of a default privilege.

        Args:
            fields: An item of ``default_privileges[].grant``, or a default privilege in a pgroles profile.
            roles: Its grantees.
            parent: The enclosing entry with ``owner`` and ``schema``, or None in a profile.
        """
        grant_option = self._read_grant_option(fields, roles)
        owners: Sequence[str] = ("",)
        schemas: Sequence[str | None] = (None,)
        if parent is not None:
            owners = parent.elements("owner") or owners
            schemas = parent.elements("schema") or schemas
        in_schema = parent is None or not parent.is_omitted("schema")

        entries = []
        for kind in fields.elements("on_type"):
            privileges = self._read_privileges(fields, kind)
            if in_schema and not self._check_schema_scope(fields, kind, in_profile=parent is None):
                continue
            for owner, schema, role in product(owners, schemas, roles):
                entry = DefaultPrivilegeEntry(
                    owner=owner,
                    schema=schema,
                    kind=kind,
                    role=role,
                    privileges=privileges,
                    source=fields.path,
                    present=fields["state"] != "absent",
                    with_grant_option=grant_option,
                    without_implied=self.without_implied,
                )
                entries.append(entry)
        return entries

    def _check_schema_scope(self, fields: Fields, kind: str, *, in_profile: bool) -> bool:
        """Return whether a default privilege can be limited to a schema, and report it if not."""
        hint = "Use grants for particular objects. To cover all future ones, use a separate entry without schema."
        if kind in ("schema", "large_object"):
            if in_profile:
                hint = "Move the entry to the top-level default_privileges."
            message = f"default privileges on {kind.replace('_', ' ')}s cannot be limited to a schema"
            self.report.add(fields.path_of("on_type"), message, hint)
            return False
        return True

    def _read_grant_option(self, fields: Fields, roles: Sequence[str]) -> bool | None:
        """Return ``with_grant_option``, or None if it is omitted or not allowed."""
        grant_option: bool | None = fields["with_grant_option"]
        path = fields.path_of("with_grant_option")
        if grant_option and PUBLIC in roles:
            self.report.add(path, "PUBLIC cannot have the grant option", "Remove with_grant_option.")
            return None
        if grant_option and fields["state"] == "absent":
            hint = (
                "To revoke only the grant option, remove state and set with_grant_option: false. To revoke the"
                " privileges too, remove with_grant_option."
            )
            self.report.add(path, "cannot be true with state: absent", hint)
            return None
        return grant_option

    def _read_privileges(self, fields: Fields, object_type: str, *, on_columns: bool = False) -> frozenset[str]:
        """Return an entry's privileges in the catalog's spelling, and report those that the type does not have.

        ALL replaces all other privileges. It is resolved here only for columns, where it does not depend on the server
        version.
        """
        kind = get_main_kind(object_type)
        valid = list(kind.privileges)
        subject = f"the type {object_type}"
        if on_columns:
            valid = [name for name in valid if name in kind.column_privileges]
            subject = "columns"

        privileges = set()
        for item in fields.items("privileges"):
            privilege = canonical_privilege(item.value)
            privileges.add(privilege)
            if privilege == ALL or privilege in valid:
                continue
            hint = f"Valid privileges are: {', '.join(valid)}, ALL."
            if "," in item.value:
                hint = f"Write a list: [{item.value}]."
            self.report.add(item.path, f"{show_value(item.value)} is not a valid privilege for {subject}", hint)

        if ALL not in privileges:
            return frozenset(privileges)
        if on_columns:
            return frozenset(valid)
        return frozenset({ALL})
