# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Assemble the summary of one database: a header, every plan line, the differences that remain, and the digest."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ..common.address import Address
from ..common.display_names import format_count, quote_role
from ..common.escaping import escape_invisible
from ..common.findings import MAX_LISTED_NAMES, join_names
from ..planner.diff.filters import OBJECT_MISSING
from .layout import Body
from .rows import Row, join_paragraphs

_DEFAULT_PORT = 5432


def write_header(
    result: Mapping[str, Any], address: Address, statement_count: int, subject: str = "", *, applied: bool
) -> str:
    """Return the first line of a summary.

    Args:
        result: The module's result for the database.
        address: Any database on the server.
        statement_count: The number of statements, which a truncated result does not list in full.
        subject: What the plan is for, by default the database.
        applied: Whether the plan has been applied.
    """
    host = address.host if address.port == _DEFAULT_PORT else address.server
    if address.host.startswith("/"):
        host = "localhost"
    server = result["server"]
    location = escape_invisible(f"{subject or server['database']} on {host} as {server['executor']}")
    if not result["changed"]:
        if any(item["privileges"] or item["action"] in ("gain", "lose") for item in result.get("access_changes", ())):
            return f"{location}: no statements, but changes to shared roles affect this database"
        return f"{location}: no changes"

    if statement_count:
        work = format_count(statement_count, "statement")
        verb = "run"
    elif result["state_changes"]:
        work = format_count(len(result["state_changes"]), "state change")
        verb = "record"
    elif result["missing_databases"]:
        return f"{location}: no changes in the databases that exist"
    else:
        work = "session terminations"
        verb = "perform"
    if not applied:
        return f"Plan for {location}: {work} to {verb}"
    return f"Applied to {location}: {work}"


def list_rows(
    result: Mapping[str, Any],
    body: Body,
    expired: Sequence[str],
    remaining: Iterable[Row],
    has_files: bool,
    most: int = MAX_LISTED_NAMES,
) -> list[Row]:
    """Return the rows between the header and the footer.

    Args:
        result: The module's result for the database.
        body: The rendered plan lines.
        expired: The manifest entries that have expired.
        remaining: The rows about skipped changes, notes and temporary memberships.
        has_files: Whether the controller writes the database's reports, which include its backlog.
        most: The maximum number of names in a line about remaining differences.
    """
    rows = list(body.rows)
    if result["counts"]["suppressed_revokes"]:
        rows.append(Row("=", _describe_backlog(result, has_files, most)))
    for text in _describe_missing_objects(result, most):
        rows.append(Row("=", text))
    if expired:
        rows.append(
            Row("=", f"expired entries that can be removed from the manifest: {join_names(expired, most=most)}")
        )
    rows += remaining
    return join_paragraphs(body.failures, rows)


def add_footer(result: Mapping[str, Any], rows: Iterable[Row], notice: str | None) -> list[Row]:
    """Return the rows with the digest or its approval option, and with the notice of an incomplete ``Body``."""
    rows = list(rows)
    if "reviewer" in result["server"]:
        rows.append(Row("", _describe_review(result)))
    if notice is not None:
        # The notice is repeated at the end, where the reader of a long plan looks for the digest.
        rows = [Row("", notice), *rows, Row("", notice)]
    if result["stopped_by_guard"] and result["plan_digest"]:
        rows.append(Row("", "To approve this plan despite the guard, add:"))
        rows.append(Row("", f"-e pg_access_approve={result['plan_digest']}", 1))
    elif result["changed"] and result["plan_digest"]:
        rows.append(Row("", f"Plan digest: {result['plan_digest']}"))
    return rows


def list_temporary_access(result: Mapping[str, Any]) -> list[Row]:
    """Return a row for each temporary membership that remains active."""
    rows = []
    for access in result["temporary_access"]:
        member = quote_role(access["member"])
        group = quote_role(access["group"])
        text = f"{member} has temporary membership in {group} until {access['until']}"
        if access["reason"]:
            text += f" ({access['reason']})"
        rows.append(Row("=", text))
    return rows


def _describe_review(result: Mapping[str, Any]) -> str:
    """Describe the changes that an apply can add to a reviewer's plan. ``check_approval`` relies on this notice."""
    text = f"Planned by {quote_role(result['server']['reviewer'])}. The apply may also set passwords"
    store = result["state_store"]
    if not store["exists"]:
        text += f", and create the state store in database {store['database']} for their fingerprints"
    return text + "."


def _describe_backlog(result: Mapping[str, Any], has_files: bool, most: int) -> str:
    counts: Mapping[str, int] = result["counts"]["suppressed_revokes"]
    phrases = []
    for role in sorted(counts, key=lambda role: (-counts[role], role)):
        phrases.append(f"{quote_role(role)} keeps {format_count(counts[role], 'undeclared privilege')}")
    place = f"see {result['server']['database']}-backlog.yml in output_dir" if has_files else "listed with --diff"
    return f"{join_names(phrases, most=most)} ({place})"


def _name_missing_object(target: Mapping[str, Any]) -> str:
    name = ".".join(filter(None, (target["schema"], target["name"])))
    if target["columns"]:
        name += f" ({', '.join(target['columns'])})"
    return f"{target['type'].replace('_', ' ')} {name}"


def _describe_missing_objects(result: Mapping[str, Any], most: int) -> Iterator[str]:
    missing = [change for change in result["skipped_changes"] if change["reason"] == OBJECT_MISSING]
    if missing:
        names = list(dict.fromkeys(_name_missing_object(change["object"]) for change in missing))
        text = f"skipped until they exist: {join_names(names, most=most)}"
        if roles := _name_roles(missing, most):
            text += f" (for {roles})"
        yield text


def _name_roles(changes: Iterable[Mapping[str, Any]], most: int) -> str:
    names = sorted({change["role"] for change in changes if change["role"]})
    return join_names([name if name == "PUBLIC" else quote_role(name) for name in names], most=most)
