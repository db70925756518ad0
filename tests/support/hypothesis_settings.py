# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Hypothesis settings for the property tests."""

from __future__ import annotations

from hypothesis import HealthCheck, Phase, settings


def create_settings(count: float, *, random: bool, shrink: bool = True, several_bugs: bool = False) -> settings:
    """Return settings for `count` examples, which are deterministic unless `random` is true."""
    return settings(
        max_examples=max(1, int(count)),
        derandomize=not random,
        database=None,
        deadline=None,
        report_multiple_bugs=several_bugs,
        phases=[Phase.explicit, Phase.generate, *([Phase.shrink] if shrink else [])],
        print_blob=False,
        suppress_health_check=list(HealthCheck),
    )
