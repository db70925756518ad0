# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An assertion is either refused, or covers objects on which it can fail."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS

from tests.support.harness import UNCONNECTED, Database, Result
from tests.support.playbooks import Played, play
from tests.support.state_store import AdminLogin, create_shop

KEYS = SECTIONS["assertions"]["options"]
TYPES = KEYS["object"]["options"]["type"]["choices"]

#: Each form of an assertion about the login etl, without its object.
FORMS = [
    *({"role": "etl", "may_not": verb} for verb in KEYS["may_not"]["choices"]),
    *({"only": [], "may": verb} for verb in KEYS["may"]["choices"]),
    *({"only": [], "is": verb} for verb in KEYS["is"]["choices"]),
    *({"tables_have": verb} for verb in KEYS["tables_have"]["choices"]),
]

#: For each type that has owners in a schema or the database, an object that belongs to etl, and its name in a finding.
OWNED = {
    "table": ("CREATE TABLE hr.t (); ALTER TABLE hr.t OWNER TO etl", "hr.t"),
    "base_table": ("SELECT", "hr.t"),
    "view": ("CREATE VIEW hr.v AS SELECT 1; ALTER VIEW hr.v OWNER TO etl", "hr.v"),
    "materialized_view": ("CREATE MATERIALIZED VIEW hr.m AS SELECT 1; ALTER TABLE hr.m OWNER TO etl", "hr.m"),
    "sequence": ("CREATE SEQUENCE hr.s; ALTER SEQUENCE hr.s OWNER TO etl", "hr.s"),
    "function": ("CREATE FUNCTION hr.f() RETURNS int RETURN 1; ALTER FUNCTION hr.f OWNER TO etl", "hr.f()"),
    "type": ("CREATE DOMAIN hr.d AS int; ALTER DOMAIN hr.d OWNER TO etl", "hr.d"),
    "large_object": ("SELECT lo_create(4711); ALTER LARGE OBJECT 4711 OWNER TO etl", "4711"),
    "database": ("ALTER DATABASE {db} OWNER TO etl", "{db}"),
}


def list_violated(result: Result) -> list[str]:
    return [name for finding in result.find_findings("assertion_failed") for name in finding["objects"]]


@pytest.mark.parametrize("form", FORMS, ids=lambda form: "-".join(f"{key}={form[key]}" for key in form if form[key]))
def test_every_type_is_refused_or_can_be_violated(db: Database, admin_login: AdminLogin, form: dict[str, Any]) -> None:
    db.sql("CREATE ROLE etl LOGIN; CREATE SCHEMA hr", *(sql.format(db=db.name) for sql, _name in OWNED.values()))
    # A run reads only the large objects that the manifest names.
    grants = [{"role": "etl", "privileges": "SELECT", "object": {"type": "large_object", "name": 4711}}]
    admin = admin_login()
    accepted = []
    for name in TYPES:
        manifest = {"grants": grants, "assertions": [{**form, "object": {"type": name}}]}
        result = db.reconcile(manifest, check=True, **admin)
        if result.failed:
            assert result.error_code == "manifest_invalid" and all(each["hint"] for each in result.problems), result
            continue
        accepted.append(name)
        label = OWNED[name][1].format(db=db.name)
        assert any(each.endswith(label) for each in list_violated(result)), (name, result)
    assert accepted or "is" in form


