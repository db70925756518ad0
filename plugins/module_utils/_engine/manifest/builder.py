# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert validated manifest entries to the policy's records, and check that the keys of each entry are consistent.

An entry with a problem still contributes its valid parts, so that one mistake causes no errors in the entries that
refer to it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from itertools import product
from typing import Any

from ..common.durations import parse_duration
from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.privileges import COVERS, PUBLIC, is_predefined
from ..model.policy import (
    ATTRIBUTE_DEFAULTS,
    Assertion,
    DatabaseOwner,
    DefaultPrivilegeEntry,
    DesiredMembership,
    DesiredRetirement,
    DesiredRole,
    DesiredSchema,
    DirectoryGroup,
    GrantEntry,
    ObjectSelector,
    Requirement,
    TemporaryAccessPolicy,
)
from ..validation.database_owner import merge_database_owners
from ..validation.fields import Fields, Item
from .assertion_objects import check_assertion_objects, check_required_objects
from .declarations import Binding, EntryCollector, Profile, SourcedValue
from .limits import measure_sections
from .policy_checks import check_expiry_conflicts, describe_reserved_role
from .privilege_reader import PrivilegeReader
from .spec_roles import EXTERNAL_ROLE_OPTIONS, ROLE_OPTIONS
from .spec_shared import UNCHANGED

_ASSERTION_VERB_KEYS = ("may", "is", "may_not", "must", "tables_have")

#: The valid combinations of keys in an assertion.
_ASSERTION_FORMS = (
    {"only", "may"},
    {"only", "is"},
    {"role", "may_not"},
    {"role", "must"},
    {"tables_have"},
    {"only", "tables_have"},
)


