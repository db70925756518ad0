# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read all access in a cluster from the catalogs, without the collection's code.

Each fact comes with the exception that covers it, if any. The exceptions are the rows of the table "What a complete
manifest does not cover" in docs/reference/what-changes.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from tests.support.harness import Database

LEFT_OUT = "Whatever you leave out"
UNSTATED = "Properties that no entry states"
PERMITTED = "Privileges that an entry permits"
UNDECLARABLE = "What a manifest cannot declare"
BUILT_IN = "PUBLIC's built-in privileges"
WITH_ROLE = "Access that comes with a role"
SETUP = "The setup of PostgreSQL, extensions and cloud services"
RECORDED = "Access with a record of its own"
EXCEPTIONS = (LEFT_OUT, UNSTATED, PERMITTED, UNDECLARABLE, BUILT_IN, WITH_ROLE, SETUP, RECORDED)

#: Not an exception: the fact has no effect, like a setting of a role that cannot log in.
NO_EFFECT = "no effect"

#: The only role of a cloud service that the tests create.
PROVIDER = "rdsadmin"

# An ACL that is NULL has only the privileges of the owner and PUBLIC's built-in ones.
_PRIVILEGES = """
WITH objects(catalog, oid, position, schema, owner, code, acl, declarable) AS (
    SELECT tableoid, oid, 0, relnamespace, relowner, 'r', relacl, relkind <> 't' FROM pg_class
    UNION ALL SELECT c.tableoid, c.oid, attnum, relnamespace, relowner, 'c', attacl, true
              FROM pg_attribute JOIN pg_class AS c ON c.oid = attrelid WHERE NOT attisdropped
    UNION ALL SELECT tableoid, oid, 0, pronamespace, proowner, 'f', proacl, true FROM pg_proc
    UNION ALL SELECT tableoid, oid, 0, typnamespace, typowner, 'T', typacl,
                     typrelid = 0 OR (SELECT relkind = 'c' FROM pg_class WHERE oid = typrelid) FROM pg_type
    UNION ALL SELECT tableoid, oid, 0, oid, nspowner, 'n', nspacl, nspname <> 'pg_toast' FROM pg_namespace
    UNION ALL SELECT tableoid, oid, 0, NULL, datdba, 'd', datacl, NOT datistemplate FROM pg_database
    UNION ALL SELECT tableoid, oid, 0, NULL, spcowner, 't', spcacl, true FROM pg_tablespace
    UNION ALL SELECT tableoid, oid, 0, NULL, lanowner, 'l', lanacl, true FROM pg_language
    UNION ALL SELECT tableoid, oid, 0, NULL, fdwowner, 'F', fdwacl, true FROM pg_foreign_data_wrapper
    UNION ALL SELECT tableoid, oid, 0, NULL, srvowner, 'S', srvacl, true FROM pg_foreign_server
    UNION ALL SELECT 'pg_largeobject'::regclass, oid, 0, NULL, lomowner, 'L', lomacl, true FROM pg_largeobject_metadata
    UNION ALL SELECT tableoid, oid, 0, NULL, 10, 'p', paracl, true FROM pg_parameter_acl
)
SELECT pg_describe_object(o.catalog, o.oid, o.position), n.nspname, pg_get_userbyid(n.nspowner),
       coalesce(r.rolname, 'PUBLIC'), e.privilege_type, g.is_option, o.declarable,
       e.grantee = o.owner OR o.code = 'n' AND NOT g.is_option AND (
           e.grantee IN (SELECT relowner FROM pg_class WHERE relnamespace = o.oid)
           OR e.grantee IN (SELECT proowner FROM pg_proc WHERE pronamespace = o.oid)
           OR e.grantee IN (SELECT typowner FROM pg_type WHERE typnamespace = o.oid)),
       e.grantee = 0 AND i.initprivs IS NULL
           AND acldefault(o.code::"char", o.owner) @> makeaclitem(0, o.owner, e.privilege_type, false),
       i.initprivs @> makeaclitem(e.grantee, e.grantor, e.privilege_type, g.is_option),
       o.code = 'r' AND EXISTS (
           SELECT FROM pg_inherits JOIN pg_class AS p ON p.oid = inhparent, aclexplode(p.relacl) AS a
           WHERE inhrelid = o.oid AND (a.grantee, a.privilege_type) = (e.grantee, e.privilege_type)
             AND a.is_grantable >= g.is_option),
       o.code = 'n' AND e.grantee <> 0 AND e.privilege_type = 'USAGE' AND NOT g.is_option
           AND has_schema_privilege('public', o.oid, 'USAGE')
FROM objects AS o
CROSS JOIN aclexplode(o.acl) AS e
JOIN (VALUES (false), (true)) AS g(is_option) ON e.is_grantable OR NOT g.is_option
LEFT JOIN pg_roles AS r ON r.oid = e.grantee
LEFT JOIN pg_namespace AS n ON n.oid = o.schema
LEFT JOIN pg_init_privs AS i ON (i.classoid, i.objoid, i.objsubid) = (o.catalog, o.oid, o.position)
WHERE o.acl IS NOT NULL AND e.grantee <> 10
"""

