# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A database and a manifest on which the reconciliation modes differ."""

from __future__ import annotations

SURPLUS = """
CREATE ROLE r CREATEDB CONNECTION LIMIT 5; COMMENT ON ROLE r IS 'old'; CREATE ROLE x LOGIN; CREATE ROLE w; CREATE ROLE z;
CREATE ROLE g; CREATE ROLE a; GRANT g TO x; GRANT g TO a WITH ADMIN OPTION;
CREATE SCHEMA s AUTHORIZATION w;
CREATE TABLE s.t (a int, b int); CREATE TABLE s.u (a int, b int); CREATE SEQUENCE s.q; CREATE VIEW s.v AS SELECT 1 AS a;
CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
GRANT SELECT, INSERT ON s.t TO r, x; GRANT SELECT (b) ON s.u TO r; GRANT SELECT ON s.u TO r WITH GRANT OPTION;
GRANT USAGE ON SEQUENCE s.q TO x; GRANT SELECT ON s.v TO r; GRANT EXECUTE ON FUNCTION s.f() TO x; GRANT ALL ON SCHEMA s TO r;
ALTER DEFAULT PRIVILEGES FOR ROLE z IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO r, x;
"""

WANT = """
roles: [{name: r, comment: new}, {name: w}, {name: z}, {name: g}, {name: a}, {name: n, login: true}]
memberships: [{role: g, members: [{name: a}, {name: n}]}]
schemas: [{name: s, owner: z}, {name: s2, owner: z}]
grants:
  - {role: r, privileges: [SELECT, UPDATE], object: {type: table, schema: s, name: t}}
  - {role: n, privileges: [USAGE], object: {type: schema, name: s}}
default_privileges:
  - {owner: z, schema: s2, grant: [{role: n, privileges: [SELECT], on_type: table}]}
"""
