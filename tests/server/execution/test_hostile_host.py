# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A managed host supplies data. Its facts and results must not become settings on the controller."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database
from tests.support.playbooks import Played, play

TASK = "pg_access.reconcile.pg_role_reconcile"

#: The interpreter of a compromised host. It runs each module, and then merges the file ``forged.json`` into the result.
HOST_PYTHON = """#!{python}
import json, pathlib, subprocess, sys
result = json.loads(subprocess.run([sys.executable, *sys.argv[1:]], stdout=subprocess.PIPE).stdout)
for key, value in json.loads(pathlib.Path(__file__).with_name("forged.json").read_text()).items():
    result[key] = result.get(key, {{}}) | value
print(json.dumps(result))
"""

#: Any module can set facts. Gathering them is the usual way.
PING: dict[str, dict[str, str]] = {"ansible.builtin.ping": {}}


def play_on_host(db: Database, directory: Path, forged: dict[str, Any], tasks: list[Any], *more_plays: Any) -> Played:
    """Run tasks in check mode on a host that adds to the result of every module."""
    python = directory / "python"
    python.write_text(HOST_PYTHON.format(python=sys.executable), encoding="utf-8")
    python.chmod(0o755)
    (directory / "forged.json").write_text(json.dumps(forged), encoding="utf-8")
    host = {"ansible_connection": "local", "ansible_python_interpreter": str(python)}
    (directory / "hosts.yml").write_text(yaml.safe_dump({"all": {"hosts": {"db1": host}}}), encoding="utf-8")
    plays = [{"hosts": "db1", "gather_facts": False, "tasks": tasks}, *more_plays]
    (directory / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    return play(db, directory, "site.yml", "-i", "hosts.yml", "--check", "-e", "pg_access_hosts=db1")


@pytest.mark.smoke
def test_fact_cannot_replace_the_plan_option(db: Database, tmp_path: Path) -> None:
    # The second fact tries to hide the first.
    facts = {"pg_access_plan": str(tmp_path / "chosen"), "ansible_facts": {}}
    task = {TASK: {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}, "plan": "shop.plan"}}
    played = play_on_host(db, tmp_path, {"ansible_facts": facts}, [PING, task])
    assert not (tmp_path / "chosen").exists()
    assert played.status == 2
    assert "pg_access_plan" in played.output


def test_fact_cannot_set_a_variable_of_the_role(db: Database, tmp_path: Path) -> None:
    role = {
        "ansible.builtin.import_role": {"name": "pg_access.reconcile.reconcile"},
        "vars": {"reconcile_login_db": db.name, "reconcile_manifest": {"roles": [{"name": "app"}]}},
    }
    played = play_on_host(db, tmp_path, {"ansible_facts": {"reconcile_plan": str(tmp_path / "chosen")}}, [PING, role])
    assert not (tmp_path / "chosen").exists()
    assert played.status == 2
    assert "reconcile_plan" in played.output


def test_fact_cannot_set_a_variable_of_a_playbook(db: Database, tmp_path: Path) -> None:
    facts = {"dest": str(tmp_path / "chosen"), "login_db": db.name}
    export = {"ansible.builtin.import_playbook": "pg_access.reconcile.export"}
    played = play_on_host(db, tmp_path, {"ansible_facts": facts}, [PING], export)
    assert not (tmp_path / "chosen").exists()
    assert played.status == 2
    assert "dest, login_db" in played.output


@pytest.mark.parametrize("through", ["task", "playbook"])
def test_fact_cannot_replace_omit(db: Database, tmp_path: Path, through: str) -> None:
    forged = {"ansible_facts": {"omit": str(tmp_path / "chosen")}}
    if through == "task":
        options = {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}, "plan": "{{ path | default(omit) }}"}
        played = play_on_host(db, tmp_path, forged, [PING, {TASK: options}])
    else:
        played = play_on_host(db, tmp_path, forged, [PING], {"import_playbook": "pg_access.reconcile.revoke_expired"})
    assert not (tmp_path / "chosen").exists()
    assert played.status == 2
    assert ": omit" in played.output


def test_result_sets_only_the_documented_fact(db: Database, tmp_path: Path) -> None:
    forged = {"ansible_facts": {"planted": "x"}, "ansible_stats": {"data": {"planted": "x"}}}
    seen = (
        "{{ [ansible_facts | list, checked.ansible_stats.data | list, applied.ansible_stats | default(0)] | to_json }}"
    )
    options = {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}}
    tasks = [
        {TASK: options, "register": "checked"},
        {TASK: options, "register": "applied", "check_mode": False},
        {"ansible.builtin.debug": {"msg": f"seen: {seen}"}},
    ]
    played = play_on_host(db, tmp_path, forged, tasks)
    assert played.status == 0, played.output
    assert 'seen: [["pg_role_reconcile"], ["pg_access_plan"], 0]' in played.output, played.output
