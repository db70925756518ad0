# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow the README of the starter project, and run the commands of its pipelines."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import companions
import psycopg
import pytest
import yaml

from tests.support import pgbouncer, servers
from tests.support.applications import run_django
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.paths import CHECKOUT
from tests.support.services import BEHAVIORS, Imitation
from tests.support.starter import CREATE_ADMIN_LOGIN, README, SECRETS, STARTER, Project, list_readme_commands
from tests.support.summaries import grant
from tests.support.upgrades import upgraded


@pytest.fixture
def project(db: Database, tmp_path: Path) -> Project:
    db.sql("CREATE ROLE rds_superuser; CREATE ROLE access_admin LOGIN CREATEROLE CREATEDB IN ROLE rds_superuser")
    db.sql("GRANT pg_signal_backend, pg_read_all_stats TO access_admin")
    for name in ("shop", "warehouse"):
        db.sql(f"CREATE DATABASE {name} OWNER access_admin {db.cluster.template}")
    copy = Project(db, tmp_path)
    copy.follow_readme(1)
    return copy


@pytest.mark.slow
def test_setup_works_in_one_shell_on_a_server_that_checks_passwords(
    server: Cluster, runner: Runner, tmp_path: Path
) -> None:
    with ExitStack() as stack:
        certificate, settings = stack.enter_context(servers.create_certificate())
        cluster = stack.enter_context(start_another_server(server.version, settings))
        db = Database(cluster, runner)
        password = SECRETS["ADMIN_PASSWORD"]
        db.sql(CREATE_ADMIN_LOGIN, f"ALTER ROLE access_admin PASSWORD '{password}'")
        db.sql("ALTER DATABASE postgres OWNER TO access_admin", f"ALTER DATABASE {db.name} OWNER TO access_admin")
        project = Project(db, tmp_path)
        project.edit("inventory.yml", db.server.socket_directory, "127.0.0.1")
        project.edit("inventory.yml", f"[{db.name}, ", "[")

        steps = README[README.index("$ export PGHOST") : README.index("## 4.")]
        commands = re.findall(r"^\$ (.*)", steps, re.M) + re.findall(r"`([^`]* drift.yml [^`]*)`", steps)
        script = "\n".join(commands).replace("staging.db.example.com", "127.0.0.1").replace("5432", str(db.server.port))
        script = f"set -e; yes {password} | {{ {script}; }}"
        with servers.create_certificate() as (unrelated, _settings):
            shutil.copy(unrelated, project.path / "ca.pem")
        assert not project.run(script) and "certificate verify failed" in project.output, project.output
        assert not db.query("SELECT FROM pg_database WHERE datname = 'access_state'")

        shutil.copy(certificate, project.path / "ca.pem")
        assert project.run(script), project.output
        assert "No drift" in project.output


