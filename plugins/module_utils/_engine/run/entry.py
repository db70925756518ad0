# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Do what the task ``pg_role_reconcile`` asks for, in one database or in several."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable, Dict, List, Mapping, Optional, Sequence

from ..catalog.cluster import read_clock, read_cluster
from ..catalog.state import State
from ..changes.loans import find_possible_loans
from ..changes.people import leave_out_expired
from ..checks.password_checks import key_problem
from ..common.failure import Failure, as_failure
from ..common.problems import ManifestInvalid, Problem, add_lines
from ..common.records import replace
from ..common.timestamps import instant
from ..db.connection import connect, describe_server, is_private, require_psycopg, same_server, split_address
from ..db.signals import Signals
from ..db.transaction import read_only
from ..manifest.databases import read_policies
from ..manifest.options import LoanRequest, PolicyOptions, RunOptions
from ..manifest.policy import Policy
from ..manifest.secrets import leaves
from ..manifest.spec import CONNECTION_OPTIONS, MANIFEST_OPTIONS, RUN_OPTIONS, Options
from ..report.result import FACTS, list_all_changes, list_warnings, names_of, result_of
from ..report.run_result import RunResult
from ..report.summary import summarize
from ..sql.digest import list_to_approve
from .options import find_approved, name_files, read_options
from .reconcile import EndsFirst, only_ends, reconcile
from .task import Task

if TYPE_CHECKING:
    from .loans import LoanBook

OPTIONS: Options = {**MANIFEST_OPTIONS, **RUN_OPTIONS, **CONNECTION_OPTIONS}

#: A variable that got lost must not look like a database without drift.
_NOTHING = "the manifest is empty, so this run manages nothing"


def reconcile_access(task: Task, signals: Signals) -> Dict[str, Any]:
    """Do what a task asks for, and return its result. Raises Failure and ManifestInvalid."""
    options, problems = read_options(task)
    try:
        policies = read_policies(task.raw, task.secrets, task.check_mode)
    except ManifestInvalid as invalid:
        raise ManifestInvalid((*invalid.problems, *problems)) from None
    if task.params["lend"] is not None and task.raw.get("databases") is not None:
        problems.append(Problem(path="lend", message="needs one database", hint="Use manifest and login_db."))
    if problems:
        raise ManifestInvalid(problems)
    for policy in policies.values():
        task.allow_in_output(lambda names=policy.named_roles: names)  # type: ignore[misc]
    first = next(iter(policies.values()))
    missing = key_problem(first, options.passwords, readable=options.passwords.update == "on_drift")
    if missing is not None:
        raise as_failure([missing])
    require_psycopg()
    runs = [_DatabaseRun(task, signals, name, policy, options) for name, policy in policies.items()]
    try:
        result = runs[0].reconcile() if task.raw.get("databases") is None else _reconcile_all(task, runs)
    except Failure as failure:
        ended = [text for run in runs if run.ends is not None for text in run.ends.sql]
        if not (task.check_mode or task.params["lend"]) and {problem.code for problem in failure.problems} == {"guard"}:
            ended += runs[0].lock_leavers()
        # No later run finds these again.
        failed = failure.with_problems([problem for run in runs for problem in run.kept])
        raise failed.after_ends(ended) if ended and not task.check_mode else failed from None
    unended = [problem for run in runs for problem in run.unended]
    if unended:
        task.done = result
        raise as_failure(unended).after_all_else(result["sql"])
    return result


def _reconcile_all(task: Task, runs: Sequence[_DatabaseRun]) -> Dict[str, Any]:
    """Reconcile several databases. All are planned before the first one changes."""
    for run in runs[1:]:
        run.options = replace(run.options, only_own=True)
    if not task.check_mode:
        for run in runs:
            run.end()
        for run in runs:
            run.prepare()
    for run in runs:
        result = run.reconcile()
        databases = {**task.done.get("databases", {}), result["server"]["database"]: result}
        diff = [*task.done.get("diff", ()), *result.get("diff", ())]
        task.done = _join_results(databases, diff, facts=task.params["facts"])
    return task.done


