---
# Grant a login temporary membership in a group, or renew an active one.
#
#   ansible-playbook pg_access.reconcile.grant_temporary_access -e login_db=shop -e manifest=access/shop.yml \
#     -e group=shop_editor -e member=alice -e duration=2h -e reason=INC-4711
#
# For a cluster, set databases instead of login_db.
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Grant temporary access
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: >-
      {{ _pg_access_connection_inputs + _pg_access_manifest_inputs
         + ['approved_by', 'awx_job_id', 'duration', 'group', 'member', 'reason', 'requested_by'] }}
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Grant the temporary membership
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_temporary_access:
        manifest: "{{ _pg_access_manifests if manifest is defined else omit }}"
        manifest_format: "{{ manifest_format | default(omit) }}"
        databases: "{{ _pg_access_databases if databases is defined else omit }}"
        exclude_databases: "{{ omit if _pg_access_excluded_databases == [] else _pg_access_excluded_databases }}"
        group: "{{ group | mandatory('The group variable is required. Add -e group=GROUP.') }}"
        member: >-
          {{ omit if awx_job_id is defined
             else member | mandatory('The member variable is required. Add -e member=LOGIN.') }}
        duration: "{{ duration | mandatory('The duration variable is required. Add -e duration=2h, for example.') }}"
        renew: true
        # Ansible reads the survey answer 0123 as 83. For a reason that is not a string, the module asks the AWX API.
        reason: >-
          {{ reason if awx_job_id is defined and reason is defined and reason is not string
             else reason | default('', true) | string }}
        requested_by: "{{ requested_by | default(lookup('ansible.builtin.env', 'USER')) }}"
        approved_by: "{{ approved_by | default(omit) }}"
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
