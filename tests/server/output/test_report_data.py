# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the data for the HTML report with the result of pg_access_info."""

from __future__ import annotations

import json
import re
import stat
from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.inventory_manifest import WITH_LEGACY
from tests.support.output_files import OutputFiles
from tests.support.playbooks import play
from tests.support.report_data import reconcile_with_report


@pytest.fixture
def inventory(db: Database) -> Database:
    db.sql("CREATE ROLE owner; CREATE ROLE legacy; CREATE ROLE intern; CREATE SCHEMA inventory AUTHORIZATION owner")
    db.sql("CREATE TABLE inventory.orders (id int, note text); ALTER TABLE inventory.orders OWNER TO owner")
    db.sql("GRANT SELECT, DELETE ON inventory.orders TO legacy; GRANT SELECT ON inventory.orders TO intern")
    return db


def flatten(entries: list[dict[str, Any]]) -> set[tuple[Any, ...]]:
    """Return one tuple for each privilege and membership, with the fields that both forms have."""
    return {
        (
            entry["role"], name, privilege, entry["grant_option"], entry["grantor"],
            tuple(entry["via"]), entry["set_role"], *_reason(entry), entry["plan"],
        )
        for entry in entries
        for name in (entry["objects"] if entry["object"]["type"] == "role" else [json.dumps(entry["object"], sort_keys=True)])
        for privilege in entry.get("privileges") or [entry["privilege"]]
    }  # fmt: skip


def _reason(entry: dict[str, Any]) -> tuple[Any, ...]:
    """Return the reason. For a predefined role, pg_access_info has it in the entry for the membership."""
    return ("predefined",) if entry["source"] == "predefined" else (entry["status"], entry["entry"])


def combine_access(data: dict[str, Any], role: str) -> set[tuple[Any, ...]]:
    """Return all of a role's access after the plan: direct, from PUBLIC and through groups."""
    own = [entry for entry in data["privileges"] if entry["role"] == role]
    paths = [
        (chain["via"], chain["set_role"])
        for chain in data["chains"]
        if chain["role"] == role and chain["plan"] != "lost"
    ]
    if role != "PUBLIC":
        paths.append((["PUBLIC"], None))
    through = [
        {**entry, "role": role, "via": via, "set_role": set_role}
        for via, set_role in paths
        for entry in data["privileges"]
        if entry["role"] == via[-1] and entry["object"]["type"] not in ("role", "*")
    ]
    return flatten([entry for entry in own + through if entry["plan"] != "lost"])


def test_report_contains_the_same_access_as_access_info(inventory: Database, tmp_path: Path) -> None:
    inventory.sql("GRANT owner TO intern; GRANT pg_read_all_data TO legacy; GRANT intern TO legacy")
    for _run in range(2):
        _result, data = reconcile_with_report(inventory, tmp_path, WITH_LEGACY)
        names = [role["name"] for role in data["roles"]]
        assert {"PUBLIC", "app", "inventory_editor", "intern", "legacy", "owner", "team"} <= set(names)
        asked = [name for name in names if not name.startswith("pg_")]
        explained = inventory.access_info(WITH_LEGACY, roles=asked)
        assert not explained.get("truncated")
        for name in asked:
            expected = [{**entry, "plan": "unchanged"} for entry in explained.privileges if entry["role"] == name]
            # The plan has just been applied, so its grants are no longer new.
            combined = {(*entry[:-1], "unchanged") for entry in combine_access(data, name)}
            assert combined == flatten(expected), name


ALIKE = """
CREATE ROLE g1; CREATE ROLE g2; CREATE ROLE g3; CREATE ROLE g4; CREATE ROLE m LOGIN; CREATE ROLE guest LOGIN;
CREATE ROLE between; GRANT g1, g2, g3, g4 TO m, guest, between; GRANT pg_monitor, between TO m
"""

#: Groups with their members. pg_database_owner has the owner of the database as a member, without a row.
MEMBERSHIPS = """
SELECT pg_get_userbyid(roleid)::text, pg_get_userbyid(member)::text FROM pg_auth_members
UNION SELECT 'pg_database_owner', pg_get_userbyid(datdba)::text FROM pg_database WHERE datname = current_database()
"""


