# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide empty clusters of Debian's PostgreSQL."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support import debian_server
from tests.support.debian_server import DebianDatabase
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Runner


@pytest.fixture(scope="session")
def programs() -> Path:
    return fetch_or_skip(debian_server.install)


@pytest.fixture(scope="session")
def runner() -> Iterator[Runner]:
    runner = Runner()
    yield runner
    runner.close()


@pytest.fixture
def db(programs: Path, runner: Runner) -> Iterator[DebianDatabase]:
    """Start the cluster in which the test installs an application."""
    with debian_server.start_cluster(programs, runner) as database:
        yield database


@pytest.fixture
def replacement(programs: Path, runner: Runner) -> Iterator[DebianDatabase]:
    """Start a second cluster, in which the test rebuilds the application's database."""
    with debian_server.start_cluster(programs, runner) as database:
        yield database
