# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Whether everything is for one database of one cluster: each resource says for itself where it belongs."""

from __future__ import annotations

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.manifest.declarations import Cluster, Declarations


def check_whereabouts(declared: Declarations) -> None:
    """Report each place that is for another cluster or another database than the first one."""
    first: Cluster | None = None
    for cluster in declared.clusters:
        first = first or cluster
        if cluster.name == first.name and None in (cluster.namespace, first.namespace):
            # No namespace may be any: the first that has one counts.
            first = first if first.namespace is not None else cluster
        elif cluster[:2] != first[:2]:
            one, other = (f"{item.namespace}/{item.name}" if item.namespace else item.name for item in (cluster, first))
            _report(declared, cluster.source, one, f"{show_value(other)} of {first.source}", "cluster")
    connected = [database for database in declared.databases if database.connected]
    for database in connected:
        if database.name != connected[0].name:
            of_first = f"{show_value(connected[0].name)} of {connected[0].source}"
            _report(declared, database.source, database.name, of_first, "database")


def _report(declared: Declarations, path: str, name: str, first: str, what: str) -> None:
    advice = f"a run is for one {what}, so what belongs to another one stands in files of its own"
    declared.report.add(path, f"{show_value(name)} is not {first}: {advice}")
