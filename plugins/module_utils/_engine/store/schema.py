# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The definition of the state tables."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..common.privileges import STORE_SCHEMA
from ..model.quoting import compose, to_text
from ..model.roles import RoleRef

#: The value in ``schema_version``. A store with any other version is refused.
VERSION = 1

VERSION_TABLE = "schema_version"
FINGERPRINT_TABLE = "password_fingerprint"

_TIME = "timestamp with time zone"


class Table(NamedTuple):
    """A state table. It has no defaults, checks or secondary indexes, so the trust check can refuse all of them.

    Attributes:
        key: The columns of the primary key.
        required: The types of the NOT NULL columns by name, as ``format_type`` prints them.
        optional: The same for nullable columns.
    """

    key: str
    required: dict[str, str]
    optional: dict[str, str]

    @property
    def columns(self) -> list[str]:
        """The name and type of each column, in order."""
        types = {**self.required, **self.optional}
        return [f"{name} {data_type}" for name, data_type in types.items()]

    def compose_definition(self) -> str:
        """Return the column and key definitions for CREATE TABLE."""
        elements = []
        for name, data_type in self.required.items():
            elements.append(f"{name} {data_type} NOT NULL")
        for name, data_type in self.optional.items():
            elements.append(f"{name} {data_type}")
        elements.append(f"PRIMARY KEY ({self.key})")
        return ", ".join(elements)


_ROLE = {"system_identifier": "text", "table_oid": "oid", "role": "text", "role_oid": "oid"}
_MEMBER = {"member": "text", "member_oid": "oid"}

TABLES = {
    VERSION_TABLE: Table("version", {"version": "integer"}, {}),
    FINGERPRINT_TABLE: Table("role_oid", {**_ROLE, "transaction_id": "bigint"}, {"fingerprint": "bytea"}),
    "managed_password": Table(
        "id", {"id": "uuid", **_ROLE, "database": "text", "database_oid": "oid", "recorded_at": _TIME}, {}
    ),
    "entry_expiry": Table(
        "id",
        {"id": "uuid", **_ROLE, "kind": "text", "until": _TIME, "recorded_at": _TIME, "transaction_id": "bigint"},
        {
            "database": "text",
            "database_oid": "oid",
            "schema": "text",
            "object": "text",
            "object_oid": "oid",
            "column_name": "text",
            "column_number": "smallint",
            "privilege": "text",
            "spared_children": "text",
            "entry": "text",
            "revoked_at": _TIME,
            "allowed_set_role": "boolean",
        },
    ),
    "temporary_access": Table(
        "id",
        {
            "id": "uuid",
            **_ROLE,
            **_MEMBER,
            "row_version": "text",
            "granted_at": _TIME,
            "first_granted_at": _TIME,
            "until": _TIME,
            "transaction_id": "bigint",
        },
        {"grantor_oid": "oid", "revoked_at": _TIME, "reason": "text", "requested_by": "text", "approved_by": "text"},
    ),
    "temporary_access_policy": Table(
        "id", {"id": "uuid", **_ROLE, **_MEMBER, "max_duration": "interval", "recorded_at": _TIME}, {}
    ),
    "directory_user": Table("id", {"id": "uuid", **_ROLE, **_MEMBER, "recorded_at": _TIME}, {"revoked_at": _TIME}),
}

#: The columns of ``password_fingerprint`` that say which roles have a record. A reviewer must not read any others.
PASSWORD_RECORD_COLUMNS = tuple(TABLES[FINGERPRINT_TABLE].required)

#: The tables that a reviewer can read completely.
REVIEWABLE_TABLES = [name for name in TABLES if name != FINGERPRINT_TABLE]

# A restore creates all tables before the first trigger, whereas compose_tables() alternates between them. It loads the
# rows just before it creates the triggers or, if it restores only data, around the time of the version's row.
_RESTORING_TRANSACTIONS = f"""ARRAY(
    SELECT unnest(ARRAY[d.xmin::text::int8, v.xmin::text::int8])
    FROM {STORE_SCHEMA}.{VERSION_TABLE} AS v, pg_trigger AS first, pg_trigger AS other
    JOIN pg_depend AS d ON d.classid = 'pg_trigger'::regclass AND d.objid = other.oid
    WHERE first.tgrelid = v.tableoid AND first.oid > '{STORE_SCHEMA}.entry_expiry'::regclass
      AND other.tgfoid = first.tgfoid
)"""

