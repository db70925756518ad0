# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read passwords from the `passwords` option, and reject invalid ones before connecting."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.support.harness import UNCONNECTED, Database
from tests.support.passwords import (
    AdminLogin,
    K,
    declare_password,
    find_password_statements,
    make_md5_verifier,
    make_scram_verifier,
)

PASSWORDS_R = {"roles": [{"name": "r", "login": True}]}


@pytest.mark.smoke
def test_password_from_the_passwords_option_works(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    result = db.converge(PASSWORDS_R, passwords={"r": "s3cret"}, **options)
    assert len(find_password_statements(result)) == 1
    assert db.logs_in("r", "s3cret")
    # The source of the password does not matter.
    db.changes_nothing(declare_password("s3cret", login=True), **options)
    assert len(find_password_statements(db.converge(PASSWORDS_R, passwords={"r": "new"}, **options))) == 1
    assert db.logs_in("r", "new")


def test_login_keeps_its_password_without_the_passwords_option(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    db.converge(PASSWORDS_R, passwords={"r": "s3cret"}, **options)
    db.changes_nothing(PASSWORDS_R, **options)
    assert db.logs_in("r", "s3cret")


@UNCONNECTED
def test_passwords_option_rejects_external_roles(db: Database) -> None:
    role = {"name": "app_role", "external": True}
    result = db.rejects({"roles": [role]}, "app_role", passwords={"app_role": "un-guess-able"}, **K)
    assert "un-guess-able" not in str(result)


@UNCONNECTED
def test_passwords_option_refuses_undeclared_roles(db: Database) -> None:
    result = db.rejects(
        {"roles": [{"name": "app_role", "login": True}]},
        "ap_role",
        "app_role",
        passwords={"ap_role": "un-guess-able"},
        **K,
    )
    assert "un-guess-able" not in str(result)


@UNCONNECTED
@pytest.mark.parametrize("value", [12345678, True, 1.5, ["a"], {"a": "b"}])
def test_password_must_be_a_string(db: Database, value: Any) -> None:
    result = db.rejects(PASSWORDS_R, "passwords", "r", passwords={"r": value}, **K)
    assert "12345678" not in str(result)
    if not isinstance(value, (list, dict)):
        assert [problem["hint"] for problem in result.problems] == ["Quote it where it is defined."]


@UNCONNECTED
def test_template_as_a_key_of_passwords_gets_a_hint(db: Database) -> None:
    result = db.rejects(PASSWORDS_R, "{{ {my_name: my_value} }}", passwords={"{{ app_role }}": "un-guess-able"}, **K)
    assert "un-guess-able" not in str(result)


def test_passwords_option_accepts_a_json_string(db: Database) -> None:
    """Templates render a dictionary as a JSON string unless native types are enabled."""
    result = db.converge(PASSWORDS_R, passwords=json.dumps({"r": "s3cret"}), **K)
    assert len(find_password_statements(result)) == 1
    assert db.logs_in("r", "s3cret")


@UNCONNECTED
def test_passwords_option_must_be_a_dictionary(db: Database) -> None:
    for value in ("un-guess-able", ["un-guess-able"], json.dumps(["un-guess-able"])):
        result = db.rejects(PASSWORDS_R, "passwords", passwords=value, **K)
        assert "un-guess-able" not in str(result)


@UNCONNECTED
@pytest.mark.parametrize(
    "password", ["a\0b", "\0", "", "a\ud800b", repr(b""), repr(b"it's"), repr(b"a\xff\n"), repr(b"two words")]
)
def test_invalid_passwords_are_refused(db: Database, password: str) -> None:
    db.rejects(PASSWORDS_R, "passwords", "r", passwords={"r": password}, **K)


@pytest.mark.parametrize("password", ["b'one'two", "ab'one'", "b'one\"", "b'grün'"])
def test_password_that_only_resembles_bytes_works(db: Database, password: str) -> None:
    assert db.reconcile(PASSWORDS_R, passwords={"r": password}).changed
    assert db.logs_in("r", password)


@UNCONNECTED
@pytest.mark.parametrize("verifier", [make_scram_verifier(""), make_md5_verifier("", "r")])
@pytest.mark.parametrize("encryption", ["scram-sha-256", "server"])
def test_verifier_of_an_empty_password_is_refused(db: Database, encryption: str, verifier: str) -> None:
    result = db.rejects(declare_password(verifier, password_encryption=encryption), "passwords.r", "empty", **K)
    assert verifier not in str(result)


def test_attributes_of_an_external_role_are_refused(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    for field in ("login: true", "password_encryption: server"):
        db.rejects(f"roles: [{{name: r, external: true, {field}}}]", "roles[0]", "external", **K)


SECRET = "Zq7-gamma-secret"


@UNCONNECTED
def test_swapped_role_and_password_are_refused_and_not_shown(db: Database) -> None:
    result = db.rejects({"roles": [{"name": "r", "login": True}]}, "{role: password}", passwords={SECRET: "r"}, **K)
    assert SECRET not in str(result)


@UNCONNECTED
@pytest.mark.parametrize("field", ["login", "connection_limit", "password_valid_until", "password", "superuser"])
def test_secret_in_the_wrong_field_is_not_shown(db: Database, field: str) -> None:
    result = db.rejects({"manifest": {"roles": [{"name": "r", field: SECRET}]}}, field, **K)
    assert SECRET not in str(result)


def test_password_for_an_external_role_is_refused(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'by hand'")
    db.rejects("roles: [{name: r, external: true}]", "r", "external", passwords={"r": "s3cret"}, **K)
    assert db.logs_in("r", "by hand")
