# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find code that would run as the new owner after REASSIGN OWNED or ALTER ... OWNER TO.

A SECURITY DEFINER routine, a view or a rule exposes its owner's privileges to every role that can use it. PostgreSQL
also calls some functions implicitly as the owner of a table (``AUTOMATIC``). Nothing runs as the owner of a schema, so
ALTER SCHEMA ... OWNER TO needs no such check.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import replace

from ...common.grouping import select
from ...common.privileges import PUBLIC_OID
from ...common.problems import Problem, join_names
from ...model.changes import AlterOwner, Change, DropRole, ReassignedCode, ReassignOwned
from ...model.dependencies import AUTOMATIC, OwnedCode, Row
from ...model.memberships import Memberships
from ...model.quoting import quote, to_text
from ...model.snapshot import Caller, RoleRef, Snapshot
from ..diff.owners import index_new_owners
from .permissions.authority import Authority
from .remaining_acls import RevokedEntries, find_granted_rows

#: Groups whose members can read or modify all data, or run programs on the server.
_PRIVILEGED_GROUPS = frozenset(
    {
        "pg_execute_server_program",
        "pg_read_all_data",
        "pg_read_server_files",
        "pg_write_all_data",
        "pg_write_server_files",
        # Cloud services provide these instead of a superuser.
        "alloydbsuperuser",
        "azure_pg_admin",
        "cloudsqlsuperuser",
        "rds_superuser",
    }
)

#: The catalog that holds the ACL for each kind of code. The other kinds run without a privilege check.
_CATALOGS = {
    "function": "pg_proc",
    "view": "pg_class",
    "materialized view": "pg_class",
    "rules of table": "pg_class",
    "table": "pg_class",
}

#: The action that makes each kind of code safe to reassign.
_REMEDIES = {
    "function": "run ALTER ROUTINE {name} SECURITY INVOKER",
    "automatically called function": "review the function and run ALTER ROUTINE {name} OWNER TO {owner}",
    "automatically checked domain": "run ALTER DOMAIN {name} OWNER TO {owner}",
    "table": "revoke TRIGGER and REFERENCES on {name}",
    "partition": "detach partition {name}",
    "subscription": "run ALTER SUBSCRIPTION {name} SET (run_as_owner = false)",
}
_DEFAULT_REMEDY = "revoke the privileges of other roles on {name}"

#: The kinds of code that the owner of a table chooses to call, with arguments of its choice.
_CALLED_BY_TABLES = ("automatically called function", "automatically checked domain")


def annotate_reassignments(changes: Sequence[Change], state: Snapshot, authority: Authority) -> tuple[Change, ...]:
    """Return the changes, with ``escalation``, ``code`` and ``code_hash`` set on each REASSIGN OWNED."""
    annotated = []
    for change in changes:
        if isinstance(change, ReassignOwned):
            change = replace(change, escalation=_describe_escalation(change.role, change.new_owner, state, authority))
            change = attach_code(change, state, changes)
        annotated.append(change)
    return tuple(annotated)


def attach_code(change: ReassignOwned, state: Snapshot, changes: Sequence[Change]) -> ReassignOwned:
    """Return a REASSIGN OWNED with the code that it transfers.

    Args:
        change: The change, with ``escalation`` already set.
        state: The snapshot of the database in which it runs.
        changes: All changes of the plan, which determine who can use the code afterward.
    """
    owned = [code for code in state.role_dependencies.code if code.role == change.role.oid]
    # Most retired logins own no code, and the steps below scan all roles and changes for each one.
    if not owned:
        return replace(change, code=(), code_hash="")
    trusted = {change.role.oid, change.new_owner.oid} | _find_trusted_roles(changes, state)
    table_creators = _find_table_creators(state, trusted) if change.escalation else None
    transferred = _list_transferred_code(owned, trusted, table_creators)
    if not any(code.kind for code in transferred):
        return replace(change, code=(), code_hash="")
    if change.database is not None:
        changes = ()  # The plan's grants and revokes apply to the connected database.
    groups = _group_by_users(transferred, trusted, RevokedEntries(changes), find_granted_rows(changes), state)
    return replace(change, code=groups, code_hash=_hash_code(transferred))


def annotate_transfers(changes: Sequence[Change], state: Snapshot, authority: Authority) -> tuple[Change, ...]:
    """Return the changes, with the code that each transfer of objects involves and the privileges that it gains."""
    if not select(changes, AlterOwner):
        return tuple(changes)
    annotator = _TransferAnnotator(changes, state, authority)
    return tuple(annotator.annotate(change) if isinstance(change, AlterOwner) else change for change in changes)


