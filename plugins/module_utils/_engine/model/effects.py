# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What changes do, as data. The summary, the diff and the counts are all derived from ``Change.describe``.

Roles are given by name, with ``public`` for PUBLIC. ``database`` is empty for the connected database.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, Union

from .objects import Object
from .roles import RoleRef


class RoleEffect(NamedTuple):
    """A role is created, or else dropped. ``login`` applies only to a new role."""

    role: str
    created: bool
    login: bool = False


class PropertyEffect(NamedTuple):
    """A property of a role changes.

    Attributes:
        key: The property's keys in a manifest, such as ``("config", "work_mem")``.
        label: Its name in the summary.
        before: The current value, or None if there is none. It can be a secret that the run does not know.
        after: The new value, or None if there is none.
        outcome: What the summary says happens to it, such as "reset". If empty, the summary shows the values.
        lost: Whether the role may be unable to log in afterward.
    """

    role: str
    key: tuple[str, ...]
    label: str
    before: object
    after: object
    outcome: str = ""
    lost: bool = False


class MembershipEffect(NamedTuple):
    """A membership or some of its options are granted, or else revoked.

    Attributes:
        whole: Whether the membership itself begins or ends.
        options: The options that are granted or revoked, each with the value True. A new membership also has False for
            the default options that it lacks.
        regranted: Whether the same membership is both revoked and granted, to change its grantor.
        temporary: Whether it was granted as temporary access.
    """

    role: str
    group: str
    granted: bool
    whole: bool
    options: Mapping[str, bool]
    regranted: bool = False
    temporary: bool = False
    database: str = ""


class PrivilegeEffect(NamedTuple):
    """Privileges are granted, or else revoked, on objects of one kind and schema.

    Attributes:
        names: The labels of the objects. Empty for default privileges.
        creator: For default privileges, the role whose future objects they apply to.
        grant_option: Whether the statement grants or revokes the grant option.
        option_only: Whether the role has the privileges themselves both before and afterward.
        compensating: Whether it only reverses the effect of another statement.
        transient: Whether the grant is revoked again before the commit.
    """

    role: str
    granted: bool
    privileges: frozenset[str]
    kind: str
    schema: str
    names: tuple[str, ...] = ()
    columns: tuple[str, ...] = ()
    creator: str = ""
    grant_option: bool = False
    option_only: bool = False
    compensating: bool = False
    transient: bool = False
    database: str = ""

    @property
    def total(self) -> int:
        """The number of privileges, counting each once per object or column."""
        return len(self.privileges) * (len(self.names) or 1) * (len(self.columns) or 1)


class DatabaseEffect(NamedTuple):
    """A database is created."""

    name: str
    owner: str


class SchemaEffect(NamedTuple):
    """A schema gets a new owner, or is created if ``before`` is None. Without ``owner``, the admin login owns it."""

    schema: str
    owner: RoleRef | None
    before: RoleRef | None = None


class TransferEffect(NamedTuple):
    """Objects in one schema get a new owner.

    Attributes:
        objects: The objects that statements name, by their key in ``OWNED_KINDS``.
        sequences: The sequences that change owners with their tables.
        row_security: The tables whose row security does not apply to their owner.
    """

    schema: str
    before: str
    owner: str
    objects: Mapping[str, list[Object]]
    sequences: tuple[Object, ...]
    row_security: tuple[Object, ...]


class RetirementEffect(NamedTuple):
    """All objects of a role go to ``new_owner``. Without one, they are dropped and its privileges are revoked.

    Attributes:
        objects: The descriptions of the dropped objects.
        policies: The descriptions of the dropped row security policies.
        shared: The descriptions of the shared objects that go to ``new_owner``, whichever ``database`` this is.
        exposes_owner: Whether code in the objects could obtain privileges of ``new_owner`` that its author lacks.
    """

    role: RoleRef
    database: str
    new_owner: str = ""
    objects: tuple[str, ...] = ()
    policies: tuple[str, ...] = ()
    shared: tuple[str, ...] = ()
    exposes_owner: bool = False


Effect = Union[
    RoleEffect,
    PropertyEffect,
    MembershipEffect,
    PrivilegeEffect,
    DatabaseEffect,
    SchemaEffect,
    TransferEffect,
    RetirementEffect,
]
