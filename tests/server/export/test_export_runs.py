# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the output file, failures and return values of pg_role_export, and that it omits secrets."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.export.omissions import OMISSION_LABELS

from tests.support import patches
from tests.support.harness import Database
from tests.support.paths import CHECKOUT
from tests.support.return_values import ANSIBLE_KEYS, check_documented, read_documentation

SETUP = "CREATE ROLE app LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT SELECT ON s.t TO app"


def create_tables(db: Database, schema: str, number: int, name: str = "table") -> None:
    """Create tables, in batches that fit into the lock table."""
    for first in range(1, number + 1, 1000):
        last = min(first + 999, number)
        db.sql(
            f"DO $$BEGIN FOR i IN {first}..{last} LOOP EXECUTE format('CREATE TABLE {schema}.{name}_%s ()', i);"
            " END LOOP; END$$"
        )


def get_mode(file: Path) -> str:
    return oct(file.stat().st_mode & 0o7777)


# ---- the file


@pytest.mark.smoke
def test_file_is_written_once_and_readable_only_by_its_owner(db: Database, tmp_path: Path) -> None:
    db.sql(SETUP)
    file = tmp_path / "access.yml"
    old = os.umask(0)
    try:
        first = db.run_export(dest=str(file))
    finally:
        os.umask(old)
    assert first.changed
    assert get_mode(file) == "0o600"
    assert file.read_text(encoding="utf-8") == first["yaml"]
    before = file.stat()
    again = db.run_export(dest=str(file))
    assert again.changed is False
    assert (file.stat().st_ino, file.stat().st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
    assert list(tmp_path.iterdir()) == [file]
    db.sql("GRANT INSERT ON s.t TO app")
    assert db.run_export(dest=str(file)).changed
    assert "INSERT" in file.read_text(encoding="utf-8")
    assert not db.run_export(dest=str(file)).changed


@pytest.mark.smoke
def test_check_mode_predicts_the_file_and_shows_a_diff(db: Database, tmp_path: Path) -> None:
    db.sql(SETUP)
    file = tmp_path / "access.yml"
    predicted = db.run_export(dest=str(file), check=True, diff=True)
    assert predicted.changed
    assert not file.exists()
    assert predicted.diff == [
        {"before": "", "after": predicted["yaml"], "before_header": str(file), "after_header": str(file)}
    ]
    assert db.run_export(dest=str(file), diff=True).changed
    assert db.run_export(dest=str(file), check=True, diff=True).changed is False
    db.sql("CREATE ROLE other")
    (shown,) = db.run_export(dest=str(file), check=True, diff=True).diff
    assert "{name: other}" not in shown["before"]
    assert "{name: other}" in shown["after"]


def test_previous_content_that_could_be_a_password_is_not_shown(db: Database, tmp_path: Path) -> None:
    file = tmp_path / "access.yml"
    file.write_text("roles: [{name: app, password: hush-hush}]\n")
    result = db.run_export(dest=str(file), diff=True)
    assert result.failed
    assert "hush-hush" not in str(result)


@pytest.mark.parametrize(
    ("path", "word"),
    [
        ("access.yml", "absolute"),
        ("{directory}", "not a regular file"),
        ("{directory}/no/x", "does not exist"),
        ("{link}", "link"),
    ],
)
def test_invalid_destination_is_refused(db: Database, tmp_path: Path, path: str, word: str) -> None:
    link = tmp_path / "link"
    link.symlink_to(tmp_path / "target")
    result = db.run_export(dest=path.format(directory=tmp_path, link=link))
    assert (result.failed, result.error_code, result.problems[0]["path"]) == (True, "manifest_invalid", "dest")
    assert word in result.text


# ---- options and failures


@pytest.mark.parametrize(
    ("options", "path", "word"),
    [
        ({"schemas": [5]}, "schemas[0]", "number 5"),
        ({"schemas": "s"}, "schemas", "must be a list"),
        ({"roles": []}, "roles", "must not be empty"),
        ({"ignore_roles": ["a", ""]}, "ignore_roles[1]", "empty"),
        ({"role": ["x"]}, "role", 'unknown option'),
        ({"dest": ["/tmp/x"]}, "dest", "a list"),
    ],
)  # fmt: skip
def test_invalid_options_are_refused(db: Database, options: dict[str, Any], path: str | None, word: str) -> None:
    for check in (True, False):
        result = db.run_export(check=check, **options)
        assert (result.failed, result.error_code, result.problems[0]["path"]) == (True, "manifest_invalid", path), (
            result
        )
        assert word in result.text


def test_all_problems_are_reported_at_once(db: Database) -> None:
    result = db.run_export(schemas=[1], roles=[True], output_dir=5)
    assert {problem["path"] for problem in result.problems} == {"schemas[0]", "roles[0]", "output_dir"}


def test_failed_connection_is_reported(db: Database) -> None:
    result = db.run_export(login_user="nobody_there")
    assert (result.failed, result.error_code, result.sql) == (True, "connection_failed", [])


def test_incorrect_manifest_is_not_returned(db: Database, tmp_path: Path) -> None:
    db.sql(SETUP)
    file = tmp_path / "access.yml"
    for patch, word in (
        (patches.omit_exported_grants, "REVOKE SELECT"),
        (partial(patches.export_invalid_privilege, "NONSENSE"), "NONSENSE"),
    ):
        result = db.run_export(patch=patch, dest=str(file))
        assert (result.failed, result.error_code) == (True, "not_converged")
        assert word in result.text
        assert "report" in result.text
        assert "manifest" not in result
        assert not file.exists()


def test_export_reads_as_the_session_role(db: Database) -> None:
    db.sql(SETUP)
    db.sql("CREATE ROLE reader")
    assert db.run_export(session_role="reader").server["executor"] == "reader"
    assert db.run_export(session_role="nobody_there").error_code == "object_missing"


def test_export_sends_no_statement_that_writes(db: Database, tmp_path: Path) -> None:
    db.sql(SETUP)
    with db.statements() as sent:
        assert not db.run_export(dest=str(tmp_path / "x")).failed
    words = {statement.split()[0].upper() for statement in sent}
    assert words <= {"BEGIN", "SET", "SELECT", "WITH", "SAVEPOINT", "RELEASE", "ROLLBACK"}
    assert any("REPEATABLE READ READ ONLY" in statement for statement in sent)


# ---- the result


@pytest.fixture(scope="module")
def documented() -> Mapping[str, Any]:
    return read_documentation("pg_role_export")


def test_result_is_documented(db: Database, tmp_path: Path, documented: Mapping[str, Any]) -> None:
    db.sql(SETUP)
    db.sql("ALTER ROLE app PASSWORD 'x'; CREATE TABLE s.u (a int); REVOKE DELETE ON s.u FROM postgres")
    result = db.run_export(dest=str(tmp_path / "x"), diff=True)
    assert {entry["reason"] for entry in result["not_exported"]} == {"password", "owner_privileges"}
    success = {
        "findings",
        "changed",
        "manifest",
        "yaml",
        "not_exported",
        "summary",
        "server",
        "diff",
        "dest",
    }
    assert result.keys() - ANSIBLE_KEYS == success
    check_documented({name: result[name] for name in success - {"manifest", "diff", "not_exported"}}, documented)
    for entry in result["not_exported"]:
        check_documented(entry, documented["not_exported"]["contains"])
    failed = db.run_export(login_user="nobody_there")
    check_documented({name: value for name, value in failed.items() if name not in ANSIBLE_KEYS}, documented)


def test_every_reason_is_documented(documented: Mapping[str, Any]) -> None:
    directory = CHECKOUT
    description = str(documented["not_exported"]["contains"]["reason"]["description"])
    page = (directory / "docs/reference/export.md").read_text(encoding="utf-8")
    for reason in OMISSION_LABELS:
        assert f"V({reason})" in description
        assert f"`{reason}`" in page


def test_password_that_equals_a_role_name_does_not_mask_the_manifest(db: Database) -> None:
    db.sql(SETUP)
    result = db.run_export(login_password="app")
    assert {"name": "app", "login": True} in result["manifest"]["roles"]
    assert "{name: app, login: true}" in result["yaml"]


def test_comments_with_a_secret_of_the_run_are_omitted(db: Database) -> None:
    db.sql(SETUP)
    db.sql("COMMENT ON ROLE app IS 'it is hush-hush-hush'; ALTER ROLE app SET my.own = 'hush-hush-hush'")
    result = db.run_export(login_password="hush-hush-hush")
    assert "hush-hush" not in str(result)
    assert "****" not in str(result)
    assert {(entry["kind"], entry["reason"]) for entry in result["not_exported"]} == {
        ("comment", "secret"),
        ("config", "secret"),
    }


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("app.pwd", "x"), ("app.service_role_key", "x"), ("app.jwt", "x"), ("x.passphrase", "x"), ("app.auth_tokens", "x"),
        ("app.url", "postgres://app:hunter2@db/erp"), ("app.cfg", '{"password": "x"}'), ("app.dsn", "host=db"),
    ],
)  # fmt: skip
def test_settings_that_look_like_a_secret_are_omitted(db: Database, name: str, value: str) -> None:
    db.sql(SETUP)
    db.sql(f"ALTER ROLE app SET {name} = '{value}'; ALTER ROLE app SET app.colour = 'red'")
    result = db.run_export()
    assert {"name": "app", "login": True} in result["manifest"]["roles"]
    assert [(entry["kind"], entry["reason"]) for entry in result["not_exported"]] == [("config", "secret")]


