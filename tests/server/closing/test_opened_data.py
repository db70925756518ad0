# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Open hidden columns and closed tables in permitted ways, and check that the plan names them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from tests.support.closing import as_owner, can, is_green
from tests.support.harness import Database, Result
from tests.support.state_store import AdminLogin, create_shop, select_entry

HIDE = select_entry("editors", "t", columns="note", state="absent")
GRANTS = (select_entry("editors", "t"), select_entry("billing", "t"), HIDE)
CLOSE_U = [select_entry("editors", "*", future=False), select_entry("editors", "u", state="absent")]
READ = "SELECT note FROM s.t"


def declare(*groups: str, grants: Sequence[dict[str, Any]] = GRANTS, **ann: Any) -> dict[str, Any]:
    roles = [{"name": "editors"}, {"name": "billing"}, {"name": "ann", "login": True, "member_of": list(groups), **ann}]
    return {"roles": roles, "grants": list(grants)}


def list_opened(result: Result) -> list[str]:
    texts = [item["text"] for item in result.access_changes if item["action"] == "opened"]
    assert set(texts) <= set(result.needs_attention)
    return texts


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    db.sql("REVOKE UPDATE ON s.t FROM editors")
    assert list_opened(db.converge(declare("editors"), **options)) == []
    assert not can(db, "ann", READ)
    return options


def test_second_group_needs_attention_but_no_approval(db: Database, admin: dict[str, Any]) -> None:
    manifest = declare("editors", "billing")
    assert list_opened(db.reconcile(manifest, check=True, **admin)) == [
        "ann will gain SELECT on hidden column note of s.t"
    ]
    assert list_opened(db.reconcile(manifest, **admin)) == ["ann gained SELECT on hidden column note of s.t"]
    assert can(db, "ann", READ)
    assert is_green(db, manifest, admin)
    assert db.changes_nothing(manifest, **admin).needs_attention == []


def test_deleted_entry_names_the_columns_that_open(db: Database, admin: dict[str, Any]) -> None:
    result = db.reconcile(declare("editors", grants=GRANTS[:2]), **admin)
    assert list_opened(result) == ["ann, editors gained SELECT on the whole of s.t, which adds column note"]
    assert can(db, "ann", READ)


def test_routine_memberships_need_no_attention(db: Database, admin: dict[str, Any]) -> None:
    manifest = declare("editors")
    manifest["roles"] += [
        {"name": "cy", "member_of": "editors"},
        {"name": "ben", "login": True, "member_of": "billing"},
    ]
    assert db.reconcile(manifest, **admin).needs_attention == []


#: A manifest that follows the first one, and the lines that it must cause.
CASES = {
    "new login in both groups": (
        {
            **declare("editors"),
            "memberships": [{"role": each, "members": [{"name": "ben"}]} for each in ("editors", "billing")],
        },
        ["ben will gain SELECT on hidden column note of s.t"],
    ),
    "SET ROLE": (declare("editors", "billing", inherit=False), ["ann will gain SELECT on hidden column note of s.t"]),
    "change of group": (declare("billing"), ["ann will gain SELECT on the whole of s.t, which adds column note"]),
    "only the column": (
        declare("editors", grants=[*GRANTS, select_entry("ann", "t", columns="note")]),
        ["ann will gain SELECT on hidden column note of s.t"],
    ),
    "closed table": (
        declare("editors", grants=[*GRANTS, *CLOSE_U, select_entry("ann", "u")]),
        ["ann will gain SELECT on closed table s.u"],
    ),
    "another privilege": (declare("editors", grants=[*GRANTS, select_entry("ann", "t", privileges="UPDATE")]), []),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_plan_lists_each_way_in_which_hidden_data_opens(db: Database, admin: dict[str, Any], case: str) -> None:
    manifest, expected = CASES[case]
    assert list_opened(db.reconcile(manifest, check=True, **admin)) == expected


def test_grant_on_every_column_hid_nothing(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "GRANT SELECT (id) ON s.u TO editors")
    assert list_opened(db.reconcile(declare("editors", grants=[*GRANTS, select_entry("editors", "u")]), **admin)) == []


def test_database_part_lists_what_a_shared_membership_opens_in_an_unmanaged_schema(db: Database) -> None:
    db.sql(
        "CREATE ROLE ann LOGIN; CREATE ROLE billing; CREATE TABLE public.pay (id int, amount int, bank text)",
        "GRANT UPDATE (id) ON public.pay TO ann; GRANT UPDATE ON public.pay TO billing",
    )
    roles = [{"name": "ann", "login": True, "member_of": "billing"}]
    result = db.reconcile({"roles": roles}, check=True, databases={db.name: {}})
    (line,) = result.needs_attention
    assert "ann will gain UPDATE on the whole of public.pay, which adds columns amount, bank" in line


def test_tenants_share_a_line(db: Database) -> None:
    tenants = [f"t{number:02}" for number in range(30)]
    grants = []
    for name in tenants:
        db.sql(
            f"CREATE ROLE {name}; CREATE SCHEMA {name}; CREATE TABLE {name}.people (id int, email text)",
            f"GRANT USAGE ON SCHEMA {name} TO {name}; GRANT SELECT (id) ON {name}.people TO {name}",
        )
        grants.append(
            {"role": name, "privileges": "SELECT", "object": {"type": "table", "schema": name, "name": "people"}}
        )
    result = db.reconcile({"grants": grants}, check=True)
    (line,) = result.needs_attention
    assert "which adds column email" in line
    assert "not every role on every table" in line
    assert [item["roles"] for item in result.access_changes if item["action"] == "opened"] == [tenants]
