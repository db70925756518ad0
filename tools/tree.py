#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copy the checkout to `ansible_collections/pg_access/reconcile`, the path at which Ansible finds a collection.

Such a copy is called a tree. It contains every file that Git tracks or does not ignore. Each tree is a Git repository
of its own; otherwise ansible-test would consult the checkout's repository, which ignores the whole tree, or would check
its own virtual environments. As a script, this refreshes a tree and prints the value for ANSIBLE_COLLECTIONS_PATH.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
from contextlib import suppress
from pathlib import Path

from layout import BUILD, NAME, NAMESPACE, ROOT, hold_lock

#: The machine-specific variables of the integration tests.
INTEGRATION_CONFIG = "tests/integration/integration_config.yml"

#: Paths that exist only in a tree and survive a refresh.
_PRESERVED = (".git", "tests/output", INTEGRATION_CONFIG)


def list_files() -> list[str]:
    """Return the sorted paths of the collection's files, relative to the checkout."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    listing = subprocess.run(command, cwd=ROOT, check=True, capture_output=True).stdout
    paths = set()
    for path in os.fsdecode(listing).split("\0"):
        # Git still lists a deleted file until the deletion is staged.
        if path and os.path.lexists(ROOT / path):
            paths.add(path)
    return sorted(paths)


def refresh(name: str = "main") -> Path:
    """Create or update the tree with this name, and return the collection's directory in it."""
    collection = BUILD / "trees" / name / "ansible_collections" / NAMESPACE / NAME
    with hold_lock(f"tree-{name}"):
        collection.mkdir(parents=True, exist_ok=True)
        files = list_files()
        for path in files:
            if not _is_up_to_date(ROOT / path, collection / path):
                _copy_file(ROOT / path, collection / path)
        _remove_stale_files(collection, set(files))
        _remove_empty_directories(collection)
        _stage_files(collection)
    return collection


def _is_up_to_date(source: Path, target: Path) -> bool:
    if source.is_symlink() or target.is_symlink() or not target.is_file():
        return False
    original = source.stat()
    copy = target.stat()
    return (original.st_size, original.st_mtime_ns, original.st_mode) == (copy.st_size, copy.st_mtime_ns, copy.st_mode)


def _copy_file(source: Path, target: Path) -> None:
    if target.is_symlink() or target.is_file():
        target.unlink()
    elif target.is_dir():
        shutil.rmtree(target)
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy2(source, target, follow_symlinks=False)


def _is_preserved(path: Path) -> bool:
    return any(path.is_relative_to(preserved) for preserved in _PRESERVED)


def _remove_stale_files(collection: Path, current_files: set[str]) -> None:
    for directory, subdirectories, files in os.walk(collection):
        parent = Path(directory).relative_to(collection)
        subdirectories[:] = [name for name in subdirectories if not _is_preserved(parent / name)]
        for name in files:
            path = parent / name
            if path.as_posix() not in current_files and not _is_preserved(path):
                (collection / path).unlink()


def _remove_empty_directories(collection: Path) -> None:
    for directory, _subdirectories, _files in os.walk(collection, topdown=False):
        path = Path(directory)
        if path == collection or _is_preserved(path.relative_to(collection)):
            continue
        if not any(path.iterdir()):
            path.rmdir()


def _stage_files(collection: Path) -> None:
    # Inside a Git hook, these variables would point to the checkout's repository.
    variables = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    if not (collection / ".git").is_dir():
        subprocess.run(["git", "init", "--quiet", "--initial-branch=main"], cwd=collection, env=variables, check=True)
    subprocess.run(["git", "add", "--all", "."], cwd=collection, env=variables, check=True)


def link_checkout() -> Path:
    """Make the checkout importable as `ansible_collections.pg_access.reconcile`.

    Returns:
        The directory to put on the module search path. pyproject.toml does that for pytest.
    """
    search_directory = ROOT / ".build" / "server-tests"
    namespace = search_directory / "ansible_collections" / NAMESPACE
    namespace.mkdir(parents=True, exist_ok=True)
    # Without __init__.py, an installed ansible_collections package later on the path would take precedence.
    for package in (namespace.parent, namespace):
        (package / "__init__.py").touch()
    with suppress(FileExistsError):
        (namespace / NAME).symlink_to(ROOT)
    return search_directory


def main() -> None:
    parser = argparse.ArgumentParser(description="Refresh a tree and print the value for ANSIBLE_COLLECTIONS_PATH.")
    parser.add_argument("name", nargs="?", default="main", help="the name of the tree (default: main)")
    collection = refresh(parser.parse_args().name)
    print(collection.parents[2])


if __name__ == "__main__":
    main()
