---
# Test the module from a playbook. tests/server covers the exported content on every PostgreSQL version.
- name: Test against a dedicated server
  block:
    - name: Start a server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: start

    - name: Load a database with manual grants
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: sql
      vars:
        sql:
          - CREATE ROLE pgloader_pg LOGIN PASSWORD 'not-for-any-output'
          - CREATE ROLE "on"
          - COMMENT ON ROLE "on" IS 'it''s a name; with a colon'
          - CREATE SCHEMA inventory
          - CREATE TABLE inventory.items (id int GENERATED ALWAYS AS IDENTITY, name text)
          - CREATE TABLE inventory.prices (id int)
          - GRANT USAGE ON SCHEMA inventory TO pgloader_pg
          - GRANT SELECT, DELETE ON ALL TABLES IN SCHEMA inventory TO pgloader_pg
          - GRANT UPDATE (name) ON inventory.items TO "on" WITH GRANT OPTION

    - name: Test with module defaults for the collection's action group
      module_defaults:
        group/pg_access.reconcile.all:
          login_host: "{{ postgresql.login_host }}"
          login_port: "{{ postgresql.login_port }}"
          login_user: "{{ postgresql.login_user }}"
          login_db: "{{ postgresql.login_db }}"
      block:
        - name: Test the export round trip
          ansible.builtin.include_tasks: export.yml

  always:
    - name: Stop the server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: stop
