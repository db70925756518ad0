# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reads the YAML in files of a manifest, with the paths of what YAML itself would pass over in silence."""

from __future__ import annotations

import re
from typing import Any

try:
    import yaml
except ImportError:
    HAS_YAML = False
else:
    HAS_YAML = True

from ...module_utils._engine.common.formatting import RawNumber, join_path, show_value
from ...module_utils._engine.common.suggestions import Suggester
from ...module_utils._engine.common.text_checks import TEMPLATE
from ...module_utils._engine.manifest.spec import SECTIONS
from ...module_utils._engine.tasks.specs.reconcile import MODULE_OPTIONS
from ...module_utils._engine.validation.fields import BROKEN
from ...module_utils._engine.validation.report import Report
from .document import Document
from .foreign.formats import FOREIGN_KEYS, IGNORED_KINDS, format_title

_TAG = "tag:yaml.org,2002:"
#: How many values aliases may add. A few lines of them can stand for more than any memory holds.
_MOST_ADDED = 500000

_NO_TEMPLATES = "manifest files are not templated. Use manifest: \"{{ lookup('template', 'shop.yml') | from_yaml }}\""


def read_documents(report: Report, path: str, content: bytes) -> list[Document] | None:
    """Return the file's documents, or None after saying why. Single values that cannot be used are BROKEN in them.

    Only a file in which each document is a Kubernetes resource may have several.
    """
    try:
        text = content.decode("utf-8-sig")
    except UnicodeDecodeError as exc:
        report.add(path, f"is not UTF-8 text (byte {exc.start})")
        return None
    # The parser in C where PyYAML has it: a manifest with thousands of rules takes seconds without.
    kind: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    loader = kind(text)
    try:
        nodes: list[Any] = []
        while loader.check_node():
            nodes.append(loader.get_node())
        problem = _find_problem(nodes)
        if problem is None:
            return _read_nodes(report, path, nodes, loader)
    except yaml.YAMLError as exc:
        problem = _yaml_problem(exc, text)
    except RecursionError:
        problem = "is nested too deeply"
    finally:
        loader.dispose()
    report.add(path, problem)
    return None


def _find_problem(nodes: list[Any]) -> str | None:
    """Why documents cannot be those of a manifest."""
    if len(nodes) == 1 and _is_something_else(nodes[0]):
        return "is no manifest: none of its keys is a section"
    other = [number for number, node in enumerate(nodes, 1) if not _is_empty(node) and _title(node) is None]
    if len(nodes) > 1 and other:
        return (
            "has several documents, as only a file of Kubernetes resources may: document"
            f" {other[0]} has no apiVersion and kind"
        )
    if sum(map(_added, nodes)) > _MOST_ADDED:
        return f"stands for too much: its aliases add more than {_MOST_ADDED} values to what is written"
    return None


def _read_nodes(report: Report, path: str, nodes: list[Any], loader: Any) -> list[Document] | None:
    documents: list[Document] = []
    usable = True
    for number, node in enumerate(nodes, 1):
        if _is_empty(node):
            continue
        document_path = f"{path}document {number} ({_title(node)}): " if len(nodes) > 1 else path
        reader = _Reader(report, loader)
        content = reader.value(node, document_path)
        if content is not BROKEN and not isinstance(content, dict):
            report.add(path, "must be a dict with the sections as its keys")
        usable = usable and isinstance(content, dict)
        if content:
            documents.append(Document(content, document_path, tuple(reader.merged)))
    if usable and not documents:
        report.add(path, "is empty: a manifest file holds the sections as its keys")
    return documents if usable and documents else None


def _is_empty(node: Any) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.tag == _TAG + "null"


def _is_something_else(node: Any) -> bool:
    """Whether a mapping has no key of a manifest. Its own keys may be secrets, so no message shows them."""
    keys = _scalars(node, any_value=True)
    known = Suggester([*FOREIGN_KEYS, *SECTIONS, *MODULE_OPTIONS])
    return bool(keys) and not any(known.nearest(key) for key in keys)


