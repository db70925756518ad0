-- Run this once on each cluster, as the admin login, after the first apply has created the state store.
\connect access_state

GRANT USAGE ON SCHEMA role_reconcile TO access_reader;
GRANT SELECT ON role_reconcile.schema_version, role_reconcile.entry_expiry, role_reconcile.temporary_access,
    role_reconcile.temporary_access_policy, role_reconcile.directory_user TO access_reader;
-- This leaves out the fingerprints themselves.
GRANT SELECT (system_identifier, table_oid, role, role_oid, transaction_id)
    ON role_reconcile.password_fingerprint TO access_reader;
