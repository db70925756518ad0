# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""PostgreSQL's rules for ACLs, each on a few entries. The server tests compare them with the server."""

from __future__ import annotations

from typing import Callable

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS, PUBLIC_OID
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import (
    Acl,
    Entry,
    MutableEntries,
    cascade,
    change_owner,
    default_acl,
    drop_roles,
    find_missing,
    find_options_above,
    grant,
    is_circular,
    measure_depths,
    merge_grantors,
    revoke,
    select_best_grantor,
)

OWNER, A, B, C, D = 1, 2, 3, 4, 5
ROLES = {"o": OWNER, "a": A, "b": B, "c": C, "d": D}


def entries(text: str) -> MutableEntries:
    """SELECT as psql shows it, without the letter: ``a*/o b/a`` is with grant option for a from o, and b has it from a."""
    found: MutableEntries = {}
    for item in text.split():
        grantee, _slash, grantor = item.partition("/")
        found[Entry(ROLES[grantee.rstrip("*")], "SELECT", ROLES[grantor])] = grantee.endswith("*")
    return found


def members(**groups: str) -> Callable[[int, int], bool]:
    """Whose privileges each role has: ``a="b"`` makes a a member of b."""
    inherited: dict[int, set[int]] = {ROLES[name]: {ROLES[other] for other in of} for name, of in groups.items()}
    return lambda role, other: role == other or other in inherited.get(role, ())


NOBODY = members()


# ---- GRANT, REVOKE and OWNER TO --------------------------------------------------------------------------------------


def test_a_grant_keeps_the_grant_option() -> None:
    found = entries("a*/o")
    grant(found, Entry(A, "SELECT", OWNER), False)
    assert found == entries("a*/o")


def test_an_entry_gives_and_needs_a_grant_option() -> None:
    entry = Entry(B, "SELECT", A)
    assert (entry.gives, entry.needs) == ((B, "SELECT"), (A, "SELECT"))


def test_a_revoke_says_whether_a_grant_option_went() -> None:
    found = entries("a*/o b/o")
    assert revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    assert not revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    assert not revoke(found, Entry(B, "SELECT", OWNER))
    assert not revoke(found, Entry(C, "SELECT", OWNER), option_only=True)
    assert found == entries("a/o")


def test_a_new_owner_takes_the_place_of_the_old_one() -> None:
    assert change_owner(entries("o/o a/o c/b"), OWNER, D) == entries("d/d a/d c/b")


def test_entries_that_become_equal_merge_and_keep_the_grant_option() -> None:
    assert change_owner(entries("o/o d*/o"), OWNER, D) == entries("d*/d")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("a*/o b*/a c/b", "a/o"),
        # b has the option from another role too.
        ("a*/o b*/a b*/o c/b", "a/o b*/o c/b"),
        ("a*/o a*/d d*/o c/a", "a/o a*/d d*/o c/a"),
        # a and b hold each other's.
        ("a*/o b*/a a*/b c/b", "a/o b*/a a*/b c/b"),
    ],
)
def test_cascade_removes_what_nobody_can_grant_any_more(before: str, after: str) -> None:
    found = entries(before)
    revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    cascade(found, (A, "SELECT"), OWNER, NOBODY)
    assert found == entries(after)


@pytest.mark.parametrize("groups", [{"a": "o"}, {"a": "d"}])
def test_cascade_keeps_what_a_role_can_still_grant_as_a_member_of_another(groups: dict[str, str]) -> None:
    found = entries("a/o b/a d*/o")
    cascade(found, (A, "SELECT"), OWNER, members(**groups))
    assert found == entries("a/o b/a d*/o")


def test_dropped_roles_neither_hold_nor_granted_anything() -> None:
    assert drop_roles(entries("a*/o b/a c/o"), {A}) == entries("c/o")


# ---- who can grant ---------------------------------------------------------------------------------------------------


