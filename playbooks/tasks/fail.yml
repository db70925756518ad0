---
- name: Report any error
  ansible.builtin.debug:
    msg: "{{ _error.splitlines() if _error.splitlines() | length > 1 and _result_format == 'json' else _error }}"
  when: _error | length > 0
  failed_when: true
  # Fail with the message in _error, unless it is empty. JSON would escape its line breaks. ansible-core 2.21 and later
  # print the message of ansible.builtin.fail twice. 2.19 and 2.20 do that for every module. All of them print the lines
  # above a failed task, so this comment is here.
  vars:
    _result_format: "{{ lookup('ansible.builtin.config', 'result_format', plugin_type='callback', plugin_name='default') }}"
