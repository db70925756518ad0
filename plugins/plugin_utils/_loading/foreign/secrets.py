# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What no output may show of other tools' files. It is found before anything in them is judged."""

from __future__ import annotations

import base64
import binascii
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from ....module_utils._engine.common.nested import iter_leaves
from ....module_utils._engine.validation.options import Options

#: What kubectl leaves of a resource's own text in its annotations.
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def find_texts(value: Any) -> Iterator[str]:
    """Return the texts and numbers in something nested: each may be a secret."""
    return (text for text in iter_leaves(value) if text not in ("None", "True", "False"))


def find_misplaced(raw: Any, options: Options) -> Iterator[str]:
    """Return the texts under keys that a dict does not have, as a password in a wrong place is."""
    if not isinstance(raw, Mapping):
        yield from find_texts(raw)
        return
    for key, value in raw.items():
        option = options.get(key) or (options.get(_to_snake_case(key)) if isinstance(key, str) else None)
        if option is None:
            yield from find_texts(value)
        elif "options" in option:
            yield from find_misplaced(value, option["options"])


def find_in_resource(content: Mapping[Any, Any]) -> Iterator[str]:
    """Return the secrets of a resource that nothing is read from."""
    for section in ("stringData", "data"):
        values = content.get(section)
        if isinstance(values, Mapping):
            # A username is a name: masked, it would be missing all over the result.
            values = {key: value for key, value in values.items() if key != "username"}
        for text in find_texts(values):
            yield text
            if section == "data":
                try:
                    yield base64.b64decode(text, validate=True).decode("utf-8")
                except (binascii.Error, ValueError):
                    continue
    metadata = content.get("metadata")
    annotations = metadata.get("annotations") if isinstance(metadata, Mapping) else None
    applied = annotations.get(_LAST_APPLIED) if isinstance(annotations, Mapping) else None
    if isinstance(applied, str):
        try:
            before = json.loads(applied)
        except (ValueError, RecursionError):
            yield applied
            return
        if isinstance(before, Mapping):
            yield from find_in_resource({**before, "metadata": {}})


def _to_snake_case(key: str) -> str:
    """Return a key in camel case as it is written with underscores."""
    return re.sub("(?<=[a-z0-9])([A-Z])", r"_\1", key).lower()