def test_the_grantor_is_the_first_role_that_can_grant_everything() -> None:
    options = {(B, "SELECT"), (C, "SELECT"), (C, "UPDATE")}
    assert select_best_grantor(A, (A, B, C, OWNER), {"SELECT"}, options, OWNER) == B
    assert select_best_grantor(A, (A, B, C, OWNER), {"SELECT", "UPDATE"}, options, OWNER) == C
    assert select_best_grantor(A, (A, OWNER, B), {"SELECT"}, options, OWNER) == OWNER
    assert select_best_grantor(A, (A,), {"SELECT"}, options, OWNER) == A


def test_a_grant_option_cannot_be_granted_back() -> None:
    found = entries("a*/o b*/a")
    assert is_circular(found, Entry(A, "SELECT", B), OWNER, NOBODY)
    assert not is_circular({**found, **entries("b*/o")}, Entry(A, "SELECT", B), OWNER, NOBODY)
    assert not is_circular(found, Entry(C, "SELECT", B), OWNER, NOBODY)


def test_options_above_are_those_that_an_option_depends_on() -> None:
    above = find_options_above(entries("a*/o b*/a c*/b d*/o c/d"), (C, "SELECT"), OWNER)
    assert above == {(A, "SELECT"), (B, "SELECT"), (C, "SELECT")}


def test_depths_count_the_grants_between_the_owner_and_a_role() -> None:
    chain = entries("a*/o b*/a c*/b c*/a d/c")
    assert measure_depths(chain, OWNER) == {(A, "SELECT"): 1, (B, "SELECT"): 2, (C, "SELECT"): 2}
    assert measure_depths(entries("b*/a"), OWNER, [(A, "SELECT")]) == {(A, "SELECT"): 1, (B, "SELECT"): 2}


# ---- comparing -------------------------------------------------------------------------------------------------------


def test_what_a_role_holds_is_one_entry_whoever_granted_it() -> None:
    assert merge_grantors(OWNER, entries("b/o b*/a c/a")) == entries("b*/o c/o")


def test_entries_and_grant_options_can_be_missing() -> None:
    assert find_missing(entries("a*/o b/o c/o d*/o"), entries("a/o b*/o d*/o")) == entries("a*/o c/o")


# ---- ACLs ------------------------------------------------------------------------------------------------------------


def test_an_acl_answers_by_grantee_with_every_grantor() -> None:
    acl = Acl(entries("b/o b*/a a*/o"))
    assert acl.of(B) == {"SELECT": {OWNER: False, A: True}}
    assert set(acl.grantees()) == {A, B}
    assert acl.of(C) == {}
    assert Acl().grantees() == {}


def test_acls_are_equal_by_what_they_hold_not_by_what_was_asked() -> None:
    asked = Acl(entries("b/o"))
    asked.grantees()
    assert asked == Acl(entries("b/o"))


@pytest.mark.parametrize(
    ("kind", "public"),
    [
        ("database", {"CONNECT", "TEMPORARY"}),
        ("function", {"EXECUTE"}),
        ("type", {"USAGE"}),
        ("language", {"USAGE"}),
        ("table", set()),
        ("schema", set()),
        ("sequence", set()),
        ("large_object", set()),
    ],
)
def test_the_default_acl_gives_public_what_the_kind_gives_it(kind: str, public: set[str]) -> None:
    found = default_acl(kind, OWNER, 17)
    assert set(found.of(PUBLIC_OID)) == public
    assert set(found.of(OWNER)) == KINDS[kind].privileges_on(17)
    assert not found.explicit
    assert all(entry.grantor == OWNER and not option for entry, option in found.entries.items())


@pytest.mark.parametrize(("version", "there"), [(14, False), (16, False), (17, True), (18, True)])
def test_maintain_is_part_of_a_tables_default_from_17_on(version: int, there: bool) -> None:
    assert ("MAINTAIN" in default_acl("table", OWNER, version).of(OWNER)) is there
