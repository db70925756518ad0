# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Generate manifest entries and manual changes for one fixed cluster, which has every kind of object and grantee."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from random import Random
from typing import Any, NamedTuple

from tests.support.cluster_access import PROVIDER
from tests.support.harness import Cluster, Database, Runner
from tests.support.repository import Repository

_SETUP = f"""
CREATE ROLE owner; CREATE ROLE maker; CREATE ROLE ann; CREATE ROLE ben; CREATE ROLE staff; CREATE ROLE team;
CREATE ROLE old; CREATE ROLE vendor LOGIN; CREATE ROLE lease_1 LOGIN; CREATE ROLE {PROVIDER};
ALTER DATABASE @DB OWNER TO owner;
CREATE SCHEMA cloud AUTHORIZATION {PROVIDER}; CREATE TABLE cloud.status ();
CREATE EXTENSION pg_buffercache;
CREATE FOREIGN DATA WRAPPER wrapper; CREATE SERVER remote FOREIGN DATA WRAPPER wrapper;
ALTER SERVER remote OWNER TO owner;
SET ROLE owner;
CREATE SCHEMA shop; CREATE SCHEMA crm; CREATE SCHEMA dbt;
CREATE TABLE shop.orders (id serial, total int); CREATE TABLE shop.cards (id int, number int);
CREATE VIEW shop.report AS SELECT 1 AS id; CREATE MATERIALIZED VIEW shop.totals AS SELECT 1 AS id;
CREATE FOREIGN TABLE shop.imports (id int) SERVER remote;
CREATE FUNCTION shop.price(int) RETURNS int RETURN 1; CREATE PROCEDURE shop.close() BEGIN ATOMIC END;
CREATE TYPE shop.mood AS ENUM (); CREATE DOMAIN crm.score AS int;
CREATE TABLE crm.leads (id int); CREATE SEQUENCE crm.numbers; CREATE TABLE dbt.sales (); CREATE TABLE public.notes ();
CREATE TABLE shop.events (id int) PARTITION BY LIST (id); CREATE TABLE crm.events_1 PARTITION OF shop.events DEFAULT;
SELECT lo_create(7); GRANT SELECT ON crm.leads TO old;
RESET ROLE
"""

# Cluster.clean would replace the server to undo these.
_CLEANUP = """
DELETE FROM pg_auth_members WHERE member = 'pg_monitor'::regrole
    AND roleid::regrole::text IN ('pg_read_all_data', 'pg_signal_backend', 'postgres');
DELETE FROM pg_db_role_setting WHERE setrole = 0;
REVOKE ALL ON PARAMETER log_statement FROM PUBLIC, pg_monitor CASCADE
"""


class Target(NamedTuple):
    """An object, as GRANT and as a manifest name it. Entries and statements choose one of its privileges."""

    sql: str
    privileges: str
    type: str
    name: str | None
    schema: str | None = None
    column: str | None = None


_OWNED = [
    Target("shop.orders", "SELECT,INSERT,TRUNCATE", "table", "orders", "shop"),
    Target("shop.cards", "SELECT,UPDATE", "table", "cards", "shop", "number"),
    Target("shop.report", "SELECT", "view", "report", "shop"),
    Target("shop.totals", "SELECT", "materialized_view", "totals", "shop"),
    Target("shop.imports", "SELECT,DELETE", "table", "imports", "shop"),
    Target("shop.events", "SELECT,INSERT", "table", "events", "shop"),
    Target("crm.events_1", "SELECT,INSERT", "table", "events_1", "crm"),
    Target("crm.leads", "SELECT,TRIGGER", "table", "leads", "crm"),
    Target("crm.leads", "SELECT,REFERENCES", "table", "leads", "crm", "id"),
    Target("public.notes", "SELECT", "table", "notes", "public"),
    Target("dbt.sales", "SELECT", "table", "sales", "dbt"),
    Target("SEQUENCE shop.orders_id_seq", "USAGE,UPDATE", "sequence", "orders_id_seq", "shop"),
    Target("SEQUENCE crm.numbers", "USAGE,SELECT", "sequence", "numbers", "crm"),
    Target("FUNCTION shop.price(int)", "EXECUTE", "function", "price(integer)", "shop"),
    Target("PROCEDURE shop.close()", "EXECUTE", "function", "close", "shop"),
    Target("TYPE shop.mood", "USAGE", "type", "mood", "shop"),
    Target("DOMAIN crm.score", "USAGE", "type", "score", "crm"),
    Target("SCHEMA shop", "USAGE,CREATE", "schema", "shop"),
    Target("SCHEMA crm", "USAGE,CREATE", "schema", "crm"),
    Target("SCHEMA public", "USAGE,CREATE", "schema", "public"),
    Target("DATABASE @DB", "CONNECT,CREATE,TEMPORARY", "database", None),
    Target("FOREIGN SERVER remote", "USAGE", "foreign_server", "remote"),
    Target("LARGE OBJECT 7", "SELECT,UPDATE", "large_object", "7"),
]

