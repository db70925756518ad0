# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report task arguments that are not options of the module."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from ..common.formatting import join_path, show_value
from ..common.suggestions import Suggester
from .key_hints import find_key_hint
from .manifest_keys import SECTION_NAMES
from .report import Report


def report_unknown_options(report: Report, given: Iterable[Any], known: Sequence[str]) -> None:
    """Add a problem for each name in ``given`` that is neither in ``known`` nor internal to Ansible."""
    suggester = Suggester(known)
    for name in map(str, given):
        if name in known or name.startswith("_ansible_"):
            continue
        key_hint = find_key_hint(name, [*known, *SECTION_NAMES])
        hint: str | None
        if name in SECTION_NAMES:
            hint = f"Move it into the manifest option: manifest: {{{name}: ...}}."
        elif key_hint is not None:
            hint = key_hint.text
        else:
            hint = suggester.suggest(name)
        report.add(join_path("", name), f"unknown option {show_value(name)}", hint)
