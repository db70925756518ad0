# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Roles and memberships as a manifest writes them: only what is not PostgreSQL's default."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Callable

from ..common.names import is_valid_in_manifest
from ..common.privileges import is_predefined
from ..common.secrets import find_conninfo_passwords
from ..common.text_checks import InvalidValue
from ..common.timestamps import INFINITY, Timestamp
from ..model.policy import ATTRIBUTE_DEFAULTS
from ..model.records import Records
from ..model.settings import (
    fold_name,
    format_value,
    is_custom,
    matches_stored_value,
    parse_declared_value,
    parse_parameter_name,
    parse_stored_value,
)
from ..model.snapshot import Membership, Role, Snapshot
from ..planner.diff.roles.memberships import comes_with_group
from ..planner.diff.roles.settings import can_be_set
from .model import Skipped
from .names import Roles
from .queries import Extras

#: So many roles are named in one item.
_NAMED = 5

#: Words in the names of settings of extensions and applications that most likely hold a secret. The last word may say
#: that it is something about one.
_SECRET_WORD = re.compile(
    r"(?:^|[._-])(?:\w*secret|\w*passw\w*|pwd|pass|passphrase|\w*tokens?|credentials?|(?:\w*_|api|private)?keys?|jwt|hmac|aes|dsn)(?:[._-]|$)",
    re.IGNORECASE,
)
_ABOUT = re.compile(
    r"[._-](?:ttl|id|name|length|size|limit|timeout|lifetime|age|expiry|encryption|enabled)$", re.IGNORECASE
)

#: Texts that are a secret or hold one, whatever they are called: a verifier, a password behind its name.
_SECRET_TEXT = re.compile(
    r"SCRAM-SHA-256\$|\bmd5[0-9a-f]{32}\b|-----BEGIN [A-Z ]*PRIVATE KEY"
    r"|\b(?:passw(?:or)?d|pwd|secret)[\"']?\s*[:=]\s*\S",
    re.IGNORECASE,
)


class Attributes:
    """Makes entries of ``roles``. ``leaks``: whether a text holds a secret of this run."""

    def __init__(self, state: Snapshot, extras: Extras, leaks: Callable[[str], bool]) -> None:
        self._state = state
        self._extras = extras
        self._leaks = leaks
        self.skipped: list[Skipped] = []
        #: Whether a role without login is among those that a run with the manifest manages.
        self.without_login = False

    def entry(self, role: Role) -> dict[str, Any]:
        """Return the entry of a role. One whose attributes no manifest can hold comes as external."""
        if not role.login:
            self.without_login = True
        if not self._expressible(role):
            return {"name": role.name, "external": True}
        entry: dict[str, Any] = {"name": role.name}
        comment = self._comment(role)
        if comment:
            entry["comment"] = comment
        for name, default in ATTRIBUTE_DEFAULTS.items():
            value = getattr(role, name)
            if value != default:
                if name == "valid_until":
                    entry["password_valid_until"] = written(value)
                else:
                    entry[name] = value
        config = self._config(role)
        if config:
            entry["config"] = config
        self._not_told(role)
        return entry

    def _skip(self, kind: str, role: Role, what: str, reason: str) -> None:
        self.skipped.append(Skipped(kind, role.name, None, what, reason))

    def _expressible(self, role: Role) -> bool:
        if role.valid_until != INFINITY and written(role.valid_until) is None:
            self._skip(
                "role", role, "a valid_until outside the years 1 to 9999, so the role is external", "valid_until"
            )
            return False
        if role.connection_limit < -1:
            self._skip("role", role, "a connection limit below -1, so the role is external", "connection_limit")
            return False
        if not role.login and role.name in self._state.passwords.fingerprints:
            # Without its password a manifest would take the password away.
            what = "a password that this collection set, on a role without login, so the role is external"
            self._skip("role", role, what, "password")
            return False
        return True

    def _comment(self, role: Role) -> str | None:
        if not role.comment:
            return None
        if self._leaks(role.comment) or _holds_secret(role.comment):
            self._skip("comment", role, "a comment in which a secret seems to be", "secret")
            return None
        if not is_valid_in_manifest(role.comment, "comment"):
            self._skip("comment", role, "a comment that a manifest cannot hold", "text")
            return None
        return role.comment

    def _config(self, role: Role) -> dict[str, str] | None:
        """The role's settings, all or none: a manifest that gives some of them resets the others."""
        found: dict[str, str] = {}
        for name, value in sorted(role.config.items()):
            reason = self._setting_refused(name, value)
            if reason is not None:
                what = f"the role's settings, because of {name}"
                self._skip("config", role, what, reason)
                return None
            # PostgreSQL keeps a name with a dot as it was first written, and takes it in any case.
            found[fold_name(name) if is_custom(name) else name] = format_value(name, parse_stored_value(name, value))
        return dict(sorted(found.items()))

    def _setting_refused(self, name: str, value: str) -> str | None:
        secret_name = is_custom(name) and _SECRET_WORD.search(name) and not _ABOUT.search(name)
        if secret_name or self._leaks(value) or _holds_secret(value):
            return "secret"
        try:
            key = parse_parameter_name(name)
            text = format_value(name, parse_stored_value(name, value))
            if (
                not is_valid_in_manifest(text, "comment")
                or not is_valid_in_manifest(name, "comment")
                or not matches_stored_value(name, value, parse_declared_value(key, text))
            ):
                return "text"
        except InvalidValue:
            return "text"
        return None if can_be_set(fold_name(name), self._state) else "unknown_setting"

    def _not_told(self, role: Role) -> None:
        if role.oid in self._extras.passwords:
            self._skip("password", role, "the password", "password")
        for oid, database, names in self._extras.database_settings:
            if oid == role.oid:
                what = f"settings in the database {database}: {', '.join(names)}"
                self._skip("config", role, what, "database_setting")


