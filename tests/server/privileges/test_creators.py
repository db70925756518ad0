# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the roles whose future objects a wildcard entry covers, and keep other tools' logins droppable."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.support.harness import Database
from tests.support.state_store import AdminLogin

MANIFEST = """
schemas: [{name: app}]
grants: [{role: web, privileges: [SELECT, INSERT], object: {type: table, schema: app, name: "*"}}]
"""


@pytest.fixture
def app(db: Database) -> Database:
    db.sql("CREATE ROLE web; CREATE ROLE app_owner; CREATE SCHEMA app AUTHORIZATION app_owner")
    db.sql('CREATE ROLE "v-1" LOGIN IN ROLE app_owner')
    return db


def list_creators(db: Database) -> set[str]:
    return {owner.strip('"') for owner, _schema, _kind in db.defaults()}


@pytest.mark.parametrize("superuser", [True, False])
def test_ignored_login_stays_droppable(app: Database, superuser: bool) -> None:
    options = {}
    if not superuser:
        options = app.create_admin()
        app.sql("GRANT app_owner TO adm")
    result = app.converge(MANIFEST, ignore_roles="v-*", **options)
    assert result.warnings == []
    assert "app_owner" in list_creators(app)
    app.sql('DROP ROLE "v-1"')


@pytest.mark.parametrize("creators", ["", ", creators: app_owner"])
def test_ignoring_a_login_removes_the_default_privileges_of_earlier_runs(app: Database, creators: str) -> None:
    app.converge(MANIFEST)
    assert list_creators(app) == {"app_owner", "v-1"}
    app.converge(MANIFEST.replace("{name: app}", f"{{name: app{creators}}}"), ignore_roles="v-*")
    assert list_creators(app) == {"app_owner"}
    app.sql('DROP ROLE "v-1"')


def test_export_keeps_the_default_privileges_of_an_ignored_login(app: Database, tmp_path: Path) -> None:
    app.converge(MANIFEST)
    app.export(tmp_path, ignore_roles=["v-*"])


@pytest.mark.versions(min=16)
def test_temporary_member_gets_no_default_privileges(app: Database) -> None:
    """PostgreSQL 15 cannot withhold SET ROLE, so it allows no temporary access to a group with CREATE."""
    app.sql('DROP ROLE "v-1"; CREATE ROLE alice LOGIN')
    manifest = """
        schemas: [{name: app}]
        roles: [{name: builder, temporary_access: {eligible: alice, max_duration: 2h}}]
        grants:
          - {role: builder, privileges: CREATE, object: {type: schema, name: app}}
          - {role: web, privileges: SELECT, object: {type: table, schema: app, name: "*"}}
    """
    app.converge(manifest)
    assert app.temporary_access(manifest, group="builder", member="alice", duration="1h", reason="repair").changed
    app.changes_nothing(manifest)


def test_table_of_a_superuser_is_closed_until_a_superuser_runs(app: Database) -> None:
    """Check what the section "Future objects" of the manifest reference says about such tables."""
    options = app.create_admin()
    app.sql('DROP ROLE "v-1"; GRANT app_owner TO adm')
    app.converge(MANIFEST, **options)
    app.sql("CREATE TABLE app.first ()")
    assert not app.value("SELECT has_table_privilege('web', 'app.first', 'SELECT')")
    app.fails(MANIFEST, "insufficient_privilege", "first", **options)

    app.converge(MANIFEST)
    app.sql("CREATE TABLE app.second ()")
    assert app.value("SELECT has_table_privilege('web', 'app.second', 'SELECT')")


@pytest.mark.parametrize("order", [1, -1])
def test_every_file_that_lists_a_schema_adds_its_creators(
    app: Database, admin_login: AdminLogin, tmp_path: Path, order: int
) -> None:
    app.sql("CREATE ROLE migrations; CREATE ROLE loader")
    admin = admin_login()
    if admin:
        app.sql("GRANT app_owner, migrations, loader TO adm")
    texts = [MANIFEST, *(f"schemas: [{{name: app, creators: {name}}}]" for name in ("migrations", "loader"))]
    for number, text in enumerate(texts[::order]):
        (tmp_path / f"{number}.yml").write_text(text, encoding="utf-8")
    app.converge([str(tmp_path)], **admin)
    assert list_creators(app) == {"migrations", "loader"}


@pytest.mark.parametrize("order", [1, -1])
def test_native_file_manages_public_beside_an_operator_resource(db: Database, tmp_path: Path, order: int) -> None:
    db.sql("CREATE SCHEMA app; CREATE TABLE app.t (); GRANT SELECT ON app.t TO PUBLIC")
    resource = {
        "apiVersion": "postgresql.aboutbits.it/v1",
        "kind": "Schema",
        "metadata": {"name": "app"},
        "spec": {"clusterRef": {"name": "main"}, "database": db.name, "name": "app"},
    }
    for number, content in enumerate([resource, {"schemas": [{"name": "app"}]}][::order]):
        (tmp_path / f"{number}.yml").write_text(yaml.safe_dump(content), encoding="utf-8")
    db.converge([str(tmp_path)], approve=True)
    assert not db.value("SELECT has_table_privilege('public', 'app.t', 'SELECT')")
