---
major_changes:
  - pg_role_reconcile - the task reads manifest files beside the playbook, says in words who gains and loses what, and applies the plan. The role ``reconcile`` is this one task.
  - pg_role_reconcile - with ``plan``, a check run saves its plan, and the next run applies exactly that. If something has changed in between, it says what.
  - pg_role_reconcile - with ``databases``, one task plans several databases before it changes the first one.
  - awx_job_template role - the workflow asks for an approval only if something differs. Teams that approve can read the plan, and schedules need no answers.
breaking_changes:
  - pg_role_reconcile - ``plan`` replaces ``expected_digest``, ``require_digest``, ``undeclared_grantees`` and ``max_drops``. ``output_dir`` replaces ``plan_file``, ``undo_file`` and ``report_file``.
  - pg_role_reconcile - ``assume_roles`` and ``fingerprint_key_file`` are gone. Roles that exist can be named, and ``fingerprint_key`` takes any lookup.
  - pg_role_reconcile - passwords only come from the option ``passwords``, and their roles say ``login true``. ``password``, ``password_from_env`` and ``password_format`` are gone from ``roles``.
  - pg_role_reconcile - ``update_password`` is ``on_drift`` by default, so a superuser needs no ``fingerprint_key``.
  - pg_role_reconcile - a role that is dropped leaves every database. ``all_databases`` is gone, and ``reassign_owned_to`` includes ``drop_owned``.
  - pg_role_reconcile - in the result, ``summary`` has the lines for people, ``counts`` the numbers, and ``skipped_changes`` replaces ``withheld``. The error code ``plan_changed`` is now ``not_approved``.
  - reconcile role - its variables are the options of the task with ``reconcile_`` in front. The playbooks ``apply`` and ``check`` and seven filters are gone.
  - awx_job_template role - the modes, ``awx_job_template_max_drops`` and ``awx_job_template_max_revokes`` are gone. ``awx_job_template_more_credentials`` is now ``awx_job_template_extra_credentials``.
minor_changes:
  - pg_role_reconcile - a check run of a login that lacks rights shows the whole plan, with a warning.
  - The playbook ``pg_access.reconcile.who_can`` says who can use a table, or what a role can do.
  - awx_job_template role - the credential takes a client certificate.
