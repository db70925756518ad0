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
from ..common.grouping import group_by, select
from ..common.patterns import matches_any
from ..common.privileges import ACCESS_ATTRIBUTES, BOOTSTRAP_OID, PUBLIC
from ..common.remedies import Remedy
from ..common.services import CUSTOMER_GROUPS
from ..model.changes import Change, RemoveMember, Revoke, RevokeDefault, SetConfig, SkippedChange, describe_changes
from ..model.desired_state import DesiredState
from ..model.effects import PropertyEffect
from ..model.records import DirectoryUser
from ..model.snapshot import Snapshot
from ..planner.diff.filters import can_be_ignored
from .impact.grouping import merge_facts
from .impact.lines import PrivilegeLine
from .impact.statements import list_statement_facts
from .impact.wording import name_objects, name_privileges

#: These names appear nowhere else in the summary, so a note lists more of them than other messages do.
_MAX_NAMES = 200

_LONGEST_ACCESS = 300

#: The table of managed services cannot know every role.
IGNORE_HINT = "If a provider or another tool manages the role, add it to ignore_roles."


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
    undeclared = []
    for role in state.roles.values():
        attributes = {attribute for attribute in ACCESS_ATTRIBUTES if getattr(role, attribute)}
        if role.name in logins:
            attributes.discard("login")
        if not attributes or role.name in known or role.oid in built_in:
            continue
        if not (state.is_provider(role.name) or matches_any(role.name, desired.ignore_roles)):
            undeclared.append(role)
    if not undeclared:
        return []

    undeclared.sort(key=lambda role: (not role.superuser, role.name))
    labels = [quote_role(role.name) + (" (superuser)" if role.superuser else "") for role in undeclared]
    # An entry with only the name would reset the attributes, including LOGIN.
    advice = "Copy each role's entries from an export, retire it, or add it to ignore_roles."
    if users := sorted({user.member for user in recorded}.intersection(role.name for role in undeclared)):
        # With an entry, such a user would stop an apply after leaving the directory.
        advice += f" For present or former directory users, remove the attribute instead: {join_names(users)}."
    message = f"undeclared roles: {join_names(labels, most=_MAX_NAMES)}. {advice}"
    return [Finding.info("roles_undeclared", message, roles=[role.name for role in undeclared])]


def note_undeclared_databases(names: Sequence[str]) -> list[Finding]:
    """Return a note about these databases, or nothing if there are none."""
    if not names:
        return []
    listed = join_names(list(map(quote_name, names)), most=_MAX_NAMES)
    message = f"undeclared databases: {listed}. Give each a manifest in databases, or add it to exclude_databases."
    return [Finding.info("databases_undeclared", message, objects=names)]


def note_undeclared_access(skipped: Iterable[SkippedChange], desired: DesiredState, state: Snapshot) -> list[Finding]:
    """Return a note for each skipped change that is drift, with a way to remove or to accept the access."""
    changes = select([item.change for item in skipped if item.drift], Change)
    notes = []
    sections: dict[str, Sequence[Revoke | RevokeDefault]] = {
        "grants": select(changes, Revoke),
        "default_privileges": select(changes, RevokeDefault),
    }
    for section, revokes in sections.items():
        for is_ignorable, alike in group_by(revokes, lambda revoke: can_be_ignored(revoke, desired)).items():
            for line in _list_lines(alike):
                advice = f"Declare it in {section}."
                if line.form.grant_option:
                    advice = f"Set with_grant_option: true in {section}."
                notes.append(_note_privileges(line, _make_remedy(advice, line.roles if is_ignorable else ())))

    for removal in select(changes, RemoveMember):
        member, group = removal.member.name, removal.group.name
        ignorable = [member] if can_be_ignored(removal, desired) and removal.member.oid not in state.running_as else []
        membership = f"{removal.option.upper()} OPTION on" if removal.option else "membership in"
        message = f"{quote_role(member)} keeps undeclared {membership} {quote_role(group)}"
        notes.append(_note_access(message, _make_remedy("Declare it in memberships.", ignorable), [member]))
    for reset in select(changes, SetConfig):
        key = "config" if reset.in_database is None else "database_config"
        (effect,) = select(list(reset.describe()), PropertyEffect)
        message = f"{quote_role(reset.role.name)} keeps undeclared {effect.label}, whose value may be a secret"
        hint = Remedy(advice=f"Accept it with config: unchanged, or reset it with {key}: {{}}.", only_advice=True)
        notes.append(_note_access(message, hint, [reset.role.name]))
    return notes


def _make_remedy(advice: str, ignorable: Iterable[str]) -> Remedy:
    """Return a remedy to which ``add_advice`` adds the SQL that removes the access.

    ``ignorable`` are the roles for which ``ignore_roles`` would accept the access.
    """
    others = set(ignorable) - CUSTOMER_GROUPS
    return Remedy(advice=f"{advice} {IGNORE_HINT}" if others else advice)


def _list_lines(changes: Sequence[Change]) -> list[PrivilegeLine]:
    return merge_facts(list_statement_facts(describe_changes(changes)))


def _note_privileges(line: PrivilegeLine, hint: Remedy) -> Finding:
    verb = "keeps" if len(line.roles) == 1 else "keep"
    privileges = name_privileges(line).removeprefix("the ")
    access = truncate_text(f"{privileges} {name_objects(line)}", _LONGEST_ACCESS)
    return _note_access(f"{join_roles(line.roles)} {verb} undeclared {access}", hint, line.roles)


def _note_access(message: str, hint: Remedy, roles: Iterable[str]) -> Finding:
    names = ["PUBLIC" if name == PUBLIC else name for name in roles]
    return replace(Finding.info("access_undeclared", message, roles=names), hint=hint)
