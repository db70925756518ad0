# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reach the server that libpq would, for any mixture of a connection service, options and variables.

The session oldest-psycopg runs these tests with psycopg 3.1.7, which chooses a server differently from later releases.
"""

from __future__ import annotations

import itertools
import os
import signal
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

import psycopg
import pytest

from tests.support import patches, servers
from tests.support.harness import MODULE, Cluster, Database, Result, Runner, parse, start_another_server
from tests.support.playbooks import play
from tests.support.servers import PASSWORD

#: The servers have the same port, databases and password, so that a wrong address still connects.
PRODUCTION, STAGING = "127.0.0.1", "127.0.0.2"

#: Nothing listens on this address, unless a test does.
UNUSED = "127.0.0.3"

TESTER = {"roles": [{"name": "tester"}]}

#: Removes the harness's own connection options.
NO_OPTIONS = dict.fromkeys(("login_unix_socket", "login_port", "login_user", "login_db"))


@dataclass
class Lab:
    """Two servers with a database ``shop``, and a directory for the service file."""

    production: Database
    staging: Database
    directory: Path

    def read_pairs(self, text: str) -> dict[str, str]:
        """Return the pairs in a text such as ``host={staging} port={port}``, with its placeholders replaced."""
        text = text.format(
            production=PRODUCTION,
            staging=STAGING,
            unused=UNUSED,
            port=self.production.server.port,
            production_socket=self.production.server.socket_directory,
            staging_socket=self.staging.server.socket_directory,
        )
        return dict(pair.split("=", 1) for pair in text.split())

    def define(self, service: str, variables: str = "") -> dict[str, str]:
        """Write the service ``lab``, and return an environment with everything but a host, and with ``variables``."""
        path = self.directory / "services.conf"
        lines = [f"{name}={value}\n" for name, value in self.read_pairs(service).items()]
        path.write_text("[lab]\n" + "".join(lines), encoding="utf-8")
        login = self.read_pairs(f"PGPORT={{port}} PGUSER=postgres PGPASSWORD={PASSWORD} PGDATABASE=shop")
        return {"PGSERVICEFILE": str(path), **login, **self.read_pairs(variables)}

    @contextmanager
    def watch(self) -> Iterator[list[str]]:
        """Yield a list that, after the block, has the server's address for each new session."""
        both = {PRODUCTION: self.production.server, STAGING: self.staging.server}
        offsets = {address: len(server.log) for address, server in both.items()}
        reached: list[str] = []
        yield reached
        for address, server in both.items():
            reached += [address] * server.log[offsets[address] :].count("connection authorized")

    def ask_libpq(self, environment: dict[str, str], parameters: dict[str, Any]) -> str | None:
        """Return the server to which PQconnectdb connects, as in psql, or None if it fails."""
        with mock.patch.dict(os.environ, environment, clear=True):
            pgconn = psycopg.pq.PGconn.connect(psycopg.conninfo.make_conninfo(**parameters).encode())
        try:
            if pgconn.status != psycopg.pq.ConnStatus.OK:
                return None
            return (pgconn.exec_(b"SHOW listen_addresses").get_value(0, 0) or b"").decode()
        finally:
            pgconn.finish()

    def plan(self, environment: dict[str, str], **options: Any) -> Result:
        """Run a task in check mode. It opens a second connection to look for the state store."""
        return self.production.reconcile(TESTER, check=True, environment=environment, **{**NO_OPTIONS, **options})

    def ask_task(self, environment: dict[str, str], **options: Any) -> str | None:
        """Return the only server to which a task connects, or None if it fails."""
        with self.watch() as reached:
            result = self.plan(environment, **options)
        if result.error_code in ("connection_failed", "authentication_failed"):
            return None
        assert not result.failed and not result.warnings, result
        # This plan does not need the state store, so it would succeed without its second connection.
        first, second = reached
        assert first == second
        return first

    def check(self, expected: str | None, service: str, variables: str = "", options: str = "") -> None:
        """Check that libpq and a task both reach the expected server."""
        environment = self.define(service, variables)
        parameters = {"service": "lab", **self.read_pairs(options)}
        assert self.ask_libpq(environment, parameters) == expected
        assert self.ask_task(environment, connect_params=parameters) == expected


