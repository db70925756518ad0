# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Define the kinds of objects with their privileges, and recognize the roles that providers create.

A new privilege of PostgreSQL is one word in ``_RELATION`` or ``_KINDS``, and its letter in ``LETTERS``.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import dataclass
from functools import lru_cache

from .versions import OLDEST_SERVER

#: How the manifest and the policy name the pseudo-role PUBLIC. PostgreSQL refuses a role of this name.
PUBLIC = "public"

#: OID of PUBLIC in an exploded ACL (PostgreSQL documentation, "aclexplode").
PUBLIC_OID = 0

#: OID of the role that initdb creates (BOOTSTRAP_SUPERUSERID in pg_authid.dat).
BOOTSTRAP_OID = 10

#: Stands for every privilege of a kind on the connected server.
ALL = "ALL"


#: The catalogs that are not called like their kind.
_CATALOGS = {
    "function": "pg_proc",
    "large_object": "pg_largeobject",
    "parameter": "pg_parameter_acl",
    "schema": "pg_namespace",
}


@dataclass(frozen=True)
class Kind:
    """A kind of object that has an ACL.

    ``name`` is the manifest's word, ``keyword`` the one after ON in GRANT, and ``plural`` the one in ALTER DEFAULT
    PRIVILEGES and ON ALL ... IN SCHEMA. ``privileges`` come with the first major version that has each, ``since`` and
    ``default_since`` are such versions. ``default_acl`` is the letter in ``pg_default_acl.defaclobjtype``, None if the
    kind has no default privileges. ``column_privileges`` can be granted on columns. PUBLIC holds ``public`` while the
    ACL is NULL.
    """

    name: str
    keyword: str
    privileges: Mapping[str, int]
    plural: str | None = None
    default_acl: str | None = None
    in_schema: bool = False
    column_privileges: Set[str] = frozenset()
    public: Set[str] = frozenset()
    since: int = OLDEST_SERVER
    default_since: int = OLDEST_SERVER

    @property
    def catalog(self) -> str:
        """The catalog of its objects, as pg_shdepend names it."""
        if self.all_in_schema in ("TABLES", "SEQUENCES"):
            return "pg_class"
        return _CATALOGS.get(self.name, f"pg_{self.name}")

    @property
    def all_in_schema(self) -> str | None:
        """The word in ON ALL ... IN SCHEMA, None if GRANT has no such form for the kind."""
        return self.plural if self.in_schema and self.name != "type" else None

    def privileges_on(self, version: int) -> frozenset[str]:
        """Return what ALL means for this kind on a server of this major version."""
        return frozenset(name for name, since in self.privileges.items() if since <= version)


#: Parameters that a role can have and that pg_settings hides, at least from ordinary roles: context and first version
#: (GUC_NO_SHOW_ALL and GUC_SUPERUSER_ONLY in guc_tables.c; measured on PostgreSQL 14 to 18).
HIDDEN_SETTINGS: Mapping[str, tuple[str, int]] = {
    "role": ("user", OLDEST_SERVER),
    "session_authorization": ("user", OLDEST_SERVER),
    "seed": ("user", OLDEST_SERVER),
    "is_superuser": ("internal", OLDEST_SERVER),
    "session_preload_libraries": ("superuser", OLDEST_SERVER),
    "dynamic_library_path": ("superuser", OLDEST_SERVER),
    "extension_control_path": ("superuser", 18),
}


def _since(*names: str, **later: int) -> Mapping[str, int]:
    return {**dict.fromkeys(names, OLDEST_SERVER), **later}


_RELATION = _since("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", MAINTAIN=17)


def _relation(name: str, default_acl: str | None = None) -> Kind:
    columns = frozenset({"SELECT", "INSERT", "UPDATE", "REFERENCES"})
    return Kind(name, "TABLE", _RELATION, "TABLES", default_acl, in_schema=True, column_privileges=columns)


#: In the order in which plans and diffs list them.
_KINDS = (
    Kind("database", "DATABASE", _since("CONNECT", "CREATE", "TEMPORARY"), public={"CONNECT", "TEMPORARY"}),
    Kind("schema", "SCHEMA", _since("USAGE", "CREATE"), "SCHEMAS", "n"),
    _relation("table", "r"),
    _relation("view"),
    _relation("materialized_view"),
    Kind("sequence", "SEQUENCE", _since("USAGE", "SELECT", "UPDATE"), "SEQUENCES", "S", in_schema=True),
    Kind("function", "ROUTINE", _since("EXECUTE"), "ROUTINES", "f", in_schema=True, public={"EXECUTE"}),
    Kind("type", "TYPE", _since("USAGE"), "TYPES", "T", in_schema=True, public={"USAGE"}),
    Kind("language", "LANGUAGE", _since("USAGE"), public={"USAGE"}),
    Kind("foreign_data_wrapper", "FOREIGN DATA WRAPPER", _since("USAGE")),
    Kind("foreign_server", "FOREIGN SERVER", _since("USAGE")),
    Kind("tablespace", "TABLESPACE", _since("CREATE")),
    Kind("parameter", "PARAMETER", _since("SET", "ALTER SYSTEM"), since=15),
    Kind("large_object", "LARGE OBJECT", _since("SELECT", "UPDATE"), "LARGE OBJECTS", "L", default_since=18),
)

