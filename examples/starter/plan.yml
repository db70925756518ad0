---
- name: Print the plan and write comment.md, with the read-only login
  ansible.builtin.import_playbook: pg_access.reconcile.check_pull_request
  vars:
    pg_access_hosts: clusters
    login_user: access_reader
    plan_for: "{{ admin_login }}"
