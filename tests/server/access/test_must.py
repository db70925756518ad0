# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An assertion with ``must`` holds only for usable access, and stops the plans that would take it away."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.closing import as_owner, can, is_green, secure
from tests.support.directories import Firm
from tests.support.harness import UNCONNECTED, Database, Result
from tests.support.required import follow_hints, list_failed, must
from tests.support.state_store import PAST, SOON, AdminLogin, create_shop, pass_expiries, select_entry

ANN = {"name": "ann", "login": True}
TRIGGER = "CREATE FUNCTION s.fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN END'"
TAX = "CREATE FUNCTION s.tax() RETURNS int RETURN 7"

RARELY = pytest.mark.slow(ci=False)
WITH_AND_WITHOUT_PARTS = pytest.mark.parametrize(
    "on_cluster", [pytest.param(False, marks=RARELY), True], ids=["database", "cluster"]
)


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "REVOKE USAGE ON SCHEMA s FROM ben, editors; REVOKE UPDATE ON s.t FROM editors")
    return options


def describe(result: Result) -> str:
    return "\n".join(finding["message"] for finding in result.find_findings("assertion_failed"))


def in_cluster(db: Database, manifest: dict[str, Any]) -> dict[str, Any]:
    """Return the options that run a manifest in two parts, which a pattern brings about."""
    shared = {key: value for key, value in manifest.items() if key in ("roles", "memberships")}
    return {
        "manifest": shared,
        "databases": {f"{db.name}*": {key: manifest[key] for key in manifest.keys() - shared.keys()}},
    }


def test_only_usable_access_counts(db: Database, admin_login: AdminLogin) -> None:
    db.sql(
        "CREATE ROLE owner; CREATE SCHEMA s AUTHORIZATION owner; CREATE TABLE s.t (id int, total int)",
        f"ALTER TABLE s.t OWNER TO owner; ALTER DATABASE {db.name} OWNER TO owner",
        "CREATE ROLE readers; CREATE ROLE idle; CREATE USER amber IN ROLE readers; CREATE USER birch; CREATE USER cedar",
        "CREATE USER dune; CREATE USER elm IN ROLE readers; CREATE USER fern NOINHERIT IN ROLE readers",
        f"CREATE USER gale CONNECTION LIMIT 0 IN ROLE readers; REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC",
        f"GRANT CONNECT ON DATABASE {db.name} TO amber, birch, cedar, dune, fern, gale",
        "GRANT USAGE ON SCHEMA s TO readers, idle, birch, dune, fern; GRANT SELECT ON s.t TO readers, idle, cedar",
        "GRANT SELECT (id, total) ON s.t TO birch; GRANT SELECT (id) ON s.t TO dune",
    )
    if admin := admin_login():
        db.sql("GRANT owner TO adm")
    names = ("amber", "birch", "cedar", "dune", "elm", "fern", "idle")
    result = db.changes_nothing({"assertions": [must(name, "read") for name in (*names, "gale")]}, **admin)
    assert [line.partition("role ")[2].partition(";")[0] for line in describe(result).splitlines()] == [
        '"cedar" lacks USAGE on schema s, which it needs for s.t',
        '"dune" lacks SELECT (total) on s.t',
        f'"elm" lacks CONNECT on database {db.name}',
        '"fern" lacks SELECT on s.t',
        '"gale" has CONNECTION LIMIT 0',
    ]
    manifest = {"assertions": [must(name, "read") for name in names]}
    assert not is_green(db, manifest, admin) and not is_green(db, manifest, admin, drift=False)
    follow_hints(db, manifest, admin)
    assert all(can(db, name, "TABLE s.t") for name in names[:-1])


