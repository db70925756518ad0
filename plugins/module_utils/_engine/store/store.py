# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The state store: one schema per cluster for expiries, temporary access, directory users and passwords."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from copy import copy
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ..catalog.event_triggers import naming_event_triggers
from ..common.driver import Connection
from ..common.failure import Cause, Failure, as_failure
from ..common.findings import Finding
from ..common.grouping import select
from ..common.privileges import STORE_SCHEMA
from ..db.background import Background
from ..db.batch import close, get_channel
from ..db.blockers import Blocker, watch_blockers
from ..db.capacity import Slots
from ..db.commit import commit
from ..db.database import Database
from ..db.queries import fetch
from ..db.sealed import begin_sealing
from ..db.send import concurrent_update, send
from ..db.transaction import Transaction, rolled_back_on_exit
from ..model.records import Records, StoreStatus
from ..model.roles import RoleRef
from ..model.server import Identity
from ..model.snapshot import Snapshot
from ..model.state_changes import CreateStore
from . import reads, schema, writes
from .search import OtherStores, Traces, read_traces
from .trust import UNUSABLE, check_store
from .writes import PendingWrite

#: unique_violation, duplicate_schema, duplicate_table and duplicate_function.
_ALREADY_CREATED = ("23505", "42P06", "42P07", "42723")

# The tables go to the schema's owner or to state_owner, so that a superuser's run does not lock out the admin login.
_NEW_OWNER = f"""
SELECT (SELECT o.rolname FROM pg_roles AS o, pg_roles AS u
        WHERE o.rolname = coalesce(pg_get_userbyid(n.nspowner), %s) AND u.rolname = current_user AND u.rolsuper)
FROM (SELECT) AS one LEFT JOIN pg_namespace AS n ON n.nspname = '{STORE_SCHEMA}'
"""

_DEFAULT_GRANTEES = """
SELECT DISTINCT a.grantee::int8, pg_get_userbyid(a.grantee)
FROM pg_default_acl, aclexplode(defaclacl) AS a
WHERE pg_get_userbyid(defaclrole) = current_user AND a.grantee <> defaclrole
  AND (a.grantee = 0 OR a.grantee IN (SELECT oid FROM pg_roles))
"""


@dataclass
class _Request:
    """A call of ``Store.read``, and its answer if another thread has read that."""

    reader: reads.Reader
    records: Records | None = None


@dataclass(eq=False)
class _Write:
    """The statements of a call of ``prepare`` or ``confirm``, and their fate if another thread has sent them."""

    statements: list[str]
    is_done: bool = False
    failure: Failure | None = None


class _Session:
    """The store's connection and what is known about it, which threads share.

    Attributes:
        lock: Held during each transaction.
        login: The login for the first transaction, until that begins.
        connection: None until it is needed.
        unavailable: Remembered so that a run waits only once for a store that is unreachable or locked.
        last_status: The status that the latest transaction found.
        was_found: Whether any transaction of the task has found the state tables.
        others: The result of ``find_elsewhere``.
        traces: The result of ``read_traces``.
        history: The result of ``read_history``, until the task writes to the store.
        waiting: The reads that wait for the lock, and that the next reading transaction answers together.
        preparing: The same for the calls of ``prepare``, which share a commit.
        confirming: The same for those of ``confirm``.
    """

    def __init__(self, login: Background[Database] | None) -> None:
        self.lock = threading.RLock()
        self.login = login
        self.connection: Connection | None = None
        self.unavailable: StoreStatus | None = None
        self.last_status: StoreStatus | None = None
        self.was_found = False
        self.others: OtherStores | None = None
        self.traces: Traces | None = None
        self.history: list[tuple[Any, ...]] | None = None
        self.waiting: deque[_Request] = deque()
        self.preparing: deque[_Write] = deque()
        self.confirming: deque[_Write] = deque()


