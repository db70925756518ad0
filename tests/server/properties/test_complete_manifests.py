# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the promise of ``complete: true`` on random manifests and manual changes, against the catalogs."""

from __future__ import annotations

import contextlib
import json
import re
from functools import partial
from random import Random
from typing import Any, NamedTuple

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.cluster_access import EXCEPTIONS, Access, Rules, list_differences, read_access
from tests.support.cluster_changes import build_manifests, create_cluster, draw_line, draw_statement
from tests.support.harness import Cluster, Runner
from tests.support.paths import CHECKOUT
from tests.support.properties import EXAMPLES
from tests.support.repository import Repository

Manifests = tuple[dict[str, Any], dict[str, Any]]

as_both_admins = pytest.mark.parametrize("superuser", [True, False], ids=["superuser", "createrole"])


def read(repository: Repository, manifests: Manifests) -> Access:
    return read_access(repository.db, Rules(repository.admin.get("login_user", "postgres"), *manifests))


class Check(NamedTuple):
    """Why a drift check fails, or an empty string, and the roles whose undeclared access it reports."""

    failure: str
    roles: set[str]


def check_drift(repository: Repository, manifests: Manifests) -> Check:
    result = repository.run(*manifests, check=True)
    assert result.error_code != "internal_error", result
    print(*result.get("summary", [result.msg]), sep="\n")
    failure = describe_failed_check(result, drift=True)
    notes = [item for item in result.get("findings", ()) if failure and item["code"].endswith("_undeclared")]
    return Check(failure, {role for note in notes for role in note["roles"]})


def apply(repository: Repository, manifests: Manifests) -> bool:
    """Apply the manifests despite any guard. Return False if a privilege is missing or an entry cannot hold."""
    print(*map(json.dumps, manifests), sep="\n")
    result = repository.run(*manifests)
    if result.error_code == "unsafe_plan":
        result = repository.run(*manifests, approve=True)
    if result.failed and result.cause == "access_open":
        return False
    if result.failed:
        assert repository.admin and result.error_code == "insufficient_privilege", result.text
    # The approval also covers skipping a database that could not be planned.
    problems = [result.msg] if result.failed else result.find_findings("database_unplanned")
    assert repository.admin or not problems
    print(problems or "applied")
    return not problems


def execute(repository: Repository, statement: str) -> None:
    with contextlib.suppress(psycopg.Error):
        repository.db.sql(statement.replace("@DB", repository.db.name))
        print(f"{statement};")


@pytest.mark.slow
@pytest.mark.each_version
@as_both_admins
def test_history_does_not_matter(server: Cluster, runner: Runner, random: Random, superuser: bool) -> None:
    """Applying A and then B leaves the same access as applying only B, or the drift check names each role that differs.

    Every other example deletes only lines whose access must be revoked, so it has to pass the check.
    """
    wanted = max(1, EXAMPLES // 12)
    compared = 0
    for _attempt in range(2 * wanted + 3):
        revocable = (compared + server.version + superuser) % 2 == 0
        draw = partial(draw_line, random, server.version, superuser=superuser)
        kept, added = [draw() for _line in range(8)], [draw() for _line in range(2)]
        deleted = [draw(revocable=revocable) for _line in range(16)]
        first, second = build_manifests(deleted + kept), build_manifests(kept + added)

        with create_cluster(server, runner, superuser=superuser) as repository:
            if not apply(repository, first):
                continue
            before = read(repository, second)
            is_applied = apply(repository, second)
            check = check_drift(repository, second)
            if not is_applied:
                assert check.failure
                continue
            assert not (revocable and check.failure), check.failure
            with_history = read(repository, second)
        with create_cluster(server, runner, superuser=superuser) as repository:
            if not apply(repository, second):
                continue
            differences = list_differences(read(repository, second), with_history)
        assert [fact for fact in differences if fact[2:].partition(":")[0] not in check.roles] == []

        compared += any(fact.startswith("-") for fact in list_differences(before, with_history))
        if compared == wanted:
            return
    pytest.fail(f"only {compared} examples revoked any access")


@pytest.mark.slow
@pytest.mark.each_version
@as_both_admins
def test_green_means_equal(server: Cluster, runner: Runner, random: Random, superuser: bool) -> None:
    """A fresh export passes the drift check, and then fails it after any statement that changes access."""
    for _example in range(max(1, EXAMPLES // 100)):
        with create_cluster(server, runner, superuser=superuser) as repository:
            if not superuser:
                # The statements can revoke CONNECT from PUBLIC, and give the database another owner.
                repository.db.sql(f"GRANT CONNECT ON DATABASE {repository.db.name} TO adm")
            earlier = [draw_statement(random, server.version) for _statement in range(30)]
            for statement in earlier:
                execute(repository, statement.do)
            manifests, exported = export(repository)

            detected = 0
            while detected < min(EXAMPLES // 3, 25):
                statement = draw_statement(random, server.version)
                if random.random() < 0.25:
                    statement = random.choice(earlier).reverse()
                execute(repository, statement.do)
                access = read(repository, manifests)
                if differences := list_differences(exported, access):
                    assert check_drift(repository, manifests).failure, differences
                    detected += 1
                if access != exported:
                    execute(repository, statement.undo)
                    # Otherwise, a remnant would fail the check for the next statement.
                    if read(repository, manifests) != exported:
                        manifests, exported = export(repository)


def export(repository: Repository) -> tuple[Manifests, Access]:
    manifests = repository.export(ignore_roles=["lease_*"])
    assert manifests[0]["complete"] is True
    assert check_drift(repository, manifests).failure == ""
    return manifests, read(repository, manifests)


def test_exceptions_are_those_of_the_reference() -> None:
    text = (CHECKOUT / "docs/reference/what-changes.md").read_text()
    table = text.partition("### What a complete manifest does not cover")[2].partition("\n## ")[0]
    assert tuple(re.findall(r"^\| (.*?) \|", table, re.MULTILINE)[1:]) == EXCEPTIONS
