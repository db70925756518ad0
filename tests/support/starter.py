# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copy the starter project, and run the commands of its README and its pipelines in the copy."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import yaml

from tests.support import servers
from tests.support.harness import COLLECTIONS, Database, paste
from tests.support.paths import CHECKOUT, REMOTE_TEMP

STARTER = CHECKOUT / "examples" / "starter"
README = (STARTER / "README.md").read_text(encoding="utf-8")
(CREATE_ADMIN_LOGIN,) = re.findall(r"^CREATE ROLE .*", README, re.M)

SECRETS = {
    "ADMIN_PASSWORD": "un-guess-able-1",
    "READER_PASSWORD": "un-guess-able-2",
    "ROLE_PASSWORD_ACCESS_READER": "un-guess-able-2",
    "ROLE_PASSWORD_SHOP_APP": "un-guess-able-3",
    "FINGERPRINT_KEY": "k-0123456789abcdef0123",
}

#: The workflow file on GitHub, and the name of the job in both systems.
JOBS = {
    "pull request": ("pull-request", "plan"),
    "plan": ("plan", "plan"),
    "apply": ("apply", "apply"),
    "drift": ("drift", "drift"),
    "expire": ("expire", "expire"),
    "on-call": ("on-call", "on-call"),
}


def read_section(heading: int | str) -> str:
    """Return the README's section with this number or title."""
    (section,) = [text for text in README.split("\n## ") if text.startswith(str(heading))]
    return section


def list_readme_commands(heading: int | str) -> list[str]:
    """Return a section's commands, except those that set variables: each gets a new shell, with the test's."""
    commands = re.findall(r"^\$ (.*)", read_section(heading), re.M)
    return [command for command in commands if not command.startswith(("export ", "read "))]


