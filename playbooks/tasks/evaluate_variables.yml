---
# To "default" and "is defined", a variable that refers to an undefined one looks like a variable that is not set, and
# Ansible reports other errors together with the values around them. No task may evaluate a variable before this one.
- name: Fail if a variable of this playbook cannot be evaluated
  ansible.builtin.fail:
    msg: "{{ _pg_access_errors | join(_pg_access_newline) }}"
  when: _pg_access_errors | length > 0
  vars:
    _pg_access_errors: >-
      {{ lookup('pg_access.reconcile._unseen_variables', *_pg_access_inputs, wantlist=true)
         or lookup('pg_access.reconcile._variable_errors', *_pg_access_inputs, wantlist=true) }}
    _pg_access_newline: "\n"
