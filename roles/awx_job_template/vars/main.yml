---
# Every object as the arguments of the awx.awx module that makes it: first the role's own, further down with what the
# user has put in their place. Objects refer to each other by ID as soon as there is one, because two organizations may
# use the same name.

_awx_job_template_own_credential_type:
  name: PostgreSQL (pg_access.reconcile)
  description: A login to PostgreSQL for pg_access.reconcile, and the key that tells whether a password has changed
  kind: cloud
  inputs:
    # The type is written out because AWX adds it, and would be found to differ ever after.
    fields:
      - id: host
        type: string
        label: Host
        help_text: Name or address of the server, as the execution environment reaches it
      - id: port
        type: string
        label: Port
        help_text: 5432 when empty
      - id: database
        type: string
        label: Database
        help_text: For job templates that do not name one themselves
      - id: username
        type: string
        label: User
      - id: password
        type: string
        label: Password
        secret: true
        help_text: One line
      - id: sslmode
        type: string
        label: TLS mode
        # An empty answer becomes the first of them.
        choices: [verify-full, verify-ca, require, prefer, disable]
        default: verify-full
      - id: ca
        type: string
        label: CA certificates
        multiline: true
        help_text: In PEM format, or the word "system" for the authorities that the execution environment trusts
      - id: certificate
        type: string
        label: Client certificate
        multiline: true
        help_text: For a login by certificate, in PEM format
      - id: private_key
        type: string
        label: Private key
        secret: true
        multiline: true
        help_text: The key of the client certificate
      - id: fingerprint_key
        type: string
        label: Fingerprint key
        secret: true
        help_text: A secret of at least 16 bytes on one line, the same one for ever; needed once roles have passwords
    required: [host, username]
  injectors:
    # A variable that is set and empty breaks the connection where libpq wants a word or a number.
    env:
      PGHOST: !unsafe "{{ host }}"
      PGPORT: !unsafe "{{ port | default('5432', true) }}"
      # No default: a run that nobody told which database has to fail.
      PGDATABASE: !unsafe "{{ database }}"
      PGUSER: !unsafe "{{ username }}"
      PGPASSWORD: !unsafe "{{ password }}"
      PGSSLMODE: !unsafe "{{ sslmode | default('verify-full', true) }}"
      PGSSLROOTCERT: !unsafe "{% if ca | trim == 'system' %}system{% elif ca | trim %}{{ tower.filename.ca }}{% endif %}"
      PGSSLCERT: !unsafe "{% if certificate | trim %}{{ tower.filename.certificate }}{% endif %}"
      PGSSLKEY: !unsafe "{% if private_key | trim %}{{ tower.filename.private_key }}{% endif %}"
      PG_ROLE_RECONCILE_FINGERPRINT_KEY: !unsafe "{{ fingerprint_key }}"
    file:
      template.ca: !unsafe "{{ ca }}"
      template.certificate: !unsafe "{{ certificate }}"
      template.private_key: !unsafe "{{ private_key }}"

_awx_job_template_own_credential:
  name: "{{ awx_job_template_credential }}"
  description: The login that reconciles the access to PostgreSQL databases
  organization: "{{ awx_job_template_organization }}"
  credential_type: "{{ _awx_job_template_made_type.id | default(_awx_job_template_credential_type.name) | string }}"
  # AWX takes no number for the port. An empty TLS mode would come back as another value, and be a change in every run.
  inputs: >-
    {{ awx_job_template_credential_inputs | default({}, true)
       | combine({'port': awx_job_template_credential_inputs.port | default('', true) | string})
       | dict2items | rejectattr('value', 'in', ['', none]) | items2dict }}
  update_secrets: "{{ awx_job_template_update_secrets | bool }}"

_awx_job_template_own_project:
  name: "{{ awx_job_template_name }}"
  description: Manifests and playbook for the access to PostgreSQL databases
  organization: "{{ awx_job_template_organization }}"
  scm_type: git
  # What was merged is what is planned; a commit between plan and approval makes the apply refuse. A manual project
  # cannot be updated.
  scm_update_on_launch: "{{ awx_job_template_project.scm_type | default('git') != 'manual' }}"

