-- A shop whose logins were granted privileges on whole schemas. pgbench creates the tables of the schema bench.
CREATE EXTENSION pg_stat_statements;
CREATE ROLE web LOGIN;
CREATE ROLE bench LOGIN;
CREATE ROLE backup LOGIN;
CREATE ROLE monitor LOGIN;
CREATE ROLE reports LOGIN;
CREATE ROLE legacy LOGIN;
CREATE SCHEMA shop;
SET search_path = shop;

CREATE TABLE customers (id serial PRIMARY KEY, name text UNIQUE, changed timestamptz);
CREATE TABLE products (id serial PRIMARY KEY, name text, stock int);
CREATE TABLE orders (id serial PRIMARY KEY, customer_id int REFERENCES customers, product_id int REFERENCES products);
CREATE TABLE archive (LIKE orders INCLUDING INDEXES);
CREATE TABLE sessions (id int PRIMARY KEY);
CREATE TABLE jobs (id int PRIMARY KEY, state text);
CREATE TABLE audit (message text);
CREATE TABLE events (id int, year int) PARTITION BY LIST (year);
CREATE TABLE events_2026 PARTITION OF events DEFAULT;
CREATE TABLE coupons (id serial PRIMARY KEY, code text);
CREATE TABLE tokens (id int PRIMARY KEY, token text);
CREATE TABLE old_import (line text);
CREATE VIEW sales AS SELECT customer_id, count(*) AS total FROM orders GROUP BY 1;

CREATE FUNCTION log_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO shop.audit VALUES (TG_OP);
    RETURN NULL;
END
$$;
CREATE TRIGGER log_change AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION log_change();
CREATE FUNCTION count_stock() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(stock) FROM shop.products); END';
CREATE FUNCTION purge_tokens() RETURNS void LANGUAGE sql AS 'DELETE FROM shop.tokens';
REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA shop FROM PUBLIC;

INSERT INTO customers (name) VALUES ('Ada'), ('Grace');
INSERT INTO products (name, stock) VALUES ('lamp', 1000000);
INSERT INTO orders (customer_id, product_id) VALUES (1, 1);
INSERT INTO archive SELECT * FROM orders;
INSERT INTO jobs VALUES (1, 'new');
INSERT INTO events VALUES (1, 2026);
INSERT INTO coupons (code) VALUES ('SPRING');
INSERT INTO tokens VALUES (1, 'x');
INSERT INTO old_import VALUES ('x');

GRANT USAGE ON SCHEMA shop TO web, backup, monitor, reports, legacy;
GRANT USAGE ON SCHEMA bench TO bench, backup;
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shop TO web, reports;
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA bench TO bench;
GRANT SELECT ON ALL TABLES IN SCHEMA shop TO monitor, legacy;
GRANT SELECT ON ALL TABLES IN SCHEMA shop, bench TO backup;
GRANT SELECT ON ALL SEQUENCES IN SCHEMA shop TO backup;
GRANT USAGE ON ALL SEQUENCES IN SCHEMA shop TO web, reports;
GRANT EXECUTE ON FUNCTION count_stock, purge_tokens TO web, reports;
ALTER ROLE web SET search_path = shop;
ALTER ROLE bench SET search_path = bench;
