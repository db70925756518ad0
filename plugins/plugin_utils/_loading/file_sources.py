# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Parse manifest files, and add their entries to the declarations."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import partial

from ...module_utils._engine.common.formatting import show_value
from ...module_utils._engine.common.near_misses import describe_pasting
from ...module_utils._engine.common.nested import iter_leaves
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.common.yaml_text import quote_string
from ...module_utils._engine.export.checksum import has_checksum
from ...module_utils._engine.manifest.builder import Builder
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.manifest.manifest_validator import ManifestValidator
from ...module_utils._engine.manifest.spec import SECTIONS
from ...module_utils._engine.tasks.argument_secrets import find_role_secrets
from ...module_utils._engine.tasks.specs.reconcile import MODULE_OPTIONS
from .document import Document
from .file_reader import ManifestFile
from .foreign.formats import is_resource
from .foreign.targets import check_targets
from .yaml_documents import read_documents
from .yaml_parser import check_size

#: A message shows only the base name of a path of this length or more.
_MAX_SHOWN_PATH = 60

_NATIVE_MANIFEST = {
    "options": SECTIONS,
    "refused": dict.fromkeys(MODULE_OPTIONS, ("is a module option, not a manifest section", "Move it to the task.")),
}

#: YAML keys that pgroles has where a native manifest does not.
_PGROLES_KEYS = dict.fromkeys(
    (
        "auth_providers",
        "default_owner",
        "default_privileges",
        "ensure",
        "on",
        "password",
        "preserve_undeclared_grants",
        "scope",
    ),
    "If this is a pgroles file, set manifest_format: pgroles in the task instead.",
)


def add_files(
    declared: EntryCollector,
    files: Sequence[ManifestFile],
    file_format: str | None,
    secrets: Secrets,
    other_paths: Iterable[str],
) -> None:
    """Add the entries of manifest files in any supported format.

    Args:
        declared: Receives the entries and the problems.
        files: The file parts from ``read_manifest_files``.
        file_format: The ``manifest_format`` option.
        secrets: Receives the possible secrets in each file before the file is validated.
        other_paths: The task's files for other databases, so that a file has the same label in all messages.
    """
    texts = _collect_texts(declared, files)
    name_counts = Counter(map(os.path.basename, {*texts, *other_paths}))
    texts_by_prefix = {}
    for path, text in texts.items():
        label = os.path.basename(path)
        if name_counts[label] > 1:
            label = path
        declared.report.files[f"{label}: "] = path
        texts_by_prefix[f"{label}: "] = text
    if not check_size(declared.report, texts_by_prefix):
        declared.mark_incomplete()
        return

    documents_by_prefix = {}
    for prefix, text in texts_by_prefix.items():
        documents = read_documents(declared.report, prefix, text)
        if documents is None:
            declared.mark_incomplete()
        else:
            secrets.written += [document.content for document in documents]
            documents_by_prefix[prefix] = documents
            declared.exported_names.update(_list_exported_names(text, documents[0]))

    for prefix, documents in documents_by_prefix.items():
        if is_resource(documents[0].content):
            from .foreign.resources import add_resources

            declared.pending.append(partial(add_resources, declared, secrets, prefix, documents))
        elif file_format == "pgroles":
            from .foreign.pgroles import add_pgroles_manifest

            add_pgroles_manifest(declared, secrets, documents[0])
        else:
            _add_native_manifest(declared, secrets, documents[0])
    declared.pending.append(partial(check_targets, declared))


def _collect_texts(declared: EntryCollector, files: Sequence[ManifestFile]) -> dict[str, str]:
    """Return the text of each readable file by path, and report the others."""
    texts = {}
    for file in files:
        if file.error:
            declared.report.add("manifest", f"{_describe_path(file.path)} {file.error}")
            declared.mark_incomplete()
        elif file.path in texts:
            declared.report.add("manifest", f"{show_value(file.path)} is listed twice")
        else:
            texts[file.path] = file.text
    return texts


def _list_exported_names(text: str, document: Document) -> list[str]:
    """Return the names that look pasted, if the file comes from an export and still has them in its spelling."""
    if not has_checksum(text):
        return []
    names = set(iter_leaves(document.content))
    return [name for name in names if describe_pasting(name) and quote_string(name) in text]


def _describe_path(path: str) -> str:
    if len(path.split()) != 1 and not os.path.lexists(path):
        # This may be a manifest's text instead of its path, and contain a password.
        return "the given path"
    if len(path) >= _MAX_SHOWN_PATH:
        path = os.path.basename(path)
    return show_value(path)


def _add_native_manifest(declared: EntryCollector, secrets: Secrets, document: Document) -> None:
    secrets.add_all(find_role_secrets(document.content.get("roles")))
    validator = ManifestValidator(declared.report, native=True)
    validator.key_notes = _PGROLES_KEYS
    fields = validator.read_fields(document.content, _NATIVE_MANIFEST, document.path)
    if fields is not None:
        Builder(declared).add_sections(fields)
