# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep track of secrets, and mask them in output.

Ansible's own masking is not enough. It does not know about a password under a misspelled key, inside a JSON string, in
a file or in the environment, and ansible-core 2.22 and later no longer search a module's result.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Set
from typing import Any

from .escaping import escape_commands, has_command
from .nested import iter_leaves, replace_leaves

#: Replaces a secret in any output.
MASK = "********"

#: The keys of ``connect_params`` that hold secrets. They are rejected there, and the message must not show the values.
SECRET_PARAMETERS = ("password", "passfile", "sslpassword")

#: The environment variable with the key for password fingerprints.
KEY_VARIABLE = "PG_ROLE_RECONCILE_FINGERPRINT_KEY"

_MIN_DISTINCTIVE_LENGTH = 8
_MAX_WORD_LENGTH = 20

#: A word of the kind that results contain, such as ``(changed)``, ``on_change`` or ``dangling_grantee``.
_WORD = re.compile(r"\(?[^\W\d]+\)?")

#: Printable ASCII without quotes and backslashes, which no kind of quoting changes.
_NEEDS_NO_ESCAPES = re.compile(r"[ !#-&(-\[\]-~]+")

#: The password in a keyword/value connection string, or in the query string of a URI.
_KEYWORD_PASSWORD = re.compile(r"password\s*=\s*('[^']*'|[^\s&]+)")

#: The same, or the password in ``postgresql://user:password@host``, whichever comes first.
_CONNINFO_PASSWORD = re.compile(rf"://[^:/@]*:([^@]+)@|{_KEYWORD_PASSWORD.pattern}")

#: A URI, also with a scheme such as ``postgresql+psycopg2`` or ``jdbc:postgresql``, or any keyword for a password.
_CONNECTION_STRING = re.compile(r"^\s*[\w+.:-]+://|password\s*=", re.IGNORECASE)


class Secrets:
    """The secrets that a task knows.

    Attributes:
        own: The secrets of the task's own login, except those that the manifest also contains as secrets.
        written: The parsed contents of the manifest files.
    """

    def __init__(self) -> None:
        self.own: set[str] = set()
        self.written: list[Any] = []
        self._secrets: set[str] = set()
        #: Pairs of a possible spelling and its secret.
        self._spellings: list[tuple[str, str]] = []

    def add(self, text: Any) -> None:
        """Add a secret, and remove it from ``own``. Anything other than a nonempty string is ignored."""
        if not isinstance(text, str):
            return
        self.own.discard(text)
        if not text or text in self._secrets:
            return
        self._secrets.add(text)
        for spelling in _list_spellings(text):
            self._spellings.append((spelling, text))

    def add_all(self, found: Iterable[str]) -> None:
        """Add several secrets."""
        for text in found:
            self.add(text)

    def texts(self) -> Set[str]:
        """Return the secrets, without their quoted spellings."""
        return self._secrets

    def within(self, text: str) -> set[str]:
        """Return the secrets that a string contains, either literally or quoted for SQL or JSON."""
        return {secret for spelling, secret in self._spellings if spelling in text}

    def mask(self, text: str, secrets: Collection[str] | None = None) -> str:
        """Return a string with ``MASK`` in place of every spelling of ``secrets``, by default of all secrets."""
        if secrets is None:
            secrets = self._secrets
        found = []
        for spelling, secret in self._spellings:
            if secret in secrets and spelling in text:
                found.append(spelling)
        # Longest first, because one secret can contain another.
        for spelling in sorted(found, key=len, reverse=True):
            text = text.replace(spelling, MASK)
        return text

    def mask_all(self, value: Any, secrets: Collection[str]) -> Any:
        """Return a nested value with ``secrets`` masked in all of its keys, strings and numbers."""
        originals = list(set(iter_leaves(value, keys=True)))
        # Searching 100,000 strings for 1,000 secrets one by one would take minutes, so they are joined.
        masked = self.mask("\0".join(originals), secrets).split("\0")
        if len(masked) != len(originals):
            # A string or a secret contains the separator.
            masked = [self.mask(text, secrets) for text in originals]
        replacements = {}
        for old, new in zip(originals, masked):
            if old != new:
                replacements[old] = new
        if not replacements:
            return value
        return replace_leaves(value, replacements)


def _list_spellings(secret: str) -> set[str]:
    """Return the forms in which a secret can appear in SQL, JSON and the server's messages."""
    if _NEEDS_NO_ESCAPES.fullmatch(secret) and not has_command(secret):
        return {secret}
    doubled = secret.replace("'", "''")
    spellings = {
        secret,
        doubled,
        secret.replace('"', '""'),
        secret.replace("\\", "\\\\"),
        doubled.replace("\\", "\\\\"),
        json.dumps(secret)[1:-1],
        json.dumps(secret, ensure_ascii=False)[1:-1],
        # psql, the server log and pg_stat_activity indent continuation lines with a tab.
        secret.replace("\n", "\n\t"),
    }
    # In a literal, the secret follows a quote.
    return spellings | {escape_commands(f"'{spelling}")[1:] for spelling in spellings}


def could_be_coincidence(secret: str) -> bool:
    """Return whether a string could appear in a result without having leaked, like a count or an SQL keyword."""
    if len(secret) < _MIN_DISTINCTIVE_LENGTH:
        return True
    if not secret.strip("*"):
        return True
    return len(secret) <= _MAX_WORD_LENGTH and _WORD.fullmatch(secret) is not None


def is_connection_string(text: str) -> bool:
    """Return whether a string is a URI, or contains a password in any form of connection string."""
    return _CONNECTION_STRING.search(text) is not None or any(find_conninfo_passwords(text))


def find_conninfo_passwords(text: str) -> Iterator[str]:
    """Yield the passwords in a libpq connection string or URI, which some users pass as a host or database name."""
    # A URI after the last "@" has no password, and trying each one would take quadratic time. Offsets do not change.
    head, at_sign, tail = text.rpartition("@")
    searchable = head + at_sign + tail.replace("://", "___")
    for match in _CONNINFO_PASSWORD.finditer(searchable):
        start, end = match.span(1 if match[1] else 2)
        yield text[start:end].strip("'")
    # In postgresql://host:5432/db?password=a@b, the search above takes the port for the start of a password.
    for password in _KEYWORD_PASSWORD.findall(text):
        yield password.strip("'")
