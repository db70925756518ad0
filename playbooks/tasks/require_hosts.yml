---
# Ansible skips a play without hosts and succeeds, which must not count as a passed check.
- name: Fail if no host matches
  ansible.builtin.fail:
    msg: pg_access_hosts matches no host
  when: pg_access_hosts is defined and query('ansible.builtin.inventory_hostnames', pg_access_hosts) | length == 0
