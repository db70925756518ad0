---
# Fail if a database differs from its manifest, an assertion fails, or a complete manifest leaves any access undeclared.
# This playbook changes nothing in the databases. With output_dir, it writes the files for an access review.
#
#   ansible-playbook pg_access.reconcile.check_drift -e login_db=shop -e manifest=access/shop.yml
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Check for drift
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_plan_inputs + ['output_dir'] }}"
    _pg_access_only_checks: true
    _pg_access_own_options:
      facts: false
      output_dir: "{{ output_dir | pg_access.reconcile._from_cwd if output_dir is defined else omit }}"
      # An inventory gives the apply the same directory, whose scripts may be attached to a change ticket.
      _reports_only: true
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Make a plan
      ansible.builtin.import_tasks: tasks/reconcile.yml
      check_mode: true

    - name: Fail if there is drift, or no plan
      ansible.builtin.import_tasks: tasks/fail.yml
      vars:
        _pg_access_error: "{{ _pg_access_result | pg_access.reconcile._check_problems(drift=true) }}"
        _pg_access_sql: "{{ _pg_access_result.suggested_sql | default('') }}"

    - name: Say what the check has covered
      ansible.builtin.debug:
        msg: "No drift in {{ _pg_access_result.scope }}"
