# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a database that cannot be planned or applied, so that a task can go on with the others."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ..common.display_names import quote_name
from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, collect_steps
from ..common.problem_summary import join_problems, summarize_problems
from ..common.redaction import Redactor
from ..common.remedies import Remedy


def is_local(failure: Failure) -> bool:
    """Return whether the failure of a database's preview leaves the rest of the plan valid."""
    return all(has_trait(problem.code, Trait.LOCAL) for problem in failure.as_problems())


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
    def lines(self) -> list[str]:
        """The heading and the errors with which the summary begins."""
        name = quote_name(self.name)
        if self.denial:
            heading = f"The admin login lacks privileges for database {name}:"
        else:
            heading = f"Database {name} could not be planned:"
        return [heading, *summarize_problems(self.errors, is_warning=True)]

    @property
    def guard(self) -> Finding:
        """The finding that stops an apply."""
        if self.denial:
            # Check mode shows the effect of both parts there, and nothing assesses the cluster part without the other.
            message = (
                f'the manifest of database "{self.name}" is not applied, even with an approval. Any retirements and'
                ' role changes still take effect there, although "Needs attention" may omit that or mark it NOT APPLIED'
            )
            hint = "Resolve the missing privileges first. To apply only the rest, approve the plan as check mode shows."
        else:
            message = (
                f'database "{self.name}" could not be planned, so its manifest is not applied, and the effect of'
                ' retirements and role changes there is missing from its guards, its assertions and "Needs attention"'
            )
            hint = "Fix its errors, or approve the plan as check mode shows."
        return Finding(object=self.name, message=message, hint=hint, code="unsafe_plan", objects=(self.name,))

    @property
    def problem(self) -> Finding:
        """The finding with all errors, for a task that fails without a summary."""
        steps = collect_steps(self.errors)
        errors = join_problems([replace(each, hint=None) if each.remedy.steps else each for each in self.errors])
        state = "is left out" if self.denial else "could not be planned"
        message = f'database "{self.name}" {state}: {errors}'
        return Finding.warning(
            "database_unplanned", message, objects=[self.name], hint=Remedy(steps=steps) if steps else None
        )

    @property
    def warning(self) -> Finding:
        """The finding that fails the pull request check and the drift check.

        It does not repeat missing privileges that the suggested SQL resolves.
        """
        if self.denial and all(each.remedy.steps for each in self.errors):
            return replace(
                self.problem, message=f'database "{self.name}" is left out: the admin login lacks privileges'
            )
        return self.problem
