# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Revoke what another role than the owner granted, and keep what depends on it.

An example: o owns table t and granted SELECT to a with grant option, and a granted it to b. Only b is to keep it.
PostgreSQL refuses to revoke it from a ("dependent privileges exist"), and what a granted can only be revoked as a. So
the plan is::

    GRANT SELECT ON t TO b           as o, so that b never goes without
    REVOKE SELECT ON t FROM b        as a, which still has the grant option
    REVOKE SELECT ON t FROM a        as o

If the login cannot become a, the owner uses CASCADE, and grants again what has to stay::

    REVOKE GRANT OPTION FOR SELECT ON t FROM a CASCADE
    GRANT SELECT ON t TO b
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence, Set
from dataclasses import replace

from ....common.problems import Problem
from ....model import acl
from ....model.acl import Entries, Entry, GrantOption, MutableEntries
from ....model.acl_lookup import AclLookup
from ....model.changes import Change, Grant, Revoke, Target
from ....model.snapshot import RoleRef, Snapshot
from ...diff.privileges.acl_changes import apply_change, list_entries, make_grants, make_revokes
from ...diff.privileges.columns import TableRevokes
from ...diff.privileges.objects import Bucket
from .authority import Authority
from .hints import membership
from .privileges import describe_target


def settle(
    changes: Sequence[Change], buckets: Sequence[Bucket], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[Problem]]:
    """Return the changes so that they also work on what other roles than the owner granted.

    Also return a problem for each entry that cannot be revoked, or that its grantee must not lose. ``buckets``: the
    objects with such entries. Changes of other objects stay as they are.
    """
    if not buckets:
        return list(changes), []
    result: list[Change] = []
    by_bucket: dict[object, list[Grant | Revoke]] = defaultdict(list)
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            by_bucket[_key(change.target)].append(change)
        else:
            result.append(change)
    problems: list[Problem] = []
    acls = AclLookup(state)
    # Tables first: what is revoked there goes from their columns too.
    for on_columns in (False, True):
        table_revokes = TableRevokes([*changes, *result])
        for bucket in buckets:
            if bool(bucket.target.columns) is on_columns:
                found = by_bucket.pop(_key(bucket.target), [])
                settlement = _Settlement(bucket, found, table_revokes, acls, state, authority)
                result.extend(settlement.changes())
                problems.extend(settlement.problems)
    return [*result, *(change for found in by_bucket.values() for change in found)], problems


def _key(target: Target) -> object:
    """Return what identifies a bucket: no object is in two of them."""
    return target.kind, target.columns, target.objects[0].oid


