# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that ``managed_password``, with which a manifest chooses whose password is set, needs approval."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import make_plans

from tests.support.harness import Database, Result
from tests.support.passwords import AdminLogin, K
from tests.support.reviews import REVIEWER

PLAIN = {"name": "migrator", "login": True}
MANAGED = {**PLAIN, "managed_password": True}
OWN, CHOSEN, ROTATED = "the-owners-own-value", "value-that-the-author-chose", "the-next-long-value"


class Pipeline:
    """Plans as a reviewer without secrets, and applies with a password for each login that has ``managed_password``."""

    def __init__(self, db: Database, admin: dict[str, Any], *, cluster: bool) -> None:
        self.db = db
        self.admin = {**admin, **K} if admin else {}  # A superuser needs no fingerprint_key.
        self.scope = {"login_db": "postgres", "databases": {f"{db.name}*": {}}} if cluster else {}

    def _declare(self, roles: list[dict[str, Any]]) -> dict[str, Any]:
        return {"roles": [{"name": REVIEWER, "external": True, "state_reader": True}, *roles]}

    def review(self, roles: list[dict[str, Any]], **options: Any) -> Result:
        login = {"login_user": REVIEWER, "plan_for": self.admin.get("login_user", "postgres")}
        result = self.db.reconcile(self._declare(roles), check=True, **login, **self.scope, **options)
        assert not result.failed, result
        return result

    def apply(self, roles: list[dict[str, Any]], secret: str, reviewed: Result | None = None, **options: Any) -> Result:
        """Apply with the plan that was ``reviewed``, or with an empty plan file."""
        passwords = {role["name"]: secret for role in roles if role.get("managed_password")}
        plan = {each["database"]: each for each in make_plans(reviewed)} if reviewed else {}
        approvals = [reviewed.plan_digest] if reviewed else None
        options = {"plan": plan, "pg_access_approve": approvals, **self.admin, **self.scope, **options}
        return self.db.reconcile(self._declare(roles), passwords=passwords, **options)

    def merge(self, roles: list[dict[str, Any]], secret: str = OWN, **options: Any) -> Result:
        """Apply the reviewer's plan, and return it."""
        reviewed = self.review(roles, **options)
        applied = self.apply(roles, secret, reviewed, **options)
        assert not applied.failed, applied
        assert not self.review(roles, **options).changed
        return reviewed

    def assert_needs_approval(self) -> None:
        """Check that adding ``managed_password`` is in the reviewer's plan, and sets nothing without that plan."""
        reviewed = self.review([MANAGED])
        assert reviewed.changed
        assert ["migrator"] in [item["roles"] for item in reviewed.state_changes if item["table"] == "managed_password"]
        assert any("login migrator" in line for line in reviewed.summary)
        verifier = self.db.verifier("migrator")
        assert self.apply([MANAGED], CHOSEN).error_code == "not_approved"
        assert self.db.verifier("migrator") == verifier


@pytest.fixture(params=[pytest.param("database", marks=pytest.mark.slow(ci=False)), "cluster"])
def pipeline(request: pytest.FixtureRequest, db: Database, admin_login: AdminLogin) -> Pipeline:
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN; CREATE ROLE migrator LOGIN PASSWORD '{OWN}'")
    pipeline = Pipeline(db, admin_login("migrator"), cluster=request.param == "cluster")
    assert pipeline.apply([PLAIN], OWN, plan=None).changed
    return pipeline


@pytest.mark.smoke
def test_adoption_needs_approval_and_rotation_does_not(db: Database, pipeline: Pipeline) -> None:
    pipeline.assert_needs_approval()
    assert pipeline.merge([MANAGED], CHOSEN).needs_attention == []
    assert db.logs_in("migrator", CHOSEN)
    assert pipeline.apply([MANAGED], ROTATED).changed
    assert db.logs_in("migrator", ROTATED)


def test_approval_of_another_change_does_not_cover_it(db: Database, pipeline: Pipeline) -> None:
    new = {"name": "web", "login": True}
    reviewed = pipeline.review([PLAIN, new])
    for roles in ([MANAGED, new], [PLAIN, {**new, "managed_password": True}]):
        assert pipeline.apply(roles, CHOSEN, reviewed).error_code == "not_approved"
    assert db.logs_in("migrator", OWN)


def test_adoption_of_a_privileged_login_needs_attention_and_rotation_does_not(db: Database, pipeline: Pipeline) -> None:
    db.sql("CREATE TABLE public.pay (); ALTER TABLE public.pay OWNER TO migrator")
    (text,) = pipeline.merge([MANAGED], CHOSEN).needs_attention
    assert "migrator" in text and "objects in public" in text
    rotation = pipeline.apply([MANAGED], ROTATED)
    assert (rotation.changed, rotation.needs_attention) == (True, [])


