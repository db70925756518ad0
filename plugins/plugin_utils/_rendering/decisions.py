# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn what a reviewer decided into lines for the manifest."""

from __future__ import annotations

import codecs
import csv
import datetime
import io
import re
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import (
    Any,
    Callable,
    NamedTuple,
    Optional,
)

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.names import is_valid_label

from ...module_utils._engine.common.grouping import group_by
from ...module_utils._engine.common.problems import join_names
from ...module_utils._engine.common.text_checks import is_evaluated
from ...module_utils._engine.common.yaml_text import Entry
from ...module_utils._engine.explain.model import (
    ABSENT,
    DECLARED,
    MEMBERSHIP,
    OWNER,
    RETIRED,
    ROLE,
    SUPPRESSED,
    UNDECLARED,
)
from ...module_utils._engine.result.grant_entries import MANIFEST_TYPES, GrantEntries, order_privileges
from ...module_utils._engine.result.report.review import LATER, Item, can_be_granted, get_cells, say_where
from ...module_utils._engine.usage.report import format_usage

#: The columns that say who can do what. Texts can be shortened, so a row also has an ``id``.
_ABOUT = ("who", "can", "on", "id")

KEEP, REVOKE, UNTIL = "keep", "revoke", "until"

#: A spreadsheet saves a date in the order of its own country, some with two digits of the year.
_DAY = re.compile(r"(?:until )?(?:(\d{4})-(\d\d?)-(\d\d?)|(\d\d?)([./])(\d\d?)\5(\d\d|\d{4}))")

#: Why the plan takes something by itself.
_TAKEN = frozenset((ABSENT, MEMBERSHIP, RETIRED, UNDECLARED))


class Decision(NamedTuple):
    """What a reviewer decided about a row of the table. ``until``: a day such as 2027-03-31. ``about``: what the row
    says of who can do what. ``use``: what it says about the use.
    """

    number: int
    word: str
    reviewer: str
    until: str | None = None
    about: tuple[str, ...] = ()
    use: str = ""


class Decided(NamedTuple):
    """What follows from the decisions.

    ``manifest``: sections with new lines. ``changes``: what to change in lines of the manifest. ``fixed``: what no line
    can say. ``unfit``: what no longer fits, because the database has changed. ``unclear``: what nothing follows from.
    """

    manifest: Mapping[str, Sequence[Entry]]
    changes: Sequence[str]
    fixed: Sequence[str]
    unfit: Sequence[str]
    unclear: Sequence[str]


def read_decisions(content: bytes, today: str) -> tuple[list[Decision], list[str]]:
    """Return the decisions in a table, and what is wrong in it. ``today``: the day, as 2026-12-24."""
    lines = list(io.StringIO(_decode(content), newline=""))
    # A spreadsheet can write a line before the names of the columns.
    start = next((number for number, line in enumerate(lines) if "decision" in line.lower()), 0)
    rows = csv.reader(lines[start:], delimiter=max(",;\t", key="".join(lines[start : start + 1]).count))
    found: list[Decision] = []
    wrong: list[str] = []
    try:
        names = [name.strip().lower() for name in next(rows, [])]
        if not {"no", *_ABOUT, "use", "decision", "reviewer"} <= set(names):
            return [], ["its columns are not there. Open it with the spreadsheet's import of text files"]
        for cells in rows:
            row = dict(zip(names, [*map(str.strip, cells), *[""] * len(names)]))
            if not row["decision"]:
                continue
            decision = _read_decision(row)
            if decision is None:
                wrong.append(f"no. {row['no']}: {row['decision']} is not keep, revoke or a day such as 2027-03-31")
            elif not decision.reviewer or is_evaluated(decision.reviewer):
                wrong.append(f"no. {decision.number}: write into reviewer who decided")
            elif decision.until is not None and decision.until < today:
                wrong.append(f"no. {row['no']}: {decision.until} is in the past")
            else:
                found.append(decision)
    except csv.Error as error:
        wrong.append(f"it is no table: {error}")
    return found, wrong


