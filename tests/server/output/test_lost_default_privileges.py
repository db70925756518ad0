# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan for a retirement names the roles that lose the retired role's default privileges."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.other_databases import Others
from tests.support.reviews import plan_with_reviewer
from tests.support.state_store import AdminLogin
from tests.support.summaries import list_lines, read_blocks

RETIRE: dict[str, Any] = {"retirements": [{"role": "old", "reassign_owned_to": "new_owner"}]}
OF_OLD = "ALTER DEFAULT PRIVILEGES FOR ROLE old"
OF_NEW = "ALTER DEFAULT PRIVILEGES FOR ROLE new_owner"
LEDGER = f"""
    CREATE SCHEMA ledger AUTHORIZATION old; GRANT USAGE ON SCHEMA ledger TO friend;
    {OF_OLD} IN SCHEMA ledger GRANT SELECT ON TABLES TO friend
"""
FUTURE = "future tables in ledger (created by old)"
LOSS = f"! friend (undeclared) will lose SELECT on {FUTURE}"


@pytest.fixture
def admin(db: Database, others: Others, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql(LEDGER, f"GRANT CREATE ON DATABASE {db.name} TO new_owner")
    options = admin_login("old", "new_owner", "friend")
    if options:
        db.sql("GRANT old, new_owner TO adm" + (" WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""))
    return options


def list_losses(result: Result) -> list[str]:
    return [line for line in list_lines(result) if "(created by old)" in line]


def test_reader_is_named_and_needs_no_approval(db: Database, admin: dict[str, Any]) -> None:
    plan = plan_with_reviewer(db, RETIRE, admin)
    assert read_blocks(plan.summary)["~ role friend (undeclared)"] == [f"- SELECT on {FUTURE}"]
    assert list_losses(db.converge(RETIRE, **admin)) == [LOSS.replace("will lose", "lost")]


@pytest.mark.parametrize(
    "statement",
    [
        f"{OF_NEW} IN SCHEMA ledger GRANT SELECT ON TABLES TO friend",
        f"{OF_NEW} GRANT SELECT ON TABLES TO friend",
        f"{OF_NEW} GRANT SELECT ON TABLES TO PUBLIC",
        f"CREATE ROLE readers ROLE friend; {OF_NEW} IN SCHEMA ledger GRANT SELECT ON TABLES TO readers",
        "GRANT new_owner TO friend",
        "GRANT pg_read_all_data TO friend",
    ],
)
def test_reader_of_the_new_owners_tables_is_not_named(db: Database, admin: dict[str, Any], statement: str) -> None:
    db.sql(statement)
    assert list_losses(plan_with_reviewer(db, RETIRE, admin)) == []


def test_default_privileges_of_the_same_plan_count(db: Database, admin: dict[str, Any]) -> None:
    entry = {"role": "friend", "privileges": "SELECT", "on_type": "table"}
    manifest = {**RETIRE, "default_privileges": [{"owner": "new_owner", "schema": "ledger", "grant": [entry]}]}
    assert list_losses(plan_with_reviewer(db, manifest, admin)) == []


def test_only_the_difference_is_named(db: Database, admin: dict[str, Any]) -> None:
    db.sql(
        "CREATE ROLE charts LOGIN IN ROLE friend",
        f"{OF_OLD} IN SCHEMA ledger GRANT INSERT ON TABLES TO friend; {OF_OLD} GRANT USAGE ON SEQUENCES TO charts",
        f"{OF_OLD} IN SCHEMA ledger GRANT USAGE ON SEQUENCES TO charts; {OF_OLD} GRANT EXECUTE ON FUNCTIONS TO charts",
        f"{OF_OLD} IN SCHEMA ledger GRANT SELECT ON TABLES TO charts WITH GRANT OPTION",
        f"{OF_NEW} IN SCHEMA ledger GRANT SELECT ON TABLES TO friend; {OF_NEW} IN SCHEMA public GRANT ALL ON TABLES TO friend",
    )
    assert set(list_losses(plan_with_reviewer(db, RETIRE, admin))) == {
        f"! charts (undeclared), friend (undeclared) will lose INSERT on {FUTURE}",
        f"! charts (undeclared) will lose the grant option for SELECT on {FUTURE}",
        "! charts (undeclared) will lose USAGE on future sequences in any schema (created by old)",
    }


def test_reader_is_named_without_a_new_owner(db: Database, admin: dict[str, Any]) -> None:
    db.sql(f"ALTER SCHEMA ledger OWNER TO new_owner; {OF_OLD} GRANT EXECUTE ON FUNCTIONS TO old WITH GRANT OPTION")
    assert list_losses(plan_with_reviewer(db, {"retirements": [{"role": "old", "drop_owned": True}]}, admin)) == [LOSS]


def test_readers_in_other_databases_are_named_once(db: Database, others: Others, admin: dict[str, Any]) -> None:
    lost, kept = f"{db.name}_lost", f"{db.name}_kept"
    others("_lost").execute(LEDGER)
    others("_kept").execute(f"{LEDGER}; {OF_NEW} GRANT SELECT ON TABLES TO friend")
    db.sql(f"GRANT CREATE ON DATABASE {lost}, {kept} TO new_owner")
    elsewhere = f"! in database {lost}, {LOSS[2:]}"
    assert set(list_losses(plan_with_reviewer(db, RETIRE, admin))) == {LOSS, elsewhere}

    plan = plan_with_reviewer(db, RETIRE, admin, databases={lost: {}, kept: {}}, login_db=db.name)
    assert list_losses(Result(plan.databases[lost])) == [LOSS]
    assert list_losses(Result(plan.cluster)) == [f"! in database {db.name}, {LOSS[2:]}"]
