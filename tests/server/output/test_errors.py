# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that every failure has an `error_code` and an actionable hint, and applies nothing."""

from __future__ import annotations

import re
import socket
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import UNCONNECTED, Database, list_suggested, paste
from tests.support.harness.runners import module_environment
from tests.support.old_server import OldServer
from tests.support.output_files import OutputFiles
from tests.support.servers import PASSWORD

R = "roles: [{name: r}]"


def connect_over_tcp(db: Database, **options: object) -> dict[str, object]:
    """Return options to connect over TCP, where the server requires SCRAM passwords."""
    return {"login_unix_socket": None, "login_host": "127.0.0.1", "login_password": PASSWORD, **options}


@pytest.mark.parametrize("check", [True, False])
def test_wrong_socket_directory_fails_with_a_hint(db: Database, check: bool) -> None:
    result = db.reconcile(R, check=check, login_unix_socket="/nonexistent")
    assert result.error_code == "connection_failed"
    assert "login_host" in result.msg or "login_unix_socket" in result.msg


def test_wrong_port_fails(db: Database) -> None:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    db.fails(R, "connection_failed", str(port), **connect_over_tcp(db, login_port=port))


def test_unknown_host_fails(db: Database) -> None:
    db.fails(R, "connection_failed", **connect_over_tcp(db, login_host="no-such-host.invalid"))


#: Options, and the end of the message about the cause.
CAUSES: dict[str, tuple[dict[str, object], str]] = {
    "refused": (
        {"login_port": 1},
        "Connection refused. Is the server running on that host and accepting TCP/IP connections? Check login_host "
        "and login_port.",
    ),
    "host": (
        {"login_host": "no-such-host.invalid"},
        ". Make sure that the host where the module runs can resolve login_host.",
    ),
    "socket": (
        {"login_host": None, "login_unix_socket": "/nonexistent"},
        "No such file or directory. Is the server running locally and accepting connections on that socket? "
        "Check login_unix_socket and login_port, or set login_host to connect to a remote server.",
    ),
    "no password": (
        {"login_password": None},
        "no password supplied. Set login_password.",
    ),
    "wrong password": (
        {"login_password": "wrong-s3cret"},
        'password authentication failed for user "postgres". Check login_user and login_password, and make sure that the '
        "password has not expired (VALID UNTIL).",
    ),
    "no TLS": (
        {"ssl_mode": "require"},
        "server does not support SSL, but SSL was required. Enable TLS on the server (ssl = on). Use ssl_mode: disable "
        "only on a network that you trust.",
    ),
    "TLS mode": ({"connect_params": {"sslmode": "none"}}, ". Check ssl_mode."),
    "port": (
        {"connect_params": {"port": "abc"}},
        ". Set login_port to a number from 1 to 65535.",
    ),
    "service": (
        {"connect_params": {"service": "nowhere"}},
        ". Check PGSERVICE or connect_params.service, and the service file (PGSERVICEFILE) where the module runs.",
    ),
    "database": (
        {"login_db": "nowhere"},
        '"nowhere" does not exist. Check login_db.',
    ),
}


@pytest.mark.parametrize("cause", CAUSES)
def test_hint_matches_the_cause(db: Database, cause: str) -> None:
    options, end = CAUSES[cause]
    password = cause in ("no password", "wrong password")
    result = db.reconcile(R, **connect_over_tcp(db, **options))
    assert result.error_code == ("authentication_failed" if password else "connection_failed"), result
    assert result.msg.startswith("could not connect: "), result.msg
    hint = result.problems[0]["hint"]
    assert result.msg.endswith(f"Hint: {hint}"), result.msg
    assert result.msg.count(hint) == 1
    assert re.sub(r"\s+Hint: ", " ", result.msg).endswith(end), result.msg
    assert "  " not in result.msg and "?." not in result.msg and ".." not in result.msg


def test_login_over_tcp_works(db: Database) -> None:
    assert db.converge(R, **connect_over_tcp(db)).changed


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize("password", ["wrong-s3cret", None])
def test_wrong_login_password_is_reported_but_not_shown(db: Database, check: bool, password: str | None) -> None:
    result = db.reconcile(R, check=check, **connect_over_tcp(db, login_password=password))
    assert result.error_code == "authentication_failed"
    assert "login_password" in result.msg or "login_user" in result.msg
    assert "wrong-s3cret" not in str(result)


