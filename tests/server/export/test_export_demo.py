# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Export well-known databases, apply the manifests to schema-only copies, and compare the access.

The two may differ only in items that the export reports as not exported.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar

import pytest
import yaml

from tests.support import demo_databases
from tests.support.demo_databases import Fact, build, read_facts
from tests.support.harness import Cluster, Database, Result, Runner, module_environment, parse, start_another_server

#: Undeclared roles can lose privileges without confirmation, because none should lose any.
AUTHORITATIVE: dict[str, Any] = {"reconciliation_mode": "authoritative", "approve": True}


def export(db: Database, **options: Any) -> Result:
    """Run pg_role_export and return its result."""
    arguments = db.build_arguments(None, **options)
    arguments["ANSIBLE_MODULE_ARGS"]["_ansible_module_name"] = "pg_access.reconcile.pg_role_export"
    result = parse(*db.runner.run_forked(arguments, module_environment(), "pg_role_export", 60))
    assert not result.failed, result
    return result


def write_manifest(result: Result, directory: Path) -> dict[str, Any]:
    """Write the export to a file and return the options of a run with it."""
    file = directory / "access.yml"
    file.write_text(result.yaml, encoding="utf-8")
    return {"manifest": [str(file)], **AUTHORITATIVE}


class NotExported:
    """An entry of `not_exported`, and the differences that it explains."""

    #: Kinds of objects whose names differ between facts and entries.
    KINDS: ClassVar[dict[str, str]] = {"row type": "type", "multirange": "type"}
    LETTERS: ClassVar[dict[str, str]] = {"table": "r", "sequence": "S", "function": "f", "type": "T", "schema": "n"}

    def __init__(self, entry: dict[str, Any]) -> None:
        assert set(entry) == {"kind", "role", "object", "description", "reason"}, entry
        self.entry = entry
        self.kind = entry["kind"]
        self.role = entry["role"] or "PUBLIC"
        if self.role.isdigit():
            # This role no longer exists.
            self.role = f"unknown (OID={self.role})"
        self.object = entry["object"] or {}

    @property
    def leaves_no_difference(self) -> bool:
        """Whether the entry concerns something that the facts do not cover."""
        return bool(self.kind == "password")

    def explains(self, fact: Fact) -> bool:
        """Return whether this entry is the reason for a difference."""
        kind, schema, name, column = fact.object
        if self.kind == "role" and self.entry["reason"] == "name":
            return self.role in (fact.role, name if kind == "role" else kind)
        if self.kind == "schema":
            missing = self.object["name"]
            return missing == schema or (kind, name) == ("schema", missing)
        if fact.role != self.role:
            return False
        if self.kind == "membership":
            return fact.kind == "member" and name in re.split(r"[ (),:]+", self.entry["description"])
        if self.kind in ("role", "comment", "config"):
            here = self.entry["reason"] == "database_setting"
            part = {"role": "", "comment": "comment", "config": "config here " if here else "config "}[self.kind]
            return fact.kind == "role" and fact.what.startswith(part) and (here or "config here " not in fact.what)
        if not re.search(rf"\b{fact.what}\b", self.entry["description"]):
            return False
        if self.kind == "default_privilege":
            return fact.kind == "default" and name == self.LETTERS[self.object["type"]]
        if self.kind == "grant":
            columns = self.object["columns"] or [""]
            return (fact.kind, self.KINDS.get(kind, kind), schema) == (
                "grant", self.object["type"], self.object["schema"] or "",
            ) and column in columns and name == self.object["name"]  # fmt: skip
        raise AssertionError(f"a test has to know what {self.entry} explains")


@pytest.fixture(scope="module")
def second(server: Cluster) -> Iterator[Cluster]:
    """Start another server of the same version."""
    with start_another_server(server.version) as cluster:
        yield cluster


@pytest.fixture
def elsewhere(second: Cluster, runner: Runner) -> Iterator[Database]:
    database = Database(second, runner)
    yield database
    database.close()


@pytest.mark.slow
@pytest.mark.parametrize("name", demo_databases.NAMES)
def test_applying_an_export_to_its_source_changes_nothing(db: Database, name: str, tmp_path: Path) -> None:
    build(db, name, "structure")
    build(db, name, "access")
    before = read_facts(db)
    result = export(db)
    assert result.changed is False
    assert yaml.safe_load(result.yaml) == result.manifest
    assert export(db).yaml == result.yaml
    run = db.changes_nothing(**write_manifest(result, tmp_path))
    assert run.warnings == []
    assert run.suppressed_revoke_count == 0
    assert read_facts(db) == before


