# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reproduce the sample output of the guides that are not tutorials, each in a database that fits its text."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.harness import Database
from tests.support.harness.results import Result
from tests.support.playbooks import SHOP, adapt_to_database, play, read_fences

pytestmark = pytest.mark.versions(min=18)

#: The database of who-has-access.md.
AUDITED = """
CREATE ROLE app_owner; CREATE ROLE app LOGIN; CREATE ROLE inventory_reader;
CREATE ROLE maria LOGIN IN ROLE inventory_reader;
CREATE SCHEMA inventory AUTHORIZATION app_owner;
SET ROLE app_owner;
CREATE TABLE inventory.items (); CREATE TABLE inventory.prices (); CREATE TABLE inventory.stock ();
GRANT USAGE ON SCHEMA inventory TO app, inventory_reader;
GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA inventory TO app;
GRANT SELECT ON ALL TABLES IN SCHEMA inventory TO inventory_reader;
RESET ROLE
"""


def find_block(page: str, words: str, language: str = "text") -> str:
    """Return the only code block of a guide that contains the words."""
    (block,) = [fence.text for fence in read_fences(page) if fence.language == language and words in fence.text]
    return block


def normalize(db: Database, lines: list[str]) -> list[str]:
    """Remove what depends on the cluster, the time of the run and the width of the columns."""
    normalized = []
    for line in lines:
        text = re.sub(r"sha256:\S+", "DIGEST", line.replace(db.name, SHOP))
        text = re.sub(r" on \S+ as postgres:", " on localhost as postgres:", text)
        text = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\+00", "TIME", text)
        normalized.append(" ".join(text.split()))
    return normalized


def check_summary(db: Database, result: Result, sample: str) -> None:
    assert normalize(db, result.summary) == normalize(db, sample.splitlines())


def check_excerpt(db: Database, lines: list[str], sample: str) -> None:
    printed = normalize(db, lines)
    for line in normalize(db, sample.splitlines()):
        assert line in printed


def check_stale_error(db: Database, manifest: str, change: str, directory: Path, sample: str) -> None:
    """Save a plan with the playbook of the tutorial, change the database, and try to apply the plan."""
    playbook = find_block("tutorial/get-started.md", "# site.yml", "yaml")
    (directory / "site.yml").write_text(adapt_to_database(db, playbook), encoding="utf-8")
    (directory / "access").mkdir()
    (directory / "access/shop.yml").write_text(manifest, encoding="utf-8")
    assert play(db, directory, "site.yml", "--check").status == 0
    db.sql(change)
    played = play(db, directory, "site.yml")
    assert played.status != 0
    played.check_shows(sample)


def test_plan_with_every_symbol(db: Database) -> None:
    db.sql("CREATE SCHEMA sales; CREATE TABLE sales.orders (); CREATE TABLE sales.cards ()")
    db.sql(*(f"CREATE TABLE sales.t{number} ()" for number in range(10)))
    db.sql(
        "CREATE ROLE old_dev LOGIN; CREATE ROLE app LOGIN; CREATE ROLE etl LOGIN",
        "GRANT USAGE ON SCHEMA sales TO old_dev, app, etl",
        "GRANT SELECT ON sales.orders TO old_dev, app, etl; GRANT TRUNCATE ON sales.orders TO app",
    )
    manifest = """
        schemas: [{name: sales}]
        roles:
          - {name: app, login: true, connection_limit: 50}
          - {name: bi, login: true, bypassrls: true}
          - {name: etl, login: true, privilege_reconciliation: additive}
        grants:
          - {role: app, privileges: SELECT, object: {type: table, schema: sales, name: orders}}
          - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: "*", except: cards}, future: false}
    """
    check_summary(db, db.reconcile(manifest, check=True), find_block("reference/plan-output.md", "login bi (new)"))