class _TransferAnnotator:
    """Assesses the transfers of one plan. Unlike a retired role, the previous owner remains and is not trusted."""

    def __init__(self, changes: Sequence[Change], state: Snapshot, authority: Authority) -> None:
        self._state = state
        self._authority = authority
        self._trusted = _find_trusted_roles(changes, state)
        self._table_creators = _find_table_creators(state, self._trusted)
        self._revoked = RevokedEntries(changes)
        self._granted = find_granted_rows(changes)
        self._new_owners = index_new_owners(changes)
        self._strays = {(state.schemas[item.schema].name, item.owner): item for item in state.stray_objects}

    def annotate(self, change: AlterOwner) -> AlterOwner:
        """Return the change with the attributes that describe its code."""
        old = change.before.oid
        new = change.owner.oid
        stray = self._strays[change.schema, old]
        acts_as_owner = self._can_act_as(old, new)
        escalation = _describe_escalation(change.before, change.owner, self._state, self._authority)
        shared = self._describe_shared_functions(stray.callers, new)
        change = replace(change, escalation=escalation, acts_as_owner=acts_as_owner, shared_functions=shared)

        trusted = self._trusted | {new}
        table_creators = self._table_creators if escalation or not acts_as_owner else None
        owned = [_substitute_owner(code, new) for code in stray.code]
        transferred = _list_transferred_code(owned, trusted, table_creators)
        if not any(code.kind for code in transferred):
            return change
        groups = _group_by_users(transferred, trusted, self._revoked, self._granted, self._state)
        # The new owner's OID is omitted from the hash, because the role may not exist yet.
        return replace(change, code=groups, code_hash=_hash_code(stray.code))

    def _can_act_as(self, role: int, other: int) -> bool:
        return self._authority.has_privileges_of(role, other) or self._authority.can_set_role(role, other)

    def _describe_shared_functions(self, callers: Iterable[Caller], new_owner: int) -> tuple[str, ...]:
        """Describe the functions that event triggers call, or tables whose owner the new owner cannot act as."""
        if self._authority.is_superuser(new_owner):
            return ()
        names: dict[str, list[str]] = defaultdict(list)
        for caller in callers:
            if caller.table is not None:
                table_owner = self._new_owners.get(("pg_class", caller.table), caller.owner)
                if self._can_act_as(new_owner, table_owner):
                    continue
            names[caller.function].append(caller.name)
        return tuple(f"{function} (called by {join_names(sorted(names[function]))})" for function in sorted(names))


def _substitute_owner(code: OwnedCode, new_owner: int) -> OwnedCode:
    """Return code with the ACL entries that a transfer leaves.

    The previous owner counts as an author of whatever its tables call. The current owner of such a function proves
    nothing, because an earlier run may have transferred it.
    """
    if code.rows is None:
        return code
    if code.kind in _CALLED_BY_TABLES:
        return code._replace(rows=code.rows | {(code.role, "EXECUTE", 0)})
    rows = set()
    for grantee, privilege, grantor in code.rows:
        if grantee == code.role and code.kind not in AUTOMATIC:
            grantee = new_owner
        rows.add((grantee, privilege, new_owner if grantor == code.role else grantor))
    return code._replace(rows=frozenset(rows))


def _find_trusted_roles(changes: Sequence[Change], state: Snapshot) -> set[int]:
    """Return the roles that cannot gain privileges through code: superusers, and the roles that the plan drops."""
    trusted = {drop.role.oid for drop in select(changes, DropRole)}
    trusted.update(role.oid for role in state.roles.values() if role.superuser)
    return trusted


def _list_transferred_code(
    owned: Iterable[OwnedCode], trusted: Set[int], table_creators: Set[int] | None
) -> list[OwnedCode]:
    """Return the code to assess.

    Args:
        owned: The code of the previous owner.
        trusted: The roles that gain nothing by using it.
        table_creators: The result of ``_find_table_creators``, or None if the new owner is not more privileged than
            the previous one. Implicitly called code does not count then.
    """
    transferred = []
    for code in owned:
        if code.kind not in AUTOMATIC:
            transferred.append(code)
        elif table_creators is not None:
            authors = _find_untrusted_authors(code, trusted, table_creators)
            if authors:
                transferred.append(code._replace(rows=authors))
    return transferred


def _find_untrusted_authors(code: OwnedCode, trusted: Set[int], table_creators: Set[int]) -> frozenset[Row]:
    """Return the ACL entries through which untrusted roles can have their own functions called."""
    authors = set()
    for grantee, privilege, grantor in code.rows or ():
        # A role can exploit REFERENCES only through a table that it owns.
        is_exploitable = privilege != "REFERENCES" or grantee in table_creators
        if is_exploitable and grantee not in trusted:
            authors.add((grantee, privilege, grantor))
    return frozenset(authors)


