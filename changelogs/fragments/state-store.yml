---
major_changes:
  - pg_role_reconcile - all records are kept in one state store per cluster, in ``state_db``. Its changes are part of the plan (``state_changes``).
security_fixes:
  - pg_role_reconcile - a ``role_reconcile`` schema with an untrusted owner is never read or written. ``state_owner`` names a trusted one.
  - pg_role_reconcile - adding, moving or removing an expiry needs approval. Only a recorded expiry is enforced without it.
  - pg_role_reconcile - an apply records an expiry again after a rename or a restore, so that the next one does not detach it from its access.
  - pg_role_reconcile - revoking a temporary or expired membership also terminates the member's open transactions that hold no table lock.
bugfixes:
  - pg_role_reconcile - a blocked run fails with ``lock_timeout`` instead of terminating the blocker. Check mode never terminates a session.
  - pg_role_reconcile - one blocked expiry no longer delays the others.
