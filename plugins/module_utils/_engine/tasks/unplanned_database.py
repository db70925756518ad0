# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a database that could not be planned, so that a task can go on with the others."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ..common.failure import Failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, collect_steps
from ..common.problem_summary import summarize_problems
from ..common.redaction import Redactor
from ..common.remedies import Remedy

#: The errors that a migration, the database's owner or its manifest can cause, and that say nothing against the rest
#: of the plan. Others do: the cluster part may be what violates an assertion or locks out the admin login.
_LOCAL_CODES = frozenset(
    {
        "authentication_failed",
        "concurrent_update",
        "connection_failed",
        "dependent_privileges",
        "insufficient_privilege",
        "lock_timeout",
        "manifest_invalid",
        "not_supported",
        "object_missing",
        "server_error",
        "too_many_locks",
    }
)


def is_local(failure: Failure) -> bool:
    """Return whether the failure of a database's preview leaves the rest of the plan valid."""
    return {problem.code for problem in failure.as_problems()} <= _LOCAL_CODES


@dataclass(frozen=True)
class UnplannedDatabase:
    """A database whose part the plan leaves out.

    Attributes:
        name: Its name.
        errors: The problems that prevented its preview.
        denial: The failure if its only cause is that the admin login lacks privileges for the changes, or else None.
    """

    name: str
    errors: tuple[Finding, ...]
    denial: Failure | None

    @classmethod
    def from_failure(cls, name: str, failure: Failure, redactor: Redactor) -> UnplannedDatabase:
        """Return the description of a failure from ``DatabaseRun.visit``."""
        # The guard and the warning already name the database.
        original = failure.original or failure
        if original.sqlstate is not None:
            original = original.masked(redactor.mask_secrets)
        errors = tuple(original.as_problems())
        is_denied = failure.sqlstate is None and {each.code for each in errors} == {INSUFFICIENT_PRIVILEGE}
        return cls(name, errors, failure if is_denied else None)

    @property
    def guard(self) -> Finding:
        """The finding that stops an apply."""
        message = (
            f'database "{self.name}" could not be planned, so its manifest is not applied, and the effect of'
            ' retirements and role changes there is missing from its guards, its assertions and "Needs attention"'
        )
        hint = "Fix its errors, or approve the plan as check mode shows."
        return Finding(object=self.name, message=message, hint=hint, code="unsafe_plan", objects=(self.name,))

    @property
    def warning(self) -> Finding:
        """The finding that fails the pull request check and the drift check."""
        steps = collect_steps(self.errors)
        errors = " ".join(
            summarize_problems(
                [replace(each, hint=None) if each.remedy.steps else each for each in self.errors], is_warning=True
            )
        )
        message = f'database "{self.name}" could not be planned: {errors}'
        return Finding.warning(
            "database_unplanned", message, objects=[self.name], hint=Remedy(steps=steps) if steps else None
        )
