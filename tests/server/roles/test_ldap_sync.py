# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the ldap_sync playbook against an LDAP server with 5,000 users in 200 nested groups."""

from __future__ import annotations

import base64
import json
import os
import random
import re
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import companions
import psycopg
import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.specs.reconcile import RUN_OPTIONS

from tests.support import slapd
from tests.support.downloads import fetch_or_skip
from tests.support.harness import COLLECTIONS, Database
from tests.support.paths import CHECKOUT, REMOTE_TEMP
from tests.support.state_store import AdminLogin

USERS, GROUPS = 5000, 200

#: The directory groups that confer access.
MAPPED = {"g20": "shop_editor", "G21": "shop_reader", f"cn=g22, OU=groups,{slapd.SUFFIX}": "shop_reader"}


class Company:
    """Directory users and nested groups, with names in several spellings."""

    def __init__(self) -> None:
        chance = random.Random(1)  # noqa: S311 - the same company in each run
        self.users = [f"p{number}" for number in range(USERS)]
        self.members: dict[str, list[str]] = {f"g{number}": [] for number in range(1, GROUPS + 1)}
        for user in self.users:
            for group in chance.sample(sorted(self.members), 2):
                self.members[group].append(user)
        for number in range(2, GROUPS + 1):
            self.members[f"g{number // 2}"].append(f"g{number}")
        # Some directories allow circular nesting.
        self.members["g160"].append("g20")

    def list_users(self, group: str, seen: set[str] | None = None) -> set[str]:
        seen = seen if seen is not None else set()
        if group in seen:
            return set()
        seen.add(group)
        found: set[str] = set()
        for member in self.members[group]:
            found |= self.list_users(member, seen) if member in self.members else {member}
        return found & set(self.users)

    def write(self) -> str:
        parts = [f"dn: {slapd.SUFFIX}\nobjectClass: domain\ndc: example\n"]
        parts += [
            f"dn: ou={name},{slapd.SUFFIX}\nobjectClass: organizationalUnit\nou: {name}\n"
            for name in ("people", "groups")
        ]
        for number, user in enumerate(self.users):
            login = user.upper() if number % 3 else user
            parts.append(
                f"dn: cn=Doe\\, {user},ou=people,{slapd.SUFFIX}\nobjectClass: inetOrgPerson\ncn: Doe, {user}\n"
                f"sn: Doe\nuid: {login}\n"
            )
        for group, members in self.members.items():
            listed = []
            for number, member in enumerate(members):
                if member in self.members:
                    listed.append(f"member: cn={member},ou=groups,{slapd.SUFFIX}")
                else:
                    comma = "\\2C" if number % 2 else "\\,"
                    listed.append(f"member: CN=doe{comma}  {member} , OU=People,{slapd.SUFFIX}")
            names = "\n".join(listed) or "member: cn=nobody"
            parts.append(f"dn: cn={group},ou=groups,{slapd.SUFFIX}\nobjectClass: groupOfNames\ncn: {group}\n{names}\n")
        return "\n".join(parts)


@pytest.fixture(scope="module")
def directory() -> Iterator[slapd.Directory]:
    with slapd.start(fetch_or_skip(companions.fetch_slapd)) as directory:
        yield directory


