# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test loading postgresql.aboutbits.it operator resources: how each field is converted, and what is rejected."""

from __future__ import annotations

import base64
import random
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import from_microseconds
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts

pytest.importorskip("yaml")

import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    Finding,
    ManifestInvalid,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.declarations import EntryCollector
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import DesiredRole, Policy
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.foreign import operator_spec
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read_files

API = "postgresql.aboutbits.it/v1"
Resource = dict[str, Any]


def resource(kind: str, spec: Mapping[str, Any], name: str = "x", **metadata: Any) -> Resource:
    """Return a resource as a user would write it."""
    whole = {"clusterRef": {"name": "main"}, **spec}
    return {
        "apiVersion": API,
        "kind": kind,
        "metadata": {"name": name, **metadata},
        "spec": {key: value for key, value in whole.items() if value is not ...},
    }


def role(name: str = "app", metadata: str = "app", **spec: Any) -> Resource:
    return resource("Role", {"name": name, **spec}, metadata)


def grant(**spec: Any) -> Resource:
    fields = {"database": "shop", "role": "app", "schema": "s", "objectType": "table", "objects": [], **spec}
    return resource("Grant", {"privileges": ["select"], **fields}, "g")


def default(**spec: Any) -> Resource:
    fields = {"database": "shop", "role": "app", "owner": "own", "schema": "s", "objectType": "table", **spec}
    return resource("DefaultPrivilege", {"privileges": ["select"], **fields}, "d")


def schema(**spec: Any) -> Resource:
    return resource("Schema", {"database": "shop", "name": "s", **spec}, "s")


APP = role()
OWNER = role("own", "own")


def write(directory: Path, content: Any, name: str = "access.yml") -> str:
    path = directory / name
    text = textwrap.dedent(content) if isinstance(content, str) else yaml.safe_dump_all(content)
    path.write_text(text, encoding="utf-8")
    return str(path)


def read(directory: Path, *resources: Resource) -> EntryCollector:
    return read_files([write(directory, resources)])


def policy(directory: Path, *contents: Any, secrets: Any = None, **options: Any) -> Policy:
    """Return the policy for one file per argument, each either a list of resources or a native manifest."""
    paths = [write(directory, content, f"{chr(ord('a') + number)}.yml") for number, content in enumerate(contents)]
    return read_policy({"manifest": paths, **options}, secrets)


def problems(directory: Path, *contents: Any, **options: Any) -> tuple[Finding, ...]:
    with pytest.raises(ManifestInvalid) as caught:
        policy(directory, *contents, **options)
    return caught.value.problems


def only(directory: Path, *contents: Any, **options: Any) -> Finding:
    found = problems(directory, *contents, **options)
    assert len(found) == 1, [problem.text for problem in found]
    return found[0]


# Role


def one_role(directory: Path, **spec: Any) -> DesiredRole:
    (found,) = list(read(directory, role(**spec)).roles.values())
    return found


def test_role_with_only_a_name_has_no_login_comment_or_memberships(tmp_path: Path) -> None:
    whole = read(tmp_path, role())
    assert whole.roles == {"app": DesiredRole("app", "access.yml: spec", comment="", login_key="passwordSecretRef")}
    assert (set(whole.member_of), set(whole.member_lists), whole.exclusive_groups, whole.memberships) == (
        {"app"},
        {"app"},
        {"app"},
        {},
    )


FLAGS: list[tuple[str, Any, str, Any]] = [
    ("superuser", True, "superuser", True),
    ("createdb", True, "createdb", True),
    ("createrole", False, "createrole", False),
    ("inherit", False, "inherit", False),
    ("replication", True, "replication", True),
    ("bypassrls", True, "bypassrls", True),
    ("connectionLimit", 0, "connection_limit", 0),
    ("connectionLimit", -1, "connection_limit", -1),
    ("validUntil", "2026-12-31T23:59:59Z", "valid_until", from_microseconds(1798761599000000)),
    ("validUntil", None, "valid_until", None),
    ("inherit", None, "inherit", None),
]


