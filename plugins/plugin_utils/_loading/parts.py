# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize the files among the parts of the ``manifest`` option."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def is_file(part: Any) -> bool:
    """Return whether a part stands for a file, with either its content or the reason why it is unreadable."""
    return isinstance(part, Mapping) and part.keys() in ({"file", "content"}, {"file", "error"})
