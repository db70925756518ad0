# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that deleting entries from a manifest revokes everything that they granted, within the managed scope."""

from __future__ import annotations

import copy
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS
from hypothesis import given
from hypothesis import strategies as st

from tests.support import oracle
from tests.support.harness import Cluster, Database, Runner
from tests.support.properties import examples

SETUP = """
    CREATE ROLE o; CREATE ROLE app LOGIN; CREATE ROLE joiner LOGIN; CREATE ROLE team; CREATE ROLE stranger;
    CREATE ROLE rds_superuser; CREATE ROLE cloudsqlsuperuser; CREATE ROLE supabase_admin SUPERUSER; CREATE ROLE service_role;
    CREATE SCHEMA s AUTHORIZATION o; SET ROLE o;
    CREATE TABLE s.t (a int); CREATE VIEW s.v AS SELECT 1; CREATE MATERIALIZED VIEW s.m AS SELECT 1; CREATE SEQUENCE s.q;
    CREATE FUNCTION s.f() RETURNS int RETURN 1; CREATE TYPE s.e AS ENUM (); RESET ROLE
"""

#: Declares what is managed, and grants nothing.
SCOPE: dict[str, Any] = {
    "schemas": [{"name": "s", "owner": "o"}],
    "roles": [
        {"name": "app", "login": True, "member_of": [], "config": {}},
        {"name": "joiner", "login": True},
        {"name": "team"},
    ],
    "memberships": [{"role": ["cloudsqlsuperuser", "pg_read_all_data"], "members": [], "exclusive": True}],
}

#: An ordinary group, and a reserved one of each kind.
GROUPS = ("stranger", "pg_monitor", "rds_superuser", "service_role")

#: A section and an entry for it. An entry for ``roles`` has additional keys for the role app.
Addition = tuple[str, dict[str, Any]]


def list_additions(*, superuser: bool) -> list[Addition]:
    """Return entries of every kind. Only a superuser can grant some of them."""
    attributes = ("superuser", "replication", "bypassrls", "createdb", "createrole") if superuser else ("createrole",)
    additions: list[Addition] = [("roles", {name: True}) for name in attributes]
    additions += [("roles", {"connection_limit": 5}), ("roles", {"config": {"work_mem": "8MB"}})]
    additions += [("roles", {"member_of": [group]}) for group in (*GROUPS, *(["postgres"] if superuser else []))]
    for group in ("team", "cloudsqlsuperuser", "pg_read_all_data"):
        additions.append(("memberships", {"role": group, "members": ["joiner"]}))

    for grantee in ("app", "stranger", "PUBLIC"):
        grant = {"role": grantee, "privileges": "ALL", "with_grant_option": grantee == "app"}
        table = {"type": "table", "schema": "s", "name": "t"}
        additions.append(("grants", {**grant, "object": {"type": "schema", "name": "s"}}))
        additions.append(("grants", {**grant, "object": table, "columns": ["a"]}))
        for kind in KINDS.values():
            # PUBLIC has privileges on these without an entry, and a run preserves them.
            if not kind.in_schema or (grantee == "PUBLIC" and kind.public):
                continue
            additions.append(("grants", {**grant, "object": {"type": kind.name, "schema": "s", "name": "*"}}))
            if kind.default_acl:
                defaults = {"owner": "o", "schema": "s", "grant": [{**grant, "on_type": kind.name}]}
                additions.append(("default_privileges", defaults))
    return additions


def extend_scope(additions: list[Addition]) -> dict[str, Any]:
    manifest = copy.deepcopy(SCOPE)
    app = manifest["roles"][0]
    for section, entry in additions:
        if section == "roles":
            app.update(entry, member_of=app["member_of"] + entry.get("member_of", []))
        else:
            manifest.setdefault(section, []).append(entry)
    return manifest


def read_access(db: Database) -> dict[str, Any]:
    """Return the catalog, in which a NULL ACL equals its explicit form."""
    catalog = oracle.read_catalog(db.connection)
    return {**vars(catalog), "objects": {key: (item.owner, item.entries) for key, item in catalog.objects.items()}}


def check_symmetry(db: Database, additions: list[Addition], *, superuser: bool) -> None:
    db.sql(SETUP)
    login = {}
    if not superuser:
        login = db.create_admin("app", "joiner", "team", "cloudsqlsuperuser", "pg_read_all_data", *GROUPS)
        db.sql("GRANT o TO adm")
    before = read_access(db)
    db.converge(extend_scope(additions), approve=True, **login)
    assert read_access(db) != before
    db.converge(SCOPE, approve=True, **login)
    assert read_access(db) == before


def test_every_section_that_grants_access_has_additions() -> None:
    # A profile only abbreviates grants and default privileges, and the other sections grant nothing.
    others = {"database_owner", "profiles", "schemas", "retirements", "assertions", "ignore_roles", "role_pattern"}
    others |= {"complete", "ignore_schemas"}
    assert {section for section, _entry in list_additions(superuser=True)} == set(SECTIONS) - others


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("superuser", [True, False], ids=["superuser", "createrole"])
def test_deleting_all_entries_revokes_what_they_granted(db: Database, superuser: bool) -> None:
    check_symmetry(db, list_additions(superuser=superuser), superuser=superuser)


@examples(0.5)
@given(data=st.data(), superuser=st.booleans())
def test_deleting_any_entries_revokes_what_they_granted(
    server: Cluster, runner: Runner, data: st.DataObject, superuser: bool
) -> None:
    additions = data.draw(st.lists(st.sampled_from(list_additions(superuser=superuser)), min_size=1, unique_by=repr))
    db = Database(server, runner)
    try:
        check_symmetry(db, additions, superuser=superuser)
    finally:
        db.close()
