# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Fail a play that has no hosts. Ansible skips such a play and succeeds, which must not count as work done."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ansible import context
from ansible.errors import AnsibleFilterError
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader


def require_hosts(pattern: Any, groups: Mapping[str, Sequence[str]], errors: Sequence[str] = ()) -> Any:
    """Return a play's host pattern, or raise AnsibleFilterError if it matches no host within ``--limit``.

    This cannot be a task, because the limit can also exclude the host that would run it.

    Args:
        pattern: The value of the ``hosts`` keyword.
        groups: Ansible's variable of that name. A filter has no other access to the inventory.
        errors: The lines that say why the user's pattern could not be evaluated. ``pattern`` then stands in for it.
    """
    if context.CLIARGS.get("syntax"):
        return pattern
    inventory = InventoryManager(DataLoader(), parse=False)
    for group, hosts in groups.items():
        inventory.add_group(group)
        for host in hosts:
            inventory.add_host(host, group=group)
    limit = context.CLIARGS.get("subset")
    inventory.subset(limit)
    if inventory.get_hosts(pattern):
        return pattern
    if errors:
        raise AnsibleFilterError("\n".join(errors))

    message = f'no host matches "{pattern}"'
    if limit:
        message += f' within the limit "{limit}"'
    hint = "Check the host pattern (pg_access_hosts) and --limit."
    if not groups.get("all"):
        hint = "The inventory is empty. Pass it with -i, or set ANSIBLE_CONFIG if the directory is world-writable."
    raise AnsibleFilterError(f"{message}\nHint: {hint}")
