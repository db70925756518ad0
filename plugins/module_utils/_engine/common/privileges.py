# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The object kinds and their privileges, and the roles and schemas that PostgreSQL reserves.

To support a new privilege, add it to ``_RELATION`` or ``_KINDS``.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import dataclass
from functools import lru_cache

from .versions import OLDEST_SERVER

#: The name of the pseudo-role PUBLIC in a policy. PostgreSQL does not allow a real role with this name.
PUBLIC = "public"

#: OID of PUBLIC in an exploded ACL (PostgreSQL documentation, "aclexplode").
PUBLIC_OID = 0

#: OID of the role that initdb creates (BOOTSTRAP_SUPERUSERID in pg_authid.dat).
BOOTSTRAP_OID = 10

#: The role attributes that give access, and all boolean attributes, in the order in which statements list them.
ACCESS_ATTRIBUTES = ("superuser", "createdb", "createrole", "replication", "bypassrls", "login")
BOOLEAN_ATTRIBUTES = (*ACCESS_ATTRIBUTES, "inherit")

#: Stands for all privileges that an object kind has on the connected server.
ALL = "ALL"


#: The system catalogs whose name is not ``pg_`` followed by the name of the kind.
_CATALOGS = {
    "function": "pg_proc",
    "large_object": "pg_largeobject",
    "parameter": "pg_parameter_acl",
    "schema": "pg_namespace",
}


@dataclass(frozen=True)
class Kind:
    """A kind of object that has an ACL.

    Attributes:
        name: The name in manifests and results.
        keyword: The keyword after ON in GRANT.
        privileges: Its privileges, each with the first major version that has it.
        plural: The keyword in ALTER DEFAULT PRIVILEGES and in ON ALL ... IN SCHEMA.
        default_acl: The letter in ``pg_default_acl.defaclobjtype``, or None if it has no default privileges.
        in_schema: Whether its objects belong to a schema.
        column_privileges: The privileges that can also be granted on columns.
        public: The privileges that PUBLIC has while the ACL is NULL.
        default_since: The first major version that has default privileges for the kind.
    """

    name: str
    keyword: str
    privileges: Mapping[str, int]
    plural: str | None = None
    default_acl: str | None = None
    in_schema: bool = False
    column_privileges: Set[str] = frozenset()
    public: Set[str] = frozenset()
    default_since: int = OLDEST_SERVER

    @property
    def catalog(self) -> str:
        """The system catalog by which pg_shdepend identifies its objects."""
        if self.all_in_schema in ("TABLES", "SEQUENCES"):
            return "pg_class"
        return _CATALOGS.get(self.name, f"pg_{self.name}")

    @property
    def all_in_schema(self) -> str | None:
        """The keyword in ON ALL ... IN SCHEMA, or None if GRANT has no such form for the kind."""
        if not self.in_schema or self.name == "type":
            return None
        return self.plural

    def privileges_on(self, version: int) -> frozenset[str]:
        """Return the privileges that ALL stands for on a server of this major version."""
        return frozenset(name for name, since in self.privileges.items() if since <= version)


#: The context and first major version of role-level parameters that pg_settings hides, at least from ordinary roles
#: (GUC_NO_SHOW_ALL and GUC_SUPERUSER_ONLY in guc_tables.c; measured on PostgreSQL 15 to 18).
HIDDEN_SETTINGS: Mapping[str, tuple[str, int]] = {
    "role": ("user", OLDEST_SERVER),
    "session_authorization": ("user", OLDEST_SERVER),
    "seed": ("user", OLDEST_SERVER),
    "is_superuser": ("internal", OLDEST_SERVER),
    "session_preload_libraries": ("superuser", OLDEST_SERVER),
    "dynamic_library_path": ("superuser", OLDEST_SERVER),
    "extension_control_path": ("superuser", 18),
}


def _since(*names: str, **newer: int) -> Mapping[str, int]:
    """Map privileges to their first major version. Positional ones exist in every supported version."""
    return {**dict.fromkeys(names, OLDEST_SERVER), **newer}


_RELATION = _since("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", MAINTAIN=17)


def _make_relation_kind(name: str, default_acl: str | None = None) -> Kind:
    columns = frozenset({"SELECT", "INSERT", "UPDATE", "REFERENCES"})
    return Kind(name, "TABLE", _RELATION, "TABLES", default_acl, in_schema=True, column_privileges=columns)


#: In the order in which plans and diffs list them.
_KINDS = (
    Kind("database", "DATABASE", _since("CONNECT", "CREATE", "TEMPORARY"), public={"CONNECT", "TEMPORARY"}),
    Kind("schema", "SCHEMA", _since("USAGE", "CREATE"), "SCHEMAS", "n"),
    _make_relation_kind("table", "r"),
    _make_relation_kind("view"),
    _make_relation_kind("materialized_view"),
    Kind("sequence", "SEQUENCE", _since("USAGE", "SELECT", "UPDATE"), "SEQUENCES", "S", in_schema=True),
    Kind("function", "ROUTINE", _since("EXECUTE"), "ROUTINES", "f", in_schema=True, public={"EXECUTE"}),
    Kind("type", "TYPE", _since("USAGE"), "TYPES", "T", in_schema=True, public={"USAGE"}),
    Kind("language", "LANGUAGE", _since("USAGE"), public={"USAGE"}),
    Kind("foreign_data_wrapper", "FOREIGN DATA WRAPPER", _since("USAGE")),
    Kind("foreign_server", "FOREIGN SERVER", _since("USAGE")),
    Kind("tablespace", "TABLESPACE", _since("CREATE")),
    Kind("parameter", "PARAMETER", _since("SET", "ALTER SYSTEM")),
    Kind("large_object", "LARGE OBJECT", _since("SELECT", "UPDATE"), "LARGE OBJECTS", "L", default_since=18),
)

