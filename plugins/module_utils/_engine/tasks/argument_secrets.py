# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the secrets in a task's raw arguments.

This runs before validation, so that no error message can reveal a secret. The arguments can therefore have any shape,
and a value counts as a secret if it could be a misplaced password.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ..common.nested import iter_leaves, iter_scalars, parse_collection
from ..common.secrets import KEY_VARIABLE, SECRET_PARAMETERS, could_be_coincidence, find_conninfo_passwords
from ..validation.manifest_keys import ROLE_KEYS

#: The environment variables that hold secrets of the task's own login.
SECRET_VARIABLES = ("PGPASSWORD", KEY_VARIABLE)

#: The options that can hold secrets of the task's own login.
_LOGIN_OPTIONS = ("login_password", "fingerprint_key", "connect_params")

#: The options that take a name, but can be mistaken for a connection string.
_NAME_OPTIONS = ("login_db", "login_host", "login_unix_socket", "login_user", "state_db")

#: Options whose names suggest a secret, but that are handled separately or hold no secret.
_PASSWORD_OPTIONS = ("update_password", "passwords", "login_password")

#: ``key=value``, which AnsibleModule accepts as a dict, or ``"key": "value"`` in malformed JSON. Without the word
#: boundary, a long word would be scanned again from each of its characters.
_PAIR = re.compile(r"""\b(\w+)["']?\s*[=:]\s*('[^']*'|"[^"]*"|[^\s,}]+)""")

#: The keys whose values are names, which a result must show unmasked.
_NAME_KEYS = frozenset(
    {
        "name", "role", "owner", "schema", "columns", "profiles", "default_owner", "reassign_owned_to", "role_pattern",
        "assume_roles", "schemas", "ignore_roles", "roles", "members", "member_of", "memberships", "session_role",
        "login_user", "login_db", "login_host", "login_unix_socket", "plan_for",
    }
)  # fmt: skip


def find_secrets(raw: Mapping[str, Any], environment: Mapping[str, str], *, unknown: bool = True) -> Iterator[str]:
    """Yield every possible secret in a task's arguments and environment.

    Args:
        raw: The unvalidated arguments.
        environment: The environment variables.
        unknown: See ``find_role_secrets``.
    """
    yield from _iter_values(raw.get("login_password"))
    yield from _iter_values(raw.get("fingerprint_key"))
    yield from _find_connection_secrets(raw)
    for name in SECRET_VARIABLES:
        if environment.get(name):
            yield environment[name]
    yield from _find_role_passwords(raw)
    yield from _find_misspelled_secrets(raw)
    for manifest in _list_inline_manifests(raw):
        yield from find_role_secrets(manifest.get("roles"), unknown=unknown)
        yield from _find_misspelled_secrets(manifest)


def find_login_secrets(raw: Mapping[str, Any], environment: Mapping[str, str]) -> set[str]:
    """Return the secrets that belong only to the task's own login, which the manifest's author need not know."""
    login_arguments = {}
    other_arguments = {}
    for name, value in raw.items():
        if name in _LOGIN_OPTIONS:
            login_arguments[name] = value
        else:
            other_arguments[name] = value
    return set(find_secrets(login_arguments, environment)) - set(find_secrets(other_arguments, {}))


def find_maskable_secrets(raw: Mapping[str, Any], result: Mapping[str, Any]) -> set[str]:
    """Return the secrets that Ansible can mask in all further output without making it unreadable.

    This excludes values under unknown keys, which are rarely secrets, and any string that is also part of a name. A
    result of this collection is already masked, so a secret that still appears in it is a name, and masking it would
    hide from a reviewer what a statement does. Only the output of a crashed module can contain a real secret.
    """
    candidates = set()
    for secret in find_secrets(raw, {}, unknown=False):
        if not could_be_coincidence(secret):
            candidates.add(secret)
    if not candidates:
        return candidates

    public_strings = list(find_names(raw))
    if "sql" in result or "error_code" in result:
        public_strings += iter_leaves(result, keys=True)
        # The summary is printed as one string, in which a secret could span several lines.
        public_strings.append("\n".join(result.get("summary", ())) + "\n")
    public_text = "\0".join(public_strings)
    return {secret for secret in candidates if secret not in public_text}


def find_role_secrets(roles: Any, *, unknown: bool = True) -> Iterator[str]:
    """Yield the values under invalid keys in a ``roles`` section, which may be misplaced passwords.

    Args:
        roles: The unvalidated section.
        unknown: Whether to include keys whose names do not suggest a secret.
    """
    entries = parse_collection(roles)
    if isinstance(entries, (Mapping, str)):
        entries = [entries]
    if not isinstance(entries, (list, tuple)):
        return
    for entry in entries:
        yield from _find_entry_secrets(parse_collection(entry), unknown)


