# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the ways around restrictions, with the entries that would accept them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from ...access.policies import ROW_PRIVILEGES
from ...access.restrictions import Limit
from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...model.inheritance import Inheritance, TableName
from .bypasses import Bypass, Way, get_table_name
from .offered_entries import MAX_ENTRY_NAMES, Coverage, format_entry
from .openings import Status, name_roles

_PRIVILEGES = (*ROW_PRIVILEGES, "TRUNCATE")

_ABSENT_ADVICE = "To close them, add an entry with state: absent and if_exists: true"
_EXCEPT_ADVICE = "To close them, list them under except in the entry with the pattern, and set future: false there"
_VIEW_ADVICE = "Alternatively, set security_invoker on each view that should apply its reader's policies"
_COLUMN_ADVICE = (
    "Alternatively, hide only the revealing columns of each view, with columns and state: absent. SELECT * anywhere in"
    " a view counts as using the column, so list the columns there if it does not need this one"
)
_DISABLED_ADVICE = "To apply the policies, enable row security on their table. If they are obsolete, drop them"
_RULE_ADVICE = (
    "A rule runs with the privileges of the owner of its table or view. To apply the restriction, replace it with a"
    " trigger whose function is not SECURITY DEFINER"
)
_PARTITION_ADVICE = "Alternatively, enable row security on each partition or child, with its parent's policies"
_PATTERN_ADVICE = "To accept a whole pattern for good, set allow_bypass: true on the entry with the pattern"


class _Subject(NamedTuple):
    """What the relations of one finding have in common."""

    status: Status
    limit: Limit
    hidden: str
    is_truncate: bool
    is_child: bool
    by_rule: bool
    schema: str
    ends: datetime


class _Target:
    """One role's bypasses that an entry for one name would accept."""

    def __init__(self) -> None:
        self.columns: dict[str, set[str | None]] = defaultdict(set)
        self.roles: set[str] = set()
        self.objects: set[str] = set()
        self.tables: set[TableName] = set()
        self.is_from_pattern = True
        self.is_view = False
        self.has_query = False

    def add(self, bypass: Bypass, way: Way, column: str | None) -> None:
        """Add one of a bypass's relations, for which the entry needs a column or, with None, the whole relation."""
        self.columns[bypass.privilege].add(column)
        self.roles.update(bypass.roles)
        self.objects.add(way.relation.label)
        self.tables.add(get_table_name(way.table))
        self.is_from_pattern &= bypass.is_from_pattern
        self.has_query |= way.relation.key.kind != "table" and not bypass.by_rule
        self.is_view |= way.relation.key.kind == "view" and bypass.privilege == "SELECT"

    def list_coverages(self, subject: _Subject) -> Iterator[Coverage]:
        """Yield the entries that it takes, one for each set of columns."""
        columns = {name: () if None in each else tuple(sorted(map(str, each))) for name, each in self.columns.items()}
        for names, privileges in group_by(filter(columns.__contains__, _PRIVILEGES), columns.__getitem__).items():
            yield Coverage(subject.schema, tuple(privileges), names, subject.ends)


def report_bypasses(bypasses: Iterable[Bypass], inheritance: Inheritance) -> Iterator[Finding]:
    """Yield a finding for each entry that would accept some bypasses. It is an error if the plan opens them."""
    targets: dict[tuple[_Subject, str, str], _Target] = defaultdict(_Target)
    for bypass in bypasses:
        for way in bypass.ways if bypass.status is not Status.ACCEPTED else ():
            relation, table = get_table_name(way.relation), get_table_name(way.table)
            is_child = any(parent.table == table for parent in inheritance.find_ancestors(relation))
            named, column = _choose_target(bypass, relation, table if is_child else None, inheritance)
            is_truncate = bypass.privilege == "TRUNCATE"
            subject = _Subject(
                bypass.status,
                bypass.limit,
                bypass.hidden,
                is_truncate,
                is_child,
                bypass.by_rule,
                named.schema,
                bypass.ends,
            )
            for grantee in bypass.grantees:
                targets[subject, grantee, named.name].add(bypass, way, column)

    by_holder: dict[tuple[_Subject, Coverage, str], dict[str, _Target]] = defaultdict(dict)
    for (subject, holder, name), target in targets.items():
        for coverage in target.list_coverages(subject):
            by_holder[subject, coverage, holder][name] = target
    for (subject, coverage, names), keys in group_by(
        by_holder, lambda key: (*key[:2], frozenset(by_holder[key]))
    ).items():
        same = [target for key in keys for target in by_holder[key].values()]
        holders = sorted(holder for _subject, _coverage, holder in keys)
        yield _describe(subject, same, _advise(subject, same, coverage, holders, sorted(names)))


def _choose_target(
    bypass: Bypass, relation: TableName, parent: TableName | None, inheritance: Inheritance
) -> tuple[TableName, str | None]:
    """Return the relation and the column for an entry. If possible, it is the parent, to cover the next partition."""
    for table in (parent, relation) if parent in bypass.parents else (relation,):
        # On a whole child, the key would reopen the columns that are hidden on its parent.
        if table and (bypass.column is None or (bypass.is_narrowed and not inheritance.find_parents(table))):
            return table, None
    return relation, bypass.column


