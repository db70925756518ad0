# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find, read and decrypt manifest files on the controller. Every manifest path goes through this module.

A manifest author must not be able to read other files, so each symbolic link in a path has to resolve inside the
directory that contains the link.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Callable

from ...module_utils._engine.common.expansion import SPLIT_HINT
from ...module_utils._engine.common.read_file import MAX_FILE_SIZE, is_inside
from ...module_utils._engine.manifest.spec import SECTIONS

#: A directory can hold the manifests of many databases.
_MAX_DIRECTORY_SIZE = 4 * MAX_FILE_SIZE

#: The start of a JSON object. The group is its first key, if that is a word.
JSON_START = re.compile(r'\s*\{\s*"(?:(\w+)")?')

ENCODING_HINT = "Save the file as UTF-8, and not as UTF-16 or in a Windows code page."

_NOT_FOUND = "was not found in the playbook's search path on the controller"
_UNREADABLE = "cannot be read or decrypted on the controller"
_ESCAPING_LINK = "is reached through a symbolic link that points outside its own directory. Hint: Use the real path."
_UNREAD = "has YAML files that the task does not read. Hint: Add that directory to manifest or databases, or move it."
_MISNAMED = "would not be read, because its name does not end in .yml or .yaml. Hint: Rename it, or move it."
_LARGE_FILE = f"is larger than the limit of {MAX_FILE_SIZE >> 20} MiB. Hint: {SPLIT_HINT}"
_LARGE_DIRECTORY = f"has more YAML than the limit of {_MAX_DIRECTORY_SIZE >> 20} MiB. Hint: {SPLIT_HINT}"


@dataclass(frozen=True)
class ManifestFile:
    """A part of a manifest that is given as a path.

    Attributes:
        path: The full path or, if there is no such file, the given one.
        text: The decrypted and decoded content.
        error: Why there is no content, worded to follow the path.
    """

    path: str
    text: str = field(default="", repr=False)
    error: str | None = None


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
        The parts of the manifest. Inline parts are unchanged, and each file is a ``ManifestFile``.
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
) -> list[ManifestFile]:
    """Return a part with an ``error`` for each visible subdirectory with YAML files of which none is among ``paths``.

    ``paths`` are all manifest files and directories of a task. See ``read_manifest_files`` for the other arguments.
    """
    parts = read_manifest_files(list(paths), find, lambda _path: b"", roots)
    if any(part.error for part in parts):
        return []  # Reading the manifest reports these.
    read = {os.path.realpath(part.path) for part in parts}
    unread = set()
    for top in map(find, paths):
        for parent, names, _files in os.walk(top):
            names[:] = [name for name in names if not name.startswith(".")]
            # Unlike os.walk, this also looks into a link to a directory.
            for directory in (Path(parent, name) for name in names):
                files = {os.path.realpath(file) for file in directory.glob("[!.]*") if _is_yaml(file.name)}
                if files and files.isdisjoint(read):
                    unread.add(str(directory.relative_to(Path(top).parent)))
    return [ManifestFile(directory, error=_UNREAD) for directory in sorted(unread)]


def _is_yaml(name: str) -> bool:
    return name.lower().endswith((".yml", ".yaml"))


def _read_path(
    given_path: str, find: Callable[[str], str], read: Callable[[str], bytes], roots: Sequence[str]
) -> list[ManifestFile]:
    """Return a part for a file, or for each YAML file in a directory."""
    if not given_path:
        return [ManifestFile(given_path, error=_NOT_FOUND)]
    try:
        path = find(given_path)
    except Exception:
        # The type varies between ansible-core releases, and the message lists a dozen searched directories.
        return [ManifestFile(given_path, error=_NOT_FOUND)]
    if _has_escaping_link(path, roots):
        return [ManifestFile(given_path, error=_ESCAPING_LINK)]
    if not os.path.isdir(path):
        return [_read_file(path, read, roots)]

    parts = []
    size = 0
    for name in sorted(os.listdir(path)):
        file = os.path.join(path, name)
        if _is_yaml(name):
            parts.append(_read_file(file, read, roots))
            size += len(parts[-1].text)
        elif _is_misnamed(file, read, roots):
            parts.append(ManifestFile(file, error=_MISNAMED))
        if size > _MAX_DIRECTORY_SIZE:
            return [ManifestFile(given_path, error=_LARGE_DIRECTORY)]
    return parts or [ManifestFile(given_path, error="contains no .yml or .yaml files")]


def _is_misnamed(path: str, read: Callable[[str], bytes], roots: Sequence[str]) -> bool:
    """Return whether a file without a YAML suffix is evidently meant as a manifest."""
    if path.lower().endswith(".json"):
        start = JSON_START.match(_read_file(path, read, roots).text)
        return start is not None and start[1] in SECTIONS
    # Notepad appends .txt, and Explorer hides it.
    return _is_yaml(path.lower().removesuffix(".txt").rstrip())


def _read_file(path: str, read: Callable[[str], bytes], roots: Sequence[str]) -> ManifestFile:
    if _has_escaping_link(path, roots):
        return ManifestFile(path, error=_ESCAPING_LINK)
    if not os.path.isfile(path):
        # Reading from a pipe could block forever.
        return ManifestFile(path, error=_UNREADABLE)
    if os.path.getsize(path) > MAX_FILE_SIZE:
        return ManifestFile(path, error=_LARGE_FILE)
    try:
        content = read(path)
    except Exception:
        # No exception may escape, because its message can quote lines of the file.
        return ManifestFile(path, error=_UNREADABLE)
    try:
        return ManifestFile(path, content.decode("utf-8-sig"))
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        return ManifestFile(path, error=f"is not valid UTF-8 (line {line}). Hint: {ENCODING_HINT}")


def _has_escaping_link(path: str, roots: Sequence[str]) -> bool:
    """Return whether any untrusted component of a path is a symbolic link that resolves outside its directory."""
    for component in (Path(path), *Path(path).parents):
        if not os.path.islink(component):
            continue
        trusted = any(Path(root).is_relative_to(component) for root in roots)
        if not trusted and not is_inside(str(component), str(component.parent)):
            return True
    return False
