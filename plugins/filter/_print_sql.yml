---
DOCUMENTATION:
  name: _print_sql
  short_description: Print the suggested SQL (private)
  version_added: 1.0.0
  description:
    - Prints the SQL without the escapes that a callback would add, so that it can be pasted.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: The C(suggested_sql) of a result.
      type: str
      required: true
    host:
      description: The inventory host that it is for.
      type: str
      required: true

EXAMPLES: |
  - name: Check for drift
    ansible.builtin.import_playbook: pg_access.reconcile.check_drift

RETURN:
  _value:
    description: A message that refers to the SQL.
    type: str
