---
argument_specs:
  main:
    short_description: Configure an AWX workflow that plans, approves and applies PostgreSQL access changes
    version_added: 1.0.0
    author:
      - The pg_access.reconcile authors (!UNKNOWN)
    description:
      - Uses the C(awx.awx) collection to configure a credential type, a credential, a project, an inventory, plan and
        apply job templates, and a workflow that applies a plan only after it has been approved. Another job template
        runs the drift check.
      - Configure the connection to AWX as for any C(awx.awx) module, with environment variables such as
        C(CONTROLLER_HOST) and C(CONTROLLER_OAUTH_TOKEN), or with C(module_defaults) for C(group/awx.awx.controller).
      - The role is idempotent and supports check mode. In check mode, objects that depend on a new object cannot be
        compared, and the last task reports a single change for all of them.
    options:
      awx_job_template_organization:
        type: str
        default: Default
        description:
          - The organization that owns the objects. It must already exist.
      awx_job_template_name:
        type: str
        required: true
        description:
          - The name of the credential, inventory and workflow, and the prefix of the other names.
          - Run the role again with a different name to create a separate set of objects, for example for another
            cluster.
      awx_job_template_project:
        type: dict
        required: true
        description:
          - Options of C(awx.awx.project) for the project that contains the playbook and manifests, such as C(scm_url),
            C(scm_branch) and C(credential). By default, it is a Git project that is synced before each job.
          - To use an existing project, set only C(name).
      awx_job_template_execution_environment:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.execution_environment) for the execution environment of the job templates, such as
            C(name) and C(image).
          - To use an existing execution environment, set only C(name). If omitted, AWX uses the organization's default.
      awx_job_template_credential:
        type: str
        default: "{{ awx_job_template_name }}"
        description:
          - The name of the credential that holds the PostgreSQL admin login.
      awx_job_template_credential_inputs:
        # The type is raw, because Ansible's message about a wrong type would reveal the password.
        type: raw
        description:
          - The fields of the credential, which are C(host), C(port), C(database), C(username), C(password), C(sslmode),
            C(ca), C(certificate), C(private_key) and C(fingerprint_key). C(host) and C(username) are required, and
            empty values are ignored.
          - If omitted, the credential must already exist.
      awx_job_template_update_secrets:
        type: bool
        default: false
        description:
          - Whether to send the secret fields to an existing credential. AWX does not reveal stored secrets, so with
            V(true) every run reports a change.
      awx_job_template_api_credential:
        type: str
        required: true
        description:
          - An existing credential of type I(Red Hat Ansible Automation Platform) with the token of a member of
            O(awx_job_template_readers). Every job uses it to check its variables and its approval in the AWX API.
      awx_job_template_extra_credentials:
        type: list
        elements: str
        default: []
        description:
          - Additional credentials for the job templates, such as an Ansible Vault credential. They must already exist,
            and AWX allows at most one of each type.
      awx_job_template_hosts:
        type: dict
        default:
          localhost: {}
        description:
          - The inventory hosts and their variables. At least one host is required.
          - Every host uses a local connection, because the credential is available only in the execution environment.
            With several hosts, put each one's PostgreSQL connection settings in its variables.
          - A host that you remove from this variable remains in the inventory. Jobs run for it until you delete it in
            AWX or exclude it with a limit.
      awx_job_template_playbook:
        type: str
        default: site.yml
        description:
          - The playbook in the project that calls P(pg_access.reconcile.pg_role_reconcile#module). It must begin by
            importing C(pg_access.reconcile.check_awx_job).
      awx_job_template_limit:
        type: str
        default: ""
        description:
          - A host pattern that limits the hosts of the job templates.
      awx_job_template_labels:
        type: list
        elements: str
        default: []
        description:
          - Labels for the job templates and the workflow. Missing labels are created.
      awx_job_template_databases:
        type: list
        elements: str
        default: []
        description:
          - The choices for the C(database) survey variable of the workflow and the drift check. The first one is the
            default. If the list is empty, the credential or the playbook must specify the databases.
          - Names such as V(0123) or V(on) are rejected, because ansible-core 2.19 and later would not read them as
            strings.
      awx_job_template_launchers:
        type: list
        elements: str
        default: []
        description:
          - Teams that can launch the workflow and read the jobs.
      awx_job_template_approvers:
        type: list
        elements: str
        default: []
        description:
          - Teams that can approve plans and read the jobs.
      awx_job_template_readers:
        type: list
        elements: str
        default: []
        description:
          - Teams that can read the jobs, for example to see why an apply failed.
      awx_job_template_extra_vars:
        type: dict
        default: {}
        description:
          - Additional extra variables for all job templates. Do not include secrets, because anyone who can read a job
            can see them.
      awx_job_template_approval:
        type: dict
        default: {}
        description:
          - Settings of the approval node between the plan and apply jobs.
        options:
          name:
            type: str
            description:
              - The name of the node. The default starts with O(awx_job_template_name).
          description:
            type: str
            description:
              - The text that approvers see.
          timeout:
            type: int
            description:
              - The number of seconds to wait for approval before the workflow fails. The default is one day, and V(0)
                disables the timeout.
      awx_job_template_temporary_access:
        type: dict
        description:
          - Adds workflows for requesting and revoking temporary access, and a schedule that revokes expired access.
          - The project must contain the playbooks C(grant_temporary_access.yml), C(revoke_temporary_access.yml) and
            C(revoke_expired.yml).
          - The job templates inherit the instance groups, timeout and error notifications of O(awx_job_template_apply).
            The workflows inherit the notifications of O(awx_job_template_workflow).
        options:
          groups:
            type: list
            elements: str
            required: true
            description:
              - The PostgreSQL groups that the survey offers. Each must have C(temporary_access) in the manifest.
          teams:
            type: list
            elements: str
            required: true
            description:
              - Teams that can request access.
      awx_job_template_credential_type:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.credential_type), such as C(name), that override the role's defaults.
      awx_job_template_inventory:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.inventory) that override the role's defaults.
      awx_job_template_plan:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.job_template) that override the role's defaults for the plan job template. Dictionaries
            such as C(extra_vars) are merged with the defaults.
      awx_job_template_apply:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.job_template) that override the role's defaults for the apply job template.
            Dictionaries such as C(extra_vars) are merged with the defaults.
      awx_job_template_drift:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.job_template) that override the role's defaults for the drift check, such as
            C(notification_templates_error). Dictionaries such as C(extra_vars) are merged with the defaults.
          - Its C(playbook), C(drift.yml) by default, must be in the project. It must import
            C(pg_access.reconcile.check_awx_job) and then C(pg_access.reconcile.check_drift).
      awx_job_template_workflow:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.workflow_job_template) that override the role's defaults.
