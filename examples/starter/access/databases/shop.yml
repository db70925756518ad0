---
schemas:
  - {name: sales, owner: shop_owner}
grants:
  - role: shop_app
    privileges: [SELECT, INSERT, UPDATE, DELETE]
    object: {type: table, schema: sales, name: "*"}
  - role: etl
    privileges: SELECT
    object: {type: table, schema: sales, name: "*"}
  - role: analysts
    privileges: SELECT
    object: {type: table, schema: sales, name: customers}
    columns: [id, country]
    if_exists: true
  - role: shop_editor
    privileges: [SELECT, UPDATE]
    object: {type: table, schema: sales, name: orders}
    if_exists: true

# A plan cannot know which tables are sensitive. This fails any plan that lets another login read the payment tables.
assertions:
  - only: [shop_owner, shop_app, etl]
    may: read
    object: {type: table, schema: sales, name: "payment*"}
