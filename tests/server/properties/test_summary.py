# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the printed summary of random plans with what the server allows before and after the apply.

``SUMMARY_EXAMPLES`` is the number of plans, and ``PROPERTIES=long`` makes them random. The harness checks for every
result of every test that each statement is listed (``plan_coverage.py``).
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import product
from typing import Any, NamedTuple

import psycopg
from hypothesis import given, note
from hypothesis import strategies as st

from tests.support.access_strategies import ROLES, databases
from tests.support.harness import Cluster, Database, Runner
from tests.support.hypothesis_settings import create_settings
from tests.support.leftovers import list_leftovers
from tests.support.summaries import read_blocks

LONG = os.environ.get("PROPERTIES") == "long"
EXAMPLES = int(os.environ.get("SUMMARY_EXAMPLES", "500" if LONG else "15"))

_TABLE_PRIVILEGES = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]

#: For each object of ``databases``: the function that tests a privilege, and the privileges.
_OBJECTS = {
    "s1": ("has_schema_privilege", ["USAGE", "CREATE"]),
    "s2": ("has_schema_privilege", ["USAGE", "CREATE"]),
    **dict.fromkeys(("s1.t", "s2.t"), ("has_table_privilege", _TABLE_PRIVILEGES)),
    **dict.fromkeys(("s1.v", "s2.v", "s2.w"), ("has_table_privilege", ["SELECT"])),
    **dict.fromkeys(("s1.q", "s2.q"), ("has_sequence_privilege", ["SELECT", "UPDATE"])),
    **dict.fromkeys(("s1.f()", "s2.f()"), ("has_function_privilege", ["EXECUTE"])),
}
_VIEWS = ("s1.v", "s2.v", "s2.w")

_HEADING = re.compile(r"[-+~] (?:(?:login|role)s? )?(?P<roles>[\w, ]+?)(?: \(.*?(?:members: (?P<members>[^;]*).*)?\))?")
_ENTRY = re.compile(r" *(?P<sign>[-+]) (?P<privileges>[A-Z, ]+?) on (?P<objects>.*?)(?: \((?!created).*)?")


class RolePrivilege(NamedTuple):
    """A privilege of a role on an object."""

    role: str
    privilege: str
    name: str


class Answers(NamedTuple):
    """The privileges that roles hold, those that they can use without SET ROLE, and their superuser groups."""

    held: set[RolePrivilege]
    usable: set[RolePrivilege]
    superuser_groups: dict[str, list[str]]


def ask_server(db: Database) -> Answers:
    held: set[RolePrivilege] = set()
    for name, (function, privileges) in _OBJECTS.items():
        query = f"SELECT r, p FROM unnest(%s::text[]) r, unnest(%s::text[]) p WHERE {function}(r, %s::text, p)"
        held.update(
            RolePrivilege(role, privilege, name) for role, privilege in db.query(query, ROLES, privileges, name)
        )
    usable = set()
    for item in held:
        schema, dot, _name = item.name.partition(".")
        if item.name in _VIEWS:
            with suppress(psycopg.errors.InsufficientPrivilege), db.connection.transaction(force_rollback=True):
                db.sql(f"SET LOCAL SESSION AUTHORIZATION {item.role}; SELECT a FROM {item.name}")
                usable.add(item)
        elif not dot or RolePrivilege(item.role, "USAGE", schema) in held:
            usable.add(item)
    query = """
        SELECT r, ARRAY(SELECT rolname::text FROM pg_roles WHERE rolsuper AND pg_has_role(r, oid, 'USAGE'))
        FROM unnest(%s::text[]) r
    """
    return Answers(held, usable, dict(db.query(query, ROLES)))


def read_entry(entry: str) -> Iterator[tuple[str, str, str]]:
    """Yield the verb, the privilege and the object of each change in direct access that an entry states."""
    if re.match(r"~ replaces \S+ as the owner of schema s1", entry):
        yield from (("has", privilege, "s1") for privilege in ("USAGE", "CREATE"))
    match = _ENTRY.fullmatch(entry)
    if match is None or "(through SET ROLE)" in entry:
        return
    objects = match["objects"]
    if objects.endswith("that PUBLIC may execute"):
        names = [f"{schema}.f()" for schema in re.findall(r"s[12]", objects)]
        assert objects.startswith(f"{len(names)} function")
    else:
        existing = [part for part in objects.split("; ") if not part.startswith(("future", "column"))]
        names = re.findall(r"s[12][\w.()]*", " ".join(existing))
    privileges = _TABLE_PRIVILEGES if match["privileges"] == "ALL PRIVILEGES" else match["privileges"].split(", ")
    for privilege, name in product(privileges, names):
        if privilege in _OBJECTS.get(name, ("", ()))[1]:
            yield "gain" if match["sign"] == "+" else "lose", privilege, name


def read_summary(summary: list[str]) -> Iterator[tuple[str, RolePrivilege]]:
    """Yield what the printed blocks state. A member "has" its group's gains, which need not be new to it."""
    for heading, entries in read_blocks(summary).items():
        match = _HEADING.fullmatch(heading)
        if match is None:
            continue
        for entry in entries:
            for verb, privilege, name in read_entry(entry):
                yield from ((verb, RolePrivilege(role, privilege, name)) for role in match["roles"].split(", "))
                if verb != "lose" and match["members"]:
                    yield from (("has", RolePrivilege(role, privilege, name)) for role in match["members"].split(", "))


