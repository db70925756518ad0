# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the documented recipes for a new environment, a primary with replicas and several environments."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import companions
import pytest
import yaml

from tests.support import servers
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Cluster, Database
from tests.support.harness.cluster import start_another_server
from tests.support.playbooks import Played, play, read_fences
from tests.support.standbys import open_session, wait_for_lsn

RECONCILE = "pg_access.reconcile.pg_role_reconcile"
FENCES = read_fences(
    "how-to/schema-migrations.md", "how-to/replicas.md", "how-to/environments.md", "reference/connections.md"
)


class Project:
    """A directory with the guide's files, whose database is named `shop` on every server."""

    def __init__(self, db: Database, directory: Path) -> None:
        self._db = db
        self.directory = directory
        for fence in FENCES:
            if fence.file:
                self.write(fence.file, fence.text)
        self.write("access/shop.yml", "roles: [{name: app, login: true}]")
        self.write("group_vars/all.yml", {"ansible_connection": "local", "ansible_python_interpreter": sys.executable})

    def write(self, name: str, content: Any) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else yaml.safe_dump(content), encoding="utf-8")

    def read(self, name: str) -> str:
        return (self.directory / name).read_text(encoding="utf-8")

    def install_other_collections(self) -> None:
        source = fetch_or_skip(partial(companions.fetch_collections, Path(sys.executable)))
        companions.link_collections(self.directory / "collections" / "ansible_collections", source)

    def place(self, playbook: str, hosts: dict[str, servers.Server]) -> None:
        """Make each inventory host of a playbook reach its server by default, as it would on its own machine."""
        for host, server in hosts.items():
            environment = {"PGHOST": server.socket_directory, "PGPORT": str(server.port)}
            self.write(f"host_vars/{host}.yml", {"libpq": environment, "port": server.port})
        plays = yaml.safe_load(self.read(playbook))
        for each in plays:
            each["environment"] = "{{ libpq }}"
            # community.postgresql ignores PGPORT.
            modules = ("community.postgresql.postgresql_db", "community.postgresql.postgresql_query")
            if "community.postgresql" in self.read(playbook):
                each["module_defaults"] = {module: {"login_port": "{{ port }}"} for module in modules}
        self.write(playbook, plays)

    def run(self, playbook: str, *words: str, succeeds: bool = True) -> Played:
        played = play(self._db, self.directory, playbook, *words)
        assert (played.status == 0) is succeeds, played.output
        return played

    def run_task(self, task: dict[str, Any], *words: str, succeeds: bool = True) -> Played:
        self.write("task.yml", [{"hosts": "localhost", "gather_facts": False, "tasks": [task]}])
        return self.run("task.yml", *words, succeeds=succeeds)

    def list_planned_hosts(self) -> set[str]:
        return set(json.loads(self.read("shop.plan")))


def execute(server: servers.Server, statement: str, database: str = "postgres") -> list[Any]:
    """Run a statement, and return the first column of its result."""
    with open_session(server, database) as connection:
        cursor = connection.execute(statement.encode())
        return [row[0] for row in cursor] if cursor.description else []


def get_address(server: servers.Server) -> dict[str, Any]:
    return {"login_unix_socket": server.socket_directory, "login_port": server.port}


def list_roles(server: servers.Server) -> list[str]:
    return execute(server, "SELECT rolname FROM pg_roles WHERE oid >= 16384 ORDER BY 1")


def find_sample(words: str) -> str:
    """Return the guide's sample output that contains some words."""
    (sample,) = [fence.text for fence in FENCES if fence.language == "text" and words in fence.text]
    return sample


@pytest.fixture
def project(db: Database, tmp_path: Path) -> Project:
    return Project(db, tmp_path)


@pytest.fixture
def empty(server: Cluster) -> Iterator[servers.Server]:
    with start_another_server(server.version) as cluster:
        yield cluster.server


@pytest.fixture
def environments(server: Cluster, empty: servers.Server) -> Iterator[dict[str, servers.Server]]:
    """Two servers with a database `shop`. Like a restored backup, they have the same system identifier."""
    with start_another_server(server.version) as cluster:
        hosts = {"staging-db": empty, "production-db": cluster.server}
        for each in hosts.values():
            execute(each, "CREATE DATABASE shop")
        yield hosts


@pytest.fixture
def nodes(server: Cluster) -> Iterator[dict[str, servers.Server]]:
    """The primary `pg1` with a database `shop`, and its standby `pg2`."""
    primary = servers.start_primary(server.version)
    standby = servers.start_standby(primary)
    execute(primary, "CREATE DATABASE shop")
    wait_for_lsn(standby, execute(primary, "SELECT pg_current_wal_lsn()::text")[0])
    yield {"pg1": primary, "pg2": standby}
    standby.stop()
    primary.stop()


