---
# Record which privileges were used since the previous snapshot. Requires pg_stat_statements.
#
#   ansible-playbook pg_access.reconcile.snapshot_usage -e login_db=shop
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Take a usage snapshot
  hosts: "{{ pg_access_hosts | default('localhost') }}"
  gather_facts: false
  tasks:
    - name: Reject facts that are named like variables
      ansible.builtin.import_tasks: tasks/reject_facts.yml
      vars:
        _inputs: [login_db, login_host, login_port, login_user, pg_access_hosts, standbys, state_db, state_owner]

    - name: Record privilege usage in the state store
      pg_access.reconcile.pg_usage_snapshot:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(omit) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        standbys: "{{ standbys | default(omit) }}"
