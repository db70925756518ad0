-- Run this once on each cluster, as the admin login.

-- The state store keeps expiries and password fingerprints in a database of its own.
CREATE DATABASE access_state;

-- On PostgreSQL 16 and later, let the admin login act as the roles that it creates.
SELECT $$ALTER ROLE CURRENT_USER SET createrole_self_grant = 'set, inherit'$$
WHERE current_setting('server_version_num')::int >= 160000 \gexec

-- It also has to act as the owners that already exist. This only prints the statements for that.
SELECT DISTINCT format('GRANT %I TO %I%s;', rolname, current_user,
  CASE WHEN current_setting('server_version_num')::int >= 160000 THEN ' WITH INHERIT TRUE, SET TRUE' END
) AS "Have a superuser run these for the owners of your applications"
FROM pg_shdepend JOIN pg_roles ON pg_roles.oid = refobjid
WHERE deptype = 'o' AND NOT rolsuper AND NOT pg_has_role(refobjid, 'USAGE')
ORDER BY 1;
