---
- name: Manage access to the databases
  hosts: all
  gather_facts: false
  vars_files: [secrets.yml]
  tasks:
    - name: Manage access
      pg_access.reconcile.pg_role_reconcile:
        login_db: "{{ database | default(omit) }}"
        login_host: "{{ address | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        manifest: "{{ own_manifest | default(['access/shop.yml', 'access/logins.yml']) }}"
        # These jobs have no AWX API from which to read the approved artifact.
        plan: "{{ pg_access_plan | default(omit) }}"
        passwords: "{{ own_passwords | default(passwords) }}"
      vars:
        passwords:
          # One is encrypted with Ansible Vault, and the other comes from a credential.
          shop_app: "{{ shop_app_password }}"
          shop_web: "{{ lookup('ansible.builtin.env', 'SHOP_WEB_PASSWORD') }}"
