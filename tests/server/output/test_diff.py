# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Show changes as a diff in manifest format."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from tests.support import surplus
from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database
from tests.support.playbooks import play


@pytest.mark.smoke
def test_diff_shows_only_changes(db: Database) -> None:
    db.sql("CREATE ROLE r CONNECTION LIMIT 3; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE s.same (a int)")
    db.sql(
        "CREATE ROLE quiet; GRANT SELECT ON s.same TO quiet; GRANT INSERT ON s.t TO r; GRANT USAGE ON SCHEMA s TO quiet"
    )
    manifest = """
        roles: [{name: r, comment: a comment}, {name: quiet}]
        schemas: [{name: s}]
        grants:
          - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}
          - {role: quiet, privileges: [SELECT], object: {type: table, schema: s, name: same}}
    """
    result = db.reconcile(manifest, check=True, diff=True)
    (diff,) = result.diff
    assert diff["before_header"] == f"{db.name} (current)"
    assert diff["after_header"] == f"{db.name} (planned)"
    assert "INSERT" in diff["before"]
    assert "INSERT" not in diff["after"]
    assert "SELECT" in diff["after"]
    assert "a comment" in diff["after"]
    assert "quiet" not in diff["before"] + diff["after"]
    assert "same" not in diff["before"] + diff["after"]
    assert db.reconcile(manifest, diff=True).diff == result.diff
    for check in (True, False):
        quiet = db.reconcile(manifest, check=check, diff=True)
        assert all(file["before"] == file["after"] for file in quiet.diff)
        assert not quiet.changed


@pytest.mark.smoke
def test_diff_shows_no_password(db: Database) -> None:
    """The diff says only that a password changes. The previous value of a custom setting could be a secret too."""
    old, new = "the-0ld-secret", "the-n3w-secret"
    head = "roles: [{name: r, comment: Order service, config: {app.tenant: token-like-42}, login: true, password: %s}]"
    db.converge(head % old, **surplus.KEY)
    result = db.reconcile(head % new, check=True, diff=True, **surplus.KEY)
    (diff,) = result.diff
    assert (diff["before"], diff["after"]) == (
        "roles:\n  - {name: r}\n",
        'roles:\n  - {name: r, password: "(changed)"}\nstate_changes:\n  - "record the password fingerprint of r"\n',
    )
    assert result.sql == ["ALTER ROLE \"r\" PASSWORD '********'"]
    applied = db.reconcile(head % new, diff=True, **surplus.KEY)
    assert (applied.sql, applied.diff) == (result.sql, result.diff)
    quiet = db.reconcile(head % new, diff=True, **surplus.KEY)
    assert quiet.changed is False and quiet.diff == [] and quiet.sql == []
    changed = db.reconcile(
        head.replace("42", "43").replace("Order", "Orders") % new, check=True, diff=True, **surplus.KEY
    )
    (diff,) = changed.diff
    assert (
        "token-like-42" not in str(changed) and "token-like-43" in diff["after"] and "Orders service" in diff["after"]
    )
    for shown in (result, applied, quiet, changed):
        assert old not in str(shown) and new not in str(shown)
    # A password in the wrong place is refused and not shown either.
    refused = db.fails(f"roles: [{{name: r, comment: {new}, password: {new}}}]", "manifest_invalid", **surplus.KEY)
    assert new not in str(refused)


R = "roles: [{name: r}]\nschemas: [{name: s}]\n"

TABLE = "{type: table, schema: s, name: t}"


