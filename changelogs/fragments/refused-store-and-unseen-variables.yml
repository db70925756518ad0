---
breaking_changes:
  - >-
    If ``state_db`` refuses the login and appears to have a state store, an apply fails after
    it has applied its plan, and so do the checks, unless they use ``plan_for``. It used to leave expired access in place and
    succeed. Let the login connect to that database or, if it has no store, set ``state_db`` to one that accepts the login.
  - >-
    An export fails if the default ``state_db`` refuses the login, except on a known managed service without signs of a store.
    It used to write expiring access as permanent. Let the login connect to ``postgres`` or, if the cluster has no store, set
    ``state_db`` to the exported database.
  - >-
    An imported playbook of the collection fails if ``group_vars`` or ``host_vars`` next to the importing playbook would change
    one of its variables. It used to ignore them, and could check another server or database. Move those variables to the
    inventory or next to it, and rename any that are meant for something else.
bugfixes:
  - >-
    A retirement, whether by an apply or by a script, no longer drops an object that another session commits just before
    ``DROP OWNED``. Replace the scripts that you have saved but not run. A new script also fails if an event trigger drops an
    object during ``DROP OWNED``, so disable such a trigger for it.
