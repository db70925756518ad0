---
# Test the module from a playbook. tests/server covers privilege changes on every PostgreSQL version.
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
          - CREATE ROLE pgloader_pg LOGIN
          - CREATE SCHEMA inventory
          - CREATE TABLE inventory.items (id int GENERATED ALWAYS AS IDENTITY, name text)
          - CREATE VIEW inventory.names AS SELECT name FROM inventory.items
          - GRANT USAGE ON SCHEMA inventory TO pgloader_pg
          - GRANT SELECT, DELETE ON inventory.items TO pgloader_pg

    - name: Test with module defaults for the collection's action group
      module_defaults:
        group/pg_access.reconcile.all: &options
          login_host: "{{ postgresql.login_host }}"
          login_port: "{{ postgresql.login_port }}"
          login_user: "{{ postgresql.login_user }}"
          login_db: "{{ postgresql.login_db }}"
      block:
        - name: Test check mode, apply and idempotence
          ansible.builtin.include_tasks: reconcile.yml

        - name: Test the override for a legacy login
          ansible.builtin.include_tasks: override.yml

        - name: Test failures
          ansible.builtin.include_tasks: failures.yml

    - name: Test with module defaults for the community.postgresql action group
      module_defaults:
        group/pg_access.reconcile.postgresql: *options
      block:
        - name: Test the connection
          ansible.builtin.include_tasks: shared_group.yml

  always:
    - name: Stop the server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: stop
