# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test a plan for a whole cluster: patterns, its parts, its approval, failures halfway, and its cost."""

from __future__ import annotations

import json
import re
import signal
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import Request
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import make_plans
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import compile_policies
from psycopg import Connection
from psycopg.conninfo import make_conninfo

from tests.support import patches
from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.passwords import make_scram_verifier
from tests.support.playbooks import play
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, pass_expiries, wait_until
from tests.support.summaries import grant, write_playbook
from tests.support.tenants import CAN_READ, READER, TENANT, Tenants
from tests.support.traffic import record_traffic

STOPPED = "An apply would stop at a guard."


@pytest.fixture
def tenants(db: Database, admin_login: AdminLogin) -> Tenants:
    return Tenants(db, admin_login())


@pytest.mark.each_version
def test_names_and_patterns_are_cumulative(tenants: Tenants) -> None:
    connect = {"role": "app", "privileges": "CREATE", "object": {"type": "database"}}
    databases = {"t_*": TENANT, "*_b": {"grants": [connect]}, "t_b": {"grants": [grant("app", "INSERT", "s", "t")]}}
    result = tenants.converge(READER, databases, exclude_databases=["*_c"])
    assert list(result.databases) == ["t_a", "t_b"]
    assert tenants.select(CAN_READ) == ["t_a", "t_b"]
    assert tenants.select("SELECT has_table_privilege('app', 's.t', 'INSERT')") == ["t_b"]
    assert tenants.select("SELECT has_database_privilege('app', current_database(), 'CREATE')") == ["t_b"]


def test_patterns_skip_special_databases(db: Database) -> None:
    for definition in ("model IS_TEMPLATE true", "closed ALLOW_CONNECTIONS false"):
        db.sql(f"CREATE DATABASE {definition} {db.cluster.template}")
    result = db.reconcile({**READER, "complete": True}, databases={"*": {}, "typo_*": {}}, check=True)
    db.sql("ALTER DATABASE model IS_TEMPLATE false")
    assert list(result.databases) == [db.name, "postgres"]
    assert {item["code"]: item["objects"] for item in result.findings} == {
        "no_match": [],
        "databases_skipped": ["closed", "model"],
        "databases_undeclared": ["closed", "model"],
    }


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize(
    ("fault", "clue"),
    [
        ("ALTER TABLE s.t RENAME TO renamed", "s.t"),
        ("REVOKE CONNECT ON DATABASE t_b FROM PUBLIC, adm", "permission"),
        ("ALTER TABLE s.t OWNER TO postgres", "s.t"),
    ],
    ids=["migration", "lockout", "missing privilege"],
)
def test_database_that_cannot_be_planned_stops_only_at_a_guard(db: Database, fault: str, clue: str) -> None:
    tenants = Tenants(db, db.create_admin())
    db.connect(dbname="t_b").execute(f"GRANT CREATE ON SCHEMA s TO PUBLIC; {fault}")
    planned = tenants.run(READER, check=True)
    assert not planned.failed and planned.stopped_by_guard, planned
    assert list(planned.databases) == ["t_a", "t_c"]
    assert "t_b" in planned.summary[1] and clue in planned.summary[2]
    (warning,) = planned.find_findings("database_unplanned")
    assert (warning["objects"], warning["address"].partition("@")[0]) == (["t_b"], "t_b")
    assert describe_failed_check(planned) and describe_failed_check(planned, drift=True)
    assert any('"t_b"' in line and '"Needs attention"' in line for line in planned.needs_attention)

    stopped = tenants.run(READER)
    assert (stopped.error_code, db.roles()) == ("unsafe_plan", {"adm"})
    assert '"t_b"' in stopped.msg and clue in stopped.msg
    applied = tenants.run(READER, approve=planned.plan_digest)
    assert not applied.failed and applied.sql == planned.sql, applied
    assert tenants.select("SELECT has_schema_privilege('readers', 's', 'USAGE')") == ["t_a", "t_c"]
    assert tenants.select("SELECT has_schema_privilege('public', 's', 'CREATE')") == ["t_b"]
    assert STOPPED in planned.summary and STOPPED not in applied.summary
    # Even without changes, a run must not pass for a complete one.
    assert tenants.run(READER).error_code == "unsafe_plan"


def test_database_that_lacks_only_privileges_is_shown_but_not_applied(db: Database) -> None:
    db.sql("CREATE ROLE dana LOGIN; CREATE ROLE eve; CREATE TABLE rates (); GRANT SELECT ON rates TO dana, eve")
    rates = {"type": "table", "schema": "public", "name": "rates"}
    grants = [
        {"role": "dana", "privileges": "SELECT", "object": rates, "state": "absent"},
        {"role": "PUBLIC", "privileges": "UPDATE", "object": rates},
    ]
    databases = {db.name: {"schemas": [{"name": "public"}], "grants": grants}, "postgres": {}}
    options = {**db.create_admin("dana"), "manifest": {"roles": [{"name": "fresh"}]}, "databases": databases}
    plan = db.reconcile(check=True, **options)
    summary = "\n".join(plan.summary)
    assert "- SELECT on public.rates" in summary.partition(f"Database {db.name} (NOT APPLIED):")[2]
    assert any("UPDATE" in line for line in plan.needs_attention)
    assert all("NOT APPLIED" in line for line in plan.needs_attention)
    assert "Suggested SQL" in plan.summary[-3] and plan.plan_digest in plan.summary[-1]
    output = "\n".join([summary, *plan.warnings, describe_failed_check(plan)])
    assert output.count("cannot grant UPDATE") == 1 and "be planned" not in output
    assert [each["roles"] for each in plan.find_findings("leftover")] == [["eve"]]

    acl = db.acl("rates")
    applied = db.reconcile(approve=plan.plan_digest, **options)
    assert applied.sql == plan.sql == ['CREATE ROLE "fresh"'] and db.acl("rates") == acl


