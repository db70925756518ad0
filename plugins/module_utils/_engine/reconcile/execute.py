# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the plan's statements, refuse a plan that must not run, write the scripts, and run the statements."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace

from ..catalog.objects import has_user_objects
from ..catalog.temporary_access import read_used_roles
from ..common.driver import Connection
from ..common.failure import as_failure
from ..common.problem_summary import summarize_problems
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ..db.commit_status import read_synchronous
from ..db.send import run_plan
from ..model.changes import Plan, select_sent_passwords
from ..model.desired_state import DesiredState
from ..model.options import RunOptions
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..model.statement import Statement
from ..planner.checks.acl_size import explain_acl_overflow
from ..planner.checks.guards.limits import (
    check_max_revokes,
    check_member_removals,
    find_adopted_roles,
    find_joining_roles,
    find_unlisted_members,
)
from ..planner.checks.permissions.hints import add_declarations
from ..planner.checks.permissions.privileges import check_argument_types
from ..planner.checks.store import find_publication_guards
from ..planner.decision import Decision
from ..planner.diff.warnings import empty_handed, few
from ..planner.sql.digest import compute_digest
from ..planner.sql.locks import Locks, count_locks, explain_lock_exhaustion, find_lock_problems, find_lock_warnings
from ..planner.sql.order import compose_statements
from ..planner.sql.privileges import count_inventory
from ..rendering.files import Scripts
from ..result.difftext import write_diff
from ..result.run_result import Progress, RunResult
from ..result.state_changes import describe_state_changes
from ..store.store import Store
from ..summary.events import WOULD_FAIL, list_findings
from ..summary.lines import Action
from .approval import check_approval
from .ask_server import find_missing_characters, find_refused_values
from .commit_plan import commit_plan
from .other_databases import empty_roles, refuse_rehearsal
from .send_passwords import hide_passwords
from .sessions import watch_plan
from .verify import check_access, name_event_triggers, verify, verify_handed_code

STANDBY = "this server is a standby and there is something to do"
ALONE = "synchronous_standby_names is set and no synchronous standby is attached: COMMIT waits until one is"


def execute(
    connection: Connection,
    store: Store,
    policy: DesiredState,
    options: RunOptions,
    progress: Progress,
    decision: Decision,
    run: RunResult,
) -> RunResult:
    """Run the plan and commit, or in check mode find out what would stop it. Return the run with its statements.

    Raises Failure. Nothing is applied then but what ``progress`` has of other databases.
    """
    state, lock_table, policy_options = run.state, run.server.lock_table, options.policy_options
    statements = _compose(run, decision, options)
    locks = count_locks(statements, run.plan.changes, state)
    own = [statement.text for statement in statements if statement.database is None]
    # What earlier attempts have committed in other databases belongs to the plan, too.
    plan = replace(run.plan, changes=(*progress.changes, *run.plan.changes))
    sql = progress.plan = [*progress.sql, *(statement.text for statement in statements)]
    plan_digest = compute_digest(state.server, policy_options, sql, statements, run.impact.digest, plan.state_changes)
    state_lines = describe_state_changes(plan.state_changes)
    scripts = Scripts(connection, options, decision, policy_options, state, statements, plan_digest, state_lines)
    has_work = bool(sql or state_lines)

    # A plan ends here if it has problems or is not the approved one.
    if has_work or options.plan_file or options.undo_file:
        _check_secrets(plan, sql, run, options)
    problems = [*decision.problems, *_find_problems(connection, options, decision, statements, locks, state)]
    if problems:
        problems = add_declarations(problems, plan.managed, policy, policy_options, state)
    refused = _find_refusals(problems, run, statements, sql, options)
    if refused:
        scripts.write_plan(refused)
        raise as_failure(refused, plan=sql or None, database=state.server.database)

    progress.start("guard")
    warnings = [*run.warnings, *find_lock_warnings(locks, lock_table), *_warn_about_passwords(plan, state, options)]
    warnings += _warn_about_database(connection, policy, plan, state)
    warnings += _warn_about_standbys(connection, state, has_work=has_work)
    guards, overridable = _evaluate_guards(connection, plan, policy, run, options, has_work=has_work)

    progress.start("scripts")
    scripts.write_plan(guards)
    if guards and (options.strict or options.preparing or not options.check_mode):
        raise as_failure(guards, plan=sql)
    if options.check_mode:
        scripts.write_undo()
        failures = [*_summarize_missing_privileges(problems, state), *guards]
        findings = list_findings(Action.FAILURE, WOULD_FAIL, failures)
        findings += list_findings(Action.GUARD, "Approval overrides a guard:", overridable)
        run = replace(run, findings=tuple(findings))
        warnings += few([f"an apply would fail here: {problem.text}" for problem in failures], "reasons")
        warnings += _warn_about_removed_users(guards, policy, state, options)
    elif not own:
        scripts.write_undo()

    if own and options.writes and not (guards or problems):
        # Leaving the block saves the undo script, so nothing is committed without it.
        with _saving_undo_script(scripts, options):
            warnings += _apply(connection, policy, options, progress, run, statements, locks)
    if not options.check_mode and not state.server.in_recovery:
        progress.start("commit")
        notices, unconfirmed = commit_plan(connection, store, policy, run, options)
        warnings += notices
        run = replace(run, unrevoked=(*run.unrevoked, *unconfirmed))
    return replace(run, plan=plan, sql=tuple(sql), own=bool(own), warnings=tuple(warnings), behind=tuple(statements))


