---
# To "default" and "is defined", a variable that refers to an undefined one looks like a variable that is not set, and
# Ansible reports other errors together with the values around them. No task may evaluate a variable before this one.
- name: Fail if a variable of this playbook cannot be evaluated
  ansible.builtin.fail:
    msg: "{{ _errors | join(_newline) }}"
  when: _errors | length > 0
  vars:
    _errors: "{{ query('pg_access.reconcile._variable_errors', *_inputs) }}"
    _newline: "\n"
