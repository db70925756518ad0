# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reconcile several databases of a cluster in one run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database, Result

KEY = {"fingerprint_key": "a key of this test"}


class Pair:
    """Two databases in the same cluster."""

    def __init__(self, db: Database) -> None:
        self.db = db
        self.names = (db.name, f"{db.name}_billing")
        db.sql(f"CREATE DATABASE {self.names[1]} {db.cluster.template}")
        self.other: psycopg.Connection[Any] = db.connect(dbname=self.names[1])

    def run(self, shared: Any, first: Any, second: Any, **options: Any) -> Result:
        databases = dict(zip(self.names, (first, second)))
        return self.db.reconcile(shared, databases=databases, login_db=None, **options)

    def converge(self, *manifests: Any, **options: Any) -> Result:
        """Check that check mode predicts the apply and that a second run changes nothing."""
        predicted = self.run(*manifests, check=True, **options)
        assert not predicted.failed, predicted
        result = self.run(*manifests, **options)
        assert not result.failed, result
        assert result.sql == predicted.sql
        for check in (True, False):
            assert self.run(*manifests, check=check, **options).sql == []
        return result


@pytest.fixture
def pair(db: Database) -> Iterator[Pair]:
    pair = Pair(db)
    yield pair
    pair.other.close()


TABLES = "CREATE SCHEMA s; CREATE TABLE s.t (a int)"
READS = {"privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "t"}}


@pytest.mark.smoke
def test_roles_are_shared_and_privileges_are_not(pair: Pair) -> None:
    pair.db.sql(TABLES)
    pair.other.execute(TABLES)
    result = pair.converge(
        {"roles": [{"name": "app", "login": True, "password": "s3cret"}], "schemas": [{"name": "s"}]},
        {"grants": [{"role": "app", **READS}]},
        {"roles": [{"name": "bill", "member_of": ["app"]}], "grants": [{"role": "bill", **READS}]},
        diff=True,
        **KEY,
    )
    assert len(result.diff) == 3
    assert list(result["databases"]) == list(pair.names)
    first, second = result["databases"].values()
    assert [text for text in result.cluster["sql"] if "ROLE" in text]
    assert not [text for text in first["sql"] + second["sql"] if "ROLE" in text]
    assert result.sql == result.cluster["sql"] + first["sql"] + second["sql"]
    assert result.ansible_facts["pg_role_reconcile"]["sql"] == result.sql
    assert pair.db.logs_in("app", "s3cret")
    assert pair.db.acl("s.t") == {f"postgres={pair.db.full}/postgres", "app=r/postgres"}
    row = pair.other.execute("SELECT relacl::text FROM pg_class WHERE oid = 's.t'::regclass").fetchone()
    assert row is not None and "bill=r/postgres" in row[0] and "app=" not in row[0]


@pytest.mark.smoke
def test_applying_the_exports_of_both_databases_changes_nothing(pair: Pair) -> None:
    """They have the same roles and memberships."""
    pair.db.sql(TABLES, "CREATE ROLE g; CREATE ROLE a LOGIN IN ROLE g; GRANT SELECT ON s.t TO g")
    pair.other.execute(f"{TABLES}; GRANT SELECT ON s.t TO g")
    exports = [pair.db.run_export(login_db=name)["manifest"] for name in pair.names]
    assert all("g" in str(manifest["memberships"]) for manifest in exports)
    for check in (True, False):
        result = pair.run({}, *exports, check=check)
        assert not result.failed and result.sql == [], result


def test_nothing_is_applied_if_a_later_database_would_fail(pair: Pair) -> None:
    missing = {"grants": [{"role": "app", **READS}]}
    result = pair.run({"roles": [{"name": "app"}]}, {}, missing)
    assert (result.error_code, result.changed) == ("unsafe_plan", False)
    assert pair.db.roles() == set()


def test_losses_in_every_database_are_shown_and_guarded(pair: Pair) -> None:
    """A removed member loses access in every database, although only the cluster part revokes the membership."""
    pair.other.execute(f"{TABLES}; CREATE ROLE readers; CREATE ROLE bob LOGIN IN ROLE readers")
    pair.other.execute("GRANT USAGE ON SCHEMA s TO readers; GRANT SELECT ON s.t TO readers")
    manifests: Any = (
        {"roles": [{"name": "readers"}]},
        {},
        {"schemas": [{"name": "s"}], "grants": [{"role": "readers", **READS}]},
    )
    planned = pair.run(*manifests, check=True)
    assert [line["text"] for line in planned["databases"][pair.names[1]]["access_changes"]] == [
        "bob (undeclared) will lose USAGE on schema s",
        "bob (undeclared) will lose SELECT on s.t",
        "guard: undeclared roles will lose access: bob",
    ]
    refused = pair.run(*manifests)
    assert refused.error_code == "unsafe_plan" and "bob (undeclared) will lose membership in readers" in refused.msg
    assert pair.db.members("readers") == {"bob"}
    digests = [part["plan_digest"] for part in (planned.cluster, *planned.databases.values())]
    assert pair.run(*manifests, check=True, pg_access_approve=digests).stopped_by_guard
    assert pair.run(*manifests, pg_access_approve=digests).error_code == "unsafe_plan"
    assert pair.db.members("readers") == {"bob"}
    assert pair.run(*manifests, pg_access_approve=[planned.plan_digest]).changed
    assert pair.db.members("readers") == set()


def test_retired_roles_are_removed_from_all_databases(pair: Pair) -> None:
    pair.other.execute(f"{TABLES}; CREATE ROLE old; GRANT SELECT ON s.t TO old; GRANT USAGE ON SCHEMA s TO old")
    pair.db.sql(TABLES, "GRANT SELECT ON s.t TO old")
    retirement = {"role": "old", "drop_owned": True}
    pair.converge({"retirements": [retirement]}, {"schemas": [{"name": "public"}]}, {"schemas": [{"name": "s"}]})
    assert pair.db.roles() == set()


@pytest.mark.parametrize(
    ("manifests", "message"),
    [
        (({}, {"roles": [{"name": "a"}]}, {"roles": [{"name": "a", "login": True}]}), 'role "a" is declared twice'),
        (
            (
                {"profiles": {"reader": {}}},
                {"schemas": [{"name": "s", "profiles": ["reader"]}]},
                {"schemas": [{"name": "s", "profiles": ["reader"]}]},
            ),
            '"s_reader" is also generated in',
        ),
        (({}, {}, {"roles": [{"name": "a", "database_config": {}}]}), "is not declared"),
        (({"schemas": [{"name": "s", "owner": "a"}]}, {}, {"schemas": [{"name": "s", "owner": "b"}]}), "differently"),
        (({"profiles": {"reader": {}}}, {}, {"profiles": {"reader": {}}}), "declared twice"),
        (({"rolse": []}, {}, {}), "rolse"),
        (({}, {}, {"grants": [{"role": "x"}]}), "_billing.grants[0]"),
    ],
)
def test_incompatible_manifests_are_refused(pair: Pair, manifests: Any, message: str) -> None:
    result = pair.run(*manifests, check=True)
    assert result.error_code == "manifest_invalid" and message in result.msg, result


def test_database_config_applies_only_to_the_database_that_declares_it(pair: Pair) -> None:
    first = {"roles": [{"name": "app", "database_config": {"work_mem": "1MB"}}, {"name": "etl"}]}
    second = {"roles": [{"name": "app", "database_config": {"work_mem": "2MB"}}]}
    shared = {"roles": [{"name": "app"}, {"name": "ana", "database_config": {"jit": False}}]}
    pair.converge(shared, first, second)
    settings = "SELECT setrole::regrole::text, datname, setconfig[1] FROM pg_db_role_setting, pg_database d"
    assert set(pair.db.query(f"{settings} WHERE d.oid = setdatabase AND setrole <> 0")) == {
        ("app", pair.names[0], "work_mem=1MB"),
        ("app", pair.names[1], "work_mem=2MB"),
        ("ana", pair.names[0], "jit=off"),
        ("ana", pair.names[1], "jit=off"),
    }

    # The role exists by the time a database changes, which check mode has to predict.
    shared = {"roles": [{"name": "app"}, {"name": "late", "database_config": {"jit": False}}]}
    result = pair.converge(shared, first, second, reconciliation_mode="additive")
    assert [item["reason"] for item in result["databases"][pair.names[1]]["skipped_changes"]] == ["mode"]
