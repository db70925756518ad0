# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to privileges and default privileges.

``planner/sql`` composes their statements, because many changes can share one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...common.privileges import PUBLIC, PUBLIC_OID
from ..effects import (
    Effect,
    PrivilegeEffect,
)
from ..object_id import ObjectId
from ..objects import Object
from ..roles import RoleRef
from .base import Change, ChangeSubject, Reason


class Target(NamedTuple):
    """The objects of a GRANT or REVOKE, which have the same kind, schema and owner.

    Attributes:
        kind: A key of ``KINDS``.
        schema: The name of the schema, or None for kinds outside schemas.
        objects: The objects.
        owner: Their owner.
        columns: The affected columns of each object. Empty for the objects themselves.
        extension: Whether the objects belong to an extension.
    """

    kind: str
    schema: str | None
    objects: tuple[Object, ...]
    owner: RoleRef
    columns: tuple[str, ...] = ()
    extension: bool = False

    @property
    def containing_schema(self) -> str | None:
        """The schema that contains the objects or, for one schema, its own name. None for objects outside schemas."""
        return self.objects[0].name if self.kind == "schema" else self.schema

    def list_ids(self) -> list[ObjectId]:
        """Return the identities of the objects."""
        return [ObjectId.of(self.kind, item.oid) for item in self.objects]


def name_grantee(role: RoleRef) -> str:
    """Return a grantee's name, or the constant ``PUBLIC``."""
    return PUBLIC if role.oid == PUBLIC_OID else role.name


def _describe_target(change: Grant | Revoke, *, granted: bool, **flags: Any) -> PrivilegeEffect:
    target = change.target
    return PrivilegeEffect(
        name_grantee(change.grantee),
        granted,
        change.privileges,
        target.kind,
        target.schema or "",
        names=tuple(item.label for item in target.objects),
        columns=target.columns,
        compensating=change.compensating,
        database=change.database or "",
        **flags,
    )


def _explain_revoke(explicit: bool, sources: Sequence[str]) -> Reason:
    if explicit:
        return "", sources
    # The last source can be a count, such as "and 3 more".
    managed_by = ", ".join(sources).replace(", and ", " and ")
    if not managed_by:
        return "not declared", ()
    return f"not declared, but in the scope of {managed_by}", ()


@dataclass(frozen=True)
class Grant(Change):
    """Grant privileges on objects.

    Attributes:
        upgrade: Whether the grantee already has the privileges and gains only the grant option.
        compensating: Whether it restores privileges that another statement revokes as a side effect.
        late: Whether it runs after the revocations, one of which would otherwise remove it.
        transient: Whether it lasts only until a REVOKE that needs it has run.
    """

    target: Target
    grantee: RoleRef
    privileges: frozenset[str] = field()
    with_grant_option: bool = False
    upgrade: bool = False
    compensating: bool = False
    late: bool = False
    transient: bool = False
    run_as: RoleRef | None = None
    database: str | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "grant"
    locks = ("grantee",)

    def describe(self) -> Iterator[Effect]:
        yield _describe_target(
            self, granted=True, grant_option=self.with_grant_option, option_only=self.upgrade, transient=self.transient
        )

    def explain(self) -> Reason:
        if self.transient:
            return "only until the revoke that needs it has run", ()
        if self.compensating:
            return "restores privileges that another statement revokes", ()
        return super().explain()