@pytest.mark.slow
@pytest.mark.versions(min=16)
@pytest.mark.parametrize("system", ["github", "gitlab"])
def test_change_goes_through_the_pipeline(db: Database, project: Project, system: str) -> None:
    project.follow_readme(3)
    assert db.logs_in("shop_app", SECRETS["ROLE_PASSWORD_SHOP_APP"])
    project.path.chmod(0o777)  # As GitLab's Docker executor does.
    shop = db.connect(dbname="shop")
    shop.execute("CREATE ROLE intern LOGIN; SET ROLE shop_owner; GRANT USAGE ON SCHEMA sales TO intern")
    assert not project.run_job(system, "drift")
    assert "intern" in project.output

    commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -m Change"
    assert project.run(f"git init -b main && git remote add origin . && {commit} && git checkout -b pull/7/head")
    bob = "{name: bob, login: true, managed_password: true, member_of: analysts}"
    project.edit("access/cluster.yml", "roles:", f"roles:\n  - {bob}")
    assert project.run(commit + (" && git checkout main" if system == "github" else ""))
    assert project.run_job(system, "pull request"), project.output
    comment = project.read_comment()
    assert "bob" in comment
    assert project.run("git rev-parse pull/7/head")
    assert system == "gitlab" or project.output.strip() in comment.splitlines()[0]
    assert project.run("git checkout -f main && git merge pull/7/head")

    assert project.run_job(system, "plan"), project.output
    approval = {"digest": project.read_digest(), "despite_guards": "true"}
    assert not project.run_job(system, "apply", **approval)
    assert "passwords.bob" in project.output and "bob" not in db.members("analysts")
    project.secrets["ROLE_PASSWORD_BOB"] = "un-{{ 'guess' }}-$(able)\n4"
    # The plan job has left its plan file behind, which must not count as an approval.
    assert not project.run_job(system, "apply", digest="", despite_guards="true")
    assert not project.run_job(system, "apply", digest="sha256:" + "0" * 64, despite_guards="true")
    assert "not_approved" in project.output
    assert not project.run_job(system, "apply", digest=approval["digest"], despite_guards="false")
    assert "unsafe_plan" in project.output
    assert project.run(f"{commit} --allow-empty && git checkout HEAD^")
    assert not project.run_job(system, "apply", **approval) and "bob" not in db.members("analysts")
    assert project.run("git checkout main")
    assert project.run_job(system, "apply", **approval), project.output
    assert {"bob", "contractor"} <= db.members("analysts")
    assert db.logs_in("bob", project.secrets["ROLE_PASSWORD_BOB"])
    assert not project.run_job(system, "drift")
    assert "undeclared roles: intern." in project.output
    db.sql("DROP ROLE intern")
    assert project.run_job(system, "drift"), project.output

    shop.execute("CREATE TABLE sales.orders (); GRANT SELECT ON sales.orders TO shop_editor")
    shop.execute("GRANT USAGE ON SCHEMA sales TO shop_editor")
    request = {"group": "shop_editor", "duration": "2h", "reason": "{{ 6 * 7 }} member=bob"}
    assert not project.run_job(system, "on-call", user="carol", **request) and "ci_users" in project.output
    assert project.run_job(system, "on-call", user="carol-example", **request), project.output
    assert "SELECT on sales.orders" in project.output and "carol" in db.members("shop_editor")
    records = db.connect(dbname="access_state").execute(
        "SELECT requested_by, reason FROM role_reconcile.temporary_access"
    )
    assert records.fetchall() == [("carol-example", request["reason"])]

    db.connect(dbname="access_state").execute("UPDATE role_reconcile.entry_expiry SET until = '2020-01-01'")
    assert project.run_job(system, "expire"), project.output
    assert db.attribute("contractor", "rolcanlogin") is False


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_checks_pass_before_and_after_access_ends(db: Database, project: Project) -> None:
    """A login, a membership and a group expire, and so does temporary access, while all of their holders are connected."""

    def check_both(*holders: str) -> None:
        sessions = [db.connect(name, dbname="shop") for name in holders]
        for statement in ("SELECT", "BEGIN"):
            for session in sessions:
                session.execute(statement)
            assert project.run_job("gitlab", "drift") and "No drift" in project.output, project.output
            assert project.run_job("gitlab", "plan"), project.output
            assert re.findall(r"^\*\*(.*)\*\*$", project.read_comment(), re.M) == ["Plan", "Scope"], project.output

    roles = [
        {"name": "project", "until": "2099-12-31"},
        {"name": "maria", "login": True, "member_of": "project"},
        {"name": "nils", "login": True, "member_of": [{"name": "analysts", "until": "2099-12-31"}]},
    ]
    project.edit("access/cluster.yml", "roles:", "roles:" + "".join(f"\n  - {json.dumps(role)}" for role in roles))
    project.follow_readme(3)
    request = {"user": "carol-example", "group": "shop_editor", "duration": "2h", "reason": "INC-1"}
    assert project.run_job("gitlab", "on-call", **request), project.output
    groups = {"contractor": "analysts", "nils": "analysts", "maria": "project", "carol": "shop_editor"}
    assert all(holder in db.members(group) for holder, group in groups.items())
    check_both(*groups)

    project.edit("access/cluster.yml", "2099-12-31", "2020-01-01")
    for table in ("entry_expiry", "temporary_access"):
        db.connect(dbname="access_state").execute(f"UPDATE role_reconcile.{table} SET until = '2020-01-02'")
    assert project.run_job("gitlab", "plan"), project.output
    assert project.run_job("gitlab", "expire"), project.output
    assert not any(holder in db.members(group) for holder, group in groups.items())
    assert db.attribute("contractor", "rolcanlogin") is False
    check_both("nils", "maria", "carol")


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("is_deleted", [False, True])
def test_drift_check_passes_after_a_grant_expires(db: Database, project: Project, is_deleted: bool) -> None:
    project.follow_readme(3)
    db.connect(dbname="warehouse").execute(
        "SET ROLE warehouse_owner; CREATE TABLE imports.rates (); CREATE FUNCTION imports.one() RETURNS int RETURN 1"
    )
    entry = f"  - {json.dumps(grant('alice', 'SELECT', 'imports', 'rates', until='2098-12-31'))}\n"
    project.edit("access/databases/warehouse.yml", "grants:\n", f"grants:\n{entry}")
    assert project.run("git init -b main && git remote add origin .")
    project.merge_and_apply()
    alice = db.connect("alice", dbname="warehouse")
    alice.execute("TABLE imports.rates")

    project.edit("access/databases/warehouse.yml", entry, "" if is_deleted else entry.replace("2098", "2019"))
    update = "UPDATE role_reconcile.entry_expiry SET until = '2020-01-01' WHERE until < '2099-06-01'"
    db.connect(dbname="access_state").execute(update)
    assert project.run_job("gitlab", "expire"), project.output
    for statement in ("TABLE imports.rates", "SELECT imports.one()"):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            alice.execute(statement)
    assert project.run_job("gitlab", "drift"), project.output


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_month_of_everyday_jobs(db: Database, project: Project) -> None:
    """Only a guard, or a check that has found something, may fail a job."""

    def run(job: str, **inputs: str) -> bool:
        return project.run_job("gitlab", job, **inputs)

    def can_select(role: str, database: str, table: str) -> bool:
        query = "SELECT has_table_privilege(%s, %s, 'SELECT')"
        return db.connect(dbname=database).execute(query, [role, table]).fetchone() == (True,)

    # Adoption. The admin login has created the leaver without the setting that gives it her privileges.
    db.sql(f"ALTER DATABASE {db.name} OWNER TO access_admin")
    for name in ("shop", "warehouse"):
        db.connect("access_admin", dbname=name).execute(
            f"CREATE ROLE {name}_owner; CREATE ROLE {name}_app LOGIN; CREATE SCHEMA app AUTHORIZATION {name}_owner;"
            f"SET ROLE {name}_owner; CREATE TABLE app.coupon (); CREATE TABLE app.cards (); CREATE TABLE app.notes ();"
            f"GRANT USAGE ON SCHEMA app TO {name}_app; GRANT SELECT ON app.coupon TO {name}_app"
        )
    db.connect("access_admin").execute("SET createrole_self_grant = ''; CREATE ROLE erin LOGIN; CREATE ROLE staff")
    db.connect("access_admin").execute("GRANT staff TO erin")
    for name in ("shop", "warehouse"):
        db.connect(dbname=name).execute("ALTER TABLE app.notes OWNER TO erin")
    project.follow_readme(2)
    project.follow_readme(3)
    db.sql("GRANT staff TO erin")  # Only a superuser can revoke this.
    assert project.run("git init -b main && git remote add origin .")

    # A new engineer, who is on call.
    shop = project.path / "access/databases/shop.yml"
    manifest = yaml.safe_load(shop.read_bytes())
    manifest["roles"] = [
        {"name": "carol", "login": True, "managed_password": True},
        {"name": "urgent", "temporary_access": {"eligible": "carol", "max_duration": "8h"}},
    ]
    manifest["grants"].append(grant("urgent", "SELECT", "app", "cards"))
    shop.write_text(yaml.safe_dump(manifest), encoding="utf-8")
    project.secrets["ROLE_PASSWORD_CAROL"] = "un-guess-able-5"
    project.merge_and_apply()
    assert db.logs_in("carol", "un-guess-able-5")
    assert run("on-call", user="carol-example", group="urgent", duration="2h", reason="INC-1"), project.output
    assert "app.cards" in project.output and can_select("carol", "shop", "app.cards")

    # A migration in one database neither hides a manual grant in another, nor keeps it from being revoked.
    db.connect(dbname="shop").execute("ALTER TABLE app.coupon RENAME TO voucher")
    db.connect(dbname="warehouse").execute("GRANT SELECT ON app.cards TO warehouse_app")
    assert not run("drift")
    assert "app.coupon" in project.output and "app.cards" in project.output
    assert not run("plan")
    assert not run("apply", digest=project.read_digest()) and "unsafe_plan" in project.output
    assert run("apply", digest=project.read_digest(), despite_guards="true"), project.output
    assert not can_select("warehouse_app", "warehouse", "app.cards")
    project.edit("access/databases/shop.yml", "coupon", "voucher")

    # A new service, in one pull request. The reviewer plans it before its database exists.
    project.follow_readme("Add a service")
    project.secrets.update(
        ROLE_PASSWORD_BILLING_APP="un-guess-able-8", ROLE_PASSWORD_BILLING_MIGRATIONS="un-guess-able-9"
    )
    (attention,) = re.findall(r"^ +! .*", project.merge_and_apply(), re.M)
    assert "PUBLIC" in attention and "CONNECT" in attention
    run_django(db.server, "billing", "billing_migrations", "migrate")
    run_django(db.server, "billing", "billing_app", "serve")

    # An offboarding, without a guard.
    cluster = project.path / "access/cluster.yml"
    manifest = yaml.safe_load(cluster.read_bytes())
    manifest["roles"] = [role for role in manifest["roles"] if role["name"] != "erin"]
    manifest["memberships"] = [entry for entry in manifest["memberships"] if entry["role"] != "staff"]
    exceptions = {"warehouse": {"reassign_owned_to": "warehouse_owner"}}
    manifest["retirements"] = [{"role": "erin", "reassign_owned_to": "shop_owner", "databases": exceptions}]
    cluster.write_text(yaml.safe_dump(manifest), encoding="utf-8")
    project.merge_and_apply()
    assert "erin" not in db.roles()
    assert all(can_select(f"{name}_owner", name, "app.notes") for name in ("shop", "warehouse"))

    db.connect(dbname="access_state").execute("UPDATE role_reconcile.temporary_access SET until = now()")
    assert run("expire") and run("drift"), project.output
    assert not can_select("carol", "shop", "app.cards")


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_examples_of_everyday_jobs(db: Database, project: Project) -> None:
    project.follow_readme(3)
    db.connect(dbname="warehouse").execute("SET ROLE warehouse_owner; CREATE TABLE imports.rates ()")
    assert project.run("git init -b main && git remote add origin .")
    project.merge_and_apply()

    project.follow_readme("Add a login")
    project.secrets["ROLE_PASSWORD_DANA"] = "un-guess-able-6"
    assert project.run_job("github", "plan") and not project.run_job("github", "apply")
    assert "not_approved" in project.output and "dana" not in db.roles()
    project.follow_readme("Grant or revoke a privilege")
    own_grant = grant("dana", "INSERT", "imports", "rates")
    project.edit("access/databases/warehouse.yml", "grants:\n", f"grants:\n- {json.dumps(own_grant)}\n")
    for password in ("un-guess-able-6", "un-guess-able-7"):
        project.secrets["ROLE_PASSWORD_DANA"] = password
        project.merge_and_apply()
        assert db.logs_in("dana", password)
    assert db.connect("dana", dbname="warehouse").execute("TABLE imports.rates").fetchall() == []

    # Revert both files, and retire the new login in the same commit.
    assert project.run("git checkout HEAD~2 -- access")
    project.follow_readme("Offboard someone")
    project.merge_and_apply()
    assert "dana" not in db.roles()
    granted = "SELECT has_table_privilege('analysts', 'imports.rates', 'SELECT')"
    assert db.connect(dbname="warehouse").execute(granted).fetchone() == (False,)


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_apply_without_a_digest_rotates_despite_other_changes(db: Database, project: Project) -> None:
    project.follow_readme(3)
    project.edit("access/cluster.yml", "roles:", "roles:\n  - {name: unreviewed}")
    commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -m Change"
    assert project.run(f"git init -b main && git remote add origin . && {commit}")
    project.secrets["ROLE_PASSWORD_SHOP_APP"] = "un-guess-able-4"
    assert not project.run_job("github", "apply")
    assert "no approved plan" in project.output and "the password of shop_app was set" in project.output
    assert db.logs_in("shop_app", "un-guess-able-4")
    assert not db.query("SELECT FROM pg_roles WHERE rolname = 'unreviewed'")


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_assertion_protects_the_payments(db: Database, project: Project) -> None:
    project.follow_readme(3)
    db.connect(dbname="shop").execute("SET ROLE shop_owner; CREATE TABLE sales.payments (id int, country text)")
    assert project.run_job("gitlab", "plan"), project.output
    project.edit("access/databases/shop.yml", "name: customers", "name: payments")
    assert not project.run_job("gitlab", "plan")
    assert "assertion failed" in project.output and "alice" in project.output


