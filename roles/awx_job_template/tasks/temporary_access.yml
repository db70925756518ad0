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

- name: Configure the workflows for temporary access
  awx.awx.workflow_job_template:
    name: "{{ awx_job_template_name }}: {{ item.name }}"
    description: "{{ item.description }}"
    organization: "{{ awx_job_template_organization }}"
    allow_simultaneous: true
    labels: "{{ awx_job_template_labels }}"
    survey_enabled: true
    survey_spec:
      name: ""
      description: ""
      spec: "{{ item.survey }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ _awx_job_template_request_options }}"
  loop: "{{ _awx_job_template_access_workflows }}"
  loop_control:
    label: "{{ item.name }}"
  register: _awx_job_template_access_workflows_result

- name: Configure the job templates for temporary access
  awx.awx.job_template:
    name: "{{ awx_job_template_name }}: {{ item.name }}"
    description: "{{ item.description }}"
    playbook: "{{ item.playbook }}"
    job_type: "{{ item.job_type }}"
    project: "{{ item.project | default(_awx_job_template_job_options.project) }}"
    extra_vars: >-
      {{ _awx_job_template_extra_vars
         | combine({'pg_access_workflow': _awx_job_template_access_workflow_ids.get(item.workflow)}) }}
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_access_job_options }}"
  loop: "{{ _awx_job_template_access_templates }}"
  loop_control:
    label: "{{ item.name }}"
  register: _awx_job_template_access_templates_result

- name: Configure the nodes of these workflows
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_access_workflow_ids[item.workflow | default('request access')] | string }}"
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
    - identifier: revoke own
      workflow: revoke my access
      unified_job_template: "{{ _awx_job_template_access_ids['revoke own membership'] | string }}"
    - identifier: revoke any
      workflow: revoke access
      unified_job_template: "{{ _awx_job_template_access_ids['revoke any membership'] | string }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: not _awx_job_template_missing_access_template | bool
  register: _awx_job_template_request_nodes_result

- name: Link the nodes of the request workflow
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_access_workflow_ids['request access'] | string }}"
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
    - not _awx_job_template_missing_access_template | bool
    - _awx_job_template_request_nodes_result.results | selectattr('id', 'undefined') | length == 0

- name: Allow teams to request and revoke access
  awx.awx.role:
    teams: "{{ item.teams }}"
    role: execute
    workflows: ["{{ _awx_job_template_access_workflow_ids[item.name] | string }}"]
  loop: "{{ _awx_job_template_access_workflows | selectattr('teams') }}"
  loop_control:
    label: "{{ item.name }}"
  when: not _awx_job_template_missing_access_template | bool

- name: Allow teams to read the temporary access jobs
  awx.awx.role:
    teams: >-
      {{ (awx_job_template_temporary_access.teams | default([]) + awx_job_template_approvers + awx_job_template_readers)
         | unique }}
    role: read
    workflows: "{{ _awx_job_template_access_workflow_ids.values() | map('string') | list }}"
    job_templates: "{{ _awx_job_template_access_ids.values() | map('string') | list }}"
  when: not _awx_job_template_missing_access_template | bool

- name: Allow approvers to approve requests
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: approval
    workflows: ["{{ _awx_job_template_access_workflow_ids['request access'] | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - not _awx_job_template_missing_access_template | bool

- name: Schedule the revocation of expired access
  awx.awx.schedule:
    name: "{{ awx_job_template_name }}: revoke expired access every five minutes"
    # The module looks up the template by name only.
    unified_job_template: "{{ awx_job_template_name }}: revoke expired access"
    organization: "{{ awx_job_template_organization }}"
    rrule: DTSTART:20260101T000000Z RRULE:FREQ=MINUTELY;INTERVAL=5
  when: not _awx_job_template_missing_access_template | bool
