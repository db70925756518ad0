# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow each guide as a reader would: write its files, run its commands, and compare the output."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.harness import Database
from tests.support.playbooks import SHOP, Played, adapt_to_database, play, read_fences

pytestmark = pytest.mark.smoke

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
    playbook, console, *_rest = read_fences("../README.md")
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
            assert exported.replace(db.name, SHOP) == fence.text.partition("\n")[2]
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
    assert db.run_export()["yaml"] == exported.text.partition("\n")[2]


@pytest.mark.versions(min=18)
def test_export_playbook_writes_a_relative_dest_to_the_current_directory(db: Database, tmp_path: Path) -> None:
    """The module resolves it against the playbook, which is inside the collection."""
    played = play(db, tmp_path, "pg_access.reconcile.export", "-e", f"login_db={db.name}", "-e", "dest=chosen.yml")
    assert played.status == 0, played.output
    assert (tmp_path / "chosen.yml").is_file(), played.output