@pytest.mark.slow(ci=False)
def test_superuser_applies_after_the_admin_login(db: Database, project: Project) -> None:
    project.follow_readme(3)
    guide = (CHECKOUT / "docs/how-to/cluster.md").read_text(encoding="utf-8")
    (variables,) = re.findall(r"`(-e admin_login=.*?)`", guide)
    project.edit("access/cluster.yml", "alice, login: true,", "alice, login: true, connection_limit: 3,")
    apply = f"ansible-playbook site.yml --limit staging {variables}"
    assert project.run(f"{apply} --check && {apply}", **SECRETS), project.output
    assert db.attribute("alice", "rolconnlimit") == 3
    project.follow_readme(3)
    assert project.run_job("gitlab", "drift"), project.output


def list_commands(guide: str) -> list[str]:
    return re.findall(r"^\$ (.*)", (CHECKOUT / "docs/how-to" / guide).read_text(encoding="utf-8"), re.M)


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@pytest.mark.versions(max=18)  # The package of PostgreSQL 19 has no pg_dump.
@pytest.mark.parametrize("view_owner", ["shop_owner", "etl"])
def test_staging_is_refreshed_from_a_dump(db: Database, project: Project, tmp_path: Path, view_owner: str) -> None:
    project.use_clients(db.version)
    project.follow_readme(3)
    db.sql("ALTER DATABASE shop OWNER TO shop_owner")
    project.edit("access/databases/shop.yml", "schemas:", "database_owner: shop_owner\nschemas:")
    db.sql(f"CREATE DATABASE production {db.cluster.template}")
    db.connect(dbname="production").execute(
        "CREATE ROLE only_there; CREATE SCHEMA sales AUTHORIZATION shop_owner; SET ROLE shop_owner;"
        "CREATE TABLE sales.orders AS SELECT 1 AS id; GRANT SELECT ON sales.orders TO only_there;"
        'RESET ROLE; CREATE EXTENSION pg_stat_statements; CREATE EXTENSION "uuid-ossp";'
        "CREATE MATERIALIZED VIEW public.totals AS SELECT sum(id) FROM sales.orders;"
        f"GRANT SELECT ON sales.orders TO etl; ALTER MATERIALIZED VIEW public.totals OWNER TO {view_owner}"
    )
    db.connect(dbname="production").execute(
        "CREATE TABLE sales.notes AS SELECT 1 AS id; ALTER TABLE sales.notes OWNER TO shop_owner;"
        "ALTER TABLE sales.notes ENABLE ROW LEVEL SECURITY; CREATE ROLE backup LOGIN IN ROLE pg_read_all_data"
    )
    production = "dbname=production user=backup"
    (dump,) = [command for command in list_commands("refresh-staging.md") if "pg_dump" in command]
    assert not project.run(dump, **project.admin, PRODUCTION=production) and "row-level security" in project.output
    db.sql("ALTER ROLE backup BYPASSRLS")
    project.edit("inventory.yml", "exclude_databases: [", "exclude_databases: [production, ")
    for command in list_commands("refresh-staging.md"):
        adapted = command.replace("pg_stat_statements", "pg_stat_statements|uuid-ossp")
        if "--dbname" in command and view_owner != "shop_owner":
            adapted += " --username=postgres"  # As the guide advises for an owner without CREATE on the schema.
        project.run_as_admin(adapted, PRODUCTION=production)
        if command == dump:
            db.sql("DROP ROLE backup")  # It stands for a login of production, and would be drift on staging.
        if "--dbname" in command:
            assert (tmp_path / "shop.dump").stat().st_mode & 0o077 == 0
            (copy,) = re.findall(r"--dbname=(\w+)", command)
            for login in ("alice", "shop_app", "shop_migrations"):
                with pytest.raises(psycopg.OperationalError, match="permission denied"):
                    db.connect(login, dbname=copy)
            with db.connect("access_admin", dbname=copy) as masking:
                masking.execute("UPDATE sales.orders SET id = 0")
    for login in ("shop_app", "shop_migrations"):
        assert db.connect(login, dbname="shop").execute("TABLE sales.orders").fetchall() == [(0,)]
    with db.connect("access_admin" if view_owner == "shop_owner" else view_owner, dbname="shop") as session:
        session.execute("REFRESH MATERIALIZED VIEW totals")
        assert session.execute("TABLE totals").fetchall() == [(0,)]
    assert list(tmp_path.glob("shop.*")) == []
    assert db.connect(dbname="shop").execute("TABLE sales.notes").fetchall() == [(1,)]
    granted = "SELECT has_table_privilege('only_there', 'sales.orders', 'SELECT')"
    assert db.connect(dbname="shop").execute(granted).fetchone() == (False,)
    assert project.run_job("gitlab", "drift"), project.output