def compare(summary: list[str], before: Answers, after: Answers, text: str) -> int:
    """Check that the summary omits no change and invents none. Return the number of changes."""
    stated = set(read_summary(summary))
    # A role that gains or loses SUPERUSER has one line for everything that follows from that.
    blocks = read_blocks(summary)
    superusers = {
        role for role in ROLES for heading in blocks if "SUPERUSER" in str(blocks[heading]) and role in heading
    }
    both = {item for verb, item in stated if verb == "lose" and ("gain", item) in stated}
    assert not both, f"the summary shows {both} as lost and as gained"
    changes = [("gain", item) for item in after.usable - before.usable]
    changes += [("lose", item) for item in before.usable - after.usable]
    for verb, item in changes:
        inherited = verb == "gain" and ((verb, item._replace(role="PUBLIC")) in stated or ("has", item) in stated)
        # Privileges on all columns amount to the privilege on the table, but the server tests them separately.
        by_columns = f"{item.privilege} on column" in text and item.name.endswith(".t")
        is_listed = (verb, item) in stated or inherited or by_columns or item.role in superusers
        assert is_listed, f"the summary omits that {item.role} will {verb} {item.privilege} on {item.name}"

    for verb, item in stated:
        if item.role == "PUBLIC" or item.role not in ROLES or item.role in superusers:
            continue
        if verb == "has":
            # A superuser gains a view when its owner can read the table again, but members do not inherit SUPERUSER.
            groups = after.superuser_groups[item.role] if item.name in _VIEWS else []
            is_true = item in after.held or any(("gain", item._replace(role=group)) in stated for group in groups)
            assert is_true, f"the summary wrongly says that {item.role} has {item.privilege} on {item.name}"
            continue
        old, new = (before, after) if verb == "gain" else (after, before)
        happens = item in new.usable - old.usable or item in new.held - old.held
        assert happens, f"the summary wrongly says that {item.role} will {verb} {item.privilege} on {item.name}"
    return len(changes)


@st.composite
def manifests(draw: st.DrawFn) -> dict[str, Any]:
    """Draw a manifest that grants and revokes privileges and memberships, and can change the owner of a schema."""
    role = st.sampled_from(ROLES[:5])
    targets = [
        ({"type": "schema", "name": "s2"}, ["USAGE", "CREATE"]),
        ({"type": "table", "schema": "s1", "name": "t"}, _TABLE_PRIVILEGES),
        ({"type": "table", "schema": ["s1", "s2"], "name": "*"}, _TABLE_PRIVILEGES),
        ({"type": "view", "schema": "s2", "name": "*"}, ["SELECT"]),
        ({"type": "sequence", "schema": "s1", "name": "*"}, ["USAGE", "SELECT", "UPDATE"]),
        ({"type": "function", "schema": "s1", "name": "*"}, ["EXECUTE"]),
    ]
    grants = []
    for _number in range(draw(st.integers(0, 5))):
        target, privileges = draw(st.sampled_from(targets))
        chosen = draw(st.lists(st.sampled_from(privileges), min_size=1, max_size=4, unique=True))
        grants.append({"role": draw(st.sampled_from([*ROLES[:5], "PUBLIC"])), "privileges": chosen, "object": target})
    memberships = []
    for group in draw(st.lists(role, max_size=2, unique=True)):
        members = draw(st.lists(role.filter(group.__ne__), max_size=2, unique=True))
        memberships.append({"role": group, "members": members, "exclusive": True})
    schemas = [{"name": name} for name in draw(st.sampled_from([["s1"], ["s1", "s2"]]))]
    if draw(st.booleans()):
        schemas[0]["owner"] = draw(role)
    roles = [{"name": name, "external": True} for name in ROLES[:5]]
    return {"roles": roles, "memberships": memberships, "schemas": schemas, "grants": grants}


def test_summary_states_exactly_the_changes_in_direct_access(server: Cluster, runner: Runner) -> None:
    outcomes: Counter[str] = Counter()

    @create_settings(EXAMPLES, random=LONG, shrink=False)
    @given(databases(server.version), manifests())
    def check_example(setup: list[str], manifest: dict[str, Any]) -> None:
        db = Database(server, runner)
        try:
            db.connection.prepare_threshold = None
            for statement in setup:
                with suppress(psycopg.Error):
                    db.sql(statement.replace("@", db.name))
            before = ask_server(db)
            plan = db.reconcile(manifest, check=True)
            if plan.failed:
                assert plan.error_code != "internal_error", plan
                return
            text = "\n".join(plan.summary)
            note(text)
            result = db.reconcile(manifest, approve=plan.plan_digest)
            assert result.failed == bool(list_leftovers(plan)), result
            outcomes["plans"] += 1
            outcomes["changes"] += compare(plan.summary, before, ask_server(db), text)
        finally:
            db.close()

    check_example()
    print(outcomes)
    assert outcomes["plans"] > EXAMPLES / 2 and outcomes["changes"] > 3 * EXAMPLES, outcomes
