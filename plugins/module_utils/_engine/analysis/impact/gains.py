# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Classify gains: those that are dangerous, those that are harmless, and those that the server will refuse."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from ...access.changes import INDIRECT
from ...access.effective import NO_EFFECT
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.obstacles import NO_POLICY
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet
from ...common.display_names import quote_name, quote_role
from ...common.grouping import group_by
from .grouping import Fact
from .holdings import Holdings
from .lines import ATTRIBUTE, Action, Form
from .privileged import ATTRIBUTE_DANGERS, RESTRICTED_FEATURES

_TRIGGERS = "create triggers that run as other roles"

#: Only an existing role gains LOGIN, and someone may have disabled it on purpose.
_ATTRIBUTE_DANGERS = {**ATTRIBUTE_DANGERS, "LOGIN": "log in"}


def classify_gains(facts: Iterable[Fact], before: Holdings, after: Holdings) -> list[Fact]:
    """Return the facts with ``danger``, ``ordinary`` and ``obstacle``, split wherever these differ."""
    classified = []
    for fact in facts:
        if not fact.form.adds:
            classified.append(fact)
        elif fact.form.future:
            classified += _mark_triggers(fact, after)
        else:
            for part in _mark_dangers(fact, before, after):
                classified += _mark_obstacles(part, after)
    return classified


def _mark_dangers(fact: Fact, before: Holdings, after: Holdings) -> Iterator[Fact]:
    form = fact.form
    if form.kind == ATTRIBUTE:
        (attribute,) = fact.privileges
        yield fact._replace(form=form._replace(danger=_ATTRIBUTE_DANGERS.get(attribute, "")))
    elif form.kind == "parameter" or fact.schema == "pg_catalog":
        yield fact._replace(form=form._replace(danger=RESTRICTED_FEATURES))
    elif "EXECUTE" in fact.privileges:
        for marked, names in group_by(fact.names, lambda name: _mark_function(fact, name, before, after)).items():
            yield fact._replace(form=marked, names=tuple(names))
    else:
        yield from _mark_triggers(fact, after)


def _mark_triggers(fact: Fact, after: Holdings) -> Iterator[Fact]:
    """Mark TRIGGER as dangerous, except for the roles that can act as the owner anyway."""
    if "TRIGGER" not in fact.privileges or "TRIGGER" in NO_EFFECT.get(fact.form.kind, ()):
        yield fact
        return

    def get_owner(name: str) -> RoleSet:
        if fact.form.future:
            return after.get_bit(fact.qualifier) & ~PUBLIC_BIT
        found = after.index(fact).get(name)
        return found[1].owner if found else 0

    for owner, names in group_by(fact.names, get_owner).items():
        acting = after.access.roles.reach(AFTER_SET_ROLE, owner)
        others = frozenset(role for role in fact.roles if not after.get_bit(role) & acting)
        for roles, danger in ((fact.roles - others, ""), (others, _TRIGGERS)):
            if roles:
                yield fact._replace(form=fact.form._replace(danger=danger), roles=roles, names=tuple(names))


def _mark_function(fact: Fact, name: str, before: Holdings, after: Holdings) -> Form:
    form = fact.form
    old = before.index(fact).get(name)
    new = after.index(fact).get(name)
    if old is None or new is None:
        return form
    oid, group = new
    if oid in after.access.code_use.definers:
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
