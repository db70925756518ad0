# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide from the system catalogs whether the state tables are safe to use.

Even planning a query can run code that the table's owner chose, such as an index expression, with the privileges of the
admin login. SET ROLE offers no protection, because that code can run RESET ROLE. No state table is therefore touched
before it has passed this check. The result holds for the rest of the transaction, because only the owners that the
check has accepted can rename or alter the objects.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ..catalog.admin_login import find_login_problem
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..common.privileges import STORE_SCHEMA
from ..common.remedies import SUPERUSER, Remedy
from ..common.services import find_service
from ..db.queries import SYSTEM_IDENTIFIER, Query, Rows, fetch
from ..db.settings import AdminLogin
from ..model.quoting import compose, to_text
from ..model.records import StoreStatus
from .schema import (
    FINGERPRINT_TABLE,
    PASSWORD_RECORD_COLUMNS,
    REVIEWABLE_TABLES,
    TABLES,
    TRIGGER_SOURCE,
    VERSION,
    VERSION_TABLE,
)

#: The error code for a store that is unreachable, untrusted or of another version.
UNUSABLE = "state_store_unusable"

_SCHEMA_OID = f"(SELECT oid FROM pg_namespace WHERE nspname = '{STORE_SCHEMA}')"

# Whether the connected login can act with a special attribute or as a predefined role, such as
# pg_execute_server_program. Most of these work in a read-only transaction too.
_IS_PRIVILEGED = """EXISTS (
    SELECT FROM pg_roles AS r
    WHERE (r.rolsuper OR r.rolcreaterole OR r.rolreplication OR r.rolbypassrls OR starts_with(r.rolname, 'pg_'))
      AND pg_has_role(session_user, r.oid, 'MEMBER')
)"""

# The writer is the role that applies the plan. A reviewer trusts the same owners as that role, unless their code could
# gain administrative privileges from the reviewer.
_ENVIRONMENT = f"""
SELECT current_user::text, writer.rolname::text, reader.rolcreaterole,
       ARRAY(SELECT rolname::text FROM pg_roles WHERE rolsuper ORDER BY oid),
       ARRAY(SELECT rolname::text FROM pg_roles
             WHERE rolname IN (session_user, current_user, %s)
                OR rolname IN (%s, writer.rolname) AND NOT {_IS_PRIVILEGED}),
       n.oid IS NOT NULL,
       coalesce(has_schema_privilege(writer.oid, n.oid, 'CREATE') AND has_schema_privilege(writer.oid, n.oid, 'USAGE'),
                has_database_privilege(writer.oid, current_database(), 'CREATE')),
       EXISTS (SELECT FROM pg_language AS l
               WHERE lanname = 'plpgsql' AND has_language_privilege(writer.oid, l.oid, 'USAGE')),
       EXISTS (SELECT FROM pg_class AS c
               WHERE c.oid >= 16384 AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
                 AND c.relnamespace IS DISTINCT FROM n.oid
                 AND NOT EXISTS (SELECT FROM pg_depend
                                 WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')),
       (SELECT rolname::text FROM pg_database JOIN pg_roles AS r ON r.oid = datdba
        WHERE datname = current_database() AND NOT rolsuper)
FROM (SELECT {_SCHEMA_OID} AS oid) AS n
JOIN pg_roles AS reader ON reader.rolname = current_user
JOIN pg_roles AS writer ON writer.oid = coalesce((SELECT oid FROM pg_roles WHERE rolname = %s), reader.oid)
"""

#: The catalogs of all objects that have both a schema and an owner, with the prefix of those two columns.
#: Extensions are omitted: a trusted one needs no privilege on the schema, and a superuser owns its objects.
_CATALOGS = {
    "pg_class": "rel",
    "pg_collation": "coll",
    "pg_conversion": "con",
    "pg_opclass": "opc",
    "pg_operator": "opr",
    "pg_opfamily": "opf",
    "pg_proc": "pro",
    "pg_statistic_ext": "stx",
    "pg_ts_config": "cfg",
    "pg_ts_dict": "dict",
    "pg_type": "typ",
}

# pg_depend cannot answer this: any login can create an object that depends on the schema without being in it.
_OWNERS = f"SELECT pg_get_userbyid(nspowner) FROM pg_namespace WHERE nspname = '{STORE_SCHEMA}'" + "".join(
    f" UNION SELECT pg_get_userbyid({prefix}owner) FROM {catalog} WHERE {prefix}namespace = {_SCHEMA_OID}"
    for catalog, prefix in _CATALOGS.items()
)

