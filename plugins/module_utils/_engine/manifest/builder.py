# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Makes the policy's records of values that fit the spec, and judges what several values of one entry mean together.

An entry with a problem still adds what is usable, so that one mistake does not make others of all that refers to it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import product
from typing import Any, Callable, Optional

from ..common import privileges
from ..common.durations import parse_duration
from ..common.formatting import describe_non_string, show_value
from ..common.patterns import is_pattern
from ..common.signatures import split_signature
from ..common.text_checks import InvalidValue, check_name
from ..model.policy import (
    ATTRIBUTE_DEFAULTS,
    Assertion,
    DefaultPrivilegeEntry,
    DesiredMembership,
    DesiredRetirement,
    DesiredRole,
    DesiredSchema,
    DirectoryGroup,
    GrantEntry,
    ObjectSelector,
    TemporaryAccessPolicy,
)
from ..model.settings import parse_parameter_name
from ..validation.fields import Fields, Item
from .declarations import Binding, Declarations, Profile
from .policy_checks import explain_future
from .spec import EXTERNAL_ROLE_OPTIONS, ROLE_OPTIONS

#: The largest OID: PostgreSQL keeps them as unsigned 32-bit numbers, and 0 means none.
_OID_MAX = 4294967295

#: A schema and a name, each None if the object has none.
_Place = tuple[Optional[str], Optional[str]]