@pytest.mark.smoke
def test_wrong_revoke_fails_before_the_first_statement(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "GRANT SELECT ON s.t, s.u TO ann; CREATE TABLE s.never_readable ()")
    manifest = {"schemas": [{"name": "s"}], "roles": [ANN, {"name": "new"}], "grants": [select_entry("ann", "t")]}
    promised = {**manifest, "assertions": [must("ann", "read", schema="*")]}
    result = db.fails(promised, "assertion_failed", 'after the plan, role "ann" lacks SELECT on s.u;', **admin)
    assert [each["objects"] for each in result.problems] == [["s.u"]]
    db.fails(code="assertion_failed", **in_cluster(db, promised), **admin)
    db.sql("CREATE ROLE reviewer LOGIN")
    reviewed = db.reconcile(promised, check=True, login_user="reviewer", plan_for=admin.get("login_user", "postgres"))
    assert reviewed.error_code == "assertion_failed", reviewed
    follow_hints(db, promised, admin)
    assert can(db, "ann", "TABLE s.u")


#: By name: what the owner has set up for ann, the verb, an edit, and what the message names.
LOSSES: dict[str, tuple[str, str, dict[str, Any], str]] = {
    "delete": (
        "GRANT ALL ON s.t TO ann",
        "write",
        {"grants": [select_entry("ann", "t", privileges="DELETE", state="absent")]},
        "lacks DELETE on s.t",
    ),
    "sequence": (
        "CREATE TABLE s.log (id serial); GRANT INSERT ON s.log TO ann; GRANT USAGE ON s.log_id_seq TO ann",
        "write",
        {"grants": [{"role": "ann", "privileges": "USAGE", "object": {"type": "sequence", "schema": "s", "name": "*"}, "state": "absent"}]},
        "lacks USAGE on s.log_id_seq, which it needs for s.log",
    ),
    "last column": (
        "GRANT SELECT (id) ON s.t TO ann",
        "read",
        {"grants": [select_entry("ann", "t", state="absent")]},
        "lacks SELECT (id) on s.t",
    ),
    "execute": (
        TAX,
        "execute",
        {"grants": [{"role": "PUBLIC", "privileges": "EXECUTE", "object": {"type": "function", "schema": "s", "name": "*"}, "state": "absent"}]},
        "lacks EXECUTE on s.tax()",
    ),
    "connect": (
        "SELECT",
        "connect",
        {"grants": [{"role": "PUBLIC", "privileges": "CONNECT", "object": {"type": "database"}, "state": "absent"}]},
        "lacks CONNECT on database",
    ),
    "omitted login": ("SELECT", "connect", {"roles": [{"name": "ann"}]}, "lacks LOGIN"),
    "membership": (
        "GRANT SELECT ON s.t TO editors",
        "read",
        {"roles": [{**ANN, "member_of": []}]},
        "lacks SELECT on s.t",
    ),
    "owner of a view": (
        "GRANT SELECT ON s.t TO ben; CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.v TO ann; RESET ROLE; ALTER VIEW s.v OWNER TO ben",
        "read",
        {"grants": [select_entry("ben", "t", state="absent")]},
        "cannot use s.v: ben, the owner of view s.v, has no SELECT on s.t",
    ),
}  # fmt: skip


@pytest.mark.always
@pytest.mark.parametrize("name", LOSSES)
def test_every_kind_of_loss_is_refused(db: Database, admin: dict[str, Any], name: str) -> None:
    setup, verb, edit, words = LOSSES[name]
    as_owner(db, setup)
    db.converge({"memberships": [{"role": "editors", "members": "ann"}]}, **admin)
    db.fails({**edit, "assertions": [must("ann", verb)]}, "assertion_failed", words, check_too=False, **admin)


def test_access_can_move_between_sources(db: Database, admin: dict[str, Any]) -> None:
    promise = {"schemas": [{"name": "s"}], "assertions": [must("ann", "read", schema="s", name="t")]}
    direct = {**promise, "roles": [{**ANN, "member_of": []}, {"name": "editors"}], "grants": [select_entry("ann", "t")]}
    grouped = {**direct, "roles": [{**ANN, "member_of": "editors"}, {"name": "editors"}]}
    grouped["grants"] = [select_entry("editors", "t")]
    db.converge(direct, **admin)
    moved = db.reconcile(**in_cluster(db, grouped), **admin)
    assert moved.changed and not (moved.failed or list_failed(moved)), moved
    # The cluster part would end the membership before the database's part grants the table.
    db.fails(code="assertion_failed", **in_cluster(db, direct), **admin)
    assert not list_failed(db.converge(direct, **admin))


