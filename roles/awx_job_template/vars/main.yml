---
# Each object is defined as the arguments of the awx.awx module that manages it. The *_defaults variables are merged with
# the user's overrides further down. Objects refer to each other by ID once they have one, because names are unique only
# within an organization.

_awx_job_template_credential_type_defaults:
  name: PostgreSQL (pg_access.reconcile)
  description: PostgreSQL admin login and password fingerprint key for pg_access.reconcile
  kind: cloud
  inputs:
    # AWX fills in an omitted type, after which every run would report a change.
    fields:
      - id: host
        type: string
        label: Host
        help_text: Host name or address of the server, reachable from the execution environment
      - id: port
        type: string
        label: Port
        help_text: Defaults to 5432
      - id: database
        type: string
        label: Database
        help_text: Used when the job does not specify a database
      - id: username
        type: string
        label: User
      - id: password
        type: string
        label: Password
        secret: true
        help_text: Must not contain line breaks
      - id: sslmode
        type: string
        label: TLS mode
        # AWX replaces an empty value with the first choice.
        choices: [verify-full, verify-ca, require, prefer, disable]
        default: verify-full
      - id: ca
        type: string
        label: CA certificates
        multiline: true
        help_text: In PEM format, or "system" to use the trust store of the execution environment
      - id: certificate
        type: string
        label: Client certificate
        multiline: true
        help_text: In PEM format, for certificate authentication
      - id: private_key
        type: string
        label: Private key
        secret: true
        multiline: true
        help_text: The private key of the client certificate
      - id: fingerprint_key
        type: string
        label: Fingerprint key
        secret: true
        help_text: A single-line secret of at least 16 bytes, used to detect password changes. Changing it resends every password.
    required: [host, username]
  injectors:
    # Fall back to defaults where libpq expects a keyword or a number, because an empty value would break the connection.
    env:
      PGHOST: !unsafe "{{ host }}"
      PGPORT: !unsafe "{{ port | default('5432', true) }}"
      # There is no default, so that a job without a database fails.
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

_awx_job_template_credential:
  name: "{{ awx_job_template_credential }}"
  description: Admin login for managing PostgreSQL access
  organization: "{{ awx_job_template_organization }}"
  credential_type: "{{ _awx_job_template_credential_type_result.id | default(_awx_job_template_credential_type.name) | string }}"
  # AWX requires the port as a string. It replaces an empty TLS mode, which would make every run report a change.
  inputs: >-
    {{ awx_job_template_credential_inputs | default({}, true)
       | combine({'port': awx_job_template_credential_inputs.port | default('', true) | string})
       | dict2items | rejectattr('value', 'in', ['', none]) | items2dict }}
  update_secrets: "{{ awx_job_template_update_secrets | bool }}"

_awx_job_template_project_defaults:
  # awx.awx.schedule cannot find a workflow that has the name of a project.
  name: "{{ awx_job_template_name }}: playbooks"
  description: Manifests and playbooks for managing PostgreSQL access
  organization: "{{ awx_job_template_organization }}"
  scm_type: git
  # Always plan from the latest commit. A commit that changes the plan before the apply makes it stale. Manual projects
  # cannot be synced.
  scm_update_on_launch: "{{ awx_job_template_project.scm_type | default('git') != 'manual' }}"

_awx_job_template_execution_environment_defaults:
  description: ansible-core with psycopg, for managing PostgreSQL access
  organization: "{{ awx_job_template_organization }}"

_awx_job_template_inventory_defaults:
  name: "{{ awx_job_template_name }}"
  description: Hosts for managing PostgreSQL access from the execution environment
  organization: "{{ awx_job_template_organization }}"
  kind: ""

# Hosts are local, because the credential's environment variables exist only in the execution environment.
_awx_job_template_host_variables:
  ansible_connection: local
  ansible_python_interpreter: !unsafe "{{ ansible_playbook_python }}"

# Disable all prompts, so that a launch cannot override variables, switch credentials or skip tasks.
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

