---
# These files describe the whole cluster, so deleting a grant or a membership revokes it.
complete: true

roles:
  - {name: shop_owner, comment: Owns the tables of the shop}
  - {name: warehouse_owner, comment: Owns the tables of the warehouse}
  - {name: analysts}
  - {name: shop_app, login: true, managed_password: true, connection_limit: 50, config: {statement_timeout: 30s}}
  - {name: shop_migrations, login: true, member_of: shop_owner, config: {role: shop_owner}}
  - {name: etl, login: true, member_of: warehouse_owner}
  - {name: alice, login: true, member_of: analysts}
  - {name: contractor, login: true, member_of: analysts, until: "2099-12-31"}
  # This login keeps its undeclared privileges, which every run lists.
  - {name: old_reports, login: true, privilege_reconciliation: additive}
  # Members of oncall can request membership in shop_editor.
  - {name: shop_editor, temporary_access: {eligible: oncall, max_duration: 8h}}
  - {name: oncall}
  - {name: carol, login: true, member_of: oncall}

# The admin login has to act as the roles that own or create tables.
memberships:
  - {role: [shop_owner, shop_migrations, warehouse_owner, etl], members: access_admin}

assertions:
  - {role: analysts, may_not: write}
