# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The state in which pgroles leaves the prepared database, as recorded by pgroles_recorded.py on PostgreSQL 18. The
# manifests were written for this project. "ours" lists the deliberate differences, which docs/reference/pgroles-files.md describes.
---
version: 0.19.0
prepared: |
  CREATE ROLE owner_a; CREATE ROLE owner_b; CREATE ROLE app LOGIN; CREATE ROLE batch LOGIN; CREATE ROLE analyst;
  CREATE ROLE legacy LOGIN; CREATE ROLE team; CREATE ROLE dba LOGIN;
  CREATE SCHEMA shop AUTHORIZATION owner_a; CREATE SCHEMA stock AUTHORIZATION owner_b; CREATE SCHEMA hr;
  CREATE TABLE shop.item (id int, price int); CREATE TABLE shop.customer (id int GENERATED ALWAYS AS IDENTITY, name text);
  CREATE TABLE shop.line (id int, day date) PARTITION BY RANGE (day);
  CREATE TABLE shop.line_1 PARTITION OF shop.line FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
  CREATE TABLE shop.line_2 PARTITION OF shop.line FOR VALUES FROM ('2021-01-01') TO ('2022-01-01');
  CREATE VIEW shop.items AS SELECT * FROM shop.item; CREATE MATERIALIZED VIEW shop.totals AS SELECT 1 AS n;
  CREATE SEQUENCE shop.number;
  CREATE FUNCTION shop.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
  CREATE FUNCTION shop.f(int) RETURNS int LANGUAGE sql AS 'SELECT 1';
  CREATE FUNCTION shop.g(a smallint, b text[], OUT c int) LANGUAGE sql AS 'SELECT 1';
  CREATE FUNCTION shop.v(VARIADIC int[]) RETURNS int LANGUAGE sql AS 'SELECT 1';
  CREATE PROCEDURE shop.p(INOUT a int) LANGUAGE sql AS 'SELECT 1';
  CREATE AGGREGATE shop.total(int) (SFUNC = int4pl, STYPE = int, INITCOND = '0');
  CREATE TYPE shop.mood AS ENUM ('a'); CREATE DOMAIN shop.positive AS int CHECK (VALUE > 0); CREATE TYPE shop.pair AS (a int, b int);
  CREATE TYPE shop.span AS RANGE (subtype = int);
  ALTER TABLE shop.item OWNER TO owner_a; ALTER TABLE shop.customer OWNER TO owner_a; ALTER FUNCTION shop.f() OWNER TO owner_a;
  ALTER SEQUENCE shop.number OWNER TO owner_a; ALTER VIEW shop.items OWNER TO owner_a;
  CREATE TABLE stock.bin (id int); CREATE VIEW stock.bins AS SELECT 1 AS n; CREATE SEQUENCE stock.seq;
  CREATE FUNCTION stock.h() RETURNS int LANGUAGE sql AS 'SELECT 1'; ALTER TABLE stock.bin OWNER TO owner_b;
  CREATE TABLE hr.person (id int, salary int); CREATE SEQUENCE hr.seq;
  -- drift
  GRANT SELECT, DELETE ON shop.item TO app; GRANT INSERT ON shop.line_1 TO app; GRANT USAGE, CREATE ON SCHEMA shop TO app;
  GRANT UPDATE ON shop.number TO batch; GRANT EXECUTE ON FUNCTION shop.f(int) TO batch; GRANT SELECT ON shop.items TO batch;
  GRANT SELECT ON stock.bin TO app; GRANT SELECT ON hr.person TO app;
