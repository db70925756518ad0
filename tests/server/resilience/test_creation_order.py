# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that results do not depend on the order of OIDs or of catalog rows, which a restore or a migration changes."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.harness import Database
from tests.support.observations import assert_same, observe
from tests.support.state_store import AdminLogin


def for_each(template: str) -> list[str]:
    """Return a template's statements for each of two letters and, if it has ``{y}``, for each pair of them."""
    texts = dict.fromkeys(template.format(x=x, y=y) for x in "ab" for y in "ab")
    return [statement for text in texts for statement in text.split("; ")]


ROLES = for_each("owner_{x}; stray_{x}; group_{x}; user_{x}; lead_{x}; old_{x}; admins_{x}")

#: The statements of each step can run in any order.
STEPS = [
    [f"CREATE ROLE {role}{' LOGIN' * role.startswith('user')}" for role in ROLES],
    for_each("CREATE SCHEMA {x} AUTHORIZATION owner_{x}; CREATE SCHEMA other_{x} AUTHORIZATION owner_{x}"),
    for_each(
        "CREATE TABLE {x}.t_{y} (id serial, a int, b int); CREATE TABLE {x}.u_{y} (); CREATE TYPE {x}.e_{y} AS ENUM (); "
        "CREATE FUNCTION {x}.f_{y}() RETURNS int RETURN 1; CREATE FUNCTION {x}.f_{y}(int) RETURNS int RETURN 1; "
        'CREATE VIEW {x}.v_{y} AS SELECT 1; CREATE TABLE other_{x}.t_{y} (); CREATE COLLATION {x}.c_{y} FROM "C"'
    )
    + [f"CREATE TABLE public.old_{n} ()" for n in range(15)],
    for_each(
        "ALTER TABLE {x}.t_{y} OWNER TO owner_{x}; ALTER TABLE {x}.u_{y} OWNER TO stray_{y}; "
        "ALTER TYPE {x}.e_{y} OWNER TO stray_{y}; ALTER FUNCTION {x}.f_{y}() OWNER TO owner_{x}; "
        "ALTER FUNCTION {x}.f_{y}(int) OWNER TO stray_{y}; ALTER VIEW {x}.v_{y} OWNER TO owner_{x}; "
        "ALTER TABLE other_{x}.t_{y} OWNER TO owner_{x}; ALTER COLLATION {x}.c_{y} OWNER TO stray_{y}"
    )
    + [f"ALTER TABLE public.old_{n} OWNER TO old_a" for n in range(15)],
    for_each(
        "GRANT USAGE ON SCHEMA {x} TO lead_{y}; GRANT SELECT ON a.t_{x}, b.t_{x} TO lead_{y} WITH GRANT OPTION; "
        "GRANT UPDATE (a, b) ON a.t_{x} TO user_{y}; GRANT EXECUTE ON FUNCTION a.f_{x}() TO user_{y}; "
        "GRANT SELECT ON other_{x}.t_{y} TO group_{y}; GRANT TRIGGER ON {x}.v_{y} TO old_{y}; "
        "ALTER DEFAULT PRIVILEGES FOR ROLE owner_{x} IN SCHEMA {x} GRANT DELETE ON TABLES TO user_{y}; "
        "ALTER DEFAULT PRIVILEGES FOR ROLE stray_{x} GRANT USAGE ON TYPES TO group_{y}; "
        "GRANT group_{x} TO admins_{y} WITH ADMIN OPTION"
    ),
    [f"SET ROLE lead_{x}; GRANT SELECT ON a.t_a, b.t_b TO user_{y}; RESET ROLE" for x in "ab" for y in "ab"],
]

