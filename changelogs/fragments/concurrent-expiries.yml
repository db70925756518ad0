---
minor_changes:
  - >-
    Expiring access is applied and revoked in several databases at a time, so a database that hangs no longer delays the revokes in the others,
    except behind a pooler.
  - A task visits up to 24 databases at a time while that takes at most a quarter of the free connections, but no more than four behind a pooler.
  - Plans are faster for many name patterns, many entries with ``if_exists``, and many groups with temporary access.
