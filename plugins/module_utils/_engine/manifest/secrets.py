# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What no output may show: found in the raw input before anything can fail, and masked in everything that gets out.

Ansible does not do it: it knows nothing of a password under a misspelt key, in JSON text, in a file or in the
environment, and from ansible-core 2.22 on it no longer searches a module's result.
"""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from typing import Any

from ..common.secrets import MASK, SECRET_PARAMETERS
from .spec import ROLE_OPTIONS

#: The environment variables with secrets of the module itself.
KEY_VARIABLE = "PG_ROLE_RECONCILE_FINGERPRINT_KEY"
SECRET_VARIABLES = ("PGPASSWORD", KEY_VARIABLE)

#: Keys that sound as if a secret stood under them.
_SOUNDS_SECRET = re.compile(r"pass?w|secret|finger.*key$", re.IGNORECASE)
_ROLE_KEYS = frozenset(ROLE_OPTIONS).union(*(option.get("aliases", ()) for option in ROLE_OPTIONS.values()))

# Pairs in a text that is no list or dict: AnsibleModule takes key=value for a dict, and JSON may be broken.
_PAIR = re.compile(r"""(\w+)["']?\s*[=:]\s*('[^']*'|"[^"]*"|[^\s,}]+)""")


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
        texts = list(set(leaves(value, keys=True)))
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


def leaves(value: Any, keys: bool = False) -> Iterator[str]:
    """Every value in something nested, and every key where these are asked for, as text."""
    return map(str, _scalars(value, keys))


def _secrets_in(value: Any) -> Iterator[str]:
    """The texts and numbers in something nested that may be secrets: a flag is none."""
    return (str(item) for item in _scalars(value) if item is not None and not isinstance(item, bool))


def _scalars(value: Any, keys: bool = False) -> Iterator[Any]:
    pending: list[Any] = [value]
    while pending:
        item = pending.pop()
        if isinstance(item, Mapping):
            if keys:
                pending.extend(item)
            pending.extend(item.values())
        elif isinstance(item, (list, tuple, set, frozenset)):
            pending.extend(item)
        elif item is None or isinstance(item, (str, int, float)):
            yield item


def _pairs(text: str) -> Iterator[tuple[str, str]]:
    """The key=value and "key": "value" pairs of a text."""
    for match in _PAIR.finditer(text):
        yield match.group(1), match.group(2).strip("'\"")


def structure(value: Any) -> Any:
    """What a text with a list or a dict in it means; AnsibleModule takes JSON and Python's notation for one."""
    if not isinstance(value, str) or not re.match(r"\s*[\[{]", value):
        return value
    for read in (json.loads, ast.literal_eval):
        try:
            return read(value)
        except (ValueError, SyntaxError, TypeError, MemoryError, RecursionError):
            continue
    return value


def of_roles(roles: Any, *, unknown: bool = True) -> Iterator[str]:
    """Return what stands under keys that roles do not have, as a password does that is in the wrong place.

    ``unknown``: also if the key does not sound like one.
    """
    found = structure(roles)
    if isinstance(found, (Mapping, str)):
        found = [found]
    if not isinstance(found, (list, tuple)):
        return
    for entry in found:
        role = structure(entry)
        if isinstance(role, str):
            yield from (text for key, text in _pairs(role) if key not in _ROLE_KEYS)
        elif isinstance(role, Mapping):
            for key, value in role.items():
                if key not in _ROLE_KEYS and (unknown or _SOUNDS_SECRET.search(str(key))):
                    yield from _secrets_in(value)


def passwords_in_address(text: str) -> Iterator[str]:
    """The passwords in a connection string, which some take for a database's name."""
    for match in re.finditer(r"://[^:/@]*:([^@]+)@|password\s*=\s*('[^']*'|[^\s&]+)", text):
        yield (match.group(1) or match.group(2)).strip("'")


def of_arguments(raw: Mapping[str, Any], environment: Mapping[str, str], *, unknown: bool = True) -> Iterator[str]:
    """The secrets in the module's raw arguments and in its environment. ``unknown``: see ``of_roles``."""
    for name in ("login_password", "fingerprint_key"):
        yield from _secrets_in(raw.get(name))
    yield from _find_connection_secrets(raw, environment)
    passwords = raw.get("passwords")
    if isinstance(passwords, str):
        yield passwords
        yield from (text for _role, text in _pairs(passwords))
    found = structure(passwords)
    if isinstance(found, Mapping):
        names = {name for part in sections_of(raw) for name in open_names({"roles": part.get("roles")})}
        for role, secret in found.items():
            swapped = isinstance(role, str) and role not in names and str(secret) in names
            yield from _secrets_in(role if swapped else secret)
    else:
        yield from _secrets_in(found)
    yield from of_unknown(raw)
    for part in sections_of(raw):
        yield from of_roles(part.get("roles"), unknown=unknown)
        yield from of_unknown(part)


