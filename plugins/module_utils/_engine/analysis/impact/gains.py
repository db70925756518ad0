# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Classify gains: those that are dangerous, those that are harmless, and those that the server will refuse."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from ...access.changes import ADMIN, CONNECTION_LIMIT, INDIRECT
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.obstacles import NO_POLICY
from ...access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet
from ...common.display_names import quote_name, quote_role
from ...common.grouping import group_by
from ...common.privileges import API_ROLES, is_predefined, is_provider
from .grouping import Fact
from .holdings import Holdings
from .lines import ATTRIBUTE, MEMBERSHIP, Action, Form

_ATTRIBUTE_DANGERS = {
    "SUPERUSER": "do anything on the server",
    "CREATEROLE": "create and administer roles",
    "REPLICATION": "copy all data in the cluster",
    "BYPASSRLS": "bypass row security",
}

_GROUP_DANGERS = {
    "pg_execute_server_program": "run programs on the server",
    "pg_read_server_files": "read files on the server",
    "pg_write_server_files": "write files on the server",
    "pg_read_all_data": "read every table in the cluster",
    "pg_write_all_data": "modify every table in the cluster",
}

#: Membership in any other predefined role or role of a cloud service needs attention.
_ROUTINE_GROUPS = API_ROLES | {
    "cloudsqliamserviceaccount",
    "cloudsqliamuser",
    "pg_database_owner",
    "pg_monitor",
    "pg_read_all_settings",
    "pg_read_all_stats",
    "pg_stat_scan_tables",
    "pg_use_reserved_connections",
    "rds_iam",
}


def classify_gains(facts: Iterable[Fact], before: Holdings, after: Holdings) -> list[Fact]:
    """Return the facts with ``danger``, ``ordinary`` and ``obstacle``, split wherever these differ."""
    classified = []
    for fact in facts:
        if not fact.form.adds or fact.form.future:
            classified.append(fact)
            continue
        for part in _mark_dangers(fact, before, after):
            classified += _mark_obstacles(part, after)
    return classified


def _mark_dangers(fact: Fact, before: Holdings, after: Holdings) -> Iterator[Fact]:
    form = fact.form
    if form.kind == ATTRIBUTE:
        (attribute,) = fact.privileges
        for danger, roles in group_by(fact.roles, lambda role: _find_attribute_danger(attribute, role, after)).items():
            yield fact._replace(form=form._replace(danger=danger), roles=frozenset(roles))
    elif form.kind == MEMBERSHIP:
        find_danger = _find_reachable_danger if ADMIN in fact.privileges else _find_group_danger
        yield fact._replace(form=form._replace(danger=find_danger(fact.names[0], after)))
    elif form.kind == "parameter" or fact.schema == "pg_catalog":
        yield fact._replace(form=form._replace(danger="use restricted features of the server"))
    elif form.kind == "function" and "EXECUTE" in fact.privileges:
        for marked, names in group_by(fact.names, lambda name: _mark_function(fact, name, before, after)).items():
            yield fact._replace(form=marked, names=tuple(names))
    else:
        yield fact


def _find_attribute_danger(attribute: str, role: str, after: Holdings) -> str:
    if attribute in ("LOGIN", CONNECTION_LIMIT):
        return _find_reachable_danger(role, after)
    return _ATTRIBUTE_DANGERS.get(attribute, "")


def _find_reachable_danger(name: str, after: Holdings) -> str:
    """Return a danger of a role or of its groups. Whoever can log in as the role, or grant it, may obtain those."""
    state = after.access.state
    oid = state.role_oid(name)
    roles = [] if oid is None else [state.roles[group] for group in after.access.roles.memberships.find_groups(oid)]
    for attribute, danger in _ATTRIBUTE_DANGERS.items():
        if any(getattr(role, attribute.lower()) for role in roles):
            return danger
    return min(filter(None, (_find_group_danger(role.name, after) for role in roles)), default="")


def _find_group_danger(group: str, after: Holdings) -> str:
    if after.get_bit(group) & after.access.roles.superusers[IMMEDIATE]:
        return "use the privileges of a superuser"
    if (is_predefined(group) or is_provider(group)) and group not in _ROUTINE_GROUPS:
        return _GROUP_DANGERS.get(group, "use administrative privileges")
    return ""


def _mark_function(fact: Fact, name: str, before: Holdings, after: Holdings) -> Form:
    form = fact.form
    old = before.index(fact).get(name)
    new = after.index(fact).get(name)
    if old is None or new is None:
        return form
    oid, group = new
    if oid in after.access.state.code_use.definers:
        owner = quote_role(after.access.roles.get_name(group.owner))
        return form._replace(danger=f"run SECURITY DEFINER code as {owner}")
    is_public = old[1].holders.get("EXECUTE", 0) & group.holders.get("EXECUTE", 0) & PUBLIC_BIT
    if is_public and form.action is Action.GAIN and not form.grant_option and form.how != INDIRECT:
        return form._replace(ordinary=True)
    return form


def _mark_obstacles(fact: Fact, after: Holdings) -> Iterator[Fact]:
    form = fact.form
    if form.kind not in (*TABLE_KINDS, "function") or form.how != IMMEDIATE or form.grant_option or form.ordinary:
        yield fact
        return
    if form.action is Action.GAIN and GroupKey(form.kind, fact.schema) not in after.obstructed:
        yield fact  # This is the common case, which needs no object names.
        return

    for obstacles, names in group_by(fact.names, lambda name: _list_obstacles(fact, name, after)).items():
        roles: dict[tuple[str, frozenset[str]], list[str]] = defaultdict(list)
        for role in fact.roles:
            bit = after.get_bit(role)
            messages = dict.fromkeys(fact.privileges, "")
            messages.update((privilege, message) for privilege, message, affected in obstacles if affected & bit)
            for message, privileges in group_by(messages, messages.__getitem__).items():
                roles[message, frozenset(privileges)].append(role)
        for (message, same), holders in roles.items():
            marked = form._replace(obstacle=message)
            yield fact._replace(form=marked, roles=frozenset(holders), privileges=same, names=tuple(names))


def _list_obstacles(fact: Fact, name: str, after: Holdings) -> tuple[tuple[str, str, RoleSet], ...]:
    """Return the privilege, the message and the affected roles of each obstacle on an object."""
    access = after.access
    if name not in after.index(fact):
        return ()
    oid, group = after.index(fact)[name]
    obstacles = []
    for privilege in sorted(fact.privileges):
        if group.conditions.failing or group.conditions.limits:
            for obstacle in access.list_obstacles(fact.form.kind, oid, privilege):
                # Row security has a remark of its own, and a role can call a trigger function from its own trigger.
                if obstacle.raises and obstacle.code not in (NO_POLICY, "no_effect"):
                    message = "not updatable" if obstacle.code == "not_updatable" else obstacle.message
                    obstacles.append((privilege, message, obstacle.roles))
        if fact.form.action is Action.GRANT:
            without_usage = ~access.find_schema_users(IMMEDIATE, fact.schema)
            obstacles.append((privilege, f"no USAGE on schema {quote_name(fact.schema)}", without_usage))
    return tuple(obstacles)
