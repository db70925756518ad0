# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test loading pgroles manifests: each field either keeps its pgroles meaning or is rejected."""

from __future__ import annotations

import os
import textwrap
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import from_microseconds

pytest.importorskip("yaml")

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.declarations import EntryCollector
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read_files

MERGED = "has a merge key (<<), which pgroles ignores. Hint: Write out the merged keys."


def write(directory: Path, text: str, name: str = "access.yml") -> str:
    path = directory / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(textwrap.dedent(text), encoding="utf-8")
    return str(path)


def read(directory: Path, text: str) -> EntryCollector:
    return read_files([write(directory, text)], manifest_format="pgroles")


def found(directory: Path, *texts: str, **options: Any) -> dict[str, str]:
    """Return the problems in these files, by path."""
    paths = [write(directory, text, f"{name}.yml") for name, text in zip("abc", texts)]
    with pytest.raises(ManifestInvalid) as caught:
        read_policy({"manifest": paths, "manifest_format": "pgroles", **options})
    return by_path(caught.value)


def by_path(invalid: ManifestInvalid) -> dict[str, str]:
    together: dict[str, str] = {}
    for problem in invalid.problems:
        before = together.get(str(problem.path))
        text = f"{problem.message}. Hint: {problem.hint}" if problem.hint else problem.message
        together[str(problem.path)] = text if before is None else f"{before}\n{text}"
    return together


def policy(directory: Path, *texts: str, **options: Any) -> Policy:
    paths = [write(directory, text, f"{name}.yml") for name, text in zip("abc", texts)]
    return read_policy({"manifest": paths, "manifest_format": "pgroles", **options})


# The choice of the format


def test_only_the_option_selects_the_format(tmp_path: Path) -> None:
    # In pgroles, omitting a role's settings resets them. In a native file, it leaves them unmanaged.
    text = "roles: [{name: app}]"
    assert policy(tmp_path, text).roles["app"].config == {}
    assert policy(tmp_path, text, manifest_format=None).roles["app"].config is None


@pytest.mark.parametrize(
    "text",
    (
        "auth_providers: [{type: rds_iam, region: eu}]",
        "default_owner: app",
        "roles: [{name: app, preserve_undeclared_grants: false}]",
        "roles: [{name: b, login: true, password: {from_env: HOME}}]",
        "grants: [{role: PUBLIC, privileges: [CONNECT], on: {type: database}}]",
        "grants: [{role: PUBLIC, privileges: [CONNECT], ensure: absent, object: {type: database}}]",
        "profiles: {p: {default_privileges: [{privileges: [SELECT], on_type: table}]}}",
        "default_privileges: [{owner: app, scope: {type: global}, grant: [{role: app, privileges: [SELECT], on_type: table}]}]",
    ),
)
def test_error_about_a_pgroles_key_names_the_option(tmp_path: Path, text: str) -> None:
    assert "manifest_format: pgroles" in str(found(tmp_path, text, manifest_format="native"))


@pytest.mark.parametrize("text", ["auth_providers: []", "auth_providers: null\nroles: null"])
def test_file_without_a_section_declares_nothing(tmp_path: Path, text: str) -> None:
    assert found(tmp_path, text) == {"a.yml": "declares nothing, because it has no manifest section"}


# Field semantics


def test_schema_owner_defaults_to_default_owner(tmp_path: Path) -> None:
    text = "default_owner: app\nroles: [{name: app}, {name: b}]\nschemas: [{name: s}, {name: t, owner: b}]\n"
    assert [schema.owner for schema in read(tmp_path, text).schemas.values()] == ["app", "b"]


def test_top_level_settings_of_another_file_have_no_effect(tmp_path: Path) -> None:
    text = """
roles: [{name: app}]
profiles: {p: {default_privileges: [{privileges: [SELECT], on_type: table}]}, q: {}}
schemas: [{name: s, profiles: [p]}, {name: t, profiles: [q]}, {name: u, owner: app, profiles: [p, q]}]
default_privileges: [{schema: s, grant: [{role: app, privileges: [SELECT], on_type: table}]}]
"""
    other = 'default_owner: b\nrole_pattern: "{profile}_{schema}"\nroles: [{name: b}]'
    loaded = policy(tmp_path, text, other)
    owners = {entry.role: entry.owner for entry in loaded.default_privileges}
    assert owners == {"app": "postgres", "s-p": "postgres", "u-p": "app"}
    assert loaded.schemas["s"].owner is None
    text = text.replace("default_privileges: [{s", "default_owner: b\ndefault_privileges: [{s")
    assert set(policy(tmp_path, text, other).roles) == {"app", "b", "s-p", "t-q", "u-p", "u-q"}


