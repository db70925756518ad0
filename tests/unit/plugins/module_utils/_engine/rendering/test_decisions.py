# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read what a reviewer wrote into a table, however a spreadsheet saved it, and what follows from it."""

from __future__ import annotations

import csv
import io
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.model import DECLARED, SUPPRESSED
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.result.report.review import write_table
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.decisions import (
    Decided,
    decide,
    read_decisions,
)

TABLE = "no,who,can,on,use,decision,reviewer,id\r\n7,app,SELECT,table s.t,not seen,{},Ännchen,abc\r\n"


@pytest.mark.parametrize(
    ("cell", "expected"),
    [
        ("keep", "keep"),
        (" Revoke ", "revoke"),
        ("2027-03-31", "2027-03-31"),
        ("until 2027-3-31", "2027-03-31"),
        ("31.03.2027", "2027-03-31"),
        ("31.03.27", "2027-03-31"),
        ("3/31/2027", "2027-03-31"),
        ("31/03/2027", "2027-03-31"),
        ("4/4/2027", "2027-04-04"),
        # April or March?
        ("3/4/2027", None),
        ("2027-02-31", None),
        ("2026-01-01", None),
        ("perhaps", None),
    ],
)
def test_decisions(cell: str, expected: str | None) -> None:
    found, wrong = read_decisions(TABLE.format(cell).encode(), "2026-12-24")
    assert [decision.until or decision.word for decision in found] == ([expected] if expected else [])
    assert bool(wrong) == (expected is None)


@pytest.mark.parametrize(
    ("encoding", "delimiter"), [("utf-8-sig", ","), ("cp1252", ";"), ("utf-16", "\t"), ("utf-8", ",")]
)
def test_encodings(encoding: str, delimiter: str) -> None:
    content = TABLE.format("keep").replace(",", delimiter).encode(encoding)
    (decision,), wrong = read_decisions(content, "2026-12-24")
    assert (decision.number, decision.reviewer, decision.about) == (7, "Ännchen", ("app", "SELECT", "tables.t", "abc"))
    assert not wrong


def test_a_line_before_the_table() -> None:
    found, wrong = read_decisions(f"sep=,\n{TABLE.format('keep')}".encode(), "2026-12-24")
    assert [decision.word for decision in found] == ["keep"] and not wrong


def test_a_reviewer_is_no_template() -> None:
    content = TABLE.format("keep").replace("Ännchen", "{{ lookup('pipe'; 'id') }}").encode()
    found, wrong = read_decisions(content, "2026-12-24")
    assert not found and wrong == ["no. 7: write into reviewer who decided"]


@pytest.mark.parametrize(
    "content", [b"", b"sep=;\n", b"PK\x03\x04\x00\xff", b"no|who\n1|app\n", b"no,decision\r7,keep\r"]
)
def test_what_is_no_table(content: bytes) -> None:
    found, wrong = read_decisions(content, "2026-12-24")
    assert not found and wrong


def make_item(number: int, usage: str = "", **changes: Any) -> dict[str, Any]:
    return {
        "number": number,
        "role": "app",
        "logins": ["app"],
        "privileges": ["SELECT"],
        "object": {"type": "table", "schema": "s", "name": ["t"]},
        "all": False,
        "way": "granted",
        "because": SUPPRESSED,
        "rule": None,
        "usage": usage,
        "effective": True,
        **changes,
    }


def review(
    items: list[dict[str, Any]], current: list[dict[str, Any]], *words: str, ends: dict[str, str] | None = None
) -> Decided:
    """Let a reviewer decide on lines, and return what follows from that now."""
    rows = list(csv.DictReader(io.StringIO(write_table(items).lstrip("\ufeff"))))
    stream = io.StringIO()
    writer = csv.DictWriter(stream, rows[0])
    writer.writeheader()
    writer.writerows({**row, "decision": word, "reviewer": "anna"} for row, word in zip(rows, words) if word)
    decisions, wrong = read_decisions(stream.getvalue().encode(), "2026-12-24")
    assert not wrong
    return decide(decisions, items, current, ends or {}, ignores="ignored".__eq__)


def place(type_: str, name: str) -> dict[str, Any]:
    return {"type": type_, **({} if type_ == "schema" else {"schema": "s"}), "name": [name]}


