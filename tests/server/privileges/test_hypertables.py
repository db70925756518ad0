# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""TimescaleDB repeats each GRANT and REVOKE on a hypertable on its chunks, which plans and undo scripts allow for."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.extension_structures import CHUNKS, REPEAT_ON_CHUNKS, TIMESCALEDB
from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.state_store import EXPIRED_ONLY, SOON, pass_expiries, select_entry

FIRST, SECOND = CHUNKS
ON_HYPERTABLE = select_entry("bi", "metrics")


@pytest.fixture(autouse=True)
def _hypertable(db: Database) -> None:
    db.sql(TIMESCALEDB, "GRANT SELECT ON s.metrics TO postgres", REPEAT_ON_CHUNKS)


def on_chunks(name: str, **more: Any) -> dict[str, Any]:
    chunks = {"type": "table", "schema": "_timescaledb_internal", "name": name}
    return {"role": "bi", "privileges": "SELECT", "object": chunks, **more}


def manage(*grants: Any) -> dict[str, Any]:
    return {"schemas": [{"name": "s"}], "roles": [{"name": "bi", "login": True}], "grants": list(grants)}


def list_readable(db: Database) -> set[str]:
    tables = ("s.metrics", *CHUNKS)
    return {table for table in tables if db.value("SELECT has_table_privilege('bi', %s, 'SELECT')", table)}


def test_summary_says_that_chunks_change_too(db: Database) -> None:
    result = db.converge(manage(ON_HYPERTABLE))
    assert "TimescaleDB repeats these changes on the chunks and compressed data of s.metrics" in str(result["summary"])


def test_grant_on_a_hypertable_leaves_closed_chunks_closed(db: Database) -> None:
    db.converge(manage(ON_HYPERTABLE, on_chunks("_hyper_*", state="absent")))
    assert list_readable(db) == {"s.metrics"}


def test_revoke_on_a_hypertable_leaves_a_named_chunk_open(db: Database) -> None:
    db.sql("GRANT SELECT ON s.metrics TO bi")
    db.converge(manage(on_chunks("_hyper_1_1_chunk")))
    assert list_readable(db) == {FIRST}


def test_expiry_on_a_hypertable_leaves_a_named_chunk_open(db: Database) -> None:
    db.converge(manage(select_entry("bi", "metrics", SOON), on_chunks("_hyper_1_1_chunk")))
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY)
    assert list_readable(db) == {FIRST}


@pytest.mark.parametrize(
    ("setup", "grants"),
    [
        pytest.param(f"GRANT SELECT ON {FIRST} TO bi", [ON_HYPERTABLE], id="open chunk"),
        pytest.param(f"GRANT SELECT ON s.metrics TO bi; REVOKE SELECT ON {SECOND} FROM bi", [], id="closed chunk"),
    ],
)
def test_undo_restores_a_chunk_that_differed(db: Database, output: OutputFiles, setup: str, grants: list[Any]) -> None:
    db.sql(setup)
    before = list_readable(db)
    result = db.reconcile(manage(*grants), output_dir=output.output_dir)
    assert not result.failed, result.text
    assert list_readable(db) != before
    db.runs(output.undo)
    assert list_readable(db) == before


def test_chunks_change_owners_with_their_hypertable(db: Database) -> None:
    db.sql("CREATE ROLE former; GRANT ALL ON s.metrics TO bi")
    db.sql(*(f"ALTER TABLE {table} OWNER TO former" for table in ("s.metrics", *CHUNKS)))
    transfer = "; ".join(f"ALTER TABLE {chunk} OWNER TO bi" for chunk in CHUNKS)
    is_pending = f"(SELECT relowner <> 'bi'::regrole FROM pg_class WHERE oid = '{FIRST}'::regclass)"
    db.add_event_trigger(transfer, "ALTER TABLE", when=is_pending)
    result = db.converge({**manage(), "schemas": [{"name": "s", "owner": "bi", "enforce_owner": True}]}, approve=True)
    assert "TimescaleDB repeats these changes" in str(result["summary"])
    assert list_readable(db) == {"s.metrics", *CHUNKS}


def test_continuous_aggregate_is_transferred_as_a_materialized_view(db: Database) -> None:
    db.sql("CREATE TABLE _timescaledb_internal._materialized_hypertable_2 (total int)")
    db.sql("CREATE VIEW s.daily AS TABLE _timescaledb_internal._materialized_hypertable_2")
    db.sql("CREATE VIEW s.plain AS TABLE s.daily")
    manifest = {**manage(), "schemas": [{"name": "s", "owner": "bi", "enforce_owner": True}]}
    statements = "\n".join(db.reconcile(manifest, check=True).sql)
    assert 'ALTER MATERIALIZED VIEW "s"."daily" OWNER TO "bi"' in statements
    assert 'ALTER VIEW "s"."plain" OWNER TO "bi"' in statements
