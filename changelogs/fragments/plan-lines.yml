---
minor_changes:
  - >-
    A plan that narrows a privilege on a table or view to some columns names the columns that each role loses. In
    ``access_changes``, an item with ``only_columns`` now lists them in ``columns``, which used to be empty.
  - >-
    A plan, and a request for temporary access, names the row security policies that start or stop applying to a role
    through its memberships, including the restrictive policies that it escapes.
  - >-
    The plan for a retirement names the roles that lose the retired role's default privileges, unless those of the new
    owner give them the same.
