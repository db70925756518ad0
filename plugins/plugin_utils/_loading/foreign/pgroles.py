# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""pgroles' manifests: what they may contain, and what the same word means there.

docs/migration.md has the differences.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.common.privileges import KINDS, PUBLIC
from ....module_utils._engine.common.text_checks import CHECKS, InvalidValue
from ....module_utils._engine.manifest.builder import Builder
from ....module_utils._engine.manifest.declarations import Declarations
from ....module_utils._engine.manifest.spec import CONFIG, OBJECT_NAME, ON_TYPE, ON_TYPES, ROLE_OPTIONS, STATE
from ....module_utils._engine.model.policy import DesiredMembership, ExpectedDatabase
from ....module_utils._engine.validation.fields import Fields
from ....module_utils._engine.validation.options import IGNORED, Option, Options
from ....module_utils._engine.validation.report import Report
from ..document import Document
from .secrets import find_misplaced

#: What pgroles calls the roles that it makes from profiles.
_ROLE_PATTERN = "{schema}-{profile}"

_FLAG: Option = {"type": "bool"}
_FLAGS = ("login", "superuser", "createdb", "createrole", "inherit", "replication", "bypassrls")
_ROLE: Option = {"type": "str", "check": "role"}
_SCHEMA: Option = {"type": "str", "check": "schema"}
_PATTERN: Option = {"type": "str", "check": "role_pattern"}


def _check_grantee(text: str) -> Any:
    if text != "PUBLIC" and text.lower() == PUBLIC:
        raise InvalidValue(f"{show_value(text)} is no role's name: the pseudo-role is written PUBLIC")
    return CHECKS["grantee"](text)


def _required(option: Option) -> Option:
    return {**option, "required": True}


def _list(options: Options, **more: Any) -> Option:
    return {"type": "list", "elements": "dict", "options": options, **more}


_GRANTEE: Option = {"type": "str", "required": True, "check": _check_grantee}
_OBJECT: Options = {"type": {"type": "str", "required": True, "choices": list(KINDS)}, "name": OBJECT_NAME}
_ON_TYPE: Option = {**ON_TYPE, "required": True, "choices": list(ON_TYPES)}
_RULE: Options = {
    "privileges": {"type": "list", "elements": "str", "required": True, "nonempty": True},
    "ensure": STATE,
}
_NO_SCHEMA = "a profile's objects are in the schema that uses the profile: leave it out"
_NO_ROLE = {"role": "a profile names no role: its privileges go to the roles generated from it"}


def _object(options: Options, **more: Any) -> Option:
    return {"type": "dict", "required": True, "aliases": ["on"], "options": options, **more}


_PROFILE: Options = {
    "login": _FLAG,
    "inherit": _FLAG,
    "config": CONFIG,
    "grants": _list({**_RULE, "object": _object(_OBJECT, refused={"schema": _NO_SCHEMA})}, refused=_NO_ROLE),
    "default_privileges": _list({**_RULE, "on_type": _ON_TYPE}, refused=_NO_ROLE),
}

#: The settings that apply to a whole manifest.
_SETTINGS: Options = {
    "role_pattern": _PATTERN,
    "default_owner": _ROLE,
    "auth_providers": IGNORED,
    "profiles": {"type": "dict", "values": _PROFILE},
}

#: The lists of a manifest.
_LISTS: Options = {
    "schemas": _list(
        {
            "name": {"type": "str", "required": True, "check": "declared_schema"},
            "owner": _ROLE,
            "profiles": {"type": "list", "elements": "str", "check": "profile_name"},
            "role_pattern": _PATTERN,
        }
    ),
    "roles": _list(
        {
            "name": {"type": "str", "required": True, "check": "declared_role"},
            "external": _FLAG,
            "preserve_undeclared_grants": _FLAG,
            "privilege_reconciliation": {
                "type": "str",
                "choices": ["additive"],
                "aliases": ["privilegeReconciliation"],
            },
            **dict.fromkeys(_FLAGS, _FLAG),
            "connection_limit": ROLE_OPTIONS["connection_limit"],
            "comment": {"type": "str", "check": "comment"},
            "password": {
                "type": "dict",
                "options": {
                    "from_env": IGNORED,
                    "secretRef": IGNORED,
                    "secretKey": IGNORED,
                    "generate": IGNORED,
                },
            },
            "password_valid_until": {"type": "str", "check": "instant"},
            "config": CONFIG,
        },
        about="name",
        secret=True,
    ),
    "memberships": _list(
        {
            "role": _required(_ROLE),
            "members": _list({"name": _required(_ROLE), "inherit": _FLAG, "admin": _FLAG}),
            "exclusive": _FLAG,
        },
        about="role",
    ),
    "grants": _list({"role": _GRANTEE, "object": _object({**_OBJECT, "schema": _SCHEMA}), **_RULE}, about="role"),
    "default_privileges": _list(
        {
            "owner": _ROLE,
            "schema": _SCHEMA,
            "scope": {
                "type": "dict",
                "options": {
                    "type": {"type": "str", "required": True, "choices": ["schema", "global"]},
                    "schema": _SCHEMA,
                },
            },
            "grant": _list(
                {"role": _GRANTEE, "on_type": _ON_TYPE, **_RULE}, required=True, nonempty=True, about="role"
            ),
        }
    ),
    "retirements": _list(
        {
            "role": _required(_ROLE),
            "reassign_owned_to": _ROLE,
            "drop_owned": _FLAG,
            "terminate_sessions": _FLAG,
        },
        about="role",
    ),
}

