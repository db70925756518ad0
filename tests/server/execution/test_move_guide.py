# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adopt a cluster with the starter project, move it with the guide's commands, and try its logins on the new server."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.paths import CHECKOUT, DATA
from tests.support.starter import CREATE_ADMIN_LOGIN, SECRETS, Project

# The package of PostgreSQL 19 has no pg_dump.
pytestmark = [pytest.mark.slow, pytest.mark.versions(max=18)]

GUIDE = (CHECKOUT / "docs/how-to/move-cluster.md").read_text(encoding="utf-8")
NAMES = {"report_owner": "catalog_viewer", "shop": "library", "--limit production": "--limit staging"}
PASSWORD = "un-guess-able-7"
LOGINS = ("library_app", "guest", "clerk")
SET_PASSWORDS = "; ".join(f"ALTER ROLE {name} PASSWORD '{PASSWORD}'" for name in LOGINS)

DENIED = None

#: A login, its statement, and the number of rows that it returns or changes.
ATTEMPTS = [
    ("library_app", "SELECT nextval('holds_id_seq') UNION TABLE holds", 1),
    ("library_app", "TABLE fines", DENIED),
    ("library_app", "CREATE TEMPORARY TABLE scratch ()", DENIED),
    ("library_app", "SELECT WHERE current_setting('timezone') = 'Asia/Tokyo'", 1),
    ("library_app", "SELECT FROM patrons WHERE email = 'a'", 0),
    ("library_app", "SELECT count_books()", DENIED),
    ("guest", "TABLE catalog.books", 1),
    ("guest", "TABLE public.books", DENIED),
    ("clerk", "TABLE reports.loans", 0),
]

OWNERS_AND_ACLS = """
SELECT oid::regclass::text, relowner::regrole::text,
       ARRAY(SELECT unnest(coalesce(relacl, acldefault('r', relowner)))::text ORDER BY 1)
FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'v', 'm', 'S') ORDER BY 1
"""


def attempt(db: Database, login: str, statement: str) -> int | None:
    with db.connect(login, dbname="library", host="127.0.0.1", password=PASSWORD) as session:
        try:
            return session.execute(statement).rowcount
        except psycopg.errors.InsufficientPrivilege:
            return DENIED


def list_commands(heading: str) -> list[str]:
    """Return the commands between this heading of the guide and the next one."""
    (section,) = [text for text in re.split(r"^#+ (?:\d\. )?", GUIDE, flags=re.M) if text.startswith(f"{heading}\n")]
    return re.findall(r"^\$ (.*)", section, re.M)


def create_admin_login(db: Database) -> None:
    db.sql(CREATE_ADMIN_LOGIN, f"ALTER ROLE access_admin PASSWORD '{PASSWORD}'")


class Move:
    """Two servers that check passwords, and a starter project that moves from the old one to the new one."""

    def __init__(self, old: Database, new: Database, home: Path) -> None:
        self.old = old
        self.new = new
        self.project = Project(old, home)
        self._assignments: list[str] = []
        (home / ".pgpass").touch(0o600)
        (home / ".pgpass").write_text(f"*:*:*:postgres:{servers.PASSWORD}\n*:*:*:access_admin:{PASSWORD}\n")

    def adopt(self, **variables: str) -> None:
        old, project = self.old, self.project
        old.runs(DATA / "moved_cluster.sql", database="postgres", **variables)
        create_admin_login(old)
        old.sql(SET_PASSWORDS, "GRANT library_owner, catalog_viewer TO access_admin")
        project.follow_readme(1)
        project.follow_readme(2)
        # Each server has a database of the test harness.
        (project.path / f"access/databases/{old.name}.yml").unlink(missing_ok=True)
        project.edit("inventory.yml", f"[{old.name}, ", '["app_*", ')
        project.edit("inventory.yml", old.server.socket_directory, "127.0.0.1")
        project.follow_readme(3)
        old.runs(DATA / "moved_cluster.sql", database="postgres", later="1", **variables)
        assert [(login, sql, attempt(old, login, sql)) for login, sql, _rows in ATTEMPTS] == ATTEMPTS
        project.use_clients(self.new.version)
        self.follow("Prepare the move")

    def run(self, *commands: str) -> bool:
        """Run commands of the guide in a shell that has the variables of the earlier ones."""
        self._assignments += [command for command in commands if command.startswith(("OLD=", "NEW="))]
        script = "\n".join(["set -eo pipefail", *self._assignments, *commands])
        for name, db in (("old", self.old), ("new", self.new)):
            script = script.replace(f"{name}.db.example.com", f"127.0.0.1 port={db.server.port}")
        for example, actual in NAMES.items():
            script = script.replace(example, actual)
        return self.project.run(script, **SECRETS)

    def follow(self, *headings: str) -> None:
        for heading in headings:
            assert self.run(*list_commands(heading)), self.project.output

    def switch_inventory(self) -> None:
        self.project.edit("inventory.yml", f"port: {self.old.server.port}", f"port: {self.new.server.port}")

    def verify(self, migrator: str) -> None:
        """Follow the guide's last section, and check every trap of the fixture."""
        new = self.new
        self.follow("Verify the new server")

        assert [(login, sql, attempt(new, login, sql)) for login, sql, _rows in ATTEMPTS] == ATTEMPTS
        before, after = (db.connect(dbname="library") for db in (self.old, new))
        assert after.execute(OWNERS_AND_ACLS).fetchall() == before.execute(OWNERS_AND_ACLS).fetchall()
        after.execute(f"SET ROLE {migrator}; CREATE TABLE reports.returns ()")
        assert attempt(new, "clerk", "TABLE reports.returns") == 0
        new.connect("access_admin").execute("REVOKE clerks FROM clerk")
        assert attempt(new, "clerk", "TABLE reports.returns") is DENIED


