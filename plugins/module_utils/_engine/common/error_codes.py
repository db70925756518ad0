# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Every ``error_code``, with its documentation and the properties that decide how a task goes on."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Flag, auto
from typing import NamedTuple


class Trait(Flag):
    """A property of an error code. An error without any ends the task, and lets nothing else happen."""

    NONE = 0
    #: In one of several databases, it says nothing against the rest of the plan. Others do: the cluster part may be
    #: what violates an assertion or locks out the admin login.
    LOCAL = auto()
    #: It rejects the plan of a valid manifest before that runs, so passwords are still rotated.
    REFUSAL = auto()
    #: A guard or a limit has stopped the plan. The code stays although expired access has been revoked.
    GUARD = auto()
    #: The plan is complete, so its script can be run by hand.
    COMPLETE = auto()
    #: The cluster part will be the same once it is resolved, so the databases are still previewed.
    OBSTACLE = auto()
    #: Check mode continues past it, so that it can list all such problems with the plan.
    PREREQUISITE = auto()
    #: The transaction is repeated.
    RETRYABLE = auto()
    #: Another session is in the way, so a transaction with other objects may succeed.
    CONTENTION = auto()
    #: No other transaction would succeed either.
    UNAVAILABLE = auto()
    #: The server has rejected a statement for no known reason, which an event trigger or a service may explain.
    GENERIC = auto()


class ErrorCode(NamedTuple):
    """The traits of a code, its meaning, and what to do about it. The last two are in Markdown."""

    traits: Trait
    meaning: str
    advice: str


def has_trait(code: str, trait: Trait) -> bool:
    """Return whether this is the code of an error with the trait. The code of a warning has none."""
    return code in ERROR_CODES and trait in ERROR_CODES[code].traits


