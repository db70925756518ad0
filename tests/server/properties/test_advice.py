# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""On random clusters whose owners are in dangerous groups, one paste of the suggested SQL leads to a passing run.

The harness checks that the SQL gives nobody dangerous access. ``ADVICE_EXAMPLES`` sets the number of clusters.
"""

from __future__ import annotations

import os
from random import Random
from typing import Any

import pytest

from tests.support.harness import Database, paste
from tests.support.summaries import grant

GROUPS = ["postgres", "pg_read_all_data", "pg_execute_server_program", "streamer", "plain", "plain", "rds_iam"]
OWNERS = ["o1", "o2", "o3", "postgres"]
EXTRAS: list[dict[str, Any]] = [
    {},
    {"replication": True},
    {"bypassrls": True, "comment": "Exports"},
    {"superuser": True, "config": {"work_mem": "8MB"}},
    {"createdb": True},
    {"config": {"log_statement": "all"}},
    {"member_of": "pg_read_all_data"},
    {"member_of": "o1"},
]


def create_cluster(db: Database, random: Random) -> None:
    db.sql("CREATE ROLE adm LOGIN CREATEROLE; CREATE ROLE rds_iam; CREATE ROLE streamer REPLICATION; CREATE ROLE plain")
    db.sql(f'CREATE DATABASE "other\'s db" {db.cluster.template}', "GRANT CREATE ON DATABASE postgres TO adm")
    for owner in OWNERS[:-1]:
        # A new member of rds_iam would lock out its creator, which no SQL resolves.
        group = random.choice(GROUPS[:-1] if owner == "o1" else GROUPS)
        db.sql(f"CREATE ROLE {owner} IN ROLE {group}")
    for name in ("team", "ann", "leaver", "new_owner"):
        db.sql(f"SET ROLE {random.choice(['adm', 'NONE'])}; CREATE ROLE {name}; RESET ROLE")
    db.sql(f"GRANT team TO {random.choice(['ann', 'leaver'])}; GRANT {random.choice(GROUPS[:-1])} TO leaver")
    for name in (db.name, "other's db"):
        with db.connect(dbname=name) as session:
            session.execute(f"CREATE SCHEMA s AUTHORIZATION {random.choice(OWNERS)}")
            for table in ("s.a", "s.b", 's."c;\\! d"'):
                session.execute(
                    f"CREATE TABLE {table} (); ALTER TABLE {table} OWNER TO {random.choice([*OWNERS, 'leaver'])}"
                )
                session.execute(f"GRANT INSERT ON {table} TO {random.choice(['team', 'ann', 'leaver'])}")


@pytest.mark.each_version
@pytest.mark.parametrize("seed", range(int(os.environ.get("ADVICE_EXAMPLES", "12"))))
def test_one_paste_leads_to_a_passing_run(db: Database, seed: int) -> None:
    random = Random(seed)  # noqa: S311
    create_cluster(db, random)
    manifest: dict[str, Any] = {
        "roles": [
            {"name": "team"},
            {"name": "new_owner"},
            *({"name": name, **random.choice(EXTRAS)} for name in ("ann", "app")),
        ],
        "memberships": [{"role": "team", "members": random.choice(["ann", "app"])}],
        "retirements": random.choice([[], [{"role": "leaver", "reassign_owned_to": "new_owner"}]]),
    }
    databases = {}
    for name in (db.name, "other's db"):
        schema = random.choice([{}, {}, {"owner": "new_owner", "enforce_owner": True}])
        schemas = [{"name": "s", **schema}, {"name": "fresh", "owner": random.choice(OWNERS)}]
        databases[name] = {
            "schemas": schemas,
            "grants": [grant(random.choice(["team", "app"]), "SELECT", ["s", "fresh"])],
        }
    options: dict[str, Any] = {"login_user": "adm", "login_db": "postgres", "databases": databases}

    first = db.reconcile(manifest, check=random.choice([True, False]), **options)
    print(manifest, databases, first.msg, first.get("suggested_sql"), sep="\n")
    paste(db, first)
    for result in (db.reconcile(manifest, approve=True, **options), db.reconcile(manifest, **options)):
        assert not result.failed, result.msg
    assert not result.changed
