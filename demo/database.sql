-- Copyright (c) 2026, the pg_access.reconcile authors
-- GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
-- SPDX-License-Identifier: GPL-3.0-or-later

-- The demo's starting point: a database whose privileges have been managed by hand for years.

CREATE ROLE app_owner;
CREATE ROLE inventory_reader;
CREATE ROLE inventory_editor;
CREATE ROLE orders_editor;
CREATE ROLE app LOGIN;
CREATE ROLE auditor LOGIN;
CREATE ROLE dashboard LOGIN CREATEDB;  -- Drift: CREATEDB was needed for one test.
CREATE ROLE intern_2019 LOGIN;
CREATE ROLE pgloader_pg LOGIN;

CREATE SCHEMA inventory AUTHORIZATION app_owner;
CREATE SCHEMA orders AUTHORIZATION app_owner;
CREATE SCHEMA staging AUTHORIZATION app_owner;
CREATE SCHEMA archive AUTHORIZATION app_owner;

SET ROLE app_owner;

CREATE TABLE inventory.suppliers (id bigint PRIMARY KEY, name text NOT NULL);
CREATE TABLE inventory.products (
    id bigint PRIMARY KEY,
    supplier_id bigint NOT NULL REFERENCES inventory.suppliers,
    name text NOT NULL,
    price numeric(10, 2) NOT NULL
);
CREATE TABLE inventory.stock (product_id bigint PRIMARY KEY REFERENCES inventory.products, quantity integer NOT NULL);
CREATE SEQUENCE inventory.label_numbers;

CREATE TABLE orders.customers (id bigint PRIMARY KEY, email text NOT NULL);
CREATE TABLE orders.orders (
    id bigint PRIMARY KEY,
    customer_id bigint NOT NULL REFERENCES orders.customers,
    ordered_at timestamptz NOT NULL DEFAULT now()
);
CREATE TABLE orders.items (
    order_id bigint NOT NULL REFERENCES orders.orders,
    product_id bigint NOT NULL REFERENCES inventory.products,
    quantity integer NOT NULL
);

CREATE TABLE staging.load_log (loaded_at timestamptz, row_count bigint);
CREATE TABLE staging.raw_products (data text);
CREATE TABLE staging.raw_suppliers (data text);

CREATE TABLE archive.orders_2014 (data text);

-- The groups match the manifest, except where a comment says otherwise.
GRANT USAGE ON SCHEMA inventory TO inventory_reader, inventory_editor;
GRANT USAGE ON SCHEMA orders TO orders_editor;
GRANT SELECT ON inventory.products, inventory.suppliers TO inventory_reader;  -- Drift: stock was forgotten.
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA inventory TO inventory_editor;
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA orders TO orders_editor;
GRANT USAGE ON ALL SEQUENCES IN SCHEMA inventory TO inventory_editor;
GRANT TRUNCATE ON inventory.stock TO inventory_editor;  -- Drift: granted during an incident.
-- Drift: inventory_reader has no default privileges.
ALTER DEFAULT PRIVILEGES IN SCHEMA inventory GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO inventory_editor;
ALTER DEFAULT PRIVILEGES IN SCHEMA inventory GRANT USAGE ON SEQUENCES TO inventory_editor;
ALTER DEFAULT PRIVILEGES IN SCHEMA orders GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO orders_editor;
ALTER DEFAULT PRIVILEGES IN SCHEMA orders GRANT USAGE ON SEQUENCES TO orders_editor;

-- Drift: the internship ended long ago.
GRANT USAGE ON SCHEMA orders TO intern_2019;
GRANT SELECT ON orders.customers, orders.orders TO intern_2019;

-- The legacy login received another grant whenever one of its jobs failed.
GRANT USAGE, CREATE ON SCHEMA staging TO pgloader_pg;
GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON ALL TABLES IN SCHEMA staging TO pgloader_pg;
ALTER DEFAULT PRIVILEGES IN SCHEMA staging GRANT SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON TABLES TO pgloader_pg;
ALTER DEFAULT PRIVILEGES IN SCHEMA staging GRANT USAGE ON SEQUENCES TO pgloader_pg;
GRANT USAGE ON SCHEMA inventory TO pgloader_pg;
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA inventory TO pgloader_pg;
GRANT USAGE ON SEQUENCE inventory.label_numbers TO pgloader_pg;
GRANT USAGE ON SCHEMA orders TO pgloader_pg;
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA orders TO pgloader_pg;

-- The manifest does not manage this schema, so these grants must survive.
GRANT USAGE ON SCHEMA archive TO auditor;
GRANT SELECT ON archive.orders_2014 TO auditor;

RESET ROLE;

GRANT inventory_editor, orders_editor TO app;
GRANT inventory_reader TO dashboard;
