# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Account for every GRANT, REVOKE and role attribute, so that a gap in the access model cannot hide a change."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache, partial

from ...access.changes import ADMIN, MEMBER, ROW_VISIBILITY, SET_ROLE
from ...common.grouping import group_by, select
from ...common.privileges import ACCESS_ATTRIBUTES
from ...model.effects import (
    Effect,
    MembershipEffect,
    PrivilegeEffect,
    PropertyEffect,
)
from .grouping import Fact
from .holdings import Holdings, PrivilegeSource
from .lines import ATTRIBUTE, MEMBERSHIP, Action, Cause, Form

INHERIT = "INHERIT"

_MEMBERSHIP_OPTIONS = {"admin": ADMIN, "inherit": INHERIT, "set": SET_ROLE}

#: The action to report for a statement that no change in effective access accounts for.
_STATEMENT_ACTIONS = {Action.GAIN: Action.GRANT, Action.LOSE: Action.REVOKE}


def list_statement_facts(effects: Sequence[Effect]) -> list[Fact]:
    """Return a fact for each role's grants and revokes, as if every statement changed its access."""
    facts = list(_list_attributes(effects))
    for membership in select(effects, MembershipEffect):
        facts += _list_membership(membership)
    for effect in select(effects, PrivilegeEffect):
        roles = _get_names(effect.role)
        for form in _choose_forms(effect):
            for qualifier in effect.columns or (effect.creator,):
                facts.append(Fact(form, roles, effect.privileges, effect.schema, effect.names or ("",), qualifier))
    return facts


def find_unreported(
    statements: Iterable[Fact], effective: Iterable[Fact], before: Holdings, after: Holdings
) -> list[Fact]:
    """Return the parts of the statement facts that no effective fact reports.

    Such a statement is called redundant only if the ACLs and memberships prove it. It is not enough that the access
    model considers a privilege unusable, because the model can be wrong.

    Args:
        statements: The result of ``list_statement_facts``.
        effective: The changes in effective access.
        before: The privileges before the plan.
        after: The privileges after the plan.
    """
    reported = _index_by_target(effective)

    unreported = []
    for fact in statements:
        if fact.form.action not in _STATEMENT_ACTIONS:
            unreported.append(fact)
            continue
        (role,) = fact.roles
        names: dict[tuple[PrivilegeSource | None, frozenset[str]], list[str]] = defaultdict(list)
        for name in fact.names:
            remaining = fact.privileges
            for other in reported.get(_get_target(fact, name), ()):
                if role in other.roles:
                    remaining -= _get_covered(other)
            for source, same in group_by(remaining, partial(_find_other_source, fact, name, before, after)).items():
                names[source, frozenset(same)].append(name)
        for (source, privileges), found in names.items():
            form = fact.form._replace(action=_STATEMENT_ACTIONS[fact.form.action])
            if source is not None:
                form = form._replace(redundant=True, source=source.phrase, until=source.until)
            unreported.append(fact._replace(form=form, privileges=privileges, names=tuple(found)))
    return unreported


def _find_other_source(
    fact: Fact, name: str, before: Holdings, after: Holdings, privilege: str
) -> PrivilegeSource | None:
    """Return a source other than the statement's grant from which a role has a privilege before and after."""
    without, with_grant = (before, after) if fact.form.action is Action.GAIN else (after, before)
    sources = without.list_sources(fact, name, privilege)
    others = {source.phrase for source in with_grant.list_sources(fact, name, privilege)} if sources else set()
    if not others:
        return None
    if fact.form.action is Action.LOSE:
        return sources[0]
    # The grant may be what keeps the role's access when the same plan removes its source.
    lasting = [source for source in sources if source.phrase in others]
    return lasting[0] if lasting else sources[0]._replace(until="this plan")


def _index_by_target(effective: Iterable[Fact]) -> dict[object, list[Fact]]:
    """Index facts by their target. Those that would also occur without a statement for the role are omitted."""
    reported: dict[object, list[Fact]] = defaultdict(list)
    for fact in effective:
        form = fact.form
        if form.how != ROW_VISIBILITY and form.cause in (Cause.NONE, Cause.TRANSFER) and not form.ordinary:
            for name in fact.names:
                reported[_get_target(fact, name)].append(fact)
    return reported


def _get_target(fact: Fact, name: str) -> object:
    form = fact.form
    return form.action, form.kind, form.future, form.grant_option, form.database, fact.schema, name, fact.qualifier


def _get_covered(fact: Fact) -> frozenset[str]:
    """Return the privileges that a fact reports. A membership's line also covers its INHERIT and SET options."""
    if MEMBER in fact.privileges:
        return fact.privileges | {INHERIT, SET_ROLE}
    return fact.privileges


@lru_cache(maxsize=1000)  # A role can have thousands of facts, which then share one set.
def _get_names(role: str) -> frozenset[str]:
    return frozenset({role})


def _choose_forms(effect: PrivilegeEffect) -> list[Form]:
    """Return a form for the privilege and one for its grant option, if the statement changes them."""
    action = Action.GAIN if effect.granted else Action.LOSE
    form = Form(
        action, effect.kind, future=bool(effect.creator), grant_option=effect.grant_option, database=effect.database
    )
    if effect.transient:
        return [form._replace(action=Action.HOLD)]
    if effect.compensating:
        return [form._replace(action=_STATEMENT_ACTIONS[action], redundant=True)]
    if effect.grant_option and not effect.option_only:
        return [form._replace(grant_option=False), form]
    return [form]


def _list_membership(effect: MembershipEffect) -> Iterator[Fact]:
    form = Form(Action.GAIN if effect.granted else Action.LOSE, MEMBERSHIP)
    fact = Fact(form, _get_names(effect.role), frozenset({MEMBER}), "", (effect.group,))
    if effect.regranted:
        yield fact._replace(form=form._replace(action=_STATEMENT_ACTIONS[form.action], redundant=True))
    if effect.whole:
        yield fact
    for option, value in effect.options.items():
        if value and (effect.granted or not effect.whole):
            yield fact._replace(privileges=frozenset({_MEMBERSHIP_OPTIONS[option]}))


def _list_attributes(effects: Sequence[Effect]) -> Iterator[Fact]:
    for effect in select(effects, PropertyEffect):
        # The line about a new role already identifies it as a login.
        is_new_login = effect.key == ("login",) and effect.before is None
        if effect.key[0] in ACCESS_ATTRIBUTES and not is_new_login:
            form = Form(Action.GAIN if effect.after else Action.LOSE, ATTRIBUTE)
            yield Fact(form, _get_names(effect.role), frozenset({effect.label}), "", ("",))
