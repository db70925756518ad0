---
# Each host is one PostgreSQL cluster. The tasks run on the controller, and read PGPASSWORD and PGSSLMODE.
clusters:
  hosts:
    staging:
      login_host: staging.db.example.com
    production:
      login_host: production.db.example.com
  vars:
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    login_port: 5432
    admin_login: access_admin
    login_user: "{{ admin_login }}"
    state_db: access_state
    manifest: [access/cluster.yml, access/pipeline.yml]
    databases: access/databases
    # The drift check fails for any database that is neither listed here nor has a file in that directory.
    exclude_databases: [access_state]
    # For runs by hand, --check saves its plan here. The pipelines pass a plan's digest instead.
    plan: access.plan
    # The login of each GitHub or GitLab user who requests temporary access.
    ci_users:
      carol-example: carol
