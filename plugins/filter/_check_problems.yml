---
DOCUMENTATION:
  name: _check_problems
  short_description: List the reasons why a check fails (private)
  version_added: 1.0.0
  description:
    - Lists the error, the missing databases and the failed assertions in a result.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: A result of M(pg_access.reconcile.pg_role_reconcile) in check mode.
      type: dict
      required: true

EXAMPLES: |
  - name: Check a pull request
    ansible.builtin.import_playbook: pg_access.reconcile.check_pull_request

RETURN:
  _value:
    description: The lines of the messages.
    type: list
    elements: str
