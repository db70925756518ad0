---
# Fail with the message in _pg_access_error, unless it is empty. Any SQL in _pg_access_sql comes last either way.
- name: End with the next step
  block:
    - name: Report any error
      ansible.builtin.fail:
        msg: "{{ _pg_access_error }}"
      when: _pg_access_error | length > 0
  always:
    - name: Print any suggested SQL
      ansible.builtin.debug:
        msg: "{{ _pg_access_sql | pg_access.reconcile._print_sql(inventory_hostname) }}"
      when: _pg_access_sql | length > 0
