# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reconcile random memberships, with several grantors, reversed directions, all notations and limited admin logins.

A run ends as declared, or fails with a reason before its first statement and changes nothing. ``PROPERTIES=long`` works
as in ``test_properties.py``.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple, TypeAlias

import psycopg
import yaml
from hypothesis import event, given, note
from hypothesis import strategies as st

from tests.server.properties.test_reconcile import examples
from tests.support.harness import Database, Result, check_prediction

Edge: TypeAlias = "tuple[str, str]"
OPTIONS = ("admin", "inherit", "set")

#: The admin login `cr` has CREATEROLE and inherits `adm`. `su2` is a superuser that initdb did not create.
ROLES = ("a", "b", "c", "d", "e", "adm", "cr")
GROUPS = (*ROLES, "rds_superuser", "pg_monitor")
NEW = ("fresh", "newer")


class Row(NamedTuple):
    """A row of pg_auth_members."""

    group: str
    member: str
    grantor: str
    admin: bool
    inherit: bool
    set: bool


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


# ---- examples ------------------------------------------------------------------------------------------------------


_often = st.sampled_from([True, True, True, False])
_rarely = st.sampled_from([False, False, False, True])


@st.composite
def cases(draw: st.DrawFn, version: int, admin_login: str) -> Case:
    return Case(draw(_setup(version, admin_login)), draw(_manifest(version)), admin_login)


@st.composite
def _setup(draw: st.DrawFn, version: int, admin_login: str) -> list[str]:
    setup = ["CREATE ROLE su2 SUPERUSER LOGIN", "CREATE ROLE cr LOGIN CREATEROLE", "CREATE ROLE rds_superuser"]
    # A login without many rights needs some at the start.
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
    # Start with groups that have admins, so that these can grant something.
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


# ---- expected result -------------------------------------------------------------------------------------------------


@dataclass
class Expected:
    """The expected options by membership, or the reason why the run must fail."""

    edges: dict[Edge, dict[str, bool]] = field(default_factory=dict)
    refused: str | None = None
    #: Groups with a membership that must change.
    touched: set[str] = field(default_factory=set)


def read_edges(manifest: dict[str, Any]) -> dict[Edge, list[dict[str, Any]]]:
    edges_: dict[Edge, list[dict[str, Any]]] = {}

    def add(group: str, member: str, entry_: Any) -> None:
        options = entry_ if isinstance(entry_, dict) else {}
        declared = {"admin": options.get("admin", False), "inherit": options.get("inherit"), "set": options.get("set")}
        edges_.setdefault((group, member), []).append(declared)

    for stanza in manifest["memberships"]:
        for entry_ in stanza["members"]:
            add(stanza["role"], entry_["name"] if isinstance(entry_, dict) else entry_, entry_)
    for entry in manifest["roles"]:
        for entry_ in entry.get("member_of", ()):
            add(entry_["name"] if isinstance(entry_, dict) else entry_, entry["name"], entry_)
    return edges_


def expect(case: Case, rows: list[Row], attributes: dict[str, dict[str, bool]], version: int) -> Expected:
    """Return the result of a run without limits, worked out from the specification."""
    declared_edges = read_edges(case.manifest)
    if any(options != found[0] for found in declared_edges.values() for options in found) or _has_cycle(declared_edges):
        return Expected(refused="manifest_invalid")
    declared = {entry["name"]: entry for entry in case.manifest["roles"]}
    exclusive = {stanza["role"] for stanza in case.manifest["memberships"] if stanza.get("exclusive")}
    exclusive |= {name for name, entry in declared.items() if not entry.get("external")}
    exact = {name for name, entry in declared.items() if "member_of" in entry}
    by_edge: dict[Edge, list[Row]] = {}
    if version >= 16 and case.admin_login == "cr":
        # If the creator is not a superuser, it becomes an admin of the role.
        rows = [*rows, *(Row(name, "cr", "postgres", True, False, False) for name in NEW if name in declared)]
    for row in rows:
        by_edge.setdefault((row.group, row.member), []).append(row)
    result = Expected()
    for edge in {*by_edge, *declared_edges}:
        found = by_edge.get(edge, [])
        if edge in declared_edges:
            after = _apply_declared(declared_edges[edge][0], edge, found, attributes, case.admin_login, version)
        elif edge[0] in exclusive or edge[1] in exact:
            after = _keep_undeclared(edge, found, attributes, case.admin_login)
        else:
            after = _combine_options(found)
        if after:
            result.edges[edge] = after
        if after != _combine_options(found):
            result.touched.add(edge[0])
    if _has_cycle(result.edges):
        result.refused = "cycle"
    return result