# ---- a new environment


@pytest.mark.slow(ci=False)
def test_new_environment(project: Project, empty: servers.Server) -> None:
    project.install_other_collections()
    project.write("hosts.yml", {"dbservers": {"hosts": {"db1": {"ansible_become": False}}}})
    # As with peer authentication, only the role that is named after the operating system user can log in.
    (empty.directory / "data" / "pg_hba.conf").write_text("local all postgres trust\n", encoding="utf-8")
    execute(empty, "SELECT pg_reload_conf()")
    project.place("new-environment.yml", {"db1": empty})
    command = ("new-environment.yml", "-i", "hosts.yml")

    checked = project.run(*command, "--check")
    checked.check_shows(find_sample("nothing was evaluated"))
    assert (checked.changed, list_roles(empty)) == (3, [])

    project.run(*command).check_shows(find_sample("skipped until"))
    assert execute(empty, "SELECT has_table_privilege('shop_app', 'sales.orders', 'INSERT')", "shop") == [True]
    assert execute(empty, "SELECT tableowner FROM pg_tables WHERE schemaname = 'sales'", "shop") == ["shop_migrator"]
    assert project.run(*command, "--check").changed == 0


def test_missing_database_leaves_no_plan(project: Project, db: Database) -> None:
    task = {RECONCILE: {"login_db": "fresh", "manifest": "access/shop.yml", "plan": "shop.plan"}}
    project.run_task(task, "--check")
    assert not (project.directory / "shop.plan").exists()

    identifier = db.value("SELECT system_identifier::text FROM pg_control_system()")
    plan = {"database": "fresh", "system_identifier": identifier, "digest": "sha256:0"}
    others = {"fresh (2)": {**plan, "system_identifier": "1"}, "shop": {**plan, "database": "shop"}}
    project.write("shop.plan", json.dumps({"localhost": {"fresh": plan, **others}, "db2": {"fresh": plan}}))
    project.run_task(task, "--check")
    saved = json.loads(project.read("shop.plan"))
    assert (list(saved["localhost"].values()), saved["db2"]) == (list(others.values()), {"fresh": plan})


# ---- a primary with replicas


def promote(standby: servers.Server) -> None:
    assert execute(standby, "SELECT pg_promote()") == [True]


@pytest.mark.slow(ci=False)
def test_primary_is_found_in_the_inventory(project: Project, nodes: dict[str, servers.Server]) -> None:
    project.install_other_collections()
    project.place("cluster.yml", nodes)
    command = ("cluster.yml", "-i", "cluster-inventory.yml")
    project.run(*command, "--check").check_shows("[pg1] Plan for shop")
    assert project.list_planned_hosts() == {"pg1"}

    project.run(*command, "--limit", "pg2", succeeds=False).check_shows("Expected one primary, found []")
    promote(nodes["pg2"])
    project.run(*command, succeeds=False).check_shows("Expected one primary, found ['pg")
    assert list_roles(nodes["pg1"]) == []

    nodes["pg1"].stop()
    project.run(*command, succeeds=False).check_shows("there is no approved plan")
    project.run(*command, "--check")
    project.run(*command).check_shows("[pg2] Applied to shop")
    assert list_roles(nodes["pg2"]) == ["app"]
    assert {path.parent.name for path in project.directory.glob("reports/*/shop.html")} == {"pg1", "pg2"}


@pytest.mark.slow(ci=False)
def test_libpq_finds_the_primary_after_a_switchover(project: Project, nodes: dict[str, servers.Server]) -> None:
    (recipe,) = yaml.safe_load(project.read("cluster-libpq.yml"))
    (task,) = recipe["tasks"]
    task[RECONCILE]["login_host"] = ",".join(node.socket_directory for node in nodes.values())
    task["environment"] = {"PGPORT": ",".join(str(node.port) for node in nodes.values())}
    project.run_task(task, "--check")

    nodes["pg1"].stop()
    project.run_task(task, succeeds=False).check_shows("No listed server is a primary")
    promote(nodes["pg2"])
    project.run_task(task).check_shows("Applied to shop")
    assert list_roles(nodes["pg2"]) == ["app"]


