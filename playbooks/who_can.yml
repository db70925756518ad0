---
# Show the roles that can access a table, or the privileges of a role.
#
#   ansible-playbook pg_access.reconcile.who_can -e login_db=shop -e table=orders.items
#   ansible-playbook pg_access.reconcile.who_can -e 'databases=*' -e role=app
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Show effective access
  hosts: "{{ _hosts | pg_access.reconcile._require_hosts(groups, _hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _inputs: "{{ _connection_inputs + _manifest_inputs + ['role', 'table'] }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: List privileges and their sources
      module_defaults:
        group/pg_access.reconcile.all: "{{ _connection_options }}"
      pg_access.reconcile.pg_access_info:
        # Without the manifests of the databases, a comparison would call their privileges undeclared.
        manifest: "{{ omit if manifest is undefined or (databases is defined and _database_names) else _manifests }}"
        manifest_format: "{{ manifest_format | default(omit) }}"
        databases: "{{ (_database_names or _databases) if databases is defined else omit }}"
        exclude_databases: "{{ _excluded_databases | default(omit, true) }}"
        roles: "{{ role | default(omit, true) }}"
        tables: "{{ table | default(omit, true) }}"
      register: _result
      failed_when: _result is failed and _result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
