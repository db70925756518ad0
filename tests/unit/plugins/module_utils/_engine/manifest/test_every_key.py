# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that no key of the manifest's spec is accepted and then ignored."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.sections import build_policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.validation.options import Option, Options

#: The only key that is meant for nothing but the readers of the manifest.
COMMENT = ("assertions", "only", "reason")

TABLES = {"type": "table", "schema": "s", "name": "*"}

#: Has an entry in which each key is allowed. Keys that exclude each other need separate entries.
MANIFEST: dict[str, Any] = {
    "schemas": [{"name": "s", "owner": "boss", "profiles": ["reader"]}],
    "profiles": {
        "reader": {
            "grants": [
                {"privileges": ["SELECT"], "object": {"type": "table", "name": "*"}, "future": False},
                {"privileges": ["SELECT"], "object": {"type": "table", "name": "t"}},
            ]
        },
        "x": {},
        "y": {},
    },
    "roles": [
        {"name": "plain"},
        {"name": "app", "login": True, "member_of": [{"name": "staff"}]},
        {"name": "urgent", "temporary_access": {"eligible": "app", "max_duration": "1h"}},
    ],
    "memberships": [
        {"role": "team", "members": [{"name": "app"}]},
        {"role": "people", "members": ["ann"], "manage_logins": True},
    ],
    "grants": [
        {"role": "app", "privileges": ["SELECT"], "object": dict(TABLES), "future": False},
        {"role": "staff", "privileges": ["SELECT"], "object": {**TABLES, "name": "t"}},
    ],
    "default_privileges": [
        {"owner": "boss", "schema": "s", "grant": [{"role": "team", "privileges": ["SELECT"], "on_type": "table"}]}
    ],
    "retirements": [{"role": "gone", "reassign_owned_to": "boss", "databases": {"d": {"reassign_owned_to": "app"}}}],
    "assertions": [
        {"only": [{"name": "app"}], "may": "read", "object": dict(TABLES), "allow": [{**TABLES, "type": "view"}]},
        {"role": "app", "may_not": "write"},
        {"role": "app", "must": "read"},
        {"only": ["app"], "is": "superuser"},
        {"only": ["app"], "tables_have": "row_security"},
    ],
}

#: Two values for each key that does not accept arbitrary names.
SAMPLES: dict[str, list[Any]] = {
    "config": [{"work_mem": "1MB"}, {"work_mem": "2MB"}],
    "database_config": [{"work_mem": "1MB"}, {"work_mem": "2MB"}],
    "max_duration": ["1h", "2h"],
    "password_valid_until": ["2090-01-01T00:00Z", "2091-01-01T00:00Z"],
    "privileges": [["SELECT"], ["UPDATE"]],
    "role_pattern": ["a_{schema}_{profile}", "b_{schema}_{profile}"],
    "security_labels": [{"anon": "MASKED"}, {"anon": None}],
    "until": ["2090-01-01", "2091-01-01"],
}


def list_keys(options: Options, path: tuple[str, ...] = ()) -> Iterator[Any]:
    """Yield the path and the spec of each key that has no keys of its own. ``*`` stands for any name."""
    for key, option in options.items():
        if "values" in option:
            yield from list_keys(option["values"], (*path, key, "*"))
        elif nested := option.get("options") or option.get("of_dict"):
            yield from list_keys(nested, (*path, key))
        elif (*path, key) != COMMENT:
            yield pytest.param((*path, key), option, id=".".join((*path, key)))


def find_entries(value: Any, path: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    """Yield each dict at a path."""
    if isinstance(value, list):
        for item in value:
            yield from find_entries(item, path)
    elif isinstance(value, dict) and not path:
        yield value
    elif isinstance(value, dict):
        inner = list(value.values()) if path[0] == "*" else value.get(path[0])
        yield from find_entries(inner, path[1:])


def list_values(key: str, option: Option) -> list[Any]:
    """Return the values to try. None omits the key."""
    if choices := option.get("choices"):
        return choices if len(choices) > 1 else [*choices, None]
    by_type: dict[str, list[Any]] = {"bool": [True, False], "int": [1, 2]}
    return SAMPLES.get(key) or by_type.get(option["type"], ["x", "y"])


def compile_manifest(manifest: dict[str, Any]) -> Any:
    """Return the parts of the policy that a plan or a report uses, or None if the manifest is invalid."""
    try:
        policy = build_policy(manifest)
    except ManifestInvalid:
        return None
    # These record that a name was mentioned, even by a key that has no effect.
    return replace(policy, named_roles={}, named_as_nonmember=frozenset(), warnings=()), policy.reasons


def test_sample_manifest_is_valid() -> None:
    assert build_policy(MANIFEST).roles["app"].attributes["login"] is True


@pytest.mark.parametrize(("path", "option"), list(list_keys(SECTIONS)))
def test_key_changes_the_policy(path: tuple[str, ...], option: Option) -> None:
    *parents, key = path
    values = list_values(key, option)
    for position, _entry in enumerate(find_entries(MANIFEST, tuple(parents))):
        policies = []
        for value in values:
            manifest = copy.deepcopy(MANIFEST)
            entry = list(find_entries(manifest, tuple(parents)))[position]
            entry.pop(key, None)
            if value is not None:
                entry[key] = value
            policies.append(compile_manifest(manifest))
        valid = [policy for policy in policies if policy is not None]
        if any(policy != valid[0] for policy in valid):
            return
        if values[-1] is None and policies[0] is not None and policies[-1] is None:
            return  # The key has one possible value, and determines the kind of its entry.
    pytest.fail("the key has no effect in manifest/builder.py, or MANIFEST and SAMPLES give it no two valid values")
