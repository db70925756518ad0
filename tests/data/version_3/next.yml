---
roles: [{name: billing, login: true, until: "2991-01-01"}]
retirements: [{role: leaver}]
grants:
  - {role: billing, privileges: INSERT, object: {type: table, schema: sales, name: orders}}
