---
security_fixes:
  - pg_role_reconcile - assertions (``assertions``) ignore missing schema USAGE, and follow ``security_invoker`` views, rules on views,
    functions behind materialized views, and triggers behind cascading foreign keys.
  - pg_role_reconcile - assertions count role attributes that ``SET ROLE`` reaches, the server file roles, and grants on ``pg_read_file``
    and ``pg_statistic``. ``tables_have`` reports logins that can use BYPASSRLS unless ``only`` lists them.
minor_changes:
  - pg_role_reconcile - one run lists all violations of all assertions, and says so if a size limit cuts the list.