_awx_job_template_job_defaults:
  organization: "{{ awx_job_template_organization }}"
  inventory: "{{ _awx_job_template_inventory_result.id | default(_awx_job_template_inventory.name) | string }}"
  # With update_project, the module returns the ID of the update.
  project: >-
    {{ _awx_job_template_project.name if _awx_job_template_project.update_project | default(false)
       else _awx_job_template_project_result.id | default(_awx_job_template_project.name) | string }}
  playbook: "{{ awx_job_template_playbook }}"
  credentials: >-
    {{ [_awx_job_template_credential_result.id | default(awx_job_template_credential) | string]
       + [awx_job_template_api_credential] + awx_job_template_extra_credentials }}
  limit: "{{ awx_job_template_limit }}"
  labels: "{{ awx_job_template_labels }}"
  diff_mode: true
  # With a fact cache, a job could mistake an earlier job's result for its own.
  use_fact_cache: false
  allow_simultaneous: false
  become_enabled: false
  job_slice_count: 1
  survey_enabled: false

# If no execution environment is set, AWX uses the organization's default.
_awx_job_template_environment_reference: >-
  {{ {'execution_environment': _awx_job_template_environment_result.id
      | default(_awx_job_template_execution_environment.name) | string}
     if awx_job_template_execution_environment else {} }}

_awx_job_template_job_options: >-
  {{ _awx_job_template_job_defaults | combine(_awx_job_template_no_prompts, _awx_job_template_no_job_prompts,
     _awx_job_template_environment_reference) }}

# A job refuses to run in any workflow but pg_access_workflow, and accepts only the approvals of that one.
_awx_job_template_extra_vars: >-
  {{ {'pg_access_workflow': _awx_job_template_workflow_result.id | default(none)}
     | combine({'database': awx_job_template_databases | first} if awx_job_template_databases else {},
               awx_job_template_extra_vars) }}

_awx_job_template_plan_defaults:
  name: "{{ awx_job_template_name }}: plan"
  description: Shows the plan without applying it
  job_type: check
  extra_vars: "{{ _awx_job_template_extra_vars }}"

_awx_job_template_apply_defaults:
  name: "{{ awx_job_template_name }}: apply"
  description: Applies the approved plan, and fails if it is stale
  job_type: run
  extra_vars: "{{ _awx_job_template_extra_vars }}"

_awx_job_template_drift_defaults:
  name: "{{ awx_job_template_name }}: check for drift"
  description: Fails if there is drift or an assertion does not hold, and changes nothing
  playbook: drift.yml
  job_type: check
  diff_mode: false
  # It belongs to no workflow, so it needs the survey itself for a schedule to select a database.
  extra_vars: "{{ _awx_job_template_extra_vars | combine({'pg_access_workflow': none}) }}"
  survey_enabled: "{{ awx_job_template_databases | length > 0 }}"

_awx_job_template_workflow_defaults:
  name: "{{ awx_job_template_name }}"
  description: Requests approval if there are changes, and then applies the approved plan
  organization: "{{ awx_job_template_organization }}"
  allow_simultaneous: false
  labels: "{{ awx_job_template_labels }}"
  survey_enabled: "{{ awx_job_template_databases | length > 0 }}"

# The question is optional, so that schedules and API launches can omit it.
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

_awx_job_template_approval_defaults:
  name: "{{ awx_job_template_name }}: approve the plan"
  description: Review the output of the plan job. Approving applies exactly that plan.
  timeout: 86400

# Defaults merged with the user's overrides

_awx_job_template_execution_environment: >-
  {{ _awx_job_template_execution_environment_defaults | combine(awx_job_template_execution_environment) }}
_awx_job_template_credential_type: >-
  {{ _awx_job_template_credential_type_defaults | combine(awx_job_template_credential_type, recursive=true) }}
_awx_job_template_project: "{{ _awx_job_template_project_defaults | combine(awx_job_template_project) }}"
_awx_job_template_inventory: "{{ _awx_job_template_inventory_defaults | combine(awx_job_template_inventory) }}"
_awx_job_template_plan: >-
  {{ _awx_job_template_job_options | combine(_awx_job_template_plan_defaults) | combine(awx_job_template_plan, recursive=true) }}
