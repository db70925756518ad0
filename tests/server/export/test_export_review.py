# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An export is fit for review: it passes ansible-lint, and applying it causes no warnings."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from psycopg import sql

from tests.support.exports import get_entries
from tests.support.harness import Database

BODY = "RETURNS int LANGUAGE sql AS 'SELECT 1'"
APP = "CREATE ROLE o; CREATE ROLE r LOGIN; CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o"


@pytest.mark.slow(ci=False)
def test_export_passes_ansible_lint(db: Database, tmp_path: Path) -> None:
    odd = "\x01" * 60 + " #:"
    comment = sql.Literal("Owned by the team: # on call\n  " * 30 + "é" * 300).as_string(db.connection)
    arguments = ", ".join(["timestamp with time zone"] * 30)
    db.sql(APP, f'CREATE ROLE "{odd}" IN ROLE r; CREATE ROLE "on"; CREATE ROLE "0755"; COMMENT ON ROLE r IS {comment}')
    db.sql(f"ALTER ROLE r SET search_path = {', '.join(f'schema_{number}' for number in range(40))}")
    db.sql("; ".join(f"CREATE TABLE s.{'t' * 60}{number} ()" for number in range(40)))
    db.sql(f"CREATE FUNCTION s.f({arguments}) {BODY}; CREATE FUNCTION s.f() {BODY}")
    db.sql(f'GRANT SELECT ON ALL TABLES IN SCHEMA s TO r, "{odd}"; GRANT EXECUTE ON FUNCTION s.f({arguments}) TO "on"')
    db.export(tmp_path)

    directory = Path(sys.executable).parent
    environment = {"PATH": f"{directory}{os.pathsep}{os.defpath}", "HOME": str(tmp_path), "LC_ALL": "C.UTF-8"}
    command = [str(directory / "ansible-lint"), "--offline", "--strict", "--profile", "production", "access.yml"]
    linted = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert linted.returncode == 0, linted.stdout + linted.stderr


def test_only_overloaded_routines_have_argument_lists(db: Database, tmp_path: Path) -> None:
    db.sql(APP, "CREATE SCHEMA other; GRANT USAGE ON SCHEMA s TO r")
    granted = ("s.single(int)", "s.shared(int)", "s.extended(int)", 's."odd(one"(int)')
    for routine in (*granted, "other.single()", "s.extended()"):
        db.sql(f"CREATE FUNCTION {routine} {BODY}")
    db.sql("CREATE PROCEDURE s.shared() LANGUAGE sql AS ''; ALTER EXTENSION plpgsql ADD FUNCTION s.extended()")
    db.sql(f"GRANT EXECUTE ON FUNCTION {', '.join(granted)} TO r")
    names = {entry[3] for entry in get_entries(db.export(tmp_path)) if entry[1] == "function"}
    assert names == {"single", "shared(integer)", "extended(integer)", "odd(one(integer)"}


WILDCARD = "GRANT USAGE ON SCHEMA s TO r; GRANT SELECT ON ALL TABLES IN SCHEMA s TO r; ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO r"
PARTITIONS = "CREATE TABLE s.p (a int) PARTITION BY LIST (a); CREATE TABLE s.p1 PARTITION OF s.p DEFAULT"

#: States whose faithful description resembles a mistake in a manifest.
STATES = {
    "usage through a group": "CREATE ROLE ro ROLE r; GRANT USAGE ON SCHEMA s TO ro; GRANT INSERT ON s.t TO r",
    "owner without usage": "REVOKE USAGE ON SCHEMA s FROM o; CREATE TABLE s.u (); GRANT SELECT ON s.u TO o",
    "predefined role": "REVOKE SELECT ON pg_shmem_allocations FROM pg_read_all_stats; GRANT SELECT ON pg_shmem_allocations TO PUBLIC",
    "closed functions": f"ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC; CREATE FUNCTION s.f() {BODY}",
    "expired password": "ALTER ROLE r VALID UNTIL '2001-01-01'",
    "view of a superuser": f"CREATE SCHEMA h; CREATE TABLE h.t (a int); CREATE VIEW s.v AS TABLE h.t; {WILDCARD}",
    "function of a superuser": f"CREATE FUNCTION s.f() {BODY} SECURITY DEFINER",
    "trigger of another role": """
        CREATE FUNCTION s.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; ALTER FUNCTION s.f() OWNER TO r;
        CREATE TRIGGER z BEFORE INSERT ON s.t FOR EACH ROW EXECUTE FUNCTION s.f()
    """,
    "parent excepted from a wildcard": f"{PARTITIONS}; CREATE TABLE s.u (); CREATE TABLE s.w (); {WILDCARD}; REVOKE SELECT ON s.p, s.p1 FROM r",
    "created by a provider": "CREATE ROLE rds_superuser CREATEROLE; SET ROLE rds_superuser; CREATE ROLE made; RESET ROLE",
    "created by an ignored role": "CREATE ROLE tool_1 CREATEROLE; SET ROLE tool_1; CREATE ROLE made; RESET ROLE",
}  # fmt: skip


@pytest.mark.parametrize("state", STATES)
def test_untouched_export_applies_without_warnings(db: Database, state: str) -> None:
    db.sql(APP, STATES[state])
    result = db.reconcile(db.run_export(ignore_roles=["tool_*"])["manifest"])
    assert (result.failed, result.changed, result.warnings) == (False, False, [])


def test_export_survives_an_extension_update_that_drops_and_overloads_functions(db: Database, tmp_path: Path) -> None:
    def add_member(signature: str) -> None:
        db.sql(f"CREATE FUNCTION s.{signature} {BODY}; ALTER EXTENSION tcn ADD FUNCTION s.{signature}")

    db.sql(APP, "CREATE EXTENSION tcn")
    for signature in ("schedule(text)", "obsolete()", "closed()"):
        add_member(signature)
    db.sql("GRANT USAGE ON SCHEMA s TO r; GRANT EXECUTE ON FUNCTION s.schedule, s.obsolete TO r")
    db.sql("REVOKE EXECUTE ON FUNCTION s.closed FROM PUBLIC")
    manifest = db.export(tmp_path)["manifest"]

    db.sql("ALTER EXTENSION tcn DROP FUNCTION s.obsolete; DROP FUNCTION s.obsolete")
    add_member("schedule(text, text)")
    add_member("closed(int)")
    warnings = "\n".join(db.changes_nothing(manifest).warnings)
    assert 'routine name "s.schedule" is not unique, so the entry applies only to schedule(text).' in warnings
    assert 'routine name "s.closed" is not unique, so the entry applies only to closed().' in warnings

    # Nothing shows any longer which of the two the entry meant.
    db.sql("REVOKE EXECUTE ON FUNCTION s.schedule(text) FROM r")
    db.fails(manifest, "object_missing", 'routine name "s.schedule" is not unique')
