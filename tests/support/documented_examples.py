# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the YAML examples in the documentation, and build a database in which each one runs unchanged."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import product
from typing import Any, NamedTuple

import yaml

from tests.support.paths import CHECKOUT, DATA

#: The sections of a manifest.
SECTIONS = frozenset(json.loads((CHECKOUT / "docs/manifest.schema.json").read_text(encoding="utf-8"))["properties"])

REGISTER = DATA / "documented_examples.yml"

RECONCILE = "pg_access.reconcile.pg_role_reconcile"
EXPORT = "pg_access.reconcile.pg_role_export"
ACCESS_INFO = "pg_access.reconcile.pg_access_info"
ROLE = "pg_access.reconcile.reconcile"

_FENCE = re.compile(r"^( *)```ya?ml[^\n]*\n(.*?)^ *```", re.M | re.S)

#: The SQL that creates each type of object that an entry can name. Routines are handled separately.
_CREATE = {
    "table": "CREATE TABLE {} ({})",
    "base_table": "CREATE TABLE {} ({})",
    "view": "CREATE VIEW {} AS SELECT 1 AS id",
    "materialized_view": "CREATE MATERIALIZED VIEW {} AS SELECT 1 AS id",
    "sequence": "CREATE SEQUENCE {}",
    "type": "CREATE TYPE {} AS ENUM ('a')",
}


class Example(NamedTuple):
    """A YAML block and the document that contains it. The register identifies it by its first line."""

    page: str
    line: int
    first: str
    text: str

    @property
    def value(self) -> Any:
        return yaml.safe_load(self.text)

    @property
    def kind(self) -> str:
        """Return `manifest`, `tasks`, `plays` or `other`."""
        value = self.value
        if isinstance(value, dict) and value and set(value) <= set(SECTIONS):
            return "manifest"
        if isinstance(value, list) and value and all(isinstance(entry, dict) for entry in value):
            if all("hosts" in entry for entry in value):
                return "plays"
            if all(any("." in key for key in entry) for entry in value):
                return "tasks"
        return "other"


def read_examples() -> list[Example]:
    """Return all YAML blocks in the user documentation, including indented ones."""
    pages = [
        *CHECKOUT.glob("*.md"),
        *(page for page in CHECKOUT.glob("docs/**/*.md") if page.parent.name != "contributing"),
        *CHECKOUT.glob("roles/*/README.md"),
        CHECKOUT / "demo/README.md",
    ]
    examples = []
    for page in sorted(pages):
        text = page.read_text(encoding="utf-8")
        for block in _FENCE.finditer(text):
            lines = [line.removeprefix(block[1]) for line in block[2].split("\n")]
            line = text.count("\n", 0, block.start()) + 1
            examples.append(Example(page.relative_to(CHECKOUT).as_posix(), line, lines[0].strip(), "\n".join(lines)))
    return examples


def read_register() -> dict[str, dict[str, dict[str, str]]]:
    """Return the register by document and first line. `*` matches every block in a document."""
    register: dict[str, dict[str, dict[str, str]]] = yaml.safe_load(REGISTER.read_text(encoding="utf-8"))
    return register


def find_entry(example: Example) -> dict[str, str]:
    page = read_register().get(example.page, {})
    return page.get(example.first) or page.get("*") or {}


# Database setup