@pytest.mark.slow(ci=False)
@pytest.mark.versions(max=15)
def test_cluster_is_upgraded_as_the_guide_describes(server: Cluster, runner: Runner, tmp_path: Path) -> None:
    with start_another_server(server.version) as old:
        db = Database(old, runner)
        db.sql(CREATE_ADMIN_LOGIN)
        db.sql("CREATE DATABASE shop OWNER access_admin", "CREATE DATABASE warehouse OWNER access_admin")
        project = Project(db, tmp_path)
        project.follow_readme(1)
        project.follow_readme(3)
        project.edit("access/cluster.yml", "alice, login: true,", "alice, login: true, connection_limit: 3,")
        check, apply = list_readme_commands(3)
        project.run_as_admin(check)
        shutil.copytree(project.path, tmp_path / "saved")

        with upgraded(db):
            project.move(old.server, db.server)
            assert project.run(check, **project.admin, **SECRETS), project.output
            project.paste_any_sql()

            shutil.copytree(tmp_path / "saved", project.path, dirs_exist_ok=True)
            project.move(old.server, db.server)
            assert not project.run(apply, **project.admin, **SECRETS)
            assert "Error code: not_approved" in project.output

            assert project.run(check, **project.admin, **SECRETS), project.output
            (warning,) = re.findall(r".*(?:\[WARNING\]|ERROR).*", project.output)
            assert warning.endswith("would still set the passwords of shop_app, access_reader")
            project.run_as_admin(apply)
            project.run_as_admin(check)
            assert db.attribute("alice", "rolconnlimit") == 3
            assert db.logs_in("shop_app", SECRETS["ROLE_PASSWORD_SHOP_APP"])


