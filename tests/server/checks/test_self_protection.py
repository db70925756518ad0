# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prevent runs from locking out their admin login, its session_role or the last superuser."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database

#: Options for a CREATEROLE login, and for a login that acts as a superuser.
CREATOR: dict[str, Any] = {"login_user": "adm"}
ROOT: dict[str, Any] = {"login_user": "lo", "session_role": "root"}


@pytest.fixture
def world(db: Database) -> Database:
    """Create a CREATEROLE login, and a superuser that only another login can act as."""
    db.sql("CREATE ROLE adm LOGIN CREATEROLE CONNECTION LIMIT 7 VALID UNTIL '2099-01-01 UTC'")
    db.sql("CREATE ROLE root SUPERUSER CREATEROLE; CREATE ROLE lo LOGIN NOINHERIT; GRANT root TO lo")
    db.sql(f"GRANT CREATE ON DATABASE {db.name} TO adm")
    return db


@pytest.mark.always
@pytest.mark.parametrize(
    ("role", "fields", "admin_login", "words"),
    [
        ("adm", "createrole: false, login: true", CREATOR, ["CREATEROLE", "logs in as"]),
        ("adm", "login: false, createrole: true", CREATOR, ["LOGIN", "logs in as"]),
        ("adm", "login: false, createrole: false", CREATOR, ["LOGIN and lose CREATEROLE"]),
        ("adm", "login: true, createrole: true, connection_limit: 0", CREATOR, ["connection limit of 0"]),
        ("adm", "login: true, createrole: true, password_valid_until: '2020-01-01T00:00:00Z'", CREATOR, ["expired"]),
        ("root", "superuser: false", ROOT, ["SUPERUSER", "session_role"]),
        ("root", "superuser: true, createrole: false", ROOT, ["CREATEROLE"]),
        ("lo", "login: false", ROOT, ["LOGIN", "logs in as"]),
        ("lo", "connection_limit: 0", ROOT, ["connection limit of 0"]),
        ("postgres", "superuser: false", {}, ["SUPERUSER"]),
        ("postgres", "superuser: false", ROOT, ["SUPERUSER", "bootstrap superuser"]),
        ("postgres", "login: false", ROOT, ["LOGIN", "bootstrap superuser"]),
        ("postgres", "password_valid_until: '2001-01-01T00:00:00Z'", ROOT, ["expired", "bootstrap superuser"]),
        ("postgres", "createrole: false", ROOT, ["CREATEROLE", "bootstrap superuser"]),
        ("postgres", "createrole: false", CREATOR, ["CREATEROLE", "bootstrap superuser"]),
    ],
)
def test_change_that_locks_the_login_out_is_refused(
    world: Database, role: str, fields: str, admin_login: dict[str, Any], words: list[str]
) -> None:
    """This includes check mode. Additive mode would not make such a change."""
    manifest = f"roles: [{{name: {role}, {fields}}}, {{name: fresh}}]"
    mode = "adopt" if admin_login == CREATOR else "authoritative"
    result = world.fails(manifest, "self_protection", role, *words, reconciliation_mode=mode, **admin_login)
    assert (result.problems[0]["path"], result.problems[0]["role"]) == ("roles[0]", role)
    assert result.problems[0]["hint"]
    assert 'CREATE ROLE "fresh"' in result.planned_sql
    assert not result.get("sqlstate")
    kept = world.reconcile(manifest, check=True, reconciliation_mode="additive", **admin_login)
    assert kept.sql == ['CREATE ROLE "fresh"'], kept
    assert kept.find_skipped(role=role)


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("setting", "refused"),
    [
        ("local_preload_libraries: nope", True),
        ("idle_session_timeout: 1ms", True),
        ("idle_session_timeout: '1'", True),
        ("idle_session_timeout: 0.001s", True),
        ("statement_timeout: 10ms, idle_session_timeout: 0", False),
    ],
)
def test_settings_that_prevent_a_login_are_refused(world: Database, setting: str, refused: bool) -> None:
    manifest = f"roles: [{{name: adm, login: true, createrole: true, config: {{{setting}}}}}]"
    if refused:
        world.fails(manifest, "self_protection", "logging in again", login_user="adm")
    else:
        world.converge(manifest, login_user="adm")


def test_harmless_changes_to_the_login_are_applied(world: Database) -> None:
    fields = "superuser: true, createrole: true, connection_limit: 0, password_valid_until: '2098-01-01T00:00:00Z'"
    world.converge(f"roles: [{{name: root, {fields}}}, {{name: lo, login: true, connection_limit: 2}}]", **ROOT)
    assert world.attribute("root", "rolconnlimit") == 0
    assert world.attribute("lo", "rolconnlimit") == 2
    # The connection limit does not apply to superusers.
    world.sql("CREATE ROLE su SUPERUSER LOGIN")
    world.converge("roles: [{name: su, login: true, superuser: true, connection_limit: 0}]", login_user="su")