_DEFAULT_PRIVILEGES = """
SELECT pg_get_userbyid(d.defaclrole), n.nspname, pg_get_userbyid(n.nspowner), d.defaclobjtype::text,
       coalesce(r.rolname, 'PUBLIC'), e.privilege_type, g.is_option
FROM pg_default_acl AS d
CROSS JOIN aclexplode(d.defaclacl) AS e
JOIN (VALUES (false), (true)) AS g(is_option) ON e.is_grantable OR NOT g.is_option
LEFT JOIN pg_roles AS r ON r.oid = e.grantee
LEFT JOIN pg_namespace AS n ON n.oid = d.defaclnamespace
"""

_MEMBERSHIPS = """
SELECT pg_get_userbyid(m.roleid), r.rolname, r.rolcreaterole AND m.grantor = 10 AND m.roleid >= 16384, to_jsonb(m)
FROM pg_auth_members AS m JOIN pg_roles AS r ON r.oid = m.member
"""

_SETTINGS = """
SELECT r.rolname, r.rolcanlogin, d.datname, d.datistemplate, unnest(s.setconfig) FROM pg_db_role_setting AS s
LEFT JOIN pg_roles AS r ON r.oid = s.setrole LEFT JOIN pg_database AS d ON d.oid = s.setdatabase
"""

_OWNERS = """
SELECT 'schema', nspname, pg_get_userbyid(nspowner) FROM pg_namespace WHERE nspname !~ '^pg_'
UNION ALL SELECT 'database', datname, pg_get_userbyid(datdba) FROM pg_database
UNION ALL SELECT 'relation', oid::regclass::text, pg_get_userbyid(relowner) FROM pg_class
          WHERE oid >= 16384 AND relkind IN ('r', 'v')
"""

_ATTRIBUTES = ("rolcanlogin", "rolsuper", "rolcreaterole", "rolcreatedb", "rolreplication", "rolbypassrls")

#: The exception for each fact, or None.
Access = Mapping[str, "str | None"]


class Rules(NamedTuple):
    """What the exceptions depend on. ``shared`` and ``own`` are the manifests of the cluster and of the database."""

    admin: str
    shared: Mapping[str, Any]
    own: Mapping[str, Any]

    def list_entries(self, section: str) -> list[Any]:
        return [*_as_list(self.shared.get(section, [])), *_as_list(self.own.get(section, []))]

    def get_role(self, name: str) -> Mapping[str, Any]:
        return next((role for role in self.list_entries("roles") if role["name"] == name), {})

    def get_schema(self, name: str) -> Mapping[str, Any]:
        entries = self.list_entries("schemas")
        return next((each for each in entries if any(fnmatchcase(name, item) for item in _as_list(each["name"]))), {})

    def ignores(self, section: str, name: str) -> bool:
        return any(fnmatchcase(name, pattern) for pattern in self.list_entries(section))

    def states_option(self, group: str, member: str, option: str) -> bool:
        entries = [each for each in self.list_entries("memberships") if group in _as_list(each["role"])]
        items = [item for each in entries for item in _as_list(each.get("members", []))]
        return any(isinstance(item, dict) and item["name"] == member and option in item for item in items)

    def exempt_role(self, name: str) -> str | None:
        if self.ignores("ignore_roles", name):
            return LEFT_OUT
        if name in (self.admin, "postgres"):
            return WITH_ROLE
        return SETUP if name == PROVIDER else None

    def exempt_grantee(self, name: str, schema: str | None, schema_owner: str | None) -> str | None:
        if self.get_role(name).get("privilege_reconciliation") == "additive":
            return LEFT_OUT
        if schema is not None and not self.get_schema(schema):
            if self.ignores("ignore_schemas", schema):
                return LEFT_OUT
            if schema_owner == PROVIDER and schema != "public":
                return SETUP
        return self.exempt_role(name)


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def read_access(db: Database, rules: Rules) -> Access:
    """Return the access in a cluster whose only other database, ``postgres``, is excluded."""
    access: dict[str, str | None] = {}
    for reader in (_read_privileges, _read_default_privileges, _read_memberships, _read_roles, _read_others):
        for fact, exception in reader(db, rules):
            # Grantors do not matter, so several rows can have the same fact.
            key = fact.replace(db.name, "@DB")
            access[key] = access.get(key, exception) and exception
    return access


def list_differences(first: Access, second: Access) -> list[str]:
    """Return the facts that only one side has, and that no exception covers."""
    lost = [f"- {fact}" for fact in first.keys() - second.keys() if first[fact] is None]
    gained = [f"+ {fact}" for fact in second.keys() - first.keys() if second[fact] is None]
    return sorted(lost + gained)