def test_unknown_user_fails(db: Database) -> None:
    result = db.fails(R, "authentication_failed", "nobody_here", **connect_over_tcp(db, login_user="nobody_here"))
    assert "login_user" in result.msg or "login_password" in result.msg


def test_user_without_login_fails(db: Database) -> None:
    db.sql("CREATE ROLE nologin")
    db.fails(R, ("authentication_failed", "connection_failed"), "nologin", login_user="nologin")


def test_unknown_database_fails_an_apply(db: Database) -> None:
    db.fails(R, "connection_failed", "nowhere", login_db="nowhere", check_too=False)


def test_missing_database_name_is_reported(db: Database) -> None:
    db.fails(R, ("manifest_invalid", "connection_failed"), "login_db", login_db=None)


@pytest.mark.parametrize(
    "options",
    [{"connect_params": {"dbname": "DATABASE"}}, {"environment": {"PGDATABASE": "DATABASE"}}],
    ids=["connect_params", "environment"],
)
def test_database_can_come_from_other_options(db: Database, options: dict[str, dict[str, str]]) -> None:
    completed = {key: dict.fromkeys(value, db.name) for key, value in options.items()}
    result = db.reconcile(R, login_db=None, **completed)  # type: ignore[arg-type]
    assert not result.failed, result
    assert result.server["database"] == db.name


def test_libpq_environment_is_used(db: Database) -> None:
    environment = {
        "PGHOST": db.server.socket_directory,
        "PGPORT": str(db.server.port),
        "PGUSER": "postgres",
        "PGDATABASE": db.name,
        # Empty values are ignored.
        "PGSSLMODE": "",
        "PGSSLROOTCERT": "",
        "PGPASSWORD": "",
        "PGSERVICE": "",
    }
    result = db.reconcile(
        R, environment=environment, login_unix_socket=None, login_port=None, login_user=None, login_db=None
    )
    assert not result.failed, result
    assert result.server["database"] == db.name


def test_only_harmless_connection_options_may_be_empty(db: Database) -> None:
    result = db.reconcile(R, login_host="", login_password="", ssl_cert="")
    assert not result.failed, result
    for name in ("ssl_mode", "session_role", "ca_cert"):
        db.fails(R, "manifest_invalid", f"{name}: must not be empty", **{name: ""})


@pytest.mark.parametrize("name", ["password", "passfile", "sslpassword"])
def test_secrets_are_refused_in_connect_params(db: Database, name: str) -> None:
    result = db.fails(R, "manifest_invalid", "login_password", connect_params={name: "s3cret-value"})
    assert "s3cret-value" not in str(result)


SECRET = "Zq7-gamma-secret"


@UNCONNECTED
@pytest.mark.parametrize(
    "text",
    [
        f"postgresql://postgres:{SECRET}@db.example.test/d",
        # A message would shorten this one in the middle of the password, which masking would then miss.
        f"postgresql+psycopg://postgres:{SECRET * 10}@db.example.test/d",
        f"host=db.example.test password={SECRET}",
        f"Host=db.example.test;Password={SECRET}",
        # Azure's user names have this form, in which masking does not find the password.
        f"postgresql://admin@server:{SECRET}@db.example.test/d",
        f"postgresql+psycopg2://admin@server:{SECRET}@db.example.test/d",
        f"jdbc:postgresql://admin@server:{SECRET}@db.example.test/d",
        "postgresql://db.example.test/d",
        f"PGPASSWORD={SECRET} psql -h db.example.test d",
    ],
    ids=[
        *("URI", "long URI with a driver", "keywords", "Npgsql", "URI with two at signs"),
        *("driver and two at signs", "JDBC", "URI without a password", "command"),
    ],
)
@pytest.mark.parametrize(
    "path",
    [
        *("login_db", "login_host", "login_unix_socket", "login_user", "state_db"),
        *("connect_params.dbname", "connect_params.host"),
    ],
)
def test_connection_string_is_refused_without_being_shown(db: Database, path: str, text: str) -> None:
    option, _dot, parameter = path.partition(".")
    options = {"login_unix_socket": "/nonexistent", option: {parameter: text} if parameter else text}
    result = db.fails(R, "manifest_invalid", "connection string", **options)
    assert [problem["path"] for problem in result.problems] == [path]
    assert SECRET not in str(result) and "db.example.test" not in str(result)


