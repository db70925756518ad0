# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Open report pages in a headless Chromium."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import companions
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.page import page

from tests.support.browser import Chromium
from tests.support.downloads import fetch_or_skip
from tests.support.unit import reports


@pytest.fixture(scope="session")
def chromium() -> Iterator[Chromium]:
    with Chromium(fetch_or_skip(companions.fetch_chromium)) as browser:
        yield browser


@pytest.fixture(scope="session")
def pages(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """Write the pages of all samples, and return their paths."""
    folder = tmp_path_factory.mktemp("pages")
    shop, hostile = reports.text_of(reports.shop()), reports.text_of(reports.hostile())
    texts = {"shop": [shop], "hostile": [hostile], "two": [shop, hostile], "large": [reports.text_of(reports.large())]}
    texts["chain"] = [reports.text_of(reports.chain())]
    paths = {}
    for name, contents in texts.items():
        paths[name] = folder / f"{name}.html"
        paths[name].write_text(page(contents), encoding="utf-8")
    return paths
