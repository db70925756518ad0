# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Generate random databases and random manifests for them.

A database is a list of SQL statements, so a failing example can be reproduced by hand. Statements that the server
rejects, such as a circular membership, are skipped, so this code does not need to know the server's rules.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from hypothesis import strategies as st

Draw: TypeAlias = st.DrawFn

PUBLIC = "PUBLIC"

#: Names that have caused bugs.
ROLES = [
    "app",
    "App",
    "pgloader_pg",
    "we\"ird o'clock",
    "a.b",
    "100%s",
    "user",
    "zoë",
    "r" * 63,
    "ign_x",
    "back\\slash",
    "{schema}",
]
NEW_ROLES = ["fresh", "New.Role", "b@proj.iam", "current_user"]
#: A name that matched the pattern "s*" only in another case would be refused as a near miss.
SCHEMAS = ["s", "c.d", 'Odd"schema', "select", "ü" * 31]
NAMES = ["t", "Order", "order", "a b", "100%", "q\"'q", "e.f", "*", "n" * 63, "très", "user", "%s", "back\\"]
COMMENT = "it's \\ é"
RELATION_PRIVILEGES = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]
PRIVILEGES = {
    "table": RELATION_PRIVILEGES,
    "base_table": RELATION_PRIVILEGES,
    "view": RELATION_PRIVILEGES,
    "materialized_view": RELATION_PRIVILEGES,
    "sequence": ["USAGE", "SELECT", "UPDATE"],
    "function": ["EXECUTE"],
    "schema": ["USAGE", "CREATE"],
    "database": ["CONNECT", "CREATE", "TEMPORARY"],
    "type": ["USAGE"],
    "language": ["USAGE"],
    "foreign_data_wrapper": ["USAGE"],
    "foreign_server": ["USAGE"],
    "tablespace": ["CREATE"],
    "parameter": ["SET", "ALTER SYSTEM"],
    "large_object": ["SELECT", "UPDATE"],
}
#: The types of objects in a schema, for wildcard entries.
WILDCARD_TYPES = ["table", "table", "base_table", "view", "materialized_view", "sequence", "function", "type"]
COLUMN_PRIVILEGES = ["SELECT", "INSERT", "UPDATE", "REFERENCES"]
#: Objects that change owners in the random databases.
OWNED = ("table", "view", "materialized_view", "sequence", "function", "schema", "database", "type")
RELATIONS = ("table", "view", "materialized_view")
KEYWORD = {
    "table": "TABLE",
    "view": "TABLE",
    "materialized_view": "TABLE",
    "sequence": "SEQUENCE",
    "function": "ROUTINE",
    "schema": "SCHEMA",
    "database": "DATABASE",
    "type": "TYPE",
    "language": "LANGUAGE",
    "foreign_data_wrapper": "FOREIGN DATA WRAPPER",
    "foreign_server": "FOREIGN SERVER",
    "tablespace": "TABLESPACE",
    "parameter": "PARAMETER",
    "large_object": "LARGE OBJECT",
}
DEFAULT_KEYWORD = {
    "table": "TABLES",
    "sequence": "SEQUENCES",
    "function": "ROUTINES",
    "schema": "SCHEMAS",
    "type": "TYPES",
    "large_object": "LARGE OBJECTS",
}

#: The arguments in CREATE FUNCTION, the input types in the catalog, and other spellings for a manifest.
ARGUMENTS = [
    ("", "", [""]),
    ("int", "integer", ["integer", "int4", "int", " INT "]),
    ("a int, b text DEFAULT 'x'", "integer, text", ["integer,text", "a integer, b text", "int4, pg_catalog.text"]),
    ("numeric(10,2)", "numeric", ["numeric", "decimal(4, 1)", "numeric(10,2)"]),
    ('"a b" timestamp(3) with time zone', "timestamp with time zone", ["timestamptz", "timestamp with time zone"]),
    (
        "varchar[], VARIADIC r int[]",
        "character varying[], integer[]",
        ["varchar[], int[]", "_varchar, VARIADIC r _int4"],
    ),
    ('"char"', '"char"', ['"char"']),
    ("double precision, bit varying(3)", "double precision, bit varying", ["float8, varbit", "float, bit varying(9)"]),
]


def quote(name: str) -> str:
    """Quote an identifier for SQL."""
    return '"' + name.replace('"', '""') + '"'


def quote_grantee(name: str) -> str:
    return name if name == PUBLIC else quote(name)


def quote_literal(text: str) -> str:
    return " E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


@dataclass(frozen=True)
class DatabaseObject:
    """An object of the random database. `sql` is its name after ON, `spellings` are its names in a manifest."""

    kind: str
    schema: str | None
    name: str
    sql: str
    spellings: tuple[str, ...]


def _write_flow(value: Any) -> str:
    """Write a value as single-line YAML, which JSON is a subset of."""
    return json.dumps(value, ensure_ascii=False)


@dataclass
class Case:
    """A database, a manifest for it, and the options of the run."""

    setup: list[str]
    manifest: dict[str, Any]
    options: dict[str, Any]
    #: Schema and spelling of a routine in the manifest, with its name in the catalog.
    spellings: dict[tuple[str, str], str] = field(default_factory=dict)

    @property
    def text(self) -> str:
        """Return the statements and the manifest, to run by hand."""
        lines = ["", "-- setup", *(f"{statement};" for statement in self.setup), "-- manifest and options"]
        for key, value in {**self.options, **self.manifest}.items():
            entries = value if isinstance(value, list) and key in ("roles", "schemas", "grants", "memberships") else []
            lines.append(f"{key}:" if entries else f"{key}: {_write_flow(value)}")
            lines += [f"  - {_write_flow(entry)}" for entry in entries]
        return "\n".join(lines)

    def __repr__(self) -> str:
        # The test prints the text once it knows which statements the server accepted.
        return "a case, see below"

    def _repr_pretty_(self, printer: Any, _cycle: bool) -> None:
        printer.text(repr(self))


