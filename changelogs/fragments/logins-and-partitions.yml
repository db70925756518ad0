---
breaking_changes:
  - >-
    A plan that lifts both NOLOGIN and ``CONNECTION LIMIT 0`` from a role now stops at a guard, even if the entry states a limit. The message is
    ``could log in again: it was disabled with NOLOGIN and CONNECTION LIMIT 0``. If a job switches logins off and on with both ``login`` and
    ``connection_limit: 0``, switch only ``login``. If you have copied the statements for disabling a login in an incident, add
    ``CONNECTION LIMIT 0`` to their ``ALTER ROLE``.
minor_changes:
  - A plan that gives LOGIN to an existing role lists that under "Needs attention". It needs no approval.
  - The new return value ``has_drift`` is like ``changed``, but false for a plan that only grants new partitions.
  - The guard for an omitted ``password_valid_until`` or ``connection_limit`` prints the value that keeps the lock.
  - If an approved plan is stale and the new one disables or retires a login, the hint points to the procedure for an incident.
bugfixes:
  - >-
    An apply grants a new partition to a role with ``except`` or ``state: absent`` again, so ``pg_dump`` no longer fails on it. The grant is skipped
    only if it would open a way around a restriction, and the drift check still passes without it. The first plan after the upgrade grants the
    partitions that were skipped, so approve it as usual. If a drift check of your own tests ``changed``, test ``has_drift`` instead.
  - Revoking a chain of three or more grantors that ends in a column privilege no longer rolls back the apply.
  - The hint for ``pg_stat_statements.track = all`` names the line for the admin login's ``config``, without which the suggested setting became a leftover.
  - The hint for Azure's ``pg_qs.query_capture_mode`` advises the server parameter instead of an ``ALTER ROLE``.
