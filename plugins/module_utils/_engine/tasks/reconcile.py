# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Do what the task ``pg_role_reconcile`` asks for, in one database or in several."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from typing import Any

from ..catalog.cluster import read_cluster, read_identity
from ..common.driver import Connection
from ..common.failure import Failure, as_failure
from ..common.grouping import select
from ..common.nested import iter_leaves as leaves
from ..common.problems import ManifestInvalid, Problem, join_names
from ..common.problems import add_line_numbers as add_lines
from ..common.timestamps import EPOCH
from ..db.connection import connect, describe_server, is_private, require_psycopg, same_server, split_address
from ..db.signals import Signals
from ..db.transaction import read_only
from ..expiry.due import DueRecord, assume_closed, find_due
from ..explain.summary_lines import format_explanations
from ..model.options import AssumedChanges, LoanRequest, RunOptions
from ..model.policy import Policy
from ..model.records import Expiry
from ..model.state_changes import CreateStore
from ..planner.checks.passwords import check_fingerprint_key
from ..planner.sql.digest import list_state_to_approve, list_to_approve
from ..planner.sql.order import compose_statements
from ..reconcile.expire import ExpiryPass, without_approval
from ..reconcile.goals import ApplyManifest, DisableRemovedUsers, Goal
from ..reconcile.inspect import check_cluster
from ..reconcile.pipeline import reconcile
from ..reconcile.temporary_access import GrantTemporaryAccess, check_retained_access, find_records_to_revoke
from ..result.report.build import build_report
from ..result.result import FACTS, LONGEST_SUMMARY, list_all_state_changes, list_warnings, names_of, result_of
from ..result.run_result import RunResult
from ..result.summary import collect_lines, list_rows, list_temporary_access, write_header
from ..store.store import Store
from ..summary.impact import Impact
from ..summary.output import Row, render
from ..validation.options import Options
from .options import find_approved, name_files, read_options
from .specs.reconcile import MANIFEST_OPTIONS, RUN_OPTIONS
from .specs.shared import CONNECTION_OPTIONS
from .task import Task

OPTIONS: Options = {**MANIFEST_OPTIONS, **RUN_OPTIONS, **CONNECTION_OPTIONS}

#: A variable that got lost must not look like a database without drift.
_NOTHING = "the manifest is empty, so this run manages nothing"


def _default_manifest(task: Task) -> Mapping[str, Any]:
    """Return the task's arguments, with an empty manifest if the mode ``expired_only`` omits it."""
    omitted = task.raw.get("manifest") is None and task.raw.get("databases") is None
    if omitted and task.params["reconciliation_mode"] == "expired_only":
        return {**task.raw, "manifest": {}}
    return task.raw


def reconcile_access(task: Task, signals: Signals) -> dict[str, Any]:
    """Do what a task asks for, and return its result. Raises Failure and ManifestInvalid."""
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import (  # noqa: PLC0415
        compile_policies as read_policies,
    )

    options, problems = read_options(task)
    try:
        policies = read_policies(_default_manifest(task), task.secrets)
    except ManifestInvalid as invalid:
        raise ManifestInvalid((*invalid.problems, *problems)) from None
    if task.params["lend"] is not None and task.raw.get("databases") is not None:
        problems.append(Problem(path="lend", message="needs one database", hint="Use manifest and login_db."))
    if problems:
        raise ManifestInvalid(problems)
    for policy in policies.values():
        task.allow_in_output(lambda names=policy.named_roles: names)  # type: ignore[misc]
    first = next(iter(policies.values()))
    missing = check_fingerprint_key(first, options.passwords, readable=options.passwords.update == "on_drift")
    if missing is not None:
        raise as_failure([missing])
    require_psycopg()
    runs = [_DatabaseRun(task, signals, name, policy, options) for name, policy in policies.items()]
    try:
        result = runs[0].reconcile() if task.raw.get("databases") is None else _reconcile_all(task, runs)
    except Failure as failure:
        if not (task.check_mode or task.params["lend"]) and {problem.code for problem in failure.problems} == {
            "unsafe_plan"
        }:
            runs[0].disable_removed_users()
        failed = failure.with_problems([problem for run in runs for problem in run.problems])
        committed = [earlier for run in runs for earlier in run.unreported if earlier.changed]
        if task.check_mode or not committed:
            raise failed from None
        task.done = {**task.done, "changed": True, "state_changes": list_all_state_changes(committed)}
        raise failed.after_ends([text for earlier in committed for text in earlier.sql]) from None
    problems = [problem for run in runs for problem in run.problems]
    if problems and not task.check_mode:
        task.done = result
        failed = as_failure(problems).with_lines(first.line_numbers)
        raise failed.after_all_else(result["sql"]) if result["changed"] else failed
    return result