def _compose(run: RunResult, decision: Decision, options: RunOptions) -> Sequence[Statement]:
    """Return the plan's statements, or none if a name that is already reported cannot be encoded."""
    inventory = count_inventory(run.state)
    try:
        return compose_statements(run.plan.changes, inventory, run.server.version, session_role=options.session_role)
    except UnicodeEncodeError:
        if not decision.problems:
            raise
        return []


def _find_refusals(
    problems: Sequence[Problem],
    run: RunResult,
    statements: Sequence[Statement],
    sql: Sequence[str],
    options: RunOptions,
) -> Sequence[Problem]:
    """Return why the run must fail. A reviewer's missing privileges do not count, because the plan is still useful."""
    if options.needs_rights:
        return problems or check_approval(options, run, statements, sql)
    return [problem for problem in problems if problem.code != INSUFFICIENT_PRIVILEGE]


def _evaluate_guards(
    connection: Connection, plan: Plan, policy: DesiredState, run: RunResult, options: RunOptions, *, has_work: bool
) -> tuple[list[Problem], list[Problem]]:
    """Return the guard findings that stop the plan, and those that its approval overrides."""
    state = run.state
    overridable = list(run.guards)
    if options.guarded or (options.check_mode and not options.enforces_expiry):
        overridable += [*_find_changed_people(connection, plan, policy, state, options), *find_publication_guards(plan)]
    guards = list(check_max_revokes(plan, options.max_revokes))
    if options.guarded:
        guards, overridable = [*overridable, *guards], []
    if has_work and state.server.in_recovery:
        guards.append(Problem(message=STANDBY, code="read_only_server"))
    return guards, overridable


@contextmanager
def _saving_undo_script(scripts: Scripts, options: RunOptions) -> Iterator[None]:
    """Write the undo script, and move it into place if the block succeeds. A trial apply writes none here."""
    if options.check_mode:
        yield
        return
    with scripts.undo() as undo:
        yield
        if undo is not None:
            undo.place()


def _warn_about_standbys(connection: Connection, state: Snapshot, *, has_work: bool) -> list[str]:
    """Warn if the commit would wait for a synchronous standby that is not connected."""
    if has_work and state.server.synchronous and not read_synchronous(connection):
        return [ALONE]
    return []


def _summarize_missing_privileges(problems: Sequence[Problem], state: Snapshot) -> list[Problem]:
    """Return one problem for all privileges that the login of a check run lacks, if it lacks any."""
    if not problems:
        return []
    login = state.roles[state.server.current_user]
    if login.superuser or login.createrole:
        return [Problem(message=" ".join(summarize_problems(problems, state.server.database)))]
    message = f"{login.name} lacks the privileges for {len(problems)} changes. Apply the plan with an admin login"
    return [Problem(message=message)]


def _apply(
    connection: Connection,
    policy: DesiredState,
    options: RunOptions,
    progress: Progress,
    run: RunResult,
    statements: Sequence[Statement],
    locks: Mapping[str | None, Locks],
) -> list[str]:
    """Run the statements of other databases and of the connected one, and verify the result. Return warnings."""
    state, plan, lock_table = run.state, run.plan, run.server.lock_table
    texts: dict[str | None, list[str]] = {}
    for statement in statements:
        texts.setdefault(statement.database, []).append(statement.text)
    progress.start("apply")
    hidden = hide_passwords(connection, plan, policy, state)

    progress.start("elsewhere")
    warnings: list[str] = []
    for database in filter(None, texts):
        with explain_lock_exhaustion(locks, database, lock_table):
            warnings += empty_roles(connection, database, texts[database], policy, run, options, progress)
        options.resume()

    progress.start("apply")
    watched = watch_plan(connection, state.server, plan.changes, options)
    named = name_event_triggers(connection, options)
    with named, explain_lock_exhaustion(locks, None, lock_table), explain_acl_overflow(plan.changes, state), watched:
        run_plan(connection, texts[None], hidden)
    verify_handed_code(connection, plan.changes, state)

    progress.start("verify")
    verify(connection, policy, options, state, plan, statements)
    check_access(connection, options.session_role, progress.plan)
    return warnings