def test_role_has_exactly_the_declared_settings(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        roles: [{name: a}, {name: b, config: {work_mem: 8MB}}, {name: c, external: true}]
        profiles: {p: {}, q: {config: {search_path: "{schema}"}}}
        """,
    )
    assert [role.config and dict(role.config) for role in manifest.roles.values()] == [{}, {"work_mem": ("8MB",)}, None]
    assert [profile.role.config for profile in manifest.profiles.values()] == [
        {},
        {"search_path": ("{schema}",)},
    ]


def test_an_omitted_inherit_of_a_member_is_true(tmp_path: Path) -> None:
    text = """
        roles: [{name: g}, {name: a}, {name: b}]
        memberships: [{role: g, members: [{name: a}, {name: b, inherit: false, admin: true}], exclusive: true}]
        """
    found_edges = read(tmp_path, text)
    # Before PostgreSQL 16, the member's INHERIT attribute applies if the file omits the option.
    assert [
        (edge.member, edge.inherit, edge.admin, edge.inherit_omitted) for edge in found_edges.memberships.values()
    ] == [
        ("a", True, False, True),
        ("b", False, True, False),
    ]
    assert found_edges.exclusive_groups == {"g"}


def test_membership_option_needs_to_be_stated_only_once(tmp_path: Path) -> None:
    message = "memberships: [{role: g, members: [{name: a, inherit: true}]}]"
    unsaid = "memberships: [{role: g, members: [{name: a}]}]"
    for first, second, whole in ((message, unsaid, False), (unsaid, message, False), (unsaid, unsaid, True)):
        one, two = (line[len("memberships: [") : -1] for line in (first, second))
        text = f"roles: [{{name: g}}, {{name: a}}]\nmemberships: [{one}, {two}]"
        assert policy(tmp_path, text).memberships["g", "a"].inherit_omitted is whole


def test_merge_key_is_rejected(tmp_path: Path) -> None:
    """pgroles ignores merge keys, so honoring one could give LOGIN to a role that lacks it in pgroles."""
    text = "roles: [&base {name: app, login: true}, {<<: *base, name: other}]"
    assert found(tmp_path, text) == {"a.yml: roles[1]": MERGED}
    assert [role.attributes["login"] for role in policy(tmp_path, text, manifest_format="native").roles.values()] == [
        True,
        True,
    ]


@pytest.mark.parametrize("file_format", ["native", "pgroles"])
def test_additive_role_in_the_spelling_of_the_custom_resource(tmp_path: Path, file_format: str) -> None:
    text = "roles: [{name: pgloader_pg, external: true, privilegeReconciliation: additive}]"
    resource = """
        apiVersion: postgresql.aboutbits.it/v1
        kind: Role
        metadata: {name: etl}
        spec: {clusterRef: {name: main}, name: etl, privilegeReconciliation: additive}
        """
    roles = policy(tmp_path, text, resource, manifest_format=file_format).roles
    assert {name for name, role in roles.items() if role.additive} == {"pgloader_pg", "etl"}


def test_a_schema_as_scope_of_a_default_privilege(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        roles: [{name: o}, {name: a}]
        default_privileges:
          - {owner: o, scope: {type: schema, schema: s}, grant: [{role: a, privileges: [SELECT], on_type: table}]}
          - {owner: o, scope: {type: global}, grant: [{role: PUBLIC, privileges: [EXECUTE], on_type: function,
             ensure: absent}]}
          - {owner: o, schema: t, grant: [{role: a, privileges: [SELECT], on_type: table}]}
        """,
    )
    assert [rule.schema for rule in manifest.default_privileges] == ["s", None, "t"]


