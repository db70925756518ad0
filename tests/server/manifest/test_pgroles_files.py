# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Apply pgroles files. The catalog must match what pgroles would produce, and a second run must not change it."""

from __future__ import annotations

import textwrap
from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin

K = {"fingerprint_key": "k-0123456789abcdef0123", "manifest_format": "pgroles"}

SHOP = """
    CREATE ROLE migrator; CREATE ROLE legacy LOGIN; CREATE ROLE gone;
    CREATE SCHEMA inventory; CREATE TABLE inventory.item (id int); CREATE VIEW inventory.items AS SELECT 1;
    CREATE SEQUENCE inventory.number; CREATE FUNCTION inventory.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
    GRANT SELECT, DELETE ON inventory.item TO legacy;
    ALTER TABLE inventory.item OWNER TO migrator;
    ALTER ROLE migrator SET work_mem = '8MB'
"""

MANIFEST = """
    auth_providers:
      - {type: rds_iam, region: eu-central-1}
    default_owner: migrator
    profiles:
      editor:
        grants:
          - privileges: [USAGE]
            on: {type: schema}
          - privileges: [SELECT, INSERT, UPDATE, DELETE]
            object: {type: table, name: "*"}
          - privileges: [USAGE, SELECT]
            "on": {type: sequence, name: "*"}
        default_privileges:
          - {privileges: [SELECT, INSERT], on_type: table}
      viewer:
        inherit: false
        grants:
          - {privileges: [USAGE], object: {type: schema}}
          - {privileges: [SELECT], object: {type: table, name: "*"}}
    schemas:
      - {name: inventory, profiles: [editor, viewer]}
      - {name: reports, owner: analyst, profiles: [viewer], role_pattern: "{profile}_of_{schema}"}
    roles:
      - {name: migrator}
      - {name: analyst, connection_limit: 3, comment: Makes reports}
      - name: app
        login: true
        password: {from_env: APP_PASSWORD}
        password_valid_until: "2099-12-31T00:00:00Z"
        config: {statement_timeout: "5000"}
      - {name: legacy, external: true, preserve_undeclared_grants: true}
    memberships:
      - role: inventory-editor
        members:
          - {name: app}
          - {name: legacy, admin: true}
    grants:
      - role: app
        privileges: [EXECUTE]
        object: {type: function, schema: inventory, name: "f()"}
      - role: PUBLIC
        ensure: absent
        privileges: [EXECUTE]
        object: {type: function, schema: inventory, name: "*"}
    default_privileges:
      - owner: migrator
        scope: {type: schema, schema: inventory}
        grant:
          - {role: app, privileges: [USAGE], on_type: sequence}
    retirements:
      - {role: gone}
"""

#: The equivalent native manifest.
NATIVE = """
    role_pattern: "{schema}-{profile}"
    profiles:
      editor:
        config: {}
        grants:
          - {privileges: [SELECT, INSERT, UPDATE, DELETE], object: {type: base_table, name: "*"}}
          - {privileges: [USAGE, SELECT], object: {type: sequence, name: "*"}, future: false}
      viewer:
        config: {}
        inherit: false
        grants: [{privileges: SELECT, object: {type: base_table, name: "*"}}]
    schemas:
      - {name: inventory, owner: migrator, profiles: [editor, viewer]}
      - {name: reports, owner: analyst, profiles: viewer, role_pattern: "{profile}_of_{schema}"}
    roles:
      - {name: migrator, config: {}}
      - {name: analyst, config: {}, connection_limit: 3, comment: Makes reports}
      - name: app
        login: true
        password_valid_until: "2099-12-31T00:00:00Z"
        config: {statement_timeout: "5000"}
      - {name: legacy, external: true, privilege_reconciliation: additive}
    memberships:
      - role: inventory-editor
        members: [{name: app, inherit: true}, {name: legacy, inherit: true, admin: true}]
    grants:
      - {role: app, privileges: EXECUTE, object: {type: function, schema: inventory, name: f()}}
      # In a file of pgroles, USAGE on the schema does not come with it.
      - {role: app, privileges: USAGE, object: {type: schema, name: inventory}, state: absent}
      - {role: PUBLIC, privileges: EXECUTE, object: {type: function, schema: inventory, name: "*"}, state: absent}
    default_privileges:
      - owner: migrator
        schema: inventory
        grant:
          - {role: inventory-editor, privileges: [SELECT, INSERT], on_type: table}
          - {role: app, privileges: USAGE, on_type: sequence}
    retirements: [{role: gone}]
"""