@pytest.mark.slow(ci=False)
def test_manifest_is_checked_without_a_server(db: Database, tmp_path: Path) -> None:
    project = Project(db, tmp_path)
    command = list_commands("check-offline.md")[-1]
    assert project.run(command), project.output
    project.edit("access/databases/shop.yml", "columns:", "colums:")
    assert not project.run(command)
    assert "colums" in project.output


@pytest.mark.slow(ci=False)
def test_export_omits_the_leases_of_vault(db: Database, project: Project) -> None:
    db.sql(f'ALTER DATABASE {db.name} OWNER TO access_admin; CREATE ROLE rw; CREATE ROLE "v-1" LOGIN IN ROLE rw')
    (command,) = list_commands("vault.md")
    assert project.run("rm -r access/cluster.yml access/databases")
    project.run_as_admin(command)
    exported = yaml.safe_load((project.path / "access/cluster.yml").read_bytes())
    assert exported["ignore_roles"] == ["v-*"]
    assert "rw" in str(exported) and "v-1" not in str(exported)


@pytest.mark.slow(ci=False)
def test_export_replaces_the_sample(db: Database, project: Project) -> None:
    db.connect("access_admin", dbname="shop").execute(
        "CREATE ROLE shop_app LOGIN; CREATE TABLE orders (); GRANT SELECT ON orders TO shop_app;"
        "REVOKE CONNECT ON DATABASE shop FROM PUBLIC; GRANT CONNECT ON DATABASE shop TO shop_app"
    )
    db.sql(f"ALTER DATABASE {db.name} OWNER TO access_admin")
    project.follow_readme(2)
    project.follow_readme(3)
    shop = db.connect("access_admin", dbname="shop")
    shop.execute("CREATE TABLE password_resets ()")
    project.follow_readme(3)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("shop_app", dbname="shop").execute("TABLE password_resets")

    shop.execute("DROP TABLE password_resets")
    project.follow_readme(2)
    project.edit("access/cluster.yml", "- {name: access_reader, login", "# ")
    project.edit("access/databases/shop.yml", "name: orders", 'name: "*"')
    project.follow_readme(3)
    shop.execute("CREATE TABLE purchases ()")
    assert project.run_job("github", "drift"), project.output
    project.follow_readme("Find out who has access")
    assert "Database shop:" in project.output
    assert db.connect("shop_app", dbname="shop").execute("SELECT count(*) FROM purchases").fetchone() == (0,)


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_first_pull_request_passes_with_the_membership_of_the_readme(db: Database, project: Project) -> None:
    """The first script grants only the options that the first plan needs, and a retirement needs INHERIT too."""
    db.sql(
        f"ALTER DATABASE {db.name} OWNER TO access_admin; CREATE ROLE shop_owner; CREATE ROLE dana LOGIN",
        "ALTER DATABASE shop OWNER TO shop_owner",
    )
    db.connect(dbname="shop").execute(
        "CREATE SCHEMA app AUTHORIZATION shop_owner CREATE TABLE orders () CREATE TABLE notes ();"
        "ALTER TABLE app.notes OWNER TO dana"
    )
    project.follow_readme(2)
    check = "ansible-playbook site.yml --limit staging --check"
    assert project.run(check, **project.admin, **SECRETS), project.output
    project.paste_any_sql()
    project.run_as_admin(check)
    ((note, text),) = re.findall(r"If plans then say `(.*?)`, add\s+`(.*?)`", README)
    assert note in project.output

    entry = yaml.safe_load(text)
    if db.version < 16:
        entry["members"] = "access_admin"
    cluster = project.path / "access/cluster.yml"
    manifest = yaml.safe_load(cluster.read_bytes())
    manifest["memberships"].append(entry)
    cluster.write_text(yaml.safe_dump(manifest), encoding="utf-8")
    project.run_as_admin(f"{check} && {check.removesuffix(' --check')}")
    assert note not in project.output

    manifest["roles"] = [role for role in manifest["roles"] if role["name"] != "dana"]
    cluster.write_text(yaml.safe_dump(manifest), encoding="utf-8")
    project.follow_readme("Offboard someone")
    assert project.run("git init -b main && git remote add origin .")
    project.merge_and_apply()
    assert "dana" not in db.roles()


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@pytest.mark.parametrize("imitation", BEHAVIORS.values(), ids=BEHAVIORS)
def test_starter_works_on_a_service(
    service: Callable[[Imitation], Database], imitation: Imitation, tmp_path: Path
) -> None:
    db = service(imitation)
    db.connect(dbname="template1").execute(f"ALTER SCHEMA public OWNER TO {imitation.admin_group}").connection.close()
    guide = (CHECKOUT / "docs/how-to/managed-services.md").read_text(encoding="utf-8")
    (create,) = re.findall(r"^CREATE ROLE .*", guide, re.M)
    (join,) = re.findall(r"^GRANT .*", guide, re.M)
    with db.connect("master") as master:
        master.execute(create.replace("rds_superuser", imitation.admin_group))
        try:
            master.execute(join.replace("postgres", "master"))
        except (psycopg.errors.InsufficientPrivilege, psycopg.errors.InvalidGrantOperation):
            # The guide then uses the administrator. Renaming it saves replacing its name in every example.
            master.execute("DROP ROLE access_admin")
            db.sql("ALTER ROLE master RENAME TO access_admin")
    project = Project(db, tmp_path)
    project.edit("inventory.yml", f"[{db.name}, ", "[")
    for section in (1, 2, 3, "Add a service"):
        project.follow_readme(section)
    project.secrets.update(
        ROLE_PASSWORD_BILLING_APP="un-guess-able-8", ROLE_PASSWORD_BILLING_MIGRATIONS="un-guess-able-9"
    )
    assert project.run("git init -b main && git remote add origin .")
    project.merge_and_apply()
    db.connect("billing_migrations", dbname="billing").execute("CREATE TABLE invoices ()")
    db.connect("billing_app", dbname="billing").execute("TABLE invoices")
    assert project.run_job("gitlab", "drift"), project.output
    db.state.execute("GRANT SELECT ON pg_authid TO billing_app")
    assert not project.run_job("gitlab", "drift") and "pg_authid" in project.output


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_hint_supplies_the_password_of_a_login_with_a_dot(db: Database, project: Project) -> None:
    project.edit("access/cluster.yml", "roles:", "roles:\n  - {name: gina.k, login: true, managed_password: true}")
    assert not project.run("ansible-playbook site.yml --limit staging --check", **SECRETS)
    addition = re.findall(r"\| combine\(.*?\)}\)", " ".join(project.output.split()))[0]
    project.edit("site.yml", "strict=true))", f"strict=true)) {addition}")
    project.edit("access/cluster.yml", "gina.k, login: true, managed_password: true", "gina.k, login: true")
    project.admin["ROLE_PASSWORD_GINA_K"] = "un-guess-able-4"
    project.follow_readme(3)
    assert db.logs_in("gina.k", "un-guess-able-4") and db.logs_in("shop_app", SECRETS["ROLE_PASSWORD_SHOP_APP"])


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=18, max=18)
def test_jobs_verify_the_certificate_with_a_relative_path(server: Cluster, runner: Runner, tmp_path: Path) -> None:
    with ExitStack() as stack:
        certificate, settings = stack.enter_context(servers.create_certificate())
        tls = stack.enter_context(start_another_server(server.version, settings))
        db = Database(tls, runner)
        db.sql(CREATE_ADMIN_LOGIN)
        db.sql("CREATE DATABASE shop OWNER access_admin", "CREATE DATABASE warehouse OWNER access_admin")
        project = Project(db, tmp_path)
        project.follow_readme(1)
        db.sql(f"ALTER ROLE access_admin PASSWORD '{SECRETS['ADMIN_PASSWORD']}'")
        project.edit("inventory.yml", db.server.socket_directory, "127.0.0.1")
        shutil.copy(certificate, project.path / "ca.pem")
        project.admin.update(PGPASSWORD=SECRETS["ADMIN_PASSWORD"], PGSSLMODE="verify-full", PGSSLROOTCERT="ca.pem")
        project.follow_readme(3)
        assert not project.run_job("gitlab", "drift") and "root certificate" in project.output
        project.edit(".gitlab-ci.yml", "  PGSSLMODE:", "  PGSSLROOTCERT: ca.pem\n  PGSSLMODE:")
        assert project.run_job("gitlab", "drift"), project.output


