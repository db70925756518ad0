# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Declare memberships on the member, where `member_of` is the complete list, and on the group."""

from __future__ import annotations

import pytest

from tests.support.harness import UNCONNECTED, Database
from tests.support.memberships import IN_G, build_edge, new, old


@pytest.mark.smoke
@pytest.mark.slow
@pytest.mark.parametrize(
    "manifest",
    [
        "roles: [{name: g}, {name: m, member_of: [g]}]",
        "roles: [{name: g}, {name: m, member_of: [{name: g}]}]",
        "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [m]}]",
        "roles: [{name: g}, {name: m, member_of: [g]}]\nmemberships: [{role: g, members: [{name: m}]}]",
    ],
)
def test_every_notation_adds_a_membership(db: Database, manifest: str) -> None:
    result = db.converge(manifest)
    assert result.counts["memberships"] == {"added": 1, "altered": 0, "removed": 0}
    assert db.edges() == {build_edge(db, "g", "m")}
    db.changes_nothing(IN_G)


#: A membership with options in each notation, keyed by the path that messages use for it.
WITH_OPTIONS = {
    "roles[0].member_of[0]": "roles: [{name: m, member_of: [{name: g, %s}]}, {name: g}]",
    "memberships[0].members[0]": "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m, %s}]}]",
}


@new
@pytest.mark.parametrize("text", WITH_OPTIONS.values(), ids=WITH_OPTIONS)
def test_membership_options_work_in_every_notation(db: Database, text: str) -> None:
    db.converge(text % "inherit: false, set: false")
    assert db.edges() == {build_edge(db, "g", "m", inherit=False, set_=False)}
    result = db.converge(text % "admin: true")
    assert result.sql == ['GRANT "g" TO "m" WITH ADMIN OPTION']
    assert db.edges() == {build_edge(db, "g", "m", admin=True, inherit=False, set_=False)}
    result = db.converge(text % "set: true")
    assert result.find_statements("^REVOKE ADMIN OPTION FOR ")
    assert db.edges() == {build_edge(db, "g", "m", inherit=False)}


@old
@pytest.mark.parametrize("path", WITH_OPTIONS)
def test_membership_options_need_postgresql_16_in_every_notation(db: Database, path: str) -> None:
    result = db.fails(WITH_OPTIONS[path] % "set: false", "unsupported_version", "16")
    assert result.problems[0]["path"] == path


