# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What a manifest may contain: the one description behind the argument spec, the validator and the documentation.

An option is written as AnsibleModule wants it, plus keys that only this collection reads:

- ``description``: paragraphs in Ansible's markup. ``in_effect``: what an omitted option means.
- ``judge``: what kind of text it is, by its name in ``text_checks.CHECKS`` or as a function. ``or_number``: a whole
  number may stand for the text. ``minimum``, ``maximum``: of a number. ``nonempty``: an empty list is an error.
  ``values``: the options of each value of a dict with free keys. ``of_dict``: an element of the type raw is a text, or
  a dict with these options. ``or_one``: one value may stand for a list.
- ``settings``: a dict of settings, with text, numbers and booleans as values.
- ``about``: the key of an item that names the role the item is about. ``secret``: no message shows an item that is not
  even a dict, because it may hold a password.
- ``refused``: keys that are wrong here, with what to say. ``choice_notes``: the same for choices.

No option of the manifest has ``default``: then an omitted one could not be told from a given one.
"""

from __future__ import annotations

from ..common.privileges import COVERS, KINDS
from ..validation.options import Option, Options

DEFAULT_ROLE_PATTERN = "{schema}_{profile}"

#: PostgreSQL keeps a connection limit as a signed 32-bit number.
_INT_MAX = 2147483647

#: What ``object.type`` may be.
OBJECT_TYPES = tuple(COVERS)

#: What ``on_type`` of default privileges may be.
ON_TYPES = tuple(kind.name for kind in KINDS.values() if kind.default_acl)


def _or_list(option: Option, *, nonempty: bool = True) -> Option:
    """An option that takes one value or a list of them."""
    return {**option, "type": "list", "elements": option["type"], "or_one": True, "nonempty": nonempty}


PRIVILEGE: Option = {
    "type": "str",
    "description": ["Privileges by their SQL names, in any case. V(ALL) means all privileges of the type."],
}

STATE: Option = {
    "type": "str",
    "choices": ["present", "absent"],
    "in_effect": "V(present)",
    "description": ["V(absent) revokes the privileges, and wins over all lines that give them."],
}

_WITH_GRANT_OPTION: Option = {
    "type": "bool",
    "in_effect": "V(false) in managed schemas, unchanged elsewhere",
    "description": [
        "Whether the role can grant the privileges to others. Not for C(PUBLIC).",
        "V(false) revokes the grant option and keeps the privileges, even outside managed schemas, unless another entry"
        " grants the option.",
    ],
}

OBJECT_TYPE: Option = {
    "type": "str",
    "choices": list(OBJECT_TYPES),
    "choice_notes": {"routine": "write function", "procedure": "write function", "domain": "write type"},
    "description": [
        "What the object is. V(table) covers what ALL TABLES covers in SQL: also views, materialized views, foreign"
        " tables and partitions. V(base_table) is the same without views and materialized views.",
        "V(function) also covers procedures and aggregates, V(type) also domains. V(parameter) needs PostgreSQL 15.",
    ],
}

OBJECT_NAME: Option = {
    "type": "str",
    "check": "object_name",
    "or_number": True,
    "description": [
        "The object's name. C(*) stands for any characters: V(order_*) means all objects with such a name, V(*) all"
        " objects of the type. Patterns are only for schemas and what is in them, and leave out objects of extensions.",
        "A function is written V(name(argument types\\)), or with its name alone if only one function has it. A large"
        " object is named by its number.",
        "Only the type V(database) goes without a name: then it is the connected database.",
    ],
}

_COLUMN: Option = {
    "type": "str",
    "check": "column",
    "in_effect": "the whole object",
    "description": ["Columns, if the privileges are only for some columns of a table or view. Name each of them."],
}

ON_TYPE: Option = {
    "type": "str",
    "choices": list(ON_TYPES),
    "choice_notes": {
        **dict.fromkeys(("view", "materialized_view", "base_table"), "default privileges on table cover all of them"),
        **{
            name: f"a {name} has no default privileges"
            for name in OBJECT_TYPES
            if name not in (*ON_TYPES, "view", "materialized_view", "base_table")
        },
    },
    "description": [
        "The type of the later objects. V(table) also covers views, V(function) also procedures.",
        "V(schema) and V(large_object) are only possible without C(schema). V(large_object) needs PostgreSQL 18.",
    ],
}

CONFIG: Option = {
    "type": "dict",
    "settings": True,
    "in_effect": "unchanged",
    "description": [
        "Settings that the role's sessions start with, as C(ALTER ROLE ... SET) makes them. The run resets settings"
        " that are not listed here, and V({}) resets all. Settings for a single database stay as they are.",
        "A list such as C(search_path) is one text with commas.",
    ],
}

_PROFILE_SCHEMA = "a profile's objects are in the schema that uses the profile: leave it out"
_PROFILE_ROLE = "a profile names no role: its privileges go to the roles that it makes"


def _required(option: Option) -> Option:
    return {**option, "required": True}


_ENDS: Options = {
    "until": {
        "type": "str",
        "check": "end",
        "in_effect": "no end",
        "description": [
            "The expiry: a time with its offset, such as V(2026-12-22T18:00+01:00), or a date, which means the end of"
            " that day in UTC. Once an apply has recorded it, the first run after that time revokes the access.",
        ],
    },
    "reason": {"type": "str", "check": "comment", "in_effect": "none", "description": ["Why, for other people."]},
}

#: So that lines of a result can be pasted.
_USAGE: Options = {
    "usage": {
        "type": "str",
        "in_effect": "none",
        "description": ["What RV(suppressed_revokes) says about the use of the privileges. It has no effect."],
    }
}


def _grant_options(*, profile: bool) -> Options:
    """The keys of a line in ``grants``, there or in a profile."""
    place: Options = {
        "type": _required(_or_list(OBJECT_TYPE)),
        "schema": _or_list(
            {
                "type": "str",
                "check": "schema_pattern",
                "description": [
                    "The schema of the object. Required for everything that is in a schema.",
                    "A pattern such as V(tenant_*) matches schemas under O(schemas).",
                ],
            }
        ),
        "name": _or_list(OBJECT_NAME),
    }
    place["except"] = _or_list(
        {
            "type": "str",
            "check": "pattern",
            "in_effect": "none",
            "description": [
                "Names and patterns to leave out, if C(name) has a C(*). Beside V(*) the line also needs C(future).",
            ],
        }
    )
    if profile:
        del place["schema"]
    return {
        "privileges": _required(_or_list(PRIVILEGE)),
        "object": {
            "type": "dict",
            "required": True,
            "options": place,
            **({"refused": {"schema": _PROFILE_SCHEMA}} if profile else {}),
            "description": [
                "What the privileges are for, in the schema that uses the profile. The type V(schema) means this"
                " schema, and takes no name."
                if profile
                else "What the privileges are for."
            ],
        },
        "columns": _or_list(_COLUMN),
        "future": {
            "type": "bool",
            "in_effect": 'V(true) with C(name: "*")',
            "description": [
                "Whether the privileges are also for objects that are created later. Then the run sets default"
                " privileges for O(schemas[].creators). With V(false), later objects wait for the next run.",
            ],
        },
        "exclusive": {
            "type": "bool",
            "in_effect": "V(false)",
            "description": [
                "Whether all other roles lose these privileges, C(PUBLIC) included. The owner keeps them, and so do"
                " roles with a line of their own.",
            ],
        },
        "with_grant_option": _WITH_GRANT_OPTION,
        "state": STATE,
        **_ENDS,
        **({} if profile else _USAGE),
    }


PROFILE_OPTIONS: Options = {
    "login": {"type": "bool", "in_effect": "V(false)", "description": ["Whether the roles can log in."]},
    "inherit": {
        "type": "bool",
        "in_effect": "V(true)",
        "description": ["Whether the roles have the privileges of their groups without C(SET ROLE)."],
    },
    "config": {
        **CONFIG,
        "description": [
            "Settings of the roles, as in O(roles[].config). The run replaces C({schema}) and C({profile}) in them.",
        ],
    },
    "grants": {
        "type": "list",
        "elements": "dict",
        "in_effect": "none",
        "description": ["What each role can do in its schema: lines as in O(grants), without C(role) and C(schema)."],
        "refused": {"role": _PROFILE_ROLE},
        "options": _grant_options(profile=True),
    },
}

#: What a membership is, beside the role that it is declared at.
_EDGE_OPTIONS: Options = {
    "admin": {
        "type": "bool",
        "in_effect": "V(false)",
        "description": ["Whether the member can add others to the group."],
    },
    "inherit": {
        "type": "bool",
        "in_effect": "V(true) for a new membership, an existing one keeps its value",
        "description": [
            "Whether the member has the group's privileges without C(SET ROLE).",
            "Before PostgreSQL 16 this depends on O(roles[].inherit) of the member.",
        ],
    },
    "set": {
        "type": "bool",
        "in_effect": "V(true) for a new membership, an existing one keeps its value",
        "description": ["Whether the member can C(SET ROLE) to the group. V(false) needs PostgreSQL 16."],
    },
    **_ENDS,
}

#: A member, named from the group's side.
MEMBER_OPTIONS: Options = {
    "name": {"type": "str", "required": True, "check": "role", "description": ["The member."]},
    **_EDGE_OPTIONS,
}

#: A group, named from the member's side.
GROUP_OPTIONS: Options = {
    "name": {"type": "str", "required": True, "check": "role", "description": ["The group."]},
    **_EDGE_OPTIONS,
}


def _flag(description: str) -> Option:
    return {"type": "bool", "in_effect": "V(false)", "description": [description]}


ROLE_OPTIONS: Options = {
    "name": {
        "type": "str",
        "required": True,
        "check": "declared_role",
        "description": ["The role's name. Upper and lower case matter."],
    },
    "comment": {
        "type": "str",
        "check": "comment",
        "in_effect": "unchanged",
        "description": ["The comment on the role. An empty text removes it."],
    },
    "login": {
        "type": "bool",
        "in_effect": "V(true) if O(passwords) has an entry for the role, otherwise V(false)",
        "description": [
            "Whether the role can log in. A role that loses LOGIN through V(false) also loses its password.",
            "Removing LOGIN because this key is omitted requires an approved plan.",
        ],
    },
    "password_encryption": {
        "type": "str",
        "choices": ["scram-sha-256", "server"],
        "no_log": False,
        "in_effect": "V(scram-sha-256)",
        "description": [
            "How the password is sent that O(passwords) has for the role. V(scram-sha-256) sends a SCRAM verifier that"
            " the module computes.",
            "V(server) sends the password itself, and the server hashes it and checks it by its own rules. An"
            " unencrypted network connection is refused, unless O(allow_cleartext=true).",
        ],
    },
    "password_valid_until": {
        "type": "str",
        "check": "instant",
        "no_log": False,
        "in_effect": "no expiry",
        "description": [
            "When the password expires: a time with its offset, such as V(2027-01-31T23:59:59+01:00), or V(infinity).",
        ],
    },
    "superuser": _flag("Whether the role is a superuser."),
    "createdb": _flag("Whether the role can create databases."),
    "createrole": _flag("Whether the role can create and manage roles."),
    "replication": _flag("Whether the role can replicate."),
    "bypassrls": _flag("Whether the role bypasses row-level security."),
    "inherit": {
        "type": "bool",
        "in_effect": "V(true)",
        "description": [
            "Whether the role has the privileges of its groups without C(SET ROLE). From PostgreSQL 16 on, each"
            " membership has an option C(inherit) of its own.",
        ],
    },
    "connection_limit": {
        "type": "int",
        "minimum": -1,
        "maximum": _INT_MAX,
        "in_effect": "V(-1)",
        "description": ["How many connections the role can have at once. V(-1) means no limit."],
    },
    "config": CONFIG,
    "member_of": {
        "type": "list",
        "elements": "raw",
        "or_one": True,
        "check": "role",
        "of_dict": GROUP_OPTIONS,
        "in_effect": "as O(memberships) says",
        "description": [
            "All groups of the role: names, or dicts as in O(memberships[].members). The role leaves every other"
            " group. V([]) means that it has none.",
        ],
    },
    "external": {
        "type": "bool",
        "in_effect": "V(false)",
        "description": [
            "Whether something else creates, changes and drops the role. The role has to exist. The manifest still"
            " manages its privileges and memberships.",
        ],
    },
    "privilege_reconciliation": {
        "type": "str",
        "choices": ["additive"],
        "in_effect": "as O(reconciliation_mode) says",
        "description": [
            "V(additive) lets the role keep privileges that the manifest does not give it. Each run lists them in"
            " RV(suppressed_revokes).",
            "Lines with C(state: absent) still revoke.",
        ],
    },
    "temporary_access": {
        "type": "dict",
        "in_effect": "no temporary membership",
        "description": [
            "Allows temporary membership in the role, for example V({eligible: oncall, max_duration: 8h})."
        ],
        "options": {
            "eligible": _required(
                _or_list({"type": "str", "check": "role", "description": ["Logins, and groups of logins."]})
            ),
            "max_duration": {
                "type": "str",
                "required": True,
                "check": "duration",
                "description": [
                    "The longest membership, such as V(30m), V(8h) or V(7d). The unit is required, and the limit is"
                    " V(365d).",
                    "A membership granted less than an hour after the previous one ended counts as a renewal of it.",
                ],
            },
        },
    },
    **_ENDS,
}

#: What a guarantee can be about.
GUARANTEED = ("read", "write", "execute", "connect", "own")

_GUARANTEED_OBJECT: Options = {
    "type": _or_list({"type": "str", "choices": list(OBJECT_TYPES), "description": ["The type of object."]}),
    "schema": _or_list({"type": "str", "check": "schema_pattern", "description": ["Schemas, also as patterns."]}),
    "name": _or_list({"type": "str", "check": "object_name", "description": ["Names, also as patterns."]}),
    "except": _or_list({"type": "str", "check": "pattern", "description": ["Names and patterns that are left out."]}),
}

#: What the entry of an external role may have: someone else decides about the rest.
EXTERNAL_ROLE_OPTIONS = frozenset(
    {"name", "external", "privilege_reconciliation", "member_of", "temporary_access", "reason"}
)

#: The sections of a manifest: options of the module, and the keys of a YAML file.
SECTIONS: Options = {
    "schemas": {
        "type": "list",
        "elements": "dict",
        "in_effect": "none",
        "description": [
            "Schemas for which the manifest is complete: what it does not give there is revoked, also from C(PUBLIC).",
            "A schema that does not exist is created. No schema is ever dropped.",
        ],
        "options": {
            "name": _required(
                _or_list(
                    {
                        "type": "str",
                        "check": "declared_schema",
                        "description": [
                            "The schema's name, or a pattern such as V(tenant_*). A pattern creates no schema and"
                            " changes no owner.",
                        ],
                    }
                )
            ),
            "owner": {
                "type": "str",
                "check": "role",
                "in_effect": "unchanged; the admin login owns a new schema",
                "description": ["The role that owns the schema. The objects in it keep their owners."],
            },
            "creators": _or_list(
                {
                    "type": "str",
                    "check": "role",
                    "in_effect": "who owns the schema or something in it or can create there, and their members",
                    "description": [
                        'The roles that create objects in the schema. Lines with C(name: "*") are also for their'
                        " later objects.",
                    ],
                }
            ),
            "profiles": _or_list(
                {
                    "type": "str",
                    "check": "profile_name",
                    "in_effect": "none",
                    "description": ["Profiles to use here. Each makes a role for this schema."],
                },
                nonempty=False,
            ),
            "role_pattern": {
                "type": "str",
                "check": "role_pattern",
                "in_effect": "as O(role_pattern)",
                "description": ["What the roles of these profiles are called."],
            },
        },
    },
    "roles": {
        "type": "list",
        "elements": "dict",
        "about": "name",
        "secret": True,
        "in_effect": "none",
        "description": [
            "Roles that the manifest manages: their attributes, members and passwords. Other roles can be named"
            " elsewhere if they exist.",
            "An omitted attribute means PostgreSQL's default, and the run enforces it.",
        ],
        "options": ROLE_OPTIONS,
    },
    "memberships": {
        "type": "list",
        "elements": "dict",
        "about": "role",
        "in_effect": "none",
        "description": [
            "Who is a member of which group. A group under O(roles) has only the members that O(memberships) and"
            " O(roles[].member_of) name.",
        ],
        "options": {
            "role": _required(_or_list({"type": "str", "check": "role", "description": ["The group."]})),
            "members": {
                "type": "list",
                "elements": "raw",
                "or_one": True,
                "check": "role",
                "of_dict": MEMBER_OPTIONS,
                "in_effect": "none",
                "description": ["The members: names, or dicts with options."],
            },
            "exclusive": _flag("Whether all other members leave the group, also if it is not under O(roles)."),
            "manage_logins": _flag(
                "Whether the members are people with a login, who need no entry in O(roles). The run creates missing"
                " logins. Who is no longer listed loses LOGIN and all groups. So one manifest has to list all people of"
                " a cluster. A person whose C(until) has passed counts as not listed, here and in groups with the same"
                " C(until). The mode C(expired_only) does not lock them."
            ),
            "terminate_sessions": _flag("Whether their sessions end, too."),
            "except": _or_list(
                {
                    "type": "str",
                    "check": "role",
                    "in_effect": "none",
                    "description": ["Members who are no such people. They only leave this group."],
                },
                nonempty=False,
            ),
        },
    },
    "grants": {
        "type": "list",
        "elements": "dict",
        "about": "role",
        "in_effect": "none",
        "description": [
            "Who can do what. Lines add up. Outside of O(schemas), a line only adds.",
            "USAGE on the schema comes with any privilege on something in it. USAGE on the sequences of serial columns"
            " comes with INSERT.",
        ],
        "options": {
            "role": _required(
                _or_list(
                    {
                        "type": "str",
                        "check": "grantee",
                        "description": [
                            "The role that gets the privileges. C(PUBLIC) means all roles.",
                            "V([]) with C(exclusive: true) means that no role has them.",
                        ],
                    },
                    nonempty=False,
                )
            ),
            **_grant_options(profile=False),
        },
    },
    "default_privileges": {
        "type": "list",
        "elements": "dict",
        "in_effect": "none",
        "description": [
            'Privileges on objects that are created later. Lines of O(grants) with C(name: "*") give them, too.',
        ],
        "options": {
            "owner": _required(
                _or_list(
                    {
                        "type": "str",
                        "check": "role",
                        "description": ["The role that creates the objects: the login itself, not one of its groups."],
                    }
                )
            ),
            "schema": _or_list(
                {
                    "type": "str",
                    "check": "schema_pattern",
                    "in_effect": "all schemas",
                    "description": ["The schema of the later objects."],
                }
            ),
            "grant": {
                "type": "list",
                "elements": "dict",
                "required": True,
                "nonempty": True,
                "about": "role",
                "description": ["Who gets what."],
                "options": {
                    "role": _required(
                        _or_list(
                            {
                                "type": "str",
                                "check": "grantee",
                                "description": ["The role that gets the privileges. C(PUBLIC) means all roles."],
                            }
                        )
                    ),
                    "privileges": _required(_or_list(PRIVILEGE)),
                    "on_type": _required(_or_list(ON_TYPE)),
                    "with_grant_option": _WITH_GRANT_OPTION,
                    "state": {
                        **STATE,
                        "description": [
                            "V(absent) revokes the privileges. What C(PUBLIC) has on new functions and types by"
                            " default can only be revoked without O(default_privileges[].schema).",
                        ],
                    },
                },
            },
            **_USAGE,
        },
    },
    "profiles": {
        "type": "dict",
        "values": PROFILE_OPTIONS,
        "in_effect": "none",
        "description": [
            "Privileges that several schemas share, by a name. Each schema that lists a profile gets a role with these"
            " privileges.",
        ],
    },
    "role_pattern": {
        "type": "str",
        "check": "role_pattern",
        "in_effect": "V({schema}_{profile})",
        "description": ["What the roles of profiles are called. It has to contain C({profile})."],
    },
    "retirements": {
        "type": "list",
        "elements": "dict",
        "about": "role",
        "in_effect": "none",
        "description": [
            "Roles to drop. A role that is already gone is no error. Roles are only dropped with"
            " O(reconciliation_mode=authoritative).",
            "Other databases are emptied of the role first, each in its own transaction, which a later failure does not"
            " undo.",
        ],
        "options": {
            "role": {
                "type": "str",
                "required": True,
                "check": "role",
                "description": ["The role to drop. Nothing else in the manifest can name it."],
            },
            "reassign_owned_to": {
                "type": "str",
                "check": "role",
                "in_effect": "owned objects prevent the drop, unless O(retirements[].drop_owned=true)",
                "description": [
                    "The role that gets what the dropped role owns, in every database. If there is anything in other"
                    " databases, it has to exist already.",
                ],
            },
            "drop_owned": {
                "type": "bool",
                "in_effect": "V(true) with O(retirements[].reassign_owned_to), otherwise V(false)",
                "description": [
                    "Whether to remove the role's privileges, default privileges, policies and user mappings with DROP"
                    " OWNED, in every database.",
                    "Without O(retirements[].reassign_owned_to), V(true) also destroys the objects that the role owns."
                    " The plan names them.",
                ],
            },
            "terminate_sessions": {
                "type": "bool",
                "in_effect": "V(false): open sessions prevent the drop",
                "description": [
                    "Whether to end the role's sessions after the commit. Needs superuser or pg_signal_backend.",
                ],
            },
        },
    },
    "assertions": {
        "type": "list",
        "elements": "dict",
        "in_effect": "none",
        "description": [
            "Assertions about effective access, including access through groups, C(PUBLIC), role attributes, views,"
            " functions, triggers and foreign keys. A plan that introduces a violation is refused before its first"
            " statement.",
        ],
        "options": {
            "only": {
                "type": "list",
                "elements": "raw",
                "or_one": True,
                "check": "role",
                "of_dict": {
                    "name": {"type": "str", "required": True, "check": "role", "description": ["The role."]},
                    **_ENDS,
                },
                "description": [
                    "The allowed roles, including their members. V([]) means none. With O(assertions[].tables_have),"
                    " the roles that may use C(BYPASSRLS).",
                ],
            },
            "may": {
                "type": "str",
                "choices": list(GUARANTEED),
                "description": [
                    "The access that no other login may have, except superusers. V(write) includes creating objects,"
                    " and ownership counts as every kind of access.",
                ],
            },
            "is": {
                "type": "str",
                "choices": ["superuser"],
                "description": ["No other login may be a superuser, or be able to become one."],
            },
            "role": {
                "type": "str",
                "check": "role",
                "description": ["The role to restrict, which need not be a login."],
            },
            "may_not": {
                "type": "str",
                "choices": list(GUARANTEED),
                "description": ["The access that the role must not have."],
            },
            "tables_have": {
                "type": "str",
                "choices": ["row_security"],
                "description": [
                    "Row security must be enabled and forced on every table, and no login may use C(BYPASSRLS) on one."
                ],
            },
            "object": {
                "type": "dict",
                "in_effect": "everything, apart from PostgreSQL's own schemas",
                "description": ["The covered objects, as in O(grants[].object). An omitted key matches all."],
                "options": _GUARANTEED_OBJECT,
            },
            "allow": {
                "type": "list",
                "elements": "dict",
                "or_one": True,
                "in_effect": "none",
                "description": ["Functions and views that provide access on purpose, as in O(grants[].object)."],
                "options": _GUARANTEED_OBJECT,
            },
        },
    },
    "ignore_roles": _or_list(
        {
            "type": "str",
            "check": "pattern",
            "in_effect": "none",
            "description": [
                "Patterns of roles that keep what they have, such as V(*_monitor). They count for the whole manifest."
                " V(*) means all roles that the manifest does not name. C(PUBLIC) is not among them.",
            ],
        },
        nonempty=False,
    ),
}
