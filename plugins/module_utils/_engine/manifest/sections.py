# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compile a manifest that is given as a dict of sections."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..common.findings import ManifestInvalid
from ..model.policy import Policy
from .builder import Builder
from .declarations import EntryCollector
from .expand import expand
from .manifest_validator import ManifestValidator
from .spec import SECTIONS


def build_policy(sections: Mapping[str, Any]) -> Policy:
    """Return the policy that a single dict of sections describes.

    Raises:
        ManifestInvalid: The manifest has problems. The exception lists all of them.
    """
    declared = EntryCollector()
    add_sections(declared, sections, path="")
    declared.expand_parts()
    policy = expand(declared)
    if declared.report.problems:
        raise ManifestInvalid(declared.report.problems)
    return policy


def add_sections(declared: EntryCollector, sections: Mapping[str, Any], path: str) -> None:
    """Validate a dict of sections, and make it a pending part of ``declared``.

    Args:
        declared: Receives the entries and the problems.
        sections: The manifest, or one part of it.
        path: The prefix of the entries' paths in messages.
    """
    fields = ManifestValidator(declared.report).read_fields(sections, {"options": SECTIONS}, path)
    if fields is not None:
        Builder(declared).add_sections(fields)
