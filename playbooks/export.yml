---
# Export the roles and privileges of a database as a manifest, or those of a cluster as a directory.
#
#   ansible-playbook pg_access.reconcile.export -e login_db=shop
#   ansible-playbook pg_access.reconcile.export -e 'databases=*' -e dest=access
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Export a PostgreSQL database as a manifest
  hosts: "{{ pg_access_hosts | default('localhost') | pg_access.reconcile._require_hosts(groups) }}"
  gather_facts: false
  vars:
    # Resolve relative paths against the current directory, because the playbook is inside the collection.
    _cwd: "{{ lookup('ansible.builtin.env', 'PWD') }}/"
    # Hosts often have databases of the same name.
    _host: "{{ '' if inventory_hostname == 'localhost' else inventory_hostname | replace('/', '%2F') ~ '-' }}"
    # The prefix keeps the default from overwriting a handwritten manifest.
    _dest: "{{ dest | default('exported-' ~ _host ~ ('cluster' if databases is defined else '{database}.yml')) }}"
  tasks:
    - name: Reject facts that are named like variables
      ansible.builtin.import_tasks: tasks/reject_facts.yml
      vars:
        _inputs: [databases, dest, exclude_databases, ignore_roles, login_db, login_host, login_port, login_user,
                  pg_access_hosts, roles, schemas, state_db, state_owner, wildcards]

    - name: Export roles and privileges
      pg_access.reconcile.pg_role_export:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        databases: "{{ databases.split(',') if databases | default(none) is string else databases | default(omit) }}"
        exclude_databases: >-
          {{ exclude_databases.split(',') if exclude_databases | default(none) is string
             else exclude_databases | default(omit) }}
        schemas: "{{ schemas | default(omit) }}"
        roles: "{{ roles | default(omit) }}"
        ignore_roles: "{{ ignore_roles | default(omit) }}"
        wildcards: "{{ wildcards | default(omit) }}"
        dest: "{{ _dest if _dest is match('[/~]') else _cwd ~ _dest }}"
      register: _result
      failed_when: _result is failed and _result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
