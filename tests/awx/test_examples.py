# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the YAML examples in the AWX guide and the role's README, or validate them against the modules' argument specs."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml

from tests.support import servers
from tests.support.awx import injection
from tests.support.awx.controller import Controller, serving
from tests.support.awx.module_arguments import argument_problems
from tests.support.awx.playbooks import ROLE, Playbooks

ROOT = Path(__file__).resolve().parents[2]
PAGES = (ROOT / "docs/how-to/awx.md", ROOT / "roles/awx_job_template/README.md")

CERTIFICATE = "-----BEGIN CERTIFICATE-----\nMII\n-----END CERTIFICATE-----\n"

#: The files of the example project, which are tested together.
PROJECT = (
    "site.yml",
    "drift.yml",
    "access/cluster.yml",
    "access/databases/postgres.yml",
    "access/databases/shop.yml",
    "inventory.yml",
    "fleet.yml",
)


def _examples() -> dict[str, str]:
    """Return the examples, keyed by the file name in their first line, or else by document and position."""
    found = {}
    for page in PAGES:
        text = page.read_text(encoding="utf-8")
        for number, example in enumerate(re.findall(r"^```yaml\n(.*?)^```", text, re.M | re.S)):
            match = re.match(r"# (\S+)\n", example)
            name = match[1] if match else f"{page.parent.name}-{number}"
            found[name] = example
    # The server tests run the other examples of this guide.
    text = (ROOT / "docs/how-to/environments.md").read_text(encoding="utf-8")
    for example, name in re.findall(r"^```yaml\n(# (inventory.yml|fleet.yml)\n.*?)^```", text, re.M | re.S):
        found[name] = example
    return found


SECRETS = {"ACCESS_ADMIN_PASSWORD": "s3cret"}

EXAMPLES = _examples()
PLAYS = [name for name, text in EXAMPLES.items() if ROLE in text]
TASKS = [name for name, text in EXAMPLES.items() if "awx.awx." in text and name not in PLAYS]


def test_every_example_is_tested() -> None:
    others = {"execution-environment.yml"}
    assert len(PLAYS) == 2 and len(TASKS) == 1
    assert set(EXAMPLES) == {*PLAYS, *TASKS, *PROJECT, *others}


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("name", PLAYS)
def test_role_examples_run(name: str, playbooks: Playbooks, tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(CERTIFICATE)
    play = EXAMPLES[name].replace("'ca.pem'", f"'{tmp_path}/ca.pem'")
    controller = Controller(["site.yml", "drift.yml"])
    organization = {each: controller.add("organizations", name=each) for each in ("Default", "Databases")}["Default"]
    controller.add("projects", name="Access", organization=organization)
    kind = controller.add("credential_types", name="theirs", kind="cloud")
    controller.add("credentials", name="Login of the DBAs", organization=organization, credential_type=kind)
    platform = controller.add("credential_types", name="Red Hat Ansible Automation Platform", kind="cloud")
    controller.add("credentials", name="AWX", organization=organization, credential_type=platform)
    controller.add("instance_groups", name="production")
    controller.add("notification_templates", name="DBAs", organization=organization)
    for team in ("DBAs", "Developers"):
        controller.add("teams", name=team, organization=organization)
    with serving(controller) as address:
        first = playbooks.run(play, address=address, variables=SECRETS)
        assert first.code == 0, first.output
        made = len(controller.writes)
        assert made > 10
        if name != "awx.yml":
            return
        again = playbooks.run(play, address=address, variables=SECRETS)
    assert again.code == 0, again.output
    assert (again.changed, len(controller.writes)) == ({}, made)
    inputs = controller.posted("credentials", "PostgreSQL access to production")["inputs"]
    assert inputs["password"] == "s3cret"
    assert inputs["ca"] == CERTIFICATE.strip()


@pytest.mark.parametrize("name", TASKS)
def test_other_tasks_pass_argument_validation(name: str, collections: Path) -> None:
    tasks = [task for play in yaml.safe_load(EXAMPLES[name].replace("!unsafe ", "")) for task in play["tasks"]]
    modules = [
        (key.removeprefix("awx.awx."), task[key]) for task in tasks for key in task if key.startswith("awx.awx.")
    ]
    assert len(modules) == len(tasks)
    for module, arguments in modules:
        assert argument_problems(collections, module, arguments) == []


def test_filter_example_reports_its_errors(playbooks: Playbooks) -> None:
    documented = yaml.safe_load((ROOT / "plugins/filter/_awx_problems.yml").read_text(encoding="utf-8"))
    play = {"hosts": "localhost", "gather_facts": False, "tasks": yaml.safe_load(documented["EXAMPLES"])}
    run = playbooks.run([play])
    assert run.code == 0 and run.changed == {}, run.output
    for message in (
        "databses is not a variable of this collection. Hint: Perhaps you meant awx_job_template_databases.",
        "plan.job_type cannot be overridden",
    ):
        assert f"awx_job_template_{message}" in run.output.replace('\\"', "")


def test_execution_environment_example_matches_the_repository() -> None:
    text = (ROOT / "execution-environment.yml").read_text(encoding="utf-8")
    assert yaml.safe_load(EXAMPLES["execution-environment.yml"]) == yaml.safe_load(text)


@pytest.mark.slow
def test_project_is_planned_and_applied(playbooks: Playbooks, tmp_path: Path) -> None:
    """Run the example project outside AWX, followed by the multi-host example."""
    values: dict[str, Any] = {
        "awx_job_template_name": "PostgreSQL access",
        "awx_job_template_project": {"name": "Access"},
        "awx_job_template_api_credential": "AWX",
    }
    objects = playbooks.objects(values)
    server = servers.start(servers.DEFAULT)
    for name in PROJECT:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        text = re.sub(r"db\d\.example\.com", str(server.socket_directory), EXAMPLES[name])
        (tmp_path / name).write_text(text, encoding="utf-8")
    (tmp_path / "access/shop.yml").write_text("schemas: [{name: inventory}]\n", encoding="utf-8")
    (tmp_path / "access/billing.yml").write_text("schemas: [{name: invoices}]\n", encoding="utf-8")
    host = {"all": {"hosts": {"localhost": objects["host_variables"]}}}
    (tmp_path / "awx.yml").write_text(yaml.safe_dump(host), encoding="utf-8")
    try:
        login: dict[str, Any] = {
            "host": server.socket_directory, "port": str(server.port), "user": "postgres", "autocommit": True,
        }  # fmt: skip
        with psycopg.connect(**login, dbname="postgres") as connection:
            connection.execute("CREATE DATABASE shop")
            connection.execute("CREATE DATABASE billing")
            connection.execute("CREATE DATABASE access_state")
        with psycopg.connect(**login, dbname="shop") as connection:
            connection.execute("CREATE SCHEMA inventory CREATE TABLE stock (id int)")
        inputs = {"host": server.socket_directory, "port": str(server.port), "username": "postgres"}
        environment = injection.inject(objects["credential_type"], inputs, tmp_path)

        def run(playbook: str, *words: str, inventory: str = "awx.yml") -> tuple[int, bool, str]:
            words += ("-e", "state_db=access_state")
            played = playbooks.run(tmp_path / playbook, "-i", str(tmp_path / inventory), *words, variables=environment)
            return played.code, bool(played.changed), played.output

        for expected in (True, False):
            code, changed, output = run("site.yml")
            assert (code, changed) == (0, expected), output
        for words, expected in ((["--check"], True), ([], True), ([], False)):
            code, changed, output = run("fleet.yml", *words, inventory="inventory.yml")
            assert (code, changed) == (0, expected), output
    finally:
        server.stop()
