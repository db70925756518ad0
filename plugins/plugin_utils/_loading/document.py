# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A parsed YAML document."""

from __future__ import annotations

from typing import Any, NamedTuple


class Document(NamedTuple):
    """One document of a file. ``path`` stands before every path in it: ``access.yml: document 3 (Role app): ``.

    ``merged``: the paths of dicts with a merge key (``<<``). What it stands for is in the content.
    """

    content: dict[Any, Any]
    path: str
    merged: tuple[str, ...] = ()
