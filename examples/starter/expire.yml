---
- name: Revoke expired access in all databases
  ansible.builtin.import_playbook: pg_access.reconcile.revoke_expired
  vars:
    pg_access_hosts: clusters
