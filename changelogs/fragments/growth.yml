minor_changes:
  - pg_access_info - a task without ``roles`` or ``tables`` no longer computes the items that do not fit in its result, which took minutes
    for hundreds of logins and thousands of column grants.
  - pg_role_reconcile - reports take less time with many passwords, and less memory with many databases.
  - pg_role_reconcile - plans with thousands of column grants take less time and memory.