#: The files declare that the role has a password, and the task supplies it.
PASSWORDS = {"passwords": {"app": "un-guess-able-7"}}


def write_file(directory: Path, name: str, text: str) -> str:
    directory.chmod(0o755)
    path = directory / name
    path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    path.write_text(textwrap.dedent(text), encoding="utf-8")
    return str(path)


def converge(db: Database, *paths: Any, **options: Any) -> Any:
    return db.converge(list(paths), **{**K, **options})


def check_shop(db: Database) -> None:
    assert {"app", "analyst", "inventory-editor", "inventory-viewer", "viewer_of_reports"} <= db.roles()
    assert "gone" not in db.roles()
    assert db.acl("inventory.item") == {
        "migrator=arwdDxtm/migrator" if db.version >= 17 else "migrator=arwdDxt/migrator",
        '"inventory-editor"=arwd/migrator',
        '"inventory-viewer"=r/migrator',
        # The legacy login keeps its undeclared privileges.
        "legacy=rd/migrator",
    }
    assert db.acl("inventory.items") is None
    assert '"inventory-editor"=rU/postgres' in (db.acl("inventory.number") or ())
    assert db.acl("inventory.f()", "function") == {"postgres=X/postgres", "app=X/postgres"}
    owners = dict(db.query("SELECT nspname, pg_get_userbyid(nspowner) FROM pg_namespace"))
    assert (owners["inventory"], owners["reports"]) == ("migrator", "analyst")
    assert db.acl("inventory", "schema") == {
        "migrator=UC/migrator",
        '"inventory-editor"=U/migrator',
        '"inventory-viewer"=U/migrator',
    }
    assert db.defaults() == {
        ("migrator", "inventory", "r"): {'"inventory-editor"=ar/migrator'},
        ("migrator", "inventory", "S"): {"app=U/migrator"},
    }
    assert db.members("inventory-editor") == {"app", "legacy"}
    assert db.attribute("app", "rolcanlogin") is True
    assert db.attribute("inventory-viewer", "rolinherit") is False
    assert db.attribute("analyst", "rolconnlimit") == 3
    assert db.comment("analyst") == "Makes reports"
    assert db.attribute("app", "rolconfig") == ["statement_timeout=5000"]
    # Undeclared settings are reset.
    assert db.attribute("migrator", "rolconfig") is None
    assert db.logs_in("app", "un-guess-able-7")


def test_pgroles_manifest_is_applied(db: Database, tmp_path: Path) -> None:
    db.sql(SHOP)
    result = converge(db, write_file(tmp_path, "pgroles.yaml", MANIFEST), **PASSWORDS)
    check_shop(db)
    assert {revoke["role"] for revoke in result.suppressed_revokes} == {"legacy"}
    assert "un-guess-able-7" not in result.text


def test_equivalent_native_manifest_has_the_same_plan(db: Database, tmp_path: Path) -> None:
    db.sql(SHOP)
    converted, native = write_file(tmp_path, "pgroles.yaml", MANIFEST), write_file(tmp_path, "access.yml", NATIVE)
    options = {"check": True, **PASSWORDS, **K}
    digest = db.reconcile([converted], **options).plan_digest
    options["manifest_format"] = "native"
    assert db.reconcile([native], **options).plan_digest == digest
    different = write_file(tmp_path, "less.yml", NATIVE.replace("owner: migrator, profiles", "profiles"))
    assert db.reconcile([different], **options).plan_digest != digest
    converge(db, native, manifest_format="native", **PASSWORDS)
    check_shop(db)
    assert converge(db, converted, **PASSWORDS).sql == []