def test_undeclared_grants_are_preserved_by_the_override(tmp_path: Path) -> None:
    manifest = read(
        tmp_path,
        """
        roles:
          - {name: a, preserve_undeclared_grants: true}
          - {name: b, preserve_undeclared_grants: false}
          - {name: c, external: true, privilege_reconciliation: additive}
        """,
    )
    assert [role.additive for role in manifest.roles.values()] == [True, False, True]


@pytest.mark.parametrize("on", ("object", "on", "'on'", '"on"'))
def test_every_spelling_of_the_object(tmp_path: Path, on: str) -> None:
    target = "{type: table, schema: s, name: '*'}"
    manifest = read(
        tmp_path,
        f"""
        roles: [{{name: a}}]
        grants: [{{role: a, privileges: [SELECT], {on}: {target}}}]
        profiles: {{p: {{grants: [{{privileges: [USAGE], {on}: {{type: schema}}}}]}}}}
        """,
    )
    assert manifest.grants[0].name == "*"
    assert manifest.profiles["p"].grants[0].kind == "schema"


def test_every_field_of_a_role(tmp_path: Path) -> None:
    role = read(
        tmp_path,
        """
        roles:
          - name: a
            login: true
            superuser: true
            createdb: true
            createrole: true
            inherit: false
            replication: true
            bypassrls: true
            connection_limit: 0
            comment: text
            password_valid_until: "2027-01-31T00:00:00+01:00"
        """,
    ).roles["a"]
    flags = dict.fromkeys(("login", "superuser", "createdb", "createrole", "replication", "bypassrls"), True)
    valid_until = from_microseconds(1801350000 * 10**6)
    assert role.attributes == {**flags, "inherit": False, "connection_limit": 0, "valid_until": valid_until}
    assert role.comment == "text"


def test_retirement_carries_over(tmp_path: Path) -> None:
    entry = read(
        tmp_path,
        """
        roles: [{name: b}]
        retirements: [{role: a, reassign_owned_to: b, drop_owned: true, terminate_sessions: true}]
        """,
    ).retirements["a"]
    assert (entry.new_owner, entry.drop_owned, entry.terminate_sessions) == ("b", True, True)


# Passwords


@pytest.mark.parametrize(
    ("role", "path", "words"),
    (
        ("password: {from_env: HOME}", "password", "requires login: true"),
        ("password: {from_env: HOME}, login: false", "password", "requires login: true"),
        ("password: {from_env: HOME, secretRef: {name: s}}, login: true", "password", "must have exactly one of"),
        ("password: {from_env: HOME, frm: x}, login: true", "password.frm", 'unknown key "frm"'),
    ),
)
def test_unusable_password_is_rejected(tmp_path: Path, role: str, path: str, words: str) -> None:
    problems = found(tmp_path, f"roles: [{{name: app, {role}}}]")
    assert list(problems) == [f"a.yml: roles[0].{path}"]
    assert words in problems[f"a.yml: roles[0].{path}"]


@pytest.mark.parametrize("source", ["from_env: APP_PW", "secretRef: {name: s}", "generate: {length: 20}"])
def test_password_comes_from_the_option(tmp_path: Path, source: str) -> None:
    text = f"roles: [{{name: app, login: true, password: {{{source}}}}}]"
    assert policy(tmp_path, text, passwords={"app": "un-guess-able"}).roles["app"].password is not None
    role = policy(tmp_path, text).roles["app"]
    assert (role.password, role.has_password_source) == (None, True)


def test_public_is_not_reported_as_an_invalid_role(tmp_path: Path) -> None:
    text = """
        roles: [{name: app}]
        default_privileges:
          - {owner: app, schema: s, grant: [{role: PUBLIC, ensure: absent, privileges: [EXECUTE], on_type: function}]}
        """
    with pytest.raises(ManifestInvalid) as caught:
        policy(tmp_path, textwrap.dedent(text))
    (problem,) = caught.value.problems
    assert (problem.path, problem.role) == ("a.yml: default_privileges[0].grant[0]", None)
    assert "cannot be revoked per schema" in problem.message


