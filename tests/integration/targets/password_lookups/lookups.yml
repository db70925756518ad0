---
# Each task gets its role's password and the key from one lookup plugin, and leaves the other roles unchanged.
- name: Read passwords and keys with common lookup plugins
  hosts: localhost
  gather_facts: false
  module_defaults:
    # Without access to pg_authid, changes are detected by fingerprint.
    group/pg_access.reconcile.all: "{{ server | combine({'update_password': 'on_change'}) }}"
  vars_files:
    - "{{ directory }}/vaulted.yml"
  tasks:
    - name: Read from the environment
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ lookup('ansible.builtin.env', 'APP_KEY') }}"
        passwords:
          env: "{{ lookup('ansible.builtin.env', 'APP_PASSWORD') }}"
        manifest:
          roles: [{name: env, login: true}]
      register: from_env

    - name: Read from files
      pg_access.reconcile.pg_role_reconcile:
        passwords:
          file: "{{ lookup('ansible.builtin.file', directory ~ '/file/password') }}"
        fingerprint_key: "{{ lookup('ansible.builtin.file', directory ~ '/file/key') }}"
        manifest:
          roles: [{name: file, login: true}]
      register: from_file

    - name: Read from Vault-encrypted variables
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ vaulted_key }}"
        passwords: {vault: "{{ vaulted_password }}"}
        manifest:
          roles: [{name: vault, login: true}]
      register: from_vault

    - name: Read from Vault-encrypted variables, with a templated role name
      pg_access.reconcile.pg_role_reconcile:
        passwords: "{{ {role_name: vaulted_password} }}"
        fingerprint_key: "{{ vaulted_key }}"
        manifest:
          roles: [{name: vault_too, login: true}]
      vars:
        role_name: vault_too
      register: from_vault_too

    - name: Read from AWS Secrets Manager
      pg_access.reconcile.pg_role_reconcile:
        passwords:
          aws: "{{ lookup('amazon.aws.secretsmanager_secret', 'shop/app.password', nested=true) }}"
        fingerprint_key: "{{ lookup('amazon.aws.secretsmanager_secret', 'shop/key') }}"
        manifest:
          roles: [{name: aws, login: true}]
      register: from_aws

    - name: Read binary secrets from AWS Secrets Manager
      pg_access.reconcile.pg_role_reconcile:
        passwords:
          aws_binary: "{{ lookup('amazon.aws.secretsmanager_secret', 'shop/binary-app') }}"
        fingerprint_key: "{{ lookup('amazon.aws.secretsmanager_secret', 'shop/binary-key') }}"
        manifest:
          roles: [{name: aws_binary, login: true}]
      register: from_aws_binary

    - name: Read from pass
      pg_access.reconcile.pg_role_reconcile:
        passwords:
          pass: "{{ lookup('community.general.passwordstore', 'shop/app') }}"
        fingerprint_key: "{{ lookup('community.general.passwordstore', 'shop/key') }}"
        manifest:
          roles: [{name: pass, login: true}]
      register: from_pass
      when: with_pass | bool

    - name: Save the results
      ansible.builtin.copy:
        dest: "{{ directory }}/results.json"
        mode: "0600"
        content: "{{ results | to_json }}"
      vars:
        results:
          env: "{{ from_env }}"
          file: "{{ from_file }}"
          vault: "{{ from_vault }}"
          vault_too: "{{ from_vault_too }}"
          aws: "{{ from_aws }}"
          aws_binary: "{{ from_aws_binary }}"
          pass: "{{ from_pass }}"
