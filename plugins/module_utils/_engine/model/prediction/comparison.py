# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the roles, memberships, settings, owners and privileges of two snapshots."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple, Optional

from ...common.privileges import KINDS
from ..acl import Acl
from ..acl_lookup import list_shared_groups
from ..inheritance import TableName
from ..objects import Object, ObjectGroup
from ..policy import ATTRIBUTE_DEFAULTS
from ..settings import fold_name, parse_stored_value
from ..snapshot import Snapshot
from .defaults import find_layer_acl, read_layers


class CatalogFact(NamedTuple):
    """Something that the catalogs say about a role or an object. Roles are named, because OIDs cannot be predicted.

    Attributes:
        text: A noun phrase, such as ``SELECT for app from owner``.
        roles: The role that it applies to, followed by the group if it is a membership.
        value: The value of a setting, comment or label, which may be a secret and must not be shown.
    """

    text: str
    roles: tuple[str, ...]
    value: object = None


class Discrepancy(NamedTuple):
    """A fact that only one of two snapshots has.

    Attributes:
        subject: The role, membership, setting, object or default privileges, such as ``table sales.orders``.
        fact: The fact.
        added: Whether it is the second snapshot that has it.
        extension: Whether the subject belongs to an extension.
        name: The subject's qualified name, if it is in a schema.
    """

    subject: str
    fact: CatalogFact
    added: bool
    extension: bool = False
    name: TableName | None = None


#: The group of each of an object's columns by name, and of the object itself under the key None.
_Groups = dict[Optional[str], ObjectGroup]


def compare_snapshots(old: Snapshot, new: Snapshot) -> list[Discrepancy]:
    """Return the differences in a stable order. Passwords, and objects that only one snapshot has, are ignored."""
    old_facts = set(_list_role_facts(old))
    new_facts = set(_list_role_facts(new))
    differences = [Discrepancy(*item, added=item in new_facts) for item in old_facts ^ new_facts]
    differences += _compare_default_privileges(old, new)
    differences += _compare_objects(old, new)
    return sorted(differences, key=lambda difference: (difference.subject, difference.fact.text, difference.added))


def _list_role_facts(state: Snapshot) -> Iterator[tuple[str, CatalogFact]]:
    for role in state.roles.values():
        subject = f"role {role.name}"
        roles = (role.name,)
        yield subject, CatalogFact("role", roles)
        for attribute, default in ATTRIBUTE_DEFAULTS.items():
            value = getattr(role, attribute)
            if value != default:
                yield subject, CatalogFact(f"attribute {attribute} = {str(value).lower()}", roles)
        if role.comment:
            yield subject, CatalogFact("comment", roles, role.comment)
        labels = role.security_labels.items()
        yield from ((subject, CatalogFact(f"security label for {name}", roles, label)) for name, label in labels)
        for text, settings in (("value", role.config), ("value in this database", role.database_config)):
            for name, stored in settings.items():
                yield (
                    f"setting {fold_name(name)} of {subject}",
                    CatalogFact(text, roles, parse_stored_value(name, stored)),
                )

    for row in state.memberships:
        member = state.ref(row.member).name
        group = state.ref(row.group).name
        text = "grant"
        if state.server.version >= 16:
            text += f" from {state.ref(row.grantor).name}"
        if row.options:
            text += f" with {', '.join(sorted(row.options)).upper()}"
        yield f"membership of {member} in {group}", CatalogFact(text, (member, group))


def _describe_acl(acl: Acl, state: Snapshot, column: str | None = None) -> set[CatalogFact]:
    facts = set()
    for entry, grantable in acl.entries.items():
        grantee = state.ref(entry.grantee).name
        privilege = entry.privilege if column is None else f"{entry.privilege} ({column})"
        text = f"{privilege} for {grantee} from {state.ref(entry.grantor).name}"
        facts.add(CatalogFact(text, (grantee,)))
        if grantable:
            facts.add(CatalogFact(f"grant option of {text}", (grantee,)))
    return facts


def _compare_default_privileges(old: Snapshot, new: Snapshot) -> Iterator[Discrepancy]:
    old_layers = read_layers(old)
    new_layers = read_layers(new)
    named = {(old.ref(owner).name, schema, kind) for owner, schema, kind in old_layers}
    named.update((new.ref(owner).name, schema, kind) for owner, schema, kind in new_layers)
    for name, schema, kind in named:
        old_owner = old.role_oid(name)
        new_owner = new.role_oid(name)
        if new_owner is None or kind not in KINDS:
            continue
        # A missing row stands for the built-in defaults.
        old_facts = set()
        if old_owner is not None:
            old_facts = _describe_acl(find_layer_acl((old_owner, schema, kind), old_layers, old.server.version), old)
        new_facts = _describe_acl(find_layer_acl((new_owner, schema, kind), new_layers, new.server.version), new)
        subject = f"default privileges of {name} on {kind.replace('_', ' ')}s"
        if schema is not None:
            subject += f" in schema {schema}"
        for fact in old_facts ^ new_facts:
            yield Discrepancy(subject, fact, fact in new_facts)


def _compare_objects(old: Snapshot, new: Snapshot) -> Iterator[Discrepancy]:
    old_objects = _index_objects(old)
    # Most objects share their ACLs with many others.
    compared: dict[object, list[tuple[CatalogFact, bool]]] = {}
    for key, (item, new_groups) in _index_objects(new).items():
        if key not in old_objects or None not in new_groups:
            continue
        _item, old_groups = old_objects[key]
        pair = (tuple(map(id, old_groups.values())), tuple(map(id, new_groups.values())))
        if pair not in compared:
            old_facts = _describe_object(old_groups, old)
            new_facts = _describe_object(new_groups, new)
            compared[pair] = [(fact, fact in new_facts) for fact in old_facts ^ new_facts]
        for fact, added in compared[pair]:
            group = new_groups[None]
            name = None if group.schema is None else TableName(new.schemas[group.schema].name, item.label)
            yield Discrepancy(
                f"{group.kind.replace('_', ' ')} {name or item.label}", fact, added, group.extension, name
            )


def _index_objects(state: Snapshot) -> dict[object, tuple[Object, _Groups]]:
    objects: dict[object, tuple[Object, _Groups]] = {}
    for group in (*list_shared_groups(state), *state.groups):
        for item in group.members.objects():
            # A plan can create a schema or the ACL of a parameter, and with it their OIDs.
            key = (group.kind, item.name if group.schema is None else item.oid)
            _item, groups = objects.setdefault(key, (item, {}))
            groups[group.column] = group
    return objects


def _describe_object(groups: _Groups, state: Snapshot) -> set[CatalogFact]:
    facts = set()
    for column, group in groups.items():
        owner = state.ref(group.owner).name
        facts.add(CatalogFact(f"owner {owner}", (owner,)))
        facts |= _describe_acl(group.acl, state, column)
    return facts
