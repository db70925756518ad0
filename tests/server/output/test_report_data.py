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


def list_own_privileges(data: dict[str, Any], role: str) -> set[tuple[Any, ...]]:
    """Return the privileges that a role holds itself after the plan, one for each object."""
    privileges: set[tuple[Any, ...]] = set()
    for item in data["privileges"]:
        if item["role"] == role and item["plan"] != "lost" and item["objects"] is not None:
            for number in data["object_lists"][item["objects"]]:
                _kind, schema, name = data["objects"][number]
                details = (item["grant_option"], item["source"], item["status"], item["entry"])
                privileges.update((schema, name, privilege, *details) for privilege in item["privileges"])
    return privileges


@pytest.mark.smoke
def test_report_contains_the_same_privileges_as_access_info(inventory: Database, tmp_path: Path) -> None:
    """The browser follows the memberships, so test_html_report.py covers the inherited privileges."""
    inventory.sql("GRANT owner TO intern; GRANT pg_read_all_data TO legacy; GRANT intern TO legacy")
    for _run in range(2):
        _result, report = reconcile_with_report(inventory, tmp_path, WITH_LEGACY)
        asked = ["app", "inventory_editor", "intern", "legacy", "owner", "team"]
        assert {"PUBLIC", "pg_read_all_data", *asked} <= {role["name"] for role in report["access"]["roles"]}
        explained = inventory.access_info(WITH_LEGACY, roles=asked)
        assert not explained.get("truncated")
        for name in asked:
            expected: set[tuple[Any, ...]] = set()
            for item in explained.privileges:
                if item["role"] == name and not item["via"] and item["object"]["type"] != "role":
                    details = (item["grant_option"], item["source"], item["status"], item["entry"])
                    schema = item["object"]["schema"]
                    expected.update((schema, label, item["privilege"], *details) for label in item["objects"])
            assert list_own_privileges(report["access"], name) == expected, name


TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d UTC"

ALIKE = """
CREATE ROLE g1; CREATE ROLE g2; CREATE ROLE g3; CREATE ROLE g4; CREATE ROLE m LOGIN; CREATE ROLE guest LOGIN;
CREATE ROLE between; GRANT g1, g2, g3, g4 TO m, guest, between; GRANT pg_monitor, between TO m
"""

#: Groups with their members.
MEMBERSHIPS = "SELECT pg_get_userbyid(roleid)::text, pg_get_userbyid(member)::text FROM pg_auth_members"


@pytest.mark.slow(ci=False)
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


@pytest.mark.smoke
def test_report_contains_access_and_its_changes(inventory: Database, tmp_path: Path) -> None:
    result, report = reconcile_with_report(inventory, tmp_path, WITH_LEGACY, check=True)
    data = report["access"]
    roles = {role["name"]: role for role in data["roles"]}
    assert roles["inventory_editor"]["profile"] == "editor" and roles["inventory_editor"]["schema"] == "inventory"
    assert roles["inventory_editor"]["plan"] == "gained"
    added = {(item["member"], item["group"]) for item in data["memberships"] if item["plan"] == "gained"}
    assert {("app", "team"), ("team", "inventory_editor")} <= added
    assert data["backlog_counts"] == [["legacy", 2]] and data["check_mode"] is True
    assert [statement["sql"] for statement in data["statements"]] == result.sql
    assert any(
        "profiles.editor.grants[0]" in reason for statement in data["statements"] for reason in statement["reasons"]
    )
    lost = [entry for entry in data["privileges"] if entry["role"] == "intern" and entry["plan"] == "lost"]
    assert [(entry["privileges"], entry["status"]) for entry in lost] == [(["SELECT"], "undeclared")]


def test_report_is_private_and_differs_only_in_its_time(inventory: Database, tmp_path: Path) -> None:
    inventory.converge(WITH_LEGACY)
    path = OutputFiles(tmp_path, inventory.name).get(".html")
    first = inventory.reconcile(WITH_LEGACY, output_dir=str(tmp_path))
    before = re.sub(TIME, "", path.read_text(encoding="utf-8"))
    second = inventory.reconcile(WITH_LEGACY, output_dir=str(tmp_path))
    assert not first.changed and not second.changed
    assert re.sub(TIME, "", path.read_text(encoding="utf-8")) == before
    assert first.plan_digest == inventory.reconcile(WITH_LEGACY).plan_digest
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


@pytest.mark.smoke
def test_report_contains_no_password(inventory: Database, tmp_path: Path) -> None:
    secret = "correct-horse-battery"
    manifest = WITH_LEGACY.replace("name: app, login: true", f"name: app, login: true, password: {secret}, comment: x")
    _result, data = reconcile_with_report(inventory, tmp_path, manifest, update_password="always")
    assert secret not in json.dumps(data)
    assert any(
        "PASSWORD" in statement["sql"] and "********" in statement["sql"] for statement in data["access"]["statements"]
    )
    # The run does not expect the password in a comment from the catalog.
    inventory.sql(f"COMMENT ON ROLE legacy IS 'its password is {secret}'")
    inventory.reconcile(manifest, update_password="always", output_dir=str(tmp_path))
    for path in OutputFiles(tmp_path, inventory.name).directory.iterdir():
        assert secret not in path.read_text(encoding="utf-8"), path.name