class Builder:
    """Adds the entries of one manifest part to the declarations. Subclasses implement other tools' formats.

    Attributes:
        foreign: Whether this is another tool's format. Its entries imply no further privileges, and make the schemas
            and objects that they name managed.
        covers: The object kinds that each ``type`` covers.
        fallback_owner: The owner of a profile's default privileges in a schema without one, if the format has any.
    """

    foreign = False
    fallback_owner: str | None = None
    covers: Mapping[str, tuple[str, ...]] = COVERS

    def __init__(self, declared: EntryCollector) -> None:
        self._declared = declared
        self._report = declared.report
        self._privileges = PrivilegeReader(declared.report, self.covers, without_implied=self.foreign)
        self._directory_users: set[str | None] = set()

    def add_sections(self, fields: Fields) -> None:
        """Measure a manifest part, and leave its sections for ``EntryCollector.expand_parts``."""
        if self._declared.admit(measure_sections(fields)):
            self._declared.pending.append(lambda: self._expand_sections(fields))

    def _expand_sections(self, fields: Fields) -> None:
        self._declared.incomplete_sections |= fields.invalid
        for key in ("default_owner", "role_pattern"):
            if fields[key] is not None:
                self._declared.set_global(key, fields[key], fields.path_of(key))
        self.read_role_name(fields, "default_owner")
        self._read_database_owner(fields)
        profiles = fields["profiles"] or {}
        for name, profile in profiles.items():
            self.add_profile(name, profile)
        self._directory_users = {
            _to_fields(item)["name"]
            for entry in fields.elements("memberships")
            if entry["manage_logins"]
            for item in entry.items("members")
            if _to_fields(item)["name"] not in entry.elements("except")
        }

        handlers = {
            "schemas": self.add_schema,
            "memberships": self.add_membership,
            "roles": self.add_role,
            "grants": self.add_grant,
            "default_privileges": self.add_default_privilege,
            "retirements": self.add_retirement,
            "assertions": self.add_assertion,
        }
        for section, add_entry in handlers.items():
            for entry in fields.elements(section):
                add_entry(entry)
                self._record_reason(entry)
        self._declared.ignore_roles += fields.elements("ignore_roles")
        self._declared.ignore_schemas += fields.elements("ignore_schemas")
        for key in ("ignore_roles", "ignore_schemas"):
            self._declared.ignore_sources.update(((key, item), fields.path_of(key)) for item in fields.elements(key))
        if fields["complete"] is not None:
            self._declared.set_complete(fields["complete"], fields.path_of("complete"))

    def _read_database_owner(self, fields: Fields) -> None:
        owner = self.read_role_name(fields, "database_owner")
        if owner is None:
            return
        path = fields.path_of("database_owner")
        if is_predefined(owner):
            self._report.add(path, "must not be a predefined role", role=owner)
        else:
            declared = self._declared
            declared.database_owner = merge_database_owners(
                declared.database_owner, DatabaseOwner(owner, path), self._report
            )

    def _record_reason(self, fields: Fields) -> None:
        if fields["reason"]:
            self._declared.reasons[fields.path] = fields["reason"]

    def read_role_names(self, fields: Fields, key: str) -> tuple[str, ...]:
        """Return the roles under a key, and record the references to them."""
        for item in fields.items(key):
            if item.value != PUBLIC:
                self._declared.named_roles.append(SourcedValue(item.value, item.path))
        return fields.elements(key)

    def read_role_name(self, fields: Fields, key: str) -> str | None:
        """Return the single role under a key, if it is given and valid, and record the reference to it."""
        return next(iter(self.read_role_names(fields, key)), None)

    # Schemas and profiles

    def add_schema(self, fields: Fields) -> None:
        """Add an entry of ``schemas``."""
        owner = self.read_role_name(fields, "owner")
        creators = self.read_role_names(fields, "creators")
        owner_path = fields.path_of("owner")
        missing_owner_path = owner_path if fields.is_omitted("owner") else None
        fallback_owner = self.fallback_owner if fields.is_omitted("owner") else None
        enforce_owner = self._read_enforce_owner(fields)
        keep_owner = tuple(fields.elements("keep_owner"))
        if keep_owner and fields.is_omitted("owner"):
            self._report.add(fields.path_of("keep_owner"), "requires owner", "Declare the owner in the same entry.")
        for name in fields.elements("name"):
            schema = DesiredSchema(
                name,
                fields.path,
                owner,
                creators=creators,
                spares_public=self.foreign,
                enforce_owner=enforce_owner,
                keep_owner=keep_owner,
            )
            self._declared.add_schema(schema, owner_path)
            if "role_pattern" in fields.invalid:
                # The names of the generated roles are unknown.
                continue
            for item in fields.items("profiles"):
                binding = Binding(
                    item.value, name, item.path, fields["role_pattern"], missing_owner_path, fallback_owner
                )
                self._declared.bindings.append(binding)

    def _read_enforce_owner(self, fields: Fields) -> bool:
        if not fields["enforce_owner"]:
            return False
        path = fields.path_of("enforce_owner")
        if fields.is_omitted("owner"):
            self._report.add(path, "requires owner", "Declare the owner in the same entry.")
        if any(map(is_pattern, fields.elements("name"))):
            self._report.add(path, "is not allowed for a pattern, which never changes an owner", "List the schemas.")
        return True

    def add_profile(self, name: str, fields: Fields) -> None:
        """Add an entry of ``profiles``."""
        grants = []
        for entry in fields.elements("grants"):
            grants += self._privileges.read_grants(entry, (), in_profile=True)
            self._record_reason(entry)
        defaults = []
        for entry in fields.elements("default_privileges"):
            defaults += self._privileges.read_default_privileges(entry, ("",), parent=None)
        role = DesiredRole(
            name="",
            source=fields.path,
            generated=True,
            config=None if fields["config"] == UNCHANGED else fields["config"],
            keeps_settings=fields["config"] == UNCHANGED,
            attributes=_read_attributes(fields),
            profile=name,
        )
        self._declared.profiles.setdefault(name, Profile(role, tuple(grants), tuple(defaults)))
        self._declared.declare_once("profile", name, fields.path)

    # Roles

    def add_role(self, fields: Fields) -> None:
        """Add an entry of ``roles``."""
        name: str | None = fields["name"]
        if name is None:
            return
        if fields["external"]:
            self._check_external_role(name, fields)
        elif is_predefined(name) and "external" not in fields.invalid:
            hint = "Refer to it in grants and memberships without declaring it, or set external: true."
            self._report.add(fields.path_of("name"), describe_reserved_role(name), hint, role=name)
        role = DesiredRole(
            name=name,
            source=fields.path,
            external=bool(fields["external"]),
            additive=fields["privilege_reconciliation"] == "additive",
            comment=fields["comment"],
            config=None if fields["config"] == UNCHANGED else fields["config"],
            keeps_settings=fields["config"] == UNCHANGED,
            database_config=fields["database_config"],
            security_labels=fields["security_labels"],
            attributes=_read_attributes(fields),
            until=fields["until"],
            managed_password=self._read_managed_password(name, fields),
            password_encryption=fields["password_encryption"] or "scram-sha-256",
            has_password_source=bool(fields["password"]),
            temporary_access=self._read_temporary_access(fields["temporary_access"]),
            state_reader=fields["state_reader"],
        )
        self._declared.add_role(role)
        if fields["member_of"] is not None:
            self.add_group_list(name, fields, "member_of")

    def _read_managed_password(self, name: str, fields: Fields) -> bool:
        if not fields["managed_password"]:
            return False
        path = fields.path_of("managed_password")
        if fields.is_omitted("login"):
            self._report.add(path, "requires login", "Set login: true.", role=name)
        # Playbooks derive a secret's name from this one. It must not escape their prefix, or collide in uppercase.
        if not re.fullmatch(r"[a-z0-9_]+", name):
            message = "requires a role name of lowercase letters, digits and underscores"
            # The user pastes this into a template, so it must not repeat just any name.
            key = name if re.fullmatch(r"[\w.@-]+", name) else "LOGIN"
            secret = "ROLE_PASSWORD_" + re.sub(r"[^A-Z0-9]", "_", key.upper())
            hint = (
                "Remove managed_password, and add this to the expression in the task's passwords option:"
                f" | combine({{'{key}': lookup('ansible.builtin.env', '{secret}')}})"
            )
            if re.fullmatch(r"[a-z0-9_]+", name.lower()):
                hint = f"If the role was created without quotes, write its name in lowercase. Otherwise: {hint}"
            self._report.add(path, message, hint, role=name)
            return False
        return fields["login"] is True

    def _check_external_role(self, name: str, fields: Fields) -> None:
        for key in ROLE_OPTIONS:
            if key not in EXTERNAL_ROLE_OPTIONS and not fields.is_omitted(key):
                message = "is not allowed for an external role, which another tool manages"
                self._report.add(fields.path_of(key), message, role=name)

    def _read_temporary_access(self, fields: Fields | None) -> TemporaryAccessPolicy | None:
        if fields is None or fields.invalid:
            return None
        eligible = self.read_role_names(fields, "eligible")
        return TemporaryAccessPolicy(eligible, parse_duration(fields["max_duration"]))

    def add_retirement(self, fields: Fields) -> None:
        """Add an entry of ``retirements``."""
        role: str | None = fields["role"]
        if role is None:
            return
        if is_predefined(role):
            message = f"role {show_value(role)} belongs to PostgreSQL and cannot be retired"
            self._report.add(fields.path_of("role"), message, role=role)

        new_owner = self._read_new_owner(role, fields)
        by_database = {}
        for database, entry in (fields["databases"] or {}).items():
            if exception := self._read_new_owner(role, entry):
                by_database[database] = exception
        if by_database and fields.is_omitted("reassign_owned_to"):
            hint = "Name the new owner for all other databases there."
            self._report.add(fields.path_of("databases"), "requires reassign_owned_to", hint, role=role)
        drop_owned = fields["drop_owned"]
        if drop_owned is None:
            drop_owned = new_owner is not None
        terminate = bool(fields["terminate_sessions"])
        self._declared.add_retirement(
            DesiredRetirement(role, fields.path, new_owner, drop_owned, terminate, by_database)
        )

    def _read_new_owner(self, role: str, fields: Fields) -> str | None:
        if fields["reassign_owned_to"] != role:
            return self.read_role_name(fields, "reassign_owned_to")
        message = f"role {show_value(role)} cannot be the new owner of its own objects"
        self._report.add(fields.path_of("reassign_owned_to"), message, role=role)
        return role

    # Memberships

    def add_membership(self, fields: Fields) -> None:
        """Add an entry of ``memberships``."""
        for group in self.read_role_names(fields, "role"):
            self._declared.member_lists.setdefault(group, fields.path)
            if fields["exclusive"]:
                self._declared.exclusive_groups.add(group)
            if fields["manage_logins"]:
                directory_group = DirectoryGroup(bool(fields["terminate_sessions"]), fields.elements("except"))
                self._declared.add_directory_group(group, directory_group)
            elif fields["manage_logins"] is False:
                self._declared.released_groups.setdefault(group, fields.path)
            self._add_members(group, fields.items("members"))

    def add_member_list(self, group: str, fields: Fields, key: str) -> None:
        """Add the list under a key as the complete list of a group's members."""
        self._declared.member_lists.setdefault(group, fields.path_of(key))
        self._declared.exclusive_groups.add(group)
        self._add_members(group, fields.items(key))

    def add_group_list(self, member: str, fields: Fields, key: str) -> None:
        """Add the list under a key as the complete list of a role's groups."""
        self._declared.member_of.setdefault(member, fields.path_of(key))
        for options in map(_to_fields, fields.items(key)):
            group = self.read_role_name(options, "name")
            if group is not None:
                self._declared.add_membership(self.read_membership(group, member, options))

    def _add_members(self, group: str, items: Iterable[Item]) -> None:
        for options in map(_to_fields, items):
            member = options["name"]
            if member is None:
                continue
            membership = self.read_membership(group, member, options)
            if member in self._directory_users:
                self._declared.directory_users.append(SourcedValue(member, options.path_of("name")))
                membership = replace(membership, from_directory=True)
            else:
                self.read_role_name(options, "name")
            self._declared.add_membership(membership)

    def read_membership(self, group: str, member: str, options: Fields) -> DesiredMembership:
        """Return the membership that an item of ``members`` or ``member_of`` declares."""
        check_expiry_conflicts(self._report, options, ("admin", "set"))
        if options["until"] is not None and options["inherit"] is False:
            message = "cannot be false with until, because an expiring member cannot SET ROLE and would gain nothing"
            hint = "Remove inherit. Without until, the membership would be permanent."
            self._report.add(options.path_of("inherit"), message, hint)
        self._record_reason(options)
        return DesiredMembership(
            group=group,
            member=member,
            source=options.path,
            admin=bool(options["admin"]),
            inherit=options["inherit"],
            set=options["set"],
            until=options["until"],
        )

    # Privileges

    def add_grant(self, fields: Fields) -> None:
        """Add an entry of ``grants``."""
        roles = self.read_role_names(fields, "role")
        self.record_grants(self._privileges.read_grants(fields, roles))

    def record_grants(self, grants: Iterable[GrantEntry]) -> None:
        """Add finished grant records. In other tools' formats, they also make their schema or object managed."""
        for grant in grants:
            self._declared.grants.append(grant)
            if not self.foreign or not grant.present or grant.roles == (PUBLIC,):
                continue
            if grant.schema is None:
                self._declared.claims.append((grant.kind, grant.name, grant.source))
            else:
                self._declared.claims.append(("schema", grant.schema, grant.source))

    def add_default_privilege(self, fields: Fields) -> None:
        """Add an entry of ``default_privileges``."""
        self.read_role_names(fields, "owner")
        if fields.is_omitted("owner"):
            reason = "default privileges belong to the role that creates the objects"
            self._declared.missing_owners.setdefault(fields.path_of("owner"), reason)
        for grant in fields.elements("grant"):
            roles = self.read_role_names(grant, "role")
            entries = self._privileges.read_default_privileges(grant, roles, parent=fields)
            if "owner" not in fields.invalid:
                self.record_default_privileges(entries)

    def record_default_privileges(self, entries: Iterable[DefaultPrivilegeEntry]) -> None:
        """Add finished default privilege records. In other tools' formats, they also make their schema managed."""
        for entry in entries:
            self._declared.default_privileges.append(entry)
            if self.foreign and entry.present and entry.role != PUBLIC and entry.schema is not None:
                self._declared.claims.append(("schema", entry.schema, entry.source))

    # Assertions

    def add_assertion(self, fields: Fields) -> None:
        """Add an entry of ``assertions``."""
        keys = {key for key in ("only", "role", *_ASSERTION_VERB_KEYS) if not fields.is_omitted(key)}
        if keys not in _ASSERTION_FORMS:
            message = f"invalid combination of keys in an assertion: {', '.join(sorted(keys)) or 'none'}"
            hint = "Use only with may, only with is, role with may_not, role with must, or tables_have."
            self._report.add(fields.path, message, hint)
            return

        allowed_roles: list[str] = []
        expiries = []
        for entry in map(_to_fields, fields.items("only")):
            allowed_roles += self.read_role_names(entry, "name")
            if entry["until"] is not None:
                expiries.append((entry["name"], entry["until"]))
        role = self.read_role_name(fields, "role")
        if fields.invalid:
            return
        objects = _read_selectors(fields.elements("object")) or (ObjectSelector(),)
        if_exists = bool(fields["if_exists"])
        if "must" in keys:
            check_required_objects(self._report, fields, fields["must"])
            requirement = Requirement(fields.path, fields["must"], role=str(role), objects=objects, if_exists=if_exists)
            self._declared.requirements.append(requirement)
            return
        # Every valid form has exactly one of these keys.
        (verb_key,) = keys.intersection(_ASSERTION_VERB_KEYS)
        check_assertion_objects(self._report, fields, fields[verb_key])
        assertion = Assertion(
            source=fields.path,
            verb=fields[verb_key],
            only=tuple(allowed_roles),
            role=role,
            objects=objects,
            allow=_read_selectors(fields.elements("allow")),
            expiries=tuple(expiries),
            if_exists=if_exists,
        )
        self._declared.assertions.append(assertion)


