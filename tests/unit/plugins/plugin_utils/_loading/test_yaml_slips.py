# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Refuse slips in YAML that would silently drop a restriction, and accept the valid text that resembles them."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy

ROLE = "roles:\n  - name: app\n"


def read_file(directory: Path, text: str, **options: str) -> Policy:
    (directory / "access.yml").write_text(text, encoding="utf-8")
    return read_policy({"manifest": str(directory / "access.yml"), **options})


def check_refused(directory: Path, text: str, line: int, **options: str) -> str:
    """Check that the file has problems only on this line, and return everything that they show."""
    with pytest.raises(ManifestInvalid) as caught:
        read_file(directory, text, **options)
    problems = caught.value.problems
    assert {(problem.file, problem.line) for problem in problems} == {(str(directory / "access.yml"), line)}
    return str(caught.value) + str([problem.as_dict() for problem in problems])


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (ROLE + "    config: {default_transaction_read_only=on}", 3),
        (ROLE + "    database_config: {log_statement:all}", 3),
        (ROLE + "    config: {search_path: sales, public}", 3),
        (ROLE + "    config:\n      jit: off\n      work_mem:\n      lock_timeout: 1s", 5),
        ("profiles:\n  p:\n    config: {work_mem: null}", 3),
    ],
)
def test_setting_without_a_value_is_refused(tmp_path: Path, text: str, line: int) -> None:
    check_refused(tmp_path, text, line)


def test_setting_without_a_value_is_refused_in_a_pgroles_file(tmp_path: Path) -> None:
    check_refused(tmp_path, ROLE + "    config: {jit=off}", 3, manifest_format="pgroles")


@pytest.mark.parametrize(
    "settings",
    ["{app.key=s3cret}", "{app.key:s3cret}", "{app.key s3cret}", "{app.key: a,s3cret}", "{app.key: 1,73737}"],
)
def test_error_for_a_setting_does_not_show_its_value(tmp_path: Path, settings: str) -> None:
    shown = check_refused(tmp_path, f"{ROLE}    config: {settings}", 3)
    assert "roles[0].config" in shown
    assert "s3cret" not in shown and "73737" not in shown


def test_error_for_a_setting_without_braces_does_not_show_its_value(tmp_path: Path) -> None:
    shown = check_refused(tmp_path, "profiles:\n  p:\n    config:\n      app.key=s3cret", 4)
    assert "profiles.p.config" in shown and "s3cret" not in shown


@pytest.mark.parametrize("labels", ["{anon:MASKED}", "{anon=MASKED}", "{anon MASKED}"])
def test_label_without_a_value_is_refused(tmp_path: Path, labels: str) -> None:
    check_refused(tmp_path, f"{ROLE}    security_labels: {labels}", 3)


@pytest.mark.parametrize("name", ["search_path", "temp_tablespaces", "session_preload_libraries"])
@pytest.mark.parametrize("value", ["'stock', 'public'", "'stock, public'", "stock, 'public'", "''"])
def test_list_in_single_quotes_is_refused(tmp_path: Path, name: str, value: str) -> None:
    check_refused(tmp_path, f'{ROLE}    config:\n      {name}: "{value}"', 4)


@pytest.mark.parametrize(
    "items", ["  - a*\n   - b", "  - a*\n\n   - b", "  - a*\n      - b\n  - c", "  - a*\r\n   - b\r\n"]
)
def test_item_that_swallows_the_next_is_refused(tmp_path: Path, items: str) -> None:
    check_refused(tmp_path, f"ignore_roles:\n{items}", 2)


def test_wrapped_item_with_a_dash_can_be_quoted_as_the_hint_says(tmp_path: Path) -> None:
    assert "quote" in check_refused(tmp_path, "ignore_roles:\n  - sales -\n    east", 2)
    assert list(read_file(tmp_path, 'ignore_roles:\n  - "sales -\n    east"').ignore_roles) == ["sales - east"]


def test_similar_text_is_accepted(tmp_path: Path) -> None:
    text = """
    roles:
      - name: app
        comment: A long comment
          - with a dash
        security_labels: {anon: null}
        config:
          search_path: o'brien, "'quoted'", "a, 'b'",
            public
          application_name: "'app'"
    ignore_roles:
      - a - b
      - "c
        - d"
      - e
        f-g
    grants:
      - role: app
        privileges: EXECUTE
        object:
          type: function
          schema: public
          name:
            - total(integer,
              date)
    """
    policy = read_file(tmp_path, text)
    app = policy.roles["app"]
    assert app.comment == "A long comment - with a dash"
    assert app.security_labels == {"anon": None}
    assert app.config == {"search_path": ("o'brien", "'quoted'", "a, 'b'", "public"), "application_name": ("'app'",)}
    assert set(policy.ignore_roles) == {"a - b", "c - d", "e f-g"}
    assert len(policy.grants) == 1