@pytest.mark.parametrize(("flag", "value", "field", "meaning"), FLAGS)
def test_every_flag_becomes_an_attribute(tmp_path: Path, flag: str, value: Any, field: str, meaning: Any) -> None:
    assert one_role(tmp_path, flags={flag: value}).attributes == ({} if meaning is None else {field: meaning})


def test_unquoted_date_is_a_timestamp(tmp_path: Path) -> None:
    text = f"""
    apiVersion: {API}
    kind: Role
    metadata: {{name: app}}
    spec:
      name: app
      clusterRef: {{name: main}}
      flags:
        validUntil: 2026-12-31T23:59:59+01:00
    """
    (found,) = list(read_files([write(tmp_path, text)]).roles.values())
    assert found.attributes == {"valid_until": from_microseconds(1798757999000000)}


@pytest.mark.parametrize("flags", [None, {}], ids=["null", "empty"])
def test_omitted_flags_use_the_operator_defaults(tmp_path: Path, flags: Any) -> None:
    assert one_role(tmp_path, flags=flags) == one_role(tmp_path)


@pytest.mark.parametrize("comment", [None, "", "  \n"])
def test_blank_comment_removes_the_existing_one(tmp_path: Path, comment: Any) -> None:
    assert one_role(tmp_path, comment=comment).comment == ""
    assert one_role(tmp_path, comment="Order service").comment == "Order service"


def test_a_secret_reference_means_login_and_the_password_comes_from_the_option(tmp_path: Path) -> None:
    app = role(passwordSecretRef={"name": "app-secret", "namespace": "n"}, passwordEncryption="server")
    found = policy(tmp_path, [app], passwords={"app": "correct horse"}).roles["app"]
    assert found.attributes == {"login": True}
    assert found.password is not None and (found.password.text, found.password.encryption) == (
        "correct horse",
        "server",
    )
    without = policy(tmp_path, [app]).roles["app"]
    assert (without.attributes, without.password) == ({"login": True}, None)


def test_a_password_for_a_role_without_a_secret_reference_is_ignored(tmp_path: Path) -> None:
    found = policy(tmp_path, [APP], passwords={"app": "correct horse"})
    assert (found.roles["app"].attributes, found.roles["app"].password) == ({}, None)
    assert list_texts(found.warnings) == ("passwords.app is ignored, because a.yml: spec disables the login",)


def test_memberships_match_both_lists_exactly(tmp_path: Path) -> None:
    readers = role("readers", "readers", flags={"role": ["app"]})
    app = role(flags={"inRole": ["readers", "pg_monitor"]})
    found = policy(tmp_path, [readers, app])
    assert set(found.memberships) == {("readers", "app"), ("pg_monitor", "app")}
    # This also applies if the resource lists none, because the operator revokes all other memberships.
    assert found.member_of == {
        "readers": "a.yml: document 1 (Role readers): spec.flags.inRole",
        "app": "a.yml: document 2 (Role app): spec.flags.inRole",
    }
    assert set(found.member_lists) == set(found.exclusive_groups) == {"readers", "app"}
    assert found.member_lists["readers"] == "a.yml: document 1 (Role readers): spec.flags.role"


# Grant, DefaultPrivilege, Schema


def rules(found: Policy) -> list[tuple[Any, ...]]:
    return sorted(
        (rule.role, rule.kinds, rule.schema or "", rule.name, tuple(sorted(rule.privileges))) for rule in found.grants
    )


