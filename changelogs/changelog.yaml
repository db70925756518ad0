ancestor: null
releases:
  1.0.0:
    changes:
      known_issues:
      - PostgreSQL 19 is tested with a beta release, and AWX and managed services only
        with simulations.
      - PostgreSQL does not expire privileges or memberships by itself. Schedule the
        ``revoke_expired`` playbook to enforce expiries promptly.
      - pg_role_reconcile - privileges that a role keeps through ``privilege_reconciliation``
        do not affect ``changed``. To detect new grants to such a role, also monitor
        ``suppressed_revoke_count``.
      major_changes:
      - The ``check_assertions``, ``check_awx_job``, ``check_drift``, ``check_pull_request``,
        ``export``, ``grant_temporary_access``, ``ldap_sync``,
        ``revoke_expired``, ``revoke_temporary_access`` and ``who_can``
        playbooks run common tasks.
      - The starter project in ``examples/starter`` has pipelines for GitHub Actions
        and GitLab CI.
      - awx_job_template role - create AWX job templates and workflows for approving
        plans and requesting temporary access.
      - pg_access_info - report current access and the source of each privilege.
      - pg_role_export - generate a manifest from an existing database or cluster.
      - pg_role_reconcile - adopt an existing database gradually with the ``adopt``
        and ``additive`` modes, or let individual roles keep their undeclared privileges
        with ``privilege_reconciliation``.
      - pg_role_reconcile - apply a YAML manifest in one transaction per database,
        revoking undeclared privileges in managed schemas. A manifest covers roles
        and their settings, memberships, schemas, object ownership, and object, column
        and default privileges. Partitions and inheritance children follow their parent,
        and access can expire.
      - pg_role_reconcile - manage a whole cluster with one plan, selecting its databases
        by name or pattern.
      - pg_role_reconcile - read pgroles files with ``manifest_format``, and the resources
        of a Kubernetes operator.
      - pg_role_reconcile - show in check mode which roles gain or lose effective
        access, and save the plan for approval. With ``plan_for``, a read-only login
        can produce the admin login's plan in a pull request.
      - pg_role_reconcile - stop unsafe plans with guards, and enforce access policy
        with assertions. The extra variable ``pg_access_approve`` overrides the guards
        for one plan.
      - pg_role_reconcile - with ``output_dir``, save the plan as an SQL script on
        the controller, along with an undo script, a searchable HTML report and an
        access review.
      - pg_temporary_access - grant or revoke a temporary membership.
      - reconcile role - run ``pg_role_reconcile`` with options taken from role variables.
      release_summary: This is the first release of ``pg_access.reconcile``, which
        manages PostgreSQL roles, memberships, privileges and passwords declaratively.
        Tasks connect from the controller or run on the database hosts over SSH. The
        collection requires PostgreSQL 15 to 19, ansible-core 2.16 or later, and psycopg
        3.1.7 or later.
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
    release_date: '2026-12-26'
