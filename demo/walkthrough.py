# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps of the demo. Each runs the playbook, and then verifies the result against the system catalogs."""

from __future__ import annotations

from console import BOLD, HEADING, SUCCESS, echo
from shop import DemoError, Shop

LEGACY_LOGIN = "pgloader_pg"

#: The exit status of ansible-playbook when a task fails.
TASK_FAILED = 2


def run_walkthrough(shop: Shop) -> None:
    """Bring the database under management, reduce the legacy login's backlog to zero, and correct drift.

    Raises:
        DemoError: A playbook run failed, or did not have the effect that the narration describes.
    """
    legacy_privileges = shop.fetch_privileges(LEGACY_LOGIN)
    auditor_privileges = shop.fetch_privileges("auditor")

    echo("The shop database runs on a temporary PostgreSQL server. Its privileges have been granted by hand for years")
    echo("(demo/database.sql). The manifest in demo/access declares what they should be.")

    approval = review_plan(shop)
    apply_plan(shop, legacy_privileges, approval)
    backlog = declare_needed_privileges(shop, legacy_privileges)
    remove_override(shop, legacy_privileges, backlog)
    detect_drift(shop)
    correct_drift(shop)

    verify("Grants in the unmanaged archive schema are intact.", shop.fetch_privileges("auditor") == auditor_privileges)


def review_plan(shop: Shop) -> list[str]:
    """Save the first plan, and return the arguments that approve it despite its guard."""
    print_step(
        "1. Review the plan",
        f"Check mode saves a plan. Nobody knows yet which privileges the legacy login {LEGACY_LOGIN} needs, so the",
        'manifest sets "privilege_reconciliation: additive" on that role. With this override, it keeps its',
        "undeclared privileges, which are counted as its backlog.",
    )
    privileges_before = shop.fetch_privileges("intern_2019")
    result = shop.run_playbook("site.yml", "--check")
    is_untouched = shop.fetch_privileges("intern_2019") == privileges_before
    verify("Check mode revoked nothing from intern_2019.", result.changed and is_untouched)
    return result.approval


def apply_plan(shop: Shop, legacy_privileges: set[str], approval: list[str]) -> None:
    print_step(
        "2. Apply it",
        "The losses are intended, so the command approves this one plan despite the guard.",
        "The saved plan runs in one transaction. A stale plan would be rejected.",
        'A second task in site.yml reads the facts "sql" and "suppressed_revokes".',
    )
    shop.run_playbook("site.yml", *approval)
    verify("intern_2019 has no privileges left.", not shop.fetch_privileges("intern_2019"))
    is_untouched = shop.fetch_privileges(LEGACY_LOGIN) == legacy_privileges
    verify(f"{LEGACY_LOGIN} still has all {len(legacy_privileges)} of its privileges.", is_untouched)


def declare_needed_privileges(shop: Shop, legacy_privileges: set[str]) -> int:
    """Declare part of the backlog, and return the number of privileges that remain in it."""
    print_step(
        "3. Declare the privileges that the legacy login needs",
        "A review finds that the login only loads tables in staging and inventory. Three grants in",
        f"demo/access/{LEGACY_LOGIN}/reviewed.yml declare that access.",
    )
    result = shop.run_playbook("site.yml", "-e", "stage=reviewed")
    has_shrunk = 0 < result.backlog < len(legacy_privileges)
    is_untouched = shop.fetch_privileges(LEGACY_LOGIN) == legacy_privileges
    claim = f"The backlog fell from {len(legacy_privileges)} to {result.backlog}, and nothing changed in the database."
    verify(claim, has_shrunk and is_untouched and not result.changed)
    return result.backlog


def remove_override(shop: Shop, legacy_privileges: set[str], backlog: int) -> None:
    print_step(
        "4. Revoke the rest",
        f"demo/access/{LEGACY_LOGIN}/enforced.yml removes the override, so the remaining backlog becomes a plan.",
        "With --diff, Ansible also shows the privileges before and after.",
    )
    shop.run_playbook("site.yml", "-e", "stage=enforced", "--check", "--diff")
    result = shop.run_playbook("site.yml", "-e", "stage=enforced")
    revoked = legacy_privileges - shop.fetch_privileges(LEGACY_LOGIN)
    is_cleared = len(revoked) == backlog and result.backlog == 0
    verify(f"Exactly {backlog} privileges were revoked. The backlog is 0.", is_cleared)


def detect_drift(shop: Shop) -> None:
    print_step(
        "5. Detect drift",
        "Someone lets the read-only dashboard change prices. The drift check, which would run every night, fails.",
    )
    statement = "GRANT UPDATE ON inventory.products TO dashboard"
    echo(f"$ psql -c '{statement}'", BOLD)
    shop.run_psql(statement)
    result = shop.run_playbook("drift.yml", expected_status=TASK_FAILED)
    is_untouched = shop.fetch_privileges("dashboard") == {"UPDATE on inventory.products"}
    verify("The drift check found the grant, and revoked nothing.", result.changed and is_untouched)


def correct_drift(shop: Shop) -> None:
    print_step("6. Correct it", "The manifest does not declare that privilege, so the next plan revokes it.")
    shop.run_playbook("site.yml", "-e", "stage=enforced", "--check")
    shop.run_playbook("site.yml", "-e", "stage=enforced")
    verify("The manual grant is gone.", not shop.fetch_privileges("dashboard"))


def print_step(title: str, *narration: str) -> None:
    echo()
    echo(f"== {title} ==", HEADING)
    for line in narration:
        echo(line)
    echo()


def verify(claim: str, is_true: bool) -> None:
    """Print a claim, or raise DemoError if it is false."""
    if not is_true:
        raise DemoError(f"verification failed: {claim}")
    echo(f"Verified: {claim}", SUCCESS)