def _holds_secret(text: str) -> bool:
    """Whether a text looks as if a password, a verifier or a private key was in it."""
    return bool(_SECRET_TEXT.search(text)) or any(find_conninfo_passwords(text))


def written(instant: Timestamp) -> str | None:
    """A point in time as ISO 8601 in UTC; None where it lies outside the years 1 to 9999."""
    if not isinstance(instant, datetime):
        return None
    return instant.replace(tzinfo=None).isoformat() + "Z"


def unread_records(records: Records) -> list[Skipped]:
    """The item that says that it is unknown which roles without login have a password that this collection set."""
    problem = records.status.read_problem or records.status.fingerprint_problem
    if problem is None or not records.status.exists:
        return []
    what = (
        "whether roles without LOGIN have a password that this collection set, which an apply would remove:"
        f" {problem.message}"
    )
    return [Skipped("password", None, None, what, "password_records")]


def membership_entries(state: Snapshot, roles: Roles) -> tuple[list[dict[str, Any]], list[Skipped]]:
    """The memberships as items of ``memberships``, by group.

    Not among them are those that no reconcile touches: of the roles of PostgreSQL and of services in each other, and
    what the creator of a role got by itself. These are skipped, except what PostgreSQL's predefined roles begin with.
    """
    edges: dict[tuple[int, int], list[Membership]] = defaultdict(list)
    for row in state.memberships:
        edges[row.group, row.member].append(row)
    groups: dict[str, list[dict[str, Any]]] = defaultdict(list)
    made: dict[int, list[str]] = defaultdict(list)
    skipped: list[Skipped] = []
    for (group, member), rows in sorted(edges.items()):
        if not roles.speakable(group) or not roles.speakable(member):
            continue
        if not (roles.chosen(group) or roles.chosen(member)):
            continue
        name = state.roles[group].name
        if roles.reserved(group) and roles.reserved(member):
            if not (is_predefined(name) and is_predefined(state.roles[member].name)):
                about: dict[str, Any] = {"type": "role", "schema": None, "name": name, "columns": []}
                what = f"the membership in {name}: PostgreSQL or a service made both roles"
                skipped.append(Skipped("membership", state.roles[member].name, about, what, "provider"))
            continue
        creates = state.roles[member].createrole
        counted = [row for row in rows if not (creates and comes_with_group(row, rows))]
        if counted:
            inherits = state.roles[member].inherit
            groups[roles.name(group)].append(_member(roles.name(member), inherits, counted))
        if len(counted) < len(rows):
            made[member].append(name)
    for member, names in made.items():
        shown_names = ", ".join(sorted(names)[:_NAMED]) + (", ..." if len(names) > _NAMED else "")
        what = f"what making {len(names)} role{'s' if len(names) > 1 else ''} gave it in them ({shown_names})"
        skipped.append(Skipped("membership", state.roles[member].name, None, what, "automatic_membership"))
    return _merge_groups(groups), skipped


def _merge_groups(groups: Mapping[str, Sequence[dict[str, Any]]]) -> list[dict[str, Any]]:
    """Return one ``memberships`` entry for each set of groups that have the same members."""
    alike: dict[str, tuple[list[str], list[Any]]] = {}
    for name, members in sorted(groups.items()):
        entries = [member["name"] if len(member) == 1 else member for member in sorted(members, key=_name_of)]
        alike.setdefault(repr(entries), ([], entries))[0].append(name)
    return [{"role": names[0] if len(names) == 1 else names, "members": found} for names, found in alike.values()]


def _name_of(member: Mapping[str, Any]) -> str:
    return str(member["name"])


def _member(name: str, attribute: bool, rows: Sequence[Membership]) -> dict[str, Any]:
    """A membership with its options: what any of the rows gives. ``attribute``: the member's INHERIT.

    ``inherit`` is there where a server of another version would decide otherwise: from PostgreSQL 16 on a new
    membership is inherited whatever the member's attribute, and before it the attribute alone counts.
    """
    entry: dict[str, Any] = {"name": name}
    if any(row.admin for row in rows):
        entry["admin"] = True
    # Before PostgreSQL 16 there are no such options, so they are None.
    inherits = any(attribute if row.inherit is None else row.inherit for row in rows)
    if not (inherits and attribute):
        entry["inherit"] = inherits
    if all(row.set is False for row in rows):
        entry["set"] = False
    return entry


def count_entries(manifest: Mapping[str, Any]) -> dict[str, int]:
    """Return how many roles, memberships, schemas and lines a manifest has."""

    def number(value: Any) -> int:
        return len(value) if isinstance(value, list) else 1

    return {
        "roles": sum(not role.get("external") for role in manifest.get("roles", ())),
        "external_roles": sum(bool(role.get("external")) for role in manifest.get("roles", ())),
        "memberships": sum(number(entry["role"]) * len(entry["members"]) for entry in manifest.get("memberships", ())),
        "schemas": sum(number(entry["name"]) for entry in manifest.get("schemas", ())),
        "grants": len(manifest.get("grants", ())),
        "default_privileges": sum(len(entry["grant"]) for entry in manifest.get("default_privileges", ())),
    }
