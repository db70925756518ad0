---
- name: Plan or apply the manifest
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Reconcile roles, privileges and passwords
      pg_access.reconcile.pg_role_reconcile:
        state_db: "{{ state_db }}"
        manifest: "{{ manifest }}"
        databases: "{{ databases }}"
        exclude_databases: "{{ exclude_databases }}"
        plan: "{{ plan }}"
        passwords: "{{ passwords }}"
        fingerprint_key: "{{ fingerprint_key }}"
