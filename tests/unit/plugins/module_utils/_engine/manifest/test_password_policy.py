# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test how the ``passwords`` option is validated and assigned to roles before connecting."""

from __future__ import annotations

import hashlib
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    Finding,
    ManifestInvalid,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.passwords import read_passwords
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Password, Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.validation.report import Report
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts
from ansible_collections.pg_access.reconcile.tests.support.unit.passwords import scram

HUSH = "hush-hush"


def policy(raw: dict[str, Any]) -> Policy:
    return read_policy(raw, Secrets())


def one(entry: dict[str, Any], **options: Any) -> tuple[Password | None, Any]:
    """Return the password and the LOGIN attribute of the role app."""
    role = policy({"roles": [{"name": "app", **entry}], **options}).roles["app"]
    return role.password, role.attributes.get("login")


def problems(raw: dict[str, Any]) -> list[Finding]:
    with pytest.raises(ManifestInvalid) as caught:
        policy(raw)
    assert HUSH not in str(caught.value) + repr(caught.value.problems)
    return list(caught.value.problems)


def problem(raw: dict[str, Any]) -> Finding:
    (found,) = problems(raw)
    return found


def test_password_is_assigned_to_a_login_role() -> None:
    password, login = one({"login": True}, passwords={"app": HUSH})
    assert password == Password(HUSH, "passwords.app")
    assert login is True


@pytest.mark.parametrize(
    ("entry", "passwords", "path"),
    [
        ({"name": "app", "login": True}, {}, "roles[0]"),
        ({"name": "app", "login": True}, {"app": None}, "passwords.app"),
        ({"name": "app", "login": True}, {"app": ""}, "passwords.app"),
        ({"name": "app"}, None, "roles[0].managed_password"),
        ({"name": "../admin", "login": True}, None, "roles[0].managed_password"),
        ({"name": "App", "login": True}, None, "roles[0].managed_password"),
    ],
)
def test_managed_password_needs_a_secret_and_a_plain_name(entry: dict[str, Any], passwords: Any, path: str) -> None:
    assert problem({"roles": [{**entry, "managed_password": True}], "passwords": passwords}).path == path


def test_managed_password_is_optional_for_a_reviewer_and_a_disabled_login() -> None:
    assert one({"login": True, "managed_password": True}) == (None, True)
    assert one({"login": False, "managed_password": True}, passwords={}) == (None, False)


@pytest.mark.parametrize("given", [None, {}])
def test_omitted_password_leaves_the_role_unchanged(given: Any) -> None:
    assert one({"login": True}, passwords=given) == (None, True)


def test_encryption_comes_from_the_entry() -> None:
    entry = {"login": True, "password_encryption": "server"}
    assert one(entry, passwords={"app": HUSH})[0] == Password(HUSH, "passwords.app", "server")
    assert one({"login": True}, passwords={"app": HUSH})[0] == Password(HUSH, "passwords.app", "scram-sha-256")


@pytest.mark.parametrize("text", [scram("x"), "md5" + "0" * 32])
def test_verifier_is_recognized(text: str) -> None:
    password, _login = one({"login": True}, passwords={"app": text})
    assert password == Password(text, "passwords.app", verifier=True)


def test_empty_password_is_refused() -> None:
    assert "empty" in problem({"roles": [{"name": "app", "login": True}], "passwords": {"app": ""}}).message


def test_a_generated_role_can_get_a_password() -> None:
    raw = {
        "profiles": {"ro": {"login": True, "grants": []}},
        "schemas": [{"name": "s", "profiles": ["ro"]}],
        "passwords": {"s_ro": HUSH},
    }
    role = policy(raw).roles["s_ro"]
    assert role.password == Password(HUSH, "passwords.s_ro")
    del raw["profiles"]["ro"]["login"]  # type: ignore[index]
    assert policy(raw).roles["s_ro"].attributes == {"login": True}


def test_a_password_does_not_enable_a_disabled_login() -> None:
    found = policy({"roles": [{"name": "app", "login": False}], "passwords": {"app": HUSH}})
    assert (found.roles["app"].attributes, found.roles["app"].password) == ({"login": False}, None)
    assert list_texts(found.warnings) == ("passwords.app is ignored, because roles[0] disables the login",)


def test_no_representation_shows_a_password() -> None:
    assert HUSH not in repr(policy({"roles": [{"name": "app", "password": HUSH}]}))