def test_missing_privileges_fail_the_apply_of_a_login_that_cannot_manage_roles(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    db.sql("CREATE ROLE readers; ALTER ROLE adm NOCREATEROLE")
    db.connect(dbname="t_b").execute("ALTER TABLE s.t OWNER TO postgres")
    planned = tenants.run({}, check=True)
    assert planned.find_findings("apply_would_fail") and not planned.stopped_by_guard
    failed = tenants.run({})
    assert (failed.error_code, failed.changed) == ("insufficient_privilege", False) and '"t_b"' in failed.msg

    db.connect(dbname="t_b").execute("REVOKE SELECT ON pg_class FROM PUBLIC")
    digest = tenants.run({}, check=True).plan_digest
    assert list(tenants.run({}, approve=digest).databases) == ["t_a", "t_c"]


def test_missing_privilege_does_not_make_a_failed_assertion_approvable(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    tenants.execute("t_b", "CREATE ROLE readers; GRANT USAGE ON SCHEMA s TO readers; GRANT SELECT ON s.t TO readers")
    db.connect(dbname="t_b").execute("CREATE TABLE s.other ()")
    assertion = {"role": "app", "may_not": "read", "object": {"schema": "s", "name": "t"}}
    databases = {"t_a": {}, "t_b": {"assertions": [assertion], "grants": [grant("readers", "SELECT", "s", "other")]}}
    for check in (True, False):
        result = tenants.run(READER, databases, check=check)
        assert result.failed and result.find_findings("assertion_failed"), result


def test_guard_of_one_database_needs_the_approval_of_the_whole_plan(tenants: Tenants) -> None:
    tenants.execute("t_b", "CREATE ROLE old LOGIN; GRANT USAGE ON SCHEMA s TO old")
    planned = tenants.run(READER, check=True)
    saved = {"@cluster": {"digest": planned.plan_digest}}
    of_parts = [part["plan_digest"] for part in (planned.cluster, *planned.databases.values())]
    warned = tenants.run(READER, check=True, pg_access_approve=of_parts)
    assert warned.stopped_by_guard and warned.find_findings("apply_would_stop")
    refusals: list[tuple[dict[str, Any], str]] = [
        ({"pg_access_approve": of_parts}, "unsafe_plan"),
        ({"plan": saved}, "unsafe_plan"),
        ({"plan": {}, "pg_access_approve": [planned.plan_digest]}, "not_approved"),
        # In an AWX workflow, only a saved plan counts, because a person has approved it.
        ({"pg_access_workflow": True, "pg_access_approve": [planned.plan_digest]}, "unsafe_plan"),
        ({"pg_access_workflow": True, "plan": {}}, "not_approved"),
    ]
    for options, code in refusals:
        assert tenants.run(READER, **options).error_code == code, options
    approved = tenants.run(READER, check=True, pg_access_approve=[planned.plan_digest])
    assert not (approved.stopped_by_guard or approved.find_findings("apply_would_stop"))
    in_workflow = tenants.run(READER, check=True, pg_access_workflow=True, plan=saved)
    assert in_workflow.findings == approved.findings
    assert tenants.run(READER, pg_access_workflow=True, plan=saved).sql == planned.sql


def test_approval_lifts_a_guard_although_the_cluster_part_only_rotates_a_password(db: Database) -> None:
    tenants = Tenants(db, {})
    assert tenants.run(READER).changed
    tenants.execute("t_b", "CREATE ROLE old LOGIN; GRANT USAGE ON SCHEMA s TO old")
    options: dict[str, Any] = {"passwords": {"app": "a long secret"}, "update_password": "always"}
    digest = tenants.run(READER, check=True, **options).plan_digest
    assert not tenants.run(READER, approve=digest, **options).failed
    assert tenants.select("SELECT has_schema_privilege('old', 's', 'USAGE')") == []


def test_stale_plan_names_the_parts_that_differ(db: Database) -> None:
    tenants = Tenants(db, {})
    saved = {plan["database"]: plan for plan in make_plans(tenants.run(READER, check=True))}
    db.sql("DROP DATABASE t_a")
    tenants.execute("t_b", "GRANT CREATE ON SCHEMA s TO PUBLIC")
    (problem,) = tenants.run(READER, plan=saved).problems
    assert problem["message"].endswith("is stale: removed: t_a; changed: t_b")
    (in_workflow,) = tenants.run(READER, plan=saved, pg_access_workflow=True).problems
    assert "--check" in problem["hint"] and "workflow" in in_workflow["hint"]


def test_one_database_is_enough_to_need_a_saved_plan(db: Database) -> None:
    tenants = Tenants(db, {})
    tenants.converge(READER)
    assert not tenants.run(READER, plan={}).failed
    tenants.execute("t_b", "REVOKE SELECT ON s.t FROM readers")
    assert tenants.run(READER, plan={}).error_code == "not_approved"
    tenants.execute("t_b", "DROP TABLE s.t")
    digest = tenants.run(READER, check=True).plan_digest
    assert tenants.run(READER, plan={}, pg_access_approve=[digest]).error_code == "not_approved"


def test_guard_that_arises_after_the_preview_stops_its_database(db: Database) -> None:
    """Neither the approval of another plan nor a new password in the cluster part lifts it."""
    tenants = Tenants(db, {})
    tenants.converge(READER)
    tenants.execute("t_b", "GRANT DELETE ON s.t TO app")
    code = "CREATE OR REPLACE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f() OWNER TO app"
    result = tenants.run(
        READER,
        passwords={"app": "a long secret"},
        update_password="always",
        pg_access_approve=["sha256:" + "0" * 64],
        patch=partial(patches.run_sql_before_apply, make_conninfo(**db.cluster.address("t_b")), code),
    )
    assert (result.cause, result.committed_databases) == ("unsafe_plan", ["@cluster"])


def test_loss_of_what_only_the_cluster_part_grants_needs_no_approval(db: Database) -> None:
    tenants = Tenants(db, {})
    tenants.converge(READER)
    tenants.execute("t_b", "CREATE ROLE api; CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1")
    tenants.execute("t_b", "ALTER FUNCTION f() OWNER TO api; GRANT DELETE ON s.t TO readers")
    tenants.converge({"roles": [*READER["roles"], {"name": "api", "member_of": "readers"}]})


def test_apply_leaves_no_planned_undo_script(db: Database, tmp_path: Path) -> None:
    tenants = Tenants(db, db.create_admin())
    db.connect(dbname="t_b").execute("ALTER TABLE s.t OWNER TO postgres")
    # In t_a, the new membership has an effect that the transaction of that database does not see.
    tenants.execute("t_a", "CREATE ROLE readers; GRANT USAGE ON SCHEMA s TO readers")
    planned = tenants.run(READER, check=True, output_dir=str(tmp_path))
    parts = {"@cluster": planned.cluster, **planned.databases}
    digests = {name: part["plan_digest"].removeprefix("sha256:")[:12] for name, part in parts.items()}
    assert list(digests) == ["@cluster", "t_a", "t_c"]

    def list_scripts() -> list[str]:
        return sorted(re.sub("-undo-[^-]+", "", path.stem) for path in tmp_path.glob("*/*-undo-*"))

    assert list_scripts() == [f"{name}-{digest}-planned" for name, digest in digests.items()]
    assert tenants.run(READER, approve=planned.plan_digest, output_dir=str(tmp_path)).changed
    assert list_scripts() == [f"{name}-{digest}-applied" for name, digest in digests.items()]

    for name, database in (("t_c", "t_c"), ("t_a", "t_a"), ("@cluster", "postgres")):
        db.runs(OutputFiles(tmp_path, name).undo, user="adm", database=database)
    assert db.roles() == {"adm", "readers"}
    assert tenants.run(READER, check=True).sql == planned.sql


def test_approval_covers_only_the_databases_that_its_plan_left_out(tenants: Tenants) -> None:
    tenants.converge(READER)
    tenants.execute("t_a", "DROP TABLE s.t")
    digest = tenants.run(READER, check=True).plan_digest
    assert not tenants.run(READER, approve=digest).failed
    tenants.add("t_d")
    tenants.execute("t_d", "DROP TABLE s.t")
    assert tenants.run(READER, approve=digest).error_code == "not_approved"


def test_schema_pattern_in_an_unreachable_database_does_not_stop_the_others(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    db.sql("ALTER DATABASE t_a CONNECTION LIMIT 0")
    manifest: dict[str, Any] = {"profiles": {"reader": {}}}
    result = tenants.run(manifest, {"t_*": {"schemas": [{"name": "s*", "profiles": "reader"}]}}, approve=True)
    assert (list(result.databases), db.roles()) == (["t_b", "t_c"], {"adm", "s_reader"})


def test_identical_databases_share_a_section_below_the_dangers(db: Database) -> None:
    tenants = Tenants(db, {})
    tenant = {"grants": [*TENANT["grants"], {"role": "app", "privileges": "CREATE", "object": {"type": "database"}}]}
    result = tenants.converge(READER, {"t_*": tenant, "t_c": {"grants": [grant("PUBLIC", "DELETE", "s", "t")]}})
    headings = [line for line in result.summary[1:-1] if line and not line.startswith(" ")]
    assert headings == [
        "Needs attention:",
        "Cluster:",
        "Databases t_a, t_b (shown as {database}):",
        "Database t_c:",
    ]
    assert any(text.startswith("in t_c") and "DELETE on s.t" in text for text in result.needs_attention)
    assert sum("login app (new" in line for line in result.summary) == 1
    assert len(tenants.run(READER, {"t_*": tenant}, exclude_databases=[db.name, "postgres"]).summary) == 1


@pytest.mark.slow(ci=False)
def test_membership_is_shown_by_its_effect_in_each_database(tenants: Tenants) -> None:
    tenants.converge(READER)
    result = tenants.converge({"roles": [*READER["roles"], {"name": "bi", "login": True, "member_of": "readers"}]})
    assert result.sql == result.cluster["sql"]
    for part in result.databases.values():
        assert any(item["roles"] == ["bi"] and item["objects"] == ["s.t"] for item in part["access_changes"])
    assert sum("SELECT on s.t" in line for line in result.summary) == 1


def test_shared_objects_change_once(db: Database) -> None:
    tenants = Tenants(db, {})
    targets = [("tablespace", "pg_default"), ("database", "t_b"), ("database", db.name), ("database", "t_c")]
    grants = [{"role": "app", "privileges": "CREATE", "object": {"type": kind, "name": name}} for kind, name in targets]
    result = tenants.converge(READER, {"t_*": {"grants": grants}}, exclude_databases=["t_c"])
    parts = (result.cluster, *result.databases.values())
    assert [part["counts"]["grants"]["granted"] for part in parts] == [2, 0, 1]


def test_cluster_part_creates_the_roles_for_schema_patterns(tenants: Tenants) -> None:
    tenants.execute("t_b", "CREATE SCHEMA s2")
    profiles = {"reader": {"grants": [{"privileges": "SELECT", "object": {"type": "table", "name": "*"}}]}}
    manifest = {"profiles": profiles, "roles": [{"name": "app", "member_of": "s_reader"}]}
    result = tenants.converge(manifest, {"t_*": {"schemas": [{"name": "s*", "profiles": "reader"}]}})
    assert result.cluster["counts"]["roles"]["created"] == 3
    assert tenants.select(CAN_READ) == tenants.names


def test_one_named_database_has_one_transaction(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t ()")
    assert db.reconcile(READER, databases={db.name: TENANT}).changed
    written = "SELECT xmin::text FROM pg_authid WHERE rolname = 'app' UNION SELECT xmin::text FROM pg_class WHERE relname = 't'"
    assert len(db.query(written)) == 1


def test_trial_apply_tries_each_database_with_the_new_roles(tenants: Tenants) -> None:
    options: dict[str, Any] = {
        "check": True,
        "passwords": {"app": "a long secret"},
        "fingerprint_key": "a key of this test",
    }
    assert tenants.run(READER, trial_apply=True, **options).plan_digest == tenants.run(READER, **options).plan_digest
    tenants.db.connect(dbname="t_c").execute(
        "CREATE FUNCTION no() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';"
        "CREATE EVENT TRIGGER no ON ddl_command_start EXECUTE FUNCTION no()"
    )
    assert tenants.run(READER, trial_apply=True, **options).sqlstate == "P0001"
    assert tenants.db.roles() <= {"adm"}

    # No part is tried if an apply would not get that far.
    if tenants.admin:
        forbidden = {"roles": [*READER["roles"], {"name": "boss", "superuser": True}]}
        assert not tenants.run(forbidden, trial_apply=True, **options).failed
    tenants.execute("t_b", "CREATE ROLE old LOGIN; GRANT USAGE ON SCHEMA s TO old")
    assert tenants.run(READER, trial_apply=True, **options).get("stopped_by_guard")


def test_new_database_makes_the_plan_stale(db: Database, tmp_path: Path) -> None:
    tenants = Tenants(db, {})
    write_playbook(tmp_path, {"manifest": READER, "databases": {"t_*": {}, "t_a": TENANT}, "plan": "cluster.plan"})
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    tenants.add("t_new")
    assert "is stale: added: t_new" in play(db, tmp_path, "site.yml").output
    assert db.roles() == set()
    play(db, tmp_path, "site.yml", "--check")
    assert play(db, tmp_path, "site.yml").changed == 1
    assert json.loads((tmp_path / "cluster.plan").read_text(encoding="utf-8")) == {}


def test_part_runs_only_as_it_was_planned(tenants: Tenants) -> None:
    conninfo = make_conninfo(**tenants.db.cluster.address("t_b"))
    patch = partial(patches.run_sql_before_apply, conninfo, "GRANT DELETE ON s.t TO PUBLIC")
    result = tenants.run(READER, patch=patch)
    assert (result.cause, result.committed_databases) == ("concurrent_update", ["@cluster", "t_a", "t_c"])
    assert tenants.select(CAN_READ) == ["t_a", "t_c"]
    tenants.converge(READER, approve=True)
    assert tenants.select(CAN_READ) == tenants.names


def test_failure_names_the_databases_of_a_committed_retirement(tenants: Tenants) -> None:
    tenants.execute("t_a", "CREATE ROLE old; GRANT USAGE ON SCHEMA s TO old")
    manifest = {"roles": [{"name": "readers"}], "retirements": [{"role": "old", "drop_owned": True}]}
    conninfo = make_conninfo(**tenants.db.cluster.address("t_b"))
    patch = partial(patches.run_sql_before_apply, conninfo, "GRANT DELETE ON s.t TO PUBLIC")
    result = tenants.run(manifest, {"t_b": TENANT, "t_c": TENANT}, approve=True, patch=patch)
    assert result.committed_databases == ["@cluster", "t_c", "t_a"]
    assert "old" not in tenants.db.roles()


def test_part_has_only_the_planned_effect(tenants: Tenants) -> None:
    tenants.db.sql("CREATE ROLE readers; CREATE ROLE intruder LOGIN; CREATE ROLE app")
    if tenants.admin:
        tenants.db.sql("GRANT readers, app TO adm WITH ADMIN OPTION")
    address = make_conninfo(**tenants.db.cluster.address("t_b"))
    result = tenants.run(READER, patch=partial(patches.run_sql_before_apply, address, "GRANT readers TO intruder"))
    assert result.failed
    assert tenants.select("SELECT has_table_privilege('intruder', 's.t', 'SELECT')") == []


def test_gain_between_the_parts_is_guarded_and_asserted(tenants: Tenants) -> None:
    tenants.converge({"roles": [{"name": "readers"}, {"name": "app", "login": True}]})
    tenants.execute("t_b", "GRANT DELETE ON s.t TO readers")
    asserted = tenants.run({**READER, "assertions": [{"role": "app", "may_not": "write"}]})
    assert asserted.get("error_code") == "assertion_failed"
    stopped = tenants.run(READER)
    assert (stopped.error_code, stopped.changed) == ("unsafe_plan", False)
    assert [finding["roles"] for finding in stopped.findings] == [["app"]]
    tenants.converge(READER, approve=True)


@pytest.mark.slow(ci=False)
def test_gain_on_future_tables_between_the_parts_is_guarded(tenants: Tenants) -> None:
    tenants.converge({"roles": [{"name": "readers"}, {"name": "app", "login": True}]})
    owner = "adm" if tenants.admin else "postgres"
    tenants.execute("t_b", f"ALTER DEFAULT PRIVILEGES FOR ROLE {owner} IN SCHEMA s GRANT DELETE ON TABLES TO readers")
    stopped = tenants.run(READER)
    assert (stopped.get("error_code"), stopped.changed) == ("unsafe_plan", False)
    assert [finding["roles"] for finding in stopped.findings] == [["app"]]
    tenants.converge(READER, approve=True)


def test_loss_between_the_parts_is_guarded_for_a_connected_login(tenants: Tenants) -> None:
    tenants.converge(READER)
    moved = {"roles": [{"name": "readers"}, {"name": "new"}, {"name": "app", "login": True, "member_of": "new"}]}
    databases = {"t_*": {**TENANT, "grants": [grant(["readers", "new"], "SELECT", "s", "t")]}}
    assert not tenants.run(moved, databases, check=True).stopped_by_guard
    with tenants.db.connect("app", dbname="t_b"):
        parts = tenants.run(moved, databases, check=True).databases
    losing = [name for name, part in parts.items() if any("s.t" in line for line in part["needs_attention"])]
    assert losing == ["t_b"]


def test_cluster_part_cannot_lock_the_admin_login_out_of_a_database(db: Database) -> None:
    db.sql("CREATE ROLE entry; CREATE ROLE ops; CREATE ROLE own")
    tenants = Tenants(db, db.create_admin("entry", "ops"))
    inherit = " WITH INHERIT TRUE" if db.version >= 16 else ""
    db.sql(
        f"SET ROLE adm; GRANT entry TO ops; RESET ROLE; GRANT ops, own TO adm{inherit}",
        "ALTER DATABASE t_a OWNER TO own; REVOKE CONNECT ON DATABASE t_a FROM PUBLIC, own, adm",
        "GRANT CONNECT ON DATABASE t_a TO entry",
    )
    connect = {"role": ["ops", "entry"], "privileges": "CONNECT", "object": {"type": "database"}}
    roles = [{"name": "entry"}, {"name": "ops", "member_of": []}]
    result = tenants.run({"roles": roles}, {"t_*": {}, "t_a": {"grants": [connect]}})
    assert (result.failed, result.changed) == (True, False)


def test_external_role_of_one_database_stays_ignored_in_another(tenants: Tenants) -> None:
    tenants.converge(READER)
    tenants.db.sql("CREATE ROLE v_x LOGIN")
    tenants.execute("t_a", "GRANT DELETE ON s.t TO v_x")
    databases = {"t_a": {**TENANT, "ignore_roles": ["v_*"]}, "t_b": {"roles": [{"name": "v_x", "external": True}]}}
    result = tenants.run(READER, databases)
    assert (result.failed, result.sql) == (False, [])


def test_skipped_database_keeps_the_privileges_of_its_pattern(tenants: Tenants) -> None:
    create = {"role": "app", "privileges": "CREATE", "object": {"type": "database"}}
    named = {**create, "role": "readers", "object": {"type": "database", "name": "t_c"}, "exclusive": True}
    manifests = {**READER, "grants": [named]}, {"t_*": {"grants": [create]}}
    tenants.converge(*manifests, approve=True)
    tenants.db.sql("ALTER DATABASE t_c ALLOW_CONNECTIONS false")
    result = tenants.run(*manifests)
    assert (result.failed, result.sql) == (False, [])


def test_exclusion_does_not_evade_an_assertion_on_superusers(db: Database) -> None:
    databases = {"*": {"assertions": [{"only": "postgres", "is": "superuser"}]}}
    roles = [{"name": "root", "superuser": True, "login": True}]
    result = db.reconcile({"roles": roles}, databases=databases, exclude_databases=["*"])
    assert result.get("error_code") == "assertion_failed"


def test_failure_names_the_databases_with_committed_expiries(tenants: Tenants) -> None:
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(tenants.db)
    result = tenants.run({**READER, "grants": [grant("missing", "SELECT", "s", "t")]})
    assert result.committed_databases == tenants.names


@pytest.mark.slow(ci=False)
def test_expiries_are_reported_for_a_database_that_cannot_be_planned(tenants: Tenants) -> None:
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(tenants.db)
    databases = {"t_*": {}, "t_b": {"grants": [grant("app", "SELECT", "s", "missing")]}}
    planned = tenants.run(READER, databases, check=True)
    result = tenants.run(READER, databases, approve=planned.plan_digest)
    assert not result.failed and result.sql == planned.sql, result
    assert len(result.find_statements("REVOKE SELECT")) == 3
    assert tenants.select(CAN_READ) == []


@pytest.mark.slow(ci=False)
def test_lost_connection_does_not_delay_other_expiries(tenants: Tenants) -> None:
    db = tenants.db
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(db)
    conninfo = make_conninfo(**db.cluster.address("postgres"))
    fault = partial(patches.inject_fault_in_part, "backend", "verify", 0, conninfo, "t_a")
    assert db.reconcile(**EXPIRED_ONLY, **tenants.admin, login_db="t_a", patch=fault).failed
    assert tenants.select(CAN_READ) == []


def test_override_is_unneeded_only_if_no_database_has_a_backlog(tenants: Tenants) -> None:
    manifest = {"roles": [{"name": "readers", "privilege_reconciliation": "additive"}]}
    others = {"exclude_databases": [tenants.db.name, "postgres"]}
    assert [item["code"] for item in tenants.converge(manifest, **others).findings] == ["override_unneeded"]
    tenants.execute("t_b", "GRANT DELETE ON s.t TO readers")
    result = tenants.run(manifest, **others)
    assert (result.findings, result.suppressed_revoke_count) == ([], 1)


@pytest.mark.parametrize("options", [{"login_db": "t_a"}, {"login_db": "t_b", "databases": {"t_a": {}, "t_b": {}}}])
def test_unreachable_database_does_not_delay_other_expiries(tenants: Tenants, options: dict[str, Any]) -> None:
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(tenants.db)
    tenants.db.sql("ALTER DATABASE t_a ALLOW_CONNECTIONS false")
    result = tenants.db.reconcile(**EXPIRED_ONLY, **options, **tenants.admin)
    tenants.db.sql("ALTER DATABASE t_a ALLOW_CONNECTIONS true")
    assert result.error_code == "partially_applied" and '"t_a"' in result.msg, result
    assert sorted(result.committed_databases) == ["t_b", "t_c"]
    assert len(result.find_statements("REVOKE SELECT")) == 2
    assert tenants.select(CAN_READ) == ["t_a"]


def test_expired_only_skips_closed_and_future_databases_but_not_a_missing_one(db: Database) -> None:
    tenants = Tenants(db, {})
    db.sql("CREATE ROLE app; ALTER DATABASE t_b ALLOW_CONNECTIONS false")
    owned = {"database_owner": "app"}
    result = tenants.run({}, {"t_a": owned, "t_b": {}, "t_new": owned}, **EXPIRED_ONLY)
    assert not result.failed and list(result.databases) == ["t_a"], result
    missing = tenants.run({}, {"t_a": {}, "t_typo": {}}, **EXPIRED_ONLY)
    assert missing.error_code == "connection_failed" and "t_typo" in missing.msg


def test_name_that_encodings_store_differently_is_refused(db: Database) -> None:
    db.sql("CREATE DATABASE legacy ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
    manifest = {"roles": [{"name": "zoé", "login": True}]}
    db.fails(manifest, "not_supported", "zoé", "legacy", databases={"*": {}})
    assert db.reconcile(manifest, databases={"*": {}}, exclude_databases=["legacy"]).changed


@pytest.mark.parametrize("encoding", ["WIN1252", "EUC_JP"])
def test_comment_in_another_encoding_does_not_stop_a_run(db: Database, encoding: str) -> None:
    db.sql(f"CREATE DATABASE legacy ENCODING '{encoding}' LOCALE 'C' TEMPLATE template0")
    db.sql(r"CREATE ROLE other; COMMENT ON ROLE other IS 'Łukasz \ あ\x'; ALTER ROLE other SET app.name = 'Ł'")
    manifest = {"roles": [{"name": "app", "comment": "'§ \\ 1''"}]}
    assert db.reconcile(manifest, login_db="legacy").changed
    for result in (
        db.reconcile(manifest, login_db="legacy"),
        db.reconcile("roles: [{name: app}]", databases={"*": {}}),
    ):
        assert not (result.failed or result.changed), result
    db.sql("DROP ROLE app")  # The fixture cannot read its comment.


@pytest.mark.parametrize("expiry", [{}, {"until": SOON}], ids=["no store", "store"])
def test_no_op_costs_one_connection_for_each_database(db: Database, expiry: dict[str, str]) -> None:
    tenants = Tenants(db, {})
    manifest = {"roles": [*READER["roles"], {"name": "guest", "login": True, **expiry}]}
    round_trips = []
    for name in ("t_d", "t_e"):
        tenants.add(name)
        assert tenants.run(manifest).changed
        with record_traffic(db.server.socket_directory, db.server.port) as (directory, connections):
            assert list(tenants.run(manifest, login_unix_socket=directory).databases) == tenants.names
        assert len(connections) == len(tenants.names) + 2
        round_trips.append(sum(len(each.trips) for each in connections))
    assert round_trips[1] - round_trips[0] <= (8 if expiry else 4)


def lock_schemas(tenants: Tenants, name: str) -> Connection:
    """Return a session that keeps a database from being planned. New sessions can still connect."""
    session = tenants.db.connect(dbname=name, autocommit=False)
    session.execute("LOCK pg_default_acl")
    return session


def wait_for_databases(db: Database, count: int) -> None:
    """Wait until sessions are blocked in exactly this many databases."""
    wait_until(lambda: db.value("SELECT count(DISTINCT database) FROM pg_locks WHERE NOT granted") == count)


def test_databases_are_planned_concurrently_and_reported_in_order(tenants: Tenants) -> None:
    db = tenants.db
    expected = tenants.run(READER, check=True)
    locks = [lock_schemas(tenants, name) for name in tenants.names]
    run = db.start_reconcile(READER, databases={"t_*": TENANT}, login_db=None, check=True, **tenants.admin)
    wait_for_databases(db, 3)
    for remaining in (2, 1, 0):
        locks[remaining].rollback()
        wait_for_databases(db, remaining)
    result = run.result()
    assert (result.summary, result.sql, result.findings) == (expected.summary, expected.sql, expected.findings)


def test_signal_stops_a_run_whose_threads_are_waiting(db: Database) -> None:
    tenants = Tenants(db, {})
    with lock_schemas(tenants, "t_a"), lock_schemas(tenants, "t_c"):
        run = db.start_reconcile(READER, databases={"t_*": TENANT}, lock_timeout=600)
        wait_for_databases(db, 2)
        run.program.send_signal(signal.SIGTERM)
        result = run.result()
        assert (result.error_code, result.changed) == ("connection_failed", False) and "SIGTERM" in result.msg
        wait_for_databases(db, 0)
    assert db.roles() == set()


def test_connection_limit_does_not_change_the_plan(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    databases = {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}}
    expected = tenants.run(READER, databases, check=True)
    assert [bool(part["state_changes"]) for part in expected.databases.values()] == [True] * 3
    # The cluster part, the state store and one database.
    db.sql("ALTER ROLE adm CONNECTION LIMIT 3")
    wait_until(lambda: db.value("SELECT count(*) FROM pg_stat_activity WHERE usename = 'adm'") == 0)
    limited = tenants.run(READER, databases, check=True)
    assert (limited.summary, limited.findings) == (expected.summary, expected.findings)


def test_first_database_that_needs_the_store_creates_it(tenants: Tenants, tmp_path: Path) -> None:
    expiring = {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}
    databases = {"t_a": TENANT, "t_b": expiring, "t_c": expiring}
    planned = tenants.run(READER, databases, check=True, output_dir=str(tmp_path))
    for name, part in planned.databases.items():
        assert part["plan_digest"].removeprefix("sha256:")[:12] in OutputFiles(tmp_path, name).undo.name
    result = tenants.converge(READER, databases)
    counts = [len(part["state_changes"]) for part in result.databases.values()]
    assert counts == [0, counts[2] + 1, counts[2]]


def test_shortened_summary_is_marked_as_truncated(db: Database) -> None:
    tenants = Tenants(db, {})
    assert not tenants.run(READER, check=True).get("truncated")
    assert tenants.run(READER, check=True, patch=partial(patches.limit_cluster_summary_length, 50)).truncated


def test_request_grows_linearly() -> None:
    def measure(count: int) -> int:
        databases = {f"d{n}": {"roles": [{"name": f"d{n}_app", "member_of": f"g{n}"}]} for n in range(count)}
        arguments = {"manifest": {"roles": [{"name": f"g{n}"} for n in range(count)]}, "databases": databases}
        return len(str(Request({}, policies=compile_policies(arguments, Secrets())).to_module_arguments()))

    assert measure(80) < 4.2 * measure(20)


@pytest.mark.slow(ci=False)
def test_five_hundred_tenants(db: Database) -> None:
    tenants = Tenants(db, {})
    for number in range(497):
        tenants.add(f"t_{number}")
    databases = {
        name: {"roles": [{"name": f"{name}_app"}], "grants": [grant(f"{name}_app", "SELECT", "s")]}
        for name in tenants.names
    }
    for changed in (True, False):
        result = tenants.run(READER, databases, timeout=900)
        assert [part["changed"] for part in result.databases.values()] == [changed] * 500
        assert len(json.dumps(result)) < 600_000 and len(result.summary) < 30


def test_plan_begins_with_everything_that_would_stop_an_apply(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    for name in ("t_a", "t_b"):
        db.connect(dbname=name).execute("ALTER TABLE s.t OWNER TO postgres")
    tenants.execute("t_c", "CREATE ROLE old LOGIN; GRANT USAGE ON SCHEMA s TO old")
    manifest = {"roles": [*READER["roles"], {"name": "boss", "superuser": True}]}
    result = tenants.run(manifest, {"t_*": TENANT, "t_d": {}}, check=True)
    _header, on_roles, failure, missing, stopped, _blank, _heading, guard, danger, *rest = result.summary
    assert on_roles.startswith("An apply would fail: ") and "boss" in on_roles
    assert failure.startswith("An apply would fail: in t_a, t_b") and "s.t" in failure
    assert missing.endswith("t_d") and stopped == STOPPED
    assert guard.startswith("  ! in t_c: guard: ") and "boss" in danger
    assert not [line for line in rest if "would" in line]

    _header, failure, *_rest = tenants.run(manifest, {"t_a": TENANT}, check=True).summary
    assert failure.startswith("An apply would fail: ") and "s.t" in failure


@pytest.mark.parametrize("key", ["t_*", "t_a"])
def test_every_login_and_database_is_accounted_for(tenants: Tenants, key: str) -> None:
    db = tenants.db
    logins = ("outside", "leaver", "v-lease", "v-named", "rdsadmin", "grantee", "pgbouncer")
    tenants.execute("t_a", "; ".join(f'CREATE ROLE "{name}" LOGIN' for name in logins))
    db.sql("CREATE ROLE no_login; CREATE ROLE zero LOGIN SUPERUSER")
    db.sql(f"CREATE DATABASE closed ALLOW_CONNECTIONS false {db.cluster.template}")
    # Another task synchronizes the directory.
    directory = {
        "roles": [{"name": "staff"}],
        "memberships": [{"role": "staff", "members": "ann", "manage_logins": True}],
    }
    assert db.reconcile(directory, **tenants.admin).changed
    manifest = {
        "roles": [*READER["roles"], {"name": "outside", "external": True}],
        "retirements": [{"role": "leaver"}],
        "ignore_roles": ["v-*"],
        "complete": True,
    }
    databases = {key: {"grants": [grant(["grantee", "v-named"], "SELECT", "s", "t")]}}

    for check in (True, False):
        result = tenants.run(manifest, databases, check=check)
        assert result.changed and not result.failed, result
        (roles,) = result.find_findings("roles_undeclared")
        assert roles["roles"] == ["zero", "grantee", "pgbouncer", "rdsadmin"]
        (others,) = result.find_findings("databases_undeclared")
        assert others["objects"] == [db.name, "closed", "postgres", *(["t_b", "t_c"] if key == "t_a" else [])]
        for name, remedy in (("zero", "ignore_roles"), ("closed", "exclude_databases")):
            assert [remedy in line for line in result.summary if name in line] == [True]

    manifest["ignore_roles"] = ["v-*", *roles["roles"]]
    assert tenants.run(manifest, databases, exclude_databases=others["objects"]).findings == []
    assert db.reconcile(READER, check=True, **tenants.admin).findings == []


@pytest.mark.parametrize("attribute", ["SUPERUSER", "CREATEROLE"])
def test_own_password_is_changed_only_if_no_database_has_changes(db: Database, attribute: str) -> None:
    """The databases need new connections after the cluster part, and those would use the previous password."""
    old, new = "earlier-Secret-101", "later-Secret-202"
    db.sql(f"CREATE ROLE chief LOGIN {attribute} PASSWORD '{old}'")
    db.sql(f"GRANT CREATE ON DATABASE {db.name}, postgres TO chief")
    manifest = {"roles": [{"name": "chief", "login": True, attribute.lower(): True}]}
    options: dict[str, Any] = {"login_unix_socket": None, "login_host": "127.0.0.1", "login_user": "chief"}
    options.update(login_password=old, fingerprint_key="a key that is long enough for it", update_password="always")
    db.sql(f"CREATE DATABASE unchanged {db.cluster.template}")
    options["databases"] = {db.name: {"schemas": [{"name": "sales"}]}, "unchanged": {}}

    refused = db.fails(manifest, "self_protection", passwords={"chief": new}, **options)
    assert [problem["role"] for problem in refused.problems] == ["chief"]
    db.fails(manifest, "self_protection", passwords={"chief": make_scram_verifier(new)}, **options)
    # The hint: first with the current password, and then with the new one.
    assert db.reconcile(manifest, passwords={"chief": old}, **options).databases[db.name]["changed"]
    rotated = db.reconcile(manifest, passwords={"chief": new}, **options)
    assert not rotated.failed, rotated
    assert db.logs_in("chief", new)

    # The socket trusts every login.
    options.update(login_unix_socket=db.server.socket_directory, login_host=None)
    options["databases"] = {f"{db.name}*": {"schemas": [{"name": "pages"}]}}
    assert db.reconcile(manifest, passwords={"chief": "third-Secret-303"}, **options).databases[db.name]["changed"]
