---
# Stage 3: without the override, undeclared privileges are revoked.
roles:
  - name: pgloader_pg
    login: true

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
