---
- name: Run without connection options
  pg_access.reconcile.pg_role_reconcile:
    manifest:
      schemas: "{{ manifest.schemas }}"
      profiles: "{{ manifest.profiles }}"
      roles: "{{ manifest.roles }}"
      memberships: "{{ manifest.memberships }}"
  register: shared_group

- name: Assert that the module connected
  ansible.builtin.assert:
    that:
      - shared_group is not changed
      - shared_group.server.database == 'postgres'
      - shared_group.server.version is match('18') or shared_group.server.version | int >= 180000
