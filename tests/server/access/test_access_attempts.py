# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare ``access_changes`` with the effective access of logins before and after an apply.

access_attempts.yml defines realistic databases, their manifests, and the plans to test.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import product
from typing import Any, NamedTuple

import psycopg
import pytest
import yaml

from tests.support.harness import Database
from tests.support.paths import DATA

#: The statements to attempt, by object type and required privilege.
STATEMENTS = {
    "table": {
        "SELECT": "SELECT * FROM {name}",
        "INSERT": "INSERT INTO {name} VALUES ({nulls})",
        "UPDATE": "UPDATE {name} SET ({parts}) = ROW ({nulls})",
        "DELETE": "DELETE FROM {name}",
        "OWNER": "ALTER TABLE {name} RESET (fillfactor)",
    },
    "column": {"SELECT": "SELECT {parts} FROM {name}", "UPDATE": "UPDATE {name} SET {parts} = NULL"},
    "sequence": {"USAGE": "SELECT nextval('{name}')", "SELECT": "SELECT * FROM {name}"},
    "function": {"EXECUTE": "SELECT {name}({nulls})"},
    "schema": {"USAGE": "SELECT FROM {name}.attempt", "CREATE": "CREATE TABLE {name}.attempt ()"},
    "database": {"TEMPORARY": "CREATE TEMPORARY TABLE attempt ()", "CREATE": "CREATE SCHEMA attempt"},
}

#: Selects the type, schema, name, columns or arguments, and target column of each attempt. Columns without privileges
#: of their own are tested only through their table.
OBJECTS = """
WITH relation AS (
  SELECT CASE relkind WHEN 'S' THEN 'sequence' ELSE 'table' END AS type, relnamespace::regnamespace::text AS schema,
         relnamespace::regnamespace || '.' || relname AS name, attname::text, attacl
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attnum > 0
   WHERE relkind IN ('r', 'v', 'S') AND c.oid >= 16384)
SELECT type, schema, name, array_agg(attname), NULL FROM relation GROUP BY type, schema, name
UNION ALL SELECT 'column', schema, name, ARRAY[attname], attname FROM relation WHERE attacl IS NOT NULL
UNION ALL SELECT 'function', pronamespace::regnamespace::text, pronamespace::regnamespace || '.' || proname,
                 array_fill('x'::text, ARRAY[pronargs::int]), NULL FROM pg_proc WHERE oid >= 16384
UNION ALL SELECT 'schema', NULL, nspname, '{}', NULL FROM pg_namespace WHERE nspname !~ '^(pg_|information)'
UNION ALL SELECT 'database', NULL, NULL, '{}', NULL
"""

#: Runs each statement, rolls it back, and stores the numbers of the permitted ones in a setting. A view with GROUP BY
#: is not updatable, so writing to it fails regardless of privileges.
TRY = """
DO $do$ DECLARE statements text[] := ARRAY[%s]; allowed text := ''; BEGIN
  FOR number IN 1 .. cardinality(statements) LOOP
    BEGIN
      EXECUTE statements[number]; RAISE 'undo';
    EXCEPTION
      WHEN insufficient_privilege OR object_not_in_prerequisite_state THEN NULL;
      WHEN OTHERS THEN allowed := allowed || ' ' || number - 1;
    END;
  END LOOP;
  PERFORM set_config('attempts.allowed', allowed, false);
END $do$
"""


class Attempt(NamedTuple):
    """An operation that a login attempts. ``type`` is None for LOGIN."""

    type: str | None
    privilege: str
    schema: str | None = None
    name: str | None = None
    column: str | None = None


LOGIN, CONNECT = Attempt(None, "LOGIN"), Attempt("database", "CONNECT")
TRIED = {(kind.replace("column", "table"), privilege) for kind, tried in STATEMENTS.items() for privilege in tried}
TRIED |= {LOGIN[:2], CONNECT[:2], ("role", "MEMBER")}