@pytest.mark.each_version
def test_omitted_inherit_option_counts_as_true(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE app LOGIN NOINHERIT; CREATE ROLE other NOINHERIT; GRANT team TO other")
    text = """
        roles: [{name: team}, {name: app, login: true, inherit: false}, {name: other, inherit: false}]
        memberships: [{role: team, members: [{name: app}, {name: other}]}]
        """
    path = write_file(tmp_path, "pgroles.yaml", text)
    converge(db, path)
    assert db.members("team") == {"app", "other"}
    if db.version >= 16:
        # This is the pgroles default.
        assert {edge[4] for edge in db.edges("team")} == {True}
    else:
        explicit = write_file(
            tmp_path, "said.yaml", text.replace("{name: app}, {name: other}]", "{name: app, inherit: true}]")
        )
        db.fails([explicit], "unsupported_version", "inherit: true requires PostgreSQL 16", **K)


def format_policy(spec: str, name: str) -> str:
    body = textwrap.indent(textwrap.dedent(spec), "  ")
    return f"---\napiVersion: pgroles.io/v1alpha1\nkind: PostgresPolicy\nmetadata:\n  name: {name}\nspec:\n{body}"


def test_misplaced_password_is_not_shown(db: Database, tmp_path: Path) -> None:
    hush = "Hush-hush-4711"
    for text in (
        f"roles: [{{name: app, login: true, password: {hush}}}]",
        f"roles: [{{name: {hush}, login: true, passwrd: {hush}}}]",
        format_policy(
            f"roles: [{{name: a}}]\nconnection: {{params: {{password: {hush}}}}}\ninterval: 5m\nmod: {hush}", "p"
        ),
        f"apiVersion: v1\nkind: Secret\nstringData: {{password: {hush}}}\nmetadata: {{name: s}}",
    ):
        path = write_file(tmp_path, "access.yml", text)
        result = db.fails([path], "manifest_invalid", diff=True, **K)
        assert hush not in result.text


def test_grant_on_the_database_revokes_from_undeclared_roles_unless_they_are_ignored(
    db: Database, tmp_path: Path
) -> None:
    db.sql(f'CREATE ROLE other LOGIN; GRANT CONNECT ON DATABASE "{db.name}" TO other')
    text = f"""
        roles: [{{name: app}}]
        grants: [{{role: app, privileges: [CONNECT], on: {{type: database, name: {db.name}}}}}]
        """
    path = write_file(tmp_path, "app.yaml", text)
    revokes = db.reconcile([path], check=True, **K).find_statements("REVOKE")
    assert revokes == [f'REVOKE CONNECT ON DATABASE "{db.name}" FROM "other"']
    assert converge(db, path, {"ignore_roles": "*"}).find_statements("REVOKE") == []


def test_grant_on_another_database_is_refused(db: Database, tmp_path: Path) -> None:
    text = """
        roles: [{name: app}]
        grants: [{role: app, privileges: [CONNECT], on: {type: database, name: NAME}}]
        """
    path = write_file(tmp_path, "app.yaml", text.replace("NAME", "postgres"))
    result = db.fails([path], "manifest_invalid", "postgres", db.name, "login_db", **K)
    assert [problem["path"] for problem in result.problems] == ["app.yaml: grants[0].on.name"]
    converge(db, write_file(tmp_path, "app.yaml", text.replace("NAME", db.name)))
    assert db.value(
        "SELECT count(*) FROM pg_database, aclexplode(datacl) WHERE datname = %s AND grantee = 'app'::regrole", db.name
    )


def test_file_without_a_pgroles_key_has_the_meaning_of_pgroles(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE SCHEMA stock CREATE TABLE items (id int) CREATE VIEW salaries AS SELECT 1",
        "CREATE ROLE report; GRANT SELECT, DELETE ON stock.items TO report",
    )
    text = """
        roles: [{name: report}]
        grants: [{role: report, privileges: [SELECT], object: {type: table, schema: stock, name: "*"}}]
        """
    converge(db, write_file(tmp_path, "roles.yaml", text))
    granted = "SELECT table_name, privilege_type FROM information_schema.table_privileges WHERE grantee = 'report'"
    assert db.query(granted) == [("items", "SELECT")]


@pytest.mark.parametrize(("file_format", "key"), [("native", "state"), ("pgroles", "ensure")])
def test_default_of_public_is_revoked_in_a_schema_only_next_to_the_global_one(
    db: Database, tmp_path: Path, admin_login: AdminLogin, file_format: str, key: str
) -> None:
    options = {**admin_login(), "manifest_format": file_format}
    owner = options.get("login_user", "postgres")
    db.sql(
        f"CREATE SCHEMA api AUTHORIZATION {owner}",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {owner} IN SCHEMA api GRANT EXECUTE ON FUNCTIONS TO PUBLIC",
    )
    revoke = f"owner: {owner}, grant: [{{role: PUBLIC, {key}: absent, privileges: [EXECUTE], on_type: function}}]"
    text = f"default_privileges:\n- {{schema: api, {revoke}}}\n"
    db.fails([write_file(tmp_path, "roles.yaml", text)], "manifest_invalid", **options)
    scope = "scope: {type: global}, " if file_format == "pgroles" else ""
    converge(db, write_file(tmp_path, "roles.yaml", f"{text}- {{{scope}{revoke}}}"), **options)
    db.sql(f"SET ROLE {owner}; CREATE FUNCTION api.f() RETURNS int RETURN 1; RESET ROLE")
    assert db.value("SELECT has_function_privilege('public', 'api.f()', 'EXECUTE')") is False


FOREIGN_TABLES = """
    CREATE FOREIGN DATA WRAPPER remote; CREATE SERVER remote FOREIGN DATA WRAPPER remote;
    CREATE ROLE report; CREATE SCHEMA api; CREATE TABLE api.offers (id int) PARTITION BY LIST (id);
    CREATE FOREIGN TABLE api.old_offers PARTITION OF api.offers FOR VALUES IN (1) SERVER remote;
    CREATE FOREIGN TABLE api.secrets () SERVER remote; CREATE FOREIGN TABLE api.rates () SERVER remote;
    CREATE FOREIGN TABLE api.named () SERVER remote; GRANT SELECT, DELETE ON api.offers, api.rates TO report
"""


def test_foreign_tables_change_only_if_they_are_named(db: Database, tmp_path: Path) -> None:
    db.sql(FOREIGN_TABLES, "REVOKE SELECT ON api.offers FROM report")
    text = """
        roles: [{name: report}]
        profiles: {writer: {grants: [{privileges: [INSERT], object: {type: table, name: "*"}}]}}
        schemas: [{name: api, profiles: [writer]}]
        grants:
          - {role: report, privileges: [SELECT], object: {type: table, schema: api, name: "*"}}
          - {role: report, privileges: [UPDATE], object: {type: table, schema: api, name: named}}
        """
    path = write_file(tmp_path, "roles.yaml", text)
    converge(db, path)
    granted = """
        SELECT concat_ws(' ', table_name, grantee, privilege_type) FROM information_schema.table_privileges
        WHERE table_schema = 'api' AND grantee <> grantor
        """
    declared = {"offers report SELECT", "offers api-writer INSERT", "named report UPDATE"}
    assert {row[0] for row in db.query(granted)} == declared | {"rates report SELECT", "rates report DELETE"}

    db.converge([path, {"schemas": [{"name": "api"}]}], **K)
    assert {row[0] for row in db.query(granted)} == declared


def reconcile_report(db: Database, directory: Path, *grants: str, **options: Any) -> set[str]:
    """Apply entries for the role ``report``, and return its privileges on the tables in ``api``."""
    text = "roles: [{name: report}]\ngrants:\n" + "".join(f"- {{role: report, {grant}}}\n" for grant in grants)
    converge(db, write_file(directory, "roles.yaml", text), **options)
    granted = """
        SELECT concat_ws(' ', table_name, privilege_type) FROM information_schema.table_privileges
        WHERE table_schema = 'api' AND grantee = 'report'
        """
    return {row[0] for row in db.query(granted)}


def test_type_foreign_table_covers_and_manages_only_foreign_tables(
    db: Database, tmp_path: Path, admin_login: AdminLogin
) -> None:
    login = admin_login()
    owner = login.get("login_user", "postgres")
    db.sql(FOREIGN_TABLES, "CREATE VIEW api.prices AS SELECT 1; CREATE SCHEMA local CREATE TABLE notes ()")
    db.sql("CREATE ROLE keeper; ALTER SCHEMA api OWNER TO keeper; ALTER SCHEMA local OWNER TO keeper")
    for table in ("offers", "old_offers", "secrets", "rates", "named", "prices"):
        db.sql(f"ALTER TABLE api.{table} OWNER TO keeper")
    db.sql(f"GRANT keeper TO {owner}")
    everything = 'privileges: [SELECT], object: {type: foreign_table, schema: api, name: "*"}'
    grants = (
        everything,
        everything.replace("api", "local"),
        "privileges: [UPDATE], object: {type: foreign_table, schema: api, name: named}",
    )
    readable = {f"{name} SELECT" for name in ("old_offers", "secrets", "rates", "named")}
    assert reconcile_report(db, tmp_path, *grants, **login) == readable | {"named UPDATE"}
    assert db.value("SELECT has_table_privilege('report', 'local.notes', 'SELECT')") is False


def test_absence_for_one_type_of_table_leaves_the_grant_for_the_other(db: Database, tmp_path: Path) -> None:
    db.sql(FOREIGN_TABLES, "DROP FOREIGN TABLE api.old_offers, api.secrets, api.named")
    entry = 'privileges: [SELECT], ensure: {}, object: {{type: {}, schema: api, name: "*"}}'.format
    granted = reconcile_report(db, tmp_path, entry("present", "table"), entry("absent", "foreign_table"))
    assert granted == {"offers SELECT"}
    granted = reconcile_report(db, tmp_path, entry("absent", "table"), entry("present", "foreign_table"))
    assert granted == {"rates SELECT"}


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("offers", '"api.offers" is a table, not a foreign table'),
        ("ratse", 'foreign table "api.ratse" does not exist'),
    ],
)
def test_type_foreign_table_needs_a_foreign_table(db: Database, tmp_path: Path, name: str, message: str) -> None:
    db.sql(FOREIGN_TABLES)
    target = f"{{type: foreign_table, schema: api, name: {name}}}"
    text = f"roles: [{{name: report}}]\ngrants: [{{role: report, privileges: [SELECT], object: {target}}}]"
    result = db.reconcile([write_file(tmp_path, "roles.yaml", text)], **K)
    assert result.failed and message in result.msg


