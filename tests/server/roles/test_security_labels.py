# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage the security labels of roles (`security_labels`), with a real label provider."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml
from psycopg import sql

from tests.support.documented_examples import read_examples
from tests.support.harness import UNCONNECTED, Database, Result
from tests.support.label_provider import ODD_PROVIDER, REJECTED, load_label_provider
from tests.support.output_files import OutputFiles
from tests.support.reviews import REVIEWER, assert_same_plan
from tests.support.scripts import read_not_undone
from tests.support.state_store import AdminLogin

Labels = dict[tuple[str, str], str]

BEFORE: Labels = {("ann", "anon"): "MASKED", ("ann", "pgaadauth"): "oid=1"}
HOSTILE = "it's\n\\! echo :x `id` $$ -- */ \x1b[2J\u202e %s é\\"


@pytest.fixture
def labeled(db: Database) -> None:
    load_label_provider(db)
    db.sql("CREATE ROLE ann")
    write_labels(db, BEFORE)


def write_labels(db: Database, labels: Labels) -> None:
    for (role, provider), label in labels.items():
        statement = sql.SQL("SECURITY LABEL FOR {} ON ROLE {} IS {}")
        db.connection.execute(statement.format(sql.Identifier(provider), sql.Identifier(role), label))


def read_labels(db: Database) -> Labels:
    rows = db.query("SELECT pg_get_userbyid(objoid), provider, label FROM pg_shseclabel")
    return {(role, provider): label for role, provider, label in rows}


def entry(name: str, **labels: Any) -> dict[str, Any]:
    return {"name": name, "security_labels": labels}


def list_dangerous(result: Result) -> list[tuple[str, list[str]]]:
    return sorted((item["action"], item["roles"]) for item in result.access_changes if item["dangerous"])


@pytest.mark.each_version
@pytest.mark.usefixtures("labeled")
def test_labels_are_set_replaced_removed_and_undone(db: Database, admin_login: AdminLogin, output: OutputFiles) -> None:
    db.sql("CREATE ROLE bob")
    admin = admin_login("ann", "bob")
    roles = [entry("ann", anon=None, pgaadauth="oid=2"), entry("bob", anon=""), entry("new", anon="x", pgaadauth=None)]
    result = db.converge({"roles": roles}, diff=True, output_dir=output.output_dir, **admin)
    assert read_labels(db) == {("ann", "pgaadauth"): "oid=2", ("bob", "anon"): "", ("new", "anon"): "x"}
    assert list_dangerous(result) == [("alter", ["ann"]), ("alter", ["ann"]), ("alter", ["bob"])]
    assert [line for line in result.summary if "oid=2" in line and "oid=1" in line]
    before, after = (yaml.safe_load(result.diff[0][side])["roles"][0] for side in ("before", "after"))
    assert (before, after) == (entry("ann", anon="MASKED", pgaadauth="oid=1"), entry("ann", pgaadauth="oid=2"))

    db.runs(output.undo, user=admin.get("login_user", "postgres"))
    assert read_labels(db) == BEFORE


@pytest.mark.usefixtures("labeled")
def test_only_the_named_providers_are_managed(db: Database) -> None:
    for role in ({"name": "ann"}, entry("ann"), entry("ann", anon="MASKED", unloaded=None)):
        assert db.reconcile({"roles": [role]}).changed is False


def test_removed_directory_user_keeps_its_label(db: Database) -> None:
    load_label_provider(db)
    directory = "{{roles: [{{name: staff}}], memberships: [{{role: staff, members: [{}], manage_logins: true}}]}}"
    assert db.reconcile(directory.format("ann, bob")).changed
    write_labels(db, BEFORE)
    assert db.reconcile(directory.format("bob"), approve=True).changed
    assert (db.attribute("ann", "rolcanlogin"), read_labels(db)) == (False, BEFORE)


@pytest.mark.usefixtures("labeled")
def test_additive_mode_labels_only_new_roles(db: Database) -> None:
    db.sql("CREATE ROLE bob")
    roles = [entry("ann", anon=None), entry("bob", anon="x"), entry("new", anon="x")]
    result = db.reconcile({"roles": roles}, reconciliation_mode="additive")
    assert [item["role"] for item in result.find_skipped(reason="mode")] == ["ann", "bob"]
    assert read_labels(db) == {**BEFORE, ("new", "anon"): "x"}

    # The override concerns only privileges.
    assert db.reconcile({"roles": [{**entry("bob", anon="x"), "privilege_reconciliation": "additive"}]}).changed


