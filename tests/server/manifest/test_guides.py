# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow each guide as a reader would: write its files, run its commands, and compare the output."""

from __future__ import annotations

import re
import secrets
from pathlib import Path

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.modules.pg_role_reconcile import EXAMPLES

from tests.support.harness import Database
from tests.support.playbooks import SHOP, Played, adapt_to_database, play, read_fences

#: Each guide, with the database that it assumes.
GUIDES = {
    "tutorial/get-started.md": """
        CREATE SCHEMA inventory; CREATE TABLE inventory.products (id int); CREATE TABLE inventory.stock (id int);
        CREATE ROLE old_dev LOGIN; GRANT USAGE ON SCHEMA inventory TO old_dev;
        GRANT SELECT ON ALL TABLES IN SCHEMA inventory TO old_dev
    """,
    "how-to/adoption.md": "",
}


def omit_digest(output: str) -> str:
    """Remove the value of the plan digest from sample output, because it depends on the cluster."""
    return re.sub(r"(?<=sha256:)[0-9a-f]+\N{HORIZONTAL ELLIPSIS}", "", output)


@pytest.mark.versions(min=18)
def test_readme_shows_real_output(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE SCHEMA sales; CREATE TABLE sales.customers (); CREATE TABLE sales.orders ()")
    db.sql("CREATE ROLE old_intern LOGIN; GRANT USAGE ON SCHEMA sales TO old_intern")
    db.sql("GRANT SELECT ON sales.customers TO old_intern")
    playbook, console = [fence for fence in read_fences("../README.md") if "site.yml" in fence.text]
    (tmp_path / "site.yml").write_text(adapt_to_database(db, playbook.text), encoding="utf-8")
    output = [line for line in console.text.splitlines() if not line.startswith("$ ")]
    assert output
    checked = play(db, tmp_path, "site.yml", "--check")
    checked.check_shows(omit_digest("\n".join(output)))
    assert "shop_app" not in db.roles()

    play(db, tmp_path, "site.yml", "-e", checked.approval)
    can_read = "SELECT has_table_privilege(%s, 'sales.customers', 'SELECT')"
    assert db.value(can_read, "shop_app")
    assert not db.value(can_read, "old_intern")


LEGACY_LOGIN = """
CREATE ROLE pgloader_pg LOGIN; CREATE SCHEMA inventory; CREATE TABLE inventory.items ();
GRANT USAGE ON SCHEMA inventory TO pgloader_pg; GRANT INSERT, DELETE ON inventory.items TO pgloader_pg
"""


@pytest.mark.versions(min=18)
@pytest.mark.parametrize("login", ["postgres", "adm"])
def test_readme_shows_the_real_backlog(db: Database, tmp_path: Path, login: str) -> None:
    db.create_admin()
    db.connect(login).execute(LEGACY_LOGIN)
    playbook, console = [fence.text for fence in read_fences("../README.md") if "legacy.yml" in fence.text]
    (tmp_path / "legacy.yml").write_text(adapt_to_database(db, playbook), encoding="utf-8")
    export, command, *output = console.splitlines()
    variables = {name: secrets.token_hex(int(size)) for name, size in re.findall(r"(\w+)=.*?-hex (\d+)", export)}
    variables.update(PGUSER=login, ANSIBLE_CALLBACK_RESULT_FORMAT="json")
    checked = play(db, tmp_path, *command.split()[2:], **variables)
    assert (checked.status, checked.warnings) == (0, []), checked.output
    if login == "postgres":
        # An ellipsis shortens the digest, or stands for omitted lines.
        checked.check_shows(re.sub(r"\w*\N{HORIZONTAL ELLIPSIS}", "\n", "\n".join(output)))
    assert "stock_app" not in db.roles()

    runs = [play(db, tmp_path, "legacy.yml", "--diff", **variables) for _run in range(2)]
    assert [run.changed for run in runs] == [1, 0]
    for run in (checked, *runs):
        assert "3 privileges to review" in run.output and variables["APP_PASSWORD"] not in run.output
    assert db.logs_in("stock_app", variables["APP_PASSWORD"])
    assert db.value("SELECT has_table_privilege('pgloader_pg', 'inventory.items', 'DELETE')")


def test_module_example_fails_once_the_backlog_grows(db: Database, tmp_path: Path) -> None:
    db.sql(LEGACY_LOGIN)
    examples = yaml.safe_load(adapt_to_database(db, EXAMPLES).replace("<= 52", "<= 3"))
    (index,) = [index for index, task in enumerate(examples) if "ansible.builtin.assert" in task]
    playbook = [{"hosts": "localhost", "gather_facts": False, "tasks": examples[index - 1 : index + 1]}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(playbook), encoding="utf-8")
    (tmp_path / "access").mkdir()
    (tmp_path / "access/shop.yml").write_text("schemas: [{name: inventory}]", encoding="utf-8")
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    db.sql("GRANT TRUNCATE ON inventory.items TO pgloader_pg")
    grown = play(db, tmp_path, "site.yml", "--check")
    assert grown.status == 2 and "TRUNCATE" in grown.output


@pytest.mark.slow
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("guide", GUIDES)
def test_guide_shows_real_output(db: Database, tmp_path: Path, guide: str) -> None:
    if GUIDES[guide]:
        db.sql(GUIDES[guide])
    played: Played | None = None
    shown = 0
    for fence in read_fences(guide):
        if fence.language == "sql":
            db.sql(fence.text)
        elif fence.file and fence.file.startswith("exported-"):
            exported = (tmp_path / f"exported-{db.name}.yml").read_text(encoding="utf-8")
            assert exported.replace(db.name, SHOP).partition("\n")[2] == fence.text.partition("\n")[2]
        elif fence.file:
            (tmp_path / fence.file).parent.mkdir(exist_ok=True)
            (tmp_path / fence.file).write_text(adapt_to_database(db, fence.text), encoding="utf-8")
        elif fence.language == "console":
            commands = [line.removeprefix("$ ").split() for line in fence.text.splitlines()]
            for _program, playbook, *words in [command for command in commands if command[0] == "ansible-playbook"]:
                words = [played.approval if played and "pg_access_approve" in word else word for word in words]
                played = play(db, tmp_path, playbook, *(adapt_to_database(db, word) for word in words))
                assert played.status == 0, played.output
                assert len(played.warnings) == played.output.count("! guard: "), played.output
        elif fence.language == "text" and played is not None:
            played.check_shows(omit_digest(fence.text))
            shown += 1
    assert shown >= 2


def test_reference_shows_a_real_export(db: Database) -> None:
    setup, _command, exported, *_rest = read_fences("reference/export.md")
    db.sql(setup.text)
    assert db.run_export()["yaml"].partition("\n")[2] == exported.text.partition("\n")[2]


@pytest.mark.versions(min=18)
def test_export_playbook_writes_a_relative_dest_to_the_current_directory(db: Database, tmp_path: Path) -> None:
    """The module resolves it against the playbook, which is inside the collection."""
    played = play(db, tmp_path, "pg_access.reconcile.export", "-e", f"login_db={db.name}", "-e", "dest=chosen.yml")
    assert played.status == 0, played.output
    assert (tmp_path / "chosen.yml").is_file(), played.output
