---
# Revoke access whose recorded expiry has passed. Run this playbook on a schedule.
# One run covers every database of the cluster, whatever the values of databases and exclude_databases.
#
#   ansible-playbook pg_access.reconcile.revoke_expired
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Revoke expired access
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_connection_inputs }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Enforce recorded expiries
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_role_reconcile:
        login_db: "{{ login_db | default(state_db, true) | default('postgres') }}"
        reconciliation_mode: expired_only
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