TABLES = ("table", "view", "materialized_view")
GRANTS: list[tuple[dict[str, Any], list[tuple[Any, ...]]]] = [
    (
        {"objects": ["a", "B c"], "privileges": ["select", "INSERT"]},
        [
            ("app", TABLES, "s", "B c", ("INSERT", "SELECT")),
            ("app", TABLES, "s", "a", ("INSERT", "SELECT")),
        ],
    ),
    (
        {"privileges": ["maintain"]},
        [("app", TABLES, "s", "*", ("MAINTAIN",))],
    ),
    (
        {"objectType": "sequence", "privileges": ["usage"]},
        [("app", ("sequence",), "s", "*", ("USAGE",))],
    ),
    (
        {"objectType": "sequence", "objects": ["a"], "privileges": ["usage", "update", "select"]},
        [("app", ("sequence",), "s", "a", ("SELECT", "UPDATE", "USAGE"))],
    ),
    (
        {"objectType": "schema", "objects": ..., "privileges": ["usage", "create"]},
        [("app", ("schema",), "", "s", ("CREATE", "USAGE"))],
    ),
    (
        {"objectType": "database", "objects": ..., "schema": ..., "privileges": ["connect", "temporary"]},
        [("app", ("database",), "", "shop", ("CONNECT", "TEMPORARY"))],
    ),
    # Older versions of the operator require both fields and expect them to be empty.
    (
        {"objectType": "database", "objects": [], "schema": "", "privileges": ["create"]},
        [("app", ("database",), "", "shop", ("CREATE",))],
    ),
]


@pytest.mark.parametrize(("spec", "meaning"), GRANTS)
def test_every_object_type_of_a_grant(tmp_path: Path, spec: dict[str, Any], meaning: list[tuple[Any, ...]]) -> None:
    assert rules(policy(tmp_path, [APP, grant(**spec)])) == meaning


def test_grants_for_one_role_add_up(tmp_path: Path) -> None:
    more = {**grant(objects=["b"], privileges=["insert"]), "metadata": {"name": "other"}}
    found = policy(tmp_path, [APP, grant(objects=["a"]), more])
    assert [rule[3:5] for rule in rules(found)] == [("a", ("SELECT",)), ("b", ("INSERT",))]


def test_default_privileges_carry_over(tmp_path: Path) -> None:
    everywhere = {**default(objectType="schema", schema=..., privileges=["usage"]), "metadata": {"name": "e"}}
    found = policy(tmp_path, [APP, OWNER, default(), everywhere])
    fields = [
        (rule.owner, rule.schema, rule.kind, rule.role, sorted(rule.privileges)) for rule in found.default_privileges
    ]
    assert fields == [("own", "s", "table", "app", ["SELECT"]), ("own", None, "schema", "app", ["USAGE"])]
    assert found.default_privileges[0].source == "a.yml: document 3 (DefaultPrivilege d): spec"


def test_schemas_get_their_owners(tmp_path: Path) -> None:
    other = {**schema(name="t", database=...), "metadata": {"name": "t"}}
    found = policy(tmp_path, [OWNER, schema(owner="own", reclaimPolicy="Retain"), other])
    assert [(one.name, one.owner, one.create_owner) for one in found.schemas.values()] == [
        ("s", "own", "own"),
        ("t", None, None),
    ]


def test_database_must_match_the_connection(tmp_path: Path) -> None:
    privilege = grant(objectType="database", schema=..., objects=..., privileges=["connect"], database="elsewhere")
    database = resource("Database", {"name": "shop", "owner": "own"})
    found = policy(tmp_path, [APP, OWNER, privilege, schema(), database])
    assert [(one.name, one.connected, one.owner) for one in found.databases] == [
        ("shop", True, None),
        ("shop", False, "own"),
    ]


# Other documents


def test_unrelated_resources_are_ignored(tmp_path: Path) -> None:
    kept = role(
        flags={"createdb": True},
    )
    kept["metadata"].update(
        namespace="prod",
        labels={"team": "orders"},
        annotations={"note": "x"},
        uid="1",
        resourceVersion="5",
        generation=2,
        creationTimestamp="2026-01-01T00:00:00Z",
        finalizers=["postgresql.aboutbits.it/finalizer"],
        managedFields=[{"fieldsV1": {"f:spec": {".": {}}}}],
    )
    kept["status"] = {"phase": "READY", "passwordFingerprint": "abc"}
    beside = [
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "stringData": {"password": "x"}},
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "prod"}},
        resource("ClusterConnection", {"clusterRef": ..., "host": "h", "port": 5432, "database": "postgres"}, "main"),
    ]
    (found,) = list(read(tmp_path, *beside, kept).roles.values())
    assert (found.name, found.attributes) == ("app", {"createdb": True})
    assert found.source == "access.yml: document 4 (Role app): spec"


