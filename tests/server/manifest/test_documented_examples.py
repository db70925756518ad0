# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run every YAML block in the documentation, changing only server addresses, database names and directories.

documented_examples.yml lists the blocks that are not run here.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.documented_examples import (
    ACCESS_INFO,
    EXPORT,
    RECONCILE,
    ROLE,
    Example,
    compose_setup,
    find_entry,
    find_manifests,
    read_examples,
    read_register,
)
from tests.support.harness import Database
from tests.support.paths import CHECKOUT
from tests.support.playbooks import Played, adapt_to_database, play

EXAMPLES = read_examples()
RUN_HERE = [example for example in EXAMPLES if not find_entry(example).keys() & {"by", "not run"}]


def _parametrize(kinds: set[str]) -> list[Any]:
    return [pytest.param(example, id=f"{example.page}:{example.line}") for example in RUN_HERE if example.kind in kinds]


#: Variables that the documented playbooks expect.
VARIABLES = {
    name: f"{name} that is long enough for a key" for name in ("app_password", "fingerprint_key", "vaulted_password")
}

SHOP = "schemas: [{name: inventory}]\nroles: [{name: app, login: true}, {name: dashboard, login: true}]\n"


def _prepare_database(db: Database, example: Example) -> None:
    manifests = list(find_manifests(example.value))
    for manifest in manifests or [{}]:
        for statement in compose_setup(manifest):
            db.sql(statement)
    if before := find_entry(example).get("before"):
        db.sql(before)


def _adapt(db: Database, directory: Path, text: str) -> str:
    """Replace the server, database and directories in a block with those of the test."""
    text = adapt_to_database(db, text)
    text = re.sub(r"(?<=type: database, name: )shop\b", db.name, text)
    text = text.replace("db.example.com", str(db.server.socket_directory))
    text = re.sub(r"(?<=login_user: )access_(admin|reader)", "postgres", text)
    text = text.replace("ssl_mode: verify-full", "ssl_mode: prefer")
    text = re.sub(r"login_unix_socket: /\S+", f"login_unix_socket: {db.server.socket_directory}", text)
    text = text.replace("/etc/access", str(directory / "files"))
    # No test has a HashiCorp Vault server. The integration target password_lookups covers the other lookups.
    text = re.sub(r"lookup\('community\.hashi_vault\.[^)]*\)\.secret\.password", "lookup('env', 'APP_PASSWORD')", text)
    return re.sub(r"^( *)hosts: db$", r"\1hosts: localhost", text, flags=re.M)


#: Creates the role that the files on the controller refer to.
LEGACY_LOGIN = "DO $$ BEGIN IF to_regrole('pgloader_pg') IS NULL THEN CREATE ROLE pgloader_pg; END IF; END $$"


def _prepare_directory(db: Database, directory: Path) -> None:
    db.sql(LEGACY_LOGIN)
    (directory / "inventory").write_text("localhost ansible_connection=local\n", encoding="utf-8")
    for name in ("access", "files"):
        (directory / name).mkdir(exist_ok=True)
        (directory / name / "shop.yml").write_text(SHOP, encoding="utf-8")
        (directory / name / "pgroles.yml").write_text(SHOP, encoding="utf-8")


