---
DOCUMENTATION:
  name: _awx_problems
  short_description: Validate the variables of the awx_job_template role (private)
  version_added: 1.0.0
  description:
    - Reports errors that AWX would silently accept, such as an option that lets a job apply an unapproved plan.
    - This filter is private to the P(pg_access.reconcile.awx_job_template#role) role and may change in any release.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  positional: credential_type, defined_names
  options:
    _input:
      description: The role's variables, keyed by name without the C(awx_job_template_) prefix.
      type: dict
      required: true
    credential_type:
      description: The arguments that the role passes to C(awx.awx.credential_type).
      type: dict
      required: true
    defined_names:
      description: The names of all defined variables with the C(awx_job_template_) prefix, which are checked for typos.
      type: list
      elements: str
      required: true

EXAMPLES: |
  - name: Show the errors in a set of variables
    ansible.builtin.debug:
      msg: >-
        {{ variables | pg_access.reconcile._awx_problems({'inputs': {'fields': []}}, ['awx_job_template_databses']) }}
    vars:
      variables:
        organization: Default
        name: PostgreSQL access
        credential: PostgreSQL access
        credential_inputs:
        hosts: {localhost: {}}
        modes: [additive]
        databases: [shop]
        extra_vars: {}
        project: {scm_url: https://git.example.com/dba/access.git}
        execution_environment: {}
        credential_type: {}
        inventory: {}
        plan: {job_type: run}
        apply: {}
        drift: {}
        workflow: {}

RETURN:
  _value:
    description: One message for each error.
    type: list
    elements: str