def play(db: Database, directory: slapd.Directory, project: Path, *words: str) -> str:
    """Run the playbook, and return its output."""
    guide = (CHECKOUT / "docs" / "how-to/ldap.md").read_text(encoding="utf-8")
    shown = re.search(r"^```yaml\n(# ldap.yml\n.*?)^```", guide, re.M | re.S)
    assert shown
    variables = {
        **yaml.safe_load(shown[1]),
        "ldap_bind_dn": "",
        "ldap_uri": directory.uri,
        "ldap_groups": MAPPED,
        "login_db": db.name,
        "manifest": str(project / "shop.yml"),
    }
    others = companions.fetch_collections(Path(sys.executable), sys.stderr)
    environment = {
        **{name: value for name, value in os.environ.items() if not name.startswith(("PG", "ANSIBLE_"))},
        **directory.python,
        "ANSIBLE_COLLECTIONS_PATH": f"{COLLECTIONS}:{others.parent}",
        "ANSIBLE_HOME": str(project),
        "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
        "ANSIBLE_NOCOLOR": "1",
        "PGHOST": str(db.server.socket_directory),
        "PGPORT": str(db.server.port),
        "PGUSER": "postgres",
    }
    program = str(Path(sys.executable).with_name("ansible-playbook"))
    command = [program, "pg_access.reconcile.ldap_sync", "-e", json.dumps(variables), *words]
    done = subprocess.run(command, env=environment, cwd=project, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def apply_manifest(db: Database, project: Path, manifest: str) -> None:
    """Write the playbook's manifest, and apply it without the directory."""
    (project / "shop.yml").write_text(manifest, encoding="utf-8")
    assert not db.reconcile(manifest).failed


def list_members(db: Database, group: str) -> set[str]:
    query = "SELECT member::regrole::text FROM pg_auth_members WHERE roleid = %s::regrole"
    return {name for (name,) in db.query(query, group)}


@pytest.mark.slow
def test_company_directory_is_synchronized(db: Database, directory: slapd.Directory, tmp_path: Path) -> None:
    company = Company()
    directory.load(company.write())
    apply_manifest(db, tmp_path, "roles: [{name: shop_editor}, {name: shop_reader}]")

    def check() -> None:
        editors, readers = company.list_users("g20"), company.list_users("g21") | company.list_users("g22")
        assert list_members(db, "shop_editor") == editors
        assert list_members(db, "shop_reader") == readers
        assert list_members(db, "staff") == editors | readers

    assert "failed=0" in play(db, directory, tmp_path)
    check()
    assert "changed=0" in play(db, directory, tmp_path)

    # Search results that must revoke nothing: an empty result, a partial result, and an error.
    full = company.users
    for users, limit, message in (
        ([], "unlimited", "search results contain no active users"),
        (full[::2], "unlimited", 'role "staff" would lose'),
        (full, "1000", "Size limit exceeded"),
    ):
        company.users = users
        directory.load(company.write(), limit=limit)
        output = play(db, directory, tmp_path)
        assert "failed=1" in output
        assert json.dumps(message)[1:-1] in output, output[:2000]
        company.users = full
        check()

    gone = sorted(company.list_users("g20"))[0]
    company.users = [user for user in full if user != gone]
    session = db.connect(gone)
    directory.load(company.write())
    assert "failed=0" in play(db, directory, tmp_path)
    check()
    assert db.query("SELECT rolcanlogin FROM pg_roles WHERE rolname = %s", gone) == [(False,)]
    with pytest.raises(psycopg.OperationalError):
        session.execute("SELECT 1")


POSIX = f"""dn: {slapd.SUFFIX}
objectClass: domain

dn: cn=readers,{slapd.SUFFIX}
objectClass: posixGroup
gidNumber: 1
memberUid: ann
memberUid: bob
"""

ACCOUNT = f"""
dn: uid={{0}},{slapd.SUFFIX}
objectClass: account
objectClass: posixAccount
objectClass: shadowAccount
cn: {{0}}
uidNumber: 1
gidNumber: 1
homeDirectory: /
"""


@pytest.mark.slow(ci=False)
def test_posix_account_is_not_restored_when_its_expiry_disappears(
    db: Database, directory: slapd.Directory, tmp_path: Path
) -> None:
    apply_manifest(db, tmp_path, "roles: [{name: shop_reader}]")

    def synchronize(expiry: str) -> tuple[bool, set[str]]:
        directory.load(POSIX + ACCOUNT.format("ann") + ACCOUNT.format("bob") + expiry)
        output = play(db, directory, tmp_path, "-e", "{ldap_groups: {readers: shop_reader}}")
        return "unsafe_plan" in output, list_members(db, "shop_reader")

    assert synchronize("") == (False, {"ann", "bob"})
    assert synchronize("shadowExpire: 1\n") == (False, {"ann"})
    assert synchronize("") == (True, {"ann"})


def sync_readers(
    db: Database, directory: slapd.Directory, project: Path, *users: str, words: Sequence[str] = (), **variables: Any
) -> str:
    """Run the playbook for a directory that has these users, and return its output."""
    directory.load(POSIX + "".join(map(ACCOUNT.format, users)))
    variables = {"ldap_groups": {"readers": "shop_reader"}, **variables}
    return play(db, directory, project, "-e", json.dumps(variables), *words)


@pytest.mark.slow
def test_sync_keeps_a_login_that_has_only_a_password(db: Database, directory: slapd.Directory, tmp_path: Path) -> None:
    manifest = "roles: [{name: shop_reader}, {name: till}]"
    passwords = {"till": "q7-Vx41-pLm0-zz83"}
    (tmp_path / "shop.yml").write_text(manifest, encoding="utf-8")
    db.reconcile(manifest, passwords=passwords)
    output = sync_readers(db, directory, tmp_path, "ann", passwords=passwords)
    assert "failed=0" in output and db.attribute("till", "rolcanlogin"), output
    assert not db.reconcile(manifest, passwords=passwords, check=True).changed


@pytest.mark.slow(ci=False)
def test_member_of_a_primary_group_gets_a_login(db: Database, directory: slapd.Directory, tmp_path: Path) -> None:
    def write_sid(rid: int) -> str:
        raw = bytes([1, 5, 0, 0, 0, 0, 0, 5]) + struct.pack("<5I", 21, 4_000_000_001, 22, 33, rid)
        return f"objectSid:: {base64.b64encode(raw).decode()}\n"

    apply_manifest(db, tmp_path, "roles: [{name: shop_reader}]")
    users = [
        f"{ACCOUNT.format(name)}{write_sid(1100 + number)}primaryGroupID: {rid}\n"
        for number, (name, rid) in enumerate({"ann": 513, "petr": 1200, "mira": 513}.items())
    ]
    ldif = POSIX + write_sid(1200) + "".join(users)
    directory.load(ldif.replace("objectClass: posix", "objectClass: extensibleObject\nobjectClass: posix"))
    output = play(db, directory, tmp_path, "-e", "{ldap_groups: {readers: shop_reader}}")
    assert list_members(db, "shop_reader") == {"ann", "petr"} and db.attribute("petr", "rolcanlogin"), output


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("mode", RUN_OPTIONS["reconciliation_mode"]["choices"])
def test_mode_removes_users_or_is_refused(db: Database, directory: slapd.Directory, tmp_path: Path, mode: str) -> None:
    apply_manifest(db, tmp_path, "roles: [{name: shop_reader}]")
    assert "failed=0" in sync_readers(db, directory, tmp_path, "ann", "bob")
    output = sync_readers(db, directory, tmp_path, "ann", reconciliation_mode=mode)
    if mode in ("authoritative", "adopt"):
        assert "failed=0" in output and list_members(db, "shop_reader") == {"ann"}, output
        assert not db.attribute("bob", "rolcanlogin")
    else:
        assert "failed=1" in output and "Use adopt or authoritative" in output, output


@pytest.mark.slow(ci=False)
def test_planning_and_connection_variables_are_obeyed(
    db: Database, directory: slapd.Directory, admin_login: AdminLogin, tmp_path: Path
) -> None:
    db.sql("CREATE ROLE veteran; CREATE ROLE founder; CREATE ROLE keeper; CREATE SCHEMA books AUTHORIZATION founder")
    db.sql("CREATE ROLE shop_reader; GRANT USAGE ON SCHEMA books TO shop_reader")
    variables: dict[str, Any] = {**admin_login("veteran", "shop_reader"), "reconciliation_mode": "adopt"}
    if "login_user" in variables:
        db.sql("GRANT founder, keeper TO adm")
    manifest = "{roles: [{name: shop_reader}], schemas: [{name: books, owner: keeper}], retirements: [{role: veteran}]}"
    (tmp_path / "shop.yml").write_text(manifest, encoding="utf-8")
    owner = "SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'books'"
    # The checks read plan_for from the same inventory, and a job without the secrets omits the passwords.
    variables.update(passwords="{{ omit }}", plan_for="nobody")

    before = db.snapshot()
    for setting, error in (
        ({"max_revokes": 0, "plan": "sync.plan", "words": ["--check"]}, "max_revokes"),
        ({"expected_system_identifier": "1"}, "wrong_cluster"),
        ({"login_host": "127.0.0.1", "ssl_mode": "require"}, "SSL"),
    ):
        output = sync_readers(db, directory, tmp_path, "ann", **variables, **setting)
        assert error in output.partition("FAILED!")[2] and db.snapshot() == before, output

    variables["adopt_schema_owners"] = True
    output = sync_readers(db, directory, tmp_path, "ann", **variables)
    assert "failed=0" in output and "wait for an apply" in " ".join(output.split()), output
    assert {"ann", "veteran"} <= db.roles() and db.value(owner) == "founder", output
    for words in (["--check"], []):
        output = sync_readers(db, directory, tmp_path, "ann", **variables, plan="sync.plan", words=words)
    assert "veteran" in db.roles() and db.value(owner) == "keeper", output


@pytest.mark.slow
def test_directory_that_does_not_answer_fails_the_run(db: Database, directory: slapd.Directory, tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        uri = f"ldap://127.0.0.1:{silent.getsockname()[1]}"
        output = play(db, directory, tmp_path, "-e", f"ldap_uri={uri} ldap_timeout=2")
    assert "failed=1" in output and "timedout" in output, output


@pytest.mark.slow
def test_run_without_a_host_fails(db: Database, directory: slapd.Directory, tmp_path: Path) -> None:
    assert "no host matches" in play(db, directory, tmp_path, "-e", "pg_access_hosts=typo")
