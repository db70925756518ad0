---
- name: Stop the server
  ansible.builtin.shell:
    cmd: |
      kill "$(cat pid)"
      while kill -0 "$(cat pid)" 2> /dev/null; do sleep 0.1; done
      cat problem
    chdir: "{{ setup_postgresql_directory.path }}"
  changed_when: true

- name: Remove its directory
  ansible.builtin.file:
    path: "{{ setup_postgresql_directory.path }}"
    state: absent