def _reconcile_all(task: Task, runs: Sequence[_DatabaseRun]) -> dict[str, Any]:
    """Reconcile several databases. All are planned before the first one changes."""
    _revoke_expired_everywhere(runs)
    if not task.check_mode:
        for run in _sharing_store_creation(runs):
            run.prepare()
    for run in _sharing_store_creation(runs):
        result = run.reconcile()
        databases = {**task.done.get("databases", {}), result["server"]["database"]: result}
        diff = [*task.done.get("diff", ()), *result.get("diff", ())]
        task.done = _join_results(databases, diff, facts=task.params["facts"])
    return task.done


def _revoke_expired_everywhere(runs: Sequence[_DatabaseRun]) -> None:
    """Revoke expired access in every database that is available, and then raise the first Failure, if any.

    The first available database handles the roles and memberships, and sets the cutoff time for the others.
    """
    first = None
    failures = []
    for run in runs:
        if first is not None:
            assumed = _assume_cluster_wide(first.unreported) if run.options.check_mode else AssumedChanges()
            run.options = replace(run.options, only_own=True, assumed=assumed)
            run.cutoff = first.cutoff
        try:
            run.revoke_expired()
        except Failure as failure:
            failures.append(failure)
        else:
            first = first or run
    if failures:
        raise failures[0]


def _sharing_store_creation(runs: Sequence[_DatabaseRun]) -> Iterator[_DatabaseRun]:
    """Yield the runs in order, so that only the first one that needs the state store plans to create it."""
    planned: list[CreateStore] = []
    for run in runs:
        original = run.options
        assumed = replace(original.assumed, state_changes=(*original.assumed.state_changes, *planned))
        run.options = replace(original, assumed=assumed)
        yield run
        run.options = original
        planned += run.store_creation


def _join_results(databases: Mapping[str, dict[str, Any]], diff: list[Any], *, facts: bool) -> dict[str, Any]:
    """Return one result for several databases: what a task returns in any case, and the result of each database."""
    results = databases.values()
    joined: dict[str, Any] = {"changed": any(result["changed"] for result in results)}
    for name in ("summary", "sql", "state_changes", "suppressed_revokes"):
        joined[name] = [item for result in results for item in result[name]]
    joined["suppressed_revoke_count"] = sum(result["suppressed_revoke_count"] for result in results)
    joined["check_mode"] = any(result["check_mode"] for result in results)
    apart = {
        name: {key: each[key] for key in each if key not in ("diff", "ansible_facts")}
        for name, each in databases.items()
    }
    joined.update(databases=apart, **({"diff": diff} if diff else {}))
    if facts:
        joined["ansible_facts"] = {"pg_role_reconcile": {name: joined[name] for name in FACTS}}
    return joined


def _assume(assumed: AssumedChanges, runs: Sequence[RunResult]) -> AssumedChanges:
    """Add planned expiry transactions to the changes that later plans assume in check mode."""
    for run in runs:
        assumed = AssumedChanges(
            changes=(*assumed.changes, *run.plan.changes),
            state_changes=(*assumed.state_changes, *run.plan.state_changes),
            sql=(*assumed.sql, *run.sql),
        )
    return assumed


