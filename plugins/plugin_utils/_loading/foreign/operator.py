# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What resources of the operator postgresql.aboutbits.it declare.

Each field means what the operator does for it, also where it is omitted. Every path
is that of the resource as it was written: ``access.yml: document 3 (Role app): spec.flags.inRole[0]``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from ....module_utils._engine.common import privileges
from ....module_utils._engine.common.formatting import describe_value, show_value
from ....module_utils._engine.common.suggestions import Suggester
from ....module_utils._engine.common.text_checks import CHECKS, InvalidValue
from ....module_utils._engine.manifest.builder import Builder
from ....module_utils._engine.manifest.declarations import Cluster, Declarations
from ....module_utils._engine.model.policy import (
    DefaultPrivilegeEntry,
    DesiredMembership,
    DesiredRole,
    DesiredSchema,
    ExpectedDatabase,
    GrantEntry,
)
from ....module_utils._engine.validation.fields import Fields
from ....module_utils._engine.validation.options import IGNORED
from ....module_utils._engine.validation.validator import Validator
from ..document import Document
from ..file_set import Files
from .operator_spec import API_VERSION, CONNECTION, FLAGS, KINDS
from .secrets import find_misplaced


def add_operator_resources(files: Files, documents: Iterable[Document]) -> None:
    """Add what the operator's resources in a file declare."""
    builder = OperatorBuilder(files.declared)
    for document in documents:
        spec = document.content.get("spec")
        if document.content.get("kind") == "Role" and isinstance(spec, Mapping):
            files.secrets.add_all(find_misplaced(spec, KINDS["Role"]["options"]))
    for document in documents:
        builder.add_resource(document)


