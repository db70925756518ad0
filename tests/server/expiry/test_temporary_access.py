# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that access can be granted temporarily, expires, and cannot be prolonged."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml

from tests.support.extension_structures import TIMESCALEDB
from tests.support.harness import UNCONNECTED, Database, Result, paste
from tests.support.output_files import OutputFiles
from tests.support.playbooks import adapt_to_database, play, read_fences
from tests.support.return_values import check_result
from tests.support.state_store import ELIGIBLE, PAST, SOON, AdminLogin, create_shop, has, temporary_access
from tests.support.summaries import list_lines

MANIFEST = """
schemas: [{name: shop}]
roles:
  - {name: shop_editor, temporary_access: {eligible: oncall, max_duration: 8h}}
  - {name: oncall}
  - {name: alice, login: true}
  - {name: bob, login: true}
memberships:
  - {role: oncall, members: [alice]}
grants:
  - {role: shop_editor, privileges: [SELECT, UPDATE], object: {type: table, schema: shop, name: "*"}}
"""


@pytest.fixture
def shop(db: Database) -> Database:
    """A database that holds its own state store, as on a service that offers only one database."""
    db.sql("CREATE SCHEMA shop; CREATE TABLE shop.orders (id int)")
    assert not db.reconcile(MANIFEST, state_db=db.name).failed
    return db


def grant(shop: Database, duration: Any = "2h", manifest: str = MANIFEST, **options: Any) -> Result:
    """Request access as the playbook does, which renews an active membership."""
    request = {"group": "shop_editor", "member": "alice", "reason": "INC-4711", "renew": True, **options}
    return shop.temporary_access(manifest, duration=duration, state_db=shop.name, **request)


def revoke(shop: Database, **options: Any) -> Result:
    request = {"group": "shop_editor", "member": "alice", **options}
    return shop.temporary_access(state="absent", state_db=shop.name, **request)


def reconcile(shop: Database, manifest: str = MANIFEST, **options: Any) -> Result:
    return shop.reconcile(manifest, state_db=shop.name, **options)


def create_admin(shop: Database) -> dict[str, Any]:
    admin = shop.create_admin("shop_editor", "oncall", "alice", "bob")
    shop.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm; GRANT USAGE ON SCHEMA role_reconcile TO adm")
    shop.sql("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA role_reconcile TO adm")
    return admin


def may_update(shop: Database, role: str = "alice") -> bool:
    return bool(shop.value("SELECT has_table_privilege(%s, 'shop.orders', 'UPDATE')", role))


def pass_hours(shop: Database, hours: int) -> None:
    """Move the records into the past."""
    columns = ", ".join(
        f"{name} = {name} - interval '{hours} hours'"
        for name in ("granted_at", "until", "revoked_at", "first_granted_at")
    )
    shop.sql(f"UPDATE role_reconcile.temporary_access SET {columns}")


@pytest.mark.smoke
@pytest.mark.each_version
def test_temporary_access_expires(shop: Database) -> None:
    assert grant(shop, check=True).changed
    assert not may_update(shop)
    result = grant(shop)
    assert not result.failed, result
    assert len(result.sql) == 1
    assert may_update(shop)
    assert [(item["group"], item["member"], item["reason"]) for item in result.temporary_access] == [
        ("shop_editor", "alice", "INC-4711")
    ]
    again = reconcile(shop)
    assert again.sql == []
    assert again.temporary_access == result.temporary_access
    pass_hours(shop, 1)
    assert reconcile(shop).sql == []
    pass_hours(shop, 1)
    assert reconcile(shop, check=True).changed
    expired = reconcile(shop, reconciliation_mode="expired_only")
    assert len(expired.sql) == 1
    assert expired.temporary_access == []
    assert not may_update(shop)
    assert shop.value("SELECT revoked_at IS NOT NULL FROM role_reconcile.temporary_access")
    assert reconcile(shop).sql == []


def test_renewal_counts_from_the_first_grant(shop: Database) -> None:
    first = grant(shop, "2h")
    pass_hours(shop, 1)
    second = grant(shop, "3h")
    assert second.sql == []
    assert second.changed
    assert second.summary[0].endswith(": 1 state change")
    assert second.temporary_access[0]["until"] > first.temporary_access[0]["until"]
    assert reconcile(shop).temporary_access == second.temporary_access
    refused = grant(shop, "8h")
    assert refused.error_code == "manifest_invalid", refused
    assert "Request 419m or less." in refused.text
    pass_hours(shop, 3)
    assert reconcile(shop).temporary_access == []
    assert not may_update(shop)
    # A request half an hour later still counts as the same period of access.
    assert "Request 239m or less." in grant(shop, "4h").text
    assert grant(shop, "3h").changed


def test_renewal_is_described_as_a_renewal(shop: Database) -> None:
    assert "renew" not in "\n".join(grant(shop, "2h").summary)
    assert "membership in shop_editor is renewed until 2" in grant(shop, check=True).summary[2]
    assert "membership in shop_editor is renewed until 2" in grant(shop, "3h").summary[2]


@pytest.mark.parametrize("connected", [False, True])
def test_revocation_reports_terminated_sessions_only_if_there_were_any(shop: Database, connected: bool) -> None:
    grant(shop)
    if connected:
        shop.connect("alice", autocommit=False).execute("SELECT 1")
    assert "will be terminated" in "\n".join(revoke(shop, check=True).summary)
    assert ("were terminated" in "\n".join(revoke(shop).summary)) is connected


def test_access_can_be_revoked_early(shop: Database) -> None:
    assert not revoke(shop).changed
    grant(shop)
    assert revoke(shop, check=True).changed
    assert may_update(shop)
    assert len(revoke(shop).sql) == 1
    assert not may_update(shop)
    again = revoke(shop)
    assert (again.failed, again.changed, again.warnings, again.temporary_access) == (False, False, [], [])


