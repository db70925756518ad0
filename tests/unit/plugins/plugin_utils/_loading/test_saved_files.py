# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read files as editors and scripts save them, and refuse the others with their cause."""

from __future__ import annotations

import json

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.pg_access.reconcile.plugins.filter.filters import failed_assertions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import read_plan, remove_plans
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy

ROLE = b"roles:\n  - {name: bi}\n"
TABLE = "{type: table, schema: s, name: t}"


def read(directory, content, name="access.yml"):
    (directory / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return read_policy({"manifest": str(directory)})


def refuse(directory, content, name="access.yml"):
    with pytest.raises(ManifestInvalid) as caught:
        read(directory, content, name)
    (problem,) = caught.value.problems
    assert name in problem.text
    return problem.text


def names(prefix, count):
    return f"[{', '.join(f'{prefix}{number}' for number in range(count))}]"


def test_suffix_can_have_capitals(tmp_path):
    assert list(read(tmp_path, ROLE, "AUDIT.YML").roles) == ["bi"]


def test_file_that_notepad_has_renamed_is_not_skipped(tmp_path):
    assert "Rename it" in refuse(tmp_path, ROLE, "audit.yml.txt")


def test_json_manifest_in_a_directory_is_not_skipped(tmp_path):
    (tmp_path / "manifest.schema.json").write_text('{"title": "x"}')
    assert "Rename it" in refuse(tmp_path, '{"assertions": []}', "audit.json")


@pytest.mark.parametrize("indent", [None, "\t"])
@pytest.mark.parametrize("comment", ["Reports \U0001f4ca", "\\ud83d\\udcca", "\\\U0001f4ca"])
def test_json_escapes_are_read(tmp_path, comment, indent):
    text = json.dumps({"roles": [{"name": "bi", "comment": comment}]}, indent=indent)
    assert read(tmp_path, text).roles["bi"].comment == comment


def test_plan_file_can_have_a_byte_order_mark(tmp_path):
    plan = {"database": "shop", "digest": "a", "task": "", "changed": True}
    path = tmp_path / "shop.plan"
    path.write_text(json.dumps({"db1": {"shop": plan}}), encoding="utf-8-sig")
    assert read_plan(str(path), "db1") == {"shop": plan}
    remove_plans(str(path), "db1", [plan])
    assert json.loads(path.read_text(encoding="utf-8")) == {}


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (ROLE + b"# M\xfcller\n", "not valid UTF-8 (line 3)"),
        (b"\xef\xbb\xbf" + ROLE + b"\xfc", "not valid UTF-8 (line 3)"),
        (ROLE.decode().encode("utf-16"), "UTF-16"),
        (ROLE + "# x".encode("utf-16-le"), "U+0000 (line 3)"),
        ("# \u00e4\u00e4\u00e4\u00e4\n\x1b\n\n\n\nroles: []", "U+001B (line 2)"),
        (b"roles:\n\t- {name: bi}\n", "(line 2, column 1): a tab"),
        (b"roles:\n  - name: bi\n  \tlogin: true\n", "(line 3, column 3): a tab"),
        ("roles:\n  - name:\u00a0bi\n    login: true\n", "non-breaking spaces"),
        (ROLE + b"  - {name: web, config: {search_path: 'sales, public;'}}", "semicolon"),
        (ROLE + b"  - {name: web, member_of: bi, staff}", "write a list"),
        (b"```yaml\n" + ROLE, "code fence"),
        (ROLE + b"  - {name: web, until: 2030-01-01T10:00:00+01:75}", "(line 3)"),
        (ROLE + b"  - {name: web, config: {search_path: 'Sales, public'}}", '"Sales" is ambiguous'),
        (ROLE + "  - {name: web, config: {search_path: '\u201c$user\u201d'}}".encode(), "curly quotes"),
    ],
)
def test_refusal_names_its_cause(tmp_path, content, cause):
    assert cause in refuse(tmp_path, content)


def test_quoted_search_path_keeps_its_capitals(tmp_path):
    policy = read(tmp_path, """roles: [{name: web, config: {search_path: '"Sales", $user, \u00c4'}}]""")
    assert policy.roles["web"].config == {"search_path": ("Sales", "$user", "\u00c4")}


OVERSIZED = {
    "bytes": lambda: b"#" * (32 * 1024 * 1024 + 1),
    "values": lambda: "roles: [" + "a," * 2_000_000 + "]",
    "roles": lambda: "roles:\n" + "".join(f"- name: u{number}\n" for number in range(50_001)),
    "generated-roles": lambda: (
        f"schemas: [{{name: {names('s', 26_000)}, profiles: [a, b]}}]\n"
        "profiles: {a: {login: true}, b: {login: true}}"
    ),
    "schemas": lambda: f"schemas: [{{name: {names('s', 84_000)}}}]",
    "members": lambda: f"memberships: [{{role: {names('g', 1000)}, members: {names('u', 1000)}}}]",
    "objects": lambda: (
        f"grants: [{{role: a, privileges: SELECT, object: {{type: table, schema: {names('s', 1000)}, "
        f"name: {names('t', 1000)}}}}}]"
    ),
    "grantees": lambda: (
        f"grants: [{{role: {names('r', 3000)}, privileges: SELECT, object: {{type: table, schema: s, "
        f"name: {names('t', 3000)}}}}}]"
    ),
    "defaults": lambda: (
        f"default_privileges: [{{owner: {names('o', 100)}, schema: {names('s', 100)}, "
        f"grant: [{{role: {names('r', 100)}, privileges: SELECT, on_type: table}}]}}]"
    ),
    "assertions": lambda: (
        f"assertions: [{{only: [], may: read, object: {{schema: {names('s', 1000)}, name: {names('t', 1000)}}}}}]"
    ),
    "profiles": lambda: (
        f"schemas: [{{name: {names('s', 1000)}, profiles: p}}]\n"
        f"profiles: {{p: {{grants: [{{privileges: SELECT, object: {{type: table, name: {names('t', 1000)}}}}}]}}}}"
    ),
}


@pytest.mark.parametrize("case", OVERSIZED)
def test_oversized_manifest_is_refused(tmp_path, case):
    assert "the limit of" in refuse(tmp_path, OVERSIZED[case]())


@pytest.mark.parametrize("character", ["x", "\u00e9"])
def test_size_limit_covers_all_files_of_a_manifest(tmp_path, character):
    padding = b"\n#" + character.encode() * ((17 << 20) // len(character.encode()))
    assert list(read(tmp_path, ROLE + padding, "a.yml").roles) == ["bi"]
    assert "beyond the limit of 32 MiB" in refuse(tmp_path, b"roles: []" + padding, "b.yml")


@pytest.mark.parametrize(
    "entry",
    [
        "assertions: [{only: [], may: read, object: {schema: s, name: \u201cpayment*\u201d}}]",
        "retirements: [{role: dana\u00a0}]",
        'roles: [{name: "web "}]',
        "ignore_roles: \u200bsvc_*",
        f"grants: [{{role: bi, privileges: SELECT, object: {TABLE}, columns: \u2018ssn\u2019}}]",
    ],
)
def test_offline_check_refuses_a_pasted_name(entry):
    with pytest.raises(AnsibleFilterError, match=r"access\.yml: .* \(line 2\): .*Retype it"):
        failed_assertions({"access.yml": f"complete: false\n{entry}"})
