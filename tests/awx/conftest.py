# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide the collections and a playbook runner for the AWX tests."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import companions
import pytest

from tests.support import servers
from tests.support.awx.playbooks import Playbooks
from tests.support.paths import CHECKOUT


@pytest.fixture(scope="session")
def collections(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a collections path that contains this collection and awx.awx."""
    directory = tmp_path_factory.mktemp("collections")
    place = directory / "ansible_collections"
    (place / "pg_access").mkdir(parents=True)
    (place / "pg_access" / "reconcile").symlink_to(CHECKOUT)
    with (directory / "log").open("w") as log:
        companions.link_collections(place, companions.fetch_collections(Path(sys.executable), log))
    return directory


@pytest.fixture(scope="session")
def playbooks(collections: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Playbooks]:
    playbooks = Playbooks(collections, tmp_path_factory.mktemp("playbooks"))
    yield playbooks
    playbooks.close()


@pytest.fixture(scope="session", autouse=True)
def _no_server_is_left() -> Iterator[None]:
    yield
    servers.stop_all()


@pytest.fixture(autouse=True)
def _no_connection_of_the_shell(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in list(os.environ):
        if name.startswith(("PG", "CONTROLLER_", "TOWER_", "ANSIBLE_")) and name != "PG_SERVERS_DIR":
            monkeypatch.delenv(name)