@pytest.mark.parametrize(
    ("other", "clear"),
    [
        # REVOKE on a table also takes the privileges on its columns, and those with grant option.
        ({"columns": ["id"]}, False),
        ({"with_grant_option": True}, False),
        ({"privileges": ["USAGE"], "object": place("schema", "s")}, True),
        ({"role": "other"}, True),
    ],
)
def test_a_decision_takes_nothing_that_stays(other: dict[str, Any], *, clear: bool) -> None:
    items = [make_item(1), make_item(2, **other)]
    for word in ("keep", ""):
        assert [text[:6] for text in review(items, items, "revoke", word).unclear] == ([] if clear else ["no. 1:"])
    assert not review(items, items, "revoke", "revoke").unclear


def test_what_is_needed_for_something_else_stays() -> None:
    items = [
        make_item(1, privileges=["USAGE"], object=place("schema", "s")),
        make_item(2, privileges=["USAGE"], object=place("sequence", "q")),
        make_item(3, privileges=["INSERT"]),
    ]
    assert len(review(items, items, "revoke", "revoke", "keep").unclear) == 2
    assert not review(items, items, "revoke", "revoke", "revoke").unclear


def test_contradictions_decide_nothing() -> None:
    items = [make_item(1), make_item(1), make_item(2, role="other"), make_item(3, role="ignored")]
    decided = review(items, items, "revoke", "keep", "revoke", "revoke")
    assert [line["role"] for line in decided.manifest["grants"]] == ["other"]
    assert len(decided.unclear) == 3 and "the manifest ignores ignored" in decided.unclear[2]


def test_a_last_day_can_change() -> None:
    items = [
        make_item(1, because=DECLARED, rule="grants[0]"),
        make_item(2, role="other", because=DECLARED, rule="grants[1]"),
    ]
    decided = review(items, items, "keep", "2031-01-01", ends={"grants[0]": "2030-01-01", "grants[1]": "2030-01-01"})
    assert decided.changes == ["grants[0]: leave out until for app", "grants[1]: write until: 2031-01-01 for other"]


def test_usage_that_came_with_a_revoked_line_stays_if_it_is_marked_keep() -> None:
    items = [make_item(1, because=DECLARED, rule="grants[0]")]
    items.append(make_item(2, because=DECLARED, rule="grants[0]", privileges=["USAGE"], object=place("schema", "s")))
    decided = review(items, items, "revoke", "keep")
    assert decided.changes and decided.manifest["grants"][0]["privileges"] == "USAGE"


def test_no_role_loses_what_only_public_can_use() -> None:
    items = [make_item(1), make_item(2, role="PUBLIC", privileges=["USAGE"], object=place("schema", "s"))]
    assert "app can only use schema s by PUBLIC" in review(items, items, "", "revoke").unclear[0]


def test_similar_names_are_not_confused() -> None:
    items = [make_item(1, role="part ner"), make_item(2, role="partner")]
    assert [line["role"] for line in review(items, items, "", "keep").manifest["grants"]] == ["partner"]


@pytest.mark.parametrize(
    ("reviewed", "now", "fits"),
    [
        ("not_seen since 2026-10-03 02:00 UTC", "not_seen since 2026-10-03 02:00 UTC", True),
        ("not_seen since 2026-10-03 02:00 UTC", "used: SELECT", False),
        ("not_seen since 2026-10-03 02:00 UTC", "unknown: a statement names it", False),
        # The statistics were reset in between.
        ("not_seen since 2026-10-03 02:00 UTC", "not_seen since 2026-12-24 02:00 UTC", False),
        ("unknown: a statement names it", "used: SELECT", False),
        ("used: SELECT", "used: SELECT, last seen 2026-12-24 02:00 UTC", True),
    ],
)
def test_what_was_used_since_the_review_stays(reviewed: str, now: str, *, fits: bool) -> None:
    decided = review([make_item(1, reviewed)], [make_item(1, now)], "revoke")
    assert bool(decided.manifest) == fits and bool(decided.unfit) != fits


def test_other_objects_need_another_decision() -> None:
    """The table of a review names ten objects and counts the others."""
    seen, now = (
        {"type": "table", "schema": "s", "name": [f"t{number:02}" for number in (*range(11), last)]}
        for last in (11, 12)
    )
    items = [make_item(1, object=seen)]
    assert review(items, items, "keep").manifest
    found = review(items, [make_item(1, object=now)], "keep")
    assert "t11" in found.unfit[0] and "t12" not in str(found.manifest)
    # Both rows read alike, but have another id.
    assert write_table(items) != write_table([make_item(1, object=now)])


def test_names_that_ansible_would_evaluate_are_left_out() -> None:
    items = [make_item(1, columns=["{{ lookup('pipe', 'id') }}"])]
    decided = review(items, items, "keep")
    assert not decided.manifest and decided.fixed
