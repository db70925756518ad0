# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that Ansible learns about the passwords in a task."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest
from ansible.errors import AnsibleConnectionFailure
from ansible_collections.pg_access.reconcile.plugins.action import pg_role_reconcile as plugin


def test_passwords_are_masked_after_a_connection_error(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_arguments: Any) -> Any:
        raise AnsibleConnectionFailure("gone")

    registered: set[str] = set()
    monkeypatch.setattr(plugin.ModuleAction, "run", fail)
    monkeypatch.setattr(plugin, "register_secrets", registered.update)
    action = object.__new__(plugin.ActionModule)
    arguments = {"login_password": "long-and-random"}
    action._task = SimpleNamespace(args=arguments, action="pg_role_reconcile", async_val=60)
    with pytest.raises(AnsibleConnectionFailure):
        action.run()
    assert registered == {"long-and-random"}
