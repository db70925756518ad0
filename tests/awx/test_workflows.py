# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Set up a simulated AWX as the guides describe, and launch its workflows as users and as attackers."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.parts import CLUSTER
from layout import VENVS

from tests.support import servers
from tests.support.awx import injection
from tests.support.awx.controller import TOKEN, Item, serving
from tests.support.awx.launches import Forbidden, Launcher
from tests.support.awx.playbooks import Playbooks, Run
from tests.support.paths import CHECKOUT
from tests.support.runner.extra_vars import write_variables
from tests.support.runner.jobs import Controller, Template

Connection = psycopg.Connection[Any]

MAIN = "PostgreSQL access to production"
REQUEST, REVOKE_OWN, REVOKE_ANY = (f"{MAIN}: {name} access" for name in ("request", "revoke my", "revoke"))
DRIFT, NIGHTLY = f"{MAIN}: check for drift", f"{MAIN}: nightly"
TEAMS = {"alice": "Oncall", "mallory": "Oncall", "bob": "DBAs", "dev": "Developers", "service": "Developers"}
ANSWERS = {"group": "shop_editor", "duration": "2h", "reason": "0123"}


@pytest.fixture(scope="module")
def server() -> Iterator[servers.Server]:
    server = servers.start(servers.DEFAULT)
    with connect(server, "postgres") as connection:
        connection.execute("CREATE DATABASE shop")
    with connect(server, "shop") as connection:
        connection.execute("CREATE DATABASE access_state")
        connection.execute("CREATE SCHEMA inventory CREATE TABLE items (id int)")
    yield server
    server.stop()


def connect(server: servers.Server, database: str) -> Connection:
    return psycopg.connect(
        host=server.socket_directory, port=server.port, user="postgres", dbname=database, autocommit=True
    )


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with the files that the guides show."""
    directory = tmp_path_factory.mktemp("project")
    (directory / "access/databases").mkdir(parents=True)
    (directory / "ca.pem").touch()
    pages = "".join((CHECKOUT / "docs" / name).read_text() for name in ("how-to/awx.md", "how-to/temporary-access.md"))
    for name, text in re.findall(r"^```yaml\n# (\S+)\n(.*?)^```", pages, re.M | re.S):
        (directory / name).write_text(text)
    (variable,) = re.findall(r"^```yaml\n(awx_job_template_temporary_access:.*?)^```", pages, re.M | re.S)
    (directory / "temporary.yml").write_text(f"{variable}awx_job_template_databases: [shop, crm]")
    return directory


@pytest.fixture(scope="module")
def awx(playbooks: Playbooks, server: servers.Server, project: Path) -> Iterator[Launcher]:
    """A controller on which the role has run, and whose workflow has applied the manifest."""
    awx = Launcher([path.name for path in project.iterdir()], TEAMS, api_user="service")
    organization = awx.add("organizations", name="Databases")
    for team in set(TEAMS.values()):
        awx.add("teams", name=team, organization=organization)
    platform = awx.add("credential_types", name="Red Hat Ansible Automation Platform", kind="cloud", managed=True)
    awx.add("credentials", name="AWX", organization=organization, credential_type=platform)

    def execute(job: Item, template: Item) -> Run:
        (project / "extravars").write_text(
            write_variables({}, {**json.loads(job["extra_vars"]), "awx_job_id": job["id"]})
        )
        words = ["-i", str(project / "hosts.json"), "-e", f"@{project}/extravars"]
        words += ["--check"] if template["job_type"] == "check" else []
        return playbooks.run(project / template["playbook"], *words, variables=awx.build_environment(job))

    awx.execute = execute
    with serving(awx) as address:
        for name in ("awx.yml", "schedule.yml"):
            run = playbooks.run(project / name, "-e", f"@{project}/temporary.yml", address=address)
            assert run.code == 0, run.output
        inputs = {"host": server.socket_directory, "port": str(server.port), "username": "postgres"}
        login = injection.inject(awx.posted("credential_types", "PostgreSQL (pg_access.reconcile)"), inputs, project)
        awx.environment = {**login, "AWX_HOST": address, "CONTROLLER_HOST": address, "CONTROLLER_OAUTH_TOKEN": TOKEN}
        host = json.loads(awx.posted("hosts", "localhost")["variables"])
        (project / "hosts.json").write_text(json.dumps({"all": {"hosts": {"localhost": host}}}))
        runs = awx.launch_workflow("dev", MAIN, {}, approver="bob")
        assert read_codes(runs) == {"try": 2, "plan": 0, "apply": 0}, runs
        yield awx


@pytest.fixture
def db(awx: Launcher, server: servers.Server) -> Iterator[Connection]:
    """A connection to the state store's database. Alice is on call, and has no temporary access."""
    with connect(server, "access_state") as connection:
        connection.execute(
            "GRANT oncall TO alice; REVOKE shop_editor FROM alice; DELETE FROM role_reconcile.temporary_access"
        )
        yield connection


