# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prepare a database for a plan with every kind of statement, and recognize its state before and after.

The plan is kept minimal, because the fault tests rerun it once for each of its statements.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store.schema import compose_tables

from tests.support.harness import Database
from tests.support.passwords import KEY, make_scram_verifier

OLD, NEW, KEPT, FRESH = "old password of app", "new password of app", "password of keep", "password of fresh"
GONE = "password of gone"
SECRETS = (OLD, NEW, KEPT, FRESH, GONE, KEY)

#: For each kind of object: the privilege to grant and revoke, its name in GRANT, and its name in the manifest.
KINDS: dict[str, tuple[str, str, dict[str, Any]]] = {
    "database": ("CREATE", "DATABASE {database}", {}),
    "schema": ("USAGE", "SCHEMA s", {"name": "s"}),
    "table": ("SELECT", "TABLE s.t", {"schema": "s", "name": "t"}),
    "view": ("INSERT", "TABLE s.v", {"schema": "s", "name": "v"}),
    "materialized_view": ("TRIGGER", "TABLE s.m", {"schema": "s", "name": "m"}),
    "sequence": ("USAGE", "SEQUENCE s.q", {"schema": "s", "name": "q"}),
    "function": ("EXECUTE", "ROUTINE s.f()", {"schema": "s", "name": "f()"}),
    "type": ("USAGE", "TYPE s.y", {"schema": "s", "name": "y"}),
    "language": ("USAGE", "LANGUAGE plpgsql", {"name": "plpgsql"}),
    "foreign_data_wrapper": ("USAGE", "FOREIGN DATA WRAPPER w", {"name": "w"}),
    "foreign_server": ("USAGE", "FOREIGN SERVER v", {"name": "v"}),
    "tablespace": ("CREATE", "TABLESPACE pg_default", {"name": "pg_default"}),
    "parameter": ("SET", "PARAMETER work_mem", {"name": "work_mem"}),
    "large_object": ("SELECT", "LARGE OBJECT 4711", {"name": "4711"}),
}
#: Objects of these types are owned by superusers, so any other admin login needs the grant option.
FOREIGN = ("language", "foreign_data_wrapper", "foreign_server", "tablespace", "parameter")
#: Objects of these types have no schema, so only an entry with `state: absent` revokes privileges on them.
OUTSIDE = ("database", "large_object", *FOREIGN)

ROLES = ("o", "o2", "d", "e", "g", "h", "c1", "c2", "app", "keep", "gone")

#: Cleans up after an earlier run.
_REMOVE = """
DO $$ DECLARE role text; roles text[]; BEGIN
    SELECT array_agg(quote_ident(rolname)) INTO roles FROM pg_roles WHERE oid >= 16384;
    PERFORM lo_unlink(oid) FROM pg_largeobject_metadata;
    IF roles IS NOT NULL THEN
        EXECUTE 'ALTER DATABASE ' || quote_ident(current_database()) || ' OWNER TO postgres';
        EXECUTE 'DROP SCHEMA IF EXISTS s, n, moved, fresh_s CASCADE';
        EXECUTE 'DROP FOREIGN DATA WRAPPER IF EXISTS w CASCADE';
        FOREACH role IN ARRAY roles LOOP
            -- Of several roles at once it stumbles over what one of them took along.
            EXECUTE 'DROP OWNED BY ' || role || ' CASCADE';
        END LOOP;
        EXECUTE 'DROP ROLE ' || array_to_string(roles, ', ');
    END IF;
END $$;
"""


