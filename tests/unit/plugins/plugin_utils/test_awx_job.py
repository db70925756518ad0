# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Explain a failed request to the AWX API."""

from __future__ import annotations

from email.message import Message
from unittest import mock
from urllib.error import HTTPError, URLError

import pytest
from ansible.errors import AnsibleError
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_job import check_job


@pytest.mark.parametrize(
    ("status", "hint"),
    [(401, "after a year"), (403, "awx_job_template_readers"), (404, "host"), (502, "again"), (None, "host")],
)
def test_token_is_blamed_only_if_it_was_refused(monkeypatch: pytest.MonkeyPatch, status: int | None, hint: str) -> None:
    for name in ("JOB_ID", "AWX_HOST", "CONTROLLER_HOST", "CONTROLLER_OAUTH_TOKEN"):
        monkeypatch.setenv(name, "x")
    error = HTTPError("x", status, "failed", Message(), None) if status else URLError("timed out")
    with mock.patch("ansible.module_utils.urls.open_url", side_effect=error), pytest.raises(AnsibleError) as raised:
        check_job()
    assert hint in str(raised.value)
    assert ("token" in str(raised.value)) == (status in (401, 403))
