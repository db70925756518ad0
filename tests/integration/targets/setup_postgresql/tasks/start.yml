---
- name: Create a directory for the server's output
  ansible.builtin.tempfile:
    state: directory
    prefix: pgar-integration-
  register: setup_postgresql_directory

- name: Fetch the server
  ansible.builtin.command:
    argv:
      - "{{ ansible_python_interpreter }}"
      - "{{ role_path }}/../../../support/servers.py"
      - prepare
      - "{{ setup_postgresql_version }}"
  environment: "{{ setup_postgresql_environment }}"
  vars: &environment
    setup_postgresql_environment: >-
      {{ {"PG_SERVERS_DIR": setup_postgresql_servers} if setup_postgresql_servers else {} }}
  changed_when: false

- name: Start the server, which runs until its launcher exits
  ansible.builtin.shell:
    cmd: >-
      echo $$ > pid;
      exec {{ ansible_python_interpreter | quote }} {{ (role_path ~ "/../../../support/servers.py") | quote }}
      run {{ setup_postgresql_version }} --settings {{ setup_postgresql_settings | quote }} > address 2> problem
    chdir: "{{ setup_postgresql_directory.path }}"
  environment: "{{ setup_postgresql_environment }}"
  vars: *environment
  async: 3600
  poll: 0
  changed_when: true

- name: Wait for the server to report its address
  ansible.builtin.slurp:
    src: "{{ setup_postgresql_directory.path }}/address"
  register: setup_postgresql_address
  until: "'PGPORT=' in (setup_postgresql_address.content | default('') | b64decode)"
  retries: 60
  delay: 1

- name: Save the address as connection options
  ansible.builtin.set_fact:
    postgresql:
      login_host: "{{ setup_postgresql_words | regex_search('PGHOST=(\\S+)', '\\1') | first }}"
      login_port: "{{ setup_postgresql_words | regex_search('PGPORT=(\\d+)', '\\1') | first | int }}"
      login_user: postgres
      login_db: postgres
  vars:
    setup_postgresql_words: "{{ setup_postgresql_address.content | b64decode }}"