def test_grant_changes_nothing_else(shop: Database) -> None:
    shop.sql("GRANT SELECT ON shop.orders TO bob")
    assert len(grant(shop).sql) == 1
    assert shop.value("SELECT has_table_privilege('bob', 'shop.orders', 'SELECT')")


def test_request_must_be_allowed_by_the_manifest(shop: Database) -> None:
    assert '"bob" is not eligible for temporary access to "shop_editor"' in grant(shop, member="bob").text
    assert 'does not allow temporary access to role "oncall"' in grant(shop, group="oncall").text
    assert "is required" in grant(shop, reason=None).text
    assert '"Alice" cannot approve their own request' in grant(shop, approved_by="Alice").text
    assert '"shop_editor" is limited to 8h' in grant(shop, "9h").text
    assert not may_update(shop)


POLICY = "roles: [{name: shop_editor, external: true, temporary_access: {eligible: %s, max_duration: %s}}]"


@pytest.mark.parametrize(("member", "duration"), [("bob", "8h"), ("alice", "365d")])
def test_wider_policy_takes_effect_only_once_approved(
    shop: Database, login: dict[str, Any], member: str, duration: str
) -> None:
    wider = POLICY % ("[oncall, bob]", duration)
    assert grant(shop, duration, wider, member=member, **login).error_code == "not_approved"
    other = reconcile(shop, POLICY % ("[oncall, bob]", "1h"), check=True, **login).plan_digest
    assert reconcile(shop, wider, approve=other, **login).error_code == "not_approved"
    assert not reconcile(shop, wider, reconciliation_mode="expired_only", **login).changed
    assert grant(shop, duration, wider, member=member, **login).failed

    shop.converge(wider, approve=True, state_db=shop.name, **login)
    assert grant(shop, duration, wider, member=member, **login).changed
    assert may_update(shop, member)


@pytest.mark.parametrize("withdrawn", ["roles: [{name: shop_editor}]", POLICY % ("[]", "8h")])
def test_old_manifest_cannot_use_a_withdrawn_policy(shop: Database, login: dict[str, Any], withdrawn: str) -> None:
    assert shop.converge(withdrawn, state_db=shop.name, **login).changed
    assert grant(shop, **login).error_code == "not_approved"


def test_new_role_with_an_eligible_name_is_not_eligible(shop: Database) -> None:
    shop.sql("DROP ROLE oncall; CREATE ROLE oncall ROLE bob")
    assert grant(shop, member="bob").error_code == "not_approved"


@pytest.mark.parametrize(
    ("first", "later"),
    [
        (MANIFEST, POLICY % ("bob", "1h")),
        ("roles: [{name: shop_editor, external: true}]", MANIFEST),
    ],
    ids=["conflict", "external first"],
)
def test_databases_cannot_disagree_about_a_policy(shop: Database, first: str, later: str) -> None:
    databases = {shop.name: yaml.safe_load(first), "postgres": yaml.safe_load(later)}
    result = shop.reconcile(databases=databases, login_db=None, state_db=shop.name, check=True)
    assert (result.error_code, [problem["role"] for problem in result.problems]) == (
        "manifest_invalid",
        ["shop_editor"],
    )


def test_export_keeps_the_policy(shop: Database) -> None:
    exported = shop.run_export(state_db=shop.name).manifest
    shop.changes_nothing(exported, state_db=shop.name)
    assert grant(shop, manifest=exported).changed


def test_access_is_revoked_when_the_member_is_no_longer_eligible(shop: Database) -> None:
    grant(shop)
    other = MANIFEST.replace("members: [alice]", "members: [bob]")
    assert reconcile(shop, other, approve=True).changed
    assert not may_update(shop)


def test_access_is_revoked_when_the_member_expires(shop: Database) -> None:
    alice_eligible = MANIFEST.replace("eligible: oncall", "eligible: alice")
    reconcile(shop, alice_eligible)
    grant(shop, "1h", alice_eligible)
    assert may_update(shop)
    assert reconcile(shop, alice_eligible.replace("{name: alice,", "{name: alice, until: '2020-01-01',")).changed
    assert not may_update(shop)


def test_access_of_a_removed_directory_user_expires_in_every_mode(shop: Database) -> None:
    roles = "roles: [{name: staff}, {name: shop_editor, temporary_access: {eligible: staff, max_duration: 8h}}]\n"
    template = roles + "memberships: [{role: staff, members: [%s], manage_logins: true}]"
    assert not reconcile(shop, template % "alice, bob, carol", approve=True).failed
    assert grant(shop, "1h", template % "alice, bob, carol").changed
    pass_hours(shop, 2)
    assert len(reconcile(shop, template % "bob, carol", reconciliation_mode="expired_only").sql) == 1


def test_lower_max_duration_applies_to_active_memberships(shop: Database) -> None:
    grant(shop, "4h")
    pass_hours(shop, 2)
    assert reconcile(shop).sql == []
    assert reconcile(shop, MANIFEST.replace("max_duration: 8h", "max_duration: 2h")).changed
    assert not may_update(shop)


def test_record_alone_grants_nothing(shop: Database) -> None:
    grant(shop)
    shop.sql("REVOKE shop_editor FROM alice")
    assert reconcile(shop).sql == []
    assert not may_update(shop)
    assert shop.value("SELECT revoked_at IS NOT NULL FROM role_reconcile.temporary_access")
    # A different membership from the one that was granted.
    shop.sql("GRANT shop_editor TO alice")
    assert reconcile(shop, approve=True).changed
    assert not may_update(shop)


def test_other_roles_cannot_write_records(shop: Database) -> None:
    grant(shop)
    shop.sql("GRANT pg_write_all_data, pg_read_all_data TO alice")
    alice = shop.connect("alice")
    for statement in (
        "UPDATE role_reconcile.temporary_access SET until = 'infinity'",
        "INSERT INTO role_reconcile.temporary_access OVERRIDING SYSTEM VALUE SELECT * FROM role_reconcile.temporary_access",
        "DELETE FROM role_reconcile.temporary_access",
    ):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            alice.execute(statement)
    assert alice.execute("SELECT count(*) FROM role_reconcile.temporary_access").fetchone() == (1,)


