# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Put what a run took because its time was over into the result."""

from __future__ import annotations

from typing import Any, Dict


def add_ends(result: Dict[str, Any], ends: Dict[str, Any]) -> None:
    """Add the result of the run that took what had ended to that of the run after it."""
    result["changed"] = True
    for name in ("sql", "access_changes", "altered_roles", "other_losses", "state_changes", "diff"):
        if name in result:
            result[name] = [*ends.get(name, ()), *result[name]]
    for section, counts in ends["counts"].items():
        if section not in ("managed", "suppressed_revokes"):
            result["counts"][section] = {
                name: count + result["counts"][section][name] for name, count in counts.items()
            }
    facts = result.get("ansible_facts", {}).get("pg_role_reconcile")
    if facts is not None:
        facts.update({name: result[name] for name in ("changed", "sql")})
