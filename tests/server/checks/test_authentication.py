# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A membership change that alters how a login authenticates is a lockout, which a guard stops."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from tests.support.harness import Database, Result
from tests.support.state_store import (
    ELIGIBLE,
    EXPIRED_ONLY,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    has,
    pass_expiries,
    temporary_access,
)

WriteRules = Callable[[str], object]

MARKERS = [
    "rds_iam",
    "rds_ad",
    "cloudsqliamuser",
    "cloudsqliamserviceaccount",
    "cloudsqliamgroup",
    "cloudsqliamgroupuser",
    "cloudsqliamgroupserviceaccount",
    "cloudsqlinactiveuser",
    "alloydbiamuser",
    "alloydbiamgroupuser",
]


@pytest.fixture
def write_rules(db: Database) -> Iterator[WriteRules]:
    """Replace pg_hba.conf. The server does not reload it, but pg_hba_file_rules shows the file."""
    path = db.server.directory / "data" / "pg_hba.conf"
    original = path.read_text()
    yield lambda rules: path.write_text(rules.replace("; ", "\n") + "\n")
    path.write_text(original)


def list_guarded(result: Result) -> list[str]:
    assert not result.failed, result
    return sorted(role for finding in result.find_findings("unsafe_plan") for role in finding["roles"])


def test_joining_or_leaving_a_providers_marker_is_guarded(db: Database) -> None:
    roles = []
    for marker in MARKERS:
        db.sql(f"CREATE ROLE {marker}; CREATE ROLE in_{marker} LOGIN; CREATE ROLE out_{marker} LOGIN IN ROLE {marker}")
        roles.append({"name": f"in_{marker}", "external": True, "member_of": marker})
        roles.append({"name": f"out_{marker}", "external": True, "member_of": []})
    guarded = list_guarded(db.reconcile({"roles": roles}, check=True))
    assert guarded == sorted(str(role["name"]) for role in roles)


@pytest.mark.parametrize("cluster", [False, True], ids=["database", "cluster"])
def test_iam_logins_and_groups_keep_their_markers(db: Database, admin_login: AdminLogin, cluster: bool) -> None:
    db.sql(
        "CREATE ROLE cloudsqliamuser; CREATE ROLE cloudsqliamgroup; CREATE ROLE reader",
        "CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE team ROLE bob; CREATE ROLE empty",
    )
    options = admin_login("cloudsqliamuser", "cloudsqliamgroup", "reader")
    grantor = db.connect(options.get("login_user", "postgres"))
    grantor.execute("GRANT cloudsqliamuser TO ann; GRANT cloudsqliamgroup TO team, empty")
    if cluster:
        options["databases"] = {db.name: {}}
    manifest = {"roles": [{"name": name, "external": True, "member_of": "reader"} for name in ("ann", "team", "empty")]}
    manifest["roles"].append({"name": "bob", "external": True})
    refused = db.fails(manifest, "unsafe_plan", check_too=False, **options)
    assert sorted(role for problem in refused.problems for role in problem["roles"]) == ["ann", "bob", "empty", "team"]
    digest = db.reconcile(manifest, check=True, **options).plan_digest
    assert not db.reconcile(manifest, approve=digest, **options).failed
    assert "ann" not in db.members("cloudsqliamuser")


def test_new_disabled_and_retired_logins_are_not_locked_out(db: Database) -> None:
    db.sql("CREATE ROLE rds_iam; CREATE ROLE disabled LOGIN IN ROLE rds_iam; CREATE ROLE retired LOGIN IN ROLE rds_iam")
    db.sql("CREATE ROLE moved LOGIN IN ROLE rds_iam; CREATE ROLE staff IN ROLE rds_iam")
    db.converge("""
        roles:
          - {name: new, login: true, member_of: rds_iam}
          - {name: disabled, login: false, member_of: []}
          - {name: moved, login: true, member_of: staff}
        retirements: [{role: retired}]
    """)
    assert db.members("rds_iam") == {"new", "staff"}


#: The rules, and whether they lock out a login that joins the group g, and one that leaves it.
RULES = [
    ("host all +g all ident; host all all all md5", True, True),
    ("host all +g all md5", False, True),
    ("host all +g all reject; host all all all md5", True, False),
    ("host all all all md5; host all +g all ident", False, False),
    ("host all +g 10.1.0.0/16 md5; host all all 10.0.0.0/8 md5", False, False),
    ("host all +g 10.0.0.0/8 md5; host all all 10.1.0.0/16 md5", False, True),
    ("host all +g 10.1.0.0/16 ident; host all all 10.0.0.0/8 md5", True, True),
    ("host all +g 10.0.0.0/8 ident; host all all ::1/128 md5; local all all trust", False, True),
    ("host all +g samenet ident; host all all 10.0.0.0/8 md5", True, True),
    ("host all +g all md5; host all all 0.0.0.0/0 md5; host all all ::/0 md5", False, False),
    ("host all +g all md5; hostnossl all all all md5", False, True),
    ("host postgres +g all ident; host all all all md5", True, True),
    ("host missing +g all ident; host all all all md5", False, False),
    ("host replication +g all md5; host all all all md5", False, True),
]
PATTERN_RULES = [
    ("host /^post +g all ident; host all all all md5", True, True),
    ("host all /er$ all md5; host all +g all ident", False, False),
]


@pytest.mark.slow
@pytest.mark.each_version
def test_group_rules_lock_out_only_if_a_working_method_is_lost(db: Database, write_rules: WriteRules) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE team IN ROLE g")
    db.sql("CREATE ROLE joiner LOGIN REPLICATION; CREATE ROLE leaver LOGIN REPLICATION IN ROLE team")
    manifest = "roles: [{name: joiner, external: true, member_of: team}, {name: leaver, external: true, member_of: []}]"
    for rules, joiner, leaver in RULES + (PATTERN_RULES if db.version >= 16 else []):
        write_rules(rules)
        assert db.query("SELECT error FROM pg_hba_file_rules WHERE error IS NOT NULL") == []
        assert list_guarded(db.reconcile(manifest, check=True)) == ["joiner"] * joiner + ["leaver"] * leaver, rules


def test_samerole_is_a_group_rule(db: Database, write_rules: WriteRules) -> None:
    db.sql(f"CREATE ROLE {db.name}; CREATE ROLE ann LOGIN IN ROLE {db.name}")
    write_rules("host samerole all all md5")
    assert list_guarded(db.reconcile("roles: [{name: ann, login: true, member_of: []}]", check=True)) == ["ann"]


def test_expiry_is_guarded_when_it_is_recorded(db: Database, write_rules: WriteRules) -> None:
    create_shop(db, lambda *roles: {})
    db.sql("GRANT editors TO ann")
    write_rules("host all +editors all md5")
    db.fails(declare("membership", SOON), "unsafe_plan", "once the new expiry passes, ann", check_too=False)
    assert db.reconcile(declare("membership", SOON), approve=True).changed
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY).failed
    assert not has(db, "membership")


def test_temporary_access_does_not_lock_out_its_member(db: Database, write_rules: WriteRules) -> None:
    create_shop(db, lambda *roles: {})
    assert not db.reconcile(ELIGIBLE).failed
    write_rules("host all +editors all ident; host all all all md5")
    planned = db.reconcile(temporary_access(1), check=True)
    assert list_guarded(planned) == ["ann"]
    assert "pg_access_approve" not in str(planned.summary)
    assert db.reconcile(temporary_access(1)).error_code == "unsafe_plan"
    write_rules("host all +editors all md5")
    assert db.reconcile(temporary_access(1)).changed