@pytest.fixture(scope="module")
def certificate() -> Iterator[tuple[Path, str]]:
    with servers.create_certificate() as created:
        yield created


@pytest.fixture(scope="module")
def clusters(server: Cluster, certificate: tuple[Path, str]) -> Iterator[list[Cluster]]:
    """Start production, which has TLS, and staging."""
    with start_another_server(server.version, f"log_connections = on\n{certificate[1]}") as production:
        port = production.server.port
        staging = servers.start(server.version, f"log_connections = on\nlisten_addresses = '{STAGING}'\nport = {port}")
        staging.port = port
        cluster = Cluster(staging)
        yield [production, cluster]
        cluster.connection.close()
        staging.stop()


@pytest.fixture
def lab(clusters: list[Cluster], runner: Runner, tmp_path: Path) -> Iterator[Lab]:
    production, staging = (Database(cluster, runner) for cluster in clusters)
    for db in (production, staging):
        db.sql(f"CREATE DATABASE shop {db.cluster.template}")
    yield Lab(production, staging, tmp_path)
    production.close()
    staging.close()


@pytest.fixture
def silent(lab: Lab) -> Iterator[socket.socket]:
    """Listen on the unused address, and never answer."""
    with socket.create_server((UNUSED, lab.production.server.port)) as listener:
        listener.settimeout(60)
        yield listener


SERVICES = {
    "host": "host={staging} port={port}",
    "socket": "host={staging_socket}",
    "list": "host={unused},{staging} port={port},{port}",
    "list with one port": "host={unused},{staging}",
    "list of a socket and an address": "host={staging_socket},localhost hostaddr=,{production}",
    "only hostaddr": "hostaddr={staging}",
    "host and hostaddr": "host=staging.invalid hostaddr={staging}",
    "no host": "port={port}",
    "only ports": "port=1,{port}",
}


@pytest.mark.slow
@pytest.mark.parametrize("service", SERVICES.values(), ids=SERVICES)
def test_every_mixture_reaches_the_same_server_as_libpq(lab: Lab, service: str) -> None:
    mixtures = itertools.product(
        ("", "PGHOST={production}", "PGHOST={production_socket}", "PGHOST={unused},localhost"),
        ("", "PGHOSTADDR={production}"),
        ("", "PGPORT=1", "PGPORT=1,{port}"),
        ("", "host={production}"),
    )
    answers = set()
    for number, (*variables, options) in enumerate(mixtures):
        environment = lab.define(service, " ".join(variables))
        parameters = lab.read_pairs(options)
        host = parameters.get("host")
        if host and "PGHOSTADDR" in environment:
            assert "PGHOSTADDR" in lab.plan({**environment, "PGSERVICE": "lab"}, login_host=host).msg
            continue
        if host:
            parameters["hostaddr"] = ""  # The documented difference: login_host replaces the service's hostaddr.
        expected = lab.ask_libpq(environment, {"service": "lab", **parameters})
        answers.add(expected)
        if number % 3:
            # The option overrides the variable.
            environment["PGSERVICE"] = "undefined"
            reached = lab.ask_task(environment, login_host=host, connect_params={"service": "lab"})
        else:
            reached = lab.ask_task({**environment, "PGSERVICE": "lab"}, login_host=host)
        assert reached == expected, (variables, options)
    assert answers - {None}, "libpq never connects with this service"


def test_options_override_the_service_which_overrides_the_variables(lab: Lab) -> None:
    lab.staging.sql(f"CREATE ROLE in_service LOGIN PASSWORD 'other'; CREATE ROLE in_option LOGIN PASSWORD '{PASSWORD}'")
    service = "host={staging} port={port} dbname=postgres user=in_service password=other sslmode=disable"
    environment = lab.define(service, "PGSERVICE=lab PGHOST={production} PGPORT=1 PGSSLMODE=require")
    server = lab.plan(environment).server
    assert (server["database"], server["executor"]) == ("postgres", "in_service")
    server = lab.plan(environment, login_db="shop", login_user="in_option", login_password=PASSWORD).server
    assert (server["database"], server["executor"]) == ("shop", "in_option")


