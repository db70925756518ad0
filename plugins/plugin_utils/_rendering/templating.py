# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render the report templates in a private Jinja2 environment.

Ansible's templar is never used: it can evaluate expressions inside values, and anyone who can create a table
chooses some of these values.
"""

from __future__ import annotations

import functools
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from markupsafe import Markup

from ...module_utils._engine.common.escaping import escape_invisible

_DIRECTORY = Path(__file__).parent


def render(template: str, **variables: Any) -> str:
    """Render a file in ``templates/``.

    Control and bidirectional characters in values are replaced by escape sequences, so that a name cannot hide or
    reorder the text around it. Values are also HTML-escaped.
    """
    return _create_environment().get_template(template).render(variables)


def read_asset(name: str) -> str:
    """Return the content of a style sheet or script in ``assets/``."""
    return (_DIRECTORY / "assets" / name).read_text(encoding="utf-8")


def format_count(number: int, noun: str) -> str:
    """Return a number and a regular noun, such as ``1 role`` or ``1,200 roles``."""
    if number == 1:
        return f"1 {noun}"
    return f"{number:,} {noun}s"


def format_time(timestamp: str) -> str:
    """Return a value from ``format_timestamp`` to the minute, with its time zone. The results sort by time."""
    if not timestamp.endswith("+00"):
        return timestamp
    return f"{timestamp[: len('2026-12-24 10:42')]} UTC"


@functools.cache
def _create_environment() -> Environment:
    environment = Environment(
        loader=FileSystemLoader(_DIRECTORY / "templates"),
        undefined=StrictUndefined,
        autoescape=True,
        finalize=_make_visible,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    environment.filters.update(counted=format_count, number="{:,}".format, words=_to_words, join_lines=_join_lines)
    environment.filters.update(time=format_time)
    return environment


def _make_visible(value: object) -> str:
    if isinstance(value, Markup):
        return value
    return escape_invisible(str(value))


def _to_words(identifier: str) -> str:
    return identifier.replace("_", " ")


def _join_lines(lines: list[str]) -> Markup:
    """Escape each line separately, which preserves the line breaks between them."""
    return Markup("\n").join(map(escape_invisible, lines))
