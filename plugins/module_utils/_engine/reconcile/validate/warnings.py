# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about the side effects of running a valid plan."""

from __future__ import annotations

from ...analysis.warnings.roles import find_suspicious_new_schema
from ...catalog.hba_rules import are_hba_rules_hidden
from ...catalog.objects import query_has_user_objects
from ...common.driver import Connection
from ...common.findings import Finding
from ...common.grouping import select
from ...db.commit_status import has_synchronous_standby
from ...db.queries import read
from ...model.changes import AddMember, CreateDatabase, DropRole, Plan, RemoveMember, select_sent_passwords
from ...model.snapshot import Snapshot
from ...output.outcome import Outcome


def warn_about_plan(connection: Connection, outcome: Outcome) -> list[Finding]:
    """Return warnings about password logging, a suspicious choice of database, and a commit that would block."""
    warnings = warn_about_passwords(outcome.plan, outcome.snapshot)
    warnings += _warn_about_hidden_rules(connection, outcome)

    database = outcome.server.database
    schema = find_suspicious_new_schema(outcome.desired, outcome.plan.changes, outcome.snapshot)
    if select(outcome.plan.changes, CreateDatabase):
        schema = None
    if schema is not None and (database == "postgres" or read(connection, query_has_user_objects())):
        warnings.append(
            Finding.warning(
                "database_suspicious",
                f'the plan creates schema "{schema}" in database "{database}", where no wildcard entry matches any '
                "object. Check that this is the right database",
                objects=[schema],
            )
        )

    if outcome.changed and outcome.server.synchronous and not has_synchronous_standby(connection):
        warnings.append(
            Finding.warning(
                "commit_warning",
                "synchronous_standby_names is set but no synchronous standby is connected, so COMMIT will wait",
            )
        )
    return warnings


def _warn_about_hidden_rules(connection: Connection, outcome: Outcome) -> list[Finding]:
    """Warn if a reviewer's summary may lack lines about pg_hba.conf that the admin login's summary has."""
    server = outcome.server
    if server.reviewer is None:
        return []
    changes_members = any(isinstance(change, (AddMember, RemoveMember, DropRole)) for change in outcome.plan.changes)
    if not changes_members or not are_hba_rules_hidden(connection, server):
        return []
    return [
        Finding.warning(
            "hba_unreadable",
            f'role "{server.reviewer}" cannot read pg_hba.conf, so the plan omits how memberships affect '
            "authentication",
            roles=[server.reviewer],
        )
    ]


def warn_about_passwords(plan: Plan, snapshot: Snapshot) -> list[Finding]:
    """Return warnings if a plan changes the admin login's password, or if the server could log a verifier."""
    changes = select_sent_passwords(plan.changes)
    if not changes:
        return []
    warnings = []
    login = snapshot.ref(snapshot.server.session_user)
    if any(change.role.oid == login.oid for change in changes):
        warnings.append(
            Finding.warning(
                "admin_password_changed",
                f'the plan changes the password of "{login.name}", so the next run must use the new password',
                roles=[login.name],
            )
        )
    if not snapshot.passwords.sealing:
        warnings.append(
            Finding.warning(
                "verifiers_logged",
                "PL/pgSQL is not available in this database, so password statements are sent unencrypted and the "
                "server log may contain their verifiers",
            )
        )
    if snapshot.passwords.logs:
        settings = " and ".join(snapshot.passwords.logs)
        hint = "Change the server's configuration, or let the admin login override it with the SET privilege."
        warnings.append(Finding.warning("verifiers_logged", f"{settings} may record the password verifiers", hint=hint))
    return warnings


def warn_about_removed_users(outcome: Outcome, reconciliation_mode: str) -> list[Finding]:
    """Announce the part of a plan that an apply commits even if a guard stops the rest. See ``DisableRemovedUsers``."""
    guard_codes = {guard.code for guard in outcome.verdict.stops}
    if reconciliation_mode == "additive" or guard_codes != {"unsafe_plan"}:
        return []
    logins = {role.name for role in outcome.snapshot.roles.values() if role.login}
    removed = outcome.desired.recorded_removed_users
    disabled = sorted(removed & logins)
    if not disabled:
        return []
    return [
        Finding.warning(
            "removed_users_disabled",
            f"an apply would still disable the logins of removed directory users: {', '.join(disabled)}",
            roles=disabled,
        )
    ]
