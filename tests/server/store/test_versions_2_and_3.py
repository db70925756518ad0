# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state store, a plan file and an export from each of the releases 2.0.0 and 3.0.0 keep working."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.verifiers import fingerprint

from tests.support.earlier_releases import ask_shop, restore_release
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.paths import CHECKOUT
from tests.support.playbooks import Played, play
from tests.support.state_store import EXPIRED_ONLY, pass_expiries

pytestmark = [pytest.mark.always, pytest.mark.each_version]

PASSWORD, KEY = "un-guess-able-1", "k-0123456789abcdef0123"
SECRETS = {"passwords": {"app": PASSWORD}, "fingerprint_key": KEY}

#: A condition for each kind of expiry in the store, which holds until it is enforced.
EXPIRING = (
    "(SELECT rolcanlogin FROM pg_roles WHERE rolname = 'guest')",
    "pg_has_role('ann', 'analysts', 'MEMBER')",
    "pg_has_role('ann', 'editors', 'MEMBER')",
    "has_table_privilege('ann', 'sales.orders', 'INSERT')",
    "has_column_privilege('ann', 'sales.customers', 'email', 'SELECT')",
    "has_schema_privilege('ann', 'sales', 'USAGE')",
    "has_sequence_privilege('ann', 'sales.orders_id_seq', 'USAGE')",
    "has_table_privilege('bi', 'sales.events', 'SELECT')",
    "has_table_privilege('guest', 'sales.orders', 'SELECT')",
    "EXISTS (SELECT FROM pg_default_acl)",
)


#: CI runs each release and each login once.
each_release_and_login = pytest.mark.parametrize(
    ("release", "login"),
    [
        pytest.param(2, "adm", id="2-createrole", marks=pytest.mark.slow(ci=False)),
        pytest.param(2, "postgres", id="2-superuser"),
        pytest.param(3, "adm", id="3-createrole"),
        pytest.param(3, "postgres", id="3-superuser", marks=pytest.mark.slow(ci=False)),
    ],
)
only_release_3 = pytest.mark.parametrize(("release", "login"), [(3, "adm")], ids=["3-createrole"])


@pytest.fixture
def db(release: int, server: Cluster, runner: Runner, tmp_path: Path) -> Iterator[Database]:
    """Use a separate server, because setup.sql replaces a function in the database `postgres`."""
    files = CHECKOUT / f"tests/data/version_{release}"
    with start_another_server(server.version) as cluster, restore_release(files, cluster, runner, tmp_path) as database:
        yield database


@pytest.fixture
def shop(login: str) -> dict[str, Any]:
    """The connection options of the store's owner or of a superuser."""
    return {"login_db": "shop", "login_user": login, "state_owner": "adm"}


def run(db: Database, directory: Path, playbook: str, **variables: Any) -> Played:
    return play(db, directory, f"pg_access.reconcile.{playbook}", "-e", json.dumps(variables))


@each_release_and_login
def test_expiries_are_enforced(db: Database, shop: dict[str, Any]) -> None:
    assert [condition for condition in EXPIRING if not ask_shop(db, condition)] == []
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **shop).failed
    assert [condition for condition in EXPIRING if ask_shop(db, condition)] == []
    assert ask_shop(db, "has_table_privilege('bi', 'sales.events_1', 'SELECT')")


@each_release_and_login
def test_temporary_access_keeps_its_policy_and_history(db: Database, shop: dict[str, Any], tmp_path: Path) -> None:
    manifest = [str(tmp_path / "access.yml")]
    query = "SELECT DISTINCT first_granted_at AT TIME ZONE 'UTC' FROM role_reconcile.temporary_access"
    ((since,),) = db.state.execute(query).fetchall()
    assert db.reconcile({}, **EXPIRED_ONLY, **shop).changed
    assert "ann" not in db.members("editors")
    request = {"group": "editors", "member": "ann", "duration": "8h", "reason": "INC-3"}
    # Within an hour of the revoke, the request continues the stored series, which has used some of its 8 hours.
    assert f"has had it since {since}+00" in db.temporary_access(manifest, **request, **shop)["msg"]
    db.state.execute("UPDATE role_reconcile.temporary_access SET revoked_at = revoked_at - interval '2 hours'")
    assert db.temporary_access(manifest, **request, **shop).changed
    assert not db.reconcile(manifest, check=True, output_dir=str(tmp_path / "out"), **shop).failed
    (history,) = tmp_path.glob("out/*/shop-temporary-access.csv")
    assert all(reason in history.read_text(encoding="utf-8") for reason in ("INC-1", "INC-2", "INC-3"))


