# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A bundled playbook fails if it has not done its work, and prints the reason once."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import format_comment

from tests.support.harness import Database, paste
from tests.support.paths import CHECKOUT
from tests.support.playbooks import ERROR_COPIES, play
from tests.support.summaries import write_playbook

#: check_awx_job has no tasks, so its hosts do not matter. ldap_sync needs another collection: see test_ldap_sync.py.
PLAYBOOKS = sorted({path.stem for path in CHECKOUT.glob("playbooks/*.yml")} - {"check_awx_job", "ldap_sync"})


INVENTORY = "[clusters]\nstaging\n[web]\nfrontend\n[all:vars]\nansible_connection=local\n"


@pytest.fixture(autouse=True)
def _inventory(tmp_path: Path) -> None:
    (tmp_path / "hosts.ini").write_text(f"{INVENTORY}ansible_python_interpreter={sys.executable}\n", encoding="utf-8")


@pytest.mark.parametrize("name", PLAYBOOKS)
def test_playbook_fails_if_the_limit_leaves_no_host(db: Database, tmp_path: Path, name: str) -> None:
    played = play(db, tmp_path, f"pg_access.reconcile.{name}", "-i", "hosts.ini", "--limit", "staging")
    assert played.status != 0 and played.output.count("no host matches") == 1, played.output


@pytest.mark.parametrize(
    ("words", "runs"),
    [
        ("-e pg_access_hosts=clusters", False),
        ("-e pg_access_hosts=clusters --limit staging", False),
        ("-i hosts.ini -e pg_access_hosts=typo --limit staging", False),
        ("-i hosts.ini -e pg_access_hosts=clusters --limit frontend", False),
        ("-i hosts.ini -e pg_access_hosts=clusters --limit @retry", True),
        ("-i hosts.ini --limit frontend,localhost", True),
    ],
)
def test_playbook_succeeds_only_if_it_runs(db: Database, tmp_path: Path, words: str, runs: bool) -> None:
    (tmp_path / "retry").write_text("frontend\nstaging\n", encoding="utf-8")
    played = play(db, tmp_path, "pg_access.reconcile.revoke_expired", *words.split())
    assert (played.status == 0, "no changes" in played.output) == (runs, runs), played.output


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("name", sorted(set(PLAYBOOKS) - {"check_assertions"}))
def test_playbook_does_not_repeat_an_error(db: Database, tmp_path: Path, name: str) -> None:
    (tmp_path / "access.yml").write_text("roles: [{name: app}]", encoding="utf-8")
    request = {"group": "app", "member": "ann", "duration": "1h", "reason": "INC-1"}
    variables = {"manifest": "access.yml", "login_db": db.name, "login_user": "nobody", **request}
    played = play(db, tmp_path, f"pg_access.reconcile.{name}", "-e", json.dumps(variables))
    output = " ".join(played.output.split())
    assert played.status == 2 and output.count('role "nobody" does not exist') == ERROR_COPIES, played.output


def test_each_problem_has_a_line(db: Database, tmp_path: Path) -> None:
    (tmp_path / "access.yml").write_text("roles: [{name: a, logn: true}, {name: b, logn: true}]", encoding="utf-8")
    check = ("pg_access.reconcile.check_drift", "-e", "manifest=access.yml")
    played = play(db, tmp_path, *check, ANSIBLE_CALLBACK_RESULT_FORMAT="yaml")
    lines = played.output.splitlines()
    result = played.output.partition("FAILED!")[2].splitlines()
    assert played.status == 2 and sum("unknown key" in line for line in result) == 2, played.output
    assert played.output.count("unknown key") == 2 * ERROR_COPIES, played.output
    assert not [line for line in lines if re.match(r"\d+ #", line)]


@pytest.mark.parametrize(("name", "error"), [("access.yml", 'unknown key "nme"'), ("absent.yml", "absent.yml")])
def test_offline_check_does_not_repeat_an_error(db: Database, tmp_path: Path, name: str, error: str) -> None:
    (tmp_path / "access.yml").write_text("roles: [{nme: app}]", encoding="utf-8")
    played = play(db, tmp_path, "pg_access.reconcile.check_assertions", "-e", f"manifest={name}")
    assert played.status == 2 and " ".join(played.output.split()).count(error) == ERROR_COPIES, played.output


def test_empty_manifest_fails_the_drift_check(db: Database, tmp_path: Path) -> None:
    (tmp_path / "access.yml").write_text("grants: []", encoding="utf-8")
    played = play(db, tmp_path, "pg_access.reconcile.check_drift", "-e", f"manifest=access.yml login_db={db.name}")
    assert played.status == 2 and "the manifest is empty" in played.output, played.output
    assert "No drift" not in played.output


