# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the file that an export is about to replace, to detect changes and show a diff."""

from __future__ import annotations

import os
import re
from typing import NamedTuple

from ..common.failure import Failure
from ..common.problems import Problem
from ..common.read_file import read_whole

_REDACTED = "(not shown: it may contain a password)\n"

_PASSWORD_HINT = re.compile(rb"passw", re.IGNORECASE)


class ExistingFile(NamedTuple):
    """The content of a file, or None if the file does not exist."""

    content: bytes | None

    @property
    def shown(self) -> str:
        """The content for a diff. An export contains no passwords, but the user may have added some."""
        if self.content is None:
            return ""
        if _PASSWORD_HINT.search(self.content):
            return _REDACTED
        return self.content.decode("utf-8", "replace")


def read_existing_file(path: str) -> ExistingFile:
    """Return the current content of ``dest``.

    Raises:
        Failure: The file exists but cannot be read.
    """
    if not os.path.lexists(path):
        return ExistingFile(None)
    try:
        return ExistingFile(read_whole(path)[0])
    except (OSError, ValueError) as error:
        cause = getattr(error, "strerror", None) or type(error).__name__
        message = f'could not read file "{path}": {cause}'
        raise Failure("manifest_invalid", message, problems=[Problem(path="dest", message=message)]) from None
