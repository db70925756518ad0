# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that only ``pg_access_approve``, with the digest of the very plan, approves a guarded plan."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.playbooks import play
from tests.support.state_store import AdminLogin
from tests.support.summaries import write_playbook

MANIFEST = {"schemas": [{"name": "s"}]}
OBJECTS = """
    CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t ();
    GRANT USAGE ON SCHEMA s TO app; GRANT SELECT ON s.t TO app; RESET ROLE
"""
HAS_ACCESS = "SELECT has_table_privilege('app', 's.t', 'SELECT')"


@pytest.fixture(autouse=True)
def undeclared_login(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE app LOGIN", OBJECTS)


@pytest.mark.smoke
@pytest.mark.parametrize("options", [{}, {"plan": "shop.plan"}], ids=["no plan", "plan"])
def test_apply_needs_what_check_mode_prints(db: Database, tmp_path: Path, options: dict[str, Any]) -> None:
    write_playbook(tmp_path, {"login_db": db.name, "manifest": MANIFEST, **options})
    checked = play(db, tmp_path, "site.yml", "--check")
    assert "error_code: unsafe_plan" in play(db, tmp_path, "site.yml").output
    assert db.value(HAS_ACCESS)
    assert play(db, tmp_path, "site.yml", "-e", checked.approval).status == 0
    assert not db.value(HAS_ACCESS)


def test_approval_does_not_carry_over_to_another_plan(db: Database, admin_login: AdminLogin) -> None:
    login = admin_login()
    if login:
        db.sql("GRANT o TO adm")
    first = db.reconcile(MANIFEST, check=True, **login).plan_digest
    db.sql("GRANT INSERT ON s.t TO app")
    second = db.reconcile(MANIFEST, check=True, **login).plan_digest
    saved = {db.name: {"digest": second}}
    assert db.reconcile(MANIFEST, plan=saved, pg_access_approve=[first], **login).error_code == "unsafe_plan"
    assert db.reconcile(MANIFEST, plan={}, pg_access_approve=[second], **login).error_code == "not_approved"
    assert db.reconcile(MANIFEST, max_revokes=1, pg_access_approve=[second], **login).error_code == "plan_too_large"
    assert db.value(HAS_ACCESS)
    assert db.reconcile(MANIFEST, plan=saved, pg_access_approve=[first, second], **login).changed


def test_approval_does_not_cover_a_later_member_of_the_group(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE parent")
    login = admin_login("team", "parent")
    manifest = {"memberships": [{"role": "parent", "members": "team"}], "roles": [{"name": "team", "external": True}]}
    digest = db.reconcile(manifest, check=True, **login).plan_digest
    db.sql("GRANT team TO app")
    db.fails(manifest, "not_approved", approve=digest, **login)


def test_approval_must_be_a_literal_extra_variable(db: Database, tmp_path: Path) -> None:
    digest = db.reconcile(MANIFEST, check=True).plan_digest
    task = {"login_db": db.name, "manifest": MANIFEST}
    write_playbook(tmp_path, {**task, "keywords": {"vars": {"pg_access_approve": digest, "other": digest}}})
    for words in ([], ["-e", "pg_access_approve={{other}}"], ["-e", "pg_access_approve=true"]):
        played = play(db, tmp_path, "site.yml", *words)
        assert played.status != 0 and "pg_access_approve must" in played.output, played.output
    assert db.value(HAS_ACCESS)


@pytest.mark.slow(ci=False)
def test_approval_for_several_databases(db: Database, tmp_path: Path) -> None:
    other = db.cluster.create_database()
    with db.connect(dbname=other) as connection:
        connection.execute(OBJECTS)
    manifest = {"roles": [{"name": "new"}]}
    write_playbook(tmp_path, {"manifest": manifest, "databases": {db.name: MANIFEST, other: MANIFEST}})
    approval = play(db, tmp_path, "site.yml", "--check").approval
    assert play(db, tmp_path, "site.yml").status != 0
    assert db.value(HAS_ACCESS)
    assert play(db, tmp_path, "site.yml", "-e", approval).status == 0
    assert db.connect(dbname=other).execute(HAS_ACCESS).fetchone() == (False,)