#: The permitted attempts of each login: YES, or SET_ROLE if it must switch roles first.
Access = dict[str, dict[Attempt, int]]
NO, SET_ROLE, YES = range(3)


def try_everything(db: Database) -> Access:
    """Connect as each login, and make every attempt as that login and as each role it can switch to.

    All attempts share one session through SET SESSION AUTHORIZATION, because separate sessions take three times as
    long.
    """
    attempts: dict[Attempt, str] = {}
    for kind, schema, name, parts, column in db.query(OBJECTS):
        words = {"name": name, "parts": ", ".join(parts), "nulls": ", ".join(["NULL"] * len(parts))}
        for privilege, statement in STATEMENTS[kind].items():
            attempts[Attempt("table" if column else kind, privilege, schema, name, column)] = statement.format(**words)
    script = TRY % ", ".join(f"$x${statement}$x$" for statement in attempts.values())
    access: Access = {}
    allowed: dict[str, list[Attempt]] = {}
    session = db.connect()
    for (login,) in db.query("SELECT rolname FROM pg_roles WHERE rolcanlogin AND NOT rolsuper"):
        can = access[login] = {LOGIN: YES}
        try:
            db.connect(user=login).close()
            can[CONNECT] = YES
        except psycopg.OperationalError as error:
            assert "permission denied for database" in str(error)
        session.execute(f"SET SESSION AUTHORIZATION {login}")
        groups = "SELECT rolname FROM pg_roles WHERE pg_has_role(oid, 'MEMBER') AND rolname <> 'pg_database_owner'"
        for (role,) in session.execute(groups).fetchall():
            try:
                session.execute(f"SET ROLE {role}")
            except psycopg.errors.InsufficientPrivilege:
                continue
            if role not in allowed:
                session.execute(script)
                numbers = session.execute("SHOW attempts.allowed").fetchall()[0][0].split()
                allowed[role] = [list(attempts)[int(number)] for number in numbers]
            for attempt in allowed[role]:
                can[attempt] = max(can.get(attempt, NO), YES if role == login else SET_ROLE)
            if role != login:
                can[Attempt("role", "MEMBER", name=role)] = YES
        session.execute("RESET SESSION AUTHORIZATION")
    session.close()
    return access


class Change(NamedTuple):
    """A loss or gain for one login, in the terms of ``access_changes``."""

    login: str
    lost: bool
    set_role: str | None
    type: str | None
    privilege: str
    column: str | None


def find_changes(before: Access, after: Access) -> dict[Change, set[Attempt]]:
    """Return the losses and gains of each login, with the attempts that demonstrate them.

    A new login is compared with a role that had no grants. A role that loses LOGIN reports no other losses, and a role
    without CONNECT has no access in the database.
    """
    found = defaultdict(set)
    for login in {**before, **after}:
        was, will = before.get(login, {**before["stranger"], LOGIN: NO}), after.get(login, {})
        for lost, one, other in ((True, was, will), (False, will, was))[login not in before :]:
            for attempt, level in one.items():
                whole = attempt._replace(column=None)
                then = max(other.get(attempt, NO), other.get(whole, NO))
                if level <= then or (attempt.column and level <= one.get(whole, NO)):
                    continue
                if attempt == LOGIN or (will and (CONNECT in will or attempt.type in ("role", "database"))):
                    how = "changed" if then else "needed" if level == SET_ROLE else None
                    found[Change(login, lost, how, attempt.type, attempt.privilege, attempt.column)].add(attempt)
    return found