@each_release_and_login
def test_present_and_removed_directory_users_are_recognized(db: Database, shop: dict[str, Any]) -> None:
    without_directory = {"roles": [{"name": "staff"}], "memberships": [{"role": "staff", "members": ["departed"]}]}
    assert not db.reconcile(without_directory, **shop).failed
    assert ask_shop(db, "pg_has_role('dora', 'staff', 'MEMBER') AND NOT pg_has_role('departed', 'staff', 'MEMBER')")

    staff = {"role": "staff", "members": ["newcomer"], "manage_logins": True}
    assert not db.reconcile({"roles": [{"name": "staff"}], "memberships": [staff]}, approve=True, **shop).failed
    assert not db.attribute("dora", "rolcanlogin")


@only_release_3
def test_membership_in_a_mapped_group_is_left_to_the_directory(db: Database, shop: dict[str, Any]) -> None:
    without_directory = {"roles": [{"name": "support"}, {"name": "dora", "login": True}]}
    assert not db.reconcile(without_directory, **shop).failed
    assert "dora" in db.members("support")

    db.state.execute("DELETE FROM role_reconcile.directory_user WHERE role = 'support'")
    assert db.reconcile(without_directory, check=True, **shop).find_statements('^REVOKE "support" FROM "dora"')


@pytest.mark.parametrize("release", [2, 3])
def test_fingerprint_is_that_of_the_password(db: Database) -> None:
    """A run discards a restored fingerprint, so this compares the values that an upgrade in place would."""
    query = "SELECT system_identifier, role_oid, fingerprint FROM role_reconcile.password_fingerprint"
    ((identifier, oid, recorded),) = db.state.execute(query).fetchall()
    role = {"oid": oid, "role": "app", "encryption": "scram-sha-256", "password": PASSWORD}
    assert fingerprint(KEY.encode(), system_identifier=identifier, **role) == recorded


@each_release_and_login
def test_saved_plan_is_applied_and_leaves_no_drift(db: Database, shop: dict[str, Any], tmp_path: Path) -> None:
    manifest = ["access.yml", "next.yml"]
    applied = run(db, tmp_path, "apply", manifest=manifest, plan="shop.plan", **SECRETS, **shop)
    assert applied.status == 0, applied.output
    assert "leaver" not in db.roles() and db.attribute("app", "rolpassword")
    assert ask_shop(db, "has_table_privilege('billing', 'sales.orders', 'INSERT')")
    assert ask_shop(db, "has_column_privilege('bi', 'sales.customers', 'email', 'SELECT')") is False

    reviewer = {**shop, "login_user": "reviewer", "plan_for": shop["login_user"]}
    checked = run(db, tmp_path, "check_drift", manifest=manifest, **reviewer)
    assert checked.status == 0, checked.output


@each_release_and_login
def test_export_is_current_and_its_checksum_is_accepted(db: Database, shop: dict[str, Any], tmp_path: Path) -> None:
    file = tmp_path / "exported-shop.yml"
    original = file.read_text(encoding="utf-8")
    # The restore of a store ends its temporary memberships.
    (statement,) = db.reconcile([str(file)], check=True, **shop).sql
    assert statement.startswith('REVOKE "editors" FROM "ann"')
    assert run(db, tmp_path, "export", **shop).status == 0
    # Only the advice in a comment differs.
    assert yaml.safe_load(file.read_text(encoding="utf-8")) == yaml.safe_load(original)
    assert "is up to date" in run(db, tmp_path, "export", **shop).output

    db.sql("CREATE ROLE newcomer")
    edited = original.replace("{name: bi, login: true}", "{name: bi}")
    file.write_text(edited, encoding="utf-8")
    assert run(db, tmp_path, "export", **shop).status != 0
    assert file.read_text(encoding="utf-8") == edited != original

    file.write_text(original, encoding="utf-8")
    assert run(db, tmp_path, "export", **shop).status == 0
    assert "newcomer" in file.read_text(encoding="utf-8") and not list(tmp_path.glob("*.bak"))


@only_release_3
def test_export_accepts_its_way_around_row_security(db: Database, shop: dict[str, Any], tmp_path: Path) -> None:
    file = tmp_path / "exported-shop.yml"
    accepted = db.reconcile([str(file)], check=True, **shop)
    assert not accepted.failed and accepted.find_findings("restriction_bypassed") == []

    file.write_text(file.read_text(encoding="utf-8").replace(", allow_bypass: true", ""), encoding="utf-8")
    (finding,) = db.reconcile([str(file)], check=True, **shop).find_findings("restriction_bypassed")
    assert "sales.ticket_owners" in finding["message"]
