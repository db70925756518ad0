# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""State what the plan reports for every kind of change, and whether the change needs approval.

The table holds data, not sentences. The printed lines only have to mention that data, so they can be reworded freely.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model import changes, state_changes

from tests.support.harness import Database, Result
from tests.support.label_provider import load_label_provider
from tests.support.passwords import KEY
from tests.support.state_store import (
    EXPIRED_ONLY,
    LATER,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    declare,
    pass_expiries,
    select_entry,
    temporary_access,
)

SETUP = """
    CREATE ROLE ann LOGIN; CREATE ROLE editors; CREATE ROLE maker; CREATE ROLE successor;
    CREATE SCHEMA s AUTHORIZATION maker; GRANT USAGE ON SCHEMA s TO PUBLIC;
    CREATE TABLE s.t (id int); ALTER TABLE s.t OWNER TO maker
"""


class Item:
    """An expected item of ``access_changes``.

    Args:
        action: The item's ``action``.
        roles: Its ``roles``, separated by spaces.
        says: Values that only its text contains, in their order there.
        approval: Whether it needs approval.
        data: Its other keys, except for empty ones and counts.
    """

    def __init__(
        self, action: str, roles: str, *, says: Sequence[str] = (), approval: bool = True, **data: Any
    ) -> None:
        self.data = {"action": action, **data}
        if roles:
            self.data["roles"] = roles.split()
        self.says = says
        self.approval = approval


@dataclass
class Case:
    """A task that makes one kind of change, and its plan.

    Attributes:
        kind: The class of the change.
        task: The manifest and the options.
        items: All of ``access_changes``, in any order.
        guard: The roles in the message of a guard that stops the plan unless it is approved.
        counts: The values in ``counts`` that are not zero, as ``section.key``.
        tables: The ``table`` of each item of ``state_changes``.
        earlier: A task that runs after ``SETUP``.
        setup: SQL that runs after that task.
        expired: Whether the expiries that the earlier task recorded have passed.
        connected: Whether ann has a session with an open transaction.
    """

    kind: type
    task: dict[str, Any]
    items: list[Item]
    guard: list[str] = field(default_factory=list)
    counts: dict[str, int] = field(default_factory=dict)
    tables: list[str] = field(default_factory=list)
    earlier: dict[str, Any] | None = None
    setup: str = ""
    expired: bool = False
    connected: bool = False


def ann(**keys: Any) -> dict[str, Any]:
    return {"roles": [{"name": "ann", "login": True, **keys}]}


def editors(*members: Any, **keys: Any) -> dict[str, Any]:
    return {"memberships": [{"role": "editors", "members": list(members), **keys}]}


def defaults(**keys: Any) -> dict[str, Any]:
    grant = {"role": "ann", "privileges": "SELECT", "on_type": "table", **keys}
    return {"default_privileges": [{"owner": "maker", "schema": "s", "grant": [grant]}]}


def eligible(max_duration: str) -> dict[str, Any]:
    return {"roles": [{"name": "editors", "temporary_access": {"eligible": "ann", "max_duration": max_duration}}]}


def password(secret: str) -> dict[str, Any]:
    return {**ann(password=secret), "fingerprint_key": KEY, "update_password": "on_change"}


def retire(role: str, **keys: Any) -> dict[str, Any]:
    return {"retirements": [{"role": role, **keys}]}


def grant(role: str, **keys: Any) -> dict[str, Any]:
    return {"grants": [select_entry(role, "t", **keys)]}


def list_owner_items(action: str, role: str, **data: Any) -> list[Item]:
    """Return the items about the owner of table s.t."""
    return [Item(action, role, privileges=names, **TABLE, **data) for names in (["OWNER"], ALL_PRIVILEGES)]


