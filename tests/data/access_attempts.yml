# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# Realistic databases for test_access_attempts.py. Each has a manifest that describes it, and plans, which are edits
# that a DBA makes to the manifest: `replace` maps old text to new text, `remove` deletes the lines that contain a
# string, and `add` appends entries to sections.
---
- name: Django
  sql: |
    CREATE ROLE shop LOGIN; CREATE ROLE loader LOGIN; CREATE ROLE grafana LOGIN; CREATE ROLE reporting;
    CREATE ROLE etl LOGIN IN ROLE pg_write_all_data;
    CREATE ROLE readers; CREATE ROLE ann LOGIN IN ROLE readers; CREATE ROLE bob LOGIN IN ROLE readers;
    GRANT CREATE ON SCHEMA public TO shop; CREATE SCHEMA reports AUTHORIZATION reporting;
    SET ROLE shop;
    CREATE TABLE auth_user (id serial PRIMARY KEY, username text, email text, password text);
    CREATE TABLE orders (id serial PRIMARY KEY, buyer int REFERENCES auth_user, total numeric);
    CREATE TABLE django_session (session_key text PRIMARY KEY, session_data text);
    GRANT SELECT ON ALL TABLES IN SCHEMA public TO readers;
    GRANT SELECT, INSERT, UPDATE ON orders TO loader; GRANT SELECT ON auth_user, orders TO reporting;
    SET ROLE reporting;
    CREATE VIEW reports.revenue AS SELECT buyer, sum(total) AS total FROM orders GROUP BY buyer;
    CREATE VIEW reports.buyers AS SELECT id, username FROM auth_user;
    GRANT USAGE ON SCHEMA reports TO grafana; GRANT SELECT ON ALL TABLES IN SCHEMA reports TO grafana;
    RESET ROLE
  manifest: |
    roles:
      - {name: shop, login: true}
      - {name: loader, login: true}
      - {name: grafana, login: true}
      - {name: reporting}
      - {name: etl, login: true, member_of: [pg_write_all_data]}
      - {name: readers}
      - {name: ann, login: true}
      - {name: bob, login: true}
    memberships: [{role: readers, members: [ann, bob]}]
    schemas: [{name: public}, {name: reports, owner: reporting}]
    grants:
      - {role: shop, privileges: [CREATE], object: {type: schema, name: public}}
      - {role: readers, privileges: [SELECT], object: {type: table, schema: public, name: "*"}}
      - {role: loader, privileges: [SELECT, INSERT, UPDATE], object: {type: table, schema: public, name: orders}}
      - {role: reporting, privileges: [SELECT], object: {type: table, schema: public, name: auth_user}}
      - {role: reporting, privileges: [SELECT], object: {type: table, schema: public, name: orders}}
      - {role: grafana, privileges: [SELECT], object: {type: view, schema: reports, name: "*"}}
  plans:
    - name: a reader is removed
      replace: {"[ann, bob]": "[ann]"}
    - name: a group replaces direct grants
      replace: {"role: loader": "role: writers"}
      add: {roles: [{name: writers}], memberships: [{role: writers, members: loader}]}
    - name: a legacy login keeps its grants
      replace: {"loader, login: true": "loader, external: true, privilege_reconciliation: additive"}
      remove: "role: loader"
    - name: readers lose the email column
      replace: {"readers, privileges: [SELECT]": "readers, privileges: [SELECT], columns: [id, username]"}
    - name: readers have each column of a table
      replace: {"readers, privileges: [SELECT]": "readers, privileges: [SELECT], columns: [id, buyer, total]"}
    - name: the owner of a view loses a table
      remove: "reporting, privileges: [SELECT], object: {type: table, schema: public, name: orders"
    - name: a column of a view
      add:
        grants:
          - {role: ann, privileges: [SELECT], columns: [total], object: {type: view, schema: reports, name: revenue}}

