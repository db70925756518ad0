# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Distinguish verifiers from cleartext passwords, and let the server hash passwords on request."""

from __future__ import annotations

import base64
import os
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support import servers
from tests.support.harness import UNCONNECTED, Cluster, Database, Runner, start_another_server
from tests.support.passwords import (
    AdminLogin,
    K,
    R,
    declare_password,
    find_password_statements,
    make_md5_verifier,
    make_scram_verifier,
)
from tests.support.servers import PASSWORD

PASSWORDS_R = {"roles": [{"name": "r", "login": True}]}

GOOD = make_scram_verifier("s3cret")

PARTS = GOOD.split("$")

B64_31, B64_33 = (base64.b64encode(b"x" * length).decode() for length in (31, 33))

LOOK_ALIKES = {
    "md5 in capitals": "MD5" + "a" * 32,
    "md5 in mixed case": "Md5" + "0" * 32,
    "md5 with capital digits": "md5" + "A" * 32,
    "md5 with mixed digits": "md5" + "aB" * 16,
    "md5 after a space": " " + make_md5_verifier("s3cret", "r"),
    "md5 before a newline": make_md5_verifier("s3cret", "r") + "\n",
    "prefix only": "SCRAM-SHA-256$",
    "prefix and a word": "SCRAM-SHA-256$secret",
    "prefix in small letters": "scram-sha-256" + GOOD[len("SCRAM-SHA-256") :],
    "prefix in mixed letters": "Scram-Sha-256$x",
    "after a space": " " + GOOD,
    "before a newline": GOOD + "\n",
    "before a tab": GOOD + "\t",
    "no stored key": GOOD.rpartition(":")[0],
    "no padding": GOOD.rstrip("="),
    "urlsafe base64": GOOD.rpartition("$")[0] + "$" + ("-" * 43) + "=:" + GOOD.rpartition(":")[2],
    "not base64 at all": f"SCRAM-SHA-256$4096:{'!' * 24}${PARTS[2]}",
    "a short stored key": f"SCRAM-SHA-256$4096:{PARTS[1].split(':')[1]}${B64_31}:{PARTS[2].split(':')[1]}",
    "a long server key": f"SCRAM-SHA-256$4096:{PARTS[1].split(':')[1]}${PARTS[2].split(':')[0]}:{B64_33}",
    "no iterations": GOOD.replace("4096", ""),
    "words for iterations": GOOD.replace("4096", "many"),
    "one part too many": GOOD + ":" + B64_31,
    "one dollar too many": GOOD + "$x",
    "too long": make_scram_verifier("s3cret", salt=b"s" * 330),
    "0 iterations": make_scram_verifier("s3cret", 0),
    "negative iterations": GOOD.replace("4096", "-1"),
    "10000001 iterations": make_scram_verifier("s3cret", 10000001),
}


@UNCONNECTED
@pytest.mark.slow
@pytest.mark.parametrize("name", LOOK_ALIKES)
def test_invalid_verifier_is_refused(db: Database, name: str) -> None:
    """PostgreSQL would treat it as a cleartext password, and the role could not log in."""
    value = LOOK_ALIKES[name]
    for more in ({}, {"password_encryption": "server"}):
        result = db.rejects(declare_password(value, **more), "passwords.r", **K)
        assert value.strip() not in str(result)
    db.rejects(PASSWORDS_R, "passwords", "r", passwords={"r": value}, **K)


@pytest.mark.slow
@pytest.mark.parametrize(
    "value", ["md5" + "a" * 31, "md5" + "a" * 33, "md5" + "g" * 32, "SCRAM-SHA-256", "SCRAM-SHA-1$4096:x", "md5", "xmd5" + "a" * 32]
)  # fmt: skip
def test_string_that_is_not_a_verifier_is_a_password(db: Database, value: str) -> None:
    db.converge(declare_password(value), **K)
    assert db.logs_in("r", value)


@pytest.mark.slow
@pytest.mark.versions(min=18)  # takes seconds and does not depend on the server
@pytest.mark.parametrize("iterations", [1, 4096, pytest.param(10000000, marks=pytest.mark.slow(ci=False))])
def test_valid_iteration_counts_are_accepted(db: Database, iterations: int) -> None:
    verifier = make_scram_verifier("s3cret", iterations)
    # Both the module and the server hash the empty password with this many iterations.
    db.converge(declare_password(verifier), timeout=300, **K)
    assert db.verifier("r") == verifier


