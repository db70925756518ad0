# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# This fragment is private to the collection: its content may change in any release.

from __future__ import annotations


class ModuleDocFragment:
    """The attributes that all modules share. Where the level of support differs, each module declares its own."""

    DOCUMENTATION = r"""
options: {}
attributes:
  action:
    description: Has a corresponding action plugin, so parts of the task run on the controller.
    support: full
    details:
      - The action plugin validates the options, reads manifest files, writes output files and prints the summary.
  action_group:
    description: Use C(group/pg_access.reconcile.all) in C(module_defaults) to set options for all modules.
    support: full
    membership:
      - pg_access.reconcile.all
      - pg_access.reconcile.postgresql
  async:
    description: Supports being used with the C(async) keyword.
  check_mode:
    description: Can run in check mode and predict whether it would make changes, without making them.
    support: full
  diff_mode:
    description: Returns details on what has changed, or in check mode would change, when in diff mode.
  idempotent:
    description: When run twice in a row with the same options, the second run reports no change.
"""
