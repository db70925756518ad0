---
# Fail if the module whose result is in _result has failed, without dumping the findings that repeat its message.
- name: Report the module's error
  ansible.builtin.import_tasks: fail.yml
  vars:
    _newline: "\n"
    _error: "{{ _result.msg ~ _newline ~ 'Error code: ' ~ _result.error_code if _result.error_code is defined else '' }}"
    _sql: "{{ _result.suggested_sql | default('') }}"
