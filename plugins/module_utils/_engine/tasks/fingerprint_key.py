# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the key of the password fingerprints."""

from __future__ import annotations

from collections.abc import Mapping

from ..common.problems import Problem
from ..common.secrets import KEY_VARIABLE

#: The least bytes of a key. A shorter one could be guessed.
SHORTEST_KEY = 16


def read_key(option: str | None, environment: Mapping[str, str]) -> tuple[bytes | None, list[Problem]]:
    """Return the key that the option or the environment gives, and what is wrong with it. An empty key is none."""
    text, path = option, "fingerprint_key"
    if not text:
        text, path = environment.get(KEY_VARIABLE), KEY_VARIABLE
    if not text:
        return None, []
    try:
        key = text.encode("utf-8")
    except UnicodeEncodeError:
        return None, [Problem(path=path, message="is not valid Unicode text")]
    if len(key) < SHORTEST_KEY:
        return None, [Problem(path=path, message=f"is shorter than {SHORTEST_KEY} bytes")]
    return key, []