def _play_twice(db: Database, directory: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[Played, Played]:
    monkeypatch.setenv("APP_PASSWORD", "a password for the application")
    words = ("example.yml", "-i", "inventory", "-e", f"ansible_python_interpreter={sys.executable}")
    # Some tasks apply only a plan that was saved in check mode.
    planned = play(db, directory, *words, "--check")
    assert planned.status == 0, planned.output
    runs = play(db, directory, *words), play(db, directory, *words)
    for run in (planned, *runs):
        assert run.status == 0, run.output
        assert run.warnings == []
    assert runs[1].changed == 0 or "check_mode: true" in (directory / "example.yml").read_text(encoding="utf-8"), runs[
        1
    ].output
    return runs


@pytest.mark.always
@pytest.mark.parametrize("example", _parametrize({"manifest"}))
def test_documented_manifests_run(db: Database, example: Example) -> None:
    _prepare_database(db, example)
    text = re.sub(r"(?<=type: database, name: )shop\b", db.name, example.text)
    manifest = yaml.safe_load(text)
    if db.version < int(find_entry(example).get("from", 0)):
        db.fails(manifest, "unsupported_version")
        return
    result = db.converge(manifest, fingerprint_key="a key that is long enough for it")
    shows = result.changed or result.suppressed_revokes or "assertions" in manifest
    assert shows, "the example changes nothing"
    assert result.warnings == []
    assert result.find_findings("permitted_by_default") == []


def _list_other_manifests() -> list[Any]:
    """Return the manifests that the test above does not run: those in playbooks, and those that other tests run."""
    cases = []
    for example in EXAMPLES:
        if example.kind == "other" or (example.kind == "manifest" and example in RUN_HERE):
            continue
        profiles: dict[str, Any] = {}
        for part in find_manifests(example.value):
            # The manifest of one database can use the profiles of the task's shared manifest.
            profiles = {**profiles, **part.get("profiles", {})}
            manifest = {**part, "profiles": profiles}
            manifest.pop("complete", None)  # It requires the databases option.
            if "{{" not in str(manifest):
                cases.append(pytest.param(manifest, id=f"{example.page}:{example.line}"))
    return cases


@pytest.mark.always
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("manifest", _list_other_manifests())
def test_other_manifests_cause_no_warnings(db: Database, manifest: dict[str, Any]) -> None:
    for statement in compose_setup(manifest):
        db.sql(statement)
    text = re.sub(r"(?<=name: )shop(?=, type: database)", db.name, yaml.safe_dump(manifest, default_flow_style=True))
    result = db.reconcile(text, check=True)
    assert not result.failed, result
    assert result.warnings == []
    assert result.find_findings("permitted_by_default") == []


@pytest.mark.slow
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("example", _parametrize({"tasks"}))
def test_documented_tasks_run(db: Database, example: Example, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _prepare_database(db, example)
    _prepare_directory(db, tmp_path)
    tasks = yaml.safe_load(_adapt(db, tmp_path, example.text))
    modules = {RECONCILE, EXPORT, ACCESS_INFO}
    assert any(modules & set(task) for task in tasks), "the example does not use this collection"
    playbook = [{"hosts": "localhost", "gather_facts": False, "vars": VARIABLES, "tasks": tasks}]
    (tmp_path / "example.yml").write_text(yaml.safe_dump(playbook, sort_keys=False), encoding="utf-8")
    _play_twice(db, tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("example", _parametrize({"plays"}))
def test_documented_playbooks_run(
    db: Database, example: Example, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    _prepare_database(db, example)
    _prepare_directory(db, tmp_path)
    plays = yaml.safe_load(_adapt(db, tmp_path, example.text))
    for single_play in plays:
        single_play["vars"] = {**VARIABLES, **single_play.get("vars", {})}
    (tmp_path / "example.yml").write_text(yaml.safe_dump(plays, sort_keys=False), encoding="utf-8")
    first, _second = _play_twice(db, tmp_path, monkeypatch)
    assert first.changed, "the example changes nothing"
    if "roles" in plays[0]:
        assert ROLE in example.text


def test_no_play_for_the_controller_gathers_facts() -> None:
    """Facts include the environment, from which the examples read their secrets."""
    gathering = []
    for example in EXAMPLES:
        if isinstance(example.value, list):
            plays = [entry for entry in example.value if "hosts" in entry]
            gathering += [(example.page, each["hosts"]) for each in plays if each.get("gather_facts", True)]
    # This play runs on the database servers.
    assert gathering == [("docs/how-to/ssh.md", "postgres")]


def test_every_block_is_run_or_registered() -> None:
    """The registry names the test that runs each block, or the reason why none does."""
    assert [f"{example.page}:{example.line}: {example.first}" for example in RUN_HERE if example.kind == "other"] == []
    assert len(RUN_HERE) > 20


def test_registry_has_no_outdated_entries() -> None:
    for page, entries in read_register().items():
        firsts = {example.first for example in EXAMPLES if example.page == page}
        assert firsts, f"{page} has no YAML"
        assert set(entries) - firsts - {"*"} == set(), page
        for first, entry in entries.items():
            assert entry.keys() <= {"by", "not run", "before", "from"} and len(entry.keys() & {"by", "not run"}) < 2, (
                first
            )


def test_registered_tests_contain_their_blocks() -> None:
    """The registered test must at least name the document."""
    count = 0
    for example in EXAMPLES:
        entry = find_entry(example)
        if "by" in entry:
            count += 1
            text = (CHECKOUT / entry["by"]).read_text(encoding="utf-8")
            assert Path(example.page).name in text, entry
    assert count > 5
