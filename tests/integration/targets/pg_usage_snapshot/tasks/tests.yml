---
- name: Take a snapshot in check mode, and then twice for real
  pg_access.reconcile.pg_usage_snapshot:
    standbys: []
  check_mode: "{{ item }}"
  loop: [true, false, false]
  register: snapshots

- name: Verify that every run is a change, and that only the first real one creates the state store
  ansible.builtin.assert:
    that:
      - snapshots.results | map(attribute='changed') | list == [true, true, true]
      - snapshots.results | map(attribute='state_changes') | map('length') | list == [2, 2, 1]
      - snapshots.results[1].usage_since == snapshots.results[2].usage_since
      - snapshots.results[2].usage_since is string
