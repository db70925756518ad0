# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Apply an export to a server with a different PostgreSQL version. The access must match, or the run must fail."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, start_another_server


@pytest.fixture(scope="module")
def other_server(server: Cluster) -> Iterator[Cluster]:
    """Start a server on the other side of version 16, which introduced membership options."""
    version = servers.SUPPORTED[-1] if server.version < 16 else servers.SUPPORTED[0]
    if reason := servers.explain_unavailable(version):
        pytest.skip(reason)
    with start_another_server(version) as cluster:
        yield cluster


@pytest.fixture
def target(other_server: Cluster, runner: Runner) -> Iterator[Database]:
    """Create a database on that server."""
    database = Database(other_server, runner)
    yield database
    database.close()


# ---- memberships and inheritance

READS = "SELECT has_table_privilege(%s, 'sx.t', 'SELECT')"


@pytest.mark.versions(max=15)
@pytest.mark.parametrize(("attribute", "inherits"), [("INHERIT", True), ("NOINHERIT", False)])
def test_role_attribute_for_inheritance_becomes_a_membership_option(
    db: Database, target: Database, tmp_path: Path, attribute: str, inherits: bool
) -> None:
    for database in (db, target):
        database.sql("CREATE SCHEMA sx; CREATE TABLE sx.t (a int)")
    db.sql(
        f"CREATE ROLE grp; CREATE ROLE m LOGIN {attribute}; GRANT grp TO m; GRANT pg_read_all_data TO m",
        "GRANT USAGE ON SCHEMA sx TO grp; GRANT SELECT ON sx.t TO grp",
    )
    result = db.export(tmp_path)
    member: Any = "m" if inherits else {"name": "m", "inherit": False}
    assert result["manifest"]["memberships"] == [{"role": ["grp", "pg_read_all_data"], "members": [member]}]
    target.converge(result["manifest"])
    assert db.value(READS, "m") is target.value(READS, "m") is inherits


@pytest.mark.slow
@pytest.mark.versions(min=16)
@pytest.mark.parametrize("attribute", ["INHERIT", "NOINHERIT"])
@pytest.mark.parametrize("inherits", [True, False])
def test_membership_option_for_inheritance_works_before_16_or_fails(
    db: Database, target: Database, tmp_path: Path, attribute: str, inherits: bool
) -> None:
    for database in (db, target):
        database.sql("CREATE SCHEMA sx; CREATE TABLE sx.t (a int)")
    db.sql(
        f"CREATE ROLE grp; CREATE ROLE m LOGIN {attribute}; GRANT grp TO m WITH INHERIT {inherits}",
        "GRANT USAGE ON SCHEMA sx TO grp; GRANT SELECT ON sx.t TO grp",
    )
    manifest = db.export(tmp_path)["manifest"]
    by_attribute = attribute == "INHERIT"
    expected: dict[str, Any] = {"name": "m"}
    if not inherits:
        expected["inherit"] = False
    elif not by_attribute:
        # An older server would otherwise silently treat the membership as not inherited.
        expected["inherit"] = True
    assert manifest["memberships"] == [{"role": "grp", "members": [expected if len(expected) > 1 else "m"]}]
    if inherits is by_attribute:
        target.converge(manifest)
        assert db.value(READS, "m") is target.value(READS, "m") is inherits
    else:
        target.fails(manifest, "unsupported_version", "requires PostgreSQL 16")


# ---- default privileges of PUBLIC

USES = "SELECT has_schema_privilege('m', 'public', 'USAGE'), has_schema_privilege('m', 'public', 'CREATE')"
OWNS = "SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'public'"


@pytest.mark.parametrize(
    "change", ["", "REVOKE USAGE ON SCHEMA public FROM PUBLIC", "GRANT ALL ON SCHEMA public TO PUBLIC"]
)
def test_access_to_the_schema_public_stays_the_same(
    db: Database, target: Database, tmp_path: Path, change: str
) -> None:
    db.sql("CREATE ROLE m", change)
    target.converge(db.export(tmp_path)["manifest"])
    assert db.query(USES) == target.query(USES)
    assert db.value(OWNS) == target.value(OWNS)


# ---- features that an older version does not have


@pytest.mark.versions(min=17)
@pytest.mark.parametrize(
    ("script", "word"),
    [
        ("GRANT grp TO m WITH SET FALSE", "set: false requires PostgreSQL 16"),
        ("CREATE TABLE public.t (a int); GRANT MAINTAIN ON public.t TO m", "MAINTAIN"),
        ("GRANT pg_maintain TO m", "pg_maintain"),
    ],
    ids=["option", "privilege", "role"],
)
def test_features_that_an_older_version_lacks_are_refused(
    db: Database, target: Database, tmp_path: Path, script: str, word: str
) -> None:
    target.sql("CREATE TABLE public.t (a int)")
    db.sql(f"CREATE ROLE grp; CREATE ROLE m; {script}")
    target.fails(db.export(tmp_path)["manifest"], ("unsupported_version", "object_missing"), word)


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=17)
def test_privileges_that_an_older_version_lacks_are_refused(db: Database, target: Database, tmp_path: Path) -> None:
    for database in (db, target):
        database.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql("CREATE ROLE m; GRANT ALL ON s.t TO m")
    target.fails(db.export(tmp_path)["manifest"], "unsupported_version", "MAINTAIN")
