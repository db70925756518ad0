---
# Grant a login temporary membership in a group, or renew an active one.
#
#   ansible-playbook pg_access.reconcile.grant_temporary_access -e manifest=access/shop.yml \
#     -e group=shop_editor -e member=alice -e duration=2h -e reason=INC-4711
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Grant temporary access
  hosts: "{{ pg_access_hosts | default('localhost') | pg_access.reconcile._require_hosts(groups) }}"
  gather_facts: false
  vars:
    # Resolve relative paths against the current directory, because the playbook is inside the collection.
    _cwd: "{{ lookup('ansible.builtin.env', 'PWD') }}/"
    _manifests: >-
      {{ [manifest | mandatory('The manifest variable is required. Add -e manifest=FILE.')]
         | flatten | map('regex_replace', '^(?!/)', _cwd) }}
    # Unless the environment selects a database, access/shop.yml implies the database shop.
    _default_db: >-
      {{ '' if lookup('ansible.builtin.env', 'PGDATABASE') or lookup('ansible.builtin.env', 'PGSERVICE')
         else _manifests | first | regex_replace('/$', '') | basename | splitext | first }}
  tasks:
    - name: Reject facts that are named like variables
      ansible.builtin.import_tasks: tasks/reject_facts.yml
      vars:
        _inputs: [approved_by, awx_job_id, duration, group, login_db, login_host, login_port, login_user, manifest,
                  member, pg_access_hosts, reason, requested_by, state_db, state_owner]

    - name: Grant the temporary membership
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      pg_access.reconcile.pg_temporary_access:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(_default_db) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        manifest: "{{ _manifests }}"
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
      register: _result
      failed_when: _result is failed and _result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
