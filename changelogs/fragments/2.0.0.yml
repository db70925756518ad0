---
release_summary: |
  With default settings, a run now destroys nothing without an approval, and changes only the server that it names.
  Several inputs that were silently accepted are errors, so read the breaking changes before you upgrade.
  State stores, plan files and exports from 1.0.0 need no migration.
breaking_changes:
  - >-
    A retirement that drops any object, including a policy or a user mapping, stops at a guard. So does one that may let
    a view in a database outside the task show more rows. Run with ``--check``, and approve the plan as it shows.
  - >-
    Null or an empty string is an error for every manifest key, option and playbook variable whose omission would grant
    more, destroy more, check less, or select another server or role. This includes ``until``, ``reassign_owned_to``,
    ``plan``, a value in ``passwords``, and a section without entries. Omit the key, use ``default(omit)``, or write
    ``[]``. "Blank values" in the manifest reference lists the exceptions.
  - >-
    An empty ``login_host`` or ``login_unix_socket`` is an error if ``PGHOST``, ``PGHOSTADDR`` or a service would then
    select the server. Omit the option instead.
  - >-
    ``PGHOSTADDR`` is refused together with ``login_host``. Unset it, or set ``hostaddr`` in ``connect_params``.
  - >-
    A ``role`` in ``PGOPTIONS`` or in libpq's ``options`` is refused. Use ``session_role``. So is
    ``default_transaction_read_only`` in a task that can write. Remove it, or run in check mode.
  - >-
    An empty CA file fails the connection, and so does a missing one with ``ssl_mode: require``. Restore the file, or do
    not name one.
  - >-
    A list of hosts selects the primary. To plan on a standby, name only that server, or set ``target_session_attrs``
    in ``connect_params``.
  - >-
    An apply, an expiry run and a revocation of temporary access fail on a standby even if they find nothing to change.
    Run them on the primary only.
  - >-
    Every playbook that connects obeys ``expected_system_identifier``, and verifies the server with the variable
    ``ca_cert`` if the connection has no other CA file. If your ``ca_cert`` is meant for another service, set
    ``sslrootcert`` in ``connect_params``, or ``ssl_mode: disable``.
  - >-
    ``check_drift`` and ``check_pull_request`` also read ``update_password``, ``allow_cleartext`` and
    ``allow_verifier_logging``. Rename any such variable that is meant for another role.
  - >-
    A plan that would create a second state store fails, and so does an export that finds the store elsewhere or cannot
    read it. Set the same ``state_db`` in every task, and export as the admin login or as a role with ``state_reader``
    and the same ``state_owner``.
    If a cluster already has two stores, apply every manifest with one ``state_db``, run ``revoke_expired`` for the
    other until its temporary memberships have ended, and then drop its schema ``role_reconcile``.
  - >-
    A plan fails if ``pg_stat_statements`` or the server log would record a password verifier. Run the suggested
    ``GRANT SET ON PARAMETER``, or set ``allow_verifier_logging`` if nobody can. A copy of ``site.yml`` from 1.0.0 does
    not pass that variable on.
  - >-
    An export fails instead of replacing a file that has been edited or is not an export. Choose another ``dest``, or
    delete the file first.
  - >-
    New scripts refuse a physical clone, and a login for which a GRANT or REVOKE would have no effect. After a restart
    of the server, connect with the host and the port in the header. After a failover, add ``-v elsewhere=1``.
security_fixes:
  - >-
    The ``site.yml`` of the starter project and of the AWX guide ignored settings in the inventory, such as
    ``expected_system_identifier``. Replace your copy with the new one, which imports the ``apply`` playbook. Like
    the checks, it resolves paths against the current directory, and reads only the ``group_vars`` and ``host_vars``
    next to the inventory, so move any that are next to ``site.yml`` first.
minor_changes:
  - The ``apply`` playbook applies manifests with the variables that the checks read.
  - pg_access_info, pg_role_export and pg_temporary_access accept ``expected_system_identifier``.
  - pg_role_reconcile - add the ``allow_verifier_logging`` option.
  - pg_role_export - the first line of an export is a comment with a checksum.
bugfixes:
  - All connections of a task go to the server that the first one reached.
  - Wherever a ``hostaddr`` selects the server, the output and the scripts name that address.
  - After a restore into a server from the same image, records no longer refer to the roles that have their old OIDs.
  - A run that could not write to the state store after its commit no longer reports those records as written.
  - A connection service with an empty item in ``port`` fails over to its other hosts.
  - A retirement no longer drops an object that the role has received while the run was in progress.