class Builder:
    """Adds what one source declares. Other tools' files have builders of their own for what means something else."""

    #: Whether rules give nothing but what they say, and make managed what they name. Files of other tools do.
    foreign = False

    #: The kinds that each type covers.
    covers: Mapping[str, tuple[str, ...]] = privileges.COVERS

    def __init__(self, declared: Declarations) -> None:
        self._declared = declared
        self._report = declared.report

    def add_sections(self, fields: Fields) -> None:
        """Add all sections of a source."""
        declared = self._declared
        declared.unreadable |= fields.broken
        for key in ("default_owner", "role_pattern"):
            if fields[key] is not None:
                declared.share(key, fields[key], fields.path_of(key))
        self.name_role(fields, "default_owner")
        for name, profile in (fields["profiles"] or {}).items():
            self.add_profile(name, profile)
        for section, add in (
            ("schemas", self.add_schema),
            ("memberships", self.add_membership),
            ("roles", self.add_role),
            ("grants", self.add_grant),
            ("default_privileges", self.add_default_privilege),
            ("retirements", self.add_retirement),
            ("assertions", self.add_guarantee),
        ):
            for item in fields.items(section):
                add(item.value)
        declared.ignore_roles += fields.texts("ignore_roles")

    def name_role(self, fields: Fields, key: str) -> str | None:
        """Return the role under a key, and remember that the manifest names it."""
        return next(iter(self.name_roles(fields, key)), None)

    def name_roles(self, fields: Fields, key: str) -> tuple[str, ...]:
        """Return the roles under a key, and remember that the manifest names them."""
        items = fields.items(key)
        self._declared.named_roles += [(item.value, item.path) for item in items if item.value != privileges.PUBLIC]
        return tuple(item.value for item in items)

    # -- schemas and profiles --

    def add_schema(self, fields: Fields) -> None:
        """Add an entry of ``schemas``."""
        owner, owner_path = self.name_role(fields, "owner"), fields.path_of("owner")
        missing = owner_path if fields.omitted("owner") else None
        creators = self.name_roles(fields, "creators")
        for name in fields.texts("name"):
            schema = DesiredSchema(name, fields.path, owner, creators=creators, spares_public=self.foreign)
            self._declared.add_schema(schema, owner_path)
            # Without its own pattern the names of the roles are not known.
            for item in () if "role_pattern" in fields.broken else fields.items("profiles"):
                self._declared.bindings.append(Binding(item.value, name, item.path, fields["role_pattern"], missing))

    def add_profile(self, name: str, fields: Fields) -> None:
        """Add an entry of ``profiles``."""
        rules = [rule for item in fields.items("grants") for rule in self._read_rules(item.value, (), in_profile=True)]
        defaults = [
            rule
            for item in fields.items("default_privileges")
            for rule in self._read_default_rules(item.value, ("",), None)
        ]
        role = DesiredRole(
            "",
            fields.path,
            generated=True,
            config=fields["config"],
            attributes=self.read_attributes(fields),
            profile=name,
        )
        self._declared.profiles.setdefault(name, Profile(role, tuple(rules), tuple(defaults)))
        self._declared.declare_once("profile", name, fields.path)

    def read_attributes(self, fields: Fields) -> dict[str, Any]:
        """Return the attributes that an entry gives a role."""
        expiries = [time for time in (fields["password_valid_until"], fields["until"]) if isinstance(time, datetime)]
        expiry = min(expiries) if expiries else fields["password_valid_until"]
        given = {**fields.values, "valid_until": expiry}
        return {name: given[name] for name in ATTRIBUTE_DEFAULTS if given.get(name) is not None}

    # -- roles and memberships --

    def add_role(self, fields: Fields) -> None:
        """Add an entry of ``roles``."""
        name: str | None = fields["name"]
        if name is None:
            return
        external = bool(fields["external"])
        if privileges.is_predefined(name) and not external and "external" not in fields.broken:
            message = (
                f"{show_value(name)} is reserved: names that begin with pg_ are PostgreSQL's own. It can be named in grants"
                " and memberships without being declared, or be declared with external: true"
            )
            self._report.add(fields.path_of("name"), message, role=name)
        for key in ROLE_OPTIONS:
            if external and key not in EXTERNAL_ROLE_OPTIONS and not fields.omitted(key):
                message = f"an external role takes no {key}: something else decides about it"
                self._report.add(fields.path_of(key), message, role=name)
        self._declared.add_role(
            DesiredRole(
                name,
                fields.path,
                external=external,
                additive=fields["privilege_reconciliation"] == "additive",
                comment=fields["comment"],
                config=fields["config"],
                attributes=self.read_attributes(fields),
                until=fields["until"],
                password_encryption=fields["password_encryption"] or "scram-sha-256",
                has_password_source=bool(fields["password"]),
                temporary_access=self._read_lending(fields["temporary_access"]),
            )
        )
        if fields["member_of"] is not None:
            self.add_groups(name, fields, "member_of")

    def _read_lending(self, fields: Fields | None) -> TemporaryAccessPolicy | None:
        if fields is None or fields.broken:
            return None
        return TemporaryAccessPolicy(self.name_roles(fields, "eligible"), parse_duration(fields["max_duration"]))

    def add_groups(self, name: str, fields: Fields, key: str) -> None:
        """Add all memberships of a role."""
        self._declared.member_of.setdefault(name, fields.path_of(key))
        self._add_edges(fields.items(key), member=name)

    def add_members(self, name: str, fields: Fields, key: str) -> None:
        """Add all members of a role."""
        self._declared.stanzas.setdefault(name, fields.path_of(key))
        self._declared.exclusive.add(name)
        self._add_edges(fields.items(key), group=name)

    def add_membership(self, fields: Fields) -> None:
        """Add an entry of ``memberships``."""
        for group in self.name_roles(fields, "role"):
            self._declared.stanzas.setdefault(group, fields.path)
            if fields["exclusive"]:
                self._declared.exclusive.add(group)
            if fields["manage_logins"]:
                people = DirectoryGroup(bool(fields["terminate_sessions"]), fields.texts("except"))
                self._declared.people[group] = people.merge(self._declared.people.get(group))
            self._add_edges(fields.items("members"), group=group)

    def _add_edges(self, items: Iterable[Item], group: str | None = None, member: str | None = None) -> None:
        for item in items:
            options = item.value
            if not isinstance(options, Fields):
                options = Fields(item.path)
                options.put("name", item.value, item.path)
            name = self.name_role(options, "name")
            if name is not None:
                self._declared.add_edge(self.read_edge(group or name, member or name, options))

    def read_edge(self, group: str, member: str, options: Fields) -> DesiredMembership:
        """Return a membership with the options that are beside the name."""
        admin = bool(options["admin"])
        self._check_end(options, "admin", "set")
        if options["until"] is not None and options["inherit"] is False:
            message = "gives nothing beside until, because such members cannot SET ROLE: leave one out"
            self._report.add(options.path_of("inherit"), message)
        edge = DesiredMembership(group, member, options.path, admin, options["inherit"], options["set"])
        return replace(edge, until=options["until"])

    def add_retirement(self, fields: Fields) -> None:
        """Add an entry of ``retirements``."""
        role: str | None = fields["role"]
        heir: str | None = fields["reassign_owned_to"]
        if role is None:
            return
        if privileges.is_predefined(role) or privileges.is_provider(role):
            whose = "PostgreSQL's own" if privileges.is_predefined(role) else "one of a managed service"
            self._report.add(fields.path_of("role"), f"{show_value(role)} cannot be retired: it is {whose}", role=role)
        if heir == role:
            message = f"{show_value(role)} cannot inherit from itself"
            self._report.add(fields.path_of("reassign_owned_to"), message, role=role)
        else:
            self.name_role(fields, "reassign_owned_to")
        drop_owned = heir is not None if fields["drop_owned"] is None else bool(fields["drop_owned"])
        retirement = DesiredRetirement(role, fields.path, heir, drop_owned, bool(fields["terminate_sessions"]))
        self._declared.retirements.setdefault(role, retirement)
        self._declared.declare_once("retirement of", role, fields.path, role)

    def add_guarantee(self, fields: Fields) -> None:
        """Add an entry of ``assertions``."""
        given = {key for key in ("only", "may", "is", "role", "may_not", "tables_have") if not fields.omitted(key)}
        valid = ({"only", "may"}, {"only", "is"}, {"role", "may_not"}, {"tables_have"}, {"only", "tables_have"})
        if given not in valid:
            forms = "only with may, only with is, role with may_not, or tables_have"
            self._report.add(fields.path, f"must have {forms}, not {', '.join(sorted(given)) or 'none of them'}")
            return
        verb = next((fields[key] for key in ("may", "is", "may_not", "tables_have") if fields[key] is not None), None)
        named = [item.value if isinstance(item.value, Fields) else None for item in fields.items("only")]
        only = tuple(
            name
            for item, entry in zip(fields.items("only"), named)
            for name in (self.name_roles(entry, "name") if entry else (item.value,))
        )
        self._declared.named_roles += [(item.value, item.path) for item, e in zip(fields.items("only"), named) if not e]
        ends = tuple((entry["name"], entry["until"]) for entry in named if entry and entry["until"] is not None)
        role = self.name_role(fields, "role")
        if verb is not None and not fields.broken:
            places = _read_guaranteed([fields["object"]]) or (ObjectSelector(),)
            allowed = _read_guaranteed(fields.texts("allow"))
            self._declared.assertions.append(Assertion(fields.path, verb, only, role, places, allowed, ends))

    # -- rules --

    def add_grant(self, fields: Fields) -> None:
        """Add an entry of ``grants``."""
        roles = self.name_roles(fields, "role")
        self.add_rules(self._read_rules(fields, roles))

    def add_rules(self, rules: Iterable[GrantEntry]) -> None:
        """Add rules, and what they make managed in files of other tools."""
        for rule in rules:
            self._declared.rules.append(rule)
            if self.foreign and rule.present and rule.roles != (privileges.PUBLIC,):
                kind, name = (rule.kind, rule.name) if rule.schema is None else ("schema", rule.schema)
                self._declared.claims.append((kind, name, rule.source))

    def add_default_privilege(self, fields: Fields) -> None:
        """Add an entry of ``default_privileges``."""
        self.name_roles(fields, "owner")
        if fields.omitted("owner"):
            why = "default privileges belong to the role that creates the objects"
            self._declared.ownerless.setdefault(fields.path_of("owner"), why)
        for item in fields.items("grant"):
            rules = self._read_default_rules(item.value, self.name_roles(item.value, "role"), fields)
            self.add_default_rules([] if "owner" in fields.broken else rules)

    def add_default_rules(self, rules: Iterable[DefaultPrivilegeEntry]) -> None:
        """Add default rules, and what they make managed in files of other tools."""
        for rule in rules:
            self._declared.default_rules.append(rule)
            if self.foreign and rule.present and rule.role != privileges.PUBLIC and rule.schema is not None:
                self._declared.claims.append(("schema", rule.schema, rule.source))

    def _read_rules(self, fields: Fields, roles: tuple[str, ...], *, in_profile: bool = False) -> list[GrantEntry]:
        """Return the rules of an entry: one for each type, schema and name."""
        target: Fields | None = fields["object"]
        types = () if target is None else target.texts("type")
        columns = tuple(sorted(set(fields.texts("columns"))))
        option = self._read_grant_option(fields, roles)
        if not (roles or in_profile or fields["exclusive"] or "role" in fields.broken):
            self._report.add(
                fields.path_of("role"), "must not be empty, unless exclusive: true takes it from all roles"
            )
        rules: list[GrantEntry] = []
        for type_ in types:
            kinds = self.covers[type_]
            if columns and not privileges.KINDS[kinds[0]].column_privileges:
                listed = ", ".join(name for name, (kind, *_) in privileges.COVERS.items() if _has_columns(kind))
                self._report.add(fields.path_of("columns"), f"is only for {listed}, not for the type {type_}")
                continue
            names = self._read_privileges(fields, type_, on_columns=not fields.omitted("columns"))
            places = self._read_places(target or fields, type_, in_profile=in_profile)
            if columns or fields.omitted("columns"):
                present = fields["state"] != "absent"
                rule = GrantEntry(
                    roles, names, kinds, None, None, fields.path, present, columns, option, without_implied=self.foreign
                )
                rule = replace(rule, future=fields["future"], excepted=target.texts("except") if target else ())
                rule = replace(rule, exclusive=bool(fields["exclusive"]), until=fields["until"])
                rules += (replace(rule, schema=schema, name=name) for schema, name in places)
        self._check_end(fields, "exclusive", "with_grant_option", "state")
        if fields["exclusive"] and fields["state"] == "absent":
            self._report.add(fields.path_of("exclusive"), "gives nothing beside state: absent: leave one out")
        for rule in rules:
            self._check_future(fields, rule, in_profile=in_profile)
        return rules

    def _check_end(self, fields: Fields, *keys: str) -> None:
        """Report what makes no sense beside an end, or could outlive it."""
        for key in keys if fields["until"] is not None else ():
            if fields[key] not in (None, False, "present"):
                self._report.add(fields.path_of(key), "does not go with until: leave one out")

    def _check_future(self, fields: Fields, rule: GrantEntry, *, in_profile: bool) -> None:
        """Report a line that cannot say what becomes of later objects, or has to and does not."""
        if rule.excepted and not is_pattern(rule.name):
            self._report.add(fields.path_of("object"), "except is only for a name with *: leave it out")
        elif rule.future and not (replace(rule, schema="") if in_profile else rule).can_cover_future:
            message = (
                'is only for name: "*", without columns and with the type table, sequence, function or type, because'
                " default privileges cannot tell more. Leave it out: later objects wait for the next run"
            )
            self._report.add(fields.path_of("future"), message)
        elif rule.excepted and rule.future is None and rule.name == "*" and rule.present:
            self._report.add(fields.path_of("future"), f"is required beside except: {explain_future(rule.kind)}")

    def _read_places(self, fields: Fields, type_: str, *, in_profile: bool) -> list[_Place]:
        """Return the schemas and names of the objects of a line, none if they are not usable."""
        kind = privileges.COVERS[type_][0]
        names: list[str | None] = []
        wrong = dict(_find_misplaced(fields, type_, in_profile))
        for item in () if "name" in wrong else fields.items("name"):
            try:
                names.append(_read_name(kind, item.value))
            except InvalidValue as exc:
                self._report.add(item.path, str(exc))
        for key, message in wrong.items():
            self._report.add(fields.path_of(key), message)
        if wrong or fields.broken:
            return []
        if fields.omitted("name"):
            names = [None]
        schemas: Sequence[str | None] = fields.texts("schema") or (None,)
        return list(product(schemas, names))

    def _read_default_rules(
        self, fields: Fields, roles: Sequence[str], entry: Fields | None
    ) -> list[DefaultPrivilegeEntry]:
        """Return the rules of an item of ``grant`` in ``default_privileges``, or of a profile if there is no entry."""
        option = self._read_grant_option(fields, roles)
        present = fields["state"] != "absent"
        owners: Sequence[str] = () if entry is None else entry.texts("owner")
        schemas: Sequence[str | None] = () if entry is None else entry.texts("schema")
        in_schema = entry is None or not entry.omitted("schema")
        rules: list[DefaultPrivilegeEntry] = []
        for kind in fields.texts("on_type"):
            names = self._read_privileges(fields, kind)
            problem = self._find_default_problem(kind, roles, entry, in_schema=in_schema, present=present)
            if problem is not None:
                self._report.add(fields.path_of(problem[0]), problem[1])
                continue
            rules += (
                DefaultPrivilegeEntry(owner, schema, kind, role, names, fields.path, present, option, self.foreign)
                for owner, schema, role in product(owners or ("",), schemas or (None,), roles)
            )
        return rules

    def _find_default_problem(
        self, kind: str, roles: Sequence[str], entry: Fields | None, *, in_schema: bool, present: bool
    ) -> tuple[str, str] | None:
        """Return a key and what is wrong with it."""
        built_in = ", ".join(sorted(privileges.KINDS[kind].public))
        if in_schema and kind in ("schema", "large_object"):
            one = kind.replace("_", " ")
            advice = "write the line under default_privileges" if entry is None else "leave the schema out"
            return "on_type", f"a {one} is not in a schema, so its default privileges are for all schemas: {advice}"
        if in_schema and not present and privileges.PUBLIC in roles and built_in:
            return (
                "state",
                f"the {built_in} that PUBLIC has on every new {kind} cannot be taken in one schema, because PostgreSQL"
                " only adds default privileges there: leave the schema out",
            )
        return None

    def _read_grant_option(self, fields: Fields, roles: Sequence[str]) -> bool | None:
        option: bool | None = fields["with_grant_option"]
        if option and privileges.PUBLIC in roles:
            message = "PUBLIC cannot have the grant option, only a role can: leave it out"
        elif option and fields["state"] == "absent":
            message = (
                "cannot be true with state: absent. To revoke only the grant option, remove state and set"
                " with_grant_option: false. To revoke the privileges too, remove with_grant_option"
            )
        else:
            return option
        self._report.add(fields.path_of("with_grant_option"), message)
        return None

    def _read_privileges(self, fields: Fields, type_: str, *, on_columns: bool = False) -> frozenset[str]:
        """Return the privileges of a line as the catalog spells them. ALL swallows the others.

        On columns ALL is resolved here: they have the same privileges on every server.
        """
        names = {privileges.canonical_privilege(text) for text in fields.texts("privileges")}
        table = privileges.KINDS[privileges.COVERS[type_][0]]
        known = [name for name in table.privileges if not on_columns or name in table.column_privileges]
        every = [*known, privileges.ALL]
        for item in fields.items("privileges"):
            if privileges.canonical_privilege(item.value) not in every:
                what = "columns, which have" if on_columns else f"the type {type_}, which has"
                message = f"{show_value(item.value)} is not a privilege of {what} {', '.join(every)}"
                if "," in item.value:
                    message = f"{show_value(item.value)} is one text: write a list, [{item.value}]"
                self._report.add(item.path, message)
        if privileges.ALL not in names:
            return frozenset(names)
        return frozenset(known if on_columns else {privileges.ALL})


