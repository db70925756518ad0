# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Guards stop an apply that revokes access a login may need. Check mode reports the same findings with the plan."""

from __future__ import annotations

from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.hba_rules import read_hba_rules

from tests.support.harness import Database, Result
from tests.support.summaries import list_lines

READ = "{role: app, privileges: [SELECT], object: {type: table, schema: s, name: t}}"
MANIFEST = f"""
roles: [{{name: app, login: true}}]
schemas: [{{name: s}}]
grants: [{READ}]
"""


@pytest.fixture
def shop(db: Database) -> Database:
    """Create a table on which the login old has SELECT."""
    db.sql("CREATE ROLE old LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql("GRANT USAGE ON SCHEMA s TO old; GRANT SELECT ON s.t TO old")
    return db


def check_guard(db: Database, manifest: Any, *words: str) -> Result:
    """Check that the apply fails, that check mode predicts the failure, and that an approved plan is applied."""
    before = db.snapshot()
    check = db.reconcile(manifest, check=True)
    assert not check.failed, check
    assert check.changed
    result = db.fails(manifest, "unsafe_plan", *words, check_too=False)
    assert result.planned_sql == check.sql
    assert check.stopped_by_guard and check.find_findings("apply_would_stop")
    predicted = " ".join(f"{item['message']} {item['hint']}" for item in check.find_findings("unsafe_plan"))
    for word in words:
        assert word in predicted, f"{word} is not in {predicted}"
    assert db.snapshot() == before
    applied = db.reconcile(manifest, approve=check.plan_digest)
    assert not applied.failed, applied
    assert applied.plan_digest == check.plan_digest
    db.changes_nothing(manifest)
    return applied


@pytest.mark.smoke
def test_undeclared_login_loses_access_only_if_approved(shop: Database) -> None:
    kept = shop.converge(MANIFEST, ignore_roles="*")
    assert shop.value("SELECT has_table_privilege('old', 's.t', 'SELECT')")
    assert kept.access_changes[0]["text"] == "login app was created"
    check_guard(shop, MANIFEST, "old (undeclared) will lose SELECT on s.t")


def test_approved_plan_revokes_from_connected_logins(shop: Database) -> None:
    shop.connect(user="old")
    assert shop.converge(MANIFEST, approve=True).changed
    assert not shop.value("SELECT has_table_privilege('old', 's.t', 'SELECT')")


@pytest.mark.smoke
def test_approval_covers_only_the_losses_that_were_shown(shop: Database) -> None:
    shop.sql("CREATE ROLE readers; GRANT readers TO old; REVOKE ALL ON s.t FROM old; GRANT SELECT ON s.t TO readers")
    check = shop.reconcile(MANIFEST, check=True)
    shop.sql("CREATE ROLE later LOGIN IN ROLE readers; GRANT USAGE ON SCHEMA s TO later")
    again = shop.reconcile(MANIFEST, check=True)
    # The role "later" loses USAGE directly, so the statements differ as well.
    assert again.plan_digest != check.plan_digest
    shop.sql("REVOKE USAGE ON SCHEMA s FROM later; GRANT USAGE ON SCHEMA s TO readers")
    before = shop.reconcile(MANIFEST, check=True)
    shop.sql("CREATE ROLE last LOGIN IN ROLE readers")
    after = shop.reconcile(MANIFEST, check=True)
    assert after.sql == before.sql and after.plan_digest != before.plan_digest
    shop.fails(MANIFEST, "not_approved", approve=before.plan_digest, check_too=False)


@pytest.mark.smoke
def test_revoking_connect_from_public_is_guarded(db: Database) -> None:
    """A connected exporter and a login that keeps its privileges would be unable to reconnect."""
    db.sql(
        "CREATE ROLE exporter LOGIN IN ROLE pg_monitor; CREATE ROLE etl LOGIN; CREATE ROLE idle LOGIN; CREATE SCHEMA s"
    )
    manifest = """
        roles: [{name: app, login: true}, {name: etl, login: true}]
        schemas: [{name: s}]
        grants:
          - {role: etl, privileges: [USAGE], object: {type: schema, name: s}}
          - {role: app, privileges: [CONNECT], object: {type: database}}
          - {role: public, privileges: [CONNECT, TEMPORARY], object: {type: database}, state: absent}
    """
    db.connect(user="exporter")
    result = check_guard(
        db,
        manifest,
        f"exporter (undeclared, connected) will lose CONNECT, TEMPORARY on database {db.name}",
        f"etl will lose CONNECT, TEMPORARY on database {db.name}, while other privileges remain",
    )
    undeclared, _public, declared, *_gains = result.access_changes
    assert (
        undeclared["text"]
        == f"exporter (undeclared, connected), idle (undeclared) lost CONNECT, TEMPORARY on database {db.name}"
    )
    assert undeclared["undeclared"] == ["exporter", "idle"]
    assert declared["text"] == f"etl lost CONNECT, TEMPORARY on database {db.name}"


def test_pooler_keeps_its_function(db: Database) -> None:
    """An operator's pooler looks up passwords with a function that no manifest mentions."""
    db.sql(
        "CREATE ROLE pooler LOGIN; CREATE TABLE public.t (a int)",
        "CREATE FUNCTION public.find_user(name text) RETURNS text LANGUAGE sql SECURITY DEFINER"
        " AS 'SELECT passwd FROM pg_catalog.pg_shadow WHERE usename = $1'",
        "REVOKE ALL ON FUNCTION public.find_user(text) FROM public; GRANT EXECUTE ON FUNCTION public.find_user(text) TO pooler",
    )
    manifest = """
        roles: [{name: reports, login: true}]
        schemas: [{name: public}]
        grants: [{role: reports, privileges: SELECT, object: {type: table, schema: public, name: t}}]
    """
    check_guard(db, manifest, "pooler (undeclared) will lose EXECUTE on public.find_user(text)")


def test_grants_for_pgaudit_are_kept(shop: Database) -> None:
    """The privileges of the role in pgaudit.role determine what is logged."""
    shop.sql("CREATE ROLE auditor; GRANT DELETE ON s.t TO auditor; GRANT USAGE ON SCHEMA s TO auditor")
    shop.sql(f"ALTER DATABASE {shop.name} SET pgaudit.role = 'auditor'")
    result = shop.converge(MANIFEST, approve=True)
    assert len(result.find_skipped(reason="audit_role")) == 2
    assert "auditor=d/postgres" in (shop.acl("s.t") or ())
    declared = MANIFEST.replace("roles: [", "roles: [{name: auditor}, ")
    shop.changes_nothing(declared)
    assert "auditor" not in str(shop.reconcile(declared, check=True).access_changes)


@pytest.mark.versions(max=15)
def test_membership_that_changes_the_authentication_method_is_guarded(db: Database) -> None:
    """Amazon RDS accepts only token authentication from direct and indirect members of rds_iam."""
    db.sql("CREATE ROLE rds_iam; CREATE ROLE ann LOGIN; CREATE ROLE master LOGIN CREATEROLE; CREATE ROLE staff")

    def declare(*members: str) -> str:
        return f"""
            roles: [{{name: rds_iam, external: true}}, {{name: staff, external: true}}]
            memberships:
              - {{role: rds_iam, members: staff}}
              - {{role: staff, members: [{", ".join(members)}]}}
        """

    db.fails(declare("ann", "master"), "self_protection", "master", "rds_iam", login_user="master")
    result = db.reconcile(declare("ann"), check=True, login_user="master")
    text = "ann will become subject to the pg_hba.conf rules for members of rds_iam"
    assert f"- {text}" in list_lines(result)
    assert result.stopped_by_guard


def test_pg_hba_conf_is_read(db: Database) -> None:
    with db.connection.transaction():
        rules = read_hba_rules(db.connection)
    assert [(rule.client[0], rule.method) for rule in rules][:2] == [("local", ("trust",)), ("host", ("md5",))]
    assert rules[0].databases == rules[0].users == {"all"}


def test_hidden_admin_option_is_removed(db: Database) -> None:
    """ADMIN OPTION alone would let joe add himself to a group that is declared to have no members."""
    db.sql("CREATE ROLE team; CREATE ROLE joe LOGIN")
    db.sql(f"GRANT team TO joe WITH {'ADMIN TRUE, INHERIT FALSE, SET FALSE' if db.version >= 16 else 'ADMIN OPTION'}")
    manifest = "roles: [{name: team}, {name: joe, login: true}]\nmemberships: [{role: team, members: []}]"
    result = db.converge(manifest)
    assert "joe lost ADMIN OPTION on team" in [line["text"] for line in result.access_changes]
    assert db.members("team") == set()


@pytest.mark.smoke
def test_view_breaks_when_its_owner_loses_access(shop: Database) -> None:
    shop.sql("CREATE ROLE rep; GRANT USAGE ON SCHEMA s TO rep; GRANT SELECT ON s.t TO rep")
    shop.sql("CREATE SCHEMA r; CREATE VIEW r.v AS SELECT a FROM s.t; ALTER VIEW r.v OWNER TO rep")
    shop.sql("GRANT USAGE ON SCHEMA r TO old; GRANT SELECT ON r.v TO old")
    shop.sql("REVOKE ALL ON s.t FROM old; REVOKE ALL ON SCHEMA s FROM old")
    check_guard(shop, MANIFEST, "SELECT on view r.v will fail for old")
    assert shop.value("SELECT has_table_privilege('old', 'r.v', 'SELECT')")


def test_additive_mode_needs_no_approval(shop: Database) -> None:
    shop.connect(user="old")
    shop.converge(MANIFEST, reconciliation_mode="additive")


def test_omitting_login_for_a_connected_role_is_guarded(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    other = db.connect(user="r")
    check_guard_text = "will lose LOGIN"
    assert any(check_guard_text in text for text in db.reconcile("roles: [{name: r}]", check=True).warnings)
    db.fails("roles: [{name: r}]", "unsafe_plan", check_guard_text, check_too=False)
    assert db.attribute("r", "rolcanlogin") is True
    db.converge("roles: [{name: r, login: false}]")
    assert db.attribute("r", "rolcanlogin") is False
    assert other.execute("SELECT 1").fetchall() == [(1,)]


def test_losing_login_without_a_session_causes_a_warning(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    result = db.converge("roles: [{name: r}]", approve=True)
    assert [text for text in result.warnings if "r" in text and "login" in text.lower()]
    db.sql("ALTER ROLE r LOGIN")
    (warning,) = db.converge("roles: [{name: r, login: false}]").warnings
    assert warning.endswith('role "r" loses LOGIN because the manifest sets login: false')


@pytest.mark.parametrize(
    ("setup", "word"),
    [
        ("VALID UNTIL '2020-01-01'", "valid"),
        ("CONNECTION LIMIT 3", "limit"),
        ("NOINHERIT", "inherit"),
    ],
)
def test_omissions_that_extend_access_cause_a_warning(db: Database, setup: str, word: str) -> None:
    db.sql(f"CREATE ROLE raised {setup}")
    result = db.converge("roles: [{name: raised}]")
    assert [text for text in result.warnings if "raised" in text and word in text.lower()]


def test_admin_login_keeps_attributes_that_it_omits(db: Database) -> None:
    db.sql("CREATE ROLE ex SUPERUSER LOGIN CREATEDB CONNECTION LIMIT 4; CREATE ROLE g; GRANT g TO ex")
    result = db.changes_nothing("roles: [{name: ex}, {name: g}]", login_user="ex")
    assert result.find_skipped(reason="self_protection")
    assert db.members("g") == {"ex"}


@pytest.mark.parametrize(
    ("setup", "attempt", "lost"),
    [
        (
            "CREATE FUNCTION s.f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1'; CREATE INDEX ON r.t (s.f(a))",
            "INSERT INTO r.t (b) VALUES (1)",
            "EXECUTE on s.f(integer)",
        ),
        (
            "CREATE SEQUENCE s.q; GRANT USAGE ON s.q TO old; ALTER TABLE r.t ALTER a SET DEFAULT nextval('s.q')",
            "INSERT INTO r.t (b) VALUES (1)",
            "USAGE on sequence s.q",
        ),
    ],
    ids=["function of an index", "sequence of a default"],
)
def test_code_in_other_schemas_needs_no_usage(shop: Database, setup: str, attempt: str, lost: str) -> None:
    shop.sql("CREATE SCHEMA r; CREATE TABLE r.t (a int, b int); GRANT USAGE ON SCHEMA r TO old")
    shop.sql(f"GRANT INSERT ON r.t TO old; REVOKE ALL ON s.t FROM old; REVOKE ALL ON SCHEMA s FROM old; {setup}")
    with shop.connect(user="old") as session:
        session.execute(attempt)
    closed = "{role: public, privileges: [ALL], object: {type: function, schema: s, name: '*'}, state: absent}"
    manifest = MANIFEST.replace("grants: [", f"grants: [{closed}, ")
    check_guard(shop, manifest, f"old (undeclared) will lose {lost}")
    with shop.connect(user="old") as session, pytest.raises(psycopg.errors.InsufficientPrivilege):
        session.execute(attempt)