ERROR_CODES: Mapping[str, ErrorCode] = {
    "manifest_invalid": ErrorCode(
        Trait.LOCAL,
        "The manifest or an option is invalid, or the server rejects the value of a role's setting.",
        "Fix each item in `findings`.",
    ),
    "object_missing": ErrorCode(
        Trait.LOCAL | Trait.REFUSAL,
        "The manifest names a role or object that does not exist or has a different type, or misspells one.",
        "Correct or delete the name, create the object first, or set `if_exists` on the grant entry.",
    ),
    "unsafe_plan": ErrorCode(
        Trait.REFUSAL | Trait.GUARD | Trait.COMPLETE,
        "A [guard](guards.md) stopped the plan, for example because logins would lose access that they may need.",
        "Declare the access that they need, or [approve the plan](../how-to/approve-plans.md#approve-a-guarded-plan).",
    ),
    "not_approved": ErrorCode(
        Trait.REFUSAL | Trait.COMPLETE,
        "There is no approved plan, or the approved plan is stale.",
        "Run with `--check`, review the plan, and apply it.",
    ),
    "plan_too_large": ErrorCode(
        Trait.REFUSAL | Trait.GUARD | Trait.COMPLETE,
        "The plan exceeds `max_revokes` or `max_member_removals`.",
        "Review the plan, and raise the limit if the plan is correct.",
    ),
    "assertion_failed": ErrorCode(
        Trait.REFUSAL,
        "The plan would make an assertion fail. `findings` lists the violations.",
        "Correct the manifest or the assertion.",
    ),
    "access_open": ErrorCode(
        Trait.REFUSAL,
        "The plan would open access that an entry [closes](closed-access.md). If it is open already, or an"
        " assertion's object is missing, an apply fails after committing the rest.",
        "Make one of the edits in the hint.",
    ),
    "self_protection": ErrorCode(
        Trait.REFUSAL | Trait.COMPLETE,
        "The plan would lock out the admin login or the last superuser, or make the state store untrusted.",
        "Keep that role's access in the manifest, or connect as another role.",
    ),
    "insufficient_privilege": ErrorCode(
        Trait.LOCAL | Trait.REFUSAL | Trait.COMPLETE | Trait.OBSTACLE | Trait.PREREQUISITE | Trait.GENERIC,
        "The admin login lacks a privilege that the plan requires.",
        "Run the [suggested SQL](admin-login.md#suggested-sql), or use another login.",
    ),
    "dependent_privileges": ErrorCode(
        Trait.LOCAL | Trait.REFUSAL | Trait.OBSTACLE,
        "Other roles would lose privileges because their grantor loses the grant option or is dropped.",
        "Declare these privileges, or revoke them.",
    ),
    "drop_blocked": ErrorCode(
        Trait.REFUSAL | Trait.OBSTACLE,
        "A retired role cannot be dropped.",
        "Follow the hint. [Remove a role](../how-to/remove-role.md#remove-a-role) lists the possible reasons.",
    ),
    "fingerprint_key_missing": ErrorCode(
        Trait.PREREQUISITE,
        "The admin login cannot tell whether a password has changed.",
        "Set [`fingerprint_key`](../how-to/passwords.md#the-fingerprint-key).",
    ),
    "state_store_unusable": ErrorCode(
        Trait.UNAVAILABLE,
        "The run needs the state store, but it is unreachable, untrusted or from a newer release. Nothing was granted.",
        "Follow the hint, or see [The state store](state-store.md).",
    ),
    "missing_library": ErrorCode(
        Trait.NONE,
        "psycopg is not installed on the host that runs the module.",
        "Install the package that the hint names, for the host and the Python interpreter in the message.",
    ),
    "library_too_old": ErrorCode(
        Trait.NONE, "The installed version of psycopg is older than 3.1.7.", "Upgrade it as the hint describes."
    ),
    "connection_failed": ErrorCode(
        Trait.LOCAL | Trait.UNAVAILABLE,
        "The server is unreachable, or the connection was lost. Nothing was applied.",
        "Follow the hint, and run the task again.",
    ),
    "authentication_failed": ErrorCode(Trait.LOCAL, "The server rejected the login.", "Follow the hint."),
    "unsupported_version": ErrorCode(
        Trait.NONE,
        "The server is older than PostgreSQL 15, or lacks a feature that the manifest uses.",
        "Upgrade the server, or remove that feature from its manifest.",
    ),
    "not_supported": ErrorCode(
        Trait.LOCAL | Trait.REFUSAL,
        "PostgreSQL or this collection does not support the request, for example because of an unusual name.",
        "Follow the hint.",
    ),
    "wrong_cluster": ErrorCode(
        Trait.NONE, "The server does not match `expected_system_identifier`.", "Check `login_host`."
    ),
    "read_only_server": ErrorCode(
        Trait.COMPLETE | Trait.UNAVAILABLE,
        "The task would make changes, but the server is a standby.",
        "Connect to the primary.",
    ),
    "lock_timeout": ErrorCode(
        Trait.LOCAL | Trait.CONTENTION,
        "Another run or session held a lock for too long. Nothing was applied.",
        "Run the task again once the session named in `msg` has finished.",
    ),
    "concurrent_update": ErrorCode(
        Trait.LOCAL | Trait.RETRYABLE | Trait.CONTENTION,
        "Other sessions changed the same roles or objects during all three attempts. Nothing was applied.",
        "Run the task again.",
    ),
    "too_many_locks": ErrorCode(
        Trait.LOCAL | Trait.REFUSAL | Trait.COMPLETE,
        "The plan needs more locks than the server's shared lock table holds.",
        "Raise `max_locks_per_transaction` to the value in the hint, or apply the manifest in parts.",
    ),
    "partially_applied": ErrorCode(
        Trait.NONE,
        "The task failed after it had committed the statements in `sql`.",
        "Fix the cause, and run the task again.",
    ),
    "outcome_unknown": ErrorCode(
        Trait.UNAVAILABLE,
        "The connection was lost during COMMIT, and the transaction's outcome could not be determined.",
        "Run the task again. If the transaction was committed, the new plan is empty.",
    ),
    "not_converged": ErrorCode(
        Trait.RETRYABLE,
        "The catalogs differed from the plan after it had run, so the transaction was rolled back."
        " Or an exported manifest does not match its database.",
        "Check any event triggers named in `msg`. If there are none, please report a bug.",
    ),
    "server_error": ErrorCode(
        Trait.LOCAL | Trait.GENERIC, "The server rejected a statement.", "See `msg` and `statement`."
    ),
    "internal_error": ErrorCode(
        Trait.NONE,
        "This collection has a bug. Nothing was applied, unless the message says that only the reports are affected.",
        "Please report it.",
    ),
}
