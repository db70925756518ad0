# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Refuse the keys that could not take effect, and check that the hint leads to what the author meant."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import UNCONNECTED, Database
from tests.support.state_store import AdminLogin, create_shop


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    db.sql("CREATE ROLE bi; CREATE SCHEMA hr_pay AUTHORIZATION owner")
    return options


def check_refused(db: Database, directory: Path, text: str, path: str, **options: Any) -> None:
    """Check that a file fails with one problem, which has a hint and points to the file's last line."""
    file = directory / "access.yml"
    file.write_text(text, encoding="utf-8")
    location = f"(line {len(text.splitlines())})"
    (problem,) = db.fails([str(file)], "manifest_invalid", "access.yml: ", location, path, **options).problems
    assert problem["hint"]


def can(db: Database, privilege: str, kind: str, name: str) -> bool:
    return bool(db.value(f"SELECT has_{kind}_privilege('bi', %s, %s)", name, privilege))


@pytest.mark.parametrize("state", ["present", "absent"])
def test_except_is_refused_for_schemas(db: Database, admin: dict[str, Any], tmp_path: Path, state: str) -> None:
    text = f"""schemas: [{{name: [s, hr_pay]}}]
grants: [{{role: bi, privileges: USAGE, object: {{type: schema, name: "*", except: hr_pay}}, state: {state}, future: false}}]"""
    check_refused(db, tmp_path, text, "grants[0].object.except", **admin)


@pytest.mark.parametrize("item", ["f(integer)", "f()", "f(*)"])
def test_argument_types_are_refused_under_except(
    db: Database, admin: dict[str, Any], tmp_path: Path, item: str
) -> None:
    db.sql(
        *(f"SET ROLE owner; CREATE FUNCTION s.{name} RETURNS int RETURN 1; RESET ROLE" for name in ("f(int)", "g()"))
    )
    db.sql("REVOKE ALL ON ALL FUNCTIONS IN SCHEMA s FROM PUBLIC")
    text = """grants:
  - {role: bi, privileges: EXECUTE, future: false, if_exists: true,
     object: {type: function, schema: s, name: "*", except: "ITEM"}}"""
    check_refused(db, tmp_path, text.replace("ITEM", item), "grants[0].object.except", **admin)
    db.converge(text.replace("ITEM", "f"), **admin)
    assert (can(db, "EXECUTE", "function", "s.f(int)"), can(db, "EXECUTE", "function", "s.g()")) == (False, True)


def test_argument_types_are_refused_in_a_profile(db: Database, tmp_path: Path) -> None:
    entry = '{privileges: EXECUTE, object: {type: function, name: "f*", except: "f(int)"}}'
    check_refused(db, tmp_path, f"profiles: {{p: {{grants: [{entry}]}}}}", "object.except")


def test_table_name_under_except_can_have_parentheses(db: Database, admin: dict[str, Any]) -> None:
    db.sql('ALTER TABLE s.u RENAME TO "totals (old)"')
    target = {"type": "table", "schema": "s", "name": "t*", "except": "totals (old)"}
    schemas = [{"name": "s", "owner": "owner", "keep_owner": "totals (old)"}]
    manifest = {"schemas": schemas, "grants": [{"role": "bi", "privileges": "SELECT", "object": target}]}
    db.converge(manifest, approve=True, **admin)
    assert (can(db, "SELECT", "table", "s.t"), can(db, "SELECT", "table", 's."totals (old)"')) == (True, False)


def test_export_lists_no_function_with_parentheses_under_except(db: Database, tmp_path: Path) -> None:
    names = [*(f"f{number}" for number in range(6)), '"total (old)"']
    db.sql("CREATE ROLE bi; CREATE SCHEMA s", *(f"CREATE FUNCTION s.{name}() RETURNS int RETURN 1" for name in names))
    db.sql('GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA s TO bi; REVOKE EXECUTE ON FUNCTION s."total (old)" FROM bi')
    assert db.export(tmp_path, wildcards=True)["manifest"]["grants"]


def default_entry(privileges: str, more: str = "", state: str = "present", role: str = "bi") -> str:
    item = f"{{role: {role}, privileges: {privileges}, on_type: table, state: {state}}}"
    return f"\n  - {{owner: owner, {more} grant: [{item}]}}"


