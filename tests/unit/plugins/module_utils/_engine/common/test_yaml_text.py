# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that exported YAML parses back to the same manifest."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.yaml_text import (
    CommentedEntry,
    quote_string,
    to_yaml,
)

yaml = pytest.importorskip("yaml")

MANIFEST = {
    "schemas": [{"name": "s", "owner": "~"}, {"name": ["on", "tenant_1"]}],
    "roles": [
        {"name": "yes", "comment": "two\nlines: # no comment", "connection_limit": 0},
        {"name": "app", "external": True, "config": {"search_path": '"A b", public', "work_mem": "8MB"}},
    ],
    "memberships": [{"role": "g", "members": ["a", {"name": "1e3", "admin": True}, {"name": "null", "set": False}]}],
    "grants": [
        {"role": "PUBLIC", "privileges": ["ALTER SYSTEM", "SET"], "object": {"type": "parameter", "name": "x.y"}, "state": "absent"},
        {"role": "r", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "t"}, "columns": ["on", "b"]},
        {"role": "r", "privileges": "SELECT", "object": {"type": "large_object", "name": 4242}, "with_grant_option": True},
    ],
    "ignore_roles": ["a*", "\x01*"],
}  # fmt: skip


def test_manifest_round_trip() -> None:
    text = to_yaml(MANIFEST)
    assert yaml.safe_load(text) == MANIFEST
    assert list(yaml.safe_load(text)) == list(MANIFEST)
    assert to_yaml(MANIFEST) == text


def test_short_entry_is_one_line() -> None:
    line = CommentedEntry(
        role="r", privileges=["SELECT", "INSERT"], object={"type": "table", "schema": "s", "name": "*"}
    )
    line.comment = "look"
    assert to_yaml({"roles": MANIFEST["roles"], "grants": [line], "ignore_roles": ["a", "b"]}).splitlines() == [
        "roles:",
        '  - {name: "yes", comment: "two\\nlines: # no comment", connection_limit: 0}',
        '  - {name: app, external: true, config: {search_path: "\\"A b\\", public", work_mem: "8MB"}}',
        "grants:",
        '  - {role: r, privileges: [SELECT, INSERT], object: {type: table, schema: s, name: "*"}}  # look',
        "ignore_roles: [a, b]",
    ]


def test_empty_section_is_valid_yaml() -> None:
    assert yaml.safe_load(to_yaml({"roles": []})) == {"roles": []}


TEXTS = ["", " ", "on", "1", "0x1", "1:2", "- a", "a: b", "#", "'", '"', "\\", "\n", "\r\n", "\t", "\0", "\x07", "\x7f",
         "\x85", "\xa0", "\u2028", "\ufeff", "\ufffd", "é", "\U0001f600", "{{", "{%", "!x", "&a", "*", "%", "@", "`", "a\n\n b "]  # fmt: skip


@pytest.mark.parametrize("text", TEXTS)
def test_any_string_survives_a_round_trip(text: str) -> None:
    for loader in (yaml.SafeLoader, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
        assert yaml.load(quote_string(text), loader) == text
        value: dict[str, Any] = {"roles": [{"name": text, "config": {text: text}}], "ignore_roles": [text]}
        assert yaml.load(to_yaml(value), loader) == value


def test_long_entry_is_split_only_where_necessary() -> None:
    names = [f"a_table_with_a_long_name_{number}" for number in range(6)]
    entry = CommentedEntry(role="r", privileges=["SELECT", "INSERT"], object={"type": "table", "name": names})
    entry.comment = "look"
    assert to_yaml({"grants": [entry]}).splitlines() == [
        "grants:",
        "  # look",
        "  - role: r",
        "    privileges: [SELECT, INSERT]",
        "    object:",
        "      type: table",
        "      name:",
        *(f"        - {name}" for name in names),
    ]


@pytest.mark.parametrize("text", [*TEXTS, "word", "two words ", "  ", "---", "\\ "])
@pytest.mark.parametrize("count", [70, 151, 400])
def test_long_string_is_wrapped_and_survives_a_round_trip(text: str, count: int) -> None:
    long = text * count
    entry = CommentedEntry(name=long, config={long: long}, members=[long, {"name": long}, [long]])
    entry.comment = "remark " * count + "x" * count
    value = {"roles": [entry], "ignore_roles": [long]}
    written = to_yaml(value)
    for loader in (yaml.SafeLoader, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
        assert yaml.load(written, loader) == value
    for line in written.splitlines():
        assert len(line) <= 160
        assert line == line.rstrip(" ")
