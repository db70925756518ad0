---
roles:
  - {name: analysts}
  - {name: ann, login: true}
  - {name: app, login: true, managed_password: true}
  - {name: bi, login: true}
  - {name: editors, temporary_access: {eligible: ann, max_duration: 8h}}
  - {name: guest, login: true, until: "2990-01-01"}
  - {name: reviewer, login: true, state_reader: true}
  - {name: support}
memberships:
  - {role: analysts, members: {name: ann, until: "2990-01-01"}}
schemas: [{name: sales}]
grants:
  - {role: ann, privileges: INSERT, object: {type: table, schema: sales, name: orders}, until: "2990-01-01"}
  - {role: ann, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: email, until: "2990-01-01"}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: customers}}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: email, state: absent}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: events}, until: "2990-01-01"}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: events_1}}
  - {role: guest, privileges: SELECT, object: {type: table, schema: sales, name: "*"}}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: tickets}}
  - {role: bi, privileges: SELECT, object: {type: view, schema: sales, name: contacts}, allow_bypass: true}
  - {role: [bi, guest], privileges: SELECT, object: {type: view, schema: sales, name: ticket_owners}, allow_bypass: true}
