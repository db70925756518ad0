# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Measure each job that users run, one after the other, on the same installation."""

from __future__ import annotations

import secrets
from dataclasses import replace
from typing import Any

from benchmarks.cluster import MORE_LOCKS, Cluster, Command, Cost, Failed, compute_median, start_cluster
from benchmarks.plays import PING, RECONCILE, call_playbook, measure_play, write_play, write_yaml
from benchmarks.shapes import Shape, build_base, grant

TABLES_PER_LOGIN = 4

#: The manifests of the whole cluster and of each database, for the options and variables of the same names.
_FILES: dict[str, Any] = {"manifest": ["roles.yml"], "databases": {"bench*": ["grants.yml"]}}

#: Makes every recorded expiry due.
_BACKDATE = """
DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT table_name FROM information_schema.columns
                WHERE table_schema = 'role_reconcile' AND column_name = 'until' LOOP
        EXECUTE format('UPDATE role_reconcile.%I SET until = now() WHERE until > now()', name);
    END LOOP;
END $$
"""


class _Installation:
    """The manifests and passwords, which the jobs extend."""

    def __init__(self, cluster: Cluster, shape: Shape, size: int) -> None:
        self.cluster = cluster
        self.schemas = list(shape.tables)
        self.tables = [(schema, name) for schema, names in shape.tables.items() for name in names]
        self.logins = [f"u{number}" for number in range(max(size // TABLES_PER_LOGIN, 1))]
        self.roles: list[dict[str, Any]] = [
            *shape.manifest["roles"],
            {"name": "editor", "temporary_access": {"eligible": "reader", "max_duration": "8h"}},
            *({"name": login, "login": True, "managed_password": True, "member_of": "reader"} for login in self.logins),
        ]
        self.grants = [*shape.manifest["grants"], grant("editor", self.schemas, privileges=("SELECT", "UPDATE"))]
        self.memberships: list[dict[str, Any]] = []
        self._fingerprint_key = secrets.token_hex()
        self.change_passwords()

    def change_passwords(self) -> None:
        self._passwords = {login: secrets.token_urlsafe() for login in self.logins}

    def write_apply(self, **options: Any) -> Command:
        """Write the current manifests, and return a play that applies them."""
        work = self.cluster.work
        write_yaml(work / "roles.yml", {"roles": self.roles, "memberships": self.memberships})
        write_yaml(work / "grants.yml", {"schemas": [{"name": self.schemas}], "grants": self.grants})
        options.update(_FILES, passwords=self._passwords, fingerprint_key=self._fingerprint_key)
        return write_play(work / "site.yml", [{RECONCILE: options}])

    def close_access(self) -> None:
        """Add one entry of each kind that closes access."""
        self.roles += [{"name": "support"}, {"name": "dba", "inherit": False, "member_of": "reader"}]
        self.grants += [
            {**grant("app", self.schemas, privileges=("DELETE",)), "exclusive": True},
            {**grant("reader", self.schemas, privileges=("UPDATE",)), "state": "absent"},
            {**grant("support", self.schemas), "future": False},
            {**grant("support", self.schemas), "columns": ["b"], "state": "absent"},
        ]

    def add_expiries(self) -> None:
        """Give each login a membership and a grant that expire."""
        until = "2099-01-01"
        self.roles.append({"name": "project"})
        members = [{"name": login, "until": until} for login in self.logins]
        self.memberships.append({"role": "project", "members": members})
        for login, (schema, table) in zip(self.logins, self.tables):
            self.grants.append({**grant(login, schema, table, ("INSERT",)), "until": until})


def measure_jobs(size: int, databases: int, version: int, rounds: int, latency: int = 0) -> dict[str, Cost]:
    """Return the median cost of each job with `size` tables in each database. Each round has a new server.

    Raises:
        Failed: A job failed, or did not do its work.
    """
    samples = [_run_jobs(size, databases, version, latency) for _round in range(rounds)]
    return {job: compute_median([costs[job] for costs in samples]) for job in samples[0]}


def _run_jobs(size: int, databases: int, version: int, latency: int) -> dict[str, Cost]:
    shape = build_base(2, size, databases)
    objects = shape.create_objects()
    with start_cluster(version, objects, copies=shape.copies, locks=MORE_LOCKS, latency=latency) as cluster:
        installation = _Installation(cluster, shape, size)
        costs = {}

        def run(job: str, play: Command, *, changes: bool, shows: str = "") -> None:
            costs[job] = measure_play(cluster, play, changed_hosts=int(changes), shows=shows)
            for database in shape.databases if changes else ():
                cluster.vacuum(database)

        def call(playbook: str, **variables: Any) -> Command:
            return call_playbook(cluster.work, playbook, {"login_db": "postgres", **variables})

        run("ping", write_play(cluster.work / "ping.yml", [PING]), changes=False)
        run("first apply", installation.write_apply(), changes=True)
        run("no-op", installation.write_apply(), changes=False)
        run("no-op with reports", installation.write_apply(output_dir="reports"), changes=False)
        if len(list(cluster.work.glob("reports/*/bench*.html"))) != databases:
            raise Failed("the play did not write a report for each database")
        run("export", call("export", databases="bench*"), changes=True)
        run("`who_can`, one table", call("who_can", **_FILES, table="s0.t0"), changes=False, shows="reader")
        run("`who_can`, unfiltered", call("who_can", **_FILES), changes=False, shows="reader")
        request = {"group": "editor", "member": "u0", "duration": "1h", "reason": "benchmark", "requested_by": "u0"}
        run("temporary access", call("grant_temporary_access", **_FILES, **request), changes=True)

        installation.close_access()
        run("apply closed access", installation.write_apply(), changes=True)
        installation.add_expiries()
        run("apply expiring access", installation.write_apply(), changes=True)

        installation.change_passwords()
        installation.grants.append(grant("reader", "s0", "missing"))
        verifiers = _read_verifiers(cluster)
        costs["rotation after a refused apply"], output = cluster.measure(
            replace(installation.write_apply(), exit_codes=(2,))
        )
        if len(_read_verifiers(cluster) - verifiers) != len(installation.logins):
            raise Failed(f"the refused apply did not rotate every password:\n{output}")

        run("expiry job, nothing due", call("revoke_expired"), changes=False)
        cluster.execute([_BACKDATE], "postgres")
        run("expiry job, everything due", call("revoke_expired"), changes=True)
    return costs


def _read_verifiers(cluster: Cluster) -> set[tuple[str, str]]:
    with cluster.connect() as connection:
        return set(connection.execute("SELECT rolname, rolpassword FROM pg_authid"))
