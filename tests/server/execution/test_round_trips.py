# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Count the network round trips between the module and the server."""

from __future__ import annotations

from typing import Any

import pytest

from benchmarks.cluster import Cluster
from benchmarks.inspection import describe_wire
from benchmarks.scenario import Scenario
from tests.support import servers


@pytest.mark.parametrize("version", sorted({*servers.list_installed()[:1], *servers.list_installed()[-1:]}))
def test_larger_plans_take_no_more_round_trips(version: int) -> None:
    facts: dict[tuple[int, str], dict[str, Any]] = {}
    for schemas in (1, 6):
        with Cluster(version, Scenario(schemas, 20), say=lambda _text: None, thorough=False) as cluster:
            for work in ("plan", "apply", "idle"):
                facts[schemas, work] = describe_wire(cluster, work)
    assert facts[6, "apply"]["planned"] > 5 * facts[1, "apply"]["planned"]
    for work in ("plan", "apply", "idle"):
        assert facts[1, work]["round_trips"] == facts[6, work]["round_trips"], work
        assert facts[1, work]["inspection"] == facts[6, work]["inspection"] <= 12