@pytest.mark.each_version
def test_objects_created_by_the_member_are_listed(shop: Database) -> None:
    shop.sql(
        "CREATE TABLE shop.before (); ALTER TABLE shop.before OWNER TO alice; GRANT CREATE ON SCHEMA shop TO PUBLIC"
    )
    grant(shop)
    alice = shop.connect("alice")
    alice.execute("CREATE TABLE shop.copy AS SELECT * FROM shop.orders")
    result = revoke(shop)
    (warning,) = [text for text in result.warnings if "keeps objects" in text]
    assert warning.endswith(f'as a member of "shop_editor": table shop.copy in database "{shop.name}"')


@pytest.mark.versions(max=15)
@pytest.mark.parametrize("options", [{"approve": True}, {"plan": {}}], ids=["alone", "beside another failure"])
def test_objects_created_as_the_group_fail_the_run(shop: Database, options: dict[str, Any]) -> None:
    shop.sql("CREATE ROLE team; GRANT team TO shop_editor; GRANT CREATE, USAGE ON SCHEMA shop TO PUBLIC")
    grant(shop)
    alice = shop.connect("alice")
    alice.execute("SET ROLE team")
    alice.execute("CREATE FUNCTION shop.keep() RETURNS void LANGUAGE sql SECURITY DEFINER AS 'DELETE FROM shop.orders'")
    assert any("function shop.keep() in" in text for text in revoke(shop, check=True).warnings)
    pass_hours(shop, 2)
    shop.sql("GRANT SELECT ON shop.orders TO bob")
    result = reconcile(shop, **options)
    assert result.error_code == "partially_applied"
    assert "function shop.keep() in" in result.text
    assert not may_update(shop)
    shop.sql("DROP FUNCTION shop.keep()", "GRANT CREATE ON SCHEMA shop TO shop_editor")
    assert '"shop_editor" has CREATE on schema shop' in grant(shop).text


@pytest.mark.versions(max=15)
@pytest.mark.parametrize("change", [("max_duration: 8h", "max_duration: 1h"), ("members: [alice]", "members: [bob]")])
def test_sessions_are_terminated_if_the_member_can_set_role(shop: Database, change: tuple[str, str]) -> None:
    grant(shop)
    pass_hours(shop, 1)
    alice = shop.connect("alice")
    alice.execute("SET ROLE shop_editor")
    assert reconcile(shop, MANIFEST.replace(*change), approve=True).changed
    with pytest.raises(psycopg.OperationalError):
        alice.execute("UPDATE shop.orders SET id = 1")


@pytest.mark.versions(min=16)
def test_member_cannot_set_role(shop: Database) -> None:
    grant(shop)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        shop.connect("alice").execute("SET ROLE shop_editor")


@pytest.mark.parametrize(
    ("sql", "message"),
    [
        ("ALTER TABLE shop.orders OWNER TO shop_editor", '"shop_editor" owns 1 object'),
        (
            "GRANT SELECT ON shop.orders TO shop_editor WITH GRANT OPTION",
            '"shop_editor" has SELECT with grant option on table shop.orders',
        ),
        ("GRANT TRIGGER ON shop.orders TO shop_editor", '"shop_editor" has TRIGGER on table shop.orders'),
        ("GRANT UPDATE ON role_reconcile.temporary_access TO shop_editor", "role_reconcile.temporary_access"),
        ("GRANT UPDATE (until) ON role_reconcile.temporary_access TO shop_editor", "role_reconcile.temporary_access"),
        ("GRANT TRUNCATE ON pg_shdescription TO shop_editor", "pg_shdescription"),
        ("GRANT oncall TO shop_editor WITH ADMIN OPTION", '"shop_editor" has ADMIN OPTION'),
        ("CREATE ROLE o; ALTER TABLE shop.orders OWNER TO o; GRANT o TO shop_editor", '"o" owns 1 object'),
    ],
)
def test_group_whose_members_could_keep_access_is_refused(shop: Database, sql: str, message: str) -> None:
    shop.sql(*sql.split("; "))
    result = grant(shop)
    assert message in result.text, result
    assert not may_update(shop)


@pytest.mark.each_version
def test_privileges_outside_the_allow_list_are_refused_by_name(shop: Database, login: dict[str, Any]) -> None:
    shop.sql(
        "CREATE TYPE shop.mood AS ENUM (); CREATE FOREIGN DATA WRAPPER w; CREATE SERVER srv FOREIGN DATA WRAPPER w",
        "SELECT lo_create(4711); CREATE ROLE team ROLE shop_editor",
    )
    refused = {
        "REFERENCES ON shop.orders": "REFERENCES on table shop.orders",
        "USAGE ON TYPE shop.mood": "USAGE on type shop.mood",
        "USAGE ON LANGUAGE plpgsql": "USAGE on language plpgsql",
        "USAGE ON FOREIGN DATA WRAPPER w": "USAGE on foreign data wrapper w",
        "USAGE ON FOREIGN SERVER srv": "USAGE on foreign server srv",
        "UPDATE ON LARGE OBJECT 4711": "UPDATE on large object 4711",
        "SET ON PARAMETER log_statement": "SET on parameter log_statement",
        f"TEMPORARY ON DATABASE {shop.name}": f"TEMPORARY on database {shop.name}",
    }
    if shop.version >= 17:
        refused["MAINTAIN ON shop.orders"] = "MAINTAIN on table shop.orders"
    shop.sql(*(f"GRANT {privilege} TO shop_editor" for privilege in refused))
    shop.sql(
        "GRANT REFERENCES (id) ON shop.orders TO team; ALTER DEFAULT PRIVILEGES GRANT REFERENCES ON TABLES TO team"
    )
    own, inherited = sorted(problem["message"] for problem in grant(shop, **login).problems)
    assert [name for name in refused.values() if name not in own] == []
    assert "REFERENCES on future tables, REFERENCES on table shop.orders" in inherited
    assert not may_update(shop)


