# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the HTML report's access matrix and privilege sources with PostgreSQL, before and after a plan."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.access import AccessReport
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.document import render_html
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.matrix import read_cells

from tests.support.harness import Database, Result
from tests.support.report_data import reconcile_with_report
from tests.support.strategies import quote

SCHEMAS, TABLES = ("s0", "s1", "Ärger & <b>"), ("t0", "t1", "t2")
GROUPS, LOGINS = [f"g{number}" for number in range(6)], [f"u{number}" for number in range(6)] + ['o"k', "<i>"]
WORDS = ("SELECT", "INSERT", "UPDATE", "DELETE")

#: Privileges of each role on each table, and groups that a role inherits or can act as.
PRIVILEGES = """
SELECT r.rolname::text, n.nspname::text, c.relname::text, p
FROM pg_roles r, pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, unnest(%s::text[]) p
WHERE r.rolname = ANY (%s) AND n.nspname = ANY (%s) AND c.relkind = 'r' AND has_table_privilege(r.oid, c.oid, p)
"""
REACHES = """
SELECT m.rolname::text, g.rolname::text FROM pg_roles m, pg_roles g
WHERE m.rolname = ANY (%s) AND g.rolname = ANY (%s) AND m.oid <> g.oid AND pg_has_role(m.oid, g.oid, %s)
"""


@pytest.fixture
def roles_and_tables(db: Database) -> Database:
    db.sql("CREATE ROLE owner", *(f"CREATE ROLE {quote(name)}" for name in GROUPS))
    db.sql(*(f"CREATE ROLE {quote(name)} LOGIN" for name in LOGINS))
    for schema in SCHEMAS:
        db.sql(f"CREATE SCHEMA {quote(schema)} AUTHORIZATION owner")
        for table in TABLES:
            db.sql(f"SET ROLE owner; CREATE TABLE {quote(schema)}.{table} (id int, note text); RESET ROLE")
    return db


def add_undeclared_access(db: Database, chance: random.Random) -> None:
    """Grant privileges and memberships that the manifest does not declare."""
    for name in (*GROUPS, *LOGINS):
        for _number in range(2):
            table_name = f"{quote(chance.choice(SCHEMAS))}.{chance.choice(TABLES)}"
            db.sql(f"GRANT {', '.join(chance.sample(WORDS, 2))} ON {table_name} TO {quote(name)}")
    for name in LOGINS:
        db.sql(f"GRANT {chance.choice(GROUPS)} TO {quote(name)}")
    db.sql(f"GRANT SELECT ON {quote(SCHEMAS[0])}.t0 TO PUBLIC; GRANT g0 TO g1; GRANT owner TO g5")


def draw_manifest(db: Database, chance: random.Random) -> dict[str, Any]:
    grants = [
        {
            "role": name,
            "privileges": chance.sample(WORDS, chance.randint(1, 3)),
            "object": {"type": "table", "schema": schema, "name": chance.choice(("*", *TABLES))},
        }
        for name in (*GROUPS, *LOGINS)
        for schema in chance.sample(SCHEMAS, 2)
    ]
    loose = {"inherit": False} if db.version >= 16 else {}
    members: dict[str, list[dict[str, Any]]] = {}
    for name in LOGINS:
        for group in chance.sample(GROUPS, 2):
            members.setdefault(group, []).append({"name": name, **chance.choice(({}, loose))})
    for group, above in (("g2", "g0"), ("g3", "g2"), ("g4", "g3")):
        members.setdefault(above, []).append({"name": group})
    kept = chance.choice(LOGINS)
    return {
        "schemas": [{"name": name, "owner": "owner"} for name in SCHEMAS],
        "roles": [
            {"name": "owner"},
            *({"name": name, "inherit": name != "g4" or db.version >= 16} for name in GROUPS),
            *(
                {"name": name, "login": True, **({"privilege_reconciliation": "additive"} if name == kept else {})}
                for name in LOGINS
            ),
        ],
        "grants": grants,
        "memberships": [{"role": group, "members": names} for group, names in sorted(members.items())],
    }


