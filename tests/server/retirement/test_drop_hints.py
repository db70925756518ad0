# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow the hints of `drop_blocked` without a second thought.

The hints must be sufficient, and must never lead to DROP OWNED without a new owner while the role owns objects in any
database.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import product
from typing import Any, NamedTuple

import pytest

from tests.support.harness import Database

#: Objects that a role ({r}, number {n}) can own.
OWNED = {
    "table": "CREATE TABLE public.{r}_t (); ALTER TABLE public.{r}_t OWNER TO {r}",
    "schema": "CREATE SCHEMA {r}_s AUTHORIZATION {r}",
    "large object": "SELECT lo_create({n}); ALTER LARGE OBJECT {n} OWNER TO {r}",
}
#: Other dependencies on the role.
TIED = {
    "privileges": "GRANT SELECT ON public.common TO {r}",
    "own default privileges": "ALTER DEFAULT PRIVILEGES FOR ROLE {r} GRANT SELECT ON TABLES TO other",
    "default privileges": "ALTER DEFAULT PRIVILEGES FOR ROLE other GRANT SELECT ON TABLES TO {r}",
    "policy": "CREATE POLICY {r}_p ON public.common TO {r}",
    "shared policy": "CREATE POLICY {r}_p ON public.common TO {r}, other",
    "user mapping": "CREATE USER MAPPING FOR {r} SERVER srv",
}
TIED["everything"] = "; ".join(text for name, text in TIED.items() if name != "shared policy")
HERE, ELSEWHERE = "here", "elsewhere"


class RetiredRole(NamedTuple):
    """A role to retire, with its objects, its other dependencies, and the databases that contain them."""

    name: str
    owned: str
    owns: tuple[str, ...]
    tied: str
    ties: tuple[str, ...]

    def statements(self, database: str) -> list[str]:
        texts = [OWNED[self.owned]] if database in self.owns else []
        texts += [TIED[self.tied]] if database in self.ties else []
        return [text.format(r=self.name, n=self.name[1:]) for text in texts]


DATABASES = ((HERE,), (ELSEWHERE,), (HERE, ELSEWHERE))
RETIRED_ROLES = [
    RetiredRole(f"r{number}", owned, owns, tied, ties)
    for number, (owned, owns, tied, ties) in enumerate(
        [
            *product(OWNED, DATABASES, TIED, DATABASES),
            *((owned, owns, "", ()) for owned, owns in product(OWNED, DATABASES)),
            *(("", (), tied, ties) for tied, ties in product(TIED, DATABASES)),
        ],
        1000,
    )
]
BY_NAME = {retired.name: retired for retired in RETIRED_ROLES}


@pytest.fixture
def databases(db: Database) -> Iterator[tuple[Database, str]]:
    """Return a database and the name of a second one. Every role has objects in both."""
    other = db.cluster.create_database()
    db.sql("CREATE ROLE new_owner", "CREATE ROLE other", *(f"CREATE ROLE {retired.name}" for retired in RETIRED_ROLES))
    for database, session in ((HERE, db.connection), (ELSEWHERE, db.connect(dbname=other))):
        session.execute("CREATE TABLE public.common (); CREATE FOREIGN DATA WRAPPER w")
        session.execute("CREATE SERVER srv FOREIGN DATA WRAPPER w")
        session.execute("; ".join(text for retired in RETIRED_ROLES for text in retired.statements(database)))
    yield db, other


def retire(roles: list[str], **options: Any) -> dict[str, Any]:
    return {
        "roles": [{"name": "new_owner"}],
        "retirements": [{"role": role, **options} for role in roles],
    }


def read_advised_options(hint: str) -> dict[str, Any]:
    """Return the options that a hint asks for."""
    first = hint.split(". ")[0]
    options: dict[str, Any] = {"reassign_owned_to": "new_owner"} if "reassign_owned_to" in first else {}
    return {**options, **dict.fromkeys(re.findall(r"(drop_owned): true", first), True)}


def summarize(hint: str) -> list[str]:
    """Return a hint's options, followed by the objects that would be dropped without a new owner."""
    sentences = hint.removesuffix(".").split(". ")
    (advice,) = [text for text in sentences if "Retire the role with" in text]
    parts = re.findall("reassign_owned_to|drop_owned", advice)
    for text in sentences:
        for start in (
            "Without reassign_owned_to, drop_owned: true would drop its objects: ",
            "drop_owned: true also ",
        ):
            if text.startswith(start):
                parts.append(text.removeprefix(start))
    return parts


def expect_summary(retired: RetiredRole, elsewhere: bool, other: str) -> list[str]:
    """Return what the hint must say about one of the two databases."""
    database = ELSEWHERE if elsewhere else HERE
    risk = retired.owns
    needs_drop_owned = database in retired.ties
    parts = ["reassign_owned_to"] if risk else ["drop_owned"] if needs_drop_owned else []
    name = retired.name
    objects = {
        "table": f"table public.{name}_t",
        "schema": f"schema {name}_s",
        "large object": f"large object {name[1:]}",
    }
    lost = [objects[retired.owned] if where == HERE else f'1 object in database "{other}"' for where in risk]
    parts += [", ".join(lost)] if lost else []
    if needs_drop_owned and retired.tied in ("policy", "everything") and HERE in retired.ties:
        parts.append(f"deletes policies: {name}_p on public.common")
    return parts


def test_following_the_hints_loses_nothing(databases: tuple[Database, str]) -> None:
    db, other = databases
    failure = db.fails(retire(list(BY_NAME)), "drop_blocked")
    by_role: dict[str, list[dict[str, Any]]] = {}
    for problem in failure.problems:
        by_role.setdefault(problem["role"], []).append(problem)
    wrong = [
        f"{BY_NAME[name]}: {problem['message']} {problem['hint']}"
        for name, problems in by_role.items()
        for problem in problems
        if summarize(problem["hint"]) != expect_summary(BY_NAME[name], problem["object"] == other, other)
    ]
    assert wrong == []
    assert set(by_role) == set(BY_NAME)
    # All options from the hints of a role together are sufficient, and destroy nothing.
    followed: dict[str, dict[str, Any]] = {}
    for name, problems in by_role.items():
        followed[name] = {
            key: value for problem in problems for key, value in read_advised_options(problem["hint"]).items()
        }
    result = db.reconcile(
        {**retire([]), "retirements": [{"role": name, **want} for name, want in followed.items()]}, approve=True
    )
    destroyed = [text.split("destroys: ")[1] for text in result.sql if "destroys: " in text]
    assert [text for text in destroyed if not text.startswith("user mapping for ")] == []
    assert not db.roles() & set(BY_NAME)
