# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find, decrypt and read the files of the ``manifest`` and ``databases`` options with Ansible's DataLoader."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from .file_reader import read_manifest_files, report_unread_directories


def load_manifest_files(manifest: Any, loader: Any, search_path: Sequence[str]) -> list[Any]:
    """Return the result of ``read_manifest_files``, using Ansible's DataLoader to find and decrypt the files."""

    def read(path: str) -> bytes:
        # The loader's own reader expands $VARIABLES, so it could open a file other than the one that was checked.
        content, _was_plaintext = loader._decrypt_if_vault_data(Path(path).read_bytes())
        return bytes(content)

    return read_manifest_files(
        manifest, partial(_find, loader, search_path), read, [*search_path, loader.get_basedir()]
    )


def find_unread_directories(manifest: Any, databases: Any, loader: Any, search_path: Sequence[str]) -> list[Any]:
    """Return the result of ``report_unread_directories`` for the unvalidated options of these names."""
    paths = []
    for value in (manifest, *(databases.values() if isinstance(databases, dict) else [databases])):
        paths += [part for part in (value if isinstance(value, list) else [value]) if isinstance(part, str)]
    return report_unread_directories(paths, partial(_find, loader, search_path), [*search_path, loader.get_basedir()])


def _find(loader: Any, search_path: Sequence[str], path: str) -> str:
    return str(loader.path_dwim_relative_stack(search_path, "files", path))


def load_database_files(
    databases: str | Mapping[str, Any], loader: Any, search_path: Sequence[str]
) -> dict[str, list[Any]]:
    """Return the manifest parts for each key of a dict, or for each name or pattern that a directory's files encode."""
    if not isinstance(databases, str):
        return {name: load_manifest_files(manifest, loader, search_path) for name, manifest in databases.items()}
    by_name: dict[str, list[Any]] = {}
    for part in load_manifest_files(databases, loader, search_path):
        name = os.path.splitext(os.path.basename(part.path))[0]
        # An unreadable directory has no such name, and compiling reports its error.
        by_name.setdefault("*" if part.error else unquote(name), []).append(part)
    return by_name