@UNCONNECTED
@pytest.mark.parametrize(
    "text",
    [
        f"postgres:{SECRET}@db.example.test:5432/d",
        f"Server=db.example.test;Pwd={SECRET}",
        f"/nonexistent,postgres:{SECRET}@db.example.test",
        f"postgres:{SECRET},more@db.example.test",
        f"postgresql://postgres:{SECRET}@db.example.test/d",
        f"/usr/bin/env PGPASSWORD={SECRET} psql -h db.example.test",
    ],
    ids=["no scheme", "ODBC", "after a socket", "comma in the password", "URI", "command"],
)
@pytest.mark.parametrize("path", ["login_host", "login_unix_socket", "connect_params.host", "PGHOST"])
def test_impossible_host_is_refused_without_being_shown(db: Database, path: str, text: str) -> None:
    options: dict[str, Any] = {path: text}
    if path == "connect_params.host":
        options = {"connect_params": {"host": text}}
    elif path == "PGHOST":
        options = {"environment": {path: text}}
    result = db.fails(R, "manifest_invalid", **{"login_unix_socket": None, **options}, verbosity=3)
    assert [problem["path"] for problem in result.problems] == [path]
    assert SECRET not in str(result) and "db.example.test" not in str(result)


@UNCONNECTED
@pytest.mark.parametrize(
    "text",
    [
        f"postgresql://me:{SECRET}@db/d",
        f"postgresql+psycopg2://me@server:{SECRET}@db/d",
        f"dbname=d password={SECRET}",
        f"PGPASSWORD={SECRET} psql d",
    ],
)
@pytest.mark.parametrize("parameters", [{}, {"service": "shop"}], ids=["alone", "with a service"])
def test_connection_string_in_pgdatabase_is_refused_without_being_shown(
    db: Database, tmp_path: Path, text: str, parameters: dict[str, str]
) -> None:
    (tmp_path / "services").write_text("[shop]\nuser=postgres\n", encoding="utf-8")
    environment = {"PGDATABASE": text, "PGSERVICEFILE": str(tmp_path / "services")}
    result = db.fails(R, "manifest_invalid", login_db=None, connect_params=parameters, environment=environment)
    assert [problem["path"] for problem in result.problems] == ["PGDATABASE"]
    assert SECRET not in str(result) + db.server.log


def test_options_override_a_connection_string_in_the_environment(db: Database) -> None:
    environment = dict.fromkeys(("PGHOST", "PGDATABASE"), f"postgresql://me:{SECRET}@db/d")
    result = db.reconcile(R, environment=environment)
    assert db.roles() == {"r"} and SECRET not in str(result), result


def test_sockets_and_lists_of_hosts_are_accepted(db: Database, tmp_path: Path) -> None:
    directory = tmp_path / "a@b=c"
    directory.symlink_to(db.server.socket_directory)
    for host in (f"{directory}", f"/nonexistent,{directory}", f"@no@such=socket,{directory}", f"{directory},::1"):
        for options in ({"login_host": host}, {"login_unix_socket": host}, {"environment": {"PGHOST": host}}):
            result = db.reconcile(R, check=True, **{"login_unix_socket": None, **options})
            assert not result.failed and result.changed, result


@pytest.mark.parametrize("parameter", ["hostaddr", "service", "user"])
def test_connection_string_in_another_parameter_is_masked(db: Database, parameter: str) -> None:
    result = db.reconcile(R, connect_params={parameter: f"postgresql://me:{SECRET}@db/d"})
    assert result.failed and "postgresql://me:********@db/d" in result.msg and SECRET not in str(result), result


