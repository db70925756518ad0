---
awx_job_template_organization: Default

awx_job_template_execution_environment: {}

awx_job_template_credential: "{{ awx_job_template_name }}"
awx_job_template_update_secrets: false
awx_job_template_extra_credentials: []

awx_job_template_hosts:
  localhost: {}

awx_job_template_playbook: site.yml
awx_job_template_limit: ""
awx_job_template_labels: []
awx_job_template_databases: []
awx_job_template_launchers: []
awx_job_template_approvers: []
awx_job_template_readers: []
awx_job_template_extra_vars: {}
awx_job_template_approval: {}

# Additional or overriding options for the awx.awx modules that manage these objects.
awx_job_template_credential_type: {}
awx_job_template_inventory: {}
awx_job_template_plan: {}
awx_job_template_apply: {}
awx_job_template_drift: {}
awx_job_template_workflow: {}