MANIFEST: Options = {**_SETTINGS, **_LISTS}

#: Not even the default owner of another file is meant.
_NO_OWNER = "is required where there is no default_owner: pgroles would take postgres, which is written nowhere"


#: Views have types of their own.
_COVERS = {kind: (kind,) for kind in KINDS}


class PgrolesBuilder(Builder):
    """Adds what a manifest of pgroles declares."""

    foreign = True
    covers = _COVERS

    def __init__(self, declared: Declarations, manifest: Fields) -> None:
        super().__init__(declared)
        self._manifest = manifest

    def add_profile(self, name: str, fields: Fields) -> None:
        """Add a profile. Settings that it does not give are reset."""
        fields.values.setdefault("config", {})
        for item in (*fields.items("grants"), *fields.items("default_privileges")):
            _use_state(item.value)
        super().add_profile(name, fields)

    def add_schema(self, fields: Fields) -> None:
        """Add a schema. Without an owner it is the default owner's, also if it exists."""
        owner, profiles = self._manifest["default_owner"], self._manifest["profiles"] or {}
        bound = (profiles.get(name) for name in fields.texts("profiles"))
        if fields.omitted("owner") and fields["name"] is not None:
            if owner is not None:
                fields.put("owner", owner, self._manifest.path_of("default_owner"))
            elif any(profile is not None and profile.items("default_privileges") for profile in bound):
                self._refuse_without_owner(fields)
        if fields.omitted("role_pattern"):
            # Another file's pattern is none of this one's business.
            fields.values["role_pattern"] = self._manifest["role_pattern"] or _ROLE_PATTERN
        super().add_schema(fields)

    def _refuse_without_owner(self, fields: Fields) -> None:
        self._report.add(fields.path_of("owner"), _NO_OWNER)
        fields.broken.add("owner")

    def add_role(self, fields: Fields) -> None:
        """Add a role. Settings that it does not have are reset."""
        if fields["preserve_undeclared_grants"]:
            fields.values.setdefault("privilege_reconciliation", "additive")
        if not fields["external"]:
            fields.values.setdefault("config", {})
        source: Fields | None = fields["password"]
        if source is not None:
            self._check_password(fields, source)
        super().add_role(fields)

    def _check_password(self, fields: Fields, source: Fields) -> None:
        """Check where the password comes from, as pgroles does. This collection takes it from ``passwords``."""
        if fields["login"] is not True and not fields["external"]:
            self._report.add(source.path, "is only for a role with login: true", role=fields["name"])
        given = [key for key in ("from_env", "secretRef", "generate") if not source.omitted(key)]
        if len(given) != 1 and not source.broken:
            message = "must have exactly one of from_env, secretRef and generate"
            self._report.add(source.path, message, role=fields["name"])

    def read_edge(self, group: str, member: str, options: Fields) -> DesiredMembership:
        """Return a membership. An omitted ``inherit`` is true, also for one that exists."""
        edge = super().read_edge(group, member, options)
        return edge if edge.inherit is not None else replace(edge, inherit=True, inherit_omitted=True)

    def add_grant(self, fields: Fields) -> None:
        """Add a rule. One on a database makes the file one for that database: pgroles refuses any other."""
        target: Fields | None = fields["object"]
        if target is not None and target["type"] == "database" and isinstance(target["name"], str):
            database = ExpectedDatabase(target["name"], target.path_of("name"), connected=True)
            self._declared.databases.append(database)
        _use_state(fields)
        super().add_grant(fields)

    def add_default_privilege(self, fields: Fields) -> None:
        """Add default privileges. Their scope has to be said, in one of two ways."""
        if fields.omitted("owner") and self._manifest["default_owner"] is None:
            self._refuse_without_owner(fields)
        scope: Fields | None = fields.values.pop("scope", None)
        if scope is None:
            if fields.omitted("schema") and "scope" not in fields.broken:
                message = "must have schema, or scope: {type: global} for every schema of the owner"
                self._report.add(fields.path, message)
        elif not fields.omitted("schema"):
            self._report.add(scope.path, "excludes schema: leave one out")
        elif scope["type"] == "global" and not scope.omitted("schema"):
            self._report.add(scope.path_of("schema"), "unknown key 'schema' for the type global")
        elif scope["type"] == "schema" and scope.omitted("schema"):
            self._report.add(scope.path_of("schema"), "is required for the type schema")
        elif scope["schema"] is not None:
            fields.put("schema", scope["schema"], scope.path_of("schema"))
        for item in fields.items("grant"):
            _use_state(item.value)
        super().add_default_privilege(fields)


def _use_state(fields: Fields) -> None:
    """Take over what pgroles calls ``ensure``."""
    if fields["ensure"] is not None:
        fields.put("state", fields["ensure"], fields.path_of("ensure"))


def refuse_merged(report: Report, document: Document) -> None:
    """Report merge keys. pgroles does not know them, and passes over keys that it does not know: a role without LOGIN
    there would have it here. What kubectl sends has them resolved.
    """
    for path in document.merged:
        text = "has a merge key (<<), which pgroles passes over with all that it stands for: write the keys out"
        report.add(path, text)


def find_pgroles_secrets(content: Mapping[Any, Any]) -> Iterator[str]:
    """Return what no output may show: passwords in a wrong place, and what stands under keys that roles do not have."""
    roles = content.get("roles")
    for role in roles if isinstance(roles, list) else [roles]:
        if isinstance(role, Mapping):
            yield from find_misplaced(role, _LISTS["roles"]["options"])