def test_omitted_attributes_of_the_login_are_kept(world: Database) -> None:
    manifest = "roles: [{name: adm}, {name: fresh}]"
    result = world.converge(manifest, **CREATOR)
    assert result.sql == ['CREATE ROLE "fresh"']
    (change,) = result.find_skipped(reason="self_protection", role="adm")
    assert change == {
        "change": "alter_role",
        "role": "adm",
        "object": {"type": "role", "schema": None, "name": "adm", "columns": []},
        "privileges": [],
        "sql": "ALTER ROLE \"adm\" NOCREATEROLE NOLOGIN CONNECTION LIMIT -1 VALID UNTIL 'infinity'",
        "reason": "self_protection",
    }
    result = world.converge("roles: [{name: root}, {name: lo}]", **ROOT)
    assert {change["role"] for change in result.find_skipped(reason="self_protection")} == {"root", "lo"}


def test_declared_attributes_that_already_apply_are_accepted(world: Database) -> None:
    """Even an expired password is accepted, because the login has just worked."""
    world.sql("ALTER ROLE adm VALID UNTIL '2020-01-01 UTC'")
    role = "{name: adm, login: true, createrole: true, superuser: false, connection_limit: 7, password_valid_until: '2020-01-01T00:00:00Z'}"
    world.changes_nothing(f"roles: [{role}]", **CREATOR)


# ---- the last superuser


@pytest.fixture
def last_superuser(world: Database) -> Iterator[Database]:
    """Make `admin` the only superuser that can log in. The bootstrap superuser is NOLOGIN, as some guides recommend."""
    world.sql("CREATE ROLE admin SUPERUSER LOGIN", "ALTER ROLE postgres NOLOGIN")
    try:
        yield world
    finally:
        world.sql("ALTER ROLE postgres LOGIN SUPERUSER")


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ("", "lose SUPERUSER and lose LOGIN"),
        ("login: true", "lose SUPERUSER"),
        ("superuser: true", "lose LOGIN"),
        ("superuser: false, login: true", "lose SUPERUSER"),
        ("superuser: true, login: false", "lose LOGIN"),
        ("superuser: true, login: true, password_valid_until: '2020-01-01T00:00:00Z'", "be expired"),
    ],
)
def test_last_superuser_is_protected(last_superuser: Database, fields: str, words: str) -> None:
    manifest = f"roles: [{{name: admin{', ' if fields else ''}{fields}}}]"
    result = last_superuser.fails(manifest, "self_protection", "admin", words, "no superuser", **ROOT)
    assert len(result.problems) == 1
    assert len([statement for statement in result.planned_sql if "PASSWORD NULL" not in statement]) == 1
    assert last_superuser.reconcile(manifest, check=True, reconciliation_mode="additive", **ROOT).sql == []


def test_superuser_with_an_expired_password_does_not_count(last_superuser: Database) -> None:
    last_superuser.sql("CREATE ROLE old SUPERUSER LOGIN VALID UNTIL '2020-01-01 UTC'")
    last_superuser.fails("roles: [{name: admin}]", "self_protection", "admin", **ROOT)
    last_superuser.sql("ALTER ROLE old VALID UNTIL '2099-01-01 UTC'")
    assert last_superuser.converge("roles: [{name: admin}]", approve=True, **ROOT).changed


def test_new_superuser_can_replace_the_last_one(last_superuser: Database) -> None:
    manifest = "roles: [{name: admin}, {name: successor, superuser: true, login: true}]"
    result = last_superuser.converge(manifest, approve=True, **ROOT)
    assert result.sql == ['CREATE ROLE "successor" SUPERUSER LOGIN', 'ALTER ROLE "admin" NOSUPERUSER NOLOGIN']


def test_last_two_superusers_are_both_reported(last_superuser: Database) -> None:
    last_superuser.sql("CREATE ROLE second SUPERUSER LOGIN")
    result = last_superuser.fails("roles: [{name: admin}, {name: second}]", "self_protection", **ROOT)
    assert [problem["role"] for problem in result.problems] == ["admin", "second"]
    last_superuser.converge("roles: [{name: admin}]", approve=True, **ROOT)


def test_superuser_that_runs_the_module_counts(last_superuser: Database) -> None:
    last_superuser.sql("CREATE ROLE second SUPERUSER LOGIN VALID UNTIL '2020-01-01 UTC'")
    # The role has just logged in, even though its password has expired.
    last_superuser.converge("roles: [{name: admin}]", approve=True, login_user="second")


