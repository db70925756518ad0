# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What no output may show: found in the raw input before anything can fail, and masked in everything that gets out.

Ansible does not do it: it knows nothing of a password under a misspelt key, in JSON text, in a file or in the
environment, and from ansible-core 2.22 on it no longer searches a module's result.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ..common.nested import iter_leaves, iter_scalars, parse_collection
from ..common.secrets import KEY_VARIABLE, SECRET_PARAMETERS, could_be_coincidence, find_conninfo_passwords
from ..validation.manifest_keys import ROLE_KEYS

SECRET_VARIABLES = ("PGPASSWORD", KEY_VARIABLE)

#: Keys that sound as if a secret stood under them.
_SOUNDS_SECRET = re.compile(r"pass?w|secret|finger.*key$", re.IGNORECASE)

# Pairs in a text that is no list or dict: AnsibleModule takes key=value for a dict, and JSON may be broken.
_PAIR = re.compile(r"""(\w+)["']?\s*[=:]\s*('[^']*'|"[^"]*"|[^\s,}]+)""")


def _secrets_in(value: Any) -> Iterator[str]:
    """The texts and numbers in something nested that may be secrets: a flag is none."""
    return (str(item) for item in iter_scalars(value) if item is not None and not isinstance(item, bool))


def _pairs(text: str) -> Iterator[tuple[str, str]]:
    """The key=value and "key": "value" pairs of a text."""
    for match in _PAIR.finditer(text):
        yield match.group(1), match.group(2).strip("'\"")


def find_role_secrets(roles: Any, *, unknown: bool = True) -> Iterator[str]:
    """Return what stands under keys that roles do not have, as a password does that is in the wrong place.

    ``unknown``: also if the key does not sound like one.
    """
    found = parse_collection(roles)
    if isinstance(found, (Mapping, str)):
        found = [found]
    if not isinstance(found, (list, tuple)):
        return
    for entry in found:
        role = parse_collection(entry)
        if isinstance(role, str):
            yield from (text for key, text in _pairs(role) if key not in ROLE_KEYS)
        elif isinstance(role, Mapping):
            for key, value in role.items():
                if key not in ROLE_KEYS and (unknown or _SOUNDS_SECRET.search(str(key))):
                    yield from _secrets_in(value)


def find_secrets(raw: Mapping[str, Any], environment: Mapping[str, str], *, unknown: bool = True) -> Iterator[str]:
    """The secrets in the module's raw arguments and in its environment. ``unknown``: see ``of_roles``."""
    for name in ("login_password", "fingerprint_key"):
        yield from _secrets_in(raw.get(name))
    yield from _find_connection_secrets(raw, environment)
    passwords = raw.get("passwords")
    if isinstance(passwords, str):
        yield passwords
        yield from (text for _role, text in _pairs(passwords))
    found = parse_collection(passwords)
    if isinstance(found, Mapping):
        names = {name for part in sections_of(raw) for name in find_names({"roles": part.get("roles")})}
        for role, secret in found.items():
            swapped = isinstance(role, str) and role not in names and str(secret) in names
            yield from _secrets_in(role if swapped else secret)
    else:
        yield from _secrets_in(found)
    yield from of_unknown(raw)
    for part in sections_of(raw):
        yield from find_role_secrets(part.get("roles"), unknown=unknown)
        yield from of_unknown(part)


def _find_connection_secrets(raw: Mapping[str, Any], environment: Mapping[str, str]) -> Iterator[str]:
    """Yield the secrets in connection strings, ``connect_params`` and libpq's environment variables."""
    parameters = parse_collection(raw.get("connect_params"))
    databases = (raw.get("login_db"), parameters.get("dbname") if isinstance(parameters, Mapping) else None)
    for database in databases:
        if isinstance(database, str):
            yield from find_conninfo_passwords(database)
    if isinstance(parameters, Mapping):
        for name in SECRET_PARAMETERS:
            yield from _secrets_in(parameters.get(name))
    elif isinstance(parameters, str):
        yield from (text for name, text in _pairs(parameters) if name in SECRET_PARAMETERS)
    yield from (environment[name] for name in SECRET_VARIABLES if environment.get(name))


def sections_of(raw: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the dicts with sections that the option ``manifest`` has."""
    manifest = parse_collection(raw.get("manifest"))
    return [part for part in (manifest if isinstance(manifest, list) else [manifest]) if isinstance(part, Mapping)]


def find_login_secrets(raw: Mapping[str, Any], environment: Mapping[str, str]) -> set[str]:
    """The secrets of the run itself, which the author of a manifest need not know."""
    own = {name: raw[name] for name in ("login_password", "fingerprint_key", "connect_params") if name in raw}
    beside = {name: value for name, value in raw.items() if name not in own}
    return set(find_secrets(own, environment)) - set(find_secrets(beside, {}))


def find_maskable_secrets(raw: Mapping[str, Any], result: Mapping[str, Any]) -> set[str]:
    """The secrets in a module's arguments that Ansible can mask in everything it prints from then on, without making it
    unreadable. What stands under an unknown key is most likely no secret at all.

    A result of this collection shows no secret, so a text in it is a name: masked, it would hide from an approver what
    a statement is about. Only a module that broke off can show one.
    """
    found = {text for text in find_secrets(raw, {}, unknown=False) if not could_be_coincidence(text)}
    names = "\0".join(find_names(raw)) if found else ""
    if found and not {"sql", "error_code"}.isdisjoint(result):
        names += "\0" + "\0".join(iter_leaves(result, keys=True))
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


def find_names(raw: Mapping[str, Any]) -> Iterator[str]:
    """Every name in the raw arguments. Other texts that equal a secret, comments and settings too, are masked."""
    yield from _names_in(raw, "")


def _names_in(value: Any, key: str) -> Iterator[str]:
    found = parse_collection(value)
    if isinstance(found, Mapping):
        if key in ("profiles", "config"):
            yield from (str(name) for name in found)
        for name, item in found.items():
            yield from _names_in(item, str(name))
    elif isinstance(found, (list, tuple)):
        for item in found:
            yield from _names_in(item, key)
    elif isinstance(found, str) and key in _NAME_KEYS:
        if key != "login_db" or not any(find_conninfo_passwords(found)):
            yield found


def of_unknown(raw: Mapping[str, Any]) -> Iterator[str]:
    """What stands under a misspelt ``passwords`` or ``fingerprint_key``."""
    for name, value in raw.items():
        if _SOUNDS_SECRET.search(name) and name not in (
            "update_password",
            "passwords",
            "login_password",
        ):
            yield from _secrets_in(parse_collection(value))
