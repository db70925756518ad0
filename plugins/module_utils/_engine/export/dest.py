# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The exported manifest as a file: written whole or not at all, and only where it differs."""

from __future__ import annotations

import os
import re
from typing import NamedTuple

from ..common.failure import Failure
from ..common.problems import Problem
from ..common.read_file import read_whole

#: What is shown in the place of a file that may have passwords in it.
_HIDDEN = "(not shown: it may hold a password)\n"

_PASSWORD = re.compile(rb"passw", re.IGNORECASE)


class Before(NamedTuple):
    """What a file holds, None where there is none."""

    content: bytes | None

    @property
    def shown(self) -> str:
        """The content for a diff. An export holds no password, but one may have been added."""
        if self.content is None:
            return ""
        return _HIDDEN if _PASSWORD.search(self.content) else self.content.decode("utf-8", "replace")


def read_existing_file(path: str) -> Before:
    """What the file holds now. Raises Failure."""
    if not os.path.lexists(path):
        return Before(None)
    try:
        return Before(read_whole(path)[0])
    except (OSError, ValueError) as exc:
        message = f"dest {path} cannot be read: {getattr(exc, 'strerror', None) or type(exc).__name__}"
        raise Failure("manifest_invalid", message, problems=[Problem(path="dest", message=message)]) from None
