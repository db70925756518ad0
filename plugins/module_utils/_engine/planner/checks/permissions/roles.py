# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check whether the admin login can create and change roles (user.c in PostgreSQL).

Before PostgreSQL 16 CREATEROLE is enough for every role that is neither a superuser nor for replication. Since then it
takes ADMIN OPTION on the role as well, and some attributes are given only by roles that have them.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ....common.problems import Problem
from ....model.changes import AlterRole, Change, CommentRole, CreateRole, SetConfig, SetPassword
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority

#: Attributes that only superusers change before PostgreSQL 16.
_SUPERUSERS_ONLY = ("superuser", "replication", "bypassrls")

#: Attributes that from PostgreSQL 16 on only roles change that have them.
_OWN_ONLY = ("createdb", "replication", "bypassrls")


def check_roles(changes: Sequence[Change], state: Snapshot, authority: Authority) -> list[Problem]:
    """Return a problem for each right that the admin login lacks to create or change a role.

    ``state`` is the one before the plan.
    """
    if authority.is_superuser(state.server.current_user):
        return []
    problems: dict[tuple[str, str], Problem] = {}
    for change in changes:
        if isinstance(change, (CreateRole, AlterRole, CommentRole, SetConfig, SetPassword)):
            missing = [*_rights_to_role(change, state, authority)]
            if isinstance(change, (CreateRole, AlterRole)):
                missing = [*_rights_to_attributes(change, state, authority), *missing]
            for message, hint in missing:
                problem = hints.problem(change.role, f"role {change.role.name}", message, hint, change.source)
                problems.setdefault((change.role.name, message), problem)
    # A superuser needs none of the other rights.
    for_superusers = {problem.role for problem in problems.values() if problem.hint == hints.SUPERUSER}
    return [
        problem
        for problem in problems.values()
        if problem.hint == hints.SUPERUSER or problem.role not in for_superusers
    ]


def _rights_to_attributes(
    change: CreateRole | AlterRole, state: Snapshot, authority: Authority
) -> Iterable[tuple[str, str]]:
    """Yield a message and a hint for each attribute that the admin login cannot change."""
    name, user, before_16 = change.role.name, state.ref(state.server.current_user), state.server.version < 16
    for attribute in change.attributes:
        word = attribute.upper()
        if attribute == "superuser" or (before_16 and attribute in _SUPERUSERS_ONLY):
            yield f"only a superuser can change {word} of role {name}", hints.SUPERUSER
        elif not before_16 and attribute in _OWN_ONLY and not authority.has(user.oid, attribute):
            yield f"{user.name} cannot change {word} of role {name} without {word}", hints.attribute(user, attribute)


def _rights_to_role(
    change: CreateRole | AlterRole | CommentRole | SetConfig | SetPassword,
    state: Snapshot,
    authority: Authority,
) -> Iterable[tuple[str, str]]:
    """Yield a message and a hint for each right to the role itself that the admin login lacks."""
    name, role = change.role.name, state.roles.get(change.role.oid)
    user, before_16 = state.ref(state.server.current_user), state.server.version < 16
    creates_roles = authority.has(user.oid, "createrole")
    if role is None:
        if isinstance(change, CreateRole) and not creates_roles:
            yield f"{user.name} cannot create role {name} without CREATEROLE", _give_createrole(state, authority)
        return  # The creator of a role can do the rest.
    for_replication = before_16 and role.replication and isinstance(change, (AlterRole, SetPassword))
    if role.oid == user.oid and isinstance(change, SetConfig):
        return
    if role.oid == user.oid and isinstance(change, SetPassword) and not for_replication:
        return
    if role.superuser or for_replication:
        kind = "a superuser" if role.superuser else "for replication"
        yield f"only a superuser can change role {name}, which is {kind}", hints.SUPERUSER
        return
    if not creates_roles:
        yield f"{user.name} cannot change role {name} without CREATEROLE", _give_createrole(state, authority)
    if not before_16 and not authority.administers(user.oid, role.oid):
        hint = hints.admin_option(user, role.ref, state.server.version, authority)
        yield f"{user.name} cannot change role {name} without ADMIN OPTION on it", hint


def _give_createrole(state: Snapshot, authority: Authority) -> str:
    """Return how the admin login gets CREATEROLE: as an attribute, or by another session_role."""
    hint = hints.attribute(state.ref(state.server.current_user), "createrole")
    settable = authority.find_settable(state.server.session_user)
    able = [state.ref(role).name for role in settable if authority.has(role, "createrole")]
    return f"{hint}; or session_role: {min(able)}, which has it" if able else hint
