# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the HTML report's access matrix and the answers of its search with PostgreSQL, before and after a plan."""

from __future__ import annotations

import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import companions
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.access import AccessReport
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.document import render_html
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.matrix import Cells, read_cells

from tests.support.browser import Chromium, Tab
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Database, Result
from tests.support.output_files import OutputFiles
from tests.support.report_data import reconcile_with_report
from tests.support.report_page import expand, read_answer, read_text, search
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
SCHEMA_USERS = """
SELECT rolname::text, nspname::text FROM pg_roles r, pg_namespace n
WHERE rolname = ANY (%s) AND nspname = ANY (%s) AND has_schema_privilege(r.oid, n.oid, 'USAGE')
"""

LEVELS = {"read": {"SELECT"}, "write": {"INSERT", "UPDATE", "DELETE"}}


@pytest.fixture(scope="module")
def chromium() -> Iterator[Chromium]:
    with Chromium(fetch_or_skip(companions.fetch_chromium)) as browser:
        yield browser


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
        earlier, later = sorted(chance.sample(GROUPS, 2))
        options = {group: chance.choice(({}, loose)) for group in (earlier, later)}
        if "g1" not in options and not options[later]:
            # The login inherits the earlier group through the later one, which "inherit: false" would contradict.
            options[earlier] = {}
        for group in options:
            members.setdefault(group, []).append({"name": name, **options[group]})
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
    (directory / "report.html").write_text(render_html(data, "db1"), encoding="utf-8")
    return result, AccessReport(data)


class ServerPrivileges:
    def __init__(self, db: Database) -> None:
        names = ["owner", *GROUPS, *LOGINS]
        self.privileges = set(db.query(PRIVILEGES, list(WORDS), names, list(SCHEMAS)))
        self.sets = set(db.query(REACHES, names, names, "SET" if db.version >= 16 else "MEMBER"))
        self.schema_users = set(db.query(SCHEMA_USERS, names, list(SCHEMAS)))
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
            for level, words in LEVELS.items():
                held = {item[2:] for item in truth.privileges if item[:2] == (role, schema) and item[3] in words}
                granted = {table for table, _word in held}
                held_alone = {table for table, word in held if (schema, table, word) not in truth.public}
                extent = cells[schema].get(role, {}).get(level)
                cell = (role, schema, level, extent, granted)
                if extent == "all":
                    assert len(granted) == len(TABLES), cell
                elif extent == "some":
                    assert granted and len(held_alone) < len(TABLES), cell
                else:
                    # PUBLIC has its own row. Privileges that need SET ROLE do not count as held.
                    assert not held_alone, cell
                checked += 1
    assert checked == 15 * len(SCHEMAS) * len(LEVELS)


