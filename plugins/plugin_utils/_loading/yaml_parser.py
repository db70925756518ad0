# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn the text of a file into YAML nodes, within the limits on its size, and explain syntax errors."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

import yaml

from ...module_utils._engine.common.expansion import SPLIT_HINT
from ...module_utils._engine.common.read_file import MAX_FILE_SIZE
from ...module_utils._engine.common.text_checks import TEMPLATE
from ...module_utils._engine.manifest.limits import MAX_DEPTH, MAX_VALUES
from ...module_utils._engine.validation.report import Report
from .file_reader import ENCODING_HINT, JSON_START
from .yaml_nodes import TEMPLATE_HINT

#: Without the C parser, a manifest with thousands of entries takes seconds.
_LOADER: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

#: JSON escapes a character outside the basic plane as two surrogates. An escaped backslash starts no such escape.
_SURROGATES = re.compile(r"\\\\|(\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2})")

#: Quoted input in one of PyYAML's messages, unless it is a single YAML indicator.
_QUOTED_INPUT = re.compile(r"\s*'(?![,:?\[\]{}-]')[^']*'|\s*\"[^\"]*\"")

_UNQUOTED_ASTERISK = re.compile(r":\s*\*\s*(?:[,}\]]|$)")
_INDENTING_TAB = re.compile(r"[ -]*\t")


def open_loader(text: str) -> Any:
    """Return PyYAML's loader for YAML or JSON. Both this function and the loader raise ``yaml.YAMLError``."""
    if JSON_START.match(text):
        text = _SURROGATES.sub(_join_surrogates, text)
    return _LOADER(text)


def _join_surrogates(match: re.Match[str]) -> str:
    """Return the one escape of JSON that YAML lacks in YAML's spelling."""
    if match[1] is None:
        return match[0]
    character = json.loads(f'"{match[1]}"')
    return f"\\U{ord(character):08X}"


def check_size(report: Report, texts: Mapping[str, str]) -> bool:
    """Return whether the files of a manifest, given by their prefixes, are within the limits, and report it if not.

    This keeps nothing in memory, and must precede parsing: deep nesting overflows the stack of the C parser.
    """
    values = size = 0
    for prefix, text in texts.items():
        size += len(text.encode())
        if size > MAX_FILE_SIZE:
            report.add(prefix, f"takes the manifest beyond the limit of {MAX_FILE_SIZE >> 20} MiB", SPLIT_HINT)
            return False
        depth = 0
        for event in _iter_events(text):
            if isinstance(event, yaml.CollectionEndEvent):
                depth -= 1
                continue
            values += 1
            depth += isinstance(event, yaml.CollectionStartEvent)
            if values > MAX_VALUES or depth > MAX_DEPTH:
                line = event.start_mark.line + 1
                if depth > MAX_DEPTH:
                    report.add(prefix, f"is nested more than {MAX_DEPTH} levels deep (line {line})")
                else:
                    message = f"takes the manifest beyond the limit of {MAX_VALUES:,} YAML values (line {line})"
                    report.add(prefix, message, SPLIT_HINT)
                return False
    return True


def _iter_events(text: str) -> Iterator[Any]:
    """Yield the parser's events up to the first syntax error, at which parsing the file will stop too."""
    with suppress(yaml.YAMLError):
        yield from iter(open_loader(text).get_event, None)


def describe_syntax_error(error: yaml.YAMLError, text: str) -> tuple[str, str | None]:
    """Return a message and a hint. Unlike PyYAML's own message, they quote no input, which could contain a secret."""
    if isinstance(error, yaml.reader.ReaderError) and (found := yaml.reader.Reader.NON_PRINTABLE.search(text)):
        number = text.count("\n", 0, found.start()) + 1
        hint = ENCODING_HINT if found[0] == "\0" else "Delete it."
        return f"contains the control character U+{ord(found[0]):04X} (line {number})", hint

    message = "is not valid YAML"
    mark = getattr(error, "problem_mark", None)
    if mark is not None:
        message += f" (line {mark.line + 1}, column {mark.column + 1})"
        lines = text.splitlines()
        line = lines[mark.line] if mark.line < len(lines) else ""
        if line[mark.column : mark.column + 1] == "\t" and _INDENTING_TAB.match(line):
            return f"{message}: a tab is used for indentation", "Indent with spaces."
        if _UNQUOTED_ASTERISK.search(line):
            return message, 'Put * in quotes, as in name: "*".'
        if line.startswith("```"):
            return message, "Delete the lines of Markdown's code fence."
        # The parser often notices this only on the next line.
        if "\u00a0" in "".join(lines[max(mark.line - 1, 0) : mark.line + 1]):
            return message, "Replace the non-breaking spaces in this line or the previous one with ordinary ones."
    problem = str(getattr(error, "problem", None) or "")
    problem = _QUOTED_INPUT.sub("", problem).strip()
    if problem:
        message += f": {problem}"
    if TEMPLATE.search(text):
        return message, TEMPLATE_HINT
    return message, None