def _read_guaranteed(items: Iterable[Fields | None]) -> tuple[ObjectSelector, ...]:
    """Return the places that objects of assertions mean."""
    return tuple(
        ObjectSelector(type_, schema, name, item.texts("except"))
        for item in items
        if item is not None
        for type_, schema, name in product(*(item.texts(key) or (None,) for key in ("type", "schema", "name")))
    )


# ---- objects -------------------------------------------------------------------------------------------------------


def _has_columns(kind: str) -> bool:
    return bool(privileges.KINDS[kind].column_privileges)


def _find_misplaced(fields: Fields, type_: str, in_profile: bool) -> Iterator[tuple[str, str]]:
    """Return the keys that an object of this type must have and does not, or the other way round, with what to say."""
    kind = privileges.KINDS[privileges.COVERS[type_][0]]
    in_schema = kind.in_schema
    if in_profile and type_ == "schema":
        if not fields.omitted("name"):
            yield "name", "in a profile, the type schema means the schema that uses it: leave the name out"
    elif in_profile and not in_schema:
        yield "type", f"a profile's objects are in its schema, a {type_} is not: write the line under grants"
    else:
        if in_schema and not in_profile and fields.omitted("schema"):
            yield "schema", f"is required: a {type_} is in a schema"
        if not in_schema and not fields.omitted("schema"):
            advice = "write it as name" if type_ == "schema" else "leave it out"
            yield "schema", f"a {type_} is not in a schema: {advice}"
        if type_ != "database" and fields.omitted("name"):
            every = ', or "*" for all in the schema' if in_schema else ""
            yield "name", f"is required: the {type_}'s name{every}"


