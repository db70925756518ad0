---
- name: Compare the privileges on a table with a manifest
  pg_access.reconcile.pg_access_info:
    roles: [app]
    tables: [sales.orders]
    manifest:
      schemas: [{name: sales}]
      roles: [{name: app, login: true}]
      grants:
        - {role: app, privileges: [SELECT], object: {type: table, schema: sales, name: orders}}
  check_mode: "{{ item }}"
  loop: [false, true]
  register: access

- name: Verify that both modes report the undeclared privilege, and that neither revokes it
  ansible.builtin.assert:
    that:
      - access is not changed
      - access.results[0].privileges == access.results[1].privileges
      - >-
        access.results[0].privileges | items2dict(key_name='privilege', value_name='status')
        == {'SELECT': 'declared', 'DELETE': 'undeclared'}

- name: Ask about a role that does not exist
  pg_access.reconcile.pg_access_info:
    roles: [nobody]
  register: missing
  ignore_errors: true

- name: Verify the error code
  ansible.builtin.assert:
    that: missing.error_code == 'object_missing'
