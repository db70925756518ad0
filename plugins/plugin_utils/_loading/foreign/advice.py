# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Add to advice that names a native key how to follow it in a task that reads another tool's files.

Messages are written for native manifests. A task can mix those with other formats, and most messages do not know
which entry they are about, so this adds a sentence and never rewrites the advice.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from ....module_utils._engine.common.findings import Finding
from ....module_utils._engine.manifest.spec import SECTIONS
from ....module_utils._engine.model.policy import OPERATOR, PGROLES
from ....module_utils._engine.validation.options import Options
from .operator_spec import KINDS
from .pgroles_spec import MANIFEST


class _Format(NamedTuple):
    """The keys of a format.

    Attributes:
        options: Its top-level keys.
        elsewhere: The native keys that it has too, but not in the entries or with the values that advice is about.
        note: The sentence for the keys that it refuses.
    """

    options: Options
    elsewhere: frozenset[str]
    note: str


_FORMATS = {
    PGROLES: _Format(
        MANIFEST,
        frozenset({"exclusive"}),
        "For {keys}, use an inline native manifest instead of a pgroles file.",
    ),
    OPERATOR: _Format(
        dict(KINDS),
        frozenset({"inherit"}),
        "For {keys}, use a native manifest instead of the operator's resources.",
    ),
}

#: A word that is used as a manifest key. A word after a dot or a quote is a name, or a key in a path.
_KEY = re.compile(
    r"""
      (?<![\w."-]) ( [a-z]+ (?:_[a-z]+)+ | creators | retirements ) (?![\w"-] | \.\w | \[)
    | (?<![\w."-]) ( [a-z]+ ) :[ ] (?: true | false | absent | unchanged | \[?\{ )
    | \b (?: under | in | to | with | or ) [ ] (?: the[ ]top-level[ ] )?
      ( roles | memberships | grants | schemas | except | exclusive | until )
      (?= [.,] | $ | [ ] (?: in | to | with | without | and ) \b )
    """,
    re.VERBOSE,
)

#: The keys under which results and reports have advice, or further dicts that have some.
_ADVICE_KEYS = (
    *("msg", "warnings", "summary", "needs_attention", "message", "hint", "text"),
    *("findings", "problems", "cluster", "access"),
)


def adapt_hint(problem: Finding, formats: Collection[str]) -> Finding:
    """Return a problem in a manifest with ``adapt_result`` applied to its hint."""
    return replace(problem, hint=adapt_result(problem.hint, formats))


def adapt_result(value: Any, formats: Collection[str]) -> Any:
    """Return a result, a report or a text, with a note on each line that names keys which a format refuses."""
    if not formats:
        return value
    if isinstance(value, str):
        return "\n".join(_adapt_line(line, formats) for line in value.split("\n"))
    if isinstance(value, list):
        return [adapt_result(item, formats) for item in value]
    if not isinstance(value, Mapping):
        return value
    adapted = {key: adapt_result(item, formats) if key in _ADVICE_KEYS else item for key, item in value.items()}
    if isinstance(value.get("databases"), Mapping):
        adapted["databases"] = {name: adapt_result(part, formats) for name, part in value["databases"].items()}
    return adapted


def _adapt_line(line: str, formats: Collection[str]) -> str:
    # A summary line with one of these signs only states a change, and its names are not quoted.
    if line.lstrip().startswith(("+ ", "- ", "~ ")):
        return line
    named = dict.fromkeys(match[match.lastindex or 0] for match in _KEY.finditer(line))
    notes = []
    for name in sorted(formats):
        refused = [key for key in named if key in _list_refused_keys(name)]
        if name == PGROLES and "config: unchanged" in line:
            refused.append("config: unchanged")
        # An entry that is quoted in full differs from a pgroles entry in more than this key.
        if name == PGROLES and "state" in refused and "state: absent}" not in line:
            refused.remove("state")
            notes.append("In a pgroles file, write ensure instead of state.")
        if refused:
            notes.append(_FORMATS[name].note.format(keys=" and ".join(refused)))
    if notes and not line.endswith((".", "?")):
        line += "."
    return " ".join([line, *notes])


@cache
def _list_refused_keys(name: str) -> frozenset[str]:
    definition = _FORMATS[name]
    return frozenset(_iter_keys(SECTIONS)).difference(_iter_keys(definition.options)) | definition.elsewhere


def _iter_keys(options: Options) -> Iterator[str]:
    """Yield the keys at every depth."""
    for key, option in options.items():
        yield key
        for nested in ("options", "values", "of_dict"):
            yield from _iter_keys(option.get(nested, {}))
