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
    """A module's result. A missing key reads as its empty value."""

    _EMPTY: ClassVar[dict[str, Any]] = {
        "changed": False,
        "failed": False,
        "sql": [],
        "planned_sql": [],
        "problems": [],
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
    def text(self) -> str:
        """All texts of a failure, joined for searching."""
        texts = [self.get("msg"), self.get("detail"), self.get("hint")]
        texts += [value for problem in self.problems for value in problem.values()]
        return "\n".join(str(value) for value in texts if value)

    def find_statements(self, pattern: str) -> list[str]:
        """Return the statements that match the pattern."""
        return [statement for statement in self.sql if re.search(pattern, statement)]

    def find_skipped(self, **values: Any) -> list[dict[str, Any]]:
        """Return the entries of `skipped_changes` with these values."""
        return [
            change for change in self.skipped_changes if all(change.get(key) == value for key, value in values.items())
        ]


def _warning_text(warning: Any) -> str:
    """Return the text of a warning, which ansible-core 2.19 and later can wrap in dictionaries."""
    while isinstance(warning, dict):
        warning = warning.get("event") or warning.get("msg") or warning.get("message") or json.dumps(warning)
    return str(warning)


def parse(stdout: str, stderr: str, code: int) -> Result:
    """Return the module's result. Any output but one JSON object is a bug in the module."""
    try:
        result = Result(json.loads(stdout))
    except ValueError:
        raise AssertionError(f"no JSON from the module (exit {code})\n{stdout[-3000:]}\n{stderr[-6000:]}") from None
    assert not stderr.strip(), f"the module wrote to standard error:\n{stderr[-6000:]}"
    result["warnings"] = [_warning_text(warning) for warning in result.get("warnings") or []]
    return result


class Kept(NamedTuple):
    """A privilege that a role keeps because of its override. ``owner``: whose later objects it is about."""

    role: str
    type: str
    schema: str | None
    name: str | None
    privilege: str
    column: str | None = None
    option: bool = False
    owner: str | None = None


def list_kept(result: Result) -> set[Kept]:
    """Return the privileges in the lines of `suppressed_revokes`."""

    def listed(value: Any) -> list[Any]:
        return value if isinstance(value, list) else [value]

    kept: set[Kept] = set()
    for line in result.suppressed_revokes:
        for part in line.get("grant", [line]):
            about = part.get("object", {"type": part.get("on_type"), "schema": line.get("schema")})
            for schema, name, column, privilege in itertools.product(
                listed(about.get("schema")),
                listed(about.get("name")),
                listed(part.get("columns")),
                listed(part["privileges"]),
            ):
                option = part.get("with_grant_option", False)
                kept.add(Kept(part["role"], about["type"], schema, name, privilege, column, option, line.get("owner")))
    return kept


def refuse_kept(result: Result) -> dict[str, Any]:
    """Return the lines of `suppressed_revokes` with `state: absent`, as a reviewer writes them."""
    sections: dict[str, Any] = {"grants": [], "default_privileges": []}
    for line in result.suppressed_revokes:
        if "grant" in line:
            grants = [{**grant, "state": "absent"} for grant in line["grant"]]
            sections["default_privileges"].append({**line, "grant": grants})
        else:
            plain = {key: value for key, value in line.items() if key != "with_grant_option"}
            sections["grants"].append({**plain, "state": "absent"})
    return sections
