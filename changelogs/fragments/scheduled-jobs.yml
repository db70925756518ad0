---
breaking_changes:
  - >-
    ``ldap_sync`` now records every membership that it makes, and jobs without the directory leave those alone. After upgrading, run the
    sync once before any other apply, with a new plan if it needs one. It also reads ``passwords`` and the related variables now, so if its job cannot
    evaluate them, add ``-e '{"passwords": "{{ omit }}", "fingerprint_key": "{{ omit }}"}'``.
  - >-
    A plan stops at a guard if a login could log in again only because its entry omits ``password_valid_until`` or ``connection_limit``. Set the
    key to its current value to keep the lock, or to ``infinity`` or ``-1`` to lift it.
  - >-
    The role ``awx_job_template`` requires ``awx_job_template_name``. If you relied on the default, set it to ``PostgreSQL access``.
  - The drift check fails for an empty manifest. Declare something, or remove the check.
  - >-
    An imported playbook also fails for its variables in a vaulted ``group_vars`` or ``host_vars`` file next to the importing playbook, which it
    used to ignore. Move the file next to the inventory.
  - >-
    A plan script, undo script or suggested SQL from a task that connected to a loopback address refuses its server after a restart, because a
    tunnel can lead to a copy. Add ``-v elsewhere=1`` to ``psql``.
  - >-
    The search for another state store fails if it cannot connect to a database that would accept the login. Allow the admin login three connections or, behind
    a pooler, one for each database. It only runs until the cluster has a store.
  - >-
    On Azure, a password is not sent while ``pg_qs.query_capture_mode`` is ``all`` and ``pg_qs.track_utility`` is on. Change either one, or set
    ``allow_verifier_logging``.
  - >-
    The limits on a manifest are lower, so that a plan fits in a minute and 1 GB: 1,000,000 values, 250,000 entries, and 750,000 combinations of roles,
    objects and columns. The schemas that a pattern matches count too. Use ``name: "*"`` or groups instead of long lists of names.
  - >-
    Install this version in all jobs at once. A job that still runs 1.0.0 closes the expiries of later kinds without revoking them. From this
    version on, a job leaves a record that it does not know open, and fails once that is due.
minor_changes:
  - An apply without ``passwords`` warns about the logins with ``managed_password`` that it has skipped.
  - A plan stops at a guard if the new owner of a view of a foreign table has no user mapping.
  - >-
    A grant of CONNECT or TEMPORARY that PUBLIC already has, and that only a superuser could make, is skipped with the reason ``public_has_it``.
  - For ``pg_stat_statements.track = all``, the suggested SQL sets the parameter for the admin login instead of granting a privilege on it.
  - A task that reads another tool's files gets one note about native keys, instead of an addition to each hint.
bugfixes:
  - A list of hosts behind PgBouncer selects the new primary after a switchover.
  - A task's own connections no longer keep it from finding a state store in another database.
  - >-
    On the controller, each undo script is marked as applied right after its commit, so a canceled job shows what it has committed. One file that
    cannot be written no longer prevents the others.
  - >-
    An entry whose object does not exist no longer costs an owner its USAGE on a schema at an expiry, and INSERT on an unrelated view no longer
    keeps an expired USAGE on a sequence.
  - A formatter's changes are no edit to an export.
  - The patterns ``*.*`` and ``ext.*`` for roles are no near misses.
  - >-
    The hints no longer advise dropping TLS for another service's ``ca_cert``, or dropping another team's state store. They offer to omit a blank
    key, and name the source of an invalid variable.
