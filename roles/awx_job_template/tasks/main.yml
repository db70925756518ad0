---
# Any module on a managed host can return any fact, which Ansible turns into a variable.
- name: Check that no fact sets a variable of this role
  ansible.builtin.assert:
    that: ansible_facts | select('match', 'awx_job_|omit$') | list | length == 0
    fail_msg: facts of host "{{ inventory_hostname }}" cannot set variables of this role
    quiet: true

- name: Validate variables
  ansible.builtin.assert:
    that: _awx_job_template_problems | length == 0
    fail_msg: "{{ _awx_job_template_problems | join('\n') }}"
    quiet: true

- name: Configure the execution environment
  awx.awx.execution_environment:
    name: "{{ _awx_job_template_execution_environment.name }}"
  module_defaults:
    # Here and below, module_defaults passes a dict that may contain any option of the module.
    awx.awx.execution_environment: "{{ _awx_job_template_execution_environment }}"
  when: _awx_job_template_manages_environment | bool
  register: _awx_job_template_environment_result

- name: Configure the credential type
  awx.awx.credential_type:
    name: "{{ _awx_job_template_credential_type.name }}"
  module_defaults:
    awx.awx.credential_type: "{{ _awx_job_template_credential_type }}"
  register: _awx_job_template_credential_type_result

- name: Configure the credential
  awx.awx.credential:
    name: "{{ _awx_job_template_credential.name }}"
    credential_type: "{{ _awx_job_template_credential.credential_type }}"
  module_defaults:
    awx.awx.credential: "{{ _awx_job_template_credential }}"
  when:
    - _awx_job_template_manages_credential | bool
    - not _awx_job_template_missing_credential_type | bool
  register: _awx_job_template_credential_result

- name: Configure the project
  awx.awx.project:
    name: "{{ _awx_job_template_project.name }}"
  module_defaults:
    awx.awx.project: "{{ _awx_job_template_project }}"
  when: _awx_job_template_manages_project | bool
  register: _awx_job_template_project_result

- name: Configure the inventory
  awx.awx.inventory:
    name: "{{ _awx_job_template_inventory.name }}"
    organization: "{{ _awx_job_template_inventory.organization }}"
  module_defaults:
    awx.awx.inventory: "{{ _awx_job_template_inventory }}"
  register: _awx_job_template_inventory_result

- name: Configure the hosts
  awx.awx.host:
    name: "{{ item }}"
    inventory: "{{ _awx_job_template_inventory_result.id | string }}"
    enabled: true
    variables: "{{ _awx_job_template_host_variables | combine(awx_job_template_hosts[item] | default({}, true)) }}"
  loop: "{{ awx_job_template_hosts.keys() | list }}"
  when: not _awx_job_template_missing_inventory | bool

- name: Configure the labels
  awx.awx.label:
    name: "{{ item }}"
    organization: "{{ awx_job_template_organization }}"
  loop: "{{ awx_job_template_labels }}"
  register: _awx_job_template_labels_result

- name: Configure the workflow
  awx.awx.workflow_job_template:
    name: "{{ _awx_job_template_workflow.name }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ _awx_job_template_workflow }}"
  when: not _awx_job_template_missing_label | bool
  register: _awx_job_template_workflow_result

- name: Configure the plan job template
  awx.awx.job_template:
    name: "{{ _awx_job_template_plan.name }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_plan }}"
  when: not _awx_job_template_missing_dependency | bool
  register: _awx_job_template_plan_result

- name: Configure the apply job template
  awx.awx.job_template:
    name: "{{ _awx_job_template_apply.name }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_apply }}"
  when: not _awx_job_template_missing_dependency | bool
  register: _awx_job_template_apply_result

- name: Configure the job template for the drift check
  awx.awx.job_template:
    name: "{{ _awx_job_template_drift.name }}"
  module_defaults:
    awx.awx.job_template: "{{ _awx_job_template_drift }}"
  when: not _awx_job_template_missing_dependency | bool
  register: _awx_job_template_drift_result

- name: Configure the workflow nodes
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_workflow_result.id | string }}"
    organization: "{{ _awx_job_template_workflow.organization }}"
    identifier: "{{ item.identifier }}"
    unified_job_template: "{{ item.unified_job_template | default(omit) }}"
    approval_node: "{{ item.approval_node | default(omit) }}"
  loop: "{{ _awx_job_template_nodes }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: not _awx_job_template_missing_template | bool
  register: _awx_job_template_nodes_result

# Linking is a separate task, because both nodes must already exist.
- name: Link the workflow nodes
  awx.awx.workflow_job_template_node:
    workflow_job_template: "{{ _awx_job_template_workflow_result.id | string }}"
    organization: "{{ _awx_job_template_workflow.organization }}"
    identifier: "{{ item.identifier }}"
    success_nodes: "{{ item.success_nodes }}"
    always_nodes: "{{ item.always_nodes }}"
    failure_nodes: "{{ item.failure_nodes }}"
  loop: "{{ _awx_job_template_links }}"
  loop_control:
    label: "{{ item.identifier }}"
  when: not _awx_job_template_missing_node | bool

# The jobs need this role too, because they look themselves up with the token of a reader.
- name: Allow teams to read the jobs
  awx.awx.role:
    teams: "{{ _awx_job_template_teams }}"
    role: read
    workflows: ["{{ _awx_job_template_workflow_result.id | string }}"]
    job_templates:
      - "{{ _awx_job_template_plan_result.id | string }}"
      - "{{ _awx_job_template_apply_result.id | string }}"
      - "{{ _awx_job_template_drift_result.id | string }}"
  when:
    - _awx_job_template_teams | length > 0
    - not _awx_job_template_missing_template | bool

- name: Allow teams to launch the workflow
  awx.awx.role:
    teams: "{{ awx_job_template_launchers }}"
    role: execute
    workflows: ["{{ _awx_job_template_workflow_result.id | string }}"]
  when:
    - awx_job_template_launchers | length > 0
    - not _awx_job_template_missing_template | bool

- name: Allow teams to approve plans
  awx.awx.role:
    teams: "{{ awx_job_template_approvers }}"
    role: approval
    workflows: ["{{ _awx_job_template_workflow_result.id | string }}"]
  when:
    - awx_job_template_approvers | length > 0
    - not _awx_job_template_missing_template | bool

- name: Configure temporary access
  ansible.builtin.include_tasks: temporary_access.yml
  when:
    - awx_job_template_temporary_access is defined
    - not _awx_job_template_missing_dependency | bool

- name: Report objects that check mode could not compare
  ansible.builtin.debug:
    msg: Objects that depend on the new ones would also be created or updated.
  changed_when: true
  when: _awx_job_template_missing_node | bool
