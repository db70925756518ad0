# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo what a formatter has done to an exported file, so that only its data and its comments count as edits."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import yaml

from ...module_utils._engine.common.yaml_text import CommentedEntry, to_yaml
from ...module_utils._engine.export.checksum import has_checksum

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


class _Comment(NamedTuple):
    line: int
    text: str
    is_trailing: bool


def restore_layout(text: str) -> str:
    """Return a file as an export would write its data and comments, or unchanged if no export can have these."""
    try:
        tokens = list(yaml.scan(text, _LOADER))
        if any(isinstance(token, yaml.AliasToken) for token in tokens):
            return text
        # Unlike libyaml, which would crash, the Python parser raises an error for excessive nesting.
        loader = yaml.SafeLoader(text)
        root = loader.get_single_node()
        if not isinstance(root, yaml.MappingNode):
            return text
        manifest = loader.construct_document(root)
        comments = list(_list_comments(text, tokens))
        header = [comments.pop(0)] if comments and has_checksum(f"# {comments[0].text}") else []
        if not _attach(comments, manifest, root):
            return text
        restored = "".join(f"# {comment.text}\n" for comment in header) + to_yaml(manifest)
        # A duplicate key is lost in parsing.
        return restored if _list_scalars(yaml.scan(restored, _LOADER)) == _list_scalars(tokens) else text
    except (yaml.YAMLError, ValueError, RecursionError):
        return text


def _list_scalars(tokens: Any) -> list[str]:
    return [token.value for token in tokens if isinstance(token, yaml.ScalarToken)]


def _list_comments(text: str, tokens: Sequence[Any]) -> Iterator[_Comment]:
    """Yield the text that follows the last token of each line."""
    lines = text.split("\n")
    ends: dict[int, int] = {}
    for token in tokens:
        start, end = token.start_mark, token.end_mark
        if (start.line, start.column) != (end.line, end.column):
            ends.update(dict.fromkeys(range(start.line, end.line), len(text)))
            ends[end.line] = end.column
    for number, line in enumerate(lines):
        if rest := line[ends.get(number, 0) :].strip():
            yield _Comment(number, rest.removeprefix("#").strip(), number in ends)


def _attach(comments: Sequence[_Comment], manifest: dict[str, Any], root: yaml.MappingNode) -> bool:
    """Give each comment to the entry that it follows or precedes, and return whether all have one."""
    starts = []
    places = []
    for key, section in root.value:
        entries = manifest.get(str(key.value))
        if isinstance(section, yaml.SequenceNode) and isinstance(entries, list):
            starts += [node.start_mark.line for node in section.value[: len(entries)]]
            places += [(entries, index) for index in range(min(len(entries), len(section.value)))]
    texts: dict[int, str] = defaultdict(str)
    for comment in comments:
        position = bisect_right(starts, comment.line) - comment.is_trailing
        # A long comment is wrapped at spaces and after hyphens.
        texts[position] += comment.text if comment.text.endswith("-") else f"{comment.text} "
    for position, comment_text in texts.items():
        if position not in range(len(places)):
            return False
        entries, index = places[position]
        if not isinstance(entries[index], dict):
            return False
        entries[index] = CommentedEntry(entries[index])
        entries[index].comment = comment_text.strip()
    return True
