---
- name: Check the sources of the variables
  ansible.builtin.import_tasks: check_sources.yml

- name: Evaluate the variables
  ansible.builtin.import_tasks: evaluate_variables.yml
