# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find code that runs with an heir's rights once it owns what a retired role owned.

A SECURITY DEFINER function, a view or a rule can do what its owner can do, for every role that can use it. PostgreSQL
also calls some functions by itself as the owner of a table (``AUTOMATIC``). Nothing runs with the rights of a schema's
owner, so ALTER SCHEMA ... OWNER TO needs no such check.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Mapping, Sequence, Set
from dataclasses import replace

from ...common.privileges import PUBLIC_OID
from ...common.problems import Problem, join_names
from ...model.changes import Change, DropRole, Grant, ReassignedCode, ReassignOwned
from ...model.dependencies import AUTOMATIC, OwnedCode, Row
from ...model.memberships import Memberships
from ...model.quoting import quote, to_text
from ...model.snapshot import Snapshot
from .drop_blockers import CATALOGS, Revoked
from .permissions.authority import Authority

#: Groups whose members can read or change everything, or run programs on the server.
_STRONG = frozenset(
    {
        "pg_execute_server_program",
        "pg_read_all_data",
        "pg_read_server_files",
        "pg_write_all_data",
        "pg_write_server_files",
        # what managed services give their customers in the place of a superuser
        "alloydbsuperuser",
        "azure_pg_admin",
        "cloudsqlsuperuser",
        "rds_superuser",
    }
)

#: Where the privileges on code are kept; nowhere for what PostgreSQL runs by itself.
_CATALOGS = {
    "function": "pg_proc",
    "view": "pg_class",
    "materialized view": "pg_class",
    "rules of table": "pg_class",
    "table": "pg_class",
}

#: What helps against each sort of code, with its name and that of the heir.
_REMEDIES = {
    "function": "run ALTER ROUTINE {} SECURITY INVOKER",
    "automatically called function": "read the function and run ALTER ROUTINE {} OWNER TO {}",
    "automatically checked domain": "run ALTER DOMAIN {} OWNER TO {}",
    "table": "revoke TRIGGER and REFERENCES on {}",
    "partition": "detach partition {}",
    "subscription": "run ALTER SUBSCRIPTION {} SET (run_as_owner = false)",
}


def annotate_reassignments(changes: Sequence[Change], state: Snapshot, authority: Authority) -> tuple[Change, ...]:
    """Return the changes. Those that hand something over say which code is in it, and what the heir can do more."""
    return tuple(
        add_code(replace(change, escalation=_compare_strength(change, state, authority)), state, changes)
        if isinstance(change, ReassignOwned)
        else change
        for change in changes
    )


def add_code(change: ReassignOwned, state: Snapshot, changes: Sequence[Change]) -> ReassignOwned:
    """Return the change with the code that it hands over in the state's database.

    ``changes`` are those of the whole plan, because they decide who can use the code afterwards. Code that PostgreSQL
    calls by itself only matters if the heir is stronger than the role.
    """
    trusted = {other.role.oid for other in changes if isinstance(other, DropRole)} | {
        change.role.oid,
        change.new_owner.oid,
    }
    trusted |= {role.oid for role in state.roles.values() if role.superuser}
    handed = [code for code in state.role_dependencies.code if code.role == change.role.oid]
    if change.escalation:
        creators = _find_table_creators(state, trusted)
        handed = [_keep_authors(code, trusted, creators) if code.kind in AUTOMATIC else code for code in handed]
    handed = [code for code in handed if code.kind not in AUTOMATIC or (change.escalation and code.rows)]
    if not any(code.kind for code in handed):
        return replace(change, code=(), code_hash="")
    everything = sorted((code.kind, sorted(code.rows or ()), code.objects) for code in handed)
    return replace(
        change,
        code=_group_by_users(handed, trusted, changes if change.database is None else (), state),
        code_hash=hashlib.sha256(repr(everything).encode()).hexdigest()[:12],
    )


def _group_by_users(
    handed: Sequence[OwnedCode], trusted: Set[int], changes: Sequence[Change], state: Snapshot
) -> tuple[ReassignedCode, ...]:
    """Return the objects in groups of a schema that the same roles can use after these changes."""
    revoked, granted = Revoked(changes), find_granted_rows(changes)
    names: dict[ReassignedCode, list[str]] = defaultdict(list)
    for code in handed:
        catalog, automatic = _CATALOGS.get(code.kind, ""), code.kind in AUTOMATIC
        for oid, name, _body in code.objects if code.kind else ():
            group = ReassignedCode(code.kind, code.schema, (), None, False)
            if code.rows is not None:
                rows = (code.rows - revoked.of(catalog, oid, None)) | (set() if automatic else granted[catalog, oid])
                others = {(grantee, privilege) for grantee, privilege, _grantor in rows if grantee not in trusted}
                if automatic and not others:
                    continue
                # PUBLIC comes first.
                users = sorted({(grantee != PUBLIC_OID, state.ref(grantee).name) for grantee, _privilege in others})
                opens = any(privilege.rpartition(" ")[2] in code.elevating_privileges for _grantee, privilege in others)
                group = group._replace(users=tuple(user for _is_role, user in users), elevates=opens)
            names[group].append(name)
    groups = sorted(names, key=lambda group: (not group.elevates, group.kind, repr(group[1:])))
    return tuple(group._replace(names=tuple(sorted(names[group]))) for group in groups)