def check_answers(tab: Tab, truth: ServerPrivileges, *, before: bool) -> None:
    """Search for each table, and check the privileges of each login with and without SET ROLE."""
    other_side = "will gain" if before else "will lose"
    for schema in SCHEMAS:
        for table in TABLES:
            search(tab, f"{schema}.{table}")
            expand(tab, "#answer")
            rows = [row for row in read_answer(tab) if other_side not in row.access]
            on_table = {(role, word) for role, *name, word in truth.privileges if name == [schema, table]}
            for login in LOGINS:
                immediate: set[str] = set()
                reachable: set[str] = set()
                for row in rows:
                    if row.subject == login:
                        words = {word for word in WORDS if word in row.access or "all privileges" in row.access}
                        reachable |= words
                        immediate |= set() if "After SET ROLE" in row.why else words
                acting = {login} | {group for member, group in truth.sets if member == login}
                assert immediate == {word for role, word in on_table if role == login}, (schema, table, login)
                assert reachable == {word for role, word in on_table if role in acting}, (schema, table, login)
                if before and reachable:
                    is_blocked = any(row.subject == login and "Blocked" in row.access for row in rows)
                    assert is_blocked == all((role, schema) not in truth.schema_users for role in acting)


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("seed", range(3))
def test_report_matches_the_server(roles_and_tables: Database, chromium: Chromium, tmp_path: Path, seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311
    add_undeclared_access(roles_and_tables, chance)
    roles_and_tables.sql("GRANT USAGE ON SCHEMA s0 TO g0, u1")
    manifest = draw_manifest(roles_and_tables, chance)
    planned, access = run_with_report(roles_and_tables, tmp_path, manifest, check=True)
    assert len(planned.sql) > 10, planned
    tab = Tab(chromium, tmp_path / "report.html")
    before = ServerPrivileges(roles_and_tables)
    check_matrix(access, before, before=True)
    check_answers(tab, before, before=True)
    roles_and_tables.converge(manifest, max_member_removals=100)
    after = ServerPrivileges(roles_and_tables)
    assert after.privileges != before.privileges
    check_matrix(access, after, before=False)
    check_answers(tab, after, before=False)
    # A run that changes nothing shows the same access without markers.
    result, again = run_with_report(roles_and_tables, tmp_path, manifest)
    assert not result.changed
    assert read_cells(again) == read_cells(again, before=True) == read_cells(access)
    tab.visit(tmp_path / "report.html")
    check_answers(tab, after, before=True)


PAYROLL = """
CREATE ROLE hr; CREATE ROLE audit; CREATE ROLE oncall; CREATE ROLE dba SUPERUSER; CREATE ROLE olga LOGIN IN ROLE dba;
CREATE ROLE anna LOGIN; CREATE ROLE ben LOGIN VALID UNTIL '2098-05-01 12:00+00'; CREATE ROLE carl LOGIN;
CREATE ROLE dora LOGIN; CREATE ROLE emil LOGIN; CREATE ROLE finn LOGIN; CREATE ROLE gina LOGIN;
CREATE SCHEMA s; CREATE TABLE s.everything (id int) PARTITION BY LIST (id);
CREATE TABLE s.pay (id int); CREATE TABLE s.part PARTITION OF s.everything DEFAULT
"""

PAY = {"type": "table", "schema": "s", "name": "pay"}

PAYROLL_MANIFEST = {
    "roles": [
        {"name": "hr"},
        {"name": "audit"},
        {"name": "oncall", "temporary_access": {"eligible": ["emil"], "max_duration": "8h"}},
        {"name": "dora", "login": True, "until": "2097-01-31"},
    ],
    "memberships": [
        {"role": "hr", "members": ["anna", "ben", "dora", {"name": "carl", "until": "2099-03-31", "reason": "Audit"}]},
        {"role": "audit", "members": "gina"},
    ],
    "grants": [
        {"role": ["hr", "oncall", "audit"], "privileges": "SELECT", "object": PAY},
        {"role": "finn", "privileges": "SELECT", "object": PAY, "until": "2096-06-30T18:00+02:00"},
        {"role": "finn", "privileges": "SELECT", "object": {**PAY, "name": "everything"}},
    ],
}


@pytest.mark.slow(ci=False)
def test_answer_says_when_access_expires(db: Database, chromium: Chromium, tmp_path: Path) -> None:
    db.sql(PAYROLL)
    digest = db.reconcile(PAYROLL_MANIFEST, check=True).plan_digest
    applied = db.reconcile(PAYROLL_MANIFEST, approve=digest)
    assert not applied.failed, applied.msg
    granted = db.temporary_access(PAYROLL_MANIFEST, group="oncall", member="emil", duration="2h", reason="INC-7")
    assert not db.reconcile(PAYROLL_MANIFEST, check=True, output_dir=str(tmp_path)).failed

    tab = Tab(chromium, OutputFiles(tmp_path, db.name).get(".html"))
    rows = {row.subject: row for row in search(tab, "s.pay")}
    temporary_until = granted.temporary_access[0]["until"][:16]
    assert {name: row.until for name, row in rows.items()} == {
        **dict.fromkeys(("anna", "gina", "olga", "postgres"), "No expiry"),
        "ben": "No expiry password valid until 2098-05-01 12:00 UTC",
        "carl": "2099-04-01 00:00 UTC the membership expires",
        "dora": "2097-02-01 00:00 UTC the login expires",
        "emil": f"{temporary_until} UTC the membership expires",
        "finn": "2096-06-30 16:00 UTC the grant expires",
    }
    assert "Audit" in rows["carl"].why and "INC-7" in rows["emil"].why and "After SET ROLE dba" in rows["olga"].why

    expiries = read_text(tab, "[aria-labelledby=expiries]")
    assert all(text in expiries for text in (temporary_until, "2096-06-30", "2097-02-01", "2098-05-01", "2099-04-01"))
    (finn,) = [row for row in search(tab, "s.part") if row.subject == "finn"]
    assert "on its parent s.everything" in finn.access
    assert "pg_catalog" not in read_text(tab, "[aria-labelledby=matrix]")

    # The recorded expiries still apply if their entries are missing from the manifest.
    db.reconcile({}, check=True, output_dir=str(tmp_path))
    tab.visit(OutputFiles(tmp_path, db.name).get(".html"))
    times = {row.subject: row.until[:16] for row in search(tab, "s.pay")}
    assert times == {name: row.until[:16] for name, row in rows.items()}
    assert "2096-06-30" in OutputFiles(tmp_path, db.name).get("-review.csv").read_text(encoding="utf-8")


def test_warnings_and_guards_are_complete_in_the_report(db: Database, tmp_path: Path) -> None:
    names = [f"user{number:02}" for number in range(25)]
    db.sql("CREATE SCHEMA s; CREATE ROLE base; CREATE ROLE team IN ROLE base; GRANT USAGE ON SCHEMA s TO base")
    db.sql(*(f"CREATE ROLE {name} LOGIN NOINHERIT IN ROLE team; CREATE ROLE old_{name} LOGIN" for name in names))
    manifest = {
        "roles": [{"name": f"old_{name}"} for name in names],
        "grants": [
            {"role": "base", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}, "state": "absent"}
        ],
    }
    result = db.reconcile(manifest, check=True, output_dir=str(tmp_path))
    assert any("5 more warnings" in text for text in result.warnings), result.warnings
    assert "user24 can SET ROLE to team" in " ".join([*result.summary, *result.warnings])
    report = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    assert re.findall(r"\d+ more.{20}", report[: report.index("<script")]) == []
    header = report[report.index("<header>") : report.index("</header>")]
    assert all(f"old_{name}" in header for name in names)


