-- A database with the traps of a move to a new server. Run it with psql on an empty cluster, as postgres. Once its export
-- has been applied, run it again with -v later=1. With -v ordinary=1, no superuser owns objects or has default privileges.
\set ON_ERROR_STOP on
\if :{?ordinary}
  \set legacy library_owner
\else
  \set legacy postgres
\endif

\if :{?later}
  \connect library
  SET ROLE library_owner;
  -- 1. Objects that the manifest does not name. library_app can use holds and its sequence, but not fines.
  CREATE TABLE holds (id serial);
  CREATE TABLE fines (amount numeric);
  REVOKE ALL ON fines FROM library_app;
  \quit
\endif

CREATE ROLE library_owner;
CREATE ROLE catalog_viewer;
CREATE ROLE library_app LOGIN;
CREATE ROLE guest LOGIN;
-- 2. After the move, the admin login must be able to revoke this membership.
CREATE ROLE clerks;
CREATE ROLE clerk LOGIN IN ROLE clerks;

-- 3. Privileges and settings of the database itself, which pg_restore omits without --create.
CREATE DATABASE library OWNER library_owner;
REVOKE TEMPORARY ON DATABASE library FROM PUBLIC;
ALTER DATABASE library SET timezone = 'Asia/Tokyo';
\connect library

-- 4. The extension is older than the revocation, so library_app can run: SELECT FROM patrons WHERE email = 'a'
CREATE EXTENSION citext;
ALTER DEFAULT PRIVILEGES FOR ROLE :legacy REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;

SET ROLE library_owner;
CREATE TABLE patrons (email citext);
GRANT SELECT ON patrons TO library_app, clerks;

-- 5. guest sees one row in catalog.books, and both if the view gets the table's owner or the admin login as its owner.
-- The view's owner has no CREATE on the schema.
CREATE TABLE books (id serial, hidden boolean);
INSERT INTO books (hidden) VALUES (false), (true);
ALTER TABLE books ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON books USING (NOT hidden);
GRANT SELECT ON books TO catalog_viewer;
CREATE SCHEMA catalog;
CREATE VIEW catalog.books AS TABLE public.books;
GRANT USAGE ON SCHEMA catalog TO guest;
GRANT SELECT ON catalog.books TO guest;

ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO library_app;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT USAGE ON SEQUENCES TO library_app;
RESET ROLE;
ALTER VIEW catalog.books OWNER TO catalog_viewer;

SET ROLE :legacy;
-- 6. Default privileges that an export writes as "*". clerk can read this role's next table in reports.
CREATE SCHEMA reports;
GRANT USAGE ON SCHEMA reports TO clerks;
ALTER DEFAULT PRIVILEGES IN SCHEMA reports GRANT SELECT ON TABLES TO clerks;
CREATE TABLE reports.loans (total integer);

-- 7. Only its owner can execute this function.
CREATE FUNCTION count_books() RETURNS bigint LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
  AS 'SELECT count(*) FROM public.books';
REVOKE EXECUTE ON FUNCTION count_books() FROM PUBLIC;
