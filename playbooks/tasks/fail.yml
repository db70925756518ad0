---
# Fail with the message in _error, unless it is empty. ansible-core 2.19 and later print the message of a task that
# fails by itself twice, so the playbooks do not use ansible.builtin.fail.
- name: Report any error
  ansible.builtin.debug:
    msg: "{{ _error }}"
  when: _error | length > 0
  failed_when: true
