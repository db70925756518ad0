# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Compare the verdict on random views and partitions with the markers that a restricted login reads from them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from itertools import product
from random import Random
from typing import Any

import psycopg
import pytest

from tests.support.closing import is_green, list_offered
from tests.support.harness import Database
from tests.support.properties import LONG
from tests.support.state_store import AdminLogin

#: A marker names the table that stores it, its column and its row's tenant.
MARKER = re.compile(r"<(\w\.\w+)/([ab])/(\w+)>")
TENANTS = ("ann", "readers", "owner", "viewer")

ROLES = """
CREATE ROLE ann LOGIN; CREATE ROLE readers; CREATE ROLE owner; CREATE ROLE viewer;
CREATE SCHEMA s AUTHORIZATION owner; CREATE SCHEMA marts AUTHORIZATION owner; CREATE SCHEMA p AUTHORIZATION owner;
GRANT ALL ON SCHEMA s, marts, p TO viewer
"""


@dataclass
class World:
    """A random database. ann has the pattern for s, she or her group has that for marts, and p is unlisted."""

    db: Database
    random: Random
    columns: dict[str, list[str]] = field(default_factory=dict)
    lineage: dict[str, list[str]] = field(default_factory=dict)
    secured: set[str] = field(default_factory=set)
    closed: set[tuple[str, str]] = field(default_factory=set)
    approximate: set[str] = field(default_factory=set)
    #: By view, the relations that it reads with the privileges of its reader.
    passed_on: dict[str, set[str]] = field(default_factory=dict)
    accepted: set[str] = field(default_factory=set)
    grants: list[dict[str, Any]] = field(default_factory=list)

    def run(self, role: str, statement: str) -> None:
        print(f"SET ROLE {role}; {statement};")
        self.db.sql(f"SET ROLE {role}; {statement}; RESET ROLE")

    def add_entry(self, role: str, relation: str, **more: Any) -> None:
        schema, name = relation.split(".")
        target = {"type": "table", "schema": schema, "name": name}
        self.grants.append({"role": role, "privileges": "SELECT", "object": target, **more})

    def add_family(self, number: int) -> None:
        """Create a table, perhaps with partitions or inheritance children, and restrict some of them."""
        root, is_partitioned = f"s.t{number}", self.random.random() < 0.4
        columns = ["a", "b"]
        definition = "part int, tenant name, a text, b text"
        if self.random.random() < 0.3:
            columns.append("g")
            definition += ", g text GENERATED ALWAYS AS (lower(a)) STORED"
        self.run("owner", f"CREATE TABLE {root} ({definition}){' PARTITION BY LIST (part)' * is_partitioned}")
        family = {root: [root]}
        for part in range(self.random.randint(is_partitioned, 2)):
            child = f"{self.random.choice('sp')}.t{number}_{part}"
            clause = f"PARTITION OF {root} FOR VALUES IN ({part})" if is_partitioned else f"() INHERITS ({root})"
            self.run("owner", f"CREATE TABLE {child} {clause}")
            family[child] = [child, root]
        for part, table in enumerate(family, -1):
            rows = ", ".join(f"({part}, '{name}', '<{table}/a/{name}>', '<{table}/b/{name}>')" for name in TENANTS)
            if table != root or not is_partitioned:
                self.run("owner", f"INSERT INTO {table} (part, tenant, a, b) VALUES {rows}")
            self.columns[table] = columns
            self.restrict(table, can_close=table == root)
        self.lineage.update(family)

    def restrict(self, table: str, *, can_close: bool) -> None:
        if self.random.random() < 0.35:
            forced = ", FORCE ROW LEVEL SECURITY" * (self.random.random() < 0.3)
            self.run("owner", f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY{forced}")
            self.run("owner", f"CREATE POLICY own ON {table} USING (tenant = current_user)")
            if self.random.random() < 0.3:
                self.run("owner", f"CREATE POLICY every ON {table} TO viewer USING (true)")
            self.secured.add(table)
        draw = self.random.random()
        if draw < 0.3 and table.startswith("s."):
            self.add_entry("ann", table, columns="a", state="absent")
            self.closed.add((table, "a"))
        elif draw < 0.45 and can_close:
            self.add_entry("ann", table, state="absent")
            self.closed.update((table, column) for column in "ab")

    def add_view(self, number: int) -> None:
        view = f"{self.random.choice(['s', 'marts', 'p'])}.v{number}"
        source, other = self.random.choices(sorted(self.columns), k=2)
        first, second = self.random.choice(self.columns[source]), self.random.choice(self.columns[other])
        # The query, the relations that it reads, and whether each of its columns is a plain copy.
        query, sources, is_plain = self.random.choice(
            [
                (f"SELECT {first} AS x, {first} AS y FROM {source}", [source], True),
                (f"SELECT {first} AS x, {self.columns[source][-1]} AS y FROM {source}", [source], True),
                (f"SELECT l.{first} AS x, r.{second} AS y FROM {source} l FULL JOIN {other} r ON false", [source, other], True),
                (f"SELECT lower({first}) AS x, {self.columns[source][-1]} AS y FROM {source}", [source], False),
                (f"SELECT w::text AS x, {first} AS y FROM {source} AS w", [source], False),
                (f"WITH c AS (SELECT {first} FROM {source}) SELECT {first} AS x, {first} AS y FROM c", [source], False),
                (f"SELECT {first} AS x, '' AS y FROM {source} UNION SELECT '', {second} FROM {other}", [source, other], False),
            ]
        )  # fmt: skip
        owner = self.random.choice(["owner", "owner", "viewer"])
        kinds = [f"VIEW {view}", f"VIEW {view}", f"MATERIALIZED VIEW {view}"]
        if self.db.version >= 15:
            kinds.append(f"VIEW {view} WITH (security_invoker)")
        kind = self.random.choice(kinds)
        self.run("postgres", f"GRANT SELECT ON ALL TABLES IN SCHEMA s, marts, p TO {owner}")
        self.run(owner, f"CREATE {kind} AS {query}")
        self.columns[view] = ["x", "y"]
        if "MATERIALIZED" not in kind:
            below = [self.passed_on.get(each, ()) for each in sources]
            self.passed_on[view] = set(sources if "invoker" in kind else ()).union(*below)
        if not is_plain or not self.approximate.isdisjoint(sources):
            self.approximate.add(view)

    def is_forbidden(self, role: str, table: str, column: str, tenant: str) -> bool:
        is_foreign = tenant != role and not self.secured.isdisjoint(self.lineage[table])
        return is_foreign or any((each, column) in self.closed for each in self.lineage[table])

    def find_leaks(self) -> set[str]:
        """Return the relations in which ann reads a forbidden marker, with or without SET ROLE."""
        leaks = set()
        with self.db.connect("ann") as session:
            for role in ("ann", "readers"):
                session.execute(f"SET ROLE {role}")
                for relation, columns in self.columns.items():
                    for column in columns:
                        try:
                            text = str(session.execute(f"SELECT DISTINCT {column} FROM {relation}").fetchall())
                        except psycopg.errors.InsufficientPrivilege:
                            continue
                        if any(self.is_forbidden(role, *marker) for marker in MARKER.findall(text)):
                            leaks.add(relation)
        return leaks


@pytest.mark.each_version
@pytest.mark.parametrize("example", range(150 if LONG else 3))
def test_verdict_agrees_with_the_markers(db: Database, admin_login: AdminLogin, random: Random, example: int) -> None:
    del example
    db.sql(ROLES, f"ALTER ROLE ann {random.choice(['INHERIT', 'NOINHERIT'])}; GRANT readers TO ann")
    admin = admin_login("ann", "readers")
    if admin:
        db.sql("GRANT owner, viewer TO adm")
    world = World(db, random)
    for number in range(3):
        world.add_family(number)
    for number in range(10):
        world.add_view(number)
    holders = {"s": "ann", "marts": random.choice(["ann", "readers"])}
    for schema, holder in holders.items():
        world.add_entry(holder, f"{schema}.*", future=False)
    for relation in sorted(world.columns.keys() - world.lineage.keys()):
        holder = holders.get(relation.partition(".")[0])
        if holder and random.random() < 0.4:
            is_accepted = random.random() < 0.5
            world.add_entry(holder, relation, allow_bypass=is_accepted)
            world.accepted.update([relation] * is_accepted)
    if any(entry.get("columns") for entry in world.grants):
        # Every table has a column a. Accepting that name must accept no way to the hidden columns themselves.
        for schema in ("s", "p"):
            world.add_entry("ann", f"{schema}.*", columns="a", allow_bypass=True)
    manifest = {"grants": world.grants}
    print(manifest)

    guards = db.reconcile(manifest, **admin).find_findings("unsafe_plan")
    assert not db.reconcile(manifest, approve=True, **admin).failed
    warnings = db.changes_nothing(manifest, **admin).find_findings("restriction_bypassed")
    reported = {name for each in warnings for name in each["objects"]}
    print(*(each["message"] for each in warnings), sep="\n")
    assert {name for each in guards for name in each["objects"]} == reported
    leaks = world.find_leaks()
    repeated = {view for view, sources in world.passed_on.items() if sources & leaks}
    assert leaks - world.accepted - repeated <= reported
    assert reported - leaks <= world.approximate
    assert reported.isdisjoint(world.accepted)
    assert is_green(db, manifest, admin) == (not reported)
    assert is_green(db, {"grants": world.grants + list_offered(warnings)}, admin)


@pytest.mark.each_version
@pytest.mark.parametrize("example", range(60 if LONG else 1))
def test_no_routine_returns_closed_data_unreported(
    db: Database, admin_login: AdminLogin, random: Random, example: int
) -> None:
    del example
    db.sql(ROLES, f"ALTER ROLE ann {random.choice(['INHERIT', 'NOINHERIT'])}; GRANT readers TO ann")
    admin = admin_login("ann", "readers")
    db.sql("GRANT owner, viewer TO adm" if admin else "SELECT")
    world = World(db, random)
    for number in range(4):
        world.add_family(number)
    routines = [f"{random.choice(['s', 'marts', 'p'])}.f{number}()" for number in range(8)]
    for routine in routines:
        owner, table = random.choice(["owner", "viewer"]), random.choice(sorted(world.lineage))
        if random.random() < 0.3:
            world.run("owner", f"GRANT SELECT ON {table} TO viewer")
        body = f"SELECT string_agg({random.choice('ab')}, chr(32)) FROM {table}"
        world.run(owner, f"CREATE FUNCTION {routine} RETURNS text LANGUAGE sql SECURITY DEFINER AS '{body}'")
        grantee = random.choice(["PUBLIC", "readers", "ann", owner])
        world.run(owner, f"REVOKE ALL ON FUNCTION {routine} FROM PUBLIC; GRANT ALL ON FUNCTION {routine} TO {grantee}")
    world.run(
        "owner", f"GRANT USAGE ON SCHEMA {random.choice(['marts', 'p'])} TO {random.choice(['PUBLIC', 'readers'])}"
    )
    world.add_entry("ann", "s.*", future=False)
    manifest = {"grants": world.grants}
    assert not db.reconcile(manifest, approve=True, **admin).failed
    warnings = db.changes_nothing(manifest, **admin).find_findings("restriction_bypassed")

    world.secured.clear()  # Row security alone does not make a routine count.
    leaks = set()
    with db.connect("ann") as session:
        for role, routine in product(("ann", "readers"), routines):
            session.execute(f"SET ROLE {role}")
            try:
                text = str(session.execute(f"SELECT {routine}").fetchall())
            except psycopg.errors.InsufficientPrivilege:
                continue
            leaks.update(routine for marker in MARKER.findall(text) if world.is_forbidden(role, *marker))
    assert leaks <= {name for each in warnings for name in each["objects"]}
