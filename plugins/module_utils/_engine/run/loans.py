# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Lend access, take it back, and keep the notes about it."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Any, Callable, Collection, Dict, Iterator, List, Optional, Sequence, Set, Tuple

from ..catalog.cluster import read_cluster
from ..catalog.loans import (
    TABLE,
    Note,
    Store,
    count_owned,
    has_row,
    read_abilities,
    read_created,
    read_databases,
    read_first,
    read_grantors,
    read_history,
    read_lasting,
    read_names,
    read_notes,
    read_store,
)
from ..catalog.memberships import Memberships
from ..catalog.queries import fetch
from ..catalog.quoting import compose, to_text
from ..catalog.state import State
from ..changes.ends import apply_ends
from ..changes.loans import HOUR, apply_loans, find_loan, judge_request
from ..changes.memberships import RowKey
from ..checks.powers import Powers
from ..common.driver import Connection
from ..common.failure import Failure, as_failure
from ..common.privileges import STORE_SCHEMA
from ..common.problems import MISSING_RIGHT, Problem, join_names
from ..common.records import replace
from ..db.commit import commit
from ..db.send import send
from ..db.transaction import begin, ending, read_only
from ..manifest.options import LoanRequest, RunOptions
from ..manifest.policy import DesiredEdge, Loan, Policy
from ..sql.loans import NEW_FOR, close_notes, create_table, shorten_loan, write_note

SECOND = 1_000_000

_NEW_ROW = """
SELECT g.oid::int8, r.oid::int8, m.xmin::text
FROM pg_auth_members AS m JOIN pg_roles AS g ON g.oid = m.roleid JOIN pg_roles AS r ON r.oid = m.member
WHERE g.rolname = %s AND r.rolname = %s
ORDER BY age(m.xmin)
LIMIT 1
"""