def _title(node: Any) -> str | None:
    """Kind and name of a resource; None for what is none."""
    top = _scalars(node)
    if "apiVersion" not in top or "kind" not in top:
        return None
    named: dict[str, str] = {}
    for key, value in node.value:
        if isinstance(key, yaml.ScalarNode) and key.value == "metadata":
            named = _scalars(value)
    return format_title(top["kind"], named.get("name"))


def _scalars(node: Any, any_value: bool = False) -> dict[str, Any]:
    """The keys that are text, and their values. ``any_value``: not only those that are text."""
    if not isinstance(node, yaml.MappingNode):
        return {}
    return {
        key.value: value.value
        for key, value in node.value
        if isinstance(key, yaml.ScalarNode) and (any_value or isinstance(value, yaml.ScalarNode))
    }


def _yaml_problem(exc: Any, text: str) -> str:
    # PyYAML's own message quotes the line, which may hold a secret: the kind of problem, the place and YAML's own signs
    # are kept.
    mark = getattr(exc, "problem_mark", None)
    where = "" if mark is None else f" (line {mark.line + 1}, column {mark.column + 1})"
    said = str(getattr(exc, "problem", None) or "")
    problem = re.sub(r"\s*'(?![,:?\[\]{}-]')[^']*'|\s*\"[^\"]*\"", "", said).strip()
    line = [] if mark is None else text.splitlines()[mark.line : mark.line + 1]
    if line and re.search(r":\s*\*\s*(?:[,}\]]|$)", line[0]):
        return f'is not valid YAML{where}: a * needs quotes, as in name: "*"'
    template = f"; it contains a template: {_NO_TEMPLATES}" if TEMPLATE.search(text) else ""
    return f"is not valid YAML{where}{': ' + problem if problem else ''}{template}"


def _added(root: Any) -> int:
    """How many values more than written a document has, because aliases repeat what they stand for.

    An alias inside of what it stands for counts as nothing here. Stops counting where it is far too many.
    """
    sizes: dict[int, int] = {}

    def size(node: Any) -> int:
        key = id(node)
        if key not in sizes:
            sizes[key] = 0
            inner = node.value if isinstance(node, yaml.CollectionNode) else ()
            pairs = isinstance(node, yaml.MappingNode)
            sizes[key] = 1 + sum(size(item) for entry in inner for item in (entry if pairs else (entry,)))
        return sizes[key]

    return size(root) - len(sizes)


