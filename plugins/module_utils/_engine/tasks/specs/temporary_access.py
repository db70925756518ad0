# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_temporary_access``."""

from __future__ import annotations

from ...validation.options import Options
from .shared import (
    CONNECTION_OPTIONS,
    EXCLUDE_DATABASES,
    EXPECTED_CLUSTER_2_0,
    MANIFEST_FORMAT,
    MANIFEST_SOURCES,
    STORE_OPTIONS,
    TIMEOUT_OPTIONS,
)

TEMPORARY_ACCESS_OPTIONS: Options = {
    "group": {
        "type": "str",
        "required": True,
        "check": "role",
        "description": [
            "The group role in which to grant or revoke membership.",
            "For O(state=present), its entry in O(manifest) must have the C(temporary_access) key.",
        ],
    },
    "member": {
        "type": "str",
        "required": True,
        "check": "role",
        "description": [
            "The login role that gains or loses the membership.",
            "In an AWX job, omit this option. Access is always granted to the user who launched the job, and only"
            " O(state=absent) can name another role.",
        ],
    },
    "state": {
        "type": "str",
        "choices": ["present", "absent"],
        "default": "present",
        "description": [
            "V(present) grants the membership and records its expiry. It requires O(manifest), O(duration) and"
            " O(reason), and fails if O(member) is already a permanent member of O(group).",
            "V(absent) revokes the temporary membership, if there is one. It fails if the membership is permanent,"
            " if either role does not exist, or if O(state_db) has no state store.",
        ],
    },
    "duration": {
        "may_be_blank": True,
        "type": "str",
        "or_number": True,
        "description": [
            "How long the membership lasts, starting now. Specify an integer followed by V(m) for minutes, V(h) for"
            " hours or V(d) for days, such as V(30m), V(2h) or V(7d).",
            "It cannot exceed the group's C(max_duration). That limit counts from the first grant if the membership is"
            " renewed, or granted again less than an hour after it ended.",
            "Required if O(state=present).",
        ],
    },
    "renew": {
        "may_be_blank": True,
        "type": "bool",
        "default": False,
        "description": [
            "If V(false), an active temporary membership keeps its expiry, and the task reports no change.",
            "If V(true), its expiry is reset to O(duration) from now, which can be earlier or later than before.",
        ],
    },
    "reason": {
        "may_be_blank": True,
        "type": "str",
        "check": "comment",
        # AWX converts a survey answer such as 4711 to an integer.
        "or_number": True,
        "description": [
            "Why the access is needed, such as a ticket number. It is recorded in the state store.",
            "Required if O(state=present).",
        ],
    },
    "requested_by": {
        "may_be_blank": True,
        "type": "str",
        "check": "comment",
        "description": [
            "The person who requested the access. It is recorded in the state store.",
            "In an AWX job, the user who launched the job replaces this value.",
        ],
    },
    "approved_by": {
        "may_be_blank": True,
        "type": "str",
        "check": "comment",
        "description": [
            "The person who approved the request. It is recorded in the state store, and must differ from both"
            " O(requested_by) and O(member).",
            "In an AWX job, the user who approved the workflow replaces this value, and a grant fails without an"
            " approval.",
        ],
    },
    "manifest": {
        "type": "raw",
        "description": [
            "The manifest that defines who is eligible for O(group), and for how long. Its assertions must still hold"
            " after the grant. Nothing else in it is applied.",
            "The policy that was recorded when the manifest was last applied must allow the request too.",
            *MANIFEST_SOURCES,
            "Required if O(state=present) unless O(databases) is set, and ignored otherwise.",
        ],
    },
    "databases": {
        "type": "raw",
        "description": [
            "The manifests of a cluster's databases, as a directory or a dict. Use the same value as in"
            " M(pg_access.reconcile.pg_role_reconcile).",
            "A request then reports the access gained, and evaluates the assertions, in each of these databases in"
            " which O(group) has privileges. It fails if one of those cannot be read.",
            "The task connects through O(login_db), which defaults to O(state_db) here. A revocation does not read the"
            " manifests.",
        ],
    },
    **EXCLUDE_DATABASES,
    **MANIFEST_FORMAT,
    **EXPECTED_CLUSTER_2_0,
    **STORE_OPTIONS,
    **TIMEOUT_OPTIONS,
    **CONNECTION_OPTIONS,
}
