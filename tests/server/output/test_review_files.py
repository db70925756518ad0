# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the review files with the server's own answers about who has access."""

from __future__ import annotations

import csv
import io
import json
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.paths import CHECKOUT
from tests.support.playbooks import Played, play
from tests.support.report_data import break_report_of
from tests.support.state_store import AdminLogin

TABLES = [f"t{number:02}" for number in range(14)]
MEMBERS = [f"u{number:02}" for number in range(14)]

ACCESS = f"""
CREATE ROLE owner; CREATE ROLE team; CREATE ROLE readers; CREATE ROLE retiree LOGIN;
CREATE ROLE leaver LOGIN; CREATE ROLE rdsadmin LOGIN; CREATE ROLE ignored LOGIN; CREATE ROLE dba LOGIN SUPERUSER;
CREATE ROLE zz_bi LOGIN IN ROLE team; CREATE ROLE backup LOGIN IN ROLE pg_read_all_data;
CREATE ROLE monitor LOGIN IN ROLE pg_monitor; CREATE ROLE deploy LOGIN NOINHERIT IN ROLE owner;
CREATE ROLE full_house LOGIN CONNECTION LIMIT 0;
{"".join(f"CREATE ROLE {name} LOGIN IN ROLE team;" for name in MEMBERS)}
GRANT readers TO team;
CREATE SCHEMA s AUTHORIZATION owner; CREATE SCHEMA unmanaged AUTHORIZATION owner;
SET ROLE owner;
{"".join(f"CREATE TABLE s.{name} (id int);" for name in TABLES)}
CREATE TABLE s.pay (id int); CREATE TABLE unmanaged.tokens (id int); CREATE VIEW unmanaged.v AS SELECT 1;
GRANT USAGE ON SCHEMA s, unmanaged TO PUBLIC;
GRANT SELECT ON {", ".join(f"s.{name}" for name in TABLES)}, unmanaged.tokens TO readers;
GRANT SELECT ON s.pay TO PUBLIC; GRANT UPDATE ON unmanaged.v TO ignored, rdsadmin, retiree, pg_monitor;
RESET ROLE
"""

MANIFEST = {
    "ignore_roles": ["ignored"],
    "roles": [{"name": "analyst", "login": True}, {"name": "readers"}, {"name": "u00", "member_of": [], "login": True}],
    "memberships": [{"role": "readers", "members": ["analyst", "team"]}],
    "grants": [{"role": "analyst", "privileges": "INSERT", "object": {"type": "table", "schema": "s", "name": "pay"}}],
    "retirements": [{"role": "retiree", "drop_owned": True}],
}

CONNECTING = """
SELECT rolname::text FROM pg_roles
WHERE rolcanlogin AND (rolsuper OR rolconnlimit <> 0) AND has_database_privilege(oid, current_database(), 'CONNECT')
"""

#: The privileges of each login, with or without SET ROLE.
PRIVILEGES = f"""
SELECT DISTINCT l.rolname::text, c.relnamespace::regnamespace::text, c.relname::text, p
FROM pg_roles l, pg_roles r, pg_class c, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) p
WHERE l.rolname IN ({CONNECTING}) AND c.relnamespace::regnamespace::text IN ('s', 'unmanaged')
  AND pg_has_role(l.oid, r.oid, 'MEMBER') AND has_table_privilege(r.oid, c.oid, p)
"""


def read_json(db: Database, directory: Path) -> list[dict[str, Any]]:
    data = json.loads(OutputFiles(directory, db.name).get("-review.json").read_text(encoding="utf-8"))
    jsonschema.validate(data, json.loads((CHECKOUT / "docs/review.schema.json").read_text(encoding="utf-8")))
    rows: list[dict[str, Any]] = data["rows"]
    return rows


def read_csv(db: Database, directory: Path) -> list[dict[str, str]]:
    text = OutputFiles(directory, db.name).get("-review.csv").read_text(encoding="utf-8-sig")
    return list(csv.DictReader(io.StringIO(text)))