@dataclass(frozen=True)
class Revoke(Change):
    """Revoke one grantor's grant of privileges on objects.

    Attributes:
        option_only: Whether only the grant option is revoked.
        explicit: Whether an entry requires it with ``state: absent`` or ``with_grant_option: false``. Otherwise, the
            privileges are merely undeclared.
        depth: The number of grantors between the owner and this grantor.
        cascade: With ``option_only``, whether the grantee's onward grants are revoked too.
        compensating: Whether it only removes a grant that the plan itself made.
        covered: Whether another statement of the plan already has this effect.
        early: Whether it runs before the plan's grants, which need the space in the ACL.
        exclusive: Whether an entry reserves the privileges for other roles.
        claimed: Whether the manifest manages the objects or the grantee. If not, the privileges are only reported.
        sources: The entries that require it, or those that make the objects managed.
    """

    target: Target
    grantee: RoleRef
    privileges: frozenset[str] = field()
    grantor: RoleRef
    option_only: bool = False
    explicit: bool = False
    run_as: RoleRef | None = None
    depth: int = 0
    cascade: bool = False
    compensating: bool = False
    covered: bool = False
    early: bool = False
    database: str | None = None
    exclusive: bool = False
    claimed: bool = True
    entry_expired: bool = False
    record_expired: bool = False
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "revoke"
    only_adds = False

    def describe(self) -> Iterator[Effect]:
        yield _describe_target(self, granted=False, grant_option=self.option_only, option_only=self.option_only)

    def explain(self) -> Reason:
        if self.compensating and not self.explicit:
            return "so that another statement can run", ()
        return _explain_revoke(self.explicit, self.sources)


@dataclass(frozen=True)
class TransientUsage(Change):
    """Grant USAGE on a schema only for the statements that run as ``role``.

    ``run_as`` is the schema's owner if the admin login must switch to it to grant USAGE.
    """

    role: RoleRef
    schema: str
    run_as: RoleRef | None = None

    purpose = "only for the statements that need it"
    locks = ("role",)

    def describe(self) -> Iterator[Effect]:
        effect = PrivilegeEffect(self.role.name, True, frozenset({"USAGE"}), "schema", "", (self.schema,))
        yield effect._replace(compensating=True, transient=True)


@dataclass(frozen=True)
class _DefaultPrivilegeChange(Change):
    """A change to default privileges.

    Attributes:
        owner: The role whose future objects are affected.
        schema: The schema, or None for the owner's global default privileges.
        kind: The kind of object.
        grantee: The role that gains or loses the privileges.
    """

    owner: RoleRef
    schema: str | None
    kind: str
    grantee: RoleRef
    privileges: frozenset[str] = field()

    locks = ("owner", "grantee")

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.grantee, self.kind, self.schema, None)

    def _describe(self, *, granted: bool) -> PrivilegeEffect:
        role = name_grantee(self.grantee)
        return PrivilegeEffect(role, granted, self.privileges, self.kind, self.schema or "", creator=self.owner.name)


@dataclass(frozen=True)
class GrantDefault(_DefaultPrivilegeChange):
    """Grant default privileges.

    Attributes:
        upgrade: Whether the grantee already has them and gains only the grant option.
        optional: Whether the run continues if the admin login is not allowed to make the change.
    """

    with_grant_option: bool = False
    upgrade: bool = False
    optional: bool = False
    run_as: RoleRef | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "grant_default_privilege"

    def describe(self) -> Iterator[Effect]:
        yield self._describe(granted=True)._replace(grant_option=self.with_grant_option, option_only=self.upgrade)


@dataclass(frozen=True)
class RevokeDefault(_DefaultPrivilegeChange):
    """Revoke default privileges.

    Attributes:
        option_only: Whether only the grant option is revoked.
        explicit: As in ``Revoke``.
        exclusive: As in ``Revoke``.
        claimed: Whether the manifest manages this owner's default privileges in this schema. If not, they are only
            reported.
        optional: As in ``GrantDefault``.
        sources: The entries that require it, or those that make the default privileges managed.
    """

    option_only: bool = False
    explicit: bool = False
    exclusive: bool = False
    claimed: bool = True
    entry_expired: bool = False
    optional: bool = False
    run_as: RoleRef | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "revoke_default_privilege"
    only_adds = False

    def describe(self) -> Iterator[Effect]:
        yield self._describe(granted=False)._replace(grant_option=self.option_only, option_only=self.option_only)

    def explain(self) -> Reason:
        return _explain_revoke(self.explicit, self.sources)
