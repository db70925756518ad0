# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hold the arguments of a task, validate them, and keep secrets out of its result.

Nothing here imports Ansible, so that a task on the controller does not pay for it.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from typing import Any, Callable

from ..common.failure import Failure, as_failure, internal_failure
from ..common.nested import iter_leaves as leaves
from ..common.problems import MAX_TEXT_LENGTH as LONGEST_TEXT
from ..common.problems import ManifestInvalid, Problem
from ..common.problems import escape_invisible as visible
from ..common.problems import truncate_text as shortened
from ..common.secrets import Secrets
from ..common.secrets import could_be_coincidence as by_chance
from ..db.signals import Interrupted, Signals
from ..validation.options import Options
from ..validation.report import Report
from ..validation.unknown_options import report_unknown_options
from ..validation.validator import Validator
from .argument_secrets import find_login_secrets as of_login
from .argument_secrets import find_names as open_names
from .argument_secrets import find_secrets as of_arguments
from .specs.reconcile import MANIFEST_OPTIONS
from .specs.shared import CONNECTION_NAMES

#: Options that are validated elsewhere.
_READ_LATER = frozenset({*MANIFEST_OPTIONS, "passwords", "plan"})


#: What Ansible takes for booleans.
_BOOLEANS = {**dict.fromkeys(("true", "yes", "on", "1"), True), **dict.fromkeys(("false", "no", "off", "0"), False)}


class Task:
    """A task of this collection. ``raw`` has its arguments as they were written, and ``params`` as the options define
    them.
    """

    def __init__(
        self, arguments: Mapping[str, Any], options: Options, *, check_mode: bool = False, diff: bool = False
    ) -> None:
        # AWX passes every field of a credential, including empty ones.
        self.raw = {
            name: value
            for name, value in arguments.items()
            if value is not None and not (value == "" and name in CONNECTION_NAMES)
        }
        self.check_mode = check_mode
        self.diff = diff
        self.params: dict[str, Any] = {}
        self.warnings: list[str] = []
        #: What the result has although the task fails: how far it got.
        self.done: dict[str, Any] = {}
        self._options = options
        self._allowed: list[Callable[[], Iterable[str]]] = []
        self.secrets = Secrets()
        self.secrets.add_all(of_arguments(self.raw, os.environ))
        self.secrets.own = of_login(self.raw, os.environ)

    def read_options(self) -> list[Problem]:
        """Validate the arguments, and set ``params``. Return what is wrong with them."""
        report = Report()
        aliases = [alias for option in self._options.values() for alias in option.get("aliases", ())]
        report_unknown_options(report, self.raw, [*self._options, *aliases])
        known = {name: value for name, value in self.raw.items() if name in self._options or name in aliases}
        options = {name: option for name, option in self._options.items() if name not in _READ_LATER}
        given = {
            # Extra variables are text.
            name: _BOOLEANS.get(str(value).lower(), value)
            if self._options.get(name, {}).get("type") == "bool"
            else value
            for name, value in known.items()
            if name not in _READ_LATER
        }
        fields = Validator(report).read_fields(given, {"options": options})
        for name, option in self._options.items():
            value = self.raw.get(name) if name in _READ_LATER else fields and fields[name]
            if isinstance(value, tuple):
                value = [item.value for item in value]
            elif option["type"] == "path" and value:
                value = os.path.expanduser(os.path.expandvars(value))
            self.params[name] = option.get("default") if value is None else value
        return report.problems

    def warn(self, text: str) -> None:
        """Add a warning to the result, without the secrets that leaked into it."""
        text = visible(self.mask_leaks(text))
        if text not in self.warnings:
            self.warnings.append(text)

    def mask_leaks(self, text: str) -> str:
        """Return a text without the secrets that are not in it by chance."""
        return self.secrets.mask(text, self._find_leaked(self.secrets.within(text)))

    def allow_in_output(self, texts: Callable[[], Iterable[str]]) -> None:
        """Allow names in the output although they contain a secret. They are only asked for if one is found."""
        self._allowed.append(texts)

    def leaks(self, text: str) -> bool:
        """Return whether a text contains a secret that is not there by chance."""
        return bool(self._find_leaked(self.secrets.within(text)))

    def _find_leaked(self, secrets: Iterable[str]) -> frozenset[str]:
        """Return those of the secrets in a text that are not there by chance.

        A secret of the run's own login does not count if the manifest has it in clear text. Otherwise each check run
        could confirm a guess at it.
        """
        leaked = [secret for secret in secrets if not by_chance(secret)]
        if self.secrets.own.intersection(leaked):
            sections = [value for name, value in self.raw.items() if name in MANIFEST_OPTIONS]
            manifest = "\0".join(leaves([sections, self.secrets.written], keys=True))
            leaked = [secret for secret in leaked if secret not in self.secrets.own or secret not in manifest]
        if not leaked:
            return frozenset()
        names = "\0".join([*open_names(self.raw), *(name for texts in self._allowed for name in texts())])
        # Masking replaces every quoted spelling of a secret, so each of them has to count here as well.
        return frozenset(leaked) - self.secrets.within(names)

    def run(self, work: Callable[[Task, Signals], dict[str, Any]]) -> dict[str, Any]:
        """Do the work, and return the task's result. A failure is a result, too."""
        signals = Signals()
        failure: Failure | None = None
        result: dict[str, Any] = {}
        try:
            try:
                signals.listen()
                result = work(self, signals)
            finally:
                signals.ignore()
        except Interrupted as interrupted:
            failure = interrupted.failure
        except Failure as found:
            failure = signals.cause_of(found)
        except ManifestInvalid as invalid:
            failure = as_failure(invalid.problems, code=invalid.code)
        except RecursionError:
            failure = as_failure([Problem(message="The task's options are nested too deeply")])
        except Exception as exc:
            failure = internal_failure(exc)
        if failure is not None:
            result = self._describe_failure(failure)
        return {**self._mask(result), **({"warnings": self.warnings} if self.warnings else {})}

    def _describe_failure(self, failure: Failure) -> dict[str, Any]:
        if failure.sqlstate is not None:
            # The server may repeat what it was sent.
            failure = failure.masked(self.secrets.mask)
        changed = bool(failure.sql) or bool(self.done.get("changed"))
        message = shortened(failure.text, LONGEST_TEXT)
        return {**self.done, "changed": changed, "failed": True, "msg": message, **failure.as_result()}

    def _mask(self, result: dict[str, Any]) -> dict[str, Any]:
        """Return the result without the secrets that leaked into it.

        A password ``12`` must not turn counts into text, so what can be there by chance stays. No warning says so,
        because that would confirm a guess.
        """
        if not self.secrets.texts():
            return result
        leaked = self._find_leaked(self.secrets.within("\0".join(leaves(result, keys=True))))
        return self.secrets.mask_all(result, leaked) if leaked else result
