---
# Revoke a temporary membership before it expires. In AWX, member defaults to the user who launches the job.
#
#   ansible-playbook pg_access.reconcile.revoke_temporary_access -e group=shop_editor -e member=alice
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Revoke temporary access
  hosts: "{{ pg_access_hosts | default('localhost') | pg_access.reconcile._require_hosts(groups) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  tasks:
    - name: Reject facts that are named like variables
      ansible.builtin.import_tasks: tasks/reject_facts.yml
      vars:
        _inputs: [awx_job_id, group, member]

    - name: Revoke the temporary membership
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      pg_access.reconcile.pg_temporary_access:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_password: "{{ login_password | default(omit) }}"
        login_db: "{{ login_db | default(state_db) | default('postgres') }}"
        session_role: "{{ session_role | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        group: "{{ group | mandatory('The group variable is required. Add -e group=GROUP.') }}"
        member: >-
          {{ member | default('') if awx_job_id is defined
             else member | mandatory('The member variable is required. Add -e member=LOGIN.') }}
        state: absent
      register: _result
      failed_when: _result is failed and _result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
