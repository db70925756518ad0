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
      breaking_changes:
      - 'Assertions - a schema or an object that an assertion names must exist. Correct
        the name, move the assertion to the manifest of the database that has the
        object, or set ``if_exists: true``.'
      - Blank values - null or an empty string is an error for every manifest key,
        option and playbook variable whose omission would grant more, destroy more,
        check less, or select another server or role. This includes ``until``, ``reassign_owned_to``,
        ``plan``, a value in ``passwords``, a section without entries and, if ``PGHOST``,
        ``PGHOSTADDR`` or a service would then select the server, ``login_host`` and
        ``login_unix_socket``. Omit the key, use ``default(omit)``, or write ``[]``.
        "Blank values" in ``docs/reference/manifest.md`` lists the exceptions.
      - 'Closed access - ``exclusive: true`` fails if another role has the privilege
        through a predefined role such as ``pg_read_all_data``, through a cloud service''s
        role, on the whole table of an exclusive column, or from a global default
        privilege. Add that role to the entry''s ``role``, or close its access as
        the hint says.'
      - 'Closed access - ``exclusive: true`` with ``name: "*"`` also revokes the other
        roles'' default privileges in that schema. To keep them, set ``future: false``.'
      - 'Closed access - ``inherit: false`` on a role or a membership fails if the
        role inherits anyway. Give each of its inheriting memberships ``inherit: false``
        or, as one with ``until`` requires, ``inherit: true``.'
      - 'Closed access - ``state: absent`` fails if its role has the privilege through
        PUBLIC, a group, a predefined role or a default privilege, or as an owner
        or a superuser. Add the other holder to the entry''s ``role``, end the membership,
        or take the role out of the entry. An entry that only keeps a direct grant
        away may leave access through a group, if you declare that group under ``roles``.'
      - 'Closed access - ``state: absent`` with ``columns`` replaces the role''s declared
        privilege on the whole table with one on every other column, after which ``SELECT
        *`` fails. To keep the whole table, delete that entry.'
      - 'Closed access - ``state: absent`` with a missing name is an error despite
        ``if_exists``, if a pattern would give the role that privilege on a further
        object in the schema, which may be the renamed one. Correct the name, or delete
        it.'
      - 'Closed access - a plan stops at a guard if a pattern would give a role a
        view, a materialized view or a partition that gets around its row security
        or a hidden column. The drift check fails if the role has one already, also
        with an export from 1.0.0. Name the object in an entry for that role, or close
        it with ``except`` or ``state: absent``.'
      - Connections - ``PGHOSTADDR`` is refused together with ``login_host`` or ``login_unix_socket``.
        Unset it, or set ``hostaddr`` in ``connect_params``.
      - Connections - a ``role`` in ``PGOPTIONS`` or in libpq's ``options`` is refused,
        so use ``session_role``. ``default_transaction_read_only`` there is refused
        in a task that can write. Remove it, or run in check mode.
      - Connections - a list of hosts selects the primary. To plan on a standby, name
        only that server, or set ``target_session_attrs`` in ``connect_params``. An
        apply, an expiry run and a revocation of temporary access fail on a standby
        even if they find nothing to change, so run them on the primary only.
      - 'Connections - an empty CA file fails the connection, and so does a missing
        one with ``ssl_mode: require``. Restore the file, or do not name one.'
      - Directories - a group with a ranged member list, which could count as empty,
        is refused unless ``memberOf`` confirms its members. Let the bind account
        read that attribute, and request it in a search of your own.
      - 'Directories - a member that is listed under both ``members`` and ``except``
        of an entry with ``manage_logins`` is no longer created, given LOGIN or recorded
        as a directory user. Declare it in ``roles`` if it has to be created. If an
        earlier run gave it LOGIN by mistake, declare it with ``login: false``.'
      - 'Directories - the ``ldap_sync`` playbook and the ``ldap_manifest`` filter
        count a user''s primary group in Active Directory as a membership. If you
        map ``Domain Users``, or a group that contains it, nearly every account now
        gets a login, so map a narrower group. Let the bind account read ``primaryGroupID``
        and ``objectSid``. In a search of your own, request both, and add ``base64_attributes:
        [objectSid]``. That option, which the playbook sets too, requires ``community.general``
        7.0.0 or later.'
      - Expiries - a role that can create objects in a schema through an expiring
        group gets USAGE on it directly from the next apply, and keeps that only if
        it owns objects there at the expiry.
      - 'Expiries - if a manifest has an ``until`` in the future, the first plan records
        the implied USAGE and the default privileges that end with it, and the drift
        check fails until you apply that plan. Outside managed schemas, a USAGE that
        1.0.0 has implied does not expire, so revoke it with ``state: absent`` once
        the role no longer needs it.'
      - Expiries - the guards and ``max_revokes`` count the existing objects on which
        the expiry of a role's default privileges revokes a privilege. If a role's
        ``until`` stops the plan, check the date, and approve the plan or raise the
        limit.
      - Expiries - with ``session_role``, the login's own memberships expire with
        their groups, like those of any member. If the task needs such a membership,
        declare it for the ``session_role`` instead.
      - Exports - an export fails if the default ``state_db`` refuses the login, except
        on a known managed service without signs of a store. It used to write expiring
        access as permanent. Let the login connect to ``postgres`` or, if the cluster
        has no store, set ``state_db`` to the exported database.
      - Exports - an export fails instead of replacing a file that has been edited
        or is not an export. Choose another ``dest``, or delete the file first. A
        file from 1.0.0 has no checksum in its first line, so it is replaced if it
        still has the layout of an export, and a copy is kept in a ``.bak`` file.
      - Finding codes - an assertion's missing object is reported as ``access_open``
        instead of ``no_match``, so a playbook that tests for the latter passes despite
        it. ``owner_keeps_privileges``, ``membership_inherits`` and, except for an
        expiry, ``access_remains`` are now ``access_open`` too, and ``row_security_bypassed``
        is ``restriction_bypassed``. Update any playbook that tests for these codes.
      - Guards - a plan stops if a membership, BYPASSRLS or SUPERUSER changes the
        row security policies that apply to a view that roles other than its owner
        use. Approve the plan if the new rows are correct, or first give the view
        an owner of its own, as ``docs/how-to/fix-owners.md`` shows. A request for
        temporary access fails in that case, which every plan announces with ``temporary_access_unusable``.
        Transfer the view to a role that is not eligible.
      - Guards - a plan stops if it revokes undeclared privileges on a renamed table
        whose old name now belongs to a view. List both names in the manifest, or
        approve the plan.
      - Manifests - a directory's files are read whatever the case of their suffix,
        as in ``AUDIT.YML``, and a name such as ``audit.yml.txt`` or a manifest with
        the suffix ``.json`` is an error there. Rename or move any such file.
      - Manifests - a name or pattern that is enclosed in curly quotes, or begins
        or ends with a space or an invisible character, is an error unless it matches
        something, and always in the offline check. Retype it. If a role or object
        really has such a name, take its entry from a new export.
      - Manifests - a name or pattern that matches nothing is an error if it would
        match an existing role, schema, object or database apart from a slip, such
        as its case, a stray character at either end, commas instead of a list, a
        LIKE wildcard or a schema prefix. Correct the name. If the two differ on purpose,
        name the existing one too, and delete a retirement whose role is gone. Such
        a directory user is omitted with a warning. See "Near misses" in ``docs/reference/manifest.md``.
      - Manifests - an unquoted element of ``search_path`` or ``temp_tablespaces``
        cannot have capitals. Write it in lowercase, as ``ALTER ROLE`` reads it, or
        enclose it in double quotes within the value to keep the current setting.
      - Manifests - the size, the nesting and the expanded entries are limited, for
        example to 32 MiB for a file and to 500,000 entries. Split a larger manifest
        by database. See "Limits" in ``docs/reference/manifest.md``.
      - Passwords - a plan fails if ``pg_stat_statements`` or nested statement logging
        would record a password verifier. Run the suggested ``GRANT SET ON PARAMETER``,
        or set the new option ``allow_verifier_logging`` if nobody can.
      - 'Passwords - a plan that sends a password fails if the admin login cannot
        use PL/pgSQL, because the server log could record the verifier or, with ``password_encryption:
        server``, the password itself. Run the suggested SQL. If nobody can, set ``allow_verifier_logging``,
        which permits only verifiers.'
      - Passwords - an apply whose plan is refused, stops at a guard or names a missing
        object still sets the changed passwords of existing logins, and then fails.
        Check mode announces that with the warning ``rotation_proceeds``. If a new
        password must wait for another change, apply that change before you change
        the secret. A stale digest permits the rotation only if you set ``expected_system_identifier``.
        Such a task is ``changed``, and its ``error_code`` is ``partially_applied``
        unless it is ``unsafe_plan`` or ``plan_too_large``. A playbook that tests
        for another code, such as ``not_approved``, must look in ``findings[].code``.
      - Playbooks - ``check_drift`` and ``check_pull_request`` also read ``update_password``,
        ``allow_cleartext`` and ``allow_verifier_logging``. Rename any such variable
        that is meant for another role.
      - Playbooks - ``check_drift`` reads ``output_dir``, and writes the access review
        and the reports there, but no scripts. If your inventory sets a directory
        that the drift job cannot create, give that job another one.
      - Playbooks - an imported playbook of the collection fails if ``group_vars``
        or ``host_vars`` next to the importing playbook would change one of its variables.
        It used to ignore them, and could check another server or database. Move those
        variables to the inventory or next to it, and rename any that are meant for
        something else.
      - 'Playbooks - every playbook that connects obeys ``expected_system_identifier``,
        and verifies the server with the variable ``ca_cert`` or ``ssl_rootcert``
        if the connection has no other CA file. If yours is meant for another service,
        set ``sslrootcert`` in ``connect_params``, or ``ssl_mode: disable``.'
      - Retirements - one that drops any object, including a policy or a user mapping,
        stops at a guard. So does one that may let a view in a database outside the
        task show more rows. Run with ``--check``, and pass the ``pg_access_approve``
        value that it prints.
      - Scripts - new scripts refuse a physical clone, and a login for which a GRANT
        or REVOKE would have no effect. After a restart of the server, connect with
        the host and the port in the header. After a failover, add ``-v elsewhere=1``.
      - Sessions - a plan script terminates the sessions that an apply would, instead
        of only listing the statements in its header. Run it as a member of ``pg_signal_backend``,
        or it fails after its commit if such a session is open.
      - Sessions - removing a login from a group, directly or through a nested group,
        terminates its sessions if its ``role`` setting names the group, or if it
        could use the group only through SET ROLE. They used to keep the group's privileges.
        Grant ``pg_signal_backend`` to the admin login, or the apply fails after its
        commit if such a session is open.
      - State store - a plan that would create a second store fails, and so does an
        export that finds the store elsewhere or cannot read it. Set the same ``state_db``
        in every task, and export as the admin login or as a role with ``state_reader``
        and the same ``state_owner``. If a cluster already has two stores, apply every
        manifest with one ``state_db``, run ``revoke_expired`` for the other until
        its temporary memberships have ended, and then drop its schema ``role_reconcile``.
      - State store - if ``state_db`` refuses the login and appears to have a state
        store, an apply fails after it has applied its plan, and so do the checks,
        unless they use ``plan_for``. It used to leave expired access in place and
        succeed. Let the login connect to that database or, if it has no store, set
        ``state_db`` to one that accepts the login.
      - 'pgroles files - as in pgroles, ``"*"`` no longer covers foreign tables, and
        undeclared privileges on them are no longer revoked. Those that an earlier
        apply has granted stay. To revoke them, list the schema under ``schemas``
        in an inline manifest. To grant a privilege on a foreign table, name it with
        ``type: table``.'
      bugfixes:
      - AWX - a failed request to the API is attributed to the token only for the
        statuses 401 and 403.
      - AWX - workflow jobs pass their check in the fork Ascender, which omits variables
        from its job lists.
      - Assertions - in ``pg_temporary_access``, a ``row_security`` assertion no longer
        covers the tables in an extension's schema unless it names them, as in ``pg_role_reconcile``.
      - Connections - a service with an empty item in ``port`` fails over to its other
        hosts.
      - Connections - all connections of a task go to the server that the first one
        reached.
      - Connections - wherever a ``hostaddr`` selects the server, the output and the
        scripts name that address.
      - Directories - a truncated group that is neither mapped nor nested in a mapped
        one no longer fails the run.
      - Expiries - a lasting grant no longer relies on an expiring USAGE of PUBLIC.
      - Expiries - adding ``until`` to INSERT on ``"*"`` also revokes the default
        privilege on sequences that it implied.
      - Expiries - an expiry no longer breaks the foreign key checks on the tables
        that the role owns.
      - Expiries - the summary no longer advises deleting an assertion, or a role
        that other entries would then grant access.
      - Hints - the ``default_privileges`` entry in the warning ``public_on_future_objects``
        quotes role names as YAML requires.
      - Manifests - JSON with an escaped emoji is read, and a time zone offset such
        as ``+01:75`` is refused in a file.
      - Manifests - the error for an encoding other than UTF-8, a control character
        or an indenting tab names the file, the line and the cause.
      - Plans - a plan file can have a byte order mark.
      - Plans - one that leaves a database out no longer says that an override is
        unneeded.
      - Retirements - a retirement, whether by an apply or by a script, no longer
        drops an object that another session commits just before ``DROP OWNED``. Replace
        the scripts that you have saved but not run. A new script also fails if an
        event trigger drops an object during ``DROP OWNED``, so disable such a trigger
        for it.
      - Retirements - an object that the role receives while the run is in progress
        is no longer dropped.
      - State store - a run that could not write to the store after its commit no
        longer reports those records as written.
      - State store - after a restore into a server from the same image, records no
        longer refer to the roles that have their old OIDs.
      - State store - the ``managed_password`` record of a login that no longer exists,
        as after an undo script, neither fails the drift check nor blocks a rotation.
        The next plan that needs approval deletes it.
      - '``who_can`` and pg_access_info - they list the memberships that a role''s
        creator has in it, and the privileges from them. They omitted the admin login
        and its members, even if these could use the object.'
      major_changes:
      - 'Closed access - ``state: absent``, ``exclusive: true`` and ``inherit: false``
        must hold for effective access. A plan that would open the access fails with
        ``access_open``. If it is open already, an apply commits the rest and then
        fails, and so do both checks. The entries of a pgroles file only cause a note.
        See ``docs/reference/closed-access.md``.'
      - Expiries - an expiry also revokes the USAGE that the entry implied, unless
        the role still needs it, and an expired role's default privileges. The drift
        check then passes without another apply. If the role keeps its USAGE on a
        schema because it owns objects there, the run warns with ``owner_keeps_usage``.
      minor_changes:
      - Access review - a run renames a CSV file in ``output_dir`` that has been edited,
        with a warning, instead of replacing it. It does so once for each review from
        1.0.0, whose edits it cannot detect.
      - Access review - the CSV file has two more columns at the end, ``reason`` and
        ``role reason``, and the JSON file has them too. The other columns and the
        row IDs are unchanged.
      - Connections - pg_access_info, pg_role_export and pg_temporary_access accept
        ``expected_system_identifier``.
      - Connections - the hint for a failed login says if the password has stray whitespace,
        and if libpq has ignored the password file because of its permissions.
      - Expiries - a plan that records one names the role's views and SECURITY DEFINER
        functions that other roles can use.
      - Expiries - the run that revokes expired or temporary access says how late
        it was, and warns with ``expiry_late`` after 30 minutes. The starter's README
        explains how late its schedules can be, and how to hand them over.
      - Output - ``--diff`` quotes strings as an export does, for example those with
        a space. It parses to the same data as before.
      - Passwords - a login with ``managed_password`` needs no secret once its ``until``
        has passed, and the ``password_logins`` lookup omits it.
      - Performance - exports, pg_access_info and temporary access requests read up
        to four databases at a time.
      - Performance - plans with thousands of column grants, reports with many passwords
        or databases, and pg_access_info without ``roles`` or ``tables`` take less
        time or memory.
      - Performance - tasks wait for fewer network round trips. With ``databases``,
        up to four databases are applied at a time, so they no longer commit in the
        order of their names. Results keep that order, and an apply needs no more
        connections than its planning.
      - 'Plans - a declared privilege is flagged if it needs a USAGE that ``state:
        absent`` revokes.'
      - Plans - narrowing a privilege to some columns names the columns that each
        role loses. In ``access_changes``, an item with ``only_columns`` lists them
        in ``columns``, which used to be empty.
      - Plans - the row security policies that start or stop applying to a role through
        its memberships are named, also for temporary access. Their items in ``access_changes``
        have no privileges.
      - Playbooks - the new ``apply`` playbook applies manifests with the variables
        that the checks read.
      - Retirements - if a manifest entry can give the admin login a missing privilege,
        the hint offers it before any SQL.
      - Retirements - the plan names the roles that lose the retired role's default
        privileges, unless those of the new owner give them the same.
      - Starter project - the GitHub workflows no longer need ``setup-python`` or
        Git 2.38. Its README lists the remaining requirements.
      - pgroles files - if advice names a key that a pgroles file or the operator's
        resources refuse, a further sentence says where it belongs.
      release_summary: "With default settings, a run now destroys nothing without
        an approval, and changes only the server that it names.\nAccess that the manifest
        closes must be closed in effect, a misspelled name or a blank value is an
        error, and expiries\nand password rotations need no further apply.\n\nState
        stores, plan files and exports from 1.0.0 need no migration. To upgrade:\n\n1.
        Make the edits that the breaking changes require in your manifests, inventory
        and playbooks. Do not rely on step 4 to\n   find them, because some change
        a result without an error.\n2. If you copied ``site.yml`` from the starter
        project or the AWX guide, replace it as described under \"Security\n   fixes\".
        If you copied ``audit.yml`` from the audit guide, replace ``no_match`` with
        ``access_open`` in it.\n3. Install this version in all jobs at once, including
        the one that runs ``revoke_expired``.\n4. Run with ``--check``, and review
        the plan and its warnings. A plan that 1.0.0 saved is stale if its manifest
        has an\n   ``until``, or if it terminates sessions in one of the new ways or has a
        name or a comment that is now escaped for job logs.\n5. Apply that plan, even if the
        manifest is unchanged, and run the drift check.\n6. If you have run suggested
        SQL that created a role on PostgreSQL 16 or later, revoke the admin login's
        membership as\n   described under \"Security fixes\".\n"
      security_fixes:
      - Assertions - ALTER SYSTEM on PostgreSQL 19's ``hosts_file`` counts as superuser
        access.
      - Job logs - a name such as ``::error::x``, ``##[error]x`` or ``##vso[...]``
        is escaped in printed text and in SQL, so that the runner of GitHub Actions
        or Azure Pipelines does not take it for a command.
      - Passwords - if your playbook pairs logins with a lookup's values, add ``strict=true``
        to its ``zip`` filter, as the starter project does. Otherwise, an extra value
        becomes the next login's password.
      - Starter project - GitLab can truncate a password at a ``$``. In a pipeline
        that you have set up, mask each secret and clear its "Expand variable reference".
      - Suggested SQL - adding ADMIN OPTION to a membership from another grantor no
        longer adds INHERIT and SET too.
      - Suggested SQL - on PostgreSQL 16 and later, a script that created a role let
        the admin login inherit its privileges, whatever that login's ``createrole_self_grant``.
        If you have run one, list the admin login's memberships with psql's ``\drg``.
        For each role whose privileges it inherits but does not need, have it run
        ``REVOKE name FROM CURRENT_USER``. It keeps ADMIN OPTION.
      - '``site.yml`` of the starter project and of the AWX guide - it ignored settings
        in the inventory, such as ``expected_system_identifier``. Replace your copy
        with ``examples/starter/site.yml`` or the one in ``docs/how-to/awx.md``, which
        import the new ``apply`` playbook. Like the checks, that resolves paths against
        the current directory, and reads only the ``group_vars`` and ``host_vars``
        next to the inventory, so move any that are next to ``site.yml`` first. Give
        a lookup in its variables an absolute path.'
    fragments:
    - 2.0.0.yml
    release_date: '2027-01-05'
