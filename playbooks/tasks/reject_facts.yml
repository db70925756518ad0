---
# Any module on a managed host can return any fact, which Ansible turns into a variable. Facts reach these playbooks from
# an earlier play or from the fact cache. _inputs lists the playbook's own variables.
- name: Check that no fact sets a variable of this playbook
  ansible.builtin.assert:
    that: ansible_facts | list | intersect(_names) | length == 0
    fail_msg: >-
      facts of host "{{ inventory_hostname }}" cannot set variables of this playbook:
      {{ ansible_facts | list | intersect(_names) | sort | join(', ') }}
    quiet: true
  vars:
    _names: "{{ _common_inputs + _inputs + ['omit'] }}"
