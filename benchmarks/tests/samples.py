# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Build measurements for the tests."""

from __future__ import annotations

from typing import Any


def build_sample(seconds: float, memory: int = 1, **facts: Any) -> dict[str, Any]:
    return {"seconds": seconds, "processor": seconds, "memory": memory, **facts}