def expand_privileges(rows: list[dict[str, Any]]) -> set[tuple[str, ...]]:
    """Return the privileges of each login on each relation, as an auditor would read them from the rows."""
    relations = [("s", name) for name in (*TABLES, "pay")] + [("unmanaged", "tokens"), ("unmanaged", "v")]
    found: set[tuple[str, ...]] = set()
    for row in rows:
        target = row["object"]
        privileges = {"SELECT", "INSERT", "UPDATE", "DELETE"}
        if target["type"] not in ("*", "table", "base_table", "view"):
            continue
        if row["privileges"] not in (["ALL"], ["OWNER"]):
            privileges.intersection_update(row["privileges"])
        for schema, name in relations:
            if target["name"] == ["*"] or (schema == target["schema"] and name in target["name"]):
                found.update((login, schema, name, privilege) for login in row["logins"] for privilege in privileges)
    return found


@pytest.mark.smoke
@pytest.mark.each_version
def test_review_matches_the_server_before_and_after_an_apply(db: Database, tmp_path: Path) -> None:
    db.sql(ACCESS)
    for check in (True, False):
        result = db.reconcile(MANIFEST, check=check, output_dir=str(tmp_path))
        assert result.changed and not result.failed, result
        rows = read_json(db, tmp_path)
        assert expand_privileges(rows) == set(db.query(PRIVILEGES))
        logins = {row["role"] for row in rows if row["source"] == "login"}
        assert logins == {name for (name,) in db.query(CONNECTING)}
        assert ("analyst" in logins, "retiree" in logins) == (not check, check)
        for row, cells in zip(rows, read_csv(db, tmp_path), strict=True):
            assert cells["logins"] == ", ".join(row["logins"])
            assert all(name in cells["object"] for name in row["object"]["name"] if name != "*")


@pytest.mark.smoke
def test_review_of_an_ordinary_admin_lists_logins_that_connect_through_a_group(db: Database, tmp_path: Path) -> None:
    admin = db.create_admin()
    db.sql(
        "CREATE ROLE staff; CREATE ROLE anna LOGIN IN ROLE staff; CREATE ROLE outsider LOGIN",
        "CREATE ROLE switcher LOGIN NOINHERIT IN ROLE staff",
        f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {db.name} TO staff, adm",
    )
    assert not db.reconcile({}, check=True, output_dir=str(tmp_path), **admin).failed
    logins = {row["role"] for row in read_json(db, tmp_path) if row["source"] == "login"}
    assert logins == {name for (name,) in db.query(CONNECTING)}
    assert "anna" in logins and not logins & {"outsider", "switcher"}


@pytest.mark.smoke
@pytest.mark.each_version
def test_only_differences_from_a_new_database_are_listed_for_built_in_objects(db: Database, tmp_path: Path) -> None:
    def list_rows() -> set[tuple[str, ...]]:
        assert not db.reconcile({}, check=True, output_dir=str(tmp_path)).failed
        return {(row["role"], row["privileges"], row["object"]) for row in read_csv(db, tmp_path)}

    stock = list_rows()
    assert {row[2] for row in stock} == {f"database {db.name}", "schema public", "all objects"}
    db.sql(
        "CREATE ROLE bi; GRANT USAGE ON LANGUAGE plpgsql TO bi; GRANT CREATE ON SCHEMA information_schema TO bi",
        "GRANT SELECT ON pg_authid TO PUBLIC; GRANT EXECUTE ON FUNCTION pg_read_file(text), md5(text) TO bi",
        "GRANT SELECT (subconninfo) ON pg_subscription TO PUBLIC",
        "CREATE VIEW information_schema.hashes AS TABLE pg_authid; GRANT SELECT ON information_schema.hashes TO PUBLIC",
        "SELECT lo_create(4711); GRANT SELECT ON LARGE OBJECT 4711 TO bi",
    )
    assert list_rows() - stock == {
        ("bi", "USAGE", "language plpgsql"),
        ("bi", "CREATE", "schema information_schema"),
        ("bi", "EXECUTE", "function pg_catalog.md5(text), pg_read_file(text)"),
        ("bi", "SELECT", "large object 4711"),
        ("postgres", "OWNER", "large object 4711"),
        ("PUBLIC", "SELECT", "table pg_catalog.pg_authid"),
        ("PUBLIC", "SELECT", "table pg_catalog.pg_subscription (subconninfo)"),
        ("PUBLIC", "SELECT", "table information_schema.hashes"),
    }


