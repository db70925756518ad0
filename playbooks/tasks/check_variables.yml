---
- name: Check the sources of the variables
  ansible.builtin.import_tasks: check_sources.yml

- name: Reject references to undefined variables
  ansible.builtin.import_tasks: reject_undefined.yml