def test_list_in_kubectl_format(tmp_path: Path) -> None:
    listed = {"apiVersion": "v1", "kind": "List", "metadata": {"resourceVersion": ""}, "items": [APP, OWNER]}
    found = read_files([write(tmp_path, [listed])])
    assert list(found.roles) == ["app", "own"]
    found_problem = only(tmp_path, [{**listed, "items": [APP, role("own", "own", flags={"createdb": 1})]}])
    assert found_problem.path == "a.yml: items[1] (Role own): spec.flags.createdb"


def test_list_in_kubernetes_api_format(tmp_path: Path) -> None:
    """The API states the kind once for the list rather than on each item."""
    bare = [{key: value for key, value in one.items() if key not in ("apiVersion", "kind")} for one in (APP, OWNER)]
    listed = {"apiVersion": API, "kind": "RoleList", "metadata": {"resourceVersion": "1"}, "items": bare}
    assert set(policy(tmp_path, [listed]).roles) == {"app", "own"}
    assert set(policy(tmp_path, [{**listed, "items": [APP, OWNER]}]).roles) == {"app", "own"}
    found = only(tmp_path, [{**listed, "kind": "RolList", "items": bare[:1]}, OWNER])
    assert 'unknown kind "Rol"' in found.message and found.hint == 'Did you mean "Role"?'


def test_unused_fields_can_contain_braces(tmp_path: Path) -> None:
    password = "a{{ b }}{% c"
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "stringData": {"password": password}}
    annotated = {**APP, "metadata": {"name": "app", "annotations": {"note": "made of {{ .Values.roles }}"}}}
    listed = {"apiVersion": "v1", "kind": "List", "items": [annotated, secret]}
    hidden = {"apiVersion": "v1", "kind": "SecretList", "items": [{"stringData": {"password": password}}]}
    for content in ([annotated, secret], [listed], [annotated, hidden]):
        secrets = Secrets()
        assert set(policy(tmp_path, content, secrets=secrets).roles) == {"app"}
        assert password in secrets.texts()
    assert "contains a template" in only(tmp_path, [{**APP, "spec": {**APP["spec"], "name": "{{ y }}"}}]).message
    one_document = yaml.safe_dump({**annotated, "spec": {**APP["spec"], "comment": "COMMENT"}})
    aliased = one_document.replace("note: ", "note: &a ").replace("comment: COMMENT", "comment: *a")
    assert "comment: *a" in aliased and "note: &a" in aliased
    assert "contains a template" in only(tmp_path, aliased).message


STREAMS = [
    ("{role}---\nroles: []\n", "has several documents, but document 2 has no"),
    ("{role}---\n{role}---\na: [\n", "is not valid YAML (line 20, column 1)"),
    ("---\n---\n", "is empty"),
    ("{role}---\napiVersion: v1\nkind: Secret\nmetadata: {{name: '{{{{ hush }}}}'}}\n", "contains a template"),
]


#: A document whose aliases expand to many values, but stay below the limit.
MANY = """---
apiVersion: postgresql.aboutbits.it/v1
kind: Role
metadata: {{name: m{number}}}
status: {{a: &a [1, 1, 1, 1, 1, 1, 1, 1, 1], b: &b [*a, *a, *a, *a, *a, *a, *a], c: &c [*b, *b, *b, *b, *b, *b, *b],
  d: &d [*c, *c, *c, *c, *c, *c, *c], e: &e [*d, *d, *d, *d, *d, *d, *d]}}
spec: {{name: m{number}, clusterRef: {{name: main}}}}
"""


