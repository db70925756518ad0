---
# Targets start and stop the server themselves, around their tests:
#   include_role setup_postgresql, tasks_from: start    sets `postgresql`, the connection options of a module
#   include_role setup_postgresql, tasks_from: sql      runs `sql`, a list of statements; the last one's rows are `sql_rows`
#   include_role setup_postgresql, tasks_from: stop
- name: Explain how to use this target
  ansible.builtin.debug:
    msg: Include this role with tasks_from start, sql or stop.