class Project:
    """A copy of the starter project whose staging cluster is the test's server."""

    def __init__(self, db: Database, directory: Path) -> None:
        self.path = shutil.copytree(STARTER, directory / "project")
        self.edit("inventory.yml", "staging.db.example.com", str(db.server.socket_directory))
        self.edit("inventory.yml", "login_port: 5432", f"login_port: {db.server.port}")
        self.edit("inventory.yml", "exclude_databases: [", f"exclude_databases: [{db.name}, ")
        self.output = ""
        self._db = db
        self.secrets = dict(SECRETS)
        self.admin = {
            "PGHOST": str(db.server.socket_directory),
            "PGPORT": str(db.server.port),
            "PGUSER": "access_admin",
        }
        self._environment = {
            "PATH": f"{Path(sys.executable).parent}:{servers.install_psql().parent}:{os.environ['PATH']}",
            "HOME": str(directory),
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS),
            "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
            "RUNNER_TEMP": str(directory),
            "GITHUB_STEP_SUMMARY": str(directory / "summary.md"),
        }

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.path / name).read_text(encoding="utf-8")
        assert old in text
        (self.path / name).write_text(text.replace(old, new), encoding="utf-8")

    def move(self, old: servers.Server, new: servers.Server) -> None:
        """Make another server the staging cluster."""
        self.edit("inventory.yml", old.socket_directory, new.socket_directory)
        self.edit("inventory.yml", f"login_port: {old.port}", f"login_port: {new.port}")
        self.admin.update(PGHOST=new.socket_directory, PGPORT=str(new.port))

    def use_clients(self, version: int) -> None:
        """Run later commands with the client programs of an installed major version."""
        self._environment["PATH"] = (
            f"{Path(sys.executable).parent}:{servers.find_binaries(version)}:{os.environ['PATH']}"
        )

    def run(self, command: str, **variables: str) -> bool:
        if command.startswith(("python3 -m venv", "pip install")):
            return True  # The tests reach no registry.
        environment = {**self._environment, **variables}
        done = subprocess.run(
            ["bash", "-c", command],
            cwd=self.path,
            env=environment,
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        self.output = done.stdout + done.stderr
        return done.returncode == 0

    def follow_readme(self, heading: int | str) -> None:
        """Add the entries and run the commands of the section with this number or title."""
        for name, entries in re.findall(r"^```yaml\n# (\S+)\n(.*?)^```", read_section(heading), re.M | re.S):
            manifest = yaml.safe_load((self.path / name).read_bytes()) if (self.path / name).exists() else {}
            for key, items in yaml.safe_load(entries).items():
                manifest[key] = manifest[key] + items if key in manifest else items
            (self.path / name).write_text(yaml.safe_dump(manifest), encoding="utf-8")
        for command in list_readme_commands(heading):
            if command.endswith("--check"):
                self.run(command, **self.admin, **SECRETS)
                self.paste_any_sql()
            self.run_as_admin(command)

    def paste_any_sql(self, db: Database | None = None) -> None:
        """Run the last command's suggested SQL, by default on the server that the project was created for."""
        for script in re.findall(r"^ *-- Run in psql.*?-- End of the SQL", self.output, re.M | re.S):
            paste(db or self._db, dedent(script))

    def run_as_admin(self, command: str, **variables: str) -> None:
        assert self.run(command, **self.admin, **SECRETS, **variables), self.output
        assert not re.search(r"\[WARNING\]|ERROR", self.output), self.output

    def run_job(self, system: str, name: str, user: str = "", **inputs: str) -> bool:
        """Run a job for staging. ``user`` has started it, and has entered the ``inputs``."""
        file, job_name = JOBS[name]
        if system == "gitlab":
            pipeline = yaml.safe_load((self.path / ".gitlab-ci.yml").read_bytes())
            job = pipeline[job_name]
            secrets = {"READER_PASSWORD": SECRETS["READER_PASSWORD"]} if job["stage"] == "plan" else self.secrets
            variables = {**pipeline["variables"], **secrets, "CLUSTER": "staging"}
            variables.update(CI_DEFAULT_BRANCH="main", GITLAB_USER_LOGIN=user)
            if "inputs" not in job:
                variables.update({key.upper(): value for key, value in inputs.items()})
            script = [
                re.sub(r"\${{ job\.inputs\.(\w+) }}", lambda name: inputs[name[1]], each) for each in job["script"]
            ]
            return all(self.run(command, **variables) for command in script)

        workflow = yaml.safe_load((self.path / f".github/workflows/{file}.yml").read_bytes())
        job = workflow["jobs"][job_name]
        inputs = {"cluster": "staging", "digest": "", "despite_guards": "false", **inputs}
        context = {"matrix.cluster": "staging", "github.event.number": "7", "github.triggering_actor": user}
        context.update({f"secrets.{key}": value for key, value in SECRETS.items()})
        context["toJSON(secrets)"] = json.dumps(self.secrets)
        context.update({f"inputs.{key}": value for key, value in inputs.items()})
        for step in job["steps"]:
            variables = {**workflow.get("env", {}), **job["env"], **step.get("env", {})}
            resolved = {key: context[text[4:-3]] if text.startswith("${{") else text for key, text in variables.items()}
            if "run" in step and not self.run(step["run"], **resolved):
                return False
        return True

    def read_comment(self) -> str:
        return (self.path / "comment.md").read_text(encoding="utf-8")

    def read_digest(self) -> str:
        """Return the digest that the last plan job has shown, or an empty string if its plan has no changes."""
        (digest,) = set(re.findall(r"sha256:\w{64}", self.read_comment())) or {""}
        return str(digest)

    def merge_and_apply(self) -> str:
        """Commit the files, let GitLab plan them, and apply that plan. Return the plan's comment."""
        assert self.run("git add . && git -c user.name=a -c user.email=a@example.com commit --allow-empty -m Change")
        assert self.run_job("gitlab", "plan"), self.output
        assert self.run_job("gitlab", "apply", digest=self.read_digest()), self.output
        return self.read_comment()
