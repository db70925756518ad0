# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Generate random memberships and manifests for them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, TypeAlias

import psycopg
import yaml
from hypothesis import note
from hypothesis import strategies as st

from tests.support.harness import Database

Edge: TypeAlias = "tuple[str, str]"

OPTIONS = ("admin", "inherit", "set")

#: The admin login `cr` has CREATEROLE and inherits `adm`. `su2` is a superuser that initdb did not create.
ROLES = ("a", "b", "c", "d", "e", "adm", "cr")

GROUPS = (*ROLES, "rds_superuser", "pg_monitor")

NEW = ("fresh", "newer")


@dataclass
class Case:
    """The existing roles, the manifest, and the admin login."""

    setup: list[str]
    manifest: dict[str, Any]
    admin_login: str
    done: list[str] = field(default_factory=list)

    @property
    def text(self) -> str:
        return ";\n".join(self.done or self.setup) + f";\n-- as {self.admin_login}\n" + yaml.safe_dump(self.manifest)


_often = st.sampled_from([True, True, True, False])

_rarely = st.sampled_from([False, False, False, True])


@st.composite
def cases(draw: st.DrawFn, version: int, admin_login: str) -> Case:
    return Case(draw(_setup(version, admin_login)), draw(_manifest(version)), admin_login)


@st.composite
def _setup(draw: st.DrawFn, version: int, admin_login: str) -> list[str]:
    setup = ["CREATE ROLE su2 SUPERUSER LOGIN", "CREATE ROLE cr LOGIN CREATEROLE", "CREATE ROLE rds_superuser"]
    # A limited admin login needs initial memberships.
    mine = admin_login == "cr" and version >= 16
    for name in ROLES[:-1]:
        words = "".join(f" {word}" for word in ("NOINHERIT", "CREATEROLE") if draw(_rarely))
        if version >= 16 and draw(_often if mine else _rarely):
            grant = draw(st.sampled_from(["", "set", "inherit", "set, inherit"]))
            setup.append(f"SET createrole_self_grant = '{grant}'; SET ROLE cr; CREATE ROLE {name}{words}; RESET ROLE")
        else:
            setup.append(f"CREATE ROLE {name}{words}")
    if draw(_often):
        setup.append("GRANT adm TO cr")
    top = ["cr"] if mine else ["postgres"]
    # Start with groups that have admins, so that there are grantors other than the superuser.
    for group in draw(st.lists(st.sampled_from(ROLES[:5]), max_size=4)):
        admin = draw(st.sampled_from(["cr", "adm", "adm", *ROLES[:3]]))
        who = draw(st.sampled_from(["postgres", *top]))
        setup.append(f"SET ROLE {who}; GRANT {group} TO {admin} WITH ADMIN OPTION; RESET ROLE")
    for _number in range(draw(st.integers(0, 10))):
        group, member = draw(st.sampled_from(GROUPS)), draw(st.sampled_from((*ROLES, *ROLES[:3], "rds_superuser")))
        grantor = draw(st.sampled_from([*top, *top, *top, "postgres", "adm", *ROLES]))
        options = {name: draw(st.booleans()) for name in OPTIONS if draw(_often)}
        if version < 16:
            words = " WITH ADMIN OPTION" if options.get("admin") else ""
        else:
            words = ", ".join(f"{name} {value}" for name, value in options.items())
            words = f" WITH {words}" if words else ""
        setup.append(f"SET ROLE {grantor}; GRANT {group} TO {member}{words}; RESET ROLE")
    return setup


@st.composite
def _manifest(draw: st.DrawFn, version: int) -> dict[str, Any]:
    roles: dict[str, dict[str, Any]] = {}
    for name in (*ROLES, *NEW):
        how = draw(st.sampled_from(["declared", "declared", "declared", "external", "undeclared"]))
        if how == "declared" or (how == "external" and name not in NEW):
            roles[name] = {"name": name, **({"external": True} if how == "external" else {})}
    stanzas: dict[str, dict[str, Any]] = {}
    known = [*ROLES, *(name for name in NEW if name in roles)]
    known += ["pg_monitor", "rds_superuser"] if draw(_rarely) else []
    declared: dict[Edge, dict[str, Any]] = {}
    for _number in range(draw(st.integers(0, 8))):
        group, member = draw(st.sampled_from(known)), draw(st.sampled_from(known))
        if group == member or member == "pg_monitor":
            continue
        options: dict[str, Any] = {"admin": True} if draw(_rarely) else {}
        if version >= 16:
            options.update({name: draw(st.booleans()) for name in ("inherit", "set") if draw(_rarely)})
        if draw(_often):
            options = declared.setdefault((group, member), options)
        notations = ["memberships"]
        notations += ["member_of"] if member in roles else []
        notation = draw(st.sampled_from(notations))
        if notation == "memberships":
            listed, name = stanzas.setdefault(group, {"role": group, "members": []})["members"], member
        else:
            listed, name = roles[member].setdefault("member_of", []), group
        plain = not options and draw(_often)
        listed.append(name if plain else {"name": name, **options})
    for stanza in stanzas.values():
        if draw(_rarely):
            stanza["exclusive"] = True
    for entry in roles.values():
        if draw(_rarely) and draw(_rarely):
            entry.setdefault("member_of", [])
    return {"roles": list(roles.values()), "memberships": list(stanzas.values())}


def read_attributes(db: Database) -> dict[str, dict[str, bool]]:
    rows = db.query("SELECT rolname::text, rolinherit, rolcreaterole FROM pg_roles WHERE oid >= 16384")
    return {name: {"inherit": inherit, "createrole": createrole} for name, inherit, createrole in rows}


def prepare(case: Case, db: Database) -> None:
    """Run the setup statements that the server accepts, and declare the resulting attributes.

    All examples share one database, because they only create roles.
    """
    db.sql("RESET ROLE; RESET ALL")
    old = ", ".join(sorted(db.roles()))
    if old:
        db.sql(f"DROP OWNED BY {old}; DROP ROLE {old}")
    for script in case.setup:
        try:
            db.sql(script)
            case.done.append(script)
        except psycopg.Error:
            db.sql("ROLLBACK; RESET ROLE")
    attributes = read_attributes(db)
    for entry in case.manifest["roles"]:
        found = attributes.get(entry["name"])
        if found and not entry.get("external"):
            entry.update(found, **({"login": True} if entry["name"] == "cr" else {}))
    note(case.text)
