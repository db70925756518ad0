---
DOCUMENTATION:
  name: _check_problems
  short_description: Explain why a check fails (private)
  version_added: 1.0.0
  description:
    - Returns the error in a result, or refers to the findings that fail the check. It is empty if the check passes.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: A result of M(pg_access.reconcile.pg_role_reconcile) in check mode.
      type: dict
      required: true
    drift:
      description: Whether pending changes and undeclared access fail the check too.
      type: bool
      default: false

EXAMPLES: |
  - name: Check a pull request
    ansible.builtin.import_playbook: pg_access.reconcile.check_pull_request

RETURN:
  _value:
    description: The message.
    type: str