@pytest.mark.slow
@pytest.mark.parametrize("playbook", ["site.yml", "plan.yml", "drift.yml", "expire.yml", "on-call.yml"])
def test_playbook_fails_without_a_cluster(db: Database, tmp_path: Path, playbook: str) -> None:
    project = Project(db, tmp_path)
    project.path.chmod(0o777)  # As GitLab's Docker executor does.

    def fails(limit: str) -> bool:
        succeeded = project.run(f"ansible-playbook {playbook} --limit {limit}", ANSIBLE_CONFIG="ansible.cfg")
        return not succeeded and "PLAY RECAP" not in project.output

    assert fails("stagign")
    project.edit("inventory.yml", "clusters:", "cluster:")
    assert fails("staging")
    project.edit("inventory.yml", "cluster:", "clusters: [")
    assert fails("staging")


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
@pytest.mark.parametrize(
    ("setting", "error"),
    [
        ("max_revokes: 0", "max_revokes"),
        ("max_member_removals: 0", "max_member_removals"),
        ("ssl_mode: require", "SSL"),
        ("connect_params: {target_session_attrs: standby}", "standby"),
        ("reconciliation_mode: additive", None),
    ],
)
def test_apply_obeys_the_inventory(db: Database, project: Project, setting: str, error: str | None) -> None:
    project.follow_readme(3)
    db.sql("SET ROLE access_admin; GRANT analysts TO shop_app; RESET ROLE")
    shop = db.connect(dbname="shop")
    shop.execute("SET ROLE shop_owner; GRANT CREATE ON SCHEMA sales TO shop_app")
    project.edit("inventory.yml", "    state_db:", f"    {setting}\n    state_db:")
    if error == "SSL":
        project.edit("inventory.yml", db.server.socket_directory, "127.0.0.1")
    apply = "ansible-playbook site.yml --limit staging"
    succeeded = project.run(f"{apply} --check && {apply}", **project.admin, **SECRETS)
    assert succeeded == (error is None) and (error or "shop_app keeps") in project.output, project.output
    assert "shop_app" in db.members("analysts")
    assert shop.execute("SELECT has_schema_privilege('shop_app', 'sales', 'CREATE')").fetchone() == (True,)


