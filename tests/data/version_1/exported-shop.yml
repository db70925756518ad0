schemas:
  - {name: sales, owner: adm}
roles:
  - {name: adm, login: true, createrole: true}
  - {name: ann, login: true}
  - {name: editors, temporary_access: {eligible: [ann], max_duration: "8h"}}
  - {name: guest, login: true, until: "2090-01-02T00:00:00Z"}
  - {name: leaver}
memberships:
  - {role: [pg_read_all_stats, pg_signal_backend], members: [adm]}
grants:
  - {role: ann, privileges: USAGE, object: {type: schema, name: sales}}
  - {role: PUBLIC, privileges: EXECUTE, object: {type: function, schema: pg_catalog, name: pg_control_system}, state: absent}
  - {role: ann, privileges: SELECT, object: {type: table, schema: sales, name: orders}, if_exists: true, until: "2090-01-02T00:00:00Z"}