def test_undeclared_login_or_database_is_drift(db: Database, tmp_path: Path) -> None:
    (tmp_path / "databases").mkdir()
    (tmp_path / "databases" / f"{db.name}.yml").write_text("grants: []", encoding="utf-8")
    (tmp_path / "cluster.yml").write_text("complete: true", encoding="utf-8")
    check = ("pg_access.reconcile.check_drift", "-e", "databases=databases manifest=cluster.yml")
    played = play(db, tmp_path, *check)
    assert played.status == 2 and "undeclared databases: postgres." in played.output, played.output
    excluded = ("-e", "exclude_databases=postgres")
    played = play(db, tmp_path, *check, *excluded)
    covered = played.output.partition("No drift")[2]
    assert played.status == 0 and "shop" in covered and "postgres" in covered, played.output
    assert "WARNING" not in played.output

    db.sql("CREATE ROLE backdoor LOGIN SUPERUSER")
    played = play(db, tmp_path, *check, *excluded)
    assert played.status == 2 and played.output.count("backdoor") == 1, played.output
    assert "undeclared roles" in played.output.partition("FAILED!")[2], played.output
    assert "failed_when" not in played.output, played.output
    assert play(db, tmp_path, "pg_access.reconcile.check_pull_request", *check[1:]).status == 0
    assert "backdoor" in (tmp_path / "comment.md").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("as_module", [False, True])