#: Without MAINTAIN, which only PostgreSQL 17 and later have.
ALL_PRIVILEGES = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]
TABLE: dict[str, Any] = {"type": "table", "schemas": ["s"], "objects": ["s.t"]}
SELECT: dict[str, Any] = {"privileges": ["SELECT"], **TABLE}
FUTURE: dict[str, Any] = {"privileges": ["SELECT"], "type": "table", "schemas": ["s"], "future_objects_of": ["maker"]}
SCHEMA: dict[str, Any] = {"type": "schema", "objects": ["s"]}
NEW_SCHEMA: dict[str, Any] = {"type": "schema", "objects": ["fresh"]}
EDITORS: dict[str, Any] = {"type": "role", "objects": ["editors"]}
MEMBER: dict[str, Any] = {"privileges": ["MEMBER"], **EDITORS}

NEW_PASSWORD = [Item("alter", "ann", approval=False), Item("record", "ann", approval=False)]
#: A task that creates the state store.
WITH_STORE = password("first secret")

CASES = {
    "create a login": Case(
        changes.CreateRole,
        {"roles": [{"name": "app", "login": True}]},
        [Item("create", "app", says=["login"])],
        counts={"roles.created": 1},
    ),
    "create a group with a limit": Case(
        changes.CreateRole,
        {"roles": [{"name": "app", "connection_limit": 7}]},
        [Item("create", "app"), Item("alter", "app", says=["CONNECTION LIMIT", "7"])],
        counts={"roles.created": 1},
    ),
    "grant an attribute": Case(
        changes.AlterRole,
        {"roles": [{"name": "editors", "createdb": True}]},
        [Item("gain", "editors", privileges=["CREATEDB"])],
        counts={"roles.altered": 1},
    ),
    "revoke an attribute": Case(
        changes.AlterRole,
        ann(createdb=False),
        [Item("lose", "ann", lost=True, privileges=["CREATEDB"])],
        counts={"roles.altered": 1},
        setup="ALTER ROLE ann CREATEDB",
    ),
    "change a limit": Case(
        changes.AlterRole,
        ann(connection_limit=7),
        [Item("alter", "ann", says=["CONNECTION LIMIT", "3", "7"])],
        counts={"roles.altered": 1},
        setup="ALTER ROLE ann CONNECTION LIMIT 3",
    ),
    "stop inheriting": Case(
        changes.AlterRole,
        ann(inherit=False),
        [Item("alter", "ann", says=["INHERIT", "true", "false"])],
        counts={"roles.altered": 1},
    ),
    "expire a password": Case(
        changes.AlterRole,
        ann(password_valid_until="2020-01-01T00:00:00Z"),
        [Item("alter", "ann", lost=True, says=["VALID UNTIL", "infinity", "2020"])],
        counts={"roles.altered": 1},
    ),
    "set a comment": Case(
        changes.CommentRole,
        ann(comment="on call"),
        [Item("alter", "ann", says=["comment"])],
        counts={"roles.altered": 1},
    ),
    "set a setting": Case(
        changes.SetConfig,
        ann(config={"work_mem": "8MB"}),
        [Item("alter", "ann", says=["work_mem", "8MB"])],
        counts={"roles.altered": 1},
    ),
    "set a setting in the database": Case(
        changes.SetConfig,
        ann(database_config={"work_mem": "8MB"}),
        [Item("alter", "ann", says=["work_mem", "database", "8MB"])],
        counts={"roles.altered": 1},
    ),
    "reset a setting": Case(
        changes.SetConfig,
        ann(config={}),
        [Item("alter", "ann", says=["work_mem", "reset"])],
        counts={"roles.altered": 1},
        setup="ALTER ROLE ann SET work_mem = '8MB'",
    ),
    "set a security label": Case(
        changes.SetSecurityLabel,
        ann(security_labels={"anon": "MASKED"}),
        [Item("alter", "ann", says=["anon", "MASKED"])],
        counts={"roles.altered": 1},
    ),
    "set a password": Case(
        changes.SetPassword,
        {**ann(password="first secret"), "update_password": "always"},
        [Item("alter", "ann", says=["password"], approval=False)],
        counts={"passwords.set": 1},
    ),
    "remove a password": Case(
        changes.SetPassword,
        {**ann(login=False), "fingerprint_key": KEY, "update_password": "on_change"},
        [Item("alter", "ann", lost=True, says=["password"]), Item("record", "ann", approval=False)],
        counts={"passwords.set": 1},
        tables=["password_fingerprint"],
        earlier=WITH_STORE,
        setup="ALTER ROLE ann NOLOGIN",
    ),
    "add a member": Case(
        changes.AddMember,
        editors("ann"),
        [Item("gain", "ann", **MEMBER)],
        counts={"memberships.added": 1},
    ),
    "add the admin option": Case(
        changes.AddMember,
        editors({"name": "ann", "admin": True}),
        [Item("gain", "ann", privileges=["ADMIN"], **EDITORS)],
        counts={"memberships.altered": 1},
        earlier=editors("ann"),
    ),
    "add a member with the admin option": Case(
        changes.AddMember,
        editors({"name": "ann", "admin": True}),
        [Item("gain", "ann", **MEMBER), Item("gain", "ann", privileges=["ADMIN"], **EDITORS)],
        counts={"memberships.added": 1},
    ),
    "remove the admin option": Case(
        changes.RemoveMember,
        editors("ann"),
        [Item("lose", "ann", lost=True, undeclared=["ann"], privileges=["ADMIN"], **EDITORS)],
        guard=["ann"],
        counts={"memberships.altered": 1},
        earlier=editors({"name": "ann", "admin": True}),
    ),
    "remove a member": Case(
        changes.RemoveMember,
        {"roles": [{"name": "editors"}, {"name": "ann", "login": True}]},
        [Item("lose", "ann", lost=True, **MEMBER)],
        counts={"memberships.removed": 1},
        earlier=editors("ann"),
    ),
    "create a schema": Case(
        changes.CreateSchema,
        {"schemas": [{"name": "fresh", "owner": "maker"}]},
        [
            Item("create", "maker", **NEW_SCHEMA),
            Item("gain", "maker", privileges=["OWNER"], **NEW_SCHEMA),
            Item("gain", "maker", privileges=["USAGE", "CREATE"], **NEW_SCHEMA),
        ],
        counts={"schemas.created": 1},
    ),
    "transfer a schema": Case(
        changes.AlterSchemaOwner,
        {"schemas": [{"name": "fresh", "owner": "successor"}]},
        [
            Item("alter", "maker successor", **NEW_SCHEMA),
            Item("lose", "maker", lost=True, undeclared=["maker"], privileges=["OWNER"], **NEW_SCHEMA),
            Item("lose", "maker", lost=True, undeclared=["maker"], privileges=["USAGE", "CREATE"], **NEW_SCHEMA),
            Item("gain", "successor", privileges=["OWNER"], **NEW_SCHEMA),
            Item("gain", "successor", privileges=["USAGE", "CREATE"], **NEW_SCHEMA),
            Item("privileged", "successor", says=["fresh"]),
        ],
        counts={"schemas.owner_changed": 1},
        setup="CREATE SCHEMA fresh AUTHORIZATION maker",
    ),
    "transfer a table": Case(
        changes.AlterOwner,
        {
            "schemas": [{"name": "s", "owner": "successor", "enforce_owner": True}],
            "grants": [{"role": "PUBLIC", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}}],
        },
        [
            Item("alter", "maker successor", type="table", objects=["s.t"]),
            *list_owner_items("lose", "maker", lost=True, undeclared=["maker"]),
            *list_owner_items("gain", "successor"),
        ],
        guard=["maker", "successor"],
        counts={"objects.owner_changed": 1},
        setup="ALTER SCHEMA s OWNER TO successor",
    ),
    "grant": Case(
        changes.Grant,
        grant("ann"),
        [Item("gain", "ann", **SELECT)],
        counts={"grants.granted": 1},
    ),
    "grant to PUBLIC": Case(
        changes.Grant,
        grant("PUBLIC"),
        [Item("gain", "PUBLIC", **SELECT)],
        counts={"grants.granted": 1},
    ),
    "grant on a column": Case(
        changes.Grant,
        grant("ann", columns="id"),
        [Item("gain", "ann", columns=["id"], **SELECT)],
        counts={"grants.granted": 1},
    ),
    "add the grant option": Case(
        changes.Grant,
        grant("ann", with_grant_option=True),
        [Item("gain", "ann", grant_option=True, says=["grant option"], **SELECT)],
        counts={"grants.granted": 1},
        earlier=grant("ann"),
    ),
    "revoke": Case(
        changes.Revoke,
        grant("ann", state="absent"),
        [Item("lose", "ann", lost=True, undeclared=["ann"], **SELECT)],
        counts={"grants.revoked": 1},
        earlier=grant("ann"),
    ),
    "revoke without effect": Case(
        changes.Revoke,
        {**grant("ann", state="absent"), "roles": [{"name": "editors", "external": True}]},
        [Item("revoke", "ann", redundant=True, **SELECT)],
        counts={"grants.revoked": 1},
        setup="GRANT SELECT ON s.t TO ann, editors; GRANT editors TO ann",
    ),
    "revoke as a grantor without USAGE": Case(
        changes.TransientUsage,
        grant("ann", state="absent"),
        [
            Item("lose", "ann", lost=True, undeclared=["ann"], **SELECT),
            Item("hold", "successor", privileges=["USAGE"], **SCHEMA),
        ],
        counts={"grants.revoked": 1},
        setup="""
            GRANT SELECT ON s.t TO successor WITH GRANT OPTION;
            SET ROLE successor; GRANT SELECT ON s.t TO ann; RESET ROLE;
            REVOKE USAGE ON SCHEMA s FROM PUBLIC; GRANT USAGE ON SCHEMA s TO ann
        """,
    ),
    "grant by default": Case(
        changes.GrantDefault,
        defaults(),
        [Item("gain", "ann", **FUTURE)],
        counts={"default_privileges.granted": 1},
    ),
    "revoke by default": Case(
        changes.RevokeDefault,
        defaults(state="absent"),
        [Item("lose", "ann", lost=True, undeclared=["ann"], **FUTURE)],
        counts={"default_privileges.revoked": 1},
        earlier=defaults(),
    ),
    "reassign objects": Case(
        changes.ReassignOwned,
        retire("maker", reassign_owned_to="successor"),
        [
            Item("alter", "maker successor", lost=True),
            Item("alter", "maker", lost=True, says=["DROP OWNED"]),
            Item("drop", "maker", lost=True),
            *list_owner_items("lose", "maker", lost=True),
            *list_owner_items("gain", "successor"),
        ],
        counts={"roles.dropped": 1},
        setup="ALTER SCHEMA s OWNER TO successor",
    ),
    "drop objects": Case(
        changes.DropOwned,
        retire("successor", drop_owned=True),
        [
            Item("drop", "successor", lost=True, says=["s.t"]),
            Item("alter", "successor", lost=True, says=["DROP OWNED"]),
            Item("drop", "successor", lost=True),
            *list_owner_items("lose", "successor", lost=True),
        ],
        counts={"roles.dropped": 1},
        setup="ALTER TABLE s.t OWNER TO successor",
        guard=["successor"],
    ),
    "drop a policy": Case(
        changes.DropOwned,
        retire("successor", drop_owned=True),
        [
            Item("drop", "successor", lost=True, says=["own_rows", "s.t"]),
            Item("alter", "successor", lost=True, says=["DROP OWNED"]),
            Item("drop", "successor", lost=True),
        ],
        counts={"roles.dropped": 1},
        setup="CREATE POLICY own_rows ON s.t TO successor USING (true)",
        guard=["successor"],
    ),
    # The item about the admin login is not compared here, but the harness checks that one covers its GRANT.
    "act as a retired role": Case(
        changes.TransientMembership,
        retire("editors", drop_owned=True),
        [Item("alter", "editors", lost=True, says=["DROP OWNED"]), Item("drop", "editors", lost=True)],
        counts={"roles.dropped": 1},
    ),
    "drop a role": Case(
        changes.DropRole,
        retire("editors"),
        [Item("drop", "editors", lost=True)],
        counts={"roles.dropped": 1},
    ),
    "drop a role and terminate its sessions": Case(
        changes.DropRole,
        retire("ann", terminate_sessions=True),
        [Item("drop", "ann", lost=True), Item("terminate", "ann", lost=True)],
        counts={"roles.dropped": 1},
        connected=True,
    ),
    "create the store": Case(
        state_changes.CreateStore,
        WITH_STORE,
        [Item("record", "", says=["role_reconcile", "postgres"]), *NEW_PASSWORD],
        counts={"passwords.set": 1},
        tables=["schema_version", "password_fingerprint"],
    ),
    "add a reader of the store": Case(
        state_changes.SetStateReader,
        {"roles": [{"name": "ann", "external": True, "state_reader": True}]},
        [Item("record", "ann", says=["SELECT", "state store"])],
        tables=["schema_version"],
        earlier=WITH_STORE,
    ),
    "set an expiry": Case(
        state_changes.SetExpiry,
        grant("ann", until=SOON),
        [Item("record", "ann", says=["SELECT", "s.t", "2090"])],
        guard=["ann"],
        tables=["entry_expiry"],
        earlier={**WITH_STORE, **grant("ann")},
    ),
    "extend an expiry": Case(
        state_changes.SetExpiry,
        declare("membership", LATER),
        [Item("record", "ann", says=["editors", "2090", "2095"])],
        tables=["entry_expiry"],
        earlier=declare("membership", SOON),
    ),
    "remove an expiry": Case(
        state_changes.SetExpiry,
        grant("ann"),
        [Item("record", "ann", says=["SELECT", "s.t", "permanent", "2090"])],
        tables=["entry_expiry"],
        earlier=grant("ann", until=SOON),
    ),
    "enforce an expiry": Case(
        state_changes.CloseExpiry,
        EXPIRED_ONLY,
        [
            Item("lose", "ann", lost=True, approval=False, **SELECT),
            Item("record", "ann", says=["SELECT", "s.t", "2020"], approval=False),
        ],
        counts={"grants.revoked": 1},
        tables=["entry_expiry"],
        earlier=grant("ann", until=SOON),
        expired=True,
    ),
    "grant temporary access": Case(
        state_changes.OpenTemporaryAccess,
        temporary_access(2),
        [Item("gain", "ann", approval=False, **MEMBER), Item("record", "ann", says=["INC-4711"], approval=False)],
        tables=["temporary_access"],
        earlier=eligible("8h"),
    ),
    "allow temporary access": Case(
        state_changes.SetTemporaryAccessPolicy,
        eligible("365d"),
        [Item("record", "ann", says=["editors", "ann", "365d"])],
        tables=["temporary_access_policy"],
        earlier=WITH_STORE,
    ),
    "disallow temporary access": Case(
        state_changes.SetTemporaryAccessPolicy,
        {"roles": [{"name": "editors"}]},
        [Item("record", "ann", says=["editors", "ann", "8h"])],
        tables=["temporary_access_policy"],
        earlier=eligible("8h"),
    ),
    "shorten temporary access": Case(
        state_changes.ShortenTemporaryAccess,
        eligible("1h"),
        [Item("record", "ann", says=["editors", "1h", "8h"]), Item("record", "ann", says=["editors"])],
        guard=["ann"],
        tables=["temporary_access_policy", "temporary_access"],
        earlier=temporary_access(2),
    ),
    "declare a temporary membership": Case(
        state_changes.CloseTemporaryAccess,
        editors("ann"),
        [Item("record", "ann", says=["editors"])],
        tables=["temporary_access"],
        earlier=temporary_access(2),
    ),
    "revoke temporary access": Case(
        state_changes.CloseTemporaryAccess,
        REVOKE_TEMPORARY_ACCESS,
        [
            Item("lose", "ann", lost=True, connected=["ann"], approval=False, **MEMBER),
            Item("drop", "ann", lost=True, approval=False, **EDITORS),
            Item("terminate", "ann", lost=True, approval=False),
            Item("record", "ann", says=["editors"], approval=False),
        ],
        tables=["temporary_access"],
        earlier=temporary_access(2),
        connected=True,
    ),
    "add a directory user": Case(
        state_changes.AddDirectoryUser,
        editors("ann", manage_logins=True),
        [Item("record", "ann", says=["editors"])],
        tables=["directory_user"],
        earlier={**WITH_STORE, **editors("ann")},
    ),
    "remove a directory user": Case(
        state_changes.RemoveDirectoryUser,
        editors("ben", manage_logins=True),
        [
            Item("lose", "ann", lost=True, **MEMBER),
            Item("lose", "ann", lost=True, privileges=["LOGIN"]),
            Item("record", "ann", says=["editors"]),
        ],
        counts={"roles.altered": 1, "memberships.removed": 1},
        tables=["directory_user"],
        earlier=editors("ann", "ben", manage_logins=True),
    ),
    "adopt a password": Case(
        state_changes.AdoptPassword,
        {"roles": [{"name": "ann", "login": True, "managed_password": True}]},
        [Item("record", "ann")],
        tables=["managed_password"],
        earlier=WITH_STORE,
    ),
    "release a password": Case(
        state_changes.ReleasePassword,
        {"roles": [{"name": "ann", "login": True}]},
        [Item("record", "ann")],
        tables=["managed_password"],
        earlier={"roles": [{"name": "ann", "login": True, "managed_password": True}]},
    ),
    "record a fingerprint": Case(
        state_changes.SetFingerprint,
        password("second secret"),
        NEW_PASSWORD,
        counts={"passwords.set": 1},
        tables=["password_fingerprint"],
        earlier=WITH_STORE,
    ),
    "delete a fingerprint": Case(
        state_changes.DeleteFingerprint,
        retire("ann"),
        [Item("drop", "ann", lost=True), Item("record", "ann", approval=False)],
        counts={"roles.dropped": 1},
        tables=["password_fingerprint"],
        earlier=WITH_STORE,
    ),
}


