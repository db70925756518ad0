---
- name: Grant a privilege to the legacy login manually
  ansible.builtin.include_role:
    name: setup_postgresql
    tasks_from: sql
  vars:
    sql:
      - GRANT UPDATE, DELETE ON inventory.items TO pgloader_pg

- name: Apply with the override
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles:
        - "{{ manifest.roles[0] }}"
        - "{{ manifest.roles[1] | combine({'privilege_reconciliation': 'additive'}) }}"
      memberships: "{{ manifest.memberships }}"
  register: kept

- name: Assert that the privileges are kept and counted
  ansible.builtin.assert:
    that:
      - kept is not changed
      - kept.sql == []
      - kept.suppressed_revoke_count == 2
      - kept.suppressed_revokes | map(attribute='role') | unique | list == ['pgloader_pg']
      - kept.counts.suppressed_revokes['pgloader_pg'] == 2
      - ansible_facts.pg_role_reconcile.suppressed_revoke_count == 2

- name: Apply without the override
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  register: revoked

- name: Assert that the kept privileges are revoked
  ansible.builtin.assert:
    that:
      - revoked is changed
      - revoked.sql | select('search', 'REVOKE') | list == revoked.sql
      - revoked.suppressed_revoke_count == 0
