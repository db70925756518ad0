# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the conversion of LDAP search results to a manifest."""

from __future__ import annotations

import base64
import struct
from typing import Any
from unittest import mock

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._ldap import InvalidSearchResults, build_manifest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._ldap_entries import normalize_dn
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read


def user(login: str, **more: Any) -> dict[str, Any]:
    return {"dn": f"cn={login},ou=people", "objectClass": ["top", "person"], "cn": login, "uid": login, **more}


def group(name: str, *members: str, **more: Any) -> dict[str, Any]:
    listed = members[0] if len(members) == 1 else list(members)
    return {"dn": f"cn={name},ou=groups", "objectClass": "groupOfNames", "cn": name, "member": listed, **more}


def list_editors(*entries: dict[str, Any], name: str = "editors") -> list[Any]:
    manifest = build_manifest(list(entries), {name: "shop_editor"}, "staff")
    assert manifest["memberships"][0]["members"] == manifest["memberships"][1]["members"]
    read(manifest)
    members: list[Any] = manifest["memberships"][0]["members"]
    return members


@pytest.mark.parametrize("ignore", ["bob,svc", " Bob , svc", ["bob", "svc"]])
def test_ignored_logins_can_be_separated_by_commas(ignore: str | list[str]) -> None:
    users = [user("ann"), user("bob"), user("svc")]
    entries = [*users, group("editors", *(each["dn"] for each in users))]
    manifest = build_manifest(entries, {"editors": "shop_editor"}, "staff", ignore=ignore)
    assert [membership["members"] for membership in manifest["memberships"]] == [["ann"], ["ann"]]
    assert manifest["memberships"][0]["except"][:2] == ["bob", "svc"]


def test_manifest_has_logins_and_groups() -> None:
    entries = [user("alice"), user("bob"), user("carol"), group("editors", "cn=alice,ou=people")]
    entries.append(group("readers", "cn=alice,ou=people", "cn=bob,ou=people"))
    assert build_manifest(entries, {"editors": "shop_editor", "readers": "shop_reader"}, "staff", ignore="Carol") == {
        "roles": [{"name": "staff"}],
        "memberships": [
            {
                "role": "staff",
                "members": ["alice", "bob"],
                "manage_logins": True,
                "terminate_sessions": False,
                "except": ["carol", "Carol"],
            },
            {"role": "shop_editor", "members": ["alice"], "exclusive": True},
            {"role": "shop_reader", "members": ["alice", "bob"], "exclusive": True},
        ],
    }


def test_nested_and_cyclic_groups() -> None:
    entries = [user("alice"), user("bob"), group("editors", "cn=alice,ou=people", "cn=inner,ou=groups")]
    assert list_editors(*entries, group("inner", "cn=editors,ou=groups", "cn=bob,ou=people")) == ["alice", "bob"]


def test_active_directory_groups() -> None:
    """Groups also have a sAMAccountName, and the member lists of large groups are truncated."""
    alice = {**user("Alice", sAMAccountName="Alice", memberOf="CN=Inner,OU=Groups"), "uid": "other"}
    gone = user("bob", sAMAccountName="bob", memberOf="CN=Inner,OU=Groups", userAccountControl="514")
    machine = {**user("db1$", memberOf="CN=Inner,OU=Groups"), "objectClass": ["person", "computer"]}
    inner = {"dn": "CN=Inner,OU=Groups", "objectClass": ["top", "group"], "sAMAccountName": "Inner"}
    outer = {**inner, "dn": "CN=Editors,OU=Groups", "cn": "Editors", "sAMAccountName": "Editors"}
    assert list_editors(alice, gone, machine, {**inner, "memberOf": "CN=Editors,OU=Groups"}, outer) == ["alice"]


def sid(rid: int, domain: int = 4_000_000_001) -> str:
    """Return an objectSid as ldap_search does with base64_attributes."""
    return base64.b64encode(bytes([1, 5, 0, 0, 0, 0, 0, 5]) + struct.pack("<5I", 21, domain, 22, 33, rid)).decode()


def test_primary_group_counts_within_its_domain() -> None:
    entries = [
        user("direct", objectSid=sid(1100), primaryGroupID="1200"),
        user("nested", objectSid="S-1-5-21-4000000001-22-33-1101", primaryGroupID=1201),
        user("disabled", objectSid=sid(1102), primaryGroupID="1200", userAccountControl="514"),
        user("foreign", objectSid=sid(1103, domain=4_000_000_002), primaryGroupID="1200"),
        user("other", objectSid=sid(1104), primaryGroupID="513"),
        user("hidden", primaryGroupID="513"),
        group("editors", "cn=inner,ou=groups", objectClass="group", objectSid=sid(1200)),
        group("inner", objectClass="group", objectSid=sid(1201)),
        group("unmapped", objectClass="group"),
    ]
    assert list_editors(*entries) == ["direct", "nested"]


