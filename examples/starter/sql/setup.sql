-- Run this once on each cluster, as the admin login: psql -X -f sql/setup.sql
SET search_path = pg_catalog, pg_temp;

-- The state store keeps expiries and password fingerprints in a database of its own.
CREATE DATABASE access_state;

-- On PostgreSQL 16 and later, let the admin login act as the roles that it creates.
SELECT $$ALTER ROLE CURRENT_USER SET createrole_self_grant = 'set, inherit'$$
WHERE current_setting('server_version_num')::int >= 160000 \gexec \\
