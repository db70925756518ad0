# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write files atomically, readable only by their owner."""

from __future__ import annotations

import os
import secrets
from contextlib import closing, suppress

from ...module_utils._engine.common.failure import Failure
from ...module_utils._engine.common.findings import Finding


def escape_file_name(name: str) -> str:
    """Return a database or host name as a single path component, percent-encoded where necessary."""
    escaped = name.replace("%", "%25").replace("/", "%2F")
    if escaped in (".", ".."):
        return escaped.replace(".", "%2E")
    return escaped


def expand_database(path: str, database: str) -> str:
    """Replace ``{database}`` in a path with the escaped name of a database."""
    return path.replace("{database}", escape_file_name(database))


def find_fault(path: str) -> str | None:
    """Check whether a file can be written.

    Returns:
        The reason why it cannot, worded to follow the path in a message, or None.
    """
    if not os.path.isabs(path) or "\0" in path:
        return "must be an absolute path"
    try:
        os.fsencode(path)
    except ValueError:
        return "is not valid Unicode text"
    if os.path.islink(path):
        return "is a symbolic link"
    if os.path.lexists(path) and not os.path.isfile(path):
        return "is not a regular file"
    directory = os.path.dirname(path)
    if not os.path.isdir(directory) or not os.access(directory, os.W_OK | os.X_OK):
        return f'cannot be written: directory "{directory}" does not exist or is not writable'
    return None


def encode(text: str) -> bytes:
    """Return the bytes that ``write`` stores. Names from a SQL_ASCII database can contain lone surrogates."""
    return text.encode("utf-8", "backslashreplace")


class Draft:
    """A temporary file that is flushed to disk and can then replace its destination atomically.

    Attributes:
        name: The path of the temporary file, which is in the destination's directory.
    """

    def __init__(self, option: str, path: str, text: str) -> None:
        """Write the temporary file with mode 0600.

        Args:
            option: The module option to name in an error.
            path: The destination.
            text: The content.

        Raises:
            Failure: The file could not be written. Nothing is left behind.
        """
        self._option = option
        self._path = path
        self.name = f"{path}.{os.getpid()}.{secrets.token_hex(4)}"
        try:
            # With O_EXCL, a symbolic link planted under this name is not followed.
            descriptor = os.open(self.name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
            with os.fdopen(descriptor, "wb") as stream:
                stream.write(encode(text))
                stream.flush()
                os.fsync(stream.fileno())
        except OSError as error:
            self.close()
            raise self._make_failure(error.strerror) from None

    def place(self) -> None:
        """Rename the temporary file to its destination.

        Raises:
            Failure: The destination is a symbolic link, or could not be replaced.
        """
        if os.path.islink(self._path):
            raise self._make_failure("it is a symbolic link")
        try:
            os.replace(self.name, self._path)
        except OSError as error:
            raise self._make_failure(error.strerror) from None
        _sync_directory(os.path.dirname(self._path))

    def close(self) -> None:
        """Delete the temporary file, unless ``place`` has renamed it."""
        with suppress(OSError):
            os.unlink(self.name)

    def _make_failure(self, reason: str | None) -> Failure:
        message = f'could not write file "{self._path}": {reason}'
        return Failure("manifest_invalid", message, problems=[Finding(path=self._option, message=message)])


def _sync_directory(directory: str) -> None:
    """Make a rename durable, provided that the directory is readable and the file system supports it."""
    with suppress(OSError):
        descriptor = os.open(directory, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def write(option: str, path: str, text: str) -> None:
    """Create or replace a file atomically. The arguments are those of ``Draft``.

    Raises:
        Failure: The file could not be written. An existing file is unchanged.
    """
    with closing(Draft(option, path, text)) as draft:
        draft.place()