class Store:
    """The only interface to the state tables. Each of its transactions begins with the trust check.

    The store has its own connection and cannot share the main transaction. Call ``prepare`` before the main commit and
    ``confirm`` after it: a crash at any point can then resend a password or expire access early, but never prolong
    access.

    Args:
        db: The managed database, whose connection options and journal the store uses.
        identity: The cluster and the database that the run reconciles.
        state_db: The database that holds the store.
        state_owner: A role that may own the store, besides superusers and the admin login.
        login: A login to ``state_db`` that is already under way.
    """

    def __init__(
        self,
        db: Database,
        identity: Identity,
        state_db: str,
        state_owner: str | None,
        login: Background[Database] | None = None,
    ) -> None:
        self._identity = identity
        self._managed = db
        self._database = state_db
        self._owner = state_owner
        self._session = _Session(login)

    @property
    def has_connected(self) -> bool:
        """Whether the store has taken over the connection of ``login``."""
        return self._session.login is None

    def share(self) -> Store:
        """Return a store on the same connection, with which another thread can serve a database."""
        return copy(self)

    @contextmanager
    def serving(self, db: Database, identity: Identity) -> Iterator[Store]:
        """Serve another database of the same cluster within the block, over the same connection."""
        previous = self._managed, self._identity
        self._managed, self._identity = db, identity
        try:
            yield self
        finally:
            self._managed, self._identity = previous

    def close(self) -> None:
        """Close the connection. The next use opens a new one."""
        session = self._session
        # After a signal, an abandoned thread may still use the connection, and closing it would crash libpq.
        if session.lock.acquire(blocking=False):
            connection, session.connection = session.connection, None
            session.lock.release()
            if connection is not None:
                close(connection)

    def forget(self) -> None:
        """Discard what earlier transactions have found out, so that the next use checks everything again."""
        with self._session.lock:
            self._session.unavailable = self._session.last_status = self._session.others = self._session.traces = None

    def read(self, state: Snapshot | None = None) -> Records:
        """Return the current records. If the store is unusable, they are empty and their status says why.

        Roles are named as in ``state``, if given. The store's own view differs after a concurrent rename, and for
        non-ASCII names if its database has another encoding.
        """
        roles = () if state is None else state.roles.values()
        request = _Request(reads.Reader(self._identity, {role.oid: role.name for role in roles}))
        waiting = self._session.waiting
        waiting.append(request)
        with self._session.lock:
            if request.records is not None:
                return request.records
            # A transaction must begin after the requests that it answers, so later ones wait for the next.
            others = [each for each in [waiting.popleft() for _each in range(len(waiting))] if each is not request]
            records, *answers = self._read([each.reader for each in (request, *others)])
            for other, answer in zip(others, answers):
                other.records = answer
            return records

    def _read(self, readers: Sequence[reads.Reader]) -> list[Records]:
        if self._session.unavailable is not None:
            return [Records(self._session.unavailable)] * len(readers)
        try:
            with self._transaction(writing=False, defers_version=True) as (db, status):
                if status.read_problem is not None or not status.exists:
                    return [Records(status)] * len(readers)
                answers = reads.read_records(db.connection, status, readers)
                self._session.last_status = answers[0].status
                return answers
        except Failure as failure:
            self._managed.journal.signals.resume()  # Raises if the failure came from a signal.
            problem = failure.to_problem()
            # A store that is lost midway must not pass for a database that the login was never meant to use.
            reachable = failure.code != UNUSABLE or self._session.was_found
            self._session.unavailable = StoreStatus(self._database, reachable=reachable, read_problem=problem)
            return [Records(self._session.unavailable)] * len(readers)

    def probe(self) -> StoreStatus:
        """Return the status that the latest transaction found, reading the store only if there has been none."""
        return self._session.last_status or self.read().status

    def find_elsewhere(self, status: StoreStatus) -> OtherStores:
        """Search the other databases, once per task.

        The managed one must have an open transaction. No visit may be open, because the search needs its slot.

        Raises:
            Failure: See ``OtherStores``.
        """
        with self._session.lock:
            if self._session.others is None:
                self._session.others = OtherStores(self._managed, status)
            return self._session.others

    def check_creation(self, status: StoreStatus) -> list[Finding]:
        """Return the warnings of ``find_elsewhere`` for a plan that creates the store.

        Raises:
            Failure: The cluster has a store elsewhere, or that could not be ruled out.
        """
        others = self.find_elsewhere(status)
        if problems := others.list_problems():
            raise as_failure(problems)
        return others.list_warnings()

    def read_traces(self) -> Traces:
        """Look for an unreachable store from outside, once. The managed database must not be in a transaction."""
        status = self.probe()
        if status.reachable:
            return Traces()
        with self._session.lock:
            if self._session.traces is None:
                self._session.traces = read_traces(self._managed, status, self._owner)
            return self._session.traces

    def read_history(self) -> list[tuple[Any, ...]]:
        """Return the latest 10,000 temporary memberships, newest first. The reports of a task share one read.

        Returns:
            Rows with the group, the member, the times of grant, expiry and revocation as UTC strings, the reason, the
            requester and the approver.

        Raises:
            Failure: The store is unusable.
        """
        history = self._session.history
        if history is None:
            with self._transaction(writing=False) as (db, status):
                _raise_problem(status.read_problem)
                history = self._session.history = reads.read_history(db.connection) if status.exists else []
        return history

    def prepare(self, write: PendingWrite) -> None:
        """Create the store if planned, record new expiries, and invalidate the affected fingerprints.

        Raises:
            Failure: The records may not have been written, so the main transaction must not commit.
        """
        statements = writes.compose_prepare(write, self._identity)
        if select(write.changes, CreateStore):
            self._prepare(write, statements)
        elif statements:
            self._write_together(self._session.preparing, statements, partial(self._prepare, write))
        else:
            return
        self._managed.journal.signals.resume()

    def _prepare(self, write: PendingWrite, statements: list[str]) -> None:
        with self._transaction(writing=True) as (db, status):
            if not status.exists:
                if CreateStore(self._database, status.publications) not in write.changes:
                    raise concurrent_update("the store or its publications have changed")
                self._session.last_status = None
                with naming_event_triggers(db):
                    self._create(db.connection, status)
            send(db.connection, statements)
            try:
                _commit(db, interruptible=True)
            except Failure as failure:
                if failure.code != "outcome_unknown":
                    raise
                # Whether or not the records were written, the main transaction will not commit.
                message = "the connection was lost, so the plan was not applied"
                raise Failure("connection_failed", message, cause=Cause.LOST) from None

    def confirm(self, write: PendingWrite) -> None:
        """Extend or delete expiries, close records, store fingerprints and change readers, after the main commit.

        Raises:
            Failure: The earlier expiries may still apply, and the next run may resend the passwords.
        """
        statements = writes.compose_confirm(write, self._identity)
        if statements and write.fingerprints:
            self._confirm(write, statements)
        elif statements:
            self._write_together(self._session.confirming, statements, partial(self._confirm, write))

    def _confirm(self, write: PendingWrite, statements: list[str]) -> None:
        with self._transaction(writing=True) as (db, status):
            # The trust check covers only the tables that it found. Another role could still create the missing ones.
            if not status.exists:
                raise Failure(UNUSABLE, "it no longer exists")
            if write.fingerprints:
                key = begin_sealing(db.connection)
                statements = writes.compose_fingerprints(write, key) + statements
            send(db.connection, statements)
            # Signals have been deferred since the main commit, and must not abort this second phase.
            _commit(db, interruptible=False)

    def _write_together(self, queue: deque[_Write], statements: list[str], run: Callable[[list[str]], None]) -> None:
        """Commit statements with ``run``, together with those of the threads that are waiting to do the same."""
        own = _Write(statements)
        queue.append(own)
        with self._session.lock:
            if own.failure is not None:
                raise own.failure
            if own.is_done:
                return
            batch = list(dict.fromkeys([own, *(queue.popleft() for _each in range(len(queue)))]))
            try:
                run([statement for each in batch for statement in each.statements])
            except Failure as failure:
                if failure.sqlstate is None or failure.cause is not None or len(batch) == 1:
                    # The commit may have happened, so nobody must repeat it.
                    for each in batch:
                        each.failure = failure
                    raise
                # The server has rejected a statement. Each thread finds out whether that was its own.
                run(statements)
                return
            for each in batch:
                each.is_done = True

    @contextmanager
    def _transaction(self, *, writing: bool, defers_version: bool = False) -> Iterator[tuple[Database, StoreStatus]]:
        """Begin a transaction and run the trust check in it. Anything uncommitted is rolled back afterward."""
        if writing and self._managed.settings.check_mode:
            raise RuntimeError("check mode must not write to the state store")
        with self._session.lock:
            if writing:
                self._session.history = None
            # The server or a pooler may have closed an earlier connection while it was idle.
            is_new = False
            while not is_new:
                is_new = self._session.connection is None and self._session.login is None
                db = self._connect()
                transaction = Transaction(db.connection, db.settings, read_only=not writing)
                try:
                    with self._check(db, transaction, writing=writing, defers_version=defers_version) as status:
                        yield db, status
                    return
                except Failure as failure:
                    if transaction.process:
                        action = "write to" if writing else "read"
                        message = (
                            f'could not {action} the state store in database "{self._database}": {failure.message}'
                        )
                        raise Failure(
                            failure.code, message, cause=failure.cause, sqlstate=failure.sqlstate, hint=failure.hint
                        ) from None
                    self.close()
                    db.journal.signals.check()
                    unreachable = self._describe_unreachable(failure)
                    if failure.cause is Cause.TIMED_OUT:
                        break
            raise unreachable

    @contextmanager
    def _check(
        self, db: Database, transaction: Transaction, *, writing: bool, defers_version: bool
    ) -> Iterator[StoreStatus]:
        # All visits depend on the store, so its observer does not compete with theirs.
        watching = watch_blockers(db, lambda: transaction.process, self._find_termination_reason, Slots())
        with watching, rolled_back_on_exit(db.connection, read_only=not writing):
            cluster = self._identity.system_identifier
            status = check_store(
                db.connection, self._database, self._owner, db.settings.plan_for, cluster, defers_version=defers_version
            )
            self._session.last_status = status
            self._session.was_found |= status.exists
            if writing:
                _raise_problem(status.read_problem or status.write_problem)
            yield status

    def _connect(self) -> Database:
        """Return the managed database with the store's connection, which is opened if necessary."""
        session = self._session
        if session.connection is not None and session.connection.closed:
            session.connection = None
        if session.connection is None:
            login, session.login = session.login, None
            try:
                db = login.result() if login else self._managed.connect_to(self._database)
            except Failure as failure:
                raise self._describe_unreachable(failure) from None
            session.connection = db.connection
            # The login can have begun before these were known.
            get_channel(db.connection).privileges = get_channel(self._managed.connection).privileges
        return replace(self._managed, connection=session.connection)

    def _describe_unreachable(self, failure: Failure) -> Failure:
        message = f'could not connect to the state store in database "{self._database}": {failure.message}'
        hint = (
            "Let the login connect to that database, as a second connection. If it has no state store, set state_db to "
            "another database of this cluster."
        )
        return Failure(UNUSABLE, message, hint=hint)

    def _find_termination_reason(self, blocker: Blocker) -> str | None:
        """Allow terminating an untrusted role's explicit lock, which could otherwise stop every expiry."""
        trusted = blocker.privileged or blocker.role == self._owner
        if blocker.locks_state_table and not trusted:
            return "it blocked the state store with an explicit lock"
        return None

    def _create(self, connection: Connection, status: StoreStatus) -> None:
        """Create the store in the open transaction, and repeat the trust check on the result."""
        queries = [(_NEW_OWNER, (self._owner or "",)), (_DEFAULT_GRANTEES, ())]
        ((owner,),), grantee_rows = fetch(connection, queries)
        grantees = [RoleRef(*row) for row in grantee_rows]
        # Every schema has an owner, so none means that the trust check found no schema.
        statements = schema.compose_store(create_schema=not status.owners, owner=owner, default_grantees=grantees)
        try:
            send(connection, statements)
        except Failure as failure:
            if failure.sqlstate in _ALREADY_CREATED:
                raise concurrent_update(failure.message) from None
            raise
        # Event triggers can change the owners or privileges of new objects.
        _raise_problem(check_store(connection, self._database, self._owner).read_problem)


def _commit(db: Database, *, interruptible: bool) -> None:
    for warning in commit(db, changed=True, interruptible=interruptible):
        db.report(warning)


def _raise_problem(problem: Finding | None) -> None:
    if problem is not None:
        raise as_failure([problem])