@UNCONNECTED
@pytest.mark.parametrize(
    ("assertion", "path", "hint"),
    [
        ("{role: bi, may_not: write, object: {type: [table, schema], name: hr}}", "object.type[1]", "{schema: "),
        ("{role: bi, may_not: write, object: {type: database, name: shop}}", "object.type", "exclusive"),
        ("{only: app, may: write, object: {type: [database, database]}}", "object.type", "exclusive"),
        ("{role: bi, may_not: read, allow: [{type: schema, name: api}]}", "allow[0].type", "{schema: "),
        ("{role: bi, may_not: read, allow: {type: language}}", "allow.type", "function"),
        ("{role: bi, may_not: read, object: {type: function}}", "object.type", "sequence"),
        ("{role: bi, may_not: read, object: {type: large_object, schema: hr}}", "object.schema", "Remove"),
        ("{role: bi, may_not: read, object: {schema: pg_catalog, name: pg_authid}}", "object.schema", "exclusive"),
        ("{role: bi, may_not: read, object: {schema: 'pg_*'}}", "object.schema", "exclusive"),
        ("{role: bi, may_not: read, allow: {schema: api, except: 'f(int)'}}", "allow.except", "overloads"),
        ("{role: bi, may_not: own, object: {except: 'f(int)'}}", "object.except", "overloads"),
        ("{role: bi, may_not: execute, object: {except: 'f(int)'}}", "object.except", "overloads"),
        ("{role: bi, may_not: read, allow: {type: function, except: 'f(int)'}}", "allow.except", "overloads"),
        ("{only: dba, is: superuser, object: {schema: hr}}", "object", "Remove"),
        ("{tables_have: row_security, allow: {type: view}}", "allow", "except"),
    ],
)
def test_refusal_has_a_line_and_a_hint(db: Database, tmp_path: Path, assertion: str, path: str, hint: str) -> None:
    (tmp_path / "access.yml").write_text(f"roles: []\nassertions:\n  - {assertion}\n", encoding="utf-8")
    (problem,) = db.rejects([str(tmp_path / "access.yml")], f"access.yml: assertions[0].{path} (line 3)").problems
    assert hint in problem["hint"]


@pytest.mark.parametrize(
    ("assertion", "reason"),
    [
        ("{role: bi, may_not: read, object: {type: schema, name: hr}}", "{schema: "),
        ("{role: bi, may_not: read, object: {schema: hr}}", "has SELECT on hr.wages"),
        ("{role: bi, may_not: write}", "has CREATE on"),
    ],
)
def test_offline_check_fails(db: Database, tmp_path: Path, assertion: str, reason: str) -> None:
    grants = [
        {"role": "bi", "privileges": "SELECT", "object": {"type": "table", "schema": "hr", "name": "wages"}},
        {"role": "bi", "privileges": "ALL", "object": {"type": "database"}},
    ]
    manifest = {"grants": grants, "assertions": [yaml.safe_load(assertion)]}
    (tmp_path / "access.yml").write_text(yaml.safe_dump(manifest), encoding="utf-8")
    played = play(db, tmp_path, "pg_access.reconcile.check_assertions", "-e", "manifest=access.yml")
    assert played.status == 2 and reason in " ".join(played.output.split()), played.output


@pytest.mark.parametrize(
    ("assertion", "is_covered"),
    [
        ("role: ann, may_not: read, object: {name: s}", False),
        ("role: ann, may_not: own, object: {name: s}", True),
        ("role: ann, may_not: execute, object: {schema: s, name: t}", False),
        ("role: ann, may_not: read, object: {name: t}", True),
        ("role: ann, may_not: connect, object: {name: t}", False),
        ("role: ann, may_not: write, object: {name: DATABASE}", False),
        ("role: ann, may_not: own, object: {type: database, name: DATABASE}", True),
        ("tables_have: row_security, object: {type: table, name: v}", False),
    ],
)
def test_name_of_an_object_that_is_not_covered_counts_as_missing(
    db: Database, admin_login: AdminLogin, assertion: str, is_covered: bool
) -> None:
    admin = create_shop(db, admin_login)
    db.sql("CREATE VIEW s.v AS SELECT 1")
    result = db.reconcile(f"assertions: [{{{assertion.replace('DATABASE', db.name)}}}]", **admin)
    assert len(result.find_findings("access_open")) == (0 if is_covered else 1), result


@pytest.mark.each_version
@pytest.mark.parametrize("scope", ["login_db", "databases"])
def test_write_includes_create_on_the_database(db: Database, admin_login: AdminLogin, scope: str) -> None:
    admin = create_shop(db, admin_login)

    def apply(*objects: dict[str, Any]) -> Result:
        own = {
            "grants": [{"role": "ann", "privileges": "ALL", "object": {"type": "database"}}],
            "assertions": [
                {"role": "ann", "may_not": "write", **({"object": each} if each else {})} for each in objects
            ],
        }
        return (
            db.reconcile({}, databases={db.name: own, "postgres": {}}, **admin)
            if scope == "databases"
            else db.reconcile(own, **admin)
        )

    for target in ({}, {"type": ["table", "database"]}, {"except": "t"}):
        result = apply(target)
        assert result.error_code == "assertion_failed" and list_violated(result) == [f"database {db.name}"], result
    assert not db.value("SELECT has_database_privilege('ann', current_database(), 'CREATE')")

    result = apply({"schema": "s"}, {"schema": "*"}, {"name": "t"}, {"type": "table"})
    assert result.changed and list_violated(result) == [], result
    db.connect("ann").execute("CREATE SCHEMA mine")


