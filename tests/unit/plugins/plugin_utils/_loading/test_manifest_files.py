# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test manifest files: mistakes that YAML would silently accept, and the merging of several files."""

from __future__ import annotations

import os
import textwrap
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import from_microseconds

pytest.importorskip("yaml")

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    Finding,
    ManifestInvalid,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.declarations import EntryCollector
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading import yaml_parser
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read_files


def write(parent: Path, text: str, name: str = "access.yml") -> str:
    path = parent / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(textwrap.dedent(text), encoding="utf-8")
    return str(path)


def read(parent: Path, *texts: str) -> EntryCollector:
    names = ["access.yml"] if len(texts) == 1 else [f"{chr(ord('a') + number)}.yml" for number in range(len(texts))]
    paths = [write(parent, text, name) for text, name in zip(texts, names)]
    return read_files(paths)


def problems(parent: Path, *texts: str) -> tuple[Finding, ...]:
    with pytest.raises(ManifestInvalid) as caught:
        read(parent, *texts)
    return caught.value.problems


def only(parent: Path, *texts: str) -> Finding:
    found = problems(parent, *texts)
    assert len(found) == 1, [problem.text for problem in found]
    return found[0]


def file_problems(path: Path) -> list[Finding]:
    with pytest.raises(ManifestInvalid) as caught:
        read_files([str(path)])
    return list(caught.value.problems)


