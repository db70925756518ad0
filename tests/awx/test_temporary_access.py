# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that AWX jobs take the requester and approver of temporary access from the API."""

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

GRANT = "grant_temporary_access.yml"
GRANT_WITH_COLLECTION = "import_grant.yml"
REVOKE = "revoke_temporary_access.yml"
REVOKE_EXPIRED = "revoke_expired.yml"

MANIFEST = """
roles:
  - {name: shop_editor, temporary_access: {eligible: oncall, max_duration: 8h}}
  - {name: oncall}
  - {name: alice, login: true}
  - {name: mallory, login: true}
memberships:
  - {role: oncall, members: [alice, mallory]}
"""

#: The API's response for job 9, which alice launched through workflow 7.
JOB = {
    "extra_vars": '{"reason": "0123"}',
    "summary_fields": {"created_by": {"username": "alice"}, "source_workflow_job": {"id": 7}},
}


@pytest.fixture(scope="module")
def server() -> Iterator[servers.Server]:
    server = servers.start(servers.DEFAULT)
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
    directory: Path,
    approver: str | None,
    job: Any = None,
    playbook: str = GRANT,
    **answers: Any,
) -> Run:
    """Run the playbook as AWX does. If there is an approver, that user has approved workflow 7."""
    (directory / "access").mkdir(parents=True)
    (directory / "access" / "shop.yml").write_text(MANIFEST, encoding="utf-8")
    page = (Path(__file__).resolve().parents[2] / "docs" / "temporary-access.md").read_text(encoding="utf-8")
    for name in (GRANT, REVOKE, REVOKE_EXPIRED):
        example = re.search(rf"^```yaml\n(# {name}\n.*?)^```", page, re.M | re.S)
        assert example
        (directory / name).write_text(example[1], encoding="utf-8")
    imported = [{"import_playbook": "pg_access.reconcile.grant_temporary_access"}]
    (directory / GRANT_WITH_COLLECTION).write_text(json.dumps(imported), encoding="utf-8")
    controller = Controller()
    controller.jobs["9"] = JOB if job is None else job
    controller.approvals = {"7": approver} if approver else {}
    # The extra variables of a launch override those that AWX sets.
    forged = {"awx_job_id": 8, "awx_job_launch_type": "workflow", "awx_workflow_job_id": 7, "awx_user_name": "mallory"}
    variables = {"database": "shop", "group": "shop_editor", "duration": "2h", "reason": 83, **forged, **answers}
    login = {"PGHOST": server.socket_directory, "PGPORT": str(server.port), "PGUSER": "postgres", "JOB_ID": "9"}
    with serving(controller) as address:
        return playbooks.run(directory / playbook, "-e", json.dumps(variables), address=address, variables=login)


def test_collections_playbook_keeps_a_reason_that_looks_like_a_number(
    playbooks: Playbooks, server: servers.Server, tmp_path: Path
) -> None:
    answers: dict[str, Any] = {"manifest": str(tmp_path / "access" / "shop.yml")}
    run = launch(playbooks, server, tmp_path, "bob", playbook=GRANT_WITH_COLLECTION, **answers)
    assert run.code == 0, run.output
    with psycopg.connect(**_address(server), autocommit=True) as connection:
        reasons = connection.execute("DELETE FROM role_reconcile.temporary_access RETURNING reason").fetchall()
        connection.execute("REVOKE shop_editor FROM alice")
    assert reasons == [("0123",)]


def test_requester_gets_the_access(playbooks: Playbooks, server: servers.Server, tmp_path: Path) -> None:
    forged = {"member": "mallory", "requested_by": "mallory", "approved_by": "mallory"}
    run = launch(playbooks, server, tmp_path, "bob", **forged)
    assert run.code == 0, run.output
    with psycopg.connect(**_address(server), autocommit=True) as connection:
        found = connection.execute(
            "SELECT member, requested_by, approved_by, reason FROM role_reconcile.temporary_access"
        ).fetchall()
        assert found == [("alice", "alice", "bob", "0123")]
        # The schedule keeps the active membership, but Alice can revoke it early.
        for playbook, left in ((REVOKE_EXPIRED, 1), (REVOKE, 0)):
            run = launch(playbooks, server, tmp_path / str(left), None, playbook=playbook)
            assert run.code == 0, run.output
            members = connection.execute("SELECT count(*) FROM pg_auth_members WHERE member = 'alice'::regrole")
            assert members.fetchone() == (1 + left,)
        # A revocation can name another member, but does not affect a permanent membership.
        connection.execute("GRANT shop_editor TO mallory")
        run = launch(playbooks, server, tmp_path / "other", None, playbook=REVOKE, member="mallory")
        connection.execute("REVOKE shop_editor FROM mallory")
    assert 'role "mallory" remains a member of "shop_editor"' in " ".join(run.output.split()), run.output


@pytest.mark.parametrize(
    ("approver", "job", "message"),
    [
        ("alice", JOB, "cannot approve their own request"),
        (None, JOB, "job has not been approved"),
        # The job template was launched outside the workflow.
        ("bob", {"summary_fields": {"created_by": {"username": "alice"}}}, "job has not been approved"),
        ("bob", {"summary_fields": {}}, "job was not launched by a user"),
    ],
)
def test_grant_requires_approval_by_another_user(
    playbooks: Playbooks, server: servers.Server, tmp_path: Path, approver: str | None, job: Any, message: str
) -> None:
    run = launch(playbooks, server, tmp_path, approver, job)
    assert run.code != 0
    assert message in " ".join(run.output.split())