def _read_name(kind: str, raw: str | int) -> str:
    """Return an object's name as the catalog has it, or a pattern. Raises Refused."""
    if isinstance(raw, int) and kind != "large_object":
        raise InvalidValue(describe_non_string(raw))
    if is_pattern(raw):
        if "(" in str(raw) and kind == "function":
            raise InvalidValue("a pattern for functions has no argument types: it matches their bare names")
        if not privileges.KINDS[kind].in_schema and kind != "schema":
            raise InvalidValue(f"a pattern is only for schemas and what is in them: write the {kind}'s name")
        return str(raw)
    return _NAMES.get(kind, check_name)(str(raw))


def _routine(text: str) -> str:
    # Which routine a signature means is the server's to say.
    name = _routine_name(text)
    if name is None:
        raise InvalidValue(
            f"{show_value(text)} is not a routine: write name(argument types), or a bare name where only one has it"
        )
    check_name(name)
    return text


def _routine_name(text: str) -> str | None:
    """Return the name before the arguments; None if the text is neither ``name`` nor ``name(...)``."""
    for name, _arguments in split_signature(text):
        if len(name) > 1 and name.startswith('"') and name.endswith('"'):
            name = name[1:-1].replace('""', '"')
        # f(int)(int) is a slip of the pen, not a routine called f(int).
        return None if ")" in name else name.strip() or None
    return None if "(" in text or ")" in text else text


def _oid(text: str) -> str:
    number = int(text) if re.fullmatch("[0-9]{1,20}", text) else 0
    if not 1 <= number <= _OID_MAX:
        raise InvalidValue(
            f"{show_value(text)} is not a large object's OID: write a whole number between 1 and {_OID_MAX}"
        )
    return str(number)


#: How names are judged and spelled that are not just names.
_NAMES: Mapping[str, Callable[[str], str]] = {
    "function": _routine,
    "parameter": parse_parameter_name,
    "large_object": _oid,
}