@pytest.mark.each_version
def test_role_attributes_matter_only_if_the_member_can_set_role(shop: Database) -> None:
    """After SET ROLE, the member could set the password of a login, or create a database or a replication slot."""
    shop.sql("CREATE ROLE app LOGIN CREATEDB REPLICATION ROLE shop_editor")
    result = grant(shop)
    assert may_update(shop) == (shop.version >= 16)
    assert shop.version >= 16 or '"app" has CREATEDB, has REPLICATION, has LOGIN' in result.text, result


def test_plan_cannot_add_lasting_access_during_a_membership(shop: Database) -> None:
    def add_grant(privilege: str, kind: str = "table", extra: str = "") -> str:
        target = f"{{type: {kind}, schema: shop, name: {'mood' if kind == 'type' else 'orders'}}}"
        return f"{MANIFEST}  - {{role: shop_editor, privileges: {privilege}, object: {target}{extra}}}\n"

    shop.sql("CREATE TYPE shop.mood AS ENUM (); CREATE ROLE team")
    plans = {
        "REFERENCES on table shop.orders": add_grant("REFERENCES", extra=", columns: [id]"),
        "SELECT with grant option on table shop.orders": add_grant("SELECT", extra=", with_grant_option: true"),
        "USAGE on type shop.mood": add_grant("USAGE", "type"),
        "TRIGGER on future tables": MANIFEST.replace("[SELECT, UPDATE]", "[SELECT, UPDATE, TRIGGER]"),
        'membership in "team"': MANIFEST.replace("{name: shop_editor,", "{name: shop_editor, member_of: team,"),
        "ownership": MANIFEST.replace("[{name: shop}]", "[{name: shop}, {name: own, owner: shop_editor}]"),
    }
    assert grant(shop).changed
    for words, manifest in plans.items():
        refused = reconcile(shop, manifest)
        assert refused.error_code == "unsafe_plan" and words in refused.msg and "alice" in refused.msg, refused
    assert reconcile(shop, add_grant("DELETE")).changed
    assert revoke(shop).changed
    assert reconcile(shop, add_grant("[DELETE, REFERENCES]")).changed


def test_privilege_in_an_unknown_catalog_is_refused(shop: Database) -> None:
    """The row imitates a kind of object on which a later PostgreSQL can grant privileges."""
    shop.sql("""
        CREATE COLLATION shop.c FROM "C";
        INSERT INTO pg_shdepend SELECT d.oid, c.tableoid, c.oid, 0, 'pg_authid'::regclass, 'shop_editor'::regrole, 'a'
        FROM pg_database AS d, pg_collation AS c WHERE datname = current_database() AND collname = 'c'
    """)
    assert "privileges on collation shop.c" in grant(shop).text


@pytest.mark.each_version
def test_allowed_privileges_end_with_the_membership(shop: Database) -> None:
    shop.sql(
        "CREATE SEQUENCE shop.n; CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'",
        "REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO shop_editor",
        "GRANT INSERT, DELETE, TRUNCATE ON shop.orders TO shop_editor; GRANT ALL ON SEQUENCE shop.n TO shop_editor",
        f"GRANT CONNECT ON DATABASE {shop.name} TO shop_editor; GRANT CREATE ON TABLESPACE pg_default TO shop_editor",
        "GRANT USAGE ON SCHEMA shop TO alice",
    )
    if shop.version >= 16:
        shop.sql(f"GRANT CREATE ON SCHEMA shop TO shop_editor; GRANT CREATE ON DATABASE {shop.name} TO shop_editor")
    statements = [
        "INSERT INTO shop.orders VALUES (1)",
        "DELETE FROM shop.orders",
        "TRUNCATE shop.orders",
        "SELECT nextval('shop.n')",
        "SELECT setval('shop.n', 7)",
        "SELECT last_value FROM shop.n",
        "SELECT shop.f()",
    ]
    assert grant(shop).changed
    alice = shop.connect("alice")
    for statement in statements:
        alice.execute(statement, prepare=True)
    assert revoke(shop).changed
    if shop.version < 16:
        alice = shop.connect("alice")
    for statement in statements:
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            alice.execute(statement, prepare=True)


def test_assertions_apply_to_temporary_access(shop: Database) -> None:
    with_assertion = MANIFEST + "assertions: [{only: [], may: write, object: {schema: shop}}]"
    result = grant(shop, "1h", with_assertion)
    assert result.failed
    assert "alice" in result.text
    assert not may_update(shop)


def test_runs_in_other_databases_keep_temporary_access(shop: Database) -> None:
    """Memberships are cluster-wide."""
    grant(shop)
    shop.sql(f"CREATE DATABASE {shop.name}_crm")
    manifest = "roles: [{name: shop_editor, temporary_access: {eligible: oncall, max_duration: 8h}}]"
    assert reconcile(shop, manifest, login_db=f"{shop.name}_crm").sql == []
    # Without its record, the membership would simply be undeclared.
    assert "has its state store in" in shop.reconcile(manifest, login_db=f"{shop.name}_crm", check=True).msg


def test_admin_without_superuser_grants_and_revokes(shop: Database) -> None:
    admin = create_admin(shop)
    assert grant(shop, **admin).changed, grant(shop, **admin)
    assert may_update(shop)
    assert reconcile(shop, check=True).temporary_access
    assert revoke(shop, **admin).changed
    assert not may_update(shop)


