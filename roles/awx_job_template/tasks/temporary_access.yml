---
# Access must expire even while the repository is unreachable, so the schedule uses a project that never syncs on launch.
- name: Configure the project for the expiry schedule
  awx.awx.project:
    name: "{{ _awx_job_template_expiry_project_name }}"
    scm_update_on_launch: false
    update_project: false
  module_defaults:
    awx.awx.project: "{{ _awx_job_template_project }}"
  when: _awx_job_template_syncs_project | bool
  register: _awx_job_template_expiry_project_result

# AWX rejects a job template whose playbook was not in the project at its last sync.
- name: Sync the projects
  awx.awx.project_update:
    name: "{{ item }}"
    organization: "{{ _awx_job_template_project.organization }}"
  loop:
    - "{{ _awx_job_template_project.name }}"
    - "{{ _awx_job_template_expiry_project_name }}"
  changed_when: false
  when:
    - _awx_job_template_syncs_project | bool
    - not ansible_check_mode

- name: Configure the job templates for temporary access
  awx.awx.job_template:
    name: "{{ awx_job_template_name }}: {{ item.name }}"
    description: "{{ item.description }}"
    playbook: "{{ item.playbook }}"
    job_type: "{{ item.job_type }}"
    project: "{{ item.project | default(_awx_job_template_job_options.project) }}"
    extra_vars: "{{ _awx_job_template_extra_vars | dict2items | rejectattr('key', 'eq', 'pg_access_plan') | items2dict }}"
    credentials: "{{ _awx_job_template_job_options.credentials + [awx_job_template_temporary_access.credential] }}"
    survey_enabled: "{{ item.survey | length > 0 }}"
    survey_spec: "{{ {'name': '', 'description': '', 'spec': item.survey} if item.survey else omit }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_access_job_options }}"
  loop: "{{ _awx_job_template_access_templates }}"
  loop_control:
    label: "{{ item.name }}"
  register: _awx_job_template_access_templates_result

- name: Configure the request workflow
  awx.awx.workflow_job_template:
    name: "{{ awx_job_template_name }}: request access"
    description: Grants the requester temporary membership in a group after approval
    organization: "{{ awx_job_template_organization }}"
    allow_simultaneous: true
    labels: "{{ awx_job_template_labels }}"
    survey_enabled: true
    survey_spec:
      name: ""
      description: ""
      spec: "{{ _awx_job_template_request_questions + (_awx_job_template_survey.spec if awx_job_template_databases else []) }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ _awx_job_template_request_options }}"
  when: not _awx_job_template_missing_access_template | bool
  register: _awx_job_template_request_result

- name: Configure the nodes of the request workflow
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_request_result.id | string }}"
    organization: "{{ awx_job_template_organization }}"
    identifier: "{{ item.identifier }}"
    unified_job_template: "{{ item.unified_job_template | default(omit) }}"
    approval_node: "{{ item.approval_node | default(omit) }}"
  loop:
    - identifier: preview
      unified_job_template: "{{ _awx_job_template_access_ids['preview access'] | string }}"
    - identifier: approve
      approval_node: >-
        {{ {'name': awx_job_template_name ~ ': approve the request',
            'description': 'Review the output of the preview job. You cannot approve your own request.',
            'timeout': awx_job_template_approval.timeout | default(86400) | int} }}
    - identifier: grant
      unified_job_template: "{{ _awx_job_template_access_ids['grant access'] | string }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: _awx_job_template_request_result.id is defined
  register: _awx_job_template_request_nodes_result

- name: Link the nodes of the request workflow
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_request_result.id | string }}"
    organization: "{{ awx_job_template_organization }}"
    identifier: "{{ item.identifier }}"
    success_nodes: "{{ item.success_nodes }}"
    always_nodes: []
    failure_nodes: []
  loop:
    - {identifier: preview, success_nodes: [approve]}
    - {identifier: approve, success_nodes: [grant]}
    - {identifier: grant, success_nodes: []}
  loop_control:
    label: "{{ item.identifier }}"
  when:
    - _awx_job_template_request_result.id is defined
    - _awx_job_template_request_nodes_result.results | selectattr('id', 'undefined') | length == 0

- name: Allow teams to request access and to revoke their own
  awx.awx.role:
    teams: "{{ awx_job_template_temporary_access.teams }}"
    role: execute
    workflows: ["{{ _awx_job_template_request_result.id | string }}"]
    job_templates: ["{{ _awx_job_template_access_ids['revoke my access'] | string }}"]
  when:
    - awx_job_template_temporary_access.teams | default([]) | length > 0
    - _awx_job_template_request_result.id is defined

- name: Allow teams to read the temporary access jobs
  awx.awx.role:
    teams: >-
      {{ (awx_job_template_temporary_access.teams | default([]) + awx_job_template_approvers + awx_job_template_readers)
         | unique }}
    role: read
    workflows: ["{{ _awx_job_template_request_result.id | string }}"]
    job_templates: "{{ _awx_job_template_access_ids.values() | map('string') | list }}"
  when: _awx_job_template_request_result.id is defined

- name: Allow approvers to approve requests
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: approval
    workflows: ["{{ _awx_job_template_request_result.id | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - _awx_job_template_request_result.id is defined

- name: Allow approvers to revoke access
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: execute
    job_templates: ["{{ _awx_job_template_access_ids['revoke access'] | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - _awx_job_template_request_result.id is defined

- name: Schedule the revocation of expired access
  awx.awx.schedule:
    name: "{{ awx_job_template_name }}: revoke expired access every five minutes"
    # The module looks up the template by name only.
    unified_job_template: "{{ awx_job_template_name }}: revoke expired access"
    organization: "{{ awx_job_template_organization }}"
    rrule: DTSTART:20260101T000000Z RRULE:FREQ=MINUTELY;INTERVAL=5
  when: not _awx_job_template_missing_access_template | bool
