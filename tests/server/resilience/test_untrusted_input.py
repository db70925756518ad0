# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that files in a project and entries in an LDAP directory affect nothing but their own part of the plan."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database
from tests.support.paths import CHECKOUT
from tests.support.playbooks import play

TASK = "pg_access.reconcile.pg_role_reconcile"
PRIVATE = "{payment_token: x, roles: []}"


def write_project(directory: Path, files: dict[str, str], *tasks: dict[str, Any]) -> None:
    """Write the files, and a ``site.yml`` that runs the tasks."""
    playbook = yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": list(tasks)}])
    for name, text in {**files, "site.yml": playbook}.items():
        path = directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


@pytest.mark.parametrize(("location", "python_path"), [(".", ""), (".", ":."), ("collections", "")])
def test_worker_imports_nothing_from_the_playbook_directory(
    db: Database, tmp_path: Path, location: str, python_path: str
) -> None:
    marker = tmp_path / "imported"
    modules = ("linecache", "sitecustomize", "json", "psycopg")
    files = {f"{location}/{module}.py": f"open({str(marker)!r}, 'w').close()" for module in modules}
    options = {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}}
    write_project(tmp_path, files, {TASK: options, "environment": {"PYTHONPATH": python_path}})
    namespace = tmp_path / "collections" / "ansible_collections" / "pg_access"
    namespace.mkdir(parents=True)
    (namespace / "reconcile").symlink_to(CHECKOUT)
    environment = {
        "HOME": str(tmp_path),
        "LC_ALL": "C.UTF-8",
        "PGHOST": str(db.server.socket_directory),
        "PGPORT": str(db.server.port),
        "PGUSER": "postgres",
    }
    # play() would use a process that has already loaded the collection from elsewhere.
    command = [str(Path(sys.executable).with_name("ansible-playbook")), "site.yml", "--check"]
    run = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert not marker.exists()
    assert "changed=1" in run.stdout, run.stdout + run.stderr


@pytest.mark.parametrize("playbook", ["site.yml", "pg_access.reconcile.check_assertions"])
def test_project_may_be_a_symlink_but_its_manifests_may_not_escape(db: Database, tmp_path: Path, playbook: str) -> None:
    files = {"private/vars.yml": PRIVATE, "access/app.yml": "roles: [{name: app}]"}
    write_project(tmp_path / "release", files, {TASK: {"login_db": db.name, "manifest": "{{ manifest }}"}})
    (tmp_path / "home").mkdir()
    project = tmp_path / "home" / "project"
    project.symlink_to("../release")
    (project / "access" / "shop").symlink_to("../private")

    allowed = play(db, project, playbook, "-e", "manifest=access/app.yml")
    assert allowed.status == 0, allowed.output
    refused = play(db, project, playbook, "-e", "manifest=access/shop/vars.yml")
    assert "payment_token" not in refused.output
    assert "symbolic link" in " ".join(refused.output.split())


def test_variable_in_a_file_name_is_not_expanded(db: Database, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ansible's loader expands variables, so it would open a different file from the one that was checked."""
    monkeypatch.setenv("ELSEWHERE", "../private/vars")
    files = {"private/vars.yml": PRIVATE, "access/$ELSEWHERE.yml": "roles: [{name: app}]"}
    write_project(tmp_path, files, {TASK: {"login_db": db.name, "manifest": "access"}})
    run = play(db, tmp_path, "site.yml", "--check")
    assert (run.status, run.changed) == (0, 1), run.output


def test_duplicate_uid_does_not_block_offboarding(db: Database, tmp_path: Path) -> None:
    def sync(uids: dict[str, str]) -> dict[str, Any]:
        users = [{"dn": f"cn={name}", "uid": uid} for name, uid in uids.items()]
        group = {"dn": "cn=dba", "cn": "dba", "member": [user["dn"] for user in users]}
        manifest = "{{ entries | pg_access.reconcile.ldap_manifest({'dba': 'admins'}, 'staff') }}"
        return {TASK: {"login_db": db.name, "manifest": manifest}, "vars": {"entries": [*users, group]}}

    db.sql("CREATE ROLE admins")
    staying = {name: name for name in ("boss", "ann", "ben", "cal", "dee", "eli")}
    write_project(tmp_path, {}, sync({**staying, "leaver": "leaver"}), sync({**staying, "ivy": "boss"}))
    run = play(db, tmp_path, "site.yml")
    assert run.status == 0, run.output
    assert "is also used by 'cn=ivy'" in " ".join(run.output.split())
    assert not db.attribute("leaver", "rolcanlogin")
    assert not db.attribute("boss", "rolcanlogin")
    assert db.attribute("ann", "rolcanlogin")
