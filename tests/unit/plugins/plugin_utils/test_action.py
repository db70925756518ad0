# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the behavior that the action plugins add around the three steps of a task."""

from __future__ import annotations

from typing import Any
from unittest.mock import MagicMock

import pytest
from ansible.errors import AnsibleActionFail, AnsibleConnectionFailure
from ansible_collections.pg_access.reconcile.plugins.action import pg_role_export, pg_role_reconcile
from ansible_collections.pg_access.reconcile.plugins.plugin_utils import _action


def make_action(plugin: Any, arguments: dict[str, Any], async_seconds: int = 0) -> Any:
    """Return an action for a host that is reached over SSH. Only Ansible's own objects are mocks."""
    task = MagicMock(args=arguments, async_val=async_seconds, check_mode=False, diff=False, environment=None)
    connection = MagicMock(transport="ssh")
    connection._shell.tmpdir = None
    action = plugin.ActionModule(task, connection, MagicMock(), MagicMock(), MagicMock(), None)
    action._early_needs_tmp_path = lambda: False
    action._execute_module = MagicMock(side_effect=AnsibleConnectionFailure("gone"))
    return action


def test_passwords_are_masked_after_a_connection_error(monkeypatch: pytest.MonkeyPatch) -> None:
    registered: set[str] = set()
    monkeypatch.setattr(_action, "register_secrets", registered.update)
    action = make_action(pg_role_reconcile, {"manifest": {}, "login_password": "long-and-random"})
    with pytest.raises(AnsibleConnectionFailure):
        action.run()
    assert registered == {"long-and-random"}


@pytest.mark.parametrize(("plugin", "option"), [(pg_role_reconcile, "output_dir"), (pg_role_export, "dest")])
def test_async_is_rejected_if_the_task_writes_files(plugin: Any, option: str) -> None:
    action = make_action(plugin, {option: "out"}, async_seconds=60)
    with pytest.raises(AnsibleActionFail, match=f"Remove async or {option}"):
        action.run()
    action._execute_module.assert_not_called()
