# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide the documentation as `make docs` builds it, and a browser."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import companions
import pytest

from tests.support.browser import Chromium
from tests.support.downloads import fetch_or_skip
from tests.support.paths import CHECKOUT


@pytest.fixture(name="site", scope="session")
def _site() -> Path:
    directory = CHECKOUT / ".build" / "docs" / "html"
    assert (directory / "index.html").is_file(), "run make docs first"
    return directory


@pytest.fixture(name="chromium", scope="session")
def _chromium() -> Iterator[Chromium]:
    with Chromium(fetch_or_skip(companions.fetch_chromium)) as browser:
        yield browser