@pytest.mark.smoke
def test_member_of_lists_all_groups_of_a_role(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE ext; CREATE ROLE other; CREATE ROLE m; CREATE ROLE x")
    db.sql("GRANT ext, other, pg_monitor TO m; GRANT ext, other, pg_monitor TO x")
    roles = "roles: [{name: g}, {name: ext, external: true}, {name: m%s}]"
    result = db.changes_nothing(roles % "")
    assert len(result.find_skipped(reason="unmanaged_membership", role="m")) == 3
    result = db.converge(roles % ", member_of: [g, ext]")
    assert result.skipped_changes == []
    assert result.counts["memberships"] == {"added": 1, "altered": 0, "removed": 2}
    assert {row[:2] for row in db.edges()} == {
        ("g", "m"),
        ("ext", "m"),
        *((group, "x") for group in ("ext", "other", "pg_monitor")),
    }
    result = db.converge(roles % ", member_of: []")
    assert not {row for row in db.edges() if row[1] == "m"}


def test_member_of_replaces_predefined_groups(db: Database) -> None:
    db.sql("CREATE ROLE m; GRANT pg_signal_backend TO m")
    db.converge("roles: [{name: m, member_of: [pg_monitor, pg_read_all_data]}]")
    assert {row[:2] for row in db.edges()} == {("pg_monitor", "m"), ("pg_read_all_data", "m")}


def test_exclusive_members_are_all_members_of_an_external_group(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE m; CREATE ROLE x; GRANT g TO x")
    external = "roles: [{name: g, external: true}]\nmemberships: [{role: g, members: %s}]"
    db.converge(external % "m")
    assert db.members("g") == {"m", "x"}
    db.converge(external % "m, exclusive: true")
    assert db.members("g") == {"m"}
    db.converge(external % "[], exclusive: true")
    assert db.members("g") == set()


def test_member_of_works_for_external_roles(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE e LOGIN; CREATE ROLE other; GRANT other TO e")
    db.converge("roles: [{name: g}, {name: e, external: true, member_of: [g]}]")
    assert {row[:2] for row in db.edges()} == {("g", "e")}


def test_member_of_and_members_keep_protected_memberships(db: Database) -> None:
    db.sql("CREATE ROLE rds_superuser; CREATE ROLE g; CREATE ROLE ex SUPERUSER LOGIN")
    db.sql("GRANT g TO rds_superuser, postgres, ex, pg_monitor")
    result = db.changes_nothing(
        "roles: [{name: g}, {name: ex, external: true, member_of: []}]",
        login_user="ex",
    )
    reasons = {(change["role"], change["object"]["name"]): change["reason"] for change in result.skipped_changes}
    assert reasons == {
        ("rds_superuser", "g"): "provider",
        ("postgres", "g"): "predefined",
        ("pg_monitor", "g"): "predefined",
        ("ex", "g"): "self_protection",
    }


@new
def test_member_of_keeps_automatic_memberships(db: Database) -> None:
    db.sql("CREATE ROLE cr LOGIN CREATEROLE")
    db.connect(user="cr").execute("SET createrole_self_grant = 'set, inherit'; CREATE ROLE k")
    before = db.edges()
    db.changes_nothing("roles: [{name: k}, {name: cr, login: true, createrole: true, member_of: []}]")
    assert db.edges() == before


def test_additive_mode_only_adds_members_in_every_notation(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE m; CREATE ROLE x; CREATE ROLE other; GRANT g TO x; GRANT other TO m")
    manifest = "roles: [{name: m, member_of: [g]}]\nmemberships: [{role: g, members: [], exclusive: true}]"
    result = db.converge(manifest, reconciliation_mode="additive")
    assert {row[:2] for row in db.edges()} == {("g", "x"), ("other", "m"), ("g", "m")}
    assert {(change["role"], change["reason"]) for change in result.skipped_changes} == {("x", "mode"), ("m", "mode")}


@UNCONNECTED
@pytest.mark.parametrize(
    ("manifest", "words"),
    [
        ("roles: [{name: g}, {name: m, member_of: [{name: g, admin: yes please}]}]", ["roles[1].member_of[0].admin"]),
        ("roles: [{name: g}, {name: m, member_of: [{name: g, adimn: true}]}]", ["roles[1].member_of[0].adimn", "admin"]),
        ("roles: [{name: a, member_of: b}, {name: b, member_of: c}, {name: c, member_of: a}]", ["a -> ", "b -> ", "c -> "]),
        ("roles: [{name: a, member_of: [a]}]", ["roles[0].member_of[0]", "itself"]),
        ("roles: [{name: a, member_of: [pg_database_owner]}]", ["roles[0].member_of[0]", "pg_database_owner"]),
        (
            "roles: [{name: m, member_of: [{name: g, set: false}]}]\nmemberships: [{role: g, members: m}]",
            ["memberships[0].members", "roles[0].member_of[0]", "set: false"],
        ),
    ],
)  # fmt: skip
def test_membership_errors_are_reported_with_their_path(db: Database, manifest: str, words: list[str]) -> None:
    db.rejects(manifest, *words)


def test_ignoring_all_other_roles_does_not_disable_it(db: Database) -> None:
    db.sql("CREATE ROLE vault_team; CREATE ROLE old_team; CREATE ROLE bob IN ROLE old_team")
    db.sql("CREATE ROLE alice LOGIN IN ROLE pg_monitor, pg_write_all_data, old_team, vault_team")
    db.converge("{roles: [{name: alice, login: true, member_of: pg_monitor}], ignore_roles: ['*', 'vault_*']}")
    assert {edge[:2] for edge in db.edges()} == {("pg_monitor", "alice"), ("vault_team", "alice"), ("old_team", "bob")}


@pytest.mark.versions(min=16)
def test_members_of_different_grantors_all_leave(db: Database) -> None:
    db.sql(
        "CREATE ROLE a; CREATE ROLE b; CREATE ROLE x; CREATE ROLE y; CREATE ROLE g ADMIN x, y",
        "GRANT g TO a GRANTED BY x; GRANT g TO b GRANTED BY y",
    )
    db.converge({"roles": [{"name": name, "member_of": []} for name in "ab"]})
    assert db.members("g") == {"x", "y"}
