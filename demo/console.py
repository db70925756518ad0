# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Print styled text."""

from __future__ import annotations

import sys

# ANSI SGR parameters.
BOLD = "1"
HEADING = "1;36"
SUCCESS = "32"
ERROR = "1;31"


def echo(text: str = "", style: str = "") -> None:
    """Print a line immediately. The style applies only if standard output is a terminal."""
    if style and sys.stdout.isatty():
        text = f"\x1b[{style}m{text}\x1b[0m"
    print(text, flush=True)
