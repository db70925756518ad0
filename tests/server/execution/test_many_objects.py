# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that databases with many objects and roles need few queries and statements, and produce small results."""

from __future__ import annotations

import json

import pytest

from tests.support.harness import Database


def format_profiles(schemas: int) -> str:
    names = ", ".join(f"{{name: s{number}, profiles: [ro, rw, ad]}}" for number in range(schemas))
    return f"""
profiles:
  ro: {{grants: [{{privileges: [SELECT], object: {{type: table, name: "*"}}}}]}}
  rw: {{grants: [{{privileges: [SELECT, INSERT], object: {{type: table, name: "*"}}}}]}}
  ad: {{grants: [{{privileges: [ALL], object: {{type: table, name: "*"}}}}, {{privileges: [USAGE], object: {{type: schema}}}}]}}
schemas: [{names}]
"""


def create_tables(db: Database, schemas: int, tables: int, first: int = 0) -> None:
    db.sql(
        f"""DO $$ BEGIN FOR i IN {first}..{first + schemas - 1} LOOP
        EXECUTE format('CREATE SCHEMA IF NOT EXISTS s%s', i);
        FOR j IN 1..{tables} LOOP EXECUTE format('CREATE TABLE IF NOT EXISTS s%s.t%s (a int)', i, j); END LOOP;
        END LOOP; END $$"""
    )


def test_number_of_queries_does_not_grow_with_the_database(db: Database) -> None:
    counts = []
    for size in (10, 20):
        create_tables(db, size, size)
        assert not db.reconcile(format_profiles(size)).failed
        with db.statements() as sent:
            result = db.reconcile(format_profiles(size))
        assert result.sql == []
        counts.append(len(sent))
        # Exclude the statements for the lock and for settings.
        queries = [
            text
            for text in sent
            if text.lstrip().upper().startswith(("SELECT", "WITH"))
            and "advisory" not in text
            and not text.lstrip().startswith(("SELECT set_config", "SELECT count(set_config"))
        ]
        assert len(queries) <= 30, queries
    assert counts[0] == counts[1]


def test_wildcards_for_many_roles_need_few_statements(db: Database) -> None:
    create_tables(db, 1, 300)
    roles = ", ".join(f"{{name: r{number}}}" for number in range(40))
    grants = "\n".join(
        f"  - {{role: r{number}, privileges: SELECT, object: {{type: table, schema: s0, name: '*'}}, future: false}}"
        for number in range(40)
    )
    manifest = f"roles: [{roles}]\nschemas: [{{name: s0}}]\ngrants:\n{grants}"
    result = db.reconcile(manifest)
    assert not result.failed, result
    # Objects and grantees with equal privileges share a statement.
    assert len([statement for statement in result.sql if statement.startswith("GRANT")]) <= 3
    again = db.reconcile(manifest)
    assert again.sql == []


def test_grants_on_thousands_of_tables_need_few_statements(db: Database) -> None:
    create_tables(db, 1, 2000)
    manifest = """
        roles: [{name: r}]
        schemas: [{name: s0}]
        grants: [{role: r, privileges: SELECT, object: {type: table, schema: s0, name: "*"}}]
    """
    result = db.reconcile(manifest)
    assert not result.failed, result
    assert len(result.sql) <= 7
    assert result.counts["grants"]["granted"] == 2000 + 1, "includes USAGE on the schema"
    assert db.value("SELECT count(*) FROM pg_class WHERE relacl::text LIKE '%r=r/postgres%' AND relkind = 'r'") == 2000
    assert db.reconcile(manifest).sql == []


def test_many_roles_on_shared_objects_need_few_statements(db: Database) -> None:
    create_tables(db, 1, 50)
    roles = [f"r{number}" for number in range(30)]
    manifest = {
        "roles": [{"name": role} for role in roles],
        "schemas": [{"name": "s0"}],
        "grants": [
            {"role": role, "privileges": [privilege], "object": target}
            for role in roles
            for privilege, target in (
                ("CONNECT", {"type": "database"}),
                ("USAGE", {"type": "schema", "name": "s0"}),
                ("SELECT", {"type": "table", "schema": "s0", "name": "*"}),
            )
        ],
    }
    result = db.converge(manifest)
    assert len([statement for statement in result.sql if statement.startswith("GRANT")]) <= 6
    assert result.counts["grants"]["granted"] == 30 * (1 + 1 + 50)


def test_result_for_many_objects_stays_small(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE app; CREATE SCHEMA s; CREATE SCHEMA long_name_of_a_schema_that_takes_room")
    db.sql(
        """DO $$ BEGIN FOR i IN 1..2500 LOOP
        EXECUTE format('CREATE TABLE long_name_of_a_schema_that_takes_room.table_with_a_long_name_too_%s (a int)', i);
        END LOOP; END $$"""
    )
    db.sql("GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA long_name_of_a_schema_that_takes_room TO r")
    manifest = """
        roles: [{name: r, external: true, privilege_reconciliation: additive}]
        schemas: [{name: long_name_of_a_schema_that_takes_room}]
    """
    result = db.reconcile(manifest, diff=True, check=True)
    assert len(json.dumps(result)) < 500_000
    (line,) = result.suppressed_revokes
    assert len(line["object"]["name"]) == 2500
    assert result.suppressed_revoke_count == 5000
    assert result.counts["suppressed_revokes"] == {"r": 5000}
    strict = db.reconcile(manifest.replace(", privilege_reconciliation: additive", ""), check=True)
    assert strict.counts["grants"]["revoked"] == 5000
    # A few statements name many objects.
    assert len(strict.sql) <= 10


@pytest.mark.parametrize("listed", [True, False])
def test_schema_pattern_counts_toward_the_limit_on_entries(db: Database, listed: bool) -> None:
    create_tables(db, 200, 0)
    schemas = [f"s{number}" for number in range(200)] if listed else "s*"
    tables = {"type": "table", "schema": "s*", "name": [f"t{number}" for number in range(3000)]}
    grant = {"role": "clerk", "privileges": "SELECT", "if_exists": True, "object": tables}
    manifest = {"roles": [{"name": "clerk"}], "schemas": [{"name": schemas}], "grants": [grant]}
    db.fails(manifest, "manifest_invalid", "beyond the limit of 250,000 entries")


def test_roles_for_a_schema_pattern_count_toward_the_limit_on_entries(db: Database) -> None:
    create_tables(db, 200, 0)
    profiles = {f"p{number}": {"login": True} for number in range(251)}
    manifest = {"profiles": profiles, "schemas": [{"name": "s*", "profiles": list(profiles)}]}
    db.fails(manifest, "manifest_invalid", "beyond the limit of 250,000 entries")