- name: CloudNativePG
  sql: |
    CREATE ROLE app LOGIN; CREATE ROLE streaming_replica LOGIN REPLICATION; CREATE ROLE cnpg_pooler_pgbouncer LOGIN;
    CREATE ROLE exporter LOGIN IN ROLE pg_monitor; CREATE ROLE dev LOGIN;
    ALTER DATABASE this_database OWNER TO app; GRANT CONNECT ON DATABASE this_database TO cnpg_pooler_pgbouncer;
    CREATE FUNCTION user_search(uname text) RETURNS TABLE (usename name, passwd text) LANGUAGE sql SECURITY DEFINER
      AS 'SELECT usename, passwd FROM pg_catalog.pg_shadow WHERE usename = $1';
    REVOKE ALL ON FUNCTION user_search(text) FROM public;
    GRANT EXECUTE ON FUNCTION user_search(text) TO cnpg_pooler_pgbouncer;
    SET ROLE app;
    CREATE SCHEMA app;
    CREATE TABLE app.account (id serial, balance numeric); CREATE TABLE app.transfer (id serial, amount numeric);
    CREATE FUNCTION app.round_up(amount numeric) RETURNS numeric LANGUAGE sql AS 'SELECT ceil($1)';
    CREATE FUNCTION app.close_day() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1';
    GRANT USAGE ON SCHEMA app TO dev; GRANT SELECT ON ALL TABLES IN SCHEMA app TO dev;
    RESET ROLE
  manifest: |
    roles:
      - {name: app, login: true}
      - {name: dev, login: true}
      - {name: exporter, external: true}
      - {name: streaming_replica, external: true}
      - {name: cnpg_pooler_pgbouncer, external: true}
    schemas: [{name: app, owner: app}, {name: public}]
    grants:
      - {role: cnpg_pooler_pgbouncer, privileges: [CONNECT], object: {type: database}}
      - {role: cnpg_pooler_pgbouncer, privileges: [EXECUTE], object: {type: function, schema: public, name: user_search}}
      - {role: dev, privileges: [SELECT], object: {type: table, schema: app, name: "*"}}
  plans:
    - name: PUBLIC loses CONNECT
      add: {grants: [{role: PUBLIC, privileges: [CONNECT, TEMPORARY], object: {type: database}, state: absent}]}
    - name: PUBLIC loses EXECUTE
      add:
        grants:
          - {role: PUBLIC, privileges: [EXECUTE], object: {type: function, schema: app, name: "*"}, state: absent}
          - {role: dev, privileges: [EXECUTE], object: {type: function, schema: app, name: round_up}}
    - name: migrations get a login
      add: {roles: [{name: ci, login: true, inherit: false, member_of: [{name: app, inherit: false}]}]}
    - name: a login is disabled
      replace: {"dev, login: true": "dev, login: false"}
    - name: the pooler is forgotten
      remove: "cnpg_pooler_pgbouncer, privileges: [EXECUTE]"
    - name: a new colleague
      add: {roles: [{name: eve, login: true, member_of: [dev]}]}
    - name: a new colleague without CONNECT
      add:
        roles: [{name: eve, login: true, member_of: [dev]}]
        grants: [{role: PUBLIC, privileges: [CONNECT], object: {type: database}, state: absent}]

