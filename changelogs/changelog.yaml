ancestor: null
releases:
  1.0.0:
    changes:
      known_issues:
      - AWX and managed services are tested only with simulations. Microsoft Entra
        logins have not been tried on Azure.
      - PostgreSQL does not expire privileges or memberships by itself. Schedule the
        ``revoke_expired`` playbook to enforce expiries promptly.
      - The collection does not defend against the owner of a database. The threat
        model lists the other attacks that it does not prevent.
      - The starter project's pipelines have not been run on GitHub or GitLab, although
        their commands are tested.
      - pg_role_reconcile - privileges that a role keeps through ``privilege_reconciliation``
        do not affect ``changed``. To detect new grants to such a role, also monitor
        ``suppressed_revoke_count``.
      release_summary: "This is the first release of ``pg_access.reconcile``, which
        makes the roles, memberships, privileges and\npasswords of PostgreSQL match
        a YAML manifest. Unlike ``community.postgresql`` tasks, it also revokes undeclared\nprivileges
        in the schemas that you list.\n\n- **Declare access** for one database or
        a whole cluster, including object ownership, default privileges, and\n  the
        settings and ``security_labels`` of roles, such as those of Microsoft Entra
        logins.\n- **Make the repository the truth.** With ``complete: true``, deleting
        a line revokes its access, and any other\n  undeclared access in the cluster
        fails the drift check, apart from the documented exceptions.\n- **Add a service
        in one change.** A cluster task creates a missing database whose manifest
        has a\n  ``database_owner``, along with its roles and schemas. It never drops
        or alters a database.\n- **Review the plan** in check mode, which shows what
        each role gains or loses. An apply can be limited to that\n  plan, and verifies
        the catalogs before each commit.\n- **Stop mistakes.** Guards stop a risky
        plan until you approve it, and assertions enforce your own policy.\n- **Adopt
        a server gradually.** Start from an export or from pgroles files, and let
        legacy logins keep their\n  undeclared privileges until you have reviewed
        them.\n- **Limit access in time** with expiries and temporary memberships,
        and synchronize logins from LDAP.\n- **Keep evidence:** the plan as SQL, an
        undo script, an access review and an HTML report.\n- **Automate it** with
        the starter project in ``examples/starter``, which has pipelines for GitHub
        Actions and\n  GitLab CI, or with an approval workflow in AWX.\n\nThe collection
        requires PostgreSQL 15 to 19, ansible-core 2.16 or later, and psycopg 3.1.7
        or later. Tasks\nconnect from the controller or run on the database hosts,
        and do not need a superuser.\n"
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
  2.0.0:
    changes:
      release_summary: |
        Version 2.0.0 can hide a column from a role that has the rest of the table, and checks that closed access is closed in effect.
        With default settings, a run destroys nothing without an approval, and changes only the server that it names.

        **To upgrade from 1.0.0,** make the edits below, then those under "Breaking changes" and "Security fixes". Some of these changes
        alter a result without an error, so do not rely on a run to find them. Then continue with the steps of 3.0.0.

        **Replace site.yml,** if you copied it from the starter project or the AWX guide. It silently ignores inventory settings
        such as ``expected_system_identifier``, so an apply can differ from the checks. Before:

        .. code-block:: yaml

           - name: Manage access to PostgreSQL
             hosts: clusters
             gather_facts: false
             vars_files: [secrets.yml]  # if you added it
             vars: {logins: ..., secrets: ...}
             tasks:
               - pg_access.reconcile.pg_role_reconcile: {login_host: ..., passwords: ..., fingerprint_key: ...}

        After, for the starter project:

        .. code-block:: yaml

           - name: Manage access to PostgreSQL
             ansible.builtin.import_playbook: pg_access.reconcile.apply
             vars:
               pg_access_hosts: clusters
               login_user: "{{ admin_login }}"
               output_dir: output
               logins: "{{ query('pg_access.reconcile.password_logins', manifest, databases=databases) }}"
               secrets: "{{ logins | map('upper') | map('regex_replace', '^', 'ROLE_PASSWORD_') | list }}"
               passwords: "{{ dict(logins | zip(query('ansible.builtin.env', *secrets), strict=true)) }}"
               fingerprint_key: "{{ lookup('ansible.builtin.env', 'FINGERPRINT_KEY') }}"

        In AWX, keep the import of ``check_awx_job``. The ``vars`` there are ``pg_access_hosts: all`` and the task's ``manifest``,
        ``databases`` and ``exclude_databases``. In both cases:

        - **Carry over** ``passwords``, ``fingerprint_key`` and any other option that you changed or added, into ``vars``. Without
          ``passwords``, an apply succeeds, and at most warns that ``logins with managed_password were skipped``. Add ``strict=true`` to ``zip``, or an extra value from a lookup
          becomes the next login's password. Give a lookup of a file an absolute path.
        - **Carry over the contents of** ``vars_files`` into ``vars``, with each secret as a ``!vault`` value from
          ``ansible-vault encrypt_string``. An import has no ``vars_files``, so the run would fail with an error such as
          ``could not evaluate variable "passwords": 'etl_password' is undefined``.
        - **Check your inventory for the variables that the apply now reads,** and rename any that are meant for something else:
          ``adopt_schema_owners``, ``allow_cleartext``, ``allow_verifier_logging``, ``ca_cert``, ``expected_system_identifier``,
          ``lock_timeout``, ``login_password``, ``login_unix_socket``, ``manifest_format``, ``plan_for``, ``ssl_rootcert``,
          ``statement_timeout``, ``trial_apply`` and ``update_password``. The copy for AWX also ignored ``connect_params``,
          ``fingerprint_key``, ``login_db``, ``login_host``, ``login_port``, ``login_user``, ``max_member_removals``, ``max_revokes``,
          ``output_dir``, ``passwords``, ``plan``, ``reconciliation_mode``, ``session_role`` and ``ssl_mode``.
        - **Move** ``group_vars`` and ``host_vars`` next to the inventory if they are only next to ``site.yml``, and run the playbook
          from the directory that your manifest paths are relative to.

        **You can hide a column.** If a role has a whole table, ``state: absent`` with ``columns`` now leaves it every other column:

        .. code-block:: yaml

           - {role: etl, privileges: SELECT, object: {type: table, schema: sales, name: "*"}, future: true}
           - {role: etl, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: email, state: absent}

        In 1.0.0, the second entry had no effect. If you have one, the plan shows
        ``- SELECT on column email of sales.customers (but not on the other columns)``, after which ``SELECT *`` fails for the role.
        To keep the whole table, delete that entry.

        **An entry with state: absent must hold in effect.** If its role has the privilege through PUBLIC, a group, a predefined role or
        a default privilege, or as an owner or a superuser, an apply commits the rest and then fails with ``access_open``. Both checks fail too.

        .. code-block:: text

           role "alice" has SELECT on table sales.customers (country) through "analysts", despite state: absent

        End the membership, take the role out of the entry, or revoke the privilege from the other holder too:

        .. code-block:: yaml

           # Before
           - {role: alice, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: country, state: absent}
           # After
           - {role: [alice, analysts], privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: country, state: absent}

        **A schema or an object that an assertion names must exist.** Otherwise, the apply and the checks fail:

        .. code-block:: text

           table "sales.salaries" does not exist, so the assertion protects nothing

        Correct the name, move the assertion to the manifest of the database that has the object, or set ``if_exists``:

        .. code-block:: yaml

           # Before
           - {role: analysts, may_not: read, object: {type: table, schema: sales, name: salaries}}
           # After
           - {role: analysts, may_not: read, object: {type: table, schema: sales, name: salaries}, if_exists: true}

        **An expiry also revokes the USAGE that its entry implied,** unless the role still needs it, and an expired role's default
        privileges. If you have an ``until`` in the future, the drift check fails until you apply a plan with lines like this one. No edit is needed.

        .. code-block:: text

           ~ USAGE on schema sales expires at 2090-01-02 00:00:00+00, unless it is still needed
      breaking_changes:
      - |
        **Closed access**

        - A plan that would open access despite ``state: absent``, ``exclusive: true`` or ``inherit: false`` fails with ``access_open`` before
          it changes anything. The entries of a pgroles file only cause a note. An entry that only keeps a direct grant away may leave access through
          a group that you declare under ``roles``, except to a hidden column.
        - ``exclusive: true`` fails if another role has the privilege through a predefined role such as ``pg_read_all_data``, through a cloud
          service's role, on the whole table of an exclusive column, or from a global default privilege. Add that role to the entry, or follow the hint.
        - ``exclusive: true`` with ``name: "*"`` also revokes the other roles' default privileges in that schema. To keep them, set ``future: false``.
        - ``inherit: false`` on a role or a membership fails if the role inherits anyway. Give each of its inheriting memberships
          ``inherit: false`` or, as one with ``until`` requires, ``inherit: true``.
        - A view or a partition that gets around row security or a hidden column stops a plan at a guard, or fails the drift check if the role
          has it already, also in an export from 1.0.0. Add ``allow_bypass``, as the summary of 3.0.0 shows.
      - |
        **Connections**

        - ``PGHOSTADDR`` is refused together with ``login_host`` or ``login_unix_socket``. Unset it, or set ``hostaddr`` in ``connect_params``.
        - ``PGOPTIONS`` and libpq's ``options`` cannot set ``role``, so use ``session_role``. They can set ``default_transaction_read_only``
          only for a task that cannot write, as in check mode.
        - A list of hosts selects the primary. To plan on a standby, name only that server, or set ``target_session_attrs`` in
          ``connect_params``. Run applies, expiry jobs and revocations of temporary access only on the primary, because they always fail on a standby.
        - An empty CA file fails the connection, and so does a missing one with ``ssl_mode: require``. Restore the file, or do not name one.
      - |
        **Expiring access**

        - Outside managed schemas, a USAGE that 1.0.0 has implied does not expire. Revoke it with ``state: absent`` once the role no longer needs it.
        - A role that can create objects in a schema through an expiring group gets USAGE on it directly, and keeps that only if it owns objects
          there at the expiry, with the warning ``owner_keeps_usage``.
        - The guards and ``max_revokes`` count the objects that a role loses when its default privileges expire. If an ``until`` stops the plan,
          check the date, and approve the plan or raise the limit.
        - With ``session_role``, the login's own memberships expire with their groups. If the task needs one, declare it for the ``session_role`` instead.
      - |
        **Exports and the state store**

        - An export no longer replaces a file that has been edited or is not an export. Choose another ``dest``, or delete the file. An export from
          1.0.0 is replaced if it still has its layout, and a copy is kept in a ``.bak`` file.
        - An export fails if the default ``state_db`` refuses the login, except on a known managed service without signs of a store, because
          it would write expiring access as permanent. If that database appears to have a store, an apply also fails, after its commit, and so do checks without
          ``plan_for``. Let the login connect or, if there is no store, set ``state_db`` to a database that accepts it.
        - A plan that would create a second store fails, and so does an export that finds the store elsewhere or cannot read it. Set the same
          ``state_db`` in every task, and export as the admin login, or as a role with ``state_reader`` and the same ``state_owner``.
        - If a cluster already has two stores, apply every manifest with one ``state_db``. Run ``revoke_expired`` for the other until its
          temporary memberships have expired, and then drop its schema ``role_reconcile``.
      - |
        **LDAP and Active Directory**

        - ``ldap_sync`` requires ``community.general`` 7.0.0 or later.
        - A user's primary group in Active Directory counts as a membership. If you map ``Domain Users``, or a group that contains it, nearly
          every account gets a login, so map a narrower group.
        - Let the bind account read ``primaryGroupID``, ``objectSid`` and ``memberOf``. Without the last, a large group with a truncated member list is
          refused. In a search of your own, request all three, and add ``base64_attributes: [objectSid]``.
        - A member that is under both ``members`` and ``except`` of an entry with ``manage_logins`` is no longer created, given LOGIN or treated as a directory user.
          Declare it in ``roles``, with ``login: false`` if it got LOGIN by mistake.
      - |
        **Manifests**

        - Null or an empty string is an error, such as ``until (line 13): must not be empty``, wherever the default could do harm. This includes
          ``until``, ``reassign_owned_to``, ``plan``, a value in ``passwords``, a section without entries, and ``login_host`` or
          ``login_unix_socket`` if the environment would then select the server. Omit the key, use ``default(omit)``, or write ``[]``.
        - A name or pattern that matches nothing is an error if it looks like a typo for an existing one, as with the wrong case, a stray character,
          commas instead of a list, a LIKE wildcard or a schema prefix. Correct it. If the two differ on purpose, name the existing one too, and delete a
          retirement whose role is gone. Such a directory user is omitted with a warning.
        - A name in curly quotes, or with a space or an invisible character at either end, is an error unless it matches something, and always in
          the offline check. Retype it or, if it is correct, take its entry from a new export.
        - In a directory of manifests, ``AUDIT.YML`` is now read, and ``audit.yml.txt`` or a ``.json`` manifest is an error. Rename or move such files.
        - An unquoted element of ``search_path`` or ``temp_tablespaces`` cannot have capitals. Write it in lowercase, or in double quotes
          within the value to keep the current setting.
        - In a pgroles file, ``"*"`` no longer covers foreign tables, so name one with ``type: table`` to grant it. Undeclared privileges on
          them stay, unless you list the schema under ``schemas`` in an inline manifest.
      - |
        **Passwords**

        - A plan fails if ``pg_stat_statements`` or the server log could record a password or its verifier, or if the admin login cannot use
          PL/pgSQL. Run the suggested SQL. If nobody can, set ``allow_verifier_logging``, which permits only verifiers.
        - An apply that is refused, stops at a guard or names a missing object still sets the changed passwords of existing logins, and then fails.
          With a stale digest, it does so only if you set ``expected_system_identifier``. Check mode warns with ``rotation_proceeds``. If a
          password must wait for another change, apply that before you change the secret.
      - |
        **Playbooks**

        - An imported playbook fails with ``an imported playbook cannot see these variables`` instead of ignoring the ``group_vars`` or
          ``host_vars`` next to the importing one. Move them next to the inventory, and rename any that are meant for something else.
        - Both checks also read ``update_password``, ``allow_cleartext`` and ``allow_verifier_logging``. Rename any that is meant for something else.
        - ``check_drift`` writes the access review and the reports to ``output_dir``. If the drift job cannot create that directory, give it another one.
        - Every playbook that connects obeys ``expected_system_identifier``, and verifies the server with ``ca_cert`` or ``ssl_rootcert`` if it has
          no other CA file. If yours is meant for another service, rename it, or set ``sslrootcert`` in ``connect_params``.
        - An assertion's missing object has the code ``access_open``. **Replace** ``no_match`` **with it in your copy of** ``audit.yml``, which
          otherwise passes. ``owner_keeps_privileges``, ``membership_inherits`` and, except for an expiry, ``access_remains`` are
          ``access_open`` too, and ``row_security_bypassed`` is ``restriction_bypassed``.
        - A failed apply that has set passwords is ``changed``, and its ``error_code`` is ``partially_applied`` unless it is ``unsafe_plan`` or
          ``plan_too_large``. Look for another code, such as ``not_approved``, in ``findings[].code``.
      - |
        **Risky plans** stop at a guard in more cases. To approve one, pass the ``pg_access_approve`` value that ``--check`` prints.

        - A retirement drops any object, even a policy or a user mapping, or may let a view in a database outside the task show more rows.
        - Undeclared privileges are revoked on a renamed table whose old name now belongs to a view. To keep them, list both names.
        - A membership, BYPASSRLS or SUPERUSER changes the row security policies that apply to the owner of a view that other roles use. A request
          for temporary access fails in that case, as plans announce with ``temporary_access_unusable``. Transfer the view to an owner of its own
          that is not eligible, as ``docs/how-to/fix-owners.md`` shows.
      - |
        **Scripts and sessions**

        - Replace the retirement scripts that you have saved but not run, because they can drop an object that another session has just created. A new
          one fails if an event trigger drops an object during ``DROP OWNED``, so disable such a trigger for it.
        - A script refuses a physical clone, and a login for which a GRANT or REVOKE would have no effect. After a restart, connect with the
          host and the port in its header. After a failover, add ``-v elsewhere=1``.
        - Removing a login from a group, even a nested one, terminates its sessions if its ``role`` setting names the group, or if it could use the
          group only through SET ROLE. A plan script now terminates the same sessions as an apply. Grant ``pg_signal_backend`` to the admin login and to
          whoever runs scripts, or they fail after the commit.
      security_fixes:
      - ALTER SYSTEM on PostgreSQL 19's ``hosts_file`` counts as superuser access in assertions.
      - GitLab can truncate a password at a ``$``. In the starter's pipeline, mask each secret and clear its "Expand variable reference".
      - >-
        Names such as ``::error::x`` or ``##vso[...]`` are escaped in printed text and in SQL, so that GitHub Actions or Azure Pipelines
        does not take them for commands.
      - >-
        Suggested SQL that created a role on PostgreSQL 16 or later let the admin login inherit its privileges. If you have run such a script, list the
        admin login's memberships with psql's ``\drg``. For each role whose privileges it inherits but does not need, have it run
        ``REVOKE name FROM CURRENT_USER``. It keeps ADMIN OPTION.
      - Suggested SQL that adds ADMIN OPTION to a membership from another grantor no longer adds INHERIT and SET too.
      minor_changes:
      - |
        **Access reviews**

        - The CSV and JSON files have the further columns ``reason`` and ``role reason``.
        - An edited CSV file is renamed with a warning instead of being replaced. So is each review from 1.0.0, once.
      - |
        **Connections and pipelines**

        - All modules accept ``expected_system_identifier``.
        - The hint for a failed login points out stray whitespace in the password, and a password file that libpq ignores.
        - The starter's GitHub workflows no longer need ``setup-python`` or Git 2.38.
        - Tasks need fewer round trips, and less time or memory on large clusters. They work on several databases at a time, which therefore no longer commit in the
          order of their names.
      - |
        **Expiring access**

        - A run says how late it has revoked access, and warns with ``expiry_late`` after 30 minutes.
        - A plan that records an expiry names the role's views and SECURITY DEFINER functions that other roles can use.
        - An expired login with ``managed_password`` needs no secret, and the ``password_logins`` lookup omits it.
      - |
        **Plans**

        - A plan names the columns that a role loses, the row security policies that start or stop applying to it, and the roles that lose a retired
          role's default privileges. In ``access_changes``, an item with ``only_columns`` now has ``columns``, and one for a policy has no privileges.
        - A plan flags a privilege that needs a USAGE that ``state: absent`` revokes.
        - If a retirement needs a privilege that a manifest entry can grant, the hint offers that entry before any SQL.
        - ``--diff`` quotes strings as an export does.
      bugfixes:
      - |
        **AWX**

        - Workflow jobs pass their check in the fork Ascender.
        - A failed API request is attributed to the token only for the statuses 401 and 403.
      - |
        **Connections**

        - All connections of a task go to the same server, and the output names the ``hostaddr`` that selects it.
        - A service with an empty item in ``port`` fails over to its other hosts.
      - |
        **Expiring access**

        - An expiry no longer breaks the foreign key checks on the role's tables, or a lasting grant that relied on a USAGE of PUBLIC.
        - Adding ``until`` to INSERT on ``"*"`` also revokes the implied default privilege on sequences.
        - The summary no longer advises deleting an assertion, or a role that other entries would then grant access.
        - In a request for temporary access, a ``row_security`` assertion covers an extension's tables only if it names them.
      - |
        **Files and output**

        - A JSON manifest can have an escaped emoji, and a plan file a byte order mark. A time zone offset such as ``+01:75`` is refused.
        - The error for a wrong encoding, a control character or a tab names the file and the line.
        - The hint of ``public_on_future_objects`` quotes role names as YAML requires.
        - A plan that leaves a database out no longer says that an override is unneeded.
        - ``who_can`` and ``pg_access_info`` list the access that a role's creator, such as the admin login, has through that role.
      - |
        **Roles and the state store**

        - A retirement no longer drops an object that the role receives during the run.
        - A truncated directory group that is neither mapped nor nested in a mapped one no longer fails the run.
        - The ``managed_password`` record of a dropped login neither fails the drift check nor blocks a rotation.
        - After a restore into a server from the same image, records no longer refer to the roles that have their old OIDs.
        - A run no longer reports records that it could not write.
    fragments:
    - 2.0.0.yml
    release_date: '2027-01-05'
  3.0.0:
    changes:
      release_summary: |
        Version 3.0.0 guards hidden columns and closed tables against renames, and accepts a way around row security or a hidden column
        only with ``allow_bypass: true``. State stores, exports and scripts of earlier versions need no migration. A saved plan
        is stale only if this version plans something else.

        **To upgrade from 1.0.0,** first read the section for 2.0.0 and make its edits on a branch, without installing that version. Then follow the same steps.

        **To upgrade from 2.0.0:**

        1. On a branch, set the version in ``requirements.yml`` to 3.0.0, and run ``ansible-galaxy collection install --force -r requirements.yml``.
        2. Make the edits below, and those under "Breaking changes" that concern you.
        3. Run ``ansible-playbook site.yml --check``. Review the revocations, follow the hints of the warnings, and repeat until you agree with the plan.
           If you use ``ldap_sync``, run its usual command with ``--check`` instead, which plans the manifest together with the directory. Until step 5,
           other plans, including that of the pull request, can revoke or report the directory's memberships. Neither declare nor revoke those.
        4. Merge the edits, and switch all jobs to this version at once, including the one that runs ``revoke_expired`` and any execution environment.
           Earlier versions refuse ``allow_bypass``, and 1.0.0 discards some of the new expiries without revoking them.
        5. If you use ``ldap_sync``, run it before any other apply, with a new plan if it needs one, so that it records all of its memberships.
        6. Plan again and apply, even if the manifest is unchanged. Then run the drift check, which is ``drift.yml`` in the starter project.

        **A view or a partition that gets around row security or a hidden column needs allow_bypass.** Naming it in an entry, as exports of 2.0.0 do,
        is no longer enough. Every run warns, and the drift check fails:

        .. code-block:: text

           roles "bi", "etl", "shop_app" can bypass row security on sales.orders through sales.totals

        If these roles should have the object, paste the entry at the end of the hint into that database's ``grants``, or add the key to an entry that
        names only that object. On ``"*"``, it would also accept every later view.

        .. code-block:: yaml

           # Before
           - {role: [bi, etl, shop_app], privileges: SELECT, object: {type: view, schema: sales, name: totals}}
           # After
           - {role: [bi, etl, shop_app], privileges: SELECT, object: {type: view, schema: sales, name: totals}, allow_bypass: true}

        If they should not, set ``security_invoker`` on the view, or revoke it with ``state: absent``. Until then, applies, expiries and rotations continue,
        but the grant on a recreated object stops at a guard. For a pgroles file, put the entry in an inline manifest after it.

        **A hidden column is also revoked on the partitions and children that an entry names,** and so is a generated column that is computed from it.
        The plan warns, and stops at a guard if a login that loses the column is connected or undeclared:

        .. code-block:: text

           role "bi" will not have SELECT on column "ip" of sales.events_1, because it is hidden on the parent table

        To hide it there too, apply the plan. To keep the access, first add the entry from the hint:

        .. code-block:: yaml

           # Before
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: [events, events_1]}}
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: events}, columns: ip, state: absent}
           # After, in addition
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: events_1}, columns: ip, if_exists: true, allow_bypass: true}

        **A locked login stays locked.** If ``CONNECTION LIMIT 0`` or a past ``VALID UNTIL`` keeps a login out, and its entry omits that key, the plan
        stops at a guard:

        .. code-block:: text

           role "bi" could log in again: its CONNECTION LIMIT is 0, but its entry omits connection_limit

        Set ``connection_limit`` or ``password_valid_until`` to the current value to keep the lock, or to ``-1`` or ``infinity`` to lift it:

        .. code-block:: yaml

           # Before
           - {name: bi, login: true}
           # After
           - {name: bi, login: true, connection_limit: 0}
      major_changes:
      - >-
        A guard protects closed tables and hidden columns from most renames. If a pattern would give a role a renamed table, a detached partition or a renamed
        column that was closed to it, the plan stops at a guard, whose hint has the entry that keeps it closed. A missing name with ``state: absent``
        and ``if_exists``, such as a table that only one tenant has, no longer fails the run. See ``docs/how-to/personal-data.md``.
      - >-
        One entry with ``allow_bypass: true``, also in a profile, accepts a reporting schema or daily partitions for good, because it covers the members
        of its roles, later matches of its pattern and later partitions of its table. The access review has the new last column ``accepted bypass``.
      breaking_changes:
      - |
        **Closed access and row security**

        - These objects also need ``allow_bypass``, or they stop a plan or fail the drift check: a rule, a view of a partition, a view that a role reaches after
          SET ROLE, a view of a table that ``state: absent`` takes out of a pattern, and a view of a catalog such as ``pg_authid``.
        - ``except`` revokes the privilege from its entry's roles even in a schema that is not under ``schemas``, and fails with
          ``insufficient_privilege`` if the admin login cannot. To keep the privilege, grant the object in another entry, or give the role
          ``privilege_reconciliation: additive``.
        - A role with ``except`` or ``state: absent`` in a schema no longer gets new partitions through a pattern with ``future: false`` that gives it their
          parent. If it queries them directly, as ``pg_dump`` does, add an entry that matches only them, such as ``name: "events_p*"``.
        - A membership or a group's grant that opens a table with ``state: absent`` for a member stops at a guard. Approve the plan, or delete the entry.
        - A hidden column that a role can read through a group always fails with ``access_open``. Add the group to the entry and grant it the whole
          table, or delete the entry.
        - An ``exclusive`` entry that names an object fails with ``access_open`` if another role's pattern matches it. List the object under that
          pattern's ``except``, or add the role to the exclusive entry.
      - |
        **Connections and scripts**

        - Until the cluster has a state store, the search for one fails at a connection limit. Allow the admin login three connections or, behind
          a pooler, one for each database.
        - A script or suggested SQL from a task that connected to a loopback address refuses its server after a restart, because a tunnel can lead to a
          copy. Add ``-v elsewhere=1`` to ``psql``.
        - On Azure, a password is not sent while ``pg_qs.query_capture_mode`` is ``all`` and ``pg_qs.track_utility`` is on. Change either one, or set
          ``allow_verifier_logging``.
      - |
        **Manifests**

        - A manifest is limited to 1,000,000 values, 250,000 entries (a role counts as five, and a listed schema as three), and 750,000 combinations of
          roles, objects and columns, counting each schema that a pattern matches, and its files together to 32 MiB. Use ``name: "*"`` or groups instead of
          long lists, or split the manifest by database.
        - The drift check fails for an empty manifest. Declare something, or remove the check.
      - |
        **Playbooks and AWX**

        - The role ``awx_job_template`` requires ``awx_job_template_name``. If you relied on the default, set it to ``PostgreSQL access``.
        - ``ldap_sync`` reads ``passwords``, ``fingerprint_key``, ``update_password``, ``allow_cleartext`` and ``allow_verifier_logging``. If its job
          lacks the secrets, add ``-e '{"passwords": "{{ omit }}", "fingerprint_key": "{{ omit }}"}'``.
        - An imported playbook fails instead of ignoring its variables in a vaulted ``group_vars`` or ``host_vars`` file next to the importing playbook.
          Move the file next to the inventory.
      security_fixes:
      - A column that is hidden from one role on a parent table no longer silences the check for another role.
      - An entry for SELECT on a view no longer accepts INSERT, UPDATE or DELETE through it, and one with ``until`` no longer accepts a lasting grant.
      - >-
        An export no longer switches off the check for ways around row security and hidden columns. It sets ``allow_bypass`` only for those that exist, and
        warns about them. To tell whether such a view takes writes, it waits for a migration's lock on that view.
      minor_changes:
      - |
        **Jobs**

        - An apply or a drift check without the directory leaves the memberships from ``ldap_sync`` alone.
        - An expiry of a kind that only a later release knows is kept, and fails the job once it is due.
        - A redundant grant of CONNECT or TEMPORARY that only a superuser could make is skipped with the reason ``public_has_it``.
      - |
        **Performance**

        - A lock in one database no longer delays ``revoke_expired`` in the others, except behind a pooler.
        - A task works on up to 24 databases at a time, with at most a quarter of the free connections, or on four behind a pooler.
        - Plans are faster for many patterns, entries with ``if_exists``, and groups with temporary access, and need less memory for many roles.
      - |
        **Warnings and guards**

        - ``truncate_unrestricted`` reports a grant of TRUNCATE to a role that row security restricts.
        - ``restriction_ineffective`` reports an ``except`` for a table's owner, a schema pattern with ``state: absent`` that leaves the privilege in an
          unlisted schema, and overlapping patterns in ``ignore_schemas`` and ``schemas``.
        - An apply without ``passwords`` warns about the logins with ``managed_password`` that it has skipped.
        - A plan stops at a guard if the new owner of a view of a foreign table has no user mapping.
        - For ``pg_stat_statements.track = all``, the suggested SQL sets the parameter for the admin login instead of granting a privilege on it.
        - A task that reads another tool's files gets one note about native keys, instead of an addition to each hint.
      bugfixes:
      - |
        **Connections**

        - A list of hosts behind PgBouncer selects the new primary after a switchover.
        - A task's own connections no longer keep it from finding a state store in another database.
      - |
        **Expiring access**

        - An entry for a missing object no longer costs an owner its USAGE on a schema, and INSERT on an unrelated view no longer keeps an expired USAGE on a sequence.
        - A private view no longer blocks a request for temporary access because another role has ``pg_read_all_data``.
      - |
        **Files and hints**

        - The plan and the drift check no longer say that access is open if an assertion only names a missing object, or that another database does not exist.
        - On the controller, each undo script is marked as applied right after its commit, so a canceled job shows what it has committed. One file that
          cannot be written no longer prevents the others.
        - Reformatting an export does not count as an edit, and the role patterns ``*.*`` and ``ext.*`` do not count as typos.
        - Hints no longer advise dropping TLS or another team's state store, or adding a role that the entry has already. They offer to omit a blank key, name
          the source of an invalid variable and, for ``exclusive``, offer a predefined role instead of a direct grant.
      - |
        **Row security**

        - An unedited export no longer stops every apply after the next partition of a table with row security.
        - A new member of a group that already has a view no longer stops the apply, unless the member has restricted access of its own to the table.
        - These no longer count as ways around it: a group whose logins all bypass it anyway, a policy with only ``WITH CHECK`` for reading, and a
          ``regclass`` constant in a view.
    fragments:
    - 3.0.0.yml
    release_date: '2027-01-08'
  4.0.0:
    changes:
      release_summary: |
        Version 4.0.0 limits scheduled jobs to their own work, and finds more ways around hidden data. You may have to edit something if you:

        - use ``ldap_sync`` or ``manage_logins``, because a scheduled sync no longer applies the manifest, and an entry can now contradict the directory;
        - hide a column, close a table or use row security, because the drift check can fail for access that you already have;
        - switch logins off with ``connection_limit: 0``, or have a drift check of your own, as described under "Breaking changes".

        The most common changes follow the steps, each with its message and its edit. State stores and scripts need no migration, and a saved plan is stale
        only if this version plans something else.

        **To upgrade from 3.0.0,** or from an earlier version after making the edits of the sections in between:

        1. On a branch, set the version in ``requirements.yml`` to 4.0.0, and run ``ansible-galaxy collection install --force -r requirements.yml``.
        2. Run ``ansible-playbook site.yml --check``. Make the edits below and under "Breaking changes" that concern you, including those without a message,
           and repeat until you agree with the plan. If you come from a version before 3.0.0, the plan can revoke or report a directory's memberships that
           step 4 records. Neither declare nor revoke those.
        3. Merge the edits, and switch all jobs to this version at once, including the sync and any execution environment.
        4. If you use ``ldap_sync``, run it before any other apply. Add ``-e plan=ldap.plan --check`` to the end of its usual command, review the plan, and
           run it again without ``--check``, with ``-e pg_access_approve=...`` if the plan asks for that. This applies the whole manifest, and records all of
           the directory's memberships.
        5. Plan again and apply. Then run the drift check, which is ``drift.yml`` in the starter project.

        **A scheduled sync no longer applies the manifest.** Without ``plan``, ``ldap_sync`` changes only the directory's users, their LOGIN and their
        memberships, besides passwords and expiries. It passes with a warning:

        .. code-block:: text

           3 other changes wait for an apply

        If the sync was your only job, also run the ``apply`` playbook after each merge, or run the sync with ``plan``.

        **A user who leaves the directory loses LOGIN even if it has an entry,** as does one whose account there expires. It also loses the directory's memberships.
        The sync goes on, but an apply stops at a guard:

        .. code-block:: text

           role "olaf" was removed from the directory, but its entry would restore LOGIN

        Delete the entry, or disable it. To keep a login that is about to leave, first add it to ``ldap_ignore``, or to ``except`` in a task of your own.

        .. code-block:: yaml

           # Before
           - {name: olaf, login: true}
           # After
           - {name: olaf, login: false}

        **A user with an entry who left before the upgrade keeps LOGIN, and no message says so,** because the state store has no record of it. Compare the
        people under ``roles`` with the directory, and give each one who has left ``login: false``.

        **member_of and exclusive also apply to a directory's memberships.** If one of them omits such a membership, the drift check fails, and an apply stops at a guard:

        .. code-block:: text

           member_of revokes 2 memberships that a directory has given: "ines" in "desk", "ines" in "staff"

        Approve the plan only if you no longer run the sync. Otherwise, remove ``exclusive``, or move the groups in ``member_of`` to ``memberships``:

        .. code-block:: yaml

           # Before
           roles: [{name: ines, login: true, member_of: auditors}]
           # After
           roles: [{name: ines, login: true}]
           memberships: [{role: auditors, members: ines}]

        **A column with the name of a hidden one is a way around it.** If you hide a column with ``state: absent``, and the role can read another
        of that name, every run warns, and the drift check fails:

        .. code-block:: text

           role "bi" can read column "phone" of sales.history, which has the same name as a hidden column

        Keep your entries, and add one of the hint's two to that database's ``grants``:

        .. code-block:: yaml

           # Before
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: "*"}, future: false}
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: customer}, columns: phone, state: absent}
           # After, in addition, to hide the name in every table from the next apply on
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: "*"}, columns: phone, if_exists: true, state: absent}
           # Or to accept that column, which plans no SQL
           - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: history}, columns: phone, if_exists: true, allow_bypass: true}

        **The drift check fails for more ways around restrictions:** a SECURITY DEFINER function whose owner can read a hidden column or a closed table, policies on a
        table whose row security is disabled, a view of an exclusive column, a materialized view of a function that returns a table's rows, and a group's view that
        only its members' entries accept. For example:

        .. code-block:: text

           role "bi" can call SECURITY DEFINER sales.contact(integer), whose owner is not bound by hidden column "phone" of sales.customer

        Close it as the hint says, or accept it with ``allow_bypass``. For a function, add either to ``grants``, with the hint's entry for any other callers
        if you close it, and apply:

        .. code-block:: yaml

           # To close it
           - {role: PUBLIC, privileges: EXECUTE, object: {type: function, schema: sales, name: "contact(integer)"}, if_exists: true, state: absent}
           # Or to accept it
           - {role: bi, privileges: EXECUTE, object: {type: function, schema: sales, name: "contact(integer)"}, if_exists: true, allow_bypass: true}

        **An earlier export may accept every future partition,** and no message says so. If an entry with the comment "here or in partitions" names a parent table, an apply grants each new
        partition to its roles, despite row security. Unless that is meant, export again, and copy the new entries for the parent and its partitions:

        .. code-block:: yaml

           # Before
           - {role: acme, privileges: SELECT, object: {type: table, schema: sales, name: orders}, if_exists: true, allow_bypass: true}
           - {role: acme, privileges: SELECT, object: {type: table, schema: sales, name: "orders_20*"}, if_exists: true}
           # After
           - {role: acme, privileges: SELECT, object: {type: table, schema: sales, name: orders}, if_exists: true}
           - {role: acme, privileges: SELECT, object: {type: table, schema: sales, name: [orders_2025, orders_2026]}, if_exists: true, allow_bypass: true}

        **A default privilege may not open new tables to a role with closed ones.** This affects a role that has ``state: absent`` in a schema, and a pattern
        with ``future: false`` there. An apply commits its plan and then fails with ``access_open``, and the pull request check and the drift check fail too:

        .. code-block:: text

           role "bi" has SELECT on future tables in sales (created by "app"), from a default privilege, despite future: false

        Add the hint's entry, and apply. If existing tables of other schemas rely on that default privilege, first declare them in ``grants``.

        .. code-block:: yaml

           default_privileges:
             - {owner: app, grant: [{role: bi, privileges: SELECT, on_type: table, state: absent}]}
      breaking_changes:
      - >-
        A plan that lifts both NOLOGIN and ``CONNECTION LIMIT 0`` from a role stops at a guard, even if the entry states a limit, and no sync enables such a role.
        If a job switches logins off and on with both ``login`` and ``connection_limit: 0``, switch only ``login``. If you have copied the statements for
        disabling a login in an incident, add ``CONNECTION LIMIT 0`` to their ``ALTER ROLE``.
      - >-
        An explicit ``manage_logins: false`` takes a group back from a directory, after an approval. If a sync should keep managing the group, delete the key.
        See "Leave the directory" in ``docs/how-to/ldap.md``.
      - >-
        An apply grants a new partition to a role with ``except`` or ``state: absent`` again, unless that would open a way around a restriction, so ``pg_dump`` no
        longer fails on it. The first plan grants the partitions that were skipped. ``check_drift`` still passes without these grants, provided that the admin login
        can make them. If a drift check of your own tests ``changed``, test the new return value ``has_drift`` instead.
      - ldap_sync playbook - without ``plan``, it writes no reports to ``output_dir``, so use ``check_drift`` for those. It also no longer creates a mapped group.
      - >-
        An entry of the type ``table`` with a pattern, ``allow_bypass`` and only names that are hidden from its roles under ``columns`` grants nothing, and accepts only columns of those
        names in other tables. If yours is meant for views of the hidden column, change its type to ``view``. If such an entry names a table or a view, it wins over
        an entry that hides the column with a pattern, so delete it if the column should stay hidden.
      - The warning ``removed_user_declared`` replaces ``removed_user_keeps_login``.
      major_changes:
      - >-
        The assertion ``must`` states the access that has to remain, as in ``{role: backup, must: read, object: {schema: "*"}}``. A plan that takes it away fails before
        its first statement, and access that is missing already fails the checks. See ``docs/reference/assertions.md``.
      minor_changes:
      - Plans with many assertions and many groups with ``temporary_access`` are much faster.
      - A plan that gives LOGIN to an existing role lists that under "Needs attention". It needs no approval.
      - >-
        The guard for migrations looks in every schema in which the role has a pattern, and stops a new column whose name contains a hidden one. Its hint also has an
        entry that lets every rebuild of the table pass. It no longer stops for a table that shares only some columns with a closed one, or because a closed pattern
        matches nothing. It therefore misses the newest table of a schema if that has no key and is renamed out of such a pattern.
      - A plan stops at a guard if a role loses a table with row security and gains an unsecured one with its columns, as after ``CREATE TABLE ... LIKE``.
      - The access review lists hidden and exclusive columns and closed tables with their readers, in the HTML report and in ``<database>-hidden-data.csv``.
      - A plan lists under "Needs attention" when a member gains data that is hidden from its group, or a role that had some columns gains the whole table.
        Its action in ``access_changes`` is ``opened``.
      - The message about a way around a restriction names a rule as its cause, and the hint for a view explains ``SELECT *``.
      - >-
        pgroles files are read as pgroles 0.19 reads them, including ``type: foreign_table``, default privileges without an owner, and ``ensure: absent`` on a missing
        object. Files that were valid plan the same, and the manual lists the differences.
      - The summary states the changes that ten or more schemas share only once, and lists each schema that differs.
      - The summary counts the memberships that a run leaves to a directory, and ``skipped_changes`` lists them with the reason ``directory``.
      - pg_role_reconcile - with ``databases``, the top level of the result has the ``skipped_changes`` of all parts.
      - |-
        Hints:

        - Beside a closing entry, hints and the comments of exports recommend ``future: false``. An offered entry repeats a schema pattern, or goes into its profile.
        - If a hidden column is missing, the hint names the tables that have such a column.
        - The guard for an omitted ``password_valid_until`` or ``connection_limit`` prints the value that keeps the lock.
        - If an approval is stale and the plan disables or retires a login, the hint points to the procedure for an incident.
        - For ``pg_stat_statements.track = all``, it names the line for the admin login's ``config``, without which the suggested setting became a leftover.
        - For Azure's ``pg_qs.query_capture_mode``, it advises the server parameter instead of an ``ALTER ROLE``.
        - For a database that cannot be created through a pooler or a proxy, such as Neon's, it first suggests running ``CREATE DATABASE`` by hand.
      bugfixes:
      - |-
        Tasks for many databases leave room for applications:

        - Their transactions together hold at most half of the server's lock table, and a larger expiry is divided.
        - They work on as many databases as fit in a quarter of the free connections, and on at least one.
        - Every database gets a brief first attempt to revoke its expired privileges before a locked one is retried, and a login or a wait in PgBouncer that has
          timed out is not repeated.
      - Assertions, expiries and the guard for user mappings no longer count a table that a view names only in a constant. That guard also covers the rules of ``security_invoker`` views.
      - Under a schema pattern, an entry that hides several columns no longer leaves them all open in a schema whose table lacks one of them.
      - A run with an exported manifest no longer fails with ``access_open`` if ``pg_read_all_data`` or ``pg_write_all_data`` has a grant on an object but none on its schema.
      - A rotation after a refused plan no longer revokes the members of the login whose password it sets.
      - After a group or a user has expired, the next check with the directory has no change, and the directory's record does not excuse a new grant of that membership.
      - Revoking a chain of three or more grantors that ends in a column privilege no longer rolls back the apply, and the undo script restores such a chain.
      known_issues:
      - Pgpool-II is not supported.
    fragments:
    - 4.0.0.yml
    release_date: '2027-01-09'
