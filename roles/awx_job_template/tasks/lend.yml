---
# Loans also have to end while the repository is down.
- name: Project that is not updated on launch
  awx.awx.project:
    name: "{{ awx_job_template_name }}: playbook to end loans"
    scm_update_on_launch: false
    update_project: false
  module_defaults:
    awx.awx.project: "{{ _awx_job_template_project }}"
  when: _awx_job_template_syncs | bool
  register: _awx_job_template_made_copy

# AWX only accepts playbooks that it has seen.
- name: Update the projects
  awx.awx.project_update:
    name: "{{ item }}"
    organization: "{{ _awx_job_template_project.organization }}"
  loop: ["{{ _awx_job_template_project.name }}", "{{ awx_job_template_name }}: playbook to end loans"]
  changed_when: false
  when:
    - _awx_job_template_syncs | bool
    - not ansible_check_mode

- name: Job templates to lend access
  awx.awx.job_template:
    name: "{{ awx_job_template_name }}: {{ item.name }}"
    description: "{{ item.description }}"
    playbook: "{{ item.playbook }}"
    job_type: "{{ item.job_type }}"
    project: "{{ item.project | default(_awx_job_template_both.project) }}"
    extra_vars: "{{ _awx_job_template_extra_vars | dict2items | rejectattr('key', 'eq', 'pg_access_plan') | items2dict }}"
    credentials: "{{ _awx_job_template_both.credentials + [awx_job_template_lend.credential] }}"
    survey_enabled: "{{ item.survey | length > 0 }}"
    survey_spec: "{{ {'name': '', 'description': '', 'spec': item.survey} if item.survey else omit }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_loan_job }}"
  loop: "{{ _awx_job_template_loan_templates }}"
  loop_control:
    label: "{{ item.name }}"
  register: _awx_job_template_made_loans

- name: Workflow to lend access
  awx.awx.workflow_job_template:
    name: "{{ awx_job_template_name }}: lend"
    description: Makes the person who launches it a member of a group for some hours, after an approval
    organization: "{{ awx_job_template_organization }}"
    allow_simultaneous: true
    labels: "{{ awx_job_template_labels }}"
    survey_enabled: true
    survey_spec:
      name: ""
      description: ""
      spec: "{{ _awx_job_template_loan_survey }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ _awx_job_template_loan_workflow }}"
  when: not _awx_job_template_lacks_loan | bool
  register: _awx_job_template_made_lending

- name: Steps to lend access
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_made_lending.id | string }}"
    organization: "{{ awx_job_template_organization }}"
    identifier: "{{ item.identifier }}"
    unified_job_template: "{{ item.unified_job_template | default(omit) }}"
    approval_node: "{{ item.approval_node | default(omit) }}"
  loop:
    - identifier: check
      unified_job_template: "{{ _awx_job_template_made_loans.results[0].id | default('') | string }}"
    - identifier: approve
      approval_node: >-
        {{ {'name': awx_job_template_name ~ ': approve the loan',
            'description': 'Read the output of the check first. Nobody can approve their own request.',
            'timeout': awx_job_template_approval.timeout | default(86400) | int} }}
    - identifier: lend
      unified_job_template: "{{ _awx_job_template_made_loans.results[1].id | default('') | string }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: _awx_job_template_made_lending.id is defined
  register: _awx_job_template_made_loan_nodes

- name: Order of the steps to lend access
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_made_lending.id | string }}"
    organization: "{{ awx_job_template_organization }}"
    identifier: "{{ item[0] }}"
    success_nodes: "{{ item[1] }}"
    always_nodes: []
    failure_nodes: []
  loop: [[check, [approve]], [approve, [lend]], [lend, []]]
  loop_control:
    label: "{{ item[0] }}"
  when:
    - _awx_job_template_made_lending.id is defined
    - _awx_job_template_made_loan_nodes.results | selectattr('id', 'undefined') | length == 0

- name: Allow teams to ask for access
  awx.awx.role:
    teams: "{{ awx_job_template_lend.teams }}"
    role: execute
    workflows: ["{{ _awx_job_template_made_lending.id | string }}"]
    job_templates: ["{{ _awx_job_template_made_loans.results[2].id | string }}"]
  when:
    - awx_job_template_lend.teams | default([]) | length > 0
    - _awx_job_template_made_lending.id is defined

- name: Allow teams to read the jobs that lend access
  awx.awx.role:
    teams: "{{ (awx_job_template_lend.teams | default([]) + awx_job_template_approvers + awx_job_template_readers) | unique }}"
    role: read
    workflows: ["{{ _awx_job_template_made_lending.id | string }}"]
    job_templates: "{{ _awx_job_template_made_loans.results | map(attribute='id') | map('string') | list }}"
  when: _awx_job_template_made_lending.id is defined

- name: Allow teams to approve loans
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: approval
    workflows: ["{{ _awx_job_template_made_lending.id | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - _awx_job_template_made_lending.id is defined

- name: Allow approvers to take back
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: execute
    job_templates: ["{{ _awx_job_template_made_loans.results[3].id | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - _awx_job_template_made_lending.id is defined

- name: Schedule that takes back what has ended
  awx.awx.schedule:
    name: "{{ awx_job_template_name }}: take back every five minutes"
    # The module finds it only by its name.
    unified_job_template: "{{ awx_job_template_name }}: end loans"
    organization: "{{ awx_job_template_organization }}"
    rrule: DTSTART:20260101T000000Z RRULE:FREQ=MINUTELY;INTERVAL=5
  when: not _awx_job_template_lacks_loan | bool
