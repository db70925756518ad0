# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A plan skips the assertions that a temporary membership cannot affect, and must warn as if it evaluated them all."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.patches import evaluate_every_assertion_for_every_group
from tests.support.properties import LONG

GROUPS = ("g0", "g1", "g2", "g3")

SETUP = """
CREATE ROLE pat LOGIN; CREATE ROLE sam LOGIN; CREATE ROLE eve LOGIN; CREATE ROLE owner; CREATE ROLE team;
CREATE ROLE g0; CREATE ROLE g1; CREATE ROLE g2; CREATE ROLE g3; CREATE SCHEMA s AUTHORIZATION owner;
REVOKE TEMPORARY ON DATABASE {db} FROM PUBLIC; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
CREATE TABLE s.t (id int); CREATE TABLE s.u (id int); ALTER TABLE s.t OWNER TO owner; ALTER TABLE s.u OWNER TO owner;
CREATE VIEW s.invoker WITH (security_invoker) AS TABLE s.t; CREATE VIEW s.mine AS TABLE s.invoker;
CREATE FUNCTION s.mine() RETURNS int SECURITY DEFINER RETURN 1;
CREATE FUNCTION s.fire() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN END';
ALTER VIEW s.mine OWNER TO team; ALTER FUNCTION s.mine OWNER TO team; ALTER FUNCTION s.fire OWNER TO owner
"""

TABLE = {"schema": "s", "name": "t"}

#: By name, statements and an assertion that holds until pat joins g0.
CASES: dict[str, tuple[str, dict[str, Any]]] = {
    "parent": ("GRANT SELECT ON s.t TO team; GRANT team TO g0", {"role": "pat", "may_not": "read"}),
    "function of an allowed member": (
        "GRANT SELECT ON s.t TO g0; ALTER FUNCTION s.mine OWNER TO pat; GRANT EXECUTE ON FUNCTION s.mine TO eve",
        {"only": "g0", "may": "read", "object": TABLE},
    ),
    "view of an allowed member": (
        "GRANT SELECT ON s.t TO pat; GRANT SELECT ON s.invoker TO g0; ALTER VIEW s.mine OWNER TO pat;"
        "GRANT SELECT ON s.mine TO eve",
        {"only": "pat", "may": "read", "object": TABLE},
    ),
    "temporary table": (
        "GRANT EXECUTE ON FUNCTION s.fire TO pat; GRANT TEMPORARY ON DATABASE {db} TO g0",
        {"role": "pat", "may_not": "read", "object": TABLE},
    ),
    "connect": (
        "GRANT SELECT ON s.t TO pat; REVOKE CONNECT ON DATABASE {db} FROM PUBLIC; GRANT CONNECT ON DATABASE {db} TO g0",
        {"only": "g1", "may": "read", "object": TABLE},
    ),
    "default privileges": (
        "ALTER DEFAULT PRIVILEGES FOR ROLE pat GRANT SELECT ON TABLES TO eve; GRANT CREATE ON SCHEMA s TO g0",
        {"role": "eve", "may_not": "read"},
    ),
    "row security": ("ALTER ROLE pat BYPASSRLS; GRANT SELECT ON s.t TO g0", {"tables_have": "row_security"}),
}


def list_warnings(
    db: Database, assertions: list[dict[str, Any]], eligible: dict[str, Any], **options: Any
) -> list[str]:
    roles = [
        {"name": group, "external": True, "temporary_access": {"eligible": logins, "max_duration": "8h"}}
        for group, logins in eligible.items()
    ]
    result = db.reconcile({"roles": roles, "assertions": assertions}, check=True, **options)
    assert not result.failed, result
    messages = [each["message"] for each in result.find_findings("temporary_access_unusable")]
    return [message for message in messages if "assertion failed" in message]


@pytest.mark.parametrize("name", CASES)
def test_indirect_violation_is_predicted(db: Database, name: str) -> None:
    statements, assertion = CASES[name]
    db.sql(SETUP.format(db=db.name), statements.format(db=db.name))
    warnings = list_warnings(db, [assertion], {"g0": "pat", "g1": "sam"})
    assert warnings and all('access to "g0" would fail' in each for each in warnings)


@pytest.mark.each_version
@pytest.mark.parametrize("example", range(150 if LONG else 2))
def test_skipping_changes_no_warning(db: Database, random: Random, example: int) -> None:
    del example
    db.sql(SETUP.format(db=db.name))
    statements = [each for case, _assertion in CASES.values() for each in case.split(";")]
    statements += ["GRANT UPDATE ON s.u TO g0", "GRANT REFERENCES ON s.u TO pat", "GRANT pg_read_all_data TO g0"]
    statements += [
        "GRANT pat TO eve",
        "ALTER ROLE g0 NOINHERIT",
        "ALTER ROLE pat NOINHERIT",
        "ALTER ROLE eve CREATEROLE",
    ]
    statements += ["GRANT pat TO eve WITH ADMIN OPTION", "GRANT SELECT ON s.u TO PUBLIC", "ALTER ROLE g0 REPLICATION"]
    for statement in random.sample(statements, 12):
        statement = statement.replace("g0", random.choice(GROUPS)).replace("pat", random.choice(["pat", "pat", "sam"]))
        print(statement)
        db.sql(statement.format(db=db.name))
    assertions: list[dict[str, Any]] = [{"tables_have": "row_security"}, {"only": "postgres", "is": "superuser"}]
    for verb in ("read", "read", "write", "execute", "connect", "own"):
        selector = {"object": TABLE} if verb in ("read", "write") and random.random() < 0.7 else {}
        assertions.append({"only": random.sample([*GROUPS, "team", "pat"], 2), "may": verb, **selector})
        assertions.append({"role": random.choice(["pat", "eve"]), "may_not": verb, **selector})
    eligible = {group: random.sample(["pat", "sam"], random.randint(1, 2)) for group in GROUPS}
    expected = list_warnings(db, assertions, eligible, patch=evaluate_every_assertion_for_every_group)
    assert list_warnings(db, assertions, eligible) == expected
