# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prepare jobs for ansible-runner: the programs of an image, the installed collection, a project and a database."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import tree
from layout import VENVS
from psycopg import sql

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.runner.jobs import PROJECT, Controller
from tests.support.runner.leaks import Secrets, make_secret

#: A legacy database with privileges that the manifest does not declare.
BEFORE = """
CREATE SCHEMA inventory;
CREATE TABLE inventory.item (id int);
CREATE TABLE inventory.stock (id int);
CREATE ROLE legacy_login LOGIN;
CREATE ROLE intern LOGIN;
GRANT USAGE ON SCHEMA inventory TO legacy_login, intern;
GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA inventory TO legacy_login;
GRANT SELECT ON inventory.item TO intern;
"""


@pytest.fixture(scope="session")
def programs() -> Path:
    """Return the directory with the programs of an execution environment: ansible-runner, ansible-playbook and Python."""
    bin_directory = VENVS / "job" / "bin"
    if not (bin_directory / "ansible-runner").is_file():
        pytest.fail("the job environment is not installed: run python3 tools/run_nox.py -s job")
    return bin_directory


@pytest.fixture(scope="session")
def collections(programs: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the collection and install it, as users do."""
    directory = tmp_path_factory.mktemp("collections")
    # Avoid the configuration and cache in the user's home directory.
    environment = {"PATH": os.environ["PATH"], "HOME": str(directory / "home"), "LC_ALL": "C.UTF-8"}
    galaxy = [str(programs / "ansible-galaxy"), "collection"]

    def run(*words: str) -> None:
        process = subprocess.run(
            [*galaxy, *words], check=False, cwd=tree.refresh("runner"), env=environment, capture_output=True, text=True
        )
        assert process.returncode == 0, process.stdout + process.stderr

    run("build", "--output-path", str(directory))
    (archive,) = directory.glob("*.tar.gz")
    run("install", "--offline", "--collections-path", str(directory / "installed"), str(archive))
    return directory / "installed"


@pytest.fixture(scope="session")
def secret_values() -> Secrets:
    return Secrets(
        login=make_secret("login"),
        key=make_secret("key") + "\nsecond line of the key",
        vault=make_secret("vault").replace("\\", ""),
        web=make_secret("web") + "\nsecond line of the password",
        app=make_secret("app"),
    )


@pytest.fixture(scope="session")
def project(programs: Path, secret_values: Secrets, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create the project, with a manifest and a variable that are encrypted by Ansible Vault."""
    directory = tmp_path_factory.mktemp("project") / "project"
    shutil.copytree(PROJECT, directory)
    logins = directory / "access" / "logins.yml"
    roles = [
        {"name": "shop_app", "login": True},
        {"name": "shop_web", "login": True},
    ]
    logins.write_text(json.dumps({"roles": roles}), encoding="utf-8")
    password = directory.parent / "vault-password"
    password.write_text(secret_values.vault, encoding="utf-8")

    def encrypt(*words: str | Path) -> str:
        environment = {"PATH": os.environ["PATH"], "HOME": str(directory.parent), "LC_ALL": "C.UTF-8"}
        vault = [programs / "ansible-vault", words[0], "--vault-password-file", password, *words[1:]]
        return subprocess.run(vault, check=True, capture_output=True, text=True, env=environment).stdout

    encrypt("encrypt", logins)
    assert logins.read_text(encoding="utf-8").startswith("$ANSIBLE_VAULT")
    secrets = encrypt("encrypt_string", "--name", "shop_app_password", "--", secret_values.app)
    (directory / "secrets.yml").write_text(secrets, encoding="utf-8")
    return directory


@pytest.fixture(params=["worker", "alone"])
def any_controller(request: pytest.FixtureRequest, programs: Path, collections: Path, project: Path) -> Controller:
    """Run jobs through a worker, as AWX does, and with ``ansible-runner run``."""
    return Controller(programs, collections, project, request.param)


@pytest.fixture
def controller(programs: Path, collections: Path, project: Path) -> Controller:
    return Controller(programs, collections, project, "worker")


@pytest.fixture(scope="session")
def cluster() -> Iterator[Cluster]:
    with start_another_server(servers.DEFAULT, "log_statement = all\n") as cluster:
        yield cluster


@pytest.fixture
def db(cluster: Cluster) -> Iterator[Database]:
    """Create a legacy database, and drop everything after the test."""
    runner = Runner()
    database = Database(cluster, runner)
    database.sql(BEFORE)
    yield database
    database.close()
    runner.close()


@pytest.fixture
def login(db: Database, secret_values: Secrets) -> dict[str, str]:
    """Return the environment variables that a credential sets in a job."""
    statement = sql.SQL("CREATE ROLE access_admin SUPERUSER LOGIN PASSWORD {}").format(secret_values.login)
    db.connection.execute(statement)
    return {
        "PGHOST": "127.0.0.1",
        "PGPORT": str(db.server.port),
        "PGUSER": "access_admin",
        "PGPASSWORD": secret_values.login,
        "PGDATABASE": db.name,
        "PGSSLMODE": "prefer",
        "PGSSLROOTCERT": "",
        "PG_ROLE_RECONCILE_FINGERPRINT_KEY": secret_values.key,
        "SHOP_WEB_PASSWORD": secret_values.web,
    }
