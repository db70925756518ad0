-- The cluster for the files in this directory, with the access that access.yml and directory.yml declare.
CREATE ROLE adm LOGIN CREATEROLE;
GRANT pg_signal_backend, pg_read_all_stats TO adm;
GRANT CREATE ON DATABASE postgres TO adm;
CREATE DATABASE shop OWNER adm;
-- With a constant system identifier, a plan has the same digest on every server, even for a superuser.
ALTER FUNCTION pg_control_system() RENAME TO real_control_system;
CREATE FUNCTION pg_catalog.pg_control_system(OUT system_identifier bigint) RETURN 7000000000000000002;
\connect shop
ALTER FUNCTION pg_control_system() RENAME TO real_control_system;
CREATE FUNCTION pg_catalog.pg_control_system(OUT system_identifier bigint) RETURN 7000000000000000002;
SET ROLE adm;
CREATE ROLE ann LOGIN;
CREATE ROLE app LOGIN;
CREATE ROLE bi LOGIN;
CREATE ROLE dora LOGIN;
CREATE ROLE guest LOGIN VALID UNTIL '2090-01-02 00:00:00+00';
CREATE ROLE reviewer LOGIN;
CREATE ROLE analysts;
CREATE ROLE departed;
CREATE ROLE editors ROLE ann;
CREATE ROLE intern;
CREATE ROLE leaver;
CREATE ROLE staff ROLE dora;
SELECT 'GRANT analysts TO ann' || CASE WHEN current_setting('server_version_num')::int >= 160000 THEN ' WITH SET FALSE' ELSE '' END \gexec
CREATE SCHEMA sales;
CREATE TABLE sales.orders (id serial);
CREATE TABLE sales.customers (id int, email text);
CREATE TABLE sales.events (id int) PARTITION BY LIST (id);
CREATE TABLE sales.events_1 PARTITION OF sales.events FOR VALUES IN (1);
GRANT USAGE ON SCHEMA sales TO ann, bi, guest;
GRANT INSERT ON sales.orders TO ann;
GRANT USAGE ON sales.orders_id_seq TO ann;
GRANT SELECT (email) ON sales.customers TO ann;
GRANT SELECT (id) ON sales.customers TO bi;
GRANT SELECT ON sales.events, sales.events_1 TO bi;
GRANT SELECT ON ALL TABLES IN SCHEMA sales TO guest;
ALTER DEFAULT PRIVILEGES IN SCHEMA sales GRANT SELECT ON TABLES TO guest;
