# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the columns that roles lose when a privilege on a whole table is narrowed to some of its columns."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from ...access.changes import ONLY_COLUMNS, WITHOUT_SET_ROLE
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, NO_USERS, RoleSet, Users, partition_roles, to_key
from ...common.grouping import group_by
from .effective import list_role_names
from .grouping import Fact
from .holdings import Holdings
from .lines import Action

#: The grants on the remaining columns are named if there are at most this many, or no more than the lost ones.
_FEW_COLUMNS = 5


def name_lost_columns(facts: Iterable[Fact], before: Holdings, after: Holdings) -> list[Fact]:
    """Return the facts with each partial loss of a table replaced by the losses of its columns.

    Those have ``narrowed``. If far more columns remain, the grants on them have ``remainder``.
    """
    splitter = _LossSplitter(before, after)
    split = [part for fact in facts for part in splitter.split(fact)]
    distinct = [part for fact in split for part in splitter.omit_repeated(fact)]
    return [part for fact in distinct for part in splitter.mark_remainder(fact)]


class _LossSplitter:
    """Splits losses on tables by column, and remembers which of them leave most of the columns."""

    def __init__(self, before: Holdings, after: Holdings) -> None:
        self._before = before
        self._after = after
        #: By schema, table and privilege, the roles that keep most of the columns.
        self._keeping_most: dict[tuple[str, str, str], RoleSet] = defaultdict(int)
        #: By schema, table, column and privilege, the roles for which ``split`` has named the loss.
        self._named: dict[tuple[str, str, str, str], list[frozenset[str]]] = defaultdict(list)
        # The partitions of a table repeat the same sets, which can be large.
        self._names: dict[bytes, frozenset[str]] = {}

    def split(self, fact: Fact) -> Iterator[Fact]:
        """Yield the facts that replace one. Any other than a partial loss of tables is returned unchanged."""
        if not (self._after.access.column_names and _can_be_partial(fact)):
            yield fact
            return
        with_columns = self._after.access.find_columns(fact.form.kind, fact.schema)
        index = self._after.index(fact)
        names = group_by(fact.names, lambda name: name in index and index[name][0] in with_columns)
        if False in names:
            yield fact._replace(names=tuple(names[False]))
        if True not in names:
            return

        # A dropped role has a bit only before the plan.
        roles = 0
        for role in fact.roles:
            roles |= self._before.get_bit(role) if self._is_dropped(role) else self._after.get_bit(role)
        for name in names[True]:
            yield from self._split_table(fact._replace(names=(name,)), roles)

    def omit_repeated(self, fact: Fact) -> Iterator[Fact]:
        """Yield a fact without the revokes on a column whose loss is named already. Call ``split`` for all first."""
        form = fact.form
        if form.action is not Action.REVOKE or form.narrowed or form.future or form.grant_option or not fact.qualifier:
            yield fact
            return

        def find_unnamed(name: str) -> frozenset[str]:
            named = {each: self._named.get((fact.schema, name, fact.qualifier, each), ()) for each in fact.privileges}
            return frozenset(each for each in named if not any(fact.roles <= roles for roles in named[each]))

        for privileges, names in group_by(fact.names, find_unnamed).items():
            if privileges:
                yield fact._replace(privileges=privileges, names=tuple(names))

    def mark_remainder(self, fact: Fact) -> Iterator[Fact]:
        """Yield the parts of a fact, with ``remainder`` where it applies. Call ``split`` for all facts first."""
        form = fact.form
        if not (form.action is Action.GRANT and form.source and fact.qualifier):
            yield fact
            return
        (role,) = fact.roles
        bit = self._after.get_bit(role)

        def is_remainder(name: str) -> bool:
            return all(self._keeping_most.get((fact.schema, name, each), 0) & bit for each in fact.privileges)

        for remainder, names in group_by(fact.names, is_remainder).items():
            yield fact._replace(form=form._replace(remainder=remainder), names=tuple(names))

    def _is_dropped(self, role: str) -> bool:
        return bool(self._before.access.state.role_oid(role) and not self._after.access.state.role_oid(role))

    def _split_table(self, fact: Fact, roles: RoleSet) -> Iterator[Fact]:
        """Split a loss on one table. Privileges with the same users on each column stay together."""
        users = {privilege: self._find_column_users(fact, privilege) for privilege in fact.privileges}
        for privileges in group_by(sorted(users), lambda privilege: tuple(users[privilege].values())).values():
            by_column = users[privileges[0]]
            for part in partition_roles(roles, (level for each in by_column.values() for level in each)):
                own = fact._replace(roles=self._get_names(part), privileges=frozenset(privileges))
                yield from self._list_column_losses(own, part, by_column)

    def _find_column_users(self, fact: Fact, privilege: str) -> dict[str, Users]:
        """Return, for each column of the fact's table, the roles that its own ACL admits after the plan."""
        (name,) = fact.names
        access = self._after.access
        key = GroupKey(fact.form.kind, fact.schema)
        oid, _group = self._after.index(fact)[name]
        users = dict.fromkeys(access.column_names.get(oid, ()), NO_USERS)
        for column in users:
            group = access.index(key._replace(column=column)).get(oid)
            if group is None:
                continue
            if fact.form.action is Action.REVOKE:
                # The roles could not use the privilege, so only the ACLs tell what they keep.
                users[column] = access.find_granted_users(group, privilege)
            else:
                immediate = access.find_effective(IMMEDIATE, key, group, privilege)
                users[column] = Users(immediate, access.find_effective(AFTER_SET_ROLE, key, group, privilege))
        return users

    def _list_column_losses(self, fact: Fact, roles: RoleSet, users: Mapping[str, Users]) -> Iterator[Fact]:
        """Yield the losses of roles that all keep the same columns of the fact's table."""
        (name,) = fact.names
        level = AFTER_SET_ROLE if fact.form.how == AFTER_SET_ROLE else IMMEDIATE
        lost = [column for column in users if not users[column][level] & roles]
        if len(lost) in (0, len(users)):
            yield fact
            return
        if len(users) - len(lost) > max(_FEW_COLUMNS, len(lost)):
            for privilege in fact.privileges:
                self._keeping_most[fact.schema, name, privilege] |= roles
        if fact.form.how == ONLY_COLUMNS:
            fact = fact._replace(roles=self._get_names(roles & self._find_table_holders(fact)))
        if not fact.roles:
            return
        for column in lost:
            for privilege in fact.privileges:
                self._named[fact.schema, name, column, privilege].append(fact.roles)
            how = fact.form.how
            if how == ONLY_COLUMNS:
                how = WITHOUT_SET_ROLE if users[column].after_set_role & roles else IMMEDIATE
            yield fact._replace(form=fact.form._replace(how=how, narrowed=True), qualifier=column)

    def _find_table_holders(self, fact: Fact) -> RoleSet:
        """Return the roles that held any of the fact's privileges on the table itself.

        The others had a grant on every column, and each column that they lose already has a fact.
        """
        _oid, group = self._before.index(fact)[fact.names[0]]
        holders = 0
        for privilege in fact.privileges:
            holders |= self._before.access.find_granted(IMMEDIATE, group, privilege)
        return holders

    def _get_names(self, roles: RoleSet) -> frozenset[str]:
        key = to_key(roles)
        if key not in self._names:
            self._names[key] = frozenset(list_role_names(self._after.access.roles, roles))
        return self._names[key]


def _can_be_partial(fact: Fact) -> bool:
    form = fact.form
    if form.kind not in TABLE_KINDS or form.future or form.grant_option or fact.qualifier:
        return False
    if form.action is Action.REVOKE:
        return not form.redundant
    return form.action is Action.LOSE and form.how in (ONLY_COLUMNS, AFTER_SET_ROLE, WITHOUT_SET_ROLE)
