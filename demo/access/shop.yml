---
# Access to the shop database for all roles except the legacy login.
profiles:
  reader:
    grants:
      - {privileges: SELECT, object: {type: table, name: "*"}}
  editor:
    grants:
      - {privileges: [SELECT, INSERT, UPDATE, DELETE], object: {type: table, name: "*"}}
      - {privileges: USAGE, object: {type: sequence, name: "*"}}

# Each profile defines one group per schema, such as inventory_reader.
schemas:
  - {name: inventory, owner: app_owner, profiles: [reader, editor]}
  - {name: orders, owner: app_owner, profiles: editor}
  - {name: staging, owner: app_owner}

roles:
  - {name: app_owner}
  - {name: app, login: true}
  - {name: dashboard, login: true}

memberships:
  - {role: [inventory_editor, orders_editor], members: app}
  - {role: inventory_reader, members: dashboard}