def test_settings_about_a_secret_are_exported(db: Database) -> None:
    db.sql(SETUP)
    db.sql("ALTER ROLE app SET app.token_ttl = '60'; ALTER ROLE app SET app.monkey = 'x'")
    assert {"app.monkey": "x", "app.token_ttl": "60"} in [
        role.get("config") for role in db.run_export()["manifest"]["roles"]
    ]


@pytest.mark.parametrize(
    "comment", ["SCRAM-SHA-256$4096:c2FsdA==$a:b", "was md5" + "0" * 32, "see postgres://u:pw@h/db"]
)
def test_comments_that_look_like_a_secret_are_omitted(db: Database, comment: str) -> None:
    db.sql(SETUP)
    db.sql(f"COMMENT ON ROLE app IS '{comment}'")
    result = db.run_export()
    assert comment not in str(result)
    assert [(entry["kind"], entry["reason"]) for entry in result["not_exported"]] == [("comment", "secret")]


def test_missing_access_to_password_records_is_reported(db: Database) -> None:
    """With access, a run would remove the password of a role without login."""
    db.sql("CREATE ROLE reader LOGIN")
    manifest = {"roles": [{"name": "reader", "login": True}, {"name": "npw", "password": "hush-hush-hush"}]}
    db.converge(manifest, fingerprint_key="k" * 20)
    db.sql("ALTER ROLE npw NOLOGIN")
    assert {"name": "npw", "external": True} in db.run_export()["manifest"]["roles"]
    db.state.execute("GRANT USAGE ON SCHEMA role_reconcile TO reader")
    db.state.execute("GRANT SELECT ON ALL TABLES IN SCHEMA role_reconcile TO reader")
    db.state.execute("REVOKE SELECT ON role_reconcile.password_fingerprint FROM reader")
    exported = db.run_export(login_user="reader", state_owner="postgres")
    (entry,) = [other for other in exported["not_exported"] if other["role"] is None]
    assert entry["reason"] == "password_records"