@pytest.mark.parametrize(("granted", "revoked"), [("SELECT", "[SELECT, UPDATE]"), ("ALL", "SELECT"), ("SELECT", "ALL")])
def test_default_privilege_cannot_be_revoked_in_only_one_schema(
    db: Database, admin: dict[str, Any], tmp_path: Path, granted: str, revoked: str
) -> None:
    everywhere = "default_privileges:" + default_entry(granted)
    db.converge(everywhere, approve=True, **admin)
    text = everywhere + default_entry(revoked, "schema: hr_pay,", "absent")
    check_refused(db, tmp_path, text, "default_privileges[1]", **admin)

    # This is what the hint says.
    text = text.replace("state: present", "state: absent") + default_entry(granted, "schema: s,")
    db.converge(text, approve=True, **admin)
    db.connect("owner").execute("CREATE TABLE s.new (); CREATE TABLE hr_pay.new ()")
    assert (can(db, "SELECT", "table", "s.new"), can(db, "SELECT", "table", "hr_pay.new")) == (True, False)


def test_default_privileges_of_a_cluster_and_a_database_are_compared(db: Database, admin: dict[str, Any]) -> None:
    own = yaml.safe_load("default_privileges:" + default_entry("SELECT", "schema: hr_pay,", "absent"))
    shared = "default_privileges:" + default_entry("SELECT")
    db.fails(shared, "manifest_invalid", "all schemas", databases={db.name: own, "postgres": {}}, **admin)


@pytest.mark.parametrize(
    "other", [default_entry("UPDATE"), default_entry("SELECT", role="ann"), default_entry("SELECT", "schema: s,")]
)
def test_unrelated_default_privilege_can_be_revoked_in_one_schema(
    db: Database, admin: dict[str, Any], other: str
) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA hr_pay GRANT SELECT ON TABLES TO bi")
    text = "default_privileges:" + other + default_entry("SELECT", "schema: hr_pay,", "absent")
    db.converge(text, approve=True, **admin)
    db.connect("owner").execute("CREATE TABLE hr_pay.new ()")
    assert not can(db, "SELECT", "table", "hr_pay.new")


@pytest.mark.parametrize(("listed", "ignored"), [("*", "hr_*"), ("h*", "hr*y"), ("*", "hr_pay")])
def test_ignored_schema_cannot_be_overridden_by_a_wider_pattern(
    db: Database, admin: dict[str, Any], tmp_path: Path, listed: str, ignored: str
) -> None:
    check_refused(db, tmp_path, f'ignore_schemas: "{ignored}"\nschemas: [{{name: "{listed}"}}]', ignored, **admin)

    # The hint offers these two, in this order.
    db.sql("GRANT USAGE ON SCHEMA s, hr_pay TO bi")
    db.converge({"ignore_schemas": ignored, "schemas": [{"name": "s"}]}, approve=True, **admin)
    assert (can(db, "USAGE", "schema", "s"), can(db, "USAGE", "schema", "hr_pay")) == (False, True)
    db.converge({"schemas": [{"name": "h*"}]}, approve=True, **admin)
    assert not can(db, "USAGE", "schema", "hr_pay")


@UNCONNECTED
@pytest.mark.parametrize("ignored", ["scratch_*", "scratch", "*"])
@pytest.mark.parametrize("scope", ["login_db", "databases"])
def test_overridden_ignored_schema_is_refused_before_it_exists(db: Database, ignored: str, scope: str) -> None:
    listing, ignoring = {"schemas": [{"name": "*"}]}, {"ignore_schemas": ignored}
    if scope == "databases":
        result = db.rejects(ignoring, "ignore_schemas", databases={"shop": listing, "postgres": {}})
    else:
        result = db.rejects({**ignoring, **listing}, "ignore_schemas")
    (problem,) = result.problems
    assert f'"{ignored}"' in problem["message"] and problem["hint"]


def test_hint_for_an_ignored_schema_of_an_extension_leaves_it_unmanaged(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE SCHEMA cron AUTHORIZATION owner; ALTER EXTENSION plpgsql ADD SCHEMA cron")
    db.sql("GRANT USAGE ON SCHEMA cron, hr_pay TO bi")
    listing = {"schemas": [{"name": "*"}]}
    (problem,) = db.rejects({**listing, "ignore_schemas": "cron"}).problems
    assert "extension" in problem["hint"]
    db.converge(listing, approve=True, **admin)
    assert (can(db, "USAGE", "schema", "cron"), can(db, "USAGE", "schema", "hr_pay")) == (True, False)


def test_pattern_does_not_override_an_ignored_system_schema(db: Database) -> None:
    db.sql("CREATE ROLE bi; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO bi")
    db.converge({"ignore_schemas": ["pg_*", "information_schema"], "schemas": [{"name": "*"}]}, approve=True)
    assert not can(db, "USAGE", "schema", "s")


def test_wider_pattern_ignores_only_the_unlisted_schemas(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT USAGE ON SCHEMA s, hr_pay TO bi")
    db.converge({"ignore_schemas": "*", "schemas": [{"name": "hr_*"}]}, approve=True, **admin)
    assert (can(db, "USAGE", "schema", "s"), can(db, "USAGE", "schema", "hr_pay")) == (True, False)
