# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plan and apply random invalid manifests on a real server.

``tests/fuzz`` provides the inputs and covers everything that needs no server. ``FUZZ=long`` tries more inputs, and
different ones each time.
"""

from __future__ import annotations

import copy
from collections import Counter
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support import harness
from tests.support.fuzz.generators import (
    LONG,
    ODD_TEXTS,
    apply_change,
    broken_manifests,
    changes,
    examples,
    spec_manifests,
)
from tests.support.harness import Database, Result, Runner

#: Creates most of the objects that the inputs refer to.
SETUP = """
CREATE ROLE legacy; CREATE ROLE app_owner; CREATE ROLE app LOGIN; CREATE ROLE elsewhere; CREATE ROLE stranger;
CREATE ROLE gone; CREATE ROLE old_one;
CREATE SCHEMA inv AUTHORIZATION app_owner; CREATE TABLE inv.t (a int, b int); CREATE VIEW inv.v AS SELECT 1 AS a, 2 AS b;
CREATE MATERIALIZED VIEW inv.m AS SELECT 1 AS a; CREATE SEQUENCE inv.q; CREATE DOMAIN inv.d AS int;
CREATE FUNCTION inv.f(int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE PROCEDURE inv.p(int, text[]) LANGUAGE sql AS 'SELECT 1';
CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; SELECT lo_create(16403);
GRANT SELECT, INSERT ON inv.t TO stranger, legacy, gone; GRANT SELECT (a) ON inv.t TO app; GRANT app_owner TO legacy;
ALTER DEFAULT PRIVILEGES FOR ROLE app_owner IN SCHEMA inv GRANT SELECT ON TABLES TO stranger;
"""

#: Matches SETUP, so that many of its mutations are still valid.
FITTING: dict[str, Any] = {
    "profiles": {
        "editor": {
            "grants": [
                {"privileges": ["USAGE"], "object": {"type": "schema"}},
                {"privileges": ["SELECT", "INSERT"], "object": {"type": "table", "name": "*"}},
                {"privileges": ["SELECT"], "object": {"type": "table", "name": "t"}, "columns": ["b"]},
            ],
            "config": {"search_path": "{schema}, public"},
        }
    },
    "schemas": [{"name": "inv", "owner": "app_owner", "profiles": ["editor"]}, {"name": "new"}],
    "roles": [
        {"name": "app_owner", "comment": "Owns things"},
        {"name": "app", "login": True, "connection_limit": 5, "password_valid_until": "2097-01-31T23:59:59Z", "config": {"work_mem": "8MB"}},
        {"name": "legacy", "external": True, "privilege_reconciliation": "additive"},
        {"name": "fresh", "password": "Pa55-word-of-fresh", "createdb": True, "member_of": ["app_owner"]},
    ],
    "memberships": [{"role": "inv_editor", "members": [{"name": "app", "admin": True}, {"name": "legacy"}]}],
    "grants": [
        {"role": "app", "privileges": ["CONNECT"], "object": {"type": "database"}},
        {"role": "PUBLIC", "privileges": ["USAGE"], "object": {"type": "schema", "name": "inv"}, "state": "absent"},
        {"role": "app", "privileges": ["EXECUTE"], "object": {"type": "function", "schema": "inv", "name": "f(int)"}},
        {"role": "app", "privileges": ["ALL"], "object": {"type": "sequence", "schema": "inv", "name": "*"}, "with_grant_option": True},
        {"role": "app", "privileges": ["USAGE"], "object": {"type": "foreign_server", "name": "s"}},
        {"role": "app", "privileges": ["SELECT"], "object": {"type": "large_object", "name": 16403}},
        {"role": "fresh", "privileges": ["USAGE"], "object": {"type": "type", "schema": "inv", "name": "d"}},
    ],
    "default_privileges": [{"owner": "app_owner", "schema": "inv", "grant": [{"role": "app", "privileges": ["USAGE"], "on_type": "sequence"}]}],
    "retirements": [{"role": "gone", "reassign_owned_to": "app_owner", "drop_owned": True}],
    "ignore_roles": ["old_*"],
    "fingerprint_key": "k-0123456789abcdef0123",
    "approve": True,
}  # fmt: skip

#: Existing names, some of the wrong object type, and arbitrary strings.
_VALUES = st.one_of(
    st.sampled_from(("app", "legacy", "app_owner", "inv", "new", "t", "v", "m", "q", "f", "*", "SELECT", "ALL", "USAGE", "postgres", "public")),
    st.sampled_from(ODD_TEXTS),
    st.text(st.characters(), max_size=6),
    st.booleans(),
    st.integers(-2, 2**31),
)  # fmt: skip

_RUN = st.fixed_dictionaries(
    {},
    optional={
        "reconciliation_mode": st.sampled_from(("authoritative", "adopt", "additive")),
        "update_password": st.sampled_from(("on_change", "on_drift", "on_create", "always")),
        "state_db": st.sampled_from(("postgres", "template0", "nowhere", "", "x" * 64, "a\0b", "\ud800")),
        "state_owner": st.sampled_from(("postgres", "nobody", "", "x" * 64, "a\0b", "\ud800", 'a"b')),
        "lock_timeout": st.sampled_from((1, 30, 2147483, 2147484, 2**40, 0, -1)),
        "statement_timeout": st.sampled_from((0, 5, 2147483, 2147484, 2**40, -1)),
        "max_revokes": st.sampled_from((0, 2**70, -1)),
        "expected_system_identifier": st.sampled_from(("", "x", "\ud800", "1" * 100)),
        "session_role": st.sampled_from(("app", "nobody", "", "x" * 64, "a\0b", "\ud800", "none", 'a"b', "postgres")),
        "login_user": st.sampled_from(("postgres", "app", "nobody", "x" * 100, "a\0b", "\ud800", "é")),
        "trial_apply": st.booleans(),
    },
)

_NUMBER = st.integers(0, 10**4)


def swap_values(whole: dict[str, Any], where: int, other: int) -> None:
    """Replace one value with that of another entry under the same key, which is often still valid."""
    leaves: list[tuple[dict[str, Any], str]] = []
    pending: list[Any] = [whole]
    while pending:
        value = pending.pop()
        if isinstance(value, dict):
            leaves += [(value, key) for key in value]
            pending += value.values()
        elif isinstance(value, list):
            pending += value
    holder, key = leaves[where % len(leaves)]
    same_key = [entry for entry, name in leaves if name == key]
    holder[key] = copy.deepcopy(same_key[other % len(same_key)][key])


@st.composite
def manifests(draw: Any) -> dict[str, Any]:
    kind = draw(st.integers(0, 9))
    if kind < 2:
        whole = draw(broken_manifests() if kind else spec_manifests())
    else:
        whole = copy.deepcopy(FITTING)
        for where, other in draw(st.lists(st.tuples(_NUMBER, _NUMBER), max_size=4)):
            swap_values(whole, where, other)
        for what, where, new, other in draw(changes(0, 2, _VALUES)) if kind < 6 else ():
            apply_change(whole, what, where, new, other)
    if draw(st.integers(0, 2)) == 0:
        whole.update(draw(_RUN))
    return whole  # type: ignore[no-any-return]


def count_outcome(result: Result, outcomes: Counter[str]) -> str:
    outcome = str(result.get("error_code") or "success")
    assert outcome != "internal_error", result
    outcomes[outcome] += 1
    return outcome


def run_reconcile(db: Database, whole: dict[str, Any], check: bool) -> Result:
    # Omit options that the harness would interpret itself.
    clash = {name: whole[name] for name in ("process", "environment", "blocked", "prelude", "timeout", "check", "diff")
             if name in whole}  # fmt: skip
    return db.reconcile({key: value for key, value in whole.items() if key not in clash}, check=check, diff=True)


@pytest.fixture(name="outcomes")
def _outcomes(db: Database, capsys: pytest.CaptureFixture[str]) -> Any:
    outcomes: Counter[str] = Counter()
    yield outcomes
    with capsys.disabled():
        if LONG:
            print(f"\nPostgreSQL {db.version}: {sum(outcomes.values())} runs: {dict(outcomes.most_common())}")


@pytest.mark.slow(ci=False)
def test_bad_input_changes_nothing_in_check_mode(db: Database, outcomes: Counter[str]) -> None:
    db.sql(SETUP)
    before = db.snapshot()
    refused: list[dict[str, Any]] = []

    @examples(0.1)
    @given(manifests())
    def property_(whole: dict[str, Any]) -> None:
        if count_outcome(run_reconcile(db, whole, check=True), outcomes) == "manifest_invalid":
            refused.append(whole)

    property_()
    assert db.snapshot() == before, "check mode changed the database"
    with db.statements() as sent:
        for whole in refused[:50]:
            run_reconcile(db, whole, check=False)
    assert sent == [], "a statement was sent for an invalid manifest"
    assert outcomes["success"] and refused


def test_bad_input_is_applied_completely_or_refused(
    server: harness.Cluster, runner: Runner, db: Database, outcomes: Counter[str]
) -> None:
    @examples(0.04)
    @given(manifests())
    def property_(whole: dict[str, Any]) -> None:
        fresh = Database(server, runner)
        try:
            fresh.sql(SETUP)
            before = fresh.snapshot()
            result = run_reconcile(fresh, whole, check=False)
            if count_outcome(result, outcomes) != "success":
                assert fresh.snapshot() == before, (result, "a failed run changed the database")
            elif whole.get("update_password") != "always":
                again = run_reconcile(fresh, whole, check=True)
                assert again.sql == [], again
        finally:
            fresh.close()

    property_()
    assert outcomes["success"]


TEMPLATE_KEY = "{{ app }}"


@harness.UNCONNECTED
@pytest.mark.parametrize(
    "options",
    [
        {"databases": {TEMPLATE_KEY: {"database_owner": "r"}}},
        {"databases": {"shop_{% if true %}eu{% endif %}": {}}},
        {"passwords": {TEMPLATE_KEY: "un-guess-able-1"}},
        {"profiles": {TEMPLATE_KEY: {}}},
        {"roles": [{"name": "r", "config": {TEMPLATE_KEY + ".tenant": "1"}}]},
        {"roles": [{"name": "r", "database_config": {TEMPLATE_KEY: "1"}}]},
        {"roles": [{"name": "r", "security_labels": {TEMPLATE_KEY: "MASKED"}}]},
        {
            "retirements": [
                {"role": "x", "reassign_owned_to": "r", "databases": {TEMPLATE_KEY: {"reassign_owned_to": "r"}}}
            ]
        },
    ],
    ids=["databases", "statement", "passwords", "profiles", "config", "database_config", "labels", "retirements"],
)
def test_template_in_a_key_is_rejected(db: harness.Database, options: dict[str, Any]) -> None:
    db.rejects({"roles": [{"name": "r"}]}, "Ansible does not template keys", **options)