def test_check_mode_says_that_expired_access_still_exists(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE anna LOGIN")
    manifest = {"memberships": [{"role": "team", "members": [{"name": "anna", "until": "2099-01-01"}]}]}
    assert not db.reconcile(manifest).failed
    db.connect(dbname="postgres").execute("UPDATE role_reconcile.entry_expiry SET until = '2020-01-01'")
    assert not db.reconcile({}, check=True, output_dir=str(tmp_path)).failed
    report = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    assert "has expired, but has not been revoked yet" in report and "membership in team" in report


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


def read_table_access(cells: Cells, schema: str) -> dict[str, str]:
    """Return how many tables of a schema each login can read."""
    by_role = {name: levels.get("read") for name, levels in cells[schema].items()}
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
    result, access = run_with_report(
        roles_and_tables, tmp_path, manifest, check=True, reconciliation_mode="authoritative"
    )
    texts = [row["text"] for row in access.data["summary"]]
    assert {"SELECT on s0.theirs", "owner privileges on s0.theirs"} <= {*texts}
    sentences = {item["text"] for item in result.access_changes}
    assert {"u2 will lose SELECT on s0.theirs", "owner will gain owner privileges on s0.theirs"} <= sentences
    roles_and_tables.converge(manifest, reconciliation_mode="authoritative", approve=True)
    assert roles_and_tables.value("SELECT has_table_privilege('u0', 's0.theirs', 'SELECT WITH GRANT OPTION')")
    _result, access = run_with_report(roles_and_tables, tmp_path, manifest, reconciliation_mode="authoritative")
    assert {row["sign"] for row in access.data["summary"]} <= {"="}


def test_answer_gives_the_reason_of_a_grant_in_a_profile(db: Database, chromium: Chromium, tmp_path: Path) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.pay ()")
    grant = {"privileges": "SELECT", "object": {"type": "table", "name": "pay"}, "reason": "Audit"}
    manifest = {
        "profiles": {"reader": {"login": True, "grants": [grant]}},
        "schemas": [{"name": "s", "profiles": "reader"}],
    }
    run_with_report(db, tmp_path, manifest, check=True)
    rows = {row.subject: row for row in search(Tab(chromium, tmp_path / "report.html"), "s.pay")}
    assert "Audit" in rows["s_reader"].why
