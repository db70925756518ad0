# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find possible secrets in other tools' files, before validation can quote them in a message."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from ....module_utils._engine.common.nested import iter_leaves
from ....module_utils._engine.validation.options import Options

#: The annotation in which kubectl keeps a copy of the resource.
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def find_misplaced_values(raw: Any, options: Options) -> Iterator[str]:
    """Yield the values that do not fit the structure of ``options``, which may be misplaced passwords."""
    if not isinstance(raw, Mapping):
        yield from _iter_values(raw)
        return
    for key, value in raw.items():
        option = options.get(key)
        if option is None and isinstance(key, str):
            option = options.get(_to_snake_case(key))
        if option is None:
            yield from _iter_values(value)
        elif "options" in option:
            yield from find_misplaced_values(value, option["options"])


def find_resource_secrets(content: Mapping[Any, Any]) -> Iterator[str]:
    """Yield the values of a Kubernetes Secret, both encoded and decoded, including those of its last applied copy."""
    yield from _iter_secret_data(content.get("stringData"))
    for encoded in _iter_secret_data(content.get("data")):
        yield encoded
        try:
            yield base64.b64decode(encoded, validate=True).decode("utf-8")
        except ValueError:
            continue

    annotation = _get_last_applied(content)
    if not isinstance(annotation, str):
        return
    try:
        previous = json.loads(annotation)
    except (ValueError, RecursionError):
        yield annotation
        return
    if isinstance(previous, Mapping):
        yield from find_resource_secrets({**previous, "metadata": {}})


def _iter_secret_data(data: Any) -> Iterator[str]:
    if isinstance(data, Mapping):
        # The username is a role name, which the result must show.
        data = [value for key, value in data.items() if key != "username"]
    return _iter_values(data)


def _get_last_applied(content: Mapping[Any, Any]) -> Any:
    value: Any = content
    for key in ("metadata", "annotations", _LAST_APPLIED):
        if not isinstance(value, Mapping):
            return None
        value = value.get(key)
    return value


def _iter_values(value: Any) -> Iterator[str]:
    """Yield the strings and numbers in a nested value."""
    for text in iter_leaves(value):
        if text not in ("None", "True", "False"):
            yield text


def _to_snake_case(key: str) -> str:
    return re.sub("(?<=[a-z0-9])([A-Z])", r"_\1", key).lower()