def test_diff_reads_like_the_manifest(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE x; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int)",
        "GRANT UPDATE (a, b) ON s.t TO x; GRANT SELECT ON s.t TO x WITH GRANT OPTION",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO x WITH GRANT OPTION",
    )
    text = (
        "roles: [{name: r}, {name: x}, {name: o}]\nschemas: [{name: s}]\n"
        + format_grants(
            format_entry("SELECT", TABLE, more=", columns: [a], with_grant_option: true"),
            format_entry("SELECT", TABLE, "x"),
            format_entry("TEMPORARY", "{type: database}", "PUBLIC", ", state: absent"),
            format_entry("USAGE", "{type: schema, name: s}", "PUBLIC"),
        )
        + "default_privileges:\n"
        "  - {owner: o, schema: s, grant: [{role: r, privileges: [INSERT], on_type: table, with_grant_option: true}]}\n"
        "  - {owner: o, grant: [{role: PUBLIC, privileges: [EXECUTE], on_type: function, state: absent}]}\n"
    )
    (diff,) = db.reconcile(text, check=True, diff=True).diff
    before, after = diff["before"].splitlines(), diff["after"].splitlines()

    def has(lines: list[str], *words: str) -> bool:
        return any(all(word in line for word in words) for line in lines)

    assert has(before, "role: x", "UPDATE", "s.t", "columns: [a, b]")
    assert not has(after, "role: x", "UPDATE")
    assert has(before, "role: x", "SELECT", "with_grant_option: true")
    assert has(after, "role: x", "SELECT")
    assert not has(after, "role: x", "with_grant_option")
    assert has(after, "role: r", "SELECT", "columns: [a]", "with_grant_option: true")
    assert has(before, "role: PUBLIC", "TEMPORARY", db.name)
    assert not has(after, "role: PUBLIC", "TEMPORARY")
    assert has(after, "role: PUBLIC", "USAGE", "s")
    assert has(after, "role: r", "INSERT", "owner: o", "with_grant_option: true")
    assert has(before, "role: PUBLIC", "EXECUTE", "owner: o")
    assert not has(after, "role: PUBLIC", "EXECUTE")
    assert not has(before, "role: r")
    # Both sides of the diff are valid YAML.
    assert yaml.safe_load(diff["before"]).keys() <= {"grants", "default_privileges"}
    assert yaml.safe_load(diff["after"]).keys() <= {"grants", "default_privileges"}
    assert db.reconcile(text, diff=True).diff == [diff]
    assert db.reconcile(text, diff=True).diff == []


def test_diff_groups_objects_with_equal_changes(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r",
        *(f"CREATE TABLE s.t{n} (a int, b int)" for n in range(20)),
    )
    text = R + format_grants(
        format_entry("SELECT", "{type: table, schema: s, name: '*'}", more=", columns: [a], with_grant_option: true"),
        format_entry("INSERT", "{type: table, schema: s, name: '*'}", more=", future: false"),
    )
    (diff,) = db.reconcile(text, check=True, diff=True).diff
    assert len(diff["after"].splitlines()) <= 4
    assert "all 20 tables in s" in diff["after"]


def test_diff_names_each_object_if_only_part_of_a_schema_changes(db: Database) -> None:
    names = [f"s.t{number}" for number in range(8)]
    db.sql("CREATE ROLE r; CREATE SCHEMA s", *(f"CREATE TABLE {name} ()" for name in names))
    db.sql(f"GRANT SELECT ON {', '.join(names[1:])} TO r")
    (diff,) = db.reconcile(R, check=True, diff=True).diff
    assert yaml.safe_load(diff["before"]) == {
        "grants": [{"role": "r", "privileges": ["SELECT"], "object": f"table {', '.join(names[1:])}"}]
    }


def test_playbook_prints_suppressed_revokes_without_a_change(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT DELETE ON s.t TO r")
    manifest = {"schemas": [{"name": "s"}], "roles": [{"name": "r", "privilege_reconciliation": "additive"}]}
    module = "pg_access.reconcile.pg_role_reconcile"
    task = {module: {"login_db": db.name, "manifest": manifest}}
    tasks = [
        task,
        {**task, "loop": [1, 2]},
        {module: {"databases": {"postgres": {}, db.name: manifest}}},
        {**task, "diff": False},
        {**task, "no_log": True},
    ]
    (tmp_path / "site.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    played = play(db, tmp_path, "site.yml", "--diff")
    assert (played.status, played.changed) == (0, 0), played.output
    assert played.output.count('- {role: r, privileges: [DELETE], object: "table s.t"}') == 4


def test_diff_distinguishes_suppressed_revokes_from_changes(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT SELECT ON s.t TO r WITH GRANT OPTION")
    db.sql("ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT DELETE ON TABLES TO r")
    manifest = "roles: [{name: r, privilege_reconciliation: additive}]\nschemas: [{name: s}]\n"
    (diff,) = db.reconcile(manifest + format_grants(format_entry("SELECT", TABLE)), check=True, diff=True).diff
    assert (diff["before"], diff["after"]) == ("", 'grants:\n  - {role: r, privileges: [USAGE], object: "schema s"}\n')
    assert yaml.safe_load(diff["suppressed"]) == {
        "grants": [{"role": "r", "privileges": ["SELECT"], "object": "table s.t", "grant_option_only": True}],
        "default_privileges": [
            {"owner": "postgres", "schema": "s", "role": "r", "privileges": ["DELETE"], "on_type": "table"}
        ],
    }
