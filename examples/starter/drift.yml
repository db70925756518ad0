---
- name: Fail if a run would change anything, an assertion does not hold, or any access is undeclared
  ansible.builtin.import_playbook: pg_access.reconcile.check_drift
  vars:
    pg_access_hosts: clusters
    login_user: access_reader
    plan_for: "{{ admin_login }}"
