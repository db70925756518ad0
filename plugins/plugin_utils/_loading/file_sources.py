# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reads the files of a manifest: native ones here, those of other tools in ``foreign``."""

from __future__ import annotations

import base64
import os
from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils._engine.common.formatting import show_value
from ...module_utils._engine.common.problems import MISSING_LIBRARY
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.builder import Builder
from ...module_utils._engine.manifest.declarations import Declarations
from ...module_utils._engine.manifest.manifest_validator import ManifestValidator
from ...module_utils._engine.manifest.spec import SECTIONS
from ...module_utils._engine.tasks.argument_secrets import find_role_secrets
from ...module_utils._engine.tasks.specs.reconcile import MODULE_OPTIONS
from . import yaml_documents
from .document import Document
from .file_set import Files
from .foreign.formats import NATIVE, detect_format
from .foreign.sources import add_foreign
from .foreign.targets import check_whereabouts

#: A native manifest. Everything else that the module takes is no part of it.
_MANIFEST = {
    "options": SECTIONS,
    "refused": {
        name: f"{show_value(name)} is an option of the module, not a section of a manifest" for name in MODULE_OPTIONS
    },
}


def add_files(
    declared: Declarations, files: Sequence[Mapping[str, str]], raw: Mapping[str, Any], secrets: Secrets
) -> None:
    """Add what files declare. ``files``: the path of each, with its content in base64, or why there is none."""
    report = declared.report
    if not yaml_documents.HAS_YAML:
        message = (
            "PyYAML is needed to read files, and the Python that runs the module has none: install it there"
            " (pip install PyYAML), or give the sections themselves"
        )
        report.add("manifest", message, code=MISSING_LIBRARY)
        return
    contents: dict[str, bytes] = {}
    for file in files:
        path = file["file"]
        if "error" in file:
            # A manifest itself in the place of a path may hold a password.
            shown = (
                show_value(path if len(path) < 60 else os.path.basename(path))
                if len(path.split()) == 1
                else "this text"
            )
            report.add("manifest", f"{shown} {file['error']}")
            declared.mark_incomplete()
        elif path in contents:
            report.add("manifest", f"{show_value(path)} is listed twice")
        else:
            try:
                contents[path] = base64.b64decode(file["content"])
            except (TypeError, ValueError):
                report.add("manifest", "must be a path or a dict with sections")
    file_set = Files(declared, raw, secrets, contents)
    for path, documents in file_set.read_all(list(contents)).items():
        kind = detect_format(documents[0].content)
        if kind == NATIVE:
            _add_native(file_set, documents[0])
        else:
            add_foreign(file_set, path, documents, kind)
    if declared.databases or declared.clusters:
        check_whereabouts(declared)


def _add_native(files: Files, document: Document) -> None:
    files.secrets.add_all(find_role_secrets(document.content.get("roles")))
    fields = ManifestValidator(files.declared.report, native=True).read_fields(
        document.content, _MANIFEST, document.path
    )
    if fields is not None:
        Builder(files.declared).add_sections(fields)
