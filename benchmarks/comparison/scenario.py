# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work that all tools are given, expressed as a manifest and as minimal SQL.

A scenario has S schemas, each with T tables with identity columns, 10 views and 10 functions. Each schema has one role
for each of three profiles, and there are 5 * S logins, each a member of three of those roles.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from benchmarks.cluster import DATABASE

VIEWS = 10
FUNCTIONS = 10
LOGINS_PER_SCHEMA = 5
MEMBERSHIPS_PER_LOGIN = 3

#: The privileges of each profile in its schema, by kind of object.
PROFILES: dict[str, dict[str, list[str]]] = {
    "reader": {"table": ["SELECT"], "view": ["SELECT"], "function": ["EXECUTE"]},
    "editor": {
        "table": ["SELECT", "INSERT", "UPDATE", "DELETE"],
        "view": ["SELECT"],
        "sequence": ["USAGE", "SELECT"],
        "function": ["EXECUTE"],
    },
    "app": {
        "table": ["SELECT", "INSERT", "UPDATE"],
        "view": ["SELECT"],
        "sequence": ["USAGE"],
        "function": ["EXECUTE"],
    },
}


@dataclass(frozen=True)
class Scenario:
    """A size: S schemas with T tables each, in one or more databases that share the roles.

    With a number of databases, even 1, the collection's task uses the `databases` option instead of `login_db`.
    """

    schemas: int
    tables: int
    databases: int | None = None

    @property
    def database_names(self) -> list[str]:
        return [DATABASE, *(f"{DATABASE}{number}" for number in range(1, self.databases or 1))]

    @property
    def schema_names(self) -> list[str]:
        return [f"s{number:03}" for number in range(self.schemas)]

    @property
    def logins(self) -> list[str]:
        return [f"login{number:04}" for number in range(LOGINS_PER_SCHEMA * self.schemas)]

    @property
    def profile_roles(self) -> list[str]:
        return [f"{schema}-{profile}" for schema in self.schema_names for profile in PROFILES]

    def get_groups(self, login: int) -> list[str]:
        """Return the three groups of a login. The logins are spread over all groups."""
        roles, step = self.profile_roles, 1 + len(self.profile_roles) // MEMBERSHIPS_PER_LOGIN
        return sorted({roles[(login + step * number) % len(roles)] for number in range(MEMBERSHIPS_PER_LOGIN)})

    def create_objects(self) -> list[str]:
        """Return statements that create the schemas with their objects, one statement and transaction for each."""
        return [
            f"""DO $$ BEGIN
            CREATE SCHEMA {schema};
            FOR i IN 1..{self.tables} LOOP
                EXECUTE format('CREATE TABLE {schema}.t%s (id int GENERATED ALWAYS AS IDENTITY, name text)', i);
            END LOOP;
            FOR i IN 1..{VIEWS} LOOP
                EXECUTE format('CREATE VIEW {schema}.v%s AS SELECT * FROM {schema}.t%s', i, 1 + i % {self.tables});
            END LOOP;
            FOR i IN 1..{FUNCTIONS} LOOP
                EXECUTE format('CREATE FUNCTION {schema}.f%s(a int, b text) RETURNS int RETURN 1', i);
            END LOOP;
            REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA {schema} FROM PUBLIC;
            END $$"""
            for schema in self.schema_names
        ]

    def build_manifest(self) -> dict[str, Any]:
        """Return the final state as a manifest."""
        return {
            "role_pattern": "{schema}-{profile}",
            "profiles": {
                name: {
                    "grants": [
                        {
                            "privileges": privileges,
                            "object": {"type": "base_table" if kind == "table" else kind, "name": "*"},
                            "future": False,
                        }
                        for kind, privileges in by_kind.items()
                    ]
                }
                for name, by_kind in PROFILES.items()
            },
            "schemas": [{"name": self.schema_names, "profiles": list(PROFILES)}],
            "roles": [
                {"name": login, "login": True, "member_of": self.get_groups(number)}
                for number, login in enumerate(self.logins)
            ],
        }

    def write_shortest_sql(self) -> Iterator[str]:
        """Return the fewest statements that lead from an empty state to the final state."""
        yield "BEGIN"
        yield from (f'CREATE ROLE "{role}"' for role in self.profile_roles)
        yield from (f'CREATE ROLE "{role}" LOGIN' for role in self.logins)
        for number, login in enumerate(self.logins):
            groups = ", ".join(f'"{group}"' for group in self.get_groups(number))
            yield f'GRANT {groups} TO "{login}"'
        for schema in self.schema_names:
            reader, editor, app = (f'"{schema}-{profile}"' for profile in PROFILES)
            tables = ", ".join(f"{schema}.t{number}" for number in range(1, self.tables + 1))
            yield f"GRANT USAGE ON SCHEMA {schema} TO {reader}, {editor}, {app}"
            yield f"GRANT SELECT ON ALL TABLES IN SCHEMA {schema} TO {reader}, {editor}, {app}"
            yield f"GRANT INSERT, UPDATE ON TABLE {tables} TO {editor}, {app}"
            yield f"GRANT DELETE ON TABLE {tables} TO {editor}"
            yield f"GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {editor}, {app}"
            yield f"GRANT SELECT ON ALL SEQUENCES IN SCHEMA {schema} TO {editor}"
            yield f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {schema} TO {reader}, {editor}, {app}"
        yield "COMMIT"
