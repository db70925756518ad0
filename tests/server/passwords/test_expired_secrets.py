# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that an expired login with ``managed_password`` needs no secret."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database
from tests.support.passwords import AdminLogin, K
from tests.support.playbooks import play

FIRST, SECOND = "Alder-kiosk-3318", "Birch-quay-7741"
PAST, FUTURE = "2020-01-31", "2099-01-31"


def _declare(until: str) -> dict[str, Any]:
    return {"roles": [{"name": "visitor", "login": True, "managed_password": True, "until": until}]}


@pytest.mark.parametrize("cluster", [False, True], ids=["database", "cluster"])
def test_secret_is_required_only_until_the_login_expires(db: Database, admin_login: AdminLogin, cluster: bool) -> None:
    options = {**admin_login(), **K, "databases": {f"{db.name}*": {}} if cluster else None}
    assert not db.reconcile(_declare(FUTURE), passwords={"visitor": FIRST}, **options).failed
    expired = db.reconcile(_declare(PAST), passwords={}, **options)
    assert not expired.failed, expired
    assert db.attribute("visitor", "rolcanlogin") is False
    assert not db.reconcile(_declare(PAST), passwords={"visitor": FIRST}, **options).changed

    db.fails(_declare(FUTURE), "manifest_invalid", "has managed_password", passwords={}, **options)
    assert not db.reconcile(_declare(FUTURE), passwords={"visitor": SECOND}, **options).failed
    assert db.logs_in("visitor", SECOND)


def test_lookup_omits_an_expired_login(db: Database, tmp_path: Path) -> None:
    manifest = _declare(PAST)
    manifest["roles"].append({"name": "guest", "login": True, "managed_password": True, "until": FUTURE})
    passwords = "{{ dict(logins | zip(query('ansible.builtin.env', *logins))) }}"
    playbook = {
        "hosts": "localhost",
        "gather_facts": False,
        "vars": {"manifest": manifest, "logins": "{{ query('pg_access.reconcile.password_logins', manifest) }}"},
        "tasks": [
            {
                "pg_access.reconcile.pg_role_reconcile": {
                    "login_db": db.name,
                    "manifest": "{{ manifest }}",
                    "passwords": passwords,
                }
            }
        ],
    }
    (tmp_path / "site.yml").write_text(yaml.safe_dump([playbook]), encoding="utf-8")
    played = play(db, tmp_path, "site.yml", guest=FIRST)
    assert played.status == 0, played.output
    assert db.logs_in("guest", FIRST)
