# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Small imitations of the catalog structures that pg_partman, TimescaleDB, PostGIS and pg_cron create.

A contrib extension stands in for each real one, and receives the objects with ALTER EXTENSION ... ADD.
"""

from __future__ import annotations

#: Two levels of partitions, as pg_partman makes them, with a foreign partition in another schema.
PARTITIONS = """
CREATE ROLE bi LOGIN; CREATE ROLE owner;
CREATE SCHEMA s AUTHORIZATION owner; CREATE SCHEMA parts AUTHORIZATION owner; GRANT USAGE ON SCHEMA s, parts TO bi;
CREATE FOREIGN DATA WRAPPER cold; CREATE SERVER cold FOREIGN DATA WRAPPER cold; GRANT USAGE ON FOREIGN SERVER cold TO owner;
SET ROLE owner;
CREATE TABLE s.news (a int); CREATE TABLE parts.bystander (a int);
CREATE TABLE s.cards (a int, b int) PARTITION BY LIST (a);
CREATE TABLE s.cards_1 PARTITION OF s.cards FOR VALUES IN (1) PARTITION BY LIST (b);
CREATE TABLE parts.cards_1_1 PARTITION OF s.cards_1 DEFAULT;
CREATE FOREIGN TABLE parts.cards_2 PARTITION OF s.cards FOR VALUES IN (2) SERVER cold;
RESET ROLE;
"""
CHILDREN = ("s.cards_1", "parts.cards_1_1", "parts.cards_2")
CARDS = ", ".join(("s.cards", *CHILDREN))

#: A hypertable. Its chunks are inheritance children in a schema that belongs to the extension, but are not members.
TIMESCALEDB = """
CREATE ROLE bi LOGIN; CREATE SCHEMA s; CREATE TABLE s.metrics (at int, value int);
CREATE EXTENSION tcn; CREATE SCHEMA _timescaledb_internal; GRANT USAGE ON SCHEMA _timescaledb_internal TO PUBLIC;
CREATE TABLE _timescaledb_internal.job_stat (id int); GRANT SELECT ON _timescaledb_internal.job_stat TO PUBLIC;
ALTER EXTENSION tcn ADD SCHEMA _timescaledb_internal; ALTER EXTENSION tcn ADD TABLE _timescaledb_internal.job_stat;
UPDATE pg_extension SET extname = 'timescaledb' WHERE extname = 'tcn';
CREATE TABLE _timescaledb_internal._hyper_1_1_chunk () INHERITS (s.metrics);
CREATE TABLE _timescaledb_internal._hyper_1_2_chunk () INHERITS (s.metrics);
CREATE TABLE _timescaledb_internal.compress_hyper_2_3_chunk (data bytea);
"""
CHUNKS = ("_timescaledb_internal._hyper_1_1_chunk", "_timescaledb_internal._hyper_1_2_chunk")

#: The effect of TimescaleDB's hook for GRANT, as the body of an event trigger.
COPY_TO_CHUNKS = """
UPDATE pg_class SET relacl = (SELECT relacl FROM pg_class WHERE oid = 's.metrics'::regclass)
WHERE relname IN ('_hyper_1_1_chunk', '_hyper_1_2_chunk', 'compress_hyper_2_3_chunk')
"""

#: The same hook for GRANT and REVOKE, for chunks whose ACLs differ. It repeats each change to the hypertable's ACL.
REPEAT_ON_CHUNKS = f"""
CREATE VIEW _timescaledb_internal.acl AS
    SELECT grantee::regrole, privilege_type FROM pg_class, aclexplode(relacl) WHERE oid = 's.metrics'::regclass;
CREATE FUNCTION _timescaledb_internal.hook() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    entries text[] := ARRAY(SELECT privilege_type || ' ON {", ".join(CHUNKS)} %s ' || grantee FROM _timescaledb_internal.acl);
    previous text[];
    entry text;
BEGIN
    IF tg_event = 'ddl_command_start' THEN
        PERFORM set_config('hook.entries', entries::text, true);
        RETURN;
    END IF;
    previous := current_setting('hook.entries');
    FOR entry IN SELECT unnest(entries) EXCEPT SELECT unnest(previous) LOOP EXECUTE format('GRANT ' || entry, 'TO'); END LOOP;
    FOR entry IN SELECT unnest(previous) EXCEPT SELECT unnest(entries) LOOP EXECUTE format('REVOKE ' || entry, 'FROM'); END LOOP;
END $$;
CREATE EVENT TRIGGER before ON ddl_command_start WHEN TAG IN ('GRANT', 'REVOKE') EXECUTE FUNCTION _timescaledb_internal.hook();
CREATE EVENT TRIGGER after ON ddl_command_end WHEN TAG IN ('GRANT', 'REVOKE') EXECUTE FUNCTION _timescaledb_internal.hook();
"""

#: A table that belongs to an extension, in the application's own schema.
POSTGIS = """
CREATE EXTENSION seg; CREATE TABLE s.spatial_ref_sys (srid int); GRANT SELECT ON s.spatial_ref_sys TO PUBLIC;
ALTER EXTENSION seg ADD TABLE s.spatial_ref_sys;
"""

#: The job table, in which each role sees only its own rows.
PG_CRON = """
CREATE EXTENSION tcn; CREATE SCHEMA cron; GRANT USAGE ON SCHEMA cron TO PUBLIC;
CREATE TABLE cron.job (jobid bigserial, command text, username text, jobname text); GRANT SELECT ON cron.job TO PUBLIC;
ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON cron.job USING (username = current_user);
ALTER EXTENSION tcn ADD SCHEMA cron; ALTER EXTENSION tcn ADD TABLE cron.job;
UPDATE pg_extension SET extname = 'pg_cron' WHERE extname = 'tcn';
"""
