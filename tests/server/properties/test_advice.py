# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""On random clusters whose owners are in dangerous groups, following the output leads to a passing drift check.

No COMMIT of the suggested SQL may cut a login off, or give dangerous access. ``ADVICE_EXAMPLES`` sets the number of clusters.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from random import Random
from typing import Any

import pytest

from tests.support.following import follow
from tests.support.harness import Database
from tests.support.services import RDS, Imitation
from tests.support.summaries import grant

EXAMPLES = int(os.environ.get("ADVICE_EXAMPLES", "8"))
LOGINS = ["ann", "web"]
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
    for role in ("team", "ann LOGIN", "web LOGIN", "leaver", "new_owner"):
        db.sql(f"SET ROLE {random.choice(['adm', 'NONE'])}; CREATE ROLE {role}; RESET ROLE")
    db.sql(f"GRANT team TO {random.choice(['ann', 'leaver'])}; GRANT {random.choice(GROUPS[:-1])} TO leaver")
    db.sql(random.choice(["ALTER ROLE web SUPERUSER", "GRANT leaver TO web", "GRANT team TO web"]))
    for name in (db.name, "other's db"):
        with db.connect(dbname=name) as session:
            session.execute(f"CREATE SCHEMA s AUTHORIZATION {random.choice(OWNERS)}")
            session.execute('CREATE TABLE s.a (); CREATE TABLE s."c;\\! d" (); CREATE VIEW s.v AS TABLE s.a')
            session.execute("GRANT USAGE ON SCHEMA s TO ann, web")
            for relation in ("s.a", "s.v", 's."c;\\! d"'):
                session.execute(f"ALTER TABLE {relation} OWNER TO {random.choice([*OWNERS, 'leaver', 'web'])}")
                session.execute(f"GRANT SELECT, INSERT ON {relation} TO {random.choice(['team', 'leaver', *LOGINS])}")


def list_pull_requests(db: Database, random: Random) -> list[dict[str, Any]]:
    """Return the options of a random change: its new access, and then with the transfers, retirement and demotion."""
    roles = [
        {"name": "team"},
        {"name": "new_owner"},
        {"name": "ann", "login": True, **random.choice(EXTRAS)},
        {"name": "app", **random.choice(EXTRAS)},
    ]
    memberships = [{"role": "team", "members": random.sample(["app", *LOGINS], 2)}]
    retirements = random.choice([[], [{"role": "leaver", "reassign_owned_to": "new_owner"}]])
    same_owners, new_owners = {}, {}
    for name in (db.name, "other's db"):
        fresh = {"name": "fresh", "owner": random.choice(OWNERS)}
        view = {"role": LOGINS, "privileges": "SELECT", "object": {"type": "view", "schema": "s", "name": "v"}}
        grants = [grant(random.sample(["team", "app", "web"], 2), "SELECT", ["s", "fresh"]), view]
        transfer = random.choice([{}, {"owner": "new_owner", "enforce_owner": True}])
        same_owners[name] = {"schemas": [{"name": "s"}, fresh], "grants": grants}
        new_owners[name] = {"schemas": [{"name": "s", **transfer}, fresh], "grants": grants}

    web = {"name": "web", "login": True, "superuser": db.attribute("web", "rolsuper")}
    additions = {"roles": [*roles, web], "memberships": memberships}
    retired = {**additions, "retirements": retirements}
    demoted = {**retired, "roles": [*roles, {**web, "superuser": False}]}
    changes = [(additions, same_owners), (additions, new_owners), (retired, new_owners), (demoted, new_owners)]
    print(*changes[-1], sep="\n")
    login = {"login_user": "adm", "login_db": "postgres"}
    return [{"manifest": manifest, "databases": databases, **login} for manifest, databases in changes]


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("seed", range(EXAMPLES))
def test_output_leads_to_a_passing_check(db: Database, seed: int) -> None:
    random = Random(seed)  # noqa: S311
    create_cluster(db, random)
    assert follow(db, list_pull_requests(db, random), LOGINS)


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("seed", range(EXAMPLES, EXAMPLES + EXAMPLES // 3))
def test_output_leads_to_a_passing_check_on_a_service(service: Callable[[Imitation], Database], seed: int) -> None:
    random = Random(seed)  # noqa: S311
    db = service(RDS)
    create_cluster(db, random)
    db.sql("GRANT rds_superuser TO adm")
    assert follow(db, list_pull_requests(db, random), LOGINS)
