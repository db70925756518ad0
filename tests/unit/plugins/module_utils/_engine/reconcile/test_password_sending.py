# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the statements that send passwords and fingerprints, and the related warnings, against a fake server."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    CommentRole,
    Plan,
    SetPassword,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import PasswordFacts
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.roles.passwords import (
    compute_fingerprint,
    get_declared_passwords,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.apply import (
    passwords as password_statements,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.validate.warnings import (
    warn_about_passwords,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store import writes
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.passwords import (
    opened,
    scram,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

psycopg = pytest.importorskip("psycopg")

HUSH = "hush-hush"
KEY = b"k" * 16
SEAL = "ab" * 32


class Connection:
    """A fake connection with the methods that the code under test uses."""

    def __init__(self) -> None:
        self.keys = 0
        self.encrypted: list[tuple[bytes, bytes, bytes]] = []
        self.pgconn = self

    def encrypt_password(self, password: bytes, role: bytes, algorithm: bytes) -> bytes:
        self.encrypted.append((password, role, algorithm))
        return b"SCRAM-of-" + password

    def begin_sealing(self) -> str:
        self.keys += 1
        return SEAL


@pytest.fixture(autouse=True)
def _take_key_from_fake(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(password_statements, "begin_sealing", Connection.begin_sealing)


class Case:
    """A server with some roles, and a manifest that declares them."""

    def __init__(self, *entries: Mapping[str, Any], admin_login: str = "postgres", **facts: Any) -> None:
        self.world = World(admin_login=admin_login)
        for entry in entries:
            self.world.ref(entry["name"])
        self.policy: Policy = read_policy({"roles": list(entries)}, Secrets())
        self.facts = PasswordFacts(**facts)
        self.connection = Connection()

    @property
    def state(self) -> Snapshot:
        return replace(self.world.state, passwords=self.facts)

    def set(self, *names: str, **flags: Any) -> Plan:
        """Return a plan that sets these passwords and makes one unrelated change."""
        others = (CommentRole(self.world.ref("other"), "x", None, ""),)
        return Plan((*others, *(SetPassword(self.world.ref(name), "", **flags) for name in names)))

    def hidden(self, plan: Plan) -> dict[str, str]:
        return dict(password_statements.compose_password_statements(self.connection, plan, self.policy, self.state))  # type: ignore[arg-type]

    def print_of(self, name: str) -> bytes:
        ref = self.world.ref(name)
        return compute_fingerprint(get_declared_passwords(self.policy)[name], ref, self.state, KEY)


def entry(name: str = "app", password: str = HUSH, **more: Any) -> dict[str, Any]:
    return {"name": name, "password": password, **more}


def shown(name: str) -> str:
    return f"ALTER ROLE \"{name}\" PASSWORD '********'"


def unsealed(block: str) -> str:
    return opened(block, SEAL).decode()


# Passwords


@pytest.mark.parametrize(
    ("given", "sent", "encrypted"),
    [
        (entry(), f"SCRAM-of-{HUSH}", True),
        (entry(password_encryption="server"), HUSH, False),
        (entry(password=scram("x")), scram("x"), False),
        (entry(password=scram("x"), password_encryption="server"), scram("x"), False),
        (entry(password="md5" + "0" * 32), "md5" + "0" * 32, False),
    ],
)
def test_cleartext_is_sent_only_if_the_server_must_hash_it(given: dict[str, Any], sent: str, encrypted: bool) -> None:
    case = Case(given)
    found = case.hidden(case.set("app"))
    assert list(found) == [shown("app")]
    assert unsealed(found[shown("app")]) == f"ALTER ROLE \"app\" PASSWORD '{sent}'"
    text = given["password"].encode()
    assert case.connection.encrypted == ([(text, b"app", b"scram-sha-256")] if encrypted else [])
    assert HUSH not in found[shown("app")]
    assert sent not in found[shown("app")]


def test_a_password_is_quoted_for_sql_inside_the_seal() -> None:
    case = Case(entry(password="it's \\", password_encryption="server"))
    block = next(iter(case.hidden(case.set("app")).values()))
    assert unsealed(block) == "ALTER ROLE \"app\" PASSWORD  E'it''s \\\\'"


@pytest.mark.parametrize("plan", [Plan(), Plan((SetPassword(RoleRef(5, "app"), "", clear=True),))])
def test_no_query_runs_if_no_password_is_sent(plan: Plan) -> None:
    case = Case(entry())
    assert case.hidden(plan) == {}
    assert case.connection.keys == 0


def test_passwords_share_a_key_but_not_a_pad() -> None:
    names = ["a", "b", "c"]
    case = Case(*(entry(name) for name in names))
    found = case.hidden(case.set(*names))
    assert list(found) == [shown(name) for name in names]
    assert case.connection.keys == 1
    assert [unsealed(block) for block in found.values()] == [
        f"ALTER ROLE \"{name}\" PASSWORD 'SCRAM-of-{HUSH}'" for name in names
    ]
    assert len({str(re.findall(r"int4send\((\d+)\)", block)) for block in found.values()}) == 3


@pytest.mark.parametrize("name", ["app", 'a"b', "x PASSWORD 'y", "$sealed$"])
def test_locks_are_taken_by_the_same_statement_without_the_password(name: str) -> None:
    case = Case(entry(name))
    block = next(iter(case.hidden(case.set(name)).values()))
    quoted = name.replace('"', '""')
    assert re.search(r"BEGIN\n\s*(.*?);\n\s*FOR", block).group(1) == f'ALTER ROLE "{quoted}"'  # type: ignore[union-attr]


def test_executor_locks_its_own_role_with_a_statement_that_15_permits() -> None:
    case = Case(entry(), admin_login="app")
    block = next(iter(case.hidden(case.set("app")).values()))
    assert 'BEGIN\n    ALTER ROLE "app" PASSWORD NULL;' in block


def test_verifier_is_sent_unsealed_if_sealing_is_unavailable() -> None:
    case = Case(entry(), sealing=False)
    assert case.hidden(case.set("app")) == {shown("app"): f"ALTER ROLE \"app\" PASSWORD 'SCRAM-of-{HUSH}'"}


# Fingerprints


def test_fingerprints_share_a_key_but_not_a_pad() -> None:
    digest = bytes(range(32))
    write = writes.PendingWrite([], 42, {"a": 1, "b": 2}, {}, {"a": digest, "b": digest})
    sealed = re.findall(r"[0-9a-f]{64}", "".join(writes.compose_fingerprints(write, SEAL)))
    assert len({digest.hex(), *sealed}) == 3


def test_md5_is_not_required(monkeypatch: pytest.MonkeyPatch) -> None:
    def refused(*_arguments: Any, **_options: Any) -> None:
        raise ValueError("disabled for FIPS")

    monkeypatch.setattr(hashlib, "md5", refused)
    case = Case(entry())
    assert len(case.hidden(case.set("app"))) == 1
    assert len(case.print_of("app")) == 32


# Warnings


@pytest.mark.parametrize(
    ("facts", "names", "words"),
    [
        ({"sealing": False}, ("app",), "log may contain their verifiers"),
        ({"sealing": False}, (), None),
    ],
)
def test_warning_about_a_log_that_shows_verifiers(
    facts: dict[str, Any], names: tuple[str, ...], words: str | None
) -> None:
    case = Case(entry(), entry("b"), **facts)
    found = [warning.text for warning in warn_about_passwords(case.set(*names), case.state)]
    assert len(found) == (words is not None)
    assert all(str(words) in text for text in found)
    assert warn_about_passwords(case.set(*names, clear=True), case.state) == []
