---
# Applies to whichever database the job targets.
schemas:
  - name: inventory
    owner: shop_owner
roles:
  - name: shop_owner
  - name: shop_reader
    comment: |-
      Reads.
      Does nothing else: "0123", 'yes', off.
  - name: legacy_login
    login: true
    privilege_reconciliation: additive
grants:
  - {role: shop_reader, privileges: SELECT, object: {type: table, schema: inventory, name: "*"}}
  - {role: legacy_login, privileges: USAGE, object: {type: schema, name: inventory}}
