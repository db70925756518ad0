# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check when each value of `update_password` sends a password."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.harness import Database, Result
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

HOW = ("on_change", "on_drift", "on_create", "always")


def imitate_restore(db: Database) -> None:
    """Make the fingerprints look like those of another cluster, as a restore or an upgrade does."""
    with db.connect(dbname="postgres") as state:
        state.execute("UPDATE role_reconcile.password_fingerprint SET system_identifier = '4711'")


def set_password(db: Database, **options: Any) -> None:
    """Have the module set the password and store a fingerprint."""
    result = db.reconcile(R, **{**options, **K, "update_password": "on_change"})
    assert not result.failed, result
    assert db.logs_in("r", "s3cret")


def _create_role(db: Database, options: dict[str, Any]) -> None:
    db.sql("CREATE ROLE r LOGIN")
    if options:
        db.create_admin("r")


def _do_nothing(db: Database, options: dict[str, Any]) -> None:
    pass


def _set_password(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)


def _change_by_hand(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    db.sql("ALTER ROLE r PASSWORD 'other'")


def _clear_by_hand(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    db.sql("ALTER ROLE r PASSWORD NULL")


def _store_md5(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    set_verifier(db, make_md5_verifier("s3cret", "r"))


def _store_other_iterations(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    set_verifier(db, make_scram_verifier("s3cret", 5000))


def _recreate_role(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    db.sql("DROP ROLE r")
    _create_role(db, options)


def _drop_role(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    db.sql("DROP ROLE r")


def _rename_role(db: Database, options: dict[str, Any]) -> None:
    result = db.reconcile({"roles": [{"name": "before", "password": "s3cret"}]}, **options, **K)
    assert not result.failed, result
    db.sql("SET client_min_messages = error; ALTER ROLE before RENAME TO r; RESET client_min_messages")


def _roll_back(db: Database, options: dict[str, Any]) -> None:
    _create_role(db, options)
    db.sql(f"CREATE SCHEMA s AUTHORIZATION {options.get('login_user', 'postgres')}")
    db.add_event_trigger("RAISE EXCEPTION 'not today'")
    grant = [{"role": "r", "privileges": ["USAGE"], "object": {"type": "schema", "name": "s"}}]
    result = db.reconcile({**R, "grants": grant}, **options, **K)
    assert result.failed
    assert "not today" in result.text
    db.remove_event_trigger()
    assert db.records() == {}
    assert not db.logs_in("r", "s3cret")


def _run_in_check_mode(db: Database, options: dict[str, Any]) -> None:
    result = db.reconcile(R, check=True, **options, **K)
    assert len(find_password_statements(result)) == 1
    assert db.records() == {}


def _restore(db: Database, options: dict[str, Any]) -> None:
    set_password(db, **options)
    imitate_restore(db)


#: The setup, how many times each `update_password` value then sends the password, and how many times `on_drift` does
#: for an admin login that cannot read pg_authid.
SITUATIONS: dict[str, tuple[Callable[[Database, dict[str, Any]], None], tuple[int, int, int, int], int]] = {
    "fresh": (_do_nothing, (1, 1, 1, 1), 1),
    "without a password": (_create_role, (1, 1, 0, 1), 1),
    "same": (_set_password, (0, 0, 0, 1), 0),
    "changed in the manifest": (_set_password, (1, 1, 0, 1), 1),
    "changed by hand": (_change_by_hand, (0, 1, 0, 1), 0),
    "cleared by hand": (_clear_by_hand, (0, 1, 0, 1), 0),
    "md5 is stored": (_store_md5, (0, 1, 0, 1), 0),
    "other iterations are stored": (_store_other_iterations, (0, 0, 0, 1), 0),
    "recreated": (_recreate_role, (1, 1, 0, 1), 1),
    "dropped": (_drop_role, (1, 1, 1, 1), 1),
    "renamed": (_rename_role, (1, 0, 0, 1), 1),
    "rolled back": (_roll_back, (1, 1, 0, 1), 1),
    "checked only": (_run_in_check_mode, (1, 1, 1, 1), 1),
    "key rotated": (_set_password, (1, 0, 0, 1), 1),
    "restored": (_restore, (1, 0, 0, 1), 1),
}


def run(db: Database, manifest: dict[str, Any], expected: int, **options: Any) -> Result:
    """Check how many times check mode and the apply send the password. A second run sends it only with `always`."""
    before = db.snapshot()
    predicted = db.reconcile(manifest, check=True, **options)
    assert db.snapshot() == before, "check mode changed the database"
    result = db.reconcile(manifest, **options)
    assert not result.failed, result
    assert result.sql == predicted.sql
    assert result.plan_digest == predicted.plan_digest
    assert len(find_password_statements(result)) == expected, result.sql
    assert result.counts["passwords"]["set"] == expected
    again = db.reconcile(manifest, **options)
    always = options.get("update_password") == "always"
    assert len(find_password_statements(again)) == len(again.sql) == int(always), again.sql
    assert again.changed is always
    return result


@pytest.mark.slow
@pytest.mark.parametrize("how", HOW)
@pytest.mark.parametrize("situation", SITUATIONS)
def test_update_password_decides_when_a_password_is_sent(
    db: Database, admin_login: AdminLogin, situation: str, how: str
) -> None:
    prepare, counts, unreadable = SITUATIONS[situation]
    options = admin_login()
    prepare(db, options)
    expected = counts[HOW.index(how)]
    if how == "on_drift" and options:
        expected = unreadable
    password = "new" if situation == "changed in the manifest" else "s3cret"
    key = {"fingerprint_key": "another key, after a rotation"} if situation == "key rotated" else K
    run(db, declare_password(password), expected, update_password=how, **options, **key)
    if expected:
        assert db.logs_in("r", password)
        # With a key, the fingerprint is stored in every case. From now on, only changes are sent.
        record = db.record("r")
        assert record
        assert db.changes_nothing(declare_password(password), **options, **key)
        assert db.record("r") == record
    elif situation in ("same", "key rotated", "restored", "other iterations are stored", "renamed"):
        assert db.logs_in("r", "s3cret")
    else:
        assert not db.logs_in("r", password)


def test_missing_system_identifier_causes_a_warning(db: Database) -> None:
    """The identifier is empty if the login lacks EXECUTE on `pg_control_system()`."""
    options = db.create_admin()
    db.sql("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")
    for expected in (1, 0):
        result = db.reconcile(R, **options, **K)
        assert not result.failed, result
        assert len(find_password_statements(result)) == expected
        assert [text for text in result.warnings if "pg_control_system" in text]
    assert db.logs_in("r", "s3cret")
    db.sql("GRANT EXECUTE ON FUNCTION pg_control_system() TO PUBLIC")
    run(db, R, 1, **options, **K)


def test_equal_passwords_have_different_fingerprints(db: Database) -> None:
    manifest = {"roles": [{"name": "r", "password": "s3cret"}, {"name": "r2", "password": "s3cret"}]}
    db.converge(manifest, **K)
    ours, others = str(db.record("r")), str(db.record("r2"))
    assert ours.split(",")[1:] != others.split(",")[1:]


@pytest.mark.parametrize("how", HOW)
def test_fingerprint_is_stored_whenever_a_password_is_sent(db: Database, how: str) -> None:
    result = db.reconcile(R, update_password=how, **K)
    assert not result.failed, result
    assert db.record("r")
    db.changes_nothing(R, **K)


@pytest.mark.parametrize("how", ["on_drift", "on_create", "always"])
def test_without_a_key_no_fingerprint_is_stored(db: Database, how: str) -> None:
    result = db.reconcile(R, update_password=how)
    assert not result.failed, result
    assert db.logs_in("r", "s3cret")
    assert db.records() == {}
    # The first run with a key cannot know that the password is the same.
    assert len(find_password_statements(db.converge(R, update_password="on_change", **K))) == 1


def test_always_changes_the_password_in_every_run(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K, "update_password": "always"}
    verifiers = set()
    for _run in range(3):
        predicted = db.reconcile(R, check=True, **options)
        result = db.reconcile(R, **options)
        assert result.changed
        assert predicted.changed
        assert (
            find_password_statements(result)
            == find_password_statements(predicted)
            == ["ALTER ROLE \"r\" PASSWORD '********'"]
        )
        verifiers.add(db.verifier("r"))
    assert len(verifiers) == 3


# Modes


@pytest.mark.slow
@pytest.mark.parametrize("how", HOW)
def test_additive_mode_sets_passwords_only_for_new_roles(db: Database, admin_login: AdminLogin, how: str) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'by hand'")
    options = {**admin_login("r"), **K, "reconciliation_mode": "additive", "update_password": how}
    manifest = {"roles": [{"name": "r", "password": "s3cret"}, {"name": "n", "password": "s3cret"}]}
    stored = db.verifier("r")
    result = db.reconcile(manifest, **options)
    assert not result.failed, result
    assert find_password_statements(result) == ["ALTER ROLE \"n\" PASSWORD '********'"]
    assert db.verifier("r") == stored
    assert db.logs_in("n", "s3cret")
    if how != "on_create":
        (change,) = [
            change for change in result.find_skipped(reason="mode", role="r") if "PASSWORD" in str(change["sql"])
        ]
        assert "s3cret" not in str(change)
    again = db.reconcile(manifest, **options)
    assert not again.changed
    assert db.logs_in("n", "s3cret")


def test_additive_mode_clears_no_password(db: Database) -> None:
    db.converge(R, **K)
    result = db.changes_nothing("roles: [{name: r}]", reconciliation_mode="additive", **K)
    assert result.find_skipped(reason="mode", role="r")
    assert db.logs_in("r", "s3cret")
    assert db.record("r")


def test_adopt_sets_passwords(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'by hand'")
    options = {**admin_login("r"), **K, "reconciliation_mode": "adopt"}
    assert len(find_password_statements(db.converge(R, **options))) == 1
    assert db.logs_in("r", "s3cret")
    db.converge("roles: [{name: r, login: false}]", **options)
    assert db.verifier("r") is None


def test_assumed_roles_keep_their_passwords(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'by hand'")
    stored = db.verifier("r")
    db.changes_nothing({}, **K)
    assert db.verifier("r") == stored
    db.rejects({}, "r", passwords={"r": "s3cret"}, **K)


def test_digest_does_not_depend_on_the_password(db: Database) -> None:
    """Approving a plan does not approve the value of a password."""
    db.sql("CREATE ROLE r LOGIN")
    digests = {db.reconcile(declare_password(text), check=True, **K).plan_digest for text in ("s3cret", "other")}
    assert len(digests) == 1