# The database


def _draw_some(draw: Draw, values: list[str], least: int = 1, most: int = 3) -> list[str]:
    return draw(st.lists(st.sampled_from(values), min_size=least, max_size=most, unique=True))


def _maybe(draw: Draw, one_in: int = 2) -> bool:
    """Return True once in `one_in` times. Shrinks to False."""
    return draw(st.integers(0, one_in - 1)) == one_in - 1


def _draw_count(draw: Draw, usual: int, most: int) -> int:
    """Return a number from `usual` to `most`, or a smaller one in one of eight examples and when shrinking."""
    many = draw(st.sampled_from([False, *[True] * 7]))
    return draw(st.integers(usual, most)) if many else draw(st.integers(0, usual))


class DatabaseBuilder:
    """Collects the statements that create a database, and the names that a manifest can refer to."""

    def __init__(self, draw: Draw, version: int) -> None:
        self.draw = draw
        self.version = version
        self.setup: list[str] = []
        self.roles: list[str] = []
        self.admin_login = "postgres"
        self.schemas: list[str] = ["public"]
        self.objects: list[DatabaseObject] = []
        #: Grantee, object and privileges. `default_grants` has owner, schema, kind and grantee.
        self.grants: list[tuple[str, DatabaseObject, list[str]]] = []
        #: Grantee, object, privileges and column.
        self.column_grants: list[tuple[str, DatabaseObject, list[str], str]] = []
        self.default_grants: list[tuple[str, str | None, str, str]] = []
        self.foreign = False
        #: Owners by the object's name in SQL.
        self.owners: dict[str, str] = {}
        self._taken: set[tuple[str, str]] = set()

    def draw_new_owner(self, sql: str) -> str:
        self.owners[sql] = self.draw_owner()
        return self.owners[sql]

    def draw_owner(self) -> str:
        return self.draw(st.sampled_from(["postgres", *self.roles]))

    def draw_grantee(self, *more: str) -> str:
        return self.draw(st.sampled_from([*self.roles, PUBLIC, "pg_monitor", "pg_read_all_data", *more]))

    def make_roles(self) -> None:
        self.roles = _draw_some(self.draw, ROLES, 2, 5)
        for name in self.roles:
            words = [
                word
                for word in ("LOGIN", "NOINHERIT", "CREATEDB", "CREATEROLE", "BYPASSRLS", "REPLICATION", "CONNECTION LIMIT 3",
                             "VALID UNTIL '2090-01-02 03:04:05.678901+02'")
                if _maybe(self.draw, 6)
            ]  # fmt: skip
            if _maybe(self.draw, 20):
                words.append("SUPERUSER")
            self.setup.append(" ".join([f"CREATE ROLE {quote(name)}", *words]))
            if _maybe(self.draw, 8):
                self.setup.append(f"COMMENT ON ROLE {quote(name)} IS{quote_literal(COMMENT)}")

        if _maybe(self.draw, 5):
            # Another superuser runs the module, and is a member of some roles.
            self.admin_login = "su 2"
            self.roles.append(self.admin_login)
            self.setup.append(f"CREATE ROLE {quote(self.admin_login)} SUPERUSER LOGIN")
            self.setup.append(
                f"GRANT {quote(self.draw(st.sampled_from(self.roles[:-1])))} TO {quote(self.admin_login)}"
            )

    def make_plain_admin(self) -> None:
        """Run the module as a non-superuser login that is a member of some roles."""
        self.admin_login = "plain"
        self.setup.append("CREATE ROLE plain LOGIN" + (" NOINHERIT" if _maybe(self.draw, 4) else ""))
        # Half of these logins can do nearly everything.
        mighty = _maybe(self.draw)
        for name in self.roles:
            if mighty or not _maybe(self.draw, 3):
                sql = f"GRANT {quote(name)} TO plain"
                if self.version >= 16 and _maybe(self.draw, 4 if mighty else 2):
                    sql += f" WITH INHERIT {self.draw(st.booleans())}, SET {self.draw(st.booleans())}"
                self.setup.append(sql)
        self.setup.append("GRANT CONNECT ON DATABASE CURRENT_DATABASE TO PUBLIC")
        # Some of them own objects or have grant options.
        for item in self.objects:
            if mighty or _maybe(self.draw, 4):
                owner = self.draw(st.sampled_from([*self.roles, "plain"]))
                if item.kind in OWNED:
                    word = "ROUTINE" if item.kind == "function" else item.kind.replace("_", " ").upper()
                    self.setup.append(f"ALTER {word} {item.sql} OWNER TO {quote(owner)}")
            elif _maybe(self.draw, 5):
                words = ", ".join(_draw_some(self.draw, PRIVILEGES[item.kind]))
                self.setup.append(f"GRANT {words} ON {KEYWORD[item.kind]} {item.sql} TO plain WITH GRANT OPTION")

    def make_memberships(self, most: int = 6) -> None:
        for _number in range(_draw_count(self.draw, 2, most)):
            group, member = (
                self.draw(st.sampled_from([*self.roles, "pg_monitor"])),
                self.draw(st.sampled_from(self.roles)),
            )
            if group == member:
                continue
            sql = f"GRANT {quote(group)} TO {quote(member)}"
            if self.version >= 16:
                words = [f"ADMIN {self.draw(st.booleans())}"]
                words += [f"{option} {self.draw(st.booleans())}" for option in ("INHERIT", "SET") if _maybe(self.draw)]
                sql += " WITH " + ", ".join(words)
                if _maybe(self.draw, 3):
                    sql += f" GRANTED BY {quote(self.draw(st.sampled_from(self.roles)))}"
            elif self.draw(st.booleans()):
                sql += " WITH ADMIN OPTION"
            self.setup.append(sql)

    def make_schemas(self) -> None:
        for name in _draw_some(self.draw, SCHEMAS, 1, 3):
            self.schemas.append(name)
            self.setup.append(f"CREATE SCHEMA {quote(name)} AUTHORIZATION {quote(self.draw_owner())}")
        for name in self.schemas:
            self.objects.append(DatabaseObject("schema", None, name, quote(name), (name,)))

    def make_others(self) -> None:
        """Sometimes add objects outside of schemas."""
        if not _maybe(self.draw, 4):
            return
        kinds = ["language", "foreign_data_wrapper", "foreign_server", "tablespace", "large_object", "parameter"]
        for kind in _draw_some(self.draw, kinds, 1, 3):
            name, sql, spelled = {
                "language": ("plpgsql", "plpgsql", "plpgsql"),
                "foreign_data_wrapper": ("w 1", quote("w 1"), "w 1"),
                "foreign_server": ('s"1', quote('s"1'), 's"1'),
                "tablespace": ("pg_default", "pg_default", "pg_default"),
                "large_object": ("4711", "4711", "4711"),
                "parameter": ("work_mem", "work_mem", "Work_MEM"),
            }[kind]
            if kind in ("foreign_data_wrapper", "foreign_server"):
                self.setup.append(f"CREATE FOREIGN DATA WRAPPER {quote('w 1')}")
            if kind == "foreign_server":
                self.setup.append(f"CREATE SERVER {sql} FOREIGN DATA WRAPPER {quote('w 1')}")
            if kind == "large_object":
                self.setup.append("SELECT lo_create(4711)")
            if kind not in ("tablespace", "parameter") and _maybe(self.draw):
                owner = "postgres" if kind in ("foreign_data_wrapper", "language") else self.draw_new_owner(sql)
                self.setup.append(
                    f"ALTER {KEYWORD[kind].replace('FOREIGN SERVER', 'SERVER')} {sql} OWNER TO {quote(owner)}"
                )
            self.objects.append(DatabaseObject(kind, None, name, sql, (spelled,)))

    def make_objects(self, most: int = 8) -> None:
        for _number in range(_draw_count(self.draw, min(3, most), most)):
            schema = self.draw(st.sampled_from(self.schemas))
            name = self.draw(st.sampled_from(NAMES))
            shape = self.draw(
                st.sampled_from(["table", "serial", "identity", "partitioned", "foreign", "view", "matview", "sequence", "function",
                                 "function", "procedure", "aggregate", "type", "domain"])
            )  # fmt: skip
            if shape in ("function", "procedure", "aggregate"):
                self._routine(schema, name, shape)
            elif (schema, name) not in self._taken:
                self._taken.add((schema, name))
                self._relation(schema, name, shape)

    def _relation(self, schema: str, name: str, shape: str) -> None:
        full = f"{quote(schema)}.{quote(name)}"
        kind = {"view": "view", "matview": "materialized_view", "sequence": "sequence", "type": "type",
                "domain": "type"}.get(shape, "table")  # fmt: skip
        if shape == "foreign":
            self.setup += [
                "CREATE FOREIGN DATA WRAPPER w",
                "CREATE SERVER w FOREIGN DATA WRAPPER w",
                f"CREATE FOREIGN TABLE {full} (a int, b text) SERVER w",
            ]
        elif shape == "partitioned":
            self.setup.append(f"CREATE TABLE {full} (a int, b text) PARTITION BY LIST (a)")
            self.setup.append(
                f"CREATE TABLE {quote(schema)}.{quote('part of ' + name[:40])} PARTITION OF {full} DEFAULT"
            )
        else:
            self.setup.append(
                {
                    "table": f"CREATE TABLE {full} (a int, b text)",
                    "serial": f"CREATE TABLE {full} (a serial, b text)",
                    "identity": f"CREATE TABLE {full} (a int GENERATED ALWAYS AS IDENTITY, b text)",
                    "view": f"CREATE VIEW {full} AS SELECT 1 AS a, 'x'::text AS b",
                    "matview": f"CREATE MATERIALIZED VIEW {full} AS SELECT 1 AS a, 'x'::text AS b",
                    "sequence": f"CREATE SEQUENCE {full}",
                    "type": f"CREATE TYPE {full} AS "
                    + self.draw(st.sampled_from(["ENUM ('x')", "(a int)", "RANGE (SUBTYPE = int)"])),
                    "domain": f"CREATE DOMAIN {full} AS int",
                }[shape]
            )
        self.objects.append(DatabaseObject(kind, schema, name, full, (name,)))
        if shape in ("serial", "identity") and len(name.encode()) < 40:
            sequence = f"{name}_a_seq"
            self.objects.append(
                DatabaseObject("sequence", schema, sequence, f"{quote(schema)}.{quote(sequence)}", (sequence,))
            )
        if _maybe(self.draw):
            word = {"view": "VIEW", "matview": "MATERIALIZED VIEW", "sequence": "SEQUENCE", "type": "TYPE",
                    "domain": "DOMAIN"}.get(shape, "TABLE")  # fmt: skip
            self.setup.append(f"ALTER {word} {full} OWNER TO {quote(self.draw_new_owner(full))}")

    def _routine(self, schema: str, name: str, shape: str) -> None:
        created, types, spelled = self.draw(st.sampled_from(ARGUMENTS))
        if shape == "aggregate":
            created, types, spelled = "int", "integer", ["integer", "int"]
        if (schema, f"{name}({types})") in self._taken:
            return
        self._taken.add((schema, f"{name}({types})"))
        full = f"{quote(schema)}.{quote(name)}"
        if shape == "aggregate":
            self.setup.append(f"CREATE AGGREGATE {full} (int) (SFUNC = int4pl, STYPE = int)")
        elif shape == "procedure":
            out = ", ".join(filter(None, ["OUT o int" if _maybe(self.draw, 3) else "", created]))
            self.setup.append(f"CREATE PROCEDURE {full}({out}) LANGUAGE sql AS 'SELECT 1'")
        else:
            definer = " SECURITY DEFINER" if _maybe(self.draw, 8) else ""
            self.setup.append(f"CREATE FUNCTION {full}({created}) RETURNS int LANGUAGE sql{definer} AS 'SELECT 1'")
        sql = f"{full}({', '.join('IN ' + part for part in types.split(', ') if part)})"
        self.objects.append(
            DatabaseObject("function", schema, f"{name}({types})", sql, tuple(f"{name}({text})" for text in spelled))
        )
        if _maybe(self.draw):
            self.setup.append(f"ALTER ROUTINE {sql} OWNER TO {quote(self.draw_new_owner(sql))}")

    def make_grants(self, database: str, most: int = 14) -> None:
        databases = [DatabaseObject("database", None, database, name, ()) for name in ("CURRENT_DATABASE", "postgres")]
        relations = [item for item in self.objects if item.kind in RELATIONS]
        objects = [item for item in self.objects if item.schema is not None] or self.objects
        for _number in range(_draw_count(self.draw, min(5, most), most)):
            item = self.draw(st.sampled_from([*objects, *self.objects, *databases]))
            words = _draw_some(self.draw, PRIVILEGES[item.kind]) if _maybe(self.draw, 3) is False else ["ALL"]
            action = self.draw(
                st.sampled_from(
                    ["grant", "grant", "grant", "option", "column", "column", "revoke", "empty", "owner", "dangling"]
                )
            )
            target = f"{KEYWORD[item.kind]} {item.sql}"
            grantee = self.draw_grantee()
            if action in ("grant", "option"):
                self.grants.append((grantee, item, words))
                option = " WITH GRANT OPTION" if action == "option" and grantee != PUBLIC else ""
                self.setup.append(f"GRANT {', '.join(words)} ON {target} TO {quote_grantee(grantee)}{option}")
            elif action == "column" and relations:
                item = self.draw(st.sampled_from(relations))
                words = _draw_some(self.draw, COLUMN_PRIVILEGES, 1, 2)
                # Often use a column of a table on which the same privilege is granted.
                whole = [grant for grant in self.grants if grant[1] in relations]
                if whole and not _maybe(self.draw, 4):
                    grantee, item, words = self.draw(st.sampled_from(whole))
                    words = [word for word in words if word in COLUMN_PRIVILEGES] or ["SELECT"]
                column = self.draw(st.sampled_from(["a", "b"]))
                privileges = ", ".join(f"{word} ({column})" for word in words)
                option = " WITH GRANT OPTION" if grantee != PUBLIC and _maybe(self.draw, 3) else ""
                self.column_grants.append((grantee, item, words, column))
                self.setup.append(
                    f"GRANT {privileges} ON {KEYWORD[item.kind]} {item.sql} TO {quote_grantee(grantee)}{option}"
                )
            elif action == "revoke":
                self.setup.append(f"REVOKE {', '.join(words)} ON {target} FROM {quote_grantee(grantee)}")
            elif action == "empty" and item.kind in OWNED and item.sql != "postgres":
                # Revoke from PUBLIC and the owner, which can leave an empty ACL.
                self.setup.append(f"REVOKE ALL ON {target} FROM PUBLIC, OWNER_OF {item.kind} {item.sql}")
            elif action == "dangling" and item.kind in ("table", "view", "sequence"):
                # This state results from dropping a role while another session grants it a privilege.
                letter = "s" if item.kind == "sequence" else "r"
                self.setup.append(
                    f"UPDATE pg_class SET relacl = coalesce(relacl, acldefault('{letter}', relowner))"
                    f" || makeaclitem(4242, relowner, 'SELECT', false) WHERE oid ={quote_literal(item.sql)}::regclass"
                )
            elif action == "owner" and item.kind in OWNED and item.sql != "postgres":
                word = "ROUTINE" if item.kind == "function" else item.kind.replace("_", " ").upper()
                self.setup.append(f"ALTER {word} {item.sql} OWNER TO {quote(self.draw_new_owner(item.sql))}")

    def make_foreign_grants(self, most: int = 3) -> None:
        """Add privileges that were not granted by the owner: chains, several grantors, columns and PUBLIC."""
        self.foreign = True
        items = [item for item in self.objects if item.sql not in ("plpgsql", "pg_default")] or self.objects
        relations = [item for item in items if item.kind in RELATIONS]
        for _number in range(self.draw(st.integers(1, most))):
            item = self.draw(st.sampled_from([*items, *relations, *relations]))
            words = _draw_some(self.draw, PRIVILEGES[item.kind], 1, 2)
            # Within the chain, grant the option on the whole table or on the column.
            columns = [""]
            if item.kind in RELATIONS and _maybe(self.draw):
                words = _draw_some(self.draw, COLUMN_PRIVILEGES, 1, 2)
                columns = self.draw(st.sampled_from([[" (a)"], ["", " (a)"], ["", " (a)", " (b)"]]))
            on = f"{KEYWORD[item.kind]} {item.sql}"
            holders = [""]
            roles = [name for name in self.roles if name != self.admin_login]
            for _step in range(self.draw(st.integers(2, 6))):
                grantor = self.draw(st.sampled_from(holders))
                grantee = self.draw(st.sampled_from([*roles, *roles, PUBLIC, "pg_monitor"]))
                column = self.draw(st.sampled_from(columns))
                option = "" if grantee == PUBLIC or _maybe(self.draw, 3) else " WITH GRANT OPTION"
                text = ", ".join(f"{word}{column}" for word in words)
                sql = f"GRANT {text} ON {on} TO {quote_grantee(grantee)}{option}"
                if grantor:
                    if item.schema is not None:
                        self.setup.append(f"GRANT USAGE ON SCHEMA {quote(item.schema)} TO {quote(grantor)}")
                    sql = f"SET ROLE {quote(grantor)}; {sql}; RESET ROLE"
                self.setup.append(sql)
                if column:
                    self.column_grants.append((grantee, item, words, column[2]))
                else:
                    self.grants.append((grantee, item, words))
                if option:
                    holders.append(grantee)
            if item.schema is not None and _maybe(self.draw, 3):
                # The grantors no longer need USAGE.
                self.setup += [
                    f"REVOKE USAGE ON SCHEMA {quote(item.schema)} FROM {quote(name)}" for name in holders if name
                ]
            if _maybe(self.draw, 6) and len(holders) > 1:
                # The run cannot revoke privileges that a role granted before it became a superuser.
                self.setup.append(f"ALTER ROLE {quote(self.draw(st.sampled_from(holders[1:])))} SUPERUSER")
            if _maybe(self.draw, 5) and len(holders) > 1:
                # Make one of the grantors the new owner.
                if item.kind in OWNED:
                    word = "ROUTINE" if item.kind == "function" else item.kind.replace("_", " ").upper()
                    self.owners[item.sql] = self.draw(st.sampled_from(holders[1:]))
                    self.setup.append(f"ALTER {word} {item.sql} OWNER TO {quote(self.owners[item.sql])}")
            if _maybe(self.draw, 6) and item.kind in RELATIONS:
                # Revoke the grant option on the table. PostgreSQL keeps the column privileges that were granted with
                # it.
                name = self.draw(st.sampled_from(holders[1:] or roles))
                self.setup.append(f"REVOKE ALL ON {on} FROM {quote_grantee(name)}")

    def make_defaults(self, most: int = 4) -> None:
        for _number in range(_draw_count(self.draw, 2, most)):
            kinds = ["table", "table", "sequence", "function", "schema", "type"]
            kind = self.draw(st.sampled_from([*kinds, *(["large_object"] if self.version >= 18 else [])]))
            schema = None if kind in ("schema", "large_object") else self.draw(st.sampled_from([None, *self.schemas]))
            location = "" if schema is None else f" IN SCHEMA {quote(schema)}"
            words = ", ".join(_draw_some(self.draw, PRIVILEGES[kind]))
            grantee = self.draw_grantee("postgres")
            action = self.draw(st.sampled_from(["grant", "grant", "option", "revoke"]))
            owner = self.draw_owner()
            self.default_grants.append((owner, schema, kind, grantee))
            head = f"ALTER DEFAULT PRIVILEGES FOR ROLE {quote(owner)}{location}"
            tail = f"{words} ON {DEFAULT_KEYWORD[kind]}"
            if action == "revoke":
                self.setup.append(f"{head} REVOKE {tail} FROM {quote_grantee(grantee)}")
            else:
                option = " WITH GRANT OPTION" if action == "option" and grantee != PUBLIC else ""
                self.setup.append(f"{head} GRANT {tail} TO {quote_grantee(grantee)}{option}")


