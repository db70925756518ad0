# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read manifest files on the controller. Every manifest path goes through this module.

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

_ESCAPING_LINK = "is reached through a symbolic link that points outside its own directory: use the real path"


def read_manifest_files(
    manifest: Any, find: Callable[[str], str], read: Callable[[str], bytes], roots: Sequence[str] = ()
) -> list[Any]:
    """Return the parts of the option ``manifest``. That of a file is a dict with ``file`` and either ``content``, in
    base64, or ``error``.

    ``find`` returns the full path of a file or folder, and ``read`` the content of a file. Both can raise an error.
    ``roots`` are the directories that the operator runs from. Symbolic links in their own paths are trusted.
    """
    parts: list[Any] = []
    for part in manifest if isinstance(manifest, list) else [manifest]:
        if not isinstance(part, str):
            parts.append(part)
            continue
        try:
            if not part:
                raise ValueError
            path = find(part)
        except Exception:
            # Ansible's own message lists a dozen places.
            parts.append({"file": part, "error": "was not found on the controller, beside the playbook"})
            continue
        if _has_escaping_link(path, roots):
            parts.append({"file": part, "error": _ESCAPING_LINK})
            continue
        if os.path.isdir(path):
            paths = [os.path.join(path, name) for name in sorted(os.listdir(path)) if name.endswith(_SUFFIXES)]
            if not paths:
                parts.append({"file": part, "error": "has no files that end in .yml or .yaml"})
        else:
            paths = [path]
        for file in paths:
            parts.append(_read_file(file, read, roots))
    return parts


def _has_escaping_link(path: str, roots: Sequence[str]) -> bool:
    """Return whether any untrusted component of a path is a symbolic link that resolves outside its directory."""
    for component in (Path(path), *Path(path).parents):
        if not os.path.islink(component):
            continue
        trusted = any(Path(root).is_relative_to(component) for root in roots)
        if not trusted and not is_inside(str(component), str(component.parent)):
            return True
    return False


def _read_file(path: str, read: Callable[[str], bytes], roots: Sequence[str]) -> dict[str, str]:
    """Return a file's path with its content in base64, or with the reason why it cannot be read."""
    if _has_escaping_link(path, roots):
        return {"file": path, "error": _ESCAPING_LINK}
    try:
        if not os.path.isfile(path):
            raise ValueError  # reading from a pipe could wait forever
        content = read(path)
    except Exception:
        # The error itself can quote lines of the file.
        return {"file": path, "error": "cannot be read or decrypted on the controller"}
    return {"file": path, "content": base64.b64encode(content).decode()}
