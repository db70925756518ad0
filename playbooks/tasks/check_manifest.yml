---
# Plan in check mode, and register the result as _pg_access_check even if the task fails.
- name: Compare the databases with their manifests
  connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
  module_defaults:
    group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
  pg_access.reconcile.pg_role_reconcile:
    expected_system_identifier: "{{ expected_system_identifier | default(omit) }}"
    plan_for: "{{ plan_for | default(omit) }}"
    reconciliation_mode: "{{ reconciliation_mode | default(omit) }}"
    adopt_schema_owners: "{{ adopt_schema_owners | default(omit) }}"
    max_revokes: "{{ max_revokes | default(omit) }}"
    max_member_removals: "{{ max_member_removals | default(omit) }}"
    passwords: "{{ passwords | default(omit) }}"
    fingerprint_key: "{{ fingerprint_key | default(omit) }}"
    manifest: "{{ _pg_access_manifests if manifest is defined else omit }}"
    manifest_format: "{{ manifest_format | default(omit) }}"
    databases: "{{ _pg_access_databases if databases is defined else omit }}"
    exclude_databases: "{{ _pg_access_excluded_databases | default(omit, true) }}"
    plan: "{{ _pg_access_plan | default(omit, true) }}"
    facts: false
  check_mode: true
  register: _pg_access_check
  # The playbook reports a failure later, without dumping the result. Errors in the arguments bypass failed_when.
  failed_when: false
  ignore_errors: true
