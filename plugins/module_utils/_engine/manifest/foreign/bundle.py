# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A pgroles bundle: a file with what all share and the names of the others, and what each of them may declare."""

from __future__ import annotations

import os

from ...common.read_file import is_inside
from ...common.text_checks import show
from ..declarations import Declarations
from ..document import Document
from ..file_set import Files
from ..spec import IGNORED, Option, Options
from ..validator import Fields, Validator
from .pgroles import LISTS, SHARED, PgrolesBuilder, find_secrets, refuse_merged
from .recognize import BUNDLE, RESOURCES, format_of

_OWNER, _BINDINGS = "owner", "bindings"

_BUNDLE: Option = {
    "options": {
        "shared": {"type": "dict", "options": SHARED},
        "sources": {
            "type": "list",
            "elements": "dict",
            "required": True,
            "nonempty": True,
            "options": {"file": {"type": "str", "required": True, "judge": "object_name"}},
        },
    }
}

_SCOPE: Options = {
    "roles": {"type": "list", "elements": "str"},
    "schemas": {
        "type": "list",
        "elements": "dict",
        "options": {
            "name": {"type": "str", "required": True},
            "facets": {"type": "list", "elements": "str", "choices": [_OWNER, _BINDINGS]},
        },
    },
}

_PART: Option = {
    "options": {
        "policy": IGNORED,
        "scope": {"type": "dict", "options": _SCOPE},
        "role_pattern": SHARED["role_pattern"],
        **LISTS,
    }
}


def add_bundle(files: Files, file: str, root: Document) -> None:
    """Add what the files of a bundle declare."""
    declared = files.declared
    refuse_merged(declared.report, root)
    before = len(declared.report.problems)
    fields = Validator(declared.report, native=True).read_fields(root.content, _BUNDLE, root.path) or Fields(root.path)
    if len(declared.report.problems) > before:
        declared.mark_incomplete()
    shared: Fields = fields["shared"] or Fields(root.path)
    PgrolesBuilder(declared, shared).add_sections(shared)
    claimed: dict[tuple[str, str], str] = {}
    for item in fields.items("sources"):
        name: str | None = item.value["file"]
        if name is None:
            declared.mark_incomplete()
            continue
        path, folder = item.value.path_of("file"), os.path.dirname(file)
        part = os.path.normpath(os.path.join(folder, name))
        if not is_inside(part, folder, os.path.normpath):
            declared.report.add(path, f"{show(name)} lies outside of the bundle's folder")
            declared.mark_incomplete()
        elif files.is_listed(part):
            declared.report.add(path, f"{show(name)} is listed twice")
        else:
            for document in files.read_part(part)[:1]:
                _add_part(files, document, shared, claimed)


def _add_part(files: Files, document: Document, shared: Fields, claimed: dict[tuple[str, str], str]) -> None:
    report = files.declared.report
    if format_of(document.content) in (BUNDLE, RESOURCES):
        report.add(document.path, "is no part of a pgroles bundle")
        files.declared.mark_incomplete()
        return
    refuse_merged(report, document)
    files.secrets.add_all(find_secrets(document.content))
    fields = Validator(report, native=True).read_fields(document.content, _PART, document.path)
    if fields is not None:
        pattern = fields.values.pop("role_pattern", shared["role_pattern"])
        scope: Fields = fields.values.pop("scope", None) or Fields(fields.path_of("scope"))
        own = Fields(shared.path, {**shared.values, "role_pattern": pattern})
        _PartBuilder(files.declared, own, scope, claimed).add_sections(fields)


class _PartBuilder(PgrolesBuilder):
    """Adds what one file of a bundle declares. What lies outside of its ``scope`` is refused, as pgroles refuses it.

    ``claimed``: which file has which facet of a schema.
    """

    def __init__(
        self, declared: Declarations, shared: Fields, scope: Fields, claimed: dict[tuple[str, str], str]
    ) -> None:
        super().__init__(declared, shared)
        self._roles = set(scope.texts("roles"))
        self._facets: set[tuple[str, str]] = set()
        for item in scope.items("schemas"):
            name = item.value["name"]
            for facet in item.value.texts("facets"):
                self._facets.add((name, facet))
                first = claimed.setdefault((name, facet), item.path)
                if first != item.path:
                    what = f"the {facet} facet of the schema {show(name)}"
                    self._report.add(item.path, f"{what} is claimed twice: in {first} and in {item.path}")

    def owns(self, schema: str | None) -> bool:
        """Return whether this file manages the schema's owner."""
        return (schema, _OWNER) in self._facets

    def _check_role(self, fields: Fields, key: str) -> None:
        name = fields[key]
        if name is not None and name not in self._roles:
            message = f"lies outside of the file's scope: scope.roles has no {show(name)}"
            self._report.add(fields.path_of(key), message, role=name)

    def _check_schema(self, name: str | None, facet: str, path: str) -> None:
        if name is not None and (name, facet) not in self._facets:
            self._report.add(path, f"lies outside of the file's scope: it has not the facet {facet} of {show(name)}")

    def add_schema(self, fields: Fields) -> None:
        """Add a schema that the file may bind profiles to, or whose owner it manages."""
        if fields["profiles"] or fields["role_pattern"]:
            self._check_schema(fields["name"], _BINDINGS, fields.path)
        if fields["owner"]:
            self._check_schema(fields["name"], _OWNER, fields.path_of("owner"))
        super().add_schema(fields)

    def add_role(self, fields: Fields) -> None:
        """Add a role that is in the file's scope."""
        self._check_role(fields, "name")
        super().add_role(fields)

    def add_retirement(self, fields: Fields) -> None:
        """Retire a role that is in the file's scope."""
        self._check_role(fields, "role")
        super().add_retirement(fields)

    def add_grant(self, fields: Fields) -> None:
        """Add a rule about a schema that the file may bind profiles to."""
        target: Fields | None = fields["object"]
        if target is not None and target["type"] != "database":
            schema = target["name"] if target["type"] == "schema" else target["schema"]
            self._check_schema(schema, _BINDINGS, fields.path)
        super().add_grant(fields)

    def add_default_privilege(self, fields: Fields) -> None:
        """Add default privileges in a schema that the file may bind profiles to, or of an owner in its scope."""
        scope: Fields | None = fields["scope"]
        schema = fields["schema"] or (None if scope is None else scope["schema"])
        self._check_schema(schema, _BINDINGS, fields.path)
        if schema is None and fields["owner"] not in (None, *self._roles):
            owner = show(fields["owner"])
            message = f"lies outside of the file's scope: global rules need the owner {owner} in scope.roles"
            self._report.add(fields.path, message)
        super().add_default_privilege(fields)
