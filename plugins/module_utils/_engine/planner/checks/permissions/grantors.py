# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Revoke privileges that were granted by a role other than the owner, and preserve those that depend on them.

For example, o owns table t and has granted SELECT to a with grant option, and a has granted it to b. Only b is to keep
it. PostgreSQL refuses to revoke it from a ("dependent privileges exist"), and only a can revoke its own grant. The plan
is therefore::

    GRANT SELECT ON t TO b           as o, so that b never loses access
    REVOKE SELECT ON t FROM b        as a, which still has the grant option
    REVOKE SELECT ON t FROM a        as o

If the admin login cannot SET ROLE to a, the owner uses CASCADE and then restores the privileges that must remain::

    REVOKE GRANT OPTION FOR SELECT ON t FROM a CASCADE
    GRANT SELECT ON t TO b
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence, Set
from dataclasses import replace

from ....common.findings import Finding
from ....common.remedies import Remedy
from ....model import acl
from ....model.acl import Entries, Entry, GrantOption, MutableEntries
from ....model.acl_lookup import AclLookup
from ....model.changes import Change, Grant, Revoke, Target
from ....model.prediction.acls import apply_change, list_entries
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from ...diff.privileges.acl_changes import make_grants, make_revokes
from ...diff.privileges.columns import TableRevokes
from ...diff.privileges.objects import ObjectSet
from .authority import Authority
from .hints import DeniedChange, suggest_membership
from .privileges import describe_target


def resolve_grant_chains(
    changes: Sequence[Change], object_sets: Sequence[ObjectSet], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[DeniedChange]]:
    """Extend privilege changes so that they work on objects with grantors other than the owner.

    Args:
        changes: The planned changes. Those on other objects pass through unmodified.
        object_sets: The objects that have such grantors.
        state: The snapshot with the plan's roles and schemas.
        authority: The authority in effect when the changes run.

    Returns:
        The changes, and the revocations that are impossible or whose grantee must not lose the privilege.
    """
    if not object_sets:
        return list(changes), []
    resolved: list[Change] = []
    by_object_set: dict[object, list[Grant | Revoke]] = defaultdict(list)
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            by_object_set[_get_object_set_key(change.target)].append(change)
        else:
            resolved.append(change)

    denied: list[DeniedChange] = []
    acls = AclLookup(state)
    # Tables come first, because a REVOKE on a table also affects its columns.
    for on_columns in (False, True):
        table_revokes = TableRevokes([*changes, *resolved])
        for object_set in object_sets:
            if bool(object_set.target.columns) != on_columns:
                continue
            object_set_changes = by_object_set.pop(_get_object_set_key(object_set.target), [])
            resolver = _ChainResolver(object_set, object_set_changes, table_revokes, acls, state, authority)
            resolved += resolver.resolve()
            denied += resolver.denied

    for unaffected in by_object_set.values():
        resolved += unaffected
    return resolved, denied


def _get_object_set_key(target: Target) -> object:
    """Identify an object set by its first object, since no object is in two object sets."""
    return target.kind, target.columns, target.objects[0].oid


