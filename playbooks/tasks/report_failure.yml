---
# Fail if the result in _pg_access_result is an error, without dumping the findings that repeat its message.
- name: Report the module's error
  ansible.builtin.import_tasks: fail.yml
  vars:
    _pg_access_newline: "\n"
    _pg_access_error: >-
      {{ _pg_access_result.msg ~ _pg_access_newline ~ 'Error code: ' ~ _pg_access_result.error_code
         if _pg_access_result.error_code is defined else '' }}
    _pg_access_sql: "{{ _pg_access_result.suggested_sql | default('') }}"