def test_access_info_and_review_show_temporary_access(shop: Database, tmp_path: Path) -> None:
    grant(shop, approved_by="carol", reason="=INC-4711")
    reconcile(shop, output_dir=str(tmp_path))
    result = shop.access_info(MANIFEST, roles="alice", state_db=shop.name)
    assert [item["approved_by"] for item in result.temporary_access] == ["carol"]
    (line,) = {
        (item["status"], item["entry"])
        for item in result.privileges
        if item["object"]["type"] == "role" and item["object"]["name"] == "shop_editor"
    }
    assert line[0] == "temporary"
    review = OutputFiles(tmp_path, shop.name).get("-review.csv").read_text(encoding="utf-8")
    assert "temporary until " in review and ",'=INC-4711," in review
    revoke(shop)
    reconcile(shop, output_dir=str(tmp_path))
    history = OutputFiles(tmp_path, shop.name).get("-temporary-access.csv").read_text(encoding="utf-8-sig").splitlines()
    assert history[1].startswith("shop_editor,alice,")
    assert history[1].endswith(",'=INC-4711,,carol")


def test_expired_access_of_others_does_not_delay_a_grant(shop: Database) -> None:
    manifest = MANIFEST.replace("members: [alice]", "members: [alice, bob]")
    reconcile(shop, manifest)
    for member in ("bob", "alice"):
        result = grant(shop, "1h", manifest, member=member)
        assert len(result.sql) == 1, result
        pass_hours(shop, 2)
        session = shop.connect(member)
    session.execute("SELECT 1")


def test_expired_entry_does_not_revoke_temporary_access(shop: Database) -> None:
    old = MANIFEST.replace("grants:", "  - {role: shop_editor, members: [{name: alice, until: '2020-01-01'}]}\ngrants:")
    grant(shop)
    assert reconcile(shop, old).sql == reconcile(shop, old).sql == []
    assert may_update(shop)


def test_run_with_several_databases_lists_retained_objects(shop: Database) -> None:
    shop.sql("GRANT CREATE ON SCHEMA shop TO PUBLIC")
    grant(shop)
    shop.connect("alice").execute("CREATE TABLE shop.copy ()")
    pass_hours(shop, 2)
    result = reconcile(shop, databases={shop.name: {}}, login_db=None)
    assert any("table shop.copy" in text for text in result.warnings), result


def test_grant_and_revocation_ignore_expired_entries(shop: Database) -> None:
    """Each of the two tasks changes one membership, even if other access has expired."""
    line = "  - {role: bob, privileges: SELECT, object: {type: table, schema: shop, name: orders}, until: '2090-01-01'}"
    assert not reconcile(shop, MANIFEST + line).failed
    shop.sql("UPDATE role_reconcile.entry_expiry SET until = now()")
    assert len(grant(shop).sql) == 1
    assert len(revoke(shop).sql) == 1
    result = reconcile(shop, approve=True)
    assert (result.failed, len(result.sql)) == (False, 2)
    assert not shop.value("SELECT has_table_privilege('bob', 'shop.orders', 'SELECT')")


def test_grant_options_in_other_databases_count(shop: Database) -> None:
    other = f"{shop.name}_crm"
    shop.sql(f"CREATE DATABASE {other}")
    with shop.connect(dbname=other) as connection:
        connection.execute("CREATE TABLE customers (); GRANT SELECT ON customers TO shop_editor WITH GRANT OPTION")
    assert f'SELECT with grant option on table public.customers in database "{other}"' in grant(shop).text
    shop.connect(dbname=other).execute("REVOKE GRANT OPTION FOR SELECT ON customers FROM shop_editor")
    planned = grant(shop, check=True)
    assert any(text.endswith(f"also has privileges in other databases: {other}") for text in planned.warnings)
    assert any(
        line.startswith("~ the run will set an expiry on temporary membership in shop_editor for alice at")
        for line in list_lines(planned)
    )


@pytest.mark.slow
@pytest.mark.each_version
def test_request_is_assessed_in_each_database_of_a_cluster(shop: Database, login: dict[str, Any]) -> None:
    for name in ("crm", "unmanaged", "locked"):
        shop.sql(f"CREATE DATABASE {name} {shop.cluster.template}")
    for name in ("crm", "unmanaged"):
        shop.connect(dbname=name).execute("CREATE TABLE cards (); GRANT SELECT ON cards TO shop_editor")
    shop.sql("REVOKE CONNECT ON DATABASE locked FROM PUBLIC")

    def request(crm: dict[str, Any], **options: Any) -> Result:
        databases = {shop.name: yaml.safe_load(MANIFEST), "crm": crm, "locked": {}}
        return grant(shop, manifest="{}", databases=databases, login_db=None, **login, **options)

    refused = request({"assertions": [{"role": "alice", "may_not": "read"}]})
    assert refused.error_code == "assertion_failed" and '"crm"' in refused.text and not may_update(shop), refused
    for check in (True, False):
        result = request({}, check=check)
        assert len(result.sql) == 1 and may_update(shop) is not check, result
        gained = {
            (name, target)
            for name, part in result.databases.items()
            for change in part["access_changes"]
            for target in change["objects"]
        }
        assert gained == {(shop.name, "shop"), (shop.name, "shop.orders"), ("crm", "public.cards")}
        assert all(target in "\n".join(result.summary) for _name, target in gained)
        assert [each["objects"] for each in result.findings if each["severity"] == "warning"] == [["unmanaged"]]
    check_result("pg_temporary_access", result)
    assert revoke(shop, databases="missing", login_db=None, **login).changed and not may_update(shop)


@pytest.mark.each_version
@pytest.mark.parametrize(
    ("change", "assertion"),
    [
        pytest.param(
            "GRANT pg_read_all_data TO parent",
            {"role": "alice", "may_not": "read", "object": {"schema": "private"}},
            id="predefined role",
        ),
        # On later versions, a temporary member cannot SET ROLE.
        pytest.param(
            "ALTER ROLE parent BYPASSRLS",
            {"tables_have": "row_security"},
            id="BYPASSRLS",
            marks=pytest.mark.versions(max=15),
        ),
    ],
)
def test_request_is_assessed_where_the_group_has_no_grants(
    shop: Database, login: dict[str, Any], change: str, assertion: dict[str, Any]
) -> None:
    shop.sql(f"CREATE DATABASE crm {shop.cluster.template}", "CREATE ROLE parent ROLE shop_editor", change)
    shop.connect(dbname="crm").execute(
        "CREATE TABLE notes (); GRANT SELECT ON notes TO PUBLIC; CREATE SCHEMA private; CREATE TABLE private.cards ();"
        "ALTER TABLE notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"
    )
    databases = {shop.name: yaml.safe_load(MANIFEST), "crm": {"assertions": [assertion]}}
    refused = grant(shop, manifest="{}", databases=databases, login_db=None, **login)
    assert refused.error_code == "assertion_failed" and '"crm"' in refused.text and not may_update(shop), refused


