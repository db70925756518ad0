---
minor_changes:
  - >-
    A plan that narrows a privilege on a table or view to some columns names the columns that each role loses. In
    ``access_changes``, an item with ``only_columns`` now lists them in ``columns``, which used to be empty.
