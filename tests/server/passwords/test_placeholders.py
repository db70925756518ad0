# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Pass placeholders for a secret through ansible-playbook, and ask the server which password works."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml

from tests.support.harness import Database
from tests.support.passwords import AdminLogin, K, make_scram_verifier
from tests.support.playbooks import Played, play

PLACEHOLDERS = [
    "None", "null", "undefined", "[]", "{}", "<no value>", "<<Omit>>", " None ", "null\n",
    " ", "\t \n",
    "ENC[AES256_GCM,data:bWFkZS11cA==,iv:bm90LXJlYWw=,tag:c2FtcGxl,type:str]", "$ANSIBLE_VAULT;1.1;AES256\n6231\n6363",
    "{{ app_password }}", "${{ secrets.APP }}", "${APP_PASSWORD}", "$(app.password)", "op://prod/app/password",
    "*", "********", "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER", "$REDACTED$", "$encrypted$",
    "b'two words'",
]  # fmt: skip

SIMILAR = [
    "None4417", "xNone", "nullify", "[]x", "{x}", " a ", "ENC[x]y", "xENC[x]", "a{{ x }}", "${A}b", "$(a)b", "top://x",
    "***x", "$encrypted$1", "SCRAM-SHA-256", "SCRAM-SHA-256-x:1", "APP_PASSWORD",
]  # fmt: skip


def name_logins(passwords: list[str]) -> dict[str, str]:
    return {f"app{number}": password for number, password in enumerate(passwords)}


def run_task(db: Database, directory: Path, passwords: dict[str, str], **options: Any) -> Played:
    """Run a task with these passwords, which a lookup returns without templating them."""
    (directory / "secrets.json").write_text(json.dumps(passwords), encoding="utf-8")
    task = {
        "login_db": db.name,
        "manifest": {"roles": [{"name": name, "login": True} for name in passwords]},
        "passwords": "{{ lookup('file', 'secrets.json') | from_json }}",
        **K,
        **options,
    }
    plays = [{"hosts": "localhost", "gather_facts": False, "tasks": [{"pg_access.reconcile.pg_role_reconcile": task}]}]
    (directory / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    return play(db, directory, "site.yml")


def test_placeholder_keeps_the_old_password(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    # The shell expands the dollar signs of an unquoted verifier.
    command = ["bash", "-c", f"printf %s {make_scram_verifier('walnut')}"]
    mangled = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    passwords = name_logins([*PLACEHOLDERS, mangled])
    for name in passwords:
        db.sql(f"CREATE ROLE {name} LOGIN PASSWORD 'walnut'")
    admin = admin_login(*passwords)

    # A message lists only so many problems.
    names = list(passwords)
    for start in range(0, len(names), 9):
        batch = {name: passwords[name] for name in names[start : start + 9]}
        played = run_task(db, tmp_path, batch, **admin)
        assert played.status == 2, played.output
        for name, password in batch.items():
            assert f"passwords.{name}: the password" in " ".join(played.output.split()), played.output
            assert len(password) < 10 or password not in played.output
    assert [name for name in passwords if not db.logs_in(name, "walnut")] == []


def test_password_that_contains_a_placeholder_works(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    passwords = name_logins(SIMILAR)
    played = run_task(db, tmp_path, passwords, **admin_login())
    assert played.status == 0, played.output
    assert [password for name, password in passwords.items() if not db.logs_in(name, password)] == []


def test_missing_secret_that_passes_a_filter_is_refused(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app LOGIN PASSWORD 'walnut'")
    options = {"passwords": {"app": "{{ lookup('file', 'absent', errors='ignore') | trim }}"}}
    task = {"login_db": db.name, "manifest": {"roles": [{"name": "app", "login": True, "managed_password": True}]}}
    tasks = [{"pg_access.reconcile.pg_role_reconcile": {**task, **options}}]
    plays = [{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    played = play(db, tmp_path, "site.yml")
    assert played.status == 2 and "passwords" in played.output, played.output
    assert db.logs_in("app", "walnut")


def test_placeholder_of_a_disabled_login_is_ignored(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE app LOGIN PASSWORD 'walnut'")
    result = db.converge("roles: [{name: app, login: false}]", passwords={"app": "None"}, **admin_login("app"))
    assert [finding["roles"] for finding in result.find_findings("password_ignored")] == [["app"]]
    assert db.verifier("app") is None
