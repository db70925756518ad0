# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read a file of Kubernetes resources: unpack lists, and pass the operator's resources to their builder."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ....module_utils._engine.common.formatting import show_value
from ....module_utils._engine.common.secrets import Secrets
from ....module_utils._engine.manifest.declarations import EntryCollector
from ....module_utils._engine.model.policy import OPERATOR
from ..document import Document
from .formats import IGNORED_KINDS, format_title, is_resource
from .operator import add_operator_resources
from .operator_spec import GROUP
from .secrets import find_resource_secrets


class _ResourceType(NamedTuple):
    """The API group of a resource, which is empty for core Kubernetes, and its kind."""

    group: str
    kind: str

    @property
    def is_ignored(self) -> bool:
        return not self.group and self.kind in IGNORED_KINDS


_POSTGRES_POLICY = _ResourceType("pgroles.io", "PostgresPolicy")
_GENERIC_LIST = _ResourceType("", "List")


def add_resources(declared: EntryCollector, secrets: Secrets, prefix: str, documents: Sequence[Document]) -> None:
    """Add the entries that a file of Kubernetes resources declares.

    Args:
        declared: Receives the entries and the problems.
        secrets: Receives the possible secrets in the resources.
        prefix: The start of all paths in the file.
        documents: The file's documents.
    """
    declared.formats[prefix] = OPERATOR
    resources: list[Document] = []
    for document in documents:
        resources += _unpack_list(declared, document)

    types = list(map(_get_type, resources))
    for resource, resource_type in zip(resources, types):
        # A ConfigMap holds no secrets, and masking its values would garble the result.
        if resource_type.kind == "Secret" or not resource_type.is_ignored:
            secrets.add_all(find_resource_secrets(resource.content))
    if all(resource_type.is_ignored for resource_type in types):
        kinds = sorted({resource_type.kind for resource_type in types})
        declared.report.add(prefix, f"declares nothing, because it contains only {', '.join(kinds) or 'an empty List'}")

    operator_resources = []
    for resource, resource_type in zip(resources, types):
        if resource_type.group == GROUP:
            operator_resources.append(resource)
        elif not resource_type.is_ignored:
            _report_unsupported(declared, resource, resource_type)
    add_operator_resources(declared, secrets, operator_resources)


def _get_type(document: Document) -> _ResourceType:
    api_version = document.content.get("apiVersion")
    kind = document.content.get("kind")
    if not isinstance(api_version, str):
        api_version = ""
    if not isinstance(kind, str):
        kind = ""
    return _ResourceType(group=api_version.rpartition("/")[0], kind=kind)


def _report_unsupported(declared: EntryCollector, resource: Document, resource_type: _ResourceType) -> None:
    path = f"{resource.path}kind"
    if resource_type == _POSTGRES_POLICY:
        hint = "Move the roles and privileges in its spec to a manifest file."
        declared.report.add(path, "PostgresPolicy resources are not supported", hint)
        declared.mark_incomplete()
        return
    subject = f"kind {show_value(resource_type.kind)}"
    if resource_type.group:
        subject += f" of {show_value(resource_type.group)}"
    declared.report.add(path, f"{subject} is not supported", f"Remove it, and keep only the resources of {GROUP}.")


def _unpack_list(declared: EntryCollector, document: Document) -> Iterator[Document]:
    """Yield the items of a list as ``kubectl get`` or the Kubernetes API returns it, or else the resource itself."""
    items = document.content.get("items")
    resource_type = _get_type(document)
    item_kind = _find_item_kind(resource_type)
    if not isinstance(items, list) or (item_kind is None and resource_type != _GENERIC_LIST):
        yield document
        return

    for index, item in enumerate(items):
        path = f"{document.path}items[{index}]"
        if item_kind is not None and isinstance(item, Mapping):
            # The API omits the type of the items in a typed list.
            item = {"apiVersion": document.content["apiVersion"], "kind": item_kind, **item}
        if not is_resource(item):
            declared.report.add(path, "must be a resource with apiVersion and kind")
            declared.mark_incomplete()
            continue
        name = None
        if isinstance(item.get("metadata"), Mapping):
            name = item["metadata"].get("name")
        yield Document(item, f"{path} ({format_title(item['kind'], name)}): ")


def _find_item_kind(list_type: _ResourceType) -> str | None:
    """Return ``Role`` for ``RoleList``, or None unless the type is a list of a recognized kind."""
    item_type = _ResourceType(list_type.group, list_type.kind.removesuffix("List"))
    if item_type == list_type or not item_type.kind:
        return None
    if item_type.group == GROUP or item_type == _POSTGRES_POLICY or item_type.is_ignored:
        return item_type.kind
    return None
