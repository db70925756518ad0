# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Judge lent access: which loans last, which are over, and whether a new one is allowed."""

from __future__ import annotations

from typing import Collection, Dict, Iterator, List, Mapping, Optional, Sequence, Set, Tuple

from ..catalog.loans import Note
from ..catalog.memberships import Memberships
from ..catalog.state import State
from ..common.grouping import select
from ..common.patterns import matches_any
from ..common.privileges import is_predefined
from ..common.problems import Problem, join_names
from ..common.records import replace
from ..common.timestamps import instant
from ..manifest.options import LoanRequest
from ..manifest.policy import Loan, Policy
from .memberships import RowKey, can_borrow
from .model import Plan, RemoveMember

HOUR = 3600 * 1_000_000

#: Predefined roles with which a login can make itself a superuser, and so keep its access.
_TOO_STRONG = {"pg_execute_server_program", "pg_write_server_files", "pg_read_server_files", "pg_create_subscription"}


def apply_loans(policy: Policy, state: State, notes: Sequence[Note], returned: Optional[Tuple[str, str]]) -> Policy:
    """Return the policy with the loans that are there: those that last, and those that are to be taken back.

    ``returned``: group and member of a loan that ends now. What the manifest gives anyway, or no longer lends, is left
    to the other rules. Only the manifest that declares a group says whether it can be lent.
    """
    now = state.server.clock or 0
    loans: Dict[RowKey, Loan] = {}
    lent: Set[RowKey] = set()
    for note in notes:
        if note.grantor is None or note.group not in state.roles or note.member not in state.roles:
            continue
        group, member = state.ref(note.group).name, state.ref(note.member).name
        row = note.group, note.member, note.grantor if state.server.version >= 16 else None
        lent.add(row)
        person = policy.roles.get(member)
        if (group, member) in policy.edges or (person is not None and person.ended):
            continue
        role = policy.roles.get(group)
        lending = role.lend if role is not None else None
        until = note.until if lending is None else min(note.until, note.first + lending.hours * HOUR)
        loan = Loan(group, member, note.first, until, note.reason, note.asked_by, note.approved_by)
        if until <= now or (group, member) == returned:
            loan = replace(loan, over=True)
        elif (lending is None and _is_declared(group, policy)) or member in policy.leaving:
            continue
        loans[row] = loan
    return replace(policy, loans=loans, lent=frozenset(lent))


def _is_declared(name: str, policy: Policy) -> bool:
    return name in policy.roles and not policy.roles[name].external


def find_possible_loans(policy: Policy, state: State) -> Set[RowKey]:
    """Return the memberships that the policy would revoke, and that another manifest may have lent."""
    found: Set[RowKey] = set()
    for row in state.memberships if policy.exclusive or policy.member_of or policy.ended_edges else ():
        if row.admin or row.set or row.member not in state.roles or not state.roles[row.member].login:
            continue
        edge = group, member = state.ref(row.group).name, state.ref(row.member).name
        if _is_declared(member, policy) and not policy.roles[member].attributes.get("login"):
            continue
        revoked = group in policy.exclusive or member in policy.member_of or edge in policy.ended_edges
        if revoked and not (edge in policy.edges or member in policy.leaving or _is_declared(group, policy)):
            found.add(row.key)
    return found


def list_lasting(policy: Policy, plan: Plan) -> Tuple[Loan, ...]:
    """Return the loans that are there after a plan."""
    ending = {(change.group.name, change.member.name) for change in select(plan.changes, RemoveMember)}
    return tuple(loan for loan in policy.loans.values() if not loan.over and (loan.group, loan.member) not in ending)


def find_loan(notes: Sequence[Note], group: int, member: int) -> Optional[Note]:
    """Return the note about a membership that is lent now."""
    return next((note for note in notes if (note.group, note.member) == (group, member) and note.grantor), None)


