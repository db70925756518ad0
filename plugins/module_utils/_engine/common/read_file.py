# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read whole files: only ordinary ones up to a limit. A pipe could block the run forever."""

from __future__ import annotations

import errno
import os
import stat

#: The most bytes of a file. A manifest with 100,000 rules has about half as many.
MAX_FILE_SIZE = 32 * 1024 * 1024


def is_inside(path: str, folder: str) -> bool:
    """Return whether a path stays in a folder after links are resolved. A path that no file can have does."""
    try:
        return os.path.relpath(os.path.realpath(path), os.path.realpath(folder)).split(os.sep)[0] != os.pardir
    except ValueError:
        return True


def read_whole(path: str, largest: int = MAX_FILE_SIZE) -> tuple[bytes, os.stat_result]:
    """Return the content and the attributes of an ordinary file of at most ``largest`` bytes.

    Raises OSError for anything else, and ValueError for a path that no file can have.
    """
    # Without O_NONBLOCK, opening a named pipe waits for a writer.
    handle = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
    with os.fdopen(handle, "rb") as stream:
        attributes = os.fstat(stream.fileno())
        if stat.S_ISDIR(attributes.st_mode):
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if not stat.S_ISREG(attributes.st_mode):
            raise OSError(errno.EINVAL, "it is not an ordinary file")
        content = stream.read(largest + 1)
    if len(content) > largest:
        raise OSError(errno.EFBIG, f"it is larger than {largest} bytes")
    return content, attributes
