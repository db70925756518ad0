# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that the environment injected from the credential is sufficient to connect.

The module runs with exactly the environment that AWX would build, against a real server.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support import servers
from tests.support.awx import injection
from tests.support.awx.playbooks import Playbooks
from tests.support.harness import Result, Runner, module_environment, parse

KEY = "0123456789abcdef-fingerprint"
#: Contains characters that are special in shells, templates and environment files.
PASSWORD = ' an admin\'s "password": {{ not }} {% a %} {# template #}, $HOME ${PGHOST} `id` \\n \\ #1=2;\u00e9\u6f22\t '


@pytest.fixture(scope="module")
def credential_type(playbooks: Playbooks) -> dict[str, Any]:
    """Return the role's credential type."""
    made: dict[str, Any] = playbooks.objects(
        {
            "awx_job_template_name": "PostgreSQL access",
            "awx_job_template_project": {"name": "Access"},
            "awx_job_template_api_credential": "AWX",
        }
    )["credential_type"]
    return made


@dataclass(frozen=True)
class TlsServer:
    """A TLS-enabled server with an admin login that uses a password."""

    server: servers.Server
    certificate: str
    #: A directory that links to the server's socket under the default port.
    standard_port: Path


@pytest.fixture(scope="module")
def tls() -> Iterator[TlsServer]:
    with servers.create_certificate() as (certificate_file, settings):
        server = servers.start(servers.DEFAULT, settings)
        with psycopg.connect(
            host=server.socket_directory, port=server.port, user="postgres", dbname="postgres", autocommit=True
        ) as connection:
            connection.execute(psycopg.sql.SQL("CREATE ROLE access_admin SUPERUSER LOGIN PASSWORD {}").format(PASSWORD))
            connection.execute("CREATE DATABASE shop")
        standard = certificate_file.parent / "socket"
        standard.mkdir()
        (standard / ".s.PGSQL.5432").symlink_to(Path(server.socket_directory) / f".s.PGSQL.{server.port}")
        yield TlsServer(server, certificate_file.read_text(), standard)
        server.stop()


def certificate(directory: Path, subject: str) -> tuple[str, str]:
    """Return a self-signed certificate and its key."""
    subprocess.run(
        [servers.find_openssl(), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", subject,
         "-keyout", "k", "-out", "c"],
        check=True, cwd=directory, capture_output=True,
    )  # fmt: skip
    return (directory / "c").read_text(), (directory / "k").read_text()


def run(environment: dict[str, str], **options: Any) -> Result:
    """Run the module with no libpq variables other than these."""
    arguments = {"_ansible_check_mode": False, "_ansible_diff": False, **options}
    process = Runner.start_process(
        {"ANSIBLE_MODULE_ARGS": arguments}, module_environment(**environment), "pg_role_reconcile"
    )
    stdout, stderr = process.communicate(timeout=60)
    return parse(stdout, stderr, process.returncode)


def all_inputs(tls: TlsServer) -> dict[str, str]:
    return {
        "host": "127.0.0.1",
        "port": str(tls.server.port),
        "database": "shop",
        "username": "access_admin",
        "password": PASSWORD,
        "sslmode": "verify-full",
        "ca": tls.certificate,
        "certificate": "",
        "private_key": "",
        "fingerprint_key": KEY,
    }


