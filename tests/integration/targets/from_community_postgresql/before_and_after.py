# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that the tasks and the manifest in docs/how-to/migrate-from-other-tools.md produce the same catalog.

Both playbooks are read from the guide. After the tasks have run, the manifest changes nothing. On a new database, it
produces the same state as the tasks.
"""

from __future__ import annotations

import re
from typing import Any

import psycopg
import yaml
from playbooks import INTEGRATION, Sandbox, open_sandbox, say

PAGE = (INTEGRATION.parents[1] / "docs" / "how-to/migrate-from-other-tools.md").read_text(encoding="utf-8")

ROLES = "'app_owner', 'old_batch', 'app', 'reporting'"

#: Select roles, memberships, owners, all entries of all ACLs, and default privileges, as two columns of text.
CATALOG = f"""
SELECT 'role ' || rolname, concat_ws(' ', rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication,
    rolbypassrls, rolconnlimit, rolvaliduntil AT TIME ZONE 'UTC', shobj_description(oid, 'pg_authid'), rolconfig)
FROM pg_roles WHERE rolname IN ({ROLES})
UNION ALL SELECT 'member ' || roleid::regrole || ' ' || member::regrole, concat_ws(' ', grantor::regrole, admin_option)
FROM pg_auth_members WHERE member >= 16384
UNION ALL SELECT 'schema ' || nspname, nspowner::regrole::text FROM pg_namespace WHERE oid >= 16384
UNION ALL SELECT 'relation ' || oid::regclass, relowner::regrole::text FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'v', 'S')
UNION ALL SELECT what, concat_ws(' ', entry.grantor::regrole, CASE entry.grantee WHEN 0 THEN 'PUBLIC' ELSE entry.grantee::regrole::text END,
    entry.privilege_type, entry.is_grantable)
FROM (
    SELECT 'acl of ' || oid::regclass AS what, relacl AS acl FROM pg_class WHERE oid >= 16384
    UNION ALL SELECT 'acl of schema ' || nspname, nspacl FROM pg_namespace WHERE oid >= 16384
    UNION ALL SELECT 'acl of ' || oid::regprocedure, proacl FROM pg_proc WHERE oid >= 16384
    UNION ALL SELECT 'acl of the database', datacl FROM pg_database WHERE datname = current_database()
    UNION ALL SELECT concat('default ', defaclrole::regrole, ' ', defaclnamespace::regnamespace, ' ', defaclobjtype), defaclacl
    FROM pg_default_acl
) AS acls, LATERAL aclexplode(acl) AS entry
ORDER BY 1, 2
"""


def read_block(language: str, beginning: str = "") -> str:
    match = re.search(rf"^```{language}\n({re.escape(beginning)}.*?)^```", PAGE, re.M | re.S)
    assert match, f"the page has no block {beginning}"
    return match.group(1)


def run_sql(sandbox: Sandbox, *statements: str) -> list[tuple[Any, ...]]:
    """Run statements in the example's database, and return the rows of the last one."""
    address = {"host": sandbox.server.socket_directory, "port": sandbox.server.port}
    with psycopg.connect(user="postgres", dbname="shop", autocommit=True, **address) as connection:
        for statement in statements:
            cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else []


def create_example(sandbox: Sandbox) -> None:
    """Create the example's database as the guide describes it."""
    sandbox.sql(
        "DROP DATABASE IF EXISTS shop", f"DROP ROLE IF EXISTS {ROLES.replace(chr(39), '')}", "CREATE DATABASE shop"
    )
    run_sql(sandbox, read_block("sql"))


def write_playbook(sandbox: Sandbox, name: str) -> Any:
    """Write a playbook from the guide, with this server's address."""
    plays = yaml.safe_load(read_block("yaml", f"# {name}"))
    address = {"login_host": sandbox.server.socket_directory, "login_port": sandbox.server.port}
    defaults = plays[0]["module_defaults"]
    (options,) = defaults.values()
    assert options == {"login_host": "db.example.com", "login_user": "postgres", "login_db": "shop"}
    plays[0]["module_defaults"] = {"group/pg_access.reconcile.postgresql": {**options, **address}}
    (task,) = plays[0]["tasks"][-1:]
    task["register"] = "done"
    keep = {"content": "{{ done | to_json }}", "dest": str(sandbox.path("results.json")), "mode": "0600"}
    plays[0]["tasks"].append({"name": "Keep the result", "ansible.builtin.copy": keep, "check_mode": False})
    return sandbox.write(name, yaml.safe_dump(plays, sort_keys=False))


def main() -> None:
    with open_sandbox() as sandbox:
        # One group of module defaults applies to both collections.
        before, after = (write_playbook(sandbox, f"{name}.yml") for name in ("before", "after"))
        create_example(sandbox)
        empty = run_sql(sandbox, CATALOG)
        sandbox.play(before)
        after_tasks = run_sql(sandbox, CATALOG)
        assert len(set(after_tasks) ^ set(empty)) > 20, "the tasks did nearly nothing"
        check = sandbox.play(after, "--check").results
        assert check["sql"] == [] and check["changed"] is False, check["sql"]
        assert check["skipped_changes"] == [], check["skipped_changes"]

        create_example(sandbox)
        assert run_sql(sandbox, CATALOG) == empty
        first = sandbox.play(after).results
        assert first["changed"] is True
        after_manifest = run_sql(sandbox, CATALOG)
        assert after_manifest == after_tasks, sorted(set(after_manifest) ^ set(after_tasks))
        again = sandbox.play(after).results
        assert again["changed"] is False and again["sql"] == []
        assert run_sql(sandbox, CATALOG) == after_manifest
        say(f"{len(after_tasks)} rows of the catalog are the same")


if __name__ == "__main__":
    main()