def test_patterns_skip_what_cannot_be_meant(db: Database, admin: dict[str, Any]) -> None:
    as_owner(
        db,
        f"{TRIGGER}; {TAX}; REVOKE ALL ON ALL FUNCTIONS IN SCHEMA s FROM PUBLIC; CREATE VIEW s.v AS TABLE s.t",
        "CREATE SEQUENCE s.n; CREATE TABLE s.member (); CREATE TABLE s.log (id int) PARTITION BY LIST (id)",
        "CREATE TABLE s.part PARTITION OF s.log DEFAULT",
    )
    db.sql("ALTER EXTENSION plpgsql ADD TABLE s.member; CREATE SCHEMA own; CREATE TABLE own.x ()")
    db.sql("ALTER EXTENSION plpgsql ADD SCHEMA own")
    db.converge({"grants": [select_entry("ben", "t", SOON)]}, state_db=db.name, **admin)
    expected = [
        (must("ann", "read", **{"except": "log"}), {"s.t", "s.u", "s.v", "s.n"}),
        (must("ann", "write", schema="*"), {"s.t", "s.u", "s.log", "s.part"}),
        (must("ann", "write", name=["v", "member"]), {"s.v", "s.member"}),
        (must("ann", "read", schema="own"), {"own.x"}),
        (must("ann", "execute"), {"s.tax()"}),
    ]
    result = db.reconcile({"assertions": [each for each, _objects in expected]}, check=True, state_db=db.name, **admin)
    for position, (_assertion, objects) in enumerate(expected):
        findings = [each for each in result.find_findings("assertion_failed") if f"[{position}]" in each["path"]]
        assert {name for each in findings for name in each["objects"]} == objects


def test_hint_lasts_through_migrations_in_an_unlisted_schema(
    db: Database, admin: dict[str, Any], tmp_path: Path
) -> None:
    as_owner(db, "CREATE SCHEMA queue CREATE TABLE letters (id serial)")
    manifest = {"roles": [ANN, {"name": "new"}], "assertions": [must("ann", "read", schema="*")]}
    result = db.reconcile(manifest, approve=True, output_dir=str(tmp_path), **admin)
    assert result.changed and "queue.letters" in list_failed(result)
    assert any("queue.letters" in page.read_text() for page in tmp_path.rglob("*.html"))
    manifest = follow_hints(db, manifest, admin)
    as_owner(db, "DROP TABLE queue.letters; CREATE TABLE queue.parcels (id serial)")
    assert is_green(db, manifest, admin)


@pytest.mark.always
@pytest.mark.parametrize(
    "sections",
    [
        {"grants": [select_entry("ann", "t", state="absent")]},
        {"grants": [select_entry("ann", "t", state="absent", columns="note")]},
        {"grants": [select_entry("ben", "t", exclusive=True)]},
        {
            "memberships": [{"role": "editors", "members": "ann"}],
            "grants": [{"role": "editors", "privileges": "SELECT", "future": False, "object": {"type": "table", "schema": "s", "name": "*", "except": "t"}}],
        },
        {"assertions": [{"role": "ann", "may_not": "read", "object": {"schema": "s", "name": "t"}}]},
    ],
    ids=["absent", "hidden column", "exclusive", "except", "may_not"],
)  # fmt: skip
def test_hint_offers_no_withheld_grant(db: Database, admin: dict[str, Any], sections: dict[str, Any]) -> None:
    manifest = {**sections, "assertions": [must("ann", "read", schema="s"), *sections.get("assertions", ())]}
    manifest = follow_hints(db, manifest, admin)
    assert manifest["assertions"][0]["object"]["except"] == ["t"]
    assert can(db, "ann", "TABLE s.u") and not can(db, "ann", "SELECT note FROM s.t")


