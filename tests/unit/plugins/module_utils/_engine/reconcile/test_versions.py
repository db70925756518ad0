# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the warning about the server's version."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.versions import (
    SUPPORTED_SERVERS,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

pytest.importorskip("psycopg")

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.planning import _warn_about_server


@pytest.mark.parametrize("version", SUPPORTED_SERVERS)
def test_tested_version_causes_no_warning(version: int) -> None:
    assert list(_warn_about_server(World(version).state)) == []


def test_newer_version_causes_a_warning() -> None:
    newest = SUPPORTED_SERVERS[-1]
    warnings = _warn_about_server(World(newest + 1).state)
    assert [warning.code for warning in warnings] == ["version_untested"]
