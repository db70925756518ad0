---
# Successful runs and common user errors. Ansible prints every result at -vvv.
- name: Pass passwords in every supported and unsupported location
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/pg_access.reconcile.all: "{{ server }}"
  vars_files:
    - "{{ directory }}/secrets.json"
  tasks:
    - name: Plan the manifest
      pg_access.reconcile.pg_role_reconcile: &all
        manifest:
          roles:
            - {name: one, login: true, comment: The first one}
            - {name: two, login: true}
            - {name: four, login: true}
            - {name: five, login: true, password_encryption: server}
            - {name: role12, login: true}
            - {name: table, login: true}
            - {name: like_a_list, login: true}
        passwords: >-
          {{ {"one": of.one, second: of.two, "four": of.four, "five": of.five, "role12": "12", "table": "SELECT",
              "like_a_list": of.like_a_list | string} }}
        fingerprint_key: "{{ of.key }}"
        login_host: 127.0.0.1
        login_user: access_admin
        login_password: "{{ of.login }}"
      vars: &second
        second: two
      check_mode: true
      register: planned

    - name: Apply the manifest
      pg_access.reconcile.pg_role_reconcile: *all
      vars: *second
      register: applied

    - name: Apply it again
      pg_access.reconcile.pg_role_reconcile: *all
      vars: *second
      register: again

    - name: Pass the passwords as a JSON string
      pg_access.reconcile.pg_role_reconcile:
        passwords: '{{ {"six": of.six} | to_json }}'
        fingerprint_key: "{{ of.key }}"
        manifest:
          roles: [{name: six, login: true}]
      register: as_text

    - name: Misspell a role's password
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        manifest:
          roles: [{name: bad, pasword: "{{ of.bad }}"}]
      register: misspelt_in_role
      ignore_errors: true

    - name: Misspell an option
      pg_access.reconcile.pg_role_reconcile:
        pasword: "{{ of.bad }}"
        finger_print_key: "{{ of.key }}"
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: misspelt_option
      ignore_errors: true

    - name: Misspell the passwords option
      pg_access.reconcile.pg_role_reconcile:
        paswords: {bad: "{{ of.bad }}"}
        fingerprint_key: "{{ of.key }}"
        manifest:
          roles: [{name: bad, login: true}]
      register: misspelt_passwords
      ignore_errors: true

    - name: Put passwords in the wrong keys
      pg_access.reconcile.pg_role_reconcile:
        passwords: ["{{ of.bad }}"]
        fingerprint_key: {key: "{{ of.key }}"}
        manifest:
          roles:
            - {name: bad, password: "{{ of.bad }}"}
            - {name: worse, password: {plain: "{{ of.bad }}"}}
      register: wrong_types
      ignore_errors: true

    - name: Use a template as a key
      pg_access.reconcile.pg_role_reconcile:
        passwords: {"{{ '{{ bad }}' }}": "{{ of.bad }}"}
        fingerprint_key: "{{ of.key }}"
        manifest:
          roles: [{name: bad, login: true}]
      register: key_with_braces
      ignore_errors: true

    - name: Set a password for an undeclared role
      pg_access.reconcile.pg_role_reconcile:
        passwords: {nobody: "{{ of.worse }}", bad: "{{ of.bad }}"}
        fingerprint_key: "{{ of.key }}"
        manifest:
          roles: [{name: bad, login: true}]
      register: undeclared
      ignore_errors: true

    - name: Pass a malformed verifier
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        passwords: {bad: "SCRAM-SHA-256$4096:{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: almost_a_verifier
      ignore_errors: true

    - name: Pass a key that is too short
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.short }}"
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: short_key
      ignore_errors: true

    - name: Omit the key
      pg_access.reconcile.pg_role_reconcile:
        update_password: on_change
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: no_key
      ignore_errors: true

    - name: Reference a table that does not exist
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
          grants:
            - {role: bad, privileges: [SELECT], object: {type: table, schema: public, name: nowhere}}
      register: object_missing
      ignore_errors: true

    - name: Make the server reject a statement
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
          schemas: [{name: refused, owner: bad}]
      register: refused
      ignore_errors: true

    - name: Log in with a wrong password
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        login_host: 127.0.0.1
        login_user: access_admin
        login_password: "{{ of.worse }}"
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: cannot_log_in
      ignore_errors: true

    - name: Put the login's password into the connection parameters
      pg_access.reconcile.pg_role_reconcile:
        fingerprint_key: "{{ of.key }}"
        connect_params: {password: "{{ of.worse }}"}
        passwords: {bad: "{{ of.bad }}"}
        manifest:
          roles: [{name: bad, login: true}]
      register: in_parameters
      ignore_errors: true

    - name: Save the results
      ansible.builtin.copy:
        dest: "{{ directory }}/results.json"
        mode: "0600"
        content: "{{ results | to_json }}"
      vars:
        results:
          planned: "{{ planned }}"
          applied: "{{ applied }}"
          again: "{{ again }}"
          as_text: "{{ as_text }}"
          misspelt_in_role: "{{ misspelt_in_role }}"
          misspelt_option: "{{ misspelt_option }}"
          misspelt_passwords: "{{ misspelt_passwords }}"
          wrong_types: "{{ wrong_types }}"
          key_with_braces: "{{ key_with_braces }}"
          undeclared: "{{ undeclared }}"
          almost_a_verifier: "{{ almost_a_verifier }}"
          short_key: "{{ short_key }}"
          no_key: "{{ no_key }}"
          object_missing: "{{ object_missing }}"
          refused: "{{ refused }}"
          cannot_log_in: "{{ cannot_log_in }}"
          in_parameters: "{{ in_parameters }}"
