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
    _pg_access_inputs: [databases, exclude_databases, manifest]
    _pg_access_checked: >-
      {{ lookup('pg_access.reconcile._check_assertions', *_pg_access_manifests,
                exclude_databases=_pg_access_excluded_databases,
                databases=_pg_access_databases if databases is defined else none) }}
  tasks:
    - name: Evaluate the variables
      ansible.builtin.import_tasks: tasks/evaluate_variables.yml

    - name: Report the limits of an offline check
      ansible.builtin.debug:
        msg: Undeclared privileges, table owners, functions, views and foreign keys are not evaluated without a server.

    - name: Evaluate the assertions
      ansible.builtin.assert:
        that: _pg_access_failures | length == 0
        fail_msg: "{{ _pg_access_failures }}"
        success_msg: >-
          {{ 'All assertions passed (%s).' % _pg_access_checked.assertions if not _pg_access_checked.unevaluated else
             'Assertions with must need a server, and were not evaluated (%s). All others passed (%s).'
             % (_pg_access_checked.unevaluated, _pg_access_checked.assertions) }}
      vars:
        _pg_access_failures: "{{ _pg_access_checked.failures }}"