def _decode(content: bytes) -> str:
    """Return the text of a file that a spreadsheet saved."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("utf-16", "replace")
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError:
        return content.decode("cp1252", "replace")


def _read_decision(row: Mapping[str, str]) -> Decision | None:
    """Return the decision in a row, or None if it is none."""
    word, number = row["decision"].lower(), row["no"].partition(".")[0]
    about = describe_row(row[name] for name in _ABOUT)
    until = None if word in (KEEP, REVOKE) else _read_day(word)
    if not number.isdigit() or (until is None and word not in (KEEP, REVOKE)):
        return None
    return Decision(int(number), word if until is None else UNTIL, row["reviewer"], until, about, row["use"])


def _read_day(text: str) -> str | None:
    """Return a day as 2027-03-31, or None if it is none, or if it is unclear which number is the month."""
    match = _DAY.fullmatch(text)
    if match is None:
        return None
    year, month, day, first, sign, second, last = match.groups()
    if year is None:
        year, month, day = f"20{last}"[-4:], second, first
        if sign == "/" and int(second) > 12:
            month, day = first, second
        elif sign == "/" and int(first) <= 12 and first != second:
            return None
    try:
        return datetime.date(int(year), int(month), int(day)).isoformat()
    except ValueError:
        return None


def describe_row(cells: Iterable[str]) -> tuple[str, ...]:
    """Return what a row says of who can do what, however a spreadsheet saved it."""
    return tuple(re.sub(r"['\s]+", "", cell) for cell in cells)


_Place = tuple[str, str, Optional[str], str, tuple[str, ...], str, bool]


def _split(item: Item) -> Iterator[_Place]:
    """Return each privilege on each object of a row."""
    place, columns, option = item["object"], tuple(item.get("columns", ())), bool(item.get("with_grant_option"))
    for name in place["name"]:
        for privilege in item["privileges"]:
            yield item["role"], place["type"], place.get("schema"), name, columns, privilege, option


def decide(
    decisions: Iterable[Decision],
    reviewed: Iterable[Item],
    current: Sequence[Item],
    ends: Mapping[str, str],
    ignores: Callable[[str], bool],
    additive: Container[str] = (),
) -> Decided:
    """Return what follows from decisions about rows that were ``reviewed``, as the database is now (``current``).

    What is already so is left out. ``ends``: the last day of the places in the manifest that have one. ``ignores``:
    whether the manifest ignores a role. ``additive``: roles that keep what no line names.
    """
    rows: dict[tuple[str, ...], Item] = {}
    for item in reviewed:
        rows.setdefault(describe_row(get_cells(item, _ABOUT)), item)
    now = {place: item for item in current for place in _split(item)}
    unclear: list[str] = []
    found: list[tuple[Decision, Item]] = []
    for decision in decisions:
        if decision.about in rows:
            found.append((decision, rows[decision.about]))
        else:
            # A later run has replaced the data, or the row was changed.
            unclear.append(f"no. {decision.number}: what it is about has changed. Decide in a new table")
    conflicts = _Conflicts(found, now, ignores)
    changed = [place for decision, item in found if decision.word != KEEP for place in _split(item)]
    answers = _Answers(now, ends, additive, {now[place]["rule"] for place in changed if place in now})
    for decision, item in found:
        conflict = next(filter(None, (conflicts.find(decision, place) for place in _split(item))), None)
        if conflict:
            unclear.append(f"no. {decision.number}: {conflict}")
            continue
        for place in _split(item):
            answers.add(decision, item, place)
    return Decided(answers.write_manifest(), *answers.list_notes(), unclear)


#: Whether something stays for good, and otherwise its last day.
_Measure = tuple[bool, str]
_SHORTEST: _Measure = (False, "")


class _Conflicts:
    """Finds what a decision would take although another one, or none, lets it stay. Otherwise as for ``decide``."""

    def __init__(
        self, found: Iterable[tuple[Decision, Item]], now: Mapping[_Place, Item], ignores: Callable[[str], bool]
    ) -> None:
        self._ignores = ignores
        self._decided: dict[_Place, list[Decision]] = defaultdict(list)
        for decision, item in found:
            for place in _split(item):
                self._decided[place].append(decision)
        #: What roles have on the same object.
        self._alike: dict[tuple[Any, ...], list[_Place]] = defaultdict(list)
        #: By schema, the roles that have something there, and those that can use it themselves.
        self._inside: dict[str | None, set[str]] = defaultdict(set)
        self._able: dict[str | None, set[str]] = defaultdict(set)
        #: By role, schema and privilege, what stays longest there. None: any privilege.
        self._longest: dict[tuple[str, str | None, str | None], _Measure] = {}
        for place, item in now.items():
            if can_be_granted(item) and item["because"] not in _TAKEN:
                self._alike[_get_object(place)].append(place)
                self._inside[place[2]].add(place[0])
                if place[1] == "schema" and place[5] == "USAGE":
                    self._able[place[3]].add(place[0])
                for privilege in (None, place[5]):
                    key = (place[0], place[2], privilege)
                    self._longest[key] = max(self._measure(place), self._longest.get(key, _SHORTEST))

    def find(self, decision: Decision, place: _Place) -> str | None:
        """Return what is wrong with a decision about one privilege on one object."""
        role, type_, schema, name, columns, privilege, _option = place
        for other in self._decided[place]:
            if (other.word, other.until) != (decision.word, decision.until):
                return f"no. {other.number} says something else of the same"
        if decision.word == KEEP:
            return None
        ignored = next(filter(self._ignores, (role, *([name] if type_ == ROLE else []))), None)
        if ignored:
            return f"the manifest ignores {ignored} (ignore_roles). Declare first all that it is to keep"
        measure = self._measure(place)
        if any(
            other != place and (not columns or other[4] == columns) and self._measure(other) > measure
            for other in self._alike[_get_object(place)]
        ):
            return f"REVOKE would also take the other {privilege} of {role} on {name}. Decide the same on both rows"
        if (role, type_, privilege) == ("PUBLIC", "schema", "USAGE") and self._inside[name] - self._able[name]:
            return f"{join_names(sorted(self._inside[name] - self._able[name]))} can only use schema {name} by PUBLIC"
        if (type_, privilege) == ("schema", "USAGE") and self._longest.get((role, name, None), _SHORTEST) > measure:
            return f"{role} needs USAGE on schema {name} for what it keeps there"
        if (type_, privilege) == ("sequence", "USAGE"):
            if self._longest.get((role, schema, "INSERT"), _SHORTEST) > measure:
                return f"{role} can need sequence {name} for rows that it adds"
        return None

    def _measure(self, place: _Place) -> _Measure:
        """Return what is greater for what stays longer."""
        decision = next(iter(self._decided.get(place, ())), None)
        return decision is None or decision.word == KEEP, (decision and decision.until) or ""


def _get_object(place: _Place) -> tuple[Any, ...]:
    """Return whose privilege on what it is, whatever the columns and the grant option."""
    role, type_, schema, name, _columns, privilege, _option = place
    return role, type_, schema, name, privilege


class _Answers:
    """Collects what follows from decisions.

    ``now``: who can do what now. ``shaken``: the lines of the manifest that change. USAGE that came with them goes with
    them. Otherwise as for ``decide``.
    """

    def __init__(
        self,
        now: Mapping[_Place, Item],
        ends: Mapping[str, str],
        additive: Container[str],
        shaken: Container[str | None],
    ) -> None:
        self._now = now
        self._ends = ends
        self._additive = additive
        self._shaken = shaken
        #: By reason and end.
        self._grants: dict[tuple[str, str | None], GrantEntries] = defaultdict(GrantEntries)
        #: By owner and schema, the privileges of each role on a type of later objects.
        self._later: dict[tuple[str, str | None], dict[tuple[str, str], set[str]]] = defaultdict(
            lambda: defaultdict(set)
        )
        #: By group and member.
        self._members: dict[str, dict[str, Decision]] = defaultdict(dict)
        self._in_group: dict[str, list[Item]] = defaultdict(list)
        for place, item in now.items():
            if place[1] == ROLE:
                self._in_group[place[3]].append(item)
        #: What to change in declared memberships, each once.
        self._moves: dict[str, None] = {}
        #: By the words before and after them, the privileges on each object.
        self._changes: _Notes = defaultdict(lambda: defaultdict(set))
        self._fixed: _Notes = defaultdict(lambda: defaultdict(set))
        self._unfit: _Notes = defaultdict(lambda: defaultdict(set))

    def add(self, decision: Decision, item: Item, place: _Place) -> None:
        """Add a decision about one privilege on one object."""
        role, type_, schema, name, _columns, privilege, _option = place
        where = say_where(type_, schema, name)
        found, revokes = self._now.get(place), decision.word == REVOKE
        begin = f"no. {decision.number}, {decision.word}: {role}"
        if found is None:
            if not revokes:
                self._unfit[f"{begin} no longer has", ""][where].add(privilege)
            return
        rule, because = found["rule"] or "", found["because"]
        declared = because == DECLARED
        if declared and rule in self._ends and not revokes:
            if self._ends[rule] != decision.until:
                end = f"write until: {decision.until}" if decision.until else "leave out until"
                self._moves[f"{rule}: {end} for {role}"] = None
            return
        if decision.word == KEEP and declared and rule in self._shaken and type_ in ("schema", "sequence"):
            self._add_line(decision, item, place)
            return
        # Nothing takes it, or the plan does.
        if because in _TAKEN if revokes else decision.word == KEEP and because not in (SUPPRESSED, *_TAKEN):
            return
        self._add_change(decision, item, place, found)

    def _add_change(self, decision: Decision, item: Item, place: _Place, found: dict[str, Any]) -> None:
        """Add the manifest change that carries out a decision, or the reason why there is none."""
        role, type_, schema, name, columns, privilege, option = place
        where = say_where(type_, schema, name)
        begin = f"no. {decision.number}, {decision.word}: {role}"
        rule, because = found["rule"] or "", found["because"]
        declared, revokes = because == DECLARED, decision.word == REVOKE
        if because == ABSENT:
            self._changes[f"{rule}: delete", f" for {role}"][where].add(privilege)
        if revokes and _may_have_used(decision.use, format_usage(found["usage"])):
            self._unfit[f"{begin} may have used", " since the review"][where].add(privilege)
        elif type_ == ROLE and because != OWNER:
            self._add_member(decision, place, found, rule if declared else "")
        elif because == OWNER or not (can_be_granted(found) or type_.startswith(LATER)):
            self._fixed[f"{begin} has", f" as {'owner' if because == OWNER else found['way']}"][where].add(privilege)
        elif not revokes and (option or type_.startswith(LATER) or not found["effective"]):
            self._fixed[f"{begin} has", ", and no line can say that alone"][where].add(privilege)
        elif declared:
            end = f" for {role}"
            if decision.until:
                end += f", and write that on a line of its own, with until: {decision.until}"
            self._changes[f"{rule}: delete", end][where].add(privilege)
            if revokes and role in self._additive:
                self._add_line(decision, item, place)
        elif not all(part is None or is_valid_label(part) for part in (role, schema, name, *columns)):
            self._fixed[f"{begin} has", ", and no manifest can hold this name"][where].add(privilege)
        else:
            self._add_line(decision, item, place)

    def _add_member(self, decision: Decision, place: _Place, found: Item, rule: str) -> None:
        """Add a decision about a membership. ``found``: as it is now. ``rule``: where it is declared."""
        member, _type, _schema, group, _columns, _privilege, _option = place
        declared = [item for item in self._in_group[group] if item["because"] == DECLARED]
        if decision.until and "INHERIT" not in found["privileges"]:
            self._fixed[f"no. {decision.number}: {member} can only SET ROLE, which cannot end by itself:", ""][
                f"role {group}"
            ].add("SET")
        elif rule or declared:
            end = f", with until: {decision.until}" if decision.until else ""
            if decision.word != REVOKE:
                self._moves[f"{rule or 'memberships'}: write {member} in {group}{end}"] = None
            elif "member_of" in rule:
                self._moves[f"{rule}: delete {group}"] = None
            else:
                self._moves[f"memberships: list all members of {group} except {member}, with exclusive: true"] = None
        elif all(map(is_valid_label, (group, *(item["role"] for item in self._in_group[group])))):
            self._members[group][member] = decision
        else:
            self._fixed[f"no. {decision.number}: no manifest can hold a name among the members:", ""][
                f"role {group}"
            ].update(found["privileges"])

    def _add_line(self, decision: Decision, item: Item, place: _Place) -> None:
        role, type_, schema, name, columns, privilege, option = place
        present = decision.word != REVOKE
        if type_.startswith(LATER):
            self._later[name, schema][role, type_[len(LATER) :]].add(privilege)
            return
        reason = ", ".join(filter(None, (f"{decision.word} ({decision.reviewer})", format_usage(item["usage"]))))
        for column in columns or (None,):
            self._grants[reason, decision.until].add(
                role, type_, schema, name, [privilege], option=option and present, present=present, column=column
            )

    def list_notes(self) -> tuple[list[str], list[str], list[str]]:
        """Return what to change in the manifest, what no REVOKE takes, and what no longer fits."""
        changes, fixed, unfit = (
            [f"{begin} {_describe_places(places)}{end}" for (begin, end), places in notes.items()]
            for notes in (self._changes, self._fixed, self._unfit)
        )
        return [*self._moves, *changes], fixed, unfit

    def write_manifest(self) -> Mapping[str, Sequence[Entry]]:
        """Return sections with new lines."""
        grants: list[Entry] = []
        for (reason, until), lines in self._grants.items():
            for entry in lines.join({}, ()):
                entry.update({**({"until": until} if until else {}), "reason": reason})
                entry.comment = None
                grants.append(entry)
        groups = [self._describe_group(group, changed) for group, changed in self._members.items()]
        later = []
        for (owner, schema), parts in self._later.items():
            grant = [
                {
                    "role": role,
                    "privileges": list(order_privileges(names, MANIFEST_TYPES[kind])),
                    "on_type": kind,
                    "state": "absent",
                }
                for (role, kind), names in parts.items()
            ]
            later.append(Entry(owner=owner, **({"schema": schema} if schema else {}), grant=grant))
        sections = {"memberships": groups, "grants": grants, "default_privileges": later}
        return {name: section for name, section in sections.items() if section}

    def _describe_group(self, group: str, changed: Mapping[str, Decision]) -> Entry:
        """Return a line with the members that were decided on, or with all members if one leaves."""
        leaves = {name for name, decision in changed.items() if decision.word == REVOKE}
        members: list[Any] = []
        for item in sorted(self._in_group[group], key=lambda item: str(item["role"])):
            name = item["role"]
            member: dict[str, Any] = {"name": name, **({"admin": True} if "ADMIN" in item["privileges"] else {})}
            if name in changed and changed[name].until:
                member["until"] = changed[name].until
            if name not in leaves and (leaves or name in changed) and member not in members:
                members.append(member)
        entry = Entry(role=group, members=members, **({"exclusive": True} if leaves else {}))
        notes = ["all others leave the group"] if leaves else []
        notes += ["a member with an end cannot SET ROLE"] if any("until" in member for member in members) else []
        entry.comment = ", and ".join(notes) or None
        return entry


#: Up to the minute since when all statements are known.
_UNUSED = len("not seen since 2026-12-24 10:42")


def _may_have_used(reviewed: str, now: str) -> bool:
    """Return whether a privilege was used since the review, or can have been. Both are texts of the column ``use``."""
    if now.startswith("used"):
        return not reviewed.startswith("used")
    # A later time means that the statistics were reset after the review.
    return reviewed.startswith("not seen") and not (now.startswith("not seen") and now[:_UNUSED] <= reviewed[:_UNUSED])


#: By the words before and after them, the privileges on each object.
_Notes = dict[tuple[str, str], dict[str, set[str]]]


def _describe_places(places: Mapping[str, set[str]]) -> str:
    """Return privileges and objects, such as ``SELECT, UPDATE on table s.t``."""
    alike = group_by(places, lambda where: tuple(sorted(places[where])))
    return "; ".join(f"{', '.join(privileges)} on {join_names(found)}" for privileges, found in alike.items())