def test_write_through_a_view_needs_all_columns_and_sequences(db: Database, admin: dict[str, Any]) -> None:
    as_owner(
        db,
        "CREATE TABLE s.log (id serial, note text); CREATE VIEW s.v WITH (security_invoker) AS TABLE s.log",
        "GRANT ALL ON s.v TO ann; GRANT INSERT, UPDATE (id), DELETE ON s.log TO ann",
    )
    manifest = {"assertions": [must("ann", "write", name="v")]}
    messages = describe(db.reconcile(manifest, **admin))
    assert "no UPDATE (note)" in messages and "lacks USAGE on s.log_id_seq" in messages
    follow_hints(db, manifest, admin)
    assert can(db, "ann", "INSERT INTO s.v (note) VALUES ('')", "UPDATE s.v SET note = ''")


@RARELY
def test_hint_covers_an_owner_and_many_objects(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, *(f"CREATE TABLE s.t{number} (id serial)" for number in range(120)), "REVOKE ALL ON s.u FROM owner")
    assertions = [must("ann", "write", **{"except": "t"}), must("owner", "read")]
    follow_hints(db, {"assertions": assertions}, admin)


def test_row_security_warns_for_read_and_fails_write(db: Database, admin: dict[str, Any]) -> None:
    as_owner(
        db,
        "GRANT USAGE ON SCHEMA s TO ben",
        "GRANT ALL ON s.t, s.u TO ann, ben; ALTER TABLE s.u ENABLE ROW LEVEL SECURITY",
    )
    secure(db)
    db.sql("ALTER ROLE ben BYPASSRLS")
    manifest = {"assertions": [must("ann", "read"), must("ben", "read"), must("ben", "write")]}
    (warning,) = db.reconcile(manifest, **admin).find_findings("assertion_row_security")
    assert (warning["roles"], warning["objects"]) == (["ann"], ["s.t", "s.u"])
    assert is_green(db, manifest, admin)
    assert list_failed(db.reconcile({"assertions": [must("ann", "write")]}, **admin)) == {"s.u"}


def test_temporary_membership_does_not_count(db: Database, admin: dict[str, Any]) -> None:
    editors = {"name": "editors", "temporary_access": {"eligible": "ann", "max_duration": "8h"}}
    manifest = {"schemas": [{"name": "s"}], "roles": [ANN, editors], "assertions": [must("ann", "read", name="t")]}
    shared = [select_entry("editors", "t")]
    db.converge({**manifest, "grants": [*shared, select_entry("ann", "t")]}, **admin)
    assert db.temporary_access(manifest, group="editors", member="ann", duration="1h", reason="outage", **admin).changed
    db.fails({**manifest, "grants": shared}, "assertion_failed", "lacks SELECT on s.t", **admin)
    permanent = {**manifest, "grants": shared, "roles": [{**ANN, "member_of": "editors"}, editors]}
    assert not list_failed(db.converge(permanent, **admin))


def declare_expiring(kind: str, until: str) -> dict[str, Any]:
    """Return a manifest in which ann's only way to s.t ends, and an irrelevant grant ends earlier."""
    expiry = {name: {"until": until} if name == kind else {} for name in ("grant", "membership", "role")}
    return {
        "roles": [{**ANN, **expiry["role"]}],
        "memberships": [{"role": "editors", "members": [{"name": "ann", **expiry["membership"]}]}],
        "grants": [select_entry("editors", "t", **expiry["grant"]), select_entry("ann", "u", min(until, "2080-01-01"))],
        "assertions": [must("ann", "read", schema="s", name="t")],
    }


@pytest.mark.parametrize("kind", ["grant", "membership", "role"])
def test_expiry_is_announced_and_never_delayed(db: Database, admin: dict[str, Any], kind: str) -> None:
    manifest = declare_expiring(kind, SOON)
    options = in_cluster(db, manifest) if kind == "membership" else {"manifest": manifest}
    (warning,) = db.reconcile(approve=True, **options, **admin).find_findings("assertion_expires")
    assert "will fail at 2090-01-0" in warning["message"]
    assert is_green(db, manifest, admin)
    pass_expiries(db)
    result = db.reconcile(declare_expiring(kind, PAST), **admin)
    assert result.changed and not result.failed and result.find_findings("assertion_failed"), result
    assert not db.value("SELECT has_table_privilege('ann', 's.t', 'SELECT')")