def test_login_host_replaces_the_hostaddr_of_a_service(lab: Lab) -> None:
    environment = lab.define("host=staging.invalid hostaddr={staging}", "PGSERVICE=lab")
    assert lab.ask_task(environment, login_host="localhost") == PRODUCTION
    lab.check(STAGING, "hostaddr={staging}", options="host={production_socket}")
    lab.check(STAGING, "hostaddr={production}", options="host=localhost hostaddr={staging}")


@pytest.mark.parametrize(
    ("service", "variables", "named"),
    [
        ("host={staging}", "PGHOST=production.invalid", STAGING),
        ("hostaddr={staging}", "PGHOST=production.invalid", STAGING),
        ("host=staging.invalid hostaddr={staging}", "PGHOST=production.invalid", STAGING),
        ("port={port}", "PGHOST=production.invalid PGHOSTADDR={staging}", STAGING),
        ("port={port}", "PGHOST=localhost", "localhost"),
    ],
)
def test_output_names_the_server_that_was_reached(lab: Lab, service: str, variables: str, named: str) -> None:
    result = lab.plan(lab.define(service, variables), connect_params={"service": "lab"})
    assert f"shop on {named}:{lab.staging.server.port} " in result.summary[0]


def test_required_session_attributes_come_from_the_service(lab: Lab) -> None:
    lab.production.sql("ALTER DATABASE shop SET default_transaction_read_only = on")
    service = "host={production},{staging} target_session_attrs=read-write"
    lab.check(None, "host={production} target_session_attrs=standby", "PGTARGETSESSIONATTRS=prefer-standby")
    environment = lab.define(service, "PGSERVICE=lab PGTARGETSESSIONATTRS=prefer-standby")
    assert lab.ask_libpq(environment, {}) == STAGING
    assert f"shop on {STAGING}:" in lab.plan(environment).summary[0]


def test_rejected_login_does_not_move_on_to_the_next_host(lab: Lab) -> None:
    """The next host could be a lagging standby."""
    lab.production.sql("CREATE ROLE reader LOGIN PASSWORD 'other'")
    lab.staging.sql(f"CREATE ROLE reader LOGIN CREATEROLE PASSWORD '{PASSWORD}'")
    lab.check(None, "host={production},{staging} user=reader", "PGHOST={staging}")
    lab.check(None, "host={production},{staging} user=reader target_session_attrs=read-write")
    lab.check(None, "user=reader", options="host={production},{staging} target_session_attrs=any")
    lab.check(STAGING, "host={staging},{production} user=reader", "PGHOST={production}")


@pytest.mark.parametrize("source", ["login_host", "PGHOST"])
def test_search_for_the_primary_in_the_tasks_own_hosts_continues_after_a_rejection(lab: Lab, source: str) -> None:
    """A standby that is listed first rejects the login for a new database, until it has replayed its creation."""
    lab.staging.sql("CREATE DATABASE crm")
    environment = lab.define("dbname=crm target_session_attrs=read-write", "PGSERVICE=lab")
    options: dict[str, str] = {}
    (options if source == "login_host" else environment)[source] = f"{PRODUCTION},{STAGING}"
    assert f"crm on {STAGING}:" in lab.plan(environment, **options).summary[0]


@pytest.mark.usefixtures("silent")
def test_failure_names_each_host_once(lab: Lab) -> None:
    environment = lab.define("connect_timeout=1 target_session_attrs=standby", "PGSERVICE=lab")
    result = lab.plan(environment, login_host=f"{PRODUCTION},{UNUSED},{STAGING}")
    assert result.error_code == "connection_failed"
    assert [result.msg.count(f'"{host}"') for host in (PRODUCTION, UNUSED, STAGING)] == [1, 1, 1], result.msg


