# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# The safety rules, and the routes by which a plan can meet each of them. test_safety_rules.py runs every case with
# login_db and with databases. A route must trigger its rule, and a near miss must not.
#
# Each case starts with the logins ann and bob, and the roles readers, team, parent, old, app and owner. The last one owns
# the database @DB, the schema s and the table s.t, on which readers has SELECT. A CREATEROLE admin login administers all
# roles, has granted their memberships, and is a member of owner, old and app.
#
# A case has the keys of its rule and its own. It adds to the rule's sql, manifest, options and request, and replaces the others.
#
# names:               the roles that the findings or the items of access_changes name
# says:                a part of their text, where the names do not identify the rule
# code, action:        the error code of a refusal, and the action of the items that need attention
# sql:                 what a superuser runs first
# applied:             a manifest that is applied next; {} stands for the case's own
# active:              a request for temporary access that is then granted
# then:                what a superuser runs after those
# sessions:            the logins that are connected to the database; sessions_elsewhere has those in another one
# hba:                 the records of pg_hba.conf
# manifest, options:   the task, which is pg_temporary_access if there is a request
# admins, tasks:       limit the case to createrole or superuser, and to login_db or databases
# versions:            "from 16" or "before 16"

# yamllint disable rule:line-length
---
guards:
  undeclared login loses a privilege:
    manifest: {schemas: [{name: s}]}
    names: [ann]
    routes:
      own grant: {sql: "GRANT USAGE ON SCHEMA s TO ann; GRANT SELECT ON s.t TO ann"}
      exclusive entry:
        sql: GRANT USAGE ON SCHEMA s TO ann; GRANT SELECT ON s.t TO ann
        manifest: {schemas: [], grants: [{role: readers, privileges: SELECT, object: &t {type: table, schema: s, name: t}, exclusive: true}]}
      column through PUBLIC: {sql: "GRANT USAGE ON SCHEMA s TO PUBLIC; GRANT UPDATE (a) ON s.t TO PUBLIC; GRANT pg_monitor TO ann", says: UPDATE}
      parent group: {sql: "GRANT readers TO team; GRANT team TO ann", names: [ann, readers, team]}
      ignored login: {sql: GRANT readers TO ann, manifest: {ignore_roles: [ann]}, names: [ann, readers]}
      SET ROLE: {sql: "ALTER ROLE ann NOINHERIT; GRANT readers TO ann", names: [ann, readers]}
      retired parent group:
        sql: GRANT readers TO team; GRANT team TO ann
        manifest: {schemas: [], retirements: [{role: readers, drop_owned: true}]}
        names: [ann, team]
      new owner of the schema:
        sql: CREATE SCHEMA r AUTHORIZATION old; GRANT old TO ann
        manifest: {schemas: [{name: r, owner: app}]}
        names: [ann, old]
      new expiry:
        sql: GRANT readers TO ann
        manifest: {schemas: [], grants: [{role: readers, privileges: SELECT, object: *t, until: "2090-01-01"}]}
        says: once the new expiry passes
        names: [ann, readers]
    near_misses:
      a role without LOGIN: {sql: GRANT readers TO team}
      a login without CONNECT: {sql: "GRANT readers TO ann; REVOKE CONNECT ON DATABASE @DB FROM PUBLIC"}
      a retired login: {sql: GRANT readers TO ann, manifest: {retirements: [{role: ann}]}}
      a superuser: {sql: "GRANT readers TO ann; ALTER ROLE ann SUPERUSER"}
      a grant option:
        sql: GRANT SELECT ON s.t TO readers WITH GRANT OPTION; GRANT readers TO ann
        manifest: {grants: [{role: readers, privileges: SELECT, object: *t, with_grant_option: false}]}
      future objects:
        sql: GRANT readers TO ann; ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT ON TABLES TO readers
        manifest: {grants: [{role: readers, privileges: SELECT, object: *t}]}

  login that is only referred to loses access:
    sql: GRANT USAGE ON SCHEMA s TO ann; GRANT SELECT, DELETE ON s.t TO ann
    manifest: {schemas: [{name: s}]}
    names: [ann]
    routes:
      grantee: {manifest: {grants: [&ann_selects {role: ann, privileges: SELECT, object: *t}]}, says: DELETE}
      explicit revoke of another privilege: {manifest: {grants: [&no_delete {role: ann, privileges: DELETE, object: *t, state: absent}]}, says: SELECT}
      ignored grantee: {manifest: {ignore_roles: "*", grants: [*ann_selects]}, says: DELETE}
      ignored grantee with an exception:
        manifest: {ignore_roles: ann, grants: [{role: ann, privileges: SELECT, object: {type: table, schema: s, name: "*", except: t}, future: true}]}
        says: SELECT
      ignored member that changes groups:
        sql: GRANT team TO ann
        manifest: {ignore_roles: "*", roles: [{name: team}], memberships: [{role: parent, members: ann}]}
        says: team
    near_misses:
      an explicit revoke: {manifest: {schemas: [], grants: [*no_delete]}}
      an explicit revoke from an ignored login: {manifest: {ignore_roles: "*", grants: [*no_delete]}}
      an external login that matches a pattern: {manifest: {ignore_roles: "*", roles: [{name: ann, external: true}]}}

  undeclared login loses CONNECT:
    manifest: {grants: [&closed {role: PUBLIC, privileges: CONNECT, object: {type: database}, state: absent}]}
    names: [ann]
    routes:
      privileges of a parent group: {sql: "GRANT readers TO team; GRANT team TO ann"}
      predefined role: {sql: GRANT pg_monitor TO ann}
      REPLICATION: {sql: ALTER ROLE ann REPLICATION}
      privilege on the database:
        sql: GRANT CREATE ON DATABASE @DB TO team; GRANT team TO ann
        manifest: {grants: [*closed, {role: team, privileges: CREATE, object: {type: database}}]}
      ownership: {sql: "CREATE TABLE own (); ALTER TABLE own OWNER TO ann; REVOKE ALL ON own FROM ann"}
      session: {sessions: [ann]}
    near_misses:
      a session in another database: {sessions_elsewhere: [ann]}
      privileges on shared objects:
        sql: GRANT CREATE ON TABLESPACE pg_default TO ann; GRANT SET ON PARAMETER jit TO ann; GRANT CREATE ON DATABASE postgres TO ann
        manifest:
          grants:
            - *closed
            - {role: team, privileges: CREATE, object: {type: tablespace, name: pg_default}}
            - {role: team, privileges: SET, object: {type: parameter, name: jit}}
        admins: [superuser]

  # The groups have no privileges in this database, but may have some in any other.
  undeclared login loses a membership:
    sql: GRANT parent TO team; GRANT team TO ann
    names: [ann]
    routes:
      declared group: {manifest: {roles: [{name: team}]}}
      exclusive list: {manifest: {memberships: [{role: team, members: [], exclusive: true}]}}
      declared parent group: {manifest: {roles: [{name: parent}]}, names: [ann, team]}
      group leaves its parent: {manifest: {roles: [{name: team, external: true}], memberships: [{role: parent, members: [], exclusive: true}]}}
      ignored login: {manifest: {roles: [{name: team, member_of: []}], ignore_roles: [an*]}}
      group stops inheriting:
        manifest:
          roles: [{name: team, inherit: false}]
          memberships: [{role: parent, members: [{name: team, inherit: false}]}]
          ignore_roles: [an*]
      group loses SET: {manifest: {memberships: [{role: parent, members: [{name: team, set: false}]}]}, versions: from 16, names: [ann, team]}
      retired group: {manifest: {retirements: [{role: team}]}}
      retired parent group: {manifest: {retirements: [{role: parent}]}, names: [ann, team]}
      login without CONNECT: {sql: REVOKE CONNECT ON DATABASE @DB FROM PUBLIC, manifest: {roles: [{name: team}]}}
      new expiry: {manifest: {memberships: [{role: parent, members: [{name: team, until: "2090-01-01"}]}]}, names: [ann, team]}
    near_misses:
      a declared login: {manifest: {roles: [{name: team}, &ann {name: ann, login: true}]}}
      a retired login: {manifest: {retirements: [{role: team}, {role: ann}]}}
      a role without LOGIN: {sql: ALTER ROLE ann NOLOGIN, manifest: {roles: [{name: team}]}}

  undeclared login loses a membership without options:
    sql: GRANT parent TO team; GRANT team TO ann WITH INHERIT FALSE, SET FALSE
    versions: from 16
    manifest: {roles: [{name: team}]}
    names: [ann]
    says: undeclared logins will lose membership
    routes:
      declared group: {}
      parent group: {manifest: {roles: [{name: parent}]}}
      retirement: {manifest: {roles: [], retirements: [{role: parent}]}}
    near_misses:
      a declared login: {manifest: {roles: [{name: team}, *ann]}}
      a retired login: {manifest: {retirements: [{role: ann}]}}
      a role without LOGIN: {sql: ALTER ROLE ann NOLOGIN}
      a superuser: {sql: ALTER ROLE ann SUPERUSER}
      with another membership chain: {sql: "GRANT parent TO readers; GRANT readers TO ann WITH INHERIT FALSE, SET FALSE", manifest: {roles: [{name: team, external: true, member_of: []}], ignore_roles: [ann]}}

  connected login loses a privilege:
    sql: GRANT USAGE, CREATE ON SCHEMA s TO ann; GRANT SELECT, INSERT ON s.t TO ann
    sessions: [ann]
    manifest: {roles: [*ann], schemas: [{name: s}]}
    names: [ann]
    routes:
      omitted entry: {}
      other privilege is absent: {manifest: {grants: [&use {role: ann, privileges: [USAGE, CREATE], object: &s {type: schema, name: s}}, {role: ann, privileges: SELECT, object: *t, state: absent}]}}
      other table is absent:
        sql: CREATE TABLE s.u (); ALTER TABLE s.u OWNER TO owner; GRANT SELECT, INSERT ON s.u TO ann
        manifest: {grants: [*use, &absent {role: ann, privileges: [SELECT, INSERT], object: *t, state: absent}]}
      absent for another role: {manifest: {grants: [*use, {role: readers, privileges: [SELECT, INSERT], object: *t, state: absent}]}}
      CREATE is absent:
        manifest: {grants: [{role: ann, privileges: USAGE, object: *s}, {role: ann, privileges: CREATE, object: *s, state: absent}]}
      grant option on the schema is absent:
        sql: GRANT USAGE ON SCHEMA s TO ann WITH GRANT OPTION
        manifest: {grants: [{role: ann, privileges: [USAGE, CREATE], object: *s, with_grant_option: false}]}
      USAGE is absent on a sequence with the name of the schema:
        sql: CREATE SEQUENCE s.s; ALTER SEQUENCE s.s OWNER TO owner; GRANT USAGE ON s.s TO ann
        manifest: {grants: [*use, {role: ann, privileges: USAGE, object: &sequence {type: sequence, schema: s, name: s}, state: absent}]}
      expired entry: {manifest: {schemas: [], grants: [{role: ann, privileges: SELECT, object: *t, until: "2020-01-01"}]}}
      new expiry: {manifest: {schemas: [], grants: [{role: ann, privileges: SELECT, object: *t, until: "2090-01-01"}]}}
      absent for a parent group:
        sql: GRANT DELETE ON s.t TO parent; GRANT parent TO team; GRANT team TO ann
        manifest: {schemas: [], grants: [{role: parent, privileges: DELETE, object: *t, state: absent}]}
      retired parent group:
        sql: GRANT DELETE ON s.t TO parent; GRANT parent TO team; GRANT team TO ann
        manifest: {schemas: [], retirements: [{role: parent, drop_owned: true}]}
        names: [ann, team]
    near_misses:
      without a session: {sessions: []}
      with a session in another database: {sessions: [], sessions_elsewhere: [ann]}
      an absent privilege: {manifest: {grants: [*use, *absent]}}
      an absent privilege's columns: {sql: GRANT UPDATE (a) ON s.t TO ann, manifest: {schemas: [], grants: [{role: ann, privileges: UPDATE, object: *t, state: absent}]}}
      an absent column: {sql: GRANT UPDATE (a) ON s.t TO ann, manifest: {schemas: [], grants: [{role: ann, privileges: UPDATE, object: *t, columns: [a], state: absent}]}}
      absent USAGE: {manifest: {grants: [{role: ann, privileges: [USAGE, CREATE], object: *s, state: absent}]}}

  login that is connected to any database loses a membership or an attribute:
    sql: GRANT parent TO team; GRANT team TO ann
    sessions_elsewhere: [ann]
    manifest: {roles: [*ann]}
    names: [ann]
    routes:
      group: {manifest: {roles: [{name: ann, login: true, member_of: []}]}}
      parent group: {manifest: {roles: [*ann, {name: team, external: true, member_of: []}]}}
      retirement: {manifest: {retirements: [{role: team}]}}
      omitted attribute: {sql: ALTER ROLE ann CREATEROLE}
    near_misses:
      an explicit attribute: {sql: ALTER ROLE ann CREATEROLE, manifest: {roles: [{name: ann, login: true, createrole: false}]}, versions: from 16}
      an explicit connection limit: {manifest: {roles: [{name: ann, login: true, connection_limit: 0}]}}

  declared role that a session can set loses a privilege:
    sql: ALTER ROLE ann NOINHERIT; GRANT team TO ann; GRANT readers TO team
    sessions: [ann]
    manifest: {roles: [{name: ann, external: true}, {name: team, external: true}, {name: readers, external: true}], schemas: [{name: s}]}
    routes:
      parent group: {names: [ann, readers, team]}
      retirement:
        manifest: {roles: [{name: ann, external: true}, {name: team, external: true}], schemas: [], retirements: [{role: readers, drop_owned: true}]}
        names: [ann, team]
    near_misses:
      without a session: {sessions: []}
      with a session in another database: {sessions: [], sessions_elsewhere: [ann]}
      a superuser's session: {sql: ALTER ROLE ann SUPERUSER}
      without SET: {sql: GRANT team TO ann WITH SET FALSE, versions: from 16}

  owner of code loses a privilege:
    sql: GRANT readers TO team; GRANT team TO app
    manifest: {schemas: [{name: s}]}
    names: [app]
    routes:
      SECURITY DEFINER: {sql: &definer "CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f() OWNER TO app"}
      declared owner: {sql: *definer, manifest: {roles: [{name: app}]}}
      rule: {sql: "CREATE TABLE r (); CREATE RULE x AS ON INSERT TO r DO ALSO SELECT FROM s.t; ALTER TABLE r OWNER TO app"}
      foreign key: {sql: &key "CREATE TABLE s.k (a int PRIMARY KEY REFERENCES s.k); ALTER TABLE s.k OWNER TO app", says: foreign key}
      declared owner of a foreign key: {sql: *key, manifest: {roles: [{name: app}]}, says: foreign key}
      retirement: {sql: *definer, manifest: {schemas: [], roles: [{name: app}], retirements: [{role: team}]}}
    near_misses:
      SECURITY INVOKER: {sql: "CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f() OWNER TO app"}
      a foreign key in another schema: {sql: "CREATE TABLE k (a int PRIMARY KEY REFERENCES k); ALTER TABLE k OWNER TO app"}
      a sequence with the name of a foreign key's schema:
        sql: CREATE TABLE s.k (a int PRIMARY KEY REFERENCES s.k); ALTER TABLE s.k OWNER TO app; CREATE SEQUENCE s.s; ALTER SEQUENCE s.s OWNER TO owner; GRANT USAGE ON s.s TO team
        manifest: {schemas: [], grants: [{role: team, privileges: USAGE, object: *sequence, state: absent}]}
      CREATE on a foreign key's schema:
        sql: CREATE TABLE s.k (a int PRIMARY KEY REFERENCES s.k); ALTER TABLE s.k OWNER TO app; GRANT CREATE ON SCHEMA s TO team
        manifest: {schemas: [], grants: [{role: team, privileges: CREATE, object: *s, state: absent}]}

  owner of code loses BYPASSRLS:
    sql: ALTER ROLE app BYPASSRLS
    manifest: {roles: [{name: app}]}
    names: [app]
    says: BYPASSRLS
    admins: [superuser]
    routes:
      SECURITY DEFINER: {sql: *definer}
      rule: {sql: "CREATE TABLE r (); CREATE RULE x AS ON INSERT TO r DO ALSO SELECT FROM s.t; ALTER TABLE r OWNER TO app"}
    near_misses:
      SECURITY INVOKER: {sql: "CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f() OWNER TO app"}
      explicit revoke: {sql: *definer, manifest: {roles: [{name: app, bypassrls: false}]}}
      only through SET ROLE to a parent group:
        sql: &through_parent >-
          CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f() OWNER TO app;
          ALTER ROLE app NOBYPASSRLS; ALTER ROLE parent BYPASSRLS; GRANT parent TO team; GRANT team TO app
        manifest: {roles: [{name: app, member_of: []}]}
      only through SET ROLE to a retired group: {sql: *through_parent, manifest: {retirements: [{role: team}]}}
      another attribute:
        sql: CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f() OWNER TO app; ALTER ROLE app CREATEDB
        manifest: {roles: [{name: app, bypassrls: true}]}

  new owner cannot check a foreign key:
    sql: CREATE TABLE s.k (a int PRIMARY KEY, b int REFERENCES s.k); ALTER TABLE s.k OWNER TO old
    manifest: {retirements: [{role: old, reassign_owned_to: app}]}
    names: [app]
    says: foreign key
    routes:
      own grant: {sql: GRANT USAGE ON SCHEMA s TO old}
      parent group: {sql: "GRANT readers TO team; GRANT team TO old"}
      retired superuser: {sql: ALTER ROLE old SUPERUSER, admins: [superuser]}
      granted only after the cluster part:
        sql: GRANT USAGE ON SCHEMA s TO old
        manifest: &usage_for_app {grants: [{role: app, privileges: USAGE, object: *s}]}
        tasks: [databases]
    near_misses:
      USAGE through a group: {sql: "GRANT readers TO old, app"}
      granted in the same transaction: {sql: GRANT USAGE ON SCHEMA s TO old, manifest: *usage_for_app, tasks: [login_db]}
      the schema is reassigned too: {sql: "CREATE SCHEMA own AUTHORIZATION old; ALTER TABLE s.k SET SCHEMA own"}
      the check already fails: {}

  connected directory user loses access:
    applied:
      memberships: [&staff {role: team, members: [cy, di], manage_logins: true}, {role: readers, members: [cy, di]}]
    sessions: [cy]
    manifest: {memberships: [*staff, {role: readers, members: [di], exclusive: true}]}
    names: [cy]
    routes:
      next to a revoke: {sql: GRANT DELETE ON s.t TO parent, manifest: {grants: [{role: parent, privileges: DELETE, object: *t, state: absent}]}}
      next to a retirement: {manifest: {retirements: [{role: parent}]}}
      next to a new owner: {sql: CREATE SCHEMA r AUTHORIZATION old, manifest: {schemas: [{name: r, owner: app}]}, tasks: [login_db]}
      next to a transfer:
        sql: CREATE SCHEMA r AUTHORIZATION app; CREATE TABLE r.t (); ALTER TABLE r.t OWNER TO old; GRANT app TO old
        manifest: {schemas: [{name: r, owner: app, enforce_owner: true}]}
        tasks: [login_db]
      next to a declared member: {sql: GRANT parent TO ann, manifest: {roles: [{name: ann, login: true, member_of: []}]}}
      next to an undeclared member: {sql: GRANT readers TO parent}
    near_misses:
      a change of teams: {}
      a removed user: {manifest: {memberships: [{role: team, members: [di], manage_logins: true}]}}
      next to a revoke from a removed user:
        then: GRANT INSERT ON s.t TO di
        manifest:
          memberships: [{role: team, members: [cy], manage_logins: true}, {role: readers, members: [], exclusive: true}]
          schemas: [{name: s}]
          grants: [{role: readers, privileges: SELECT, object: *t}]

  declared login is locked out:
    sql: GRANT readers TO team; GRANT team TO ann
    manifest: {roles: [*ann], ignore_roles: [readers, team]}
    names: [ann]
    says: while other privileges remain
    routes:
      PUBLIC: {manifest: {grants: [*closed, &entry {role: [readers, team], privileges: CONNECT, object: {type: database}, state: absent}]}}
      session in another database: {manifest: {grants: [*closed, *entry]}, sessions_elsewhere: [ann]}
      parent group:
        sql: &private REVOKE CONNECT ON DATABASE @DB FROM PUBLIC; GRANT CONNECT ON DATABASE @DB TO parent; GRANT parent TO ann
        manifest: {roles: [*ann, {name: parent}]}
      expired role: {sql: CREATE TABLE own (); ALTER TABLE own OWNER TO ann, manifest: {roles: [{name: ann, login: true, until: "2020-01-01"}]}}
      retirement: {sql: *private, manifest: {retirements: [{role: parent, drop_owned: true}]}}
    near_misses:
      without other privileges: {sql: REVOKE team FROM ann, manifest: {grants: [*closed]}}
      absent CONNECT:
        sql: REVOKE CONNECT ON DATABASE @DB FROM PUBLIC; GRANT CONNECT ON DATABASE @DB TO ann
        manifest: {grants: [{role: ann, privileges: CONNECT, object: {type: database}, state: absent}]}
      TEMPORARY: {manifest: {roles: [*ann, {name: readers, external: true}, {name: team, external: true}], grants: [{role: PUBLIC, privileges: TEMPORARY, object: {type: database}, state: absent}]}}
      CONNECT on another database:
        sql: REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO team
        manifest: {grants: [{role: team, privileges: CONNECT, object: {type: database, name: postgres}, state: absent}]}
        admins: [superuser]
        tasks: [login_db]
      "login: false": {manifest: {roles: [{name: ann, login: false}]}}

  omitted LOGIN:
    names: [ann]
    routes:
      without privileges: {manifest: {roles: [{name: ann}]}}
      next to another attribute: {manifest: {roles: [{name: ann, connection_limit: 3}]}}
    near_misses:
      an external role: {manifest: {roles: [{name: ann, external: true}, {name: new}]}}

  login that was disabled by hand is enabled:
    sql: ALTER ROLE ann NOLOGIN CONNECTION LIMIT 0
    names: [ann]
    says: disabled with NOLOGIN and CONNECTION LIMIT 0
    routes:
      omitted limit: {manifest: {roles: [*ann]}}
      stated limit: {manifest: {roles: [{name: ann, login: true, connection_limit: 5}]}}
      LOGIN from a password:
        manifest: {roles: [{name: ann, connection_limit: -1}]}
        options: {passwords: {ann: un-guess-able-1}, fingerprint_key: a key that is long enough for this test}
    near_misses:
      only NOLOGIN: {sql: ALTER ROLE ann CONNECTION LIMIT 1, manifest: {roles: [*ann]}}
      only the limit: {sql: ALTER ROLE ann LOGIN, manifest: {roles: [{name: ann, login: true, connection_limit: 5}]}}
      the limit stays: {manifest: {roles: [{name: ann, login: true, connection_limit: 0}]}}
      "login: false": {manifest: {roles: [{name: ann, login: false}]}}

  login authenticates differently:
    sql: CREATE ROLE rds_iam; GRANT team TO ann
    manifest: {roles: [*ann]}
    names: [ann]
    says: may be locked out
    routes:
      group joins: {manifest: {memberships: [{role: rds_iam, members: team}]}}
      parent group leaves: {sql: &iam "GRANT rds_iam TO parent; GRANT parent TO team", manifest: {roles: [*ann, {name: parent, member_of: []}], ignore_roles: [team]}, names: [ann, team]}
      retired group: {sql: *iam, manifest: {retirements: [{role: team}]}}
      retired parent group: {sql: *iam, manifest: {retirements: [{role: parent}], ignore_roles: [team], roles: [*ann, {name: team, external: true}]}}
      new expiry: {sql: *iam, manifest: {memberships: [{role: team, members: [{name: ann, until: "2090-01-01"}]}]}}
      retirement with pg_hba.conf: {hba: host all +team all md5, manifest: &no_team {retirements: [{role: team}]}, admins: [superuser]}
      replication of a superuser: {sql: ALTER ROLE ann SUPERUSER, hba: &replication "host replication +team all md5; host all all all md5", manifest: {roles: [], retirements: [{role: team}]}, admins: [superuser]}
      sameuser: {sql: "CREATE ROLE template1 LOGIN IN ROLE team; REVOKE team FROM ann", hba: host sameuser +team all md5, manifest: {roles: [{name: template1, login: true}], retirements: [{role: team}]}, names: [template1], admins: [superuser]}
    near_misses:
      a login that is disabled too: {sql: *iam, manifest: {roles: [{name: ann, login: false}], retirements: [{role: team}]}}
      with another membership chain: {sql: "GRANT rds_iam TO team, ann", manifest: *no_team}
      replication of another login: {hba: *replication, manifest: *no_team, admins: [superuser]}
      sameuser without that database: {hba: host sameuser +team all md5, manifest: *no_team, admins: [superuser]}

  access differs between the parts of a plan:
    sql: GRANT team TO ann
    tasks: [databases]
    says: until its database is committed
    routes:
      gain through a parent group:
        manifest: {roles: [*ann], memberships: [{role: readers, members: team}], schemas: [{name: s}]}
        names: [ann]
      gain after SET ROLE:
        manifest: {roles: [*ann], memberships: [{role: readers, members: [{name: team, inherit: false}]}], schemas: [{name: s}]}
        names: [ann]
        versions: from 16
      loss through a retirement:
        sql: GRANT readers TO team
        manifest: {retirements: [{role: readers, drop_owned: true}], ignore_roles: [ann], grants: [{role: team, privileges: SELECT, object: *t}]}
        names: [ann, team]

  group loses too many members:
    sql: CREATE ROLE m1 IN ROLE team; CREATE ROLE m2 IN ROLE team; CREATE ROLE m3 IN ROLE team
    manifest: {roles: [{name: team}]}
    names: [team]
    routes:
      all of three: {}
      eleven of twelve:
        sql: &twelve DO $$BEGIN FOR n IN 4..12 LOOP EXECUTE 'CREATE ROLE m' || n || ' IN ROLE team'; END LOOP; END$$
        manifest: {memberships: [{role: team, members: m1}]}
      max_member_removals: {manifest: {memberships: [{role: team, members: m1}]}, options: {max_member_removals: 1}}
      max_member_removals of 0: {manifest: {memberships: [{role: team, members: [m1, m2]}]}, options: {max_member_removals: 0}}
      member_of: {manifest: {roles: [{name: m1, member_of: []}, {name: m2, member_of: []}, {name: m3, member_of: []}]}}
      new expiry: {manifest: {memberships: [{role: team, members: [m1, {name: m2, until: "2090-01-01"}, {name: m3, until: "2090-01-01"}]}]}, options: {max_member_removals: 1}}
    near_misses:
      all of two: {sql: DROP ROLE m3}
      three of four: {sql: GRANT team TO parent, manifest: {memberships: [{role: team, members: parent}]}}
      three of four, if the fourth has CREATEROLE: {sql: "GRANT team TO parent; ALTER ROLE parent CREATEROLE", manifest: {memberships: [{role: team, members: parent}]}}
      ten of twelve: {sql: *twelve, manifest: {memberships: [{role: team, members: [m1, m2]}]}}
      as many as max_member_removals: {options: {max_member_removals: 3}}
      ADMIN OPTION: {sql: "GRANT team TO m1, m2, m3 WITH ADMIN OPTION", manifest: {memberships: [{role: team, members: [m1, m2, m3]}]}}

  directory group loses too many members:
    names: [team]
    routes:
      the only one:
        applied: {memberships: [{role: team, members: [a], manage_logins: true}]}
        manifest: {memberships: [{role: team, members: [], manage_logins: true}]}
      a third:
        applied: {memberships: [{role: team, members: [a, b, c, d, e, f, g, h, i], manage_logins: true}]}
        manifest: {memberships: [{role: team, members: [d, e, f, g, h, i], manage_logins: true}]}
      the last one that can log in, as a leftover:
        applied: {memberships: [{role: team, members: [a, b], manage_logins: true}]}
        then: REVOKE team FROM a, b GRANTED BY adm; GRANT team TO a, b; ALTER ROLE b NOLOGIN
        manifest: {memberships: [{role: team, members: [], manage_logins: true}]}
        admins: [createrole]
        versions: from 16
    near_misses:
      less than a third:
        applied: {memberships: [{role: team, members: [a, b, c, d, e, f, g, h, i, j], manage_logins: true}]}
        manifest: {memberships: [{role: team, members: [d, e, f, g, h, i, j], manage_logins: true}]}
      two of three:
        applied: {memberships: [{role: team, members: [a, b, c], manage_logins: true}]}
        manifest: {memberships: [{role: team, members: [c], manage_logins: true}]}

  plan exceeds max_revokes:
    options: {max_revokes: 0}
    names: []
    says: max_revokes
    routes:
      privilege: {manifest: {schemas: [{name: s}]}}
      default privilege:
        sql: CREATE SCHEMA r AUTHORIZATION owner; ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA r GRANT SELECT ON TABLES TO team
        manifest: {schemas: [{name: r}]}
      new expiry: {manifest: {grants: [{role: readers, privileges: SELECT, object: *t, until: "2090-01-01"}]}}
      only a grant option:
        sql: GRANT SELECT ON s.t TO readers WITH GRANT OPTION
        manifest: {grants: [{role: readers, privileges: SELECT, object: *t, with_grant_option: false}]}
      privilege on a column:
        sql: GRANT UPDATE (a) ON s.t TO team
        manifest: {grants: [{role: team, privileges: UPDATE, object: *t, state: absent}]}
      transfer:
        sql: CREATE SCHEMA r AUTHORIZATION app; CREATE TABLE r.t (); ALTER TABLE r.t OWNER TO old; GRANT app TO old
        manifest: {schemas: [&enforced {name: r, owner: app, enforce_owner: true}]}
    near_misses:
      as many as allowed: {manifest: {schemas: [{name: s}]}, options: {max_revokes: 2}}
      a privilege that only gets another grantor:
        sql: GRANT USAGE ON SCHEMA s TO old; GRANT INSERT ON s.t TO old WITH GRANT OPTION; SET ROLE old; GRANT INSERT ON s.t TO readers; RESET ROLE
        manifest: {grants: [{role: old, privileges: INSERT, object: *t, state: absent}, {role: readers, privileges: INSERT, object: *t}]}
        options: {max_revokes: 1}

  existing role becomes a directory user:
    applied: {memberships: [*staff]}
    manifest: {memberships: [{role: team, members: [cy, di, ann], manage_logins: true}]}
    names: [ann]
    says: already exist
    routes:
      login: {}
      member of a parent group: {sql: "GRANT parent TO team, ann"}
      disabled user: {then: ALTER ROLE cy NOLOGIN, manifest: {memberships: [*staff]}, names: [cy]}
    near_misses:
      a new role: {manifest: {memberships: [{role: team, members: [cy, di, ed], manage_logins: true}]}}
      a user of another directory group: {manifest: {memberships: [*staff, {role: parent, members: [cy], manage_logins: true}]}}
      a member of another group: {manifest: {memberships: [*staff, {role: parent, members: [ann]}]}}
      a declared role that gains LOGIN: {manifest: {memberships: [*staff], roles: [{name: parent, login: true}]}}

  unlisted member of a directory group is disabled:
    applied: {memberships: [*staff]}
    then: GRANT team TO ann
    manifest: {memberships: [*staff]}
    admins: [superuser]
    routes:
      login: {names: [ann], says: not listed as directory users}
    near_misses:
      a retired login: {manifest: {retirements: [{role: ann}]}}

  manifest overrules a directory:
    applied: {memberships: [*staff, {role: readers, members: [cy, di]}]}
    names: [cy]
    says: that a directory has given
    routes:
      exclusive: {manifest: {memberships: [{role: readers, members: [di], exclusive: true}]}}
      member_of: {manifest: {roles: [{name: cy, login: true, member_of: team}]}}
      "manage_logins: false": {manifest: {memberships: [{role: team, manage_logins: false}]}, names: [team], says: instead of a directory}
    near_misses:
      a further member: {manifest: {memberships: [{role: readers, members: [cy, di, ann], exclusive: true}]}}
      an offboarding: {manifest: {roles: [{name: cy, login: false, member_of: []}]}}
      a group of no directory: {manifest: {memberships: [{role: parent, members: ann, manage_logins: false}]}}

  temporary member could keep access:
    sql: GRANT parent TO team
    applied: &requestable {roles: [&team {name: team, external: true, temporary_access: {eligible: ann, max_duration: 1h}}], memberships: [{role: parent, members: team}]}
    active: {group: team, member: ann}
    manifest: *requestable
    names: [ann, parent]
    says: temporary members could keep access
    routes:
      TRIGGER: {manifest: {grants: [{role: team, privileges: TRIGGER, object: *t}]}, names: [ann, team]}
      TRIGGER of a parent group: {manifest: {grants: [{role: parent, privileges: TRIGGER, object: *t}]}}
      grant option: {manifest: {grants: [{role: parent, privileges: SELECT, object: *t, with_grant_option: true}]}}
      system catalog: {manifest: {grants: [{role: parent, privileges: UPDATE, object: &authid {type: table, schema: pg_catalog, name: pg_authid}}]}, admins: [superuser]}
      membership: {manifest: {memberships: [{role: parent, members: team}, {role: readers, members: parent}]}}
      new schema: {manifest: {schemas: [{name: r, owner: parent}]}, admins: [superuser]}
      retirement:
        sql: CREATE TABLE r (); ALTER TABLE r OWNER TO old
        manifest: {retirements: [{role: old, reassign_owned_to: parent}]}
        admins: [superuser]
      CREATE: {manifest: &create {grants: [{role: parent, privileges: CREATE, object: *s}]}, versions: before 16}
      attribute: {manifest: &login {roles: [*team, {name: parent, login: true}]}, versions: before 16}
    near_misses:
      SELECT: {manifest: {grants: [{role: parent, privileges: SELECT, object: *t}]}}
      TRIGGER of a member of the group: {manifest: {grants: [{role: ann, privileges: TRIGGER, object: *t}]}}
      without an active membership: {active: null, manifest: {grants: [{role: parent, privileges: TRIGGER, object: *t}]}}
      a revoke: {then: GRANT TRIGGER ON s.t TO parent, manifest: {grants: [{role: parent, privileges: TRIGGER, object: *t, state: absent}]}}
      CREATE without SET: {manifest: *create, versions: from 16}
      an attribute without SET: {manifest: *login, versions: from 16}
      a privilege that only gets another grantor:
        then: GRANT USAGE ON SCHEMA s TO old; GRANT TRIGGER ON s.t TO old WITH GRANT OPTION; SET ROLE old; GRANT TRIGGER ON s.t TO parent; RESET ROLE
        manifest: {grants: [{role: old, privileges: TRIGGER, object: *t, state: absent}, {role: parent, privileges: TRIGGER, object: *t}]}
      # Before PostgreSQL 16, ann can SET ROLE to parent, which another guard protects unless it is declared.
      a revoked membership: {sql: GRANT old TO parent, manifest: {roles: [*team, *ann, {name: parent, external: true}], memberships: [{role: parent, members: team}, {role: old, members: [], exclusive: true}]}, admins: [superuser]}
      CREATE on a tablespace: {manifest: {grants: [{role: parent, privileges: CREATE, object: {type: tablespace, name: pg_default}}]}, admins: [superuser], versions: before 16}
      a connection limit: {manifest: {roles: [*team, {name: parent, connection_limit: 3}]}, versions: before 16}
      a removed attribute: {then: ALTER ROLE parent CREATEROLE, manifest: {roles: [*team, {name: ann, external: true}, {name: parent, createrole: false}]}, admins: [superuser], versions: before 16}

  request changes how its member authenticates:
    sql: GRANT parent TO team
    applied: {}
    manifest: *requestable
    request: &request {group: team, member: ann, duration: 1h, reason: test}
    admins: [superuser]
    routes:
      parent group: {hba: "host all +parent all ident; host all all all md5", names: [ann]}

  previous owner could obtain the new owner's privileges:
    sql: &transfer CREATE SCHEMA r AUTHORIZATION app; CREATE TABLE r.t (); ALTER TABLE r.t OWNER TO old
    manifest: {retirements: [&reassign {role: old, reassign_owned_to: app}]}
    names: [old]
    says: may obtain the privileges
    routes:
      enforce_owner: {manifest: &enforce {retirements: [], schemas: [*enforced]}}
      ADMIN OPTION: {sql: GRANT team TO app WITH ADMIN OPTION}
      ADMIN OPTION of a parent group: {sql: "GRANT team TO parent WITH ADMIN OPTION; GRANT parent TO app"}
      CREATEROLE of a parent group: {sql: "ALTER ROLE parent CREATEROLE; GRANT parent TO app", versions: from 16}
      member without SET: {sql: "GRANT app TO old; GRANT old TO team WITH SET FALSE", manifest: *enforce, versions: from 16}
    near_misses:
      a retirement to an ordinary role: {}
      a retirement without objects: {sql: "DROP TABLE r.t; GRANT team TO app WITH ADMIN OPTION"}
      a member through a parent group: {sql: "GRANT app TO team; GRANT team TO old", manifest: *enforce}
      a future member: {manifest: {retirements: [], schemas: [*enforced], memberships: [{role: app, members: old}]}}
      a former member: {sql: GRANT app TO old, manifest: {retirements: [], schemas: [*enforced], roles: [{name: old, member_of: []}]}, tasks: [login_db]}

  routines get a new owner:
    sql: CREATE SCHEMA r AUTHORIZATION app; CREATE FUNCTION r.f() RETURNS int RETURN 1; ALTER FUNCTION r.f() OWNER TO old; GRANT app TO old
    names: [app]
    says: r.f()
    routes:
      enforce_owner: {manifest: *enforce}
      retirement: {manifest: {retirements: [*reassign]}}

  view applies other policies:
    sql: ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE VIEW public.v AS TABLE s.t; ALTER VIEW public.v OWNER TO old
    manifest: {retirements: [*reassign]}
    names: []
    says: public.v
    routes:
      retirement: {manifest: {retirements: [{role: old, reassign_owned_to: owner}]}}
      policy of a parent group: {sql: "CREATE POLICY p ON s.t TO parent USING (true); GRANT parent TO team; GRANT team TO app"}
      membership in the same plan: {manifest: {memberships: [{role: owner, members: app}]}}
    near_misses:
      the same policies: {}
      security_invoker: {sql: "GRANT owner TO app; ALTER VIEW public.v SET (security_invoker)"}

