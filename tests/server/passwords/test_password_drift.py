# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Detect whether the stored password matches the declared one, and read stored passwords only when necessary."""

from __future__ import annotations

import re

import pytest

from tests.support import preludes
from tests.support.harness import Database
from tests.support.passwords import (
    AdminLogin,
    K,
    R,
    declare_password,
    find_password_statements,
    make_md5_verifier,
    make_scram_verifier,
    set_verifier,
)


@pytest.mark.slow
@pytest.mark.parametrize("exists", [True, False])
@pytest.mark.parametrize("how", ["on_change", "on_drift"])
def test_unchanged_password_is_sent_once(db: Database, admin_login: AdminLogin, how: str, exists: bool) -> None:
    if exists:
        db.sql("CREATE ROLE r LOGIN")
    options = admin_login(*(["r"] if exists else []))
    result = db.converge(R, update_password=how, **options, **K)
    assert find_password_statements(result) == ["ALTER ROLE \"r\" PASSWORD '********'"]
    assert result.counts["passwords"] == {"set": 1}
    stored = db.verifier("r")
    assert stored
    assert stored.startswith("SCRAM-SHA-256$4096:")
    assert db.logs_in("r", "s3cret")
    assert not db.logs_in("r", "s3creT")
    # converge() has already repeated the run twice. Compare the stored verifier once more.
    db.changes_nothing(R, update_password=how, **options, **K)
    assert db.verifier("r") == stored


@pytest.mark.smoke
@pytest.mark.parametrize("iterations", [1, 5000, 123456])
def test_on_drift_accepts_any_salt_and_iterations(db: Database, iterations: int) -> None:
    db.sql("CREATE ROLE r LOGIN")
    set_verifier(db, make_scram_verifier("s3cret", iterations, salt=b"another salt"))
    stored = db.verifier("r")
    result = db.changes_nothing(R, update_password="on_drift")
    assert result.counts["passwords"] == {"set": 0}
    assert db.verifier("r") == stored
    assert db.logs_in("r", "s3cret")
    # A different password is corrected.
    assert len(find_password_statements(db.converge(declare_password("other"), update_password="on_drift"))) == 1
    assert db.logs_in("r", "other")


@pytest.mark.smoke
@pytest.mark.versions(min=16)
def test_on_drift_accepts_the_servers_scram_iterations(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN; SET scram_iterations = 777; ALTER ROLE r PASSWORD 's3cret'")
    assert "$777:" in str(db.verifier("r"))
    db.changes_nothing(R, update_password="on_drift")


def test_on_drift_replaces_md5_by_scram(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    set_verifier(db, make_md5_verifier("s3cret", "r"))
    assert db.logs_in("r", "s3cret", md5=True)
    result = db.converge(R, update_password="on_drift", **K)
    assert len(find_password_statements(result)) == 1
    assert result.counts["passwords"] == {"set": 1}
    assert str(db.verifier("r")).startswith("SCRAM-SHA-256$")
    assert db.logs_in("r", "s3cret")


def test_on_change_replaces_md5_by_scram(db: Database, admin_login: AdminLogin) -> None:
    """`on_change` ignores the stored password. Without a fingerprint, it sends the declared one."""
    db.sql("CREATE ROLE r LOGIN")
    set_verifier(db, make_md5_verifier("s3cret", "r"))
    assert len(find_password_statements(db.converge(R, **admin_login("r"), **K))) == 1
    assert db.logs_in("r", "s3cret")


@pytest.mark.parametrize("setting", ["md5", "scram-sha-256"])
def test_password_is_scram_with_any_server_setting(db: Database, setting: str) -> None:
    db.sql(f"ALTER DATABASE {db.name} SET password_encryption = '{setting}'")
    db.converge(R, **K)
    assert str(db.verifier("r")).startswith("SCRAM-SHA-256$")


#: Simulates a Python build whose OpenSSL lacks MD5.


@pytest.mark.parametrize("how", ["on_change", "on_drift"])
def test_passwords_work_if_python_has_no_md5(db: Database, how: str) -> None:
    result = db.converge(R, update_password=how, prelude=preludes.disable_md5, **K)
    assert len(find_password_statements(result)) == 1
    assert db.logs_in("r", "s3cret")


def test_stored_md5_is_replaced_if_python_has_no_md5(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    set_verifier(db, make_md5_verifier("s3cret", "r"))
    assert (
        len(find_password_statements(db.converge(R, update_password="on_drift", prelude=preludes.disable_md5, **K)))
        == 1
    )
    assert db.logs_in("r", "s3cret")


def test_admin_reads_stored_passwords_only_on_drift(db: Database) -> None:
    options = db.create_admin()
    manifest = declare_password("s3cret", connection_limit=3, createdb=False)
    for how in ("on_change", "on_drift", "on_create"):
        with db.statements() as statements:
            db.converge(manifest, update_password=how, **options, **K)
        assert statements
        if how != "on_drift":
            assert not [
                text for text in statements if re.search(r"(FROM|JOIN) (pg_catalog\.)?pg_(authid|shadow|user)\b", text)
            ]
    assert db.logs_in("r", "s3cret")


def test_superuser_does_not_read_stored_passwords_on_change(db: Database) -> None:
    with db.statements() as statements:
        db.converge(R, update_password="on_change", **K)
    assert not [text for text in statements if re.search(r"(FROM|JOIN) (pg_catalog\.)?pg_(authid|shadow|user)\b", text)]


def test_on_drift_corrects_a_manually_changed_password(db: Database) -> None:
    db.converge(R, update_password="on_drift", **K)
    db.sql("ALTER ROLE r PASSWORD 'other'")
    result = db.converge(R, update_password="on_drift", **K)
    assert len(result.sql) == len(find_password_statements(result)) == 1
    assert db.logs_in("r", "s3cret")
    assert not db.logs_in("r", "other")


def test_on_drift_needs_access_to_stored_passwords(db: Database) -> None:
    options = {**db.create_admin(), **K, "update_password": "on_drift"}
    db.converge(R, **options)
    db.sql("ALTER ROLE r PASSWORD 'other'")
    db.changes_nothing(R, **options)
    assert db.logs_in("r", "other")
    # A change in the manifest is still applied.
    assert len(find_password_statements(db.converge(declare_password("new s3cret"), **options))) == 1
    assert db.logs_in("r", "new s3cret")
    # Changing the key sends the password once.
    rotated = {**options, "fingerprint_key": "a completely different key"}
    assert len(find_password_statements(db.converge(declare_password("new s3cret"), **rotated))) == 1


def test_on_drift_works_for_an_admin_who_can_read_pg_authid(db: Database) -> None:
    options = {**db.create_admin(), **K, "update_password": "on_drift"}
    db.sql("GRANT SELECT ON pg_authid TO adm")
    db.converge(R, **options)
    db.sql("ALTER ROLE r PASSWORD 'other'")
    assert len(find_password_statements(db.converge(R, **options))) == 1
    assert db.logs_in("r", "s3cret")