_awx_job_template_apply: >-
  {{ _awx_job_template_job_options | combine(_awx_job_template_apply_defaults) | combine(awx_job_template_apply, recursive=true) }}
_awx_job_template_drift: >-
  {{ _awx_job_template_job_options | combine(_awx_job_template_drift_defaults)
     | combine({'survey_spec': _awx_job_template_survey} if awx_job_template_databases else {})
     | combine(awx_job_template_drift, recursive=true) }}
_awx_job_template_workflow: >-
  {{ _awx_job_template_workflow_defaults | combine(_awx_job_template_no_prompts)
     | combine({'survey_spec': _awx_job_template_survey} if awx_job_template_databases else {})
     | combine(awx_job_template_workflow, recursive=true) }}

_awx_job_template_nodes:
  - identifier: try
    unified_job_template: "{{ _awx_job_template_apply_result.id | default(_awx_job_template_apply.name) | string }}"
  - identifier: plan
    unified_job_template: "{{ _awx_job_template_plan_result.id | default(_awx_job_template_plan.name) | string }}"
  - identifier: approve
    approval_node: "{{ _awx_job_template_approval_defaults | combine(awx_job_template_approval) }}"
  - identifier: apply
    unified_job_template: "{{ _awx_job_template_apply_result.id | default(_awx_job_template_apply.name) | string }}"

# The try node succeeds if no change needs approval. The empty lists remove manually added links, so that the approval
# remains the only path to the apply node.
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

_awx_job_template_teams: >-
  {{ (awx_job_template_launchers + awx_job_template_approvers + awx_job_template_readers) | unique }}

# Temporary access

_awx_job_template_group_question:
  question_name: Group
  question_description: ""
  variable: group
  type: multiplechoice
  required: true
  choices: "{{ awx_job_template_temporary_access.groups }}"
  default: "{{ awx_job_template_temporary_access.groups | first }}"

_awx_job_template_member_question:
  question_name: Member
  question_description: The login whose temporary membership is revoked
  variable: member
  type: text
  required: true
  min: 1
  max: 63
  default: ""

_awx_job_template_request_questions:
  - "{{ _awx_job_template_group_question }}"
  - question_name: Duration
    question_description: With its unit, for example 2h
    variable: duration
    type: text
    required: true
    min: 2
    max: 7
    default: 1h
  - question_name: Reason
    question_description: For example, a ticket number
    variable: reason
    type: text
    required: true
    min: 1
    max: 1000
    default: ""

_awx_job_template_expiry_project_name: "{{ awx_job_template_name }}: expiry playbook"

# Teams launch only workflows. The execute role on a job template would let them pass any variable in a bulk launch.
_awx_job_template_access_workflows:
  - name: request access
    description: Grants the requester temporary membership in a group after approval
    survey: "{{ _awx_job_template_request_questions + (_awx_job_template_survey.spec if awx_job_template_databases else []) }}"
    teams: "{{ awx_job_template_temporary_access.teams }}"
  - name: revoke my access
    description: Revokes a temporary membership of the user who launches the workflow
    survey:
      - "{{ _awx_job_template_group_question }}"
    teams: "{{ awx_job_template_temporary_access.teams }}"
  - name: revoke access
    description: Revokes a temporary membership of any user
    survey:
      - "{{ _awx_job_template_group_question }}"
      - "{{ _awx_job_template_member_question }}"
    teams: "{{ awx_job_template_approvers }}"

