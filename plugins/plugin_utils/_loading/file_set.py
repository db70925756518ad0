# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The manifest files of a task, and their parsed documents."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.declarations import Declarations
from . import yaml_documents
from .document import Document
from .parts import is_file, list_parts


class Files:
    """Reads one file after the other. ``contents``: of the files by path."""

    def __init__(
        self,
        declared: Declarations,
        raw: Mapping[str, Any],
        secrets: Secrets,
        contents: Mapping[str, bytes],
    ) -> None:
        self.declared = declared
        self.raw = raw
        self.secrets = secrets
        self.contents = contents
        #: What the paths in each file begin with.
        self.paths: dict[str, str] = {}
        self._documents: dict[str, list[Document]] = {}

    def read_all(self, files: Sequence[str]) -> dict[str, list[Document]]:
        """Parse the files. Return the documents of each readable one, by path."""
        # A file has the same name in the messages about each database.
        given = [part for manifest in (self.raw.get("databases") or {}).values() for part in list_parts(manifest)]
        paths = {*files, *(part["file"] for part in given if is_file(part))}
        names = Counter(map(os.path.basename, paths))
        for file in files:
            name = os.path.basename(file)
            self._read(file, name if names[name] == 1 else file)
        return self._documents

    def _read(self, file: str, label: str) -> None:
        report, path = self.declared.report, f"{label}: "
        report.files[path], self.paths[file] = file, path
        documents = yaml_documents.read_documents(report, path, self.contents[file])
        if documents is None:
            self.declared.mark_incomplete()
        else:
            self.secrets.written += [document.content for document in documents]
            self._documents[file] = documents
