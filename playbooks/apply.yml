---
# Apply the manifests, with the variables that check_pull_request and check_drift read. Add --check to see the plan.
#
#   ansible-playbook pg_access.reconcile.apply -e login_db=shop -e manifest=access/shop.yml
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Manage access to PostgreSQL
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: "{{ _pg_access_plan_inputs + ['lock_timeout', 'output_dir', 'plan', 'statement_timeout', 'trial_apply'] }}"
    _pg_access_only_checks: false
    _pg_access_own_options:
      plan: "{{ _pg_access_given_plan if plan is defined else omit }}"
      output_dir: "{{ output_dir | pg_access.reconcile._from_cwd if output_dir is defined else omit }}"
      trial_apply: "{{ trial_apply | default(omit) }}"
      lock_timeout: "{{ lock_timeout | default(omit) }}"
      statement_timeout: "{{ statement_timeout | default(omit) }}"
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Apply the manifests
      ansible.builtin.import_tasks: tasks/reconcile.yml

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
