# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say what the role of an assertion with ``must`` lacks, and which edit of the manifest provides it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ...access.grants import GroupKey
from ...access.object_lookup import LocatedObject
from ...access.role_sets import RoleSet
from ...common.findings import ERROR, WARNING, Finding, join_names
from ...common.grouping import group_by
from ...common.names import can_be_named, is_valid_label
from ...common.patterns import is_pattern
from ...common.privileges import COVERS
from ...common.yaml_text import format_value
from ...model.policy import Requirement
from .gaps import Gap
from .needs import EXPIRED, NO_CONNECTIONS, NO_LOGIN, Needs, identify
from .selection import covers, is_literal
from .withheld import Withholdings

#: A hint names this many objects, which keeps it below ``MAX_TEXT_LENGTH``. Further findings have the others.
_NAMES_PER_HINT = 50

_SESSION_HINTS = {
    EXPIRED: "Delete the assertion, or set a later until on the role.",
    NO_LOGIN: "Set login: true on the role or, if it is no longer needed, set login: false and delete the assertion.",
    NO_CONNECTIONS: "Set connection_limit: -1 on the role, or delete the assertion.",
}


class _Lack(NamedTuple):
    """What gaps must have in common to share a finding.

    Attributes:
        privileges: The missing privileges, or none if no grant would help.
        columns: The columns that lack them, unless all do.
        place: The kind and the schema of the objects of these privileges.
        is_direct: Whether these are the covered objects, and not something that they depend on.
        withheld_by: What rules out a grant that the covered objects need.
    """

    new: bool
    privileges: tuple[str, ...]
    columns: tuple[str, ...]
    place: GroupKey | None
    grantee: RoleSet | None
    reason: str
    is_direct: bool
    withheld_by: str | None


class _Case(NamedTuple):
    """A covered object, and the object on which a privilege is missing. Either can be None."""

    covered: LocatedObject | None
    target: LocatedObject | None


