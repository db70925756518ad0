---
# Export the roles and privileges of a database as a manifest, or those of a cluster as a directory.
#
#   ansible-playbook pg_access.reconcile.export -e login_db=shop
#   ansible-playbook pg_access.reconcile.export -e 'databases=*' -e dest=access
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Export a PostgreSQL database as a manifest
  hosts: "{{ _hosts | pg_access.reconcile._require_hosts(groups, _hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _inputs: >-
      {{ _connection_inputs + ['databases', 'dest', 'exclude_databases', 'ignore_roles', 'roles', 'schemas', 'wildcards'] }}
    # Hosts often have databases of the same name.
    _host: "{{ '' if inventory_hostname == 'localhost' else inventory_hostname | replace('/', '%2F') ~ '-' }}"
    # The prefix keeps the default from overwriting a handwritten manifest.
    _dest: "{{ dest | default('exported-' ~ _host ~ ('cluster' if databases is defined else '{database}.yml')) }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Export roles and privileges
      module_defaults:
        group/pg_access.reconcile.all: "{{ _connection_options }}"
      pg_access.reconcile.pg_role_export:
        databases: >-
          {{ omit if databases is undefined
             else _database_names or query('pg_access.reconcile._database_names', _databases) }}
        exclude_databases: "{{ _excluded_databases | default(omit, true) }}"
        schemas: "{{ schemas | default(omit) }}"
        roles: "{{ roles | default(omit) }}"
        ignore_roles: "{{ ignore_roles | default(omit) }}"
        wildcards: "{{ wildcards | default(omit) }}"
        dest: "{{ _dest if _dest is match('[/~]') else _cwd ~ _dest }}"
      register: _result
      failed_when: _result is failed and _result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