- name: tenants
  sql: |
    CREATE ROLE support; CREATE ROLE sue LOGIN IN ROLE support; CREATE ROLE tom LOGIN IN ROLE support;
    CREATE ROLE reporting LOGIN IN ROLE pg_read_all_data; CREATE ROLE archive;
    DO $$ DECLARE tenant text; BEGIN
      FOREACH tenant IN ARRAY '{acme,bolt,cafe,dune,echo,fern}'::text[] LOOP
        EXECUTE replace('CREATE ROLE TENANT LOGIN; CREATE ROLE TENANT_reader ROLE support;
          CREATE SCHEMA TENANT AUTHORIZATION TENANT; SET ROLE TENANT;
          ALTER DEFAULT PRIVILEGES IN SCHEMA TENANT GRANT SELECT ON TABLES TO TENANT_reader;
          CREATE TABLE TENANT.customer (id int, name text, card text);
          CREATE TABLE TENANT.invoice (id serial, total numeric);
          GRANT USAGE ON SCHEMA TENANT TO TENANT_reader; RESET ROLE', 'TENANT', tenant);
      END LOOP;
    END $$
  manifest: |
    profiles: {reader: {grants: [{privileges: SELECT, object: {type: table, name: "*"}}]}}
    schemas:
      - {name: acme, owner: acme, profiles: [reader]}
      - {name: bolt, owner: bolt, profiles: [reader]}
      - {name: cafe, owner: cafe, profiles: [reader]}
      - {name: dune, owner: dune, profiles: [reader]}
      - {name: echo, owner: echo, profiles: [reader]}
      - {name: fern, owner: fern, profiles: [reader]}
    memberships: [{role: support, members: [sue, tom]}]
    roles:
      - name: support
        member_of: [acme_reader, bolt_reader, cafe_reader, dune_reader, echo_reader, fern_reader]
      - {name: sue, login: true}
      - {name: tom, login: true}
      - {name: reporting, login: true, member_of: [pg_read_all_data]}
      - {name: archive}
  plans:
    - name: support loses the cards table
      replace:
        'name: "*"}}': "name: invoice}}, {privileges: SELECT, columns: [id, name], object: {type: table, name: customer}}"
    - name: reporting on two tenants
      replace: {"[pg_read_all_data]": "[acme_reader, bolt_reader]"}
    - name: support for three tenants
      replace: {", dune_reader, echo_reader, fern_reader": ""}
    - name: a schema gets another owner
      replace: {"owner: fern": "owner: archive"}
    - name: a tenant is removed
      replace: {", fern_reader": ""}
      remove: "owner: fern"
      add:
        retirements:
          - {role: fern, reassign_owned_to: archive, drop_owned: true}
          - {role: fern_reader, drop_owned: true}

- name: Amazon RDS
  login_user: master
  sql: |
    CREATE ROLE master LOGIN CREATEROLE CREATEDB; ALTER DATABASE this_database OWNER TO master;
    SET SESSION AUTHORIZATION master;
    CREATE ROLE owner; GRANT owner TO master; CREATE ROLE app_rw; CREATE ROLE app_ro; CREATE ROLE old_batch LOGIN;
    CREATE ROLE web LOGIN IN ROLE app_rw; CREATE ROLE worker LOGIN IN ROLE app_rw;
    CREATE ROLE analyst LOGIN NOINHERIT IN ROLE app_ro; CREATE SCHEMA sales AUTHORIZATION owner;
    SET ROLE owner;
    CREATE TABLE sales.lead (id int, name text); CREATE TABLE sales.deal (id int, total numeric);
    GRANT USAGE ON SCHEMA sales TO app_rw, app_ro, old_batch;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA sales TO app_rw;
    GRANT SELECT ON ALL TABLES IN SCHEMA sales TO app_ro; GRANT INSERT ON sales.lead TO old_batch;
    RESET SESSION AUTHORIZATION
  manifest: |
    roles:
      - {name: owner}
      - {name: app_rw}
      - {name: app_ro}
      - {name: web, login: true}
      - {name: worker, login: true}
      - {name: analyst, login: true, inherit: false}
      - {name: old_batch, login: true}
    memberships:
      - {role: app_rw, members: [web, worker]}
      - {role: app_ro, members: [{name: analyst, inherit: false}]}
    schemas: [{name: sales, owner: owner}]
    grants:
      - {role: app_rw, privileges: [SELECT, INSERT, UPDATE, DELETE], object: {type: table, schema: sales, name: "*"}}
      - {role: app_ro, privileges: [SELECT], object: {type: table, schema: sales, name: "*"}}
      - {role: old_batch, privileges: [INSERT], object: {type: table, schema: sales, name: lead}}
  plans:
    - name: an analyst needs no SET ROLE
      replace: {"inherit: false": "inherit: true"}
    - name: a worker becomes read-only
      replace: {"[web, worker]": "[web]"}
      add: {memberships: [{role: app_ro, members: worker}]}
    - name: DELETE is revoked
      replace: {", DELETE": ""}
    - name: groups connect
      add:
        grants:
          - {role: PUBLIC, privileges: [CONNECT, TEMPORARY], object: {type: database}, state: absent}
          - {role: app_rw, privileges: [CONNECT], object: {type: database}}
          - {role: app_ro, privileges: [CONNECT], object: {type: database}}
    - name: a login is dropped
      remove: old_batch
      add: {retirements: [{role: old_batch}]}