def find_manifests(value: Any) -> Iterator[dict[str, Any]]:
    """Return the manifests in a block: the block itself or those in its tasks."""
    if isinstance(value, dict):
        if value and set(value) <= set(SECTIONS):
            yield value
        else:
            for inner in value.values():
                yield from find_manifests(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from find_manifests(inner)


def _as_list(value: Any) -> list[Any]:
    """Return the values of a key that accepts a single value or a list."""
    return value if isinstance(value, list) else [] if value is None else [value]


def compose_setup(manifest: dict[str, Any]) -> list[str]:
    """Return statements that create the roles and objects that a manifest assumes."""
    quoted = '"{}"'.format
    declared = {role["name"] for role in manifest.get("roles", []) if not role.get("external")}
    roles = [role["name"] for role in manifest.get("roles", []) if role.get("external")]
    profiles = manifest.get("profiles", {})
    rules = list(manifest.get("grants", []))
    schemas: list[str] = []
    for entry in manifest.get("schemas", []):
        names = _as_list(entry["name"])
        schemas += names
        for profile in _as_list(entry.get("profiles")):
            declared |= {f"{name}_{profile}" for name in names}
            # The profile may be defined in another file.
            grants = profiles.get(profile, {}).get("grants", [])
            rules += [{**rule, "object": {"schema": names, **rule["object"]}} for rule in grants]
    roles += [name for name in _find_role_names(manifest) if name not in declared]
    statements = [
        f"CREATE ROLE {quoted(name)}"
        for name in dict.fromkeys(roles)
        if not re.match(r"pg_|postgres$|PUBLIC$|\{\{|.*\*", name)
    ]
    for entry in manifest.get("retirements", []):
        statements += [f"CREATE DATABASE {quoted(name)}" for name in entry.get("databases", {})]
    objects: list[tuple[str, str, str]] = []
    columns: list[tuple[str, str]] = [("*", "id")]
    for rule in rules:
        target = rule["object"]
        columns += product(_as_list(target.get("name")), _as_list(rule.get("columns")))
        # Every pattern but "*" must match an object.
        patterns = [*_as_list(target.get("name")), *_as_list(target.get("except"))]
        matching = [name.replace("*", "1") for name in patterns if name != "*"]
        parts = (_as_list(target.get("type")), _as_list(target.get("schema")), matching)
        objects += [names for names in product(*parts) if "*" not in "".join(names)]
        schemas += _as_list(target.get("name" if target["type"] == "schema" else "schema"))
    schemas += [name for rule in manifest.get("default_privileges", []) for name in _as_list(rule.get("schema"))]
    for assertion in manifest.get("assertions", []):
        for target in _as_list(assertion.get("object")):
            schemas += [name.replace("*", "1") for name in _as_list(target.get("schema"))]
            objects += product(
                [target.get("type", "table")], _as_list(target.get("schema")), _as_list(target.get("name"))
            )
    for name in dict.fromkeys(schemas):
        if not re.match(r"pg_|public$|information_schema$|.*\*", name):
            statements.append(f"CREATE SCHEMA {quoted(name)}")
    for kind, schema, name in dict.fromkeys(objects):
        if kind in _CREATE:
            # A column in any other table would be a namesake of a hidden one.
            own = {column for pattern, column in columns if fnmatchcase(name, pattern)}
            table = ", ".join(f"{quoted(column)} text" for column in sorted(own))
            statements.append(_CREATE[kind].format(f"{quoted(schema)}.{quoted(name)}", table))
        elif kind == "function":
            routine, _bracket, rest = name.partition("(")
            statements.append(
                f"CREATE FUNCTION {quoted(schema)}.{quoted(routine)}({rest or ')'} RETURNS int LANGUAGE sql AS 'SELECT 1'"
            )
    return statements


def _find_role_names(manifest: dict[str, Any]) -> Iterator[str]:
    """Return the roles that a manifest names outside of their own entries."""
    named = []
    for section, keys in {
        "schemas": ("owner", "creators"),
        "roles": ("member_of",),
        "memberships": ("role", "members"),
        "grants": ("role",),
        "default_privileges": ("owner",),
        "retirements": ("role", "reassign_owned_to"),
        "assertions": ("only", "role"),
    }.items():
        named += [name for entry in manifest.get(section, []) for key in keys for name in _as_list(entry.get(key))]
    named += [
        name
        for entry in manifest.get("roles", [])
        for name in _as_list(entry.get("temporary_access", {}).get("eligible"))
    ]
    for entry in manifest.get("retirements", []):
        named += [each["reassign_owned_to"] for each in entry.get("databases", {}).values()]
    for rule in manifest.get("default_privileges", []):
        named += [name for item in rule["grant"] for name in _as_list(item["role"])]
    for name in named:
        yield name if isinstance(name, str) else name["name"]