refusals:
  privileged role receives objects:
    code: drop_blocked
    sql: *transfer
    manifest: {retirements: [*reassign]}
    names: [app]
    routes:
      parent group: {sql: "GRANT pg_write_server_files TO team; GRANT team TO app"}
      attribute of a parent group: {sql: "ALTER ROLE parent REPLICATION; GRANT parent TO team; GRANT team TO app"}
      superuser without SET: {sql: "ALTER ROLE parent SUPERUSER; GRANT parent TO app WITH SET FALSE", versions: from 16, admins: [superuser]}
      planned parent group: {sql: GRANT team TO app, manifest: {memberships: [{role: pg_read_all_data, members: team}]}}
      ADMIN OPTION: {sql: "GRANT pg_read_all_data TO app WITH ADMIN TRUE, INHERIT FALSE, SET FALSE", versions: from 16}
      second capability: {sql: "ALTER ROLE app BYPASSRLS; ALTER ROLE old BYPASSRLS; GRANT pg_read_all_data TO app"}
      member without the attribute: {sql: "ALTER ROLE app BYPASSRLS; ALTER ROLE old BYPASSRLS; GRANT old TO team WITH SET FALSE", versions: from 16}
    near_misses:
      with the same capability: {sql: "GRANT pg_read_all_data TO app, old"}
      without objects: {sql: "DROP TABLE r.t; GRANT pg_read_all_data TO app"}
      an attribute without SET: {sql: "ALTER ROLE team BYPASSRLS; GRANT team TO app WITH SET FALSE", versions: from 16}

  retirement overtakes the transfer of a database:
    code: drop_blocked
    sql: *transfer
    manifest: {schemas: [*enforced]}
    tasks: [databases]
    names: [old]
    routes:
      drop_owned: {manifest: {retirements: [{role: old, drop_owned: true}]}}
      another new owner: {manifest: {retirements: [&to_owner {role: old, reassign_owned_to: owner}]}}
      declared schema: {sql: ALTER SCHEMA r OWNER TO old, manifest: {schemas: [{name: r}], retirements: [{role: old, drop_owned: true}]}}
    near_misses:
      the same new owner: {manifest: {retirements: [*reassign]}}
      without enforce_owner: {manifest: {schemas: [{name: r, owner: app}], retirements: [*to_owner]}}
      another retired role: {manifest: {retirements: [{role: team}]}}

  assertion fails:
    code: assertion_failed
    manifest: {assertions: [&no_read {role: ann, may_not: read, object: {schema: s, name: t}}]}
    names: [ann]
    routes:
      parent group: {sql: GRANT team TO ann, manifest: {memberships: [{role: readers, members: team}]}}
      predefined role: {sql: GRANT team TO ann, manifest: {memberships: [{role: pg_read_all_data, members: team}]}}
      retirement: {sql: "GRANT app TO ann; GRANT USAGE ON SCHEMA s TO app; ALTER TABLE s.t OWNER TO old", manifest: {retirements: [*reassign]}}
    near_misses:
      after a retirement: {sql: "GRANT readers TO team; GRANT team TO ann", manifest: {roles: [*ann], retirements: [{role: team}]}}

  required access is lost:
    code: assertion_failed
    sql: GRANT USAGE ON SCHEMA s TO readers; GRANT SELECT ON s.t TO readers; GRANT readers TO team; GRANT team TO ann
    manifest: {assertions: [{role: ann, must: read, object: {schema: s, name: t}}]}
    names: [ann]
    routes:
      parent group: {manifest: {memberships: [{role: readers, members: [], exclusive: true}]}}
      retirement: {manifest: {retirements: [{role: team}]}}
    near_misses:
      another source: {sql: GRANT readers TO ann, manifest: {retirements: [{role: team}]}}

  # The login chief is not the one that set up the case, so that it can depend on a group.
  admin login is locked out:
    code: self_protection
    sql: CREATE ROLE chief LOGIN SUPERUSER IN ROLE team; GRANT parent TO team
    options: {login_user: chief}
    admins: [superuser]
    names: [chief]
    routes:
      group joins rds_iam: {sql: CREATE ROLE rds_iam, manifest: {memberships: [{role: rds_iam, members: parent}]}, names: [chief, team, parent, rds_iam]}
      retired parent group in rds_iam: {sql: CREATE ROLE rds_iam ROLE parent, manifest: {retirements: [{role: parent}]}}
      expiry of a parent group in rds_iam:
        sql: CREATE ROLE rds_iam ROLE parent
        manifest: {memberships: [{role: parent, members: [{name: team, until: "2090-01-01"}]}]}
      own expiry: {manifest: {roles: [{name: chief, login: true, superuser: true, until: "2090-01-01"}]}}
      own retirement: {manifest: {retirements: [{role: chief}]}}
      retired session_role: {sql: ALTER ROLE team SUPERUSER, manifest: {retirements: [{role: team}]}, options: {session_role: team}, names: [team]}
    near_misses:
      a rule that only admits it: {hba: host all +readers all md5, manifest: {memberships: [{role: readers, members: parent}]}}
      a setting of its group: {manifest: {roles: [{name: team, config: {idle_session_timeout: 1ms}}]}}

  admin login loses CONNECT:
    code: self_protection
    sql: REVOKE CONNECT ON DATABASE @DB FROM PUBLIC, owner; GRANT CONNECT ON DATABASE @DB TO parent; GRANT parent TO team; GRANT team TO app
    admins: [createrole]
    names: [adm]
    routes:
      revoke from a parent group: {manifest: {grants: [{role: parent, privileges: CONNECT, object: {type: database}, state: absent}]}}
      group leaves its parent: {manifest: {roles: [{name: parent}]}}
      retirement: {manifest: {retirements: [{role: team}]}}
      new expiry: {manifest: {memberships: [{role: parent, members: [{name: team, until: "2090-01-01"}]}]}}
    near_misses:
      with another source: {sql: GRANT CONNECT ON DATABASE @DB TO old, manifest: {retirements: [{role: team}]}}

  request for a group with lasting access:
    code: manifest_invalid
    sql: GRANT parent TO team
    applied: {}
    manifest: *requestable
    request: *request
    names: [team]
    routes:
      parent group owns an object: {then: "CREATE TABLE r (); ALTER TABLE r OWNER TO parent", says: owns 1 object}
      parent group has ADMIN OPTION: {then: GRANT readers TO parent WITH ADMIN OPTION, says: ADMIN OPTION}
      parent group has TRIGGER: {then: GRANT TRIGGER ON s.t TO parent, says: TRIGGER}
      parent group has a grant option: {then: GRANT SELECT ON s.t TO parent WITH GRANT OPTION, says: grant option}
      predefined role: {then: GRANT pg_write_all_data TO parent, says: pg_write_all_data}
      role of a provider: {then: CREATE ROLE rds_superuser ROLE parent, says: rds_superuser}
      parent group has CREATE: {then: GRANT CREATE ON SCHEMA s TO parent, says: CREATE, versions: before 16}
    near_misses:
      an owner that is a member: {then: GRANT team TO owner}
      CREATE on a tablespace: {then: GRANT CREATE ON TABLESPACE pg_default TO parent}

  request that the policy does not allow:
    code: manifest_invalid
    applied: {}
    manifest: {roles: [{name: team, temporary_access: {eligible: parent, max_duration: 1h}}]}
    sql: GRANT parent TO readers; GRANT readers TO ann
    request: *request
    names: [ann]
    routes:
      chain is broken: {then: DROP OWNED BY readers; DROP ROLE readers, says: not eligible}
      role without LOGIN: {request: {member: readers}, names: [readers], says: cannot log in}
      too long: {request: {duration: 61m}, says: limited to}
      undeclared group: {request: {group: readers}, names: [readers], says: does not allow}
      nobody is eligible: {manifest: {roles: [{name: team, temporary_access: {eligible: [], max_duration: 1h}}]}, names: [team], says: does not allow}
      missing member: {request: {member: nobody}, code: object_missing, names: [nobody]}
      missing group: {then: DROP ROLE team, code: object_missing, names: [team]}
      approved by the member: {request: {requested_by: bob, approved_by: Ann}, names: []}
      approved by the requester: {request: {requested_by: Bob, approved_by: bOB}, names: []}
    near_misses:
      a member of a parent group: {request: {requested_by: ann, approved_by: bob}}
      a missing schema without assertions: {applied: {roles: [{name: team, temporary_access: {eligible: parent, max_duration: 1h}}]}, manifest: {schemas: [{name: r}]}}

  request violates an assertion:
    code: assertion_failed
    sql: GRANT parent TO team
    applied: {}
    manifest: {roles: [*team], assertions: [*no_read]}
    request: *request
    names: [ann]
    routes:
      parent group: {then: GRANT readers TO parent}
      predefined role: {then: GRANT pg_read_all_data TO parent}
    near_misses:
      without access: {}

