# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report the variables of a bundled playbook that cannot be evaluated, without printing any value."""

from __future__ import annotations

DOCUMENTATION = """
name: _variable_errors
short_description: Report the variables that cannot be evaluated (private)
version_added: 1.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - Evaluates each of the variables that is set.
  - It returns its errors, because Ansible prints an error in a template together with the values around it.
  - This lookup is private to the playbooks of the collection and may change in any release.
options:
  _terms:
    description: The names of the variables.
    type: list
    elements: str
    required: true
"""

EXAMPLES = """
- name: Check the variables, and then check for drift
  ansible.builtin.import_playbook: pg_access.reconcile.check_drift
"""

RETURN = """
_raw:
  description:
    - A line for each variable that cannot be evaluated, with its name and the reason, and at most one hint.
  type: list
  elements: str
"""

import json
import re
import traceback
from collections.abc import Mapping
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._console import show_debug, without_verbosity
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._templates import list_templates

#: The phrases of Ansible's messages that explain a failure, in all supported releases. Anything else can be a secret:
#: Ansible quotes templates and the dicts around them, and lookups and filters quote their arguments.
_SAFE_PHRASES = re.compile(
    "|".join(
        [
            r"'\w+' is undefined",
            r"(?:lookup|filter|test) plugin '[\w.]+' (?:failed|was not found)",
            r"exception occurred while running the lookup plugin '[\w.]+'",
            r"lookup plugin \([\w.]+\) not found",
            r"No (?:filter|test) named '[\w.]+'",
            r'Could not load "[\w.]+"',
            r"'\w+' lookup",
            r"[Ff]ile not found",
            r"Attempting to decrypt but no vault secrets found",
            r"Decryption failed",
            r"[Rr]ecursive loop detected",
        ]
    )
)

#: The ends of the messages for a missing key or environment variable. The only group that matches is its name.
_MISSING_NAME = re.compile(
    r"(?:(?:'dict object' |object of type 'dict' )?has no attribute '([^']+)'"
    r"|environment variable '(\w+)' is not set\.|found an undefined variable: (\w+))$"
)
_UNDEF_HINT = re.compile(r"""\bundef\(\s*(?:hint\s*=\s*)?(['"])(.+?)\1""")

_HINT = "Hint: Ansible's own message can contain secrets, so it is printed only with ANSIBLE_DEBUG=1."


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``_variable_errors`` lookup."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the lines of the error message, or none if every variable can be evaluated."""
        lines = []
        needs_hint = False
        for name in terms:
            error = self._find_error(variables.get(name))
            if error is None:
                continue
            show_debug(f'could not evaluate variable "{name}": {error}')
            own_words = _find_own_words(error, variables)
            lines.append(f'could not evaluate variable "{name}": {own_words or _summarize(error)}')
            needs_hint |= not own_words
        return [*lines, _HINT] if needs_hint else lines

    def _find_error(self, value: Any) -> Exception | None:
        try:
            # With -vvv, releases before 2.19 print the traceback of a failed lookup, including its message.
            with without_verbosity():
                # The list lets the value be omit. Before 2.19, only a conversion decrypts a vaulted string.
                json.dumps(self._templar.template([value]), default=str, skipkeys=True)
        except Exception as error:  # Before 2.19, Ansible does not wrap the exception of a filter.
            return error
        return None


def _find_own_words(error: Exception, variables: Mapping[str, Any]) -> str | None:
    """Return the reason if it comes from the author's templates: an undefined name, or a message for that case."""
    for cause in _list_causes(error):
        functions = [frame.f_code.co_name for frame, _line in traceback.walk_tb(cause.__traceback__)]
        if functions[-1:] == ["mandatory"]:
            return str(cause)

    message = str(error)
    if undefined := re.search(r"'\w+' is undefined$", message):
        return undefined[0]
    # A name or a hint can be computed from a secret, so only a literal one is repeated.
    missing = _MISSING_NAME.search(message)
    name = "".join(missing.groups("")) if missing else ""
    for template in list_templates(variables):
        if missing and re.search(rf"""[.'"]{re.escape(name)}(?!\w)""", template):
            return missing[0]
        for _quote, hint in _UNDEF_HINT.findall(template):
            if message.endswith(hint):
                return str(hint)
    return None


def _summarize(error: Exception) -> str:
    """Return the safe phrases of an error's message, and the class of its cause unless that says nothing more."""
    phrases = list(dict.fromkeys(_SAFE_PHRASES.findall(str(error))))
    causes = _list_causes(error)
    foreign = [cause for cause in causes if not cause.__class__.__module__.startswith("ansible.")]
    if foreign or not phrases:
        phrases.append((foreign or causes)[0].__class__.__name__)
    return ": ".join(phrases)


def _list_causes(error: BaseException | None) -> list[BaseException]:
    """Return an exception, followed by those that led to it. Ansible can link them in a cycle."""
    causes = []
    while error is not None and error not in causes:
        causes.append(error)
        error = error.__cause__ or error.__context__
    return causes