class _ChainResolver:
    """Resolves the grant chains of one object set, as described in the module's docstring.

    Attributes:
        denied: The revocations that ``resolve`` has found to be impossible.
    """

    def __init__(
        self,
        object_set: ObjectSet,
        changes: Sequence[Grant | Revoke],
        table_revokes: TableRevokes,
        acls: AclLookup,
        state: Snapshot,
        authority: Authority,
    ) -> None:
        self.denied: list[DeniedChange] = []
        self._object_set = object_set
        self._changes = changes
        self._acls = acls
        self._state = state
        self._authority = authority
        self._target = object_set.target
        self._owner = object_set.group.owner
        self._entries = object_set.group.acl.entries

        # These concern only object sets of columns, and are otherwise empty.
        self._tables: list[int] = []
        if self._target.columns:
            self._tables = [item.oid for item in self._target.objects]
        self._table_options_before = self._find_table_options(TableRevokes(()))
        self._table_options_after = self._find_table_options(table_revokes)
        self._revoked_with_table = set()
        for entry, grantable in self._entries.items():
            if table_revokes.affects(entry, grantable, self._tables):
                self._revoked_with_table.add(entry)

        self._options_before = acl.find_grant_options(self._entries) | self._table_options_before
        # The ACL after the plan. At first, it reflects only the original changes.
        self._planned = acl.remove_entries(self._entries, self._revoked_with_table)
        revokes_first = sorted(changes, key=lambda change: isinstance(change, Grant))
        for change in revokes_first:
            apply_change(self._planned, change)

    def _find_table_options(self, revokes: TableRevokes) -> set[GrantOption]:
        """Return the grant options that remain on every table of the object set's columns after these revokes."""
        options_by_table = []
        for table in self._tables:
            entries = self._acls.of(self._target.kind, table).entries
            revoked = {entry for entry in entries if revokes.affects(entry, True, [table])}
            options_by_table.append(acl.find_grant_options(acl.remove_entries(entries, revoked)))
        if not options_by_table:
            return set()
        return set.intersection(*options_by_table)

    def resolve(self) -> list[Change]:
        """Return the object set's changes, with the additional ones that they require, in no particular order."""
        revoked, regranted = self._replace_dependents()
        for entry in self._find_early_dependents(revoked):
            revoked.add(entry)
            acl.grant(regranted, entry._replace(grantor=self._owner), self._entries[entry])

        changes = list(self._changes)
        changes += make_grants(self._target, regranted, self._state, compensating=True)
        changes += make_revokes(self._target, revoked, self._state, compensating=True)

        depths = acl.measure_depths(self._entries, self._owner, self._table_options_before)
        by_owner: list[Change] = []
        by_grantors: list[Revoke] = []
        for change in changes:
            if isinstance(change, Revoke) and change.grantor.oid != self._owner:
                depth = max(depths.get(entry.needs, 0) for entry in list_entries(change))
                by_grantors.append(replace(change, depth=depth))
            else:
                by_owner.append(change)
        return by_owner + self._revoke_as_grantors(by_grantors)

    def _replace_dependents(self) -> tuple[set[Entry], MutableEntries]:
        """Find the entries whose grantor loses the grant option.

        Other entries can depend on these in turn, so the search repeats until it finds no more.

        Returns:
            The entries to revoke, and those that the owner grants in their place.
        """
        revoked: set[Entry] = set()
        regranted: MutableEntries = {}
        while dependents := self._find_dependents():
            revoked.update(dependents)
            self._planned = acl.remove_entries(self._planned, dependents)
            remaining = acl.merge_grantors(self._owner, self._planned)
            for entry, grantable in dependents.items():
                replacement = entry._replace(grantor=self._owner)
                if not acl.find_missing({replacement: grantable}, remaining):
                    continue  # The grantee also has the privilege from another grantor.
                if self._is_managed(entry):
                    for entries in (remaining, self._planned, regranted):
                        acl.grant(entries, replacement, grantable)
                else:
                    (revoke,) = make_revokes(self._target, [entry], self._state, compensating=True)
                    self.denied.append(DeniedChange(revoke, self._report_unmanaged(entry)))
        return revoked, regranted

    def _find_dependents(self) -> Entries:
        """Return the planned entries whose grantor no longer has the grant option, in sorted order."""
        kept_options = acl.find_grant_options(self._planned)
        # A role that loses its grant option on a column cannot fall back on the one it has on the table.
        revoked_options = acl.find_grant_options(self._entries) - kept_options
        kept_options |= self._table_options_after - revoked_options
        lost_options = self._options_before - kept_options

        dependents = {}
        for entry, grantable in sorted(self._planned.items()):
            if entry.grantor != self._owner and entry.needs in lost_options:
                dependents[entry] = grantable
        return dependents

    def _is_managed(self, entry: Entry) -> bool:
        """Return whether the manifest covers an entry, in which case it must remain unless the plan revokes it."""
        if self._object_set.managed:
            return True
        wanted = self._object_set.wanted.get(entry.grantee)
        return wanted is not None and entry.privilege in wanted.granted | wanted.implied | wanted.tolerated

    def _find_early_dependents(self, revoked: Set[Entry]) -> list[Entry]:
        """Return the column entries that cannot wait for the REVOKE on the table.

        Their grantor loses its privilege on the column before that statement runs.
        """
        revoked_by_plan: set[Entry] = set()
        for change in self._changes:
            if isinstance(change, Revoke):
                revoked_by_plan.update(list_entries(change))
        lost_options = {entry.gives for entry in revoked_by_plan}
        waiting = self._revoked_with_table - revoked_by_plan - revoked
        return [entry for entry in waiting if entry.needs in lost_options]

    def _revoke_as_grantors(self, revokes: Sequence[Revoke]) -> list[Change]:
        """Run each revoke as its grantor or, if the admin login cannot do that, through the owner's CASCADE."""
        feasible: list[Revoke] = []
        cascading: set[GrantOption] = set()
        for change in revokes:
            options = self._find_options_to_cascade(change)
            blocker = self._find_cascade_blocker(options)
            if blocker is None:
                cascading |= options
                feasible.append(change)
            else:
                reason = f'role "{blocker}" can still grant it, as a superuser or through another role'
                hint = f'Remove SUPERUSER or that membership from "{blocker}" for this run.'
                self.denied.append(DeniedChange(change, _report_irrevocable(change, reason, hint)))

        owner_changes, after_cascade = self._cascade(cascading)
        changes: list[Change] = []
        for change in feasible:
            cascaded = [entry for entry in list_entries(change) if entry.needs in cascading]
            if any(entry in after_cascade for entry in cascaded):
                self.denied.append(DeniedChange(change, self._report_circular(change)))
                continue
            covered = frozenset(entry.privilege for entry in cascaded)
            uncovered = change.privileges - covered
            if covered:
                changes.append(replace(change, privileges=covered, covered=True))
            if uncovered:
                changes.append(replace(change, privileges=uncovered, run_as=change.grantor))
        return changes + owner_changes

    def _find_options_to_cascade(self, change: Revoke) -> set[GrantOption]:
        """Return the grant options that the owner must revoke in place of this change, if any."""
        options: set[GrantOption] = set()
        if not self._can_run_as_grantor(change):
            for entry in list_entries(change):
                options |= acl.find_options_above(self._entries, entry.needs, self._owner)
        return options

    def _can_run_as_grantor(self, change: Revoke) -> bool:
        grantor = change.grantor.oid
        if grantor not in self._state.roles:
            return False
        if self._authority.is_superuser(grantor):
            return False  # A superuser's REVOKE acts as the owner.
        if not self._authority.can_become(grantor):
            return False
        return all(entry.needs in self._options_before for entry in list_entries(change))

    def _find_cascade_blocker(self, options: Iterable[GrantOption]) -> str | None:
        """Return a role at which CASCADE stops, because it no longer exists or can grant by other means."""
        for role, privilege in sorted(options):
            other_entries = acl.remove_grantee(self._entries, role)
            is_dropped = role not in self._state.roles
            if is_dropped or acl.can_grant(
                other_entries, (role, privilege), self._owner, self._authority.has_privileges_of
            ):
                return self._state.ref(role).name
        return None

    def _cascade(self, options: Set[GrantOption]) -> tuple[list[Change], Entries]:
        """Revoke grant options as the owner with CASCADE, and then restore the privileges that must remain.

        Returns:
            The changes, and the ACL as CASCADE leaves it.
        """
        entries = dict(self._entries)
        for entry, grantable in self._planned.items():
            if entry.grantor == self._owner:
                acl.grant(entries, entry, grantable)

        # CASCADE has to start from a grant option, so a role that has none is granted one first.
        starting_points = [Entry(role, privilege, self._owner) for role, privilege in options]
        held_options = acl.find_grant_options(entries)
        transient = {entry: True for entry in starting_points if entry.gives not in held_options}
        added = [entry for entry in transient if entry not in entries]
        entries.update(transient)

        revoked = [entry for entry in starting_points if entries.get(entry)]
        for entry in revoked:
            acl.revoke(entries, entry, option_only=True)
        for entry in revoked:
            acl.cascade(entries, entry.gives, self._owner, self._authority.has_privileges_of)

        target = self._target
        state = self._state
        changes: list[Change] = []
        changes += make_grants(target, transient, state, compensating=True, transient=True)
        # Depth 1 places these after the revokes of grantors further down the chain, and before the owner's own.
        changes += make_revokes(target, revoked, state, option_only=True, depth=1, cascade=True, compensating=True)
        changes += make_revokes(target, added, state, compensating=True)
        changes += make_grants(target, self._find_collateral_losses(entries), state, compensating=True, late=True)
        return changes, entries

    def _find_collateral_losses(self, after_cascade: Entries) -> Entries:
        """Return the planned privileges that CASCADE removes, as entries for the owner to grant."""
        surviving = {}
        for entry, grantable in after_cascade.items():
            if entry in self._planned:
                surviving[entry] = grantable
        wanted = acl.merge_grantors(self._owner, self._planned)
        return acl.find_missing(wanted, acl.merge_grantors(self._owner, surviving))

    def _report_circular(self, change: Revoke) -> Finding:
        # Revoking as each grantor would work, because the owner's grant still supports the others at that point.
        admin = self._state.ref(self._state.server.current_user)
        hint = suggest_membership(admin, change.grantor, "set", self._state, self._authority)
        return _report_irrevocable(change, "its grantors have their grant options from each other", hint)

    def _report_unmanaged(self, entry: Entry) -> Finding:
        grantee = self._state.ref(entry.grantee)
        grantor = self._state.ref(entry.grantor)
        message = (
            f'cannot revoke {entry.privilege} on {describe_target(self._target)} from "{grantor.name}", because it '
            f'has granted that privilege to "{grantee.name}", for which the manifest has no entry'
        )
        hint = f'Add a grant for "{grantee.name}" to keep the privilege, or one with state: absent to revoke it.'
        return _report_dependent(grantee, self._target, message, hint)


def _report_irrevocable(change: Revoke, reason: str, hint: str | Remedy) -> Finding:
    privileges = ", ".join(sorted(change.privileges))
    message = (
        f'cannot revoke {privileges} on {describe_target(change.target)}, granted to "{change.grantee.name}" by '
        f'"{change.grantor.name}": {reason}'
    )
    return _report_dependent(change.grantee, change.target, message, hint)


def _report_dependent(grantee: RoleRef, target: Target, message: str, hint: str | Remedy) -> Finding:
    label = describe_target(target)
    return Finding(role=grantee.name, object=label, message=message, hint=hint, code="dependent_privileges")
