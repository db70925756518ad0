---
# ansible-playbook pg_access.reconcile.check_guarantees -e manifest=access/shop.yml
- name: Check the assertions of a manifest without a server
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    # One path or a list, from where the command runs.
    _paths: "{{ [manifest | mandatory('Add -e manifest=FILE.')] | flatten }}"
    _folder: "{{ lookup('ansible.builtin.env', 'PWD') }}"
    _files: "{{ _paths | map('regex_replace', '^(?!/)', _folder ~ '/') }}"
    _parts: "{{ lookup('pg_access.reconcile._manifest_files', *_files) }}"
  tasks:
    - name: Say what a manifest alone does not show
      ansible.builtin.debug:
        msg: "Not judged: privileges that the manifest does not give, owners of tables, functions, views and foreign keys."

    - name: Judge the assertions
      ansible.builtin.assert:
        that: _broken | length == 0
        fail_msg: "{{ _broken }}"
        success_msg: "All assertions are true ({{ _parts.values() | map('from_yaml') | map(attribute='assertions', default=[]) | flatten | length }})."
      vars:
        _broken: "{{ _parts | pg_access.reconcile.broken_guarantees }}"