def test_date_in_the_past_needs_no_record_and_excuses_no_other_loss(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "GRANT SELECT ON s.t, s.u TO ann")
    manifest = {"grants": [select_entry("ann", "t", PAST)], "assertions": [must("ann", "read")]}
    wrong = {**manifest, "grants": [*manifest["grants"], select_entry("ann", "u", state="absent")]}
    assert [each["objects"] for each in db.fails(wrong, "assertion_failed", **admin).problems] == [["s.u"]]
    assert list_failed(db.converge(manifest, approve=True, **admin)) == {"s.t"}


@WITH_AND_WITHOUT_PARTS
def test_explicit_nologin_proceeds_with_a_warning(db: Database, admin: dict[str, Any], on_cluster: bool) -> None:
    as_owner(db, "GRANT SELECT ON s.t, s.u TO ann")
    manifest = {"schemas": [{"name": "s"}], "roles": [{**ANN, "login": False}], "assertions": [must("ann", "read")]}
    result = db.reconcile(**(in_cluster(db, manifest) if on_cluster else {"manifest": manifest}), **admin)
    assert not result.failed and result.find_findings("assertion_failed"), result
    assert not db.attribute("ann", "rolcanlogin") and "ann" not in str(db.acl("s.t"))


@pytest.mark.parametrize(
    ("cluster", "scheduled"),
    [pytest.param(False, True, marks=RARELY), (True, True), (False, False), pytest.param(True, False, marks=RARELY)],
)
def test_directory_removes_users_and_memberships(
    db: Database, admin_login: AdminLogin, cluster: bool, scheduled: bool
) -> None:
    firm = Firm(db, admin_login, cluster=cluster)
    firm.own["assertions"] = [must("olaf", "read", name="orders"), must("petr", "read", name="wages")]
    if scheduled:
        firm.own["assertions"] += [must("ines", "read", name="Orders")]
    firm.teams = {"desk": ["ines", "petr"], "pay": ["uma"]}
    result = firm.sync() if scheduled else firm.approve()
    assert not result.failed, result
    assert {name for each in result.find_findings("assertion_failed") for name in each["roles"]} == {"olaf", "petr"}
    assert not firm.can_log_in("olaf") and not firm.can_read("petr", "wages")


@WITH_AND_WITHOUT_PARTS
def test_refused_plan_still_disables_a_removed_user(db: Database, admin: dict[str, Any], on_cluster: bool) -> None:
    def declare(members: list[str], **grant: Any) -> dict[str, Any]:
        return {
            "memberships": [{"role": "editors", "manage_logins": True, "members": members}],
            "grants": [select_entry("editors", "t", **grant)],
            "assertions": [must("ines", "read", name="t")],
        }

    db.converge(declare(["ines", "olaf", "petr"]), **admin)
    wrong = declare(["ines", "petr"], state="absent")
    options = {**(in_cluster(db, wrong) if on_cluster else {"manifest": wrong}), **admin}
    db.fails(code="assertion_failed", plan={}, **options)
    db.fails(code="assertion_failed", max_member_removals=0, check_too=False, **options)
    assert db.reconcile(**options).failed
    assert can(db, "ines", "TABLE s.t") and not db.attribute("olaf", "rolcanlogin")


