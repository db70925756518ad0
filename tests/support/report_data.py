# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The patch behind the harness's ``report_file``."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering import reports


def write_data_instead_of_html() -> None:
    reports.page = str
