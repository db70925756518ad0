# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Define what an explanation consists of: who has a privilege, how, why, and what the plan does to it."""

from __future__ import annotations

from typing import NamedTuple

from ..model.snapshot import Object

#: Where a privilege comes from.
DIRECT, GROUP, OWNER, BY_PUBLIC, SUPERUSER, PREDEFINED = "direct", "group", "owner", "public", "superuser", "predefined"

#: What stands behind it. The last four: why the plan takes it.
DECLARED, PERMITTED, SUPPRESSED, SKIPPED, UNMANAGED = "declared", "permitted", "suppressed", "skipped", "unmanaged"
TEMPORARY = "lent"
ABSENT, UNDECLARED, RETIRED, MEMBERSHIP = "absent", "undeclared", "retired", "membership"

#: What the plan does about it.
UNCHANGED, GAINED, LOST = "unchanged", "gained", "lost"

#: What an owner is, beside the privileges that it holds: it may change and drop the object, and give itself any
#: privilege on it again.
OWNS = "OWNER"

#: The kind of a membership's group, and that of what a superuser may.
ROLE, EVERYTHING = "role", "*"


class HeldPrivilege(NamedTuple):
    """One way in which a role has one privilege. Roles are names.

    ``via``: the groups on the way, the one that holds the privilege last. ``set_role``: the group that has to be set
    first, or None. ``rule``: the places in the manifest, or the reason. ``grantor``: None if the privilege is in no
    ACL.
    """

    role: str
    kind: str
    schema: str | None
    column: str | None
    privilege: str
    grant_option: bool
    grantor: str | None
    source: str
    via: tuple[str, ...]
    set_role: str | None
    status: str
    entry: str | None
    plan: str


class Unusable(NamedTuple):
    """Why a role cannot use a privilege: a documented code, and a message with the names of the objects."""

    reason: str
    message: str


class Explanation(NamedTuple):
    """The same answer for objects that are alike. ``columns`` has the columns, and ``answer.column`` is None.

    ``whole``: these are all objects of their kind in the schema, and more than one. Without objects: all of the kind
    anywhere. ``child``: the partition or inheritance child that was asked for, if the object is an ancestor of it.
    """

    held: HeldPrivilege
    objects: tuple[Object, ...]
    columns: tuple[str, ...] = ()
    whole: bool = False
    unusable: tuple[Unusable, ...] = ()
    child: str | None = None
