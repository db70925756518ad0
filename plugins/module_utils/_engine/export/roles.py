# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Export roles with the attributes and settings that differ from PostgreSQL's defaults."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from ..common.grouping import group_by
from ..common.names import is_valid_in_manifest
from ..common.secrets import find_conninfo_passwords
from ..common.text_checks import InvalidValue
from ..common.timestamps import INFINITY, format_iso_timestamp
from ..manifest.spec_shared import UNCHANGED
from ..model.policy import ATTRIBUTE_DEFAULTS
from ..model.records import Records
from ..model.roles import Role
from ..model.settings import (
    fold_name,
    format_value,
    is_custom,
    matches_stored_value,
    parse_declared_value,
    parse_parameter_name,
    parse_stored_value,
)
from ..model.snapshot import Snapshot
from ..planner.diff.roles.settings import can_be_set
from .model import Omission
from .queries import ExportCatalog

#: Words in the name of a custom parameter that suggest that its value is a secret.
_SECRET_WORD = re.compile(
    r"(?:^|[._-])"
    r"(?:\w*secret|\w*passw\w*|pwd|pass|passphrase|\w*tokens?|credentials?|(?:\w*_|api|private)?keys?|jwt|hmac|aes|dsn)"
    r"(?:[._-]|$)",
    re.IGNORECASE,
)

#: Suffixes that mark a parameter as a property of a secret rather than the secret itself, as in app.token_ttl.
_HARMLESS_SUFFIX = re.compile(
    r"[._-](?:ttl|id|name|length|size|limit|timeout|lifetime|age|expiry|encryption|enabled)$", re.IGNORECASE
)

#: A password verifier, a private key, or a password after a keyword.
_SECRET_TEXT = re.compile(
    r"SCRAM-SHA-256\$|\bmd5[0-9a-f]{32}\b|-----BEGIN [A-Z ]*PRIVATE KEY"
    r"|\b(?:passw(?:or)?d|pwd|secret)[\"']?\s*[:=]\s*\S",
    re.IGNORECASE,
)


