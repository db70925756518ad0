---
- name: Create a temporary directory
  ansible.builtin.tempfile:
    state: directory
  register: temp_dir

- name: Export in check mode
  pg_access.reconcile.pg_role_export:
    dest: "{{ temp_dir.path }}/access.yml"
  check_mode: true
  diff: true
  register: predicted

- name: Check whether the file exists
  ansible.builtin.stat:
    path: "{{ temp_dir.path }}/access.yml"
  register: file

- name: Assert that check mode reports a change without writing the file
  ansible.builtin.assert:
    that:
      - predicted is changed
      - not file.stat.exists
      - predicted.diff[0].after == predicted.yaml

- name: Export
  pg_access.reconcile.pg_role_export:
    dest: "{{ temp_dir.path }}/access.yml"
  register: exported

- name: Export again
  pg_access.reconcile.pg_role_export:
    dest: "{{ temp_dir.path }}/access.yml"
  register: again

- name: Inspect the file
  ansible.builtin.stat:
    path: "{{ temp_dir.path }}/access.yml"
  register: file

- name: Assert that the file is written once and readable only by its owner
  ansible.builtin.assert:
    that:
      - exported is changed
      - again is not changed
      - again.yaml == exported.yaml
      - exported.yaml == predicted.yaml
      - exported.yaml | from_yaml == exported.manifest
      - file.stat.mode == '0600'
      - "'not-for-any-output' not in exported | string"
      - exported.not_exported | map(attribute='reason') | list == ['password']

- name: Apply the file
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      - "{{ temp_dir.path }}/access.yml"
  register: applied

- name: Apply the returned manifest
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      roles: "{{ exported.manifest.roles }}"
      schemas: "{{ exported.manifest.schemas }}"
      grants: "{{ exported.manifest.grants }}"
  register: given

- name: Assert that nothing changed
  ansible.builtin.assert:
    that:
      - applied is not changed
      - applied.sql == []
      - given is not changed
      - given.sql == []

- name: Make a manual change
  ansible.builtin.include_role:
    name: setup_postgresql
    tasks_from: sql
  vars:
    sql:
      - GRANT INSERT ON inventory.prices TO pgloader_pg

- name: Export a subset
  pg_access.reconcile.pg_role_export:
    schemas: ["inv*"]
    roles: ["pgloader_pg"]
  register: part

- name: Assert that the export includes the manual change
  ansible.builtin.assert:
    that:
      - part is not changed
      - part.manifest.schemas | map(attribute='name') | list == ['inventory']
      - part.manifest.roles | map(attribute='name') | list == ['pgloader_pg']
      - part.manifest.grants | selectattr('privileges', 'eq', ['SELECT', 'INSERT', 'DELETE']) | map(attribute='object.name') | list == ['prices']

- name: Export with invalid options
  pg_access.reconcile.pg_role_export:
    schemas: inventory
    roles: app
  register: refused
  ignore_errors: true

- name: Assert that all errors are reported together
  ansible.builtin.assert:
    that:
      - refused is failed
      - refused.error_code == 'manifest_invalid'
      - refused.findings | map(attribute='path') | sort == ['roles', 'schemas']

- name: Remove the directory
  ansible.builtin.file:
    path: "{{ temp_dir.path }}"
    state: absent