attention:
  role with some columns gains the whole table:
    action: opened
    sql: ALTER TABLE s.t ADD secret text; GRANT USAGE ON SCHEMA s TO team; GRANT SELECT (a) ON s.t TO team; GRANT team TO ann
    says: secret
    names: [ann, team]
    routes:
      own grant: {manifest: {grants: [{role: team, privileges: SELECT, object: *t}]}}
      parent group: {sql: GRANT readers TO parent, manifest: {memberships: [{role: parent, members: [{name: team}]}]}}
    near_misses:
      another privilege: {manifest: {grants: [{role: team, privileges: INSERT, object: *t}]}}
      another role: {manifest: {grants: [{role: bob, privileges: SELECT, object: *t}]}}
  login of a privileged role gets a managed password:
    action: privileged
    sql: GRANT parent TO team; GRANT team TO ann
    manifest: {roles: [{name: ann, login: true, managed_password: true}]}
    options: {fingerprint_key: a key that is long enough for this test}
    names: [ann]
    routes:
      owner of a table: {sql: ALTER TABLE s.t OWNER TO parent, says: owner of objects in s}
      owner of a schema: {sql: CREATE SCHEMA r AUTHORIZATION parent, says: owner of schema r}
      owner of a database: {sql: ALTER DATABASE @DB OWNER TO parent, says: owner of database}
      owner of a foreign server: {sql: "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER x FOREIGN DATA WRAPPER w; ALTER SERVER x OWNER TO parent", says: foreign server x}
      pg_read_all_data: {sql: GRANT pg_read_all_data TO parent, says: read every table}
      other predefined role: {sql: GRANT pg_signal_backend TO parent, says: administrative privileges}
      role of a provider: {sql: CREATE ROLE rds_superuser ROLE parent, says: administrative privileges}
      superuser: {sql: ALTER ROLE parent SUPERUSER, says: do anything}
      superuser without SET: {sql: "GRANT postgres TO parent WITH SET FALSE", says: privileges of a superuser, versions: from 16, admins: [superuser]}
      BYPASSRLS: {sql: ALTER ROLE parent BYPASSRLS, says: bypass row security}
      function in pg_catalog: {sql: GRANT EXECUTE ON FUNCTION pg_read_file(text) TO parent, says: restricted features}
      parameter: {sql: GRANT ALTER SYSTEM ON PARAMETER archive_command TO parent, says: restricted features}
      planned privilege on a parameter: {manifest: {grants: [{role: parent, privileges: SET, object: &jit {type: parameter, name: jit}}]}, admins: [superuser]}
      planned privilege in pg_catalog: {manifest: {grants: [{role: parent, privileges: SELECT, object: *authid}]}, admins: [superuser]}
      ADMIN OPTION: {sql: "GRANT pg_read_all_data TO parent WITH ADMIN TRUE, INHERIT FALSE, SET FALSE", versions: from 16}
      eligible parent group:
        sql: GRANT pg_read_all_data TO readers
        applied: {roles: [{name: readers, temporary_access: {eligible: parent, max_duration: 1h}}]}
      new owner of a retired role's table:
        sql: ALTER TABLE s.t OWNER TO old; GRANT app TO parent
        manifest: {retirements: [*reassign]}
        says: managed_password
        names: [ann, app, parent, team]
    near_misses:
      an ordinary group: {sql: GRANT readers TO parent}
      a routine predefined role: {sql: GRANT pg_monitor TO parent}
      an attribute without SET: {sql: "ALTER ROLE readers BYPASSRLS; GRANT readers TO parent WITH SET FALSE", versions: from 16}
      a retired group: {sql: GRANT pg_read_all_data TO parent, manifest: {retirements: [{role: parent}]}}

  role joins a privileged group:
    action: privileged
    sql: GRANT old TO parent; ALTER TABLE s.t OWNER TO old
    names: [ann]
    routes:
      group of a login: {sql: GRANT team TO ann, manifest: {memberships: [{role: parent, members: team}]}, names: [ann, team]}
      group of an eligible login:
        applied: {roles: [*team]}
        manifest: {memberships: [{role: parent, members: team}]}
        names: [ann, team]
      eligible group:
        applied: {roles: [{name: parent, external: true, temporary_access: {eligible: team, max_duration: 1h}}]}
        manifest: {memberships: [{role: team, members: ann}]}
      ADMIN OPTION: {sql: GRANT parent TO ann, manifest: {memberships: [{role: parent, members: [{name: ann, admin: true}]}]}, says: ADMIN OPTION}
      group that receives a database:
        sql: ALTER DATABASE postgres OWNER TO bob
        manifest: {memberships: [{role: app, members: ann}], retirements: [{role: bob, reassign_owned_to: app}]}
        says: database postgres
        admins: [superuser]
      one of many groups:
        sql: DO $$BEGIN FOR n IN 1..11 LOOP EXECUTE 'CREATE ROLE g' || n || ' IN ROLE pg_read_all_data'; END LOOP; END$$
        manifest: {roles: [{name: ann, login: true, member_of: [g1, g2, g3, g4, g5, g6, g7, g8, g9, g10, g11]}]}
        says: membership in g7
      SET through SET:
        sql: GRANT old TO parent WITH INHERIT FALSE
        manifest: {memberships: [{role: parent, members: [{name: ann, inherit: false, set: true}]}]}
        versions: from 16
      INHERIT of ADMIN OPTION:
        sql: GRANT old TO parent WITH ADMIN TRUE, INHERIT FALSE, SET FALSE
        manifest: {memberships: [{role: parent, members: [{name: ann, inherit: true, set: false}]}]}
        versions: from 16
      ADMIN OPTION on INHERIT:
        sql: GRANT old TO parent WITH SET FALSE
        manifest: {memberships: [{role: parent, members: [{name: ann, admin: true, inherit: false, set: false}]}]}
        says: ADMIN OPTION
        versions: from 16
      raised option:
        sql: GRANT parent TO ann WITH INHERIT FALSE, SET FALSE
        manifest: {memberships: [{role: parent, members: [{name: ann, inherit: true, set: false}]}]}
        versions: from 16
    near_misses:
      an ordinary group: {manifest: {memberships: [{role: readers, members: ann}]}}
      without options: {manifest: {memberships: [{role: parent, members: [{name: ann, inherit: false, set: false}]}]}, versions: from 16}

  existing role gains LOGIN:
    action: gain
    sql: ALTER ROLE ann NOLOGIN
    names: [ann]
    says: LOGIN
    routes:
      entry: {manifest: {roles: [*ann]}}
      with a member: {sql: GRANT ann TO bob, manifest: {roles: [*ann], ignore_roles: [bob]}}
      the limit stays 0: {sql: ALTER ROLE ann CONNECTION LIMIT 0, manifest: {roles: [{name: ann, login: true, connection_limit: 0}]}}
      directory user: {sql: GRANT team TO ann, manifest: {memberships: [{role: team, members: [ann], manage_logins: true}]}}
    near_misses:
      a new login: {manifest: {roles: [{name: new, login: true}]}}

  privileged role can log in:
    action: privileged
    sql: GRANT pg_read_all_data TO parent; GRANT parent TO team; GRANT team TO ann
    manifest: {roles: [*ann]}
    names: [ann]
    routes:
      LOGIN: {sql: ALTER ROLE ann NOLOGIN}
      connection limit: {sql: ALTER ROLE ann CONNECTION LIMIT 0}
      expired password: {sql: ALTER ROLE ann VALID UNTIL '2020-01-01'}
      no VALID UNTIL: {sql: ALTER ROLE ann VALID UNTIL '2090-01-01'}
      later VALID UNTIL: {sql: ALTER ROLE ann VALID UNTIL '2080-01-01', manifest: &valid {roles: [{name: ann, login: true, password_valid_until: "2090-01-01T00:00:00Z"}]}}
      pg_hba.conf: {sql: CREATE ROLE rds_iam, manifest: {memberships: [{role: rds_iam, members: team}]}, says: pg_hba.conf}
      SET on one of two memberships:
        sql: ALTER ROLE readers CREATEROLE; CREATE ROLE a; CREATE ROLE b; GRANT readers TO a WITH SET FALSE; GRANT readers TO b
        manifest: {roles: [{name: a, login: true}, {name: b, login: true}]}
        names: [b]
        versions: from 16
      attribute of one of two members:
        sql: CREATE ROLE a IN ROLE readers; CREATE ROLE b BYPASSRLS IN ROLE readers
        manifest: {roles: [{name: a, login: true}, {name: b, login: true, bypassrls: true}]}
        names: [b]
        admins: [superuser]
      one of two members is an owner:
        sql: CREATE ROLE a IN ROLE readers; CREATE ROLE b IN ROLE readers; CREATE SCHEMA r AUTHORIZATION b
        manifest: {roles: [{name: a, login: true}, {name: b, login: true}]}
        names: [b]
      one of two members is eligible:
        sql: CREATE ROLE a IN ROLE readers; CREATE ROLE b IN ROLE readers
        applied: {roles: [{name: parent, external: true, temporary_access: {eligible: b, max_duration: 1h}}], ignore_roles: [team]}
        manifest: {roles: [{name: a, login: true}, {name: b, login: true}]}
        names: [b]
    near_misses:
      earlier VALID UNTIL: {sql: ALTER ROLE ann VALID UNTIL '2095-01-01', manifest: *valid}
      a password that stays expired: {sql: ALTER ROLE ann VALID UNTIL '2020-01-01', manifest: {roles: [{name: ann, login: true, password_valid_until: "2021-01-01T00:00:00Z"}]}}
      a higher connection limit: {sql: ALTER ROLE ann CONNECTION LIMIT 1}
      "login: false": {manifest: {roles: [{name: ann, login: false}]}}
      leaving rds_iam: {sql: CREATE ROLE rds_iam ROLE ann, manifest: {roles: [{name: ann, login: true, member_of: team}]}}

  privileged access is prolonged:
    action: privileged
    sql: GRANT pg_read_all_data TO parent; GRANT parent TO team
    applied: &soon {memberships: [{role: team, members: [{name: ann, until: "2090-01-01"}]}]}
    names: [ann]
    routes:
      no expiry: {manifest: &permanent {memberships: [{role: team, members: ann}]}}
      later expiry: {manifest: &later {memberships: [{role: team, members: [{name: ann, until: "2095-01-01"}]}]}}
      expiry of a role: {applied: {roles: [{name: team, until: "2090-01-01"}]}, manifest: {roles: [{name: team}]}, names: [team], says: no expiry}
      expiry of a parameter:
        sql: GRANT readers TO ann
        applied: {grants: [{role: readers, privileges: SET, object: *jit, until: "2090-01-01"}]}
        manifest: {grants: [{role: readers, privileges: SET, object: *jit}]}
        names: [ann, readers]
        admins: [superuser]
        tasks: [login_db]
      expiry in pg_catalog:
        sql: GRANT readers TO ann
        applied: {grants: [{role: readers, privileges: SELECT, object: *authid, until: "2090-01-01"}]}
        manifest: {grants: [{role: readers, privileges: SELECT, object: *authid}]}
        names: [ann, readers]
        admins: [superuser]
      first policy: {applied: null, manifest: {roles: [*team]}}
      eligible group: {sql: GRANT readers TO bob, applied: {roles: [*team]}, manifest: &both {roles: [{name: team, temporary_access: {eligible: [ann, readers], max_duration: 1h}}]}, names: [bob, readers]}
      longer max_duration: {applied: {roles: [*team]}, manifest: &longer {roles: [{name: team, temporary_access: {eligible: ann, max_duration: 2h}}]}}
      temporary membership becomes permanent: {applied: {roles: [*team]}, active: {group: team, member: ann}, manifest: {roles: [*team], memberships: [{role: team, members: ann}]}}
    near_misses:
      an earlier expiry: {applied: *later, manifest: *soon}
      a first expiry: {applied: *permanent, manifest: *soon}
      an ordinary group: {sql: REVOKE parent FROM team, manifest: *permanent}
      an ordinary privilege:
        applied: {grants: [{role: team, privileges: SELECT, object: *t, until: "2090-01-01"}]}
        manifest: {grants: [{role: team, privileges: SELECT, object: *t}]}
      fewer eligible roles: {applied: *both, manifest: {roles: [*team]}}
      a shorter max_duration: {applied: *longer, manifest: {roles: [*team]}}

  role becomes an owner:
    action: privileged
    sql: GRANT app TO team; GRANT team TO ann
    names: [ann, app, team]
    says: a transfer of ownership
    routes:
      schema: {manifest: {schemas: [{name: s, owner: app}]}}
      retirement: {sql: ALTER TABLE s.t OWNER TO old, manifest: {retirements: [*reassign]}}
      schema public: {manifest: {schemas: [{name: public, owner: app}]}}
      retirement next to own objects: {sql: "ALTER TABLE s.t OWNER TO old; CREATE TABLE s.own (); ALTER TABLE s.own OWNER TO app", manifest: {retirements: [*reassign]}}
      schema, to pg_database_owner:
        sql: CREATE SCHEMA r AUTHORIZATION old; GRANT owner TO team; GRANT team TO ann
        manifest: {schemas: [{name: r, owner: pg_database_owner}]}
        names: [ann, owner, team]
      objects in public, to the new owner of the database:
        sql: ALTER DATABASE @DB OWNER TO old; CREATE TABLE r (); ALTER TABLE r OWNER TO old
        manifest: {retirements: [*reassign]}
        admins: [superuser]
      retirement, to pg_database_owner:
        sql: CREATE SCHEMA r AUTHORIZATION old
        manifest: {retirements: [{role: old, reassign_owned_to: pg_database_owner}]}
        names: [owner]
    near_misses:
      objects in its own schema: {sql: *transfer, manifest: {schemas: [*enforced]}}
      pg_database_owner follows the database:
        sql: ALTER DATABASE @DB OWNER TO old
        manifest: {retirements: [*reassign]}
        admins: [superuser]
      a superuser: {sql: ALTER ROLE app SUPERUSER, manifest: {schemas: [{name: s, owner: app}]}, admins: [superuser]}

  dangerous gain:
    action: gain
    sql: GRANT parent TO team; GRANT team TO ann; GRANT USAGE ON SCHEMA s TO parent
    admins: [superuser]
    names: [ann, parent, team]
    routes:
      attribute: {manifest: {roles: [{name: bob, login: true, replication: true}]}, names: [bob]}
      attribute of a parent group: {manifest: {roles: [{name: parent, bypassrls: true}], ignore_roles: [team]}}
      parameter: {manifest: {grants: [{role: parent, privileges: SET, object: *jit}]}}
      pg_catalog: {manifest: {grants: [{role: parent, privileges: SELECT, object: *authid}]}}
      SECURITY DEFINER:
        sql: CREATE FUNCTION s.f() RETURNS int SECURITY DEFINER RETURN 1; REVOKE ALL ON FUNCTION s.f() FROM PUBLIC
        manifest: &execute {grants: [{role: parent, privileges: EXECUTE, object: {type: function, schema: s, name: f}}]}
      SECURITY DEFINER through a membership:
        sql: CREATE FUNCTION s.f() RETURNS int SECURITY DEFINER RETURN 1
        manifest: {memberships: [{role: team, members: bob}]}
        names: [bob]
      PUBLIC: {manifest: {grants: [{role: PUBLIC, privileges: SELECT, object: *t}]}, names: [PUBLIC]}
      TRIGGER on future tables:
        manifest: {default_privileges: [{owner: owner, schema: s, grant: [{role: parent, privileges: TRIGGER, on_type: table}]}]}
      function of PUBLIC:
        sql: CREATE FUNCTION f() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION f() FROM PUBLIC
        manifest: {grants: [{role: PUBLIC, privileges: EXECUTE, object: {type: function, schema: public, name: f}}]}
        names: [PUBLIC]
      future objects of PUBLIC:
        manifest: {default_privileges: [{owner: owner, schema: public, grant: [{role: PUBLIC, privileges: SELECT, on_type: table}]}]}
        names: [PUBLIC]
    near_misses:
      CREATEDB: {manifest: {roles: [{name: bob, login: true, createdb: true}]}}
      SECURITY INVOKER: {sql: "CREATE FUNCTION s.f() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION s.f() FROM PUBLIC", manifest: *execute}
      TRIGGER on the future tables of a role that it can set:
        sql: GRANT owner TO parent WITH INHERIT FALSE
        manifest: {default_privileges: [{owner: owner, schema: s, grant: [{role: parent, privileges: TRIGGER, on_type: table}]}]}
        versions: from 16

  something is dropped:
    action: drop
    manifest: {retirements: [{role: old, drop_owned: true}]}
    names: [old]
    routes:
      role: {says: role old}
      table: {sql: ALTER TABLE s.t OWNER TO old, says: s.t}
      policy: {sql: CREATE POLICY p ON s.t TO old USING (true), says: row security policies}

  retirement transfers objects:
    action: alter
    manifest: {retirements: [*reassign]}
    names: [app, old]
    routes:
      table: {sql: *transfer}
      table of a member: {sql: "CREATE TABLE r (); ALTER TABLE r OWNER TO old; GRANT app TO old"}
      database: {sql: "ALTER DATABASE @DB OWNER TO old; GRANT app TO old", says: database, admins: [superuser]}
      another database, to a parent group: {sql: "ALTER DATABASE postgres OWNER TO old; GRANT app TO team; GRANT team TO ann", names: [ann, app, old, team], admins: [superuser]}
    near_misses:
      without objects: {}

  setting changes:
    action: alter
    names: [new]
    routes:
      role of a new role: {manifest: {roles: [{name: new, member_of: team, config: {role: team}}]}}
      new role of an existing one: {manifest: {roles: [{name: new}, {name: team, member_of: new, config: {role: new}}]}, names: [team]}
      database_config: {manifest: {roles: [{name: team, database_config: {search_path: s}}]}, names: [team]}
    near_misses:
      database_config of a new role: {manifest: {roles: [{name: new, database_config: {search_path: s}}]}}

  session is terminated:
    action: terminate
    sessions: [ann]
    routes:
      retirement: {manifest: {retirements: [{role: ann, terminate_sessions: true}]}, names: [ann]}

  only a complete manifest causes the loss:
    action: unlisted
    tasks: [databases]
    manifest: &complete {complete: true, ignore_roles: [bob], roles: [*ann], grants: [{role: readers, privileges: USAGE, object: *s}, {role: readers, privileges: SELECT, object: *t}]}
    names: [ann]
    routes:
      undeclared group: {sql: GRANT team TO ann}
      parent of a declared group: {sql: GRANT parent TO team, manifest: {roles: [*ann, {name: team}]}, names: [team]}
      unlisted schema: {sql: GRANT INSERT ON s.t TO ann}
      default privilege: {sql: ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT ON TABLES TO ann}
      system schema: {sql: GRANT SELECT ON pg_authid TO ann, admins: [superuser]}
    near_misses:
      a declared group: {sql: GRANT team TO ann, manifest: {roles: [*ann, {name: team}]}}
      ADMIN OPTION: {sql: GRANT team TO ann WITH ADMIN OPTION, manifest: {memberships: [{role: team, members: ann}]}}
      an expired membership: {sql: GRANT team TO ann, manifest: {memberships: [{role: team, members: [{name: ann, until: "2020-01-01"}]}]}}
      a listed schema: {sql: GRANT INSERT ON s.t TO ann, manifest: {schemas: [{name: s}]}}
      a removed directory user: {applied: {memberships: [*staff]}, manifest: {memberships: [{role: team, members: [di], manage_logins: true}]}}
      an absent privilege: {sql: GRANT INSERT ON s.t TO ann, manifest: {ignore_roles: [bob, readers], grants: [*absent]}}
      without complete: {sql: GRANT team TO ann, manifest: {complete: false, roles: [{name: ann, login: true, member_of: []}]}}

