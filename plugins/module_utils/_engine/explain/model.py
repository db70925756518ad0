# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The parts of an explanation: which role has a privilege, its source, its status, and the plan's effect on it."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple

from ..model.objects import Object

#: The sources of a privilege.
DIRECT = "direct"
GROUP = "group"
OWNER = "owner"
BY_PUBLIC = "public"
SUPERUSER = "superuser"
PREDEFINED = "predefined"

#: The statuses of a privilege that exists after the plan. OWNER and PREDEFINED also serve as statuses.
DECLARED = "declared"
PERMITTED = "permitted"
SUPPRESSED = "suppressed"
SKIPPED = "skipped"
UNMANAGED = "unmanaged"
TEMPORARY = "temporary"

#: The statuses of a privilege that the plan removes, or that applying the manifest would remove.
ABSENT = "absent"
UNDECLARED = "undeclared"
RETIRED = "retired"
MEMBERSHIP = "membership"

#: The reason of a ``SkippedChange`` that applying the manifest would make. Only ``pg_access_info`` has such changes.
PENDING = "pending"

#: The effects of the plan on a privilege.
UNCHANGED = "unchanged"
GAINED = "gained"
LOST = "lost"

#: The pseudo-privilege of ownership, which allows altering and dropping an object and granting privileges on it.
OWNS = "OWNER"

#: The object kind of a membership, whose object is the group.
ROLE = "role"

#: The object kind of a superuser's access.
EVERYTHING = "*"

#: The extents of a level in the access matrix: on all objects, on some of them, or only after SET ROLE.
ALL_OBJECTS = "all"
SOME_OBJECTS = "some"
NEEDS_SET_ROLE = "set_role"

#: The levels of access, in the order of display.
SUPERUSER_LEVEL = "superuser"
OWNER_LEVEL = "owner"
OTHER_LEVEL = "other"
LEVELS = (SUPERUSER_LEVEL, OWNER_LEVEL, "connect", "read", "write", "execute", "create", OTHER_LEVEL)


class ComparedRole(NamedTuple):
    """A role on both sides of a plan.

    Attributes:
        name: Its name, or "PUBLIC".
        before: Its OID before the plan, or None if the plan creates it.
        after: Its OID after the plan, or None if the plan drops it.
    """

    name: str
    before: int | None
    after: int | None


class HeldPrivilege(NamedTuple):
    """One privilege that a role has through one membership chain. Roles are given by name.

    Attributes:
        role: The role.
        kind: The kind of the objects, ROLE or EVERYTHING.
        schema: The schema of the objects, if any.
        column: The column, if the privilege is on one.
        privilege: A privilege, OWNS or a membership option.
        grant_option: Whether the role can grant the privilege.
        grantor: The grantor, or None if the privilege is not in an ACL.
        source: One of the sources above.
        via: The groups in the membership chain, ending with the holder of the privilege.
        set_role: The group to which a session must first SET ROLE, if any.
        status: One of the statuses above.
        entry: The locations of the responsible manifest entries, or the reason for the status.
        plan: UNCHANGED, GAINED or LOST.
        until: When the responsible entries expire, if all of them do.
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
    until: datetime | None = None


class Unusable(NamedTuple):
    """Why a role cannot use a privilege: a documented code, and a message with the names of the objects."""

    reason: str
    message: str


class Explanation(NamedTuple):
    """A privilege that a role holds in the same manner on several objects.

    Attributes:
        held: The privilege. Its ``column`` is always None.
        objects: The objects. It is empty if the privilege applies to all objects of the kind in the database.
        columns: The columns, if the privilege is on columns.
        whole: Whether these are all objects of the kind in the database, or all of at least two in the schema.
        unusable: The reasons why the role cannot use the privilege.
        child: The requested partition or inheritance child, if the object is one of its ancestors.
    """

    held: HeldPrivilege
    objects: tuple[Object, ...]
    columns: tuple[str, ...] = ()
    whole: bool = False
    unusable: tuple[Unusable, ...] = ()
    child: str | None = None


class MembershipOption(NamedTuple):
    """One option of a direct membership. The fields after ``option`` are as in ``HeldPrivilege``."""

    group: str
    member: str
    option: str
    status: str
    entry: str | None
    plan: str
    until: datetime | None = None