@pytest.mark.parametrize("changed_on_main", ["access/other.yml", "access/##[error].yml"])
def test_pull_request_contributes_only_its_merged_manifests(db: Database, tmp_path: Path, changed_on_main: str) -> None:
    project = Project(db, tmp_path)
    commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -m Change"
    assert project.run(f"git init -b main && {commit} && git checkout -b change && rm access/pipeline.yml")
    assert project.run(f"echo theirs | tee plan.yml 'access/##[error].yml' && {commit} && git checkout main")
    assert project.run(f"echo ours > '{changed_on_main}' && {commit} && git fetch . change")
    steps = yaml.safe_load((STARTER / ".github/workflows/pull-request.yml").read_bytes())["jobs"]["plan"]["steps"]
    (merge,) = [step["run"] for step in steps if "--no-overlay" in step.get("run", "")]

    has_conflict = "error" in changed_on_main
    assert project.run(merge) != has_conflict and "##[" not in project.output, project.output
    assert project.run("git status --porcelain")
    assert project.output.splitlines() == (
        [] if has_conflict else ["A  access/##[error].yml", "D  access/pipeline.yml"]
    )


def test_only_a_person_starts_an_apply() -> None:
    for path in STARTER.glob(".github/workflows/*.yml"):
        if "site.yml" in path.read_text(encoding="utf-8"):
            assert list(yaml.safe_load(path.read_bytes())["on"]) == ["workflow_dispatch"], path
    pipeline = yaml.safe_load((STARTER / ".gitlab-ci.yml").read_bytes())
    (job,) = [job for job in pipeline.values() if "site.yml" in str(job)]
    assert [rule["when"] for rule in job["rules"]] == ["manual"]


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_new_service_is_reachable_through_pgbouncer(server: Cluster, runner: Runner, tmp_path: Path) -> None:
    program = fetch_or_skip(companions.fetch_pgbouncer)
    with ExitStack() as stack:
        db = Database(stack.enter_context(start_another_server(server.version)), runner)
        db.sql(CREATE_ADMIN_LOGIN, "CREATE ROLE pgbouncer LOGIN")
        with db.connect(dbname="template1") as template:
            template.execute(
                "CREATE SCHEMA pool; CREATE FUNCTION pool.lookup(name) RETURNS TABLE (login name, secret text)"
                " LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp"
                " AS 'SELECT usename, passwd FROM pg_shadow WHERE usename = $1';"
                "REVOKE ALL ON FUNCTION pool.lookup FROM PUBLIC; GRANT EXECUTE ON FUNCTION pool.lookup TO pgbouncer;"
                "GRANT USAGE ON SCHEMA pool TO pgbouncer"
            )
        project = Project(db, tmp_path)
        project.follow_readme(1)
        project.follow_readme(2)
        project.edit("access/cluster.yml", "- {name: pgbouncer, login", "# ")
        project.edit("access/cluster.yml", "\nroles:", "\nignore_roles: [pgbouncer]\nroles:")
        project.follow_readme(3)
        assert db.members("pgbouncer") == set()
        (export,) = [command for command in list_commands("cluster.md") if "template1" in command]
        assert project.run(f"{export} -e state_db=access_state", **project.admin), project.output
        exported = yaml.safe_load((project.path / "scratch/databases/template1.yml").read_bytes())
        copied = {
            "schemas": exported["schemas"],
            "grants": [entry for entry in exported["grants"] if entry["object"]["type"] != "database"],
        }
        (project.path / "access/databases/billing.yml").write_text(yaml.safe_dump(copied), encoding="utf-8")
        project.follow_readme("Add a service")
        project.admin.update(
            ROLE_PASSWORD_BILLING_APP=servers.PASSWORD, ROLE_PASSWORD_BILLING_MIGRATIONS="un-guess-able-9"
        )
        project.follow_readme(3)

        pooler = pgbouncer.start(program, db.server, 2)
        stack.callback(pooler.stop)
        with (pooler.directory / "ini").open("a") as configuration:
            configuration.write("auth_user = pgbouncer\nauth_query = SELECT * FROM pool.lookup($1)\n")
        pooler.reload({"pgbouncer": servers.PASSWORD})
        with pooler.connect("billing", "billing_app") as session:
            assert session.execute("SELECT current_user").fetchone() == ("billing_app",)


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=16)
def test_assertions_find_what_the_reader_gets_from_public(db: Database, project: Project) -> None:
    project.follow_readme(3)
    project.follow_readme(4)
    db.connect(dbname="shop").execute("CREATE EXTENSION pg_stat_statements")
    assert project.run_job("gitlab", "drift"), project.output
    owner = db.connect("etl", dbname="warehouse")
    owner.execute(
        "CREATE TABLE imports.cards (id int);"
        "CREATE FUNCTION imports.peek() RETURNS int SECURITY DEFINER RETURN (TABLE imports.cards)"
    )
    assert not project.run_job("gitlab", "drift")
    assert 'role "access_reader"' in project.output
    owner.execute("REVOKE EXECUTE ON FUNCTION imports.peek FROM PUBLIC")
    assert project.run_job("gitlab", "drift"), project.output


@pytest.mark.slow(ci=False)
def test_early_revocation_reaches_the_cluster_that_it_names(db: Database, project: Project) -> None:
    project.follow_readme(3)
    request = {"user": "carol-example", "group": "shop_editor", "duration": "2h", "reason": "INC-1"}
    assert project.run_job("gitlab", "on-call", **request), project.output
    is_member = "SELECT pg_has_role('carol', 'shop_editor', 'MEMBER')"
    assert db.value(is_member)

    project.edit("inventory.yml", "production.db.example.com", str(db.server.socket_directory))
    project.admin["PGHOST"] = "/nonexistent"
    project.follow_readme("Request on-call access")
    assert not db.value(is_member)
