# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fetch the programs that some tests need."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import TextIO

import companions
import pytest


def fetch_or_skip(fetch: Callable[[TextIO], Path]) -> Path:
    """Fetch a program with tools/companions.py, or skip the test."""
    try:
        return fetch(sys.stderr)
    except companions.Unavailable as error:
        pytest.skip(str(error))