_awx_job_template_own_execution_environment:
  description: ansible-core with psycopg, for the access to PostgreSQL databases
  organization: "{{ awx_job_template_organization }}"

_awx_job_template_own_inventory:
  name: "{{ awx_job_template_name }}"
  description: Where the access to PostgreSQL databases is reconciled from, which is the execution environment
  organization: "{{ awx_job_template_organization }}"
  kind: ""

# The credential's variables reach only what runs in the execution environment.
_awx_job_template_host_variables:
  ansible_connection: local
  ansible_python_interpreter: !unsafe "{{ ansible_playbook_python }}"

# What a launch may not change: no variables, no other login, no tags that leave a check out.
_awx_job_template_no_prompts:
  ask_inventory_on_launch: false
  ask_labels_on_launch: false
  ask_limit_on_launch: false
  ask_scm_branch_on_launch: false
  ask_skip_tags_on_launch: false
  ask_tags_on_launch: false
  ask_variables_on_launch: false

_awx_job_template_no_job_prompts:
  ask_credential_on_launch: false
  ask_diff_mode_on_launch: false
  ask_execution_environment_on_launch: false
  ask_forks_on_launch: false
  ask_instance_groups_on_launch: false
  ask_job_slice_count_on_launch: false
  ask_job_type_on_launch: false
  ask_timeout_on_launch: false
  ask_verbosity_on_launch: false

_awx_job_template_own_both:
  organization: "{{ awx_job_template_organization }}"
  inventory: "{{ _awx_job_template_made_inventory.id | default(_awx_job_template_inventory.name) | string }}"
  # With update_project, the module returns the ID of the update.
  project: >-
    {{ _awx_job_template_project.name if _awx_job_template_project.update_project | default(false)
       else _awx_job_template_made_project.id | default(_awx_job_template_project.name) | string }}
  playbook: "{{ awx_job_template_playbook }}"
  credentials: >-
    {{ [_awx_job_template_made_login.id | default(awx_job_template_credential) | string]
       + awx_job_template_extra_credentials }}
  limit: "{{ awx_job_template_limit }}"
  labels: "{{ awx_job_template_labels }}"
  diff_mode: true
  # The module's result of an earlier job would be taken for a fact.
  use_fact_cache: false
  allow_simultaneous: false
  become_enabled: false
  job_slice_count: 1
  survey_enabled: false

# Without an environment of one's own AWX takes the organization's.
_awx_job_template_environment_reference: >-
  {{ {'execution_environment': _awx_job_template_made_environment.id
      | default(_awx_job_template_execution_environment.name) | string}
     if awx_job_template_execution_environment else {} }}

_awx_job_template_both: >-
  {{ _awx_job_template_own_both | combine(_awx_job_template_no_prompts, _awx_job_template_no_job_prompts,
     _awx_job_template_environment_reference) }}

# An empty plan approves nothing. In the workflow, the artifact of the plan's job replaces it.
_awx_job_template_extra_vars: >-
  {{ {'pg_access_plan': {}}
     | combine({'database': awx_job_template_databases | first} if awx_job_template_databases else {},
               awx_job_template_extra_vars) }}

_awx_job_template_own_plan:
  name: "{{ awx_job_template_name }}: plan"
  description: Shows what would change, and changes nothing
  job_type: check
  extra_vars: "{{ _awx_job_template_extra_vars }}"

_awx_job_template_own_apply:
  name: "{{ awx_job_template_name }}: apply"
  description: Applies the approved plan, and no other
  job_type: run
  extra_vars: "{{ _awx_job_template_extra_vars }}"

_awx_job_template_own_workflow:
  name: "{{ awx_job_template_name }}"
  description: Asks for an approval only if something has to change, and then applies exactly the approved plan
  organization: "{{ awx_job_template_organization }}"
  allow_simultaneous: false
  labels: "{{ awx_job_template_labels }}"
  survey_enabled: "{{ awx_job_template_databases | length > 0 }}"

