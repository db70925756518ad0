# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the SSH recipe of docs/how-to/ssh.md through a real sshd, with sudo, peer authentication and Debian's psycopg."""

from __future__ import annotations

import json
import pwd
import shlex
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import companions
import pytest
import yaml

from tests.support import servers, sshd
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Cluster, Database, Runner
from tests.support.harness.cluster import start_another_server
from tests.support.playbooks import Played, adapt_to_database, play, read_fences

pytestmark = pytest.mark.versions(min=18)

FENCES = read_fences("how-to/ssh.md")
PASSWORD = 'it\'s a "p\\ss" $HOME %s é€'
ON_HOSTS = ("-i", "hosts.yml", "-e", "pg_access_hosts=postgres", "--become", "--become-user", "postgres")


@dataclass
class Project:
    """The recipe's files on the controller, and the host and the database that they manage."""

    db: Database
    host: sshd.Host
    directory: Path

    def play(self, *words: str) -> Played:
        return play(self.db, self.directory, *words)

    def succeed(self, *words: str) -> Played:
        played = self.play(*words)
        assert played.status == 0, played.output
        return played

    def run_documented(self, part: str) -> Played:
        """Run the only documented command for hosts.yml that contains ``part``."""
        lines = [line for fence in FENCES for line in fence.text.replace("\\\n", "").splitlines()]
        (line,) = [line for line in lines if "$ ansible-playbook -i hosts.yml" in line and part in line]
        return self.succeed(*shlex.split(adapt_to_database(self.db, line), comments=True)[2:])

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.directory / name).read_text(encoding="utf-8")
        assert old in text
        (self.directory / name).write_text(text.replace(old, new), encoding="utf-8")


def require_peer_authentication(cluster: Cluster) -> None:
    """Accept the login postgres only from root, which runs the tests, and from the server's own user."""
    data = cluster.server.directory / "data"
    account = pwd.getpwuid(data.stat().st_uid).pw_name
    (data / "pg_ident.conf").write_text(f"admins root postgres\nadmins {account} postgres\n", encoding="utf-8")
    rules = "local all all peer map=admins\nhost all all 127.0.0.1/32 scram-sha-256\n"
    (data / "pg_hba.conf").write_text(rules, encoding="utf-8")
    cluster.connection.execute("SELECT pg_reload_conf()")


@pytest.fixture
def project(server: Cluster, runner: Runner, tmp_path: Path) -> Iterator[Project]:
    if reason := sshd.explain_unavailable():
        pytest.skip(reason)
    program = fetch_or_skip(companions.fetch_sshd)
    with start_another_server(server.version) as cluster:
        require_peer_authentication(cluster)
        db = Database(cluster, runner)
        db.sql("CREATE SCHEMA sales", "CREATE TABLE sales.orders ()", 'CREATE ROLE "o\'dd ""é"""')
        db.sql('GRANT SELECT ON sales.orders TO "o\'dd ""é"""', 'GRANT USAGE ON SCHEMA sales TO "o\'dd ""é"""')
        with sshd.start(program, cluster.server) as host:
            files = {fence.file: fence.text for fence in FENCES if fence.file in ("hosts.yml", "postgres.yml")}
            variables = {
                "ansible_ssh_args": f"-F {host.client_configuration}",
                "vault_shop_app_password": PASSWORD,
                "vault_fingerprint_key": "a key that is long enough for it",
            }
            files["group_vars/postgres.yml"] = json.dumps(variables)
            (tmp_path / "group_vars").mkdir()
            for name, text in files.items():
                (tmp_path / name).write_text(adapt_to_database(db, text), encoding="utf-8")
            yield Project(db, host, tmp_path)
        db.close()


def test_recipe_plans_applies_and_exports(project: Project) -> None:
    db, directory = project.db, project.directory
    find_libraries = "import importlib.util as u; print([n for n in ('psycopg', 'yaml', 'jinja2') if u.find_spec(n)])"
    assert project.host.run(f'/usr/bin/python3 -c "{find_libraries}"') == "['psycopg']\n"

    checked = project.run_documented("# review")
    assert "db1" in next(line for line in checked.output.splitlines() if "Plan for" in line)
    assert "- SELECT on sales.orders" in checked.output
    assert "shop_app" not in db.roles()
    assert (directory / "shop.plan").is_file()

    applied = project.run_documented("# apply")
    assert applied.changed == 1
    assert db.logs_in("shop_app", PASSWORD)
    (undo,) = (directory / "reports" / "db1").glob("*-undo-*")
    assert 'TO "o\'dd ""é"""' in undo.read_text(encoding="utf-8")

    exported = project.run_documented("reconcile.export")
    (export,) = directory.rglob("exported-*.yml")
    assert "shop_app" in [role["name"] for role in yaml.safe_load(export.read_text(encoding="utf-8"))["roles"]]

    for played in (checked, applied, exported):
        assert "WARNING" not in played.output, played.output
        assert "$HOME" not in played.output
    assert project.host.run("sudo find /home /tmp /var/tmp -type f") == ""


