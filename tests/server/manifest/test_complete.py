# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check ``complete: true``: deleting a line revokes its access, and any other undeclared access is drift."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import (
    describe_failed_check,
    format_comment,
)

from tests.support.harness import UNCONNECTED, Database, Result, paste
from tests.support.repository import Repository
from tests.support.state_store import PAST, SOON, AdminLogin, pass_expiries
from tests.support.summaries import grant
from tests.support.traffic import record_traffic

ANN = {"name": "ann", "login": True}


@pytest.fixture
def repository(db: Database) -> Repository:
    return Repository(db)


def list_unlisted(plan: Result) -> set[tuple[str, str]]:
    items = [item for part in (plan.cluster, *plan.databases.values()) for item in part["access_changes"]]
    unlisted = [item for item in items if item["action"] == "unlisted"]
    assert all(any(item["text"] in text for text in plan.needs_attention) for item in unlisted)
    return {(role, name) for item in unlisted for role in item["roles"] for name in item["objects"]}


@pytest.mark.smoke
@pytest.mark.each_version
def test_revert_revokes_everything(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login("pg_write_all_data")
    owner = admin.get("login_user", "postgres")
    db.sql(f"ALTER DATABASE {db.name} OWNER TO {owner}; GRANT pg_write_all_data TO {owner} WITH ADMIN OPTION")
    db.sql(
        f"SET ROLE {owner}; CREATE ROLE vendor LOGIN; CREATE SCHEMA crm; CREATE TABLE crm.leads (id int); RESET ROLE"
    )
    repository = Repository(db, admin)
    before = {"roles": [ANN, {"name": "vendor", "external": True}, {"name": "viewer", "login": True}]}
    repository.apply(before)

    settings = {"config": {"work_mem": "9MB"}, "database_config": {"jit": False}}
    roles = [{**ANN, "member_of": ["pg_write_all_data", "crm_ro"], **settings}, {"name": "crm_ro"}]
    roles += [{"name": "vendor", "external": True}, {"name": "viewer", "login": True, "state_reader": True}]
    own = {
        "schemas": [{"name": "crm"}],
        "grants": [
            {**grant("ann", "SELECT", "crm", "*"), "role": ["ann", "vendor", "crm_ro", "PUBLIC"]},
            {"role": ["ann", "vendor"], "privileges": "CREATE", "object": {"type": "database"}},
        ],
        "default_privileges": [
            {"owner": owner, "grant": [{"role": "ann", "privileges": "USAGE", "on_type": "sequence"}]}
        ],
    }
    repository.apply({"roles": roles}, own)
    assert repository.is_green({"roles": roles}, own) and not repository.is_green(before)

    plan = repository.apply(before)
    losers = ("ann", "vendor", "crm_ro", "PUBLIC")
    assert list_unlisted(plan) == {
        ("ann", "pg_write_all_data"),
        ("ann", "crm_ro"),
        ("vendor", "vendor"),
        *((name, "crm") for name in losers),
    }
    assert sum("ignore_schemas" in text for text in plan.needs_attention) == 1
    assert [edge for edge in db.edges() if edge[1] == "ann"] == []
    assert db.query("SELECT FROM pg_db_role_setting WHERE setrole = 'ann'::regrole") == []
    for acl in (db.acl("crm.leads"), db.acl("crm", "schema"), db.acl(db.name, "database")):
        assert {entry.partition("/")[0] for entry in acl or () if not entry.startswith(owner)} <= {"=Tc"}
    assert db.defaults() == {}
    assert db.state.execute("SELECT has_schema_privilege('viewer', 'role_reconcile', 'USAGE')").fetchone() == (False,)
    assert repository.is_green(before)


#: What a superuser does by hand, and how to tell that it is in force.
REVOKED = {
    "superuser's group": ("GRANT postgres TO ann", "pg_has_role('ann', 'postgres', 'MEMBER')"),
    "catalog function": ("GRANT EXECUTE ON FUNCTION pg_ls_dir(text) TO ann", "has_function_privilege('ann', 'pg_ls_dir(text)', 'EXECUTE')"),
    "catalog column": ("GRANT SELECT (rolpassword) ON pg_authid TO ann", "has_column_privilege('ann', 'pg_authid', 'rolpassword', 'SELECT')"),
    "system schema": ("GRANT CREATE ON SCHEMA information_schema TO ann", "has_schema_privilege('ann', 'information_schema', 'CREATE')"),
    "parameter": ("GRANT ALTER SYSTEM ON PARAMETER log_statement TO ann", "has_parameter_privilege('ann', 'log_statement', 'ALTER SYSTEM')"),
    "tablespace": ("GRANT CREATE ON TABLESPACE pg_default TO ann", "has_tablespace_privilege('ann', 'pg_default', 'CREATE')"),
    "wrapper": ("CREATE FOREIGN DATA WRAPPER w; GRANT USAGE ON FOREIGN DATA WRAPPER w TO ann", "has_foreign_data_wrapper_privilege('ann', 'w', 'USAGE')"),
    "large object": ("SELECT lo_create(7); GRANT SELECT ON LARGE OBJECT 7 TO ann", "(SELECT lomacl::text ~ 'ann' FROM pg_largeobject_metadata)"),
    "onward grant": (
        "CREATE ROLE team; GRANT CREATE ON DATABASE @DB TO ann WITH GRANT OPTION; SET ROLE ann; GRANT CREATE ON DATABASE @DB TO team; RESET ROLE",
        "has_database_privilege('ann', '@DB', 'CREATE')",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("statements", "condition"), REVOKED.values(), ids=list(REVOKED))
def test_declared_role_loses_undeclared_access_anywhere(
    db: Database, repository: Repository, statements: str, condition: str
) -> None:
    db.sql("CREATE ROLE ann LOGIN", statements.replace("@DB", db.name))
    query = f"SELECT {condition.replace('@DB', db.name)}"
    assert not repository.run({"complete": False, "roles": [ANN]}).changed
    assert db.value(query)
    repository.apply({"roles": [ANN], "ignore_roles": [] if "team" in statements else ["*"]})
    assert not db.value(query)


def name(kind: str, object_name: str, schema: str | None = None) -> dict[str, Any]:
    return {"type": kind, "name": object_name, **({"schema": schema} if schema else {})}


#: Privileges that no run revokes of its own accord: the statement, and its entry.
KEPT = {
    "parameter": ("SET ON PARAMETER log_statement", "PUBLIC", name("parameter", "log_statement")),
    "catalog": ("SELECT ON pg_authid", "PUBLIC", name("table", "pg_authid", "pg_catalog")),
    "catalog function": ("EXECUTE ON FUNCTION pg_ls_dir(text)", "PUBLIC", name("function", "pg_ls_dir(text)", "pg_catalog")),
    "information_schema": ("SELECT ON information_schema._pg_user_mappings", "PUBLIC", name("table", "_pg_user_mappings", "information_schema")),
    "database": ("CREATE ON DATABASE @DB", "PUBLIC", {"type": "database"}),
    "undeclared group": ("CREATE ON DATABASE @DB", "team", {"type": "database"}),
    "predefined role": ("SELECT ON t", "pg_monitor", name("table", "t", "public")),
    "predefined role in a catalog": ("SELECT ON pg_authid", "pg_monitor", name("table", "pg_authid", "pg_catalog")),
    "extension": ("UPDATE ON pg_buffercache", "ann", name("table", "pg_buffercache", "public")),
    "extension's function": ("EXECUTE ON FUNCTION pg_buffercache_pages()", "PUBLIC", name("function", "pg_buffercache_pages", "public")),
}  # fmt: skip


@pytest.mark.parametrize(("privilege", "role", "target"), KEPT.values(), ids=list(KEPT))
def test_other_privilege_stays_and_is_drift_until_it_is_declared_or_revoked(
    db: Database, repository: Repository, privilege: str, role: str, target: dict[str, Any]
) -> None:
    db.sql("CREATE ROLE ann LOGIN; CREATE ROLE team; CREATE TABLE t (); CREATE EXTENSION pg_buffercache")
    shared = {"roles": [ANN]}
    assert repository.is_green(shared)
    db.sql(f"GRANT {privilege.replace('@DB', db.name)} TO {role}")
    result = repository.run(shared)
    assert not result.changed and describe_failed_check(result, drift=True) and not describe_failed_check(result)
    (note,) = result.find_findings("access_undeclared")
    assert note["roles"] == [role] and any(note["message"] in line for line in result.summary)
    assert repository.is_green(*repository.export())

    entry = {"role": role, "privileges": privilege.split()[0], "object": target}
    repository.apply(shared, {"grants": [entry]})
    assert repository.is_green(shared, {"grants": [entry]})
    assert repository.apply(shared, {"grants": [{**entry, "state": "absent"}]}).changed
    assert repository.is_green(shared)


def test_hints_have_the_sql_for_what_the_admin_login_cannot_revoke(db: Database) -> None:
    repository = Repository(db, db.create_admin())
    db.sql("CREATE ROLE team; CREATE ROLE other; CREATE EXTENSION pg_buffercache")
    before = db.snapshot()
    db.sql(
        "GRANT SET ON PARAMETER log_statement TO PUBLIC; GRANT SELECT ON pg_authid, pg_buffercache TO PUBLIC",
        "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC",
        "GRANT SELECT ON pg_shadow TO team WITH GRANT OPTION",
        "SET ROLE team; GRANT SELECT ON pg_shadow TO other; RESET ROLE",
    )
    paste(db, repository.run({}, check=True))
    assert repository.is_green({}) and db.snapshot() == before


def test_leftover_in_an_unlisted_schema_names_ignore_schemas(db: Database) -> None:
    repository = Repository(db, db.create_admin())
    db.sql("CREATE ROLE team; CREATE SCHEMA dbt; CREATE TABLE dbt.m (); CREATE SCHEMA own")
    db.sql("GRANT USAGE ON SCHEMA dbt, own TO team; GRANT SELECT ON dbt.m TO team")
    own = {"schemas": [{"name": "own"}]}
    (line,) = [text for text in repository.run({}, own, check=True).needs_attention if "ignore_schemas" in text]
    assert "dbt" in line and "own" not in line.split()
    assert "ignore_schemas" in repository.run({}, own).msg
    db.sql("REVOKE USAGE ON SCHEMA own FROM team")
    assert repository.is_green({}, {**own, "ignore_schemas": ["dbt"]})


@pytest.mark.parametrize(
    ("privilege", "target"),
    [
        ("EXECUTE ON FUNCTION pg_ls_waldir()", name("function", "pg_ls_waldir", "pg_catalog")),
        ("SELECT ON pg_buffercache", name("view", "pg_buffercache", "public")),
    ],
    ids=["catalog", "extension"],
)
def test_grant_option_on_an_initial_privilege_is_drift(
    db: Database, repository: Repository, privilege: str, target: dict[str, Any]
) -> None:
    db.sql("CREATE EXTENSION pg_buffercache")
    before = db.snapshot()
    db.sql(f"GRANT {privilege} TO pg_monitor WITH GRANT OPTION")
    (note,) = repository.run({}).find_findings("access_undeclared")
    assert "grant option" in note["message"] and "with_grant_option" in note["hint"]
    assert repository.export()[0]["complete"] and repository.is_green(*repository.export())

    entry = {"role": "pg_monitor", "privileges": privilege.split()[0], "object": target}
    assert repository.is_green({}, {"grants": [{**entry, "with_grant_option": True}]})
    repository.apply({}, {"grants": [{**entry, "with_grant_option": False}]})
    assert repository.is_green({}) and db.snapshot() == before


def test_pattern_does_not_account_for_a_privilege_on_an_extension(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE ann LOGIN; CREATE TABLE t (); CREATE EXTENSION pg_buffercache")
    own = {"grants": [{**grant("ann", "SELECT", "public", "*"), "future": False}]}
    repository.apply({"roles": [ANN]}, own)
    assert repository.is_green({"roles": [ANN]}, own)
    db.sql("GRANT SELECT ON pg_buffercache TO ann")
    (note,) = repository.run({"roles": [ANN]}, own).find_findings("access_undeclared")
    assert note["roles"] == ["ann"]
    exported = repository.export(wildcards=True)
    assert exported[0]["complete"] and repository.is_green(*exported)


@pytest.mark.versions(min=16)
def test_nobody_is_the_creator_of_a_predefined_role(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE ann LOGIN CREATEROLE; SET ROLE ann; CREATE ROLE team; RESET ROLE")
    db.sql("GRANT pg_execute_server_program TO ann WITH ADMIN TRUE, INHERIT FALSE, SET FALSE")
    db.sql("SET ROLE ann; GRANT pg_execute_server_program TO ann; RESET ROLE")
    assert repository.export()[0]["complete"] and repository.is_green(*repository.export())
    repository.apply({"roles": [{**ANN, "createrole": True}]})
    assert [edge[:2] for edge in db.edges()] == [("team", "ann")]


@pytest.mark.parametrize(
    ("group", "member"),
    [*(("pg_read_all_data", member) for member in ("vendor", "team", "pg_monitor")), ("rds_superuser", "pg_monitor")],
)
def test_other_membership_stays_and_is_drift(db: Database, repository: Repository, group: str, member: str) -> None:
    db.sql(f"CREATE ROLE vendor LOGIN; CREATE ROLE team; CREATE ROLE rds_superuser; GRANT {group} TO {member}")
    shared = {"roles": [{"name": "vendor", "external": True}]}
    result = repository.run(shared)
    (note,) = result.find_findings("access_undeclared")
    assert (result.changed, note["roles"]) == (False, [member])
    assert repository.is_green(shared | {"ignore_roles": "*"}) == (member != "vendor")
    assert repository.is_green(shared | {"memberships": [{"role": group, "members": member}]})
    assert repository.export()[0]["complete"] and repository.is_green(*repository.export())
    paste(db, result)
    assert repository.is_green(shared)


@pytest.mark.parametrize("schema", ["", "IN SCHEMA pg_catalog"], ids=["global", "system schema"])
def test_default_for_public_outside_managed_schemas_is_drift(db: Database, repository: Repository, schema: str) -> None:
    db.sql(f"DROP SCHEMA public; ALTER DEFAULT PRIVILEGES {schema} GRANT SELECT ON TABLES TO PUBLIC")
    assert [note["roles"] for note in repository.run({}).find_findings("access_undeclared")] == [["PUBLIC"]]
    assert repository.export()[0]["complete"] and repository.is_green(*repository.export())


@pytest.mark.parametrize("attribute", ["LOGIN", "SUPERUSER", "CREATEROLE", "BYPASSRLS"])
def test_undeclared_role_with_an_attribute_is_drift(db: Database, repository: Repository, attribute: str) -> None:
    db.sql(f"CREATE ROLE empty; CREATE ROLE backdoor {attribute}")
    assert [note["roles"] for note in repository.run({}).find_findings("roles_undeclared")] == [["backdoor"]]
    assert repository.is_green({"ignore_roles": "backdoor"})


def test_secret_setting_is_kept_and_is_drift(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE ann LOGIN; ALTER ROLE ann SET jit = off; ALTER ROLE ann SET pgrst.jwt_secret = 'invented-Zq81'")
    db.sql(f"ALTER ROLE ann IN DATABASE {db.name} SET app.token = 'invented-Zq82'")
    assert repository.is_green({"roles": [{**ANN, "config": "unchanged"}]})
    assert repository.export()[0]["complete"] and repository.is_green(*repository.export())
    plan = repository.apply({"roles": [ANN]})
    assert db.attribute("ann", "rolconfig") == ["pgrst.jwt_secret=invented-Zq81"]
    assert len(plan.find_findings("access_undeclared")) == 2 and "invented" not in str(plan)
    repository.apply({"roles": [{**ANN, "config": {}, "database_config": {}}]})
    assert repository.is_green({"roles": [ANN]})


@pytest.mark.each_version
def test_work_of_others_is_neither_revoked_nor_drift(db: Database, admin_login: AdminLogin) -> None:
    db.sql(
        "CREATE ROLE ann LOGIN; CREATE ROLE dbt LOGIN; CREATE ROLE staff",
        # A database from before PostgreSQL 15, extensions, and an analyst's own schema.
        "ALTER SCHEMA public OWNER TO postgres; GRANT CREATE ON SCHEMA public TO PUBLIC",
        "CREATE EXTENSION pg_stat_statements; CREATE SCHEMA tools; CREATE EXTENSION pg_buffercache SCHEMA tools",
        "CREATE SCHEMA ann AUTHORIZATION ann; SET ROLE ann; CREATE TABLE ann.t (id serial); SELECT lo_create(0)",
        "CREATE FUNCTION ann.f() RETURNS int RETURN 1; REVOKE TRUNCATE ON ann.t FROM ann; RESET ROLE",
        # A modeling tool, a leased login and a cloud service.
        "CREATE SCHEMA dbt_marts AUTHORIZATION dbt; CREATE TABLE dbt_marts.sales (); GRANT USAGE ON SCHEMA dbt_marts TO PUBLIC",
        "GRANT SELECT ON dbt_marts.sales TO ann; ALTER DEFAULT PRIVILEGES IN SCHEMA dbt_marts GRANT SELECT ON TABLES TO ann",
        'CREATE ROLE "v-1" LOGIN IN ROLE staff, pg_monitor; GRANT SELECT ON ann.t TO "v-1"',
        "CREATE ROLE supabase_admin SUPERUSER LOGIN; CREATE ROLE anon; CREATE ROLE authenticator LOGIN IN ROLE anon",
        "CREATE SCHEMA storage AUTHORIZATION supabase_admin; GRANT USAGE ON SCHEMA storage TO anon, ann",
        "ALTER DEFAULT PRIVILEGES FOR ROLE supabase_admin GRANT SELECT ON TABLES TO anon, ann",
        "GRANT pg_read_all_data TO authenticator; GRANT SELECT ON pg_authid TO authenticator",
    )
    admin = admin_login("ann", "dbt", "staff")
    if admin:
        db.sql(
            "GRANT pg_signal_backend TO adm; GRANT USAGE ON SCHEMA ann TO adm; GRANT SELECT ON pg_hba_file_rules TO adm"
        )
        db.sql("GRANT SET ON PARAMETER log_statement TO adm; ALTER ROLE adm SET work_mem = '9MB'")
    repository = Repository(db, admin)
    shared = {"roles": [ANN, {"name": "dbt", "login": True}, {"name": "staff"}], "ignore_roles": "v-*"}
    result = repository.run(shared, {"ignore_schemas": "dbt_*"}, check=True)
    assert (result.sql, describe_failed_check(result, drift=True)) == ([], ""), result.summary
    assert result.summary[1:] == []
    assert all(word in result.scope for word in ("whole cluster", db.name, "postgres", "v-*", "dbt_*"))
    assert not repository.is_green(shared, {"ignore_schemas": "dbt_*", "schemas": [{"name": "dbt_marts"}]})

    exported = repository.export(ignore_roles=["v-*"])
    db.sql("CREATE TABLE storage.buckets (); GRANT SELECT ON storage.buckets TO anon")
    assert exported[0]["complete"] and repository.is_green(*exported)


def test_key_grants_nothing(db: Database, repository: Repository) -> None:
    db.sql("CREATE SCHEMA hr; CREATE TABLE hr.pay (); CREATE TABLE t (); CREATE TABLE cards ()")
    own = {"schemas": [{"name": "public"}], "grants": [{**grant("ann", "SELECT", "*", "*")}]}
    own["grants"][0]["object"]["except"] = "cards"
    own["grants"][0]["future"] = True
    repository.apply({"roles": [ANN]}, own)
    assert db.query(
        "SELECT has_table_privilege('ann', 't', 'SELECT'), has_table_privilege('ann', 'hr.pay', 'SELECT')"
    ) == [(True, False)]
    # The members of a new extension get the default privileges.
    db.sql("CREATE EXTENSION pg_buffercache")
    assert repository.is_green({"roles": [ANN]}, own)


def test_override_and_mode_only_loosen(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE loader LOGIN; CREATE SCHEMA old; CREATE EXTENSION pg_buffercache")
    privileges = (
        "USAGE ON SCHEMA old",
        f"CREATE ON DATABASE {db.name}",
        "SET ON PARAMETER jit",
        "SELECT ON pg_buffercache",
    )
    db.sql(*(f"GRANT {privilege} TO loader" for privilege in privileges))
    loader = {"name": "loader", "login": True}
    assert not repository.run({"roles": [loader]}, reconciliation_mode="additive").changed
    shared = {"roles": [{**loader, "privilege_reconciliation": "additive"}]}
    for count, privilege in enumerate(privileges):
        result = repository.run(shared)
        assert (result.suppressed_revoke_count, describe_failed_check(result, drift=True)) == (4 - count, "")
        assert result.find_findings("override_unneeded") == []
        db.sql(f"REVOKE {privilege} FROM loader")
    assert repository.run(shared).find_findings("override_unneeded")
    assert repository.is_green({"roles": [loader]})


def test_backup_role_keeps_its_privileges_on_the_state_store(db: Database, repository: Repository) -> None:
    shared = {"roles": [{**ANN, "until": "2099-01-01"}, {"name": "backup", "login": True}]}
    repository.apply(shared)
    db.state.execute(
        "GRANT USAGE ON SCHEMA role_reconcile TO backup; GRANT SELECT ON ALL TABLES IN SCHEMA role_reconcile TO backup"
    )
    assert repository.is_green(shared, databases={"*": {}}, exclude_databases=None)


def test_deleted_policy_and_password_are_no_longer_recorded(db: Database, repository: Repository) -> None:
    policy = {
        "name": "pg_read_all_data",
        "external": True,
        "temporary_access": {"eligible": "ann", "max_duration": "1h"},
    }
    repository.apply({"roles": [{**ANN, "managed_password": True, "state_reader": True}, policy]})
    assert repository.is_green(*repository.export())
    tables = {change["table"] for change in repository.apply({"ignore_roles": "ann"}).state_changes}
    assert tables == {"temporary_access_policy", "managed_password"}


def test_directory_users_of_another_task_are_not_drift_in_its_groups(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE oncall")
    shared = {"roles": [{"name": "oncall", "external": True}]}
    users = [{"role": "staff", "members": "dana", "manage_logins": True}, {"role": "oncall", "members": "dana"}]
    repository.apply({"roles": [*shared["roles"], {"name": "staff"}], "memberships": users})
    assert repository.is_green(shared)
    db.sql("GRANT pg_read_all_data TO dana")
    assert not repository.is_green(shared)


def test_removed_directory_user_who_can_log_in_again_is_drift(db: Database, repository: Repository) -> None:
    staff = {"roles": [{"name": "staff"}]}
    for members in (["dana", "eli"], ["eli"]):
        repository.apply({**staff, "memberships": [{"role": "staff", "members": members, "manage_logins": True}]})
    db.sql("ALTER ROLE dana LOGIN")
    assert [note["roles"] for note in repository.run({}).find_findings("roles_undeclared")] == [["dana"]]


def test_directory_user_with_another_attribute_than_login_is_drift(db: Database, repository: Repository) -> None:
    users = {"memberships": [{"role": "staff", "members": "dana", "manage_logins": True}]}
    staff = {"name": "staff"}
    repository.apply({"roles": [staff], **users})
    db.sql("ALTER ROLE dana SUPERUSER")
    for shared in ({"roles": [staff], **users}, {"roles": [{**staff, "external": True}]}):
        assert [note["roles"] for note in repository.run(shared).find_findings("roles_undeclared")] == [["dana"]]
    declared = {"roles": [staff, {"name": "dana", "login": True}], **users}
    repository.apply(declared)
    assert repository.is_green(declared) and not db.attribute("dana", "rolsuper")


def test_only_a_complete_manifest_calls_others_undeclared(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE other_team LOGIN")
    partial = {"exclude_databases": None}
    codes = {item["code"] for item in repository.run({"roles": [ANN]}, **partial).findings}
    assert codes == {"roles_undeclared", "databases_undeclared"}
    assert repository.run({"complete": False, "roles": [ANN]}, **partial).findings == []
    assert repository.is_green({"complete": False, "roles": [ANN]}, **partial)
    for options in ({}, partial):
        unstated = repository.run({"complete": None, "roles": [ANN]}, check=True, **options)
        assert "complete: true" in describe_failed_check(unstated, drift=True)
        assert not describe_failed_check(unstated)


def test_export_is_complete_only_without_a_filter(db: Database, repository: Repository) -> None:
    db.sql('CREATE ROLE ann LOGIN; CREATE SCHEMA odd; CREATE TABLE odd.plain (); CREATE TABLE odd."a*b" ()')
    db.sql('GRANT SELECT ON odd."a*b" TO ann, PUBLIC')
    shared, own = repository.export()
    assert (shared["complete"], own["ignore_schemas"]) == (True, ["odd"]) and repository.is_green(shared, own)
    for options in ({"roles": ["ann"]}, {"schemas": ["public"]}, {"databases": [db.name], "exclude_databases": None}):
        assert repository.export(**options)[0]["complete"] is False
    assert "complete" not in db.run_export()["manifest"]

    db.sql(
        'SET allow_system_table_mods = on; CREATE TABLE pg_catalog."a*b" (); GRANT SELECT ON pg_catalog."a*b" TO ann'
    )
    assert repository.export()[0]["complete"] is False and repository.is_green(*repository.export())


@pytest.mark.slow(ci=False)
def test_export_keeps_expiries(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login()
    owner = admin.get("login_user", "postgres")
    db.sql(f"ALTER DATABASE {db.name} OWNER TO {owner}; GRANT pg_signal_backend, pg_read_all_stats TO {owner}")
    db.sql(
        f"SET ROLE {owner}; CREATE SCHEMA s; CREATE TABLE s.a (id serial); CREATE TABLE s.b (id int);"
        "CREATE TABLE s.log (day date) PARTITION BY RANGE (day); CREATE TABLE s.log_2026 PARTITION OF s.log DEFAULT;"
        "CREATE FUNCTION s.f(int) RETURNS int RETURN 1; RESET ROLE"
    )
    roles: list[dict[str, Any]] = [
        ANN,
        {"name": "bob", "login": True, "until": "2098-01-01", "member_of": "staff"},
        {"name": "gone", "login": True, "until": "2090-01-01"},
        {"name": "staff"},
        {"name": "urgent", "temporary_access": {"eligible": "ann", "max_duration": "2h"}},
    ]
    shared = {"roles": roles, "memberships": [{"role": "staff", "members": {"name": "ann", "until": "2097-01-01"}}]}
    grants = [
        grant(["ann", "gone"], "SELECT", "s", "a"),
        grant("ann", ["SELECT", "INSERT"], "s", until="2096-01-01"),
        grant("staff", "UPDATE", "s", "b", columns="id", until="2095-01-01"),
        grant("bob", "SELECT", "s", "*"),
        grant("bob", "DELETE", "s", "log", until="2094-01-01"),
        {"role": "PUBLIC", "privileges": "CREATE", "object": {"type": "database"}, "until": "2093-01-01"},
        grant("ann", "EXECUTE", "s", object={"type": "function", "schema": "s", "name": "f"}, until="2092-01-01"),
    ]
    own = {"schemas": [{"name": "s"}], "grants": grants}
    repository = Repository(db, admin)
    repository.apply(shared, own, approve=True)
    request = {"group": "urgent", "member": "ann", "duration": "1h", "reason": "INC-1"}
    assert db.temporary_access(shared, **request, **admin).changed
    pass_expiries(db, "2091-01-01")
    assert db.reconcile({}, reconciliation_mode="expired_only", **admin).changed
    roles[2]["until"] = PAST
    repository.apply(shared, own)

    for wildcards in (False, True):
        exported = repository.export(wildcards=wildcards)
        assert exported[0]["complete"] and repository.is_green(*exported)
    assert {"name": "bob", "login": True, "until": "2098-01-02T00:00:00Z"} in exported[0]["roles"]
    assert not db.run_export(**admin).find_findings("expiries_differ")

    db.sql("ALTER ROLE bob VALID UNTIL 'infinity'")
    assert db.run_export(**admin).find_findings("expiries_differ")
    shared, _own = repository.export()
    assert shared["complete"] and [role for role in shared["roles"] if role["name"] == "bob" and "until" in role]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lasting", "expiring", "afterward"),
    [
        pytest.param([], [grant("ann", "SELECT", "s", "a")], "ALTER TABLE s.a RENAME TO b", id="renamed"),
        pytest.param([grant("ann", "SELECT", "s", "part")], [grant("ann", "SELECT", "s", "log")], "", id="parent"),
        pytest.param([grant("ann", "SELECT", "s", "log")], [grant("ann", "SELECT", "s", "part")], "", id="child"),
        pytest.param([], [grant("ann", "SELECT", "s", "log")], "GRANT SELECT ON s.part, s.nulls TO ann", id="copy"),
        pytest.param(
            [
                grant("ann", "USAGE", "s", object={"type": "schema", "name": "s"}),
                grant("ann", "USAGE", "s", object={"type": "sequence", "schema": "s", "name": "a_id_seq"}),
            ],
            [grant("ann", "INSERT", "s", "a")],
            "",
            id="usage",
        ),
    ],
)
def test_export_ends_the_same_access_as_the_manifest(
    db: Database, repository: Repository, lasting: list[Any], expiring: list[Any], afterward: str
) -> None:
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.a (id serial); CREATE TABLE s.log (day date) PARTITION BY LIST (day);"
        "CREATE TABLE s.part PARTITION OF s.log DEFAULT; CREATE TABLE s.nulls PARTITION OF s.log FOR VALUES IN (NULL)"
    )
    grants = [*lasting, *({**entry, "until": SOON} for entry in expiring)]
    repository.apply({"roles": [ANN]}, {"schemas": [{"name": "s"}], "grants": grants})
    db.sql(afterward or "SELECT")
    shared, own = repository.export()
    assert not repository.run(shared, own).sql
    assert afterward or repository.is_green(shared, own)
    assert ("until" in str(own)) and not db.run_export().find_findings("expiries_differ")

    pass_expiries(db)
    own["grants"] = [{**entry, "until": PAST} if "until" in entry else entry for entry in own["grants"]]
    assert repository.run(shared, own, approve=True).changed
    held = db.query("SELECT relname FROM pg_class, aclexplode(relacl) WHERE grantee = 'ann'::regrole")
    assert {name for (name,) in held} == {entry["object"]["name"] for entry in lasting} - {"s"}


def test_export_fails_if_it_cannot_read_the_expiries(db: Database, repository: Repository) -> None:
    repository.apply({"roles": [{**ANN, "until": SOON}]})
    assert "cannot read the state store" in db.run_export(login_user="ann").msg


@UNCONNECTED
def test_key_belongs_in_the_manifest_option_of_a_task_with_databases(db: Database) -> None:
    db.rejects({"complete": True}, "databases: {shop: {}}")
    db.rejects({"roles": []}, "Move it", databases={"shop": {"complete": True}})
    db.rejects({"manifest": [{"complete": True}, {"complete": False}]}, "contradicts", databases={"shop": {}})
    db.rejects({"roles": [{**ANN, "database_config": "unchanged"}]}, "must be a dict")


def test_no_op_costs_at_most_two_more_round_trips(db: Database, repository: Repository) -> None:
    db.sql("CREATE ROLE ann LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (); CREATE EXTENSION pg_stat_statements")
    counts = {}
    for complete in (False, True):
        with record_traffic(db.server.socket_directory, db.server.port) as (directory, connections):
            shared = {"complete": complete, "roles": [ANN]}
            assert not repository.run(shared, exclude_databases=None, login_unix_socket=directory).changed
        counts[complete] = connections[0].round_trips
    assert counts[True] <= counts[False] + 2


@pytest.mark.parametrize("is_state_db", [False, True])
def test_schema_with_the_name_of_the_store_is_drift(db: Database, admin_login: AdminLogin, is_state_db: bool) -> None:
    repository = Repository(db, {**admin_login(), "state_db": db.name if is_state_db else "postgres"})
    repository.apply({"roles": [ANN]})
    db.sql("CREATE SCHEMA role_reconcile AUTHORIZATION ann")
    assert not repository.is_green({"roles": [ANN]})
    db.sql("ALTER SCHEMA role_reconcile OWNER TO postgres")
    assert repository.is_green({"roles": [ANN]}) == is_state_db


def test_another_extension_cannot_pose_as_timescaledb(db: Database, repository: Repository) -> None:
    repository.apply({"roles": [ANN]})
    db.sql("CREATE SCHEMA _timescaledb_internal CREATE TABLE copied ()")
    db.sql("CREATE EXTENSION tcn; ALTER EXTENSION tcn ADD SCHEMA _timescaledb_internal")
    assert repository.is_green({"roles": [ANN]})
    db.sql("GRANT SELECT ON _timescaledb_internal.copied TO ann")
    assert not repository.is_green({"roles": [ANN]})


def test_schema_with_the_name_of_timescaledbs_is_ordinary(db: Database, repository: Repository) -> None:
    repository.apply({"roles": [ANN]})
    db.sql("CREATE SCHEMA _timescaledb_internal; GRANT USAGE ON SCHEMA _timescaledb_internal TO ann")
    assert not repository.is_green({"roles": [ANN]})
    repository.apply({"roles": [ANN]})
    assert not db.value("SELECT has_schema_privilege('ann', '_timescaledb_internal', 'USAGE')")


@pytest.mark.parametrize("listed", ["dbt", "db*"])
@pytest.mark.parametrize("in_shared", [False, True])
def test_listed_schema_cannot_be_ignored(db: Database, repository: Repository, listed: str, in_shared: bool) -> None:
    db.sql("CREATE ROLE tool; CREATE SCHEMA dbt; GRANT USAGE ON SCHEMA dbt TO tool")
    shared: dict[str, Any] = {}
    own: dict[str, Any] = {"schemas": [{"name": listed}]}
    (shared if in_shared else own)["ignore_schemas"] = "dbt"
    result = repository.run(shared, own)
    assert result.failed and "ignore_schemas" in str([result.msg, result.warnings])
    assert db.value("SELECT has_schema_privilege('tool', 'dbt', 'USAGE')")


def test_permitted_privilege_is_noted_without_any_grant(db: Database, repository: Repository) -> None:
    default = {
        "owner": "postgres",
        "schema": "public",
        "grant": [{"role": "ann", "privileges": "SELECT", "on_type": "table"}],
    }
    manifests = {"roles": [ANN]}, {"default_privileges": [default]}
    repository.apply(*manifests)
    db.sql("CREATE TABLE salaries ()")
    (note,) = [each for each in repository.run(*manifests).findings if each["code"] == "permitted_by_default"]
    assert (note["roles"], note["objects"]) == (["ann"], ["public.salaries"])


@pytest.mark.parametrize("complete", [False, True])
@pytest.mark.parametrize(
    ("access", "is_own"),
    [
        ("SELECT ON t TO pooler", True),
        ("other TO pooler", True),
        ("team TO pooler WITH ADMIN OPTION", True),
        ("SELECT ON t TO team", False),
    ],
)
def test_own_loss_of_an_external_role_needs_attention(
    db: Database, repository: Repository, access: str, is_own: bool, complete: bool
) -> None:
    db.sql(
        f"CREATE ROLE team; CREATE ROLE other; CREATE ROLE pooler LOGIN IN ROLE team; CREATE TABLE t (); GRANT {access}"
    )
    groups = [{"name": "team"}, {"name": "other"}]
    shared = {"complete": complete, "roles": groups, "memberships": [{"role": "team", "members": "pooler"}]}
    own = {"schemas": [{"name": "public"}]}
    plan = repository.run({**shared, "roles": [*groups, {"name": "pooler", "external": True}]}, own, check=True)
    assert plan.changed and list_unlisted(plan) == ({("pooler", "pooler")} if is_own else set())
    assert repository.is_green({**shared, "memberships": [], "ignore_roles": "pooler"}, own) == is_own


def test_pull_request_comment_lists_all_that_is_ignored(repository: Repository) -> None:
    names = [f"tool_{number:02}" for number in range(30)]
    comment = format_comment({"db": repository.run({"ignore_roles": names}, {"ignore_schemas": "hr"}, check=True)})
    assert all(name in comment for name in (*names, "ignore_schemas: hr", "exclude_databases: postgres"))


def test_default_privileges_permit_nothing_on_the_catalogs(db: Database, repository: Repository) -> None:
    default = {"owner": "postgres", "grant": [{"role": "ann", "privileges": "SELECT", "on_type": "table"}]}
    db.sql("CREATE ROLE ann LOGIN; GRANT SELECT ON pg_authid TO ann")
    repository.apply({"roles": [ANN]}, {"default_privileges": [default]})
    assert not db.value("SELECT has_table_privilege('ann', 'pg_authid', 'SELECT')")
