# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Pass bytes from a lookup plugin through ansible-playbook, and ask the server which password works."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database
from tests.support.passwords import AdminLogin, K
from tests.support.playbooks import Played, play

LOOKUP = """
from ansible.plugins.lookup import LookupBase

class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        return [bytes.fromhex(term) for term in terms]
"""

SECRET = "walnut-Härbor-4417"


def look_up(value: bytes, suffix: str = "") -> str:
    """Return a template whose lookup returns these bytes, followed by a filter or a method call."""
    return "{{ lookup('binary', '" + value.hex() + "')" + suffix + " }}"


def run_task(db: Database, directory: Path, **options: Any) -> Played:
    """Run one task in a playbook, and check that its output does not show the secret."""
    (directory / "lookup_plugins").mkdir(exist_ok=True)
    (directory / "lookup_plugins/binary.py").write_text(LOOKUP, encoding="utf-8")
    options = {"login_db": db.name, "manifest": {"roles": [{"name": "app", "login": True}]}, **K, **options}
    plays = [
        {"hosts": "localhost", "gather_facts": False, "tasks": [{"pg_access.reconcile.pg_role_reconcile": options}]}
    ]
    (directory / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    played = play(db, directory, "site.yml", "--diff", "-vvv")
    assert "walnut" not in played.output
    return played


def test_secrets_in_bytes_mean_the_same_as_text(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    admin = admin_login()
    key = look_up(K["fingerprint_key"].encode())
    played = run_task(db, tmp_path, passwords={"app": look_up(SECRET.encode())}, fingerprint_key=key, **admin)
    assert played.status == 0, played.output
    assert db.logs_in("app", SECRET)
    assert not db.logs_in("app", repr(SECRET.encode()))

    played = run_task(db, tmp_path, passwords={"app": SECRET}, update_password="on_change", **admin)
    assert (played.status, played.changed) == (0, 0), played.output


def test_password_in_bytes_keeps_its_outer_spaces(db: Database, tmp_path: Path) -> None:
    played = run_task(db, tmp_path, passwords={"app": look_up(f" {SECRET} ".encode())})
    assert played.status == 0, played.output
    assert db.logs_in("app", f" {SECRET} ")
    assert not db.logs_in("app", SECRET)


def test_login_password_paths_and_keys_can_be_bytes(db: Database, tmp_path: Path) -> None:
    admin = {**db.create_admin(), "login_host": "127.0.0.1", "login_password": look_up(b"walnut-for-the-admin")}
    db.sql("ALTER ROLE adm PASSWORD 'walnut-for-the-admin'")
    (tmp_path / "access.yml").write_text("roles: [{name: app, login: true}]", encoding="utf-8")
    passwords = "{{ {'app'.encode(): 'of the application'} }}"
    played = run_task(db, tmp_path, manifest=[look_up(b"access.yml")], passwords=passwords, **admin)
    assert played.status == 0, played.output
    assert db.logs_in("app", "of the application")


@pytest.mark.parametrize(
    ("secret", "problem"),
    [
        pytest.param(b"", "is empty", id="empty"),
        pytest.param(b"walnut-Harbor\n", "ends in a line break", id="line-break"),
        pytest.param(SECRET.encode("latin-1"), "is not valid Unicode", id="latin-1"),
    ],
)
def test_invalid_bytes_keep_the_old_password(db: Database, tmp_path: Path, secret: bytes, problem: str) -> None:
    db.sql("CREATE ROLE app LOGIN PASSWORD 'old'")
    played = run_task(db, tmp_path, passwords={"app": look_up(secret)})
    assert played.status == 2 and f"passwords.app: the password {problem}" in played.output, played.output
    assert db.logs_in("app", "old")


def test_notation_for_bytes_is_refused_with_a_hint_that_works(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app LOGIN PASSWORD 'old'")
    line = f"{SECRET}\n".encode()
    # Before ansible-core 2.19, trim decodes the bytes from a lookup, but not those from a method.
    played = run_task(db, tmp_path, passwords={"app": "{{ ''.encode().fromhex('" + line.hex() + "') | trim }}"})
    assert played.status == 2 and ".decode()" in played.output, played.output
    assert db.logs_in("app", "old")

    played = run_task(db, tmp_path, passwords={"app": look_up(line, ".decode() | trim")})
    assert played.status == 0, played.output
    assert db.logs_in("app", SECRET)


def test_random_key_is_refused_with_a_hint_that_works(db: Database, tmp_path: Path) -> None:
    key = bytes(range(224, 256))
    options = {**db.create_admin(), "passwords": {"app": look_up(SECRET.encode())}}
    played = run_task(db, tmp_path, fingerprint_key=look_up(key), **options)
    assert played.status == 2 and "b64encode" in played.output, played.output
    assert "app" not in db.roles()

    played = run_task(db, tmp_path, fingerprint_key=look_up(key, " | b64encode"), **options)
    assert played.status == 0, played.output
    assert db.logs_in("app", SECRET)