@pytest.mark.smoke
def test_verifier_of_512_bytes_is_accepted(db: Database) -> None:
    salts = (make_scram_verifier("s3cret", salt=b"s" * length) for length in range(250, 330))
    longest = max((verifier for verifier in salts if len(verifier) <= 512), key=len)
    assert len(longest) > 508
    db.converge(declare_password(longest), **K)
    assert db.verifier("r") == longest
    assert db.logs_in("r", "s3cret")


@pytest.mark.smoke
@UNCONNECTED
@pytest.mark.parametrize("field", ["password_encryption: md5", "password_encryption: plain"])
def test_invalid_encryption_is_refused(db: Database, field: str) -> None:
    db.rejects(f"roles: [{{name: r, password: s3cret, {field}}}]", f"roles[0].{field.split(':')[0]}", **K)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["md5", "scram-sha-256"])
def test_server_hashes_with_its_own_setting(db: Database, admin_login: AdminLogin, setting: str) -> None:
    options = {**admin_login(), **K, "environment": {"PGOPTIONS": f"-c password_encryption={setting}"}}
    manifest = declare_password("s3cret", password_encryption="server")
    result = db.converge(manifest, **options)
    assert result.sql.count("ALTER ROLE \"r\" PASSWORD '********'") == 1
    assert str(db.verifier("r")).startswith("md5" if setting == "md5" else "SCRAM-SHA-256$")
    assert db.logs_in("r", "s3cret", md5=True)
    assert db.logs_in("r", "s3cret") is (setting != "md5")
    assert (
        len(find_password_statements(db.converge(declare_password("new", password_encryption="server"), **options)))
        == 1
    )
    assert db.logs_in("r", "new", md5=True)


@pytest.mark.parametrize("setting", ["md5", "scram-sha-256"])
def test_password_hashed_by_the_server_is_not_drift(db: Database, setting: str) -> None:
    options = {**K, "environment": {"PGOPTIONS": f"-c password_encryption={setting}"}}
    manifest = declare_password("s3cret", password_encryption="server")
    db.converge(manifest, update_password="on_drift", **options)
    db.sql("ALTER ROLE r PASSWORD 'other'")
    assert len(find_password_statements(db.converge(manifest, update_password="on_drift", **options))) == 1
    assert db.logs_in("r", "s3cret", md5=True)


@pytest.mark.versions(min=16)
def test_server_hashes_with_its_own_iterations(db: Database) -> None:
    manifest = declare_password("s3cret", password_encryption="server")
    db.converge(manifest, environment={"PGOPTIONS": "-c scram_iterations=999"}, **K)
    assert str(db.verifier("r")).startswith("SCRAM-SHA-256$999:")
    assert db.logs_in("r", "s3cret")


def test_changed_encryption_sends_the_password(db: Database) -> None:
    options = {**K, "update_password": "on_change"}
    db.converge(R, **options)
    result = db.converge(declare_password("s3cret", password_encryption="server"), **options)
    assert len(find_password_statements(result)) == 1


def test_server_policy_can_check_the_clear_text(db: Database) -> None:
    db.sql(f"ALTER DATABASE {db.name} SET session_preload_libraries = 'passwordcheck'")
    manifest = "roles: [{name: r, password: ab1, password_encryption: server}]"
    result = db.fails(manifest, "server_error", check_too=False, **K)
    assert "too short" in result.text
    assert "ab1" not in str(result)
    # A password that the module hashes is accepted.
    db.converge("roles: [{name: r, password: ab1}]", **K)
    db.converge("roles: [{name: r, password: l0ng and subtle!, password_encryption: server}]", **K)


def test_clear_text_is_allowed_over_loopback(db: Database) -> None:
    db.converge(
        declare_password("s3cret", password_encryption="server"),
        login_unix_socket=None, login_host="127.0.0.1", login_password=PASSWORD, **K,
    )  # fmt: skip
    assert db.logs_in("r", "s3cret")