@pytest.mark.versions(max=15)
def test_last_superuser_is_protected_without_the_bootstrap_superuser(last_superuser: Database) -> None:
    """Before PostgreSQL 16, any superuser can be demoted."""
    other = last_superuser.connect(user="admin")
    try:
        other.execute("ALTER ROLE postgres NOSUPERUSER")
        manifest = "roles: [{name: admin}]"
        for check in (True, False):
            result = last_superuser.reconcile(manifest, check=check, **ROOT)
            assert result.error_code == "self_protection", result
    finally:
        other.execute("ALTER ROLE postgres SUPERUSER")


# ---- memberships


@pytest.mark.parametrize(
    ("admin_login", "manifest"),
    [
        ("adm", "roles: [{name: g}]"),
        ("su", "roles: [{name: g}]"),
        ("lo", "memberships: [{role: g, exclusive: true}]"),
        ("adm", "roles: [{name: adm, member_of: []}]"),
        ("lo", "roles: [{name: g}, {name: lo, member_of: [root]}, {name: root, external: true}]"),
        ("su", "memberships: [{role: g, members: [], exclusive: true}]"),
        ("adm", "roles: [{name: g}, {name: adm}]\nmemberships: [{role: g, members: [{name: adm, admin: false}]}]"),
        ("su", "roles: [{name: g}, {name: su}]\nmemberships: [{role: g, members: [{name: su, admin: false}]}]"),
    ],
)
def test_memberships_of_the_login_are_kept(world: Database, admin_login: str, manifest: str) -> None:
    world.sql("CREATE ROLE su SUPERUSER LOGIN; CREATE ROLE g")
    world.sql(f"GRANT g TO {admin_login} WITH ADMIN OPTION")
    before = world.edges("g")
    options: dict[str, Any] = ROOT if admin_login == "lo" else {"login_user": admin_login}
    result = world.converge(manifest, **options)
    assert world.edges("g") == before
    assert not result.find_statements("REVOKE")
    (change,) = result.find_skipped(change="revoke_membership", role=admin_login, object=_build_role_object("g"))
    assert change["reason"] == "self_protection"
    option = "ADMIN OPTION FOR " if "admin: false" in manifest else ""
    grantor = ' GRANTED BY "postgres"' if world.version >= 16 else ""
    assert change["sql"] == f'REVOKE {option}"g" FROM "{admin_login}"{grantor}'


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("admin_login", ["adm", "postgres"])
def test_memberships_from_createrole_self_grant_are_kept(world: Database, admin_login: str) -> None:
    """This holds regardless of the admin login, and even if the member list omits the creator."""
    creator = world.connect(user="adm")
    creator.execute("SET createrole_self_grant = 'set, inherit'")
    creator.execute("CREATE ROLE made")
    before = world.edges("made")
    assert len(before) == 2
    adm = "{name: adm, login: true, createrole: true, connection_limit: 7, password_valid_until: '2099-01-01T00:00:00Z', member_of: []}"
    world.changes_nothing("roles: [{name: made}]", login_user=admin_login)
    world.changes_nothing(f"roles: [{adm}, {{name: made}}]", login_user=admin_login)
    assert world.edges("made") == before


def test_session_role_through_a_group_is_protected(world: Database) -> None:
    """The login depends on a membership held by its group rather than on one of its own."""
    world.sql("CREATE ROLE team; CREATE ROLE dba SUPERUSER; GRANT dba TO team; CREATE ROLE op LOGIN; GRANT team TO op")
    options = {"login_user": "op", "session_role": "dba"}
    manifest = "roles: [{name: dba, superuser: true}]"
    result = world.fails(manifest, "self_protection", 'set session_role "dba"', **options)
    assert result.problems[0]["role"] == "op"
    world.sql("GRANT dba TO op")
    assert world.converge(manifest, **options).find_statements("REVOKE")
    assert world.members("dba") == {"op"}


def test_login_keeps_its_memberships_with_a_superuser(db: Database) -> None:
    db.sql(
        "CREATE ROLE su SUPERUSER LOGIN; CREATE ROLE g; CREATE ROLE m; GRANT g TO su WITH ADMIN OPTION; GRANT g TO m"
    )
    result = db.converge("roles: [{name: g}]", login_user="su")
    assert db.members("g") == {"su"}
    assert [change["role"] for change in result.find_skipped(reason="self_protection")] == ["su"]
    db.converge("roles: [{name: g}]\nmemberships: [{role: g, members: [{name: su}]}]", login_user="su")
    assert {edge[3] for edge in db.edges("g")} == {True}


# ---- CONNECT


NO_CONNECT = "grants: [{role: PUBLIC, privileges: [CONNECT], object: {type: database}, state: absent}]"


