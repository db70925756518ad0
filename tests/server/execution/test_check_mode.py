# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that check mode predicts the apply, and that a digest identifies exactly one plan."""

from __future__ import annotations

import pytest

from tests.support import surplus
from tests.support.harness import Database
from tests.support.mode_scenario import SURPLUS, WANT
from tests.support.state_store import AdminLogin

CHANGES = {
    "create role": ("", "roles: [{name: n}]"),
    "alter role": ("CREATE ROLE r CREATEDB", "roles: [{name: r}]"),
    "comment": ("CREATE ROLE r", "roles: [{name: r, comment: x}]"),
    "create schema": ("CREATE ROLE z", "roles: [{name: z}]\nschemas: [{name: s, owner: z}]"),
    "schema owner": ("CREATE ROLE z; CREATE SCHEMA s", "roles: [{name: z}]\nschemas: [{name: s, owner: z}]"),
    "add member": ("CREATE ROLE g; CREATE ROLE m", "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]"),
    "remove member": ("CREATE ROLE g; CREATE ROLE m; GRANT g TO m", "roles: [{name: g}, {name: m}]"),
    "grant": ("CREATE SCHEMA s", "roles: [{name: r}]\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]"),
    "revoke": ("CREATE SCHEMA s; CREATE ROLE r; GRANT USAGE ON SCHEMA s TO r", "roles: [{name: r}]\nschemas: [{name: s}]"),
    "setting": ("CREATE ROLE r; ALTER ROLE r SET jit = 'off'", "roles: [{name: r, config: {work_mem: 1MB}}]"),
    "password": ("CREATE ROLE r LOGIN", "roles: [{name: r, password: some-secret}]"),
    "raise an option": (
        "CREATE ROLE g; CREATE ROLE m; GRANT g TO m",
        "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m, admin: true}]}]",
    ),
    "lower an option": ("CREATE ROLE g; CREATE ROLE m; GRANT g TO m WITH ADMIN OPTION", "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: m}]"),
    "column": (
        "CREATE SCHEMA s; CREATE TABLE s.t (a int)",
        "roles: [{name: r}]\n"
        "grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}, columns: [a]}]",
    ),
    "grant option": (
        "CREATE SCHEMA s; CREATE ROLE r; GRANT USAGE ON SCHEMA s TO r WITH GRANT OPTION",
        "schemas: [{name: s}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]",
    ),
    "absent": (
        "CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC",
        "grants: [{role: PUBLIC, privileges: USAGE, object: {type: schema, name: s}, state: absent}]",
    ),
    "revoke a default": (
        "CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s AUTHORIZATION o; "
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO r",
        "roles: [{name: r}, {name: o}]\nschemas: [{name: s, owner: o}]",
    ),
    "default privilege": (
        "CREATE SCHEMA s",
        "roles: [{name: r}]\nschemas: [{name: s}]\ndefault_privileges: [{owner: r, schema: s, grant: [{role: r, "
        "privileges: [SELECT], on_type: table}]}]",
    ),
}  # fmt: skip


@pytest.mark.smoke
@pytest.mark.slow
@pytest.mark.parametrize(("change", "process"), [*((change, False) for change in CHANGES), ("grant", True)])
def test_check_mode_predicts_the_run(db: Database, change: str, process: bool) -> None:
    setup, manifest = CHANGES[change]
    if setup:
        db.sql(setup)
    for expected in (True, False):
        predicted = db.reconcile(manifest, check=True, process=process, **surplus.KEY)
        result = db.reconcile(manifest, process=process, **surplus.KEY)
        assert predicted.changed is result.changed is expected
        assert predicted.sql == result.sql


def test_results_are_in_a_stable_order(db: Database) -> None:
    db.sql(SURPLUS)
    runs = [db.reconcile(WANT, check=True, diff=True, process=process) for process in (False, True, True)]
    for key in ("sql", "skipped_changes", "counts", "plan_digest", "diff", "suppressed_revokes"):
        assert runs[0][key] == runs[1][key] == runs[2][key], key


@pytest.mark.versions(min=18)
def test_digest_does_not_depend_on_catalog_order(db: Database) -> None:
    """An approved plan remains valid after unrelated tables are created or the catalog is rewritten."""
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE ROLE o")
    privileges = ("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER")
    for number, privilege in enumerate(privileges):
        db.sql(f"CREATE SCHEMA s{number}", f"CREATE TABLE s{number}.t (a int)", f"CREATE TABLE s0.t{number} (a int)")
        db.sql(
            f"GRANT {privilege} ON s0.t{number} TO x",
            f"GRANT {'USAGE' if number % 2 else 'CREATE'} ON SCHEMA s{number} TO x",
        )
    entries = [
        {"role": "r", "privileges": [privilege], "object": {"type": "table", "schema": "s0", "name": f"t{number}"}}
        for number, privilege in enumerate(privileges)
    ]
    manifest = {"roles": [{"name": "r"}], "schemas": [{"name": f"s{number}"} for number in range(7)], "grants": entries}
    before = db.reconcile(manifest, check=True, approve=True)
    assert len(before.sql) > 15
    # This moves the rows of schemas and changes the size of the aggregate that groups relations.
    db.sql("GRANT CREATE ON SCHEMA s3 TO o; REVOKE CREATE ON SCHEMA s3 FROM o; CREATE SCHEMA elsewhere")
    db.sql("DO $$BEGIN FOR i IN 1 .. 300 LOOP EXECUTE format('CREATE TABLE s0.u%s (a int)', i); END LOOP; END$$")
    db.sql("VACUUM FULL pg_class", "VACUUM FULL pg_namespace", "ANALYZE pg_class")
    after = db.reconcile(manifest, check=True, approve=True)
    assert after.sql == before.sql
    assert after.plan_digest == before.plan_digest


@pytest.mark.smoke
def test_digest_changes_with_the_plan_and_options(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO r")
    digests = {
        db.reconcile(manifest, check=True, **options).plan_digest
        for manifest, options in (
            ("roles: [{name: r}]", {}),
            ("roles: [{name: r}, {name: n}]", {}),
            ("roles: [{name: r}, {name: n}]", {"reconciliation_mode": "adopt"}),
        )
    }
    assert len(digests) == 3


def test_manifest_for_another_database_causes_a_warning(db: Database) -> None:
    manifest = """
        roles: [{name: app}]
        schemas: [{name: shop}]
        grants: [{role: app, privileges: [SELECT], object: {type: table, schema: shop, name: "*"}}]
    """

    def warns() -> bool:
        return any("right database" in text for text in db.reconcile(manifest, check=True).warnings)

    assert not warns()  # a new application
    db.sql("CREATE ROLE app")
    assert not warns()  # a new database for it
    db.sql("CREATE TABLE public.another (a int)")
    assert warns()
    db.converge(manifest)
    assert not warns()  # an application that has not created its tables yet


def test_missing_approval_lists_only_the_changes_that_need_it(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), "fingerprint_key": "a key that is long enough for it"}
    db.converge("roles: [{name: app, login: true}]", passwords={"app": "the first password"}, **options)
    manifest = "roles: [{name: app, login: true, connection_limit: 5}]"
    refused = db.reconcile(manifest, plan={}, passwords={"app": "the second password"}, **options)
    assert refused.cause == "not_approved"
    assert refused.findings[0]["message"] == (
        f'there is no approved plan for database "{db.name}", and these changes need approval: '
        "app: CONNECTION LIMIT will change from -1 to 5"
    )