#: Whether the row ``t`` was written to this very table, and not restored from a dump. A restore usually changes the
#: table's OID, but not between servers that start from the same image. Transaction IDs wrap around, so only the last
#: 2^28 before the end of a restore count as part of it.
IS_ORIGINAL_ROW = f"""(t.table_oid = t.tableoid AND NOT EXISTS (
    SELECT FROM unnest({_RESTORING_TRANSACTIONS}) AS xid WHERE (xid - t.xmin::text::int8) & 4294967295 < 268435456
))"""

TRIGGER_FUNCTION = f"{STORE_SCHEMA}.require_grant()"

# Members of pg_write_all_data bypass ACLs. Row security would stop them too, but it makes pg_dump fail for members of
# pg_read_all_data.
TRIGGER_SOURCE = """
BEGIN
    IF NOT EXISTS (SELECT FROM pg_class AS c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS a
                   WHERE c.oid = TG_RELID AND a.privilege_type = TG_OP AND pg_has_role(a.grantee, 'USAGE')) THEN
        RAISE insufficient_privilege USING MESSAGE = format('permission denied for table %s', TG_TABLE_NAME);
    END IF;
    RETURN NULL;
END
"""


def compose_tables() -> list[str]:
    """Return the statements that create the store's objects in an empty schema.

    None of them uses IF NOT EXISTS or OR REPLACE, which would adopt an object that another role has just created.
    """
    statements = [
        f"CREATE FUNCTION {TRIGGER_FUNCTION} RETURNS trigger LANGUAGE plpgsql"
        f" SET search_path = pg_catalog, pg_temp AS $${TRIGGER_SOURCE}$$"
    ]
    for name, table in TABLES.items():
        statements.append(f"CREATE TABLE {STORE_SCHEMA}.{name} ({table.compose_definition()})")
        statements.append(
            f"CREATE TRIGGER require_grant BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON {STORE_SCHEMA}.{name}"
            f" EXECUTE FUNCTION {TRIGGER_FUNCTION}"
        )
    statements.append(f"INSERT INTO {STORE_SCHEMA}.{VERSION_TABLE} VALUES ({VERSION})")
    return statements


def compose_store(*, create_schema: bool, owner: str | None, default_grantees: Sequence[RoleRef]) -> list[str]:
    """Return the statements that create the store.

    Args:
        create_schema: Whether to create the schema too. That fails if another role has created it in the meantime.
        owner: The role to transfer the new objects to, or None to leave them with the current user.
        default_grantees: The roles to which default privileges would grant access to the new objects.
    """
    statements = []
    objects = []
    if create_schema:
        statements.append(f"CREATE SCHEMA {STORE_SCHEMA}")
        objects.append(f"SCHEMA {STORE_SCHEMA}")
    statements += compose_tables()
    for name in TABLES:
        objects.append(f"TABLE {STORE_SCHEMA}.{name}")
    objects.append(f"FUNCTION {TRIGGER_FUNCTION}")

    for target in objects:
        if default_grantees:
            statements.append(to_text(compose(f"REVOKE ALL ON {target} FROM {{}}", default_grantees)))
        if owner is not None:
            statements.append(to_text(compose(f"ALTER {target} OWNER TO {{}}", owner)))
    return statements


def compose_reader_privileges(role: str, *, granted: bool) -> list[str]:
    """Return the statements that grant or revoke read access to everything except the values of fingerprints."""
    tables = ", ".join(f"{STORE_SCHEMA}.{name}" for name in REVIEWABLE_TABLES)
    columns = ", ".join(PASSWORD_RECORD_COLUMNS)
    privileges = (
        f"USAGE ON SCHEMA {STORE_SCHEMA}",
        f"SELECT ON {tables}",
        f"SELECT ({columns}) ON {STORE_SCHEMA}.{FINGERPRINT_TABLE}",
    )
    verb, preposition = ("GRANT", "TO") if granted else ("REVOKE", "FROM")
    return [to_text(compose(f"{verb} {privilege} {preposition} {{}}", role)) for privilege in privileges]
