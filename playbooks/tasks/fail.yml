---
# Fail with the message in _error, unless it is empty. Any SQL in _sql comes last either way.
- name: End with the next step
  block:
    - name: Report any error
      ansible.builtin.fail:
        msg: "{{ _error }}"
      when: _error | length > 0
  always:
    - name: Print any suggested SQL
      ansible.builtin.debug:
        msg: "{{ _sql | pg_access.reconcile._print_sql(inventory_hostname) }}"
      when: _sql | length > 0
