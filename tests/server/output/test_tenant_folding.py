# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The summary states the changes that many schemas share only once, and shows each schema that differs."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from tests.support.harness import Database, Result
from tests.support.output_files import OutputFiles
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant

NUMBERED = [f"tenant_{number}" for number in range(1, 13)]
NAMED = [f"customer_{letter * 12}" for letter in "abcdefghijkl"]
ANALYST = {"name": "ana", "login": True}


def create_tenants(db: Database, schemas: list[str], tables: str = "orders contacts tokens") -> None:
    elements = " ".join(f"CREATE TABLE {name} (id int, note text)" for name in tables.split())
    db.sql(*(f'CREATE SCHEMA "{name}" {elements}' for name in schemas))


def read_without_tokens(role: str, schema: str) -> dict[str, Any]:
    entry = grant(role, "SELECT", schema, future=False)
    return {**entry, "object": {**entry["object"], "except": "tokens"}}


def list_entries(result: Result) -> list[str]:
    return [line[6:] for line in result.summary if line.startswith(" " * 6)]


def test_schemas_with_the_same_tables_are_named_once(db: Database, admin_login: AdminLogin) -> None:
    login = admin_login()
    db.sql(f'GRANT CREATE ON DATABASE "{db.name}" TO PUBLIC; SET ROLE {login.get("login_user", "postgres")}')
    create_tenants(db, NUMBERED)
    db.sql("CREATE TABLE tenant_11.payouts (); DROP TABLE tenant_12.contacts; RESET ROLE")
    manifest = {"roles": [ANALYST], "grants": [read_without_tokens("ana", name) for name in NUMBERED]}
    result = db.reconcile(manifest, check=True, **login)
    assert (
        "+ SELECT on tables contacts, orders in each of tenant_1 through tenant_10;"
        " tenant_11.contacts, tenant_11.orders, tenant_11.payouts, tenant_12.orders"
    ) in list_entries(result)
    (item,) = [item for item in result.access_changes if item["type"] == "table"]
    assert len(item["objects"]) == 24


def test_exceptions_are_folded_and_a_schema_with_another_table_is_not(db: Database) -> None:
    create_tenants(db, NUMBERED[:11], "a b c d e tokens")
    db.sql("ALTER TABLE tenant_11.e RENAME TO payouts")
    manifest = {"roles": [ANALYST], "grants": [read_without_tokens("ana", name) for name in NUMBERED[:11]]}
    assert list_entries(db.reconcile(manifest, check=True))[1] == (
        "+ SELECT on all 6 tables except tokens in each of tenant_1 through tenant_10;"
        " tenant_11.a, tenant_11.b, tenant_11.c, tenant_11.d, tenant_11.payouts"
    )


def test_long_names_are_listed_once_for_losses_and_once_for_gains(db: Database) -> None:
    *common, outlier = [*NAMED, "Customer Z"][::-1]
    create_tenants(db, [*common, outlier])
    db.sql("CREATE ROLE ana LOGIN")
    db.sql(*(f'GRANT DELETE ON "{name}".orders TO ana' for name in [*common, outlier]))
    db.sql(f"GRANT UPDATE ON {outlier}.tokens TO ana")
    schemas = [{"name": name} for name in [*common, outlier]]
    grants = [read_without_tokens("ana", schema["name"]) for schema in schemas]
    entries = list_entries(db.reconcile({"schemas": schemas, "roles": [ANALYST], "grants": grants}, check=True))
    names = f'for each {{schema}} in "Customer Z", {", ".join(NAMED[1:7])},', f"and in {', '.join(NAMED[7:])}:"
    assert entries == [
        *(f"- {text}" for text in names),
        "    - DELETE on {schema}.orders",
        f"- DELETE on {outlier}.orders",
        f"- UPDATE on {outlier}.tokens",
        *(f"+ {text}" for text in names),
        "    + USAGE on schema {schema}",
        "    + SELECT on {schema}.contacts, {schema}.orders",
        f"+ USAGE on schema {outlier}",
        f"+ SELECT on {outlier}.contacts, {outlier}.orders",
    ]


def test_memberships_in_the_groups_of_tenants_are_folded_with_their_access(db: Database) -> None:
    create_tenants(db, NAMED, "a b c d e f")
    db.sql(f"ALTER TABLE {NAMED[-1]}.f RENAME TO payouts")
    groups = [f"{name}_reader" for name in NAMED]
    for group, name in zip(groups, NAMED):
        db.sql(f"CREATE ROLE {group}; GRANT USAGE ON SCHEMA {name} TO {group}")
        db.sql(f"GRANT SELECT ON ALL TABLES IN SCHEMA {name} TO {group}")
    manifest = {"roles": [ANALYST], "memberships": [{"role": group, "members": "ana"} for group in groups]}
    assert list_entries(db.reconcile(manifest, check=True))[2:] == [
        "    + membership in {schema}_reader",
        "        + USAGE on schema {schema}",
        "        + SELECT on all 6 tables in {schema}",
        f"+ membership in {groups[-1]}",
        f"    + USAGE on schema {NAMED[-1]}",
        f"    + SELECT on all 6 tables in {NAMED[-1]}",
    ]


def test_guard_is_folded_and_the_report_names_every_lost_table(db: Database, tmp_path: Path) -> None:
    create_tenants(db, NUMBERED)
    db.sql("CREATE ROLE ana LOGIN")
    db.sql(*(f"GRANT USAGE ON SCHEMA {name} TO PUBLIC; GRANT SELECT ON {name}.orders TO ana" for name in NUMBERED))
    manifest = {"schemas": [{"name": "tenant_*"}], "roles": [ANALYST]}
    with db.connect("ana"):
        result = db.reconcile(manifest, check=True, output_dir=str(tmp_path))
    assert result.stopped_by_guard and "tenant_5" not in "\n".join(result.summary)
    report = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    assert set(re.findall(r"(tenant_\d+)\.orders", report)) == set(NUMBERED)
