# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Adds what other tools' files declare, each with the meaning that it has there."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.manifest.manifest_validator import ManifestValidator
from ..document import Document
from ..file_set import Files
from .formats import BUNDLE, IGNORED_KINDS, RESOURCES, format_title, is_resource
from .operator import add_operator_resources
from .operator_spec import GROUP
from .pgroles import MANIFEST, PgrolesBuilder, find_pgroles_secrets, refuse_merged
from .secrets import find_in_resource

_POLICY = ("pgroles.io", "PostgresPolicy")


def add_foreign(files: Files, file: str, documents: list[Document], kind: str) -> None:
    """Add what a file declares that is not native. ``kind``: its format."""
    report, root = files.declared.report, documents[0]
    if kind == RESOURCES:
        items = [item for document in documents for item in _list_items(files, document)]
        _add_resources(files, files.paths[file], items)
    elif kind == BUNDLE:
        files.secrets.add_all(find_pgroles_secrets(root.content))
        report.add(root.path, "pgroles bundles are not supported", hint="Merge the bundle into one pgroles manifest.")
        files.declared.mark_incomplete()
    else:
        refuse_merged(report, root)
        files.secrets.add_all(find_pgroles_secrets(root.content))
        fields = ManifestValidator(report, native=True).read_fields(root.content, {"options": MANIFEST}, root.path)
        if fields is not None:
            PgrolesBuilder(files.declared, fields).add_sections(fields)
            if not fields.broken and set(fields.values) <= {"auth_providers"}:
                report.add(root.path, "declares nothing: of a manifest's sections there is none in it")


def _add_resources(files: Files, path: str, documents: list[Document]) -> None:
    """Add what Kubernetes resources declare. ``path`` is that of the file."""
    report = files.declared.report
    for document in documents:
        files.secrets.add_all(_find_secrets(document))
    if all(map(_is_beside, documents)):
        listed = ", ".join(sorted({document.content["kind"] for document in documents})) or "an empty List"
        report.add(path, f"declares nothing: there is nothing in it but {listed}")
    for document in documents:
        group, kind = _read_kind(document)
        if (group, kind) == _POLICY:
            hint = "Move the roles and privileges in its spec to a manifest file."
            report.add(f"{document.path}kind", "PostgresPolicy resources are not supported", hint=hint)
            files.declared.mark_incomplete()
        elif group != GROUP and not _is_beside(document):
            what = f"the kind {show_value(kind)} of {show_value(group)}" if group else f"the kind {show_value(kind)}"
            message = f"nothing is read from {what}: leave it out; known are the resources of {GROUP}"
            report.add(f"{document.path}kind", message)
    operators = [document for document in documents if _read_kind(document)[0] == GROUP]
    if operators:
        add_operator_resources(files, operators)


def _read_kind(document: Document) -> tuple[str, str]:
    """The API group without the version, empty for Kubernetes' own, and the kind."""
    version, kind = document.content.get("apiVersion"), document.content.get("kind")
    group = version.rpartition("/")[0] if isinstance(version, str) else ""
    return group, kind if isinstance(kind, str) else ""


def _is_beside(document: Document) -> bool:
    """Whether nothing is read from a resource, because it says nothing on a database."""
    group, kind = _read_kind(document)
    return not group and kind in IGNORED_KINDS


def _find_secrets(document: Document) -> Iterator[str]:
    if not _is_beside(document) or document.content["kind"] == "Secret":
        # What a ConfigMap says is no secret, and masked it would be missing in the result.
        yield from find_in_resource(document.content)


def _list_items(files: Files, document: Document) -> Iterator[Document]:
    """The resource itself, or those of a list as ``kubectl get`` or Kubernetes' interface writes it."""
    items = document.content.get("items")
    group, kind = _read_kind(document)
    one = kind[: -len("List")] if kind.endswith("List") else ""
    known = group == GROUP or (group, one) == _POLICY or (not group and one in IGNORED_KINDS)
    if not isinstance(items, list) or not ((group, kind) == ("", "List") or (one and known)):
        yield document
        return
    for number, item in enumerate(items):
        if one and isinstance(item, Mapping):
            # Kubernetes' own interface says only once of what kind the items are.
            item = {"apiVersion": document.content["apiVersion"], "kind": one, **item}
        path = f"{document.path}items[{number}]"
        if is_resource(item):
            metadata = item.get("metadata")
            name = metadata.get("name") if isinstance(metadata, Mapping) else None
            yield Document(item, f"{path} ({format_title(item['kind'], name)}): ")
        else:
            files.declared.report.add(path, "must be a resource, with apiVersion and kind")
            files.declared.mark_incomplete()
