# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An expiry run leaves the implied USAGE, on which other access may depend. The next apply can revoke it."""

from __future__ import annotations

from typing import Any

import psycopg
import pytest

from tests.support.harness import Database, paste
from tests.support.state_store import (
    EXPIRED_ONLY,
    PAST,
    SOON,
    AdminLogin,
    create_shop,
    has,
    pass_expiries,
    select_entry,
)

MANAGED = {"schemas": [{"name": "s"}]}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    db.sql("REVOKE ALL ON SCHEMA s FROM ann, ben, editors; REVOKE ALL ON s.t FROM editors")
    return options


def expire(db: Database, admin: dict[str, Any]) -> None:
    pass_expiries(db)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed


def on_schema(role: str, privilege: str, **more: Any) -> dict[str, Any]:
    return {"role": role, "privileges": privilege, "object": {"type": "schema", "name": "s"}, **more}


def has_usage(db: Database) -> bool:
    return bool(db.value("SELECT has_schema_privilege('ann', 's', 'USAGE')"))


def test_foreign_keys_on_the_tables_of_an_expired_login_keep_working(db: Database, admin: dict[str, Any]) -> None:
    """PostgreSQL checks a foreign key as the owner of the referenced table, who needs USAGE on its schema."""
    grants = [on_schema("ann", "CREATE"), select_entry("ann", "t"), select_entry("ben", "t")]
    roles = [{"name": "ann", "login": True, "until": SOON}]
    db.converge({**MANAGED, "roles": roles, "grants": grants}, approve=True, **admin)
    db.connect("ann").execute(
        "CREATE TABLE s.kinds (id int PRIMARY KEY); INSERT INTO s.kinds VALUES (1);"
        "CREATE TABLE s.items (kind int REFERENCES s.kinds); GRANT INSERT ON s.items TO ben"
    )
    expire(db, admin)
    assert not has(db, "login") and not has(db, "privilege")
    assert db.connect("ben").execute("INSERT INTO s.items VALUES (1)").rowcount == 1


@pytest.mark.parametrize("remedy", ["retirement", "enforce_owner"])
def test_another_owner_repairs_the_foreign_keys_of_a_login_whose_declared_usage_expired(
    db: Database, admin: dict[str, Any], remedy: str
) -> None:
    grants = [select_entry("ben", "t", privileges="INSERT")]
    own = [on_schema("ann", "USAGE"), on_schema("ann", "CREATE")]
    ann = {"name": "ann", "login": True, "until": SOON}
    db.converge({**MANAGED, "roles": [ann], "grants": grants + own}, approve=True, **admin)
    db.connect("ann").execute("CREATE TABLE s.kinds (id int PRIMARY KEY); INSERT INTO s.kinds VALUES (1), (2)")
    db.sql("ALTER TABLE s.t ADD FOREIGN KEY (id) REFERENCES s.kinds")
    db.connect("ben").execute("INSERT INTO s.t VALUES (1)")
    expire(db, admin)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("ben").execute("INSERT INTO s.t VALUES (2)")

    manifests: dict[str, dict[str, Any]] = {
        "retirement": {**MANAGED, "retirements": [{"role": "ann", "reassign_owned_to": "owner"}]},
        "enforce_owner": {"schemas": [{"name": "s", "owner": "owner", "enforce_owner": True}]},
    }
    manifest = {**manifests[remedy], "grants": grants}
    planned = db.reconcile(manifest, check=True, **admin)
    if planned.get("suggested_sql"):
        paste(db, planned)
    db.converge(manifest, approve=True, **admin)
    assert db.connect("ben").execute("INSERT INTO s.t VALUES (2)").rowcount == 1


@pytest.mark.parametrize(
    "more",
    [{**MANAGED, "roles": [{"name": "ann", "login": True, "privilege_reconciliation": "additive"}]}, {}],
    ids=["legacy login", "unlisted schema"],
)
def test_later_undeclared_grant_in_the_schema_keeps_working(
    db: Database, admin: dict[str, Any], more: dict[str, Any]
) -> None:
    manifest = {**more, "grants": [select_entry("ann", "t", SOON)]}
    db.converge(manifest, **admin)
    db.sql("GRANT USAGE ON SCHEMA s TO ann; GRANT SELECT ON s.u TO ann")
    db.changes_nothing(manifest, **admin)
    expire(db, admin)
    assert not has(db, "privilege") and db.connect("ann").execute("TABLE s.u").fetchall() == []

    # An apply leaves the USAGE too, unless an entry revokes it.
    expired = [select_entry("ann", "t", PAST)]
    db.changes_nothing({**more, "grants": expired}, **admin)
    db.converge({**more, "grants": [*expired, on_schema("ann", "USAGE", state="absent")]}, **admin)
    assert not has_usage(db)


def test_apply_revokes_the_usage_and_default_privileges_of_an_expired_login(
    db: Database, admin: dict[str, Any]
) -> None:
    def declare_login(until: str) -> dict[str, Any]:
        roles = [{"name": "ann", "login": True, "until": until}]
        return {**MANAGED, "roles": roles, "grants": [select_entry("ann", "*")]}

    db.converge(declare_login(SOON), approve=True, **admin)
    expire(db, admin)
    assert not has(db, "privilege") and has_usage(db) and db.defaults()
    db.converge(declare_login(PAST), **admin)
    assert not has_usage(db) and not db.defaults()


