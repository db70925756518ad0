# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An export replaces only the files that nobody has edited."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.support.harness import Database

EDITS: dict[str, Callable[[bytes], bytes]] = {
    "a new section": lambda text: text + b"assertions: [{role: bi, may_not: write}]\n",
    "a changed value": lambda text: text.replace(b"login: true", b"login: false"),
    "a comment on top": lambda text: b"# Reviewed.\n" + text,
    "a comment on an entry": lambda text: text.replace(b"login: true}", b"login: true} # Ask before removing."),
    "a comment at the end": lambda text: text + b"# Reviewed.",
    "a duplicate key": lambda text: text.replace(b"login: true", b"login: false, login: true"),
    "another manifest": lambda _text: b"roles:\n  - name: bi\n",
    "another encoding": lambda text: text.decode().encode("utf-16"),
}
CONVERSIONS: dict[str, Callable[[bytes], bytes]] = {
    "none": lambda text: text,
    "a document marker": lambda text: b"---\n" + text,
    "a formatter's spaces": lambda text: text.replace(b"{", b"{ ").replace(b"}", b" }").replace(b"  # ", b" # "),
    "a formatter's lines and quotes": lambda text: text.replace(b"{name: bi, ", b"{\n      name: 'bi',\n      "),
    "a checkout on Windows": lambda text: b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n"),
}


@pytest.mark.parametrize("change", [*EDITS, *CONVERSIONS])
def test_only_an_unedited_file_is_replaced(db: Database, tmp_path: Path, change: str) -> None:
    db.sql("CREATE ROLE bi LOGIN")
    file = tmp_path / "access.yml"
    db.run_export(dest=str(file))
    content = {**EDITS, **CONVERSIONS}[change](file.read_bytes())
    file.write_bytes(content)
    db.sql("CREATE ROLE newcomer")
    for check in (True, False):
        assert db.run_export(dest=str(file), check=check).failed == (change in EDITS)
    assert list(tmp_path.iterdir()) == [file]
    if change in EDITS:
        assert file.read_bytes() == content
        file.unlink()
        db.run_export(dest=str(file))
    assert b"newcomer" in file.read_bytes()


def test_edited_file_of_a_database_keeps_all_files_of_the_cluster(db: Database, tmp_path: Path) -> None:
    options = {"dest": str(tmp_path), "databases": [db.name]}
    db.run_export(**options)
    edited = tmp_path / "databases" / f"{db.name}.yml"
    edited.write_bytes(edited.read_bytes() + b"ignore_schemas: [cron]\n")
    db.sql("CREATE ROLE newcomer")
    refused = db.run_export(**options)
    assert refused.failed and str(edited) in refused.msg
    assert b"newcomer" not in (tmp_path / "cluster.yml").read_bytes()


def test_formatted_file_with_comments_is_up_to_date(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE bi; CREATE SCHEMA s; ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO bi")
    file = tmp_path / "access.yml"
    db.run_export(dest=str(file))
    header, body = file.read_text().split("\n", 1)
    assert " # " in body
    file.write_text(f"{header}\n---\n{body.replace('{', '{ ').replace('}', ' }')}\n")
    assert not db.run_export(dest=str(file)).changed
    file.write_text(file.read_text().replace(" # ", " # Not "))
    assert db.run_export(dest=str(file)).failed