class _Settlement:
    """Finds what it takes to change the entries of one bucket, as the example above shows it."""

    def __init__(
        self,
        bucket: Bucket,
        changes: Sequence[Grant | Revoke],
        table_revokes: TableRevokes,
        acls: AclLookup,
        state: Snapshot,
        authority: Authority,
    ) -> None:
        self.problems: list[Problem] = []
        self._bucket = bucket
        self._changes = changes
        self._acls = acls
        self._state = state
        self._authority = authority
        self._target = bucket.target
        self._owner = bucket.group.owner
        self._entries = bucket.group.acl.entries
        #: On columns: what roles can grant with a grant option on the table, before the plan and after it.
        self._by_table = self._find_table_options(TableRevokes(()))
        self._by_table_after = self._find_table_options(table_revokes)
        #: On columns: the entries that a REVOKE on the table removes. Those that stay are granted again afterwards.
        tables = [item.oid for item in self._target.objects] if self._target.columns else []
        self._with_table = {e for e, option in self._entries.items() if table_revokes.reach(e, option, tables)}
        self._options = acl.find_grant_options(self._entries) | self._by_table
        #: The entries as the plan leaves them, first by its changes alone.
        self._planned = acl.remove_entries(self._entries, self._with_table)
        for change in sorted(changes, key=lambda change: isinstance(change, Grant)):
            apply_change(self._planned, change)

    def _find_table_options(self, revokes: TableRevokes) -> set[GrantOption]:
        """Return the grant options that roles have on all tables of a column after these revokes."""
        options: list[set[GrantOption]] = []
        for item in self._target.objects if self._target.columns else ():
            entries = self._acls.of(self._target.kind, item.oid).entries
            revoked = {entry for entry in entries if revokes.reach(entry, True, [item.oid])}
            options.append(acl.find_grant_options(acl.remove_entries(entries, revoked)))
        return set.intersection(*options) if options else set()

    def changes(self) -> list[Change]:
        """Return the changes of the bucket with all that they need. Their statements are ordered later."""
        revoked, regranted = self._replace_dependents()
        for entry in self._find_hasty(revoked):
            revoked.add(entry)
            acl.grant(regranted, entry._replace(grantor=self._owner), self._entries[entry])
        depths = acl.measure_depths(self._entries, self._owner, self._by_table)
        result: list[Change] = []
        of_others: list[Revoke] = []
        for change in (
            *self._changes,
            *make_grants(self._target, regranted, self._state, compensating=True),
            *make_revokes(self._target, revoked, self._state, compensating=True),
        ):
            if isinstance(change, Revoke) and change.grantor.oid != self._owner:
                depth = max(depths.get(entry.needs, 0) for entry in list_entries(change))
                of_others.append(replace(change, depth=depth))
            else:
                result.append(change)
        return [*result, *self._revoke_of_others(of_others)]

    # ---- what depends on a grant option that goes

    def _replace_dependents(self) -> tuple[set[Entry], MutableEntries]:
        """Return the entries that go because their grantor loses the grant option, and what the owner grants instead.

        An entry that goes may itself be what others depend on, so this repeats until none is left.
        """
        revoked: set[Entry] = set()
        regranted: MutableEntries = {}
        on_column = acl.find_grant_options(self._entries)
        while True:
            left = acl.find_grant_options(self._planned)
            # A role that loses its option on the column itself cannot use the one on the table in its place.
            left |= self._by_table_after - (on_column - left)
            lost = self._options - left
            dependents = [e for e in sorted(self._planned) if e.grantor != self._owner and e.needs in lost]
            if not dependents:
                return revoked, regranted
            revoked.update(dependents)
            options = {entry: self._planned.pop(entry) for entry in dependents}
            held = acl.merge_grantors(self._owner, self._planned)
            for entry, option in options.items():
                by_owner = entry._replace(grantor=self._owner)
                if not acl.find_missing({by_owner: option}, held):
                    continue  # the grantee has it from another role as well
                if self._is_decided(entry):
                    for entries in (held, self._planned, regranted):
                        acl.grant(entries, by_owner, option)
                else:
                    self.problems.append(self._report_undecided(entry))

    def _is_decided(self, entry: Entry) -> bool:
        """Return whether the manifest decides about an entry. What it does not revoke is kept then."""
        wanted = self._bucket.wanted.get(entry.grantee)
        return self._bucket.managed or (wanted is not None and entry.privilege in wanted.given | wanted.needed)

    def _find_hasty(self, revoked: Set[Entry]) -> list[Entry]:
        """Return entries that cannot wait for the REVOKE on the table: their grantor loses the column before it."""
        by_plan = {e for change in self._changes if isinstance(change, Revoke) for e in list_entries(change)}
        losers = {entry.gives for entry in by_plan}
        return [entry for entry in self._with_table - by_plan - revoked if entry.needs in losers]

    # ---- in whose name entries are revoked

    def _revoke_of_others(self, revokes: Sequence[Revoke]) -> list[Change]:
        """Revoke in the grantor's name, or by CASCADE if the login cannot become the grantor."""
        reachable: list[Revoke] = []
        cascading: set[GrantOption] = set()
        for change in revokes:
            options: set[GrantOption] = set()
            if not self._can_become_grantor(change):
                for entry in list_entries(change):
                    options |= acl.find_options_above(self._entries, entry.needs, self._owner)
            obstacle = self._find_obstacle(options)
            if obstacle is None:
                cascading |= options
                reachable.append(change)
            else:
                why = f"{obstacle} can still grant it, as a superuser or through another role"
                hint = f"Remove the superuser attribute or the membership of {obstacle} for this run."
                self.problems.append(_report_out_of_reach(change, why, hint))
        by_owner, left = self._cascade(cascading)
        result: list[Change] = []
        for change in reachable:
            entries = [entry for entry in list_entries(change) if entry.needs in cascading]
            covered = frozenset(entry.privilege for entry in entries)
            rest = change.privileges - covered
            if any(entry in left for entry in entries):
                # In each grantor's name it works: what the owner granted still holds the others up.
                login = self._state.ref(self._state.server.session_user)
                hint = membership(login, change.grantor, "set", self._state, self._authority)
                why = "the roles that granted it have their grant option from each other"
                self.problems.append(_report_out_of_reach(change, why, hint))
                continue
            if covered:
                result.append(replace(change, privileges=covered, covered=True))
            if rest:
                result.append(replace(change, privileges=rest, run_as=change.grantor))
        return [*result, *by_owner]

    def _can_become_grantor(self, change: Revoke) -> bool:
        """Return whether the login can act as the grantor, which still has the grant option."""
        grantor = change.grantor.oid
        if grantor not in self._state.roles or self._authority.is_superuser(grantor):
            return False  # a superuser's REVOKE acts as the owner
        return self._authority.can_become(grantor) and all(e.needs in self._options for e in list_entries(change))

    def _find_obstacle(self, options: Iterable[GrantOption]) -> str | None:
        """Return a role that can grant the privilege even without its grant option, where CASCADE stops."""
        for option in sorted(options):
            others = acl.remove_grantee(self._entries, option[0])
            if option[0] not in self._state.roles or acl.can_grant(
                others, option, self._owner, self._authority.has_privileges_of
            ):
                return self._state.ref(option[0]).name
        return None

    def _cascade(self, options: Set[GrantOption]) -> tuple[list[Change], Entries]:
        """Let the owner revoke these grant options with all that depends on them, and grant again what has to stay.

        Return the changes for that, and the entries that CASCADE leaves.
        """
        entries = dict(self._entries)
        for entry, option in self._planned.items():
            if entry.grantor == self._owner:
                acl.grant(entries, entry, option)
        by_owner = [Entry(role, privilege, self._owner) for role, privilege in options]
        # CASCADE has to start from a grant option, so a role that has none at all is lent one.
        held = acl.find_grant_options(entries)
        lent = {entry: True for entry in by_owner if entry.gives not in held}
        returned = [entry for entry in lent if entry not in entries]
        entries.update(lent)
        revoked = [entry for entry in by_owner if entries.get(entry)]
        for entry in revoked:
            acl.revoke(entries, entry, option_only=True)
        for entry in revoked:
            acl.cascade(entries, entry.gives, self._owner, self._authority.has_privileges_of)
        left = {entry: option for entry, option in entries.items() if entry in self._planned}
        again = acl.find_missing(acl.merge_grantors(self._owner, self._planned), acl.merge_grantors(self._owner, left))
        target, state = self._target, self._state
        # After what runs in the name of grantors further down, before the owner's own.
        flags = {"option_only": True, "depth": 1, "cascade": True, "compensating": True}
        changes: list[Change] = [
            *make_grants(target, lent, state, compensating=True, transient=True),
            *make_revokes(target, revoked, state, **flags),
            *make_revokes(target, returned, state, compensating=True),
            *make_grants(target, again, state, compensating=True, late=True),
        ]
        return changes, entries

    # ---- problems

    def _report_undecided(self, entry: Entry) -> Problem:
        grantee, grantor = self._state.ref(entry.grantee), self._state.ref(entry.grantor).name
        message = (
            f"{entry.privilege} on {describe_target(self._target)} cannot be revoked from {grantor}, who granted it to "
            f"{grantee.name}: the manifest does not say whether {grantee.name} keeps it"
        )
        hint = f"Add a grant for {grantee.name}, or one with state: absent."
        return _report_dependent(grantee, self._target, message, hint)


def _report_out_of_reach(change: Revoke, why: str, hint: str) -> Problem:
    privileges, grantee = ", ".join(sorted(change.privileges)), change.grantee
    message = (
        f"{privileges} on {describe_target(change.target)}, granted to {grantee.name} by {change.grantor.name}, cannot be "
        f"revoked: {why}"
    )
    return _report_dependent(grantee, change.target, message, hint)


def _report_dependent(grantee: RoleRef, target: Target, message: str, hint: str) -> Problem:
    return Problem(
        role=grantee.name, object=describe_target(target), message=message, hint=hint, code="dependent_privileges"
    )
