# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write playbooks and run them with ansible-playbook."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.awx.controller import TOKEN
from tests.support.paths import REMOTE_TEMP
from tests.support.playbook_zygote import Zygote

ROLE = "pg_access.reconcile.awx_job_template"


@dataclass(frozen=True)
class Run:
    """The outcome of a playbook."""

    code: int
    output: str

    @property
    def artifacts(self) -> dict[str, Any]:
        """Return the custom statistics, which AWX stores as the job's artifacts."""
        match = re.search(r"^\tRUN: (.*)", self.output, re.M)
        return dict(json.loads(match[1])) if match else {}

    @property
    def changed(self) -> dict[str, list[str]]:
        """Return the tasks that reported a change, with their loop items."""
        found: dict[str, list[str]] = {}
        task = ""
        for line in self.output.splitlines():
            if match := re.match(r"TASK \[(?:[\w.]+ : )?(.*)\]", line):
                task = match[1]
            elif match := re.match(r"changed: \[\w+\](?: => \(item=(.*?)\))?", line):
                found.setdefault(task, [])
                if match[1]:
                    found[task].append(match[1])
        return found


class Playbooks:
    def __init__(self, collections: Path, directory: Path) -> None:
        self._directory = directory
        self._settings = {
            "ANSIBLE_COLLECTIONS_PATH": str(collections),
            "ANSIBLE_HOME": str(directory / "home"),
            "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
            "ANSIBLE_LOCALHOST_WARNING": "false",
            "ANSIBLE_INVENTORY_UNPARSED_WARNING": "false",
            "ANSIBLE_NOCOLOR": "1",
            "ANSIBLE_PIPELINING": "1",
            "ANSIBLE_SHOW_CUSTOM_STATS": "1",
            "LC_ALL": "C.UTF-8",
            # The modules of awx.awx load the trusted certificates for every request, even without TLS.
            "SSL_CERT_FILE": os.devnull,
        }
        kept = {name: value for name, value in os.environ.items() if not name.startswith("ANSIBLE_")}
        self._zygote = Zygote({**kept, **self._settings}, directory)

    def close(self) -> None:
        self._zygote.close()

    def run(self, plays: Any, *words: str, address: str = "", variables: Mapping[str, str] | None = None) -> Run:
        """Run plays, given as data, YAML or a file. ``address`` is the controller's address, if there is one.

        As in AWX, the current directory is that of the project.
        """
        path = plays if isinstance(plays, Path) else self._directory / "play.yml"
        if path is not plays:
            path.write_text(plays if isinstance(plays, str) else json.dumps(plays), encoding="utf-8")
        login = {"CONTROLLER_HOST": address, "CONTROLLER_OAUTH_TOKEN": TOKEN}
        environment = {**os.environ, **self._settings, **login, **(variables or {})}
        return Run(*self._zygote.play([*words, str(path)], path.parent, environment, 300))

    def role(self, values: Mapping[str, Any], *words: str, address: str) -> Run:
        """Run the role with these variables."""
        return self.run(role_play(values), *words, address=address)

    def objects(self, values: Mapping[str, Any]) -> dict[str, Any]:
        """Return the objects that the role passes to the modules of awx.awx when none exists yet."""
        names = "credential_type credential project execution_environment inventory host_variables plan apply workflow"
        read = ", ".join(f"'{name}': _awx_job_template_{name}" for name in [*names.split(), "drift", "nodes", "links"])
        target = self._directory / "objects.json"
        copied = {"content": f"{{{{ {{{read}}} | to_json }}}}", "dest": str(target), "mode": "0600"}
        # The role's variables apply to the whole play, even though its tasks do not run.
        loaded = {"roles": [{"role": ROLE, "when": False}], "tasks": [{"ansible.builtin.copy": copied}]}
        run = self.run([{**each, **loaded} for each in role_play(values)])
        assert run.code == 0, run.output
        found: dict[str, Any] = json.loads(target.read_text(encoding="utf-8"))
        return found


def role_play(values: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [
        {
            "hosts": "localhost",
            "connection": "local",
            "gather_facts": False,
            "vars": {"ansible_python_interpreter": "{{ ansible_playbook_python }}", **values},
            "tasks": [{"ansible.builtin.import_role": {"name": ROLE}}],
        }
    ]
