# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Detect a file's format. A file without any key that is specific to another tool is a native manifest."""

from __future__ import annotations

import re
from collections.abc import Mapping
from enum import Enum, auto
from typing import Any

from .pgroles_spec import MANIFEST

#: Core Kubernetes kinds that often share a file with operator resources, and that do not affect the database. Even a
#: Secret is ignored, because passwords come from the ``passwords`` option.
IGNORED_KINDS = frozenset({"Secret", "Namespace", "ConfigMap", "Service", "ServiceAccount"})

#: Top-level keys of other tools' files that a native manifest never has.
FOREIGN_KEYS = ("apiVersion", "kind", "sources", "shared", "policy", "auth_providers")

#: The pgroles alias of ``object``. YAML reads it as true unless it is quoted.
_ON_KEYS = frozenset({"on", True})


class Format(Enum):
    """The format of a manifest file."""

    NATIVE = auto()
    #: Kubernetes resources, which have ``apiVersion`` and ``kind``.
    RESOURCES = auto()
    PGROLES = auto()
    #: The root of a pgroles bundle, or one of its parts. These are recognized only to give a clear error.
    PGROLES_BUNDLE = auto()


def detect_format(content: Any) -> Format:
    """Return the format of a file, given its first document."""
    if not isinstance(content, Mapping):
        return Format.NATIVE
    if is_resource(content):
        return Format.RESOURCES
    if _is_bundle(content):
        return Format.PGROLES_BUNDLE
    if _has_pgroles_only_keys(content):
        return Format.PGROLES
    if _has_ambiguous_keys(content) and _has_only_pgroles_syntax(content):
        return Format.PGROLES
    return Format.NATIVE


def is_resource(content: Any) -> bool:
    """Return whether a document is a Kubernetes resource."""
    return isinstance(content, Mapping) and "apiVersion" in content and "kind" in content


def format_title(kind: Any, name: Any) -> str:
    """Return the label of a resource in paths, such as ``Role app``. Unusual input yields ``resource``."""
    words = [word for word in (kind, name) if isinstance(word, str) and word]
    title = " ".join(words)
    if re.fullmatch(r"[\w.@ -]{1,150}", title):
        return title
    return "resource"


def _is_bundle(content: Mapping[Any, Any]) -> bool:
    if isinstance(content.get("sources"), list):
        return True
    if isinstance(content.get("shared"), Mapping) or isinstance(content.get("policy"), Mapping):
        return True
    return any("name" in schema for schema in _list_entries(content.get("scope"), "schemas"))


def _has_pgroles_only_keys(content: Mapping[Any, Any]) -> bool:
    if "auth_providers" in content:
        return True
    for role in _list_entries(content, "roles"):
        if "preserve_undeclared_grants" in role:
            return True
        password = role.get("password")
        if isinstance(password, Mapping) and "from_env" in password:
            return True
    for entry in _list_entries(content, "default_privileges"):
        scope = entry.get("scope")
        if isinstance(scope, Mapping) and scope.get("type") == "schema":
            return True
    return False


def _has_ambiguous_keys(content: Mapping[Any, Any]) -> bool:
    """Return whether a file has ``default_owner`` or ``on``, which could also be mistakes in a native manifest."""
    if "default_owner" in content:
        return True
    parents = [content]
    if isinstance(content.get("profiles"), Mapping):
        parents += content["profiles"].values()
    entries = []
    for parent in parents:
        entries += _list_entries(parent, "grants")
        entries += _list_entries(parent, "default_privileges")
    for entry in entries:
        for candidate in [entry, *_list_entries(entry, "grant")]:
            if not _ON_KEYS.isdisjoint(candidate):
                return True
    return False


def _has_only_pgroles_syntax(content: Mapping[Any, Any]) -> bool:
    """Return whether pgroles knows every section of a file, and every key of its entries."""
    for grant in _list_entries(content, "grants"):
        # Only a native manifest accepts a single privilege in place of a list.
        if not isinstance(grant.get("privileges"), list):
            return False
    for section in content:
        if section not in MANIFEST:
            return False
        known_keys = _ON_KEYS.union(MANIFEST[section].get("options", ()))
        for entry in _list_entries(content, section):
            if not known_keys.issuperset(entry):
                return False
    return True


def _list_entries(parent: Any, key: str) -> list[Mapping[Any, Any]]:
    """Return the dicts in the list under a key of unvalidated input."""
    if not isinstance(parent, Mapping) or not isinstance(parent.get(key), list):
        return []
    return [item for item in parent[key] if isinstance(item, Mapping)]