def test_hint_for_write_on_the_database_leads_to_either_meaning(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    db.sql(f"GRANT DELETE ON s.t TO ann; GRANT CREATE ON DATABASE {db.name} TO ann")
    assertion = {"role": "ann", "may_not": "write"}
    db.rejects({"assertions": [{**assertion, "object": {"type": "database"}}]}, **admin)

    result = db.reconcile({"assertions": [assertion]}, check=True, **admin)
    assert sorted(list_violated(result)) == [f"database {db.name}", "s.t"], result

    grant = {"role": "ben", "privileges": "CREATE", "object": {"type": "database"}, "exclusive": True}
    db.converge({"grants": [grant]}, approve=True, **admin)
    db.connect("ben").execute("CREATE SCHEMA his")
    ann = db.connect("ann")
    ann.execute("DELETE FROM s.t")
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        ann.execute("CREATE SCHEMA hers")


@pytest.mark.parametrize("verb", ["own", "connect"])
def test_other_verbs_accept_the_database_as_their_only_type(db: Database, verb: str) -> None:
    db.sql(f"CREATE ROLE etl LOGIN; ALTER DATABASE {db.name} OWNER TO etl")
    result = db.changes_nothing({"assertions": [{"role": "etl", "may_not": verb, "object": {"type": "database"}}]})
    assert set(list_violated(result)) == {f"database {db.name}"}


def test_allow_without_a_type_can_except_a_view_with_parentheses(db: Database) -> None:
    db.sql("CREATE ROLE bi LOGIN; CREATE SCHEMA hr; CREATE SCHEMA api; CREATE TABLE hr.wages (amount int)")
    db.sql('CREATE VIEW api.totals AS TABLE hr.wages; CREATE VIEW api."totals (old)" AS TABLE hr.wages')
    db.sql("GRANT USAGE ON SCHEMA api TO bi; GRANT SELECT ON api.totals TO bi")
    allow = {"schema": "api", "except": "totals (old)"}
    manifest = {"assertions": [{"role": "bi", "may_not": "read", "object": {"schema": "hr"}, "allow": allow}]}
    assert list_violated(db.changes_nothing(manifest)) == []
    db.sql('GRANT SELECT ON api."totals (old)" TO bi')
    assert list_violated(db.changes_nothing(manifest))


def test_create_on_the_database_needs_connect(db: Database) -> None:
    db.sql(f"CREATE ROLE ann LOGIN; CREATE ROLE ben LOGIN; REVOKE ALL ON DATABASE {db.name} FROM PUBLIC")
    db.sql(f"GRANT CREATE ON DATABASE {db.name} TO ann, ben; GRANT CONNECT ON DATABASE {db.name} TO ben")
    result = db.changes_nothing("assertions: [{only: [], may: write}]")
    assert [each["roles"] for each in result.find_findings("assertion_failed")] == [["ben"]]


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize(
    ("target", "message"),
    [
        ({"schema": "s", "name": "dropped"}, 'object "s.dropped" does not exist'),
        ({"type": "database", "name": "postgres"}, 'database "postgres" is not the one that this manifest describes'),
    ],
    ids=["missing table", "other database"],
)
def test_drift_check_does_not_call_a_missing_object_open(
    db: Database, admin_login: AdminLogin, tmp_path: Path, target: dict[str, str], message: str
) -> None:
    login = create_shop(db, admin_login).get("login_user", "postgres")

    def check_drift(**keys: bool) -> Played:
        manifest = {"assertions": [{"role": "ann", "may_not": "own", "object": target, **keys}]}
        (tmp_path / "access.yml").write_text(yaml.safe_dump(manifest), encoding="utf-8")
        variables = f"manifest=access.yml login_db={db.name} login_user={login}"
        return play(db, tmp_path, "pg_access.reconcile.check_drift", "-e", variables)

    played = check_drift()
    output = " ".join(played.output.split())
    assert played.status == 2 and message in output and "could not evaluate access.yml: assertions[0]" in output, output
    assert "is open" not in output and "if_exists: true" in output
    assert check_drift(if_exists=True).status == 0
