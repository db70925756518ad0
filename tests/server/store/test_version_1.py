# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state store, a plan file and an export from release 1.0.0 keep working."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.earlier_releases import ask_shop, restore_release
from tests.support.harness import Cluster, Database, Runner
from tests.support.paths import CHECKOUT
from tests.support.playbooks import play
from tests.support.state_store import pass_expiries

FILES = CHECKOUT / "tests/data/version_1"
SHOP = {"login_db": "shop", "login_user": "adm"}
EXPORT = ("pg_access.reconcile.export", "-e", "login_db=shop login_user=adm")


@pytest.fixture
def db(server: Cluster, runner: Runner, tmp_path: Path) -> Iterator[Database]:
    with restore_release(FILES, server, runner, tmp_path) as database:
        yield database


@pytest.mark.each_version
def test_store_is_read_and_enforced(db: Database, tmp_path: Path) -> None:
    manifest = [str(FILES / "access.yml")]
    request = {"group": "editors", "member": "ann", "duration": "1h", "reason": "INC-2"}
    assert db.temporary_access(manifest, **request, **SHOP).changed
    assert not db.reconcile(manifest, check=True, output_dir=str(tmp_path / "out"), **SHOP).failed
    (history,) = tmp_path.glob("out/*/shop-temporary-access.csv")
    assert "INC-1" in history.read_text(encoding="utf-8")

    pass_expiries(db)
    assert not db.reconcile({}, reconciliation_mode="expired_only", **SHOP).failed
    assert not db.attribute("guest", "rolcanlogin") and "ann" not in db.members("editors")
    assert ask_shop(db, "has_table_privilege('ann', 'sales.orders', 'SELECT')") is False


@pytest.mark.versions(min=16)
def test_saved_plan_is_applied(db: Database, tmp_path: Path) -> None:
    variables = "{login_db: shop, login_user: adm, manifest: roles.yml, plan: roles.plan}"
    played = play(db, tmp_path, "pg_access.reconcile.apply", "-e", variables)
    assert played.status == 0, played.output
    assert "billing" in db.members("editors")


@pytest.mark.versions(min=16)
def test_saved_plan_lacks_only_the_expiry_of_the_implied_usage(db: Database, tmp_path: Path) -> None:
    variables = "{login_db: shop, login_user: adm, manifest: [access.yml, next.yml], plan: shop.plan}"
    apply = ("pg_access.reconcile.apply", "-e", variables)
    stale = play(db, tmp_path, *apply).output
    differences = set(re.findall(r"(?:added|removed): (.*?) for ", stale))
    assert differences == {"the run will set an expiry on USAGE on schema sales"}, stale

    assert play(db, tmp_path, *apply, "--check").status == play(db, tmp_path, *apply).status == 0
    assert db.roles() == {"adm", "ann", "billing", "editors", "guest"}
    pass_expiries(db)
    assert not db.reconcile({}, reconciliation_mode="expired_only", **SHOP).failed
    assert ask_shop(db, "has_schema_privilege('ann', 'sales', 'USAGE')") is False


@pytest.mark.versions(min=16)
def test_export_is_current_and_is_replaced_with_a_copy_kept(db: Database, tmp_path: Path) -> None:
    file = tmp_path / "exported-shop.yml"
    original = file.read_text(encoding="utf-8")
    assert db.reconcile([str(file)], check=True, **SHOP).sql == [
        "ALTER ROLE \"guest\" VALID UNTIL '2090-01-02 00:00:00+00'"
    ]
    assert "is up to date" in play(db, tmp_path, *EXPORT).output

    db.sql("CREATE ROLE newcomer")
    file.write_text(original + "assertions: [{role: ann, may_not: write}]\n", encoding="utf-8")
    assert play(db, tmp_path, *EXPORT).status != 0
    assert "may_not" in file.read_text(encoding="utf-8")

    file.write_text(original, encoding="utf-8")
    assert play(db, tmp_path, *EXPORT).status == 0
    (copy,) = tmp_path.glob("exported-shop.yml.*.bak")
    assert "newcomer" in file.read_text(encoding="utf-8") and copy.read_text(encoding="utf-8") == original