def _combine_options(rows: Iterable[Row]) -> dict[str, bool]:
    found = list(rows)
    return {name: any(getattr(row, name) for row in found) for name in OPTIONS} if found else {}


def _find_automatic(rows: list[Row], attributes: dict[str, dict[str, bool]]) -> list[Row]:
    """Return what members got by creating the group, for which they need CREATEROLE."""
    return [
        row
        for row in rows
        if (row.grantor, row.admin, row.inherit, row.set) == ("postgres", True, False, False)
        and attributes[row.member]["createrole"]
    ]


def _keep_undeclared(
    edge: Edge, rows: list[Row], attributes: dict[str, dict[str, bool]], admin_login: str
) -> dict[str, bool]:
    if _is_protected(edge, admin_login):
        return _combine_options(rows)
    automatic = _find_automatic(rows, attributes)
    return _combine_options([*automatic, *(row for row in rows if automatic and row.grantor == row.member)])


def _apply_declared(
    wanted: dict[str, Any],
    edge: Edge,
    rows: list[Row],
    attributes: dict[str, dict[str, bool]],
    admin_login: str,
    version: int,
) -> dict[str, bool]:
    member = edge[1]
    if version < 16:
        admin = wanted["admin"] or (any(row.admin for row in rows) and _is_protected(edge, admin_login))
        return {"admin": admin, "inherit": attributes.get(member, {}).get("inherit", True), "set": True}
    automatic = _find_automatic(rows, attributes)
    others = [row for row in rows if row not in automatic]
    kept = rows if _is_protected(edge, admin_login) else [
        *automatic,
        # What a member granted to itself stays while it can grant.
        *(row for row in others if row.grantor == member and (automatic or wanted["admin"])),
    ]  # fmt: skip
    found = {}
    for name in OPTIONS:
        if wanted[name] is None:
            new = not others and not (automatic and wanted["admin"])
            found[name] = new or any(getattr(row, name) for row in rows)
        else:
            found[name] = wanted[name] or any(getattr(row, name) for row in kept)
    return found


def _is_protected(edge: Edge, admin_login: str) -> bool:
    """Return whether no option of this membership is ever revoked."""
    return edge[1] == admin_login or "rds_superuser" in edge


def _has_cycle(edges: Iterable[Edge]) -> bool:
    members: dict[str, set[str]] = {}
    for group, member in edges:
        members.setdefault(group, set()).add(member)
    below: dict[str, set[str]] = {}
    for start in members:
        pending, seen = [start], set()
        while pending:
            for member in members.get(pending.pop(), ()):
                if member not in seen:
                    seen.add(member)
                    pending.append(member)
        below[start] = seen
    return any(name in seen for name, seen in below.items())


# ---- the server ------------------------------------------------------------------------------------------------------


def read_memberships(db: Database) -> list[Row]:
    options = "m.inherit_option, m.set_option" if db.version >= 16 else "u.rolinherit, true"
    return [
        Row(*row)
        for row in db.query(
            "SELECT g.rolname::text, u.rolname::text, coalesce(b.rolname::text, ''), m.admin_option, "
            f"{options} FROM pg_auth_members m JOIN pg_roles g ON g.oid = m.roleid JOIN pg_roles u ON u.oid = m.member "
            "LEFT JOIN pg_roles b ON b.oid = m.grantor WHERE u.oid >= 16384 OR g.oid >= 16384"
        )
    ]


def read_attributes(db: Database) -> dict[str, dict[str, bool]]:
    rows = db.query("SELECT rolname::text, rolinherit, rolcreaterole FROM pg_roles WHERE oid >= 16384")
    return {name: {"inherit": inherit, "createrole": createrole} for name, inherit, createrole in rows}


