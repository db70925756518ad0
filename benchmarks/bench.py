# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`make bench`: measure the collection, competing tools, and the server's own lower bound.

An interrupted run resumes at the next measurement. Only a complete run writes docs/contributing/benchmarks.*; all
others write to .build/bench/.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from benchmarks import paths
from benchmarks import rivals as others
from benchmarks.cluster import DATABASE, Cluster, FinalStateMismatch
from benchmarks.delay import DelayedLine
from benchmarks.inspection import apply_with_default_locks, check_result, describe_wire
from benchmarks.machine import describe_machine, read_versions
from benchmarks.measure import LIMIT, Failed
from benchmarks.names import AS_SENT, COLLECTION, PSQL, PYTHON, name_delayed
from benchmarks.programs import (
    Address,
    Program,
    build_import_program,
    build_module,
    build_packed_module,
    build_psql,
    read_result,
    write_script,
)
from benchmarks.report import write_report
from benchmarks.rivals import Command, Rival, Target
from benchmarks.sizes import DELAYS, GRANTS, HUGE, Settings, choose_lock_limit, parse_size, read_settings
from benchmarks.store import Round, Sample, Store, build_key
from tests.support import servers

#: The name of a tool, and the program to measure.
Entry = tuple[str, Program]

#: A competing tool that takes longer than this many seconds is measured once instead of three times.
SLOW = 20.0