def read_codes(runs: dict[str, Run]) -> dict[str, int]:
    return {node: run.code for node, run in runs.items()}


def is_member(db: Connection, group: str) -> bool:
    return db.execute("SELECT pg_has_role('alice', %s, 'MEMBER')", [group]).fetchone() == (True,)


def says(run: Run, text: str) -> bool:
    return text in " ".join(run.output.split())


def test_only_an_approved_plan_is_applied(awx: Launcher, db: Connection) -> None:
    db.execute("REVOKE oncall FROM alice")
    denied = awx.launch_workflow("dev", MAIN, {})
    assert read_codes(denied) == {"try": 2, "plan": 0}
    assert says(denied["try"], "launch the workflow")
    artifacts = denied["plan"].artifacts
    assert artifacts["pg_access_plan"]["localhost"][CLUSTER]["changed"]
    assert awx.launch_workflow("dev", MAIN, artifacts, launch_type="workflow")["try"].code
    assert awx.launch_in_bulk("admin", f"{MAIN}: apply", artifacts).code
    assert says(awx.launch_job("admin", f"{MAIN}: apply"), "there is no approved plan")
    assert not is_member(db, "oncall")

    assert awx.launch_workflow("dev", MAIN, {}, approver="bob")["apply"].changed
    assert is_member(db, "oncall")
    assert read_codes(awx.launch_workflow("bob", MAIN, {}, launch_type="scheduled")) == {"try": 0}


