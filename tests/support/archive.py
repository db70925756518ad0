# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Build the collection's archive."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

#: Runs a program from this environment and returns its output.
RunResult = Callable[..., str]


def build_archive(run: RunResult, collection: Path, output: Path) -> Path:
    """Build the archive from a collection directory, without converting its links as `make build` does."""
    run("ansible-galaxy", "collection", "build", "--output-path", output, cwd=collection)
    (archive,) = output.glob("*.tar.gz")
    return archive