# CREATE and TRIGGER let a role attach its own code. Write privileges for PUBLIC let every role forge records.
_UNSAFE_GRANTS = f"""
SELECT CASE WHEN a.grantee <> 0 THEN pg_get_userbyid(a.grantee) END, a.privilege_type, 'SCHEMA'
FROM pg_namespace, aclexplode(nspacl) AS a
WHERE nspname = '{STORE_SCHEMA}' AND a.privilege_type = 'CREATE'
UNION
SELECT CASE WHEN a.grantee <> 0 THEN pg_get_userbyid(a.grantee) END, a.privilege_type, 'ALL TABLES IN SCHEMA'
FROM pg_class, aclexplode(relacl) AS a
WHERE relname = ANY(%s) AND relnamespace = {_SCHEMA_OID}
  AND (a.privilege_type = 'TRIGGER' OR a.grantee = 0 AND a.privilege_type <> 'SELECT')
ORDER BY 1, 2
"""

# The OIDs of the grantees of each privilege that a run needs. PUBLIC is 0.
_GRANTEES = f"""
SELECT DISTINCT array_agg(a.grantee::int8 ORDER BY a.grantee)
FROM (SELECT oid, coalesce(relacl, acldefault('r', relowner)) FROM pg_class
      WHERE relname = ANY(%s) AND relnamespace = {_SCHEMA_OID}
      UNION ALL SELECT oid, coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace WHERE oid = {_SCHEMA_OID}
      UNION ALL SELECT oid, coalesce(datacl, acldefault('d', datdba)) FROM pg_database
      WHERE datname = current_database()) AS o (oid, acl), aclexplode(o.acl) AS a
WHERE a.privilege_type IN ('CONNECT', 'USAGE', 'SELECT', 'INSERT', 'UPDATE', 'DELETE')
GROUP BY o.oid, a.privilege_type
"""

# How many of the privileges from compose_reader_privileges each role has. Those from other grantors cannot be revoked.
_READERS = f"""
SELECT a.grantee::int8, count(*)
FROM (SELECT nspowner, nspacl, 'USAGE' FROM pg_namespace WHERE oid = {_SCHEMA_OID}
      UNION ALL SELECT relowner, relacl, 'SELECT' FROM pg_class WHERE relname = ANY(%s) AND relnamespace = {_SCHEMA_OID}
      UNION ALL SELECT relowner, attacl, 'SELECT' FROM pg_class AS c JOIN pg_attribute ON attrelid = c.oid
      WHERE relname = '{FINGERPRINT_TABLE}' AND relnamespace = {_SCHEMA_OID} AND attname = ANY(%s)
     ) AS o (owner, acl, privilege), aclexplode(o.acl) AS a
WHERE a.privilege_type = o.privilege AND a.grantor = o.owner
GROUP BY a.grantee
"""

_READER_PRIVILEGE_COUNT = 1 + len(REVIEWABLE_TABLES) + len(PASSWORD_RECORD_COLUMNS)

_TABLES = f"""
SELECT c.relname,
       ARRAY(SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute
             WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum),
       CASE WHEN c.relkind <> 'r' OR c.relpersistence <> 'p'
                 OR EXISTS (SELECT FROM pg_inherits WHERE c.oid IN (inhrelid, inhparent))
            THEN 'is not an ordinary table'
            WHEN EXISTS (SELECT FROM pg_rewrite WHERE ev_class = c.oid) THEN 'has rules'
            WHEN c.relrowsecurity OR EXISTS (SELECT FROM pg_policy WHERE polrelid = c.oid) THEN 'has row security'
            WHEN EXISTS (SELECT FROM pg_attrdef WHERE adrelid = c.oid) THEN 'has column defaults'
            WHEN EXISTS (SELECT FROM pg_statistic_ext WHERE stxrelid = c.oid) THEN 'has extended statistics'
            WHEN EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype NOT IN ('p', 'n'))
            THEN 'has unexpected constraints'
            WHEN EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND num_nonnulls(indexprs, indpred) > 0)
            THEN 'has an expression index or a partial index'
            WHEN (SELECT bool_and(p.prosrc = %s AND p.pronamespace = c.relnamespace AND NOT p.prosecdef
                                  AND p.proconfig IS NOT DISTINCT FROM ARRAY['search_path=pg_catalog, pg_temp']
                                  AND t.tgenabled = 'O' AND t.tgqual IS NULL)
                  FROM pg_trigger AS t JOIN pg_proc AS p ON p.oid = t.tgfoid WHERE t.tgrelid = c.oid) IS NOT TRUE
            THEN 'has missing or unexpected triggers'
       END,
       has_schema_privilege(c.relnamespace, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'),
       ARRAY(SELECT attname::text FROM pg_attribute
             WHERE attrelid = c.oid AND attnum > 0 AND has_column_privilege(c.oid, attnum, 'SELECT')),
       has_table_privilege(writer, c.oid, 'SELECT') AND ARRAY['INSERT', 'UPDATE', 'DELETE'] <@ ARRAY(
           SELECT a.privilege_type FROM aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS a
           WHERE pg_has_role(writer, a.grantee, 'USAGE'))
FROM pg_class AS c, coalesce((SELECT rolname FROM pg_roles WHERE rolname = %s), current_user) AS writer
WHERE c.relname = ANY(%s) AND c.relnamespace = {_SCHEMA_OID}
"""