class _Reader:
    """Turns YAML nodes into values, knowing the path of each."""

    def __init__(self, report: Report, loader: Any) -> None:
        self._report = report
        self._loader = loader
        self._done: dict[tuple[int, bool], Any] = {}
        self._open: set[int] = set()
        #: Whether braces are only text, because nothing is read from where they stand.
        self._unread = False
        #: The paths of dicts with a merge key.
        self.merged: list[str] = []

    def _refuse(self, path: str, message: str) -> Any:
        self._report.add(path, message)
        return BROKEN

    def value(self, node: Any, path: str) -> Any:
        """A node's value. A node that an alias repeats is read once."""
        key, done = id(node), (id(node), self._unread)
        self._report.lines.setdefault(path, node.start_mark.line + 1)
        if done in self._done:
            return self._done[done]
        if key in self._open:
            return self._refuse(path, "is an alias of something that contains it")
        self._open.add(key)
        value = self._value(node, path)
        self._open.discard(key)
        self._done[done] = value
        return value

    def _passed_over(self, node: Any, path: str) -> Any:
        """The value of a node that nothing is read from."""
        before, self._unread = self._unread, True
        value = self.value(node, path)
        self._unread = before
        return value

    def _value(self, node: Any, path: str) -> Any:
        if not node.tag.startswith(_TAG):
            return self._refuse(path, _tag_problem(node.tag))
        tag = node.tag[len(_TAG) :]
        if isinstance(node, yaml.ScalarNode):
            return self._scalar(node, tag, path)
        if isinstance(node, yaml.SequenceNode) and tag == "seq":
            return [self.value(item, f"{path}[{number}]") for number, item in enumerate(node.value)]
        if isinstance(node, yaml.MappingNode) and tag == "map":
            return self._mapping(node, path)
        return self._refuse(path, f"has the YAML type {tag}, which a manifest does not use")

    def _scalar(self, node: Any, tag: str, path: str) -> Any:
        if tag in ("str", "value", "merge"):
            if not self._unread and TEMPLATE.search(node.value):
                return self._refuse(path, f"contains a template: {_NO_TEMPLATES}")
            return node.value
        if tag == "int":
            # Python refuses to convert thousands of digits; no number of a manifest has more than ten.
            return int(node.value) if re.fullmatch(r"0|-?[1-9][0-9]{0,29}", node.value) else RawNumber(node.value)
        if tag == "float":
            return RawNumber(node.value)
        if tag in ("bool", "null", "timestamp"):
            try:
                return self._loader.construct_object(node)
            except (ValueError, OverflowError, KeyError, AttributeError):
                # An explicit tag, such as !!bool, says that any text is one.
                return node.value
        return self._refuse(path, f"has the YAML type {tag}, which a manifest does not use")

    def _mapping(self, node: Any, path: str) -> Any:
        unread = _unread_keys(node, path)
        lines: dict[Any, int] = {}
        pairs: list[tuple[Any, Any]] = []
        unusable = False
        for key_node, value_node in node.value:
            if key_node.tag == _TAG + "merge":
                self.merged.append(path)
                pairs.append((key_node, value_node))
                continue
            if not isinstance(key_node, yaml.ScalarNode):
                self._refuse(path, f"has a key that is not text; if it is meant as a template: {_NO_TEMPLATES}")
                unusable = True
                continue
            key = self._scalar(key_node, key_node.tag[len(_TAG) :], path)
            if key is BROKEN:
                unusable = True
                continue
            line = key_node.start_mark.line + 1
            if key in lines:
                self._refuse(
                    join_path(path, "on" if key is True else key),
                    f"duplicate key {show_value(key)} (lines {lines[key]} and {line}): YAML would silently take the last",
                )
                continue
            lines[key] = line
            pairs.append((key_node, value_node))
        node.value = pairs
        self._loader.flatten_mapping(node)
        # Merged pairs come first, so what the mapping itself says wins.
        result: dict[Any, Any] = {}
        for key_node, value_node in node.value:
            if not isinstance(key_node, yaml.ScalarNode):
                continue
            key = self._scalar(key_node, key_node.tag[len(_TAG) :], path)
            if key is not BROKEN:
                look = self._passed_over if key in unread else self.value
                result[key] = look(value_node, join_path(path, "on" if key is True else key))
        # Where no key was usable, it was no mapping: most likely {{ a template }} without quotes.
        return BROKEN if unusable and not result else result


def _unread_keys(node: Any, path: str) -> frozenset[str]:
    """The keys of a mapping whose values nothing is read from: notes, and what a resource beside the others holds."""
    if path.endswith((".metadata", ": metadata")):
        return frozenset({"annotations"})
    top = _scalars(node)
    if top.get("apiVersion") == "v1" and top.get("kind", "").replace("List", "") in IGNORED_KINDS:
        return frozenset(key.value for key, _value in node.value if key.value not in (*top, "metadata"))
    return frozenset()


def _tag_problem(tag: str) -> str:
    if tag == "!vault":
        return "is encrypted with ansible-vault (!vault): files are read where the module runs and are not decrypted"
    # Which one is not said: an unquoted text that begins with ! is one, and may be a password.
    return "has a YAML tag (it begins with !), which a manifest does not use: quote it if it is meant as text"
