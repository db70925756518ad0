---
DOCUMENTATION:
  name: _pull_request_comment
  short_description: Format plans as a comment for a pull request (private)
  version_added: 1.0.0
  description:
    - Returns Markdown that fits the size limit of GitHub.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: The results of M(pg_access.reconcile.pg_role_reconcile), by inventory host.
      type: dict
      required: true

EXAMPLES: |
  - name: Check a pull request
    ansible.builtin.import_playbook: pg_access.reconcile.check_pull_request

RETURN:
  _value:
    description: The comment.
    type: str
