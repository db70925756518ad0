# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report event triggers that fail, or that change privileges while a plan runs."""

from __future__ import annotations

import re
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import (
    EXPIRED_ONLY,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    has,
    pass_expiries,
    select_entry,
    wait_until,
)

MANIFEST = """
roles: [{name: app}]
schemas: [{name: inventory}]
grants:
  - {role: app, privileges: [USAGE], object: {type: schema, name: inventory}}
"""


def test_event_trigger_that_grants_on_new_schemas_is_reported(db: Database) -> None:
    db.sql(
        "CREATE ROLE auditor",
        """CREATE FUNCTION public.for_auditors() RETURNS event_trigger LANGUAGE plpgsql AS $$
        DECLARE made record;
        BEGIN
            FOR made IN SELECT * FROM pg_event_trigger_ddl_commands() LOOP
                EXECUTE format('GRANT USAGE ON SCHEMA %s TO auditor', made.object_identity);
            END LOOP;
        END $$""",
        "CREATE EVENT TRIGGER \"For auditors\" ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA')"
        " EXECUTE FUNCTION public.for_auditors()",
        # Neither of these runs.
        "CREATE EVENT TRIGGER of_tables ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION for_auditors()",
        "CREATE EVENT TRIGGER off ON ddl_command_end EXECUTE FUNCTION for_auditors(); ALTER EVENT TRIGGER off DISABLE",
    )
    result = db.fails(MANIFEST, "not_converged", 'event trigger "For auditors"', check_too=False)
    assert "fault" not in result.text
    assert "of_tables" not in result.text
    assert "off" not in result.text
    assert [(problem["role"], problem["object"]) for problem in result.problems] == [("auditor", "schema inventory")]
    manifest = MANIFEST.replace("{name: app}", "{name: app}, {name: auditor, external: true}")
    db.converge(manifest + "  - {role: auditor, privileges: [USAGE], object: {type: schema, name: inventory}}")


def test_event_trigger_without_privileges_is_reported(db: Database) -> None:
    """Its function runs with the privileges of the current role, which here is the table's owner."""
    db.sql(
        "CREATE ROLE o; CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; "
        "CREATE SCHEMA audit; CREATE TABLE audit.log (tag text); CREATE ROLE r",
        "CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql AS "
        "'BEGIN INSERT INTO audit.log VALUES (tg_tag); END'",
        "CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION public.note()",
    )
    options = db.create_admin("o")
    db.sql("GRANT o TO adm" + (" WITH SET TRUE" if db.version >= 16 else ""))
    entry = {"role": "r", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "t"}}
    failed = db.fails(
        {"roles": [{"name": "r"}], "grants": [entry]}, "insufficient_privilege", check_too=False, **options
    )
    assert "event trigger audit, which fires for this statement" in failed.msg.partition("Hint: ")[2]


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


@pytest.mark.parametrize(
    ("action", "tag", "sqlstate", "remedy"),
    [
        ("INSERT INTO ddl_log VALUES (1)", "GRANT", "42P01", "ALTER FUNCTION"),
        ("INSERT INTO public.ddl_log VALUES (1), (1)", "GRANT", "23505", "ALTER EVENT TRIGGER"),
        # The message differs in each attempt.
        ("RAISE 'at %', clock_timestamp() USING ERRCODE = 'XX000'", "GRANT", "XX000", "ALTER EVENT TRIGGER"),
        # Only the creation of the state store fires this one.
        ("INSERT INTO ddl_log VALUES (1)", "CREATE SCHEMA", "42P01", "ALTER FUNCTION"),
    ],
)
def test_failing_trigger_is_named_with_a_remedy_that_works(
    db: Database, admin: dict[str, Any], action: str, tag: str, sqlstate: str, remedy: str
) -> None:
    db.sql(
        "CREATE TABLE public.ddl_log (id int UNIQUE)",
        "CREATE FUNCTION public.idle() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'",
        "CREATE EVENT TRIGGER bystander ON ddl_command_end EXECUTE FUNCTION public.idle()",
        f"GRANT CREATE ON DATABASE {db.name} TO PUBLIC",
    )
    db.add_event_trigger(action, tag, definer=True)
    manifest = declare("privilege", SOON)
    result = db.reconcile(manifest, **admin, state_db=db.name)
    assert (result.error_code, result.sqlstate) == ("server_error", sqlstate), result
    assert "event trigger react," in result.msg, result
    assert not re.search("another session|task again|bystander", result.text), result

    hint = result.problems[0]["hint"]
    db.sql(hint[hint.index(remedy) :])
    assert db.reconcile(manifest, **admin, state_db=db.name).changed
    assert has(db, "privilege")


def test_conflict_that_the_server_reports_stays_a_concurrent_update(db: Database, admin: dict[str, Any]) -> None:
    db.add_event_trigger("RAISE 'tuple concurrently updated' USING ERRCODE = 'XX000'")
    db.fails(declare("privilege", None), "concurrent_update", check_too=False, **admin)


