---
- name: Test with the same request in every task
  module_defaults:
    pg_access.reconcile.pg_temporary_access:
      group: editor
      member: alice
      duration: 30m
      reason: INC-4711
      manifest: &manifest
        roles:
          - {name: editor, temporary_access: {eligible: alice, max_duration: 8h}}
          - {name: alice, login: true}
  block:
    - name: Record who is eligible
      pg_access.reconcile.pg_role_reconcile:
        manifest: *manifest

    - name: Grant in check mode, and then twice for real
      pg_access.reconcile.pg_temporary_access:
      check_mode: "{{ item }}"
      loop: [true, false, false]
      register: granted

    - name: Renew the membership
      pg_access.reconcile.pg_temporary_access:
        duration: 2h
        renew: true
      register: renewed

    - name: Revoke in check mode, and then twice for real
      pg_access.reconcile.pg_temporary_access:
        state: absent
      check_mode: "{{ item }}"
      loop: [true, false, false]
      register: revoked

- name: Verify that the tasks are idempotent
  ansible.builtin.assert:
    that:
      - granted.results | map(attribute='changed') | list == [true, true, false]
      - granted.results[1].temporary_access == granted.results[2].temporary_access
      - renewed is changed
      - renewed.temporary_access[0].until > granted.results[1].temporary_access[0].until
      - revoked.results | map(attribute='changed') | list == [true, true, false]
      - revoked.results[1].temporary_access == []
