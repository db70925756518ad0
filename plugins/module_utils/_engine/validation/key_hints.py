# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hints for unknown keys that users know from SQL, community.postgresql or pgroles."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import NamedTuple

from ..common.privileges import BOOLEAN_ATTRIBUTES

_ROLES = "roles: [{name: app}]"
_GRANTS = "grants: [{role: app, privileges: [SELECT], object: {type: table, schema: shop, name: orders}}]"
_OBJECT = "object: {type: table, schema: shop, name: orders}"
_MEMBERS = "members: [app]"
_EXISTING = "Remove it, because a missing role is always an error."
_UNTRUSTED = "Remove it, because all names and values are always quoted."
_ALWAYS_CREATED = "Remove it, because listed roles are always created. To drop one, list it in retirements."
_NEVER_DROPPED = "Remove it, because schemas are never dropped."


class KeyHint(NamedTuple):
    """A hint for an unknown key, and the valid key that the user most likely meant, if any."""

    text: str
    option: str | None


def _each(keys: str, advice: str) -> Mapping[str, str]:
    return dict.fromkeys(keys.split(), advice)


#: Each kind of dict is identified by one of its valid keys, and maps unknown keys to advice. The advice is either a
#: full sentence, or a replacement for the key. The first match applies.
KEY_HINTS: Mapping[str, Mapping[str, str]] = {
    # Connection options
    "login_db": {
        **_each("db database dbname db_name", "login_db"),
        **_each("host hostname server", "login_host"),
        "port": "login_port",
        **_each("login user username", "login_user"),
        "pass": "login_password",
        **_each("socket unix_socket", "login_unix_socket"),
        "sslmode": "ssl_mode",
        "sslrootcert": "ca_cert",
        "trust_input": _UNTRUSTED,
    },
    # Module options and manifest sections
    "retirements": {
        "mode": "reconciliation_mode",
        "state": _ALWAYS_CREATED,
        **_each("name users role_attr_flags conn_limit expires comment configuration", _ROLES),
        "password": "login_password for this login, or passwords: {app: ...} for a role",
        **_each("privs priv privileges type objs obj object grant_option", _GRANTS),
        **_each("groups group target_roles members", "memberships: [{role: readers, members: [app]}]"),
        "schema": "schemas: [{name: shop}]",
        "owner": "schemas: [{name: shop, owner: app}]",
        **_each("reassign_owned_by new_owner", "retirements: [{role: old, reassign_owned_to: app}]"),
        **_each("fail_on_role fail_on_user", _EXISTING),
        "default_owner": "owner in each entry of schemas and default_privileges",
        "scope": "Use ignore_roles, patterns in schemas, and retirements instead.",
    },
    # roles
    "connection_limit": {
        **_each("user username rolename role_name", "name"),
        **_each("role_attr_flags flags attributes options", "a key for each flag, such as login: true"),
        **_each("state ensure", _ALWAYS_CREATED),
        **_each("expires valid expiry valid_until", "password_valid_until"),
        "conn_limit": "connection_limit",
        **_each("configuration settings set parameters", "config"),
        "reset_unspecified_configuration": "Remove it, because settings that config does not list are always reset.",
        "quote_configuration_values": _UNTRUSTED,
        **_each(
            "password pass password_from_env from_env",
            "Remove it, and set the passwords option to a dict of passwords by role name.",
        ),
        "encrypted": "Remove it, because passwords are always hashed.",
        "no_password_changes": "Remove it, and set the module option update_password: on_create.",
        **_each("priv privs privileges grants", f"Remove it, and write {_GRANTS}."),
        **_each("groups group in_role memberships", "member_of"),
        **_each("members role admin users", "memberships: [{role: readers, members: [app]}]"),
        **{f"no{name}": f"{name}: false" for name in BOOLEAN_ATTRIBUTES},
        "fail_on_user": "Remove it, because a role that cannot be dropped is always an error.",
    },
    # memberships
    "exclusive": {
        **_each("group groups source_role source_roles name", "role"),
        **_each("target_role target_roles user users member to", _MEMBERS),
        **_each("admin admin_option with_admin_option", "members: [{name: app, admin: true}]"),
        "state": "Remove it, and list the intended members in members.",
        "fail_on_role": _EXISTING,
    },
    # An item of members or member_of
    "admin": {
        **_each("admin_option with_admin_option", "admin"),
        **_each("role user member group", "name"),
    },
    # default_privileges
    "grant": {
        **_each("target_roles for_role role_owner for", "owner"),
        **_each(
            "privs privileges objs roles role type on_type grants",
            "grant: [{role: app, privileges: [SELECT], on_type: table}]",
        ),
        "state": "Remove it. To revoke, write state: absent in an item of grant.",
        "scope": "Name its schema in the key schema instead. An entry without that key applies to all schemas.",
    },
    # An item of default_privileges[].grant
    "on_type": {
        **_each("type objs obj object on", "on_type: table"),
        **_each("privs priv", "privileges: [SELECT]"),
        **_each("roles grantee to user", "role"),
        "ensure": "state",
    },
    # grants
    "state": {
        **_each("privs priv grant", "privileges: [SELECT]"),
        **_each("roles role_name grantee to user users name target_roles", "role"),
        "ensure": "state",
        **_each(
            "on type objs obj objects schema table tables view sequence function obj_type",
            _OBJECT,
        ),
        **_each("db database", "object: {type: database}"),
        **_each("grant_option admin_option with_grant", "with_grant_option"),
        "session_role": "Remove it, and set the module option session_role, which applies to the whole task.",
        "fail_on_role": _EXISTING,
    },
    # The object of a grant
    "type": {
        **_each("objs obj obj_name table object", "name"),
        **_each("obj_type kind on_type", "type"),
    },
    # schemas
    "owner": {
        **_each("schema schema_name", "name"),
        "authorization": "owner",
        **_each("state cascade_drop ensure", _NEVER_DROPPED),
        "comment": "Remove it, because comments on schemas are not managed.",
        "grants": "Move it to the top-level grants, or to a profile.",
    },
    # retirements
    "reassign_owned_to": {
        **_each("name user reassign_owned_by", "role"),
        **_each("new_owner reassign_to owner", "reassign_owned_to"),
        "state": "Remove it, because a retired role is always dropped.",
        "all_databases": "Remove it, because a retirement always covers all databases.",
    },
}


def find_key_hint(key: str, options: Collection[str]) -> KeyHint | None:
    """Return advice for an unknown key in a dict whose valid keys are ``options``, or None if there is none."""
    for marker, advice_by_key in KEY_HINTS.items():
        advice = advice_by_key.get(key.lower())
        if advice is None or marker not in options:
            continue
        first_word = re.split(r"\W", advice)[0]
        intended = first_word if first_word in options else None
        if not advice.endswith("."):
            advice = f"Write {advice}."
        return KeyHint(advice, intended)
    return None