# Not required, so that schedules and the API need no answer.
_awx_job_template_survey:
  name: ""
  description: ""
  spec:
    - question_name: Database
      question_description: ""
      variable: database
      type: multiplechoice
      required: false
      choices: "{{ awx_job_template_databases }}"
      default: "{{ awx_job_template_databases | first | default('') }}"

_awx_job_template_own_approval:
  name: "{{ awx_job_template_name }}: approve the plan"
  description: Read the output of the plan first. Approve it to apply exactly that.
  timeout: 86400

# What the user has put in the place of the role's own values.

_awx_job_template_execution_environment: >-
  {{ _awx_job_template_own_execution_environment | combine(awx_job_template_execution_environment) }}
_awx_job_template_credential_type: >-
  {{ _awx_job_template_own_credential_type | combine(awx_job_template_credential_type, recursive=true) }}
_awx_job_template_project: "{{ _awx_job_template_own_project | combine(awx_job_template_project) }}"
_awx_job_template_inventory: "{{ _awx_job_template_own_inventory | combine(awx_job_template_inventory) }}"
_awx_job_template_plan: >-
  {{ _awx_job_template_both | combine(_awx_job_template_own_plan) | combine(awx_job_template_plan, recursive=true) }}
_awx_job_template_apply: >-
  {{ _awx_job_template_both | combine(_awx_job_template_own_apply) | combine(awx_job_template_apply, recursive=true) }}
_awx_job_template_workflow: >-
  {{ _awx_job_template_own_workflow | combine(_awx_job_template_no_prompts)
     | combine({'survey_spec': _awx_job_template_survey} if awx_job_template_databases else {})
     | combine(awx_job_template_workflow, recursive=true) }}

_awx_job_template_nodes:
  - identifier: try
    unified_job_template: "{{ _awx_job_template_made_apply.id | default(_awx_job_template_apply.name) | string }}"
  - identifier: plan
    unified_job_template: "{{ _awx_job_template_made_plan.id | default(_awx_job_template_plan.name) | string }}"
  - identifier: approve
    approval_node: "{{ _awx_job_template_own_approval | combine(awx_job_template_approval) }}"
  - identifier: apply
    unified_job_template: "{{ _awx_job_template_made_apply.id | default(_awx_job_template_apply.name) | string }}"

# The first step succeeds if nothing has to change. Only the approval leads to the last one, so the links that must not be
# there are listed as well.
_awx_job_template_links:
  - identifier: try
    success_nodes: []
    always_nodes: []
    failure_nodes: [plan]
  - identifier: plan
    success_nodes: [approve]
    always_nodes: []
    failure_nodes: []
  - identifier: approve
    success_nodes: [apply]
    always_nodes: []
    failure_nodes: []

# Lent access.

_awx_job_template_loan_survey: >-
  {{ [{'question_name': 'Group', 'question_description': '', 'variable': 'group', 'type': 'multiplechoice',
       'required': true, 'choices': awx_job_template_lend.groups, 'default': awx_job_template_lend.groups | first},
      {'question_name': 'Hours', 'question_description': '', 'variable': 'hours', 'type': 'integer', 'required': true,
       'min': 1, 'max': 8760, 'default': 1},
      {'question_name': 'Reason', 'question_description': '', 'variable': 'reason', 'type': 'text', 'required': true,
       'min': 1, 'max': 1000, 'default': ''}]
     + (_awx_job_template_survey.spec if awx_job_template_databases else []) }}