def _find_table_creators(state: Snapshot, trusted: Set[int]) -> Set[int]:
    """Return the untrusted roles that can create tables in the snapshot's database, and all of their groups."""
    acls = [schema.acl for schema in state.schemas.values()]
    acls.append(state.database.acl)
    grantees = set()
    for acl in acls:
        for entry in acl.entries:
            if entry.privilege == "CREATE" and entry.grantee not in trusted:
                grantees.add(entry.grantee)

    memberships = Memberships(state)
    creators: set[int] = set()
    for role in state.roles.keys() - trusted:
        groups = {PUBLIC_OID, *memberships.find_groups(role)}
        if groups & grantees:
            creators |= groups
    return creators


def _hash_code(transferred: Iterable[OwnedCode]) -> str:
    content = sorted((code.kind, sorted(code.rows or ()), code.objects) for code in transferred)
    return hashlib.sha256(repr(content).encode()).hexdigest()[:12]


def _group_by_users(
    transferred: Sequence[OwnedCode],
    trusted: Set[int],
    revoked: RevokedEntries,
    granted: Mapping[tuple[str, int], set[Row]],
    state: Snapshot,
) -> tuple[ReassignedCode, ...]:
    """Group objects by kind, schema and the roles that can use them after the changes. Dangerous groups come first."""
    names: dict[ReassignedCode, list[str]] = defaultdict(list)
    for code in transferred:
        if not code.kind:
            continue  # Ordinary routines contribute only to the hash.
        catalog = _CATALOGS.get(code.kind, "")
        for oid, name, _body in code.objects:
            if code.rows is None:
                names[_make_private_group(code, granted[catalog, oid], trusted, state)].append(name)
                continue
            rows = code.rows - revoked.find(catalog, oid)
            if code.kind not in AUTOMATIC:
                rows |= granted[catalog, oid]
            group = _make_group(code, rows, trusted, state)
            if group.users or code.kind not in AUTOMATIC:
                names[group].append(name)

    groups = sorted(names, key=lambda group: (not group.elevates, group.kind, repr(group[1:])))
    return tuple(group._replace(names=tuple(sorted(names[group]))) for group in groups)


def _make_private_group(code: OwnedCode, granted: Iterable[Row], trusted: Set[int], state: Snapshot) -> ReassignedCode:
    """Return the group for an object whose code only its owner could run so far, with the plan's new ACL entries.

    With MAINTAIN, a role can refresh a materialized view, which runs its query as the owner.
    """
    maintainers = [row for row in granted if row[1] == "MAINTAIN"]
    if code.kind == "materialized view":
        group = _make_group(code._replace(elevating_privileges=frozenset({"MAINTAIN"})), maintainers, trusted, state)
        if group.users:
            return group
    return ReassignedCode(code.kind, code.schema, (), None, False)


def _make_group(code: OwnedCode, rows: Iterable[Row], trusted: Set[int], state: Snapshot) -> ReassignedCode:
    """Return the group, still without names, for an object with these ACL entries."""
    users = set()
    elevates = False
    for grantee, privilege, _grantor in rows:
        if grantee in trusted:
            continue
        users.add(state.ref(grantee))
        if privilege.removeprefix("column ") in code.elevating_privileges:
            elevates = True
    public_first = sorted(users, key=lambda user: (user.oid != PUBLIC_OID, user.name))
    return ReassignedCode(code.kind, code.schema, (), tuple(user.name for user in public_first), elevates)


def check_new_owners(changes: Sequence[Change]) -> list[Problem]:
    """Return a problem for each new owner whose privileges other roles could use through the reassigned code."""
    problems = []
    for change in select(changes, ReassignOwned):
        dangerous = [group for group in change.code if group.elevates]
        if change.escalation is not None and dangerous:
            problems.append(_report_escalation(change, dangerous))
    return problems


def _report_escalation(change: ReassignOwned, dangerous: Sequence[ReassignedCode]) -> Problem:
    kind = dangerous[0].kind
    name = dangerous[0].names[0]
    remedy = _suggest_remedy(dangerous[0], change.new_owner)
    location = "" if change.database is None else f' in database "{change.database}"'
    objects = join_names([str(group) for group in dangerous], comma="; ")
    message = (
        f'other roles could use the privileges of "{change.new_owner.name}", which {change.escalation}, '
        f'through code of "{change.role.name}"{location}: {objects}'
    )
    return Problem(
        path=f"{change.source}.reassign_owned_to",
        role=change.new_owner.name,
        object=f"{kind} {name}",
        message=message,
        hint=f"Choose a different new owner, or {remedy} first.",
        code="drop_blocked",
    )