removals:
  complete manifest removes access:
    tasks: [databases]
    manifest: *complete
    names: [ann]
    routes:
      schema public of a provider: {sql: "CREATE ROLE rdsadmin; ALTER SCHEMA public OWNER TO rdsadmin; GRANT CREATE ON SCHEMA public TO team", names: [team], admins: [superuser]}
      API role: {sql: "CREATE ROLE supabase_admin SUPERUSER; CREATE ROLE anon; GRANT USAGE ON SCHEMA s TO anon", manifest: {roles: [*ann, {name: anon, external: true}]}, names: [anon]}
      ignored group that a membership names: {sql: GRANT team TO ann, manifest: {ignore_roles: [team], memberships: [{role: team, members: bob}]}}
      external role: {sql: GRANT CREATE ON DATABASE @DB TO team, manifest: {roles: [*ann, {name: team, external: true}]}, names: [team]}
      listed schema that is also ignored: {sql: GRANT USAGE ON SCHEMA s TO ann, manifest: {schemas: [{name: s}], ignore_schemas: ["*"]}}
      table in the schema of an extension:
        sql: CREATE SCHEMA x; ALTER EXTENSION plpgsql ADD SCHEMA x; CREATE TABLE x.t (); GRANT SELECT ON x.t TO ann
        admins: [superuser]
      admin login in a listed schema: {then: GRANT USAGE ON SCHEMA s TO adm, manifest: {schemas: [{name: s}]}, names: [adm], admins: [createrole]}
      setting: {sql: ALTER ROLE ann SET jit = off}
      setting in the database: {sql: ALTER ROLE ann IN DATABASE @DB SET jit = off}
      absent initial privilege:
        manifest: {grants: [{role: PUBLIC, privileges: EXECUTE, object: &sleep {type: function, schema: pg_catalog, name: pg_sleep_for}, state: absent}], ignore_schemas: [s]}
        names: [PUBLIC, ann, app, bob, old, owner, parent, readers, team]
        admins: [superuser]
      initial privilege under an exclusive entry:
        manifest: {grants: [{role: team, privileges: EXECUTE, object: *sleep, exclusive: true}], ignore_schemas: [s]}
        names: [PUBLIC, ann, app, bob, old, owner, parent, readers]
        admins: [superuser]
      absent default privilege of a provider:
        sql: &provider CREATE ROLE rdsadmin; ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT SELECT ON TABLES TO rdsadmin
        manifest: {default_privileges: [{owner: owner, grant: [{role: rdsadmin, privileges: SELECT, on_type: table, state: absent}]}]}
        names: [rdsadmin]

