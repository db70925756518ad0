# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Count the network round trips between the module and the server."""

from __future__ import annotations

from functools import partial
from typing import Any, NamedTuple

import pytest

from tests.support import patches
from tests.support.harness import Database
from tests.support.summaries import grant
from tests.support.tenants import READER, TENANT, Tenants
from tests.support.traffic import Traffic, record_traffic


class Counts(NamedTuple):
    round_trips: int
    statements: int


def create_tenants(db: Database, prefix: str, count: int) -> dict[str, Any]:
    """Create schemas with objects of several types, and return a manifest with groups and a login for each."""
    schemas = [f"{prefix}{number}" for number in range(count)]
    for schema in schemas:
        db.sql(
            f"CREATE SCHEMA {schema}",
            "; ".join(f"CREATE TABLE {schema}.t{number} (id serial)" for number in range(20)),
            f"CREATE VIEW {schema}.v AS TABLE {schema}.t0",
            f"CREATE FUNCTION {schema}.f() RETURNS int LANGUAGE sql AS 'SELECT 1'",
        )
    privileges = {"base_table": "INSERT", "view": "SELECT", "sequence": "USAGE", "function": "EXECUTE"}
    grants = [{"privileges": name, "object": {"type": kind, "name": "*"}} for kind, name in privileges.items()]
    return {
        "profiles": {"rw": {"grants": grants}},
        "schemas": [{"name": schemas, "profiles": ["rw"]}],
        "roles": [{"name": f"{schema}_app", "login": True, "member_of": f"{schema}_rw"} for schema in schemas],
    }


def watches_blockers(traffic: Traffic) -> bool:
    # The run can end before the watcher has sent more than BEGIN.
    return len(traffic.trips) <= 1 or any("pg_blocking_pids" in statement for statement in traffic.statements)


def count_run(db: Database, manifest: dict[str, Any], *, check: bool) -> Counts:
    with record_traffic(db.server.socket_directory, db.server.port) as (directory, connections):
        result = db.reconcile(manifest, check=check, login_unix_socket=directory)
    assert not result.failed, result
    main, store, *others = connections
    # A slow statement also starts the watcher for blocking sessions, whose queries run in parallel.
    assert all(map(watches_blockers, others))
    return Counts(main.round_trips + store.round_trips, len(result.sql))


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("has_store", [False, True])
def test_round_trips_are_few_and_independent_of_size(db: Database, has_store: bool) -> None:
    if has_store:
        db.converge({"roles": [{"name": "guest", "login": True, "until": "2099-01-01"}]})
    small, large = create_tenants(db, "a", 1), create_tenants(db, "b", 6)
    for run, limit in (("plan", 13), ("apply", 17), ("no-op", 12)):
        few, many = (count_run(db, manifest, check=run == "plan") for manifest in (small, large))
        if run == "no-op":
            assert few.statements == many.statements == 0
        else:
            assert many.statements > 5 * few.statements
        assert few.round_trips == many.round_trips <= limit + 4 * has_store, run


@pytest.mark.parametrize("is_superuser", [True, False])
def test_cluster_needs_few_round_trips(db: Database, is_superuser: bool) -> None:
    tenants = Tenants(db, {} if is_superuser else db.create_admin())
    for connection_count, most_trips in ((4, 34), (3, 13)):
        with record_traffic(db.server.socket_directory, db.server.port) as (directory, connections):
            assert not tenants.run(READER, {"t_a*": TENANT}, login_unix_socket=directory).failed
        used = [each for each in connections if not watches_blockers(each)]
        assert len(used) == connection_count
        assert sum(len(each.trips) for each in used) <= most_trips
        # No round trip only begins a transaction.
        assert not any("pg_backend_pid()," in trip[-1] for each in used for trip in each.trips)


def test_databases_that_wait_for_the_store_share_a_read(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    databases = {
        name: {"grants": [grant("app", "SELECT", "s", "t", until=f"{year}-01-01")]}
        for year, name in enumerate(tenants.names, 2097)
    }
    assert not tenants.run(READER, databases).failed
    patch = partial(patches.gather_store_reads, 3)
    with record_traffic(db.server.socket_directory, db.server.port) as (directory, connections):
        result = tenants.run(READER, databases, patch=patch, login_unix_socket=directory)
    # With the records of another database, each would change its expiry.
    assert not (result.failed or result.changed), result
    # Two reads belong to the cluster part.
    assert 2 < sum("max_duration" in statement for each in connections for statement in each.statements) <= 4


def test_groups_with_temporary_access_share_their_queries(db: Database) -> None:
    db.sql("CREATE SCHEMA s CREATE TABLE t (id int)")

    def count_trips(count: int) -> int:
        policy = {"eligible": "pat", "max_duration": "1h"}
        groups = [{"name": f"g{number}", "temporary_access": policy} for number in range(count)]
        manifest = {
            "roles": [{"name": "pat", "login": True}, *groups],
            "grants": [grant(group["name"], "SELECT", "s", "t") for group in groups],
            "assertions": [{"role": "pat", "may_not": "write"}],
        }
        return count_run(db, manifest, check=True).round_trips

    assert count_trips(1) == count_trips(5)


def test_manifest_without_schemas_reads_no_objects(db: Database) -> None:
    manifest = create_tenants(db, "a", 1)
    db.converge(manifest)
    counts = []
    for each in (manifest, {"roles": manifest["roles"]}):
        with db.statements() as sent:
            assert not db.reconcile(each).changed
        counts.append(sum("json_object_agg" in statement for statement in sent))
    assert counts[0] == counts[1] + 1
