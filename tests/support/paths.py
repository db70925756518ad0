# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Directories that tests use."""

from __future__ import annotations

from pathlib import Path

#: The root of the collection.
CHECKOUT = Path(__file__).resolve().parents[2]

#: Sample databases, recorded results and other input files.
DATA = CHECKOUT / "tests" / "data"

#: The value of ANSIBLE_REMOTE_TEMP for playbooks. By default, local tasks ignore HOME and use the account's home
#: directory, which is outside the test's directory and may not exist.
REMOTE_TEMP = "$HOME/.ansible/tmp"
