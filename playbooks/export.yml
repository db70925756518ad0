---
# Export the roles and privileges of a database as a manifest, or those of a cluster as a directory.
#
#   ansible-playbook pg_access.reconcile.export -e login_db=shop
#   ansible-playbook pg_access.reconcile.export -e 'databases=*' -e dest=access
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Export a PostgreSQL database as a manifest
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: >-
      {{ _pg_access_connection_inputs
         + ['databases', 'dest', 'exclude_databases', 'ignore_roles', 'roles', 'schemas', 'wildcards'] }}
    # Hosts often have databases of the same name.
    _pg_access_host: "{{ '' if inventory_hostname == 'localhost' else inventory_hostname | replace('/', '%2F') ~ '-' }}"
    _pg_access_dest: >-
      {{ dest | default('exported-' ~ _pg_access_host ~ ('cluster' if databases is defined else '{database}.yml')) }}
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Export roles and privileges
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_role_export:
        databases: >-
          {{ omit if databases is undefined else databases if not databases
             else _pg_access_database_names
                  or lookup('pg_access.reconcile._database_names', _pg_access_databases, wantlist=true) }}
        exclude_databases: "{{ omit if _pg_access_excluded_databases == [] else _pg_access_excluded_databases }}"
        schemas: "{{ schemas | default(omit) }}"
        roles: "{{ roles | default(omit) }}"
        ignore_roles: "{{ ignore_roles | default(omit) }}"
        wildcards: "{{ wildcards | default(omit) }}"
        dest: "{{ _pg_access_dest if _pg_access_dest is match('~') else _pg_access_dest | pg_access.reconcile._from_cwd }}"
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