def list_kinds(base: type) -> set[type]:
    """Return the subclasses of a class that have none themselves."""
    kinds: set[type] = set()
    subclass: type
    for subclass in base.__subclasses__():
        kinds |= list_kinds(subclass) or {subclass}
    return kinds


def read_data(item: dict[str, Any]) -> dict[str, Any]:
    """Return an item of ``access_changes`` in the form of `Item.data`, without the CREATEROLE login."""
    assert (item["role_count"], item["object_count"]) == (len(item["roles"]), len(item["objects"]))
    data = dict(item)
    data["roles"] = [name for name in item["roles"] if name != "adm"]
    data["privileges"] = [name for name in item["privileges"] if name != "MAINTAIN"]
    # test_printed_plan.py covers "dangerous" and "cause".
    omitted = ("text", "role_count", "object_count", "dangerous", "cause")
    return {key: value for key, value in data.items() if value and key not in omitted}


def mentions(text: str, values: Sequence[str]) -> bool:
    """Return whether the text contains these words in this order."""
    return bool(re.search(".*".join(rf"\b{re.escape(value)}\b" for value in values), text))


def match_items(result: Result, expected: list[Item]) -> list[tuple[Item, str]]:
    """Check that the result reports exactly these items and prints them. Return each of them with its text."""
    # From PostgreSQL 16 on, a CREATEROLE login also gains and loses ADMIN OPTION on the roles that it creates and drops.
    remaining = [item for item in result.get("access_changes", []) if item["roles"] != ["adm"]]
    matched = []
    for item in expected:
        same = [found for found in remaining if read_data(found) == item.data and mentions(found["text"], item.says)]
        assert same, f"{item.data} with {item.says} is not in {remaining}"
        remaining.remove(same[0])
        text = same[0]["text"]
        for key in ("roles", "objects", "columns", "future_objects_of"):
            assert mentions(text, item.data.get(key, [])), key
        is_counted = same[0]["action"] == "revoke" and same[0]["redundant"]
        for word in same[0]["roles"] + ([] if is_counted else same[0]["objects"] + same[0]["columns"]):
            assert mentions(" ".join(result.summary), [word]), result.summary
        matched.append((item, text))
    assert remaining == []
    return matched