def list_stated(result: Any) -> set[tuple[Change, str | None]]:
    """Return the items of ``access_changes`` that an attempt can verify, each with its object name."""
    stated = set()
    for line in result.access_changes:
        if line["action"] not in ("gain", "lose") or line["grant_option"] or line["future_objects_of"]:
            continue
        kind = "table" if line["type"] == "view" else line["type"]
        if (kind, line["set_role"]) == ("role", "changed"):
            continue
        how = None if kind == "role" else line["set_role"]
        names = [None] if kind in (None, "database") else [name.partition("(")[0] for name in line["objects"]]
        # An attempt cannot tell the loss of some columns from that of their table.
        columns = [] if line["only_columns"] and line["lost"] else line["columns"]
        for role, privilege, name, column in product(line["roles"], line["privileges"], names, columns or [None]):
            if (kind, privilege) in TRIED:
                stated.add((Change(role, line["lost"], how, kind, privilege, column), name))
    return stated


def find_differences(before: Access, after: Access, result: Any) -> list[str]:
    """Return the changes that ``access_changes`` omits, and those that it reports incorrectly."""
    found = {(change, attempt.name) for change, attempts in find_changes(before, after).items() for attempt in attempts}
    stated = list_stated(result)
    created_or_dropped = before.keys() ^ after.keys()
    differences = []
    for change, name in found - stated:
        through_public = not change.lost and (change._replace(login="PUBLIC", set_role=None), name) in stated
        if not through_public and not (change.privilege == "LOGIN" and change.login in created_or_dropped):
            differences.append(f"omitted: {change} on {name}")
    for change, name in stated - found:
        # The summary also lists groups, and the privileges of logins that cannot connect.
        if all(CONNECT in side.get(change.login, {}) for side in (before, after)):
            differences.append(f"does not happen: {change} on {name}")
    return differences


def list_plans() -> list[Any]:
    """Return the plans of access_attempts.yml."""
    shapes = yaml.safe_load((DATA / "access_attempts.yml").read_text(encoding="utf-8"))
    return [
        pytest.param(shape, plan, id=f"{shape['name']}: {plan['name']}") for shape in shapes for plan in shape["plans"]
    ]


def edit(manifest: str, plan: dict[str, Any]) -> dict[str, Any]:
    """Return the manifest with the plan's edits applied."""
    for old, new in plan.get("replace", {}).items():
        assert old in manifest
        manifest = manifest.replace(old, new)
    if "remove" in plan:
        assert plan["remove"] in manifest
        manifest = "\n".join(line for line in manifest.splitlines() if plan["remove"] not in line)
    sections: dict[str, Any] = yaml.safe_load(manifest)
    for name, items in plan.get("add", {}).items():
        sections.setdefault(name, []).extend(items)
    return sections


#: The access of each login before any plan, by server version and database shape.
_before: dict[tuple[int, str], Access] = {}


@pytest.mark.parametrize(("shape", "plan"), list_plans())
def test_access_changes_match_what_logins_lose_and_gain(
    db: Database, shape: dict[str, Any], plan: dict[str, Any]
) -> None:
    db.sql("CREATE ROLE stranger LOGIN", shape["sql"].replace("this_database", db.name))
    key = db.version, shape["name"]
    before = _before[key] = _before.get(key) or try_everything(db)
    options = {"manifest": edit(shape["manifest"], plan), "login_user": shape.get("login_user", "postgres")}
    check = db.reconcile(check=True, **options)
    result = db.reconcile(approve=check.plan_digest, **options)
    assert list_stated(result) == list_stated(check)
    after = try_everything(db)
    differences = find_differences(before, after, result)
    assert not differences, "\n".join(differences)


@pytest.mark.slow(ci=False)
def test_default_privileges_of_a_login_that_reads_everything(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE ann LOGIN IN ROLE pg_read_all_data; CREATE SCHEMA s AUTHORIZATION o")
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO ann")
    result = db.reconcile("roles: [{name: o}, {name: ann, login: true}]\nschemas: [{name: s, owner: o}]")
    db.sql("SET ROLE o; CREATE TABLE s.t (); RESET ROLE")
    db.connect(user="ann").execute("SELECT FROM s.t")
    assert [line["action"] for line in result.access_changes] == ["revoke"]
