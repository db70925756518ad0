# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the task on the controller, as an ordinary module, and through the role."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support import reused_interpreter
from tests.support.harness import Database
from tests.support.playbooks import play

TASK = "pg_access.reconcile.pg_role_reconcile"

#: Where the engine runs, the task keywords, and the variables, keyed by the text that ``-v`` prints.
LOCATIONS: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "on the controller": ({}, {}),
    "as a module (async)": (
        {"async": 60, "poll": 1},
        {"ansible_python_interpreter": sys.executable, "ansible_async_dir": "{{ directory }}"},
    ),
    "as a module (interpreter /": ({}, {"ansible_python_interpreter": "{{ directory }}/python"}),
}

#: A template that creates a file if it is ever evaluated.
EVIL = """roles: [{name: app, comment: "{{ lookup('ansible.builtin.pipe', 'touch ran; echo hello') }}"}]\n"""


def write_playbook(directory: Path, /, *tasks: dict[str, Any], **variables: Any) -> None:
    single_play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": list(tasks)}
    (directory / "site.yml").write_text(yaml.safe_dump([single_play], sort_keys=False), encoding="utf-8")


def write_interpreter(directory: Path) -> Path:
    """Return an interpreter for a managed host: it is not the controller's, and cannot import PyYAML or Jinja2."""
    libraries = directory / "libraries"
    libraries.mkdir()
    for name in ("yaml", "jinja2"):
        (libraries / f"{name}.py").write_text("raise ImportError('not on this host')\n", encoding="utf-8")
    python = directory / "python"
    python.write_text(f'#!/bin/sh\nPYTHONPATH={libraries} exec {sys.executable} "$@"\n', encoding="utf-8")
    python.chmod(0o755)
    return python


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=18)
def test_each_inventory_host_has_its_own_files_on_the_controller(db: Database, tmp_path: Path) -> None:
    """One host uses the module, and the other the worker."""
    hosts = {"../remote": {"ansible_python_interpreter": str(write_interpreter(tmp_path))}, "near": {}}
    inventory = {"all": {"vars": {"ansible_connection": "local"}, "hosts": hosts}}
    (tmp_path / "hosts.yml").write_text(yaml.safe_dump(inventory), encoding="utf-8")
    manifest = {"roles": [{"name": "app_{{ inventory_hostname | basename }}"}]}
    tasks = [
        {TASK: {"login_db": db.name, "manifest": manifest, "output_dir": "out"}, "register": "done"},
        {"ansible.builtin.debug": {"msg": "keys: {{ done | list | join(' ') }}"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": tasks}]))

    run = play(db, tmp_path, "site.yml", "-i", "hosts.yml", "-v")
    assert run.status == 0, run.output
    assert "The task runs as a module" in run.output
    assert "The task runs on the controller" in run.output
    assert "plan_digest" in run.output
    assert "_output" not in run.output
    assert "DEPRECATION" not in run.output
    assert {path.name for path in (tmp_path / "out").iterdir()} == {"..%2Fremote", "near"}
    for directory, role in (("..%2Fremote", "app_remote"), ("near", "app_near")):
        (undo,) = (tmp_path / "out" / directory).glob("*-undo-*")
        assert f'DROP ROLE "{role}";' in undo.read_text()


@pytest.mark.slow
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("location", LOCATIONS)
def test_result_is_the_same_wherever_the_engine_runs(db: Database, tmp_path: Path, location: str) -> None:
    keywords, variables = LOCATIONS[location]
    write_interpreter(tmp_path)
    (tmp_path / "access.yml").write_text("roles: [{name: app, login: true}]\n", encoding="utf-8")
    options = {"login_db": db.name, "manifest": "access.yml", "passwords": {"app": "s3cret"}}
    shown = {"ansible.builtin.debug": {"msg": "{{ done.sql | length }} statements, {{ done.summary[1] }}"}}
    write_playbook(
        tmp_path, {TASK: options, "register": "done", **keywords}, shown, directory=str(tmp_path), **variables
    )
    run = play(db, tmp_path, "site.yml", "-v")
    assert (run.status, run.changed) == (0, 1), run.output
    assert f"The task runs {location}" in run.output
    assert "2 statements,   + login app (new)" in run.output
    assert db.logs_in("app", "s3cret")


@pytest.mark.slow
@pytest.mark.versions(min=18)
def test_role_runs_the_task(db: Database, tmp_path: Path) -> None:
    (tmp_path / "access.yml").write_text("roles: [{name: app}]\n", encoding="utf-8")
    variables = {"reconcile_login_db": db.name, "reconcile_manifest": "access.yml", "reconcile_mode": "additive"}
    role = {"ansible.builtin.import_role": {"name": "pg_access.reconcile.reconcile"}}
    shown = {"ansible.builtin.debug": {"msg": "{{ reconcile_result.sql }}"}}
    write_playbook(tmp_path, role, shown, **variables)
    run = play(db, tmp_path, "site.yml")
    assert (run.status, run.changed) == (0, 1), run.output
    assert "CREATE ROLE" in run.output.partition("debug")[2]


@pytest.mark.versions(min=18)
@pytest.mark.parametrize("key", ["group/pg_access.reconcile.postgresql", "pg_access.reconcile.pg_role_reconcile"])
def test_role_uses_module_defaults_unless_its_variables_override_them(db: Database, tmp_path: Path, key: str) -> None:
    db.create_admin()
    task = {
        "ansible.builtin.import_role": {"name": "pg_access.reconcile.reconcile"},
        "module_defaults": {key: {"login_db": "another", "login_user": "adm"}},
        "vars": {"reconcile_manifest": {"roles": [{"name": "app"}]}},
    }
    write_playbook(tmp_path, task, reconcile_login_db=db.name)
    run = play(db, tmp_path, "site.yml")
    assert (run.status, run.changed) == (0, 1), run.output
    assert " as adm: " in run.output


@pytest.mark.slow
@pytest.mark.versions(min=18)
def test_manifest_with_a_template_runs_nothing(db: Database, tmp_path: Path) -> None:
    """Permission to edit a manifest must not allow running code on the controller."""
    (tmp_path / "access.yml").write_text(EVIL, encoding="utf-8")
    write_playbook(tmp_path, {TASK: {"login_db": db.name, "manifest": "access.yml"}})
    run = play(db, tmp_path, "site.yml", "--check")
    assert run.status != 0 and "Manifest files are not templated" in " ".join(run.output.split()), run.output
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("kind", ["apply", "undo script", "failure"])
def test_module_restores_the_signal_handlers_after_writing_its_result(db: Database, tmp_path: Path, kind: str) -> None:
    """With an undo script, the module runs its task twice."""
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nexec {sys.executable} {reused_interpreter.__file__} "$@"\n', encoding="utf-8")
    python.chmod(0o755)
    options = {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}}
    options |= {"apply": {}, "undo script": {"output_dir": "reports"}, "failure": {"login_port": 1}}[kind]
    report = tmp_path / "signals.json"
    task = {TASK: options, "environment": {"SIGNAL_REPORT": str(report), "PYTHONUNBUFFERED": ""}}
    write_playbook(tmp_path, task, ansible_python_interpreter=str(python))
    played = play(db, tmp_path, "site.yml")
    if kind == "failure":
        assert "connection_failed" in played.output, played.output
    else:
        assert played.status == 0 and played.changed == 1 and db.roles() == {"app"}, played.output
    assert json.loads(report.read_text(encoding="utf-8")) == {"changed_handlers": [], "ignored_by_programs": []}