_PUBLICATIONS = f"""
SELECT pubname FROM pg_publication
WHERE puballtables OR oid IN (SELECT pnpubid FROM pg_publication_namespace WHERE pnnspid = {_SCHEMA_OID})
"""

VERSION_QUERY: Query = (f"SELECT version::text FROM {STORE_SCHEMA}.{VERSION_TABLE}", ())


class _Environment(NamedTuple):
    """The row of ``_ENVIRONMENT``. ``superusers`` are in OID order, and ``database_owner`` is None if it is one."""

    login: str
    writer: str
    createrole: bool
    superusers: list[str]
    trusted_by_name: list[str]
    has_schema: bool
    may_create: bool
    has_plpgsql: bool
    shares_database: bool
    database_owner: str | None


class _Table(NamedTuple):
    """A row of ``_TABLES``. ``fault`` says how the table deviates from its definition, if it does."""

    name: str
    columns: list[str]
    fault: str | None
    readable: bool
    readable_columns: list[str]
    writable: bool


def check_store(
    connection: Connection,
    database: str,
    state_owner: str | None,
    plan_for: AdminLogin | None = None,
    cluster: str = "",
    *,
    defers_version: bool = False,
) -> StoreStatus:
    """Return the condition of the store. Its tables may be used only if the result has no ``read_problem``.

    Args:
        connection: A connection to the store's database, in the transaction that will use the tables.
        database: The name of that database, for messages.
        state_owner: A role to trust in addition to superusers and the admin login.
        plan_for: The admin login, if a reviewer is connected. The ``write_problem`` then concerns the admin login.
        cluster: The system identifier to expect if this connection can read it, or an empty string if it is unknown.
        defers_version: Whether the caller saves a round trip by sending ``VERSION_QUERY`` with its own queries. It must
            call ``check_version`` before it uses their rows.

    Raises:
        Failure: The connection leads to another cluster, as it can through a pooler.
        psycopg.Error: A query failed.
    """
    admin = plan_for or AdminLogin("")
    names = list(TABLES)
    queries: list[Query] = [
        SYSTEM_IDENTIFIER if cluster else ("SELECT ''", ()),
        (_ENVIRONMENT, (state_owner or "", admin.name, admin.current_user)),
        (_PUBLICATIONS, ()),
        (_OWNERS, ()),
        (_UNSAFE_GRANTS, (names,)),
        (_TABLES, (TRIGGER_SOURCE, admin.current_user, names)),
        (_GRANTEES, (names,)),
        (_READERS, (REVIEWABLE_TABLES, list(PASSWORD_RECORD_COLUMNS))),
    ]
    identifiers, (row,), publications, *schema_rows = fetch(connection, queries)
    if identifiers not in ([], [(cluster,)]):
        hint = "Set state_db to a database of this cluster."
        raise Failure(UNUSABLE, "the connection leads to another cluster", hint=hint)

    environment = _Environment(*row)
    status = StoreStatus(
        database=database,
        superusers=frozenset(environment.superusers),
        trusted_by_name=frozenset(environment.trusted_by_name),
        publications=tuple(sorted(name for (name,) in publications)),
        shares_database=environment.shares_database,
    )
    if environment.has_schema:
        status = _check_schema(connection, status, environment, schema_rows, defers_version)
    if plan_for is not None and (problem := find_login_problem(connection, plan_for)):
        return replace(status, write_problem=problem)
    if status.exists or status.read_problem is not None:
        return status
    return replace(status, write_problem=_check_creation(database, environment, state_owner))


