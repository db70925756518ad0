---
# ansible-playbook pg_access.reconcile.note_usage -e login_db=shop
- name: Note which privileges are used
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Note which privileges were used since the last run
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        manifest: {}
        note_usage: true