#: A CREATEROLE admin has grant options on these.
_OF_SUPERUSER = [
    Target("LANGUAGE sql", "USAGE", "language", "sql"),
    Target("FOREIGN DATA WRAPPER wrapper", "USAGE", "foreign_data_wrapper", "wrapper"),
    Target("TABLESPACE pg_default", "CREATE", "tablespace", "pg_default"),
    Target("PARAMETER log_statement", "SET,ALTER SYSTEM", "parameter", "log_statement"),
    Target("pg_statistic", "SELECT", "table", "pg_statistic", "pg_catalog"),
    Target("pg_user_mapping", "SELECT", "table", "pg_user_mapping", "pg_catalog", "umoptions"),
    Target("pg_shmem_allocations", "SELECT", "view", "pg_shmem_allocations", "pg_catalog"),
    Target("FUNCTION pg_ls_waldir()", "EXECUTE", "function", "pg_ls_waldir()", "pg_catalog"),
    Target("FUNCTION pg_sleep(float8)", "EXECUTE", "function", "pg_sleep", "pg_catalog"),
    Target("TYPE money", "USAGE", "type", "money", "pg_catalog"),
    Target("information_schema._pg_user_mappings", "SELECT", "view", "_pg_user_mappings", "information_schema"),
    Target("cloud.status", "SELECT", "table", "status", "cloud"),
]
_OF_EXTENSIONS = [
    Target("LANGUAGE plpgsql", "USAGE", "language", "plpgsql"),
    Target("pg_buffercache", "SELECT,UPDATE", "view", "pg_buffercache", "public"),
    Target("FUNCTION pg_buffercache_pages()", "EXECUTE", "function", "pg_buffercache_pages", "public"),
]

#: Only statements name these.
_OTHERS = [
    Target("SCHEMA pg_catalog", "CREATE", "schema", None),
    Target("SCHEMA information_schema", "USAGE,CREATE", "schema", None),
    Target("SCHEMA pg_toast", "USAGE", "schema", None),
    Target("TYPE shop.orders", "USAGE", "type", None),
    Target("DATABASE postgres", "TEMPORARY", "database", None),
    Target("shop.orders", "SELECT", "table", None, column="ctid"),
]

_DECLARED = ["ann", "ben", "staff"]
#: Manifests declare vendor as external, never declare team, and ignore lease_1.
_MEMBERS = [*_DECLARED, "vendor", "team", "pg_monitor"]
_GRANTEES = [*_MEMBERS, "PUBLIC"]
_GROUPS = ["staff", "team", "pg_monitor", "pg_read_all_data", "pg_signal_backend"]
_DEFAULT_KINDS = {"table": "SELECT", "sequence": "USAGE", "function": "EXECUTE", "type": "USAGE", "schema": "CREATE"}


