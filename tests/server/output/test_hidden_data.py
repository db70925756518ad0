# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Answer "who can read this column?" from the review alone, and compare that with what each login gets."""

from __future__ import annotations

import csv
import html
import io
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support.closing import as_owner, can
from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.state_store import AdminLogin, create_shop, select_entry

HIDE = select_entry("editors", "t", columns="note", state="absent")
SECRET = "s3cret"

#: The owner's objects, none of whose privileges the manifest declares.
OBJECTS = f"""
INSERT INTO s.t VALUES (1, '{SECRET}');
ALTER TABLE s.t ADD shout text GENERATED ALWAYS AS (note || '!') STORED;
CREATE SCHEMA p; GRANT USAGE ON SCHEMA p TO PUBLIC; CREATE SCHEMA locked;
CREATE VIEW s.accepted AS TABLE s.t; CREATE TABLE s.backup AS SELECT id, note FROM s.t;
CREATE VIEW p.wide AS TABLE s.t; GRANT SELECT ON p.wide TO viewer; GRANT SELECT (id) ON p.wide TO ids;
CREATE VIEW p.narrow AS SELECT id FROM s.t; GRANT SELECT ON p.narrow TO PUBLIC;
CREATE VIEW p.own WITH (security_invoker) AS TABLE s.t; GRANT SELECT ON p.own TO PUBLIC;
CREATE VIEW locked.v AS TABLE s.t; GRANT SELECT ON locked.v TO ids; GRANT SELECT ON s.t TO sidestep;
CREATE MATERIALIZED VIEW p.stored AS SELECT note FROM s.t; GRANT SELECT ON p.stored TO cacher;
CREATE TABLE p.child () INHERITS (s.t); INSERT INTO p.child VALUES (2, '{SECRET}'); GRANT SELECT ON p.child TO heir;
CREATE TABLE p.history AS SELECT note FROM s.t; GRANT SELECT ON p.history TO historian;
CREATE TABLE p.inbox (id int); CREATE RULE r AS ON INSERT TO p.inbox DO INSTEAD SELECT note FROM s.t;
GRANT INSERT ON p.inbox TO asker
"""

#: Each login that can read the column, with its route, the role behind it, and the object that it goes through.
READERS = {
    ("postgres", "superuser", "postgres", ""),
    ("owner", "owner", "owner", ""),
    ("deploy", "owner", "owner", ""),
    ("ann", "granted", "billing", ""),
    ("backup", "predefined role", "pg_read_all_data", ""),
    ("ben", "view", "ben", "s.accepted"),
    ("ben", "namesake", "ben", "s.backup"),
    ("viewer", "view", "viewer", "p.wide"),
    ("cacher", "materialized view", "cacher", "p.stored"),
    ("heir", "partition, child or parent", "heir", "p.child"),
    ("historian", "namesake", "historian", "p.history"),
    ("asker", "rule on INSERT", "asker", "p.inbox"),
    ("shouter", "generated column", "shouter", "s.t"),
    ("sidestep", "view", "PUBLIC", "p.own"),
    ("standby", "REPLICATION", "standby", ""),
}

MANIFEST = {
    "roles": [
        {"name": "editors"},
        {"name": "billing"},
        {"name": "ann", "login": True, "member_of": ["editors", "billing"]},
        {"name": "ben", "login": True, "member_of": "editors"},
        {"name": "cy", "login": True, "member_of": "editors"},
    ],
    "grants": [
        select_entry("editors", "t"),
        select_entry("billing", "t"),
        select_entry("shouter", "t", columns="shout"),
        select_entry("ben", "accepted", allow_bypass=True),
        select_entry("ben", "backup"),
        select_entry("ben", "backup", columns="note", allow_bypass=True),
        {**HIDE, "reason": "personal data"},
    ],
}

