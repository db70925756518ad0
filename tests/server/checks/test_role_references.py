# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that referring to a role does not make it managed, by comparing the plans without and with the reference."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS

from tests.support.harness import Database, Result
from tests.support.summaries import grant

#: The keys that declare their role.
DECLARING = {"roles.name", "retirements.role"}

#: For every other key that takes a role, manifests that refer to the login idle there. The assertions hold.
REFERENCES: dict[str, list[dict[str, Any]]] = yaml.safe_load("""
database_owner:
  - database_owner: idle
schemas.owner:
  - schemas: [{name: new, owner: idle}]
schemas.creators:
  - schemas: [{name: other, creators: idle}]
roles.member_of:
  - roles: [{name: new, member_of: idle}]
roles.member_of.name:
  - roles: [{name: new, member_of: [{name: idle}]}]
roles.temporary_access.eligible:
  - roles: [{name: new, temporary_access: {eligible: idle, max_duration: 1h}}]
memberships.role:
  - memberships: [{role: idle, members: spare}]
memberships.members:
  - memberships: [{role: spare, members: idle}]
memberships.members.name:
  - memberships: [{role: spare, members: [{name: idle, until: "2090-01-01"}]}]
memberships.except:
  - {roles: [{name: new}], memberships: [{role: new, members: newcomer, manage_logins: true, except: idle}]}
grants.role:
  - grants: [{role: idle, privileges: CONNECT, object: {type: database}}]
  - grants: [{role: idle, privileges: CREATE, object: {type: schema, name: s}}]
  - grants: [{role: idle, privileges: SELECT, object: {type: table, schema: other, name: "*"}}]
  - grants: [{role: idle, privileges: DELETE, object: {type: table, schema: s, name: t}, state: absent}]
default_privileges.owner:
  - default_privileges: [{owner: idle, schema: s, grant: [{role: spare, privileges: SELECT, on_type: table}]}]
default_privileges.grant.role:
  - default_privileges: [{owner: own, schema: other, grant: [{role: idle, privileges: SELECT, on_type: table}]}]
  - default_privileges:
      - {owner: own, schema: s, grant: [{role: idle, privileges: DELETE, on_type: table, state: absent}]}
retirements.reassign_owned_to:
  - retirements: [{role: gone, reassign_owned_to: idle}]
retirements.databases.reassign_owned_to:
  - retirements: [{role: gone, reassign_owned_to: own, databases: {second: {reassign_owned_to: idle}}}]
assertions.only:
  - assertions: [{only: [idle, own], may: read, object: {type: table, schema: s, name: t}}]
  - assertions: [{only: [idle, postgres], is: superuser}]
assertions.only.name:
  - assertions: [{only: [{name: idle}, own], may: read, object: {type: table, schema: s, name: t}}]
assertions.role:
  - assertions: [{role: idle, may_not: write}]
""")

OBJECTS = """
    CREATE SCHEMA s AUTHORIZATION own; CREATE SCHEMA other AUTHORIZATION own;
    CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO own
"""
ACCESS = "GRANT USAGE ON SCHEMA s TO idle; GRANT SELECT ON s.t TO idle"


def list_role_keys(options: Any, prefix: str = "") -> Iterator[str]:
    for key, option in options.items():
        if option.get("check") in ("role", "declared_role", "grantee"):
            yield prefix + key
        for nested in ("options", "of_dict", "values"):
            yield from list_role_keys(option.get(nested) or {}, f"{prefix}{key}.")


def test_every_key_that_takes_a_role_is_covered() -> None:
    assert set(list_role_keys(SECTIONS)) == DECLARING | REFERENCES.keys()


def merge(first: dict[str, Any], second: dict[str, Any]) -> dict[str, Any]:
    return {**first, **second, **{key: first[key] + second[key] for key in first.keys() & second.keys()}}


def list_guards(result: Result) -> set[str]:
    return {guard["message"] for guard in result.find_findings("unsafe_plan")}


def find_losses(result: Result) -> set[str]:
    """Return which of the table and the group the login loses, and check that a guard reports each loss."""
    assert not result.failed, result.text
    assert not result.find_findings("database_unplanned"), result.summary
    patterns = {"SELECT": 'REVOKE SELECT .*FROM "idle"', "team": 'REVOKE "team" FROM "idle"'}
    losses = {name for name, pattern in patterns.items() if result.find_statements(pattern)}
    for name in losses:
        assert any("idle" in guard and name in guard for guard in list_guards(result)), result.summary
    return losses


@pytest.fixture
def admin(db: Database, admin_login: Callable[..., dict[str, Any]]) -> dict[str, Any]:
    """Give the login idle a group and a table, create a second database, and return the admin login's options."""
    db.sql("CREATE ROLE idle LOGIN; CREATE ROLE own; CREATE ROLE team; CREATE ROLE spare", OBJECTS, ACCESS)
    options = admin_login("idle", "own", "team", "spare")
    name = options.get("login_user", "postgres")
    db.sql(f"SET ROLE {name}; GRANT team TO idle; GRANT own, idle TO {name}; RESET ROLE")
    db.sql(f"ALTER DATABASE {db.name} OWNER TO own", f"CREATE DATABASE second OWNER own {db.cluster.template}")
    with db.connect(dbname="second") as connection:
        connection.execute(OBJECTS)
    return options


