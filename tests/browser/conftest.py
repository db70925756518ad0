# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Open HTML reports in a headless Chromium."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import companions
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.document import render_html

from tests.support.browser import Chromium
from tests.support.downloads import fetch_or_skip
from tests.support.unit import reports


@pytest.fixture(scope="session")
def chromium() -> Iterator[Chromium]:
    with Chromium(fetch_or_skip(companions.fetch_chromium)) as browser:
        yield browser


@pytest.fixture(scope="session")
def pages(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """Write the report of each sample, and return their paths."""
    directory = tmp_path_factory.mktemp("pages")
    paths = {}
    for sample in (reports.shop, reports.hostile, reports.medium, reports.chain):
        path = directory / f"{sample.__name__}.html"
        path.write_text(render_html(sample(), "db1"), encoding="utf-8")
        paths[sample.__name__] = path
    return paths


@pytest.fixture(scope="session")
def large_page(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write a report with 5,000 logins, and return its path."""
    path = tmp_path_factory.mktemp("pages") / "large.html"
    path.write_text(render_html(reports.large(), "db1"), encoding="utf-8")
    return path
