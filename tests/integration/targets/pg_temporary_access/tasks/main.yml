---
# This target tests the module as playbooks call it. tests/server covers its behavior on every PostgreSQL version.
- name: Test on a dedicated server
  block:
    - name: Start a server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: start

    - name: Create roles and objects
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: sql
      vars:
        sql:
          - CREATE ROLE editor
          - CREATE ROLE alice LOGIN

    - name: Set the connection options through the action group
      module_defaults:
        group/pg_access.reconcile.all:
          login_host: "{{ postgresql.login_host }}"
          login_port: "{{ postgresql.login_port }}"
          login_user: "{{ postgresql.login_user }}"
          login_db: "{{ postgresql.login_db }}"
      block:
        - name: Grant, renew and revoke
          ansible.builtin.include_tasks: tests.yml

  always:
    - name: Stop the server
      ansible.builtin.include_role:
        name: setup_postgresql
        tasks_from: stop