STATEMENTS = """
SELECT format('SELECT %I FROM %s', attname, attrelid::regclass) FROM pg_attribute JOIN pg_class AS c ON c.oid = attrelid
WHERE attnum > 0 AND relkind IN ('r', 'v', 'm') AND relnamespace::regnamespace::text IN ('s', 'p', 'locked')
UNION ALL SELECT 'INSERT INTO p.inbox VALUES (1)'
UNION ALL SELECT 'SET ROLE owner; SELECT note FROM s.t'
"""


def read_rows(db: Database, directory: Path) -> list[dict[str, str]]:
    text = OutputFiles(directory, db.name).get("-hidden-data.csv").read_text(encoding="utf-8-sig")
    return list(csv.DictReader(io.StringIO(text)))


def review(db: Database, directory: Path, manifest: dict[str, Any], **options: Any) -> list[dict[str, str]]:
    result = db.reconcile(manifest, output_dir=str(directory), **options)
    assert not result.failed, result
    return read_rows(db, directory)


def list_routes(rows: list[dict[str, str]]) -> set[tuple[str, ...]]:
    return {(login, row["route"], row["role"], row["through"]) for row in rows for login in row["logins"].split(", ")}


def finds_secret(db: Database, login: str) -> bool:
    with db.connect(login) as session:
        for (statement,) in db.query(STATEMENTS):
            try:
                with session.transaction(force_rollback=True):
                    for each in statement.split("; "):
                        cursor = session.execute(each)
                    if SECRET in str(cursor.fetchall()):
                        return True
            except psycopg.errors.InsufficientPrivilege:
                continue
    return False