KINDS: Mapping[str, Kind] = {kind.name: kind for kind in _KINDS}

#: The letters by which psql's ``\dp`` shows privileges.
LETTERS: Mapping[str, str] = {
    "SELECT": "r", "INSERT": "a", "UPDATE": "w", "DELETE": "d", "TRUNCATE": "D", "REFERENCES": "x", "TRIGGER": "t",
    "MAINTAIN": "m", "EXECUTE": "X", "USAGE": "U", "CREATE": "C", "CONNECT": "c", "TEMPORARY": "T", "SET": "s",
    "ALTER SYSTEM": "A",
}  # fmt: skip

#: The kinds that each type in a manifest covers. ``table`` covers what ALL TABLES IN SCHEMA covers.
COVERS: Mapping[str, tuple[str, ...]] = {
    "table": ("table", "view", "materialized_view"),
    "base_table": ("table",),
    **{kind.name: (kind.name,) for kind in _KINDS if kind.name != "table"},
}

#: Kinds that a run looks up by the names in rules. It reads schemas and databases anyway.
NAMED_KINDS = ("language", "foreign_data_wrapper", "foreign_server", "tablespace", "parameter", "large_object")

#: Kinds whose objects all databases of a cluster share.
SHARED_KINDS: frozenset[str] = frozenset({"database", "tablespace", "parameter"})

#: Other spellings of a privilege that SQL accepts.
PRIVILEGE_ALIASES: Mapping[str, str] = {"TEMP": "TEMPORARY"}

#: The kinds that each word of ALTER DEFAULT PRIVILEGES covers: ON TABLES includes views and materialized views.
DEFAULT_COVERS: Mapping[str, tuple[str, ...]] = {
    **{kind.name: (kind.name,) for kind in _KINDS if kind.default_acl},
    "table": ("table", "view", "materialized_view"),
}

#: The kinds by their letter in pg_default_acl.
DEFAULT_ACL_KINDS: Mapping[str, str] = {kind.default_acl: kind.name for kind in _KINDS if kind.default_acl}

#: The schema in which the collection keeps fingerprints of passwords. No manifest manages it.
STORE_SCHEMA = "role_reconcile"

#: Names that other clusters use, too. They are Supabase's only if its own role ``supabase_admin`` is in the cluster.
_COMMON_NAMES = frozenset({"anon", "authenticated", "authenticator", "dashboard_user", "pgbouncer", "service_role"})

#: The roles that managed services create and manage: Amazon RDS and Aurora, Google Cloud SQL, Google AlloyDB, Azure
#: Database for PostgreSQL, Supabase. Only these exact names count.
_PROVIDER_NAMES = """
    rdsadmin rdsrepladmin rdstopmgr rdswriteforwarduser rds_ad rds_extension rds_iam rds_password rds_replication
    rds_reserved rds_superuser

    cloudsqladmin cloudsqlagent cloudsqliamgroup cloudsqliamgroupserviceaccount cloudsqliamgroupuser
    cloudsqliamserviceaccount cloudsqliamuser cloudsqlimportexport cloudsqlinactiveuser cloudsqlobservabilityadmin
    cloudsqlreplica cloudsqlsuperuser

    alloydbadmin alloydbagent alloydbexport alloydbiamgroupuser alloydbiamuser alloydbimportexport alloydbmetadata
    alloydbobservability alloydbreplica alloydbsqladmin alloydbsuperuser

    azuresu azure_pg_admin azure_superuser

    supabase_admin supabase_auth_admin supabase_etl_admin supabase_functions_admin supabase_read_only_user
    supabase_realtime_admin supabase_replication_admin supabase_storage_admin
"""
_PROVIDER_ROLES = _COMMON_NAMES.union(_PROVIDER_NAMES.split())


def is_predefined(role: str) -> bool:
    """Return whether PostgreSQL reserves this role name. It reserves names that begin with ``pg_``."""
    return role.startswith("pg_")


def is_provider(role: str) -> bool:
    """Return whether a managed service creates a role of this name."""
    return role in _PROVIDER_ROLES


def is_provider_here(role: str, present: Set[str]) -> bool:
    """Return whether a managed service created this role in a cluster that has the roles ``present``."""
    return role in _PROVIDER_ROLES and (role not in _COMMON_NAMES or "supabase_admin" in present)


def is_system_schema(schema: str) -> bool:
    """Return whether the schema belongs to PostgreSQL or to this collection. Rules there only affect what they name."""
    return schema in ("information_schema", STORE_SCHEMA) or schema.startswith("pg_")


def canonical_privilege(name: str) -> str:
    """Spell a privilege as the catalog does. It need not exist."""
    word = " ".join(name.upper().split())
    return ALL if word == "ALL PRIVILEGES" else PRIVILEGE_ALIASES.get(word, word)


@lru_cache(maxsize=1000)
def sort_privileges(privileges: frozenset[str], kind: str) -> tuple[str, ...]:
    """Return privileges in the order of PostgreSQL's manual. A kind that only a later server knows has no order."""
    known = list(KINDS[kind].privileges) if kind in KINDS else []
    return tuple(sorted(privileges, key=lambda name: (known.index(name) if name in known else len(known), name)))
