---
- name: Apply a manifest with two errors
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      roles:
        - {name: new_role}
      grants:
        - {role: new_role, privileges: SELECT, object: {type: table, schema: inventory, nmae: items}}
        - {role: new_role, privileges: SELCT, object: {type: table, schema: inventory, name: items}}
  register: refused
  ignore_errors: true

- name: Assert that both errors are reported with their paths
  ansible.builtin.assert:
    that:
      - refused is failed
      - refused is not changed
      - refused.error_code == 'manifest_invalid'
      - refused.findings | map(attribute='path') | select('match', 'grants\\[0\\]\\.object') | length > 0
      - refused.findings | map(attribute='path') | select('match', 'grants\\[1\\]') | length > 0
      - "'SELECT' in (refused.findings | string)"

- name: Reference a table that does not exist
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      roles:
        - {name: new_role}
      grants:
        - {role: new_role, privileges: SELECT, object: {type: table, schema: inventory, name: nowhere}}
  register: missing_object
  ignore_errors: true

- name: Connect to an unreachable server
  pg_access.reconcile.pg_role_reconcile:
    login_host: /nowhere
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  register: unreachable
  ignore_errors: true

- name: Query the role that the failed runs must not have created
  ansible.builtin.include_role:
    name: setup_postgresql
    tasks_from: sql
  vars:
    sql:
      - SELECT rolname FROM pg_roles WHERE rolname = 'new_role'

- name: Assert that each failure has its error code and nothing was applied
  ansible.builtin.assert:
    that:
      - missing_object is failed
      - missing_object.error_code == 'object_missing'
      - unreachable is failed
      - unreachable.error_code == 'connection_failed'
      - sql_rows == []
