# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find, read and decrypt manifest files on the controller. Every manifest path goes through this module.

A manifest author must not be able to read other files, so each symbolic link in a path has to resolve inside the
directory that contains the link.
"""

from __future__ import annotations

import base64
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Callable

from ...module_utils._engine.common.read_file import is_inside

_SUFFIXES = (".yml", ".yaml")

_NOT_FOUND = "was not found in the playbook's search path on the controller"
_UNREADABLE = "cannot be read or decrypted on the controller"
_ESCAPING_LINK = "is reached through a symbolic link that points outside its own directory. Hint: Use the real path."
_UNREAD = "has YAML files that the task does not read. Hint: Add that directory to manifest or databases, or move it."


def read_manifest_files(
    manifest: Any, find: Callable[[str], str], read: Callable[[str], bytes], roots: Sequence[str] = ()
) -> list[Any]:
    """Replace the paths in a manifest option with the contents of the files.

    Args:
        manifest: A path, an inline manifest, or a list of these. A directory stands for the YAML files in it.
        find: Returns the full path of a file or directory, or raises an exception.
        read: Returns the decrypted content of a file, or raises an exception.
        roots: The directories that the operator runs from. Symbolic links in their own paths are trusted.

    Returns:
        The parts of the manifest. Inline parts are unchanged. A file is a dict with its path under ``file``, and either
        ``content``, in base64, or ``error``, which is worded to follow the path.
    """
    if not isinstance(manifest, list):
        manifest = [manifest]
    parts = []
    for part in manifest:
        if isinstance(part, str):
            parts += _read_path(part, find, read, roots)
        else:
            parts.append(part)
    return parts


def report_unread_directories(
    paths: Sequence[str], find: Callable[[str], str], roots: Sequence[str]
) -> list[dict[str, str]]:
    """Return a part with an ``error`` for each visible subdirectory with YAML files of which none is among ``paths``.

    ``paths`` are all manifest files and directories of a task. See ``read_manifest_files`` for the other arguments.
    """
    parts = read_manifest_files(list(paths), find, lambda _path: b"", roots)
    if any("error" in part for part in parts):
        return []  # Reading the manifest reports these.
    read = {os.path.realpath(part["file"]) for part in parts}
    unread = set()
    for top in map(find, paths):
        for parent, names, _files in os.walk(top):
            names[:] = [name for name in names if not name.startswith(".")]
            # Unlike os.walk, this also looks into a link to a directory.
            for directory in (Path(parent, name) for name in names):
                files = {os.path.realpath(file) for file in directory.glob("[!.]*") if file.name.endswith(_SUFFIXES)}
                if files and files.isdisjoint(read):
                    unread.add(str(directory.relative_to(Path(top).parent)))
    return [{"file": directory, "error": _UNREAD} for directory in sorted(unread)]


def _read_path(
    given_path: str, find: Callable[[str], str], read: Callable[[str], bytes], roots: Sequence[str]
) -> list[dict[str, str]]:
    """Return a part for a file, or for each YAML file in a directory."""
    if not given_path:
        return [{"file": given_path, "error": _NOT_FOUND}]
    try:
        path = find(given_path)
    except Exception:
        # The type varies between ansible-core releases, and the message lists a dozen searched directories.
        return [{"file": given_path, "error": _NOT_FOUND}]
    if _has_escaping_link(path, roots):
        return [{"file": given_path, "error": _ESCAPING_LINK}]
    if not os.path.isdir(path):
        return [_read_file(path, read, roots)]

    parts = []
    for name in sorted(os.listdir(path)):
        if name.endswith(_SUFFIXES):
            parts.append(_read_file(os.path.join(path, name), read, roots))
    if not parts:
        return [{"file": given_path, "error": "contains no .yml or .yaml files"}]
    return parts


def _read_file(path: str, read: Callable[[str], bytes], roots: Sequence[str]) -> dict[str, str]:
    if _has_escaping_link(path, roots):
        return {"file": path, "error": _ESCAPING_LINK}
    if not os.path.isfile(path):
        # Reading from a pipe could block forever.
        return {"file": path, "error": _UNREADABLE}
    try:
        content = read(path)
    except Exception:
        # No exception may escape, because its message can quote lines of the file.
        return {"file": path, "error": _UNREADABLE}
    return {"file": path, "content": base64.b64encode(content).decode()}


def _has_escaping_link(path: str, roots: Sequence[str]) -> bool:
    """Return whether any untrusted component of a path is a symbolic link that resolves outside its directory."""
    for component in (Path(path), *Path(path).parents):
        if not os.path.islink(component):
            continue
        trusted = any(Path(root).is_relative_to(component) for root in roots)
        if not trusted and not is_inside(str(component), str(component.parent)):
            return True
    return False