KINDS: Mapping[str, Kind] = {kind.name: kind for kind in _KINDS}

#: The kinds that each type in a manifest covers. ``table`` covers what ALL TABLES IN SCHEMA covers.
COVERS: Mapping[str, tuple[str, ...]] = {
    "table": ("table", "view", "materialized_view"),
    "base_table": ("table",),
    **{kind.name: (kind.name,) for kind in _KINDS if kind.name != "table"},
}

#: A type that only pgroles files have. Its objects are of the kind ``table``.
FOREIGN_TABLE = "foreign_table"

#: The kinds outside schemas that are read only if an entry names them. Schemas and databases are always read.
NAMED_KINDS = ("language", "foreign_data_wrapper", "foreign_server", "tablespace", "parameter", "large_object")

#: The kinds whose objects are shared by all databases of a cluster.
SHARED_KINDS: frozenset[str] = frozenset({"database", "tablespace", "parameter"})

#: Other spellings of a privilege that SQL accepts.
PRIVILEGE_ALIASES: Mapping[str, str] = {"TEMP": "TEMPORARY"}

#: The kinds that each type in ALTER DEFAULT PRIVILEGES covers. ON TABLES includes views and materialized views.
DEFAULT_COVERS: Mapping[str, tuple[str, ...]] = {
    **{kind.name: (kind.name,) for kind in _KINDS if kind.default_acl},
    "table": ("table", "view", "materialized_view"),
}

#: The kinds by their letter in pg_default_acl.
DEFAULT_ACL_KINDS: Mapping[str, str] = {kind.default_acl: kind.name for kind in _KINDS if kind.default_acl}

ROW_WRITES = ("INSERT", "UPDATE", "DELETE")

#: The kinds that each verb of an assertion covers, each with the privileges that count in addition to ownership.
#: TRIGGER counts because a trigger sees the rows that other roles write, and runs with their privileges.
ASSERTED_PRIVILEGES: Mapping[str, Mapping[str, tuple[str, ...]]] = {
    "read": {
        **dict.fromkeys(COVERS["table"], ("SELECT", "TRIGGER")),
        "sequence": ("SELECT",),
        "large_object": ("SELECT",),
    },
    "write": {
        "table": (*ROW_WRITES, "TRUNCATE", "TRIGGER"),
        "view": (*ROW_WRITES, "TRIGGER"),
        "materialized_view": ("MAINTAIN",),
        "sequence": ("USAGE", "UPDATE"),
        "schema": ("CREATE",),
        "database": ("CREATE",),
        "large_object": ("UPDATE",),
    },
    "execute": {"function": ("EXECUTE",)},
    "own": dict.fromkeys((*COVERS["table"], "sequence", "function", "type", "schema", "database"), ()),
    "connect": {"database": ("CONNECT",)},
    "superuser": {},
    "row_security": {"table": ("SELECT", *ROW_WRITES)},
}

#: The kinds that each verb of ``must`` covers, each with the privileges that a role needs on them.
REQUIRED_PRIVILEGES: Mapping[str, Mapping[str, tuple[str, ...]]] = {
    "read": dict.fromkeys((*COVERS["table"], "sequence"), ("SELECT",)),
    "write": dict.fromkeys(("table", "view"), ROW_WRITES),
    "execute": {"function": ("EXECUTE",)},
    "connect": {"database": ("CONNECT",)},
}

#: The schema of the state store. A manifest cannot manage it.
STORE_SCHEMA = "role_reconcile"


#: The predefined roles for the server's files and programs, each of which can lead to superuser access.
SERVER_ACCESS_ROLES = frozenset({"pg_execute_server_program", "pg_read_server_files", "pg_write_server_files"})


def is_predefined(role: str) -> bool:
    """Return whether a role name has the prefix ``pg_``, which PostgreSQL reserves for predefined roles."""
    return role.startswith("pg_")


def is_built_in_membership(group: str, member: str) -> bool:
    """Return whether initdb grants a membership (system_functions.sql)."""
    return member == "pg_monitor" and group in ("pg_read_all_settings", "pg_read_all_stats", "pg_stat_scan_tables")


def is_system_schema(schema: str) -> bool:
    """Return whether a schema belongs to PostgreSQL or is the state store. Such a schema is never managed."""
    return schema in ("information_schema", STORE_SCHEMA) or schema.startswith("pg_")


def canonical_privilege(name: str) -> str:
    """Return a privilege in the catalog's spelling, without checking that it exists."""
    keyword = " ".join(name.upper().split())
    if keyword == "ALL PRIVILEGES":
        return ALL
    return PRIVILEGE_ALIASES.get(keyword, keyword)


@lru_cache(maxsize=1000)
def sort_privileges(privileges: frozenset[str], kind: str) -> tuple[str, ...]:
    """Return privileges in the order of PostgreSQL's manual, followed by any unknown ones in alphabetical order."""
    known = []
    if kind in KINDS:
        known = [name for name in KINDS[kind].privileges if name in privileges]
    unknown = sorted(privileges.difference(known))
    return (*known, *unknown)


def get_main_kind(object_type: str) -> Kind:
    """Return the kind whose privileges and names apply to an object type in any file format."""
    return KINDS["table" if object_type == FOREIGN_TABLE else COVERS[object_type][0]]