def _check_schema(
    connection: Connection,
    status: StoreStatus,
    environment: _Environment,
    schema_rows: list[Rows],
    defers_version: bool,
) -> StoreStatus:
    """Return the status with the findings about an existing schema and the tables in it, if any."""
    owner_rows, grants, table_rows, grantee_rows, reader_rows = schema_rows
    owners = frozenset(name for (name,) in owner_rows)
    if not owners:
        # Each query of a writing transaction has its own snapshot. A schema that was renamed away for the first one
        # must not be accepted because of the subsequent queries.
        return status
    tables = {}
    for row in table_rows:
        table = _Table(*row)
        tables[table.name] = table
    code_grantees = frozenset(grantee for grantee, _privilege, _target in grants if grantee is not None)
    grantees = frozenset(frozenset(oids) for (oids,) in grantee_rows)
    status = replace(status, exists=bool(tables), owners=owners, code_grantees=code_grantees, grantees=grantees)

    problem = _check_owners(status) or _check_grants(status, grants)
    if problem is None and tables:
        problem = _check_tables(connection, status.database, tables, defers_version)
    if problem is not None:
        return replace(status, read_problem=problem)
    if not tables:
        return status
    readers = frozenset(oid for oid, count in reader_rows if count == _READER_PRIVILEGE_COUNT)
    status = replace(status, readers=readers, partial_readers=frozenset(oid for oid, _count in reader_rows) - readers)
    return _check_privileges(status, environment, tables)


def report_missing_store(database: str, others: Sequence[str] = ()) -> Finding:
    """Return the problem of a task that must revoke recorded access. ``others`` are the databases that have a store."""
    message = f'database "{database}" has no state store, so nothing was revoked'
    if others:
        message += f". These databases have one: {join_names(others)}"
    return Finding(
        path="state_db", message=message, hint="Set state_db to the value that your applies use.", code=UNUSABLE
    )


def _report_untrusted(database: str, reason: str, hint: str | Remedy) -> Finding:
    message = f'the state store (schema {STORE_SCHEMA} in database "{database}") is not trusted: {reason}'
    return Finding(message=message, hint=hint, code=UNUSABLE)


def _suggest_statement(database: str, statement: str, *names: str) -> Remedy:
    return Remedy.of_sql([to_text(compose(statement, *names))], "the owner of the state store", database)


def _check_owners(status: StoreStatus) -> Finding | None:
    """Return a problem if an untrusted role owns the schema or any object in it."""
    untrusted = sorted(status.owners - status.trusted)
    if not untrusted:
        return None
    owner = untrusted[0]
    hint = (
        f'If "{owner}" is your admin login, set state_owner: {owner}. '
        "Otherwise, inspect the schema without querying its tables. Dropping it discards any recorded expiries."
    )
    return _report_untrusted(status.database, f'role "{owner}" owns the schema or an object in it', hint)


def _check_grants(status: StoreStatus, grants: list[tuple[str, ...]]) -> Finding | None:
    """Return a problem for the first row of ``_UNSAFE_GRANTS`` whose grantee is not trusted."""
    for grantee, privilege, target in grants:
        if grantee in status.trusted:
            continue
        revoke = f"REVOKE {privilege} ON {target} {STORE_SCHEMA} FROM"
        if grantee is None:
            hint = _suggest_statement(status.database, f"{revoke} PUBLIC")
            return _report_untrusted(status.database, f"PUBLIC has the {privilege} privilege", hint)
        hint = _suggest_statement(status.database, revoke + " {}", grantee)
        return _report_untrusted(status.database, f'role "{grantee}" has the {privilege} privilege', hint)
    return None


def _check_tables(
    connection: Connection, database: str, tables: dict[str, _Table], defers_version: bool
) -> Finding | None:
    """Return a problem if the store has another version, or if a table deviates from its definition."""
    if problem := _check_definition(database, VERSION_TABLE, tables):
        return problem
    problem = next(filter(None, (_check_definition(database, name, tables) for name in TABLES)), None)
    if not tables[VERSION_TABLE].readable or (defers_version and problem is None):
        return problem
    # The version comes first, because another release may define the remaining tables differently.
    (rows,) = fetch(connection, [VERSION_QUERY])
    return check_version(database, rows) or problem


