# Written by pg_role_export, which replaces this file only while it has this checksum: 788366356bb965f1
schemas:
  - {name: sales, owner: adm}
roles:
  - {name: adm, login: true, createrole: true}
  - {name: analysts}
  - {name: ann, login: true}
  - {name: app, login: true, managed_password: true}
  - {name: bi, login: true}
  - {name: departed}
  - {name: dora, login: true}
  - {name: editors, temporary_access: {eligible: [ann], max_duration: "8h"}}
  - {name: guest, login: true, until: "2990-01-02T00:00:00Z"}
  - {name: intern, until: "2027-01-09T21:46:31Z"}
  - {name: leaver}
  - {name: reviewer, login: true, state_reader: true}
  - {name: staff}
  - {name: support}
memberships:
  - {role: analysts, members: [{name: ann, until: "2990-01-02T00:00:00Z"}]}
  - {role: [pg_read_all_stats, pg_signal_backend], members: [adm]}
  - {role: [staff, support], members: [dora]}
grants:
  - {role: bi, privileges: USAGE, object: {type: schema, name: sales}}
  - {role: ann, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: email, if_exists: true, until: "2990-01-02T00:00:00Z"}
  - {role: ann, privileges: INSERT, object: {type: table, schema: sales, name: orders}, if_exists: true, until: "2990-01-02T00:00:00Z"}
  - {role: ann, privileges: USAGE, object: {type: sequence, schema: sales, name: orders_id_seq}, if_exists: true, until: "2990-01-02T00:00:00Z"}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: [contacts, events_1, tickets]}, if_exists: true}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: customers}, columns: id, if_exists: true}
  - {role: bi, privileges: SELECT, object: {type: table, schema: sales, name: events}, if_exists: true, until: "2990-01-02T00:00:00Z"}
  # gets around row security or a closed system catalog, here or in partitions; check that this is meant
  - {role: [bi, guest], privileges: SELECT, object: {type: table, schema: sales, name: ticket_owners}, if_exists: true, allow_bypass: true}
  # with "*", an apply also grants a table that a migration has closed; to keep it closed, list it under except and set future: true
  - {role: guest, privileges: SELECT, object: {type: table, schema: sales, name: "*"}}