def test_misplaced_password_is_masked_in_all_messages(tmp_path: Path) -> None:
    hush = "Hush-hush-7"
    text = f"""
        roles:
          - {{name: a, login: true, password: {hush}1}}
          - {{name: b, login: true, password: {{from_env: HOME, value: {hush}2}}}}
          - {{name: c, passwd: {hush}3}}
          - {hush}4
        """
    secrets = Secrets()
    with pytest.raises(ManifestInvalid) as caught:
        read_policy({"manifest": [write(tmp_path, text)], "manifest_format": "pgroles"}, secrets)
    assert hush not in " ".join(problem.text for problem in caught.value.problems)
    assert len(caught.value.problems) == 4
    assert {f"{hush}1", f"{hush}2", f"{hush}3"} == set(secrets.texts()) - {os.environ["HOME"]}


# Unsupported fields

#: Each case has the sections added to a manifest with roles a and o, the expected path and the expected message.
REFUSED: list[tuple[str, str, str]] = [
    ("suspend: true", "suspend", 'unknown key "suspend". Hint: Valid keys are: role_pattern, default_owner'),
    ("scope: {roles: [a]}", "scope", 'unknown key "scope"'),
    ("grant: []", "grant", 'unknown key "grant". Hint: Did you mean "grants"?'),
    (
        "memberships: [{role: a, members: [{name: o, set: false}]}]",
        "memberships[0].members[0].set",
        'unknown key "set"',
    ),
    (
        "grants: [{role: a, privileges: [SELECT], with_grant_option: true, on: {type: table, schema: s, name: t}}]",
        "grants[0].with_grant_option",
        'unknown key "with_grant_option"',
    ),
    (
        "grants: [{role: a, privileges: [SELECT], on: {type: table, schema: s, name: t, columns: [c]}}]",
        "grants[0].on.columns",
        'unknown key "columns"',
    ),
    ("grants: [{role: a, privileges: [SELECT], on: {type: table, schema: s}}]", "grants[0].on.name", "is required"),
    (
        "grants: [{role: a, privileges: [SELCT], on: {type: table, schema: s, name: t}}]",
        "grants[0].privileges[0]",
        '"SELCT" is not a valid privilege for the type table',
    ),
    (
        "grants: [{role: public, privileges: [SELECT], on: {type: table, schema: s, name: t}}]",
        "grants[0].role",
        '"public" is not a valid role name',
    ),
    ("retirements: [{role: x, all_databases: true}]", "retirements[0].all_databases", 'unknown key "all_databases"'),
    (
        "default_privileges: [{owner: o, grant: [{role: a, privileges: [SELECT], on_type: table}]}]",
        "default_privileges[0]",
        "must have schema or scope",
    ),
    (
        "default_privileges: [{owner: o, schema: s, grant: [{role: a, privileges: [SELECT], on_type: foreign_table}]}]",
        "default_privileges[0].grant[0].on_type",
        "foreign_table",
    ),
    (
        "default_privileges: [{owner: o, schema: s, scope: {type: schema, schema: s},"
        " grant: [{role: a, privileges: [SELECT], on_type: table}]}]",
        "default_privileges[0].scope",
        "cannot be combined with schema",
    ),
    (
        "default_privileges: [{owner: o, scope: {type: global, schema: s},"
        " grant: [{role: a, privileges: [SELECT], on_type: table}]}]",
        "default_privileges[0].scope.schema",
        "is not allowed for the type global",
    ),
    (
        "default_privileges: [{owner: o, scope: {type: schema},"
        " grant: [{role: a, privileges: [SELECT], on_type: table}]}]",
        "default_privileges[0].scope.schema",
        "is required",
    ),
    (
        "default_privileges: [{owner: o, schema: s, grant: [{role: a, privileges: [SELECT], on_type: view}]}]",
        "default_privileges[0].grant[0].on_type",
        "Use table, which covers",
    ),
    (
        "profiles: {p: {default_privileges: [{role: a, privileges: [SELECT], on_type: table}]}}",
        "profiles.p.default_privileges[0].role",
        "is not allowed in a profile, whose privileges go to",
    ),
    (
        "profiles: {p: {grants: [{privileges: [SELECT], on: {type: table, schema: s, name: t}}]}}",
        "profiles.p.grants[0].on.schema",
        "is not allowed in a profile, whose objects are in the schema",
    ),
    ("profiles: {p: {logn: true}}", "profiles.p.logn", 'unknown key "logn". Hint: Did you mean "login"?'),
    ("schemas: [{name: s, profiles: [p]}]", "schemas[0].profiles[0]", '"p"'),
    ("grants: [{role: a, privileges: [USAGE], on: {type: schema, name: s}, yes: 1}]", "grants[0].on", "duplicate key"),
    (
        "grants: [{role: a, privileges: [USAGE], on: {type: schema, name: s}, object: {type: schema, name: s}}]",
        "grants[0].object",
        "which is also set",
    ),
    ("schemas: {name: s}", "schemas", "must be a list"),
]