@pytest.mark.parametrize(
    ("roles", "options"),
    [
        pytest.param([PLAIN], {}, id="key"),
        pytest.param([PLAIN], {"reconciliation_mode": "additive"}, id="additive"),
        pytest.param([{"name": "migrator", "external": True}], {}, id="external"),
        pytest.param([], {}, id="entry"),
    ],
)
def test_deleting_it_and_adding_it_again_needs_approval(
    db: Database, pipeline: Pipeline, roles: list[dict[str, Any]], options: dict[str, Any]
) -> None:
    pipeline.merge([MANAGED])
    assert pipeline.merge(roles, **options).changed
    assert db.logs_in("migrator", OWN)
    pipeline.assert_needs_approval()
    # The fingerprint still matches the secret, but says nothing about the time in between.
    db.sql(f"ALTER ROLE migrator PASSWORD '{ROTATED}'")
    pipeline.merge([MANAGED])
    assert db.logs_in("migrator", OWN)


@pytest.mark.parametrize("statement", ["DROP ROLE migrator", "ALTER ROLE migrator RENAME TO former"])
def test_approval_does_not_pass_to_another_role_of_that_name(db: Database, pipeline: Pipeline, statement: str) -> None:
    pipeline.merge([MANAGED])
    db.sql(statement, f"CREATE ROLE migrator LOGIN PASSWORD '{OWN}'")
    if pipeline.admin:
        db.create_admin("migrator")
    pipeline.assert_needs_approval()
    pipeline.merge([MANAGED])


def test_approval_does_not_follow_a_rename_to_another_secret(db: Database, pipeline: Pipeline) -> None:
    pipeline.merge([{**MANAGED, "name": "former"}])
    db.sql("DROP ROLE migrator; ALTER ROLE former RENAME TO migrator")
    pipeline.assert_needs_approval()


def test_additive_mode_does_not_approve_it_for_later(db: Database, pipeline: Pipeline) -> None:
    pipeline.merge([MANAGED], CHOSEN, reconciliation_mode="additive")
    assert db.logs_in("migrator", OWN)
    pipeline.assert_needs_approval()


def test_additive_mode_approves_it_for_a_login_that_it_creates(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K, "reconciliation_mode": "additive"}
    assert db.reconcile({"roles": [MANAGED]}, passwords={"migrator": OWN}, **options).changed
    del options["reconciliation_mode"]
    assert not db.reconcile({"roles": [MANAGED]}, passwords={"migrator": ROTATED}, plan={}, **options).failed
    assert db.logs_in("migrator", ROTATED)


def test_task_for_another_database_neither_shares_nor_ends_the_approval(db: Database, pipeline: Pipeline) -> None:
    pipeline.merge([MANAGED])
    db.sql(f"CREATE DATABASE wiki {db.cluster.template}")
    other = Pipeline(db, pipeline.admin, cluster=False)
    other.scope = {"login_db": "wiki"}
    assert not other.review([]).changed
    other.assert_needs_approval()


def test_tasks_for_one_database_can_ignore_each_others_logins(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    db.converge({"roles": [MANAGED]}, passwords={"migrator": OWN}, **options)
    assert not db.reconcile({"roles": [], "ignore_roles": "migrator"}, **options).changed
    assert not db.reconcile({"roles": [MANAGED]}, passwords={"migrator": ROTATED}, plan={}, **options).failed
    assert db.logs_in("migrator", ROTATED)


@pytest.mark.parametrize(
    "ignoring", [{"ignore_roles": "migrator", "complete": True}, {"ignore_roles": "*"}], ids=["complete", "all"]
)
def test_ignoring_a_login_that_no_other_task_declares_ends_the_approval(
    db: Database, admin_login: AdminLogin, ignoring: dict[str, Any]
) -> None:
    options = {**admin_login(), **K, "databases": {f"{db.name}*": {}}}
    assert db.reconcile({"roles": [MANAGED]}, passwords={"migrator": OWN}, **options).changed
    assert db.reconcile({"roles": [], **ignoring}, **options).changed
    again = db.reconcile({"roles": [MANAGED]}, passwords={"migrator": CHOSEN}, plan={}, **options)
    assert again.error_code == "not_approved"


def test_password_that_only_the_playbook_names_needs_no_approval(db: Database, pipeline: Pipeline) -> None:
    result = db.reconcile({"roles": [PLAIN]}, passwords={"migrator": ROTATED}, plan={}, **pipeline.admin)
    assert not result.failed, result
    assert db.logs_in("migrator", ROTATED)


def test_unusable_store_stops_the_task(db: Database) -> None:
    db.sql(f"CREATE ROLE migrator LOGIN PASSWORD '{OWN}'")
    db.fails({"roles": [MANAGED]}, "state_store_unusable", passwords={"migrator": CHOSEN}, state_db="missing")