MANIFEST = """
ignore_roles: [admins_*, adm]
roles:
  - {name: group_a}
  - {name: group_b}
  - {name: user_a, login: true, member_of: [group_a, group_b]}
  - {name: user_b, login: true, member_of: [group_b]}
  - {name: lead_a, member_of: []}
  - {name: lead_b, member_of: []}
  - {name: newcomer, login: true, member_of: [group_a]}
schemas: [{name: a, owner: owner_a, enforce_owner: true}, {name: b, owner: owner_b, enforce_owner: true}]
grants:
  - {role: [group_a, group_b], privileges: [SELECT, INSERT], object: {type: table, schema: [a, b], name: "t*"}}
  - {role: group_a, privileges: UPDATE, columns: [a, b], object: {type: table, schema: b, name: [t_a, t_b]}}
  - {role: group_b, privileges: SELECT, object: {type: view, schema: [a, b], name: "*"}}
  - {role: group_b, privileges: EXECUTE, object: {type: function, schema: [a, b], name: "f*"}}
  - {role: group_a, privileges: USAGE, object: {type: type, schema: [a, b], name: "*"}}
retirements: [{role: old_a, drop_owned: true}, {role: old_b, drop_owned: true}]
"""


def build(db: Database, admin_login: AdminLogin, step: int) -> dict[str, str]:
    """Create the roles and objects, forward or backward, and return the options for the admin login."""
    for statements in STEPS:
        db.sql(*statements[::step])
    admin = admin_login(*(role for role in ROLES if not role.startswith("group")))
    if admin:
        # It has no ADMIN OPTION of its own on the groups, so the plan must choose between two grantors.
        inherited = [role for role in ROLES if not role.startswith(("user", "group"))]
        db.sql(*(f"GRANT {role} TO adm" for role in inherited[::step]))
        db.sql("GRANT CREATE ON SCHEMA public TO adm")
        if db.version >= 16:
            db.sql(*(f"GRANT {role} TO adm WITH INHERIT TRUE, SET TRUE" for role in inherited))
    return admin


def drop_everything(db: Database) -> None:
    db.sql("DROP SCHEMA a, b, other_a, other_b CASCADE")
    for (role,) in db.query(
        "SELECT rolname FROM pg_roles WHERE oid >= 16384 ORDER BY rolname !~ '^user', rolname DESC"
    ):
        db.sql(f"DROP OWNED BY {role} CASCADE")
    db.sql(f"DROP ROLE {', '.join(role for role in (*ROLES, 'newcomer', 'adm') if role in db.roles())}")


@pytest.mark.slow
@pytest.mark.each_version
def test_results_are_the_same_in_any_order_of_creation(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    forward = observe(db, MANIFEST, tmp_path / "forward", **build(db, admin_login, 1))
    drop_everything(db)
    assert_same(forward, observe(db, MANIFEST, tmp_path / "backward", **build(db, admin_login, -1)))


def test_approved_plan_survives_the_rebuild_of_a_table(db: Database, admin_login: AdminLogin) -> None:
    """The tables need two statements, and the rebuilt one must stay in the first."""
    admin = admin_login()
    names = [f"t{n:03}" for n in range(502)]
    db.sql(f"CREATE ROLE bi; CREATE SCHEMA s AUTHORIZATION {admin.get('login_user', 'postgres')}")
    migration = db.connect(admin.get("login_user", "postgres"))
    migration.execute("; ".join(f"CREATE TABLE s.{name} ()" for name in (*names, "other")))
    manifest = 'grants: [{role: bi, privileges: SELECT, object: {type: table, schema: s, name: "t*"}}]'
    plan = db.reconcile(manifest, check=True, **admin)
    migration.execute("DROP TABLE s.t000; CREATE TABLE s.t000 ()")
    result = db.reconcile(manifest, approve=plan.plan_digest, **admin)
    assert not result.failed, result
    assert result.sql == plan.sql
    assert result.sql[-1] == 'GRANT SELECT ON TABLE "s"."t500", "s"."t501" TO "bi"'


def test_plan_does_not_depend_on_the_order_of_earlier_grants(db: Database) -> None:
    db.sql("CREATE ROLE a; CREATE ROLE b; CREATE ROLE bi; CREATE TABLE t (x int, y int); CREATE TABLE u (x int)")
    entry = {"role": "bi", "privileges": "SELECT", "object": {"type": "table", "schema": "public", "name": "*"}}
    plans = []
    for grantees in ("a, b", "b, a"):
        db.sql(f"REVOKE ALL ON t, u FROM a, b; GRANT SELECT ON t TO a, b; GRANT SELECT ON u TO {grantees}")
        plans.append(db.reconcile({"grants": [{**entry, "columns": ["x", "y"]}]}, check=True).sql)
    assert plans[0]
    assert plans[0] == plans[1]
