# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The trust check of the state store and the order of its writes, against a simulated server."""

from __future__ import annotations

from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.state import Identity, PasswordFacts
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.changes.model import Plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.options import RunOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import ROLE, Records, Subject
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.state_changes import (
    CreateStore,
    DeleteFingerprint,
    SetExpiry,
    SetFingerprint,
    StateChange,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.report.run_result import RunResult
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.run import commit_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store import (
    reads,
    schema,
    store,
    trust,
    writes,
)
from ansible_collections.pg_access.reconcile.tests.unit.plugins.module_utils.engine import World

pytest.importorskip("psycopg")

IDENTITY = Identity("7000", "app", 5, 100, 1)
FINGERPRINT = bytes(range(32))
EXTENSION = SetExpiry(Subject(ROLE, "app"), until=2_000_000, before=1_000_000, replaces=("old-row",))


class Server:
    """Describes a sound store until a test changes it. ``sent`` logs everything except catalog queries."""

    def __init__(self) -> None:
        self.info = SimpleNamespace(server_version=180000)
        self.owners = [("postgres",)]
        self.grants: list[tuple[str | None, str, str]] = []
        self.tables = {
            name: trust._Table(name, table.columns, None, True, True) for name, table in schema.TABLES.items()
        }
        self.sent: list[str] = []

    def fetch(self, queries: list[tuple[str, Any]]) -> list[Any]:
        return [self._answer(query) for query, _parameters in queries]

    def _answer(self, query: str) -> Any:
        if "role_reconcile." in query:
            self.sent.append(query)
            return [(str(schema.VERSION),)] if schema.VERSION_TABLE in query else []
        answers = {
            trust._ENVIRONMENT: [("postgres", True, ["postgres"], bool(self.owners), True, True, False)],
            trust._OWNERS: self.owners,
            trust._UNSAFE_GRANTS: self.grants,
            trust._TABLES: list(self.tables.values()),
            store._NEW_OWNER: [(None,)],
            store._DEFAULT_GRANTEES: [(0, "unknown"), (5, 'a"b')],
        }
        return answers.get(query, [])

    def commit(self, _options: RunOptions, *, changed: bool) -> list[str]:
        self.sent.append("COMMIT")
        return []


@pytest.fixture(name="server")
def _server(monkeypatch: pytest.MonkeyPatch) -> Server:
    server = Server()
    for module in (reads, store, trust):
        monkeypatch.setattr(module, "fetch", Server.fetch)
    for name in ("watch_blockers", "ending"):
        monkeypatch.setattr(store, name, lambda *_arguments: nullcontext())
    monkeypatch.setattr(store.Store, "_begin", lambda _store, writing: server)
    monkeypatch.setattr(store, "send", lambda _connection, statements: server.sent.extend(statements))
    monkeypatch.setattr(store, "commit", Server.commit)
    return server


def open_store(**options: Any) -> store.Store:
    return store.Store(IDENTITY, RunOptions(**options))


def make_write(*changes: StateChange, **fingerprints: bytes) -> writes.PendingWrite:
    return writes.PendingWrite(changes, 42, {"app": 777}, {}, fingerprints)


def assert_refused(server: Server, reason: str) -> None:
    problem = open_store().read().status.read_problem
    assert problem is not None and reason in problem.message
    for write in (open_store().prepare, open_store().confirm):
        with pytest.raises(Failure) as caught:
            write(make_write(EXTENSION))
        assert caught.value.code == "state_store_unusable"
    assert server.sent == []


def test_a_trusted_store_is_read(server: Server) -> None:
    assert open_store().read().status.read_problem is None
    assert any("entry_expiry" in query for query in server.sent)


def test_a_store_with_an_untrusted_owner_is_never_touched(server: Server) -> None:
    server.owners.append(("mallory",))
    assert_refused(server, 'role "mallory" owns')


@pytest.mark.parametrize("grantee", ["mallory", None])
def test_a_store_with_an_unsafe_grant_is_never_touched(server: Server, grantee: str | None) -> None:
    server.grants.append((grantee, "TRIGGER", "ALL TABLES IN SCHEMA"))
    assert_refused(server, "has the TRIGGER privilege")


@pytest.mark.parametrize(
    ("change", "reason"), [({"fault": "has rules"}, "has rules"), ({"columns": ["version trap"]}, "unexpected columns")]
)
def test_an_altered_table_is_never_touched(server: Server, change: dict[str, Any], reason: str) -> None:
    server.tables[schema.VERSION_TABLE] = server.tables[schema.VERSION_TABLE]._replace(**change)
    assert_refused(server, reason)


def test_missing_privileges_are_reported_with_the_grant(server: Server) -> None:
    server.tables["entry_expiry"] = server.tables["entry_expiry"]._replace(readable=False, writable=False)
    status = open_store().read().status
    for problem in (status.read_problem, status.write_problem):
        assert problem is not None and problem.code == "insufficient_privilege"
        assert str(problem.hint).endswith('DELETE ON ALL TABLES IN SCHEMA role_reconcile TO "postgres"')


def test_check_mode_cannot_write(server: Server) -> None:
    with pytest.raises(RuntimeError, match="check mode"):
        open_store(check_mode=True, rehearse=True).prepare(make_write(EXTENSION))
    assert server.sent == []


def test_nothing_is_sent_without_state_changes(server: Server) -> None:
    open_store().prepare(make_write())
    open_store().confirm(make_write())
    assert server.sent == []


@pytest.mark.parametrize("has_schema", [True, False])
def test_default_privileges_are_revoked_from_a_new_store(server: Server, has_schema: bool) -> None:
    server.tables.clear()
    if not has_schema:
        server.owners.clear()
    open_store().prepare(make_write(CreateStore("postgres")))
    for statement in ("CREATE SCHEMA role_reconcile", 'REVOKE ALL ON SCHEMA role_reconcile FROM PUBLIC, "a""b"'):
        assert (statement in server.sent) is not has_schema
    for table in schema.TABLES:
        assert f'REVOKE ALL ON TABLE role_reconcile.{table} FROM PUBLIC, "a""b"' in server.sent


def test_an_expiry_is_recorded_before_the_main_commit_and_deleted_after_it(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(commit_plan, "fetch", lambda _connection, _queries: [[(42,)], [("app", 777)]])
    monkeypatch.setattr(commit_plan, "commit", lambda _connection, _options, changed: server.sent.append("main"))
    state = World().state
    run = RunResult(Plan(state_changes=(EXTENSION,)), (), state.server, state)
    commit_plan.commit_plan(None, open_store(), Policy(), run, RunOptions())
    steps = [text.split()[0] for text in server.sent if not text.startswith("SELECT")]
    assert steps == ["INSERT", "COMMIT", "main", "DELETE", "COMMIT"]


@pytest.mark.parametrize("change", [SetFingerprint("app"), DeleteFingerprint("app", 777)])
def test_a_fingerprint_is_invalidated_before_the_main_commit(change: StateChange) -> None:
    statements = "; ".join(writes.compose_prepare(make_write(change, app=FINGERPRINT), IDENTITY))
    assert '"role_oid": 777' in statements and "fingerprint = excluded.fingerprint" in statements
    assert FINGERPRINT.hex() not in statements


def test_no_representation_shows_a_fingerprint() -> None:
    facts = PasswordFacts(fingerprints={"app": FINGERPRINT}, verifiers={1: "SCRAM-hush"})
    shown = repr((facts, Records(fingerprints=facts.fingerprints), make_write(app=FINGERPRINT)))
    assert FINGERPRINT.hex() not in shown
    assert repr(FINGERPRINT) not in shown
    assert "hush" not in shown
