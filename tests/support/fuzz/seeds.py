# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Valid seed manifests, which together use every section and field in the spec."""

from __future__ import annotations

from typing import Any

import yaml

_TEXTS = (
    """
    database_owner: app_owner
    role_pattern: "{schema}-{profile}"
    profiles:
      editor:
        login: false
        inherit: true
        config: {search_path: "{schema}, public", statement_timeout: 5000, "app.flag": true}
        grants:
          - {privileges: USAGE, object: {type: schema}}
          - {privileges: [SELECT, insert], object: {type: table, name: "*", except: ["log_*"]}, state: present, future: true, allow_bypass: true}
          - {privileges: SELECT, object: {type: table, name: t}, columns: [a], with_grant_option: true, if_exists: true}
          - {privileges: [EXECUTE], object: {type: function, name: "f(int)"}, state: absent}
      reader: {}
    schemas:
      - {name: inv, owner: app_owner, enforce_owner: true, keep_owner: legacy, creators: [app_owner, loader],
         profiles: [editor, reader], role_pattern: "{schema}_{profile}"}
      - {name: [Odd Schema, "tenant_*"], profiles: editor}
    roles:
      - {name: app_owner, comment: Owns things, password_valid_until: infinity, connection_limit: 5}
      - {name: app, login: true, connection_limit: -1, password_valid_until: "2097-01-31T23:59:59+01:00"}
      - {name: legacy, external: true, privilege_reconciliation: additive}
    memberships:
      - {role: inv_editor, members: [{name: app, admin: true, inherit: true, set: true}], exclusive: true}
      - {role: [inv_reader, pg_monitor], members: app}
    grants:
      - {role: app, privileges: [CONNECT], object: {type: database}}
      - {role: PUBLIC, privileges: ALL, object: {type: schema, name: inv}, state: absent}
    default_privileges:
      - {owner: app_owner, schema: inv, grant: [{role: app, privileges: [SELECT], on_type: table, with_grant_option: true}]}
    ignore_roles: "tmp_*"
    ignore_schemas: "dbt_*"
    complete: false
    passwords: {app: Pa55-word-of-app}
    fingerprint_key: k-0123456789abcdef0123
    """,
    """
    roles:
      - name: admin
        login: true
        superuser: false
        createdb: true
        createrole: true
        replication: false
        bypassrls: false
        inherit: false
        config: {search_path: '"$user", public', work_mem: 64MB, log_statement: all, "app.x": 1.5}
        security_labels: {anon: MASKED, pgaadauth: null}
        password_encryption: server
        managed_password: true
        state_reader: true
        password_valid_until: "2090-01-01T00:00:00Z"
      - {name: plain, comment: "", config: {}, database_config: {work_mem: 8MB}}
      - {name: app, login: false, member_of: [plain, {name: admin, admin: false, inherit: true, set: true}]}
      - {name: pg_monitor, external: true, member_of: plain}
    passwords: {admin: Pa55-word-of-admin}
    update_password: always
    """,
    """
    profiles:
      timed:
        grants:
          - {privileges: SELECT, object: {type: table, name: "*"}, exclusive: true, reason: Only they}
          - {privileges: INSERT, object: {type: table, name: t}, until: "2090-01-01", reason: A test}
    schemas: [{name: inv, profiles: timed}]
    roles:
      - {name: app, login: true, until: "2090-01-01T18:00+01:00", reason: A project}
      - {name: reader}
      - {name: other, member_of: {name: reader, until: "2090-01-01", reason: A project}}
      - {name: editor, temporary_access: {eligible: people, max_duration: 8h}}
      - {name: people}
    memberships:
      - {role: reader, members: {name: app, until: "2090-01-01", reason: A project}}
      - {role: people, members: [alice, bob], manage_logins: true, terminate_sessions: true, except: app}
    grants:
      - {role: app, privileges: SELECT, object: {type: table, schema: inv, name: t}, exclusive: true, reason: Only it}
      - {role: reader, privileges: SELECT, object: {type: table, schema: inv, name: t}, until: "2090-01-01", if_exists: true}
    assertions:
      - {only: [{name: app, until: "2090-01-01", reason: A test}, reader], may: write, object: {type: table, schema: inv, name: "*", except: log},
         allow: {type: function, schema: api, name: "*", except: f}}
      - {only: postgres, is: superuser}
      - {role: reader, may_not: own, if_exists: true}
      - {role: reader, must: connect}
      - {tables_have: row_security, object: {schema: inv}}
    """,
    """
    schemas: [{name: inv}]
    grants:
      - {role: [reader, app], privileges: [ALL], object: {type: view, schema: [inv, sales], name: [v, w]}, columns: [a, b], with_grant_option: true}
      - {role: reader, privileges: [SELECT], object: {type: large_object, name: 16403}}
      - {role: reader, privileges: [SET, ALTER SYSTEM], object: {type: parameter, name: work_mem}}
      - {role: PUBLIC, privileges: [USAGE], object: {type: [type, sequence], schema: inv, name: "*"}}
      - {role: app, privileges: [select], object: {type: materialized_view, schema: "*", name: "report_*"}}
      - {role: app, privileges: DELETE, object: {type: table, schema: inv, name: "*", except: [t, "log_*"]}, future: false}
      - {role: app, privileges: SELECT, object: {type: view, schema: inv, name: "report_*"}, allow_bypass: true}
      - {role: app, privileges: [EXECUTE], object: {type: function, schema: inv, name: "p(int, text[])"}}
      - {role: app, privileges: [USAGE], object: {type: language, name: plpgsql}}
      - {role: app, privileges: [CREATE], object: {type: tablespace, name: ts}}
      - {role: 'Odd "Role"', privileges: [TEMP], object: {type: database, name: other}, state: absent}
    default_privileges:
      - {owner: [reader, app], grant: [{role: app, privileges: USAGE, on_type: [schema, type]}]}
      - {owner: reader, grant: [{role: public, privileges: [EXECUTE], on_type: function, state: absent}]}
    """,
    """
    roles: [{name: app}, {name: app_owner}]
    retirements:
      - {role: old_batch, reassign_owned_to: app_owner, drop_owned: true, terminate_sessions: true}
      - {role: older}
      - {role: leaver, reassign_owned_to: app_owner, databases: {wiki: {reassign_owned_to: app}}}
    """,
)

