# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""ALTER DEFAULT PRIVILEGES. Schemas and grantees with the same default privileges share a statement."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...common.driver import sql
from ...common.grouping import group_by
from ...common.privileges import KINDS, sort_privileges
from ...model.changes import DefaultChange, GrantDefault
from ...model.quoting import compose
from ...model.snapshot import RoleRef
from ...model.statement import Section, Statement, sort_roles


def compose_defaults(changes: Iterable[DefaultChange]) -> Iterator[Section]:
    """Compose grants and revokes of default privileges."""
    for (run_as, owner, _everywhere, words), alike in group_by(changes, _form_of).items():
        by_schema = group_by(alike, lambda change: change.schema)
        together: dict[tuple[RoleRef, ...], list[str | None]] = {}
        for schema, same in by_schema.items():
            together.setdefault(sort_roles(change.grantee for change in same), []).append(schema)
        for grantees, schemas in together.items():
            names = [schema for schema in schemas if schema is not None]
            where = compose(" IN SCHEMA {}", names) if names else sql.SQL("")
            statement = compose(f"ALTER DEFAULT PRIVILEGES FOR ROLE {{}}{{}} {words}", owner, where, grantees)
            yield Section(run_as, [Statement.of(statement, [c for schema in schemas for c in by_schema[schema]])])


def _form_of(change: DefaultChange) -> tuple[RoleRef | None, RoleRef, bool, str]:
    """Return what changes must have in common to share a statement: the last part has the words of the statement."""
    what = f"{', '.join(sort_privileges(change.privileges, change.kind))} ON {KINDS[change.kind].plural}"
    if isinstance(change, GrantDefault):
        words = f"GRANT {what} TO {{}}" + (" WITH GRANT OPTION" if change.with_grant_option else "")
    else:
        words = f"REVOKE {'GRANT OPTION FOR ' if change.option_only else ''}{what} FROM {{}}"
    return change.run_as, change.owner, change.schema is None, words