drift:
  access remains:
    tasks: [databases]
    manifest: *complete
    routes:
      parent of an undeclared group: {sql: GRANT parent TO team, names: [team]}
      parent of an external group: {sql: GRANT parent TO team, manifest: {roles: [*ann, {name: team, external: true}]}, names: [team]}
      table in the schema of an extension:
        sql: CREATE SCHEMA x; ALTER EXTENSION plpgsql ADD SCHEMA x; CREATE TABLE x.t (); GRANT SELECT ON x.t TO team
        names: [team]
      default privilege of the admin login: {sql: ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC, manifest: {ignore_schemas: ["*"]}, names: [PUBLIC], admins: [superuser]}
      default privilege of a provider's name without the provider:
        sql: CREATE ROLE authenticator; ALTER DEFAULT PRIVILEGES FOR ROLE authenticator GRANT SELECT ON TABLES TO PUBLIC
        manifest: {ignore_schemas: ["*"]}
        names: [PUBLIC]
      directory user in an undeclared group: {applied: {memberships: [*staff]}, then: GRANT parent TO cy, names: [cy]}
      other member of a directory group: {applied: {memberships: [*staff]}, then: GRANT team TO old, names: [old]}
      undeclared API role: {sql: "CREATE ROLE supabase_admin SUPERUSER; CREATE ROLE anon; GRANT USAGE ON SCHEMA s TO anon", names: [anon]}
      other member of an external group: {sql: GRANT parent TO team, manifest: {roles: [*ann, {name: parent, external: true}]}, names: [team]}
      parent of an external group, although all other roles are ignored:
        sql: GRANT parent TO team
        manifest: {roles: [*ann, {name: team, external: true}], ignore_roles: ["*"]}
        names: [team]
      schema of an extension: {sql: "CREATE SCHEMA x; ALTER EXTENSION plpgsql ADD SCHEMA x; GRANT USAGE ON SCHEMA x TO ann", names: [ann]}
      table of an extension that a pattern seems to match:
        sql: CREATE TABLE s.e (); ALTER EXTENSION plpgsql ADD TABLE s.e; GRANT INSERT ON s.e TO readers
        manifest: {grants: [{role: readers, privileges: SELECT, object: *t}, {role: readers, privileges: INSERT, object: {type: table, schema: s, name: "*"}, state: absent}]}
        names: [readers]
      restricted built-in function of PUBLIC: {sql: GRANT EXECUTE ON FUNCTION pg_read_file(text) TO PUBLIC, names: [PUBLIC]}
      restricted function of an extension:
        sql: CREATE FUNCTION f() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION f() FROM PUBLIC; ALTER EXTENSION plpgsql ADD FUNCTION f(); GRANT EXECUTE ON FUNCTION f() TO PUBLIC
        names: [PUBLIC]
      declared predefined role: {sql: GRANT CREATE ON DATABASE @DB TO pg_monitor, manifest: {roles: [*ann, {name: pg_monitor, external: true}]}, names: [pg_monitor]}
      declared API role:
        sql: CREATE ROLE supabase_admin SUPERUSER; CREATE ROLE anon; GRANT CREATE ON DATABASE @DB TO anon
        manifest: {roles: [*ann, {name: anon, external: true}]}
        names: [anon]
    near_misses:
      an ignored schema: {sql: "GRANT INSERT ON s.t TO ann; ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT ON TABLES TO ann", manifest: {ignore_schemas: [s]}}
      the schema of a provider: {sql: "CREATE ROLE rdsadmin; CREATE SCHEMA x AUTHORIZATION rdsadmin; GRANT USAGE ON SCHEMA x TO ann"}
      the schema of TimescaleDB:
        sql: >-
          CREATE EXTENSION tcn; UPDATE pg_extension SET extname = 'timescaledb' WHERE extname = 'tcn';
          CREATE SCHEMA _timescaledb_internal; ALTER EXTENSION timescaledb ADD SCHEMA _timescaledb_internal; GRANT USAGE ON SCHEMA _timescaledb_internal TO ann
      a provider: {sql: "CREATE ROLE rdsadmin IN ROLE team; GRANT INSERT ON s.t TO rdsadmin"}
      a provider in a listed schema: {sql: "CREATE ROLE rdsadmin; GRANT INSERT ON s.t TO rdsadmin", manifest: {schemas: [{name: s}]}}
      a default privilege for a provider: {sql: *provider}
      a default privilege of a provider in a listed schema:
        sql: CREATE ROLE rdsadmin; ALTER DEFAULT PRIVILEGES FOR ROLE rdsadmin IN SCHEMA s GRANT SELECT ON TABLES TO team
        manifest: {schemas: [{name: s}]}
      an ignored schema that an entry names:
        sql: ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT ON TABLES TO PUBLIC, readers
        manifest: {ignore_schemas: [s], default_privileges: [{owner: owner, schema: s, grant: [{role: readers, privileges: SELECT, on_type: table}]}]}
      a declared provider: {sql: "CREATE ROLE rdsadmin IN ROLE team; GRANT INSERT ON s.t TO rdsadmin", manifest: {roles: [*ann, {name: rdsadmin, external: true}]}}
      a declared admin login:
        then: GRANT SET ON PARAMETER jit TO adm; ALTER ROLE adm SET jit = off
        manifest: {roles: [*ann, {name: adm, login: true, createrole: true}]}
        admins: [createrole]
      the settings of an external role: {sql: ALTER ROLE team SET app.token = 'x', manifest: {roles: [*ann, {name: team, external: true}]}}
      the settings of a directory user: {applied: {memberships: [*staff]}, then: ALTER ROLE cy SET jit = off, manifest: {memberships: [*staff]}}
      the audit role: {sql: "GRANT DELETE ON s.t TO team; ALTER DATABASE @DB SET pgaudit.role = team", admins: [superuser]}
      additive mode: {sql: "GRANT team TO ann; GRANT INSERT ON s.t TO ann", options: {reconciliation_mode: additive}}

  role remains:
    tasks: [databases]
    manifest: *complete
    routes:
      REPLICATION: {sql: ALTER ROLE team REPLICATION, names: [team]}
      only a member: {sql: "CREATE ROLE cy LOGIN IN ROLE team", manifest: {memberships: [{role: team, members: cy}]}, names: [cy]}
      provider's name without the provider: {sql: CREATE ROLE authenticator LOGIN, names: [authenticator]}
