---
# ansible-playbook pg_access.reconcile.lend -e manifest=access/shop.yml
#   -e group=shop_editor -e to=alice -e hours=2 -e reason=INC-4711
- name: Lend access
  hosts: localhost
  connection: local
  gather_facts: false
  vars:
    # From where the command runs.
    _files: "{{ [manifest | mandatory('Add -e manifest=FILE.')] | flatten }}"
    _folder: "{{ lookup('ansible.builtin.env', 'PWD') }}/"
    # access/shop.yml is about the database shop, unless the environment names one.
    _database: >-
      {{ '' if lookup('ansible.builtin.env', 'PGDATABASE') or lookup('ansible.builtin.env', 'PGSERVICE')
         else _files | first | regex_replace('/$', '') | basename | splitext | first }}
  tasks:
    - name: Lend a group for some hours
      pg_access.reconcile.pg_role_reconcile:
        login_host: "{{ login_host | default(omit) }}"
        login_port: "{{ login_port | default(omit) }}"
        login_user: "{{ login_user | default(omit) }}"
        login_db: "{{ login_db | default(_database) }}"
        state_db: "{{ state_db | default(omit) }}"
        state_owner: "{{ state_owner | default(omit) }}"
        manifest: "{{ _files | map('regex_replace', '^(?!/)', _folder) }}"
        lend:
          group: "{{ group | mandatory('Add -e group=GROUP.') }}"
          to: "{{ to | mandatory('Add -e to=LOGIN.') }}"
          hours: "{{ hours | mandatory('Add -e hours=HOURS.') }}"
          reason: "{{ reason | default('', true) | string }}"
          asked_by: "{{ asked_by | default(lookup('ansible.builtin.env', 'USER')) }}"
          approved_by: "{{ approved_by | default(omit) }}"