#: Files in other tools' formats.
_OTHERS = (
    """
    auth_providers: [{type: rds_iam, region: eu-west-1}]
    default_owner: app_owner
    role_pattern: "{schema}-{profile}"
    profiles:
      editor:
        login: false
        inherit: true
        config: {search_path: "{schema}"}
        grants:
          - {privileges: [USAGE], object: {type: schema}}
          - {privileges: [SELECT], "on": {type: table, name: "*"}, ensure: present}
        default_privileges: [{privileges: [SELECT], on_type: table, ensure: present}]
    schemas: [{name: inv, owner: app_owner, profiles: [editor], role_pattern: "{schema}_{profile}"}, {name: other}]
    roles:
      - {name: app_owner, comment: Owns things, connection_limit: 5, config: {work_mem: 8MB}, createdb: true}
      - {name: app, login: true, password: {from_env: APP_PASSWORD}, password_valid_until: "2097-01-31T23:59:59Z"}
      - {name: legacy, external: true, preserve_undeclared_grants: true}
    memberships: [{role: inv_editor, members: [{name: app, admin: true, inherit: true}], exclusive: true}]
    grants:
      - {role: app, privileges: [CONNECT], object: {type: database, name: app}}
      - {role: PUBLIC, privileges: [EXECUTE], "on": {type: function, schema: inv, name: "*"}, ensure: absent}
    default_privileges:
      - {owner: app_owner, scope: {type: schema, schema: inv}, grant: [{role: app, privileges: [SELECT], on_type: table}]}
      - {owner: app_owner, scope: {type: global}, grant: [{role: PUBLIC, privileges: [EXECUTE], on_type: function, ensure: absent}]}
      - {schema: other, grant: [{role: app, privileges: [USAGE], on_type: sequence}]}
    retirements: [{role: old, reassign_owned_to: app_owner, drop_owned: true, terminate_sessions: true}]
    """,
    """
    apiVersion: postgresql.aboutbits.it/v1
    kind: Role
    metadata: {name: app, namespace: default, labels: {team: a}}
    spec:
      clusterRef: {name: main, namespace: default}
      name: app
      comment: Order service
      passwordSecretRef: {name: app-secret}
      passwordEncryption: server
      flags: {createdb: true, inherit: false, connectionLimit: 5, validUntil: "2097-01-31T23:59:59Z", inRole: [pg_monitor]}
    """,
    """
    apiVersion: postgresql.aboutbits.it/v1
    kind: Grant
    metadata: {name: app-reads}
    spec:
      clusterRef: {name: main}
      database: app
      role: app
      objectType: table
      schema: inv
      objects: [item, stock]
      privileges: [select, insert]
    """,
    """
    apiVersion: v1
    kind: List
    items:
      - apiVersion: postgresql.aboutbits.it/v1
        kind: Schema
        metadata: {name: inv}
        spec: {clusterRef: {name: main}, database: app, name: inv, reclaimPolicy: Retain}
      - apiVersion: postgresql.aboutbits.it/v1
        kind: DefaultPrivilege
        metadata: {name: app-will-read}
        spec:
          clusterRef: {name: main}
          database: app
          role: app
          owner: app
          objectType: sequence
          schema: inv
          privileges: [usage]
      - {apiVersion: v1, kind: Secret, metadata: {name: app-secret}, stringData: {username: app}}
    """,
)


def read_foreign_files() -> list[dict[str, Any]]:
    """Return the seed files in other tools' formats."""
    return [yaml.safe_load(text) for text in _OTHERS]


def read_manifests() -> list[dict[str, Any]]:
    """Return the manifests."""
    return [yaml.safe_load(text) for text in _TEXTS]