def test_login_keeps_connect_that_comes_from_public(world: Database) -> None:
    result = world.fails(NO_CONNECT, "self_protection", "lo", "could no longer connect to database", **ROOT)
    assert result.planned_sql == [f'REVOKE CONNECT ON DATABASE "{world.name}" FROM PUBLIC']
    # The run succeeds if it also grants CONNECT to the login, or if the login has CONNECT from another source.
    more = f"roles: [{{name: lo, login: true}}]\n{NO_CONNECT[:-1]}, {{role: lo, privileges: [CONNECT], object: {{type: database}}}}]"
    world.converge(more, approve=True, **ROOT)


@pytest.mark.parametrize(
    "source",
    ["GRANT CONNECT ON DATABASE DB TO op", "GRANT CONNECT ON DATABASE DB TO g", "ALTER DATABASE DB OWNER TO op"],
    ids=["itself", "a group", "the owner"],
)
def test_connect_can_be_revoked_from_public_if_the_login_has_another_source(world: Database, source: str) -> None:
    world.sql(
        "CREATE ROLE g; CREATE ROLE op LOGIN; GRANT g TO op", "GRANT root TO op", source.replace("DB", world.name)
    )
    world.converge(NO_CONNECT, login_user="op", session_role="root", approve=True)


def test_connect_through_a_group_must_be_inherited(world: Database) -> None:
    world.sql("CREATE ROLE g; CREATE ROLE op LOGIN NOINHERIT; GRANT g TO op; GRANT root TO op")
    world.sql(f"GRANT CONNECT ON DATABASE {world.name} TO g")
    world.fails(NO_CONNECT, "self_protection", "op", login_user="op", session_role="root")


def test_connect_that_only_the_login_has_is_protected(world: Database) -> None:
    world.sql(f"REVOKE CONNECT ON DATABASE {world.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {world.name} TO lo, adm")
    taken = "grants: [{role: %s, privileges: CONNECT, object: {type: database}, state: absent}]"
    world.fails(taken % "lo", "self_protection", "lo", **ROOT)
    world.converge(taken % "adm", **ROOT)


def test_connect_through_a_membership_of_a_group_is_protected(world: Database) -> None:
    """The run keeps the login's memberships, but not those of its groups."""
    world.sql("CREATE ROLE g; CREATE ROLE h; GRANT h TO g; CREATE ROLE op LOGIN; GRANT g TO op; GRANT root TO op")
    world.sql(f"REVOKE CONNECT ON DATABASE {world.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {world.name} TO h")
    world.fails("roles: [{name: h}]", "self_protection", "connect", login_user="op", session_role="root")


def test_superuser_needs_no_connect(db: Database) -> None:
    db.converge(NO_CONNECT)


def test_login_keeps_its_own_password(world: Database) -> None:
    """A declared password is changed like any other."""
    key = {"fingerprint_key": "a key that only this test knows"}
    role = "{name: adm, createrole: true, password: first-password, connection_limit: 7, password_valid_until: '2099-01-01T00:00:00Z'}"
    su = {"login_user": "su"}
    world.sql("CREATE ROLE su SUPERUSER LOGIN")
    world.converge(f"roles: [{role.replace('adm', 'su').replace('createrole', 'superuser')}]", **su, **key)
    assert world.logs_in("su", "first-password")
    result = world.converge("roles: [{name: su, superuser: true}]", **su, **key)
    assert result.sql == []
    assert {change["sql"] for change in result.find_skipped(reason="self_protection")} == {
        "ALTER ROLE \"su\" NOLOGIN CONNECTION LIMIT -1 VALID UNTIL 'infinity'",
        'ALTER ROLE "su" PASSWORD NULL',
    }
    assert world.logs_in("su", "first-password")
    world.fails("roles: [{name: su, superuser: true, login: false}]", "self_protection", "LOGIN", **su, **key)


def test_lockout_by_a_trigger_rolls_the_run_back(world: Database) -> None:
    """The plan cannot foresee it, so the run checks again before the COMMIT."""
    world.add_event_trigger(f"REVOKE CONNECT ON DATABASE {world.name} FROM PUBLIC", "CREATE SCHEMA", definer=True)
    manifest = "schemas: [{name: s}]"
    assert not world.reconcile(manifest, check=True, **ROOT).failed
    result = world.fails(manifest, "self_protection", "connect to this database", check_too=False, **ROOT)
    assert result.planned_sql
    with pytest.raises(psycopg.errors.InvalidSchemaName):
        world.sql("SET search_path = ''; SELECT 's'::regnamespace")


def _build_role_object(name: str) -> dict[str, Any]:
    return {"type": "role", "schema": None, "name": name, "columns": []}
