# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Inspect the rows of a review, and split them into individual privileges."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....module_utils._engine.common.privileges import COVERS
from ....module_utils._engine.explain.model import ABSENT, EVERYTHING, MEMBERSHIP, RETIRED, UNDECLARED
from ....module_utils._engine.result.report.review_terms import (
    CLUSTER,
    FUTURE_PREFIX,
    SOURCE_GRANTED,
    SOURCE_PUBLIC,
    ReviewRow,
)
from ....module_utils._engine.usage.status import NOT_SEEN, format_usage

#: The statuses of privileges that the plan revokes without any decision.
REVOKED_BY_PLAN = frozenset((ABSENT, MEMBERSHIP, RETIRED, UNDECLARED))

_ROW_TYPES = {"number": int, "role": str, "all": bool, "source": str, "status": str, "effective": bool}
_USAGE_TYPES = {"status": str, "detail": str, "earlier_periods": list}
_PERIOD_TYPES = {"since": str, "until": str}


class Privilege(NamedTuple):
    """One privilege of one role on one object.

    For a membership, ``name`` is the group and ``privilege`` is the option. For a default privilege, ``name`` is the
    role that creates the objects.
    """

    role: str
    type: str
    schema: str | None
    name: str
    columns: tuple[str, ...]
    privilege: str
    grant_option: bool

    @property
    def is_future(self) -> bool:
        """Whether this is a default privilege."""
        return self.type.startswith(FUTURE_PREFIX)

    def is_usage_on(self, type_: str) -> bool:
        """Return whether this is USAGE on an object of the given type."""
        return self.type == type_ and self.privilege == "USAGE"

    def broaden(self) -> Privilege:
        """Return the privilege on the whole object, without grant option. Revoking that also revokes this one."""
        return self._replace(columns=(), grant_option=False)


def split_row(row: ReviewRow) -> Iterator[Privilege]:
    """Yield each privilege of a row on each of its objects."""
    target = row["object"]
    columns = tuple(row.get("columns", ()))
    grant_option = bool(row.get("with_grant_option"))
    for name in target["name"]:
        for privilege in row["privileges"]:
            yield Privilege(row["role"], target["type"], target.get("schema"), name, columns, privilege, grant_option)


def is_grantable(row: ReviewRow) -> bool:
    """Return whether GRANT and REVOKE on an object control the privileges of a row."""
    return row["source"] in (SOURCE_GRANTED, SOURCE_PUBLIC) and row["object"]["type"] in COVERS


def describe_target(type_: str, schema: str | None, names: str) -> str:
    """Return a description of a row's objects, such as ``table sales.orders``."""
    if type_ == EVERYTHING:
        return "all objects"
    if type_ == CLUSTER:
        return "all databases"
    noun = type_.replace("_", " ")
    if type_.startswith(FUTURE_PREFIX):
        location = f"schema {schema}" if schema else "all schemas"
        return f"{noun}s in {location} (created by {names})"
    if schema:
        return f"{noun} {schema}.{names}"
    return f"{noun} {names}"


def describe_usage(row: ReviewRow) -> str:
    """Return a description of the usage of a row's privileges."""
    return format_usage(row["usage"])


def is_valid_row(row: Any) -> bool:
    """Return whether a value from a saved JSON file has the structure of a review row."""
    if not isinstance(row, dict) or not _has_types(row, _ROW_TYPES):
        return False
    target = row.get("object")
    if not isinstance(target, dict) or not isinstance(target.get("type"), str):
        return False
    if "entry" not in row or not _is_optional_string(row["entry"]) or not _is_optional_string(target.get("schema")):
        return False
    if "usage" not in row or not _is_valid_usage(row["usage"]):
        return False
    if "until" not in row or not all(_is_optional_string(row.get(key)) for key in ("until", "valid_until")):
        return False
    logins = row.get("logins")
    if "logins" in row and logins is None and isinstance(row.get("logins_as_in_row"), int):
        logins = []
    lists = (logins, row.get("privileges"), row.get("columns", []), target.get("name"))
    return all(map(_is_string_list, lists))


def _is_valid_usage(usage: Any) -> bool:
    if usage is None:
        return True
    if not isinstance(usage, dict) or not _has_types(usage, _USAGE_TYPES):
        return False
    if not all(key in usage and _is_optional_string(usage[key]) for key in ("last_seen", "since", "until")):
        return False
    if usage["status"] == NOT_SEEN and usage["since"] is None:
        return False
    return all(isinstance(period, dict) and _has_types(period, _PERIOD_TYPES) for period in usage["earlier_periods"])


def _has_types(values: Mapping[str, Any], types: Mapping[str, type]) -> bool:
    return all(isinstance(values.get(key), expected) for key, expected in types.items())


def _is_optional_string(value: Any) -> bool:
    return value is None or isinstance(value, str)


def _is_string_list(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, str) for item in value)