def _find_entry_secrets(entry: Any, unknown: bool) -> Iterator[str]:
    if isinstance(entry, str):
        for key, value in _iter_pairs(entry):
            if key not in ROLE_KEYS:
                yield value
    elif isinstance(entry, Mapping):
        for key, value in entry.items():
            if key in ROLE_KEYS:
                continue
            if unknown or _suggests_secret(key):
                yield from _iter_values(value)


def _find_role_passwords(raw: Mapping[str, Any]) -> Iterator[str]:
    """Yield the secrets in the ``passwords`` option."""
    option = raw.get("passwords")
    if isinstance(option, str):
        yield option
        for _role, password in _iter_pairs(option):
            yield password
    passwords = parse_collection(option)
    if not isinstance(passwords, Mapping):
        yield from _iter_values(passwords)
        return

    names: set[str] = set()
    for manifest in _list_inline_manifests(raw):
        names.update(find_names({"roles": manifest.get("roles")}))
    for key, value in passwords.items():
        is_swapped = isinstance(key, str) and key not in names and str(value) in names
        if is_swapped:
            yield key
        else:
            yield from _iter_values(value)


def _find_connection_secrets(raw: Mapping[str, Any]) -> Iterator[str]:
    """Yield the secrets in ``connect_params``, and in connection strings that are given in place of a name."""
    for name in _NAME_OPTIONS:
        if isinstance(raw.get(name), str):
            yield from find_conninfo_passwords(raw[name])
    parameters = parse_collection(raw.get("connect_params"))
    if isinstance(parameters, Mapping):
        for value in _iter_values(parameters):
            yield from find_conninfo_passwords(value)
        for name in SECRET_PARAMETERS:
            yield from _iter_values(parameters.get(name))
    elif isinstance(parameters, str):
        for name, value in _iter_pairs(parameters):
            if name in SECRET_PARAMETERS:
                yield value


def _find_misspelled_secrets(raw: Mapping[str, Any]) -> Iterator[str]:
    """Yield the values under keys that look like a misspelled ``passwords`` or ``fingerprint_key``."""
    for key, value in raw.items():
        if _suggests_secret(key) and key not in _PASSWORD_OPTIONS:
            yield from _iter_values(parse_collection(value))


def _suggests_secret(key: Any) -> bool:
    """Return whether a key looks like that of a password or another secret, even if it is misspelled."""
    text = str(key).casefold().strip()
    if "finger" in text and text.endswith("key"):
        return True
    return any(word in text for word in ("passw", "pasw", "secret"))


def _list_inline_manifests(raw: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the dicts in the ``manifest`` option."""
    parts = parse_collection(raw.get("manifest"))
    if not isinstance(parts, list):
        parts = [parts]
    return [part for part in parts if isinstance(part, Mapping)]


def _iter_values(value: Any) -> Iterator[str]:
    """Yield the strings and numbers in a nested value. Booleans and nulls cannot be secrets."""
    for scalar in iter_scalars(value):
        if scalar is not None and not isinstance(scalar, bool):
            yield str(scalar)


def _iter_pairs(text: str) -> Iterator[tuple[str, str]]:
    for key, value in _PAIR.findall(text):
        yield key, value.strip("'\"")


def find_names(raw: Mapping[str, Any]) -> Iterator[str]:
    """Yield the names of roles, objects and servers in the arguments. They stay unmasked even if one equals a secret.

    Comments and the values of settings are not names.
    """
    # The keys of ``passwords`` are roles, and one can be named like a key in _NAME_KEYS, such as "owner".
    return _find_names_under("", {name: value for name, value in raw.items() if name != "passwords"})


def _find_names_under(key: str, raw: Any) -> Iterator[str]:
    value = parse_collection(raw)
    if isinstance(value, Mapping):
        if key in ("profiles", "config", "database_config", "security_labels"):
            yield from map(str, value)
        for inner_key, item in value.items():
            yield from _find_names_under(str(inner_key), item)
    elif isinstance(value, (list, tuple)):
        for item in value:
            yield from _find_names_under(key, item)
    elif isinstance(value, str) and key in _NAME_KEYS:
        has_password = key in _NAME_OPTIONS and any(find_conninfo_passwords(value))
        if not has_password:
            yield value
