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
INSERT INTO role_reconcile.entry_expiry VALUES ('dae86d9e-d2c7-431c-94bf-21f14c4b0b3c', '', 3000000054, 'guest', 3000000006, 'role', '2090-01-02 00:00:00+00', '2027-01-05 05:01:47.436191+00', 6979321869, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'access.yml: roles[1]', NULL, NULL);
INSERT INTO role_reconcile.entry_expiry VALUES ('b3968fd8-ce3a-43d4-a7eb-956bb69842b7', '', 3000000054, 'ann', 3000000004, 'table', '2090-01-02 00:00:00+00', '2027-01-05 05:01:47.436191+00', 6979321869, 'shop', 3000000003, 'sales', 'orders', 3000000013, NULL, NULL, 'SELECT', NULL, 'access.yml: grants[0]', NULL, NULL);
INSERT INTO role_reconcile.schema_version VALUES (1);
INSERT INTO role_reconcile.temporary_access VALUES ('12a8e463-31b5-4829-aa30-601eecadd87a', '', 3000000071, 'editors', 3000000008, 'ann', 3000000004, '2684354576', '2027-01-05 05:01:50.474865+00', '2027-01-05 05:01:50+00', '2027-01-05 06:01:50+00', 6979321872, 3000000000, '2027-01-05 05:01:53.215046+00', 'INC-1', 'ann', NULL);
INSERT INTO role_reconcile.temporary_access_policy VALUES ('f08e87ad-1867-4d14-904b-0636d48fe4c0', '', 3000000091, 'editors', 3000000008, 'ann', 3000000004, '08:00:00', '2027-01-05 05:01:47.484192+00');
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
