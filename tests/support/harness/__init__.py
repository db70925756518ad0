# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Give each server test its own database, and run the modules as Ansible does.

``Database`` is built in three layers: ``catalog`` runs SQL and reads the catalog, ``tasks`` runs a task once, and
``database`` combines runs and asserts their outcome.
"""

from __future__ import annotations

from tests.support.harness.advice import list_suggested, paste
from tests.support.harness.cluster import Cluster, start_another_server
from tests.support.harness.database import UNCONNECTED, Database
from tests.support.harness.invariants import REASONS, check_prediction, check_shape
from tests.support.harness.results import Kept, Result, list_kept, parse, refuse_kept
from tests.support.harness.runners import COLLECTIONS, MODULE, Runner, module_environment
from tests.support.harness.tasks import Background

__all__ = [
    "COLLECTIONS",
    "MODULE",
    "REASONS",
    "UNCONNECTED",
    "Background",
    "Cluster",
    "Database",
    "Kept",
    "Result",
    "Runner",
    "check_prediction",
    "check_shape",
    "list_kept",
    "list_suggested",
    "module_environment",
    "parse",
    "paste",
    "refuse_kept",
    "start_another_server",
]