def _find_network_address() -> str | None:
    """Return an address of this machine other than loopback, or None."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            # This sends nothing. It only selects an address.
            probe.connect(("192.0.2.254", 9))
            address = str(probe.getsockname()[0])
        except OSError:
            return None
    return None if address.startswith("127.") else address


@pytest.fixture(scope="module")
def networked(
    server: Cluster, runner: Runner, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[Database, str]]:
    """Create a database on a server that also accepts network connections, with and without TLS."""
    address = _find_network_address()
    if address is None:
        pytest.skip("this machine has only a loopback address")
    directory = tmp_path_factory.mktemp("tls")
    subprocess.run(
        [servers.find_openssl(), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "3650", "-subj", "/CN=localhost",
         "-keyout", "server.key", "-out", "server.crt"],
        check=True, cwd=directory, capture_output=True,
    )  # fmt: skip
    user = servers._find_server_user()
    key_directory = Path(os.path.realpath("/tmp")) / f"pgar-tls-{os.getpid()}-{server.version}"
    key_directory.mkdir(mode=0o755)
    for name in ("server.key", "server.crt"):
        (key_directory / name).write_bytes((directory / name).read_bytes())
        (key_directory / name).chmod(0o600)
        if user:
            os.chown(key_directory / name, user.pw_uid, user.pw_gid)
    settings = (
        f"listen_addresses = '127.0.0.1,{address}'\nssl = on\nssl_cert_file = '{key_directory}/server.crt'\n"
        f"ssl_key_file = '{key_directory}/server.key'\n"
    )
    with start_another_server(server.version, settings, f"host all all {address}/32 scram-sha-256\n") as cluster:
        database = Database(cluster, runner)
        yield database, address
        database.close()
    for name in ("server.key", "server.crt"):
        (key_directory / name).unlink()
    key_directory.rmdir()


def test_clear_text_is_refused_over_an_insecure_network(networked: tuple[Database, str]) -> None:
    db, address = networked
    manifest = declare_password("un-guess-able", password_encryption="server")
    remote = {"login_unix_socket": None, "login_host": address, "login_password": PASSWORD, "ssl_mode": "disable", **K}
    before = db.snapshot()
    for check in (True, False):
        result = db.reconcile(manifest, check=check, **remote)
        assert result.failed
        assert result.error_code not in ("internal_error", "server_error"), result
        assert "allow_cleartext" in result.text
        assert "un-guess-able" not in str(result)
        assert db.snapshot() == before
    # Verifiers are always allowed.
    db.converge({"roles": [{"name": "hashed", "password": "s3cret"}]}, **remote)
    assert db.logs_in("hashed", "s3cret")
    # Without certificate verification, a man in the middle could read the password.
    db.fails(manifest, "manifest_invalid", "verify-full", **{**remote, "ssl_mode": "require"})
    db.converge(manifest, **{**remote, "ssl_mode": "verify-ca", "ca_cert": db.value("SHOW ssl_cert_file")})
    assert db.logs_in("r", "un-guess-able")
    db.converge(declare_password("n3w one", password_encryption="server"), allow_cleartext=True, **remote)
    assert db.logs_in("r", "n3w one")


@pytest.mark.parametrize("source", ["option", "variable", "service"])
def test_tcp_connection_is_not_private_because_its_host_is_a_socket(
    networked: tuple[Database, str], tmp_path: Path, source: str
) -> None:
    db, address = networked
    (tmp_path / "services").write_text(f"[remote]\nhostaddr={address}\n", encoding="utf-8")
    sources: dict[str, dict[str, Any]] = {
        "option": {"connect_params": {"hostaddr": address}},
        "variable": {
            "environment": {"PGHOSTADDR": address, "PGHOST": str(db.server.directory)},
            "login_unix_socket": None,
        },
        "service": {"environment": {"PGSERVICE": "remote", "PGSERVICEFILE": str(tmp_path / "services")}},
    }
    options = {"login_password": PASSWORD, "ssl_mode": "disable", **K, **sources[source]}
    db.fails(
        declare_password("un-guess-able", password_encryption="server"),
        "manifest_invalid",
        "allow_cleartext",
        **options,
    )
    assert f" on {address}:" in db.reconcile({"roles": [{"name": "app"}]}, check=True, **options).summary[0]


@pytest.mark.slow
@pytest.mark.parametrize("how", ["on_change", "on_drift"])
@pytest.mark.parametrize("encryption", ["scram-sha-256", "server"])
def test_scram_verifier_is_stored_unchanged(db: Database, admin_login: AdminLogin, how: str, encryption: str) -> None:
    verifier = make_scram_verifier("s3cret", 4096)
    manifest, options = declare_password(verifier, password_encryption=encryption), admin_login()
    result = db.converge(manifest, update_password=how, **options, **K)
    assert len(find_password_statements(result)) == 1
    assert db.verifier("r") == verifier
    assert db.logs_in("r", "s3cret")
    assert not db.logs_in("r", verifier)


def test_md5_verifier_is_stored_unchanged(db: Database) -> None:
    """PostgreSQL accepts it. Version 18 warns about it."""
    verifier = make_md5_verifier("s3cret", "r")
    db.converge(declare_password(verifier), **K)
    assert db.verifier("r") == verifier
    assert db.logs_in("r", "s3cret", md5=True)
    assert not db.logs_in("r", "s3cret")
