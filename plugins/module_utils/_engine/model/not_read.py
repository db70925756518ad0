# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The value of a part of a snapshot that has not been read, which must not be mistaken for an empty one."""

from __future__ import annotations

from enum import Enum
from typing import Final, NoReturn, TypeVar

_T = TypeVar("_T")


class NotRead(Enum):
    """The type of ``NOT_READ``. It has no truth value, so that neither ``if`` nor ``or ()`` can pass over it."""

    NOT_READ = "not read"

    def __bool__(self) -> NoReturn:
        raise TypeError('a part of the snapshot was not read: use require(), or test for "is NOT_READ"')


NOT_READ: Final = NotRead.NOT_READ


def require(part: _T | NotRead) -> _T:
    """Return a part of a snapshot that the caller depends on.

    Raises:
        RuntimeError: It has not been read. That is a bug.
    """
    if part is NOT_READ:
        raise RuntimeError("a required part of the snapshot was not read")
    return part
