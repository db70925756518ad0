# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate the ``object`` of a grant entry, whose keys depend on the object type."""

from __future__ import annotations

import re
from itertools import product
from typing import NamedTuple

from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.privileges import KINDS, get_main_kind
from ..common.signatures import split_signature
from ..common.text_checks import InvalidValue, check_name, check_string
from ..model.settings import parse_parameter_name
from ..validation.fields import Fields
from ..validation.report import Report

#: OIDs are unsigned 32-bit integers, and 0 is invalid.
_MAX_OID = 4294967295


class ObjectName(NamedTuple):
    """The schema and the name of an object, each None where it does not apply."""

    schema: str | None
    name: str | None


class _KeyProblem(NamedTuple):
    message: str
    hint: str | None = None


def read_object_names(report: Report, fields: Fields, object_type: str, *, in_profile: bool) -> list[ObjectName]:
    """Return every valid combination of an ``object``'s schemas and names, and report its problems.

    Args:
        report: Receives the problems.
        fields: The ``object`` dict.
        object_type: One of its types.
        in_profile: Whether the entry belongs to a profile, and therefore has no schema.
    """
    if in_profile:
        key_problems = _check_profile_keys(fields, object_type)
    else:
        key_problems = _check_keys(fields, object_type)
    if object_type == "schema" and fields.elements("except"):
        hint = "Remove it." if in_profile else "Remove it, and list only the other schemas under name."
        key_problems["except"] = _KeyProblem("is not allowed for the type schema", hint)
    if object_type == "function":
        check_excepted_routines(report, fields)

    names: list[str | None] = []
    if fields.is_omitted("name"):
        names.append(None)
    elif "name" not in key_problems:
        for item in fields.items("name"):
            try:
                names.append(_parse_name(get_main_kind(object_type).name, item.value))
            except InvalidValue as error:
                report.add(item.path, error.message, error.hint)

    for key, problem in key_problems.items():
        report.add(fields.path_of(key), problem.message, problem.hint)
    if key_problems or fields.invalid:
        return []
    schemas = fields.elements("schema") or (None,)
    return [ObjectName(schema, name) for schema, name in product(schemas, names)]


def check_excepted_routines(report: Report, fields: Fields) -> None:
    """Report the signatures under the ``except`` of an ``object`` dict, which is compared only with names."""
    for item in fields.items("except"):
        if "(" in item.value:
            hint = "Write the name alone, which excludes all of its overloads."
            report.add(item.path, "a function under except cannot have argument types", hint)


def _belongs_to_schema(object_type: str) -> bool:
    return get_main_kind(object_type).in_schema


def _check_keys(fields: Fields, object_type: str) -> dict[str, _KeyProblem]:
    """Return the problems with keys that this object type requires or does not allow, by key."""
    problems = {}
    in_schema = _belongs_to_schema(object_type)
    if in_schema and fields.is_omitted("schema"):
        problems["schema"] = _KeyProblem(f"is required for the type {object_type}")
    if not in_schema and not fields.is_omitted("schema"):
        hint = "Use name instead." if object_type == "schema" else "Remove it."
        problems["schema"] = _KeyProblem(f"is not allowed, because a {object_type} does not belong to a schema", hint)
    if object_type != "database" and fields.is_omitted("name"):
        problems["name"] = _describe_missing_name(object_type)
    return problems


def _check_profile_keys(fields: Fields, object_type: str) -> dict[str, _KeyProblem]:
    """Do the same as ``_check_keys`` for an entry in a profile."""
    if object_type == "schema":
        if fields.is_omitted("name"):
            return {}
        message = "is not allowed in a profile, where the type schema refers to the schema that uses the profile"
        return {"name": _KeyProblem(message, "Remove it.")}
    if not _belongs_to_schema(object_type):
        message = f"{object_type} is not allowed in a profile, which covers only a schema and its objects"
        return {"type": _KeyProblem(message, "Move the entry to the top-level grants.")}
    if fields.is_omitted("name"):
        return {"name": _describe_missing_name(object_type)}
    return {}


def _describe_missing_name(object_type: str) -> _KeyProblem:
    message = f"is required for the type {object_type}"
    if _belongs_to_schema(object_type):
        return _KeyProblem(message, 'Use "*" for all objects of this type in the schema.')
    return _KeyProblem(message)


def _parse_name(kind: str, raw: str | int) -> str:
    """Return an object's name in the catalog's spelling, or a pattern. Raises InvalidValue."""
    if kind == "large_object":
        raw = str(raw)
    text = check_string(raw)
    if is_pattern(text):
        return _check_name_pattern(kind, text)
    if kind == "function":
        return _check_routine(text)
    if kind == "parameter":
        return parse_parameter_name(text)
    if kind == "large_object":
        return _parse_oid(text)
    return check_name(text)


def _check_name_pattern(kind: str, pattern: str) -> str:
    if kind == "function" and "(" in pattern:
        raise InvalidValue("a function pattern cannot have argument types", "Match on the function name alone.")
    if kind != "schema" and not KINDS[kind].in_schema:
        raise InvalidValue("patterns are allowed only for schemas and the objects in them", f"Name each {kind}.")
    return pattern


def _check_routine(text: str) -> str:
    """Check only the syntax of a routine's name or signature. The server resolves it later."""
    name = _extract_routine_name(text)
    if not name:
        hint = "Write name(argument types), or the name alone if it is not overloaded."
        raise InvalidValue(f"{show_value(text)} is not a valid routine signature", hint)
    check_name(name)
    return text


def _extract_routine_name(text: str) -> str | None:
    """Return the name from ``name`` or ``name(...)``, or None if the string has neither form."""
    signature = next(split_signature(text), None)
    if signature is None:
        if "(" in text or ")" in text:
            return None
        return text
    name = signature[0]
    if len(name) > 1 and name.startswith('"') and name.endswith('"'):
        name = name[1:-1].replace('""', '"')
    if ")" in name:
        # f(int)(int) is far more likely a typo than a routine named "f(int)".
        return None
    return name.strip()


def _parse_oid(text: str) -> str:
    if not re.fullmatch("[0-9]{1,20}", text) or not 1 <= int(text) <= _MAX_OID:
        message = f"{show_value(text)} is not a valid large object OID"
        raise InvalidValue(message, f"Use an integer between 1 and {_MAX_OID}.")
    return str(int(text))
