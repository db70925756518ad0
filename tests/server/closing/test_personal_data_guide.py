# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow the guide to personal data and tenants word for word, and try the data with real logins after each step."""

from __future__ import annotations

import shlex
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.closing import can, is_green
from tests.support.harness import Database
from tests.support.playbooks import Fence, Played, adapt_to_database, play, read_fences
from tests.support.state_store import AdminLogin

SETUP, *STEPS = read_fences("how-to/personal-data.md")

ROWS = """
INSERT INTO sales.customers VALUES (1, 'Ann', 'ann@example.com');
INSERT INTO sales.orders VALUES ('acme', 2026, 1), ('globex', 2026, 2)
"""


@dataclass
class Reader:
    """Executes the guide's blocks in order, as one admin login."""

    db: Database
    directory: Path
    login: str
    position: int = 0

    @property
    def manifest(self) -> Path:
        return self.directory / "shop.yml"

    def take(self, language: str) -> Fence:
        fence = STEPS[self.position]
        assert fence.language == language, fence
        self.position += 1
        return fence

    def execute(self, sql: str) -> None:
        with self.db.connect(self.login) as session:
            session.execute(sql)

    def edit(self, *, replacing: str | None = None) -> str:
        """Append the next YAML block to the manifest, or put it in place of all text from ``replacing`` on."""
        text, block = self.manifest.read_text(encoding="utf-8"), self.take("yaml").text
        self.manifest.write_text(text[: text.index(replacing) if replacing else None] + block, encoding="utf-8")
        return block

    def play(self, command: str) -> Played:
        prompt, program, *words = shlex.split(adapt_to_database(self.db, command))
        assert (prompt, program) == ("$", "ansible-playbook")
        return play(self.db, self.directory, *words, PGUSER=self.login)

    def run(self, *, warnings: int = 0) -> Played:
        """Run the next command, which must succeed and print the sample output that follows it, if any."""
        played = self.play(self.take("console").text)
        # A superuser's views cause a warning of their own.
        others = [each for each in played.warnings if not each.startswith('privileges of superuser "postgres"')]
        assert (played.status, len(others)) == (0, warnings), played.output
        if self.position < len(STEPS) and STEPS[self.position].language == "text":
            played.check_shows(self.take("text").text)
        return played


def check_protection(db: Database, *hidden: str) -> None:
    """Check that each login reads the data that is meant for it, and neither a hidden column nor another's orders."""
    partitions = db.query("SELECT inhrelid::regclass::text FROM pg_inherits WHERE inhparent = 'sales.orders'::regclass")
    assert partitions
    for tenant in ("acme", "globex"):
        with db.connect(tenant) as session:
            assert session.execute("SELECT tenant FROM sales.orders").fetchall() == [(tenant,)] * len(partitions)
        assert not any(can(db, tenant, f"TABLE {name}") for (name,) in partitions)
        assert not can(db, tenant, "SELECT FROM sales.customers")
    with db.connect("support") as session:
        assert session.execute("SELECT id, name FROM sales.customers").fetchall() == [(1, "Ann")]
        assert len(session.execute("TABLE sales.orders").fetchall()) == 2 * len(partitions)
    assert not any(can(db, "support", f"SELECT {column} FROM sales.customers") for column in ("*", *hidden))


@pytest.mark.slow
@pytest.mark.each_version
def test_guide_keeps_the_column_and_other_tenants_unreadable(
    db: Database, admin_login: AdminLogin, tmp_path: Path
) -> None:
    reader = Reader(db, tmp_path, admin_login().get("login_user", "postgres"))
    apply = next(each.text for each in STEPS if ".apply -e" in each.text)
    check_drift = apply.replace(".apply -e", ".check_drift -e")
    reader.execute(SETUP.text + ROWS)

    # 1. The export accepts the leak.
    reader.run(warnings=1)
    assert can(db, "acme", "TABLE sales.orders_2026") and can(db, "support", "SELECT email FROM sales.customers")
    assert "allow_bypass: true" in reader.manifest.read_text(encoding="utf-8")
    assert reader.play(check_drift).status == 0

    # 2. The column and the partitions are closed.
    reader.edit(replacing="grants:\n")
    reader.run()
    check_protection(db, "email")

    # 3. The reporting schema needs allow_bypass.
    entry = reader.edit()
    reader.run(warnings=1)
    assert "unsafe_plan" in reader.play(apply).output
    assert not can(db, "acme", "TABLE reports.revenue")
    reader.edit(replacing=entry)
    reader.run()
    assert db.connect("acme").execute("TABLE reports.revenue").fetchall() == [(2026, 3)]
    reader.execute("CREATE VIEW reports.later AS SELECT count(*) FROM sales.orders")
    assert can(db, "acme", "TABLE reports.later")

    assert reader.play(check_drift).status == 0

    # 4. A pattern would grant the history table's addresses, until the hint's first entry hides the name.
    reader.edit()
    reader.execute(reader.take("sql").text + "INSERT INTO sales.orders VALUES ('acme', 2027, 4), ('globex', 2027, 8)")
    guarded = reader.run(warnings=1)
    assert "unsafe_plan" in reader.play(apply).output
    assert not can(db, "support", "SELECT id FROM sales.history")
    assert f"add to grants: {reader.edit().strip().removeprefix('- ')}. To accept" in guarded.warnings[-1]
    reader.run()
    assert can(db, "support", "TABLE sales.orders_2027", "SELECT id FROM sales.history")
    assert not can(db, "support", "SELECT email FROM sales.history")
    check_protection(db, "email")

    # 5. Views of an exclusive column are checked too.
    reader.edit()
    reader.run()
    reader.execute("CREATE VIEW sales.names AS SELECT name FROM sales.customers")
    with reader.manifest.open("a", encoding="utf-8") as file:
        file.write("  - {role: acme, privileges: SELECT, object: {type: view, schema: sales, name: names}}\n")
    assert 'exclusive column "name"' in reader.play(check_drift).output
    assert reader.position == len(STEPS)


def test_partition_with_the_policies_of_its_parent_is_no_bypass(db: Database, admin_login: AdminLogin) -> None:
    """The reference offers this instead of revoking the partition from the tenants."""
    admin = admin_login()
    policies = [line for line in SETUP.text.splitlines() if "ROW LEVEL SECURITY" in line or "CREATE POLICY" in line]
    with db.connect(admin.get("login_user", "postgres")) as session:
        session.execute(SETUP.text + ROWS)
        tables = {"type": "table", "schema": "sales", "name": "orders*"}
        manifest = {"grants": [{"role": ["acme", "globex", "support"], "privileges": "SELECT", "object": tables}]}
        assert not is_green(db, manifest, admin)
        session.execute("".join(policies).replace("sales.orders", "sales.orders_2026"))
    assert is_green(db, manifest, admin)
    assert db.connect("acme").execute("SELECT tenant FROM sales.orders_2026").fetchall() == [("acme",)]