@pytest.mark.usefixtures("silent")
@pytest.mark.parametrize(
    ("expected", "service", "variables"),
    [
        (STAGING, "host={unused},{staging} connect_timeout=2", "PGHOST={production} PGCONNECT_TIMEOUT=600"),
        (STAGING, "host=undefined.invalid,{unused},{staging_socket}", "PGCONNECT_TIMEOUT=2"),
        (STAGING, "hostaddr={unused},{staging} port={port},{port} connect_timeout=2", ""),
        (STAGING, "host={staging} connect_timeout=2147483647", ""),
        (None, "host={unused} connect_timeout=2", "PGHOST={production} PGCONNECT_TIMEOUT=600"),
    ],
)
def test_timeout_moves_on_to_the_next_host(lab: Lab, expected: str | None, service: str, variables: str) -> None:
    lab.check(expected, service, variables)


@pytest.mark.usefixtures("silent")
def test_timeout_moves_on_to_the_next_address_of_a_host(lab: Lab) -> None:
    """No host name has two addresses on every machine, so the test imitates one."""
    environment = lab.define("host={unused} connect_timeout=2", "PGSERVICE=lab")
    assert lab.ask_task(environment, patch=partial(patches.add_address, UNUSED, STAGING)) == STAGING


@pytest.mark.slow(ci=False)
def test_timeout_moves_on_to_another_port_of_the_same_host(lab: Lab) -> None:
    with socket.create_server((STAGING, 0)) as listener:
        ports = f"port={listener.getsockname()[1]},{{port}}"
        lab.check(STAGING, f"host={{staging}},{{staging}} {ports} connect_timeout=2")


@pytest.mark.slow(ci=False)
def test_timeout_on_the_default_port_moves_on(lab: Lab) -> None:
    with socket.create_server((f"127.0.{os.getpid() % 250 + 1}.3", 5432)) as listener:
        lab.check(STAGING, f"host={listener.getsockname()[0]},{{staging}} port=,{{port}} connect_timeout=2")


@pytest.mark.usefixtures("silent")
def test_service_has_a_default_timeout(lab: Lab) -> None:
    environment = lab.define("host={unused},{staging}", "PGSERVICE=lab")
    assert lab.ask_task(environment, patch=partial(patches.limit_connect_timeout, 2)) == STAGING


def test_service_neither_begins_transactions_itself_nor_prepares_statements(lab: Lab) -> None:
    """CREATE DATABASE needs autocommit, and psycopg would prepare a query on its sixth use."""
    environment = lab.define("host={staging}", "PGSERVICE=lab")
    lab.staging.sql("CREATE ROLE owner", "ALTER ROLE postgres SET log_statement = 'all'")
    databases = {f"new{number}": {"database_owner": "owner"} for number in range(7)}
    offset = len(lab.staging.server.log)
    try:
        result = lab.production.reconcile(TESTER, databases=databases, environment=environment, **NO_OPTIONS)
    finally:
        lab.staging.sql("ALTER ROLE postgres RESET log_statement")
    assert not result.failed, result
    log = lab.staging.server.log[offset:]
    assert "execute <unnamed>" in log and "execute _pg3_" not in log and "already a transaction" not in log


def test_pghostaddr_cannot_override_the_host(lab: Lab) -> None:
    environment = lab.define("", "PGHOSTADDR={staging}")
    refused = lab.plan(environment, login_host=PRODUCTION)
    assert refused.error_code == "manifest_invalid" and "connect_params" in refused.msg
    output = lab.directory / "output"
    result = lab.plan(environment, login_host="localhost", connect_params={"hostaddr": STAGING}, output_dir=str(output))
    assert f"shop on {STAGING}:" in result.summary[0]
    assert f"-- server: shop@{STAGING}:" in next(output.glob("*/shop.sql")).read_text(encoding="utf-8")


