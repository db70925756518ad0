# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that Ansible's -vvv --diff output, logs and files contain no secrets, whether runs succeed or fail.

The playbooks try to provoke leaks. The results must remain accurate despite the masking.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import psycopg
from playbooks import Sandbox, find_leak, make_secret, open_sandbox

HERE = Path(__file__).resolve().parent

#: The expected error code of each failing task in output.yml.
FAILURES = {
    "misspelt_in_role": "manifest_invalid",
    "misspelt_option": "manifest_invalid",
    "misspelt_passwords": "manifest_invalid",
    "wrong_types": "manifest_invalid",
    "key_with_braces": "manifest_invalid",
    "undeclared": "manifest_invalid",
    "almost_a_verifier": "manifest_invalid",
    "short_key": "manifest_invalid",
    "no_key": "fingerprint_key_missing",
    "object_missing": "object_missing",
    "refused": "server_error",
    "cannot_log_in": "authentication_failed",
    "in_parameters": "manifest_invalid",
}

#: Makes the creation of one schema fail, as a site policy might.
REFUSE = """
CREATE FUNCTION public.refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_identity = 'refused') THEN
    RAISE EXCEPTION 'not here';
  END IF;
END $$
"""


def main() -> None:
    assert (
        find_leak("it's", "so it''s shown")
        and find_leak('a"b', r'{"x": "a\"b"}')
        and not find_leak("it's", "it is not")
    )
    with open_sandbox() as sandbox:
        names = ("one", "two", "five", "six", "login", "key", "bad", "worse")
        secrets = {name: make_secret(name) for name in names}
        secrets["short"] = secrets["key"][4:17]
        secrets["like_a_list"] = json.dumps([make_secret("in-a-list")])
        secrets["four"] = build_verifier(sandbox, secrets["one"])
        sandbox.write("secrets.json", json.dumps({"of": secrets}))
        sandbox.sql(f"CREATE ROLE access_admin SUPERUSER LOGIN PASSWORD {quote(secrets['login'])}")
        sandbox.sql(REFUSE, "CREATE EVENT TRIGGER refuse ON ddl_command_end EXECUTE FUNCTION public.refuse()")
        check_module(sandbox, secrets)


def build_verifier(sandbox: Sandbox, password: str) -> str:
    with psycopg.connect(host=sandbox.server.socket_directory, port=sandbox.server.port, user="postgres") as connection:
        return connection.pgconn.encrypt_password(password.encode(), b"four", b"scram-sha-256").decode()


def quote(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def check_module(sandbox: Sandbox, secrets: dict[str, str]) -> None:
    run = sandbox.play(HERE / "output.yml", program=True)
    sandbox.check_secrets(run, list(secrets.values()))
    results = run.results
    planned, applied, again = results["planned"], results["applied"], results["again"]
    for result in (planned, applied):
        assert result["changed"] and result["counts"]["passwords"] == {"set": 7}, result["counts"]
        assert result["counts"]["roles"] == {"created": 7, "altered": 0, "dropped": 0}, result["counts"]
        assert re.fullmatch("sha256:[0-9a-f]{64}", result["plan_digest"]), result["plan_digest"]
    assert planned["sql"] == applied["sql"] and planned["plan_digest"] == applied["plan_digest"]
    # Passwords that resemble numbers, SQL keywords or parts of names must not mask other text.
    for name in ("role12", "table"):
        assert any(f'"{name}"' in statement for statement in applied["sql"]), applied["sql"]
    assert not again["changed"] and not again["sql"], again["sql"]
    passwords = {name: secrets[name] for name in ("one", "two", "five", "six", "like_a_list")}
    for name, password in {**passwords, "four": secrets["one"], "role12": "12", "table": "SELECT"}.items():
        assert sandbox.can_log_in(name, password), f"{name} cannot log in"
    assert results["as_text"]["counts"]["passwords"] == {"set": 1}
    for name, code in FAILURES.items():
        result = results[name]
        assert result.get("failed") and result["error_code"] == code, (name, result)
        assert not result["changed"] and result.get("findings") is not None, (name, result)
    check_problem(results["misspelt_in_role"], "roles[0].pasword", "password")
    check_problem(results["misspelt_option"], "pasword", "")
    check_problem(results["misspelt_passwords"], "paswords", "passwords")
    assert sandbox.sql("SELECT rolname FROM pg_roles WHERE rolname IN ('bad', 'worse')") == []


def check_problem(result: dict[str, Any], path: str, meant: str) -> None:
    """Check that the problem has this path, and that its text names the probable option."""
    matches = [problem for problem in result["findings"] if problem.get("path") == path]
    assert matches and meant in json.dumps(matches), result["findings"]


if __name__ == "__main__":
    main()