@pytest.mark.slow(ci=False)
def test_tunnel_reaches_the_server_from_the_controller(project: Project) -> None:
    db = project.db
    db.sql("ALTER ROLE postgres PASSWORD 'un-guess-able'")
    (fence,) = [fence for fence in FENCES if "$ ssh " in fence.text]
    text = fence.text.replace("15432", str(servers.find_free_port())).replace(":5432", f":{db.server.port}")
    tunnel, command = (shlex.split(line)[1:] for line in text.splitlines())
    ssh = ["ssh", "-F", str(project.host.client_configuration), "-S", str(project.directory / "control")]
    task = {"pg_access.reconcile.pg_role_reconcile": {"login_db": db.name, "manifest": {"roles": [{"name": "app"}]}}}
    site = [{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]
    (project.directory / "site.yml").write_text(json.dumps(site), encoding="utf-8")
    variables = dict(word.split("=") for word in command[:2])

    # The control socket lets the test close the tunnel.
    subprocess.run([*ssh, "-M", *tunnel[1:-1], "60"], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        played = play(db, project.directory, *command[3:], PGPASSWORD="un-guess-able", **variables)
    finally:
        subprocess.run([*ssh, "-O", "exit", "db1"], check=True, capture_output=True)
    assert played.changed == 1 and "127.0.0.1" in played.output, played.output


@pytest.mark.slow(ci=False)
def test_missing_driver_names_the_host_the_interpreter_and_the_package(project: Project) -> None:
    project.host.run("sudo mount -t tmpfs none /usr/lib/python3/dist-packages")
    output = " ".join(project.play("-i", "hosts.yml", "postgres.yml", "--check").output.split())
    assert 'could not import psycopg 3 for Python "/usr/bin/python3" on host "db1"' in output
    assert "apt install python3-psycopg" in output


@pytest.mark.slow(ci=False)
def test_missing_become_is_explained(project: Project) -> None:
    project.edit("postgres.yml", "become: true", "become: false")
    output = " ".join(project.play("-i", "hosts.yml", "postgres.yml", "--check").output.split())
    assert "Peer authentication failed" in output
    assert "become_user" in output


@pytest.mark.slow(ci=False)
def test_delegated_task_runs_once_on_the_database_host(project: Project) -> None:
    project.edit("hosts.yml", "postgres:\n", "web: {hosts: {web1: {}, web2: {}}}\npostgres:\n")
    project.edit("postgres.yml", "hosts: postgres", "hosts: web\n  gather_facts: false")
    project.edit(
        "postgres.yml", "      become: true", "      delegate_to: db1\n      run_once: true\n      become: true"
    )
    (project.directory / "group_vars/all.yml").symlink_to("postgres.yml")
    project.succeed("-i", "hosts.yml", "postgres.yml", "--check")
    assert project.succeed("-i", "hosts.yml", "postgres.yml").output.count("Applied to") == 1
    assert project.db.logs_in("shop_app", PASSWORD)
    assert [path.name for path in (project.directory / "reports").iterdir()] == ["web1"]


@pytest.mark.slow(ci=False)
def test_bundled_playbooks_target_inventory_hosts(project: Project) -> None:
    db = project.db
    manifest = """
        roles:
          - {name: alice, login: true}
          - {name: editor, temporary_access: {eligible: alice, max_duration: 4h}}
    """
    (project.directory / "shop.yml").write_text(manifest, encoding="utf-8")
    db.converge(manifest)

    def run(playbook: str, variables: str = "") -> Played:
        words = (f"pg_access.reconcile.{playbook}", *ON_HOSTS, "-v", "-e", f"login_db={db.name} {variables}")
        played = project.succeed(*words)
        assert "<db1> The task runs as a module (connection ssh)" in played.output
        return played

    assert "sales.orders" in run("who_can", "table=sales.orders").output
    assert run("grant_temporary_access", "manifest=shop.yml group=editor member=alice duration=1h reason=test").changed
    assert not run("revoke_expired").changed
    assert run("revoke_temporary_access", "group=editor member=alice").changed


@pytest.mark.slow(ci=False)
def test_role_and_module_defaults_work_on_hosts(project: Project) -> None:
    role = {
        "role": "pg_access.reconcile.reconcile",
        "reconcile_login_db": project.db.name,
        "reconcile_manifest": {"roles": [{"name": "app"}]},
    }
    single_play = {
        "hosts": "postgres",
        "gather_facts": False,
        "become": True,
        "become_user": "postgres",
        "module_defaults": {"group/pg_access.reconcile.postgresql": {"login_db": project.db.name, "login_host": ""}},
        "roles": [role],
        "tasks": [{"pg_access.reconcile.pg_access_info": {"roles": ["app"]}}],
    }
    (project.directory / "role.yml").write_text(json.dumps([single_play]), encoding="utf-8")
    project.succeed("-i", "hosts.yml", "role.yml")
    assert "app" in project.db.roles()


@pytest.mark.slow(ci=False)
def test_bundled_playbook_does_not_connect_to_a_listed_localhost(db: Database, tmp_path: Path) -> None:
    interpreter = f"ansible_python_interpreter={sys.executable}"
    played = play(db, tmp_path, "pg_access.reconcile.revoke_expired", "-i", "localhost,", "-v", "-e", interpreter)
    assert played.status == 0, played.output
    assert "The task runs on the controller" in played.output
