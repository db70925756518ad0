---
# The login that plans pull requests and checks for drift. It can connect to every managed database, and read the state store.
roles:
  - {name: access_reader, login: true, managed_password: true, state_reader: true}
grants:
  - {role: access_reader, privileges: CONNECT, object: {type: database}}