def test_review_after_an_apply_has_the_new_default_privileges(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE old; CREATE SCHEMA s; ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO old")
    manifest = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "old"}, {"name": "new"}],
        "grants": [{"role": "new", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "*"}}],
    }
    assert not db.reconcile(manifest, output_dir=str(tmp_path)).failed
    assert [row["role"] for row in read_json(db, tmp_path) if row["source"] == "default privilege"] == ["new"]


def test_bug_in_one_report_fails_the_task_only_after_all_databases(db: Database, tmp_path: Path) -> None:
    grant = {"role": "app", "privileges": "CREATE", "object": {"type": "schema", "name": "public"}}
    manifest = {"roles": [{"name": "app"}], "grants": [grant]}
    other = db.cluster.create_database()
    databases = dict.fromkeys((db.name, other), manifest)
    db.sql("CREATE ROLE app")
    options: dict[str, Any] = {"login_db": None, "output_dir": str(tmp_path), "patch": break_report_of(db.name)}
    assert db.reconcile(databases=databases, check=True, **options).error_code == "internal_error"
    result = db.reconcile(databases=databases, **options)
    assert result.failed and result.changed and "KeyError" in result.msg, result
    assert "app,,CREATE,schema public" in OutputFiles(tmp_path, other).get("-review.csv").read_text(encoding="utf-8")


JUSTIFIED = """
profiles:
  reader: {grants: [{privileges: SELECT, object: {type: table, name: t}, reason: by profile}]}
schemas: [{name: s, profiles: reader}, {name: empty}]
roles:
  - {name: visitor, login: true, until: "2095-01-31", reason: SOW-4711}
  - {name: team, reason: "a group,\\n  on two lines\\n"}
  - {name: maker, createrole: true, reason: makes roles}
memberships: [{role: team, members: [{name: visitor, reason: on loan}]}]
grants:
  - {role: team, privileges: INSERT, object: {type: table, schema: s, name: t}, reason: first}
  - {role: team, privileges: INSERT, object: {type: table, schema: s, name: [t]}, reason: second}
  - {role: team, privileges: SELECT, object: {type: table, schema: empty, name: "*"}, reason: later tables}
  - {role: visitor, privileges: UPDATE, object: {type: table, schema: s, name: parts}, reason: with partitions}
"""


@pytest.mark.smoke
@pytest.mark.each_version
def test_review_has_the_reason_of_each_entry(db: Database, tmp_path: Path, admin_login: AdminLogin) -> None:
    admin = admin_login()
    owner = admin.get("login_user", "postgres")
    db.connect(owner).execute(
        "CREATE SCHEMA s; CREATE SCHEMA empty; CREATE TABLE s.t (); CREATE TABLE s.parts (n int) PARTITION BY LIST (n);"
        "CREATE TABLE s.part PARTITION OF s.parts DEFAULT"
    )
    assert not db.reconcile(JUSTIFIED, output_dir=str(tmp_path), **admin).failed
    assert "SOW-4711" in {row["reason"] for row in read_json(db, tmp_path)}
    db.sql("GRANT DELETE ON s.t TO team; GRANT UPDATE ON s.part TO visitor")
    assert db.reconcile(JUSTIFIED, check=True, output_dir=str(tmp_path), **admin).changed
    rows = {(row["role"], row["privileges"], row["object"]): row for row in read_csv(db, tmp_path)}
    expected = {
        ("visitor", "LOGIN", f"database {db.name}"): "SOW-4711",
        ("visitor", "INHERIT, SET", "role team"): "on loan",
        ("visitor", "UPDATE", "table s.parts"): "with partitions",
        ("visitor", "UPDATE", "table s.part"): "with partitions",
        ("maker", "CREATEROLE", "all databases"): "makes roles",
        ("s_reader", "SELECT", "table s.t"): "by profile",
        ("team", "INSERT", "table s.t"): "first; second",
        ("team", "SELECT", f"future tables in schema empty (created by {owner})"): "later tables",
        ("team", "DELETE", "table s.t"): "",
    }
    assert {key: rows[key]["reason"] for key in expected} == expected
    assert {row["role reason"] for key, row in rows.items() if key[0] == "team"} == {"a group, on two lines"}