def judge_request(
    request: LoanRequest,
    policy: Policy,
    state: State,
    current: Optional[Note],
    first: Optional[int],
    owned: Mapping[int, int],
    lasting: Mapping[int, str],
) -> Iterator[Problem]:
    """Return what speaks against lending a group.

    ``current``: the loan that this one extends. ``first``: when the first of the loans began that it follows.
    ``owned``: how many objects roles own. ``lasting``: a privilege of each role that can leave access for good.
    """
    now = state.server.clock or 0
    group, member = state.role_oid(request.group), state.role_oid(request.to)
    role = policy.roles.get(request.group)
    lending = role.lend if role is not None else None
    if lending is None:
        known = sorted(name for name, other in policy.roles.items() if other.lend is not None)
        hint = f"It lends {join_names(known)}." if known else "A role there needs lend: {to: [...], hours: ...}."
        message = f"the manifest does not lend it in {state.server.database}"
        yield Problem(path="lend.group", role=request.group, message=message, hint=hint)
        return
    for key, name, oid in (("group", request.group, group), ("to", request.to, member)):
        if oid is None:
            message, hint = f'role "{name}" does not exist', "Apply the manifest first, or correct the name."
            yield Problem(path=f"lend.{key}", role=name, message=message, hint=hint, code="object_missing")
    if group is None or member is None:
        return
    reached = Memberships(state)
    if not state.roles[member].login:
        yield Problem(path="lend.to", role=request.to, message=f"{request.to} cannot log in")
    elif not can_borrow(reached, state, member, lending):
        message = f"{request.to} is not in {join_names(lending.to)}, to which the manifest lends {request.group}"
        yield Problem(path="lend.to", role=request.to, message=message)
    if current is None and any((row.group, row.member) == (group, member) for row in state.memberships):
        message = f"{request.to} is a member of {request.group} already"
        yield Problem(path="lend.to", role=request.to, message=message)
    began = now if first is None else first
    left = (began + lending.hours * HOUR - now) // HOUR
    if request.hours > left:
        message = f"{request.group} can be lent for {lending.hours} hours at most"
        if first is not None:
            message += f", and {request.to} has had it since {instant(first)[:16]} UTC"
        most = f"{left} hours or less" if left > 1 else "1 hour"
        hint = f"Ask for {most}." if left > 0 else "Lend it again an hour after it was taken back."
        yield Problem(path="lend.hours", role=request.to, message=message, hint=hint)
    if not request.reason:
        yield Problem(path="lend.reason", message="is required", hint="Say why, for example with a ticket's number.")
    if request.approved_by and request.approved_by.lower() in {
        (name or "").lower() for name in (request.asked_by, request.to)
    }:
        message = f"{request.approved_by} cannot approve their own request"
        yield Problem(path="lend.approved_by", message=message, hint="Ask another person.")
    schemas = [schema.name for schema in state.schemas.values()]
    if policy.guarantees and policy.schemas and not any(matches_any(name, [*policy.schemas]) for name in schemas):
        message = f"{state.server.database} has none of the manifest's schemas, so its guarantees cannot be checked"
        yield Problem(path="login_db", message=message, hint="Name the database that the manifest is about.")
    yield from _find_ways_to_keep(request, state, reached.find_groups(group), owned, lasting)


def _find_ways_to_keep(
    request: LoanRequest, state: State, reached: Collection[int], owned: Mapping[int, int], lasting: Mapping[int, str]
) -> Iterator[Problem]:
    """Return problems with a group whose members can give themselves something that stays."""
    administered: Set[int] = {row.member for row in state.memberships if row.admin}
    for oid in reached:
        role = state.roles[oid]
        reasons: List[str] = []
        if owned.get(oid):
            reasons.append(f"owns {owned[oid]} object{'s' if owned[oid] > 1 else ''}")
        if oid in lasting:
            reasons.append(f"has {lasting[oid]}")
        if oid in administered:
            reasons.append("can add members to a group")
        if is_predefined(role.name) and role.name in _TOO_STRONG:
            reasons.append("can become a superuser")
        if state.server.version < 16:
            # Its members can SET ROLE.
            reasons += [f"has {word}" for word in ("superuser", "createrole") if getattr(role, word)]
        if reasons:
            message = f"{role.name} {join_names(reasons)}, so {request.to} could keep access after the end"
            hint = "Take that from the role, or lend another one."
            yield Problem(path="lend.group", role=request.group, message=message, hint=hint)
