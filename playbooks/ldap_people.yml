---
# ansible-playbook pg_access.reconcile.ldap_people -e @people.yml -e manifest=access/shop.yml
- name: Manage access of people from a directory
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    # From where the command runs.
    _files: "{{ [manifest | mandatory('Add -e manifest=FILE.')] | flatten }}"
    _folder: "{{ lookup('ansible.builtin.env', 'PWD') }}/"
  tasks:
    - name: Ask the directory
      community.general.ldap_search:
        server_uri: "{{ ldap_uri }}"
        bind_dn: "{{ ldap_bind_dn | default('') }}"
        bind_pw: "{{ lookup('ansible.builtin.env', 'LDAP_PASSWORD') }}"
        dn: "{{ ldap_base }}"
        scope: children
        # People and groups of all kinds of directories.
        filter: >-
          (|(objectClass=person)(objectClass=group)(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup))
        attrs: [objectClass, cn, uid, sAMAccountName, member, uniqueMember, memberUid, memberOf,
                userAccountControl, nsAccountLock, pwdAccountLockedTime, accountExpires, shadowExpire, krbPrincipalExpiration]
        page_size: 500
        # Active Directory refers to parts of the forest that need another login.
        referrals_chasing: disabled
      vars:
        # Often only the system's Python has python-ldap.
        ansible_python_interpreter: "{{ ldap_python | default(ansible_playbook_python) }}"
      register: _directory

    - name: Manage access
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        max_member_removals: "{{ max_member_removals | default(omit) }}"
        output_dir: "{{ output_dir | regex_replace('^(?!/)', _folder) if output_dir is defined else omit }}"
        plan: "{{ plan | regex_replace('^(?!/)', _folder) if plan is defined else omit }}"
        manifest: "{{ (_files | map('regex_replace', '^(?!/)', _folder)) + [_people] }}"
      vars:
        _people: >-
          {{ _directory.results
             | pg_access.reconcile.ldap_people(ldap_groups, ldap_everybody, ignore=ldap_ignore | default([]),
                                               terminate_sessions=ldap_terminate_sessions | default(false) | bool) }}
