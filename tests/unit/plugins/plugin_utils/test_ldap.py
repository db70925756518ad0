# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what answers of directories mean."""

from __future__ import annotations

from typing import Any
from unittest import mock

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.ldap import BadAnswer, make_manifest, normalize
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read


def person(login: str, **more: Any) -> dict[str, Any]:
    return {"dn": f"cn={login},ou=people", "objectClass": ["top", "person"], "cn": login, "uid": login, **more}


def group(name: str, *members: str, **more: Any) -> dict[str, Any]:
    listed = members[0] if len(members) == 1 else list(members)
    return {"dn": f"cn={name},ou=groups", "objectClass": "groupOfNames", "cn": name, "member": listed, **more}


def list_editors(*entries: dict[str, Any], name: str = "editors") -> list[Any]:
    manifest = make_manifest(list(entries), {name: "shop_editor"}, "staff")
    assert manifest["memberships"][0]["members"] == manifest["memberships"][1]["members"]
    read(manifest)
    members: list[Any] = manifest["memberships"][0]["members"]
    return members


def test_manifest_has_logins_and_groups() -> None:
    entries = [person("alice"), person("bob"), person("carol"), group("editors", "cn=alice,ou=people")]
    entries.append(group("readers", "cn=alice,ou=people", "cn=bob,ou=people"))
    assert make_manifest(entries, {"editors": "shop_editor", "readers": "shop_reader"}, "staff", ignore="Carol") == {
        "roles": [{"name": "staff"}],
        "memberships": [
            {
                "role": "staff",
                "members": ["alice", "bob"],
                "manage_logins": True,
                "terminate_sessions": False,
                "except": ["carol"],
            },
            {"role": "shop_editor", "members": ["alice"], "exclusive": True},
            {"role": "shop_reader", "members": ["alice", "bob"], "exclusive": True},
        ],
    }


def test_groups_in_groups_also_in_circles() -> None:
    entries = [person("alice"), person("bob"), group("editors", "cn=alice,ou=people", "cn=inner,ou=groups")]
    assert list_editors(*entries, group("inner", "cn=editors,ou=groups", "cn=bob,ou=people")) == ["alice", "bob"]


def test_groups_of_active_directory() -> None:
    """Groups have a login name, too, and large ones do not list all members."""
    alice = {**person("Alice", sAMAccountName="Alice", memberOf="CN=Inner,OU=Groups"), "uid": "other"}
    gone = person("bob", sAMAccountName="bob", memberOf="CN=Inner,OU=Groups", userAccountControl="514")
    machine = {**person("db1$", memberOf="CN=Inner,OU=Groups"), "objectClass": ["person", "computer"]}
    inner = {"dn": "CN=Inner,OU=Groups", "objectClass": ["top", "group"], "sAMAccountName": "Inner"}
    outer = {**inner, "dn": "CN=Editors,OU=Groups", "cn": "Editors", "sAMAccountName": "Editors"}
    assert list_editors(alice, gone, machine, {**inner, "memberOf": "CN=Editors,OU=Groups"}, outer) == ["alice"]
    with pytest.raises(BadAnswer, match="has more members than the directory returns"):
        list_editors(person("alice"), {**outer, "member;range=0-1499": ["cn=alice,ou=people"]})


def test_posix_groups_list_logins() -> None:
    entry = {"dn": "cn=editors,ou=groups", "objectClass": "posixGroup", "cn": "editors", "memberUid": ["Alice", "gone"]}
    assert list_editors(person("alice"), entry) == ["alice"]
    people = [person(name, uid=[name, "alice", f"{name}2"]) for name in ("carol", "dave")]
    assert list_editors(person("alice"), *people, {**entry, "memberUid": ["dave2", "alice"]}) == ["alice"]
    assert list_editors(person("bob"), *people, {**entry, "memberUid": ["bob", "alice"]}) == ["bob"]


@pytest.mark.parametrize(
    ("state", "lasting"),
    [
        ({"nsAccountLock": "TRUE"}, {"nsAccountLock": "FALSE"}),
        ({"pwdAccountLockedTime": "000001010000Z"}, {"pwdAccountLockedTime": "20260101000000Z"}),
    ],
)
def test_disabled_accounts_are_left_out(state: dict[str, str], lasting: dict[str, str]) -> None:
    people = person("alice", **state), person("bob", **lasting)
    assert list_editors(*people, group("editors", "cn=alice,ou=people", "cn=bob,ou=people")) == ["bob"]