@pytest.mark.smoke
@pytest.mark.each_version
def test_review_names_every_reader_with_its_route(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    admin = create_shop(db, admin_login)
    db.sql(
        *(
            f"CREATE ROLE {name} LOGIN"
            for name in ("viewer", "ids", "cacher", "heir", "historian", "asker", "shouter", "sidestep")
        ),
        "CREATE ROLE deploy LOGIN NOINHERIT IN ROLE owner; CREATE ROLE backup LOGIN IN ROLE pg_read_all_data",
        "CREATE ROLE standby LOGIN REPLICATION; CREATE ROLE outsider LOGIN; REVOKE UPDATE ON s.t FROM editors",
    )
    as_owner(db, OBJECTS)
    db.converge(MANIFEST, approve=True, **admin)
    rows = review(db, tmp_path, MANIFEST, check=True, **admin)

    assert {route for route in list_routes(rows) if route[0] != "adm"} == READERS
    logins = [name for (name,) in db.query("SELECT rolname::text FROM pg_roles WHERE rolcanlogin")]
    listed = {login for login, route, _role, _through in list_routes(rows) if route != "REPLICATION"}
    assert listed == {login for login in logins if finds_secret(db, login)}
    about = {(row["table"], row["column"], row["restriction"], row["hidden from"], row["reason"]) for row in rows}
    assert about == {("s.t", "note", "hidden column", "editors", "personal data")}
    assert {row["through"]: row["bypass"] for row in rows if row["bypass"]} == dict.fromkeys(
        ("s.accepted", "s.backup"), "accepted"
    )

    page = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    section = page.partition('<h2 id="hidden-data">')[2].partition("</section>")[0]
    assert all(word in section for route in READERS for word in route)
    assert "outsider" not in section


def test_review_lists_all_callers_of_a_function_whose_owner_can_read(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("CREATE ROLE cy LOGIN; CREATE ROLE dee LOGIN")
    definer = "RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT min(note) FROM s.t'"
    as_owner(
        db,
        *(f"CREATE FUNCTION s.{name}() {definer}" for name in ("peek", "other", "powerless")),
        "REVOKE EXECUTE ON FUNCTION s.peek, s.other FROM PUBLIC; GRANT EXECUTE ON FUNCTION s.peek TO ann",
        "GRANT EXECUTE ON FUNCTION s.other TO ben, cy, dee; CREATE VIEW public.v AS SELECT s.other()",
        "GRANT SELECT ON public.v TO cy; CREATE VIEW s.pay AS TABLE s.u; GRANT SELECT ON s.pay TO ben",
    )
    db.sql("ALTER FUNCTION s.powerless OWNER TO ben")
    peek = {"type": "function", "schema": "s", "name": "peek"}
    grants = [
        {**HIDE, "role": "ann"},
        {"role": "ann", "privileges": "EXECUTE", "object": peek, "allow_bypass": True},
        select_entry("editors", "u", columns="id", exclusive=True),
    ]
    rows = review(db, tmp_path, {"grants": grants}, check=True)
    assert {(row["column"], row["logins"], row["through"], row["bypass"]) for row in rows if row["through"]} == {
        ("note", "ann", "s.peek()", "accepted"),
        ("id", "ann", "s.peek()", ""),
        *((column, login, "s.other()", "") for column in ("note", "id") for login in ("ben", "cy")),
        ("id", "ben", "s.pay", "not accepted"),
    }
    assert can(db, "ben", "SELECT s.other()") and can(db, "cy", "TABLE public.v")
    assert not (can(db, "dee", "SELECT s.other()") or can(db, "ann", "SELECT s.powerless()"))


def test_check_mode_describes_the_database_before_the_plan(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.t TO ann; GRANT SELECT ON s.v TO ben")
    hide = {**HIDE, "role": "ann"}
    grants = [select_entry("ann", "t"), hide, select_entry("ben", "v", state="absent"), select_entry("ben", "u")]
    manifest = {"roles": [{"name": name, "login": True} for name in ("ann", "ben")], "grants": grants}

    def list_readers(**options: Any) -> set[str]:
        rows = [row for row in review(db, tmp_path, manifest, **options) if row["column"] == "note"]
        return {route[0] for route in list_routes(rows)} - {"postgres", "owner"}

    assert list_readers(check=True) == {"ann", "ben"}
    assert list_readers(approve=True) == set()


def test_review_lists_each_kind_of_restriction_on_reading(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    as_owner(
        db,
        "CREATE TABLE s.keys (id int, token text) PARTITION BY LIST (id); CREATE TABLE s.k1 PARTITION OF s.keys DEFAULT",
        "CREATE TABLE s.pay (id int, amount int); CREATE TABLE s.vault (id int)",
    )
    grants = [
        select_entry("ann", "k*", future=False),
        select_entry("ann", "keys", state="absent"),
        select_entry("ben", "keys", columns="token"),
        select_entry("ben", "pay", columns="amount", exclusive=True),
        select_entry("ben", "vault", exclusive=True),
        select_entry("ann", "u", privileges="DELETE", state="absent"),
    ]
    rows = review(db, tmp_path, {"grants": grants}, approve=True)
    assert {(row["table"], row["column"], row["restriction"], row["hidden from"]) for row in rows} == {
        ("s.keys", "", "closed table", "ann"),
        ("s.pay", "amount", "exclusive column", "all roles except ben"),
        ("s.vault", "", "exclusive table", "all roles except ben"),
    }
    assert {row["table"] for row in rows if row["logins"] == "ben"} == {"s.keys", "s.pay", "s.vault"}
    assert not any("ann" in row["logins"] for row in rows)


def test_review_lists_the_namesakes_of_a_column_whose_table_is_missing(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    as_owner(db, "ALTER TABLE s.t RENAME TO history; GRANT SELECT ON s.history TO ben")
    rows = review(db, tmp_path, {"grants": [{**HIDE, "role": "ann", "if_exists": True}]}, check=True)
    assert {(row["table"], row["column"], row["hidden from"]) for row in rows} == {("(missing)", "note", "ann")}
    assert ("ben", "namesake", "ben", "s.history") in list_routes(rows)
    assert (
        "s.history" in OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8").partition("(missing")[2]
    )


def test_open_way_around_is_not_accepted_and_names_stay_text(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    column = "=1+<i>x</i>"
    as_owner(
        db,
        f'ALTER TABLE s.t RENAME note TO "{column}"; CREATE VIEW s."<b>" AS TABLE s.t',
        'GRANT SELECT ON s."<b>" TO ann',
    )
    manifest = {"grants": [select_entry("ann", "<b>"), select_entry("ann", "t", columns=column, state="absent")]}
    (row,) = [row for row in review(db, tmp_path, manifest, check=True) if row["logins"] == "ann"]
    assert (row["column"], row["through"], row["bypass"]) == (f"'{column}", "s.<b>", "not accepted")
    page = OutputFiles(tmp_path, db.name).get(".html").read_text(encoding="utf-8")
    assert html.escape(column) in page and "<i>x" not in page and "s.<b>" not in page


def test_file_is_removed_once_nothing_is_hidden_unless_it_was_edited(db: Database, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    files = OutputFiles(tmp_path, db.name)
    for annotation in ("", "checked\n"):
        review(db, tmp_path, {"grants": [HIDE]}, check=True)
        with files.get("-hidden-data.csv").open("a", encoding="utf-8") as stream:
            stream.write(annotation)
        db.reconcile({"grants": [select_entry("ann", "u")]}, check=True, output_dir=files.output_dir)
        assert not files.get("-hidden-data.csv").exists()
        assert len(list(files.directory.glob("*-hidden-data-*.csv"))) == bool(annotation)


def test_tenants_repeat_neither_shared_routes_nor_long_lists(db: Database, tmp_path: Path) -> None:
    tenants = [f"t{number:02}" for number in range(30)]
    staff = [f"member_of_the_support_team_{number:02}" for number in range(60)]
    db.sql("CREATE ROLE support", *(f"CREATE ROLE {name} LOGIN IN ROLE support" for name in staff))
    grants = []
    for name in tenants:
        db.sql(
            f"CREATE ROLE {name}_app LOGIN; CREATE ROLE {name}_bi LOGIN; CREATE SCHEMA {name}",
            f"CREATE TABLE {name}.users (id int, email text); CREATE TABLE {name}.history (email text)",
            f"CREATE VIEW {name}.mailing AS TABLE {name}.users; GRANT USAGE ON SCHEMA {name} TO support, {name}_app",
            f"GRANT SELECT ON {name}.mailing TO support; GRANT SELECT ON {name}.users TO {name}_app",
            f"GRANT USAGE ON SCHEMA {name} TO {name}_bi; GRANT SELECT ON {name}.history TO {name}_bi",
        )
        db.sql(f"CREATE FUNCTION {name}.ping() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1'")
        users = {"type": "table", "schema": name, "name": "users"}
        grants.append({**HIDE, "role": f"{name}_bi", "object": users, "columns": "email"})
    rows = review(db, tmp_path, {"grants": grants}, check=True)

    everywhere = "(all tables listed with this column)"
    assert [row["table"] for row in rows if row["route"] == "superuser"] == [everywhere]
    assert [row["table"] for row in rows if row["route"] == "function"] == [everywhere] * len(tenants)
    rows = [row for row in rows if row["route"] != "function"]
    assert sum(row["route"] == "namesake" for row in rows) == len(tenants)
    (first,) = [row for row in rows if staff[0] in row["logins"]]
    assert [(row["hidden from"], row["logins"]) for row in rows if row["table"] == "t07.users"] == [
        ("t07_bi", "t07_app"),
        ("t07_bi", "t07_bi"),
        ("t07_bi", f"the same as in row number {first['number']}"),
        ("t07_bi", f"see {everywhere}"),
    ]


def test_review_lists_the_logins_that_can_read_the_files_or_grant_themselves_access(
    db: Database, tmp_path: Path
) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("GRANT pg_read_server_files TO ann; CREATE ROLE standby REPLICATION ROLE ben; REVOKE ALL ON s.t FROM owner")
    routes = list_routes(review(db, tmp_path, {"grants": [HIDE]}, check=True))
    assert {(login, role) for login, _route, role, _through in routes} == {
        ("postgres", "postgres"),
        ("ann", "pg_read_server_files"),
        ("ben", "standby"),
        ("owner", "owner"),
    }
