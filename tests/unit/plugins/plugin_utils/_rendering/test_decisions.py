# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test reading a reviewer's decisions from any spreadsheet format, and converting them to manifest changes."""

from __future__ import annotations

import csv
import io
from datetime import datetime, timezone
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.model import DECLARED, SUPPRESSED
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.status import Usage
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.review.decisions import read_decisions
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.review.proposal import (
    ManifestFacts,
    Proposal,
    propose_changes,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.review.spreadsheet import format_review

DECEMBER = datetime(2026, 12, 24, tzinfo=timezone.utc)
NOT_SEEN = Usage("no_activity", since=DECEMBER.replace(month=10))
TABLE = "number,role,privileges,object,usage,decision,reviewer,id\r\n7,app,SELECT,table s.t,not seen,{},Ännchen,abc\r\n"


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
    found, errors = read_decisions(TABLE.format(cell).encode(), "2026-12-24")
    assert [decision.until or decision.action for decision in found] == ([expected] if expected else [])
    assert bool(errors) == (expected is None)


@pytest.mark.parametrize(
    ("encoding", "delimiter"), [("utf-8-sig", ","), ("cp1252", ";"), ("utf-16", "\t"), ("utf-8", ",")]
)
def test_encodings(encoding: str, delimiter: str) -> None:
    content = TABLE.format("keep").replace(",", delimiter).encode(encoding)
    (decision,), errors = read_decisions(content, "2026-12-24")
    assert (decision.number, decision.reviewer, decision.key) == (7, "Ännchen", ("app", "SELECT", "tables.t", "abc"))
    assert not errors


def test_line_before_the_header() -> None:
    found, errors = read_decisions(f"sep=,\n{TABLE.format('keep')}".encode(), "2026-12-24")
    assert [decision.action for decision in found] == ["keep"] and not errors


def test_reviewer_cannot_be_a_template() -> None:
    content = TABLE.format("keep").replace("Ännchen", "{{ lookup('pipe'; 'id') }}").encode()
    found, errors = read_decisions(content, "2026-12-24")
    assert not found and errors == ["row 7: reviewer must not contain a Jinja2 expression"]


@pytest.mark.parametrize(
    "content", [b"", b"sep=;\n", b"PK\x03\x04\x00\xff", b"number|role\n1|app\n", b"number,decision\r7,keep\r"]
)
def test_content_without_the_columns_is_an_error(content: bytes) -> None:
    found, errors = read_decisions(content, "2026-12-24")
    assert not found and errors


@pytest.mark.parametrize("number", ["", "x", "\u00b2", "9" * 5000])
def test_invalid_row_number_is_an_error(number: str) -> None:
    content = TABLE.format("keep").replace("\n7,", f"\n{number},").encode()
    assert read_decisions(content, "2026-12-24") == ([], [f"row {number}: invalid row number"])


def make_item(number: int, usage: Usage | None = None, **changes: Any) -> dict[str, Any]:
    return {
        "number": number,
        "role": "app",
        "logins": ["app"],
        "privileges": ["SELECT"],
        "object": {"type": "table", "schema": "s", "name": ["t"]},
        "all": False,
        "source": "granted",
        "status": SUPPRESSED,
        "entry": None,
        "until": None,
        "usage": usage.to_data() if usage else None,
        "effective": True,
        **changes,
    }


def review(
    items: list[dict[str, Any]], current: list[dict[str, Any]], *words: str, last_days: dict[str, str] | None = None
) -> Proposal:
    """Enter decisions for the reviewed rows, and return the proposal for the current ones."""
    rows = list(csv.DictReader(io.StringIO(format_review(items).lstrip("\ufeff"))))
    stream = io.StringIO()
    writer = csv.DictWriter(stream, rows[0])
    writer.writeheader()
    writer.writerows({**row, "decision": word, "reviewer": "anna"} for row, word in zip(rows, words) if word)
    decisions, errors = read_decisions(stream.getvalue().encode(), "2026-12-24")
    assert not errors
    return propose_changes(decisions, items, current, ManifestFacts(last_days or {}, {"ignored"}, ()))


def make_target(type_: str, name: str) -> dict[str, Any]:
    return {"type": type_, **({} if type_ == "schema" else {"schema": "s"}), "name": [name]}


@pytest.mark.parametrize(
    ("other", "clear"),
    [
        # REVOKE on a table also revokes the privileges on its columns, and those with grant option.
        ({"columns": ["id"]}, False),
        ({"with_grant_option": True}, False),
        ({"privileges": ["USAGE"], "object": make_target("schema", "s")}, True),
        ({"role": "other"}, True),
    ],
)
def test_revoke_must_not_remove_a_kept_privilege(other: dict[str, Any], *, clear: bool) -> None:
    items = [make_item(1), make_item(2, **other)]
    for word in ("keep", ""):
        assert [text[:6] for text in review(items, items, "revoke", word).unresolved] == ([] if clear else ["row 1:"])
    assert not review(items, items, "revoke", "revoke").unresolved


def test_usage_needed_by_a_kept_privilege_is_not_revoked() -> None:
    items = [
        make_item(1, privileges=["USAGE"], object=make_target("schema", "s")),
        make_item(2, privileges=["USAGE"], object=make_target("sequence", "q")),
        make_item(3, privileges=["INSERT"]),
    ]
    assert len(review(items, items, "revoke", "revoke", "keep").unresolved) == 2
    assert not review(items, items, "revoke", "revoke", "revoke").unresolved


def test_contradictions_decide_nothing() -> None:
    items = [make_item(1), make_item(1), make_item(2, role="other"), make_item(3, role="ignored")]
    decided = review(items, items, "revoke", "keep", "revoke", "revoke")
    assert [line["role"] for line in decided.new_entries["grants"]] == ["other"]
    assert len(decided.unresolved) == 3 and 'role "ignored" matches ignore_roles' in decided.unresolved[2]


def test_expiry_date_can_change() -> None:
    items = [
        make_item(1, status=DECLARED, entry="grants[0]"),
        make_item(2, role="other", status=DECLARED, entry="grants[1]"),
    ]
    decided = review(
        items, items, "keep", "2031-01-01", last_days={"grants[0]": "2030-01-01", "grants[1]": "2030-01-01"}
    )
    assert decided.edits == ["grants[0]: remove until for app", "grants[1]: set until: 2031-01-01 for other"]


def test_usage_that_came_with_a_revoked_entry_stays_if_it_is_marked_keep() -> None:
    items = [make_item(1, status=DECLARED, entry="grants[0]")]
    items.append(
        make_item(2, status=DECLARED, entry="grants[0]", privileges=["USAGE"], object=make_target("schema", "s"))
    )
    decided = review(items, items, "revoke", "keep")
    assert decided.edits and decided.new_entries["grants"][0]["privileges"] == "USAGE"


def test_public_keeps_schema_usage_that_other_roles_depend_on() -> None:
    items = [make_item(1), make_item(2, role="PUBLIC", privileges=["USAGE"], object=make_target("schema", "s"))]
    assert 'app can use schema "s" only through PUBLIC' in review(items, items, "", "revoke").unresolved[0]


def test_similar_names_are_not_confused() -> None:
    items = [make_item(1, role="part ner"), make_item(2, role="partner")]
    assert [line["role"] for line in review(items, items, "", "keep").new_entries["grants"]] == ["partner"]


@pytest.mark.parametrize(
    ("reviewed", "now", "fits"),
    [
        (NOT_SEEN, NOT_SEEN, True),
        (NOT_SEEN, Usage("statement"), False),
        (NOT_SEEN, Usage("possible_use"), False),
        # The statistics were reset, or statements were evicted, in between.
        (NOT_SEEN, NOT_SEEN._replace(since=DECEMBER), False),
        (NOT_SEEN, NOT_SEEN._replace(until=DECEMBER), False),
        (Usage("possible_use"), Usage("statement"), False),
        (Usage("statement"), Usage("statement", last_seen=DECEMBER), True),
    ],
)
def test_privilege_used_since_the_review_is_not_revoked(reviewed: Usage, now: Usage, *, fits: bool) -> None:
    decided = review([make_item(1, reviewed)], [make_item(1, now)], "revoke")
    assert bool(decided.new_entries) == fits and bool(decided.outdated) != fits


def test_changed_objects_need_a_new_decision() -> None:
    """A review row lists ten objects and counts the rest."""
    seen, now = (
        {"type": "table", "schema": "s", "name": [f"t{number:02}" for number in (*range(11), last)]}
        for last in (11, 12)
    )
    items = [make_item(1, object=seen)]
    assert review(items, items, "keep").new_entries
    found = review(items, [make_item(1, object=now)], "keep")
    assert "t11" in found.outdated[0] and "t12" not in str(found.new_entries)
    # Both rows have the same text but different IDs.
    assert format_review(items) != format_review([make_item(1, object=now)])


def test_names_that_ansible_would_evaluate_are_omitted() -> None:
    items = [make_item(1, columns=["{{ lookup('pipe', 'id') }}"])]
    decided = review(items, items, "keep")
    assert not decided.new_entries and decided.manual


@pytest.mark.parametrize(
    ("entry", "word", "edits"),
    [
        ("roles[0]", "keep", []),
        ("roles[0]", "revoke", ["roles[0]: set login: false for app"]),
        ("roles[0]", "2027-03-31", ["roles[0]: set login: true and until: 2027-03-31 for app"]),
        (None, "revoke", ["roles: declare app with login: false, along with the access that it should keep"]),
    ],
)
def test_decision_about_a_login(entry: str | None, word: str, edits: list[str]) -> None:
    login = {"privileges": ["LOGIN"], "object": {"type": "database", "name": ["shop"]}, "source": "login"}
    items = [{**make_item(1), **login, "entry": entry, "status": DECLARED if entry else "unmanaged"}]
    proposal = review(items, items, word)
    assert proposal.edits == edits and not (proposal.new_entries or proposal.manual or proposal.unresolved)
