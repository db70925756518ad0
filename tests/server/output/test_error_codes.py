# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provoke every `error_code` on a real server, and check the complete result."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES

from tests.support import patches, preludes
from tests.support.harness import Database, Result
from tests.support.interference import ACQUIRE_RUN_LOCK, holder
from tests.support.old_server import OldServer
from tests.support.servers import PASSWORD

SECRET = "pa55-w0rd-of-this-test"
APP = "roles: [{name: app}]"
#: A role with a password. Every run that creates it must send the password.
WITH_PASSWORD = f"roles: [{{name: app, password: {SECRET}}}]"
KEY = {"fingerprint_key": "a key that only this test knows"}
#: Keys that every failure can have, besides Ansible's own.
ALWAYS = {"failed", "changed", "msg", "error_code", "findings", "sql"}
ANSIBLES = {"invocation", "warnings", "exception", "deprecations"}


def check_failure(result: Result, code: str) -> None:
    """Check what the documentation promises for every failure."""
    assert result.error_code == code, result
    assert result.sql == [] and result.changed is False
    keys = set(result) - ANSIBLES
    assert keys >= ALWAYS
    assert keys <= {*ALWAYS, "sqlstate", "statement", "detail", "planned_sql", "suggested_sql"}
    lines = result.msg.split("\n")
    assert all(line == line.strip() and line for line in lines) and len(lines) < 20
    assert result.problems
    for problem in result.problems:
        assert set(problem) == {
            "address",
            "roles",
            "objects",
            "code",
            "severity",
            "path",
            "file",
            "line",
            "role",
            "object",
            "message",
            "hint",
        }
        assert problem["message"]
    assert ("sqlstate" in result) or not {"statement", "detail"} & keys
    assert SECRET not in json.dumps(result)
    assert "Traceback" not in json.dumps(result)


# ---- one function for each code, which returns the failure


def manifest_invalid(db: Database) -> Result:
    result = db.reconcile("roles: [{name: none}, {name: r, inherit: 7}]")
    assert [problem["path"] for problem in result.problems] == ["roles[0].name", "roles[1].inherit"]
    return result


