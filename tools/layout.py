# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Paths in a checkout. Everything that the tools create or download goes under `.build/`."""

from __future__ import annotations

import fcntl
import hashlib
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NAMESPACE = "pg_access"
NAME = "reconcile"


def locate_build_directory(root: Path) -> Path:
    """Return the build directory of a checkout, at a path without whitespace.

    Whitespace breaks shebang lines and ansible-core 2.16. If the checkout's path contains any, the build directory is
    created among the temporary files, and `.build` becomes a symbolic link to it.
    """
    inside = root / ".build"
    if not any(character.isspace() for character in str(root)):
        return inside

    digest = hashlib.sha256(os.fsencode(root)).hexdigest()[:12]
    outside = Path(tempfile.gettempdir()) / f"pg_access_reconcile-{os.geteuid()}-{digest}"
    # World-readable, because PostgreSQL runs as another user when root runs the tests.
    outside.mkdir(mode=0o755, exist_ok=True)
    if outside.is_symlink() or outside.stat().st_uid != os.geteuid():
        raise SystemExit(f'directory "{outside}" belongs to another user')
    if not inside.is_symlink():
        inside.symlink_to(outside)
    return outside


BUILD = locate_build_directory(ROOT)
VENVS = BUILD / "venvs"
LOGS = BUILD / "logs"
RESULTS = BUILD / "results"


@contextmanager
def hold_lock(name: str) -> Iterator[None]:
    """Serialize a block across all processes and threads that use the same lock name."""
    directory = BUILD / "locks"
    directory.mkdir(parents=True, exist_ok=True)
    with (directory / name).open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