def test_request_evaluates_row_security_like_a_run(shop: Database) -> None:
    """Neither covers the tables in the schema of an extension."""
    shop.sql(TIMESCALEDB)
    manifest = MANIFEST + "assertions: [{tables_have: row_security}]"
    (warning,) = reconcile(shop, manifest).warnings
    assert grant(shop, manifest=manifest).warnings == [warning]


def test_overdue_membership_counts_toward_max_duration(shop: Database) -> None:
    grant(shop, "8h")
    pass_hours(shop, 9)
    assert "Request it again one hour after it has been revoked." in grant(shop, "1h").text


def test_locking_the_store_does_not_prolong_access(shop: Database) -> None:
    grant(shop)
    pass_hours(shop, 3)
    shop.sql("GRANT pg_write_all_data TO alice")
    holding, waiting = (shop.connect("alice", autocommit=False) for _number in range(2))
    holding.execute("LOCK TABLE role_reconcile.temporary_access IN ROW EXCLUSIVE MODE")
    with ThreadPoolExecutor() as pool:
        lock = pool.submit(waiting.execute, "LOCK TABLE role_reconcile.temporary_access IN ACCESS EXCLUSIVE MODE")
        while not shop.query(
            "SELECT FROM pg_locks WHERE relation = 'role_reconcile.temporary_access'::regclass AND NOT granted"
        ):
            time.sleep(0.01)
        assert reconcile(shop).changed
        assert isinstance(lock.exception(), psycopg.OperationalError)
    assert not shop.value("SELECT pg_has_role('alice', 'shop_editor', 'MEMBER')")


def test_blocker_that_cannot_be_terminated_is_reported(shop: Database) -> None:
    admin = create_admin(shop)
    grant(shop, **admin)
    shop.sql("GRANT pg_write_all_data TO alice; REVOKE pg_signal_backend FROM adm")
    alice = shop.connect("alice", autocommit=False)
    alice.execute("LOCK TABLE role_reconcile.temporary_access IN ACCESS EXCLUSIVE MODE")
    result = revoke(shop, **admin)
    assert result.error_code == "lock_timeout"
    assert f"session {alice.info.backend_pid} of alice" in result.text
    assert any("needs pg_signal_backend" in text for text in result.warnings)


def test_shortened_expiry_is_recorded(shop: Database) -> None:
    grant(shop, "6h")
    pass_hours(shop, 1)
    assert reconcile(shop, MANIFEST.replace("max_duration: 8h", "max_duration: 2h")).sql == []
    pass_hours(shop, 1)
    assert shop.reconcile({}, reconciliation_mode="expired_only", state_db=shop.name).changed


@pytest.mark.versions(min=16)
def test_membership_of_another_grantor_is_named(shop: Database) -> None:
    grant(shop)
    shop.sql("GRANT shop_editor TO bob WITH ADMIN OPTION; GRANT shop_editor TO alice GRANTED BY bob")
    result = revoke(shop)
    assert any(
        '"alice" is still a member of "shop_editor" through a grant by "bob"' in text for text in result.warnings
    )


@pytest.mark.versions(min=16)
def test_failed_revocation_does_not_prevent_the_others(shop: Database) -> None:
    shop.sql("GRANT oncall TO bob")
    admin = create_admin(shop)
    manifest = MANIFEST.replace("members: [alice]", "members: [alice, bob]")
    for login, member in (("adm", "alice"), ("postgres", "bob")):
        assert not grant(shop, "1h", manifest, member=member, login_user=login).failed
    pass_hours(shop, 2)
    result = shop.reconcile({}, reconciliation_mode="expired_only", state_db=shop.name, **admin)
    assert result.failed
    assert 'membership of "bob" in "shop_editor"' in result.text
    assert (may_update(shop, "alice"), may_update(shop, "bob")) == (False, True)


def test_concurrent_grants(shop: Database) -> None:
    shop.sql("GRANT oncall TO bob")
    common = {"group": "shop_editor", "reason": "INC-4711", "renew": True, "state_db": shop.name}
    arguments = [
        shop.build_task_arguments("pg_temporary_access", MANIFEST, member=member, duration=duration, **common)
        for member, duration in (("alice", "1h"), ("alice", "2h"), ("bob", "1h"))
    ]
    results = [result for result, _seconds in shop.runner.run_together(arguments, module="pg_temporary_access")]
    assert not any(result.failed for result in results), results
    assert shop.value("SELECT count(*) FROM role_reconcile.temporary_access") == 3


@pytest.mark.parametrize(
    "other",
    ["roles: [{name: alice, login: true, member_of: oncall}]", "memberships: [{role: shop_editor, exclusive: true}]"],
)
def test_manifest_without_the_group_keeps_temporary_access(shop: Database, other: str) -> None:
    grant(shop)
    kept = reconcile(shop, other)
    assert (kept.sql, len(kept.temporary_access)) == ([], 1)
    # Users who never grant temporary access do not need the store.
    blind = shop.reconcile(other, state_db="missing", check=True)
    assert blind.changed
    assert any("could not connect to the state store" in text for text in blind.warnings)
    pass_hours(shop, 2)
    shop.connect("alice")
    assert reconcile(shop, other, check=True).sql == reconcile(shop, other).sql
    assert not may_update(shop)
    assert shop.value("SELECT revoked_at IS NOT NULL FROM role_reconcile.temporary_access")


def test_access_is_revoked_when_another_manifest_disables_the_login(shop: Database) -> None:
    grant(shop)
    assert not reconcile(shop, "roles: [{name: alice, login: false, member_of: []}]").failed
    assert not may_update(shop)


