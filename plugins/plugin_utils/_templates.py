# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the templates in variables without evaluating them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any


def list_templates(value: Any) -> Iterator[str]:
    """Yield the templates in unevaluated variables. hostvars is not a dict, and so is not evaluated either."""
    if isinstance(value, str) and "{{" in value:
        yield value
    elif isinstance(value, (dict, list)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from list_templates(item)