def test_module_connects_with_all_fields(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    inputs = all_inputs(tls)
    assert set(inputs) == {field["id"] for field in credential_type["inputs"]["fields"]}
    environment = injection.inject(credential_type, inputs, tmp_path)
    certificate = environment.pop("PGSSLROOTCERT")
    assert Path(certificate).read_text() == tls.certificate
    assert environment == {
        "PGHOST": "127.0.0.1",
        "PGPORT": str(tls.server.port),
        "PGDATABASE": "shop",
        "PGUSER": "access_admin",
        "PGPASSWORD": PASSWORD,
        "PGSSLMODE": "verify-full",
        "PGSSLCERT": "",
        "PGSSLKEY": "",
        "PG_ROLE_RECONCILE_FINGERPRINT_KEY": KEY,
    }
    environment["PGSSLROOTCERT"] = certificate
    task: dict[str, Any] = {
        "manifest": {"roles": [{"name": "awx_app", "login": True}]},
        "passwords": {"awx_app": "the app's"},
        "update_password": "on_change",
    }
    first, second = run(environment, **task), run(environment, **task)
    assert not first.failed, first
    assert first.changed
    assert first.server["database"] == "shop"
    assert first.server["executor"] == "access_admin"
    # The key is needed to detect that the password is unchanged.
    assert not second.failed and not second.changed, second
    other = run({**environment, "PG_ROLE_RECONCILE_FINGERPRINT_KEY": KEY[::-1]}, **task)
    assert other.failed or other.changed


def test_certificate_bundle_is_read_unchanged(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    """A pasted bundle may have comments, CRLF line endings, other CAs and no final newline."""
    another, _key = certificate(tmp_path, "/CN=another")
    bundle = f"# Authorities\n{another}\n{tls.certificate}".replace("\n", "\r\n").rstrip()
    environment = injection.inject(credential_type, {**all_inputs(tls), "ca": bundle}, tmp_path)
    assert Path(environment["PGSSLROOTCERT"]).read_bytes() == bundle.encode()
    first, second = (run(environment, manifest={"roles": [{"name": "awx_bundle"}]}) for _attempt in range(2))
    assert not first.failed and first.changed, first
    assert not second.failed and not second.changed, second


def test_login_by_certificate(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    """The certificate and private key are injected as files that only the job can read."""
    text, key = certificate(tmp_path, "/CN=access_admin")
    directory = tls.standard_port.parent
    (directory / "clients.crt").write_text(text)
    (directory / "hba.conf").write_text("local all all trust\nhostssl all access_admin 127.0.0.1/32 cert\n")
    servers.hand_over(directory / "clients.crt", directory / "hba.conf")
    server = servers.start(
        servers.DEFAULT,
        f"ssl = on\nssl_cert_file = '{directory}/server.crt'\nssl_key_file = '{directory}/server.key'\n"
        f"ssl_ca_file = '{directory}/clients.crt'\nhba_file = '{directory}/hba.conf'\n",
    )
    try:
        login = {"host": server.socket_directory, "port": str(server.port), "user": "postgres", "dbname": "postgres"}
        with psycopg.connect(**login, autocommit=True) as connection:
            connection.execute("CREATE ROLE access_admin SUPERUSER LOGIN")
        inputs = {**all_inputs(tls), "port": str(server.port), "database": "postgres", "password": ""}
        environment = injection.inject(credential_type, inputs, tmp_path)
        refused = run({**environment, "HOME": str(tmp_path)}, manifest={"roles": [{"name": "r"}]})
        assert refused.failed and "certificate" in refused.text, refused
        # Pasted without the final newline.
        files = {"certificate": text.strip(), "private_key": key.strip()}
        environment = injection.inject(credential_type, {**inputs, **files}, tmp_path)
        assert Path(environment["PGSSLKEY"]).stat().st_mode & 0o777 == 0o600
        results = [
            run({**environment, "HOME": str(tmp_path)}, manifest={"roles": [{"name": "r"}]}) for _attempt in range(2)
        ]
        assert [attempt.failed for attempt in results] == [False, False], results
        assert [attempt.changed for attempt in results] == [True, False]
    finally:
        server.stop()


def test_the_required_fields_are_enough(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    inputs = {"host": str(tls.standard_port), "username": "access_admin"}
    assert set(inputs) == set(credential_type["inputs"]["required"])
    environment = injection.inject(credential_type, inputs, tmp_path)
    assert environment == {
        "PGHOST": str(tls.standard_port),
        "PGPORT": "5432",
        "PGDATABASE": "",
        "PGUSER": "access_admin",
        "PGPASSWORD": "",
        "PGSSLMODE": "verify-full",
        "PGSSLROOTCERT": "",
        "PGSSLCERT": "",
        "PGSSLKEY": "",
        "PG_ROLE_RECONCILE_FINGERPRINT_KEY": "",
    }
    manifest = {"roles": [{"name": "awx_reader"}]}
    first, second = (run(environment, login_db="shop", manifest=manifest) for _attempt in range(2))
    assert not first.failed, first
    assert first.changed and first.server["executor"] == "access_admin"
    assert not second.failed and not second.changed, second


def test_empty_fields_equal_omitted_fields(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    inputs = {field["id"]: "" for field in credential_type["inputs"]["fields"]}
    given = {"host": str(tls.standard_port), "username": "access_admin"}
    with_empty = injection.inject(credential_type, {**inputs, **given}, tmp_path)
    assert with_empty == injection.inject(credential_type, given, tmp_path)
    # A multiline field that contains only a newline.
    assert with_empty == injection.inject(credential_type, {**given, "ca": " \n\n"}, tmp_path)
    assert injection.inject(credential_type, {**given, "ca": "system\n"}, tmp_path)["PGSSLROOTCERT"] == "system"


def test_run_without_a_database_fails(credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path) -> None:
    environment = injection.inject(
        credential_type, {"host": str(tls.standard_port), "username": "access_admin"}, tmp_path
    )
    result = run(environment, manifest={"roles": [{"name": "nobody_asked"}]})
    assert result.failed
    assert "login_db" in result.text


@pytest.mark.parametrize("ca", ["", "another", "system"])
def test_server_certificate_is_verified(
    credential_type: dict[str, Any], tls: TlsServer, tmp_path: Path, ca: str
) -> None:
    text = certificate(tmp_path, "/CN=x")[0] if ca == "another" else ca
    environment = injection.inject(credential_type, {**all_inputs(tls), "ca": text}, tmp_path)
    result = run({**environment, "HOME": str(tmp_path)}, manifest={"roles": [{"name": "awx_reader"}]})
    assert result.error_code == "connection_failed", result
    assert "certificate" in result.text
    if ca == "system":
        assert environment["PGSSLROOTCERT"] == "system"


def test_default_mode_requires_tls(credential_type: dict[str, Any], tmp_path: Path) -> None:
    server = servers.start(servers.DEFAULT)
    inputs = {"host": "127.0.0.1", "port": str(server.port), "username": "postgres", "password": servers.PASSWORD}
    try:
        environment = injection.inject(credential_type, {**inputs, "sslmode": ""}, tmp_path)
        result = run({**environment, "HOME": str(tmp_path)}, login_db="postgres", manifest={"roles": [{"name": "r"}]})
        assert result.error_code == "connection_failed", result
        # Confirm that the TLS mode caused the failure.
        environment = injection.inject(credential_type, {**inputs, "sslmode": "disable"}, tmp_path)
        result = run(environment, login_db="postgres", manifest={"roles": [{"name": "r"}]})
        assert not result.failed and result.changed, result
    finally:
        server.stop()


def test_multiline_value_is_truncated(credential_type: dict[str, Any], tmp_path: Path) -> None:
    """This is why the role rejects line breaks in a password."""
    environment = injection.inject(
        credential_type, {"host": "h", "username": "u", "password": "one\nPGHOST=elsewhere"}, tmp_path
    )
    assert (environment["PGPASSWORD"], environment["PGHOST"]) == ("one", "elsewhere")


def test_credential_injects_only_the_environment(credential_type: dict[str, Any], tmp_path: Path) -> None:
    inputs = {field["id"]: "x" for field in credential_type["inputs"]["fields"]}
    environment = injection.inject(credential_type, {**inputs, "sslmode": "require"}, tmp_path)
    assert set(environment) == set(credential_type["injectors"]["env"])
    assert json.dumps(environment).isascii()
