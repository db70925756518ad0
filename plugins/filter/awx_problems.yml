---
DOCUMENTATION:
  name: awx_problems
  short_description: Find mistakes in the variables of the role awx_job_template
  version_added: 1.0.0
  description:
    - For the role P(pg_access.reconcile.awx_job_template#role) itself. Finds mistakes that AWX would accept without a
      word, such as an option that lets a job apply what was not approved.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  positional: credential_type, named
  options:
    _input:
      description: The role's variables by name, without C(awx_job_template_).
      type: dict
      required: true
    credential_type:
      description: The credential type, as the role creates it.
      type: dict
      required: true
    named:
      description: The names of all variables that begin with C(awx_job_template_), to find misspelt ones.
      type: list
      elements: str
      required: true

EXAMPLES: |
  - name: Find out what is wrong
    ansible.builtin.debug:
      msg: >-
        {{ given | pg_access.reconcile.awx_problems({'inputs': {'fields': []}}, ['awx_job_template_databses']) }}
    vars:
      given:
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
        workflow: {}

RETURN:
  _value:
    description: A sentence for each mistake.
    type: list
    elements: str