@pytest.mark.parametrize("variables", ["PGHOST={production}", "PGHOSTADDR={production}", "PGSERVICE=lab"])
def test_empty_host_does_not_leave_the_choice_to_another_source(lab: Lab, variables: str) -> None:
    environment = lab.define("host={production}", variables)
    with lab.watch() as reached:
        assert "login_host: is empty" in lab.plan(environment, login_host="").msg
    assert reached == []
    assert not lab.plan(
        lab.define("", "PGHOST="), login_host="", login_unix_socket=lab.staging.server.socket_directory
    ).failed


@pytest.mark.parametrize("source", ["variable", "service"])
def test_role_and_read_only_in_the_options_are_not_discarded(lab: Lab, source: str) -> None:
    lab.production.sql("CREATE ROLE dba CREATEROLE")

    def apply(setting: str, **options: Any) -> Result:
        environment = lab.define(f"options=--{setting}", "PGHOST={production} PGSERVICE=lab")
        if source == "variable":
            environment = {**lab.define("", "PGHOST={production}"), "PGOPTIONS": f"-c search_path=s -c {setting}"}
        return lab.production.reconcile(TESTER, environment=environment, **NO_OPTIONS, **options)

    assert "session_role" in apply("role=dba").msg
    assert "check mode" in apply("default_transaction_read_only=on").msg
    assert apply("default_transaction_read_only=on", check=True).changed
    assert lab.production.roles() == {"dba"}
    assert apply("role=dba", session_role="dba").changed


@pytest.mark.parametrize(
    ("name", "mode"), [("empty.pem", "prefer"), ("empty.pem", "require"), ("missing.pem", "require")]
)
def test_ca_file_without_a_certificate_fails(lab: Lab, name: str, mode: str) -> None:
    (lab.directory / "empty.pem").touch()
    environment = lab.define("", f"PGHOST={{production}} PGSSLMODE={mode} PGSSLROOTCERT={lab.directory / name}")
    assert "root certificate file" in lab.plan(environment).msg


def test_waiting_for_a_server_can_be_interrupted(lab: Lab, silent: socket.socket) -> None:
    environment = lab.define("host={unused}", "PGSERVICE=lab")
    accepted = []

    def interrupt(process: int) -> None:
        accepted.append(silent.accept()[0])
        os.kill(process, signal.SIGTERM)

    result = parse(*lab.production.run_module(TESTER, environment=environment, started=interrupt, **NO_OPTIONS))
    accepted[0].close()
    assert result.error_code == "connection_failed" and "SIGTERM" in result.msg, result


def test_certificate_is_verified_for_the_host_of_the_service(lab: Lab, certificate: tuple[Path, str]) -> None:
    tls = f"PGSSLMODE=verify-full PGSSLROOTCERT={certificate[0]}"
    lab.check(PRODUCTION, "host={production}", f"{tls} PGHOST={{staging}}")
    lab.check(None, "host=localhost", f"{tls} PGHOST={{production}}")
    lab.check(PRODUCTION, "hostaddr={production}", f"{tls} PGHOST={{production}}")
    lab.check(None, "hostaddr={production}", f"{tls} PGHOST=localhost")


@pytest.mark.parametrize(("host", "expected"), [(STAGING, STAGING), (PRODUCTION, None)])
def test_password_file_is_searched_for_the_host_of_the_service(lab: Lab, host: str, expected: str | None) -> None:
    passwords = lab.directory / "passwords"
    passwords.write_text(f"{host}:*:*:*:{PASSWORD}\n", encoding="utf-8")
    passwords.chmod(0o600)
    lab.check(expected, "host={staging}", f"PGHOST={{production}} PGPASSWORD= PGPASSFILE={passwords}")


def test_failure_has_the_hint_for_its_cause(lab: Lab) -> None:
    lab.production.sql(f"CREATE ROLE reader LOGIN PASSWORD '{PASSWORD}'; REVOKE CONNECT ON DATABASE shop FROM PUBLIC")
    result = lab.plan(lab.define("host={production} user=reader", "PGSERVICE=lab"))
    assert result.error_code == "authentication_failed"
    assert 'GRANT CONNECT ON DATABASE "shop" TO "reader"' in result.suggested_sql
    for service, clue in (("host={unused}", UNUSED), ("host={staging} connect_timeout=soon", "connect_timeout")):
        result = lab.plan(lab.define(service, "PGSERVICE=lab"))
        assert result.error_code == "connection_failed" and clue in result.msg, result


