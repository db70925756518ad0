# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the evaluation of assertions without a server."""

from __future__ import annotations

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.pg_access.reconcile.plugins.filter.filters import failed_assertions
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.offline_assertions import evaluate_assertions

MANIFEST = """
schemas: [{name: "tenant_*", owner: t_owner}, {name: billing, owner: app_owner}]
roles: [{name: team}, {name: etl, login: true}, {name: writer, login: true}, {name: app_owner}, {name: t_owner}]
memberships: [{role: team, members: etl}]
grants:
  - {role: writer, privileges: [SELECT, INSERT], object: {type: table, schema: billing, name: "*"}}
  - {role: writer, privileges: SELECT, object: {type: table, schema: "tenant_*", name: "*"}}
"""


def evaluate(*lines: str) -> list[str]:
    """Evaluate the assertions in the last line, and return the violations without the assertion's text."""
    found = failed_assertions({"a.yml": MANIFEST, "b.yml": "\n".join(lines)})
    assert all(text.startswith(f"b.yml: assertions[0] (line {len(lines)}): assertion failed: ") for text in found)
    return [text.partition("assertion failed: ")[2].partition("; expected: ")[0] for text in found]


def test_manifest_that_satisfies_its_assertions() -> None:
    assert (
        evaluate("assertions: [{only: writer, may: write, object: {schema: billing}}, {role: etl, may_not: read}]")
        == []
    )


def test_must_is_counted_but_needs_a_server() -> None:
    assert evaluate("assertions: [{role: etl, must: read}]") == []
    assertions = [
        {"role": "etl", "must": "read"},
        {"role": "etl", "must": "connect"},
        {"role": "etl", "may_not": "write"},
    ]
    assert evaluate_assertions([{"assertions": assertions}]) == ([], 1, 2)


def test_violating_entries_are_named() -> None:
    grants = "grants: [{role: team, privileges: UPDATE, object: {type: table, schema: billing, name: invoices}}]"
    only = "assertions: [{only: writer, may: write, object: {schema: billing}}]"
    assert evaluate(grants, only) == [
        'role "etl" has UPDATE on billing.invoices through "team", see b.yml: grants[0] (line 1)'
    ]
    assert evaluate('assertions: [{only: [], may: read, object: {schema: "tenant_*"}}]') == [
        'role "writer" has SELECT on tenant_*.*, see a.yml: grants[1] (line 7)',
        'role "writer" has SELECT on future tables in tenant_* (created by "t_owner")',
    ]


def test_settings_need_no_server() -> None:
    profile = "profiles: {reader: {config: {search_path: '{schema}'}}}"
    role = "roles: [{name: web, login: true, config: {work_mem: 64MB}}]"
    assert (
        evaluate(profile, "schemas: [{name: shop, profiles: reader}]", role, "assertions: [{role: web, may_not: read}]")
        == []
    )


def test_mistakes_are_reported_with_their_file() -> None:
    with pytest.raises(AnsibleFilterError) as caught:
        evaluate("assertions: [{only: writer, may_not: write}]")
    assert str(caught.value).startswith("b.yml: assertions[0] (line 1): invalid combination of keys in an assertion")


def test_attributes_and_server_file_roles_need_no_server() -> None:
    roles = "roles: [{name: capture, replication: true}]"
    members = "memberships: [{role: capture, members: etl}, {role: pg_read_server_files, members: team}]"
    assert evaluate(roles, members, "assertions: [{only: writer, may: read, object: {schema: billing}}]") == [
        'role "etl" can read server files through "team" > "pg_read_server_files", which can lead to superuser access',
        'role "etl" has REPLICATION through "capture", which exposes all data',
    ]


def test_only_a_server_knows_whether_row_security_is_enabled() -> None:
    assert evaluate("assertions: [{tables_have: row_security, object: {schema: billing}}]") == []


def test_names_under_except_need_no_server() -> None:
    target = '{type: table, schema: billing, name: "*", except: cards}'
    grants = f"grants: [{{role: team, privileges: SELECT, object: {target}, future: false}}]"
    assert evaluate(grants, "assertions: [{role: etl, may_not: write}]") == []
    (violation,) = evaluate(grants, "assertions: [{role: etl, may_not: read}]")
    assert "SELECT on billing.*" in violation
    assert evaluate(grants, "assertions: [{role: etl, may_not: read, object: {schema: billing, name: cards}}]") == []


def test_text_can_come_from_a_lookup() -> None:
    class UnsafeText(str):
        def __str__(self) -> str:  # pylint: disable=invalid-str-returned
            return self

    assert failed_assertions({"a.yml": UnsafeText(MANIFEST)}) == []
