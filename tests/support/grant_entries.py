# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compose YAML for privileges on objects."""

from __future__ import annotations


def format_entry(privileges: str, target: str, role: str = "r", more: str = "") -> str:
    return f"  - {{role: {role}, privileges: [{privileges}], object: {target}{more}}}\n"


def format_grants(*rules: str) -> str:
    return "grants:\n" + "".join(rules)


def format_default(grants: str, owner: str = "o", schema: str | None = "s") -> str:
    where = f", schema: {schema}" if schema else ""
    return f"default_privileges: [{{owner: {owner}{where}, grant: [{grants}]}}]\n"


def format_grant(privileges: str, on_type: str, role: str = "r", state: str = "present") -> str:
    return f"{{role: {role}, privileges: [{privileges}], on_type: {on_type}, state: {state}}}"
