# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the store's version and the statements that write fingerprints. The server tests cover the rest."""

from __future__ import annotations

import hashlib

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import Records
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import Identity, PasswordFacts
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.state_changes import (
    DeleteFingerprint,
    SetFingerprint,
    StateChange,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store import (
    schema,
    writes,
)

pytest.importorskip("psycopg")

IDENTITY = Identity("7000", "app", 5, 1)
FINGERPRINT = bytes(range(32))


def make_write(*changes: StateChange, **fingerprints: bytes) -> writes.PendingWrite:
    return writes.PendingWrite(changes, 42, {"app": 777}, {}, fingerprints)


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


def test_schema_changes_only_with_its_version() -> None:
    """Existing stores keep their schema, so add a new version here instead of changing a digest."""
    digests = {1: "214e965bfbaa5948"}
    definition = "\n".join(schema.compose_tables())
    assert hashlib.sha256(definition.encode()).hexdigest()[:16] == digests[schema.VERSION]
