# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the stream for the summary."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible import constants, context
from ansible_collections.pg_access.reconcile.plugins.plugin_utils import _console


@pytest.mark.parametrize(
    ("callback", "extended", "stream"),
    [
        ("default", "", "out"),
        ("ansible.builtin.minimal", "", "out"),
        ("yaml", "", "out"),
        ("community.general.unixy", "", "out"),
        ("awx_display", "", "out"),
        ("awx_display", "ansible.posix.debug", "out"),
        ("awx_display", "json", "err"),
        ("json", "", "err"),
        ("ansible.posix.jsonl", "", "err"),
        ("homemade", "", "err"),
        ("acme.reports.default", "", "err"),
    ],
)
def test_only_callbacks_that_print_text_share_stdout(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], callback: str, extended: str, stream: str
) -> None:
    monkeypatch.setattr(constants, "DEFAULT_STDOUT_CALLBACK", callback)
    monkeypatch.setenv("ORIGINAL_STDOUT_CALLBACK", extended)
    _console.show("summary")
    out, err = capsys.readouterr()
    assert {"out": out, "err": err} == {"out": "", "err": "", stream: "summary\n"}


def test_one_line_output_stays_one_line(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(context, "CLIARGS", {"one_line": True})
    _console.show("summary")
    assert capsys.readouterr() == ("", "summary\n")


def test_no_other_plugin_prints() -> None:
    plugins = Path(_console.__file__).parents[1]
    printing = []
    for path in plugins.rglob("*.py"):
        if "Display()" in path.read_text(encoding="utf-8").replace("Display().warning", ""):
            printing.append(path.name)
    assert printing == ["_console.py"]


def test_line_from_a_managed_host_cannot_control_the_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    _console.show("first\x1b[2K\nforged", "second")
    assert "".join(capsys.readouterr()) == "first\\u001b[2K\\nforged\nsecond\n"


@pytest.mark.parametrize("callback", ["default", "awx_display"])
def test_only_awx_gets_sql_in_parts_that_name_the_host(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], callback: str
) -> None:
    monkeypatch.setattr(constants, "DEFAULT_STDOUT_CALLBACK", callback)
    script = "\n\n".join(f"DROP ROLE r{number};" for number in range(300))
    _console.show_sql(script, "[staging] ")
    parts = capsys.readouterr().out.split("-- [staging] (continued)\n")
    assert "".join(parts) == f"\n-- [staging] Suggested SQL\n{script}\n"
    assert (max(map(len, parts)) < 1024) == (callback == "awx_display")


@pytest.mark.parametrize(
    ("line", "printed"),
    [
        ("  ::any thing::x", r"  \u003a:any thing::x"),
        ("long::ERROR::x", r"long\u003a:ERROR::x"),
        ("a:::set-output name=b::c", r"a:\u003a:set-output name=b::c"),
        ("a###[error] ##vso[b]", r"a#\u0023#[error] \u0023#vso[b]"),
        ("END::integer, 'a'::text, ::1/128, fe80::a, ## b", "END::integer, 'a'::text, ::1/128, fe80::a, ## b"),
    ],
)
def test_line_cannot_be_a_command_to_a_runner(capsys: pytest.CaptureFixture[str], line: str, printed: str) -> None:
    _console.show(line, printed)
    assert "".join(capsys.readouterr()) == f"{printed}\n{printed}\n"
