# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow the guide for a cluster: export, adopt another database, remove a login, and set up an empty environment."""

from __future__ import annotations

import shlex
import shutil
from pathlib import Path

import pytest
import yaml

from tests.support.harness import Database, start_another_server
from tests.support.playbooks import Played, play, read_fences
from tests.support.state_store import AdminLogin
from tests.support.tenants import READER, Tenants

FENCES = read_fences("how-to/cluster.md")


def find_fence(words: str) -> str:
    (text,) = [fence.text for fence in FENCES if words in fence.text]
    return text


def run(db: Database, directory: Path, *words: str) -> Played:
    played = play(db, directory, *words)
    assert (played.status, played.warnings) == (0, []), played.output
    return played


def export(db: Database, directory: Path, words: str, *more: str) -> None:
    run(db, directory, *shlex.split(find_fence(words).splitlines()[0])[2:], *more)


def create_database(db: Database, name: str) -> None:
    db.sql(f"CREATE DATABASE {name} OWNER app_owner {db.cluster.template}")
    with db.connect(dbname=name) as connection:
        connection.execute(
            "CREATE SCHEMA s AUTHORIZATION app_owner; GRANT USAGE ON SCHEMA s TO staff;"
            f"ALTER ROLE app IN DATABASE {name} SET application_name = {name}; REVOKE TEMP ON DATABASE {name} FROM PUBLIC"
        )


def read_files(directory: Path) -> dict[str, str]:
    return {path.name: path.read_text(encoding="utf-8") for path in directory.rglob("*.yml")}


@pytest.fixture
def project(tmp_path: Path) -> Path:
    for fence in FENCES:
        if fence.file and "/" not in fence.file:
            (tmp_path / fence.file).write_text(fence.text, encoding="utf-8")
    return tmp_path


@pytest.mark.slow(ci=False)
def test_cluster_is_exported_extended_and_rebuilt(db: Database, project: Path) -> None:
    db.sql(
        "CREATE ROLE app_owner; CREATE ROLE staff; CREATE ROLE app LOGIN IN ROLE staff; CREATE ROLE leaver LOGIN",
        "GRANT CREATE ON TABLESPACE pg_default TO staff",
    )
    create_database(db, "store")
    excluded = ("-e", "exclude_databases=app_*,postgres")
    export(db, project, "dest=access", *excluded)
    create_database(db, "wiki")
    export(db, project, "databases=wiki")
    shutil.copy(project / "scratch/databases/wiki.yml", project / "access/databases")
    files = "manifest=access/cluster.yml databases=access/databases"
    run(db, project, "pg_access.reconcile.check_drift", "-e", files, *excluded)
    assert [
        name for name, text in read_files(project / "access").items() if "leaver" in text or "pg_default" in text
    ] == ["cluster.yml"]

    db.connect(dbname="wiki").execute("GRANT USAGE ON SCHEMA s TO leaver")
    db.sql("CREATE ROLE wiki_owner")
    cluster = yaml.safe_load((project / "access/cluster.yml").read_text(encoding="utf-8"))
    cluster["roles"] = [role for role in cluster["roles"] if role["name"] != "leaver"] + [{"name": "wiki_owner"}]
    (project / "access/cluster.yml").write_text(yaml.safe_dump(cluster) + find_fence("retirements:"), encoding="utf-8")
    assert [run(db, project, "site.yml").changed for _time in range(2)] == [1, 0]
    assert db.roles() == {"app", "app_owner", "staff", "wiki_owner"}

    (project / "access/databases/billing.yml").write_text(find_fence("database_owner:"), encoding="utf-8")
    assert [run(db, project, "site.yml").changed for _time in range(2)] == [1, 0]
    db.connect("billing_app", dbname="billing")

    with start_another_server(db.version) as server:
        fresh = Database(server, db.runner)
        assert [run(fresh, project, "site.yml").changed for _time in range(2)] == [1, 0]
        export(fresh, project, "dest=access", *excluded, "-e", "dest=rebuilt")
    export(db, project, "dest=access", *excluded, "-e", "dest=original")
    assert read_files(project / "rebuilt") == read_files(project / "original")


def test_pattern_covers_the_tenants(db: Database, project: Path) -> None:
    for name in ("tenant_a", "tenant_b", "tenant_b_restored", "tenant_demo"):
        db.sql(f"CREATE DATABASE {name} {db.cluster.template}")
        db.connect(dbname=name).execute("CREATE TABLE orders ()")
    run(db, project, "tenants.yml", "--check").check_shows(find_fence("Cluster:"))


def test_export_of_one_database_names_the_others(db: Database, admin_login: AdminLogin) -> None:
    tenants = Tenants(db, admin_login())
    tenants.converge(READER)
    (finding,) = db.run_export(login_db="t_a", **tenants.admin).findings
    assert (finding["code"], finding["objects"]) == ("roles_shared", ["t_b", "t_c"])

    exported = db.run_export(databases=["*"], **tenants.admin)
    result = tenants.run(exported.manifest, {name: each["manifest"] for name, each in exported.databases.items()})
    assert (exported.findings, result.findings, len(result.summary), result.changed) == ([], [], 1, False)


def test_revoke_from_public_is_undone_without_granting_create(db: Database) -> None:
    admin = db.create_admin()
    db.sql(f"ALTER DATABASE {db.name} OWNER TO adm")
    db.sql("CREATE ROLE billing_app LOGIN; CREATE ROLE pgbouncer LOGIN; CREATE ROLE backup LOGIN")
    manifest = yaml.safe_load(find_fence("role: PUBLIC"))
    query = (
        "SELECT array_agg(p) FROM unnest('{CONNECT,TEMP,CREATE}'::text[]) AS p"
        " WHERE has_database_privilege('pgbouncer', current_database(), p)"
    )
    db.reconcile(manifest, approve=db.reconcile(manifest, check=True, **admin).plan_digest, **admin)
    assert db.value(query) == ["CONNECT"]
    del manifest["grants"][0]["state"]
    db.reconcile(manifest, **admin)
    assert db.value(query) == ["CONNECT", "TEMP"]