def _assume_cluster_wide(runs: Sequence[RunResult]) -> AssumedChanges:
    """Return the part of planned expiry transactions that other databases see."""
    assumed = _assume(AssumedChanges(), runs)
    changes = tuple(change for change in assumed.changes if change.diff_section in ("roles", "memberships"))
    statements = compose_statements(changes, {}, version=0)
    return replace(assumed, changes=changes, sql=tuple(statement.text for statement in statements))


class _DatabaseRun:
    """The run for one database. ``name``: None for the one that the connection's options name."""

    def __init__(self, task: Task, signals: Signals, name: str, policy: Policy, options: RunOptions) -> None:
        self._task = task
        self._signals = signals
        self._login = {option: task.params[option] for option in CONNECTION_OPTIONS}
        if name:
            self._login["login_db"] = name
        self._policy = policy
        self.options = options
        request = task.params["lend"]
        self._request = None if request is None else LoanRequest(**request.values)
        #: The transactions before the main one, until a result includes them.
        self.unreported: list[RunResult] = []
        #: Why the task fails, after it has done everything else.
        self.problems: list[Problem] = []
        #: The server time against which every expiry is compared.
        self.cutoff = EPOCH
        #: The creation of the state store, if the latest plan includes it.
        self.store_creation: list[CreateStore] = []
        self._expiry_done = False
        self._prepared_impact = Impact()
        self._planned: dict[str, list[str]] | None = None

    def revoke_expired(self) -> None:
        """Revoke the access whose recorded expiry has passed. Raises Failure."""
        with self._connected() as (connection, store, options):
            self._revoke_expired(connection, store, options)

    def disable_removed_users(self) -> None:
        """Remove LOGIN from removed directory users after a guard has stopped the plan, as check mode announces.

        Otherwise, one disputed name in the directory would block all offboarding. The users keep their memberships
        until the plan is approved, because their views can depend on them.
        """
        mode = self.options.policy_options.mode
        if not self._policy.directory_groups or mode in ("additive", "expired_only"):
            return
        try:
            with self._connected() as (connection, store, options):
                goal = DisableRemovedUsers(self._policy, self.cutoff)
                run = reconcile(connection, store, goal, without_approval(options, mode))
        except Failure as failure:
            self.problems += failure.as_problems()
            return
        self._warn_about(run, options)
        self.unreported.append(run)
        self.problems += run.unrevoked

    def prepare(self) -> None:
        """Plan the database as an apply does, without files and warnings. Raises Failure if the apply would fail."""
        with self._connected() as (connection, store, options):
            options = replace(options, check_mode=True, preparing=True, trial_apply=False)
            options = replace(options, plan_file=None, undo_file=None, page_file=None, explain=None)
            run = reconcile(connection, store, ApplyManifest(self._policy, self.cutoff), options)
        self.store_creation = select(run.plan.state_changes, CreateStore)
        self._prepared_impact = run.impact
        self._planned = {
            "sql": list_to_approve(run.sql, run.behind),
            "state": list_state_to_approve(run.plan.state_changes),
        }

    def reconcile(self) -> dict[str, Any]:
        """Reconcile the database, and return its result. Raises Failure."""
        history: Sequence[Any] = ()
        with self._connected() as (connection, store, options):
            self._revoke_expired(connection, store, options)
            goal, options = self._choose_goal(options)
            run = reconcile(connection, store, goal, options)
            self.problems += run.unrevoked
            try:
                self.problems += check_retained_access(connection, run, options)
                if options.page_file and run.records.status.read_problem is None:
                    history = store.read_history()
            except Failure as failure:
                # The plan is committed, and the result has to say so.
                self.problems += failure.as_problems()
        if self.problems and options.check_mode:
            options.warn(f"an apply would fail here: {as_failure(self.problems).text}")
        if self.options.only_own and self._planned and self._planned["sql"] == list_to_approve(run.sql, run.behind):
            # The first database has changed the shared roles since, so only the earlier plan shows their effect here.
            run = replace(run, impact=self._prepared_impact)
        self.store_creation = select(run.plan.state_changes, CreateStore)
        return self._make_result(run, options, history)

    def _choose_goal(self, options: RunOptions) -> tuple[Goal, RunOptions]:
        """Return the goal and the options of the main transaction."""
        if options.check_mode:
            options = replace(options, assumed=_assume(options.assumed, self.unreported))
        if self._request is not None:
            # The manifest's eligibility rules take the place of an approved plan.
            options = replace(options, approved=None, max_revokes=None)
            if self._request.hours == 0:
                return ApplyManifest(Policy(), self.cutoff), options
            return GrantTemporaryAccess(self._policy, self._request, options), options
        if self._planned is not None:
            # What the databases share has changed since, so only the statements and the state changes count.
            approved = None if options.approved is None else (self._planned,)
            options = replace(options, approved=approved, only_own=False)
        return ApplyManifest(self._policy, self.cutoff), options

    def _revoke_expired(self, connection: Connection, store: Store, options: RunOptions) -> None:
        if self._expiry_done:
            return
        self._expiry_done = True
        expiry = ExpiryPass()
        try:
            expiry.revoke(connection, store, self._find_due(connection, store, options), options)
        finally:
            self.unreported += expiry.runs
            self.problems += expiry.problems
            for run in expiry.runs:
                self._warn_about(run, options)
        for run in expiry.runs:
            self.problems += check_retained_access(connection, run, options)

    def _find_due(self, connection: Connection, store: Store, options: RunOptions) -> Sequence[DueRecord]:
        """Return the records whose access this task revokes. Raises Failure if that is all it does, and it cannot."""
        request = self._request
        only_observes = self._policy.is_empty and (options.explain or options.records_usage)
        only_revokes = options.policy_options.mode == "expired_only" or (request is not None and request.hours == 0)
        if not only_revokes and (request is not None or only_observes):
            return []
        state = None
        if request is not None:
            with read_only(connection, options):
                state = read_cluster(connection, [])
        records = assume_closed(store.read(state), options.assumed.state_changes)
        if only_revokes and records.status.read_problem is not None:
            raise as_failure([records.status.read_problem])
        if request is not None:
            return find_records_to_revoke(records, request)
        if only_revokes and not records.status.exists:
            options.warn(f'database "{options.state_db}" has no state store, so no expiries are recorded there')
        covered = self._task.raw.get("databases") or ()
        overdue = [name for name in records.overdue_databases if name not in covered]
        if overdue:
            options.warn(f"expired privileges remain in databases that need their own run: {join_names(overdue)}")
        due = find_due(records, self.cutoff)
        if options.only_own:
            return [record for record in select(due, Expiry) if record.subject.is_privilege]
        return due

    def _warn_about(self, run: RunResult, options: RunOptions) -> None:
        for text in list_warnings(run, options.where):
            self._task.warn(add_lines(text, self._policy.line_numbers))

    def _make_result(self, run: RunResult, options: RunOptions, history: Sequence[Any]) -> dict[str, Any]:
        task, policy = self._task, self._policy
        self._warn_about(run, options)
        has_other_purpose = options.explain or options.records_usage or self._request is not None
        if policy.is_empty and not has_other_purpose and options.policy_options.mode != "expired_only":
            options.warn(_NOTHING)
        earlier = [each for each in self.unreported if each.changed]
        self.unreported = []
        applied = not task.check_mode
        # These can quote the server, which may repeat a secret.
        failures = [] if applied else [replace(each, brief=task.mask_leaks(each.text)) for each in self.problems]
        lines = collect_lines([*earlier, run], failures)
        schemas = {schema.name for schema in (run.after or run.state).schemas.values()}
        body = render(lines, schemas, applied=applied, limit=LONGEST_SUMMARY)
        result = result_of(
            run,
            options.policy_options,
            facts=task.params["facts"],
            diff=task.diff,
            leaks=task.leaks,
            earlier=earlier,
            lines=lines,
            applied=applied,
            summary_size=body.size,
        )
        if body.notice is not None:
            result["truncated"] = True
            options.warn(f"the summary is {body.notice}")

        statement_count = sum(len(each.sql) for each in (*earlier, run))
        header = write_header(result, options.where.rpartition("@")[2], statement_count)
        # A mask must never hide part of the plan. Its only free text is also in the SQL, where a secret fails the run.
        exempt = [header, *map(str, list_rows(result, body))]
        plan_data = [result[name] for name in ("access_changes", "other_losses", "plan_digest", "server")]
        task.allow_in_output(lambda: [*exempt, *leaves(plan_data, keys=True)])

        grants_temporary_access = self._request is not None and self._request.hours > 0
        temporary_access = [] if grants_temporary_access else list_temporary_access(result)
        result["summary"] = [header, *map(str, list_rows(result, body, temporary_access))]
        if options.explain:
            answers = format_explanations(result["explain"], options.explain, reasons=not policy.is_empty)
            result["summary"] = answers if policy.is_empty else [*result["summary"], *answers]
        if options.page_file:
            rows = list_rows(result, render(lines, schemas, applied=applied))
            task.allow_in_output(lambda: [row.text for row in rows])
            result["summary"] += self._write_page(run, [*rows, *temporary_access], options, history)
        return result

    @contextmanager
    def _connected(self) -> Iterator[tuple[Connection, Store, RunOptions]]:
        """Provide a connection, the state store, and the options that depend on the connection."""
        with closing(connect(self._login, self._task.secrets.mask)) as connection:
            options = self._complete_options(connection)
            try:
                with read_only(connection, options):
                    identity = read_identity(connection)
                check_cluster(identity.system_identifier, options.expected_system_identifier)
                if self.cutoff == EPOCH:
                    self.cutoff = identity.clock
                with closing(Store(identity, options)) as store:
                    yield connection, store, options
            except Failure as failure:
                raise failure.with_lines(self._policy.line_numbers) from None

    def _complete_options(self, connection: Connection) -> RunOptions:
        task, login, signals = self._task, self._login, self._signals
        address = same_server(connection)
        server, database = describe_server(connection), connection.info.dbname

        def connect_to(name: str) -> Any:
            return connect(login, task.secrets.mask, {**address, "dbname": name})

        cleartext = self.options.passwords.cleartext or is_private(connection)
        return replace(
            name_files(self.options, task.params["output_dir"], database),
            approved=None if task.check_mode else find_approved(task, database),
            passwords=replace(self.options.passwords, cleartext=cleartext),
            where=server,
            leaks=task.leaks,
            reconnect=lambda: connect(login, task.secrets.mask),
            connect_standby=lambda address: connect(login, task.secrets.mask, split_address(address)),
            connect_to=connect_to,
            seen=lambda state: task.allow_in_output(lambda: names_of(state)),
            committing=signals.hold_back,
            resume=signals.resume,
            warn=lambda text: task.warn(f"{server}: {text}"),
        )

    def _write_page(self, run: RunResult, rows: list[Row], options: RunOptions, history: Sequence[Any]) -> list[str]:
        """Write the HTML report and the review files, and return lines for the summary."""
        from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.reports import write_reports  # noqa: PLC0415

        report = build_report(
            run,
            self._policy,
            mode=options.policy_options.mode,
            check_mode=options.check_mode,
            address=options.where,
            leaks=options.leaks,
            summary_rows=rows,
            history=history,
        )
        written = write_reports(self._task.params["output_dir"], run.server.database, report)
        for warning in written.warnings:
            options.warn(warning)
        return written.summary
