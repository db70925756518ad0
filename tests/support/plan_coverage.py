# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a plan's summary accounts for each of its statements, without using any of the collection's code."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

_IDENTIFIER = r'(?:U&)?"(?:[^"]|"")*"'
_NAMES = rf"(?:{_IDENTIFIER}|PUBLIC)(?:, (?:{_IDENTIFIER}|PUBLIC))*"
_DATABASE = r"(?:/\* in database .*?\*/ )?"
_VERB = r"(?P<verb>GRANT|REVOKE) (?P<option>GRANT OPTION FOR )?"
_GRANTEES = rf" (?:TO|FROM) (?P<roles>{_NAMES})(?P<with> WITH GRANT OPTION)?(?: CASCADE)?"

_PRIVILEGES = re.compile(
    rf"{_DATABASE}{_VERB}(?P<privileges>(?:[A-Z ,()]|{_IDENTIFIER})+?) ON "
    rf"(?P<all>ALL [A-Z]+ IN )?(?P<keyword>[A-Z ]+?) (?P<objects>(?:U&)?[\"\d].*?){_GRANTEES}",
    re.S,
)
_DEFAULTS = re.compile(
    rf"ALTER DEFAULT PRIVILEGES FOR ROLE (?P<creator>{_IDENTIFIER})(?: IN SCHEMA (?P<schemas>{_NAMES}))? "
    rf"{_VERB}(?P<privileges>[A-Z, ]+) ON (?P<keyword>[A-Z ]+?){_GRANTEES}",
    re.S,
)
_MEMBERSHIP = re.compile(
    rf"{_DATABASE}(?P<verb>GRANT|REVOKE) (?:[A-Z]+ OPTION FOR )?(?P<group>{_IDENTIFIER}) (?:TO|FROM) (?P<roles>{_NAMES}).*",
    re.S,
)
_ROLE = re.compile(
    rf"{_DATABASE}(?:(?:CREATE|ALTER|DROP|COMMENT ON|SECURITY LABEL FOR {_IDENTIFIER} ON) ROLE"
    rf"|(?:REASSIGN|DROP) OWNED BY) (?P<roles>{_NAMES}).*",
    re.S,
)
_CONTAINER = re.compile(rf"(?:CREATE|ALTER) (?P<keyword>SCHEMA|DATABASE) (?P<name>{_IDENTIFIER}).*", re.S)
_OWNER = re.compile(
    rf"ALTER (?P<keyword>[A-Z ]+) (?P<schema>{_IDENTIFIER})\.(?P<name>{_IDENTIFIER}|[^\s\w]+)"
    rf".*? OWNER TO (?P<owner>{_IDENTIFIER})(?: /\*.*)?",
    re.S,
)
_ONLY_SETS_ROLE = re.compile(rf"{_DATABASE}SET LOCAL ROLE .*", re.S)

#: The GRANT keyword for each type whose manifest name differs from it.
_KEYWORDS = {"view": "TABLE", "materialized_view": "TABLE", "function": "ROUTINE"}

#: The statements that a line with each action can stand for.
_VERBS = {"gain": ["GRANT"], "grant": ["GRANT"], "lose": ["REVOKE"], "revoke": ["REVOKE"], "hold": ["GRANT", "REVOKE"]}


class Atom(NamedTuple):
    """One privilege of one role on one object. ``qualifier`` is a column, or the creator of future objects."""

    verb: str
    role: str
    privilege: str = ""
    keyword: str = ""
    name: str = ""
    qualifier: str = ""
    grant_option: bool = False


def check_statements_are_listed(result: Mapping[str, Any]) -> None:
    """Check that ``access_changes`` names each grantee, privilege and object in ``sql``."""
    listed = {atom for item in result["access_changes"] for atom in _list_reported(item)}
    for statement in result["sql"]:
        for atom in _parse(statement):
            assert atom in listed, f"no line covers {atom} in: {statement}\n" + "\n".join(result["summary"])


def _unquote(identifier: str) -> str:
    if identifier == "PUBLIC":
        return identifier
    name = identifier.removeprefix("U&")[1:-1].replace('""', '"')
    if identifier.startswith("U&"):
        escape = r"\\(?:\+([0-9A-Fa-f]{6})|([0-9A-Fa-f]{4})|\\)"
        name = re.sub(escape, lambda match: chr(int(match[1] or match[2] or "5c", 16)), name)
    return name


def _split_names(text: str) -> list[str]:
    return [_unquote(name) for name in re.findall(rf"{_IDENTIFIER}|PUBLIC", text)]


def _split_roles(text: str) -> list[str]:
    return [name if name == '"PUBLIC"' else _unquote(name) for name in re.findall(rf"{_IDENTIFIER}|PUBLIC", text)]


