# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write assertions with ``must``, and follow the hints of their findings."""

from __future__ import annotations

import copy
import re
from typing import Any

import yaml

from tests.support.closing import is_green, list_offered
from tests.support.harness import Database, Result


def must(role: str, verb: str, **selector: Any) -> dict[str, Any]:
    """Return an assertion, with these keys as its object."""
    return {"role": role, "must": verb, **({"object": selector} if selector else {})}


def list_failed(result: Result) -> set[str]:
    """Return the objects for which assertions fail."""
    return {name for finding in result.find_findings("assertion_failed") for name in finding["objects"]}


def follow_hints(db: Database, manifest: dict[str, Any], admin: dict[str, Any], rounds: int = 1) -> dict[str, Any]:
    """Return the manifest with the edits in the hints, after checking that it applies and passes the drift check.

    A refused plan reports only its own losses, which takes one more round.
    """
    manifest = copy.deepcopy(manifest)
    result = db.reconcile(manifest, check=True, **admin)
    for _round in range(rounds + result.failed):
        findings = result.find_findings("assertion_failed")
        manifest["grants"] = manifest.get("grants", []) + list_offered(findings)
        for finding in findings:
            if names := (finding["hint"] or "").partition("object.except: ")[2]:
                (position,) = re.findall(r"\d+", finding["path"])
                selector = manifest["assertions"][int(position)].setdefault("object", {})
                selector["except"] = sorted({*selector.get("except", ()), *yaml.safe_load(names)})
        result = db.reconcile(manifest, approve=True, **admin)
    assert not (result.failed or result.find_findings("assertion_failed")), result
    assert is_green(db, manifest, admin)
    return manifest
