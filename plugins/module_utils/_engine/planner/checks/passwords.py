# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out why the passwords of a manifest or a plan cannot be sent."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ...model.changes import Change, SetPassword, select_sent_passwords
from ...model.options import PasswordOptions
from ...model.policy import Policy
from ...model.snapshot import Snapshot
from ..diff.roles.passwords import declared

#: A line that adds the missing key. Every play has a playbook_dir.
KEY_EXAMPLE = (
    "fingerprint_key: \"{{ lookup('ansible.builtin.password', playbook_dir ~ '/secrets/fingerprint-key length=40') }}\""
)


def check_fingerprint_key(policy: Policy, options: PasswordOptions, *, readable: bool) -> Problem | None:
    """Return a problem if the run needs a fingerprint key and has none.

    ``readable``: the run can compare the server's verifiers instead.
    """
    passwords = declared(policy)
    if options.keyed or options.update not in ("on_change", "on_drift") or readable or not passwords:
        return None
    name = next(iter(passwords))
    others = len(passwords) - 1
    whose = f"the passwords of role {name} and {others} more have" if others else f"the password of role {name} has"
    return Problem(
        path=passwords[name].source,
        role=name,
        message=f"fingerprint_key is missing, so the run cannot tell whether {whose} changed",
        hint=f"Add one, for example: {KEY_EXAMPLE}",
        code="fingerprint_key_missing",
    )


def check_passwords(
    changes: Sequence[Change], policy: Policy, state: Snapshot, options: PasswordOptions
) -> list[Problem]:
    """Return why the passwords of a plan cannot be sent."""
    passwords, sent = declared(policy), select_sent_passwords(changes)
    readable = options.update == "on_drift" and state.passwords.verifiers is not None
    problem = check_fingerprint_key(policy, options, readable=readable)
    login = state.roles[state.server.current_user]
    if problem is not None and options.update == "on_drift" and not (login.superuser or login.createrole):
        # Another login applies the plan, and may need no key.
        problem = replace(problem, code=INSUFFICIENT_PRIVILEGE)
    problems = [problem]
    for change in sent:
        password = passwords[change.role.name]
        if password.encryption == "server" and not password.verifier:
            problems += _cleartext_problems(change, options, state.passwords.logs)
    return [problem for problem in problems if problem is not None]


def _cleartext_problems(change: SetPassword, options: PasswordOptions, logs: Sequence[str]) -> list[Problem]:
    """Return why a password must not be sent as clear text."""
    reasons = []
    if not options.cleartext:
        hint = "Connect with ssl_mode: verify-full, or use password_encryption: scram-sha-256 or allow_cleartext: true."
        reasons.append(("this connection is not encrypted with a verified certificate", hint))
    if logs:
        hint = "Use password_encryption: scram-sha-256, or let a superuser switch that off."
        reasons.append((f"{' and '.join(logs)} would keep it on the server", hint))
    role = change.role.name
    sent = f"password_encryption: server sends the password of role {role} as clear text, and"
    return [Problem(path=change.source, role=role, message=f"{sent} {reason}", hint=hint) for reason, hint in reasons]