def test_aliases_of_all_documents_count_together(tmp_path: Path) -> None:
    few = "".join(MANY.format(number=number) for number in range(2))
    assert len(policy(tmp_path, few).roles) == 2
    many = "".join(MANY.format(number=number) for number in range(60))
    assert "has aliases that expand to more than" in only(tmp_path, many).message


@pytest.mark.parametrize(("text", "message"), STREAMS)
def test_documents_that_cannot_be_read(tmp_path: Path, text: str, message: str) -> None:
    found = only(tmp_path, text.format(role=yaml.safe_dump(APP)))
    assert message in found.text and "hush" not in found.text


@pytest.mark.parametrize("text", ["---\n{role}", "{role}---\n", "---\n# nothing\n---\n{role}...\n"])
def test_empty_documents_are_ignored(tmp_path: Path, text: str) -> None:
    assert set(policy(tmp_path, text.format(role=yaml.safe_dump(APP))).roles) == {"app"}


@pytest.mark.parametrize(
    ("content", "what"),
    [
        ([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}], "Secret"),
        ([{"apiVersion": "v1", "kind": "List", "items": []}], "an empty List"),
    ],
)
def test_file_without_declarations_is_reported(tmp_path: Path, content: Any, what: str) -> None:
    found = only(tmp_path, content)
    assert (found.path, found.message) == ("a.yml", f"declares nothing, because it contains only {what}")


def test_secrets_are_masked(tmp_path: Path) -> None:
    encoded = base64.b64encode(b"in the data 12").decode()
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": "app-secret",
            "annotations": {
                "kubectl.kubernetes.io/last-applied-configuration": '{"kind": "Secret", "stringData": {"password": "the one before"}}'
            },
        },
        "type": "kubernetes.io/basic-auth",
        "data": {"password": encoded},
        "stringData": {"password": "in the string data 12", "username": "app"},
    }
    wrong = role(
        password="stands in the role 12", flags={"passwort": "stands in the flags 12", "createdb": "or there 12"}
    )
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"host": "db.example.com"}}
    secrets = Secrets()
    with pytest.raises(ManifestInvalid) as caught:
        policy(tmp_path, [secret, settings, wrong], secrets=secrets)
    texts = {
        "in the string data 12",
        "in the data 12",
        encoded,
        "the one before",
        "stands in the role 12",
        "stands in the flags 12",
    }
    assert texts <= set(secrets.texts()) and not {"app", "db.example.com"} & set(secrets.texts())
    fields = " ".join(problem.text for problem in caught.value.problems)
    assert len(caught.value.problems) == 3
    assert not [text for text in {*texts, "or there 12"} if text in fields]
    assert "pass the password in the passwords option" in fields


# Rejected resources

