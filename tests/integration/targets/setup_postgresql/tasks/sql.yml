---
- name: Run SQL
  ansible.builtin.command:
    argv:
      - "{{ ansible_python_interpreter }}"
      - "{{ role_path }}/files/sql.py"
      - "host={{ postgresql.login_host }} port={{ postgresql.login_port }} user=postgres dbname={{ sql_database | default('postgres') }}"
    stdin: "{{ sql | to_json }}"
  register: setup_postgresql_sql
  changed_when: true

- name: Save the rows of the last statement
  ansible.builtin.set_fact:
    sql_rows: "{{ setup_postgresql_sql.stdout | from_json }}"