# Invalid passwords


@pytest.mark.parametrize("text", [scram(""), "md5" + hashlib.md5(b"app", usedforsecurity=False).hexdigest()])
def test_the_verifier_of_an_empty_password_is_refused(text: str) -> None:
    found = problem({"roles": [{"name": "app", "password": text}]})
    assert "matches an empty password" in found.message
    assert (found.path, found.role) == ("passwords.app", "app")
    assert text not in found.text


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"{HUSH}\0", "NUL"),
        ("\udc80", "not valid Unicode"),
        ("md5" + "A" * 32, "looks like a verifier"),
        ("MD5" + "0" * 32, "looks like a verifier"),
        ("scram-sha-256$x", "looks like a verifier"),
        ("SCRAM-SHA-256$", "looks like a verifier"),
        (" " + scram("x"), "leading or trailing whitespace"),
        (scram("x") + "\n", "leading or trailing whitespace"),
        (scram("x", 0), "between 1 and 10,000,000"),
        (scram("x").replace("$4096:", "$10000001:"), "between 1 and 10,000,000"),
    ],
)
def test_ambiguous_or_nonportable_passwords_are_rejected(text: str, words: str) -> None:
    found = problem({"roles": [{"name": "app", "login": True}], "passwords": {"app": text}})
    assert words in found.message
    assert text.strip() not in found.text
    assert (found.path, found.role) == ("passwords.app", "app")


@pytest.mark.parametrize(
    ("raw", "words"),
    [
        (
            {"roles": [{"name": "apps", "login": True}]},
            'role "app" is not declared in the manifest. Hint: Did you mean "apps"?',
        ),
        ({"roles": [{"name": "b"}]}, 'role "app" is not declared'),
        ({"roles": [{"name": "app", "external": True}]}, "is external"),
    ],
)
def test_the_option_may_name_only_managed_roles(raw: dict[str, Any], words: str) -> None:
    found = problem({**raw, "passwords": {"app": HUSH}})
    assert words in found.text
    assert (found.path, found.role) == ("passwords.app", "app")


def test_invalid_roles_section_causes_no_password_errors() -> None:
    found = problems({"roles": "x", "passwords": {"app": HUSH}})
    assert [item.path for item in found] == ["roles"]


def test_all_password_errors_are_reported_together() -> None:
    roles = [{"name": name, "login": True} for name in "abe"]
    raw = {"roles": roles, "passwords": {"a": f"{HUSH}\0", "b": HUSH, "d": HUSH, "e": 5}}
    assert sorted(str(item.path) for item in problems(raw)) == ["passwords.a", "passwords.d", "passwords.e"]


# The passwords option


def option(raw: Any) -> tuple[dict[str, Password], list[str]]:
    report = Report()
    found = read_passwords(report, raw)
    texts = [item.text for item in report.problems]
    assert HUSH not in "".join(texts)
    return found, texts


def test_option_can_be_a_json_string() -> None:
    assert option('{"app": "hush-hush"}') == ({"app": Password(HUSH, "passwords.app")}, [])


@pytest.mark.parametrize("raw", [HUSH, f"app={HUSH}", f'["{HUSH}"]', [HUSH], 5, True, f'{{"app": "{HUSH}"'])
def test_non_dict_option_is_rejected_without_being_shown(raw: Any) -> None:
    found, texts = option(raw)
    assert found == {}
    assert len(texts) == 1
    assert "must be a dict of passwords by role" in texts[0]


@pytest.mark.parametrize("value", [5, 1.5, True, [HUSH], {"x": HUSH}])
def test_non_string_password_is_rejected_without_being_shown(value: Any) -> None:
    found, texts = option({"app": value, "b": HUSH})
    assert list(found) == ["b"]
    assert len(texts) == 1
    assert texts[0].startswith("passwords.app: must be a string, not a")
    assert str(value) not in texts[0]


@pytest.mark.parametrize("key", ["{{ app_role }}", "{% if x %}app{% endif %}"])
def test_templated_key_is_rejected_with_a_hint(key: str) -> None:
    found, texts = option({key: HUSH})
    assert not found
    assert '"{{ {my_name: my_value} }}"' in texts[0]


def test_non_string_key_is_rejected() -> None:
    found, texts = option({5: HUSH})
    assert not found
    assert "must be a string" in texts[0]
