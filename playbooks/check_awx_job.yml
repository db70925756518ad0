---
# Stop an AWX job that has variables from an untrusted source. Outside AWX, this playbook does nothing.
# Import it before any other play:
#
#   - import_playbook: pg_access.reconcile.check_awx_job
#
# The check is not a task, because Ansible acts on variables such as ansible_connection before it runs one. It is a
# filter, because a variable can shadow the lookup function.
- name: Check the AWX job
  hosts: "{{ 'localhost' | pg_access.reconcile._check_awx_job }}"
  gather_facts: false
  tasks: []
