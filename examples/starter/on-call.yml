---
# The requester comes from the CI system, and every other value from the form. Lookups keep them from being evaluated.
- name: Grant temporary access to the login of whoever started the job
  ansible.builtin.import_playbook: pg_access.reconcile.grant_temporary_access
  vars:
    pg_access_hosts: clusters
    requested_by: "{{ lookup('ansible.builtin.env', 'REQUESTER') }}"
    member: >-
      {{ (ci_users[requested_by] if requested_by in ci_users else undef())
         | mandatory('user "' ~ requested_by ~ '" has no login. Add it to ci_users in inventory.yml.') }}
    group: "{{ lookup('ansible.builtin.env', 'ACCESS_GROUP') }}"
    duration: "{{ lookup('ansible.builtin.env', 'DURATION') }}"
    reason: "{{ lookup('ansible.builtin.env', 'REASON') }}"
