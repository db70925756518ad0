---
breaking_changes:
  - >-
    In a pgroles file, ``"*"`` no longer covers foreign tables, and undeclared privileges on foreign tables are no longer
    revoked, as in pgroles. The privileges that an earlier apply has granted on them stay. To revoke those, list the schema
    under ``schemas`` in an inline manifest. To grant a privilege on a foreign table, name it with ``type: table``.
minor_changes:
  - If advice names a key that a pgroles file or the operator's resources refuse, a further sentence says where it belongs.
  - >-
    The hint for a failed login says if the password ends in a line break or has other stray whitespace, and if libpq has
    ignored the password file because of its permissions.
