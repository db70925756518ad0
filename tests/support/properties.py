# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run property tests on random databases."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

import psycopg
from hypothesis import assume, note, seed, settings

from tests.support import oracle
from tests.support.harness import Cluster, Database, Result, Runner
from tests.support.hypothesis_settings import create_settings
from tests.support.strategies import Case, quote

LONG = os.environ.get("PROPERTIES") == "long"

EXAMPLES = int(os.environ.get("PROPERTIES_EXAMPLES", "500" if LONG else "12"))

Property = TypeVar("Property", bound=Callable[..., None])

#: Shrinking a failing example takes minutes.
SHRINK = os.environ.get("PROPERTIES_SHRINK", "yes") != "no"


def examples(factor: float = 1) -> settings:
    """Return the settings for a property, with `factor` times the usual number of examples."""
    return create_settings(EXAMPLES * factor, random=LONG, shrink=SHRINK)


def seed_by_version(version: int) -> Callable[[Property], Property]:
    """Use different examples for each PostgreSQL version."""
    return (lambda test: test) if LONG else seed(version)


def excuse_open_access(result: Result) -> Result:
    """Return an apply as a success if it has committed its whole plan, and fails only for access that was open before.

    Random entries with ``state: absent`` often cannot hold.
    """
    if not result.failed or {problem["code"] for problem in result.problems} != {"access_open"}:
        return result
    is_refused = any("would " in problem["message"] for problem in result.problems)
    return result if is_refused else Result(result, failed=False, error_code=None)


class Trial:
    """One example: a new database, its objects, and the runs against it."""

    def __init__(self, case: Case, server: Cluster, runner: Runner) -> None:
        self.case = case
        self.db = Database(server, runner)

    def __enter__(self) -> Trial:
        done: list[str] = []
        for statement in self.case.setup:
            sql = self._spell_out(statement)
            try:
                self.db.sql(sql)
                done.append(statement)
            except psycopg.Error:
                continue
        self.case.setup = done
        note(self.case.text)
        self.before = oracle.read_catalog(self.db.connection)
        return self

    def __exit__(self, *_exception: object) -> None:
        self.db.close()

    def _spell_out(self, statement: str) -> str:
        """Fill in the name of the database and the owner of an object."""
        match = re.search(r"OWNER_OF (\w+) (.*)$", statement)
        if match:
            kind, name = match.groups()
            name = name.replace("CURRENT_DATABASE", self.db.name)
            query = {
                "schema": "SELECT nspowner FROM pg_namespace WHERE oid = %s::regnamespace",
                "database": "SELECT datdba FROM pg_database WHERE datname = %s",
                "function": "SELECT proowner FROM pg_proc WHERE oid = %s::regprocedure",
                "type": "SELECT typowner FROM pg_type WHERE oid = %s::regtype",
            }.get(kind, "SELECT relowner FROM pg_class WHERE oid = %s::regclass")
            name = name.replace("(IN ", "(").replace(", IN ", ", ")
            owner = self.db.value(f"SELECT pg_get_userbyid(({query}))", name)
            statement = statement[: match.start()] + quote(owner)
        return statement.replace("CURRENT_DATABASE", self.db.name)

    def run(self, *, check: bool = False, diff: bool = False, **changed: Any) -> Result:
        """Run the case, approving any plan that only a guard blocks."""
        options = {**self.case.options, **changed}
        manifest = options.pop("manifest", self.case.manifest)
        result = self.db.reconcile(manifest, check=check, diff=diff, **options)
        if result.error_code in ("unsafe_plan", "plan_too_large"):
            result = self.db.reconcile(manifest, diff=diff, approve=True, **options)
        result = excuse_open_access(result)
        note(
            f"{'check' if check else 'run'}: {result.error_code or ''} {result.msg}\n"
            + "\n".join(result.sql or result.planned_sql)
        )
        return result

    @property
    def has_foreign_grants(self) -> bool:
        """Whether there are grants that were not made by the owner."""
        objects = self.before.objects
        acls = [(target.owner, target.entries) for target in objects.values()]
        acls += [(objects[key].owner, entries) for (key, _column), entries in self.before.columns.items()]
        return any(entry.grantor != owner for owner, entries in acls for entry in entries)

    def expect(self) -> oracle.Expected:
        expected = oracle.expect(
            self.case.manifest,
            self.case.options,
            self.before,
            self.case.spellings,
            self.case.options.get("login_user", "postgres"),
        )
        assume(not expected.narrows)
        return expected

    def catalog(self) -> oracle.Catalog:
        return oracle.read_catalog(self.db.connection)

    @contextmanager
    def connect_as_admin(self) -> Iterator[psycopg.Connection[Any]]:
        """Open a transaction for running a plan's statements, and roll it back afterward."""
        user = self.case.options.get("login_user", "postgres")
        with self.db.connect(user, autocommit=False) as connection:
            yield connection
            connection.rollback()