@pytest.mark.usefixtures("labeled")
def test_reviewed_plan_covers_the_label(db: Database) -> None:
    admin = db.create_admin("ann")
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN; GRANT pg_read_all_data TO ann; ALTER ROLE ann LOGIN")
    manifest, other = ({"roles": [{**entry("ann", pgaadauth=label), "login": True}]} for label in ("oid=2", "oid=3"))
    reviewed = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for="adm")
    assert_same_plan(reviewed, db.reconcile(manifest, check=True, **admin))
    assert list_dangerous(reviewed) == [("alter", ["ann"]), ("privileged", ["ann"])]

    assert db.reconcile(other, approve=reviewed.plan_digest, **admin).error_code == "not_approved"
    assert db.reconcile(manifest, approve=reviewed.plan_digest, **admin).sql == reviewed.sql


@pytest.mark.each_version
@pytest.mark.usefixtures("labeled")
def test_permissions_are_checked_before_the_apply(db: Database) -> None:
    admin = db.create_admin()
    db.sql("CREATE ROLE root SUPERUSER; CREATE ROLE plain LOGIN")
    denied = [("adm", {**entry("root", anon="x"), "superuser": True}), ("plain", entry("ann", anon="x"))]
    if db.version >= 16:
        denied.append(("adm", entry("ann", anon="x")))
    else:
        assert db.reconcile({"roles": [entry("ann", anon="y")]}, **admin).changed
    for login, role in denied:
        result = db.reconcile({"roles": [role]}, login_user=login)
        assert (result.error_code, result.problems[0]["role"]) == ("insufficient_privilege", role["name"])


@pytest.mark.parametrize("attribute", ["superuser", "createrole"])
@pytest.mark.usefixtures("labeled")
def test_admin_login_keeps_its_labels(db: Database, attribute: str) -> None:
    db.sql(f"ALTER ROLE ann LOGIN {attribute}")
    own = {"login": True, attribute: True}
    assert not db.reconcile({"roles": [{**entry("ann", pgaadauth="oid=1"), **own}]}, login_user="ann").failed
    result = db.reconcile({"roles": [{**entry("ann", pgaadauth=None), **own}]}, login_user="ann")
    assert "self_protection" in [problem["code"] for problem in result.problems]
    assert read_labels(db) == BEFORE


def test_provider_that_is_not_loaded_fails_the_apply(db: Database) -> None:
    manifest = {"roles": [entry("new", missing="x")]}
    assert db.reconcile(manifest, check=True).changed
    assert db.reconcile(manifest, check=True, trial_apply=True).error_code == "server_error"
    db.fails(manifest, "server_error", '"missing"', "shared_preload_libraries", check_too=False)


@pytest.mark.usefixtures("labeled")
def test_trial_apply_and_rejected_label_are_rolled_back(db: Database) -> None:
    assert db.reconcile({"roles": [entry("ann", anon=None)]}, check=True, trial_apply=True).changed
    db.fails({"roles": [entry("ann", anon=None, pgaadauth=REJECTED)]}, "server_error", "rejects", check_too=False)
    assert read_labels(db) == BEFORE


@pytest.mark.usefixtures("labeled")
def test_verification_notices_a_label_that_did_not_last(db: Database) -> None:
    db.add_event_trigger("SECURITY LABEL FOR anon ON ROLE ann IS 'other'", "CREATE SCHEMA")
    db.fails({"roles": [entry("ann", anon="x")], "schemas": [{"name": "s"}]}, "not_converged", "anon", check_too=False)


@pytest.mark.usefixtures("labeled")
def test_hostile_text_survives_the_scripts(db: Database, output: OutputFiles) -> None:
    key = ("ann", ODD_PROVIDER)
    write_labels(db, {key: HOSTILE})
    manifest = {"roles": [entry("ann", **{ODD_PROVIDER: HOSTILE * 2})]}
    planned = db.reconcile(manifest, check=True, diff=True, output_dir=output.output_dir)
    assert all(line.isprintable() for line in (*planned.sql, *planned.summary, *planned.diff[0]["after"].split("\n")))
    db.runs(output.plan)
    assert read_labels(db) == {**BEFORE, key: HOSTILE * 2}
    db.runs(output.undo)
    assert read_labels(db) == {**BEFORE, key: HOSTILE}
    assert db.reconcile(manifest).sql == planned.sql


