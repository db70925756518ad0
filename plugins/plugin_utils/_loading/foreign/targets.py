# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that all entries of a manifest refer to the same cluster and the same database."""

from __future__ import annotations

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.manifest.declarations import ClusterReference, EntryCollector


def check_targets(declared: EntryCollector) -> None:
    """Report each entry from another tool's file that names a different cluster or database than the first one."""
    _check_clusters(declared)
    _check_databases(declared)


def _check_clusters(declared: EntryCollector) -> None:
    if not declared.clusters:
        return
    expected = declared.clusters[0]
    for cluster in declared.clusters:
        # An omitted namespace matches any, so the first explicit one becomes the expected one.
        if cluster.name == expected.name and expected.namespace is None:
            expected = cluster
        elif cluster.name != expected.name or cluster.namespace not in (None, expected.namespace):
            message = (
                f"cluster {_format_cluster(cluster)} differs from {_format_cluster(expected)} in {expected.source}"
            )
            declared.report.add(cluster.source, message, "Use a separate manifest for each cluster.")


def _format_cluster(cluster: ClusterReference) -> str:
    if cluster.namespace:
        return show_value(f"{cluster.namespace}/{cluster.name}")
    return show_value(cluster.name)


def _check_databases(declared: EntryCollector) -> None:
    databases = [database for database in declared.databases if database.connected]
    if not databases:
        return
    expected = databases[0]
    for database in databases:
        if database.name != expected.name:
            message = (
                f"database {show_value(database.name)} differs from {show_value(expected.name)} in {expected.source}"
            )
            declared.report.add(database.source, message, "Use a separate manifest for each database.")
