---
# To "default" and "is defined", a variable that refers to an undefined one looks like a variable that is not set.
# This action evaluates each variable that is set, and so fails with the name of the undefined one.
- name: Check that no variable of this playbook refers to an undefined one
  ansible.builtin.validate_argument_spec:
    argument_spec: "{{ dict(_inputs | product([{'type': 'raw'}])) }}"