def _to_fields(item: Item) -> Fields:
    """Return a list item as a dict. A plain name is short for ``{name: ...}``."""
    if isinstance(item.value, Fields):
        return item.value
    fields = Fields(item.path)
    fields.put("name", item.value, item.path)
    return fields


def _read_attributes(fields: Fields) -> dict[str, Any]:
    """Return the role attributes that an entry sets. VALID UNTIL is the earlier of its two possible expiries."""
    valid_until = fields["password_valid_until"]
    until = fields["until"]
    if until is not None:
        if not isinstance(valid_until, datetime) or until < valid_until:
            valid_until = until
    values = {**fields.values, "valid_until": valid_until}
    return {name: values[name] for name in ATTRIBUTE_DEFAULTS if values.get(name) is not None}


def _read_selectors(objects: Iterable[Fields]) -> tuple[ObjectSelector, ...]:
    """Return a selector for each combination of type, schema and name in an assertion's objects."""
    selectors = []
    for fields in objects:
        types = fields.elements("type") or (None,)
        schemas = fields.elements("schema") or (None,)
        names = fields.elements("name") or (None,)
        for object_type, schema, name in product(types, schemas, names):
            selectors.append(ObjectSelector(object_type, schema, name, fields.elements("except")))
    return tuple(selectors)
