# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the entries from all parts of one database's manifest."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils._engine.common.formatting import describe_value
from ...module_utils._engine.common.nested import as_list
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.manifest.sections import add_sections
from .file_reader import ManifestFile
from .file_sources import add_files


def read_declarations(
    option: str,
    manifest: Any,
    file_format: str | None,
    secrets: Secrets,
    all_paths: Sequence[str] = (),
    shared: EntryCollector | None = None,
) -> EntryCollector:
    """Return the entries of a manifest, with a report of their problems. Inline parts are read before files.

    Args:
        option: The path of the manifest among the task's arguments.
        manifest: Its value, as for ``compile_policies``.
        file_format: The ``manifest_format`` option.
        secrets: Receives the possible secrets in each file before the file is validated.
        all_paths: The paths of all of the task's files.
        shared: The manifest whose profiles this one can use.
    """
    parts: list[tuple[str, Any]] = _label_parts(option, manifest) or [(option, None)]
    declared = EntryCollector()
    if shared is not None:
        declared.inherit(shared)
    files = []
    for path, part in parts:
        if isinstance(part, ManifestFile):
            files.append(part)
        else:
            _add_inline_part(declared, path, part)
    if files:
        add_files(declared, files, file_format, secrets, all_paths)
    declared.expand_parts()
    return declared


def _label_parts(option: str, manifest: Any) -> list[tuple[str, Any]]:
    """Return each part with its path. The path has an index only if there are several inline parts."""
    parts = as_list(manifest)
    inline_count = sum(not isinstance(part, ManifestFile) for part in parts)
    if inline_count <= 1:
        return [(option, part) for part in parts]
    return [(f"{option}[{index}]: ", part) for index, part in enumerate(parts)]


def _add_inline_part(declared: EntryCollector, path: str, part: Any) -> None:
    if isinstance(part, Mapping):
        # In the common case of a single dict, paths start at the section: "roles[0]".
        prefix = "" if path == "manifest" else path
        add_sections(declared, part, prefix)
        return
    if part is None:
        declared.report.add(path, "is required")
    else:
        declared.report.add(path, f"must be a path or a dict of sections, not {describe_value(part)}")
    declared.mark_incomplete()
