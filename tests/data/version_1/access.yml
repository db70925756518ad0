---
roles:
  - {name: ann, login: true}
  - {name: guest, login: true, until: "2090-01-01"}
  - {name: editors, temporary_access: {eligible: ann, max_duration: 8h}}
schemas: [{name: sales}]
grants:
  - {role: ann, privileges: SELECT, object: {type: table, schema: sales, name: orders}, until: "2090-01-01"}