def _find_connection_secrets(raw: Mapping[str, Any], environment: Mapping[str, str]) -> Iterator[str]:
    """Yield the secrets in connection strings, ``connect_params`` and libpq's environment variables."""
    parameters = structure(raw.get("connect_params"))
    databases = (raw.get("login_db"), parameters.get("dbname") if isinstance(parameters, Mapping) else None)
    for database in databases:
        if isinstance(database, str):
            yield from passwords_in_address(database)
    if isinstance(parameters, Mapping):
        for name in SECRET_PARAMETERS:
            yield from _secrets_in(parameters.get(name))
    elif isinstance(parameters, str):
        yield from (text for name, text in _pairs(parameters) if name in SECRET_PARAMETERS)
    yield from (environment[name] for name in SECRET_VARIABLES if environment.get(name))


def sections_of(raw: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the dicts with sections that the option ``manifest`` has."""
    manifest = structure(raw.get("manifest"))
    return [part for part in (manifest if isinstance(manifest, list) else [manifest]) if isinstance(part, Mapping)]


def of_login(raw: Mapping[str, Any], environment: Mapping[str, str]) -> set[str]:
    """The secrets of the run itself, which the author of a manifest need not know."""
    own = {name: raw[name] for name in ("login_password", "fingerprint_key", "connect_params") if name in raw}
    beside = {name: value for name, value in raw.items() if name not in own}
    return set(of_arguments(own, environment)) - set(of_arguments(beside, {}))


def by_chance(secret: str) -> bool:
    """Whether a text may be found in a result without having leaked: a number, a word of SQL or of the manifest."""
    if len(secret) < BY_CHANCE or not secret.strip("*"):
        return True
    # Words as the module itself writes them: (changed), on_change, undeclared_grantee.
    return len(secret) <= WORD_BY_CHANCE and re.fullmatch(r"\(?[^\W\d]+\)?", secret) is not None


def distinctive(raw: Mapping[str, Any], result: Mapping[str, Any]) -> set[str]:
    """The secrets in a module's arguments that Ansible can mask in everything it prints from then on, without making it
    unreadable. What stands under an unknown key is most likely no secret at all.

    A result of this collection shows no secret, so a text in it is a name: masked, it would hide from an approver what
    a statement is about. Only a module that broke off can show one.
    """
    found = {text for text in of_arguments(raw, {}, unknown=False) if not by_chance(text)}
    names = "\0".join(open_names(raw)) if found else ""
    if found and not {"sql", "error_code"}.isdisjoint(result):
        names += "\0" + "\0".join(leaves(result, keys=True))
        # The summary is printed as one text, in which a secret could span several lines.
        names += "\0" + "\n".join(result.get("summary", ())) + "\n"
    return {text for text in found if text not in names}


#: Keys of the arguments under which names stand, which a result has to show as they are.
_NAME_KEYS = frozenset(
    {
        "name", "role", "owner", "schema", "columns", "profiles", "default_owner", "reassign_owned_to", "role_pattern",
        "assume_roles", "schemas", "ignore_roles", "roles", "members", "member_of", "memberships", "session_role",
        "login_user", "login_db", "login_host", "login_unix_socket",
    }
)  # fmt: skip


def open_names(raw: Mapping[str, Any]) -> Iterator[str]:
    """Every name in the raw arguments. Other texts that equal a secret, comments and settings too, are masked."""
    yield from _names_in(raw, "")


def _names_in(value: Any, key: str) -> Iterator[str]:
    found = structure(value)
    if isinstance(found, Mapping):
        if key in ("profiles", "config"):
            yield from (str(name) for name in found)
        for name, item in found.items():
            yield from _names_in(item, str(name))
    elif isinstance(found, (list, tuple)):
        for item in found:
            yield from _names_in(item, key)
    elif isinstance(found, str) and key in _NAME_KEYS:
        if key != "login_db" or not any(passwords_in_address(found)):
            yield found


def of_unknown(raw: Mapping[str, Any]) -> Iterator[str]:
    """What stands under a misspelt ``passwords`` or ``fingerprint_key``."""
    for name, value in raw.items():
        if _SOUNDS_SECRET.search(name) and name not in (
            "update_password",
            "passwords",
            "login_password",
        ):
            yield from _secrets_in(structure(value))
