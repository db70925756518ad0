# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the checks that do not depend on timing: network traffic, result size and content, and lock exhaustion."""

from __future__ import annotations

import json
import re
import time
from collections import Counter
from typing import Any

from benchmarks import paths
from benchmarks.cluster import DATABASE, Cluster
from benchmarks.delay import DelayedLine
from benchmarks.measure import LIMIT, Failed
from benchmarks.programs import Address, build_module, build_psql, read_result, select_catalog_queries
from benchmarks.sizes import HUGE, compute_summary
from benchmarks.traffic import Traffic
from tests.support.output_files import OutputFiles

_FIRST_WORDS = re.compile(r"[A-Z]+(?: (?:LOCAL|ROLE|ISOLATION))?")


def describe_wire(cluster: Cluster, work: str) -> dict[str, object]:
    """Run the module once, record its traffic, and return the workload's round trips, statements and other facts."""
    scenario = cluster.scenario
    (cluster.reach_end if work == "idle" else cluster.reset)()
    with DelayedLine(cluster.socket, listening=True) as line:
        run = build_module(scenario, Address("127.0.0.1", line.port), check=work == "plan").run(LIMIT)
        result = read_result(run)
    if work == "apply":
        cluster.state = ""
        cluster.check_end()
    # A slow statement also starts the watcher for blocking sessions, whose queries run in parallel.
    connections = line.traffic[:2] + [other for other in line.traffic[2:] if not _watches_blockers(other)]
    if len(connections) != 2:
        raise Failed(f"the module opened {len(connections)} connections, not 2")
    traffic, store = connections
    facts: dict[str, object] = {
        "round_trips": traffic.round_trips + store.round_trips,
        "login": traffic.login + store.login,
        "statements": len(traffic.statements) + len(store.statements),
        "inspection": count_inspection_trips(traffic),
        "planned": len(result["sql"]),
    }
    if work == "idle":
        facts["queries"] = select_catalog_queries(traffic)
    if work == "plan":
        facts["result"] = check_result(cluster, run_script=False)
    return facts


def _watches_blockers(traffic: Traffic) -> bool:
    # The run can end before the watcher has sent more than BEGIN.
    return len(traffic.trips) <= 1 or any("pg_blocking_pids" in statement.text for statement in traffic.statements)


def count_inspection_trips(traffic: Traffic) -> int:
    """Count the read-only round trips, from the start of the main transaction to the plan or the end of the run."""
    # Each of these queries sets the search_path itself.
    reading = re.compile(r"\s*(?:SELECT|WITH|SET LOCAL search_path|SAVEPOINT)\b")
    # An earlier transaction only identifies the cluster.
    opening = max(number for number, trip in enumerate(traffic.trips) if trip and trip[0].text.startswith("BEGIN"))
    count = 0
    for trip in traffic.trips[opening + 1 :]:
        if any("advisory_xact_lock" in statement.text for statement in trip):
            continue
        if not all(reading.match(statement.text) for statement in trip):
            break
        count += 1
    return count


def check_result(cluster: Cluster, *, run_script: bool) -> dict[str, object]:
    """Compare the result of a plan from an empty state with the complete plan in ``output_dir``."""
    scenario = cluster.scenario
    cluster.reset()
    address = Address(cluster.host, cluster.port)
    output = OutputFiles(paths.BENCH / "work" / f"{cluster.version}-{scenario.name}", DATABASE)
    script = output.plan
    began = time.monotonic()
    run = build_module(scenario, address, check=True, output_dir=output.output_dir).run(LIMIT)
    seconds = time.monotonic() - began
    result = read_result(run)
    summary = result["counts"]
    counted = {
        "roles": summary["roles"]["created"],
        "memberships": summary["memberships"]["added"],
        "grants": summary["grants"]["granted"],
    }
    statements = parse_plan_statements(script.read_text())
    forms = Counter("all in schema" if " ON ALL " in text else "named" for text in statements if " ON " in text)
    facts: dict[str, object] = {
        "characters": len(run.output),
        "truncated": bool(result.get("truncated")),
        "statements": len(statements),
        "shown": len(result["sql"]),
        "counts": counted,
        "counts_exact": counted == compute_summary(scenario),
        "seconds_with_files": seconds,
        "memory_with_files": run.memory,
        "script_characters": script.stat().st_size,
        "forms": dict(forms),
    }
    if run_script:
        build_psql(address, script).run(LIMIT)
        cluster.state = ""
        cluster.check_end()
        facts["script_ends_right"] = True
    if scenario.size >= HUGE:
        script.unlink()
    return facts


def parse_plan_statements(script: str) -> list[str]:
    """Return the plan's statements in a script, without the boilerplate."""
    body = script.partition("\nSET LOCAL lock_timeout = 3000;\n")[2].partition("\n")[2].rpartition("\nCOMMIT;\n")[0]
    return [line[:-1] for line in body.splitlines() if line and not line.startswith("--")]


def apply_with_default_locks(cluster: Cluster) -> dict[str, object]:
    """Apply a plan that needs more locks than the server has by default."""
    cluster.reset()
    began = time.monotonic()
    run = build_module(cluster.scenario, Address(cluster.host, cluster.port)).run(LIMIT)
    result: dict[str, Any] = json.loads(run.output)
    if not result.get("failed"):
        cluster.state = ""
    return {
        "seconds": time.monotonic() - began,
        "failed": bool(result.get("failed")),
        "error_code": result.get("error_code"),
        "msg": result.get("msg", ""),
    }
