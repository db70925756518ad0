---
# Show the roles that can access a table, or the privileges of a role.
#
#   ansible-playbook pg_access.reconcile.who_can -e login_db=shop -e table=orders.items
#   ansible-playbook pg_access.reconcile.who_can -e 'databases=*' -e role=app
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Show effective access
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_connection_inputs + _pg_access_manifest_inputs + ['role', 'table'] }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: List privileges and their sources
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_access_info:
        # Without the manifests of the databases, a comparison would call their privileges undeclared.
        manifest: >-
          {{ omit if manifest is undefined or (databases is defined and _pg_access_database_names)
             else _pg_access_manifests }}
        manifest_format: "{{ manifest_format | default(omit) }}"
        databases: "{{ (_pg_access_database_names or _pg_access_databases) if databases is defined else omit }}"
        exclude_databases: "{{ omit if _pg_access_excluded_databases == [] else _pg_access_excluded_databases }}"
        roles: "{{ role | default(omit, true) }}"
        tables: "{{ table | default(omit, true) }}"
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
