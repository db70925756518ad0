# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test when a password is sent, removed, skipped or rejected, and which fingerprints are recorded."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common import verifiers as hashing
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AlterRole,
    RoleChange,
    SetPassword,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import (
    PasswordOptions,
    Planning,
    PolicyOptions,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import Records, StoreStatus
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import PasswordFacts
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.state_changes import (
    CreateStore,
    DeleteFingerprint,
    SetFingerprint,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.passwords import (
    check_fingerprint_key,
    check_passwords,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.store import check_store_use
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.decision import Decision
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.roles.passwords import (
    compute_fingerprint,
    find_password_changes,
    get_declared_passwords,
    plan_fingerprints,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.apply.commit import (
    compute_fingerprints,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.goals import ApplyManifest
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.passwords import (
    scram,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

KEY, OTHER_KEY = b"k" * 16, b"o" * 16
KEYED = PasswordOptions(key=KEY)
HUSH = "hush-hush"
APP: dict[str, Any] = {"name": "app", "password": HUSH}


class Case:
    """A server with the role app, which has LOGIN by default, and a manifest that declares it."""

    def __init__(self, entry: Mapping[str, Any] | None = None, *, world: World | None = None, **role: Any) -> None:
        self.world = world or World()
        self.app = self.world.role("app", **{"login": True, **role})
        self.policy = DesiredState.from_policy(read_policy({"roles": [APP if entry is None else entry]}, Secrets()))
        self.facts = PasswordFacts()

    @property
    def state(self) -> Snapshot:
        return replace(self.world.state, passwords=self.facts)

    def print_of(self, secret: str = HUSH, key: bytes = KEY) -> bytes:
        password = replace(get_declared_passwords(self.policy)["app"], text=secret)
        return compute_fingerprint(password, self.app, self.state, key)

    def remembers(self, secret: str = HUSH, key: bytes = KEY) -> Case:
        """Record a fingerprint for this password."""
        self.records(self.print_of(secret, key))
        return self

    def records(self, fingerprint: bytes | None) -> Case:
        self.facts = replace(self.facts, fingerprints={"app": fingerprint})
        return self

    def stores(self, verifier: str | None, encryption: str = "scram-sha-256") -> Case:
        """Store this verifier in pg_authid, and allow the admin login to read it."""
        self.facts = replace(self.facts, verifiers={self.app.oid: verifier}, encryption=encryption)
        return self

    def changes(self, options: PasswordOptions = KEYED) -> list[RoleChange]:
        return find_password_changes(self.policy, self.state, options, [])

    def sent(self, options: PasswordOptions = KEYED) -> bool:
        changes = self.changes(options)
        assert changes in ([], [SetPassword(self.app, "passwords.app")])
        return bool(changes)

    def plan(self, options: PasswordOptions = KEYED, **policy: Any) -> tuple[list[RoleChange], dict[str, str]]:
        """Return the planned password changes, and the skipped ones with their reasons."""
        scope = self.world.scope(self.policy)
        outcome = make_plan(self.policy, self.state, scope, Lookups(), PolicyOptions(**policy), passwords=options)
        assert not outcome.problems
        skipped = {type(item.change).__name__: item.reason for item in outcome.plan.skipped}
        return [change for change in outcome.plan.changes if isinstance(change, SetPassword)], skipped


def options(update: str, **more: Any) -> PasswordOptions:
    return PasswordOptions(update=update, **{"key": KEY, **more})


# on_change


def test_on_change_a_password_that_was_sent_is_not_sent_again() -> None:
    assert not Case().remembers().sent()


@pytest.mark.parametrize(
    "case",
    [
        Case(),
        Case().remembers("other"),
        Case().remembers(key=OTHER_KEY),
        Case({**APP, "password_encryption": "server"}).records(Case().print_of()),
    ],
    ids=["no record", "another password", "another key", "another encryption"],
)
def test_on_change_sends_a_password_without_a_matching_fingerprint(case: Case) -> None:
    assert case.sent()


def test_fingerprint_is_specific_to_the_role_oid_and_the_cluster() -> None:
    case = Case()
    password, state = get_declared_passwords(case.policy)["app"], case.state
    elsewhere = replace(state, server=replace(state.server, system_identifier="8000"))
    prints = {
        compute_fingerprint(password, case.app, state, KEY),
        compute_fingerprint(password, case.app, elsewhere, KEY),
        compute_fingerprint(password, case.app, state, OTHER_KEY),
        compute_fingerprint(password, case.app._replace(oid=case.app.oid + 1), state, KEY),
        compute_fingerprint(password, case.app._replace(name="app2"), state, KEY),
        compute_fingerprint(replace(password, encryption="server"), case.app, state, KEY),
        compute_fingerprint(replace(password, text="other"), case.app, state, KEY),
    }
    assert len(prints) == 7


def test_on_change_ignores_the_stored_verifier() -> None:
    assert not Case().remembers().stores(scram("changed by hand")).sent()
    assert Case().stores(scram(HUSH)).sent()


@pytest.mark.parametrize("update", ["on_change", "on_drift"])
def test_restoring_login_also_sends_the_password(update: str) -> None:
    assert Case(login=False).remembers().sent(options(update))
    assert Case(login=False).remembers().stores(scram(HUSH)).sent(options(update))


def test_an_invalidated_fingerprint_resends_the_password() -> None:
    assert Case().records(None).sent()


# always, on_create


def test_always_sends_the_password_unconditionally() -> None:
    assert Case().remembers().stores(scram(HUSH)).sent(options("always"))
    assert Case().sent(options("always", key=None))


@pytest.mark.parametrize("login", [True, False])
def test_on_create_skips_an_existing_role_even_without_login(login: bool) -> None:
    case = Case(login=login).stores(None)
    assert not case.sent(options("on_create"))
    scope = case.world.scope(case.policy)
    plan = make_plan(case.policy, case.state, scope, Lookups(), PolicyOptions(), passwords=options("on_create")).plan
    assert [type(change) for change in plan.changes] == ([] if login else [AlterRole])


@pytest.mark.parametrize("update", ["on_change", "on_drift", "on_create", "always"])
def test_new_role_always_gets_its_password(update: str) -> None:
    case = Case({"name": "new", "password": HUSH})
    ref = RoleRef(-1, "new")
    for key in (KEY, None):
        found = find_password_changes(case.policy, case.state, options(update, key=key), [ref])
        assert found == [SetPassword(ref, "passwords.new", created=True)]


def test_role_that_is_not_created_gets_no_password() -> None:
    case = Case({"name": "new", "password": HUSH})
    assert case.changes() == []
    case = Case({"name": "new"})
    assert find_password_changes(case.policy, case.state, KEYED, [RoleRef(-1, "new")]) == []


# on_drift

MD5 = "md5" + hashlib.md5(b"hush-hushapp", usedforsecurity=False).hexdigest()
VERIFIER = scram(HUSH)


@pytest.mark.parametrize(
    ("entry", "stored", "server", "sent"),
    [
        ({}, scram(HUSH), "scram-sha-256", False),
        ({}, scram(HUSH, 10), "scram-sha-256", False),
        ({}, scram("other"), "scram-sha-256", True),
        ({}, None, "scram-sha-256", True),
        # An MD5 hash is replaced with SCRAM, regardless of the server's setting
        ({}, MD5, "scram-sha-256", True),
        ({}, MD5, "md5", True),
        # unless the entry defers to the server's setting
        ({"password_encryption": "server"}, MD5, "md5", False),
        ({"password_encryption": "server"}, MD5, "scram-sha-256", True),
        ({"password_encryption": "server"}, scram(HUSH), "scram-sha-256", False),
        ({"password_encryption": "server"}, scram(HUSH), "md5", True),
        # A verifier is compared verbatim
        ({"password": VERIFIER}, VERIFIER, "scram-sha-256", False),
        ({"password": VERIFIER}, scram(HUSH, 10), "scram-sha-256", True),
        ({"password": MD5}, MD5, "scram-sha-256", False),
        ({"password": MD5}, scram(HUSH), "scram-sha-256", True),
        ({"password": MD5}, None, "scram-sha-256", True),
    ],
)
def test_on_drift_compares_the_stored_verifier(
    entry: dict[str, Any], stored: str | None, server: str, sent: bool
) -> None:
    case = Case({**APP, **entry}).stores(stored, server)
    assert case.sent(options("on_drift")) is sent
    # The key and the recorded fingerprint make no difference.
    assert case.sent(options("on_drift", key=None)) is sent
    case.records(case.print_of("other") if sent is False else case.print_of(str(entry.get("password", HUSH))))
    assert case.sent(options("on_drift")) is sent


def test_on_drift_uses_the_fingerprint_if_pg_authid_is_unreadable() -> None:
    assert not Case().remembers().sent(options("on_drift"))
    assert Case().remembers("other").sent(options("on_drift"))


@pytest.mark.parametrize("stored", ["nonsense", scram(HUSH).replace("$4096:", "$99999999999:")])
def test_on_drift_uses_the_fingerprint_if_the_verifier_cannot_be_compared(stored: str) -> None:
    assert not Case().remembers().stores(stored).sent(options("on_drift"))
    assert Case().remembers("other").stores(stored).sent(options("on_drift"))
    assert Case().stores(stored).sent(options("on_drift", key=None))


def test_on_drift_without_md5_the_fingerprint_decides(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hashing, "compute_md5_verifier", lambda _password, _role: None)
    case = Case({**APP, "password_encryption": "server"}).remembers().stores(MD5, "md5")
    assert not case.sent(options("on_drift"))


# Removing a password

BARE = {"name": "app"}


def plan_removal(case: Case, **more: Any) -> list[SetPassword]:
    return [change for change in case.changes(replace(KEYED, **more)) if isinstance(change, SetPassword)]


@pytest.mark.parametrize("login", [True, False])
@pytest.mark.parametrize("entry", [BARE, {**BARE, "login": False}])
@pytest.mark.parametrize("fingerprint", [b"x" * 32, None])
@pytest.mark.parametrize("update", ["on_change", "on_drift", "on_create", "always"])
def test_managed_password_is_removed_even_if_the_role_is_already_nologin(
    login: bool, entry: Any, fingerprint: bytes | None, update: str
) -> None:
    case = Case(entry, login=login).records(fingerprint)
    for key in (KEY, None):
        (change,) = plan_removal(case, key=key, update=update)
        assert change == SetPassword(case.app, "roles[0]", clear=True)


@pytest.mark.parametrize(
    ("login", "stored", "readable", "reported"),
    [
        (True, "x", True, True),
        (False, "x", True, True),
        (True, None, True, False),
        (False, None, True, False),
        # If pg_authid is unreadable, a role that loses LOGIN may have a password.
        (True, None, False, True),
        (False, None, False, False),
    ],
)
def test_unmanaged_password_is_only_reported(login: bool, stored: str | None, readable: bool, reported: bool) -> None:
    case = Case(BARE, login=login)
    if readable:
        case.stores(stored)
    assert plan_removal(case) == [SetPassword(case.app, "roles[0]", clear=True, managed=False)] * reported
    done, skipped = case.plan()
    assert done == []
    assert skipped == ({"SetPassword": "unmanaged_password"} if reported else {})


def test_login_true_preserves_the_stored_password() -> None:
    entry = {**BARE, "login": True}
    assert plan_removal(Case(entry).records(b"x" * 32).stores("x")) == []
    assert plan_removal(Case(entry, login=False).records(b"x" * 32).stores("x")) == []


def test_passwords_of_externally_managed_roles_are_not_removed() -> None:
    for entry, world in (({**BARE, "external": True}, None), ({"name": "postgres"}, None)):
        case = Case(entry, world=world).stores("x")
        case.facts = replace(case.facts, fingerprints={role.name: b"x" for role in case.state.roles.values()})
        assert plan_removal(case) == []


# Filters


@pytest.mark.parametrize("mode", ["authoritative", "adopt"])
def test_authoritative_and_adopt_set_and_clear_passwords(mode: str) -> None:
    case = Case()
    assert case.plan(mode=mode) == ([SetPassword(case.app, "passwords.app")], {})
    case = Case(BARE).records(b"x" * 32)
    assert case.plan(mode=mode) == ([SetPassword(case.app, "roles[0]", clear=True)], {})


def test_additive_sets_passwords_only_for_new_roles() -> None:
    assert Case().plan(mode="additive") == ([], {"SetPassword": "mode"})
    done, skipped = Case({"name": "new", "password": HUSH}).plan(mode="additive")
    assert done == [SetPassword(RoleRef(-1, "new"), "passwords.new", created=True)]
    assert skipped == {}


def test_additive_removes_no_password() -> None:
    assert Case(BARE).records(b"x").plan(mode="additive") == (
        [],
        {"AlterRole": "mode", "SetPassword": "mode"},
    )


def test_password_of_the_executor_is_set_but_never_removed() -> None:
    done, _held = Case(world=World(admin_login="app")).plan()
    assert [type(change) for change in done] == [SetPassword]
    case = Case(BARE, world=World(admin_login="app")).records(b"x" * 32)
    assert case.plan() == ([], {"AlterRole": "self_protection", "SetPassword": "self_protection"})
    # A login that switched roles with session_role still counts as the admin login.
    case = Case(BARE, world=World(login="app")).records(b"x" * 32)
    assert case.plan()[1]["SetPassword"] == "self_protection"


# The key


@pytest.mark.parametrize(
    ("options", "readable", "needed"),
    [
        (PasswordOptions(), False, True),
        (PasswordOptions("on_drift"), False, True),
        (PasswordOptions("on_drift"), True, False),
        (PasswordOptions("on_create"), False, False),
        (PasswordOptions("always"), False, False),
        (PasswordOptions(key=KEY), False, False),
    ],
)
def test_fingerprints_need_a_key(options: PasswordOptions, readable: bool, needed: bool) -> None:
    case = Case()
    found = check_fingerprint_key(case.policy, options, readable=readable)
    assert (found is not None) is needed
    if found is not None:
        assert (found.code, found.role, found.path) == ("fingerprint_key_missing", "app", "passwords.app")
        assert "fingerprint_key: \"{{ lookup('ansible.builtin.env'" in str(found.hint)
    if readable:
        case.stores(scram(HUSH))
    assert (found in check_passwords([], case.policy, case.state, options)) is needed


def test_missing_key_error_counts_the_roles() -> None:
    policy = read_policy({"roles": [{**APP, "name": name} for name in "abc"]}, Secrets())
    found = check_fingerprint_key(policy, PasswordOptions(), readable=False)
    assert found is not None
    assert found.message.endswith('the passwords of role "a" and 2 more have changed')
    alone = check_fingerprint_key(Case().policy, PasswordOptions(), readable=False)
    assert alone is not None
    assert alone.message.endswith('the password of role "app" has changed')


def test_key_is_not_required_without_passwords() -> None:
    assert check_fingerprint_key(Case(BARE).policy, PasswordOptions(), readable=False) is None


# Cleartext


@pytest.mark.parametrize(
    ("entry", "cleartext", "refused"),
    [
        ({"password_encryption": "server"}, False, True),
        ({"password_encryption": "server"}, True, False),
        ({}, False, False),
        ({"password_encryption": "server", "password": VERIFIER}, False, False),
    ],
)
def test_cleartext_is_not_sent_over_an_unencrypted_network(
    entry: dict[str, Any], cleartext: bool, refused: bool
) -> None:
    case = Case({**APP, **entry})
    found = check_passwords(case.changes(), case.policy, case.state, replace(KEYED, cleartext=cleartext))
    assert [item.role for item in found] == ["app"] * refused
    if refused:
        assert "allow_cleartext" in str(found[0].hint)
        assert HUSH not in found[0].text
    # This applies only if the password would be sent.
    assert check_passwords([], case.policy, case.state, replace(KEYED, cleartext=cleartext)) == []


def test_removing_a_password_sends_no_cleartext() -> None:
    case = Case(BARE).records(b"x" * 32)
    assert check_passwords(case.changes(), case.policy, case.state, PasswordOptions(cleartext=False)) == []


# The state store

DENIED = Finding(message="denied", code="insufficient_privilege")
MISSING = StoreStatus("postgres")
USABLE = replace(MISSING, exists=True)
UNREADABLE = [
    replace(USABLE, read_problem=DENIED),
    replace(USABLE, password_record_problem=DENIED, fingerprint_problem=DENIED),
]
READ_ONLY = replace(USABLE, write_problem=DENIED)
NEW = {"name": "new", "password": HUSH}


def decide(
    case: Case, passwords: PasswordOptions = KEYED, status: StoreStatus = USABLE, mode: str = "authoritative"
) -> Decision:
    """Return the plan with its state changes, and the problems of the store."""
    planning = Planning(PolicyOptions(mode), passwords)
    decision = make_plan(case.policy, case.state, case.world.scope(case.policy), Lookups(), planning.policy, passwords)
    planned = plan_fingerprints(decision.plan.changes, Records(fingerprints=case.facts.fingerprints), passwords)
    decision = replace(decision, plan=replace(decision.plan, state_changes=tuple(planned)))
    return check_store_use(
        decision,
        status,
        needed=ApplyManifest(case.policy, 0).needs_store(planning),
        mode=planning.policy.mode,
        keyed=passwords.keyed,
        fails_on_problems=True,
    )


@pytest.mark.parametrize(
    ("case", "options", "status", "created"),
    [
        (Case(), KEYED, MISSING, True),
        (Case(), KEYED, USABLE, False),
        (Case(), options("always"), MISSING, True),
        (Case(), options("always", key=None), MISSING, False),
        (Case(), options("on_create"), MISSING, False),
        (Case(NEW), options("on_create"), MISSING, True),
        (Case(BARE), KEYED, MISSING, False),
    ],
)
def test_the_store_is_created_only_to_record_a_fingerprint(
    case: Case, options: PasswordOptions, status: StoreStatus, created: bool
) -> None:
    decision = decide(case, options, status)
    assert (CreateStore("postgres") in decision.plan.state_changes) is created
    assert not decision.problems


@pytest.mark.parametrize("status", [*UNREADABLE, READ_ONLY, replace(MISSING, write_problem=DENIED)])
def test_an_unusable_store_is_a_problem_only_if_fingerprints_are_needed(status: StoreStatus) -> None:
    assert decide(Case(), KEYED, status).problems == (DENIED,)
    assert decide(Case(NEW), options("on_create"), status).problems == (DENIED,)
    assert not decide(Case(BARE), KEYED, status).problems
    assert not decide(Case(), options("always", key=None), status).problems


def test_the_store_need_not_be_writable_if_no_password_is_sent() -> None:
    assert not decide(Case(), options("on_create"), READ_ONLY).problems
    assert not decide(Case().remembers(), KEYED, READ_ONLY).problems


@pytest.mark.parametrize("status", UNREADABLE)
def test_fingerprints_must_be_readable_even_if_no_password_is_sent(status: StoreStatus) -> None:
    assert decide(Case().remembers(), KEYED, status).problems == (DENIED,)
    assert decide(Case(), options("on_create"), status).problems == (DENIED,)


@pytest.mark.parametrize(
    ("case", "options"),
    [
        (Case(BARE).records(b"x" * 32), KEYED),
        (Case(BARE).records(b"x" * 32), PasswordOptions()),
        (Case().remembers(), options("always", key=None)),
    ],
    ids=["removed", "removed without a key", "sent without a key"],
)
def test_an_obsolete_fingerprint_must_be_deleted(case: Case, options: PasswordOptions) -> None:
    assert decide(case, options).plan.state_changes == (DeleteFingerprint("app", case.app.oid),)
    assert decide(case, options, READ_ONLY).problems == (DENIED,)


def test_nothing_is_recorded_unless_a_password_is_sent_with_a_key() -> None:
    assert not decide(Case().remembers()).plan.state_changes
    assert not decide(Case(BARE)).plan.state_changes
    assert not decide(Case(), options("always", key=None)).plan.state_changes
    assert not decide(Case(), mode="additive").plan.state_changes


@pytest.mark.parametrize("update", ["on_change", "on_drift", "always"])
def test_a_record_is_written_whenever_a_password_is_sent_and_a_key_is_known(update: str) -> None:
    case = Case().remembers("other")
    plan = decide(case, options(update)).plan
    assert plan.state_changes == (SetFingerprint("app"),)
    assert compute_fingerprints(plan, case.policy, case.state, {"app": case.app.oid}, KEY) == {"app": case.print_of()}


def test_fingerprint_of_a_new_role_is_recorded_under_its_assigned_oid() -> None:
    case = Case(NEW)
    plan = decide(case, options("on_create")).plan
    expected = compute_fingerprint(get_declared_passwords(case.policy)["new"], RoleRef(777, "new"), case.state, KEY)
    assert compute_fingerprints(plan, case.policy, case.state, {"new": 777}, KEY) == {"new": expected}


def test_orphaned_fingerprints_are_deleted_only_along_with_another_write() -> None:
    records = Records(orphaned_fingerprints={900: "gone"})
    assert plan_fingerprints([], records, KEYED) == []
    assert plan_fingerprints(Case().changes(), records, KEYED) == [
        SetFingerprint("app"),
        DeleteFingerprint("gone", 900),
    ]


# Verification


def test_no_representation_shows_the_key() -> None:
    assert KEY.decode() not in repr(KEYED)