def test_missing_database_is_looked_up_on_the_server_of_the_service(lab: Lab) -> None:
    lab.production.sql("CREATE DATABASE crm")
    result = lab.plan(lab.define("host={staging} dbname=crm", "PGSERVICE=lab PGHOST={production}"))
    assert result.missing_databases == ["crm"], result


@pytest.mark.parametrize("attribute", ["SUPERUSER", "CREATEROLE"])
def test_every_connection_of_every_module_uses_the_service(lab: Lab, attribute: str) -> None:
    """Threads plan the databases, and a retirement connects to each one in which the role owns something."""
    for db in (lab.production, lab.staging):
        db.sql(f"CREATE DATABASE crm {db.cluster.template}", "CREATE ROLE leaver; CREATE ROLE ann LOGIN")
        db.sql(f"CREATE ROLE adm LOGIN {attribute} PASSWORD '{PASSWORD}'; GRANT CREATE ON DATABASE postgres TO adm")
        db.sql("GRANT leaver, pg_signal_backend, pg_read_all_stats TO adm WITH ADMIN OPTION")
        db.connect(dbname="crm").execute("CREATE TABLE notes (); ALTER TABLE notes OWNER TO leaver")
    environment = lab.define("host={staging} user=adm", "PGHOST={production}")
    options = {**NO_OPTIONS, "connect_params": {"service": "lab"}, "environment": environment}
    databases: dict[str, Any] = {"shop": {}, "crm": {}}
    manifest = {"roles": [{"name": "oncall", "temporary_access": {"eligible": "ann", "max_duration": "1h"}}]}
    retirements = [{"role": "leaver", "drop_owned": True}]
    request = {"group": "oncall", "member": "ann", "duration": "1h", "reason": "test"}

    db = lab.production
    with lab.watch() as reached:
        planned = db.reconcile({**manifest, "retirements": retirements}, databases=databases, check=True, **options)
        approval = {"approve": planned.plan_digest, "databases": databases}
        results = [
            db.reconcile({**manifest, "retirements": retirements}, **approval, **options),
            db.temporary_access(manifest, databases=databases, **request, **options),
            db.access_info(databases=databases, **options),
            db.run_export(databases=list(databases), **options),
        ]
    assert not [result for result in results if result.failed]
    assert set(reached) == {STAGING}
    assert lab.staging.roles() == {"adm", "ann", "oncall"} and "ann" in lab.staging.members("oncall")
    assert lab.production.roles() == {"adm", "ann", "leaver"}


def test_service_does_not_carry_over_to_a_later_task_in_the_same_process(lab: Lab) -> None:
    db = lab.production
    earlier = db.build_arguments({"roles": [{"name": "earlier"}]}, connect_params={"service": "lab"}, **NO_OPTIONS)
    patch = partial(patches.run_earlier_task, MODULE, earlier["ANSIBLE_MODULE_ARGS"])
    environment = lab.define("host={staging}", "PGHOST={production}")
    db.reconcile({"roles": [{"name": "later"}]}, environment=environment, patch=patch, **NO_OPTIONS)
    assert (lab.staging.roles(), lab.production.roles()) == ({"earlier"}, {"later"})


def test_bundled_playbook_uses_the_service(lab: Lab) -> None:
    lab.production.sql("CREATE ROLE tester")
    (lab.directory / "access.yml").write_text("roles: [{name: tester}]", encoding="utf-8")
    environment = lab.define("host={staging}", "PGSERVICE=lab PGHOST={production}")
    words = ("pg_access.reconcile.check_drift", "-e", "manifest=access.yml")
    with lab.watch() as reached:
        played = play(lab.production, lab.directory, *words, **environment)
    assert played.status != 0 and "tester" in played.output, played.output
    assert set(reached) == {STAGING}