@pytest.mark.slow
@pytest.mark.parametrize("name", demo_databases.NAMES)
def test_export_creates_the_same_access_on_another_server(
    db: Database, elsewhere: Database, name: str, tmp_path: Path
) -> None:
    for database in (db, elsewhere):
        build(database, name, "structure")
    build(db, name, "access")
    result = export(db)
    skipped = [NotExported(entry) for entry in result["not_exported"]]
    for entry in skipped:
        if entry.kind == "role" and entry.role in {role["name"] for role in result.manifest["roles"]}:
            # The role is exported as external, so it must exist.
            elsewhere.sql(f'CREATE ROLE "{entry.role}"')
    applied = elsewhere.converge(**write_manifest(result, tmp_path))
    # Some of the databases have privileges that their grantees cannot use without USAGE.
    assert applied.changed
    warnings = {each["code"] for each in applied.findings if each["severity"] == "warning"} - {"privilege_unusable"}
    # Supabase grants ALL to its API roles, also on tables with row security.
    assert warnings == ({"truncate_unrestricted"} if name == "supabase" else set())
    differences = drop_redundant(read_facts(db)) ^ drop_redundant(read_facts(elsewhere))
    assert [str(fact) for fact in sorted(differences) if not any(entry.explains(fact) for entry in skipped)] == []
    assert [
        entry.entry for entry in skipped if not entry.leaves_no_difference and not any(map(entry.explains, differences))
    ] == []
    if all(entry.leaves_no_difference for entry in skipped):
        assert export(elsewhere).yaml == result.yaml


def drop_redundant(facts: set[Fact]) -> set[Fact]:
    """Omit redundant privileges: schema USAGE that PUBLIC also has, and an owner's default privileges for itself."""
    return {
        fact
        for fact in facts
        if not (fact.kind == "default" and fact.role == fact.object[0] and fact.object[1])
        and not (fact.object[0] == "schema" and fact.what == "USAGE" and fact._replace(role="PUBLIC") in facts)
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", demo_databases.NAMES)
def test_login_with_catalog_access_exports_the_same(db: Database, name: str) -> None:
    build(db, name, "structure")
    build(db, name, "access")
    db.sql("CREATE ROLE only_reads LOGIN NOINHERIT")
    if name in ("pagila", "history"):
        # PUBLIC does not have CONNECT in these.
        db.sql(f"GRANT CONNECT ON DATABASE {db.name} TO only_reads")
    before = db.snapshot()
    whole = export(db)
    result = export(db, login_user="only_reads")
    assert result.yaml == whole.yaml
    assert [
        entry for entry in whole["not_exported"] if entry not in result["not_exported"] and entry["kind"] != "password"
    ] == []
    assert db.snapshot() == before


@pytest.mark.parametrize(
    "name",
    ["{{", "{% x %}", "*{{*", "a*", "PUBLIC", "None"],
    ids=["braces", "block", "stars", "star", "public", "none"],
)
def test_roles_that_a_manifest_cannot_name_are_skipped(db: Database, name: str, tmp_path: Path) -> None:
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE ROLE reader; CREATE ROLE almost; GRANT SELECT ON s.t TO reader",
        f'CREATE ROLE "{name}"; GRANT INSERT ON s.t TO "{name}"; GRANT reader TO "{name}"; GRANT "{name}" TO almost',
        f'ALTER DEFAULT PRIVILEGES FOR ROLE "{name}" IN SCHEMA s GRANT SELECT ON TABLES TO reader',
    )
    before = db.snapshot()
    result = export(db)
    assert [(entry["kind"], entry["role"], entry["reason"]) for entry in result["not_exported"]] == [
        ("role", name, "name")
    ]
    db.changes_nothing(**write_manifest(result, tmp_path))
    assert db.snapshot() == before


def test_role_with_a_pattern_as_name_can_be_ignored(db: Database, tmp_path: Path) -> None:
    db.sql(
        'CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE ROLE reader; CREATE ROLE "x*"',
        'GRANT SELECT ON s.t TO reader, "x*"',
    )
    result = export(db, ignore_roles=["x*"])
    assert [role["name"] for role in result.manifest["roles"] if not role.get("external")] == ["reader"]
    db.changes_nothing(**write_manifest(result, tmp_path))
