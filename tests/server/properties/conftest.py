# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""The fixtures that several property tests share."""

from __future__ import annotations

import os
from random import Random

import pytest

from tests.support.properties import LONG
from tests.support.selection import derive_number


@pytest.fixture
def random(request: pytest.FixtureRequest) -> Random:
    """Hypothesis would spend the few examples of CI on nearly empty manifests, and could not shrink a whole walk."""
    seed = Random().getrandbits(64) if LONG else derive_number(request.node.nodeid)  # noqa: S311
    seed = int(os.environ.get("PROPERTIES_SEED", seed))
    print(f"PROPERTIES_SEED={seed}")
    return Random(seed)  # noqa: S311
