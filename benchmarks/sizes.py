# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Benchmark settings: versions, sizes, the number of rounds, and the size of the lock table."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

from benchmarks.scenario import PROFILES, Scenario

VERSIONS = (16, 18)
SIZES = ("10x10", "20x50", "100x100", "100x1000")

#: At this many tables or more, only the collection is measured, with a single apply.
HUGE = 100_000
LARGE = 10_000

#: A plan of about 30,000 grants, to check the size of its result.
GRANTS = Scenario(26, 100)

#: max_locks_per_transaction for scenarios that need more than the default of 64. PostgreSQL 18 and later lock each
#: table that a GRANT names.
LOCKS = 1024

#: Milliseconds.
DELAYS = (5, 20)


@dataclass(frozen=True)
class Settings:
    versions: tuple[int, ...] = VERSIONS
    sizes: tuple[str, ...] = SIZES
    #: If 0, the number depends on the size.
    rounds: int = 0
    #: The names of other tools, None for all.
    tools: frozenset[str] | None = None
    quick: bool = False

    @property
    def whole(self) -> bool:
        """Return whether everything is measured, so that the results can be published."""
        return not self.quick and self == Settings()

    @property
    def description(self) -> str:
        """Describe what is measured at each size, to compare it with an earlier run."""
        return f"rounds {self.rounds}, tools {'all' if self.tools is None else ' '.join(sorted(self.tools))}"

    def count_rounds(self, scenario: Scenario, work: str) -> int:
        if self.rounds:
            return self.rounds
        if scenario.size >= HUGE:
            return 1 if work == "apply" else 3
        return 3 if scenario.size >= LARGE and work != "idle" else 5

    def wants(self, tool: str) -> bool:
        return not self.quick and (self.tools is None or tool in self.tools)


def read_settings(variables: Mapping[str, str], quick: bool = False) -> Settings:
    """Read BENCH_PG, BENCH_SIZES, BENCH_ROUNDS and BENCH_TOOLS, which are comma- or space-separated lists."""

    def split(name: str) -> list[str]:
        return re.findall(r"[^\s,]+", variables.get(name, ""))

    if quick:
        return Settings((VERSIONS[-1],), (SIZES[0],), 1, frozenset(), quick=True)
    versions = tuple(int(word) for word in split("BENCH_PG")) or VERSIONS
    sizes = tuple(split("BENCH_SIZES")) or SIZES
    for size in sizes:
        parse_size(size)
    rounds = int(variables.get("BENCH_ROUNDS") or 0)
    tools = frozenset(split("BENCH_TOOLS")) if variables.get("BENCH_TOOLS") else None
    return Settings(versions, sizes, rounds, tools)


def parse_size(size: str) -> Scenario:
    match = re.fullmatch(r"([1-9]\d*)x([1-9]\d*)", size)
    if not match:
        raise SystemExit(f"BENCH_SIZES: {size} is not a size like 10x10")
    return Scenario(int(match[1]), int(match[2]))


def choose_lock_limit(version: int, scenario: Scenario) -> int | None:
    """Return max_locks_per_transaction for a size, None for the default."""
    return LOCKS if version >= 18 and scenario.size >= LARGE else None


def compute_summary(scenario: Scenario) -> dict[str, int]:
    """Return the counts of a plan from an empty state."""
    objects = scenario.count_objects()
    each = sum(len(privileges) * objects[kind] for by_kind in PROFILES.values() for kind, privileges in by_kind.items())
    return {
        "roles": len(scenario.roles),
        "memberships": sum(len(scenario.get_groups(number)) for number in range(len(scenario.logins))),
        "grants": scenario.schemas * (each + len(PROFILES)),
    }
