# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Load the plugins that every suite uses."""

from __future__ import annotations

import pytest

# Enable pytest's assertion rewriting in the helpers too.
pytest.register_assert_rewrite("tests.support")

pytest_plugins = ["tests.support.selection"]