def react_once(db: Database, statement: str, tag: str = "GRANT") -> None:
    """Run a statement as a superuser, once in each transaction that has a statement with this tag."""
    is_first = "current_setting('test.fired', true) IS DISTINCT FROM 'yes'"
    db.add_event_trigger(f"SET LOCAL test.fired = yes; {statement}", tag, when=is_first, definer=True)


#: Statements that a manifest with only ann's privilege has no opinion on, and the objects that they change.
UNPLANNED = {
    "GRANT DELETE ON s.t TO ben": "table s.t",
    "GRANT SELECT ON s.t TO ann WITH GRANT OPTION": "table s.t",
    "GRANT UPDATE (note) ON s.t TO PUBLIC": "table s.t",
    "REVOKE UPDATE ON s.t FROM editors": "table s.t",
    "ALTER TABLE s.u OWNER TO ben": "table s.u",
    "GRANT SELECT ON public.other TO ben": "table public.other",
    "GRANT CREATE ON SCHEMA s TO ben": "schema s",
    "ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT SELECT ON TABLES TO ben": "default privileges of owner on tables",
    "ALTER ROLE ann CREATEDB": "role ann",
    "CREATE ROLE backdoor": "role backdoor",
    "ALTER ROLE ann SET app.token = 'hidden value'": "setting app.token of role ann",
    "GRANT editors TO ann": "membership of ann in editors",
    "GRANT rds_superuser TO ann": "membership of ann in rds_superuser",
    "GRANT DELETE ON public.child TO PUBLIC": "table public.child",
}


@pytest.mark.parametrize("statement", UNPLANNED)
def test_unplanned_change_is_named_and_rolled_back(db: Database, admin: dict[str, Any], statement: str) -> None:
    db.sql(
        "CREATE TABLE public.other (); CREATE TABLE public.child () INHERITS (public.other)",
        "CREATE ROLE rdsadmin; CREATE ROLE rds_superuser; CREATE SCHEMA _timescaledb_internal",
    )
    react_once(db, statement)
    result = db.fails(declare("privilege", None), "not_converged", UNPLANNED[statement], check_too=False, **admin)
    assert {problem["object"] for problem in result.problems} == {UNPLANNED[statement]}
    assert "hidden value" not in str(result)


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("GRANT SELECT ON s.t TO rdsadmin", "rdsadmin"),
        ("GRANT ann TO rdsadmin", "rdsadmin"),
        ("GRANT SELECT ON s.u TO ann", "s.u"),
    ],
)
def test_addition_by_a_provider_or_an_extension_is_reported(
    db: Database, admin: dict[str, Any], statement: str, name: str
) -> None:
    db.sql("CREATE ROLE rdsadmin; ALTER EXTENSION plpgsql ADD TABLE s.u")
    react_once(db, statement)
    (warning,) = db.reconcile(declare("privilege", None), **admin).warnings
    assert name in warning
    assert has(db, "privilege")


def test_trigger_on_dropped_objects_is_noticed(db: Database) -> None:
    db.sql(
        "CREATE ROLE old; CREATE ROLE ben; CREATE TABLE public.t ()",
        "ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT SELECT ON TABLES TO ben",
        "CREATE FUNCTION public.f() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN GRANT DELETE ON public.t TO ben; END'",
        "CREATE EVENT TRIGGER on_drop ON sql_drop EXECUTE FUNCTION public.f()",
    )
    manifest = {"retirements": [{"role": "old", "drop_owned": True}]}
    db.fails(manifest, "not_converged", "table public.t", check_too=False)


def test_unplanned_change_does_not_prolong_expired_access(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile(declare("privilege", SOON), **admin).changed
    pass_expiries(db)
    react_once(db, "GRANT DELETE ON s.t TO ben", "REVOKE")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    (warning,) = [text for text in result.warnings if " late (due " not in text]
    assert "DELETE" in warning
    assert not has(db, "privilege")


@pytest.mark.parametrize(
    ("statement", "attempts"),
    [
        (
            "CREATE TABLE s.new (); GRANT SELECT ON s.u TO ben; ALTER ROLE ben CREATEDB; CREATE ROLE cy IN ROLE editors",
            1,
        ),
        ("GRANT DELETE ON s.t TO ben", 2),
    ],
    ids=["unrelated", "same table"],
)
def test_only_a_related_change_by_another_session_restarts_the_run(
    db: Database, admin: dict[str, Any], statement: str, attempts: int
) -> None:
    db.sql(
        "CREATE SEQUENCE public.attempts; SELECT pg_advisory_lock(7)", f"GRANT CREATE ON DATABASE {db.name} TO PUBLIC"
    )
    wait = "WHILE NOT pg_try_advisory_xact_lock(7) LOOP PERFORM pg_sleep(0.05); END LOOP"
    db.add_event_trigger(f"PERFORM nextval('public.attempts'); {wait}", "CREATE SCHEMA", definer=True)
    run = db.start_reconcile({"schemas": [{"name": "made"}], "grants": [select_entry("ann", "t")]}, **admin)
    wait_until(lambda: db.value("SELECT is_called FROM public.attempts"))
    db.sql(statement, "SELECT pg_advisory_unlock(7)")
    result = run.result()
    assert not result.failed, result
    assert has(db, "privilege")
    assert db.value("SELECT last_value FROM public.attempts") == attempts
