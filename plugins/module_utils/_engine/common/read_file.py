# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read files safely: only regular files, and only up to a size limit."""

from __future__ import annotations

import errno
import os
import stat

#: The size limit, in bytes. A manifest with 100,000 entries is about half as large.
MAX_FILE_SIZE = 32 * 1024 * 1024


def is_inside(path: str, directory: str) -> bool:
    """Return whether a path stays within a directory once symbolic links are resolved.

    A path that no file can have, such as one with a NUL character, counts as inside. Opening it fails anyway.
    """
    try:
        relative_path = os.path.relpath(os.path.realpath(path), os.path.realpath(directory))
    except ValueError:
        return True
    return relative_path.partition(os.sep)[0] != os.pardir


def read_regular_file(path: str) -> bytes:
    """Return the content of a regular file.

    Raises:
        OSError: The file is unreadable, is not a regular file, or is larger than ``MAX_FILE_SIZE``.
        ValueError: The path contains a NUL character.
    """
    # Without O_NONBLOCK, opening a named pipe would wait for a writer, possibly forever.
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
    with os.fdopen(descriptor, "rb") as stream:
        status = os.fstat(stream.fileno())
        if not stat.S_ISREG(status.st_mode):
            raise OSError(errno.EINVAL, "not a regular file")
        content = stream.read(MAX_FILE_SIZE + 1)
    if len(content) > MAX_FILE_SIZE:
        raise OSError(errno.EFBIG, f"file is larger than {MAX_FILE_SIZE} bytes")
    return content
