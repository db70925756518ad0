---
- name: Validate variables
  ansible.builtin.assert:
    that: _awx_job_template_problems | length == 0
    fail_msg: "{{ _awx_job_template_problems | join('\n') }}"
    quiet: true

- name: Execution environment
  awx.awx.execution_environment:
    name: "{{ _awx_job_template_execution_environment.name }}"
  module_defaults:
    # Not as arguments, because the dict may hold any option of the module. So below.
    awx.awx.execution_environment: "{{ _awx_job_template_execution_environment }}"
  when: _awx_job_template_has_environment | bool
  register: _awx_job_template_made_environment

- name: Credential type
  awx.awx.credential_type:
    name: "{{ _awx_job_template_credential_type.name }}"
  module_defaults:
    awx.awx.credential_type: "{{ _awx_job_template_credential_type }}"
  register: _awx_job_template_made_type

- name: Credential
  awx.awx.credential:
    name: "{{ _awx_job_template_own_credential.name }}"
    credential_type: "{{ _awx_job_template_own_credential.credential_type }}"
  module_defaults:
    awx.awx.credential: "{{ _awx_job_template_own_credential }}"
  when:
    - _awx_job_template_has_inputs | bool
    - not _awx_job_template_lacks_type | bool
  register: _awx_job_template_made_login

- name: Project
  awx.awx.project:
    name: "{{ _awx_job_template_project.name }}"
  module_defaults:
    awx.awx.project: "{{ _awx_job_template_project }}"
  when: _awx_job_template_has_project | bool
  register: _awx_job_template_made_project

- name: Inventory
  awx.awx.inventory:
    name: "{{ _awx_job_template_inventory.name }}"
    organization: "{{ _awx_job_template_inventory.organization }}"
  module_defaults:
    awx.awx.inventory: "{{ _awx_job_template_inventory }}"
  register: _awx_job_template_made_inventory

- name: Hosts
  awx.awx.host:
    name: "{{ item }}"
    inventory: "{{ _awx_job_template_made_inventory.id | string }}"
    enabled: true
    variables: "{{ _awx_job_template_host_variables | combine(awx_job_template_hosts[item] | default({}, true)) }}"
  loop: "{{ awx_job_template_hosts.keys() | list }}"
  when: not _awx_job_template_lacks_inventory | bool

- name: Labels
  awx.awx.label:
    name: "{{ item }}"
    organization: "{{ awx_job_template_organization }}"
  loop: "{{ awx_job_template_labels }}"
  register: _awx_job_template_made_labels

- name: Job template of the plan
  awx.awx.job_template:
    name: "{{ _awx_job_template_plan.name }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_plan }}"
  when: not _awx_job_template_lacks_part | bool
  register: _awx_job_template_made_plan

- name: Job template of the apply
  awx.awx.job_template:
    name: "{{ _awx_job_template_apply.name }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_apply }}"
  when: not _awx_job_template_lacks_part | bool
  register: _awx_job_template_made_apply

- name: Workflow
  awx.awx.workflow_job_template:
    name: "{{ _awx_job_template_workflow.name }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ _awx_job_template_workflow }}"
  when: not _awx_job_template_lacks_label | bool
  register: _awx_job_template_made_workflow

- name: Steps of the workflow
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_made_workflow.id | string }}"
    organization: "{{ _awx_job_template_workflow.organization }}"
    identifier: "{{ item.identifier }}"
    unified_job_template: "{{ item.unified_job_template | default(omit) }}"
    approval_node: "{{ item.approval_node | default(omit) }}"
  loop: "{{ _awx_job_template_nodes }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: not _awx_job_template_lacks_template | bool
  register: _awx_job_template_made_nodes

# A node can only be linked to one that exists.
- name: Order of the steps
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_made_workflow.id | string }}"
    organization: "{{ _awx_job_template_workflow.organization }}"
    identifier: "{{ item.identifier }}"
    success_nodes: "{{ item.success_nodes }}"
    always_nodes: "{{ item.always_nodes }}"
    failure_nodes: "{{ item.failure_nodes }}"
  loop: "{{ _awx_job_template_links }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: not _awx_job_template_lacks_node | bool

- name: Allow teams to read the jobs
  awx.awx.role:
    teams: "{{ awx_job_template_approvers + awx_job_template_readers }}"
    role: read
    job_templates: "{{ [_awx_job_template_made_plan.id, _awx_job_template_made_apply.id] | map('string') | list }}"
  when:
    - (awx_job_template_approvers + awx_job_template_readers) | length > 0
    - not _awx_job_template_lacks_template | bool

- name: Allow teams to approve plans
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: approval
    workflows: ["{{ _awx_job_template_made_workflow.id | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - not _awx_job_template_lacks_template | bool

- name: Lend access
  ansible.builtin.include_tasks: lend.yml
  when:
    - awx_job_template_lend is defined
    - not _awx_job_template_lacks_part | bool

- name: Report what check mode could not compare
  ansible.builtin.debug:
    msg: Objects that refer to missing ones would be created or changed, too.
  changed_when: true
  when: _awx_job_template_lacks_node | bool
