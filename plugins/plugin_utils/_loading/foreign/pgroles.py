# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read pgroles manifests with the meaning that pgroles gives them. See docs/reference/pgroles-files.md."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from ....module_utils._engine.common.privileges import FOREIGN_TABLE, KINDS
from ....module_utils._engine.common.secrets import Secrets
from ....module_utils._engine.manifest.builder import Builder
from ....module_utils._engine.manifest.declarations import EntryCollector
from ....module_utils._engine.manifest.manifest_validator import ManifestValidator
from ....module_utils._engine.model.policy import PGROLES, DesiredMembership, ExpectedDatabase
from ....module_utils._engine.validation.fields import Fields
from ..document import Document
from .pgroles_spec import MANIFEST, ROLE_ENTRY
from .secrets import find_misplaced_values

_DEFAULT_ROLE_PATTERN = "{schema}-{profile}"

_BUNDLE_KEYS = dict.fromkeys(
    ("sources", "shared", "policy"),
    ("pgroles bundles are not supported", "Merge the bundle into one pgroles manifest."),
)

#: In pgroles, ``table`` does not include views. ``NameResolver`` tells foreign tables from other tables.
_COVERS = {**{kind: (kind,) for kind in KINDS}, FOREIGN_TABLE: ("table",)}


def add_pgroles_manifest(declared: EntryCollector, secrets: Secrets, document: Document) -> None:
    """Validate a pgroles manifest, and add its entries to ``declared`` and its possible secrets to ``secrets``."""
    declared.formats[document.path] = PGROLES
    report = declared.report
    # pgroles ignores "<<" like any unknown key, so a role without LOGIN there could have it here.
    for path in document.merge_key_paths:
        report.add(path, "has a merge key (<<), which pgroles ignores", "Write out the merged keys.")
    secrets.add_all(_find_secrets(document.content))
    validator = ManifestValidator(report, native=True, foreign=True)
    fields = validator.read_fields(document.content, {"options": MANIFEST, "refused": _BUNDLE_KEYS}, document.path)
    if fields is None:
        return
    PgrolesBuilder(declared, fields).add_sections(fields)
    if not report.problems and fields.values.keys() <= {"auth_providers"}:
        report.add(document.path, "declares nothing, because it has no manifest section")


def _find_secrets(content: Mapping[Any, Any]) -> Iterator[str]:
    roles = content.get("roles")
    if not isinstance(roles, list):
        roles = [roles]
    for role in roles:
        if isinstance(role, Mapping):
            yield from find_misplaced_values(role, ROLE_ENTRY)


class PgrolesBuilder(Builder):
    """Translates each entry of one pgroles manifest into its native form, and then adds it."""

    foreign = True
    covers = _COVERS
    fallback_owner = "postgres"

    def __init__(self, declared: EntryCollector, manifest: Fields) -> None:
        super().__init__(declared)
        self._manifest = manifest

    def add_profile(self, name: str, fields: Fields) -> None:
        """Add a profile. Settings that it omits are reset."""
        fields.values.setdefault("config", {})
        for entry in fields.elements("grants") + fields.elements("default_privileges"):
            _translate_ensure(entry)
        super().add_profile(name, fields)

    def add_schema(self, fields: Fields) -> None:
        """Add a schema. Without an owner, it belongs to the file's default owner, even if it already exists."""
        if fields.is_omitted("owner") and fields["name"] is not None:
            default_owner = self._manifest["default_owner"]
            if default_owner is not None:
                fields.put("owner", default_owner, self._manifest.path_of("default_owner"))
        if fields.is_omitted("role_pattern"):
            # The pattern of another file must not apply.
            fields.values["role_pattern"] = self._manifest["role_pattern"] or _DEFAULT_ROLE_PATTERN
        super().add_schema(fields)

    def add_role(self, fields: Fields) -> None:
        """Add a role. Settings that it omits are reset."""
        if fields["preserve_undeclared_grants"]:
            fields.values.setdefault("privilege_reconciliation", "additive")
        if not fields["external"]:
            fields.values.setdefault("config", {})
        if fields["password"] is not None:
            self._check_password_source(fields, fields["password"])
        super().add_role(fields)

    def _check_password_source(self, role: Fields, source: Fields) -> None:
        """Validate ``password`` as pgroles does, although the password itself comes from the ``passwords`` option."""
        if role["login"] is not True and not role["external"]:
            self._report.add(source.path, "requires login: true", role=role["name"])
        source_count = sum(not source.is_omitted(key) for key in ("from_env", "secretRef", "generate"))
        if source_count != 1 and not source.invalid:
            message = "must have exactly one of from_env, secretRef and generate"
            self._report.add(source.path, message, role=role["name"])

    def read_membership(self, group: str, member: str, options: Fields) -> DesiredMembership:
        """Return a membership. An omitted ``inherit`` means true, even for an existing membership."""
        membership = super().read_membership(group, member, options)
        if membership.inherit is None:
            return replace(membership, inherit=True, inherit_omitted=True)
        return membership

    def add_grant(self, fields: Fields) -> None:
        """Add a grant. pgroles allows grants only on the connected database, so one pins the file to that database."""
        target: Fields | None = fields["object"]
        if target is not None and target["type"] == "database" and isinstance(target["name"], str):
            database = ExpectedDatabase(target["name"], target.path_of("name"), connected=True)
            self._declared.databases.append(database)
        _translate_ensure(fields)
        super().add_grant(fields)

    def add_default_privilege(self, fields: Fields) -> None:
        """Add default privileges, which need either ``schema`` or ``scope``."""
        if fields.is_omitted("owner") and self._manifest["default_owner"] is None:
            # The default owner of another file must not apply.
            fields.put("owner", self.fallback_owner, fields.path_of("owner"))
        self._translate_scope(fields)
        for grant in fields.elements("grant"):
            _translate_ensure(grant)
        super().add_default_privilege(fields)

    def _translate_scope(self, fields: Fields) -> None:
        scope: Fields | None = fields.values.pop("scope", None)
        if scope is None:
            if fields.is_omitted("schema") and "scope" not in fields.invalid:
                hint = "Use scope: {type: global} for all schemas."
                self._report.add(fields.path, "must have schema or scope", hint)
        elif not fields.is_omitted("schema"):
            self._report.add(scope.path, "cannot be combined with schema", "Remove one of them.")
        elif scope["type"] == "global" and not scope.is_omitted("schema"):
            self._report.add(scope.path_of("schema"), "is not allowed for the type global")
        elif scope["type"] == "schema" and scope.is_omitted("schema"):
            self._report.add(scope.path_of("schema"), "is required for the type schema")
        elif scope["schema"] is not None:
            fields.put("schema", scope["schema"], scope.path_of("schema"))


def _translate_ensure(fields: Fields) -> None:
    """Set ``state`` from its pgroles equivalent. In pgroles, a privilege on a missing object counts as absent."""
    if fields["ensure"] is not None:
        fields.put("state", fields["ensure"], fields.path_of("ensure"))
    if fields["ensure"] == "absent":
        fields.put("if_exists", True, fields.path_of("ensure"))
