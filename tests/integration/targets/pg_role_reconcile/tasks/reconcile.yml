---
- name: Plan
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  check_mode: true
  diff: true
  register: planned

- name: Query the existing roles
  ansible.builtin.include_role:
    name: setup_postgresql
    tasks_from: sql
  vars:
    sql:
      - SELECT rolname FROM pg_roles WHERE rolname IN ('app', 'inventory_reader')

- name: Assert that check mode reports every change and applies none
  ansible.builtin.assert:
    that:
      - planned is changed
      - planned.sql | select('search', 'CREATE ROLE') | length == 2
      - planned.sql | select('search', 'REVOKE') | length > 0
      - planned.counts.roles.created == 2
      - planned.plan_digest is match('sha256:[0-9a-f]{64}$')
      - planned.diff | length == 1
      - planned.diff[0].before != planned.diff[0].after
      - "'inventory_reader' in planned.diff[0].after"
      - planned.ansible_facts.pg_role_reconcile.changed
      - sql_rows == []

- name: Apply
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  register: applied

- name: Assert that the apply matches the plan
  ansible.builtin.assert:
    that:
      - applied is changed
      - applied.sql == planned.sql
      - applied.plan_digest == planned.plan_digest
      - applied.counts == planned.counts
      - applied.diff is not defined
      - ansible_facts.pg_role_reconcile.sql == applied.sql

- name: Query the catalog
  ansible.builtin.include_role:
    name: setup_postgresql
    tasks_from: sql
  vars:
    sql:
      - >-
        SELECT has_table_privilege('app', 'inventory.items', 'SELECT'),
        has_table_privilege('app', 'inventory.items', 'DELETE'),
        has_table_privilege('pgloader_pg', 'inventory.items', 'SELECT'),
        has_table_privilege('pgloader_pg', 'inventory.items', 'DELETE'),
        shobj_description('app'::regrole, 'pg_authid')

- name: Assert that the database matches the manifest
  ansible.builtin.assert:
    that:
      - sql_rows == [[true, false, true, false, 'Order service']]

- name: Plan again
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  check_mode: true
  diff: true
  register: planned_again

- name: Apply again
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  register: applied_again

- name: Assert that the second run changes nothing
  ansible.builtin.assert:
    that:
      - planned_again is not changed
      - planned_again.sql == []
      - planned_again.diff is not defined or planned_again.diff == []
      - applied_again is not changed
      - applied_again.sql == []