class GapReport:
    """Turns the gaps of one assertion into findings: problems for the new ones, and warnings for the others."""

    def __init__(self, requirement: Requirement, needs: Needs, withholdings: Withholdings) -> None:
        self._requirement = requirement
        self._needs = needs
        self._withholdings = withholdings
        self._role = needs.get_role(requirement.role)

    def list_findings(self, gaps: Sequence[Gap]) -> Iterator[Finding]:
        """Yield the findings. Following all of their hints closes all gaps."""
        cases: dict[_Lack, list[_Case]] = defaultdict(list)
        for own in group_by(gaps, lambda gap: gap.use and identify(gap.use.located)).values():
            for lack, case in self._combine(own):
                cases[lack].append(case)
        with_exceptions = {lack.place.schema for lack in cases if lack.place and lack.withheld_by}
        for lack, alike in cases.items():
            is_plain = lack.is_direct and lack.place is not None and lack.place.schema not in with_exceptions
            pattern = self._find_pattern(lack, alike) if is_plain else None
            if pattern:
                parts = [alike]
            elif lack.place == GroupKey("schema") and not lack.withheld_by:
                parts = list(group_by(alike, lambda case: identify(case.target)).values())
            else:
                parts = [alike[start : start + _NAMES_PER_HINT] for start in range(0, len(alike), _NAMES_PER_HINT)]
            for part in parts:
                yield self._make_finding(lack, part, pattern)

    def _combine(self, gaps: Sequence[Gap]) -> Iterator[tuple[_Lack, _Case]]:
        """Yield the gaps of one covered object, or of the session, with those for the same target merged."""
        covered = gaps[0].use and gaps[0].use.located
        grants = {(gap.need.grantee, gap.need.privilege, identify(gap.need.target)): gap for gap in gaps}
        withheld_by = None
        for need in (gap.need for gap in grants.values()):
            if need.target is not None and withheld_by is None:
                withheld_by = self._withholdings.find(need.grantee or self._role, need.privilege, need.target)

        def describe(gap: Gap) -> object:
            return gap.new, identify(gap.need.target), gap.need.grantee, gap.need.reason

        for alike in group_by(gaps, describe).values():
            need, _use, new = alike[0]
            target = need.target
            by_privilege = group_by(alike, lambda gap: gap.need.privilege)
            columns = {name: self._list_columns(own) for name, own in by_privilege.items()}
            for names, privileges in group_by(columns, columns.__getitem__).items():
                is_direct = (
                    target is not None
                    and (covered is None or identify(target) == identify(covered))
                    and not need.reason
                )
                lack = _Lack(
                    new,
                    tuple(privileges),
                    names,
                    target and target.key,
                    need.grantee,
                    need.reason,
                    is_direct,
                    withheld_by,
                )
                yield lack, _Case(covered, target)

    def _list_columns(self, gaps: Sequence[Gap]) -> tuple[str, ...]:
        """Return the columns of the gaps for one privilege, or none if that is all columns."""
        columns = tuple(gap.need.column for gap in gaps if gap.need.column is not None)
        table = gaps[0].need.target
        if columns and table is not None and columns == self._needs.access.column_names[table.item.oid]:
            return ()
        return columns

    def _make_finding(self, lack: _Lack, cases: Sequence[_Case], pattern: tuple[str, str] | None) -> Finding:
        requirement = self._requirement
        covered = list(dict.fromkeys(case.covered.label for case in cases if case.covered))
        targets = list({identify(case.target): case.target for case in cases if case.target}.values())
        labels = [target.label for target in targets]
        if lack.reason:
            fact = f"cannot use {join_names(covered)}: {lack.reason}" if covered else lack.reason
        else:
            columns = f" ({join_names(lack.columns)})" if lack.columns else ""
            fact = f"lacks {', '.join(name + columns for name in lack.privileges)} on {join_names(labels)}"
            if not lack.is_direct:
                fact += f", which it needs for {join_names(covered)}"
        moment = "after the plan, " if lack.new else ""
        return Finding(
            path=requirement.source,
            role=requirement.role,
            roles=(requirement.role,),
            objects=tuple(covered or labels),
            message=f'assertion failed: {moment}role "{requirement.role}" {fact}; expected: {requirement}',
            hint=self._make_hint(lack, cases, targets, pattern),
            code="assertion_failed",
            severity=ERROR if lack.new else WARNING,
        )

    def _make_hint(
        self, lack: _Lack, cases: Sequence[_Case], targets: Sequence[LocatedObject], pattern: tuple[str, str] | None
    ) -> str:
        covered = [case.covered for case in cases if case.covered and case.covered.key.schema]
        if not (covered or targets):
            return _SESSION_HINTS[lack.reason]
        exception = self._describe_exception(covered)
        if lack.withheld_by:
            return f"The manifest withholds this access, see {lack.withheld_by}. If that is intended, {exception}"
        entry = self._format_entry(lack, targets, pattern)
        if entry is None:
            return f"No grant entry can provide this. Correct it in SQL, or {exception}"
        if lack.new:
            return f"Undo the edit that takes this access away, or add to grants: {entry}"
        return f"To provide this access, add to grants: {entry}"

    def _describe_exception(self, covered: Sequence[LocatedObject]) -> str:
        """Return the edit that takes objects out of the assertion, as the end of a sentence."""
        if not covered:
            return "delete the assertion."
        naming = [selector for selector in self._requirement.objects if is_literal(selector.name)]
        named = [each.item.label for each in covered if covers(naming, each)]
        others = [each.item.name for each in covered if not covers(naming, each)]
        edits = []
        if named:
            edits.append(f"take {', '.join(dict.fromkeys(named))} out of the assertion.")
        if others:
            edits.append(f"add to the assertion's object.except: {format_value(list(dict.fromkeys(others)))}")
        return " Also ".join(edits)

    def _find_pattern(self, lack: _Lack, cases: Sequence[_Case]) -> tuple[str, str] | None:
        """Return a type and a pattern for no more than the assertion covers, which last through migrations."""
        # A pattern for functions would include trigger functions.
        if lack.place is None or lack.place.kind in ("function", "database") or lack.columns:
            return None
        if self._withholdings.has_restrictions(lack.place.schema):
            return None
        for selector in self._requirement.objects:
            if is_literal(selector.name) or selector.excepted:
                continue
            if all(case.target and self._needs.is_matched(selector, case.target) for case in cases):
                object_type = selector.type or _get_type(lack.place.kind)
                return "base_table" if self._requirement.verb == "write" else object_type, selector.name or "*"
        return None

    def _format_entry(
        self, lack: _Lack, targets: Sequence[LocatedObject], pattern: tuple[str, str] | None
    ) -> str | None:
        """Return the entry that grants what is missing, or None if a manifest cannot express one."""
        if lack.place is None:
            return None
        kind, schema, _column = lack.place
        role = self._requirement.role if lack.grantee is None else self._needs.access.roles.get_name(lack.grantee)
        names = [target.item.label for target in targets]
        if not (
            can_be_named(role) and can_be_named(schema or "public") and (pattern or all(map(is_valid_label, names)))
        ):
            return None
        object_type, name = pattern or (_get_type(kind), _unwrap(names))
        keys = {"type": object_type, "schema": schema, "name": None if kind == "database" else name}
        entry: dict[str, object] = {
            "role": role,
            "privileges": _unwrap(lack.privileges),
            "object": {key: value for key, value in keys.items() if value is not None},
        }
        if schema is not None and not is_pattern(name):
            entry["if_exists"] = True
        return format_value(entry)


def _get_type(kind: str) -> str:
    return "table" if kind in COVERS["table"] else kind


def _unwrap(values: Sequence[str]) -> str | Sequence[str]:
    return values[0] if len(values) == 1 else values