@pytest.mark.parametrize("separator", ["\r", "\u2028", "\n\n\n"])
def test_password_with_line_breaks_is_masked_in_the_name_of_a_service(db: Database, separator: str) -> None:
    result = db.reconcile(R, connect_params={"service": f"postgresql://me:{SECRET}{separator}more@db/d"})
    assert result.failed and "postgresql://me:********@db/d" in result.msg and SECRET not in str(result), result


def test_connect_params_reach_libpq(db: Database) -> None:
    with db.statements():
        result = db.reconcile(R, connect_params={"application_name": "ticket 42", "options": "-c statement_timeout=1h"})
    assert not result.failed, result
    result = db.reconcile(R, connect_params={"no_such_parameter": "x"})
    assert result.failed
    assert "no_such_parameter" in result.text


@pytest.mark.parametrize("check", [True, False])
def test_missing_psycopg_is_reported(db: Database, check: bool) -> None:
    result = db.reconcile(R, check=check, blocked=("psycopg", "psycopg_binary", "psycopg_c"))
    assert result.error_code == "missing_library"
    assert "psycopg" in result.msg
    assert "pip install" in result.msg
    assert db.roles() == set()


def test_host_needs_neither_pyyaml_nor_jinja2(db: Database, tmp_path: Path, output: OutputFiles) -> None:
    (tmp_path / "access.yml").write_text(R)
    blocked = ("yaml", "jinja2", "markupsafe")
    result = db.reconcile([str(tmp_path / "access.yml")], output_dir=output.output_dir, blocked=blocked)
    assert result.changed and not result.failed, result
    assert output.undo.exists()
    assert output.get(".html").exists()


def test_manifest_errors_are_reported_without_psycopg(db: Database) -> None:
    result = db.reconcile("roles: [{name: none}]", blocked=("psycopg",))
    assert result.error_code == "manifest_invalid"


def test_contradictions_between_files_name_both(db: Database, tmp_path: Path) -> None:
    roles, access = tmp_path / "roles.yml", tmp_path / "access.yml"
    roles.write_text(R)
    access.write_text(
        "schemas: [{name: s}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]\n"
    )
    db.converge([str(roles), str(access)])
    assert "r=U/postgres" in (db.acl("s", "schema") or ())
    access.write_text(access.read_text() + "roles: [{name: r}]\n")
    db.fails([str(roles), str(access)], "manifest_invalid", "roles.yml", "access.yml")
    db.fails(["roles.yml"], "manifest_invalid", "roles.yml")
    db.fails([str(tmp_path / "gone.yml")], "manifest_invalid", "gone.yml")


def test_missing_privileges_are_reported_in_check_mode_too(db: Database) -> None:
    db.sql("CREATE ROLE plain LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE ROLE r")
    for manifest in (
        "roles: [{name: n}]",
        R + "\nschemas: [{name: n}]",
        R
        + "\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]",
    ):
        # The run reports them before the first statement, and also in check mode.
        result = db.fails(
            manifest, "insufficient_privilege", "s.t" if "grants" in manifest else "n", login_user="plain"
        )
        assert not result.get("sqlstate")
        assert result.planned_sql


def test_missing_objects_are_reported_in_check_mode_too(db: Database) -> None:
    db.sql("CREATE SCHEMA s")
    result = db.fails(
        R + "\ngrants:\n"
        "  - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: nope}}\n"
        "  - {role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: nope(int)}}\n"
        "  - {role: r, privileges: [USAGE], object: {type: sequence, schema: s, name: nope_seq}}\n",
        "object_missing",
        "nope(int)",
        "nope_seq",
    )
    assert sorted((problem["path"] or "").split(".")[0] for problem in result.problems) == [
        "grants[0]",
        "grants[1]",
        "grants[2]",
    ]


