---
# Write the plan as a Markdown comment, and fail if an assertion fails or if more than a guard would stop an apply.
# This playbook changes nothing in the database.
#
#   ansible-playbook pg_access.reconcile.check_pull_request -e login_db=shop -e manifest=access/shop.yml
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Check a pull request
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_plan_inputs + ['plan'] }}"
    # This is needed before the variables are checked, which fails if plan cannot be evaluated.
    _pg_access_has_plan: >-
      {{ lookup('ansible.builtin.varnames', '^plan$', wantlist=true) | length > 0
         and not lookup('pg_access.reconcile._variable_errors', 'plan', wantlist=true) }}
    _pg_access_plan: "{{ _pg_access_cwd ~ lookup('ansible.builtin.vars', 'plan') if _pg_access_has_plan | bool else '' }}"
    _pg_access_only_checks: true
    _pg_access_own_options: {facts: false, plan: "{{ _pg_access_plan | default(omit, true) }}"}
    _pg_access_comment_file: "{{ _pg_access_cwd }}comment.md"
  tasks:
    - name: Check the sources of the variables
      ansible.builtin.import_tasks: tasks/check_sources.yml

    - name: Check the name of the plan file, which is replaced
      ansible.builtin.import_tasks: tasks/fail.yml
      vars:
        _pg_access_error: plan must be a file name that ends in .plan, without a directory
      when:
        - _pg_access_has_plan | bool
        - plan is not match('[^/$]+[.]plan$')

    - name: Discard files that this job did not write  # noqa: run-once[task]
      ansible.builtin.file:
        path: "{{ _pg_access_file }}"
        state: absent
      loop: "{{ [_pg_access_plan, _pg_access_comment_file] | select('ansible.builtin.file') | list }}"
      loop_control:
        loop_var: _pg_access_file
      run_once: true
      check_mode: false
      delegate_to: localhost
      connection: local
      vars:
        ansible_become: false

    # This comes after the files are discarded, so that a failed job cannot leave an earlier comment to be posted.
    - name: Evaluate the variables
      ansible.builtin.import_tasks: tasks/evaluate_variables.yml

    - name: Make a plan
      ansible.builtin.import_tasks: tasks/reconcile.yml
      check_mode: true
      ignore_unreachable: true

    - name: Write the comment  # noqa: run-once[task]
      ansible.builtin.copy:
        dest: "{{ _pg_access_comment_file }}"
        mode: "0644"
        content: >-
          {{ ansible_play_hosts_all | zip(_pg_access_results) | items2dict(key_name=0, value_name=1)
             | pg_access.reconcile._pull_request_comment }}
      run_once: true
      check_mode: false
      delegate_to: localhost
      connection: local
      vars:
        ansible_become: false
        _pg_access_results: >-
          {{ ansible_play_hosts_all | map('extract', hostvars) | map(attribute='_pg_access_result', default={}) | list }}

    - name: Fail unless the plan can be applied and all assertions hold
      ansible.builtin.import_tasks: tasks/fail.yml
      vars:
        _pg_access_error: "{{ _pg_access_result | pg_access.reconcile._check_problems }}"
        _pg_access_sql: "{{ _pg_access_result.suggested_sql | default('') }}"
