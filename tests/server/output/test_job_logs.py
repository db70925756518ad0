# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that no name becomes a command to the runner that reads a job's log."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database, paste
from tests.support.playbooks import SHOP, Played, play

ROLE = "::error::x"
TABLE = "##[error]x ::add-mask::y"
GROUP = "a ::warning file=b::c ##vso[task.complete]"

GRANT = {"role": GROUP, "privileges": "SELECT", "object": {"type": "table", "schema": "sales", "name": TABLE}}
MANIFEST = {"roles": [{"name": GROUP, "comment": f"it's a\\b {TABLE}"}], "grants": [GRANT]}


@pytest.fixture(autouse=True)
def _names(db: Database, tmp_path: Path) -> None:
    db.sql(f'CREATE SCHEMA sales; CREATE ROLE "{ROLE}" LOGIN; CREATE TABLE sales."{TABLE}" ()')
    db.sql(f'GRANT USAGE ON SCHEMA sales TO "{ROLE}"; GRANT SELECT ON sales."{TABLE}" TO "{ROLE}"')
    (tmp_path / "access.yml").write_text(json.dumps(MANIFEST), encoding="utf-8")


def check_text(text: str) -> None:
    """Check for commands, including those that would start a line if it were wrapped at any position."""
    assert "\\u0023#[error]x" in text or "\\u003a:error::x" in text, text
    assert not re.findall(r"(?m)^\s*::.*|.*(?:##\[|##vso\[|::error|::warning|::add-mask).*", text)


def run_task(db: Database, directory: Path, options: dict[str, Any], *words: str, **keywords: Any) -> Played:
    task = {"pg_access.reconcile.pg_role_reconcile": {"login_db": db.name, "facts": False, **options}, **keywords}
    playbook = [{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]
    (directory / "site.yml").write_text(json.dumps(playbook), encoding="utf-8")
    return play(db, directory, "site.yml", "--check", "--diff", *words, COLUMNS="80")


@pytest.mark.parametrize("name", ["who_can", pytest.param("check_pull_request", marks=pytest.mark.slow)])
def test_bundled_playbook_prints_names_as_text(db: Database, tmp_path: Path, name: str) -> None:
    variables = json.dumps({"login_db": db.name, "manifest": "access.yml", "table": f"sales.{TABLE}"})
    played = play(db, tmp_path, f"pg_access.reconcile.{name}", "-v", "--diff", "-e", variables)
    assert played.status == 0, played.output
    check_text(played.output)
    if name == "check_pull_request":
        check_text((tmp_path / "comment.md").read_text(encoding="utf-8"))


@pytest.mark.slow
def test_offline_check_prints_names_as_text(db: Database, tmp_path: Path) -> None:
    manifest = {**MANIFEST, "assertions": [{"role": GROUP, "may_not": "read"}]}
    (tmp_path / "access.yml").write_text(json.dumps(manifest), encoding="utf-8")
    check_text(play(db, tmp_path, "pg_access.reconcile.check_assertions", "-e", "manifest=access.yml").output)


@pytest.mark.parametrize("as_module", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_warnings_and_errors_print_names_as_text(db: Database, tmp_path: Path, as_module: bool) -> None:
    (tmp_path / "python").write_text(f'#!/bin/sh\nexec {sys.executable} "$@"\n', encoding="utf-8")
    (tmp_path / "python").chmod(0o755)
    words = ["-e", f"ansible_python_interpreter={tmp_path}/python"] if as_module else []

    def refer_to(name: str) -> dict[str, Any]:
        return {"manifest": {**MANIFEST, "grants": [{**GRANT, "object": {**GRANT["object"], "name": name}}]}}

    played = run_task(db, tmp_path, refer_to(f"{TABLE}z*"), "-v", *words)
    assert played.status == 0 and "[WARNING]" in played.output, played.output
    check_text(played.output)
    for options in (refer_to(f"{TABLE}z"), {"manifest": {TABLE: []}}):
        played = run_task(db, tmp_path, options, *words, register="result")
        assert played.status == 2, played.output
        check_text(played.output)


def test_returned_data_has_the_true_names(db: Database, tmp_path: Path) -> None:
    has_name = f"{json.dumps(TABLE)} in result.access_changes | to_json"
    played = run_task(db, tmp_path, {"manifest": "access.yml"}, register="result", failed_when=f"not ({has_name})")
    assert played.status == 0, played.output
    check_text(played.output)


def test_printed_sql_has_the_same_effect(db: Database, tmp_path: Path) -> None:
    db.sql(f'CREATE ROLE adm LOGIN CREATEROLE; CREATE ROLE "{GROUP}" SUPERUSER; CREATE ROLE "##[x"')
    db.sql(f'REVOKE ALL ON SCHEMA sales FROM "{ROLE}"; REVOKE ALL ON sales."{TABLE}" FROM "{ROLE}"')
    manifest = {**MANIFEST, "roles": [{**MANIFEST["roles"][0], "superuser": True, "member_of": "##[x"}]}
    played = run_task(db, tmp_path, {"manifest": manifest, "login_user": "adm"})
    check_text(played.output)
    (script,) = re.findall(r"(?ms)^-- Run in psql.*?-- End of the SQL", played.output)
    paste(db, script.replace(SHOP, db.name))
    comment = db.value("SELECT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolname = %s", GROUP)
    assert comment == MANIFEST["roles"][0]["comment"]
    assert GROUP in db.value("SELECT relacl::text FROM pg_class WHERE relname = %s", TABLE)


def test_secret_is_recognized_despite_its_escapes(db: Database) -> None:
    password = "tulip-##[7-marble"
    manifest = {"roles": [{"name": "app", "login": True, "comment": f"uses {password}"}]}
    assert db.reconcile(manifest, passwords={"app": password}).failed and "app" not in db.roles()