def note_accepted_bypasses(bypasses: Iterable[Bypass]) -> Iterator[Finding]:
    """Yield a note where an entry accepts a way to data that another closes, and a warning for its newcomers."""
    notable = [each for each in bypasses if each.status is Status.ACCEPTED and each.is_reported]
    for key, same in group_by(notable, lambda each: (each.holder, each.limit, each.hidden, each.roles)).items():
        holder, limit, hidden, roles = key
        ways = [way for each in same for way in each.ways]
        objects = sorted({way.relation.label for way in ways})
        access = _name_access(limit, hidden, {way.table.label for way in ways}, objects)
        message = f"allow_bypass lets {name_roles(list(roles or [holder]))} {access}"
        if roles:
            hint = (
                f'That comes with the new membership in "{holder}". Leave it out if the restriction should still apply.'
            )
            yield Finding.warning("bypass_accepted", message, roles=roles, objects=objects, hint=hint)
        else:
            yield Finding.info("bypass_accepted", message, roles=[holder], objects=objects)


def index_accepted_bypasses(bypasses: Iterable[Bypass]) -> dict[tuple[str, TableName, str], str]:
    """Return the restrictions that an entry lets roles bypass, by the holder, the object and the privilege."""
    tables: dict[tuple[str, TableName, str], dict[tuple[Limit, str], list[Way]]] = defaultdict(
        lambda: defaultdict(list)
    )
    for each in bypasses:
        for way in each.ways if each.status is Status.ACCEPTED else ():
            name = TableName(str(way.relation.key.schema), way.relation.item.label)
            tables[each.holder, name, each.privilege][each.limit, each.hidden].append(way)
    return {
        key: "; ".join(
            sorted(name_restriction(*kind, (way.table.label for way in ways)) for kind, ways in each.items())
        )
        for key, each in tables.items()
    }


def name_restriction(limit: Limit, hidden: str, tables: Iterable[str]) -> str:
    """Return the words for a restriction on some tables."""
    return f"{limit.value.format(column=hidden)} {join_names(sorted(set(tables)))}"


def _name_access(limit: Limit, hidden: str, tables: Set[str], objects: Sequence[str]) -> str:
    """Return what a role can do with some objects, which lead to the restricted ``tables``."""
    if limit is not Limit.NAMESAKE:
        through = "" if tables == set(objects) else f" through {join_names(objects)}"
        return f"bypass {name_restriction(limit, hidden, tables)}{through}"
    others = [label for label in objects if label not in tables]
    through = f" through {join_names(others)}" if others else ""
    return (
        f'read column "{hidden}" of {join_names(sorted(tables))}{through}, which has the same name as a hidden column'
    )


def describe_bypass(
    status: Status, limit: Limit, hidden: str, roles: list[str], tables: Set[str], objects: Sequence[str], hint: str
) -> Finding:
    """Return the guard for a way around a restriction on some tables or, if it is open already, the warning."""
    return describe_access(status, roles, _name_access(limit, hidden, tables, objects), objects, hint)


def describe_access(status: Status, roles: list[str], access: str, objects: Sequence[str], hint: str) -> Finding:
    """Return the same for any words that say what the roles can do."""
    if status is Status.NEW:
        message = f"{name_roles(roles)} would be able to {access}"
        return Finding(message=message, hint=hint, code="unsafe_plan", roles=tuple(roles), objects=tuple(objects))
    message = f"{name_roles(roles)} can {access}"
    return Finding.warning("restriction_bypassed", message, roles=roles, objects=objects, hint=hint)


def _describe(subject: _Subject, targets: Sequence[_Target], hint: str) -> Finding:
    roles = sorted({name for each in targets for name in each.roles})
    objects = sorted({label for each in targets for label in each.objects})
    if not subject.is_truncate:
        tables = {str(name) for each in targets for name in each.tables}
        finding = describe_bypass(subject.status, subject.limit, subject.hidden, roles, tables, objects, hint)
        return replace(finding, message=f"{finding.message}, because of a rule") if subject.by_rule else finding
    access = f"TRUNCATE {join_names(objects)}, which ignores row security"
    if subject.status is Status.NEW:
        message = f"{name_roles(roles)} would be able to {access}"
        return Finding.warning("truncate_unrestricted", message, roles=roles, objects=objects, hint=hint)
    return Finding.info("truncate_unrestricted", f"{name_roles(roles)} can {access}", roles=roles, objects=objects)


def _advise(
    subject: _Subject, targets: Sequence[_Target], coverage: Coverage, holders: Sequence[str], names: Sequence[str]
) -> str:
    """Return a hint. It ends with the entry, so that this can be copied without any punctuation."""
    can_except = all(each.is_from_pattern for each in targets) and not subject.is_truncate
    sentences = [_RULE_ADVICE if subject.by_rule else _EXCEPT_ADVICE if can_except else _ABSENT_ADVICE]
    if subject.limit is Limit.DISABLED_POLICIES:
        sentences = [_DISABLED_ADVICE]
    if subject.limit is Limit.ROW_SECURITY and any(each.is_view for each in targets):
        sentences.append(_VIEW_ADVICE)
    if subject.hidden and any(each.has_query for each in targets):
        sentences.append(_COLUMN_ADVICE)
    if subject.is_child and subject.limit is Limit.ROW_SECURITY and not subject.is_truncate:
        sentences.append(_PARTITION_ADVICE)
    entry = format_entry(coverage, holders, names, allow_bypass=True)
    # In the schema of a restricted table, consent to a pattern would also cover every later mistake.
    is_elsewhere = all(table.schema != subject.schema for each in targets for table in each.tables)
    if entry is None or len(names) > MAX_ENTRY_NAMES or (is_elsewhere and subject.limit is not Limit.CATALOG):
        sentences.append(_PATTERN_ADVICE)
    return ". ".join([*sentences, f"To accept them, add to grants: {entry}" if entry else ""]).rstrip()