_awx_job_template_access_templates:
  - name: preview access
    description: Shows the privileges that the requester would gain, without granting them
    playbook: grant_temporary_access.yml
    job_type: check
    workflow: request access
  - name: grant access
    description: Grants a temporary membership that another user has approved
    playbook: grant_temporary_access.yml
    job_type: run
    workflow: request access
  - name: revoke own membership
    description: Revokes a temporary membership of the user who launched the workflow
    playbook: revoke_temporary_access.yml
    job_type: run
    workflow: revoke my access
  - name: revoke any membership
    description: Revokes a temporary membership of any user
    playbook: revoke_temporary_access.yml
    job_type: run
    workflow: revoke access
  # No team may launch this template, because AWX skips a schedule whose template has ten pending jobs.
  - name: revoke expired access
    description: Revokes access whose recorded expiry has passed
    playbook: revoke_expired.yml
    job_type: run
    workflow: ""
    project: "{{ _awx_job_template_expiry_project_result.id | default(_awx_job_template_job_options.project) | string }}"

# The ID of each template by name. It is empty if check mode has not created the template.
_awx_job_template_access_ids: >-
  {{ dict(_awx_job_template_access_templates_result.results | map(attribute='item.name')
          | zip(_awx_job_template_access_templates_result.results | map(attribute='id', default=''))) }}
_awx_job_template_access_workflow_ids: >-
  {{ dict(_awx_job_template_access_workflows_result.results | map(attribute='item.name')
          | zip(_awx_job_template_access_workflows_result.results | map(attribute='id', default=''))) }}

_awx_job_template_access_job_options: >-
  {{ _awx_job_template_job_options | combine(awx_job_template_apply | dict2items
     | selectattr('key', 'in', ['instance_groups', 'timeout', 'notification_templates_error']) | items2dict) }}
_awx_job_template_request_options: >-
  {{ _awx_job_template_no_prompts
     | combine(awx_job_template_workflow | dict2items | selectattr('key', 'match', 'notification_') | items2dict) }}
_awx_job_template_syncs_project: >-
  {{ _awx_job_template_manages_project | bool and _awx_job_template_project.scm_type != 'manual' }}
_awx_job_template_missing_access_template: >-
  {{ '' in _awx_job_template_access_ids.values() or '' in _awx_job_template_access_workflow_ids.values() }}

# Conditions

# An object that is given only by name is managed elsewhere and must already exist.
_awx_job_template_manages_project: "{{ awx_job_template_project.keys() | difference(['name']) | length > 0 }}"
_awx_job_template_manages_environment: >-
  {{ awx_job_template_execution_environment.keys() | difference(['name']) | length > 0 }}
_awx_job_template_manages_credential: "{{ awx_job_template_credential_inputs | default(none) is not none }}"

# In check mode, a new object has no ID, so the objects that refer to it cannot be compared.
_awx_job_template_missing_credential_type: "{{ _awx_job_template_credential_type_result.id is not defined }}"
_awx_job_template_missing_inventory: "{{ _awx_job_template_inventory_result.id is not defined }}"
_awx_job_template_missing_label: >-
  {{ _awx_job_template_labels_result.results | default([]) | selectattr('id', 'undefined') | length > 0 }}
_awx_job_template_missing_dependency: >-
  {{ _awx_job_template_missing_credential_type or _awx_job_template_missing_inventory or _awx_job_template_missing_label
     or (_awx_job_template_manages_project and _awx_job_template_project_result.id is not defined)
     or (_awx_job_template_manages_environment and _awx_job_template_environment_result.id is not defined)
     or (_awx_job_template_manages_credential and _awx_job_template_credential_result.id is not defined) }}
_awx_job_template_missing_template: >-
  {{ _awx_job_template_plan_result.id is not defined or _awx_job_template_apply_result.id is not defined
     or _awx_job_template_drift_result.id is not defined or _awx_job_template_workflow_result.id is not defined }}
_awx_job_template_missing_node: >-
  {{ _awx_job_template_missing_template
     or _awx_job_template_nodes_result.results | selectattr('id', 'undefined') | length > 0 }}

# Configuration errors that AWX would silently accept.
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
      'drift': awx_job_template_drift,
      'workflow': awx_job_template_workflow}
     | pg_access.reconcile._awx_problems(_awx_job_template_credential_type,
                                         lookup('ansible.builtin.varnames', '^awx_job_template_', wantlist=true)) }}
