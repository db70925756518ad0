# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep a task's secrets out of its output, without hiding any part of its plan."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from .nested import iter_leaves
from .secrets import Secrets, could_be_coincidence


class Redactor:
    """Masks leaked secrets, but not text that merely happens to equal a secret.

    Masking every match would do harm: the password ``12`` would corrupt counts, and a password that equals a role name
    would hide that role from whoever approves the plan.

    Args:
        secrets: All secrets of the task.
        get_manifest: Returns the manifest in any nested form. It is called only if a login secret is found.
    """

    def __init__(self, secrets: Secrets, get_manifest: Callable[[], object] = tuple) -> None:
        self._secrets = secrets
        self._get_manifest = get_manifest
        self._allowed: list[Callable[[], Iterable[str]]] = []

    @property
    def has_secrets(self) -> bool:
        """Whether there is anything to search for."""
        return bool(self._secrets.texts())

    def allow(self, list_texts: Callable[[], Iterable[str]]) -> None:
        """Exempt the secrets that occur in some public texts, such as the names of roles and tables.

        Args:
            list_texts: Returns the texts. There can be very many, so it is called only if a secret is found.
        """
        self._allowed.append(list_texts)

    def leaks(self, text: str) -> bool:
        """Return whether a text contains a leaked secret."""
        return bool(self._find_leaks(text))

    def mask_secrets(self, text: str) -> str:
        """Mask every secret, with no exemptions. Use this for messages from the server or libpq."""
        return self._secrets.mask(text)

    def mask_leaks(self, text: str) -> str:
        """Mask the leaked secrets in a text."""
        return self._secrets.mask(text, self._find_leaks(text))

    def mask_result(self, result: dict[str, Any]) -> dict[str, Any]:
        """Mask the leaked secrets in a result's keys and values. There is no warning, which would confirm a guess."""
        if not self.has_secrets:
            return result
        leaked = self._find_leaks("\0".join(set(iter_leaves(result, keys=True))))
        if not leaked:
            return result
        masked: dict[str, Any] = self._secrets.mask_all(result, leaked)
        return masked

    def _find_leaks(self, text: str) -> set[str]:
        leaked = {secret for secret in self._secrets.within(text) if not could_be_coincidence(secret)}

        # Otherwise, the author of a manifest could use check mode to test guesses at the admin login's password.
        login_secrets = leaked & self._secrets.own
        if login_secrets:
            manifest_text = "\0".join(iter_leaves([self._get_manifest(), self._secrets.written], keys=True))
            leaked -= {secret for secret in login_secrets if secret in manifest_text}
        if not leaked:
            return leaked

        public_texts: list[str] = []
        for list_texts in self._allowed:
            public_texts += list_texts()
        return leaked - self._secrets.within("\0".join(public_texts))
