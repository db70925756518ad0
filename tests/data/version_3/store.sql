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
INSERT INTO role_reconcile.directory_user VALUES ('b2c5702b-991a-4b7d-8194-b1ba2cb333fe', '7000000000000000002', 18545, 'staff', 16413, 'dora', 16396, '2027-01-09 21:46:13.812061+00', NULL);
INSERT INTO role_reconcile.directory_user VALUES ('b5d7f70b-2fa6-47dd-8685-1aeabd91e776', '7000000000000000002', 18545, 'support', 16436, 'dora', 16396, '2027-01-09 21:46:13.812061+00', NULL);
INSERT INTO role_reconcile.directory_user VALUES ('70474bc7-f2cf-45fb-9cad-b9468d0df70b', '7000000000000000002', 18545, 'staff', 16413, 'departed', 16404, '2027-01-09 21:46:13.812061+00', '2027-01-09 21:46:51.254448+00');
INSERT INTO role_reconcile.entry_expiry VALUES ('2a8c18e5-59e2-47bb-9632-1594244c660f', '7000000000000000002', 18491, 'guest', 16398, 'role', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'access.yml: roles[5]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('edab1039-1e6d-4e3f-8143-655631938f2e', '7000000000000000002', 18491, 'ann', 16390, 'membership', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, NULL, NULL, NULL, 'analysts', 16402, NULL, NULL, NULL, NULL, 'access.yml: memberships[0].members', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('2c5b9e7b-b6b7-40e6-bf8e-ea97aaf16d5c', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', '', 16417, NULL, NULL, 'DEFAULT SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('72a20d09-7bf3-4b95-a72d-91381656161f', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'customers', 16424, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('3361bf07-3a99-49e9-8502-e184f8e959d3', '7000000000000000002', 18491, 'bi', 16394, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'events', 16429, NULL, NULL, 'SELECT', '[["sales", "events_1"]]', 'access.yml: grants[4]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('3da4eae6-f0ad-4cf2-916a-1481a689a5ae', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'events', 16429, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('60df6d24-868d-49a4-b7dc-5f8f0a654f59', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'events_1', 16432, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('f1dd566d-e720-4ef8-9677-45134d9f4886', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'tickets', 16439, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('6b09add9-7c5f-4073-8fd6-51ea885a1819', '7000000000000000002', 18491, 'ann', 16390, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'orders', 16419, NULL, NULL, 'INSERT', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('4517347e-50a4-4b50-bbdc-c913a6b0a52e', '7000000000000000002', 18491, 'guest', 16398, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'orders', 16419, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('7ff12222-d6e5-4c15-bc24-efea0fbb34dd', '7000000000000000002', 18491, 'guest', 16398, 'view', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'contacts', 16443, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('2ac55e58-b27d-4bda-b3d0-8a133617bf7a', '7000000000000000002', 18491, 'guest', 16398, 'view', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'ticket_owners', 16447, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('3c36d76a-34ed-4c78-a39a-267491a128b5', '7000000000000000002', 18491, 'ann', 16390, 'table', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'customers', 16424, 'email', 2, 'SELECT', NULL, 'access.yml: grants[1]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('ee3fb00b-5bba-4fad-9cff-9209c226d833', '7000000000000000002', 18491, 'ann', 16390, 'schema', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, NULL, 'sales', 16417, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('91085fb0-a15f-4d6a-948b-c4937a2ad077', '7000000000000000002', 18491, 'guest', 16398, 'schema', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, NULL, 'sales', 16417, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[6]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('2d8533d5-e364-49fa-8721-67baf2951df5', '7000000000000000002', 18491, 'ann', 16390, 'sequence', '2990-01-02 00:00:00+00', '2027-01-09 21:46:13.812061+00', 797, 'shop', 16387, 'sales', 'orders_id_seq', 16418, NULL, NULL, 'IMPLIED USAGE', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('498b9bf4-78dc-46b6-95cd-dc4b735c9258', '7000000000000000002', 18491, 'intern', 16409, 'role', '2027-01-09 21:46:31+00', '2027-01-09 21:46:13.812061+00', 797, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'before.yml: roles[1]', '2027-01-09 21:46:39.363741+00', NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('90067f1d-58ec-4717-b9bf-c5a730430780', '7000000000000000002', 18491, 'bi', 16394, 'membership', '2027-01-09 21:46:31+00', '2027-01-09 21:46:13.812061+00', 797, NULL, NULL, NULL, 'analysts', 16402, NULL, NULL, NULL, NULL, 'before.yml: memberships[1].members', '2027-01-09 21:46:39.363741+00', false);
INSERT INTO role_reconcile.managed_password VALUES ('d49ed868-2caa-401a-a4c8-e0fae491918d', '7000000000000000002', 18475, 'app', 16392, 'shop', 16387, '2027-01-09 21:46:13.881262+00');
INSERT INTO role_reconcile.password_fingerprint VALUES ('7000000000000000002', 18462, 'app', 16392, 800, '\xacb9f2d7e3069989c974b6725b3505613eda5bcc6de2671fa9c501526b5f8e41');
INSERT INTO role_reconcile.schema_version VALUES (1);
INSERT INTO role_reconcile.temporary_access VALUES ('f5cf45f7-707b-436c-91cb-8569c9ad05fe', '7000000000000000002', 18508, 'editors', 16406, 'ann', 16390, '801', '2027-01-09 21:46:19.880763+00', '2027-01-09 21:46:19+00', '2027-01-09 22:46:19+00', 801, 16384, '2027-01-09 21:46:23.521041+00', 'INC-1', NULL, NULL);
INSERT INTO role_reconcile.temporary_access VALUES ('bd3af2c4-77cd-4dcb-9da7-8784ae0f68e4', '7000000000000000002', 18508, 'editors', 16406, 'ann', 16390, '809', '2027-01-09 21:46:57.781035+00', '2027-01-09 21:46:19+00', '2027-01-09 21:47:57+00', 809, 16384, NULL, 'INC-2', NULL, NULL);
INSERT INTO role_reconcile.temporary_access_policy VALUES ('577f6f24-71a6-4c44-beba-ef1d4e4f55f1', '7000000000000000002', 18528, 'editors', 16406, 'ann', 16390, '08:00:00', '2027-01-09 21:46:13.881262+00');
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
