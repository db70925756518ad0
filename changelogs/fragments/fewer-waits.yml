---
minor_changes:
  - Tasks wait for about half as many network round trips.
  - >-
    With ``databases``, up to four databases are applied at a time, so they no longer commit in the order of their
    names. Results keep that order, and an apply needs no more connections than its planning.
  - The search for a second state store visits up to four databases at a time.
