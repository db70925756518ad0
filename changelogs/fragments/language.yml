---
major_changes:
  - 'pg_role_reconcile - for the schemas under ``schemas`` the manifest is complete, also for ``PUBLIC``. Everywhere else a line only adds, and ``state: absent`` revokes.'
  - 'pg_role_reconcile - ``name: "*"`` also means later objects, and USAGE on the schema comes with the first privilege on something in it. Lines that were only for this are not needed.'
  - pg_role_reconcile - ``until`` ends access, ``exclusive`` takes it from everybody else, and ``assertions`` say what must stay true about it.
breaking_changes:
  - pg_role_reconcile - the items of ``suppressed_revokes`` are lines to paste into the manifest, no longer one item with a statement for each object.
  - pg_role_reconcile - the option ``manifest`` takes files, folders and sections. Sections are no options of the task any more, and ``manifest_files`` is gone.
  - pg_role_reconcile - ``ensure`` is now ``state``, and ``valid_until`` is ``password_valid_until``.
  - 'pg_role_reconcile - ``default_owner``, ``roles[].members``, ``on`` and ``default_privileges`` in profiles are gone. Write ``owner`` in ``schemas``, ``memberships``, ``object`` and ``name: "*"``.'
  - pg_role_reconcile - ``scope`` is gone. ``ignore_roles`` is at the top of the manifest, ``schemas`` takes patterns, and only ``retirements`` drops roles.
  - pg_role_reconcile - the type ``table`` also covers views. ``base_table`` does not.
  - 'pg_role_reconcile - roles of profiles are called ``{schema}_{profile}``. To keep the old names, write ``role_pattern: "{schema}-{profile}"``.'
minor_changes:
  - pg_role_reconcile - one value can stand for a list, members can be plain names, and a role that exists can be named without being declared.