def test_relative_paths_start_at_the_current_directory(db: Database, tmp_path: Path, as_module: bool) -> None:
    """PWD is stale if a launcher has changed the directory. libpq resolves PGSSLROOTCERT like PGSERVICEFILE."""
    project = tmp_path / "project"
    (project / "plays").mkdir(parents=True)
    (tmp_path / "access.yml").write_text("roles: []", encoding="utf-8")
    (project / "access.yml").write_text("roles: [{name: reporting}]", encoding="utf-8")
    (project / "services.conf").write_text("[main]\nconnect_timeout=10\n", encoding="utf-8")
    task = {"pg_access.reconcile.pg_access_info": {"login_db": db.name}}
    plays = [
        {"hosts": "localhost", "gather_facts": False, "tasks": [task]},
        {"import_playbook": "pg_access.reconcile.check_drift"},
    ]
    (project / "plays/drift.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    wrapper = tmp_path / "python"
    wrapper.write_text(f'#!/bin/sh\nexec {sys.executable} "$@"\n', encoding="utf-8")
    wrapper.chmod(0o755)
    python = str(wrapper) if as_module else sys.executable
    variables = json.dumps({"login_db": db.name, "manifest": "access.yml", "ansible_python_interpreter": python})
    environment = {"PWD": str(tmp_path), "PGSERVICE": "main", "PGSERVICEFILE": "services.conf"}
    played = play(db, project, "plays/drift.yml", "-e", variables, **environment)
    assert played.status != 0 and "drift found" in played.output and "reporting" in played.output, played.output


def test_spaces_around_database_names_are_ignored(db: Database, tmp_path: Path) -> None:
    for name in ("billing", "crm", "crm_old"):
        db.sql(f"CREATE DATABASE {name} {db.cluster.template}")
    variables = {"databases": "billing , crm*", "exclude_databases": "postgres, crm_old", "dest": "exported"}
    played = play(db, tmp_path, "pg_access.reconcile.export", "-e", json.dumps(variables))
    assert played.status == 0, played.output
    assert {path.stem for path in tmp_path.glob("exported/databases/*")} == {"billing", "crm"}


def test_comment_has_the_hints_of_the_warnings(db: Database) -> None:
    db.sql(f"CREATE DATABASE closed ALLOW_CONNECTIONS false {db.cluster.template}")
    result = db.reconcile({}, databases={"c*": {}}, check=True)
    (warning,) = result.find_findings("databases_skipped")
    assert warning["hint"] in format_comment({"localhost": result}).partition("**Warnings**")[2]


@pytest.mark.slow(ci=False)
def test_one_inventory_configures_every_playbook(db: Database, tmp_path: Path) -> None:
    select = "grants: [{role: %s, privileges: SELECT, object: {type: table, schema: public, name: %s}}]\n"
    files = {
        "cluster.yml": "roles: [{name: ann, login: true}, {name: support, temporary_access: {eligible: ann, max_duration: 1h}}]",
        "dbs/billing.yml": select % ("support", "cards"),
        "dbs/crm.yml": select % ("support", "leads") + "assertions: [{role: support, may_not: write}]",
        "dbs/gone.yml": select % ("ann", "cards") + "assertions: [{role: ann, may_not: read}]",
    }
    (tmp_path / "dbs").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    for name, table in (("billing", "cards"), ("crm", "leads")):
        db.sql(f"CREATE DATABASE {name} {db.cluster.template}")
        db.connect(dbname=name).execute(f"CREATE TABLE {table} ()")
    databases = {name: yaml.safe_load(files[f"dbs/{name}.yml"]) for name in ("billing", "crm")}
    assert not db.reconcile(files["cluster.yml"], databases=databases, state_db=db.name).failed
    settings = f"manifest=cluster.yml databases=dbs exclude_databases=gone,postgres state_db={db.name}"
    (tmp_path / "hosts.ini").write_text(f"localhost ansible_connection=local {settings}", encoding="utf-8")

    def run(name: str, variables: str = "", status: int = 0) -> str:
        words = ("-i", "hosts.ini", "-e", f"ansible_python_interpreter={sys.executable} {variables}")
        played = play(db, tmp_path, f"pg_access.reconcile.{name}", *words)
        assert played.status == status, played.output
        return played.output

    granted = run("grant_temporary_access", "group=support member=ann duration=1h reason=INC-1")
    for output in (granted, run("who_can", "role=ann"), run("who_can", "role=ann databases=*")):
        assert "public.cards" in output and "public.leads" in output, output
    run("revoke_expired")
    run("revoke_temporary_access", "group=support member=ann")
    assert "ann" not in db.members("support")
    run("export", "dest=exported")
    assert {path.stem for path in tmp_path.glob("exported/databases/*")} == {"billing", "crm"}
    assert "(2)" in run("check_assertions")
    assert 'database "gone"' in run("check_assertions", "exclude_databases=crm", status=2)


@pytest.mark.parametrize("name", ["check_drift", "check_assertions"])
def test_unread_subdirectory_is_refused(db: Database, tmp_path: Path, name: str) -> None:
    for path in ("cluster.yml", f"databases/{db.name}.yml", "teams/hr/rules.yaml", "v2/people.yml", ".github/ci.yml"):
        file = tmp_path / "access" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("complete: false" if path == "cluster.yml" else "ignore_roles: tool", encoding="utf-8")
    (tmp_path / "access/teams/hr/rules.yaml").write_text("roles: [{name: postgres, external: true}]", encoding="utf-8")
    (tmp_path / "access/people.yml").symlink_to("v2/people.yml")
    words = (f"pg_access.reconcile.{name}", "-e", "databases=access/databases", "-e")
    refused = play(db, tmp_path, *words, "manifest=access")
    assert refused.status == 2 and "teams/hr" in refused.output, refused.output
    assert play(db, tmp_path, *words, "{manifest: [access, access/teams/hr]}").status == 0


@pytest.mark.slow(ci=False)
def test_unread_subdirectory_stops_neither_expiry_nor_a_query(db: Database, tmp_path: Path) -> None:
    (tmp_path / "access/old").mkdir(parents=True)
    for path in ("access/roles.yml", "access/old/roles.yml"):
        (tmp_path / path).write_text("ignore_roles: tool", encoding="utf-8")
    write_playbook(tmp_path, {"manifest": "access", "reconciliation_mode": "expired_only"})
    assert play(db, tmp_path, "site.yml", PGDATABASE=db.name).status == 0
    played = play(
        db, tmp_path, "pg_access.reconcile.who_can", "-e", "manifest=access role=pg_monitor", PGDATABASE=db.name
    )
    assert played.status == 0 and "Limited to roles: pg_monitor" in played.output, played.output


@pytest.mark.parametrize("result_format", ["json", "yaml"])
@pytest.mark.parametrize("name", ["site.yml", "pg_access.reconcile.check_drift"])
def test_failed_job_ends_with_its_sql(db: Database, tmp_path: Path, name: str, result_format: str) -> None:
    db.create_admin()
    db.sql("CREATE ROLE bi; CREATE TABLE t (); GRANT SELECT ON t TO bi")
    manifest = {"schemas": [{"name": "public"}], "roles": [{"name": f"team_{number}"} for number in range(40)]}
    (tmp_path / "access.yml").write_text(yaml.safe_dump(manifest), encoding="utf-8")
    write_playbook(tmp_path, {"manifest": "access.yml"})
    settings = {"PGUSER": "adm", "PGDATABASE": db.name, "ANSIBLE_CALLBACK_RESULT_FORMAT": result_format}
    played = play(db, tmp_path, name, "-e", "manifest=access.yml", **settings)
    assert played.status == 2 and "failed_when" not in played.output, played.output
    names_key = any("Hint:" in line and "key suggested_sql" in line for line in played.output.splitlines())
    assert names_key == ("-- Suggested SQL" not in played.output), played.output
    lines = [line.strip() for line in played.output.splitlines()[-50:]]
    (end,) = [number for number, line in enumerate(lines) if line.startswith("-- End of the SQL")]
    paste(db, "\n".join(lines[:end]).replace("shop", db.name))
    assert not db.value("SELECT has_table_privilege('bi', 't', 'SELECT')")


def test_failed_apply_uses_up_its_approval(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE bi; CREATE TABLE t (); GRANT SELECT ON t TO bi")
    manifest = {"schemas": [{"name": "public"}], "roles": [{"name": "team"}]}
    write_playbook(tmp_path, {"manifest": manifest, "plan": "access.plan", "login_db": db.name, **db.create_admin()})
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    assert play(db, tmp_path, "site.yml").status == 2
    db.sql("DROP ROLE team")
    assert play(db, tmp_path, "site.yml").status == 2 and "team" not in db.roles()
