# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Behave the same with every supported version of psycopg. The session oldest-psycopg runs these tests with 3.1.7."""

from __future__ import annotations

import socket

from tests.support import patches
from tests.support.harness import Database


def test_statements_do_not_depend_on_the_driver(db: Database) -> None:
    """The digest covers their text, and a reviewer may plan with another version than the host that applies."""
    result = db.converge({"roles": [{"name": 'a"b.%s\\é', "comment": "it's \\ €\u200b"}]})
    assert result.sql[0].startswith('CREATE ROLE "a""b.%s\\é"')
    assert result.sql[1] == """COMMENT ON ROLE "a""b.%s\\é" IS  E'it''s \\\\ €\\u200b'"""


def test_libpq_without_pipeline_mode_works(db: Database) -> None:
    manifest = {"roles": [{"name": "app", "login": True, "until": "2099-01-01"}]}
    refused = db.reconcile(manifest, session_role="nobody", patch=patches.disable_pipeline_mode)
    assert refused.error_code == "object_missing"
    assert db.reconcile(manifest, patch=patches.disable_pipeline_mode).changed
    db.changes_nothing(manifest)


def test_connection_error_names_the_socket(db: Database) -> None:
    result = db.reconcile({"roles": [{"name": "app"}]}, login_host="/nowhere")
    assert result.error_code == "connection_failed"
    assert '"/nowhere/.s.PGSQL.' in result.msg


def test_timeout_from_the_environment_ends_a_silent_connection(db: Database) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = {"login_host": "127.0.0.1", "login_port": silent.getsockname()[1]}
        result = db.reconcile({"roles": [{"name": "app"}]}, environment={"PGCONNECT_TIMEOUT": "2"}, **address)
    assert result.error_code == "connection_failed"
    assert "timeout expired" in result.msg
