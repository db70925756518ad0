---
# Any module on a managed host can return any fact, which Ansible turns into a variable. Facts reach these playbooks from
# an earlier play or from the fact cache. _inputs lists the variables that the playbook reads.
- name: Check that no fact sets a variable of this playbook
  ansible.builtin.import_tasks: fail.yml
  when: ansible_facts | list | intersect(_inputs + ['omit']) | length > 0
  vars:
    _error: >-
      facts of host "{{ inventory_hostname }}" cannot set variables of this playbook:
      {{ ansible_facts | list | intersect(_inputs + ['omit']) | sort | join(', ') }}
