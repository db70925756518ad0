-- Run this once on each cluster, as the admin login.

-- The state store keeps expiries and password fingerprints in a database of its own.
CREATE DATABASE access_state;

-- On PostgreSQL 16 and later, let the admin login act as the roles that it creates.
SELECT $$ALTER ROLE CURRENT_USER SET createrole_self_grant = 'set, inherit'$$
WHERE current_setting('server_version_num')::int >= 160000 \gexec

-- This only prints statements. The admin login has to act as the owners that already exist, and to let others connect
-- to the databases of superusers, whose member it must not become.
SELECT format('GRANT %I TO %I%s;', rolname, current_user,
  CASE WHEN current_setting('server_version_num')::int >= 160000 THEN ' WITH INHERIT TRUE, SET TRUE' END
) AS "Have a superuser run these for your applications"
FROM pg_shdepend JOIN pg_roles ON pg_roles.oid = refobjid
WHERE deptype = 'o' AND NOT rolsuper AND NOT pg_has_role(refobjid, 'USAGE')
  -- A role's own groups could change how the admin login authenticates, as rds_iam does.
  AND refobjid NOT IN (SELECT member FROM pg_auth_members)
UNION
SELECT format('GRANT CONNECT ON DATABASE %I TO %I WITH GRANT OPTION;', datname, current_user)
FROM pg_database JOIN pg_roles ON pg_roles.oid = datdba
WHERE rolsuper AND NOT datistemplate AND NOT has_database_privilege(datname, 'CONNECT WITH GRANT OPTION')
ORDER BY 1;