@pytest.mark.usefixtures("labeled")
def test_undo_script_of_a_retirement_lists_the_labels(db: Database, output: OutputFiles) -> None:
    write_labels(db, {("ann", ODD_PROVIDER): HOSTILE})
    assert db.reconcile("retirements: [{role: ann}]", output_dir=output.output_dir).changed
    (line,) = read_not_undone(output.undo)
    assert all(word in line for word in ("ann", "anon", "MASKED", "pgaadauth", "oid=1"))
    db.runs(output.undo)


@pytest.mark.usefixtures("labeled")
def test_export_rebuilds_the_labels(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    db.sql("CREATE ROLE bob")
    admin = admin_login("ann", "bob")
    exported = {**BEFORE, ("ann", ODD_PROVIDER): HOSTILE, ("bob", ODD_PROVIDER): ""}
    write_labels(db, {**exported, ("bob", "anon"): "{{ lookup('pipe', 'id') }}", ("bob", "pgaadauth"): "password=x"})
    result = db.export(tmp_path, **admin)
    omitted = [(item["role"], item["reason"]) for item in result.not_exported if item["kind"] == "security_label"]
    assert sorted(omitted) == [("bob", "secret"), ("bob", "text")]

    db.sql("DROP ROLE ann, bob")
    assert db.reconcile([str(tmp_path / "access.yml")]).changed
    assert read_labels(db) == exported


@pytest.mark.usefixtures("labeled")
def test_labels_belong_to_the_cluster_part(db: Database) -> None:
    db.sql(f"CREATE DATABASE other {db.cluster.template}")
    role = {**entry("ann", anon="x"), "database_config": {"jit": False}}
    databases = {db.name: {}, "other": {"roles": [role]}}
    conflict = db.reconcile({"roles": [entry("ann", anon="y")]}, databases=databases)
    assert conflict.error_code == "manifest_invalid"

    result = db.reconcile({"roles": [entry("ann", anon="x")]}, databases=databases)
    assert result.cluster["sql"] == result.find_statements("SECURITY LABEL") != []
    assert ("alter", ["ann"]) in list_dangerous(Result(result.cluster))
    assert read_labels(db) == {**BEFORE, ("ann", "anon"): "x"}


@pytest.mark.usefixtures("labeled")
def test_label_in_another_encoding_does_not_stop_a_run(db: Database, output: OutputFiles) -> None:
    db.sql("CREATE DATABASE legacy ENCODING 'EUC_JP' LOCALE 'C' TEMPLATE template0")
    library = db.connect().execute("SHOW session_preload_libraries").fetchall()[0][0]
    db.sql(f"ALTER DATABASE legacy SET session_preload_libraries = {library}")
    write_labels(db, {("ann", "pgaadauth"): "Łukasz あ"})
    manifest = {"roles": [entry("ann", anon="あ")]}
    assert [db.reconcile(manifest, login_db="legacy").changed for _run in range(2)] == [True, False]

    db.connect(dbname="legacy", client_encoding="UTF8").execute(
        "COMMENT ON ROLE ann IS 'あ'; ALTER ROLE ann SET app.name = 'あ'"
    )
    role = {**entry("ann", anon="x"), "comment": "x", "config": {}}
    assert db.reconcile({"roles": [role]}, diff=True, output_dir=output.output_dir).changed
    lines = read_not_undone(output.undo)
    assert [sum(word in line for line in lines) for word in ("anon", "comment", "app.name")] == [1, 1, 1]


@UNCONNECTED
def test_invalid_labels_are_rejected(db: Database) -> None:
    roles = [
        entry("a", anon=1, other="\0", **{"": "x", "p" * 64: "x"}),
        {"name": "b", "security_labels": "MASKED"},
        {**entry("c", anon="x"), "external": True},
    ]
    problems = db.rejects({"roles": roles}).problems
    assert [problem["role"] for problem in problems] == ["a", "a", "a", "a", "b", "c"]
    assert all("security_labels" in problem["path"] for problem in problems)


def test_documented_examples_run(db: Database) -> None:
    load_label_provider(db)
    for example in read_examples():
        if example.page.endswith(("/managed-services.md", "/manifest.md")) and "security_labels" in example.text:
            assert db.converge(example.text).warnings == []
    assert read_labels(db).keys() == {("shop_api", "pgaadauth"), ("analyst", "anon")}