# The manifest


class ManifestWriter:
    """Writes a valid manifest for the objects of a random database."""

    def __init__(self, draw: Draw, world: DatabaseBuilder, modes: tuple[str, ...], override: bool) -> None:
        self.draw = draw
        self.world = world
        self.modes = modes
        self.override = override
        self.spellings: dict[tuple[str, str], str] = {}
        self.pattern = "{schema}_{profile}"
        #: The names and patterns under `schemas`.
        self.managed: list[str] = []

    def write_plain(self) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return a manifest with only grants, for a non-superuser admin login."""
        draw, world = self.draw, self.world
        named = [name for name in world.roles if name not in ("ign_x", world.admin_login)]
        roles: list[dict[str, Any]] = [{"name": name, "external": True} for name in named if not _maybe(draw, 5)]
        if self.override and roles and _maybe(draw, 3):
            roles[0]["privilege_reconciliation"] = "additive"
        self.managed = _draw_some(draw, world.schemas, 0, 2)
        manifest: dict[str, Any] = {
            "roles": roles,
            "schemas": [{"name": name} for name in self.managed],
            "grants": self._draw_grants(named, world.schemas),
        }
        self._choose_future_objects(manifest)
        return manifest, {
            "reconciliation_mode": draw(st.sampled_from(self.modes)),
            "login_user": world.admin_login,
        }

    def write(self) -> tuple[dict[str, Any], dict[str, Any]]:
        draw, world = self.draw, self.world
        manifest: dict[str, Any] = {}
        others = [name for name in world.roles if name not in ("ign_x", world.admin_login)]
        existing = [name for name in others if not _maybe(draw, 3)]
        fresh = _draw_some(draw, NEW_ROLES, 0, 2)
        declared = existing + fresh
        if not declared:
            declared = fresh = NEW_ROLES[:1]
        manifest["roles"] = [self._role(name, name in fresh) for name in declared]
        if _maybe(draw, 6):
            manifest["roles"].append({"name": "postgres"})
            declared = [*declared, "postgres"]
        if _maybe(draw, 8):
            manifest["roles"].append({"name": "pg_monitor", "external": True})
        undeclared = [name for name in others if name not in declared]
        # A role that is referenced but not declared must exist.
        named = declared + [name for name in undeclared if _maybe(draw, 3)]
        profiles = self._draw_profiles()
        if profiles:
            manifest["profiles"] = profiles
        if _maybe(draw, 4):
            manifest["role_pattern"] = self.pattern = "{profile} of {schema}"
        schemas, generated = self._draw_schemas(named, profiles)
        if schemas:
            manifest["schemas"] = schemas
        named += generated
        if _maybe(draw, 3):
            manifest["ignore_roles"] = draw(st.sampled_from(["ign_*", ["ign_*"], "*"]))
        new = ["new schema"] if any(schema["name"] == "new schema" for schema in schemas) else []
        schema_names = [*world.schemas, *new]
        grants = self._draw_grants(named, schema_names)
        if grants:
            manifest["grants"] = grants
        self._choose_future_objects(manifest)
        defaults = self._draw_defaults(named, schema_names)
        if defaults:
            manifest["default_privileges"] = defaults
        memberships = self._draw_memberships(named)
        if memberships:
            manifest["memberships"] = memberships
        options: dict[str, Any] = {"reconciliation_mode": draw(st.sampled_from(self.modes))}
        if world.admin_login != "postgres":
            options["login_user"] = world.admin_login
        if _maybe(draw, 3):
            options["adopt_schema_owners"] = True
        return manifest, options

    def _role(self, name: str, fresh: bool) -> dict[str, Any]:
        role: dict[str, Any] = {"name": name}
        if not fresh and _maybe(self.draw, 4):
            role["external"] = True
        else:
            for attribute, value in (("login", True), ("login", False), ("inherit", False), ("createdb", True),
                                     ("createrole", True), ("connection_limit", 0), ("superuser", False),
                                     ("password_valid_until", "2090-01-02 03:04:05.678901+02:00"),
                                     ("comment", "a \\ 'b'"), ("comment", "")):  # fmt: skip
                if _maybe(self.draw, 7):
                    role[attribute] = value
        if self.override and _maybe(self.draw, 3):
            role["privilege_reconciliation"] = "additive"
        return role

    def _write_list(self, values: list[Any]) -> Any:
        """Return a list, or sometimes the value alone if there is only one."""
        return values[0] if len(values) == 1 and _maybe(self.draw) else values

    def _draw_privileges(self, kind: str) -> list[str]:
        # Use at most two thirds of the privileges, or everything would be declared.
        return ["ALL"] if _maybe(self.draw, 5) else _draw_some(self.draw, PRIVILEGES[kind])

    def _draw_profiles(self) -> dict[str, Any]:
        profiles: dict[str, Any] = {}
        for name in _draw_some(self.draw, ["ro", "Edit or", "x"], 0, 2):
            profile: dict[str, Any] = {"grants": []}
            for kind in self.draw(st.lists(st.sampled_from(["schema", *WILDCARD_TYPES]), max_size=3)):
                target = {"type": kind} if kind == "schema" else {"type": kind, "name": "*"}
                grant: dict[str, Any] = {"privileges": self._draw_privileges(kind), "object": target}
                if kind != "schema":
                    self._limit(grant)
                if _maybe(self.draw, 6):
                    grant["with_grant_option"] = True
                profile["grants"].append(grant)
            if _maybe(self.draw, 4):
                profile["login"] = True
            profiles[name] = profile
        return profiles

    def _limit(self, grant: dict[str, Any]) -> None:
        """Sometimes exclude some of the objects that a wildcard entry matches."""
        draw, target = self.draw, grant["object"]
        if _maybe(draw, 5):
            target["name"] = draw(st.sampled_from(["t*", "*r", "*e*", ["o*", "a*"]]))
        if _maybe(draw, 5):
            target["except"] = draw(st.sampled_from(["t", "*r*", ["Order", "t*"]]))

    def _choose_future_objects(self, manifest: dict[str, Any]) -> None:
        """Set ``future``: always for entries that match only some existing objects, and sometimes for others."""
        grants = [grant for profile in manifest.get("profiles", {}).values() for grant in profile["grants"]]
        grants += manifest.get("grants", [])
        takes = any("state" in grant for grant in grants)
        for grant in grants:
            target = grant["object"]
            types = set(target["type"] if isinstance(target["type"], list) else [target["type"]])
            if target.get("name") != "*" or types == {"schema"} or "columns" in grant:
                continue
            required = "state" not in grant and (takes or "except" in target)
            if required or _maybe(self.draw):
                grant["future"] = types <= set(DEFAULT_KEYWORD) and _maybe(self.draw)

    def _draw_schemas(self, named: list[str], profiles: dict[str, Any]) -> tuple[list[dict[str, Any]], list[str]]:
        """Draw the managed schemas. Return them with the names of the profiles' roles."""
        draw = self.draw
        schemas: list[dict[str, Any]] = []
        generated: list[str] = []
        names = draw(st.lists(st.sampled_from([*self.world.schemas, "new schema"]), max_size=3, unique=True))
        if self.world.foreign and _maybe(draw):
            # Grants of several grantors matter most if the manifest does not declare them.
            names = list(self.world.schemas)
        for name in names:
            schema: dict[str, Any] = {"name": name}
            if _maybe(draw):
                schema["owner"] = draw(st.sampled_from(named))
            if _maybe(draw, 6):
                schema["creators"] = self._write_list(_draw_some(draw, named, 1, 2))
            bound = [profile for profile in profiles if _maybe(draw) and len(name.encode()) < 50]
            if bound:
                schema["profiles"] = self._write_list(bound)
            generated += [self._name_role(name, profile) for profile in bound]
            schemas.append(schema)
        if _maybe(draw, 4):
            pattern = draw(st.sampled_from(["s*", "p*", "*.d", "*"]))
            schema = {"name": pattern}
            matched = {"s*": ["s", "select"], "p*": ["public"], "*.d": ["c.d"]}.get(pattern, [])
            if profiles and matched and not generated:
                schema["profiles"] = list(profiles)
                there = [name for name in matched if name in self.world.schemas]
                generated = [self._name_role(name, profile) for name in there for profile in profiles]
            schemas.append(schema)
        self.managed = [schema["name"] for schema in schemas]
        return schemas, generated

    def _name_role(self, schema: str, profile: str) -> str:
        return self.pattern.replace("{schema}", schema).replace("{profile}", profile)

    def _draw_places(self, schema_names: list[str]) -> Any:
        """Return one or two schemas, or a pattern for those that the manifest manages."""
        if any("*" in name for name in self.managed) and _maybe(self.draw, 6):
            return self.draw(st.sampled_from(["*", "s*", ["*.d", "p*"]]))
        return self._write_list(_draw_some(self.draw, schema_names, 1, 2 if _maybe(self.draw, 4) else 1))

    def _draw_grants(self, named: list[str], schema_names: list[str]) -> list[dict[str, Any]]:
        draw = self.draw
        grants: list[dict[str, Any]] = []
        grantees = [*named, PUBLIC, "pg_monitor"]
        items = [item for item in self.world.objects if not item.name.startswith("*")]
        relations = [item for item in items if item.kind in RELATIONS]
        others = [item for item in items if item.schema is None and item.kind != "schema"]
        # Repeat existing grants more often than chance would.
        echoes = [grant for grant in self.world.grants if grant[0] in grantees and grant[1] in items]
        column_echoes = [grant for grant in self.world.column_grants if grant[0] in grantees and grant[1] in items]
        shapes = ["wildcard", "wildcard", "named", "named", "schema", "database", "system", *["echo"] * 4]
        if relations:
            shapes += ["column", "column"]
        if column_echoes:
            shapes += ["column echo", "column echo"]
        if others:
            shapes += ["other", "other"]
        for _number in range(_draw_count(draw, 4, 9)):
            roles = _draw_some(draw, grantees, 1, 2 if _maybe(draw, 5) else 1)
            shape = draw(st.sampled_from(shapes))
            columns: list[str] = []
            words: list[str] = []
            target: dict[str, Any]
            if shape == "wildcard":
                kind = draw(st.sampled_from(WILDCARD_TYPES))
                target = {"type": kind, "schema": self._draw_places(schema_names), "name": "*"}
                if _maybe(draw, 8):
                    target["type"] = draw(st.sampled_from([["table", "sequence"], ["sequence", "view"]]))
                    words = draw(st.sampled_from([["ALL"], ["SELECT"], ["UPDATE", "SELECT"]]))
            elif shape == "database":
                kind = "database"
                target = {"type": kind, **({"name": "postgres"} if _maybe(draw, 4) else {})}
            elif shape == "system":
                kind = "function"
                target = {"type": kind, "schema": "pg_catalog", "name": "pg_sleep(float8)"}
                self.spellings["pg_catalog", "pg_sleep(float8)"] = "pg_sleep(double precision)"
            elif shape == "schema":
                kind = "schema"
                target = {"type": kind, "name": self._draw_places(schema_names)}
            else:
                item = draw(st.sampled_from(items))
                if shape == "echo" and echoes:
                    role, item, words = draw(st.sampled_from(echoes))
                    roles = [role]
                elif shape == "other":
                    item = draw(st.sampled_from(others))
                elif shape == "column":
                    item = draw(st.sampled_from(relations))
                    columns = _draw_some(draw, ["a", "b"], 1, 2)
                elif shape == "column echo":
                    role, item, words, column = draw(st.sampled_from(column_echoes))
                    roles, columns = [role], [column]
                kind = item.kind
                target = self._name_object(item, items)
            present = not _maybe(draw, 3)
            if columns:
                words = words or (["ALL"] if _maybe(draw, 4) else _draw_some(draw, COLUMN_PRIVILEGES, 1, 2))
            words = words or self._draw_privileges(kind)
            if _maybe(draw, 4):
                words = ["temp" if word == "TEMPORARY" else word.lower() for word in words] + words[:1]
            grant: dict[str, Any] = {
                "role": self._write_list(["public" if role == PUBLIC and _maybe(draw) else role for role in roles]),
                "privileges": self._write_list(words),
                "object": target,
            }
            if columns:
                grant["columns"] = self._write_list(columns)
            elif target.get("name") == "*" and kind != "schema":
                self._limit(grant)
            if present and PUBLIC not in roles and _maybe(draw, 3):
                grant["with_grant_option"] = True
            grants.append(grant if present else {**grant, "state": "absent"})
        return grants

    def _name_object(self, item: DatabaseObject, items: list[DatabaseObject]) -> dict[str, Any]:
        """Return an entry's object: a single name, several names, or a wildcard for the schema."""
        draw = self.draw
        if item.schema is None:
            return {"type": item.kind, "name": draw(st.sampled_from(item.spellings))}
        type_ = draw(st.sampled_from({"table": ["table", "base_table"]}.get(item.kind, [item.kind])))
        if item.kind in ("view", "materialized_view") and _maybe(draw):
            type_ = "table"
        if _maybe(draw, 4):
            return {"type": type_, "schema": item.schema, "name": "*"}
        alike = [other for other in items if (other.kind, other.schema) == (item.kind, item.schema)]
        names = []
        for each in [item, draw(st.sampled_from(alike))] if _maybe(draw, 5) else [item]:
            text = draw(st.sampled_from(each.spellings))
            names.append(text)
            if each.kind == "function":
                self.spellings[item.schema, text] = each.name
        # With a pattern, the object has to exist in one of the schemas.
        everywhere = bool(self.managed) and item.kind != "function" and _maybe(draw, 10)
        place = "*" if everywhere else item.schema
        return {"type": type_, "schema": place, "name": self._write_list(names)}

    def _draw_defaults(self, named: list[str], schema_names: list[str]) -> list[dict[str, Any]]:
        draw = self.draw
        stanzas: list[dict[str, Any]] = []
        grantees = [*named, PUBLIC, "pg_monitor"]
        echoes = [grant for grant in self.world.default_grants if grant[0] in named and grant[3] in grantees]
        # Default privileges also permit existing grants on objects of their owner.
        for grantee, item, _words in self.world.grants:
            owner = self.world.owners.get(item.sql, "postgres")
            kind = "table" if item.kind in ("view", "materialized_view") else item.kind
            if grantee in grantees and owner in named and kind in ("table", "sequence", "function", "type"):
                echoes += [(owner, item.schema, kind, grantee), (owner, None, kind, grantee)]
        for _number in range(_draw_count(draw, 1, 4)):
            owners = _draw_some(draw, named, 1, 2 if _maybe(draw, 5) else 1)
            schema = None if _maybe(draw, 4) else self._draw_places(schema_names)
            echo = draw(st.sampled_from(echoes)) if echoes and _maybe(draw) else None
            if echo:
                owners, schema = [echo[0]], echo[1]
            stanza: dict[str, Any] = {"owner": self._write_list(owners), "grant": []}
            if schema is not None:
                stanza["schema"] = schema
            for number in range(draw(st.integers(1, 3))):
                only_global = ["schema", *(["large_object"] if self.world.version >= 18 else [])]
                kinds = ["table", "sequence", "function", "type", *(only_global if schema is None else [])]
                kind = draw(st.sampled_from(kinds))
                role = draw(st.sampled_from(grantees))
                if echo and number == 0:
                    kind, role = echo[2:]
                present = not _maybe(draw, 3)
                if role == PUBLIC and schema is not None and kind in ("function", "type") and not present:
                    continue
                grant: dict[str, Any] = {
                    "role": self._write_list([role]),
                    "privileges": self._write_list(self._draw_privileges(kind)),
                    "on_type": kind,
                }
                if present and role != PUBLIC and _maybe(draw, 3):
                    grant["with_grant_option"] = True
                stanza["grant"].append(grant if present else {**grant, "state": "absent"})
            if stanza["grant"]:
                stanzas.append(stanza)
        return stanzas

    def _draw_memberships(self, named: list[str]) -> list[dict[str, Any]]:
        draw = self.draw
        stanzas: list[dict[str, Any]] = []
        # Only add members that come later in this order, so that the manifest has no cycles.
        order = draw(st.permutations([name for name in named if name != "postgres"]))
        groups = draw(st.lists(st.sampled_from([*order, "pg_monitor"]), max_size=3, unique=True)) if order else []
        for group in groups:
            below = order if group == "pg_monitor" else order[order.index(group) + 1 :]
            members: list[Any] = []
            for member in [name for name in below if _maybe(draw)]:
                edge: dict[str, Any] = {"name": member}
                if _maybe(draw, 3):
                    edge["admin"] = draw(st.booleans())
                if self.world.version >= 16:
                    for option in ("inherit", "set"):
                        if _maybe(draw, 4):
                            edge[option] = draw(st.booleans())
                members.append(member if len(edge) == 1 and _maybe(draw) else edge)
            stanza: dict[str, Any] = {"role": group, "members": members}
            if _maybe(draw, 5):
                stanza["exclusive"] = True
            stanzas.append(stanza)
        return stanzas


@st.composite
def cases(
    draw: Draw,
    version: int,
    *,
    modes: tuple[str, ...] = ("authoritative", "adopt", "additive"),
    override: bool = True,
    foreign: bool = False,
    plain: bool = False,
) -> Case:
    """Generate a random database and a random manifest for it."""
    world = DatabaseBuilder(draw, version)
    world.make_roles()
    world.make_memberships()
    world.make_schemas()
    if foreign:
        # Keep the rest small, so that these grants interact.
        world.make_objects(3)
        world.make_others()
        world.make_grants("", 5)
        world.make_foreign_grants(5)
    else:
        world.make_objects()
        world.make_others()
        world.make_grants("")
        if not _maybe(draw, 3):
            world.make_foreign_grants()
    world.make_defaults()
    author = ManifestWriter(draw, world, modes, override)
    if plain:
        world.make_plain_admin()
        manifest, options = author.write_plain()
    else:
        manifest, options = author.write()
    if foreign:
        declared = [schema["name"] for schema in manifest.get("schemas", [])]
        manifest.setdefault("schemas", []).extend({"name": name} for name in world.schemas if name not in declared)
    return Case(world.setup, manifest, options, author.spellings)