cases:
  - name: profiles
    files:
      manifest.yml: |
        default_owner: owner_a
        profiles:
          writer:
            grants:
              - {privileges: [USAGE], object: {type: schema}}
              - {privileges: [SELECT, INSERT, UPDATE, DELETE], object: {type: table, name: "*"}}
              - {privileges: [SELECT], object: {type: view, name: "*"}}
              - {privileges: [SELECT], object: {type: materialized_view, name: "*"}}
              - {privileges: [USAGE, SELECT], object: {type: sequence, name: "*"}}
              - {privileges: [EXECUTE], object: {type: function, name: "*"}}
            default_privileges:
              - {privileges: [SELECT, INSERT, UPDATE, DELETE], on_type: table}
              - {privileges: [USAGE, SELECT], on_type: sequence}
              - {privileges: [EXECUTE], on_type: function}
              - {privileges: [USAGE], on_type: type}
          reader:
            inherit: false
            login: true
            config: {search_path: "{schema}, public", statement_timeout: "5s"}
            grants:
              - {privileges: [USAGE], object: {type: schema}}
              - {privileges: [SELECT], object: {type: table, name: "*"}}
            default_privileges:
              - {privileges: [SELECT], on_type: table}
        schemas:
          - {name: shop, profiles: [writer, reader]}
          - {name: stock, owner: owner_b, profiles: [reader], role_pattern: "{profile}_of_{schema}"}
          - {name: fresh, profiles: [writer]}
        roles:
          - {name: owner_a}
          - {name: owner_b, external: true}
          - {name: app, login: true}
        memberships:
          - {role: shop-writer, members: [{name: app}]}
    catalog:
      default owner_a|fresh|S: '{"fresh-writer"=rU/owner_a}'
      default owner_a|fresh|T: '{"fresh-writer"=U/owner_a}'
      default owner_a|fresh|f: '{"fresh-writer"=X/owner_a}'
      default owner_a|fresh|r: '{"fresh-writer"=arwd/owner_a}'
      default owner_a|shop|S: '{"shop-writer"=rU/owner_a}'
      default owner_a|shop|T: '{"shop-writer"=U/owner_a}'
      default owner_a|shop|f: '{"shop-writer"=X/owner_a}'
      default owner_a|shop|r: '{"shop-reader"=r/owner_a,"shop-writer"=arwd/owner_a}'
      default owner_b|stock|r: '{reader_of_stock=r/owner_b}'
      membership shop-writer|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      relation shop.customer: owner_a r {"shop-reader"=r/owner_a,"shop-writer"=arwd/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.customer_id_seq: owner_a S {"shop-writer"=rU/owner_a,owner_a=rwU/owner_a}
      relation shop.item: owner_a r {"shop-reader"=r/owner_a,"shop-writer"=arwd/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {"shop-writer"=r/owner_a,batch=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.line: postgres p {"shop-reader"=r/postgres,"shop-writer"=arwd/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_1: postgres r {"shop-reader"=r/postgres,"shop-writer"=arwd/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_2: postgres r {"shop-reader"=r/postgres,"shop-writer"=arwd/postgres,postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {"shop-writer"=rU/owner_a,batch=w/owner_a,owner_a=rwU/owner_a}
      relation shop.totals: postgres m {"shop-writer"=r/postgres,postgres=arwdDxtm/postgres}
      relation stock.bin: owner_b r {owner_b=arwdDxtm/owner_b,reader_of_stock=r/owner_b}
      role fresh-writer: f|t|f|f|f|f|f|-1|never
      role reader_of_stock: f|f|f|f|t|f|f|-1|never
      role shop-reader: f|f|f|f|t|f|f|-1|never
      role shop-writer: f|t|f|f|f|f|f|-1|never
      routine shop.f(): owner_a {"shop-writer"=X/owner_a,=X/owner_a,owner_a=X/owner_a}
      routine shop.f(integer): postgres {"shop-writer"=X/postgres,=X/postgres,batch=X/postgres,postgres=X/postgres}
      routine shop.g(smallint,text[]): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.p(integer): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.span(integer,integer): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.span(integer,integer,text): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.span_multirange(): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.span_multirange(shop.span): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.span_multirange(shop.span[]): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.total(integer): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      routine shop.v(integer[]): postgres {"shop-writer"=X/postgres,=X/postgres,postgres=X/postgres}
      schema fresh: owner_a {"fresh-writer"=U/owner_a,owner_a=UC/owner_a}
      schema shop: owner_a {"shop-reader"=U/owner_a,"shop-writer"=U/owner_a,owner_a=UC/owner_a}
      schema stock: owner_b {owner_b=UC/owner_b,reader_of_stock=U/owner_b}
      setting reader_of_stock: '{"search_path=stock, public",statement_timeout=5s}'
      setting shop-reader: '{"search_path=shop, public",statement_timeout=5s}'
  - name: named-functions
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants:
          - {role: app, privileges: [EXECUTE], object: {type: function, schema: shop, name: "f(integer)"}}
          - {role: app, privileges: [EXECUTE], object: {type: function, schema: shop, name: "g(int2, text[])"}}
          - {role: app, privileges: [EXECUTE], object: {type: function, schema: shop, name: "v(integer[])"}}
          - {role: app, privileges: [EXECUTE], "on": {type: function, schema: shop, name: "p(integer)"}}
          - {role: app, privileges: [EXECUTE], "on": {type: function, schema: shop, name: "total(integer)"}}
          - {role: app, privileges: [EXECUTE], object: {type: function, schema: stock, name: h}}
          - {role: app, privileges: [USAGE], object: {type: type, schema: shop, name: mood}}
    catalog:
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation stock.bin: owner_b r {owner_b=arwdDxtm/owner_b}
      routine shop.f(integer): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      routine shop.g(smallint,text[]): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      routine shop.p(integer): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      routine shop.total(integer): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      routine shop.v(integer[]): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      routine stock.h(): postgres {=X/postgres,app=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
      type shop.mood: postgres {=U/postgres,app=U/postgres,postgres=U/postgres}
  - name: default-privileges
    drift: |
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT SELECT ON TABLES TO analyst;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b GRANT UPDATE ON TABLES TO analyst;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b GRANT SELECT ON SEQUENCES TO analyst;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA stock GRANT INSERT ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA stock GRANT INSERT ON TABLES TO app;
    files:
      manifest.yml: |
        default_owner: owner_a
        roles: [{name: owner_a, external: true}, {name: owner_b, external: true}, {name: app, login: true}, {name: analyst}]
        default_privileges:
          - schema: shop
            grant:
              - {role: app, privileges: [SELECT, INSERT], on_type: table}
              - {role: app, privileges: [USAGE], on_type: sequence}
          - owner: owner_b
            scope: {type: global}
            grant:
              - {role: analyst, privileges: [SELECT], on_type: table}
              - {role: analyst, privileges: [USAGE], on_type: schema}
              - {role: PUBLIC, ensure: absent, privileges: [EXECUTE], on_type: function}
          - owner: owner_b
            scope: {type: schema, schema: stock}
            grant:
              - {role: PUBLIC, privileges: [EXECUTE], on_type: function}
              - {role: app, privileges: [EXECUTE], on_type: function}
    catalog:
      default owner_a|shop|S: '{app=U/owner_a}'
      default owner_a|shop|r: '{app=ar/owner_a}'
      default owner_a|stock|r: null
      default owner_b|stock|f: '{=X/owner_b,app=X/owner_b}'
      default owner_b|stock|r: null
      default owner_b||f: '{owner_b=X/owner_b}'
      default owner_b||n: '{analyst=U/owner_b,owner_b=UC/owner_b}'
      default owner_b||r: '{analyst=r/owner_b,owner_b=arwdDxtm/owner_b}'
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation stock.bin: owner_b r {owner_b=arwdDxtm/owner_b}
      schema shop: owner_a {owner_a=UC/owner_a}
    ours:
      why: A default privilege also permits its privileges on objects that are there.
      catalog:
        relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
  - name: memberships
    drift: |
      GRANT team TO legacy;
      GRANT team TO app WITH ADMIN OPTION;
      GRANT legacy TO batch;
      GRANT analyst TO batch;
      GRANT dba TO batch;
      GRANT pg_monitor TO batch;
      GRANT pg_read_all_data TO app;
    files:
      manifest.yml: |
        roles:
          - {name: team}
          - {name: analyst}
          - {name: app, login: true}
          - {name: batch, login: true, inherit: false}
          - {name: dba, external: true}
          - {name: legacy, external: true}
        memberships:
          - role: team
            members:
              - {name: app}
              - {name: batch, inherit: false}
              - {name: dba, admin: true}
          - role: legacy
            members: [{name: app}]
          - {role: pg_monitor, members: [{name: dba}]}
          - {role: dba, exclusive: true, members: [{name: analyst}]}
    catalog:
      membership analyst|batch|postgres: null
      membership dba|analyst|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership dba|batch|postgres: null
      membership legacy|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership pg_monitor|dba|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership team|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership team|batch|postgres: '{"set_option": true, "admin_option": false, "inherit_option": false}'
      membership team|dba|postgres: '{"set_option": true, "admin_option": true, "inherit_option": true}'
      membership team|legacy|postgres: null
      role batch: f|f|f|f|t|f|f|-1|never
  - name: retire
    drift: |
      CREATE TABLE hr.mine (id int);
      ALTER TABLE hr.mine OWNER TO batch;
      CREATE TABLE hr.leg (id int);
      ALTER TABLE hr.leg OWNER TO legacy;
      GRANT SELECT ON hr.person TO legacy;
      GRANT team TO batch;
      ALTER DEFAULT PRIVILEGES FOR ROLE batch IN SCHEMA hr GRANT SELECT ON TABLES TO app;
    files:
      manifest.yml: |
        roles: [{name: owner_a}, {name: app, login: true}]
        retirements:
          - {role: batch, reassign_owned_to: owner_a, drop_owned: true, terminate_sessions: true}
          - {role: legacy, drop_owned: true}
          - {role: analyst}
          - {role: nobody_there}
    catalog:
      default batch|hr|r: null
      membership team|batch|postgres: null
      relation hr.leg: null
      relation hr.mine: owner_a r NULL
      relation hr.person: postgres r {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      role analyst: null
      role batch: null
      role legacy: null
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      type hr.leg: null
      type hr.leg[]: null
      type hr.mine: owner_a NULL
      type hr.mine[]: owner_a NULL
  - name: attributes
    drift: |
      ALTER ROLE team LOGIN CREATEDB BYPASSRLS;
      COMMENT ON ROLE team IS 'by hand';
      COMMENT ON ROLE app IS 'old';
      ALTER ROLE team CONNECTION LIMIT 4;
    files:
      manifest.yml: |
        roles:
          - {name: app, login: true, createdb: true, createrole: true, inherit: false, comment: The shop}
          - {name: batch, login: true, replication: true, bypassrls: true, connection_limit: 0, comment: "It's a \"batch\""}
          - {name: analyst, superuser: true}
          - {name: team}
          - {name: new_one, login: true, createdb: true, connection_limit: 7, comment: New}
    catalog:
      role analyst: t|t|f|f|f|f|f|-1|never
      role app: f|f|t|t|t|f|f|-1|never|The shop
      role batch: f|t|f|f|t|t|t|0|never|It's a "batch"
      role new_one: f|t|f|t|t|f|f|7|never|New
      role team: f|t|f|f|f|f|f|-1|never
    ours:
      why: A comment that the file leaves out stays.
      catalog:
        role team: f|t|f|f|f|f|f|-1|never|by hand
  - name: config
    drift: |
      ALTER ROLE analyst SET work_mem = '16MB';
      ALTER ROLE batch SET work_mem = '4MB';
      ALTER ROLE batch SET jit = off;
      ALTER ROLE app SET Search_Path = hr;
    files:
      manifest.yml: |
        roles:
          - name: app
            login: true
            config: {search_path: "shop, \"$user\"", statement_timeout: "30s", "app.tenant": "x", role: team}
          - {name: batch, login: true, config: {work_mem: "8MB"}}
          - {name: team}
          - {name: analyst}
        memberships: [{role: team, members: [{name: app}]}]
    catalog:
      membership team|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      setting analyst: null
      setting app: '{app.tenant=x,role=team,"search_path=shop, \"$user\"",statement_timeout=30s}'
      setting batch: '{work_mem=8MB}'
  - name: public
    drift: |
      GRANT CREATE ON SCHEMA public TO PUBLIC;
      GRANT INSERT ON stock.bin TO PUBLIC;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: owner_a, external: true}]
        grants:
          - {role: PUBLIC, ensure: absent, privileges: [EXECUTE], object: {type: function, schema: shop, name: "*"}}
          - {role: PUBLIC, ensure: absent, privileges: [CONNECT, TEMPORARY], object: {type: database, name: THIS_DB}}
          - {role: PUBLIC, ensure: absent, privileges: [USAGE], object: {type: type, schema: shop, name: mood}}
          - {role: PUBLIC, privileges: [SELECT], object: {type: table, schema: stock, name: bin}}
          - {role: PUBLIC, ensure: absent, privileges: [CREATE], object: {type: schema, name: public}}
          - {role: app, ensure: absent, privileges: [DELETE], object: {type: table, schema: shop, name: item}}
          - {role: app, privileges: [CONNECT], object: {type: database, name: THIS_DB}}
    catalog:
      database THIS_DB: postgres {app=c/postgres,postgres=CTc/postgres}
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation stock.bin: owner_b r {=ar/owner_b,owner_b=arwdDxtm/owner_b}
      routine shop.f(): owner_a {owner_a=X/owner_a}
      routine shop.f(integer): postgres {batch=X/postgres,postgres=X/postgres}
      routine shop.g(smallint,text[]): postgres {postgres=X/postgres}
      routine shop.p(integer): postgres {postgres=X/postgres}
      routine shop.span(integer,integer): postgres {postgres=X/postgres}
      routine shop.span(integer,integer,text): postgres {postgres=X/postgres}
      routine shop.span_multirange(): postgres {postgres=X/postgres}
      routine shop.span_multirange(shop.span): postgres {postgres=X/postgres}
      routine shop.span_multirange(shop.span[]): postgres {postgres=X/postgres}
      routine shop.total(integer): postgres {postgres=X/postgres}
      routine shop.v(integer[]): postgres {postgres=X/postgres}
      schema public: pg_database_owner {=U/pg_database_owner,pg_database_owner=UC/pg_database_owner}
      schema shop: owner_a {owner_a=UC/owner_a}
      type shop.mood: postgres {postgres=U/postgres}
    ours:
      why: Rules for PUBLIC and absent ones make nothing managed.
      catalog:
        relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
        relation shop.line_1: postgres r {app=a/postgres,postgres=arwdDxtm/postgres}
        relation stock.bin: owner_b r {=ar/owner_b,app=r/owner_b,owner_b=arwdDxtm/owner_b}
        schema shop: owner_a {app=UC/owner_a,owner_a=UC/owner_a}
  - name: preserve
    drift: |
      GRANT ALL ON shop.item TO legacy;
      GRANT UPDATE ON shop.item TO batch;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE ON TABLES TO legacy;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE ON TABLES TO batch;
    files:
      manifest.yml: |
        roles:
          - {name: app, login: true, preserve_undeclared_grants: true}
          - {name: legacy, external: true, preserve_undeclared_grants: true}
          - {name: batch, login: true}
          - {name: owner_a, external: true}
        schemas: [{name: shop, owner: owner_a}]
        grants:
          - {role: app, privileges: [SELECT, INSERT], object: {type: table, schema: shop, name: "*"}}
          - {role: app, ensure: absent, privileges: [CREATE], object: {type: schema, name: shop}}
          - {role: batch, privileges: [SELECT], object: {type: table, schema: shop, name: "*"}}
        default_privileges:
          - owner: owner_a
            schema: shop
            grant: [{role: app, privileges: [SELECT], on_type: table}]
    catalog:
      default owner_a|shop|r: '{app=r/owner_a}'
      relation shop.customer: owner_a r {app=ar/owner_a,batch=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.item: owner_a r {app=ard/owner_a,batch=r/owner_a,legacy=arwdDxtm/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line: postgres p {app=ar/postgres,batch=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_1: postgres r {app=ar/postgres,batch=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_2: postgres r {app=ar/postgres,batch=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {app=U/owner_a,owner_a=UC/owner_a}
    ours:
      why: The override keeps default privileges too.
      catalog:
        default owner_a|shop|r: '{app=rd/owner_a,legacy=d/owner_a}'
  - name: additive
    mode: additive
    drift: |
      GRANT team TO batch;
      GRANT team TO app WITH ADMIN OPTION;
      ALTER ROLE team CREATEDB;
      ALTER ROLE team SET work_mem = '3MB';
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA stock GRANT DELETE ON TABLES TO app;
    files:
      manifest.yml: |
        default_owner: owner_b
        profiles:
          reader:
            grants:
              - {privileges: [USAGE], object: {type: schema}}
              - {privileges: [SELECT], object: {type: table, name: "*"}}
            default_privileges: [{privileges: [SELECT], on_type: table}]
        schemas: [{name: hr, profiles: [reader]}, {name: stock, profiles: [reader]}]
        roles:
          - {name: owner_b, external: true}
          - {name: app, login: true, connection_limit: 3, comment: App}
          - {name: batch}
          - {name: team}
        memberships: [{role: team, members: [{name: app}]}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: item}}
          - {role: app, ensure: absent, privileges: [CREATE], object: {type: schema, name: shop}}
        retirements: [{role: legacy}]
    catalog:
      default owner_b|stock|r: '{"stock-reader"=r/owner_b,app=d/owner_b}'
      relation hr.person: postgres r {"hr-reader"=r/postgres,app=r/postgres,postgres=arwdDxtm/postgres}
      relation stock.bin: owner_b r {"stock-reader"=r/owner_b,app=r/owner_b,owner_b=arwdDxtm/owner_b}
      role hr-reader: f|t|f|f|f|f|f|-1|never
      role stock-reader: f|t|f|f|f|f|f|-1|never
      schema hr: postgres {"hr-reader"=U/postgres,postgres=UC/postgres}
      schema shop: owner_a {app=U/owner_a,owner_a=UC/owner_a}
      schema stock: owner_b {"stock-reader"=U/owner_b,owner_b=UC/owner_b}
    ours:
      why: Additive mode revokes nothing, not even for an absent rule.
      catalog:
        schema shop: unchanged
  - name: adopt
    mode: adopt
    drift: |
      GRANT team TO batch;
      GRANT team TO app WITH ADMIN OPTION;
      ALTER ROLE team CREATEDB;
      ALTER ROLE team SET work_mem = '3MB';
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA stock GRANT DELETE ON TABLES TO app;
    files:
      manifest.yml: |
        default_owner: owner_b
        profiles:
          reader:
            grants:
              - {privileges: [USAGE], object: {type: schema}}
              - {privileges: [SELECT], object: {type: table, name: "*"}}
            default_privileges: [{privileges: [SELECT], on_type: table}]
        schemas: [{name: hr, profiles: [reader]}, {name: stock, profiles: [reader]}]
        roles:
          - {name: owner_b, external: true}
          - {name: app, login: true, connection_limit: 3, comment: App}
          - {name: batch}
          - {name: team}
        memberships: [{role: team, members: [{name: app}]}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: item}}
          - {role: app, ensure: absent, privileges: [CREATE], object: {type: schema, name: shop}}
        retirements: [{role: legacy}]
    catalog:
      default owner_b|hr|r: '{"hr-reader"=r/owner_b}'
      default owner_b|stock|r: '{"stock-reader"=r/owner_b}'
      membership team|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership team|batch|postgres: null
      relation hr.person: postgres r {"hr-reader"=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation stock.bin: owner_b r {"stock-reader"=r/owner_b,owner_b=arwdDxtm/owner_b}
      role app: f|t|f|f|t|f|f|3|never|App
      role batch: f|t|f|f|f|f|f|-1|never
      role hr-reader: f|t|f|f|f|f|f|-1|never
      role stock-reader: f|t|f|f|f|f|f|-1|never
      role team: f|t|f|f|f|f|f|-1|never
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema hr: owner_b {"hr-reader"=U/owner_b,owner_b=UC/owner_b}
      schema shop: owner_a {owner_a=UC/owner_a}
      schema stock: owner_b {"stock-reader"=U/owner_b,owner_b=UC/owner_b}
      setting team: null
  - name: authoritative
    drift: |
      GRANT team TO batch;
      GRANT team TO app WITH ADMIN OPTION;
      ALTER ROLE team CREATEDB;
      ALTER ROLE team SET work_mem = '3MB';
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA stock GRANT DELETE ON TABLES TO app;
    files:
      manifest.yml: |
        default_owner: owner_b
        profiles:
          reader:
            grants:
              - {privileges: [USAGE], object: {type: schema}}
              - {privileges: [SELECT], object: {type: table, name: "*"}}
            default_privileges: [{privileges: [SELECT], on_type: table}]
        schemas: [{name: hr, profiles: [reader]}, {name: stock, profiles: [reader]}]
        roles:
          - {name: owner_b, external: true}
          - {name: app, login: true, connection_limit: 3, comment: App}
          - {name: batch}
          - {name: team}
        memberships: [{role: team, members: [{name: app}]}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: item}}
          - {role: app, ensure: absent, privileges: [CREATE], object: {type: schema, name: shop}}
        retirements: [{role: legacy}]
    catalog:
      default owner_b|hr|r: '{"hr-reader"=r/owner_b}'
      default owner_b|stock|r: '{"stock-reader"=r/owner_b}'
      membership team|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership team|batch|postgres: null
      relation hr.person: postgres r {"hr-reader"=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation stock.bin: owner_b r {"stock-reader"=r/owner_b,owner_b=arwdDxtm/owner_b}
      role app: f|t|f|f|t|f|f|3|never|App
      role batch: f|t|f|f|f|f|f|-1|never
      role hr-reader: f|t|f|f|f|f|f|-1|never
      role legacy: null
      role stock-reader: f|t|f|f|f|f|f|-1|never
      role team: f|t|f|f|f|f|f|-1|never
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema hr: owner_b {"hr-reader"=U/owner_b,owner_b=UC/owner_b}
      schema shop: owner_a {owner_a=UC/owner_a}
      schema stock: owner_b {"stock-reader"=U/owner_b,owner_b=UC/owner_b}
      setting team: null
  - name: drift-beyond
    drift: |
      CREATE ROLE visitor;
      GRANT SELECT ON shop.item TO visitor;
      GRANT UPDATE (price) ON shop.item TO app;
      GRANT SELECT (price) ON shop.item TO visitor;
      GRANT SELECT ON shop.line TO app WITH GRANT OPTION;
      GRANT SELECT ON shop.totals TO team;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: "*"}}
    catalog:
      relation shop.customer: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a,visitor=r/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_2: postgres r {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
    ours:
      why: Columns and grant options are managed.
      catalog:
        column shop.item.price: '{visitor=r/owner_a}'
        relation shop.line: postgres p {app=r/postgres,postgres=arwdDxtm/postgres}
  - name: grantors
    drift: |
      GRANT USAGE ON SCHEMA shop TO dba;
      GRANT SELECT ON shop.item TO dba WITH GRANT OPTION;
      SET ROLE dba;
      GRANT SELECT ON shop.item TO batch;
      RESET ROLE;
      GRANT team TO dba WITH ADMIN OPTION;
      SET ROLE dba;
      GRANT team TO batch;
      RESET ROLE;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}, {name: dba, external: true}, {name: team}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: item}}
          - {role: dba, privileges: [USAGE], object: {type: schema, name: shop}}
          - {role: dba, privileges: [SELECT], object: {type: table, schema: shop, name: item}}
        memberships: [{role: team, members: [{name: dba, admin: true}]}]
    catalog:
      membership team|batch|dba: null
      relation shop.item: owner_a r {app=r/owner_a,dba=r*/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {dba=U/owner_a,owner_a=UC/owner_a}
    ours:
      why: Grant options are managed.
      catalog:
        relation shop.item: owner_a r {app=r/owner_a,dba=r/owner_a,owner_a=arwdDxtm/owner_a}
  - name: other-owners-defaults
    drift: |
      ALTER DEFAULT PRIVILEGES FOR ROLE dba IN SCHEMA shop GRANT DELETE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA shop GRANT DELETE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT EXECUTE ON FUNCTIONS TO dba;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA stock GRANT EXECUTE ON FUNCTIONS TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_b IN SCHEMA stock GRANT EXECUTE ON FUNCTIONS TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a GRANT SELECT ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE dba GRANT SELECT ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA hr GRANT SELECT ON TABLES TO app;
    files:
      manifest.yml: |
        default_owner: owner_a
        roles: [{name: owner_a, external: true}, {name: app, login: true}, {name: batch, login: true}]
        schemas: [{name: shop}]
        grants: [{role: app, privileges: [SELECT], object: {type: table, schema: stock, name: bin}}]
    catalog:
      default dba|shop|r: null
      default owner_a|shop|r: null
      default owner_a|stock|f: null
      default owner_b|shop|r: null
      default owner_b|stock|f: null
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
    ours:
      why: Default privileges of owners whom the file does not name are reported.
      catalog:
        default dba|shop|r: '{app=d/dba}'
        default owner_b|shop|r: '{app=d/owner_b}'
        default owner_b|stock|f: '{app=X/owner_b}'
  - name: present-and-absent
    drift: |
      GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA shop TO app, batch;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants:
          - {role: app, privileges: [SELECT, TRUNCATE], object: {type: table, schema: shop, name: "*"}}
          - {role: app, ensure: absent, privileges: [INSERT], object: {type: table, schema: shop, name: customer}}
          - {role: batch, ensure: absent, privileges: [SELECT, UPDATE], object: {type: table, schema: shop, name: "*"}}
          - {role: batch, privileges: [DELETE], object: {type: table, schema: shop, name: item}}
    catalog:
      relation shop.customer: owner_a r {app=rD/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.item: owner_a r {app=rD/owner_a,batch=d/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line: postgres p {app=rD/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_1: postgres r {app=rD/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_2: postgres r {app=rD/postgres,postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation shop.totals: postgres m {postgres=arwdDxtm/postgres}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
  - name: members-without-stanza
    drift: |
      CREATE ROLE "shop-ro" LOGIN;
      CREATE ROLE visitor;
      GRANT "shop-ro" TO app, visitor;
      GRANT team TO app, visitor;
      GRANT visitor TO app;
      GRANT dba TO app;
      CREATE ROLE outer_group;
      GRANT outer_group TO team;
    files:
      manifest.yml: |
        default_owner: owner_a
        profiles: {ro: {grants: [{privileges: [USAGE], object: {type: schema}}]}}
        schemas: [{name: shop, profiles: [ro]}]
        roles: [{name: owner_a, external: true}, {name: team}, {name: app, login: true}, {name: dba, external: true}]
    catalog:
      membership shop-ro|app|postgres: null
      membership shop-ro|visitor|postgres: null
      membership team|app|postgres: null
      membership team|visitor|postgres: null
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      role shop-ro: f|t|f|f|f|f|f|-1|never
      schema shop: owner_a {"shop-ro"=U/owner_a,owner_a=UC/owner_a}
    ours:
      why: With ignore_roles, members that the file does not have stay, too.
      catalog:
        membership shop-ro|visitor|postgres: unchanged
        membership team|visitor|postgres: unchanged
  - name: system-schema
    drift: |
      GRANT EXECUTE ON FUNCTION pg_catalog.pg_read_file(text) TO app;
      GRANT CREATE ON SCHEMA public TO app;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}]
        grants:
          - {role: app, privileges: [EXECUTE], object: {type: function, schema: pg_catalog, name: "pg_ls_dir(text)"}}
          - {role: app, privileges: [SELECT], object: {type: table, schema: pg_catalog, name: pg_authid}}
          - {role: app, privileges: [USAGE], object: {type: schema, name: public}}
    catalog:
      routine pg_ls_dir(text): postgres {app=X/postgres,postgres=X/postgres}
      routine pg_read_file(text): postgres {postgres=X/postgres}
      schema public: pg_database_owner {=U/pg_database_owner,app=U/pg_database_owner,pg_database_owner=UC/pg_database_owner}
    ours:
      why: Rules in system schemas make nothing managed.
      catalog:
        routine pg_read_file(text): postgres {app=X/postgres,postgres=X/postgres}
  - name: foreign-and-kinds
    drift: |
      CREATE FOREIGN DATA WRAPPER w;
      CREATE SERVER s FOREIGN DATA WRAPPER w;
      CREATE FOREIGN TABLE shop.far (id int) SERVER s;
      GRANT INSERT ON shop.far TO app;
      GRANT USAGE ON FOREIGN SERVER s TO app;
      GRANT USAGE ON LANGUAGE plpgsql TO app;
      GRANT TRUNCATE ON shop.totals TO app;
      GRANT USAGE ON TYPE shop.mood TO app;
      GRANT USAGE ON TYPE shop.span TO batch;
      GRANT USAGE ON TYPE shop.pair TO batch;
      GRANT USAGE ON TYPE shop.positive TO batch;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants:
          - {role: app, privileges: [SELECT], object: {type: table, schema: shop, name: "*"}}
          - {role: app, privileges: [SELECT, UPDATE], object: {type: view, schema: shop, name: items}}
          - {role: app, privileges: [SELECT], object: {type: materialized_view, schema: shop, name: totals}}
          - {role: app, privileges: [UPDATE], object: {type: sequence, schema: shop, name: customer_id_seq}}
          - {role: app, privileges: [USAGE], object: {type: type, schema: shop, name: positive}}
          - {role: app, privileges: [USAGE], object: {type: type, schema: shop, name: span}}
          - {role: app, privileges: [USAGE], object: {type: type, schema: shop, name: pair}}
          - {role: batch, privileges: [SELECT], object: {type: view, schema: shop, name: "*"}}
    catalog:
      relation shop.customer: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.customer_id_seq: owner_a S {app=w/owner_a,owner_a=rwU/owner_a}
      relation shop.item: owner_a r {app=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {app=rw/owner_a,batch=r/owner_a,owner_a=arwdDxtm/owner_a}
      relation shop.line: postgres p {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_1: postgres r {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_2: postgres r {app=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation shop.totals: postgres m {app=r/postgres,postgres=arwdDxtm/postgres}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
      type shop.mood: postgres {=U/postgres,postgres=U/postgres}
      type shop.pair: postgres {=U/postgres,app=U/postgres,postgres=U/postgres}
      type shop.positive: postgres {=U/postgres,app=U/postgres,postgres=U/postgres}
      type shop.span: postgres {=U/postgres,app=U/postgres,postgres=U/postgres}
  - name: foreign-tables
    drift: |
      CREATE FOREIGN DATA WRAPPER w;
      CREATE SERVER s FOREIGN DATA WRAPPER w;
      CREATE FOREIGN TABLE shop.far (id int) SERVER s;
      CREATE FOREIGN TABLE shop.line_0 PARTITION OF shop.line FOR VALUES FROM ('2019-01-01') TO ('2020-01-01') SERVER s;
      CREATE FOREIGN TABLE stock.far (id int) SERVER s;
      CREATE FOREIGN TABLE hr.far (id int) SERVER s;
      CREATE SCHEMA remote;
      CREATE FOREIGN TABLE remote.far (id int) SERVER s;
      GRANT INSERT ON shop.far, stock.far, hr.far, remote.far TO app, batch;
    files:
      manifest.yml: |
        profiles:
          remote: {grants: [{privileges: [SELECT], object: {type: foreign_table, name: "*"}}]}
        schemas: [{name: shop, profiles: [remote]}, {name: remote}]
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants:
          - {role: app, privileges: [UPDATE], object: {type: foreign_table, schema: shop, name: far}}
          - {role: app, privileges: [SELECT], object: {type: table, schema: stock, name: "*"}}
          - {role: app, privileges: [SELECT], ensure: absent, object: {type: foreign_table, schema: stock, name: "*"}}
          - {role: app, privileges: [SELECT], ensure: absent, object: {type: foreign_table, schema: stock, name: gone}}
          - {role: app, privileges: [SELECT], object: {type: table, schema: hr, name: "*"}}
          - {role: PUBLIC, privileges: [SELECT], object: {type: foreign_table, schema: remote, name: "*"}}
          - {role: batch, privileges: [USAGE], object: {type: foreign_data_wrapper, name: w}}
    catalog:
      relation remote.far: postgres f {=r/postgres,app=a/postgres,batch=a/postgres,postgres=arwdDxtm/postgres}
      relation shop.far: postgres f {"shop-remote"=r/postgres,app=w/postgres,postgres=arwdDxtm/postgres}
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_0: postgres f {"shop-remote"=r/postgres,postgres=arwdDxtm/postgres}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      relation stock.far: postgres f {postgres=arwdDxtm/postgres}
      role shop-remote: f|t|f|f|f|f|f|-1|never
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
      wrapper w: '{batch=U/postgres,postgres=U/postgres}'
  - name: foreign-servers
    drift: |
      CREATE FOREIGN DATA WRAPPER w;
      CREATE SERVER named FOREIGN DATA WRAPPER w;
      CREATE SERVER other FOREIGN DATA WRAPPER w;
      GRANT USAGE ON FOREIGN SERVER named, other TO batch;
      GRANT USAGE ON FOREIGN DATA WRAPPER w TO batch;
    files:
      manifest.yml: |
        roles: [{name: app, login: true}, {name: batch, login: true}]
        grants: [{role: app, privileges: [USAGE], object: {type: foreign_server, name: named}}]
    catalog:
      foreign server named: '{app=U/postgres,postgres=U/postgres}'
      foreign server other: '{postgres=U/postgres}'
    ours:
      why: A rule makes only the server that it names managed.
      catalog:
        foreign server other: unchanged
  - name: no-owner-and-underscore
    drift: |
      CREATE TYPE stock._hidden AS ENUM ('a');
      CREATE TYPE stock._shown AS ENUM ('a');
      GRANT USAGE ON TYPE stock._hidden TO app;
    files:
      manifest.yml: |
        profiles:
          viewer: {default_privileges: [{privileges: [SELECT], on_type: table}]}
        schemas: [{name: stock, profiles: [viewer]}, {name: fresh, profiles: [viewer]}]
        roles: [{name: app, login: true}]
        grants: [{role: app, privileges: [USAGE], object: {type: type, schema: stock, name: _shown}}]
        default_privileges: [{schema: stock, grant: [{role: app, privileges: [USAGE], on_type: sequence}]}]
    catalog:
      default postgres|fresh|r: '{"fresh-viewer"=r/postgres}'
      default postgres|stock|S: '{app=U/postgres}'
      default postgres|stock|r: '{"stock-viewer"=r/postgres}'
      relation stock.bin: owner_b r {owner_b=arwdDxtm/owner_b}
      role fresh-viewer: f|t|f|f|f|f|f|-1|never
      role stock-viewer: f|t|f|f|f|f|f|-1|never
      schema fresh: postgres NULL
      type stock._hidden: postgres {=U/postgres,postgres=U/postgres}
      type stock._shown: postgres {=U/postgres,app=U/postgres,postgres=U/postgres}
  - name: default-absent
    drift: |
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a IN SCHEMA shop GRANT DELETE, UPDATE ON TABLES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a GRANT SELECT, UPDATE ON SEQUENCES TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a GRANT EXECUTE ON FUNCTIONS TO app;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a GRANT SELECT ON SEQUENCES TO dba;
      ALTER DEFAULT PRIVILEGES FOR ROLE owner_a GRANT EXECUTE ON FUNCTIONS TO dba;
    files:
      manifest.yml: |
        default_owner: owner_a
        roles: [{name: owner_a, external: true}, {name: app, login: true}, {name: batch, login: true}]
        default_privileges:
          - schema: shop
            grant:
              - {role: app, ensure: absent, privileges: [DELETE], on_type: table}
              - {role: batch, privileges: [SELECT], on_type: table}
          - scope: {type: global}
            grant:
              - {role: PUBLIC, ensure: absent, privileges: [USAGE], on_type: type}
              - {role: app, ensure: absent, privileges: [SELECT], on_type: sequence}
              - {role: batch, privileges: [EXECUTE], on_type: function}
    catalog:
      default owner_a|shop|r: '{batch=r/owner_a}'
      default owner_a||S: '{dba=r/owner_a,owner_a=rwU/owner_a}'
      default owner_a||T: '{owner_a=U/owner_a}'
      default owner_a||f: '{=X/owner_a,batch=X/owner_a,dba=X/owner_a,owner_a=X/owner_a}'
      relation shop.item: owner_a r {owner_a=arwdDxtm/owner_a}
      relation shop.items: owner_a v {owner_a=arwdDxtm/owner_a}
      relation shop.line_1: postgres r {postgres=arwdDxtm/postgres}
      relation shop.number: owner_a S {owner_a=rwU/owner_a}
      routine shop.f(integer): postgres {=X/postgres,postgres=X/postgres}
      schema shop: owner_a {owner_a=UC/owner_a}
    ours:
      why: Absent rules make nothing managed, and a default privilege permits its privileges on objects that are
        there.
      catalog:
        default owner_a||S: '{app=w/owner_a,dba=r/owner_a,owner_a=rwU/owner_a}'
        relation shop.items: owner_a v {batch=r/owner_a,owner_a=arwdDxtm/owner_a}
  - name: external-everything
    drift: |
      GRANT pg_monitor TO batch;
      GRANT app TO batch;
      ALTER ROLE app SET work_mem = '2MB';
      COMMENT ON ROLE app IS 'x';
      GRANT UPDATE ON hr.person TO pg_monitor;
    files:
      manifest.yml: |
        roles:
          - {name: app, external: true}
          - {name: owner_a, external: true}
          - {name: postgres, external: true}
          - {name: pg_monitor, external: true}
        schemas: [{name: hr, owner: postgres}]
        grants:
          - {role: app, privileges: [USAGE], object: {type: schema, name: hr}}
          - {role: pg_monitor, privileges: [SELECT], object: {type: table, schema: hr, name: person}}
        memberships:
          - {role: pg_monitor, exclusive: true, members: [{name: app}]}
    catalog:
      membership pg_monitor|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership pg_monitor|batch|postgres: null
      relation hr.person: postgres r {pg_monitor=r/postgres,postgres=arwdDxtm/postgres}
      schema hr: postgres {app=U/postgres,postgres=UC/postgres}
    ours:
      why: With ignore_roles, members that the file does not have stay, too.
      catalog:
        membership pg_monitor|batch|postgres: unchanged
  - name: inherit-changes
    drift: |
      GRANT team TO app;
      GRANT team TO batch WITH INHERIT FALSE;
      GRANT team TO analyst WITH INHERIT TRUE, SET FALSE;
    min: 16
    files:
      manifest.yml: |
        roles: [{name: team}, {name: app, login: true}, {name: batch, login: true}, {name: analyst}]
        memberships:
          - {role: team, members: [{name: app, inherit: false}, {name: batch}, {name: analyst, admin: true, inherit: false}]}
    catalog:
      membership team|analyst|postgres: '{"set_option": false, "admin_option": true, "inherit_option": false}'
      membership team|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": false}'
      membership team|batch|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
  - name: new-default-owner-new-schema
    files:
      manifest.yml: |
        default_owner: app_owner
        auth_providers: [{type: azure_ad, tenant_id: x}]
        profiles:
          all:
            inherit: false
            grants:
              - {privileges: [USAGE, CREATE], object: {type: schema}}
            default_privileges:
              - {privileges: [SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER], on_type: table}
              - {privileges: [USAGE, SELECT, UPDATE], on_type: sequence}
              - {privileges: [EXECUTE], on_type: function}
              - {privileges: [USAGE], on_type: type}
        schemas:
          - {name: one, profiles: [all]}
          - {name: two, profiles: [all], owner: app}
          - {name: hr, profiles: [all], role_pattern: "{profile}.{schema}"}
        roles:
          - {name: app_owner}
          - {name: app, login: true}
        memberships:
          - {role: app_owner, members: [{name: app}]}
          - {role: two-all, members: [{name: one-all}]}
        grants:
          - {role: app, privileges: [CREATE, CONNECT, TEMPORARY], object: {type: database, name: THIS_DB}}
    catalog:
      database THIS_DB: postgres {=Tc/postgres,app=CTc/postgres,postgres=CTc/postgres}
      default app_owner|hr|S: '{"all.hr"=rwU/app_owner}'
      default app_owner|hr|T: '{"all.hr"=U/app_owner}'
      default app_owner|hr|f: '{"all.hr"=X/app_owner}'
      default app_owner|hr|r: '{"all.hr"=arwdDxt/app_owner}'
      default app_owner|one|S: '{"one-all"=rwU/app_owner}'
      default app_owner|one|T: '{"one-all"=U/app_owner}'
      default app_owner|one|f: '{"one-all"=X/app_owner}'
      default app_owner|one|r: '{"one-all"=arwdDxt/app_owner}'
      default app|two|S: '{"two-all"=rwU/app}'
      default app|two|T: '{"two-all"=U/app}'
      default app|two|f: '{"two-all"=X/app}'
      default app|two|r: '{"two-all"=arwdDxt/app}'
      membership app_owner|app|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      membership two-all|one-all|postgres: '{"set_option": true, "admin_option": false, "inherit_option": true}'
      relation hr.person: postgres r {postgres=arwdDxtm/postgres}
      role all.hr: f|f|f|f|f|f|f|-1|never
      role app_owner: f|t|f|f|f|f|f|-1|never
      role one-all: f|f|f|f|f|f|f|-1|never
      role two-all: f|f|f|f|f|f|f|-1|never
      schema hr: app_owner {"all.hr"=UC/app_owner,app_owner=UC/app_owner}
      schema one: app_owner {"one-all"=UC/app_owner,app_owner=UC/app_owner}
      schema two: app {"two-all"=UC/app,app=UC/app}