_awx_job_template_loan_templates:
  - name: check a loan
    description: Shows what a person could do, and changes nothing
    playbook: lend.yml
    job_type: check
    survey: []
  - name: lend after an approval
    description: Lends a group, if another person has approved it
    playbook: lend.yml
    job_type: run
    survey: []
  - name: give back
    description: Ends a loan of the person who launches it
    playbook: take_back.yml
    job_type: run
    survey: ["{{ _awx_job_template_loan_survey | first }}"]
  - name: take back
    description: Ends a loan of another person
    playbook: take_back.yml
    job_type: run
    survey:
      - "{{ _awx_job_template_loan_survey | first }}"
      - {question_name: Login, question_description: "", variable: to, type: text, required: true, min: 1, max: 63, default: ""}
  # No team can launch it, because AWX skips a schedule if its template has ten jobs that wait.
  - name: end loans
    description: Takes back what has ended
    playbook: take_back.yml
    job_type: run
    survey: []
    project: "{{ _awx_job_template_made_copy.id | default(_awx_job_template_both.project) | string }}"
_awx_job_template_loan_job: >-
  {{ _awx_job_template_both | combine(awx_job_template_apply | dict2items
     | selectattr('key', 'in', ['instance_groups', 'timeout', 'notification_templates_error']) | items2dict) }}
_awx_job_template_loan_workflow: >-
  {{ _awx_job_template_no_prompts
     | combine(awx_job_template_workflow | dict2items | selectattr('key', 'match', 'notification_') | items2dict) }}
_awx_job_template_syncs: "{{ _awx_job_template_has_project | bool and _awx_job_template_project.scm_type != 'manual' }}"
_awx_job_template_lacks_loan: >-
  {{ _awx_job_template_made_loans.results | default([{}]) | selectattr('id', 'undefined') | length > 0 }}

# Where only a name is given, the object is somebody else's and has to be there.
_awx_job_template_has_project: "{{ awx_job_template_project.keys() | difference(['name']) | length > 0 }}"
_awx_job_template_has_environment: >-
  {{ awx_job_template_execution_environment.keys() | difference(['name']) | length > 0 }}
_awx_job_template_has_inputs: "{{ awx_job_template_credential_inputs | default(none) is not none }}"

# In check mode what is not there yet gets no ID, and nothing that refers to it can be looked at.
_awx_job_template_lacks_type: "{{ _awx_job_template_made_type.id is not defined }}"
_awx_job_template_lacks_inventory: "{{ _awx_job_template_made_inventory.id is not defined }}"
_awx_job_template_lacks_label: >-
  {{ _awx_job_template_made_labels.results | default([]) | selectattr('id', 'undefined') | length > 0 }}
_awx_job_template_lacks_part: >-
  {{ _awx_job_template_lacks_type or _awx_job_template_lacks_inventory or _awx_job_template_lacks_label
     or (_awx_job_template_has_project and _awx_job_template_made_project.id is not defined)
     or (_awx_job_template_has_environment and _awx_job_template_made_environment.id is not defined)
     or (_awx_job_template_has_inputs and _awx_job_template_made_login.id is not defined) }}
_awx_job_template_lacks_template: >-
  {{ _awx_job_template_made_plan.id is not defined or _awx_job_template_made_apply.id is not defined
     or _awx_job_template_made_workflow.id is not defined }}
_awx_job_template_lacks_node: >-
  {{ _awx_job_template_lacks_template
     or _awx_job_template_made_nodes.results | selectattr('id', 'undefined') | length > 0 }}

# Mistakes that AWX would accept without a word.
_awx_job_template_problems: >-
  {{ {'organization': awx_job_template_organization,
      'name': awx_job_template_name,
      'credential': awx_job_template_credential,
      'credential_inputs': awx_job_template_credential_inputs | default(none),
      'hosts': awx_job_template_hosts,
      'databases': awx_job_template_databases,
      'extra_vars': awx_job_template_extra_vars,
      'project': awx_job_template_project,
      'execution_environment': awx_job_template_execution_environment,
      'credential_type': awx_job_template_credential_type,
      'inventory': awx_job_template_inventory,
      'plan': awx_job_template_plan,
      'apply': awx_job_template_apply,
      'workflow': awx_job_template_workflow}
     | pg_access.reconcile.awx_problems(_awx_job_template_credential_type,
                                        query('ansible.builtin.varnames', '^awx_job_template_')) }}
