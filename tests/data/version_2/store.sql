SELECT pg_catalog.set_config('search_path', '', false);
CREATE SCHEMA role_reconcile;
ALTER SCHEMA role_reconcile OWNER TO adm;
CREATE FUNCTION role_reconcile.require_grant() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_class AS c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS a
                   WHERE c.oid = TG_RELID AND a.privilege_type = TG_OP AND pg_has_role(a.grantee, 'USAGE')) THEN
        RAISE insufficient_privilege USING MESSAGE = format('permission denied for table %s', TG_TABLE_NAME);
    END IF;
    RETURN NULL;
END
$$;
ALTER FUNCTION role_reconcile.require_grant() OWNER TO adm;
CREATE TABLE role_reconcile.directory_user (
    id uuid NOT NULL,
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    member text NOT NULL,
    member_oid oid NOT NULL,
    recorded_at timestamp with time zone NOT NULL,
    revoked_at timestamp with time zone
);
ALTER TABLE role_reconcile.directory_user OWNER TO adm;
CREATE TABLE role_reconcile.entry_expiry (
    id uuid NOT NULL,
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    kind text NOT NULL,
    until timestamp with time zone NOT NULL,
    recorded_at timestamp with time zone NOT NULL,
    transaction_id bigint NOT NULL,
    database text,
    database_oid oid,
    schema text,
    object text,
    object_oid oid,
    column_name text,
    column_number smallint,
    privilege text,
    spared_children text,
    entry text,
    revoked_at timestamp with time zone,
    allowed_set_role boolean
);
ALTER TABLE role_reconcile.entry_expiry OWNER TO adm;
CREATE TABLE role_reconcile.managed_password (
    id uuid NOT NULL,
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    database text NOT NULL,
    database_oid oid NOT NULL,
    recorded_at timestamp with time zone NOT NULL
);
ALTER TABLE role_reconcile.managed_password OWNER TO adm;
CREATE TABLE role_reconcile.password_fingerprint (
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    transaction_id bigint NOT NULL,
    fingerprint bytea
);
ALTER TABLE role_reconcile.password_fingerprint OWNER TO adm;
CREATE TABLE role_reconcile.schema_version (
    version integer NOT NULL
);
ALTER TABLE role_reconcile.schema_version OWNER TO adm;
CREATE TABLE role_reconcile.temporary_access (
    id uuid NOT NULL,
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    member text NOT NULL,
    member_oid oid NOT NULL,
    row_version text NOT NULL,
    granted_at timestamp with time zone NOT NULL,
    first_granted_at timestamp with time zone NOT NULL,
    until timestamp with time zone NOT NULL,
    transaction_id bigint NOT NULL,
    grantor_oid oid,
    revoked_at timestamp with time zone,
    reason text,
    requested_by text,
    approved_by text
);
ALTER TABLE role_reconcile.temporary_access OWNER TO adm;
CREATE TABLE role_reconcile.temporary_access_policy (
    id uuid NOT NULL,
    system_identifier text NOT NULL,
    table_oid oid NOT NULL,
    role text NOT NULL,
    role_oid oid NOT NULL,
    member text NOT NULL,
    member_oid oid NOT NULL,
    max_duration interval NOT NULL,
    recorded_at timestamp with time zone NOT NULL
);
ALTER TABLE role_reconcile.temporary_access_policy OWNER TO adm;
INSERT INTO role_reconcile.directory_user VALUES ('a62488a3-7d11-47ac-a70d-7663973ed6c8', '7000000000000000002', 16530, 'staff', 16413, 'dora', 16396, '2027-01-08 13:00:46.069271+00', NULL);
INSERT INTO role_reconcile.directory_user VALUES ('4c3cec19-1a5a-4bba-9c37-7ffcc9c32d15', '7000000000000000002', 16530, 'staff', 16413, 'departed', 16404, '2027-01-08 13:00:46.069271+00', '2027-01-08 13:01:29.647162+00');
INSERT INTO role_reconcile.entry_expiry VALUES ('8968d128-02f0-425b-996e-2e3c52a01e18', '7000000000000000002', 16476, 'guest', 16398, 'role', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'access.yml: roles[5]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('79fb62ec-2876-4cde-b35c-436ea2bcfcde', '7000000000000000002', 16476, 'ann', 16390, 'membership', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, NULL, NULL, NULL, 'analysts', 16402, NULL, NULL, NULL, NULL, 'access.yml: memberships[0].members', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('6503d5ce-cbcb-48b7-b1a3-174897a5e408', '7000000000000000002', 16476, 'guest', 16398, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', '', 16417, NULL, NULL, 'DEFAULT SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('283fbdd3-0dc0-4ee1-8bff-e284a0625803', '7000000000000000002', 16476, 'guest', 16398, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'customers', 16424, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('6feee503-2e7a-4c83-b304-e290cc7a95dc', '7000000000000000002', 16476, 'bi', 16394, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'events', 16429, NULL, NULL, 'SELECT', '[["sales", "events_1"]]', 'access.yml: grants[4]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('344cee45-3fce-4104-9376-bbceb2987790', '7000000000000000002', 16476, 'guest', 16398, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'events', 16429, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('50e68da5-1aab-4be4-9626-2ded08855036', '7000000000000000002', 16476, 'guest', 16398, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'events_1', 16432, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('5f81534d-b86b-444c-8ccd-c4537dbd4c15', '7000000000000000002', 16476, 'ann', 16390, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'orders', 16419, NULL, NULL, 'INSERT', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('b8d403f3-c4c8-4358-89de-22c9c01f7815', '7000000000000000002', 16476, 'guest', 16398, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'orders', 16419, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('9e072a5b-bdd3-4b5f-9984-32efcf0011f4', '7000000000000000002', 16476, 'ann', 16390, 'table', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'customers', 16424, 'email', 2, 'SELECT', NULL, 'access.yml: grants[1]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('982841b9-8e2e-40c4-b87b-56ea265b55de', '7000000000000000002', 16476, 'ann', 16390, 'schema', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, NULL, 'sales', 16417, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('ad241e48-8c43-4e1a-b6ec-9747e9f38a82', '7000000000000000002', 16476, 'guest', 16398, 'schema', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, NULL, 'sales', 16417, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('e740d723-4cb7-460c-b71b-41fb5b719217', '7000000000000000002', 16476, 'ann', 16390, 'sequence', '2090-01-02 00:00:00+00', '2027-01-08 13:00:46.069271+00', 787, 'shop', 16387, 'sales', 'orders_id_seq', 16418, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('b6d701ac-6719-46d7-a4ba-2db23362cb56', '7000000000000000002', 16476, 'intern', 16409, 'role', '2027-01-08 13:01:03+00', '2027-01-08 13:00:46.069271+00', 787, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'before.yml: roles[1]', '2027-01-08 13:01:10.622735+00', NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('2fd70c3f-9e8e-4a20-b2ed-609857dafe90', '7000000000000000002', 16476, 'bi', 16394, 'membership', '2027-01-08 13:01:03+00', '2027-01-08 13:00:46.069271+00', 787, NULL, NULL, NULL, 'analysts', 16402, NULL, NULL, NULL, NULL, 'before.yml: memberships[1].members', '2027-01-08 13:01:10.622735+00', false);
INSERT INTO role_reconcile.managed_password VALUES ('a2914ef0-8537-4ae1-ac2e-7c62ab06dcf9', '7000000000000000002', 16460, 'app', 16392, 'shop', 16387, '2027-01-08 13:00:46.136988+00');
INSERT INTO role_reconcile.password_fingerprint VALUES ('7000000000000000002', 16447, 'app', 16392, 790, '\xacb9f2d7e3069989c974b6725b3505613eda5bcc6de2671fa9c501526b5f8e41');
INSERT INTO role_reconcile.schema_version VALUES (1);
INSERT INTO role_reconcile.temporary_access VALUES ('13696559-89be-4e63-a9e8-6e2673767520', '7000000000000000002', 16493, 'editors', 16406, 'ann', 16390, '791', '2027-01-08 13:00:52.455757+00', '2027-01-08 13:00:52+00', '2027-01-08 14:00:52+00', 791, 16384, '2027-01-08 13:01:00.131218+00', 'INC-1', NULL, NULL);
INSERT INTO role_reconcile.temporary_access VALUES ('08f9336f-533c-4777-bcb0-7e6f3e97e1c1', '7000000000000000002', 16493, 'editors', 16406, 'ann', 16390, '800', '2027-01-08 13:01:36.423224+00', '2027-01-08 13:00:52+00', '2027-01-08 14:01:36+00', 800, 16384, NULL, 'INC-2', NULL, NULL);
INSERT INTO role_reconcile.temporary_access_policy VALUES ('eb36e5b1-3a38-4a10-8515-f1bd3dd20db0', '7000000000000000002', 16513, 'editors', 16406, 'ann', 16390, '08:00:00', '2027-01-08 13:00:46.136988+00');
ALTER TABLE ONLY role_reconcile.directory_user
    ADD CONSTRAINT directory_user_pkey PRIMARY KEY (id);
ALTER TABLE ONLY role_reconcile.entry_expiry
    ADD CONSTRAINT entry_expiry_pkey PRIMARY KEY (id);
ALTER TABLE ONLY role_reconcile.managed_password
    ADD CONSTRAINT managed_password_pkey PRIMARY KEY (id);
ALTER TABLE ONLY role_reconcile.password_fingerprint
    ADD CONSTRAINT password_fingerprint_pkey PRIMARY KEY (role_oid);
ALTER TABLE ONLY role_reconcile.schema_version
    ADD CONSTRAINT schema_version_pkey PRIMARY KEY (version);
ALTER TABLE ONLY role_reconcile.temporary_access
    ADD CONSTRAINT temporary_access_pkey PRIMARY KEY (id);
ALTER TABLE ONLY role_reconcile.temporary_access_policy
    ADD CONSTRAINT temporary_access_policy_pkey PRIMARY KEY (id);
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.directory_user FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.entry_expiry FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.managed_password FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.password_fingerprint FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.schema_version FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.temporary_access FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
CREATE TRIGGER require_grant BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON role_reconcile.temporary_access_policy FOR EACH STATEMENT EXECUTE FUNCTION role_reconcile.require_grant();
GRANT USAGE ON SCHEMA role_reconcile TO reviewer;
GRANT SELECT ON TABLE role_reconcile.directory_user TO reviewer;
GRANT SELECT ON TABLE role_reconcile.entry_expiry TO reviewer;
GRANT SELECT ON TABLE role_reconcile.managed_password TO reviewer;
GRANT SELECT(system_identifier) ON TABLE role_reconcile.password_fingerprint TO reviewer;
GRANT SELECT(table_oid) ON TABLE role_reconcile.password_fingerprint TO reviewer;
GRANT SELECT(role) ON TABLE role_reconcile.password_fingerprint TO reviewer;
GRANT SELECT(role_oid) ON TABLE role_reconcile.password_fingerprint TO reviewer;
GRANT SELECT(transaction_id) ON TABLE role_reconcile.password_fingerprint TO reviewer;
GRANT SELECT ON TABLE role_reconcile.schema_version TO reviewer;
GRANT SELECT ON TABLE role_reconcile.temporary_access TO reviewer;
GRANT SELECT ON TABLE role_reconcile.temporary_access_policy TO reviewer;