def test_file_sections_are_loaded(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        roles:
          - {name: app, login: yes, connection_limit: 5, password_valid_until: 2027-01-31T00:00:00+01:00}
        grants:
          - role: PUBLIC
            privileges: [CREATE]
            object: {type: schema, name: public}
            state: absent
        """,
    )
    assert manifest.roles["app"].source == "access.yml: roles[0]"
    assert manifest.roles["app"].attributes == {
        "login": True,
        "connection_limit": 5,
        "valid_until": from_microseconds(1801350000 * 10**6),
    }
    assert manifest.grants[0].name == "public"


# Each case has the file's content, the expected path and the expected message.
RULES: list[tuple[str, str, str]] = [
    ("roles: [{name: 010}]", "roles[0].name", "must be a string, not the number 010. Hint: Quote it"),
    ("roles: [{name: 12:30}]", "roles[0].name", "must be a string, not the number 12:30. Hint: Quote it"),
    ("roles: [{name: 1.10}]", "roles[0].name", "must be a string, not the number 1.10"),
    ("roles: [{name: no}]", "roles[0].name", "must be a string, not the boolean false"),
    ("roles: [{name: 2027-01-31}]", "roles[0].name", "must be a string, not the date 2027-01-31"),
    ("roles: [{name: app, comment: 2027-01-31 10:00:00}]", "roles[0].comment", "must be a string, not the date"),
    ("roles: [{name: app, connection_limit: 010}]", "roles[0].connection_limit", "not the number 010"),
    ("roles: [{name: app, connection_limit: 12:30}]", "roles[0].connection_limit", "not the number 12:30"),
    ("roles: [{name: app, connection_limit: 0x10}]", "roles[0].connection_limit", "not the number 0x10"),
    ("roles: [{name: app, connection_limit: '5'}]", "roles[0].connection_limit", "must be a decimal integer"),
    ("roles: [{name: app, connection_limit: 1_0}]", "roles[0].connection_limit", "not the number 1_0"),
    (
        "grants: [{role: PUBLIC, privileges: [SELECT], object: {type: large_object, name: 010}}]",
        "grants[0].object.name",
        "must be a string, not the number 010. Hint: Quote it",
    ),
    (
        "grants: [{role: PUBLIC, privileges: [SELECT], object: {type: large_object, name: 0}}]",
        "grants[0].object.name",
        '"0" is not a valid large object OID',
    ),
    (f"roles: [{{name: {'9' * 5000}}}]", "roles[0].name", f"must be a string, not the number {'9' * 70}..."),
    ("roles: [{name: app, login: 'true'}]", "roles[0].login", 'must be true or false, not the string "true"'),
    *(
        (f"roles: [{{name: app, password_valid_until: {text}}}]", "roles[0].password_valid_until", words)
        for text, words in (
            ("2027-01-31", "is not a valid timestamp"),
            ("2027-01-31 10:00:00", "has no time zone"),
            ("2027-13-31T10:00:00Z", "is not a valid timestamp"),
        )
    ),
    # keys
    ("roles: [{name: app, login: true, login: false}]", "roles[0].login", 'duplicate key "login" (lines 1 and 1)'),
    ("roles: []\ngrants: []\nroles: []", "roles", 'duplicate key "roles" (lines 1 and 3)'),
    ("profiles:\n  a: {}\n  a: {}", "profiles.a", 'duplicate key "a" (lines 2 and 3)'),
    ("roles: [{name: app, on: 1}]", "roles[0].on", "unknown key"),
    ("roles: [{name: app, 5: 1}]", "roles[0].5", "unknown key 5"),
    ("roles: [{name: app, null: 1}]", "roles[0].null", "unknown key null"),
    ("roles: [{name: app, [a]: 1}]", "roles[0]", "has a key that is not a string"),
    ("rolez: []", "rolez", 'unknown key "rolez". Hint: Did you mean "roles"?'),
    ("databases: {}", "databases", "is a module option, not a manifest section"),
    ("reconciliation_mode: adopt", "reconciliation_mode", "is a module option, not a manifest section"),
    ("login_password: x", "login_password", "is a module option, not a manifest section"),
    # templates, vault and other tags
    ("roles: [{name: '{{ name }}'}]", "roles[0].name", "contains a template. Hint: Manifest files are not templated"),
    ("roles: [{name: app, comment: 'a {% if x %}'}]", "roles[0].comment", "contains a template"),
    ("roles: [{name: {{ name }}}]", "roles[0].name", "has a key that is not a string, possibly an unquoted template"),
    ("'{{ x }}': 1\nroles: []", "", "contains a template"),
    (
        "roles:\n  - name: !vault |\n      $ANSIBLE_VAULT;1.1;AES256\n      61\n",
        "roles[0].name",
        "is an inline !vault value",
    ),
    ("roles: [{name: !unsafe app}]", "roles[0].name", "which YAML reads as a tag"),
    ("roles: [{name: !!binary YQ==}]", "roles[0].name", "has the unsupported YAML type binary"),
    ("roles: !!set {a, b}", "roles", "has the unsupported YAML type set"),
    ("roles: &r [*r]", "roles[0]", "is an alias of a value that contains it"),
    # the file as a whole
    ("", "", "is empty"),
    ("# only a comment\n", "", "is empty"),
    ("{}", "", "is empty"),
    ("- roles", "", "must be a dict of sections"),
    ("just text", "", "must be a dict of sections"),
    ("roles: [", "", "is not valid YAML (line "),
    ("roles: []\n---\nroles: []", "", "Only a file of Kubernetes resources can have several documents"),
    ("{% for r in x %}\nroles: []\n", "", "Manifest files are not templated"),
    ("roles: [{name: app, comment: *nope}]", "", "is not valid YAML"),
]


@pytest.mark.parametrize("text, path, message", RULES, ids=[f"{rule[1]}-{n}" for n, rule in enumerate(RULES)])
def test_each_error_is_reported_once_with_its_path(tmp_path: Path, text: str, path: str, message: str) -> None:
    problem = only(tmp_path, text)
    assert problem.path == (f"access.yml: {path}" if path else "access.yml")
    assert message in f"{problem.message}. Hint: {problem.hint}"
    assert problem.file == str(tmp_path / "access.yml")
    assert problem.text.startswith("access.yml")


def test_pure_python_parser_gives_the_same_result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(yaml_parser, "_LOADER", yaml_parser.yaml.SafeLoader)
    for text, path, message in RULES:
        problem = only(tmp_path, text)
        assert problem.path == (f"access.yml: {path}" if path else "access.yml")
        assert message in f"{problem.message}. Hint: {problem.hint}"


def test_anchors_and_merge_keys_work_and_explicit_keys_win(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        roles:
          - &base {name: a, login: true, inherit: false}
          - {<<: *base, name: b, inherit: true}
        grants:
          - {role: a, privileges: &p [USAGE], object: &o {type: schema, name: s}}
          - {role: b, privileges: *p, object: *o}
        """,
    )
    assert {name: role.attributes for name, role in manifest.roles.items()} == {
        "a": {"login": True, "inherit": False},
        "b": {"login": True, "inherit": True},
    }
    assert manifest.grants[1].name == "s"


