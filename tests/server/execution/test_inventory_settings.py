# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A setting in the inventory protects every job, and a variable that did not arrive is an error."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.paths import CHECKOUT
from tests.support.playbooks import Played, play

REQUEST = {"group": "staff", "member": "ann", "duration": "1h", "reason": "INC-1"}
MANIFEST = "roles: [{name: ann, login: true}, {name: staff, temporary_access: {eligible: ann, max_duration: 1h}}]"


def run(db: Database, directory: Path, playbook: str, **variables: Any) -> Played:
    (directory / "access.yml").write_text(MANIFEST, encoding="utf-8")
    variables = {"login_db": db.name, "manifest": "access.yml", **REQUEST, **variables}
    return play(db, directory, f"pg_access.reconcile.{playbook}", "-e", json.dumps(variables))


@pytest.mark.parametrize(
    "playbook", ["apply", "export", "who_can", "grant_temporary_access", "revoke_temporary_access"]
)
def test_playbook_refuses_another_cluster(db: Database, tmp_path: Path, playbook: str) -> None:
    played = run(db, tmp_path, playbook, expected_system_identifier=7000000000000000001)
    assert played.status != 0 and "wrong_cluster" in played.output, played.output
    assert db.roles() == set()


@pytest.mark.slow(ci=False)
def test_starter_applies_with_the_settings_of_its_inventory(db: Database, tmp_path: Path) -> None:
    shutil.copy(CHECKOUT / "examples/starter/site.yml", tmp_path)
    (tmp_path / "access.yml").write_text(MANIFEST, encoding="utf-8")
    (tmp_path / "shop.yml").write_text("schemas: [{name: public}]", encoding="utf-8")
    settings = {"ansible_connection": "local", "ansible_python_interpreter": "{{ ansible_playbook_python }}"}
    settings.update(admin_login="postgres", manifest="access.yml")
    own = db.value("SELECT system_identifier FROM pg_control_system()")
    for identifier in (1, own):
        host = {**settings, "databases": {db.name: "shop.yml"}, "expected_system_identifier": identifier}
        (tmp_path / "inventory.yml").write_text(json.dumps({"clusters": {"hosts": {"db1": host}}}), encoding="utf-8")
        played = play(db, tmp_path, "site.yml", "-i", "inventory.yml")
        assert (played.status == 0) == ("ann" in db.roles()) == (identifier == own), played.output


@pytest.mark.slow
@pytest.mark.parametrize("blank", [None, ""])
@pytest.mark.parametrize(
    ("playbook", "name"),
    [
        *(("apply", name) for name in ("manifest", "databases", "exclude_databases", "output_dir", "max_revokes")),
        *(
            ("apply", name)
            for name in ("login_db", "login_user", "login_port", "session_role", "state_db", "passwords")
        ),
        *(("export", name) for name in ("dest", "databases", "ignore_roles")),
        ("check_drift", "expected_system_identifier"),
        ("who_can", "databases"),
    ],
)
def test_blank_variable_is_refused(db: Database, tmp_path: Path, playbook: str, name: str, blank: str | None) -> None:
    played = run(db, tmp_path, playbook, **{name: blank})
    assert played.status != 0 and name in played.output.partition("fatal")[2], played.output
    assert db.roles() == set() and not list(tmp_path.glob("*cluster*"))


@pytest.mark.parametrize("blank", [None, ""])
def test_blank_plan_does_not_skip_the_approval(db: Database, tmp_path: Path, blank: str | None) -> None:
    played = run(db, tmp_path, "apply", plan=blank)
    assert played.status != 0 and "plan: " in played.output, played.output
    assert db.roles() == set()


def test_playbook_verifies_the_server_with_ca_cert(server: Cluster, runner: Runner, tmp_path: Path) -> None:
    # pylint: disable=used-before-assignment
    with (
        servers.create_certificate() as (right, settings),
        servers.create_certificate() as (wrong, _settings),
        start_another_server(server.version, settings) as cluster,
    ):
        db = Database(cluster, runner)

        def expire(**variables: Any) -> Played:
            return run(db, tmp_path, "revoke_expired", login_password=servers.PASSWORD, **variables)

        for mode in ("prefer", "require"):
            refused = expire(login_host="127.0.0.1", ssl_mode=mode, ca_cert=str(wrong))
            assert refused.status != 0 and "certificate verify failed" in refused.output, refused.output
            assert "rename it" in refused.output and "disable" not in refused.output
        assert expire(login_host="127.0.0.1", ca_cert=str(right)).status == 0
        # The variable may be meant for a web server.
        assert (
            expire(login_host="127.0.0.1", ca_cert=str(wrong), connect_params={"sslrootcert": str(right)}).status == 0
        )
        assert expire(ca_cert=str(wrong)).status == 0
        db.close()


def test_invalid_variable_is_named_with_its_source(db: Database, tmp_path: Path) -> None:
    played = run(db, tmp_path, "apply", statement_timeout="30 seconds")
    assert played.status != 0 and "The variable statement_timeout is set in the extra variables" in played.output
