# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reject contradictory entries, reporting their paths, and accept duplicates."""

from __future__ import annotations

import pytest

from tests.support.harness import UNCONNECTED, Database

TARGET = "object: {type: table, schema: s, name: t}"

GRANTED = f"privileges: [SELECT], {TARGET}"

OF_PROFILE = "profiles: {p: {grants: [{privileges: [SELECT], object: {type: table, name: t}}]}}"

#: Contradictions and the expected message fragments: both paths and the object.
CONTRADICTIONS: dict[str, tuple[str, list[str]]] = {
    "grant option of what is taken": (
        f"roles: [{{name: r}}]\ngrants: [{{role: r, {GRANTED}, state: absent, with_grant_option: true}}]",
        ["grants[0].with_grant_option"],
    ),
    "edge admin": (
        "roles: [{name: g}, {name: m}]\nmemberships:\n"
        "  - {role: g, members: [{name: m, admin: true}]}\n  - {role: g, members: [{name: m, admin: false}]}",
        ["memberships[0]", "memberships[1]", "admin"],
    ),
    "edge inherit": (
        "roles: [{name: g}, {name: m}]\n"
        "memberships: [{role: g, members: [{name: m, inherit: true}, {name: m, inherit: false}]}]",
        ["memberships[0].members[0]", "memberships[0].members[1]", "inherit"],
    ),
    "edge from both sides": (
        "roles: [{name: m, member_of: [{name: g, set: false}]}]\nmemberships: [{role: g, members: [{name: m, set: true}]}]",
        ["memberships[0].members[0]", "roles[0].member_of[0]", "set"],
    ),
    "cycle": (
        "roles: [{name: g, member_of: m}]\nmemberships: [{role: g, members: m}]",
        ["g", "m", "cycle"],
    ),
    "member of itself": ("memberships: [{role: g, members: g}]", ["memberships[0].members", "itself"]),
    "owner": (
        "roles: [{name: z}, {name: y}]\nschemas: [{name: s, owner: z}, {name: s, owner: y}]",
        ["schemas[0]", "schemas[1]"],
    ),
    "role": ("roles: [{name: r, login: true}, {name: r, login: false}]", ["roles[0]", "roles[1]", '"r"']),
    "declared and generated": (
        f"{OF_PROFILE}\nschemas: [{{name: s, profiles: [p]}}]\nroles: [{{name: s_p}}]",
        ["roles[0]", "schemas[0].profiles[0]", "s_p"],
    ),
    "external with attributes": (
        "roles: [{name: r, external: true, superuser: false, connection_limit: 5}]",
        ["roles[0].superuser", "roles[0].connection_limit"],
    ),
    "password of an external role": ("roles: [{name: r, external: true}]\npasswords: {r: bbbbbbbb}", ["passwords.r", "external"]),
    "two names of one setting": ("roles: [{name: r, config: {work_mem: 4MB, WORK_MEM: 8MB}}]", ["WORK_MEM", "work_mem"]),
    "profile": (
        "profiles: {editor: {}}\nschemas: [{name: s, profiles: [edditor]}]",
        ["edditor", "editor", "schemas[0].profiles[0]"],
    ),
    "no privileges": (f"roles: [{{name: r}}]\ngrants: [{{role: r, privileges: [], {TARGET}}}]", ["grants[0].privileges"]),
    "privilege of another type": (
        f"roles: [{{name: r}}]\ngrants: [{{role: r, privileges: [EXECUTE], {TARGET}}}]",
        ["grants[0].privileges[0]", "EXECUTE", "table"],
    ),
    "unknown key": ("roles: [{name: r, logn: true}]", ["roles[0].logn", "login"]),
    "unknown section": ("role: [{name: r}]", ["role"]),
}  # fmt: skip


@UNCONNECTED
@pytest.mark.parametrize(("manifest", "words"), CONTRADICTIONS.values(), ids=CONTRADICTIONS)
def test_contradictions_are_refused_with_both_paths(db: Database, manifest: str, words: list[str]) -> None:
    db.rejects(manifest, *words)


def test_contradictions_are_refused_before_connecting(db: Database) -> None:
    # Use a server that would accept the connection.
    with db.statements() as sent:
        for manifest, _words in CONTRADICTIONS.values():
            assert db.reconcile(manifest).error_code == "manifest_invalid"
    assert sent == []
    with db.statements() as sent:
        db.reconcile("roles: [{name: r}]", check=True)
    assert sent, "the test cannot see what is sent"


@pytest.mark.parametrize("second", ["role: r", "role: r, with_grant_option: true"])
def test_grant_option_on_one_of_two_duplicate_entries_applies(db: Database, second: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    result = db.converge(
        f"roles: [{{name: r}}]\ngrants: [{{role: r, {GRANTED}, with_grant_option: true}}, {{{second}, {GRANTED}}}]"
    )
    assert len(result.find_statements("^GRANT SELECT")) == 1
    assert "r=r*/postgres" in (db.acl("s.t") or ())


@UNCONNECTED
def test_all_errors_are_reported_at_once(db: Database) -> None:
    result = db.rejects(
        """
        roles: [{name: none}, {name: r, nope: 1}]
        schemas: [{name: s}]
        grants:
          - {role: r, privileges: [EAT], object: {type: table, schema: s, name: t}}
          - {role: r, privileges: [SELECT], object: {type: tabel, schema: s, name: t}}
        """,
        "roles[0].name",
        "roles[1].nope",
        "grants[0].privileges[0]",
        "grants[1].object.type",
    )
    assert all(problem["path"] and problem["message"] for problem in result.problems)


def test_repeated_entries_are_accepted(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE m")
    stanza = "{role: g, members: [{name: m}]}"
    assert len(db.converge(f"roles: [{{name: g}}, {{name: m}}]\nmemberships: [{stanza}, {stanza}]").sql) == 1


@UNCONNECTED
def test_misspelled_object_type_gets_a_suggestion(db: Database) -> None:
    db.rejects("roles: [{name: r}]\ngrants: [{role: r, privileges: [USAGE], object: {type: tabel, name: x}}]", "table")