@pytest.mark.parametrize("unusable", [[], "", "AQ==", sid(1)[:-4], base64.b64decode(sid(1)).decode(errors="replace")])
def test_primary_group_is_not_guessed_without_a_sid(unusable: Any) -> None:
    for of_user, of_group in ((unusable, sid(1200)), (sid(1100), unusable)):
        alice = user("alice", objectSid=of_user, primaryGroupID="1200")
        with pytest.raises(InvalidSearchResults, match=r"(?s)objectSid.*base64_attributes"):
            list_editors(alice, group("editors", objectClass="group", objectSid=of_group))


def test_posix_primary_group_is_not_read() -> None:
    editors = group("editors", objectClass="posixGroup", gidNumber="7", memberUid="bob")
    assert list_editors(user("alice", gidNumber="7"), user("bob"), editors) == ["bob"]


def test_ranged_group_is_completed_or_refused() -> None:
    editors = group("editors")
    first = {**editors, "member;range=0-0": "cn=alice,ou=people"}
    alice, bob = (user(name, memberOf=editors["dn"]) for name in ("alice", "bob"))
    assert list_editors(alice, bob, first) == ["alice", "bob"]
    assert list_editors(alice, user("bob", **{"memberOf;range=0-0": editors["dn"]}), first) == ["alice", "bob"]
    assert list_editors(user("alice"), {**editors, "Member;Range=0-*": "cn=alice,ou=people"}) == ["alice"]
    whole = {**first, "member;range=1-*": "cn=bob,ou=people"}
    assert list_editors(user("alice"), user("bob"), whole) == ["alice", "bob"]
    assert list_editors(user("alice"), first, group("small", "cn=alice,ou=people"), name="small") == ["alice"]

    unrelated = group("admins", memberOf="cn=root,ou=groups")
    for entries in (
        [user("alice"), user("bob"), unrelated, first],
        [user("alice"), bob, first],
        [user("bob"), first],
        [user("bob"), {**editors, "member;range=1-*": "cn=bob,ou=people"}],
    ):
        for name in ("editors", "outer"):
            with pytest.raises(InvalidSearchResults, match='member list of group "cn=editors,ou=groups" is truncated'):
                list_editors(*entries, group("outer", editors["dn"]), name=name)


def test_posix_groups_list_logins() -> None:
    entry = {"dn": "cn=editors,ou=groups", "objectClass": "posixGroup", "cn": "editors", "memberUid": ["Alice", "gone"]}
    assert list_editors(user("alice"), entry) == ["alice"]
    users = [user(name, uid=[name, "alice", f"{name}2"]) for name in ("carol", "dave")]
    assert list_editors(user("alice"), *users, {**entry, "memberUid": ["dave2", "alice"]}) == ["alice"]
    assert list_editors(user("bob"), *users, {**entry, "memberUid": ["bob", "alice"]}) == ["bob"]


@pytest.mark.parametrize(
    ("state", "active"),
    [
        ({"nsAccountLock": "TRUE"}, {"nsAccountLock": "FALSE"}),
        ({"pwdAccountLockedTime": "000001010000Z"}, {"pwdAccountLockedTime": "20260101000000Z"}),
    ],
)
def test_disabled_accounts_are_omitted(state: dict[str, str], active: dict[str, str]) -> None:
    users = user("alice", **state), user("bob", **active)
    assert list_editors(*users, group("editors", "cn=alice,ou=people", "cn=bob,ou=people")) == ["bob"]


@pytest.mark.parametrize(
    ("state", "active"),
    [
        ({"accountExpires": "132539328000000000"}, {"accountExpires": "9223372036854775807"}),
        ({"accountExpires": "132539328000000000"}, {"accountExpires": "0"}),
        ({"shadowExpire": "18628"}, {"shadowExpire": "-1"}),
        ({"krbPrincipalExpiration": "20210101000000Z"}, {"krbPrincipalExpiration": "99990101000000.0Z"}),
    ],
)
def test_account_expiry_becomes_until(state: dict[str, str], active: dict[str, str]) -> None:
    editors = group("editors", "cn=alice,ou=people", "cn=bob,ou=people")
    entries = user("alice", **state), user("bob", **active), editors
    # One day after the expiry, which is within the clock tolerance.
    with mock.patch("time.time", return_value=18629 * 86_400):
        assert list_editors(*entries) == [{"name": "alice", "until": "2021-01-01T00:00:00+00:00"}, "bob"]
    assert list_editors(*entries, user("another", uid="alice")) == ["bob"]


