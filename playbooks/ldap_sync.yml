---
# Synchronize users and group memberships from an LDAP directory. With plan, also apply the rest of the manifest.
# The bind password is read from the LDAP_PASSWORD environment variable.
#
#   ansible-playbook pg_access.reconcile.ldap_sync -e @ldap.yml -e manifest=access/shop.yml
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Synchronize PostgreSQL roles with an LDAP directory
  hosts: "{{ _pg_access_hosts | pg_access.reconcile._require_hosts(groups, _pg_access_hosts_errors) }}"
  gather_facts: false
  vars_files: [vars/common.yml]
  vars:
    _pg_access_inputs: >-
      {{ _pg_access_connection_inputs + _pg_access_manifest_inputs
         + ['allow_cleartext', 'allow_verifier_logging', 'fingerprint_key', 'passwords', 'update_password']
         + ['adopt_schema_owners', 'max_member_removals', 'max_revokes', 'output_dir', 'plan', 'reconciliation_mode']
         + ['ldap_base', 'ldap_bind_dn', 'ldap_groups', 'ldap_ignore', 'ldap_python', 'ldap_terminate_sessions',
            'ldap_timeout', 'ldap_uri', 'ldap_users_group'] }}
  tasks:
    - name: Check the variables
      ansible.builtin.import_tasks: tasks/check_variables.yml

    - name: Refuse a mode that would keep removed users
      ansible.builtin.fail:
        msg: |-
          reconciliation_mode "{{ reconciliation_mode }}" would keep the access of users who have left the directory
          Hint: Use adopt or authoritative, with privilege_reconciliation: additive on the roles that must keep undeclared privileges.
      when: reconciliation_mode | default('') in ['additive', 'expired_only']

    - name: Search for users and groups
      community.general.ldap_search:
        server_uri: "{{ ldap_uri }}"
        bind_dn: "{{ ldap_bind_dn | default('') }}"
        bind_pw: "{{ lookup('ansible.builtin.env', 'LDAP_PASSWORD') }}"
        dn: "{{ ldap_base }}"
        scope: children
        # These classes cover Active Directory, FreeIPA and OpenLDAP.
        filter: "(|(objectClass=person)(objectClass=account)(objectClass=posixAccount)(objectClass=group)(objectClass=posixGroup)\
                 (objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=groupOfMembers))"
        attrs: [objectClass, cn, uid, sAMAccountName, member, uniqueMember, memberUid, memberOf, primaryGroupID, objectSid,
                userAccountControl, nsAccountLock, pwdAccountLockedTime, accountExpires, shadowExpire, krbPrincipalExpiration]
        base64_attributes: [objectSid]
        page_size: 500
        # Active Directory returns referrals to parts of the forest that require another bind.
        referrals_chasing: disabled
      timeout: "{{ ldap_timeout | default(120) }}"
      # The directory and its password are known to the controller, even if the play runs on database hosts.
      delegate_to: localhost
      connection: local
      become: false
      vars:
        ansible_become: false
        # python-ldap is often installed only for the system interpreter.
        ansible_python_interpreter: "{{ ldap_python | default(ansible_playbook_python) }}"
      register: _pg_access_search

    - name: Reconcile roles and privileges
      connection: "{{ omit if pg_access_hosts is defined else 'local' }}"
      module_defaults:
        group/pg_access.reconcile.all: "{{ _pg_access_connection_options }}"
      pg_access.reconcile.pg_role_reconcile:
        reconciliation_mode: "{{ reconciliation_mode | default(omit) }}"
        adopt_schema_owners: "{{ adopt_schema_owners | default(omit) }}"
        max_revokes: "{{ max_revokes | default(omit) }}"
        max_member_removals: "{{ max_member_removals | default(omit) }}"
        passwords: "{{ passwords | default(omit) }}"
        fingerprint_key: "{{ fingerprint_key | default(omit) }}"
        update_password: "{{ update_password | default(omit) }}"
        allow_cleartext: "{{ allow_cleartext | default(omit) }}"
        allow_verifier_logging: "{{ allow_verifier_logging | default(omit) }}"
        output_dir: "{{ output_dir | pg_access.reconcile._from_cwd if output_dir is defined else omit }}"
        plan: "{{ _pg_access_given_plan if plan is defined else omit }}"
        manifest_format: "{{ manifest_format | default(omit) }}"
        manifest: >-
          {{ _pg_access_manifests + [_pg_access_ldap_manifest] if manifest is defined or databases is defined
             else undef(hint='The manifest variable is required. Add -e manifest=FILE.') }}
        databases: "{{ _pg_access_databases if databases is defined else omit }}"
        exclude_databases: "{{ omit if _pg_access_excluded_databases == [] else _pg_access_excluded_databases }}"
        _sync: true
      vars:
        _pg_access_ldap_manifest: >-
          {{ _pg_access_search.results
             | pg_access.reconcile.ldap_manifest(ldap_groups, ldap_users_group, ignore=ldap_ignore | default([]),
                                                 terminate_sessions=ldap_terminate_sessions | default(false) | bool) }}
      register: _pg_access_result
      failed_when: _pg_access_result is failed and _pg_access_result.error_code is undefined

    - name: Fail if the module has reported an error
      ansible.builtin.import_tasks: tasks/report_failure.yml