def _join_results(databases: Mapping[str, Dict[str, Any]], diff: List[Any], *, facts: bool) -> Dict[str, Any]:
    """Return one result for several databases: what a task returns in any case, and the result of each database."""
    results = databases.values()
    joined: Dict[str, Any] = {"changed": any(result["changed"] for result in results)}
    for name in ("summary", "sql", "suppressed_revokes"):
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
        #: The notes about lent access, if the manifest or the task has to do with any.
        self._loans: Optional[LoanBook] = None
        #: The run that took what had ended, until it is in a result.
        self.ends: Optional[RunResult] = None
        self._ends_done = False
        #: Why access stays that has ended. The run fails for that, but only after all else.
        self.unended: Sequence[Problem] = ()
        #: What borrowers have left behind to keep their access.
        self.kept: List[Problem] = []
        self._planned: Optional[List[str]] = None

    def end(self) -> None:
        """Take what has ended."""
        connection, options = self._connect()
        try:
            self._take_ended(connection, options)
        finally:
            self._close(connection)

    def lock_leavers(self) -> Sequence[str]:
        """Take LOGIN from people who have left, while the plan waits for an approval. Return the statements.

        The plan has to be within ``max_leaving``. Their groups stay until then, because their views can need them.
        """
        if not self._policy.people or self.options.policy_options.mode in ("additive", "ends_only"):
            return ()
        connection, options = self._connect()
        try:
            locking = PolicyOptions("ends_only", ends_done=True, locks_leavers=True)
            run = reconcile(connection, self._policy, replace(only_ends(options), policy_options=locking))
        finally:
            self._close(connection)
        for text in run.warnings:
            options.warn(text)
        return run.sql

    def prepare(self) -> None:
        """Plan the database as an apply does. Raises Failure if that would fail."""
        connection, options = self._connect()
        try:
            run = self._run(connection, options, self._plan_ahead)
        except Failure as failure:
            raise failure.with_lines(self._policy.lines) from None
        finally:
            self._close(connection)
        self._planned = list_to_approve(run.sql, run.behind)

    def _plan_ahead(self, connection: Any, policy: Policy, options: RunOptions) -> RunResult:
        """Plan without files and warnings, because the plan is made again."""
        options = replace(options, check_mode=True, preparing=True, rehearse=False)
        options = replace(options, plan_file=None, undo_file=None, page_file=None, explain=None)
        warnings = list(self._task.warnings)
        run = reconcile(connection, policy, options)
        self._task.warnings = warnings
        return run

    def reconcile(self) -> Dict[str, Any]:
        """Reconcile the database, and return its result. Raises Failure."""
        connection, options = self._connect()
        task, policy = self._task, self._policy
        if self._planned is not None:
            # What the databases share has changed since, so only the statements count.
            approved = None if options.approved is None else {"sql": self._planned}
            options = replace(options, approved=approved, only_own=False)
        try:
            loans = self._loans
            if loans is not None and task.params["lend"] is not None:
                run = self._lend(connection, loans, options)
            else:
                self._take_ended(connection, options)
                run = self._run(connection, options, reconcile)
                has_notes = run.state.line_ends or run.server.line_ends is False
                if not (task.check_mode or run.server.in_recovery) and (policy.first_end or policy.people or has_notes):
                    # Saves 5 ms if no line has an end.
                    from .line_ends import note_ends

                    note_ends(connection, run.state, policy, options, unended=bool(self._list_unended(run)))
            if not run.server.in_recovery:
                self._settle()
            history = loans.read_history() if loans is not None and options.page_file else []
            noted = self._note_usage(connection, options)
        except Failure as failure:
            raise failure.with_lines(policy.lines) from None
        finally:
            self._close(connection)
        unended = (*self._list_unended(run), *self.kept)
        if loans is not None and options.policy_options.mode == "ends_only":
            unended = (*unended, *loans.unended)
        if unended and not task.check_mode:
            self.unended = as_failure(unended).with_lines(policy.lines).problems
        elif unended:
            options.warn(f"an apply would fail here: {as_failure(unended).text}")
        ends, self.ends = self.ends, None
        warned = [*(list_warnings(ends, options.where) if ends else ()), *list_warnings(run, options.where)]
        for text in dict.fromkeys(warned):
            task.warn(add_lines(text, policy.lines))
        if policy.empty and not (options.explain or task.params["note_usage"] or loans is not None):
            options.warn(_NOTHING)
        result = result_of(run, options.policy_options, facts=task.params["facts"], diff=task.diff, leaks=task.leaks)
        if ends is not None and ends.sql:
            # Saves 2 ms if nothing ends.
            from ..report.ended import add_ends

            earlier = result_of(ends, PolicyOptions("ends_only"), facts=False, diff=task.diff, leaks=task.leaks)
            add_ends(result, earlier)
        result["check_mode"] = task.check_mode
        runs = [ends, run] if ends is not None and ends.sql else [run]
        whole = {**result, **list_all_changes(runs, brief="truncated" in result)}
        lends = task.params["lend"] is not None and task.params["lend"]["hours"] > 0
        address = options.where.rpartition("@")[2]
        result["summary"] = [] if policy.empty and options.explain else summarize(whole, address, lends=lends)
        if noted:
            # Saves 10 ms without note_usage.
            from ..report.usage import write_time

            result["usage_since"] = instant(noted)
            word = "to note" if task.check_mode else "noted"
            result["summary"].append(f"  * {word} which privileges were used, known since {write_time(noted)}")
        if options.explain:
            # Saves 5 ms without explain.
            from ..report.explanation import describe_answers

            result["summary"] += describe_answers(result["explain"], options.explain, reasons=not policy.empty)
        task.allow_in_output(lambda: leaves({name: result[name] for name in ("plan_digest", "server")}))
        if options.page_file:
            result["summary"] += self._write_page(run, result, options, history)
        return result

    def _connect(self) -> Any:
        """Return a connection, and the options that depend on it."""
        task, login, signals = self._task, self._login, self._signals
        connection = connect(login, task.secrets.mask)
        server, database = describe_server(connection), connection.info.dbname

        def connect_to(name: str) -> Any:
            return connect(login, task.secrets.mask, {**same_server(connection), "dbname": name})

        cleartext = self.options.passwords.cleartext or is_private(connection)
        options = replace(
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
        if self._policy.people and self._policy.first_end is not None:
            with read_only(connection, options):
                self._policy = leave_out_expired(self._policy, read_clock(connection))
        ends_only = options.policy_options.mode == "ends_only"
        only_loans = task.params["lend"] is not None or (ends_only and self._policy.empty)
        self._loans = None
        if only_loans or any(role.lend is not None for role in self._policy.roles.values()):
            add_loans = self._open_loans(connect_to, options).add_loans
            return connection, replace(options, only_loans=only_loans, add_loans=add_loans)

        def add_loans_of_others(policy: Policy, state: State) -> Policy:
            rows = find_possible_loans(policy, state)
            return self._open_loans(connect_to, options).add_loans_of_others(policy, state, rows) if rows else policy

        return connection, replace(options, add_loans=add_loans_of_others)

    def _open_loans(self, connect_to: Callable[[str], Any], options: RunOptions) -> LoanBook:
        # Saves 10 ms and a connection if nothing can be lent.
        from .loans import LoanBook

        self._loans = self._loans or LoanBook(self._task.params["loans_db"], connect_to, options)
        return self._loans

    def _close(self, connection: Any) -> None:
        connection.close()
        if self._loans is not None:
            self._loans.close()

    def _lend(self, connection: Any, loans: LoanBook, options: RunOptions) -> RunResult:
        """Lend a group, or take it back. Nothing else changes, and no plan has to be approved for that."""
        request = LoanRequest(**self._task.params["lend"].values)
        options = replace(options, approved=None, max_revokes=None)
        if request.hours == 0:
            loans.take_back(connection, request)
            return reconcile(connection, Policy(), only_ends(options))
        policy, loan = loans.lend(connection, self._policy, request)
        # Other loans are left to other runs.
        options = replace(options, add_loans=lambda policy, _state: policy)
        run = reconcile(connection, policy, replace(options, note=lambda used: loans.note(used, loan)))
        if not (run.sql or loans.extends):
            # Another run has just lent the same.
            policy, loan = loans.lend(connection, self._policy, request)
        if not (run.sql or options.check_mode):
            loans.note(connection, loan)
        return replace(run, loans=(loan,), extended=not run.sql)

    def _note_usage(self, connection: Any, options: RunOptions) -> Optional[int]:
        """Note which privileges were used, and return since when that is known."""
        if not self._task.params["note_usage"]:
            return None
        # Saves 15 ms without note_usage.
        from .usage import note_usage

        return note_usage(connection, options)

    def _take_ended(self, connection: Any, options: RunOptions) -> None:
        """Take what has ended in a transaction of its own, so that nothing else can hold it up."""
        first_end, loans = self._policy.first_end, self._loans
        if self._ends_done or options.policy_options.mode == "ends_only" or (first_end is None and loans is None):
            return
        with read_only(connection, options):
            if loans is not None:
                state = read_cluster(connection, [])
                first_end = min(filter(None, (first_end, loans.find_first_end(state, self._policy))), default=None)
            is_over = first_end is not None and first_end <= read_clock(connection)
        if is_over:
            self._take(connection, options)

    def _take(self, connection: Any, options: RunOptions) -> None:
        self.ends = reconcile(connection, self._policy, only_ends(options))
        self._ends_done = True
        self._settle()

    def _settle(self) -> None:
        """Note which loans are over, and say what their borrowers keep."""
        if self._loans is not None:
            self.kept += self._loans.settle()

    def _run(self, connection: Any, options: RunOptions, step: Callable[..., RunResult]) -> RunResult:
        """Plan or apply the manifest with ``step``, after what has ended."""
        try:
            return step(connection, self._policy, self._skip_ended(options))
        except EndsFirst:
            self._take(connection, options)
            return step(connection, self._policy, self._skip_ended(options))

    def _list_unended(self, run: RunResult) -> Sequence[Problem]:
        return run.unended or (self.ends.unended if self.ends else ())

    def _skip_ended(self, options: RunOptions) -> RunOptions:
        taken = self.ends.plan.changes if self.ends is not None and options.check_mode else ()
        return replace(options, policy_options=replace(options.policy_options, ends_done=self._ends_done), taken=taken)

    def _write_page(
        self, run: RunResult, result: Mapping[str, Any], options: RunOptions, history: Sequence[Any]
    ) -> List[str]:
        """Write the page about everybody's access and the files for a review. Return lines for the summary.

        ``history``: what was lent. A failure is only a warning, because the run is over.
        """
        # Saves 90 ms without output_dir.
        from ..page.page import page
        from ..report.access import describe_access
        from ..scripts.files import write
        from .write_review import write_review

        try:
            text = describe_access(run, options.policy_options, self._policy, options)
            write("output_dir", str(options.page_file), page(text))
            return write_review(run, result["suppressed_revokes"], options, self._policy, history)
        except Failure as failure:
            options.warn(failure.message)
        except Exception as exc:
            # A spreadsheet can save anything.
            options.warn(f"{options.page_file} cannot be written: {type(exc).__name__}")
        return []
