ancestor: null
releases:
  1.0.0:
    changes:
      known_issues:
      - AWX and managed services are tested only with simulations. Microsoft Entra logins
        have not been tried on Azure.
      - PostgreSQL does not expire privileges or memberships by itself. Schedule the
        ``revoke_expired`` playbook to enforce expiries promptly.
      - The collection does not defend against the owner of a database. The threat model
        lists the other attacks that it does not prevent.
      - The starter project's pipelines have not been run on GitHub or GitLab, although
        their commands are tested.
      - pg_role_reconcile - privileges that a role keeps through ``privilege_reconciliation``
        do not affect ``changed``. To detect new grants to such a role, also monitor
        ``suppressed_revoke_count``.
      release_summary: |
        This is the first release of ``pg_access.reconcile``, which makes the roles, memberships, privileges and
        passwords of PostgreSQL match a YAML manifest. Unlike ``community.postgresql`` tasks, it also revokes undeclared
        privileges in the schemas that you list.

        - **Declare access** for one database or a whole cluster, including object ownership, default privileges, and
          the settings and ``security_labels`` of roles, such as those of Microsoft Entra logins.
        - **Make the repository the truth.** With ``complete: true``, deleting a line revokes its access, and any other
          undeclared access in the cluster fails the drift check, apart from the documented exceptions.
        - **Add a service in one change.** A cluster task creates a missing database whose manifest has a
          ``database_owner``, along with its roles and schemas. It never drops or alters a database.
        - **Review the plan** in check mode, which shows what each role gains or loses. An apply can be limited to that
          plan, and verifies the catalogs before each commit.
        - **Stop mistakes.** Guards stop a risky plan until you approve it, and assertions enforce your own policy.
        - **Adopt a server gradually.** Start from an export or from pgroles files, and let legacy logins keep their
          undeclared privileges until you have reviewed them.
        - **Limit access in time** with expiries and temporary memberships, and synchronize logins from LDAP.
        - **Keep evidence:** the plan as SQL, an undo script, an access review and an HTML report.
        - **Automate it** with the starter project in ``examples/starter``, which has pipelines for GitHub Actions and
          GitLab CI, or with an approval workflow in AWX.

        The collection requires PostgreSQL 15 to 19, ansible-core 2.16 or later, and psycopg 3.1.7 or later. Tasks
        connect from the controller or run on the database hosts, and do not need a superuser.
    fragments:
    - 1.0.0.yml
    modules:
    - description: Gather information about effective access in a PostgreSQL database
      name: pg_access_info
      namespace: ''
    - description: Export PostgreSQL roles, memberships and privileges as a manifest
      name: pg_role_export
      namespace: ''
    - description: Manage PostgreSQL roles, memberships and privileges declaratively
      name: pg_role_reconcile
      namespace: ''
    - description: Grant or revoke temporary membership in a PostgreSQL role
      name: pg_temporary_access
      namespace: ''
    objects:
      role:
      - description: Configure an AWX workflow that plans, approves and applies PostgreSQL
          access changes
        name: awx_job_template
        namespace: null
      - description: Manage access to PostgreSQL
        name: reconcile
        namespace: null
    plugins:
      filter:
      - description: Evaluate the assertions of a manifest without a server
        name: failed_assertions
        namespace: null
      - description: Build a manifest from LDAP users and groups
        name: ldap_manifest
        namespace: null
      lookup:
      - description: List the logins that need a password
        name: password_logins
        namespace: null
    release_date: '2026-12-29'
