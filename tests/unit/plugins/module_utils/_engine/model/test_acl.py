# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test PostgreSQL's ACL semantics on small examples. The server tests compare them with a real server."""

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
    """Parse SELECT entries in psql's notation, without the privilege letter.

    In ``a*/o b/a``, o granted SELECT to a with grant option, and a granted it to b.
    """
    found: MutableEntries = {}
    for item in text.split():
        grantee, _slash, grantor = item.partition("/")
        found[Entry(ROLES[grantee.rstrip("*")], "SELECT", ROLES[grantor])] = grantee.endswith("*")
    return found


def members(**groups: str) -> Callable[[int, int], bool]:
    """Return the roles whose privileges each role inherits. ``a="b"`` makes a a member of b."""
    inherited: dict[int, set[int]] = {ROLES[name]: {ROLES[other] for other in of} for name, of in groups.items()}
    return lambda role, other: role == other or other in inherited.get(role, ())


NOBODY = members()


# GRANT, REVOKE and OWNER TO


def test_a_grant_keeps_the_grant_option() -> None:
    found = entries("a*/o")
    grant(found, Entry(A, "SELECT", OWNER), False)
    assert found == entries("a*/o")


def test_entry_provides_and_requires_a_grant_option() -> None:
    entry = Entry(B, "SELECT", A)
    assert (entry.gives, entry.needs) == ((B, "SELECT"), (A, "SELECT"))


def test_revoke_reports_whether_a_grant_option_was_removed() -> None:
    found = entries("a*/o b/o")
    assert revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    assert not revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    assert not revoke(found, Entry(B, "SELECT", OWNER))
    assert not revoke(found, Entry(C, "SELECT", OWNER), option_only=True)
    assert found == entries("a/o")


def test_new_owner_replaces_the_old_one() -> None:
    assert change_owner(entries("o/o a/o c/b"), OWNER, D) == entries("d/d a/d c/b")


def test_entries_that_become_equal_merge_and_keep_the_grant_option() -> None:
    assert change_owner(entries("o/o d*/o"), OWNER, D) == entries("d*/d")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("a*/o b*/a c/b", "a/o"),
        # b also has the grant option from another role.
        ("a*/o b*/a b*/o c/b", "a/o b*/o c/b"),
        ("a*/o a*/d d*/o c/a", "a/o a*/d d*/o c/a"),
        # a and b granted the option to each other.
        ("a*/o b*/a a*/b c/b", "a/o b*/a a*/b c/b"),
    ],
)
def test_cascade_removes_grants_without_a_supporting_grant_option(before: str, after: str) -> None:
    found = entries(before)
    revoke(found, Entry(A, "SELECT", OWNER), option_only=True)
    cascade(found, (A, "SELECT"), OWNER, NOBODY)
    assert found == entries(after)


@pytest.mark.parametrize("groups", [{"a": "o"}, {"a": "d"}])
def test_cascade_keeps_grants_supported_by_an_inherited_grant_option(groups: dict[str, str]) -> None:
    found = entries("a/o b/a d*/o")
    cascade(found, (A, "SELECT"), OWNER, members(**groups))
    assert found == entries("a/o b/a d*/o")


def test_dropped_roles_are_removed_as_grantees_and_grantors() -> None:
    assert drop_roles(entries("a*/o b/a c/o"), {A}) == entries("c/o")


# Grantors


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


def test_supporting_grant_options_are_found() -> None:
    above = find_options_above(entries("a*/o b*/a c*/b d*/o c/d"), (C, "SELECT"), OWNER)
    assert above == {(A, "SELECT"), (B, "SELECT"), (C, "SELECT")}


def test_depth_is_the_number_of_grants_from_the_owner() -> None:
    chain = entries("a*/o b*/a c*/b c*/a d/c")
    assert measure_depths(chain, OWNER) == {(A, "SELECT"): 1, (B, "SELECT"): 2, (C, "SELECT"): 2}
    assert measure_depths(entries("b*/a"), OWNER, [(A, "SELECT")]) == {(A, "SELECT"): 1, (B, "SELECT"): 2}


def test_grant_option_on_the_table_does_not_shorten_a_chain_on_the_column() -> None:
    on_table = [(A, "SELECT"), (B, "SELECT"), (C, "SELECT")]
    depths = measure_depths(entries("a*/o b*/a d/b"), OWNER, on_table)
    assert depths == {(A, "SELECT"): 1, (B, "SELECT"): 2, (C, "SELECT"): 1}


# Comparison


def test_held_privileges_are_merged_across_grantors() -> None:
    assert merge_grantors(OWNER, entries("b/o b*/a c/a")) == entries("b*/o c/o")


def test_entries_and_grant_options_can_be_missing() -> None:
    assert find_missing(entries("a*/o b/o c/o d*/o"), entries("a/o b*/o d*/o")) == entries("a*/o c/o")


# ACLs


def test_acl_lookup_by_grantee_includes_every_grantor() -> None:
    acl = Acl(entries("b/o b*/a a*/o"))
    assert acl.of(B) == {"SELECT": {OWNER: False, A: True}}
    assert set(acl.grantees()) == {A, B}
    assert acl.of(C) == {}
    assert Acl().grantees() == {}


def test_acls_are_compared_by_their_entries() -> None:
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
def test_default_acl_includes_the_public_privileges_of_the_object_type(kind: str, public: set[str]) -> None:
    found = default_acl(kind, OWNER, 17)
    assert set(found.of(PUBLIC_OID)) == public
    assert set(found.of(OWNER)) == KINDS[kind].privileges_on(17)
    assert not found.explicit
    assert all(entry.grantor == OWNER and not option for entry, option in found.entries.items())


@pytest.mark.parametrize(("version", "there"), [(16, False), (17, True), (18, True)])
def test_default_table_acl_includes_maintain_in_17_and_later(version: int, there: bool) -> None:
    assert ("MAINTAIN" in default_acl("table", OWNER, version).of(OWNER)) is there


def test_acls_share_the_index_of_a_grantee_only_if_its_entries_are_equal() -> None:
    first = Acl(entries("b/a a*/o b/o"))
    second = Acl(entries("a*/o b/a b*/o"))
    assert first.of(A) is second.of(A)
    assert list(first.grantees()) == [A, B]
    assert list(first.of(B)["SELECT"].items()) == [(OWNER, False), (A, False)]
    assert second.of(B) == {"SELECT": {OWNER: True, A: False}}
