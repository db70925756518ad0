# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the access that a plan leaves in place against the manifest, which fails an apply after its commit."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ..analysis.impact.lines import Action, EventLine, Tenses
from ..analysis.impact.wording import join_schemas
from ..analysis.undeclared import IGNORE_HINT
from ..common.display_names import format_count, pluralize, quote_name, quote_role
from ..common.findings import INSUFFICIENT_PRIVILEGE, MAX_LISTED_NAMES, Finding, join_names
from ..common.grouping import group_by, select
from ..common.privileges import KINDS, sort_privileges
from ..common.remedies import Remedy, Step
from ..model.change_kinds.privileges import name_grantee
from ..model.changes import AlterRole, Change, Plan, RemoveMember, Revoke, RevokeDefault, SetConfig
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..planner.checks.permissions.privileges import describe_target
from ..planner.diff.filters import can_be_ignored
from ..planner.diff.scope import COMPLETE

#: The error names this many leftovers. Each has a warning too.
_MAX_IN_ERROR = 3

#: Follows the name of the admin login in a plan with leftovers.
FAILS_AFTER_COMMIT = "cannot remove leftovers, so an apply commits the rest and then fails. See the warnings"


def warn_about_leftovers(plan: Plan, policy: Policy, steps: tuple[Step, ...]) -> list[Finding]:
    """Return a warning for each leftover, with its reason. ``steps`` remove the leftovers, unless there are none."""
    warnings = []
    for change, reason in plan.leftovers:
        role, text = _describe(change)
        message = f"{text} as a leftover: {reason.message}"
        advice = "Declare the access."
        if reason.code != INSUFFICIENT_PRIVILEGE and reason.remedy.advice:
            advice = reason.remedy.advice
        elif can_be_ignored(change, policy):
            advice = f"Declare the access. {IGNORE_HINT}"
        hint = Remedy(advice=advice, steps=steps)
        warning = Finding.warning("leftover", message, roles=reason.roles, objects=reason.objects, hint=hint)
        warnings.append(replace(warning, role=role, object=reason.object))
    return warnings


def report_leftovers(plan: Plan, snapshot: Snapshot, warnings: Sequence[Finding]) -> list[Finding]:
    """Return the problem with which an apply fails after its commit, given the warnings about its leftovers."""
    if not plan.leftovers:
        return []
    roles = _index_roles(plan)
    reason = plan.leftovers[0].reason
    hint = max((warning.remedy for warning in warnings), key=lambda remedy: len(remedy.advice))
    admin = snapshot.ref(snapshot.server.current_user).name
    messages = sorted({f"{_describe(item.change)[1]}: {item.reason.message}" for item in plan.leftovers})
    listed = join_names(messages, most=_MAX_IN_ERROR, comma="; ")
    message = f'role "{admin}" cannot remove {format_count(len(roles), "leftover")}: {listed}'
    if schemas := _list_unlisted_schemas(plan):
        message += f". {_suggest_ignoring(schemas)}"
    return [Finding(message=message, hint=hint, code=reason.code, roles=tuple(sorted(set(roles.values()))))]


def list_leftover_lines(plan: Plan, snapshot: Snapshot) -> list[EventLine]:
    """Return a line for each of the first leftovers, and one with the consequence."""
    if not plan.leftovers:
        return []
    roles = _index_roles(plan)
    texts = list(roles)
    lines = [_make_line("leftover:", Tenses(text, text), (roles[text],)) for text in texts[:MAX_LISTED_NAMES]]
    if others := texts[MAX_LISTED_NAMES:]:
        text = f"and {len(others)} more"
        lines.append(_make_line("leftover:", Tenses(text, text), tuple(sorted({roles[each] for each in others}))))
    if schemas := _list_unlisted_schemas(plan):
        text = _suggest_ignoring(schemas)
        lines.append(_make_line("leftover:", Tenses(text, text), ()))

    admin = quote_role(snapshot.ref(snapshot.server.current_user).name)
    return [*lines, _make_line(admin, Tenses(FAILS_AFTER_COMMIT, "could not remove leftovers, so the task fails"), ())]


def list_open_access_lines(open_access: Sequence[Finding], policy: Policy) -> list[EventLine]:
    """Return a line for the closing entries that access contradicts, and one for the assertions that lack an object."""
    assertions = {assertion.source for assertion in policy.all_assertions}
    lines = []
    for is_assertion, findings in group_by(open_access, lambda each: each.path in assertions).items():
        entries = join_names(sorted({str(each.path) for each in findings}), most=_MAX_IN_ERROR)
        text = Tenses(
            f"{entries}, so an apply commits the rest and then fails. See the warnings", f"{entries}, so the task fails"
        )
        roles = tuple(sorted({role for each in findings for role in each.roles}))
        lines.append(_make_line("could not evaluate" if is_assertion else "access is open despite", text, roles))
    return lines


def _list_unlisted_schemas(plan: Plan) -> list[str]:
    """Return the schemas with leftovers that only ``complete`` makes managed."""
    changes = [item.change for item in plan.leftovers]
    schemas = {change.schema for change in select(changes, RevokeDefault)}
    schemas.update(change.target.containing_schema for change in select(changes, Revoke))
    return sorted(name for name in schemas if name is not None and plan.managed.get(f"schema {name}") == COMPLETE)


def _suggest_ignoring(schemas: Sequence[str]) -> str:
    return f"Use ignore_schemas if another tool manages {pluralize('schema', len(schemas))} {join_schemas(schemas)}"


def _make_line(subject: str, predicate: Tenses, roles: tuple[str, ...]) -> EventLine:
    return EventLine(Action.LEFTOVER, subject, predicate, roles, dangerous=True)


def _index_roles(plan: Plan) -> dict[str, str]:
    """Return the role of each leftover by its description, which omits the grantor."""
    described = [_describe(item.change) for item in plan.leftovers]
    return {text: role for role, text in sorted(described)}


def _describe(change: Change) -> tuple[str, str]:
    """Return the role that keeps a leftover, and a sentence that says so. It never has the value of a setting."""
    if isinstance(change, (Revoke, RevokeDefault)):
        role = name_grantee(change.grantee)
        access = _describe_privileges(change)
    elif isinstance(change, RemoveMember):
        role = change.member.name
        access = f"membership in {quote_role(change.group.name)}"
        if change.option:
            access = f"the {change.option.upper()} option of its {access}"
    elif isinstance(change, SetConfig):
        role = change.role.name
        access = f"its setting of {quote_name(change.name, 'parameter')}"
    elif isinstance(change, AlterRole):
        role = change.role.name
        names = [f"no{name}" if value is False else name for name, value in change.before.items()]
        access = ", ".join(names).upper().replace("_", " ")
    else:
        raise TypeError(f"{type(change).__name__} cannot be a leftover")
    return role, f"{quote_role(role)} keeps {access}"


def _describe_privileges(change: Revoke | RevokeDefault) -> str:
    if isinstance(change, Revoke):
        kind = change.target.kind
        objects = describe_target(change.target)
    else:
        kind = change.kind
        objects = f"future {str(KINDS[kind].plural).lower()} of {quote_role(change.owner.name)}"
        if change.schema is not None:
            objects += f" in schema {quote_name(change.schema)}"
    text = f"{', '.join(sort_privileges(change.privileges, kind))} on {objects}"
    return f"the grant option for {text}" if change.option_only else text