def _find_problems(
    connection: Connection,
    options: RunOptions,
    decision: Decision,
    statements: Sequence[Statement],
    locks: Mapping[str | None, Locks],
    state: Snapshot,
) -> list[Problem]:
    """Find what would make the statements fail."""
    problems: list[Problem] = []
    databases = list(dict.fromkeys(statement.database for statement in statements if statement.database is not None))
    if databases and options.check_mode and options.trial_apply:
        problems.append(refuse_rehearsal(databases))
    if connection.info.parameter_status("server_encoding") == "SQL_ASCII":
        # Without an encoding the server takes no escapes for characters that are not ASCII.
        escape = re.compile(r"(?<!\\)\\(?:u?(?!00[0-7])[0-9A-Fa-f]{4}|[+U])")
        message = "this database has the encoding SQL_ASCII, which has no such character: "
        escaped = [statement.text for statement in statements if escape.search(statement.text)]
        problems += [Problem(message=message + text, code="not_supported") for text in escaped]
    problems += find_lock_problems(locks, state.server.lock_table)
    if decision.authority is not None:
        problems += check_argument_types(statements, state, decision.authority)
    missing = find_missing_characters(connection, statements)
    return [*problems, *(missing or find_refused_values(connection, decision.plan.changes, state))]


def _find_changed_people(
    connection: Connection, plan: Plan, policy: DesiredState, state: Snapshot, options: RunOptions
) -> list[Problem]:
    """Return problems with lists of members that may be wrong."""
    problems = [
        *check_member_removals(plan, state, policy, options.max_member_removals),
        *find_unlisted_members(plan, policy),
    ]
    joining = find_joining_roles(plan, state, policy)
    if joining:
        problems += find_adopted_roles(joining, read_used_roles(connection, [role.oid for role in joining]), state)
    return problems


def _warn_about_removed_users(
    guards: Sequence[Problem], policy: DesiredState, state: Snapshot, options: RunOptions
) -> list[str]:
    """Announce the part of a plan that an apply commits even if a guard stops the rest. See ``DisableRemovedUsers``."""
    if options.policy_options.mode == "additive":
        return []
    logins = {role.name for role in state.roles.values() if role.login}
    disabled = sorted((policy.removed_users - policy.unrecorded_users) & logins)
    if not disabled or {problem.code for problem in guards} != {"unsafe_plan"}:
        return []
    return [f"an apply would still disable the logins of removed directory users: {', '.join(disabled)}"]


def _check_secrets(plan: Plan, sql: Sequence[str], run: RunResult, options: RunOptions) -> None:
    """Raise Failure if the plan's text contains a secret.

    The mask would hide that part from the person who approves the plan, and a password can be chosen to be a statement.
    The failure does confirm a correct guess: see "Password guesses" in docs/security.md.
    """
    diff = [text for side in write_diff(plan, run.server.database, options.leaks, run.state) for text in side.values()]
    if options.leaks("\0".join([*sql, *diff, *run.warnings])):
        hint = "Remove it from comments and settings, or choose another password."
        raise as_failure([Problem(message="a password or key of this run is part of the plan's text", hint=hint)])


def _warn_about_database(connection: Connection, policy: Policy, plan: Plan, state: Snapshot) -> list[str]:
    schema = empty_handed(policy, plan.changes, state)
    if schema is None or not (state.server.database == "postgres" or has_user_objects(connection)):
        return []
    return [
        f"the run creates schema {schema} in database {state.server.database}, and no rule with * matches anything "
        "there. Check that it is the right database"
    ]


def _warn_about_passwords(plan: Plan, state: Snapshot, options: RunOptions) -> list[str]:
    changes = select_sent_passwords(plan.changes)
    if not changes:
        return []
    warnings: list[str] = []
    login = state.server.session_user
    if any(change.role.oid == login for change in changes):
        warnings.append(f"the password of {state.ref(login).name} changes: the next run has to log in with the new one")
    if not state.passwords.sealing:
        warnings.append(
            "PL/pgSQL may not be used in this database, so password statements are sent as they are: the server's log "
            "can show verifiers"
        )
    if state.passwords.logs:
        warnings.append(
            f"{' and '.join(state.passwords.logs)} can keep the verifiers of passwords that this run sends, and only a "
            "superuser can switch that off"
        )
    return warnings