def prepare(case: Case, db: Database) -> None:
    """Run the setup as far as the server accepts it, and declare the attributes as they are.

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


def check_and_run(case: Case, db: Database) -> Result:
    """Run check mode and an apply. Check mode must write nothing and predict the result."""
    before = db.snapshot()
    predicted = db.reconcile(case.manifest, check=True, diff=True, login_user=case.admin_login, approve=True)
    assert db.snapshot() == before, "the check run wrote something"
    result = db.reconcile(case.manifest, diff=True, login_user=case.admin_login, approve=True)
    note(f"{result.error_code} {result.msg}\n" + "\n".join(result.sql or result.planned_sql))
    if result.failed:
        assert db.snapshot() == before, "a failed run left something behind"
        check_prediction(predicted, result)
        return result
    for key in ("sql", "counts", "skipped_changes", "diff", "plan_digest"):
        assert result[key] == predicted[key], f"the check run predicted another {key}"
    after = db.snapshot()
    again = db.reconcile(case.manifest, login_user=case.admin_login, approve=True)
    assert not again.failed, again
    assert again.sql == [], "a second run had something to do"
    assert db.snapshot() == after
    return result


def check_memberships(expected: Expected, case: Case, db: Database) -> None:
    by_edge: dict[Edge, list[Row]] = {}
    for row in read_memberships(db):
        by_edge.setdefault((row.group, row.member), []).append(row)
    assert {edge: _combine_options(rows) for edge, rows in by_edge.items()} == expected.edges


@examples(0.5)
@given(data=st.data())
def test_superusers_run_ends_as_declared(db: Database, data: st.DataObject) -> None:
    case = data.draw(cases(db.version, data.draw(st.sampled_from(["postgres", "su2"]))))
    prepare(case, db)
    expected = expect(case, read_memberships(db), read_attributes(db), db.version)
    result = check_and_run(case, db)
    event(f"refused: {expected.refused}")
    if expected.refused:
        assert result.failed, "it should have been refused"
        assert result.error_code == "manifest_invalid", result
        assert expected.refused != "cycle" or "cycle" in result.msg
        return
    assert not result.failed, result
    check_memberships(expected, case, db)


@examples(0.5)
@given(data=st.data())
def test_run_without_superuser_ends_as_declared_or_changes_nothing(db: Database, data: st.DataObject) -> None:
    case = data.draw(cases(db.version, "cr"))
    prepare(case, db)
    rows, attributes = read_memberships(db), read_attributes(db)
    expected = expect(case, rows, attributes, db.version)
    result = check_and_run(case, db)
    if result.failed:
        event(f"failed: {result.error_code}")
        if result.error_code == "manifest_invalid":
            assert expected.refused, result
            return
        assert result.error_code == "insufficient_privilege", result
        assert result.get("sqlstate") is None, "the server had to say no"
        sailing = not expected.refused and has_obvious_rights(expected, rows, attributes, db.version)
        assert not sailing, "nothing stood in the way"
        return
    event("converged")
    assert not expected.refused, "it should have been refused"
    check_memberships(expected, case, db)


def has_obvious_rights(
    expected: Expected, rows: list[Row], attributes: dict[str, dict[str, bool]], version: int
) -> bool:
    """Return whether `cr` obviously has all the rights it needs. If in doubt, return False."""
    if version < 16:
        return True
    acting = {"cr"}
    while True:
        more = {row.group for row in rows if row.member in acting and row.inherit} - acting
        if not more:
            break
        acting |= more
    for group in expected.touched - set(NEW):
        here = [row for row in rows if row.group == group]
        # A role that cr can act as got ADMIN OPTION from the bootstrap superuser, keeps it, and granted everything that
        # changes.
        sure = [
            row
            for row in here
            if row.member in acting and row.admin and row.grantor == "postgres"
            and expected.edges.get((group, row.member), {}).get("admin")
        ]  # fmt: skip
        if not sure:
            return False
        for row in here:
            after = expected.edges.get((group, row.member), {})
            lowered = any(getattr(row, name) and not after.get(name) for name in OPTIONS)
            if (not after or lowered or row.grantor not in ("postgres", *acting)) and row.grantor not in acting:
                return False
            if not after and row.member in acting:
                return False
    return True
