# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retire roles in one database, including their objects, their privileges and the grants that they made."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin
from tests.support.strategies import quote
from tests.support.summaries import grant

OLD = """
CREATE ROLE old LOGIN; CREATE ROLE new_owner; CREATE ROLE r; CREATE ROLE o; CREATE ROLE g; CREATE SCHEMA s AUTHORIZATION o;
GRANT USAGE, CREATE ON SCHEMA s TO old;
SET ROLE o; CREATE TABLE s.theirs (a int, b int); RESET ROLE;
SET ROLE old; CREATE TABLE s.mine (a int); CREATE SEQUENCE s.q; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
RESET ROLE;
GRANT SELECT, INSERT ON s.theirs TO old WITH GRANT OPTION; GRANT UPDATE (b) ON s.theirs TO old;
GRANT SELECT ON s.mine TO r;
ALTER DEFAULT PRIVILEGES FOR ROLE old IN SCHEMA s GRANT SELECT ON TABLES TO r;
ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT SELECT ON TABLES TO old, r;
GRANT g TO old; GRANT old TO r;
"""

WANT: dict[str, Any] = {
    "roles": [{"name": "new_owner"}, {"name": "r"}, {"name": "o"}, {"name": "g"}],
    "schemas": [{"name": "s", "owner": "o"}],
    "grants": [
        {"role": "r", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "*"}, "future": False}
    ],
}


def build_manifest(**options: Any) -> dict[str, Any]:
    return {**WANT, "retirements": [{"role": "old", **options}]}


@pytest.mark.smoke
@pytest.mark.each_version
def test_owned_objects_are_reassigned_to_the_new_owner(db: Database) -> None:
    db.sql(OLD)
    result = db.converge(build_manifest(reassign_owned_to="new_owner", drop_owned=True), approve=True)
    assert result.sql[-3:] == ['REASSIGN OWNED BY "old" TO "new_owner"', 'DROP OWNED BY "old"', 'DROP ROLE "old"']
    assert result.counts["roles"]["dropped"] == 1
    assert "old" not in db.roles()
    assert db.acl("s.mine") == {
        "new_owner=arwdDxt/new_owner" if db.server.version < 17 else "new_owner=arwdDxtm/new_owner",
        "r=r/new_owner",
    }
    assert db.value("SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = 's.q'::regclass") == "new_owner"
    assert "r=r/o" in (db.acl("s.theirs") or ())
    assert db.defaults() == {("o", None, "r"): {"r=r/o", *(db.defaults()["o", None, "r"] - {"r=r/o"})}}
    assert not any("old" in entry for entries in db.defaults().values() for entry in entries)
    assert db.members("g") == set()


