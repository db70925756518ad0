---
DOCUMENTATION:
  name: _check_awx_job
  short_description: Check how the current AWX job was launched (private)
  version_added: 1.0.0
  description:
    - Fails if the job belongs to a foreign workflow, or has variables that its templates and surveys do not supply.
    - This filter is private to the C(pg_access.reconcile.check_awx_job) playbook and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: Any value.
      type: raw
      required: true

EXAMPLES: |
  - name: Check the AWX job
    ansible.builtin.import_playbook: pg_access.reconcile.check_awx_job

RETURN:
  _value:
    description: The input.
    type: raw