class FaultPlan:
    """The initial database, and the manifest that produces the plan.

    ``admin_login`` is ``superuser`` or ``owner``, a CREATEROLE login that owns the database and can act as most owners.
    """

    def __init__(self, db: Database, admin_login: str = "superuser") -> None:
        self.db = db
        self.admin_login = admin_login
        self.login = "postgres" if admin_login == "superuser" else "adm"
        self.options: dict[str, Any] = {
            "login_user": self.login,
            "fingerprint_key": KEY,
            "approve": True,
            **self._manifest(),
        }
        self.cluster: str = db.value("SELECT system_identifier::text FROM pg_control_system()")
        self._matching: dict[str, str] = {}
        self._verifiers = {
            name: make_scram_verifier(text) for name, text in (("app", OLD), ("keep", KEPT), ("gone", GONE))
        }

    # Initial state

    def reset(self) -> None:
        """Create the state before the plan."""
        self.db.state.execute("DROP SCHEMA IF EXISTS role_reconcile CASCADE")
        self.db.sql(_REMOVE, self._roles(), self._objects())
        self._create_store()

    def _create_store(self) -> None:
        """Create the state store with the fingerprints of the current passwords. A run would take much longer."""
        state = self.db.state
        with state.transaction():
            state.execute(f"CREATE SCHEMA role_reconcile AUTHORIZATION {self.login}; SET LOCAL ROLE {self.login}")
            state.execute(";".join(compose_tables()))
            for name, text in (("app", OLD), ("keep", KEPT), ("gone", GONE)):
                state.execute(
                    "INSERT INTO role_reconcile.password_fingerprint"
                    " (system_identifier, table_oid, role, role_oid, transaction_id, fingerprint)"
                    " SELECT %s, 'role_reconcile.password_fingerprint'::regclass, rolname, oid,"
                    " pg_current_xact_id()::text::int8, %s FROM pg_roles WHERE rolname = %s",
                    [self.cluster, self.compute_fingerprint(name, text), name],
                )

    def _roles(self) -> str:
        parts = [f"CREATE ROLE {name};" for name in (*ROLES, "stranger", "z", "leaver")]
        parts += [f"ALTER ROLE {name} LOGIN PASSWORD '{verifier}';" for name, verifier in self._verifiers.items()]
        parts += ["ALTER ROLE app SET statement_timeout = '5s';", "COMMENT ON ROLE app IS 'before';"]
        if self.admin_login == "owner":
            more = ", INHERIT TRUE, SET TRUE" if self.db.version >= 16 else ""
            parts += ["CREATE ROLE adm LOGIN CREATEROLE;", f"ALTER DATABASE {self.db.name} OWNER TO adm;"]
            parts += [f"GRANT {', '.join((*ROLES, 'leaver'))} TO adm WITH ADMIN OPTION{more};"]
        parts += [f"SET SESSION AUTHORIZATION {self.login};"]
        parts += ["GRANT g TO e; GRANT g TO h WITH ADMIN OPTION; GRANT c1 TO c2;", "RESET SESSION AUTHORIZATION;"]
        return "\n".join(parts)

    def _objects(self) -> str:
        grant_options = "".join(
            f"GRANT {word} ON {target} TO adm WITH GRANT OPTION;" for word, target in self._list_foreign_objects()
        )
        grants = "".join(
            f"GRANT {word} ON {target.format(database=self.db.name)} TO e;" for word, target, _object in KINDS.values()
        )
        return f"""
            CREATE SCHEMA s AUTHORIZATION o; CREATE SCHEMA n AUTHORIZATION o; CREATE SCHEMA moved AUTHORIZATION o;
            REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w;
            SELECT lo_create(4711); ALTER LARGE OBJECT 4711 OWNER TO {self.login};
            SET ROLE o;
            CREATE TABLE s.t (a int, b int); CREATE TABLE s.k (a int, b int); CREATE TABLE n.c (a int);
            CREATE TABLE moved.t (a int);
            CREATE VIEW s.v AS SELECT 1 AS a; CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a; CREATE SEQUENCE s.q;
            CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE s.y AS ENUM ('x');
            RESET ROLE;
            {grant_options}
            SET SESSION AUTHORIZATION {self.login};
            {grants}
            RESET SESSION AUTHORIZATION;
            SET ROLE o;
            GRANT UPDATE (a) ON s.t TO e;
            GRANT INSERT ON s.t TO d WITH GRANT OPTION; GRANT DELETE ON s.t TO d;
            GRANT SELECT ON s.k TO h; GRANT SELECT (a) ON s.k TO h;
            GRANT USAGE ON SCHEMA n TO d; GRANT SELECT ON n.c TO d WITH GRANT OPTION;
            GRANT USAGE ON SCHEMA s TO z; GRANT UPDATE ON s.k TO z WITH GRANT OPTION;
            ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT INSERT ON TABLES TO e;
            ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT USAGE ON SEQUENCES TO d WITH GRANT OPTION;
            ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO e;
            GRANT USAGE, CREATE ON SCHEMA s TO leaver; GRANT SELECT ON s.k TO leaver;
            SET ROLE leaver; CREATE TABLE s.left (a int);
            SET ROLE d; GRANT SELECT ON n.c TO stranger;
            SET ROLE z; GRANT UPDATE ON s.k TO stranger;
            SET ROLE o; REVOKE USAGE ON SCHEMA n FROM d; RESET ROLE;
        """

    def _list_foreign_objects(self) -> list[tuple[str, str]]:
        if self.admin_login == "superuser":
            return []
        return [KINDS[name][:2] for name in FOREIGN]

    # The plan

    def _manifest(self) -> dict[str, Any]:
        def rule(role: str, privilege: str, kind: str, target: dict[str, Any], **more: Any) -> dict[str, Any]:
            return {"role": role, "privileges": [privilege], "object": {"type": kind, **target}, **more}

        table, kept, chain = ({"schema": s, "name": n} for s, n in (("s", "t"), ("s", "k"), ("n", "c")))
        option = {"with_grant_option": True}
        grants = [
            *(rule("app", word, kind, target) for kind, (word, _name, target) in KINDS.items()),
            *(
                rule("e", word, kind, target, state="absent")
                for kind, (word, _name, target) in KINDS.items()
                if kind in OUTSIDE
            ),
            rule("app", "UPDATE", "table", table, columns=["b"]),
            rule("app", "USAGE", "schema", {"name": "fresh_s"}),
            rule("d", "INSERT", "table", table),
            rule("d", "DELETE", "table", table, **option),
            rule("d", "SELECT", "table", chain, **option),
            rule("d", "USAGE", "schema", {"name": "n"}, state="absent"),
            rule("h", "SELECT", "table", kept, columns=["a"]),
            rule("z", "UPDATE", "table", kept, **option),
            rule("z", "USAGE", "schema", {"name": "s"}),
        ]
        memberships: list[dict[str, Any]] = [
            {"role": "g", "members": [{"name": "h"}, {"name": "app", "admin": True}]},
            {"role": "c2", "members": [{"name": "c1"}]},
        ]
        roles: list[dict[str, Any]] = [{"name": name} for name in (*ROLES[:-3], "gone", "z")]
        roles += [
            {
                "name": "app",
                "password": NEW,
                "connection_limit": 5,
                "comment": "after",
                "config": {"work_mem": "8MB"},
            },
            {"name": "keep", "password": KEPT},
            {"name": "fresh", "password": FRESH},
        ]
        if self.admin_login == "owner":
            roles.append({"name": "adm", "external": True})
            admin = {"name": "adm", "admin": True}
            by_group = {stanza["role"]: stanza for stanza in memberships}
            for name in ROLES:
                if name not in by_group:
                    memberships.append({"role": name, "members": []})
                    by_group[name] = memberships[-1]
                by_group[name]["members"] = [*by_group[name]["members"], admin]
            for name in FOREIGN:
                word, _name, target = KINDS[name]
                grants.append(rule("adm", word, name, target, **option))
        return {
            "roles": roles,
            "schemas": [
                {"name": ["s", "n", "fresh_s"], "owner": "o"},
                {"name": "moved", "owner": "o2", "enforce_owner": True},
            ],
            "memberships": memberships,
            "grants": grants,
            "default_privileges": [
                {
                    "owner": "o",
                    "schema": "s",
                    "grant": [
                        {"role": "app", "privileges": ["SELECT"], "on_type": "table"},
                        {"role": "d", "privileges": ["USAGE"], "on_type": "sequence"},
                    ],
                },
                {
                    "owner": "o",
                    "grant": [
                        {"role": "app", "privileges": ["EXECUTE"], "on_type": "function"},
                        {"role": "e", "privileges": ["EXECUTE"], "on_type": "function", "state": "absent"},
                    ],
                },
                {
                    "owner": "o2",
                    "schema": "moved",
                    "grant": [{"role": "app", "privileges": ["EXECUTE"], "on_type": "function", "state": "absent"}],
                },
            ],
            "retirements": [{"role": "leaver", "reassign_owned_to": "o", "drop_owned": True}],
        }  # fmt: skip

    # Final state

    def compute_fingerprint(self, role: str, password: str) -> bytes:
        """Return the fingerprint of a password as the specification defines it."""
        oid = self.db.value("SELECT oid::text FROM pg_roles WHERE rolname = %s", role)
        parts = [part.encode() for part in ("1", self.cluster, oid, role, "scram-sha-256", password)]
        message = b"".join(len(part).to_bytes(4, "big") + part for part in parts)
        return hmac.digest(KEY.encode(), message, hashlib.sha256)

    def identify_password(self, verifier: str | None) -> str:
        """Return the known password that matches a verifier."""
        if verifier is None:
            return "none"
        if verifier not in self._matching:
            _kind, iterations, salt, _keys = re.split(r"[$:]", verifier, maxsplit=3)
            matches = [
                text
                for text in SECRETS
                if make_scram_verifier(text, int(iterations), base64.b64decode(salt)) == verifier
            ]
            self._matching[verifier] = matches[0] if matches else "unknown"
        return self._matching[verifier]
