---
# Save a plan with --check, or apply the saved plan.
- name: Manage access to PostgreSQL
  # With "hosts: clusters", Ansible would succeed even if the inventory or --limit left no cluster.
  hosts: >-
    {{ groups.clusters | default([]) | select('in', query('inventory_hostnames', *limit))
       | list or undef(hint='no host matches. Check the inventory and --limit.') }}
  vars:
    limit_items: "{{ ansible_limit | default('all', true) | split(',') }}"
    limit_files: "{{ query('file', *limit_items | select('match', '@') | map('trim', '@')) }}"
    limit: "{{ limit_items | reject('match', '@') | list + limit_files | map('split') | flatten }}"
  gather_facts: false
  tasks:
    - name: Reconcile roles, privileges and passwords
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host }}"
        login_port: "{{ login_port }}"
        login_user: "{{ admin_login }}"
        login_db: "{{ login_db | default(omit) }}"
        session_role: "{{ session_role | default(omit) }}"
        state_db: "{{ state_db }}"
        manifest: "{{ manifest }}"
        databases: "{{ databases }}"
        exclude_databases: "{{ exclude_databases }}"
        plan: "{{ plan }}"
        output_dir: output
        # Any lookup plugin works here, such as amazon.aws.secretsmanager_secret.
        fingerprint_key: "{{ lookup('ansible.builtin.env', 'FINGERPRINT_KEY') }}"
        passwords: >-
          {{ dict(logins | zip(secrets | map('extract', github) | map('default', '') if github
                               else query('ansible.builtin.env', *secrets))) }}
      vars:
        # The logins with managed_password. The prefix keeps a manifest from naming any other secret.
        logins: "{{ query('pg_access.reconcile.password_logins', manifest, databases=databases) }}"
        secrets: "{{ logins | map('upper') | map('regex_replace', '^', 'ROLE_PASSWORD_') | list }}"
        # GitHub passes its secrets in one variable, so that the workflow does not have to list them.
        github: "{{ lookup('ansible.builtin.env', 'SECRETS_JSON') | default('{}', true) | from_json }}"