@contextmanager
def create_cluster(server: Cluster, runner: Runner, *, superuser: bool) -> Iterator[Repository]:
    """Create the roles and objects. A CREATEROLE admin can manage nearly all of them."""
    db = Database(server, runner)
    try:
        db.sql(_SETUP.replace("@DB", db.name))
        admin = {}
        if not superuser:
            admin = db.create_admin(*_DECLARED, *_GROUPS[1:], "vendor", "pg_read_all_stats")
            db.sql("GRANT owner, maker, old TO adm WITH ADMIN OPTION")
            db.sql("GRANT USAGE ON SCHEMA cloud TO adm WITH GRANT OPTION")
            db.sql(*(f"GRANT ALL ON {each.sql} TO adm WITH GRANT OPTION" for each in _OF_SUPERUSER + _OF_EXTENSIONS))
            if db.version >= 16:
                db.sql("ALTER ROLE adm SET createrole_self_grant = 'set, inherit'")
        yield Repository(db, admin)
    finally:
        db.sql("RESET ROLE", _CLEANUP)
        db.close()


class Line(NamedTuple):
    """Something that a pull request adds or deletes: an entry of a section or, with ``role``, keys of a role."""

    section: str
    value: Any
    role: str | None = None


def build_manifests(lines: Iterable[Line]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the manifests of the cluster and of its database. A later line replaces one that it would contradict."""
    roles: dict[str, dict[str, Any]] = {name: {} for name in ("owner", "maker", "people", *_DECLARED)}
    roles["vendor"] = {"external": True}
    unique: dict[object, Line] = {}
    for line in lines:
        if line.role is not None:
            roles.setdefault(line.role, {}).update(line.value)
        elif line.section == "schemas":
            unique[line.value["name"]] = line
        elif line.section == "memberships":
            unique[line.value["role"], line.value["members"][0]["name"]] = line
        else:
            unique[repr(line)] = line

    reader = {"grants": [{"privileges": "SELECT", "object": {"type": "table", "name": "*"}}]}
    shared: dict[str, Any] = {"ignore_roles": ["lease_*"], "profiles": {"reader": reader}}
    own: dict[str, Any] = {}
    for line in unique.values():
        manifest = shared if line.section in ("memberships", "retirements") else own
        manifest.setdefault(line.section, []).append(line.value)
    for name, keys in roles.items():
        if "database_config" in keys:
            own.setdefault("roles", []).append({"name": name, "database_config": keys.pop("database_config")})
    shared["roles"] = [{"name": name, **keys} for name, keys in roles.items()]
    return shared, own


def draw_line(random: Random, version: int, *, superuser: bool, revocable: bool = False) -> Line:
    """Return a random line. If ``revocable``, an apply without it must revoke its access rather than report drift."""
    role = random.choice([*_DECLARED, "vendor"] if revocable else _GRANTEES)
    kind = random.choices(["grant", "pattern", "default", "membership", "role", "other"], [8, 2, 2, 3, 4, 2])[0]
    options: dict[str, Any] = {}
    if role != "PUBLIC":
        options = random.choice([{}, {}, {"with_grant_option": True}])

    if kind == "grant":
        target = random.choice(_OWNED + _OF_SUPERUSER + ([] if revocable else _OF_EXTENSIONS))
        names = {key: getattr(target, key) for key in ("type", "schema", "name") if getattr(target, key)}
        entry = {"role": role, "privileges": random.choice(target.privileges.split(",")), "object": names}
        if target.column:
            entry["columns"] = target.column
        return Line("grants", {**entry, **(options or random.choice([{}, {}, {}, {"until": "2099-01-01"}]))})
    if kind == "pattern":
        names, keys = random.choice(
            [
                ({"type": "table", "name": "*"}, {}),
                ({"type": "table", "name": "*", "except": "card*"}, {"future": False}),
                ({"type": "base_table", "name": "*s"}, {}),
            ]
        )
        names = {**names, "schema": random.choice(["shop", "crm", "public"])}
        return Line("grants", {"role": role, "privileges": "UPDATE", "object": names, **keys, **options})
    if kind == "default":
        # maker owns nothing, because a default privilege also permits the same privilege on its owner's objects.
        on_type, privilege = random.choice(list(_DEFAULT_KINDS.items()))
        schema = {} if on_type == "schema" else random.choice([{}, {"schema": "shop"}, {"schema": "crm"}])
        grant = {"role": role, "privileges": privilege, "on_type": on_type, **options}
        return Line("default_privileges", {"owner": "maker", **schema, "grant": [grant]})
    if kind == "membership":
        member = random.choice(_DECLARED if revocable else _MEMBERS)
        return _draw_membership(random, member, version, superuser=superuser)
    if kind == "role":
        return _draw_role_keys(random, superuser=superuser)
    options = random.choice([{}, {"owner": "owner"}, {"profiles": "reader"}, {"creators": "maker"}])
    others = [
        Line("ignore_schemas", "dbt*"),
        Line("retirements", {"role": "old", "reassign_owned_to": "owner"}),
        Line("roles", {"login": not revocable, "member_of": ["staff"]}, "cleo"),
        Line("roles", {"temporary_access": {"eligible": "maker", "max_duration": "1h"}}, "oncall"),
    ]
    return random.choice([*others, *(Line("schemas", {"name": name, **options}) for name in ("shop", "crm", "dbt"))])


def _draw_membership(random: Random, member: str, version: int, *, superuser: bool) -> Line:
    if random.random() < 0.1:
        users = [{"name": random.choice(["ldap_eva", "ldap_max"])}]
        return Line("memberships", {"role": "people", "members": users, "manage_logins": True})
    groups = [*_GROUPS, *(["postgres"] if superuser else [])]
    # Members join only later groups, which rules out cycles.
    group = random.choice(groups[groups.index(member) + 1 :] if member in groups else groups)
    options: list[dict[str, Any]] = [{}, {}, {"admin": True}, {"until": "2099-01-01"}]
    if version >= 16:
        options += [{"inherit": False}, {"inherit": True}, {"set": False}, {"set": True}]
    return Line("memberships", {"role": group, "members": [{"name": member, **random.choice(options)}]})


def _draw_role_keys(random: Random, *, superuser: bool) -> Line:
    attributes = ["login", "login", "createrole", "state_reader"]
    if superuser:
        attributes += ["superuser", "createdb", "replication", "bypassrls"]
    keys = [
        *({attribute: True} for attribute in attributes),
        {"inherit": False},
        {"login": True, "connection_limit": 3},
        {"login": True, "password_valid_until": "2099-01-01T00:00:00+00:00"},
        {"login": True, "config": {"work_mem": "9MB"}},
        {"login": True, "config": "unchanged"},
        {"login": True, "database_config": {"search_path": "crm"}},
        {"member_of": ["pg_read_all_stats"]},
        {"privilege_reconciliation": "additive"},
    ]
    return Line("roles", random.choice(keys), random.choice(["ann", "ann", "ben"]))


class Statement(NamedTuple):
    """A manual change, and one that usually reverses it. The server may reject either."""

    do: str
    undo: str

    def reverse(self) -> Statement:
        return Statement(self.undo, self.do)


def draw_statement(random: Random, version: int) -> Statement:
    """Return a random statement for a superuser to run."""
    role = random.choice([*_GRANTEES, "pg_monitor", "PUBLIC", "lease_1", PROVIDER])
    named = random.choice(_MEMBERS)
    option = " WITH GRANT OPTION" if role != "PUBLIC" and random.random() < 0.3 else ""
    revoke = f"REVOKE{' GRANT OPTION FOR' if option and random.random() < 0.5 else ''}"
    kind = random.choices(["privilege", "default", "membership", "role", "other"], [10, 3, 4, 3, 2])[0]

    if kind == "privilege":
        target = random.choice(_OWNED + _OF_SUPERUSER + _OF_EXTENSIONS + _OTHERS)
        privilege = random.choice(target.privileges.split(",")) + (f" ({target.column})" if target.column else "")
        grant = f"GRANT {privilege} ON {target.sql} TO {role}{option}"
        if random.random() < 0.1:
            grant = f"GRANT {privilege} ON {target.sql} TO ben WITH GRANT OPTION; SET ROLE ben; {grant}; RESET ROLE"
        return Statement(grant, f"{revoke} {privilege} ON {target.sql} FROM {role} CASCADE")
    if kind == "default":
        on_type, privilege = random.choice(list(_DEFAULT_KINDS.items()))
        schema = "" if on_type == "schema" else random.choice(["", "shop", "dbt", "public", "cloud", "pg_catalog"])
        prefix = f"ALTER DEFAULT PRIVILEGES FOR ROLE maker{f' IN SCHEMA {schema}' if schema else ''}"
        access = f"{privilege} ON {on_type}s"
        return Statement(f"{prefix} GRANT {access} TO {role}{option}", f"{prefix} {revoke} {access} FROM {role}")
    if kind == "membership":
        group = random.choice([*_GROUPS, "postgres", "owner", "vendor", PROVIDER])
        options = ["", "", " WITH ADMIN OPTION"]
        if version >= 16:
            options += [" WITH INHERIT FALSE", " WITH SET FALSE", " WITH ADMIN TRUE, INHERIT FALSE, SET FALSE"]
        undo = random.choice([f"REVOKE {group} FROM {named}", f"REVOKE ADMIN OPTION FOR {group} FROM {named}"])
        if version >= 16 and random.random() < 0.3:
            undo = f"GRANT {group} TO {named} WITH {random.choice(['INHERIT', 'SET'])} TRUE"
        return Statement(f"GRANT {group} TO {named}{random.choice(options)}", undo)
    if kind == "role":
        attributes = ("LOGIN", "SUPERUSER", "CREATEROLE", "CREATEDB", "REPLICATION", "BYPASSRLS", "INHERIT")
        do, undo = random.choice(
            [
                *((attribute, f"NO{attribute}") for attribute in attributes),
                ("NOINHERIT", "INHERIT"),
                ("CONNECTION LIMIT 0", "CONNECTION LIMIT -1"),
                ("VALID UNTIL '2020-01-01'", "VALID UNTIL 'infinity'"),
                ("PASSWORD 'invented-Zq83'", "PASSWORD NULL"),
                ("SET role = owner", "RESET role"),
                ("SET session_preload_libraries = auto_explain", "RESET session_preload_libraries"),
                ("SET app.token = 'invented-Zq84'", "RESET app.token"),
                ("IN DATABASE @DB SET row_security = off", "IN DATABASE @DB RESET row_security"),
                ("IN DATABASE postgres SET jit = off", "IN DATABASE postgres RESET jit"),
            ]
        )
        return Statement(f"ALTER ROLE {named} {do}", f"ALTER ROLE {named} {undo}")
    return Statement(
        *random.choice(
            [
                ("CREATE ROLE backdoor LOGIN", "DROP ROLE backdoor"),
                ("CREATE ROLE helper SUPERUSER", "DROP ROLE helper"),
                ("CREATE ROLE proxy IN ROLE owner", "DROP ROLE proxy"),
                (f"CREATE SCHEMA extra; GRANT USAGE ON SCHEMA extra TO {role}", "DROP SCHEMA extra"),
                (f"CREATE TABLE crm.extra (); GRANT SELECT ON crm.extra TO {role}", "DROP TABLE crm.extra"),
                (f"ALTER SCHEMA crm OWNER TO {named}", "ALTER SCHEMA crm OWNER TO owner"),
                (f"ALTER TABLE shop.cards OWNER TO {named}", "ALTER TABLE shop.cards OWNER TO owner"),
                ("ALTER DATABASE @DB OWNER TO team", "ALTER DATABASE @DB OWNER TO owner"),
                ("REVOKE CONNECT ON DATABASE @DB FROM PUBLIC", "GRANT CONNECT ON DATABASE @DB TO PUBLIC"),
                ("REVOKE ALL ON FUNCTION shop.price FROM PUBLIC", "GRANT ALL ON FUNCTION shop.price TO PUBLIC"),
                ("REVOKE SELECT ON pg_cursors FROM PUBLIC", "GRANT SELECT ON pg_cursors TO PUBLIC"),
                ("CREATE EXTENSION pg_stat_statements", "DROP EXTENSION pg_stat_statements"),
                (f"CREATE POLICY open ON shop.cards TO {role} USING (true)", "DROP POLICY open ON shop.cards"),
                (f"CREATE USER MAPPING FOR {role} SERVER remote", f"DROP USER MAPPING FOR {role} SERVER remote"),
                ("ALTER ROLE ALL SET jit = off", "ALTER ROLE ALL RESET jit"),
            ]
        )
    )