def test_schedule_fails_for_drift_that_no_plan_removes(
    awx: Launcher, db: Connection, project: Path, collections: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """These jobs run in ansible-runner, which changes to the project's directory and sets no PWD."""
    shutil.copytree(project, tmp_path / "project")
    worker = Controller(VENVS / "job" / "bin", collections, tmp_path / "project", "worker")

    def execute(job: Item, template: Item) -> Run:
        settings = Template(
            template["playbook"],
            check=template["job_type"] == "check",
            environment=awx.build_environment(job),
            variables=json.loads(job["extra_vars"]),
        )
        finished = worker.run(settings)
        return Run(0 if finished.status == "successful" else 2, finished.output)

    monkeypatch.setattr(awx, "execute", execute)
    # A schedule can answer the survey.
    monkeypatch.setitem(awx.posted("schedules", NIGHTLY), "extra_data", {"database": "crm"})
    run = awx.run_schedule(NIGHTLY)
    assert run.code == 0 and says(run, "No drift"), run.output

    db.execute("CREATE ROLE backdoor LOGIN SUPERUSER")
    run = awx.run_schedule(NIGHTLY)
    db.execute("DROP ROLE backdoor")
    assert run.code and says(run, "the cluster has undeclared roles") and says(run, "backdoor"), run.output

    manifest = tmp_path / "project/access/cluster.yml"
    manifest.write_text(manifest.read_text().replace("role: shop_reader, may_not", "role: shop_editor, may_not"))
    run = awx.run_schedule(NIGHTLY)
    assert run.code and says(run, "an assertion does not hold (see"), run.output


def test_teams_can_launch_only_their_workflows(awx: Launcher) -> None:
    templates = awx.answer("GET", "/api/v2/job_templates/", [], None)[1]["results"]
    assert len(templates) == 8
    for user in TEAMS:
        for template in templates:
            with pytest.raises(Forbidden):
                awx.launch_in_bulk(user, template["name"], {})
    expected = {MAIN: ["DBAs", "Developers"], REQUEST: ["Oncall"], REVOKE_OWN: ["Oncall"], REVOKE_ANY: ["DBAs"]}
    assert {
        name: sorted(awx.list_teams("workflow_job_templates", name, "execute_role")) for name in expected
    } == expected


def test_foreign_launch_runs_nothing(awx: Launcher, db: Connection, tmp_path: Path) -> None:
    awx.launch_workflow("alice", REQUEST, ANSWERS, approver="bob")
    attack = {
        "group": "shop_editor",
        "member": "alice",
        "ansible_python_interpreter": f"touch {tmp_path}/ran; python3",
        "lookup": "shadowed",
    }
    awx.add_workflow("foreign", f"{MAIN}: revoke own membership")
    for run in (
        awx.launch_in_bulk("admin", f"{MAIN}: revoke own membership", attack),
        awx.launch_in_bulk("admin", f"{MAIN}: revoke expired access", attack),
        awx.launch_in_bulk("admin", DRIFT, attack),
        awx.launch_workflow("mallory", REVOKE_OWN, attack, launch_type="workflow")["revoke own"],
        awx.launch_workflow("admin", "foreign", {})["foreign"],
    ):
        assert list(tmp_path.iterdir()) == []
        assert run.code and says(run, "cannot be part of another workflow"), run.output
    for answers in ({"database": "../other"}, {"reason": {"a": "dict"}}, {"reason": "$encrypted$"}):
        run = awx.launch_workflow("mallory", REQUEST, {**ANSWERS, **answers}, launch_type="relaunch")["preview"]
        assert run.code and says(run, f"surveys supply: {''.join(answers)}"), run.output
    assert is_member(db, "shop_editor")


def test_playbook_cannot_omit_the_check(awx: Launcher, project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _check, *plays = yaml.safe_load((project / "site.yml").read_text())
    (project / "unchecked.yml").write_text(json.dumps(plays))
    monkeypatch.setitem(awx.posted("job_templates", f"{MAIN}: plan"), "playbook", "unchecked.yml")
    run = awx.launch_job("admin", f"{MAIN}: plan")
    assert run.code and says(run, "pg_access.reconcile.check_awx_job"), run.output


def test_requester_gets_and_revokes_the_access(awx: Launcher, db: Connection) -> None:
    assert read_codes(awx.launch_workflow("alice", REQUEST, ANSWERS, approver="bob")) == {"preview": 0, "grant": 0}
    records = db.execute("SELECT member, requested_by, approved_by, reason FROM role_reconcile.temporary_access")
    assert records.fetchall() == [("alice", "alice", "bob", "0123")]
    assert awx.launch_job("admin", f"{MAIN}: revoke expired access").code == 0
    assert says(awx.launch_workflow("mallory", REVOKE_OWN, {})["revoke own"], "does not exist")
    assert is_member(db, "shop_editor")
    awx.launch_workflow("alice", REVOKE_OWN, {})
    assert not is_member(db, "shop_editor")


def test_approver_revokes_access_from_the_collections_playbook(
    awx: Launcher, db: Connection, project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    variables = {"manifest": str(project / "access/databases/shop.yml"), "member": "mallory", "approved_by": "mallory"}
    variables["login_db"] = "shop"
    plays = [
        {"import_playbook": "pg_access.reconcile.check_awx_job"},
        {"import_playbook": "pg_access.reconcile.grant_temporary_access", "vars": variables},
    ]
    (project / "imported.yml").write_text(json.dumps(plays))
    monkeypatch.setitem(awx.posted("job_templates", f"{MAIN}: grant access"), "playbook", "imported.yml")
    awx.launch_workflow("alice", REQUEST, ANSWERS, approver="bob")
    records = db.execute("SELECT member, approved_by, reason FROM role_reconcile.temporary_access")
    assert records.fetchall() == [("alice", "bob", "0123")]
    awx.launch_workflow("bob", REVOKE_ANY, {"member": "alice"})
    assert not is_member(db, "shop_editor")


def test_grant_requires_approval_by_another_user(
    awx: Launcher, db: Connection, monkeypatch: pytest.MonkeyPatch
) -> None:
    db.execute("CREATE ROLE admin LOGIN IN ROLE oncall")
    own = awx.launch_workflow("admin", REQUEST, ANSWERS, approver="admin")["grant"]
    db.execute("DROP ROLE admin")
    assert says(own, "cannot approve their own request")
    scheduled = awx.launch_workflow("alice", REQUEST, ANSWERS, approver="bob", launch_type="scheduled")["preview"]
    assert says(scheduled, "job was not launched by a user")
    monkeypatch.setitem(awx.posted("job_templates", f"{MAIN}: preview access"), "job_type", "run")
    assert says(awx.launch_workflow("alice", REQUEST, ANSWERS)["preview"], "job has not been approved")
    assert db.execute("SELECT count(*) FROM role_reconcile.temporary_access").fetchone() == (0,)