@pytest.mark.parametrize(
    "other", ["CN=Doe\\, Zo\u00eb,OU=People", "cn=doe\\2c zo\\c3\\ab , ou = people", "cn=Doe\\2C  Zo\u00eb,ou=people"]
)
def test_equivalent_dns_are_equal(other: str) -> None:
    assert normalize_dn(other) == normalize_dn("cn=doe\\, zo\u00eb,ou=people")
    assert normalize_dn("cn=doe,cn=zo\u00eb,ou=people") != normalize_dn(other)


def test_similar_dns_stay_distinct() -> None:
    assert normalize_dn(r"cn=a\\,ou=b") != normalize_dn(r"cn=a\,ou=b")
    assert normalize_dn("cn=Hans Strau\u00df") != normalize_dn("cn=Hans Strauss")
    assert normalize_dn("cn=al\\5Cice") == normalize_dn("cn=al\\\\ice") != normalize_dn("cn=alice")


@pytest.mark.parametrize(
    ("entries", "name", "message"),
    [
        ([], "editors", "no active users"),
        (
            [user("alice"), group("editors", "x")],
            "editor",
            'group "editor" is not .*\nHint: Perhaps you meant "editors"',
        ),
        ([user("a"), group("e", "x"), group("e", "x", dn="cn=e,ou=old")], "e", 'group name "e" is ambiguous'),
    ],
)
def test_incomplete_or_ambiguous_results_are_rejected(entries: list[Any], name: str, message: str) -> None:
    with pytest.raises(InvalidSearchResults, match=message):
        list_editors(*entries, name=name)


BOSS, IVY, BOB = (f"cn={name},ou=people" for name in ("boss", "ivy", "bob"))


@pytest.mark.parametrize("uid", [BOSS, ["ivy", BOSS]])
@pytest.mark.parametrize("attribute", ["member", "uniqueMember"])
def test_member_matches_only_dns(attribute: str, uid: Any) -> None:
    editors = group("editors", **{attribute: [BOSS, "bob"]})
    assert list_editors(user("boss"), user("ivy", uid=uid), user("bob"), editors) == ["boss"]


def test_member_of_is_not_redirected_by_a_uid() -> None:
    boss = user("boss", memberOf="cn=editors,ou=groups")
    assert list_editors(boss, user("ivy", uid=["ivy", BOSS]), group("editors")) == ["boss"]


@pytest.mark.parametrize("value", [IVY, "cn=inner,ou=groups", "former_boss"])
def test_member_uid_matches_only_logins(value: str) -> None:
    ivy = user("ivy", uid=["ivy", "former_boss"])
    editors = group("editors", memberUid=["bob", value])
    assert list_editors(ivy, user("bob"), group("inner", IVY), editors) == ["bob"]


@pytest.mark.parametrize("state", [{}, {"nsAccountLock": "TRUE"}, {"shadowExpire": "1"}])
@pytest.mark.parametrize("members", [{"member": [IVY, BOB]}, {"member": [BOSS, BOB]}, {"memberUid": ["boss", "bob"]}])
def test_duplicate_login_is_granted_to_neither_user(members: dict[str, Any], state: dict[str, str]) -> None:
    entries = [user("boss", **state), user("ivy", uid="Boss"), user("bob"), group("editors", **members)]
    assert list_editors(*entries) == ["bob"]
    assert list_editors(*reversed(entries)) == ["bob"]


def test_overlapping_searches_skip_only_users_whose_entries_disagree() -> None:
    first = [user("bob"), user("ivy"), user("boss")]
    second = [user("bob"), user("ivy", uid="other"), user("boss", nsAccountLock="TRUE")]
    assert list_editors(*first, *second, group("editors", BOB, IVY, BOSS)) == ["bob"]


@pytest.mark.parametrize(
    "attributes",
    [
        *({"uid": uid} for uid in ("x" * 64, "", "public", "a*", "pg_monitor", "staff", "shop_editor", "{{ x }}")),
        {"shadowExpire": "never"},
        {"accountExpires": "9" * 400},
        {"uid": [], "cn": "editors"},
    ],
)
def test_invalid_user_does_not_block_the_others(attributes: dict[str, Any]) -> None:
    assert list_editors(user("ivy", **attributes), user("bob"), group("editors", IVY, BOB)) == ["bob"]


def test_user_entry_cannot_act_as_a_group() -> None:
    assert list_editors(user("boss", member=IVY), user("ivy"), group("editors", BOSS)) == ["boss"]
