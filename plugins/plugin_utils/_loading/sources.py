# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reads everything that the module's raw arguments declare: sections, and files that the controller has read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...module_utils._engine.common.formatting import describe_value, join_path
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.declarations import Declarations
from ...module_utils._engine.manifest.sections import add_sections
from .file_sources import add_files
from .parts import is_file, list_parts


def read_declarations(raw: Mapping[str, Any], secrets: Secrets, database: str | None = None) -> Declarations:
    """Return what is declared, with a report of all that is wrong.

    Secrets in files go into ``secrets`` before anything is judged.
    ``database``: whose manifest to read, if the option ``databases`` has several.
    """
    declared = Declarations()
    report = declared.report
    parts = _name_parts("manifest", raw.get("manifest"))
    if database is not None:
        parts += _name_parts(join_path("databases", database), raw["databases"][database])
    files = [part for _path, part in parts if is_file(part)]
    for path, part in parts or [("manifest", None)]:
        if isinstance(part, Mapping) and not is_file(part):
            # An entry of the only dict in ``manifest`` has a path without a beginning.
            add_sections(declared, part, "" if path == "manifest" else path)
            continue
        if not is_file(part):
            message = (
                "is required" if part is None else f"must be a path or a dict with sections, not {describe_value(part)}"
            )
            report.add(path, message)
        else:
            continue
        declared.mark_incomplete()
    if files:
        add_files(declared, files, raw, secrets)
    return declared


def _name_parts(option: str, manifest: Any) -> list[tuple[str, Any]]:
    """Return the parts of a manifest, each with the beginning of its paths."""
    parts = list_parts(manifest)
    several = len([part for part in parts if not is_file(part)]) > 1
    return [(f"{option}[{number}]: " if several else option, part) for number, part in enumerate(parts)]
