ancestor: null
releases:
  1.0.0:
    changes:
      known_issues:
      - '``changed`` says nothing of privileges that the override keeps. A schedule
        has to look at ``suppressed_revoke_count`` as well.'
      major_changes:
      - awx_job_template role - a credential type, job templates, and a workflow in
        AWX that plans, waits for an approval, and applies exactly what was approved.
        Everything that is given is judged before AWX hears of it.
      - pg_role_export - what a database holds as a manifest, with proof that applying
        it changes nothing; on request with suggested profiles.
      - pg_role_reconcile - a check run sends no statement that writes and predicts
        the run exactly. The catalog is read again before the commit, and a run that
        is not what was planned is rolled back. Everything that the executor may not
        do is listed before the first statement, on managed services too.
      - pg_role_reconcile - passwords as clear text or verifiers, sent only when they
        have changed, which a keyed fingerprint tells. No password, verifier or key
        is in any output, in the server's log or in ``pg_stat_statements``.
      - pg_role_reconcile - roles are retired with what they own and hold, in every
        database of the cluster where that is wanted. Everything that keeps a role
        from being dropped is named beforehand.
      - pg_role_reconcile - roles with their attributes, comments, settings and passwords,
        memberships with their options, schemas and their owners, privileges on every
        kind of object and on columns, grant options, and default privileges. What
        is not declared is revoked where the manifest manages it, whoever granted
        it; profiles and patterns make the roles of many schemas out of a few lines.
      - pg_role_reconcile - three modes (``authoritative``, ``adopt``, ``additive``),
        external roles, and an override for a legacy login whose undeclared privileges
        are kept, counted and shown until they have been reviewed.
      - reconcile role - manifest files from the controller, with variables and Ansible
        Vault or as plain data, several databases of a cluster in one call, and a
        summary of who gains and who loses. The playbooks ``pg_access.reconcile.check``,
        ``apply`` and ``export`` run it by name.
      minor_changes:
      - The connection options are those of community.postgresql, and the action group
        ``pg_access.reconcile.postgresql`` gives both collections the same ``module_defaults``.
      - documentation - a JSON Schema of the manifest for editors, and guides to adopt
        a database with a past, to come from other tools, to security and to reliability,
        with examples that tests run.
      - pg_role_reconcile - ``expected_digest`` applies only the plan that was approved,
        ``require_digest`` no other, ``expected_system_identifier`` only in the right
        cluster, and ``trial_apply`` proves in check mode that the plan works.
      - pg_role_reconcile - ``explain`` says why a role has what it has, by which
        way and which rule.
      - pg_role_reconcile - ``plan_file`` and ``undo_file`` write the plan and the
        way back as scripts for ``psql``, with ``{database}`` for the database's name.
      - 'pg_role_reconcile - guards against what would hurt: more than 20 undeclared
        roles that lose something, one that is connected or owns what others use,
        ``max_drops`` and ``max_revokes``, and ``self_protection`` of the executor,
        the last superuser and the login.'
      - pg_role_reconcile - runs at the same time take turns, start again after a
        collision, and say who was in the way. A lost connection or a killed run leaves
        the database as before or as planned, never between.
      - pg_role_reconcile - the locks that a plan takes are counted before the first
        statement, and the server's setting is named where they are too many.
      - pg_role_reconcile and reconcile role - manifest files may also be those of
        pgroles and resources of the operator postgresql.aboutbits.it, with the meaning
        that they have there.
      - 'reconcile role - ``reconcile_report`` writes one HTML page for all databases
        of a call, which needs no network: who gains and who loses, the plan, the
        roles and groups as a picture, a matrix of roles and schemas, the backlog,
        and for each role why it has what it has.'
      - reconcile role - after a failure in one of several databases the summary names
        it with its error beside those that are done. Choices and limits that a survey
        sends empty are refused, and never replaced by a less cautious default.
      release_summary: The first release. One manifest says who may do what in a PostgreSQL
        database, from 15 to 19; the collection compares it with the catalog, shows
        the difference, and applies it in one transaction, or leaves everything as
        it was.
    fragments:
    - 1.0.0.yml
    modules:
    - description: Export PostgreSQL roles, memberships and privileges as a manifest
      name: pg_role_export
      namespace: ''
    - description: Reconcile PostgreSQL roles, memberships and privileges with a declared
        state
      name: pg_role_reconcile
      namespace: ''
    plugins:
      filter:
      - description: Why roles have what they have, in lines
        name: access_explanation
        namespace: null
      - description: A page about everybody's access
        name: access_report
        namespace: null
      - description: Who gains, who loses, and the backlog, in lines
        name: access_summary
        namespace: null
      - description: The digests of approved plans
        name: approved_digests
        namespace: null
      - description: What is wrong with the variables of the role awx\_job\_template
        name: awx_problems
        namespace: null
      - description: The runs of a call of the role reconcile
        name: by_database
        namespace: null
      - description: Which tool a manifest file was written for
        name: foreign_manifest
        namespace: null
      - description: What is kept of plans for their approval
        name: plan_artifact
        namespace: null
    release_date: '2026-12-01'