#: Each case has the resources that accompany a Role named app, the expected path and the expected message.
REFUSED: list[tuple[Any, str, str]] = [
    (role("b", "b", flags={"connectonLimit": 1}), "(Role b): spec.flags.connectonLimit", 'mean "connectionLimit"?'),
    (role("b", "b", flag={}), "(Role b): spec.flag", 'Did you mean "flags"?'),
    (role("b", "b", flags=[]), "(Role b): spec.flags", "must be a dict, not a list"),
    (
        role("b", "b", flags={"createdb": "yes"}),
        "(Role b): spec.flags.createdb",
        'must be true or false, not the string "yes"',
    ),
    (role("b", "b", flags={"connectionLimit": "5"}), "spec.flags.connectionLimit", "must be a decimal integer"),
    (role("b", "b", flags={"connectionLimit": -2}), "spec.flags.connectionLimit", "must be between -1 and"),
    (role("b", "b", flags={"validUntil": "2026-12-31"}), "spec.flags.validUntil", "is not a valid timestamp"),
    (role("b", "b", flags={"inRole": "app"}), "spec.flags.inRole", "must be a list, not a string"),
    (role("b", "b", flags={"inRole": ["app", 5]}), "spec.flags.inRole[1]", "must be a string, not the number 5"),
    (role("b", "b", flags={"role": ["b"]}), "spec.flags.role[0]", "cannot be a member of itself"),
    (role("b", "b", flags={"login": True}), "spec.flags.login", "Set passwordSecretRef to let the role log in"),
    (role("b", "b", reclaimPolicy="Retain"), "spec.reclaimPolicy", "list it in retirements"),
    (role("b", "b", passwordEncryption="md5"), "spec.passwordEncryption", "must be one of scram-sha-256, server"),
    (role("b", "b", passwordSecretRef="s"), "spec.passwordSecretRef", "must be a dict"),
    (role("b", "b", passwordSecretRef={}), "spec.passwordSecretRef.name", "is required"),
    (role("b", "b", clusterRef=...), "spec.clusterRef", "is required"),
    (role("pg_b", "b"), "(Role b): spec.name", "is reserved"),
    (role("public", "b"), "(Role b): spec.name", "is reserved"),
    (role("b" * 64, "b"), "(Role b): spec.name", "64 bytes long"),
    (role(..., "b"), "(Role b): spec.name", "is required"),
    (role("app", "b"), "(Role b): spec", 'role "app" is declared twice'),
    (role("b", "app"), "(Role app): metadata.name", 'Role "app" is also defined in a.yml: document 1 (Role app)'),
    (grant(role="public"), "(Grant g): spec.role", "is reserved"),
    (
        grant(objects=["*"]),
        "(Grant g): spec.objects",
        'reads "*" as the name of a table, not as a pattern. Hint: Use [] for all tables',
    ),
    (grant(objects=...), "(Grant g): spec.objects", "Use [] for all tables in the schema"),
    (grant(objects=None), "(Grant g): spec.objects", "Use [] for all tables in the schema"),
    (grant(objects="a"), "(Grant g): spec.objects", "must be a list"),
    (grant(objects=[""]), "(Grant g): spec.objects[0]", "must not be empty"),
    (grant(privileges=["execute"]), "(Grant g): spec.privileges[0]", "Valid privileges are: select, insert, update"),
    (grant(privileges=["selekt"]), "(Grant g): spec.privileges[0]", 'Did you mean "select"?'),
    (grant(privileges=["all"]), "(Grant g): spec.privileges[0]", '"all" is not a valid privilege for objectType table'),
    (grant(privileges=[]), "(Grant g): spec.privileges", "must not be empty"),
    (grant(privileges=...), "(Grant g): spec.privileges", "is required"),
    (grant(objectType="Table"), "(Grant g): spec.objectType", 'Did you mean "table"?'),
    (grant(objectType="function"), "(Grant g): spec.objectType", "must be one of database, schema, table, sequence"),
    (grant(schema=...), "(Grant g): spec.schema", "is required for objectType table"),
    (grant(schema=""), "(Grant g): spec.schema", "is required for objectType table"),
    (grant(schema="*"), "(Grant g): spec.schema", "Write one entry per schema"),
    (grant(database=...), "(Grant g): spec.database", "is required"),
    (grant(withGrantOption=True), "(Grant g): spec.withGrantOption", "the operator does not support grant options"),
    (
        grant(objectType="schema", objects=["a"], privileges=["usage"]),
        "(Grant g): spec.objects",
        "is not allowed for objectType schema",
    ),
    (
        grant(objectType="database", objects=..., privileges=["connect"]),
        "(Grant g): spec.schema",
        "is not allowed for objectType database",
    ),
    (default(owner=..., role="app"), "(DefaultPrivilege d): spec.owner", "is required"),
    (default(owner="app", schema=...), "(DefaultPrivilege d): spec.schema", "is required for objectType table"),
    (
        default(owner="app", objectType="schema", privileges=["usage"]),
        "(DefaultPrivilege d): spec.schema",
        "is not allowed for objectType schema",
    ),
    (default(owner="app", objectType="function"), "spec.objectType", "must be one of schema, table, sequence"),
    (default(owner="app", privileges=["usage"]), "spec.privileges[0]", "is not a valid privilege for objectType table"),
    (
        schema(reclaimPolicy="Delete"),
        "(Schema s): spec.reclaimPolicy",
        "Use Retain, because this collection never drops",
    ),
    (schema(reclaimPolicy="Recycle"), "(Schema s): spec.reclaimPolicy", "must be Retain"),
    (schema(name="pg_x"), "(Schema s): spec.name", "is reserved"),
    (schema(profiles=["a"]), "(Schema s): spec.profiles", 'unknown key "profiles"'),
    (
        resource("Database", {"name": "shop", "reclaimPolicy": "Delete"}),
        "(Database x): spec.reclaimPolicy",
        "never drops schemas or databases",
    ),
    (resource("Rolle", {}), "(Rolle x): kind", 'unknown kind "Rolle". Hint: Did you mean "Role"?'),
    ({**role("b", "b"), "apiVersion": f"{API}alpha1"}, "(Role b): apiVersion", f"Use {API}"),
    ({**role("b", "b"), "spek": {}}, "(Role b): spek", 'Did you mean "spec"?'),
    (
        {"apiVersion": "apps/v1", "kind": "Deployment"},
        "(Deployment): kind",
        'kind "Deployment" of "apps" is not supported',
    ),
    (
        resource("Role", {"name": "b"}, "b", deletionTimestamp="2026-01-01T00:00:00Z"),
        "(Role b): metadata.deletionTimestamp",
        "is being deleted",
    ),
    ({**role("b", "b"), "metadata": []}, "(Role): metadata", "must be a dict, not a list"),
    ({"apiVersion": API, "kind": "Role", "metadata": {"name": "b"}}, "(Role b): spec", "is required"),
]


