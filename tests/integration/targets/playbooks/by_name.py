# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the collection's playbooks by name, without a project or an inventory."""

from __future__ import annotations

from pathlib import Path

import yaml
from playbooks import Run, Sandbox, count_changes, open_sandbox

NAME = "pg_access.reconcile"


def main() -> None:
    with open_sandbox() as sandbox:
        sandbox.sql("CREATE DATABASE shop")
        sandbox.sql(
            "CREATE ROLE pgloader_pg LOGIN",
            "CREATE ROLE app LOGIN",
            "CREATE SCHEMA inventory",
            "CREATE TABLE inventory.items (id int)",
            "GRANT SELECT, DELETE ON inventory.items TO pgloader_pg",
            database="shop",
        )
        del sandbox.environment["ANSIBLE_INVENTORY"]
        check_who_can(sandbox)
        check_export(sandbox)
        check_assertions(sandbox)


def play(sandbox: Sandbox, name: str, *words: str, check: bool = True) -> Run:
    """Run a playbook of the collection with these extra variables."""
    address = {"login_host": sandbox.server.socket_directory, "login_port": sandbox.server.port, "login_db": "shop"}
    variables = [*(f"{key}={value}" for key, value in address.items()), "login_user=postgres", *words]
    return sandbox.play(Path(f"{NAME}.{name}"), *(part for word in variables for part in ("-e", word)), check=check)


def check_who_can(sandbox: Sandbox) -> None:
    output = play(sandbox, "who_can", "table=inventory.items").output
    assert "  pgloader_pg  granted directly  SELECT, DELETE  [unusable: no USAGE on schema inventory]\n" in output, (
        output
    )
    output = play(sandbox, "who_can", "role=pgloader_pg").output
    assert "  table inventory.items" in output, output
    missing = play(sandbox, "who_can", "table=items", check=False)
    assert missing.status != 0 and "Did you mean" in missing.output and "inventory.items" in missing.output, (
        missing.output
    )


def check_export(sandbox: Sandbox) -> None:
    """Check that the export describes the database, and that a second run changes nothing."""
    target = sandbox.path("exported-shop.yml")
    assert [count_changes(play(sandbox, "export")) for _time in range(2)] == [1, 0]
    assert target.stat().st_mode & 0o777 == 0o600
    manifest = yaml.safe_load(target.read_text(encoding="utf-8"))
    assert [role["name"] for role in manifest["roles"]] == ["app", "pgloader_pg"], manifest


def check_assertions(sandbox: Sandbox) -> None:
    """Check that assertions are evaluated without a server."""
    grant = "grants: [{role: etl, privileges: UPDATE, object: {type: table, schema: shop, name: orders}}]\n"
    assertion = "assertions: [{only: web, may: write, object: {schema: shop}}]\n"
    manifest = sandbox.write(
        "shop.yml", "roles: [{name: etl, login: true}, {name: web, login: true}]\n" + grant + assertion
    )
    words = ["-e", f"manifest={manifest}"]
    failed = sandbox.play(Path(f"{NAME}.check_assertions"), *words, check=False)
    assert failed.status != 0 and "has UPDATE on shop.orders, see shop.yml: grants[0] (line 2)" in failed.output, (
        failed.output
    )
    sandbox.write("shop.yml", grant.replace("etl", "web") + assertion)
    assert "All assertions passed (1)." in sandbox.play(Path(f"{NAME}.check_assertions"), *words).output

    sandbox.write("shop.yml", "assertions: [{role: web, must: read}]\n")
    assert "must need a server" in sandbox.play(Path(f"{NAME}.check_assertions"), *words).output


if __name__ == "__main__":
    main()