def test_new_owner_can_be_created_in_the_same_run(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE TABLE public.t (a int); ALTER TABLE public.t OWNER TO old")
    db.converge(
        {"roles": [{"name": "new"}], "retirements": [{"role": "old", "reassign_owned_to": "new"}]}, approve=True
    )
    assert db.value("SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = 'public.t'::regclass") == "new"


@pytest.mark.smoke
def test_role_without_dependencies_is_simply_dropped(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE older")
    result = db.converge({"retirements": [{"role": "old"}, {"role": "older"}, {"role": "oldest"}]})
    assert result.sql == ['DROP ROLE "old", "older"']


@pytest.mark.slow
@pytest.mark.parametrize("name", ['Old "one"', "DROP ROLE x; --", "*/ a", "éß", "a\nb"])
def test_retired_roles_can_have_odd_names(db: Database, name: str) -> None:
    name = db.role_name(name)
    quoted = quote(name)
    db.sql(f"CREATE ROLE {quoted}; CREATE TABLE public.{quoted} (a int); ALTER TABLE public.{quoted} OWNER TO {quoted}")
    db.sql(
        f"ALTER TABLE public.{quoted} ENABLE ROW LEVEL SECURITY",
        f"CREATE TABLE public.t (a int); CREATE POLICY {quoted} ON public.t TO {quoted} USING (true)",
    )
    result = db.converge({"retirements": [{"role": name, "drop_owned": True}]}, approve=True)
    assert db.value("SELECT count(*) FROM pg_class WHERE relname = %s", name) == 0
    assert db.value("SELECT count(*) FROM pg_policy") == 0
    name = name.replace("\n", "\\n")
    assert any(name in warning and "drops objects" in warning for warning in result.warnings)
    assert any("drops row-level security policies" in warning for warning in result.warnings)


@pytest.mark.parametrize("superuser", [True, False], ids=["superuser", "admin"])
@pytest.mark.parametrize("reassign", [True, False])
def test_user_mappings_are_dropped_with_or_without_a_new_owner(db: Database, reassign: bool, superuser: bool) -> None:
    """REASSIGN OWNED skips them. Their passwords are lost."""
    db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE FOREIGN DATA WRAPPER w")
    db.sql("CREATE SERVER srv FOREIGN DATA WRAPPER w; CREATE TABLE public.t (a int); ALTER TABLE public.t OWNER TO old")
    options = {"drop_owned": True, **({"reassign_owned_to": "new_owner"} if reassign else {})}
    manifest = {"roles": [{"name": "new_owner", "external": True}], "retirements": [{"role": "old", **options}]}
    admin_login = {} if superuser else db.create_admin()
    if not superuser:
        db.sql("GRANT old, new_owner TO adm WITH ADMIN OPTION; GRANT CREATE ON SCHEMA public TO new_owner")
    empty = db.reconcile(manifest, check=True, **admin_login)
    db.sql("CREATE USER MAPPING FOR old SERVER srv OPTIONS (password 'hidden')")
    result = db.converge(manifest, diff=True, approve=True, **admin_login)
    lost = "user mapping for old on server srv"
    (statement,) = [text for text in result.sql if text.startswith("DROP OWNED")]
    (warning,) = [text for text in result.warnings if "drops objects that have no new owner" in text]
    for text in (statement, warning, str(result.diff)):
        assert lost in text
        assert ("table public.t" in text) is not reassign
    assert db.value("SELECT count(*) FROM pg_user_mapping") == 0
    # An approval from before the mapping was created does not cover this plan.
    assert result.plan_digest != empty.plan_digest
    assert "hidden" not in str(dict(result))


def test_grants_made_by_the_role_are_first_reissued_by_the_owner(db: Database) -> None:
    db.sql(OLD)
    db.sql("SET ROLE old; GRANT SELECT ON s.theirs TO r; RESET ROLE")
    assert db.acl("s.theirs") is not None
    assert "r=r/old" in (db.acl("s.theirs") or ())
    result = db.converge(build_manifest(reassign_owned_to="new_owner", drop_owned=True), approve=True)
    assert "r=r/o" in (db.acl("s.theirs") or ())
    granted = next(n for n, statement in enumerate(result.sql) if statement.startswith("GRANT SELECT ON TABLE"))
    revoked = next(n for n, statement in enumerate(result.sql) if statement.startswith("REVOKE"))
    assert granted < revoked


def test_memberships_granted_by_the_role_are_kept_if_declared(db: Database) -> None:
    db.sql("CREATE ROLE old CREATEROLE; CREATE ROLE g; CREATE ROLE free; CREATE ROLE r; CREATE ROLE x")
    db.sql("GRANT g, free TO old WITH ADMIN OPTION")
    db.sql("SET ROLE old; GRANT g TO r; GRANT g TO x; GRANT free TO r; RESET ROLE")
    db.converge(
        {
            "roles": [{"name": "g"}, {"name": "r"}],
            "memberships": [{"role": "g", "members": [{"name": "r"}]}],
            "retirements": [{"role": "old"}],
        }
    )
    assert db.members("g") == {"r"}
    # The group "free" is not declared, so it keeps its members.
    assert db.members("free") == {"r"}


def test_memberships_between_retired_roles_need_no_statements(db: Database) -> None:
    db.sql(
        "CREATE ROLE old; CREATE ROLE old2; CREATE ROLE r; GRANT old TO r; GRANT old TO old2; GRANT pg_monitor TO old2"
    )
    result = db.converge({"roles": [{"name": "r"}], "retirements": [{"role": "old"}, {"role": "old2"}]})
    assert result.sql == ['DROP ROLE "old", "old2"']
    assert result.skipped_changes == []


@pytest.mark.smoke
def test_adopt_and_additive_mode_drop_no_roles(db: Database) -> None:
    db.sql("CREATE ROLE old")
    want = {"retirements": [{"role": "old", "drop_owned": True}]}
    for mode in ("adopt", "additive"):
        result = db.changes_nothing(want, reconciliation_mode=mode)
        assert [
            (change["change"], change["role"], change["reason"], change["sql"]) for change in result.skipped_changes
        ] == [("drop_role", "old", "mode", 'DROP ROLE "old"')]
        assert [warning.split(": ", 1)[1] for warning in result.warnings] == [
            'retirement of role "old" is skipped in this reconciliation mode'
        ]


def test_adopt_revokes_undeclared_privileges_of_a_retired_role(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO old")
    want = {"schemas": [{"name": "s"}], "retirements": [{"role": "old"}]}
    db.converge(want, reconciliation_mode="adopt")
    assert "old=r/postgres" not in (db.acl("s.t") or ())
    assert "old" in db.roles()


def test_keep_does_not_apply_to_retired_roles(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE x; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO old, x")
    want = {"schemas": [{"name": "s"}], "retirements": [{"role": "old"}]}
    db.converge(want, ignore_roles="*")
    assert "x=r/postgres" in (db.acl("s.t") or ())
    assert "old" not in db.roles()


def test_many_roles_need_few_statements(db: Database) -> None:
    db.sql("DO $$ BEGIN FOR i IN 1..1100 LOOP EXECUTE format('CREATE ROLE tmp_%s', i); END LOOP; END $$")
    result = db.reconcile({"retirements": [{"role": f"tmp_{n}"} for n in range(1, 1101)]})
    assert len(result.sql) == 3
    assert result.counts["roles"]["dropped"] == 1100


def test_guards_do_not_count_dropped_roles(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql(*(f"CREATE ROLE tmp_{n}; GRANT SELECT ON s.t TO tmp_{n}" for n in range(25)))
    db.converge({"schemas": [{"name": "s"}], "retirements": [{"role": f"tmp_{n}"} for n in range(25)]})
    assert not [name for name in db.roles() if name.startswith("tmp_")]


def test_declared_schema_is_not_destroyed(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE SCHEMA s AUTHORIZATION old")
    want = {"schemas": [{"name": "s"}], "retirements": [{"role": "old", "drop_owned": True}]}
    failed = db.fails(want, "drop_blocked")
    assert 'would drop declared schema "s"' in failed.msg
    want["schemas"] = [{"name": "s", "owner": "new"}]
    db.converge({**want, "roles": [{"name": "new"}]}, approve=True)
    assert db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 's'") == "new"


def test_destroyed_objects_get_no_grants(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE s.u (a int)")
    db.sql("ALTER TABLE s.t OWNER TO old")
    want = {
        "roles": [{"name": "r"}],
        "schemas": [{"name": "s"}],
        "grants": [
            {
                "role": "r",
                "privileges": "SELECT",
                "object": {"type": "table", "schema": "s", "name": "*"},
                "future": False,
            }
        ],
        "retirements": [{"role": "old", "drop_owned": True}],
    }
    result = db.converge(want, approve=True)
    assert result.find_statements("GRANT SELECT") == ['GRANT SELECT ON TABLE "s"."u" TO "r"']
    assert db.value("SELECT to_regclass('s.t')") is None


def test_default_privileges_of_the_new_owner_permit_existing_grants(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql("ALTER TABLE s.t OWNER TO old; GRANT SELECT ON s.t TO r")
    want = {
        "roles": [{"name": "new_owner"}, {"name": "r"}],
        "schemas": [{"name": "s"}],
        "default_privileges": [
            {
                "owner": "new_owner",
                "schema": "s",
                "grant": [{"role": "r", "privileges": ["SELECT"], "on_type": "table"}],
            }
        ],
        "retirements": [{"role": "old", "reassign_owned_to": "new_owner"}],
    }
    db.converge(want, approve=True)
    assert "r=r/new_owner" in (db.acl("s.t") or ())


def test_diff_shows_dropped_roles_and_their_objects(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE gone; CREATE ROLE new_owner; CREATE TABLE public.t (a int)")
    db.sql("ALTER TABLE public.t OWNER TO gone")
    want = {
        "roles": [{"name": "new_owner"}],
        "retirements": [{"role": "old", "reassign_owned_to": "new_owner"}, {"role": "gone", "drop_owned": True}],
    }
    (diff,) = db.reconcile(want, check=True, diff=True).diff
    assert diff["before"] == (
        'roles:\n  - {name: gone}\n  - {name: old}\nretirements:\n  - {role: gone, objects: ["table public.t"]}\n'
    )
    assert diff["after"] == "retirements:\n  - {role: old, reassign_owned_to: new_owner}\n"


def test_trial_apply_of_a_retirement_keeps_the_role(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE TABLE public.t (a int); GRANT SELECT ON public.t TO old")
    before = db.snapshot()
    result = db.reconcile({"retirements": [{"role": "old", "drop_owned": True}]}, check=True, trial_apply=True)
    assert not result.failed, result
    assert result.sql[-1] == 'DROP ROLE "old"'
    assert db.snapshot() == before


def test_fingerprint_is_deleted_with_the_role(db: Database) -> None:
    key = {"fingerprint_key": "k" * 32}
    db.converge(
        {"roles": [{"name": "old", "password": "pw-of-old-1"}, {"name": "app", "password": "pw-of-app-1"}]}, **key
    )
    assert len(db.records()) == 2
    db.converge({"roles": [{"name": "app", "password": "pw-of-app-1"}], "retirements": [{"role": "old"}]}, **key)
    assert len(db.records()) == 1


def test_retiring_a_member_needs_no_privileges_on_its_groups(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE g; GRANT g TO old WITH ADMIN OPTION")
    result = db.converge({"retirements": [{"role": "old"}]}, **db.create_admin("old"))
    assert result.sql == ['DROP ROLE "old"']


@pytest.mark.each_version
def test_admin_login_grants_memberships_of_the_retired_role_again(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE g; CREATE ROLE r; GRANT g TO old WITH ADMIN OPTION")
    db.sql("SET ROLE old; GRANT g TO r; RESET ROLE")
    adm = db.create_admin("old", "g")
    # The row from create_admin() keeps options that a later GRANT does not name.
    db.sql("GRANT old TO adm" + (" WITH INHERIT TRUE" if db.server.version >= 16 else ""))
    db.converge({"retirements": [{"role": "old"}]}, **adm)
    assert db.members("g") - {"adm"} == {"r"}


@pytest.mark.versions(min=16)
def test_members_are_kept_if_the_admin_login_inherits_the_bootstrap_superuser(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE g; CREATE ROLE r; GRANT g TO old WITH ADMIN OPTION")
    db.sql("SET ROLE old; GRANT g TO r; RESET ROLE")
    adm = db.create_admin("old")
    db.sql("GRANT old, postgres TO adm WITH INHERIT TRUE")
    db.converge({"retirements": [{"role": "old"}]}, **adm)
    assert db.members("g") == {"r"}


# ---- further problems


def test_last_superuser_who_can_log_in_is_not_dropped(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN; CREATE ROLE boss SUPERUSER; GRANT boss TO adm; CREATE ROLE su SUPERUSER LOGIN")
    db.sql("ALTER ROLE postgres NOLOGIN")
    try:
        options = {"login_user": "adm", "session_role": "boss"}
        db.fails("retirements: [{role: su}]", "self_protection", "no superuser could log in", **options)
    finally:
        db.sql("ALTER ROLE postgres LOGIN")


@pytest.mark.smoke
@pytest.mark.parametrize(
    "setup",
    [
        "CREATE ROLE old; GRANT old TO adm; GRANT boss TO old",
        "CREATE ROLE old; GRANT boss, old TO adm; REVOKE CONNECT ON DATABASE @DB FROM PUBLIC; GRANT CONNECT ON DATABASE @DB TO old",
        "CREATE ROLE old; CREATE ROLE g; GRANT boss, old TO adm; GRANT g TO old; REVOKE CONNECT ON DATABASE @DB FROM PUBLIC;"
        "GRANT CONNECT ON DATABASE @DB TO g",
    ],
    ids=["session_role", "CONNECT", "CONNECT through a group"],
)
def test_retirement_that_locks_the_login_out_is_refused(db: Database, setup: str) -> None:
    db.sql("CREATE ROLE adm LOGIN; CREATE ROLE boss SUPERUSER")
    db.sql(setup.replace("@DB", db.name))
    result = db.fails(
        "retirements: [{role: old, drop_owned: true}]", "self_protection", login_user="adm", session_role="boss"
    )
    assert "could no longer" in result.msg
    assert "statement" not in result


@pytest.mark.versions(min=16)
def test_admin_option_through_a_retired_role_is_not_enough(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE grp; GRANT grp TO old WITH ADMIN OPTION")
    adm = db.create_admin("old")
    db.sql("SET ROLE old; GRANT grp TO adm WITH ADMIN OPTION; RESET ROLE; GRANT old TO adm WITH INHERIT TRUE")
    db.fails(
        "retirements: [{role: old}]",
        "insufficient_privilege",
        'revokes the ADMIN OPTION that it has through "old"',
        **adm,
    )


def test_digest_covers_every_destroyed_object(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE SCHEMA s")
    db.sql(*(f"CREATE TABLE s.t{n:03}(); ALTER TABLE s.t{n:03} OWNER TO old" for n in range(40)))
    want = {"retirements": [{"role": "old", "drop_owned": True}]}
    approved = db.reconcile(want, check=True).plan_digest
    db.sql("DROP TABLE s.t030; CREATE TABLE s.t030(); ALTER TABLE s.t030 OWNER TO old")
    assert db.reconcile(want, check=True).plan_digest == approved
    db.sql("ALTER TABLE s.t030 RENAME TO t030_other")
    db.fails(want, "not_approved", approve=approved)
    db.converge(want, approve=True)


@pytest.mark.parametrize(
    ("object_", "more", "missing"),
    [
        ({"type": "table", "schema": "s", "name": "orders"}, {}, 'table "s.orders" does not exist'),
        ({"type": "table", "schema": "s", "name": "*"}, {"columns": ["b"]}, 'no table in schema "s" has column "b"'),
        ({"type": "schema", "name": "mine"}, {"state": "absent"}, 'schema "mine" does not exist'),
    ],
)
def test_entry_for_an_object_that_the_plan_drops_is_refused(
    db: Database, object_: dict[str, Any], more: dict[str, Any], missing: str
) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.kept (a int)")
    db.sql("CREATE TABLE s.orders (b int); ALTER TABLE s.orders OWNER TO old; CREATE SCHEMA mine AUTHORIZATION old")
    entry = {"role": "r", "privileges": ["ALL"], "object": object_, **more}
    wanted = {"roles": [{"name": "r"}], "grants": [entry], "retirements": [{"role": "old", "drop_owned": True}]}
    db.fails(wanted, "drop_blocked", f"after DROP OWNED BY old, {missing}", "reassign_owned_to")


def test_default_privileges_in_a_destroyed_schema_are_refused(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE r; CREATE SCHEMA mine AUTHORIZATION old")
    default = {
        "owner": "postgres",
        "schema": "mine",
        "grant": [{"role": "r", "privileges": ["SELECT"], "on_type": "table"}],
    }
    wanted = {
        "roles": [{"name": "r"}, {"name": "postgres", "external": True}],
        "default_privileges": [default],
        "retirements": [{"role": "old", "drop_owned": True}],
    }
    db.fails(wanted, "drop_blocked", "after DROP OWNED BY old, ")


@pytest.mark.versions(min=16)
def test_roles_that_would_lose_their_last_admin_cause_a_warning(db: Database) -> None:
    db.sql("CREATE ROLE old CREATEROLE LOGIN")
    db.connect(user="old").execute("CREATE ROLE made")
    options = db.create_admin("old")
    db.sql("GRANT old TO adm WITH INHERIT TRUE; GRANT pg_signal_backend TO adm")
    manifest = {"retirements": [{"role": "old", "drop_owned": True, "terminate_sessions": True}]}
    words = "only a superuser can manage made after this plan"
    planned = db.reconcile(manifest, check=True, **options)
    assert any(text.endswith(words) for text in planned.warnings), planned
    db.sql("GRANT made TO adm WITH ADMIN OPTION")
    assert not any(words in text for text in db.reconcile(manifest, check=True, **options).warnings)


def test_temporary_functions_of_a_session_are_reported_before_changes(db: Database) -> None:
    db.sql("CREATE ROLE old LOGIN; CREATE ROLE new_owner")
    options = db.create_admin("old", "new_owner")
    db.sql("GRANT old, new_owner TO adm; GRANT pg_signal_backend TO adm")
    db.connect(user="old").execute("CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    retire = {"role": "old", "reassign_owned_to": "new_owner", "terminate_sessions": True}
    manifest = {"roles": [{"name": "new_owner"}], "retirements": [retire]}
    db.fails(
        manifest,
        "insufficient_privilege",
        "cannot own the temporary objects",
        'Terminate the sessions of "old" first',
        **options,
    )


def test_new_owner_of_a_managed_schema_gets_default_privileges(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION old")
    options = admin_login("old", "new_owner", "r")
    if options:
        db.sql(f"GRANT old, new_owner TO adm{' WITH INHERIT TRUE, SET TRUE' if db.version >= 16 else ''}")
        db.sql(f"GRANT CREATE ON DATABASE {db.name} TO adm")
    manifest = {
        "schemas": [{"name": "s"}],
        "grants": [grant("r", "SELECT", "s")],
        "retirements": [{"role": "old", "reassign_owned_to": "new_owner", "drop_owned": True}],
    }
    db.converge(manifest, approve=True, **options)
    db.sql("SET ROLE new_owner; CREATE TABLE s.later (); RESET ROLE")
    assert db.value("SELECT has_table_privilege('r', 's.later', 'SELECT')")