def _check_definition(database: str, name: str, tables: dict[str, _Table]) -> Finding | None:
    table = tables.get(name)
    if table is None:
        fault = "is missing"
    elif table.fault is not None:
        fault = table.fault
    elif table.columns != TABLES[name].columns:
        fault = "has unexpected columns"
    else:
        return None
    return _report_untrusted(
        database, f"table {name} {fault}", "Undo that change, or restore the schema from a backup."
    )


def check_version(database: str, rows: Rows) -> Finding | None:
    """Return a problem unless the rows of ``VERSION_QUERY`` have the version of this release."""
    found = join_names([version for (version,) in rows])
    if found == str(VERSION):
        return None
    message = f'the state store in database "{database}" has schema version {found or "unknown"}, not {VERSION}'
    return Finding(message=message, hint="Upgrade the collection.", code=UNUSABLE)


def _check_creation(database: str, environment: _Environment, state_owner: str | None) -> Finding | None:
    """Return a problem if the admin login cannot create the store."""
    if state_owner and state_owner not in environment.trusted_by_name:
        message = f'role "{state_owner}" does not exist'
        return Finding(path="state_owner", message=message, hint="Correct the name.", code="object_missing")
    runner = SUPERUSER
    if not environment.has_plpgsql:
        statement = "CREATE EXTENSION IF NOT EXISTS plpgsql; GRANT USAGE ON LANGUAGE plpgsql TO {0}"
    elif environment.may_create:
        return None
    elif environment.has_schema:
        statement = f"ALTER SCHEMA {STORE_SCHEMA} OWNER TO {{0}}"
    elif environment.database_owner is None:
        statement = f"CREATE SCHEMA {STORE_SCHEMA} AUTHORIZATION {{0}}"
    else:
        # To create a schema for the admin login, the database's owner would have to be able to SET ROLE to it.
        runner = f'"{environment.database_owner}"'
        statement = "GRANT CREATE ON DATABASE {1} TO {0}"

    writer = environment.writer
    message = f'role "{writer}" cannot create the state store in database "{database}"'
    hint = Remedy(advice=f'Set state_db to a dedicated database that "{writer}" owns.')
    if runner != SUPERUSER or find_service(environment.superusers[0], environment.superusers) is None:
        hint = Remedy.of_sql([to_text(compose(statement, writer, database))], runner, database, hint.advice)
    return Finding(message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)


def _check_privileges(status: StoreStatus, environment: _Environment, tables: dict[str, _Table]) -> StoreStatus:
    """Return the status with a problem for each privilege on the tables that the login or the writer lacks."""
    database = status.database
    login = environment.login
    grant_write = f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {STORE_SCHEMA} TO {{0}}"
    if not all(table.writable for table in tables.values()):
        status = replace(status, write_problem=_report_denied(database, environment.writer, "write to", grant_write))

    fingerprints = tables[FINGERPRINT_TABLE]
    if not fingerprints.readable:
        problem = _report_denied(database, login, "read the password fingerprints in", grant_write)
        status = replace(status, fingerprint_problem=problem)

    # A login without CREATEROLE is assumed to be a reviewer, even without plan_for.
    is_reviewer = login != environment.writer or not environment.createrole

    def report_unreadable(action: str, statement: str) -> Finding:
        problem = _report_denied(database, login, action, statement)
        if not is_reviewer:
            return problem
        hint = f'Declare "{login}" with state_reader: true, and apply that manifest as the owner of the store.'
        return replace(problem, hint=hint)

    if not set(PASSWORD_RECORD_COLUMNS).issubset(fingerprints.readable_columns):
        status = replace(status, password_record_problem=report_unreadable("list the password records in", grant_write))

    if all(tables[name].readable for name in REVIEWABLE_TABLES):
        return status
    statements = f"GRANT USAGE ON SCHEMA {STORE_SCHEMA} TO {{0}}; {grant_write}"
    return replace(status, read_problem=report_unreadable("read", statements))


def _report_denied(database: str, login: str, action: str, statement: str) -> Finding:
    message = f'role "{login}" cannot {action} the state store in database "{database}"'
    hint = _suggest_statement(database, statement, login)
    return Finding(message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)
