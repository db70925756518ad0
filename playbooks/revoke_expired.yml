---
# Revoke access whose recorded expiry has passed. Run this playbook on a schedule.
# Roles and memberships are cluster-wide, but expired privileges are revoked only in login_db.
#
#   ansible-playbook pg_access.reconcile.revoke_expired
- name: Revoke expired access
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Enforce recorded expiries
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(state_db) | default('postgres') }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        reconciliation_mode: expired_only