def _split_objects(text: str) -> list[str]:
    """Return the qualified names in a list, routines without their arguments."""
    pattern = rf'((?:{_IDENTIFIER})(?:\.{_IDENTIFIER})*|\d+)(?:\((?:[^()"]|{_IDENTIFIER})*\))?'
    return [name if name.isdigit() else ".".join(_split_names(name)) for name in re.findall(pattern, text)]


def _parse(statement: str) -> Iterator[Atom]:
    """Yield the individual effects of a statement."""
    if match := _DEFAULTS.fullmatch(statement):
        schemas = _split_names(match["schemas"]) if match["schemas"] else ["*"]
        keyword = f"FUTURE {match['keyword'].removesuffix('S')}"
        option = bool(match["option"] or match["with"])
        for role, privilege, schema in product(_split_roles(match["roles"]), match["privileges"].split(", "), schemas):
            yield Atom(match["verb"], role, privilege, keyword, schema, _unquote(match["creator"]), option)
    elif match := _MEMBERSHIP.fullmatch(statement):
        for role in _split_roles(match["roles"]):
            yield Atom(match["verb"], role, "", "ROLE", _unquote(match["group"]))
    elif match := _PRIVILEGES.fullmatch(statement):
        yield from _parse_privileges(match)
    elif match := _ROLE.fullmatch(statement):
        for role in _split_roles(match["roles"]):
            yield Atom("ALTER", role)
    elif match := _CONTAINER.fullmatch(statement):
        yield Atom("ALTER", "", "", match["keyword"], _unquote(match["name"]))
    elif match := _OWNER.fullmatch(statement):
        name = match["name"] if match["keyword"] == "OPERATOR" else _unquote(match["name"])
        yield Atom("OWNER", _unquote(match["owner"]), "", match["keyword"], f"{_unquote(match['schema'])}.{name}")
    else:
        assert _ONLY_SETS_ROLE.fullmatch(statement), f"unknown kind of statement: {statement}"


def _parse_privileges(match: re.Match[str]) -> Iterator[Atom]:
    keyword = f"ALL {match['all'].split()[1].removesuffix('S')}" if match["all"] else match["keyword"]
    option = bool(match["option"] or match["with"])
    for privilege, columns in re.findall(rf"([A-Z]+(?: SYSTEM)?)(?: \(({_NAMES})\))?", match["privileges"]):
        targets = product(_split_roles(match["roles"]), _split_objects(match["objects"]), _split_names(columns) or [""])
        for role, name, column in targets:
            yield Atom(match["verb"], role, privilege, keyword, name, column, option)


def _list_transferred(item: Mapping[str, Any]) -> Iterator[Atom]:
    _previous, owner = item["roles"]
    keyword = item["type"].removesuffix("_object").replace("function", "routine").replace("_", " ").upper()
    for name in item["objects"]:
        # The name can be followed by argument types or an access method.
        for end in [*(match.start() for match in re.finditer(r"\(", name)), len(name)]:
            yield Atom("OWNER", owner, "", keyword, name[:end])


def _list_reported(item: Mapping[str, Any]) -> Iterator[Atom]:
    if item["action"] in ("guard", "failure", "leftover", "record", "privileged", "opened", "unlisted"):
        return
    if not item["privileges"] or item["type"] is None:
        yield from (Atom("ALTER", role) for role in item["roles"])
        if item["type"] in ("schema", "database"):
            yield from (Atom("ALTER", "", "", item["type"].upper(), name) for name in item["objects"])
        elif item["action"] == "alter" and item["objects"] and ": owner " in item["text"]:
            yield from _list_transferred(item)
        return
    keyword = _KEYWORDS.get(item["type"], item["type"].upper().replace("_", " "))
    targets: dict[str, list[str]] = defaultdict(list)
    if item["future_objects_of"]:
        targets[f"FUTURE {keyword}"] = item["schemas"]
    else:
        targets[f"ALL {keyword}"] = item["schemas"]
        for name in item["objects"]:
            # A routine's own name can contain parentheses, too.
            starts = [match.start() for match in re.finditer(r"\(", name)] if keyword == "ROUTINE" else [len(name)]
            targets[keyword] += [name[:start] for start in starts]
    privileges = [""] if item["type"] == "role" else item["privileges"]
    qualifiers = item["future_objects_of"] or item["columns"] or [""]
    if item["only_columns"]:
        # The statement revokes the privilege on the table, and the item names the columns that this takes away.
        qualifiers = [*qualifiers, ""]
    for form, names in targets.items():
        for verb, role, privilege, name, qualifier in product(
            _VERBS[item["action"]], item["roles"], privileges, names, qualifiers
        ):
            yield Atom(verb, role, privilege, form, name, qualifier, item["grant_option"])