@pytest.fixture
def move(server: Cluster, runner: Runner, tmp_path: Path) -> Iterator[Move]:
    with ExitStack() as stack:
        databases = []
        for aged in (True, False):
            databases.append(Database(stack.enter_context(start_another_server(server.version, aged=aged)), runner))
            stack.callback(databases[-1].disconnect)
        yield Move(databases[0], databases[1], tmp_path)


def create_materialized_view(db: Database) -> psycopg.Connection[Any]:
    """Create one that has only the visible book, and return a connection to its database."""
    session = db.connect(dbname="library")
    session.execute(
        "CREATE MATERIALIZED VIEW catalog.shelf AS TABLE public.books;"
        "ALTER MATERIALIZED VIEW catalog.shelf OWNER TO catalog_viewer; REFRESH MATERIALIZED VIEW catalog.shelf"
    )
    return session


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_cluster_is_moved_with_a_superuser(move: Move, tmp_path: Path) -> None:
    move.adopt()
    move.follow("Create an empty cluster", "Dump the old cluster")
    (dump,) = tmp_path.glob("*.sql")
    assert str(move.old.verifier("guest")) in dump.read_text() and dump.stat().st_mode & 0o077 == 0
    move.follow("Restore the dump", "Delete the dump")
    assert not dump.exists()
    move.switch_inventory()
    check = list_commands("Verify the new server")[0]
    assert move.run(check), move.project.output
    move.project.paste_any_sql(move.new)
    move.verify("postgres")


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_cluster_is_moved_without_a_superuser(move: Move) -> None:
    move.adopt(ordinary="1")
    create_materialized_view(move.old)
    # The manifest has neither of these.
    move.old.sql("ALTER ROLE guest SET work_mem = '7MB'; GRANT guest TO library_app WITH ADMIN OPTION")
    create_admin_login(move.new)
    move.switch_inventory()
    move.follow("Prepare the new server")
    check, apply, *compare = list_commands("Create the roles")
    assert move.run(check, apply), move.project.output
    assert not move.run(*compare)
    missing = re.findall(r"^< (.*)", move.project.output, re.M)
    assert missing == ["ALTER ROLE guest SET work_mem TO '7MB';", "GRANT guest TO library_app WITH ADMIN OPTION;"]
    with move.new.connect("access_admin") as session:
        session.execute("".join([*missing, SET_PASSWORDS]))
        assert move.run(*compare), move.project.output
        session.execute("ALTER ROLE guest RESET work_mem; REVOKE guest FROM library_app")

    (restore,) = list_commands("Restore each database")
    assert not move.run(restore) and "permission denied for schema" in move.project.output
    (drop,) = re.findall(r"`(dropdb .*?)`", GUIDE)
    join, leave = list_commands("Permission denied for schema")
    assert move.run(drop, join, restore, leave), move.project.output
    admin = move.new.connect("access_admin", dbname="library")
    assert admin.execute("TABLE catalog.shelf").rowcount == 2
    admin.execute("REFRESH MATERIALIZED VIEW catalog.shelf")
    assert admin.execute("TABLE catalog.shelf").rowcount == 1

    move.project.edit("inventory.yml", "exclude_databases: [", "exclude_databases: [postgres, ")
    move.follow("Compare owners and privileges")
    move.verify("library_owner")
    admin.execute("ALTER VIEW catalog.books OWNER TO library_owner")
    assert not move.run(*list_commands("Compare owners and privileges"))
    assert "< ALTER" in move.project.output and "catalog.books OWNER TO catalog_viewer" in move.project.output


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("emptied", [False, True])
def test_materialized_view_under_row_security_is_restored_only_without_data(move: Move, emptied: bool) -> None:
    move.old.runs(DATA / "moved_cluster.sql", database="postgres")
    session = create_materialized_view(move.old)
    if emptied:
        session.execute("REFRESH MATERIALIZED VIEW catalog.shelf WITH NO DATA")
    move.project.use_clients(move.new.version)
    move.follow("Create an empty cluster", "Dump the old cluster")
    assert move.run(*list_commands("Restore the dump")) == emptied, move.project.output
    restored = move.new.connect(dbname="library")
    restored.execute("REFRESH MATERIALIZED VIEW catalog.shelf")
    assert restored.execute("TABLE catalog.shelf").rowcount == 1


def test_privilege_from_another_grantor_is_restored_once_the_owner_has_granted_it(move: Move) -> None:
    for db in (move.old, move.new):
        create_admin_login(db)
        db.sql("CREATE ROLE lead ROLE access_admin; CREATE ROLE intern")
    move.old.sql("CREATE DATABASE library OWNER access_admin")
    session = move.old.connect("access_admin", dbname="library")
    session.execute("CREATE TABLE books (); GRANT SELECT ON books TO lead WITH GRANT OPTION")
    session.execute("SET ROLE lead; GRANT SELECT ON books TO intern; RESET ROLE")
    move.project.use_clients(move.new.version)
    move.follow("Prepare the new server")
    (restore,) = list_commands("Restore each database")
    (error,) = re.findall(r"The error `(.*?)` means", GUIDE)
    assert not move.run(restore) and error in move.project.output

    session.execute("GRANT SELECT ON books TO intern; SET ROLE lead; REVOKE SELECT ON books FROM intern")
    (drop,) = re.findall(r"`(dropdb .*?)`", GUIDE)
    assert move.run(drop, restore), move.project.output
    move.follow("Compare owners and privileges")
