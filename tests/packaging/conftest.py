# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Build the collection's archive and install it, as a user would."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
import tree
import website

from tests.support.archive import RunResult, build_archive
from tests.support.paths import REMOTE_TEMP


@pytest.fixture(scope="session")
def run(tmp_path_factory: pytest.TempPathFactory) -> RunResult:
    """Run programs in an empty home directory, where they cannot find the checkout."""
    home = tmp_path_factory.mktemp("home")
    programs = Path(sys.executable).parent

    def run(program: str, *words: str | Path, cwd: Path = home, collections: Path = home, **variables: str) -> str:
        process = subprocess.run(
            [programs / program, *words],
            check=False,
            cwd=cwd,
            env={
                "PATH": os.pathsep.join((str(programs), "/usr/bin", "/bin")),
                "HOME": str(home),
                "LC_ALL": "C.UTF-8",
                "ANSIBLE_COLLECTIONS_PATH": str(collections),
                "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
                **variables,
            },
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
        )
        assert process.returncode == 0, f"{program} {words}: {process.stdout}{process.stderr}"
        return process.stdout

    return run


@pytest.fixture(scope="session")
def archive(run: RunResult, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the archive as `make build` creates it."""
    collection = tree.refresh("archive")
    website.convert_for_galaxy(collection)
    return build_archive(run, collection, tmp_path_factory.mktemp("archive"))


@pytest.fixture(scope="session")
def installed(run: RunResult, archive: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory for `collections_path` that contains only this collection."""
    directory = tmp_path_factory.mktemp("installed")
    run("ansible-galaxy", "collection", "install", "--offline", "--collections-path", directory, archive)
    return directory
