# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow a task's output until the drift check passes, and check the logins' access after each suggested COMMIT."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import psycopg
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, list_suggested, paste
from tests.support.harness.advice import DANGERS

_MAX_ROUNDS = 8

_LOGINS = """
SELECT rolname FROM pg_roles
WHERE rolcanlogin AND rolname = ANY (%s) AND has_database_privilege(oid, current_database(), 'CONNECT')
"""
_RELATIONS = "SELECT oid::regclass::text FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'v')"


class _Access(NamedTuple):
    """The login, database and relation of each query that works, and each role with its dangerous access."""

    queries: set[tuple[str, str, str]]
    dangers: set[tuple[str, str]]


class _Commit(NamedTuple):
    """A transaction of the suggested SQL, with the access before the whole script and after this transaction."""

    script: str
    before: _Access
    committed: _Access


def follow(db: Database, pull_requests: Sequence[dict[str, Any]], logins: Sequence[str]) -> int:
    """Reach the state of the last pull request, through the earlier ones only if the output asks for that.

    Args:
        pull_requests: The options of each, including ``manifest``.
        logins: The logins whose queries must keep working.

    Returns:
        The number of transactions that the suggested SQL had.
    """
    last = pull_requests[-1]
    databases = list(last.get("databases", [db.name]))

    def read_access() -> _Access:
        return _read_access(db, databases, logins)

    commits, is_done = _settle(db, last, read_access)
    count = len(commits)
    for options in () if is_done else pull_requests:
        own, is_done = _settle(db, options, read_access)
        assert is_done
        _check(own, read_access())
        count += len(own)
    _check(commits, read_access())
    return count


def _settle(db: Database, options: dict[str, Any], read_access: Callable[[], _Access]) -> tuple[list[_Commit], bool]:
    """Plan, run the SQL and apply. Return the SQL's commits, and False if the change has to be divided."""
    commits: list[_Commit] = []
    for _round in range(_MAX_ROUNDS):
        plan = db.reconcile(check=True, **options)
        print(plan.msg, *plan.warnings, plan.get("suggested_sql"), sep="\n")
        if not describe_failed_check({**plan, "complete": False}, drift=True):
            return commits, True
        if list_suggested(plan):
            before = read_access()
            for transaction in _split(plan.suggested_sql):
                paste(db, transaction)
                commits.append(_Commit(transaction, before, read_access()))
        elif plan.failed or not db.reconcile(approve=plan.plan_digest, **options).changed:
            assert "pull request of its own" in plan.get("suggested_sql", "")
            return commits, False
    raise AssertionError("the output leads in a circle")


def _check(commits: Sequence[_Commit], final: _Access) -> None:
    for script, before, committed in commits:
        assert before.queries & final.queries <= committed.queries, script
        assert committed.dangers <= before.dangers | final.dangers, script


def _split(script: str) -> Iterator[str]:
    """Yield a script for each transaction, with the header of its section."""
    for section in re.split(r"^(?=-- Run in psql|-- Only the provider)", script, flags=re.M)[1:]:
        header, body = re.split(r"^(?=\\connect|BEGIN)", section, maxsplit=1, flags=re.M)
        for transaction in re.findall(r".*?^COMMIT;$", body, re.M | re.S):
            yield header + transaction


def _read_access(db: Database, databases: Sequence[str], logins: Sequence[str]) -> _Access:
    queries = set()
    for name in databases:
        with db.connect(dbname=name) as session:
            relations = session.execute(_RELATIONS).fetchall()
            for (login,) in session.execute(_LOGINS, [logins]).fetchall():
                session.execute(f"SET SESSION AUTHORIZATION {login}")
                for (relation,) in relations:
                    with suppress(psycopg.errors.InsufficientPrivilege):
                        session.execute(f"SELECT FROM {relation}")
                        queries.add((login, name, relation))
    return _Access(queries, {(role, danger) for role, danger, _through in db.query(DANGERS)})
