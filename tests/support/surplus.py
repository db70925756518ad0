# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A database with every kind of undeclared access, and a manifest for it."""

from __future__ import annotations

KEY = {"fingerprint_key": "a key that only this test knows"}

SURPLUS = """
CREATE ROLE r CREATEDB NOINHERIT CONNECTION LIMIT 5 VALID UNTIL '2090-01-01 UTC' PASSWORD 'old';
COMMENT ON ROLE r IS 'old'; ALTER ROLE r SET work_mem = '1MB'; ALTER ROLE r SET jit = 'off';
CREATE ROLE x; CREATE ROLE w; CREATE ROLE z; CREATE ROLE g; CREATE ROLE a; CREATE ROLE was LOGIN PASSWORD 'old';
GRANT g TO x; GRANT g TO a WITH ADMIN OPTION;
CREATE SCHEMA s AUTHORIZATION w;
CREATE TABLE s.t (a int, b int); CREATE SEQUENCE s.q; CREATE VIEW s.v AS SELECT 1 AS a;
CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE s.ty AS ENUM ();
GRANT SELECT, INSERT ON s.t TO x; GRANT UPDATE (b) ON s.t TO x; GRANT SELECT ON s.t TO r WITH GRANT OPTION;
GRANT USAGE ON SEQUENCE s.q TO x; GRANT SELECT ON s.v TO r; GRANT EXECUTE ON FUNCTION s.f() TO x;
GRANT USAGE ON TYPE s.ty TO x; GRANT USAGE ON SCHEMA s TO x;
GRANT TEMPORARY ON DATABASE @DB TO x;
ALTER DEFAULT PRIVILEGES FOR ROLE z IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO x;
ALTER DEFAULT PRIVILEGES FOR ROLE z IN SCHEMA s GRANT SELECT ON TABLES TO r WITH GRANT OPTION;
"""

WANT = """
roles:
  - {name: r, comment: new, config: {work_mem: 2MB}, password: some-new-secret}
  - {name: was}
  - {name: w}
  - {name: z}
  - {name: g}
  - {name: a}
memberships: [{role: g, members: [{name: a}]}]
schemas: [{name: s, owner: z}]
grants:
  - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}
  - {role: r, privileges: [CONNECT], object: {type: database}}
  - {role: PUBLIC, privileges: [EXECUTE], object: {type: function, schema: s, name: f()}, state: absent}
default_privileges:
  - {owner: z, schema: s, grant: [{role: r, privileges: [SELECT], on_type: table}, {role: r, privileges: [USAGE], on_type: sequence}]}
"""
