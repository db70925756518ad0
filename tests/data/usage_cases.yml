# Each workload uses privileges in a way that is easy to miss. It runs as app, or as the role named on a line that
# starts with --. The roles own, mid and app already exist, as does the schema shop, which is owned by own and on which
# mid and app have USAGE. An indented line continues the previous one. A prefix runs a statement in the extended query
# protocol (extended:), in a named portal (portal:), or expects a constraint violation (fails:). The statistics are reset
# after the setup, except for those of the tables if the case has keeps_counters.
---
cases:
  - name: SECURITY DEFINER function that calls a function
    setup: |
      CREATE FUNCTION shop.g(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'; ALTER FUNCTION shop.g OWNER TO own;
        REVOKE EXECUTE ON FUNCTION shop.g FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.g TO mid;
      CREATE FUNCTION shop.f(int) RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN shop.g($1); END'; ALTER
        FUNCTION shop.f OWNER TO mid;
    run: |
      SELECT shop.f(1);
  - name: SECURITY DEFINER function that takes a number
    setup: |
      CREATE SEQUENCE shop.s; ALTER SEQUENCE shop.s OWNER TO own; GRANT USAGE ON SEQUENCE shop.s TO mid;
      CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS $$BEGIN RETURN nextval('shop.s'); END$$; ALTER
        FUNCTION shop.f OWNER TO mid;
    run: |
      SELECT shop.f();
  - name: function with BEGIN ATOMIC
    setup: |
      CREATE TABLE shop.t (id int); ALTER TABLE shop.t OWNER TO own; GRANT SELECT, UPDATE ON shop.t TO app;
      CREATE FUNCTION shop.f(int) RETURNS void BEGIN ATOMIC UPDATE shop.t SET id = $1; END;
    run: |
      SELECT shop.f(1);
  - name: SECURITY DEFINER function with BEGIN ATOMIC
    setup: |
      CREATE TABLE shop.t (id int); ALTER TABLE shop.t OWNER TO own; GRANT SELECT ON shop.t TO mid;
      CREATE FUNCTION shop.f() RETURNS bigint SECURITY DEFINER BEGIN ATOMIC SELECT count(*) FROM shop.t; END; ALTER FUNCTION
        shop.f OWNER TO mid;
    run: |
      SELECT shop.f();
  - name: cursor of a SECURITY DEFINER function
    setup: |
      CREATE TABLE shop.t (id int); ALTER TABLE shop.t OWNER TO own; GRANT SELECT ON shop.t TO mid;
      CREATE FUNCTION shop.f(c refcursor) RETURNS refcursor LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN OPEN c FOR SELECT * FROM
        shop.t; RETURN c; END'; ALTER FUNCTION shop.f OWNER TO mid;
    run: |
      BEGIN; SELECT shop.f('c'); FETCH ALL FROM c; COMMIT;
  - name: SECURITY DEFINER function stopped by LIMIT
    setup: |
      CREATE TABLE shop.t (id int); INSERT INTO shop.t VALUES (1),(2); ALTER TABLE shop.t OWNER TO own;
      GRANT SELECT ON shop.t TO mid;
      CREATE FUNCTION shop.f() RETURNS SETOF int LANGUAGE sql SECURITY DEFINER AS 'SELECT id FROM shop.t';
      ALTER FUNCTION shop.f OWNER TO mid;
    run: |
      SELECT shop.f() LIMIT 1;
  - name: renamed table
    setup: |
      CREATE TABLE shop.stage (id int); ALTER TABLE shop.stage OWNER TO own; GRANT SELECT ON shop.stage TO app;
    run: |
      -- postgres
      ALTER TABLE IF EXISTS shop.live RENAME TO stage;
      -- app
      SELECT * FROM shop.stage;
      -- postgres
      ALTER TABLE shop.stage RENAME TO live;
      -- app
      SELECT * FROM shop.live;
  - name: longest name
    setup: |
      CREATE SEQUENCE shop.s;
      CREATE TABLE shop.a23456789012345678901234567890123456789012345678901234567890123 (id int DEFAULT nextval('shop.s'), x int);
      GRANT INSERT ON ALL TABLES IN SCHEMA shop TO app; GRANT USAGE ON SEQUENCE shop.s TO app;
    run: |
      INSERT INTO shop.a23456789012345678901234567890123456789012345678901234567890123 (x) VALUES (1);
  - name: name truncated inside a multibyte character
    setup: |
      CREATE TABLE shop.a2345678901234567890123456789012345678901234567890123456789012ä (id int);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT * FROM shop.a2345678901234567890123456789012345678901234567890123456789012ä;
  - name: default with a string argument
    setup: |
      CREATE SEQUENCE shop.s; CREATE TABLE shop.t (id int DEFAULT nextval('shop.s'::text), x int);
      GRANT INSERT ON shop.t TO app; GRANT USAGE ON SEQUENCE shop.s TO app;
    run: |
      INSERT INTO shop.t (x) VALUES (1);
  - name: to_regclass
    setup: |
      CREATE TABLE shop.t (id int);
    run: |
      SELECT to_regclass('shop.t');
  - name: pg_get_serial_sequence
    setup: |
      CREATE TABLE shop.t (id serial);
    run: |
      SELECT pg_get_serial_sequence('shop.t', 'id');
  - name: column of type regclass
    setup: |
      CREATE SCHEMA mon; CREATE TABLE mon.watch (rel regclass); GRANT USAGE ON SCHEMA mon TO app;
      GRANT SELECT, INSERT ON mon.watch TO app; CREATE TABLE shop.t (id int);
    run: |
      INSERT INTO mon.watch VALUES ('shop.t');
  - name: dropped table
    setup: |
      GRANT CREATE ON SCHEMA shop TO app; ALTER ROLE app SET search_path = shop;
    run: |
      CREATE TABLE work (id int); DROP TABLE work;
  - name: trigger of a partition
    setup: |
      CREATE TABLE shop.p (id int, x int) PARTITION BY LIST (id);
      CREATE TABLE shop.p1 PARTITION OF shop.p FOR VALUES IN (1); CREATE SEQUENCE shop.s;
      GRANT USAGE ON SEQUENCE shop.s TO app; GRANT INSERT ON shop.p TO app;
      CREATE FUNCTION shop.trg() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.x := nextval('shop.s'); RETURN NEW; END$$;
        CREATE TRIGGER t BEFORE INSERT ON shop.p1 FOR EACH ROW EXECUTE FUNCTION shop.trg();
    run: |
      INSERT INTO shop.p (id) VALUES (1);
  - name: aggregate
    setup: |
      CREATE FUNCTION shop.sf(int, int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1 + $2; END'; ALTER FUNCTION shop.sf
        OWNER TO own; REVOKE EXECUTE ON FUNCTION shop.sf FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.sf TO mid;
      CREATE AGGREGATE shop.agg(int) (sfunc = shop.sf, stype = int, initcond = 0);
      ALTER AGGREGATE shop.agg(int) OWNER TO mid;
    run: |
      SELECT shop.agg(x) FROM generate_series(1, 3) x;
  - name: domain whose check calls others
    setup: |
      CREATE FUNCTION shop.g(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN $1 > 0; END'; CREATE FUNCTION shop.f(int)
        RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN shop.g($1); END';
      REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA shop FROM PUBLIC;
      GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA shop TO app;
      CREATE DOMAIN shop.d AS int CHECK (shop.f(VALUE)); CREATE TABLE shop.t (x shop.d);
      GRANT INSERT ON shop.t TO app;
    run: |
      INSERT INTO shop.t VALUES (1);
  - name: function of an index
    setup: |
      CREATE FUNCTION shop.f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'; ALTER FUNCTION shop.f OWNER
        TO own; REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO mid;
      CREATE TABLE shop.t (id int); INSERT INTO shop.t SELECT generate_series(1,100);
      CREATE INDEX ON shop.t (shop.f(id)); ALTER TABLE shop.t OWNER TO mid;
    run: |
      -- postgres
      ANALYZE shop.t;
  - name: table looked up by a string
    setup: |
      CREATE TABLE shop.t (id int); INSERT INTO shop.t VALUES (1); GRANT SELECT ON shop.t TO app;
    run: |
      SELECT currtid2('shop.t', '(0,1)'::tid);
  - name: pg_sequence_last_value
    setup: |
      CREATE SEQUENCE shop.s; SELECT nextval('shop.s'); GRANT SELECT ON SEQUENCE shop.s TO app;
    run: |
      SELECT pg_sequence_last_value('shop.s');
  - name: pg_sequence_parameters
    setup: |
      CREATE SEQUENCE shop.s; GRANT SELECT ON SEQUENCE shop.s TO app;
    run: |
      SELECT * FROM pg_sequence_parameters('shop.s'::regclass);
  - name: security_invoker view named by digits
    since: 15
    setup: |
      CREATE TABLE shop.ledger (id int); GRANT SELECT ON shop.ledger TO app;
      CREATE VIEW shop."2024" WITH (security_invoker) AS SELECT * FROM shop.ledger;
      GRANT SELECT ON shop."2024" TO app;
    run: |
      SELECT * FROM shop."2024";
  - name: text search dictionary
    setup: |
      CREATE SCHEMA lang; GRANT USAGE ON SCHEMA lang TO app;
      CREATE TEXT SEARCH DICTIONARY lang.easy (template = simple);
    run: |
      SELECT ts_lexize('lang.easy', 'Stars');
  - name: composite type in the search_path
    setup: |
      CREATE SCHEMA kinds; GRANT USAGE ON SCHEMA kinds TO app; CREATE TYPE kinds.money2 AS (amount int, unit text);
      ALTER ROLE app SET search_path = kinds;
    run: |
      SELECT (ROW(1, 'EUR')::money2).unit;
  - name: operator
    setup: |
      CREATE SEQUENCE shop.numbers; GRANT USAGE ON SEQUENCE shop.numbers TO app;
      CREATE FUNCTION shop.stamp(int, int) RETURNS bigint LANGUAGE sql AS $$SELECT nextval('shop.numbers') + $1 + $2$$; CREATE
        OPERATOR shop.@@@ (leftarg = int, rightarg = int, function = shop.stamp);
    run: |
      SELECT 1 OPERATOR(shop.@@@) 2;
  - name: event trigger
    setup: |
      CREATE FUNCTION shop.allowed() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END'; REVOKE EXECUTE ON FUNCTION
        shop.allowed FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.allowed TO app;
      CREATE FUNCTION shop.watch() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN IF NOT shop.allowed() THEN RAISE 'no'; END
        IF; END$$; CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION shop.watch();
    run: |
      CREATE TEMP TABLE mine (id int);
  - name: privilege granted onward
    setup: |
      CREATE TABLE shop.ledger (id int); ALTER TABLE shop.ledger OWNER TO own; SET ROLE own;
      GRANT SELECT ON shop.ledger TO mid WITH GRANT OPTION; RESET ROLE; SET ROLE mid;
      GRANT SELECT ON shop.ledger TO app; RESET ROLE;
    run: |
      SELECT * FROM shop.ledger;
  - name: letter with two lowercase forms
    setup: |
      CREATE TABLE shop.Σ1 (id int); GRANT SELECT ON shop.Σ1 TO app;
    run: |
      SELECT * FROM shop.Σ1;
  - name: BEGIN ATOMIC with regclass
    setup: |
      CREATE SEQUENCE shop.numbers; GRANT USAGE ON SEQUENCE shop.numbers TO app; CREATE FUNCTION shop.next_id(text) RETURNS
        bigint BEGIN ATOMIC SELECT nextval($1::regclass); END;
    run: |
      SELECT shop.next_id('shop.numbers');
  - name: foreign key, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.parents (id int PRIMARY KEY); INSERT INTO shop.parents VALUES (1);
      ALTER TABLE shop.parents OWNER TO mid; CREATE TABLE shop.children (id int REFERENCES shop.parents);
      GRANT INSERT ON shop.children TO app;
    run: |
      INSERT INTO shop.children VALUES (1);
  - name: domain, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.codes (id int); INSERT INTO shop.codes VALUES (1); GRANT SELECT ON shop.codes TO app;
      CREATE FUNCTION shop.known(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (SELECT FROM shop.codes WHERE id =
        $1); END'; CREATE DOMAIN shop.code AS int CHECK (shop.known(VALUE)); CREATE TABLE shop.items (x shop.code); GRANT INSERT
        ON shop.items TO app;
    run: |
      INSERT INTO shop.items VALUES (1);
  - name: trigger of a partition, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.audit (id int); GRANT INSERT ON shop.audit TO app;
      CREATE TABLE shop.orders (id int) PARTITION BY LIST (id);
      CREATE TABLE shop.y2024 PARTITION OF shop.orders FOR VALUES IN (1); GRANT INSERT ON shop.orders TO app;
      CREATE FUNCTION shop.note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO shop.audit VALUES (NEW.id); RETURN NEW;
        END'; CREATE TRIGGER note AFTER INSERT ON shop.y2024 FOR EACH ROW EXECUTE FUNCTION shop.note();
    run: |
      INSERT INTO shop.orders VALUES (1);
  - name: dropped login
    setup: |
      CREATE TABLE shop.ledger (id int); GRANT SELECT ON shop.ledger TO mid;
    run: |
      -- postgres
      CREATE ROLE "v-token-1" LOGIN IN ROLE mid;
      -- v-token-1
      SELECT * FROM shop.ledger;
      -- postgres
      DROP ROLE "v-token-1";
  - name: function that changes the role
    setup: |
      GRANT mid TO app; CREATE FUNCTION shop.become(text) RETURNS text LANGUAGE sql AS $$SELECT set_config('role', $1, false)$$;
        REVOKE EXECUTE ON FUNCTION shop.become FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.become TO app;
    run: |
      SELECT shop.become('mid');
  - name: default of a domain
    setup: |
      CREATE SEQUENCE shop.numbers; GRANT USAGE ON SEQUENCE shop.numbers TO app;
      CREATE DOMAIN shop.ident AS bigint DEFAULT nextval('shop.numbers');
      CREATE TABLE shop.items (id shop.ident, x int); GRANT INSERT ON shop.items TO app;
    run: |
      INSERT INTO shop.items (x) VALUES (1);
  - name: refreshed view, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.ledger (id int); ALTER TABLE shop.ledger OWNER TO own; GRANT SELECT ON shop.ledger TO mid;
      CREATE FUNCTION shop.cnt(text) RETURNS bigint LANGUAGE plpgsql AS $$DECLARE n bigint; BEGIN EXECUTE 'SELECT count(*) FROM
        shop.' || $1 INTO n; RETURN n; END$$;
      CREATE MATERIALIZED VIEW shop.totals AS SELECT shop.cnt('ledger');
      ALTER MATERIALIZED VIEW shop.totals OWNER TO mid;
    run: |
      -- postgres
      REFRESH MATERIALIZED VIEW shop.totals;
  - name: view with FOR UPDATE
    setup: |
      CREATE TABLE shop.ledger (id int); ALTER TABLE shop.ledger OWNER TO own;
      GRANT SELECT, UPDATE ON shop.ledger TO mid; CREATE VIEW shop.locked AS SELECT * FROM shop.ledger FOR UPDATE;
      ALTER VIEW shop.locked OWNER TO mid; GRANT SELECT, UPDATE ON shop.locked TO app;
    run: |
      SELECT * FROM shop.locked;
  - name: alias that is another table's name
    since: 18
    setup: |
      CREATE TABLE shop.orders(id int); CREATE TABLE shop.orders_archive(id int);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT id FROM shop.orders;
      SELECT id FROM shop.orders_archive orders;
  - name: MERGE with an alias
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); INSERT INTO shop.b VALUES (1);
      CREATE TABLE shop.src(id int); GRANT SELECT, DELETE ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      MERGE INTO shop.a x USING shop.src y ON x.id = y.id WHEN MATCHED THEN DELETE;
      MERGE INTO shop.b x USING shop.src y ON x.id = y.id WHEN MATCHED THEN DELETE;
  - name: hidden view with a function
    since: 18
    setup: |
      CREATE TABLE shop.a(val int); CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'; CREATE VIEW
        shop.v AS SELECT shop.f() AS val; REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO app;
        GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.val FROM shop.a x;
      SELECT x.val FROM shop.v x;
  - name: hidden table with a trigger
    since: 18
    setup: |
      CREATE TABLE shop.a(val int); CREATE TABLE shop.b(val int); INSERT INTO shop.b VALUES (1);
      CREATE FUNCTION shop.norm(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
      CREATE FUNCTION shop.trg() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.val := shop.norm(NEW.val); RETURN NEW; END';
      CREATE TRIGGER t BEFORE UPDATE ON shop.b FOR EACH ROW EXECUTE FUNCTION shop.trg();
      REVOKE EXECUTE ON FUNCTION shop.norm FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.norm TO app;
      GRANT SELECT, UPDATE ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      UPDATE shop.a x SET val = 1;
      UPDATE shop.b x SET val = 1;
  - name: hidden table with a serial
    since: 18
    setup: |
      CREATE TABLE shop.a(t int, id int); CREATE TABLE shop.b(t int, id serial);
      GRANT INSERT ON ALL TABLES IN SCHEMA shop TO app; GRANT USAGE ON SEQUENCE shop.b_id_seq TO app;
    run: |
      INSERT INTO shop.a AS x (t) VALUES (1);
      INSERT INTO shop.b AS x (t) VALUES (1);
  - name: hidden view of another owner
    since: 18
    setup: |
      CREATE ROLE vo; GRANT USAGE, CREATE ON SCHEMA shop TO vo; CREATE TABLE shop.t1(val int);
      CREATE TABLE shop.t2(val int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO vo;
      CREATE VIEW shop.v1 AS SELECT val FROM shop.t1; CREATE VIEW shop.v2 AS SELECT val FROM shop.t2;
      ALTER VIEW shop.v1 OWNER TO vo; ALTER VIEW shop.v2 OWNER TO vo; GRANT SELECT ON shop.v1, shop.v2 TO app;
    run: |
      SELECT x.val FROM shop.v1 x;
      SELECT x.val FROM shop.v2 x;
  - name: hidden table with a policy
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.sec(id int); CREATE TABLE shop.guard(who text);
      ALTER TABLE shop.sec ENABLE ROW LEVEL SECURITY;
      CREATE POLICY p ON shop.sec USING (EXISTS (SELECT FROM shop.guard WHERE who = current_user));
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x;
      SELECT x.id FROM shop.sec x;
  - name: INSERT of no rows with an alias
    since: 18
    setup: |
      CREATE TABLE shop.a(id int PRIMARY KEY); CREATE TABLE shop.b(id int PRIMARY KEY); CREATE TABLE shop.src(id int);
      GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      INSERT INTO shop.a AS x (id) SELECT id FROM shop.src;
      INSERT INTO shop.b AS x (id) SELECT id FROM shop.src;
  - name: subquery that the planner removes
    since: 18
    setup: |
      CREATE TABLE shop.a(id int PRIMARY KEY); CREATE TABLE shop.b(id int PRIMARY KEY);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT * FROM (SELECT x.id FROM shop.a x GROUP BY x.id) q WHERE 1=0;
      SELECT * FROM (SELECT x.id FROM shop.b x GROUP BY x.id) q WHERE 1=0;
  - name: non-B-tree index
    since: 18
    setup: |
      CREATE TABLE shop.a(id int4range); CREATE TABLE shop.b(id int4range); CREATE INDEX ON shop.b USING gist (id);
      INSERT INTO shop.b SELECT int4range(i,i+1) FROM generate_series(1,10000) i; ANALYZE shop.b;
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x WHERE x.id @> 5;
      SELECT x.id FROM shop.b x WHERE x.id @> 5;
  - name: invalid index
    since: 18
    setup: |
      CREATE TABLE shop.a(id int PRIMARY KEY); CREATE TABLE shop.b(id int PRIMARY KEY); CREATE INDEX i ON shop.b (id);
      UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'shop.i'::regclass;
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x;
      SELECT x.id FROM shop.b x;
  - name: index created later
    since: 18
    setup: |
      CREATE TABLE shop.a(id int, v int); CREATE TABLE shop.b(id int, v int);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x;
      SELECT x.id FROM shop.b x;
      -- postgres
      DROP INDEX IF EXISTS shop.i; CREATE INDEX i ON shop.b (v);
  - name: swapped tables
    setup: |
      CREATE TABLE shop.live(id int); CREATE TABLE shop.load(id int);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT * FROM shop.live;
      -- postgres
      BEGIN; ALTER TABLE shop.live RENAME TO tmp; ALTER TABLE shop.load RENAME TO live; ALTER TABLE shop.tmp RENAME TO load; COMMIT;
  - name: tables swapped before
    setup: |
      CREATE TABLE shop.live(id int); CREATE TABLE shop.load(id int);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      -- postgres
      BEGIN; ALTER TABLE shop.live RENAME TO tmp; ALTER TABLE shop.load RENAME TO live; ALTER TABLE shop.tmp RENAME TO load; COMMIT;
      -- app
      SELECT * FROM shop.live;
  - name: UPDATE from an empty table
    since: 18
    setup: |
      CREATE TABLE shop.a(id int, v int); CREATE TABLE shop.b(id int, v int); CREATE TABLE shop.src(id int, v int);
      INSERT INTO shop.b SELECT 1,1 FROM generate_series(1,10000); ANALYZE shop.b;
      GRANT SELECT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      UPDATE shop.a x SET v = y.v FROM shop.src y WHERE x.id = y.id;
      UPDATE shop.b x SET v = y.v FROM shop.src y WHERE x.id = y.id;
  - name: DELETE with an empty table
    since: 18
    setup: |
      CREATE TABLE shop.a(id int, v int); CREATE TABLE shop.b(id int, v int); CREATE TABLE shop.src(id int, v int);
      GRANT SELECT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      DELETE FROM shop.a x USING shop.src y WHERE x.id = y.id;
      DELETE FROM shop.b x USING shop.src y WHERE x.id = y.id;
  - name: condition without a column
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x WHERE current_user = 'bob';
      SELECT x.id FROM shop.b x WHERE current_user = 'bob';
  - name: condition that is never true
    since: 18
    setup: |
      CREATE TABLE shop.a(id int NOT NULL); CREATE TABLE shop.b(id int NOT NULL);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x WHERE x.id IS NULL;
      SELECT x.id FROM shop.b x WHERE x.id IS NULL;
  - name: EXPLAIN
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      EXPLAIN SELECT x.id FROM shop.a x;
      EXPLAIN SELECT x.id FROM shop.b x;
  - name: cursor without FETCH
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      BEGIN; DECLARE c CURSOR FOR SELECT x.id FROM shop.a x; CLOSE c; COMMIT;
      BEGIN; DECLARE c CURSOR FOR SELECT x.id FROM shop.b x; CLOSE c; COMMIT;
  - name: subquery that never runs
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT coalesce(current_user, (SELECT max(x.id)::text FROM shop.a x));
      SELECT coalesce(current_user, (SELECT max(x.id)::text FROM shop.b x));
  - name: ctid
    since: 18
    setup: |
      CREATE TABLE shop.a(id int); CREATE TABLE shop.b(id int); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM shop.a x WHERE x.ctid = '(0,1)';
      SELECT x.id FROM shop.b x WHERE x.ctid = '(0,1)';
  - name: WITH ORDINALITY
    since: 18
    setup: |
      CREATE TABLE shop.a(id int PRIMARY KEY); CREATE TABLE shop.b(id int PRIMARY KEY); INSERT INTO shop.b VALUES (1);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM unnest(ARRAY[1]) WITH ORDINALITY u(i, n), shop.a x WHERE x.id = u.i;
      SELECT x.id FROM unnest(ARRAY[1]) WITH ORDINALITY u(i, n), shop.b x WHERE x.id = u.i;
  - name: ONLY with parentheses
    since: 18
    setup: |
      CREATE TABLE shop.a(id int PRIMARY KEY); CREATE TABLE shop.b(id int PRIMARY KEY); INSERT INTO shop.b VALUES (1);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT x.id FROM ONLY (shop.a) x;
      SELECT x.id FROM ONLY (shop.b) x;
  - name: table named copy
    since: 18
    setup: |
      CREATE TABLE shop.copy(id int PRIMARY KEY); CREATE TABLE shop.book(id int PRIMARY KEY);
      INSERT INTO shop.book VALUES (1); GRANT SELECT ON ALL TABLES IN SCHEMA shop TO app;
      ALTER ROLE app SET search_path = shop;
    run: |
      SELECT x.id FROM copy x;
      SELECT x.id FROM book x;
  - name: new type of a foreign key
    setup: |
      CREATE ROLE fko LOGIN; GRANT USAGE ON SCHEMA shop TO fko; CREATE TABLE shop.pk(id int PRIMARY KEY);
      CREATE TABLE shop.fk(id int REFERENCES shop.pk); ALTER TABLE shop.fk OWNER TO fko;
      GRANT REFERENCES, SELECT ON shop.pk TO fko; GRANT CREATE ON SCHEMA shop TO fko;
    run: |
      -- fko
      BEGIN; ALTER TABLE shop.fk ALTER COLUMN id TYPE bigint; ROLLBACK;
  - name: sequence with an alias
    since: 18
    setup: |
      CREATE SEQUENCE shop.q; CREATE SEQUENCE shop.r; GRANT SELECT ON SEQUENCE shop.q, shop.r TO app;
    run: |
      SELECT x.last_value FROM shop.q x; SELECT x.last_value FROM shop.r x;
  - name: event trigger, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.ddl_log(t text); GRANT INSERT ON shop.ddl_log TO app; GRANT CREATE ON SCHEMA shop TO app;
      CREATE FUNCTION shop.log() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO shop.ddl_log VALUES (tg_tag);
        END'; CREATE EVENT TRIGGER e ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION shop.log();
    run: |
      BEGIN; CREATE TABLE shop.x(id int); ROLLBACK;
  - name: operator, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.b(id int); GRANT SELECT ON shop.b TO app;
      CREATE FUNCTION shop.known(int, int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (SELECT FROM shop.b); END';
        CREATE OPERATOR shop.=== (LEFTARG = int, RIGHTARG = int, FUNCTION = shop.known);
    run: |
      SELECT 1 OPERATOR(shop.===) 2;
  - name: statement in a constant, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.b(id int); GRANT SELECT ON shop.b TO app;
    run: |
      SELECT query_to_xmlschema('SELECT * FROM shop.b', true, true, '');
  - name: lost query on a table that others read
    keeps_counters: true
    setup: |
      CREATE TABLE shop.jobs (state text); GRANT SELECT ON shop.jobs TO app;
    run: |
      BEGIN
      extended: SELECT count(*) FROM shop.jobs
      -- postgres
      SELECT * FROM shop.jobs;
  - name: lost query that locks rows, takes a number and calls a function
    setup: |
      CREATE TABLE shop.jobs (id int); INSERT INTO shop.jobs VALUES (1); GRANT SELECT, UPDATE ON shop.jobs TO app;
      CREATE SEQUENCE shop.s; GRANT USAGE ON SEQUENCE shop.s TO app;
      CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
    run: |
      BEGIN
      extended: SELECT nextval('shop.s'), shop.f() FROM shop.jobs FOR UPDATE
      -- postgres
      SELECT * FROM shop.jobs;
  - name: lost query on a view of a partitioned table
    setup: |
      CREATE TABLE shop.p (id int) PARTITION BY LIST (id); CREATE TABLE shop.p1 PARTITION OF shop.p DEFAULT;
      CREATE VIEW shop.v AS TABLE shop.p; ALTER VIEW shop.v OWNER TO mid; GRANT SELECT ON shop.p TO mid;
      GRANT SELECT ON shop.v TO app;
    run: |
      BEGIN
      extended: SELECT * FROM shop.v
      -- postgres
      SELECT * FROM shop.p;
  - name: lost query that scans nothing
    keeps_counters: true
    setup: |
      CREATE TABLE shop.t (id int PRIMARY KEY); GRANT SELECT ON shop.t TO app;
    run: |
      BEGIN
      extended: SELECT * FROM shop.t LIMIT 0
  - name: lost query after SET ROLE
    setup: |
      CREATE TABLE shop.t (id int); GRANT SELECT ON shop.t TO mid;
    run: |
      -- postgres
      SELECT * FROM shop.t;
      BEGIN; SET LOCAL ROLE mid
      extended: SELECT count(*) FROM shop.t
  - name: lost query before a reset of the table statistics
    setup: |
      CREATE TABLE shop.t (id int PRIMARY KEY); GRANT SELECT ON shop.t TO app;
    run: |
      BEGIN
      extended: SELECT * FROM shop.t
      -- postgres
      SELECT pg_stat_reset();
  - name: named portal that is rolled back
    setup: |
      CREATE TABLE shop.t (id int); GRANT SELECT ON shop.t TO app;
    run: |
      BEGIN
      portal: SELECT count(*) FROM shop.t
      ROLLBACK
      -- postgres
      SELECT * FROM shop.t;
  - name: INSERT that always violates a constraint
    keeps_counters: true
    setup: |
      CREATE TABLE shop.locks (n serial, id int PRIMARY KEY); GRANT INSERT ON shop.locks TO app;
      GRANT USAGE ON SEQUENCE shop.locks_n_seq TO app;
    run: |
      -- postgres
      INSERT INTO shop.locks (id) VALUES (1) ON CONFLICT DO NOTHING;
      -- app
      SELECT 1;
      fails: INSERT INTO shop.locks (id) VALUES (1)
  - name: former member
    setup: |
      CREATE TABLE shop.ledger (id int); GRANT SELECT ON shop.ledger TO mid;
    run: |
      -- postgres
      GRANT mid TO app;
      -- app
      SELECT * FROM shop.ledger;
      -- postgres
      REVOKE mid FROM app;
  - name: trigger that a function fires, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.t (id serial); CREATE TABLE shop.audit (id int); GRANT INSERT ON shop.t, shop.audit TO app;
      GRANT USAGE ON SEQUENCE shop.t_id_seq TO app;
      CREATE FUNCTION shop.note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO shop.audit SELECT 1 WHERE false;
        RETURN NEW; END'; CREATE TRIGGER note AFTER INSERT ON shop.t FOR EACH ROW EXECUTE FUNCTION shop.note();
      CREATE FUNCTION shop.f() RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO shop.t DEFAULT VALUES; END';
    run: |
      SELECT shop.f();
  - name: dynamic SQL on a view, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.t (id int); GRANT SELECT ON shop.t TO mid; CREATE VIEW shop.v1 AS TABLE shop.t;
      ALTER VIEW shop.v1 OWNER TO mid; GRANT SELECT ON shop.v1 TO app;
    run: |
      DO $$BEGIN EXECUTE 'SELECT * FROM shop.v' || 1 || ' LIMIT 0'; END$$;
  - name: renamed function
    setup: |
      CREATE FUNCTION shop.renamed(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
    run: |
      -- postgres
      ALTER FUNCTION shop.renamed(int) RENAME TO original;
      -- app
      SELECT shop.original(1);
      -- postgres
      ALTER FUNCTION shop.original(int) RENAME TO renamed;
  - name: alias that is the name of another table, which others read
    since: 18
    keeps_counters: true
    setup: |
      CREATE TABLE shop.orders (id int); CREATE TABLE shop.archive (id int);
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shop TO app;
    run: |
      SELECT orders.id FROM shop.orders; SELECT orders.id FROM shop.archive AS orders;
      INSERT INTO shop.orders VALUES (1); INSERT INTO shop.archive AS orders VALUES (1);
      DELETE FROM shop.orders WHERE id = 2; DELETE FROM shop.archive AS orders WHERE id = 2;
      UPDATE shop.orders SET id = 1; UPDATE shop.archive AS orders SET id = 1;
      -- postgres
      SELECT count(*) FROM shop.archive;
  - name: function in a view under another view
    setup: |
      CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
      REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO app;
      CREATE TABLE shop.t (id int); CREATE VIEW shop.v AS SELECT shop.f() FROM shop.t;
      CREATE VIEW shop.w AS TABLE shop.v; GRANT SELECT ON shop.w TO app;
    run: |
      SELECT * FROM shop.w;
  - name: security_invoker view under another view
    setup: |
      CREATE TABLE shop.t (id int); CREATE VIEW shop.v WITH (security_invoker = 'TRUE') AS TABLE shop.t;
      CREATE VIEW shop.w AS TABLE shop.v; GRANT SELECT ON shop.t, shop.w TO app;
    run: |
      SELECT * FROM shop.w;
  - name: policy under a view
    setup: |
      CREATE FUNCTION shop.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
      REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO app;
      CREATE TABLE shop.t (id int); CREATE TABLE shop.u (id int); ALTER TABLE shop.t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY p ON shop.t USING (shop.f() AND id IN (TABLE shop.u)); GRANT SELECT ON shop.t, shop.u TO mid;
      CREATE VIEW shop.v AS TABLE shop.t; ALTER VIEW shop.v OWNER TO mid; GRANT SELECT ON shop.v TO app;
    run: |
      SELECT * FROM shop.v;
  - name: policy that locks rows
    setup: |
      CREATE TABLE shop.t (id int); CREATE TABLE shop.u (id int); ALTER TABLE shop.t ENABLE ROW LEVEL SECURITY;
      CREATE POLICY p ON shop.t USING (id IN (SELECT id FROM shop.u FOR SHARE));
      GRANT SELECT, UPDATE ON shop.t, shop.u TO app;
    run: |
      SELECT * FROM shop.t;
  - name: serial column under a view
    setup: |
      CREATE TABLE shop.t (id serial, n int); CREATE VIEW shop.v AS SELECT n FROM shop.t;
      GRANT INSERT ON shop.v TO app; GRANT USAGE ON shop.t_id_seq TO app;
    run: |
      INSERT INTO shop.v VALUES (1);
  - name: view that takes a number
    setup: |
      CREATE SEQUENCE shop.s; CREATE VIEW shop.v AS SELECT nextval('shop.s');
      GRANT SELECT ON shop.v TO app; GRANT USAGE ON shop.s TO app;
    run: |
      SELECT * FROM shop.v;
  - name: longest name under a view
    setup: |
      CREATE TABLE shop.customer_subscription_renewal_notification_preferences_history (id int PRIMARY KEY);
      GRANT SELECT ON ALL TABLES IN SCHEMA shop TO mid;
      CREATE VIEW shop.v AS TABLE shop.customer_subscription_renewal_notification_preferences_history;
      ALTER VIEW shop.v OWNER TO mid; GRANT SELECT ON shop.v TO app;
    run: |
      SELECT * FROM shop.v;
  - name: domain in a SECURITY DEFINER function, only outer statements
    track: top
    setup: |
      CREATE FUNCTION shop.g(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
      REVOKE EXECUTE ON FUNCTION shop.g FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.g TO mid;
      CREATE DOMAIN shop.d AS int CHECK (shop.g(VALUE));
      CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN 1::shop.d; END';
      ALTER FUNCTION shop.f OWNER TO mid;
    run: |
      SELECT shop.f();
  - name: operator in a materialized view, only outer statements
    track: top
    setup: |
      CREATE FUNCTION shop.g(int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN true; END';
      REVOKE EXECUTE ON FUNCTION shop.g FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.g TO mid;
      CREATE OPERATOR shop.@@ (RIGHTARG = int, FUNCTION = shop.g);
      CREATE MATERIALIZED VIEW shop.m AS SELECT OPERATOR(shop.@@) 1; ALTER MATERIALIZED VIEW shop.m OWNER TO mid;
    run: |
      -- postgres
      REFRESH MATERIALIZED VIEW shop.m;
  - name: default that a foreign key sets, only outer statements
    track: top
    setup: |
      CREATE FUNCTION shop.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO mid;
      CREATE TABLE shop.a (id int PRIMARY KEY); INSERT INTO shop.a VALUES (1); GRANT SELECT, UPDATE ON shop.a TO app;
      CREATE TABLE shop.b (id int DEFAULT shop.f() REFERENCES shop.a ON UPDATE SET DEFAULT); ALTER TABLE shop.b OWNER TO mid;
    run: |
      UPDATE shop.a SET id = id + 1;
  - name: trigger of TRUNCATE CASCADE, only outer statements
    track: top
    setup: |
      CREATE TABLE shop.a (id int PRIMARY KEY); CREATE TABLE shop.b (id int REFERENCES shop.a); CREATE TABLE shop.log ();
      CREATE FUNCTION shop.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO shop.log SELECT; RETURN NULL; END';
      CREATE TRIGGER note AFTER TRUNCATE ON shop.b EXECUTE FUNCTION shop.f();
      GRANT TRUNCATE ON shop.a, shop.b TO app; GRANT INSERT ON shop.log TO app;
    run: |
      TRUNCATE shop.a CASCADE;
      -- postgres
      INSERT INTO shop.log SELECT;
  - name: dropped table next to a temporary one
    setup: |
      GRANT CREATE ON SCHEMA shop TO app; REVOKE USAGE ON SCHEMA public FROM PUBLIC; ALTER ROLE app SET search_path = shop;
    run: |
      CREATE TEMPORARY TABLE scratch (); CREATE TABLE staging (); DROP TABLE staging;
whole:
  setup: |
    CREATE ROLE reporter; CREATE ROLE batch LOGIN; CREATE ROLE report LOGIN; CREATE ROLE readers; CREATE ROLE idle LOGIN
    CREATE ROLE maria LOGIN IN ROLE readers; CREATE SCHEMA other AUTHORIZATION own; GRANT CREATE ON SCHEMA shop TO reporter
    GRANT USAGE ON SCHEMA shop TO batch, report, readers, idle, reporter; GRANT USAGE ON SCHEMA other TO app, batch
    SET ROLE own
    DO $$BEGIN FOR i IN 1..20 LOOP EXECUTE format('CREATE TABLE shop.t%1$s (id int, val text); GRANT SELECT, INSERT, UPDATE,
      DELETE ON shop.t%1$s TO app; GRANT SELECT, INSERT, TRUNCATE ON shop.t%1$s TO batch; GRANT SELECT ON shop.t%1$s TO readers,
      idle, reporter, report', i); END LOOP; END$$
    CREATE TABLE shop.numbered (id serial PRIMARY KEY, t int); GRANT INSERT ON shop.numbered TO app
    GRANT USAGE ON SEQUENCE shop.numbered_id_seq TO app; CREATE SEQUENCE shop.free; GRANT USAGE ON SEQUENCE shop.free TO batch
    CREATE TABLE shop.guard (who text); INSERT INTO shop.guard VALUES ('app'); GRANT SELECT ON shop.guard TO app
    CREATE TABLE shop.secured (id int); ALTER TABLE shop.secured ENABLE ROW LEVEL SECURITY; GRANT SELECT ON shop.secured TO app
    INSERT INTO shop.secured VALUES (1)
    CREATE POLICY p ON shop.secured USING (EXISTS (SELECT FROM shop.guard WHERE who = current_user))
    CREATE FUNCTION shop.f(int) RETURNS bigint LANGUAGE plpgsql AS $$DECLARE n bigint; BEGIN EXECUTE 'SELECT count(*) FROM
      shop.t' || $1 INTO n; RETURN n; END$$
    REVOKE EXECUTE ON FUNCTION shop.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION shop.f TO batch, app
    CREATE FUNCTION shop.inlined() RETURNS SETOF shop.t7 LANGUAGE sql STABLE AS 'SELECT * FROM shop.t7'
    CREATE FUNCTION shop.copy_row() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO shop.t9 VALUES (1); RETURN NEW; END$$
    CREATE TRIGGER copy_row BEFORE INSERT ON shop.t8 FOR EACH ROW EXECUTE FUNCTION shop.copy_row()
    CREATE TABLE other.t1 (id int, val text); GRANT SELECT ON other.t1 TO app, batch
    RESET ROLE
    SET ROLE reporter
    CREATE VIEW shop.v AS SELECT * FROM shop.t10; GRANT SELECT ON shop.v TO report
    RESET ROLE
  run: |
    SELECT val FROM shop.t1 WHERE id = 1
    INSERT INTO shop.numbered (t) VALUES (2)
    SELECT 1 / count(*) FROM shop.secured
    BEGIN; SELECT id FROM shop.t2 FOR UPDATE; ROLLBACK
    INSERT INTO shop.t8 VALUES (1, 'it''s')
    SET search_path = other; SELECT * FROM t1
    -- batch
    SELECT shop.f(5)
    SELECT nextval('shop.free')
    BEGIN; TRUNCATE shop.t6; ROLLBACK
    SELECT * FROM shop.inlined()
    DO $$BEGIN EXECUTE 'INSERT INTO shop.t' || 3 || ' VALUES (1)'; END$$
    CREATE TEMP TABLE t14 (id int); SELECT * FROM t14
    -- report
    SELECT * FROM shop.v
    -- maria
    BEGIN; DECLARE c CURSOR FOR SELECT * FROM shop.t11; FETCH c; COMMIT
    SELECT x.val FROM shop.t12 x
    SELECT x.val FROM shop.t13 AS x
