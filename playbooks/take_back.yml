---
# ansible-playbook pg_access.reconcile.take_back
# ansible-playbook pg_access.reconcile.take_back -e group=shop_editor -e to=alice
- name: Take back lent access
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Take back what has ended, or what is named
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(state_db) | default('postgres') }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        manifest: {}
        reconciliation_mode: expired_only
        lend: "{{ {'group': group, 'to': to | default(''), 'hours': 0} if group | default('', true) else omit }}"
