---
- name: Check the sources of this playbook's variables
  ansible.builtin.assert:
    that: _pg_access_facts | length == 0 and not _pg_access_has_missed_hosts | bool
    fail_msg: "{{ _pg_access_facts_message if _pg_access_facts else _pg_access_hosts_message }}"
    quiet: true
  vars:
    # Any module on a managed host can return any fact, which Ansible turns into a variable. Facts reach these playbooks
    # from an earlier play or from the fact cache.
    _pg_access_facts: "{{ ansible_facts | list | intersect(_pg_access_inputs + ['omit']) | sort }}"
    _pg_access_facts_message: >-
      facts of host "{{ inventory_hostname }}" cannot set variables of this playbook: {{ _pg_access_facts | join(', ') }}
    # Ansible selects a play's hosts without the inventory's variables, so a pattern that needs them counts as not set.
    _pg_access_has_missed_hosts: >-
      {{ inventory_hostname == 'localhost' and _pg_access_hosts != 'localhost'
         and 'localhost' not in lookup('ansible.builtin.inventory_hostnames', *([_pg_access_hosts] | flatten),
                                       wantlist=true) }}
    _pg_access_hosts_message: |-
      pg_access_hosts cannot come from the inventory, or refer to its variables
      Hint: Set it with -e, or in the vars of import_playbook.
