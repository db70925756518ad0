# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The keys of a pgroles manifest, in the format of ``validation/options.py``."""

from __future__ import annotations

from typing import Any

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.common.privileges import FOREIGN_TABLE, KINDS, PUBLIC
from ....module_utils._engine.common.text_checks import CHECKS, InvalidValue
from ....module_utils._engine.manifest.spec_privileges import (
    OBJECT_NAME,
    ON_TYPE,
    REFUSED_PROFILE_ROLE,
    REFUSED_PROFILE_SCHEMA,
    STATE,
)
from ....module_utils._engine.manifest.spec_roles import ROLE_OPTIONS
from ....module_utils._engine.manifest.spec_shared import CONFIG
from ....module_utils._engine.validation.options import IGNORED, Option, Options, required


def _check_grantee(text: str) -> Any:
    # pgroles recognizes the pseudo-role only in uppercase.
    if text != "PUBLIC" and text.lower() == PUBLIC:
        raise InvalidValue(f"{show_value(text)} is not a valid role name", "Write the pseudo-role as PUBLIC.")
    return CHECKS["grantee"](text)


def _list_of(options: Options, **properties: Any) -> Option:
    return {"type": "list", "elements": "dict", "options": options, **properties}


def _object_with(options: Options, **properties: Any) -> Option:
    return {"type": "dict", "required": True, "aliases": ["on"], "options": options, **properties}


_FLAG: Option = {"type": "bool"}
_ROLE: Option = {"type": "str", "check": "role"}
_SCHEMA: Option = {"type": "str", "check": "schema"}
_ROLE_PATTERN: Option = {"type": "str", "check": "role_pattern"}
_GRANTEE: Option = {"type": "str", "required": True, "check": _check_grantee}

_OBJECT: Options = {"type": {"type": "str", "required": True, "choices": [*KINDS, FOREIGN_TABLE]}, "name": OBJECT_NAME}

_PRIVILEGES: Options = {
    "privileges": {"type": "list", "elements": "str", "required": True, "nonempty": True},
    "ensure": STATE,
}

_PROFILE: Options = {
    "login": _FLAG,
    "inherit": _FLAG,
    "config": CONFIG,
    "grants": _list_of(
        {**_PRIVILEGES, "object": _object_with(_OBJECT, refused=REFUSED_PROFILE_SCHEMA)}, refused=REFUSED_PROFILE_ROLE
    ),
    "default_privileges": _list_of({**_PRIVILEGES, "on_type": required(ON_TYPE)}, refused=REFUSED_PROFILE_ROLE),
}

_SCHEMA_ENTRY: Options = {
    "name": {"type": "str", "required": True, "check": "declared_schema"},
    "owner": _ROLE,
    "profiles": {"type": "list", "elements": "str", "check": "profile_name"},
    "role_pattern": _ROLE_PATTERN,
}

ROLE_ENTRY: Options = {
    "name": {"type": "str", "required": True, "check": "declared_role"},
    "external": _FLAG,
    "preserve_undeclared_grants": _FLAG,
    "privilege_reconciliation": ROLE_OPTIONS["privilege_reconciliation"],
    **dict.fromkeys(("login", "superuser", "createdb", "createrole", "inherit", "replication", "bypassrls"), _FLAG),
    "connection_limit": ROLE_OPTIONS["connection_limit"],
    "comment": {"type": "str", "check": "comment"},
    "password": {"type": "dict", "options": dict.fromkeys(("from_env", "secretRef", "secretKey", "generate"), IGNORED)},
    "password_valid_until": {"type": "str", "check": "timestamp"},
    "config": CONFIG,
}

_MEMBERSHIP_ENTRY: Options = {
    "role": required(_ROLE),
    "members": _list_of({"name": required(_ROLE), "inherit": _FLAG, "admin": _FLAG}),
    "exclusive": _FLAG,
}

_GRANT_ENTRY: Options = {"role": _GRANTEE, "object": _object_with({**_OBJECT, "schema": _SCHEMA}), **_PRIVILEGES}

_DEFAULT_PRIVILEGE_ENTRY: Options = {
    "owner": _ROLE,
    "schema": _SCHEMA,
    "scope": {
        "type": "dict",
        "options": {"type": {"type": "str", "required": True, "choices": ["schema", "global"]}, "schema": _SCHEMA},
    },
    "grant": _list_of(
        {"role": _GRANTEE, "on_type": required(ON_TYPE), **_PRIVILEGES}, required=True, nonempty=True, about="role"
    ),
}

_RETIREMENT_ENTRY: Options = {
    "role": required(_ROLE),
    "reassign_owned_to": _ROLE,
    "drop_owned": _FLAG,
    "terminate_sessions": _FLAG,
}

#: The top-level keys.
MANIFEST: Options = {
    "role_pattern": _ROLE_PATTERN,
    "default_owner": _ROLE,
    "auth_providers": IGNORED,
    "profiles": {"type": "dict", "values": _PROFILE},
    "schemas": _list_of(_SCHEMA_ENTRY),
    "roles": _list_of(ROLE_ENTRY, about="name", secret=True),
    "memberships": _list_of(_MEMBERSHIP_ENTRY, about="role"),
    "grants": _list_of(_GRANT_ENTRY, about="role"),
    "default_privileges": _list_of(_DEFAULT_PRIVILEGE_ENTRY),
    "retirements": _list_of(_RETIREMENT_ENTRY, about="role"),
}