def run_with_report(
    db: Database, directory: Path, manifest: dict[str, Any], **options: Any
) -> tuple[Result, AccessReport]:
    result, data = reconcile_with_report(db, directory, manifest, **options)
    assert render_html(data).startswith("<!DOCTYPE html>")
    return result, AccessReport(data)


class ServerPrivileges:
    def __init__(self, db: Database) -> None:
        names = ["owner", *GROUPS, *LOGINS]
        self.privileges = set(db.query(PRIVILEGES, list(WORDS), names, list(SCHEMAS)))
        self.inherits = set(db.query(REACHES, names, names, "USAGE"))
        self.sets = set(db.query(REACHES, names, names, "SET" if db.version >= 16 else "MEMBER"))
        public = db.query(
            "SELECT n.nspname::text, c.relname::text, a.privilege_type FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
            ", aclexplode(c.relacl) a WHERE a.grantee = 0 AND n.nspname = ANY (%s)",
            list(SCHEMAS),
        )
        self.public = set(public)


def check_matrix(access: AccessReport, truth: ServerPrivileges, *, before: bool) -> None:
    """Check that each cell of the matrix is correct, and that none is missing."""
    cells = read_cells(access, before=before)
    checked = 0
    for role in ("owner", *GROUPS, *LOGINS):
        for schema in SCHEMAS:
            words = cells.get(role, {}).get(schema, {}).get("table", {})
            for word in WORDS:
                granted = {table for table in TABLES if (role, schema, table, word) in truth.privileges}
                held_alone = {table for table in granted if (schema, table, word) not in truth.public}
                reach = words.get(word)
                cell = (role, schema, word, reach, granted)
                if reach == "all":
                    assert len(granted) == len(TABLES), cell
                elif reach == "some":
                    assert granted, cell
                else:
                    # PUBLIC has its own row. Privileges that need SET ROLE do not count as held.
                    assert not held_alone, cell
                checked += 1
    assert checked == 15 * len(SCHEMAS) * len(WORDS)