def read_counts(result: Result) -> dict[str, int]:
    """Return ``counts`` in the form of `Case.counts`."""
    counts = {}
    for section, values in result.get("counts", {}).items():
        if section != "managed" and isinstance(values, dict):
            counts.update({f"{section}.{key}": count for key, count in values.items() if count})
    return counts


def test_every_kind_has_a_case() -> None:
    kinds = list_kinds(changes.Change) | list_kinds(state_changes.StateChange)
    # Only a task for a cluster creates a database: see test_new_databases.py.
    assert {case.kind for case in CASES.values()} == kinds - {changes.CreateDatabase}


@pytest.mark.parametrize("admin", ["superuser", "createrole"])
@pytest.mark.parametrize("name", CASES)
def test_plan_and_approval(db: Database, name: str, admin: str) -> None:
    case = CASES[name]
    db.sql(SETUP)
    if case.kind is changes.SetSecurityLabel:
        load_label_provider(db)
    login = {}
    if admin == "createrole":
        login = db.create_admin("ann", "editors")
        db.sql("GRANT maker, successor TO adm WITH ADMIN OPTION; GRANT pg_signal_backend, pg_read_all_stats TO adm")
        db.sql(f"ALTER DATABASE {db.name} OWNER TO adm; ALTER ROLE adm CREATEDB")
    if case.earlier:
        # A request for temporary access needs its manifest to be applied.
        if "manifest" in case.earlier:
            assert db.reconcile(case.earlier["manifest"], **login).changed
        earlier = db.reconcile(case.earlier, approve="module" not in case.earlier, **login)
        assert not earlier.failed, earlier
    if case.setup:
        db.sql(case.setup)
    if case.expired:
        pass_expiries(db)
    if case.connected:
        db.connect("ann").execute("BEGIN")

    plan = db.reconcile(case.task, check=True, **login)
    assert plan.changed, plan
    guards = [Item("guard", case.guard[0], says=case.guard)] if case.guard else []
    planned = match_items(plan, [*case.items, *guards])[: len(case.items)]
    assert read_counts(plan) == case.counts
    assert [change["table"] for change in plan.state_changes] == case.tables

    # Only pg_role_reconcile has the plan option.
    nothing_approved: dict[str, Any] = {} if "module" in case.task else {"plan": {}}
    applied = db.reconcile(case.task, **nothing_approved, **login)
    if any(item.approval for item in case.items):
        assert applied.error_code == "not_approved", applied
        # The error lists the changes that need approval.
        assert [text in applied.msg for _item, text in planned] == [item.approval for item in case.items]
        applied = db.reconcile(case.task, approve=plan.plan_digest, **login)
    assert not applied.failed, applied
    match_items(applied, [*case.items, *guards])
    assert applied.sql == plan.sql