def test_stale_plan_after_a_manual_grant(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE SCHEMA sales; CREATE TABLE sales.orders (); CREATE ROLE app LOGIN")
    db.sql("GRANT USAGE ON SCHEMA sales TO app; GRANT SELECT, TRUNCATE ON sales.orders TO app")
    manifest = """
        schemas: [{name: sales}]
        roles: [{name: app, login: true}]
        grants: [{role: app, privileges: SELECT, object: {type: table, schema: sales, name: orders}}]
    """
    sample = find_block("how-to/approve-plans.md", "is stale")
    check_stale_error(db, manifest, "GRANT DELETE ON sales.orders TO app", tmp_path, sample)


@pytest.mark.slow(ci=False)
def test_stale_plan_after_a_new_table(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE SCHEMA inventory; CREATE TABLE inventory.products (); CREATE ROLE maria LOGIN")
    manifest = "grants: [{role: maria, privileges: SELECT, object: {type: table, schema: inventory, name: '*'}}]"
    sample = find_block("how-to/schema-migrations.md", "is stale")
    check_stale_error(db, manifest, "CREATE TABLE inventory.stock ()", tmp_path, sample)


def test_guard_finding(db: Database) -> None:
    db.sql(
        "CREATE SCHEMA api; CREATE TABLE api.news (); CREATE ROLE web_anon",
        "CREATE ROLE gateway LOGIN NOINHERIT IN ROLE web_anon",
        "GRANT USAGE ON SCHEMA api TO web_anon; GRANT SELECT ON api.news TO web_anon",
    )
    check_summary(db, db.reconcile("schemas: [{name: api}]", check=True), find_block("reference/guards.md", "gateway"))


@pytest.mark.parametrize(("variable", "words"), [("table", "table inventory.items\n"), ("role", "maria\n")])
def test_who_can(db: Database, tmp_path: Path, variable: str, words: str) -> None:
    db.sql(AUDITED)
    command = find_block("how-to/who-has-access.md", f"-e {variable}=", "console")
    played = play(db, tmp_path, *adapt_to_database(db, command).split()[2:])
    played.check_shows(find_block("how-to/who-has-access.md", words))


def test_privileges_with_their_entries(db: Database, tmp_path: Path) -> None:
    db.sql(AUDITED)
    entry = "{role: app, privileges: [SELECT, INSERT], object: {type: table, schema: inventory, name: '*'}}"
    (tmp_path / "shop.yml").write_text(f"grants: [{entry}]", encoding="utf-8")
    result = db.access_info({"manifest": str(tmp_path / "shop.yml")}, roles=["app"])
    check_excerpt(db, result.summary, find_block("how-to/who-has-access.md", "grants[0]"))


def test_creation_of_the_state_store(db: Database) -> None:
    db.sql("CREATE TABLE public.t ()")
    manifest = """
        roles: [{name: ana, login: true}]
        grants: [{role: ana, privileges: SELECT, object: {type: table, schema: public, name: t}, until: "2090-01-01"}]
    """
    result = db.reconcile(manifest, check=True, state_db="postgres")
    check_summary(db, result, find_block("reference/state-store.md", "will create the state store"))


def test_temporary_membership(db: Database) -> None:
    db.sql("CREATE SCHEMA inventory; CREATE TABLE inventory.items ()")
    manifest = find_block("how-to/temporary-access.md", "# access/databases/shop.yml", "yaml")
    db.converge(manifest)
    result = db.temporary_access(manifest, group="shop_editor", member="alice", duration="2h", reason="INC-4711")
    check_summary(db, result, find_block("how-to/temporary-access.md", "+ membership in shop_editor"))


def test_failed_assertion(db: Database) -> None:
    db.sql("CREATE SCHEMA billing; CREATE TABLE billing.invoices (); CREATE ROLE billing_writer")
    db.sql("CREATE ROLE team; CREATE ROLE etl LOGIN IN ROLE team")
    manifest = """
        grants: [{role: team, privileges: UPDATE, object: {type: table, schema: billing, name: invoices}}]
        assertions: [{only: billing_writer, may: write, object: {schema: billing}}]
    """
    assert find_block("reference/manifest.md", "assertion failed").strip() in db.fails(manifest, "assertion_failed").msg
