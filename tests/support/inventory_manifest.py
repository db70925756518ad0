# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide a manifest for tests of explanations and reports: an inventory with editors, and a legacy login."""

from __future__ import annotations

#: An inventory with a group for editors and a login in it.
MANIFEST = """
profiles:
  editor: {grants: [{privileges: [SELECT, INSERT], object: {type: table, name: "*"}}]}
schemas:
  - {name: inventory, owner: owner, profiles: editor}
default_privileges:
  - {owner: owner, schema: inventory, grant: [{role: inventory_editor, privileges: UPDATE, on_type: table}]}
roles:
  - {name: owner}
  - {name: team}
  - {name: app, login: true}
memberships:
  - {role: inventory_editor, members: [{name: team}]}
  - {role: team, members: app}
"""

WITH_LEGACY = MANIFEST.replace("{name: owner}", "{name: owner}\n  - {name: legacy, privilege_reconciliation: additive}")
