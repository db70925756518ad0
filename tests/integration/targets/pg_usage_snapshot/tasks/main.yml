---
# This target tests the module as playbooks call it. tests/server covers its behavior on every PostgreSQL version.
- name: Test on a dedicated server
  block:
    - name: Start a server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: start
      vars:
        setup_postgresql_settings: shared_preload_libraries = 'pg_stat_statements'

    - name: Install the extension
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: sql
      vars:
        sql:
          - CREATE EXTENSION pg_stat_statements

    - name: Set the connection options through the action group
      module_defaults:
        group/pg_access.reconcile.all:
          login_host: "{{ postgresql.login_host }}"
          login_port: "{{ postgresql.login_port }}"
          login_user: "{{ postgresql.login_user }}"
          login_db: "{{ postgresql.login_db }}"
      block:
        - name: Take snapshots
          ansible.builtin.include_tasks: tests.yml

  always:
    - name: Stop the server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: stop