def test_statement_timeout_aborts_the_run(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    other = db.connect(autocommit=False)
    other.execute("GRANT USAGE ON SCHEMA s TO postgres")
    manifest = R + "\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]"
    before = db.snapshot()
    result = db.reconcile(manifest, statement_timeout=1)
    assert result.failed
    assert result.error_code in ("lock_timeout", "server_error", "concurrent_update"), result
    assert db.snapshot() == before
    other.rollback()
    db.converge(manifest)


def test_lock_held_by_another_session_aborts_the_run(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    other = db.connect(autocommit=False)
    other.execute("GRANT USAGE ON SCHEMA s TO postgres")
    manifest = R + "\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]"
    result = db.reconcile(manifest)
    assert result.failed
    assert result.error_code in ("lock_timeout", "concurrent_update"), result


def test_misspelled_option_gets_a_suggestion(db: Database) -> None:
    result = db.fails(R, "manifest_invalid", "reconcilation_mode", reconcilation_mode="adopt")
    assert "reconciliation_mode" in result.text


@pytest.mark.parametrize(
    ("option", "value"),
    [
        ("reconciliation_mode", "loose"),
        ("login_port", "many"),
        ("adopt_schema_owners", "perhaps"),
        ("statement_timeout", -1),
    ],
)
def test_invalid_value_is_reported_with_its_option(db: Database, option: str, value: object) -> None:
    db.fails(R, "manifest_invalid", option, **{option: value})


def test_failure_of_a_separate_process_is_one_json_object(db: Database) -> None:
    program = db.runner.start_process(
        db.build_arguments("roles: [{name: none}]"),
        module_environment(),
        "pg_role_reconcile",
        (),
    )
    stdout, stderr = program.communicate(timeout=60)
    assert program.returncode == 0
    assert yaml.safe_load(stdout)["failed"] is True
    assert stderr == ""


# An unsupported server


@pytest.mark.parametrize("version", ["14.23", "9.6.24", "12beta1"])
@pytest.mark.versions(min=18)
def test_unsupported_server_version_is_refused(db: Database, version: str) -> None:
    old = OldServer(version)
    old.start()
    try:
        for check in (True, False):
            result = db.reconcile(R, check=check, **connect_over_tcp(db, login_port=old.port))
            assert result.error_code == "unsupported_version", result
            assert version[:2].rstrip(".") in result.msg
            assert "15" in result.msg.partition("Hint: ")[2]
    finally:
        old.listener.close()
    # The run sent nothing that such a server might not support.
    assert [text for text in old.queries if not text.upper().startswith(("ROLLBACK", "SHOW"))] == []


def test_hint_for_a_login_without_connect_works(db: Database) -> None:
    db.sql('CREATE ROLE "O""Neill" LOGIN', f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC")
    failed = db.fails("roles: []", "authentication_failed", login_user='O"Neill')
    paste(db, failed)
    assert not db.reconcile("roles: []", login_user='O"Neill').failed


def test_no_sql_makes_the_login_a_member_of_its_session_role(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN")
    failed = db.fails("roles: []", "insufficient_privilege", "session_role", login_user="adm", session_role="postgres")
    assert list_suggested(failed) == []


@pytest.mark.parametrize(
    ("source", "flaw", "cause"),
    [
        ("login_password", "{}\r", "ends in a line break"),
        ("PGPASSWORD", "{}\n", "ends in a line break"),
        ("login_password", "{} ", "whitespace"),
    ],
)
def test_hint_names_a_stray_character_in_the_login_password(db: Database, source: str, flaw: str, cause: str) -> None:
    password = "un-guess-able-7"
    db.sql(f"CREATE ROLE adm LOGIN CREATEROLE PASSWORD '{password}'")
    options = connect_over_tcp(db, login_user="adm", login_password=None)
    given = {source: flaw.format(password)}
    options.update({"environment": given} if source == "PGPASSWORD" else given)
    result = db.fails(R, "authentication_failed", cause, **options)
    assert password not in str(result)


def test_hint_names_an_ignored_password_file(db: Database, tmp_path: Path) -> None:
    password = "un-guess-able-7"
    db.sql(f"CREATE ROLE adm LOGIN CREATEROLE PASSWORD '{password}'")
    options = connect_over_tcp(db, login_user="adm", login_password=None)
    passwords = tmp_path / "passwords"
    passwords.write_text(f"*:*:*:*:{password}\n", encoding="utf-8")
    passwords.chmod(0o640)
    options.update(environment={"PGPASSFILE": str(passwords)})
    result = db.fails(R, "authentication_failed", "group or world access", **options)
    assert str(passwords) in result.msg and password not in str(result)
    passwords.chmod(0o600)
    assert db.converge(R, **options).changed