class OperatorBuilder(Builder):
    """Adds what the resources of one file declare."""

    foreign = True

    def __init__(self, declared: Declarations) -> None:
        super().__init__(declared)
        #: By kind, namespace and name.
        self._resources: dict[tuple[str, str, str], str] = {}
        self._add = {
            "Role": self.add_role,
            "Schema": self.add_schema,
            "Grant": self.add_grant,
            "DefaultPrivilege": self.add_default_privilege,
            "Database": self.add_database,
        }

    def add_resource(self, document: Document) -> None:
        """Add what one resource declares."""
        content, path = document.content, document.path
        version, kind = content.get("apiVersion"), content.get("kind")
        known = (*KINDS, CONNECTION)
        if version != API_VERSION:
            self._report.add(f"{path}apiVersion", f"{show_value(version)} is not known; known is {API_VERSION}")
        elif not isinstance(kind, str) or kind not in known:
            near = isinstance(kind, str) and Suggester(known).hint(kind)
            advice = near or f"; known here: {', '.join(known)}"
            self._report.add(f"{path}kind", f"unknown kind {show_value(kind)}{advice}")
        else:
            metadata = self._read_metadata(content, path)
            fields = None if kind == CONNECTION else self._read_spec(content, kind, path)
            if fields is not None:
                self._add_whereabouts(fields, metadata)
                self._add[kind](fields)
            if fields is not None or kind != "Role":
                return
        # What could not be read may be a role that others name.
        self._declared.unreadable.add("roles")

    def _read_spec(self, content: Mapping[Any, Any], kind: str, path: str) -> Fields | None:
        spec = content.get("spec")
        name = spec.get("name" if kind == "Role" else "role") if isinstance(spec, Mapping) else None
        role = name if isinstance(name, str) else None
        validator = Validator(self._report, native=True, role=role, secret=kind == "Role")
        options = {
            **dict.fromkeys(("apiVersion", "kind", "metadata", "status"), IGNORED),
            "spec": {"type": "dict", "required": True, **KINDS[kind]},
        }
        fields = validator.read_fields(content, {"options": options}, path)
        return None if fields is None else fields["spec"]

    def _read_metadata(self, content: Mapping[Any, Any], path: str) -> Mapping[Any, Any]:
        """The metadata. A resource must not be on its way out, nor there twice: Kubernetes keeps the last of them."""
        metadata = {} if content.get("metadata") is None else content["metadata"]
        if not isinstance(metadata, Mapping):
            self._report.add(f"{path}metadata", f"must be a dict, not {describe_value(metadata)}")
            return {}
        if metadata.get("deletionTimestamp") is not None:
            self._report.add(
                f"{path}metadata.deletionTimestamp",
                "says that the resource is being deleted, so nothing of it is to be there: take it out of the file",
            )
        name = metadata.get("name")
        first = self._resources.setdefault((content["kind"], str(metadata.get("namespace")), str(name)), path)
        if isinstance(name, str) and first != path:
            self._report.add(
                f"{path}metadata.name",
                f"the {content['kind']} {show_value(name)} stands in {first[:-2]} as well, and Kubernetes would keep only the"
                " one that is applied last",
            )
        return metadata

    def _add_whereabouts(self, fields: Fields, metadata: Mapping[Any, Any]) -> None:
        """Add which cluster and which database the resource is for."""
        cluster: Fields | None = fields["clusterRef"]
        if cluster is not None and cluster["name"] is not None:
            own = metadata.get("namespace")
            namespace = cluster["namespace"] or (own if isinstance(own, str) else None)
            self._declared.clusters.append(Cluster(cluster["name"], namespace, cluster.path))
        # A database's own privileges are the cluster's business: they can be granted from anywhere.
        if fields["database"] is not None and fields["objectType"] != "database":
            database = ExpectedDatabase(fields["database"], fields.path_of("database"), connected=True)
            self._declared.databases.append(database)

    def add_role(self, fields: Fields) -> None:
        """Add a Role. Its lists of groups and members are complete, also if they are omitted."""
        name: str | None = fields["name"]
        if name is None:
            self._declared.unreadable.add("roles")
            return
        if privileges.is_predefined(name):
            message = f"{show_value(name)} is reserved: names that begin with pg_ are PostgreSQL's own"
            self._report.add(fields.path_of("name"), message, role=name)
        flags: Fields = fields["flags"] or Fields(fields.path_of("flags"))
        attributes = {ours: flags[theirs] for theirs, ours in FLAGS.items() if flags[theirs] is not None}
        named = not fields.omitted("passwordSecretRef")
        if named:
            attributes["login"] = True
        # The operator removes a comment that the resource does not have, and an empty one is none to it.
        comment = (fields["comment"] or "") if (fields["comment"] or "").strip() else ""
        role = DesiredRole(name, fields.path, comment=comment, attributes=attributes, login_key="passwordSecretRef")
        role = replace(role, has_password_source=named)
        role = replace(role, password_encryption=fields["passwordEncryption"] or role.password_encryption)
        self._declared.add_role(role)
        for key in ("inRole", "role"):
            flags.values.setdefault(key, ())
        self.add_groups(name, flags, "inRole")
        self.add_members(name, flags, "role")

    def read_edge(self, group: str, member: str, options: Fields) -> DesiredMembership:
        """Return a membership that a new member inherits if it has INHERIT."""
        return replace(super().read_edge(group, member, options), inherit_by_attribute=True)

    def add_schema(self, fields: Fields) -> None:
        """Add a Schema."""
        owner = self.name_role(fields, "owner")
        if fields["name"] is not None:
            schema = DesiredSchema(fields["name"], fields.path, owner, spares_public=True)
            self._declared.add_schema(schema, fields.path_of("owner"))

    def add_database(self, fields: Fields) -> None:
        """Add a Database, which has to be there with its owner."""
        if fields["name"] is not None:
            self._declared.databases.append(ExpectedDatabase(fields["name"], fields.path, owner=fields["owner"]))

    def add_grant(self, fields: Fields) -> None:
        """Add a Grant: a rule for each object."""
        role = self.name_role(fields, "role")
        kind: str | None = fields["objectType"]
        names = self._read_names(fields, kind)
        schema = self._read_schema(fields, kind, without="database")
        if kind is None:
            return
        # GRANT ON TABLE takes views as well, and no resource says which it is.
        rule = GrantEntry(
            (role or "",), names, privileges.COVERS[kind], schema, None, fields.path, without_implied=True
        )
        rules = list(self._read_objects(fields, rule))
        if role is not None and names:
            self.add_rules(rules)

    def _read_objects(self, fields: Fields, rule: GrantEntry) -> Iterator[GrantEntry]:
        """A rule for each object of a Grant, none if it does not say in a usable way what it is about."""
        kind, items, path = rule.kind, fields.items("objects"), fields.path_of("objects")
        if kind in ("database", "schema"):
            name = fields["database"] if kind == "database" else rule.schema
            if items:
                self._report.add(path, f"must not be there for a {kind}, which the key {kind} names: leave it out")
            elif name is not None:
                yield replace(rule, schema=None, name=name, object_path=fields.path_of(kind))
        elif fields.omitted("objects"):
            self._report.add(path, f"is required: the names of {kind}s, or [] for every one in the schema")
        elif any(item.value == "*" for item in items):
            self._report.add(path, f"'*' would be a {kind} of this name: write [] for every {kind} in the schema")
        elif rule.schema is not None and "objects" not in fields.broken:
            if not items:
                yield replace(rule, name="*", object_path=path)
            for item in items:
                yield replace(rule, name=item.value, object_path=item.path)

    def add_default_privilege(self, fields: Fields) -> None:
        """Add a DefaultPrivilege."""
        role, owner = self.name_role(fields, "role"), self.name_role(fields, "owner")
        kind: str | None = fields["objectType"]
        names = self._read_names(fields, kind)
        schema = self._read_schema(fields, kind, without="schema")
        if role and owner and kind and names and (schema is not None or kind == "schema"):
            self.add_default_rules(
                [DefaultPrivilegeEntry(owner, schema, kind, role, names, fields.path, without_implied=True)]
            )

    def _read_schema(self, fields: Fields, kind: str | None, without: str) -> str | None:
        """The schema of a Grant or a DefaultPrivilege, which every kind of object has but one."""
        # Older versions of the operator want an empty one where there is none.
        name: str | None = fields["schema"] or None
        if kind is None or "schema" in fields.broken or (kind == without and name is None):
            return None
        if kind == without:
            message = f"must not be there for the objectType {kind}: leave it out"
        elif name is None:
            message = f"is required for the objectType {kind}"
        else:
            try:
                return str(CHECKS["schema"](name))
            except InvalidValue as exc:
                message = str(exc)
        self._report.add(fields.path_of("schema"), message, role=fields["role"])
        return None

    def _read_names(self, fields: Fields, kind: str | None) -> frozenset[str]:
        """The privileges that the operator has for the kind. It has no ALL, and no TEMP."""
        names = {item.value.upper(): item for item in fields.items("privileges")}
        if kind is None:
            return frozenset(names)
        known = [name.lower() for name in privileges.KINDS[kind].privileges]
        for item in names.values():
            if item.value.lower() not in known:
                listed = ", ".join(known) + Suggester(known).hint(item.value)
                message = f"{show_value(item.value)} is not a privilege of the objectType {kind}, which has {listed}"
                self._report.add(item.path, message, role=fields["role"])
        return frozenset(names)
