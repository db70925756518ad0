# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Measure whole plays on installations that are large in one dimension each."""

from __future__ import annotations

import random
import secrets
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from benchmarks.cluster import DATABASE, MORE_LOCKS, Cluster, Command, Cost, Failed, compute_median, start_cluster
from benchmarks.plays import PING, RECONCILE, as_module, in_check_mode, measure_play, write_play, write_yaml

_WRITE = ("SELECT", "INSERT", "UPDATE", "DELETE")

#: The drift that the run "one change" corrects. Every shape declares this privilege.
_ONE_CHANGE = "REVOKE SELECT ON s0.t0 FROM reader"


@dataclass
class Shape:
    """An installation and its manifest.

    Attributes:
        tables: The names of the tables, by schema.
        manifest: The manifest of each database.
        copies: The names of further databases with the same tables.
        host_per_database: Whether each database is an inventory host. Otherwise, one task manages all of them.
        own_manifests: Further entries for individual databases, by name.
        options: Further options of the task.
        on_managed_host: Whether the task runs as a module. Otherwise, it runs in the controller's worker.
        setup: Further statements for a superuser to run once the tables exist.
    """

    tables: dict[str, list[str]]
    manifest: dict[str, Any]
    copies: list[str] = field(default_factory=list)
    host_per_database: bool = False
    own_manifests: dict[str, dict[str, Any]] = field(default_factory=dict)
    options: dict[str, Any] = field(default_factory=dict)
    on_managed_host: bool = False
    setup: list[str] = field(default_factory=list)

    @property
    def databases(self) -> list[str]:
        return [DATABASE, *self.copies]

    @property
    def hosts(self) -> list[str]:
        return self.databases if self.host_per_database else [DATABASE]

    def create_objects(self) -> list[str]:
        """Return the statements that create the schemas and tables."""
        statements = ["CREATE ROLE migrator"]
        for schema in self.tables:
            statements.append(f"CREATE SCHEMA {schema} AUTHORIZATION migrator")
        statements.append("SET ROLE migrator")
        for schema, names in self.tables.items():
            statements.extend(f"CREATE TABLE {schema}.{name} (a int, b int)" for name in names)
        return [*statements, "RESET ROLE", *self.setup]


def grant(
    role: str, schema: str | list[str], name: str | list[str] = "*", privileges: tuple[str, ...] = ("SELECT",)
) -> dict[str, Any]:
    """Return an entry for tables."""
    return {"role": role, "privileges": privileges, "object": {"type": "table", "schema": schema, "name": name}}


def build_base(schema_count: int, table_count: int, database_count: int = 1) -> Shape:
    """Return tables that are spread evenly over schemas, with one group that reads and one login that writes them."""
    tables: dict[str, list[str]] = {}
    for number in range(table_count):
        tables.setdefault(f"s{number % schema_count}", []).append(f"t{number // schema_count}")
    schemas = list(tables)
    manifest = {
        "schemas": [{"name": schemas}],
        "roles": [
            {"name": "reader"},
            {"name": "app", "login": True},
            {"name": "bi", "login": True, "member_of": "reader"},
        ],
        "grants": [grant("reader", schemas), grant("app", schemas, privileges=_WRITE)],
    }
    return Shape(tables, manifest, copies=[f"{DATABASE}{number}" for number in range(1, database_count)])


def build_tenants(size: int) -> Shape:
    """Return a shape in which each tenant has a schema with five tables, two groups and a login."""
    shape = build_base(size, 5 * size)
    all_tables = {"type": "table", "name": "*"}
    shape.manifest["profiles"] = {
        "ro": {"grants": [{"privileges": "SELECT", "object": all_tables}]},
        "rw": {"grants": [{"privileges": _WRITE, "object": all_tables}]},
    }
    shape.manifest["schemas"][0]["profiles"] = ["ro", "rw"]
    for schema in shape.tables:
        shape.manifest["roles"].append({"name": f"{schema}_app", "login": True, "member_of": f"{schema}_rw"})
    return shape