def test_expiry_does_not_make_the_plan_for_several_databases_stale(shop: Database) -> None:
    grant(shop)
    pass_hours(shop, 2)
    shop.sql("CREATE ROLE reader; GRANT USAGE ON SCHEMA shop TO reader; GRANT SELECT ON shop.orders TO reader")
    databases = {shop.name: {"roles": [{"name": "alice", "login": True, "member_of": "reader"}]}}
    options: dict[str, Any] = {"databases": databases, "login_db": None, "state_db": shop.name}
    digest = shop.reconcile(check=True, plan={}, **options).databases[shop.name]["plan_digest"]
    assert not shop.reconcile(plan={shop.name: {"digest": digest}}, **options).failed
    assert not may_update(shop)


def test_summary_reports_the_revocation(shop: Database) -> None:
    grant(shop)
    pass_hours(shop, 2)
    assert "- the temporary membership of alice in shop_editor was revoked" in list_lines(reconcile(shop))


def test_another_database_does_not_bypass_assertions(shop: Database) -> None:
    with_assertion = MANIFEST + "assertions: [{only: [], may: write, object: {schema: shop}}]"
    assert "none of the manifest's schemas" in grant(shop, "1h", with_assertion, login_db="postgres").text
    assert not may_update(shop)


@pytest.mark.each_version
def test_revocation_terminates_open_transactions(shop: Database) -> None:
    """A prepared statement that already holds its locks does not notice a REVOKE."""
    grant(shop)
    busy, idle = shop.connect("alice", autocommit=False), shop.connect("alice")
    busy.execute("PREPARE keep AS UPDATE shop.orders SET id = 1; EXECUTE keep")
    assert not revoke(shop).failed
    with pytest.raises(psycopg.OperationalError):
        busy.execute("EXECUTE keep")
    if shop.version >= 16:
        idle.execute("SELECT 1")


@pytest.mark.parametrize("role", ["pg_signal_backend", "pg_read_all_stats"])
def test_check_mode_names_the_missing_privileges(shop: Database, role: str) -> None:
    admin = create_admin(shop)
    shop.sql(f"REVOKE {role} FROM adm")
    paste(shop, grant(shop, check=True, **admin))
    assert grant(shop, **admin).changed


def test_login_without_privileges_cannot_prevent_a_grant(shop: Database) -> None:
    shop.sql("REVOKE CREATE ON SCHEMA public FROM PUBLIC")
    bob = shop.connect("bob")
    bob.execute("SELECT lo_create(4711); GRANT SELECT ON LARGE OBJECT 4711 TO shop_editor WITH GRANT OPTION")
    bob.execute("ALTER DEFAULT PRIVILEGES GRANT TRIGGER ON TABLES TO shop_editor; CREATE TEMPORARY TABLE t ()")
    assert grant(shop).changed
    shop.sql("GRANT CREATE ON SCHEMA shop TO bob")
    assert "SELECT with grant option on large object 4711" in grant(shop).text


def test_manually_altered_membership_still_expires(shop: Database) -> None:
    grant(shop)
    shop.sql("GRANT shop_editor TO alice WITH ADMIN OPTION")
    pass_hours(shop, 2)
    result = shop.reconcile({}, reconciliation_mode="expired_only", state_db=shop.name)
    assert len(result.sql) == 1
    assert not may_update(shop)


def test_loss_of_eligibility_lists_retained_objects(shop: Database) -> None:
    shop.sql("CREATE SCHEMA home AUTHORIZATION alice")
    grant(shop)
    shop.connect("alice").execute("CREATE TABLE home.copy ()")
    result = reconcile(shop, MANIFEST.replace("members: [alice]", "members: [bob]"), approve=True)
    assert any("table home.copy" in text for text in result.warnings)


@pytest.mark.slow
@pytest.mark.each_version
def test_only_harmless_reserved_roles_can_be_granted(shop: Database, login: dict[str, Any]) -> None:
    shop.sql("CREATE ROLE rds_superuser; CREATE ROLE team ROLE shop_editor")
    rows = shop.query("SELECT rolname FROM pg_roles WHERE rolname ~ '^(pg|rds)_' AND rolname <> 'pg_database_owner'")
    reserved = {name for (name,) in rows}
    allowed = set()
    for name in reserved:
        shop.sql(f"GRANT {name} TO team")
        result = grant(shop, check=True, **login)
        if result.failed:
            assert f'"{name}"' in result.text
        else:
            allowed.add(name)
        shop.sql(f"REVOKE {name} FROM team")
    readers = {"pg_monitor", "pg_read_all_data", "pg_read_all_settings", "pg_read_all_stats", "pg_stat_scan_tables"}
    assert allowed == reserved & {*readers, "pg_checkpoint", "pg_signal_autovacuum_worker"}


def test_errors_name_the_database_in_which_the_store_was_sought(shop: Database) -> None:
    request = {"group": "shop_editor", "member": "alice", "state_db": "postgres"}
    refused = shop.temporary_access(MANIFEST, duration="1h", reason="INC-1", **request)
    assert refused.findings[0]["path"] == "state_db" and '"postgres"' in refused.text, refused
    assert f'"{shop.name}"' in grant(shop, "9h", MANIFEST.replace("8h", "9h")).text
    assert grant(shop).changed
    missed = shop.temporary_access(state="absent", **request)
    assert missed.error_code == "state_store_unusable" and '"postgres"' in missed.msg


def test_documented_commands_grant_and_revoke(shop: Database, tmp_path: Path) -> None:
    (tmp_path / f"{shop.name}.yml").write_text(MANIFEST, encoding="utf-8")
    command = next(
        fence.text
        for fence in read_fences("how-to/temporary-access.md")
        if "reconcile.grant_temporary_access " in fence.text
    )
    words = (
        adapt_to_database(shop, command)
        .replace("\\", "")
        .replace("access/databases/shop", str(tmp_path / shop.name))
        .split()[2:]
    )
    for playbook, granted in ((words[0], True), ("pg_access.reconcile.revoke_temporary_access", False)):
        played = play(shop, tmp_path, playbook, *words[1:], "-e", f"state_db={shop.name}")
        assert played.status == 0, played.output
        assert may_update(shop) is granted


