# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Parse a manifest file into documents, and reject files that cannot be manifests."""

from __future__ import annotations

from typing import Any

import yaml

from ...module_utils._engine.common.suggestions import Suggester
from ...module_utils._engine.common.text_checks import InvalidValue
from ...module_utils._engine.manifest.limits import MAX_ALIASED_VALUES
from ...module_utils._engine.manifest.spec import SECTIONS
from ...module_utils._engine.tasks.specs.reconcile import MODULE_OPTIONS
from ...module_utils._engine.validation.fields import INVALID
from ...module_utils._engine.validation.report import Report
from .document import Document
from .foreign.formats import FOREIGN_KEYS, format_title
from .yaml_nodes import TAG_PREFIX, NodeReader, get_children, get_scalars
from .yaml_parser import describe_syntax_error, open_loader

#: A long string counts as several values of this length, because every copy of it is processed.
_CHARACTERS_PER_VALUE = 64


def read_documents(report: Report, prefix: str, text: str) -> list[Document] | None:
    """Return a file's nonempty documents, or None after reporting why the file is unusable.

    Only a file of Kubernetes resources may have several documents. Individual values that are not allowed are reported
    and replaced by INVALID.

    Args:
        report: Receives the problems and the line numbers.
        prefix: The start of all paths in the file, such as ``access.yml: ``.
        text: The content of a file that has passed ``check_size``.
    """
    try:
        loader = open_loader(text)
        nodes = []
        while loader.check_node():
            nodes.append(loader.get_node())
        _check_structure(nodes)
        return _convert_documents(report, prefix, nodes, loader)
    except InvalidValue as error:
        report.add(prefix, error.message, error.hint)
    except yaml.YAMLError as error:
        report.add(prefix, *describe_syntax_error(error, text))
    except RecursionError:
        report.add(prefix, "is nested too deeply")
    return None


def _check_structure(nodes: list[Any]) -> None:
    """Raise InvalidValue if the documents cannot be a manifest, before any of their content appears in a message."""
    if len(nodes) == 1 and _is_unrelated(nodes[0]):
        raise InvalidValue("is not a manifest, because none of its keys is a section name")
    if len(nodes) > 1:
        for number, node in enumerate(nodes, 1):
            if not _is_empty(node) and _get_title(node) is None:
                raise InvalidValue(
                    f"has several documents, but document {number} has no apiVersion and kind",
                    "Only a file of Kubernetes resources can have several documents.",
                )
    if sum(map(_count_aliased_values, nodes)) > MAX_ALIASED_VALUES:
        raise InvalidValue(f"has aliases that expand to more than {MAX_ALIASED_VALUES} values")


def _convert_documents(report: Report, prefix: str, nodes: list[Any], loader: Any) -> list[Document] | None:
    documents = []
    usable = True
    for number, node in enumerate(nodes, 1):
        if _is_empty(node):
            continue
        path = prefix
        if len(nodes) > 1:
            path += f"document {number} ({_get_title(node)}): "
        reader = NodeReader(report, loader)
        content = reader.read(node, path)
        if content is INVALID:
            usable = False
        elif not isinstance(content, dict):
            report.add(prefix, "must be a dict of sections")
            usable = False
        elif content:
            documents.append(Document(content, path, tuple(reader.merge_key_paths)))
    if not usable:
        return None
    if not documents:
        report.add(prefix, "is empty", "Add at least one section, such as roles.")
        return None
    return documents


def _is_empty(node: Any) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.tag == TAG_PREFIX + "null"


def _is_unrelated(node: Any) -> bool:
    """Return whether a mapping has no key that resembles a manifest's. Its keys could be secrets."""
    keys = get_children(node)
    known = Suggester([*FOREIGN_KEYS, *SECTIONS, *MODULE_OPTIONS])
    return bool(keys) and not any(map(known.nearest, keys))


def _get_title(node: Any) -> str | None:
    """Return the kind and name of a Kubernetes resource, or None for any other document."""
    scalars = get_scalars(node)
    if "apiVersion" not in scalars or "kind" not in scalars:
        return None
    metadata = get_scalars(get_children(node).get("metadata"))
    return format_title(scalars["kind"], metadata.get("name"))


def _count_aliased_values(root: Any) -> int:
    """Return how many values the aliases in a document add, without expanding them. Recursive aliases count as 0."""
    sizes: dict[int, int] = {}
    aliased_size = 0

    def measure(node: Any) -> int:
        nonlocal aliased_size
        if id(node) in sizes:
            aliased_size += sizes[id(node)]
            return sizes[id(node)]
        sizes[id(node)] = 0
        size = 1
        if isinstance(node, yaml.MappingNode):
            for key, value in node.value:
                size += measure(key) + measure(value)
        elif isinstance(node, yaml.SequenceNode):
            for item in node.value:
                size += measure(item)
        else:
            size += len(node.value) // _CHARACTERS_PER_VALUE
        sizes[id(node)] = size
        return size

    measure(root)
    return aliased_size