@pytest.mark.parametrize(("content", "place", "message"), REFUSED, ids=[f"{r[1]}-{r[2]}"[:70] for r in REFUSED])
def test_unsupported_fields_are_rejected_by_name(tmp_path: Path, content: Any, place: str, message: str) -> None:
    found = only(tmp_path, [APP, content])
    assert found.path is not None and found.path.startswith("a.yml: document 2 "), found.text
    assert found.path.endswith(place) and message in found.text, found.text
    assert found.file == str(tmp_path / "a.yml")


def test_all_problems_are_reported_together_with_their_resources(tmp_path: Path) -> None:
    found = problems(
        tmp_path, [role("b", "b", flags={"createdb": 1}), grant(role="ap", privileges=["x"]), schema(owner=5)]
    )
    assert [problem.path for problem in found] == [
        "a.yml: document 1 (Role b): spec.flags.createdb",
        "a.yml: document 2 (Grant g): spec.privileges[0]",
        "a.yml: document 3 (Schema s): spec.owner",
    ]
    assert found[0].role == "b" and found[1].role == "ap"


def test_role_with_an_invalid_name_causes_no_further_errors(tmp_path: Path) -> None:
    found = only(tmp_path, [role("b" * 64, "b"), grant(role="b" * 63), schema(owner="own")])
    assert found.path == "a.yml: document 1 (Role b): spec.name"


# One cluster, one database


def test_resources_for_two_databases_are_rejected(tmp_path: Path) -> None:
    other = {**schema(name="t", database="crm"), "metadata": {"name": "t"}}
    found = only(tmp_path, [APP, grant(), other])
    assert found.path == "a.yml: document 3 (Schema t): spec.database"
    assert '"crm" differs from "shop" in a.yml: document 2 (Grant g): spec.database' in found.message
    # The same applies across two files.
    found = only(tmp_path, [APP, grant()], [other])
    assert found.path == "b.yml: spec.database"
    assert found.file == str(tmp_path / "b.yml")