def test_absence_on_a_missing_object_is_satisfied(db: Database, tmp_path: Path) -> None:
    db.sql(FOREIGN_TABLES)
    targets = (
        "table, schema: api, name: gone",
        "foreign_table, schema: api, name: gone",
        "view, schema: gone, name: v",
    )
    grants = [f"privileges: [SELECT], ensure: absent, object: {{type: {target}}}" for target in targets]
    assert reconcile_report(db, tmp_path, *grants) == {"offers SELECT", "offers DELETE", "rates SELECT", "rates DELETE"}


def test_advice_says_where_a_refused_key_belongs(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE report; CREATE SCHEMA api; CREATE FUNCTION api.total() RETURNS int RETURN 1",
        "ALTER DEFAULT PRIVILEGES IN SCHEMA api GRANT SELECT ON TABLES TO report",
        "CREATE TABLE api.cards (); CREATE TABLE api.offers ()",
    )
    text = """
        default_owner: postgres
        roles: [{name: report}]
        grants:
          - {role: report, privileges: [EXECUTE], object: {type: function, schema: api, name: "*"}}
          - {role: report, privileges: [SELECT], object: {type: table, schema: api, name: offers}}
        default_privileges: [{schema: api, grant: [{role: report, privileges: [SELECT], on_type: table}]}]
        """
    result = db.reconcile([write_file(tmp_path, "roles.yaml", text)], check=True, **K)
    assert "exclusive: true" in "\n".join(result.summary + result.warnings)
    assert "inline manifest" in result.summary[-1] and "ensure: absent" in result.summary[-1]


def test_error_in_a_file_says_where_native_keys_belong(db: Database, tmp_path: Path) -> None:
    result = db.reconcile([write_file(tmp_path, "roles.yaml", "roles: [{name: app, groups: [readers]}]")], **K)
    assert "Write member_of." in result.msg and result.msg.count("in an inline manifest") == 1
