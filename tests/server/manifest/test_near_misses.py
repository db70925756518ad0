# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A slip in a name stops the run, instead of creating a twin or switching off a restriction."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.filter.filters import failed_assertions

OBJECTS = """
    CREATE USER MariaK; CREATE ROLE bi; CREATE ROLE "Zo\u00eb-M"; CREATE SCHEMA Sales AUTHORIZATION bi;
    CREATE TABLE sales.orders (id int, ssn text); CREATE TABLE sales.secret_keys (id int);
    CREATE FUNCTION sales.wipe(int) RETURNS int LANGUAGE sql AS 'SELECT 1'
"""


def grant(name, *, schema="sales", excepted=None, kind="table", **keys):
    target = {"type": kind, "schema": schema, "name": name}
    if excepted:
        target["except"] = excepted
        keys["future"] = False
    return {"role": "mariak", "privileges": "SELECT" if kind == "table" else "EXECUTE", "object": target, **keys}


def closed(name, **keys):
    """Return a grant on all tables, and an entry that closes a part of it."""
    return {"grants": [grant("*", future=False), grant(name, state="absent", if_exists=True, **keys)]}


def assertion(if_exists=False, **target):
    return {"assertions": [{"role": "mariak", "may_not": "read", "object": target, "if_exists": if_exists}]}


def retirement(name):
    return {"retirements": [{"role": name, "drop_owned": True}]}


NEAR_MISSES = {
    "retirement": (retirement("MariaK"), "mariak"),
    "retirement with a space": (retirement("mariak\u00a0"), "mariak"),
    "retirement of two": (retirement("gone, mariak"), "mariak"),
    "retirement with SQL's quotes": (retirement('"mariak"'), "mariak"),
    "retirement from a word processor": (retirement("Zoe\u0308\u2013M"), "Zo\u00eb-M"),
    "role": ({"roles": [{"name": "MariaK", "login": True}], "ignore_roles": "mar*"}, "mariak"),
    "ignored role": ({"ignore_roles": "Maria*"}, "mariak"),
    "directory except": (
        {"memberships": [{"role": "bi", "manage_logins": True, "members": [], "except": "MariaK"}]},
        "mariak",
    ),
    "schema": ({"schemas": [{"name": ["*", "Sales"]}]}, "sales"),
    "schema pattern": ({"schemas": [{"name": "Sal*"}]}, "sales"),
    "ignored schema": ({"ignore_schemas": "Sal*"}, "sales"),
    "keep_owner": ({"schemas": [{"name": "sales", "owner": "bi", "keep_owner": "Orders"}]}, "orders"),
    "pattern": ({"grants": [grant("Order*")]}, "orders"),
    "except": ({"grants": [grant("*", excepted="Secret_*"), grant("secret_keys", role="bi")]}, "secret_keys"),
    "except with commas": ({"grants": [grant("*", excepted="cards, secret_*")]}, "secret_keys"),
    "except with its schema": ({"grants": [grant("*", excepted="sales.secret_*")]}, "secret_keys"),
    "except with its database": ({"grants": [grant("*", excepted='shop."sales".secret_*')]}, "secret_keys"),
    "except as in LIKE": ({"grants": [grant("*", excepted="cards*; secret\\_%")]}, "secret_keys"),
    "except as a regular expression": ({"grants": [grant("*", excepted="secret_.*")]}, "secret_keys"),
    "qualified assertion": (assertion(name="Sales.secret_*"), "secret_keys"),
    "except with if_exists": ({"grants": [grant("*", excepted="Orders", if_exists=True)]}, "orders"),
    "absent table": (closed("Orders"), "orders"),
    "absent schema": (closed("orders", schema="Sales"), "sales"),
    "absent column": (closed("orders", columns="SSN"), "ssn"),
    "absent function": (closed("Wipe(int)", kind="function"), "wipe"),
    "assertion": (assertion(schema="sales", name="\u201csecret*\u201d"), "secret_keys"),
    "assertion's schema": (assertion(schema="Sal*"), "sales"),
    "assertion with if_exists": (assertion(if_exists=True, name="Orders"), "orders"),
}

PASTED = {
    "role": {"roles": [{"name": "\u200bweb"}]},
    "schema": {"schemas": [{"name": "hr "}]},
    "retirement": retirement("\u2018gone\u2019"),
    "except": {"grants": [grant("*", excepted="cards*\u00a0")]},
    "assertion": assertion(schema="sales", name="\u201cpayment*\u201d"),
}


