# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Parse and search a module's result."""

from __future__ import annotations

import itertools
import json
import re
from typing import Any, ClassVar, NamedTuple


class Result(dict[str, Any]):
    """A module's result, whose keys are also attributes. Common keys that are missing read as empty values."""

    _EMPTY: ClassVar[dict[str, Any]] = {
        "changed": False,
        "failed": False,
        "sql": [],
        "planned_sql": [],
        "findings": [],
        "skipped_changes": [],
        "suppressed_revokes": [],
        "suppressed_revoke_count": 0,
        "warnings": [],
        "diff": [],
        "msg": "",
        "error_code": None,
    }

    def __getattr__(self, name: str) -> Any:
        if name in self:
            return self[name]
        if name in self._EMPTY:
            return self._EMPTY[name]
        raise AttributeError(f"the result has no {name}: {json.dumps(self, indent=1, default=str)[:4000]}")

    @property
    def problems(self) -> list[dict[str, Any]]:
        """The findings with which the task has failed."""
        return [item for item in self.findings if item["severity"] == "error" and item["address"] is None]

    @property
    def cause(self) -> str:
        """The code of the first problem, which says why a task stopped after it had committed something."""
        return str(self.problems[0]["code"])

    def find_findings(self, code: str) -> list[dict[str, Any]]:
        """Return the findings that have this code."""
        return [item for item in self.findings if item["code"] == code]

    @property
    def text(self) -> str:
        """The message, detail, hint and problems of a failure, joined for searching."""
        texts = [self.get("msg"), self.get("detail")]
        for problem in self.problems:
            texts.extend(problem[key] for key in ("path", "file", "line", "role", "object", "message", "hint"))
        return "\n".join(str(text) for text in texts if text)

    def find_statements(self, pattern: str) -> list[str]:
        """Return the statements that match the pattern."""
        return [statement for statement in self.sql if re.search(pattern, statement)]

    def find_skipped(self, **values: Any) -> list[dict[str, Any]]:
        """Return the items of ``skipped_changes`` that have these values."""
        matches = []
        for change in self.skipped_changes:
            if all(change.get(key) == value for key, value in values.items()):
                matches.append(change)
        return matches


def _unwrap_warning(warning: Any) -> str:
    """Return the text of a warning, which ansible-core 2.19 and later can wrap in dictionaries."""
    while isinstance(warning, dict):
        warning = warning.get("event") or warning.get("msg") or warning.get("message") or json.dumps(warning)
    return str(warning)


def parse(stdout: str, stderr: str, code: int) -> Result:
    """Parse the output of a module's process.

    Raises:
        AssertionError: The module wrote anything other than one JSON object.
    """
    try:
        result = Result(json.loads(stdout))
    except ValueError:
        raise AssertionError(f"no JSON from the module (exit {code})\n{stdout[-3000:]}\n{stderr[-6000:]}") from None
    assert not stderr.strip(), f"the module wrote to standard error:\n{stderr[-6000:]}"
    result["warnings"] = [_unwrap_warning(warning) for warning in result.get("warnings") or []]
    return result


class Kept(NamedTuple):
    """A privilege that a role keeps because of its override.

    Attributes:
        role: The grantee.
        type: The object type.
        schema: The object's schema, if it has one.
        name: The object's name, or None for a default privilege.
        privilege: The privilege's keyword.
        column: The column, for a column privilege.
        option: Whether it includes the grant option.
        owner: The role that creates the future objects, for a default privilege.
    """

    role: str
    type: str
    schema: str | None
    name: str | None
    privilege: str
    column: str | None = None
    option: bool = False
    owner: str | None = None


def as_list(value: Any) -> list[Any]:
    """Return a manifest value that can be one item or a list as a list."""
    return value if isinstance(value, list) else [value]


def list_kept(result: Result) -> set[Kept]:
    """Expand the entries of ``suppressed_revokes`` into single privileges."""
    kept: set[Kept] = set()
    for entry in result.suppressed_revokes:
        # An entry for default privileges nests its grants.
        for grant in entry.get("grant", [entry]):
            target = grant.get("object", {"type": grant.get("on_type"), "schema": entry.get("schema")})
            option = grant.get("with_grant_option", False)
            combinations = itertools.product(
                as_list(target.get("schema")),
                as_list(target.get("name")),
                as_list(grant.get("columns")),
                as_list(grant["privileges"]),
            )
            for schema, name, column, privilege in combinations:
                kept.add(
                    Kept(grant["role"], target["type"], schema, name, privilege, column, option, entry.get("owner"))
                )
    return kept


def refuse_kept(result: Result) -> dict[str, Any]:
    """Return a manifest that declares each entry of ``suppressed_revokes`` absent, as a reviewer would."""
    manifest: dict[str, Any] = {"grants": [], "default_privileges": []}
    for entry in result.suppressed_revokes:
        if "grant" in entry:
            grants = [{**grant, "state": "absent"} for grant in entry["grant"]]
            manifest["default_privileges"].append({**entry, "grant": grants})
        else:
            absent = {**entry, "state": "absent"}
            absent.pop("with_grant_option", None)
            manifest["grants"].append(absent)
    return manifest
