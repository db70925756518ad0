---
security_fixes:
  - pg_role_export - an exported manifest holds no text that Ansible would evaluate; ``{#`` and ``#jinja2:`` got through, so any login could run commands on the controller.
  - pg_role_reconcile - a manifest file that is a link out of its folder is refused where files are data.
  - pg_role_reconcile - messages no longer quote the keys of a file that is no manifest.
  - pg_role_reconcile - a password or key that is part of the plan's text stops the run, instead of hiding that part.
  - pg_role_reconcile - control characters and bidirectional marks in names are escaped in messages, diffs, statements and scripts.
