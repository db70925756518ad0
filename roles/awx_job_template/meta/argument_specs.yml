---
argument_specs:
  main:
    short_description: Make the objects in AWX that plan, approve and apply the access to PostgreSQL databases
    version_added: 1.0.0
    author:
      - The pg_access.reconcile authors (!UNKNOWN)
    description:
      - >-
        Makes, through the collection C(awx.awx), a credential type and a credential, a project, an inventory, two job
        templates (one that plans and one that applies), and a workflow that goes from the plan over an approval to the
        apply of exactly the approved plan.
      - >-
        How AWX is reached is up to the modules of C(awx.awx): the environment (C(CONTROLLER_HOST),
        C(CONTROLLER_OAUTH_TOKEN) and so on) or the play's C(module_defaults) for C(group/awx.awx.controller).
      - >-
        Run again it changes nothing. In check mode it says what it would change; objects that refer to one that is not
        there yet cannot be looked at then, and are summed up in the last task.
    options:
      awx_job_template_organization:
        type: str
        default: Default
        description:
          - The organization that everything belongs to. It has to be there.
      awx_job_template_name:
        type: str
        default: PostgreSQL access
        description:
          - >-
            The name of the project, the credential, the inventory and the workflow. Those of the job templates begin
            with it.
          - With another name the role makes another set of objects, such as for another cluster.
      awx_job_template_project:
        type: dict
        required: true
        description:
          - >-
            The project with the playbook and the manifests: options of C(awx.awx.project), such as C(scm_url),
            C(scm_branch) and C(credential). It is a Git project that is updated before each job, unless they say
            otherwise.
          - With just C(name), a project that is there.
      awx_job_template_execution_environment:
        type: dict
        default: {}
        description:
          - >-
            The execution environment of both job templates: options of C(awx.awx.execution_environment), such as
            C(name) and C(image).
          - With just C(name), one that is there. Without, AWX takes the organization's.
      awx_job_template_credential:
        type: str
        default: "{{ awx_job_template_name }}"
        description:
          - The credential with the login to PostgreSQL.
      awx_job_template_credential_inputs:
        # Raw, because a message about a wrong type would show the password in it.
        type: raw
        description:
          - >-
            What is in that credential: C(host), C(port), C(database), C(username), C(password), C(sslmode), C(ca),
            C(certificate), C(private_key) and C(fingerprint_key). C(host) and C(username) are required; what is empty is left out.
          - Without, the credential has to be there.
      awx_job_template_update_secrets:
        type: bool
        default: false
        description:
          - >-
            Whether the password and the fingerprint key are sent when the credential is there already. AWX does not
            show them, so with V(true) every run is a change.
      awx_job_template_extra_credentials:
        type: list
        elements: str
        default: []
        description:
          - >-
            More credentials of both job templates, such as one of Ansible Vault. They have to be there, at most one of
            each type.
      awx_job_template_hosts:
        type: dict
        default:
          localhost: {}
        description:
          - >-
            The hosts of the inventory with their variables. All run in the execution environment, because only there
            the credential arrives; each one is to have its own connection in its variables where there are several.
          - >-
            There has to be one. A host that is not named any more stays in the inventory, and jobs run for it, until
            somebody deletes it in AWX or a limit leaves it out.
      awx_job_template_playbook:
        type: str
        default: site.yml
        description:
          - The playbook in the project with the task P(pg_access.reconcile.pg_role_reconcile#module).
      awx_job_template_limit:
        type: str
        default: ""
        description:
          - The hosts that both job templates are limited to.
      awx_job_template_labels:
        type: list
        elements: str
        default: []
        description:
          - Labels of the job templates and the workflow. They are made where they are not there.
      awx_job_template_databases:
        type: list
        elements: str
        default: []
        description:
          - >-
            The databases that a launch and a schedule can choose, in the variable C(database). The first one is the
            default. If the list is empty, the credential or the playbook names the database.
          - >-
            Names such as V(0123) or V(on), which ansible-core 2.19 and later would take for something else than text,
            are an error.
      awx_job_template_approvers:
        type: list
        elements: str
        default: []
        description:
          - Teams that can approve plans, and read the jobs.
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
          - More extra variables of both job templates. Everybody who may see a job sees them, so no secrets.
      awx_job_template_approval:
        type: dict
        default: {}
        description:
          - The approval between the plan and the apply.
        options:
          name:
            type: str
            description:
              - The name of this step. It begins with O(awx_job_template_name) unless given.
          description:
            type: str
            description:
              - What people read before they approve.
          timeout:
            type: int
            description:
              - After how many seconds the workflow fails without an answer. A day unless given, 0 is no end.
      awx_job_template_lend:
        type: dict
        description:
          - A form with which people ask for access for some hours. It needs the playbooks C(lend.yml) and C(take_back.yml).
          - Its jobs have the instance groups, the timeout and the notifications of errors of O(awx_job_template_apply), and its
            workflow has the notifications of O(awx_job_template_workflow).
        options:
          groups:
            type: list
            elements: str
            required: true
            description:
              - The groups that can be borrowed. The manifest has to lend them, too.
          teams:
            type: list
            elements: str
            required: true
            description:
              - The teams that can ask.
          credential:
            type: str
            required: true
            description:
              - >-
                A credential of the type I(Red Hat Ansible Automation Platform), with a token of a member of
                O(awx_job_template_readers). The jobs ask AWX with it who has launched and approved them.
      awx_job_template_credential_type:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.credential_type) in the place of the role's own, such as C(name).
      awx_job_template_inventory:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.inventory) in the place of the role's own.
      awx_job_template_plan:
        type: dict
        default: {}
        description:
          - >-
            Options of C(awx.awx.job_template) for the template that plans, in the place of the role's own. Dicts such
            as C(extra_vars) are joined with the role's.
      awx_job_template_apply:
        type: dict
        default: {}
        description:
          - The same for the template that applies.
      awx_job_template_workflow:
        type: dict
        default: {}
        description:
          - Options of C(awx.awx.workflow_job_template) in the place of the role's own.