def not_supported(db: Database) -> Result:
    """Revoke a privilege from a role whose name is not UTF-8, as databases with other encodings allow."""
    other = f"{db.name}_ascii"
    db.sql(f"CREATE DATABASE {other} ENCODING 'SQL_ASCII' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    session = db.connect(dbname=other)
    session.execute("SET client_encoding = 'SQL_ASCII'")
    try:
        session.execute(b'CREATE ROLE "caf\xe9"; GRANT CREATE ON SCHEMA public TO "caf\xe9"')
        return db.reconcile("schemas: [{name: public}]", login_db=other, approve=True)
    finally:
        session.execute(b'DROP OWNED BY "caf\xe9"; DROP ROLE "caf\xe9"')
        session.close()
        db.sql(f"DROP DATABASE {other} WITH (FORCE)")


def missing_library(db: Database) -> Result:
    return db.reconcile(WITH_PASSWORD, blocked=("psycopg", "psycopg_binary", "psycopg_c"), **KEY)


def library_too_old(db: Database) -> Result:
    return db.reconcile(WITH_PASSWORD, prelude=partial(preludes.set_psycopg_version, "3.1.6"), **KEY)


def unsupported_version(db: Database) -> Result:
    old = OldServer("13.22")
    old.start()
    try:
        address = {"login_unix_socket": None, "login_host": "127.0.0.1", "login_port": old.port}
        return db.reconcile(WITH_PASSWORD, **address, **KEY)
    finally:
        old.listener.close()


def connection_failed(db: Database) -> Result:
    return db.reconcile(WITH_PASSWORD, login_unix_socket="/nonexistent", login_password=SECRET, **KEY)


def authentication_failed(db: Database) -> Result:
    address = {"login_unix_socket": None, "login_host": "127.0.0.1", "login_password": SECRET}
    return db.reconcile(APP, **address)


def wrong_cluster(db: Database) -> Result:
    result = db.reconcile(WITH_PASSWORD, expected_system_identifier="12345", **KEY)
    assert result.problems[0]["path"] == "expected_system_identifier"
    return result


def object_missing(db: Database) -> Result:
    grant = "{role: app, privileges: [SELECT], object: {type: table, schema: %s, name: t}}"
    result = db.reconcile(f"{WITH_PASSWORD}\ngrants: [{grant % 'nowhere'}, {grant % 'public'}]", **KEY)
    assert [problem["object"] for problem in result.problems] == ["nowhere", "public.t"]
    assert result.planned_sql
    return result


def insufficient_privilege(db: Database) -> Result:
    db.sql("CREATE ROLE weak LOGIN", "GRANT CREATE ON DATABASE postgres TO weak")
    result = db.reconcile(WITH_PASSWORD, login_user="weak", **KEY)
    assert result.problems[0]["role"] == "app" and "CREATEROLE" in result.problems[0]["hint"]
    assert "********" in "".join(result.planned_sql)
    return result


def dependent_privileges(db: Database) -> Result:
    """Revoke a grant option on which a grant on an unmanaged object depends."""
    db.sql(
        "CREATE ROLE mid; CREATE ROLE leaf; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO mid; CREATE TABLE s.t (a int)"
    )
    db.sql("GRANT SELECT ON s.t TO mid WITH GRANT OPTION; SET ROLE mid; GRANT SELECT ON s.t TO leaf; RESET ROLE")
    entry = "{role: mid, privileges: [SELECT], object: {type: table, schema: s, name: t}, state: absent}"
    result = db.reconcile(f"roles: [{{name: mid}}]\ngrants: [{entry}]")
    assert "leaf" in result.msg
    return result


def unsafe_plan(db: Database) -> Result:
    db.sql("CREATE ROLE x LOGIN; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO x")
    db.connect(user="x")
    result = db.reconcile(f"{WITH_PASSWORD}\nschemas: [{{name: s}}]", **KEY)
    assert "x (undeclared, connected) will lose USAGE on schema s" in result.msg
    assert result.planned_sql[-1] == 'REVOKE USAGE ON SCHEMA "s" FROM "x"'
    return result


def self_protection(db: Database) -> Result:
    db.sql("CREATE ROLE su SUPERUSER LOGIN")
    return db.reconcile("roles: [{name: su, superuser: false}]", login_user="su")


def plan_too_large(db: Database) -> Result:
    db.sql("CREATE ROLE x; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO x")
    result = db.reconcile(f"{WITH_PASSWORD}\nschemas: [{{name: s}}]", max_revokes=0, **KEY)
    assert result.planned_sql and result.problems[0]["path"] == "max_revokes"
    return result


def not_approved(db: Database) -> Result:
    result = db.reconcile(WITH_PASSWORD, approve="sha256:" + "0" * 64, **KEY)
    assert 'CREATE ROLE "app" LOGIN' in result.planned_sql
    return result


def fingerprint_key_missing(db: Database) -> Result:
    result = db.reconcile(WITH_PASSWORD, update_password="on_change")
    assert result.problems[0]["path"] == "passwords.app" and "fingerprint_key" in result.problems[0]["hint"]
    return result


def state_store_unusable(db: Database) -> Result:
    db.state.execute("CREATE ROLE squatter; CREATE SCHEMA role_reconcile AUTHORIZATION squatter")
    result = db.reconcile(WITH_PASSWORD, **KEY)
    assert "squatter" in result.msg and "state_owner" in result.problems[0]["hint"]
    return result


def lock_timeout(db: Database) -> Result:
    holder(db, ACQUIRE_RUN_LOCK, application_name="nightly")
    result = db.reconcile(WITH_PASSWORD, lock_timeout=1, **KEY)
    assert (result.sqlstate, result.statement) == ("55P03", ACQUIRE_RUN_LOCK)
    assert "nightly" in result.msg
    return result


def grant_on_schema(db: Database) -> Result:
    db.sql("CREATE SCHEMA s")
    grant = "{role: app, privileges: [USAGE], object: {type: schema, name: s}}"
    return db.reconcile(f"{WITH_PASSWORD}\ngrants: [{grant}]", **KEY)


def concurrent_update(db: Database) -> Result:
    """Simulate another session that wins the race three times in a row."""
    db.add_event_trigger("RAISE EXCEPTION 'tuple concurrently updated' USING ERRCODE = 'XX000', DETAIL = 'who knows'")
    result = grant_on_schema(db)
    assert (result.sqlstate, result.detail) == ("XX000", "who knows")
    assert result.statement == 'GRANT USAGE ON SCHEMA "s" TO "app"' == result.planned_sql[-1]
    return result


def read_only_server(db: Database) -> Result:
    """Simulate a read-only server."""
    db.add_event_trigger(
        "RAISE read_only_sql_transaction USING MESSAGE = 'cannot execute GRANT in a read-only transaction'"
    )
    result = grant_on_schema(db)
    assert result.sqlstate == "25006" and result.statement.startswith("GRANT USAGE")
    return result


def too_many_locks(db: Database) -> Result:
    db.add_event_trigger(
        "RAISE SQLSTATE '53200' USING MESSAGE = 'out of shared memory', HINT = 'Raise max_locks_per_transaction.'"
    )
    result = grant_on_schema(db)
    assert result.sqlstate == "53200"
    return result


def not_converged(db: Database) -> Result:
    """Have a trigger revoke the privilege that the run has just granted."""
    db.add_event_trigger("REVOKE USAGE ON SCHEMA s FROM app")
    result = grant_on_schema(db)
    assert [(problem["role"], problem["object"]) for problem in result.problems] == [("app", "schema s")]
    assert result.planned_sql
    return result


def server_error(db: Database) -> Result:
    """The server's message, DETAIL and HINT repeat the secret of the statement, which the result must hide."""
    db.add_event_trigger(
        f"RAISE EXCEPTION 'grants are frozen, said {SECRET}'"
        f" USING DETAIL = 'until Monday {SECRET}', HINT = 'Ask {SECRET}.', ERRCODE = 'P0042'"
    )
    result = grant_on_schema(db)
    hint = "The error comes from event trigger react, which fires for this statement. Ask ********."
    assert result.msg == f"grants are frozen, said ********\nHint: {hint}"
    assert (result.sqlstate, result.detail, result.problems[0]["hint"]) == ("P0042", "until Monday ********", hint)
    assert result.statement == 'GRANT USAGE ON SCHEMA "s" TO "app"'
    assert "ALTER ROLE \"app\" PASSWORD '********'" in result.planned_sql
    return result


def outcome_unknown(db: Database) -> Result:
    """Break the connection during COMMIT, leaving no server to ask for the outcome."""
    return db.reconcile(WITH_PASSWORD, patch=patches.lose_connection_and_outcome, **KEY)


def internal_error(db: Database) -> Result:
    """Simulate a bug in the collection. The result has its type and location, but no text that could hold a secret."""
    result = db.reconcile(WITH_PASSWORD, patch=partial(patches.raise_in_step, "plan", KeyError, SECRET), **KEY)
    assert result.msg.startswith("internal error: KeyError at ")
    return result


#: These do not depend on the server version, so they run on only one.
ANYWHERE: list[Callable[[Database], Result]] = [
    manifest_invalid, missing_library, library_too_old, unsupported_version, connection_failed, authentication_failed,
    wrong_cluster, not_approved, fingerprint_key_missing, outcome_unknown, internal_error,
]  # fmt: skip
PROVOKED: list[Callable[[Database], Result]] = [
    not_supported, object_missing, insufficient_privilege, dependent_privileges, unsafe_plan, self_protection, plan_too_large,
    lock_timeout, concurrent_update, read_only_server, too_many_locks, not_converged, server_error, state_store_unusable,
]  # fmt: skip


def check(db: Database, provoke: Callable[[Database], Result]) -> None:
    result = provoke(db)
    check_failure(result, provoke.__name__)
    assert "app" not in db.roles()
    if provoke is outcome_unknown:
        # The run token is committed before the plan. Without a fingerprint, the next run sends the password again.
        assert db.state.execute("SELECT fingerprint FROM role_reconcile.password_fingerprint").fetchall() == [(None,)]
    else:
        assert db.records() == {}


@pytest.mark.always
@pytest.mark.smoke
@pytest.mark.parametrize("provoke", PROVOKED, ids=lambda function: function.__name__)
def test_every_error_code_has_a_complete_result(db: Database, provoke: Callable[[Database], Result]) -> None:
    check(db, provoke)


@pytest.mark.always
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("provoke", ANYWHERE, ids=lambda function: function.__name__)
def test_every_error_code_before_connecting_has_a_complete_result(
    db: Database, provoke: Callable[[Database], Result]
) -> None:
    check(db, provoke)


@pytest.mark.smoke
def test_every_error_code_is_tested() -> None:
    # Tested with the retirements, the assertions, the closing entries and the owners of objects.
    elsewhere = {"drop_blocked", "partially_applied", "assertion_failed", "access_open"}
    assert {function.__name__ for function in [*PROVOKED, *ANYWHERE]} | elsewhere == ERROR_CODES.keys()
    assert PASSWORD != SECRET


# ---- warnings of the server


def warn_about_schemas(db: Database, *schemas: str) -> None:
    """Make the server raise a warning when it creates these schemas."""
    names = ", ".join(f"'{name}'" for name in schemas)
    db.add_event_trigger(
        f"RAISE WARNING 'frost on %, {SECRET}', (SELECT object_identity FROM pg_event_trigger_ddl_commands()) "
        "USING DETAIL = 'it is cold', HINT = 'Wait.', ERRCODE = 'P0042'",
        "CREATE SCHEMA",
        when=f"EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_identity IN ({names}))",
    )


LAST_ONLY = pytest.mark.versions(min=18)


@pytest.mark.parametrize(
    "numbers",
    [[1], [150, 151], *(pytest.param(numbers, marks=LAST_ONLY) for numbers in ([0], [298], [299], [0, 299]))],
)
def test_server_warning_rolls_back_and_names_its_statement(db: Database, numbers: list[int]) -> None:
    """The number of other responses before and after the warning does not matter."""
    names = [f"s{number:03}" for number in range(300)]
    warn_about_schemas(db, *(names[number] for number in numbers))
    sections = {"roles": [{"name": "app", "password": SECRET}], "schemas": [{"name": name} for name in names]}
    result = db.fails(sections, "server_error", check_too=False, **KEY)
    check_failure(result, "server_error")
    warned = [f"s{number:03}" for number in numbers]
    assert result.msg.endswith(f"because a statement raised a warning: frost on {warned[0]}, ********\nHint: Wait.")
    assert result.statement == f'CREATE SCHEMA "{warned[0]}"'
    assert (result.sqlstate, result.detail) == ("P0042", "it is cold")
    assert [problem["message"] for problem in result.problems] == [
        f'P0042: frost on {name}, ******** (in: CREATE SCHEMA "{name}")' for name in warned
    ]
    assert len(result.planned_sql) > 300


def test_server_notice_does_not_stop_a_run(db: Database) -> None:
    db.add_event_trigger("RAISE NOTICE 'just so'; RAISE INFO 'by the way'", "CREATE SCHEMA")
    db.converge("schemas: [{name: s}]")


def test_error_in_a_large_plan_names_its_statement(db: Database) -> None:
    """The plan is larger than the network buffers, so responses arrive while the run is still sending."""
    names = [f"schema_{number:04}_{'x' * 40}" for number in range(3000)]
    chosen = f"EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_identity = '{names[2000]}')"
    db.add_event_trigger("RAISE EXCEPTION 'frost'", "CREATE SCHEMA", when=chosen)
    manifest = {"schemas": [{"name": name} for name in names]}
    result = db.fails(manifest, "server_error", "frost", check_too=False)
    assert result.statement == f'CREATE SCHEMA "{names[2000]}"'
    # The plan is truncated to the size that AWX accepts.
    assert result.truncated is True
    assert len(result.planned_sql) > 1000
    assert result.planned_sql == [f'CREATE SCHEMA "{name}"' for name in names][: len(result.planned_sql)]
