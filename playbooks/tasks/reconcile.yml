---
# The apply and the checks share this task, so that a variable cannot reach one and miss the other. The playbook adds the
# options in _pg_access_own_options. The result is registered as _pg_access_result even if the task fails.
- name: "{{ 'Compare the databases with their manifests' if _pg_access_only_checks else 'Reconcile roles, privileges and passwords' }}"
  connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
  module_defaults:
    group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
  pg_access.reconcile.pg_role_reconcile:
    plan_for: "{{ plan_for | default(omit) }}"
    reconciliation_mode: "{{ reconciliation_mode | default(omit) }}"
    adopt_schema_owners: "{{ adopt_schema_owners | default(omit) }}"
    max_revokes: "{{ max_revokes | default(omit) }}"
    max_member_removals: "{{ max_member_removals | default(omit) }}"
    passwords: "{{ passwords | default(omit) }}"
    fingerprint_key: "{{ fingerprint_key | default(omit) }}"
    update_password: "{{ update_password | default(omit) }}"
    allow_cleartext: "{{ allow_cleartext | default(omit) }}"
    allow_verifier_logging: "{{ allow_verifier_logging | default(omit) }}"
    manifest: "{{ _pg_access_manifests if manifest is defined else omit }}"
    manifest_format: "{{ manifest_format | default(omit) }}"
    databases: "{{ _pg_access_databases if databases is defined else omit }}"
    exclude_databases: "{{ omit if _pg_access_excluded_databases == [] else _pg_access_excluded_databases }}"
    _role_options: "{{ _pg_access_own_options }}"
  register: _pg_access_result
  # The playbook reports a failure later, without dumping the result. Errors in the arguments bypass failed_when.
  failed_when: not _pg_access_only_checks and _pg_access_result is failed and _pg_access_result.error_code is undefined
  ignore_errors: "{{ _pg_access_only_checks }}"
