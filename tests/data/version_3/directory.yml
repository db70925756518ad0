---
roles: [{name: staff}]
memberships:
  - {role: staff, members: [dora], manage_logins: true}
  - {role: support, members: [dora], exclusive: true}
