# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An expiry run takes back all that an entry gave, and nothing else, so that no apply has to follow it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.closing import as_owner, can
from tests.support.harness import Database, Result
from tests.support.state_store import (
    EXPIRED_ONLY,
    LATER,
    PAST,
    SOON,
    AdminLogin,
    create_shop,
    has,
    pass_expiries,
    select_entry,
)

MANAGED = {"schemas": [{"name": "s"}]}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    db.sql("REVOKE ALL ON SCHEMA s FROM ann, ben, editors; REVOKE ALL ON s.t FROM editors")
    db.sql("CREATE ROLE reviewer LOGIN IN ROLE pg_read_all_data")
    return options


def expire(db: Database, admin: dict[str, Any]) -> None:
    pass_expiries(db)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed


def on_schema(role: str, privilege: str, **more: Any) -> dict[str, Any]:
    return {"role": role, "privileges": privilege, "object": {"type": "schema", "name": "s"}, **more}


def has_usage(db: Database) -> bool:
    return bool(db.value("SELECT has_schema_privilege('ann', 's', 'USAGE')"))


def on_future_tables(role: str, **place: str) -> dict[str, Any]:
    return {"owner": "owner", **place, "grant": [{"role": role, "privileges": "SELECT", "on_type": "table"}]}


def review(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> Result:
    name = admin.get("login_user", "postgres")
    plan = db.reconcile(manifest, check=True, login_user="reviewer", plan_for=name, state_owner=name)
    assert not plan.failed, plan.msg
    return plan


def assert_no_drift(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> None:
    plan = review(db, manifest, admin)
    assert not describe_failed_check(plan, drift=True), plan.summary


def count_dependencies(db: Database, role: str) -> int:
    """Return the number of ACLs, including those of default privileges, that name a role."""
    return int(db.value("SELECT count(*) FROM pg_shdepend WHERE refobjid = %s::regrole AND deptype = 'a'", role))


ENTRIES: dict[str, dict[str, Any]] = {
    "table": select_entry("", "t"),
    "wildcard": select_entry("", "*", privileges=["SELECT", "INSERT"]),
    "serial": select_entry("", "log", privileges="INSERT"),
    "column": select_entry("", "t", columns="id"),
    "partitions": select_entry("", "parted"),
    "function": {"privileges": "EXECUTE", "object": {"type": "function", "schema": "s", "name": "one"}},
    "create": on_schema("", "ALL"),
}


def declare_expiring(who: str, what: str, until: str | None) -> dict[str, Any]:
    """Return a manifest in which ann's access expires with her `grant`, her `login` or her `group`. Ben's lasts."""
    expiry = {"until": until} if until else {}
    ann = {"name": "ann", "login": True, **(expiry if who == "login" else {})}
    roles = [ann, {"name": "ben", "login": True}]
    grantee = "ann"
    if who == "group":
        grantee = ann["member_of"] = "editors"
        roles.append({"name": "editors", **expiry})
    manifest = {"roles": roles, "grants": [select_entry("ben", "*")]}
    if what == "default":
        return {**manifest, "default_privileges": [on_future_tables(grantee, schema="s")]}
    if what == "global default":
        return {**manifest, "default_privileges": [on_future_tables(grantee)]}
    manifest["grants"].append({**ENTRIES[what], "role": grantee, **(expiry if who == "grant" else {})})
    return manifest


FORMS = [
    *((who, what) for who in ("grant", "login", "group") for what in ENTRIES),
    *((who, what) for who in ("login", "group") for what in ("default", "global default")),
]


def check_expiry(db: Database, admin: dict[str, Any], who: str, what: str, scope: dict[str, Any], added: str) -> None:
    as_owner(
        db,
        "CREATE TABLE s.log (id serial); CREATE FUNCTION s.one() RETURNS int RETURN 1",
        "CREATE TABLE s.parted (id int) PARTITION BY LIST (id); CREATE TABLE s.part PARTITION OF s.parted DEFAULT",
    )
    if added == "later":
        db.converge({**scope, **declare_expiring(who, what, None)}, approve=True, **admin)
    manifest = {**scope, **declare_expiring(who, what, SOON)}
    db.converge(manifest, approve=True, **admin)
    if who == "login" or what != "wildcard":
        as_owner(db, "CREATE TABLE s.new (id serial)")
        assert_no_drift(db, manifest, admin)

    expire(db, admin)
    assert count_dependencies(db, "editors" if who == "group" else "ann") == 0
    assert not has_usage(db) and can(db, "ben", "TABLE s.t")
    assert_no_drift(db, {**scope, **declare_expiring(who, what, PAST)}, admin)


@pytest.mark.parametrize(("who", "what"), FORMS)
def test_expiry_leaves_no_privilege_and_no_drift(db: Database, admin: dict[str, Any], who: str, what: str) -> None:
    check_expiry(db, admin, who, what, MANAGED, "at once")


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize(("scope", "added"), [({}, "at once"), ({}, "later"), (MANAGED, "later")])
@pytest.mark.parametrize(("who", "what"), FORMS)
def test_so_does_one_in_any_schema_and_on_existing_access(
    db: Database, admin: dict[str, Any], who: str, what: str, scope: dict[str, Any], added: str
) -> None:
    if (what, scope, added) == ("default", {}, "later"):
        added = "at once"  # Nothing shows that the USAGE in an unlisted schema came from the default privilege.
    check_expiry(db, admin, who, what, scope, added)


@pytest.mark.parametrize("mode", ["authoritative", "additive"])
def test_plan_for_a_cluster_sets_and_moves_the_expiry_of_a_login(
    db: Database, admin: dict[str, Any], mode: str
) -> None:
    options = {"databases": {db.name: {"grants": [select_entry("ann", "*")]}}, "login_db": None, **admin}
    for expiry in ({}, {"until": SOON}, {"until": LATER}):
        manifest = {"roles": [{"name": "ann", "login": True, **expiry}]}
        result = db.reconcile(manifest, reconciliation_mode=mode, approve=True, **options)
        assert not result.failed, result.msg
        assert not db.reconcile(manifest, reconciliation_mode=mode, check=True, **options).changed


@pytest.mark.parametrize(
    ("grantee", "setup"),
    [
        ("editors", "GRANT SELECT ON s.u TO ann"),
        ("editors", "ALTER TABLE s.u OWNER TO ann"),
        ("ann", "GRANT SELECT ON s.u TO editors"),
    ],
    ids=["privilege of a member", "table of a member", "privilege of a group"],
)
def test_usage_stays_for_access_through_a_membership(
    db: Database, admin: dict[str, Any], grantee: str, setup: str
) -> None:
    db.converge({"grants": [select_entry(grantee, "t", SOON)]}, **admin)
    db.sql("GRANT editors TO ann", setup)
    expire(db, admin)
    assert (can(db, "ann", "TABLE s.t"), can(db, "ann", "TABLE s.u")) == (False, True)


@pytest.mark.parametrize(
    "later",
    [
        "CREATE TABLE s.other (); GRANT SELECT ON s.other TO ann",
        "GRANT USAGE ON SCHEMA s TO ann WITH GRANT OPTION; SET ROLE ann; GRANT USAGE ON SCHEMA s TO ben; RESET ROLE",
    ],
    ids=["table of a superuser", "grant option"],
)
def test_expiry_does_not_fail_for_what_someone_else_has_granted(
    db: Database, admin: dict[str, Any], later: str
) -> None:
    manifest = {"roles": [{"name": "ann", "login": True, "until": SOON}], "grants": [select_entry("ann", "*")]}
    db.converge(manifest, approve=True, **admin)
    db.sql(later)
    expire(db, admin)
    assert not has(db, "privilege")


def test_membership_expires_even_if_the_admin_login_cannot_grant_usage(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE SCHEMA other; GRANT ALL ON SCHEMA other TO editors")
    grant = {"role": "editors", "privileges": "ALL", "object": {"type": "schema", "name": "other"}}
    db.converge(
        {"memberships": [{"role": "editors", "members": {"name": "ann", "until": SOON}}], "grants": [grant]}, **admin
    )
    expire(db, admin)
    assert "ann" not in db.members("editors")


def test_two_manifests_agree_on_the_expiry_of_a_usage(db: Database, admin: dict[str, Any]) -> None:
    manifests = [{"grants": [select_entry("ann", table, until)]} for table, until in (("t", SOON), ("u", LATER))]
    for manifest in manifests:
        db.converge(manifest, **admin)
    for manifest in manifests:
        assert_no_drift(db, manifest, admin)


@pytest.mark.each_version
def test_usage_in_an_unlisted_schema_ends_unless_the_role_had_it_before(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE FUNCTION s.one() RETURNS int RETURN 1; GRANT USAGE ON SCHEMA s TO ben")
    db.converge({"grants": [select_entry("ann", "t", SOON), select_entry("ben", "t", SOON)]}, **admin)
    expire(db, admin)
    assert [can(db, login, "SELECT s.one()") for login in ("ann", "ben")] == [False, True]


def test_usage_lasts_as_long_as_the_last_entry_that_needs_it(db: Database, admin: dict[str, Any]) -> None:
    def declare(first: str) -> dict[str, Any]:
        return {**MANAGED, "grants": [on_schema("ann", "USAGE", until=first), select_entry("ann", "u", LATER)]}

    db.converge(declare(SOON), **admin)
    assert_no_drift(db, declare(PAST), admin)
    expire(db, admin)
    assert not has_usage(db)


def test_sequence_stays_usable_for_an_insert_that_goes_on(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE TABLE s.log (id serial); CREATE TABLE s.other (id int DEFAULT nextval('s.log_id_seq'))")
    db.converge({"grants": [select_entry("ann", "log", SOON, privileges="INSERT")]}, **admin)
    as_owner(db, "GRANT INSERT ON s.other TO ann")
    expire(db, admin)
    assert [can(db, "ann", f"INSERT INTO s.{table} DEFAULT VALUES") for table in ("log", "other")] == [False, True]


@pytest.mark.parametrize("entry", [select_entry("PUBLIC", "t"), on_schema("PUBLIC", "USAGE")], ids=["table", "schema"])
def test_lasting_access_does_not_rely_on_an_expiring_usage_of_public(
    db: Database, admin: dict[str, Any], entry: dict[str, Any]
) -> None:
    def declare(until: str) -> dict[str, Any]:
        return {**MANAGED, "grants": [{**entry, "until": until}, select_entry("ben", "u")]}

    db.converge(declare(SOON), approve=True, **admin)
    expire(db, admin)
    assert can(db, "ben", "TABLE s.u") and not has_usage(db)
    assert_no_drift(db, declare(PAST), admin)


def test_default_privileges_do_not_end_without_their_role(db: Database, admin: dict[str, Any]) -> None:
    ann = {"name": "ann", "login": True}
    db.converge({"roles": [{**ann, "until": SOON}], "grants": [select_entry("ann", "*")]}, approve=True, **admin)
    # As if the role had been extended through the manifest of another database.
    db.state.execute("UPDATE role_reconcile.entry_expiry SET until = %s WHERE privilege LIKE 'DEFAULT %%'", [PAST])
    as_owner(db, "CREATE TABLE s.new ()")
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).failed
    assert can(db, "ann", "TABLE s.new")


def declare_reader(until: str | None, *grants: dict[str, Any]) -> dict[str, Any]:
    return {"roles": [{"name": "ann", "login": True, **({"until": until} if until else {})}], "grants": list(grants)}


@pytest.mark.parametrize("how", ["earlier date", "excepted table", "default_privileges"])
def test_guards_and_limits_see_the_objects_that_end_with_a_default_privilege(
    db: Database, admin: dict[str, Any], how: str
) -> None:
    wildcard = select_entry("ann", "*")
    role, manifest = "ann", declare_reader(SOON, wildcard)
    if how == "earlier date":
        db.converge(declare_reader(LATER, wildcard), approve=True, **admin)
    elif how == "excepted table":
        wildcard["object"]["except"] = "old"
        wildcard["future"] = True
    else:
        role = "editors"
        manifest = {
            "roles": [{"name": role, "until": SOON}],
            "default_privileges": [on_future_tables(role, schema="s")],
        }
    as_owner(db, f"CREATE TABLE s.old (); GRANT SELECT ON s.old TO {role}")
    db.sql(f"CREATE VIEW public.v AS TABLE s.old; ALTER VIEW public.v OWNER TO {role}; GRANT SELECT ON public.v TO ben")

    limit = f"revokes {3 if how == 'earlier date' else 1} privilege"
    db.fails(manifest, "unsafe_plan", "public.v", limit, max_revokes=0, check_too=False, **admin)
    db.converge(manifest, approve=True, **admin)
    expire(db, admin)
    assert not can(db, "ben", "TABLE public.v")


def test_entry_keeps_its_own_expiry_beside_a_default_privilege(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_reader(SOON, select_entry("ann", "*")), approve=True, **admin)
    as_owner(db, "CREATE TABLE s.new ()")
    own = select_entry("ann", "new", LATER)
    db.converge(declare_reader(SOON, own), approve=True, **admin)
    db.reconcile(declare_reader(None, own), reconciliation_mode="additive", **admin)
    pass_expiries(db)
    db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert not db.value("SELECT has_table_privilege('ann', 's.new', 'SELECT')")


def test_extension_table_expires_although_no_default_privilege_covers_it(db: Database, admin: dict[str, Any]) -> None:
    wildcard = select_entry("ann", "*")
    db.converge(declare_reader(SOON, wildcard), approve=True, **admin)
    as_owner(db, "CREATE TABLE s.new ()")
    db.sql("ALTER EXTENSION plpgsql ADD TABLE s.new")
    db.converge(declare_reader(SOON, wildcard, select_entry("ann", "new")), approve=True, **admin)
    expire(db, admin)
    assert count_dependencies(db, "ann") == 0


def declare_builder(how: str, until: str) -> dict[str, Any]:
    """Return a manifest in which ann can create tables for a while, and ben can always insert into them."""
    ann: dict[str, Any] = {"name": "ann", "login": True}
    editors: dict[str, Any] = {"name": "editors"}
    own = on_schema("editors", "ALL")
    if how.startswith("own"):
        own["role"] = "ann"
    else:
        ann["member_of"] = [{"name": "editors"}]
    expiring = {"login": ann, "grant": own, "group": editors, "membership": ann.get("member_of", [{}])[0]}
    expiring[how.removeprefix("own ")]["until"] = until
    return {**MANAGED, "roles": [ann, editors], "grants": [own, select_entry("ben", "*", privileges="INSERT")]}


@pytest.mark.slow
@pytest.mark.parametrize("creates", [True, False], ids=["owner", "no owner"])
@pytest.mark.parametrize("how", ["own login", "own grant", "login", "grant", "group", "membership"])
def test_only_an_owner_keeps_the_usage_for_its_foreign_keys(
    db: Database, admin: dict[str, Any], how: str, creates: bool
) -> None:
    """PostgreSQL checks a foreign key as the owner of the referenced table, who needs USAGE on its schema."""
    if admin:
        db.sql("GRANT ann, editors TO adm" + (" WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""))
    db.converge(declare_builder(how, SOON), approve=True, **admin)
    if creates:
        with db.connect("ann") as ann:
            ann.execute("CREATE TABLE s.kinds (id int PRIMARY KEY); INSERT INTO s.kinds VALUES (1)")
            ann.execute("CREATE TABLE s.items (kind int REFERENCES s.kinds)")
        assert_no_drift(db, declare_builder(how, SOON), admin)
    pass_expiries(db)
    warnings = db.converge({}, **EXPIRED_ONLY, **admin).find_findings("owner_keeps_usage")
    assert [each["objects"] for each in warnings] == [["s.items", "s.kinds"]] * creates
    assert has_usage(db) == creates
    assert not db.value("SELECT has_schema_privilege('ann', 's', 'CREATE')")
    assert not creates or can(db, "ben", "INSERT INTO s.items VALUES (1)")
    assert_no_drift(db, declare_builder(how, PAST), admin)


@pytest.mark.parametrize("created", ["before until", "after until"])
def test_run_warns_that_an_owner_keeps_the_privileges_of_public(
    db: Database, admin: dict[str, Any], created: str
) -> None:
    as_owner(db, "CREATE FUNCTION s.one() RETURNS int RETURN 1")
    entry = select_entry("ann", "t")
    db.converge({"grants": [entry if created == "before until" else {**entry, "until": SOON}]}, **admin)
    db.sql("CREATE DOMAIN s.mine AS int; ALTER DOMAIN s.mine OWNER TO ann")
    db.converge({"grants": [{**entry, "until": SOON}]}, approve=True, **admin)
    pass_expiries(db)
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert can(db, "ann", "SELECT s.one()")
    (warning,) = result.find_findings("owner_keeps_usage")
    assert (warning["roles"], warning["objects"]) == (["ann"], ["s.mine"])

    db.sql("ALTER DOMAIN s.mine OWNER TO owner")
    db.converge({"grants": [on_schema("ann", "USAGE", state="absent")]}, **admin)
    assert not can(db, "ann", "SELECT s.one()")


def test_so_does_one_with_a_past_date_that_was_never_recorded(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT USAGE ON SCHEMA s TO ann; ALTER TABLE s.u OWNER TO ann")
    result = db.reconcile({"grants": [on_schema("ann", "USAGE", until=PAST)]}, **admin)
    assert has_usage(db) and [each["objects"] for each in result.find_findings("owner_keeps_usage")] == [["s.u"]]


def test_plan_names_the_code_of_an_expiring_owner_that_others_use(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE VIEW s.shared AS TABLE s.t; CREATE VIEW s.private AS TABLE s.t; GRANT SELECT ON s.shared TO ben")
    db.sql("CREATE FUNCTION s.f() RETURNS int SECURITY DEFINER RETURN 1; CREATE FUNCTION s.g() RETURNS int RETURN 1")
    db.sql(
        *(f"ALTER {name} OWNER TO ann" for name in ("VIEW s.shared", "VIEW s.private", "ROUTINE s.f", "ROUTINE s.g"))
    )
    manifest = {"grants": [select_entry("ann", "t", SOON)]}
    (warning,) = review(db, manifest, admin).find_findings("expiring_owner")
    assert (warning["roles"], warning["objects"]) == (["ann"], ["s.f()", "s.shared"])

    db.converge(manifest, **admin)
    pass_expiries(db)
    (warning,) = db.reconcile({}, **EXPIRED_ONLY, **admin).find_findings("expiring_owner")
    assert warning["objects"] == ["s.f()", "s.shared"]


def test_usage_that_a_group_also_gives_causes_no_warning(db: Database, admin: dict[str, Any]) -> None:
    grants = [select_entry("ann", "t", SOON), select_entry("editors", "u")]
    db.converge({"memberships": [{"role": "editors", "members": "ann"}], "grants": grants}, **admin)
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).find_findings("access_remains")


@pytest.mark.parametrize("how", ["own login", "membership"])
def test_export_before_an_expiry_plans_nothing(db: Database, how: str, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("REVOKE ALL ON SCHEMA s FROM ann, ben, editors")
    manifest = declare_builder(how, SOON)
    manifest["grants"].append(select_entry("ann", "*") if how == "own login" else select_entry("ann", "t", LATER))
    db.converge(manifest, approve=True)
    db.export(tmp_path)


def test_personal_login_does_not_cancel_its_own_expiry(db: Database) -> None:
    db.sql("CREATE ROLE adm CREATEROLE IN ROLE pg_signal_backend, pg_read_all_stats")
    db.sql(
        "GRANT CREATE ON DATABASE postgres TO adm; CREATE ROLE ann LOGIN IN ROLE adm; CREATE ROLE ci LOGIN IN ROLE adm"
    )
    manifest = {"roles": [{"name": "editors", "until": SOON}], "memberships": [{"role": "editors", "members": "ann"}]}
    assert db.reconcile(manifest, login_user="ci", session_role="adm").changed
    again = db.reconcile(manifest, login_user="ann", session_role="adm")
    assert not again.changed and not again.failed
    pass_expiries(db)
    assert db.reconcile({}, **EXPIRED_ONLY, login_user="ci", session_role="adm").changed
    assert "ann" not in db.members("editors")


@pytest.mark.parametrize(
    "more",
    [{**MANAGED, "roles": [{"name": "ann", "login": True, "privilege_reconciliation": "additive"}]}, {}],
    ids=["legacy login", "unlisted schema"],
)
def test_later_undeclared_grant_in_the_schema_keeps_working(
    db: Database, admin: dict[str, Any], more: dict[str, Any]
) -> None:
    manifest = {**more, "grants": [select_entry("ann", "t", SOON)]}
    db.converge(manifest, **admin)
    db.sql("GRANT USAGE ON SCHEMA s TO ann; GRANT SELECT ON s.u TO ann")
    db.changes_nothing(manifest, **admin)
    expire(db, admin)
    assert not has(db, "privilege") and db.connect("ann").execute("TABLE s.u").fetchall() == []

    # An apply leaves the USAGE too, unless an entry revokes it.
    expired = [select_entry("ann", "t", PAST)]
    db.changes_nothing({**more, "grants": expired}, **admin)
    db.converge({**more, "grants": [*expired, on_schema("ann", "USAGE", state="absent")]}, **admin)
    assert not has_usage(db)


def test_guard_for_an_expired_role_and_an_expired_grant_has_the_advice_for_both(
    db: Database, admin: dict[str, Any]
) -> None:
    """Check mode prints only one hint for all roles of a guard."""
    db.sql("CREATE FUNCTION public.f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION public.f OWNER TO ann")

    def declare(until: str) -> dict[str, Any]:
        roles = [{"name": "ann", "login": True, "until": until}, {"name": "ben", "login": True}]
        return {**MANAGED, "roles": roles, "grants": [select_entry("ann", "t"), select_entry("ben", "u", until)]}

    db.converge(declare(SOON), approve=True, **admin)
    db.connect("ben")
    planned = db.reconcile(declare(PAST), check=True, **admin)
    (warning,) = [text for text in planned.warnings if "ann, ben" in text]
    assert "another owner" in warning and "declare" in warning


def test_guard_advises_another_owner_for_the_view_of_an_expired_role(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE VIEW s.v AS TABLE s.t; ALTER VIEW s.v OWNER TO editors; GRANT SELECT ON s.v TO ben")
    manifest = {**MANAGED, "grants": [select_entry("editors", "t"), select_entry("ben", "v")]}
    db.converge({**manifest, "roles": [{"name": "editors"}]}, **admin)
    ben = db.connect("ben")
    manifest["roles"] = [{"name": "editors", "until": PAST}]
    stopped = db.fails(manifest, "unsafe_plan", "s.v", check_too=False, **admin)
    assert all("another owner" in problem["hint"] for problem in stopped.problems), stopped

    db.sql("ALTER VIEW s.v OWNER TO owner")
    db.converge(manifest, **admin)
    assert ben.execute("TABLE s.v").fetchall() == []


def test_summary_does_not_advise_deleting_a_role_that_other_entries_grant_access(
    db: Database, admin: dict[str, Any]
) -> None:
    roles = [
        {"name": "editors", "until": PAST},
        {"name": "ann", "login": True, "member_of": "editors"},
        {"name": "ben", "login": True, "member_of": "readers", "until": PAST},
        {"name": "readers"},
    ]
    manifest = {"roles": roles, "grants": [select_entry("editors", "t"), select_entry("ann", "u", PAST)]}
    (advice,) = [line for line in db.converge(manifest, approve=True, **admin).summary if "can be removed" in line]
    assert advice.endswith(": roles[2], grants[1]")


def test_nor_one_that_the_manifest_of_a_database_grants_access(db: Database, admin: dict[str, Any]) -> None:
    roles = [{"name": name, "login": True, "until": PAST} for name in ("ann", "ben")]
    databases = {db.name: {"grants": [select_entry("ann", "t")]}}
    plan = db.reconcile({"roles": roles}, databases=databases, login_db=None, check=True, **admin)
    (advice,) = [line for line in plan.summary if "can be removed" in line]
    assert advice.endswith("roles[1]") and "roles[0]" not in advice


@pytest.mark.parametrize("pending", ["if_exists", "schema pattern"])
def test_entry_without_an_object_is_no_lasting_usage(db: Database, admin: dict[str, Any], pending: str) -> None:
    if admin:
        db.sql("GRANT ann, editors TO adm" + (" WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""))
    db.sql("CREATE SCHEMA s2 AUTHORIZATION owner; CREATE TABLE s2.forecast (); ALTER TABLE s2.forecast OWNER TO owner")
    entry = select_entry("ann", "forecast", if_exists=True)
    if pending == "schema pattern":
        entry = {"role": "ann", "privileges": "SELECT", "object": {"type": "table", "schema": "s*", "name": "forecast"}}
    manifest = declare_builder("membership", SOON)
    manifest.update(schemas=[{"name": ["s", "s2"]}], grants=[*manifest["grants"], entry])
    db.converge(manifest, approve=True, **admin)
    with db.connect("ann") as ann:
        ann.execute("CREATE TABLE s.kinds (id int PRIMARY KEY)")
    expire(db, admin)
    assert has_usage(db)


@pytest.mark.parametrize("table", ["parcel", "t"])
def test_only_a_view_of_its_table_keeps_the_usage_on_a_sequence(
    db: Database, admin: dict[str, Any], table: str
) -> None:
    as_owner(db, "CREATE TABLE s.parcel (id serial)")
    as_owner(db, f"CREATE VIEW s.inner_view AS SELECT id, pg_relation_size('s.parcel') FROM s.{table}")
    as_owner(db, "CREATE VIEW s.v AS TABLE s.inner_view")
    grants = [select_entry("ann", "parcel", SOON, privileges="INSERT"), select_entry("ann", "v", privileges="INSERT")]
    db.converge({**MANAGED, "grants": grants}, approve=True, **admin)
    expire(db, admin)
    assert db.value("SELECT has_sequence_privilege('ann', 's.parcel_id_seq', 'USAGE')") == (table == "parcel")
