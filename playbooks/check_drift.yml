---
# Fail if a database differs from its manifest, or if an assertion fails. This playbook changes nothing.
#
#   ansible-playbook pg_access.reconcile.check_drift -e login_db=shop -e manifest=access/shop.yml
#
# To run it on inventory hosts, add: -e pg_access_hosts=PATTERN --become --become-user postgres
- name: Check the host pattern
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Require a matching host
      ansible.builtin.import_tasks: tasks/require_hosts.yml

- name: Check for drift
  hosts: "{{ pg_access_hosts | default('localhost') }}"
  gather_facts: false
  vars:
    # Resolve relative paths against the current directory, because the playbook is inside the collection.
    _cwd: "{{ lookup('ansible.builtin.env', 'PWD') }}/"
    _plan: ""
  tasks:
    - name: Make a plan
      ansible.builtin.import_tasks: tasks/check_manifest.yml

    - name: Fail if there is drift
      ansible.builtin.fail:
        msg: "{{ [_problems, _drift if _check is changed else []] | flatten | join(_newline) }}"
      vars:
        _newline: "\n"
        _problems: "{{ _check | pg_access.reconcile._check_problems }}"
        _drift: ["drift found, which this plan would correct:", "{{ _check.summary | default([]) }}"]
      when: _problems | length > 0 or _check is changed
