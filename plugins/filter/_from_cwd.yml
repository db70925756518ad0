---
DOCUMENTATION:
  name: _from_cwd
  short_description: Resolve paths against the current directory (private)
  version_added: 2.0.0
  description:
    - Makes a relative path absolute. It flattens a list, and does the same for its items. Any other value is returned as it is.
    - This filter is private to the playbooks of the collection and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: A path, or a list of paths.
      type: raw
      required: true

EXAMPLES: |
  - name: Check for drift
    ansible.builtin.import_playbook: pg_access.reconcile.check_drift

RETURN:
  _value:
    description: The input with absolute paths.
    type: raw
