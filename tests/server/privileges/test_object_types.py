# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Grant and revoke privileges on every object type.

A single manifest declares privileges on one object of each type, and every ACL is checked.
"""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from tests.support.closing import apply_despite_public
from tests.support.harness import Database, list_kept, refuse_kept


@dataclass(frozen=True)
class Kind:
    """An object type, with a sample object owned by postgres. `$s` stands for its schema and `$db` for the database."""

    setup: str
    #: The `object` in the manifest, and the name in GRANT.
    target: str
    on: str
    letters: str
    acl: str
    #: The default privileges of PUBLIC.
    public: str = ""

    @property
    def listed(self) -> bool:
        """Return whether the object is in a managed schema. Outside managed schemas, grants are additive."""
        return "$s" in self.target


def in_schema(kind: str, name: str = "o") -> str:
    return f"{{type: {kind}, schema: $s, name: '{name}'}}"


REL = "SELECT relacl::text[] FROM pg_class WHERE oid = '$s.o'::regclass"
PROC = "SELECT proacl::text[] FROM pg_proc WHERE proname = 'o' AND pronamespace = '$s'::regnamespace"
TYPE = "SELECT typacl::text[] FROM pg_type WHERE oid = '$s.o'::regtype"
DATABASE = "SELECT datacl::text[] FROM pg_database WHERE datname = "
TABLE = "TABLE"
KINDS = {
    "table": Kind("CREATE TABLE $s.o (a int)", in_schema("table"), "$s.o", TABLE, REL),
    "partitioned": Kind(
        "CREATE TABLE $s.o (a int) PARTITION BY RANGE (a)", in_schema("table"), "TABLE $s.o", TABLE, REL
    ),
    "foreign_table": Kind(
        "CREATE FOREIGN DATA WRAPPER fw; CREATE SERVER fv FOREIGN DATA WRAPPER fw; CREATE FOREIGN TABLE $s.o (a int) SERVER fv",
        in_schema("table"),
        "$s.o",
        TABLE,
        REL,
    ),
    "view": Kind("CREATE VIEW $s.o AS SELECT 1 AS a", in_schema("view"), "$s.o", TABLE, REL),
    "materialized_view": Kind(
        "CREATE MATERIALIZED VIEW $s.o AS SELECT 1 AS a", in_schema("materialized_view"), "$s.o", TABLE, REL
    ),
    "sequence": Kind("CREATE SEQUENCE $s.o", in_schema("sequence"), "SEQUENCE $s.o", "rwU", REL),
    "function": Kind(
        "CREATE FUNCTION $s.o(int) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        in_schema("function", "o(int)"),
        "FUNCTION $s.o(int)",
        "X",
        PROC,
        "X",
    ),
    "procedure": Kind(
        "CREATE PROCEDURE $s.o(int) LANGUAGE sql AS 'SELECT 1'",
        in_schema("function", "o(int)"),
        "PROCEDURE $s.o(int)",
        "X",
        PROC,
        "X",
    ),
    "aggregate": Kind(
        "CREATE AGGREGATE $s.o(int) (SFUNC = int4pl, STYPE = int)",
        in_schema("function", "o(int)"),
        "FUNCTION $s.o(int)",
        "X",
        PROC,
        "X",
    ),
    "schema": Kind(
        "",
        "{type: schema, name: $s}",
        "SCHEMA $s",
        "UC",
        "SELECT nspacl::text[] FROM pg_namespace WHERE nspname = '$s'",
    ),
    "database": Kind("", "{type: database}", "DATABASE $db", "CTc", DATABASE + "'$db'", "Tc"),
    "other_database": Kind(
        "CREATE DATABASE $db_other",
        "{type: database, name: $db_other}",
        "DATABASE $db_other",
        "CTc",
        DATABASE + "'$db_other'",
        "Tc",
    ),
    "enum": Kind("CREATE TYPE $s.o AS ENUM ('a')", in_schema("type"), "TYPE $s.o", "U", TYPE, "U"),
    "composite": Kind("CREATE TYPE $s.o AS (a int)", in_schema("type"), "TYPE $s.o", "U", TYPE, "U"),
    "range": Kind("CREATE TYPE $s.o AS RANGE (SUBTYPE = int)", in_schema("type"), "TYPE $s.o", "U", TYPE, "U"),
    "domain": Kind("CREATE DOMAIN $s.o AS int", in_schema("type"), "DOMAIN $s.o", "U", TYPE, "U"),
    "language": Kind(
        "",
        "{type: language, name: plpgsql}",
        "LANGUAGE plpgsql",
        "U",
        "SELECT lanacl::text[] FROM pg_language WHERE lanname = 'plpgsql'",
        "U",
    ),
    "foreign_data_wrapper": Kind(
        'CREATE FOREIGN DATA WRAPPER "w-1"',
        "{type: foreign_data_wrapper, name: w-1}",
        'FOREIGN DATA WRAPPER "w-1"',
        "U",
        "SELECT fdwacl::text[] FROM pg_foreign_data_wrapper WHERE fdwname = 'w-1'",
    ),
    "foreign_server": Kind(
        'CREATE FOREIGN DATA WRAPPER sw; CREATE SERVER "s 1" FOREIGN DATA WRAPPER sw',
        "{type: foreign_server, name: s 1}",
        'FOREIGN SERVER "s 1"',
        "U",
        "SELECT srvacl::text[] FROM pg_foreign_server WHERE srvname = 's 1'",
    ),
    "tablespace": Kind(
        "",
        "{type: tablespace, name: pg_default}",
        "TABLESPACE pg_default",
        "C",
        "SELECT spcacl::text[] FROM pg_tablespace WHERE spcname = 'pg_default'",
    ),
    "parameter": Kind(
        "",
        "{type: parameter, name: Work_MEM}",
        "PARAMETER work_mem",
        "sA",
        "SELECT max(paracl::text)::text[] FROM pg_parameter_acl WHERE parname = 'work_mem'",
    ),
    "large_object": Kind(
        "SELECT lo_create(12345)",
        "{type: large_object, name: '12345'}",
        "LARGE OBJECT 12345",
        "rw",
        "SELECT lomacl::text[] FROM pg_largeobject_metadata WHERE oid = 12345",
    ),
}
WORDS = {
    "r": "SELECT", "w": "UPDATE", "a": "INSERT", "X": "EXECUTE", "U": "USAGE", "C": "CREATE", "T": "TEMPORARY", "c": "CONNECT",
    "s": "SET", "A": "ALTER SYSTEM",
}  # fmt: skip
X_KEEPS = "{name: x, privilege_reconciliation: additive}"


class ObjectSet:
    """A database with one object of each type, and the roles r and x."""

    def __init__(self, db: Database) -> None:
        self.db = db
        self.kinds = dict(KINDS)
        self.letters = {name: db.full if kind.letters == TABLE else kind.letters for name, kind in self.kinds.items()}
        #: One privilege for each object type.
        self.letter = {name: letters[0] for name, letters in self.letters.items()}
        self.word = {name: WORDS[letter] for name, letter in self.letter.items()}
        self.listed = [name for name, kind in self.kinds.items() if kind.listed]
        db.sql("CREATE ROLE r; CREATE ROLE x")
        for name, kind in self.kinds.items():
            for statement in (f"CREATE SCHEMA s_{name}", *filter(None, kind.setup.split("; "))):
                db.sql(self.fill_in(name, statement))
        # This way, no role needs a direct grant of USAGE.
        self.open = ", ".join(f"s_{name}" for name in self.listed if name != "schema")
        db.sql(f"GRANT USAGE ON SCHEMA {self.open} TO PUBLIC")

    def fill_in(self, name: str, text: str) -> str:
        return text.replace("$db", self.db.name).replace("$s", f"s_{name}")

    def sql(self, verb: str, tail: str) -> None:
        for name, kind in self.kinds.items():
            self.db.sql(self.fill_in(name, f"{verb} {self.word[name]} ON {kind.on} {tail}"))

    def read_acl(self, name: str) -> set[str] | None:
        acl = self.db.value(self.fill_in(name, self.kinds[name].acl))
        return None if acl is None else set(acl)

    def read_acls(self) -> dict[str, set[str] | None]:
        return {name: self.read_acl(name) for name in self.kinds}

    def expect_acls(self, *more: str, public: bool = True, elsewhere: tuple[str, ...] = ()) -> dict[str, set[str]]:
        """Return all ACLs, with their built-in entries plus the given ones, such as `r=1` (one privilege) or `r=all`.

        `elsewhere` gives the entries outside managed schemas, if they differ.
        """
        acls = {}
        for name, kind in self.kinds.items():
            default = {f"={kind.public}/postgres"} if kind.public and public else set()
            acls[name] = {f"postgres={self.letters[name]}/postgres"} | default
            for entry in more if kind.listed or not elsewhere else elsewhere:
                letters = entry.replace("=1", f"={self.letter[name]}").replace("=all", f"={self.letters[name]}")
                acls[name].add(f"{letters}/postgres")
        return acls

    def format_manifest(self, *grants: str, roles: str = "{name: r}, {name: x}", schemas: bool = True) -> str:
        text = f"roles: [{roles}]\ngrants:\n" + "".join(grants)
        if schemas:
            text += f"  - {{role: PUBLIC, privileges: USAGE, object: {{type: schema, name: [{self.open}]}}}}\n"
            text += "schemas: [{name: s_*}]\n"
        return text

    def format_entries(self, role: str = "r", more: str = "", *, every: bool = False) -> str:
        """Return a manifest entry for each object type, with either one privilege or all of them."""
        return "".join(
            self.fill_in(
                name,
                f"  - {{role: {role}, privileges: [{'ALL' if every else self.word[name]}], object: {kind.target}{more}}}\n",
            )
            for name, kind in self.kinds.items()
        )


@pytest.fixture
def objects(db: Database) -> ObjectSet:
    return ObjectSet(db)


def test_all_grants_every_privilege_of_the_object_type(objects: ObjectSet) -> None:
    result = objects.db.converge(objects.format_manifest(objects.format_entries(every=True)))
    assert objects.read_acls() == objects.expect_acls("r=all")
    assert result.counts["grants"] == {"granted": sum(map(len, objects.letters.values())), "revoked": 0}


@pytest.mark.smoke
def test_declared_privilege_is_granted_and_others_are_revoked(objects: ObjectSet) -> None:
    """Outside managed schemas, nothing is revoked."""
    objects.sql("GRANT", "TO x")
    result = objects.db.converge(objects.format_manifest(objects.format_entries()))
    assert objects.read_acls() == objects.expect_acls("r=1", elsewhere=("r=1", "x=1"))
    assert result.counts["grants"] == {"granted": len(objects.kinds), "revoked": len(objects.listed)}


def test_undeclared_grantees_are_kept_on_request(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO x WITH GRANT OPTION")
    objects.db.converge(objects.format_manifest(objects.format_entries(), roles="{name: r}"), ignore_roles="*")
    assert objects.read_acls() == objects.expect_acls("r=1", "x=1*")


@pytest.mark.parametrize("mode", ["authoritative", "adopt", "additive"])
def test_undeclared_grant_option_is_revoked_on_every_object_type(objects: ObjectSet, mode: str) -> None:
    objects.sql("GRANT", "TO r WITH GRANT OPTION")
    result = objects.db.converge(objects.format_manifest(objects.format_entries()), reconciliation_mode=mode)
    if mode == "additive":
        assert result.sql == []
        assert objects.read_acls() == objects.expect_acls("r=1*")
        assert [change["role"] for change in result.find_skipped(reason="mode")] == ["r"] * len(objects.listed)
        return
    assert all(statement.startswith("REVOKE GRANT OPTION FOR ") for statement in result.sql)
    assert objects.read_acls() == objects.expect_acls("r=1", elsewhere=("r=1*",))


def test_declared_grant_option_is_granted_on_every_object_type(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO r")
    option = ", with_grant_option: true"
    # One entry with the grant option is enough.
    result = objects.db.converge(
        objects.format_manifest(
            objects.format_entries(), objects.format_entries(more=option), objects.format_entries("x", option)
        )
    )
    assert objects.read_acls() == objects.expect_acls("r=1*", "x=1*")
    assert not result.find_statements("REVOKE")


def test_undeclared_privilege_and_its_grant_option_need_one_statement(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO x WITH GRANT OPTION")
    result = objects.db.converge(objects.format_manifest(objects.format_entries()))
    assert objects.read_acls() == objects.expect_acls("r=1", elsewhere=("r=1", "x=1*"))
    assert not result.find_statements("GRANT OPTION")


def test_absent_entry_revokes_but_manages_nothing(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO r, x")
    result = apply_despite_public(
        objects.db, objects.format_manifest(objects.format_entries(more=", state: absent"), schemas=False)
    )
    assert objects.read_acls() == objects.expect_acls("x=1")
    assert not result.counts["managed"]


def test_absent_entry_does_not_change_an_empty_acl(objects: ObjectSet) -> None:
    manifest = objects.format_manifest(objects.format_entries(more=", state: absent", every=True), schemas=False)
    assert not apply_despite_public(objects.db, manifest).changed
    assert set(map(str, objects.read_acls().values())) == {"None"}


def test_grants_to_public_are_revoked_and_restored_on_every_object_type(objects: ObjectSet) -> None:
    absent = objects.format_manifest(objects.format_entries("PUBLIC", ", state: absent", every=True), schemas=False)
    result = objects.db.converge(absent)
    without = objects.expect_acls(public=False)
    untouched = {name: None for name, kind in objects.kinds.items() if not kind.public}
    assert objects.read_acls() == {**without, **untouched}
    assert result.counts["grants"] == {
        "granted": 0,
        "revoked": sum(len(kind.public) for kind in objects.kinds.values()),
    }
    result = objects.db.converge(absent.replace("absent", "present"))
    assert objects.read_acls() == objects.expect_acls("=all", public=False)
    assert not result.counts["managed"]
    objects.db.converge(absent)
    # PostgreSQL deletes a parameter's row when its last ACL entry is revoked.
    gone = {"parameter": None}
    assert objects.read_acls() == {**without, **gone}


def test_public_keeps_privileges_without_a_managed_schema(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO PUBLIC")
    before = objects.read_acls()
    objects.db.converge(objects.format_manifest(objects.format_entries(), schemas=False))
    usual = objects.expect_acls("r=1")
    assert objects.read_acls() == {
        name: (before[name] or usual[name]) | {f"r={objects.letter[name]}/postgres"} for name in objects.kinds
    }


@pytest.mark.parametrize("external", [False, True], ids=["managed", "external"])
def test_additive_override_keeps_grants_on_every_object_type(objects: ObjectSet, external: bool) -> None:
    objects.sql("GRANT", "TO x WITH GRANT OPTION")
    role = X_KEEPS.replace("}", f", external: {str(external).lower()}}}")
    result = objects.db.converge(objects.format_manifest(objects.format_entries(), roles="{name: r}, " + role))
    assert objects.read_acls() == objects.expect_acls("r=1", "x=1*")
    kept = list_kept(result)
    assert {(one.role, one.option) for one in kept} == {("x", True)}
    assert sorted(one.privilege for one in kept) == sorted(objects.word[name] for name in objects.listed)
    assert result.suppressed_revoke_count == len(kept) == len(objects.listed)
    assert result.counts["suppressed_revokes"] == {"x": len(objects.listed)}
    # The entries can be pasted into the manifest, with state: absent if the privilege is not needed.
    apply_despite_public(objects.db, refuse_kept(result))
    assert objects.read_acls() == objects.expect_acls("r=1", elsewhere=("r=1", "x=1*"))


def test_additive_override_keeps_grant_options(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO x WITH GRANT OPTION")
    result = objects.db.changes_nothing(
        objects.format_manifest(objects.format_entries("x"), roles="{name: r}, " + X_KEEPS)
    )
    assert objects.read_acls() == objects.expect_acls("x=1*")
    assert all(one.option for one in list_kept(result))
    assert result.suppressed_revoke_count == len(objects.listed)


def test_absent_entry_applies_despite_additive_override(objects: ObjectSet) -> None:
    objects.sql("GRANT", "TO x WITH GRANT OPTION")
    result = apply_despite_public(
        objects.db,
        objects.format_manifest(
            objects.format_entries(), objects.format_entries("x", ", state: absent"), roles="{name: r}, " + X_KEEPS
        ),
    )
    assert objects.read_acls() == objects.expect_acls("r=1")
    assert result.suppressed_revoke_count == 0


def test_owner_regains_a_declared_privilege_on_every_object_type(objects: ObjectSet) -> None:
    """An empty ACL ({}) also has no entry for the owner."""
    objects.kinds.pop("parameter")
    objects.sql("REVOKE", "FROM postgres")
    before = objects.read_acls()
    roles = "{name: r}, {name: postgres, external: true}"
    objects.db.changes_nothing(objects.format_manifest(roles=roles))
    assert objects.read_acls() == before
    objects.db.converge(objects.format_manifest(objects.format_entries("postgres"), roles=roles))
    assert objects.read_acls() == objects.expect_acls()


def test_missing_object_of_any_type_is_reported(objects: ObjectSet) -> None:
    words = {
        "'o'": "'nope'", "'o(int)'": "'nope(int)'", "name: $s}": "name: nope}", "{type: database}": "{type: database, name: nope}",
        "$db_other": "nope", "plpgsql": "nope", "w-1": "nope", "s 1": "nope", "pg_default": "nope", "'12345'": "'54321'",
    }  # fmt: skip
    grants = []
    for name, kind in objects.kinds.items():
        for known, missing in words.items():
            if known in kind.target:
                target = objects.fill_in(name, kind.target.replace(known, missing))
                grants.append(f"  - {{role: r, privileges: [{objects.word[name]}], object: {target}}}\n")
                break
    assert len(grants) == len(set(objects.kinds) - {"parameter"})
    result = objects.db.fails(
        objects.format_manifest(*grants, roles="{name: r}, {name: new}"), "object_missing", "nope", "54321"
    )
    assert {problem["path"].split(".")[0] for problem in result.problems} == {
        f"grants[{n}]" for n in range(len(grants))
    }
    assert "new" not in objects.db.roles()


# Types in detail


def test_type_wildcard_covers_only_types_with_privileges(db: Database) -> None:
    """It skips arrays, multiranges, shell types, and row types of tables and views."""
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TYPE s.en AS ENUM ('a'); CREATE DOMAIN s.d AS s.en; CREATE TYPE s.c AS (a int)",
        "CREATE TYPE s.ra AS RANGE (SUBTYPE = int); CREATE TYPE s.shell; CREATE TABLE s.t (a s.en[])",
        "CREATE VIEW s.v AS SELECT 1 AS a; CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a; CREATE SEQUENCE s.q",
    )
    result = db.converge(
        "roles: [{name: r}]\nschemas: [{name: s}]\n"
        "grants: [{role: r, privileges: USAGE, object: {type: type, schema: s, name: '*'}, future: false}]"
    )
    granted = {row[0] for row in db.query("SELECT typname FROM pg_type WHERE typacl::text LIKE '%r=U/postgres%'")}
    assert granted == {"en", "d", "c", "ra"}
    assert result.counts["grants"]["granted"] == 4 + 1, "includes USAGE on the schema"
    # Once the entry is removed, the privileges are revoked. PUBLIC keeps its built-in ones.
    db.converge("roles: [{name: r}]\nschemas: [{name: s}]")
    assert db.acl("s.en", "type") == {"=U/postgres", "postgres=U/postgres"}


@pytest.mark.parametrize("name", ["t", "_en", "nope"])
def test_types_without_an_acl_are_refused(db: Database, name: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TYPE s.en AS ENUM ('a')")
    db.fails(
        "roles: [{name: r}]\nschemas: [{name: s}]\n"
        f"grants: [{{role: r, privileges: [USAGE], object: {{type: type, schema: s, name: {name}}}}}]",
        "object_missing",
        name,
    )


def test_types_with_odd_names_are_granted(db: Database) -> None:
    db.sql(
        'CREATE ROLE r; CREATE SCHEMA "S.x"; CREATE TYPE "S.x"."My ""Type" AS ENUM (\'a\'); CREATE DOMAIN "S.x"."int" AS int'
    )
    db.converge(
        {
            "roles": [{"name": "r"}],
            "schemas": [{"name": "S.x"}],
            "grants": [
                {"role": "r", "privileges": ["USAGE"], "object": {"type": "type", "schema": "S.x", "name": name}}
                for name in ('My "Type', "int")
            ],
        }
    )
    rows = db.query("SELECT typacl::text[] FROM pg_type WHERE typname IN ('My \"Type', 'int')")
    assert all("r=U/postgres" in acl for (acl,) in rows)


# Parameters in detail


def test_parameter_names_are_case_insensitive(db: Database) -> None:
    db.sql("CREATE ROLE r")
    target = "object: {type: parameter, name: %s}"
    manifest = f"roles: [{{name: r}}]\ngrants: [{{role: r, privileges: [SET, ALTER SYSTEM], {target}}}]"
    db.converge(manifest % "TimeZone")
    assert db.query("SELECT parname, paracl::text[] FROM pg_parameter_acl") == [
        ("timezone", ["postgres=sA/postgres", "r=sA/postgres"])
    ]
    db.changes_nothing(manifest % "TIMEZONE")
    db.converge(manifest.replace("}}]", "}, state: absent}]") % "timezone")
    assert db.query("SELECT parname FROM pg_parameter_acl") == []


def test_custom_parameters_are_granted_in_lower_case(db: Database) -> None:
    db.converge(
        "roles: [{name: r}]\ngrants: [{role: r, privileges: [SET], object: {type: parameter, name: App.Tenant}}]"
    )
    assert db.query("SELECT parname FROM pg_parameter_acl") == [("app.tenant",)]


# Routines in detail


def test_overloaded_routines_are_distinguished_by_arguments(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.o(int) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE PROCEDURE s.o(text, INOUT a int) LANGUAGE sql AS 'SELECT 1'",
        "CREATE AGGREGATE s.o(bigint) (SFUNC = int8pl, STYPE = bigint); REVOKE ALL ON ALL ROUTINES IN SCHEMA s FROM PUBLIC",
    )
    entries = "\n".join(
        f"  - {{role: r, privileges: [EXECUTE], object: {{type: function, schema: s, name: '{name}'}}}}"
        for name in ("o(text, int4)", "o(int8)")
    )
    db.converge("roles: [{name: r}]\nschemas: [{name: s}]\ngrants:\n" + entries)
    assert db.acl("s.o(int)", "function") == {"postgres=X/postgres"}
    assert db.acl("s.o(text, int)", "function") == {"postgres=X/postgres", "r=X/postgres"}
    assert db.acl("s.o(bigint)", "function") == {"postgres=X/postgres", "r=X/postgres"}


# Large objects and languages in detail


@pytest.mark.parametrize("name", ["x", "-1", "1.5", "4294967296", ""])
def test_large_objects_are_named_by_oid(db: Database, name: str) -> None:
    db.fails(
        {
            "roles": [{"name": "r"}],
            "grants": [{"role": "r", "privileges": ["SELECT"], "object": {"type": "large_object", "name": name}}],
        },
        ("manifest_invalid", "object_missing"),
        "grants[0].object",
    )


@pytest.mark.parametrize("name", ["c", "internal"])
def test_grant_on_an_untrusted_language_is_refused_before_sending(db: Database, name: str) -> None:
    """The server would refuse it: language "c" is not trusted."""
    db.sql("CREATE ROLE r")
    result = db.fails(
        f"roles: [{{name: r}}, {{name: new}}]\ngrants: [{{role: r, privileges: [USAGE], object: {{type: language, name: {name}}}}}]",
        ("object_missing", "not_supported", "manifest_invalid", "insufficient_privilege"),
        name,
        "trusted",
    )
    assert not result.get("sqlstate")
    assert db.roles() == {"r"}


def test_routine_with_types_from_an_inaccessible_schema_is_recognized(db: Database) -> None:
    """PostgreSQL requires USAGE to look up such a type in SQL. Reading its privileges does not."""
    db.sql(
        'CREATE SCHEMA s; CREATE SCHEMA hidden; CREATE TYPE hidden."Odd, Type" AS ENUM ()',
        'CREATE FUNCTION s.f(hidden."Odd, Type", hidden."Odd, Type"[]) RETURNS int LANGUAGE sql AS $$ SELECT 1 $$',
        "CREATE ROLE reader; GRANT USAGE ON SCHEMA s TO reader; GRANT EXECUTE ON FUNCTION s.f TO reader",
        "CREATE ROLE auditor LOGIN",
    )
    name = 'f(hidden."Odd, Type", hidden."Odd, Type"[])'
    entry = {"role": "reader", "privileges": ["EXECUTE"], "object": {"type": "function", "schema": "s", "name": name}}
    for _run in range(2):
        result = db.reconcile({"roles": [{"name": "reader"}], "grants": [entry]}, login_user="auditor")
        assert not result.failed, result
        assert result.sql == []
    db.sql("REVOKE EXECUTE ON FUNCTION s.f FROM reader")
    result = db.reconcile({"roles": [{"name": "reader"}], "grants": [entry]}, check=True)
    assert len(result.sql) == 1
