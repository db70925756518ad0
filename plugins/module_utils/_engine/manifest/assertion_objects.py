# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate the ``object`` and ``allow`` of an assertion, which would always hold if it covered no object."""

from __future__ import annotations

import re
from collections.abc import Collection

from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.privileges import ASSERTED_PRIVILEGES, COVERS, REQUIRED_PRIVILEGES, is_system_schema
from ..validation.fields import Fields
from ..validation.report import Report
from .object_names import check_excepted_routines

#: The kinds of object that can pass on access, which ``allow`` exempts.
_ALLOWABLE_KINDS = (*COVERS["table"], "function")


def check_assertion_objects(report: Report, fields: Fields, verb: str) -> None:
    """Report the keys of an otherwise valid assertion that select nothing that its verb covers."""
    for target in fields.elements("object"):
        if verb == "superuser":
            hint = "Remove it. To restrict the access to objects, use may instead of is."
            report.add(target.path, "is not allowed with is: superuser, which covers no object", hint)
            continue
        _check_selector(report, target, verb, ASSERTED_PRIVILEGES[verb])
        if verb == "write" and set(target.elements("type")) == {"database"}:
            hint = (
                "Omit object. The assertion then covers all objects, and CREATE on the database. "
                "To restrict CREATE alone, grant it with exclusive: true."
            )
            report.add(target.path_of("type"), "the type database would not cover the objects in the database", hint)
        _check_schemas(
            report, target, "Remove it. To restrict a privilege on a system object, grant it with exclusive: true."
        )

    for target in fields.elements("allow"):
        if verb == "row_security":
            hint = "To leave out a table, list it under object.except."
            report.add(target.path, "is not allowed with tables_have, which follows no function or view", hint)
        else:
            _check_selector(report, target, "allow", _ALLOWABLE_KINDS)


def check_required_objects(report: Report, fields: Fields, verb: str) -> None:
    """Report the keys of an otherwise valid assertion with ``must`` that select nothing that its verb covers."""
    for target in fields.elements("object"):
        _check_selector(report, target, f"must: {verb}", REQUIRED_PRIVILEGES[verb])
        _check_schemas(report, target, "Remove it.")
        names = target.elements("name")
        if verb == "write" and "view" in target.elements("type") and (not names or any(map(is_pattern, names))):
            hint = "List the views under name, without wildcards."
            report.add(target.path_of("type"), "must: write covers a view only by its name", hint)
    for target in fields.elements("allow"):
        report.add(target.path, "is not allowed with must", "To leave out an object, list it under object.except.")


def _check_schemas(report: Report, target: Fields, hint: str) -> None:
    for item in target.items("schema"):
        if is_system_schema(item.value):
            report.add(item.path, f"assertions do not cover the system schema {show_value(item.value)}", hint)


def _check_selector(report: Report, target: Fields, subject: str, kinds: Collection[str]) -> None:
    """Check one dict of types, schemas and names. ``subject`` is the verb or key that covers only ``kinds``."""
    valid = [name for name, covered in COVERS.items() if name != "schema" and not set(covered).isdisjoint(kinds)]
    types = target.elements("type")
    for item in target.items("type"):
        if item.value == "schema":
            hint = "Write {schema: NAME} without a type, which covers the schema and its objects."
            if subject != "allow":
                hint += " To cover the whole database, omit object."
            report.add(item.path, "the type schema would not cover the objects in the schema", hint)
        elif item.value not in valid:
            hint = f"Valid types for {subject} are: {', '.join(valid)}."
            report.add(item.path, f"{subject} does not apply to the type {item.value}", hint)
    if "large_object" in types and not target.is_omitted("schema"):
        message = "is not allowed, because a large_object does not belong to a schema"
        report.add(target.path_of("schema"), message, "Remove it.")
    if "function" in types or valid == ["function"]:
        check_excepted_routines(report, target)
    elif "function" in valid and not types:
        # This also covers tables, whose names can look like "totals (old)".
        for item in target.items("except"):
            if re.search(r"\S\(", item.value):
                hint = "Write a function's name alone, which excludes all of its overloads. For a table, add the type."
                report.add(item.path, "a function under except cannot have argument types", hint)