def test_no_message_quotes_the_text_of_a_broken_file(tmp_path: Path) -> None:
    for text in ("roles: [{name: a, password: s3cret\n", "password: *s3cret", "a: 's3cret\n", "password: s3cret: x\n"):
        found = problems(tmp_path, text)
        assert "s3cret" not in repr(found)


def test_invalid_utf8_and_byte_order_marks(tmp_path: Path) -> None:
    path = tmp_path / "access.yml"
    path.write_bytes(b"\xef\xbb\xbfroles: [{name: app}]")
    assert set(read_files([str(path)]).roles) == {"app"}
    path.write_bytes(b"roles: [{name: \xff}]")
    with pytest.raises(ManifestInvalid) as caught:
        read_files([str(path)])
    assert "is not valid UTF-8" in caught.value.problems[0].message


@pytest.mark.parametrize("text", ["[" * 200_000, "- " * 200_000, "{a: " * 101 + "}" * 101], ids=len)
def test_deep_nesting_is_a_problem_and_not_a_crash(tmp_path: Path, text: str) -> None:
    message = only(tmp_path, f"roles:\n  {text}").message
    assert "nest" in message and "line 2" in message


# Selecting files


def failed(raw: dict[str, Any]) -> list[tuple[str, str]]:
    with pytest.raises(ManifestInvalid) as caught:
        read_policy(raw)
    return [(str(problem.path), problem.message) for problem in caught.value.problems]


def test_files_that_cannot_be_read(tmp_path: Path) -> None:
    path = write(tmp_path, "roles: [{name: app}]")
    os.mkfifo(tmp_path / "pipe")
    found = failed(
        {"manifest": [str(tmp_path / "none.yml"), "", "/a\0b", "/dev/zero", str(tmp_path / "pipe"), path, path]}
    )
    assert {place for place, _text in found} == {"manifest"}
    assert ["not found" in text or "cannot be read" in text for _place, text in found[:5]] == [True] * 5, found
    assert "is listed twice" in found[5][1]


def test_directory_expands_to_its_files(tmp_path: Path) -> None:
    write(tmp_path, "roles: [{name: app}]")
    write(tmp_path, "roles: [{name: bi}]", "more.yaml")
    write(tmp_path, "not for us", "notes.txt")
    assert set(read_files([str(tmp_path)]).roles) == {"app", "bi"}
    (tmp_path / "empty").mkdir()
    assert "contains no .yml or .yaml files" in failed({"manifest": [str(tmp_path / "empty")]})[0][1]


def test_files_and_inline_sections_are_merged(tmp_path: Path) -> None:
    path = write(tmp_path, "roles: [{name: app}]")
    assert set(read_policy({"manifest": [path], "roles": [{"name": "bi"}]}).roles) == {"app", "bi"}
    found = failed({"manifest": [path], "roles": [{"name": "app"}], "passwords": {"app": 1}})
    assert [place for place, _text in found] == ["access.yml: roles[0]", "passwords.app"]


