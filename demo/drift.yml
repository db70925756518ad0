---
- name: Fail if the shop database differs from its final manifest
  ansible.builtin.import_playbook: pg_access.reconcile.check_drift
  vars:
    login_db: shop
    manifest:
      - access/shop.yml
      - access/pgloader_pg/enforced.yml