def _read_privileges(db: Database, rules: Rules) -> Iterator[tuple[str, str | None]]:
    for target, schema, schema_owner, grantee, privilege, option, *flags in db.query(_PRIVILEGES, prepare=True):
        declarable, of_owner, built_in, initial, on_parent, through_public = flags
        conditions = {
            LEFT_OUT: target == "database postgres",
            UNDECLARABLE: not declarable,
            WITH_ROLE: of_owner,
            BUILT_IN: built_in or (target, grantee, privilege) == ("schema public", "PUBLIC", "USAGE"),
            SETUP: initial,
            PERMITTED: on_parent,
            NO_EFFECT: through_public,
        }
        exception = next((name for name, holds in conditions.items() if holds), None)
        fact = f"{grantee}: {privilege}{' with grant option' * option} on {target}"
        yield fact, exception or rules.exempt_grantee(grantee, schema, schema_owner)


def _read_default_privileges(db: Database, rules: Rules) -> Iterator[tuple[str, str | None]]:
    for owner, schema, schema_owner, kind, grantee, privilege, option in db.query(_DEFAULT_PRIVILEGES):
        exception = rules.exempt_grantee(grantee, schema, schema_owner)
        if grantee == owner:
            exception = WITH_ROLE
        elif grantee == "PUBLIC" and kind in ("f", "T"):
            exception = BUILT_IN
        elif rules.exempt_role(owner) in (LEFT_OUT, SETUP):
            exception = rules.exempt_role(owner)
        yield (
            f"{grantee}: {privilege}{' with grant option' * option} on future {kind} of {owner} in {schema}",
            exception,
        )


def _read_memberships(db: Database, rules: Rules) -> Iterator[tuple[str, str | None]]:
    for group, member, may_be_creator, row in db.query(_MEMBERSHIPS):
        exception = rules.exempt_role(member) or _exempt_directory_user(member, rules)
        if rules.ignores("ignore_roles", group):
            exception = LEFT_OUT
        elif may_be_creator and row["admin_option"] and not (row.get("inherit_option", True) or row["set_option"]):
            exception = WITH_ROLE
        yield f"{member}: member of {group}", exception
        if row["admin_option"]:
            yield f"{member}: admin option on {group}", exception
        for option in ("inherit", "set"):
            if row.get(f"{option}_option"):
                unstated = None if rules.states_option(group, member, option) else UNSTATED
                yield f"{member}: {option} option on {group}", exception or unstated


def _exempt_directory_user(name: str, rules: Rules) -> str | None:
    is_deleted = not any(entry.get("manage_logins") for entry in rules.list_entries("memberships"))
    return RECORDED if name.startswith("ldap_") and is_deleted and not rules.get_role(name) else None


def _read_roles(db: Database, rules: Rules) -> Iterator[tuple[str, str | None]]:
    for (role,) in db.query("SELECT to_jsonb(r) FROM pg_authid AS r"):
        name = role["rolname"]
        exception = LEFT_OUT if rules.get_role(name).get("external") else rules.exempt_role(name)
        for attribute in _ATTRIBUTES:
            if role[attribute]:
                recorded = _exempt_directory_user(name, rules) if attribute == "rolcanlogin" else None
                yield f"{name}: {attribute}", exception or recorded
        if not role["rolinherit"]:
            yield f"{name}: NOINHERIT", exception or (None if rules.get_role(name) else UNSTATED)
        for limit in ("rolconnlimit", "rolvaliduntil"):
            if role[limit] not in (-1, None, "infinity"):
                yield f"{name}: {limit} {role[limit]}", exception or (None if role["rolcanlogin"] else NO_EFFECT)
        if role["rolpassword"]:
            yield f"{name}: password {role['rolpassword']}", UNSTATED

    for name, can_log_in, database, is_template, setting in db.query(_SETTINGS):
        entry = rules.get_role(name)
        if name is None or is_template:
            exception = UNDECLARABLE
        elif database == "postgres" or entry.get("external") or entry.get("config") == "unchanged":
            exception = LEFT_OUT
        else:
            exception = rules.exempt_role(name) or (None if can_log_in else NO_EFFECT)
        yield f"{name}: setting {setting} in {database}", exception


def _read_others(db: Database, rules: Rules) -> Iterator[tuple[str, str | None]]:
    for kind, name, owner in db.query(_OWNERS):
        stated = {"schema": "owner" in rules.get_schema(name), "database": "database_owner" in rules.own}
        yield f"{owner}: owner of {kind} {name}", None if stated.get(kind) else UNSTATED
    for (policy,) in db.query("SELECT p::text FROM pg_policies AS p"):
        yield f"policy {policy}", UNDECLARABLE
    for (mapping,) in db.query("SELECT usename || ' on ' || srvname FROM pg_user_mappings"):
        yield f"user mapping for {mapping}", UNDECLARABLE
    if db.state.execute("SELECT to_regclass('role_reconcile.temporary_access_policy')").fetchone() != (None,):
        for group, member in db.state.execute("SELECT role, member FROM role_reconcile.temporary_access_policy"):
            yield f"{member}: eligible for {group}", None
    query = "SELECT rolname FROM pg_roles, pg_namespace AS n, aclexplode(n.nspacl) AS e"
    for (name,) in db.state.execute(f"{query} WHERE nspname = 'role_reconcile' AND e.grantee = pg_roles.oid"):
        yield f"{name}: state reader", rules.exempt_role(name) or (None if rules.get_role(name) else UNDECLARABLE)