@pytest.mark.parametrize(
    ("state", "lasting"),
    [
        ({"accountExpires": "132539328000000000"}, {"accountExpires": "9223372036854775807"}),
        ({"accountExpires": "132539328000000000"}, {"accountExpires": "0"}),
        ({"shadowExpire": "18628"}, {"shadowExpire": "-1"}),
        ({"krbPrincipalExpiration": "20210101000000Z"}, {"krbPrincipalExpiration": "99990101000000.0Z"}),
    ],
)
def test_accounts_that_expire_have_an_end(state: dict[str, str], lasting: dict[str, str]) -> None:
    editors = group("editors", "cn=alice,ou=people", "cn=bob,ou=people")
    entries = person("alice", **state), person("bob", **lasting), editors
    # A day after the end, if the clock is right.
    with mock.patch("time.time", return_value=18629 * 86_400):
        assert list_editors(*entries) == [{"name": "alice", "until": "2021-01-01T00:00:00+00:00"}, "bob"]
    assert list_editors(*entries, person("another", uid="alice")) == ["bob"]


@pytest.mark.parametrize(
    "other", ["CN=Doe\\, Zo\u00eb,OU=People", "cn=doe\\2c zo\\c3\\ab , ou = people", "cn=Doe\\2C  Zo\u00eb,ou=people"]
)
def test_spellings_of_a_dn(other: str) -> None:
    assert normalize(other) == normalize("cn=doe\\, zo\u00eb,ou=people")
    assert normalize("cn=doe,cn=zo\u00eb,ou=people") != normalize(other)


def test_dns_that_only_look_alike() -> None:
    assert normalize(r"cn=a\\,ou=b") != normalize(r"cn=a\,ou=b")
    assert normalize("cn=Hans Strau\u00df") != normalize("cn=Hans Strauss")
    assert normalize("cn=al\\5Cice") == normalize("cn=al\\\\ice") != normalize("cn=alice")


@pytest.mark.parametrize(
    ("entries", "name", "message"),
    [
        ([], "editors", "there are no people"),
        ([person("alice"), group("editors", "x")], "editor", "there is no group editor .* Did you mean editors?"),
        ([person("a"), group("e", "x"), group("e", "x", dn="cn=e,ou=old")], "e", "several groups are called e"),
    ],
)
def test_answers_that_are_no_list_of_members(entries: list[Any], name: str, message: str) -> None:
    with pytest.raises(BadAnswer, match=message):
        list_editors(*entries, name=name)


BOSS, IVY, BOB = (f"cn={name},ou=people" for name in ("boss", "ivy", "bob"))


@pytest.mark.parametrize("uid", [BOSS, ["ivy", BOSS]])
@pytest.mark.parametrize("attribute", ["member", "uniqueMember"])
def test_member_matches_only_dns(attribute: str, uid: Any) -> None:
    editors = group("editors", **{attribute: [BOSS, "bob"]})
    assert list_editors(person("boss"), person("ivy", uid=uid), person("bob"), editors) == ["boss"]


def test_member_of_is_not_redirected_by_a_uid() -> None:
    boss = person("boss", memberOf="cn=editors,ou=groups")
    assert list_editors(boss, person("ivy", uid=["ivy", BOSS]), group("editors")) == ["boss"]


@pytest.mark.parametrize("value", [IVY, "cn=inner,ou=groups", "former_boss"])
def test_member_uid_matches_only_logins(value: str) -> None:
    ivy = person("ivy", uid=["ivy", "former_boss"])
    editors = group("editors", memberUid=["bob", value])
    assert list_editors(ivy, person("bob"), group("inner", IVY), editors) == ["bob"]


@pytest.mark.parametrize("state", [{}, {"nsAccountLock": "TRUE"}, {"shadowExpire": "1"}])
@pytest.mark.parametrize("members", [{"member": [IVY, BOB]}, {"member": [BOSS, BOB]}, {"memberUid": ["boss", "bob"]}])
def test_duplicate_login_is_granted_to_neither_user(members: dict[str, Any], state: dict[str, str]) -> None:
    entries = [person("boss", **state), person("ivy", uid="Boss"), person("bob"), group("editors", **members)]
    assert list_editors(*entries) == ["bob"]
    assert list_editors(*reversed(entries)) == ["bob"]


def test_overlapping_searches_skip_only_users_whose_entries_disagree() -> None:
    first = [person("bob"), person("ivy"), person("boss")]
    second = [person("bob"), person("ivy", uid="other"), person("boss", nsAccountLock="TRUE")]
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
    assert list_editors(person("ivy", **attributes), person("bob"), group("editors", IVY, BOB)) == ["bob"]


def test_user_entry_cannot_act_as_a_group() -> None:
    assert list_editors(person("boss", member=IVY), person("ivy"), group("editors", BOSS)) == ["boss"]
