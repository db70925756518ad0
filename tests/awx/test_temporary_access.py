# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check who gets lent access in a job of AWX, and who can approve that."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support import servers
from tests.support.awx.controller import Controller, serving
from tests.support.awx.playbooks import Playbooks, Run

MANIFEST = """
roles:
  - {name: shop_editor, temporary_access: {eligible: oncall, max_duration: 8h}}
  - {name: oncall}
  - {name: alice, login: true}
  - {name: mallory, login: true}
memberships:
  - {role: oncall, members: [alice, mallory]}
"""

#: What AWX says about the job 9, which alice has launched by the workflow 7.
JOB = {
    "extra_vars": '{"reason": "0123"}',
    "summary_fields": {"created_by": {"username": "alice"}, "source_workflow_job": {"id": 7}},
}


@pytest.fixture(scope="module")
def server(newest: int) -> Iterator[servers.Server]:
    server = servers.start(newest)
    with psycopg.connect(**_address(server), autocommit=True) as connection:
        for role in ("shop_editor", "oncall", "alice LOGIN", "mallory LOGIN"):
            connection.execute(f"CREATE ROLE {role}")  # type: ignore[arg-type]
        connection.execute("GRANT oncall TO alice, mallory")
        connection.execute("CREATE DATABASE shop")
    yield server
    server.stop()


def _address(server: servers.Server) -> dict[str, Any]:
    return {"host": server.socket_directory, "port": server.port, "user": "postgres", "dbname": "postgres"}


def launch(
    playbooks: Playbooks,
    server: servers.Server,
    folder: Path,
    approver: str | None,
    job: Any = JOB,
    playbook: str = "lend.yml",
    **answers: Any,
) -> Run:
    """Run the playbook as AWX does. ``approver``: who has approved the workflow 7."""
    (folder / "access").mkdir(parents=True)
    (folder / "access" / "shop.yml").write_text(MANIFEST, encoding="utf-8")
    page = (Path(__file__).resolve().parents[2] / "docs" / "temporary-access.md").read_text(encoding="utf-8")
    for name in ("lend.yml", "take_back.yml"):
        example = re.search(rf"^```yaml\n(# {name}\n.*?)^```", page, re.M | re.S)
        assert example
        (folder / name).write_text(example[1], encoding="utf-8")
    controller = Controller()
    controller.jobs["9"] = job
    controller.approvals = {"7": approver} if approver else {}
    # AWX puts those of the launch over its own variables.
    forged = {"awx_job_id": 8, "awx_job_launch_type": "workflow", "awx_workflow_job_id": 7, "awx_user_name": "mallory"}
    variables = {"database": "shop", "group": "shop_editor", "hours": 2, "reason": 83, **forged, **answers}
    login = {"PGHOST": server.socket_directory, "PGPORT": str(server.port), "PGUSER": "postgres", "JOB_ID": "9"}
    with serving(controller) as address:
        return playbooks.run(folder / playbook, "-e", json.dumps(variables), address=address, variables=login)


def test_person_who_asks_gets_the_access(playbooks: Playbooks, server: servers.Server, tmp_path: Path) -> None:
    forged = {"to": "mallory", "lend": {"to": "mallory", "asked_by": "mallory", "approved_by": "mallory"}}
    run = launch(playbooks, server, tmp_path, "bob", **forged)
    assert run.code == 0, run.output
    with psycopg.connect(**_address(server), autocommit=True) as connection:
        found = connection.execute(
            "SELECT member, requested_by, approved_by, reason FROM role_reconcile.temporary_access"
        ).fetchall()
        assert found == [("alice", "alice", "bob", "0123")]
        # The schedule names no group. Alice can give the group back before.
        for group, left in (("", 1), ("shop_editor", 0)):
            run = launch(playbooks, server, tmp_path / str(left), None, playbook="take_back.yml", group=group)
            assert run.code == 0, run.output
            members = connection.execute("SELECT count(*) FROM pg_auth_members WHERE member = 'alice'::regrole")
            assert members.fetchone() == (1 + left,)
    run = launch(playbooks, server, tmp_path / "other", None, playbook="take_back.yml", to="mallory")
    assert 'role "mallory" has no temporary membership in "shop_editor"' in run.output.replace("\\", "")


@pytest.mark.parametrize(
    ("approver", "job", "message"),
    [
        ("alice", JOB, "alice cannot approve their own request"),
        (None, JOB, "No approval belongs to this job"),
        # The job template was launched alone.
        ("bob", {"summary_fields": {"created_by": {"username": "alice"}}}, "No approval belongs to this job"),
        ("bob", {"summary_fields": {}}, "A schedule cannot ask for access"),
    ],
)
def test_loan_needs_the_approval_of_another_person(
    playbooks: Playbooks, server: servers.Server, tmp_path: Path, approver: str | None, job: Any, message: str
) -> None:
    run = launch(playbooks, server, tmp_path, approver, job)
    assert run.code != 0
    assert message in " ".join(run.output.split())
