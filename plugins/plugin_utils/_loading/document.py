# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A parsed YAML document."""

from __future__ import annotations

from typing import Any, NamedTuple


class Document(NamedTuple):
    """One document of a manifest file, or one item of a Kubernetes list.

    Attributes:
        content: The top-level mapping, with merge keys resolved.
        path: The prefix of all paths in the document, such as ``access.yml: document 3 (Role app): ``.
        merge_key_paths: The paths of the mappings that had a merge key (``<<``).
    """

    content: dict[Any, Any]
    path: str
    merge_key_paths: tuple[str, ...] = ()