class LoanBook:
    """The notes about lent access, in one database of the cluster. It has a connection of its own."""

    def __init__(self, database: str, connect_to: Callable[[str], Connection], options: RunOptions) -> None:
        self._database = database
        self._connect_to = connect_to
        self._options = replace(options, rehearse=False)
        self._connection: Optional[Connection] = None
        self._store = Store()
        #: Owners of the table who are neither superusers nor the run's own login, and whether that is a superuser.
        self._strangers: Sequence[str] = ()
        self._is_superuser = False
        self._notes: Sequence[Note] = ()
        #: Why loans that are over do not end.
        self.unended: Sequence[Problem] = ()
        self._identifier = ""
        #: Group and member of a loan that ends now.
        self._returned: Optional[Tuple[str, str]] = None
        #: The loan that another one extends.
        self._current: Optional[Note] = None
        self._state: Optional[State] = None
        #: The notes whose membership the run has seen, those that are over, and those about access that the manifest
        #: now gives itself.
        self._seen: Set[str] = set()
        self._over: Set[str] = set()
        self._declared: Set[str] = set()
        #: The ends of loans for which the manifest now allows less time.
        self._shorter: Dict[str, int] = {}

    def close(self) -> None:
        """Close the connection."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    @contextmanager
    def _connected(self, *, writing: bool = False) -> Iterator[Connection]:
        """Return the connection, in a transaction."""
        options = replace(self._options, check_mode=not writing)
        try:
            if self._connection is None:
                self._connection = self._connect_to(self._database)
            with ending(self._connection):
                begin(self._connection, options)
                yield self._connection
                if writing:
                    commit(self._connection, options, changed=True)
        except Failure as failure:
            done = "written" if writing else "read"
            message = (
                f"The notes about lent access in the database {self._database} cannot be {done}: {failure.message}"
            )
            raise failure.with_message(message) from None

    def _read(self, connection: Connection, state: State) -> None:
        """Read the notes that count: those in a table whose owner could have given the membership, too."""
        self._notes, self._identifier, self._state = (), state.server.system_identifier, state
        self._store = store = read_store(connection)
        superusers = {role.oid for role in state.roles.values() if role.superuser}
        self._is_superuser = state.server.current_user in superusers
        self._strangers = [state.ref(oid).name for oid in store.owners - state.running_as - superusers]
        if not store.table:
            return
        name, login = f"{STORE_SCHEMA}.{TABLE}", state.ref(state.server.current_user).name
        problem = None
        if not store.genuine:
            problem = Problem(message=f"{name} is not as this collection makes it", hint="Drop the table.")
        elif not store.readable:
            rights = f"GRANT SELECT, INSERT, UPDATE ON {name} TO {login}"
            hint = f"Run there: GRANT USAGE ON SCHEMA {STORE_SCHEMA} TO {login}; {rights}"
            problem = Problem(message=f"{login} cannot read {name}", hint=hint, code="insufficient_privilege")
        if problem is not None:
            raise as_failure([problem])
        notes = read_notes(connection, self._identifier)
        doubts = {group: self._judge_owners(state, group) for group in {note.group for note in notes}}
        self._notes = [note for note in notes if not doubts[note.group]]
        self._seen |= {note.id for note in self._notes if note.grantor}
        over = {note.group for note in notes if note.grantor and note.until <= (state.server.clock or 0)}
        self.unended = [problem for group in sorted(over) for problem in doubts[group]]

    def _judge_owners(self, state: State, group: int) -> List[Problem]:
        """Return why notes about a group do not count: their owners could not give it."""
        if group not in state.roles:
            return []
        powers, name, problems = Powers(state), state.ref(group).name, []
        for owner in sorted(self._store.owners):
            if not powers.can_add_members(owner, group):
                only = "ADMIN OPTION" if state.server.version < 16 else "ADMIN TRUE, INHERIT FALSE, SET FALSE"
                who = state.ref(owner).name
                message = f"{who} owns the notes about lent access, but cannot add members to {name}"
                hint = to_text(compose(f"GRANT {{}} TO {{}} WITH {only}", name, who))
                if not state.roles[owner].createrole:
                    hint = f"If {who} is not an admin login, drop the schema {STORE_SCHEMA} in {self._database}."
                problems.append(Problem(role=name, message=message, hint=hint, code="insufficient_privilege"))
        return problems

    def add_loans(self, policy: Policy, state: State) -> Policy:
        """Return the policy with the loans that last, and those that are over. Raises Failure."""
        with self._connected() as connection:
            self._read(connection, state)
        policy = apply_loans(policy, state, self._notes, self._returned)
        for note in self._notes:
            loan = policy.loans.get((note.group, note.member, note.grantor if state.server.version >= 16 else None))
            if loan is not None and loan.over:
                self._over.add(note.id)
            elif (state.ref(note.group).name, state.ref(note.member).name) in policy.edges:
                self._declared.add(note.id)
            elif loan is not None and loan.until < note.until:
                self._shorter[note.id] = loan.until
        return policy

    def add_loans_of_others(self, policy: Policy, state: State, rows: Collection[RowKey]) -> Policy:
        """Return a policy that lends nothing itself, with the loans among these memberships.

        Notes that cannot be read only cause a warning, because the cluster may have none.
        """
        try:
            policy = self.add_loans(policy, state)
        except Failure as failure:
            self._options.warn(failure.message)
        self.unended = ()
        loans = {row: loan for row, loan in policy.loans.items() if row in rows}
        return replace(policy, loans=loans, noted_ends=policy.noted_ends or any(loan.over for loan in loans.values()))

    def find_first_end(self, state: State, policy: Policy) -> Optional[int]:
        """Return when the first loan ends, in microseconds since 1970 UTC."""
        loans = self.add_loans(apply_ends(policy, state), state).loans.values()
        return min((loan.until for loan in loans), default=None)

    def lend(self, connection: Connection, policy: Policy, request: LoanRequest) -> Tuple[Policy, Loan]:
        """Return a policy that only lends what is asked for, and the loan. Raises Failure if it is not allowed.

        ``connection`` leads to the database that the manifest is about.
        """
        with read_only(connection, self._options):
            state = read_cluster(connection, [])
            group, member = state.role_oid(request.group), state.role_oid(request.to)
            reached = Memberships(state).find_groups(group) if group else ()
            owned = count_owned(connection, sorted(reached))
            lasting = read_lasting(connection, sorted(reached))
            databases = read_databases(connection, sorted(reached))
        for database in databases:
            with self._connect_to(database) as other, read_only(other, self._options):
                for role, privilege in read_lasting(other, sorted(reached)).items():
                    lasting.setdefault(role, f"{privilege} in {database}")
        with self._connected() as notes:
            self._read(notes, state)
            known = self._store.table and group and member
            first = read_first(notes, self._identifier, group or 0, member or 0) if known else None
            obstacles = list(self._find_obstacles(notes, state, reached))
        self._current = find_loan(self._notes, group or 0, member or 0)
        self._declared = {self._current.id} if self._current else set()
        problems = list(judge_request(request, policy, state, self._current, first, owned, lasting))
        problems += self._judge_owners(state, group or 0) or obstacles
        if problems:
            raise as_failure(problems)
        if databases:
            self._options.warn(f"{request.group} also has privileges in other databases: {join_names(databases)}")
        # Whole seconds, which are easier to read.
        now = int(state.server.clock or 0) // SECOND * SECOND
        loan = Loan(request.group, request.to, now if first is None else first, now + request.hours * HOUR)
        loan = replace(loan, reason=str(request.reason), asked_by=request.asked_by, approved_by=request.approved_by)
        edge = DesiredEdge(request.group, request.to, "lend", set=False if state.server.version >= 16 else None)
        named = {request.group: "lend.group", request.to: "lend.to"}
        edges = {(request.group, request.to): edge}
        return Policy(edges=edges, guarantees=policy.guarantees, named_roles=named, lines=policy.lines), loan

    def _find_obstacles(self, notes: Connection, state: State, reached: Collection[int]) -> Iterator[Problem]:
        """Return why the run could not note a loan, or not end it. ``reached``: the group and its groups."""
        can_end, can_create, has_prepared = read_abilities(notes)
        login = state.ref(state.server.current_user).name
        if not can_end:
            hint = to_text(compose("GRANT pg_signal_backend TO {}", login))
            yield Problem(message=f"{login} cannot end a session that keeps lent access", hint=hint, code=MISSING_RIGHT)
        if not (self._store.schema or can_create):
            hint = to_text(compose("GRANT CREATE ON DATABASE {} TO {}", self._database, login))
            yield Problem(message=f"{login} cannot create the notes about lent access", hint=hint, code=MISSING_RIGHT)
        yield from self._judge_writing()
        for name in ("pg_write_all_data", "pg_maintain"):
            if has_prepared and state.role_oid(name) in reached:
                message = f"{name} can lock the notes in a prepared transaction, so that the loan never ends"
                yield Problem(path="lend.group", message=message, hint="Lend a group with privileges on tables.")

    def take_back(self, connection: Connection, request: LoanRequest) -> None:
        """Let a loan end now. Raises Failure if there is none."""
        with read_only(connection, self._options):
            state = read_cluster(connection, [])
        with self._connected() as notes:
            self._read(notes, state)
        group = state.role_oid(request.group) or 0
        if find_loan(self._notes, group, state.role_oid(request.to) or 0) is None:
            there = [note for note in self._notes if note.grantor]
            lent = [f"{state.ref(note.group).name} to {state.ref(note.member).name}" for note in there]
            hint = f"Lent now: {join_names(lent)}." if lent else "Nothing is lent now."
            message = f"{request.to} has not borrowed {request.group}"
            problem = Problem(path="lend", role=request.to, message=message, hint=hint)
            raise as_failure(self._judge_owners(state, group) or [problem])
        self._returned = request.group, request.to

    @property
    def extends(self) -> bool:
        """Whether the last call of ``lend`` was about access that is there already."""
        return self._current is not None

    def note(self, connection: Connection, loan: Loan) -> None:
        """Note a loan before its membership is committed, because a note without one does nothing. Raises Failure.

        ``connection`` has just made the member, or is idle if the loan extends another one.
        """
        if self._current is not None:
            group, member, row_version = self._current.group, self._current.member, self._current.row_version
        else:
            ((row,),) = fetch(connection, [(_NEW_ROW, (loan.group, loan.member))])
            group, member, row_version = row
        with self._connected(writing=True) as notes:
            self._send(
                notes, *create_table(self._store), write_note(loan, group, member, row_version, self._identifier)
            )
            if self._current is not None and not has_row(notes, group, member, row_version):
                raise Failure("collision", f"{loan.member} has just lost {loan.group}, run again")

    def read_history(self) -> List[Tuple[Optional[str], ...]]:
        """Return all loans that were noted, see ``catalog/loans.py``."""
        with self._connected() as connection:
            return read_history(connection) if self._store.table else []

    def _judge_writing(self) -> List[Problem]:
        """Return a problem if the run cannot act as the owner of the notes."""
        if len(self._strangers) <= (1 if self._is_superuser else 0):
            return []
        message = f"{STORE_SCHEMA}.{TABLE} belongs to {self._strangers[0]}"
        hint = f"Connect as that role, or give this login the schema, the table and its function {TABLE}_guard."
        return [Problem(message=message, hint=hint, code=MISSING_RIGHT)]

    def _send(self, connection: Connection, *statements: Any) -> None:
        """Write notes, as the owner of the table: its triggers run with the rights of the role that writes."""
        problems = self._judge_writing()
        if problems:
            raise as_failure(problems)
        acting = [compose("SET LOCAL ROLE {}", self._strangers[0])] if self._strangers else []
        send(connection, [to_text(statement) for statement in (*acting, *statements)])

    def settle(self) -> List[Problem]:
        """Note which loans have ended, in whatever way, and warn about what their borrowers keep.

        Return a problem for each one who can still use the group's privileges. A check run notes nothing.
        """
        state = self._state
        if state is None or not (self._notes and self._store.writable):
            return []
        if not self._options.check_mode:
            with self._connected() as connection:
                self._read(connection, state)
        old = (state.server.clock or 0) - NEW_FOR * SECOND
        ended = [note for note in self._notes if not note.grantor and (note.id in self._seen or note.lent < old)]
        if self._options.check_mode:
            ended += [note for note in self._notes if note.grantor and note.id in self._over]
        problems = [each for note in ended if note.id not in self._declared for each in self._judge_left(note, state)]
        if (ended or self._declared or self._shorter) and not self._options.check_mode:
            ends = [shorten_loan(note, until) for note, until in self._shorter.items()]
            try:
                with self._connected(writing=True) as notes:
                    self._send(notes, *ends, close_notes(self._identifier, sorted(self._declared), sorted(self._seen)))
            except Failure as failure:
                # The next run notes it.
                self._options.warn(failure.message)
        return problems

    def _judge_left(self, note: Note, state: State) -> List[Problem]:
        """Warn about what a borrower keeps. Return a problem if the group now owns something."""
        if note.group not in state.roles or note.member not in state.roles:
            return []
        group, member, warn = state.ref(note.group).name, state.ref(note.member).name, self._options.warn
        owned = self._name_created(note, [note.member])
        if owned:
            warn(f"{member} keeps what came while they had {group}: {owned}")
        if not self._options.check_mode:
            with self._connected() as connection:
                grantors = read_grantors(connection, note.group, note.member)
            if grantors:
                warn(f"{member} is still a member of {group}, because {join_names(grantors)} granted it, too")
        # Before PostgreSQL 16, a member can give a view or a function to the group, and it then has the group's rights.
        given = state.server.version < 16 and self._name_created(note, Memberships(state).find_groups(note.group))
        if not given:
            return []
        message = f"{member} may still have access through objects that {group} now owns: {given}"
        return [Problem(role=member, message=message, hint="Drop them, or change their owner.", code="guard")]

    def _name_created(self, note: Note, owners: Collection[int]) -> str:
        """Return what roles have come to own since a loan began, in words."""
        with self._connected() as connection:
            created = read_created(connection, sorted(owners), note.member, note.row_version)
        names: List[str] = []
        for database, objects in created.items():
            try:
                with self._connect_to(database) as other, read_only(other, self._options):
                    names += [f"{name} in {database}" for name in read_names(other, objects)]
            except Failure:
                names.append(f"{len(objects)} objects in {database}")
        return join_names(names, most=10)
