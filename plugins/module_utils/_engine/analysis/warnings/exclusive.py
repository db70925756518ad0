# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about access that an entry with ``exclusive: true`` leaves open."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace

from ...common.findings import Finding, join_names
from ...common.services import CLIENT_API_ROLES
from ...model.acl_lookup import AclLookup
from ...model.changes import Revoke, SkippedChange
from ...model.snapshot import Object, ObjectList, RoleRef
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NO_PRIVILEGES
from ...planner.diff.privileges.declarations import ComparedSubset, Declaration
from .entries import name_object

_API_HINT = "To revoke it, add an entry for this role with state: absent and the same privileges, objects and columns."

# A revoke on a table overrides a grant of its columns, so this takes two runs. The grant also ends the protection that
# an ignored role or an API role has for its other privileges.
_COLUMN_HINT = (
    "To revoke it on all columns, apply an entry for this role and table with state: absent. "
    "To restore the other columns afterward, declare all other privileges that the role must keep, "
    "and replace that entry with a grant of those columns."
)


def warn_about_exclusive_entries(decision: Decision, mode: str) -> list[Finding]:
    """Return warnings about the roles that keep an exclusive privilege. ``mode`` is the reconciliation mode."""
    warnings = _warn_about_api_access(decision.plan.skipped) + _warn_about_columns(decision)
    if mode == "additive":
        caveat = "The revoke is skipped as long as reconciliation_mode is additive."
        return [replace(warning, hint=f"{warning.hint} {caveat}") for warning in warnings]
    return warnings


def _warn_about_api_access(skipped: Iterable[SkippedChange]) -> list[Finding]:
    """Return a warning for each of Supabase's client roles that keeps an exclusive privilege as a provider role."""
    labels: dict[str, set[str]] = defaultdict(set)
    sources: dict[str, set[str]] = defaultdict(set)
    for item in skipped:
        change = item.change
        if item.reason != "provider" or not isinstance(change, Revoke):
            continue
        role, target = change.grantee.name, change.target
        if change.exclusive and role in CLIENT_API_ROLES:
            columns = ", ".join(target.columns)
            labels[role].update(name_object(target.kind, target.schema, each, columns) for each in target.objects)
            sources[role].update(change.sources)

    warnings = []
    for role in sorted(labels):
        objects = sorted(labels[role])
        message = (
            f'provider role "{role}" keeps its access to {join_names(objects)} '
            f"despite exclusive: true in {join_names(sorted(sources[role]))}"
        )
        warnings.append(Finding.warning("access_remains", message, roles=[role], objects=objects, hint=_API_HINT))
    return warnings


def _warn_about_columns(decision: Decision) -> list[Finding]:
    """Return warnings about the roles that keep an exclusive column through an undeclared privilege on its table."""
    column_sources = {entry.source for entry in decision.desired.grants if entry.columns}
    acls = AclLookup(decision.after)
    labels: dict[tuple[str, str, str], set[str]] = defaultdict(set)
    for compared in decision.differences.comparison.compared:
        group, schema, subset = compared
        for privilege, source in subset.declared.exclusive.items():
            if source not in column_sources:
                continue  # The entry is for the whole object.
            if group.extension and privilege not in subset.declared.named_exclusive:
                continue  # Wildcards do not match extension members.
            for table, holder in _find_undeclared_holders(compared, privilege, acls, decision):
                if not _is_exempt(holder, decision):
                    labels[source, holder.name, privilege].add(name_object(group.kind, schema, table, group.column))

    warnings = []
    for source, role, privilege in sorted(labels):
        objects = sorted(labels[source, role, privilege])
        message = (
            f"{source} revokes {privilege} on {join_names(objects)}, "
            f'but role "{role}" still has it through its own privilege on the whole table'
        )
        warnings.append(Finding.warning("access_remains", message, roles=[role], objects=objects, hint=_COLUMN_HINT))
    return warnings


def _find_undeclared_holders(
    column: ComparedSubset, privilege: str, acls: AclLookup, decision: Decision
) -> Iterator[tuple[Object, RoleRef]]:
    """Yield each table and role that keeps a privilege on it, without an entry for the table or the column."""
    group, schema, subset = column
    differences = decision.differences
    owner = differences.retiring.get_final_owner(group.owner)
    whole_tables = replace(group, column=None, members=ObjectList.of(subset.objects or group.members.objects()))
    for tables, on_table in differences.comparison.declarations.split(whole_tables, schema):
        for table in tables or whole_tables.members.objects():
            for grantee, held in acls.of(group.kind, table.oid).grantees().items():
                if grantee == owner or privilege not in held:
                    continue
                if not (_has_entry(on_table, grantee, privilege) or _has_entry(subset.declared, grantee, privilege)):
                    yield table, decision.after.ref(grantee)


def _has_entry(declared: Declaration, grantee: int, privilege: str) -> bool:
    """Return whether an entry grants or revokes a privilege. A revoke that falls short is reported on its own."""
    wanted = declared.grantees.get(grantee, NO_PRIVILEGES)
    return privilege in wanted.granted | wanted.tolerated | wanted.absent


def _is_exempt(role: RoleRef, decision: Decision) -> bool:
    """Return whether a role is a superuser, the role of pgaudit, or left to its managed service."""
    after = decision.after
    is_superuser = role.oid in after.roles and after.roles[role.oid].superuser
    if is_superuser or role.name == after.server.audit_role:
        return True
    is_customers = role.name in CLIENT_API_ROLES or decision.desired.declares(role.name)
    return after.is_provider(role.name) and not is_customers