def test_review_of_a_cluster_has_the_reasons_of_all_manifests(db: Database, tmp_path: Path) -> None:
    grant = {"role": "app", "privileges": "CREATE", "object": {"type": "database"}, "reason": "migrations"}
    manifest = "roles: [{name: app, login: true, reason: the shop}]"
    result = db.reconcile(manifest, databases={db.name: {"grants": [grant]}}, login_db=None, output_dir=str(tmp_path))
    assert not result.failed, result
    assert {row["reason"] for row in read_csv(db, tmp_path) if row["role"] == "app"} == {"the shop", "migrations"}


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_drift_job_writes_the_review_and_no_scripts(db: Database, tmp_path: Path, admin_login: AdminLogin) -> None:
    def run(playbook: str, *words: str, **variables: Any) -> Played:
        variables.update(login_db=db.name, manifest="a, b.yml", output_dir="out")
        return play(db, tmp_path, f"pg_access.reconcile.{playbook}", "-e", json.dumps(variables), *words)

    def read_files(pattern: str) -> dict[str, str]:
        return {path.name: path.read_text(encoding="utf-8") for path in tmp_path.glob(f"out/localhost/{pattern}")}

    admin = admin_login()
    db.sql("CREATE ROLE auditor LOGIN")
    reviewer = {"login_user": "auditor", "plan_for": admin.get("login_user", "postgres")}
    (tmp_path / "a, b.yml").write_text("roles: [{name: app, login: true, reason: SOW-4711}]", encoding="utf-8")
    assert run("apply", **admin).status == 0
    played = run("check_drift", **reviewer)
    assert played.status == 0 and "WARNING" not in played.output, played.output

    db.sql("ALTER ROLE app CONNECTION LIMIT 5; ALTER ROLE app NOLOGIN; CREATE ROLE intruder LOGIN")
    assert run("apply", "--check", **admin).status == 0
    scripts = read_files("*.sql")
    assert len(scripts) == 3
    for path in tmp_path.glob("out/localhost/*-review.csv"):
        path.unlink()
    played = run("check_drift", **reviewer)
    assert played.status != 0 and "drift found" in played.output, played.output
    assert read_files("*.sql") == scripts
    (review,) = read_files("*.csv").values()
    assert "intruder" in review

    (tmp_path / "a, b.yml").write_text(
        "roles: [{name: intruder, login: true, reason: INC-1}]\nassertions: [{only: [], may: connect}]",
        encoding="utf-8",
    )
    assert run("check_drift", **reviewer).status != 0
    assert "INC-1" in "".join(read_files("*.csv").values()) and read_files("*.sql") == scripts


def test_drift_job_needs_no_secrets_for_the_review(db: Database, tmp_path: Path, admin_login: AdminLogin) -> None:
    admin = admin_login()
    app = {"name": "app", "login": True, "managed_password": True, "until": "2095-01-31", "reason": "SOW-4711"}
    manifest = {"roles": [app, {"name": "auditor", "login": True, "state_reader": True}]}
    secrets = {"passwords": {"app": "a long password"}, "fingerprint_key": "k" * 32}
    assert not db.reconcile(manifest, **secrets, **admin).failed
    (tmp_path / "access.yml").write_text(json.dumps(manifest), encoding="utf-8")
    variables = {"login_db": db.name, "manifest": "access.yml", "output_dir": "out"}
    variables.update(login_user="auditor", plan_for=admin.get("login_user", "postgres"))
    played = play(db, tmp_path, "pg_access.reconcile.check_drift", "-e", json.dumps(variables))
    assert played.status == 0, played.output
    (review,) = tmp_path.glob("out/localhost/*-review.csv")
    assert "SOW-4711" in review.read_text(encoding="utf-8")