def test_declaring_the_usage_avoids_the_guard_and_restores_nothing(db: Database, admin: dict[str, Any]) -> None:
    db.sql("SET ROLE owner; CREATE FUNCTION s.one() RETURNS int RETURN 1; RESET ROLE")
    manifest = {**MANAGED, "roles": [{"name": "ann", "login": True}]}
    db.converge({**manifest, "grants": [select_entry("ann", "t", SOON)]}, **admin)
    ann = db.connect("ann")
    expire(db, admin)
    expired = [select_entry("ann", "t", PAST)]
    stopped = db.fails({**manifest, "grants": expired}, "unsafe_plan", check_too=False, **admin)
    hint = stopped.problems[0]["hint"]
    assert "restores the expired access" in hint and "declare" in hint
    db.changes_nothing({**manifest, "grants": [*expired, on_schema("ann", "USAGE")]}, **admin)
    assert ann.execute("SELECT s.one()").fetchone() == (1,)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        ann.execute("TABLE s.t")


@pytest.mark.parametrize("is_declared", [True, False])
def test_guard_advises_another_owner_instead_of_privileges_for_an_expired_role(
    db: Database, admin: dict[str, Any], is_declared: bool
) -> None:
    db.sql("SET ROLE owner; CREATE FUNCTION s.one() RETURNS int RETURN 1; RESET ROLE")
    db.sql("CREATE FUNCTION public.f() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT s.one()'")
    db.sql("ALTER FUNCTION public.f OWNER TO ann")
    manifest = {**MANAGED, "grants": [select_entry("ann", "t")]}
    db.converge({**manifest, "roles": [{"name": "ann", "login": True, "until": SOON}]}, approve=True, **admin)
    expire(db, admin)
    if is_declared:
        manifest["roles"] = [{"name": "ann", "login": True, "until": PAST}]
    stopped = db.fails(manifest, "unsafe_plan", "public.f", check_too=False, **admin)
    for problem in stopped.problems:
        assert "restores the expired access" in problem["hint"] and "another owner" in problem["hint"]
        assert "declare" not in problem["hint"].lower()

    db.sql("ALTER FUNCTION public.f OWNER TO owner")
    db.converge(manifest, **admin)
    assert not has_usage(db) and db.connect("ben").execute("SELECT public.f()").fetchone() == (1,)


def test_guard_for_an_expired_role_and_an_expired_grant_has_the_advice_for_both(
    db: Database, admin: dict[str, Any]
) -> None:
    """Check mode prints only one hint for all roles of a guard."""
    db.sql("CREATE FUNCTION public.f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION public.f OWNER TO ann")

    def declare(until: str) -> dict[str, Any]:
        roles = [{"name": "ann", "login": True, "until": until}, {"name": "ben", "login": True}]
        return {**MANAGED, "roles": roles, "grants": [select_entry("ann", "t"), select_entry("ben", "u", until)]}

    db.converge(declare(SOON), approve=True, **admin)
    db.connect("ben")
    planned = db.reconcile(declare(PAST), check=True, **admin)
    (warning,) = [text for text in planned.warnings if "ann, ben" in text]
    assert "another owner" in warning and "declare" in warning


def test_guard_advises_another_owner_for_the_view_of_an_expired_role(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE VIEW s.v AS TABLE s.t; ALTER VIEW s.v OWNER TO editors; GRANT SELECT ON s.v TO ben")
    manifest = {**MANAGED, "grants": [select_entry("editors", "t"), select_entry("ben", "v")]}
    db.converge({**manifest, "roles": [{"name": "editors"}]}, **admin)
    ben = db.connect("ben")
    manifest["roles"] = [{"name": "editors", "until": PAST}]
    stopped = db.fails(manifest, "unsafe_plan", "s.v", check_too=False, **admin)
    assert all("another owner" in problem["hint"] for problem in stopped.problems), stopped

    db.sql("ALTER VIEW s.v OWNER TO owner")
    db.converge(manifest, **admin)
    assert ben.execute("TABLE s.v").fetchall() == []


@pytest.mark.parametrize("is_recorded", [True, False])
def test_deleting_only_the_entry_of_a_group_restores_its_access_unless_the_expiry_was_recorded(
    db: Database, admin: dict[str, Any], is_recorded: bool
) -> None:
    remainder = {
        **MANAGED,
        "memberships": [{"role": "editors", "members": "ann"}],
        "grants": [select_entry("editors", "t")],
    }
    db.converge({**remainder, "roles": [{"name": "editors", "until": SOON}]}, **admin)
    if is_recorded:
        expire(db, admin)
    db.converge({**remainder, "roles": [{"name": "editors", "until": PAST}]}, approve=True, **admin)
    db.changes_nothing(MANAGED, **admin)
    assert not has(db, "privilege")
    db.converge(remainder, **admin)
    assert has(db, "privilege") is not is_recorded