# ---- filters and results


@pytest.mark.parametrize("option", ["schemas", "roles"])
def test_pattern_that_matches_nothing_leaves_the_file_unchanged(db: Database, tmp_path: Path, option: str) -> None:
    db.sql(SETUP)
    file = tmp_path / "access.yml"
    assert db.run_export(dest=str(file)).changed
    before = file.read_text()
    result = db.run_export(dest=str(file), **{option: ["nosuch", "pg_cat*log"]})
    assert (result.error_code, result["findings"][0]["path"]) == ("object_missing", option)
    assert file.read_text() == before
    good = {"schemas": "s", "roles": "app"}[option]
    (warning,) = db.run_export(**{option: [good, "nosuch"]}).warnings
    assert f"{option}[1]" in warning


@pytest.mark.slow(ci=False)
def test_manifest_that_is_too_large_for_the_result_is_in_the_file(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO app")
    create_tables(db, "s", 5000, name="a_name_of_nearly_the_length_that_postgresql_permits")
    db.sql("GRANT SELECT ON ALL TABLES IN SCHEMA s TO app; CREATE TABLE s.one_more ()")
    file = tmp_path / "access.yml"
    result = db.run_export(dest=str(file))
    assert (result["manifest"], result["yaml"], result["truncated"]) == ({}, "", True)
    usage, line = yaml.safe_load(file.read_text())["grants"]
    assert len(line["object"]["name"]) == 5000
    (warning,) = result.warnings
    assert str(file) in warning
    assert not db.run_export(dest=str(file)).changed
    whole = db.run_export()
    assert whole["manifest"]["grants"] == [usage, line]
    assert "Use the dest option" in whole.warnings[0]


@pytest.mark.slow(ci=False)
def test_ten_thousand_tables_are_exported_quickly(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app; CREATE ROLE other; CREATE SCHEMA s; CREATE SCHEMA u; GRANT USAGE ON SCHEMA s, u TO app")
    create_tables(db, "s", 9000)
    create_tables(db, "u", 1000)
    db.sql("GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA s, u TO app; GRANT UPDATE ON ALL TABLES IN SCHEMA u TO other")
    db.sql("GRANT USAGE ON SCHEMA u TO other")
    start = time.monotonic()
    result = db.run_export()
    seconds = time.monotonic() - start
    assert not result.failed, result
    assert len(result["manifest"]["grants"]) == 5
    # With a query for each table it would take much longer.
    assert seconds < 15, f"{seconds:.1f} s"
    print(f"10,000 tables: {seconds:.2f} s")


def test_ansible_does_not_mistake_the_result_for_a_skipped_task(db: Database) -> None:
    db.sql("CREATE ROLE app LOGIN PASSWORD 'x'")
    result = db.run_export()
    assert len(result["not_exported"]) == 1
    assert not {"skipped", "failed", "unreachable", "rc", "results", "ansible_facts"} & result.keys()


def test_filtered_export_omits_other_groups_with_a_policy(db: Database) -> None:
    oncall = {"name": "oncall", "temporary_access": {"eligible": "ann", "max_duration": "1h"}}
    assert db.reconcile({"roles": [{"name": "ann", "login": True}, {"name": "bob", "login": True}, oncall]}).changed
    exported = db.run_export(roles=["bob"])["manifest"]
    assert [role["name"] for role in exported["roles"]] == ["bob"]