@dataclass
class Bench:
    store: Store
    settings: Settings
    rivals: dict[str, Rival]
    limit: float = LIMIT

    def say(self, text: str) -> None:
        print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)

    # One measurement

    def measure_once(self, cluster: Cluster, work: str, program: Program) -> Sample:
        """Reset the database to the workload's initial state, run the program, and verify the final state."""
        begin, changes, end = STATES[work]
        begin(cluster)
        run = program.run(self.limit)
        sample: Sample = {"seconds": program.shown(run.seconds), "processor": run.processor, "memory": run.memory}
        if program.items:
            sample["items"] = program.items
        if changes:
            cluster.state = ""
        if run.late:
            cluster.state = "" if changes else cluster.state
            return {**sample, "late": self.limit}
        if program.ours:
            result = read_result(run)
            sample["timings"] = result["timings"]
            sample["changed"] = result["changed"]
            if result["changed"] != (work != "idle"):
                raise Failed(f"{work} says changed: {result['changed']}")
        if program.check_end:
            end(cluster)
        return sample

    def measure_rounds(self, cluster: Cluster, work: str, entries: list[Entry], count: int, name: str = "") -> None:
        """Measure each tool once per round, until there are this many rounds."""
        key = build_key(cluster.version, cluster.scenario.name, name or work)
        for number in range(len(self.store.get_rounds(key)), count):
            measured: Round = {}
            for tool, program in entries:
                measured[tool] = self.measure_once(cluster, work, program)
            self.store.add_round(key, measured)
            took = ", ".join(f"{tool} {sample['seconds']:.2f}" for tool, sample in measured.items())
            self.say(f"{key} {number + 1}/{count}: {took}")

    def needs_rounds(self, cluster: Cluster, work: str, count: int, name: str = "") -> bool:
        return len(self.store.get_rounds(build_key(cluster.version, cluster.scenario.name, name or work))) < count

    # One size on one version

    def measure_size(self, version: int, size: str) -> None:
        scenario = parse_size(size)
        if is_measured(self.store, self.settings, version, size):
            return
        began = time.monotonic()
        huge = scenario.size >= HUGE
        locks = choose_lock_limit(version, scenario)
        with Cluster(version, scenario, None if huge else locks, self.say, thorough=not self.settings.quick) as cluster:
            self.store.set_fact(f"server {version}", cluster.read_version())
            self.store.set_fact(f"locks {version}/{size}", locks)
            if huge and locks:
                # Run once with the default setting, to verify that it fails before changing anything.
                self.read_or_measure(f"too many locks {version}/{size}", lambda: apply_with_default_locks(cluster))
                cluster.restart(locks)
            with open_addresses(cluster) as addresses:
                self.measure_workloads(cluster, addresses, huge)
        self.store.set_fact(f"done {version}/{size}", self.settings.description)
        self.say(f"PostgreSQL {version}, {size}: {time.monotonic() - began:.0f} s in all")

    def measure_workloads(self, cluster: Cluster, addresses: dict[int, Address], huge: bool) -> None:
        scenario, near, name = cluster.scenario, addresses[0], f"{cluster.version}/{cluster.scenario.name}"
        work = paths.BENCH / "work" / name.replace("/", "-")
        newest = cluster.version == max(self.settings.versions)
        apply_script = write_script(work / "apply.sql", scenario.write_shortest_sql())
        distant = {delay: address for delay, address in addresses.items() if delay}

        # Start from an empty state. Recording the traffic first also warms the bytecode cache.
        self.read_or_measure(f"wire plan {name}", lambda: describe_wire(cluster, "plan"))
        self.measure_rounds(
            cluster,
            "plan",
            [(COLLECTION, build_module(scenario, near, check=True))],
            self.settings.count_rounds(scenario, "plan"),
        )
        if not huge:
            self.read_or_measure(f"wire apply {name}", lambda: describe_wire(cluster, "apply"))
        entries = [(COLLECTION, build_module(scenario, near))]
        if not huge:
            entries += [
                (name_delayed(COLLECTION, delay), build_module(scenario, address)) for delay, address in distant.items()
            ]
            entries.append((PSQL, build_psql(near, apply_script)))
        self.measure_rounds(cluster, "apply", entries, self.settings.count_rounds(scenario, "apply"))
        if not huge and newest and not self.settings.quick:
            # psql waits for each response, which is slow.
            waiting = [
                (name_delayed(PSQL, delay), build_psql(address, apply_script)) for delay, address in distant.items()
            ]
            self.measure_rounds(cluster, "apply", waiting, 1, "apply far psql")

        # Start from the final state.
        count = self.settings.count_rounds(scenario, "idle")
        cluster.reach_end()
        queries = self.read_or_measure(f"wire idle {name}", lambda: describe_wire(cluster, "idle"))["queries"]
        idle_script = write_script(work / "idle.sql", queries)
        if self.needs_rounds(cluster, "idle", count):
            entries = [
                (COLLECTION, build_module(scenario, near)),
                (AS_SENT, build_packed_module(scenario, near, work / "sent")),
                *(
                    (name_delayed(COLLECTION, delay), build_module(scenario, address))
                    for delay, address in distant.items()
                ),
                (PSQL, build_psql(near, idle_script)),
                (PYTHON, build_import_program()),
            ]
            self.measure_rounds(cluster, "idle", entries, count)
        if not huge:
            count = self.settings.count_rounds(scenario, "drift")
            self.measure_rounds(cluster, "drift plan", [(COLLECTION, build_module(scenario, near, check=True))], count)
            self.measure_rounds(cluster, "drift apply", [(COLLECTION, build_module(scenario, near))], count)
            if newest:
                self.measure_rivals(cluster, near, work)

    def read_or_measure(self, name: str, measure: Callable[[], dict[str, object]]) -> dict[str, object]:
        fact = self.store.get_fact(name)
        if fact is None:
            fact = measure()
            self.store.set_fact(name, fact)
        return dict(fact)

    # Other tools

    def measure_rivals(self, cluster: Cluster, near: Address, work: Path) -> None:
        """Measure each competing tool, immediately after measuring the collection."""
        scenario = cluster.scenario
        for name, rival in self.rivals.items():
            directory = work / name.replace("/", "-")
            directory.mkdir(parents=True, exist_ok=True)
            target = Target(near.host, near.port, "postgres", DATABASE, cluster.version, directory)
            written = False
            for kind in ("idle", "apply", "plan"):
                round_name = f"{kind} beside {name}"
                key = build_key(cluster.version, scenario.name, round_name)
                if not self.store.get_rounds(key):
                    if not written:
                        rival.write(scenario, target)
                        written = True
                    self.measure_beside(cluster, kind, name, getattr(rival, kind)(scenario, target), near)
                if any("late" in measured[name] for measured in self.store.get_rounds(key)):
                    # This size is too large for the tool, and the other workloads would take just as long.
                    break

    def measure_beside(self, cluster: Cluster, kind: str, name: str, command: Command | None, near: Address) -> None:
        if command is None:
            return
        round_name = f"{kind} beside {name}"
        key = build_key(cluster.version, cluster.scenario.name, round_name)
        own = build_module(cluster.scenario, near, check=kind == "plan")
        entries = [(COLLECTION, own), (name, Program.from_command(command))]
        try:
            if kind == "idle" and command.scale == 1:
                # Some tools set comments on roles that they did not create, and converge only after that.
                cluster.reach_end()
                Program.from_command(command).run(self.limit)
                cluster.settle()
            self.measure_rounds(cluster, kind, entries, 1, round_name)
            if self.store.get_rounds(key)[0][name]["seconds"] < SLOW:
                self.measure_rounds(cluster, kind, entries, min(3, self.settings.rounds or 3), round_name)
        except (Failed, FinalStateMismatch) as problem:
            cluster.state = ""
            self.say(f"{name}, {kind}: {problem}")
            failure: Round = {name: {"failed": str(problem).splitlines()[0][:300]}}
            self.store.add_round(key, failure)

    # The complete run

    def run(self) -> None:
        self.store.set_fact("machine", describe_machine())
        self.store.set_fact("versions", read_versions())
        for version in self.settings.versions:
            for size in self.settings.sizes:
                self.measure_size(version, size)
        newest = max(self.settings.versions)
        if not self.settings.quick and self.store.get_fact(f"result {GRANTS.name}") is None:
            with Cluster(newest, GRANTS, say=self.say) as cluster:
                self.store.set_fact(f"result {GRANTS.name}", check_result(cluster, run_script=True))