def build_logins(size: int) -> Shape:
    """Return a shape in which each login is a member of three out of 200 groups, each of which reads one schema."""
    shape = build_base(200, 1000)
    groups = []
    for schema in shape.tables:
        group = f"{schema}_readers"
        groups.append(group)
        shape.manifest["roles"].append({"name": group})
        shape.manifest["grants"].append(grant(group, schema))
    chooser = random.Random(1)  # noqa: S311 - every run must get the same memberships
    for number in range(size):
        shape.manifest["roles"].append({"name": f"u{number}", "login": True, "member_of": chooser.sample(groups, 3)})
    return shape


def build_revokes(size: int) -> Shape:
    """Return a shape in which an admin login with CREATEROLE removes the logins that it has created from a group."""
    shape = build_base(2, 20)
    logins = [f"u{number}" for number in range(size)]
    shape.setup = [
        "CREATE ROLE access_admin LOGIN CREATEROLE IN ROLE migrator",
        "SET ROLE access_admin",
        "CREATE ROLE staff",
    ]
    shape.setup += [f"CREATE ROLE {login} LOGIN IN ROLE staff" for login in logins]
    shape.manifest["roles"] += [{"name": "staff"}, *({"name": login, "login": True} for login in logins)]
    shape.manifest["memberships"] = [{"role": "staff", "members": []}]
    shape.options.update(login_user="access_admin", max_member_removals=size)
    return shape


def build_acls(size: int) -> Shape:
    """Return a shape in which no two tables have the same ACL: the bits of a table's number select its readers."""
    shape = build_base(10, size)
    first_number = 0
    logins = [f"u{bit}" for bit in range(size.bit_length())]
    shape.manifest["roles"].extend({"name": login, "login": True} for login in logins)
    for schema, names in shape.tables.items():
        for bit, login in enumerate(logins):
            readable = [name for number, name in enumerate(names, first_number) if number & (1 << bit)]
            if readable:
                shape.manifest["grants"].append(grant(login, schema, readable))
        first_number += len(names)
    return shape


def build_tables(size: int) -> Shape:
    """Return a shape with tables in ten schemas."""
    return build_base(10, size)


