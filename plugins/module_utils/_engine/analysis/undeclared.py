# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the roles, databases and access that a complete manifest does not account for. All of them are drift."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ..common.display_names import join_roles, quote_name, quote_role
from ..common.findings import Finding, join_names, truncate_text
from ..common.grouping import select
from ..common.patterns import matches_any
from ..common.privileges import ACCESS_ATTRIBUTES, BOOTSTRAP_OID, PUBLIC, is_provider_here
from ..model.changes import Change, RemoveMember, Revoke, RevokeDefault, SetConfig, SkippedChange, describe_changes
from ..model.desired_state import DesiredState
from ..model.effects import PropertyEffect
from ..model.records import DirectoryUser
from ..model.snapshot import Snapshot
from ..planner.sql.order import format_sql
from .impact.grouping import merge_facts
from .impact.statements import list_statement_facts
from .impact.wording import name_objects, name_privileges

#: These names appear nowhere else in the summary, so a note lists more of them than other messages do.
_MAX_NAMES = 200

_LONGEST_ACCESS = 300


def note_undeclared_roles(desired: DesiredState, state: Snapshot, recorded: Iterable[DirectoryUser]) -> list[Finding]:
    """Return a note about the undeclared roles with LOGIN or another attribute that gives access, superusers first.

    Naming a role as a grantee or a member is not enough, because that leaves its attributes unmanaged.

    Args:
        desired: The desired state, whose roles include the external ones and the manifest's directory users.
        state: The snapshot before the plan.
        recorded: The directory users in the state store, which another task may synchronize.
    """
    known = {*desired.retirements, *(name for name, role in desired.roles.items() if not role.login_only)}
    # The directory accounts only for the LOGIN attribute of its users.
    logins = {*desired.roles, *(user.member for user in recorded if not user.removed)}
    built_in = {BOOTSTRAP_OID, *state.running_as}
    present = {role.name for role in state.roles.values()}
    undeclared = []
    for role in state.roles.values():
        attributes = {attribute for attribute in ACCESS_ATTRIBUTES if getattr(role, attribute)}
        if role.name in logins:
            attributes.discard("login")
        if not attributes or role.name in known or role.oid in built_in:
            continue
        if not (is_provider_here(role.name, present) or matches_any(role.name, desired.ignore_roles)):
            undeclared.append(role)
    if not undeclared:
        return []

    undeclared.sort(key=lambda role: (not role.superuser, role.name))
    labels = [quote_role(role.name) + (" (superuser)" if role.superuser else "") for role in undeclared]
    message = (
        f"undeclared roles: {join_names(labels, most=_MAX_NAMES)}. Add each to roles, retirements or ignore_roles."
    )
    return [Finding.info("roles_undeclared", message, roles=[role.name for role in undeclared])]


def note_undeclared_databases(names: Sequence[str]) -> list[Finding]:
    """Return a note about these databases, or nothing if there are none."""
    if not names:
        return []
    listed = join_names(list(map(quote_name, names)), most=_MAX_NAMES)
    message = f"undeclared databases: {listed}. Add each to databases or exclude_databases."
    return [Finding.info("databases_undeclared", message, objects=names)]


def note_undeclared_access(skipped: Iterable[SkippedChange]) -> list[Finding]:
    """Return a note for each skipped change that is drift, with a way to remove or to accept the access."""
    changes = select([item.change for item in skipped if item.drift], Change)
    notes = []
    for section, kind in (("grants", Revoke), ("default_privileges", RevokeDefault)):
        for line in merge_facts(list_statement_facts(describe_changes(select(changes, kind)))):
            hint = f"Declare it in {section}, or revoke it there with state: absent."
            if line.form.grant_option:
                hint = f"In {section}, set with_grant_option: true to accept it, or false to revoke it."
            verb = "keeps" if len(line.roles) == 1 else "keep"
            privileges = name_privileges(line).removeprefix("the ")
            access = truncate_text(f"{privileges} {name_objects(line)}", _LONGEST_ACCESS)
            notes.append(_note_access(f"{join_roles(line.roles)} {verb} undeclared {access}", hint, line.roles))
    for removal in select(changes, RemoveMember):
        member, group = removal.member.name, removal.group.name
        membership = f"{removal.option.upper()} OPTION on" if removal.option else "membership in"
        hint = f"Declare it in memberships, or run as a superuser: {format_sql(removal)}"
        notes.append(
            _note_access(f"{quote_role(member)} keeps undeclared {membership} {quote_role(group)}", hint, [member])
        )
    for reset in select(changes, SetConfig):
        key = "config" if reset.in_database is None else "database_config"
        (effect,) = select(list(reset.describe()), PropertyEffect)
        message = f"{quote_role(reset.role.name)} keeps undeclared {effect.label}, whose value may be a secret"
        hint = f"Accept it with config: unchanged, or reset it with {key}: {{}}."
        notes.append(_note_access(message, hint, [reset.role.name]))
    return notes


def _note_access(message: str, hint: str, roles: Iterable[str]) -> Finding:
    names = ["PUBLIC" if name == PUBLIC else name for name in roles]
    return replace(Finding.info("access_undeclared", message, roles=names), hint=hint)
