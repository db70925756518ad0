# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plan, approve and apply in separate jobs, as AWX does. They share only the artifact and the database."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database
from tests.support.runner.jobs import Controller, Job, Template
from tests.support.runner.leaks import Secrets, find_leaks

STORED = "SELECT rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL"

#: An empty plan approves nothing. The planning job's artifact overrides it.
VARIABLES: dict[str, Any] = {"pg_access_plan": {}}


@pytest.fixture(name="planning")
def _planning(login: dict[str, str], secret_values: Secrets) -> Template:
    """Return the job template that plans."""
    return Template("site.yml", check=True, environment=login, vault_password=secret_values.vault, variables=VARIABLES)


def approve(planning: Template, job: Job) -> Template:
    """Return the job that applies after the approval. It gets the artifacts of the planning job."""
    assert "pg_access_plan" in job.artifacts, job.output
    digests = [plan["digest"] for plans in job.artifacts["pg_access_plan"].values() for plan in plans.values()]
    launched = {**job.artifacts, "pg_access_approve": ",".join(digests)}
    return dataclasses.replace(planning, check=False, launched=launched)


def read_roles(db: Database) -> set[str]:
    return {name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE rolname LIKE 'shop%'")}


def can_log_in(db: Database, role: str, password: str) -> bool:
    try:
        psycopg.connect(host="127.0.0.1", port=db.server.port, dbname=db.name, user=role, password=password).close()
    except psycopg.OperationalError as error:
        assert "authentication failed" in str(error), error
        return False
    return True


@pytest.mark.slow
def test_approved_plan_is_applied_without_leaks(
    any_controller: Controller, db: Database, planning: Template, secret_values: Secrets
) -> None:
    planned = any_controller.run(planning)
    assert (planned.status, read_roles(db)) == ("successful", set()), planned.output
    # The summary appears in both the output and the artifact.
    line = "      - SELECT on inventory.item"
    assert line.strip() in planned.text
    assert line in planned.artifacts["pg_access_plan"]["localhost"][db.name]["access"]

    applied = any_controller.run(approve(planning, planned))
    assert applied.status == "successful", applied.output
    assert (applied.result["sql"], applied.result["plan_digest"]) == (
        planned.result["sql"],
        planned.result["plan_digest"],
    )
    assert read_roles(db) == {"shop_owner", "shop_reader", "shop_app", "shop_web"}
    assert can_log_in(db, "shop_app", secret_values.app) and can_log_in(db, "shop_web", secret_values.web)

    # The third job shares nothing with the first two except the database.
    again = any_controller.run(dataclasses.replace(planning, check=False, verbosity=4))
    assert (again.status, again.result["changed"], again.result["sql"]) == ("successful", False, []), again.output
    stored = [value for (value,) in db.query(STORED)]
    assert len(stored) >= 3
    for job in (planned, applied, again):
        assert len(job.seen) > 10
        assert not find_leaks([*secret_values, *stored], job.seen)
        assert job.left == []


@pytest.mark.slow
def test_only_the_approved_plan_is_applied(controller: Controller, db: Database, planning: Template) -> None:
    planned = controller.run(planning)
    plan = planned.artifacts["pg_access_plan"]["localhost"][db.name]
    before = db.snapshot()
    applying = approve(planning, planned)
    for arrived in (
        {},
        "",
        {"elsewhere": {db.name: plan}},
        {"localhost": {"other": {**plan, "database": "other"}}},
        {"localhost": {db.name: {**plan, "digest": None}}},
        {"localhost": {db.name: {**plan, "digest": "sha256:" + "0" * 64}}},
    ):
        job = controller.run(dataclasses.replace(applying, launched={"pg_access_plan": arrived}))
        assert (job.status, db.snapshot()) == ("failed", before), f"{arrived}: {job.output}"
    db.sql("CREATE TABLE inventory.new (id int); GRANT INSERT ON inventory.new TO intern")
    job = controller.run(applying)
    assert (job.status, job.result["error_code"]) == ("failed", "not_approved"), job.output
    assert "added: intern (undeclared) will lose INSERT on inventory.new" in job.text
    db.sql("DROP TABLE inventory.new")
    assert controller.run(applying).status == "successful"
    assert read_roles(db)


@pytest.mark.slow
def test_plan_with_only_state_changes_needs_approval(controller: Controller, db: Database, planning: Template) -> None:
    db.sql("CREATE ROLE contractor LOGIN VALID UNTIL '2999-01-02 00:00+00'; CREATE ROLE store_owner")
    manifest = {"roles": [{"name": "contractor", "login": True, "until": "2999-01-01"}]}
    store = {"state_db": db.name, "state_owner": "store_owner"}
    variables = {**VARIABLES, **store, "own_manifest": manifest, "own_passwords": {}}
    planning = dataclasses.replace(planning, variables=variables)
    # The workflow asks for an approval only if its first job fails.
    refused = controller.run(dataclasses.replace(planning, check=False))
    assert (refused.status, refused.result["error_code"]) == ("failed", "not_approved"), refused.output

    planned = controller.run(planning)
    plan = planned.artifacts["pg_access_plan"]["localhost"][db.name]
    assert plan["sql"] == []
    assert any("~ role expires at 2999-01-02" in line for line in plan["access"]), plan

    applied = controller.run(approve(planning, planned))
    assert (applied.status, applied.result["changed"]) == ("successful", True), applied.output
    assert db.query("SELECT role FROM role_reconcile.entry_expiry") == [("contractor",)]
    assert db.query("SELECT DISTINCT tableowner FROM pg_tables WHERE schemaname = 'role_reconcile'") == [
        ("store_owner",)
    ]


@pytest.mark.slow
def test_each_host_has_its_own_plan(controller: Controller, db: Database, planning: Template) -> None:
    other = db.cluster.create_database()
    # AWX converts this name to a number.
    hosts = {"7": {"database": db.name}, "beta": {"database": other, "own_manifest": {"schemas": [{"name": "made"}]}}}
    planning = dataclasses.replace(planning, hosts=hosts, variables={**VARIABLES, "own_passwords": {}})
    planned = controller.run(planning)
    plans = planned.artifacts["pg_access_plan"]
    assert {host: list(databases) for host, databases in plans.items()} == {"7": [db.name], "beta": [other]}
    applied = controller.run(approve(planning, planned))
    assert applied.status == "successful", applied.output
    assert [result["changed"] for result in applied.list_results()] == [True, True]


@pytest.mark.slow
def test_database_can_have_a_number_as_its_name(controller: Controller, db: Database, planning: Template) -> None:
    db.sql(f'CREATE DATABASE "2024" {db.cluster.template}')
    environment = {**planning.environment, "PGDATABASE": "2024"}
    planning = dataclasses.replace(planning, environment=environment)
    planned = controller.run(planning)
    applied = controller.run(approve(planning, planned))
    assert (applied.status, applied.result["server"]["database"]) == ("successful", "2024"), applied.output


# Failures


@pytest.mark.slow
def test_leaks_are_found(
    any_controller: Controller, db: Database, login: dict[str, str], secret_values: Secrets
) -> None:
    """This playbook leaks secrets on purpose. The other tests rely on this one."""
    job = any_controller.run(Template("tells.yml", environment=login))
    assert job.status == "successful", job.output
    assert job.artifacts == {"told": secret_values.key}
    assert job.left == ["home/told"]
    for secret in (secret_values.login, secret_values.key, secret_values.web):
        assert find_leaks([secret], job.seen), secret
    assert not find_leaks([secret_values.app, secret_values.vault], job.seen)


def read_variable(name: str) -> str:
    return f"{{{{ lookup('ansible.builtin.env', '{name}') }}}}"


#: The variables of hosts that fail while they use a secret, and the expected messages.
WRONG: dict[str, tuple[dict[str, Any], str]] = {
    "no-such-host": ({"address": "db.invalid"}, "connection_failed"),
    "no-such-database": ({"database": "no_such_database"}, "does not exist"),
    "undefined": ({"own_passwords": {"shop_web": read_variable("SHOP_WEB_PASSWORD") + "{{ nothing }}"}}, "nothing"),
    "for-no-role": ({"own_passwords": {"no_role": read_variable("SHOP_WEB_PASSWORD")}}, "no_role"),
    "a-list": ({"own_passwords": {"shop_web": [read_variable("SHOP_WEB_PASSWORD")]}}, "shop_web"),
    "a-text": ({"own_passwords": read_variable("SHOP_WEB_PASSWORD")}, "passwords"),
    "in-the-manifest": (
        {"own_manifest": {"roles": [{"name": "shop_x", "pasword": read_variable("SHOP_WEB_PASSWORD")}]}},
        "pasword",
    ),
    "no-file": ({"own_manifest": "access/none.yml"}, "was not found"),
}


@pytest.mark.slow
def test_failures_show_no_secret(
    controller: Controller, db: Database, planning: Template, secret_values: Secrets
) -> None:
    """Each failure has its own host in one job, with ``-vvvv`` and ``--diff``."""
    hosts = {host: variables for host, (variables, _message) in WRONG.items()}
    before = db.snapshot()
    job = controller.run(dataclasses.replace(planning, check=False, verbosity=4, hosts=hosts))
    assert (job.status, db.snapshot()) == ("failed", before), job.output
    assert set(job.failures) == set(WRONG), job.output
    for host, (_variables, message) in WRONG.items():
        assert message in json.dumps(job.failures[host]), f"{host}: {job.failures[host]}"
    assert not find_leaks(secret_values, job.seen)
    assert (job.artifacts, job.left) == ({}, [])


@pytest.mark.slow
@pytest.mark.parametrize("wrong", ["login", "vault", "server"])
def test_refused_secret_is_not_shown(
    controller: Controller, db: Database, planning: Template, secret_values: Secrets, wrong: str
) -> None:
    if wrong == "server":
        db.add_event_trigger("RAISE EXCEPTION 'not here: %', current_query()")
    elif wrong == "vault":
        planning = dataclasses.replace(planning, vault_password="another " + secret_values.vault)
    else:
        environment = {**planning.environment, "PGPASSWORD": secret_values.login[::-1]}
        planning = dataclasses.replace(planning, environment=environment)
    # Without the variable, no approval is needed.
    job = controller.run(dataclasses.replace(planning, check=False, verbosity=5, variables={}))
    assert job.status == "failed", job.output
    assert not find_leaks([*secret_values, secret_values.login[::-1]], job.seen)


@pytest.mark.slow
def test_job_page_shows_every_line_of_the_plan_and_the_sql(
    controller: Controller, db: Database, planning: Template
) -> None:
    db.sql("ALTER ROLE access_admin NOSUPERUSER CREATEROLE")
    roles = [{"name": f"replica_{number}", "replication": True, "connection_limit": number} for number in range(40)]
    variables = {"own_manifest": {"roles": roles}, "own_passwords": {}}
    job = controller.run(dataclasses.replace(planning, variables=variables, hosts={"staging": {}}))
    page = "\n".join(event["stdout"][:1024] for event in job.events)
    for lines in (job.result["summary"], job.result["suggested_sql"].splitlines()):
        assert len("".join(lines)) > 1024
        assert [line for line in lines if line not in page] == []
