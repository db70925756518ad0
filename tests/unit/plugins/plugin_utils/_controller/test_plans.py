# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test saving and looking up plans by host and database."""

from __future__ import annotations

import multiprocessing
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import (
    MAX_ARTIFACT_LENGTH,
    RunCounter,
    find_plan,
    make_artifact,
    make_plans,
    read_plan,
    remove_plans,
    save_plans,
)

RESULT = {
    "changed": True,
    "server": {"database": "shop", "system_identifier": "7"},
    "plan_digest": "sha256:1",
    "summary": ["Plan for shop", "  - old will lose SELECT on s.t", "  = x keeps 2", "  Plan digest: sha256:1"],
    "access_changes": [{"text": "old will lose SELECT on s.t"}],
    "sql": ["REVOKE SELECT ON t FROM old"],
}


def make_plan(digest: str, database: str = "shop", cluster: str = "7") -> list[dict[str, Any]]:
    return make_plans({**RESULT, "plan_digest": digest, "server": {"database": database, "system_identifier": cluster}})


def list_digests(path: Path, host: str) -> dict[str, str]:
    return {key: plan["digest"] for key, plan in read_plan(str(path), host).items()}


def test_artifact_omits_details_but_no_line_of_the_summary(tmp_path: Path) -> None:
    run = RunCounter(str(tmp_path / "run"))
    small = make_artifact("db1", make_plans(RESULT), run)["db1"]["shop"]
    assert small["access"] == RESULT["summary"]
    assert (small["sql"], small["access_changes"]) == (RESULT["sql"], RESULT["access_changes"])
    large = make_artifact("db1", make_plans({**RESULT, "sql": ["x" * MAX_ARTIFACT_LENGTH]}), run)["db1"]["shop (2)"]
    assert (large["access"], large["omitted"]) == (small["access"], ["access_changes", "sql"])
    assert "sql" not in large


def test_a_run_replaces_only_the_plans_that_it_checks_again(tmp_path: Path) -> None:
    path = tmp_path / "shop.plan"
    first, second = RunCounter(str(tmp_path / "first")), RunCounter(str(tmp_path / "second"))
    save_plans(str(path), "db2", make_plan("other host"), first)
    for plans in (make_plan("a"), make_plan("b"), make_plan("other cluster", cluster="8"), make_plan("c", "billing")):
        save_plans(str(path), "db1", plans, first)
    assert list_digests(path, "db1") == {"shop": "a", "shop (2)": "b", "shop (3)": "other cluster", "billing": "c"}
    save_plans(str(path), "db1", make_plan("d"), second)
    assert list_digests(path, "db1") == {"shop": "other cluster", "billing": "c", "shop (2)": "d"}
    assert list_digests(path, "db2") == {"shop": "other host"}


def test_each_approval_counts_once(tmp_path: Path) -> None:
    path = tmp_path / "shop.plan"
    run = RunCounter(str(tmp_path / "run"))
    for digest in ("a", "b", "b", "c"):
        save_plans(str(path), "db1", make_plan(digest), run)
    remove_plans(str(path), "db1", make_plan("b"))
    assert list(list_digests(path, "db1").values()) == ["a", "c"]
    remove_plans(str(path), "db1", [{**make_plan("nothing to do")[0], "task": "another.yml:3"}])
    assert list(list_digests(path, "db1").values()) == ["a", "c"]
    remove_plans(str(path), "db1", make_plan("nothing to do"))
    assert list(list_digests(path, "db1").values()) == ["c"]


def test_names_that_awx_converted_to_numbers_are_found() -> None:
    assert find_plan({7: {83: {"digest": "x"}}}, "7") == {"83": {"digest": "x"}}


@pytest.mark.parametrize("saved", ["", [], 5, {"db1": "sha256:1"}])
def test_anything_else_is_refused(saved: Any) -> None:
    with pytest.raises(ValueError, match="it has no plans"):
        find_plan(saved, "db1")


def test_parallel_hosts_keep_their_plans(tmp_path: Path) -> None:
    path = tmp_path / "shop.plan"
    hosts = ("db1", "db2", "db3", "db4")

    def save(host: str) -> None:
        run = RunCounter(str(tmp_path / host))
        for number in range(60):
            save_plans(str(path), host, make_plan(str(number), f"database{number}"), run)

    # Ansible forks a worker for each host.
    workers = [multiprocessing.get_context("fork").Process(target=save, args=[host]) for host in hosts]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    assert [len(list_digests(path, host)) for host in hosts] == [60] * 4
