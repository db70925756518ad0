# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Answer words that people know from SQL and from community.postgresql with what to write here."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

_ROLES = "roles: [{name: app}]"
_GRANTS = "grants: [{role: app, privileges: [SELECT], object: {type: table, schema: shop, name: orders}}]"
_OBJECT = "object: {type: table, schema: shop, name: orders}"
_MEMBERS = "members: [app]"
_EXISTING = "Remove it: a role that does not exist is always an error."
_UNTRUSTED = "Remove it: every name and value is quoted."
_NEVER_DROPPED = "Remove it: schemas are never dropped."


def _each(words: str, advice: str) -> Mapping[str, str]:
    return dict.fromkeys(words.split(), advice)


#: By an option that only this place has: the word, and what to write instead of it or a whole sentence.
KEY_HINTS: Mapping[str, Mapping[str, str]] = {
    # Options for the connection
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
    # Options of the module, and the sections of a manifest file
    "retirements": {
        "mode": "reconciliation_mode",
        "state": "Remove it: what is listed will exist, and retirements removes roles.",
        **_each("name users role_attr_flags conn_limit expires comment configuration", _ROLES),
        "password": "login_password for this login, or passwords: {app: ...} for a role",
        **_each("privs priv privileges type objs obj object grant_option", _GRANTS),
        **_each("groups group target_roles members", "memberships: [{role: readers, members: [app]}]"),
        "schema": "schemas: [{name: shop}]",
        "owner": "schemas: [{name: shop, owner: app}]",
        **_each("reassign_owned_by new_owner", "retirements: [{role: old, reassign_owned_to: app}]"),
        **_each("fail_on_role fail_on_user", _EXISTING),
        "default_owner": "owner in each entry of schemas and default_privileges",
        "scope": "Write ignore_roles here, patterns in schemas, and roles to drop in retirements.",
    },
    # roles
    "connection_limit": {
        **_each("user username rolename role_name", "name"),
        **_each("role_attr_flags flags attributes options", "a key for each flag, such as login: true"),
        "state": "Remove it: a listed role will exist. To drop one, list it in retirements.",
        "ensure": "Remove it: a listed role will exist. To drop one, list it in retirements.",
        **_each("expires valid expiry valid_until", "password_valid_until"),
        "conn_limit": "connection_limit",
        **_each("configuration settings set parameters", "config"),
        "reset_unspecified_configuration": "Remove it: config always lists all settings.",
        "quote_configuration_values": _UNTRUSTED,
        **_each(
            "password pass password_from_env from_env",
            "Remove it, and set the option passwords: a dict of passwords by role, from any lookup.",
        ),
        "encrypted": "Remove it: passwords are always hashed.",
        "no_password_changes": "Remove it, and set the option update_password: on_create.",
        **_each("priv privs privileges grants", f"Remove it, and write {_GRANTS}."),
        **_each("groups group in_role memberships", "member_of"),
        **_each("members role admin users", "memberships: [{role: readers, members: [app]}]"),
        **{
            f"no{name}": f"{name}: false"
            for name in ("login", "superuser", "createdb", "createrole", "inherit", "replication", "bypassrls")
        },
        "fail_on_user": "Remove it: a role that cannot be dropped stops the run.",
    },
    # memberships
    "exclusive": {
        **_each("group groups source_role source_roles name", "role"),
        **_each("target_role target_roles user users member to", _MEMBERS),
        **_each("admin admin_option with_admin_option", "members: [{name: app, admin: true}]"),
        "state": "Remove it, and list in members who is to be one.",
        "fail_on_role": _EXISTING,
    },
    # A member
    "admin": {
        **_each("admin_option with_admin_option", "admin"),
        **_each("role user member group", "name"),
    },
    # default_privileges, and the rules in them
    "grant": {
        **_each("target_roles for_role role_owner for", "owner"),
        **_each(
            "privs privileges objs roles role type on_type grants",
            "grant: [{role: app, privileges: [SELECT], on_type: table}]",
        ),
        "state": "Remove it. To revoke, write state: absent in an item of grant.",
        "scope": "Remove it: without schema it is for all schemas.",
    },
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
        "session_role": "Remove it, and set the option session_role, which is for the whole run.",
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
        "comment": "Remove it: comments on schemas are not managed.",
        "grants": "Remove it: grants are a section of their own, or a part of a profile.",
    },
    # retirements
    "reassign_owned_to": {
        **_each("name user reassign_owned_by", "role"),
        **_each("new_owner reassign_to owner", "reassign_owned_to"),
        "state": "Remove it: a role in retirements is dropped.",
        "all_databases": "Remove it: a role is dropped from every database.",
    },
}


def find_key_hint(word: str, options: Collection[str]) -> tuple[str | None, str | None]:
    """Return the option that the word stands for and a hint, each None if unknown. ``options``: those of the place."""
    for mark, words in KEY_HINTS.items():
        advice = words.get(word.lower()) if mark in options else None
        if advice is not None:
            name = re.match(r"\w*", advice)
            meant = name.group() if name else ""
            return meant if meant in options else None, advice if advice.endswith(".") else f"Write {advice}."
    return None, None