def check_reasons(access: AccessReport, truth: ServerPrivileges, *, before: bool) -> None:
    """Check the rows for each role: its own privileges, those through groups and PUBLIC, and its memberships."""
    never = "gained" if before else "lost"
    for role in ("owner", *GROUPS, *LOGINS):
        rows = [*access.get_own_rows(role), *access.get_own_rows("PUBLIC")]
        rows += [
            row for chain in access.chains[role] if chain.set_role is None for row in access.list_chain_rows(chain)
        ]
        shown = {
            (role, schema, name, word)
            for row in rows
            if row.plan != never and row.item["object"]["type"] == "table" and not row.item["object"]["columns"]
            for schema in row.schemas
            for name in (row.item["objects"] or TABLES)
            for word in row.item["privileges"]
            if schema in SCHEMAS and word in WORDS
        }
        assert shown == {right for right in truth.privileges if right[0] == role}, role
        for option, expected in (("INHERIT", truth.inherits), ("SET", truth.sets)):
            groups = {
                membership["objects"][0]
                for membership in access.groups[role]
                if option in membership["privileges"] and membership["plan"] != never
            }
            assert groups & {"owner", *GROUPS} == {group for member, group in expected if member == role}, (
                role,
                option,
            )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_report_matches_the_server(roles_and_tables: Database, tmp_path: Path, seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311
    add_undeclared_access(roles_and_tables, chance)
    manifest = draw_manifest(roles_and_tables, chance)
    planned, access = run_with_report(roles_and_tables, tmp_path, manifest, check=True)
    assert len(planned.sql) > 10, planned
    before = ServerPrivileges(roles_and_tables)
    check_matrix(access, before, before=True)
    check_reasons(access, before, before=True)
    roles_and_tables.converge(manifest, max_member_removals=100)
    after = ServerPrivileges(roles_and_tables)
    assert after.privileges != before.privileges
    check_matrix(access, after, before=False)
    check_reasons(access, after, before=False)
    # A run that changes nothing shows the same access without markers.
    result, again = run_with_report(roles_and_tables, tmp_path, manifest)
    assert not result.changed
    assert read_cells(again) == read_cells(again, before=True) == read_cells(access)
    check_reasons(again, after, before=False)


def test_privileges_from_several_entries_can_cover_a_whole_schema(roles_and_tables: Database, tmp_path: Path) -> None:
    """Some privileges are new and others come from another entry. Check mode and the apply produce the same report."""
    roles_and_tables.sql(
        "GRANT SELECT ON s0.t0 TO u0; GRANT SELECT ON s0.t0, s0.t1 TO u1; GRANT SELECT ON ALL TABLES IN SCHEMA s0 TO u2"
    )
    each = [
        {"role": "u3", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s0", "name": name}}
        for name in TABLES
    ]
    manifest = {
        "schemas": [{"name": "s0", "owner": "owner"}],
        "roles": [{"name": "owner"}, *({"name": name, "login": True} for name in ("u0", "u1", "u2", "u3"))],
        "grants": [
            {"role": "u0", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s0", "name": "*"}},
            {"role": "u2", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s0", "name": "t1"}},
            *each,
        ],
    }
    for check, was in ((True, True), (False, True), (False, False)):
        result, access = run_with_report(roles_and_tables, tmp_path, manifest, check=check)
        assert not result.failed and result.changed == was, result.text
        assert read_table_access(read_cells(access), "s0") == {"u0": "all", "u2": "some", "u3": "all"}
        if was:
            assert read_table_access(read_cells(access, before=True), "s0") == {"u0": "some", "u1": "some", "u2": "all"}


def read_table_access(cells: dict[str, Any], schema: str) -> dict[str, str]:
    """Return how many tables of a schema each login can read."""
    by_role = {name: places.get(schema, {}).get("table", {}).get("SELECT") for name, places in cells.items()}
    return {name: reach for name, reach in by_role.items() if reach and name in LOGINS}


def test_unchanged_access_from_another_grantor_is_not_marked(roles_and_tables: Database, tmp_path: Path) -> None:
    roles_and_tables.sql(
        "CREATE ROLE leaver; GRANT USAGE ON SCHEMA s0 TO leaver; CREATE TABLE s0.theirs (id int); ALTER TABLE s0.theirs OWNER TO leaver"
    )
    roles_and_tables.sql(
        "SET ROLE leaver; GRANT SELECT ON s0.theirs TO u0, u1 WITH GRANT OPTION; GRANT SELECT ON s0.theirs TO u2; RESET ROLE",
        "GRANT USAGE ON SCHEMA s0 TO u2",
    )
    manifest = {
        "roles": [{"name": "owner"}, {"name": "u2", "login": True}],
        "grants": [
            {
                "role": "u2", "privileges": ["SELECT"], "state": "absent",
                "object": {"type": "table", "schema": "s0", "name": "theirs"},
            }
        ],
        "retirements": [{"role": "leaver", "reassign_owned_to": "owner", "drop_owned": True}],
    }  # fmt: skip
    _result, access = run_with_report(
        roles_and_tables, tmp_path, manifest, check=True, reconciliation_mode="authoritative"
    )
    texts = [row["text"] for row in access.data["summary"]]
    assert {"u2 will lose SELECT on s0.theirs", "owner will gain owner privileges on s0.theirs"} <= {*texts}
    roles_and_tables.converge(manifest, reconciliation_mode="authoritative")
    assert roles_and_tables.value("SELECT has_table_privilege('u0', 's0.theirs', 'SELECT WITH GRANT OPTION')")
    _result, access = run_with_report(roles_and_tables, tmp_path, manifest, reconciliation_mode="authoritative")
    assert {row["sign"] for row in access.data["summary"]} <= {"="}
