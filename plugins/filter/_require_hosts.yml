---
DOCUMENTATION:
  name: _require_hosts
  short_description: Fail unless a host pattern matches a host (private)
  version_added: 1.0.0
  description:
    - Returns its input, or fails if a play with that host pattern would have no hosts. It takes C(--limit) into account.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  positional: groups, errors
  options:
    _input:
      description: A host pattern.
      type: raw
      required: true
    groups:
      description: The value of Ansible's C(groups) variable.
      type: dict
      required: true
    errors:
      description: The reasons why the user's pattern could not be evaluated, which replace the filter's own message.
      type: list
      elements: str

EXAMPLES: |
  - name: Check for drift
    ansible.builtin.import_playbook: pg_access.reconcile.check_drift

RETURN:
  _value:
    description: The input.
    type: raw
