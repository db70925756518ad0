---
# Evaluate the assertions of a manifest without connecting to a server, for example in CI.
#
#   ansible-playbook pg_access.reconcile.check_assertions -e manifest=access/shop.yml
- name: Check the assertions of a manifest
  hosts: "{{ 'localhost' | pg_access.reconcile._require_hosts(groups) }}"
  connection: local
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _inputs: [databases, exclude_databases, manifest]
    _checked: >-
      {{ lookup('pg_access.reconcile._check_assertions', *_manifests, exclude_databases=_excluded_databases,
                databases=_databases if databases is defined else none) }}
  tasks:
    - name: Evaluate the variables
      ansible.builtin.import_tasks: tasks/evaluate_variables.yml

    - name: Report the limits of an offline check
      ansible.builtin.debug:
        msg: Undeclared privileges, table owners, functions, views and foreign keys are not evaluated without a server.

    - name: Evaluate the assertions
      ansible.builtin.assert:
        that: _failures | length == 0
        fail_msg: "{{ _failures }}"
        success_msg: "All assertions passed ({{ _assertions | length }})."
      vars:
        _assertions: "{{ _checked.contents | map('from_yaml') | map(attribute='assertions', default=[]) | flatten }}"
        _failures: "{{ _checked.failures }}"