#: For each workload: the initial state, whether it changes anything, and the check to run afterward.
STATES: dict[str, tuple[Callable[[Cluster], None], bool, Callable[[Cluster], None]]] = {
    "idle": (Cluster.reach_end, False, lambda _cluster: None),
    "plan": (Cluster.reset, False, lambda _cluster: None),
    "apply": (Cluster.reset, True, Cluster.check_end),
    "drift plan": (Cluster.add_drift, True, Cluster.undo_drift),
    "drift apply": (Cluster.add_drift, True, Cluster.check_end),
}


def is_measured(store: Store, settings: Settings, version: int, size: str) -> bool:
    """Return whether everything that the settings ask for has been measured at this size."""
    return bool(store.get_fact(f"done {version}/{size}") == settings.description)


def is_complete(store: Store, settings: Settings) -> bool:
    measured = all(
        is_measured(store, settings, version, size) for version in settings.versions for size in settings.sizes
    )
    return measured and store.get_fact(f"result {GRANTS.name}") is not None


@contextmanager
def open_addresses(cluster: Cluster) -> Iterator[dict[int, Address]]:
    """Return the server's addresses, keyed by added latency in milliseconds."""
    near = {0: Address(cluster.host, cluster.port)}
    with ExitStack() as stack:
        distant = {delay: stack.enter_context(DelayedLine(cluster.socket, delay / 1000)) for delay in DELAYS}
        yield {**near, **{delay: Address("127.0.0.1", line.port) for delay, line in distant.items()}}


def install_rivals(store: Store, settings: Settings) -> dict[str, Rival]:
    """Install the other tools, and store the reason for those that are not available."""
    installed: dict[str, Rival] = {}
    facts: dict[str, dict[str, str]] = {}
    for rival in others.create_rivals() if not settings.quick else ():
        if not settings.wants(rival.name):
            continue
        directory = paths.BENCH / "tools" / rival.name.replace("/", "-")
        directory.mkdir(parents=True, exist_ok=True)
        version = rival.install(directory)
        facts[rival.name] = {"version": version or "", "why": "" if version else rival.why, "note": rival.note}
        if version:
            installed[rival.name] = rival
        else:
            print(f"{rival.name} is not available: {rival.why}", flush=True)
    store.set_fact("tools", facts)
    return installed


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="the smallest size once, without other tools")
    parser.add_argument("--report", action="store_true", help="only write the report of the existing measurements")
    parser.add_argument("--to", type=Path, default=None, help="directory for the results")
    options = parser.parse_args()
    os.umask(0o022)
    servers.stop_on_signals()
    settings = read_settings(os.environ, quick=options.quick)
    directory = options.to or paths.BENCH / ("quick" if options.quick else "")
    if options.quick and not options.report:
        (directory / "results.json").unlink(missing_ok=True)
    store = Store(directory / "results.json", allow_stale=options.report)
    if store.continued and not options.report:
        print("continuing with the measurements of the last run", flush=True)
    if not options.report:
        try:
            servers.prepare(list(settings.versions))
            Bench(store, settings, install_rivals(store, settings)).run()
        except (Failed, FinalStateMismatch, servers.ServerError) as problem:
            print(f"the benchmark stopped: {problem}", file=sys.stderr)
            return 1
    print(
        write_report(
            store.data, settings, paths.ROOT / "docs" if settings.whole and is_complete(store, settings) else directory
        )
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
