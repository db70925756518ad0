# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Detect a file's format. A file without any key that is specific to another tool is a native manifest."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from .pgroles import MANIFEST

NATIVE = "native"
#: Documents with ``apiVersion`` and ``kind``.
RESOURCES = "Kubernetes resources"
PGROLES = "a pgroles manifest"
#: The root of a pgroles bundle, or one of its parts. These are recognized only to give a clear error.
BUNDLE = "a pgroles bundle"

#: Kinds of Kubernetes itself (``v1``) that stand beside other resources and say nothing on a database. Nothing is read
#: from them: a password comes from the option ``passwords``.
IGNORED_KINDS = frozenset({"Secret", "Namespace", "ConfigMap", "Service", "ServiceAccount"})

#: Keys at the top of other tools' files that no native manifest has.
FOREIGN_KEYS = ("apiVersion", "kind", "sources", "shared", "policy", "auth_providers")


def format_title(kind: Any, name: Any) -> str:
    """Return what paths call a resource: its kind and its name."""
    title = " ".join(word for word in (kind, name) if isinstance(word, str) and word)
    return title if re.fullmatch(r"[\w.@ -]{1,150}", title) else "resource"


def is_resource(content: Any) -> bool:
    """Whether a document is a Kubernetes resource."""
    return isinstance(content, Mapping) and "apiVersion" in content and "kind" in content


def detect_format(content: Any) -> str:
    """Return the format of a file by its first document. A file with several is only read if each is a resource."""
    if not isinstance(content, Mapping):
        return NATIVE
    if is_resource(content):
        return RESOURCES
    if isinstance(content.get("sources"), list) or isinstance(content.get("shared"), Mapping):
        return BUNDLE
    scope = content.get("scope")
    facets = any("name" in item for item in _dicts(scope, "schemas"))
    if isinstance(content.get("policy"), Mapping) or facets:
        return BUNDLE
    return PGROLES if _has_marks(content) else NATIVE


def _has_marks(content: Mapping[Any, Any]) -> bool:
    """Whether something is in it that only pgroles writes so."""
    if "auth_providers" in content or (_has_old_words(content) and _is_known_to_pgroles(content)):
        return True
    for role in _dicts(content, "roles"):
        password = role.get("password")
        if "preserve_undeclared_grants" in role or (isinstance(password, Mapping) and "from_env" in password):
            return True
    for rule in _dicts(content, "default_privileges"):
        scope = rule.get("scope")
        if isinstance(scope, Mapping) and scope.get("type") == "schema":
            return True
    return False


def _has_old_words(content: Mapping[Any, Any]) -> bool:
    """Whether a word is in it that a native manifest could have by mistake."""
    profiles = content.get("profiles")
    holders = [content, *(profiles.values() if isinstance(profiles, Mapping) else ())]
    rules = [rule for holder in holders for rule in (*_dicts(holder, "grants"), *_dicts(holder, "default_privileges"))]
    items = [item for rule in rules for item in _dicts(rule, "grant")]
    return "default_owner" in content or any({"on", True} & rule.keys() for rule in (*rules, *items))


def _is_known_to_pgroles(content: Mapping[Any, Any]) -> bool:
    """Whether pgroles has every key of a file."""
    if any(not isinstance(rule.get("privileges"), list) for rule in _dicts(content, "grants")):
        return False  # a habit in a native file, which may have a single value there
    return all(
        name in MANIFEST
        and all(item.keys() <= {*MANIFEST[name]["options"], "on", True} for item in _dicts(content, name))
        for name in content
    )


def _dicts(holder: Any, name: str) -> Iterator[Mapping[Any, Any]]:
    items = holder.get(name) if isinstance(holder, Mapping) else None
    if isinstance(items, list):
        yield from (item for item in items if isinstance(item, Mapping))
