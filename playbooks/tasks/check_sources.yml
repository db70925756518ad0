---
- name: Check the sources of this playbook's variables
  ansible.builtin.assert:
    that: _facts | length == 0 and not _has_missed_hosts | bool
    fail_msg: "{{ _facts_message if _facts else _hosts_message }}"
    quiet: true
  vars:
    # Any module on a managed host can return any fact, which Ansible turns into a variable. Facts reach these playbooks
    # from an earlier play or from the fact cache.
    _facts: "{{ ansible_facts | list | intersect(_inputs + ['omit']) | sort }}"
    _facts_message: >-
      facts of host "{{ inventory_hostname }}" cannot set variables of this playbook: {{ _facts | join(', ') }}
    # Ansible selects a play's hosts without the inventory's variables, so a pattern that needs them counts as not set.
    _has_missed_hosts: >-
      {{ inventory_hostname == 'localhost' and _hosts != 'localhost'
         and 'localhost' not in lookup('ansible.builtin.inventory_hostnames', *([_hosts] | flatten), wantlist=true) }}
    _hosts_message: |-
      pg_access_hosts cannot come from the inventory, or refer to its variables
      Hint: Set it with -e, or in the vars of import_playbook.
