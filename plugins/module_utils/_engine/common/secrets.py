# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Constants for keeping secrets out of the output."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from typing import Any

from .nested import iter_leaves

#: Replaces a secret in any output.
MASK = "********"

#: Keys of ``connect_params`` with secrets. They are refused there, and the message must not show them.
SECRET_PARAMETERS = ("password", "passfile", "sslpassword")

#: The environment variables with secrets of the module itself.
KEY_VARIABLE = "PG_ROLE_RECONCILE_FINGERPRINT_KEY"

#: A shorter text, and a single word of this length at most, may well be somewhere by chance.
BY_CHANCE = 8

WORD_BY_CHANCE = 20


class Secrets:
    """Every secret that the run knows."""

    def __init__(self) -> None:
        self._texts: set[str] = set()
        #: Each way in which a secret may be written, and the secret.
        self._spelt: list[tuple[str, str]] = []
        #: Those of the run's own login, as far as the manifest does not declare them too.
        self.own: set[str] = set()
        #: What the manifest's files hold.
        self.written: list[Any] = []

    def add(self, text: Any) -> None:
        """One more secret, from the manifest; what is empty or no text is none."""
        self.own.discard(text if isinstance(text, str) else "")
        if isinstance(text, str) and text and text not in self._texts:
            self._texts.add(text)
            self._spelt.extend((form, text) for form in _spellings(text))

    def add_all(self, found: Iterable[str]) -> None:
        """More secrets."""
        for text in found:
            self.add(text)

    def texts(self) -> Set[str]:
        """The secrets themselves."""
        return self._texts

    def within(self, text: str) -> set[str]:
        """The secrets that a text holds, also where it has them quoted for SQL or JSON."""
        return {secret for form, secret in self._spelt if form in text}

    def mask(self, text: str, secrets: Collection[str] | None = None) -> str:
        """A text without the secrets, or without some of them."""
        found = [form for form, secret in self._spelt if (secrets is None or secret in secrets) and form in text]
        for form in sorted(found, key=len, reverse=True):
            text = text.replace(form, MASK)
        return text

    def mask_all(self, value: Any, secrets: Collection[str]) -> Any:
        """Something nested without some of the secrets."""
        texts = list(set(iter_leaves(value, keys=True)))
        # As one text, because a thousand secrets in a hundred thousand texts would take minutes one by one.
        masked = self.mask("\0".join(texts), secrets).split("\0")
        if len(masked) != len(texts):  # a secret has a NUL itself
            masked = [self.mask(text, secrets) for text in texts]
        return _replaced(value, {old: new for old, new in zip(texts, masked) if old != new})


#: A text that is spelt the same everywhere.
_PLAIN = re.compile(r"[ !#-&(-\[\]-~]+")


def _spellings(secret: str) -> Collection[str]:
    if _PLAIN.fullmatch(secret):
        return (secret,)
    doubled = secret.replace("'", "''")
    escaped = json.dumps(secret)[1:-1]
    return {
        secret,
        doubled,
        secret.replace('"', '""'),
        secret.replace("\\", "\\\\"),
        doubled.replace("\\", "\\\\"),
        escaped,
        json.dumps(secret, ensure_ascii=False)[1:-1],
        # psql, the server's log and pg_stat_activity keep lines apart with a tab.
        secret.replace("\n", "\n\t"),
    }


def _replaced(value: Any, texts: Mapping[str, str]) -> Any:
    """Something nested with other texts in it."""
    if not texts:
        return value
    if isinstance(value, Mapping):
        return {_replaced(key, texts): _replaced(item, texts) for key, item in value.items()}
    if isinstance(value, (list, tuple, set, frozenset)):
        return [_replaced(item, texts) for item in value]
    return texts.get(str(value), value)


def find_conninfo_passwords(text: str) -> Iterator[str]:
    """The passwords in a connection string, which some take for a database's name."""
    for match in re.finditer(r"://[^:/@]*:([^@]+)@|password\s*=\s*('[^']*'|[^\s&]+)", text):
        yield (match.group(1) or match.group(2)).strip("'")


def could_be_coincidence(secret: str) -> bool:
    """Whether a text may be found in a result without having leaked: a number, a word of SQL or of the manifest."""
    if len(secret) < BY_CHANCE or not secret.strip("*"):
        return True
    # Words as the module itself writes them: (changed), on_change, undeclared_grantee.
    return len(secret) <= WORD_BY_CHANCE and re.fullmatch(r"\(?[^\W\d]+\)?", secret) is not None