class RoleExporter:
    """Builds the entries of a manifest's ``roles`` section.

    Args:
        state: The snapshot.
        extras: The additional catalog data.
        leaks: Returns whether a string contains one of the task's secrets.
        complete: Whether the manifest will reset the settings that an entry omits.

    Attributes:
        omissions: The omissions from the entries that have been built so far.
    """

    def __init__(self, state: Snapshot, extras: ExportCatalog, leaks: Callable[[str], bool], *, complete: bool) -> None:
        self._complete = complete
        self._state = state
        self._with_password = extras.with_password
        self._database_settings = group_by(extras.database_settings, lambda settings: settings.role)
        self._leaks = leaks
        self.omissions: list[Omission] = []

    def build_entry(self, role: Role) -> dict[str, Any]:
        """Return a role's entry. A role whose attributes a manifest cannot express is declared as external."""
        entry: dict[str, Any] = {"name": role.name}
        if not self._check_attributes(role):
            entry["external"] = True
            return entry

        if role.comment and self._check_comment(role, role.comment):
            entry["comment"] = role.comment
        for name, default in ATTRIBUTE_DEFAULTS.items():
            value = getattr(role, name)
            if value == default:
                continue
            if name == "valid_until":
                entry["password_valid_until"] = format_iso_timestamp(value)
            else:
                entry[name] = value
        entry.update(self._build_settings(role))
        if labels := self._build_labels(role):
            entry["security_labels"] = labels

        if role.oid in self._with_password:
            self._omit("password", role, "the password", "password")
        for settings in self._database_settings.get(role.oid, ()):
            description = f'settings in database "{settings.database}": {", ".join(settings.names)}'
            self._omit("config", role, description, "database_setting")
        return entry

    def _omit(self, kind: str, role: Role, description: str, reason: str) -> None:
        self.omissions.append(Omission(kind, role.name, None, description, reason))

    def _check_attributes(self, role: Role) -> bool:
        """Return whether a manifest can declare a role's attributes, and record an omission if it cannot."""
        if role.valid_until != INFINITY and format_iso_timestamp(role.valid_until) is None:
            reason = "valid_until"
            cause = "VALID UNTIL is outside the years 1 to 9999"
        elif role.connection_limit < -1:
            reason = "connection_limit"
            cause = "CONNECTION LIMIT is below -1"
        elif not role.login and role.name in self._state.passwords.fingerprints:
            # Applying an entry without the password would remove it.
            reason = "password"
            cause = "it has a managed password but no LOGIN"
        else:
            return True
        self._omit("role", role, f"the role's attributes, because {cause} (exported as external)", reason)
        return False

    def _check_comment(self, role: Role, comment: str) -> bool:
        """Return whether a comment can be exported, and record an omission if it cannot."""
        if self._contains_secret(comment):
            self._omit("comment", role, "a comment that appears to contain a secret", "secret")
            return False
        if not is_valid_in_manifest(comment, "comment"):
            self._omit("comment", role, "a comment that a manifest cannot contain", "text")
            return False
        return True

    def _build_labels(self, role: Role) -> dict[str, str]:
        """Return the security labels that can be exported. A run keeps the others, whose providers are not named."""
        labels = {}
        for provider, label in role.security_labels.items():
            description = f'the security label for provider "{provider}"'
            if self._contains_secret(label):
                self._omit("security_label", role, description, "secret")
            elif not (is_valid_in_manifest(provider, "name") and is_valid_in_manifest(label, "comment")):
                self._omit("security_label", role, description, "text")
            else:
                labels[provider] = label
        return labels

    def _build_settings(self, role: Role) -> dict[str, Any]:
        """Return the keys ``config`` and ``database_config``, unless they would be empty."""
        here = f'all settings of the role in database "{self._state.server.database}"'
        settings: dict[str, Any] = {
            "config": self._build_config(role, role.config, "all settings of the role"),
            "database_config": self._build_config(role, role.database_config, here),
        }
        if self._complete and any(getattr(role, key) and not config for key, config in settings.items()):
            settings["config"] = UNCHANGED
        return {key: config for key, config in settings.items() if config}

    def _build_config(self, role: Role, stored: Mapping[str, str], description: str) -> dict[str, str]:
        """Return all of the stored settings or none, because a manifest that lists some of them resets the others."""
        config = {}
        for name, value in sorted(stored.items()):
            reason = self._find_omission_reason(name, value)
            if reason is not None:
                self._omit("config", role, f'{description}, because of parameter "{name}"', reason)
                return {}
            # PostgreSQL stores a custom parameter's name as it was first written, and matches it case-insensitively.
            key = fold_name(name) if is_custom(name) else name
            config[key] = format_value(name, parse_stored_value(name, value))
        return dict(sorted(config.items()))

    def _find_omission_reason(self, name: str, value: str) -> str | None:
        if _is_secret_name(name) or self._contains_secret(value):
            return "secret"
        if not _can_express_setting(name, value):
            return "text"
        if not can_be_set(fold_name(name), self._state):
            return "unknown_setting"
        return None

    def _contains_secret(self, text: str) -> bool:
        if self._leaks(text) or _SECRET_TEXT.search(text):
            return True
        return any(find_conninfo_passwords(text))


def _is_secret_name(name: str) -> bool:
    if not is_custom(name) or _HARMLESS_SUFFIX.search(name):
        return False
    return _SECRET_WORD.search(name) is not None


def _can_express_setting(name: str, stored_value: str) -> bool:
    """Return whether a setting survives a round trip through a manifest."""
    try:
        key = parse_parameter_name(name)
        text = format_value(name, parse_stored_value(name, stored_value))
        if not is_valid_in_manifest(text, "comment") or not is_valid_in_manifest(name, "comment"):
            return False
        return matches_stored_value(name, stored_value, parse_declared_value(key, text))
    except InvalidValue:
        return False


def report_unreadable_fingerprints(records: Records) -> list[Omission]:
    """Return an omission if the state store exists but does not reveal which roles have a managed password."""
    problem = records.status.password_record_problem
    if problem is None or not records.status.exists:
        return []
    description = f"whether roles without LOGIN have a managed password, which an apply would remove: {problem.message}"
    return [Omission("password", None, None, description, "password_records")]