def test_missing_name_fails_after_the_commit_unless_the_plan_takes_its_successor(
    db: Database, admin: dict[str, Any]
) -> None:
    as_owner(db, "GRANT SELECT ON s.t TO ann; ALTER TABLE s.t RENAME TO renamed")
    promise = must("ann", "read", schema="s", name="t")
    result = db.reconcile({"roles": [{"name": "new"}], "assertions": [promise]}, **admin)
    assert result.error_code == "partially_applied" and "new" in db.roles(), result
    managing = {"schemas": [{"name": "s"}], "roles": [ANN]}
    db.fails({**managing, "assertions": [promise]}, "access_open", "cannot use s.renamed", **admin)
    db.fails({"assertions": [must("ann", "read", name="Renamed")]}, "object_missing", **admin)
    db.converge({**managing, "assertions": [{**promise, "if_exists": True}]}, **admin)


@UNCONNECTED
@pytest.mark.parametrize(
    ("sections", "words"),
    [
        ({"assertions": [must("ann", "own")]}, "own"),
        ({"assertions": [{"only": "ann", "must": "read"}]}, "role with must"),
        ({"assertions": [{**must("ann", "read"), "allow": {"name": "v"}}]}, "is not allowed with must"),
        ({"assertions": [must("ann", "write", type="sequence")]}, "must: write does not apply to the type sequence"),
        ({"assertions": [must("ann", "write", type="view")]}, "only by its name"),
        ({"assertions": [must("ann", "read", schema="role_reconcile")]}, "system schema"),
        ({"assertions": [must("ann", "read")], "retirements": [{"role": "ann"}]}, "but retired in"),
    ],
)
def test_meaningless_assertion_is_rejected(db: Database, sections: dict[str, Any], words: str) -> None:
    db.rejects(sections, words)


def test_usage_after_set_role_does_not_count(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE ben NOINHERIT; GRANT editors TO ben")
    as_owner(db, "GRANT USAGE ON SCHEMA s TO editors; GRANT SELECT ON s.t TO ben")
    result = db.reconcile({"assertions": [must("ben", "read", name="t")]}, **admin)
    assert "lacks USAGE on schema s" in describe(result) and not can(db, "ben", "TABLE s.t")


def test_removed_user_is_not_taken_for_a_group(db: Database, admin: dict[str, Any]) -> None:
    for members in (["ines", "olaf"], ["ines"]):
        directory = {"memberships": [{"role": "editors", "manage_logins": True, "members": members}]}
        assert not db.reconcile(directory, **admin).failed
    assert "lacks LOGIN" in describe(db.reconcile({"assertions": [must("olaf", "connect")]}, **admin))


def test_warning_names_the_first_expiry_that_breaks_the_assertion(db: Database, admin: dict[str, Any]) -> None:
    manifest = declare_expiring("grant", SOON)
    manifest["grants"].append(select_entry("editors", "u", "2095-01-01"))
    (warning,) = db.reconcile(manifest, check=True, **admin).find_findings("assertion_expires")
    assert "will fail at 2090-01-0" in warning["message"]


def test_forced_row_security_warns_for_the_owner(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "ALTER TABLE s.t FORCE ROW LEVEL SECURITY; ALTER TABLE s.u ENABLE ROW LEVEL SECURITY")
    result = db.reconcile({"assertions": [must("owner", "read")]}, **admin)
    assert [each["objects"] for each in result.find_findings("assertion_row_security")] == [["s.t"]]


def test_retirement_does_not_drop_a_required_table(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE TABLE s.feed (id int); ALTER TABLE s.feed OWNER TO ben; GRANT SELECT ON s.feed TO ann")
    db.sql("GRANT ben TO adm" if admin else "SELECT")
    retirement = {"role": "ben", "drop_owned": True}
    manifest = {"retirements": [retirement], "assertions": [must("ann", "read", schema="s", name="feed")]}
    db.fails(manifest, "assertion_failed", "after the plan", **admin)


def test_hint_offers_a_group_no_table_that_is_closed_to_its_member(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT editors TO ann")
    manifest = {"grants": [select_entry("ann", "t", state="absent")], "assertions": [must("editors", "read")]}
    assert follow_hints(db, manifest, admin)["assertions"][0]["object"]["except"] == ["t"]
    assert can(db, "ann", "TABLE s.u") and not can(db, "ann", "TABLE s.t")