@pytest.fixture(params=[pytest.param("superuser", marks=pytest.mark.slow(ci=False)), "createrole"])
def login(shop: Database, request: pytest.FixtureRequest) -> dict[str, Any]:
    """The connection options of a superuser, or of an admin login that is not one."""
    if request.param == "superuser":
        return {}
    return create_admin(shop)


def test_active_membership_keeps_its_expiry_unless_renewed(shop: Database, login: dict[str, Any]) -> None:
    before = shop.snapshot()
    predicted = grant(shop, "8h", renew=None, check=True, **login)
    assert shop.snapshot() == before
    first = grant(shop, "8h", renew=None, **login)
    assert (first.changed, first.sql) == (True, predicted.sql)
    check_result("pg_temporary_access", first)
    assert "Plan digest" not in "".join(first.summary)

    granted = shop.snapshot()
    for check in (True, False):
        again = grant(shop, "8h", renew=None, reason="INC-4712", check=check, **login)
        assert (again.failed, again.changed, again.sql) == (False, False, []), again
        assert again.temporary_access == first.temporary_access
        assert "alice has temporary membership in shop_editor until" in again.summary[-1]
    assert shop.snapshot() == granted

    renewed = grant(shop, "30m", **login)
    assert (renewed.changed, renewed.sql) == (True, [])
    assert renewed.temporary_access[0]["until"] < first.temporary_access[0]["until"]
    assert reconcile(shop, check=True).temporary_access == renewed.temporary_access


def test_expired_membership_is_renewed_within_its_series(shop: Database) -> None:
    grant(shop, "1h")
    pass_hours(shop, 2)
    assert "is limited to 8h" in grant(shop, "7h", renew=False).text
    assert grant(shop, "1h", renew=False).changed
    assert not reconcile(shop).changed
    assert may_update(shop)


def test_permanent_membership_is_neither_revoked_nor_made_temporary(shop: Database, login: dict[str, Any]) -> None:
    shop.connect(login.get("login_user", "postgres")).execute("GRANT shop_editor TO alice")
    result = revoke(shop, **login)
    assert (result.failed, result.changed) == (True, False) and "is not recorded as temporary" in result.msg
    assert "already a permanent member" in grant(shop, renew=False, **login).text
    assert may_update(shop)


def test_membership_that_the_manifest_has_made_permanent_is_not_revoked(shop: Database) -> None:
    grant(shop)
    assert reconcile(shop, MANIFEST.replace("grants:", "  - {role: shop_editor, members: [alice]}\ngrants:")).changed
    assert not revoke(shop).changed
    assert may_update(shop)


def test_revocation_for_an_unknown_role_fails(shop: Database) -> None:
    assert revoke(shop, member="alcie").error_code == "object_missing"


def test_invalid_manifest_does_not_prevent_a_revocation(shop: Database) -> None:
    grant(shop)
    assert revoke(shop, manifest={"roles": "wrong"}).changed
    assert not may_update(shop)


def test_duration_sets_the_expiry(shop: Database) -> None:
    manifest = MANIFEST.replace("max_duration: 8h", "max_duration: 8d")
    reconcile(shop, manifest)
    latest = "SELECT until - now() FROM role_reconcile.temporary_access WHERE revoked_at IS NULL"
    for text, duration in (("30m", timedelta(minutes=30)), ("2h", timedelta(hours=2)), ("7d", timedelta(days=7))):
        assert grant(shop, text, manifest).changed
        assert duration - timedelta(minutes=1) < shop.value(latest) <= duration


@UNCONNECTED
@pytest.mark.parametrize(
    ("options", "path", "words"),
    [
        ({"duration": 2}, "duration", "with a unit"),
        ({"duration": "1h30m"}, "duration", "with a unit"),
        ({"duration": "0m"}, "duration", "between 1m and 365d"),
        ({"duration": None}, "duration", "is required"),
        ({"reason": " "}, "reason", "is required"),
        ({"manifest": None}, "manifest", "is required"),
        ({"member": None}, "member", "is required"),
        ({"state": "revoked"}, "state", "present, absent"),
    ],
)
def test_invalid_request_fails_before_connecting(db: Database, options: dict[str, Any], path: str, words: str) -> None:
    (problem,) = grant(db, login_unix_socket="/nonexistent", **options).problems
    assert problem["path"] == path
    assert words in problem["message"]


@pytest.mark.versions(min=16)
def test_revocation_fails_if_another_grantor_keeps_the_member(shop: Database) -> None:
    admin = create_admin(shop)
    assert grant(shop, **admin).changed
    shop.sql("GRANT shop_editor TO alice")
    result = revoke(shop, **admin)
    assert result.failed and result.changed and may_update(shop)


@pytest.mark.parametrize("scope", ["login_db", "databases"])
@pytest.mark.parametrize("until", [PAST, SOON])
def test_exemption_from_an_assertion_ends_for_requests_too(
    db: Database, admin_login: AdminLogin, until: str, scope: str
) -> None:
    admin = create_shop(db, admin_login)
    assert db.reconcile(ELIGIBLE, **admin).changed
    only = ["owner", *admin.values(), {"name": "ann", "until": until}]
    own = {"assertions": [{"only": only, "may": "write", "object": {"schema": "s"}}]}
    request = {**temporary_access(1), "manifest": {**ELIGIBLE, **own}}
    if scope == "databases":
        request |= {"manifest": ELIGIBLE, "databases": {db.name: own, "postgres": {}}, "login_db": "postgres"}
    result = db.reconcile(request, **admin)
    assert result.get("error_code") == ("assertion_failed" if until == PAST else None), result
    assert has(db, "membership") == (until == SOON)
