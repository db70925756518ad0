---
# Revoke a temporary membership before it expires. In AWX, member defaults to the user who launches the job.
#
#   ansible-playbook pg_access.reconcile.revoke_temporary_access -e group=shop_editor -e member=alice
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Revoke temporary access
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_connection_inputs + ['awx_job_id', 'group', 'member'] }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Revoke the temporary membership
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_temporary_access:
        login_db: "{{ login_db | default(state_db, true) | default('postgres') }}"
        group: "{{ group | mandatory('The group variable is required. Add -e group=GROUP.') }}"
        member: >-
          {{ member | default('') if awx_job_id is defined
             else member | mandatory('The member variable is required. Add -e member=LOGIN.') }}
        state: absent
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