def _suggest_remedy(code: ReassignedCode, new_owner: RoleRef) -> str:
    return _REMEDIES.get(code.kind, _DEFAULT_REMEDY).format(name=code.names[0], owner=to_text(quote(new_owner)))


def check_transfers(changes: Sequence[Change]) -> list[Problem]:
    """Return a problem for each transfer whose code would let other roles bypass object privileges."""
    problems = []
    for change in select(changes, AlterOwner):
        dangerous = [group for group in change.code if group.elevates]
        if change.escalation is not None and dangerous:
            owner = f'"{change.owner.name}", which {change.escalation},'
            remedy = _suggest_remedy(dangerous[0], change.owner)
            if dangerous[0].kind in _CALLED_BY_TABLES:
                remedy = f"review the tables that use {dangerous[0].names[0]} and change their owner manually"
            hint = f"Choose a different owner, or {remedy} first."
            problems.append(_report_transfer(change, dangerous, owner, hint, code="unsafe_owner"))
    return problems


def find_transfer_guards(changes: Sequence[Change]) -> list[Problem]:
    """Return a problem for each transfer that would expose the privileges of an ordinary new owner, or extend them.

    A retirement is a single decision, but ``enforce_owner`` applies to every run. Without this guard, any role with
    CREATE on the schema could have a scheduled run transfer its SECURITY DEFINER function to the schema's owner.
    Conversely, the new owner can replace a function that runs as other roles, such as that of an event trigger.
    """
    hint = "Review the code, and approve the plan with the plan option."
    problems = []
    for change in select(changes, AlterOwner):
        dangerous = [group for group in change.code if group.elevates]
        if dangerous and not change.acts_as_owner:
            problems.append(_report_transfer(change, dangerous, f'"{change.owner.name}"', hint, "unsafe_plan"))
        if change.shared_functions:
            problems.append(_report_shared_functions(change))
    return problems


def _report_shared_functions(change: AlterOwner) -> Problem:
    functions = join_names(change.shared_functions, comma="; ")
    return Problem(
        path=change.source,
        role=change.owner.name,
        message=f'"{change.owner.name}" could run code as other roles by replacing its new functions: {functions}',
        hint="Move these functions to another schema, or approve the plan with the plan option.",
        code="unsafe_plan",
    )


def _report_transfer(
    change: AlterOwner, dangerous: Sequence[ReassignedCode], owner: str, hint: str, code: str
) -> Problem:
    objects = join_names([str(group) for group in dangerous], comma="; ")
    return Problem(
        path=change.source,
        role=change.owner.name,
        object=f"{dangerous[0].kind} {dangerous[0].names[0]}",
        message=f'other roles could use the privileges of {owner} through code of "{change.before.name}": {objects}',
        hint=hint,
        code=code,
    )


def _describe_escalation(previous: RoleRef, new_owner: RoleRef, state: Snapshot, authority: Authority) -> str | None:
    """Return a phrase for a capability that the new owner has and the previous one lacks, or None."""
    if authority.is_superuser(previous.oid):
        return None
    existing = _list_capabilities(previous.oid, state, authority)
    for capability in _list_capabilities(new_owner.oid, state, authority):
        if capability not in existing:
            return capability
    return None


def _list_capabilities(role: int, state: Snapshot, authority: Authority) -> list[str]:
    """Return a phrase for each attribute or membership that lets a role bypass object privileges."""
    capabilities = []
    if authority.is_superuser(role):
        capabilities.append("is a superuser")
    attributes = ["bypassrls", "replication"]
    if state.server.version < 16:
        attributes.append("createrole")  # Such a role can grant itself any group that is not a superuser.
    for attribute in attributes:
        if authority.has_attribute(role, attribute):
            capabilities.append(f"has {attribute.upper()}")

    reachable: set[int] = set()
    for start in (role, *authority.find_self_grantable(role)):
        _inherited, after_set_role = authority.find_reached(start)
        reachable |= after_set_role
    groups = sorted(map(state.ref, reachable - {role}), key=lambda group: group.name)
    privileged = [group for group in groups if authority.is_superuser(group.oid)]
    privileged += [group for group in groups if group.name in _PRIVILEGED_GROUPS]
    for group in privileged:
        capabilities.append(f"has the privileges of {group.name}")
    return capabilities