@pytest.mark.parametrize(("text", "path", "words"), REFUSED, ids=[text for text, _path, _words in REFUSED])
def test_unsupported_fields_are_rejected_by_name(tmp_path: Path, text: str, path: str, words: str) -> None:
    problems = found(tmp_path, f"roles: [{{name: a}}, {{name: o}}]\n{text}\n")
    assert list(problems) == [f"a.yml: {path}"]
    assert words in problems[f"a.yml: {path}"]


def test_all_problems_at_once(tmp_path: Path) -> None:
    text = """
        roles: [{name: a, logn: true, connection_limit: many}, {name: a}]
        grants: [{role: b, privileges: [EXECUTE], on: {type: table, schema: s, name: t}}]
        """
    assert list(found(tmp_path, text)) == [
        "a.yml: roles[0].logn",
        "a.yml: roles[0].connection_limit",
        "a.yml: roles[1]",
        "a.yml: grants[0].privileges[0]",
    ]


def test_files_compose(tmp_path: Path) -> None:
    theirs = "roles: [{name: a}]\nmemberships: [{role: g, members: [{name: a}]}]"
    ours = "roles: [{name: g}]"
    assert set(policy(tmp_path, theirs, ours).roles) == {"a", "g"}
    edge = "memberships: [{role: g, members: [{name: a, inherit: true}]}]"
    problems = found(tmp_path, theirs, f"roles: [{{name: g}}, {{name: a}}]\n{edge}")
    assert problems == {
        "b.yml: roles[1]": 'role "a" is declared twice: in a.yml: roles[0] and in b.yml: roles[1]',
        "b.yml: memberships[0].members[0]": (
            'membership of "a" in "g" is declared in two files: in a.yml: memberships[0].members[0] and in b.yml: '
            "memberships[0].members[0]. Hint: Remove one of them."
        ),
    }


# The database

ON_A_DATABASE = "grants: [{{role: app, privileges: [CONNECT], {key}: {{type: database, name: {name}}}}}]"


def test_a_file_with_a_grant_on_a_database_is_for_that_database(tmp_path: Path) -> None:
    roles = "roles: [{name: app}]\n"
    whole = policy(tmp_path, roles + ON_A_DATABASE.format(key="on", name="shop"))
    (entry,) = whole.databases
    assert (entry.name, entry.source, entry.connected) == ("shop", "a.yml: grants[0].on.name", True)
    assert (
        policy(tmp_path, roles + ON_A_DATABASE.format(key="object", name="shop"), manifest_format="native").databases
        == ()
    )
    two = found(
        tmp_path,
        roles + ON_A_DATABASE.format(key="object", name="shop"),
        ON_A_DATABASE.format(key="object", name="other"),
    )
    [problem] = list(two.items())
    assert problem[0] == "b.yml: grants[0].object.name" and '"other" differs from "shop"' in problem[1]


# Unsupported formats

POLICY = """
apiVersion: pgroles.io/v1alpha1
kind: PostgresPolicy
spec:
  roles: [{name: somebody}]
"""


@pytest.mark.parametrize(
    ("text", "key"), [("sources: [{file: part.yml}]", "sources"), ("policy: {name: app}", "policy"), (POLICY, "kind")]
)
def test_unsupported_format_is_refused(tmp_path: Path, text: str, key: str) -> None:
    messages = found(tmp_path, text)
    assert list(messages) == [f"a.yml: {key}"]
    assert "are not supported" in messages[f"a.yml: {key}"]