@pytest.mark.slow(ci=False)
def test_plan_from_a_standby_is_applied_on_the_primary(project: Project, nodes: dict[str, servers.Server]) -> None:
    # The expiry makes the plan create the state store.
    project.write("access/shop.yml", "roles: [{name: app, login: true, until: 2999-01-01}]")

    def make_task(node: str) -> dict[str, Any]:
        files = {"manifest": "access/shop.yml", "plan": "shop.plan", "output_dir": "reports"}
        return {RECONCILE: {**get_address(nodes[node]), "login_db": "shop", **files}}

    project.run_task(make_task("pg2"), "--check")
    assert "CREATE ROLE" in project.read("reports/localhost/shop.sql")
    project.run_task(make_task("pg2"), succeeds=False).check_shows("read_only_server")
    project.run_task(make_task("pg1"))
    assert list_roles(nodes["pg1"]) == ["app"]


# ---- several environments


@pytest.mark.slow(ci=False)
def test_several_environments(project: Project, environments: dict[str, servers.Server]) -> None:
    project.place("all-environments.yml", environments)
    command = ("all-environments.yml", "-i", "environments.yml")
    checked = project.run(*command, "--check")
    assert project.list_planned_hosts() == set(environments)
    for host, role in (("staging-db", "developer"), ("production-db", "dashboard")):
        checked.check_shows(f"[{host}] Plan for shop")
        assert role in project.read(f"reports/{host}/shop.sql")
        assert host in project.read(f"reports/{host}/shop.html")

    project.run(*command, "--limit", "staging")
    assert project.list_planned_hosts() == {"production-db"}
    assert list_roles(environments["production-db"]) == []
    project.run(*command)
    assert list_roles(environments["staging-db"]) == ["developer", "sales_reader"]
    assert list_roles(environments["production-db"]) == ["dashboard", "sales_reader"]


@pytest.mark.slow(ci=False)
def test_hosts_keep_their_own_warnings_facts_and_exports(project: Project, db: Database) -> None:
    """Over SSH, every host has the same socket address, and Ansible hides repeated warnings."""
    export = {"pg_access.reconcile.pg_role_export": {"login_db": db.name, "dest": "{{ dest }}"}}
    tasks = [
        {RECONCILE: {"login_db": "fresh", "manifest": {}}, "check_mode": True, "delegate_to": "bastion"},
        {RECONCILE: {"login_db": db.name, "manifest": "{{ shop_access }}"}, "check_mode": True},
        {"ansible.builtin.assert": {"that": "shop_access.roles[0].name in ansible_facts.pg_role_reconcile.sql[0]"}},
        {**export, "vars": {"dest": "{{ inventory_hostname }}.yml"}},
        {**export, "vars": {"dest": "same.yml"}},
    ]
    db.sql("CREATE ROLE sales_reader")
    project.write("site.yml", [{"hosts": "staging:production", "gather_facts": False, "tasks": tasks}])
    project.write("bastion.yml", {"all": {"hosts": {"bastion": None}}})
    words = ("-i", "environments.yml", "-i", "bastion.yml", "--forks", "1")
    played = project.run("site.yml", *words, succeeds=False)
    for host in ("staging-db", "production-db"):
        played.check_shows(f"[WARNING]: [{host} -> bastion] fresh@")
        played.check_shows(f"[{host} -> bastion] fresh: the database does not exist")
        assert "sales_reader" in project.read(f"{host}.yml")
    assert played.output.count("failed=1") == 1
    played.check_shows("already the destination of another export")


@pytest.mark.slow(ci=False)
def test_export_playbook_writes_a_file_for_each_host(project: Project, db: Database) -> None:
    variables = json.dumps({"pg_access_hosts": "all", "login_db": db.name})
    project.run("pg_access.reconcile.export", "-i", "environments.yml", "-e", variables)
    names = {path.name for path in project.directory.glob("exported-*")}
    assert names == {f"exported-staging-db-{db.name}.yml", f"exported-production-db-{db.name}.yml"}
    project.run("pg_access.reconcile.export", "-e", f"login_db={db.name}")
    assert (project.directory / f"exported-{db.name}.yml").exists()


@pytest.mark.slow(ci=False)
def test_loop_over_servers_keeps_the_files_of_each(project: Project, environments: dict[str, servers.Server]) -> None:
    options = {
        "login_unix_socket": "{{ item.login_unix_socket }}",
        "login_port": "{{ item.login_port }}",
        "login_db": "shop",
        "manifest": {"roles": [{"name": "only_{{ item.login_port }}"}]},
        "plan": "shop.plan",
        "output_dir": "reports",
    }
    task = {RECONCILE: options, "loop": [get_address(each) for each in environments.values()]}
    project.run_task(task, "--check")
    for name, each in zip(("shop", "shop (2)"), environments.values(), strict=True):
        assert f"only_{each.port}" in project.read(f"reports/localhost/{name}.sql")
        assert f"only_{each.port}" in project.read(f"reports/localhost/{name}.html")
    project.run_task(task)
    for each in environments.values():
        assert list_roles(each) == [f"only_{each.port}"]
