# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test which raw arguments count as secrets, and how they are masked in third-party messages."""

from __future__ import annotations

import json
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.nested import (
    iter_leaves,
    parse_collection,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import (
    KEY_VARIABLE,
    MASK,
    Secrets,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.argument_secrets import (
    find_maskable_secrets,
    find_role_secrets,
    find_secrets,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import as_arguments


def found(raw: dict[str, Any], environment: dict[str, str] | None = None) -> set[str]:
    return set(find_secrets(as_arguments(raw), environment or {}))


def holder(*texts: Any) -> Secrets:
    secrets = Secrets()
    for text in texts:
        secrets.add(text)
    return secrets


# Masking


@pytest.mark.parametrize("nothing", ["", None, 5, ["x"], b"x"])
def test_empty_and_non_string_values_are_not_secrets(nothing: Any) -> None:
    assert not holder(nothing).texts()


def test_string_without_secrets_is_unchanged() -> None:
    assert Secrets().mask("role app") == "role app"
    assert holder("hush").mask("role app") == "role app"


def test_every_occurrence_is_masked() -> None:
    assert holder("hush").mask("hush, and xhushx") == f"{MASK}, and x{MASK}x"


@pytest.mark.parametrize(
    ("secret", "repeated"),
    [
        ("it's", "'it''s'"),
        ('a"b', '"a""b"'),
        ("a\\b", "E'a\\\\b'"),
        ("it's a\\b", "E'it''s a\\\\b'"),
        ('a"b', json.dumps('a"b')),
        ("a\tb\nc", json.dumps("a\tb\nc")),
        ("größe", json.dumps("größe")),
        ('größe"', json.dumps('größe"', ensure_ascii=False)),
        ("a\nb", "a\n\tb"),
    ],
)
def test_quoted_secret_is_masked(secret: str, repeated: str) -> None:
    masked = holder(secret).mask(f"syntax error at {repeated}!")
    assert MASK in masked
    assert repeated.strip("E'\"") not in masked


def test_a_secret_that_contains_another_is_masked_as_a_whole() -> None:
    assert holder("hush", "hush-longer").mask("x hush-longer y") == f"x {MASK} y"


def test_only_the_requested_secrets_are_masked() -> None:
    assert holder("hush", "app").mask("app: hush", {"hush"}) == f"app: {MASK}"


def test_nested_secret_is_masked_and_other_values_are_kept() -> None:
    nested = {"x hush": ["hush", 5, None, {"a": True, "b": ("it''s", 1234567890)}], "app": "app"}
    masked = holder("hush", "it's", "1234567890", "app").mask_all(nested, {"hush", "it's", "1234567890"})
    assert masked == {f"x {MASK}": [MASK, 5, None, {"a": True, "b": [MASK, MASK]}], "app": "app"}


# Nested values


def test_leaves_are_found_at_any_depth_and_keys_only_when_asked_for() -> None:
    nested = {"key": ["a", ("b", {"c": 1.5}), {"d"}], "more": {"x": None, "y": 7}}
    assert sorted(iter_leaves({"x": {"y": 1}}, keys=True)) == ["1", "x", "y"]
    assert sorted(iter_leaves(nested)) == ["1.5", "7", "None", "a", "b", "d"]
    assert sorted(iter_leaves([True, False])) == ["False", "True"]


def test_very_deep_nesting_is_handled() -> None:
    value: Any = "hush"
    for _level in range(5000):
        value = [value]
    assert list(iter_leaves(value)) == ["hush"]


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ('{"a": "b"}', {"a": "b"}),
        (' [{"a": null}]', [{"a": None}]),
        ("{'a': 'b'}", {"a": "b"}),
        ("[('a', None)]", [("a", None)]),
        ("plain", "plain"),
        ("5", "5"),
        ("{broken", "{broken"),
        ("{f(): 1}", "{f(): 1}"),
        ("[" * 100000, "[" * 100000),
        (["a"], ["a"]),
        (None, None),
    ],
)
def test_string_containing_a_list_or_dict_is_parsed(text: Any, meant: Any) -> None:
    assert parse_collection(text) == meant


# Secrets in the raw arguments


@pytest.mark.parametrize(
    ("raw", "secret"),
    [
        ({"login_password": "hush"}, "hush"),
        ({"login_password": 1234}, "1234"),
        ({"fingerprint_key": "k" * 16}, "k" * 16),
        ({"connect_params": {"password": "hush"}}, "hush"),
        ({"connect_params": {"passfile": "/hush"}}, "/hush"),
        ({"connect_params": {"sslpassword": "hush"}}, "hush"),
        ({"connect_params": '{"password": "hush"}'}, "hush"),
        ({"connect_params": "{'sslpassword': 'hush'}"}, "hush"),
        ({"connect_params": "dbname=app password=hush"}, "hush"),
        ({"connect_params": "password='hu sh' dbname=app"}, "hu sh"),
        ({"connect_params": 'sslpassword="hu sh",dbname=app'}, "hu sh"),
        ({"login_db": "postgresql://app:hush@db/app"}, "hush"),
        ({"login_db": "postgresql://app:un://guess:able@db/app"}, "un://guess:able"),
        ({"login_db": "postgresql://db:5432/app?password=hu@sh"}, "hu@sh"),
        ({"login_db": "postgresql://app:password=x@db/app?password=hush"}, "hush"),
        ({"login_db": "password=http://a:b dbname=postgresql://app:hush@db"}, "hush"),
        ({"passwords": {"app": "hush"}}, "hush"),
        ({"passwords": {"app": 1234}}, "1234"),
        ({"passwords": {"app": ["hush"]}}, "hush"),
        ({"passwords": '{"app": "hush"}'}, "hush"),
        ({"passwords": "{'app': 'hush'}"}, "hush"),
        ({"passwords": '{"app": "hush"}'}, '{"app": "hush"}'),
        ({"passwords": "hush"}, "hush"),
        ({"passwords": ["hush"]}, "hush"),
        ({"roles": [{"name": "app", "password": "hush"}]}, "hush"),
        ({"roles": [{"name": "app", "password": 1234}]}, "1234"),
        ({"roles": [{"name": 5, "password": "hush"}]}, "hush"),
        ({"roles": [{"name": "app", "pasword": "hush"}]}, "hush"),
        ({"roles": [{"name": "app", "extra": {"deep": ["hush"]}}]}, "hush"),
        ({"roles": '[{"name": "app", "password": "hush"}]'}, "hush"),
        ({"roles": ["{'name': 'app', 'password': 'hush'}"]}, "hush"),
        ({"roles": {"name": "app", "password": "hush"}}, "hush"),
        ({"pasword": "hush"}, "hush"),
        ({"Passwords": {"app": "hush"}}, "hush"),
        ({"paswords": '{"app": "hush"}'}, "hush"),
        ({"role_secrets": {"app": "hush"}}, "hush"),
        ({"fingerprnt_key": "hush", "fingerprintkey": "hush2"}, "hush2"),
    ],
)
def test_every_argument_that_can_hold_a_secret_is_searched(raw: dict[str, Any], secret: str) -> None:
    assert secret in found(raw)


@pytest.mark.parametrize("name", ["PGPASSWORD", KEY_VARIABLE])
def test_secrets_in_the_environment_are_found(name: str) -> None:
    assert found({}, {name: "hush", "OTHER": "x"}) == {"hush"}
    assert found({}, {name: ""}) == set()


def test_non_secret_values_stay_readable() -> None:
    raw = {
        "login_user": "u",
        "login_db": "app",
        "connect_params": {"host": "db", "application_name": "x"},
        "update_password": "on_change",
        "state_db": "admin",
        "roles": [
            {
                "name": "app",
                "login": True,
                "password_encryption": "server",
                "password_valid_until": "infinity",
                "comment": "x",
            }
        ],
        "grants": [{"role": "app"}],
    }
    assert found(raw) == set()


def test_boolean_under_a_misspelled_key_is_not_a_secret() -> None:
    assert found({"roles": [{"name": "app", "logn": False, "inherits": True, "passwrod": None}]}) == set()


@pytest.mark.parametrize("roles", [None, 5, "x", ["x", None, 5, ["y"]], {}, [{}]])
def test_malformed_roles_are_handled(roles: Any) -> None:
    assert list(find_role_secrets(roles)) == []


@pytest.mark.parametrize(
    "roles",
    [
        ["name=app password=hush"],
        "name=app password='hush' login=yes",
        ["name=app, pasword: hush"],
        '[{"name": "app", "password": "hush"',
        "[{'password' : 'hush', 'name': app}]",
    ],
)
def test_passwords_in_unparsable_strings_are_found(roles: Any) -> None:
    assert found({"roles": roles}) == {"hush"}


def test_key_value_pairs_in_passwords_are_found() -> None:
    assert {"hush", "hush2"} < found({"passwords": "app=hush other=hush2"})


def test_passwords_that_would_garble_the_output_are_not_registered_with_ansible() -> None:
    passwords = {"a": "long-and-random", "b": "short", "c": "inventory", "d": "shop-reader", "e": 1234567890123}
    roles = [*({"name": name, "password": text} for name, text in passwords.items()), {"name": "f", "logn": "x" * 30}]
    arguments = {"roles": roles, "login_password": "also-long-and-random", "grants": [{"role": "shop-reader-2"}]}
    arguments = as_arguments(arguments)
    assert find_maskable_secrets(arguments, {}) == {"long-and-random", "also-long-and-random", "1234567890123"}
    # The result contains database object names, which an approver must be able to read.
    result = {"sql": ['GRANT SELECT ON TABLE "s"."long-and-random" TO "a"']}
    assert find_maskable_secrets(arguments, result) == {"also-long-and-random", "1234567890123"}


@pytest.mark.parametrize("option", ["login_db", "login_host", "login_unix_socket", "login_user", "state_db"])
def test_password_in_a_connection_string_is_not_part_of_a_name(option: str) -> None:
    assert find_maskable_secrets({option: "postgresql://app:long-and-random@db/app"}, {}) == {"long-and-random"}


@pytest.mark.parametrize("role", ["owner", "members", "app"])
def test_password_is_not_a_name_even_if_its_role_is_named_like_a_manifest_key(role: str) -> None:
    arguments = {"manifest": {"roles": [{"name": role}]}, "passwords": {role: "long-and-random"}}
    assert find_maskable_secrets(arguments, {}) == {"long-and-random"}