def slow(*values: Any) -> Any:
    return pytest.param(*values, marks=pytest.mark.slow(ci=False))


@pytest.mark.parametrize(
    ("place", "complete", "ignored"),
    [
        ("only database", False, []),
        ("other database", True, ["id*"]),
        slow("only database", False, ["idle"]),
        slow("only database", False, ["*"]),
        slow("other database", False, []),
        slow("same database", True, []),
        slow("same database", True, ["*"]),
        slow("cluster", True, []),
        slow("cluster", False, ["idle"]),
    ],
)
def test_reference_to_a_role_lifts_no_protection(
    db: Database, admin: dict[str, Any], place: str, complete: bool, ignored: list[str]
) -> None:
    def plan(reference: dict[str, Any]) -> Result:
        cluster = {"roles": [{"name": "team"}], "ignore_roles": ignored, "complete": complete}
        local = {"schemas": [{"name": "s"}]}
        if place == "only database":
            return db.reconcile(merge({**cluster, **local}, reference), check=True, **admin)
        files: dict[str, dict[str, Any]] = {"cluster": cluster, "same database": local, "other database": local}
        files[place] = merge(files[place], reference)
        databases = {db.name: files["same database"], "second": files["other database"]}
        return db.reconcile(files["cluster"], databases=databases, login_db=None, check=True, **admin)

    before = plan({})
    losses = find_losses(before)
    assert losses == (set() if ignored else {"SELECT", "team"})
    for key, references in REFERENCES.items():
        for reference in references:
            after = plan(reference)
            # A membership ends the protection of ignore_roles in the manifest's own groups.
            expected = losses | {"team"} if key.startswith("memberships.members") else losses
            assert find_losses(after) == expected, reference
            if key.startswith("assertions"):
                assert (after.sql, list_guards(after)) == (before.sql, list_guards(before)), reference


@pytest.mark.parametrize("ignored", [[], ["idle"]])
def test_reference_does_not_declare_the_external_role_of_another_database(
    db: Database, admin: dict[str, Any], ignored: list[str]
) -> None:
    local = {"schemas": [{"name": "s"}], "ignore_roles": ignored, "assertions": [{"role": "idle", "may_not": "write"}]}
    external = {"roles": [{"name": "idle", "external": True}]}
    options = {"login_db": None, "check": True, **admin}
    result = db.reconcile({}, databases={db.name: local, "second": external}, **options)
    assert find_losses(result) == (set() if ignored else {"SELECT"})

    declared = db.reconcile({}, databases={db.name: {**local, **external}, "second": external}, **options)
    assert (declared.changed, declared.stopped_by_guard) == (True, False)


def test_misspelled_role_is_an_error_even_if_it_is_ignored(db: Database) -> None:
    result = db.reconcile({"ignore_roles": "*", "assertions": [{"role": "idel", "may_not": "write"}]})
    assert (result.error_code, result.problems[0]["role"]) == ("object_missing", "idel")


def test_ignored_creator_is_managed_only_where_it_is_named(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE idle IN SCHEMA s, other GRANT SELECT ON TABLES TO spare")

    def list_revoked(reference: dict[str, Any]) -> list[str]:
        manifest = merge({"ignore_roles": "idle", "schemas": [{"name": "s"}]}, reference)
        result = db.reconcile(manifest, check=True, **admin)
        assert not result.failed, result.msg
        return [name for name in ("s", "other") if result.find_statements(f'"{name}".* REVOKE SELECT')]

    default = {"owner": "idle", "grant": [{"role": "team", "privileges": "SELECT", "on_type": "table"}]}
    assert list_revoked({"schemas": [{"name": "new", "owner": "idle"}]}) == []
    assert list_revoked({"schemas": [{"name": "oth*", "creators": "idle"}]}) == ["other"]
    assert list_revoked({"default_privileges": [default]}) == []
    assert list_revoked({"default_privileges": [{**default, "schema": "s*"}]}) == ["s"]


@pytest.mark.parametrize("role", ["idle", "spare"])
@pytest.mark.parametrize(
    "access", ["GRANT UPDATE ON s.t", "ALTER DEFAULT PRIVILEGES FOR ROLE own IN SCHEMA s GRANT UPDATE ON TABLES"]
)
def test_guard_covers_what_a_grant_costs_an_ignored_role(
    db: Database, admin: dict[str, Any], role: str, access: str
) -> None:
    db.sql(f"GRANT USAGE ON SCHEMA s TO {role}; {access} TO {role}")
    grants = [grant(role, "SELECT", "s", "t")]
    manifest = {"schemas": [{"name": "s"}], "ignore_roles": ["idle", "spare"], "grants": grants}
    (problem,) = db.reconcile(manifest, **admin).problems
    assert (problem["code"], problem["role"]) == ("unsafe_plan", role)
    assert "UPDATE" in problem["message"] and "ignore_roles" in problem["hint"]
    grants.append(grant(role, "UPDATE", "s", "*"))
    assert not db.reconcile(manifest, **admin).failed
