# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Derive LOGIN from ``passwords``, guard against a forgotten password, and remove the password of a disabled login."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.passwords import AdminLogin, K

SECRET = "Alder-kiosk-3318"
PASSWORDS: dict[str, Any] = {"passwords": {"r": SECRET}}
OMITTED = "roles: [{name: r}]"
DISABLED = "roles: [{name: r, login: false}]"
DISABLE = ['ALTER ROLE "r" NOLOGIN', 'ALTER ROLE "r" PASSWORD NULL']


@pytest.mark.smoke
@pytest.mark.parametrize("exists", [False, True])
def test_password_makes_a_role_a_login(db: Database, exists: bool) -> None:
    if exists:
        db.sql("CREATE ROLE r")
    result = db.converge(OMITTED, **PASSWORDS)
    assert result.sql[0] == f'{"ALTER" if exists else "CREATE"} ROLE "r" LOGIN'
    assert db.logs_in("r", SECRET)


def test_password_makes_a_role_a_login_in_every_database(db: Database) -> None:
    db.sql("CREATE ROLE r")
    options = {"databases": {db.name: {}, "postgres": {}}, "login_db": None, **PASSWORDS}
    assert not db.reconcile(OMITTED, **options).failed
    assert db.logs_in("r", SECRET)
    assert db.reconcile(OMITTED, **options).sql == []


def test_password_does_not_make_an_expired_role_a_login(db: Database) -> None:
    db.sql("CREATE ROLE r")
    db.converge("roles: [{name: r, until: '2020-01-01T00:00:00Z'}]", **PASSWORDS)
    assert db.attribute("r", "rolcanlogin") is False


@pytest.mark.smoke
def test_forgotten_passwords_stop_at_a_guard(db: Database) -> None:
    db.sql(f"CREATE ROLE r LOGIN PASSWORD '{SECRET}'")
    assert any("an apply would fail here" in text for text in db.reconcile(OMITTED, check=True).warnings)
    db.fails(OMITTED, "unsafe_plan", 'role "r" will lose LOGIN', "passwords", check_too=False)
    db.changes_nothing(OMITTED, reconciliation_mode="additive")
    assert db.converge(OMITTED, approve=True).sql == ['ALTER ROLE "r" NOLOGIN']


@pytest.mark.smoke
@pytest.mark.parametrize("options", [{}, K], ids=["without_key", "with_key"])
def test_disabled_login_loses_its_password(db: Database, admin_login: AdminLogin, options: dict[str, Any]) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'set by hand'")
    result = db.converge(DISABLED, **PASSWORDS, **admin_login("r"), **options)
    assert result.sql == DISABLE
    assert db.verifier("r") is None
    assert any("passwords.r is ignored" in text for text in result.warnings)


def test_operator_role_without_a_secret_loses_its_password(db: Database, tmp_path: Path) -> None:
    db.sql(f"CREATE ROLE r LOGIN PASSWORD '{SECRET}'")
    file = tmp_path / "role.yml"
    file.write_text(
        "{apiVersion: postgresql.aboutbits.it/v1, kind: Role, metadata: {name: r},"
        " spec: {name: r, clusterRef: {name: main}}}"
    )
    assert db.converge([str(file)], **PASSWORDS).sql == DISABLE
    assert db.verifier("r") is None


def test_reviewer_can_approve_disabling_a_login_without_a_password(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN; CREATE ROLE reviewer LOGIN")
    reviewed = db.reconcile(DISABLED, check=True, login_user="reviewer")
    assert db.reconcile(DISABLED, approve=reviewed.plan_digest).sql == DISABLE


def test_additive_mode_keeps_login_and_password(db: Database) -> None:
    db.sql(f"CREATE ROLE r LOGIN PASSWORD '{SECRET}'")
    result = db.changes_nothing(DISABLED, reconciliation_mode="additive")
    assert [item["sql"] for item in result.find_skipped(reason="mode")] == DISABLE
    assert db.logs_in("r", SECRET)


def test_undo_restores_login_and_reports_the_lost_password(db: Database, output: OutputFiles) -> None:
    db.sql(f"CREATE ROLE r LOGIN PASSWORD '{SECRET}'")
    db.reconcile(DISABLED, output_dir=output.output_dir)
    assert "role r has no password" in output.undo.read_text()
    db.runs(output.undo)
    assert db.attribute("r", "rolcanlogin") is True
