---
roles:
  - {name: billing, login: true, until: "2091-01-01", member_of: editors}