def test_several_files_are_merged(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        profiles: {reader: {grants: [{privileges: [USAGE], object: {type: schema}}]}}
        roles: [{name: o}]
        schemas: [{name: s, owner: o, profiles: [reader]}]
        """,
        """
        profiles: {writer: {grants: [{privileges: [CREATE], object: {type: schema}}]}}
        roles: [{name: app}]
        schemas: [{name: s, profiles: [writer]}]
        memberships: [{role: s_writer, members: app}]
        """,
    )
    assert [role.source for role in manifest.roles.values()] == ["a.yml: roles[0]", "b.yml: roles[0]"]
    policy = read_policy({"manifest": [str(tmp_path / "a.yml"), str(tmp_path / "b.yml")]})
    assert set(policy.roles) == {"o", "app", "s_reader", "s_writer"}
    assert policy.schemas["s"].owner == "o"


def test_patterns_from_all_files_apply(tmp_path: Path) -> None:
    assert read(tmp_path, "ignore_roles: a_*", "ignore_roles: [b_*, c]").ignore_roles == ("a_*", "b_*", "c")


RULE = "{role: app, privileges: [%s], object: {type: table, schema: s, name: t}}"

TWICE: list[tuple[str, str, str, str]] = [
    (
        "roles: [{name: x}]",
        "roles: [{name: y}, {name: x}]",
        "roles[1]",
        'role "x" is declared twice: in a.yml: roles[0] and',
    ),
    (
        "profiles: {p: {}}",
        "profiles: {p: {}}",
        "profiles.p",
        'profile "p" is declared twice: in a.yml: profiles.p and',
    ),
    (
        "schemas: [{name: s, owner: a}]",
        "schemas: [{name: s, owner: a}]",
        "schemas[0].owner",
        'owner of schema "s" is declared twice: in a.yml: schemas[0].owner and in b.yml: schemas[0].owner',
    ),
    (
        "memberships: [{role: g, members: [{name: m}]}]",
        "memberships: [{role: g, members: [{name: n}, {name: m}]}]",
        "memberships[0].members[1]",
        'membership of "m" in "g" is declared in two files: in a.yml: memberships[0].members[0] and',
    ),
    (
        "memberships: [{role: g, members: [{name: m}]}]",
        "roles: [{name: m, member_of: [g]}]",
        "roles[0].member_of[0]",
        'membership of "m" in "g" is declared in two files: in a.yml: memberships[0].members[0] and',
    ),
    (
        "role_pattern: '{profile}'",
        "role_pattern: 'x{profile}'",
        "role_pattern",
        '"x{profile}" differs from "{profile}" in a.yml: role_pattern',
    ),
]


def find_conflicts(parent: Path, one: str, other: str) -> list[Finding]:
    """Return the conflicts between two files."""
    paths = [write(parent, one, "a.yml"), write(parent, other, "b.yml")]
    try:
        read_policy({"manifest": paths})
    except ManifestInvalid as invalid:
        return list(invalid.problems)
    return []


@pytest.mark.parametrize("one, other, path, message", TWICE, ids=[case[2] for case in TWICE])
def test_duplicate_declaration_names_both_files(tmp_path: Path, one: str, other: str, path: str, message: str) -> None:
    (problem,) = find_conflicts(tmp_path, one, other)
    assert problem.path == f"b.yml: {path}"
    assert problem.file == str(tmp_path / "b.yml")
    assert message in f"{problem.message}. Hint: {problem.hint}"


@pytest.mark.parametrize(
    "one, other",
    [
        (f"grants: [{RULE % 'SELECT'}]", f"grants: [{RULE % 'INSERT, SELECT'}]"),
        ("memberships: [{role: g, members: [{name: m}]}]", "memberships: [{role: g, members: [{name: n}]}]"),
        ("schemas: [{name: s, owner: a}]", "schemas: [{name: s}]"),
    ],
)
def test_additive_entries_can_span_two_files(tmp_path: Path, one: str, other: str) -> None:
    assert find_conflicts(tmp_path, one, other) == []


def test_a_schema_twice_in_one_file_is_an_error(tmp_path: Path) -> None:
    assert only(tmp_path, "schemas: [{name: s}, {name: s}]").path == "access.yml: schemas[1]"


def test_files_with_the_same_name_are_identified_by_full_path(tmp_path: Path) -> None:
    paths = [write(tmp_path, "roles: [{name: 5}]", f"{parent}/access.yml") for parent in ("x", "y")]
    with pytest.raises(ManifestInvalid) as caught:
        read_files(paths)
    assert [problem.path for problem in caught.value.problems] == [f"{path}: roles[0].name" for path in paths]


def test_errors_within_and_between_files_are_reported_together(tmp_path: Path) -> None:
    paths = [
        write(tmp_path, "roles: [{name: app, lgin: true}]\nschemas: [{name: s, profiles: [edtor]}]", "a.yml"),
        write(tmp_path, "profiles: {editor: {}}\nroles: [{name: ''}]", "b.yml"),
    ]
    assert failed({"manifest": paths}) == [
        ("a.yml: roles[0].lgin", 'unknown key "lgin"'),
        ("b.yml: roles[0].name", "must not be empty"),
        ("a.yml: schemas[0].profiles[0]", 'unknown profile "edtor"'),
    ]


def test_an_unreadable_file_does_not_make_its_roles_unknown(tmp_path: Path) -> None:
    raw = {"manifest": [write(tmp_path, "roles: []"), str(tmp_path / "none.yml")], "passwords": {"app": "x"}}
    assert [place for place, _text in failed(raw)] == ["manifest"]


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("!!bool x", 'must be true or false, not the string "x"'),
        ("!!bool ''", "must not be empty"),
    ],
)
def test_explicit_tag_is_rejected(tmp_path: Path, value: str, message: str) -> None:
    path = tmp_path / "access.yml"
    path.write_text(f"roles: [{{name: app, login: {value}}}]\n", encoding="utf-8")
    assert [message in problem.message for problem in file_problems(path)] == [True]


@pytest.mark.parametrize("value", ["!!timestamp x", "!!timestamp 2027-01-31T25:00:00Z"])
def test_invalid_timestamp(tmp_path: Path, value: str) -> None:
    path = tmp_path / "access.yml"
    path.write_text(f"roles: [{{name: app, password_valid_until: {value}}}]\n", encoding="utf-8")
    assert ["is not a valid timestamp" in problem.message for problem in file_problems(path)] == [True]


@pytest.mark.parametrize(
    "last",
    ["roles: *l9", "roles: [{name: x, nonsense: *l9}]", "roles: [{name: x, password: *l9}]", "roles: [{<<: *m9}]"],
)
def test_billion_laughs_is_rejected(tmp_path: Path, last: str) -> None:
    lines = ["l0: &l0 [x]", "m0: &m0 {x: x}"]
    for number in range(1, 10):
        lines.append(f"l{number}: &l{number} [{', '.join([f'*l{number - 1}'] * 10)}]")
        lines.append(f"m{number}: &m{number} {{<<: [{', '.join([f'*m{number - 1}'] * 10)}]}}")
    path = tmp_path / "access.yml"
    path.write_text("\n".join([*lines, last]), encoding="utf-8")
    (problem,) = file_problems(path)
    assert problem.message == "has aliases that expand to more than 500000 values"


def test_entries_can_share_values_through_aliases(tmp_path: Path) -> None:
    rules = "".join(f"- {{role: r{number}, privileges: *rw, object: *t}}\n" for number in range(2000))
    roles = ", ".join(f"{{name: r{number}}}" for number in range(2000))
    first = "- {role: r0, privileges: &rw [SELECT, INSERT], object: &t {type: table, schema: s, name: '*'}}"
    path = tmp_path / "access.yml"
    path.write_text(f"roles: [{roles}]\ngrants:\n{first}\n{rules}", encoding="utf-8")
    assert len(read_files([str(path)]).grants) == 2001


def test_symlink_must_stay_within_its_directory(tmp_path: Path) -> None:
    """Kubernetes volumes use such links. The directory itself may also be a link."""
    (tmp_path / "..data").mkdir()
    write(tmp_path / "..data", "roles: [{name: app}]")
    (tmp_path / "access.yml").symlink_to("..data/access.yml")
    (tmp_path / "current").symlink_to("..data")
    for path in ("access.yml", "current/access.yml"):
        assert set(read_files([str(tmp_path / path)]).roles) == {"app"}
    (tmp_path / "..data" / "out.yml").symlink_to(write(tmp_path, "roles: []", "other.yml"))
    (problem,) = file_problems(tmp_path / "..data" / "out.yml")
    assert problem.path == "manifest"
    assert "symbolic link that points outside its own directory" in problem.message


@pytest.mark.parametrize(
    "text",
    [
        "hush: 1",
        "hush: 1\nhush: 2",
        "hush: {hush: !x 1}",
        "'{{ hush }}': 1",
        "root:hush:0\nhush:x",
        "a: hush\n hush: [",
        "[hush]",
    ],
)
def test_no_message_quotes_a_file_that_is_not_a_manifest(tmp_path: Path, text: str) -> None:
    assert "hush" not in repr(problems(tmp_path, text))


@pytest.mark.parametrize("path", ["shop", "shop/", "shop/.", "shop/vars.yml", "shop/sub", "chain", "up/private"])
def test_symlinked_directory_cannot_leave_its_parent(tmp_path: Path, path: str) -> None:
    for directory in ("private", "private/sub"):
        write(tmp_path / directory, "{payment_token: x, roles: []}", "vars.yml")
    access = tmp_path / "access"
    access.mkdir()
    (access / "shop").symlink_to("../private")
    (access / "chain").symlink_to("shop")
    (access / "up").symlink_to("..")
    with pytest.raises(ManifestInvalid) as caught:
        read_files([f"{access}/{path}"])
    (problem,) = caught.value.problems
    assert "symbolic link" in problem.message