@pytest.mark.parametrize("case", NEAR_MISSES)
def test_near_miss_stops_the_run_and_names_the_existing_object(db, case):
    manifest, existing = NEAR_MISSES[case]
    db.sql(OBJECTS)
    result = db.fails(manifest, "object_missing")
    assert [problem["objects"] for problem in result.problems] == [[existing]]


@pytest.mark.parametrize("case", PASTED)
def test_pasted_name_is_refused_although_nothing_resembles_it(db, case):
    db.sql(OBJECTS)
    db.fails(PASTED[case], "object_missing", "Retype it")


@pytest.mark.smoke
def test_error_names_the_file_and_the_line_and_its_hint_works(db, admin_login, tmp_path):
    db.sql("CREATE USER FlowApp")
    options = admin_login("flowapp")
    file = tmp_path / "access.yml"
    file.write_text("roles:\n  - {name: bi}\n  - {name: FlowApp}\n")
    result = db.fails([str(file)], "object_missing", "access.yml: roles[1] (line 3)", '"flowapp" exists', **options)
    assert result.planned_sql == []
    file.write_text(file.read_text() + "ignore_roles: flowapp\n")
    db.converge([str(file)], **options)
    assert {"FlowApp", "flowapp"} <= db.roles()


def test_names_that_differ_on_purpose_keep_working(db):
    db.sql(OBJECTS)
    db.converge(
        {
            "roles": [{"name": "mariak", "login": True}, {"name": "MariaK"}, {"name": "O\u2019Neill, Z"}],
            "retirements": [{"role": "MARIAK"}, {"role": "gone"}],
            "schemas": [{"name": ["sales", "Sales"]}],
            "grants": [grant("*", excepted=["Secret_*", "secret_*"]), grant("Ord*"), grant("ord*", role="MariaK")],
        }
    )
    assert db.acl("sales.secret_keys") is None


def test_near_miss_does_not_delay_an_expiry_run(db):
    db.sql(OBJECTS)
    result = db.reconcile(retirement("MariaK"), reconciliation_mode="expired_only")
    assert not result.failed, result


def test_directory_user_gets_no_twin_and_does_not_stop_the_plan(db):
    db.sql(OBJECTS)
    members = ["MariaK", "ines", "petr\u200b"]
    result = db.reconcile({"memberships": [{"role": "bi", "manage_logins": True, "members": members}]})
    assert not result.failed, result
    assert db.members("bi") == {"ines"}
    assert ['"mariak" exists' in each["message"] for each in result.find_findings("directory_user_omitted")] == [
        True,
        False,
    ]


def test_near_miss_does_not_select_an_excluded_database(db, others):
    other = others("hr").info.dbname
    options = {"databases": {f"{db.name}*": {}}, "login_db": None}
    db.fails({"roles": [{"name": "bi"}]}, "object_missing", other, exclude_databases=[other.upper()], **options)


def test_export_with_odd_names_applies_rebuilds_and_passes_the_offline_check(db, tmp_path):
    odd = {"dana ", "\u201cbi\u201d", "eve\u00a0"}
    db.sql(*(f'CREATE ROLE "{name}"' for name in (*odd, "dana", "Dana")))
    db.export(tmp_path)
    file = tmp_path / "exported.yml"
    assert not db.run_export(dest=str(file)).failed
    assert failed_assertions({"exported.yml": file.read_text(encoding="utf-8")}) == []
    db.sql(*(f'DROP ROLE "{name}"' for name in odd))
    db.converge([str(file)])
    assert odd <= db.roles()


def test_near_miss_among_the_databases_does_not_delay_an_expiry(db, others):
    other = others("hr").info.dbname
    options = {"databases": {f"{db.name}*": {}}, "login_db": None}
    members = [{"name": "ana", "until": "2099-01-01"}]
    manifest = {"roles": [{"name": "bi"}, {"name": "ana"}], "memberships": [{"role": "bi", "members": members}]}
    assert not db.reconcile(manifest, approve=True, **options).failed
    assert db.members("bi") == {"ana"}
    db.state.execute("UPDATE role_reconcile.entry_expiry SET until = '2001-01-01'")
    result = db.reconcile(manifest, exclude_databases=[other.upper()], **options)
    assert result.failed and result.cause == "object_missing", result
    assert db.members("bi") == set()


def test_pattern_for_dotted_logins_is_no_near_miss(db):
    db.sql("CREATE ROLE extractor; CREATE ROLE app_reader")
    db.converge({"ignore_roles": ["*.*", "ext.*"], "roles": [{"name": "kiosk"}]})
    db.fails({"ignore_roles": "app_.*"}, "object_missing", "app_reader")
