# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fuzz the module: every input has to end in success, or in a failure with an ``error_code``.

``FUZZ=long`` (``make fuzz``) tries many more inputs, different ones each time. ``FUZZ_EXAMPLES`` sets their number.
"""

from __future__ import annotations

import pytest

from tests.support.fuzz.caller import OUTCOMES


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    for kind, counted in sorted(OUTCOMES.items()):
        terminalreporter.write_line(f"{kind}: {sum(counted.values())} inputs")
        for outcome, count in counted.most_common():
            terminalreporter.write_line(f"  {outcome:<24} {count:>7}")
