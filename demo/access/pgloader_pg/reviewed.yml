---
# Stage 2: the privileges that the login needs are declared. The override still keeps the rest.
roles:
  - name: pgloader_pg
    login: true
    privilege_reconciliation: additive

grants:
  - role: pgloader_pg
    privileges: CREATE
    object: {type: schema, name: staging}
  - role: pgloader_pg
    privileges: [SELECT, INSERT, UPDATE, DELETE, TRUNCATE]
    object: {type: table, schema: staging, name: "*"}
  - role: pgloader_pg
    privileges: [SELECT, INSERT, UPDATE, DELETE]
    object: {type: table, schema: inventory, name: [products, stock, suppliers]}
