-- The cluster for the files in this directory, which release 1.0.0 (commit 28875f4d) wrote as the login adm.
-- Without the system identifier, a plan has the same digest on every server.
CREATE ROLE adm LOGIN CREATEROLE;
GRANT pg_signal_backend, pg_read_all_stats TO adm;
GRANT CREATE ON DATABASE postgres TO adm;
CREATE DATABASE shop OWNER adm;
\connect shop
REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC;
SET ROLE adm;
CREATE ROLE ann LOGIN;
CREATE ROLE guest LOGIN;
CREATE ROLE editors;
CREATE ROLE leaver;
CREATE SCHEMA sales;
CREATE TABLE sales.orders (id int);
GRANT USAGE ON SCHEMA sales TO ann;
GRANT SELECT ON sales.orders TO ann;
