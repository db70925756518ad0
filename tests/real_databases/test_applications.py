# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Export, rebuild and manage the databases of other projects, including the day after their maintenance."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support.applications import Application, Cron, Django, LedgerSmb, Partman, PostGis
from tests.support.debian_server import DebianDatabase

#: Every privilege on a schema or its contents, except on partitions, which exports omit.
PRIVILEGES = """
WITH acls (object, acl) AS (
  SELECT 'schema ' || nspname, coalesce(nspacl, acldefault('n', nspowner)) FROM pg_namespace WHERE nspname !~ '^pg_(toast_)?temp'
  UNION ALL
  SELECT 'relation ' || oid::regclass, coalesce(relacl, acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", relowner))
    FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND NOT relispartition
  UNION ALL
  SELECT 'column ' || attrelid::regclass || '.' || attname, attacl FROM pg_attribute WHERE attacl <> '{}'
  UNION ALL
  SELECT 'routine ' || oid::regprocedure, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc
  UNION ALL
  SELECT concat_ws(' ', 'default', defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype), defaclacl FROM pg_default_acl
)
SELECT object, grantee::regrole::text, privilege_type, is_grantable FROM acls, aclexplode(acl)
"""

APPLICATIONS = (Partman, Cron, PostGis, LedgerSmb, Django)

#: Only a superuser can manage objects that a superuser owns.
ADMINS = [(each, "superuser") for each in APPLICATIONS] + [(each, "createrole") for each in APPLICATIONS if each.owners]


@pytest.fixture(params=APPLICATIONS)
def application(request: pytest.FixtureRequest, db: DebianDatabase) -> Application:
    """Install one application in `db`."""
    installed: Application = request.param()
    installed.install(db)
    return installed


def read_access(db: DebianDatabase) -> set[tuple[Any, ...]]:
    # The names in the result depend on the search path, which postgis_topology changes.
    db.sql("SET search_path = pg_catalog, public")
    memberships = {edge[:2] for edge in db.edges()}
    return {*db.query(PRIVILEGES), *memberships}


def test_export_rebuilds_access_and_survives_maintenance(
    application: Application, db: DebianDatabase, replacement: DebianDatabase, tmp_path: Path
) -> None:
    manifest = db.export(tmp_path)["manifest"]
    assert db.changes_nothing(manifest).warnings == []

    dump = tmp_path / "dump.sql"
    db.run_client("pg_dump", "--no-privileges", "--file", dump)
    for owner in application.owners:
        replacement.sql(f"CREATE ROLE {owner}")
    replacement.load(dump)
    assert read_access(replacement) != read_access(db)
    # LedgerSMB's plan is so long that results abbreviate its SQL, so compare the digests instead.
    planned = replacement.reconcile(manifest, check=True)
    applied = replacement.reconcile(manifest)
    assert not applied.failed, applied
    # Some applications grant privileges that their grantees cannot use without USAGE.
    assert {each["code"] for each in applied.findings if each["severity"] == "warning"} <= {"privilege_unusable"}
    assert applied["plan_digest"] == planned["plan_digest"]
    replacement.changes_nothing(manifest)
    if not isinstance(application, Cron):
        # A restore installs the newest version of pg_cron, which has more functions.
        assert read_access(replacement) == read_access(db)
    application.run_workload(replacement)

    application.maintain(db)
    db.changes_nothing(manifest)


@pytest.mark.parametrize(("application", "admin"), ADMINS, indirect=["application"])
def test_short_manifest_survives_maintenance(application: Application, db: DebianDatabase, admin: str) -> None:
    options = {}
    if admin == "createrole":
        options = db.create_admin()
        db.sql(f"GRANT {', '.join(application.owners)} TO adm; ALTER DATABASE {db.name} OWNER TO adm")
    db.run_as("intern", application.intern_query)

    db.converge(application.manifest, approve=True, **options)
    application.run_workload(db)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.run_as("intern", application.intern_query)

    application.maintain(db)
    application.run_workload(db)
    db.changes_nothing(application.manifest, **options)