@pytest.mark.slow
def test_report_has_every_membership_of_the_catalog(db: Database, tmp_path: Path) -> None:
    """This uses the role, in check mode and two runs. pg_access_info combines groups with equal access."""
    db.sql(ALIKE)
    manifest = {"schemas": [{"name": "public"}], "roles": [{"name": "guest", "external": True, "member_of": []}]}
    html = OutputFiles(tmp_path, db.name).get(".html")
    variables = {
        "reconcile_login_db": db.name,
        "reconcile_output_dir": str(tmp_path),
        "reconcile_manifest": manifest,
    }
    site = [
        {
            "hosts": "localhost",
            "connection": "local",
            "gather_facts": False,
            "vars": {"ansible_python_interpreter": "{{ ansible_playbook_python }}", **variables},
            "roles": ["pg_access.reconcile.reconcile"],
        }
    ]
    (tmp_path / "site.yml").write_text(json.dumps(site), encoding="utf-8")
    going = {(f"g{number}", "guest") for number in range(1, 5)}
    before = set(db.query(MEMBERSHIPS))
    assert going < before and ("pg_monitor", "m") in before
    for words, there, gone in (
        (["--check"], before - going, going),
        ([], before - going, going),
        ([], before - going, set()),
    ):
        played = play(db, tmp_path, "site.yml", *words)
        # A new HTML report does not count as a change.
        assert (played.status, played.changed) == (0, 1 if gone else 0), played.output
        shown = read_memberships(html.read_text(encoding="utf-8"))
        assert {pair for pair, goes in shown.items() if goes} == gone
        assert {pair for pair, goes in shown.items() if not goes} == there
    assert set(db.query(MEMBERSHIPS)) == before - going


def read_memberships(html: str) -> dict[tuple[str, str], bool]:
    """Return the membership table, and whether each membership is removed. The graph must have one edge per row."""
    table = html[html.index('aria-label="Membership table"') :].partition("</table>")[0]
    row = r'<tr( class="lost")?[^>]*>\s*<td>.*?<bdi>(.*?)</bdi>.*?</td>\s*<td>.*?<bdi>(.*?)</bdi>'
    memberships_ = {(group, member): bool(removed) for removed, member, group in re.findall(row, table)}
    assert f"<summary>{len(memberships_)} memberships as a table" in html
    lines = re.findall(r'<path class="\w+ (\w+)"', html[html.index("<svg") : html.index("</svg>")])
    assert (len(lines), lines.count("lost")) == (len(memberships_), sum(memberships_.values()))
    return memberships_


def test_report_contains_access_and_its_changes(inventory: Database, tmp_path: Path) -> None:
    result, data = reconcile_with_report(inventory, tmp_path, WITH_LEGACY, check=True)
    roles = {role["name"]: role for role in data["roles"]}
    assert roles["inventory_editor"]["profile"] == "editor" and roles["inventory_editor"]["schema"] == "inventory"
    assert roles["inventory_editor"]["plan"] == "gained" and roles["legacy"]["additive"] is True
    assert {"role": "app", "via": ["team", "inventory_editor"], "set_role": None, "plan": "gained"} in data["chains"]
    assert data["backlog_counts"] == [["legacy", 2]] and data["check_mode"] is True
    assert [statement["sql"] for statement in data["statements"]] == result.sql
    assert any(
        "profiles.editor.grants[0]" in reason for statement in data["statements"] for reason in statement["reasons"]
    )
    lost = [entry for entry in data["privileges"] if entry["role"] == "intern" and entry["plan"] == "lost"]
    assert [(entry["privileges"], entry["status"]) for entry in lost] == [(["SELECT"], "undeclared")]


def test_report_is_private_and_reproducible(inventory: Database, tmp_path: Path) -> None:
    inventory.converge(WITH_LEGACY)
    path = OutputFiles(tmp_path, inventory.name).get(".html")
    first = inventory.reconcile(WITH_LEGACY, output_dir=str(tmp_path))
    before = path.read_bytes()
    second = inventory.reconcile(WITH_LEGACY, output_dir=str(tmp_path))
    assert not first.changed and not second.changed and path.read_bytes() == before
    assert first.plan_digest == inventory.reconcile(WITH_LEGACY).plan_digest
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_report_contains_no_password(inventory: Database, tmp_path: Path) -> None:
    secret = "correct-horse-battery"
    manifest = WITH_LEGACY.replace("name: app, login: true", f"name: app, login: true, password: {secret}, comment: x")
    _result, data = reconcile_with_report(inventory, tmp_path, manifest, update_password="always")
    assert secret not in json.dumps(data)
    assert any("PASSWORD" in statement["sql"] and "********" in statement["sql"] for statement in data["statements"])
    # The run does not expect the password in a comment from the catalog.
    inventory.sql(f"COMMENT ON ROLE legacy IS 'its password is {secret}'")
    inventory.reconcile(manifest, update_password="always", output_dir=str(tmp_path))
    for path in OutputFiles(tmp_path, inventory.name).directory.iterdir():
        assert secret not in path.read_text(encoding="utf-8"), path.name