def build_views(size: int) -> Shape:
    """Return a shape with views that obey the policies of their tables, ten for each table."""
    shape = build_base(10, max(size // 10, 1))
    tables = [f"{schema}.{name}" for schema, names in shape.tables.items() for name in names]
    shape.setup.append("SET ROLE migrator")
    for table in tables:
        shape.setup.append(f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY")
        shape.setup.append(f"CREATE POLICY tenant ON {table} USING (a = current_setting('app.tenant')::int)")
    for number in range(size):
        table = tables[number % len(tables)]
        shape.setup.append(f"CREATE VIEW {table}_{number} WITH (security_invoker) AS TABLE {table}")
    shape.setup.append("RESET ROLE")
    return shape


def build_databases(size: int) -> Shape:
    """Return a shape in which one task manages databases with 20 tables each."""
    return build_base(2, 20, size)


def build_hosts(size: int) -> Shape:
    """Return a shape in which each inventory host is a database with 20 tables."""
    shape = build_databases(size)
    shape.host_per_database = True
    return shape


def build_services(size: int) -> Shape:
    """Return a shape in which one task manages databases that each have a group and a login of their own."""
    shape = build_databases(size)
    for database in shape.databases:
        group = f"{database}_rw"
        shape.own_manifests[database] = {
            "roles": [{"name": group}, {"name": f"{database}_app", "login": True, "member_of": group}],
            "grants": [grant(group, list(shape.tables), privileges=_WRITE)],
        }
    return shape


def build_passwords(size: int) -> Shape:
    """Return a shape in which each login has a password, which every run compares with its SCRAM verifier."""
    shape = build_base(2, 20)
    logins = [f"u{number}" for number in range(size)]
    shape.manifest["roles"].extend({"name": login, "login": True, "member_of": "reader"} for login in logins)
    shape.options["passwords"] = {login: secrets.token_urlsafe() for login in logins}
    return shape


def build_module(size: int) -> Shape:
    """Return a shape with tables in two schemas, whose task runs as a module."""
    shape = build_base(2, size)
    shape.on_managed_host = True
    return shape


def build_reports(size: int) -> Shape:
    """Return a shape whose task runs as a module, and writes the scripts and reports."""
    shape = build_module(size)
    shape.options["output_dir"] = "reports"
    return shape


#: The function that builds each kind of shape at a given size.
SHAPES: dict[str, Callable[[int], Shape]] = {
    "tenants": build_tenants,
    "logins": build_logins,
    "revokes": build_revokes,
    "acls": build_acls,
    "tables": build_tables,
    "views": build_views,
    "databases": build_databases,
    "services": build_services,
    "hosts": build_hosts,
    "passwords": build_passwords,
    "module": build_module,
    "reports": build_reports,
}


def measure_shape(shape: Shape, version: int, rounds: int, latency: int = 0) -> tuple[dict[str, Cost], int | None]:
    """Measure the plays of a shape on a new server, with a round-trip time of `latency` milliseconds.

    Returns:
        The cost of each run, and max_locks_per_transaction if the default was too low.

    Raises:
        Failed: A play failed, or did not report the expected changes.
    """
    try:
        return _measure_runs(shape, version, rounds, latency, locks=None), None
    except Failed as failure:
        if "max_locks_per_transaction" not in str(failure):
            raise
    return _measure_runs(shape, version, rounds, latency, MORE_LOCKS), MORE_LOCKS


def _measure_runs(shape: Shape, version: int, rounds: int, latency: int, locks: int | None) -> dict[str, Cost]:
    with start_cluster(version, shape.create_objects(), copies=shape.copies, locks=locks, latency=latency) as cluster:
        ping = write_play(cluster.work / "ping.yml", [PING], shape.hosts)
        play = _write_reconcile_play(cluster, shape)
        if shape.on_managed_host:
            ping, play = as_module(ping, cluster.work), as_module(play, cluster.work)
        all_hosts = len(shape.hosts)
        samples: dict[str, list[Cost]] = {"ping": [], "plan": [], "first apply": [], "no-op": [], "one change": []}
        for _round in range(rounds):
            samples["plan"].append(measure_play(cluster, in_check_mode(play), changed_hosts=all_hosts))
        samples["first apply"].append(measure_play(cluster, play, changed_hosts=all_hosts))
        for database in shape.databases:
            cluster.vacuum(database)
        for _round in range(rounds):
            samples["ping"].append(measure_play(cluster, ping, changed_hosts=0))
            samples["no-op"].append(measure_play(cluster, play, changed_hosts=0))
            cluster.execute([_ONE_CHANGE])
            samples["one change"].append(measure_play(cluster, play, changed_hosts=1))
    return {run: compute_median(costs) for run, costs in samples.items()}


def _write_reconcile_play(cluster: Cluster, shape: Shape) -> Command:
    write_yaml(cluster.work / "access.yml", shape.manifest)
    options: dict[str, Any] = {"login_db": "{{ inventory_hostname }}", "manifest": ["access.yml"]}
    if (shape.copies or shape.own_manifests) and not shape.host_per_database:
        options = {"databases": {database: ["access.yml"] for database in shape.databases}}
    for database, manifest in shape.own_manifests.items():
        write_yaml(cluster.work / f"{database}.yml", manifest)
        options["databases"][database].append(f"{database}.yml")
    options.update(shape.options)
    return write_play(cluster.work / "site.yml", [{RECONCILE: options}], shape.hosts)