def test_resources_for_two_clusters_are_rejected(tmp_path: Path) -> None:
    found = only(tmp_path, [APP, role("b", "b", clusterRef={"name": "other"})])
    assert found.path == "a.yml: document 2 (Role b): spec.clusterRef"
    assert '"other" differs from "main"' in found.message
    found = only(
        tmp_path,
        [
            APP,
            role("b", "b", clusterRef={"name": "main", "namespace": "n"}),
            role("c", "c", clusterRef={"name": "main", "namespace": "m"}),
        ],
    )
    assert '"m/main" differs from "n/main"' in found.message
    placed = {**role("b", "b"), "metadata": {"name": "b", "namespace": "n"}}
    policy(tmp_path, [APP, placed, role("c", "c", clusterRef={"name": "main", "namespace": "n"})])


# Combined with other files

NATIVE = """
roles:
  - {name: old, external: true}
grants:
  - {role: PUBLIC, privileges: [CREATE], object: {type: schema, name: s}, state: absent}
memberships:
  - {role: app, members: [{name: old}]}
"""


def test_resources_merge_with_a_native_file(tmp_path: Path) -> None:
    found = policy(tmp_path, [APP, role("b", "b", flags={"inRole": ["old"]})], NATIVE)
    assert set(found.roles) == {"app", "b", "old"}
    assert set(found.memberships) == {("app", "old"), ("old", "b")}
    assert [(rule.roles, rule.present) for rule in found.grants] == [(("public",), False)]


def test_declaration_in_two_files_is_a_duplicate(tmp_path: Path) -> None:
    found = only(tmp_path, [APP], "roles: [{name: app}]")
    assert "declared twice: in a.yml: spec and in b.yml: roles[0]" in found.message


def test_externally_managed_group(tmp_path: Path) -> None:
    assert ("dba", "app") in policy(tmp_path, [role(flags={"inRole": ["dba"]})]).memberships


def test_group_and_member_can_be_in_different_files(tmp_path: Path) -> None:
    readers, app = role("readers", "readers", flags={"role": ["app"]}), role(flags={"inRole": ["readers"]})
    assert set(policy(tmp_path, [readers], [app]).memberships) == {("readers", "app")}
    native = "memberships: [{role: readers, members: [{name: app}]}]"
    found = only(tmp_path, [readers, role()], native)
    assert (
        "in a.yml: document 1 (Role readers): spec.flags.role[0] and in b.yml: memberships[0].members[0]" in found.text
    )


# Arbitrary input

SCALARS = (None, True, False, 0, -1, 2**40, 1.5, "", "app", "s", "*", "table", "schema", "select", "Delete")
KEYS = sorted({key for kind in operator_spec.KINDS.values() for key in kind["options"]})


def anything(draw: random.Random, depth: int = 0) -> Any:
    """Return an arbitrary value that a user might write."""
    shape = draw.randrange(6) if depth < 3 else 5
    if shape == 0:
        return [anything(draw, depth + 1) for _number in range(draw.randrange(3))]
    if shape == 1:
        return {draw.choice((*KEYS, 5, "x")): anything(draw, depth + 1) for _number in range(draw.randrange(4))}
    return draw.choice(SCALARS)


@pytest.mark.parametrize("seed", range(150))
def test_any_resource_yields_a_manifest_or_errors(tmp_path: Path, seed: int) -> None:
    draw = random.Random(seed)  # noqa: S311
    content = {
        "apiVersion": API,
        "kind": draw.choice([*operator_spec.KINDS, operator_spec.CONNECTION_KIND]),
        "metadata": {"name": "x"},
        "spec": {key: anything(draw) for key in draw.sample(KEYS, 8)},
        draw.choice(["status", "metadata", "spec", "data", "x"]): anything(draw),
    }
    try:
        policy(tmp_path, [APP, OWNER, content])
    except ManifestInvalid as invalid:
        assert all(problem.path and problem.path.startswith("a.yml: ") for problem in invalid.problems)