def _keep_authors(code: OwnedCode, trusted: Set[int], creators: Set[int]) -> OwnedCode:
    """Return the code with only those entries that let other roles have functions of their own called."""
    rows = {row for row in code.rows or () if row[1] != "REFERENCES" or row[0] in creators}
    return code._replace(rows=frozenset(row for row in rows if row[0] not in trusted))


def _find_table_creators(state: Snapshot, trusted: Set[int]) -> Set[int]:
    """Return the roles that can create tables in the state's database, with all groups that they are in."""
    acls = [state.database.acl, *(schema.acl for schema in state.schemas.values())]
    able = {entry.grantee for acl in acls for entry in acl.entries if entry.privilege == "CREATE"} - trusted
    memberships = Memberships(state)
    groups = [{PUBLIC_OID, *memberships.find_groups(role)} for role in state.roles.keys() - trusted]
    return {group for reached in groups if reached & able for group in reached}


def check_new_owners(changes: Sequence[Change]) -> list[Problem]:
    """Return a problem for each heir whose rights others would get through code that it did not write."""
    problems: list[Problem] = []
    for change in changes:
        if not isinstance(change, ReassignOwned) or change.escalation is None:
            continue
        dangerous = [group for group in change.code if group.elevates]
        if dangerous:
            where = f" in database {change.database}" if change.database is not None else ""
            sort, name = dangerous[0].kind, dangerous[0].names[0]
            remedy = _REMEDIES.get(sort, "revoke what others hold on {}").format(name, to_text(quote(change.new_owner)))
            problems.append(
                Problem(
                    path=f"{change.source}.reassign_owned_to",
                    role=change.new_owner.name,
                    object=f"{sort} {name}",
                    message=f"others could use the rights of {change.new_owner.name}, which {change.escalation}, through code "
                    f"of {change.role.name}{where}: {join_names([*map(str, dangerous)], comma='; ')}",
                    hint=f"Choose another heir, or {remedy} first.",
                    code="drop_blocked",
                )
            )
    return problems


def find_granted_rows(changes: Sequence[Change]) -> Mapping[tuple[str, int], set[Row]]:
    """Return the ACL entries that a plan's grants add, by catalog and OID of the object."""
    granted: dict[tuple[str, int], set[Row]] = defaultdict(set)
    for change in changes:
        if isinstance(change, Grant) and not change.transient and change.target.kind in CATALOGS:
            rows = {(change.grantee.oid, privilege, change.target.owner.oid) for privilege in change.privileges}
            for item in change.target.objects:
                granted[CATALOGS[change.target.kind], item.oid] |= rows
    return granted


def _compare_strength(change: ReassignOwned, state: Snapshot, authority: Authority) -> str | None:
    """Return what makes the heir stronger than the role, in words, or None."""
    before = _describe_strength(change.role.oid, state, authority)
    if authority.is_superuser(change.role.oid):
        return None
    return next(
        (words for words in _describe_strength(change.new_owner.oid, state, authority) if words not in before), None
    )


def _describe_strength(role: int, state: Snapshot, authority: Authority) -> list[str]:
    """Return what lets a role do more than its privileges on objects, in words."""
    strength = ["is a superuser"] if authority.is_superuser(role) else []
    attributes = ["bypassrls", "replication"]
    if state.server.version < 16:
        attributes.append("createrole")  # It can grant itself every group.
    strength += [f"has {attribute.upper()}" for attribute in attributes if authority.has(role, attribute)]
    reached = {
        group for taken in (role, *authority.find_self_grantable(role)) for group in authority.find_reached(taken)[1]
    }
    groups = sorted(state.ref(group).name for group in reached - {role})
    superusers = [name for name in groups if authority.is_superuser(state.role_oid(name) or 0)]
    strong = [name for name in groups if name in _STRONG]
    return strength + [f"has the privileges of {name}" for name in (*superusers, *strong)]
