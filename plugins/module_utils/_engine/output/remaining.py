# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the skipped changes that the user can act on. They appear in the summary, but are not plan lines."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..analysis.impact.grouping import Inventory, merge_facts
from ..analysis.impact.owners import describe_stray_objects
from ..analysis.impact.statements import list_statement_facts
from ..analysis.impact.wording import name_objects, name_privileges
from ..common.display_names import format_count, join_roles, quote_name, quote_role
from ..common.findings import INFO, MAX_LISTED_NAMES
from ..common.grouping import group_by, select
from ..common.privileges import ACCESS_ATTRIBUTES
from ..model.changes import Change, Plan, RemoveMember, describe_changes
from ..model.effects import Effect, PropertyEffect, RoleEffect, SchemaEffect, TransferEffect
from ..model.snapshot import Snapshot
from ..planner.diff.filters import DIRECTORY
from .reason_labels import REASON_LABELS
from .rows import Row, shorten

_LONGEST_ROW = 300

#: The summary omits the changes that are skipped for any other reason, because the user need not act on them.
_REMEDIES = {
    "additive_owner": "Remove the override to transfer them.",
    "database_setting": "Declare database_config for the role.",
    "extension": "Name the objects in an entry, with state: absent to revoke.",
    "external": "Remove external: true to apply them.",
    "ignored_owner": "Change ignore_roles, or list the objects in keep_owner.",
    "mode": "Use the authoritative mode to correct them.",
    "new_partition": "To accept it, add an entry for their parent with allow_bypass: true, unless one closes them.",
    "other_owner": "Set it, or list the objects in keep_owner.",
    "predefined": "Declare them, or revoke them explicitly.",
    "privileged_owner": "Choose another owner for the schema.",
    "self_protection": "Declare them, or connect as another role.",
    "shared_object": "Declare them, or revoke them with state: absent.",
    "unmanaged_default": "Declare them, or revoke them with state: absent.",
    "unmanaged_membership": "Declare them, or revoke them with member_of or exclusive.",
    "unmanaged_privilege": "Declare them, or revoke them with state: absent.",
}


def list_remaining_rows(plan: Plan, before: Snapshot, *, complete: bool) -> list[Row]:
    """Return the rows for a plan's notes and skipped changes. Unless ``complete``, long lists are shortened."""
    # The owner of the database has a line under "Needs attention".
    notes = [note for note in plan.findings if note.severity == INFO and note.code != "database_owner_differs"]
    rows = [Row("=", note.complete_text if complete else note.text) for note in notes]
    rows = _limit(rows, "findings", complete=complete)
    for reason, skipped in sorted(group_by(plan.skipped, lambda item: item.reason).items()):
        changes = select([item.change for item in skipped if not item.drift], Change)
        if reason == "extension":
            # Wildcards do not cover an extension's objects, so the manifest does not really ask for these grants.
            changes = [change for change in changes if not change.only_adds]
        if reason == DIRECTORY:
            rows.append(Row("=", _count_synchronized(select(changes, RemoveMember))))
        if reason not in _REMEDIES or not changes:
            continue
        rows.append(Row("=", f"skipped: {REASON_LABELS[reason]}. {_REMEDIES[reason]}"))
        texts = _describe_effects(describe_changes(changes), Inventory(before))
        entries = [Row("=", text if complete else shorten(text, _LONGEST_ROW), 1) for text in texts]
        rows += _limit(entries, "skipped_changes", complete=complete)
    return rows


def _count_synchronized(removals: Sequence[RemoveMember]) -> str:
    """Describe the memberships of a directory by their number, because there can be thousands."""
    memberships = {(each.group.name, each.member.name) for each in removals}
    groups = shorten(join_roles(sorted({group for group, _member in memberships})), _LONGEST_ROW)
    count = format_count(len(memberships), "membership")
    return f"skipped: {count} left to a directory, in {groups} (manage_logins: false would take them back)"


def _limit(rows: list[Row], return_value: str, *, complete: bool) -> list[Row]:
    omitted = len(rows) - MAX_LISTED_NAMES
    if complete or omitted <= 0:
        return rows
    return [*rows[:MAX_LISTED_NAMES], rows[0]._replace(text=f"and {omitted} more (see {return_value})")]


def _describe_effects(effects: Sequence[Effect], inventory: Inventory) -> Iterator[str]:
    # The snapshot lacks some objects of unmanaged schemas, so these lines cannot say "all tables".
    for line in merge_facts(list_statement_facts(effects)):
        verb = "lack" if line.form.adds else "keep"
        if len(line.roles) == 1:
            verb += "s"
        yield f"{join_roles(line.roles)} {verb} {name_privileges(line)} {name_objects(line)}".rstrip()
    properties = [effect for effect in select(effects, PropertyEffect) if effect.key[0] not in ACCESS_ATTRIBUTES]
    for label, same in sorted(group_by(properties, lambda effect: effect.label).items()):
        # The value is omitted, because it may be a secret that this run does not know.
        yield f"{join_roles(sorted(effect.role for effect in same))}: {label}"
    for role in select(effects, RoleEffect):
        yield f"role {quote_role(role.role)} is not {'created' if role.created else 'dropped'}"
    for schema in select(effects, SchemaEffect):
        state = f"still belongs to {quote_role(schema.before.name)}" if schema.before else "is not created"
        yield f"schema {quote_name(schema.schema)} {state}"
    yield from describe_stray_objects(select(effects, TransferEffect), inventory)
