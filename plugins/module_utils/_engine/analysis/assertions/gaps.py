# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find what the role of an assertion with ``must`` lacks, and whether a plan takes it away."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ...model.policy import Requirement
from .needs import Need, Needs, Use


class Gap(NamedTuple):
    """A condition that a role does not meet.

    Attributes:
        need: The condition.
        use: What fails because of it, or None if no session can act as the role.
        new: Whether the role met it before, and could make use of that.
    """

    need: Need
    use: Use | None
    new: bool


def find_gaps(requirement: Requirement, before: Needs, after: Needs, *, is_login: bool) -> Iterator[Gap]:
    """Yield the reasons why an assertion does not hold ``after`` some changes.

    Args:
        requirement: The assertion.
        before: The state against which losses are measured. If it is ``after``, no gap is new.
        after: The state to evaluate.
        is_login: Whether the role needs sessions of its own.
    """
    name = requirement.role
    coverage = after.cover(requirement)
    if requirement.verb == "connect" and not coverage.uses:
        return  # It is meant for another database.
    had_session = not before.list_session_failures(name, is_login=is_login)
    for need in after.list_session_failures(name, is_login=is_login):
        yield Gap(need, None, new=had_session)

    role, old_role = after.get_role(name), before.get_role(name)
    if role & coverage.users or (requirement.verb == "connect" and is_login):
        return
    for use in coverage.uses:
        if role & use.users or after.is_excepted(requirement, use.located):
            continue
        old = before.find_same(use) if had_session and before is not after else None
        if old is None or not old.works_partly(old_role):
            yield from (Gap(need, use, new=False) for need in use.list_unmet(role))
        else:
            known = {need.identity for need in old.list_unmet(old_role)}
            yield from (Gap(need, use, new=need.identity not in known) for need in use.list_unmet(role))
